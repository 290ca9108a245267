//! Loads the workloads with which `doctor` tries a system. None has a fault of the user's.

use checker::verdict::ExitCode;
use faultline_spec::workload::{Expectations, Workload};
use faultline_spec::yaml::{Diagnostics, Setting};
use faultline_systems::load::{self, Draft};
use faultline_systems::system_file::doctor::{Kinds, keys_needed};
use faultline_systems::system_file::file::SystemFile;
use serde_json::json;

use super::super::doctor::DoctorArguments;
use super::super::links::{adapt_links, on_other_links};
use super::super::{diagnosed, usage};

/// The name of a workload that has no file.
const NAME: &str = "doctor";

/// What the user has asked `doctor` to try.
pub(super) struct Loader<'a> {
    /// A system or a workload.
    pub(super) name: &'a str,
    pub(super) kinds: Kinds,
    pub(super) arguments: &'a DoctorArguments,
}

impl Loader<'_> {
    /// Returns the workload that only starts the cluster, with enough keys for single requests.
    pub(super) fn for_requests(&self) -> Result<Workload, ExitCode> {
        let (text, settings) = match self.kinds {
            Kinds::All => (Some(self.text_for_requests()?), self.settings(&[])),
            Kinds::OfWorkload => {
                (None, self.settings(&["faults=none", "expect={}", "swarm=false"]))
            }
        };
        let load = |settings: &[Setting]| self.load(text.as_deref(), settings);
        let mut workload = load(&settings).map_err(diagnosed)?;
        adapt_links(&mut workload, &settings, &self.arguments.assumed, load);
        workload.workload.keys = keys_needed(&workload, self.kinds);
        Ok(workload)
    }

    /// Returns the user's workload, or else the one that `new` would write, with settings that give
    /// it other faults and a duration. None if the system does not support these.
    pub(super) fn for_trial(&self, schedule: &[&str]) -> Option<Workload> {
        let own =
            [&["name=doctor", "guarantees=[]", "expect={}", "swarm=false"], schedule].concat();
        if self.kinds == Kinds::All {
            // The cas was tried on its own, and the timeout is the workload's to choose.
            let draft = Draft::of_system(self.name, self.file().ok(), self.arguments.nodes);
            let text = Draft { avoids_cas: true, ..draft }.text();
            let settings = [&["clients.timeout=10s"], &own[..]].concat();
            return self.on_any_links(Some(&text), &self.settings(&settings));
        }

        let mut trial = self.on_any_links(None, &self.settings(&own))?;
        // Only these say what the system may do without any fault.
        let Expectations { staleness, allow_warnings, .. } =
            self.load(None, &self.settings(&[])).ok()?.expect;
        trial.expect = Expectations { staleness, allow_warnings, ..trial.expect };
        Some(trial)
    }

    fn on_any_links(&self, text: Option<&str>, settings: &[Setting]) -> Option<Workload> {
        let workload = self.load(text, settings).ok()?;
        if !workload.needs_switch() || self.arguments.assumed.has_switch() {
            return Some(workload);
        }
        on_other_links(settings).find_map(|(_, settings)| self.load(text, &settings).ok())
    }

    fn load(&self, text: Option<&str>, settings: &[Setting]) -> Result<Workload, Diagnostics> {
        match text {
            Some(text) => load::from_text(NAME.as_ref(), text, settings),
            None => load::load_with(self.name.as_ref(), settings, None),
        }
    }

    /// Returns the user's settings, and then these.
    fn settings(&self, own: &[&str]) -> Vec<Setting> {
        let nodes = self.arguments.nodes.map(|nodes| format!("system.nodes={nodes}"));
        let own = nodes.iter().map(String::as_str).chain(own.iter().copied());
        let own = own.map(|text| Setting::parse(text).expect("it is well-formed"));
        self.arguments.settings.iter().cloned().chain(own).collect()
    }

    fn file(&self) -> Result<SystemFile, ExitCode> {
        if load::is_file(self.name) {
            return SystemFile::load(self.name.as_ref(), None).map_err(diagnosed);
        }
        Draft::system_file(self.name, NAME.as_ref()).ok_or_else(needs_system_file)
    }

    /// Returns a workload for a system, with its usual number of nodes.
    fn text_for_requests(&self) -> Result<String, ExitCode> {
        let file = self.file()?;
        let system = json!(self.name);
        let work = match file.clients.iter().find(|(kind, _)| !kind.is_custom()) {
            Some((kind, client)) => {
                json!({ "kind": kind.name(), "keys": 1, "mix": client.possible_mix(*kind) })
            }
            None => json!({ "kind": "commands", "test": [], "prepare_for": [] }),
        };
        let clients = json!({ "count": 1, "rate": "1/s" });
        Ok(format!("system: {system}\nclients: {clients}\nworkload: {work}\nduration: 1m\n"))
    }
}

pub(super) fn needs_system_file() -> ExitCode {
    usage(
        "`doctor` tries a system file (NAME.yaml), a built-in system such as `etcd`, or a workload \
         that names one of these",
    )
}

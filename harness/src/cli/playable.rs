//! Fits a gate to this machine: a guarantee whose faults it lacks is not played, and so is unknown.

use std::path::Path;

use faultline_spec::workload::{Guarantee, Workload};
use faultline_spec::yaml::{Setting, in_line};
use faultline_systems::load::load_with;

use super::doctor::{AssumedMissing, obstacle};
use super::links::{adapt_links, on_other_links};

/// A workload file, and where it is to run.
pub(super) struct Fitting<'a> {
    pub(super) file: &'a Path,
    pub(super) only_seed: Option<u64>,
    pub(super) out: &'a Path,
    pub(super) assumed: &'a AssumedMissing,
}

impl Fitting<'_> {
    /// Loads a workload again with the guarantees and the links that work here. Returns the
    /// settings that it then has.
    pub(super) fn fit(&self, workload: &mut Workload, settings: &[Setting]) -> Vec<Setting> {
        let mut settings = settings.to_vec();
        if !workload.guarantees.is_empty() && self.obstacle(workload).is_some() {
            let fitted = [settings.clone(), self.unplayable(workload, &settings)].concat();
            if let Some(playable) = self.load(&fitted) {
                (*workload, settings) = (playable, fitted);
            }
        }
        adapt_links(workload, &settings, self.assumed, |it| self.load(it).ok_or(()))
    }

    /// Returns a setting for each guarantee that could not run here, even alone.
    fn unplayable(&self, workload: &Workload, settings: &[Setting]) -> Vec<Setting> {
        let mut unplayable = Vec::new();
        // A rule is left out if the guarantee that it needs cannot be played, so those come first.
        let mut guarantees = Vec::from_iter(workload.guarantees.iter().enumerate());
        guarantees.sort_by_key(|(_, guarantee)| !is_needed(workload, guarantee));
        for (place, guarantee) in guarantees {
            let alone = [settings, &unplayable, &[Setting::only(&guarantee.name)]].concat();
            if (workload.rules_of(guarantee).next().is_some() || is_needed(workload, guarantee))
                && let Some(why) = self.obstacle_on_any_links(&alone)
            {
                let setting = format!("guarantees.{place}.not_played={}", in_line(&why.into()));
                unplayable.push(Setting::parse(&setting).expect("it is well-formed"));
            }
        }
        unplayable
    }

    fn obstacle_on_any_links(&self, settings: &[Setting]) -> Option<String> {
        let workload = self.load(settings)?;
        if !workload.needs_switch() || self.assumed.has_switch() {
            return self.obstacle(&workload);
        }
        match on_other_links(settings).find_map(|(_, settings)| self.load(&settings)) {
            Some(workload) => self.obstacle(&workload),
            None => {
                Some("this machine allows no network namespaces (see `faultline doctor`)".into())
            }
        }
    }

    fn obstacle(&self, workload: &Workload) -> Option<String> {
        obstacle(self.file, workload, self.out, self.assumed)
    }

    fn load(&self, settings: &[Setting]) -> Option<Workload> {
        load_with(self.file, settings, self.only_seed).ok()
    }
}

fn is_needed(workload: &Workload, guarantee: &Guarantee) -> bool {
    workload.faults.iter().any(|rule| rule.needs.contains(&guarantee.name))
}

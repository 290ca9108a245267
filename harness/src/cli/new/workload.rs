//! Writes a new workload. On a terminal, what the arguments leave open is asked for.

use std::io::IsTerminal;
use std::path::Path;
use std::time::Duration;

use checker::verdict::ExitCode;
use dialoguer::{Input, Select};
use faultline_base::console::err;
use faultline_results::reference::{Entry, Group};
use faultline_spec::workload::Fault;
use faultline_systems::load::{self, Draft, GateStep};
use faultline_systems::system_file::file::SystemFile;

use super::super::doctor::{AssumedMissing, unavailable_faults};
use super::super::{diagnosed, usage};
use super::{NewArguments, write};

/// The faults of a workload with fixed times. All of them fit into a short run.
const TIMED_FAULTS: [&str; 3] = ["partition", "kill", "pause"];
/// With more, faults leave a spare node more often, and the gate finds fewer bugs.
const DEFAULT_NODES: u32 = 3;

/// What the user has chosen so far.
pub(super) struct Choices<'a> {
    pub(super) system: Option<String>,
    pub(super) nodes: Option<u32>,
    pub(super) kind: Option<&'a str>,
    pub(super) rate: Option<&'a str>,
    pub(super) duration: Option<Duration>,
    pub(super) faults: Option<&'a [String]>,
    pub(super) avoids_cas: bool,
    pub(super) is_interactive: bool,
    pub(super) assumed: &'a AssumedMissing,
}

pub(super) fn write_workload(file: &Path, choices: &Choices<'_>) -> Result<(), ExitCode> {
    let mut draft = choices.draft(file).map_err(usage)?;
    if choices.wants_gate(&draft) {
        draft.guarantees = guarantees(&draft, file);
    } else {
        draft.steps = choices.steps(&draft, file);
    }
    let text = draft.text();
    let weakness = load::from_text(file, &text, &[]).map_err(diagnosed)?.weakness();
    write(file, &text)?;
    if let Some(weakness) = weakness {
        err!("this workload would detect few bugs: {weakness}");
    }
    choices.name_missing_faults(&draft);
    Ok(())
}

impl<'a> Choices<'a> {
    pub(super) fn of(arguments: &'a NewArguments) -> Self {
        Self {
            system: arguments.system.clone(),
            nodes: arguments.nodes,
            kind: arguments.kind.as_deref(),
            rate: arguments.rate.as_deref(),
            duration: arguments.duration,
            faults: arguments.faults.as_deref(),
            avoids_cas: false,
            is_interactive: std::io::stdin().is_terminal() && std::io::stderr().is_terminal(),
            assumed: &arguments.assumed,
        }
    }

    /// Fills in everything but the faults.
    fn draft(&self, workload: &Path) -> Result<Draft, dialoguer::Error> {
        let system = self.name(self.system.as_deref(), "System", Group::Systems, "raft")?;
        let file = Draft::system_file(&system, workload);
        let is_fixed = file.as_ref().is_some_and(|it| it.has_fixed_roles() || !it.nodes.is_empty());
        let nodes = match self.nodes {
            None if is_fixed => None,
            None => Some(self.number("Nodes", default_nodes(file.as_ref()))?),
            Some(nodes) => Some(nodes),
        };
        let draft = Draft::of_system(&system, file, nodes);
        let kind = self.name(self.kind, "Kind of object", Group::Objects, &draft.kind)?;
        let rate = match self.rate {
            Some(rate) => rate.into(),
            None => format!("{}/s", self.number("Operations per second", 200)?),
        };
        Ok(Draft { kind, rate, duration: self.duration, avoids_cas: self.avoids_cas, ..draft })
    }

    /// An existing cluster has only the faults of its hooks, which seldom make a whole guarantee.
    fn wants_gate(&self, draft: &Draft) -> bool {
        let is_existing = draft.file.as_ref().is_some_and(SystemFile::is_existing_cluster);
        self.faults.is_none() && !is_timed(draft) && !is_existing
    }

    /// Returns the rules for the chosen faults. Each of these faults is in at least one.
    fn steps(&self, draft: &Draft, workload: &Path) -> Vec<GateStep> {
        let mut steps = GateStep::all(draft.topology());
        steps.retain(|step| {
            is_valid(&Draft { steps: vec![step.clone()], ..draft.clone() }, workload)
        });
        // A rule with fixed times has a single fault.
        steps.retain(|step| !is_timed(draft) || step.has_single_fault());
        let Some(kinds) = self.faults else {
            steps.retain(|step| !is_timed(draft) || TIMED_FAULTS.contains(&&*step.kinds[0]));
            return steps;
        };

        // `--faults disk` asks for the errors of its example, which a slow disk does not test.
        steps.retain(|step| step.kinds.iter().all(|it| kinds.contains(it) && it != "disk"));
        for kind in kinds.iter().filter(|kind| *kind != "none") {
            if !steps.iter().any(|step| step.kinds.contains(kind)) {
                steps.push(GateStep::of_example(kind, &example(kind)));
            }
        }
        steps
    }

    /// The file is the same on every machine, so it may have faults that this one lacks.
    fn name_missing_faults(&self, draft: &Draft) {
        let file = draft.file.as_ref();
        if file.is_some_and(SystemFile::is_existing_cluster) {
            return;
        }
        let kinds = Vec::from_iter(Fault::KINDS.into_iter().filter(|kind| draft.has_fault(kind)));
        for (kind, why) in unavailable_faults(&kinds, file, &std::env::temp_dir(), self.assumed) {
            err!("`{kind}` cannot be tested here, so the workload will not pass: {why}");
        }
        if file.is_some() && !self.assumed.has_switch() {
            err!("this machine allows no network namespaces, which most partitions need");
        }
    }

    fn number(&self, question: &str, default: u32) -> Result<u32, dialoguer::Error> {
        if !self.is_interactive {
            return Ok(default);
        }
        Input::new().with_prompt(question).default(default).interact_text()
    }

    fn name(
        &self,
        given: Option<&str>,
        question: &str,
        group: Group,
        default: &str,
    ) -> Result<String, dialoguer::Error> {
        if given.is_some() || !self.is_interactive {
            return Ok(given.unwrap_or(default).into());
        }
        let names: Vec<_> = group.entries().into_iter().map(|entry| entry.name).collect();
        let first = names.iter().position(|name| name == default).unwrap_or_default();
        let chosen = Select::new().with_prompt(question).items(&names).default(first).interact()?;
        Ok(names[chosen].clone())
    }
}

fn is_timed(draft: &Draft) -> bool {
    draft.duration.is_some() || draft.kind == "commands"
}

/// Lists the usual guarantees of a system, as far as its faults exist for it.
fn guarantees(draft: &Draft, workload: &Path) -> Vec<&'static str> {
    let mut names = draft.usual_guarantees();
    names.retain(|name| is_valid(&Draft { guarantees: vec![name], ..draft.clone() }, workload));
    names
}

fn is_valid(draft: &Draft, workload: &Path) -> bool {
    load::check_text(workload, &Draft { duration: None, ..draft.clone() }.text()).is_ok()
}

/// Several nodes that do not know of each other would be independent servers.
fn default_nodes(file: Option<&SystemFile>) -> u32 {
    match file.map(SystemFile::cluster_sizes) {
        Some(sizes) if !sizes.contains(&DEFAULT_NODES) => sizes[0],
        _ => DEFAULT_NODES,
    }
}

/// Returns the example of a fault. A name that is none is reported like any in a workload.
fn example(name: &str) -> String {
    let known = Group::Faults.entries().into_iter().find(|entry| entry.name == name);
    let example = known.and_then(|Entry { example, .. }| example);
    let last = example.as_deref().and_then(|example| example.lines().last());
    match last {
        Some(line) => line.trim_start().trim_start_matches("- ").to_string(),
        None => format!("{name}: {{}}"),
    }
}

//! Writes a new workload. On a terminal, what the arguments leave open is asked for.

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::path::Path;
use std::time::Duration;

use checker::verdict::ExitCode;
use dialoguer::{Input, MultiSelect, Select};
use faultline_base::console::err;
use faultline_results::reference::{Entry, Group};
use faultline_systems::load::{self, Draft, GateStep};
use faultline_systems::system_file::file::SystemFile;

use super::super::doctor::{AssumedMissing, unavailable_faults};
use super::super::{diagnosed, usage};
use super::{NewArguments, write};

/// The faults of a workload with fixed times. All of them fit into a short run.
const TIMED_FAULTS: [&str; 3] = ["partition", "kill", "pause"];
const DEFAULT_NODES: u32 = 5;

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
    draft.steps = choices.steps(&draft, file).map_err(usage)?;
    let text = draft.text();
    let weakness = load::check_text(file, &text).map_err(diagnosed)?.weakness();
    write(file, &text)?;
    if let Some(weakness) = weakness {
        err!("this workload would detect few bugs: {weakness}");
    }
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
        let kind = default_kind(file.as_ref());
        let kind = self.name(self.kind, "Kind of object", Group::Objects, kind)?;
        let rate = match self.rate {
            Some(rate) => rate.into(),
            None => format!("{}/s", self.number("Operations per second", 200)?),
        };
        let Self { duration, avoids_cas, .. } = *self;
        Ok(Draft { system, file, nodes, kind, rate, duration, steps: Vec::new(), avoids_cas })
    }

    /// Returns the rules for the chosen faults. Each of these faults is in at least one.
    fn steps(&self, draft: &Draft, workload: &Path) -> Result<Vec<GateStep>, dialoguer::Error> {
        let mut steps = GateStep::all(draft.topology());
        steps.retain(|step| is_supported(step, draft, workload));
        let kinds = match self.faults {
            Some(kinds) => kinds.to_vec(),
            None if self.is_interactive => choose_faults(&self.usual_faults(draft, &steps))?,
            None => self.usual_faults(draft, &steps),
        };
        steps.retain(|step| step.kinds.iter().all(|kind| kinds.contains(kind)));
        // `--faults disk` asks for the errors of its example, which a slow disk does not test.
        steps.retain(|step| self.faults.is_none() || step.kinds != ["disk"]);

        // A rule with fixed times has a single fault.
        let is_timed = Draft { steps: steps.clone(), ..draft.clone() }.has_fixed_times();
        steps.retain(|step| !is_timed || step.has_single_fault());
        for kind in kinds.iter().filter(|kind| *kind != "none") {
            if !steps.iter().any(|step| step.kinds.contains(kind)) {
                steps.push(GateStep::of_example(kind, &example(kind)));
            }
        }
        Ok(steps)
    }

    /// Lists the faults of the steps that this machine can inject, and says which it cannot.
    fn usual_faults(&self, draft: &Draft, steps: &[GateStep]) -> Vec<String> {
        let all = steps.iter().flat_map(|step| &step.kinds).map(String::as_str);
        let mut kinds = Vec::from_iter(all);
        kinds.sort_unstable();
        kinds.dedup();
        if draft.duration.is_some() || draft.kind == "commands" {
            kinds.retain(|kind| TIMED_FAULTS.contains(kind));
        }
        let unavailable = self.unavailable(&kinds, draft.file.as_ref());
        for (kind, why) in &unavailable {
            err!("the workload has no `{kind}`, because {why}");
        }
        kinds.retain(|kind| !unavailable.contains_key(*kind));
        kinds.into_iter().map(String::from).collect()
    }

    fn unavailable(&self, kinds: &[&str], file: Option<&SystemFile>) -> BTreeMap<String, String> {
        if file.is_some_and(SystemFile::is_existing_cluster) {
            return BTreeMap::new();
        }
        let mut unavailable = unavailable_faults(kinds, file, &std::env::temp_dir(), self.assumed);
        if let Some(file) = file
            && !self.assumed.has_switch()
        {
            // Without the switch, a proxy can still cut the connections to the ports of the file.
            let needs_switch =
                |kind: &str| kind == "packets" || (kind == "partition" && file.ports().is_empty());
            let why = "this machine allows no network namespaces (see `faultline doctor`)";
            let kinds = kinds.iter().filter(|kind| needs_switch(kind));
            unavailable.extend(kinds.map(|kind| (kind.to_string(), why.into())));
        }
        unavailable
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

/// Whether the system has what a step needs. An existing cluster has only the faults of its hooks.
fn is_supported(step: &GateStep, draft: &Draft, workload: &Path) -> bool {
    let alone = Draft { steps: vec![step.clone()], duration: None, ..draft.clone() };
    load::check_text(workload, &alone.text()).is_ok()
}

/// Several nodes that do not know of each other would be independent servers.
fn default_nodes(file: Option<&SystemFile>) -> u32 {
    match file.map(SystemFile::cluster_sizes) {
        Some(sizes) if !sizes.contains(&DEFAULT_NODES) => sizes[0],
        _ => DEFAULT_NODES,
    }
}

/// Returns `register`, unless the system has only commands, or clients for other built-in kinds.
fn default_kind(file: Option<&SystemFile>) -> &'static str {
    let kinds = file.into_iter().flat_map(|file| file.clients.keys());
    let names = kinds.filter(|kind| !kind.is_custom()).map(|kind| kind.name());
    let names = names.chain(file.filter(|file| file.has_commands()).map(|_| "commands"));
    // `false` sorts first, so this is `register` if it is offered, and else the first name.
    names.min_by_key(|name| *name != "register").unwrap_or("register")
}

fn choose_faults(usual: &[String]) -> Result<Vec<String>, dialoguer::Error> {
    let names: Vec<_> = Group::Faults.entries().into_iter().map(|entry| entry.name).collect();
    let items = names.iter().map(|name| (name, usual.contains(name)));
    let question = "Faults (space selects, enter confirms)";
    let chosen = MultiSelect::new().with_prompt(question).items_checked(items).interact()?;
    Ok(chosen.into_iter().map(|index| names[index].clone()).collect())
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

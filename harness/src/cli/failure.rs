//! Reads the failure that `shrink` and `bundle` reproduce from a run directory.

use std::collections::BTreeSet;
use std::path::Path;

use checker::history::History;
use faultline_os::processes::Programs;
use faultline_run::simulation;
use faultline_search::runner::Variant;
use faultline_search::shrink::{Case, Failure, Timeline, as_rules};
use faultline_spec::workload::MaelstromProgram;
use faultline_systems::maelstrom::program_path;

use super::stored_run::StoredRun;

/// Reads how to reproduce the violations of a recorded run. `system` is its system file.
pub(super) fn read(
    stored_run: &StoredRun,
    violations: BTreeSet<String>,
    system: Option<&Path>,
    programs: Programs,
) -> Result<Failure, String> {
    let StoredRun { info, workload, .. } = stored_run;
    let is_simulated = info.plan.simulated;
    if !programs.single.is_empty() || programs.next.is_some() {
        return Err("only a run with the same binary on all nodes can be shrunk or bundled".into());
    }

    let program = programs.all;
    let original = Case::read(&workload.text, system).map_err(|error| error.to_string())?;
    // The runs have workloads in other directories.
    let of_maelstrom = workload.system.maelstrom.as_deref().and_then(with_absolute_paths);
    let moved = of_maelstrom.and_then(|program| original.with_program(&program));
    let original = moved.unwrap_or(original);
    let rules = as_rules(&stored_run.schedule_text, workload.duration);
    let problem = simulation::problems(&stored_run.dir, workload);
    let history = History::read(&stored_run.dir.join("history.jsonl")).ok();
    let explicit = if workload.is_reactive() { None } else { original.with_faults(rules.clone()) };
    let verdict = &stored_run.run_verdict;

    Ok(Failure {
        timeline: history.and_then(|it| Timeline::of(&it, verdict, &violations, rules)),
        name: info.workload.clone(),
        seed: info.seed,
        violations,
        explicit,
        original,
        can_simulate: program.is_none() && problem.is_none(),
        variant: Variant {
            plant: stored_run.plant.map(|bug| bug.to_string()),
            simulated: is_simulated,
            program,
            ..Variant::default()
        },
    })
}

/// Returns a program for Maelstrom that runs from any directory. None if it is gone.
fn with_absolute_paths(program: &MaelstromProgram) -> Option<MaelstromProgram> {
    let absolute = |argument: &String| {
        let file = std::path::absolute(program.directory.join(argument)).ok();
        let file = file.filter(|file| file.is_file());
        file.map_or_else(|| argument.clone(), |file| file.display().to_string())
    };
    Some(MaelstromProgram {
        program: program_path(program)?.display().to_string(),
        arguments: program.arguments.iter().map(absolute).collect(),
        ..program.clone()
    })
}

//! `faultline replay RUN_DIR`

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use checker::analysis::Judgement;
use checker::history::{History, Stage};
use checker::nemesis::FaultLine;
use checker::verdict::{ExitCode, Verdict};
use clap::Args;
use faultline_base::console::out;
use faultline_base::sanitize;
use faultline_os::processes::Programs;
use faultline_results::report::Outcome;
use faultline_run::Options;
use faultline_search::shrink::Reproduction;
use serde_json::json;

use super::check::LimitArguments;
use super::output::ReportOutput;
use super::run::{check_out, own_namespaces, perform, runtime};
use super::signals::interrupt_on_signals;
use super::stored_run::{StoredRun, Trust};
use super::{Exit, usage};

/// Arguments of a replay.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct ReplayArguments {
    /// The directory of the run, or of a gate for its first failing guarantee
    #[arg(value_name = "RUN_DIR")]
    run: PathBuf,
    /// Number of replays
    #[arg(long, value_name = "K", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    times: u64,
    /// The directory of runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    out: PathBuf,
    #[command(flatten)]
    output: ReportOutput,
    /// Binaries to use instead of the run's, to see whether the violation still reproduces
    #[command(flatten)]
    binaries: super::binaries::BinaryArguments,
    /// Leave out the planted bug of the run
    #[arg(long)]
    without_plant: bool,
    #[command(flatten)]
    limits: LimitArguments,
    /// Start the executables named in the run's system file. Use only with runs that you trust
    #[arg(long)]
    trust: bool,
}

pub(super) fn replay(arguments: &ReplayArguments) -> Exit {
    check_out(&arguments.out)?;
    let (stored_run, programs) = read(arguments).map_err(usage)?;
    let file = stored_run.dir.join("workload.yaml");
    let workload = [(file.as_path(), &stored_run.workload)];
    super::doctor::refuse(workload, &arguments.out, &Default::default())?;
    let only = std::iter::once(&stored_run.workload);
    super::trust::ask_before_faults(only, arguments.trust)?;
    own_namespaces(workload)?;
    Ok(runtime()?.block_on(replay_all(arguments, &stored_run, &programs)))
}

/// Reads the run directory that is to be replayed, and chooses the programs for it.
fn read(arguments: &ReplayArguments) -> Result<(StoredRun, Programs), String> {
    let trust = if arguments.trust { Trust::Start } else { Trust::Nothing };
    let stored_run = StoredRun::read(&arguments.run, trust, &arguments.limits)?;
    let info = &stored_run.info;
    if info.plan.simulated {
        return Err(format!("a simulated run is deterministic; repeat it with: {}", info.command));
    }
    if arguments.without_plant && stored_run.plant.is_none() {
        return Err("--without-plant has no effect, because the run has no planted bug".into());
    }
    let programs = arguments.binaries.for_replay(&stored_run)?;
    Ok((stored_run, programs))
}

async fn replay_all(
    arguments: &ReplayArguments,
    stored_run: &StoredRun,
    programs: &Programs,
) -> ExitCode {
    let interrupt = interrupt_on_signals();
    let StoredRun { info, workload, run_verdict, .. } = stored_run;
    let mut code = ExitCode::Valid;
    let mut reproduced = 0;
    let mut others = 0;
    let mut done = 0;
    for time in 1..=arguments.times {
        if interrupt.is_cancelled() {
            return code.merge(ExitCode::Undecided);
        }
        let name = &workload.name;
        arguments.output.announce(&format!("{name} with seed {}, time {time}", info.seed));
        let options = options(arguments, stored_run, programs);
        let file = stored_run.dir.join("workload.yaml");
        let run = perform(workload, &file, info.seed, &options, &interrupt, &mut None).await;
        // The first violation is the one that a report shows.
        let first = stored_run.new_violation().or_else(|| run_verdict.first_fingerprint());
        let run = run.reproducing(first.as_slice());
        arguments.output.show(&run);

        code = code.merge(run.exit_code());
        done += 1;
        if let Outcome::Checked { directory, run_verdict: now, .. } = &run.outcome {
            let is_other = matches!(run.reproduction, Some(Reproduction::Other(_)));
            reproduced += u64::from(is_reproduced(run_verdict, now));
            others += u64::from(is_other);
            if arguments.output.is_verbose() {
                print_unmatched(directory);
            }
        }
    }

    let found = sanitize::line(&describe_verdict(run_verdict)).to_string();
    let summary = json!({ "came_back": reproduced, "other_violations": others, "runs": done, "recorded": run_verdict.verdict });
    let was_printed = arguments.output.json(&summary);
    if !was_printed {
        let others =
            if others > 0 { format!("; {others} had another fingerprint") } else { String::new() };
        out!("replay: {found} reproduced in {reproduced} of {done} runs{others}");
    }
    code
}

/// Returns the command that repeats the replay.
fn command(arguments: &ReplayArguments, stored_run: &StoredRun) -> String {
    let without = if arguments.without_plant { " --without-plant" } else { "" };
    let binaries = arguments.binaries.flags(&stored_run.workload);
    let out = super::command::out_flag(&arguments.out);
    let trust = if arguments.trust { " --trust" } else { "" };
    let dir = super::command::quoted(&stored_run.dir);
    format!("faultline replay {dir}{without}{trust}{binaries}{out}")
}

fn options(arguments: &ReplayArguments, stored_run: &StoredRun, programs: &Programs) -> Options {
    let plant = if arguments.without_plant { None } else { stored_run.plant };
    let schedule =
        if stored_run.workload.is_reactive() { None } else { Some(stored_run.schedule.clone()) };
    Options {
        out: arguments.out.clone(),
        programs: programs.clone(),
        plant: plant.map(|bug| bug.to_string()),
        directory: stored_run.info.directory.clone().unwrap_or_else(|| stored_run.dir.clone()),
        command: command(arguments, stored_run),
        commit: super::COMMIT,
        fail_fast: false,
        ends_after_violation: false,
        is_in_gate: false,
        watches: true,
        hold: false,
        publish: Default::default(),
        ready: None,
        limits: arguments.limits.limits(),
        compresses: false,
        reports_passes: true,
        tests_mutants: true,
        progress: arguments.output.is_verbose(),
        simulated: false,
        schedule,
        prepared: None,
        mutant: None,
    }
}

/// Whether two verdicts agree. Violations agree if they have a check in common.
fn is_reproduced(then: &Judgement, now: &Judgement) -> bool {
    let violated = |run_verdict: &Judgement| -> BTreeSet<String> {
        let invalid = run_verdict.checks.iter().filter(|check| check.verdict == Verdict::Invalid);
        invalid.map(|check| check.name.clone()).collect()
    };
    if then.verdict != now.verdict {
        return false;
    }
    then.verdict != Verdict::Invalid || !violated(then).is_disjoint(&violated(now))
}

/// Formats a verdict as `a violation (linearizable)`.
fn describe_verdict(run_verdict: &Judgement) -> String {
    let name = match run_verdict.verdict {
        Verdict::Valid => "a pass",
        Verdict::Unknown => "an unknown verdict",
        Verdict::Invalid => "a violation",
    };
    let worst = run_verdict.checks.iter().filter(|check| check.verdict == run_verdict.verdict);
    let worst: Vec<_> = worst.map(|check| check.name.as_str()).collect();
    match run_verdict.verdict {
        Verdict::Valid => name.into(),
        _ => format!("{name} ({})", worst.join(", ")),
    }
}

/// Reports faults that began or ended by time alone, because the replay did not get as far as the
/// original run.
fn print_unmatched(dir: &Path) {
    let Ok(history) = History::read(&dir.join("history.jsonl")) else { return };
    for event in history.nemesis() {
        let Some(why) = FaultLine::of(event).unmatched() else { continue };
        let fault = event.fault.as_deref().unwrap_or("?");
        let what = if event.stage == Some(Stage::End) { "ended" } else { "began" };
        let fault = sanitize::line(&fault);
        let why = sanitize::line(&why);
        out!("replay: {fault} {what} at its recorded time, not on its trigger: {why}");
    }
}

#[cfg(test)]
mod tests {
    use checker::report::CheckReport;

    use super::*;

    fn run_verdict(checks: &[(&str, Verdict)]) -> Judgement {
        let report = |(name, verdict): &(&str, Verdict)| CheckReport::new(*name, *verdict, "");
        Judgement::of_checks(checks.iter().map(report).collect())
    }

    #[test]
    fn verdict_reproduces_if_a_violated_check_is_the_same() {
        let broken = |name| run_verdict(&[(name, Verdict::Invalid), ("other", Verdict::Valid)]);
        assert!(is_reproduced(&broken("linearizable"), &broken("linearizable")));
        assert!(!is_reproduced(&broken("linearizable"), &broken("election-safety")));
        assert!(!is_reproduced(
            &broken("linearizable"),
            &run_verdict(&[("other", Verdict::Valid)])
        ));
        assert_eq!(describe_verdict(&broken("linearizable")), "a violation (linearizable)");
    }
}

//! `faultline shrink RUN_DIR`

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use faultline_base::{output_file, sanitize};
use faultline_os::processes::Programs;
use faultline_search::runner::RunPlan;
use faultline_search::shrink::{Failure, Found, Journal, Reproduction, Shrinker, wanted, words};
use faultline_spec::workload::Workload;
use faultline_systems::system_file::file::SystemFile;
use serde_json::json;
use tempfile::TempDir;

use super::binaries::BinaryArguments;
use super::check::LimitArguments;
use super::output::ReportOutput;
use super::run::check_out;
use super::signals::interrupt_in_background;
use super::stored_run::{StoredRun, Trust};
use super::{Exit, failure, run_failed, usage};

/// Arguments of a search for a smaller workload.
#[derive(Debug, Args)]
#[command(
    after_help = "Exit codes: 1 the violation reproduced and the smaller workload was written, 2 \
        bad usage or a run without a violation, 3 the violation did not reproduce, 4 the runs \
        themselves failed"
)]
pub(super) struct ShrinkArguments {
    /// The directory of a run with a violation or an outage, or of a gate with one
    #[arg(value_name = "RUN_DIR")]
    run: PathBuf,
    /// Time limit for shrinking, excluding the final runs that measure the result
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = humantime::parse_duration)]
    time: Duration,
    /// Run each workload up to N times, each with the next seed
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=1000))]
    times: u32,
    /// Maximum number of parallel clusters [default: as many as CPU, memory and disk allow]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// The violation to reproduce, as a check or a prefix of its fingerprint [default: the first
    /// one in the report]
    #[arg(long, value_name = "PREFIX")]
    violation: Option<String>,
    /// Output directory for the smaller workload and one of its runs
    #[arg(long, value_name = "DIR", default_value = "shrunk")]
    out: PathBuf,
    #[command(flatten)]
    output: ReportOutput,
    #[command(flatten)]
    binaries: BinaryArguments,
    /// Start the executables named in the run's system file. Use only with runs that you trust
    #[arg(long)]
    trust: bool,
    #[command(flatten)]
    limits: LimitArguments,
}

pub(super) fn shrink(arguments: &ShrinkArguments) -> Exit {
    check_out(&arguments.out)?;
    execute(arguments).map_err(run_failed)
}

/// Reads the run, its programs, and the violations to reproduce.
fn read(arguments: &ShrinkArguments) -> Result<(StoredRun, Programs, BTreeSet<String>), String> {
    let trust = if arguments.trust { Trust::Start } else { Trust::Nothing };
    let stored_run = StoredRun::read(&arguments.run, trust, &arguments.limits)?;
    if stored_run.workload.is_test() {
        return Err(format!("{}: `faultline replay` runs it again", super::NO_SCHEDULE));
    }
    if stored_run.workload.system.is_existing_cluster() {
        let why = "shrinking runs workloads in parallel, which an existing cluster does not allow: \
                   shrink the workload by hand";
        return Err(why.into());
    }

    let run_verdict = stored_run.comparable_verdict(&arguments.limits)?;
    let named = arguments.violation.clone().or_else(|| stored_run.new_violation());
    let violations = wanted(&run_verdict, &stored_run.run_verdict, named.as_deref())?;
    let programs = arguments.binaries.for_replay(&stored_run)?;
    Ok((stored_run, programs, violations))
}

fn execute(arguments: &ShrinkArguments) -> anyhow::Result<ExitCode> {
    let (stored_run, programs, violations) = match read(arguments) {
        Ok(read) => read,
        Err(error) => return Ok(usage(error)),
    };
    let name = &stored_run.info.workload;
    let file = arguments.out.join(format!("{name}.yaml"));
    ensure!(!file.exists(), "{} exists: remove it, or name another --out", file.display());
    let copies = arguments.out.join(format!("{name}-system"));
    let system = stored_run.system_file(&copies).context("cannot copy the system file")?;
    let failure = failure::read(&stored_run, violations, system.as_deref(), programs);
    let failure = match failure {
        Ok(failure) => failure,
        Err(error) => return Ok(usage(error)),
    };

    std::fs::create_dir_all(&arguments.out)
        .with_context(|| format!("cannot write to {}", arguments.out.display()))?;
    let place = directory_for_runs(&arguments.out, &stored_run.workload)?;
    let is_verbose = arguments.output.is_verbose();
    let stop = interrupt_in_background()?;
    let shrinker =
        Shrinker::new(&failure, place.path(), arguments.time, arguments.times, is_verbose, stop);
    let shrinker = shrinker.with_jobs(arguments.jobs.map(usize::from));
    let found = shrinker.smallest(&file)?;
    let journal = &shrinker.journal;
    journal.close();
    match found {
        Some(found) => finish(&failure, &found, &file, journal, arguments),
        None => {
            let reason = format!(
                "{} did not reproduce, so the workload cannot be shrunk. Tried in {}: the \
                     faults at their recorded times, and the original workload. If the violation \
                     is rare, raise --times",
                words(&failure.violations),
                journal.runs()
            );
            Ok(super::fail(ExitCode::Undecided, &reason))
        }
    }
}

/// Makes a private directory for runs of a workload that are not needed later.
pub(super) fn directory_for_runs(parent: &Path, workload: &Workload) -> anyhow::Result<TempDir> {
    let permissions = Permissions::from_mode(0o700);
    let place =
        tempfile::Builder::new().prefix(".runs-").permissions(permissions).tempdir_in(parent);
    let place = place.with_context(|| format!("cannot write to {}", parent.display()))?;
    SystemFile::of(&workload.system).map(|file| file.admit_users(place.path())).transpose()?;
    Ok(place)
}

/// Writes the workload with a comment, and says what became of it.
fn finish(
    failure: &Failure,
    found: &Found,
    file: &Path,
    journal: &Journal,
    arguments: &ShrinkArguments,
) -> anyhow::Result<ExitCode> {
    let before = failure.explicit.as_ref().unwrap_or(&failure.original);
    let after = &found.case;
    let violations = sanitize::line(&words(&failure.violations)).to_string();
    let seed = found.example.as_ref().map_or(failure.seed, |example| example.plan.seed);
    let plan = RunPlan { workload: file.into(), seed, variant: failure.variant.clone() };
    let again = sanitize::line(&plan.command()).to_string();
    let text = format!(
        "# Made smaller by `faultline shrink`: {} with {before}.\n\
         # {violations}: {} of\n#   {again}\n{}seed: {seed}\n{}",
        failure.name,
        found.rate,
        after.text(),
        Reproduction::key(&failure.violations)
    );
    output_file::write_text(file, &text)
        .with_context(|| format!("cannot write {}", file.display()))?;

    let example = found.example.as_ref().and_then(|example| example.result.as_ref());
    let result = json!({
        "workload": file,
        "command": again,
        "violations": failure.violations,
        "before": before.to_string(),
        "after": after.to_string(),
        "came_back": found.rate.hits,
        "runs": found.rate.runs,
        "recording": example.map(|result| &result.directory),
        "tried": journal.attempts(),
    });
    if !arguments.output.json(&result) {
        if arguments.output.is_verbose() {
            if let Some(result) = example {
                arguments.output.report(None, Some(&result.directory), &result.run_verdict);
            }
            out!("shrink: {}", journal.summary());
        }
        out!("shrink: {before}\n     -> {after}");
        out!("shrink: {violations} reproduced in {}; again: {again}", found.rate);
    }
    Ok(if found.rate.hits > 0 { ExitCode::Violation } else { ExitCode::Undecided })
}

//! `faultline search SYSTEM`

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use checker::report::{Warning, check_of};
use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::bounded_file::read_text;
use faultline_base::console::{Screen, err, out};
use faultline_base::output_file;
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize;
use faultline_os::processes::executable;
use faultline_results::report::{self, nights_summary, search_line, search_summary, write_search};
use faultline_results::stored::read_verdict;
use faultline_search::campaign::{Known, Shard};
use faultline_search::nights::{Compared, Nights};
use faultline_search::runner::{FINDINGS, MESSAGES, Owner, RunPlan, Runner, Variant, default_jobs};
use faultline_search::search::{Archive, Finding, Note, Search, Subject, Summary};
use faultline_search::shrink::{Reproduction, unchecked_outage};
use faultline_spec::workload::Fault;
use faultline_spec::yaml::Setting;
use faultline_systems::raft::PlantedBug;
use faultline_systems::system_file::file::SystemFile;

use super::campaign::{KnownArguments, LabelArguments};
use super::doctor::{AssumedMissing, refuse, unavailable_faults};
use super::links::adapt_links;
use super::output::OutputArguments;
use super::run::fresh_seed;
use super::signals::interrupt_in_background;
use super::{Exit, run_failed, usage, usage_in_lines};

/// Arguments of a search.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct SearchArguments {
    /// A system file, a built-in system such as etcd, or raft for the reference node
    #[arg(value_name = "SYSTEM")]
    system: PathBuf,
    /// Time limit, including the time before --resume
    #[arg(long, value_name = "TIME", default_value = "30m", value_parser = super::check::duration)]
    time: Duration,
    /// Maximum number of parallel clusters [default: as many as CPU, memory and disk allow]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Output directory
    #[arg(long, value_name = "DIR", default_value = "search")]
    out: PathBuf,
    /// Resume the search in this directory, or start it there
    #[arg(long, value_name = "DIR", conflicts_with = "out")]
    resume: Option<PathBuf>,
    /// Random seed for the order of the scenarios [default: a new one]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Search one of N parts, such as 2/8; `auto` reads it from Kubernetes, Slurm, GitLab or
    /// Buildkite
    #[arg(long, value_name = "I/N", value_parser = |text: &str| text.parse::<Shard>())]
    shard: Option<Shard>,
    #[command(flatten)]
    known: KnownArguments,
    #[command(flatten)]
    label: LabelArguments,
    /// Override a value in every workload, such as system.with.sync=always; repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::from_argument)]
    settings: Vec<Setting>,
    /// Plant this bug in every reference node (docs/node.md)
    #[arg(long, value_name = "BUG")]
    plant: Option<PlantedBug>,
    /// Binary that replaces the program of the nodes (docs/ci.md#compare-two-versions)
    #[arg(long, value_name = "PATH")]
    node_bin: Option<PathBuf>,
    #[command(flatten)]
    output: OutputArguments,
    #[command(flatten)]
    assumed: AssumedMissing,
}

pub(super) fn search(arguments: &SearchArguments) -> Exit {
    let directory = arguments.resume.as_ref().unwrap_or(&arguments.out);
    let load = |settings: &[Setting]| {
        arguments.search(settings, BTreeMap::new())?.subject.plain_workload()
    };
    let wrong = |error| usage_in_lines(format!("{error:#}"));

    // The plain workload shows which links and faults this machine offers. The search is then
    // loaded again with those.
    let mut plain = load(&arguments.settings).map_err(wrong)?;
    let settings = adapt_links(&mut plain, &arguments.settings, &arguments.assumed, load);
    let unavailable = unavailable_faults(
        &Fault::KINDS,
        SystemFile::of(&plain.system),
        directory,
        &arguments.assumed,
    );
    let search = arguments.search(&settings, unavailable).map_err(wrong)?;
    refuse([(arguments.system.as_path(), &plain)], directory, &arguments.assumed)
        .map_err(|refused| refused.by("search").report_in(directory, Owner::Search))?;
    let mut archive = Archive::open(directory, arguments.resume.is_some()).map_err(usage)?;
    search.begin(&mut archive, super::COMMIT).map_err(usage)?;
    let jobs = arguments.jobs.map(usize::from).or_else(|| default_jobs(&plain));
    arguments.run(&search, archive, jobs).map_err(run_failed)
}

impl SearchArguments {
    fn search(
        &self,
        settings: &[Setting],
        unavailable: BTreeMap<String, String>,
    ) -> anyhow::Result<Search> {
        let program =
            self.node_bin.as_deref().map(executable).transpose().map_err(anyhow::Error::msg)?;
        let variant =
            Variant { plant: self.plant.map(|bug| bug.to_string()), program, ..Variant::default() };
        Ok(Search {
            subject: Subject::load(&self.system, settings, variant, unavailable)?,
            known: self.known.read()?,
            time: self.time,
            seed: self.seed.unwrap_or_else(fresh_seed),
            shard: self.shard.unwrap_or(Shard::WHOLE),
            label: self.label.label.clone(),
            shows_progress: self.output.is_verbose(),
        })
    }

    fn run(
        &self,
        search: &Search,
        mut archive: Archive,
        jobs: Option<usize>,
    ) -> anyhow::Result<ExitCode> {
        // Replace any older report now, so that it does not remain if the search is killed.
        let summary = &Summary::of(&archive, &search.known);
        write_search(archive.directory(), &Compared { summary, earlier: None })?;
        let interrupt = interrupt_in_background()?;
        let runner = match jobs {
            Some(jobs) => Runner::new(Some(jobs), interrupt.clone()),
            None => Runner::fitting_host(interrupt.clone()),
        };

        // What was found before an error is still reported.
        let error = search.run(&mut archive, runner).err().map(|error| format!("{error:#}"));
        let error = error.map(|error| (run_failed(&error), error));
        let mut summary = summarize(&archive, &search.known)?;
        if let Some((code, error)) = &error {
            summary.add_error(*code, error);
        }
        let code = show(summary, None, archive.directory(), &search.known, self.output)?;
        if interrupt.is_cancelled() {
            let directory = archive.directory().display();
            err!(
                "faultline: interrupted; to continue, repeat the command with --resume {directory}"
            );
        }
        Ok(code)
    }
}

/// Sums up a search, and writes the files of its findings.
pub(super) fn summarize(archive: &Archive, known: &Known) -> anyhow::Result<Summary> {
    let mut summary = Summary::of(archive, known);
    for (finding, number) in summary.findings.iter_mut().zip(1..) {
        write_finding(archive, finding, number)?;
    }
    for suspicion in &mut summary.suspicions {
        // The suspicion stands without its page.
        if let Err(error) = write_suspicion(archive, suspicion) {
            err!("faultline: no report of a suspicion: {}", sanitize::line(&format!("{error:#}")));
        }
    }
    Ok(summary)
}

/// Writes the reports into the directory of a search, and prints the page.
pub(super) fn show(
    summary: Summary,
    earlier: Option<&Nights>,
    directory: &Path,
    known: &Known,
    output: OutputArguments,
) -> anyhow::Result<ExitCode> {
    let compared = Compared { summary: &summary, earlier };
    write_search(directory, &compared)?;
    for warning in known.not_among(&summary.known_lines().iter().map(String::as_str).collect()) {
        err!("faultline: {}", sanitize::line(&warning));
    }
    explain_failed_start(directory, &summary);
    let screen = Screen::of(&std::io::stdout());
    if output.is_verbose() {
        earlier.iter().for_each(|nights| out!("{}", nights_summary(nights, directory)));
        out!("{}", search_summary(&summary, directory, &screen));
        out!("report  {}", directory.join("report.html").display());
    } else if !output.json(&compared) {
        out!("{}", search_line(&summary, &screen));
    }
    Ok(summary.exit_code)
}

/// Repeats what the run of a system that did not start has printed, such as the end of a log.
fn explain_failed_start(directory: &Path, summary: &Summary) {
    if summary.exit_code != ExitCode::RunFailed {
        return;
    }
    let failed = summary.unknown.first();
    let run = failed.and_then(|note| note.run.as_ref()?.parent());
    if let Some(Ok(text)) = run.map(|run| read_text(&directory.join(run).join(MESSAGES), 1)) {
        err!("{}", sanitize::message(text.trim_end()));
    }
}

/// Writes the report of a suspicion's run, which has none yet if it passed. Also stores the command
/// that repeats the run in `suspicion`.
fn write_suspicion(archive: &Archive, suspicion: &mut Note) -> anyhow::Result<()> {
    let run = suspicion.run.as_ref().map(|run| archive.directory().join(run));
    let Some(run) = run.filter(|run| run.is_dir()) else { return Ok(()) };
    let mut info = RunInfo::read(&run)?;
    let workload = run.join("workload.yaml");
    info.command = RunPlan { workload, seed: info.seed, variant: archive.variant() }.command();
    suspicion.command = Some(info.command.clone());
    let Some(mut verdict) = read_verdict(&run)? else { return Ok(()) };
    verdict.notes.insert(0, Warning::suspicion(suspicion.text.clone()));
    report::write(&run, &info, &verdict)
}

/// Writes the workload and the bundle of a finding. Stores their paths and the command that runs
/// the workload in `finding`.
fn write_finding(archive: &Archive, finding: &mut Finding, number: u64) -> anyhow::Result<()> {
    let directory = archive.directory();
    let file = Path::new(FINDINGS).join(format!("finding-{number}.yaml"));
    let bundle = Path::new(FINDINGS).join(format!("finding-{number}.tar.gz"));
    let workload = directory.join(&file);
    let text = finding.workload.clone() + &Reproduction::key(&fingerprints(directory, finding));
    let written = std::fs::create_dir_all(directory.join(FINDINGS))
        .and_then(|()| output_file::write_text(&workload, &text));
    written.with_context(|| format!("cannot write {}", workload.display()))?;
    finding.workload_file = Some(file);

    let Some(run) = finding.run.as_ref().map(|run| directory.join(run)) else { return Ok(()) };
    let seed = RunInfo::read(&run).map_or(1, |info| info.seed);
    finding.command = Some(RunPlan { workload, seed, variant: archive.variant() }.command());

    // The finding stands without its bundle.
    match super::bundle::of_finding(&run, finding, &directory.join(&bundle)) {
        Ok(()) => finding.bundle = Some(bundle),
        Err(error) => err!(
            "faultline: no bundle of finding {number}: {}",
            sanitize::line(&format!("{error:#}"))
        ),
    }
    Ok(())
}

/// Returns the fingerprints that a finding has in a run. The search has its own for outages.
fn fingerprints(directory: &Path, finding: &Finding) -> BTreeSet<String> {
    if !finding.is_outage {
        return finding.also.iter().chain([&finding.fingerprint]).cloned().collect();
    }
    let check = check_of(&finding.fingerprint);
    let verdict = finding.run.as_ref().and_then(|run| read_verdict(&directory.join(run)).ok()?);
    let Some(verdict) = verdict else { return [check.into()].into() };
    let violated = verdict.check(check).and_then(|check| check.fingerprints().pop());
    // A stuck replica violates no check, and neither does a higher latency.
    let wanted = violated.or_else(|| unchecked_outage(&verdict));
    [wanted.unwrap_or_else(|| check.into())].into()
}

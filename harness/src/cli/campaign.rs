//! `faultline campaign FILE…`

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, err, out};
use faultline_base::sanitize;
use faultline_os::processes::executable;
use faultline_results::report::{campaign_summary, trial_line, write_campaign};
use faultline_search::campaign::{
    Archive, CampaignFile, CampaignPlan, CampaignProgress, Case, Known, Place, Results, Shard,
    StartFailures, Summary, TRIALS, Trial, TrialOutcome, TrialPlan, Variant, run_until, seeds,
};
use faultline_spec::yaml::Setting;
use faultline_systems::raft::PlantedBug;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::output::OutputArguments;
use super::run::interrupt_on_signals;

/// The last seed if neither seeds nor time are given.
const SEEDS: u64 = 10;
/// How long trials that are under way may go on after `--time`.
const OVERTIME: Duration = Duration::from_secs(10);

/// Arguments of a campaign.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct CampaignArguments {
    /// A campaign file (docs/campaigns.md), or workload files, directories, or patterns such as
    /// 'workloads/**/*.yaml'
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Range of seeds for each workload, inclusive [default: 1..10, or as many as --time allows]
    #[arg(long, value_name = "FIRST..LAST", value_parser = seeds)]
    seeds: Option<RangeInclusive<u64>>,
    /// Start no run after this time, such as 30m; runs still active 10s later are interrupted
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration)]
    time: Option<Duration>,
    /// Maximum number of parallel runs [default: the number of CPUs]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Output directory
    #[arg(long, value_name = "DIR", default_value = "campaign")]
    out: PathBuf,
    /// Resume the campaign in this directory, skipping runs that already have a result
    #[arg(long, value_name = "DIR", conflicts_with = "out")]
    resume: Option<PathBuf>,
    /// Stop at the first violation that is not known
    #[arg(long, conflicts_with = "stop_after")]
    until_failure: bool,
    /// Stop after N different violations that are not known
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    stop_after: Option<u64>,
    #[command(flatten)]
    known: KnownArguments,
    /// Run one of N equal shards, such as 2/8; `auto` reads it from Kubernetes, Slurm, GitLab or
    /// Buildkite
    #[arg(long, value_name = "I/N", value_parser = |text: &str| text.parse::<Shard>())]
    shard: Option<Shard>,
    /// Override a value in every workload, such as clients.rate=500/s or faults.0.for=2s; repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::parse)]
    settings: Vec<Setting>,
    /// Plant this bug in every node (docs/planted-bugs.md)
    #[arg(long, value_name = "BUG")]
    plant: Option<PlantedBug>,
    /// Binary to run on the nodes (docs/node.md)
    #[arg(long, value_name = "PATH")]
    node_bin: Option<PathBuf>,
    /// Use deterministic simulation instead of real nodes (docs/simulation.md)
    #[arg(long, conflicts_with = "node_bin")]
    simulate: bool,
    /// Inject faults into existing clusters without asking for confirmation
    #[arg(long)]
    trust: bool,
    #[command(flatten)]
    output: OutputArguments,
}

/// Arguments that name accepted failures.
#[derive(Debug, Args)]
pub(super) struct KnownArguments {
    /// Tolerate the violations listed in this file, one fingerprint per line
    #[arg(long, value_name = "FILE")]
    allow_known: Option<PathBuf>,
}

impl KnownArguments {
    pub(super) fn read(&self) -> anyhow::Result<Known> {
        self.allow_known.as_deref().map_or_else(|| Ok(Known::default()), Known::read)
    }
}

/// Warns of accepted violations that no trial has.
pub(super) fn warn_of_unmatched(known: &Known, results: &Results) {
    known
        .unmatched(results)
        .iter()
        .for_each(|warning| err!("faultline: {}", sanitize::line(warning)));
}

pub(super) fn campaign(arguments: &CampaignArguments) -> ExitCode {
    let (plan, jobs) = match arguments.plan() {
        Ok(plan) => plan,
        Err(code) => return code,
    };
    let prepared = arguments
        .known
        .read()
        .and_then(|known| Ok(Campaign { known, plan, jobs, archive: arguments.archive()? }));
    let campaign = match prepared {
        Ok(campaign) => campaign,
        Err(error) => return super::fail(ExitCode::Usage, &format!("{error:#}")),
    };
    match campaign.run(arguments) {
        Ok(code) => code,
        Err(error) => super::fail(ExitCode::RunFailed, &format!("{error:#}")),
    }
}

/// A campaign that is ready to run.
struct Campaign {
    known: Known,
    plan: CampaignPlan,
    /// How many trials run at a time.
    jobs: usize,
    archive: Archive,
}

impl Campaign {
    fn run(mut self, arguments: &CampaignArguments) -> anyhow::Result<ExitCode> {
        let end = arguments.time.map(|time| Instant::now() + time);
        // With a time limit, nobody knows which trials there will be, so none can be missing.
        let last_seed = self.plan.last_seed.filter(|_| end.is_none());
        self.archive.add_plan(CampaignPlan { last_seed, ..self.plan.clone() })?;
        // A campaign that is killed leaves no older report in place.
        self.report(arguments)?;
        let done = self.archive.results().clone();
        let plans = || self.plan.trials_of(arguments.shard).filter(|plan| !done.has(plan));
        let count = last_seed.map(|_| plans().count() as u64);
        let cases = self.plan.cases_of(arguments.shard);
        let starts = RefCell::new(StartFailures::default());
        let plans = plans()
            .take_while(|_| end.is_none_or(|end| Instant::now() < end))
            .take_while(|_| !starts.borrow().excludes_all(&cases))
            .filter(|plan| !starts.borrow().excludes(plan));

        // Signals are handled beside the trials.
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let interrupt = runtime.block_on(async { interrupt_on_signals() });
        let stop = interrupt.child_token();
        let overtime = end.map(|end| runtime.spawn(stop_at(end + OVERTIME, stop.clone())));
        let place = Place { out: arguments.folder().join(TRIALS), jobs: self.jobs };
        let mut tally = Tally::new(arguments, CampaignProgress::new(count, end), &starts);
        let (archive, known) = (&mut self.archive, &self.known);
        let result =
            run_until(end, plans, &place, &stop, |trial| tally.add(&trial, archive, known, &stop));
        let interrupted = tally.into_interrupted();
        overtime.iter().for_each(JoinHandle::abort);
        result?;
        let is_late = end.is_some_and(|end| Instant::now() >= end + OVERTIME);
        let is_incomplete = is_late && self.note_untested(interrupted)?;
        let summary = self.report(arguments)?;
        warn_of_unmatched(&self.known, self.archive.results());
        if !arguments.output.json(&summary) {
            out!("{}", campaign_summary(&summary, &Screen::of(&std::io::stdout())));
            out!("report  {}", arguments.folder().join("report.html").display());
        }
        if interrupt.is_cancelled() {
            let folder = arguments.folder().display();
            err!("faultline: interrupted; to continue, repeat the command with --resume {folder}");
        }
        if interrupt.is_cancelled() || is_incomplete {
            return Ok(summary.exit_code().merge(ExitCode::Undecided));
        }
        Ok(summary.exit_code())
    }

    /// Makes an interrupted trial a missing one if no trial of its workload has ended. Returns
    /// whether there is such a workload.
    fn note_untested(&mut self, interrupted: Vec<TrialPlan>) -> anyhow::Result<bool> {
        let trials = self.archive.results().trials();
        let mut known: BTreeSet<_> = trials.iter().map(|record| Case::of(&record.plan)).collect();
        let untested: Vec<_> =
            interrupted.into_iter().filter(|plan| known.insert(Case::of(plan))).collect();
        for plan in &untested {
            err!("faultline: no run of {} finished within --time", sanitize::line(&plan.title()));
            let (cases, first_seed) = (vec![Case::of(plan)], plan.seed);
            self.archive.add_plan(CampaignPlan {
                cases,
                first_seed,
                last_seed: Some(first_seed),
            })?;
        }
        Ok(!untested.is_empty())
    }

    /// Writes the reports.
    fn report(&self, arguments: &CampaignArguments) -> anyhow::Result<Summary> {
        let results = self.archive.results();
        let summary = Summary::of(results, &self.known, arguments.shard);
        write_campaign(arguments.folder(), results, &self.known, &summary)?;
        Ok(summary)
    }
}

/// Interrupts the trials that are still under way at a moment.
async fn stop_at(moment: Instant, stop: CancellationToken) {
    tokio::time::sleep_until(moment.into()).await;
    err!("faultline: --time has expired: runs in progress are interrupted and do not count");
    stop.cancel();
}

/// Counts and shows trials while the campaign runs.
struct Tally<'a> {
    arguments: &'a CampaignArguments,
    progress: CampaignProgress,
    ended: u64,
    passed: u64,
    /// The causes of violations that are not known.
    failures: BTreeSet<String>,
    starts: &'a RefCell<StartFailures>,
    /// The trials that were interrupted, and have no result.
    interrupted: Vec<TrialPlan>,
}

impl<'a> Tally<'a> {
    fn new(
        arguments: &'a CampaignArguments,
        progress: CampaignProgress,
        starts: &'a RefCell<StartFailures>,
    ) -> Self {
        Self {
            arguments,
            progress,
            ended: 0,
            passed: 0,
            failures: BTreeSet::new(),
            starts,
            interrupted: Vec::new(),
        }
    }

    /// Ends the display of progress, and returns the interrupted trials.
    fn into_interrupted(self) -> Vec<TrialPlan> {
        self.interrupted
    }

    /// Records a trial, and stops the campaign after enough failures.
    fn add(
        &mut self,
        trial: &Trial,
        archive: &mut Archive,
        known: &Known,
        stop: &CancellationToken,
    ) -> anyhow::Result<()> {
        let is_decided = matches!(trial.exit_code, ExitCode::Valid | ExitCode::Violation);
        if stop.is_cancelled() && !is_decided {
            // It was interrupted, and runs again when the campaign goes on.
            self.interrupted.push(trial.plan.clone());
            return Ok(trial.discard()?);
        }
        let record = archive.add_trial(trial)?;
        self.ended += 1;
        self.passed += u64::from(record.outcome == TrialOutcome::Valid);
        let output = self.arguments.output;
        let given_up = self.starts.borrow_mut().add(&record);
        self.progress.above(|| {
            if !output.json(&record) && record.outcome != TrialOutcome::Valid {
                out!("{}", trial_line(&record, &Screen::of(&std::io::stdout())));
            }
            if let Some(message) = &given_up {
                err!("faultline: {}", sanitize::line(message));
            }
        });
        if record.outcome == TrialOutcome::Violation && !known.covers(&record) {
            self.failures.insert(record.cause().to_string());
        }
        if self.arguments.failures_max().is_some_and(|max| self.failures.len() as u64 >= max) {
            stop.cancel();
        }
        if output.is_verbose() {
            let text =
                format!("{} passed, {} different failures", self.passed, self.failures.len());
            self.progress.update(self.ended, &text);
        }
        Ok(())
    }
}

impl CampaignArguments {
    /// Reads the campaign file, if there is one, and every workload with all of its settings.
    /// Returns how many trials can run at a time, too.
    fn plan(&self) -> Result<(CampaignPlan, usize), ExitCode> {
        let usage = |error: &dyn std::fmt::Display| super::fail(ExitCode::Usage, error);
        let file = CampaignFile::read(&self.files).map_err(|problems| {
            err!("{problems}");
            ExitCode::Usage
        })?;
        let programs = match &self.node_bin {
            None if !file.programs.is_empty() => file.programs.iter().cloned().map(Some).collect(),
            program => vec![program.clone()],
        };
        let checked =
            programs.iter().flatten().try_for_each(|program| executable(program).map(drop));
        checked.map_err(|reason| usage(&reason))?;
        let sets = if file.set.is_empty() { &vec![vec![]] } else { &file.set };
        let (mut cases, mut jobs) = (Vec::new(), self.jobs());
        for set in sets {
            let set = set.iter().map(|text| Setting::parse(text)).collect::<Result<Vec<_>, _>>();
            let settings = [self.settings.clone(), set.map_err(|error| usage(&error))?].concat();
            let workloads = super::run::load(&file.workloads, &settings, None)?;
            if !self.simulate {
                let files = workloads.iter().map(|(file, workload)| (file.as_path(), workload));
                super::doctor::refuse(files, self.folder(), &Default::default())?;
                let only = workloads.iter().map(|(_, workload)| workload);
                super::trust::ask_before_faults(only.clone(), self.trust)?;
                if only.into_iter().any(|workload| workload.system.runs_already()) {
                    jobs = 1; // Trials would break each other's cluster.
                }
            }
            let pairs = programs
                .iter()
                .flat_map(|program| workloads.iter().map(move |(file, _)| (program, file)));
            for (program, workload) in pairs {
                let variant = self.variant(&settings, program.clone());
                let case = Case::new(workload, variant);
                cases.push(case.map_err(|error| usage(&format!("{error:#}")))?);
            }
        }
        let (first_seed, last_seed) = match (self.seeds.clone().or_else(|| file.seeds()), self.time)
        {
            (Some(seeds), _) => (*seeds.start(), Some(*seeds.end())),
            (None, Some(_)) => (1, None),
            (None, None) => (1, Some(SEEDS)),
        };
        Ok((CampaignPlan { cases, first_seed, last_seed }, jobs))
    }

    fn variant(&self, settings: &[Setting], program: Option<PathBuf>) -> Variant {
        Variant {
            plant: self.plant.map(|bug| bug.to_string()),
            sabotage: None,
            simulated: self.simulate,
            program,
            settings: settings.iter().map(|setting| setting.flag().1.to_string()).collect(),
            revision: None,
        }
    }

    fn archive(&self) -> anyhow::Result<Archive> {
        Archive::open(self.folder(), self.resume.is_some())
    }

    /// Returns the directory of the campaign.
    fn folder(&self) -> &PathBuf {
        self.resume.as_ref().unwrap_or(&self.out)
    }

    fn jobs(&self) -> usize {
        let cpus = || std::thread::available_parallelism().map_or(1, usize::from);
        self.jobs.map_or_else(cpus, usize::from)
    }

    /// Returns after how many different failures the campaign stops.
    fn failures_max(&self) -> Option<u64> {
        if self.until_failure { Some(1) } else { self.stop_after }
    }
}

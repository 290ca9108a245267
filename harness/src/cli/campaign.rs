//! `faultline campaign FILE…`

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, err, out};
use faultline_base::sanitize;
use faultline_os::processes::executable;
use faultline_results::report::{GitHub, campaign_summary, record_line, write_campaign};
use faultline_search::campaign::{
    Archive, Campaign, CampaignFile, CampaignPlan, Case, Inventory, Known, Origin, Record, Results,
    RunOutcome, Shard, Summary, is_campaign, seeds,
};
use faultline_search::nights::Compared;
use faultline_search::runner::{Owner, Runner, Variant, default_jobs};
use faultline_spec::workload::Workload;
use faultline_spec::yaml::Setting;
use faultline_systems::load::load_with;
use faultline_systems::raft::PlantedBug;

use super::gate::{Loaded, assignments};
use super::output::OutputArguments;
use super::playable::Fitting;
use super::signals::interrupt_in_background;
use super::{Exit, diagnosed, run_failed, usage};

/// The last seed if neither seeds nor time are given.
const DEFAULT_LAST_SEED: u64 = 10;

/// Arguments of a campaign.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct CampaignArguments {
    /// A campaign file (docs/ci.md#campaigns), or workload files, directories, or patterns such as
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
    /// Resume the campaign in this directory, skipping runs that have a result of this build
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
    #[command(flatten)]
    slow_host: SlowHostArguments,
    #[command(flatten)]
    label: LabelArguments,
    /// Run one of N equal shards, such as 2/8; `auto` reads it from Kubernetes, Slurm, GitLab or
    /// Buildkite
    #[arg(long, value_name = "I/N", value_parser = |text: &str| text.parse::<Shard>())]
    shard: Option<Shard>,
    /// Override a value in every workload, such as clients.rate=500/s or faults.0.for=2s;
    /// repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::from_argument)]
    settings: Vec<Setting>,
    /// Test only these guarantees of a gate, separated by commas
    #[arg(long, value_name = "NAMES", value_parser = |text: &str| Ok::<_, String>(Setting::only(text)))]
    only: Option<Setting>,
    /// Plant this bug in every reference node (docs/node.md)
    #[arg(long, value_name = "BUG")]
    plant: Option<PlantedBug>,
    /// Binary that replaces the program of the nodes (docs/ci.md#compare-two-versions)
    #[arg(long, value_name = "PATH")]
    node_bin: Option<PathBuf>,
    /// Use deterministic simulation instead of real nodes (docs/node.md)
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

/// The argument that tolerates some unknown runs.
#[derive(Debug, Args)]
pub(super) struct SlowHostArguments {
    /// Tolerate this percentage of a campaign's runs, such as 1%, if a slow host made them unknown
    #[arg(long, value_name = "PERCENT", value_parser = percentage)]
    pub(super) allow_slow_host: Option<f64>,
}

impl SlowHostArguments {
    pub(super) fn apply(&self, summary: &mut Summary) {
        if let Some(percent) = self.allow_slow_host {
            summary.allow_slow_host(percent);
        }
    }
}

/// Requires the sign, because `1` could mean one run, one percent or all runs.
fn percentage(text: &str) -> Result<f64, &'static str> {
    let number = text.strip_suffix('%').and_then(|number| number.trim().parse().ok());
    number.filter(|it| (0.0..=100.0).contains(it)).ok_or("write a percentage from 0% to 100%")
}

/// The argument that names a build.
#[derive(Debug, Args)]
pub(super) struct LabelArguments {
    /// Name of the build, such as its commit; results with another label do not count for it
    #[arg(long, value_name = "TEXT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(super) label: Option<String>,
}

/// Warns of known violations that no run has.
pub(super) fn warn_of_unmatched(known: &Known, results: &Results) {
    for warning in known.unmatched(results) {
        err!("faultline: {}", sanitize::line(&warning));
    }
}

pub(super) fn check_jobs_of_existing_cluster(jobs: Option<u16>) -> Result<(), ExitCode> {
    if jobs > Some(1) {
        return Err(usage("an existing cluster allows only one run at a time: leave out --jobs"));
    }
    Ok(())
}

pub(super) fn campaign(arguments: &CampaignArguments) -> Exit {
    let (plan, jobs) = arguments.plan().inspect_err(|_| arguments.note_failed_start())?;
    let known = arguments.known.read().map_err(usage);
    let known = known.inspect_err(|_| arguments.note_failed_start())?;

    let campaign = Campaign {
        plan,
        shard: arguments.shard(),
        known,
        time: arguments.time,
        failures_max: if arguments.until_failure { Some(1) } else { arguments.stop_after },
        shows_progress: arguments.output.is_verbose(),
    };
    let archive = Archive::open(arguments.directory(), arguments.resume.is_some());
    arguments.run(&campaign, archive.map_err(usage)?, jobs).map_err(run_failed)
}

impl CampaignArguments {
    fn run(
        &self,
        campaign: &Campaign,
        mut archive: Archive,
        jobs: Option<usize>,
    ) -> anyhow::Result<ExitCode> {
        let directory = self.directory();
        let known = &campaign.known;
        archive.add_plan(campaign.required(), |case| self.is_current(case, &campaign.plan))?;
        let report = |results: &Results, error: Option<anyhow::Error>| {
            let mut summary = Summary::of(results, known, Some(campaign.shard));
            self.slow_host.apply(&mut summary);
            if let Some(error) = error.map(|error| format!("{error:#}")) {
                summary.add_error(run_failed(&error), &error);
            }

            write_campaign(
                directory,
                results,
                known,
                &Compared { summary: &summary, earlier: None },
            )?;
            anyhow::Ok(summary)
        };

        // Replace any older report now, so that it does not remain if the campaign is killed.
        report(archive.results(), None)?;
        let interrupt = interrupt_in_background()?;
        let runner = Runner::new(jobs, interrupt.clone());
        let ran = campaign.run(&mut archive, runner, &|record| self.show(record));
        let summary = report(archive.results(), ran.err())?;

        warn_of_unmatched(known, archive.results());
        GitHub::warn(summary.warnings.iter().map(|group| group.cause.clone()));
        if !self.output.json(&summary) {
            out!("{}", campaign_summary(&summary, &Screen::of(&std::io::stdout())));
            out!("report  {}", directory.join("report.html").display());
        }
        if interrupt.is_cancelled() {
            let directory = directory.display();
            err!(
                "faultline: interrupted; to continue, repeat the command with --resume {directory}"
            );
        }
        Ok(summary.exit_code)
    }

    /// Keeps a merge from taking the results in the directory for those of this build.
    fn note_failed_start(&self) {
        let Some(directory) = self.resume.as_ref().filter(|directory| is_campaign(directory))
        else {
            return;
        };
        let error = "its last --resume did not start, so its results may be of an earlier build";
        let noted =
            Archive::open(directory, true).and_then(|mut it| it.set_errors(vec![error.into()]));
        if let Err(error) = noted {
            err!("faultline: {}", sanitize::line(&format!("{error:#}")));
        }
    }

    /// Whether this command would plan a case of an earlier one, if it named that workload too.
    fn is_current(&self, earlier: &Case, plan: &CampaignPlan) -> bool {
        let variant = earlier.as_named().variant;
        let planned_now = || {
            let settings = variant.settings.iter().map(|it| Setting::from_argument(it).ok());
            let workload =
                load_with(&earlier.workload, &settings.collect::<Option<Vec<_>>>()?, None);
            let mut inventory = Inventory::new(self.label.label.clone());
            // The revision shows whether `known` has changed.
            let variant = Variant { known: earlier.variant.known.clone(), ..variant.clone() };
            Case::of_build(&earlier.workload, &workload.ok()?, variant, &mut inventory).ok()
        };
        let of_command = |case: &Case| Variant { guarantee: None, ..case.as_named().variant };
        plan.cases.iter().any(|case| of_command(case) == of_command(earlier))
            && planned_now().as_ref() == Some(earlier)
    }

    fn show(&self, record: &Record) {
        let was_printed = self.output.json(record);
        let is_notable = record.outcome != RunOutcome::Valid || record.is_flaky();
        if !was_printed && is_notable {
            out!("{}", record_line(record, &Screen::of(&std::io::stdout())));
        }
    }

    /// Reads the campaign file, if there is one, and every workload with all of its settings.
    /// Returns the limit on parallel runs, too.
    fn plan(&self) -> Result<(CampaignPlan, Option<usize>), ExitCode> {
        let file = CampaignFile::read(&self.files).map_err(diagnosed)?;
        let programs = self.programs(&file).map_err(usage)?;
        let sets = self.sets(&file).map_err(usage)?;
        let mut inventory = Inventory::new(self.label.label.clone());
        let mut cases = Vec::new();
        let mut jobs = self.jobs.map(usize::from);
        for set in sets {
            let settings = [self.settings.clone(), set, Vec::from_iter(self.only.clone())].concat();
            let mut workloads = super::run::load(&file.workloads, &settings, None)?;
            let settings = self.prepare(&mut workloads, &settings)?;
            if !self.simulate && workloads.iter().any(|(_, one)| one.system.is_existing_cluster()) {
                check_jobs_of_existing_cluster(self.jobs)?;
                jobs = Some(1);
            }
            jobs = jobs.or_else(|| workloads.iter().find_map(|(_, one)| default_jobs(one)));
            for program in &programs {
                for ((file, workload), settings) in workloads.iter().zip(&settings) {
                    let variant = self.variant(settings, program.clone());
                    variant.check(workload).map_err(usage)?;
                    Loaded { file, workload, settings }.parts(None).map_err(diagnosed)?;
                    for variant in variant.for_each_guarantee(workload) {
                        let case = Case::of_build(file, workload, variant, &mut inventory);
                        cases.push(case.map_err(usage)?);
                    }
                }
            }
        }

        let (first_seed, last_seed) = match self.seeds.clone().or_else(|| file.seeds()) {
            Some(seeds) => (*seeds.start(), Some(*seeds.end())),
            None if self.time.is_some() => (1, None),
            None => (1, Some(DEFAULT_LAST_SEED)),
        };
        let origin = Origin::new(&inventory, self.shard(), first_seed, last_seed, super::COMMIT);
        Ok((CampaignPlan { cases, first_seed, last_seed, origin: Some(origin) }, jobs))
    }

    /// Returns each list of settings of the file. They apply after those of the command line.
    fn sets(&self, file: &CampaignFile) -> Result<Vec<Vec<Setting>>, String> {
        let mut sets: Vec<Vec<Setting>> = Vec::new();
        for set in &file.set {
            sets.push(set.iter().map(|it| Setting::from_argument(it)).collect::<Result<_, _>>()?);
        }
        if sets.is_empty() {
            sets.push(Vec::new());
        }
        for given in &self.settings {
            if sets.iter().all(|set| set.iter().any(|later| later.replaces(given))) {
                return Err("--set has no effect, because each list under `set` in the campaign \
                            file has the same key: change it there"
                    .into());
            }
        }
        Ok(sets)
    }

    /// Returns the node binaries. None is the program of the system.
    fn programs(&self, file: &CampaignFile) -> Result<Vec<Option<PathBuf>>, String> {
        let programs = match &self.node_bin {
            None if !file.programs.is_empty() => file.programs.iter().cloned().map(Some).collect(),
            program => vec![program.clone()],
        };
        programs.iter().flatten().try_for_each(|program| executable(program).map(drop))?;
        Ok(programs)
    }

    /// Makes sure that running the workloads is possible and wanted. Returns the settings of each.
    fn prepare(
        &self,
        workloads: &mut [(PathBuf, Workload)],
        settings: &[Setting],
    ) -> Result<Vec<Vec<Setting>>, ExitCode> {
        if self.simulate {
            return Ok(vec![settings.to_vec(); workloads.len()]);
        }
        let adapt = |(file, workload): &mut (PathBuf, Workload)| {
            let assumed = &Default::default();
            Fitting { file, only_seed: None, out: self.directory(), assumed }
                .fit(workload, settings)
        };
        let settings = workloads.iter_mut().map(adapt).collect();
        let files = workloads.iter().map(|(file, workload)| (file.as_path(), workload));
        super::doctor::refuse(files, self.directory(), &Default::default())
            .map_err(|refused| refused.report_in(self.directory(), Owner::Campaign))?;
        super::trust::ask_before_faults(workloads.iter().map(|(_, one)| one), self.trust)?;
        Ok(settings)
    }

    fn variant(&self, settings: &[Setting], program: Option<PathBuf>) -> Variant {
        Variant {
            plant: self.plant.map(|bug| bug.to_string()),
            simulated: self.simulate,
            program,
            settings: assignments(settings),
            ..Variant::default()
        }
    }

    fn shard(&self) -> Shard {
        self.shard.unwrap_or(Shard::WHOLE)
    }

    /// Returns the directory of the campaign.
    fn directory(&self) -> &PathBuf {
        self.resume.as_ref().unwrap_or(&self.out)
    }
}

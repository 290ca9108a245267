//! `faultline run FILE…`

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hasher};
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::Sender;
use std::time::{Instant, SystemTime};

use anyhow::Context;
use checker::analysis::Limits;
use checker::verdict::{ExitCode, Verdict};
use clap::Args;
use faultline_base::console::err;
use faultline_base::harness_mutant::HarnessMutant;
use faultline_base::sanitize;
use faultline_net::enter_network_namespace;
use faultline_os::connection_owner;
use faultline_os::processes::namespace::own_user_namespace;
use faultline_os::processes::{Programs, set_own_fingerprint};
use faultline_os::resources::{self, Shortage};
use faultline_results::old_runs;
use faultline_results::report::{self, GitHub, Invocation, Outcome, ReportFiles, RunRecord};
use faultline_run::cluster::{SetupFailure, StartError};
use faultline_run::{Finished, Held, Options};
use faultline_search::campaign::Shard;
use faultline_spec::workload::Workload;
use faultline_spec::yaml::{Diagnostics, FileKind, Setting};
use faultline_systems::load;
use faultline_systems::raft::PlantedBug;
use faultline_systems::system_file::file::SystemFile;
use tokio_util::sync::CancellationToken;

use super::campaign::check_jobs_of_existing_cluster;
use super::command::{out_flag, quoted, workload_flags};
use super::gate::{GateRequest, Loaded, has_parts};
use super::output::ReportOutput;
use super::playable::Fitting;
use super::port_arguments::PortArguments;
use super::refused::Refused;
use super::signals::{interrupt_on_signals, next_signal};
use super::{Exit, diagnosed, run_failed, usage};

/// Arguments of a run.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct RunArguments {
    /// Workload files, directories, patterns such as 'workloads/**/*.yaml', or built-in workloads
    /// such as quickstart
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Override a value in every workload, such as clients.rate=500/s or faults.0.for=2s;
    /// repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::from_argument)]
    settings: Vec<Setting>,
    /// Override the duration of every workload, such as 5s
    #[arg(long, value_name = "TIME", value_parser = |text: &str| Ok::<_, String>(Setting::duration(text)))]
    duration: Option<Setting>,
    /// Test only these guarantees of a gate, separated by commas
    #[arg(long, value_name = "NAMES", value_parser = |text: &str| Ok::<_, String>(Setting::only(text)))]
    only: Option<Setting>,
    /// Maximum number of guarantees that run at once [default: as many as CPU, memory and disk
    /// allow]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Run one of N shards of the guarantees and workloads, such as 2/4; `auto` reads it from
    /// Kubernetes, Slurm, GitLab or Buildkite
    #[arg(long, value_name = "I/N", value_parser = |text: &str| text.parse::<Shard>())]
    shard: Option<Shard>,
    #[command(flatten)]
    options: RunOptions,
    /// Plant this bug in every reference node; `faultline list bugs` lists them
    #[arg(long, value_name = "BUG")]
    plant: Option<PlantedBug>,
    /// Enable this harness mutant, for the harness's own tests
    #[arg(long, value_name = "MUTANT", hide = true)]
    sabotage: Option<HarnessMutant>,
    #[command(flatten)]
    binaries: super::binaries::BinaryArguments,
    #[command(flatten)]
    limits: super::check::LimitArguments,
    /// Inject faults into existing clusters without asking for confirmation
    #[arg(long)]
    trust: bool,
    /// Marks a run within a gate or a campaign, which has already probed this machine and computed
    /// this binary's SHA-256
    #[arg(long, value_name = "SHA256", hide = true)]
    trial: Option<String>,
}

/// The report of all runs of a command, unless `--junit` names another.
const JUNIT: &str = "junit.xml";

/// The options of all commands that run workloads.
#[derive(Debug, Default, Args)]
pub(super) struct RunOptions {
    /// Random seed [default: the workload's, or a new one]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Number of consecutive seeds [default: the workload's, or 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    repeat: Option<u64>,
    /// Repeat a run up to N times if it is unknown only for lack of evidence, or for a warning on a
    /// slow host; a later pass is reported as flaky
    #[arg(long, value_name = "N", default_value_t = 0)]
    retries: u16,
    /// The directory of runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    pub(super) out: PathBuf,
    #[command(flatten)]
    output: ReportOutput,
    /// JUnit report of all runs [default: junit.xml in the directory of runs]
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write a summary of all runs as Markdown
    #[arg(long, value_name = "FILE")]
    summary: Option<PathBuf>,
    /// Compress the files of runs that pass, and delete their nodes' data
    #[arg(long, overrides_with = "no_compress")]
    compress: bool,
    /// Do not compress (the default)
    #[arg(long, overrides_with = "compress")]
    no_compress: bool,
    /// Write no report.html for runs that pass
    #[arg(long)]
    report_failures_only: bool,
    /// Check during the run, and stop at the first violation
    #[arg(long)]
    fail_fast: bool,
    /// If a run fails, keep its cluster alive until Ctrl-C, for `faultline status` and `exec`
    #[arg(long)]
    hold: bool,
    #[command(flatten)]
    pub(super) ports: PortArguments,
    #[arg(skip)]
    ready: Option<Sender<PathBuf>>,
    /// Do not measure the mutation score, which a search does not report
    #[arg(long, hide = true)]
    no_notices: bool,
    /// Begin no further rule after a violation, as the runs of a gate or a search do
    #[arg(long, hide = true)]
    end_after_violation: bool,
    /// Do not watch the healed system after the last rule, as the runs of a search do
    #[arg(long, hide = true)]
    no_watch: bool,
    /// The directory in which the runs of a campaign share prepared clusters
    #[arg(long, value_name = "DIR", hide = true)]
    prepared: Option<PathBuf>,
    #[command(flatten)]
    pub(super) assumed: super::doctor::AssumedMissing,
}

/// Workloads to run, and with what.
pub(super) struct Request<'a> {
    /// Each with its file.
    pub(super) workloads: Vec<(PathBuf, Workload)>,
    pub(super) programs: Programs,
    pub(super) plant: Option<PlantedBug>,
    pub(super) mutant: Option<HarnessMutant>,
    /// The limits of the check.
    pub(super) limits: Limits,
    /// Whether clusters that Faultline did not start may be broken without a question.
    pub(super) trust: bool,
    /// The SHA-256 of this program, if a campaign has prepared everything.
    pub(super) campaign_hash: Option<String>,
    /// Returns the command that repeats the run of one seed.
    pub(super) command: &'a dyn Fn(&Path, &Workload, u64) -> String,
    /// None if each workload is a single run.
    pub(super) gates: Option<Gates>,
}

/// How the gates among the workloads are played.
pub(super) struct Gates {
    /// The settings with which each file was loaded.
    settings: BTreeMap<PathBuf, Vec<Setting>>,
    /// The arguments that each run of a guarantee gets.
    arguments: Vec<String>,
    jobs: Option<usize>,
    shard: Shard,
}

pub(super) fn run(arguments: &RunArguments) -> Exit {
    let options = &arguments.options;
    // Whatever is wrong with the request is found before anything runs.
    check_out(&options.out)?;
    let only_seed = if options.repeat == Some(1) { options.seed } else { None };
    let is_in_campaign = arguments.trial.is_some();
    let read = if is_in_campaign { load::load_planned } else { load::load_with };
    let mut workloads =
        load_each(&arguments.files, |file| read(file, &arguments.settings(), only_seed))?;

    // A campaign has chosen the links and the guarantee of each run.
    let mut settings = BTreeMap::new();
    if !is_in_campaign {
        for (file, workload) in &mut workloads {
            let fitting = Fitting { file, only_seed, out: &options.out, assumed: &options.assumed };
            settings.insert(file.clone(), fitting.fit(workload, &arguments.settings()));
        }
        arguments.check_jobs(&workloads)?;
    }

    let loaded = Vec::from_iter(workloads.iter().map(|(_, workload)| workload));
    let programs =
        arguments.binaries.programs(&loaded, arguments.plant.is_some()).map_err(usage)?;
    let shard = arguments.shard.unwrap_or(Shard::WHOLE);
    let mut gates = None;
    if options.hold && !is_in_campaign {
        workloads = one_by_one(&workloads, &settings, only_seed)?;
    } else if !is_in_campaign {
        let jobs = arguments.jobs.map(usize::from);
        gates = Some(Gates { settings, arguments: arguments.of_each_guarantee(), jobs, shard });
    }
    keep_shard(&mut workloads, shard, gates.is_some());
    options.run(&Request {
        workloads,
        gates,
        programs,
        plant: arguments.plant,
        mutant: arguments.sabotage,
        limits: arguments.limits.limits(),
        // A campaign has asked before its first run.
        trust: arguments.trust || is_in_campaign,
        campaign_hash: arguments.trial.clone(),
        command: &|file, workload, seed| arguments.command(file, workload, seed),
    })
}

/// Replaces each gate by the workloads of its guarantees. A cluster can be held only by the process
/// that has started it.
fn one_by_one(
    workloads: &[(PathBuf, Workload)],
    settings: &BTreeMap<PathBuf, Vec<Setting>>,
    only_seed: Option<u64>,
) -> Result<Vec<(PathBuf, Workload)>, ExitCode> {
    let mut all = Vec::new();
    for (file, workload) in workloads {
        let parts = Loaded { file, workload, settings: &settings[file] }.parts(only_seed);
        all.extend(parts.map_err(diagnosed)?.into_iter().map(|part| (file.clone(), part.workload)));
    }
    Ok(all)
}

/// Keeps the single runs of a shard, and the gates of which it has a guarantee.
fn keep_shard(workloads: &mut Vec<(PathBuf, Workload)>, shard: Shard, plays_gates: bool) {
    let mut places = 0..;
    workloads.retain(|(_, workload)| {
        if plays_gates && has_parts(workload) {
            return (0..workload.chosen_guarantees().count() as u64).any(|place| shard.has(place));
        }
        places.next().is_some_and(|place| shard.has(place))
    });
    if workloads.is_empty() {
        err!("faultline: shard {shard} has nothing to run, because the others have it all");
    }
}

/// Moves this process into the namespaces that the workloads need. It must have one thread only.
pub(super) fn own_namespaces<'a>(
    workloads: impl IntoIterator<Item = (&'a Path, &'a Workload)>,
) -> Result<(), Refused> {
    let local = Vec::from_iter(
        workloads.into_iter().filter(|(_, workload)| !workload.system.is_existing_cluster()),
    );
    if local.is_empty() {
        return Ok(());
    }
    // Fetch the images first, because registries cannot be reached from the network namespace.
    fetch_images(local.iter().copied())?;
    connection_owner::prepare();
    own_user_namespace();
    if let Some((file, workload)) = local.iter().find(|(_, workload)| workload.needs_switch())
        && let Err(error) = enter_network_namespace()
    {
        let why = format!("cannot create a network namespace: {error} (see `faultline doctor`)");
        return Err(Refused::because(file, workload, &why));
    }
    Ok(())
}

fn fetch_images<'a>(
    workloads: impl IntoIterator<Item = (&'a Path, &'a Workload)>,
) -> Result<(), Refused> {
    for (file, workload) in workloads {
        resources::check_limits().map_err(|it| Refused::for_lack(file, workload, &it))?;
        load::images(workload)
            .map_err(|why| Refused::because(file, workload, &format!("{why:#}")))?;
    }
    Ok(())
}

fn refuse_mixed_clusters(workloads: &[(PathBuf, Workload)]) -> Result<(), ExitCode> {
    let existing =
        workloads.iter().filter(|(_, workload)| workload.system.is_existing_cluster()).count();
    if existing == 0 || existing == workloads.len() {
        return Ok(());
    }
    Err(usage(
        "cannot mix existing and local clusters in one command: local nodes run in network \
         namespaces, from which existing clusters are unreachable. Run them separately",
    ))
}

/// Fails if no file system could have such a directory. One that cannot be written is another
/// matter (exit 4).
pub(super) fn check_out(out: &Path) -> Result<(), ExitCode> {
    match std::fs::symlink_metadata(out) {
        Err(error) if error.kind() == ErrorKind::InvalidFilename => {
            Err(usage(format!("--out {}: {error}", out.display())))
        }
        _ => Ok(()),
    }
}

/// Returns the directory of a file.
fn directory_of(file: &Path) -> PathBuf {
    let directory = file.parent().filter(|directory| !directory.as_os_str().is_empty());
    let directory = directory.unwrap_or_else(|| Path::new("."));
    std::fs::canonicalize(directory).unwrap_or_else(|_| directory.to_path_buf())
}

/// Loads all workloads, or prints everything that is wrong with them. If they run with one seed
/// only, no other one is checked.
pub(super) fn load(
    files: &[PathBuf],
    settings: &[Setting],
    only_seed: Option<u64>,
) -> Result<Vec<(PathBuf, Workload)>, ExitCode> {
    load_each(files, |file| load::load_with(file, settings, only_seed))
}

fn load_each(
    files: &[PathBuf],
    read: impl Fn(&Path) -> Result<Workload, Diagnostics>,
) -> Result<Vec<(PathBuf, Workload)>, ExitCode> {
    let files = load::find(files, &[FileKind::Workload]).map_err(usage)?;
    let mut workloads = Vec::new();
    let mut failed = false;
    for file in files {
        match read(&file) {
            Ok(workload) => workloads.push((file, workload)),
            Err(diagnostics) => {
                err!("{diagnostics}");
                failed = true;
            }
        }
    }
    if failed { Err(ExitCode::Usage) } else { Ok(workloads) }
}

/// Executes one run. Prints why, if the run itself fails.
pub(super) async fn perform(
    workload: &Workload,
    file: &Path,
    seed: u64,
    options: &Options,
    interrupt: &CancellationToken,
    held: &mut Option<Held>,
) -> RunRecord {
    let started = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    let clock = Instant::now();
    let outcome = faultline_run::run(workload, seed, options, interrupt, held).await;
    let shortage = outcome.as_ref().err().and_then(|it| it.downcast_ref()).map(Shortage::resource);

    let outcome = match outcome.and_then(|finished| store(finished, options)) {
        Ok(Finished { directory, info, run_verdict }) => {
            Outcome::Checked { directory: directory.path().into(), info: info.into(), run_verdict }
        }
        Err(error) => {
            explain_failure(&error, options);
            let is_start_failure = error.chain().any(|cause| cause.is::<StartError>());
            if shortage.is_none() {
                super::links::explain_shared_network(workload, is_start_failure);
            }
            Outcome::Failed(sanitize::line(&format!("{error:#}")))
        }
    };

    let name = workload.name.clone();
    let command = options.command.clone();
    let took = clock.elapsed();
    let run = RunRecord {
        workload: name,
        file: file.into(),
        seed,
        command,
        started,
        took,
        outcome,
        earlier: Vec::new(),
        reproduction: None,
        shortage,
    };
    match report::write_junit_of_run(&run) {
        Ok(()) => run,
        Err(error) => {
            explain_failure(&error, options);
            RunRecord { outcome: Outcome::Failed(sanitize::line(&format!("{error:#}"))), ..run }
        }
    }
}

/// Writes the report of a run, and compresses the run if it passed.
fn store(finished: Finished, options: &Options) -> anyhow::Result<Finished> {
    let Finished { directory, info, run_verdict } = &finished;
    if options.reports(run_verdict) {
        report::write(directory.path(), info, run_verdict)?;
    }
    if options.compresses && run_verdict.verdict == Verdict::Valid {
        old_runs::compress(directory.path()).context("cannot compress the history")?;
    }
    Ok(finished)
}

impl RunArguments {
    /// Returns what the command line sets in every workload.
    fn settings(&self) -> Vec<Setting> {
        self.settings.iter().chain(&self.duration).chain(&self.only).cloned().collect()
    }

    fn check_jobs(&self, workloads: &[(PathBuf, Workload)]) -> Result<(), ExitCode> {
        if self.jobs.is_some() && !workloads.iter().any(|(_, workload)| has_parts(workload)) {
            return Err(usage("--jobs has no effect without a gate: use `faultline campaign`"));
        }
        if workloads.iter().any(|(_, workload)| workload.system.is_existing_cluster()) {
            check_jobs_of_existing_cluster(self.jobs)?;
        }
        Ok(())
    }

    /// Returns the arguments that the runs of a gate get as they were given.
    fn of_each_guarantee(&self) -> Vec<String> {
        let options = &self.options;
        let mut arguments = self.limits.arguments();
        if options.retries > 0 {
            arguments.push(format!("--retries={}", options.retries));
        }
        if options.compress {
            arguments.push("--compress".into());
        }
        arguments
    }

    /// Returns the command that repeats the run of one seed.
    fn command(&self, file: &Path, workload: &Workload, seed: u64) -> String {
        let mut command = format!("faultline run {} --seed {seed}", quoted(file));
        let mut settings = self.settings();
        // The gate has added these for what the machine lacks, which the user may install.
        if self.trial.is_some() {
            settings.retain(|setting| setting.last_key() != "not_played");
        }
        // With `--hold`, the guarantees of a gate are runs of this process.
        if let Some(only) = workload.only.as_ref().filter(|_| self.options.hold) {
            settings.retain(|setting| setting.first_key() != "only");
            settings.push(Setting::only(&only.join(",")));
        }
        command += &workload_flags(&settings, self.plant);
        command += &self.binaries.flags(workload);
        command += &self.options.flags(self.trust);
        if let Some(shard) = self.shard.filter(|_| has_parts(workload)) {
            command += &format!(" --shard {shard}");
        }
        if workload.runs.is_some() {
            command += " --repeat 1";
        }
        command
    }
}

impl Request<'_> {
    /// Returns how a workload is played, if it gets a run for each guarantee.
    fn gates_of(&self, workload: &Workload) -> Option<&Gates> {
        self.gates.as_ref().filter(|_| has_parts(workload))
    }
}

impl RunOptions {
    /// Returns the options of `faultline up`. `ready` gets the run directory.
    pub(super) fn detached(
        out: &Path,
        seed: Option<u64>,
        ports: &PortArguments,
        compresses: bool,
        ready: Sender<PathBuf>,
    ) -> Self {
        let out = out.into();
        let ports = ports.clone();
        let ready = Some(ready);
        Self { out, seed, ports, compress: compresses, ready, ..Self::default() }
    }

    /// Returns the options of `faultline doctor SYSTEM`.
    pub(super) fn of_doctor(arguments: &super::doctor::DoctorArguments) -> Self {
        let (out, assumed) = (arguments.out.clone(), arguments.assumed.clone());
        Self {
            out,
            assumed,
            hold: arguments.hold,
            no_notices: true,
            no_watch: true,
            ..Self::default()
        }
    }

    /// Runs workloads with their seeds, one after the other.
    pub(super) fn run(&self, request: &Request<'_>) -> Exit {
        self.prepare(request)?;
        runtime()?.block_on(self.run_all(request))
    }

    /// Returns the flags that a repetition of a run needs, each after a space.
    pub(super) fn flags(&self, trust: bool) -> String {
        let switches = [(" --fail-fast", self.fail_fast), (" --trust", trust)];
        let given = switches.into_iter().filter_map(|(flag, is_given)| is_given.then_some(flag));
        // Another command has chosen the directory of a run that shares prepared clusters.
        let out = if self.prepared.is_some() { String::new() } else { out_flag(&self.out) };
        out + &String::from_iter(given)
    }

    /// Makes sure that the runs are possible and wanted, and enters their namespaces.
    pub(super) fn prepare(&self, request: &Request<'_>) -> Result<(), ExitCode> {
        let workloads = || request.workloads.iter().map(|(file, it)| (file.as_path(), it));
        self.check_junit()?;
        for (_, workload) in workloads() {
            self.check_ports(workload)?;
            let warnings = SystemFile::of(&workload.system).map(|file| &file.conversion_warnings);
            warnings.into_iter().flatten().for_each(|it| err!("faultline: {}", sanitize::line(it)));
        }

        let report = |mut refused: Refused| {
            for run in &mut refused.0 {
                run.seed = self.seed.unwrap_or(run.seed);
                if let Some((file, workload)) = workloads().find(|(file, _)| *file == run.file) {
                    run.command = (request.command)(file, workload, run.seed);
                }
                self.output.json(&run.json());
            }
            refused.report(self.planned(request), self.report_files())
        };

        match &request.campaign_hash {
            Some(hash) => set_own_fingerprint(hash.clone()),
            None => super::doctor::refuse(workloads(), &self.out, &self.assumed).map_err(report)?,
        }
        super::trust::ask_before_faults(workloads().map(|(_, workload)| workload), request.trust)?;
        super::cleanup::clean_before_run(&self.out);
        refuse_mixed_clusters(&request.workloads)?;
        // The runs of a gate enter their own, and would all fetch the same images.
        let (gates, single_runs): (Vec<_>, Vec<_>) =
            workloads().partition(|(_, workload)| request.gates_of(workload).is_some());
        fetch_images(gates).and_then(|()| own_namespaces(single_runs)).map_err(report)
    }

    /// Refuses to replace the report of another program, unless the user has named it.
    fn check_junit(&self) -> Result<(), ExitCode> {
        let file = self.out.join(JUNIT);
        if self.junit.is_some() || !file.metadata().is_ok_and(|it| it.is_file() && it.len() > 0) {
            return Ok(());
        }
        if report::is_junit(&file) {
            // The new report would inherit its mode, with which other users may be able to read it.
            let _ = std::fs::set_permissions(file, PermissionsExt::from_mode(0o600));
            return Ok(());
        }
        let file = file.display();
        Err(usage(format!("{file} is no report of your runs: name another --out or --junit")))
    }

    fn check_ports(&self, workload: &Workload) -> Result<(), ExitCode> {
        let may_publish = self.hold || workload.is_test();
        if !self.ports.publish.is_empty() && !may_publish {
            return Err(usage(
                "--publish needs --hold, because other clients would disturb the checks",
            ));
        }
        self.ports.publish.iter().try_for_each(|port| {
            port.names(workload).map(drop).map_err(|why| usage(format!("--publish {port}: {why}")))
        })
    }

    pub(super) async fn run_all(&self, request: &Request<'_>) -> Exit {
        let interrupt = interrupt_on_signals();
        let planned = self.planned(request);
        let mut invocation = Invocation::begin(planned, self.report_files()).map_err(run_failed)?;
        for (file, workload) in &request.workloads {
            let first = self.seed.or(workload.seed).unwrap_or_else(fresh_seed);
            for seed in (0..self.runs(workload)).map(|offset| first.wrapping_add(offset)) {
                if interrupt.is_cancelled() {
                    break;
                }

                let options = self.options(request, file, (request.command)(file, workload, seed));
                let mut held = None;
                let run = match request.gates_of(workload) {
                    Some(gates) => {
                        self.gate(gates, file, workload, seed, &options).play(&interrupt)
                    }
                    None => {
                        self.output.announce(&format!("{} with seed {seed}", workload.name));
                        self.attempt(workload, file, seed, &options, &interrupt, &mut held).await
                    }
                };
                self.output.show(&run);

                let wants_hold = self.hold && run.exit_code() != ExitCode::Valid;
                if wants_hold && held.is_none() {
                    err!(
                        "faultline: nothing is held, because no check failed while the cluster ran"
                    );
                }
                if run.ends_command() {
                    interrupt.cancel();
                }
                // The cluster is held even if the reports could not be written.
                let pushed = invocation.push(run);
                if let Some(held) = held {
                    hold(held, &interrupt).await;
                }
                pushed.map_err(run_failed)?;
            }
        }

        self.output.finish(&invocation);
        if let Some(Err(error)) = GitHub::detect().map(|github| github.show(&invocation)) {
            err!("faultline: cannot write the job summary: {error}");
        }
        Ok(invocation.exit_code())
    }

    fn gate<'a>(
        &self,
        gates: &'a Gates,
        file: &'a Path,
        workload: &'a Workload,
        seed: u64,
        options: &'a Options,
    ) -> GateRequest<'a> {
        GateRequest {
            gate: Loaded { file, workload, settings: &gates.settings[file] },
            seed,
            options,
            arguments: gates.arguments.clone(),
            jobs: gates.jobs,
            shard: gates.shard,
            output: self.output,
        }
    }

    /// Performs a run, and repeats it as `--retries` allows. Every attempt keeps its directory.
    async fn attempt(
        &self,
        workload: &Workload,
        file: &Path,
        seed: u64,
        options: &Options,
        interrupt: &CancellationToken,
        held: &mut Option<Held>,
    ) -> RunRecord {
        let mut earlier = Vec::new();
        loop {
            let run = perform(workload, file, seed, options, interrupt, held).await;
            let has_retries = earlier.len() < self.retries.into() && !interrupt.is_cancelled();
            if !has_retries || !run.may_repeat() {
                let run = run.reproducing(&workload.reproduces);
                return RunRecord { earlier, ..run };
            }
            let number = earlier.len() + 1;
            let reason = sanitize::line(&run.reason());
            err!("faultline: attempt {number} was unknown, and is repeated: {reason}");
            earlier.push(run);
        }
    }

    /// Returns the number of runs of all workloads.
    fn planned(&self, request: &Request<'_>) -> u64 {
        request
            .workloads
            .iter()
            .map(|(_, workload)| self.runs(workload))
            .fold(0, u64::saturating_add)
    }

    /// Returns how often a workload runs.
    fn runs(&self, workload: &Workload) -> u64 {
        self.repeat.or_else(|| workload.runs.map(u64::from)).unwrap_or(1)
    }

    fn report_files(&self) -> ReportFiles {
        let junit = self.junit.clone().unwrap_or_else(|| self.out.join(JUNIT));
        ReportFiles { junit: Some(junit), summary: self.summary.clone() }
    }

    pub(super) fn options(&self, request: &Request<'_>, file: &Path, command: String) -> Options {
        Options {
            out: self.out.clone(),
            programs: request.programs.clone(),
            plant: request.plant.map(|bug| bug.to_string()),
            mutant: request.mutant,
            directory: directory_of(file),
            command,
            commit: super::COMMIT,
            fail_fast: self.fail_fast,
            ends_after_violation: self.end_after_violation,
            is_in_gate: request.campaign_hash.is_some()
                && request.workloads.iter().any(|(_, workload)| workload.only.is_some()),
            watches: !self.no_watch,
            hold: self.hold,
            publish: self.ports.options(),
            ready: self.ready.clone(),
            limits: request.limits,
            compresses: self.compress && !self.no_compress,
            reports_passes: !self.report_failures_only,
            tests_mutants: !self.no_notices,
            progress: self.output.is_verbose(),
            simulated: false,
            schedule: None,
            prepared: self.prepared.clone(),
        }
    }
}

/// Keeps a cluster alive until a signal or `faultline down`. No further run follows.
pub(super) async fn hold(held: Held, interrupt: &CancellationToken) {
    let release = if interrupt.is_cancelled() { interrupt.clone() } else { next_signal() };
    interrupt.cancel();
    let run = sanitize::line(&quoted(held.directory()));
    err!("\nfaultline: the cluster is held until Ctrl-C. In another terminal, try:");
    err!("  faultline status --run {run}\n  faultline exec --run {run} NODE -- sh");
    held.keep_until(&release).await;
}

pub(super) fn runtime() -> Result<tokio::runtime::Runtime, ExitCode> {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    builder.worker_threads(2).enable_all().build().map_err(run_failed)
}

/// Prints an error, with the log of the node if that did not start.
pub(super) fn explain_start_failure(error: &anyhow::Error) {
    err!("faultline: {}", sanitize::line(&format!("{error:#}")));
    let start_error = error.chain().find_map(|cause| cause.downcast_ref::<StartError>());
    if let Some(start_error) = start_error {
        err!("{}", start_error.explanation());
    }
    let setup_log = error.chain().find_map(|it| it.downcast_ref::<SetupFailure>()?.explanation());
    if let Some(log) = setup_log {
        err!("{log}");
    }
}

fn explain_failure(error: &anyhow::Error, options: &Options) {
    explain_start_failure(error);
    err!("faultline: the run failed; again with: {}", sanitize::line(&options.command));
    // A gate has the last word about its runs.
    if options.is_in_gate {
        return;
    }
    let is_of_node = error.chain().any(|cause| cause.is::<StartError>()) && !error.is::<Shortage>();
    let culprit = if is_of_node { "a node did not start" } else { "the run failed" };
    err!("verdict      none: {culprit}, and nothing was checked");
}

/// Generates a seed that is short enough to type.
pub(super) fn fresh_seed() -> u64 {
    let random = std::hash::RandomState::new().build_hasher().finish();
    random % 1_000_000_000
}

//! `faultline simulate FILE…`

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use checker::verdict::{ExitCode, Verdict};
use clap::Args;
use faultline_base::console::{err, out};
use faultline_base::run_directory::RunDirectory;
use faultline_base::sanitize;
use faultline_os::processes::Programs;
use faultline_results::report::{self, Outcome, RunRecord};
use faultline_run::{Finished, Options, Simulated, simulation};
use faultline_search::campaign::{Acceptance, Known, Shard};
use faultline_search::runner::Runner;
use faultline_spec::workload::Workload;
use faultline_spec::yaml::Setting;
use faultline_systems::raft::PlantedBug;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::command::{out_flag, quoted, workload_flags};
use super::gate::{GateRequest, Loaded, Part, has_parts};
use super::output::ReportOutput;
use super::run::{check_out, fresh_seed, load};
use super::{Exit, diagnosed, run_failed, usage};

/// Arguments of a simulation.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct SimulateArguments {
    /// Workload files, directories, or patterns such as 'workloads/**/*.yaml'
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Random seed [default: the workload's, or a new one]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Number of consecutive seeds. Only the first run that fails is kept
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    repeat: u64,
    /// Override a value in every workload, such as clients.rate=500/s or faults.0.for=2s;
    /// repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::from_argument)]
    settings: Vec<Setting>,
    /// Test only these guarantees of a gate, separated by commas
    #[arg(long, value_name = "NAMES", value_parser = |text: &str| Ok::<_, String>(Setting::only(text)))]
    only: Option<Setting>,
    /// The directory of runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    out: PathBuf,
    #[command(flatten)]
    output: ReportOutput,
    /// Write no report.html for runs that pass
    #[arg(long)]
    report_failures_only: bool,
    /// Plant this bug in every reference node; `faultline list bugs` lists them
    #[arg(long, value_name = "BUG")]
    plant: Option<PlantedBug>,
    #[command(flatten)]
    limits: super::check::LimitArguments,
    /// Maximum number of parallel simulations [default: the number of CPUs]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Marks a run within a gate or a campaign
    #[arg(long, hide = true)]
    trial: bool,
}

pub(super) fn simulate(arguments: &SimulateArguments) -> Exit {
    check_out(&arguments.out)?;
    let only_seed = if arguments.repeat == 1 { arguments.seed } else { None };
    let workloads = load(&arguments.files, &arguments.settings(), only_seed)?;
    let problems: Vec<_> = workloads
        .iter()
        .filter_map(|(file, workload)| simulation::problems(file, workload))
        .collect();
    if !problems.is_empty() {
        problems.iter().for_each(|problem| err!("{problem}"));
        let reason = "nothing was simulated: use `faultline run`, which supports all of this";
        return Err(usage(reason));
    }
    let mut code = ExitCode::Valid;
    for (file, workload) in &workloads {
        let loaded = Loaded { file, workload, settings: &arguments.settings() };
        code = code.merge(arguments.simulate_file(loaded)?);
    }
    Ok(code)
}

/// How one simulation was started, and how long it took.
struct Attempt {
    seed: u64,
    options: Options,
    took: Duration,
}

impl SimulateArguments {
    fn settings(&self) -> Vec<Setting> {
        self.settings.iter().chain(&self.only).cloned().collect()
    }

    /// With many seeds, each guarantee of a gate has a summary of its own.
    fn simulate_file(&self, loaded: Loaded<'_>) -> Exit {
        let Loaded { file, workload, settings } = loaded;
        let first = self.seed.or(workload.seed).unwrap_or_else(fresh_seed);
        if self.trial || !has_parts(workload) {
            let whole = Part { workload: workload.clone(), settings: settings.into() };
            return Ok(self.simulate(file, &whole, first));
        }
        if self.repeat == 1 {
            return Ok(self.simulate_gate(loaded, first));
        }
        let parts = loaded.parts(None).map_err(diagnosed)?;
        let codes = parts.iter().map(|part| self.simulate(file, part, first));
        Ok(codes.fold(ExitCode::Valid, ExitCode::merge))
    }

    fn simulate_gate(&self, gate: Loaded<'_>, seed: u64) -> ExitCode {
        let request = GateRequest {
            gate,
            seed,
            options: &self.options(gate.file, gate.settings, seed),
            arguments: self.limits.arguments(),
            jobs: self.jobs.map(usize::from),
            shard: Shard::WHOLE,
            output: self.output,
        };
        // Its runs are processes that end with this one.
        let run = request.play(&CancellationToken::new());
        self.output.show(&run);
        run.exit_code()
    }

    /// Simulates a workload with each seed, one on each CPU at a time. Of several runs, keeps
    /// those that are worse than all before: the first that is unknown, and the first with a
    /// violation.
    fn simulate(&self, file: &Path, part: &Part, first: u64) -> ExitCode {
        let workload = &part.workload;
        if self.repeat == 1 {
            self.output.announce(&format!("{} with seed {first}, simulated", workload.name));
        }
        let mut summary = Summary::new(part, first);
        // A single run has the exit code of its verdict. Its gate or campaign applies `known`.
        if let Some(guarantee) = workload.chosen_guarantees().next().filter(|_| self.repeat > 1) {
            summary.accepted = Known::of_lines(&guarantee.known);
        }
        let began = Instant::now();
        let seeds = (0..self.repeat).map(|offset| first.wrapping_add(offset));
        let simulate = |seed| {
            let options = self.options(file, &part.settings, seed);
            let began = Instant::now();
            let run = faultline_run::simulate(workload, seed, &options);
            (run, Attempt { seed, options, took: began.elapsed() })
        };
        // A simulation starts no processes, so a signal may end it at once.
        let runner = Runner::new(self.jobs.map(usize::from), CancellationToken::new());
        let ended = runner.run_in_order(seeds, simulate, |(run, attempt)| {
            let kept = run.and_then(|run| self.keep(file, workload, &attempt, run, &mut summary));
            kept.inspect_err(|_| {
                err!("faultline: again with: {}", sanitize::line(&attempt.options.command))
            })
        });
        if let Err(error) = ended {
            return run_failed(error);
        }
        summary.took = began.elapsed();
        if self.repeat > 1 && !self.output.json(&summary.json()) {
            out!("{}", summary.text());
        }
        summary.code()
    }

    /// Counts a run, and shows or removes it.
    fn keep(
        &self,
        file: &Path,
        workload: &Workload,
        attempt: &Attempt,
        simulated: Simulated,
        summary: &mut Summary<'_>,
    ) -> anyhow::Result<()> {
        let Attempt { seed, ref options, took } = *attempt;
        let is_worst = summary.add(seed, &simulated);
        let Finished { directory, info, run_verdict } = simulated.finished;
        if self.repeat > 1 && !is_worst {
            return Ok(directory.remove(summary.kept.as_ref())?);
        }
        if options.reports(&run_verdict) {
            report::write(directory.path(), &info, &run_verdict)?;
        }
        summary.kept = Some(directory.clone());
        let run = RunRecord {
            workload: info.workload.clone(),
            file: file.into(),
            seed,
            command: options.command.clone(),
            started: info.started.clone(),
            took,
            earlier: Vec::new(),
            reproduction: None,
            shortage: None,
            outcome: Outcome::Checked {
                directory: directory.path().into(),
                info: info.into(),
                run_verdict,
            },
        };
        let run = run.reproducing(&workload.reproduces);
        report::write_junit_of_run(&run)?;
        self.output.show(&run);
        Ok(())
    }

    fn options(&self, file: &Path, settings: &[Setting], seed: u64) -> Options {
        Options {
            out: self.out.clone(),
            programs: Programs::none(),
            plant: self.plant.map(|bug| bug.to_string()),
            mutant: None,
            directory: PathBuf::new(),
            command: self.command(file, settings, seed),
            commit: super::COMMIT,
            hold: false,
            publish: Default::default(),
            ready: None,
            fail_fast: false,
            ends_after_violation: false,
            is_in_gate: self.trial && self.only.is_some(),
            watches: true,
            limits: self.limits.limits(),
            compresses: false,
            reports_passes: !self.report_failures_only,
            tests_mutants: !self.report_failures_only,
            progress: false,
            simulated: true,
            schedule: None,
            prepared: None,
        }
    }

    /// Returns the command that repeats the run of one seed.
    fn command(&self, file: &Path, settings: &[Setting], seed: u64) -> String {
        let mut command = format!("faultline simulate {} --seed {seed}", quoted(file));
        command += &workload_flags(settings, self.plant);
        if self.trial { command } else { command + &out_flag(&self.out) }
    }
}

/// The results of many seeds of a workload.
#[derive(Default)]
struct Summary<'a> {
    workload: &'a str,
    guarantee: Option<&'a str>,
    /// The failures that the gate accepts in that guarantee.
    accepted: Known,
    first_seed: u64,
    runs: u64,
    invalid: u64,
    /// The runs with only accepted violations.
    known: u64,
    unknown: u64,
    /// How many runs violated each check, and the first seed.
    violated: BTreeMap<String, (u64, u64)>,
    /// The time that passed in the simulations.
    virtual_time: Duration,
    /// The CPU time that the simulations took, without checking them.
    recording: Duration,
    took: Duration,
    /// The last run whose directory was kept.
    kept: Option<RunDirectory>,
}

impl<'a> Summary<'a> {
    fn new(part: &'a Part, first_seed: u64) -> Self {
        let workload = &part.workload.name;
        Self { workload, guarantee: part.guarantee(), first_seed, ..Self::default() }
    }

    fn code(&self) -> ExitCode {
        match (self.invalid, self.unknown) {
            (0, 0) => ExitCode::Valid,
            (0, _) => ExitCode::Undecided,
            _ => ExitCode::Violation,
        }
    }

    /// Adds a run. Returns whether it ended worse than all before.
    fn add(&mut self, seed: u64, simulated: &Simulated) -> bool {
        let run_verdict = &simulated.finished.run_verdict;
        let before = self.code();
        self.runs += 1;
        self.virtual_time += simulated.virtual_time;
        self.recording += simulated.recording;
        match self.accepted.accept(run_verdict) {
            Some(Acceptance::New(_)) => self.invalid += 1,
            Some(Acceptance::Doubtful(_)) => self.unknown += 1,
            Some(Acceptance::Accepted) => self.known += 1,
            None => self.unknown += u64::from(run_verdict.verdict == Verdict::Unknown),
        }
        for check in run_verdict.checks.iter().filter(|check| check.verdict == Verdict::Invalid) {
            let (count, _first_seed) = self.violated.entry(check.name.clone()).or_insert((0, seed));
            *count += 1;
        }
        self.code() != before
    }

    fn text(&self) -> String {
        let Self { runs, invalid, known, unknown, .. } = self;
        let mut name = self.workload.to_string();
        name.extend(self.guarantee.map(|guarantee| format!(" ({guarantee})")));
        let last = self.first_seed.wrapping_add(runs - 1);
        let valid = runs - invalid - known - unknown;
        let mut text = format!(
            "{name}, seeds {} to {last}: {valid} passed, {invalid} with a violation, {unknown} \
             unknown",
            self.first_seed
        );
        if *known > 0 {
            text += &format!(", {known} with a known violation");
        }
        for (check, (count, seed)) in &self.violated {
            text += &format!("\n  {check}: violated in {count} runs, first with seed {seed}");
        }

        let simulated = self.virtual_time.as_secs_f64();
        let recording = self.recording.as_secs_f64();
        let took = self.took.as_secs_f64();
        text + &format!(
            "\n  {simulated:.0} s simulated and checked in {took:.1} s ({:.0} times real time); \
             one CPU simulates {:.0} times real time",
            simulated / took,
            simulated / recording,
        )
    }

    fn json(&self) -> Value {
        json!({
            "workload": self.workload,
            "guarantee": self.guarantee,
            "first_seed": self.first_seed,
            "runs": self.runs,
            "invalid": self.invalid,
            "known": self.known,
            "undecided": self.unknown,
            "violated": self.violated,
            "simulated_seconds": self.virtual_time.as_secs_f64(),
            "recording_seconds": self.recording.as_secs_f64(),
            "seconds": self.took.as_secs_f64(),
            "exit_code": self.code() as i32,
        })
    }
}

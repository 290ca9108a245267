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
use faultline_search::runner::Runner;
use faultline_spec::workload::Workload;
use faultline_spec::yaml::Setting;
use faultline_systems::raft::PlantedBug;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::command::{out_flag, quoted, workload_flags};
use super::output::ReportOutput;
use super::run::{check_out, fresh_seed, load};
use super::{Exit, run_failed, usage};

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
    let simulated = workloads.iter().map(|(file, workload)| arguments.simulate(file, workload));
    Ok(simulated.fold(ExitCode::Valid, ExitCode::merge))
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

    /// Simulates a workload with each seed, one on each CPU at a time. Of several runs, keeps
    /// those that are worse than all before: the first that is unknown, and the first with a
    /// violation.
    fn simulate(&self, file: &Path, workload: &Workload) -> ExitCode {
        let first = self.seed.or(workload.seed).unwrap_or_else(fresh_seed);
        if self.repeat == 1 {
            self.output.announce(&format!("{} with seed {first}, simulated", workload.name));
        }
        let mut summary =
            Summary { workload: &workload.name, first_seed: first, ..Summary::default() };
        let began = Instant::now();
        let seeds = (0..self.repeat).map(|offset| first.wrapping_add(offset));
        let simulate = |seed| {
            let options = self.options(file, seed);
            let began = Instant::now();
            let run = faultline_run::simulate(workload, seed, &options);
            (run, Attempt { seed, options, took: began.elapsed() })
        };
        // A simulation starts no processes, so a signal may end it at once.
        let runner = Runner::new(None, CancellationToken::new());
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

    fn options(&self, file: &Path, seed: u64) -> Options {
        Options {
            out: self.out.clone(),
            programs: Programs::none(),
            plant: self.plant.map(|bug| bug.to_string()),
            mutant: None,
            directory: PathBuf::new(),
            command: self.command(file, seed),
            commit: super::COMMIT,
            hold: false,
            publish: Default::default(),
            ready: None,
            fail_fast: false,
            ends_after_violation: false,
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
    fn command(&self, file: &Path, seed: u64) -> String {
        let mut command = format!("faultline simulate {} --seed {seed}", quoted(file));
        command += &workload_flags(&self.settings(), self.plant);
        command + &out_flag(&self.out)
    }
}

/// The results of many seeds of a workload.
#[derive(Default)]
struct Summary<'a> {
    workload: &'a str,
    first_seed: u64,
    runs: u64,
    invalid: u64,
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

impl Summary<'_> {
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
        self.invalid += u64::from(run_verdict.verdict == Verdict::Invalid);
        self.unknown += u64::from(run_verdict.verdict == Verdict::Unknown);
        for check in run_verdict.checks.iter().filter(|check| check.verdict == Verdict::Invalid) {
            let (count, _first_seed) = self.violated.entry(check.name.clone()).or_insert((0, seed));
            *count += 1;
        }
        self.virtual_time += simulated.virtual_time;
        self.recording += simulated.recording;
        self.code() != before
    }

    fn text(&self) -> String {
        let Self { runs, invalid, unknown, .. } = self;
        let name = self.workload;
        let last = self.first_seed.wrapping_add(runs - 1);
        let valid = runs - invalid - unknown;
        let mut text = format!(
            "{name}, seeds {} to {last}: {valid} passed, {invalid} with a violation, {unknown} \
             unknown",
            self.first_seed
        );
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
            "first_seed": self.first_seed,
            "runs": self.runs,
            "invalid": self.invalid,
            "undecided": self.unknown,
            "violated": self.violated,
            "simulated_seconds": self.virtual_time.as_secs_f64(),
            "recording_seconds": self.recording.as_secs_f64(),
            "seconds": self.took.as_secs_f64(),
            "exit_code": self.code() as i32,
        })
    }
}

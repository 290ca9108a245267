//! Plays a gate for `run` and `simulate`: each guarantee as a run of its own, side by side.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Instant;

use faultline_base::console::{Screen, counted, err, out};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize;
use faultline_results::gate::{Gate, Row, Standing, is_gate};
use faultline_results::report::{self, RunRecord};
use faultline_results::stored::read_verdict;
use faultline_run::Options;
use faultline_search::campaign::{Case, GateRuns, Inventory, Record, Shard};
use faultline_search::runner::{RUNS, Runner, Variant, default_jobs};
use faultline_spec::workload::Workload;
use faultline_spec::yaml::{Diagnostics, Setting};
use faultline_systems::load::{for_seed, load_planned};
use tokio_util::sync::CancellationToken;

use super::output::ReportOutput;
use super::refused::Refused;
use super::signals::INTERRUPTED;

/// A workload file as it was loaded.
#[derive(Clone, Copy)]
pub(super) struct Loaded<'a> {
    pub(super) file: &'a Path,
    pub(super) workload: &'a Workload,
    pub(super) settings: &'a [Setting],
}

/// A gate, and how to play it.
pub(super) struct GateRequest<'a> {
    pub(super) gate: Loaded<'a>,
    pub(super) seed: u64,
    /// The options of the command. Its runs get those that `arguments` lists.
    pub(super) options: &'a Options,
    pub(super) arguments: Vec<String>,
    pub(super) jobs: Option<usize>,
    pub(super) shard: Shard,
    pub(super) output: ReportOutput,
}

/// Whether a workload gets a run for each guarantee. One that `shrink` has written is a single run.
pub(super) fn has_parts(workload: &Workload) -> bool {
    !workload.guarantees.is_empty() && workload.reproduces.is_empty()
}

/// Returns settings as a run of one guarantee gets them, which `only` does not choose again.
pub(super) fn assignments(settings: &[Setting]) -> Vec<String> {
    let kept = settings.iter().filter(|setting| setting.first_key() != "only");
    kept.map(Setting::assignment).collect()
}

/// Returns the run that a command is about: in a gate, that of its first failing guarantee.
pub(super) fn run_within(path: &Path) -> Result<PathBuf, String> {
    if !is_gate(path) {
        return Ok(path.into());
    }
    let gate = Gate::read(path).map_err(|error| format!("{error:#}"))?;
    let others = path.join("guarantees/NAME");
    let Some(row @ Row { path: Some(run), .. }) = gate.worst_row() else {
        return Err(format!("no run of this gate has ended: see {}", path.join(RUNS).display()));
    };
    let name = sanitize::line(&row.guarantee.name);
    err!(
        "faultline: taking the run of {name}; the others are {}",
        sanitize::line(&others.display())
    );
    Ok(path.join(run))
}

impl Loaded<'_> {
    /// Loads the workload of each chosen guarantee, with the settings that select it. Any other
    /// workload is its only part.
    pub(super) fn parts(&self, seed: Option<u64>) -> Result<Vec<Part>, Diagnostics> {
        if !has_parts(self.workload) {
            return Ok(vec![Part {
                workload: self.workload.clone(),
                settings: self.settings.into(),
            }]);
        }
        let mut parts = Vec::new();
        for guarantee in self.workload.chosen_guarantees() {
            let mut settings = self.settings.to_vec();
            settings.retain(|setting| setting.first_key() != "only");
            settings.push(Setting::only(&guarantee.name));
            parts.push(Part { workload: load_planned(self.file, &settings, seed)?, settings });
        }
        Ok(parts)
    }
}

/// What one run plays of a workload file.
pub(super) struct Part {
    pub(super) workload: Workload,
    pub(super) settings: Vec<Setting>,
}

impl GateRequest<'_> {
    /// Plays the gate, and prints each row when its run ends. Prints why, if that is not possible.
    pub(super) fn play(&self, interrupt: &CancellationToken) -> RunRecord {
        let began = Instant::now();
        let played = self.record(interrupt).and_then(|gate| {
            let run = RunRecord::of_gate(gate, self.gate.file, began.elapsed());
            report::write_junit_of_run(&run).map(|()| run)
        });
        played.unwrap_or_else(|error| {
            super::run_failed(&error);
            let run = Refused::run(self.gate.file, self.gate.workload, &format!("{error:#}"));
            RunRecord { seed: self.seed, command: self.options.command.clone(), ..run }
        })
    }

    fn record(&self, interrupt: &CancellationToken) -> anyhow::Result<Gate> {
        let workload = &for_seed(self.gate.workload, self.seed).map_err(as_error)?;
        let runs = self.runs(workload)?;
        let directory = faultline_run::create_gate(workload, self.seed, self.options)?;
        let directory = directory.path();
        let info = RunInfo::read(directory)?;
        self.announce(&info, (0..runs.cases.len() as u64).filter(|it| self.shard.has(*it)).count());

        let mut printer = RowPrinter::new(directory, &info, self.output);
        runs.run(directory, &self.runner(interrupt), &mut |record| printer.show(record))?;
        let gate = Gate::read(directory)?;
        report::write_gate(&gate)?;
        Ok(gate)
    }

    /// Plans a run of each guarantee, and notes the build that they must all test.
    fn runs(&self, workload: &Workload) -> anyhow::Result<GateRuns> {
        let Options { programs, plant, mutant, simulated, .. } = self.options;
        let variant = Variant {
            plant: plant.clone(),
            mutant: *mutant,
            simulated: *simulated,
            program: programs.all.clone(),
            settings: assignments(self.gate.settings),
            arguments: self.arguments.clone(),
            ..Variant::default()
        };
        let file = &without_links(self.gate.file)?;
        let parts = Loaded { workload, ..self.gate }.parts(Some(self.seed)).map_err(as_error)?;
        let mut inventory = Inventory::new(None);
        let mut cases = Vec::new();
        for mut variant in variant.for_each_guarantee(workload) {
            // A known violation must hide no other.
            if self.options.fail_fast && variant.known.is_empty() {
                variant.arguments.push("--fail-fast".into());
            }
            for (node, program) in &programs.single {
                variant.arguments.push(format!("--node-bin={node}={}", program.display()));
            }
            let mut own =
                parts.iter().filter(|part| part.guarantee() == variant.guarantee.as_deref());
            if let Some(next) = &programs.next
                && own.any(|part| part.workload.may_upgrade())
            {
                variant.arguments.push(format!("--next-bin={}", next.display()));
            }
            cases.push(Case::of_build(file, workload, variant, &mut inventory)?);
        }
        let system_file = workload.system.file_in(&self.options.directory);
        for file in programs.single.values().chain(&programs.next).chain(&system_file) {
            inventory.watch(file);
        }
        inventory.watch(file);
        let lengths =
            workload.guarantees.iter().map(|it| (it.name.clone(), workload.length_of(it)));
        Ok(GateRuns {
            cases,
            lengths: lengths.collect(),
            inventory,
            seed: self.seed,
            shard: self.shard,
            reports_passes: self.options.reports_passes,
            shows_progress: self.output.is_verbose(),
            commit: super::COMMIT,
        })
    }

    fn runner(&self, interrupt: &CancellationToken) -> Runner {
        let stop = interrupt.clone();
        match self.jobs.or_else(|| default_jobs(self.gate.workload)) {
            // A simulation keeps one CPU busy.
            None if self.options.simulated => Runner::new(None, stop),
            None => Runner::fitting_host(stop),
            jobs => Runner::new(jobs, stop),
        }
    }

    fn announce(&self, info: &RunInfo, guarantees: usize) {
        let RunInfo { workload, seed, system, plan, .. } = info;
        let nodes =
            counted(plan.nodes.len(), if plan.simulated { "simulated node" } else { "node" });
        let guarantees = counted(guarantees, "guarantee");
        let what = format!("{workload} with seed {seed}: {system}, {nodes}; {guarantees}");
        self.output.announce(&sanitize::line(&what));
    }
}

impl Part {
    /// Returns the name of its guarantee, if its file is a gate.
    pub(super) fn guarantee(&self) -> Option<&str> {
        let guarantee = self.workload.chosen_guarantees().next()?;
        has_parts(&self.workload).then_some(&guarantee.name)
    }
}

/// Resolves the links to a file's directory, because `runs/latest` will soon be the new gate.
fn without_links(file: &Path) -> std::io::Result<PathBuf> {
    match (file.parent(), file.file_name()) {
        (Some(directory), Some(name)) if directory.ancestors().any(Path::is_symlink) => {
            Ok(directory.canonicalize()?.join(name))
        }
        _ => Ok(file.into()),
    }
}

fn as_error(diagnostics: Diagnostics) -> anyhow::Error {
    anyhow::anyhow!("{diagnostics}")
}

/// Prints the rows of a gate, and what the processes of its runs had to say.
struct RowPrinter<'a> {
    directory: &'a Path,
    info: &'a RunInfo,
    output: ReportOutput,
    /// The messages so far. Most of them would come from every run.
    messages: BTreeSet<String>,
    start_failures: BTreeSet<String>,
}

impl<'a> RowPrinter<'a> {
    fn new(directory: &'a Path, info: &'a RunInfo, output: ReportOutput) -> Self {
        Self {
            directory,
            info,
            output,
            messages: BTreeSet::from([INTERRUPTED.into()]),
            start_failures: BTreeSet::new(),
        }
    }

    fn show(&mut self, record: &Record) {
        let mut guarantees = self.info.plan.guarantees.iter();
        let name = record.plan.variant.guarantee.as_ref();
        let Some(guarantee) = guarantees.find(|it| Some(&it.name) == name) else { return };
        // Reading the gate will report the error.
        let Ok(mut row) = Row::new(self.directory, guarantee, record, &read_verdict) else {
            return;
        };
        // A cluster that cannot start is reported once.
        let kind = record.kind_of_start_failure();
        let is_repeated = kind.is_some_and(|kind| !self.start_failures.insert(kind));
        if is_repeated {
            row.detail = "for the same reason".into();
        }
        if self.output.is_verbose() {
            out!("{}", report::gate_row(&row, self.info, &Screen::of(&std::io::stdout())));
        }
        if is_repeated || row.standing == Standing::Pass {
            return;
        }
        for message in record.messages(self.directory).lines() {
            if self.messages.insert(message.into()) {
                err!("{}", sanitize::line(&message));
            }
        }
    }
}

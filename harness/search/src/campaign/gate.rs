//! A gate as a small campaign: one run of each guarantee, all with the same seed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use super::archive::Archive;
use super::inventory::Inventory;
use super::known_runs::Acceptance;
use super::origin::Origin;
use super::plan::{CampaignPlan, Case};
use super::record::Record;
use super::results::Results;
use super::shard::Shard;
use crate::known::Known;
use crate::runner::{Planner, Progress, Run, RunPlan, Runner, Shortcuts};

/// The runs of a gate.
#[derive(Debug)]
pub struct GateRuns {
    /// One for each guarantee, in the order of the file. So all machines divide them alike.
    pub cases: Vec<Case>,
    /// How long each guarantee may take, by its name. The longest starts first.
    pub lengths: BTreeMap<String, Duration>,
    /// The inputs of those cases.
    pub inventory: Inventory,
    pub seed: u64,
    pub shard: Shard,
    /// Whether runs that pass get a report page, too.
    pub reports_passes: bool,
    pub shows_progress: bool,
    /// The commit that this binary was built from, if that is known.
    pub commit: Option<&'static str>,
}

impl GateRuns {
    /// Executes the runs in the directory of the gate, and passes each result to `show`.
    pub fn run(
        &self,
        directory: &Path,
        runner: &Runner,
        show: &mut dyn FnMut(&Record),
    ) -> anyhow::Result<Results> {
        let Self { seed, shard, .. } = *self;
        let origin = Origin::new(&self.inventory, shard, seed, Some(seed), self.commit);
        let plan = CampaignPlan {
            cases: self.cases.clone(),
            first_seed: seed,
            last_seed: Some(seed),
            origin: Some(origin),
        };
        let mut archive = Archive::open(directory, false)?;
        let mut plans = Vec::from_iter(plan.runs_of(Some(shard)));
        plans.sort_by_key(|run| Reverse(run.variant.guarantee.as_ref().map(|it| self.lengths[it])));
        archive.add_plan(plan, |_| true)?;

        let out = archive.runs_directory();
        let mut planner = GatePlanner {
            gate: self,
            archive: &mut archive,
            show,
            plans: plans.into_iter(),
            running: BTreeSet::new(),
            start: Start::Untried,
            progress: Progress::new(self.shows_progress, None, None),
        };
        let ran = runner.run_processes(&mut planner, &out);
        drop(planner);
        // The rows that have ended stand.
        if let Err(error) = ran {
            archive.set_errors(vec![format!("{error:#}")])?;
        }
        Ok(archive.results().clone())
    }
}

/// Whether the cluster of the gate can start.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Start {
    Untried,
    /// The only run so far had no successful operation, which may be due to its guarantee.
    FailedOnce,
    /// Two runs had none, so more of them would say nothing new.
    Fails,
    Works,
}

struct GatePlanner<'a> {
    gate: &'a GateRuns,
    archive: &'a mut Archive,
    show: &'a mut dyn FnMut(&Record),
    plans: std::vec::IntoIter<RunPlan>,
    /// The guarantees that have begun, and have no result yet.
    running: BTreeSet<String>,
    start: Start,
    progress: Progress,
}

impl Planner for GatePlanner<'_> {
    fn next(&mut self) -> Option<RunPlan> {
        if self.start == Start::Fails {
            return None;
        }
        let plan = self.plans.next()?;
        self.running.extend(plan.variant.guarantee.clone());
        self.show_running();
        Some(plan)
    }

    fn record(&mut self, run: Run) -> anyhow::Result<()> {
        self.running.retain(|name| Some(name) != run.plan.variant.guarantee.as_ref());
        self.show_running();
        // Its nodes may have started from either build, or from half a file.
        if let Some(file) = self.gate.inventory.changed_file() {
            anyhow::bail!(
                "{} has changed during the gate, whose runs must all test one build",
                file.display()
            );
        }
        if run.was_interrupted && !has_result_so_far(&run) {
            return Ok(());
        }

        let record = self.archive.add_run_of_gate(&run)?;
        self.start = match (record.start_failure(), self.start) {
            (None, _) | (_, Start::Works) => Start::Works,
            (Some(_), Start::Untried) => Start::FailedOnce,
            (Some(_), Start::FailedOnce | Start::Fails) => Start::Fails,
        };
        self.progress.above(|| (self.show)(&record));
        Ok(())
    }

    fn needs_verdict(&self, _: &Run) -> bool {
        self.start != Start::Fails
    }

    fn repeats_alone(&self) -> bool {
        true
    }

    fn shortcuts(&self, plan: &RunPlan) -> Shortcuts {
        Shortcuts {
            // A known violation must hide no other.
            ends_after_violation: plan.variant.known.is_empty(),
            skips_report_of_pass: !self.gate.reports_passes,
            ..Shortcuts::default()
        }
    }
}

impl GatePlanner<'_> {
    fn show_running(&self) {
        let names = Vec::from_iter(self.running.iter().map(String::as_str));
        self.progress.show_on_terminal(&format!("running {}", names.join(", ")));
    }
}

/// Whether an interrupted run can be shown. A known violation must not pass in place of the rest.
fn has_result_so_far(run: &Run) -> bool {
    let Some(result) = &run.result else { return false };
    let known = Known::of_lines(&run.plan.variant.known);
    known.accept(&result.run_verdict) != Some(Acceptance::Accepted)
}

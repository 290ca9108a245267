//! Executes a campaign: the planned runs that have no result yet.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use checker::verdict::ExitCode;
use faultline_base::console::err;
use faultline_base::sanitize;

use super::archive::Archive;
use super::plan::{CampaignPlan, Case};
use super::record::{Record, RunOutcome};
use super::shard::Shard;
use super::starts::StartFailures;
use crate::known::Known;
use crate::runner::{Planner, Progress, Run, RunPlan, Runner};

/// How long runs in progress may continue after the time limit.
const OVERTIME: Duration = Duration::from_secs(10);

/// What a campaign runs, and when it stops.
#[derive(Debug)]
pub struct Campaign {
    pub plan: CampaignPlan,
    pub shard: Shard,
    pub known: Known,
    /// No run starts after this much time.
    pub time: Option<Duration>,
    /// Stop after this many different violations that are not known.
    pub failures_max: Option<u64>,
    pub shows_progress: bool,
}

impl Campaign {
    /// Returns the plan whose runs count as missing until they have a result. With a time limit,
    /// the runs are not known in advance, so none can be missing.
    pub fn required(&self) -> CampaignPlan {
        let last_seed = if self.time.is_none() { self.plan.last_seed } else { None };
        CampaignPlan { last_seed, ..self.plan.clone() }
    }

    /// Executes the runs that the archive lacks, and passes each result to `show`.
    pub fn run(
        &self,
        archive: &mut Archive,
        runner: Runner,
        show: &dyn Fn(&Record),
    ) -> anyhow::Result<()> {
        let part = Some(self.shard);
        let deadline = self.time.map(|time| Instant::now() + time);
        let runner = Runner { deadline, cutoff: deadline.map(|end| end + OVERTIME), ..runner };
        let repetitions = archive.results().repetitions(&self.plan.cases, &self.known);
        let plans = || {
            let others = self.plan.runs_of(part).filter(|plan| !repetitions.contains(plan));
            repetitions.iter().cloned().chain(others)
        };
        let left = plans().filter(|plan| !archive.results().has(plan));
        let total = self.required().last_seed.map(|_| left.count() as u64);
        let out = archive.runs_directory();
        let mut planner = CampaignPlanner {
            campaign: self,
            archive,
            show,
            plans: Box::new(plans()),
            cases: self.plan.first_runs(part).map(|plan| Case::of(&plan)).collect(),
            starts: StartFailures::default(),
            progress: Progress::new(self.shows_progress, total, deadline),
            passed: 0,
            failures: BTreeSet::new(),
        };
        runner.run_processes(&mut planner, &out)?;
        planner.progress.clear();
        match &self.plan.origin {
            Some(origin) if !runner.stop.is_cancelled() => planner.archive.add_end(origin),
            _ => Ok(()),
        }
    }
}

struct CampaignPlanner<'a> {
    campaign: &'a Campaign,
    archive: &'a mut Archive,
    show: &'a dyn Fn(&Record),
    plans: Box<dyn Iterator<Item = RunPlan> + 'a>,
    /// The cases of this shard.
    cases: Vec<Case>,
    starts: StartFailures,
    progress: Progress,
    passed: u64,
    /// The causes of violations that are not known.
    failures: BTreeSet<String>,
}

impl Planner for CampaignPlanner<'_> {
    fn next(&mut self) -> Option<RunPlan> {
        // The plan may be endless, and `find` would never return if it excluded every run.
        if self.starts.excludes_all(&self.cases) {
            return None;
        }
        self.plans.find(|plan| !self.starts.excludes(plan) && !self.archive.results().has(plan))
    }

    fn record(&mut self, run: Run) -> anyhow::Result<()> {
        if run.was_interrupted && !matches!(run.exit_code, ExitCode::Valid | ExitCode::Violation) {
            // It runs again when the campaign is resumed.
            return Ok(run.discard()?);
        }
        let record = self.archive.add_run(&run)?;
        self.progress.above(|| (self.show)(&record));
        self.count(&record);
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.campaign.failures_max.is_some_and(|max| self.failures.len() as u64 >= max)
    }
}

impl CampaignPlanner<'_> {
    /// Counts a result, and updates the progress line.
    fn count(&mut self, record: &Record) {
        if let Some(given_up) = self.starts.add(record) {
            self.progress.above(|| err!("faultline: {}", sanitize::line(&given_up)));
        }
        self.passed += u64::from(record.outcome == RunOutcome::Valid);
        if record.outcome == RunOutcome::Violation && !self.campaign.known.covers(record) {
            self.failures.insert(self.campaign.known.new_first(record).cause().to_string());
        }
        self.progress.ended += 1;
        let passed = self.passed;
        let failures = self.failures.len();
        self.progress.show(&format!("{passed} passed, {failures} different failures"));
    }
}

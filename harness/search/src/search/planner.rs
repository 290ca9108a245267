//! The loop of a search: chooses a run, and learns from its result.
//!
//! The [`Runner`] calls `next` whenever the host has room for another cluster, and `record` when a
//! run has ended. Several runs are in progress at once, so each choice also considers those.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::Context;
use faultline_base::output_file;
use faultline_base::random::stream;

use super::choosing::confirming;
use super::choosing::order::{Chooser, Shuffled};
use super::choosing::settings;
use super::job::{Job, Jobs};
use super::observing::observe;
use super::phase::Phase;
use super::reporting::status::{Status, StatusDisplay};
use super::scenarios::catalog;
use super::scenarios::scenario::Scenario;
use super::state::State;
use super::state::archive::Archive;
use super::state::record::{Line, Outcome, Purpose};
use super::subject::Subject;
use super::subject::setup::file_text;
use crate::campaign::Shard;
use crate::known::Known;
use crate::runner::{Planner, Run, RunPlan, Runner, Shortcuts};

/// The seconds that a run takes after its last fault, at least.
const AFTERMATH: f64 = 5.0;
/// The seeds of two shards are so far apart.
const SEEDS_PER_SHARD: u64 = 1_000_000;

/// A search to run.
pub struct Search {
    pub subject: Subject,
    pub known: Known,
    /// The time of the whole search, with what it has used before it was resumed.
    pub time: Duration,
    /// The seed, unless the search is resumed.
    pub seed: u64,
    pub shard: Shard,
    /// What the user calls the build.
    pub label: Option<String>,
    pub shows_progress: bool,
}

pub(super) struct SearchPlanner<'a> {
    search: &'a Search,
    archive: &'a mut Archive,
    clusters_max: usize,
    end: Instant,
    first_seed: u64,
    /// The number of the next run.
    number: u64,
    /// Empty until the baseline has run.
    catalog: Vec<Shuffled>,
    running: BTreeMap<RunPlan, Job>,
    /// How many of the latest runs have failed.
    failures_in_a_row: u32,
    display: StatusDisplay,
    /// Why a run could not be started. `next` cannot return that, so it waits here.
    error: Option<anyhow::Error>,
}

impl Planner for SearchPlanner<'_> {
    fn next(&mut self) -> Option<RunPlan> {
        let job = match self.phase() {
            Phase::Baseline => self.baseline_job()?,
            Phase::Searching => self.most_useful_job()?,
            Phase::GivenUp => return None,
        };
        match self.start(job) {
            Ok(plan) => Some(plan),
            Err(error) => {
                self.error = Some(error);
                None
            }
        }
    }

    fn record(&mut self, run: Run) -> anyhow::Result<()> {
        let job = self.running.remove(&run.plan).context("a run ended that was not planned")?;

        // Most runs repeat the requests of earlier ones. Only new ones are stored.
        let mut record = observe(&job, &run, self.now());
        record.requests.retain(|kind| !self.archive.state.requests.contains(kind));
        record.rare_requests.retain(|name| !self.archive.state.rare_requests.contains(name));
        if job.repeats_stall && run.was_interrupted {
            self.archive.state.findings.drop_old_violations(&mut record);
        }
        let has_new_requests = !record.requests.is_empty();

        if matches!(record.outcome, Outcome::Failed(_)) {
            self.failures_in_a_row += 1;
        } else {
            self.failures_in_a_row = 0;
        }

        // Storing the record also adds it to the state, on which all later choices rest.
        let before = self.archive.state.timing.clone();
        self.archive.add_run(record, &run)?;
        // With a finding the exit code is certain, and a new cluster finds more than a long wait.
        self.archive.state.timing.shortens_waits =
            self.archive.state.mostly_stalls() && self.jobs().has_finding();

        // Scenarios are written from what is known of the system, so they change with that.
        let has_new_waits = !self.archive.state.timing.has_same_waits(&before);
        if job.purpose.measures_system() || has_new_requests || has_new_waits {
            self.update_catalog()?;
        }

        self.display.count_run();
        Ok(())
    }

    fn needs_verdict(&self, run: &Run) -> bool {
        let Some(job) = self.running.get(&run.plan) else { return true };
        match job.purpose {
            // Its load may be what slows the host.
            Purpose::Baseline => matches!(observe(job, run, 0.0).outcome, Outcome::Failed(_)),
            // A search with a finding fails, whatever this run would have shown.
            Purpose::Explore(_) => {
                !self.jobs().has_finding() && observe(job, run, 0.0).outcome != Outcome::Checked
            }
            // Their measurements need no verdict.
            Purpose::Failover | Purpose::Effects => false,
            Purpose::Files | Purpose::Confirm => true,
        }
    }

    fn shortcuts(&self, plan: &RunPlan) -> Shortcuts {
        let ends_after_violation =
            self.running.get(plan).is_some_and(|job| self.jobs().may_end_early(job));
        Shortcuts {
            skips_mutation_score: true,
            ends_after_violation,
            skips_watch: true,
            skips_report_of_pass: true,
        }
    }

    fn is_done(&self) -> bool {
        self.error.is_some()
    }
}

impl<'a> SearchPlanner<'a> {
    pub(super) fn new(
        search: &'a Search,
        archive: &'a mut Archive,
        clusters_max: usize,
    ) -> anyhow::Result<Self> {
        let state = &archive.state;
        let header = &state.headers[0];

        // A resumed search has only the rest of its time.
        let used = Duration::try_from_secs_f64(state.clock).unwrap_or_default();
        let end = Instant::now().checked_add(search.time.saturating_sub(used));
        let end = end.context("--time is too long")?;

        Ok(Self {
            search,
            clusters_max,
            end,
            first_seed: header.seed.wrapping_add(header.shard.index.wrapping_mul(SEEDS_PER_SHARD)),
            number: state.next_number,
            catalog: Vec::new(),
            running: BTreeMap::new(),
            failures_in_a_row: 0,
            display: StatusDisplay::new(search.shows_progress, state, end),
            error: None,
            archive,
        })
    }

    /// Restores the catalog from earlier runs, if there is time to use it.
    pub(super) fn resume(&mut self) -> anyhow::Result<()> {
        if self.jobs().left > 0.0 {
            self.update_catalog()?;
        }
        Ok(())
    }

    /// Executes the loop. Runs that are in progress at the end of the search are interrupted.
    pub(super) fn run(&mut self, runner: Runner) -> anyhow::Result<()> {
        let runner = Runner { deadline: Some(self.end), cutoff: Some(self.end), ..runner };
        let directory = self.archive.runs_directory();
        let result = runner.run_processes(self, &directory);
        match self.error.take() {
            Some(error) => Err(error),
            None => result,
        }
    }

    pub(super) fn phase(&self) -> Phase {
        Phase::of(&self.archive.state, self.failures_in_a_row)
    }

    /// Returns the first run of a search, or one more if that could not pass.
    fn baseline_job(&self) -> Option<Job> {
        let is_first = self.number == 0;
        let needs_second = self.number == 1 && self.archive.state.cannot_pass.is_some();
        if is_first || needs_second { Some(self.jobs().baseline()) } else { None }
    }

    /// Chooses between learning, confirming and exploring.
    fn most_useful_job(&self) -> Option<Job> {
        let jobs = self.jobs();
        let chooser = Chooser { jobs: &jobs, catalog: &self.catalog };
        let scenarios = chooser.choose();
        if let Some(opening) = scenarios.as_ref().filter(|it| chooser.is_opening(it)) {
            return Some(exploring_job(&jobs, opening.clone()));
        }

        // Exploring would take all the time. So the other two come first, each within its budget.
        if jobs.is_turn_to_learn()
            && let Some(job) = jobs.learning()
        {
            return Some(job);
        }
        if let Some(job) = confirming::before_exploring(&jobs) {
            return Some(job);
        }
        if let Some(scenarios) = scenarios {
            return Some(exploring_job(&jobs, scenarios));
        }

        // No scenario can start now, so a run out of turn takes nothing away from exploring.
        if let Some(job) = jobs.learning() {
            return Some(job);
        }
        confirming::when_idle(&jobs)
    }

    /// Writes the workload of a job, and counts it as running.
    fn start(&mut self, job: Job) -> anyhow::Result<RunPlan> {
        let label = job.purpose.label().replace(' ', "-");
        let workload = self.archive.runs_directory().join(format!("{label}-{}.yaml", job.number));
        output_file::write_text(&workload, &file_text(&label, &job.workload))
            .with_context(|| format!("cannot write {}", workload.display()))?;

        // A workload may have its own seed, such as that of the run which it repeats.
        let seed = job.workload["seed"].as_u64().unwrap_or_else(|| self.jobs().seed);
        let plan = RunPlan { workload, seed, variant: self.search.subject.variant.clone() };
        self.running.insert(plan.clone(), job);
        self.number += 1;

        let status = Status::of(&self.jobs());
        self.display.show(status);
        Ok(plan)
    }

    /// Writes the scenarios of this shard anew, from what is known of the system.
    fn update_catalog(&mut self) -> anyhow::Result<()> {
        if self.phase() == Phase::Baseline {
            return Ok(());
        }
        let State { timing, points, requests, pointless, .. } = &self.archive.state;
        let scenarios =
            catalog::scenarios(&self.search.subject, timing, points.as_deref(), requests);

        // The archive lists those of all shards, so that a report can count what was never played.
        let mut unlisted = Vec::new();
        for scenario in &scenarios {
            if !self.archive.state.scenarios.contains_key(&scenario.name) {
                unlisted.push((scenario.family, scenario.name.clone()));
            }
        }

        self.catalog.clear();
        for mut scenario in scenarios {
            if scenario.needs.kinds().any(|kind| pointless.contains(kind)) {
                scenario.postpone();
            }
            if self.is_in_shard(&scenario) {
                // The place depends only on the seed and the name, so it survives every update.
                let place = stream(self.first_seed, &scenario.name).next_u64();
                self.catalog.push((scenario, place));
            }
        }

        if !unlisted.is_empty() {
            self.archive.append(&Line::Scenarios(unlisted))?;
        }
        Ok(())
    }

    /// Shards divide the scenarios by name.
    fn is_in_shard(&self, scenario: &Scenario) -> bool {
        self.search.shard.has(stream(0, &scenario.name).next_u64())
    }

    /// Returns everything that the next job depends on.
    fn jobs(&self) -> Jobs<'_> {
        let state = &self.archive.state;
        let time = self.search.time;
        let overhead = state.overhead.unwrap_or_default().max(state.timing.start + AFTERMATH);
        Jobs {
            subject: &self.search.subject,
            known: &self.search.known,
            state,
            running: self.running.values().collect(),
            number: self.number,
            seed: self.first_seed.wrapping_add(self.number),
            time,
            clusters_max: self.clusters_max,
            left: time.as_secs_f64() - self.now() - overhead,
        }
    }

    /// Returns the seconds since the search began, without the time in which it was stopped.
    fn now(&self) -> f64 {
        let now = Instant::now();
        let left = self.end.saturating_duration_since(now);
        let overtime = now.saturating_duration_since(self.end);
        (self.search.time + overtime).saturating_sub(left).as_secs_f64()
    }
}

fn exploring_job(jobs: &Jobs<'_>, scenarios: Vec<Scenario>) -> Job {
    let setup = settings::choose(jobs, &scenarios);
    jobs.of_scenarios(Purpose::Explore(scenarios[0].family), setup, scenarios)
}

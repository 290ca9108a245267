//! Plans the runs of a search: it learns first, then explores, and confirms what it finds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::Context;
use faultline_base::console::{counted, err};
use faultline_base::output_file;
use faultline_base::random::stream;
use faultline_base::sanitize;

use super::archive::Archive;
use super::choice::{Chooser, Shuffled};
use super::confirming;
use super::findings::Group;
use super::job::{Job, Jobs};
use super::observe::observe;
use super::random::Pool;
use super::record::{Ending, FORMAT, Header, Line, Outcome, Purpose};
use super::scenario::{Family, Scenario};
use super::setup::file_text;
use super::subject::Subject;
use super::timing::Timing;
use super::{catalog, causes, gaps, situations, verdict};
use crate::campaign::{Known, Origin, Shard};
use crate::runner::{Planner, Progress, Run, RunPlan, Runner};

/// After so many clusters in a row have failed, the search gives up.
const FAILURES_MAX: u32 = 10;
/// The seconds that a run takes after its last fault.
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

impl Search {
    /// Makes sure that a directory is empty or has an earlier part of this search, and claims it.
    /// Faultline was built from `commit`.
    pub fn begin(&self, archive: &mut Archive, commit: Option<&str>) -> anyhow::Result<()> {
        let inventory = self.subject.inventory(self.label.clone());
        archive.claim(Header {
            format: FORMAT,
            system: self.subject.name.clone(),
            revision: self.subject.revision()?,
            variant: self.subject.variant.clone(),
            seed: self.seed,
            shard: self.shard,
            gaps: gaps::gaps(&self.subject),
            origin: Some(Origin::new(&inventory, self.shard, (self.seed, Some(self.seed)), commit)),
        })
    }

    /// Executes runs until the time is over or the runner is stopped.
    pub fn run(&self, archive: &mut Archive, runner: Runner) -> anyhow::Result<()> {
        let (out, stop) = (archive.runs_directory(), runner.stop.clone());
        let mut planner = SearchPlanner::new(self, archive, runner.jobs)?;
        if planner.jobs().left > 0.0 {
            planner.list_scenarios()?;
        }
        let end = Some(planner.end);
        let ran = Runner { deadline: end, cutoff: end, ..runner }.run_processes(&mut planner, &out);
        let has_given_up = planner.failures >= FAILURES_MAX;
        let skipped = gaps::skipped(&self.subject, &planner.archive.state);
        let ran = planner.error.map_or(ran, Err);
        let why_unknown = match &ran {
            Err(error) => Some(format!("the search failed: {error:#}")),
            Ok(()) if stop.is_cancelled() => Some("the search was interrupted".into()),
            Ok(()) if has_given_up => Some(format!("{FAILURES_MAX} clusters in a row failed")),
            Ok(()) => verdict::why_unknown(&archive.state),
        };
        let ending =
            Ending { shard: self.shard, seconds: archive.state.clock, why_unknown, skipped };
        archive.append(&Line::End(ending)).and(ran)
    }
}

struct SearchPlanner<'a> {
    search: &'a Search,
    archive: &'a mut Archive,
    clusters_max: usize,
    end: Instant,
    first_seed: u64,
    /// The number of the next run.
    number: u64,
    /// Empty until the baseline has run.
    catalog: Vec<Shuffled>,
    /// What random combinations are made of.
    pool: Pool,
    running: BTreeMap<RunPlan, Job>,
    /// How many of the latest runs have failed.
    failures: u32,
    /// What the user has been told.
    announced: BTreeSet<String>,
    progress: Progress,
    error: Option<anyhow::Error>,
}

impl Planner for SearchPlanner<'_> {
    fn next(&mut self) -> Option<RunPlan> {
        let jobs = self.jobs();
        let job = match jobs.state.timing.rate > 0.0 {
            false => self.needs_baseline().then(|| jobs.baseline()),
            true if self.failures >= FAILURES_MAX => None,
            true => (jobs.is_turn_to_learn().then(|| jobs.learning()).flatten())
                .or_else(|| confirming::before_exploring(&jobs))
                .or_else(|| self.exploring(&jobs))
                .or_else(|| jobs.learning())
                .or_else(|| confirming::when_idle(&jobs)),
        }?;
        self.start(job).map_err(|error| self.error = Some(error)).ok()
    }

    fn record(&mut self, run: Run) -> anyhow::Result<()> {
        let job = self.running.remove(&run.plan).context("a run ended that was not planned")?;
        let mut record = observe(&job, &run, self.now());
        situations::keep_new(&mut record.scenarios, &self.archive.state.situations);
        record.requests.retain(|kind| !self.archive.state.requests.contains(kind));
        let has_new_requests = !record.requests.is_empty();
        self.failures =
            if matches!(record.outcome, Outcome::Failed(_)) { self.failures + 1 } else { 0 };
        let limits = |timing: &Timing| (timing.wait_limit(), timing.shortens_waits);
        let before = limits(&self.archive.state.timing);
        self.archive.add_run(record, &run)?;
        self.archive.state.timing.shortens_waits =
            self.archive.state.mostly_stalls() && self.jobs().has_finding();
        if !matches!(job.purpose, Purpose::Explore(_) | Purpose::Confirm)
            || has_new_requests
            || before != limits(&self.archive.state.timing)
        {
            self.list_scenarios()?;
        }
        self.progress.ended += 1;
        Ok(())
    }

    fn needs_verdict(&self, run: &Run) -> bool {
        self.running.get(&run.plan).is_none_or(|job| match job.purpose {
            // Its load may be what slows the host.
            Purpose::Baseline => matches!(observe(job, run, 0.0).outcome, Outcome::Failed(_)),
            Purpose::Explore(_) => !self.jobs().has_finding(),
            // Their measurements need no verdict.
            Purpose::Failover | Purpose::Effects => false,
            Purpose::Files | Purpose::Confirm => true,
        })
    }

    fn needs_mutation_score(&self) -> bool {
        false
    }

    fn is_done(&self) -> bool {
        self.error.is_some()
    }
}

impl<'a> SearchPlanner<'a> {
    fn new(
        search: &'a Search,
        archive: &'a mut Archive,
        clusters_max: usize,
    ) -> anyhow::Result<Self> {
        let (state, header) = (&archive.state, &archive.state.headers[0]);
        let used = Duration::try_from_secs_f64(state.clock).unwrap_or_default();
        let end = Instant::now().checked_add(search.time.saturating_sub(used));
        let end = end.context("--time is too long")?;
        let mut progress = Progress::new(search.shows_progress, None, Some(end));
        progress.ended = state.spent.values().map(|spent| spent.runs).sum();
        Ok(Self {
            search,
            clusters_max,
            end,
            first_seed: header.seed.wrapping_add(header.shard.index.wrapping_mul(SEEDS_PER_SHARD)),
            number: state.next_number,
            catalog: Vec::new(),
            pool: Pool::of(&search.subject),
            running: BTreeMap::new(),
            failures: 0,
            announced: BTreeSet::new(),
            progress,
            error: None,
            archive,
        })
    }

    /// Returns the seconds since the search began, without the time in which it was stopped.
    fn now(&self) -> f64 {
        let now = Instant::now();
        let (left, over) =
            (self.end.saturating_duration_since(now), now.saturating_duration_since(self.end));
        (self.search.time + over).saturating_sub(left).as_secs_f64()
    }

    fn jobs(&self) -> Jobs<'_> {
        let (state, time) = (&self.archive.state, self.search.time);
        Jobs {
            subject: &self.search.subject,
            known: &self.search.known,
            state,
            running: self.running.values().collect(),
            number: self.number,
            seed: self.first_seed.wrapping_add(self.number),
            time,
            clusters_max: self.clusters_max,
            left: time.as_secs_f64() - self.now() - state.timing.start - AFTERMATH,
        }
    }

    /// Writes the workload of a job.
    fn start(&mut self, job: Job) -> anyhow::Result<RunPlan> {
        let label = job.purpose.label().replace(' ', "-");
        let workload = self.archive.runs_directory().join(format!("{label}-{}.yaml", job.number));
        output_file::write_text(&workload, &file_text(&label, &job.workload))
            .with_context(|| format!("cannot write {}", workload.display()))?;
        let seed = job.workload["seed"].as_u64().unwrap_or_else(|| self.jobs().seed);
        let plan = RunPlan { workload, seed, variant: self.search.subject.variant.clone() };
        self.running.insert(plan.clone(), job);
        self.number += 1;
        self.report();
        Ok(plan)
    }

    /// Whether no run has started, or only one baseline that cannot pass.
    fn needs_baseline(&self) -> bool {
        self.number == 0 || self.number == 1 && self.archive.state.cannot_pass.is_some()
    }

    /// Lists the scenarios of this shard, with the timing that is known.
    fn list_scenarios(&mut self) -> anyhow::Result<()> {
        let (subject, state) = (&self.search.subject, &self.archive.state);
        if state.timing.rate <= 0.0 {
            return Ok(());
        }
        let mut all =
            catalog::scenarios(subject, &state.timing, state.points.as_deref(), &state.requests);
        let jobs = self.jobs();
        let is_pointless = |it: &&mut Scenario| !it.needs.kinds().all(|it| jobs.may_affect(it));
        all.iter_mut().filter(is_pointless).for_each(Scenario::postpone);
        let new = all.iter().filter(|scenario| !state.scenarios.contains_key(&scenario.name));
        let new: Vec<_> = new.map(|scenario| (scenario.family, scenario.name.clone())).collect();
        let is_own = |name: &str| self.search.shard.has(stream(0, name).next_u64());
        all.retain(|scenario| scenario.family == Family::Swarm || is_own(&scenario.name));
        let place = |scenario: Scenario| {
            let place = stream(self.first_seed, &scenario.name).next_u64();
            (scenario, place)
        };
        self.catalog = all.into_iter().map(place).collect();
        if new.is_empty() { Ok(()) } else { self.archive.append(&Line::Scenarios(new)) }
    }

    fn exploring(&self, jobs: &Jobs<'_>) -> Option<Job> {
        let (setup, scenarios) =
            Chooser { jobs, catalog: &self.catalog, pool: &self.pool }.choose()?;
        Some(jobs.of_scenarios(Purpose::Explore(scenarios[0].family), setup, scenarios))
    }

    /// Shows the progress, and what is new.
    fn report(&mut self) {
        let state = &self.archive.state;
        let groups = causes::grouped(&state.findings, &self.search.known);
        let is_measuring = |job: &Job| matches!(job.purpose, Purpose::Baseline | Purpose::Failover);
        let has_learned =
            !self.running.values().any(is_measuring) && !self.jobs().has_open_failover();
        let learned = verdict::no_failover(state).map(|it| format!("warning: {it}")).into_iter();
        let learned = learned.chain([format!("the system {}", state.timing)]);
        let violation = |group: &Group| match group.is_reproduced() {
            _ if group.stall().is_some() && verdict::is_suspicion(group) => {
                format!("stalled: {}", group.example.summary)
            }
            false => format!("seen: {}", group.fingerprint),
            true => format!("reproduced: {}", group.fingerprint),
        };
        for line in learned.filter(|_| has_learned).chain(groups.iter().map(violation)) {
            if self.announced.insert(line.clone()) && self.search.shows_progress {
                self.progress.above(|| err!("{}", sanitize::line(&line)));
            }
        }
        let played = counted(state.scenarios.values().map(|plays| plays.tries).sum(), "scenario");
        let unconfirmed = groups.iter().filter(|group| verdict::is_suspicion(group)).count();
        let found = verdict::count_findings(groups.iter().filter(|it| !verdict::is_suspicion(it)));
        let suspected = counted((state.suspicions.len() + unconfirmed) as u64, "suspicion");
        let running = counted(self.running.len() as u64, "cluster");
        self.progress.show(&format!("{played}, {found}, {suspected}; {running} at once"));
    }
}

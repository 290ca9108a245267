//! Adapts the number of parallel processes to the host, and repeats runs that lacked evidence on
//! it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use checker::verdict::ExitCode;

use super::capacity::Capacity;
use super::process::PREPARED;
use super::{Planner, Run, RunPlan, Runner, Shortcuts, may_repeat};

/// How often a run is repeated that ran alone on a host that was too slow.
const REPEATS_ALONE_MAX: u32 = 2;

impl Runner {
    /// Executes the runs of a planner as child processes, in directories below `out`. They can run
    /// in parallel because the kernel chooses their ports and addresses.
    ///
    /// A run that only lacked evidence on a slow host is repeated with fewer beside it, and the
    /// planner gets all attempts together. [`may_repeat`] says which runs those are.
    pub(crate) fn run_processes(
        &self,
        planner: &mut dyn Planner,
        out: &Path,
    ) -> anyhow::Result<()> {
        let capacity = if self.fits_host { Some(Capacity::new(out)) } else { None };
        let pace = Pace { capacity, ..Pace::new(self.jobs) };
        let mut paced = Paced::new(planner, self, pace);

        // No cluster outlives a command: libraries may change, or the host may crash.
        let forget_clusters = || drop(std::fs::remove_dir_all(out.join(PREPARED)));
        forget_clusters();
        let ran =
            self.run(&mut paced, |(plan, shortcuts), stop| plan.execute(out, shortcuts, stop));
        forget_clusters();

        // The runner has stopped before it repeated these.
        let recorded = paced.pending.into_values().try_for_each(|run| paced.planner.record(run));
        ran.and(recorded)
    }
}

/// Wraps a planner, to limit the parallel runs and to repeat those that a slow host made unknown.
struct Paced<'a> {
    planner: &'a mut dyn Planner,
    runner: &'a Runner,
    pace: Pace,
    running: BTreeSet<RunPlan>,
    /// Those of them that have had another run beside them.
    crowded: BTreeSet<RunPlan>,
    /// The runs that wait for their next attempt.
    again: Vec<RunPlan>,
    /// The runs whose next attempt waits until the host is free.
    alone: Vec<RunPlan>,
    /// The last attempt of each run that is being repeated.
    pending: BTreeMap<RunPlan, Run>,
}

impl Planner<(RunPlan, Shortcuts)> for Paced<'_> {
    fn next(&mut self) -> Option<(RunPlan, Shortcuts)> {
        if !self.pace.has_room(self.running.len()) {
            return None;
        }
        let plan = self.next_plan()?;
        self.running.insert(plan.clone());
        if self.running.len() > 1 {
            self.crowded.extend(self.running.iter().cloned());
        }
        let shortcuts = self.planner.shortcuts(&plan);
        Some((plan, shortcuts))
    }

    fn record(&mut self, mut run: Run) -> anyhow::Result<()> {
        self.running.remove(&run.plan);
        self.alone.retain(|plan| *plan != run.plan);
        let was_crowded = self.crowded.remove(&run.plan);
        if let Some(earlier) = self.pending.remove(&run.plan) {
            if run.was_interrupted
                && !matches!(run.exit_code, ExitCode::Valid | ExitCode::Violation)
            {
                // An interrupted run does not count, but the attempt before it does.
                return self.planner.record(earlier);
            }
            run.earlier.splice(..0, earlier.into_attempts());
        }

        if self.planner.repeats_alone()
            && was_crowded
            && !run.was_interrupted
            && run.may_be_crowded_out()
        {
            self.pace.jobs = self.pace.jobs.min(self.running.len()).max(1);
            self.alone.push(run.plan.clone());
            self.pending.insert(run.plan.clone(), run);
            return Ok(());
        }

        let can_repeat = !run.was_interrupted
            && !self.runner.is_past_deadline()
            && run.result.as_ref().is_some_and(|result| may_repeat(&result.run_verdict));
        if run.is_unknown_on_slow_host() {
            // A slow disk, for example, shows in no measurement of `Capacity`.
            self.pace.jobs = self.pace.jobs.min(self.running.len() + 1);
        }
        if !run.is_unknown_on_slow_host() {
            self.pace.note_verdict();
        } else if !can_repeat {
            self.pace.slow_down();
        } else if self.pace.grant_repeat(run.plan.id()) && self.planner.needs_verdict(&run) {
            self.again.push(run.plan.clone());
            self.pending.insert(run.plan.clone(), run);
            return Ok(());
        }
        self.planner.record(run)
    }

    fn is_done(&self) -> bool {
        self.planner.is_done()
    }
}

impl<'a> Paced<'a> {
    fn new(planner: &'a mut dyn Planner, runner: &'a Runner, pace: Pace) -> Self {
        Self {
            planner,
            runner,
            pace,
            running: BTreeSet::new(),
            crowded: BTreeSet::new(),
            again: Vec::new(),
            alone: Vec::new(),
            pending: BTreeMap::new(),
        }
    }

    /// Runs that wait for a free host come last, so that they hold up no other. But after a run
    /// that failed, nothing else starts until its repetition shows whether any cluster can.
    fn next_plan(&mut self) -> Option<RunPlan> {
        self.alone.retain(|plan| self.planner.needs_verdict(&self.pending[plan]));
        if self.alone.iter().any(|plan| self.running.contains(plan)) {
            return None;
        }
        let has_failed_run = self.alone.iter().any(|plan| self.pending[plan].result.is_none());
        if !has_failed_run && let Some(plan) = self.again.pop().or_else(|| self.planner.next()) {
            return Some(plan);
        }
        self.alone.first().filter(|_| self.running.is_empty()).cloned()
    }
}

/// The number of parallel runs.
struct Pace {
    capacity: Option<Capacity>,
    jobs: usize,
    jobs_max: usize,
    /// How often runs were repeated although they ran alone, by their ids.
    repeats: BTreeMap<String, u32>,
}

impl Pace {
    fn new(jobs: usize) -> Self {
        Self { capacity: None, jobs, jobs_max: jobs, repeats: BTreeMap::new() }
    }

    fn has_room(&mut self, running: usize) -> bool {
        self.capacity.as_mut().is_none_or(|it| running < it.runs(running)) && running < self.jobs
    }

    /// Slows down, and returns whether to repeat a run for which the host was too slow. Other
    /// programs may have made it slow, so one that ran alone is repeated too, but not for ever.
    fn grant_repeat(&mut self, id: String) -> bool {
        if self.slow_down() {
            return true;
        }
        let repeats = self.repeats.entry(id).or_default();
        *repeats += 1;
        *repeats <= REPEATS_ALONE_MAX
    }

    /// Allows one parallel run less. Returns false if there is only one.
    fn slow_down(&mut self) -> bool {
        let can_slow = self.jobs > 1;
        self.jobs -= usize::from(can_slow);
        can_slow
    }

    /// Allows one more parallel run, because one could be checked.
    fn note_verdict(&mut self) {
        self.jobs = self.jobs_max.min(self.jobs + 1);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tokio_util::sync::CancellationToken;

    use super::*;

    impl Planner for Vec<Run> {
        fn next(&mut self) -> Option<RunPlan> {
            None
        }

        fn record(&mut self, run: Run) -> anyhow::Result<()> {
            self.push(run);
            Ok(())
        }
    }

    /// Returns a run on a slow host in which a check is unknown, or none.
    fn attempt(unknown: Option<&str>, was_interrupted: bool) -> Run {
        let verdict = if unknown.is_some() { "unknown" } else { "valid" };
        let checks = json!([
            { "name": unknown.unwrap_or("operations"), "verdict": verdict, "detail": "why" },
            { "name": "host", "verdict": "valid", "detail": "", "figures": { "lost_ns": 9 } },
        ]);
        let results =
            json!({ "verdict": verdict, "checks": checks, "faults": [], "operations": {} });
        let result = serde_json::from_value(json!({ "directory": "", "judgement": results })).ok();
        let exit_code = if unknown.is_some() { ExitCode::Undecided } else { ExitCode::Valid };
        let plan = RunPlan { workload: "w.yaml".into(), seed: 1, variant: Default::default() };
        let (took, earlier, directory, error) = Default::default();
        Run { plan, exit_code, took, earlier, directory, result, error, was_interrupted }
    }

    /// Returns the one run that the planner sees of some attempts.
    fn seen(attempts: Vec<Run>) -> Run {
        let mut seen = Vec::new();
        let runner = &Runner::new(Some(1), CancellationToken::new());
        let mut paced = Paced::new(&mut seen, runner, Pace::new(1));
        attempts.into_iter().for_each(|run| paced.record(run).unwrap());
        assert_eq!(seen.len(), 1);
        seen.remove(0)
    }

    #[test]
    fn every_attempt_reaches_the_planner_and_a_missed_deadline_is_not_repeated() {
        let lacking = || attempt(Some("operations"), false);
        let flaky = seen(vec![lacking(), lacking(), attempt(None, false)]);
        assert_eq!((flaky.exit_code, flaky.earlier.len()), (ExitCode::Valid, 2));
        assert_eq!(flaky.earlier[0].reason, "operations: why");
        assert_eq!(flaky.earlier[0].unknown_check.as_deref(), Some("operations"));
        assert_eq!(seen(vec![attempt(Some("recovery"), false)]).exit_code, ExitCode::Undecided);
        assert!(!seen(vec![lacking(), attempt(Some("run-complete"), true)]).was_interrupted);
    }

    /// Plans the seeds 1 to 3, and repeats runs alone.
    struct Gate {
        seeds: std::ops::RangeInclusive<u64>,
        seen: Vec<Run>,
    }

    impl Planner for Gate {
        fn next(&mut self) -> Option<RunPlan> {
            Some(RunPlan { seed: self.seeds.next()?, ..attempt(None, false).plan })
        }

        fn record(&mut self, run: Run) -> anyhow::Result<()> {
            self.seen.push(run);
            Ok(())
        }

        fn repeats_alone(&self) -> bool {
            true
        }
    }

    /// Lets the first attempt of seed 1 end like this, and all others pass. Two runs fit on the
    /// host. Returns which seeds were running after each start.
    fn starts_after(first: Run) -> Vec<Vec<u64>> {
        let mut gate = Gate { seeds: 1..=3, seen: Vec::new() };
        let runner = &Runner::new(Some(2), CancellationToken::new());
        let mut paced = Paced::new(&mut gate, runner, Pace::new(2));
        let mut first = Some(first);
        let mut starts = Vec::new();
        loop {
            while paced.next().is_some() {
                starts.push(Vec::from_iter(paced.running.iter().map(|plan| plan.seed)));
            }
            let Some(plan) = paced.running.first().cloned() else { break };
            let run = first.take().unwrap_or_else(|| attempt(None, false));
            paced.record(Run { plan, ..run }).unwrap();
        }
        assert_eq!(gate.seen.len(), 3);
        starts
    }

    #[test]
    fn crowded_run_of_a_gate_is_repeated_alone_and_a_failed_one_first() {
        let lacking = attempt(Some("operations"), false);
        assert_eq!(starts_after(lacking), [&[1][..], &[1, 2], &[3], &[1]]);
        let failed = Run { result: None, exit_code: ExitCode::RunFailed, ..attempt(None, false) };
        assert_eq!(starts_after(failed), [&[1][..], &[1, 2], &[1], &[3]]);
        let doubtful = attempt(Some("recovery"), false);
        assert_eq!(starts_after(doubtful), [&[1][..], &[1, 2], &[3]]);
    }

    #[test]
    fn run_with_a_write_outage_is_not_repeated() {
        let mut run = attempt(Some("warnings"), false);
        let outage = json!([{ "name": "write-outage", "message": "", "advice": "" }]);
        run.result.as_mut().unwrap().run_verdict.warnings = serde_json::from_value(outage).unwrap();
        assert_eq!(seen(vec![run]).exit_code, ExitCode::Undecided);
    }

    #[test]
    fn slow_host_gets_fewer_jobs_until_it_keeps_up() {
        let mut pace = Pace::new(3);
        assert!(pace.slow_down() && pace.slow_down());
        assert!(!pace.slow_down(), "one job always remains");
        pace.note_verdict();
        assert_eq!(pace.jobs, 2);
        (0..3).for_each(|_| pace.note_verdict());
        assert_eq!(pace.jobs, 3);
    }

    #[test]
    fn run_that_ran_alone_on_a_slow_host_is_repeated_twice() {
        let mut pace = Pace::new(1);
        assert_eq!([(); 3].map(|()| pace.grant_repeat("a".into())), [true, true, false]);
        assert!(pace.grant_repeat("b".into()));
    }
}

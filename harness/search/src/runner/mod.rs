//! Executes many runs in parallel.
//!
//! A `Planner` chooses the runs and sees each result. The [`Runner`] executes them until the plan
//! is exhausted, the deadline passes or the user interrupts it. A planner that can be resumed
//! keeps its results in an [`Archive`], and one that users watch reports to a `Progress`.
//!
//! A run is usually a child process ([`RunPlan`]), so nothing here knows of systems or faults.

mod archive;
mod capacity;
mod conclusion;
mod log;
mod ordered;
mod pace;
mod plan;
mod process;
mod progress;

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use anyhow::Context;
use faultline_base::console::err;
use faultline_os::resources::Shortage;
use faultline_spec::workload::{LinkKind, Workload};
use tokio_util::sync::CancellationToken;

pub use archive::{Archive, Contents, FINDINGS, Owner, RUNS};
pub(crate) use archive::{DATA, copy_runs};
pub(crate) use conclusion::exit_code_number;
pub use conclusion::may_repeat;
pub(crate) use log::Log;
pub use plan::{Build, RunPlan, Variant};
pub(crate) use process::Shortcuts;
pub use process::{Attempt, MESSAGES, Run, RunResult};
pub(crate) use progress::Progress;

/// Even a cluster that only waits has threads, sockets and mounts.
const JOBS_PER_CPU_MAX: usize = 16;

/// Chooses the runs to execute.
pub(crate) trait Planner<Plan = RunPlan, Output = Run> {
    /// Returns a run that can start now. The runner asks again after every result and every
    /// second, and ends when there is none and none is in progress.
    fn next(&mut self) -> Option<Plan>;

    /// Takes the result of a run, also of one that was interrupted. An error stops the runner.
    fn record(&mut self, output: Output) -> anyhow::Result<()>;

    /// Whether a run that lacked evidence on a slow host is worth repeating.
    fn needs_verdict(&self, _: &Output) -> bool {
        true
    }

    /// Whether a run that others may have kept from its verdict is repeated without any beside it.
    fn repeats_alone(&self) -> bool {
        false
    }

    /// Returns the work that a run may leave out.
    fn shortcuts(&self, _: &Plan) -> Shortcuts {
        Shortcuts::default()
    }

    /// Whether to interrupt the runs in progress, and start no more.
    fn is_done(&self) -> bool {
        false
    }
}

/// Returns how many runs of a workload may be parallel, if that does not depend on the host. A
/// single node without namespaces may listen on 0.0.0.0, where they would collide, and an existing
/// cluster exists only once.
pub fn default_jobs(workload: &Workload) -> Option<usize> {
    let system = &workload.system;
    let may_collide = system.links == Some(LinkKind::Loopback) && system.node_names().len() == 1;
    (may_collide || system.is_existing_cluster()).then_some(1)
}

/// The limits within which runs are executed.
#[derive(Clone, Debug)]
pub struct Runner {
    /// The maximum number of parallel runs.
    pub(crate) jobs: usize,
    /// Whether to start only as many as the measured host has room for.
    pub(crate) fits_host: bool,
    /// No run starts after this time.
    pub(crate) deadline: Option<Instant>,
    /// Runs still in progress at this time are interrupted.
    pub(crate) cutoff: Option<Instant>,
    /// Interrupts the runs in progress, and starts no more.
    pub(crate) stop: CancellationToken,
}

impl Runner {
    /// Returns a runner without a time limit. `jobs` defaults to the number of CPUs.
    pub fn new(jobs: Option<usize>, stop: CancellationToken) -> Self {
        Self {
            jobs: jobs.unwrap_or_else(cpus),
            fits_host: false,
            deadline: None,
            cutoff: None,
            stop,
        }
    }

    /// Returns a runner that chooses the number of parallel runs from what they use of the host.
    pub fn fitting_host(stop: CancellationToken) -> Self {
        Self { fits_host: true, ..Self::new(Some(JOBS_PER_CPU_MAX * cpus()), stop) }
    }

    /// Executes the runs of a planner, and blocks until all have ended. Returns the first error.
    ///
    /// Each run has its own thread, because the kernel ends a child process with the thread that
    /// started it.
    fn run<Plan: Send, Output: Send>(
        &self,
        planner: &mut impl Planner<Plan, Output>,
        execute: impl Fn(Plan, &CancellationToken) -> anyhow::Result<Output> + Sync,
    ) -> anyhow::Result<()> {
        let stop = &self.stop.child_token();
        let execute = &execute;
        let (sender, outputs) = channel();
        let mut running = 0;
        let mut result = Ok(());
        std::thread::scope(|scope| {
            let _interrupts_on_panic = stop.clone().drop_guard();
            loop {
                // Start runs while there is room. Their panics are passed on to this thread.
                while running < self.jobs && !stop.is_cancelled() && !self.is_past_deadline() {
                    let Some(plan) = planner.next() else { break };
                    let sender = sender.clone();
                    let job = move || execute(plan, stop);
                    let report = move || drop(sender.send(catch_unwind(AssertUnwindSafe(job))));
                    match std::thread::Builder::new().spawn_scoped(scope, report) {
                        Ok(_) => running += 1,
                        Err(error) => {
                            result = Err(error).context(Shortage::Processes { left: 0 });
                            stop.cancel();
                        }
                    }
                }
                if running == 0 {
                    return result;
                }

                // Record the next result.
                let Some(output) = self.wait(&outputs, stop) else { continue };
                let output = output.unwrap_or_else(|panic| resume_unwind(panic));
                running -= 1;
                // Runs that end after an error are still recorded.
                let recorded = output.and_then(|output| planner.record(output));
                result = result.and(recorded);
                if result.is_err() || planner.is_done() {
                    stop.cancel();
                }
            }
        })
    }

    fn is_past_deadline(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Waits a moment for the next run to end, and enforces the cutoff.
    fn wait<T>(&self, outputs: &Receiver<T>, stop: &CancellationToken) -> Option<T> {
        if !stop.is_cancelled() && self.cutoff.is_some_and(|cutoff| Instant::now() >= cutoff) {
            err!(
                "faultline: --time has expired: runs in progress are interrupted, and count only if they fail"
            );
            stop.cancel();
        }
        outputs.recv_timeout(Duration::from_secs(1)).ok()
    }
}

fn cpus() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans the successor of each result, and stops at 3.
    struct Chain {
        planned: Vec<u32>,
        seen: Vec<u32>,
    }

    impl Planner<u32, u32> for Chain {
        fn next(&mut self) -> Option<u32> {
            self.planned.pop()
        }

        fn record(&mut self, number: u32) -> anyhow::Result<()> {
            self.seen.push(number);
            self.planned.push(number + 1);
            Ok(())
        }

        fn is_done(&self) -> bool {
            self.seen.contains(&3)
        }
    }

    /// Returns the results of a chain. Run 0 lasts until it is interrupted.
    fn seen(runner: &Runner, planned: &[u32]) -> Vec<u32> {
        let mut chain = Chain { planned: planned.into(), seen: Vec::new() };
        let execute = |number, stop: &CancellationToken| {
            while number == 0 && !stop.is_cancelled() {
                std::thread::yield_now();
            }
            Ok(number)
        };
        runner.run(&mut chain, execute).unwrap();
        chain.seen
    }

    #[test]
    fn planner_extends_and_stops_the_plan_and_sees_interrupted_runs() {
        let runner = Runner::new(Some(2), CancellationToken::new());
        assert_eq!(seen(&runner, &[0, 1]), [1, 2, 3, 0]);
        assert!(!runner.stop.is_cancelled());
    }

    #[test]
    fn deadline_starts_no_run_and_cutoff_interrupts_them() {
        let runner = Runner::new(Some(1), CancellationToken::new());
        let now = Some(Instant::now());
        assert!(seen(&Runner { deadline: now, ..runner.clone() }, &[1]).is_empty());
        assert_eq!(seen(&Runner { cutoff: now, ..runner }, &[0]), [0]);
    }
}

//! CPU starvation by stopping and continuing a process.

use std::time::Duration;

use rustix::process::Signal;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::control::Control;

/// Pause between two looks at the state of the process, shorter than any stop.
const STOP_POLL: Duration = Duration::from_millis(1);

/// The CPU starvation of a process. The process is resumed when this is dropped.
#[derive(Debug)]
pub(super) struct Starvation {
    control: Control,
    stop: CancellationToken,
    task: Option<JoinHandle<Starved>>,
}

/// What CPU starvation did to a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Starved {
    /// The number of stops.
    pub(crate) stops: u64,
    /// The number of stops that the kernel confirmed.
    pub(crate) stops_seen: u64,
    /// The duration of the starvation.
    pub(crate) wall: Duration,
    /// The CPU time that the process used meanwhile.
    pub cpu: Duration,
}

impl Starvation {
    /// Begins to starve a process, which may run during `fraction` of each cycle.
    pub(super) fn start(control: &Control, fraction: f64, cycle: Duration) -> Self {
        let stop = CancellationToken::new();
        let running = cycle.mul_f64(fraction);
        let stopped_for = cycle.saturating_sub(running);
        let task = tokio::spawn(starve(control.clone(), running, stopped_for, stop.clone()));
        Self { control: control.clone(), stop, task: Some(task) }
    }

    /// Ends the starvation. Returns once the kernel no longer shows the process stopped.
    pub(super) async fn end(mut self) -> anyhow::Result<Starved> {
        self.stop.cancel();
        let starved = match self.task.take() {
            Some(task) => task.await?,
            None => Starved::default(),
        };
        self.control.signal(Signal::CONT);
        self.control.wait_for_state(|state| state != 'T', "continued").await?;
        Ok(starved)
    }
}

impl Drop for Starvation {
    fn drop(&mut self) {
        if let Some(task) = &self.task {
            task.abort();
            self.control.signal(Signal::CONT);
        }
    }
}

/// Stops and resumes a process in turns, until `stop` is cancelled or the process ends.
async fn starve(
    control: Control,
    running: Duration,
    stopped_for: Duration,
    stop: CancellationToken,
) -> Starved {
    let begin = Instant::now();
    let used = control.cpu_time().unwrap_or_default();
    let mut starved = Starved::default();
    while !stop.is_cancelled() && control.state().is_some() {
        control.signal(Signal::STOP);
        starved.stops += 1;
        let end = Instant::now() + stopped_for;
        if stopped(&control, end).await {
            starved.stops_seen += 1;
        }
        sleep_until(end, &stop).await;
        // Read while the process is stopped and uses no CPU time.
        starved.cpu = control.cpu_time().unwrap_or_default().saturating_sub(used);
        starved.wall = begin.elapsed();
        control.signal(Signal::CONT);
        sleep_until(Instant::now() + running, &stop).await;
    }
    starved
}

/// Whether the kernel confirms the stop before `end`.
async fn stopped(control: &Control, end: Instant) -> bool {
    // A clock fault leaves a process traced, and a stopped tracee shows `t`.
    let is_stopped = || matches!(control.state(), Some('T' | 't'));
    while Instant::now() < end {
        if is_stopped() {
            return true;
        }
        tokio::time::sleep(STOP_POLL).await;
    }
    is_stopped()
}

async fn sleep_until(moment: Instant, stop: &CancellationToken) {
    tokio::select! {
        biased; // A simulation has to repeat itself.
        () = tokio::time::sleep_until(moment) => {}
        () = stop.cancelled() => {}
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use faultline_os::ledger::Ledger;
    use faultline_os::processes::{Family, kernel};

    use super::*;

    #[tokio::test]
    async fn starved_process_is_stopped_repeatedly_and_resumed_at_the_end() {
        use std::os::unix::process::CommandExt;
        let mut command = std::process::Command::new("sh");
        let mut child =
            command.args(["-c", "while :; do :; done & wait"]).process_group(0).spawn().unwrap();
        let cycle = Duration::from_millis(100);
        let directory = tempfile::tempdir().unwrap();
        let ledger = Arc::new(Ledger::create(directory.path()).unwrap());
        let family = Family::default();
        family.add(child.id(), child.id());
        let pid = loop {
            if let Some(pid) = family.pids().first() {
                break *pid;
            }
        };
        let starving = Starvation::start(&Control::Kernel(pid, ledger, family), 0.1, cycle);
        for is_stopped in [true, false, true] {
            while (kernel::state(pid) == Some('T')) != is_stopped {
                tokio::time::sleep(STOP_POLL).await;
            }
        }
        let starved = starving.end().await.unwrap();
        let state = kernel::state(pid);
        kernel::signal_group(child.id(), Signal::KILL);
        child.wait().unwrap();
        assert!(starved.stops >= 2 && starved.stops_seen >= 1, "{starved:?}");
        assert_ne!(state, Some('T'));
    }
}

//! Collects the evidence of work after the heal, and lets the drivers go on until it suffices.

use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

use checker::properties::commands::{End, Execution, missing_work};
use tokio::time::{Instant, sleep};

use super::connections::Connections;
use super::responses::Responses;
use super::writes::Writes;
use super::{PAUSE, SuiteRunner};

impl SuiteRunner {
    /// Lets the drivers go on until they have shown work, or have had `patience` and a full
    /// execution for that.
    pub(crate) async fn await_work(&self, patience: Duration) {
        // Only now, because readiness probes open connections too, and a recovery writes files.
        self.writes.iter().for_each(Writes::note_start_of_work);
        self.listen(true);
        self.healed.get_or_init(|| (self.now(), Connections::of(&self.suite)));
        let (deadline, began) = (self.recorder.slow.deadline(patience), Instant::now());
        while self.awaits_drivers()
            && (self.lacks_work() || self.is_refused() || self.missing_effect().is_some())
            && !(deadline.has_passed() && self.has_tried_all())
            && began.elapsed() < patience.max(2 * self.timeout)
            && !self.drivers.kill.is_cancelled()
        {
            sleep(PAUSE).await;
        }
        // A rare request that failed later would have no time to succeed.
        if !self.outline.is_singleton {
            self.responses().close();
        }
    }

    /// Records a doubt if the drivers, which have ended, had no effect on the nodes.
    pub(super) fn doubt_unless_effective(&self) {
        self.writes.iter().for_each(Writes::note_end_of_work);
        if !self.outline.is_singleton && self.is_refused() {
            self.doubt(
                "after the heal, every TCP connection that the commands tried to open failed",
            );
        } else if let Some(missing) = self.missing_effect() {
            self.doubt(&format!("{missing} (`ok_output` can define what counts as work)"));
        }
    }

    /// Notes what an execution has shown, before its output is dropped.
    pub(super) fn note_end(&self, execution: &Execution) {
        let is_driver = execution.f == "driver";
        if is_driver && execution.end == End::Ok && self.recorder.first_fault().is_none() {
            self.writes.iter().for_each(Writes::note_early_success);
        }
        let is_repeated = is_driver || execution.f == "anytime" && !self.outline.has_drivers;
        let is_late = |(healed, _): &(u64, _)| execution.began >= *healed;
        let counts = self.outline.is_singleton || self.healed.get().is_some_and(is_late);
        let prints = execution.end == End::Ok && !execution.output.trim().is_empty();
        let asserts = !execution.held.is_empty() || !execution.reached.is_empty();
        self.has_reported.fetch_or(is_repeated && counts && (prints || asserts), Ordering::SeqCst);
    }

    pub(super) async fn keep_sampling(self: Arc<Self>) {
        loop {
            sleep(PAUSE).await;
            self.sample_responses();
        }
    }

    pub(super) fn lacks_work(&self) -> bool {
        let first_fault = self.recorder.first_fault();
        self.healed.get().is_none_or(|(healed, _)| {
            missing_work(&self.outline, &self.journal().executions, first_fault, *healed).is_some()
        })
    }

    /// Whether every repeated command has had a whole execution since the heal, or has no node.
    fn has_tried_all(&self) -> bool {
        let healed = self.healed.get().map_or(0, |(healed, _)| *healed);
        self.suite.commands.iter().filter(|it| it.prefix.meets_faults()).all(|command| {
            let is_down = |node: &String| self.hosts.running(node).is_none();
            let is_try = |it: &Execution| it.began >= healed && it.command == command.name;
            !command.nodes.is_empty() && command.nodes.iter().all(is_down)
                || self.journal().executions.iter().rev().any(is_try)
        })
    }

    fn is_refused(&self) -> bool {
        let healed = self.healed.get().filter(|_| !self.outline.has_ok_output);
        healed.is_some_and(|(_, earlier)| Connections::of(&self.suite).all_failed_since(*earlier))
    }

    /// Says what the responses of the nodes or their files lack to show work.
    fn missing_effect(&self) -> Option<String> {
        let writes = self.writes.as_ref()?;
        self.sample_responses();
        let rejection = self.responses().rejection(self.is_silent());
        rejection.or_else(|| writes.missing(self.has_server()))
    }

    /// Whether the drivers have shown nothing but exit codes since the heal.
    pub(super) fn is_silent(&self) -> bool {
        !self.has_reported.load(Ordering::SeqCst)
    }

    pub(super) fn listen(&self, is_healed: bool) {
        if self.writes.is_some() {
            self.responses().listen(&self.suite, is_healed);
        }
    }

    fn sample_responses(&self) {
        self.responses().sample(|| self.recorder.first_fault().is_some());
    }

    pub(super) fn responses(&self) -> MutexGuard<'_, Responses> {
        self.responses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn has_server(&self) -> bool {
        self.healed.get().is_some_and(|(_, connections)| connections.attempted > 0)
    }
}

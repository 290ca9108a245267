//! Collects the evidence of work after the heal, and lets the drivers go on until it suffices.

use std::collections::BTreeSet;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

use checker::properties::commands::{Execution, missing_work};
use tokio::time::{Instant, sleep};

use super::connections::Connections;
use super::responses::{REPEATED, Responses};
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
        let mut had_enough = false;
        while self.awaits_drivers() {
            self.sample_responses();
            let has_enough = self.has_evidence();
            // Twice, because a response counts when it has stopped growing.
            if std::mem::replace(&mut had_enough, has_enough) && has_enough {
                // A rare request that failed later would have no time to succeed.
                return self.responses().close();
            }
            let had_their_time = deadline.has_passed() && self.has_tried_all();
            let is_overdue = began.elapsed() >= patience.max(2 * self.timeout);
            if had_their_time || is_overdue || self.drivers.kill.is_cancelled() {
                return;
            }
            sleep(PAUSE).await;
        }
    }

    /// Records a doubt if the drivers, which have ended, had no effect on the nodes.
    pub(super) fn doubt_unless_effective(&self) {
        self.writes.iter().for_each(Writes::note_end_of_work);
        (0..2).for_each(|_| self.sample_responses());
        let has_connected = self.has_connected();
        self.responses().is_opaque |= !has_connected;
        if !self.outline.is_singleton && self.is_refused() {
            self.doubt(
                "after the heal, every TCP connection that the commands tried to open failed",
            );
        } else if let Some(missing) = self.missing_effect(REPEATED) {
            self.doubt(&format!("{missing} (`ok_output` can define what counts as work)"));
        }
    }

    pub(super) async fn keep_sampling(self: Arc<Self>) {
        loop {
            sleep(PAUSE).await;
            self.sample_responses();
        }
    }

    fn sample_responses(&self) {
        self.responses().sample(|| self.recorder.first_fault().is_some());
    }

    fn has_evidence(&self) -> bool {
        let lacks_responses = self.responses().are_incomplete();
        let is_idle = lacks_responses || self.lacks_work() || self.is_refused();
        !is_idle && self.missing_effect(1).is_none()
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

    /// Whether most drivers since the heal can have opened a connection. Otherwise the responses
    /// were those to another process.
    fn has_connected(&self) -> bool {
        let Some((healed, earlier)) = self.healed.get() else { return false };
        let earlier = if self.outline.is_singleton { 0 } else { earlier.attempted };
        let opened = Connections::of(&self.suite).attempted.saturating_sub(earlier);
        let is_late = |it: &&Execution| it.began >= *healed && it.f == "driver";
        2 * opened > self.journal().executions.iter().filter(is_late).count() as u64
    }

    fn is_refused(&self) -> bool {
        let healed = self.healed.get().filter(|_| !self.outline.has_ok_output);
        healed.is_some_and(|(_, earlier)| Connections::of(&self.suite).all_failed_since(*earlier))
    }

    /// Says what the responses of the nodes or their files lack to show work. Requests count
    /// if they were sent so many `times`.
    fn missing_effect(&self, times: usize) -> Option<String> {
        let writes = self.writes.as_ref()?;
        let rejection = self.responses().rejection(times);
        rejection.or_else(|| writes.missing(self.has_server()))
    }

    /// Returns the names of the commands whose successes count as work.
    pub(super) fn drivers(&self) -> impl Iterator<Item = &String> {
        let f = if self.outline.has_drivers { "driver" } else { "anytime" };
        self.suite.commands.iter().filter(move |it| it.prefix.f() == f).map(|it| &it.name)
    }

    /// Whether the drivers have reached the assertions that define their work: a required one, or
    /// each Sometimes that is false without a cluster. An Always holds over zero writes too.
    pub(super) fn has_reached_goals(&self, controls: &[Execution]) -> bool {
        let (healed, journal) = (self.healed.get().map_or(0, |it| it.0), self.journal());
        let is_driver = |it: &&Execution| self.drivers().any(|name| *name == it.command);
        let vacuous = BTreeSet::from_iter(controls.iter().flat_map(|it| &it.reached));
        let late = journal.executions.iter().filter(is_driver);
        let late = late.filter(|it| it.began >= healed || self.outline.is_singleton);
        let reached = &BTreeSet::from_iter(late.flat_map(|it| &it.reached)) - &vacuous;
        let missed = controls.iter().filter(is_driver).flat_map(|it| &it.missed);
        let goals = &BTreeSet::from_iter(missed) - &vacuous;
        // An SDK reports only the first success of a process, which may be before the faults.
        let has_goals = !goals.is_empty() && !self.outline.is_singleton;
        has_goals && goals.is_subset(&reached)
            || self.outline.required.iter().any(|it| reached.contains(it))
    }

    pub(super) fn listen(&self, is_healed: bool) {
        if self.writes.is_some() {
            self.responses().listen(&self.suite, is_healed);
        }
    }

    pub(super) fn responses(&self) -> MutexGuard<'_, Responses> {
        self.responses.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn has_server(&self) -> bool {
        self.healed.get().is_some_and(|(_, connections)| connections.attempted > 0)
    }
}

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
        if !self.outline.is_singleton {
            self.writes.iter().for_each(Writes::note_start_of_work);
        }
        self.listen(true);
        self.healed.get_or_init(|| (self.now(), Connections::of(&self.suite)));
        let (deadline, began) = (self.recorder.slow.deadline(patience), Instant::now());
        let mut had_enough = false;
        while self.awaits_drivers() {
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
        let needs_goals = self.writes.is_some() && self.responses().doubt().is_some();
        let lacks_goals =
            needs_goals && !self.outline.required.is_empty() && !self.has_reached_goals(&[]);
        let is_idle = lacks_responses || lacks_goals || self.lacks_work() || self.is_refused();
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

    /// Whether drivers have reached the Sometimes and Reachable assertions that `require` names
    /// since the heal, apart from those that the controls reach too. Only the user knows which
    /// show work: others may be about a connection, and an Always holds over zero writes.
    pub(super) fn has_reached_goals(&self, controls: &[Execution]) -> bool {
        let (ever, late) = (self.reached(0, controls), self.reached_since_heal(controls));
        let mut goals = self.outline.required.intersection(&ever).peekable();
        goals.peek().is_some() && goals.all(|it| late.contains(it))
    }

    pub(super) fn reached_since_heal(&self, controls: &[Execution]) -> BTreeSet<String> {
        self.reached(self.healed.get().map_or(u64::MAX, |it| it.0), controls)
    }

    /// Returns the assertions that drivers reached, and no control. An SDK reports only the first
    /// time in a process, so one that began earlier does not count.
    fn reached(&self, since: u64, controls: &[Execution]) -> BTreeSet<String> {
        let journal = self.journal();
        let own = journal.executions.iter().filter(|it| it.began >= since && self.is_driver(it));
        let reached = BTreeSet::from_iter(own.flat_map(|it| &it.reached));
        let is_vacuous = |message| controls.iter().any(|it| it.reached.contains(message));
        reached.into_iter().filter(|it| !is_vacuous(*it)).cloned().collect()
    }

    pub(super) fn is_driver(&self, execution: &Execution) -> bool {
        self.drivers().any(|name| *name == execution.command)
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

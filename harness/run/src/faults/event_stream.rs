//! Waits for the events that trigger faults.

use std::sync::Arc;

use faultline_base::recorder::WriteCount;
use faultline_net::{LinkName, MessageWatch, Occurrence};
use faultline_os::disk::Breakpoint;
use faultline_spec::workload::{MessageEvent, Served, Trigger};

use super::events::{Events, LOOK};
use crate::cluster::LogWatch;

/// The occurrences of an event, one after the other. Events are counted between two waits as well,
/// so none is missed while the faults of a rule are active.
pub(super) struct EventStream {
    events: Events,
    trigger: Trigger,
    seed: u64,
    /// How many leaders, operations or requests there had been at the last event.
    counted: u64,
    /// The links on which messages are counted, and what counts them.
    watch: Option<(Vec<LinkName>, MessageWatch)>,
    /// None while the target of the event means no node.
    probe: Option<Probe>,
}

/// Detects an event of the clients or of a process.
#[derive(Clone)]
enum Probe {
    Writes(Arc<WriteCount>, u64),
    Log(Arc<LogWatch>),
    File(Arc<Breakpoint>),
}

/// The arrival of an event.
#[derive(Debug, Default)]
pub(super) struct Arrival {
    /// Whether it had come before anybody waited for it.
    pub(super) was_pending: bool,
    /// How many such events came besides, since the last one that was taken.
    pub(super) skipped: u64,
    /// The file operation that waits until this is dropped.
    pub(super) _held: Option<Arc<Breakpoint>>,
}

impl EventStream {
    /// Counts from now on.
    pub(super) fn new(events: Events, trigger: Trigger, seed: u64) -> Self {
        let counted = match &trigger {
            Trigger::Leader(_) => events.leaders(),
            Trigger::Operations(_) => events.recorder.completed(),
            Trigger::Requests(_) => events.requests().ended,
            _ => 0,
        };
        let mut stream = Self { events, trigger, seed, counted, watch: None, probe: None };
        stream.probe = stream.new_probe();
        stream
    }

    /// Counts from when there had been so many.
    pub(super) fn since(self, counted: u64) -> Self {
        Self { counted, ..self }
    }

    /// The event.
    pub(super) fn trigger(&self) -> &Trigger {
        &self.trigger
    }

    /// Waits for the next event.
    pub(super) async fn next(&mut self) -> Arrival {
        match self.trigger.clone() {
            Trigger::Leader(_) => self.count(1, Events::leaders).await,
            Trigger::Operations(each) => {
                self.count(each, |events| events.recorder.completed()).await
            }
            Trigger::Requests(each) => self.count(each, |events| events.requests().begun).await,
            Trigger::Message(event) => self.message(&event).await,
            Trigger::Served(_) | Trigger::Log(_) | Trigger::File(_) => self.probed().await,
            // These are states and not events: what matters is whether they hold now.
            Trigger::Behind(behind) => {
                self.events.behind(&behind, self.seed).await;
                Arrival::default()
            }
            Trigger::CaughtUp(caught_up) => {
                self.events.caught_up(&caught_up.node, self.seed).await;
                Arrival::default()
            }
            Trigger::Ready(target) => {
                self.events.ready(&target, self.seed).await;
                Arrival::default()
            }
        }
    }

    /// Starts to detect the event. Returns `None` if it needs no probe, or its target is no node.
    fn new_probe(&self) -> Option<Probe> {
        let events = &self.events;
        let seed = self.seed;
        match &self.trigger {
            Trigger::Served(Served { writes, without }) => {
                let without = match without {
                    Some(target) => Some(events.node(target, seed)?),
                    None => None,
                };
                Some(Probe::Writes(events.recorder.count_writes(without), *writes))
            }
            Trigger::Log(event) => {
                let nodes = Some(events.nodes(&event.node, seed)).filter(|it| !it.is_empty())?;
                Some(Probe::Log(events.log_watches.add(nodes, event.regex().ok()?)))
            }
            Trigger::File(event) => {
                let calls = events.file_calls.get(&events.node(&event.node, seed)?)?;
                Some(Probe::File(calls.break_at(event)))
            }
            _ => None,
        }
    }

    /// Waits for an event that a probe detects, and starts anew whenever its target may change.
    async fn probed(&mut self) -> Arrival {
        let depends = self.trigger.targets().iter().any(|(_, target)| target.depends_on_leader());
        let observer = self.events.observer.clone();
        loop {
            tokio::select! {
                biased; // A simulation has to repeat itself.
                arrival = self.detected() => return arrival,
                // The target now means another node.
                () = observer.another_leader(), if depends => {
                    self.probe = None;
                    self.counted = 0;
                }
            }
        }
    }

    /// Waits until the probe detects the event. Creates the probe as soon as its target is known.
    async fn detected(&mut self) -> Arrival {
        loop {
            self.probe = self.probe.take().or_else(|| self.new_probe());
            match self.probe.clone() {
                Some(Probe::Writes(writes, each)) => {
                    let goal = self.counted.saturating_add(each);
                    let was_pending = writes.get() >= goal;
                    writes.reaches(goal).await;
                    return Arrival { was_pending, ..self.count(each, |_| writes.get()).await };
                }
                Some(Probe::Log(lines)) => return self.count(1, |_| lines.count()).await,
                Some(Probe::File(breakpoint)) if breakpoint.is_hit() => {
                    self.probe = None;
                    return Arrival { _held: Some(breakpoint), ..Arrival::default() };
                }
                Some(Probe::File(_)) | None => tokio::time::sleep(LOOK).await,
            }
        }
    }

    /// Waits until a counter has grown by `each` since the last event.
    async fn count(&mut self, each: u64, counter: impl Fn(&Events) -> u64) -> Arrival {
        let goal = self.counted.saturating_add(each);
        let was_pending = counter(&self.events) >= goal;
        while counter(&self.events) < goal {
            tokio::time::sleep(LOOK).await;
        }
        // Several events may have come since the last wait. All but one count as skipped.
        let came = (counter(&self.events).max(goal) - self.counted) / each.max(1);
        self.counted = self.counted.saturating_add(came * each);
        Arrival { was_pending, skipped: came - 1, _held: None }
    }

    /// Waits for a message. Never returns if messages are not read.
    async fn message(&mut self, event: &MessageEvent) -> Arrival {
        let Some(messages) = self.events.messages.clone() else {
            return std::future::pending().await;
        };
        let which = Occurrence { kinds: event.kinds.clone(), nth: event.nth.unwrap_or(1) };
        let pending = self.watch.as_mut().map_or(0, |(_, watch)| watch.take_seen());
        if let Some(skipped) = pending.checked_sub(1) {
            return Arrival { was_pending: true, skipped, _held: None };
        }
        loop {
            // Who leads may change while we wait; then other links are selected.
            let links = self.events.links(&event.from, &event.to, self.seed);
            if links.is_empty() {
                // No node has the role now.
                self.watch = None;
                tokio::time::sleep(LOOK).await;
                continue;
            }
            if self.watch.as_ref().is_none_or(|(watched, _)| *watched != links) {
                self.watch = Some((links.clone(), messages.watch(&links, &which)));
            }
            let Some((_, watch)) = &mut self.watch else { continue };
            let depends = [&event.from, &event.to].iter().any(|end| end.depends_on_leader());
            tokio::select! {
                biased; // A simulation has to repeat itself.
                _ = watch.seen() => return Arrival::default(),
                () = self.events.observer.another_leader(), if depends => {}
            }
        }
    }
}

//! Applies message faults on one directed link. Pure: it selects messages by kind and leaves the
//! decisions to the engine that all links share.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::time::Duration;

use faultline_spec::workload::{Distribution, MessageKind, Messages};
use serde::Serialize;

use super::{LateMessage, Message};
use crate::engine::{
    Class, Concern, Counters, CutMode, Delay, Gone, Impairment, Item, Link, Loss, Reorder, Rule,
    Tally,
};

/// Selects the messages that a watch waits for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Occurrence {
    /// Their kinds. Empty selects all kinds.
    pub kinds: Vec<MessageKind>,
    /// Only every `nth` of these messages counts.
    pub nth: u64,
}

/// The effects of a fault on the messages of one link. They are the evidence that the fault worked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct MessageCounters {
    #[serde(flatten)]
    pub counters: Counters,
    /// The number of messages that the fault affected, by kind.
    pub touched: BTreeMap<Class, u64>,
}

impl MessageCounters {
    /// Returns how many messages the fault affected.
    pub fn total(&self) -> u64 {
        self.touched.values().sum()
    }
}

/// A subscription to certain messages on a link.
#[derive(Debug)]
struct Watch {
    id: u64,
    which: Occurrence,
    /// The number of selected messages so far.
    seen: u64,
}

/// One directed link between two nodes, at the level of messages.
#[derive(Debug)]
pub(super) struct MessageLink {
    engine: Link<LateMessage>,
    watches: Vec<Watch>,
}

impl MessageLink {
    /// Creates a link without faults.
    pub(super) fn new(seed: u64, from: &str, to: &str) -> Self {
        let engine = Link::new(seed, &format!("messages {from}"), to);
        Self { engine, watches: Vec::new() }
    }

    pub(super) fn begin(&mut self, fault: &str, messages: &Messages, now: Duration) {
        let concern = concern(messages);
        let rule = rule(messages);
        self.engine.begin_for(concern, fault, rule, now);
    }

    /// Ends a fault and returns its counters. Held messages are due now; delayed messages stay
    /// delayed.
    pub(super) fn end(&mut self, fault: &str, now: Duration) -> Option<MessageCounters> {
        let Tally { counters, by_class, .. } = self.engine.end(fault, now)?;
        Some(MessageCounters { counters, touched: by_class })
    }

    /// Adds a watch for certain messages.
    pub(super) fn watch(&mut self, id: u64, which: Occurrence) {
        self.watches.push(Watch { id, which, seen: 0 });
    }

    pub(super) fn unwatch(&mut self, id: u64) {
        self.watches.retain(|watch| watch.id != id);
    }

    /// Applies the active faults to a message that was sent. Returns whether it passes now, and its
    /// fate in one word, unless nothing happened to it.
    pub(super) fn arrive(
        &mut self,
        message: &Message,
        frame: &[u8],
        now: Duration,
    ) -> (Result<(), Gone>, Option<&'static str>) {
        let bytes = frame.len();
        let class = message.kind.name();
        let item = Item { bytes, data: bytes, ecn: 0, class, single: message.single, ports: None };
        let keep = || LateMessage { message: message.clone(), frame: frame.to_vec(), sent: now };
        match self.engine.offer(item, now, keep) {
            Ok(passage) => {
                self.engine.passed_on(&passage, now);
                (Ok(()), passage.duplicated.then_some("duplicated"))
            }
            Err(gone @ Gone::Lost) => (Err(gone), Some("dropped")),
            Err(gone @ Gone::Late) => (Err(gone), Some("delayed")),
            Err(gone @ Gone::Held) => (Err(gone), Some("held")),
        }
    }

    /// Counts a message for the watches that select its kind, and returns those that it triggers.
    pub(super) fn watched(&mut self, kind: MessageKind) -> Vec<u64> {
        let concerns = |which: &Occurrence| which.kinds.is_empty() || which.kinds.contains(&kind);
        let mut watched = Vec::new();
        for watch in self.watches.iter_mut().filter(|watch| concerns(&watch.which)) {
            watch.seen += 1;
            if watch.seen.is_multiple_of(watch.which.nth) {
                watched.push(watch.id);
            }
        }
        watched
    }

    /// Whether no fault is active and no message is late.
    pub(super) fn is_idle(&self) -> bool {
        self.engine.is_idle()
    }

    /// Returns when the next delayed message is due.
    pub(super) fn next_due(&self) -> Option<Duration> {
        self.engine.next_due()
    }

    /// Returns the messages that are due, in the order of their due times.
    pub(super) fn due(&mut self, now: Duration) -> Vec<LateMessage> {
        let mut due = Vec::new();
        while let Some((passage, late)) = self.engine.due(now) {
            self.engine.passed_on(&passage, now);
            due.push(late);
        }
        due
    }
}

/// Translates the message kinds of a fault into the engine's classes.
fn concern(messages: &Messages) -> Concern {
    let classes = messages.kinds.iter().map(|kind| kind.name()).collect();
    Concern { classes, nth: messages.nth }
}

/// Translates a message fault into a rule for the engine.
fn rule(messages: &Messages) -> Rule {
    let Messages { drop, hold, delay, jitter, duplicate, reorder, .. } = messages;
    if *hold {
        return Rule::Cut { mode: CutMode::Hold, flapping: None };
    }
    let is_late = !(*delay + *jitter).is_zero();
    let distribution = Distribution::Uniform;
    let reorder = Reorder { probability: *reorder, by: messages.behind() };
    Rule::Impair(Impairment {
        loss: if *drop > 0.0 { Some(Loss::Independent(*drop)) } else { None },
        delay: is_late.then_some(Delay { base: *delay, jitter: *jitter, distribution }),
        duplicate: *duplicate,
        copies_behind: messages.behind(),
        reorder: if reorder.probability > 0.0 { Some(reorder) } else { None },
        ..Impairment::default()
    })
}

#[cfg(test)]
mod tests {
    use super::super::Details;
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn link() -> MessageLink {
        MessageLink::new(1, "n1", "n2")
    }

    fn only(kind: MessageKind) -> Messages {
        Messages { kinds: vec![kind], ..Default::default() }
    }

    fn passes(link: &mut MessageLink, kind: MessageKind, frame: &[u8], now: Duration) -> bool {
        let message = Message { kind, term: None, details: Details::default(), single: false };
        link.arrive(&message, frame, now).0.is_ok()
    }

    /// Sends messages of the given kinds, one millisecond apart. Returns when each message passed,
    /// and its number from 1.
    fn send(link: &mut MessageLink, kinds: &[MessageKind]) -> Vec<(u128, u8)> {
        let mut seen = Vec::new();
        for (place, kind) in kinds.iter().enumerate() {
            let now = MS * place as u32;
            let number = place as u8 + 1;
            seen.extend(link.due(now).into_iter().map(|late| (now.as_millis(), late.frame[0])));
            if passes(link, *kind, &[number], now) {
                seen.push((now.as_millis(), number));
            }
        }
        while let Some(due) = link.next_due() {
            seen.extend(link.due(due).into_iter().map(|late| (due.as_millis(), late.frame[0])));
        }
        seen
    }

    #[test]
    fn link_without_faults_passes_messages_at_once_and_in_order() {
        let passed = send(&mut link(), &[MessageKind::HEARTBEAT; 4]);
        assert_eq!(passed, [(0, 1), (1, 2), (2, 3), (3, 4)]);
    }

    #[test]
    fn fault_drops_and_counts_only_the_selected_kinds() {
        let mut link = link();
        let replies = only(MessageKind::REQUEST_VOTE_REPLY);
        link.begin("f1", &Messages { drop: 1.0, ..replies }, Duration::ZERO);
        let sent = [
            MessageKind::REQUEST_VOTE_REPLY,
            MessageKind::HEARTBEAT,
            MessageKind::REQUEST_VOTE_REPLY,
        ];
        assert_eq!(send(&mut link, &sent), [(1, 2)]);
        let ended = link.end("f1", 3 * MS).unwrap();
        assert_eq!((ended.counters.seen, ended.counters.dropped), (2, 2));
        assert_eq!(ended.touched, BTreeMap::from([("request_vote_reply", 2)]));
        assert_eq!(send(&mut link, &sent).len(), 3, "it is over");
    }

    #[test]
    fn nth_selects_a_single_message_of_its_kinds() {
        let mut link = link();
        let second = Messages { nth: Some(2), drop: 1.0, ..only(MessageKind::HEARTBEAT) };
        link.begin("f1", &second, Duration::ZERO);
        let sent = [
            MessageKind::HEARTBEAT,
            MessageKind::APPEND_ENTRIES,
            MessageKind::HEARTBEAT,
            MessageKind::HEARTBEAT,
        ];
        assert_eq!(send(&mut link, &sent), [(0, 1), (1, 2), (3, 4)]);
    }

    #[test]
    fn copies_and_reordered_messages_arrive_after_later_ones() {
        let behind = Some(2 * MS);
        let mut doubled = link();
        let rule = Messages { duplicate: 1.0, behind, ..Default::default() };
        doubled.begin("f1", &rule, Duration::ZERO);
        let appends = [MessageKind::APPEND_ENTRIES; 4];
        assert_eq!(send(&mut doubled, &appends[..2]), [(0, 1), (1, 2), (2, 1), (3, 2)]);
        assert_eq!(doubled.end("f1", 4 * MS).unwrap().counters.duplicated, 2);

        let mut late = link();
        let rule = Messages { nth: Some(1), reorder: 1.0, behind, ..Default::default() };
        late.begin("f2", &rule, Duration::ZERO);
        assert_eq!(send(&mut late, &appends), [(1, 2), (2, 1), (2, 3), (3, 4)]);
        assert_eq!(late.end("f2", 4 * MS).unwrap().counters.reordered, 1);
    }

    #[test]
    fn held_messages_are_released_in_order_when_the_fault_ends() {
        let mut link = link();
        let rule = Messages { hold: true, ..only(MessageKind::APPEND_ENTRIES) };
        link.begin("f1", &rule, Duration::ZERO);
        let sent =
            [MessageKind::APPEND_ENTRIES, MessageKind::HEARTBEAT, MessageKind::APPEND_ENTRIES];
        assert_eq!(send(&mut link, &sent), [(1, 2)]);
        assert_eq!(link.end("f1", 5 * MS).unwrap().counters.held, 2);
        let released = link.due(5 * MS);
        let released: Vec<_> = released.iter().map(|late| (late.frame[0], late.sent)).collect();
        assert_eq!(released, [(1, Duration::ZERO), (3, 2 * MS)]);
    }

    #[test]
    fn hold_of_the_first_message_keeps_no_message_that_another_fault_delays() {
        let mut link = link();
        let late = Messages { delay: MS * 10, ..only(MessageKind::HEARTBEAT) };
        link.begin("f1", &late, Duration::ZERO);
        let first = Messages { hold: true, nth: Some(1), ..only(MessageKind::HEARTBEAT) };
        link.begin("f2", &first, Duration::ZERO);
        assert_eq!(send(&mut link, &[MessageKind::HEARTBEAT; 3]), [(11, 2), (12, 3)]);
    }

    #[test]
    fn watch_triggers_on_every_nth_message_of_its_kinds() {
        let mut link = link();
        link.watch(7, Occurrence { kinds: vec![MessageKind::INSTALL_SNAPSHOT], nth: 2 });
        let mut watched = |kind| link.watched(kind);
        assert!(watched(MessageKind::INSTALL_SNAPSHOT).is_empty());
        assert!(watched(MessageKind::HEARTBEAT).is_empty());
        assert_eq!(watched(MessageKind::INSTALL_SNAPSHOT), [7]);
        assert!(watched(MessageKind::INSTALL_SNAPSHOT).is_empty());
        link.unwatch(7);
    }
}

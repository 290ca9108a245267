//! Finds the operations that each client did one after another, where times decide on the order.
//!
//! Events at the same time are concurrent, so a client whose next operation begins at the very time
//! at which its last one ended seems to do both at once. Such operations get numbers of their own
//! while events are paired. If the client never truly does two at a time, they are one session all
//! the same: they are in order, and belong to one process. An operation of unknown outcome ends the
//! session.

use rustc_hash::FxHashMap;

use super::collected::{Collected, Misplaced};
use crate::history::pairing::{ClientEvent, Pairing};
use crate::history::sessions::Continued;
use crate::history::{EventType, ValueId};

/// The operations that the lines of each client make.
#[derive(Default)]
pub(super) struct Operations {
    /// The operation of each event.
    of_events: Vec<u32>,
    all: Vec<Span>,
    /// Whether no client has a line above that of an earlier operation.
    are_in_order: bool,
}

/// The time that an operation took.
struct Span {
    client: u32,
    begin: u64,
    /// When it ended, or [`UNKNOWN`] if its outcome is unknown.
    end: u64,
    /// The place of its session.
    session: u32,
}

const UNKNOWN: u64 = u64::MAX;

impl Operations {
    /// Pairs the events of each client. `are_whole` says that each line is a whole operation.
    pub(super) fn of(events: &[Collected], are_whole: bool) -> Result<Self, Misplaced> {
        let mut operations = Self::default();
        let mut open = FxHashMap::default();
        // The lines of one client are in order, so the usual rules hold for them.
        let mut rules = Pairing::default();
        for collected @ Collected { event, place, .. } in events {
            if !collected.is_client() {
                operations.of_events.push(0);
                continue;
            }
            if event.event_type == EventType::Invoke {
                open.insert(event.process, operations.all.len() as u32);
                let client = event.process;
                let begin = event.time;
                operations.all.push(Span { client, begin, end: UNKNOWN, session: 0 });
            }
            let operation = open.get(&event.process).copied().unwrap_or(0);
            operations.of_events.push(operation);

            // Check only the pairing. Whole operations may overlap, so each gets its own process.
            let process = if are_whole { operation } else { event.process };
            let alone = ClientEvent { time: 0, process, value: ValueId::NIL, ..*event };
            let taken = rules.take(&alone, ValueId::NIL, place.line as usize);
            taken.map_err(|wrong| (*place, wrong.reason))?;

            let span = &mut operations.all[operation as usize];
            if event.time < span.begin {
                let end = event.time;
                let begin = span.begin;
                return Err((*place, format!("it ends at {end}, before it begins at {begin}")));
            }
            if matches!(event.event_type, EventType::Ok | EventType::Fail) {
                span.end = event.time;
            }
        }

        let mut latest = FxHashMap::default();
        operations.are_in_order = operations.all.iter().all(|span| {
            let time = (span.begin, span.end);
            let previous = latest.insert(span.client, time);
            previous <= Some(time)
        });
        Ok(operations)
    }

    /// Ranks the operations that begin at one time by the event with which each begins: a client
    /// did the shortest first. Equal ranks stand for the order of the lines.
    pub(super) fn rank(&self, begin: u32) -> u64 {
        if self.are_in_order { 0 } else { self.all[self.of_events[begin as usize] as usize].end }
    }

    /// Assigns each operation to a session.
    fn sessions(&mut self) -> Vec<Session> {
        let are_in_order = self.are_in_order;
        let follows = |last: &Span, next: &Span| {
            // Of two that took no time, only the lines can show which was first.
            let is_reported = are_in_order || last.begin != next.end;
            let overlaps = last.end != UNKNOWN && last.end > next.begin;
            is_reported && !overlaps
        };

        let mut sessions = Vec::new();
        let mut spans: Vec<_> = self.all.iter_mut().collect();
        spans.sort_by_key(|span| span.client);
        for of_client in spans.chunk_by_mut(|a, b| a.client == b.client) {
            of_client.sort_by_key(|span| (span.begin, span.end));
            let is_sequential = of_client.windows(2).all(|two| follows(two[0], two[1]));

            // Only the first session of a client can use the client's own number.
            let mut free = vec![of_client[0].client];
            let mut starts_session = true;
            for span in of_client {
                if starts_session {
                    let free = std::mem::take(&mut free);
                    sessions.push(Session { is_sequential, free, process: None });
                }
                span.session = sessions.len() as u32 - 1;
                starts_session = is_sequential && span.end == UNKNOWN;
            }
        }
        sessions
    }
}

/// Operations of one client.
struct Session {
    /// Whether they were done one after another.
    is_sequential: bool,
    /// Numbers under which no operation is open.
    free: Vec<u32>,
    /// The number of the first operation.
    process: Option<u32>,
}

/// Assigns process numbers, none of which has two operations at a time.
pub(super) struct Processes {
    operations: Operations,
    sessions: Vec<Session>,
    /// The next unused process number; nothing if none is left.
    next: Option<u32>,
    /// The number of each operation.
    assigned: Vec<u32>,
    continued: Continued,
}

impl Processes {
    pub(super) fn new(mut operations: Operations) -> Self {
        let last = operations.all.iter().map(|span| span.client).max();
        let next = last.unwrap_or(0).checked_add(1);
        let assigned = vec![0; operations.all.len()];
        let sessions = operations.sessions();
        Self { operations, sessions, next, assigned, continued: Continued::default() }
    }

    /// Returns the number for the next event, by its place among the lines; nothing if there is
    /// none left.
    pub(super) fn of(&mut self, event_type: EventType, place: u32) -> Option<u32> {
        let operation = self.operations.of_events[place as usize] as usize;
        let session = &mut self.sessions[self.operations.all[operation].session as usize];
        match event_type {
            EventType::Invoke => {
                let number = session.free.pop().or(self.next)?;
                if Some(number) == self.next {
                    self.next = number.checked_add(1);
                }
                let process = *session.process.get_or_insert(number);
                if session.is_sequential && process != number {
                    self.continued.insert(number, process);
                }
                self.assigned[operation] = number;
            }
            // After an operation of unknown outcome, its number is never used again.
            EventType::Info => {}
            EventType::Ok | EventType::Fail => session.free.push(self.assigned[operation]),
        }
        Some(self.assigned[operation])
    }

    pub(super) fn continued(self) -> Continued {
        self.continued
    }
}

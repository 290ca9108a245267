//! When the requests of some clients begin, take effect and end: the input of a reference server.

use checker::history::Outcome;
use serde_json::{Map, Value};

use crate::case::Op;
use crate::random::Random;

/// One millisecond in nanoseconds. A request takes up to ten, and a slow one up to a hundred.
pub(crate) const MS: u64 = 1_000_000;

/// A request without its content.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slot {
    /// The client, which goes on as another process after a request of unknown outcome.
    pub(crate) client: u64,
    pub(crate) process: u64,
    pub(crate) start: u64,
    /// When it reaches the server. With an unknown outcome, that may be after its end.
    pub(crate) at: u64,
    pub(crate) end: u64,
    pub(crate) outcome: Outcome,
    /// Whether the server executes it.
    pub(crate) is_executed: bool,
}

/// Generates overlapping, slow, failed and indeterminate requests, in the order in which they reach
/// the server. No two moments are equal.
pub(crate) fn schedule(random: &mut Random, clients: u64, count: u64) -> Vec<Slot> {
    let mut next: Vec<_> = (0..clients).map(|client| (client, 0)).collect();
    let mut slots = Vec::new();
    for number in 0..count {
        let client = random.below(next.len());
        let (process, free) = &mut next[client];
        let mut delay = || {
            let longest = if random.one_in(8) { 50 } else { 5 };
            random.within(1..=longest)
        };
        let start = *free + delay();
        let mut at = start + delay();
        *free = at + delay();
        let outcome = match random.below(16) {
            0 => Outcome::Fail,
            1 => Outcome::Open,
            2 => Outcome::Info,
            _ => Outcome::Ok,
        };
        let is_unknown = matches!(outcome, Outcome::Info | Outcome::Open);
        let is_executed = outcome == Outcome::Ok || (is_unknown && !random.one_in(3));
        if is_unknown && random.one_in(3) {
            at = *free + random.within(1..=20);
        }
        let [start, at, end] = [start, at, *free].map(|time| time * MS + number);
        slots.push(Slot {
            client: client as u64,
            process: *process,
            start,
            at,
            end,
            outcome,
            is_executed,
        });
        *process += if is_unknown { clients } else { 0 };
    }
    slots.sort_by_key(|slot| slot.at);
    slots
}

impl Slot {
    /// Fills in the request. Only one that ends *ok* gets the response; others repeat the argument.
    pub(crate) fn op(&self, f: &str, argument: Value, response: Value) -> Op {
        Op {
            process: self.process,
            f: f.into(),
            key: Value::Null,
            response: if self.outcome == Outcome::Ok { response } else { argument.clone() },
            argument,
            outcome: self.outcome,
            error: None,
            node: None,
            start: self.start,
            end: self.end,
            fields: Map::new(),
        }
    }
}

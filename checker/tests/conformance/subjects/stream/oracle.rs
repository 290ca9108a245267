//! Tries every log that the sends may have built, and replays the consumers on it.

use std::collections::BTreeMap;

use checker::history::Outcome;
use serde_json::Value;

use super::Stream;
use super::parse::{Entry, Request, Step};

/// Whether some correct server gives these responses.
pub(super) fn is_valid(kind: &Stream, requests: &[Request<'_>]) -> bool {
    let has_revisions = requests.iter().any(|request| request.op.f == "watch");
    let sends = sends(requests);
    let offsets = polled(requests).map(|(_, _, entry)| entry.0);
    let last = offsets.chain(sends.iter().filter_map(|send| send.offset)).max().unwrap_or(0);
    let mut search = Search { kind, requests, has_revisions, sends: &sends, last, log: Vec::new() };
    search.place(0)
}

#[derive(Clone, Copy)]
struct Send<'a> {
    request: usize,
    key: usize,
    value: &'a Value,
    offset: Option<u32>,
}

#[derive(Clone, Copy)]
struct Record<'a> {
    key: usize,
    offset: u32,
    value: &'a Value,
    /// The request that sent it, unless its producer was not recorded.
    request: Option<usize>,
}

struct Search<'a> {
    kind: &'a Stream,
    requests: &'a [Request<'a>],
    has_revisions: bool,
    sends: &'a [Send<'a>],
    /// The greatest offset in the history.
    last: u32,
    /// The records of both keys.
    log: Vec<Record<'a>>,
}

impl<'a> Search<'a> {
    /// Tries all outcomes and offsets of the sends from this one on. A transaction takes effect
    /// with all of its sends or none.
    fn place(&mut self, next: usize) -> bool {
        let Some(&Send { request, key, value, offset }) = self.sends.get(next) else {
            return self.add_other_records();
        };
        let op = self.requests[request].op;
        let is_first = next == 0 || self.sends[next - 1].request != request;
        let others =
            next + self.sends[next..].iter().take_while(|it| it.request == request).count();
        if is_first && !op.is_ok() && self.place(others) {
            return true;
        }
        // Behind all offsets that the history names, one is as good as another.
        let beyond = self.log.iter().map(|record| record.offset).fold(self.last, u32::max) + 1;
        let offsets =
            offset.map_or_else(|| (0..=self.last).chain([beyond]).collect(), |it| vec![it]);
        op.outcome != Outcome::Fail
            && offsets.into_iter().any(|offset| {
                let record = Record { key, offset, value, request: Some(request) };
                let fits = self.follows_its_producer(&record) && self.has_room(&record);
                fits && self.with(record, |search| search.place(next + 1))
            })
    }

    /// Adds what was polled and is not in the log yet: copies of retried sends, and entries of
    /// producers that were not recorded.
    fn add_other_records(&mut self) -> bool {
        let Some((key, (offset, value))) = self.missing_entry() else { return self.explains() };
        let has_sender = |send: &Send<'_>| match value {
            Value::Null => send.key == key && send.value.is_null(),
            _ => send.key == key || self.kind.has_steps,
        };
        let retried = self.log.iter().filter(|it| it.key == key && it.value == value);
        let mut senders: Vec<_> = retried.map(|record| record.request).collect();
        senders.retain(|_| self.kind.at_least_once);
        // Without deletes in the history, any number of keys may expire at one revision.
        let is_new = !self.at(key, offset).any(|record| record.value == value) || value.is_null();
        senders.extend((is_new && !self.sends.iter().any(has_sender)).then_some(None));
        senders.sort_unstable();
        senders.dedup();
        senders.into_iter().any(|request| {
            let record = Record { key, offset, value, request };
            self.has_room(&record) && self.with(record, Self::add_other_records)
        })
    }

    fn missing_entry(&self) -> Option<(usize, Entry<'a>)> {
        polls(self.requests).find_map(|(_, key, entries)| {
            let is_missing = |entry: &&Entry<'_>| {
                let needed = entries.iter().filter(|other| other == entry).count();
                self.at(key, entry.0).filter(|record| record.value == entry.1).count() < needed
            };
            entries.iter().find(is_missing).map(|entry| (key, *entry))
        })
    }

    fn with(&mut self, record: Record<'a>, then: impl FnOnce(&mut Self) -> bool) -> bool {
        self.log.push(record);
        let is_valid = then(self);
        self.log.pop();
        is_valid
    }

    fn follows_its_producer(&self, record: &Record<'_>) -> bool {
        let process = |record: &Record<'_>| record.request.map(|it| self.requests[it].op.process);
        let own =
            self.log.iter().filter(|it| it.key == record.key && process(it) == process(record));
        own.into_iter().all(|earlier| earlier.offset <= record.offset)
    }

    /// The events of one revision happen at one moment.
    fn has_room(&self, record: &Record<'_>) -> bool {
        self.at(record.key, record.offset).all(|other| {
            let ops = record
                .request
                .zip(other.request)
                .map(|(a, b)| [a, b].map(|it| self.requests[it].op));
            self.has_revisions && ops.is_none_or(|[a, b]| !a.precedes(b) && !b.precedes(a))
        })
    }

    fn at(&self, key: usize, offset: u32) -> impl Iterator<Item = &Record<'a>> {
        self.log.iter().filter(move |record| (record.key, record.offset) == (key, offset))
    }

    fn explains(&self) -> bool {
        let times = [0, 1].map(|key| self.latest_times(key));
        let respects_time = |record: &Record<'_>| {
            let start = record.request.map_or(0, |it| self.requests[it].op.start);
            !self.kind.linearizable || start <= times[record.key][&record.offset]
        };
        self.log.iter().all(respects_time) && self.replays(&times) && self.commits()
    }

    /// For each offset, the latest moment at which a linearizable log can have appended it.
    fn latest_times(&self, key: usize) -> BTreeMap<u32, u64> {
        let acknowledged = self.log.iter().filter(|it| it.key == key).map(|record| {
            let op = record.request.map(|it| self.requests[it].op).filter(|op| op.is_ok());
            (record.offset, op.map_or(u64::MAX, |op| op.end))
        });
        let seen = polled(self.requests).filter(|(_, other, _)| *other == key);
        let seen = seen.map(|(request, _, entry)| (entry.0, self.requests[request].op.end));
        let limits: Vec<_> = acknowledged.chain(seen).collect();
        let latest = |offset| limits.iter().filter(|it| it.0 >= offset).map(|it| it.1).min();
        limits.iter().map(|(offset, _)| (*offset, latest(*offset).unwrap())).collect()
    }

    /// Whether each transaction can commit within its time, and after all that it polled. One of
    /// unknown outcome polls before its end, and may commit later.
    fn commits(&self) -> bool {
        let mut ended: Vec<_> = (0..self.requests.len()).collect();
        ended.sort_by_key(|request| self.requests[*request].op.end);
        let mut done = vec![false; self.requests.len()];
        ended.into_iter().all(|request| {
            let now = self.requests[request].op.end;
            let is_ready = |other: usize, done: &[bool]| {
                let read = polled(self.requests).filter(|(reader, _, _)| *reader == other);
                let mut records = read.flat_map(|(_, key, entry)| self.at(key, entry.0));
                !done[other]
                    && self.requests[other].op.start <= now
                    && records.all(|record| record.request.is_none_or(|writer| done[writer]))
            };
            while let Some(ready) = (0..done.len()).find(|other| is_ready(*other, &done)) {
                done[ready] = true;
            }
            done[request]
        })
    }

    /// Replays the consumers. Each has a set of possible positions in each log.
    fn replays(&self, times: &[BTreeMap<u32, u64>; 2]) -> bool {
        let mut consumers: BTreeMap<u64, Consumer> = BTreeMap::new();
        self.requests.iter().all(|request| {
            let op = request.op;
let consumer = consumers.entry(request.op.process).or_default();
            if consumer.is_subscribed {
                consumer.positions = Default::default();
            }
            let before = consumer.clone();
            let fits = request.steps.iter().all(|it| self.replay(request, it, consumer, times));
            let has_lost_poll = op.f != "txn" && matches!(request.steps[..], [Step::LostPoll, ..]);
            if op.outcome == Outcome::Fail && !has_lost_poll {
                *consumer = before;
            }
            fits
        })
    }

    fn replay(
        &self,
        request: &Request<'_>,
        step: &Step<'_>,
        consumer: &mut Consumer,
        times: &[BTreeMap<u32, u64>; 2],
    ) -> bool {
        match step {
            Step::Send { .. } | Step::Commit(..) => {}
            Step::Committed(key, offset) => return self.is_committed(request, *key, *offset),
            Step::LostPoll if request.op.f == "txn" && !request.op.is_ok() => {}
            Step::LostPoll => consumer.positions = Default::default(),
            Step::Subscribe => consumer.is_subscribed = true,
            Step::Assign(keys) => {
                *consumer = Consumer::default();
                keys.iter().for_each(|key| consumer.positions[*key] = Some(vec![0]));
            }
            Step::Reassign(keys) => {
                let before = std::mem::take(consumer).positions;
                for key in keys {
                    consumer.positions[*key] = before[*key].clone().filter(|it| it.len() == 1);
                }
            }
            Step::Poll { key, from, entries } => {
                let known = from.map(|from| vec![from]).or_else(|| consumer.positions[*key].take());
                let mut positions = known.unwrap_or_else(|| (0..=self.last + 16).collect());
                let sees_all =
                    self.kind.linearizable && request.op.is_ok() && !consumer.is_subscribed;
                positions.retain(|position| if entries.is_empty() {
!sees_all
                            || times[*key].range(position..).all(|it| *it.1 >= request.op.start)
} else {
self.returns(*key, *position, entries)
});
                let is_possible = !positions.is_empty();
                consumer.positions[*key] =
                    Some(entries.last().map_or(positions, |it| vec![it.0 + 1]));
                return is_possible;
            }
        }
        true
    }

    /// Whether these are the next entries from a position on. Compaction may remove any of them.
    fn returns(&self, key: usize, mut position: u32, entries: &[Entry<'_>]) -> bool {
        entries.chunk_by(|a, b| a.0 == b.0).all(|events| {
            let offset = events[0].0;
            let skips = (position..offset).any(|between| self.at(key, between).next().is_some());
            let is_whole = self.at(key, offset).count() == events.len();
            let is_next = position <= offset && (self.kind.compacted || !skips);
            position = offset + 1;
            is_next && is_whole
        })
    }

    /// Whether a consumer that begins at an offset misses committed entries only.
    fn is_committed(&self, request: &Request<'_>, key: usize, begin: u32) -> bool {
        let covers = |record: &Record<'_>, other: &Request<'_>| {
            let is_possible = other.op.outcome != Outcome::Fail && other.op.start <= request.op.end;
            let [Step::Commit(of, offset)] = other.steps[..] else { return false };
            is_possible && of == key && offset >= record.offset
        };
        let mut missed = self.log.iter().filter(|it| it.key == key && it.offset < begin);
        missed.all(|record| self.requests.iter().any(|other| covers(record, other)))
    }
}

#[derive(Clone, Default)]
struct Consumer {
    is_subscribed: bool,
    /// By key; nothing stands for all.
    positions: [Option<Vec<u32>>; 2],
}

fn sends<'a>(requests: &[Request<'a>]) -> Vec<Send<'a>> {
    let send = |(request, step): (usize, &Step<'a>)| match *step {
        Step::Send { key, value, offset } => Some(Send { request, key, value, offset }),
        _ => None,
    };
    steps(requests).filter_map(send).collect()
}

/// Lists request, key and entries of all polls.
fn polls<'a>(requests: &'a [Request<'a>]) -> impl Iterator<Item = (usize, usize, &'a [Entry<'a>])> {
    steps(requests).filter_map(|(request, step)| match step {
        Step::Poll { key, entries, .. } => Some((request, *key, entries.as_slice())),
        _ => None,
    })
}

fn polled<'a>(requests: &'a [Request<'a>]) -> impl Iterator<Item = (usize, usize, Entry<'a>)> {
    polls(requests).flat_map(|(request, key, all)| all.iter().map(move |it| (request, key, *it)))
}

fn steps<'a, 'b>(requests: &'b [Request<'a>]) -> impl Iterator<Item = (usize, &'b Step<'a>)> {
    let numbered = requests.iter().enumerate();
    numbered.flat_map(|(number, request)| request.steps.iter().map(move |step| (number, step)))
}

//! A correct log, and clients that use it.

use std::collections::BTreeMap;

use checker::history::Outcome;
use serde_json::{Map, Value, json};

use super::{KEYS, Stream};
use crate::case::Op;
use crate::random::Random;
use crate::schedule::{MS, Slot, schedule};

/// Runs some requests, and then a consumer that reads everything.
pub(super) fn run(kind: &Stream, random: &mut Random) -> Vec<Op> {
    let count = random.within(4..=10);
    let slots = schedule(random, 3, count);
    let has_repeats = random.one_in(3);
let spelling = random.below(4);
    let mut server = Server { kind, random, has_repeats, spelling, state: State::default() };
    let mut ops = server.serve(&slots);
    let end = slots.iter().map(|slot| slot.at.max(slot.end)).max().unwrap_or(0);
    ops.extend(server.read_everything(end));
    ops
}

struct Server<'a> {
    kind: &'a Stream,
    random: &'a mut Random,
    has_repeats: bool,
    spelling: usize,
    state: State,
}

#[derive(Default)]
struct State {
    logs: [Vec<Record>; 2],
    /// By process and key.
    positions: BTreeMap<(u64, usize), u64>,
    subscribed: Vec<u64>,
    committed: [Option<u64>; 2],
    /// The writes of the last revision, while others may join them.
    revision: [Vec<Slot>; 2],
    values: u64,
}

struct Record {
    offset: u64,
    value: Value,
    /// The start of its transaction, while that is open.
    pending: Option<u64>,
    is_removed: bool,
}

/// A step of a transaction: the key, offset and value of a send, or a poll.
type Step = Option<(usize, u64, Value)>;

impl Server<'_> {
    /// A transaction appends when it begins and commits later, so transactions interleave.
    fn serve(&mut self, slots: &[Slot]) -> Vec<Op> {
        let begin = |slot: &Slot| if self.kind.has_transactions { slot.start } else { slot.at };
        let moments = slots.iter().flat_map(|it| [(begin(it), false, it), (it.at, true, it)]);
        let mut moments: Vec<_> = moments.collect();
        moments.sort_by_key(|(time, is_commit, _)| (*time, *is_commit));
        let mut open = BTreeMap::new();
let mut ops = Vec::new();
        for (_, is_commit, slot) in moments {
            match (self.kind.has_steps, is_commit) {
                (false, false) => {}
                (false, true) => ops.push(self.keyed(slot)),
                (true, false) => drop(open.insert(slot.start, self.begin(slot))),
                (true, true) if open[&slot.start].is_empty() => ops.push(self.assign(slot)),
                (true, true) => ops.push(self.commit(slot, &open[&slot.start])),
            }
        }
        ops
    }

    fn read_everything(&mut self, after: u64) -> Vec<Op> {
        let slot = |number: u64| {
            let start = after + (1 + 3 * number) * MS;
            let at = start + MS;
let end = start + 2 * MS;
let outcome = Outcome::Ok;
            Slot { client: 99, process: 99, start, at, end, outcome, is_executed: true }
        };
        let [a, b] = [0, 1].map(|key| self.fetch(key, 0, usize::MAX).0);
        if self.kind.has_steps {
            let poll = json!([["poll", {"a": a, "b": b}]]);
            return vec![seek(&slot(0), json!(KEYS)), slot(1).op("poll", json!([["poll"]]), poll)];
        }
        let poll = |key: usize, entries: Vec<Value>| {
            with_key(key, slot(key as u64).op(self.poll_name(), self.offset(0), entries.into()))
        };
        vec![poll(0, a), poll(1, b)]
    }

    fn keyed(&mut self, slot: &Slot) -> Op {
        let key = usize::from(self.random.one_in(4));
        let op = match self.random.below(12) {
            0..=5 => self.send(slot, key),
            6..=9 => self.poll(slot, key),
            10 => self.commit_offset(slot, key),
            _ => {
                let committed = self.state.committed[key].map(|offset| self.offset(offset));
                slot.op("committed", Value::Null, committed.into())
            }
        };
        with_key(key, op)
    }

    fn send(&mut self, slot: &Slot, key: usize) -> Op {
        let value = self.value();
        let copies = if self.kind.at_least_once { self.random.pick(&[1, 1, 2]) } else { 1 };
        let mut offset = 0;
        for _ in (0..copies).filter(|_| slot.is_executed) {
            offset = self.append(slot, key, value.clone(), None);
        }
        let f = match self.kind.has_revisions {
            true if value.is_null() => "delete",
            true => "put",
            false => "send",
        };
        let has_offset = self.kind.compacted || !self.random.one_in(8);
        let placed = json!([self.offset(offset), value]);
        slot.op(f, value.clone(), if has_offset { placed } else { value })
    }

    fn poll(&mut self, slot: &Slot, key: usize) -> Op {
        let names_offset = self.random.one_in(2);
        if names_offset && self.random.one_in(2) {
            self.state.positions.remove(&(slot.process, key));
        }
        let from = self.position(slot.process, key);
        let entries = self.next(slot.process, key);
        if slot.outcome != Outcome::Ok {
            self.forget(slot.process);
        }
        let from = if names_offset { self.offset(from) } else { Value::Null };
        slot.op(self.poll_name(), from, entries.into())
    }

    fn commit_offset(&mut self, slot: &Slot, key: usize) -> Op {
        let offset = self.random.within(0..=self.end(key));
        if slot.is_executed {
            self.state.committed[key] = Some(offset);
        }
        slot.op("commit", self.offset(offset), self.offset(offset))
    }

    /// Chooses the steps of a transaction and appends its entries. An assignment has no steps.
    fn begin(&mut self, slot: &Slot) -> Vec<Step> {
        let count = match self.random.one_in(5) {
            true => 0,
            false if self.kind.has_transactions => self.random.within(1..=3),
            false => 1,
        };
        let step = |_| {
            let key = self.random.below(2);
let value = self.value();
            let is_send = self.random.one_in(2);
            is_send.then(|| (key, self.append(slot, key, value.clone(), Some(slot.start)), value))
        };
        (0..count).map(step).collect()
    }

    fn commit(&mut self, slot: &Slot, steps: &[Step]) -> Op {
        if self.state.subscribed.contains(&slot.process) {
            self.forget(slot.process);
        }
        let positions = self.state.positions.clone();
        let (begun, ended): (Vec<_>, Vec<_>) = steps.iter().map(|it| self.step(slot, it)).unzip();
        if !slot.is_executed {
            self.state.positions = positions;
        }
        for record in self.state.logs.iter_mut().flatten() {
            if record.pending == Some(slot.start) {
                record.pending = None;
record.is_removed = !slot.is_executed;
            }
        }
        let f = match steps.iter().flatten().count() {
            0 => "poll",
            sends if sends == steps.len() => "send",
            _ => "txn",
        };
        let mut op = slot.op(f, begun.into(), json!(ended));
        // A client whose commit failed or timed out knows the results of its steps.
        let has_results = slot.at < slot.end && slot.outcome != Outcome::Open;
        if self.kind.has_transactions && has_results && !self.random.one_in(3) {
            op.response = ended.into();
        }
        op
    }

    /// Returns a step as it begins and as it ends.
    fn step(&mut self, slot: &Slot, step: &Step) -> (Value, Value) {
        if let Some((key, offset, value)) = step {
            let offset = if self.random.one_in(10) { Value::Null } else { self.offset(*offset) };
            return (
                json!(["send", KEYS[*key], value]),
                json!(["send", KEYS[*key], [offset, value]]),
            );
        }
        let mut by_key = Map::new();
        for (key, name) in KEYS.into_iter().enumerate() {
            let entries = self.next(slot.process, key);
            if !entries.is_empty() || self.random.one_in(4) {
                by_key.insert(name.into(), entries.into());
            }
        }
        (json!(["poll"]), json!(["poll", by_key]))
    }

    fn assign(&mut self, slot: &Slot) -> Op {
        let f = self.random.pick(&["assign", "assign", "seek", "seek", "subscribe"]);
        let keys = KEYS[..self.random.pick(&[1, 2, 2])].to_vec();
        if slot.is_executed {
            let keeps = f == "assign" && !self.state.subscribed.contains(&slot.process);
            let kept = if keeps { keys.len() } else { 0 };
            self.state.positions.retain(|(other, key), _| *other != slot.process || *key < kept);
            self.state.subscribed.retain(|process| *process != slot.process);
            self.state.subscribed.extend((f == "subscribe").then_some(slot.process));
            let sought = (0..keys.len()).filter(|_| f == "seek");
            self.state.positions.extend(sought.map(|key| ((slot.process, key), 0)));
        }
        if f == "seek" { seek(slot, json!(keys)) } else { slot.op(f, json!(keys), json!(keys)) }
    }

    fn append(&mut self, slot: &Slot, key: usize, value: Value, pending: Option<u64>) -> u64 {
        let revision = &self.state.revision[key];
        let overlaps =
            revision.iter().all(|other| slot.start < other.end && other.start < slot.end);
        let joins = self.kind.has_revisions && !revision.is_empty() && overlaps;
        let gap = u64::from(self.random.one_in(4));
        let offset = if joins { self.end(key) - 1 } else { self.end(key) + gap };
        self.state.revision[key].retain(|_| joins);
        self.state.revision[key].push(*slot);
        let log = &mut self.state.logs[key];
        if self.kind.compacted && !log.is_empty() && self.random.one_in(2) {
            let replaced = self.random.below(log.len());
            log[replaced].is_removed = true;
        }
        log.push(Record { offset, value, pending, is_removed: false });
        offset
    }

    /// Polls some entries, and moves the consumer behind them. A replica that lags has none.
    fn next(&mut self, process: u64, key: usize) -> Vec<Value> {
        let limit = self.random.within(u64::from(self.kind.linearizable)..=3);
        let from = self.position(process, key);
        let (entries, next) = self.fetch(key, from, limit as usize);
        self.state.positions.insert((process, key), next);
        entries
    }

    /// Returns the entries of some offsets up to the first open transaction, and the next offset.
    fn fetch(&mut self, key: usize, from: u64, limit: usize) -> (Vec<Value>, u64) {
        self.state.revision[key].clear();
        let stable = self.state.logs[key].iter().take_while(|record| record.pending.is_none());
        let records: Vec<_> = stable.filter(|it| it.offset >= from && !it.is_removed).collect();
        let records = records.chunk_by(|a, b| a.offset == b.offset).take(limit).flatten();
        let next = records.clone().last().map_or(from, |last| last.offset + 1);
        (records.map(|record| json!([self.offset(record.offset), record.value])).collect(), next)
    }

    /// A new consumer may begin anywhere.
    fn position(&mut self, process: u64, key: usize) -> u64 {
        let anywhere = self.random.within(0..=self.end(key)) * self.random.within(0..=1);
        *self.state.positions.entry((process, key)).or_insert(anywhere)
    }

    fn forget(&mut self, process: u64) {
        self.state.positions.retain(|(other, _), _| *other != process);
    }

    fn end(&self, key: usize) -> u64 {
        self.state.logs[key].last().map_or(0, |last| last.offset + 1)
    }

    fn value(&mut self) -> Value {
        self.state.values += 1;
        let few = [json!(0), json!(false), Value::Null, Value::Null, json!("")];
        if self.has_repeats { self.random.pick(&few) } else { json!(self.state.values) }
    }

    fn offset(&self, offset: u64) -> Value {
        match self.spelling {
            _ if self.kind.has_ids => format!("1700-{offset}").into(),
            0 => offset.to_string().into(),
            _ => offset.into(),
        }
    }

    fn poll_name(&self) -> &'static str {
        if self.kind.has_revisions { "watch" } else { "poll" }
    }
}

fn seek(slot: &Slot, keys: Value) -> Op {
    let mut op = slot.op("assign", keys.clone(), keys);
    op.fields.insert("seek_to_beginning".into(), true.into());
    op
}

fn with_key(key: usize, op: Op) -> Op {
    Op { key: KEYS[key].into(), ..op }
}

//! Collects what a history says about its logs: sends, entries, and the responses of polls.

use checker_base::history::{Field, History, Outcome, Shape, ValueId, Values};
use rustc_hash::FxHashMap;

use super::entries::{Entries, Identity, Interner};
use super::offset::Offset;
use super::positions::{Batch, Consumer, Position};
use super::receipt::Receipt;
use super::retries::{Attempt, Originals};
use super::steps::{Call, Hints, Role, Step, start};
use crate::elements::Elements;

/// The logs of a history.
pub(super) struct Logs<'a> {
    pub(super) keys: Keys,
    /// The numbers of all values that were sent or polled.
    pub(super) values: Elements<'a>,
    /// In the order of their invocations.
    pub(super) sends: Vec<Send>,
    pub(super) batches: Vec<Batch>,
    /// The entries of all batches.
    pub(super) polled: Vec<u32>,
    pub(super) entries: Entries,
    /// The event at which each operation ended, also with an unknown outcome.
    pub(super) ends: Vec<u32>,
    /// Whether offsets are revisions, which the events of one transaction share.
    pub(super) has_revisions: bool,
    /// Whether operations have Jepsen's form.
    pub(super) has_steps: bool,
    /// Responses that could not be read.
    pub(super) doubts: Vec<String>,
}

/// An attempt to append a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Send {
    /// The operation.
    pub(super) place: u32,
    pub(super) log: u32,
    pub(super) value: u32,
    /// The entry, if the send did not fail and got an offset.
    pub(super) entry: Option<u32>,
    /// Whether the server reported that it had the entry already.
    pub(super) is_duplicate: bool,
}

impl<'a> Logs<'a> {
    pub(super) fn of(history: &'a History, has_revisions: bool, hints: Hints) -> Self {
        let mut reader = Reader::new(history, has_revisions);
        Call::all(history, hints).for_each(|call| reader.add_call(call));
        reader.finish()
    }

    /// Returns the entries that a poll got from one log.
    pub(super) fn polled(&self, batch: &Batch) -> &[u32] {
        &self.polled[batch.polled.start as usize..batch.polled.end as usize]
    }

    /// Whether two entries may be events of one revision.
    pub(super) fn share_revision(&self, a: u32, b: u32) -> bool {
        let a = &self.entries[a];
        let b = &self.entries[b];
        self.has_revisions && a.rank == b.rank && !a.offset.is_id()
    }
}

/// Numbers the logs.
#[derive(Default)]
pub(super) struct Keys {
    /// The name of each log; empty in a history without keys.
    pub(super) names: Vec<String>,
    by_id: FxHashMap<ValueId, u32>,
    /// Keys are strings in a map, and may be numbers elsewhere.
    by_name: FxHashMap<String, u32>,
}

impl Keys {
    pub(super) fn get(&self, values: &Values, key: ValueId) -> Option<u32> {
        self.by_id.get(&key).or_else(|| self.by_name.get(&name(values, key))).copied()
    }

    /// Returns the number of a key's log, and adds the log if it is new.
    fn number(&mut self, values: &Values, key: ValueId) -> u32 {
        *self.by_id.entry(key).or_insert_with(|| {
            *self.by_name.entry(name(values, key)).or_insert_with_key(|name| {
                self.names.push(name.clone());
                self.names.len() as u32 - 1
            })
        })
    }
}

fn name(values: &Values, key: ValueId) -> String {
    if key == ValueId::NIL { String::new() } else { values.words(key) }
}

/// Builds [`Logs`] from the operations of a history, one at a time.
struct Reader<'a> {
    history: &'a History,
    keys: Keys,
    values: Elements<'a>,
    sends: Vec<Send>,
    /// The offset that each send got, or null.
    offsets: Vec<ValueId>,
    batches: Vec<Batch>,
    polled: Vec<u32>,
    entries: Interner,
    ends: Vec<u32>,
    has_revisions: bool,
    has_steps: bool,
    /// Whether the results of polls are recorded, so that null is an empty one.
    has_results: bool,
    doubts: Vec<String>,
    /// By process.
    consumers: FxHashMap<u32, Consumer>,
    seeks: Field,
    rebalances: Field,
}

impl<'a> Reader<'a> {
    fn new(history: &'a History, has_revisions: bool) -> Self {
        Self {
            history,
            keys: Keys::default(),
            values: Elements::new(history.values(), history.operations().len()),
            sends: Vec::new(),
            offsets: Vec::new(),
            batches: Vec::new(),
            polled: Vec::new(),
            entries: Interner::default(),
            ends: history.ends(),
            has_revisions,
            has_steps: false,
            has_results: Call::all(history, Hints::Ignored)
                .flat_map(Call::steps)
                .any(|step| matches!(step, Step::Poll { entries, .. } if entries != ValueId::NIL)),
            doubts: Vec::new(),
            consumers: FxHashMap::default(),
            seeks: history.field("seek_to_beginning"),
            rebalances: history.field("rebalance_log"),
        }
    }

    /// Records the sends and polls of an operation, and moves its consumer.
    fn add_call(&mut self, call: Call<'a>) {
        let has_failed = call.operation.outcome == Outcome::Fail;
        if matches!(call.role, Role::Assign | Role::Restart | Role::Subscribe) && !has_failed {
            return self.assign(call);
        }
        let mut has_polled = false;
        for step in call.steps() {
            match step {
                Step::Send { key, value, receipt } => self.send(call, key, value, receipt),
                Step::Poll { key, from, entries } => self.poll(call, key, from, entries),
                Step::PollAll { entries } => self.poll_all(call, entries),
            }
            has_polled |= !matches!(step, Step::Send { .. });
        }
        self.has_steps = self.has_steps || call.has_steps();
        if has_polled {
            let consumer = self.consumers.entry(call.operation.process).or_default();
            consumer.roll_back();
            if consumer.is_subscribed {
                consumer.reset(&mut self.batches);
            }
        }
    }

    /// Moves a consumer for an assignment, a subscription or a restart.
    fn assign(&mut self, call: Call<'a>) {
        let values = self.history.values();
        let consumer = self.consumers.entry(call.operation.process).or_default();
        if call.role == Role::Restart && consumer.is_subscribed {
            return;
        }
        let was_subscribed =
            std::mem::replace(&mut consumer.is_subscribed, call.role == Role::Subscribe);
        let seeks = !consumer.is_subscribed && self.seeks.is_set(call.place as usize);

        // Jepsen's clients keep their position in the logs that they are assigned again.
        let is_reassignment = call.role != Role::Subscribe && !was_subscribed && !seeks;
        let keeps_positions = self.has_steps && call.is_ok();
        if is_reassignment && keeps_positions {
            let keys = values.list(call.argument).unwrap_or_default().iter();
            let kept: Vec<_> = keys.filter_map(|key| self.keys.get(values, *key)).collect();
            return consumer.reassign(&kept, &mut self.batches);
        }

        // A seek with a key of its own leaves the other logs alone.
        if !seeks || call.operation.key == ValueId::NIL {
            consumer.reset(&mut self.batches);
        }
        if !seeks {
            return;
        }

        // The logs to rewind may be named in any of these places. If none is, rewind all.
        let named = [call.operation.key, call.argument, call.operation.value];
        let Some(named) = named.iter().find(|named| **named != ValueId::NIL) else {
            return consumer.rewind(call.place);
        };
        for key in values.list(*named).unwrap_or_else(|| std::slice::from_ref(named)) {
            consumer.seek(self.keys.number(values, *key), Position::Beginning, call.place);
        }
    }

    fn send(&mut self, call: Call<'a>, key: ValueId, value: ValueId, receipt: Receipt) {
        let log = self.keys.number(self.history.values(), key);
        let value = self.values.number(value) as u32;
        let Receipt { offset, is_duplicate, .. } = receipt;
        self.sends.push(Send { place: call.place, log, value, entry: None, is_duplicate });
        self.offsets.push(offset);
    }

    fn poll(&mut self, call: Call<'a>, key: ValueId, from: ValueId, entries: ValueId) {
        let values = self.history.values();
        let log = self.keys.number(values, key);
        if let Some(position) = start(values, from) {
            self.consumer(call).seek(log, position, call.place);
        }
        let is_readable = match entries {
            ValueId::NIL if self.has_results && call.returned_null() => {
                let consumer = self.consumers.entry(call.operation.process).or_default();
                consumer.take(call.place, log, 0..0, &mut self.batches);
                true
            }
            ValueId::NIL => false,
            _ => self.batch(call, log, entries),
        };
        // A failed poll may have moved the consumer, and no transaction takes that back.
        if !is_readable || !call.is_ok() {
            self.reset(call);
        }
    }

    fn poll_all(&mut self, call: Call<'a>, entries: ValueId) {
        let values = self.history.values();
        let Shape::Map(by_key) = values.shape(entries) else {
            if entries != ValueId::NIL {
                self.doubt(call);
            }
            if call.is_ok() || call.role == Role::Poll {
                self.reset(call);
            }
            return self.rebalance(call);
        };
        self.rebalance(call);
        self.consumer(call).begin_poll();
        let mut is_read = true;
        for of_log in by_key {
            let log = self.keys.number(values, of_log[0]);
            is_read &= self.batch(call, log, of_log[1]);
        }
        if !is_read {
            self.reset(call);
        } else if call.is_ok() {
            self.consumer(call).end_poll(call.place);
        }
    }

    /// Lets the consumer continue anywhere in the logs that the system moved during an operation.
    fn rebalance(&mut self, call: Call<'a>) {
        let values = self.history.values();
        let events = values.list(self.rebalances.get(call.place as usize)).unwrap_or_default();
        for key in events.iter().flat_map(|event| rebalanced_keys(values, *event)) {
            let log = self.keys.number(values, *key);
            self.consumer(call).seek(log, Position::Anywhere, call.place);
        }
    }

    /// Adds what a poll got from one log. Returns whether all of it could be read.
    fn batch(&mut self, call: Call<'a>, log: u32, entries: ValueId) -> bool {
        let list = self.history.values().list(entries);
        let begin = self.polled.len();
        self.add_polled(call.place, log, list.unwrap_or_default());
        let is_read = list.is_some_and(|list| list.len() == self.polled.len() - begin);
        let has_entries = begin < self.polled.len();
        let is_complete = is_read && call.is_ok();
        if has_entries || is_complete {
            let consumer = self.consumers.entry(call.operation.process).or_default();
            if call.operation.outcome == Outcome::Fail {
                consumer.save(log);
            }
            let polled = begin as u32..self.polled.len() as u32;
            consumer.take(call.place, log, polled, &mut self.batches);
        }
        if !is_read {
            self.doubt(call);
        }
        is_read
    }

    /// Adds entries up to the first one that is not `[offset, value]`, and updates the first and
    /// last poll of each.
    fn add_polled(&mut self, place: u32, log: u32, entries: &[ValueId]) {
        let values = self.history.values();
        let mut revision = Revision::default();
        for (offset, value) in entries.iter().map_while(|entry| values.pair(*entry)) {
            let Some((offset, id)) = self.entries.offset(values, offset) else { return };
            let value = self.values.number(value) as u32;
            let may_repeat = self.has_revisions && !offset.is_id();
            let repeats = if may_repeat { revision.add_event(id, value) } else { 0 };
            let entry = self.entries.number(Identity { log, offset: id, value, repeats }, offset);
            let [first, last] = self.entries.all[entry as usize].polls.get_or_insert([place; 2]);
            let end = |place: u32| self.ends[place as usize];
            if end(place) < end(*first) {
                *first = place;
            }
            if end(place) > end(*last) {
                *last = place;
            }
            self.polled.push(entry);
        }
    }

    /// Treats the negative offsets of sends as unknown, unless a poll returned one too. Kafka
    /// returns a negative offset if it does not know the real one.
    fn forget_negative_offsets(&mut self) {
        if self.entries.all.iter().any(|polled| polled.offset.is_negative()) {
            return;
        }
        let values = self.history.values();
        for id in &mut self.offsets {
            if Offset::of(values, *id).is_some_and(Offset::is_negative) {
                *id = ValueId::NIL;
            }
        }
    }

    /// Removes the duplicates whose entries other sends explain.
    fn remove_duplicates(&mut self) {
        if !self.sends.iter().any(|send| send.is_duplicate) {
            return;
        }
        let history = self.history;
        let attempt = |send: &Send, offset: ValueId| {
            let offset = match history.operations()[send.place as usize].outcome {
                Outcome::Fail => return None,
                Outcome::Ok => Offset::of(history.values(), offset),
                Outcome::Info | Outcome::Open => None,
            };
            Some(Attempt { log: send.log, value: send.value, offset })
        };

        let mut sends: Vec<_> = self.sends.drain(..).zip(self.offsets.drain(..)).collect();
        let mut originals = Originals::new(&self.entries.all);
        for (send, offset) in &sends {
            if !send.is_duplicate
                && let Some(original) = attempt(send, *offset)
            {
                originals.add(original);
            }
        }

        sends.retain(|(send, offset)| {
            if !send.is_duplicate {
                return true;
            }
            let Some(duplicate) = attempt(send, *offset) else { return true };
            let is_explained = originals.explain(duplicate);
            if !is_explained {
                originals.add(duplicate);
            }
            !is_explained
        });
        (self.sends, self.offsets) = sends.into_iter().unzip();
    }

    /// Adds the entries of the sends that got an offset. Acknowledged ones come first, because the
    /// others may not exist.
    fn add_sent(&mut self) {
        let values = self.history.values();
        let operations = self.history.operations();
        let mut counts: FxHashMap<Identity, u32> = FxHashMap::default();
        for outcome in [Outcome::Ok, Outcome::Info] {
            let sends = (0..).zip(&mut self.sends).zip(&self.offsets);
            for ((number, send), offset) in sends {
                let has_outcome = operations[send.place as usize].outcome == outcome;
                if !has_outcome {
                    continue;
                }
                let Some((offset, id)) = self.entries.offset(values, *offset) else { continue };
                let first = Identity { log: send.log, offset: id, value: send.value, repeats: 0 };
                let mut entry = self.entries.number(first, offset);

                // One revision may have equal events, so a second send gets an entry of its own.
                let is_taken = self.entries.all[entry as usize].send.is_some();
                let may_repeat = self.has_revisions && !offset.is_id();
                if is_taken && may_repeat {
                    let repeats = *counts.entry(first).and_modify(|count| *count += 1).or_insert(1);
                    entry = self.entries.number(Identity { repeats, ..first }, offset);
                }
                self.entries.all[entry as usize].send.get_or_insert(number);
                send.entry = Some(entry);
            }
        }
    }

    fn finish(mut self) -> Logs<'a> {
        let mut consumers: Vec<_> = self.consumers.drain().collect();
        consumers.sort_unstable_by_key(|(process, _)| *process);
        consumers.iter_mut().for_each(|(_, consumer)| consumer.reset(&mut self.batches));
        self.forget_negative_offsets();
        self.remove_duplicates();
        self.add_sent();

        // Sorting renumbers the entries, so update every reference to them.
        let Self { keys, values, mut sends, batches, mut polled, ends, doubts, .. } = self;
        let (entries, renumbered) = self.entries.sort(keys.names.len() as u32);
        let sent = sends.iter_mut().filter_map(|send| send.entry.as_mut());
        sent.chain(&mut polled).for_each(|entry| *entry = renumbered[*entry as usize]);
        let has_revisions = self.has_revisions;
        let has_steps = self.has_steps;
        Logs {
            keys,
            values,
            sends,
            batches,
            polled,
            entries,
            ends,
            has_revisions,
            has_steps,
            doubts,
        }
    }

    fn consumer(&mut self, call: Call<'a>) -> &mut Consumer {
        self.consumers.entry(call.operation.process).or_default()
    }

    /// Forgets the positions of an operation's consumer, so that it may continue anywhere.
    fn reset(&mut self, call: Call<'a>) {
        self.consumers.entry(call.operation.process).or_default().reset(&mut self.batches);
    }

    /// Notes a response that could not be read. That of a failure may be an error message.
    fn doubt(&mut self, call: Call<'a>) {
        if call.is_ok() {
            let line = self.history.view(call.place as usize).line();
            let reason = "returned something other than a list of [offset, value]";
            self.doubts.push(format!("the poll in line {line} {reason}"));
        }
    }
}

/// Returns the keys of an event of Jepsen's `:rebalance-log`: `{"keys": [1, 2]}`.
fn rebalanced_keys(values: &Values, event: ValueId) -> &[ValueId] {
    let Shape::Map(fields) = values.shape(event) else { return &[] };
    let keys = fields.iter().find(|field| values.as_text(field[0]) == Some("keys"));
    keys.and_then(|field| values.list(field[1])).unwrap_or_default()
}

/// Counts equal events within the revision that a response is at.
#[derive(Default)]
struct Revision {
    /// The revision and its first value.
    first: Option<(ValueId, u32)>,
    /// The values behind the first. Most revisions have none, and need no table.
    others: FxHashMap<u32, u32>,
}

impl Revision {
    /// Adds an event, and returns how many equal ones precede it.
    fn add_event(&mut self, revision: ValueId, value: u32) -> u32 {
        let Some((_, first)) = self.first.filter(|(current, _)| *current == revision) else {
            *self = Self { first: Some((revision, value)), others: FxHashMap::default() };
            return 0;
        };
        let count = self.others.entry(value).or_insert_with(|| u32::from(value == first));
        std::mem::replace(count, *count + 1)
    }
}

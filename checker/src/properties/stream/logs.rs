//! Reads the operations on logs, in both forms in which people record them.
//!
//! With a key: `send` of `value`, which returns `[offset, value]`, and `poll` from an offset, which
//! returns `[[offset, value], …]`. Or as Jepsen does, with steps that have keys of their own:
//! `["send", key, [offset, value]]` and `["poll", {key: [[offset, value], …]}]`.

use std::ops::Range;

use rustc_hash::FxHashMap;

use super::super::elements::Elements;
use super::offset::Offset;
use crate::history::{History, Operation, Outcome, Shape, ValueId, Values};

/// The logs of a history.
pub(super) struct Logs<'a> {
    pub(super) logs: Vec<Log>,
    /// The numbers of all values that were sent or polled.
    pub(super) values: Elements<'a>,
    /// Answers that could not be read.
    pub(super) doubts: Vec<String>,
    /// The number of each log by its key.
    pub(super) by_key: FxHashMap<ValueId, usize>,
    history: &'a History,
    /// Keys are texts in a map, and may be numbers elsewhere.
    by_name: FxHashMap<String, usize>,
    /// The values of invocations, where completions have others.
    arguments: FxHashMap<usize, ValueId>,
    consumers: Consumers,
}

/// One log.
#[derive(Default)]
pub(super) struct Log {
    /// Its name; empty in a history without keys.
    pub(super) key: String,
    /// In the order of their invocations.
    pub(super) sends: Vec<Send>,
    /// In the order of their invocations.
    pub(super) polls: Vec<Poll>,
    /// What all polls returned.
    entries: Vec<(Offset, u32)>,
}

/// An attempt to append a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Send {
    /// The operation.
    pub(super) place: u32,
    pub(super) value: u32,
    /// Where it was appended, if the system said so.
    pub(super) offset: Option<Offset>,
}

/// The entries that a poll returned from one log.
#[derive(Clone, Debug)]
pub(super) struct Poll {
    /// The operation.
    pub(super) place: u32,
    /// Goes on where the last poll of the same number ended.
    pub(super) consumer: u32,
    /// Where it was to begin, if the client said so.
    pub(super) from: Option<Offset>,
    entries: Range<usize>,
}

impl Log {
    /// Returns the offsets and values that a poll returned.
    pub(super) fn polled(&self, poll: &Poll) -> &[(Offset, u32)] {
        &self.entries[poll.entries.clone()]
    }
}

impl<'a> Logs<'a> {
    pub(super) fn of(history: &'a History) -> Self {
        let mut logs = Self {
            logs: Vec::new(),
            values: Elements::new(history.values(), history.operations().len()),
            doubts: Vec::new(),
            history,
            by_key: FxHashMap::default(),
            by_name: FxHashMap::default(),
            arguments: history.arguments().collect(),
            consumers: Consumers::default(),
        };
        let roles = history.by_function(Role::Other, Role::of);
        for (place, operation) in history.operations().iter().enumerate() {
            logs.take(place as u32, operation, roles[operation.function as usize]);
        }
        logs
    }

    fn take(&mut self, place: u32, operation: &Operation, role: Role) {
        let values = self.history.values();
        let steps = values.list(operation.value).filter(|steps| are_steps(values, steps));
        match (role, steps) {
            (Role::Other, _) => {}
            (Role::Assign | Role::Subscribe, _) => {
                if operation.outcome != Outcome::Fail {
                    self.consumers.assign(operation.process, role == Role::Subscribe);
                }
            }
            (_, Some(steps)) => steps.iter().for_each(|step| self.take_step(place, *step)),
            (Role::Send, None) => self.take_send(place, operation),
            (Role::Poll, None) => self.take_poll(place, operation),
            (Role::Transaction, None) => {}
        }
        // What it returned is not recorded. An aborted transaction begins again at the same place.
        if role == Role::Poll && operation.outcome == Outcome::Fail {
            self.consumers.jump(operation.process);
        }
    }

    fn take_send(&mut self, place: u32, operation: &Operation) {
        let (values, answer) = (self.history.values(), operation.value);
        let argument = self.arguments.get(&(place as usize)).copied().unwrap_or(answer);
        let is_plain = operation.outcome != Outcome::Ok || values.same(argument, answer);
        let (value, offset) = if is_plain { (answer, None) } else { placed(values, answer) };
        let log = self.log(operation.key);
        self.add_send(log, place, value, offset);
    }

    fn add_send(&mut self, log: usize, place: u32, value: ValueId, offset: Option<Offset>) {
        let value = self.values.number(value) as u32;
        self.logs[log].sends.push(Send { place, value, offset });
    }

    fn take_poll(&mut self, place: u32, operation: &Operation) {
        let log = self.log(operation.key);
        if operation.outcome != Outcome::Ok {
            return;
        }
        let values = self.history.values();
        let argument = self.arguments.get(&(place as usize));
        let from = argument.and_then(|from| Offset::of(values, *from));
        match values.list(operation.value) {
            Some(entries) => self.add_poll(log, place, from, entries),
            None => {
                // Without a value nobody knows what it returned.
                if operation.value != ValueId::NIL && Offset::of(values, operation.value).is_none()
                {
                    self.doubt(place);
                }
                self.consumers.jump(operation.process);
            }
        }
    }

    /// Adds what a poll returned. Behind an entry without an offset the consumer may be anywhere.
    fn add_poll(&mut self, log: usize, place: u32, from: Option<Offset>, entries: &[ValueId]) {
        let process = self.history.operations()[place as usize].process;
        let consumer = self.consumers.next(process);
        let values = self.history.values();
        let read = |entry: &ValueId| {
            let (offset, value) = values.pair(*entry)?;
            Some((Offset::of(values, offset)?, value))
        };
        let begin = self.logs[log].entries.len();
        for (offset, value) in entries.iter().map_while(read) {
            let value = self.values.number(value) as u32;
            self.logs[log].entries.push((offset, value));
        }
        let end = self.logs[log].entries.len();
        self.logs[log].polls.push(Poll { place, consumer, from, entries: begin..end });
        if end - begin < entries.len() {
            self.doubt(place);
            self.consumers.jump(process);
        }
    }

    /// Adds a step of a transaction, or of an operation that Jepsen recorded.
    fn take_step(&mut self, place: u32, step: ValueId) {
        let values = self.history.values();
        let operation = &self.history.operations()[place as usize];
        let is_ok = operation.outcome == Outcome::Ok;
        match values.list(step).unwrap_or_default() {
            [_, key, value] => {
                let (value, offset) = if is_ok { placed(values, *value) } else { (*value, None) };
                let log = self.log(*key);
                self.add_send(log, place, value, offset);
            }
            [_, polled] if is_ok => match values.shape(*polled) {
                Shape::Map(polled) => {
                    for of_log in polled.chunks_exact(2) {
                        let log = self.log(of_log[0]);
                        match values.list(of_log[1]) {
                            Some(entries) => self.add_poll(log, place, None, entries),
                            None => self.doubt(place),
                        }
                    }
                }
                _ => self.doubt(place),
            },
            // Nobody knows what it returned.
            _ if is_ok => self.consumers.jump(operation.process),
            _ => {}
        }
    }

    /// Returns the number of the log with this key.
    fn log(&mut self, key: ValueId) -> usize {
        if let Some(log) = self.by_key.get(&key) {
            return *log;
        }
        let name = match key {
            ValueId::NIL => String::new(),
            key => self.history.values().words(key),
        };
        let logs = &mut self.logs;
        let log = *self.by_name.entry(name.clone()).or_insert_with(|| {
            logs.push(Log { key: name, ..Log::default() });
            logs.len() - 1
        });
        self.by_key.insert(key, log);
        log
    }

    fn doubt(&mut self, place: u32) {
        let line = self.history.view(place as usize).line();
        let reason = "returned something else than a list of [offset, value]";
        self.doubts.push(format!("the poll in line {line} {reason}"));
    }
}

/// What an operation does.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Send,
    Poll,
    Transaction,
    Assign,
    Subscribe,
    Other,
}

impl Role {
    fn of(f: &str) -> Self {
        match f {
            "send" => Self::Send,
            "poll" => Self::Poll,
            "txn" => Self::Transaction,
            "assign" => Self::Assign,
            "subscribe" => Self::Subscribe,
            _ => Self::Other,
        }
    }
}

/// Whether a list consists of steps: `["send", key, value]` and `["poll"]`.
fn are_steps(values: &Values, steps: &[ValueId]) -> bool {
    let is_step = |step: &ValueId| match values.list(*step) {
        Some([f, _, _]) => values.as_text(*f) == Some("send"),
        Some([f] | [f, _]) => values.as_text(*f) == Some("poll"),
        _ => false,
    };
    !steps.is_empty() && steps.iter().all(is_step)
}

/// Splits `[offset, value]`. An offset that the producer does not know is null.
fn placed(values: &Values, answer: ValueId) -> (ValueId, Option<Offset>) {
    match values.pair(answer) {
        Some((ValueId::NIL, value)) => (value, None),
        Some((offset, value)) => match Offset::of(values, offset) {
            Some(offset) => (value, Some(offset)),
            None => (answer, None),
        },
        None => (answer, None),
    }
}

/// Numbers the consumers. Each goes on where its last poll ended. A process that may begin anywhere
/// becomes another consumer.
#[derive(Default)]
struct Consumers {
    current: FxHashMap<u32, Consumer>,
    count: u32,
}

#[derive(Clone, Copy)]
struct Consumer {
    number: u32,
    /// The system may give the log to another consumer between any two polls, and take it back.
    is_subscribed: bool,
}

impl Consumers {
    /// Returns the consumer of the next poll of a process.
    fn next(&mut self, process: u32) -> u32 {
        let count = &mut self.count;
        let consumer = self.current.entry(process).or_insert_with(|| {
            *count += 1;
            Consumer { number: *count, is_subscribed: false }
        });
        if consumer.is_subscribed {
            *count += 1;
            consumer.number = *count;
        }
        consumer.number
    }

    fn assign(&mut self, process: u32, is_subscribed: bool) {
        self.count += 1;
        self.current.insert(process, Consumer { number: self.count, is_subscribed });
    }

    fn jump(&mut self, process: u32) {
        let current = self.current.get(&process);
        self.assign(process, current.is_some_and(|consumer| consumer.is_subscribed));
    }
}

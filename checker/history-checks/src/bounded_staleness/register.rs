//! Finds out how old the values of reads were.
//!
//! A value is *certainly replaced* when a write has taken effect that began after the value was
//! there. If several writes wrote the same value, a read may have got it from any that began before
//! the read ended, so the latest one counts.
//!
//! Cost: the writes are sorted by time and by value, and each read is looked up. So the total is
//! near-linear, also if values repeat.

use std::collections::BTreeMap;

use checker_base::history::Object;
use checker_base::history::{History, NEVER, Operation, Outcome, ValueId, View};
use checker_base::quantiles::duration;
use checker_base::report::findings::violation;
use checker_base::report::{Fingerprint, Violation, fingerprint};
use checker_base::text::{describe, describe_process, describe_value, seconds};

use super::super::elements::Elements;
use super::accesses::initial_value;

/// A position among the events, from 1. The initial value was there at position 0.
type Position = u64;

/// Returns the position of the invocation.
fn begun(operation: &Operation) -> Position {
    u64::from(operation.invoked) + 1
}

/// Returns the position of the completion, which is never reached if the outcome is unknown.
fn over(operation: &Operation) -> Position {
    if operation.completed == NEVER { Position::MAX } else { u64::from(operation.completed) + 1 }
}

/// A write that may have taken effect, or the initial value.
#[derive(Clone, Copy, Debug)]
struct Write {
    /// The place of its operation; none for the initial value.
    place: Option<u32>,
    begun: Position,
    /// When it had certainly taken effect.
    over: Position,
    /// The read whose end shows that, if it is not the end of the write.
    read_by: Option<u32>,
}

/// A write by its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Source {
    value: usize,
    begun: Position,
    /// Its number, or that of an earlier write of the value that may have taken effect later.
    write: usize,
}

/// A read that succeeded.
#[derive(Clone, Copy, Debug)]
pub(super) struct Read<'a> {
    pub(super) place: u32,
    operation: &'a Operation,
    value: usize,
}

/// What a read found.
#[derive(Debug)]
pub(super) struct Found<'r> {
    pub(super) read: &'r Read<'r>,
    pub(super) value: Value,
    /// How old the initial value was, which would have been the oldest response.
    pub(super) oldest: Option<Staleness>,
}

/// The value that a read found.
#[derive(Debug)]
pub(super) enum Value {
    /// No client can have written it.
    Unwritten,
    /// It may have been the latest one.
    Current,
    /// It had certainly been replaced.
    Replaced(Staleness),
}

/// How old a value was when a read began.
#[derive(Clone, Copy, Debug)]
pub(super) struct Staleness {
    /// The write that it came from, by number.
    source: usize,
    /// The write that was the first to have replaced it.
    replaced_by: usize,
    /// The time since then, in nanoseconds.
    pub(super) age: u64,
    /// How many later writes had certainly taken effect.
    pub(super) missed: u64,
}

/// The operations on one register.
pub(super) struct Register<'a> {
    history: &'a History,
    /// The times of all events.
    times: &'a [u64],
    /// Whether the options give it a first value, so that it never had `null` before.
    has_initial_value: bool,
    /// The initial value, and then the writes in order of invocation.
    writes: Vec<Write>,
    /// In order of values, and then of invocation.
    sources: Vec<Source>,
    /// In order of invocation.
    reads: Vec<Read<'a>>,
    /// For each write, the one that was over first, of it and all that began later.
    first_over: Vec<usize>,
    /// The first failed write of each value.
    failed: BTreeMap<usize, u32>,
}

impl<'a> Register<'a> {
    pub(super) fn new(history: &'a History, times: &'a [u64], object: &Object<'a>) -> Self {
        let mut values = Elements::new(history.values(), object.len());
        let initial = Write { place: None, begun: 0, over: 0, read_by: None };
        let source = Source { value: values.number(ValueId::NIL), begun: 0, write: 0 };
        let mut register = Self {
            history,
            times,
            has_initial_value: initial_value(history, object).is_some(),
            writes: vec![initial],
            sources: vec![source],
            reads: Vec::new(),
            first_over: Vec::new(),
            failed: BTreeMap::new(),
        };

        let read = history.function("read");
        let write = history.function("write");
        let cas = history.function("cas");
        for (place, operation) in object.iter() {
            let f = Some(operation.function);
            if f == read && operation.outcome == Outcome::Ok {
                let value = values.number(operation.value);
                register.reads.push(Read { place, operation, value });
            } else if f == write {
                register.add_write(place, operation, values.number(operation.value));
            } else if f == cas
                && let Some((_, new)) = history.values().pair(operation.value)
            {
                register.add_write(place, operation, values.number(new));
            }
        }
        register.order();
        register
    }

    fn add_write(&mut self, place: u32, operation: &Operation, value: usize) {
        if operation.outcome == Outcome::Fail {
            self.failed.entry(value).or_insert(place);
            return;
        }
        let begun = begun(operation);
        let over = over(operation);
        self.sources.push(Source { value, begun, write: self.writes.len() });
        self.writes.push(Write { place: Some(place), begun, over, read_by: None });
    }

    /// Sorts the writes by value, and fills [`Self::first_over`].
    fn order(&mut self) {
        self.sources.sort_unstable();
        self.tighten_ends();

        // A read may have got its value from any earlier write of it. So each source points to the
        // one that may have taken effect last, which makes the read least stale.
        for number in 1..self.sources.len() {
            let before = self.sources[number - 1];
            let source = self.sources[number];
            let is_later = self.writes[before.write].over > self.writes[source.write].over;
            if before.value == source.value && is_later {
                self.sources[number].write = before.write;
            }
        }

        // A running minimum of `over`, from the last write to the first.
        self.first_over = (0..self.writes.len()).collect();
        for number in (1..self.writes.len()).rev() {
            let after = self.first_over[number];
            if self.writes[after].over < self.writes[number - 1].over {
                self.first_over[number - 1] = after;
            }
        }
    }

    /// Moves the end of a write back to that of a read, if no other write can have written what
    /// the read returned. The write had taken effect by then.
    fn tighten_ends(&mut self) {
        for number in 0..self.reads.len() {
            let Read { place, operation, value } = self.reads[number];
            let Some(last) = self.last_source(value, over(operation)) else { continue };
            let is_only = last == 0 || self.sources[last - 1].value != value;
            let write = &mut self.writes[self.sources[last].write];
            if is_only && over(operation) < write.over {
                write.over = over(operation);
                write.read_by = Some(place);
            }
        }
    }

    /// Finds the last write of a value that had begun by a position.
    fn last_source(&self, value: usize, by: Position) -> Option<usize> {
        let is_before = |source: &Source| (source.value, source.begun) <= (value, by);
        let last = self.sources.partition_point(is_before).checked_sub(1)?;
        if self.sources[last].value == value { Some(last) } else { None }
    }

    /// Checks the reads, in order of invocation.
    pub(super) fn reads(&self) -> impl Iterator<Item = Found<'_>> {
        let mut ended: Vec<_> = (0..self.writes.len()).collect();
        ended.sort_unstable_by_key(|write| self.writes[*write].over);
        let mut ended = ended.into_iter().peekable();
        let mut done = Done::new(self.writes.len());
        self.reads.iter().map(move |read| {
            let begun = begun(read.operation);
            while let Some(write) = ended.next_if(|write| self.writes[*write].over < begun) {
                done.add(write);
            }
            let value = match self.last_source(read.value, over(read.operation)) {
                None => Value::Unwritten,
                Some(source) => {
                    let staleness = self.staleness(self.sources[source].write, begun, &done);
                    staleness.map_or(Value::Current, Value::Replaced)
                }
            };
            Found { read, value, oldest: self.staleness(0, begun, &done) }
        })
    }

    /// Whether no write can have written what a read found.
    pub(super) fn is_unwritten(&self, found: &Found<'_>) -> bool {
        match found.value {
            Value::Unwritten => true,
            Value::Replaced(staleness) => self.has_initial_value && staleness.source == 0,
            Value::Current => false,
        }
    }

    /// Returns how old the value of a write was at a position, if it had certainly been replaced.
    fn staleness(&self, source: usize, at: Position, done: &Done) -> Option<Staleness> {
        let is_earlier = |write: &Write| write.begun <= self.writes[source].over;
        let later = self.writes.partition_point(is_earlier);
        let replaced_by = *self.first_over.get(later)?;
        let since = self.writes[replaced_by].over;
        if since >= at {
            return None;
        }
        let age = self.time(at) - self.time(since);
        Some(Staleness { source, replaced_by, age, missed: done.count_from(later) })
    }

    fn time(&self, position: Position) -> u64 {
        self.times[position.saturating_sub(1) as usize]
    }
}

impl<'a> Register<'a> {
    pub(super) fn view(&self, place: u32) -> View<'a> {
        self.history.view(place as usize)
    }

    /// Explains why a read was stale, and lists up to `writes` of the writes that it missed.
    pub(super) fn stale(
        &self,
        read: &Read<'_>,
        found: &Staleness,
        fingerprint: Fingerprint,
        summary: &str,
        writes: usize,
    ) -> Violation {
        let is_missed = |(number, write): &(usize, &Write)| {
            let is_between =
                write.begun > self.writes[found.source].over && write.over < begun(read.operation);
            is_between && *number != found.replaced_by
        };
        let missed = self.writes.iter().enumerate().filter(is_missed).take(writes - 1);
        let missed = missed.flat_map(|(_, write)| [write.place, write.read_by]).flatten();
        let mut shown: Vec<_> = missed.map(|place| self.view(place)).collect();
        let read = self.view(read.place);
        let steps = vec![
            format!("{}.", describe(read)),
            match self.writes[found.source].place {
                None => "The value was there before the first write.".into(),
                Some(_) => self.written("The value was written by", found.source, &mut shown),
            },
            self.written("It was definitely overwritten by", found.replaced_by, &mut shown),
            format!("That had completed {} before the read began.", duration(found.age)),
        ];
        violation(read, fingerprint, summary, steps, shown)
    }

    /// Describes a write, and the read that shows that it had taken effect. Adds both to `shown`.
    fn written(&self, what: &str, number: usize, shown: &mut Vec<View<'a>>) -> String {
        let write = &self.writes[number];
        let Some(operation) = write.place.map(|place| self.view(place)) else { return what.into() };
        shown.push(operation);
        let Some(read) = write.read_by.map(|place| self.view(place)) else {
            return format!("{what} {}.", describe(operation));
        };
        shown.push(read);
        let reader = describe_process(read);
        let by = seconds(self.time(write.over));
        format!("{what} {}. It was read by {reader} until {by}.", describe(operation))
    }

    /// Explains that no client can have written the value that a read returned.
    pub(super) fn unwritten(&self, read: &Read<'_>) -> Violation {
        let value = read.value;
        let next = self.sources.partition_point(|it| (it.value, it.begun) <= (value, 0));
        let later = self.sources.get(next).filter(|source| source.value == value);
        let later = later.and_then(|source| self.writes[source.write].place);
        let failed = self.failed.get(&value).copied();
        let read = self.view(read.place);
        let (step, writer) = match (later, failed) {
            (Some(place), _) => ("It was written only later", Some(place)),
            (None, Some(place)) => ("Its write failed, and had no effect", Some(place)),
            (None, None) => ("No operation wrote it", None),
        };
        let writer = writer.map(|place| self.view(place));
        let step = match writer {
            None => format!("{step}."),
            Some(writer) => format!("{step}: {}.", describe(writer)),
        };
        let value = describe_value(&read.value());
        let fingerprint = fingerprint!("a read returned {value}, which nobody had written");
        let summary = format!("a read returned {value}, which nobody had written");
        violation(
            read,
            fingerprint,
            &summary,
            vec![format!("{}.", describe(read)), step],
            writer.into_iter().collect(),
        )
    }
}

/// Counts the writes that have taken effect, from a number on: a Fenwick tree.
struct Done {
    counts: Vec<u32>,
    total: u32,
}

impl Done {
    fn new(writes: usize) -> Self {
        Self { counts: vec![0; writes + 1], total: 0 }
    }

    fn add(&mut self, write: usize) {
        self.total += 1;
        let mut place = write + 1;
        while let Some(count) = self.counts.get_mut(place) {
            *count += 1;
            place += lowest_bit(place);
        }
    }

    /// Returns how many of the writes from this number on have taken effect.
    fn count_from(&self, write: usize) -> u64 {
        let mut place = write;
        let mut earlier = 0;
        while place > 0 {
            earlier += self.counts[place];
            place -= lowest_bit(place);
        }
        (self.total - earlier).into()
    }
}

/// Returns the lowest set bit of a position in a Fenwick tree: the number of writes that it covers.
fn lowest_bit(place: usize) -> usize {
    place.isolate_lowest_one()
}

//! Guesses the order of the transactions with which the search begins. The better the guess, the
//! less the search has to change.
//!
//! Transactions take effect in the order of their completions. Each is preceded by the transactions
//! on which it seems to depend: the writers of what it read, the readers of what it overwrites, and
//! writers whose versions would hide its own from later readers.

use super::accesses::Accesses;
use crate::transactions::versions::NONE;

/// How many writers of a key are considered that wait at the same time.
const WAITING_MAX: usize = 64;

/// Returns all transactions in an order that keeps to real time.
pub(super) fn guess(accesses: &Accesses) -> Vec<u32> {
    let mut guess = Guess::new(accesses);
    for (event, transaction) in accesses.completions() {
        guess.begin_until(*event);
        guess.take_effect(*transaction);
    }
    guess.begin_until(NONE);
    (0..accesses.len() as u32).for_each(|transaction| guess.take_effect(transaction));
    guess.order
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Waiting,
    /// Others take effect before it.
    Next,
    Done,
}

/// The first completion and the last invocation of some transactions.
#[derive(Clone, Copy)]
struct Span {
    first_end: u32,
    last_begin: u32,
}

impl Span {
    /// Returns the span of the transactions of both.
    fn merge(self, other: Self) -> Self {
        Self {
            first_end: self.first_end.min(other.first_end),
            last_begin: self.last_begin.max(other.last_begin),
        }
    }
}

struct Guess<'a> {
    accesses: &'a Accesses,
    /// The span of the transactions that wrote or read each version.
    spans: Vec<Span>,
    /// How many readers of each version are known to be done.
    readers_done: Vec<u32>,
    /// The writer of the current version of each key.
    current: Vec<u32>,
    /// The versions of each key whose writers have begun.
    begun_writes: Vec<Vec<u32>>,
    /// The number of transactions that have begun.
    begun: u32,
    states: Vec<State>,
    order: Vec<u32>,
}

impl<'a> Guess<'a> {
    fn new(accesses: &'a Accesses) -> Self {
        let span = |transaction: u32| {
            let interval = accesses.interval(transaction);
            Span { first_end: interval.completed, last_begin: interval.invoked }
        };
        let all = 0..accesses.len() as u32;
        let writers = all.flat_map(|at| accesses.writes(at)).map(|write| write.writer);
        let of_version = |(version, writer): (u32, u32)| {
            let readers = accesses.readers(version).iter().map(|reader| span(*reader));
            readers.fold(span(writer), Span::merge)
        };
        Self {
            accesses,
            spans: (0..).zip(writers).map(of_version).collect(),
            readers_done: vec![0; accesses.versions()],
            current: vec![NONE; accesses.keys.len()],
            begun_writes: vec![vec![]; accesses.keys.len()],
            begun: 0,
            states: vec![State::Waiting; accesses.len()],
            order: Vec::with_capacity(accesses.len()),
        }
    }

    /// Begins all transactions that were invoked before an event.
    fn begin_until(&mut self, event: u32) {
        let accesses = self.accesses;
        let is_begun =
            |at: u32| (at as usize) < accesses.len() && accesses.interval(at).invoked < event;
        while is_begun(self.begun) {
            for write in accesses.writes(self.begun) {
                let version = accesses.version(write.key, self.begun);
                self.begun_writes[write.key as usize].push(version);
            }
            self.begun += 1;
        }
    }

    /// Lets a transaction take effect, and before it those on which it seems to depend.
    fn take_effect(&mut self, transaction: u32) {
        let mut next = vec![transaction];
        while let Some(transaction) = next.last().copied() {
            if self.states[transaction as usize] == State::Done {
                next.pop();
                continue;
            }
            self.states[transaction as usize] = State::Next;
            if let Some(earlier) = self.earlier(transaction) {
                next.push(earlier);
                continue;
            }
            for write in self.accesses.writes(transaction) {
                self.current[write.key as usize] = self.accesses.seen_as(write.key, transaction);
            }
            self.states[transaction as usize] = State::Done;
            self.order.push(transaction);
        }
    }

    /// Returns a transaction that should take effect before another one.
    fn earlier(&mut self, transaction: u32) -> Option<u32> {
        let accesses = self.accesses;
        let reads = accesses.reads(transaction).iter();
        let mut sources = reads.map(|read| read.writer).filter(|writer| accesses.is_known(*writer));
        if let Some(source) = sources.find(|source| self.is_waiting(*source)) {
            return Some(source);
        }
        accesses.writes(transaction).iter().find_map(|write| {
            let version = accesses.version(write.key, transaction);
            self.hidden_writer(write.key, version).or_else(|| self.waiting_reader(write.key))
        })
    }

    fn is_waiting(&self, transaction: u32) -> bool {
        transaction < self.begun && self.states[transaction as usize] == State::Waiting
    }

    /// Finds a writer that was over before the start of a transaction that still saw this version.
    fn hidden_writer(&mut self, key: u32, version: u32) -> Option<u32> {
        let begun = &mut self.begun_writes[key as usize];
        let writer = |version: u32| self.accesses.writer(version);
        // Drop the most recent writes that have taken effect, so that they are not scanned again.
        while begun.pop_if(|last| self.states[writer(*last) as usize] == State::Done).is_some() {}
        let last_begin = self.spans[version as usize].last_begin;
        let begun = self.begun_writes[key as usize].iter().rev().take(WAITING_MAX);
        let mut hidden = begun.filter(|other| self.spans[**other as usize].first_end < last_begin);
        hidden.find(|other| self.is_waiting(writer(**other))).map(|other| writer(*other))
    }

    /// Finds a reader of the current version of a key that has not taken effect.
    fn waiting_reader(&mut self, key: u32) -> Option<u32> {
        let version = self.accesses.version(key, self.current[key as usize]);
        let readers = self.accesses.readers(version);
        let done = &mut self.readers_done[version as usize];
        let is_done = |reader: &u32| self.states[*reader as usize] == State::Done;
        // Remember how many leading readers are done, so that they are not scanned again.
        while readers.get(*done as usize).is_some_and(is_done) {
            *done += 1;
        }
        let rest = readers[*done as usize..].iter();
        rest.copied().take(WAITING_MAX).find(|reader| self.is_waiting(*reader))
    }
}

//! Matches entries with the sends that added them, and so finds the transactions of unknown
//! outcome that committed.
//!
//! A send that got an offset names its entry. Any other entry is matched by its value. Where
//! several sends have that value the match may be a guess, from which no violation may follow.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use checker_base::history::{History, Operation, Outcome};
use rustc_hash::FxHashMap;

use super::logs::Logs;

/// Which send added which entry.
pub(super) struct Senders {
    /// By entry: the send that added it.
    senders: Vec<Option<u32>>,
    /// By send: its entry, if it took effect.
    entries: Vec<Option<u32>>,
    /// By send: whether only a guess could say which entry it has.
    is_ambiguous: Vec<bool>,
    /// The operations of unknown outcome that committed, each with a polled entry that shows it.
    commits: FxHashMap<u32, u32>,
    /// Of each value, the first entry that no send can have added.
    pub(super) orphans: Vec<u32>,
    /// Sends that took effect and got the entry of another one.
    pub(super) collisions: Vec<u32>,
}

/// How to match.
#[derive(Clone, Copy)]
pub(super) struct Rules {
    pub(super) at_least_once: bool,
    /// Whether to choose a match where several are possible.
    pub(super) guesses: bool,
}

impl Senders {
    pub(super) fn of(history: &History, logs: &Logs<'_>, rules: Rules) -> Self {
        let senders = Self {
            senders: vec![None; logs.entries.all.len()],
            entries: vec![None; logs.sends.len()],
            is_ambiguous: vec![false; logs.sends.len()],
            commits: FxHashMap::default(),
            orphans: Vec::new(),
            collisions: Vec::new(),
        };
        let mut matcher = Matcher { history, logs, rules, found: senders };
        // Sends of unknown outcome come last, because matching by value shows which committed.
        matcher.place_by_offset(Outcome::Ok);
        matcher.match_by_value();
        matcher.place_by_offset(Outcome::Info);
        matcher.found
    }

    pub(super) fn sender(&self, entry: u32) -> Option<u32> {
        self.senders[entry as usize]
    }

    pub(super) fn entry(&self, send: u32) -> Option<u32> {
        self.entries[send as usize]
    }

    pub(super) fn is_ambiguous(&self, send: u32) -> bool {
        self.is_ambiguous[send as usize]
    }

    pub(super) fn needs_guesses(&self) -> bool {
        self.is_ambiguous.contains(&true)
    }

    /// Returns a polled entry that shows that an operation of unknown outcome committed.
    pub(super) fn proof_of_commit(&self, place: u32) -> Option<u32> {
        self.commits.get(&place).copied()
    }
}

struct Matcher<'a> {
    history: &'a History,
    logs: &'a Logs<'a>,
    rules: Rules,
    found: Senders,
}

impl Matcher<'_> {
    /// Gives the committed sends with this outcome the entries at their offsets.
    fn place_by_offset(&mut self, outcome: Outcome) {
        for (number, send) in (0..).zip(&self.logs.sends) {
            let Some(entry) = send.entry else { continue };
            if self.operation(number).outcome != outcome {
                continue;
            }
            let took_effect = outcome == Outcome::Ok || self.has_committed(number);
            if !took_effect {
                continue;
            }

            self.found.entries[number as usize] = Some(entry);
            let first_sender = *self.found.senders[entry as usize].get_or_insert(number);
            if first_sender != number {
                self.found.collisions.push(number);
            }
        }
    }

    /// Matches the polled entries that no acknowledged offset explains.
    fn match_by_value(&mut self) {
        let Logs { entries, sends, .. } = self.logs;
        let is_free =
            |entry: &u32| entries[*entry].is_polled() && self.found.sender(*entry).is_none();
        let mut free: Vec<_> = (0..entries.all.len() as u32).filter(is_free).collect();
        if free.is_empty() {
            return;
        }
        let of_entry = |entry: &u32| (entries[*entry].log, entries[*entry].value);
        free.sort_by_cached_key(|entry| (of_entry(entry), self.seen(*entry)));

        let of_send = |send: &u32| (sends[*send as usize].log, sends[*send as usize].value);
        let is_possible = |send: &u32| self.operation(*send).outcome != Outcome::Fail;
        let mut possible: Vec<_> = (0..sends.len() as u32).filter(is_possible).collect();
        possible.sort_by_cached_key(of_send);

        // Both lists are sorted by log and value, so one pass pairs their groups.
        let mut rest = possible.as_slice();
        for same in free.chunk_by(|a, b| of_entry(a) == of_entry(b)) {
            let value = of_entry(&same[0]);
            let smaller = rest.iter().take_while(|send| of_send(send) < value).count();
            rest = &rest[smaller..];
            let count = rest.iter().take_while(|send| of_send(send) == value).count();
            self.match_value(same, &rest[..count]);
        }
    }

    /// Matches the entries of one value, in the order in which they were seen, with its sends, in
    /// the order in which they began. A send that fits an entry fits all later ones, so no other
    /// choice could match more.
    fn match_value(&mut self, entries: &[u32], sends: &[u32]) {
        let mut pool = Pool::default();
        let mut begun = 0;
        let mut is_ambiguous = false;
        let mut orphan = None;
        for &entry in entries {
            let has_begun = |send: &&u32| self.operation(**send).invoked < self.seen(entry);
            for &send in sends[begun..].iter().take_while(has_begun) {
                self.add(&mut pool, send);
                begun += 1;
            }

            let (own, choices) = pool.take(entry);
            let may_retry = self.rules.at_least_once && !self.logs.entries[entry].is_repeat;
            let retried = if may_retry {
                pool.retried.or_else(|| sends[..begun].first().copied())
            } else {
                None
            };
            let Some(send) = own.or(retried) else {
                orphan.get_or_insert(entry);
                continue;
            };

            // Of the copies of a retried send, any may be the one that its order applies to.
            is_ambiguous |= may_retry || choices > 1;
            let may_match = self.rules.guesses || !is_ambiguous;
            // If only one send has begun, it is the sender even if its entry is ambiguous.
            if may_match || begun == 1 {
                self.attribute(entry, send);
            }
            if own.is_some() && may_match {
                self.found.entries[send as usize] = Some(entry);
            }
        }

        self.found.orphans.extend(orphan);
        if is_ambiguous && !self.rules.guesses {
            sends.iter().for_each(|send| self.found.is_ambiguous[*send as usize] = true);
        }
    }

    /// Adds a send to the candidates, unless it has an acknowledged offset already.
    fn add(&self, pool: &mut Pool, send: u32) {
        let is_ok = self.operation(send).outcome == Outcome::Ok;
        if is_ok {
            pool.retried.get_or_insert(send);
        }
        match self.logs.sends[send as usize].entry {
            Some(_) if is_ok => {}
            Some(entry) => pool.with_offset.entry(entry).or_default().push(send),
            // A guess should place what took effect, and commit as little else as it can.
            None => {
                let has_committed = is_ok || self.has_committed(send);
                pool.others.push((has_committed, self.is_alone(send), Reverse(send)));
            }
        }
    }

    /// Records that a send added an entry, which shows that its operation committed.
    fn attribute(&mut self, entry: u32, send: u32) {
        self.found.senders[entry as usize] = Some(send);
        if self.operation(send).outcome != Outcome::Ok {
            self.found.commits.entry(self.logs.sends[send as usize].place).or_insert(entry);
        }
    }

    /// Returns the event at which an entry was first known to be polled.
    fn seen(&self, entry: u32) -> u32 {
        self.logs.entries[entry].first_poll().map_or(0, |place| self.logs.ends[place as usize])
    }

    fn has_committed(&self, send: u32) -> bool {
        self.found.commits.contains_key(&self.logs.sends[send as usize].place)
    }

    /// Whether its operation has no other send.
    fn is_alone(&self, send: u32) -> bool {
        let place = |send: u32| self.logs.sends.get(send as usize).map(|send| send.place);
        place(send.wrapping_sub(1)) != place(send) && place(send + 1) != place(send)
    }

    fn operation(&self, send: u32) -> &Operation {
        &self.history.operations()[self.logs.sends[send as usize].place as usize]
    }
}

/// The sends of one value that have begun and have no entry yet.
#[derive(Default)]
struct Pool {
    /// The sends of unknown outcome that got an offset, by the entry at that offset.
    with_offset: FxHashMap<u32, Vec<u32>>,
    /// The sends without an offset, as `(has_committed, is_alone, send)`. The best guess is on top.
    others: BinaryHeap<(bool, bool, Reverse<u32>)>,
    /// An acknowledged send, which may explain any number of copies.
    retried: Option<u32>,
}

impl Pool {
    /// Takes a send for an entry, and returns how many there were to choose from.
    fn take(&mut self, entry: u32) -> (Option<u32>, usize) {
        let named = self.with_offset.remove(&entry).unwrap_or_default();
        let choices = named.len() + self.others.len();
        let other = || self.others.pop().map(|(_, _, Reverse(send))| send);
        (named.first().copied().or_else(other), choices)
    }
}

//! The states of lists through which transactions passed. Most histories have an order that follows
//! them in real time. It explains every read, so it proves every consistency model, and there is no
//! need for the dependency graph, which takes more time and memory.
//!
//! The longest read of a list shows its states. A transaction waits until each list is in the state
//! that it read or changed. It changes a state only after all who read it.

use checker_base::history::{Outcome, ValueId};

use super::micro::{Action, Micro, Transactions};
use super::order::Precedence;
use super::rows::Rows;
use super::versions::{NONE, Versions};

/// What a transaction did to a list.
#[derive(Clone, Copy)]
struct Step {
    transaction: u32,
    key: u32,
    /// The state in which it found the list.
    from: u32,
    /// The state in which it left the list. Unknown if no transaction saw what it appended.
    to: u32,
    has_read: bool,
}

impl Step {
    fn has_written(&self) -> bool {
        self.from != self.to
    }
}

/// The states of all lists, numbered one list after another. Each list has one more than its
/// longest read shows. Only that one may be followed by several appends, which no transaction saw.
pub(super) struct ListStates {
    /// The transactions that took effect.
    pub(super) live: Vec<bool>,
    steps: Rows<Step>,
    /// The transactions that read each state and left it as it was.
    readers: Rows<u32>,
    /// The transactions that appended to each state.
    writers: Rows<u32>,
    /// How many readers of each state have not taken effect, plus one until it is reached.
    open: Vec<u32>,
    /// The first state of each list, and the number of all.
    first: Vec<u32>,
}

impl ListStates {
    /// Finds the states. Returns nothing if reads contradict each other.
    pub(super) fn of(transactions: &Transactions<'_>, versions: &Versions) -> Option<Self> {
        let longest = longest_reads(transactions);
        let is_ok = |place| transactions.outcome(place) == Outcome::Ok;
        let mut live: Vec<_> = (0..transactions.len() as u32).map(is_ok).collect();
        let mut appended_to = vec![NONE; versions.len()];
        let mut first = vec![0];
        for (key, elements) in (0..).zip(&longest) {
            let begin = first[key as usize];
            for (state, element) in (begin..).zip(*elements) {
                let version = versions.number(key, *element)?;
                let writer = versions.writer(version);
                if transactions.outcome(writer) == Outcome::Fail {
                    return None;
                }
                live[writer as usize] = true;
                let place = &mut appended_to[version as usize];
                if std::mem::replace(place, state) != NONE {
                    return None;
                }
            }
            // One state for each prefix, the empty one included, and one for unread appends.
            first.push(begin + elements.len() as u32 + 2);
        }

        let latest = vec![NONE; longest.len()];
        let steps = Vec::with_capacity(transactions.steps());
        let mut reader =
            StepReader { transactions, versions, longest, appended_to, first, latest, steps };
        for place in (0..live.len() as u32).filter(|place| live[*place as usize]) {
            transactions.micros(place).iter().try_for_each(|micro| reader.read(place, micro))?;
        }
        Self::grouped(live, reader.first, &reader.steps)
    }

    /// Indexes the steps by state. Returns nothing if several transactions appended to one state
    /// that is not the last of its list.
    fn grouped(live: Vec<bool>, first: Vec<u32>, steps: &[Step]) -> Option<Self> {
        let count = first.last().map_or(0, |count| *count as usize);
        let of_state = |step: &Step| (step.from, step.transaction);
        let writers = |step: &&Step| step.has_written();
        let readers = |step: &&Step| !step.has_written();
        let writers = Rows::of(count, steps.iter().filter(writers).map(of_state));
        let readers = Rows::of(count, steps.iter().filter(readers).map(of_state));
        let open = (0..count as u32).map(|state| readers.row(state).len() as u32 + 1).collect();
        let steps = Rows::of(live.len(), steps.iter().map(|step| (step.transaction, *step)));
        let states = Self { live, steps, readers, writers, open, first };
        let is_certain = |state| states.writers.row(state).len() < 2 || states.is_last(state);
        let are_all_certain = (0..count as u32).all(is_certain);
        are_all_certain.then_some(states)
    }

    fn is_last(&self, state: u32) -> bool {
        self.first.binary_search(&(state + 1)).is_ok()
    }

    /// Whether any transaction read a list that another one changed.
    pub(super) fn any_dependency(&self) -> bool {
        let mut known = vec![(NONE, NONE); self.first.len()];
        self.steps.all().iter().any(|step| {
            let (reader, writer) = &mut known[step.key as usize];
            let is_other = |known: u32| known != NONE && known != step.transaction;
            let reads_from_other = step.has_read && is_other(*writer);
            let writes_for_other = step.has_written() && is_other(*reader);
            if step.has_read {
                *reader = step.transaction.min(*reader);
            }
            if step.has_written() {
                *writer = step.transaction.min(*writer);
            }
            reads_from_other || writes_for_other
        })
    }

    /// A state is reached: its readers need not wait for it any longer.
    fn reach(&mut self, state: u32, release: &mut impl FnMut(u32)) {
        self.readers.row(state).iter().for_each(|reader| release(*reader));
        self.close(state, release);
    }

    /// A state has one reader less that must take effect before it changes.
    fn close(&mut self, state: u32, release: &mut impl FnMut(u32)) {
        let open = &mut self.open[state as usize];
        *open -= 1;
        if *open > 0 {
            return;
        }
        let writers = self.writers.row(state);
        writers.iter().for_each(|writer| release(*writer));
        if writers.is_empty() && self.is_last(state + 1) {
            self.reach(state + 1, release);
        }
    }
}

impl Precedence for ListStates {
    fn waits_for(&self, place: u32) -> u32 {
        self.steps.row(place).len() as u32
    }

    fn begin(&mut self, release: &mut impl FnMut(u32)) {
        for list in 0..self.first.len() - 1 {
            self.reach(self.first[list], release);
        }
    }

    fn take_effect(&mut self, place: u32, release: &mut impl FnMut(u32)) {
        for at in self.steps.range(place) {
            let step = self.steps.all()[at];
            if !step.has_written() {
                self.close(step.from, release);
            } else if step.to != NONE {
                self.reach(step.to, release);
            }
        }
    }
}

/// Returns the longest read of each list, with the reader's own appends.
fn longest_reads<'a>(transactions: &Transactions<'a>) -> Vec<&'a [ValueId]> {
    let mut longest: Vec<&[ValueId]> = vec![&[]; transactions.keys.len()];
    for place in 0..transactions.len() as u32 {
        if transactions.outcome(place) != Outcome::Ok {
            continue;
        }
        for micro in transactions.micros(place).iter().filter(|of| of.action == Action::Read) {
            let elements = transactions.elements(micro);
            let known = &mut longest[micro.key as usize];
            if elements.len() > known.len() {
                *known = elements;
            }
        }
    }
    longest
}

/// Reads the steps of transactions one after another.
struct StepReader<'a> {
    transactions: &'a Transactions<'a>,
    versions: &'a Versions,
    longest: Vec<&'a [ValueId]>,
    /// The state to which each version was appended; [`NONE`] if no transaction read it.
    appended_to: Vec<u32>,
    first: Vec<u32>,
    /// The latest step on each list.
    latest: Vec<u32>,
    steps: Vec<Step>,
}

impl StepReader<'_> {
    /// Reads a micro-operation. Returns nothing if it contradicts those before it or other reads.
    fn read(&mut self, transaction: u32, micro: &Micro) -> Option<()> {
        let key = micro.key as usize;
        let last = self.first[key + 1] - 1;
        let has_read = micro.action == Action::Read;
        let (from, to) = if has_read {
            if self.transactions.outcome(transaction) != Outcome::Ok {
                return Some(());
            }
            let elements = self.transactions.elements(micro);
            if !self.longest[key].starts_with(elements) {
                return None;
            }
            let state = self.first[key] + elements.len() as u32;
            (state, state)
        } else {
            let version = self.versions.number(micro.key, micro.value)?;
            match self.appended_to[version as usize] {
                NONE => (last, NONE),
                state => (state, state + 1),
            }
        };

        // Consecutive micro-operations of a transaction on one list merge into one step.
        let is_at_end = |step: &Step| step.to == last || step.to == last - 1;
        let known = self.steps.get_mut(self.latest[key] as usize);
        match known.filter(|step| step.transaction == transaction) {
            // It read all that any transaction saw, and comes before others whose appends no
            // transaction saw.
            Some(step) if to == NONE && is_at_end(step) => step.to = last,
            Some(step) if to == NONE && step.to == NONE => {}
            Some(step) if to != NONE && step.to == from => {
                step.to = to;
                step.has_read |= has_read;
            }
            Some(_) => return None,
            None => {
                self.latest[key] = self.steps.len() as u32;
                self.steps.push(Step { transaction, key: micro.key, from, to, has_read });
            }
        }
        Some(())
    }
}

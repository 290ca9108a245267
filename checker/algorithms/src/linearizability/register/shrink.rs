//! Finds a small *core*: a few operations that are not linearizable by themselves.
//!
//! Not every part of a history that is not linearizable proves a violation: without a write, a read
//! of its value is impossible for another reason. A part proves a violation if it is *closed*,
//! which means that it contains every possible writer of each value that it observes. Proof: take a
//! linearization of the whole and remove all other operations. No write came between a read and the
//! write that it read from, and none does now.
//!
//! So a core is built around a few operations that certainly happened, its *witnesses*.

use super::super::budget::Budget;
use super::super::delta_debugging::{Core, Reducer};
use super::calls::{Dense, INITIAL, Register, Step, UNOBSERVED};
use super::search::{SearchResult, search};

/// The most searches for one core.
const PROBES_MAX: usize = 300;
/// The most steps of each of them.
const STEPS_PER_PROBE: u64 = 200_000;

/// Looks for a core among the operations that completed shortly before an event at which the beam
/// search ended.
pub(super) fn local(register: &Register, end: u32, budget: &Budget) -> Option<Register> {
    let shrinker = Shrinker::new(register, budget);
    let witnesses = shrinker.witnesses(end, false);
    let mut reducer = shrinker.reducer();
    let core = reducer.try_recent(&witnesses)?;
    Some(reducer.minimize(core).part)
}

/// Finds a core by removing witnesses. `at` is the operation whose completion no order explains.
pub(super) fn shrink(register: &Register, at: usize, budget: &Budget) -> Register {
    let end = register.calls[at].completed;
    let shrinker = Shrinker::new(register, budget);
    let mut reducer = shrinker.reducer();
    for with_refuters in [false, true] {
        let witnesses = shrinker.witnesses(end, with_refuters);
        let found = reducer.try_recent(&witnesses).or_else(|| reducer.attempt(witnesses));
        if let Some(core) = found {
            return reducer.minimize(core).part;
        }
    }
    register.only(|_, call| call.invoked <= end)
}

struct Shrinker<'a> {
    register: &'a Register,
    budget: Budget,
    /// The possible writers of each value. The last entry is for values that no operation observes.
    writers: Vec<Vec<u32>>,
}

impl<'a> Shrinker<'a> {
    fn new(register: &'a Register, budget: &Budget) -> Self {
        let mut writers = vec![Vec::new(); register.values() + 1];
        for (place, call) in register.calls.iter().enumerate() {
            if let Step::Write(value) | Step::Cas(_, value) = call.step {
                let value = if value == UNOBSERVED { register.values() } else { value as usize };
                writers[value].push(place as u32);
            }
        }
        let budget = budget.with_steps(STEPS_PER_PROBE);
        Self { register, budget, writers }
    }

    fn reducer(&self) -> Reducer<impl FnMut(Vec<u32>) -> Option<Core<Register>>> {
        Reducer::until(self.budget.deadline, |witnesses| self.probe(witnesses))
            .with_attempts(PROBES_MAX)
    }

    /// Returns the operations that certainly happened by an event, the last to complete first. A
    /// mismatch depends on every write, so a core is better without it.
    fn witnesses(&self, end: u32, with_refuters: bool) -> Vec<u32> {
        let calls = self.register.calls.iter().enumerate();
        let witnesses = calls.filter(|(_, call)| {
            let is_allowed = with_refuters || !matches!(call.step, Step::IsNot(_));
            call.completed <= end && is_allowed
        });
        let mut witnesses: Vec<_> = witnesses.map(|(place, _)| place as u32).collect();
        let completed = |place: &u32| self.register.calls[*place as usize].completed;
        witnesses.sort_unstable_by_key(|place| std::cmp::Reverse(completed(place)));
        witnesses
    }

    /// Returns the part around these witnesses if it is not linearizable.
    fn probe(&self, witnesses: Vec<u32>) -> Option<Core<Register>> {
        let places = self.closed(&witnesses);
        let register = self.register.only(|place, _| places.binary_search(&(place as u32)).is_ok());
        let stuck = matches!(
            search(&register, &self.budget, false),
            Ok(SearchResult::NotLinearizable { .. })
        );
        stuck.then_some(Core { witnesses, part: register })
    }

    /// Returns the witnesses with all possible writers of the values that they observed,
    /// recursively and in order.
    fn closed(&self, witnesses: &[u32]) -> Vec<u32> {
        let calls = &self.register.calls;
        let mut places: Vec<u32> = Vec::new();
        let mut is_in = vec![false; calls.len()];
        let mut pending = witnesses.to_vec();
        // For each value, the event before which all its writers have been added already.
        let mut closed_until: Vec<u32> = vec![0; self.writers.len()];
        while let Some(place) = pending.pop() {
            let call = &calls[place as usize];
            if !std::mem::replace(&mut is_in[place as usize], true) {
                places.push(place);
            }
            let until = call.completed;
            let saw: &[Dense] = match &call.step {
                Step::Is(value) | Step::Cas(value, _) => std::slice::from_ref(value),
                Step::IsNot(_) => &self.all_values(),
                Step::Write(_) => &[],
            };
            for value in saw {
                // A write that began after the last observation of its value is irrelevant.
                let known = closed_until[*value as usize];
                closed_until[*value as usize] = known.max(until);
                let begun = |writer: &&u32| {
                    let invoked = calls[**writer as usize].invoked;
                    let is_new = known == 0 || invoked >= known;
                    invoked < until && is_new
                };
                let writers = self.writers[*value as usize].iter().filter(begun);
                pending.extend(writers.filter(|writer| !is_in[**writer as usize]));
            }
        }
        places.sort_unstable();
        places
    }

    /// A mismatch depends on every write, including writes of values that no operation observes.
    fn all_values(&self) -> Vec<Dense> {
        (INITIAL..self.writers.len() as Dense).collect()
    }
}

/// Whether a part is closed. Tests check it, because only then a core is a proof.
#[cfg(test)]
pub(super) fn is_closed(whole: &Register, part: &Register) -> bool {
    use checker_base::history::NEVER;

    use super::calls::Call;

    let is_in = |call: &Call| part.calls.iter().any(|d| d.operation == call.operation);
    let last = |value: Dense| {
        let saw = part.calls.iter().filter(|call| match call.step {
            Step::Is(seen) | Step::Cas(seen, _) => seen == value,
            Step::IsNot(_) => true,
            Step::Write(_) => false,
        });
        saw.map(|call| call.completed).max()
    };
    whole.calls.iter().all(|call| match call.step {
        Step::Write(value) | Step::Cas(_, value) => {
            is_in(call) || last(value).is_none_or(|last| last != NEVER && call.invoked > last)
        }
        _ => true,
    })
}

//! The state from which a kind generates the operations of one client.

use std::collections::BTreeSet;

use faultline_base::random::Random;

use super::Work;

/// The generator of one client.
#[derive(Clone, Debug)]
pub(crate) struct Generator {
    pub(crate) work: Work,
    pub(crate) weights: Vec<(&'static str, u32)>,
    pub(crate) random: Random,
    pub(crate) extras: Extras,
    pub(crate) client: usize,
    pub(crate) clients: i64,
    /// The next value to write. Values are positive and unique over the whole run. So a value that
    /// is read identifies its write, which makes checking fast and every stale read visible.
    /// Clients put in the value 0 themselves, where a write is likely to succeed.
    pub(crate) next_value: i64,
    /// The number of operations generated so far, and the number expected in a run without delays.
    pub(crate) generated: u64,
    pub(crate) expected: u64,
    /// The keys that the client has acquired and not released.
    pub(crate) held: BTreeSet<String>,
}

/// What version 1 of the generator did not have.
#[derive(Clone, Debug)]
pub(crate) struct Extras {
    /// A stream of its own, so that everything else is the same in both versions.
    pub(crate) random: Random,
    pub(crate) provokes_refusals: bool,
    pub(crate) polls_several_keys: bool,
    pub(crate) writes_zero: bool,
}

impl Generator {
    /// Returns a value that no other operation writes.
    pub(super) fn value(&mut self) -> i64 {
        let value = self.next_value;
        self.next_value += self.clients;
        value
    }

    /// Chooses a key, each with the same probability.
    pub(super) fn key(&mut self) -> String {
        key_name(self.random.below(self.planned_keys()))
    }

    /// Returns the number of keys that the plan names. With `writes_per_key`, clients replace them
    /// as they fill up.
    pub(super) fn planned_keys(&self) -> u64 {
        self.work.writes_per_key.map_or(self.work.keys, |_| self.work.active_keys()).into()
    }

    /// Chooses an operation name from the mix, in proportion to its weight.
    pub(super) fn f(&mut self) -> &'static str {
        let sum = self.weights.iter().map(|(_, weight)| u64::from(*weight)).sum();
        let mut chosen = self.random.below(sum);
        for (name, weight) in &self.weights {
            match chosen.checked_sub(u64::from(*weight)) {
                None => return name,
                Some(rest) => chosen = rest,
            }
        }
        unreachable!("what was drawn is below the sum of all weights")
    }
}

pub(super) fn key_name(number: u64) -> String {
    format!("k{number}")
}

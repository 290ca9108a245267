//! Reduces a core to the few operations that it needs (delta debugging, Zeller and Hildebrandt
//! 2002). Every core on the way is a proof, so the reduction may stop at any time.

use std::time::Instant;

/// A part of a history that is not linearizable.
pub struct Core<P> {
    /// The places of the operations around which the part was built, the last to complete first.
    /// All of them certainly took effect.
    pub witnesses: Vec<u32>,
    /// The witnesses and all operations that must be with them.
    pub part: P,
}

/// Looks for smaller cores until its attempts are used up or its deadline has passed.
pub struct Reducer<F> {
    /// Returns the core around some witnesses, if they prove a violation.
    impossible: F,
    attempts_left: usize,
    deadline: Option<Instant>,
}

/// The most recent witnesses that are tried before all of them are.
const RECENT_MAX: usize = 512;

impl<P, F: FnMut(Vec<u32>) -> Option<Core<P>>> Reducer<F> {
    pub fn until(deadline: Option<Instant>, impossible: F) -> Self {
        Self { impossible, attempts_left: usize::MAX, deadline }
    }

    pub(super) fn with_attempts(self, attempts: usize) -> Self {
        Self { attempts_left: attempts, ..self }
    }

    /// Returns the core around these witnesses, if there is one and an attempt is left.
    pub(super) fn attempt(&mut self, witnesses: Vec<u32>) -> Option<Core<P>> {
        if self.is_over() {
            return None;
        }
        self.attempts_left -= 1;
        (self.impossible)(witnesses)
    }

    /// Looks for a core around the last few witnesses. Often few are enough.
    pub(super) fn try_recent(&mut self, witnesses: &[u32]) -> Option<Core<P>> {
        let counts = std::iter::successors(Some(1), |count| Some(2 * count));
        let mut counts = counts.take_while(|count| *count <= RECENT_MAX.min(witnesses.len()));
        counts.find_map(|count| self.attempt(witnesses[..count].to_vec()))
    }

    /// Removes as many witnesses as possible, first in large groups, then one by one.
    pub fn minimize(&mut self, mut core: Core<P>) -> Core<P> {
        let mut size = core.witnesses.len().div_ceil(2);
        while size > 0 {
            let mut at = 0;
            while at < core.witnesses.len() && core.witnesses.len() > size && !self.is_over() {
                let bundle = at..core.witnesses.len().min(at + size);
                let mut rest = core.witnesses.clone();
                rest.drain(bundle);
                match self.attempt(rest) {
                    Some(smaller) => core = smaller,
                    None => at += size,
                }
            }
            size = if size == 1 { 0 } else { size.div_ceil(2) };
        }
        core
    }

    fn is_over(&self) -> bool {
        self.attempts_left == 0 || self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEEDED: [u32; 2] = [17, 40];

    fn impossible(witnesses: Vec<u32>) -> Option<Core<()>> {
        let is_enough = NEEDED.iter().all(|needed| witnesses.contains(needed));
        is_enough.then_some(Core { witnesses, part: () })
    }

    #[test]
    fn minimize_keeps_only_needed_witnesses() {
        let mut reducer = Reducer::until(None, impossible);
        let all: Vec<_> = (0..100).collect();
        let core = reducer.try_recent(&all).unwrap();
        assert_eq!(core.witnesses.len(), 64);
        assert_eq!(reducer.minimize(core).witnesses, NEEDED);
        assert!(reducer.try_recent(&all[..40]).is_none());
    }

    #[test]
    fn core_stays_as_it_is_after_the_last_attempt_or_the_deadline() {
        let all = || Core { witnesses: (0..100).collect(), part: () };
        let mut limited = Reducer::until(None, impossible).with_attempts(2);
        assert_eq!(limited.minimize(all()).witnesses.len(), 50);
        let mut late = Reducer::until(Some(Instant::now()), impossible);
        assert_eq!(late.minimize(all()).witnesses.len(), 100);
    }
}

//! Reduces a core to the few operations that it needs (delta debugging, Zeller and Hildebrandt
//! 2002).

/// A part of a history that is not linearizable.
pub struct Core<P> {
    /// The places of the operations around which the part was built, the last to complete first.
    /// All of them certainly took effect.
    pub witnesses: Vec<u32>,
    /// The witnesses and all operations that must be with them.
    pub part: P,
}

/// The most recent witnesses that are tried before all of them are.
const RECENT_MAX: usize = 512;

/// Looks for a core around the last few witnesses. Often few are enough.
pub(super) fn try_recent<P>(
    witnesses: &[u32],
    impossible: impl Fn(Vec<u32>) -> Option<Core<P>>,
) -> Option<Core<P>> {
    let counts = std::iter::successors(Some(1), |count| Some(2 * count));
    let mut counts = counts.take_while(|count| *count <= RECENT_MAX.min(witnesses.len()));
    counts.find_map(|count| impossible(witnesses[..count].to_vec()))
}

/// Removes as many witnesses as possible, first in large groups, then one by one.
pub fn minimize<P>(mut core: Core<P>, impossible: impl Fn(Vec<u32>) -> Option<Core<P>>) -> Core<P> {
    let mut size = core.witnesses.len().div_ceil(2);
    while size > 0 {
        let mut at = 0;
        while at < core.witnesses.len() && core.witnesses.len() > 1 {
            let bundle = at..core.witnesses.len().min(at + size);
            let mut rest = core.witnesses.clone();
            rest.drain(bundle);
            match impossible(rest) {
                Some(smaller) => core = smaller,
                None => at += size,
            }
        }
        size = if size == 1 { 0 } else { size.div_ceil(2) };
    }
    core
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minimize_keeps_only_needed_witnesses() {
        let needed = [17, 40];
        let impossible = |witnesses: Vec<u32>| {
            let is_enough = needed.iter().all(|needed| witnesses.contains(needed));
            is_enough.then_some(Core { witnesses, part: () })
        };
        let all: Vec<_> = (0..100).collect();
        let core = try_recent(&all, impossible).unwrap();
        assert_eq!(core.witnesses.len(), 64);
        assert_eq!(minimize(core, impossible).witnesses, needed);
        assert!(try_recent(&all[..40], impossible).is_none());
    }
}

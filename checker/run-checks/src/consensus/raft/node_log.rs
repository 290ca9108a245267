//! Reconstructs the log of a node from its traces.

use std::collections::BTreeMap;

use checker_base::time_limit;
use checker_base::trace::{Event, Hash, Line, Position, Trace};
use rustc_hash::FxHashMap;

/// The known part of a node's log at a line of its trace.
///
/// A node writes to its disk first, and to its trace afterwards. If it is killed in between, its
/// next incarnation starts on a log whose end is not in the trace. The node reports the last hashes
/// when it restarts. Earlier entries are known only as far as later lines show them.
#[derive(Debug, Default)]
pub(super) struct NodeLog {
    /// The chained hash at each known index.
    hashes: BTreeMap<u64, Hash>,
}

impl NodeLog {
    /// Follows the next line of the node's trace.
    pub(super) fn follow(&mut self, trace: &Trace, seq: usize) {
        match &trace.lines[seq].event {
            Event::Started { .. } => *self = Self::default(),
            Event::Restarted { last_index, last_hashes, snapshot, .. } => {
                self.restart(*last_index, last_hashes, *snapshot, &trace.lines[seq + 1..]);
            }
            Event::Installed { at, log_ends } => {
                if *log_ends == at.index {
                    self.hashes.clear(); // What was there before may have been another log.
                }
                self.hashes.insert(at.index, at.hash);
            }
            Event::Appended { at } => {
                self.truncate(at.index);
                self.hashes.insert(at.index, at.hash);
            }
            Event::Truncated { from } => self.truncate(*from),
            _ => {}
        }
    }

    /// Returns the chained hash at an index if it is known from the node's own traces, or follows
    /// from a later entry and the traces of others.
    pub(super) fn hash(&self, index: u64, ancestry: &Ancestry) -> Option<Hash> {
        let (known, hash) = self.hashes.range(index..).next()?;
        ancestry.walk_back(*known, *hash, index)
    }

    fn truncate(&mut self, from: u64) {
        // Nearly always there is nothing to remove.
        if self.hashes.last_key_value().is_some_and(|(last, _)| *last >= from) {
            self.hashes.split_off(&from);
        }
    }

    /// Takes over the last hashes that a restarted node reports. If the first of them is unchanged,
    /// so is everything before it: equal hashes mean equal logs.
    fn restart(
        &mut self,
        last_index: u64,
        shown: &[Hash],
        snapshot: Option<Position>,
        later: &[Line],
    ) {
        let first = last_index.saturating_sub(shown.len() as u64) + 1;
        let held = |index, hash: &Hash| self.hashes.get(&index) == Some(hash);
        let is_prefix_known = first == 1
            || shown.first().is_some_and(|hash| held(first, hash))
            || snapshot.is_some_and(|at| at.index + 1 == first && held(at.index, &at.hash));
        if !is_prefix_known {
            self.hashes.clear();
            self.learn(last_index, later);
        }
        self.truncate(first);
        self.hashes.extend(snapshot.map(|at| (at.index, at.hash)));
        self.hashes.extend((first..=last_index).zip(shown.iter().copied()));
    }

    /// Learns entries of the initial log from what the incarnation commits and applies.
    fn learn(&mut self, last_index: u64, later: &[Line]) {
        // Entries after a truncation are new, so they say nothing about the initial log.
        let mut kept = last_index;
        for line in later {
            match &line.event {
                Event::Truncated { from } => kept = kept.min(from.saturating_sub(1)),
                Event::Committed { at } | Event::Applied { at, .. } if at.index <= kept => {
                    self.hashes.insert(at.index, at.hash);
                }
                _ => {}
            }
        }
    }
}

/// Looks up many hashes of one log. Each lookup walks back only from the nearest earlier one.
pub(super) struct Lookups<'a> {
    log: &'a NodeLog,
    ancestry: &'a Ancestry,
    /// The result of each lookup so far.
    found: BTreeMap<u64, Option<Hash>>,
}

impl<'a> Lookups<'a> {
    pub(super) fn new(log: &'a NodeLog, ancestry: &'a Ancestry) -> Self {
        Self { log, ancestry, found: BTreeMap::new() }
    }

    /// Returns the same as [`NodeLog::hash`].
    pub(super) fn hash(&mut self, index: u64) -> Option<Hash> {
        time_limit::spend(1);
        let (known, _) = self.log.hashes.range(index..).next()?;
        let hash = match self.found.range(index..*known).next() {
            Some((above, Some(hash))) => self.ancestry.walk_back(*above, *hash, index),
            Some((_, None)) => None,
            None => self.log.hash(index, self.ancestry),
        };
        self.found.insert(index, hash);
        hash
    }
}

/// The previous entry of each entry in any log. A chained hash stands for all entries before it. So
/// two neighbours in one trace show the previous entry for every log that has the second.
#[derive(Debug, Default)]
pub(super) struct Ancestry(FxHashMap<(u64, Hash), Hash>);

impl Ancestry {
    pub(super) fn collect(traces: &[Trace]) -> Self {
        let mut ancestry = Self::default();
        for trace in traces {
            let mut log = NodeLog::default();
            let mut applied: Option<Position> = None;
            for (seq, line) in trace.lines.iter().enumerate() {
                match &line.event {
                    Event::Appended { at } => {
                        let before = at.index.checked_sub(1).and_then(|i| log.hashes.get(&i));
                        ancestry.0.extend(before.map(|hash| ((at.index, at.hash), *hash)));
                    }
                    Event::Applied { at, .. } => {
                        let before = applied.filter(|before| before.index + 1 == at.index);
                        ancestry.0.extend(before.map(|before| ((at.index, at.hash), before.hash)));
                        applied = Some(*at);
                    }
                    Event::Installed { at, .. } | Event::Restarted { snapshot: Some(at), .. } => {
                        applied = Some(*at);
                    }
                    _ => {}
                }
                log.follow(trace, seq);
            }
        }
        ancestry
    }

    /// Returns the hash at the index `to` of a log that has this hash at the index `from`.
    fn walk_back(&self, from: u64, mut hash: Hash, to: u64) -> Option<Hash> {
        for above in (to + 1..=from).rev() {
            time_limit::spend(1);
            hash = *self.0.get(&(above, hash))?;
        }
        Some(hash)
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::traces;

    use super::*;

    /// Compares the known hashes after all lines; 0 stands for an unknown one.
    fn check(text: &str, expected: &[u64]) {
        let mut log = NodeLog::default();
        for trace in &traces(text) {
            (0..trace.lines.len()).for_each(|seq| log.follow(trace, seq));
        }
        let ancestry = Ancestry::default();
        let hash = |index| log.hash(index, &ancestry).map_or(0, |hash| hash.0);
        let hashes: Vec<_> = (1..=expected.len() as u64).map(hash).collect();
        assert_eq!(hashes, expected, "{text}");
        assert_eq!(log.hash(expected.len() as u64 + 1, &ancestry), None, "{text}");
    }

    #[test]
    fn a_log_is_followed_over_cuts_and_restarts() {
        let three = "n1.1 1 append 1@1 a\nn1.1 1 append 2@1 b\nn1.1 1 append 3@1 c\n";
        check(three, &[0xa, 0xb, 0xc]);
        let cut = three.to_string() + "n1.1 2 truncate 2\nn1.1 2 append 2@2 d";
        check(&cut, &[0xa, 0xd]);
        check(&(three.to_string() + "n1.1 2 truncate 2"), &[0xa]);
        check(&(three.to_string() + "n1.1 2 append 2@2 d"), &[0xa, 0xd]);
        check(&(three.to_string() + "n1.2 1 restart 3@1 c"), &[0xa, 0xb, 0xc]);
        check(&(three.to_string() + "n1.2 1 restart 2@1 b"), &[0xa, 0xb]);
        check(&(three.to_string() + "n1.2 0 start"), &[]);
        check(&(three.to_string() + "n1.2 1 restart 0@0"), &[]);
    }

    #[test]
    fn unknown_entries_are_learned_and_never_guessed() {
        let two = "n1.1 1 append 1@1 a\nn1.1 1 append 2@1 b\n";
        // The first that is shown is known, so what lies before it is, too.
        check(&(two.to_string() + "n1.2 2 restart 3@2 b,f"), &[0xa, 0xb, 0xf]);
        check(&(two.to_string() + "n1.2 2 restart 3@2 a,e,f"), &[0xa, 0xe, 0xf]);
        let behind = two.to_string() + "n1.2 2 restart 3@2 f\n";
        check(&behind, &[0, 0, 0xf]);
        check(&(behind.clone() + "n1.2 2 apply 1@1 a\nn1.2 2 commit 2@1 e"), &[0xa, 0xe, 0xf]);
        // Applied after it was replaced: says nothing of the log before.
        check(&(behind + "n1.2 2 truncate 2\nn1.2 2 append 2@3 9\nn1.2 2 apply 2@3 9"), &[0, 9]);
        // Where nothing is shown nothing is known, not even that nothing happened.
        check(&(two.to_string() + "n1.2 1 restart 2@1"), &[0, 0]);
    }

    #[test]
    fn snapshot_reveals_one_hash_of_the_log() {
        let two = "n1.1 1 append 1@1 a\nn1.1 1 append 2@1 b\n";
        check(&(two.to_string() + "n1.1 2 install 3@2 c 3"), &[0, 0, 0xc]);
        check(&(two.to_string() + "n1.1 1 append 3@1 c\nn1.1 2 install 2@1 b 3"), &[0xa, 0xb, 0xc]);
        check(&(two.to_string() + "n1.2 2 restart 3@2 c - 2@1 b"), &[0xa, 0xb, 0xc]);
        check(&(two.to_string() + "n1.2 2 restart 3@2 c - 2@1 e"), &[0, 0xe, 0xc]);
    }

    #[test]
    fn earlier_entries_may_follow_from_the_traces_of_others() {
        let others =
            "n2.1 1 append 1@1 a\nn2.1 1 append 2@1 b\nn2.1 1 apply 3@1 c\nn2.1 1 apply 4@1 d\n";
        let ancestry = Ancestry::collect(&traces(others));
        let installed = |at: &str| {
            let mut log = NodeLog::default();
            let traces = traces(&format!("n1.1 2 install {at}"));
            log.follow(&traces[0], 0);
            log
        };
        assert_eq!(installed("4@1 d 4").hash(3, &ancestry), Some(Hash(0xc)));
        assert_eq!(
            installed("4@1 d 4").hash(2, &ancestry),
            None,
            "nobody tells of 2 and 3 together"
        );
        assert_eq!(installed("2@1 b 2").hash(1, &ancestry), Some(Hash(0xa)));
        assert_eq!(installed("4@1 e 4").hash(3, &ancestry), None, "another log");
    }
}

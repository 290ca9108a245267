//! Compares the digests that replicas report during a run.
//!
//! A hash can change while the index stays, as when etcd compacts its history. One replica may then
//! be asked just before that change, and another just after it. So two replicas have diverged only
//! if they differ twice in a row. A single difference passes if several replicas have changed their
//! hash at one index in that run, and is otherwise unknown. Two hashes also count as equal if a
//! majority has reported both at that index.

use std::collections::{BTreeMap, BTreeSet};

use super::Digest;

/// Two digests of one index, the earlier one first.
type Comparison<'a> = [&'a Digest<'a>; 2];

/// The comparisons in which two replicas differed.
#[derive(Default)]
pub(super) struct Differences<'a> {
    /// The differences that the previous or next comparison of the same replicas confirms, by index
    /// and node.
    pub(super) confirmed: BTreeMap<(Option<u64>, &'a str), Comparison<'a>>,
    /// The number of differences that were seen only once.
    pub(super) unconfirmed: usize,
}

impl<'a> Differences<'a> {
    /// Compares every pair of replicas. The digests must have an index, and be in order of time.
    pub(super) fn among(digests: &[&'a Digest<'a>]) -> Self {
        // By index and hash: the nodes that ever reported it.
        let mut reporters: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        for digest in digests {
            reporters.entry((digest.applied, &*digest.digest)).or_default().insert(digest.node);
        }
        let nodes = Vec::from_iter(BTreeSet::from_iter(digests.iter().map(|digest| digest.node)));
        let differ = |comparison: &Comparison<'a>| {
            let [one, other] = comparison.map(|it| &reporters[&(it.applied, &*it.digest)]);
            // An isolated replica keeps the hash that the majority had before its compaction.
            let majority_had_both = 2 * one.intersection(other).count() > nodes.len();
            comparison[0].digest != comparison[1].digest && !majority_had_both
        };

        let mut differences = Self::default();
        for (position, one) in nodes.iter().enumerate() {
            for other in &nodes[position + 1..] {
                let of_pair = digests.iter().filter(|it| it.node == *one || it.node == *other);
                for series in comparisons(of_pair.copied()).split(|it| !differ(it)) {
                    differences.add(series);
                }
            }
        }
        differences
    }

    /// Adds consecutive comparisons in which two replicas differed.
    fn add(&mut self, series: &[Comparison<'a>]) {
        if series.len() == 1 {
            self.unconfirmed += 1;
            return;
        }
        for comparison @ [_, later] in series {
            self.confirmed.entry((later.applied, later.node)).or_insert(*comparison);
        }
    }
}

/// Whether the run shows that this system changes its hash at one index: the replicas agreed, and
/// then several changed to the same new hash. A repair differs in that they did not agree before.
pub(super) fn show_compaction(digests: &[Digest<'_>]) -> bool {
    // By index and node: the hashes in order of time.
    let mut hashes: BTreeMap<_, BTreeMap<&str, Vec<&str>>> = BTreeMap::new();
    for Digest { node, applied, digest, .. } in digests {
        hashes.entry(applied).or_default().entry(node).or_default().push(digest);
    }
    hashes.values().any(|by_node| {
        let first = BTreeSet::from_iter(by_node.values().map(|own| own[0]));
        let changes = by_node.values().filter_map(|own| own.iter().find(|hash| **hash != own[0]));
        let second = Vec::from_iter(changes);
        first.len() == 1 && second.len() > 1 && second.iter().all(|hash| *hash == second[0])
    })
}

/// Pairs the digests of two replicas by index. Each is used once, so that it cannot confirm itself.
fn comparisons<'a>(digests: impl Iterator<Item = &'a Digest<'a>>) -> Vec<Comparison<'a>> {
    let mut unpaired = BTreeMap::new();
    let mut comparisons = Vec::new();
    for digest in digests {
        if let Some(earlier) = unpaired.insert(digest.applied, digest)
            && earlier.node != digest.node
        {
            unpaired.remove(&digest.applied);
            comparisons.push([earlier, digest]);
        }
    }
    comparisons
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each round has the index and the hash of three replicas, or `--` for no sample.
    fn have_diverged(rounds: &[&str]) -> bool {
        let mut digests = Vec::new();
        for round in rounds {
            for (sample, node) in round.split(' ').zip(["n1", "n2", "n3"]) {
                let Ok(index) = sample[..1].parse() else { continue };
                digests.push(Digest {
                    node,
                    applied: Some(index),
                    digest: sample[1..].into(),
                    time: 0,
                });
            }
        }
        !Differences::among(&Vec::from_iter(&digests)).confirmed.is_empty()
    }

    #[test]
    fn compaction_is_no_divergence_whenever_each_replica_is_asked() {
        assert!(!have_diverged(&["1a 1a 1a", "1b 1b 1b", "1c 1c 1c"]));
        assert!(!have_diverged(&["1a 1b 1b", "2c 2c 2c", "3d 3d 3e"]));
        assert!(!have_diverged(&["1a -- --", "-- 1b 1b", "-- 1b 1b"]));
        assert!(!have_diverged(&["1a 1a 1a", "1b 1b 1a", "1b 1b 1a", "1c 1c 1a"]));
    }

    #[test]
    fn divergence_is_found_although_it_is_repaired() {
        assert!(have_diverged(&["1a 1a 1x", "2b 2b 2y", "3c 3c 3c"]));
        assert!(have_diverged(&["1a 1a 1a", "1a 1a 1x", "1a 1a 1x", "1a 1a 1a"]));
        assert!(have_diverged(&["1a 1a 1x", "1b 1b 1y", "2c 2c 2c"]));
        assert!(have_diverged(&["1a 1a --", "2b 2b 1x", "3c 3c 2y"]));
    }
}

//! Distinguishes the loss of a register's value from other stale reads.
//!
//! The checker reports the first violation of each key, and calls both a stale read. A system that
//! reads stale values without any fault would so hide that a fault erases its data. This only
//! groups violations of a run that has failed already.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use checker::history::{History, Outcome, View};
use checker::verdict::FaultReport;

pub(crate) const STALE_READ: &str = "linearizable: stale read";
/// What a search groups such a loss by. No fingerprint of the checker has parentheses.
pub(crate) const DATA_LOSS: &str = "linearizable: stale read (data loss)";

/// Returns the fingerprint that runs and `--allow-known` have for that of a search.
pub(crate) fn of_checker(fingerprint: &str) -> &str {
    if fingerprint == DATA_LOSS { STALE_READ } else { fingerprint }
}

/// An acknowledged write that a node has lost.
pub(crate) struct Loss {
    pub(crate) summary: String,
    /// From the acknowledgement to the read that missed the write.
    pub(crate) time: Range<u64>,
    /// The node that lacks the write.
    node: String,
    /// When a newer write began that this node acknowledged.
    accepting: u64,
}

/// Finds a write that the leader has lost, because other nodes may only lag behind. Without a
/// leader, every node that serves reads must have lost one.
pub(crate) fn first_loss(history: &History, faults: &[FaultReport]) -> Option<Loss> {
    let all = losses(history, faults);
    let losers = BTreeSet::from_iter(all.iter().map(|loss| loss.node.as_str()));
    let reads = history.views().filter(|it| it.f() == "read" && it.outcome() == Outcome::Ok);
    let is_everywhere = reads.filter_map(|it| it.node()).all(|node| losers.contains(node));

    let elections = Vec::from_iter(history.nemesis().iter().filter(|it| it.f == "leader"));
    let leader = |time| elections.iter().rfind(|it| it.time <= time)?.node.as_ref();
    let has_led = |loss: &Loss| {
        leader(loss.accepting) == Some(&loss.node) && leader(loss.time.end) == Some(&loss.node)
    };
    let is_lost_without_leader = is_everywhere && elections.is_empty();
    all.into_iter().find(|loss| has_led(loss) || is_lost_without_leader)
}

/// Returns the acknowledged writes that a node lacks after a fault, although it acknowledges new
/// writes, and that no later read returns. Two reads must miss each: one may just be stale.
fn losses(history: &History, faults: &[FaultReport]) -> Vec<Loss> {
    let mut operations = Vec::from_iter(history.views().filter_map(Operation::of));
    operations.sort_by_key(|it| it.time.end);
    let (reads, writes): (Vec<_>, Vec<_>) = operations.iter().partition(|it| it.is_read);
    let last_reads = BTreeMap::from_iter(reads.iter().map(|it| (it.version(), it.time.end)));
    let sources = BTreeMap::from_iter(writes.iter().map(|it| (it.version(), it.time.end)));
    let by_key = Writes::by(&writes, |it| &it.key);
    let by_node = Writes::by(&writes, |it| it.node);

    let mut missed_before = BTreeSet::new();
    let lost = reads.iter().filter_map(|read| {
        // The last acknowledged write is gone if the read returns an older value, and no later read
        // returns it. The initial value counts as written at time 0.
        let missed = by_key.last(&read.key, read.time.start)?;
        let written = if read.value.is_some() { *sources.get(&read.version())? } else { 0 };
        let is_gone = written < missed.time.start
            && last_reads.get(&missed.version()) < Some(&read.time.start);
        if !is_gone {
            return None;
        }

        // The node has acknowledged a newer write, and a fault began or ended between the two.
        let newer = by_node.last(read.node, read.time.start)?;
        let mut changes = faults.iter().flat_map(|it| it.began.into_iter().chain(it.ended));
        changes.find(|time| (missed.time.end..newer.time.start).contains(time))?;

        let is_first_miss = missed_before.insert(missed.version());
        if is_first_miss {
            return None;
        }

        let acknowledged = missed.time.end as f64 / 1e9;
        let lacking = read.time.end as f64 / 1e9;
        let key = &read.key;
        let value = missed.value?;
        let node = read.node;
        let summary = format!(
            "key {key}: the write of {value} was acknowledged at {acknowledged:.3} s, but {node} \
             lacks it at {lacking:.3} s, and no later read returns it"
        );
        Some(Loss {
            summary,
            time: missed.time.end..read.time.end,
            node: node.into(),
            accepting: newer.time.start,
        })
    });
    lost.collect()
}

/// A successful operation on a register.
struct Operation<'a> {
    key: String,
    node: &'a str,
    is_read: bool,
    /// What it read or wrote.
    value: Option<i64>,
    time: Range<u64>,
}

impl<'a> Operation<'a> {
    fn of(view: View<'a>) -> Option<Self> {
        if view.outcome() != Outcome::Ok {
            return None;
        }
        let end = view.completed_time()?;
        let value = if view.f() == "cas" { view.value().get(1)?.clone() } else { view.value() };
        Some(Self {
            key: view.key()?.into(),
            node: view.node()?,
            is_read: view.f() == "read",
            value: serde_json::from_value(value).ok()?,
            time: view.invoked_time()..end,
        })
    }

    /// Identifies the write of its value, because values are unique within a key.
    fn version(&self) -> (&str, Option<i64>) {
        (&self.key, self.value)
    }
}

/// Groups of writes, each in the order of their acknowledgement.
struct Writes<'a>(BTreeMap<&'a str, Vec<&'a Operation<'a>>>);

impl<'a> Writes<'a> {
    fn by(writes: &[&'a Operation<'a>], group: fn(&'a Operation<'a>) -> &'a str) -> Self {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for &write in writes {
            groups.entry(group(write)).or_default().push(write);
        }
        Self(groups)
    }

    /// Returns the last write of a group that was acknowledged before a time.
    fn last(&self, group: &str, before: u64) -> Option<&'a Operation<'a>> {
        let writes = self.0.get(group)?;
        writes[..writes.partition_point(|it| it.time.end < before)].last().copied()
    }
}

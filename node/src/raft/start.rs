//! Starts a node from its durable state.

use std::collections::BTreeMap;

use super::configuration::Configuration;
use super::core::{Config, Raft};
use super::effects::{Apply, Durable, Effects, LogWrite};
use super::log::{Entry, Log, LogPosition, Payload};
use super::random::Random;
use super::role::Role;
use super::snapshot::Snapshot;
use crate::id::LogIndex;
use crate::trace::{Event, Hash, TAIL_ENTRIES_MAX};

impl Raft {
    /// Creates a follower in the durable term. The effects must be executed before the first
    /// step: they restore the state machine and trace the start.
    pub fn new(config: Config, durable: Durable) -> (Self, Effects) {
        let fresh = durable.is_new();
        let Durable { hard_state, snapshot, entries, damaged_up_to } = durable;
        let (log, writes, compact) = log_after(snapshot.as_ref(), entries);
        assert!(log.last_term() <= hard_state.term, "the log cannot be ahead of the durable term");
        let shortest = config.election_timeout_ticks.start;
        assert!(config.lease_ticks.is_none_or(|lease| lease < shortest), "leases must run out");
        let founded = || Configuration::founded_by(config.founders.clone());
        let members = snapshot.as_ref().map_or_else(founded, |s| s.meta.configuration.clone());
        let restore = snapshot.iter().cloned().map(Apply::Restore).collect();
        let mut raft = Self {
            random: Random::seeded(config.seed),
            role: Role::Follower { leader: None },
            hard_state,
            commit: log.base_index(),
            configurations: BTreeMap::from([(log.base_index(), members)]),
            log,
            // A leader whose lease has not expired may still rely on this node's stickiness.
            ticks_since_leader: if config.lease_ticks.is_some() && !fresh { 0 } else { shortest },
            repairing: damaged_up_to,
            snapshot,
            incoming: None,
            elapsed_ticks: 0,
            election_timeout_ticks: 0,
            acked: None,
            forwarded: BTreeMap::new(),
            effects: Effects { log: writes, compact, apply: restore, ..Effects::default() },
            config,
        };
        raft.read_configurations();
        raft.trace(if fresh { Event::Started { voters: raft.voters() } } else { raft.restarted() });
        if raft.configuration().is_joint() || !raft.configuration().learners.is_empty() {
            raft.configuration_changed();
        }
        raft.maybe_end_repair();
        raft.trace(Event::BecameFollower { leader: None });
        raft.reset_election_timeout();
        if let Some(ticks) = raft.first_election_timeout() {
            raft.election_timeout_ticks = ticks;
        }
        let effects = std::mem::take(&mut raft.effects);
        (raft, effects)
    }

    /// The first election timeout, if it is not random. A single voter need not wait.
    fn first_election_timeout(&self) -> Option<u32> {
        let is_alone = !self.configuration().is_joint() && self.voters() == [self.config.id];
        match self.config.first_election_timeout_ticks {
            None if is_alone => Some(1),
            configured => configured,
        }
    }

    /// Reads the configurations from the log.
    fn read_configurations(&mut self) {
        let entries = self.log.slice(self.log.base_index().next(), u64::MAX).iter();
        for entry in entries {
            if let Payload::Configuration(configuration) = &entry.payload {
                self.configurations.insert(entry.index, (**configuration).clone());
            }
        }
    }

    fn restarted(&self) -> Event {
        Event::Restarted {
            voters: self.voters(),
            vote: self.hard_state.vote,
            last_index: self.log.last_index(),
            last_term: self.log.last_term(),
            snapshot: self.snapshot.as_ref().map(|snapshot| snapshot.meta.position()),
            last_hashes: self.log.last_hashes(TAIL_ENTRIES_MAX).iter().copied().map(Hash).collect(),
            repairing: self.repairing,
        }
    }
}

/// Creates the log of a starting node, with the changes that bring the disk in line. The log on
/// disk may be older than the snapshot, if the node was killed between writing the two.
fn log_after(
    snapshot: Option<&Snapshot>,
    mut entries: Vec<Entry>,
) -> (Log, Vec<LogWrite>, Option<LogIndex>) {
    let base = snapshot.map_or(LogPosition::START, |snapshot| snapshot.meta.log_position());
    let first = entries.first().map_or_else(|| base.index.next(), |entry| entry.index);
    let last = entries.last().map_or(base.index, |entry| entry.index);
    assert!(first <= base.index.next(), "the log begins at {first}, after {}", base.index);
    let continues = |entry: &Entry| entry.index == base.index && entry.term == base.term;
    if first == base.index.next() || entries.iter().any(continues) {
        entries.retain(|entry| entry.index > base.index);
        return (Log::after(base, entries), vec![], None);
    }
    let cut = LogWrite::Truncate { from: first };
    let writes = if last >= base.index { vec![cut] } else { vec![] };
    (Log::after(base, Vec::new()), writes, Some(base.index.next()))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::snapshot::SnapshotMeta;
    use super::*;
    use crate::id::Term;

    fn entries(terms: &[(u64, u64)]) -> Vec<Entry> {
        let entry = |(index, term): &(u64, u64)| Entry {
            index: LogIndex(*index),
            term: Term(*term),
            payload: Payload::Noop,
        };
        terms.iter().map(entry).collect()
    }

    /// Compares the remaining entries and the changes of the disk.
    fn check(
        snapshot: Option<(u64, u64)>,
        found: &[(u64, u64)],
        left: &[(u64, u64)],
        truncate: Option<u64>,
        compact: Option<u64>,
    ) {
        let snapshot = snapshot.map(|(index, term)| Snapshot {
            meta: SnapshotMeta {
                last_index: LogIndex(index),
                last_term: Term(term),
                hash: 7,
                configuration: Configuration::default(),
            },
            data: Arc::default(),
        });
        let (log, writes, compacted) = log_after(snapshot.as_ref(), entries(found));
        assert_eq!(log.slice(log.base_index().next(), u64::MAX), entries(left), "{found:?}");
        let truncated = truncate.map(|from| LogWrite::Truncate { from: LogIndex(from) });
        assert_eq!(writes, Vec::from_iter(truncated), "{found:?}");
        assert_eq!(compacted, compact.map(LogIndex), "{found:?}");
    }

    #[test]
    fn log_older_than_the_snapshot_is_truncated_at_start() {
        let three = [(1, 1), (2, 1), (3, 2)];
        check(None, &three, &three, None, None);
        check(Some((2, 1)), &three, &[(3, 2)], None, None);
        check(Some((3, 2)), &three, &[], None, None);
        check(Some((2, 1)), &[(3, 2)], &[(3, 2)], None, None);
        check(Some((2, 1)), &[], &[], None, None);
        // The node was killed after it had saved the snapshot and before it changed the log.
        check(Some((5, 2)), &three, &[], None, Some(6));
        check(Some((2, 3)), &three, &[], Some(1), Some(3));
    }
}

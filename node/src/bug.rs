//! Planted bugs: defects that shipped in real systems. They are switched on by name, so that the
//! harness can prove that it finds them. A node without `--plant` has none of them.

use std::fmt;
use std::str::FromStr;

use strum::{EnumCount, EnumMessage, IntoStaticStr, VariantArray};

/// A planted bug.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, EnumCount, EnumMessage, IntoStaticStr, VariantArray,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Bug {
    /// The leader serves reads from local state without confirming its leadership with a majority
    /// (Consul and etcd 0.4, 2014). A deposed leader serves stale values.
    LocalLeaderRead,
    /// The leader acknowledges a write as soon as it is in the leader's own log. The write is lost
    /// when the leader is deposed.
    AckBeforeCommit,
    /// A node forgets its vote within a term (camunda #5356) and grants it to every candidate.
    DoubleVote,
    /// The vote is never written to disk (robustmq #2039): a restarted node votes again in the same
    /// term.
    VoteNotPersisted,
    /// n/2 nodes count as a majority instead of n/2 + 1 (openraft #1802). Both halves of a
    /// partition make progress.
    MinorityQuorum,
    /// Client sessions are ignored (akka-raft #64, TiDB 2.1.7). A repeated command is executed
    /// again.
    RetryAppliedTwice,
    /// The node's own clock decides whether a command is applied, as with expiry by local time. The
    /// same log leads to different states.
    ApplyNondeterminism,
    /// An entry on a majority is committed even if it is from an earlier term (5.4.2, figure 8;
    /// logcabin #44): it may still be replaced. Entries are sent one at a time.
    #[strum(serialize = "figure-8")]
    Figure8,
    /// A follower truncates its log after the previous entry of every append, without a conflict
    /// (akka-raft #66, old raft-rs #113). A delayed append removes acknowledged entries.
    StaleAppendTruncates,
    /// The leader serves reads under a lease that starts when the responses arrive and uses a clock
    /// that is far too slow. The lease does not end when the leader loses its majority (TiKV #964,
    /// jraft #34).
    LeaseDrift,
    /// Members are changed in one step, and before the leader has committed an entry of its term
    /// (Ongaro, 2015). Two majorities need not overlap then. Only workloads that change members
    /// expose this bug.
    #[strum(serialize = "single-server-change-2015")]
    SingleServerChange2015,
    /// A candidate counts replies instead of voters (xraft #27). A repeated grant counts twice.
    DuplicateVoteCounted,
    /// A node grants its vote without comparing logs (5.4.1; openraft a48a3282). A candidate that
    /// lacks committed entries can win.
    StaleLogWins,
    /// A read joins a pending read-index round, although that round started before the read arrived
    /// (etcd #20418).
    ReadIndexReused,
    /// A leader that steps down reports its pending writes as failed (redisraft, TiDB). Its
    /// successor may still commit them.
    DefiniteFailureLie,
    /// A snapshot is installed regardless of the node's applied index (openraft #543,
    /// hashicorp/raft #248): its state goes back in time.
    OldSnapshotInstalled,
    /// A candidate does not write its own vote to disk (nebula #3415): a restarted one votes for
    /// another in the same term.
    SelfVoteNotPersisted,
    /// A higher term is persisted only when the node votes or follows a leader (nebula #2405): a
    /// restart takes the node back to an earlier one.
    TermRegresses,
    /// A pre-vote request of a lower term gets no reply (hashicorp/raft #605). The sender never
    /// learns the term and retries forever.
    PrevoteDeadlock,
    /// Leader stickiness never expires: a node that has heard from a leader since it started
    /// refuses every candidate, even when that leader is dead (hashicorp/raft #235).
    EndlessStickiness,
    /// Every election timeout has the same length (Raft paper, 9.3). On slow links, candidates
    /// split the votes again and again.
    FixedElectionTimeout,
    /// A follower keeps its own entries where the leader has different ones (mofa #1151), and
    /// appends the rest after them.
    ConflictTailKept,
    /// A follower accepts entries if it has any entry at the previous index, whatever its term
    /// (classic). Its log then diverges from the leader's.
    PrevLogUnchecked,
    /// The leader counts the acknowledgements of learners towards a majority of the voters
    /// (openraft beb0302b). What it commits may be missing on every other voter.
    LearnerCounts,
    /// A new leader appends no no-op entry, and serves reads at its current commit index (redisraft
    /// #18, #19). That index may lack the last writes of its predecessor.
    NoNoop,
    /// A follower that gets no read index from the leader in time serves the read anyway (etcd
    /// #13464), from a state that may be stale.
    FollowerReadOnTimeout,
    /// A snapshot is saved with the index of an entry that its state does not contain yet (etcd
    /// #13766). A restarted node never applies that entry.
    AppliedIndexNotAtomic,
    /// Term and vote are written in two steps (hashicorp/raft #661): the vote follows with the next
    /// entry of the log. After a crash between them, the node has the new term with an old vote.
    TermAndVoteSplit,
    /// A node deletes its vote when it leaves the voters, before that change is committed
    /// (RethinkDB 2.2.3). It still votes, or soon votes again, and has forgotten for whom it voted.
    WipedNodeVotes,
    /// During a membership change, only a majority of the new voters counts (redisraft #17, #28).
    /// On the other side of a partition, the old voters go on without them.
    ChangeUnderPartition,
    /// Changes of the log are acknowledged at once, and synced once a second (NATS #7564, etcd
    /// #14370). The last ones are lost when the power fails.
    AckBeforeFsync,
    /// Term and vote are written, but the response does not wait for the sync. When the power
    /// fails, the node forgets the vote that it gave.
    VoteBeforeFsync,
    /// Log corruption is ignored: the node starts from the readable entries as if nothing were
    /// missing (NATS #7549). It votes, and may win with a log that lacks acknowledged entries.
    BitFlipAccepted,
    /// A torn last record of the log stops the node at every start (yugabyte #3490, etcd #14098),
    /// although the other nodes have everything that it lacks.
    TornTailFatal,
    /// A failed fsync is ignored (fsyncgate, rostam #94). The node acknowledges what the disk has
    /// lost.
    FsyncErrorIgnored,
    /// A half-written snapshot is loaded as if it were complete (RaftKeeper #240). The state lacks
    /// the objects at its end.
    PartialSnapshotLoaded,
    /// Completions of log writes are processed out of order (openraft #1964): a slow write
    /// completes after the next one. Entries are applied in the wrong order.
    IoOutOfOrder,
}

impl Bug {
    /// Every planted bug, in the order of the catalogue.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().expect("these are all");

    /// What the nodes do wrong, and in which real system that happened: the doc comment above.
    pub fn description(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }

    /// The name used on the command line and in reports.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl fmt::Display for Bug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Bug {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|bug| bug.name() == name).ok_or_else(|| {
            let known: Vec<_> = Self::ALL.iter().map(|bug| bug.name()).collect();
            format!("unknown bug `{name}`; expected one of {}", known.join(", "))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_parses_back_and_others_are_refused() {
        for bug in Bug::ALL {
            assert_eq!(bug.name().parse(), Ok(bug));
        }
        assert!("double-votes".parse::<Bug>().unwrap_err().contains("double-vote"));
    }
}

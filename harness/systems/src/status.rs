//! The status that a node reports: its role, its log, the members and a digest of its state.

use std::fmt;
use std::time::Duration;

/// The status of a node, as it reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// Its term. None if the system does not expose it.
    pub term: Option<u64>,
    /// Whether it is the leader, as far as it knows.
    pub leads: bool,
    /// Whether it is a candidate.
    pub campaigns: bool,
    /// The leader that it follows, or itself.
    pub leader: KnownLeader,
    /// Since when it leads, on the clock of the run, if it reports that.
    pub leads_since: Option<Duration>,
    /// How the node was seen to lead: `http`, `command`, `tcp` or `log`. None for the reference
    /// node.
    pub source: Option<&'static str>,
    /// The last index of its log, and its commit index.
    pub log: Option<LogEnds>,
    pub members: Option<Members>,
    /// The reads served under a lease or as a follower since the start.
    pub reads: ReadCounts,
}

/// The leader that a node knows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum KnownLeader {
    /// The system does not expose it.
    #[default]
    Untold,
    /// The node knows none.
    Nobody,
    Node(String),
}

/// How far the log of a node goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogEnds {
    /// The last index.
    pub last: u64,
    /// The commit index.
    pub commit: u64,
}

/// The members of a system, as a node knows them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The index of the log entry with these members; 0 for the initial members.
    pub index: u64,
    pub voters: Vec<String>,
    /// The previous voters during a joint change: a majority of both sets is needed.
    pub outgoing: Vec<String>,
    /// The learners, which receive the log without a vote.
    pub learners: Vec<String>,
    pub removed: Vec<String>,
}

impl Members {
    /// Whether a node receives the log.
    pub fn contains(&self, node: &str) -> bool {
        [&self.voters, &self.outgoing, &self.learners].into_iter().flatten().any(|id| id == node)
    }

    /// Whether a node is what a change should make of it.
    pub fn shows(&self, change: MemberChange, node: &str) -> bool {
        match change {
            MemberChange::Add => self.contains(node),
            MemberChange::Promote => self.voters.iter().any(|voter| voter == node),
            MemberChange::Demote => self.learners.iter().any(|learner| learner == node),
            MemberChange::Remove => !self.contains(node),
        }
    }
}

impl fmt::Display for Members {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "voters {}", self.voters.join(" "))?;
        if !self.learners.is_empty() {
            write!(f, " and learners {}", self.learners.join(" "))?;
        }
        Ok(())
    }
}

/// A change of one member. It is displayed as its key in a system file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum MemberChange {
    Add,
    Promote,
    Demote,
    Remove,
}

/// Counts of reads on the optional read paths.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadCounts {
    /// Served by the leader under its lease.
    pub leased: u64,
    /// Served by a follower at the leader's read index.
    pub followed: u64,
}

/// A digest of the state of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateDigest {
    pub value: String,
    /// The last log entry that the state includes. None if the system does not expose it.
    pub index: Option<u64>,
    /// Whether it is the text of a 404, which may mean an empty store or a wrong URL.
    pub is_not_found: bool,
}

/// A node has reported that it leads, in its log or when it was asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderClaim {
    pub node: String,
    /// Its term. None if the system does not expose it.
    pub term: Option<u64>,
    /// As in [`Status::source`].
    pub source: Option<&'static str>,
    /// For a line of a log: a time before the process started, on the clock of the run.
    pub started: Option<Duration>,
}

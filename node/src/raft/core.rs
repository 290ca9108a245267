//! The state of a node, and the small steps that the rules in the other files share.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::configuration::Configuration;
use super::effects::{Answer, Effects, HardState, LogWrite};
use super::log::{Entry, Log, Payload};
use super::message::{Body, Message};
use super::progress::Limits;
use super::random::Random;
use super::role::{Leadership, Role};
use super::snapshot::{IncomingSnapshot, Snapshot};
use crate::bug::Bug;
use crate::id::{LogIndex, NodeId, RequestId, Term};
use crate::trace::{Event, Hash, Position, Record};

/// The highest index that a node accepts from a peer. No real cluster reaches it, and beyond it
/// there would be no next index.
pub(super) const INDEX_MAX: LogIndex = LogIndex(1 << 62);

/// The configuration of a node.
#[derive(Clone, Debug)]
pub struct Config {
    /// The node's name.
    pub id: NodeId,
    /// The initial voters of the cluster, the same on every node for ever.
    pub founders: BTreeSet<NodeId>,
    /// The heartbeat interval in ticks.
    pub heartbeat_ticks: u32,
    /// The interval from which election timeouts are chosen, in ticks. Its start is also the
    /// duration of leader stickiness. Its end is how long a leader goes on without contact to a
    /// majority (CheckQuorum).
    pub election_timeout_ticks: Range<u32>,
    /// The first election timeout in ticks, instead of a random one.
    pub first_election_timeout_ticks: Option<u32>,
    /// Limits on messages, proposals and the log.
    pub limits: Limits,
    /// The length of a leader lease, in ticks from the start of a confirmed round. `None` disables
    /// leases. It must be shorter than every election timeout by more than clocks may drift: a
    /// stopped process or a slow clock makes reads stale (dissertation, 6.4.1).
    pub lease_ticks: Option<u32>,
    /// Whether the node produces trace records. Without a reader they would only cost time.
    pub is_traced: bool,
    /// Checks whether the shell can restore its state machine from the bytes of a peer's snapshot.
    /// An invalid snapshot must not replace the state.
    pub is_readable: fn(&[u8]) -> bool,
    /// The seed of the election timeouts.
    pub seed: u64,
    /// The planted bug, if any.
    pub bug: Option<Bug>,
}

/// A read on a follower that waits for the leader's read index.
#[derive(Clone, Copy, Debug)]
pub(super) struct ForwardedRead {
    /// The leader that was asked. Replies of other nodes are ignored.
    pub(super) asked: NodeId,
    /// The read index, once the leader has replied.
    pub(super) read_index: Option<LogIndex>,
    /// The ticks until the read is abandoned, because the request or the reply was lost.
    pub(super) ticks_left: u32,
}

/// The Raft core of a node, without clock, disk and network.
#[derive(Debug)]
pub struct Raft {
    pub(super) config: Config,
    pub(super) random: Random,
    pub(super) role: Role,
    pub(super) hard_state: HardState,
    pub(super) log: Log,
    pub(super) commit: LogIndex,
    /// The members of the cluster by the index of their entry; the last ones are active. The first
    /// index is the base of the log or earlier.
    pub(super) configurations: BTreeMap<LogIndex, Configuration>,
    /// The ticks since the last message of a leader.
    pub(super) ticks_since_leader: u32,
    /// The last index that the node may have acknowledged before its log was damaged. Until it has
    /// committed that index again, it neither votes nor counts for commits.
    pub(super) repairing: Option<LogIndex>,
    /// The latest snapshot. The log may have dropped the entries that it covers.
    pub(super) snapshot: Option<Snapshot>,
    /// The snapshot that the leader is sending.
    pub(super) incoming: Option<IncomingSnapshot>,
    /// The ticks since the last message of a leader or the last granted vote; for leaders, since
    /// the last heartbeat.
    pub(super) elapsed_ticks: u32,
    /// The value of `elapsed_ticks` at which a follower or candidate campaigns.
    pub(super) election_timeout_ticks: u32,
    /// The last acknowledgement in the trace: its term, leader and match index.
    pub(super) acked: Option<(Term, NodeId, LogIndex)>,
    /// Reads of the node's own clients that wait for the leader's read index.
    pub(super) forwarded: BTreeMap<RequestId, ForwardedRead>,
    /// The effects of the current step.
    pub(super) effects: Effects,
}

impl Raft {
    /// The node's name.
    pub fn id(&self) -> NodeId {
        self.config.id
    }

    /// The current term.
    pub fn term(&self) -> Term {
        self.hard_state.term
    }

    /// The current role.
    pub fn role(&self) -> &Role {
        &self.role
    }

    pub(super) fn leads(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// The commit index. The shell has applied the log up to there after each step.
    pub fn commit(&self) -> LogIndex {
        self.commit
    }

    /// The index of the last log entry.
    pub fn last_index(&self) -> LogIndex {
        self.log.last_index()
    }

    /// The size of the entries after `index`, which is counted no further than just beyond
    /// `bytes_max`.
    pub fn bytes_after(&self, index: LogIndex, bytes_max: u64) -> u64 {
        self.log.bytes_after(index, bytes_max)
    }

    /// The leader of the current term, if known.
    pub fn leader(&self) -> Option<NodeId> {
        match &self.role {
            Role::Follower { leader } => *leader,
            Role::PreCandidate { .. } | Role::Candidate { .. } => None,
            Role::Leader(_) => Some(self.config.id),
        }
    }

    /// On a leader, the match index of each peer.
    pub fn matched(&self) -> impl Iterator<Item = (NodeId, LogIndex)> {
        let progress = match &self.role {
            Role::Leader(leadership) => Some(&leadership.progress),
            _ => None,
        };
        progress.into_iter().flatten().map(|(id, progress)| (*id, progress.match_index))
    }

    pub(super) fn voters(&self) -> Vec<NodeId> {
        self.configuration().voters.iter().copied().collect()
    }

    /// Becomes a follower in the current or a later term. A new term clears the vote.
    pub(super) fn become_follower(&mut self, term: Term, leader: Option<NodeId>) {
        assert!(term >= self.term(), "terms never go back");
        if term > self.term() {
            self.set_hard_state(HardState { term, vote: None });
        }
        self.incoming = None;
        let was = std::mem::replace(&mut self.role, Role::Follower { leader });
        if let Role::Leader(leadership) = was {
            self.abandon_requests(leadership);
            self.reset_election_timeout();
            self.ticks_since_leader = self.config.election_timeout_ticks.start; // Stickiness does not apply to a former leader.
        }
        self.trace(Event::BecameFollower { leader });
    }

    /// Responds to all pending requests of a lost leadership with as much as is known about their
    /// outcome.
    fn abandon_requests(&mut self, leadership: Leadership) {
        for proposal in leadership.proposals.into_values() {
            self.respond(proposal.id, Answer::OutcomeUnknown);
        }
        if let Some(id) = leadership.change {
            self.respond(id, Answer::OutcomeUnknown);
        }
        // The follower that forwarded a read abandons it by itself.
        for read in leadership.pending_reads.iter().filter(|read| read.asked_by.is_none()) {
            self.respond(read.id, Answer::ReadAbandoned);
        }
    }

    pub(super) fn respond(&mut self, id: RequestId, answer: Answer) {
        self.effects.answers.push((id, answer));
    }

    /// Restarts the election timeout with a new random length, so that split votes do not repeat
    /// for ever.
    pub(super) fn reset_election_timeout(&mut self) {
        self.elapsed_ticks = 0;
        self.election_timeout_ticks = self.choose_election_timeout();
    }

    pub(super) fn set_hard_state(&mut self, hard_state: HardState) {
        self.hard_state = hard_state;
        self.effects.hard_state = Some(hard_state);
    }

    pub(super) fn append(&mut self, entry: Entry) {
        self.effects.log.push(LogWrite::Append(entry.clone()));
        let index = entry.index;
        let configuration = match &entry.payload {
            Payload::Configuration(configuration) => Some(configuration.clone()),
            Payload::Noop | Payload::Command(_) => None,
        };
        self.log.append(entry);
        self.trace(Event::Appended { at: self.position(index) });
        if let Some(configuration) = configuration {
            self.configurations.insert(index, *configuration);
            self.configuration_changed();
        }
    }

    pub(super) fn truncate(&mut self, from: LogIndex) {
        assert!(from > self.commit, "a committed entry is never removed");
        self.log.truncate(from);
        self.effects.log.push(LogWrite::Truncate { from });
        self.trace(Event::Truncated { from });
        self.forget_configurations(from);
    }

    pub(super) fn position(&self, index: LogIndex) -> Position {
        let place = self.log.position(index).expect("only entries of the log have a position");
        Position { index, entry_term: place.term, hash: Hash(place.hash) }
    }

    pub(super) fn trace(&mut self, event: Event) {
        if self.config.is_traced {
            self.effects.trace.push(Record { term: self.term(), event });
        }
    }

    pub(super) fn send(&mut self, to: NodeId, body: Body) {
        self.effects.messages.push((to, Message { term: self.term(), body }));
    }
}

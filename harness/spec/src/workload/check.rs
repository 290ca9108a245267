//! The checks that a workload can name.

use checker::transactions::Consistency;
use schemars::JsonSchema;
use serde::Deserialize;

use super::work::ObjectKind;

/// A check that `checks` can name, in addition to those that always run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Check {
    /// Operations on each key are linearizable.
    Linearizable,
    /// Transactions are strictly serializable: they have a serial order that respects real time.
    StrictSerializable,
    /// No element of a set is lost, stale or read twice.
    SetFull,
    /// Every element that was enqueued is dequeued.
    TotalQueue,
    /// Every message of a broker is delivered, and redelivered until it is acknowledged.
    Delivery,
    /// Each read of a counter lies between the sum of the acknowledged additions and the sum of all
    /// that may have taken effect.
    CounterBounds,
    /// In the end, every node returns the sum of a counter.
    EventualCounter,
    /// The total of all accounts never changes.
    Bank,
    /// No identifier is generated twice.
    UniqueIds,
    /// Each response equals the request.
    Echo,
    /// Consumers get every entry of a log once, in the order of offsets.
    Stream,
    /// An identifier is greater than all that were returned before it was requested.
    MonotonicIds,
    /// At most one client holds a lease at a time, and fencing tokens increase.
    Lease,
    /// Reads of a register may be stale, within the bound set by `expect.staleness`.
    BoundedStaleness,
    /// Each term has at most one leader.
    ElectionSafety,
    /// A majority of the voters has voted for each leader.
    ElectionQuorum,
    /// A node votes at most once in a term, even across restarts.
    VoteOnce,
    /// A node votes only for candidates whose log is at least as up to date as its own.
    ElectionRestriction,
    /// A node's term never decreases.
    TermMonotone,
    /// Logs that share an entry of the same index and term are identical up to that entry.
    LogMatching,
    /// A follower acknowledges only what its log shares with the leader's.
    AcknowledgedLog,
    /// A leader never deletes or overwrites entries of its log.
    LeaderAppendOnly,
    /// A leader has all entries that were committed in earlier terms.
    LeaderCompleteness,
    /// A leader commits only entries that a majority has stored.
    CommitQuorum,
    /// Committed entries stay committed.
    CommitStability,
    /// All nodes apply the same entries in the same order.
    StateMachineSafety,
    /// The applied index never exceeds the commit index, which never exceeds the last log index.
    IndexOrder,
    /// A leader changes the membership one step at a time, and only after committing an entry of
    /// its term.
    MembershipChanges,
    /// A node uses the latest membership configuration in its log.
    MembersInForce,
    /// Nodes that have applied the same log have the same state.
    StateDigests,
    /// The maximum time without a success. Every run is measured; `expect` sets the limits.
    Availability,
}

impl Check {
    /// The default checks of nodes. Every run has something to judge for them.
    pub(crate) const DEFAULT: &[Self] = &[
        Self::ElectionSafety,
        Self::ElectionQuorum,
        Self::VoteOnce,
        Self::ElectionRestriction,
        Self::TermMonotone,
        Self::LogMatching,
        Self::AcknowledgedLog,
        Self::LeaderAppendOnly,
        Self::CommitQuorum,
        Self::CommitStability,
        Self::StateMachineSafety,
        Self::IndexOrder,
        Self::StateDigests,
    ];

    /// The checks of nodes that a run gets by default, and that count only if they find something
    /// to judge. They do not if the first leader stays, or if nobody changes the members.
    pub(crate) const OPTIONAL: &[Self] =
        &[Self::LeaderCompleteness, Self::MembershipChanges, Self::MembersInForce];

    /// Returns the default checks of nodes that write no traces, by what their system file tells.
    pub fn of_described(tells_terms: bool, tells_digests: bool) -> Vec<Self> {
        let election_safety = tells_terms.then_some(Self::ElectionSafety);
        election_safety.into_iter().chain(tells_digests.then_some(Self::StateDigests)).collect()
    }

    /// Whether the check judges traces, which only our own node writes in full.
    pub fn needs_traces(self) -> bool {
        Self::DEFAULT.contains(&self) && !matches!(self, Self::ElectionSafety | Self::StateDigests)
            || Self::OPTIONAL.contains(&self)
    }

    /// Whether the check judges what nodes tell of themselves, and not what clients saw.
    pub fn judges_nodes(self) -> bool {
        Self::DEFAULT.contains(&self) || Self::OPTIONAL.contains(&self)
    }

    /// Returns the default checks for a kind of object.
    pub(crate) fn of_objects(kind: ObjectKind) -> &'static [Self] {
        match kind {
            ObjectKind::Register
            | ObjectKind::Set
            | ObjectKind::Lock
            | ObjectKind::Described(_) => &[Self::Linearizable],
            ObjectKind::Counter => &[Self::Linearizable, Self::CounterBounds],
            ObjectKind::PnCounter => &[Self::EventualCounter],
            ObjectKind::Queue => &[Self::Linearizable, Self::TotalQueue],
            ObjectKind::Broker => &[Self::Delivery],
            ObjectKind::SetFull => &[Self::SetFull],
            ObjectKind::ListAppend | ObjectKind::RwRegister => &[Self::StrictSerializable],
            ObjectKind::Bank => &[Self::Bank],
            ObjectKind::UniqueIds => &[Self::UniqueIds],
            ObjectKind::Echo => &[Self::Echo],
            ObjectKind::Stream => &[Self::Stream],
            ObjectKind::Lease => &[Self::Lease],
        }
    }

    /// Returns the name in reports.
    pub fn name(self) -> &'static str {
        use checker::properties::{self, raft};
        match self {
            Self::Linearizable => checker::linearizability::NAME,
            Self::StrictSerializable => Consistency::StrictSerializable.name(),
            Self::SetFull => properties::set_full::NAME,
            Self::TotalQueue => properties::total_queue::NAME,
            Self::Delivery => properties::delivery::NAME,
            Self::CounterBounds => properties::counter_bounds::NAME,
            Self::EventualCounter => properties::eventual_counter::NAME,
            Self::Bank => properties::bank::NAME,
            Self::UniqueIds => properties::unique_ids::NAME,
            Self::Echo => properties::echo::NAME,
            Self::Stream => properties::stream::NAME,
            Self::MonotonicIds => properties::monotonic_ids::NAME,
            Self::Lease => properties::lease::NAME,
            Self::BoundedStaleness => properties::bounded_staleness::NAME,
            Self::ElectionSafety => raft::election_safety::NAME,
            Self::ElectionQuorum => raft::election_quorum::NAME,
            Self::VoteOnce => raft::vote_once::NAME,
            Self::ElectionRestriction => raft::election_restriction::NAME,
            Self::TermMonotone => raft::term_monotone::NAME,
            Self::LogMatching => raft::log_matching::NAME,
            Self::AcknowledgedLog => raft::acknowledged_log::NAME,
            Self::LeaderAppendOnly => raft::leader_append_only::NAME,
            Self::LeaderCompleteness => raft::leader_completeness::NAME,
            Self::CommitQuorum => raft::commit_quorum::NAME,
            Self::CommitStability => raft::commit_stability::NAME,
            Self::StateMachineSafety => raft::state_machine_safety::NAME,
            Self::IndexOrder => raft::index_order::NAME,
            Self::MembershipChanges => raft::membership_changes::NAME,
            Self::MembersInForce => raft::members_in_force::NAME,
            Self::StateDigests => properties::state_digests::NAME,
            Self::Availability => properties::availability::NAME,
        }
    }

    /// Whether the check compares nodes. A cluster of one has nothing to compare, except the state
    /// of the node before a restart.
    pub fn compares_nodes(self) -> bool {
        matches!(
            self,
            Self::ElectionRestriction
                | Self::LogMatching
                | Self::AcknowledgedLog
                | Self::StateMachineSafety
                | Self::StateDigests
        )
    }

    /// Whether the check can judge this kind of object. Checks of nodes fit every kind.
    pub fn fits(self, kind: ObjectKind) -> bool {
        use ObjectKind::{Counter, Described, ListAppend, Lock, Queue, Register, RwRegister, Set};
        match self {
            Self::Linearizable => {
                matches!(kind, Register | Counter | Set | Queue | Lock | Described(_))
            }
            Self::StrictSerializable => matches!(kind, ListAppend | RwRegister),
            Self::SetFull => kind == ObjectKind::SetFull,
            Self::TotalQueue => kind == Queue,
            Self::Delivery => kind == ObjectKind::Broker,
            Self::CounterBounds => kind == Counter,
            Self::EventualCounter => kind == ObjectKind::PnCounter,
            Self::Bank => kind == ObjectKind::Bank,
            Self::UniqueIds | Self::MonotonicIds => kind == ObjectKind::UniqueIds,
            Self::Echo => kind == ObjectKind::Echo,
            Self::Stream => kind == ObjectKind::Stream,
            Self::Lease => kind == ObjectKind::Lease,
            Self::BoundedStaleness => kind == Register,
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_checks_of_objects_fit_their_kind() {
        for kind in [ObjectKind::Register, ObjectKind::Counter, ObjectKind::Queue, ObjectKind::Bank]
        {
            assert!(Check::of_objects(kind).iter().all(|check| check.fits(kind)), "{kind:?}");
        }
    }

    #[test]
    fn every_raft_property_can_be_named_and_is_checked_by_default() {
        for (name, _) in checker::properties::raft::PROPERTIES {
            let check: Check = serde_yaml::from_str(name).unwrap();
            assert_eq!(check.name(), name);
            let is_optional = Check::OPTIONAL.contains(&check);
            assert_ne!(Check::DEFAULT.contains(&check), is_optional, "{name}");
        }
    }
}

//! The checks that a workload can name: one row for each.

use checker::linearizability;
use checker::models::{Family, Model};
use checker::run_checks::consensus::raft;
use checker::transactions::Consistency;
use schemars::JsonSchema;
use serde::Deserialize;

macro_rules! checks {
    ($($(#[$doc:meta])* $check:ident: $name:expr, $subject:ident $(($of:expr))?;)*) => {
        /// A check that `checks` can name, in addition to those that always run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
        #[serde(rename_all = "kebab-case")]
        pub enum Check {
            $($(#[$doc])* $check,)*
        }

        impl Check {
            const ALL: &[Self] = &[$(Self::$check),*];

            fn row(self) -> (&'static str, Subject) {
                match self {
                    $(Self::$check => ($name, Subject::$subject $(($of))?),)*
                }
            }
        }
    };
}

// The description for `faultline explain` and the schema, the name in reports, and the subject.
checks! {
    /// Operations on each key are linearizable.
    Linearizable: linearizability::NAME, Family(Family::Object);
    /// Transactions are strictly serializable: they have a serial order that respects real time.
    StrictSerializable: Consistency::StrictSerializable.name(), Family(Family::Transactions);
    /// No element of a set is lost, stale or read twice.
    SetFull: checker::history_checks::set_full::NAME, Models(&[Model::SetFull]);
    /// Every element that was enqueued is dequeued.
    TotalQueue: checker::history_checks::total_queue::NAME, Models(&[Model::Queue]);
    /// Every message of a broker is delivered, and redelivered until it is acknowledged.
    Delivery: checker::history_checks::delivery::NAME, Models(&[Model::Delivery]);
    /// Each read of a counter lies between the sum of the acknowledged additions and the sum of all
    /// that may have taken effect.
    CounterBounds: checker::history_checks::counter_bounds::NAME, Models(&[Model::Counter]);
    /// In the end, every node returns the sum of a counter.
    EventualCounter: checker::history_checks::eventual_counter::NAME, Models(&[Model::EventualCounter]);
    /// The total of all accounts never changes.
    Bank: checker::history_checks::bank::NAME, Models(&[Model::Bank]);
    /// No identifier is generated twice.
    UniqueIds: checker::history_checks::unique_ids::NAME, Models(&[Model::UniqueIds]);
    /// Each response equals the request.
    Echo: checker::history_checks::echo::NAME, Models(&[Model::Echo]);
    /// Consumers get every entry of a log once, in the order of offsets.
    Stream: checker::history_checks::stream::NAME, Models(&[Model::Stream]);
    /// An identifier is greater than all that were returned before it was requested.
    MonotonicIds: checker::history_checks::monotonic_ids::NAME, Models(&[Model::UniqueIds]);
    /// At most one client holds a lease at a time, and fencing tokens increase.
    Lease: checker::history_checks::lease::NAME, Models(&[Model::Lease]);
    /// Reads of a register may be stale, within the bound set by `expect.staleness`.
    BoundedStaleness: checker::history_checks::bounded_staleness::NAME,
        Models(&[Model::Register, Model::CasRegister]);
    /// No command of the suite fails, no SDK assertion is violated, and the suite does real work.
    Commands: checker::run_checks::commands::NAME, Models(&[Model::Availability]);
    /// Each term has at most one leader.
    ElectionSafety: raft::election_safety::NAME, Terms;
    /// A majority of the voters has voted for each leader.
    ElectionQuorum: raft::election_quorum::NAME, Traces;
    /// A node votes at most once in a term, even across restarts.
    VoteOnce: raft::vote_once::NAME, Traces;
    /// A node votes only for candidates whose log is at least as up to date as its own.
    ElectionRestriction: raft::election_restriction::NAME, TracePairs;
    /// A node's term never decreases.
    TermMonotone: raft::term_monotone::NAME, Traces;
    /// Logs that share an entry of the same index and term are identical up to that entry.
    LogMatching: raft::log_matching::NAME, TracePairs;
    /// A follower acknowledges only what its log shares with the leader's.
    AcknowledgedLog: raft::acknowledged_log::NAME, TracePairs;
    /// A leader never deletes or overwrites entries of its log.
    LeaderAppendOnly: raft::leader_append_only::NAME, Traces;
    /// A leader has all entries that were committed in earlier terms.
    LeaderCompleteness: raft::leader_completeness::NAME, RareTraces;
    /// A leader commits only entries that a majority has stored.
    CommitQuorum: raft::commit_quorum::NAME, Traces;
    /// Committed entries stay committed.
    CommitStability: raft::commit_stability::NAME, Traces;
    /// All nodes apply the same entries in the same order.
    StateMachineSafety: raft::state_machine_safety::NAME, TracePairs;
    /// The applied index never exceeds the commit index, which never exceeds the last log index.
    IndexOrder: raft::index_order::NAME, Traces;
    /// A leader changes the membership one step at a time, and only after committing an entry of
    /// its term.
    MembershipChanges: raft::membership_changes::NAME, RareTraces;
    /// A node uses the latest membership configuration in its log.
    MembersInForce: raft::members_in_force::NAME, RareTraces;
    /// Nodes that have applied the same log have the same state.
    StateDigests: checker::run_checks::state_digests::NAME, Digests;
    /// The maximum time without a success. Every run is measured; `expect` sets the limits.
    Availability: checker::run_checks::availability::NAME, Run;
}

/// What a check reads. The checks of nodes are on by default; those of objects if the kind lists
/// them.
#[derive(Clone, Copy, PartialEq)]
enum Subject {
    /// The operations on objects whose model is one of these.
    Models(&'static [Model]),
    /// The operations on objects whose model is of this family.
    Family(Family),
    /// The operations of any run.
    Run,
    /// The terms and leaders that nodes report.
    Terms,
    /// The digests of the states of several nodes.
    Digests,
    /// Raft traces, which only the reference node writes in full.
    Traces,
    /// The traces of several nodes, compared with each other.
    TracePairs,
    /// Events in traces that a run may lack, such as a second leader or a membership change.
    RareTraces,
}

impl Check {
    /// Returns the name in reports.
    pub fn name(self) -> &'static str {
        self.row().0
    }

    /// Returns the default checks of nodes. Every run has something to check for them.
    pub(crate) fn of_nodes() -> Vec<Self> {
        Self::matching(|check| check.checks_nodes() && check.subject() != Subject::RareTraces)
    }

    /// Returns the default checks of nodes that count only if they find something to check.
    pub(crate) fn optional() -> Vec<Self> {
        Self::matching(|check| check.subject() == Subject::RareTraces)
    }

    /// Returns the default checks of nodes that write no traces, by what their system file exposes.
    pub fn of_system_file(reports_terms: bool, has_digest_probe: bool) -> Vec<Self> {
        Self::matching(|check| match check.subject() {
            Subject::Terms => reports_terms,
            Subject::Digests => has_digest_probe,
            _ => false,
        })
    }

    /// Whether the check examines traces, which only the reference node writes in full.
    pub fn needs_traces(self) -> bool {
        matches!(self.subject(), Subject::Traces | Subject::TracePairs | Subject::RareTraces)
    }

    /// Whether the check examines what nodes report about themselves, and not what clients saw.
    pub fn checks_nodes(self) -> bool {
        self.needs_traces() || matches!(self.subject(), Subject::Terms | Subject::Digests)
    }

    /// Whether the check compares nodes. A cluster of one has nothing to compare, except the state
    /// of the node before a restart.
    pub fn compares_nodes(self) -> bool {
        matches!(self.subject(), Subject::TracePairs | Subject::Digests)
    }

    /// Whether the check applies to objects of this model. Checks of nodes fit every model.
    pub fn fits(self, model: Model) -> bool {
        match self.subject() {
            Subject::Models(models) => models.contains(&model),
            Subject::Family(family) => model.family() == family,
            _ => true,
        }
    }

    fn subject(self) -> Subject {
        self.row().1
    }

    fn matching(property: impl Fn(&Self) -> bool) -> Vec<Self> {
        Self::ALL.iter().copied().filter(property).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_check_has_the_same_name_in_workloads_and_reports() {
        for check in Check::ALL {
            assert_eq!(serde_yaml::from_str::<Check>(check.name()).unwrap(), *check);
        }
    }

    #[test]
    fn every_raft_property_can_be_named_and_is_checked_by_default() {
        for &(name, _) in raft::INVARIANTS {
            let check: Check = serde_yaml::from_str(name).unwrap();
            let is_optional = Check::optional().contains(&check);
            assert_ne!(Check::of_nodes().contains(&check), is_optional, "{name}");
        }
    }
}

//! The anomalies that are injected into replays and traces, and the operations that can have them.

use std::fmt;
use std::str::FromStr;

use checker_base::models::Model;

use super::object::{can_insert, can_read};

/// A kind of anomaly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Anomaly {
    /// An acknowledged change has no effect.
    LostWrite,
    /// A change is lost after a client has read it.
    LostAfterRead,
    /// A read returns what clients knew so many milliseconds before it began.
    OldRead(u16),
    /// A read misses the last change.
    MissedWrite,
    /// A change takes effect a second time, after the next one.
    AppliedTwice,
    /// A change that was refused takes effect.
    FailedWrite,
    /// A change takes effect after the next one, which began later.
    Reordered,
    /// One key, or account, is read as it was 100 ms before the others.
    TornSnapshot,
    /// A transaction does not see the last change of a key that it writes too, and overwrites it.
    LostUpdate,
    /// A transfer gives money to one account, and takes it from none.
    HalfTransfer,
    /// A client gets the identifier that another got before.
    DuplicateId,
    /// A lock forgets that it is held, and is given to the next who asks.
    TwoHolders,
    /// A node votes for two candidates in one term.
    DoubleVote,
    /// A node changes an entry of its log after it was committed.
    ChangedEntry,
}

impl Anomaly {
    /// Every kind, in the order of reports.
    pub const ALL: [Self; 16] = [
        Self::LostWrite,
        Self::LostAfterRead,
        Self::OldRead(1000),
        Self::OldRead(100),
        Self::OldRead(10),
        Self::MissedWrite,
        Self::AppliedTwice,
        Self::FailedWrite,
        Self::Reordered,
        Self::TornSnapshot,
        Self::LostUpdate,
        Self::HalfTransfer,
        Self::DuplicateId,
        Self::TwoHolders,
        Self::DoubleVote,
        Self::ChangedEntry,
    ];

    /// The kinds that are injected into the traces of nodes.
    pub const IN_TRACES: [Self; 2] = [Self::DoubleVote, Self::ChangedEntry];

    /// Returns the kinds that can be injected into a history of these operations.
    pub fn of_operations(model: Model, operations: &[&str]) -> Vec<Self> {
        let fits = |anomaly: &Self| operations.iter().any(|f| anomaly.applies_to(model, f));
        Self::ALL.into_iter().filter(fits).collect()
    }

    /// Returns the name in workloads and figures. Reports write it with spaces.
    pub fn name(self) -> &'static str {
        match self {
            Self::LostWrite => "lost_write",
            Self::LostAfterRead => "lost_after_read",
            Self::OldRead(1000) => "read_1s_old",
            Self::OldRead(100) => "read_100ms_old",
            Self::OldRead(_) => "read_10ms_old",
            Self::MissedWrite => "missed_write",
            Self::AppliedTwice => "applied_twice",
            Self::FailedWrite => "failed_write",
            Self::Reordered => "reordered",
            Self::TornSnapshot => "torn_snapshot",
            Self::LostUpdate => "lost_update",
            Self::HalfTransfer => "half_transfer",
            Self::DuplicateId => "duplicate_id",
            Self::TwoHolders => "two_holders",
            Self::DoubleVote => "double_vote",
            Self::ChangedEntry => "changed_entry",
        }
    }

    /// Says what the system does wrong.
    pub fn description(self) -> &'static str {
        match self {
            Self::LostWrite => "An acknowledged change has no effect.",
            Self::LostAfterRead => "A change is lost after a client has read it.",
            Self::OldRead(1000) => "A stale read returns the state from 1 s before it began.",
            Self::OldRead(100) => "A stale read returns the state from 100 ms before it began.",
            Self::OldRead(_) => "A stale read returns the state from 10 ms before it began.",
            Self::MissedWrite => "A read misses the last change.",
            Self::AppliedTwice => "A change takes effect a second time, after the next one.",
            Self::FailedWrite => "A change that was refused takes effect.",
            Self::Reordered => "A change takes effect after the next one, which began later.",
            Self::TornSnapshot => {
                "One key, or account, is read as it was 100 ms before the others."
            }
            Self::LostUpdate => {
                "A transaction misses the last change of a key that it writes too, and overwrites \
                 it."
            }
            Self::HalfTransfer => "A transfer gives money to one account, and takes it from none.",
            Self::DuplicateId => "A client gets the identifier that another one got before.",
            Self::TwoHolders => "A lock is granted to another client while it is held.",
            Self::DoubleVote => "A node votes for two candidates in one term.",
            Self::ChangedEntry => "A node changes an entry of its log after it was committed.",
        }
    }

    /// Says how a workload detects more of these anomalies.
    pub fn advice(self) -> &'static str {
        match self {
            Self::LostWrite | Self::AppliedTwice | Self::FailedWrite | Self::Reordered => {
                "Detected if a client reads the object before the next change hides it. Give \
                 `workload` more `keys` and a `mix` with more reads, and set `read_after_write` in \
                 `clients`."
            }
            Self::LostAfterRead => {
                "Detected if the object is read twice between two changes. Give `workload` more \
                 `keys` and a `mix` with more reads."
            }
            Self::OldRead(_) => {
                "Detected if the object changed in that time, and the change was acknowledged. \
                 Raise the `rate` of `clients`, or give `workload` fewer `keys`."
            }
            Self::MissedWrite => {
                "Detected if the change was acknowledged before the read began. Set \
                 `read_after_write` in `clients`, or give `workload` more `keys`, so that fewer \
                 operations overlap."
            }
            Self::TornSnapshot => {
                "Detected if the keys changed in that time. Raise the `rate` of `clients`, give \
                 `workload` fewer `keys`, and let transactions read several."
            }
            Self::LostUpdate => {
                "Detected if transactions read the keys that they write. Give `workload` fewer \
                 `keys` and longer transactions (`txn_length`). Weak consistency levels permit it."
            }
            Self::HalfTransfer => {
                "Detected if a client reads the accounts afterwards. Give the `mix` some reads."
            }
            Self::DuplicateId => "Detected whenever both clients received their responses.",
            Self::TwoHolders => {
                "Detected if a client asks for the lock while it is held. Give `clients` a higher \
                 `count`, or `workload` fewer `keys`."
            }
            Self::DoubleVote | Self::ChangedEntry => {
                "Detected in the traces of nodes. Keep the default `checks` of nodes."
            }
        }
    }

    /// Whether an operation of this name can have the anomaly.
    pub(super) fn applies_to(self, model: Model, f: &str) -> bool {
        // A bank is checked by its total alone, and a broker has no state to replay.
        let is_not_replayed = matches!(
            model,
            Model::Bank
                | Model::UniqueIds
                | Model::MonotonicIds
                | Model::Lock
                | Model::Mutex
                | Model::Lease
                | Model::Delivery
        );
        let has_no_known_anomaly =
            matches!(model, Model::Stream | Model::EventualCounter | Model::Echo);
        let reads_accounts = model == Model::Bank && f == "read";
        match self {
            Self::DoubleVote | Self::ChangedEntry => false,
            Self::TwoHolders => f == "acquire" && model != Model::Lease,
            Self::DuplicateId => f == "generate",
            Self::HalfTransfer => f == "transfer",
            Self::TornSnapshot => f == "txn" || reads_accounts,
            _ if is_not_replayed || has_no_known_anomaly => false,
            Self::LostUpdate => f == "txn",
            // Adding an element to a set twice changes nothing.
            Self::AppliedTwice if model == Model::SetFull => false,
            Self::LostWrite | Self::AppliedTwice | Self::FailedWrite | Self::Reordered => {
                can_insert(f)
            }
            Self::LostAfterRead | Self::OldRead(_) | Self::MissedWrite => can_read(f),
        }
    }
}

/// The name with spaces.
impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OldRead(1000) => f.write_str("read 1 s old"),
            Self::OldRead(age) => write!(f, "read {age} ms old"),
            Self::DuplicateId => f.write_str("duplicate ID"),
            _ => f.write_str(&self.name().replace('_', " ")),
        }
    }
}

impl FromStr for Anomaly {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|anomaly| anomaly.name() == name).ok_or_else(|| {
            let known = Self::ALL.map(Self::name).join(", ");
            format!("unknown kind of mutant `{name}`; expected one of {known}")
        })
    }
}

//! An operation on a lease in one normal form, however the history spells it (`reader.rs`).

use checker_base::history::{History, ValueId};

use super::ttl::Ttl;

/// What an operation asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Acquire,
    Renew,
    Release,
    Write,
}

/// How an operation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Ok,
    /// The state of the lease forbade it.
    Refused,
    /// It had no effect, for another reason.
    Failed,
    Unknown,
}

/// Where to look for the name of the lock, if no key or `lock` field has it.
///
/// In `acquire {"name": "a"}`, `a` may be the lock or its owner. Such a history is checked with
/// both guesses, and is unknown if the verdicts differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LockGuess {
    /// In the `key` or `name` of the request. This is the usual meaning.
    KeyOrName,
    /// In the response or a plain argument. Then `key` or `name` is the owner.
    ResponseOrArgument,
}

/// An operation on a lease. Values that the history does not give are nil.
#[derive(Clone, Copy, Debug)]
pub(super) struct Line {
    /// The index of the operation in the history.
    pub(super) place: u32,
    pub(super) action: Action,
    pub(super) ending: Ending,
    /// The unlabelled part of the argument: the 7 of `release 7` may be an owner or a token.
    pub(super) argument: ValueId,
    /// The token of the response, or else its unlabelled part.
    pub(super) response: ValueId,
    /// The owner on whose behalf the request was made.
    pub(super) owner: ValueId,
    /// The owner that the response names, which may be another.
    pub(super) holder: ValueId,
    /// The fencing token that an `acquire` received, or that another request presented.
    pub(super) token: ValueId,
    /// The name of the lock, if a value or a field has it.
    pub(super) lock: ValueId,
    /// Whether `lock` depends on the [`LockGuess`].
    pub(super) is_lock_guessed: bool,
    /// A number nested in the response to an `acquire` without a token. It may be one, or an ID.
    pub(super) unnamed_number: ValueId,
    /// The time to live of an `acquire` or a `renew`.
    pub(super) ttl: Option<Ttl>,
}

/// Prefixes a message with the line number of an operation.
pub(super) fn at(history: &History, place: u32, message: &str) -> String {
    format!("line {}: {message}", history.view(place as usize).line())
}

impl Line {
    /// Whether it succeeded.
    pub(super) fn is_ok(&self) -> bool {
        self.ending == Ending::Ok
    }

    /// Whether it is an `acquire` that succeeded.
    pub(super) fn is_grant(&self) -> bool {
        self.action == Action::Acquire && self.is_ok()
    }

    /// Whether it is about a lease that its client got earlier.
    pub(super) fn refers_back(&self) -> bool {
        matches!(self.action, Action::Renew | Action::Release)
    }

    /// Whether the check needs it. A renewal or release may end a lease even if it fails.
    pub(super) fn matters(&self) -> bool {
        self.refers_back() || matches!(self.ending, Ending::Ok | Ending::Unknown)
    }
}

/// Returns the first value that is not nil.
pub(super) fn first<const N: usize>(values: [ValueId; N]) -> ValueId {
    values.into_iter().find(|value| *value != ValueId::NIL).unwrap_or_default()
}

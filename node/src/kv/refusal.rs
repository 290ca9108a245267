//! Reasons for which the store refuses a command or a query.

use serde::{Deserialize, Serialize};

use super::limits::{ANSWER_BYTES_MAX, OBJECT_BYTES_MAX};

/// The reason for a refusal. A refused command changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    /// The register does not hold the expected value.
    #[error("mismatch")]
    Mismatch,
    /// The object is of another kind.
    #[error("wrong kind of object")]
    WrongKind,
    /// The lock is held.
    #[error("held")]
    Held,
    /// Another owner holds the lock, or none does.
    #[error("not held")]
    NotHeld,
    /// The sum overflows.
    #[error("overflow")]
    Overflow,
    /// The balance is too low.
    #[error("insufficient")]
    Insufficient,
    /// The session was never registered, or it was removed in favour of others. The command may
    /// have been executed before that.
    #[error("no such session")]
    NoSession,
    /// The client has acknowledged the response to this command. The command may have been executed
    /// before that.
    #[error("answered before")]
    Answered,
    /// The session holds too many unacknowledged responses, or too many bytes of them.
    #[error("too many unacknowledged")]
    Unacknowledged,
    /// The object would have more than [`OBJECT_BYTES_MAX`] bytes.
    #[error("the object would exceed {OBJECT_BYTES_MAX} bytes")]
    ObjectTooLarge,
    /// The response would have more than [`ANSWER_BYTES_MAX`] bytes.
    #[error("the answer would exceed {ANSWER_BYTES_MAX} bytes")]
    AnswerTooLarge,
}

impl Refusal {
    /// Whether the refusal is about the session. Then an earlier attempt with the same number may
    /// have taken effect.
    pub fn is_of_session(self) -> bool {
        matches!(self, Self::NoSession | Self::Answered | Self::Unacknowledged)
    }
}

//! The outcome of an operation.

use std::fmt::Display;

use checker::history::NOT_UNDERSTOOD;
use checker::history::{Cause, EventType, UNFRAMED};
use faultline_base::sanitize;
use faultline_spec::plan::{Action, Operation};
use serde_json::Value;

/// The most characters that are recorded of an error.
const ERROR_CHARS_MAX: usize = 300;

/// The error by which a history says that an object had another state than expected.
const MISMATCH: &str = "mismatch";

/// The outcome of an operation, or of one attempt at it.
#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    pub event_type: EventType,
    /// The value of the completion in the history.
    pub value: Value,
    pub error: Option<String>,
    /// Why it did not succeed. Checks read this, and not the text of the error.
    pub cause: Option<Cause>,
    /// The leader that the node named, if any.
    pub leader: Option<String>,
    /// The node that got the request last, if the client followed a redirect.
    pub node: Option<String>,
    /// Whether a retry can help.
    pub ending: Ending,
    /// Whether the user's rules or adapter may have mistaken a stored 0 for a missing value, as
    /// `text | int or none` does.
    pub may_hide_zero: bool,
}

/// Whether a retry can help.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The system responded, and a retry would not change that.
    Responded,
    /// No response arrived.
    NoResponse,
    /// The session has expired, and with it the knowledge whether an earlier attempt took effect.
    NoSession,
}

impl Outcome {
    /// Creates the outcome of a success.
    pub fn ok(value: Value) -> Self {
        let event_type = EventType::Ok;
        let ending = Ending::Responded;
        Self {
            event_type,
            value,
            error: None,
            cause: None,
            leader: None,
            node: None,
            ending,
            may_hide_zero: false,
        }
    }

    /// Creates the outcome of an operation that the system refused, which certainly had no effect.
    pub fn refused(operation: &Operation, error: impl Into<String>) -> Self {
        let outcome = Self::error(EventType::Fail, operation, error);
        Self { ending: Ending::Responded, ..outcome }
    }

    /// Creates the outcome of an operation that found another state than it expected.
    pub fn mismatch(operation: &Operation) -> Self {
        Self { error: Some(MISMATCH.into()), ..Self::refused(operation, "") }.because(Cause::State)
    }

    /// Whether the system did its work. A refusal that depends on the data counts.
    pub fn is_served(&self) -> bool {
        self.event_type == EventType::Ok || self.cause == Some(Cause::State)
    }

    /// Creates the outcome of a request that got no response.
    pub fn no_response(operation: &Operation, cause: Cause, error: impl Into<String>) -> Self {
        let event_type = if cause == Cause::NotSent { EventType::Fail } else { EventType::Info };
        Self::error(event_type, operation, error).because(cause)
    }

    /// Creates the outcome of an attempt that ended with an error. It is *fail* only if the request
    /// certainly had no effect, and *info* otherwise.
    pub fn error(event_type: EventType, operation: &Operation, error: impl Into<String>) -> Self {
        // An error of a server can have any length, and a history records many of them.
        let error = sanitize::shortened(&error.into(), ERROR_CHARS_MAX);
        // The format reserves these words, so a server that happens to use one is quoted.
        let is_reserved = error.trim_start() == MISMATCH || error.starts_with(UNFRAMED);
        let error = Some(if is_reserved { format!("\"{error}\"") } else { error });
        let value = operation.value();
        let cause = Some(Cause::Error);
        Self {
            event_type,
            value,
            error,
            cause,
            leader: None,
            node: None,
            ending: Ending::NoResponse,
            may_hide_zero: false,
        }
    }

    /// Creates the outcome of a response that is no error, and no result either. It is unknown what
    /// the system did, and the run cannot pass.
    pub fn not_understood(operation: &Operation, why: impl Display) -> Self {
        Self::error(EventType::Info, operation, format!("{NOT_UNDERSTOOD}{why}"))
            .because(Cause::NotUnderstood)
    }

    /// Replaces the cause.
    pub fn because(self, cause: Cause) -> Self {
        Self { cause: Some(cause), ..self }
    }

    /// Returns the value that the register had at the end of the operation, if that is certain.
    /// `Some(None)` means that it certainly had no value.
    pub fn register_value(&self, operation: &Operation) -> Option<Option<i64>> {
        match (self.event_type, &operation.action) {
            (EventType::Ok, Action::Read { .. }) => Some(self.value.as_i64()),
            (EventType::Ok, Action::Write(value)) => Some(Some(*value)),
            (EventType::Ok, Action::Cas { new, .. }) => Some(Some(*new)),
            _ => None,
        }
    }
}

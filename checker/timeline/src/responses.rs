//! Whether the system served an operation. A refusal that depends on the state counts: a lock that
//! is held, or a `cas` of the wrong value.

use checker_base::history::{Cause, Outcome, View};

/// Whether the error of a failed operation shows that the system works, in a history that records
/// no causes.
pub fn is_answer(error: &str) -> bool {
    Cause::of_error(error) == Cause::State
}

/// Whether the system responded to an operation.
pub fn is_served(operation: &View<'_>) -> bool {
    match operation.outcome() {
        Outcome::Ok => true,
        Outcome::Fail => operation.cause() == Some(Cause::State),
        Outcome::Info | Outcome::Open => false,
    }
}

/// Whether the system responded to an operation, but not with a result.
pub fn is_error_response(operation: &View<'_>) -> bool {
    matches!(operation.cause(), Some(Cause::Error | Cause::NotUnderstood))
}

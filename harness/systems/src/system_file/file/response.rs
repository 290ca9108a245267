//! Keeps the error responses of a system from being taken for its state.
//!
//! A node that has just restarted or has no quorum responds with an error page. An expression that
//! was written for the normal response finds a digest or a leader in it, too. So an error reaches
//! only expressions that look at `status` or `exit`.

use faultline_spec::template::{Expression, Scope};
use serde_json::Value;

/// Whether the HTTP status is not 2xx, or the command did not exit with 0.
pub(crate) fn is_error(response: &Scope) -> bool {
    status(response).is_some_and(|status| !(200..300).contains(&status)) || has_failed(response)
}

/// Whether an expression may draw a conclusion from a response. A 404 is the normal response for an
/// empty store, or a node that is no member.
pub(crate) fn applies(expression: &Expression, response: &Scope) -> bool {
    !is_unexpected_error(expression, response) || status(response) == Some(404)
}

/// Whether a response is an error, and the expression does not look for one.
pub(crate) fn is_unexpected_error(expression: &Expression, response: &Scope) -> bool {
    is_error(response) && !expression.uses("status") && !expression.uses("exit")
}

/// Evaluates an expression, unless it does not expect the error that the response is.
pub(crate) fn evaluate(expression: &Expression, response: &Scope) -> Result<Value, String> {
    if applies(expression, response) {
        expression.evaluate(response)
    } else {
        Err(format!("the response is an error: {}", response.summary()))
    }
}

/// Whether a response means that a node is ready. Any HTTP status can mean that: healthy replicas
/// of some systems respond with 503.
pub(crate) fn is_ready(when: Option<&Expression>, response: &Scope) -> bool {
    when.map_or_else(|| !has_failed(response), |when| when.holds(response))
}

fn status(response: &Scope) -> Option<u64> {
    response.value("status")?.as_u64()
}

/// A command that a signal ended has no exit code.
fn has_failed(response: &Scope) -> bool {
    response.value("exit").is_some_and(|exit| exit != 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn http(status: u16) -> Scope {
        Scope::default().with("status", status).with("text", "words")
    }

    fn command(exit: Option<i32>) -> Scope {
        Scope::default().with("exit", exit).with("text", "words")
    }

    #[test]
    fn error_reaches_only_expressions_that_expect_it() {
        let has_value = |source: &str, response: &Scope| {
            evaluate(&Expression::parse(source).unwrap(), response).is_ok()
        };
        for response in [http(200), http(404), command(Some(0)), Scope::default().with("text", "")]
        {
            assert!(has_value("text", &response), "{response:?}");
        }
        for response in [http(307), http(429), http(500), command(Some(1)), command(None)] {
            assert!(!has_value("text", &response), "{response:?}");
        }
        assert!(has_value("text if status == 410 else none", &http(410)));
        assert!(has_value("text if exit == 1 else none", &command(Some(1))));
    }

    #[test]
    fn failed_command_is_not_ready_unless_the_file_says_so() {
        for (when, response, expected) in [
            (None, http(200), true),
            (None, http(503), true),
            (None, command(Some(0)), true),
            (None, command(Some(1)), false),
            (Some("text"), command(Some(1)), true),
            (Some("status == 200"), http(503), false),
        ] {
            let when = when.map(|when| Expression::parse(when).unwrap());
            assert_eq!(is_ready(when.as_ref(), &response), expected, "{when:?} {response:?}");
        }
    }
}

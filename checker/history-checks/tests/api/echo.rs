//! Echoes: a response is what was sent.

use checker::models::Model;

use super::support::{check_invalid, check_unknown, check_valid, done};

fn echo(sent: &str, response: &str) -> String {
    done(1, "echo", sent, response, "")
}

#[test]
fn equal_responses_are_valid() {
    for value in ["7", "\"hello\"", "[1,{\"a\":2}]", "{\"echo\":1}"] {
        check_valid(Model::Echo, &echo(value, value));
    }
    // Maelstrom records the whole body.
    check_valid(Model::Echo, &echo("7", r#"{"type":"echo_ok","echo":7}"#));
    check_valid(Model::Echo, &(echo("7", "7") + "2 invoke echo 8; 2 info echo 8;"));
}

#[test]
fn another_response_is_a_violation() {
    let text = echo("7", "7") + &echo("8", "7");
    check_invalid(
        Model::Echo,
        &text,
        "process 1 on n1 (line 3) sent 8 and got 7",
        &["1 echo 7 ok"],
    );
    for (sent, response) in [("8", "null"), ("8", "\"8\""), ("[8]", "[9]"), ("{\"a\":1}", "{}")] {
        let report = super::support::evaluate(Model::Echo, &echo(sent, response));
        assert_eq!(super::support::metric(&report, "wrong"), 1, "{sent} {response}");
    }
}

#[test]
fn without_a_response_nothing_is_proved() {
    check_unknown(Model::Echo, "1 invoke echo 8; 1 info echo 8;", "no request got a response");
}

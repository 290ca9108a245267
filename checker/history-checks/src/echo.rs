//! Echo: a response is what was sent.

use std::collections::BTreeMap;

use checker_base::history::{History, Outcome, Shape, ValueId, Values};
use checker_base::report::findings::{Findings, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{
    counted, describe_interval, describe_process, describe_value, process_in_fingerprint,
};
use serde_json::json;

/// Name of the check.
pub const NAME: &str = "echo";

/// Checks a history of `echo`.
pub fn check(history: &History) -> CheckReport {
    let echo = history.function("echo");
    let has_response = |place: &usize| {
        let operation = &history.operations()[*place];
        Some(operation.function) == echo && operation.outcome == Outcome::Ok
    };
    let responses = (0..history.operations().len()).filter(has_response).count();
    let mut findings = Findings::default();
    let value = |place: usize| history.operations()[place].value;
    let silent = history.without_response().map(|place| (place, value(place), ValueId::NIL));
    let others = history.arguments().map(|(place, sent)| (place, sent, value(place)));
    for (place, sent, got) in silent.chain(others).filter(|(place, ..)| has_response(place)) {
        if !is_echo(history.values(), sent, got) {
            findings.add("wrong response", || wrong(history, place, sent, got));
        }
    }
    let doubts = if responses == 0 { vec!["no request got a response".into()] } else { vec![] };
    let wrong = findings.count("wrong response");
    let figures = BTreeMap::from([
        ("answered".to_string(), json!(responses)),
        ("wrong".to_string(), json!(wrong)),
    ]);
    findings.report(NAME, counted(responses, "response"), &doubts, figures)
}

/// Whether a response is what was sent. Maelstrom records the whole body, with the response in
/// `echo`.
fn is_echo(values: &Values, sent: ValueId, got: ValueId) -> bool {
    let sent = values.json(sent);
    let is_in_body = || match values.shape(got) {
        Shape::Map(entries) => entries
            .iter()
            .any(|entry| values.as_text(entry[0]) == Some("echo") && values.json(entry[1]) == sent),
        _ => false,
    };
    values.json(got) == sent || is_in_body()
}

fn wrong(history: &History, place: usize, sent: ValueId, got: ValueId) -> Violation {
    let view = history.view(place);
    let sent = describe_value(&history.values().json(sent));
    let got = describe_value(&history.values().json(got));
    let fingerprint = fingerprint!("{} sent {sent} and got {got}", process_in_fingerprint(view));
    let summary = format!("{} sent {sent} and got {got}", describe_process(view));
    let step =
        format!("The response must equal the request. The echo was {}.", describe_interval(view));
    violation(view, fingerprint, &summary, vec![step], vec![])
}

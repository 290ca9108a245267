use checker::run_checks::invariants::Totals;
use faultline_spec::template::Scope;
use serde_json::{Value, json};

use super::tracker::{Response, Tracker};
use crate::system_file::file::request::Asked;
use crate::system_file::file::status::StatusRules;

/// Feeds responses such as `n1 2 a: 5` (node, incarnation, body), separated by `;`. Returns the
/// positions of the counterexamples.
fn track(invariant: &str, responses: &str) -> (Vec<u64>, Totals) {
    let invariant = serde_yaml::from_str(&format!("{{ {invariant} }}")).unwrap();
    let mut tracker = Tracker::new("x", &invariant);
    let peers = &[json!({ "name": "p" }), json!({ "name": "q" })];
    let found = (0..).zip(responses.split(';')).flat_map(|(time, response)| {
        let words: Vec<_> = response.trim().splitn(3, ' ').collect();
        let node = words[0];
        let incarnation = words[1].parse().unwrap();
        let body: Value = serde_yaml::from_str(&format!("{{ {} }}", words[2])).unwrap();
        let scope = Scope::default().with("status", body["status"].as_u64().unwrap_or(200));
        let scope = scope.with("body", body).with("node", json!({ "name": node }));
        tracker.observe(&Response { node, incarnation, time, scope, peers })
    });
    (found.map(|it| it.sample.time).collect(), tracker.totals)
}

#[test]
fn number_is_compared_within_one_process() {
    for (responses, expected) in [
        ("n1 1 a: 5; n1 1 a: 5; n1 1 a: 4; n1 1 a: 3", &[2_u64][..]),
        ("n1 1 a: 5; n2 1 a: 4; n1 2 a: 0", &[]),
        ("n1 1 a: '9'; n1 1 a: '10'; n1 1 a: 9.5", &[2]),
        ("n1 1 a: 18446744073709551615; n1 1 a: 18446744073709551614", &[1]),
        ("n1 1 a: 5; n1 1 a: 0, status: 503; n1 1 a: null; n1 1 a: 4", &[3]),
    ] {
        assert_eq!(track("never_decreases: body.a", responses).0, expected, "{responses}");
    }
}

#[test]
fn durable_number_is_compared_across_restarts_and_excluded_samples() {
    let invariant = "never_decreases: body.a, across_restarts: true, when: body.a > 0";
    for (responses, expected) in [
        ("n1 1 a: 5; n2 1 a: 4; n1 2 a: 5; n1 3 a: 6", &[][..]),
        ("n1 1 a: 5; n1 2 a: 0; n1 2 a: 4", &[2_u64]),
        // A wipe may exempt the first, so each restart has its own counterexample.
        ("n1 1 a: 5; n1 2 a: 4; n1 3 a: 3", &[1, 2]),
    ] {
        assert_eq!(track(invariant, responses).0, expected, "{responses}");
    }
}

#[test]
fn each_peer_is_compared_while_the_node_leads_one_term() {
    let invariant = "when: body.t > 0, never_decreases: 'body[peer.name]', per: body.t";
    let responses = "n1 1 t: 1, p: 9, q: 5; n1 1 t: 2, p: 3, q: 3; n1 1 t: 0;
                     n1 1 t: 2, p: 2, q: 2; n1 1 t: 2, p: 3, q: 1";
    assert_eq!(track(invariant, responses).0, [4]);
}

#[test]
fn nodes_agree_across_restarts_and_in_any_order() {
    let responses = "n1 1 t: 2; n2 1 t: 1; n1 2 t: 2; n3 2 t: 1";
    assert_eq!(track("agree: node.name, per: body.t", responses).0, [3]);
}

#[test]
fn condition_applies_to_an_error_only_if_when_expects_one() {
    let responses = "n1 1 a: 1; n1 1 a: 0, status: 503; n1 1 a: 0";
    assert_eq!(track("holds: body.a > 0", responses).0, [2]);
    assert_eq!(track("when: status > 0, holds: body.a > 0", responses).0, [1]);
}

#[test]
fn missing_or_mistyped_value_is_neither_a_violation_nor_an_evaluation() {
    for invariant in [
        "holds: body.b > body.a",
        "holds: body.b == body.a",
        "holds: \"body['b'] > 0\"",
        "holds: body.a",
        "when: body.b, holds: false",
        "never_decreases: node.name",
        "agree: body.a, per: '[body.b, 1]'",
        "agree: \"'x' * 2000\"",
    ] {
        let (found, totals) = track(invariant, "n1 1 a: 1; n1 1 a: 0");
        assert_eq!((found.len(), totals.evaluations, totals.errors), (0, 0, 2), "{invariant}");
    }
}

#[test]
fn errors_of_the_section_name_their_cause() {
    for (keys, invariants, expected) in [
        ("log: x", "a: { holds: true }", "needs a request"),
        ("exec: [x], every: 0s", "a: { holds: true }", "at least 1ms"),
        ("exec: [x]", "", "at least one invariant"),
        ("exec: [x]", "a1: { holds: true }", "no digits"),
        ("exec: [x]", "a: { holds: true, agree: 1 }", "exactly one of"),
        ("exec: [x]", "a: { holds: true, per: 1 }", "`per` applies only"),
        ("exec: [x]", "a: { agree: 1, across_restarts: true }", "`across_restarts` applies only"),
        ("exec: [x]", "a: { never_decreases: 1 }", "every restart"),
    ] {
        let yaml = format!("{{ {keys}, invariants: {{ {invariants} }} }}");
        let status: Asked<StatusRules> = serde_yaml::from_str(&yaml).unwrap();
        let errors = status.errors(&Scope::default(), false);
        assert!(errors.len() == 1 && errors[0].1.contains(expected), "{yaml}: {errors:?}");
    }
}

#[test]
fn type_of_a_value_causes_no_violation() {
    let responses = "n1 1 a: null, b: 0; n1 1 a: '10', b: '9'; n1 1 a: 1, b: 2, c: null";
    let (found, totals) = track("holds: body.a > body.b", responses);
    assert_eq!((found, totals.errors), (vec![2], 2));
    assert_eq!(track("agree: body.a", "n1 1 a: 1; n2 1 a: 1.0; n3 1 a: 1.5").0, [2]);
}

//! Identifiers and timestamps that grow: one that was asked for after another had been received is
//! greater.

use std::collections::BTreeMap;

use checker_base::history::{History, Operation, Outcome, ValueId};
use checker_base::history::{Object, Objects};
use checker_base::report::findings::{Findings, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_interval, describe_process, describe_value};
use serde_json::json;

use super::growing::{COMPARABLE, Received, not_grown, precedes, ranked};

/// Name of the check.
pub const NAME: &str = "monotonic-ids";

/// Checks a history of `generate`. With keys, identifiers must grow within each key.
pub fn check(history: &History) -> CheckReport {
    let mut findings = Findings::default();
    let mut doubts = Vec::new();
    let mut acknowledged = 0;
    let mut is_ordered = false;
    let generate = history.function("generate");
    let objects = Objects::of(history);
    for number in 0..objects.len() {
        let object = objects.get(number);
        let has_id = |(_, operation): &(u32, &Operation)| returned_identifier(operation, generate);
        let with_id: Vec<_> = object.iter().filter(has_id).collect();
        acknowledged += with_id.len();
        doubts.extend(without_identifier(history, &object, generate));

        let Some(received) = ranked(history.values(), &with_id) else {
            doubts.push(format!("the identifiers cannot be compared: {COMPARABLE}"));
            continue;
        };
        is_ordered |= are_ordered(&received);
        for (earlier, later) in not_grown(&received) {
            findings.add("identifier that did not grow", || smaller(history, earlier, later));
        }
    }
    if !is_ordered {
        doubts.push("no identifier was requested after another had been received".into());
    }

    let figures = BTreeMap::from([
        ("acknowledged".to_string(), json!(acknowledged)),
        ("not_grown".to_string(), json!(findings.count("identifier that did not grow"))),
    ]);
    let scope = format!("{} generated", counted(acknowledged, "identifier"));
    findings.report(NAME, scope, &doubts, figures)
}

fn returned_identifier(operation: &Operation, generate: Option<u8>) -> bool {
    Some(operation.function) == generate
        && operation.outcome == Outcome::Ok
        && operation.value != ValueId::NIL
}

/// Describes the first `generate` that succeeded without returning an identifier.
fn without_identifier(
    history: &History,
    object: &Object<'_>,
    generate: Option<u8>,
) -> Option<String> {
    let (place, _) = object.iter().find(|(_, it)| {
        Some(it.function) == generate && it.outcome == Outcome::Ok && it.value == ValueId::NIL
    })?;
    let line = history.view(place as usize).line();
    Some(format!("the operation in line {line} succeeded without an identifier"))
}

/// Whether real time orders any two of the identifiers.
fn are_ordered(received: &[Received<'_>]) -> bool {
    // It is enough to compare the first completion with the last invocation.
    let first = received.iter().min_by_key(|id| id.operation.completed);
    first.zip(received.last()).is_some_and(|(first, last)| precedes(first, last))
}

/// Explains that an identifier is not greater than one that was received before.
fn smaller(history: &History, earlier: Received<'_>, later: Received<'_>) -> Violation {
    let first = history.view(earlier.place as usize);
    let second = history.view(later.place as usize);
    let before = describe_value(&first.value());
    let id = describe_value(&second.value());

    let steps = vec![
        format!("{} got {before}, {}.", describe_process(first), describe_interval(first)),
        format!(
            "{} asked after that, and got {id}, {}.",
            describe_process(second),
            describe_interval(second)
        ),
    ];
    let fingerprint =
        fingerprint!("identifier {id} is not greater than {before}, which came before");
    let summary = format!("identifier {id} is not greater than {before}, which came before");
    violation(second, fingerprint, &summary, steps, vec![first, second])
}

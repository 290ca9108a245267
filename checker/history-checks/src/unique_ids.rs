//! Unique identifiers: `generate` never returns the same one twice. After Jepsen's `unique-ids`.

use std::collections::BTreeMap;

use checker_base::history::{History, Objects, Outcome, ValueId};
use checker_base::report::findings::{Findings, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_interval, describe_process};
use serde_json::json;

use super::elements::Elements;

/// Name of the check.
pub const NAME: &str = "unique-ids";

/// Checks a history of `generate`. With keys, identifiers must be unique within each key.
pub fn check(history: &History) -> CheckReport {
    let mut findings = Findings::default();
    let mut doubts = Vec::new();
    let mut attempted = 0;
    let mut acknowledged = 0;
    let generate = history.function("generate");
    let objects = Objects::of(history);
    for number in 0..objects.len() {
        let object = objects.get(number);
        let mut ids = Elements::new(history.values(), object.len());
        // Identifiers are numbered in order of appearance, so a new one is the next index here.
        let mut first_uses: Vec<u32> = Vec::new();
        for (place, operation) in object.iter().filter(|(_, o)| Some(o.function) == generate) {
            attempted += 1;
            if operation.outcome != Outcome::Ok {
                continue;
            }
            if operation.value == ValueId::NIL {
                let line = history.view(place as usize).line();
                doubts
                    .push(format!("the operation in line {line} succeeded without an identifier"));
                continue;
            }
            acknowledged += 1;
            let id = ids.number(operation.value);
            match first_uses.get(id) {
                None => first_uses.push(place),
                Some(first) => {
                    findings.add_at("duplicate identifier", history.view(place as usize), || {
                        duplicate(history, &ids.words(id), *first, place)
                    })
                }
            }
        }
    }

    if acknowledged == 0 {
        doubts.push("no identifier was generated".into());
    }
    let again = findings.count("duplicate identifier");
    let figures = BTreeMap::from([
        ("attempted".to_string(), json!(attempted)),
        ("acknowledged".to_string(), json!(acknowledged)),
        ("duplicated".to_string(), json!(again)),
    ]);
    let scope = format!("{} generated", counted(acknowledged, "identifier"));
    findings.report(NAME, scope, &doubts, figures)
}

/// Describes two operations that generated the same identifier.
fn duplicate(history: &History, id: &str, first: u32, again: u32) -> Violation {
    let a = history.view(first as usize);
    let b = history.view(again as usize);
    let later = if a.completed() > b.completed() { a } else { b };
    let steps = vec![
        format!("{} got {id}, {}.", describe_process(a), describe_interval(a)),
        format!("{} got {id} as well, {}.", describe_process(b), describe_interval(b)),
    ];
    violation(
        later,
        fingerprint!("identifier {id} was generated twice"),
        &format!("identifier {id} was generated twice"),
        steps,
        vec![a, b],
    )
}

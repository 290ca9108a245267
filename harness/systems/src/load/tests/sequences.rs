//! Sequences whose steps do not fit together.

use super::{GOOD, read};

/// Returns the errors of a rule with these steps.
fn errors(steps: &str) -> String {
    let faults = &GOOD[GOOD.find("faults:").unwrap()..GOOD.find("checks:").unwrap()];
    let rule = format!("faults: [{{ after: recovery, sequence: [{steps}] }}]\n");
    read(&GOOD.replace(faults, &rule)).err().map(|error| error.to_string()).unwrap_or_default()
}

#[test]
fn names_heals_and_held_operations_are_validated() {
    let name = "{ name: { v: leader } }";
    let kill = "inject: [kill: { node: $v }]";
    let file = "on: { file: { node: $v, on: fsync } }";
    assert_eq!(errors(&format!("{name}, {{ {file}, within: 1s, {kill} }}, {{ heal: $v }}")), "");
    for (steps, words) in [
        (format!("{{ {kill} }}, {name}"), "no earlier step has `name: { v: … }`"),
        (format!("{name}, {name}, {{ {kill} }}"), "`v` is already a name"),
        (format!("{{ name: {{ v: minority }}, {kill} }}"), "name a single node"),
        (format!("{name}, {{ {kill} }}, {{ heal: leader }}"), "write `heal: $NAME`"),
        (format!("{name}, {{ heal: $v }}, {{ {kill} }}"), "no fault from `inject` is active on $v"),
        (format!("{name}, {{ {file} }}, {{ {kill} }}"), "the file operation waits for a fault"),
        (format!("{name}, {{ on: {{ log: {{ pattern: '(' }} }}, {kill} }}"), "regular expression"),
        (format!("{name}, {{ on: {{ served: {{ writes: 0 }} }}, {kill} }}"), "at least one write"),
    ] {
        assert!(errors(&steps).contains(words), "{steps}: {}", errors(&steps));
    }
}

#[test]
fn node_that_is_held_after_an_operation_cannot_be_paused_or_terminated() {
    let file = "on: { file: { node: n1, on: fsync, after: true } }";
    let errors =
        |fault, node| errors(&format!("{{ {file}, inject: [{fault}: {{ node: {node} }}] }}"));
    assert!(errors("pause", "n1").contains("remove `after`"));
    assert!(errors("terminate", "any").contains("remove `after`"));
    assert_eq!([errors("pause", "n2"), errors("kill", "n1")], ["", ""]);
}

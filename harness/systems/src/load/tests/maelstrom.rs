//! What a workload may say of a program for Maelstrom.

use super::read;

const GOOD: &str = "\
system: { kind: maelstrom, program: ./node.py, nodes: 3, latency: 10ms }
clients: { count: 3, rate: 10/s }
workload: { kind: register, keys: 2 }
duration: 9s
faults:
  - { at: 1s, for: 1s, all_of: [messages: { type: gossip, drop: 50% }] }
";

/// Replaces `old` by `new` in the valid workload, and expects an error whose first line is
/// `expected`.
fn check(old: &str, new: &str, expected: &str) {
    assert!(GOOD.contains(old), "{old}");
    let error = read(&GOOD.replacen(old, new, 1)).expect_err(new);
    assert_eq!(error.to_string().lines().next(), Some(format!("w.yaml:{expected}").as_str()));
}

/// Replaces the fault of the valid workload.
fn check_fault(fault: &str, expected: &str) {
    let place = GOOD.lines().last().unwrap().find("messages").unwrap();
    let column = place + fault.find('{').unwrap() + 1;
    let expected = format!("6:{column}: {expected}");
    check("messages: { type: gossip, drop: 50% }", fault, &expected);
}

#[test]
fn program_is_required_and_other_systems_have_none() {
    let workload = read(GOOD).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(workload.system.maelstrom.unwrap().program, "./node.py");
    let message =
        "`program` is missing: name the program that every node runs, such as `program: ./echo.py`";
    check(" program: ./node.py,", "", &format!("1:9: {message}"));
    check(
        "latency: 10ms",
        "version: \"1\"",
        "1:67: `version` applies only to systems with a system file",
    );
    let raft = GOOD.replace("maelstrom, program: ./node.py", "raft").replace("gossip", "heartbeat");
    let error = read(&raft).unwrap_err().to_string();
    assert!(error.contains("`latency` applies only to `kind: maelstrom`"), "{error}");
}

#[test]
fn nodes_may_have_any_names_that_are_free() {
    let named = |names: &str| read(&GOOD.replace("latency: 10ms", &format!("names: [{names}]")));
    assert_eq!(named("n1, b, cat").unwrap().system.node_names(), ["n1", "b", "cat"]);
    for (names, message) in [
        ("a, b", "expected one name for each of the `nodes`"),
        ("a, b, a", "a is named twice"),
        ("a, b, c1", "invalid node name `c1`"),
        ("a, b, lin-kv", "invalid node name `lin-kv`"),
        ("a, b, any", "invalid node name `any`"),
        ("a, b, ../c", "invalid node name `../c`"),
    ] {
        let error = named(names).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn faults_that_programs_cannot_have_are_refused() {
    let message = "Maelstrom programs do not report a leader: use node names or `any`";
    check_fault("kill: { node: leader }", message);
    let message = "Maelstrom messages can be dropped or held, but not rejected";
    check_fault("partition: { shape: halves, mode: reject }", message);
    check_fault("connections: { reset: true }", "Maelstrom programs have no connections");
}

#[test]
fn eventually_consistent_objects_need_an_end_of_every_fault() {
    let endless = GOOD.replace("for: 1s", "for: ever");
    assert!(read(&endless).is_ok());
    let error = read(&endless.replace("register, keys: 2", "pn-counter, keys: 1")).unwrap_err();
    assert!(error.to_string().starts_with("w.yaml:6:20: eventually consistent"), "{error}");
}

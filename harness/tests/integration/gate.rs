//! Gates: each guarantee gets its own result, and none passes without its test.

use test_support::{Place, check};

const SIMULATE: [&str; 5] = ["simulate", "gate.yaml", "--seed", "1", "--short"];
const LIMITS: &str = "expect: { progress: 5s, recovers_within: 10s }";

/// Promises writes without a majority, which Raft does not give.
const ALONE: &str = "promise: One node serves alone.
faults:
  - after: recovery
    sequence: [{ inject: [kill: majority] }, { on: { served: { writes: 5 } } }]
";

fn gate(guarantees: &str, more: &str) -> Place {
    let place = Place::new();
    let system = "system: { kind: raft, nodes: 3 }\nworkload: register";
    place.file("gate.yaml", &format!("{system}\nguarantees: [{guarantees}]\n{more}\n"));
    place.file("alone.yaml", ALONE);
    place
}

/// Returns the stored results, as in `fails-over valid`.
fn results(place: &Place) -> Vec<String> {
    let verdict = place.json("verdict.json");
    let rows = verdict["guarantees"].as_array().unwrap().iter();
    rows.map(|row| format!("{} {}", row["name"], row["verdict"]).replace('"', "")).collect()
}

#[test]
fn outage_fails_only_its_own_guarantee_in_every_report() {
    let place = gate("survives-crash, alone.yaml, fails-over", LIMITS);
    check(&place, &SIMULATE, 1, &["in alone, the system did not serve for 10.0"]);
    assert_eq!(results(&place), ["survives-crash valid", "alone invalid", "fails-over valid"]);
    assert!(place.read("runs/latest/summary.md").contains("| FAIL | alone | One node serves"));
    assert!(place.read("runs/latest/report.html").contains("<h2>Guarantees</h2>"));

    check(&place, &["check", "runs/latest", "--full"], 1, &["Guarantees"]);
    check(&place, &["report", "runs/latest", "--junit", "a.xml"], 0, &[]);
    let junit = place.read("a.xml");
    let case = junit.split("<testcase").find(|it| it.contains(r#"name="alone""#)).unwrap();
    assert!(case.contains("gate.guarantees") && case.contains("<failure"), "{case}");
}

#[test]
fn system_is_not_called_broken_without_a_stated_limit() {
    let place = gate("survives-crash, alone.yaml, fails-over", "expect: { progress: off }");
    check(&place, &SIMULATE, 3, &["waited 45s in vain"]);
    assert_eq!(results(&place), ["survives-crash valid", "alone unknown", "fails-over valid"]);
}

#[test]
fn guarantee_that_the_end_of_the_run_cuts_short_does_not_pass() {
    let place = gate("alone.yaml", "duration: 8s\nexpect: { progress: 20s }");
    check(&place, &[&SIMULATE[..], &["--set=clients.rate=50/s"]].concat(), 3, &[]);
    assert_eq!(results(&place), ["alone unknown"]);
}

#[test]
fn lost_data_fails_the_guarantee_that_lost_it_for_every_kind_of_object() {
    for kind in ["register", "set-full", "queue"] {
        let place = gate("{ draw: [survives-pause] }, survives-power-loss, survives-crash", LIMITS);
        let set = format!("--set=workload={kind}");
        check(&place, &[&SIMULATE[..], &[&set, "--plant=ack-before-fsync"]].concat(), 1, &[]);
        let expected =
            ["survives-pause valid", "survives-power-loss invalid", "survives-crash unknown"];
        assert_eq!(results(&place), expected, "{kind}");
    }
}

#[test]
fn guarantees_after_a_violation_of_safety_are_unknown_and_can_be_played_alone() {
    let place = gate("survives-slow-disk, fails-over, survives-pause", LIMITS);
    let planted = [&SIMULATE[..], &["--plant", "ack-before-commit"]].concat();
    check(&place, &planted, 1, &["--only survives-pause"]);
    let expected = ["survives-slow-disk valid", "fails-over invalid", "survives-pause unknown"];
    assert_eq!(results(&place), expected);

    let alone = [&SIMULATE[..], &["--only", "survives-pause"]].concat();
    let words = ["3 simulated nodes", "--only left out survives-slow-disk, fails-over"];
    check(&place, &alone, 0, &words);
    assert_eq!(results(&place), ["survives-pause valid"]);
}

#[test]
fn run_replays_and_shrinks_without_the_file_of_its_guarantee() {
    let few_clients = "clients: { count: 2, rate: 20/s }";
    let place = gate("survives-crash, alone.yaml", &format!("{few_clients}\n{LIMITS}"));
    check(&place, &SIMULATE, 1, &[]);
    std::fs::remove_file(place.path().join("alone.yaml")).unwrap();
    check(&place, &["simulate", "runs/latest/workload.yaml"], 1, &["in alone"]);
    check(&place, &["shrink", "runs/latest"], 1, &["reproduced"]);
    let small = place.read("shrunk/workload.yaml");
    assert!(small.contains("alone") && !small.contains("survives-crash"), "{small}");
}

#[test]
fn new_gate_of_the_reference_node_has_every_guarantee_of_a_cluster() {
    let place = Place::new();
    for nodes in ["3", "4", "5"] {
        let file = format!("{nodes}.yaml");
        check(&place, &["new", &file, "--nodes", nodes], 0, &[]);
        assert_eq!(place.read(&file).matches("\n  - ").count(), 10, "{}", place.read(&file));
    }
}

#[test]
fn machine_that_lacks_a_fault_cannot_pass_its_guarantee() {
    let place = Place::new();
    let missing = ["--pretend-missing", "lossy-disk"];
    check(&place, &["new", "whole.yaml", "--nodes=3"], 0, &[]);
    check(
        &place,
        &[&["new", "gate.yaml", "--nodes=3"], &missing[..]].concat(),
        0,
        &["`power_loss`"],
    );
    assert_eq!(place.read("gate.yaml"), place.read("whole.yaml"));

    let run = ["run", "gate.yaml", "--only=survives-power-loss", "--short"];
    check(&place, &[&run[..], &missing].concat(), 3, &["not played: `power_loss` needs"]);
}

#[test]
fn gate_without_rules_is_short() {
    let old = "system: raft\nclients: { count: 3, rate: 9/s }\nworkload: register\nduration: 20m\n\
               expect: { recovers_between_rules: true }";
    let place = gate("fails-over", "");
    for text in [place.read("gate.yaml"), old.into()] {
        place.file("gate.yaml", &text);
        check(&place, &[&SIMULATE[..], &["--set=faults=none"]].concat(), 0, &["no faults"]);
        assert!(place.read("runs/latest/workload.yaml").contains("duration: 10s"));
    }
}

#[test]
fn mistakes_in_a_gate_are_named_with_their_line() {
    for (guarantees, more, words) in [
        ("fails-ovr", "", "gate.yaml:3:14: there is no built-in guarantee `fails-ovr`"),
        ("fails-over, fails-over", "", "listed twice"),
        ("absent.yaml", "", "cannot read the guarantee"),
        ("gate.yaml", "", "gate.yaml:1:1: unknown key `system`"),
        ("{ name: a, promise: It works. }", "", "`a` needs rules"),
        (
            "{ name: a, promise: b, faults: [{ at: 1s, for: 1s, kill: n1 }] }",
            "duration: 9s",
            "`after: recovery`",
        ),
        ("fails-over", "faults: none", "must be a list of rules"),
        ("", "", "list at least one guarantee"),
        ("fails-over", "only: []", "name at least one guarantee"),
        ("fails-over", "only: [fails]", "no guarantee `fails`"),
    ] {
        check(&gate(guarantees, more), &["validate", "gate.yaml"], 2, &[words]);
    }
    let single = ["validate", "gate.yaml", "--set", "system.nodes=1"];
    check(&gate("fails-over", ""), &single, 2, &["needs at least 3 nodes"]);
}

#[test]
fn explain_knows_every_key_of_the_generated_files() {
    let place = Place::new();
    let new = ["new", "--client=http", "--port=80", "--nodes=3", "--", "sleep", "9"];
    check(&place, &new, 0, &[]);
    // The keys of the user's own values, and of the bodies of requests.
    let own = ["password", "NODE_ID", "server.conf", "term-is-durable", "old", "new"];
    let text = place.read("system.yaml") + &place.read("gate.yaml");
    let yaml = text.lines().filter(|line| !line.trim_start().starts_with("# "));
    let words = yaml.flat_map(|line| line.split(" # ").next().unwrap().split([' ', '#']));
    let keys = std::collections::BTreeSet::from_iter(words.filter_map(|it| it.strip_suffix(':')));
    let values = ["fails-over", "served", "pinned", "per-node", "node.data", "peers", "body"];
    for word in keys.into_iter().chain(values).filter(|word| !own.contains(word)) {
        check(&place, &["explain", word], 0, &[]);
    }
}

//! Gates: each guarantee gets its own run, and none passes without its test.

use rustix::process::Signal;
use test_support::{Place, check, expect, has_namespaces, installed, signal, unpack};

const SIMULATE: [&str; 5] = ["simulate", "gate.yaml", "--seed", "1", "--short"];
const LIMITS: &str = "expect: { progress: 5s, recovers_within: 10s }";

/// Promises writes without a majority, which Raft does not give.
const ALONE: &str = "promise: One node serves alone.
faults:
  - after: recovery
    sequence: [{ inject: [kill: majority] }, { on: { served: { writes: 5 } } }]
";

/// A store with one node, which a test may edit or keep from starting.
const SYSTEM: &str = r#"
node:
  program: python3
  arguments: [-S, "{{ here }}/server.py", "{{ node.address }}", "{{ node.name }}", "0"]
  environment: { LOG: "{{ here }}/a.log" }
  working_directory: "{{ node.data }}"
ready: { tcp: { port: 8000 } }
leader: none
clients:
  register:
    read: { http: { url: "http://{{ node.address }}:8000/{{ key }}" }, ok: status == 200, value: text | int if text else none }
    write: { http: { method: PUT, url: "http://{{ node.address }}:8000/{{ key }}", text: "{{ value }}" }, ok: status == 200 }
"#;

fn gate(guarantees: &str, more: &str) -> Place {
    let place = Place::new();
    let system = "system: { kind: raft, nodes: 3 }\nworkload: register";
    place.file("gate.yaml", &format!("{system}\nguarantees: [{guarantees}]\n{more}\n"));
    place.file("alone.yaml", ALONE);
    place
}

/// Returns a gate of real processes: a short guarantee, and one that lasts an hour.
fn real_gate() -> Option<Place> {
    let place = (installed("python3") && has_namespaces()).then(Place::new)?;
    place.file("server.py", include_str!("../programs/slow_replica.py"));
    place.file("system.yaml", SYSTEM);
    place.file("a.log", "");
    place.file(
        "gate.yaml",
        "system: { file: system.yaml, nodes: 1 }
clients: { count: 2, rate: 30/s, timeout: 5s }
workload: { kind: register, keys: 2, mix: { read: 1, write: 1 } }
guarantees:
  - { name: short, promise: It works., faults: [{ after: recovery, for: 100ms, pause: n1 }] }
  - { name: long, promise: It works., faults: [{ after: recovery, for: 1h, pause: n1 }] }",
    );
    Some(place)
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
    let run = place.json("verdict.json")["guarantees"][1]["run"].take();
    let page = format!("{}/report.html", run.as_str().unwrap());
    assert!(place.read("runs/latest/report.html").contains(&format!("\"{page}\">alone</a>")));
    assert!(place.read(&format!("runs/latest/{page}")).contains("did not serve"));

    check(&place, &["check", "runs/latest"], 1, &["PASS     fails-over", "1 of 3 guarantees"]);
    check(&place, &["logs", "runs/latest"], 0, &["taking the run of alone"]);
    check(&place, &["check", "runs/latest/guarantees/fails-over"], 0, &[]);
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
            ["survives-pause valid", "survives-power-loss invalid", "survives-crash valid"];
        assert_eq!(results(&place), expected, "{kind}");
    }
}

/// Returns the history of a guarantee's run, and its row without the name of its directory.
fn run_of(place: &Place, name: &str) -> (String, serde_json::Value) {
    let mut rows = place.json("verdict.json")["guarantees"].take();
    let row = rows.as_array_mut().unwrap().iter_mut().find(|row| row["name"] == name).unwrap();
    row["run"].take();
    (place.read(&format!("runs/latest/guarantees/{name}/history.jsonl")), row.take())
}

#[test]
fn guarantee_has_the_same_run_alone_in_a_whole_gate_and_beside_a_failure() {
    let names = ["fails-over", "survives-power-loss", "survives-slow-disk", "survives-crash-loop"];
    let bugs = ["ack-before-commit", "ack-before-fsync", "minority-quorum"];
    let more = format!("clients: {{ count: 4, rate: 40/s }}\n{LIMITS}");
    let place = gate(&names.join(", "), &more);
    let cases = std::env::var("FAULTLINE_CASES").map_or(4, |it| it.parse().unwrap());
    let mut verdicts = std::collections::BTreeSet::new();
    let mut neighbours = std::collections::BTreeSet::new();
    for seed in 0..cases {
        let name = names[seed % names.len()];
        let arguments = [format!("--seed={seed}"), format!("--plant={}", bugs[seed % bugs.len()])];
        let play = |more: &str| {
            place.output(&["simulate", "gate.yaml", &arguments[0], &arguments[1], more]);
            run_of(&place, name)
        };
        let alone = play(&format!("--only={name}"));
        assert!(alone == play("--quiet"), "{name} with seed {seed}");
        assert!(alone == play(&format!("--set=guarantees=[alone.yaml, {name}]")), "seed {seed}");
        neighbours.insert(results(&place).remove(0));
        verdicts.insert(alone.1["verdict"].to_string());
    }
    assert!(verdicts.len() > 1, "{verdicts:?}");
    assert!(neighbours.contains("alone invalid"), "{neighbours:?}");
}

#[test]
fn pass_of_a_part_says_so_and_skips_the_other_tests() {
    let place = gate("survives-slow-disk, fails-over, survives-pause", LIMITS);
    let alone = [&SIMULATE[..], &["--only", "survives-pause"]].concat();
    let words = ["3 simulated nodes", "only 1 of 3", "left out survives-slow-disk, fails-over"];
    check(&place, &alone, 0, &words);
    assert_eq!(results(&place), ["survives-pause valid"]);
    assert_eq!(place.read("runs/latest/junit.xml").matches("<skipped").count(), 2);
    check(&place, &["runs"], 0, &["PASS (1 of 3)"]);
    check(&place, &["plan", "gate.yaml"], 0, &["fails-over, about", "survives-pause, about"]);
}

#[test]
fn known_failure_is_accepted_only_in_its_guarantee() {
    let planted = [&SIMULATE[..], &["--plant=ack-before-fsync"]].concat();
    let power = "promise: It works., faults: [{ after: recovery, for: 1s, power_loss: all }]";
    let more = format!("checks: [linearizable]\n{LIMITS}");
    let report = check(&gate("survives-power-loss", &more), &planted, 1, &[]);
    let accepted = report.split_once("its entry: - ").unwrap().1.lines().next().unwrap();

    let place = gate(&format!("survives-crash, {accepted}"), &more);
    check(&place, &planted, 0, &["KNOWN    survives-power-loss"]);
    assert_eq!(place.json("verdict.json")["guarantees"][1]["known"], true);
    check(&place, &["check", "runs/latest"], 0, &["known to fail"]);
    check(&place, &SIMULATE, 0, &["its known failure did not occur"]);
    check(&place, &[&planted[..], &["--repeat=2"]].concat(), 0, &["2 with a known violation"]);
    let campaign = ["campaign", "gate.yaml", "--simulate", "--seeds=1..1", planted[5]];
    check(&place, &campaign, 0, &["1 passed, 1 with a known violation"]);

    let place = gate(&format!("{accepted}, {{ name: other, {power} }}"), &more);
    check(&place, &planted, 1, &["KNOWN    survives-power-loss", "1 of 2 guarantees: other"]);
    check(&place, &campaign, 1, &["in other"]);

    // Only one of its three power losses fits into this run.
    let cut_short = gate(accepted, &format!("duration: 5s\n{more}"));
    check(&cut_short, &planted, 3, &["UNKNOWN  survives-power-loss", "beside its known failure"]);

    // The run goes on, so an outage after the lost writes still fails.
    let rules =
        ALONE.replace("faults:\n", "faults:\n  - { after: recovery, for: 1s, power_loss: all }\n");
    let place = gate(&accepted.replace("name: survives-power-loss", "file: alone.yaml"), &more);
    place.file("alone.yaml", &rules);
    check(&place, &planted, 1, &["FAIL     alone", "did not serve"]);
}

#[test]
fn known_outage_does_not_keep_the_next_fault_from_being_played() {
    let rules =
        "[{ after: recovery, for: 1s, kill: all }, { after: recovery, for: 1s, pause: n1 }]";
    let own = format!("name: own, promise: It works., faults: {rules}");
    // An election takes 3 to 6 s, so the first wait expires, and the second does not.
    let slow = ["--set=system.election_timeout=3s", "--set=expect={ recovers_within: 2900ms }"];
    for (known, rules_played) in [("[]", 1), ("'guarantees: own did not serve in time'", 2)] {
        let place = gate(&format!("{{ {own}, known: {known} }}"), "");
        place.output(&[&SIMULATE[..], &slow].concat());
        let history = place.read("runs/latest/guarantees/own/history.jsonl");
        assert_eq!(history.matches("rule-started").count(), rules_played, "{known}");
    }
}

#[test]
fn storm_leaves_out_the_faults_of_a_guarantee_with_a_known_failure() {
    let plan = ["plan", "gate.yaml", "--only=survives-storm"];
    check(&gate("survives-power-loss, survives-storm", ""), &plan, 0, &["power"]);
    let known = gate("{ name: survives-power-loss, known: a }, survives-storm", "");
    assert!(!check(&known, &plan, 0, &[]).contains("power"));
}

#[test]
fn rows_that_have_ended_stand_after_an_interrupt() {
    let Some(place) = real_gate() else { return };
    let mut command = place.faultline(&["run", "gate.yaml", "--jobs=2"]);
    let gate = command.stdout(std::process::Stdio::piped()).spawn().unwrap();
    let log = place.path().join("runs/latest/trials.jsonl");
    let has_ended = || std::fs::read_to_string(&log).is_ok_and(|it| it.contains(r#"{"trial""#));
    place.wait_until("the short run has ended", has_ended);
    signal(&gate, Signal::INT);
    expect(&place, &gate.wait_with_output().unwrap(), 3, &["UNKNOWN  long"]);
    assert_eq!(results(&place)[1], "long unknown");
    let stored = place.json("guarantees/short/verdict.json")["verdict"].take();
    assert_eq!(place.json("verdict.json")["guarantees"][0]["verdict"], stored);
    assert!(place.read("runs/junit.xml").contains(r#"name="short""#));
}

#[test]
fn gate_ends_if_a_script_changes_and_not_for_a_log() {
    let Some(place) = real_gate() else { return };
    let mut command = place.faultline(&["run", "gate.yaml", "--jobs=2"]);
    let gate = command.stdout(std::process::Stdio::piped()).spawn().unwrap();
    place.wait_until("the gate has begun", || place.path().join("runs/latest/run.json").exists());
    place.file("a.log", "A node has written this.");
    place.file("server.py", &(place.read("server.py") + "\n# edited\n"));
    expect(&place, &gate.wait_with_output().unwrap(), 4, &["server.py has changed"]);
}

#[test]
fn cluster_that_cannot_start_is_reported_once() {
    let Some(place) = real_gate() else { return };
    place.file("server.py", "raise SystemExit('no licence')");
    let all = "--set=guarantees=[survives-pause, survives-crash, survives-crash-loop]";
    let report = check(&place, &["run", "gate.yaml", all, "--jobs=2"], 4, &["no licence"]);
    assert_eq!(report.matches("no licence").count(), 1, "{report}");
    assert!(report.contains("without a result: survives-pause"), "{report}");
}

#[test]
fn gate_that_one_run_has_played_opens_with_its_rows() {
    let place = Place::new();
    unpack("harness/tests/samples/releases/8588e382-gate.tar.gz", place.path());
    let rows = ["survives-slow-disk", "it follows a violation of safety"];
    check(&place, &["check", "gate", "--short"], 1, &rows);
    check(&place, &["report", "gate"], 0, &[]);
    assert!(rows.iter().all(|row| place.read("gate/report.html").contains(row)));
}

#[test]
fn run_replays_and_shrinks_without_the_file_of_its_guarantee() {
    let few_clients = "clients: { count: 2, rate: 20/s }";
    let place = gate("survives-crash, alone.yaml", &format!("{few_clients}\n{LIMITS}"));
    check(&place, &SIMULATE, 1, &[]);
    std::fs::remove_file(place.path().join("alone.yaml")).unwrap();
    check(&place, &["simulate", "runs/latest/workload.yaml"], 1, &["in alone"]);
    check(&place, &["shrink", "runs/latest"], 1, &["taking the run of alone", "reproduced"]);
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
fn guarantee_that_a_machine_lacks_changes_neither_the_other_rows_nor_the_shards() {
    let place = gate("{ name: survives-power-loss, not_played: no FUSE }, survives-crash", LIMITS);
    check(&place, &SIMULATE, 3, &["not played: no FUSE"]);
    assert_eq!(results(&place), ["survives-power-loss unknown", "survives-crash valid"]);

    let shard = ["campaign", "gate.yaml", "--simulate", "--seeds=1..1", "--shard=1/2"];
    check(&place, &shard, 3, &["in survives-power-loss"]);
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
        ("{ name: fails-over, known: '' }", "", "needs a fingerprint"),
        ("{ name: fails-over, known: { linearizable: stale read } }", "", "in quotes"),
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

//! Exemptions that end, retries and warnings.

use serde_json::{Value, json};
use test_support::{Place, check, installed, text};

const SYSTEM: &str = r#"
node:
  program: python3
  arguments: ["{{ here }}/server.py", "{{ node.data }}", DEFECT, "{{ here }}/marker"]
ready: { tcp: { port: 8000 }, within: 10s }
leader: none
clients:
  counter:
    read: { http: { url: "URL" }, ok: status == 200, value: text | int }
    add:
      http: { method: POST, url: "URL", text: "{{ value }}" }
      ok: status == 200
      fail: status == 503
      error: text
"#;

/// The only fault begins before the first write.
const WARNED: &str = "system: { kind: raft, nodes: 3 }\nclients: { count: 3, rate: 20/s }\n\
     workload: { kind: register, keys: 2 }\nduration: 2s\n\
     faults: [{ at: 0s, for: 1s, all_of: [packets: { delay: 5ms }] }]\n";

/// Prepares `w.yaml` for `programs/relapse.py`. A fault lasts for a second.
pub(crate) fn server(defect: &str, fault: Option<&str>) -> Option<Place> {
    let place = installed("python3").then(Place::new)?;
    place.file("server.py", include_str!("../programs/relapse.py"));
    let system = SYSTEM.replace("DEFECT", defect).replace("URL", "http://{{ node.address }}:8000/");
    place.file("system.yaml", &system);
    let rule = fault.map(|fault| format!("{{ at: 1s, for: 1s, all_of: [{fault}] }}"));
    let workload = format!(
        "system: {{ file: system.yaml, nodes: 1 }}\nclients: {{ count: 2, rate: 20/s }}\n\
         workload: {{ kind: counter, keys: 1 }}\nduration: 3s\nfaults: [{}]\n\
         expect: {{ recovers_within: 2s }}\n",
        rule.unwrap_or_default()
    );
    place.file("w.yaml", &workload);
    Some(place)
}

#[test]
fn rejected_writes_are_an_outage_whatever_their_message() {
    let Some(place) = server("overflow", Some("kill: { node: n1 }")) else { return };
    check(&place, &["run", "w.yaml", "--retries=2"], 1, &["never served an add again"]);
    let incident = &place.json("verdict.json")["incidents"][0];
    assert_eq!((&incident["faults"], &incident["recovered"]), (&json!(["f1"]), &Value::Null));
    assert!(!place.read("runs/junit.xml").contains("rerun"));
}

#[test]
fn livelock_does_not_exempt_itself() {
    let Some(place) = server("spin", Some("kill: { node: n1 }")) else { return };
    check(&place, &["run", "w.yaml", "--set=expect.stall_limit=4s"], 1, &["never served"]);
}

#[test]
fn disk_error_exempts_no_segmentation_fault() {
    let fault = "disk: { node: n1, on: write, error: ENOSPC }";
    let Some(place) = server("segfault", Some(fault)) else { return };
    check(&place, &["run", "w.yaml"], 1, &["n1 terminated unexpectedly (signal 11)"]);
}

#[test]
fn exit_after_the_heal_is_recorded_before_the_final_reads() {
    let place = Place::new();
    let system = "node: { program: sh, arguments: [-c, 'echo up; until grep -qs heal \
         {{ here }}/runs/latest/history.jsonl; do sleep 0.1; done; exit 3'] }\n\
         ready: { log: up }\nleader: none\nclients: { register: { redis: { port: 8000 } } }\n";
    place.file("system.yaml", system);
    place.file("w.yaml", &WARNED.replace("kind: raft, nodes: 3", "file: system.yaml, nodes: 1"));
    check(&place, &["run", "w.yaml", "--set=faults=none"], 1, &["n1 terminated unexpectedly"]);
    let history = place.history();
    assert!(history.find("node-died").unwrap() < history.find("final-reads").unwrap(), "{history}");
}

#[test]
fn node_that_exits_during_the_setup_is_named_with_its_log() {
    let place = Place::new();
    let system = "node: { program: sh, arguments: [-c, 'echo up; {{ \"exec sleep 99\" if node.number == 1 \
         else \"until [ -e ready ]; do sleep 0.1; done; echo bad configuration; exit 12\" }}'], \
         working_directory: '{{ here }}' }\nready: { log: up }\nleader: none\n\
         setup: [{ on: n1, command: [sh, -c, 'touch {{ here }}/ready; false'], within: 10s }]\n\
         clients: { register: { redis: { port: 8000 } } }\n";
    place.file("system.yaml", system);
    place.file("w.yaml", &WARNED.replace("kind: raft, nodes: 3", "file: system.yaml, nodes: 2"));
    let words = ["n2 exited (exit status: 12) during the setup", "bad configuration"];
    check(&place, &["run", "w.yaml", "--set=faults=none"], 4, &words);
}

#[test]
fn pass_after_a_retry_is_flaky_and_keeps_the_first_attempt() {
    let Some(place) = server("sluggish", None) else { return };
    let output = place.output(&[
        "run",
        "w.yaml",
        "--retries=3",
        "--seed=1",
        "--set=expect.ok.add=15",
        "--json",
        "--summary=summary.md",
    ]);
    let run: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((output.status.code(), &run["flaky"]), (Some(0), &json!(true)), "{}", text(&output));
    let first = &run["earlier"][0];
    assert!(first["reason"].as_str().unwrap().starts_with("operations: "), "{first}");
    check(&place, &["check", first["directory"].as_str().unwrap()], 3, &["\nnext  "]);
    assert!(place.read("runs/junit.xml").contains("<flakyError"));
    assert!(place.read("summary.md").contains("| FLAKY | w |"));
}

#[test]
fn run_in_which_every_write_was_rejected_is_not_repeated() {
    let Some(place) = server("cold", None) else { return };
    check(&place, &["run", "w.yaml", "--retries=3"], 3, &["UNKNOWN  operations"]);
}

#[test]
fn warning_makes_a_run_unknown_for_every_command_and_report() {
    const WARNING: &str = "no write was acknowledged before the last fault";
    let place = Place::new();
    place.file("w.yaml", WARNED);
    let run = ["simulate", "w.yaml", "--seed=1", "--short"];
    assert!(!check(&place, &run, 3, &["UNKNOWN  warnings", WARNING]).contains("PASS"));
    for (file, verdict) in [
        ("verdict.json", "unknown"),
        ("junit.xml", "<error"),
        ("summary.md", "## UNKNOWN"),
        ("report.html", "<h1>UNKNOWN"),
    ] {
        let report = place.read(&format!("runs/latest/{file}"));
        assert!(report.contains(verdict) && report.contains(WARNING), "{file}");
    }
    check(&place, &["check", "runs/latest", "--quiet"], 3, &[WARNING]);
    check(&place, &["runs"], 0, &["UNKNOWN"]);
    check(&place, &["campaign", "w.yaml", "--simulate", "--seeds=1..2"], 3, &[WARNING]);
    check(&place, &["merge", "campaign", "--out=all"], 3, &[WARNING]);
    assert!(place.read("all/junit.xml").contains("<error"));
    let allowed = "--set=expect.allow_warnings=[no-write-before-faults]";
    check(&place, &["simulate", "w.yaml", "--seed=1", allowed], 0, &[WARNING]);
    check(
        &place,
        &["simulate", "w.yaml", "--set=expect.allow_warnings=[lowrate]"],
        2,
        &["low-rate"],
    );
    let mut run = place.faultline(&["run", "w.yaml", "--compress"]);
    let output = run.env("GITHUB_ACTIONS", "true").output().unwrap();
    assert_eq!(output.status.code(), Some(3), "{}", text(&output));
    assert!(text(&output).contains("::warning file="), "{}", text(&output));
    assert!(place.path().join("runs/latest/data/n1").exists(), "a red run keeps its data");
    check(&place, &["replay", "runs/latest"], 3, &[WARNING]);
}

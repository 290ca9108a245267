//! Recovery by an operator.

use test_support::scheduler::concurrently;
use test_support::{Place, check, installed, unwrapped};

/// Counters with a primary, which is n3 at first and informs no other node of its additions. So any
/// other node that is bootstrapped loses them. No node becomes the primary by itself.
const SERVER: &str = r#"
import http.server, os, signal, sys, time
address, role, without_cluster = sys.argv[1:]
if role == "rejected": sys.exit("unknown flag")
if role == "waits" and without_cluster.startswith("exit"):
    time.sleep(1.5 if without_cluster == "exit-late" else 0)
    sys.exit("no cluster found")
if role == "waits" and without_cluster.startswith("SIG"):
    print("no cluster found", *(f"\nclosed connection {n}" for n in range(99)), flush=True)
    os.kill(os.getpid(), getattr(signal, without_cluster))
if role == "waits" and without_cluster == "crash": sys.exit("assertion failed")
if role == "waits" and without_cluster == "hang" or without_cluster == "never-stop":
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
open("count", "a").close()

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        global role
        role = {"/bootstrap": "primary", "/demote": "waits"}.get(self.path, role)
        serves = role == "primary" or self.path in ("/position", "/demote")
        if serves and self.path.startswith("/add/"):
            with open("count", "a") as file: file.write("x" * int(self.path[5:]))
        self.send_response(200 if serves or self.path == "/health" and role != "waits" else 503)
        self.end_headers()
        self.wfile.write(str(os.path.getsize("count")).encode())
    def log_message(self, *_): pass
http.server.HTTPServer((address, 8000), Handler).serve_forever()
"#;

const SYSTEM: &str = r#"
with: { without_cluster: hang, flag: primary }
node:
  program: python3
  working_directory: "{{ node.data }}"
  arguments:
    - "{{ here }}/server.py"
    - "{{ node.address }}"
    - "{{ with.flag if node.bootstraps else 'member' if node.rejoins == 'n3' else
          'waits' if node.incarnation > 1 else 'primary' if node.number == 3 else 'member' }}"
    - "{{ with.without_cluster }}"
  stop: { grace: 3s }
ready: { tcp: { port: 8000 }, within: 10s }
leader: { http: { url: "http://{{ node.address }}:8000/read" }, leads: status == 200 }
hooks: { demote: { http: { url: "http://{{ node.address }}:8000/demote" } } }
clients:
  counter:
    read: { http: { url: "http://{{ node.address }}:8000/read" }, ok: status == 200, value: text | int, fail: status == 503 }
    add: { http: { url: "http://{{ node.address }}:8000/add/{{ value }}" }, ok: status == 200, fail: status == 503 }
recover:
  healthy: { http: { url: "http://{{ node.address }}:8000/read" } }
  after: 3s
  within: 3s
  exits: no cluster found
"#;

const FROM_FILE: &str =
    "  position: { command: [stat, -c%s, '{{ node.data }}/count'], value: output | int }";
const BY_REQUEST: &str = "  position: { http: { url: 'http://{{ node.address }}:8000/position' }, \
    value: text | int }\n  bootstrap: { http: { url: 'http://{{ node.address }}:8000/bootstrap' } }";
const KILL_ALL: &str =
    "duration: 2s\nfaults: [{ at: 1500ms, for: 200ms, all_of: [kill: { node: all }] }]";

/// Expects an exit code and words in the report.
fn run(recover: &str, with: &str, faults: &str, code: i32, words: &[&str]) -> Option<Place> {
    if !installed("python3") {
        return None;
    }
    let place = Place::new();
    place.file("server.py", SERVER);
    place.file("system.yaml", &format!("{SYSTEM}{recover}\n"));
    let workload = format!(
        "system: {{ file: system.yaml, nodes: 3, with: {{ {with} }} }}\n\
         clients: {{ count: 2, rate: 40/s, routing: leader, timeout: 1s }}\n\
         workload: {{ kind: counter, keys: 1 }}\nexpect: {{ recovers_within: 2s }}\n{faults}\n"
    );
    let report = unwrapped(&place.run(&workload, code, &[]));
    assert!(words.iter().all(|words| report.contains(words)), "{words:?}: {report}");
    Some(place)
}

#[test]
fn operator_bootstraps_the_most_advanced_node_and_the_report_says_so() {
    let cases = [
        (FROM_FILE, "hang"),
        (FROM_FILE, "SIGABRT"),
        (FROM_FILE, "exit-late"),
        (BY_REQUEST, "hang"),
    ];
    let words =
        ["an operator bootstrapped n3 (n1 at 0, n2 at 0, n3 at ", "did not recover by itself"];
    concurrently(cases, |(recover, how)| {
        run(recover, &format!("without_cluster: {how}"), KILL_ALL, 0, &words);
    });
}

#[test]
fn report_names_the_operator_even_if_a_fault_is_not_confirmed() {
    let never = "{ on: { operations: 100000 }, for: 1s, all_of: [pause: { node: n1 }] }";
    let faults = KILL_ALL.replace("faults: [", &format!("faults: [{never}, "));
    run(FROM_FILE, "", &faults, 3, &["faults not confirmed", "an operator bootstrapped n3"]);
}

#[test]
fn wait_for_the_operator_is_no_lack_of_progress() {
    let Some(place) = run(BY_REQUEST, "", KILL_ALL, 0, &[]) else { return };
    let workload = place.read("w.yaml").replace("recovers_within: 2s", "progress: { within: 2s }");
    place.run(&workload, 3, &["the cluster waited for an operator"]);
}

#[test]
fn operator_cannot_be_limited_to_one_node() {
    run(&format!("{FROM_FILE}\n  on: n1"), "", KILL_ALL, 2, &["is not a role"]);
}

#[test]
fn replay_has_the_operator_too() {
    let Some(place) = run(FROM_FILE, "", KILL_ALL, 0, &[]) else { return };
    let report = check(&place, &["replay", "runs/latest", "--trust"], 0, &[]);
    assert!(unwrapped(&report).contains("an operator bootstrapped n3"), "{report}");
}

#[test]
fn operator_acts_between_faults_and_flags_only_one_start() {
    let kill = |at| format!("{{ at: {at}, for: 200ms, all_of: [kill: {{ node: all }}] }}");
    let faults = format!("duration: 20s\nfaults: [{}, {}]", kill("1s"), kill("19s"));
    let Some(place) = run(FROM_FILE, "without_cluster: wait", &faults, 0, &[]) else { return };
    let history = place.history();
    let (before, after) = history.split_once(r#""phase":"heal""#).unwrap();
    assert!(before.contains("bootstrapped n3") && after.contains("bootstrapped n3"));
}

#[test]
fn operator_who_could_lose_data_gives_up_and_reports_no_violation() {
    let silent = FROM_FILE.replace("/count", "/{{ \"gone\" if node.number == 3 else \"count\" }}");
    let forever = KILL_ALL.replace("200ms", "ever").replace("node: all", "node: n3");
    let demote = KILL_ALL.replace("kill: { node: all }", "hook: { name: demote, node: n3 }");
    let cases = [
        (&*silent, "", KILL_ALL, "the position of n3 is unknown"),
        (FROM_FILE, "", &forever, "a fault that never heals"),
        (FROM_FILE, "without_cluster: never-stop", &demote, "n1 did not shut down"),
        (FROM_FILE, "flag: rejected", KILL_ALL, "before it was ready"),
    ];
    concurrently(cases, |(recover, with, faults, words)| {
        let Some(place) = run(recover, with, faults, 3, &["who gave up", words]) else { return };
        assert!(!place.history().contains("bootstrapped"));
    });
}

#[test]
fn operator_exempts_no_other_exit() {
    concurrently(["crash", "SIGSEGV"], |how| {
        run(FROM_FILE, &format!("without_cluster: {how}"), KILL_ALL, 1, &["FAIL nodes-alive"]);
    });
}

#[test]
fn operator_leaves_a_working_cluster_alone_and_restarts_a_node_that_gave_up() {
    let faults = KILL_ALL.replace("node: all", "node: n1");
    let Some(place) = run(FROM_FILE, "without_cluster: wait", &faults, 0, &[]) else { return };
    assert!(!place.history().contains("operator"));
    // The node exits again and again.
    let workload = place.read("w.yaml").replace("wait", "exit").replace("within: 2s", "within: 8s");
    let report = unwrapped(&place.run(&workload, 3, &[]));
    assert!(report.contains("an operator restarted n1"), "{report}");
}

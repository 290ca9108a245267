//! What a fault leaves behind, and a single look at the end would miss.

use test_support::{Place, check, has_namespaces, installed};

const SYSTEM: &str = r#"
node:
  program: python3
  arguments: [-S, "{{ here }}/server.py", DEFECT, "{{ node.incarnation }}"]
ready: { tcp: { port: 8000 } }
leader: none
clients:
  set-full:
    add: { http: { method: POST, url: "URL/add/{{ value }}" }, ok: status == 200 }
    read: { http: { method: POST, url: "URL/read" }, ok: status == 200, value: body }
  stream:
    send: { http: { method: POST, url: "URL/add/{{ value }}" }, ok: status == 200, value: body }
    poll: { http: { method: POST, url: "URL/poll/{{ offset }}" }, ok: status == 200, value: body }
"#;
const DIGEST: &str =
    "digest: { http: { method: POST, url: 'URL/digest' }, value: body.hash, index: body.index }";

/// Prepares `w.yaml` for `programs/aftermath.py`, in which the last node restarts once.
fn server(defect: &str, nodes: u32, work: &str) -> Option<Place> {
    let place = (installed("python3") && has_namespaces()).then(Place::new)?;
    place.file("server.py", include_str!("../programs/aftermath.py"));
    let digest = if matches!(defect, "diverges" | "stuck") { DIGEST } else { "" };
    let system = (SYSTEM.to_string() + digest).replace("URL", "http://{{ node.address }}:8000");
    place.file("system.yaml", &system.replace("DEFECT", defect));
    let workload = format!(
        "system: {{ file: system.yaml, nodes: {nodes} }}\nclients: {{ count: 2, rate: 30/s }}\n\
         workload: {{ keys: 1, {work} }}\nduration: 2s\n\
         faults: [{{ at: 1500ms, for: 200ms, all_of: [kill: {{ node: n{nodes} }}] }}]\n"
    );
    place.file("w.yaml", &workload);
    Some(place)
}

#[test]
fn system_that_stays_slow_misses_recovers_to() {
    let run = ["run", "w.yaml", "--set=expect={recovers_to: 50%, recovers_within: 2s}"];
    let Some(place) = server("slow", 1, "kind: set-full") else { return };
    check(&place, &run, 1, &["FAIL  recovery", "stayed below its baseline for"]);
    let Some(place) = server("none", 1, "kind: set-full") else { return };
    check(&place, &run, 0, &["baseline of"]);
}

#[test]
fn replica_that_needs_a_write_to_catch_up_is_read_before_one() {
    let Some(place) = server("stale", 2, "kind: set-full, eventual: true") else { return };
    check(&place, &["run", "w.yaml"], 1, &["lost acknowledged write"]);
    let Some(place) = server("none", 2, "kind: set-full, eventual: true") else { return };
    check(&place, &["run", "w.yaml", "--set=expect.recovers_within=10s"], 0, &["add, read"]);
    assert!(place.history().contains("writes-held"));
}

#[test]
fn log_that_ends_too_early_gets_one_more_entry() {
    let Some(place) = server("truncates", 1, "kind: stream") else { return };
    check(&place, &["run", "w.yaml"], 1, &["inconsistent offset"]);
}

#[test]
fn workload_can_allow_a_send_to_add_two_entries() {
    let Some(place) = server("repeats", 1, "kind: stream") else { return };
    let run = ["run", "w.yaml", "--fail-fast", "--set=faults=none"];
    check(&place, &run, 1, &["duplicate"]);
    check(&place, &[&run[..], &["--set=workload.delivery=at-least-once"]].concat(), 0, &[]);
    check(&place, &["check", "runs/latest"], 0, &[]);
}

#[test]
fn divergence_is_found_although_a_restart_repairs_it() {
    let Some(place) = server("diverges", 2, "kind: set-full") else { return };
    let kill = |at| format!("{{at: {at}, for: 100ms, all_of: [kill: {{node: n2}}]}}");
    let faults = format!("--set=faults=[{}, {}]", kill("500ms"), kill("5s"));
    let run = ["run", "w.yaml", "--duration=6s", "--set=clients.rate=4/s", &faults];
    check(&place, &run, 1, &["have different states after applying"]);
}

#[test]
fn replica_that_stands_still_has_a_warning() {
    let Some(place) = server("stuck", 3, "kind: set-full") else { return };
    check(&place, &["run", "w.yaml"], 3, &["n3 applied no entry", "[stuck-replica]"]);
    check(&place, &["bundle", "runs/latest", "--output=stuck.tar.gz"], 0, &["stuck.tar.gz"]);
}

#[test]
fn rare_kind_of_operation_is_sent_after_the_heal() {
    let work = "kind: set-full, mix: { add: 300, read: 1 }";
    let Some(place) = server("none", 1, work) else { return };
    check(&place, &["run", "w.yaml", "--seed=1", "--set=expect.stall_limit=3s"], 0, &[]);
}

#[test]
fn no_rule_begins_while_replicas_differ() {
    let Some(place) = server("diverges", 2, "kind: set-full") else { return };
    place.file("system.yaml", &place.read("system.yaml").replace(", index: body.index", ""));
    let kill = "{after: recovery, for: 100ms, all_of: [kill: {node: n2}]}";
    let faults = format!("--set=faults=[{kill}, {kill}]");
    let expect = "--set=expect={recovers_between_rules: true, faults: 0}";
    let other = "--set=reproduces=[linearizable]";
    let words = ["different states", "found another violation than before: state-digests"];
    check(&place, &["run", "w.yaml", "--duration=1h", &faults, expect, other], 1, &words);
}

#[test]
fn client_that_finds_no_leader_asks_other_nodes() {
    let Some(place) = server("none", 2, "kind: set-full") else { return };
    let probe = "leader: { tcp: { port: 8000 }, leads: node.name == 'n2' }";
    place.file("system.yaml", &place.read("system.yaml").replace("leader: none", probe));
    let faults = "--set=faults=[{after: recovery, sequence: [inject: [kill: {node: n2}], \
                  {on: {served: {writes: 3}}, within: 1h}]}]";
    let clients = "--set=clients={count: 2, rate: 30/s, routing: leader, reroute_after: 100ms}";
    check(&place, &["run", "w.yaml", "--duration=2h", faults, clients], 0, &[]);
}

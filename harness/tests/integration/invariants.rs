//! What nodes report of themselves: their status, their terms and their exceptions.

use checker::fingerprint::fingerprints;
use test_support::check;

use crate::systems::toy;

/// Each process logs two exceptions, and counts the requests for its status. A restarted one leads
/// a lower term than the other node did.
const PROLOGUE: &str = r#"
import itertools, os, socket, sys, threading, traceback
for code in ("{}[1]", "assert 0"):
    try:
        exec(code)
    except Exception:
        traceback.print_exc()
sys.stderr = open(os.devnull, "w")
print({"n2.1": "leads 5", "n1.2": "leads 1"}.get(os.environ["PROCESS"], "follows"), flush=True)
def report(listener):
    for count in itertools.count():
        with listener.accept()[0] as link:
            link.recv(9)
            link.send(b"%d" % count)
threading.Thread(target=report, args=[socket.create_server(("", 8001))], daemon=True).start()
"#;

const KEYS: &str = r#"leader: { log: 'leads (\d+)' }
logs: { convict: [^Traceback] }
status:
  tcp: { port: 8001, send: x }
  invariants:
    rises: { never_decreases: output }
    falls: { never_decreases: 0 - output | int }
    first: { holds: node.number < peer.number }"#;

const WORKLOAD: &str = "system: { file: system.yaml, nodes: 2, with: { server: mended.py } }
clients: { count: 2, rate: 20/s }
workload: { kind: counter, keys: 1, mix: { read: 1 } }
duration: 3s
faults: [{ at: 1s, for: 200ms, all_of: [kill: { node: n1 }] }]
";

#[test]
fn each_invariant_and_exception_has_a_fingerprint_and_a_restart_is_no_decrease() {
    let Some(place) = toy() else { return };
    let process = "  environment: { PROCESS: '{{ node.name }}.{{ node.incarnation }}' }\nready:";
    let system = place.read("system.yaml").replace("leader: none", KEYS).replace("ready:", process);
    place.file("system.yaml", &system);
    place.file("mended.py", &format!("{PROLOGUE}{}", place.read("mended.py")));
    place.file("toy.yaml", WORKLOAD);
    check(&place, &["run", "toy.yaml"], 1, &["the term decreased"]);
    check(&place, &["check", "runs/latest"], 1, &["falls was violated"]);
    let verdict = serde_json::from_str(&place.read("runs/latest/verdict.json")).unwrap();
    let logged = "node-logs: … printed a line that matches `^Traceback` and reports";
    let expected = [
        "election-safety: the term decreased",
        "invariants: falls was violated",
        "invariants: first was violated",
        &format!("{logged} AssertionError in <module>"),
        &format!("{logged} KeyError in <module>"),
    ];
    assert_eq!(Vec::from_iter(fingerprints(&verdict)), expected);
}

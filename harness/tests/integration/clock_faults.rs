//! Clock skew, as programs see it.

use test_support::{Place, can_skew_clocks, installed};

/// Correct counters. Each request waits a little, by deadlines on both clocks. It also notes the
/// time of day that a short-lived child sees.
const SERVER: &str = r#"
import collections, http.server, multiprocessing, os, subprocess, sys, time

counts, never = collections.Counter(), multiprocessing.Semaphore(0)
dates = open(os.path.join(os.path.dirname(__file__), "dates"), "a")

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        never.acquire(timeout=0.01)
        time.sleep(0.01)
        subprocess.run(["date", "+%s"], stdout=dates)
        counts[self.path] += int(self.rfile.read(int(self.headers["Content-Length"] or 0)) or 0)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"%d" % counts[self.path])

    do_POST = do_GET

http.server.HTTPServer((sys.argv[1], 8000), Handler).serve_forever()
"#;

const SYSTEM: &str = r#"
node: { program: python3, arguments: ["{{ here }}/server.py", "{{ node.address }}"] }
ready: { tcp: { port: 8000 }, within: 60s }
leader: none
clients:
  counter:
    read:
      http: { url: "http://{{ node.address }}:8000/{{ key }}" }
      ok: status == 200
      value: text | int
    add:
      http: { method: POST, url: "http://{{ node.address }}:8000/{{ key }}", text: "{{ value }}" }
      ok: status == 200
"#;

#[test]
fn server_with_timed_waits_survives_a_jump_and_its_heal() {
    if !installed("python3") || !can_skew_clocks() {
        return;
    }
    let place = Place::new();
    place.file("server.py", SERVER);
    place.file("system.yaml", SYSTEM);
    let workload = "
system: { file: system.yaml, nodes: 1 }
clients: { count: 1, rate: 20/s, timeout: 5s }
workload: { kind: counter, keys: 1 }
duration: 4s
faults:
  - { at: 500ms, for: 1500ms, all_of: [clock: { node: n1, which: both, jump: +1d }] }
  - { at: 2500ms, for: 300ms, all_of: [pause: { node: n1 }] }
expect: { recovers_within: 10s }
";
    place.run(workload, 0, &[]);
    assert!(!place.history().contains("unsupported"));
    let dates: Vec<u64> = place.read("dates").lines().map(|date| date.parse().unwrap()).collect();
    let latest = dates.iter().max().unwrap();
    let healed = dates.last().unwrap();
    assert!(latest - healed > 80_000, "{dates:?}");
}

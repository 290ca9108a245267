//! Faults reach a server whatever it and its files are called.

use test_support::{Place, can_skew_clocks, installed};

/// A correct counter. Its name, an argument, a variable and its mapped file are not UTF-8.
const SERVER: &str = r#"#!/usr/bin/env python3
import http.server, mmap, os, sys, time

ODD = b"a) (b\n\xd1 \xff"
if len(sys.argv) == 3:
    os.execve(sys.executable, [sys.executable, *sys.argv, ODD], {**os.environb, ODD: ODD})
with open("/proc/self/comm", "wb") as name:
    name.write(ODD)
file = os.open(os.path.join(os.fsencode(sys.argv[2]), ODD), os.O_CREAT | os.O_RDWR)
os.ftruncate(file, 8)
count = mmap.mmap(file, 8)

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        time.time()
        amount = int(self.rfile.read(int(self.headers["Content-Length"] or 0)) or 0)
        total = int.from_bytes(count[:], "little") + amount
        count[:] = total.to_bytes(8, "little")
        count.flush()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"%d" % total)

    do_POST = do_GET

http.server.HTTPServer((sys.argv[1], 8000), Handler).serve_forever()
"#;

const SYSTEM: &str = r#"
node: { program: "{{ here }}/хранилище (1).py", arguments: ["{{ node.address }}", "{{ node.data }}"] }
ready: { tcp: { port: 8000 }, within: 60s }
leader: none
clients:
  counter:
    read:
      http: { url: "http://{{ node.address }}:8000/" }
      ok: status == 200
      value: text | int
    add:
      http: { method: POST, url: "http://{{ node.address }}:8000/", text: "{{ value }}" }
      ok: status == 200
"#;

#[test]
fn server_whose_names_are_not_text_gets_every_fault() {
    if !installed("python3") || !can_skew_clocks() {
        return;
    }
    let place = Place::new();
    place.script("хранилище (1).py", SERVER);
    place.file("system.yaml", SYSTEM);
    let workload = "
system: { file: system.yaml, nodes: 1 }
clients: { count: 1, rate: 20/s, timeout: 5s }
workload: { kind: counter, keys: 1 }
duration: 6s
faults:
  - { at: 500ms, for: 300ms, pause: n1 }
  - { at: 1500ms, for: 1s, clock: { node: n1, which: wall, jump: +1d } }
  - { at: 3s, for: 1s, disk: { node: n1, files: 'a*', on: fsync, delay: 10ms } }
  - { at: 4500ms, for: 300ms, kill: n1 }
expect: { recovers_within: 30s }
";
    // A run passes only if each of its faults had an effect.
    place.run(workload, 0, &[]);
}

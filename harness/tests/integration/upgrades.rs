//! The guarantees about upgrades, as `new` offers them.

use test_support::{Place, check, installed};

const SERVER: &str = r#"
import http.server, os, sys, uuid
version, data = sys.argv[1:]
if version == "strict" and os.path.exists(data + "/compacted-by-new"):
    sys.exit('unknown format')
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        if self.path == "/compact":
            open(f"{data}/compacted-by-{version}", "w").close()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(uuid.uuid4().hex.encode())
http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()
"#;

const SYSTEM: &str = r#"
with: { version: strict }
versions: { two: { version: new } }
node:
  program: python3
  arguments: ["{{ here }}/server.py", "{{ with.version }}", "{{ node.data }}"]
ready: { tcp: { port: 8000 } }
leader: none
hooks:
  compact: { http: { method: POST, url: "http://{{ node.address }}:8000/compact" } }
clients:
  unique-ids:
    generate:
      http: { method: POST, url: "http://{{ node.address }}:8000/" }
      ok: status == 200
      value: text
"#;

#[test]
fn each_node_is_upgraded_and_files_that_the_old_version_cannot_read_fail_the_rollback() {
    if !installed("python3") {
        return;
    }
    let place = Place::new();
    place.file("server.py", SERVER);
    place.file("system.yaml", SYSTEM);
    check(
        &place,
        &["new", "gate.yaml", "--system=system.yaml", "--nodes=2", "--rate=50/s"],
        0,
        &[],
    );
    place.file("gate.yaml", &place.read("gate.yaml").replace("  # - survives", "  - survives"));

    let upgrade = ["run", "gate.yaml", "--seed=1", "--full", "--only=survives-upgrade"];
    check(&place, &upgrade, 0, &["upgrade n1", "upgrade n2", "compact n1, n2"]);
    let rollback = ["run", "gate.yaml", "--seed=1", "--only=survives-rollback"];
    check(&place, &rollback, 1, &["did not start with its original version again"]);
}

#[test]
fn new_workload_upgrades_to_one_of_the_versions() {
    for versions in ["{ two: {} }", "{ two: {}, three: {} }"] {
        let place = Place::new();
        place.file("system.yaml", &SYSTEM.replace("{ two: { version: new } }", versions));
        check(&place, &["new", "up.yaml", "--system=system.yaml", "--faults=upgrade"], 0, &[]);
    }
}

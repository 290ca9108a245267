//! Servers that move or link files across the boundary of their data directory.

use test_support::{Place, can_lose_power, can_skew_clocks, installed, scheduler, unwrapped};

/// A correct register, which executes `MOVE` for each write.
const SERVER: &str = r#"
import http.server, os, sys, time

data, outside, value = sys.argv[1], os.path.dirname(__file__) + "/outside", b"null"
os.makedirs(outside, exist_ok=True)

def new(directory):
    with open(directory + "/new", "w") as file:
        os.fsync(file.fileno())
    return file.name

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(value)

    def do_PUT(self):
        global value
        unique = f"/{time.time_ns()}"
        new(data)
        MOVE
        value = self.rfile.read(int(self.headers["Content-Length"]))
        self.do_GET()

http.server.HTTPServer((sys.argv[2], 8000), Handler).serve_forever()
"#;

const SYSTEM: &str = r#"
node:
  program: python3
  arguments: ["{{ here }}/server.py", "{{ node.data }}", "{{ node.address }}"]
ready: { tcp: { port: 8000 }, within: 60s }
leader: none
clients:
  register:
    read: { http: { url: "http://{{ node.address }}:8000/" }, ok: status == 200, value: body }
    write:
      http: { method: PUT, url: "http://{{ node.address }}:8000/", text: "{{ value }}" }
      ok: status == 200
"#;

const RENAME_IN: &str = "os.rename(new(outside), data + unique)";
const DISK: &str = "disk: { node: n1, on: fsync, delay: 1ms }";

fn run(statement: &str, fault: &str, code: i32) -> (Place, String) {
    let place = Place::new();
    place.file("server.py", &SERVER.replace("MOVE", statement));
    place.file("system.yaml", SYSTEM);
    let workload = format!(
        "system: {{ file: system.yaml, nodes: 1 }}
clients: {{ count: 1, rate: 40/s, timeout: 5s }}
workload: {{ kind: register, keys: 1, mix: {{ read: 1, write: 1 }} }}
duration: 2s
faults: [{{ at: 300ms, for: 1s, all_of: [{fault}] }}]
"
    );
    let output = unwrapped(&place.run(&workload, code, &[]));
    (place, output)
}

#[test]
fn clock_and_disk_faults_allow_renames_and_links_across_the_data_directory() {
    if !installed("python3") || !can_lose_power() || !can_skew_clocks() {
        return;
    }
    let cases = [
        (RENAME_IN, "clock: { node: n1, jump: +10s }"),
        ("os.mkdir(data + unique); os.rename(data + unique, outside + unique)", DISK),
        (
            "os.symlink(data, outside + unique); os.link(new(outside + unique), outside + unique + 'l')",
            DISK,
        ),
    ];
    scheduler::concurrently(cases, |(statement, fault)| {
        let (place, output) = run(statement, fault, 0);
        assert!(output.contains("starts again without the FUSE disk"), "{output}");
        assert!(!place.history().contains("unsupported"));
    });
}

#[test]
fn violation_on_the_fuse_disk_is_not_hidden_by_a_second_run() {
    if installed("python3") && can_lose_power() {
        // `shutil.move` copies if it cannot rename. Only the first run loses its writes.
        let statement = "import shutil; shutil.move(new(outside), data + unique)
        if os.path.ismount(data): return self.do_GET()";
        let (_, output) = run(statement, DISK, 1);
        assert!(!output.contains("starts again"), "{output}");
    }
}

#[test]
fn report_names_a_rename_that_power_loss_does_not_allow() {
    if installed("python3") && can_lose_power() {
        let (_, output) = run(RENAME_IN, "power_loss: { node: n1 }", 3);
        assert!(output.contains("does not support rename of the data directory"), "{output}");
    }
}

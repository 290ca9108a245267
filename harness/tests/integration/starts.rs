//! Nodes that take long to start, or are never ready.

use test_support::scheduler::concurrently;
use test_support::{Place, check, text, unwrapped};

use crate::systems::toy;

/// Clients of two toy servers.
const WORKLOAD: &str = "system: { file: system.yaml, nodes: 2 }\n\
     clients: { count: 2, rate: 50/s, timeout: 500ms }\nworkload: { kind: counter, keys: 1 }\n";

/// Notes starts in the directory where the program runs. Later ones take a while.
const NOTE: &str = "import os, time\n\
     def note(what):\n    open('starts', 'a').write(what + ' ')\n\
     is_first = not os.path.exists('starts')\nnote('begun')\n\
     if not is_first: time.sleep(1.5)\n";

/// The toy server with another text instead of one in its system file.
fn changed(old: &str, new: &str) -> Option<Place> {
    let place = toy()?;
    let system = place.read("system.yaml");
    assert!(system.contains(old), "{system}");
    place.file("system.yaml", &system.replace(old, new));
    Some(place)
}

#[test]
fn fault_waits_until_the_nodes_that_it_targets_have_started() {
    let directory = "node:\n  working_directory: \"{{ node.data }}\"\n";
    let Some(place) = changed("node:\n", directory) else { return };
    let server = place.read("server.py");
    let listens = "ThreadingHTTPServer((";
    let server = server.replace(listens, &format!("note('ready')\n{listens}"));
    place.file("server.py", &format!("{NOTE}{server}"));
    let kill = |at| format!("{{ at: {at}, for: 500ms, all_of: [kill: {{ node: all }}] }}");
    let faults = format!("duration: 15s\nfaults: [{}, {}]\n", kill("500ms"), kill("1200ms"));
    place.file("toy.yaml", &(WORKLOAD.to_string() + &faults));
    // The counters are in memory, so the kills lose additions. That is not the point here.
    let output = text(&place.output(&["run", "toy.yaml", "--seed", "1"]));
    assert!(output.contains("2 faults with effect, all healed"), "{output}");
    for node in ["n1", "n2"] {
        let path = place.path().join("runs/latest/data").join(node).join("data/starts");
        let starts = std::fs::read_to_string(path).unwrap();
        assert!(starts.starts_with("begun ready begun ready begun"), "{node}: {starts}");
    }
}

#[test]
fn run_shows_the_response_of_a_node_that_is_not_ready() {
    let never = "ready: { tcp: { port: 8001 }, within: 12s }";
    let Some(place) = changed("ready: { tcp: { port: 8000 } }", never) else { return };
    place.file("toy.yaml", &(WORKLOAD.to_string() + "duration: 1s\nfaults: none\n"));
    let words = ["waiting until all nodes are ready; n", ":8001: ", "not ready within 12 s"];
    check(&place, &["run", "toy.yaml"], 4, &words);
}

#[test]
fn end_of_a_long_response_is_shown_because_exceptions_stand_there() {
    let program = "printf 'Traceback%0900d no quorum' 0 >&2; exit 1";
    let ask = format!("command: [sh, -c, \"{program}\"], when: exit == 0, within: 6s");
    let old = "ready: { tcp: { port: 8000 } }";
    let Some(place) = changed(old, &format!("ready: {{ {ask} }}")) else { return };
    place.file("toy.yaml", &(WORKLOAD.to_string() + "duration: 1s\nfaults: none\n"));
    check(&place, &["run", "toy.yaml"], 4, &["errors Traceback", "no quorum"]);
}

#[test]
fn nodes_can_agree_on_what_only_ready_knows() {
    let ready = "ready: { tcp: { port: 8000 }, agree: node.incarnation }";
    let Some(place) = changed("ready: { tcp: { port: 8000 } }", ready) else { return };
    place.file("toy.yaml", &(WORKLOAD.to_string() + "duration: 1s\nfaults: none\n"));
    // Whatever the verdict, the nodes were tested.
    let output = text(&place.output(&["run", "toy.yaml", "--seed", "1"]));
    assert!(place.history().contains("\"drive\""), "{output}");
}

#[test]
fn field_that_a_node_lacks_is_an_error_of_the_file() {
    let old = "ready: { tcp: { port: 8000 } }";
    let ask = |when: &str| format!("ready: {{ command: [echo], when: exit == 0 and {when} }}");
    for (ready, code, words) in [
        (ask("node.incarnation > 0"), 0, "valid"),
        (ask("node.adress"), 2, "`node` has no field `adress`; did you mean `address`?"),
        (ask("node.joins"), 2, "system.yaml:"),
    ] {
        let Some(place) = changed(old, &ready) else { return };
        check(&place, &["validate", "system.yaml"], code, &[words]);
    }
}

/// A server that misbehaves as its second argument says, in its second process or after 3 requests.
const FLAKY_SERVER: &str = "import http.server, os, sys, time\n\
     address, bug, start = sys.argv[1:]\n\
     if bug != 'quiet' or start == '1': print('started', flush=True)\n\
     if bug in ('never-ready', 'deaf') and start != '1': time.sleep(999)\n\
     if bug == 'slow' and start != '1': time.sleep(2)\n\
     if bug == 'late-exit' and start != '1': time.sleep(1.5); sys.exit(1)\n\
     count = 0\n\
     class Handler(http.server.BaseHTTPRequestHandler):\n  def do_GET(self):\n    \
       global count\n    count += self.path == '/echo'\n    is_broken = count > 3\n    \
       if bug == 'hangs' and is_broken: time.sleep(999)\n    \
       self.send_response(503 if bug == 'gives-up' and is_broken else 200)\n    \
       self.end_headers()\n\
     http.server.ThreadingHTTPServer((address, 8000), Handler).serve_forever()\n";

/// Runs two nodes, of which n2 has a bug. Returns the exit code and the report in one line.
fn run_with_bug(bug: &str, ready: &str, faults: &str) -> Option<(i32, String)> {
    let place = toy()?;
    place.file("server.py", FLAKY_SERVER);
    let system = format!(
        "node:\n  program: python3\n  arguments: ['{{{{ here }}}}/server.py', \
         '{{{{ node.address }}}}', '{{{{ \"{bug}\" if node.number == 2 else \"none\" }}}}', \
         '{{{{ node.incarnation }}}}']\nready: {{ {ready}, within: 10s }}\nleader: none\n\
         clients: {{ echo: {{ echo: {{ http: {{ url: 'http://{{{{ node.address }}}}:8000/echo' }}, \
         ok: status == 200, value: value }} }} }}\n"
    );
    place.file("system.yaml", &system);
    let workload = WORKLOAD.replace("counter", "echo");
    place.file("toy.yaml", &format!("{workload}duration: 3s\nfaults: {faults}\n"));
    let output = place.output_or_unknown(&["run", "toy.yaml", "--seed", "1"]);
    let again = place.output_or_unknown(&["check", "runs/latest"]);
    assert_eq!(again.status.code(), output.status.code(), "{}", text(&output));
    let report = unwrapped(&text(&output));
    Some((output.status.code()?, report))
}

const PORT: &str = "tcp: { port: 8000 }";

#[test]
fn node_that_does_not_serve_in_the_end_does_not_pass() {
    let http = "http: { url: 'http://{{ node.address }}:8000/' }, when: status == 200";
    let fault = |kind| format!("[{{ at: 500ms, for: 500ms, all_of: [{kind}: {{ node: n2 }}] }}]");
    let cases = [
        ("never-ready", PORT, fault("kill"), "n2 was not ready 10s after the heal"),
        ("never-ready", PORT, fault("wipe"), "n2 was not ready 10s after the heal"),
        ("late-exit", PORT, fault("wipe"), "n2 did not serve in the end"),
        ("hangs", PORT, "none".into(), "n2 served no request"),
        ("gives-up", PORT, "none".into(), "n2 served no request"),
        ("deaf", "log: started", fault("kill"), "n2 served no request"),
        ("gives-up", http, "none".into(), "status 503"),
    ];
    concurrently(&cases, |(bug, ready, faults, words)| {
        let Some((code, report)) = run_with_bug(bug, ready, faults) else { return };
        assert!(code == 3 && report.contains(words), "{bug}: {report}");
        assert!(report.contains("UNKNOWN nodes-alive"), "{bug}: {report}");
        assert!(!report.contains("all healed"), "{bug}: {report}");
    });
}

#[test]
fn node_that_starts_slowly_at_the_end_of_the_run_passes() {
    let faults = "[{ at: 2500ms, for: 400ms, all_of: [kill: { node: n2 }] }]";
    // The second one serves, and does not print its line again.
    concurrently([("slow", PORT), ("quiet", "log: started")], |(bug, ready)| {
        let Some((code, report)) = run_with_bug(bug, ready, faults) else { return };
        assert!(code == 0 && report.contains("all healed"), "{bug}: {report}");
    });
}

#[test]
fn node_finds_itself_in_proc() {
    let place = Place::new();
    place.file(
        "system.yaml",
        "node:\n  program: sh\n  \
         arguments: [-c, 'read pid rest </proc/self/stat; echo \"off by $((pid - $$)).\"; sleep 99']\n\
         ready: { log: off by }\nleader: none\n\
         clients: { echo: { echo: { command: [echo, -n, '{{ value }}'], ok: exit == 0, value: output } } }\n",
    );
    let workload = "system: { file: system.yaml, nodes: 1 }\nclients: { count: 1, rate: 5/s }\n\
                    workload: { kind: echo, keys: 1 }\nduration: 1s\n";
    place.file("proc.yaml", workload);
    let output = text(&place.output(&["run", "proc.yaml"]));
    let log = std::fs::read_to_string(place.path().join("runs/latest/logs/n1.1.log"));
    assert!(log.as_ref().is_ok_and(|log| log.contains("off by 0.")), "{log:?}: {output}");
}

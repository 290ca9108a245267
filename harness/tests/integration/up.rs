//! Clusters that a test owns, and their published ports.

use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::process::Command;
use std::time::Duration;

use rustix::net::sockopt::set_tcp_user_timeout;
use serde_json::Value;
use test_support::{Place, check, expect, has_namespaces, installed};

/// Responds to each byte with the number of `+` that it has received.
const SERVER: &str = "import socketserver
count = 0
class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        global count
        while byte := self.request.recv(1):
            count += byte == b'+'
            self.request.send(bytes([count]))
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer(('', 8000), Handler).serve_forever()";
const SYSTEM: &str = "node: { program: python3, arguments: ['{{ here }}/server.py'] }\n\
    ready: { tcp: { port: 8000 } }\nleader: none\n";
const PARTITION: &str = "partition: { isolate: n1, clients: true }";

fn place() -> Option<Place> {
    let place = Place::new();
    place.file("server.py", SERVER);
    place.file("system.yaml", SYSTEM);
    (installed("python3") && has_namespaces()).then_some(place)
}

struct Cluster<'a> {
    place: &'a Place,
    run: String,
    address: SocketAddr,
}

impl<'a> Cluster<'a> {
    fn up(place: &'a Place, flags: &[&str]) -> Self {
        let output =
            place.output(&[&["up", "system.yaml", "--publish", "8000", "--json"], flags].concat());
        expect(place, &output, 0, &[]);
        let up: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(up["nodes"].as_array().unwrap().len(), 1);
        Self { place, run: up["run"].as_str().unwrap().into(), address: address_in(&up).unwrap() }
    }

    #[track_caller]
    fn ask(&self, words: &[&str], code: i32, expected: &[&str]) {
        let output = self.place.faultline(words).args(["--run", &self.run]).output().unwrap();
        expect(self.place, &output, code, expected);
    }

    /// Returns a connection that the server has accepted.
    fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(self.address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        send(&stream, b"?").unwrap();
        stream
    }
}

fn address_in(status: &Value) -> Option<SocketAddr> {
    status["nodes"][0]["ports"]["8000"].as_str()?.parse().ok()
}

fn send(mut stream: &TcpStream, request: &[u8]) -> Result<u8, ErrorKind> {
    let mut count = [0];
    stream
        .write_all(request)
        .and_then(|()| stream.read_exact(&mut count))
        .map_err(|it| it.kind())?;
    Ok(count[0])
}

#[test]
fn clusters_run_side_by_side_and_keep_their_ports() {
    let Some(place) = place() else { return };
    let [first, second] = [(); 2].map(|()| Cluster::up(&place, &[]));
    for words in [&["exec", "n1", "--", "true", "--run", &first.run][..], &["down"]] {
        check(&place, words, 2, &["several clusters are up", &first.run, &second.run]);
    }
    assert!(first.address.ip().is_loopback());
    assert_eq!([&first, &second].map(|it| send(&it.connect(), b"+")), [Ok(1), Ok(1)]);
    first.ask(&["fault", "kill: { node: n1 }"], 0, &[]);
    first.ask(&["heal"], 0, &[]);
    assert_eq!([&first, &second].map(|it| send(&it.connect(), b"+")), [Ok(1), Ok(2)]);
    let mut half_closed = first.connect();
    half_closed.write_all(b"+").and_then(|()| half_closed.shutdown(Shutdown::Write)).unwrap();
    assert_eq!(std::io::read_to_string(half_closed).unwrap(), "\x02");

    first.ask(&["down"], 0, &["1 fault with effect", "the test ran outside Faultline"]);
    check(&place, &["runs", "--json"], 0, &[r#""result":"up""#, r#""result":"valid""#]);
    first.ask(&["down", "--json"], 0, &[r#""exit_code":0"#, "had already ended", &second.run]);
    check(&place, &["replay", &first.run, "--trust"], 2, &["run your test again"]);
    let _idle = second.connect();
    second.ask(&["fault", PARTITION], 0, &[]);
    second.ask(&["down"], 3, &["faults not confirmed", "--allow-no-effect"]);
}

#[test]
fn port_of_a_node_that_is_down_refuses_unless_it_is_partitioned() {
    let Some(place) = place() else { return };
    let cluster = Cluster::up(&place, &[]);
    let _earlier = cluster.connect();
    cluster.ask(&["fault", "kill: { node: n1 }"], 0, &[]);
    let refused = TcpStream::connect(cluster.address);
    assert_eq!(refused.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    assert_eq!(TcpListener::bind(cluster.address).unwrap_err().kind(), ErrorKind::AddrInUse);
    cluster.ask(&["fault", PARTITION], 0, &[]);
    let silent = TcpStream::connect_timeout(&cluster.address, Duration::from_millis(50));
    assert_eq!(silent.unwrap_err().kind(), ErrorKind::TimedOut);
    cluster.ask(&["heal"], 0, &[]);
    cluster.connect();
    cluster.ask(&["down"], 0, &["2 faults with effect"]);
}

#[test]
fn down_names_a_published_port_on_which_nothing_listens() {
    let Some(place) = place() else { return };
    place.file("server.py", &SERVER.replace("8000", "8001"));
    place.file("system.yaml", &SYSTEM.replace("8000", "8001"));
    let cluster = Cluster::up(&place, &[]);
    assert!(TcpStream::connect(cluster.address).and_then(std::io::read_to_string).is_err());
    cluster.ask(&["down"], 0, &["n1 refused every connection to its published port 8000"]);
}

#[test]
fn partition_is_silence_and_a_reset_is_a_reset() {
    let Some(place) = place() else { return };
    let cluster = Cluster::up(&place, &[]);
    for (direction, applied) in [("both", 0), ("in", 0), ("out", 1)] {
        let stream = cluster.connect();
        // This expires only if nothing acknowledges the request.
        set_tcp_user_timeout(&stream, 200).unwrap();
        let fault = format!("partition: {{ isolate: n1, clients: true, direction: {direction} }}");
        cluster.ask(&["fault", &fault], 0, &[]);
        assert_eq!(send(&stream, b"+"), Err(ErrorKind::TimedOut), "{direction}");
        let new = TcpStream::connect_timeout(&cluster.address, Duration::from_millis(50));
        assert_eq!(new.unwrap_err().kind(), ErrorKind::TimedOut);
        cluster.ask(&["heal"], 0, &[]);
        place.wait_until("the count is right", || send(&cluster.connect(), b"?") == Ok(applied));
    }
    for (fault, request) in [
        ("partition: { isolate: n1, clients: true, mode: reject }", "?"),
        ("connections: { from: n1, to: clients, reset: true }", "?"),
        ("connections: { from: n1, to: clients, reset: true, at_once: true }", ""),
        ("connections: { from: clients, half_open: true, at_once: true }", ""),
    ] {
        let stream = cluster.connect();
        cluster.ask(&["fault", fault], 0, &[]);
        assert_eq!(send(&stream, request.as_bytes()), Err(ErrorKind::ConnectionReset), "{fault}");
        cluster.ask(&["heal"], 0, &[]);
    }
    cluster.ask(&["down"], 0, &["7 faults with effect"]);
}

#[test]
fn fault_can_heal_by_itself_and_may_be_allowed_to_have_no_effect() {
    let Some(place) = place() else { return };
    for (of_run, of_request) in
        [(&["--set", "expect.faults=0"][..], &[][..]), (&[], &["--allow-no-effect"])]
    {
        let cluster = Cluster::up(&place, of_run);
        cluster.ask(&[&["fault", PARTITION, "--for", "100ms"], of_request].concat(), 0, &[]);
        place.wait_until("it has healed", || place.history().contains(r#""healed":true"#));
        cluster.connect();
        cluster.ask(&["down"], 0, &["without effect: r1"]);
    }
}

#[test]
fn cluster_outlives_wrappers_and_ends_with_its_owner() {
    let Some(place) = place() else { return };
    let script = r#"run=$(timeout 99 sh -c "'$0' up system.yaml | cat" | cat); sleep 0.3
        "$0" fault --run "$run" 'pause: { node: n1 }' && "$0" status --json >status; kill -9 $$"#;
    let mut shell = Command::new("sh");
    shell.args(["-c", script, env!("CARGO_BIN_EXE_faultline")]).current_dir(place.path());
    shell.output().unwrap();
    let status: Value = serde_json::from_str(&place.read("status")).unwrap();
    let node = format!("/proc/{}", status["nodes"][0]["pid"].as_u64().unwrap());
    place.wait_until("the node is gone", || !std::fs::exists(&node).unwrap());
    check(&place, &["down"], 3, &["its owner", "interrupted"]);
}

#[test]
fn test_inside_with_starts_its_own_cluster_and_exec_finds_its_run() {
    let Some(place) = place() else { return };
    let shared = tempfile::NamedTempFile::new_in("/tmp").unwrap();
    let script = r#"run=$(faultline up system.yaml --out inner)
        export FILE=$0
        faultline exec --run "$run" clients -- sh -ec 'cat "$FILE"; echo "at $FAULTLINE_NODES."
            faultline fault "kill: { node: n1 }"'
        faultline down --run "$run" | grep '1 fault with effect'
        ! faultline down"#;
    let words = ["with", "system.yaml", "--", "sh", "-ec", script, shared.path().to_str().unwrap()];
    check(&place, &words, 0, &["nodes are unrelated", "at 10.77.0.1.", "ends by itself"]);
}

#[test]
fn held_cluster_publishes_its_ports_until_down() {
    let Some(place) = place() else { return };
    let workload = "system: { file: system.yaml, nodes: 1 }\nclients: { count: 1, rate: 5/s }\n\
        workload: { kind: commands, drivers: [[mkdir, once]] }\nduration: 1s\nfaults: none\n";
    place.file("w.yaml", workload);
    check(&place, &["run", "w.yaml", "--publish", "8000"], 2, &["needs --hold"]);
    let mut run = place.start(&["run", "w.yaml", "--hold", "--publish", "n1:8000"]);
    let address = || {
        let status = place.faultline(&["status", "--json"]).output().unwrap().stdout;
        address_in(&serde_json::from_slice(&status).ok()?)
    };
    place.wait_until("it is held", || address().is_some());
    let cluster = Cluster { place: &place, run: "runs/latest".into(), address: address().unwrap() };
    assert_eq!(send(&cluster.connect(), b"+"), Ok(1));
    cluster.ask(&["down"], 1, &["`mkdir once` failed"]);
    assert_eq!(run.wait().unwrap().code(), Some(1));
}

#[test]
fn up_says_why_there_is_no_cluster() {
    let Some(place) = place() else { return };
    check(&place, &["up", "system.yaml", "--publish", "db:80"], 2, &["the nodes are n1"]);
    check(&place, &["up", "system.yaml", "--publish", "8080:80"], 2, &["chooses the host's port"]);
    check(&place, &["up", "system.yaml", "--owner", "0"], 2, &["needs an owner"]);
    check(&place, &["up", "absent.yaml"], 2, &["absent.yaml"]);
    check(&place, &["up", "postgres:17"], 2, &["name it in a Compose file"]);
    check(&place, &["down"], 2, &["no cluster takes requests"]);
    place.file("server.py", "raise SystemExit('no licence')");
    check(&place, &["up", "system.yaml"], 4, &["no licence"]);
}

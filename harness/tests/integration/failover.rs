//! The address `leader`, planned failovers, and applications that stay behind.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::Value;
use test_support::{Place, check, expect, has_namespaces, installed};

/// n1 leads at first, and only a leader accepts a `PUT`. Every response has the name of its node.
const SERVER: &str = r#"import http.server, sys, urllib.request
name = sys.argv[1].replace('-', '')
leads = name == 'n1'
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    def respond(self, status):
        self.wfile.write(f'HTTP/1.1 {status} X\r\nContent-Length: 2\r\n\r\n{name}'.encode())
    def do_GET(self):
        self.respond(200 if leads or self.path == '/name' else 503)
    def do_PUT(self):
        self.respond(200 if leads else 403)
    def do_POST(self):
        global leads
        _, verb, successor = self.path.split('/')
        if successor == 'n3':
            return self.respond(412)
        if verb != 'ignore':
            leads = verb == 'lead'
        if verb == 'transfer':
            urllib.request.urlopen(f'http://{successor}:8000/lead/', b'')
        self.respond(200)
    def log_message(self, *_):
        pass
http.server.ThreadingHTTPServer.request_queue_size = 1000
http.server.ThreadingHTTPServer(('', 8000), Handler).serve_forever()
"#;
const NODE: &str = "{ program: python3, arguments: ['{{ here }}/server.py', '{{ node.name }}'] }";
const PROBES: &str = "ready: { tcp: { port: 8000 } }
leader: { http: { url: 'http://{{ node.address }}:8000/leads' }, leads: status == 200 }
transfer:
  http: { method: POST, url: 'http://{{ node.address }}:8000/transfer/{{ successor.name }}' }
";
/// What the tests of an application have in common.
const PRELUDE: &str = "import http.client, socket, subprocess
def connect(host='leader'):
    return http.client.HTTPConnection(host, 8000)
def ask(connection, method, path):
    connection.request(method, path)
    response = connection.getresponse()
    return response.status, response.read().decode()
def faultline(*words):
    return subprocess.run(['faultline', *words]).returncode
";
const TRANSFER: &str = "assert faultline('fault', 'transfer: follower') == 0";

fn system() -> String {
    format!("node: {NODE}\n{PROBES}")
}

fn place(system: &str) -> Option<Place> {
    let place = Place::new();
    place.file("server.py", SERVER);
    place.file("system.yaml", system);
    (installed("python3") && has_namespaces()).then_some(place)
}

#[track_caller]
fn with(place: &Place, lines: &[&str], code: i32, expected: &[&str]) -> String {
    place.file("test.py", &format!("{PRELUDE}{}\n", lines.join("\n")));
    let words = ["with", "system.yaml", "--prepare-for", "none", "--", "python3", "test.py"];
    let output = place.output(&words);
    expect(place, &output, code, expected);
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn verdict_names_a_connection_that_stays_with_the_old_leader() {
    let Some(place) = place(&system()) else { return };
    let test = [
        "old = connect()",
        "assert ask(old, 'PUT', '/a') == (200, 'n1')",
        TRANSFER,
        "assert ask(connect(), 'GET', '/name') == (200, 'n2')",
        "assert any(ask(old, 'PUT', '/a')[0] == 200 for _ in range(5))",
    ];
    let expected = [
        "did not recover: 1 connection stayed with n1, which has not led since",
        "its 5 requests got the code 403",
    ];
    with(&place, &test, 1, &expected);
    let moves =
        ["to `leader` go to n1", "to `leader` go to n2", "n1 led before, and n2 afterwards"];
    check(&place, &["logs", "runs/latest"], 0, &moves);
}

#[test]
fn application_that_hides_the_errors_of_a_former_leader_fails() {
    let Some(place) = place(&system()) else { return };
    let test = [
        "old = connect()",
        "ask(old, 'PUT', '/a')",
        TRANSFER,
        "ask(old, 'PUT', '/a')",
        "ask(connect(), 'POST', '/ignore/')",
    ];
    with(&place, &test, 1, &["did not recover", "application resumed"]);
}

#[test]
fn down_fails_if_the_application_has_stayed_with_a_former_leader() {
    let Some(place) = place(&system()) else { return };
    let up = ["up", "system.yaml", "--nodes", "3", "--publish", "leader:8000", "--json"];
    let up: Value = serde_json::from_slice(&place.output(&up).stdout).unwrap();
    let mut old = TcpStream::connect(up["leader_ports"]["8000"].as_str().unwrap()).unwrap();
    put(&mut old);
    check(&place, &["fault", "transfer: follower"], 0, &[]);
    put(&mut old);
    check(&place, &["down"], 1, &["did not recover: 1 connection stayed with n1", "never"]);
}

fn put(connection: &mut TcpStream) {
    connection.write_all(b"PUT /a HTTP/1.1\r\n\r\n").unwrap();
    let mut response = [0; "HTTP/1.1 200 X\r\nContent-Length: 2\r\n\r\nn1".len()];
    io::Read::read_exact(connection, &mut response).unwrap();
}

#[test]
fn verdict_names_new_connections_to_a_cached_address() {
    let Some(place) = place(&system()) else { return };
    let test = [
        "cached = socket.gethostbyname('leader')",
        TRANSFER,
        "assert any(ask(connect(cached), 'PUT', '/a')[0] == 200 for _ in range(3))",
    ];
    with(&place, &test, 1, &["3 new connections went to n1", "their 3 requests got"]);
}

#[test]
fn application_that_has_followed_the_leader_is_not_blamed_for_a_later_failure() {
    let Some(place) = place(&system()) else { return };
    let test = [
        "old = connect()",
        "ask(old, 'PUT', '/a')",
        TRANSFER,
        "assert ask(old, 'PUT', '/a') == (403, 'n1')",
        "assert ask(connect(), 'PUT', '/a') == (200, 'n2')",
        "exit(7)",
    ];
    assert!(!with(&place, &test, 1, &["exit code 7"]).contains("did not recover"));
}

#[test]
fn address_stays_while_no_node_leads_or_two_claim_to() {
    let Some(place) = place(&system()) else { return };
    let fault = "faultline('fault', '--allow-no-effect', '--wait-for-failover=%s' % limit, cut)";
    let test = [
        "import threading",
        "cut = 'partition: { isolate: n3 }'",
        &format!("def wait(limit): return {fault}"),
        "def leader(): return ask(connect(), 'GET', '/name')[1]",
        "ask(connect('n1'), 'POST', '/follow/')",
        "assert wait('1s') == 4 and leader() == 'n1'",
        "ask(connect('n1'), 'POST', '/lead/')",
        "def status(): return subprocess.check_output(['faultline', 'status'], text=True)",
        "while 'leader: n1' not in status(): pass",
        "waiting = threading.Thread(target=wait, args=['1m'])",
        "waiting.start()",
        "while 'fault r2' not in status(): pass",
        "ask(connect('n2'), 'POST', '/lead/')",
        "waiting.join()",
        "assert leader() == 'n1'",
        "ask(connect('n1'), 'POST', '/follow/')",
        "while leader() != 'n2': pass",
    ];
    let expected = ["no node took over from n1 within 1s", "n2 leads now, but n1 claims to lead"];
    with(&place, &test, 0, &expected);
}

#[test]
fn transfer_has_an_effect_only_if_another_node_leads_afterwards() {
    let ignored = system().replace("/transfer/", "/ignore/") + "  within: 2s\n";
    let Some(place) = place(&ignored) else { return };
    place.file(
        "w.yaml",
        "system: { file: system.yaml, nodes: 2 }\nclients: { count: 1, rate: 5/s }\n\
         workload: { kind: commands, drivers: [[python3, driver.py]] }\nduration: 2s\n\
         faults: [{ at: 1s, for: 500ms, transfer: follower }]\n",
    );
    place.file("driver.py", &format!("{PRELUDE}assert ask(connect(), 'PUT', '/a')[0] == 200\n"));
    check(&place, &["run", "w.yaml"], 3, &["no other node led within 2s"]);
}

#[test]
fn application_in_a_node_can_use_the_name_while_it_starts() {
    let application = "import socket, time; socket.create_connection((\"leader\", 8000)); \
        print(\"connected\", flush=True); time.sleep(600)";
    let roles = format!(
        "roles:\n  n: {{ node: {NODE} }}\n  app:\n    count: 1\n    votes: false\n    \
         after: [n]\n    node: {{ program: python3, arguments: [-c, '{application}'] }}\n    \
         ready: {{ log: connected }}\n{PROBES}"
    );
    let Some(place) = place(&roles) else { return };
    with(&place, &[], 0, &[]);
}

#[test]
fn system_without_a_probe_or_a_transfer_is_told_what_to_add() {
    let Some(place) = place(&format!("node: {NODE}\nready: {{ tcp: {{ port: 8000 }} }}\n")) else {
        return;
    };
    let advice = ["add `leader` to the system file"];
    check(&place, &["up", "system.yaml", "--publish", "leader:8000"], 2, &advice);
    with(&place, &["socket.gethostbyname('leader')"], 1, &advice);
    with(
        &place,
        &["assert faultline('fault', '--wait-for-failover', 'kill: n1') == 2"],
        0,
        &advice,
    );

    place.file("system.yaml", system().split_once("transfer:").unwrap().0);
    let test = ["assert faultline('fault', 'transfer: follower') == 2"];
    with(&place, &test, 0, &["add `transfer` to the system file"]);
}

#[test]
fn role_named_leader_keeps_its_published_ports() {
    let roles = format!("roles: {{ leader: {{ count: 1, node: {NODE} }} }}\n");
    let Some(place) = place(&(roles + "ready: { tcp: { port: 8000 } }\n")) else { return };
    let up = ["up", "system.yaml", "--publish", "leader:8000", "--json"];
    check(&place, &up, 0, &[r#""ports":{"8000":"#, r#""leader_ports":{}"#]);
    check(&place, &["down"], 0, &[]);
}

/// Returns the name of the node that a new connection reaches.
fn node_behind(address: SocketAddr) -> io::Result<String> {
    let limit = Duration::from_secs(60);
    let mut stream = TcpStream::connect_timeout(&address, limit)?;
    stream.set_read_timeout(Some(limit))?;
    stream.write_all(b"GET /name HTTP/1.1\r\nConnection: close\r\n\r\n")?;
    let response = io::read_to_string(stream)?;
    Ok(response.rsplit('\n').next().unwrap().into())
}

#[test]
fn each_connection_to_a_published_port_reaches_a_leader_or_is_refused() {
    let Some(place) = place(&system()) else { return };
    let up = ["up", "system.yaml", "--nodes", "3", "--publish", "leader:8000", "--json"];
    let up: Value = serde_json::from_slice(&place.output(&up).stdout).unwrap();
    let address = up["leader_ports"]["8000"].as_str().unwrap().parse().unwrap();

    let mut reached = BTreeSet::from([node_behind(address).unwrap()]);
    let mut transfer = place.faultline(&["fault", "transfer: follower"]).spawn().unwrap();
    while transfer.try_wait().unwrap().is_none() {
        reached.insert(node_behind(address).unwrap());
    }
    assert_eq!(node_behind(address).unwrap(), "n2");
    assert!(reached.iter().all(|node| node == "n1" || node == "n2"), "{reached:?}");

    // The port has the links of the node that has the address now.
    check(
        &place,
        &["fault", "--allow-no-effect", "partition: { isolate: n1, clients: true }"],
        0,
        &[],
    );
    assert_eq!(node_behind(address).unwrap(), "n2");
    check(&place, &["fault", "kill: leader"], 0, &[]);
    assert_eq!(node_behind(address).unwrap_err().kind(), ErrorKind::ConnectionRefused);
    check(&place, &["status"], 0, &[&format!("port leader:8000: {address}")]);
    place.output(&["down"]);
}

//! Nodes that return with a new address.

use std::io::{self, Read, Write};
use std::net::TcpStream;

use serde_json::Value;
use test_support::{Place, can_lose_power, check, has_namespaces, installed};

/// Serves only while it hears a peer. It looks its peers up `once` and stores them, or `always`.
const SERVER: &str = r#"import http.server, os, socket, sys, threading, time, uuid
address, directory, names, lookups = sys.argv[1:]
stored, heard = directory + '/peers', 0
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind((address, 7000))
if not os.path.exists(stored):
    with open(stored, 'w') as file:
        file.write(','.join(map(socket.gethostbyname, names.split(','))))
        file.flush()
        os.fsync(file)
def beat():
    while not time.sleep(0.1):
        for peer in (open(stored).read() if lookups == 'once' else names).split(','):
            try:
                udp.sendto(b'!', (peer, 7000))
            except OSError:
                pass
def listen():
    global heard
    while udp.recv(1):
        heard = time.monotonic()
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open(directory + '/served', 'a') as file:
            file.write('.')
        self.send_response(200 if time.monotonic() - heard < 2 else 503)
        self.send_header('Content-Length', '32')
        self.end_headers()
        self.wfile.write(uuid.uuid4().hex.encode())
for task in beat, listen:
    threading.Thread(target=task, daemon=True).start()
http.server.ThreadingHTTPServer((address, 8000), Handler).serve_forever()
"#;
const SYSTEM: &str = r#"
with: { lookups: always }
node:
  program: python3
  arguments:
    - "{{ here }}/server.py"
    - "{{ node.address }}"
    - "{{ node.data }}"
    - "{{ peers | map(attribute='host') | join(',') }}"
    - "{{ with.lookups }}"
ready: { tcp: { port: 8000 } }
leader: none
clients:
  unique-ids:
    generate:
      http: { method: POST, url: "http://{{ node.address }}:8000/" }
      ok: status == 200
      fail: status == 503
      value: text
"#;
/// A client that gets its server's address only at its start, and waits there until it responds.
const ADAPTER: &str = r#"import json, sys, time, urllib.request
def generate():
    try:
        id = urllib.request.urlopen(url, b'', timeout=0.3).read().decode()
        return {'type': 'generate_ok', 'id': id}
    except OSError:
        return None
for line in sys.stdin:
    message = json.loads(line)
    body, reply = message['body'], {'type': 'init_ok'}
    if body['type'] == 'init':
        url = f"http://{body['target']}:8000/"
        while not generate():
            time.sleep(0.05)
    else:
        reply = generate() or exit(1)
    reply['in_reply_to'] = body['msg_id']
    print(json.dumps({'src': message['dest'], 'dest': message['src'], 'body': reply}), flush=True)
"#;
const KILL: &str = "kill: { node: all, address: new }";

fn place() -> Option<Place> {
    let place = Place::new();
    place.file("server.py", SERVER);
    place.file("system.yaml", SYSTEM);
    (installed("python3") && has_namespaces()).then_some(place)
}

fn workload(system: &str, fault: &str) -> String {
    format!(
        "system: {{ nodes: 2, {system} }}\nclients: {{ count: 2, rate: 20/s }}\n\
         workload: {{ kind: unique-ids, keys: 1 }}\nduration: 3s\n\
         faults: [{{ at: 1s, for: 1s, {fault} }}]\nexpect: {{ recovers_within: 5s }}\n"
    )
}

#[test]
fn servers_that_store_the_addresses_of_peers_fail_only_with_new_ones() {
    let Some(place) = place() else { return };
    let system = "file: system.yaml, with: { lookups: once }";
    place.run(&workload(system, "kill: all"), 0, &[]);
    place.run(&workload(system, KILL), 1, &["with new addresses"]);
}

#[test]
fn servers_that_look_their_peers_up_survive_new_addresses() {
    let mut kinds = vec!["kill", "terminate", "restart", "wipe"];
    kinds.extend(can_lose_power().then_some("power_loss"));
    for kind in kinds {
        let Some(place) = place() else { return };
        place.run(&workload("file: system.yaml", &KILL.replace("kill", kind)), 0, &[]);
        let addresses = r#""addresses":{"n1":"10.77.0.101","n2":"10.77.0.102"}"#;
        assert_eq!(place.history().matches(addresses).count(), 2, "{kind}");
        assert!(place.read("runs/latest/hosts").ends_with("10.77.0.102\tn2\n"));
    }
}

#[test]
fn adapter_starts_again_with_the_new_address() {
    let Some(place) = place() else { return };
    let (node, _) = SYSTEM.split_once("clients:").unwrap();
    let adapter = "{ stdio: { program: python3, arguments: ['{{ here }}/adapter.py'] } }";
    place.file("system.yaml", &format!("{node}clients: {{ unique-ids: {adapter} }}\n"));
    place.file("adapter.py", ADAPTER);
    place.run(&workload("file: system.yaml", KILL), 0, &[]);
}

#[test]
fn name_is_gone_while_the_node_is_down_and_then_has_the_new_address() {
    let Some(place) = place() else { return };
    let test = "faultline fault 'kill: { node: n1, address: new }'
        if faultline exec n2 -- getent hosts n1; then exit 1; fi
        faultline heal
        faultline exec n1 -- getent hosts n1 | grep 10.77.0.101
        faultline status --json | grep 10.77.0.101";
    let words = ["with", "system.yaml", "--prepare-for", "none", "--", "sh", "-ec", test];
    check(&place, &words, 0, &["n1 has the new address 10.77.0.101"]);
}

#[test]
fn published_port_follows_the_node() {
    let Some(place) = place() else { return };
    let up = place.output(&["up", "system.yaml", "--publish", "8000", "--json"]);
    let up: Value = serde_json::from_slice(&up.stdout).unwrap();
    let run = up["run"].as_str().unwrap();
    check(&place, &["fault", "--run", run, KILL], 0, &[]);
    check(&place, &["heal", "--run", run], 0, &[]);

    let port = up["nodes"][0]["ports"]["8000"].as_str().unwrap();
    place.wait_until("the node responds", || responds(port).is_ok());
    place.output(&["down", "--run", run]);
}

fn responds(address: &str) -> io::Result<()> {
    let mut stream = TcpStream::connect(address)?;
    stream.write_all(b"POST / HTTP/1.0\r\n\r\n")?;
    stream.read_exact(&mut [0])
}

#[test]
fn systems_with_fixed_addresses_refuse_it() {
    let Some(place) = place() else { return };
    for (system, why) in [
        ("kind: raft", "knows its peers only by address"),
        ("file: system.yaml, links: loopback", "`address: new` needs the switch"),
    ] {
        place.run(&workload(system, KILL), 2, &[why]);
    }
    let one = "kill: { node: n1, process: python3, address: new }";
    place.run(&workload("file: system.yaml", one), 2, &["only a whole node"]);
}

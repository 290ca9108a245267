//! The network between nodes, as programs see it.

use test_support::{Place, can_lose_power};

/// Runs `node.py` on two nodes, whose clients need nothing of them.
fn run(place: &Place, program: &str, links: &str, fault: &str, code: i32, words: &[&str]) {
    place.file("node.py", program);
    let system = "node: { program: python3, arguments: [-u, '{{ here }}/node.py', \
        '{{ node.name }}', '{{ node.data }}'], ports: [9000] }\nready: { log: ready }\n\
        leader: none\nclients: { echo: { echo: { command: [echo, '{{ value }}'], \
        ok: exit == 0, value: output } } }\n";
    place.file("system.yaml", system);
    let workload = format!(
        "system: {{ file: system.yaml, nodes: 2, links: {links} }}\n\
         clients: {{ count: 1, rate: 5/s }}\nworkload: {{ kind: echo, keys: 1 }}\nduration: 2s\n\
         faults: [{{ at: 500ms, for: 1s, all_of: [{fault}] }}]\n"
    );
    place.run(&workload, code, words);
}

const GOSSIP: &str = r#"
import socket, time
udp = socket.socket(type=socket.SOCK_DGRAM)
print("ready")
while True:
    udp.sendto(b"here", ("239.1.2.3", 9000))
    time.sleep(0.02)
"#;

#[test]
fn packet_fault_on_a_port_has_an_effect_only_on_traffic_with_that_port() {
    let place = Place::new();
    let fault = |port| format!("packets: {{ loss: 100%, port: {port} }}");
    run(&place, GOSSIP, "switch", &fault(9000), 0, &["100% loss at port 9000"]);
    run(&place, GOSSIP, "switch", &fault(9001), 3, &["0 of 0 packets dropped"]);
    run(&place, GOSSIP, "switch", &fault(0), 2, &["the port must be from 1 to 65535"]);
    run(&place, GOSSIP, "proxy", &fault(9000), 2, &["`port` needs `links: switch`"]);
}

/// n1 binds without `SO_REUSEADDR`, and connects to n2 at each start. At the second one, n2 looks
/// at the first connection.
const OLD_CONNECTION: &str = r#"
import os, select, socket, sys, time
name, data = sys.argv[1:]
own = socket.socket()
own.bind(("", 9000))
if name == "n1":
    if os.path.exists(data + "/log"):
        own = socket.socket()  # From the same port, it would reset the first connection.
    log = os.open(data + "/log", os.O_WRONLY | os.O_CREAT)
    os.write(log, b"started")
    os.fsync(log)
    while own.connect_ex(("n2", 9000)):
        time.sleep(0.02)
    own.recv(1)
    print("ready")
else:
    own.listen()
    print("ready")
    old = own.accept()[0]
    old.send(b"1")
    new = own.accept()[0]
    print("closed" if select.select([old], [], [], 0)[0] else "silent")
    new.send(b"2")
time.sleep(600)
"#;

#[test]
fn power_failure_closes_no_connection_and_frees_the_ports() {
    if !can_lose_power() {
        return;
    }
    let place = Place::new();
    run(&place, OLD_CONNECTION, "switch", "power_loss: { node: n1 }", 0, &[]);
    assert_eq!(place.read("runs/latest/logs/n2.1.log"), "ready\nsilent\n");
}

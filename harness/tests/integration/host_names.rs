//! The host names of a run, which DNS serves.

use std::process::Command;

use test_support::{Place, check, expect, has_namespaces, installed, is_root};

/// Faultline's own probe reaches the nodes by name, and so does each node itself.
const SYSTEM: &str = "
node:
  program: python3
  arguments: [-m, http.server, --bind, '{{ node.name }}', '8000']
  aliases: ['db_{{ node.number }}.local']
ready: { http: { url: 'http://db_{{ node.number }}.local:8000/' }, when: status == 200 }
leader: { tcp: { port: 8000 }, leads: node.number == 1 }
";
const LOOKUPS: &str = r#"import socket, struct, subprocess
def ask_dns(name):
    """Ignores the C library and the hosts file, as Go and Netty do for a name that it lacks."""
    server = open('/etc/resolv.conf').read().split()[1]
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        header = struct.pack('>6H', 7, 0x100, 1, 0, 0, 0)
        udp.sendto(header + bytes([len(name)]) + name.encode() + b'\0\0\1\0\1', (server, 53))
        ttl, _, address = struct.unpack('>IH4s', udp.recv(512)[-10:])
    return socket.inet_ntoa(address), ttl

cut = 'partition: { isolate: n1, clients: true }'
subprocess.run(['faultline', 'fault', cut], check=True)
socket.socket(type=socket.SOCK_DGRAM).sendto(b'is dropped', ('n1', 9))
assert 'leader' not in open('/etc/hosts').read()
assert ask_dns('leader') == ('10.77.0.1', 0)
assert socket.gethostbyname('n1') == socket.gethostbyname('db_1.local') == '10.77.0.1'
assert socket.gethostbyaddr('10.77.0.1')[0] == 'n1'
assert socket.gethostbyname('localhost') == '127.0.0.1'
socket.gethostbyname(socket.gethostname())
subprocess.run(['faultline', 'exec', 'n1', '--', 'getent', 'hosts', 'n2'], check=True)
try:
    exit(socket.getaddrinfo('nobody', 1))
except socket.gaierror as error:
    assert error.errno == socket.EAI_NONAME
"#;
const WITH: &str = "with system.yaml --prepare-for none -- python3 lookups.py";

fn place() -> Option<Place> {
    let place = Place::new();
    place.file("system.yaml", SYSTEM);
    place.file("lookups.py", LOOKUPS);
    (installed("python3") && has_namespaces()).then_some(place)
}

#[test]
fn names_resolve_by_dns_even_in_a_partition() {
    let Some(place) = place() else { return };
    check(&place, &Vec::from_iter(WITH.split(' ')), 0, &["PASS"]);
}

#[test]
fn names_resolve_for_an_ordinary_user() {
    let Some(place) = place().filter(|_| is_root()) else { return };
    let output = place.shell_as(65_534, &format!("umask 077; faultline {WITH}")).output();
    expect(&place, &output.unwrap(), 0, &["PASS"]);
}

#[test]
fn names_resolve_however_the_host_resolves_its_own() {
    for change in [
        "rm -f /etc/resolv.conf",
        "ln -sf /run/nowhere/resolv.conf /etc/resolv.conf",
        "echo 'hosts: files' >/etc/nsswitch.conf; echo '127.0.0.1 n1 leader' >>/etc/hosts",
    ] {
        let Some(place) = place().filter(|_| is_root()) else { return };
        // Only a private copy of `/etc` is changed.
        let script = format!("cp -a /etc etc; mount --bind etc /etc; {change}; exec \"$0\" {WITH}");
        let mut command = Command::new("unshare");
        command.args(["--mount", "sh", "-ec", &script, env!("CARGO_BIN_EXE_faultline")]);
        expect(&place, &command.current_dir(place.path()).output().unwrap(), 0, &["PASS"]);
    }
}

#[test]
fn doctor_tries_a_name() {
    let Some(place) = place() else { return };
    check(&place, &["doctor", "system.yaml"], 0, &["names: look up n1", "10.77.0.1"]);
}

//! Tests of the switch with real sockets in real namespaces.
//!
//! A process with several threads cannot enter a user namespace, so each test runs in a process of
//! its own: as this user and, if that is root, as an ordinary user as well.
//!
//! No test depends on the speed of the machine. Tests wait for expected packets. To show that a
//! packet was lost, they send another one after it.

mod addresses;
mod connections;
mod packets;
mod power;
mod protocols;
mod relay;
mod responses;
mod tap;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::fd::AsFd;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use faultline_os::ledger::Ledger;
use faultline_os::spawner::Spawner;
use faultline_spec::workload::Distribution;
use test_support::has_namespaces;

use super::super::engine::{Counters, CutMode, Delay, Impairment, Loss, Rate, Reorder};
use super::*;

/// How long to wait for an expected packet.
const PATIENCE: Duration = Duration::from_secs(20);
/// Tells the test binary that it is the process of the test that this variable names.
const MARK: &str = "FAULTLINE_TEST_OF_SWITCH";
const NOBODY: [&str; 4] = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
const OWN_USER_NAMESPACE: [&str; 3] = ["unshare", "--user", "--map-root-user"];

/// Runs the body of a test in processes that may make network namespaces.
fn isolated(test: &str, body: fn()) {
    if std::env::var_os(MARK).is_some() {
        enter_network_namespace().unwrap();
        return body();
    }
    if !has_namespaces() {
        return;
    }
    let as_user: Vec<_> = if rustix::process::geteuid().is_root() {
        [&NOBODY[..], &OWN_USER_NAMESPACE].concat()
    } else {
        OWN_USER_NAMESPACE.to_vec()
    };
    let users =
        if rustix::process::geteuid().is_root() { vec![vec![], as_user] } else { vec![as_user] };
    for user in users {
        let output = process_of(test, &user).output().unwrap();
        let description =
            String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        assert!(
            output.status.success() && description.contains("1 passed"),
            "{user:?}: {description}"
        );
    }
}

/// Returns the command that runs a test of this module in another process.
fn process_of(test: &str, user: &[&str]) -> Command {
    // An ordinary user may not be able to reach the path of the binary.
    let mut words = user.iter().copied().chain(["/proc/self/fd/0"]);
    let mut command = Command::new(words.next().unwrap());
    let name = format!("{}::{test}", module_path!().split_once("::").unwrap().1);
    command.args(words).args([&name, "--exact", "--nocapture"]).env(MARK, test);
    command.stdin(File::open(std::env::current_exe().unwrap()).unwrap());
    command
}

fn link(from: &str, to: &str) -> LinkName {
    (from.to_string(), to.to_string())
}

/// Calls a function in the network namespace of a node or of the clients.
fn within<T: Send>(
    switch: &Switch,
    end: &str,
    call: impl FnOnce() -> io::Result<T> + Send,
) -> io::Result<T> {
    switch.ends[end].namespace.within(call)
}

fn names(count: usize) -> Vec<String> {
    (1..=count).map(|number| format!("n{number}")).collect()
}

/// A switch with two nodes, each of which has a UDP socket.
struct Lab {
    switch: Switch,
    n1: UdpSocket,
    n2: UdpSocket,
}

impl Lab {
    fn open() -> Self {
        let switch = Switch::open(&names(2), 1).unwrap();
        let socket = |node: &str| {
            let bind = || UdpSocket::bind((switch.address(node), 7_000));
            let socket = within(&switch, node, bind).unwrap();
            socket.set_read_timeout(Some(PATIENCE)).unwrap();
            socket
        };
        let n1 = socket("n1");
        let n2 = socket("n2");
        Self { switch, n1, n2 }
    }

    /// Sends a datagram from n1 to n2.
    fn send(&self, text: &str) {
        self.n1.send_to(text.as_bytes(), self.n2.local_addr().unwrap()).unwrap();
    }

    /// Sends a datagram from n2 to n1.
    fn reply(&self, text: &str) {
        self.n2.send_to(text.as_bytes(), self.n1.local_addr().unwrap()).unwrap();
    }

    /// Connects n1 to n2.
    fn connect(&self) -> (TcpStream, TcpStream) {
        connect(&self.switch, "n1", "n2")
    }

    /// Activates a fault on the link from n1 to n2.
    fn begin(&self, rule: Rule) {
        self.switch.begin("f1", &[(link("n1", "n2"), rule)]);
    }

    fn impair(&self, impairment: Impairment) {
        self.begin(Rule::Impair(impairment));
    }

    fn end(&self) -> Tally {
        self.switch.end("f1").remove(&link("n1", "n2")).unwrap()
    }

    fn counters(&self) -> Counters {
        self.switch.fabric.counters((0, 1), "f1")
    }

    /// Waits until the fault has seen this many packets.
    fn seen(&self, count: u64) {
        let deadline = Instant::now() + PATIENCE;
        while self.counters().seen < count {
            assert!(Instant::now() < deadline, "{:?}", self.counters());
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

fn connect(switch: &Switch, from: &str, to: &str) -> (TcpStream, TcpStream) {
    let listen = || TcpListener::bind((switch.address(to), 0));
    let listener = within(switch, to, listen).unwrap();
    let address = listener.local_addr().unwrap();
    let dial = || TcpStream::connect_timeout(&address, PATIENCE);
    let dialed = within(switch, from, dial).unwrap();
    let (accepted, _) = listener.accept().unwrap();
    for stream in [&dialed, &accepted] {
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        stream.set_nodelay(true).unwrap();
    }
    (dialed, accepted)
}

fn receive(socket: &UdpSocket) -> String {
    let mut buffer = vec![0; 65_535];
    let (length, _) = socket.recv_from(&mut buffer).expect("a datagram comes");
    String::from_utf8(buffer[..length].to_vec()).unwrap()
}

fn is_silent(socket: &UdpSocket) -> bool {
    socket.set_nonblocking(true).unwrap();
    let is_silent = socket.recv_from(&mut [0; 16]).is_err();
    socket.set_nonblocking(false).unwrap();
    is_silent
}

fn cut(mode: CutMode) -> Rule {
    Rule::Cut { mode, flapping: None }
}

#[test]
fn nodes_and_clients_reach_each_other_over_tcp_and_udp() {
    isolated("nodes_and_clients_reach_each_other_over_tcp_and_udp", || {
        let lab = Lab::open();
        for (from, to) in [("n1", "n2"), ("n2", "n1"), (CLIENTS, "n1"), ("n2", CLIENTS)] {
            let (mut dialed, mut accepted) = connect(&lab.switch, from, to);
            assert_eq!(accepted.peer_addr().unwrap().ip(), lab.switch.address(from));
            let mut response = [0; 4];
            dialed.write_all(b"ping").unwrap();
            accepted.read_exact(&mut response).unwrap();
            accepted.write_all(&response).unwrap();
            dialed.read_exact(&mut response).unwrap();
            assert_eq!(&response, b"ping");
        }
        lab.send("to n2");
        assert_eq!(receive(&lab.n2), "to n2");
        lab.reply("to n1");
        assert_eq!(receive(&lab.n1), "to n1");
        // A datagram beyond the MTU travels in fragments.
        let long = "x".repeat(5_000);
        lab.send(&long);
        assert_eq!(receive(&lab.n2), long);
    });
}

#[test]
fn next_switch_can_be_opened_as_soon_as_one_is_closed() {
    isolated("next_switch_can_be_opened_as_soon_as_one_is_closed", || {
        for _ in 0..3 {
            let lab = Lab::open();
            let (mut dialed, mut accepted) = connect(&lab.switch, CLIENTS, "n1");
            dialed.write_all(b"x").unwrap();
            accepted.read_exact(&mut [0]).unwrap();
        }
    });
}

#[test]
fn switch_refuses_the_network_of_the_machine() {
    let refused = Switch::open(&names(2), 1).unwrap_err().to_string();
    assert_eq!(refused, "the switch must not touch the host's network");
}

#[test]
fn one_way_cut_drops_packets_in_one_direction_only() {
    isolated("one_way_cut_drops_packets_in_one_direction_only", || {
        let lab = Lab::open();
        lab.begin(cut(CutMode::Drop));
        lab.send("lost");
        lab.seen(1);
        lab.reply("arrives");
        assert_eq!(receive(&lab.n1), "arrives");
        let tally = lab.end();
        assert_eq!((tally.counters.dropped, tally.counters.leaked), (1, 0));
        assert_eq!(tally.by_class, BTreeMap::from([(frame::DATA, 1)]));
        lab.send("after");
        assert_eq!(receive(&lab.n2), "after");
    });
}

#[test]
fn held_packets_arrive_after_the_cut() {
    isolated("held_packets_arrive_after_the_cut", || {
        let lab = Lab::open();
        lab.begin(cut(CutMode::Hold));
        ["1", "2", "3"].into_iter().for_each(|text| lab.send(text));
        lab.seen(3);
        assert!(is_silent(&lab.n2));
        let counters = lab.end().counters;
        assert_eq!((counters.held, counters.released), (3, 3));
        // Not always in order: the kernel has a queue for each CPU, and threads move.
        let received = BTreeSet::from([(); 3].map(|()| receive(&lab.n2)));
        assert_eq!(received, BTreeSet::from(["1", "2", "3"].map(String::from)));
    });
}

#[test]
fn delayed_packets_arrive_late() {
    isolated("delayed_packets_arrive_late", || {
        let lab = Lab::open();
        let late = Duration::from_millis(50);
        let delay =
            Delay { base: late, jitter: Duration::ZERO, distribution: Distribution::Uniform };
        lab.impair(Impairment { delay: Some(delay), ..Impairment::default() });
        let begin = Instant::now();
        lab.send("late");
        assert_eq!(receive(&lab.n2), "late");
        assert!(begin.elapsed() >= late);
        assert_eq!(lab.end().counters.delayed, 1);
    });
}

#[test]
fn lost_and_duplicated_packets_are_counted() {
    isolated("lost_and_duplicated_packets_are_counted", || {
        let lab = Lab::open();
        let loss = Some(Loss::Independent(0.5));
        lab.impair(Impairment { loss, duplicate: 0.5, ..Impairment::default() });
        for _ in 0..200 {
            lab.send("x");
        }
        lab.seen(200);
        let counters = lab.end().counters;
        lab.send("end");
        let arrived = std::iter::repeat_with(|| receive(&lab.n2)).take_while(|text| text == "x");
        let expected = 200 - counters.dropped + counters.duplicated;
        assert_eq!(arrived.count() as u64, expected);
        assert!(counters.dropped > 0 && counters.duplicated > 0, "{counters:?}");
    });
}

#[test]
fn refused_connections_and_datagrams_fail_at_once() {
    isolated("refused_connections_and_datagrams_fail_at_once", || {
        let lab = Lab::open();
        let (mut open, _far_end) = lab.connect();
        let links = [link("n1", "n2")];
        lab.begin(cut(CutMode::Drop));
        lab.switch.refuse(&links).unwrap();
        let listener = within(&lab.switch, "n2", || TcpListener::bind("0.0.0.0:0"));
        let port = listener.as_ref().unwrap().local_addr().unwrap().port();
        let to = SocketAddr::from((lab.switch.address("n2"), port));
        let refused = within(&lab.switch, "n1", || TcpStream::connect_timeout(&to, PATIENCE));
        assert_eq!(refused.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        open.write_all(b"x").unwrap();
        let reset = open.read(&mut [0]).unwrap_err();
        assert_eq!(reset.kind(), io::ErrorKind::ConnectionReset);
        lab.n1.connect(lab.n2.local_addr().unwrap()).unwrap();
        lab.n1.send(b"x").unwrap();
        let refused = lab.n1.recv(&mut [0]).unwrap_err();
        assert_eq!(refused.kind(), io::ErrorKind::ConnectionRefused);
        lab.switch.accept(&links).unwrap();
        assert!(lab.end().counters.dropped >= 3);
        lab.connect();
    });
}

/// Sends megabytes from n1 to n2, and checks that they arrive unchanged.
fn transfer(lab: &Lab, bytes: usize) {
    let (dialed, accepted) = lab.connect();
    transfer_between(dialed, accepted, bytes);
}

fn transfer_between(mut dialed: TcpStream, mut accepted: TcpStream, bytes: usize) {
    let sent: Vec<u8> = (0..bytes).map(|place| (place * 7 / 5) as u8).collect();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            dialed.write_all(&sent).unwrap();
            dialed.shutdown(std::net::Shutdown::Write).unwrap();
        });
        let mut received = Vec::new();
        accepted.read_to_end(&mut received).unwrap();
        assert!(received == sent, "the stream is damaged");
    });
}

fn is_reset(stream: &mut TcpStream) -> bool {
    stream.read(&mut [0]).is_err_and(|error| error.kind() == io::ErrorKind::ConnectionReset)
}

/// Whether nothing arrives on a connection, neither data nor its end.
fn hears_nothing(stream: &mut TcpStream) -> bool {
    stream.set_nonblocking(true).unwrap();
    let heard = stream.read(&mut [0]);
    stream.set_nonblocking(false).unwrap();
    heard.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
}

#[test]
fn probes_pass_over_every_link() {
    isolated("probes_pass_over_every_link", || {
        let lab = Lab::open();
        let before = lab.switch.passed();
        assert_eq!(before.len(), 6);
        lab.switch.probe();
        let deadline = Instant::now() + PATIENCE;
        while lab.switch.passed().iter().any(|(link, count)| *count == before[link]) {
            assert!(Instant::now() < deadline, "{:?}", lab.switch.passed());
            std::thread::sleep(Duration::from_millis(1));
        }
    });
}

#[test]
fn started_programs_see_the_network_of_their_node_and_its_names() {
    isolated("started_programs_see_the_network_of_their_node_and_its_names", || {
        let switch = Switch::open(&names(2), 1).unwrap();
        let directory = tempfile::tempdir().unwrap();
        let before = std::fs::read_to_string("/etc/resolv.conf").ok();
        let ledger = Arc::new(Ledger::create(directory.path()).unwrap());
        let spawner = Spawner::start(ledger, false, Some(*NAME_SERVER.ip())).unwrap();
        let seen = |node: Option<&str>| {
            let mut command = Command::new("sh");
            command.args(["-c", "getent hosts n2; cat /proc/net/fib_trie"]).stdout(Stdio::piped());
            let namespace = node.map(|node| switch.namespace(node));
            let child = spawner.spawn_in(namespace, command);
            let output = child.unwrap().wait_with_output().unwrap();
            String::from_utf8(output.stdout).unwrap()
        };
        for (node, address) in [(Some("n1"), "10.77.0.1"), (None, "10.77.0.100")] {
            let seen = seen(node);
            assert!(seen.starts_with("10.77.0.2 "), "{seen}");
            let own = format!("|-- {address}\n");
            assert!(seen.contains(&own), "{seen}");
        }
        assert_eq!(std::fs::read_to_string("/etc/resolv.conf").ok(), before);
    });
}

/// Prints the network namespaces of a switch, and waits to be killed.
#[test]
fn killed_harness_leaves_no_namespace() {
    let test = "killed_harness_leaves_no_namespace";
    if std::env::var_os(MARK).is_some() {
        enter_network_namespace().unwrap();
        let lab = Lab::open();
        for end in lab.switch.ends.values() {
            let inode = rustix::fs::fstat(end.namespace.as_fd()).unwrap().st_ino;
            println!("\nnet:[{inode}]");
        }
        println!("\nready");
        std::thread::sleep(PATIENCE);
        panic!("nobody killed this process");
    }
    if !has_namespaces() {
        return;
    }
    let user =
        if rustix::process::geteuid().is_root() { vec![] } else { OWN_USER_NAMESPACE.to_vec() };
    let mut harness = process_of(test, &user).stdout(Stdio::piped()).spawn().unwrap();
    let output = BufReader::new(harness.stdout.take().unwrap());
    let lines = output.lines().map(Result::unwrap).take_while(|line| line != "ready");
    let namespaces: BTreeSet<_> = lines.filter(|line| line.starts_with("net:")).collect();
    assert_eq!(namespaces.len(), 3);
    assert_eq!(in_use(test, &namespaces), namespaces);
    harness.kill().unwrap();
    harness.wait().unwrap();
    assert_eq!(in_use(test, &namespaces), BTreeSet::new());
}

/// Returns the namespaces that a process of the test, or one of its descriptors, refers to.
///
/// The kernel removes others, with their interfaces, and soon uses their numbers again. So the
/// processes of another test may have namespaces with the same numbers.
fn in_use(test: &str, namespaces: &BTreeSet<String>) -> BTreeSet<String> {
    let entries =
        |path: std::path::PathBuf| std::fs::read_dir(path).into_iter().flatten().flatten();
    let mark = format!("{MARK}={test}").into_bytes();
    let of_the_test = entries("/proc".into()).map(|process| process.path()).filter(|process| {
        let environment = std::fs::read(process.join("environ")).unwrap_or_default();
        environment.split(|byte| *byte == 0).any(|variable| variable == mark)
    });
    let threads = of_the_test.flat_map(|process| entries(process.join("task")));
    let references = threads.flat_map(|thread| {
        let descriptors = entries(thread.path().join("fd")).map(|entry| entry.path());
        descriptors.chain([thread.path().join("ns/net")])
    });
    let targets = references.filter_map(|path| std::fs::read_link(path).ok());
    let targets = targets.map(|target| target.to_string_lossy().into_owned());
    targets.filter(|target| namespaces.contains(target)).collect()
}

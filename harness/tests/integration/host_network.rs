//! System files on a machine that allows no network namespaces, such as a default Docker container.

use std::net::TcpListener;
use std::sync::atomic::{AtomicU16, Ordering};

use rustix::process::Signal;
use test_support::{Place, check, expect, repository, signal, text};

use crate::systems::{fixed, toy};

const RUN: [&str; 6] = ["run", "toy.yaml", "--seed", "1", "--pretend-missing", "switch"];

/// One test, because these runs would refuse to start beside each other.
#[test]
fn nodes_share_the_network_of_the_host() {
    run_takes_the_links_that_support_its_faults();
    example_is_partitioned_through_the_proxy();
    other_server_that_passes_the_probe_gets_no_operation();
    other_server_on_localhost_is_found_at_the_port_of_a_node();
    port_of_a_node_is_reserved_while_it_is_down();
    run_has_no_verdict_if_its_clients_reach_another_server();
    single_node_may_listen_on_localhost_while_no_other_run_starts();
    node_that_other_machines_could_reach_ends_the_run();
}

/// Moves the toy to a port whose number is not in its system file.
fn use_unmentioned_port(place: &Place, port: u16) {
    let computed = format!("{{{{ {} - 100000 }}}}", u32::from(port) + 100_000);
    let system = place.read("system.yaml").replace("port: 8000", "port: '8000'");
    place.file("system.yaml", &system.replace("8000", &computed));
    place.file("mended.py", &place.read("mended.py").replace("8000", &port.to_string()));
}

fn port_of(listener: &TcpListener) -> u16 {
    listener.local_addr().unwrap().port()
}

/// One node on a port of its own, which is returned.
fn single_node(place: &Place, fault: &str) -> u16 {
    fixed(place, "", fault);
    place.file("toy.yaml", &place.read("toy.yaml").replace("nodes: 3", "nodes: 1"));
    place.file("mended.py", &place.read("mended.py").replace(r#"sys.argv[2].split(",")"#, "[]"));
    // Below the ephemeral ports, which any connection of another test can take. Each case gets a
    // new one, because the closed connections of the case before stay listed for a minute.
    static NEXT_PORT: AtomicU16 = AtomicU16::new(18_000);
    let mut ports = std::iter::repeat_with(|| NEXT_PORT.fetch_add(1, Ordering::Relaxed));
    let port = ports.find(|port| TcpListener::bind(("0.0.0.0", *port)).is_ok()).unwrap();
    use_unmentioned_port(place, port);
    port
}

fn run_takes_the_links_that_support_its_faults() {
    let Some(place) = toy() else { return };
    fixed(&place, "", "pause: { node: n2 }");
    check(&place, &RUN, 0, &["runs with `links: loopback`"]);
    let search = ["search", "system.yaml", "--time", "3s", "--pretend-missing", "switch"];
    place.output_expecting(&search, |_| true);
    let output = place.read("search/search.json");
    assert!(output.contains("`partition` is omitted: `links: loopback`"), "{output}");

    let system = place.read("system.yaml");
    place.file("system.yaml", &format!("{system}\ntmp: per-node\n"));
    check(&place, &RUN, 4, &["because the system file has `tmp: per-node`"]);

    let other_server = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = port_of(&other_server);
    place.file("system.yaml", &system.replace("8000", &port.to_string()));
    check(&place, &RUN, 4, &[&format!("a program listens on 127.0.0.1:{port}")]);

    fixed(&place, "", "partition: { isolate: n1 }");
    check(&place, &RUN, 4, &["--security-opt seccomp=unconfined"]);
    place.file("system.yaml", &system.replace("node:\n", "node:\n  ports: [8000]\n"));
    check(&place, &RUN, 0, &["runs with `links: proxy`"]);
    place.file("mended.py", "raise SystemExit(1)");
    check(&place, &RUN, 4, &["listen only on `node.address`", "remove `ports`"]);
}

fn example_is_partitioned_through_the_proxy() {
    let Some(place) = toy() else { return };
    let workload = repository("workloads/systems/toy-objects/account.yaml");
    let run = [&["run", &workload], &RUN[2..]].concat();
    check(&place, &run, 0, &["runs with `links: proxy`", "data kept waiting"]);
}

fn other_server_that_passes_the_probe_gets_no_operation() {
    let Some(place) = toy() else { return };
    let other_server = TcpListener::bind("0.0.0.0:0").unwrap();
    let port = port_of(&other_server);
    use_unmentioned_port(&place, port);
    place.file("server.py", "import time\ntime.sleep(600)\n"); // It has not yet failed to listen.
    check(&place, &RUN, 4, &[&format!("a program listens on 0.0.0.0:{port}")]);
    assert!(!place.history().contains("invoke"), "{}", place.history());
}

fn other_server_on_localhost_is_found_at_the_port_of_a_node() {
    let Some(place) = toy() else { return };
    let port = single_node(&place, "pause: { node: n1 }");
    let _other_server = TcpListener::bind(("127.0.0.1", port)).unwrap();
    check(&place, &RUN, 4, &[&format!("a program listens on 127.0.0.1:{port}")]);
}

fn port_of_a_node_is_reserved_while_it_is_down() {
    for is_on_localhost in [false, true] {
        let Some(place) = toy() else { return };
        let port = single_node(&place, "kill: { node: n1 }");
        if is_on_localhost {
            move_to_localhost(&place);
        }
        let long = ["--duration=2m", "--set=faults.0.for=1m"];
        let run = place.start_until(&[&RUN[..], &long].concat(), "signal 9");
        let is_free = TcpListener::bind(("0.0.0.0", port)).is_ok();
        signal(&run, Signal::INT);
        run.wait_with_output().unwrap();
        assert!(!is_free, "{is_on_localhost}");
    }
}

fn run_has_no_verdict_if_its_clients_reach_another_server() {
    let Some(place) = toy() else { return };
    let port = single_node(&place, "pause: { node: n1 }");
    // This node is ready without listening, so its port stays unknown.
    place.file("mended.py", "import time\ntime.sleep(600)\n");
    let system = place.read("system.yaml").replace("ready: ", "ready: { command: ['true'] } # ");
    place.file("system.yaml", &system);
    let other_server = TcpListener::bind(("0.0.0.0", port)).unwrap();
    let run = place.start_until(&[&RUN[..], &["--duration=2m"]].concat(), "invoke");
    let _client = other_server.accept().unwrap();
    signal(&run, Signal::INT);
    let words = format!("a program listens on 0.0.0.0:{port}");
    expect(&place, &run.wait_with_output().unwrap(), 4, &[&words]);
}

/// Lets the toy listen on 127.0.0.1, and sends its clients there.
fn move_to_localhost(place: &Place) {
    place
        .file("system.yaml", &place.read("system.yaml").replace("{{ node.address }}", "127.0.0.1"));
    let system =
        place.read("system.yaml").replace("tcp: { port: '", "http: { url: 'http://127.0.0.1:");
    place.file("system.yaml", &system);
}

fn node_that_other_machines_could_reach_ends_the_run() {
    let Some(place) = toy() else { return };
    let port = single_node(&place, "pause: { node: n1 }");
    place.file("mended.py", &place.read("mended.py").replace("((address, ", "(('', "));
    check(&place, &RUN, 4, &[&format!("listens on 0.0.0.0:{port}"), "--bind '{{ node.address }}'"]);
    assert!(!place.history().contains("invoke"), "{}", place.history());
    place.file("toy.yaml", &place.read("toy.yaml").replace("nodes: 1", "nodes: 3"));
    check(&place, &RUN, 4, &["listen only on `node.address`"]);
}

fn single_node_may_listen_on_localhost_while_no_other_run_starts() {
    let (Some(place), Some(other)) = (toy(), toy()) else { return };
    single_node(&place, "pause: { node: n1 }");
    move_to_localhost(&place);
    let run = place.start_until(&[&RUN[..], &["--duration=2m"]].concat(), "invoke");
    let refused = other.faultline(&RUN).output().unwrap();
    signal(&run, Signal::INT);
    run.wait_with_output().unwrap();
    expect(&other, &refused, 4, &["the node of another run", "--jobs 1"]);
    let campaign =
        ["campaign", "toy.yaml", "--seeds=1..2", "--set=system.links=loopback", "--out=c"];
    place.output_expecting(&campaign, |_| true);
    let runs = place.read("c/trials.jsonl");
    assert_eq!(runs.matches(r#"{"trial":"#).count(), 2, "{runs}");
    assert!(!runs.contains(r#""outcome":"failed""#), "{runs}");
    // It gets its port back after a kill. Its counters are lost then, so the verdict is ignored.
    let kill = ["--set=faults.0.all_of=[kill: { node: n1 }]"];
    let output = text(&place.output_expecting(&[&RUN[..], &kill].concat(), |_| true));
    assert!(place.read("runs/latest/logs/n1.2.log").contains("GET"), "{output}");
    check(&place, &RUN, 0, &["runs with `links: loopback`"]);
}

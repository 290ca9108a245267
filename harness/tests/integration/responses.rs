//! Lost responses, with real clients and servers.

use rustix::process::Signal;
use test_support::scheduler::{CLUSTER, Permit};
use test_support::{Place, check, expect, has_namespaces, installed, signal, unwrapped};

const SYSTEM: &str = "with: { client: naive }
node: { program: python3, arguments: ['{{ here }}/own_commit.py', store] }
ready: { tcp: { port: 8000 } }
leader: none
clients:
  set-full: { stdio: { program: python3, arguments: ['{{ here }}/own_commit.py', '{{ with.client }}'] } }
search: { skip: [kill, terminate, restart, power_loss, disk, clock] }
";

fn table() -> Option<Place> {
    let place = has_namespaces().then(Place::new)?;
    place.file("own_commit.py", include_str!("../programs/own_commit.py"));
    place.file("system.yaml", SYSTEM);
    Some(place)
}

/// Returns a workload that has the fault from its 10th to its 50th operation.
fn workload(system: &str, fault: &str) -> String {
    format!(
        "system: {{ file: system.yaml, nodes: 1, {system} }}\n\
         clients: {{ count: 2, rate: 100/s, timeout: 20s }}\n\
         workload: {{ kind: set-full, keys: 2, mix: {{ add: 3, read: 1 }} }}\nduration: 1m\n\
         faults:\n- after: recovery\n  sequence:\n  - on: {{ operations: 10 }}\n  \
         - {{ for: 30s, until: {{ operations: 40 }}, all_of: [responses: {{ {fault} }}] }}\n"
    )
}

#[test]
fn retry_after_a_lost_response_commits_twice_and_the_logs_name_each_request() {
    let Some(place) = table() else { return };
    let fault =
        |instead| format!("request: '(?is)^PUT .*if-none-match', share: 50%, instead: {instead}");
    place.run(&workload("with: { client: careful }", &fault("500")), 0, &[]);
    place.run(&workload("", &fault("reset")), 0, &[]);
    let story = ["appears twice", "but the client got a closed connection instead", "→ 412"];
    place.run(&workload("", &fault("close")), 1, &story);
    let logs = check(&place, &["logs", "runs/latest"], 0, &["(if-none-match)"]);
    let hits =
        unwrapped(&logs).matches("clients got close instead of n1's response to PUT /k").count();
    assert_eq!(place.end_of("f1")["lost"], hits);
    assert!(!place.history().contains("hunter2"));
}

#[test]
fn pattern_without_a_match_has_no_effect_and_links_without_the_switch_are_refused() {
    let Some(place) = table() else { return };
    let seen = "no request matched; there were PUT /*/* (if-none-match)";
    place.run(&workload("", "request: COMMIT"), 3, &[seen]);
    place.run(&workload("links: loopback", ""), 2, &["need the switch"]);
    place.run(&workload("", "request: '('"), 2, &["invalid regular expression"]);
    place.run(&workload("", "nth: 2..1"), 2, &["ascending range"]);
    place.run(&workload("", "instead: 200"), 2, &["status from 400 to 599"]);
}

#[test]
fn key_that_a_lost_response_makes_unreadable_is_a_violation_of_recovery() {
    let Some(place) = table() else { return };
    let fragile = workload("with: { client: fragile }", "request: ^PUT /k1, share: 70%");
    let words = ["a read of k1 again", "during f1 (close instead of", "The commonest error"];
    place.run(&format!("{fragile}expect: {{ recovers_within: 1s }}"), 1, &words);
}

#[test]
fn violation_says_if_it_rests_on_an_injected_status_alone() {
    let Some(place) = table() else { return };
    let fault = "request: PUT /*/* (if-none-match), share: 50%, instead: 500";
    let only_because = "only because a client believed a status that Faultline injected";
    place.run(&workload("with: { client: trusting }", fault), 1, &[only_because]);
    let output = place.run(&workload("", fault), 1, &["appears twice"]);
    assert!(!unwrapped(&output).contains(only_because), "{output}");
}

#[test]
fn observed_requests_are_those_of_operations_and_not_of_probes() {
    let Some(place) = table() else { return };
    let probe = "leader: { http: { url: 'http://{{ node.address }}:8000/probe' }, leads: 'true' }";
    place.file("system.yaml", &SYSTEM.replace("leader: none", probe));
    let workload = "system: { file: system.yaml, nodes: 1, observe_requests: true }
clients: { count: 2, rate: 50/s, timeout: 20s }
workload: { kind: set-full, keys: 1 }
duration: 1s
faults: none";
    place.run(workload, 0, &[]);
    let history = place.history();
    let census = history.lines().find(|line| line.contains(r#""f":"requests""#)).unwrap();
    assert!(census.contains("PUT /") && !census.contains("/probe"), "{census}");
}

#[test]
fn search_finds_the_request_whose_lost_response_breaks_a_single_node() {
    let Some(place) = table() else { return };
    let _permit = Permit::acquire(CLUSTER);
    let mut search = place.start(&["search", "system.yaml", "--jobs=1", "--time=20m"]);
    let log =
        || std::fs::read_to_string(place.path().join("search/search.jsonl")).unwrap_or_default();
    while !log().contains("appears twice") {
        assert!(search.try_wait().unwrap().is_none(), "{}", log());
        std::thread::sleep(std::time::Duration::from_millis(100));
    }
    signal(&search, Signal::INT);
    assert_eq!(search.wait().unwrap().code(), Some(1));
}

/// n1 is a Redis with TLS. Each `redis-cli` has a new session, and never retries.
#[test]
fn request_under_tls_is_applied_and_its_client_gets_a_close_or_a_reset() {
    if !(installed("redis-server") && installed("openssl") && has_namespaces()) {
        return;
    }
    let place = Place::new();
    place.file(
        "system.yaml",
        "node:
  working_directory: '{{ node.data }}'
  program: sh
  arguments: [-c, 'openssl req -x509 -newkey ed25519 -nodes -subj /CN=n1 -keyout key -out cert &&
    exec redis-server --protected-mode no --port 0 --tls-port 6379 --tls-auth-clients no
    --tls-cert-file cert --tls-key-file key']
ready: { log: Ready to accept }
leader: none
",
    );
    place.script(
        "test.sh",
        r#"#!/bin/sh -e
        cli="redis-cli -h n1 --tls --insecure"
        for instead in close reset; do
            faultline fault "responses: { nth: 1, instead: $instead }"
            $cli incr $instead && exit 1
            test "$($cli get $instead)" = 1
            faultline heal
        done
        # A fault between nodes spares the clients.
        faultline fault 'responses: { from: n1, to: n2 }'
        $cli incr between
        faultline exec n2 -- $cli incr between && exit 1
        test "$($cli get between)" = 2"#,
    );
    check(
        &place,
        &["with", "system.yaml", "--nodes=2", "--", "./test.sh"],
        0,
        &["3 faults with effect"],
    );
}

/// Runs Python against a server of HTTP, and expects this code and these words.
fn with_http(script: &str, code: i32, words: &[&str]) -> Option<Place> {
    let place = has_namespaces().then(Place::new)?;
    place.file(
        "system.yaml",
        "with: { token: { secret_env: TOKEN } }
node: { program: python3, arguments: ['{{ here }}/server.py'] }
ready: { tcp: { port: 8000 } }\nleader: none\n",
    );
    place.file(
        "server.py",
        r"import socket
server = socket.create_server(('', 8000))
while True:
    with server.accept()[0] as client:
        while client.recv(999):
            client.send(b'HTTP/1.1 204 OK\r\n\r\n')",
    );
    let prelude = r"import os, socket, subprocess
def fault(keys):
    subprocess.check_call(['faultline', 'fault', 'responses: { %s }' % keys])
def send(*requests):
    with socket.create_connection(('n1', 8000)) as server:
        return [server.send(it.encode()) and int(server.recv(999)[9:12]) for it in requests]
def get(path):
    return f'GET {path} HTTP/1.1\r\n\r\n'
";
    place.file("test.py", &format!("{prelude}{script}"));
    let mut with =
        place.faultline(&["with", "system.yaml", "--nodes=1", "--", "python3", "test.py"]);
    let output = with.env("TOKEN", "FIRSTPART/B07/x9secret").output().unwrap();
    let text = unwrapped(&expect(&place, &output, code, &[]));
    assert!(words.iter().all(|word| text.contains(word)), "{text}");
    Some(place)
}

#[test]
fn range_hits_consecutive_requests() {
    let script = "fault('nth: 2..3, instead: 503')\nprint([send(get('/'))[0] for _ in range(4)])";
    with_http(script, 0, &["[204, 503, 503, 204]", "responses 2 to 3"]);
}

#[test]
fn secret_with_slashes_is_masked_in_the_list_of_requests() {
    let script = "fault('request: absent')\nsend(get('/hooks/' + os.environ['TOKEN']))";
    let Some(place) = with_http(script, 3, &["/hooks/***"]) else { return };
    assert!(!place.history().contains("FIRSTPART"));
}

#[test]
fn empty_line_between_requests_is_no_request() {
    let script = r"fault('request: /b, instead: 503')
print(send(get('/a') + '\r\n', get('/b')))";
    with_http(script, 0, &["[204, 503]"]);
}

#[test]
fn only_tls_gets_the_advice_that_no_pattern_can_match() {
    let script = r"for request in 'insert', '\x17\x03\x03\x00\x01x':
    fault('request: absent')
    send(request)
    subprocess.check_call(['faultline', 'heal'])";
    let Some(place) = with_http(script, 3, &[]) else { return };
    let has_advice = |fault| place.end_of(fault).to_string().contains("TLS hides");
    assert_eq!(["r1", "r2"].map(has_advice), [false, true]);
}

//! Performs operations on real Redis servers, and provokes their errors.

mod errors;
mod redirects;

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use checker::history::EventType::{Fail, Info, Ok as Success};
use faultline_spec::plan::{Action, Lease, LeaseStep, Micro};
use serde_json::{Value, json};

use super::super::tests::integration::real_server::{Certificate, RealServer, free_port};
use super::super::tests::{Bed, LONG, SHORT, check, expect_a_broker, read};

fn client(port: u16) -> Bed {
    Bed::new("redis: { port: '{{ with.port }}' }", port)
}

/// Sends a command of an operator, and returns the beginning of the response.
fn operate(port: u16, command: &str) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.write_all(format!("{command}\r\n").as_bytes()).unwrap();
    let mut response = [0; 4096];
    let length = stream.read(&mut response).unwrap();
    String::from_utf8_lossy(&response[..length]).into()
}

#[tokio::test(flavor = "multi_thread")]
async fn redis_performs_every_operation() {
    let Some(server) = RealServer::redis(&[]) else { return };
    let mut client = client(server.port);
    let list = |key: &str| Micro::Read { key: key.into() };
    let append = |element| Micro::Append { key: "list".into(), element };
    let elements = || Action::Read { missing: json!([]) };
    let insert = |reports_change| Action::Insert { element: 7, reports_change };
    let owner = |name: &str| name.to_string();
    let lease = |step, name| {
        Action::Lease(Lease { step, owner: owner(name), ttl: Duration::from_secs(60) })
    };
    for (key, action, expected) in [
        ("r", read(), json!(null)),
        ("r", Action::Cas { old: None, new: 4 }, json!([null, 4])),
        ("r", Action::Write(5), json!(5)),
        ("r", Action::Cas { old: Some(5), new: 6 }, json!([5, 6])),
        ("r", read(), json!(6)),
        ("z", Action::Cas { old: None, new: 0 }, json!([null, 0])),
        ("z", read(), json!(0)),
        ("c", Action::Add(1), json!(1)),
        ("c", Action::Read { missing: json!(0) }, json!(1)),
        ("s", elements(), json!([])),
        ("s", insert(true), json!([7, true])),
        ("s", insert(true), json!([7, false])),
        ("s", insert(false), json!(7)),
        ("s", Action::Contains(7), json!([7, true])),
        ("s", elements(), json!([7])),
        ("s", Action::Remove(7), json!([7, true])),
        ("q", Action::Enqueue(0), json!(0)),
        ("q", Action::Dequeue, json!(0)),
        ("q", Action::Dequeue, json!(null)),
        ("l", Action::Acquire(owner("c0")), json!(1)),
        ("l", Action::Release(owner("c0")), json!(null)),
        ("l", Action::Acquire(owner("c1")), json!(2)),
        ("e", lease(LeaseStep::Acquire, "a"), json!("a")),
        ("e", lease(LeaseStep::Renew, "a"), json!("a")),
        ("e", lease(LeaseStep::Release, "a"), json!("a")),
        ("e", lease(LeaseStep::Acquire, "b"), json!("b")),
        ("i", Action::Generate, json!(1)),
        ("b", Action::FillAccounts { accounts: 2, balance: 10 }, json!(null)),
        (
            "b",
            Action::Transfer { from: 0, to: 1, amount: 3 },
            json!({ "from": 0, "to": 1, "amount": 3 }),
        ),
        ("b", Action::ReadAccounts(2), json!({ "0": 7, "1": 13 })),
        (
            "",
            Action::Transaction(vec![list("list"), append(1), append(2), list("list")]),
            json!([
                ["r", "list", null],
                ["append", "list", 1],
                ["append", "list", 2],
                ["r", "list", [1, 2]]
            ]),
        ),
        (
            "",
            Action::Transaction(vec![Micro::Write { key: "w".into(), value: 3 }, list("w")]),
            json!([["w", "w", 3], ["r", "w", 3]]),
        ),
    ] {
        let outcome = client.perform_on(key, action.clone(), LONG).await;
        assert_eq!(
            (outcome.event_type, &outcome.value),
            (Success, &expected),
            "{action:?} {outcome:?}"
        );
    }
    for (key, action, error) in [
        ("r", Action::Cas { old: Some(1), new: 2 }, "mismatch"),
        ("z", Action::Cas { old: None, new: 2 }, "mismatch"),
        ("absent", Action::Cas { old: Some(0), new: 2 }, "mismatch"),
        ("l", Action::Acquire(owner("c0")), "held"),
        ("l", Action::Release(owner("c0")), "its condition does not hold"),
        ("e", lease(LeaseStep::Acquire, "a"), "mismatch"),
        ("e", lease(LeaseStep::Renew, "a"), "mismatch"),
        ("e", lease(LeaseStep::Release, "a"), "mismatch"),
        ("b", Action::Transfer { from: 0, to: 1, amount: 99 }, "its condition does not hold"),
    ] {
        check(&client.perform_on(key, action, LONG).await, Fail, error);
    }
    for value in [8, 9] {
        let sent = client.perform_on("log", Action::Send(value), LONG).await.value;
        let poll = Action::Poll { from: sent[0].clone() };
        assert_eq!(client.perform_on("log", poll, LONG).await.value, json!([sent]));
    }
    let all = client.perform_on("log", Action::Poll { from: json!(0) }, LONG).await.value;
    assert_eq!([&all[0][1], &all[1][1]], [8, 9]);
    check(&client.perform_on("s2", Action::Write(1), LONG).await, Success, "");
    check(&client.perform_on("s2", insert(false), LONG).await, Info, "WRONGTYPE");
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_of_redis_is_a_broker() {
    let Some(server) = RealServer::redis(&[]) else { return };
    expect_a_broker(&mut client(server.port)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_of_redis_are_failures() {
    let Some(mut master) = RealServer::redis(&[]) else { return };
    let address = format!("127.0.0.1 {}", master.port);
    let replica = ["--replicaof", &address, "--replica-serve-stale-data", "no"];
    let replica = RealServer::redis(&replica).unwrap();
    check(&client(master.port).perform(Action::Write(5), LONG).await, Success, "");
    let mut reader = client(replica.port);
    while reader.perform(read(), LONG).await.value != json!(5) {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    check(&reader.perform(Action::Write(6), LONG).await, Fail, "READONLY");
    let cas = Action::Cas { old: Some(5), new: 6 };
    check(&reader.perform(cas, LONG).await, Fail, "READONLY");

    operate(master.port, "CONFIG SET min-replicas-to-write 2");
    check(&client(master.port).perform(Action::Write(7), LONG).await, Fail, "NOREPLICAS");

    master.kill();
    while operate(replica.port, "INFO replication").contains("master_link_status:up") {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    check(&reader.perform(read(), LONG).await, Fail, "MASTERDOWN");

    let (cluster, _) = redirects::server().unwrap();
    check(&client(cluster.port).perform(read(), LONG).await, Fail, "CLUSTERDOWN");
}

#[tokio::test(flavor = "multi_thread")]
async fn change_counts_only_if_enough_replicas_have_it() {
    let Some(master) = RealServer::redis(&[]) else { return };
    let address = format!("127.0.0.1 {}", master.port);
    let replica = RealServer::redis(&["--replicaof", &address]).unwrap();
    while !operate(master.port, "INFO replication").contains("state=online") {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let mut client = Bed::new("redis: { port: '{{ with.port }}', wait: 1 }", master.port);
    check(&client.perform(Action::Write(5), LONG).await, Success, "");
    drop(replica);
    let outcome = client.perform(Action::Write(6), Duration::from_secs(1)).await;
    check(&outcome, Info, "0 of 1 replicas have it");
    assert_eq!(client.perform(read(), LONG).await.value, json!(6), "it took effect nevertheless");
}

#[tokio::test(flavor = "multi_thread")]
async fn write_that_timed_out_may_take_effect_later() {
    let Some(mut server) = RealServer::redis(&[]) else { return };
    let mut client = client(server.port);
    operate(server.port, "CLIENT PAUSE 3000 WRITE");
    check(&client.perform(Action::Write(5), SHORT).await, Info, "timed out");
    // The server found the connection closed, or executed what it had read before.
    check(&client.perform(Action::Write(6), LONG).await, Success, "");

    operate(server.port, "CLIENT PAUSE 600000 WRITE");
    let (outcome, ()) = tokio::join!(client.perform(Action::Write(7), LONG), async {
        tokio::time::sleep(SHORT).await;
        server.kill();
    });
    check(&outcome, Info, "");
    check(&client.perform(Action::Write(8), LONG).await, Fail, "not sent: Connection refused");
    assert_eq!(outcome.value, json!(7));
    assert_eq!(read(), Action::Read { missing: Value::Null });
}

#[tokio::test(flavor = "multi_thread")]
async fn large_sets_of_redis_are_read_whole() {
    let Some(server) = RealServer::redis(&[]) else { return };
    let elements: Vec<_> = (0..200_000).map(|element| element.to_string()).collect();
    for part in elements.chunks(5_000) {
        operate(server.port, &format!("SADD large {}", part.join(" ")));
    }
    let read = Action::Read { missing: json!([]) };
    let outcome = client(server.port).perform_on("large", read, LONG).await;
    assert_eq!(outcome.value.as_array().map(Vec::len), Some(elements.len()), "{:?}", outcome.error);
}

#[tokio::test(flavor = "multi_thread")]
async fn client_logs_in_with_a_password_and_over_tls() {
    let Some(pem) = Certificate::new() else { return };
    let tls_port = free_port();
    let file = &pem.path;
    let arguments = format!(
        "--requirepass sesame --user app on >other ~* +@all --tls-port {tls_port} \
         --tls-cert-file {file} --tls-key-file {file} --tls-auth-clients no"
    );
    let Some(server) = RealServer::redis(&Vec::from_iter(arguments.split(' '))) else { return };
    for (port, keys, event_type, error) in [
        (server.port, "password: sesame", Success, ""),
        (server.port, "user: app, password: other", Success, ""),
        (server.port, "password: barley", Fail, "not sent: AUTH: WRONGPASS"),
        (server.port, "password: ''", Fail, "NOAUTH"),
        (tls_port, "password: sesame, tls: { verify: false }", Success, ""),
    ] {
        let mut client = Bed::new(&format!("redis: {{ port: {port}, {keys} }}"), port);
        check(&client.perform(Action::Write(1), LONG).await, event_type, error);
    }
}

//! Follows redirects between two real servers, while a slot migrates.

use faultline_spec::template::Scope;
use faultline_spec::workload::ObjectKind;

use super::*;

/// Starts a server in cluster mode, and returns it with the port of its cluster bus. Redis would
/// take its own port plus 10,000, which may be in use or too high.
pub(super) fn server() -> Option<(RealServer, u16)> {
    let bus = free_port();
    let arguments = format!("--bind 127.0.0.1 --cluster-enabled yes --cluster-port {bus}");
    Some((RealServer::redis(&Vec::from_iter(arguments.split(' ')))?, bus))
}

fn client_of(ports: [u16; 2]) -> Bed {
    let scope =
        |port| Scope::default().with("node", json!({ "address": "127.0.0.1", "port": port }));
    let scopes = [("n1".into(), scope(ports[0])), ("n2".into(), scope(ports[1]))];
    let spec = serde_yaml::from_str("redis: { port: '{{ node.port }}' }").unwrap();
    Bed::of_nodes(ObjectKind::Register, &spec, scopes.into())
}

#[tokio::test(flavor = "multi_thread")]
async fn redirects_are_followed_only_within_the_cluster() {
    let Some(((empty, _), (owner, bus))) = server().zip(server()) else { return };
    let ports = [empty.port, owner.port];
    let [empty_id, owner_id] = ports.map(|port| operate(port, "CLUSTER MYID")[5..45].to_string());
    operate(owner.port, "CLUSTER ADDSLOTSRANGE 0 16383");
    operate(empty.port, &format!("CLUSTER MEET 127.0.0.1 {} {bus}", owner.port));
    let deadline = std::time::Instant::now() + LONG;
    while !ports.iter().all(|port| operate(*port, "CLUSTER INFO").contains("state:ok"))
        || !operate(owner.port, "CLUSTER NODES").contains(&empty_id)
    {
        assert!(std::time::Instant::now() < deadline, "the cluster did not form");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    check(&client(empty.port).perform(read(), LONG).await, Fail, "no node of the cluster");

    let mut client = client_of(ports);
    let moved = client.perform(read(), LONG).await;
    assert_eq!((moved.event_type, moved.node.as_deref()), (Success, Some("n2")));

    let slot = operate(owner.port, "CLUSTER KEYSLOT k1")[1..].trim().to_string();
    operate(owner.port, &format!("CLUSTER SETSLOT {slot} MIGRATING {empty_id}"));
    // The two now redirect to each other.
    check(&client.perform(Action::Write(1), LONG).await, Fail, "ASK");
    operate(empty.port, &format!("CLUSTER SETSLOT {slot} IMPORTING {owner_id}"));
    let asked = client.perform(Action::Write(1), LONG).await;
    assert_eq!((asked.event_type, asked.node.as_deref()), (Success, Some("n1")));
}

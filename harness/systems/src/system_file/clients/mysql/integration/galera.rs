//! Errors of a real Galera cluster of two nodes.

use test_support::skip_without;

use super::super::super::tests::integration::real_server::free_port;
use super::*;

const PROVIDER: &str = "/usr/lib/galera/libgalera_smm.so";

/// Starts a node that talks to its peers on `port`. Without a peer, it founds the cluster.
async fn node(port: u16, peer: Option<u16>) -> Option<RealServer> {
    let peer = peer.map(|port| format!("127.0.0.1:{port}")).unwrap_or_default();
    let server = RealServer::mariadb(&[
        "--wsrep-on",
        "--binlog-format=row",
        &format!("--wsrep-sst-receive-address=127.0.0.1:{}", free_port()),
        &format!("--wsrep-provider={PROVIDER}"),
        &format!("--wsrep-cluster-address=gcomm://{peer}"),
        &format!("--wsrep-node-address=127.0.0.1:{port}"),
        &format!(
            "--wsrep-provider-options=gcache.size=4M;gmcast.listen_addr=tcp://127.0.0.1:{port};\
             ist.recv_addr=127.0.0.1:{}",
            free_port()
        ),
    ])?;
    let mut operator = operator(&server, &[]).await;
    let synced = "show status where variable_name = 'wsrep_local_state' and value = '4'";
    while operator.rows(synced).await.unwrap().is_empty() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    Some(server)
}

#[tokio::test(flavor = "multi_thread")]
async fn every_error_of_a_commit_is_unknown() {
    if !std::path::Path::new(PROVIDER).exists() {
        return skip_without("galera-4");
    }
    let port = free_port();
    let Some(first) = node(port, None).await else { return };
    let Some(mut second) = node(free_port(), Some(port)).await else { return };
    let keys = "isolation: repeatable-read, session: [set wsrep_sync_wait = 0]";
    let [mut near, mut far] =
        [&first, &second].map(|node| client_with(node, ObjectKind::Register, keys));

    // Both create the table at once, which may abort the other's write.
    let write = Action::Write;
    let both = tokio::join!(near.perform_on("a", write(1), LONG), far.perform(write(1), LONG));
    for outcome in [both.0, both.1].iter().filter(|outcome| outcome.event_type != Success) {
        let is_commit = outcome.error.as_ref().is_some_and(|error| error.contains("COMMIT"));
        check(outcome, if is_commit { Info } else { Fail }, "1213");
    }

    check(&near.perform_on("a", write(2), LONG).await, Success, "");

    // The first node now certifies nothing, so it does not see the write of the second.
    let mut pauser = operator(&first, &BLOCK_COMMITS).await;
    commits_ended(&mut pauser).await;
    check(&far.perform(write(2), LONG).await, Success, "");
    let (outcome, ()) = tokio::join!(near.perform(write(3), LONG), async {
        executing(&mut pauser, "commit").await;
        pauser.query("backup stage end").await.unwrap();
    });
    check(&outcome, Info, "COMMIT: 1213");
    let keys = "isolation: repeatable-read, session: [set wsrep_sync_wait = 1]";
    for node in [&first, &second] {
        let outcome = client_with(node, ObjectKind::Register, keys).perform(read(), LONG).await;
        assert_eq!(outcome.value, json!(2), "{outcome:?}");
    }

    second.kill();
    check(&near.perform(write(4), 3 * LONG).await, Info, "COMMIT: 1180");
    // The node refuses statements only once it has processed the loss of its quorum.
    let deadline = Instant::now() + 3 * LONG;
    let mut outcome = near.perform(write(5), LONG).await;
    while outcome.event_type == Info && Instant::now() < deadline {
        check(&outcome, Info, "COMMIT: 1180");
        outcome = near.perform(write(5), LONG).await;
    }
    check(&outcome, Fail, "1047");
}

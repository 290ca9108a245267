//! Nomad.

use super::*;

/// Nomad advertises a loopback address only if it is configured to.
const ADVERTISE: &str = r#"advertise {
        http = "{{ node.address }}"
        rpc = "{{ node.address }}"
        serf = "{{ node.address }}"
      }
      server {"#;

fn nomad(nodes: usize) -> Option<Cluster> {
    let mut cluster = Cluster::new("nomad", nodes, 4646, &[("server {", ADVERTISE)])?;
    cluster.start(0);
    Some(cluster)
}

#[tokio::test(flavor = "multi_thread")]
async fn register_and_set_survive_a_restart_and_a_long_path_is_not_ok() {
    let Some(mut cluster) = nomad(1) else { return };
    let mut set = cluster.client(ObjectKind::SetFull, 0);
    assert_eq!(first_ok(&mut set, read_set()).await, json!([]));
    first_ok(&mut set, insert(0)).await;
    let outcome = set.perform_on(&"k".repeat(200), insert(1), LONG).await;
    assert_eq!(outcome.event_type, Info, "{outcome:?}");
    expect_a_register(&mut cluster).await;
    assert_eq!(first_ok(&mut set, read_set()).await, json!([0]));
    assert!(cluster.monitor(0).digest(LONG).await.is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn server_without_a_quorum_gives_no_result() {
    let Some(cluster) = nomad(2) else { return };
    let mut set = cluster.client(ObjectKind::SetFull, 0);
    tokio::join!(
        expect_nothing_without_quorum(&cluster, "No cluster leader"),
        expect(&mut set, read_set(), Fail, "No cluster leader"),
    );
}

//! Consul.

use super::*;

fn consul(nodes: usize, edits: &[(&str, &str)]) -> Option<Cluster> {
    let mut cluster = Cluster::new("consul", nodes, 8500, edits)?;
    cluster.start(0);
    Some(cluster)
}

#[tokio::test(flavor = "multi_thread")]
async fn register_compares_and_survives_a_restart() {
    let Some(mut cluster) = consul(1, &[]) else { return };
    expect_a_register(&mut cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn server_without_a_quorum_gives_no_result_and_no_digest() {
    let Some(cluster) = consul(2, &[]) else { return };
    let mut monitor = cluster.monitor(0);
    let results = expect_nothing_without_quorum(&cluster, "No cluster leader");
    assert_eq!(tokio::join!(monitor.digest(LONG), results).0.ok(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn write_above_the_size_limit_is_not_ok_and_an_empty_store_has_a_digest() {
    let limit = (r#""ui": false"#, r#""limits": { "kv_max_value_size": 2 }"#);
    let Some(cluster) = consul(1, &[limit]) else { return };
    let mut client = cluster.client(ObjectKind::Register, 0);
    first_ok(&mut client, read()).await;
    expect(&mut client, Action::Write(100), Info, "status 413").await;
    let empty = cluster.monitor(0).digest(LONG).await.unwrap();
    first_ok(&mut client, Action::Write(1)).await;
    assert_ne!(cluster.monitor(0).digest(LONG).await.unwrap(), empty);
}

#[tokio::test(flavor = "multi_thread")]
async fn lock_stays_when_the_server_of_its_owner_is_deregistered() {
    let Some(mut cluster) = consul(1, &[]) else { return };
    first_ok(&mut cluster.client(ObjectKind::Register, 0), Action::Write(1)).await;
    let mut client = cluster.client(ObjectKind::Lock, 0);
    let acquire = |owner: &str| Action::Acquire(owner.into());
    assert_eq!(first_ok(&mut client, acquire("c0")).await, 1);
    cluster.send("PUT", "/v1/catalog/deregister", json!({ "Node": "n1" })).await;
    expect(&mut client, acquire("c1"), Fail, "somebody has it").await;
    expect(&mut client, Action::Release("c1".into()), Fail, "somebody else has it").await;
    cluster.restart_all();
    first_ok(&mut client, Action::Release("c0".into())).await;
    assert_eq!(first_ok(&mut client, acquire("c1")).await, 2);
}

//! etcd.

use faultline_spec::plan::{Lease, LeaseStep};

use super::*;
use crate::MemberChange;

fn etcd(nodes: usize, edits: &[(&str, &str)]) -> Option<Cluster> {
    let mut cluster = Cluster::new("etcd", nodes, 2379, edits)?;
    cluster.restart_all();
    Some(cluster)
}

fn lease(step: LeaseStep, owner: &str, seconds: u64) -> Action {
    Action::Lease(Lease { step, owner: owner.into(), ttl: Duration::from_secs(seconds) })
}

fn poll() -> Action {
    Action::Poll { from: json!(0) }
}

#[tokio::test(flavor = "multi_thread")]
async fn register_compares_and_survives_a_restart() {
    let Some(mut cluster) = etcd(1, &[]) else { return };
    expect_a_register(&mut cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn poll_that_etcd_rejects_is_no_end_of_the_log() {
    let Some(cluster) = etcd(1, &[]) else { return };
    let mut client = cluster.client(ObjectKind::Stream, 0);
    first_ok(&mut client, Action::Send(0)).await;
    assert_eq!(first_ok(&mut client, poll()).await[0][1], 0);
    let last = first_ok(&mut client, Action::Send(1)).await;
    cluster.send("POST", "/v3/kv/compaction", json!({ "revision": last[0] })).await;
    expect(&mut client, poll(), Fail, "").await;
    // With authentication, every request of the client gets an error at once.
    cluster.send("POST", "/v3/auth/user/add", json!({ "name": "root", "password": "x" })).await;
    cluster.send("POST", "/v3/auth/role/add", json!({ "name": "root" })).await;
    cluster.send("POST", "/v3/auth/user/grant", json!({ "user": "root", "role": "root" })).await;
    cluster.send("POST", "/v3/auth/enable", json!({})).await;
    expect(&mut client, poll(), Fail, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_lease_is_not_renewed_or_released() {
    let Some(cluster) = etcd(1, &[]) else { return };
    let mut client = cluster.client(ObjectKind::Lease, 0);
    first_ok(&mut cluster.client(ObjectKind::Register, 0), read()).await;
    expect(&mut client, lease(LeaseStep::Acquire, "first", 2), Success, "").await;
    let mut owner = 0;
    eventually(async || {
        owner += 1;
        let acquire = lease(LeaseStep::Acquire, &owner.to_string(), 600);
        client.perform(acquire, LONG).await.error.map_or(Ok(()), Err)
    })
    .await;
    expect(&mut client, lease(LeaseStep::Renew, "first", 2), Fail, "mismatch").await;
    expect(&mut client, lease(LeaseStep::Release, "first", 2), Fail, "mismatch").await;
    expect(&mut client, lease(LeaseStep::Renew, &owner.to_string(), 600), Success, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_ok_above_the_quota() {
    let quota = ("--logger=zap", "--quota-backend-bytes=1");
    let Some(cluster) = etcd(1, &[quota]) else { return };
    first_ok(&mut cluster.client(ObjectKind::Register, 0), read()).await;
    for (kind, action, expected) in [
        (ObjectKind::Register, Action::Cas { old: None, new: 1 }, Info),
        (ObjectKind::SetFull, insert(1), Info),
        (ObjectKind::Lock, Action::Acquire("c0".into()), Info),
        (ObjectKind::UniqueIds, Action::Generate, Info),
        (ObjectKind::Lease, lease(LeaseStep::Acquire, "c0", 2), Fail),
    ] {
        expect(&mut cluster.client(kind, 0), action, expected, "database space exceeded").await;
    }
    expect(&mut cluster.client(ObjectKind::Stream, 0), Action::Send(1), Info, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_member_serves_nothing_and_is_not_taken_for_its_successor() {
    let unchecked = ("--logger=zap", "--strict-reconfig-check=false");
    let Some(cluster) = etcd(3, &[unchecked]) else { return };
    let mut client = cluster.client(ObjectKind::Register, 2);
    first_ok(&mut client, Action::Write(1)).await;
    // A node that has missed the removal lists the old member, too.
    cluster.change(MemberChange::Add, 2).await.unwrap_err();
    eventually(async || cluster.change(MemberChange::Remove, 2).await).await;
    assert_ne!(client.perform(read(), SHORT).await.event_type, Success);
    assert_ne!(client.perform(Action::Write(2), SHORT).await.event_type, Success);
    eventually(async || cluster.change(MemberChange::Add, 2).await).await;
    let again = eventually(async || cluster.change(MemberChange::Add, 2).await).await;
    assert!(again.starts_with("is member"), "{again}");
}

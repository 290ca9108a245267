//! NATS JetStream.

use super::*;
use crate::MemberChange;

/// Gives the clients an account with a quota. A server that is full itself says so only once.
const QUOTA: (&str, &str) = (
    "accounts { ",
    "no_auth_user: client
      accounts {
        SMALL { jetstream: { max_file: 3KB }, users: [{ user: client, password: trial }] }
        ",
);

fn nats(edits: &[(&str, &str)]) -> Option<Cluster> {
    let mut cluster = Cluster::new("nats", 3, 4222, edits)?;
    cluster.restart_all();
    Some(cluster)
}

/// Adds messages until the server reports an error. Returns the values of those that were ok.
async fn fill(client: &mut Bed, add: fn(i64) -> Action) -> Vec<Value> {
    let mut added = Vec::new();
    let refusal = eventually(async || {
        loop {
            assert!(added.len() < 200, "3 KB cannot hold these messages: {added:?}");
            match client.perform(add(added.len() as i64), LONG).await {
                outcome if outcome.event_type == Success => added.push(outcome.value),
                outcome if format!("{:?}", outcome.error).contains("error 13: {") => {
                    return Ok(outcome);
                }
                outcome => return Err(outcome),
            }
        }
    });
    let refusal = refusal.await;
    assert_eq!(refusal.event_type, Info, "{refusal:?}");
    added
}

#[tokio::test(flavor = "multi_thread")]
async fn send_above_the_quota_is_not_ok() {
    let Some(cluster) = nats(&[QUOTA]) else { return };
    let sent = fill(&mut cluster.client(ObjectKind::Stream, 0), Action::Send).await;
    assert!(!sent.is_empty() && sent.iter().all(|sent| sent[0] != 0), "{sent:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn publish_above_the_quota_is_not_ok() {
    let Some(cluster) = nats(&[QUOTA]) else { return };
    let mut client = cluster.client(ObjectKind::Broker, 0);
    first_ok(&mut client, Action::Publish(0)).await;
    let delivery = first_ok(&mut client, Action::Receive(Consumer::Acknowledges)).await;
    assert_eq!(delivery[1], 0);
    expect(&mut client, Action::Ack(json!("no.such.delivery")), Fail, "503").await;
    fill(&mut client, Action::Publish).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_ok_without_a_quorum_and_nothing_is_missing_after_a_restart() {
    let Some(mut cluster) = nats(&[]) else { return };
    let mut client = cluster.client(ObjectKind::Register, 0);
    first_ok(&mut client, Action::Write(0)).await;
    expect(&mut client, Action::Cas { old: Some(1), new: 2 }, Fail, "no cas").await;
    cluster.kill(1);
    cluster.kill(2);
    let outcome = client.perform_on("other", Action::Write(1), LONG).await;
    assert_ne!(outcome.event_type, Success);
    cluster.restart_all();
    assert_eq!(first_ok(&mut client, read()).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_server_reports_no_missing_key() {
    let Some(cluster) = nats(&[]) else { return };
    let mut client = cluster.client(ObjectKind::Register, 2);
    first_ok(&mut client, Action::Write(0)).await;
    eventually(async || cluster.change(MemberChange::Remove, 2).await).await;
    assert_eq!(first_ok(&mut client, read()).await, 0);
}

//! Forces errors on the real servers of the built-in systems that speak HTTP or NATS, and compares
//! the outcomes that their system files and adapters record.

mod cluster;
mod consul;
mod etcd;
mod nats;
mod nomad;
mod seaweedfs;

use std::fmt::Debug;

use tokio::time::{Instant, sleep};

use self::cluster::Cluster;
use super::*;

/// How long a cluster may take to serve on an overloaded machine.
const START_LIMIT: Duration = Duration::from_secs(180);

/// Repeats something until it succeeds.
async fn eventually<T, E: Debug>(mut attempt: impl AsyncFnMut() -> Result<T, E>) -> T {
    let deadline = Instant::now() + START_LIMIT;
    loop {
        match attempt().await {
            Ok(value) => return value,
            Err(error) => assert!(Instant::now() < deadline, "{error:?}"),
        }
        sleep(Duration::from_millis(100)).await;
    }
}

/// Repeats an operation, and returns the value of the first attempt that is ok.
async fn first_ok(client: &mut Bed, action: Action) -> Value {
    eventually(async || match client.perform(action.clone(), LONG).await {
        outcome if outcome.event_type == Success => Ok(outcome.value),
        outcome => Err(outcome),
    })
    .await
}

/// Performs an operation, and expects its outcome and a part of its error.
async fn expect(client: &mut Bed, action: Action, event_type: EventType, error: &str) {
    let outcome = client.perform(action.clone(), LONG).await;
    let found = outcome.error.as_deref().unwrap_or_default();
    assert!(outcome.event_type == event_type && found.contains(error), "{action:?}: {outcome:?}");
}

/// Expects that 0 is a value, that `cas` compares, and that a restart never shows an empty
/// register.
async fn expect_a_register(cluster: &mut Cluster) {
    let mut client = cluster.client(ObjectKind::Register, 0);
    assert_eq!(first_ok(&mut client, read()).await, Value::Null);
    let cas = |old, new| Action::Cas { old, new };
    expect(&mut client, cas(Some(0), 1), Fail, "").await;
    first_ok(&mut client, cas(None, 0)).await;
    expect(&mut client, cas(None, 2), Fail, "").await;
    assert_eq!(first_ok(&mut client, read()).await, 0);
    first_ok(&mut client, cas(Some(0), 3)).await;
    expect(&mut client, cas(Some(0), 4), Fail, "").await;
    assert_eq!(first_ok(&mut client, read()).await, 3);
    first_ok(&mut client, Action::Write(0)).await;
    cluster.restart_all();
    assert_eq!(first_ok(&mut client, read()).await, 0);
}

/// Expects that the only running server of two, gives no result and does not lead.
async fn expect_nothing_without_quorum(cluster: &Cluster, error: &str) {
    let client = || cluster.client(ObjectKind::Register, 0);
    let mut reader = client();
    let mut writer = client();
    let mut swapper = client();
    let mut monitor = cluster.monitor(0);
    let (status, ..) = tokio::join!(
        monitor.status(LONG),
        expect(&mut reader, read(), Fail, error),
        expect(&mut writer, Action::Write(1), Info, error),
        expect(&mut swapper, Action::Cas { old: None, new: 1 }, Fail, "no revision"),
    );
    assert!(status.is_none_or(|status| !status.leads));
}

fn insert(element: i64) -> Action {
    Action::Insert { element, reports_change: false }
}

fn read_set() -> Action {
    Action::Read { missing: json!([]) }
}

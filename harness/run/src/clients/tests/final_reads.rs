//! The final reads of many keys, on a server that takes its time and may stop answering.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use checker::history::EventType;
use faultline_base::recorder::Recorder;
use faultline_spec::plan::{Action, Operation};
use faultline_systems::{Client, Outcome};
use serde_json::{Value, json};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::RAFT;
use super::bed::{lines_of_clients, workload};
use crate::clients::{ClientPool, Connect};

const KINDS: [&str; 4] = ["register", "lock", "stream", "pn-counter"];
const KEYS: usize = 300;
const LIMIT: Duration = Duration::from_secs(10);

/// Needs a second for each response.
#[derive(Clone, Copy)]
struct SlowServer {
    answers_until: Instant,
}

#[async_trait]
impl Client for SlowServer {
    async fn attempt(
        &mut self,
        _node: &str,
        operation: &Operation,
        _once: Option<u64>,
        _limit: Duration,
    ) -> Outcome {
        tokio::time::sleep(Duration::from_secs(1)).await;
        match operation.action {
            _ if Instant::now() > self.answers_until => {
                Outcome::error(EventType::Fail, operation, "no answer")
            }
            Action::Poll { .. } => Outcome::ok(json!([])),
            _ => Outcome::ok(json!(0)),
        }
    }
}

/// Returns the successes among the final reads, and how long all took on the paused clock.
async fn read_finally(kind: &str, answers_for: Duration) -> (Vec<Value>, Duration) {
    let mut workload = workload(RAFT, "kind: register, keys: 1");
    workload.workload = serde_json::from_value(json!({ "kind": kind, "keys": KEYS })).unwrap();
    let run = tempfile::tempdir().unwrap();
    let recorder = Arc::new(Recorder::create(&run.path().join("history.jsonl")).unwrap());
    let start = Instant::now();
    let server = SlowServer { answers_until: start + answers_for };
    let connect: Connect = Box::new(move |_| Box::new(server));
    let pool = ClientPool::new(recorder, connect, workload.system.node_names());
    let never = CancellationToken::new();
    if workload.workload.is_eventual() {
        pool.read_every_node(&workload, &pool.names, LIMIT, &never).await;
    } else {
        pool.finish(&workload, None, LIMIT, &never).await;
    }
    let mut lines = lines_of_clients(run.path());
    lines.retain(|line| line["type"] == "ok");
    (lines, start.elapsed())
}

fn count_distinct(lines: &[Value], field: &str) -> usize {
    BTreeSet::from_iter(lines.iter().map(|line| line[field].to_string())).len()
}

#[tokio::test(start_paused = true)]
async fn all_clients_read_for_as_long_as_reads_succeed() {
    for kind in KINDS {
        let (successes, _) = read_finally(kind, 1_000 * LIMIT).await;
        assert_eq!(count_distinct(&successes, "key"), KEYS, "{kind}");
        assert_eq!(count_distinct(&successes, "process"), 3, "{kind}");
    }
}

#[tokio::test(start_paused = true)]
async fn reads_end_when_the_server_stops_answering() {
    for kind in KINDS {
        let (successes, took) = read_finally(kind, 3 * LIMIT).await;
        assert!(count_distinct(&successes, "key") < KEYS, "{kind}");
        assert!((3 * LIMIT..6 * LIMIT).contains(&took), "{kind}: {took:?}");
    }
}

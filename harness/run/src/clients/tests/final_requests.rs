//! The final requests, on a slow server whose followers serve no reads.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use checker::history::{EventType, History};
use checker::timeline::final_requests::FinalRequests;
use faultline_base::recorder::Recorder;
use faultline_spec::plan::{Action, Operation};
use faultline_systems::{Client, Outcome};
use serde_json::json;
use tokio::time::Instant;

use super::RAFT;
use super::bed::workload;
use crate::clients::{ClientPool, Connect, ServingNode};

const VALUE: i64 = 7;
const LATENCY: Duration = Duration::from_secs(1);

struct Server;

#[async_trait]
impl Client for Server {
    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        _once: Option<u64>,
        _limit: Duration,
    ) -> Outcome {
        tokio::time::sleep(LATENCY).await;
        match operation.action {
            Action::Read { .. } if node == "n1" => Outcome::ok(json!(VALUE)),
            Action::Cas { old: Some(VALUE), .. } => Outcome::ok(operation.value()),
            _ => Outcome::error(EventType::Fail, operation, "try again"),
        }
    }
}

/// Sends the final requests after a `cas` on each of three keys. n2 owes these kinds itself.
async fn request_finally(owed: &[&str]) -> (FinalRequests, Duration) {
    let workload = workload(RAFT, "kind: register, keys: 3");
    let run = tempfile::tempdir().unwrap();
    let path = run.path().join("history.jsonl");
    let recorder = Arc::new(Recorder::create(&path).unwrap());
    let connect: Connect = Box::new(|_| Box::new(Server));
    let pool = ClientPool::new(recorder, connect, workload.system.node_names());
    for key in workload.workload.key_names() {
        pool.worked.note(&Operation { key: Some(key), action: Action::Cas { old: None, new: 1 } });
    }

    let node = |name: &str, kinds: &[&str]| ServingNode {
        name: name.into(),
        incarnation: 1,
        kinds: kinds.iter().map(|kind| kind.to_string()).collect(),
    };
    let start = Instant::now();
    pool.request_what_worked(&workload, &[node("n1", &[]), node("n2", owed)], 10 * LATENCY).await;
    assert!(pool.recorder.finish().is_none());
    (FinalRequests::of(&History::read(&path).unwrap()).unwrap(), start.elapsed())
}

#[tokio::test(start_paused = true)]
async fn clients_share_the_keys() {
    let (requests, took) = request_finally(&[]).await;
    assert_eq!((requests.served, took), (4, 4 * LATENCY));
}

#[tokio::test(start_paused = true)]
async fn node_that_serves_no_read_gets_its_cas_with_the_value_of_another() {
    let (requests, _) = request_finally(&["cas"]).await;
    assert_eq!((requests.served, requests.unserved.len()), (5, 0));
}

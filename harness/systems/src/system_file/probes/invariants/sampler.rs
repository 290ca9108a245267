//! Sends the request of `status` to each node, and records what the invariants make of it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use checker::nemesis::Note;
use faultline_base::recorder::{Line, Recorder};
use faultline_spec::template::Scope;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::status_log::StatusLog;
use super::tracker::{Response, Tracker};
use crate::system_file::clients::ClientContext;
use crate::system_file::file::SystemFile;
use crate::system_file::file::request::Asked;
use crate::system_file::file::status::StatusRules;
use crate::system_file::nodes::requester::{Requester, default_timeout};
use crate::system_file::probes::output::Output;

/// Samples the status of all nodes.
#[derive(Debug)]
pub struct Sampler {
    shared: Arc<Shared>,
    polls: JoinSet<()>,
}

#[derive(Debug)]
struct Shared {
    status: Asked<StatusRules>,
    pause: Duration,
    trackers: Mutex<Vec<Tracker>>,
    /// Knows which process of a node runs. None for an existing cluster.
    output: Option<Output>,
    recorder: Arc<Recorder>,
}

impl Sampler {
    /// Starts sampling, if the file has invariants.
    pub(crate) fn start(
        file: &SystemFile,
        context: &ClientContext,
        output: &Output,
        recorder: &Arc<Recorder>,
        least_pause: Duration,
    ) -> Option<Self> {
        let status = file.status.clone()?;
        let trackers =
            status.rules.invariants.iter().map(|(name, invariant)| Tracker::new(name, invariant));
        let trackers = Mutex::new(trackers.collect());
        let output = if file.is_existing_cluster() { None } else { Some(output.clone()) };
        let pause = status.pause(least_pause);
        let shared =
            Arc::new(Shared { status, pause, trackers, output, recorder: recorder.clone() });

        let nodes = context.scopes.iter().filter(|(node, _)| file.may_lead(node));
        let polls = nodes.map(|(node, scope)| {
            let peers = peers(file, context, node);
            let requester = Requester::new(context.launcher.clone());
            let log = StatusLog::create(context, node);
            shared.clone().poll(node.clone(), scope.clone(), peers, requester, log)
        });
        Some(Self { polls: polls.collect(), shared })
    }

    /// Stops sampling, and records how often each invariant was evaluated.
    pub async fn finish(mut self) {
        self.polls.shutdown().await;
        let trackers = self.shared.trackers();
        let totals: BTreeMap<_, _> =
            trackers.iter().map(|tracker| (&tracker.name, &tracker.totals)).collect();
        self.shared.recorder.record(Line::note(Note::Invariants, json!(totals)));
    }
}

/// Returns the scopes of the nodes that are `peer` in the samples of a node.
pub(super) fn peers(file: &SystemFile, context: &ClientContext, node: &str) -> Vec<Scope> {
    let peers = context.scopes.iter().filter(|(peer, _)| *peer != node && file.may_lead(peer));
    peers.map(|(_, scope)| scope.clone()).collect()
}

/// Returns the values of `peer`, with the addresses that the nodes have now.
pub(super) fn described(peers: &[Scope]) -> Vec<Value> {
    peers.iter().filter_map(|scope| scope.value("node")).collect()
}

impl Shared {
    /// Samples one node until the task is stopped. It has one request in flight, whose connection a
    /// timeout closes, so samples cannot overtake each other.
    async fn poll(
        self: Arc<Self>,
        node: String,
        scope: Scope,
        peers: Vec<Scope>,
        mut requester: Requester,
        mut log: StatusLog,
    ) {
        // Returns the incarnation that is ready. Nodes of an existing cluster are always in their
        // first.
        let running =
            || self.output.as_ref().map_or(Some(1), |output| output.ready_incarnation(&node));
        loop {
            if let Some(incarnation) = running() {
                let request = &self.status.request;
                let needs_body = true;
                match requester.ask_for(request, &scope, default_timeout(request), needs_body).await
                {
                    // The node stopped or restarted meanwhile, so either process may have
                    // responded.
                    _ if running() != Some(incarnation) => requester.disconnect(),
                    Ok(scope) => {
                        log.responded(&scope);
                        let node = &node;
                        let peers = &described(&peers);
                        let time = self.recorder.now().as_nanos() as u64;
                        self.observe(&Response { node, incarnation, time, scope, peers });
                    }
                    Err(error) => {
                        log.failed(&error.to_string());
                        for tracker in self.trackers().iter_mut() {
                            tracker.note_request_error(&error.to_string());
                        }
                    }
                }
            }
            tokio::time::sleep(self.pause).await;
        }
    }

    fn observe(&self, response: &Response<'_>) {
        let found: Vec<_> =
            self.trackers().iter_mut().flat_map(|tracker| tracker.observe(response)).collect();
        for counterexample in found {
            let line = Line::note(Note::InvariantViolated, json!(counterexample));
            self.recorder.record(Line { node: Some(response.node.into()), ..line });
        }
    }

    fn trackers(&self) -> MutexGuard<'_, Vec<Tracker>> {
        self.trackers.lock().expect("an evaluation does not panic")
    }
}

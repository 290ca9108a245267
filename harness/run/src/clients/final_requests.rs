//! Asks the healed system, on purpose, for all that has worked before.
//!
//! For example, one key of fifty rejects every write after a restart. The random clients may never
//! write it again. So after the final reads, new clients send each kind of operation that has
//! worked on each key, and to each node what it should serve. They repeat each until the limit.
//!
//! That limit begins anew whenever another request is served, because a slow system may just be
//! busy. Operations of a custom object that have a `when` or use `seen` are left out. Queues,
//! locks, streams and test commands have their own final phase instead.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use checker::history::operation_kind;
use checker::timeline::final_requests::{FinalRequests, Place, Unserved};
use faultline_base::recorder::{Line, Recorder};
use faultline_spec::objects::ObjectFile;
use faultline_spec::plan::{Action, Operation};
use faultline_spec::workload::Workload;
use faultline_systems::Outcome;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::drain::CLIENTS_MAX;
use super::driver::CONNECT_LIMIT;
use super::pool::ClientPool;
use super::runner::ClientProcess;
use super::worked::Examples;

/// The pause before a request is repeated.
const PAUSE: Duration = Duration::from_millis(100);
/// The values of writes begin this far above the initial ones, beyond all that clients have
/// written. They still fit into a column of 32 bits.
const VALUE_OFFSET: i64 = 1_000_000_000;

/// A node that should serve at the end of a run.
pub(crate) struct ServingNode {
    pub(crate) name: String,
    pub(crate) incarnation: u64,
    /// The kinds of operations that it must serve itself.
    pub(crate) kinds: Vec<String>,
}

struct Request {
    operation: Operation,
    place: Place,
}

/// What the clients of the final requests share.
struct Requests {
    recorder: Arc<Recorder>,
    limit: Duration,
    /// The nodes that may be asked.
    nodes: Vec<String>,
    keys: Vec<String>,
    object: Option<Arc<ObjectFile>>,
    next_value: AtomicI64,
    /// The requests of each key, which any node may serve. One client sends all those of a key, so
    /// that no other changes it between a request and its preparation.
    waiting: Mutex<VecDeque<Vec<Request>>>,
    result: Mutex<FinalRequests>,
}

impl ClientPool {
    /// Sends the final requests, and records what became of them. The likeliest leader comes first
    /// in `nodes`.
    pub(crate) async fn request_what_worked(
        &self,
        workload: &Workload,
        nodes: &[ServingNode],
        limit: Duration,
    ) {
        let examples = self.worked.examples(workload);
        if examples.keys.is_empty() && examples.kinds.is_empty() || nodes.is_empty() {
            return;
        }
        let clients = examples.keys.len().min(CLIENTS_MAX).min(workload.clients.count as usize);
        let requests = Arc::new(Requests {
            recorder: self.recorder.clone(),
            limit,
            nodes: nodes.iter().map(|node| node.name.clone()).collect(),
            keys: examples.keys.keys().cloned().collect(),
            object: workload.workload.custom.clone(),
            next_value: AtomicI64::new(workload.workload.greatest_initial() + VALUE_OFFSET),
            waiting: Mutex::new(of_keys(&examples)),
            result: Mutex::default(),
        });

        let mut tasks = JoinSet::new();
        for index in 0..clients {
            tasks.spawn(requests.clone().take_turns(ClientProcess::new(self, index, workload, 0)));
        }
        tasks.join_all().await;

        // These use the same keys, so they come afterwards.
        if requests.result().unserved.is_empty() {
            requests.waiting.lock().expect("no client panics").push_back(of_kinds(&examples));
            requests.clone().take_turns(ClientProcess::new(self, 0, workload, 0)).await;
        }

        // If no node serves something, that says nothing about each of them.
        if requests.result().unserved.is_empty() {
            let mut tasks = JoinSet::new();
            for (index, node) in nodes.iter().enumerate().filter(|(_, it)| !it.kinds.is_empty()) {
                let client = ClientProcess::new(self, index, workload, 0);
                tasks.spawn(requests.clone().ask_node(client, of_node(node, &examples)));
            }
            tasks.join_all().await;
        }
        let value = json!(*requests.result());
        self.recorder.record(Line::nemesis(FinalRequests::F, value));
    }
}

fn of_keys(examples: &Examples) -> VecDeque<Vec<Request>> {
    let mut requests = VecDeque::<Vec<_>>::new();
    for (key, usages) in &examples.keys {
        let place = Place::Key { key: key.clone() };
        let operations = usages.values().cloned();
        let of_key = operations.map(|operation| Request { operation, place: place.clone() });
        requests.push_back(of_key.collect());
    }
    requests
}

fn of_kinds(examples: &Examples) -> Vec<Request> {
    let operations = examples.kinds.values().cloned();
    operations.map(|operation| Request { operation, place: Place::Anywhere }).collect()
}

fn of_node(node: &ServingNode, examples: &Examples) -> Vec<Request> {
    let place = Place::Node { node: node.name.clone(), incarnation: node.incarnation };
    let owed = node.kinds.iter().filter_map(|kind| examples.kinds.get(kind.as_str()));
    owed.map(|operation| Request { operation: operation.clone(), place: place.clone() }).collect()
}

/// Returns what must precede an action so that it has to change the data. An empty account refuses
/// to pay, and a register refuses a wrong old value, even if they are read-only.
fn preparation(action: &Action) -> Option<Action> {
    match *action {
        Action::Transfer { from, to, amount } => {
            Some(Action::Transfer { from: to, to: from, amount })
        }
        Action::Cas { .. } => Some(Action::Read { missing: Value::Null }),
        Action::Remove(element) => Some(Action::Insert { element, reports_change: true }),
        _ => None,
    }
}

impl Requests {
    /// Works through the waiting requests. One that is never served decides the verdict, so the
    /// others are dropped then.
    async fn take_turns(self: Arc<Self>, mut client: ClientProcess) {
        let mut nodes = self.nodes.clone();
        for request in std::iter::from_fn(|| self.next()).flatten() {
            if !self.repeat(&mut client, &mut nodes, request).await {
                return self.waiting.lock().expect("no client panics").clear();
            }
        }
    }

    async fn ask_node(self: Arc<Self>, mut client: ClientProcess, requests: Vec<Request>) {
        for request in requests {
            let Place::Node { node, .. } = &request.place else { continue };
            if !self.repeat(&mut client, &mut [node.clone()], request).await {
                return;
            }
        }
    }

    /// Sends a request to each node in turn until one serves it, and leaves that one first. Gives
    /// up when all have failed once more after the limit. Returns whether it was served.
    async fn repeat(
        &self,
        client: &mut ClientProcess,
        nodes: &mut [String],
        request: Request,
    ) -> bool {
        // The time in which an adapter starts is not the system's.
        client.turn_to(Some(&nodes[0]));
        let _ = tokio::time::timeout(CONNECT_LIMIT, client.connect_to_target()).await;

        let from = self.recorder.now();
        let mut deadline = self.recorder.slow.deadline(self.limit);
        let mut served = self.result().served;
        let mut errors = BTreeMap::<String, u64>::new();
        for round in 0.. {
            // A slow system may refuse this request only because it is busy with the others.
            if self.result().served > served {
                served = self.result().served;
                deadline = self.recorder.slow.deadline(self.limit);
            }
            let is_last = deadline.has_passed();
            for _ in 0..nodes.len() {
                let outcome = self.attempt(client, &nodes[0], &request, round).await;
                if outcome.is_served() {
                    self.result().served += 1;
                    return true;
                }
                *errors.entry(outcome.error.unwrap_or_default()).or_default() += 1;
                nodes.rotate_left(1);
            }
            if is_last {
                break;
            }
            tokio::time::sleep(PAUSE).await;
        }
        let unserved = self.unserved(request, from, errors);
        self.result().unserved.push(unserved);
        false
    }

    async fn attempt(
        &self,
        client: &mut ClientProcess,
        node: &str,
        request: &Request,
        round: usize,
    ) -> Outcome {
        let mut operation = request.operation.clone();
        // One key that fails must not stand for a whole kind or node.
        let is_about_key = matches!(request.place, Place::Key { .. });
        if !is_about_key && round > 0 && operation.key.is_some() && !self.keys.is_empty() {
            operation.key = Some(self.keys[round % self.keys.len()].clone());
        }
        self.renew(&mut operation);
        if let Some(action) = preparation(&operation.action) {
            let preparation = Operation { key: operation.key.clone(), action };
            self.prepare(client, node, &preparation, &request.place).await;
        }
        client.turn_to(Some(node));
        client.attempt_unrecorded(operation).await
    }

    /// A node may serve a `cas` but no read. If only this node is asked, others stand in for it.
    async fn prepare(
        &self,
        client: &mut ClientProcess,
        node: &str,
        preparation: &Operation,
        place: &Place,
    ) {
        let is_for_node = matches!(place, Place::Node { .. });
        let others = self.nodes.iter().filter(|other| is_for_node && *other != node);
        for node in [node].into_iter().chain(others.map(String::as_str)) {
            client.turn_to(Some(node));
            if client.attempt_unrecorded(preparation.clone()).await.is_served() {
                return;
            }
        }
    }

    /// Gives an operation a value that none had before. A unique index may refuse an old one, and a
    /// read-only set has no need to.
    fn renew(&self, operation: &mut Operation) {
        if let Some((_, written)) = operation.written_mut() {
            *written = self.new_value();
            return;
        }
        match (&mut operation.action, &self.object) {
            (Action::Cas { new: value, .. }, _)
            | (Action::Insert { element: value, .. } | Action::Remove(value), _) => {
                *value = self.new_value();
            }
            (Action::Call { f, argument }, Some(object)) => {
                object.renew(f, argument, &mut || self.new_value());
            }
            _ => {}
        }
    }

    fn new_value(&self) -> i64 {
        self.next_value.fetch_add(1, Ordering::Relaxed)
    }

    fn unserved(
        &self,
        request: Request,
        from: Duration,
        errors: BTreeMap<String, u64>,
    ) -> Unserved {
        let attempts = errors.values().sum();
        let commonest = errors.into_iter().max_by_key(|(_, count)| *count);
        Unserved {
            kind: operation_kind(request.operation.f(), &request.operation.value()).into(),
            place: request.place,
            from: from.as_nanos() as u64,
            to: self.recorder.now().as_nanos() as u64,
            attempts,
            error: commonest.map(|(error, _)| error).unwrap_or_default(),
        }
    }

    fn next(&self) -> Option<Vec<Request>> {
        self.waiting.lock().expect("no client panics").pop_front()
    }

    fn result(&self) -> std::sync::MutexGuard<'_, FinalRequests> {
        self.result.lock().expect("no client panics")
    }
}

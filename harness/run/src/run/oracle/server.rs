//! A register store that does what its script says, and logs each request.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use checker::history::Cause;
use faultline_base::recorder::Recorder;
use faultline_spec::plan::{Action, Operation};
use faultline_systems::{Client, Launch, Monitor, NodeStart, Operator, Outcome, Status, System};
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::script::{Behaviour, Cluster, FOREVER, Fault, Kinds, Millis, Script};

/// How long after the loss of the leader another node leads.
pub(super) const ELECTION: Millis = 200;
/// How long a healthy node takes to respond.
const LATENCY: Millis = 2;

#[derive(Clone, Debug)]
pub(super) struct Server {
    script: Arc<Script>,
    recorder: Arc<Recorder>,
    registers: Arc<Mutex<BTreeMap<Option<String>, Value>>>,
    log: Arc<Mutex<Log>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    /// The requests to nodes that would serve them without the trouble, in order.
    pub(super) requests: Vec<Request>,
    /// When the last request of some kinds ended, at any node.
    pub(super) last_ends: BTreeMap<Kinds, Millis>,
    /// The kinds for which a client got a result.
    pub(super) served: BTreeSet<Kinds>,
}

#[derive(Clone, Debug)]
pub(super) struct Request {
    /// From its arrival until its response, or until its client gave up.
    pub(super) time: Range<Millis>,
    pub(super) node: String,
    pub(super) kind: Kinds,
    /// Whether the trouble is about such requests, at whatever time.
    pub(super) is_exposed: bool,
    /// Whether it was sent earlier, while its node was paused.
    pub(super) was_held: bool,
    /// Whether it went to a deposed leader.
    pub(super) is_forwarded: bool,
}

enum Response {
    Success,
    Error(&'static str),
    NoConnection,
}

impl Server {
    pub(super) fn new(script: &Script, recorder: Arc<Recorder>) -> Self {
        let script = Arc::new(script.clone());
        Self { script, recorder, registers: Arc::default(), log: Arc::default() }
    }

    pub(super) fn log(&self) -> Log {
        self.log.lock().unwrap().clone()
    }

    fn now(&self) -> Millis {
        self.recorder.now().as_millis() as Millis
    }

    fn active_fault(&self, node: &str) -> Option<&Fault> {
        self.script.faults.iter().find(|it| it.node == node && it.time.contains(&self.now()))
    }

    /// Returns the leader with its term. n1 leads until a fault stops it.
    fn leader(&self) -> (&'static str, u64) {
        let first = &self.script.faults[0];
        let is_deposed = first.node == "n1" && self.now() >= first.time.start + ELECTION;
        if is_deposed { ("n2", 2) } else { ("n1", 1) }
    }

    fn serves(&self, node: &str) -> bool {
        let Cluster::Led { forwards } = self.script.cluster else { return true };
        let (leader, _) = self.leader();
        node == leader || node == "n1" && self.now() < self.script.faults[0].time.end + forwards
    }

    /// Returns the response to a request for which a client can `wait`, and how long it takes.
    fn respond(
        &self,
        node: &str,
        operation: &Operation,
        wait: &Range<Millis>,
    ) -> (Response, Millis) {
        let now = self.now();
        if self.active_fault(node).is_some() {
            return (Response::NoConnection, 1);
        }
        if !self.serves(node) {
            return (Response::Error("not the leader"), LATENCY);
        }

        let trouble = &self.script.trouble;
        let kind = kind_of(operation);
        let is_exposed = trouble.kinds.includes(kind)
            && trouble.key.is_none_or(|key| operation.key.as_deref() == Some(key))
            && trouble.node.is_none_or(|troubled| troubled == node);
        let (response, delay) = if is_exposed && trouble.time.contains(&now) {
            self.misbehave()
        } else {
            (Response::Success, LATENCY)
        };
        let time = now..wait.end.min(now + delay);
        let was_held = wait.start < now;
        let (leader, _) = self.leader();
        let is_forwarded = matches!(self.script.cluster, Cluster::Led { .. }) && node != leader;
        let request = Request { time, node: node.into(), kind, is_exposed, was_held, is_forwarded };
        self.log.lock().unwrap().requests.push(request);
        (response, delay)
    }

    fn misbehave(&self) -> (Response, Millis) {
        let Script { trouble, faults, clients, .. } = &*self.script;
        match trouble.behaviour {
            Behaviour::Hang => (Response::Success, trouble.time.end - self.now()),
            Behaviour::Drop => (Response::Success, FOREVER),
            Behaviour::Refuse(delay) => (Response::Error("out of order"), delay),
            Behaviour::Slow(delay) => (Response::Success, delay),
            Behaviour::Decline => {
                let ended = faults.iter().filter(|fault| fault.time.end <= self.now()).count();
                let at_full_rate = 1e3 * clients.count as f64 / clients.rate as f64;
                (Response::Success, (at_full_rate / 0.6_f64.powi(ended as i32)) as Millis)
            }
        }
    }

    fn apply(&self, operation: &Operation) -> Value {
        self.log.lock().unwrap().served.insert(kind_of(operation));
        let mut registers = self.registers.lock().unwrap();
        let register = registers.entry(operation.key.clone()).or_default();
        if kind_of(operation) == Kinds::Writes {
            *register = operation.value();
        }
        register.clone()
    }
}

#[async_trait]
impl Client for Server {
    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        _once: Option<u64>,
        limit: Duration,
    ) -> Outcome {
        let wait = self.now()..self.now() + limit.as_millis() as Millis;
        let exchange = async {
            if let Some(pause) = self.active_fault(node).filter(|fault| fault.is_pause) {
                sleep(Duration::from_millis(pause.time.end - self.now())).await;
            }
            let (response, delay) = self.respond(node, operation, &wait);
            sleep(Duration::from_millis(delay)).await;
            response
        };
        let response = timeout(limit, exchange).await;
        let ends = [Kinds::All, kind_of(operation)].map(|kinds| (kinds, self.now()));
        self.log.lock().unwrap().last_ends.extend(ends);
        let Ok(response) = response else {
            return Outcome::no_response(operation, Cause::Timeout, "timed out");
        };
        match response {
            Response::Success => Outcome::ok(self.apply(operation)),
            Response::Error(error) => Outcome::refused(operation, error),
            Response::NoConnection => Outcome::no_response(operation, Cause::NotSent, "not sent"),
        }
    }
}

struct LeaderProbe {
    server: Server,
    node: String,
}

#[async_trait]
impl Monitor for LeaderProbe {
    async fn status(&mut self, _limit: Duration) -> Option<Status> {
        if self.server.active_fault(&self.node).is_some() {
            return None;
        }
        let (leader, term) = self.server.leader();
        Some(Status { term: Some(term), leads: self.node == leader, ..Status::default() })
    }
}

#[async_trait]
impl System for Server {
    async fn launch(&self, _start: NodeStart<'_>) -> anyhow::Result<Launch> {
        anyhow::bail!("the model has no processes")
    }

    fn printed(&self, _node: &str, _incarnation: u64, _line: &[u8]) -> bool {
        false
    }

    async fn ready(&self, _node: &str, _incarnation: u64) -> Result<(), String> {
        Ok(())
    }

    fn ready_limit(&self) -> Duration {
        Duration::ZERO
    }

    fn ready_hint(&self) -> String {
        String::new()
    }

    fn stopped(&self, _node: &str) {}

    fn client(&self, _number: usize) -> Box<dyn Client> {
        Box::new(self.clone())
    }

    fn monitor(&self, node: &str) -> Box<dyn Monitor> {
        Box::new(LeaderProbe { server: self.clone(), node: node.into() })
    }

    fn operator(&self) -> Option<Box<dyn Operator>> {
        None
    }
}

pub(super) fn kind_of(operation: &Operation) -> Kinds {
    if matches!(operation.action, Action::Write(_)) { Kinds::Writes } else { Kinds::Reads }
}

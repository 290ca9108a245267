//! A server with the flaws of its script. The simulated reference node does all the rest.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use checker::history::Cause;
use faultline_base::recorder::Recorder;
use faultline_spec::plan::Operation;
use faultline_systems::{Client, Launch, Monitor, NodeStart, Operator, Outcome, Status, System};
use tokio::time::{Instant, sleep};

use super::script::{Behaviour, Cluster, Script};
use crate::run::oracle::script::Millis;
use crate::run::oracle::server::kind_of;

const SLOWNESS: Duration = Duration::from_millis(500);

#[derive(Clone, Debug)]
pub(in crate::run) struct Flaws(Arc<State>);

#[derive(Debug)]
struct State {
    script: Script,
    /// When the first request came.
    start: OnceLock<Instant>,
    /// When the first request came after a fault had begun.
    first_fault: OnceLock<Instant>,
    /// How many requests of the kind that the damage meets succeeded, before it and before faults.
    served_before_damage: AtomicU64,
    served_before_faults: AtomicU64,
    damaged: AtomicU64,
}

#[derive(Clone, Debug)]
struct Server {
    state: Arc<State>,
    correct: Arc<dyn System>,
    recorder: Arc<Recorder>,
}

struct Connection {
    server: Server,
    correct: Box<dyn Client>,
}

/// Shows only what the probe of a system file would.
struct Probe {
    correct: Box<dyn Monitor>,
    has_leaders: bool,
}

impl Flaws {
    pub(super) fn new(script: &Script) -> Self {
        Self(Arc::new(State {
            script: script.clone(),
            start: OnceLock::new(),
            first_fault: OnceLock::new(),
            served_before_damage: 0.into(),
            served_before_faults: 0.into(),
            damaged: 0.into(),
        }))
    }

    pub(in crate::run) fn give_to(
        &self,
        correct: Arc<dyn System>,
        recorder: &Arc<Recorder>,
    ) -> Arc<dyn System> {
        Arc::new(Server { state: self.0.clone(), correct, recorder: recorder.clone() })
    }

    pub(super) fn served_before_damage(&self) -> u64 {
        self.0.served_before_damage.load(Ordering::Relaxed)
    }

    pub(super) fn served_before_faults(&self) -> u64 {
        self.0.served_before_faults.load(Ordering::Relaxed)
    }
}

impl Server {
    fn is_exposed(&self, node: &str, operation: &Operation) -> bool {
        self.state.script.damage.as_ref().is_some_and(|damage| {
            damage.kinds.includes(kind_of(operation))
                && damage.key.as_ref().is_none_or(|key| operation.key.as_ref() == Some(key))
                && damage.node.is_none_or(|damaged| damaged == node)
        })
    }

    /// Returns what goes wrong with a request that arrives now.
    fn behaviour(&self, node: &str, operation: &Operation) -> Option<Behaviour> {
        let State { script, start, first_fault, .. } = &*self.state;
        let now = millis_since(start);
        if let Some((_, behaviour)) = script.outages.iter().find(|(time, _)| time.contains(&now)) {
            return Some(*behaviour);
        }
        self.recorder.first_fault()?;
        let damage = script.damage.as_ref()?;
        let has_begun =
            millis_since(first_fault) >= damage.after || self.recorder.phase() != "drive";
        if has_begun && self.is_exposed(node, operation) { Some(damage.behaviour) } else { None }
    }
}

/// Starts this clock at its first use.
fn millis_since(clock: &OnceLock<Instant>) -> Millis {
    clock.get_or_init(Instant::now).elapsed().as_millis() as Millis
}

impl Connection {
    async fn serve(&mut self, node: &str, operation: &Operation, limit: Duration) -> Outcome {
        let began = Instant::now();
        let mut outcome = self.correct.attempt(node, operation, None, limit).await;
        if let Some(leader) = outcome.leader.take()
            && self.server.state.script.cluster == Cluster::Peers
            && !outcome.is_served()
        {
            let left = limit.saturating_sub(began.elapsed());
            outcome = self.correct.attempt(&leader, operation, None, left).await;
        }
        Outcome { leader: None, ..outcome }
    }
}

#[async_trait]
impl Client for Connection {
    async fn attempt(
        &mut self,
        node: &str,
        operation: &Operation,
        _once: Option<u64>,
        mut limit: Duration,
    ) -> Outcome {
        let state = self.server.state.clone();
        let behaviour = self.server.behaviour(node, operation);
        match behaviour {
            Some(Behaviour::Hang) => {
                sleep(limit).await;
                return Outcome::no_response(operation, Cause::Timeout, "timed out");
            }
            Some(Behaviour::RefuseHalf)
                if state.damaged.fetch_add(1, Ordering::Relaxed).is_multiple_of(2) => {}
            Some(Behaviour::Refuse | Behaviour::RefuseHalf) => {
                sleep(Duration::from_millis(2)).await;
                return Outcome::refused(operation, "out of order");
            }
            Some(Behaviour::Slow) => {
                sleep(SLOWNESS).await;
                limit = limit.saturating_sub(SLOWNESS);
            }
            None => {}
        }
        let outcome = self.serve(node, operation, limit).await;
        if outcome.is_served() && self.server.is_exposed(node, operation) {
            let is_before_faults = self.server.recorder.first_fault().is_none();
            state.served_before_damage.fetch_add(behaviour.is_none().into(), Ordering::Relaxed);
            state.served_before_faults.fetch_add(is_before_faults.into(), Ordering::Relaxed);
        }
        outcome
    }
}

#[async_trait]
impl Monitor for Probe {
    async fn status(&mut self, limit: Duration) -> Option<Status> {
        let Status { term, leads, .. } = self.correct.status(limit).await?;
        let status = Status::default();
        Some(if self.has_leaders { Status { term, leads, ..status } } else { status })
    }
}

#[async_trait]
impl System for Server {
    async fn launch(&self, start: NodeStart<'_>) -> anyhow::Result<Launch> {
        self.correct.launch(start).await
    }

    fn printed(&self, _node: &str, _incarnation: u64, _line: &[u8]) -> bool {
        false
    }

    async fn ready(&self, node: &str, incarnation: u64) -> Result<(), String> {
        self.correct.ready(node, incarnation).await
    }

    fn ready_limit(&self) -> Duration {
        self.correct.ready_limit()
    }

    fn ready_hint(&self) -> String {
        String::new()
    }

    fn stopped(&self, _node: &str) {}

    fn client(&self, number: usize) -> Box<dyn Client> {
        Box::new(Connection { server: self.clone(), correct: self.correct.client(number) })
    }

    fn monitor(&self, node: &str) -> Box<dyn Monitor> {
        Box::new(Probe { correct: self.correct.monitor(node), has_leaders: self.has_leaders() })
    }

    fn follows_node_contract(&self) -> bool {
        false
    }

    fn has_leaders(&self) -> bool {
        self.state.script.cluster == Cluster::Led
    }

    fn operator(&self) -> Option<Box<dyn Operator>> {
        None
    }
}

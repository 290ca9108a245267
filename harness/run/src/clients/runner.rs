//! A client process: performs operations one at a time, retries where that is safe, and records
//! invocations and completions.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use checker::history::{Cause, EventType, Process};
use faultline_base::random::{Random, stream};
use faultline_base::recorder::{Line, Recorder};
use faultline_spec::plan::{Action, Operation, SessionAction};
use faultline_spec::workload::{Routing, Workload};
use faultline_systems::{Client, ClosedNodes, Ending, Outcome, Reconnected};
use tokio::time::Instant;

use super::acknowledged::Acknowledged;
use super::consumer::Forgotten;
use super::exchanges::Exchanges;
use super::leases::Leases;
use super::memory::Memory;
use super::pool::ClientPool;
use super::recent_writes::RecentWrites;
use super::router::Router;
use super::steering::{Steering, is_among};
use super::undelivered::Undelivered;
use super::worked::Worked;

/// Pause before a retry. A cluster without a leader refuses at once.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// The error of an operation for which the router has no node.
const NO_LEADER: &str = "not sent: no node is the leader according to `leader` in the system file";

/// A client process.
pub struct ClientProcess {
    pub(super) routing: Routing,
    recorder: Arc<Recorder>,
    client: Box<dyn Client>,
    timeout: Duration,
    pub(super) retry_for: Option<Duration>,
    nodes: Vec<String>,
    closed_nodes: ClosedNodes,
    /// The indexes of the nodes that take clients.
    open: Vec<usize>,
    /// Index of the node for the next attempt.
    target: usize,
    /// The indexes of the nodes that it has asked.
    used: BTreeSet<usize>,
    /// Index of the client's own node.
    home: usize,
    /// Index of the node that led last, as far as the client knows.
    leader: usize,
    router: Option<Router>,
    /// Whether the leader served the last operation that it got.
    is_served: bool,
    /// Whether the router has no node for the next attempt.
    lacks_leader: bool,
    reroute_after: Option<Duration>,
    /// When the first of the operations ended that were not served since.
    unserved_since: Option<Instant>,
    /// The number of the client, which does not change.
    pub(super) index: usize,
    /// The fraction of reads that go to what another client has just changed.
    read_after_write: f64,
    recent_writes: Arc<RecentWrites>,
    /// Whether it commits how far it polled.
    pub(super) commits: bool,
    /// Whether it may have several sends in flight.
    pipelines: bool,
    /// Missing if the final reads wait for nothing.
    pub(super) acknowledged: Option<Arc<Acknowledged>>,
    pub(super) undelivered: Arc<Undelivered>,
    /// The deliveries that it has not acknowledged on purpose, since it last crashed.
    pub(super) forgotten: VecDeque<Forgotten>,
    exchanges: Arc<Exchanges>,
    worked: Arc<Worked>,
    /// Present if there are fewer clients than nodes, so that none may be pinned to the leader.
    pub(super) steering: Option<Arc<Steering>>,
    /// The object to which the next operation was sent, because another client has changed it.
    follows: Option<String>,
    /// Whether the current operation is one that no other client may follow or repeat.
    is_apart: bool,
    random: Random,
    /// Process number in the history. A new one is taken after every *info*.
    process: u64,
    /// The process numbers for operations that share a request.
    side_processes: Vec<u64>,
    next_process: Arc<AtomicU64>,
    memory: Memory,
    leases: Leases,
    /// Number of the next operation that is retried.
    next_number: u64,
}

impl ClientProcess {
    pub(super) fn new(pool: &ClientPool, index: usize, workload: &Workload, seed: u64) -> Self {
        let nodes = pool.names.clone();
        let work = &workload.workload;
        let may_lag = work.is_eventual() || work.kind.profile().is_log;
        let mut process = Self {
            recorder: pool.recorder.clone(),
            client: (pool.connect)(index),
            routing: workload.routing(),
            timeout: workload.clients.timeout,
            retry_for: workload.clients.retry_for,
            closed_nodes: pool.membership.closed_nodes(),
            open: (0..nodes.len()).collect(),
            target: index % nodes.len(),
            used: BTreeSet::new(),
            home: index % nodes.len(),
            leader: index % nodes.len(),
            router: pool.router.clone(),
            is_served: false,
            lacks_leader: false,
            reroute_after: workload.clients.reroute_after,
            unserved_since: None,
            index,
            read_after_write: workload.clients.read_after_write,
            recent_writes: pool.recent_writes.clone(),
            commits: work.commits,
            pipelines: work.in_flight.is_some(),
            acknowledged: may_lag.then(|| pool.acknowledged.clone()),
            undelivered: pool.undelivered.clone(),
            forgotten: VecDeque::new(),
            exchanges: pool.exchanges.clone(),
            worked: pool.worked.clone(),
            steering: None,
            nodes,
            random: stream(seed, &format!("routing {index}")),
            process: pool.next_process.fetch_add(1, Ordering::Relaxed),
            side_processes: Vec::new(),
            next_process: pool.next_process.clone(),
            follows: None,
            is_apart: false,
            memory: Memory::new(workload),
            leases: Leases::new(workload.provokes_refusals()),
            next_number: 0,
        };
        process.find_home();
        process
    }

    /// Spreads the clients evenly over the members, if those have changed. Returns whether this
    /// client has another node now.
    fn find_home(&mut self) -> bool {
        let Some(closed) = self.closed_nodes.changed() else { return false };
        let open = (0..self.nodes.len()).filter(|node| !closed.contains(&self.nodes[*node]));
        let open = Vec::from_iter(open);
        if open.is_empty() {
            return false;
        }
        self.open = open;
        let own = self.index % self.nodes.len();
        let home =
            if self.open.contains(&own) { own } else { self.open[self.index % self.open.len()] };
        let has_moved = std::mem::replace(&mut self.home, home) != home;
        if has_moved && self.routing == Routing::Pinned || !self.open.contains(&self.target) {
            self.target = home;
        }
        if !self.open.contains(&self.leader) {
            self.leader = home;
        }
        has_moved
    }

    /// Returns the node after this one that takes clients.
    fn node_after(&self, node: usize) -> usize {
        self.open.iter().copied().find(|open| *open > node).unwrap_or(self.open[0])
    }

    /// Connects to the first node, where that takes long.
    pub(super) async fn connect(&mut self) {
        if self.routing == Routing::Leader {
            self.route();
        }
        self.connect_to_target().await;
    }

    pub(super) async fn connect_to_target(&mut self) {
        self.client.connect(&self.nodes[self.target]).await;
    }

    /// Makes the next operation use a new connection.
    pub(super) async fn reconnect(&mut self) {
        match self.client.reconnect(&self.nodes[self.target], self.timeout).await {
            Reconnected::SameProcess => {}
            Reconnected::NewProcess => self.process = self.new_process(),
        }
    }

    /// Sends an operation to the target once, outside the history.
    pub(super) async fn attempt_unrecorded(&mut self, mut operation: Operation) -> Outcome {
        self.memory.fill_in(&mut operation);
        let node = &self.nodes[self.target];
        let outcome = self.client.attempt(node, &operation, None, self.timeout).await;
        self.memory.learn(&operation, &outcome);
        outcome
    }

    /// Lists the nodes that it has asked.
    pub(super) fn used_nodes(&self) -> Vec<String> {
        self.used.iter().map(|node| self.nodes[*node].clone()).collect()
    }

    /// Returns the node for the next attempt.
    pub(super) fn target(&self) -> &str {
        &self.nodes[self.target]
    }

    /// Makes a node the next one to be asked.
    pub(super) fn turn_to(&mut self, node: Option<&str>) {
        let known = self.nodes.iter().position(|known| Some(known.as_str()) == node);
        self.target = known.unwrap_or(self.target);
    }

    /// Completes an operation by what the client knows, performs it, and records its invocation
    /// and completion.
    pub(super) async fn perform(&mut self, mut operation: Operation) -> Outcome {
        self.memory.fill_in(&mut operation);
        if let (Action::Lease(lease), Some(key)) = (&mut operation.action, &operation.key) {
            self.leases.fill_in(self.process, key, lease);
        }
        self.perform_as_is(operation).await
    }

    /// Performs and records an operation that is complete.
    pub(super) async fn perform_as_is(&mut self, operation: Operation) -> Outcome {
        self.perform_and_revise(&operation, std::convert::identity).await
    }

    /// Performs and records an operation on old data, which no other client may overwrite.
    pub(super) async fn perform_apart(&mut self, operation: Operation) -> Outcome {
        self.is_apart = true;
        let outcome = self.perform_as_is(operation).await;
        self.is_apart = false;
        outcome
    }

    /// Performs an operation that is complete, and records what `revise` makes of its outcome.
    pub(super) async fn perform_and_revise(
        &mut self,
        operation: &Operation,
        revise: impl FnOnce(Outcome) -> Outcome,
    ) -> Outcome {
        let target = self.choose_node(operation);
        self.record(self.process, operation, None);
        let outcome = match self.retry_for {
            None => self.attempt(operation, None).await,
            Some(limit) => self.perform_with_retries(operation, Instant::now() + limit).await,
        };
        let outcome = revise(outcome);
        self.process = self.complete(self.process, operation, &outcome);
        self.choose_next_node(target, operation, &outcome);
        outcome
    }

    /// Performs sends in order, without waiting for the response to one before the next.
    pub(super) async fn send_in_pipeline(&mut self, mut sends: Vec<Operation>) {
        let outcomes = self.perform_together(&mut sends).await;
        // The adapter may have ended, and with it the consumer of the main process.
        if outcomes.iter().any(|outcome| outcome.event_type == EventType::Info) {
            self.process = self.new_process();
        }
    }

    /// Performs several operations of one kind at once. They overlap, so each needs a process of
    /// its own.
    pub(super) async fn perform_together(&mut self, operations: &mut [Operation]) -> Vec<Outcome> {
        operations.iter_mut().for_each(|operation| self.memory.fill_in(operation));
        let Some(first) = operations.first() else { return Vec::new() };
        let target = self.choose_node(first);
        while self.side_processes.len() < operations.len() {
            self.side_processes.push(self.new_process());
        }
        for (process, operation) in self.side_processes.iter().zip(&*operations) {
            self.record(*process, operation, None);
        }

        let node = &self.nodes[target];
        let outcomes = if self.lacks_leader {
            operations.iter().map(unsent).collect()
        } else {
            let attempt = self.client.attempt_together(node, operations, self.timeout);
            self.recorder.calls.perform(&self.side_processes[..operations.len()], attempt).await
        };

        for (place, (operation, outcome)) in operations.iter().zip(&outcomes).enumerate() {
            let process = self.side_processes[place];
            self.side_processes[place] = self.complete(process, operation, outcome);
        }
        self.choose_next_node(target, first, &outcomes[0]);
        outcomes
    }

    /// Records and remembers an outcome. Returns the number under which the process goes on.
    fn complete(&mut self, process: u64, operation: &Operation, outcome: &Outcome) -> u64 {
        self.record(process, operation, Some(outcome));
        if let (Action::Lease(lease), Some(key)) = (&operation.action, &operation.key) {
            self.leases.note(key, lease, outcome);
        }
        self.memory.learn(operation, outcome);
        self.undelivered.note(process, operation, outcome);
        if let Some(acknowledged) = &self.acknowledged {
            acknowledged.note(operation, outcome);
        }

        // Update the recent writes, which the reads of other clients follow.
        let is_ok = outcome.event_type == EventType::Ok;
        if is_ok && !self.is_apart {
            self.worked.note(operation);
        }
        let followed = self.follows.take();
        if let Some(key) = followed
            && !is_ok
        {
            self.recent_writes.failed(&key);
        }
        let has_written = is_ok && !is_read(operation);
        if has_written
            && !self.is_apart
            && let Some(key) = &operation.key
        {
            self.recent_writes.add(self.index, key);
        }

        // An operation of unknown outcome stays open for ever, so its process cannot go on.
        if outcome.event_type == EventType::Info { self.new_process() } else { process }
    }

    /// Makes the node for an operation the target, and returns its index.
    fn choose_node(&mut self, operation: &Operation) -> usize {
        if self.find_home() && self.routing == Routing::Pinned {
            // Its guarantees as a session hold on one node only.
            self.crash();
        }
        self.lacks_leader = false;
        match self.routing {
            // Some brokers know a delivery on its own connection only.
            Routing::Any if matches!(operation.action, Action::Ack(_)) => {}
            Routing::Any => self.turn_to_any(),
            Routing::Leader if self.has_lost_leader() => self.turn_to_any(),
            Routing::Near if is_read(operation) => self.target = self.home,
            Routing::Near => {
                self.target = self.leader;
                self.route();
            }
            Routing::Leader => self.route(),
            Routing::Pinned => {}
        }
        self.used.insert(self.target);
        self.target
    }

    fn turn_to_any(&mut self) {
        self.target = self.open[self.random.below(self.open.len() as u64) as usize];
    }

    /// Whether operations have gone unserved for as long as `reroute_after` allows.
    fn has_lost_leader(&self) -> bool {
        self.unserved_since.zip(self.reroute_after).is_some_and(|(at, limit)| at.elapsed() >= limit)
    }

    /// Turns to the router's leader, unless the current node leads and serves.
    fn route(&mut self) {
        let Some(router) = &self.router else { return };
        if !self.is_served || !router.still_leads(&self.nodes[self.target]) {
            let leader = router.leader(&self.nodes, self.target);
            self.lacks_leader = leader.is_none();
            self.turn_to(leader.as_deref());
        }
    }

    /// Chooses where to go after an operation that began on the node `first`.
    fn choose_next_node(&mut self, first: usize, operation: &Operation, outcome: &Outcome) {
        match self.routing {
            Routing::Leader => self.follow(outcome),
            Routing::Pinned if self.may_miss_leader(operation, outcome) => {
                // Its guarantees as a session hold on one node only.
                self.crash();
                self.target = self.node_after(first);
            }
            Routing::Pinned => self.target = first,
            Routing::Near if !is_read(operation) => {
                self.follow(outcome);
                self.leader = self.target;
            }
            Routing::Near | Routing::Any => {}
        }
    }

    /// Whether no client has been served this kind since the heal, perhaps only because none is
    /// pinned to the leader.
    fn may_miss_leader(&self, operation: &Operation, outcome: &Outcome) -> bool {
        let Some(steering) = self.steering.as_ref().filter(|_| !outcome.is_served()) else {
            return false;
        };
        is_among(operation, &steering.missing(&self.recorder))
    }

    /// Loses all connections, and goes on as a new process.
    pub(super) fn crash(&mut self) {
        self.client.disconnect();
        self.forgotten.clear();
        self.process = self.new_process();
    }

    /// Goes on as a new process, on the same connections. Returns the former process.
    pub(super) fn set_process_aside(&mut self) -> u64 {
        let former = self.process;
        self.process = self.new_process();
        former
    }

    /// Performs an operation as a process that was set aside.
    pub(super) async fn perform_as(&mut self, process: u64, operation: Operation) -> Outcome {
        let current = std::mem::replace(&mut self.process, process);
        let outcome = self.perform(operation).await;
        self.process = current;
        outcome
    }

    /// Crashes, and records that as Jepsen does: as an operation that ends its process.
    pub(super) fn crash_as_operation(&mut self) {
        let crash = Operation::from(SessionAction::Crash);
        let outcome =
            Outcome::no_response(&crash, Cause::Planned, "the client crashed, as planned");
        for outcome in [None, Some(&outcome)] {
            self.recorder.record(Line { node: None, ..self.line(self.process, &crash, outcome) });
        }
        self.crash();
    }

    /// Returns its current number in the history.
    pub(super) fn process(&self) -> u64 {
        self.process
    }

    /// Takes a new process number.
    fn new_process(&self) -> u64 {
        self.next_process.fetch_add(1, Ordering::Relaxed)
    }

    /// Lets a read, a poll, or a cas with its read, go to what another client has just changed, as
    /// often as the workload says.
    pub(super) fn follow_writes(&mut self, mut operation: Operation) -> Operation {
        let reads = matches!(
            operation.action,
            Action::Read { .. } | Action::Cas { .. } | Action::Poll { .. }
        );
        let may_follow = reads && self.read_after_write > 0.0;
        if may_follow && self.random.chance(self.read_after_write) {
            self.follows = self.recent_writes.next(self.index);
            operation.key = self.follows.clone().or(operation.key);
        }
        operation
    }

    /// Retries an operation until it gets a response, each time on another node. All attempts carry
    /// the same number, so they take effect once, and together they are one operation.
    pub(super) async fn perform_with_retries(
        &mut self,
        operation: &Operation,
        deadline: Instant,
    ) -> Outcome {
        let number = self.next_number;
        self.next_number += 1;
        let mut may_take_effect = false;
        loop {
            self.route();
            let outcome = self.attempt(operation, Some(number)).await;
            may_take_effect |= outcome.event_type == EventType::Info;
            match outcome.ending {
                Ending::Responded => return outcome,
                Ending::NoResponse if Instant::now() + RETRY_PAUSE < deadline => {
                    tokio::time::sleep(RETRY_PAUSE).await;
                    self.follow(&outcome);
                    continue;
                }
                Ending::NoResponse | Ending::NoSession => {}
            }
            return given_up(outcome, may_take_effect);
        }
    }

    /// Sends an operation to the target once. Attempts with the same `once` take effect only once.
    async fn attempt(&mut self, operation: &Operation, once: Option<u64>) -> Outcome {
        if self.lacks_leader {
            return unsent(operation);
        }
        let node = &self.nodes[self.target];
        let attempt = self.client.attempt(node, operation, once, self.timeout);
        let attempt = self.exchanges.sample(operation.f(), node, &self.recorder, attempt);
        self.recorder.calls.perform(&[self.process], attempt).await
    }

    /// Chooses the next node: the leader that was named, or else the next one if the store did not
    /// respond.
    fn follow(&mut self, outcome: &Outcome) {
        self.is_served = outcome.ending == Ending::Responded;
        if self.is_served {
            self.unserved_since = None;
        } else if self.unserved_since.is_none() {
            self.unserved_since = Some(Instant::now());
        }
        let named =
            outcome.leader.as_ref().and_then(|leader| self.nodes.iter().position(|n| n == leader));
        match (named, outcome.ending) {
            (Some(leader), _) => self.target = leader,
            (None, Ending::Responded) => {}
            (None, _) => self.target = self.node_after(self.target),
        }
    }

    /// Records the completion of an operation, or without an outcome its invocation.
    fn record(&self, process: u64, operation: &Operation, outcome: Option<&Outcome>) {
        self.recorder.record(self.line(process, operation, outcome));
    }

    /// Builds the line of a completion, or without an outcome that of an invocation.
    fn line(&self, process: u64, operation: &Operation, outcome: Option<&Outcome>) -> Line {
        let knows_node = !self.lacks_leader && !self.client.chooses_nodes();
        let mut node = outcome.and_then(|outcome| outcome.node.clone());
        if node.is_none() && knows_node {
            node = Some(self.nodes[self.target].clone());
        }
        let is_pipelined = self.pipelines
            && matches!(operation.action, Action::Send(_))
            && outcome.is_some_and(|outcome| outcome.event_type == EventType::Ok);
        Line {
            process: Process::Client(process),
            event_type: outcome.map_or(EventType::Invoke, |outcome| outcome.event_type),
            f: operation.f().to_string(),
            key: operation.key.clone(),
            value: outcome.map_or_else(|| operation.value(), |outcome| outcome.value.clone()),
            node,
            error: outcome.and_then(|outcome| outcome.error.clone()),
            cause: outcome.and_then(|outcome| outcome.cause),
            fault: None,
            stage: None,
            pipeline: is_pipelined.then_some(self.process),
        }
    }
}

fn unsent(operation: &Operation) -> Outcome {
    Outcome::no_response(operation, Cause::NotSent, NO_LEADER)
}

fn is_read(operation: &Operation) -> bool {
    matches!(operation.action, Action::Read { .. } | Action::Poll { .. })
}

/// Returns the outcome of an operation that was given up. If any attempt may still take effect, it
/// is *info*, even if the last attempt certainly failed.
fn given_up(last: Outcome, may_take_effect: bool) -> Outcome {
    let event_type = if may_take_effect { EventType::Info } else { last.event_type };
    Outcome { event_type, ..last }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operation_is_info_if_an_earlier_attempt_may_take_effect() {
        let operation = Operation::on("k", Action::Add(1));
        let refused = Outcome::error(EventType::Fail, &operation, "not the leader");
        assert_eq!(given_up(refused.clone(), false), refused);
        assert_eq!(given_up(refused, true).event_type, EventType::Info);
    }
}

//! Observes a run for the conditions and targets of its schedule.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use faultline_base::recorder::Recorder;
use faultline_net::{LinkName, MessageLinks};
use faultline_os::disk::FileCalls;
use faultline_spec::plan::{self, ClusterView, Condition, PlannedFault};
use faultline_spec::workload::fault::Harm;
use faultline_spec::workload::{Behind, RunProgress, Target, Trigger};
use faultline_systems::{Membership, System};
use tokio::sync::watch;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout_at};

use super::event_stream::EventStream;
use super::postponement::Postponement;
use super::responses::RequestWatch;
use super::roles::Roles;
use super::system::TestedSystem;
use crate::cluster::{LogWatches, StartingNodes};
use crate::observer::{Board, Observer};
use crate::traffic::RequestCount;

/// The polling interval for events that have no notification.
pub(super) const LOOK: Duration = Duration::from_millis(1);
/// The polling interval for slow events, such as the start of a node.
const START_PAUSE: Duration = Duration::from_millis(10);
/// The pause between two probes of a node that is not ready.
const PROBE_PAUSE: Duration = Duration::from_millis(50);
/// How long a fault waits for its target.
pub(super) const TARGET_LIMIT: Duration = Duration::from_secs(5);
/// How much longer than the original run a replay waits for the same progress.
const REPLAY_SLACK: Duration = Duration::from_secs(5);

/// Observes what the conditions of a schedule are about.
#[derive(Clone, Debug)]
pub(super) struct Events {
    pub(super) recorder: Arc<Recorder>,
    pub(super) observer: Arc<Observer>,
    pub(super) messages: Option<Arc<MessageLinks>>,
    pub(super) file_calls: BTreeMap<String, Arc<FileCalls>>,
    pub(super) log_watches: LogWatches,
    /// The names that the current sequence has given, each with its node.
    pub(super) names: Vec<(String, String)>,
    pub(super) membership: Membership,
    running: watch::Receiver<Vec<String>>,
    lost: watch::Receiver<Vec<String>>,
    starting: StartingNodes,
    requests: Arc<RequestWatch>,
    pub(super) system: Arc<dyn System>,
    /// When clients began.
    start: Instant,
    pub(super) postponement: Arc<Postponement>,
    /// How many operations had completed by then.
    operations_at_start: u64,
    /// How many leaders there had been before the first fault: no fault of ours made them, and in
    /// another run there may be one more or less.
    leaders_before_faults: Arc<OnceLock<u64>>,
}

/// How a wait ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WaitOutcome {
    /// The condition was met.
    Happened,
    /// It was not met in time, and the wait ends all the same. Says how far the run had come.
    TimedOut(String),
}

impl WaitOutcome {
    /// Why the wait ended, if its condition was not met.
    pub(super) fn unmatched(self) -> Option<String> {
        match self {
            Self::Happened => None,
            Self::TimedOut(why) => Some(why),
        }
    }
}

impl Events {
    /// Observes a system from now on.
    pub(super) fn new(
        system: &TestedSystem,
        running: watch::Receiver<Vec<String>>,
        lost: watch::Receiver<Vec<String>>,
    ) -> Self {
        let recorder = system.recorder.clone();
        Self {
            operations_at_start: recorder.completed(),
            recorder,
            observer: system.observer.clone(),
            messages: system.messages().cloned(),
            file_calls: system.cluster.intercepted.clone(),
            log_watches: system.cluster.log_watches.clone(),
            names: Vec::new(),
            membership: system.membership.clone(),
            running,
            lost,
            starting: system.cluster.starting().clone(),
            requests: system.requests.clone(),
            system: system.system.clone(),
            start: Instant::now(),
            postponement: Arc::default(),
            leaders_before_faults: Arc::default(),
        }
    }

    /// Notes that a fault was activated, before which there had been so many leaders, counted as by
    /// [`Self::leaders`].
    pub(super) fn fault_began(&self, leaders: u64) {
        self.leaders_before_faults.get_or_init(|| leaders);
    }

    /// How many terms have had a leader so far.
    pub(super) fn leaders(&self) -> u64 {
        self.observer.terms_led()
    }

    /// When clients began.
    pub(super) fn start(&self) -> Instant {
        self.start
    }

    /// How far the run has come.
    pub(super) fn progress(&self) -> RunProgress {
        RunProgress {
            at: self.start.elapsed().as_nanos() as u64,
            operations: self.recorder.completed() - self.operations_at_start,
            leaders: self.leaders_before_faults.get().map_or(0, |before| self.leaders() - before),
        }
    }

    /// Waits until a condition is met.
    pub(super) async fn wait(&self, condition: &Condition, seed: u64) -> WaitOutcome {
        match condition {
            Condition::Event(trigger) => {
                EventStream::new(self.clone(), trigger.clone(), seed).next().await;
                WaitOutcome::Happened
            }
            Condition::Progress(progress) => self.reach(progress).await,
        }
    }

    /// Waits with a timeout that a slow host extends, as it extends the limit of `progress`.
    pub(super) async fn within_stretched<T>(
        &self,
        limit: Duration,
        wait: impl Future<Output = T>,
    ) -> Result<T, Elapsed> {
        let began = Instant::now();
        let deadline = self.recorder.slow.deadline(limit);
        let mut wait = pin!(wait);
        loop {
            // The deadline may have been extended during the wait, so compare with it again.
            let ended = timeout_at(began + deadline.length(), &mut wait).await;
            if ended.is_ok() || began.elapsed() >= deadline.length() {
                return ended;
            }
        }
    }

    pub(super) fn requests(&self) -> RequestCount {
        self.requests.of_commands()
    }

    /// Finds the leader and the candidates that some faults affect. Waits a while for them, and for
    /// nodes that still start.
    pub(super) async fn find_roles(&self, faults: &[PlannedFault]) -> Roles {
        while faults.iter().any(|planned| self.must_wait_for_starts(planned)) {
            tokio::time::sleep(LOOK).await;
        }
        let mut roles = Roles { names: self.names.clone(), ..Roles::default() };
        if faults.iter().any(|planned| planned.fault.needs_leader()) {
            roles = roles.led_by(self.observer.find_leader(TARGET_LIMIT).await, &self.observer);
        }
        if faults.iter().any(|planned| planned.fault.needs_candidate()) {
            roles.candidates = self.observer.find_candidates(TARGET_LIMIT).await;
        }
        roles.key_leaders = self.find_key_leaders(faults).await;
        roles
    }

    /// Returns the leader of each key. Waits a while for those that the faults target.
    async fn find_key_leaders(&self, faults: &[PlannedFault]) -> Vec<(String, String)> {
        let deadline = Instant::now() + TARGET_LIMIT;
        let is_missing = |target: &Target| {
            matches!(target, Target::LeaderOf(_)) && self.node(target, 0).is_none()
        };
        let waits = |planned: &PlannedFault| {
            planned.fault.targets().into_iter().any(|(_, target)| is_missing(target))
        };
        while faults.iter().any(waits) && Instant::now() < deadline {
            tokio::time::sleep(START_PAUSE).await;
        }
        self.system.key_leaders()
    }

    /// Waits until a target means a node that has no name yet, and returns that node.
    pub(super) async fn find_unnamed(&self, target: &Target, seed: u64) -> String {
        let is_unnamed = |node: &String| self.names.iter().all(|(_, named)| named != node);
        loop {
            let mut roles = Roles { key_leaders: self.system.key_leaders(), ..Roles::default() };
            if target.depends_on_leader() {
                roles = roles.led_by(self.observer.find_leader(TARGET_LIMIT).await, &self.observer);
            }
            roles.candidates = self.observer.candidates();
            roles.running =
                self.running.borrow().iter().filter(|it| is_unnamed(it)).cloned().collect();
            let layout = self.membership.layout();
            let nodes = plan::targets(target, &roles.view(&layout, seed)).unwrap_or_default();
            if let Some(node) = nodes.into_iter().find(is_unnamed) {
                return node;
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Waits until the nodes of a target run and pass their probes.
    pub(super) async fn ready(&self, target: &Target, seed: u64) {
        while !self.pass_probes(&self.started(target, seed).await).await {
            tokio::time::sleep(PROBE_PAUSE).await;
        }
    }

    /// Waits until the nodes of a target run, and have been ready since their start. Returns them.
    pub(super) async fn started(&self, target: &Target, seed: u64) -> Vec<String> {
        loop {
            let nodes = self.nodes(target, seed);
            let is_ready =
                |node| self.running.borrow().contains(node) && !self.starting.is_unready(node);
            if !nodes.is_empty() && nodes.iter().all(is_ready) {
                return nodes;
            }
            tokio::time::sleep(START_PAUSE).await;
        }
    }

    /// Waits until an event has become impossible, because the node that should get ready has
    /// crashed. Returns that node.
    pub(super) async fn ruled_out(&self, event: &Trigger, seed: u64) -> String {
        let mut lost = self.lost.clone();
        while let Trigger::Ready(target) = event {
            let crashed = lost.borrow_and_update().clone();
            if let Some(node) = self.nodes(target, seed).into_iter().find(|it| crashed.contains(it))
            {
                return node;
            }
            if lost.changed().await.is_err() {
                break;
            }
        }
        std::future::pending().await
    }

    /// A node that became ready after its start may have stopped working since.
    async fn pass_probes(&self, nodes: &[String]) -> bool {
        for node in nodes {
            if !self.system.is_still_ready(node).await {
                return false;
            }
        }
        true
    }

    /// Whether a fault would affect more nodes if all that start were ready.
    fn must_wait_for_starts(&self, planned: &PlannedFault) -> bool {
        let mut starting = self.starting.names();
        // A node at a breakpoint waits for this fault.
        starting.retain(|node| !self.file_calls.get(node).is_some_and(|it| it.is_holding()));
        if starting.is_empty() || !matches!(planned.fault.harm(), Harm::NodesDown) {
            return false;
        }
        let layout = self.membership.layout();
        let leader = self.observer.leader();
        let affected = |running: Vec<String>, target: &Target| {
            let roles =
                Roles { running, ..Roles::default() }.led_by(leader.clone(), &self.observer);
            let nodes = plan::targets(target, &roles.view(&layout, planned.seed));
            nodes.map_or(0, |nodes| nodes.len())
        };
        let ready =
            || layout.nodes.iter().filter(|name| !starting.contains(*name)).cloned().collect();
        let targets = planned.fault.targets().into_iter();
        targets
            .map(|(_, target)| target)
            .any(|target| affected(ready(), target) < affected(layout.nodes.clone(), target))
    }

    /// The links between the nodes that two targets mean now.
    pub(super) fn links(&self, from: &Target, to: &Target, seed: u64) -> Vec<LinkName> {
        self.view(seed, |view| plan::links_between(from, to, view).unwrap_or_default())
    }

    /// The nodes that a target means now.
    pub(super) fn nodes(&self, target: &Target, seed: u64) -> Vec<String> {
        self.view(seed, |view| plan::targets(target, view).unwrap_or_default())
    }

    pub(super) fn node(&self, target: &Target, seed: u64) -> Option<String> {
        self.nodes(target, seed).into_iter().next()
    }

    /// Resolves targets by what nodes last reported.
    fn view<T>(&self, seed: u64, resolve: impl FnOnce(&ClusterView<'_>) -> T) -> T {
        let leader = self.observer.leader();
        let candidates = self.observer.candidates();
        let layout = self.membership.layout();
        let running = layout.nodes.clone();
        let names = self.names.clone();
        let key_leaders = self.system.key_leaders();
        let roles = Roles { running, candidates, names, key_leaders, ..Roles::default() };
        resolve(&roles.led_by(leader, &self.observer).view(&layout, seed))
    }

    /// Waits until a node's log ends at least `behind.entries` before the leader's commit index.
    pub(super) async fn behind(&self, behind: &Behind, seed: u64) {
        // A node that is partitioned does not respond: its last report holds.
        let mut last_reported: BTreeMap<String, u64> = BTreeMap::new();
        loop {
            let board = self.observer.board();
            last_reported.extend(last_indexes(&board));
            let node = self.node(&behind.node, seed);
            let last_index = node.and_then(|node| last_reported.get(&node).copied());
            if let (Some(last_index), Some(committed)) = (last_index, committed(&board))
                && last_index.saturating_add(behind.entries) <= committed
            {
                return;
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Waits until a node's log has reached the leader's commit index.
    pub(super) async fn caught_up(&self, target: &Target, seed: u64) {
        loop {
            let board = self.observer.board();
            let node = self.node(target, seed);
            let last_index = node.and_then(|node| last_indexes(&board).get(&node).copied());
            if let (Some(last_index), Some(committed)) = (last_index, committed(&board))
                && last_index >= committed
            {
                return;
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Waits until a replay has come as far as the original run, or is [`REPLAY_SLACK`] late.
    async fn reach(&self, goal: &RunProgress) -> WaitOutcome {
        let deadline = self.start + goal.time() + REPLAY_SLACK;
        loop {
            let now = self.progress();
            if now.operations >= goal.operations && now.leaders >= goal.leaders {
                return WaitOutcome::Happened;
            }
            if Instant::now() >= deadline {
                return WaitOutcome::TimedOut(format!(
                    "{} of {} operations and {} of {} leaders by its time",
                    now.operations, goal.operations, now.leaders, goal.leaders
                ));
            }
            tokio::time::sleep(LOOK).await;
        }
    }
}

/// The last index of every log that is known.
fn last_indexes(board: &Board) -> BTreeMap<String, u64> {
    let status = |(name, seen): (&String, &crate::observer::Seen)| {
        Some((name.clone(), seen.status.as_ref()?.log?.last))
    };
    board.iter().filter_map(status).collect()
}

/// What the leader of the highest term has committed.
fn committed(board: &Board) -> Option<u64> {
    let statuses = board.values().filter_map(|seen| seen.status.as_ref());
    let leader = statuses.filter(|status| status.leads).max_by_key(|status| status.term);
    Some(leader?.log?.commit)
}

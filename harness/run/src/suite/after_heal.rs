//! Lets the drivers go on after the heal, until each has succeeded on each of its nodes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use checker::run_checks::commands::{Execution, RESPONSES, Serving, Work};
use faultline_base::recorder::Line;
use faultline_systems::system_file::suite::Command;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::responses::Phase;
use super::{PAUSE, SuiteRunner, lock};

/// The name of a command, and the node that it tests.
pub(super) type Pair = (String, Option<String>);

impl SuiteRunner {
    /// Waits until the commands have succeeded on these nodes, or have had the time `limit` and a
    /// whole execution for that.
    pub(crate) async fn await_work(
        &self,
        mut nodes: Vec<String>,
        has_leader: bool,
        limit: Duration,
    ) {
        lock(&self.responses).listen(&self.suite, Phase::Healed);
        nodes.retain(|node| self.suite.serving.contains(node) || self.suite.runs_in(node));
        let serving = self.serving.get_or_init(|| Serving { nodes, since: self.now(), has_leader });
        self.recorder.record(Line::nemesis(Serving::F, json!(serving)));
        lock(&self.untried).extend(self.pairs(serving));

        let deadline = self.recorder.slow.deadline(limit);
        let began = Instant::now();
        let mut was_complete = false;
        while self.awaits_drivers() {
            let has_tried_all = self.has_tried_all(serving);
            let is_complete = has_tried_all && self.has_evidence();
            // It must hold twice in a row, because a response counts when it has stopped growing.
            if was_complete && is_complete {
                // A rare request that failed later would have no time to succeed.
                return lock(&self.responses).close();
            }
            was_complete = is_complete;

            let had_their_time = deadline.has_passed() && has_tried_all;
            let is_overdue = began.elapsed() >= limit.max(2 * self.timeout);
            if had_their_time || is_overdue || self.drivers.kill.is_cancelled() {
                return;
            }
            sleep(PAUSE).await;
        }
    }

    /// Takes one of these commands that the client can be the first to run on a node since the
    /// heal. Random choices could take long to cover all nodes.
    pub(super) fn take_untried(&self, commands: &[Command], client: usize) -> Option<Command> {
        let mut untried = lock(&self.untried);
        if untried.is_empty() {
            return None;
        }
        commands.iter().find_map(|command| {
            let mut pairs = self.pairs_of(command, client).into_iter();
            let (_, target) = pairs.find(|pair| untried.remove(pair))?;
            let mut command = command.clone();
            command.nodes.retain(|node| Some(node) == target.as_ref());
            Some(command)
        })
    }

    /// Asks the check about the executions so far. None before the heal.
    pub(super) fn work<T>(&self, ask: impl FnOnce(&Work<'_>) -> T) -> Option<T> {
        let serving = self.serving.get()?;
        let first_fault = self.recorder.first_fault();
        // A singleton may have ended before.
        let healed = if self.outline.is_singleton { 0 } else { *self.heal_began.get()? };
        let executions = &self.journal().executions;
        Some(ask(&Work { outline: &self.outline, executions, first_fault, healed, serving }))
    }

    /// Whether the check still misses a success after the heal. True before the heal.
    pub(super) fn lacks_work(&self) -> bool {
        self.work(|work| work.missing().is_some()).unwrap_or(true)
    }

    pub(super) async fn keep_sampling(self: Arc<Self>) {
        loop {
            sleep(PAUSE).await;
            self.sample_responses();
        }
    }

    /// Records what the responses have shown, when the drivers have ended.
    pub(super) fn record_responses(&self) {
        self.sample_last_responses();
        let responses = lock(&self.responses);
        let value = json!({
            "readable": responses.are_readable(),
            "rejected": responses.rejecting_node(),
            "changed": responses.changed_setup(),
        });
        self.recorder.record(Line::nemesis(RESPONSES, value));
        if let Some(why) = responses.veto() {
            self.prevent_pass(&why);
        }
    }

    /// Samples twice, because a response counts when it has stopped growing.
    pub(super) fn sample_last_responses(&self) {
        self.sample_responses();
        self.sample_responses();
    }

    fn sample_responses(&self) {
        lock(&self.responses).sample(|| self.recorder.first_fault().is_some());
    }

    fn has_evidence(&self) -> bool {
        !self.lacks_work() && !lock(&self.responses).are_incomplete()
    }

    /// Whether each command has begun and ended on each of its nodes since they were ready.
    fn has_tried_all(&self, serving: &Serving) -> bool {
        self.pairs(serving).iter().all(|(command, target)| {
            let is_attempt = |it: &Execution| {
                it.began >= serving.since && it.command == *command && it.target == *target
            };
            self.journal().executions.iter().rev().any(is_attempt)
        })
    }

    /// Lists each repeated command with each node on which it must succeed.
    fn pairs(&self, serving: &Serving) -> BTreeSet<Pair> {
        let mut pairs = BTreeSet::new();
        for command in self.repeated() {
            let clients = self.clients_of(command.prefix);
            pairs.extend(clients.flat_map(|client| self.pairs_of(command, client)));
        }
        pairs.retain(|(_, node)| node.as_ref().is_none_or(|node| serving.nodes.contains(node)));
        pairs
    }

    /// Lists the nodes that a client can test with a command now.
    fn pairs_of(&self, command: &Command, client: usize) -> Vec<Pair> {
        if command.nodes.is_empty() {
            return vec![(command.name.clone(), self.suite.pinned_node(command, client))];
        }
        let running = command.nodes.iter().filter(|node| self.hosts.running(node).is_some());
        running.map(|node| (command.name.clone(), Some(node.clone()))).collect()
    }
}

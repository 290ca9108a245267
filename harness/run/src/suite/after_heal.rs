//! Lets the drivers go on after the heal, until each has succeeded on each of its nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::run_checks::commands::{Execution, Serving, Work};
use faultline_base::recorder::Line;
use faultline_systems::system_file::suite::Command;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{PAUSE, SuiteRunner, lock};
use crate::traffic::Recovery;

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
        if self.awaits_drivers() {
            self.traffic.recovery(Recovery::begin_repetition);
        }
        nodes.retain(|node| self.suite.serving.contains(node) || self.suite.runs_in(node));
        let serving = self.serving.get_or_init(|| Serving { nodes, since: self.now(), has_leader });
        self.recorder.record(Line::nemesis(Serving::F, json!(serving)));
        lock(&self.untried).extend(self.pairs(serving));

        let deadline = self.recorder.slow.deadline(limit);
        let began = Instant::now();
        while self.awaits_drivers() {
            let has_tried_all = self.has_tried_all(serving);
            if has_tried_all && self.has_evidence() {
                // A rare request that failed later would have no time to succeed.
                return self.traffic.recovery(Recovery::close);
            }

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

    fn has_evidence(&self) -> bool {
        !self.lacks_work() && !self.traffic.recovery(|it| it.is_incomplete())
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

//! The first start of all nodes, in the order that the system needs.

use std::collections::BTreeMap;

use anyhow::Context;
use faultline_systems::SetupError;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::node_log::LastOutput;
use super::process::Process;
use super::{Cluster, RESTART_DELAY, StartError, State};
use crate::leader_address::EarlyWatch;

/// The nodes were ready, but did not become one system.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub struct SetupFailure {
    why: String,
    output: Option<LastOutput>,
}

impl SetupFailure {
    /// Quotes the log of the node that exited, or on which a step failed.
    pub fn explanation(&self) -> Option<String> {
        self.output.as_ref().map(ToString::to_string)
    }
}

impl Cluster {
    /// Starts all nodes and waits until they are ready.
    pub(crate) async fn start_all(&mut self, early: Option<&EarlyWatch>) -> anyhow::Result<()> {
        if self.system.fault_commands().is_some() {
            return self.find_all().await;
        }
        for (name, process) in self.spawn_in_order(early).await? {
            let process =
                self.ready(&name, process).await.with_context(|| format!("node {name}"))?;
            self.up(&name, process);
        }
        self.system.all_ready().await.map_err(|SetupError { why, node }| {
            if let Some(failure) = self.exit_during_setup(&why) {
                return failure.into();
            }
            let log = node.map(|node| self.directory.log(&node, self.nodes[&node].incarnation));
            SetupFailure { why, output: log.as_deref().map(LastOutput::read) }.into()
        })
    }

    /// Returns a node that is down or has exited, with the end of its log.
    pub(crate) fn exited_node(&self) -> Option<(String, String)> {
        let mut members = self.nodes.iter().filter(|(name, _)| !self.stays_down(name));
        let (name, node) = members.find(|(_, node)| match &node.state {
            State::Down => true,
            other => other.process().is_some_and(|process| process.status().borrow().is_some()),
        })?;
        let log = LastOutput::read(&self.directory.log(name, node.incarnation));
        Some((name.clone(), log.to_string()))
    }

    /// Blames a node that has exited, because a step that waits for it cannot say why it failed.
    fn exit_during_setup(&self, why: &str) -> Option<SetupFailure> {
        self.nodes.iter().find_map(|(name, node)| {
            let status = node.state.process()?.status().borrow().clone()?;
            let log = self.directory.log(name, node.incarnation);
            let output =
                Some(LastOutput::after_end(&log, self.epoch, &status, &Default::default()));
            Some(SetupFailure {
                why: format!("{name} exited ({status}) during the setup: {why}"),
                output,
            })
        })
    }

    /// Starts each node as soon as those that it waits for are ready. Returns the nodes that were
    /// not waited for.
    async fn spawn_in_order(
        &mut self,
        early: Option<&EarlyWatch>,
    ) -> anyhow::Result<Vec<(String, Process)>> {
        let mut waiting = self.order.clone();
        waiting.retain(|(name, _)| !self.stays_down(name));
        for (_, after) in &mut waiting {
            after.retain(|name| !self.stays_down(name));
        }
        // One node may get ready only after the start of a node that waits for another. So all are
        // awaited at once.
        let mut awaited = JoinSet::new();
        let mut others = Vec::new();
        let mut deadlines = BTreeMap::new();
        loop {
            // Start the nodes that wait for no other any more.
            let running = self.running();
            let is_due = |after: &[String]| after.iter().all(|node| running.contains(node));
            let due: Vec<_> = waiting.extract_if(.., |(_, after)| is_due(after)).collect();
            for (name, after) in due {
                if let Some(early) = early.filter(|_| !after.is_empty()) {
                    early.before_start(&name).await;
                }
                let mut process = self.spawn_next(&name).await?;
                let deadline = Instant::now() + self.system.ready_limit_of(&name);
                deadlines.entry(name.clone()).or_insert(deadline);
                let is_needed = waiting.iter().any(|(_, after)| after.contains(&name));
                if is_needed || self.has_restart_policy(&name) {
                    let system = self.system.clone();
                    awaited.spawn(async move { (process.ready(&*system).await, name, process) });
                } else {
                    others.push((name, process));
                }
            }

            // Wait for the next node. One that has failed is queued again if its policy allows it.
            let Some(next) = awaited.join_next().await else { return Ok(others) };
            let (ready, name, process) = next.context("cannot wait for a node")?;
            let Err(error) = ready else {
                self.up(&name, process);
                continue;
            };
            process.kill().await;
            self.await_next_attempt(&name, error, deadlines[&name]).await?;
            waiting.push((name, Vec::new()));
        }
    }

    /// Fails unless the restart policy gives a node another start. Many services exit until the
    /// others are up.
    async fn await_next_attempt(
        &mut self,
        name: &str,
        error: StartError,
        deadline: Instant,
    ) -> anyhow::Result<()> {
        let exit = match self.failed_start(name, &error) {
            Some(exit) if self.is_supervised(&exit) && Instant::now() < deadline => exit,
            _ => return Err(error).with_context(|| format!("node {name}")),
        };
        self.set_down(name);
        let _ = self.exits.send(exit);
        tokio::time::sleep(RESTART_DELAY).await;
        Ok(())
    }

    /// Starts the next incarnation of a node, as a part of the cluster's first start.
    async fn spawn_next(&mut self, name: &str) -> anyhow::Result<Process> {
        let node = self.node_mut(name);
        node.incarnation += 1;
        let incarnation = node.incarnation;
        let mut process = self.spawn(name, incarnation).await?;
        process.is_first_start = true;
        Ok(process)
    }
}

//! How an operator stops and starts nodes.

use std::path::Path;
use std::time::Duration;

use anyhow::ensure;
use tokio::task::JoinSet;

use super::node_log::tail;
use super::{Cluster, Ended, Exit, StartError};

/// How long a node that has nothing to lose may take to shut down. One that waits for its peers
/// often ignores the signal.
const WAITING_GRACE: Duration = Duration::from_secs(2);
/// How many messages before its exit a node may give the reason.
const EXIT_MESSAGES: usize = 50;

impl Cluster {
    /// Resolves when most of these nodes are down. Those that may exit because of a past disk
    /// fault, or have a restart policy, do not count, since they are restarted.
    pub(crate) fn majority_lost(&self, voters: &[String]) -> impl Future<Output = ()> + use<> {
        let mut exits = JoinSet::new();
        let mut up = 0;
        for voter in voters {
            let Some(process) = self.nodes[voter].state.process() else { continue };
            up += 1;
            if !self.had_errors(process.pid()) && !self.has_restart_policy(voter) {
                let mut status = process.status();
                exits.spawn(async move { drop(status.wait_for(Option::is_some).await) });
            }
        }
        let minority = voters.len() / 2;
        async move {
            // Wait for exits until at most half of the voters are up. If too few of them count,
            // this never resolves.
            for _ in minority..up {
                if exits.join_next().await.is_none() {
                    return std::future::pending().await;
                }
            }
        }
    }

    /// Shuts a node down. One that `holds_data` is never killed, because that could lose what it
    /// has acknowledged and not yet written.
    pub(crate) async fn shut_down(
        &mut self,
        name: &str,
        holds_data: bool,
    ) -> anyhow::Result<Ended> {
        let Some(process) = self.nodes[name].state.process() else {
            anyhow::bail!("{name} is down already");
        };
        let pid = process.pid();
        let grace = process.stop().grace;
        let grace = if holds_data { grace } else { grace.min(WAITING_GRACE) };
        if let Some(status) = process.terminate(grace).await {
            self.set_down(name);
            return Ok(Ended { pid, status });
        }
        ensure!(!holds_data, "{name} did not shut down within `stop.grace`");
        self.kill(name).await
    }

    /// Restarts a node of a cluster that is formed anew from the node `bootstrap`. Only this start
    /// knows of that: another one with the same flags would form a second cluster.
    pub(crate) async fn restart_from(
        &mut self,
        name: &str,
        bootstrap: Option<&str>,
    ) -> anyhow::Result<(u32, u64)> {
        self.bootstrap = bootstrap.map(String::from);
        let started = self.restart(name).await;
        self.bootstrap = None;
        started
    }

    /// Whether a node ended on purpose, because it lacks its peers.
    pub(crate) fn is_expected(&self, exit: &Exit) -> bool {
        let lines = || last_messages(&self.directory.log(&exit.node, exit.incarnation));
        self.system.runbook().is_some_and(|it| it.expects_exit(&exit.node, &exit.status, &lines()))
    }

    /// Whether a start failed because the node needs an operator or another restart, or its disk
    /// is still bad. If so, marks the node as down and reports the failure as an ordinary exit.
    pub(super) fn failed_as_expected(&mut self, name: &str, error: &StartError) -> bool {
        let Some(exit) = self.failed_start(name, error) else { return false };
        let met_bad_disk = self.intercepted.get(name).is_some_and(|it| it.has_disturbed_start());
        let is_expected = self.is_expected(&exit) || self.is_supervised(&exit) || met_bad_disk;
        if is_expected {
            self.set_down(name);
            let _ = self.exits.send(exit);
        }
        is_expected
    }

    /// Describes a start that failed as an exit of the node, if its program ended by itself.
    pub(super) fn failed_start(&self, name: &str, error: &StartError) -> Option<Exit> {
        Some(Exit {
            node: name.into(),
            sidecar_of: None,
            incarnation: self.incarnation(name),
            pid: error.pid,
            status: error.own_end()?.clone(),
            output: (*error.output).clone(),
            is_supervised: false,
        })
    }
}

/// Returns the end of a log. A server may log a line for each connection that it closes, so a burst
/// is one message: adjacent lines that differ only in numbers, and not in their timestamp.
pub(super) fn last_messages(log: &Path) -> Vec<String> {
    let words = |line: &str| line.replace(|c: char| c.is_ascii_digit(), "");
    let stamp = |line: &str| String::from_iter(line.chars().take("2000-01-01 00:00:00".len()));
    let is_burst = |a: &String, b: &String| stamp(a) == stamp(b) && words(a) == words(b);
    let lines = tail(log, 5 * EXIT_MESSAGES);
    let messages: Vec<_> = lines.chunk_by(is_burst).collect();
    messages[messages.len().saturating_sub(EXIT_MESSAGES)..].concat()
}

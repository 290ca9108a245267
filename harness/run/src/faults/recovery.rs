//! Recovery by an operator, who follows `recover` of the system file.
//!
//! An operator can lose data that the system has kept, and the system would be blamed. So ours acts
//! only while no fault is active, bootstraps only if every node has reported its position, and
//! kills no node that may hold acknowledged writes. Otherwise it gives up, and the run cannot pass.
//!
//! The fault injector does this itself, so no fault begins meanwhile.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, anyhow, bail, ensure};
use checker::nemesis::{FaultLine, NodeLine, Note};
use faultline_base::recorder::Line;
use faultline_spec::workload::{Fault, duration_words};
use faultline_systems::system_file::Runbook;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::injector::FaultInjector;
use crate::cluster::{Exit, StartError};

const INTERRUPTED: &str = "the run was interrupted";

impl FaultInjector {
    /// Lets the operator act if the cluster needs that now. Returns whether it needed a bootstrap.
    pub(crate) async fn call_operator(&mut self, stop: &CancellationToken) -> bool {
        if self.outages.is_some() {
            self.note_deaths();
        }
        let is_calm = self.is_calm();
        let Some(outages) = &mut self.outages else { return false };
        outages.look(&self.system.cluster);
        if !is_calm {
            return false;
        }
        let bootstraps = outages.needs_bootstrap();
        if !bootstraps && !outages.needs_restarts() {
            return false;
        }

        let runbook = outages.runbook.clone();
        let exited = Vec::from_iter(outages.exited.clone());
        let mut work = Intervention::new(self, runbook, stop);
        if bootstraps {
            work.bootstrap().await
        } else {
            work.restart_exited(&exited).await
        }
        bootstraps
    }

    /// Whether the operator may have to bootstrap, after the heal. Gives up if it must, but cannot.
    pub(crate) fn awaits_bootstrap(&mut self) -> bool {
        let Some(outages) = &self.outages else { return false };
        if outages.needs_bootstrap() && !self.is_calm() {
            let why = "a fault that never heals may hide the most advanced node";
            self.give_up(why, FaultLine::default());
            return false;
        }
        outages.is_out()
    }

    /// Whether the operator is going to restart nodes.
    pub(crate) fn awaits_restarts(&self) -> bool {
        self.is_calm() && self.outages.as_ref().is_some_and(|it| !it.exited.is_empty())
    }

    /// Whether there is an operator who has not given up.
    pub(crate) fn has_operator(&self) -> bool {
        self.outages.is_some()
    }

    /// Whether a node exited because it had waited for its peers. The operator will restart it.
    pub(super) fn leave_to_operator(&mut self, exit: &Exit) -> bool {
        let is_expected = self.system.cluster.is_expected(exit);
        if is_expected && let Some(outages) = &mut self.outages {
            outages.exited.insert(exit.node.clone());
        }
        is_expected
    }

    /// Shuts a node down, and starts it again. Returns its new incarnation.
    pub(crate) async fn restart_gracefully(&mut self, node: &str) -> anyhow::Result<u64> {
        self.system.cluster.terminate(node).await?;
        let (_, incarnation) = self.system.cluster.restart(node).await?;
        Ok(incarnation)
    }

    /// Shuts the nodes down one by one, the first one last, so that it has everything.
    pub(crate) async fn stop_in_order(&mut self) -> anyhow::Result<()> {
        for node in self.system.cluster.running().iter().rev() {
            while let Ok(exit) = self.exits.try_recv() {
                let is_allowed = self.system.cluster.is_supervised(&exit);
                ensure!(is_allowed, "{} exited ({})", exit.node, exit.status);
            }
            let status = self.system.cluster.shut_down(node, true).await?.status;
            ensure!(status.is_orderly_shutdown(), "{node} did not shut down cleanly ({status})");
        }
        Ok(())
    }

    /// Whether no fault is active. Lost packets do no harm if all nodes are stopped first: then no
    /// others can form a second cluster.
    fn is_calm(&self) -> bool {
        let stops_all = self.outages.as_ref().is_some_and(|it| it.runbook.restarts());
        let is_harmless = |fault: &Fault| stops_all && matches!(fault, Fault::Packets(_));
        self.under_way.is_empty() && self.active.iter().all(|it| is_harmless(&it.planned.fault))
    }

    /// Ends the operator's work for this run. A second attempt would start from a state that the
    /// runbook does not know.
    fn give_up(&mut self, why: &str, evidence: FaultLine) {
        let action = format!("gave up: {why}");
        self.record_operator("gave-up", &action, evidence);
        let what = format!("the cluster needed an operator, who {action}");
        self.system.recorder.record_problem(&what);
        self.outages = None;
    }

    fn record_operator(&mut self, outcome: &str, action: &str, line: FaultLine) {
        self.system
            .recorder
            .record(Line::note(Note::Operator, line.outcome(outcome).action(action)));
        if let Some(outages) = &mut self.outages {
            outages.reset();
        }
    }
}

/// The operator at work, with the evidence for the history.
struct Intervention<'a> {
    injector: &'a mut FaultInjector,
    runbook: Arc<Runbook>,
    stop: &'a CancellationToken,
    began: Instant,
    /// The position that each node reported. Its parts are compared from left to right.
    positions: BTreeMap<String, Vec<i64>>,
    /// The processes that were stopped and started.
    nodes: Vec<NodeLine>,
}

impl<'a> Intervention<'a> {
    fn new(
        injector: &'a mut FaultInjector,
        runbook: Arc<Runbook>,
        stop: &'a CancellationToken,
    ) -> Self {
        let positions = BTreeMap::new();
        let nodes = Vec::new();
        Self { injector, runbook, stop, began: Instant::now(), positions, nodes }
    }

    async fn bootstrap(&mut self) {
        let done = if self.runbook.restarts() {
            self.bootstrap_by_restart().await.map(Some)
        } else {
            self.bootstrap_by_request().await
        };
        match done {
            Ok(Some(best)) => {
                let position = |(node, parts): (&String, &Vec<i64>)| {
                    let parts: Vec<_> = parts.iter().map(i64::to_string).collect();
                    format!("{node} at {}", parts.join(":"))
                };
                let positions: Vec<_> = self.positions.iter().map(position).collect();
                let action = format!("bootstrapped {best} ({})", positions.join(", "));
                self.record("bootstrapped", &action);
            }
            Ok(None) if self.nodes.is_empty() => {}
            Ok(None) => self.record("restarted", "restarted the nodes that were down"),
            Err(why) => self.give_up(&why),
        }
    }

    async fn restart_exited(&mut self, nodes: &[String]) {
        for node in nodes {
            if let Err(why) = self.start(node, None).await {
                return self.give_up(&why);
            }
        }
        let action = format!("restarted {}, which had exited without a cluster", nodes.join(", "));
        self.record("restarted", &action);
    }

    /// Stops all nodes first, so that no position changes and no second cluster can form.
    async fn bootstrap_by_restart(&mut self) -> anyhow::Result<String> {
        self.stop_all().await?;
        let best = self.most_advanced().await?;
        let runbook = self.runbook.clone();
        let others = runbook.nodes().iter().filter(|node| **node != best);
        for node in [&best].into_iter().chain(others) {
            let incarnation = self.start(node, Some(&best)).await?;
            self.await_ready(node, incarnation).await?;
        }
        Ok(best)
    }

    /// Returns None if the cluster has recovered meanwhile, which a bootstrap would split.
    async fn bootstrap_by_request(&mut self) -> anyhow::Result<Option<String>> {
        let runbook = self.runbook.clone();
        for node in runbook.nodes() {
            if !self.is_up(node) {
                self.start(node, None).await?;
            }
        }
        let best = self.most_advanced().await;
        if runbook.is_any_healthy().await {
            return Ok(None);
        }
        let best = best?;
        let response = self.stop.run_until_cancelled(runbook.bootstrap(&best)).await;
        response.context(INTERRUPTED)?.map_err(|why| anyhow!("`bootstrap` on {best}: {why}"))?;
        Ok(Some(best))
    }

    async fn stop_all(&mut self) -> anyhow::Result<()> {
        for node in self.runbook.clone().nodes() {
            self.injector.note_deaths();
            if !self.is_up(node) {
                continue;
            }
            let FaultInjector { outages, system, .. } = &mut *self.injector;
            if let Some(outages) = outages.as_mut() {
                outages.look(&system.cluster);
            }
            let holds_data = outages.as_ref().is_none_or(|it| it.holds_data(&system.cluster, node));
            let ended = system.cluster.shut_down(node, holds_data).await?;
            self.nodes.push(NodeLine::new(node).pid(ended.pid).end(&ended.status));
            let status = ended.status;
            let is_stopped =
                if holds_data { status.is_orderly_shutdown() } else { !self.is_up(node) };
            ensure!(is_stopped, "{node} did not shut down cleanly ({status})");
            self.injector.note_conditions();
        }
        Ok(())
    }

    /// Returns the node with the highest position; the first of equals.
    async fn most_advanced(&mut self) -> anyhow::Result<String> {
        for node in self.runbook.nodes() {
            let position = self.stop.run_until_cancelled(self.runbook.position(node)).await;
            let unknown = |why| anyhow!("the position of {node} is unknown: {why}");
            let position = position.context(INTERRUPTED)?.map_err(unknown)?;
            self.positions.insert(node.clone(), position);
        }
        // `max_by_key` returns the last of equal elements, so search backwards.
        let nodes = self.runbook.nodes().iter().rev();
        nodes.max_by_key(|node| &self.positions[*node]).cloned().context("there is no node")
    }

    /// Starts a node, and adds the outcome to the evidence. Returns the new incarnation.
    async fn start(&mut self, node: &str, bootstrap: Option<&str>) -> anyhow::Result<u64> {
        let started = self.injector.system.cluster.restart_from(node, bootstrap).await;
        let (pid, incarnation) = started.inspect_err(|error| {
            let mut line = NodeLine::new(node);
            let evidence = error.downcast_ref::<StartError>().and_then(StartError::evidence);
            if let Some(evidence) = evidence {
                line = line.did_not_start(evidence);
            }
            self.nodes.push(line);
        })?;
        self.nodes.push(NodeLine::new(node).new_pid(pid).incarnation(incarnation));
        self.injector.note_conditions();
        Ok(incarnation)
    }

    /// Waits for a node that was started with the operator's flags. If it exits before it is ready,
    /// the runbook may be wrong, so that is no violation.
    async fn await_ready(&mut self, node: &str, incarnation: u64) -> anyhow::Result<()> {
        let system = self.injector.system.system.clone();
        let limit = system.ready_limit_of(node);
        let mut ready =
            std::pin::pin!(tokio::time::timeout(limit, system.ready(node, incarnation)));
        loop {
            let exit = tokio::select! {
                biased;
                () = self.stop.cancelled() => bail!(INTERRUPTED),
                Some(exit) = self.injector.exits.recv() => exit,
                ready = &mut ready => {
                    let late = |_| anyhow!("{node} was not ready within {}", duration_words(limit));
                    return ready.map_err(late)?.map_err(anyhow::Error::msg);
                }
            };
            if exit.node == node && exit.incarnation == incarnation {
                self.injector.system.cluster.died(&exit);
                let evidence = exit.add_to(NodeLine::default());
                self.nodes.push(NodeLine::new(node).did_not_start(evidence));
                bail!("{node} exited before it was ready ({})", exit.status);
            }
            self.injector.note_death(&exit);
        }
    }

    fn is_up(&self, node: &str) -> bool {
        self.injector.system.cluster.pid(node).is_ok()
    }

    fn record(&mut self, outcome: &str, action: &str) {
        let evidence = self.evidence();
        self.injector.record_operator(outcome, action, evidence);
    }

    fn give_up(&mut self, why: &anyhow::Error) {
        let evidence = self.evidence();
        self.injector.give_up(&format!("{why:#}"), evidence);
    }

    fn evidence(&self) -> FaultLine {
        let line = FaultLine::default().took_ns(self.began.elapsed()).nodes(self.nodes.clone());
        line.detail("positions", &self.positions)
    }
}

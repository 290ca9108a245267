//! Makes sure that all nodes serve again at the end of a run, and records those that do not.
//!
//! The fault injector does not wait for a restarted node of a system file, which may need its peers
//! to get ready. And any node may hang without ending. The others serve meanwhile, so no check of
//! the clients' history would notice.

use std::sync::atomic::Ordering;
use std::time::Duration;

use checker::nemesis::{NodeLine, Note};
use checker::timeline::service::{Leaders, Shortfall};
use faultline_base::recorder::Line;
use faultline_spec::workload::{Workload, duration_words};
use faultline_systems::system_file::file::SystemFile;
use tokio::time::{Instant, sleep_until, timeout_at};
use tokio_util::sync::CancellationToken;

use super::limits::{catch_up_limit, recovery_wait};
use super::test_bed::TestBed;
use crate::clients::ServingNode;

/// How long a node may take to respond, after other nodes have used up the time.
const PROBE_LIMIT: Duration = Duration::from_secs(10);
/// After so long without a request to a node, its clients have turned to other nodes.
const IDLE_MAX: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(20);
/// The pause between two probes of a node that has not rejoined.
const PROBE_PAUSE: Duration = Duration::from_millis(200);

impl TestBed {
    /// Lets the clients go on until every node that they ask serves as it should. A process that
    /// hangs may still look ready: the kernel accepts connections for it.
    pub(super) async fn await_responses(&mut self, workload: &Workload, stop: &CancellationToken) {
        let limit = self.readiness_limit(workload).max(catch_up_limit(workload));
        let limit = limit.min(workload.expect.stall_limit.unwrap_or(limit));
        let leaders = leaders(workload);
        let recorder = self.recorder.clone();
        let shortfall = |node: &String| recorder.shortfall(node, leaders, IDLE_MAX);
        let mut silent = self.injector.expected_nodes();
        let began = Instant::now();
        while !silent.is_empty() && began.elapsed() < limit {
            self.injector.while_alive(tokio::time::sleep(PAUSE)).await;
            let running = self.injector.cluster().running();
            silent.retain(|node| running.contains(node));
            silent.retain(|node| !stop.is_cancelled() && shortfall(node).is_some());
        }

        // Only a node at which requests have failed is recorded.
        for node in &silent {
            if let Some(Shortfall { what, failures: 1.. }) = shortfall(node) {
                let what = format!("{what} in {} after the heal", duration_words(limit));
                self.record_not_ready(node, &what, began.elapsed());
            }
        }
    }

    /// Asks the system for all that has worked before, if it serves at all.
    pub(super) async fn send_final_requests(
        &mut self,
        workload: &Workload,
        stop: &CancellationToken,
    ) {
        let has_read_finally = self.suite.is_none() && self.recorder.phase() == "final-reads";
        if !has_read_finally || !self.serves_again(workload) || self.has_stalled_node(workload) {
            return;
        }
        let nodes = self.serving_nodes(workload);
        let requests = self.clients.request_what_worked(workload, &nodes, recovery_wait(workload));
        stop.run_until_cancelled(self.injector.while_alive(requests)).await;
    }

    /// Lists the running nodes that clients use, the likeliest to serve first. One that a permanent
    /// fault touches owes nothing itself, but it may be the only one that serves.
    pub(super) fn serving_nodes(&self, workload: &Workload) -> Vec<ServingNode> {
        let cluster = self.injector.cluster();
        let expected = self.injector.expected_nodes();
        let mut names = cluster.running();
        names.retain(|name| self.clients.names.contains(name) && !self.membership.is_outside(name));
        let leader = self.observer.leader().map(|leader| leader.node);
        names.sort_by_key(|name| (Some(name) != leader.as_ref(), !expected.contains(name)));

        let mut nodes = Vec::new();
        for name in names {
            // The reference node may have left the cluster, and its log position shows more.
            let kinds = if workload.system.is_reference() || !expected.contains(&name) {
                Vec::new()
            } else {
                self.recorder.owed_kinds(&name, leaders(workload))
            };
            nodes.push(ServingNode { incarnation: cluster.incarnation(&name), name, kinds });
        }
        nodes
    }

    /// Waits until every node is ready that no fault touches any more.
    pub(super) async fn await_readiness(&mut self, workload: &Workload, stop: &CancellationToken) {
        self.injector.restart_late_deaths().await;
        let limit = self.readiness_limit(workload);
        let began = Instant::now();
        for node in self.injector.expected_nodes() {
            if self.has_stalled_node(workload) {
                return;
            }
            let one_probe = self.system.probe_timeout(&node).max(PROBE_LIMIT);
            let left = limit.saturating_sub(began.elapsed()).max(one_probe);
            let deadline = Instant::now() + left;
            let readiness = loop {
                tokio::select! {
                    biased;
                    () = stop.cancelled() => return,
                    waited = self.wait_until_stable(&node, deadline, limit) => match waited {
                        Some(readiness) => break readiness,
                        None => self.injector.restart_late_deaths().await,
                    },
                }
            };
            if let Err(what) = readiness {
                self.record_not_ready(&node, &what, began.elapsed());
            }
        }
    }

    /// Waits until a node is ready and stable, or returns why it is not by the deadline. `limit`
    /// only appears in that message. Returns None if a process died or restarted meanwhile, which
    /// may change the result.
    async fn wait_until_stable(
        &mut self,
        node: &str,
        deadline: Instant,
        limit: Duration,
    ) -> Option<Result<(), String>> {
        let readiness = self.wait_until_ready(node, deadline, limit).await?;
        if readiness.is_err() {
            return Some(readiness);
        }
        if !self.injector.await_stable(node).await {
            return None;
        }
        self.wait_until_rejoined(node, deadline, limit).await
    }

    /// A node that forwards its requests serves, although it may have no copy of the data.
    async fn wait_until_rejoined(
        &mut self,
        node: &str,
        deadline: Instant,
        limit: Duration,
    ) -> Option<Result<(), String>> {
        // The probe may demand a whole cluster.
        while self.is_whole()
            && let Err(response) = self.system.has_rejoined(node).await
        {
            if Instant::now() >= deadline {
                let limit = duration_words(limit);
                return Some(Err(format!("had not rejoined {limit} after the heal ({response})")));
            }
            self.injector.until_death(tokio::time::sleep(PROBE_PAUSE)).await?;
        }
        Some(Ok(()))
    }

    /// Like [`Self::wait_until_stable`], without checking that a restarted node keeps running.
    async fn wait_until_ready(
        &mut self,
        node: &str,
        deadline: Instant,
        limit: Duration,
    ) -> Option<Result<(), String>> {
        if self.injector.will_restart(node) {
            if Instant::now() < deadline {
                self.injector.until_death(sleep_until(deadline)).await?;
            }
            return Some(Err(format!(
                "still kept exiting {} after the heal",
                duration_words(limit)
            )));
        }
        let cluster = self.injector.cluster();
        let running = cluster.running();
        if !running.iter().any(|name| name == node) {
            return Some(Err("was down at the end of the run".into()));
        }
        let serves = self.recorder.has_served_since_heal(node) && !self.system.awaits_setup(node);
        if serves {
            return Some(Ok(()));
        }
        // Its probe may demand a whole cluster.
        if cluster.was_ready(node) && !self.is_whole() {
            return Some(Ok(()));
        }

        // Only its probe can show that it is ready.
        let ready = self.system.ready(node, cluster.incarnation(node));
        if let Ok(ready) = self.injector.until_death(timeout_at(deadline, ready)).await? {
            return Some(ready);
        }
        let response = self.system.unready_response(Some(node)).unwrap_or_default();
        let detail = response.strip_prefix(&format!("{node}, ")).map(|text| format!(" ({text})"));
        let limit = duration_words(limit);
        let detail = detail.unwrap_or_default();
        Some(Err(format!("was not ready {limit} after the heal{detail}")))
    }

    /// Records the nodes that fail their probe, although they serve clients, perhaps by forwarding.
    pub(super) async fn record_lagging_nodes(&self) {
        for node in &self.membership.layout().members() {
            if !self.is_whole() {
                continue;
            }
            // The others were probed already.
            if self.recorder.has_served_since_heal(node) && !self.system.is_still_ready(node).await
            {
                self.record_not_ready(node, "was not ready at the end of the run", Duration::ZERO);
            }
        }
    }

    /// Whether all nodes run without faults. `ready` may demand that, although a node can serve
    /// with less.
    fn is_whole(&self) -> bool {
        let members = self.membership.layout().members();
        self.are_members_running() && self.injector.expected_nodes().len() == members.len()
    }

    pub(super) fn are_members_running(&self) -> bool {
        let running = self.injector.cluster().running();
        self.membership.layout().members().iter().all(|member| running.contains(member))
    }

    pub(super) fn readiness_limit(&self, workload: &Workload) -> Duration {
        let limit =
            self.system.ready_limit().max(workload.expect.recovers_within.unwrap_or_default());
        limit.min(workload.expect.stall_limit.unwrap_or(limit))
    }

    /// Whether a node has used up `stall_limit`, so that further waits cannot lead to a pass.
    pub(super) fn has_stalled_node(&self, workload: &Workload) -> bool {
        workload.expect.stall_limit.is_some() && self.has_unready_node.load(Ordering::Relaxed)
    }

    fn record_not_ready(&self, node: &str, what: &str, waited: Duration) {
        let cluster = self.injector.cluster();
        let is_running = cluster.running().iter().any(|name| name == node);
        // One that is down took no time, and may have refused damaged files.
        self.has_unready_node.fetch_or(is_running, Ordering::Relaxed);
        let value = NodeLine::default().incarnation(cluster.incarnation(node)).running(is_running);
        let line = Line::note(Note::NotReady, value.what(what).waited_ns(waited));
        self.recorder.record(Line { node: Some(node.into()), ..line });
    }
}

/// Returns how many nodes of the system lead at once.
pub(super) fn leaders(workload: &Workload) -> Leaders {
    match SystemFile::of(&workload.system) {
        Some(file) if file.sharded => Leaders::PerShard,
        Some(file) if file.has_no_leaders() => Leaders::None,
        _ => Leaders::One,
    }
}

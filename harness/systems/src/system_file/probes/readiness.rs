//! When a node is ready: it passes the probe of `ready`, and after a restart also the steps of
//! `setup` with `every: start`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use faultline_spec::template::Scope;
use faultline_spec::workload::duration_words;
use serde_json::Value;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::output::Output;
use crate::http::NoResponse;
use crate::system_file::file::request::{Asked, Request};
use crate::system_file::file::setup::RETRY_PAUSE;
use crate::system_file::file::{ReadyRules, SystemFile, response};
use crate::system_file::nodes::Nodes;
use crate::system_file::nodes::requester::{READY_PAUSE, Requester, asked, default_timeout};

/// How long the probe `rejoined` may take. A server may ask its peers before it responds.
const REJOINED_TIMEOUT: Duration = Duration::from_secs(10);

/// The readiness of all nodes.
#[derive(Debug)]
pub(crate) struct Readiness {
    prober: Arc<Prober>,
    /// The last start of each node. Those of an existing cluster have none.
    starts: Mutex<BTreeMap<String, Start>>,
    /// Until `setup` has run, a node that starts again has no steps to repeat.
    is_set_up: AtomicBool,
}

#[derive(Debug)]
struct Start {
    incarnation: u64,
    /// Does what must precede readiness, whether or not anybody waits for the node.
    task: AbortOnDropHandle<()>,
    /// Cancelled when the task has succeeded.
    done: CancellationToken,
}

impl Readiness {
    pub(crate) fn new(file: Arc<SystemFile>, nodes: Arc<Nodes>, output: Output) -> Self {
        let prober = Prober { file, nodes, output, obstacles: Mutex::default() };
        Self { prober: Arc::new(prober), starts: Mutex::default(), is_set_up: false.into() }
    }

    pub(crate) fn note_setup(&self) {
        self.is_set_up.store(true, Ordering::Relaxed);
    }

    /// Notes that the process of a node starts now.
    pub(crate) fn started(&self, node: &str, incarnation: u64) {
        let done = CancellationToken::new();
        let is_restart = self.is_set_up.load(Ordering::Relaxed);
        let prober = self.prober.clone();
        let name = node.to_string();
        let signal = done.clone();
        let task = AbortOnDropHandle::new(tokio::spawn(async move {
            if is_restart {
                prober.repeat_steps(&name, incarnation).await;
            } else if let Some(delay) = prober.file.ready_of(&name).rules.delay {
                let why = format!("no probe for {} (`delay`)", duration_words(delay));
                prober.record_obstacle(&name, why);
                tokio::time::sleep(delay).await;
            }
            signal.cancel();
        }));
        lock(&self.starts).insert(node.into(), Start { incarnation, task, done });
    }

    /// Ends the steps of a node that is down, so that none reaches its next process.
    pub(crate) fn stopped(&self, node: &str) {
        if let Some(start) = lock(&self.starts).get(node) {
            start.task.abort();
        }
    }

    /// Waits until a node is ready.
    pub(crate) async fn wait(&self, node: &str, incarnation: u64) {
        let done = lock(&self.starts).get(node).map(|start| start.done.clone());
        if let Some(done) = done {
            done.cancelled().await;
        }
        self.prober.wait(node, incarnation).await;
        lock(&self.prober.obstacles).remove(node);
        self.prober.output.set_ready(node, incarnation);
    }

    pub(crate) fn awaits_setup(&self, node: &str) -> bool {
        lock(&self.starts).get(node).is_some_and(|start| !start.done.is_cancelled())
    }

    /// Probes a node once. A node whose readiness shows in its log cannot be probed, and passes.
    pub(crate) async fn holds(&self, node: &str) -> bool {
        let incarnation = lock(&self.starts).get(node).map_or(0, |start| start.incarnation);
        matches!(self.prober.file.ready_of(node).request, Request::Log(_))
            || self.prober.probe(&mut self.prober.requester(), node, incarnation).await.is_ok()
    }

    /// Sends the probe `rejoined` to a node, if it votes. A gateway has no data to catch up on.
    pub(crate) async fn has_rejoined(&self, node: &str) -> Result<(), String> {
        let Prober { file, nodes, .. } = &*self.prober;
        let probe =
            file.rejoined.as_ref().filter(|_| nodes.layout().listed().contains(&node.into()));
        let Some(Asked { request, rules }) = probe else { return Ok(()) };
        let incarnation = lock(&self.starts).get(node).map_or(0, |start| start.incarnation);
        let scope = nodes.ready_scope(node, incarnation);
        let response = self.prober.requester().ask(request, &scope, REJOINED_TIMEOUT).await;
        rules.evaluate(&response.map_err(|error| error.to_string())?).map(drop)
    }

    /// Waits until a new cluster passes the probe `rejoined`, so that clients meet a whole one.
    pub(crate) async fn all_joined(&self) -> Result<(), String> {
        let limit = self.prober.file.ready_limit();
        let deadline = Instant::now() + limit;
        for node in self.prober.nodes.layout().voters() {
            while let Err(why) = self.has_rejoined(&node).await {
                if Instant::now() >= deadline {
                    let limit = duration_words(limit);
                    return Err(format!("{node} did not pass `rejoined` within {limit}: {why}"));
                }
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        }
        Ok(())
    }

    /// Waits until all nodes with this `ready` section give the same response to it.
    pub(crate) async fn agreed(&self, ready: &Asked<ReadyRules>) {
        let Some(agree) = &ready.rules.agree else { return };
        let mut requester = self.prober.requester();
        let mut nodes = self.prober.nodes.layout().members();
        // Sections are compared by address: each node has that of its role or that of the file.
        nodes.retain(|node| std::ptr::eq(self.prober.file.ready_of(node), ready));
        loop {
            let mut values: Vec<Option<Value>> = Vec::new();
            for node in &nodes {
                let response = self.prober.probe(&mut requester, node, 1).await;
                values.push(response.and_then(|response| agree.evaluate(&response)).ok());
            }
            if values.iter().all(|value| value.is_some() && *value == values[0]) {
                return;
            }
            tokio::time::sleep(READY_PAUSE).await;
        }
    }

    /// Returns the latest reason why a node was not ready: this one, or any.
    pub(crate) fn obstacle(&self, node: Option<&str>) -> Option<String> {
        let obstacles = lock(&self.prober.obstacles);
        let wanted = obstacles.iter().filter(|(name, _)| node.is_none_or(|node| node == *name));
        let (node, (_, why)) = wanted.max_by_key(|(_, (time, _))| *time)?;
        Some(format!("{node}, {why}"))
    }
}

/// Sends the readiness probes, and the steps that follow a restart.
#[derive(Debug)]
struct Prober {
    file: Arc<SystemFile>,
    nodes: Arc<Nodes>,
    output: Output,
    /// When and why each node was last found not to be ready.
    obstacles: Mutex<BTreeMap<String, (Instant, String)>>,
}

impl Prober {
    /// Retries without a limit, since a fault can keep a step from succeeding for any time. The
    /// probe precedes each attempt, so that a node that cannot be reached gets none.
    async fn repeat_steps(&self, node: &str, incarnation: u64) {
        let scope = self.nodes.step_scope(node, incarnation);
        for (number, step) in self.file.restart_steps(node, &self.nodes.layout()) {
            loop {
                self.wait(node, incarnation).await;
                let Err(why) = step.attempt(&mut self.requester(), &scope).await else { break };
                self.record_obstacle(node, format!("step {number} of `setup`: {why}"));
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        }
    }

    /// Waits until a node passes its probe.
    async fn wait(&self, node: &str, incarnation: u64) {
        if let Request::Log(_) = self.file.ready_of(node).request {
            return self.output.ready(node, incarnation).await;
        }
        let mut requester = self.requester();
        let began = Instant::now();
        while let Err(why) = self.probe(&mut requester, node, incarnation).await {
            self.record_obstacle(node, why);
            // Back off as the wait grows: a probe may cost a process, which slows the very start
            // that it waits for.
            let pause = (began.elapsed() / 20).clamp(READY_PAUSE, 5 * READY_PAUSE);
            tokio::time::sleep(pause).await;
        }
    }

    /// Returns the response of a node that passes its probe.
    async fn probe(
        &self,
        requester: &mut Requester,
        node: &str,
        incarnation: u64,
    ) -> Result<Scope, String> {
        let ready = self.file.ready_of(node);
        let scope = self.nodes.ready_scope(node, incarnation);
        let why = match send(requester, ready, &scope).await {
            Ok(response) if response::is_ready(ready.rules.when.as_ref(), &response) => {
                return Ok(response);
            }
            Ok(response) => response.summary(),
            Err(error) => error.to_string(),
        };
        Err(format!("{}: {why}", asked(&ready.request, &scope)))
    }

    /// Records why a node is not ready.
    fn record_obstacle(&self, node: &str, why: String) {
        lock(&self.obstacles).insert(node.into(), (Instant::now(), why));
    }

    fn requester(&self) -> Requester {
        Requester::new(self.nodes.launcher().clone())
    }
}

pub(crate) fn probe_timeout(ready: &Asked<ReadyRules>) -> Duration {
    ready.rules.timeout.unwrap_or_else(|| default_timeout(&ready.request))
}

async fn send(
    requester: &mut Requester,
    ready: &Asked<ReadyRules>,
    scope: &Scope,
) -> Result<Scope, NoResponse> {
    requester.ask(&ready.request, scope, probe_timeout(ready)).await
}

fn lock<T>(map: &Mutex<T>) -> MutexGuard<'_, T> {
    map.lock().expect("no thread panics while it holds the map")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system_file::nodes::program::Launcher;

    #[test]
    fn timeout_of_a_probe_replaces_the_default() {
        let seconds = |yaml| probe_timeout(&serde_yaml::from_str(yaml).unwrap()).as_secs();
        assert_eq!(["exec: [a]", "{ exec: [a], timeout: 20s }"].map(seconds), [10, 20]);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn command_that_starts_slowly_can_report_that_a_node_is_ready() {
        let (launcher, _directory) = Launcher::without_guard();
        let request = serde_yaml::from_str("command: [sleep, '1.2']").unwrap();
        let response = send(&mut Requester::new(launcher), &request, &Scope::default()).await;
        assert!(response::is_ready(None, &response.unwrap()));
    }
}

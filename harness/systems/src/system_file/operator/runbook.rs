//! Sends the requests of the section `recover`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use checker::nemesis::ProcessEnd;
use faultline_spec::template::Scope;
use serde_json::Value;
use tokio::task::JoinSet;

use super::setup::retry;
use crate::system_file::file::recover::{HEALTH_LIMIT, RecoverRules};
use crate::system_file::file::request::{Asked, HookRules, Pattern};
use crate::system_file::file::response;
use crate::system_file::file::setup::select;
use crate::system_file::nodes::Nodes;
use crate::system_file::nodes::program::Launcher;
use crate::system_file::nodes::requester::Requester;

/// The requests of an operator to the nodes of a run.
#[derive(Debug)]
pub struct Runbook {
    rules: RecoverRules,
    nodes: Vec<String>,
    scopes: Arc<BTreeMap<String, Scope>>,
    launcher: Launcher,
}

impl Runbook {
    pub(crate) fn new(rules: &RecoverRules, all: &Nodes) -> Arc<Self> {
        let layout = all.layout();
        let scopes = all.scopes();
        let launcher = all.launcher().clone();
        let nodes = rules.on.as_ref().map_or_else(|| layout.voters(), |on| select(on, &layout));
        Arc::new(Self { rules: rules.clone(), nodes, scopes, launcher })
    }

    /// Returns the nodes that the operator looks after.
    pub fn nodes(&self) -> &[String] {
        &self.nodes
    }

    /// Returns how long the operator lets the cluster try by itself.
    pub fn patience(&self) -> Duration {
        self.rules.after
    }

    /// Whether the operator restarts the nodes, instead of sending a request.
    pub fn restarts(&self) -> bool {
        self.rules.bootstrap.is_none()
    }

    /// Whether a node ended on purpose, because it lacks its peers.
    pub fn expects_exit(&self, node: &str, status: &ProcessEnd, last_lines: &[String]) -> bool {
        let explains = |pattern: &Pattern| last_lines.iter().any(|line| pattern.matches(line));
        self.nodes.iter().any(|name| name == node)
            && status.is_exit_or_abort()
            && self.rules.exits.as_ref().is_some_and(explains)
    }

    /// Whether any node belongs to a working cluster.
    pub async fn is_any_healthy(self: &Arc<Self>) -> bool {
        let mut probes = JoinSet::new();
        for node in self.nodes.clone() {
            let this = self.clone();
            probes.spawn(async move { this.ask(&this.rules.healthy, &node, HEALTH_LIMIT).await });
        }
        while let Some(probe) = probes.join_next().await {
            if matches!(probe, Ok(Ok(_))) {
                return true;
            }
        }
        false
    }

    /// Asks how advanced a node is. Positions compare lexicographically, such as `[term, index]`.
    pub async fn position(&self, node: &str) -> Result<Vec<i64>, String> {
        let Asked { request, rules } = &self.rules.position;
        let read = |response: &Scope| {
            let position = response::evaluate(&rules.value, response).and_then(integers);
            position.map_err(|why| format!("{why} ({})", response.summary()))
        };
        let needs_body = true;
        retry(&self.launcher, request, &self.scopes[node], self.rules.within, needs_body, read)
            .await
    }

    /// Sends the request `bootstrap`, once. Returns the response.
    pub async fn bootstrap(&self, node: &str) -> Result<String, String> {
        let asked = self.rules.bootstrap.as_ref().ok_or("there is no such request")?;
        self.ask(asked, node, self.rules.within).await
    }

    async fn ask(
        &self,
        asked: &Asked<HookRules>,
        node: &str,
        limit: Duration,
    ) -> Result<String, String> {
        let mut requester = Requester::new(self.launcher.clone());
        let response = requester.ask(&asked.request, &self.scopes[node], limit).await;
        asked.rules.evaluate(&response.map_err(|error| error.to_string())?)
    }
}

/// Converts an integer or a list of integers to a position. Refuses strings, because "9" would
/// count as more advanced than "10".
fn integers(value: Value) -> Result<Vec<i64>, String> {
    let parts = value.as_array().map_or_else(|| std::slice::from_ref(&value), Vec::as_slice);
    let parts: Option<Vec<_>> = parts.iter().map(Value::as_i64).collect();
    let parts = parts.filter(|parts| !parts.is_empty());
    parts.ok_or_else(|| format!("expected an integer or a list of integers, found {value}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn position_is_an_integer_or_a_list_of_them() {
        assert_eq!(integers(json!(-1)), Ok(vec![-1]));
        assert_eq!(integers(json!([2, 10])), Ok(vec![2, 10]));
        for wrong in [json!("9"), json!(null), json!([]), json!([1, null]), json!(1.5)] {
            assert!(integers(wrong.clone()).is_err(), "{wrong}");
        }
    }
}

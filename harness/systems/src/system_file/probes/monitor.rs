//! Asks a node of a custom system who leads, and for a digest of its state.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use faultline_spec::template::{Expression, Scope};
use serde_json::Value;

use super::output::Output;
use crate::system_file::file::request::Request;
use crate::system_file::file::{Leadership, SystemFile, response};
use crate::system_file::nodes::requester::{Requester, default_timeout};
use crate::{KnownLeader, Monitor, StateDigest, Status};

/// Asks one node.
pub(crate) struct SystemFileMonitor {
    pub(crate) file: Arc<SystemFile>,
    pub(crate) node: String,
    pub(crate) scope: Scope,
    pub(crate) requester: Requester,
    pub(crate) output: Output,
}

#[async_trait]
impl Monitor for SystemFileMonitor {
    async fn status(&mut self, limit: Duration) -> Option<Status> {
        let mut status = Status { leader: KnownLeader::Untold, ..Status::default() };
        let Leadership::Sources(sources) = &self.file.leader else { return Some(status) };
        if !self.file.may_lead(&self.node) {
            return Some(status);
        }

        let mut has_responded = false;
        for source in sources {
            let mut since = None;
            let (leads, term, kind) = if let Request::Log(_) = source.request {
                let led = self.output.led(&self.node);
                since = led.map(|led| led.at);
                (led.is_some(), led.and_then(|led| led.term), "log")
            } else {
                let default = default_timeout(&source.request).max(limit);
                let limit = source.rules.timeout.unwrap_or(default);
                // A truncated term would seem to have decreased.
                let has_term = source.rules.term.is_some();
                let response =
                    self.requester.ask_for(&source.request, &self.scope, limit, has_term).await;
                let Ok(response) = response else { continue };
                let leads = source.rules.leads.as_ref().is_some_and(|rule| {
                    response::applies(rule, &response) && rule.holds(&response)
                });
                let term = source.rules.term.as_ref().and_then(|term| number(term, &response));
                (leads, term, source.request.kind())
            };
            has_responded = true;

            // If several sources say that the node leads, the one with the highest term counts.
            let is_newest_claim = !status.leads || term > status.term;
            if leads && is_newest_claim {
                status.leads = true;
                status.term = term;
                status.source = Some(kind);
                status.leads_since = since;
            }
        }
        has_responded.then_some(status)
    }

    async fn digest(&mut self, limit: Duration) -> Result<StateDigest, String> {
        let digest = self.file.digest.as_ref().ok_or("the system has no `digest`")?;
        let needs_body = true;
        let response =
            self.requester.ask_for(&digest.request, &self.scope, limit, needs_body).await;
        let response = response.map_err(|error| error.to_string())?;
        let lacks = |key| format!("no `{key}` in the response: {}", response.summary());
        let value = match response::evaluate(&digest.rules.value, &response)? {
            Value::Null => return Err(lacks("value")),
            Value::String(text) => text,
            other => other.to_string(),
        };
        let index = match &digest.rules.index {
            Some(index) => Some(number(index, &response).ok_or_else(|| lacks("index"))?),
            None => None,
        };
        let is_not_found = response::is_unexpected_error(&digest.rules.value, &response);
        Ok(StateDigest { value, index, is_not_found })
    }
}

/// Evaluates an expression to a number, which the response may have as a string.
fn number(expression: &Expression, scope: &Scope) -> Option<u64> {
    match expression.evaluate(scope).ok()? {
        Value::String(text) => text.parse().ok(),
        value => value.as_u64(),
    }
}

#[cfg(test)]
mod tests {
    use faultline_base::recorder::Recorder;

    use super::*;
    use crate::system_file::nodes::program::Launcher;

    #[tokio::test(flavor = "multi_thread")]
    async fn output_of_a_failed_probe_is_no_digest_and_no_leadership() {
        for (exit, counts) in [(0, true), (1, false)] {
            let probe = format!("command: [sh, -c, 'echo leader; echo why >&2; exit {exit}']");
            let yaml = format!(
                "{{ node: {{ program: x }}, ready: {{ {probe} }}, clients: {{}},
                    leader: {{ {probe}, leads: '\"leader\" in output', term: 1 }},
                    digest: {{ {probe}, value: output }} }}"
            );
            let file: Arc<SystemFile> = Arc::new(serde_yaml::from_str(&yaml).unwrap());
            let (launcher, directory) = Launcher::without_guard();
            let recorder = Recorder::create(&directory.path().join("history.jsonl")).unwrap();
            let output = Output::new(&file, Arc::new(recorder));
            let node = "n1".into();
            let scope = Scope::default();
            let requester = Requester::new(launcher);
            let mut monitor = SystemFileMonitor { file, node, scope, requester, output };
            let limit = Duration::from_secs(20);
            let error = monitor.digest(limit).await.err();
            assert_eq!(error.map(|it| it.contains("errors why")), (!counts).then_some(true));
            let status = monitor.status(limit).await.unwrap();
            assert_eq!((status.leads, status.term.is_some()), (counts, counts));
        }
    }
}

//! Runs the steps of `setup`.

use std::time::Duration;

use faultline_spec::template::Scope;
use faultline_spec::workload::duration_words;
use tokio::time::Instant;

use crate::SetupError;
use crate::system_file::file::request::{Asked, HookRules, Request};
use crate::system_file::file::setup::{Action, RETRY_PAUSE, Step};
use crate::system_file::file::{SystemFile, response};
use crate::system_file::nodes::Nodes;
use crate::system_file::nodes::program::Launcher;
use crate::system_file::nodes::requester::{Requester, asked};

impl SystemFile {
    /// Runs the steps of `setup` in order. Fails with the response of one that does not succeed.
    /// A prepared cluster needs only those that follow every start.
    pub(crate) async fn set_up(&self, nodes: &Nodes, is_prepared: bool) -> Result<(), SetupError> {
        for (number, step) in (1..).zip(&self.setup) {
            if is_prepared && !step.follows_every_start() {
                continue;
            }
            let layout = nodes.layout();
            for node in step.targets(&layout).iter().filter(|node| layout.is_member(node)) {
                step.run(number, &nodes.step_scope(node, 1), nodes, self).await.map_err(|why| {
                    let place = match step.action {
                        Action::Request(_) => format!(" on {node}"),
                        Action::Run(_) => String::new(),
                    };
                    let why =
                        format!("step {number} of `setup` in the system file failed{place}: {why}");
                    SetupError { why, node: Some(node.clone()) }
                })?;
            }
        }
        Ok(())
    }
}

impl Step {
    /// Sends the request of a step with `every` once.
    pub(crate) async fn attempt(
        &self,
        requester: &mut Requester,
        scope: &Scope,
    ) -> Result<(), String> {
        let Action::Request(Asked { request, rules }) = &self.action else {
            unreachable!("`run` excludes `every`")
        };
        let response = requester.ask(request, scope, self.within).await;
        rules.evaluate(&response.map_err(|error| error.to_string())?).map(drop)
    }

    /// Checks the response to its request, and stores what the step keeps.
    pub(crate) fn accept(
        &self,
        rules: &HookRules,
        response: &Scope,
        nodes: &Nodes,
        file: &SystemFile,
    ) -> Result<(), String> {
        match rules.evaluate(response) {
            Ok(_) => self.keep.store(response, nodes.kept(), &file.text),
            Err(why) if !self.may_be_secret(response) => Err(why),
            Err(_) => Err("`when` does not hold for the response, which may be secret".into()),
        }
    }

    /// Whether a response may have values that the step should keep.
    pub(crate) fn may_be_secret(&self, response: &Scope) -> bool {
        !self.keep.is_empty() && !response::is_error(response)
    }

    pub(crate) async fn run(
        &self,
        number: usize,
        scope: &Scope,
        nodes: &Nodes,
        file: &SystemFile,
    ) -> Result<(), String> {
        match &self.action {
            Action::Request(Asked { request, rules }) => {
                let accept = |response: &Scope| self.accept(rules, response, nodes, file);
                let needs_body = false; // A step has effects, so a response is never fetched twice.
                retry(nodes.launcher(), request, scope, self.within, needs_body, accept).await
            }
            Action::Run(spec) => {
                let directory = format!("setup+{number}");
                let ran = nodes.run_once(&directory, spec, scope, self.within).await;
                ran.map_err(|error| format!("{error:#}"))
            }
        }
    }
}

/// Sends a request until a response is accepted. After the limit, fails with the first and the last
/// error: an attempt that was half done often makes all later ones fail for another reason.
/// Only a request without effect may set `needs_body`, which repeats it to rule out truncation.
pub(crate) async fn retry<T>(
    launcher: &Launcher,
    request: &Request,
    scope: &Scope,
    limit: Duration,
    needs_body: bool,
    accept: impl Fn(&Scope) -> Result<T, String>,
) -> Result<T, String> {
    let mut requester = Requester::new(launcher.clone());
    let deadline = Instant::now() + limit;
    let mut errors: Vec<String> = Vec::new();
    while errors.is_empty() || Instant::now() < deadline {
        let left = deadline.saturating_duration_since(Instant::now());
        let response = requester.ask_for(request, scope, left, needs_body).await;
        let error = match response.map(|response| accept(&response)) {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(error)) => error,
            // The deadline cut this attempt short, so the one before says more.
            Err(_) if Instant::now() >= deadline && !errors.is_empty() => break,
            Err(error) => error.to_string(),
        };
        // Keep only the first error and the latest.
        errors.truncate(1);
        errors.push(error);
        tokio::time::sleep(RETRY_PAUSE).await;
    }
    errors.dedup();
    let request = asked(request, scope);
    let limit = duration_words(limit);
    Err(format!("`{request}` did not succeed within {limit}: {}", errors.join("; at last ")))
}

//! The section `setup` of a system file: steps that run once, when the nodes are ready.

use std::time::Duration;

use faultline_spec::template::{Expression, Scope};
use faultline_spec::workload::{Layout, duration_words, units};
use faultline_spec::yaml::{schema, suggest};
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Deserializer};
use tokio::time::Instant;

use super::file::{NodeSpec, SystemFile};
use super::nodes::Nodes;
use super::program::Launcher;
use super::request::{Asked, HookRules, MayAsk, Request};
use super::requester::{Requester, asked, try_request};
use crate::SetupError;

/// The pause between two attempts.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// How long a program may take by default. It often waits for the cluster by itself.
const RUN_LIMIT: Duration = Duration::from_secs(180);

/// A step of `setup`.
#[derive(Clone, Debug)]
pub(super) struct Step {
    action: Action,
    on: Option<String>,
    within: Duration,
}

/// What a step does.
#[derive(Clone, Debug)]
enum Action {
    /// Sends a request until it succeeds.
    Request(Asked<HookRules>),
    /// Runs a program once, like an init container.
    Run(Box<NodeSpec>),
}

/// The keys of a step beside its request.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StepRules {
    /// Instead of a request: a program or an image that runs once, with the keys of `node`.
    run: Option<Box<NodeSpec>>,
    /// The node that receives the request, or a role for its first node; default the first node.
    on: Option<String>,
    /// Whether the response means that the step succeeded; by default any that is not an error.
    when: Option<Expression>,
    /// How long the step is retried, default 30s; or how long `run` may take, default 3m.
    #[serde(default, with = "units::SomeDurationText")]
    within: Option<Duration>,
}

pub(super) fn default_limit() -> Duration {
    Duration::from_secs(30)
}

schema!(Step, |generator| {
    let schema = Asked::<StepRules>::json_schema(generator);
    json_schema!({ "allOf": [schema] })
});

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let MayAsk { request, rules } = MayAsk::deserialize(deserializer)?;
        let StepRules { run, on, when, within } = rules;
        let limit = if run.is_some() { RUN_LIMIT } else { default_limit() };
        let within = within.unwrap_or(limit);
        let action = match (request, run) {
            (None, Some(spec)) if when.is_none() => Action::Run(spec),
            (Some(Request::Log(_)) | None, _) | (_, Some(_)) => {
                let message = "a step needs a request: http, command, exec or tcp; or else `run`, \
                               without `when`";
                return Err(serde::de::Error::custom(message));
            }
            (Some(request), None) => Action::Request(Asked { request, rules: HookRules { when } }),
        };
        Ok(Self { action, on, within })
    }
}

impl Step {
    /// Fills in the templates, to find mistakes.
    pub(super) fn try_out(&self, scope: &Scope) -> Result<(), String> {
        match &self.action {
            Action::Request(Asked { request, rules }) => {
                try_request(request, scope)?;
                rules.when.as_ref().and_then(|when| when.objection(scope)).map_or(Ok(()), Err)
            }
            Action::Run(spec) => spec.try_out_once(scope),
        }
    }

    async fn run(&self, number: usize, scope: &Scope, nodes: &Nodes) -> Result<(), String> {
        match &self.action {
            Action::Request(Asked { request, rules }) => {
                let accept = |response: &Scope| rules.judge(response).map(drop);
                retry(nodes.launcher(), request, scope, self.within, false, accept).await
            }
            Action::Run(spec) => {
                let folder = format!("setup+{number}");
                let ran = nodes.run_once(&folder, spec, scope, self.within).await;
                ran.map_err(|error| format!("{error:#}"))
            }
        }
    }
}

impl SystemFile {
    /// Runs the steps of `setup` in order. Fails with the response of one that does not succeed.
    pub(super) async fn set_up(&self, nodes: &Nodes) -> Result<(), SetupError> {
        let (scopes, layout) = (nodes.scopes(), nodes.layout());
        for (number, step) in (1..).zip(&self.setup) {
            let node = &select(step.on.as_ref().unwrap_or(&layout.nodes[0]), &layout)[0];
            step.run(number, &scopes[node], nodes).await.map_err(|why| {
                let place = match step.action {
                    Action::Request(_) => format!(" on {node}"),
                    Action::Run(_) => String::new(),
                };
                let why =
                    format!("step {number} of `setup` in the system file failed{place}: {why}");
                SetupError { why, node: Some(node.clone()) }
            })?;
        }
        Ok(())
    }

    /// Says which `on` of `setup` and `recover` means no node of a cluster.
    pub(crate) fn unknown_target(&self, layout: &Layout) -> Option<String> {
        let roles = layout.roles.iter().filter(|role| !role.nodes.is_empty());
        let known = layout.nodes.iter().chain(roles.map(|role| &role.name));
        let known: Vec<_> = known.map(String::as_str).collect();
        let of_recover = self.recover.as_ref().and_then(|rules| rules.on.as_ref());
        if let Some(on) = of_recover.filter(|on| layout.role(on).is_none()) {
            return Some(format!("`on: {on}` under `recover` in the system file is not a role"));
        }
        let mut named = self.setup.iter().filter_map(|step| step.on.as_ref()).chain(of_recover);
        let on = named.find(|on| !known.contains(&on.as_str()))?;
        let hint = suggest(on, &known);
        Some(format!("`on: {on}` in the system file is neither a node nor a role{hint}"))
    }

    /// Returns the programs and images that steps run.
    pub(super) fn setup_programs(&self) -> impl Iterator<Item = &NodeSpec> {
        self.setup.iter().filter_map(|step| match &step.action {
            Action::Run(spec) => Some(&**spec),
            Action::Request(_) => None,
        })
    }

    /// Returns how long all steps may take.
    pub fn setup_limit(&self) -> Duration {
        self.setup.iter().map(|step| step.within + RETRY_PAUSE).sum()
    }
}

/// Returns the nodes that `on` means: one, or those of a role.
pub(super) fn select(on: &str, layout: &Layout) -> Vec<String> {
    layout.role(on).map_or_else(|| vec![on.to_string()], |role| role.nodes.clone())
}

/// Sends a request until a response is accepted. After the limit, fails with the first and the last
/// error: an attempt that was half done often makes all later ones fail for another reason.
/// Only a request without effect may set `needs_body`, which repeats it to rule out truncation.
pub(super) async fn retry<T>(
    launcher: &Launcher,
    request: &Request,
    scope: &Scope,
    limit: Duration,
    needs_body: bool,
    accept: impl Fn(&Scope) -> Result<T, String>,
) -> Result<T, String> {
    let (mut requester, deadline) = (Requester::new(launcher.clone()), Instant::now() + limit);
    let mut errors: Vec<String> = Vec::new();
    while errors.is_empty() || Instant::now() < deadline {
        let left = deadline.saturating_duration_since(Instant::now());
        let response = requester.ask_for(request, scope, left, needs_body).await;
        let error = match response.map(|it| accept(&it)) {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(error)) => error,
            // The deadline cut this attempt short, so the one before says more.
            Err(_) if Instant::now() >= deadline && !errors.is_empty() => break,
            Err(error) => error.to_string(),
        };
        errors.truncate(1);
        errors.push(error);
        tokio::time::sleep(RETRY_PAUSE).await;
    }
    errors.dedup();
    let (request, limit) = (asked(request, scope), duration_words(limit));
    Err(format!("`{request}` did not succeed within {limit}: {}", errors.join("; at last ")))
}

//! The section `setup` of a system file: steps that run when the nodes are ready.

use std::time::Duration;

use faultline_spec::template::{Expression, Scope};
use faultline_spec::workload::{Layout, units};
use faultline_spec::yaml::{schema, suggest};
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Deserializer};

use super::keep::{self, Keep};
use super::request::{Asked, HookRules, MayAsk, Request, try_request};
use super::{NodeSpec, SystemFile};

/// The pause between two attempts.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// How long a program may take by default. It often waits for the cluster by itself.
const RUN_LIMIT: Duration = Duration::from_secs(180);

/// A step of `setup`.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) action: Action,
    on: Option<String>,
    every: Option<Every>,
    pub(crate) keep: Keep,
    pub(crate) within: Duration,
}

/// How often a step runs, if not once.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
enum Every {
    /// On every node, one after the other.
    Node,
    /// The same, and again on each node that restarts. That node is not ready until the step has
    /// succeeded, and `within` limits each attempt. Existing clusters do not support it.
    Start,
}

/// What a step does.
#[derive(Clone, Debug)]
pub(crate) enum Action {
    /// Sends a request until it succeeds.
    Request(Asked<HookRules>),
    /// Runs a program once, like an init container.
    Run(Box<NodeSpec>),
}

/// The keys of a step beside its request.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StepRules {
    /// Instead of a request: a program or an image that runs once, with the keys of `node`. It must
    /// exit with 0.
    run: Option<Box<NodeSpec>>,
    /// The node that receives the request, or a role for its first node; default the first node.
    /// With `every`, a role means all its nodes, and the default is all nodes.
    on: Option<String>,
    every: Option<Every>,
    /// Expressions of the response, whose values later templates see as the strings `kept.NAME`.
    /// They are masked like secrets. `ready` first runs before they exist, so it needs the filter
    /// `default`. This key cannot be used with `every` or `prepare`.
    #[serde(default)]
    keep: Keep,
    /// Whether the response means that the step succeeded; by default any that is not an error.
    when: Option<Expression>,
    /// How long the step is retried, default 30s; or how long `run` may take, default 3m.
    #[serde(default, with = "units::SomeDurationText")]
    within: Option<Duration>,
}

pub(crate) fn default_limit() -> Duration {
    Duration::from_secs(30)
}

schema!(Step, |generator| {
    let schema = Asked::<StepRules>::json_schema(generator);
    json_schema!({ "allOf": [schema] })
});

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let MayAsk { request, rules } = MayAsk::deserialize(deserializer)?;
        let StepRules { run, on, every, keep, when, within } = rules;
        let exclusive_keys = [run.is_some(), every.is_some(), !keep.is_empty()];
        if exclusive_keys.iter().filter(|is_set| **is_set).count() > 1 {
            let message = "a step can have only one of `run`, `every` and `keep`";
            return Err(serde::de::Error::custom(message));
        }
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
        Ok(Self { action, on, every, keep, within })
    }
}

impl Step {
    /// Whether its action depends on a name.
    fn uses(&self, name: &str) -> bool {
        match &self.action {
            Action::Request(Asked { request, rules }) => {
                request.uses(name) || rules.when.as_ref().is_some_and(|when| when.uses(name))
            }
            Action::Run(spec) => spec.templates().any(|template| template.uses(name)),
        }
    }

    pub(crate) fn follows_every_start(&self) -> bool {
        self.every == Some(Every::Start)
    }

    /// Returns the nodes on which it runs.
    pub(crate) fn targets(&self, layout: &Layout) -> Vec<String> {
        let mut nodes =
            self.on.as_ref().map_or_else(|| layout.nodes.clone(), |on| select(on, layout));
        if self.every.is_none() {
            nodes.truncate(1);
        }
        nodes
    }

    /// Fills in the templates, to find errors.
    fn try_out(&self, scope: &Scope) -> Result<(), String> {
        match &self.action {
            Action::Request(Asked { request, rules }) => {
                try_request(request, scope)?;
                rules.when.as_ref().and_then(|when| when.problem(scope)).map_or(Ok(()), Err)
            }
            Action::Run(spec) => spec.try_out_once(scope),
        }
    }
}

impl SystemFile {
    /// Returns the steps that follow a restart of a node, with their numbers.
    pub(crate) fn restart_steps(&self, node: &str, layout: &Layout) -> Vec<(usize, &Step)> {
        let steps = (1..).zip(&self.setup).filter(|(_, step)| step.follows_every_start());
        steps.filter(|(_, step)| step.targets(layout).iter().any(|target| target == node)).collect()
    }

    /// Whether `setup` depends on the keys of the workload, which no other section sees.
    pub fn setup_uses_keys(&self) -> bool {
        self.setup.iter().any(|step| step.uses("keys"))
    }

    /// Whether steps keep values, which count as secrets.
    pub fn keeps_values(&self) -> bool {
        self.kept_names().next().is_some()
    }

    pub(crate) fn kept_names(&self) -> impl Iterator<Item = &String> {
        self.setup.iter().flat_map(|step| step.keep.names())
    }

    /// Whether a text begins an expression of `keep`. `token: output` only looks like a password.
    pub(crate) fn is_kept_expression(&self, text: &str) -> bool {
        self.setup
            .iter()
            .flat_map(|step| step.keep.sources())
            .any(|source| source.starts_with(text))
    }

    /// Finds the errors in the steps. Each sees only what earlier ones keep.
    pub(crate) fn try_steps(&self, scope: &Scope) -> Vec<Result<(), String>> {
        let try_step = |(index, step): (usize, &Step)| {
            let earlier = || self.setup[..index].iter().flat_map(|step| step.keep.names());
            if let Some(name) = step.keep.names().find(|name| earlier().any(|kept| kept == *name)) {
                return Err(format!("two steps keep `{name}`: rename one"));
            }
            if !step.keep.is_empty() && self.prepare.is_some() {
                return Err(
                    "a prepared cluster stores no values: remove `keep` or `prepare`".into()
                );
            }
            if step.follows_every_start() && self.is_existing_cluster() {
                return Err("`every: start` applies only to nodes that Faultline starts".into());
            }
            step.try_out(&keep::made_up(scope, earlier()))
        };
        self.setup.iter().enumerate().map(try_step).collect()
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
    pub(crate) fn setup_programs(&self) -> impl Iterator<Item = &NodeSpec> {
        self.setup.iter().filter_map(|step| match &step.action {
            Action::Run(spec) => Some(&**spec),
            Action::Request(_) => None,
        })
    }

    /// Returns how long all steps may take.
    pub fn setup_limit(&self, layout: &Layout) -> Duration {
        let limit = |step: &Step| (step.within + RETRY_PAUSE) * step.targets(layout).len() as u32;
        self.setup.iter().map(limit).sum()
    }
}

/// Returns the nodes that `on` means: one, or those of a role.
pub(crate) fn select(on: &str, layout: &Layout) -> Vec<String> {
    layout.role(on).map_or_else(|| vec![on.to_string()], |role| role.nodes.clone())
}

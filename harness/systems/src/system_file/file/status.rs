//! The section `status` of a system file.

use std::collections::BTreeMap;
use std::time::Duration;

use faultline_spec::template::{Expression, Scope};
use faultline_spec::workload::units;
use schemars::JsonSchema;
use serde::Deserialize;

use super::request::{Asked, Request, try_request};

/// The default pause between two samples of a node. A command costs a process each time.
const PAUSE: Duration = Duration::from_millis(20);
const COMMAND_PAUSE: Duration = Duration::from_millis(500);
/// A name must fit into a fingerprint.
const NAME_CHARS_MAX: usize = 80;

/// The invariants of the responses to a request that is repeated throughout a run. With roles, it
/// goes only to the nodes to which `leader` applies.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StatusRules {
    /// The pause between two requests to a node. Default: 20ms, or 500ms for a command.
    every: Option<Pause>,
    /// The invariants, by name. A name consists of letters, `-` and `_`. A response is skipped if
    /// an expression fails, or gives none or the wrong type.
    pub(crate) invariants: BTreeMap<String, Invariant>,
}

#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[schemars(inline)]
struct Pause(#[serde(with = "units::DurationText")] Duration);

/// One of `holds`, `never_decreases` and `agree`. If it uses `peer`, it applies to each peer, until
/// a fault takes the data of that peer.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Invariant {
    /// The responses to which it applies. Default: all that are not errors. Errors count only if it
    /// uses `status` or `exit`.
    pub(crate) when: Option<Expression>,
    /// A condition that is true of each response.
    holds: Option<Expression>,
    /// A number that does not decrease until the node restarts, `per` changes or `when` is false.
    /// If a supervisor within the node restarts the server, put the pid of the server into `per`.
    /// An existing cluster needs `across_restarts`, because its restarts are not seen either.
    never_decreases: Option<Expression>,
    /// Whether `never_decreases` also holds across restarts, as for a term that is stored on disk.
    /// The number then starts over only if `per` changes, or if a fault takes the data of the node.
    /// The node must report only what it has stored. It soon learns a lost term from its peers, so
    /// this needs a fault that kills all nodes.
    #[serde(default)]
    pub(crate) across_restarts: bool,
    /// A value that is the same on all nodes, at all times.
    agree: Option<Expression>,
    /// Only responses with the same value of this are compared, such as those of one term.
    pub(crate) per: Option<Expression>,
}

/// What an invariant requires of its expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    Holds,
    NeverDecreases,
    Agree,
}

impl Asked<StatusRules> {
    /// Returns the errors of the section, each with the path of its key. `sees_restarts` is whether
    /// the harness starts the nodes, and so knows of every restart.
    pub(crate) fn errors(&self, scope: &Scope, sees_restarts: bool) -> Vec<(Vec<&str>, String)> {
        let own = self.validate(scope).err().map(|error| (vec!["status"], error));
        let invariants = self.rules.invariants.iter().filter_map(|(name, invariant)| {
            let result =
                validate_name(name).and_then(|()| invariant.validate(scope, sees_restarts));
            Some((vec!["status", "invariants", name], result.err()?))
        });
        own.into_iter().chain(invariants).collect()
    }

    /// Returns the pause of the file, or else a default of at least `least`.
    pub(crate) fn pause(&self, least: Duration) -> Duration {
        match (self.rules.every, &self.request) {
            (Some(Pause(every)), _) => every,
            (None, Request::Command(_) | Request::Exec(_)) => COMMAND_PAUSE.max(least),
            (None, _) => PAUSE.max(least),
        }
    }

    fn validate(&self, scope: &Scope) -> Result<(), String> {
        if matches!(self.request, Request::Log(_)) {
            Err("`status` needs a request: http, tcp, command or exec".into())
        } else if self.rules.invariants.is_empty() {
            Err("`status` needs at least one invariant".into())
        } else if self.pause(Duration::ZERO) < Duration::from_millis(1) {
            Err("`every` must be at least 1ms".into())
        } else {
            try_request(&self.request, scope)
        }
    }
}

impl Invariant {
    /// Returns the rule with its expression. Fails unless exactly one is set.
    pub(crate) fn rule(&self) -> Result<(Rule, &Expression), String> {
        match (&self.holds, &self.never_decreases, &self.agree) {
            (Some(value), None, None) => Ok((Rule::Holds, value)),
            (None, Some(value), None) => Ok((Rule::NeverDecreases, value)),
            (None, None, Some(value)) => Ok((Rule::Agree, value)),
            _ => {
                Err("an invariant needs exactly one of `holds`, `never_decreases` and `agree`"
                    .into())
            }
        }
    }

    pub(crate) fn expressions(&self) -> impl Iterator<Item = &Expression> {
        [&self.when, &self.holds, &self.never_decreases, &self.agree, &self.per]
            .into_iter()
            .flatten()
    }

    fn validate(&self, scope: &Scope, sees_restarts: bool) -> Result<(), String> {
        let (rule, _) = self.rule()?;
        match rule {
            Rule::Holds if self.per.is_some() => {
                Err("`per` applies only to `never_decreases` and `agree`".into())
            }
            Rule::Holds | Rule::Agree if self.across_restarts => {
                Err("`across_restarts` applies only to `never_decreases`".into())
            }
            Rule::NeverDecreases if !sees_restarts && !self.across_restarts => {
                Err("`never_decreases` applies only to nodes that Faultline starts, because it \
                     must know of every restart"
                    .into())
            }
            _ => self
                .expressions()
                .find_map(|expression| expression.problem(scope))
                .map_or(Ok(()), Err),
        }
    }
}

/// Checks the name of an invariant. It must have no digits: fingerprints mask words with digits, so
/// two such names would share a fingerprint.
fn validate_name(name: &str) -> Result<(), String> {
    let is_valid = name.starts_with(char::is_alphabetic)
        && name.chars().all(|c| c.is_alphabetic() || "-_".contains(c))
        && name.chars().count() <= NAME_CHARS_MAX;
    if is_valid {
        return Ok(());
    }
    Err(format!(
        "the name of an invariant begins with a letter, and has up to {NAME_CHARS_MAX} letters, \
         `-` and `_`, but no digits"
    ))
}

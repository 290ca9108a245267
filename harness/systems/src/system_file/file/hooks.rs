//! Hooks: requests of an operator, and commands that begin and end faults.

use std::sync::Arc;
use std::time::Duration;

use faultline_spec::template::{Expression, Scope, Template, arguments};
use faultline_spec::workload::units;
use faultline_spec::yaml::schema;
use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Deserializer};

use super::request::{Asked, HookRules, MayAsk, Request, try_request};

/// The timeout of a hook with commands that sets no `within`.
const DEFAULT_WITHIN: Duration = Duration::from_secs(30);

/// An action on a node.
#[derive(Clone, Debug)]
pub enum Hook {
    /// A request of an operator.
    Request(Asked<HookRules>),
    /// A fault that commands begin and end.
    Commands(Arc<CommandHook>),
}

/// Commands that begin and end a fault.
#[derive(Clone, Debug)]
pub struct CommandHook {
    pub(crate) begin: Vec<Template>,
    /// None if nothing undoes the fault.
    pub(crate) end: Option<Vec<Template>>,
    /// The probe for whether a node serves again. Defaults to `ready` of the file.
    pub(crate) ready: Option<Asked<HookRules>>,
    /// The probe for whether the fault is active.
    pub(crate) effect: Option<Asked<HookRules>>,
    /// How long each command may take, and after it the node until it is ready.
    pub(crate) within: Duration,
}

/// A hook as written: a request with `when`, or commands.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RawHook {
    /// Whether the response means that the action succeeded.
    when: Option<Expression>,
    /// The command that begins the fault on a node. It runs once for each node, without a shell.
    begin: Option<Vec<Template>>,
    /// The command that ends it. Without it, Faultline only waits until the node is ready.
    end: Option<Vec<Template>>,
    /// A request that checks whether a node is ready again; defaults to the system file's own.
    ready: Option<Asked<HookRules>>,
    /// A request that checks whether the fault is active on a node. By default, the node must stop
    /// being ready or leave clients without a response. For a partition, a new leader also counts.
    effect: Option<Asked<HookRules>>,
    /// The timeout for each command, and then for the node to become ready; default 30s.
    #[serde(default, with = "units::SomeDurationText")]
    within: Option<Duration>,
}

schema!(Hook, |generator| {
    let schema = Asked::<RawHook>::json_schema(generator);
    json_schema!({ "allOf": [schema] })
});

impl<'de> Deserialize<'de> for Hook {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let MayAsk { request, rules } = MayAsk::deserialize(deserializer)?;
        let RawHook { when, begin, end, ready, effect, within } = rules;
        let has_command_keys =
            end.is_some() || ready.is_some() || effect.is_some() || within.is_some();
        let wrong = |message| Err(serde::de::Error::custom(message));
        match (request, begin) {
            (Some(request), None) if !has_command_keys => {
                Ok(Self::Request(Asked { request, rules: HookRules { when } }))
            }
            (None, Some(begin)) if when.is_none() => {
                if begin.is_empty() || end.as_ref().is_some_and(Vec::is_empty) {
                    return wrong("the command is empty");
                }
                let within = within.unwrap_or(DEFAULT_WITHIN);
                let hook = CommandHook { begin, end, ready, effect, within };
                Ok(Self::Commands(Arc::new(hook)))
            }
            _ => wrong(
                "a hook is one request (http, command, exec or tcp) with `when`, or has the \
                 commands `begin` and `end`",
            ),
        }
    }
}

impl Hook {
    /// Returns its commands, if it has any.
    pub fn commands(&self) -> Option<&CommandHook> {
        match self {
            Self::Request(_) => None,
            Self::Commands(commands) => Some(commands),
        }
    }

    /// Fills in the templates, to find errors.
    pub(crate) fn try_out(&self, scope: &Scope) -> Result<(), String> {
        match self {
            Self::Request(asked) => try_request(&asked.request, scope),
            Self::Commands(hook) => {
                let commands = [&hook.begin].into_iter().chain(&hook.end);
                for command in commands {
                    arguments(command, scope)?;
                }
                let requests = hook.ready.iter().chain(&hook.effect);
                requests.map(|asked| &asked.request).try_for_each(|request| match request {
                    Request::Log(_) => Err("`log` cannot be used for a request".into()),
                    request => try_request(request, scope),
                })
            }
        }
    }
}

impl CommandHook {
    /// Whether a request of its own proves that the fault is active.
    pub fn has_effect(&self) -> bool {
        self.effect.is_some()
    }

    /// Whether the fault partitions a node from some others only, which the command names.
    pub fn names_others(&self) -> bool {
        self.begin.iter().any(|template| template.uses("others"))
    }

    /// Returns how long it may take to begin and end the fault on a node, and until that serves
    /// again.
    pub fn limit(&self) -> Duration {
        3 * self.within
    }

    /// Returns the commands as written, for people.
    pub fn shown(&self) -> (String, Option<String>) {
        let line = |command: &Vec<Template>| {
            command.iter().map(Template::source).collect::<Vec<_>>().join(" ")
        };
        (line(&self.begin), self.end.as_ref().map(line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hook_is_a_request_or_has_commands() {
        let read =
            |yaml: &str| serde_yaml::from_str::<Hook>(yaml).map_err(|error| error.to_string());
        assert!(matches!(read("{ tcp: { port: 1 }, when: exit }"), Ok(Hook::Request(_))));
        let hook = read("{ begin: [cut, '{{ others }}'], end: [mend], within: 5s }").unwrap();
        let hook = hook.commands().unwrap();
        assert!(hook.names_others() && hook.within == Duration::from_secs(5));
        assert_eq!(hook.shown(), ("cut {{ others }}".into(), Some("mend".into())));
        for wrong in [
            "{ end: [a] }",
            "{ begin: [a], when: 'true' }",
            "{ begin: [a], tcp: { port: 1 } }",
            "{ begin: [] }",
            "{ tcp: { port: 1 }, end: [a] }",
            "{ begin: [a], edn: [b] }",
        ] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}

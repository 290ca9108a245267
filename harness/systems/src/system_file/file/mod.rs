//! The system file: how to run a system, and how to speak to it (`docs/system-files.md`).
//!
//! This module has the data of all sections, and finds their errors. It starts and sends nothing.

pub(crate) mod clients;
mod commands;
mod dry_run;
mod existing;
mod extends;
pub(crate) mod hooks;
pub(crate) mod keep;
pub(crate) mod key_leader;
pub mod members;
mod node;
mod prepare;
mod problems;
pub(crate) mod recover;
pub(crate) mod request;
pub(crate) mod response;
mod roles;
mod search;
pub(crate) mod secrets;
pub(crate) mod setup;
pub(crate) mod status;
mod syntax;
pub(crate) mod topology;
pub(crate) mod transfer;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use faultline_compose::{Purpose, convert, is_compose_file};
use faultline_spec::shipped::BuiltIn;
use faultline_spec::template::{Expression, Template};
use faultline_spec::workload::{
    Check, Fault, ObjectKind, Protocol, Role, Suite, SystemFacts, SystemSection, units,
};
use faultline_spec::yaml::{self, Diagnostic, Diagnostics, FileKind, schema};
use schemars::{JsonSchema, json_schema};
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{MapAccess, SeqAccess};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use self::clients::ClientSpec;
pub(crate) use self::existing::ExistingNode;
use self::hooks::Hook;
use self::key_leader::KeyLeaderRules;
use self::members::MemberRules;
pub(crate) use self::node::{NodeSpec, StartOrder, Tmp};
use self::recover::RecoverRules;
use self::request::{Asked, HookRules, Request};
use self::roles::Roles;
pub use self::search::{SearchRules, Snapshots, lists_peers};
use self::setup::Step;
use self::status::StatusRules;
pub(crate) use self::syntax::SystemSyntax;
use self::transfer::TransferRules;

/// The subdirectory of a run that has copies of the files beside the system file.
pub const COPIES: &str = "system";
/// How long a command before the first start may take.
pub(crate) const INITIALIZE_LIMIT: Duration = Duration::from_secs(60);

/// A system file.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SystemFile {
    /// A built-in system, whose sections this file has too, except those that it defines itself. It
    /// does not inherit `name`, and it inherits `transfer`, `rejoined` and `members` only together
    /// with the nodes. A section that needs files beside the built-in system file is refused.
    extends: Option<String>,
    /// The name of the system; defaults to that of its directory.
    #[serde(default)]
    pub name: String,
    /// What to install if an executable is missing. The run prints this advice, and exits with code
    /// 4.
    pub install: Option<String>,
    /// The values that a workload can change, with their defaults. `{ secret_env: NAME }` reads a
    /// secret from the environment. With `env_file: .env` beside it, an unset variable comes from
    /// that file, expanded as by Compose. `{ secret_file: PATH }` reads a file, without its last
    /// newline. Paths are relative to the system file.
    #[serde(default)]
    pub with: BTreeMap<String, Value>,
    /// Other values for the keys of `with`, by the name of a version.
    #[serde(default)]
    pub versions: BTreeMap<String, BTreeMap<String, Value>>,
    /// The guarantees that the system documents, and their sources, keyed by the check that detects
    /// a violation. Bug reports quote them.
    #[serde(default)]
    pub(crate) promises: BTreeMap<Check, Template>,
    /// How to start a node.
    pub(crate) node: Option<NodeSpec>,
    /// Groups of nodes with their own program, by name; instead of `node`.
    #[serde(default)]
    roles: Roles,
    /// Which `/tmp` the processes of a run see; default `own`, or `shared` without mount
    /// namespaces. New entries of a private one are in memory. If the host allows namespaces, each
    /// node also has its own `/dev/shm` and IPC. A power loss empties those, but a kill does so
    /// only in an image.
    #[serde(default)]
    pub(crate) tmp: Tmp,
    /// The nodes of an existing cluster. Each has a `name` of letters, digits, `-`, `_` and `.`,
    /// and an `address`, which is an IP address or a host name. Any other key is a value for
    /// templates, such as `node.port`.
    #[serde(default)]
    pub nodes: Vec<ExistingNode>,
    /// When a node is ready. Optional if each role has its own.
    ready: Option<Asked<ReadyRules>>,
    /// When a node has caught up with the others after a fault. A gate waits for that before its
    /// next fault. Unlike `ready`, it need not hold while other nodes are down. Clients also wait
    /// until every voter has passed it. Without it, a gate waits until the nodes have served, and
    /// before a disk fault until its targets write.
    pub(crate) rejoined: Option<Asked<HookRules>>,
    /// Steps that run in order when the nodes are ready. On an existing cluster, they run again in
    /// every run.
    #[serde(default)]
    pub(crate) setup: Vec<Step>,
    /// Whether runs start from the data of a cluster that was formed and shut down before: `true`,
    /// or an expression of `with`. Such a start skips `initialize`, `initial_files` and the steps
    /// of `setup` without `every: start`, and its templates see `node.prepared`. The cluster forms
    /// in another directory with the seed 0, so its data must not contain its own path. Its nodes
    /// shut down in reverse order. A single run gains no time. Existing clusters and those with
    /// `links: proxy` cannot be prepared.
    pub(crate) prepare: Option<Expression>,
    pub(crate) recover: Option<RecoverRules>,
    /// How to find the leader: a request, a log line, a list of those, or `none`. Requests go to
    /// each node every 100ms. While no node says that it leads, operations with `routing: leader`
    /// fail without being sent; with only a log line, they go to the node that logged last. With
    /// `none`, the targets `leader`, `follower` and `followers` are refused, except in gates and
    /// swarms.
    #[serde(default)]
    pub(crate) leader: Leadership,
    pub(crate) key_leader: Option<KeyLeaderRules>,
    /// Whether several nodes lead at once, each for a part of the data. The target `leader` is then
    /// a random one, a `follower` leads no shard, and `routing: leader` tries the leaders in turn.
    /// Checks require service only while at most one voter is unhealthy, and a success on any shard
    /// counts. `leader.log`, `term`, `digest` and `links.read` are refused, because they assume a
    /// single group.
    #[serde(default)]
    pub sharded: bool,
    pub(crate) digest: Option<Asked<DigestRules>>,
    pub(crate) status: Option<Asked<StatusRules>>,
    /// Actions on a node, by name.
    #[serde(default)]
    pub hooks: BTreeMap<String, Hook>,
    pub(crate) members: Option<MemberRules>,
    /// How to ask the leader for a planned failover.
    pub(crate) transfer: Option<Asked<TransferRules>>,
    #[serde(default)]
    pub links: LinkRules,
    #[serde(default)]
    pub(crate) logs: LogRules,
    #[serde(default)]
    pub search: SearchRules,
    /// How clients perform operations, by object kind or by the name of a custom object.
    #[serde(default, deserialize_with = "clients::by_kind")]
    #[schemars(with = "BTreeMap<String, ClientSpec>")]
    pub clients: BTreeMap<ObjectKind, ClientSpec>,
    /// Your own tests, for workloads of `kind: commands`. With them, `clients` is optional.
    pub commands: Option<Suite>,
    /// The directory of the file. Templates know it as `here`.
    #[serde(skip)]
    pub directory: PathBuf,
    /// The text of the file.
    #[serde(skip)]
    pub text: String,
    /// What was ignored or changed, if it was converted from a Compose file.
    #[serde(skip)]
    pub conversion_warnings: Vec<String>,
    /// Files that a built-in system needs beside its system file, which has no directory.
    #[serde(skip)]
    pub(crate) assets: &'static [(&'static str, &'static str)],
}

/// How to decode the traffic between nodes.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkRules {
    /// The protocol between nodes, if Faultline can decode it. The nodes must talk without TLS,
    /// over the default network.
    pub read: Option<Protocol>,
    /// The TCP port at which nodes listen for each other; default 2380 for `etcd-raft`, and 8300
    /// for `hashicorp-raft`.
    pub port: Option<u16>,
}

/// When a node is ready.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReadyRules {
    /// Whether the response comes from a ready node. By default any response counts, except that of
    /// a failed command.
    pub(crate) when: Option<Expression>,
    /// A value that must be equal on all nodes with this probe before clients start, such as the
    /// name of the leader. It is tested after `setup`.
    pub(crate) agree: Option<Expression>,
    /// How long a start may take.
    #[serde(default = "ready_limit", with = "units::DurationText")]
    pub(crate) within: Duration,
    /// The time from the first start of a node to its first probe. It is part of `within`. Use it
    /// for a node that begins with a temporary server.
    #[serde(default, with = "units::SomeDurationText")]
    pub(crate) delay: Option<Duration>,
    /// How long one probe may take; default 10s for a command, and 1s for other requests.
    #[serde(default, with = "units::SomeDurationText")]
    pub(crate) timeout: Option<Duration>,
}

fn ready_limit() -> Duration {
    Duration::from_secs(30)
}

/// How to find the leader.
#[derive(Clone, Debug, Default)]
pub(crate) enum Leadership {
    /// The file does not say.
    #[default]
    Untold,
    /// The system has no leaders.
    None,
    /// A node leads if any of these says so.
    Sources(Vec<Asked<LeaderRules>>),
}

schema!(Leadership, |generator| {
    let source = generator.subschema_for::<Asked<LeaderRules>>();
    json_schema!({ "anyOf": [{ "const": "none" }, source, { "type": "array", "items": source }] })
});

impl<'de> Deserialize<'de> for Leadership {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = Leadership;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a source, a list of them, or `none`")
            }
            fn visit_str<E: serde::de::Error>(self, word: &str) -> Result<Leadership, E> {
                match word {
                    "none" => Ok(Leadership::None),
                    _ => Err(E::invalid_type(serde::de::Unexpected::Str(word), &self)),
                }
            }
            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Leadership, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(list)).map(Leadership::Sources)
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Leadership, A::Error> {
                Ok(Leadership::Sources(vec![Asked::deserialize(MapAccessDeserializer::new(map))?]))
            }
        }
        deserializer.deserialize_any(Visitor)
    }
}

/// How to read the leader from a response.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LeaderRules {
    /// Whether the responding node is the leader. For a log, a matching line is enough.
    pub(crate) leads: Option<Expression>,
    /// Its term. In the log, the first group of the pattern.
    pub(crate) term: Option<Expression>,
    /// How long one probe may take; default 10s for a command, and 1s for other requests.
    #[serde(default, with = "units::SomeDurationText")]
    pub(crate) timeout: Option<Duration>,
}

/// How to read the state of a node from a response.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DigestRules {
    /// The digest, such as a hash of all keys.
    pub(crate) value: Expression,
    /// The last log entry that the state includes. Digests of equal indexes must be equal. With it,
    /// nodes are also asked four times a second during the run, and a sample counts if a node gives
    /// it twice in a row. A node that never reaches the index of the others is not compared, but it
    /// is reported if it stands still.
    pub(crate) index: Option<Expression>,
}

/// What the output of a node means.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LogRules {
    /// The lines that the server logs on purpose, although they look like a failed assertion, a
    /// panic or a memory error. A process that logs such a line has not crashed by it.
    #[serde(default)]
    pub(crate) allow: Vec<request::Pattern>,
    /// Regular expressions for further lines that are violations.
    #[serde(default)]
    pub(crate) convict: Vec<request::Pattern>,
}

impl SystemFacts for SystemFile {
    fn existing_nodes(&self) -> Option<Vec<String>> {
        if !self.is_existing_cluster() {
            return None;
        }
        Some(self.nodes.iter().map(|node| node.name.clone()).collect())
    }

    fn roles(&self, count: u32) -> Vec<Role> {
        self.roles.with_nodes(count)
    }

    fn is_replica(&self, node: &str) -> bool {
        if self.has_digest_probe() { self.has_digest(node) } else { self.may_lead(node) }
    }

    fn protocol(&self) -> Option<Protocol> {
        self.links.read
    }

    fn protocol_port(&self) -> Option<u16> {
        self.links.port
    }

    fn node_checks(&self) -> Vec<Check> {
        Check::of_system_file(self.reports_terms(), self.has_digest_probe())
    }
}

impl SystemFile {
    /// Returns the system file that a workload names, if it names one.
    pub fn of(system: &SystemSection) -> Option<&Self> {
        let file: &dyn Any = system.facts.as_deref()?;
        Some(file.downcast_ref().expect("only system files describe systems"))
    }

    /// Returns the TCP ports at which nodes listen, as far as the file shows.
    pub fn ports(&self) -> Vec<u16> {
        let ports = self.node_specs().into_iter().flat_map(|(_, node)| &node.ports);
        ports.copied().collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Loads a system file, a copy of it, or a Compose file. Its directory is that of `path`.
    pub fn load(path: &Path, copy: Option<&Path>) -> Result<Self, Diagnostics> {
        if let Some(system) = BuiltIn::of_shipped_file(path) {
            return Self::built_in(system);
        }
        let text = yaml::read(copy.unwrap_or(path), "system file")?;
        let copies = copy.map(|copy| copy.with_file_name(COPIES));
        let parent = path.parent().filter(|directory| !directory.as_os_str().is_empty());
        let directory = match copies {
            // The run was somewhere else, or its files have moved.
            Some(copies) if !path.exists() => copies,
            _ => parent.unwrap_or_else(|| Path::new(".")).into(),
        };
        let directory = std::fs::canonicalize(&directory).unwrap_or(directory);

        let needs_conversion = copy.is_none()
            && is_compose_file(&text)
            && FileKind::of(&text) != Some(FileKind::System);
        if !needs_conversion {
            return Self::parse(path, &text, directory);
        }

        let converted = convert(&[path.into()], path, Purpose::Run).map_err(|error| {
            let problem = Diagnostic { place: None, message: format!("{error:#}") };
            Diagnostics::new(path, "", vec![problem])
        })?;
        // Errors quote lines that the user's file does not have.
        let name = format!("{} (converted)", path.display());
        let file = Self::parse(name.as_ref(), &converted.text, directory)?;
        Ok(Self { conversion_warnings: converted.warnings, ..file })
    }

    /// Reads a system file that is part of the program.
    pub fn built_in(system: &BuiltIn) -> Result<Self, Diagnostics> {
        let path = Path::new("ready-made").join(system.name).join("system.yaml");
        let file = Self::parse(&path, system.text, PathBuf::new())?;
        Ok(Self { assets: system.assets, ..file })
    }

    /// Whether it extends a built-in system, and runs the nodes of that.
    pub fn has_built_in_nodes(&self) -> bool {
        self.extends.as_ref().is_some_and(|base| extends::has_nodes_of(&self.text, base))
    }

    /// Parses the text of a system file. `path` is used in messages.
    fn parse(path: &Path, text: &str, directory: PathBuf) -> Result<Self, Diagnostics> {
        let (mut file, map): (Self, _) = yaml::parse_as(&SystemSyntax, path, text)?;
        if let Some(base) = &file.extends {
            let completed = extends::completed(text, base).map_err(|message| {
                let place = Some(map.at(&["extends".into()]).place);
                Diagnostics::new(path, text, vec![Diagnostic { place, message }])
            })?;
            // Parse again with the inherited sections, until there is nothing left to add.
            if completed != text {
                return Self::parse(path, &completed, directory);
            }
        }

        if file.name.is_empty() {
            file.name = directory.file_name().unwrap_or_default().to_string_lossy().into_owned();
        }
        file.directory = directory;
        file.text = text.to_string();
        let problems = file.problems(&map);
        if problems.is_empty() { Ok(file) } else { Err(Diagnostics::new(path, text, problems)) }
    }

    /// Returns the values of `with` for a version. They override those of the workload, and both
    /// override the defaults. Secrets are still references.
    pub(crate) fn written_values(
        &self,
        chosen: &BTreeMap<String, Value>,
        version: Option<&str>,
    ) -> BTreeMap<String, Value> {
        let of_version = version.and_then(|version| self.versions.get(version));
        let all = self.with.iter().chain(chosen).chain(of_version.into_iter().flatten());
        all.map(|(name, value)| (name.clone(), value.clone())).collect()
    }

    /// Returns why a workload on objects of this kind cannot choose these values.
    pub fn problem(
        &self,
        kind: Option<ObjectKind>,
        chosen: &BTreeMap<String, Value>,
        version: Option<&str>,
    ) -> Option<String> {
        let file = Self { with: self.written_values(chosen, version), ..self.clone() };
        dry_run::first_error(&file, kind)
    }

    /// Returns how many nodes vote, given the `system.nodes` of a workload.
    pub fn voter_count(&self, nodes: u32) -> usize {
        if self.is_existing_cluster() {
            return self.nodes.len();
        }
        if self.roles.is_empty() {
            return nodes as usize;
        }
        let roles = self.roles.with_nodes(nodes);
        roles.iter().filter(|role| role.votes).map(|role| role.nodes.len()).sum()
    }

    /// Whether the file says when a node has rejoined.
    pub fn tells_rejoin(&self) -> bool {
        self.rejoined.is_some()
    }

    /// Whether the file says who leads.
    pub fn reports_leader(&self) -> bool {
        matches!(self.leader, Leadership::Sources(_))
    }

    /// Fails unless the system has one leader, and the file says how to find it.
    pub fn require_one_leader(&self) -> Result<(), String> {
        if self.sharded {
            return Err(format!("{} is sharded, so it has no single leader", self.name));
        }
        if self.reports_leader() { Ok(()) } else { Err(self.why_leader_is_unknown()) }
    }

    /// Says why a file that does not report the leader cannot be used with one.
    pub(crate) fn why_leader_is_unknown(&self) -> String {
        let name = &self.name;
        if self.has_no_leaders() {
            return format!("{name} has no leader (`leader: none` in its system file)");
        }
        format!(
            "the leader is unknown: add `leader` to the system file of {name}, as in `leader: {{ \
             http: {{ url: … }}, leads: status == 200 }}` (docs/system-files.md#probes)"
        )
    }

    /// Returns how long a transfer of the leadership may take, if the file says how to ask for one.
    pub fn transfer_limit(&self) -> Option<Duration> {
        self.transfer.as_ref().map(|transfer| transfer.rules.within)
    }

    /// Whether it says who leads in which term.
    pub(crate) fn reports_terms(&self) -> bool {
        let Leadership::Sources(sources) = &self.leader else { return false };
        sources.iter().any(|source| match &source.request {
            Request::Log(pattern) => pattern.has_group(),
            _ => source.rules.term.is_some(),
        })
    }

    /// Whether the system has no leaders at all.
    pub fn has_no_leaders(&self) -> bool {
        matches!(self.leader, Leadership::None)
    }

    /// Returns how to add and remove members, if the file says so.
    pub fn members(&self) -> Option<&MemberRules> {
        self.members.as_ref()
    }

    /// Lists the hooks that a gate calls unasked: the requests that are no faults, and not skipped.
    pub fn maintenance_hooks(&self) -> Vec<&str> {
        let skip = &self.search.skip;
        let mut names = Vec::new();
        for (name, hook) in &self.hooks {
            let is_fault = hook.commands().is_some() || Fault::KINDS.contains(&name.as_str());
            if !is_fault && !skip.contains(name) && !skip.contains("hook") {
                names.push(name.as_str());
            }
        }
        names
    }

    /// Whether the nodes can be stopped in another way than by a kill.
    pub fn has_shutdown(&self) -> bool {
        if self.is_existing_cluster() {
            return self.hooks.contains_key("terminate");
        }
        !self.node_specs().iter().all(|(_, node)| node.stop.is_kill())
    }

    pub fn has_status(&self) -> bool {
        self.status.is_some()
    }

    /// Whether the digests of a node say which log entry they include.
    pub fn has_digest_with_index(&self, node: &str) -> bool {
        self.has_digest(node)
            && self.digest.as_ref().is_some_and(|digest| digest.rules.index.is_some())
    }

    /// Whether nodes report digests of their states.
    pub fn has_digest_probe(&self) -> bool {
        self.digest.is_some()
    }
}

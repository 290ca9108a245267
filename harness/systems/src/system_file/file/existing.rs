//! The nodes of an existing cluster: their addresses, and what they do not support.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use faultline_spec::workload::{NODES_MAX, Target};
use faultline_spec::yaml::{nearest, schema};
use schemars::json_schema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::hooks::{CommandHook, Hook};
use super::request::Request;
use super::{Leadership, SystemFile};

/// The longest name of a node.
const NAME_BYTES_MAX: usize = 63;

/// A node of an existing cluster. Templates see all of its values.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "BTreeMap<String, Value>")]
pub struct ExistingNode {
    pub name: String,
    pub address: String,
    values: BTreeMap<String, Value>,
}

schema!(ExistingNode, |_| json_schema!({
    "type": "object",
    "properties": {
        "name": { "type": "string", "description": "The name by which faults target the node." },
        "address": { "type": "string", "description": "The address at which clients reach it." }
    },
    "required": ["name", "address"]
}));

impl TryFrom<BTreeMap<String, Value>> for ExistingNode {
    type Error = String;

    fn try_from(values: BTreeMap<String, Value>) -> Result<Self, String> {
        let text = |key: &str| match values.get(key) {
            Some(Value::String(text)) => Ok(text.clone()),
            Some(_) => Err(format!("the {key} of a node must be a string (write it in quotes)")),
            None => match nearest(key, values.keys().map(String::as_str)) {
                Some(misspelt) => Err(format!("unknown field `{misspelt}`, expected `{key}`")),
                None => Err(format!("missing field `{key}`")),
            },
        };
        Ok(Self { name: text("name")?, address: text("address")?, values })
    }
}

impl ExistingNode {
    /// Returns what templates see of the node, which is `number` in the list, from 1.
    pub(in super::super) fn described(&self, number: usize) -> Value {
        let mut described = json!(self.values);
        described["number"] = number.into();
        described
    }

    fn problem(&self) -> Option<String> {
        // Names and addresses become arguments of commands, and must not look like options.
        let is_plain = |text: &str, signs: &str| {
            text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == ':')
                && text.chars().all(|c| c.is_ascii_alphanumeric() || signs.contains(c))
        };
        let Self { name, address, .. } = self;
        if !is_plain(name, "-_.") || name.len() > NAME_BYTES_MAX {
            return Some(format!(
                "invalid node name `{name}`: use letters, digits, `-`, `_` and `.`"
            ));
        }
        if Target::is_role(name) {
            return Some(format!(
                "`{name}` is reserved for a role in fault targets: give the node another name"
            ));
        }
        if !is_plain(address, "-_.:%") {
            return Some(format!(
                "invalid address `{address}`: expected a host name or an IP address"
            ));
        }
        None
    }
}

impl SystemFile {
    /// Whether it is an existing cluster.
    pub fn is_existing_cluster(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Returns how long the commands of one fault may take on all nodes.
    pub fn hooks_limit(&self) -> Duration {
        let longest = self.hooks.values().filter_map(Hook::commands).map(CommandHook::limit).max();
        self.nodes.len() as u32 * longest.unwrap_or_default()
    }

    /// Returns the problems with how nodes are run, each with the path of its key. For an existing
    /// cluster, these are invalid `nodes` and keys that need nodes that the harness starts.
    pub(super) fn problems_with_running(&self) -> Vec<(Vec<&str>, String)> {
        if !self.is_existing_cluster() {
            return self.problems_with_started();
        }
        let mut found = Vec::new();
        let mut refuse = |key, message: &str| found.push((vec![key], message.to_string()));
        if self.node.is_some() {
            refuse(
                "node",
                "`nodes` (an existing cluster) and `node` (how to start one) cannot be combined: \
                 remove one of them",
            );
        }
        if self.nodes.len() > NODES_MAX as usize {
            refuse("nodes", &format!("a cluster has 1 to {NODES_MAX} nodes"));
        }
        let names: BTreeSet<_> = self.nodes.iter().map(|node| &node.name).collect();
        if names.len() < self.nodes.len() {
            refuse("nodes", "two nodes have the same name");
        }
        for why in self.nodes.iter().filter_map(ExistingNode::problem) {
            refuse("nodes", &why);
        }

        let no_logs = "cannot read the logs of an existing cluster: use http, tcp or command";
        if self.ready_sections().any(|ready| matches!(ready.request, Request::Log(_))) {
            refuse("ready", no_logs);
        }
        if self.ready_sections().any(|ready| ready.rules.delay.is_some()) {
            refuse("ready", "`delay` applies only to nodes that Faultline starts");
        }
        if let Leadership::Sources(sources) = &self.leader
            && sources.iter().any(|source| matches!(source.request, Request::Log(_)))
        {
            refuse("leader", no_logs);
        }
        if !self.logs.convict.is_empty() || !self.logs.allow.is_empty() {
            refuse("logs", "cannot read the logs of an existing cluster");
        }
        for (key, is_set) in
            [("prepare", self.prepare.is_some()), ("recover", self.recover.is_some())]
        {
            if is_set {
                refuse(key, &format!("`{key}` applies only to nodes that Faultline starts"));
            }
        }
        if self.members.is_some() {
            let message = "`members` is for faults that start nodes: for an existing \
                 cluster, write hooks with `begin` and `end`";
            refuse("members", message);
        }
        found
    }

    /// Returns the problems of a file whose nodes the harness starts.
    fn problems_with_started(&self) -> Vec<(Vec<&str>, String)> {
        let mut found: Vec<(Vec<&str>, String)> = Vec::new();
        for (name, hook) in &self.hooks {
            if hook.commands().is_some() {
                let message = "`begin` and `end` apply only to an existing cluster (`nodes`): here \
                               a hook must be a request";
                found.push((vec!["hooks", name.as_str()], message.to_string()));
            }
        }
        if self.node_specs().is_empty() {
            let message = "set `node` to define how to start a node, `roles` for several kinds of \
                           nodes, or `nodes` to list an existing cluster";
            found.push((Vec::new(), message.to_string()));
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;

    fn problems(yaml: &str) -> Vec<String> {
        let rest = "ready: { tcp: { port: 1 } }\nclients: {}\n";
        let file: SystemFile = serde_yaml::from_str(&format!("{yaml}\n{rest}")).unwrap();
        file.problems_with_running().into_iter().map(|(_, message)| message).collect()
    }

    #[test]
    fn running_nodes_have_plain_names_and_exclude_what_needs_a_start() {
        let node = "{ name: db-0, address: db-0.db, port: 7 }";
        assert!(problems(&format!("nodes: [{node}]")).is_empty());
        for (yaml, wanted) in [
            ("name: x".to_string(), "set `node` to define"),
            (format!("node: {{ program: x }}\nnodes: [{node}]"), "remove one of them"),
            (format!("nodes: [{node}, {node}]"), "the same name"),
            ("nodes: [{ name: --help, address: a }]".into(), "invalid node name"),
            ("nodes: [{ name: leader, address: a }]".into(), "a role"),
            ("nodes: [{ name: a, address: -oProxyCommand=x }]".into(), "invalid address"),
            (format!("nodes: [{node}]\nleader: {{ log: x }}"), "cannot read the logs"),
        ] {
            let found = problems(&yaml);
            assert!(found.len() == 1 && found[0].contains(wanted), "{yaml}: {found:?}");
        }
        let wrong: Result<ExistingNode, _> = serde_yaml::from_str("{ name: a }");
        assert!(wrong.unwrap_err().to_string().contains("missing field `address`"));
        let wrong: Result<ExistingNode, _> = serde_yaml::from_str("{ name: a, adress: b }");
        assert!(wrong.unwrap_err().to_string().contains("unknown field `adress`"));
    }

    #[test]
    fn templates_see_every_value_of_a_node() {
        let node: ExistingNode =
            serde_yaml::from_str("{ name: a, address: b, container: c-1 }").unwrap();
        let wanted = json!({ "name": "a", "address": "b", "container": "c-1", "number": 2 });
        assert_eq!(node.described(2), wanted);
    }

    #[test]
    fn misspelt_names_are_reported_with_their_location() {
        let text = "with: { fault: x }
nodes: [{ name: a, address: b }]
ready: { tcp: { port: 1 } }
hooks:
  pause:
    begin: [stop, \"{{ node.address }}\", \"{{ with.fault }}\"]
    end: [go]
clients:
  register:
    read: { http: { url: \"http://x\" }, ok: status == 200, value: body }
";
        let read = |text: &str| SystemFile::parse(Path::new("s.yaml"), text, PathBuf::new());
        assert!(read(text).is_ok());
        for (right, misspelt, expected) in [
            (
                "address: b",
                "adress: b",
                "s.yaml:2:20: unknown key `adress` in `nodes`; did you mean `address`?",
            ),
            (
                "node.address",
                "node.adress",
                "s.yaml:6:20: the template `{{ node.adress }}`: `node` has no field `adress`; did you \
                 mean `address`?",
            ),
            (
                "with.fault",
                "with.falt",
                "s.yaml:6:42: the template `{{ with.falt }}`: `with` has no field `falt`; did you mean \
                 `fault`?",
            ),
            (
                "register:",
                "regster:",
                "s.yaml:9:3: unknown key `regster` in `clients`; did you mean `register`?",
            ),
        ] {
            let error = read(&text.replace(right, misspelt)).unwrap_err().to_string();
            assert!(error.starts_with(expected), "{error}");
        }
    }
}

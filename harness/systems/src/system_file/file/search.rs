//! The section `search` of a system file: what `faultline search` may vary, and what it must omit.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use faultline_spec::workload::{Fault, FilePattern, NODES_MAX, REST, units};
use faultline_spec::yaml::suggest;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::request::Pattern;
use super::{ClientSpec, Request, SystemFile};

/// What `faultline search` may vary, and what it must omit.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SearchRules {
    /// The cluster sizes, the usual one first. The default is 3 and 5 if a template uses `nodes` or
    /// `peers`, or if a role has no size. It is 3 for a file that only names `n1` or `n2`, and
    /// otherwise 1.
    pub nodes: Vec<u32>,
    /// For keys of `with`, the values under which the guarantees hold. By default, a search uses
    /// only the values of `with`.
    pub with: BTreeMap<String, Vec<Value>>,
    /// The faults, clients, hooks and versions to omit, or `rest`. A gate omits these hooks too.
    pub skip: BTreeSet<String>,
    /// The versions to which a node of the default version may be upgraded.
    pub upgrades: Vec<String>,
    /// The files whose corruption on one node the system must survive, as a glob pattern.
    pub damage: Option<String>,
    /// Keys of a workload's section `workload`, by client: `{ set-full: { eventual: true } }`.
    pub workloads: BTreeMap<String, Map<String, Value>>,
    /// How to make a node catch up by a snapshot, and how to see that it did.
    pub snapshots: Option<Snapshots>,
    /// The clients' timeout, for operations that get slower as the data grows. By default it is
    /// measured.
    #[serde(with = "units::SomeDurationText")]
    pub timeout: Option<Duration>,
}

/// How to make a node catch up by a snapshot, and how to see that it did.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Snapshots {
    /// Values for keys of `with`, under which a node that misses 100 writes needs a snapshot.
    #[serde(default)]
    pub with: BTreeMap<String, Value>,
    /// The line that a node logs when it has installed a snapshot of another node.
    log: Pattern,
}

impl Snapshots {
    /// Whether a line of a node's log says that it has installed one.
    pub fn is_installed_by(&self, line: &str) -> bool {
        self.log.matches(line)
    }
}

/// Whether a template in a text uses the list of all nodes, or that of the peers.
pub fn lists_peers(text: &str) -> bool {
    // Each tag is the text from the start of a template tag on.
    let mut tags = text.split("{{").skip(1).chain(text.split("{%").skip(1));
    tags.any(|tag| {
        let end = ["}}", "%}"].into_iter().filter_map(|end| tag.find(end)).min();
        has_word(&tag[..end.unwrap_or(tag.len())], &["nodes", "peers"])
    })
}

fn has_word(text: &str, words: &[&str]) -> bool {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| words.contains(&word))
}

impl SystemFile {
    /// Returns the values of `system.nodes` with which the nodes form one cluster. Nodes that do
    /// not know of each other would be independent servers.
    pub fn cluster_sizes(&self) -> Vec<u32> {
        // Unless `search.nodes` is set, this is a guess from the text of the file, without its
        // comments.
        let lines = self.text.lines().filter(|line| !line.trim_start().starts_with('#'));
        let lines = lines.map(|line| line.split_once(" #").map_or(line, |(code, _)| code));
        // Commands may run in the only node.
        let text = lines.collect::<Vec<_>>().join("\n").replace(" on: n1", "");

        if !self.search.nodes.is_empty() {
            self.search.nodes.clone()
        } else if self.has_fixed_roles() {
            vec![3]
        } else if !self.roles.is_empty() || lists_peers(&text) {
            // The nodes learn their peers from a list, so the size can vary.
            vec![3, 5]
        } else if has_word(&text, &["n1", "n2"]) {
            // The file names the peers itself.
            vec![3]
        } else {
            vec![1]
        }
    }

    /// Returns the kinds of workload that the file has clients or commands for.
    pub fn client_names(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.clients.keys().map(|kind| kind.name()).collect();
        if self.has_commands() {
            names.push("commands");
        }
        names
    }

    /// Whether the client for a kind of workload is a program of the user, and not built in.
    pub fn is_client_program(&self, name: &str) -> bool {
        let is_program = |client: &ClientSpec| match client {
            ClientSpec::Adapter(_) => true,
            ClientSpec::Requests(all) => {
                all.values().any(|operation| matches!(operation.request, Request::Command(_)))
            }
            ClientSpec::Redis(_) | ClientSpec::Postgres(_) | ClientSpec::Mysql(_) => false,
        };
        name == "commands"
            || self.clients.iter().any(|(kind, client)| kind.name() == name && is_program(client))
    }

    /// Returns the errors in `search`, each with the path of its key.
    pub(super) fn search_errors(&self) -> Vec<(Vec<&str>, String)> {
        let SearchRules { nodes, with, skip, upgrades, damage, workloads, snapshots, timeout } =
            &self.search;
        let mut found = Vec::new();
        if nodes.iter().any(|count| !(1..=NODES_MAX).contains(count)) {
            found.push((vec!["search", "nodes"], format!("must be from 1 to {NODES_MAX}")));
        }
        for (name, values) in with {
            found.extend(
                self.setting_error(name, values).map(|why| (vec!["search", "with", name], why)),
            );
        }
        if let Some(snapshots) = snapshots {
            found.extend(self.snapshot_errors(snapshots));
        }
        if *timeout == Some(Duration::ZERO) {
            found.push((vec!["search", "timeout"], "must be longer than zero".into()));
        }

        let clients = self.client_names();
        let own = self.hooks.keys().chain(self.versions.keys()).map(String::as_str);
        let known: Vec<_> = own.chain(Fault::KINDS).chain([REST]).chain(clients.clone()).collect();
        for name in skip.iter().filter(|name| !known.contains(&name.as_str())) {
            let hint = suggest(name, &known);
            let message = format!("`{name}` is no fault, client, hook or version{hint}");
            found.push((vec!["search", "skip"], message));
        }
        for name in workloads.keys().filter(|name| !clients.contains(&name.as_str())) {
            let message = format!("there is no client `{name}`{}", suggest(name, &clients));
            found.push((vec!["search", "workloads", name], message));
        }

        for version in upgrades.iter().filter(|version| !self.versions.contains_key(*version)) {
            found.push((vec!["search", "upgrades"], format!("`{version}` is not in `versions`")));
        }
        let invalid = damage.as_deref().and_then(FilePattern::problem);
        found.extend(invalid.map(|message| (vec!["search", "damage"], message)));
        found
    }

    fn snapshot_errors<'a>(&self, snapshots: &'a Snapshots) -> Vec<(Vec<&'a str>, String)> {
        let mut found = Vec::new();
        for (name, value) in &snapshots.with {
            // `search.with` takes lists, so one is easily written here too.
            let is_stray_list =
                value.is_array() && !self.with.get(name).is_some_and(Value::is_array);
            let error = if is_stray_list {
                Some("give one value, not a list".into())
            } else {
                self.setting_error(name, std::slice::from_ref(value))
            };
            found.extend(error.map(|why| (vec!["search", "snapshots", "with", name], why)));
        }
        if snapshots.is_installed_by("") {
            found.push((vec!["search", "snapshots", "log"], "must not match an empty line".into()));
        }
        found
    }

    fn setting_error(&self, name: &str, values: &[Value]) -> Option<String> {
        if !self.with.contains_key(name) {
            return Some(format!("`{name}` has no default in `with`"));
        }
        if values.is_empty() {
            return Some("list at least one value".into());
        }
        let chosen = |value: &Value| BTreeMap::from([(name.to_string(), value.clone())]);
        values.iter().find_map(|value| self.problem(None, &chosen(value), None))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn parse_search(rules: &str) -> Result<SystemFile, String> {
        let text = format!(
            "with: {{ limit: 9 }}\nnode: {{ program: a }}\nready: {{ tcp: {{ port: 1 }} }}\n\
             clients: {{ counter: {{ stdio: {{ program: a }} }} }}\n\
             search: {{ {rules} }}"
        );
        SystemFile::parse(Path::new("s.yaml"), &text, "/".into()).map_err(|it| it.to_string())
    }

    #[test]
    fn timeout_must_be_longer_than_zero() {
        parse_search("timeout: 1ms").unwrap();
        let error = parse_search("timeout: 0s").unwrap_err();
        assert!(error.contains("s.yaml:5") && error.contains("longer than zero"), "{error}");
    }

    #[test]
    fn snapshots_need_one_value_for_a_declared_setting_and_a_selective_pattern() {
        let parse = |snapshots: &str| parse_search(&format!("snapshots: {snapshots}"));
        parse("{ with: { limit: 2 }, log: installed }").unwrap();
        for (snapshots, why) in [
            ("{ with: { limit: [2, 3] }, log: installed }", "not a list"),
            ("{ with: { limits: 2 }, log: installed }", "has no default"),
            ("{ log: '' }", "an empty line"),
        ] {
            let error = parse(snapshots).unwrap_err();
            assert!(error.contains("s.yaml:5") && error.contains(why), "{error}");
        }
    }
}

//! Validates the system of a workload.

use std::collections::BTreeMap;

use checker::run_checks::consensus::raft;
use faultline_spec::plan::{final_steps, preparations};
use faultline_spec::workload::{Check, LinkKind, ObjectKind, SystemKind, SystemSection, Work};
use faultline_spec::yaml::{Diagnostic, Segment, suggest};

use super::Validation;
use super::support::unreadable;
use crate::system_file::ClientSpec;
use crate::system_file::file::SystemFile;

/// What consumers do with offsets, by the names in histories.
const COMMITS: [&str; 2] = ["commit", "committed"];

impl Validation<'_> {
    pub(super) fn system(&mut self) {
        let system = &self.workload.system;
        let has_client =
            system.file.is_some() || matches!(system.kind, Some(SystemKind::BuiltIn(_)));
        self.scans(has_client, "scans need a system file; try `kind: postgres` or `kind: etcd`");
        let path = path!["system"];
        let named = system.kind.is_some() != system.file.is_some();
        let message =
            "specify exactly one system: `kind: raft`, a built-in system, or `file: system.yaml`";
        self.require(named, &path, message);
        self.requests_are_visible();
        self.adapter();
        if system.maelstrom.is_some() {
            return self.maelstrom();
        }
        self.only_for_maelstrom();
        match SystemFile::of(system) {
            Some(file) => self.system_file(file),
            None => self.raft(),
        }
    }

    /// Refuses what needs another kind of client.
    fn adapter(&mut self) {
        let work = &self.workload.workload;
        let file = SystemFile::of(&self.workload.system);
        let client = file.and_then(|file| file.clients.get(&work.kind));
        let chooses_nodes = client.is_some_and(ClientSpec::chooses_nodes);
        let message = "`txn`, `assign` and `subscribe` need a client adapter with `all_nodes: \
             true`, as `kind: kafka` has (docs/client-adapters.md)";
        self.require(chooses_nodes || !work.has_sessions(), &path!["workload", "mix"], message);
        let can_pipeline = matches!(client, Some(ClientSpec::Adapter(_)));
        let path = path!["workload", "in_flight"];
        let message = "this needs a client adapter";
        self.require(can_pipeline || work.in_flight.is_none(), &path, message);
        let message = "the final reads go to every node, so the adapter cannot have `all_nodes`";
        self.require(!(chooses_nodes && work.is_eventual()), &path!["workload", "kind"], message);
    }

    /// Refuses the keys that belong to a system file.
    pub(super) fn no_system_file(&mut self) {
        let system = &self.workload.system;
        for (key, is_given) in [
            ("with", !system.with.is_empty()),
            ("version", system.version.is_some()),
            ("versions", !system.versions.is_empty()),
            ("next", system.next.is_some()),
            ("images", !system.images.is_empty()),
        ] {
            let message = format!("`{key}` applies only to systems with a system file");
            self.require(!is_given, &path!["system", key], message);
        }
    }

    /// Refuses what only a system file has.
    fn raft(&mut self) {
        self.no_system_file();
        let message = "`links` applies only to systems with a system file";
        self.require(!self.workload.system.uses_host_network(), &path!["system", "links"], message);
        let is_custom = self.workload.workload.custom.is_some();
        let message = "the reference node supports only built-in objects (`kind`): an `object` \
             needs a system file";
        self.require(!is_custom, &path!["workload", "object"], message);
        if let Some(message) = crate::raft::unsupported(self.workload.workload.kind) {
            self.require(false, &path!["workload", "kind"], message);
        }
        let message =
            "the reference node does not store consumer offsets: `commits` needs another system";
        self.require(!self.workload.workload.commits, &path!["workload", "commits"], message);
    }

    /// Refuses what needs nodes that the harness starts.
    fn existing_cluster(&mut self, file: &SystemFile) {
        let system = &self.workload.system;
        let message = format!("the system file of {} lists {} nodes", file.name, file.nodes.len());
        let is_same = system.nodes as usize == file.nodes.len();
        self.require(is_same, &path!["system", "nodes"], message);
        for (key, is_given) in [
            ("links", system.links.is_some()),
            ("next", system.next.is_some()),
            ("observe_files", system.observe_files),
            ("sync_after_start", system.sync_after_start),
        ] {
            let message = format!("`{key}` applies only to nodes that Faultline starts");
            self.require(!is_given, &path!["system", key], message);
        }
    }

    fn system_file(&mut self, file: &SystemFile) {
        let system = &self.workload.system;
        self.only_for_raft(system);
        if file.is_existing_cluster() {
            self.existing_cluster(file);
        }

        let uses_proxy = system.links == Some(LinkKind::Proxy);
        let has_ports = !file.is_existing_cluster()
            && file.node_specs().iter().all(|(_, node)| !node.ports.is_empty());
        let message = format!(
            "`links: proxy` needs `ports` under `node` in the system file of {}",
            file.name
        );
        self.require(!uses_proxy || has_ports, &path!["system", "links"], message);
        if let Some(message) = file.unknown_target(&system.layout()) {
            self.require(false, &path!["system"], message);
        }
        let has_new_addresses = system.uses_host_network() && file.prepares(system);
        let message = "`links: proxy` and `loopback` have other addresses in every run, so they \
             cannot start from a prepared cluster (`prepare` in the system file)";
        self.require(!has_new_addresses, &path!["system", "links"], message);

        let names: Vec<_> = file.with.keys().map(String::as_str).collect();
        for name in system.with.keys().filter(|name| !file.with.contains_key(*name)) {
            let place = self.map.at(&path!["system", "with"]).key(name);
            let message = format!("{} has no value `{name}`{}", file.name, suggest(name, &names));
            self.problems.push(Diagnostic { place, message });
        }

        let versions: Vec<_> = file.versions.keys().map(String::as_str).collect();
        let chosen = system.versions.values().map(|version| ("versions", version));
        let chosen = chosen.chain(system.version.as_ref().map(|version| ("version", version)));
        for (key, version) in chosen.chain(system.next.as_ref().map(|version| ("next", version))) {
            let message =
                format!("{} has no version `{version}`{}", file.name, suggest(version, &versions));
            let is_known = file.versions.contains_key(version);
            self.require(is_known, &path!["system", key], message);
        }
        for node in system.versions.keys() {
            let message = format!("there is no node {node}");
            let is_there = system.node_names().contains(node);
            self.require(is_there, &path!["system", "versions"], message);
        }
        if self.workload.workload.suite().is_none() {
            self.operations(file);
        }
        self.values(file);
    }

    /// Refuses values of `with` that the system cannot have, such as a port above 65535.
    fn values(&mut self, file: &SystemFile) {
        let system = &self.workload.system;
        let kind = Some(self.workload.workload.kind);
        let names = system.node_names();
        let versions = names.iter().map(|node| system.version_of(node));
        let mut versions: Vec<_> = versions.chain([system.next_version()]).collect();
        versions.sort_unstable();
        versions.dedup();
        let wrong = |with: &BTreeMap<_, _>| {
            versions.iter().find_map(|version| file.problem(kind, with, *version))
        };
        let Some(message) = wrong(&system.with) else { return };

        // Point at the first value that is wrong on its own, or else at the whole section.
        let mut alone = system.with.iter().filter(|(name, value)| {
            wrong(&BTreeMap::from([((*name).clone(), (*value).clone())])).is_some()
        });
        let mut path = path!["system"].to_vec();
        if let Some((name, _)) = alone.next() {
            path.extend(path!["with", name.as_str()]);
        }
        self.require(false, &path, message);
    }

    /// Refuses the settings of the reference node.
    pub(super) fn only_for_raft(&mut self, system: &SystemSection) {
        let clients = &self.workload.clients;
        let expect = &self.workload.expect;
        for (section, key, is_given) in [
            ("system", "election_timeout", system.election_timeout.is_some()),
            ("system", "first_election_timeout", system.first_election_timeout.is_some()),
            ("system", "snapshot_entries", system.snapshot_entries.is_some()),
            ("system", "limits", system.limits.is_some()),
            ("system", "observe_messages", system.observe_messages && system.protocol().is_none()),
            ("system", "reads", system.reads.is_some()),
            ("clients", "follower_reads", clients.follower_reads),
            ("clients", "retry_for", clients.retry_for.is_some()),
            ("expect", "split_votes", expect.split_votes.is_some()),
        ] {
            let message = format!("`{key}` applies only to the reference node (`kind: raft`)");
            self.require(!is_given, &path![section, key], message);
        }
        let can_add = SystemFile::of(system).is_some_and(|file| file.members().is_some());
        let message = "spare nodes need `members` in the system file, which says how to add one";
        self.require(system.members.is_none() || can_add, &path!["system", "members"], message);
        let message = "`links: relay` applies only to the reference node (`kind: raft`)";
        self.require(system.links != Some(LinkKind::Relay), &path!["system", "links"], message);
    }

    fn scans(&mut self, are_possible: bool, message: &str) {
        let holds = are_possible || !self.workload.workload.has_scans();
        self.require(holds, &path!["workload", "mix"], message);
    }

    /// Requires the system file to say how each operation of the workload is performed.
    fn operations(&mut self, file: &SystemFile) {
        let Work { kind, custom, commits, .. } = &self.workload.workload;
        let kind = *kind;
        let path = match custom {
            None => path!["workload", "kind"],
            Some(_) => path!["workload", "object"],
        };
        if kind.is_custom() && ObjectKind::named(kind.name()).is_some() {
            let message = format!(
                "`{kind}` is a built-in kind: give the object another `name`",
                kind = kind.name()
            );
            return self.require(false, &path, message);
        }
        let Some(clients) = file.clients.get(&kind) else {
            let known: Vec<_> = file.clients.keys().map(|kind| kind.name()).collect();
            let known =
                if known.is_empty() { "only `kind: commands`".into() } else { known.join(", ") };
            let message = format!(
                "{} defines no client for `{}`; it supports {known}",
                file.name,
                kind.name()
            );
            return self.require(false, &path, message);
        };
        self.scans(!matches!(clients, ClientSpec::Redis(_)), "the `redis` client cannot scan");
        self.scans(
            !file.is_existing_cluster(),
            "scans of an existing cluster would see other runs' keys",
        );

        let weighed = self.workload.workload.functions().into_iter();
        let generated = weighed.filter(|(_, weight)| *weight > 0).map(|(name, _)| name);
        // `adapter` explains what sessions need.
        let has_sessions = self.workload.workload.has_sessions();
        let generated = generated.filter(|name| !has_sessions && !COMMITS.contains(name));
        let first = preparations(self.workload).into_iter().map(|operation| operation.f());
        let last = final_steps(self.workload).into_iter().map(|step| step.operation.f());
        if let Some(name) = generated.chain(first).chain(last).find(|name| !clients.performs(name))
        {
            let kind = kind.name();
            let message = format!(
                "{} defines no `{name}` operation for `{kind}`: add it to the system file, or \
                 list only the other operations in `mix`",
                file.name
            );
            self.require(false, &path, message);
        }

        // Whatever the weights are, the final reads poll, and consumers commit after that.
        let can_commit = COMMITS.iter().all(|name| clients.performs(name));
        let message = format!(
            "{} does not define the `commit` and `committed` operations: add both to the system \
             file, as requests or in a client adapter, or remove `commits`",
            file.name
        );
        self.require(!commits || can_commit, &path!["workload", "commits"], message);
        if let Some(message) = custom.as_ref().and_then(|object| clients.missing_result(object)) {
            self.require(false, &path, format!("{}: {message}", file.name));
        }
    }

    /// Refuses a check that needs data which the nodes of this system do not report.
    pub(super) fn traced(&mut self, path: &[Segment], check: Check) {
        let name = check.name();
        let Some(file) = SystemFile::of(&self.workload.system) else {
            let is_blind = self.workload.system.maelstrom.is_some() && check.checks_nodes();
            let message = format!("`{name}` needs data that Maelstrom programs do not report");
            return self.require(!is_blind, path, message);
        };
        let message = if raft::OF_MESSAGES.contains(&name) {
            if self.workload.system.protocol().is_some() {
                return;
            }
            format!("`{name}` cannot be checked: {}", unreadable(file))
        } else if check.needs_traces() {
            format!("`{name}` needs Raft traces, which only the reference node writes")
        } else if check == Check::ElectionSafety && !file.reports_terms() {
            format!(
                "`{name}` needs terms: report them under `leader` in the system file of {}",
                file.name
            )
        } else if check == Check::StateDigests && !file.has_digest_probe() {
            format!("`{name}` needs `digest` in the system file of {}", file.name)
        } else {
            return;
        };
        self.require(false, path, message);
    }
}

//! Validates the system of a workload, and whether it can have the faults.

use std::collections::BTreeMap;

use checker::properties::raft;
use faultline_spec::plan::{final_steps, preparations};
use faultline_spec::workload::{
    Check, Fault, LinkKind, MessageKind, Messages, ObjectKind, Packets, Protocol, SystemSection,
    Trigger, Upgrade, Version, Work,
};
use faultline_spec::yaml::{Diagnostic, Segment, suggest};
use serde::Deserialize;
use serde::de::IntoDeserializer;
use serde::de::value::{Error, StrDeserializer};

use super::{Validation, extended, maelstrom, running};
use crate::described::file::SystemFile;

/// What consumers do with offsets, by the names in histories.
const COMMITS: [&str; 2] = ["commit", "committed"];

impl Validation<'_> {
    pub(super) fn system(&mut self) {
        let system = &self.workload.system;
        let path = path!["system"];
        let named = system.kind.is_some() != system.file.is_some();
        let message =
            "specify exactly one system: `kind: raft`, a built-in system, or `file: system.yaml`";
        self.require(named, &path, message);
        if system.maelstrom.is_some() {
            return self.maelstrom();
        }
        self.only_for_maelstrom();
        match SystemFile::of(system) {
            Some(file) => self.described(file),
            None => self.raft(),
        }
    }

    /// Refuses the keys that belong to a system file.
    pub(super) fn no_system_file(&mut self) {
        let system = &self.workload.system;
        for (key, is_given) in [
            ("with", !system.with.is_empty()),
            ("version", system.version.is_some()),
            ("versions", !system.versions.is_empty()),
            ("next", system.next.is_some()),
        ] {
            let message = format!("`{key}` applies only to systems with a system file");
            self.require(!is_given, &path!["system", key], message);
        }
    }

    /// Refuses what only a system file has.
    fn raft(&mut self) {
        self.no_system_file();
        let is_proxy = self.workload.system.links == Some(LinkKind::Proxy);
        let message = "`links` applies only to systems with a system file";
        self.require(!is_proxy, &path!["system", "links"], message);
        let is_described = self.workload.workload.described.is_some();
        let message = "the reference node supports only built-in objects (`kind`): an `object` \
             needs a system file";
        self.require(!is_described, &path!["workload", "object"], message);
        let is_broker = self.workload.workload.kind == ObjectKind::Broker;
        let message = "the reference node is not a message broker; try the built-in `kind: nats`";
        self.require(!is_broker, &path!["workload", "kind"], message);
        let has_leases = self.workload.workload.kind == ObjectKind::Lease;
        let message =
            "the reference node has no leases, only locks that do not expire: use `kind: lock`";
        self.require(!has_leases, &path!["workload", "kind"], message);
        let message =
            "the reference node does not store consumer offsets: `commits` needs another system";
        self.require(!self.workload.workload.commits, &path!["workload", "commits"], message);
        let is_echo = self.workload.workload.kind == ObjectKind::Echo;
        let message =
            "the reference node has no echo; use `kind: register` to test whether it responds";
        self.require(!is_echo, &path!["workload", "kind"], message);
    }

    /// Refuses what needs nodes that the harness starts.
    fn running(&mut self, file: &SystemFile) {
        let system = &self.workload.system;
        let message = format!("the system file of {} lists {} nodes", file.name, file.nodes.len());
        let is_same = system.nodes as usize == file.nodes.len();
        self.require(is_same, &path!["system", "nodes"], message);
        for (key, is_given) in [("links", system.links.is_some()), ("next", system.next.is_some())]
        {
            let message = format!("`{key}` applies only to nodes that Faultline starts");
            self.require(!is_given, &path!["system", key], message);
        }
    }

    fn described(&mut self, file: &SystemFile) {
        let system = &self.workload.system;
        self.only_for_raft(system);
        if file.runs_already() {
            self.running(file);
        }
        let ports = system.links != Some(LinkKind::Proxy) || !file.ports().is_empty();
        let message = format!(
            "`links: proxy` needs `ports` under `node` in the system file of {}",
            file.name
        );
        self.require(ports, &path!["system", "links"], message);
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
        self.operations(file);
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
            versions.iter().find_map(|version| file.objection(kind, with, *version))
        };
        let Some(message) = wrong(&system.with) else { return };
        let mut alone = system.with.iter().filter(|(name, value)| {
            wrong(&BTreeMap::from([((*name).clone(), (*value).clone())])).is_some()
        });
        let mut path = path!["system"].to_vec();
        if let Some((name, _)) = alone.next() {
            path.extend(path!["with", name.as_str()]);
        }
        self.require(false, &path, message);
    }

    /// Refuses the settings of our own node.
    pub(super) fn only_for_raft(&mut self, system: &SystemSection) {
        let clients = &self.workload.clients;
        let expect = &self.workload.expect;
        for (section, key, is_given) in [
            ("system", "members", system.members.is_some()),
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
        let message = "`links: relay` applies only to the reference node (`kind: raft`)";
        self.require(system.links != Some(LinkKind::Relay), &path!["system", "links"], message);
    }

    /// Requires the system file to say how each operation of the workload is performed.
    fn operations(&mut self, file: &SystemFile) {
        let Work { kind, described, commits, .. } = &self.workload.workload;
        let (kind, path) = match described {
            None => (*kind, path!["workload", "kind"]),
            Some(_) => (*kind, path!["workload", "object"]),
        };
        let name: StrDeserializer<'_, Error> = kind.name().into_deserializer();
        let is_taken = ObjectKind::deserialize(name);
        if described.is_some() && is_taken.is_ok_and(|taken: ObjectKind| taken != kind) {
            let message = format!(
                "`{kind}` is a built-in kind: give the object another `name`",
                kind = kind.name()
            );
            return self.require(false, &path, message);
        }
        let Some(clients) = file.clients.get(&kind) else {
            let known: Vec<_> = file.clients.keys().map(|kind| kind.name()).collect();
            let known = known.join(", ");
            let message = format!(
                "{} defines no client for `{}`; it supports {known}",
                file.name,
                kind.name()
            );
            return self.require(false, &path, message);
        };
        let weighed = self.workload.workload.functions().into_iter();
        let drawn = weighed.filter(|(_, weight)| *weight > 0).map(|(name, _)| name);
        let drawn = drawn.filter(|name| !COMMITS.contains(name));
        let first = preparations(self.workload).into_iter().map(|operation| operation.f());
        let last = final_steps(self.workload).into_iter().map(|step| step.operation.f());
        if let Some(name) = drawn.chain(first).chain(last).find(|name| !clients.performs(name)) {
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
        if let Some(message) = described.as_ref().and_then(|object| clients.mistake(object)) {
            self.require(false, &path, format!("{}: {message}", file.name));
        }
    }

    /// Refuses a fault that the system cannot have, and says what its file would have to tell.
    pub(super) fn possible(&mut self, path: &[Segment], fault: &Fault) {
        let system = &self.workload.system;
        let objection = match SystemFile::of(system) {
            Some(file) => of_described(file, system, fault),
            None if system.maelstrom.is_some() => maelstrom::objection(fault).map(Into::into),
            None => of_raft(system, fault),
        };
        if let Some(message) = objection {
            self.require(false, path, message);
        }
    }

    /// Refuses an event that the system does not tell of.
    pub(super) fn observable(&mut self, path: &[Segment], trigger: &Trigger) {
        let system = &self.workload.system;
        if let Some(message) =
            maelstrom::unobservable(trigger).filter(|_| system.maelstrom.is_some())
        {
            self.require(false, &extended(path, [trigger.key().into()]), message);
        }
        let Some(file) = SystemFile::of(system) else { return };
        let name = &file.name;
        let message = match trigger {
            Trigger::Operations(_) => return,
            Trigger::Leader(_) if file.tells_leader() => return,
            Trigger::Leader(_) => no_leader(file),
            Trigger::Message(_) if self.workload.system.protocol().is_some() => return,
            Trigger::Message(_) => unreadable(file),
            _ => format!("{name} does not report the log positions of its nodes"),
        };
        self.require(false, &extended(path, [trigger.key().into()]), message);
    }

    /// Refuses types of messages that the system does not have.
    pub(super) fn message_kinds(&mut self, path: &[Segment], kinds: &[MessageKind]) {
        let system = &self.workload.system;
        if system.maelstrom.is_some() {
            return; // Programs invent them.
        }
        let known = system.protocol().map_or(&MessageKind::RAFT[..], Protocol::message_kinds);
        let known: Vec<_> = known.iter().map(|kind| kind.name()).collect();
        for (place, kind) in kinds.iter().enumerate() {
            let name = kind.name();
            let message = format!("unknown value `{name}`{}", suggest(name, &known));
            let is_known = known.contains(&name);
            self.require(is_known, &extended(path, ["type".into(), place.into()]), message);
        }
    }

    pub(super) fn traced(&mut self, path: &[Segment], check: Check) {
        let name = check.name();
        let Some(file) = SystemFile::of(&self.workload.system) else {
            let is_blind = self.workload.system.maelstrom.is_some() && check.judges_nodes();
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
        } else if check == Check::ElectionSafety && !file.tells_terms() {
            format!(
                "`{name}` needs terms: report them under `leader` in the system file of {}",
                file.name
            )
        } else if check == Check::StateDigests && !file.tells_digests() {
            format!("`{name}` needs `digest` in the system file of {}", file.name)
        } else {
            return;
        };
        self.require(false, path, message);
    }
}

fn of_described(file: &SystemFile, system: &SystemSection, fault: &Fault) -> Option<String> {
    let name = &file.name;
    let (leader, candidate) = (fault.needs_leader(), fault.needs_candidate());
    match fault {
        _ if leader && !file.tells_leader() => Some(no_leader(file)),
        _ if candidate => Some(format!("{name} does not report candidates")),
        _ if file.runs_already() => running::objection(file, fault),
        Fault::Messages(messages) => match system.protocol() {
            None => Some(unreadable(file)),
            Some(protocol) => of_protocol(protocol, messages),
        },
        Fault::Transfer(_) => Some(
            "leadership transfer is built in only for the reference node: add a hook to the \
                 system file"
                .into(),
        ),
        Fault::Members(_) => {
            let message = "only the reference node supports these membership changes: use \
                 `replace` to remove a node and add it again";
            Some(message.into())
        }
        Fault::Replace(_) if !file.changes_members() => Some(format!(
            "define how to remove and add nodes under `members` in the system file of {name}"
        )),
        Fault::Upgrade(Upgrade { to: Version::Next, .. }) if system.next.is_none() => {
            Some("set `next` in `system` to the version to upgrade to".into())
        }
        Fault::Hook(hook) if !file.hooks.contains_key(&hook.name) => {
            let known: Vec<_> = file.hooks.keys().map(String::as_str).collect();
            Some(format!("{name} has no hook `{}`{}", hook.name, suggest(&hook.name, &known)))
        }
        Fault::Packets(_) | Fault::Connections(_) if system.links == Some(LinkKind::Proxy) => {
            over_proxy(fault)
        }
        Fault::Packets(packets) => over_switch(packets),
        _ => None,
    }
}

/// Refuses what cannot happen to the messages of a protocol.
fn of_protocol(protocol: Protocol, messages: &Messages) -> Option<String> {
    let message = match protocol.has_only_requests() {
        true if messages.duplicate > 0.0 => "they cannot be duplicated",
        true if messages.reorder > 0.0 => "they cannot be reordered; use `delay` instead",
        false if messages.duplicate > 0.0 => {
            let kind = messages.kinds.iter().find(|kind| protocol.is_request(**kind))?;
            return Some(format!(
                "a copy of `{kind}` would be a new request: `duplicate` other message types"
            ));
        }
        _ => return None,
    };
    Some(format!("this protocol sends requests sequentially: {message}"))
}

fn of_raft(system: &SystemSection, fault: &Fault) -> Option<String> {
    if let Fault::Hook(_) = fault {
        return Some("hooks need a system file".into());
    }
    if let Fault::Replace(_) = fault {
        let message =
            "the reference node never reuses a node name: use `members: { replace: …, by: … }`";
        return Some(message.into());
    }
    if let Fault::Connections(_) = fault {
        return Some("the reference node uses QUIC and has no TCP connections".into());
    }
    let Fault::Packets(packets) = fault else { return None };
    let message = "the reference node encrypts its packets, so it always detects corruption";
    if packets.undetected {
        return Some(message.into());
    }
    (system.links == Some(LinkKind::Switch)).then(|| over_switch(packets)).flatten()
}

fn over_switch(packets: &Packets) -> Option<String> {
    let needs_relay = packets.rebind || packets.ecn.is_some();
    needs_relay.then(|| {
        "`rebind` and `ecn` need `links: relay`, which only the reference node supports".into()
    })
}

/// Refuses what relays of TCP connections cannot do.
fn over_proxy(fault: &Fault) -> Option<String> {
    let delays_only = |packets: &Packets| {
        let (delay, jitter) = (packets.delay, packets.jitter);
        let (from, to, follow) = (packets.from.clone(), packets.to.clone(), packets.follow);
        *packets == Packets { delay, jitter, from, to, follow, ..Packets::default() }
    };
    let is_possible = matches!(fault, Fault::Packets(packets) if delays_only(packets));
    let message = "`links: proxy` supports only `delay` and `jitter`; other packet faults need \
         the switch (`faultline doctor` shows how to enable it)";
    (!is_possible).then(|| message.into())
}

fn unreadable(file: &SystemFile) -> String {
    let reason = match file.links.read {
        _ if file.runs_already() => "it is an existing cluster",
        Some(_) => "that needs the switch, not `links: proxy`",
        None => {
            "its system file names no protocol (`links: { read: etcd-raft }` or \
             `hashicorp-raft`)"
        }
    };
    format!("cannot decode the messages between nodes of {}: {reason}", file.name)
}

fn no_leader(file: &SystemFile) -> String {
    let name = &file.name;
    match file.has_no_leaders() {
        true => format!("{name} has no leader (`leader: none` in its system file)"),
        false => format!("the leader is unknown: add `leader` to the system file of {name}"),
    }
}

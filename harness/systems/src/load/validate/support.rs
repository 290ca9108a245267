//! Which faults and triggers each kind of system supports.

use faultline_spec::workload::{
    Cut, Direction, Fault, LinkKind, MessageKind, Messages, Mode, Packets, Partition, Protocol,
    SystemSection, Trigger, Upgrade, Version,
};
use faultline_spec::yaml::{Segment, suggest};

use super::{Validation, extended};
use crate::described::file::SystemFile;

impl Validation<'_> {
    /// Refuses a fault that the system cannot have, and says what its file would have to tell.
    pub(super) fn possible(&mut self, path: &[Segment], fault: &Fault) {
        let system = &self.workload.system;
        let objection = match SystemFile::of(system) {
            Some(file) => of_described(file, system, fault),
            None if system.maelstrom.is_some() => of_maelstrom(fault).map(Into::into),
            None => of_raft(system, fault),
        };
        if let Some(message) = objection {
            self.require(false, path, message);
        }
    }

    /// Refuses an event that the system does not tell of.
    pub(super) fn observable(&mut self, path: &[Segment], trigger: &Trigger) {
        let system = &self.workload.system;
        if let Some(message) = unobservable(trigger).filter(|_| system.maelstrom.is_some()) {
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
}

fn of_described(file: &SystemFile, system: &SystemSection, fault: &Fault) -> Option<String> {
    let name = &file.name;
    let (leader, candidate) = (fault.needs_leader(), fault.needs_candidate());
    match fault {
        _ if leader && !file.tells_leader() => Some(no_leader(file)),
        _ if candidate => Some(format!("{name} does not report candidates")),
        _ if file.runs_already() => of_existing(file, fault),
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

pub(super) fn unreadable(file: &SystemFile) -> String {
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

/// Returns why a fault cannot strike programs for Maelstrom, or the messages between them.
fn of_maelstrom(fault: &Fault) -> Option<&'static str> {
    match fault {
        _ if fault.needs_leader() || fault.needs_candidate() => {
            Some("Maelstrom programs do not report a leader: use node names or `any`")
        }
        Fault::Partition(partition) if partition.mode == Mode::Reject => {
            Some("Maelstrom messages can be dropped or held, but not rejected")
        }
        Fault::Packets(packets) => of_packets(packets),
        Fault::Connections(_) => Some("Maelstrom programs have no connections"),
        Fault::Members(_) | Fault::Replace(_) | Fault::Transfer(_) => {
            Some("Maelstrom programs support neither membership changes nor operator actions")
        }
        Fault::Upgrade(_) => Some("Maelstrom programs cannot be upgraded"),
        Fault::Hook(_) => Some("hooks need a system file"),
        _ => None,
    }
}

fn of_packets(packets: &Packets) -> Option<&'static str> {
    let Packets { corrupt, undetected, mtu, ecn, rebind, .. } = packets;
    let needs_packets = *corrupt > 0.0 || *undetected || *rebind;
    (needs_packets || mtu.is_some() || ecn.is_some()).then_some(
        "Maelstrom messages can be dropped, delayed, duplicated or reordered, but not corrupted: \
         `corrupt`, `mtu`, `ecn` and `rebind` need packets",
    )
}

/// Returns why nobody can wait for an event of programs for Maelstrom.
fn unobservable(trigger: &Trigger) -> Option<&'static str> {
    let message = "Maelstrom programs report no leader and no log: wait for `operations` or \
         `message` instead";
    (!matches!(trigger, Trigger::Operations(_) | Trigger::Message(_))).then_some(message)
}

/// The faults that a hook of the same name carries out.
const BY_HOOK: [&str; 5] = ["kill", "terminate", "restart", "pause", "partition"];

/// Returns why a fault cannot strike nodes that run already.
fn of_existing(file: &SystemFile, fault: &Fault) -> Option<String> {
    let (name, kind) = (&file.name, fault.kind());
    if let Fault::Hook(hook) = fault {
        let known: Vec<_> = file.hooks.keys().map(String::as_str).collect();
        let message = format!("{name} has no hook `{}`{}", hook.name, suggest(&hook.name, &known));
        return (!file.hooks.contains_key(&hook.name)).then_some(message);
    }
    if !BY_HOOK.contains(&kind) {
        return Some(format!(
            "Faultline cannot inject this fault into nodes that it did not start: define a hook \
             in the system file of {name}, such as `hooks: {{ {kind}: {{ begin: […], end: […], \
             effect: … }} }}`, and inject it with `hook: {{ name: {kind}, node: … }}`"
        ));
    }
    let Some(hook) = file.hooks.get(kind).and_then(|hook| hook.commands()) else {
        return Some(format!(
            "{name} is an existing cluster: define this fault in its system file with `hooks: {{ \
             {kind}: {{ begin: […], end: […] }} }}`"
        ));
    };
    match fault {
        Fault::Restart(restart) if restart.every.is_some() => Some(
            "a hook restarts a node only once: repeat the rule instead (`every` next to \
                 `all_of`)"
                .into(),
        ),
        Fault::Partition(partition) => of_partition(partition, hook.names_others()),
        _ => None,
    }
}

/// Refuses what a command cannot know of a partition.
fn of_partition(partition: &Partition, names_others: bool) -> Option<String> {
    let Partition { mode, flapping, follow, clients, cut, .. } = partition;
    if *mode != Mode::Drop || flapping.is_some() || *follow {
        return Some("`mode`, `flapping` and `follow` need links that Faultline controls".into());
    }
    let isolates = matches!(cut, Cut::Isolate(_)) && partition.direction() == Direction::Both;
    match names_others {
        true if *clients => Some("the hook's command can partition only nodes, not clients".into()),
        false if !isolates => Some(
            "a command that does not use `others` partitions a node from all peers, so it \
             supports only `isolate`"
                .into(),
        ),
        _ => None,
    }
}

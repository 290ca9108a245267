//! Which faults and triggers each kind of system supports.

use faultline_spec::workload::fault::{
    Cut, Direction, Fault, Messages, Mode, Packets, Partition, Upgrade, Version, WhichClocks,
};
use faultline_spec::workload::{
    LinkKind, MessageKind, Protocol, SystemSection, Target, Trigger, Workload,
};
use faultline_spec::yaml::{Segment, suggest};

use self::Platform::{Custom, Existing, Maelstrom, Reference, Simulation};
use super::{Validation, extended};
use crate::system_file::file::SystemFile;

/// The faults that a hook of the same name injects into an existing cluster.
const BY_HOOK: [&str; 5] = ["kill", "terminate", "restart", "pause", "partition"];

/// What a fault is injected into.
#[derive(Clone, Copy)]
enum Platform<'a> {
    Reference,
    /// The reference node in `faultline simulate`, which has no processes and no kernel.
    Simulation,
    Maelstrom,
    /// Nodes that the harness starts from a system file.
    Custom(&'a SystemFile),
    /// Nodes that the harness did not start.
    Existing(&'a SystemFile),
}

impl<'a> Platform<'a> {
    fn of(system: &'a SystemSection) -> Self {
        match SystemFile::of(system) {
            Some(file) if file.is_existing_cluster() => Existing(file),
            Some(file) => Custom(file),
            None if system.maelstrom.is_some() => Maelstrom,
            None => Reference,
        }
    }
}

/// The support matrix: returns why a platform cannot have a fault. It names every fault, so that a
/// new one does not compile until it has a row.
fn unsupported(fault: &Fault, platform: Platform<'_>, system: &SystemSection) -> Option<String> {
    if fault.gives_new_address()
        && let Some(message) = with_fixed_addresses(platform, system.links)
    {
        return Some(format!("`address: new` {message}"));
    }
    let message = match (fault, platform) {
        (_, Reference | Simulation | Maelstrom | Existing(_)) if fault.process().is_some() => {
            "`process` needs nodes that Faultline starts from a system file"
        }
        (Fault::Hook(hook), Custom(file) | Existing(file)) => {
            let has_any = hook.is_each() && !file.maintenance_hooks().is_empty();
            return unknown_hook(file, &hook.name).filter(|_| !has_any);
        }
        (Fault::Hook(_), Reference | Maelstrom) => "hooks need a system file",
        (Fault::Hook(_) | Fault::Replace(_), Simulation) => {
            "this fault needs a system file that defines it"
        }
        (Fault::Transfer(_), Custom(file) | Existing(file)) => return unsupported_transfer(file),
        (_, Existing(file)) => return unsupported_in_existing(file, fault),

        (Fault::Kill(_) | Fault::Terminate(_) | Fault::Restart(_), _) => return None,
        (Fault::Pause(_) | Fault::Starve(_), _) => return None,
        (Fault::PowerLoss(_) | Fault::Wipe(_) | Fault::Damage(_) | Fault::Disk(_), _) => {
            return None;
        }

        (
            Fault::Partition(_) | Fault::Packets(_) | Fault::Connections(_) | Fault::Responses(_),
            _,
        ) if system.links == Some(LinkKind::Loopback) => {
            "`links: loopback` has no network faults: they need the switch (see `faultline doctor`)"
        }

        (Fault::Partition(Partition { mode: Mode::Reject, .. }), Maelstrom) => {
            "Maelstrom messages can be dropped or held, but not rejected"
        }
        (Fault::Partition(_), _) => return None,

        (Fault::Packets(packets), _) => unsupported_packets(packets, platform, system.links)?,

        (Fault::Connections(_) | Fault::Responses(_), _) => without_tcp(platform, system.links)?,

        (Fault::Messages(messages), Custom(file)) => match system.protocol() {
            Some(protocol) => return unsupported_in_protocol(protocol, messages),
            None => return Some(unreadable(file)),
        },
        (Fault::Messages(_), _) => return None,

        (Fault::Limit(_), Simulation) => "resource limits do not apply to simulated nodes",
        (Fault::Limit(_), _) => return None,

        (Fault::Clock(clock), Simulation) if clock.which == WhichClocks::Wall => {
            "a simulated node has no wall clock: use the `monotonic` clock"
        }
        (Fault::Clock(clock), Simulation) if clock.strobe.is_some() => {
            "a simulated clock does not support `strobe`"
        }
        (Fault::Clock(_), _) => return None,

        (Fault::Upgrade(_), Simulation) => {
            "a simulation can run only the reference node of this build"
        }
        (Fault::Upgrade(_), Maelstrom) => "Maelstrom programs cannot be upgraded",
        (Fault::Upgrade(Upgrade { to: Version::Next, .. }), Custom(file))
            if file.versions.is_empty() =>
        {
            "add `versions` to the system file, with the version to upgrade to"
        }
        (Fault::Upgrade(upgrade), Custom(_))
            if upgrade.to == Version::Next && system.next.is_none() =>
        {
            "set `next` in `system` to the version to upgrade to"
        }
        (Fault::Upgrade(_), _) => return None,

        (Fault::Members(_) | Fault::Transfer(_) | Fault::Replace(_), Maelstrom) => {
            "Maelstrom programs support neither membership changes nor operator actions"
        }
        (Fault::Members(_) | Fault::Transfer(_), Reference | Simulation) => return None,
        (Fault::Replace(_), Reference) => {
            "the reference node never reuses a node name: use `members: { replace: …, by: … }`"
        }
        (Fault::Members(_) | Fault::Replace(_), Custom(file)) => {
            if file.members().is_some() {
                return None;
            }
            return Some(format!(
                "define how to remove and add nodes under `members` in the system file of {}",
                file.name
            ));
        }
    };
    Some(message.into())
}

/// Returns why a simulation cannot have a fault of a valid workload.
pub fn unsupported_in_simulation(fault: &Fault, workload: &Workload) -> Option<String> {
    unsupported(fault, Simulation, &workload.system)
}

impl Validation<'_> {
    /// Refuses a fault that the system cannot have.
    pub(super) fn supported(&mut self, path: &[Segment], fault: &Fault) {
        let system = &self.workload.system;
        let platform = Platform::of(system);
        let needs =
            NeededRoles { leader: fault.needs_leader(), candidate: fault.needs_candidate() };
        let error = unknown_role(needs, platform).or_else(|| unsupported(fault, platform, system));
        if let Some(message) = error {
            self.require(false, path, message);
        }
    }

    /// Refuses to observe requests where they cannot be seen.
    pub(super) fn requests_are_visible(&mut self) {
        let system = &self.workload.system;
        if system.observe_requests
            && let Some(message) = without_tcp(Platform::of(system), system.links)
        {
            self.require(false, &["system".into(), "observe_requests".into()], message);
        }
    }

    /// Refuses a target that depends on a leader or candidate that the system does not report.
    pub(super) fn role_is_reported(&mut self, path: &[Segment], node: &Target) {
        let needs =
            NeededRoles { leader: node.depends_on_leader(), candidate: *node == Target::Candidate };
        if let Some(message) = unknown_role(needs, Platform::of(&self.workload.system)) {
            self.require(false, path, message);
        }
    }

    /// Refuses an event that the system does not report.
    pub(super) fn observable(&mut self, path: &[Segment], trigger: &Trigger) {
        let system = &self.workload.system;
        if let Trigger::Requests(_) = trigger
            && let Some(message) = without_tcp(Platform::of(system), system.links)
        {
            self.require(false, &extended(path, [trigger.key().into()]), message);
        }
        if system.maelstrom.is_some()
            && let Some(message) = unobservable(trigger)
        {
            self.require(false, &extended(path, [trigger.key().into()]), message);
        }
        let Some(file) = SystemFile::of(system) else { return };
        let name = &file.name;
        let message = match trigger {
            Trigger::Operations(_) | Trigger::Requests(_) | Trigger::Served(_) => return,
            Trigger::Ready(_) | Trigger::File(_) | Trigger::Log(_)
                if !file.is_existing_cluster() =>
            {
                return;
            }
            Trigger::Ready(_) | Trigger::File(_) | Trigger::Log(_) => {
                format!("{name} is an existing cluster, whose processes Faultline cannot watch")
            }
            Trigger::Leader(_) if file.reports_leader() => return,
            Trigger::Leader(_) => file.why_leader_is_unknown(),
            Trigger::Message(_) if self.workload.system.protocol().is_some() => return,
            Trigger::Message(_) => unreadable(file),
            Trigger::Behind(_) | Trigger::CaughtUp(_) => {
                format!("{name} does not report the log positions of its nodes")
            }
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
        let names = kinds.iter().map(|kind| kind.name()).enumerate();
        for (place, name) in names.filter(|(_, name)| !known.contains(name)) {
            let message = format!("unknown value `{name}`{}", suggest(name, &known));
            self.require(false, &extended(path, ["type".into(), place.into()]), message);
        }
    }
}

/// The roles that a system must report, so that a target can be resolved.
#[derive(Clone, Copy)]
struct NeededRoles {
    leader: bool,
    candidate: bool,
}

/// Refuses a target whose role the nodes do not report.
fn unknown_role(needs: NeededRoles, platform: Platform<'_>) -> Option<String> {
    let NeededRoles { leader, candidate } = needs;
    match platform {
        Reference | Simulation => None,
        Maelstrom if leader || candidate => {
            Some("Maelstrom programs do not report a leader: use node names or `any`".into())
        }
        Custom(file) | Existing(file) if leader && file.has_no_leaders() => {
            Some(format!("{}: aim the fault at `any` node", file.why_leader_is_unknown()))
        }
        Custom(file) | Existing(file) if leader && !file.reports_leader() => {
            Some(file.why_leader_is_unknown())
        }
        Custom(file) | Existing(file) if candidate => {
            Some(format!("{} does not report candidates", file.name))
        }
        Maelstrom | Custom(_) | Existing(_) => None,
    }
}

const PROXY_DELAYS: &str = "`links: proxy` supports only `delay` and `jitter`; other packet faults \
    need the switch (`faultline doctor` shows how to enable it)";

/// Returns why Faultline cannot see the TCP connections of a system, if so.
fn without_tcp(platform: Platform<'_>, links: Option<LinkKind>) -> Option<&'static str> {
    Some(match (platform, links) {
        (Reference, _) => "the reference node uses QUIC and has no TCP connections",
        (Simulation, _) => "a simulation has no TCP connections",
        (Maelstrom, _) => "Maelstrom programs have no connections",
        (Existing(_), _) => "Faultline does not carry the connections of an existing cluster",
        (Custom(_), Some(LinkKind::Proxy | LinkKind::Loopback)) => {
            "with `links: proxy` or `loopback`, Faultline cannot act on single connections or \
             requests: that needs the switch (`faultline doctor` shows how to enable it)"
        }
        (Custom(_), _) => return None,
    })
}

/// Returns why the nodes of a platform cannot get new addresses, if so.
fn with_fixed_addresses(platform: Platform<'_>, links: Option<LinkKind>) -> Option<&'static str> {
    Some(match (platform, links) {
        (Reference | Simulation, _) => {
            "needs a system file: the reference node knows its peers only by address"
        }
        (Maelstrom, _) => "needs a system file: Maelstrom programs have no addresses",
        (Existing(_), _) => "needs nodes that Faultline starts, not an existing cluster",
        (Custom(_), Some(LinkKind::Proxy | LinkKind::Loopback)) => {
            "needs the switch, not `links: proxy` or `loopback` (see `faultline doctor`)"
        }
        (Custom(_), _) => return None,
    })
}

/// Returns why the links of a platform cannot have a packet fault, if so.
fn unsupported_packets(
    packets: &Packets,
    platform: Platform<'_>,
    links: Option<LinkKind>,
) -> Option<&'static str> {
    let Packets { corrupt, undetected, mtu, ecn, rebind, port, .. } = *packets;
    let needs_relay = rebind || ecn.is_some();
    let corrupts = corrupt > 0.0 || undetected;
    let needs_packets = corrupts || mtu.is_some() || needs_relay;
    Some(match (platform, links) {
        (Simulation, _) if rebind || port.is_some() => "a simulated node has no port",
        (Maelstrom, _) if port.is_some() => "Maelstrom programs have no ports",
        (Reference, None | Some(LinkKind::Relay)) | (_, Some(LinkKind::Proxy))
            if port.is_some() =>
        {
            "`port` needs `links: switch`"
        }
        (Simulation, _) if mtu.is_some() => {
            "a simulated link carries messages, not packets, and has no MTU"
        }
        (Simulation, _) if ecn.is_some() => "a simulated link has no ECN marks",
        (Maelstrom, _) if needs_packets => {
            "Maelstrom messages can be dropped, delayed, duplicated or reordered, but not \
             corrupted: `corrupt`, `mtu`, `ecn` and `rebind` need packets"
        }
        (Reference, _) if undetected => {
            "the reference node encrypts its packets, so it always detects corruption"
        }
        (Custom(_), Some(LinkKind::Proxy)) if !only_delays(packets) => PROXY_DELAYS,
        (Custom(_), _) | (Reference, Some(LinkKind::Switch)) if needs_relay => {
            "`rebind` and `ecn` need `links: relay`, which only the reference node supports"
        }
        _ => return None,
    })
}

/// Whether every impairment other than `delay` and `jitter` has its default.
fn only_delays(packets: &Packets) -> bool {
    let Packets { delay, jitter, from, to, follow, .. } = packets.clone();
    *packets == Packets { delay, jitter, from, to, follow, ..Packets::default() }
}

fn unknown_hook(file: &SystemFile, hook: &str) -> Option<String> {
    let known: Vec<_> = file.hooks.keys().map(String::as_str).collect();
    if known.contains(&hook) {
        return None;
    }
    Some(format!("{} has no hook `{hook}`{}", file.name, suggest(hook, &known)))
}

/// Refuses what cannot happen to the messages of a protocol.
fn unsupported_in_protocol(protocol: Protocol, messages: &Messages) -> Option<String> {
    if protocol.has_only_requests() {
        let message = if messages.duplicate > 0.0 {
            "they cannot be duplicated"
        } else if messages.reorder > 0.0 {
            "they cannot be reordered; use `delay` instead"
        } else {
            return None;
        };
        return Some(format!("this protocol sends requests sequentially: {message}"));
    }

    if messages.duplicate > 0.0 {
        let kind = messages.kinds.iter().find(|kind| protocol.is_request(**kind))?;
        return Some(format!(
            "a copy of `{kind}` would be a new request: `duplicate` other message types"
        ));
    }
    None
}

/// Returns why the messages between the nodes of a system cannot be decoded.
pub(super) fn unreadable(file: &SystemFile) -> String {
    let reason = if file.is_existing_cluster() {
        "it is an existing cluster"
    } else if file.links.read.is_some() {
        "that needs the switch, not `links: proxy` or `loopback`"
    } else {
        "its system file names no protocol (`links: { read: etcd-raft }` or `hashicorp-raft`)"
    };
    format!("cannot decode the messages between nodes of {}: {reason}", file.name)
}

fn unsupported_transfer(file: &SystemFile) -> Option<String> {
    if let Err(why) = file.require_one_leader() {
        return Some(why);
    }
    if file.transfer_limit().is_some() {
        return None;
    }
    Some(format!(
        "add `transfer` to the system file of {}: the request that asks the leader for a planned \
         failover (docs/faults.md#transfer)",
        file.name
    ))
}

/// Returns why it is impossible to wait for an event of programs for Maelstrom.
fn unobservable(trigger: &Trigger) -> Option<&'static str> {
    let message = "Maelstrom programs report no leader and no log: wait for `operations` or \
         `message` instead";
    let needs_status =
        matches!(trigger, Trigger::Leader(_) | Trigger::Behind(_) | Trigger::CaughtUp(_));
    needs_status.then_some(message)
}

/// Returns why a fault cannot be injected into an existing cluster.
fn unsupported_in_existing(file: &SystemFile, fault: &Fault) -> Option<String> {
    let name = &file.name;
    let kind = fault.kind();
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
        Fault::Partition(partition) => unsupported_partition(partition, hook.names_others()),
        _ => None,
    }
}

/// Refuses what a command cannot know of a partition.
fn unsupported_partition(partition: &Partition, names_others: bool) -> Option<String> {
    let Partition { mode, flapping, follow, clients, cut, .. } = partition;
    let needs_own_links = *mode != Mode::Drop || flapping.is_some() || *follow;
    if needs_own_links {
        return Some("`mode`, `flapping` and `follow` need links that Faultline controls".into());
    }
    let isolates = matches!(cut, Cut::Isolate(_)) && partition.direction() == Direction::Both;
    if names_others && *clients {
        return Some("the hook's command can partition only nodes, not clients".into());
    }
    if !names_others && !isolates {
        return Some(
            "a command that does not use `others` partitions a node from all peers, so it \
             supports only `isolate`"
                .into(),
        );
    }
    None
}

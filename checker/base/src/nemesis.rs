//! The kinds of faults that the harness injects: their names in histories, and the effects that
//! checks must take into account.
//!
//! Stored histories contain these names, so they never change. Any other name, such as one of a
//! Jepsen nemesis, has none of the effects.

mod end_cause;
mod lines;
mod process_end;
mod upgrade;

pub use self::end_cause::{EndCause, reports_memory_error};
pub use self::lines::{FaultLine, NodeLine, Note};
pub use self::process_end::ProcessEnd;
pub use self::upgrade::is_note_today;
pub(crate) use self::upgrade::upgrade;

/// What is recorded as unsupported when a node exits with an `EINTR` that the harness may cause.
pub const INTERRUPTED_CALLS: &str = "signals during intercepted calls (EINTR)";

/// The packets that links cannot carry, as lines `unsupported` name them.
pub mod dropped {
    /// A TCP proxy relays no datagrams.
    pub const PROXIED_UDP: &str = "UDP between nodes with `links: proxy`";
    /// The kernel does not pass such a frame to the switch.
    pub const UNKNOWN_OFFLOAD: &str = "segmentation offload for SCTP, or for UDP before Linux 6.2";
    /// The switch cannot segment such a frame.
    pub const TUNNEL_OFFLOAD: &str =
        "segmentation offload in a tunnel between nodes, such as VXLAN";
}

/// Whether the lack of support for something is a fault that never heals. A node can work around an
/// unsupported call, because it gets an error. It gets none for a dropped packet, and a signal may
/// interrupt any later call too.
pub fn is_lasting(unsupported: &str) -> bool {
    use self::dropped::{PROXIED_UDP, TUNNEL_OFFLOAD, UNKNOWN_OFFLOAD};
    matches!(unsupported, PROXIED_UDP | UNKNOWN_OFFLOAD | TUNNEL_OFFLOAD | INTERRUPTED_CALLS)
}

/// An effect of a fault on the nodes or links that its evidence names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Effect {
    /// The nodes do not run until the fault ends, so they cannot lead.
    StopsNodes,
    /// Nothing passes on the links under `cut`.
    CutsLinks,
    /// System calls of the processes fail or are slow, so they may exit.
    DisturbsCalls,
    /// The nodes lose data that they had made durable, so their terms may decrease.
    LosesDurableData,
    /// The nodes rejoin as new members, so earlier damage to their data exempts nothing.
    ReplacesNodes,
    /// The set of voters changes.
    ChangesMembers,
}

/// Declares [`FaultKind`] from a table. A row has the variant, the names of the events that start
/// and stop it, and its effects.
macro_rules! fault_kinds {
    ($($kind:ident: $start:literal, $stop:literal, [$($effect:ident),*];)*) => {
        /// A kind of fault. The harness does not compile unless each of its faults has a variant.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum FaultKind {
            $(#[doc = concat!("Starts with `", $start, "`.")] $kind,)*
        }

        impl FaultKind {
            const ALL: &[Self] = &[$(Self::$kind),*];

            /// Returns the `f` of the events that start it: Jepsen's name, if there is one.
            pub fn start(self) -> &'static str {
                match self { $(Self::$kind => $start),* }
            }

            /// Returns the `f` of the event that stops it.
            pub fn stop(self) -> &'static str {
                match self { $(Self::$kind => $stop),* }
            }

            /// Whether it has this effect.
            pub fn has(self, effect: Effect) -> bool {
                match self { $(Self::$kind => [$(Effect::$effect),*].contains(&effect)),* }
            }
        }
    };
}

fault_kinds! {
    Partition: "start-partition", "stop-partition", [CutsLinks];
    Packets: "start-packets", "stop-packets", [];
    Connections: "start-connections", "stop-connections", [];
    Messages: "start-messages", "stop-messages", [];
    Kill: "kill", "restart", [StopsNodes];
    PowerLoss: "power-loss", "restart", [StopsNodes];
    Terminate: "terminate", "restart", [StopsNodes];
    Restart: "start-restarts", "stop-restarts", [];
    Pause: "pause", "resume", [StopsNodes];
    Starve: "start-starving", "stop-starving", [];
    Limit: "limit", "lift-limit", [DisturbsCalls];
    Clock: "change-clock", "restore-clock", [];
    Upgrade: "upgrade", "end-upgrade", [];
    Wipe: "wipe", "restart", [StopsNodes, LosesDurableData];
    Replace: "remove-member", "add-member", [LosesDurableData, ReplacesNodes, ChangesMembers];
    Members: "change-members", "restore-members", [ChangesMembers];
    Transfer: "transfer", "end-transfer", [];
    Hook: "hook", "end-hook", [];
    Damage: "damage-files", "restart", [LosesDurableData];
    Disk: "start-disk", "stop-disk", [DisturbsCalls];
    Responses: "start-responses", "stop-responses", [];
}

impl Effect {
    /// Whether an event named `f` starts a fault with this effect.
    pub fn starts_with(self, f: &str) -> bool {
        FaultKind::ALL.iter().any(|kind| kind.start() == f && kind.has(self))
    }

    /// Whether an event named `f` stops a fault with this effect. If several kinds share the name,
    /// all of them must have it.
    pub fn stops_with(self, f: &str) -> bool {
        let mut kinds = FaultKind::ALL.iter().filter(|kind| kind.stop() == f).peekable();
        kinds.peek().is_some() && kinds.all(|kind| kind.has(self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn start_event_identifies_its_kind() {
        for kind in FaultKind::ALL {
            let uses = |other: &&FaultKind| [other.start(), other.stop()].contains(&kind.start());
            assert_eq!(FaultKind::ALL.iter().filter(uses).collect::<Vec<_>>(), [kind]);
        }
    }

    #[test]
    fn shared_and_foreign_names_have_no_effect() {
        assert!(Effect::DisturbsCalls.stops_with("lift-limit"));
        assert!(!Effect::LosesDurableData.stops_with("restart"));
        assert!(!Effect::StopsNodes.starts_with("start") && !Effect::StopsNodes.stops_with("stop"));
    }
}

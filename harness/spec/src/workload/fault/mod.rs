//! Faults as data: each kind has a file with its parameters, and a row in `faults!`.
//!
//! After a row is added, the compiler asks for the rest: its names and effects in
//! `checker::nemesis`, the systems that support it, and its injection in `faultline_run`.
//!
//! Faults serialise as written in the workload, without defaults
//! (`{"partition":{"isolate":"leader"}}`). The history and `schedule.jsonl` contain them in this
//! form.

use std::time::Duration;

use checker::nemesis::FaultKind;
use faultline_base::random::Random;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::target::Target;
use crate::capability::Capability;
use crate::yaml;

mod address;
mod clock;
mod connections;
mod damage;
mod disk;
mod errors;
mod hook;
mod kill;
mod limit;
mod members;
mod messages;
mod packets;
mod partition;
mod pause;
mod power_loss;
mod replace;
mod responses;
mod restart;
mod starve;
mod terminate;
mod transfer;
mod upgrade;
mod wipe;

pub use self::address::ReturnAddress;
use self::errors::{Errors, ParameterError};

/// The longest delay that a fault can add to a packet, a message or a file operation.
const DELAY_MAX: Duration = Duration::from_secs(60);

/// The properties of a kind of fault. Its parameters implement this.
trait FaultSpec {
    /// The keys whose value alone can stand for the parameters, as in `kill: leader`. Only a fault
    /// that needs no other key has any.
    const MAIN_KEYS: &'static [&'static str] = &[];

    /// What it needs of the machine, beyond what every run needs.
    const NEEDS: &'static [Capability] = &[];

    /// A variant of the kind with other needs, such as a partition with `mode: reject`.
    const VARIANT: Option<Requirement> = None;

    /// Whether this is the variant.
    fn is_variant(&self) -> bool {
        false
    }

    /// Returns the targets, each with its key in the workload.
    fn targets(&self) -> Vec<(&'static str, &Target)>;

    /// Whether it can only be injected while there is a leader.
    fn needs_leader(&self) -> bool {
        self.targets().iter().any(|(_, target)| target.depends_on_leader())
    }

    /// Whether it moves with the leader while it is active.
    fn follows_leader(&self) -> bool {
        false
    }

    /// Returns the address with which the nodes that it stops return.
    fn address(&self) -> ReturnAddress {
        ReturnAddress::Same
    }

    /// Returns what the fault takes from the cluster, which the fault budget adds up.
    fn harm(&self) -> Harm<'_> {
        Harm::NodesDown
    }

    /// Changes its severity at random, for a swarm run.
    fn vary(&mut self, _random: &mut Random) {}

    /// Reports invalid parameters.
    fn validate(&self, _errors: &mut Errors<'_>) {}
}

/// What a fault takes from the cluster while it is active.
pub enum Harm<'a> {
    /// Nothing that availability depends on.
    Nothing,
    /// Not known to the harness. It costs no budget, and no particular node has to serve.
    Unknown,
    /// Its targets. They may run and still not respond in time.
    NodesDown,
    /// The quality of the links between two targets. They can still serve.
    LinksImpaired { from: &'a Target, to: &'a Target },
    /// The quality of the links from servers to their clients. They can still serve.
    ResponsesLost(&'a Responses),
    /// The links that a partition cuts.
    LinksCut(&'a Partition),
}

/// What a kind of fault needs of the machine, beyond what every run needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Requirement {
    /// The kind as in workloads, with the parameter that makes it a variant.
    pub name: &'static str,
    pub needs: &'static [Capability],
}

impl Requirement {
    /// Returns the requirement of a fault, which may be a variant of its kind.
    fn of<F: FaultSpec>(fault: &F, name: &'static str) -> Self {
        let kind = Self { name, needs: F::NEEDS };
        match F::VARIANT {
            Some(variant) if fault.is_variant() => variant,
            _ => kind,
        }
    }
}

/// Defines [`Fault`] from the list of all kinds: key in workloads (also its module),
/// variant, and parameters. The attributes are those of the key in the schema.
macro_rules! faults {
    ($($(#[$schema:meta])* $key:ident: $fault:ident($parameters:ty),)*) => {
        $(pub use self::$key::*;)*

        /// A fault. [`RawFault`] says what each does.
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case", try_from = "RawFault")]
        pub enum Fault {
            $($fault($parameters),)*
        }

        /// A fault as written in YAML: a mapping with one key, and optionally its weight.
        #[derive(Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields)]
        #[schemars(
            rename = "Fault",
            description = "A fault: a mapping with one key, and optionally its weight."
        )]
        pub(crate) struct RawFault {
            /// How often `one_of` chooses this fault, relative to the others; default 1.
            pub weight: Option<u32>,
            $($(#[$schema])* $key: Option<$parameters>,)*
        }

        impl TryFrom<RawFault> for Fault {
            type Error = String;

            fn try_from(written: RawFault) -> Result<Self, Self::Error> {
                let mut named = [$(written.$key.map(Self::$fault)),*].into_iter().flatten();
                match (named.next(), named.next()) {
                    (Some(fault), None) => Ok(fault),
                    _ => {
                        let known = Self::KINDS.map(|kind| format!("`{kind}`")).join(", ");
                        Err(format!("expected exactly one of {known}"))
                    }
                }
            }
        }

        impl Fault {
            /// The names of all kinds of faults.
            pub const KINDS: [&str; [$(stringify!($key)),*].len()] =
                [$(stringify!($key)),*];

            /// Returns what all kinds and their variants need of the machine.
            pub fn requirements() -> impl Iterator<Item = Requirement> {
                let all = [$(
                    Some(Requirement { name: stringify!($key), needs: <$parameters>::NEEDS }),
                    <$parameters>::VARIANT,
                )*];
                all.into_iter().flatten()
            }

            /// Returns the keys whose value alone can stand for the parameters of a kind.
            pub fn main_keys(kind: &str) -> &'static [&'static str] {
                match kind {
                    $(stringify!($key) => <$parameters>::MAIN_KEYS,)*
                    _ => &[],
                }
            }

            /// Returns what this fault needs of the machine.
            pub fn requirement(&self) -> Requirement {
                match self { $(Self::$fault(fault) => Requirement::of(fault, stringify!($key))),* }
            }

            /// Returns the name of the kind in workloads.
            pub fn kind(&self) -> &'static str {
                match self { $(Self::$fault(_) => stringify!($key)),* }
            }

            /// Returns its row in the checker's table, which has its names in the history.
            pub fn history_kind(&self) -> FaultKind {
                match self { $(Self::$fault(_) => FaultKind::$fault),* }
            }

            /// Returns the targets, each with its key in the workload.
            pub fn targets(&self) -> Vec<(&'static str, &Target)> {
                match self { $(Self::$fault(fault) => fault.targets()),* }
            }

            /// Whether it can only be injected while there is a leader.
            pub fn needs_leader(&self) -> bool {
                match self { $(Self::$fault(fault) => fault.needs_leader()),* }
            }

            /// Whether it moves with the leader while it is active.
            pub fn follows_leader(&self) -> bool {
                match self { $(Self::$fault(fault) => fault.follows_leader()),* }
            }

            /// Whether the nodes that it stops return with a new address.
            pub fn gives_new_address(&self) -> bool {
                match self { $(Self::$fault(fault) => !fault.address().is_same()),* }
            }

            /// Returns what the fault takes from the cluster.
            pub fn harm(&self) -> Harm<'_> {
                match self { $(Self::$fault(fault) => fault.harm()),* }
            }

            /// Changes its severity at random, for a swarm run.
            pub(crate) fn vary(&mut self, random: &mut Random) {
                match self { $(Self::$fault(fault) => fault.vary(random)),* }
            }

            /// Returns its invalid parameters in a cluster of these nodes.
            pub fn errors(&self, layout: &super::Layout) -> Vec<ParameterError> {
                let mut errors = Errors::new(layout);
                match self { $(Self::$fault(fault) => fault.validate(&mut errors)),* }
                errors.found
            }
        }
    };
}

faults! {
    /// Creates a network partition by cutting links between nodes.
    #[schemars(with = "Option<RawPartition>")]
    #[schemars(example = json!({"isolate": "leader"}))]
    partition: Partition(Partition),
    /// Drops, delays, duplicates, reorders, corrupts or limits packets.
    #[schemars(example = json!({"loss": "10%", "delay": "40ms", "jitter": "20ms"}))]
    packets: Packets(Packets),
    /// Resets TCP connections, leaves them half open, or closes them late. A reset reaches idle
    /// connections only with `at_once`.
    #[schemars(example = json!({"reset": true, "from": "clients"}))]
    connections: Connections(Connections),
    /// Lets requests reach the server, and loses their responses.
    #[schemars(example = json!({"request": "COMMIT", "instead": "close"}))]
    responses: Responses(Responses),
    /// Drops, delays, duplicates, reorders or holds back messages between nodes.
    #[schemars(example = json!({"type": "append_entries", "duplicate": "20%"}))]
    messages: Messages(Messages),
    /// Kills processes (SIGKILL). The heal restarts them from their data on disk.
    #[schemars(example = json!({"node": "leader"}))]
    kill: Kill(Kill),
    /// Kills processes and discards their unsynced writes. The heal restarts them.
    #[schemars(example = json!({"node": "all"}))]
    power_loss: PowerLoss(PowerLoss),
    /// Terminates processes (SIGTERM). The heal restarts them.
    #[schemars(example = json!({"node": "leader"}))]
    terminate: Terminate(Terminate),
    /// Stops processes and restarts them immediately, optionally repeatedly.
    #[schemars(example = json!({"node": "majority"}))]
    restart: Restart(Restart),
    /// Pauses processes (SIGSTOP). The heal resumes them (SIGCONT).
    #[schemars(example = json!({"node": "leader"}))]
    pause: Pause(Pause),
    /// Starves processes of CPU time by repeatedly stopping and resuming them.
    #[schemars(example = json!({"node": "leader", "cpu": "5%"}))]
    starve: Starve(Starve),
    /// Limits a resource of processes.
    #[schemars(example = json!({"node": "leader", "open_files": 8}))]
    limit: Limit(Limit),
    /// Injects clock skew (jumps or drift) into processes. The host's clocks are not affected.
    #[schemars(example = json!({"node": "leader", "jump": "+1d"}))]
    clock: Clock(ClockChange),
    /// Terminates processes and restarts them with another binary. The heal does not revert this.
    #[schemars(example = json!({"node": "follower", "to": "next"}))]
    upgrade: Upgrade(Upgrade),
    /// Kills processes and moves their data aside. The heal restarts them with an empty disk.
    #[schemars(example = json!({"node": "follower"}))]
    wipe: Wipe(Wipe),
    /// Kills a node and removes it from the cluster. The heal adds it again, with an empty disk.
    #[schemars(example = json!({"node": "follower"}))]
    replace: Replace(Replace),
    /// Changes the cluster membership. The heal reverts the change, except for a removal.
    #[schemars(example = json!({"demote": "leader"}))]
    members: Members(Members),
    /// Transfers leadership to another node.
    #[schemars(example = json!({"to": "follower"}))]
    transfer: Transfer(Transfer),
    /// Runs a hook of the system file on nodes.
    #[schemars(example = json!({"name": "defragment", "node": "any"}))]
    hook: Hook(Hook),
    /// Kills processes and corrupts their files. The heal restarts them.
    #[schemars(example = json!({"node": "follower", "files": "*.wal", "bitflip": 3}))]
    damage: Damage(FileDamage),
    /// Injects errors, delays or short writes into file operations.
    #[schemars(example = json!({"node": "leader", "on": "fsync", "error": "EIO"}))]
    disk: Disk(Disk),
}

/// Returns the schema of a fault, which has the explanation and an example of each kind.
pub fn fault_schema() -> serde_json::Value {
    yaml::schema_of::<RawFault>()
}

impl Fault {
    /// Returns the name of the hook that injects it into an existing cluster.
    pub fn hook_name(&self) -> &str {
        if let Self::Hook(hook) = self { &hook.name } else { self.kind() }
    }

    /// Returns the name of the process, if it affects only one of each node.
    pub fn process(&self) -> Option<&str> {
        match self {
            Self::Kill(Kill { process, .. }) | Self::Pause(Pause { process, .. }) => {
                process.as_deref()
            }
            _ => None,
        }
    }

    /// Whether a step with `heal: TARGET` ends it.
    pub fn is_healed_by(&self, target: &Target) -> bool {
        target.is_all() || self.targets().iter().any(|(_, own)| *own == target)
    }

    /// Whether the fault can only be injected while there is a candidate.
    pub fn needs_candidate(&self) -> bool {
        self.targets().iter().any(|(_, target)| **target == Target::Candidate)
    }
}

// Defaults of probabilities, for serde.

fn certain() -> f64 {
    1.0
}

fn is_certain(probability: &f64) -> bool {
    *probability >= 1.0
}

fn is_zero(probability: &f64) -> bool {
    *probability == 0.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fault_serialises_as_written_without_defaults() {
        for written in [
            r#"{"partition":{"isolate":"leader"}}"#,
            r#"{"partition":{"isolate":"n2","direction":"out","clients":true}}"#,
            r#"{"partition":{"shape":"majorities-ring"}}"#,
            r#"{"partition":{"shape":"bridge","direction":"in","mode":"hold","clients":true}}"#,
            r#"{"partition":{"shape":"one","mode":"reject"}}"#,
            r#"{"partition":{"grudge":{"n1":["n2","n3"]},"flapping":{"up":"300ms","down":"500ms"}}}"#,
            r#"{"packets":{"loss":"10%","delay":"40ms","jitter":"20ms","from":"leader"}}"#,
            r#"{"packets":{"delay":"2s","to":"n3"}}"#,
            r#"{"connections":{"reset":true,"from":"clients"}}"#,
            r#"{"connections":{"half_open":true,"from":"leader"}}"#,
            r#"{"connections":{"slow_close":"5s"}}"#,
            r#"{"connections":{"limit":"64kB"}}"#,
            r#"{"responses":{"request":"^PUT","instead":500,"delay":"500ms","share":"10%"}}"#,
            r#"{"responses":{"from":"n1","to":"all","instead":"reset","nth":2}}"#,
            r#"{"responses":{"instead":"reset","nth":"1..2"}}"#,
            r#"{"messages":{"type":["append_entries"],"from":"leader","duplicate":"20%","behind":"1s"}}"#,
            r#"{"messages":{"to":"n1","nth":3,"drop":"100%"}}"#,
            r#"{"messages":{"hold":true,"delay":"40ms","jitter":"20ms","reorder":"5%"}}"#,
            r#"{"packets":{"loss_bursts":{"begin":"1%","end":"20%","within":"100%","between":"0%"}}}"#,
            r#"{"packets":{"delay":"5ms","jitter":"5ms","distribution":"pareto","correlation":"25%"}}"#,
            r#"{"packets":{"reorder":"10%","reorder_by":"20ms","duplicate":"5%","corrupt":"1%"}}"#,
            r#"{"packets":{"corrupt":"1%","undetected":true}}"#,
            r#"{"packets":{"rate":"200kB/s","queue":"32kB","mtu":"1300B"}}"#,
            r#"{"packets":{"ecn":"bleach","rebind":true}}"#,
            r#"{"partition":{"isolate":"leader","follow":true}}"#,
            r#"{"partition":{"grudge":{"leader":"followers"}}}"#,
            r#"{"packets":{"loss":"10%","follow":true,"from":"leader"}}"#,
            r#"{"upgrade":{"node":"n1","to":"original"}}"#,
            r#"{"kill":{"node":"all"}}"#,
            r#"{"kill":{"node":["n1","n3"]}}"#,
            r#"{"kill":{"node":"n1","process":"agent"}}"#,
            r#"{"power_loss":{"node":"all"}}"#,
            r#"{"power_loss":{"node":"n1","torn":{"of":"last"}}}"#,
            r#"{"terminate":{"node":"leader"}}"#,
            r#"{"restart":{"node":"majority"}}"#,
            r#"{"restart":{"node":"n2","how":"terminate","every":"500ms"}}"#,
            r#"{"pause":{"node":"candidate"}}"#,
            r#"{"starve":{"node":"minority","cpu":"5%"}}"#,
            r#"{"limit":{"node":"n1","open_files":8}}"#,
            r#"{"clock":{"node":"leader","jump":"+1d"}}"#,
            r#"{"clock":{"node":"all","which":"both","jump":"-5m..+5m","rate":1.05,"backwards":true}}"#,
            r#"{"clock":{"node":"n1","strobe":{"by":"+4ms..+262s","every":"200ms"}}}"#,
            r#"{"clock":{"node":"n1","reset":true}}"#,
            r#"{"upgrade":{"node":"follower","to":"next"}}"#,
            r#"{"wipe":{"node":"n3"}}"#,
            r#"{"replace":{"node":"follower"}}"#,
            r#"{"members":{"demote":"leader"}}"#,
            r#"{"members":{"replace":"follower","by":"n4"}}"#,
            r#"{"kill":{"node":"all","address":"new"}}"#,
            r#"{"transfer":{"to":"n2"}}"#,
            r#"{"hook":{"name":"defragment","node":"any"}}"#,
            r#"{"damage":{"files":"*.wal","bitflip":3}}"#,
            r#"{"disk":{"node":"leader","on":"fsync","error":"EIO"}}"#,
            r#"{"disk":{"node":"n1","files":"*.wal","on":"write","delay":"200ms","share":"10%"}}"#,
            r#"{"disk":{"node":"n1","on":"open","stall":true}}"#,
            r#"{"disk":{"node":"n1","on":"write","short":true}}"#,
            r#"{"damage":{"node":"n1","files":"**","share":"50%","count":2,"truncate":"100B"}}"#,
            r#"{"damage":{"node":"all","files":"wal/*","zero_page":1}}"#,
            r#"{"damage":{"files":"*","copy_range":"4kB"}}"#,
            r#"{"damage":{"files":"*","restore":{"from":"before"}}}"#,
        ] {
            let fault: Fault = serde_json::from_str(written).unwrap();
            assert_eq!(serde_json::to_string(&fault).unwrap(), written);
        }
    }

    #[test]
    fn variants_need_more_of_the_machine_than_their_kind() {
        for (written, name, needs) in [
            (r#"{"partition":{"isolate":"n1"}}"#, "partition", &[] as &[_]),
            (
                r#"{"partition":{"isolate":"n1","mode":"reject"}}"#,
                "partition, mode: reject",
                &[Capability::Refusal],
            ),
            (r#"{"packets":{"loss":"10%"}}"#, "packets", &[]),
            (r#"{"packets":{"ecn":"bleach"}}"#, "packets, ecn", &[Capability::Ecn]),
            (r#"{"pause":{"node":"n1"}}"#, "pause", &[Capability::Stop]),
        ] {
            let fault: Fault = serde_json::from_str(written).unwrap();
            assert_eq!(fault.requirement(), Requirement { name, needs }, "{written}");
            assert!(Fault::requirements().any(|requirement| requirement.name == name), "{name}");
        }
    }
}

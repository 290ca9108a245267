//! The top level of a workload file, and all sections except faults.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use checker::run_checks::consensus::raft;
use schemars::{JsonSchema, json_schema};
use serde::de::value::SeqAccessDeserializer;
use serde::de::{self, SeqAccess, Unexpected, Visitor};
use serde::{Deserialize, Deserializer};

use super::clients::{Clients, Routing};
use super::expect::{Copies, GapMax, LatencyLimits, Progress, Staleness, WarningName};
use super::fault::Fault;
use super::guarantee::Guarantee;
use super::rule::{FaultRule, RawRule};
use super::selection::Selection;
use super::system::{LinkKind, SystemSection};
use super::trigger::Trigger;
use super::units;
use crate::check::Check;
use crate::kind::Work;
use crate::yaml::{Drawn, Setting, schema};

/// The default time limit for draining queues. The time for which they must stay empty is added.
const DRAINS_WITHIN: Duration = Duration::from_secs(60);

/// A workload file.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Workload {
    /// The name of the workload; defaults to the file name without its extension.
    #[serde(default)]
    pub name: String,
    /// The system under test. A name alone stands for `kind`, or for `file` if it ends in `.yaml`
    /// or `.yml`.
    pub system: SystemSection,
    /// The clients and how they send operations. A gate needs none, and then has 12 clients at 200
    /// operations a second.
    pub clients: Clients,
    /// The objects and the operations on them. A name alone stands for `kind`, or for `object` if
    /// it ends in `.yaml` or `.yml`.
    pub workload: Work,
    /// How long clients and faults run. A gate needs none, because it ends with its last rule.
    #[serde(with = "units::DurationText")]
    pub duration: Duration,
    /// What the system promises: names of built-in guarantees (`faultline list guarantees`), or
    /// files. Each gets a run of its own, which plays the rules of `faults` and then its own.
    #[serde(default)]
    pub guarantees: Vec<Guarantee>,
    /// The names of the guarantees to test, as `--only` sets them; default all.
    pub only: Option<Vec<String>>,
    /// The fault rules: a list, or `none` for a run without faults. Without the key there are none.
    #[serde(default, deserialize_with = "fault_rules")]
    #[schemars(with = "RulesOrNone")]
    pub faults: Vec<FaultRule>,
    /// The seed of the first run, unless the command line gives one. By default each run gets a new
    /// one.
    #[serde(default)]
    pub seed: Option<u64>,
    /// The number of runs, each with the next seed, unless the command line gives one. Default 1.
    #[serde(default)]
    pub runs: Option<u32>,
    /// Whether to use swarm testing: the seed of each run chooses which faults are enabled, and how
    /// severe they are. It enables three quarters of the rules and half of each rule's
    /// alternatives. It scales periods, durations, fractions, delays and rates by a factor from 0.5
    /// to 2. Default false.
    #[serde(default)]
    pub swarm: bool,
    /// The fault budget: how much damage faults may do at once. Default `unlimited`.
    #[serde(default)]
    pub budget: Budget,
    /// Changes to the default checks, as in `{ add: [monotonic-ids], skip: [state-digests] }`, or a
    /// list that replaces them.
    pub checks: Option<Selection>,
    /// Minimum results, below which the verdict is unknown, and limits on unavailability.
    #[serde(default)]
    pub expect: Expectations,
    /// The fingerprints of the violation that this workload is meant to reproduce. A run then says
    /// whether it found that one or another. This changes no verdict. `search`, `shrink` and
    /// `bundle` write it.
    #[serde(default)]
    pub reproduces: Vec<String>,
    /// The text of the file, with what the command line sets and the seed draws in it.
    #[serde(skip)]
    pub text: String,
    /// What the seed draws.
    #[serde(skip)]
    pub drawn: Vec<Drawn>,
    /// What was replaced because the system has no leader, in words.
    #[serde(skip)]
    pub adapted: Vec<String>,
    /// What another seed draws from. None if the workload draws nothing.
    #[serde(skip)]
    pub source: Option<Arc<Source>>,
}

/// The text of a workload file, and what it needs to become a workload.
#[derive(Clone, Debug)]
pub struct Source {
    /// The path for messages and for the default name.
    pub path: PathBuf,
    pub text: String,
    /// What the command line sets.
    pub settings: Vec<Setting>,
    /// Where relative paths begin.
    pub directory: PathBuf,
    /// The copy of the system file that a run made.
    pub system: Option<PathBuf>,
    /// Whether it is the copy that a run made, with the file of its objects beside it.
    pub is_recorded: bool,
    /// Whether a user has written it, so that a key without effect is a mistake.
    pub is_of_user: bool,
}

impl Source {
    pub fn new(path: &Path, text: &str, directory: &Path) -> Self {
        Self {
            path: path.into(),
            text: text.into(),
            settings: Vec::new(),
            directory: directory.into(),
            system: None,
            is_recorded: false,
            is_of_user: false,
        }
    }
}

/// The schema of [`fault_rules`].
struct RulesOrNone;

schema!(RulesOrNone, |generator| {
    let rule = generator.subschema_for::<RawRule>();
    json_schema!({
        "anyOf": [{ "type": "array", "items": rule }, { "const": "none" }, { "type": "null" }]
    })
});

/// Reads a list of rules, or `none`. An empty list, or a key without a value, means the same.
fn fault_rules<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<FaultRule>, D::Error> {
    struct Rules;
    impl<'de> Visitor<'de> for Rules {
        type Value = Vec<FaultRule>;
        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a list of rules, or `none` for a run without faults")
        }
        fn visit_str<E: de::Error>(self, word: &str) -> Result<Self::Value, E> {
            if word == "none" {
                Ok(Vec::new())
            } else {
                Err(E::invalid_type(Unexpected::Str(word), &self))
            }
        }
        fn visit_seq<A: SeqAccess<'de>>(self, mut rules: A) -> Result<Self::Value, A::Error> {
            let mut read = Vec::new();
            while let Some(mut rule) = rules.next_element::<FaultRule>()? {
                rule.number = read.len() + 1;
                read.push(rule);
            }
            Ok(read)
        }
        fn visit_unit<E: de::Error>(self) -> Result<Self::Value, E> {
            Ok(Vec::new())
        }
    }
    deserializer.deserialize_any(Rules)
}

impl Workload {
    /// Returns the checks that count for the verdict.
    pub fn checks(&self) -> Vec<Check> {
        let defaults = self.default_checks();
        self.checks.as_ref().map(|selection| selection.apply(&defaults)).unwrap_or(defaults)
    }

    /// Returns the checks that count only if they find something to check.
    pub fn optional_checks(&self) -> Vec<Check> {
        let named = self.checks();
        let optional = self.default_optional_checks().into_iter();
        optional.filter(|check| !named.contains(check) && !self.leaves_out(*check)).collect()
    }

    /// Returns the checks that the workload leaves out, and the optional ones that it leaves out.
    pub fn skipped_checks(&self) -> [Vec<Check>; 2] {
        let mut checks = self.default_checks();
        let by_name = self.checks.iter().flat_map(Selection::skipped);
        // These run wherever the messages between nodes can be read.
        let reads_wire = self.system.protocol().is_some();
        checks.extend(by_name.filter(|it| reads_wire && raft::OF_MESSAGES.contains(&it.name())));
        [checks, self.default_optional_checks()]
            .map(|checks| checks.into_iter().filter(|check| self.leaves_out(*check)).collect())
    }

    /// Says what a list of checks leaves out, perhaps by mistake.
    pub fn omission(&self) -> Option<String> {
        let Some(Selection::Only(_)) = self.checks else { return None };
        let names: Vec<_> = self.skipped_checks().concat().into_iter().map(Check::name).collect();
        if names.is_empty() {
            return None;
        }
        let names = names.join(", ");
        let advice = "use `checks: { add: […], skip: […] }` to change individual checks";
        Some(format!(
            "the list in `checks` omits {names}, which therefore cannot fail the run; {advice}"
        ))
    }

    /// Returns the checks of nodes that the system reports too little for. A workload that lists
    /// its checks wants no others.
    pub fn blind_checks(&self) -> Vec<Check> {
        let checked = self.checks();
        let nodes = Check::of_nodes().into_iter().chain(Check::optional());
        let is_blind = |check: &Check| !checked.contains(check) && !self.leaves_out(*check);
        nodes.filter(|check| self.system.facts.is_some() && is_blind(check)).collect()
    }

    /// Returns the checks for its kind of object, and those that fit every run of its system.
    pub fn default_checks(&self) -> Vec<Check> {
        let of_objects = match self.expect.staleness {
            Some(_) => &[Check::BoundedStaleness],
            None => self.workload.kind.profile().checks,
        };
        let of_nodes = match &self.system.facts {
            None if self.system.is_reference() => Check::of_nodes(),
            None => Vec::new(),
            Some(file) => file.node_checks(),
        };
        let checks = of_objects.iter().copied().chain(of_nodes);
        checks.filter(|check| self.system.has_replicas() || !check.compares_nodes()).collect()
    }

    pub fn default_optional_checks(&self) -> Vec<Check> {
        if self.system.is_reference() { Check::optional() } else { Vec::new() }
    }

    fn leaves_out(&self, check: Check) -> bool {
        self.checks.as_ref().is_some_and(|selection| selection.leaves_out(check))
    }
}

impl Workload {
    /// Returns which node a client sends its operations to.
    pub fn routing(&self) -> Routing {
        let serving = self.system.layout().serving().len();
        let has_few_clients = (self.clients.count as usize) < serving;
        // With few clients, the leader may have none pinned to it, and every operation would fail.
        let default = if has_few_clients { Routing::Leader } else { Routing::Pinned };
        self.clients.routing.unwrap_or(default)
    }

    /// Returns how long emptying the queues may take.
    pub fn drains_within(&self) -> Duration {
        self.expect.drains_within.unwrap_or_else(|| DRAINS_WITHIN + self.quiet_time())
    }

    /// Returns for how long a queue must stay empty before it counts as drained.
    pub fn quiet_time(&self) -> Duration {
        let default = self.workload.kind.profile().quiet_time;
        self.expect.redelivers_within.or(default).unwrap_or_default()
    }

    /// Whether the nodes have network namespaces of their own.
    pub fn needs_switch(&self) -> bool {
        match self.system.links {
            Some(kind) => kind == LinkKind::Switch,
            None => self.system.facts.is_some() && !self.system.is_existing_cluster(),
        }
    }

    /// Whether clients write numbers that can be recognised in the files of nodes.
    pub fn follows_writes(&self) -> bool {
        self.expect.copies.is_some()
    }

    /// Whether the run must observe or change single messages between nodes.
    pub fn needs_messages(&self) -> bool {
        let waits = self.triggers().any(Trigger::needs_messages);
        self.system.observe_messages || self.affects_messages() || waits
    }

    /// Iterates over the events that the rules wait for.
    pub fn triggers(&self) -> impl Iterator<Item = &Trigger> {
        self.faults.iter().flat_map(FaultRule::triggers)
    }

    /// Whether the run must intercept file operations for another reason than a fault.
    pub fn watches_files(&self) -> bool {
        self.system.observe_files || self.triggers().any(|it| matches!(it, Trigger::File(_)))
    }

    /// Whether only its rules can repeat a run, and not a list of the faults and their times.
    pub fn is_reactive(&self) -> bool {
        self.faults.iter().any(FaultRule::is_reactive)
    }

    /// Whether a fault affects single messages between nodes.
    pub fn affects_messages(&self) -> bool {
        let mut faults = self.faults.iter().flat_map(FaultRule::faults);
        faults.any(|fault| matches!(fault, Fault::Messages(_))) || self.prepares_for("messages")
    }

    /// Whether a fault upgrades nodes to another binary, which the command line must name.
    pub fn needs_next_binary(&self) -> bool {
        if !self.system.is_reference() {
            return false;
        }
        let mut faults = self.faults.iter().flat_map(FaultRule::faults);
        faults.any(|fault| matches!(fault, Fault::Upgrade(_)))
    }

    /// Whether a run with some seed can use the binary of `--next-bin`.
    pub fn may_upgrade(&self) -> bool {
        self.needs_next_binary() || self.draws_faults()
    }

    /// Whether another seed may have other rules.
    pub fn draws_faults(&self) -> bool {
        self.drawn.iter().any(|drawn| drawn.path.first() == Some(&"faults".into()))
    }
}

/// The fault budget: how much damage faults may do at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Budget {
    /// No limit. The run records when faults exceed what the system must tolerate.
    #[default]
    Unlimited,
    /// Withholds every fault that would leave no healthy majority, and records that.
    Minority,
}

/// Minimum results and availability limits of a run.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Expectations {
    /// The minimum number of successful operations by name, as in `{ read: 100 }`; default 1 for
    /// each operation in the mix. Transactions are called `txn`.
    #[serde(default)]
    pub ok: BTreeMap<String, u64>,
    /// How often each rule of `faults` must have taken effect: one number for all rules, or a list
    /// with one for each. Default 1. With 0, some scheduled faults may have no effect, but not all
    /// of them. Faults that a test requests may then all have none.
    #[serde(default)]
    pub faults: Option<Floors>,
    /// The maximum time from the heal until every kind of operation, key and node works again.
    /// Nodes may take this long, and at least 10s, to learn of changes to eventually consistent
    /// objects. Without the key, a system that needs more than 10s makes the run unknown.
    #[serde(default, with = "units::SomeDurationText")]
    pub recovers_within: Option<Duration>,
    /// The share of its baseline that the system must reach within `recovers_within` of the final
    /// heal, such as `50%`. The baseline is the rate of successful operations before the first
    /// fault. Each kind of operation and each key must reach it. Without the key, less than 25%, or
    /// 50% in a gate, makes the run unknown.
    #[serde(default)]
    pub recovers_to: Option<units::Share>,
    /// Whether a rule with `after: recovery` also waits until every node is back, each kind of
    /// operation has succeeded again, and all digests agree. Clients pause while digests are
    /// compared. If that takes longer than `recovers_within`, the run goes on to its final checks.
    /// Rules also wait for the earlier rate, until that has once stayed away. The default is true
    /// with `guarantees`.
    #[serde(default)]
    pub recovers_between_rules: bool,
    /// The warnings that do not make a run of this workload unknown, as in `[low-rate]`.
    #[serde(default)]
    pub allow_warnings: Vec<WarningName>,
    /// How long to wait for a stalled cluster or node, whatever the other limits allow. The run
    /// then ends early, and does not pass. Digests at the same index must agree within this time
    /// too.
    #[serde(default, with = "units::SomeDurationText")]
    pub stall_limit: Option<Duration>,
    /// `queue`, `broker`: how long emptying the queues may take after the heal; default 1m more
    /// than `redelivers_within`. A `broker` may get this time twice, for its old consumers and for
    /// its new ones.
    #[serde(default, with = "units::SomeDurationText")]
    pub drains_within: Option<Duration>,
    /// `broker`: how soon an unacknowledged message is redelivered, such as `ack_wait` of NATS, or
    /// the visibility timeout of SQS. A drained queue must stay empty for this time. Without the
    /// key, a `broker` that needs more than 5s is unknown, and a `queue` has no wait.
    #[serde(default, with = "units::SomeDurationText")]
    pub redelivers_within: Option<Duration>,
    /// The maximum time without a successful operation. A duration applies to any operation, and a
    /// mapping such as `{ read: 2s, write: 5s }` to each named one. It holds whatever the faults,
    /// and only *ok* counts as a success.
    #[serde(default)]
    pub gap_max: GapMax,
    /// The minimum fraction of operations that succeed, such as `99%`.
    #[serde(default)]
    pub availability: Option<units::Share>,
    /// `maelstrom`: the maximum number of messages between nodes, and between them and services,
    /// for each operation. The final reads do not count.
    #[serde(default)]
    pub messages_per_operation: Option<f64>,
    /// How long a healthy majority may accept no write, such as `10s`. In the long form, any
    /// operation counts unless it has `of: writes`. With `premise: one_voter`, the limit applies as
    /// soon as one voter has healthy links to a majority, which Raft does not guarantee. `off` also
    /// disables the warning `write-outage`. Without the key, an outage of over 10s makes the run
    /// unknown. Only the reference node has a default: 20 election timeouts, and at least 5s.
    #[serde(default)]
    pub progress: Progress,
    /// The maximum staleness of reads of a `register`. Without it, reads must be linearizable. With
    /// it, `bounded-staleness` replaces `linearizable`.
    #[serde(default)]
    pub staleness: Option<Staleness>,
    /// The maximum time from when an element of a `set-full` is known until every read has it, as
    /// in `{ median: 400ms, max: 600ms }`.
    #[serde(default)]
    pub stable_latency: Option<LatencyLimits>,
    /// The maximum latency of operations, as in `{ read: { p99: 5ms } }`. A request without a
    /// response has missed it too, unless it met a fault, or the recovery from one, within the
    /// limit.
    #[serde(default)]
    pub latency_max: BTreeMap<String, LatencyLimits>,
    /// The maximum time from the end of each fault to the next success.
    #[serde(default, with = "units::SomeDurationText")]
    pub recovery_max: Option<Duration>,
    /// The minimum number of split votes: terms with several candidates and no leader. Only for the
    /// reference node.
    #[serde(default)]
    pub split_votes: Option<u64>,
    /// The minimum number of reads that nodes served as followers since their last start.
    #[serde(default)]
    pub follower_reads: Option<u64>,
    /// The minimum number of disks on which a write must be durable when it is acknowledged, or
    /// `majority`. With 0, the run only reports the number.
    #[serde(default)]
    pub copies: Option<Copies>,
    /// The minimum mutation score: the fraction of mutants of each kind that the checkers must
    /// detect, as in `{ lost_write: 95% }`.
    #[serde(default)]
    pub notices: BTreeMap<String, units::Share>,
}

/// How often rules must have taken effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Floors {
    /// The same minimum for every rule.
    All(u32),
    /// A minimum for each rule, in the order of the rules.
    Each(Vec<u32>),
}

impl Floors {
    /// Returns the minimum for a rule, given its position from 0.
    pub fn of(&self, place: usize) -> u32 {
        match self {
            Self::All(floor) => *floor,
            Self::Each(floors) => floors.get(place).copied().unwrap_or(1),
        }
    }
}

schema!(Floors, |_| json_schema!({
    "anyOf": [
        { "type": "integer", "minimum": 0 },
        { "type": "array", "items": { "type": "integer", "minimum": 0 } }
    ]
}));

impl<'de> Deserialize<'de> for Floors {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Numbers;
        impl<'de> Visitor<'de> for Numbers {
            type Value = Floors;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a whole number, or a list with one for each rule")
            }
            fn visit_u64<E: de::Error>(self, floor: u64) -> Result<Floors, E> {
                let floor = u32::try_from(floor);
                floor.map(Floors::All).map_err(|_| E::custom("the number is too large"))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, numbers: A) -> Result<Floors, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(numbers)).map(Floors::Each)
            }
        }
        deserializer.deserialize_any(Numbers)
    }
}

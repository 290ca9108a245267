//! The text of a workload for a program that was written for Maelstrom, from the options of
//! `maelstrom test`.

use std::time::Duration;

use clap::ValueEnum;
use faultline_spec::workload::{LatencyDistribution, Topology, duration_words};
use faultline_spec::yaml::in_line;
use serde_json::{Value, json};

/// How long a client waits for a response, as in Maelstrom.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Clients of `lin-kv` wait ten times the latency, and at least this long.
const LIN_KV_TIMEOUT_MIN: Duration = Duration::from_secs(1);
/// How many operations write to each key of transactions, roughly. Lists grow longer than this
/// slowly, and every read of a list sends it whole.
const OPERATIONS_BY_KEY: f64 = 50.0;
/// How many operations write to each log, roughly. Logs must grow long enough for polls to need
/// several pages.
const OPERATIONS_BY_LOG: f64 = 500.0;
/// The least and the most keys, unless the command line says.
const KEYS_MIN: f64 = 8.0;
const KEYS_MAX: f64 = 1_000.0;
/// With a limit on the writes per key: the default number of keys in use at a time.
const ACTIVE_KEYS: u32 = 4;
/// With a limit on the writes per key: the maximum number of keys in a workload.
const ROTATED_KEYS_MAX: f64 = 100_000.0;
/// How long a fault lasts, unless the command line says, in seconds.
const NEMESIS_SECONDS_MAX: f64 = 10.0;
/// The smallest cluster that is partitioned into a ring of majorities.
const RING_NODES_MIN: u32 = 5;

/// The arguments of `faultline maelstrom`.
#[derive(Clone, Debug)]
pub struct MaelstromDraft {
    pub workload: MaelstromWorkload,
    pub program: String,
    pub arguments: Vec<String>,
    pub nodes: u32,
    /// The names of the nodes. Empty for n0, n1, …
    pub names: Vec<String>,
    pub seconds: u32,
    /// The operations of all clients in a second.
    pub rate: f64,
    pub clients: u32,
    pub latency_ms: u32,
    pub latency_distribution: LatencyDistribution,
    pub nemesis: Vec<Nemesis>,
    /// How long a fault lasts, and how long there is none until the next.
    pub nemesis_seconds: Option<f64>,
    pub topology: Topology,
    /// The fraction of operations that must succeed.
    pub availability: Option<f64>,
    /// The consistency model of transactions.
    pub consistency: Option<String>,
    pub keys: Option<u32>,
    pub writes_per_key: Option<u32>,
    pub txn_length: u32,
}

/// The workloads of Maelstrom.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum MaelstromWorkload {
    Echo,
    UniqueIds,
    Broadcast,
    GSet,
    GCounter,
    PnCounter,
    Kafka,
    LinKv,
    LinMutex,
    TxnListAppend,
    TxnRwRegister,
}

/// The faults of `--nemesis`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Nemesis {
    /// Cuts the network in two, or into a ring of majorities
    Partition,
    /// Kills nodes, and starts them again
    Kill,
    /// Pauses nodes
    Pause,
    /// Delivers a tenth of the messages twice
    Duplicate,
    /// Delays a tenth of the messages, so that later ones overtake them
    Reorder,
    /// Loses a tenth of the messages
    Loss,
    /// Holds messages back between two halves, and delivers them at the end
    Hold,
}

impl MaelstromDraft {
    /// Returns the text of the workload.
    pub fn text(&self) -> String {
        let name = self.workload.to_possible_value().expect("every workload has a name");
        format!(
            "# Written by `faultline maelstrom`; docs/workload-keys.md explains every key.\n\
             name: {}\nsystem: {}\nclients: {}\nworkload: {}\nduration: {}s\n{}{}",
            name.get_name(),
            in_braces(self.system()),
            in_braces(self.clients()),
            in_braces(self.work()),
            self.seconds,
            self.faults(),
            self.expect()
        )
    }

    fn system(&self) -> Fields {
        let mut system = vec![
            ("kind", json!("maelstrom")),
            ("program", json!(self.program)),
            ("nodes", json!(self.nodes)),
        ];
        if !self.names.is_empty() {
            system.push(("names", json!(self.names)));
        }
        if !self.arguments.is_empty() {
            system.push(("arguments", json!(self.arguments)));
        }
        if self.latency_ms > 0 {
            system.push(("latency", json!(format!("{}ms", self.latency_ms))));
            system.push(("latency_distribution", json!(self.latency_distribution)));
        }
        match self.workload {
            MaelstromWorkload::Broadcast => system.push(("topology", json!(self.topology))),
            MaelstromWorkload::GSet => system.push(("workload", json!("g-set"))),
            _ => {}
        }
        system
    }

    fn clients(&self) -> Fields {
        vec![
            ("count", json!(self.clients)),
            ("rate", json!(format!("{}/s", self.rate))),
            ("routing", json!("pinned")),
            ("timeout", json!(duration_words(self.timeout()))),
        ]
    }

    fn timeout(&self) -> Duration {
        let latency = Duration::from_millis(self.latency_ms.into());
        match self.workload {
            MaelstromWorkload::LinKv => LIN_KV_TIMEOUT_MIN.max(10 * latency),
            _ => TIMEOUT,
        }
    }

    fn work(&self) -> Fields {
        use MaelstromWorkload::{
            Broadcast, Echo, GCounter, GSet, Kafka, LinKv, LinMutex, PnCounter, TxnListAppend,
            TxnRwRegister, UniqueIds,
        };
        let yes = json!(true);
        let (kind, keys, option) = match self.workload {
            Echo => ("echo", 1, None),
            UniqueIds => ("unique-ids", 1, None),
            Broadcast | GSet => ("set-full", 1, Some(("eventual", yes))),
            GCounter => ("pn-counter", 1, Some(("grow_only", yes))),
            PnCounter => ("pn-counter", 1, None),
            Kafka => ("stream", self.keys(), Some(("commits", yes))),
            LinKv => ("register", self.keys(), None),
            LinMutex => ("lock", 1, None),
            TxnListAppend => ("list-append", self.keys(), Some(self.txn_length())),
            TxnRwRegister => ("rw-register", self.keys(), Some(self.txn_length())),
        };
        let is_transactional = matches!(self.workload, TxnListAppend | TxnRwRegister);
        let mut work = vec![("kind", json!(kind))];
        let can_rotate_keys = is_transactional || self.workload == Kafka;
        if can_rotate_keys && let Some(writes) = self.writes_per_key {
            work.extend(self.rotated_keys(writes));
        } else {
            work.push(("keys", json!(keys)));
        }
        work.extend(option);
        if is_transactional && let Some(model) = &self.consistency {
            work.push(("consistency", json!(model)));
        }
        work
    }

    fn txn_length(&self) -> (&'static str, Value) {
        ("txn_length", json!(self.txn_length))
    }

    fn keys(&self) -> u32 {
        let operations = self.rate * f64::from(self.seconds);
        let is_log = self.workload == MaelstromWorkload::Kafka;
        let by_key = if is_log { OPERATIONS_BY_LOG } else { OPERATIONS_BY_KEY };
        let keys = (operations / by_key).clamp(KEYS_MIN, KEYS_MAX) as u32;
        self.keys.unwrap_or(keys)
    }

    /// Returns enough keys for a run in which each is replaced after `writes_per_key` writes. About
    /// half of all steps write. The estimate counts every step, which leaves a margin of two.
    fn rotated_keys(&self, writes_per_key: u32) -> Fields {
        let steps = match self.workload {
            MaelstromWorkload::Kafka => 1.0,
            _ => (1.0 + f64::from(self.txn_length)) / 2.0,
        };
        let active = self.keys.unwrap_or(ACTIVE_KEYS);
        let spare = self.rate * f64::from(self.seconds) * steps / f64::from(writes_per_key);
        let keys = (f64::from(active) + spare.ceil()).min(ROTATED_KEYS_MAX) as u32;
        vec![
            ("keys", json!(keys)),
            ("active_keys", json!(active)),
            ("writes_per_key", json!(writes_per_key)),
        ]
    }

    /// Each fault has a rule of its own, so faults overlap as in Maelstrom.
    fn faults(&self) -> String {
        if self.nemesis.is_empty() {
            return "faults: none\n".into();
        }
        let seconds = f64::from(self.seconds);
        let short = (seconds / 4.0).min(NEMESIS_SECONDS_MAX);
        let interval = self.nemesis_seconds.unwrap_or(short);
        let lasts = Duration::from_millis((interval.min(seconds / 2.0) * 1e3) as u64);
        let every = duration_words(2 * lasts);
        let lasts = duration_words(lasts);

        let rule = |nemesis: &Nemesis| {
            let faults: String = nemesis
                .faults(self.nodes)
                .iter()
                .map(|fault| format!("      - {fault}\n"))
                .collect();
            format!("  - every: {every}\n    for: {lasts}\n    one_of:\n{faults}")
        };
        format!("faults:\n{}", self.nemesis.iter().map(rule).collect::<String>())
    }

    fn expect(&self) -> String {
        // In Maelstrom every echo must be returned. It has no fault but partitions.
        let needs_all = self.workload == MaelstromWorkload::Echo
            && self.nemesis.iter().all(|nemesis| *nemesis == Nemesis::Partition);
        let fraction = match self.availability {
            Some(fraction) => fraction,
            None if needs_all => 1.0,
            None => return String::new(),
        };
        // Without rounding, 0.55 would ask for more than 55 %.
        let percent = (fraction * 1e11).round() / 1e9;
        format!("expect: {{ availability: {percent}% }}\n")
    }
}

/// The fields of a mapping, in the order in which people write them.
type Fields = Vec<(&'static str, Value)>;

fn in_braces(fields: Fields) -> String {
    let fields = fields.iter().map(|(key, value)| format!("{key}: {}", in_line(value)));
    format!("{{ {} }}", fields.collect::<Vec<_>>().join(", "))
}

impl Nemesis {
    /// Whether the fault cuts the cluster in parts, which takes two nodes.
    pub fn splits(self) -> bool {
        matches!(self, Self::Partition | Self::Hold)
    }

    /// Returns the faults, one of which is injected at a time.
    fn faults(self, nodes: u32) -> Vec<&'static str> {
        match self {
            Self::Partition => {
                let mut faults = vec!["partition: { shape: halves }", "partition: { shape: one }"];
                if nodes >= RING_NODES_MIN {
                    faults.push("partition: { shape: majorities-ring }");
                }
                faults
            }
            Self::Kill => vec!["kill: { node: any }"],
            Self::Pause => vec!["pause: { node: any }"],
            Self::Duplicate => vec!["packets: { duplicate: 10% }"],
            Self::Reorder => vec!["packets: { reorder: 10%, reorder_by: 100ms }"],
            Self::Loss => vec!["packets: { loss: 10% }"],
            Self::Hold => vec!["partition: { shape: halves, mode: hold }"],
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::super::check_text;
    use super::*;

    fn draft(workload: MaelstromWorkload) -> MaelstromDraft {
        MaelstromDraft {
            workload,
            program: "./my program: #1".into(),
            arguments: vec!["--debug".into(), "5".into()],
            nodes: 5,
            names: Vec::new(),
            seconds: 20,
            rate: 100.0,
            clients: 10,
            latency_ms: 100,
            latency_distribution: LatencyDistribution::Exponential,
            nemesis: Nemesis::value_variants().into(),
            nemesis_seconds: None,
            topology: Topology::Tree4,
            availability: Some(1.0),
            consistency: Some("read-committed".into()),
            keys: None,
            writes_per_key: Some(16),
            txn_length: 4,
        }
    }

    #[test]
    fn every_workload_of_maelstrom_is_a_valid_one() {
        for workload in MaelstromWorkload::value_variants() {
            let text = draft(*workload).text();
            let parsed = check_text(Path::new("w.yaml"), &text);
            let parsed = parsed.unwrap_or_else(|error| panic!("{error}\n{text}"));
            let program = parsed.system.maelstrom.unwrap();
            assert_eq!(program.program, "./my program: #1");
            assert_eq!(program.arguments, ["--debug", "5"]);
            assert_eq!(parsed.faults.len(), 7);
        }
    }

    #[test]
    fn any_text_is_passed_on_as_it_is() {
        let signs = "\n\r\t \"'#:?-,[]{}&*!|>%@`\\~=é\u{7f}\u{85}\u{a0}\u{2028}\u{feff}\u{ffff}😀";
        let mut texts: Vec<String> =
            ["", "null", "true", "1e3", "0x1f", "{{ x }}", "a #b", "a: b", "---", "{ draw: [1] }"]
                .map(String::from)
                .into();
        for c in signs.chars() {
            texts.extend([format!("{c}"), format!("{c}a"), format!("a{c}"), format!("a{c}b")]);
        }
        for text in texts {
            let program = format!("./{text}");
            let arguments = vec![text.clone(), text];
            let draft = MaelstromDraft { program, arguments, ..draft(MaelstromWorkload::Echo) };
            let parsed = check_text(Path::new("w.yaml"), &draft.text());
            let parsed = parsed.unwrap_or_else(|error| panic!("{:?}: {error}", draft.arguments));
            let parsed = parsed.system.maelstrom.unwrap();
            assert_eq!((&parsed.program, &parsed.arguments), (&draft.program, &draft.arguments));
        }
    }
}

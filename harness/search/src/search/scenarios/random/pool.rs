//! The faults from which random combinations are made, as far as the system supports them.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use faultline_base::random::Random;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::search::scenarios::scenario::{Family, Writer, name, timed};
use crate::search::subject::Subject;
use crate::search::subject::setup::{Setup, VERSION};

/// What a fault does to its node, which decides what it can be combined with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Effect {
    /// The node runs on.
    Impairs,
    /// The node does not run until the heal.
    Stops,
    /// There is nothing to heal.
    Acts,
    /// A correct node may need a restart afterwards.
    Breaks,
    /// A correct node may never vote again.
    Erases,
}

/// A fault with its options.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) kind: String,
    pub(super) options: Value,
    pub(super) effect: Effect,
    /// What it requires of its cluster.
    pub(super) setup: Setup,
    /// Validation is slow, so it waits until the entry is chosen.
    is_supported: OnceCell<bool>,
}

/// The entries of each row of `faults.yaml`, with its weight.
pub(crate) struct Pool(Vec<(usize, Vec<Entry>)>);

/// A row of `faults.yaml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Row {
    weight: usize,
    effect: Effect,
    /// Another kind of fault that the search must allow for this row to be used.
    like: Option<String>,
    options: Vec<Value>,
}

impl Pool {
    pub(crate) fn of(subject: &Subject) -> Self {
        let mut rows: BTreeMap<String, Row> =
            serde_yaml::from_str(include_str!("faults.yaml")).expect("the table is valid");
        rows.retain(|_, row| row.like.as_ref().is_none_or(|kind| subject.allows(kind)));
        let entries = |(name, row): (&String, &Row)| {
            let kind = name.split(' ').next().unwrap_or(name);
            let all = row.options.iter().flat_map(|options| completed(subject, kind, options));
            let entry = |(options, setup)| Entry {
                kind: kind.into(),
                options,
                effect: row.effect,
                setup,
                is_supported: OnceCell::new(),
            };
            (row.weight, all.map(entry).collect())
        };
        Self(rows.iter().map(entries).collect())
    }

    /// Chooses a fault. Returns none if that one cannot work in the writer's cluster.
    pub(super) fn choose(&self, writer: &Writer<'_>, random: &mut Random) -> Option<&Entry> {
        // Each row gets as many lots as its weight.
        let lots =
            Vec::from_iter(self.0.iter().flat_map(|(weight, entries)| vec![entries; *weight]));
        let entries = *random.pick(&lots)?;
        let entry = random.pick(entries)?;
        let is_possible = entry.can_work(writer) && entry.is_supported(writer);
        is_possible.then_some(entry)
    }
}

impl Entry {
    fn can_work(&self, writer: &Writer<'_>) -> bool {
        match self.kind.as_str() {
            "clock" => can_skew_clocks(writer),
            "partition" | "packets" | "connections" | "messages" => writer.layout.nodes.len() > 1,
            _ => self.effect != Effect::Erases || writer.voters() > 2,
        }
    }

    fn is_supported(&self, writer: &Writer<'_>) -> bool {
        *self.is_supported.get_or_init(|| {
            let fault = timed(writer.timing.t(4.0), json!({ &self.kind: self.options }));
            let mut alone =
                writer.scenario(Family::Random, String::new(), vec![name("victim", "any"), fault]);
            alone.setup.0.extend(self.setup.0.clone());
            writer.supports(&alone)
        })
    }
}

/// Whether the nodes support clock skew, and some client does. Leases guarantee their time only
/// under a small drift.
pub(crate) fn can_skew_clocks(writer: &Writer<'_>) -> bool {
    let jump = timed(writer.timing.t(1.0), json!({ "clock": { "node": "any", "jump": "+5s" } }));
    !writer.subject.clients.iter().all(|client| client.holds_locks())
        && writer.supports(&writer.scenario(Family::Random, String::new(), vec![jump]))
}

/// Adds what only the system file knows: each hook, each version, and the files to damage.
fn completed(subject: &Subject, kind: &str, options: &Value) -> Vec<(Value, Setup)> {
    let with = |key: &str, value: &str| {
        let mut options = options.clone();
        options[key] = value.into();
        (options, Setup::default())
    };
    match kind {
        "hook" => subject.hooks().into_iter().map(|hook| with("name", hook)).collect(),
        "damage" => Vec::from_iter(subject.damage().map(|files| with("files", files))),
        "upgrade" => {
            let to =
                |next: &str| Setup::default().with(VERSION, Value::Null).with("system.next", next);
            subject.upgrades().map(|version| (options.clone(), to(version))).collect()
        }
        _ => vec![(options.clone(), Setup::default())],
    }
}

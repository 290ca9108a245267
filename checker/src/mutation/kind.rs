//! The kinds of mutants, whichever way they are made.

use std::fmt;
use std::str::FromStr;

use checker_base::models::Model;

use super::anomaly::Anomaly;
use super::edits::{self, KINDS};

/// A kind of mutant: every [`Anomaly`], and those of streams, brokers, leases and custom objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mutation(Kind);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    /// An index into [`KINDS`].
    Edit(usize),
    Replay(Anomaly),
}

impl Mutation {
    /// Lists every kind, in the order of reports.
    pub fn all() -> impl Iterator<Item = Self> {
        let (in_traces, replays): (Vec<_>, Vec<_>) =
            Anomaly::ALL.into_iter().partition(|anomaly| Anomaly::IN_TRACES.contains(anomaly));
        let edits = KINDS.iter().map(Self::of_edit);
        let replays = replays.into_iter().map(Self::from);
        let in_traces = in_traces.into_iter().map(Self::from);
        replays.chain(edits).chain(in_traces)
    }

    /// Returns the kinds that can be injected into a history of these operations.
    pub fn of_operations(model: Model, operations: &[&str]) -> Vec<Self> {
        if edits::of_model(model).next().is_none() {
            return Anomaly::of_operations(model, operations).into_iter().map(Self::from).collect();
        }
        let fits = |kind: &&edits::Kind| {
            kind.operations.is_empty() || operations.iter().any(|f| kind.operations.contains(f))
        };
        edits::of_model(model).filter(fits).map(Self::of_edit).collect()
    }

    /// Returns the name in workloads and figures. Reports write it with spaces.
    pub fn name(self) -> &'static str {
        match self.0 {
            Kind::Edit(index) => KINDS[index].name,
            Kind::Replay(anomaly) => anomaly.name(),
        }
    }

    /// Says what the system does wrong.
    pub fn description(self) -> &'static str {
        match self.0 {
            Kind::Edit(index) => KINDS[index].description,
            Kind::Replay(anomaly) => anomaly.description(),
        }
    }

    /// Says how a workload detects more mutants of this kind.
    pub fn advice(self) -> &'static str {
        match self.0 {
            Kind::Edit(index) => KINDS[index].advice,
            Kind::Replay(anomaly) => anomaly.advice(),
        }
    }

    pub(super) fn of_edit(kind: &edits::Kind) -> Self {
        let index = KINDS.iter().position(|other| other.name == kind.name);
        Self(Kind::Edit(index.expect("every kind is in the table")))
    }
}

impl From<Anomaly> for Mutation {
    fn from(anomaly: Anomaly) -> Self {
        Self(Kind::Replay(anomaly))
    }
}

/// The name with spaces.
impl fmt::Display for Mutation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Kind::Edit(_) => f.write_str(&self.name().replace('_', " ")),
            Kind::Replay(anomaly) => anomaly.fmt(f),
        }
    }
}

impl FromStr for Mutation {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::all().find(|kind| kind.name() == name).ok_or_else(|| {
            let known: Vec<_> = Self::all().map(Self::name).collect();
            format!("unknown kind of mutant `{name}`; expected one of {}", known.join(", "))
        })
    }
}

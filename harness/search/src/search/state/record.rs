//! The lines of `search.jsonl`: what a search is about, and what it keeps of each run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use checker::report::Signature;
use checker::run_checks::evidence;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::stalls::Observation;
use crate::campaign::{Origin, Shard};
use crate::runner::{Build, Variant};
use crate::search::needs::Needs;
use crate::search::scenarios::catalog::Requests;
use crate::search::scenarios::crash_points::CrashPoint;
use crate::search::scenarios::scenario::Family;
use crate::search::subject::setup::Setup;
use crate::search::timing::Timing;

/// The version of the log and of `search.json`.
pub(crate) const FORMAT: u32 = 1;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Line {
    Search(Box<Header>),
    /// Scenarios that have become known.
    Scenarios(Vec<(Family, String)>),
    Run(Box<Record>),
    End(Ending),
}

/// How a shard ended, whatever it found.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Ending {
    pub(crate) shard: Shard,
    pub(crate) seconds: f64,
    /// Why it proved too little, if so.
    #[serde(rename = "doubt")]
    pub(crate) why_unknown: Option<String>,
    /// What it has left out, each with the reason.
    #[serde(default)]
    pub(crate) skipped: Vec<String>,
}

/// The first line of a shard's log: what it searches.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Header {
    pub(crate) format: u32,
    pub(crate) system: String,
    pub(crate) build: Build,
    pub(crate) variant: Variant,
    pub(crate) seed: u64,
    pub(crate) shard: Shard,
    /// What the search cannot do, each with what would enable it.
    pub(crate) gaps: Vec<String>,
    /// Where and when it started, and what its build is made of, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) origin: Option<Origin>,
}

impl Header {
    /// Names what differs if another search has tested another build.
    pub(crate) fn difference(&self, other: &Self) -> Option<String> {
        if self.build == other.build {
            return None;
        }
        Some(match self.origin.as_ref().zip(other.origin.as_ref()) {
            Some((own, other)) => own.difference(other),
            None => "system file, program, --set, label or version of Faultline".into(),
        })
    }
}

/// Why a run was started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Purpose {
    /// To measure start and throughput, and to see the kinds of request, without faults.
    Baseline,
    /// To measure the failover time.
    Failover,
    /// To find the crash points.
    Files,
    /// To find the faults that cannot affect the system. Only stored searches have it.
    Effects,
    Explore(Family),
    /// To repeat or shrink a violation.
    Confirm,
}

impl Purpose {
    /// Whether such a run measures something that scenarios are written from.
    pub(crate) fn measures_system(self) -> bool {
        match self {
            Self::Baseline | Self::Failover | Self::Files | Self::Effects => true,
            Self::Explore(_) | Self::Confirm => false,
        }
    }

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Baseline => "baseline",
            Self::Failover => "failover",
            Self::Files => "files",
            Self::Effects => "effects",
            Self::Explore(family) => family.label(),
            Self::Confirm => "confirm",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Outcome {
    /// Every check has a verdict, or one found a violation.
    Checked,
    Unknown(String),
    /// The cluster did not start, or served nothing.
    Failed(String),
    Interrupted,
}

/// What made a run unknown.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum UnknownCause {
    /// A check saw a violation that may have another cause than a bug.
    PossibleViolation,
    /// The check of this name did not pass.
    Check(String),
}

impl UnknownCause {
    /// Returns the name under which such runs are grouped.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::PossibleViolation => "possible violation",
            Self::Check(name) => name,
        }
    }
}

/// The result of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Record {
    /// The number of the run within its shard.
    pub(crate) number: u64,
    pub(crate) purpose: Purpose,
    pub(crate) setup: Setup,
    pub(crate) outcome: Outcome,
    /// What made the outcome unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unknown_cause: Option<UnknownCause>,
    /// Of a baseline: why it is unknown, if other runs would be too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cannot_pass: Option<String>,
    /// Of a baseline: whether its cluster stopped serving, although no fault was injected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_stalled: bool,
    /// When it ended, in seconds since the search began.
    pub(crate) ended: f64,
    /// How long it took, in seconds.
    pub(crate) took: f64,
    /// The seconds of earlier attempts, which lacked evidence on a slow host.
    #[serde(default)]
    pub(crate) discarded: f64,
    /// Why each earlier attempt was unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) earlier: Vec<String>,
    /// How long its start took, and what a learning run has measured.
    pub(crate) timing: Timing,
    /// The scenarios that began.
    pub(crate) scenarios: Vec<Played>,
    pub(crate) violations: Vec<Sighting>,
    pub(crate) suspicions: Vec<Suspicion>,
    /// The workload, unless nothing needs it again.
    pub(crate) workload: Value,
    /// The faults of a swarm run, each with its time. Only stored searches have one.
    pub(crate) schedule: Option<Vec<Value>>,
    pub(crate) points: Vec<CrashPoint>,
    /// The kinds of request that it was the first to see.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) requests: Requests,
    /// The names of the kinds that it was the first to find too rare for a scenario.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) rare_requests: BTreeSet<String>,
    /// The operations that the client adapter does not support.
    pub(crate) unsupported: Vec<String>,
    /// The kinds of faults that were injected in a learning run, and had no effect.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) pointless: BTreeSet<String>,
    /// The fewest durable copies of an acknowledged write, if they were counted.
    pub(crate) copies: Option<u64>,
    /// Whether each SDK assertion was reached.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) assertions: BTreeMap<String, bool>,
    /// The run directory within that of the search, if it was kept.
    pub(crate) directory: Option<PathBuf>,
}

impl Record {
    /// Returns why it is unknown, also in words. None if it only found that faults have no effect,
    /// which is what it was to find out.
    pub(crate) fn unknown(&self) -> Option<(UnknownCause, &str)> {
        let Outcome::Unknown(why) = &self.outcome else { return None };
        if !self.pointless.is_empty() {
            return None;
        }
        Some((self.unknown_cause.clone().unwrap_or_else(|| UnknownCause::Check(why.clone())), why))
    }

    /// Lets the search go on, because a system that stalls by itself has bugs to find. But if the
    /// search finds none, it still lacks the evidence that the system keeps serving.
    pub(crate) fn note_stall_without_faults(&mut self) {
        self.cannot_pass = None;
        // A possible violation also keeps the search from passing, and tells the user more.
        if self.unknown_cause != Some(UnknownCause::PossibleViolation) {
            self.unknown_cause = Some(UnknownCause::Check(evidence::NAME.into()));
        }
    }
}

/// What happened to one scenario in a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Played {
    pub(crate) name: String,
    pub(crate) needs: Needs,
    pub(crate) seconds: f64,
    /// Why some of its faults had no effect, if so.
    pub(crate) missed: Option<String>,
    /// Whether a node logged that it installed a snapshot.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_snapshot: bool,
}

/// A violation in one run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Sighting {
    pub(crate) fingerprint: String,
    /// The other fingerprint of a crash that has two.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) alias: Option<String>,
    pub(crate) summary: String,
    /// The steps that explain it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) explanation: Vec<String>,
    /// What distinguishes an outage from those with other causes.
    #[serde(default, skip_serializing_if = "Signature::is_empty")]
    pub(crate) signature: Signature,
    /// Whether it only exceeds a time limit that the search has chosen.
    pub(crate) is_timeout: bool,
    /// What its run shows, if it is a stall.
    #[serde(default, skip_serializing_if = "Observation::is_default")]
    pub(crate) observation: Observation,
    /// The scenarios that may have caused it, counted from 0. Only a storm has several rules.
    pub(crate) rules: Vec<usize>,
    /// The faults of these scenarios.
    pub(crate) needs: Needs,
    /// The kinds of fault that were planned there, but whose turn never came.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) never_began: BTreeSet<String>,
}

/// Something that may be a bug, but breaks no stated guarantee.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Suspicion {
    /// What it has in common with others of the same cause.
    pub(crate) group: String,
    pub(crate) text: String,
}

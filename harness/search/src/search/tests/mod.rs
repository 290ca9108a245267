//! Tests of the planning, without clusters: made-up records take the place of runs.

mod archive;
mod catalog;
mod data_loss;
mod findings;
mod interruptions;
mod outages;
mod settings;
mod snapshots;
mod storms;
mod time;

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value, json};

use super::needs::Needs;
use super::state::record::{Outcome, Purpose, Record, Sighting};
use super::state::stalls::Stall;
use super::subject::Subject;
use super::subject::setup::Setup;
use super::timing::Timing;
use crate::runner::Variant;
use crate::shrink::list;

fn subject(name: &str) -> Subject {
    Subject::load(Path::new(name), &[], Variant::default(), BTreeMap::new()).unwrap()
}

fn timing() -> Timing {
    let failover = ["kill", "partition", "pause"].map(|fault| (fault.to_string(), Some(2.0)));
    Timing { start: 1.0, rate: 400.0, failover: failover.into(), ..Timing::default() }
}

/// Returns the record of a run in which all rules together caused these violations.
fn record(purpose: Purpose, workload: &Value, fingerprints: &[&str]) -> Record {
    let sighting = |fingerprint: &&str| Sighting {
        fingerprint: fingerprint.to_string(),
        summary: fingerprint.to_string(),
        is_timeout: fingerprint.starts_with("progress") || Stall::of(fingerprint).is_some(),
        rules: (0..list(&workload["faults"]).len()).collect(),
        needs: Needs::of(workload),
        ..Sighting::default()
    };
    Record {
        number: 0,
        purpose,
        setup: Setup::default(),
        outcome: Outcome::Checked,
        unknown_cause: None,
        cannot_pass: None,
        has_stalled: false,
        ended: 1.0,
        took: 1.0,
        discarded: 0.0,
        earlier: Vec::new(),
        timing: timing(),
        scenarios: Vec::new(),
        violations: fingerprints.iter().map(sighting).collect(),
        suspicions: Vec::new(),
        workload: workload.clone(),
        schedule: None,
        points: Vec::new(),
        requests: Default::default(),
        rare_requests: Default::default(),
        unsupported: Vec::new(),
        pointless: Default::default(),
        copies: None,
        assertions: BTreeMap::new(),
        directory: None,
    }
}

/// Returns a workload with a rule for each list of faults, which are on n1 or on `all`.
fn workload(rules: &[&[&str]]) -> Value {
    let step = |fault: &&str| {
        let (kind, node) = fault.split_once(' ').unwrap_or((fault, "n1"));
        json!({ "inject": [{ kind: { "node": node } }] })
    };
    let rule = |faults: &&[&str]| json!({ "after": "recovery", "sequence": Vec::from_iter(faults.iter().map(step)) });
    json!({ "system": { "nodes": 3 }, "faults": Vec::from_iter(rules.iter().map(rule)) })
}

//! Chooses the client, the version and the settings of a cluster: those that were used least.

use faultline_base::random::stream;
use faultline_spec::workload::REST;
use serde_json::{Value, json};

use crate::search::job::Jobs;
use crate::search::scenarios::scenario::{Family, Scenario};
use crate::search::state::record::Purpose;
use crate::search::subject::Subject;
use crate::search::subject::clients::Client;
use crate::search::subject::setup::{CLIENT, Setup, choice};

/// So many runs in any family count as much as one in the family that a value is chosen for.
const RUNS_PER_USE: u64 = 4;
/// A client that detects many anomalies is used so many times as often as another.
const SENSITIVE_WEIGHT: f64 = 3.0;

/// A value for a key of a setup, with how often it should be used relative to the others.
struct Weighted {
    value: Value,
    weight: f64,
}

/// Returns the setup for some scenarios of one family. At most one choice is new, so that it is
/// clear what to avoid if the cluster fails.
pub(crate) fn choose(jobs: &Jobs<'_>, scenarios: &[Scenario]) -> Setup {
    let first = &scenarios[0];

    // What the scenarios require is fixed, and the rest varies.
    let kinds = scenarios.iter().flat_map(|scenario| scenario.needs.kinds());
    let mut setup = first.setup.clone().prepared_for(kinds);
    for (key, values) in alternatives(jobs.subject, scenarios) {
        if !setup.0.contains_key(key) {
            let value = least_used(jobs, &setup, first.family, key, values);
            setup = setup.with(key, value);
        }
    }

    let is_traceable = jobs.subject.client(&setup).has_traceable_writes();
    let counts_copies = first.family == Family::Disk && is_traceable && jobs.state.copies > Some(0);
    if counts_copies { setup.with("expect.copies", 0) } else { setup }
}

/// Returns the keys that a setup can vary, with their values: the options, then the client.
fn alternatives<'a>(subject: &'a Subject, scenarios: &[Scenario]) -> Vec<(&'a str, Vec<Weighted>)> {
    let family = scenarios[0].family;
    let mut alternatives = Vec::new();
    for (key, values) in &subject.options {
        // Frequent snapshots hide the bugs of a long log, and a scenario of the catalog may get
        // only one try. Those that need snapshots have the settings already.
        let offered = values.iter().filter(|value| {
            !subject.is_only_for_snapshots(key, value) && subject.is_installed(key, value)
        });
        let values = offered.map(|value| Weighted { value: value.clone(), weight: 1.0 });
        alternatives.push((key.as_str(), values.collect()));
    }

    let clients = clients(subject, scenarios).into_iter();
    let clients = clients.map(|it| Weighted { value: json!(it.name), weight: weight(it, family) });
    alternatives.push((CLIENT, clients.collect()));
    alternatives
}

/// Returns the clients that suit some scenarios of one family.
fn clients<'a>(subject: &'a Subject, scenarios: &[Scenario]) -> Vec<&'a Client> {
    let needs_rest = scenarios.iter().any(|scenario| scenario.needs.has(REST));
    let mut able = Vec::from_iter(subject.clients.iter().filter(|it| it.can_rest() || !needs_rest));

    // Most attempts to take a lock fail even in a healthy cluster, so a wait for acknowledged
    // writes would mistake contention for an outage.
    if scenarios[0].family != Family::Crash && !able.iter().all(|client| client.holds_locks()) {
        able.retain(|client| !client.holds_locks());
    }
    able
}

fn weight(client: &Client, family: Family) -> f64 {
    // A crash point loses only a few writes, and a set keeps track of every one.
    if client.name == "set-full" && family == Family::CrashPoint {
        SENSITIVE_WEIGHT * SENSITIVE_WEIGHT
    } else if client.is_sensitive() {
        SENSITIVE_WEIGHT
    } else {
        1.0
    }
}

/// Returns the value that was used least for its weight, or the first if none may be chosen.
fn least_used(
    jobs: &Jobs<'_>,
    setup: &Setup,
    family: Family,
    key: &str,
    mut values: Vec<Weighted>,
) -> Value {
    let default = values[0].value.clone();
    let may_be_new = setup.choices().all(|choice| jobs.state.works(&choice));

    // The seed breaks ties.
    stream(jobs.seed, key).shuffle(&mut values);
    let mut allowed = Vec::new();
    for Weighted { value, weight } in values {
        if let Some(count) = use_count(jobs, family, key, &value, may_be_new) {
            allowed.push((count as f64 / weight, value));
        }
    }
    let least = allowed.into_iter().min_by(|(a, _), (b, _)| a.total_cmp(b));
    least.map_or(default, |(_, value)| value)
}

/// Counts the uses of a value from 1, mainly those in one family. None if it may not be chosen.
fn use_count(
    jobs: &Jobs<'_>,
    family: Family,
    key: &str,
    value: &Value,
    may_be_new: bool,
) -> Option<u64> {
    let running = jobs.running.iter().filter(|job| job.setup.0.get(key) == Some(value));
    let running = Vec::from_iter(running.map(|job| job.purpose));
    let Some(uses) = jobs.state.choices.get(&choice(key, value)) else {
        // One cluster at a time is enough to find out whether it works.
        return if may_be_new && running.is_empty() { Some(1) } else { None };
    };
    let is_too_new = !may_be_new && !uses.works;
    if uses.failure().is_some() || is_too_new {
        return None;
    }

    let purpose = Purpose::Explore(family);
    let ended: u64 = uses.runs.values().sum();
    let in_family = uses.runs.get(&purpose).copied().unwrap_or_default()
        + running.iter().filter(|it| **it == purpose).count() as u64;
    // A run without a verdict, or one that only repeated a finding, counts against every family.
    let wasted = ended - uses.checked + uses.repeats;
    Some(1 + (ended + running.len() as u64) / RUNS_PER_USE + in_family + wasted)
}

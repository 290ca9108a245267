//! The runs in which a violation was seen, and their settings.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::search::subject::setup::choice;

#[derive(Clone, Debug, Default)]
pub(crate) struct Circumstances {
    /// The places of the runs in the log.
    runs: BTreeSet<u64>,
    /// The settings that all of them had.
    always: BTreeSet<String>,
    /// The settings that any of them had.
    ever: BTreeSet<String>,
}

impl Circumstances {
    pub(crate) fn of_run(run: u64, workload: &Value) -> Self {
        let system = &workload["system"];
        let with = system["with"].as_object().into_iter().flatten();
        let mut settings = BTreeSet::from_iter(with.map(|(key, value)| choice(key, value)));
        settings.extend(system["version"].as_str().map(String::from));
        Self { runs: [run].into(), always: settings.clone(), ever: settings }
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.always =
            if self.runs.is_empty() { other.always.clone() } else { &self.always & &other.always };
        self.ever.extend(other.ever.iter().cloned());
        self.runs.extend(&other.runs);
    }

    pub(crate) fn shares_run_with(&self, other: &Self) -> bool {
        !self.runs.is_disjoint(&other.runs)
    }

    /// Whether each of its runs has shown the other violation too.
    pub(crate) fn is_only_seen_with(&self, other: &Self) -> bool {
        self.runs.is_subset(&other.runs)
    }

    /// Whether it was only seen under a setting that no run of the other had.
    pub(crate) fn has_own_setting(&self, other: &Self) -> bool {
        !self.always.is_subset(&other.ever)
    }
}

//! The faults of a workload, by which findings are grouped.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::shrink::{FAULT_KEYS, list};

/// What a power loss needs if it spares nothing of the first start.
const NEW_CLUSTER: &str = "(new cluster)";

/// Kinds of faults, each with what distinguishes it: `kill of all nodes`, `disk error`. Conditions
/// are in parentheses.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Needs(BTreeSet<String>);

impl Needs {
    pub(super) fn of(workload: &Value) -> Self {
        Self::of_rules(workload, list(&workload["faults"]))
    }

    /// Returns what some rules of a workload need.
    pub(super) fn of_rules<'a>(
        workload: &Value,
        rules: impl IntoIterator<Item = &'a Value>,
    ) -> Self {
        let mut needs = Self::of_steps(rules.into_iter().flat_map(steps));
        let system = &workload["system"];
        let spares_nothing = system["writeback"].is_string() && system["sync_after_start"] != true;
        if spares_nothing && needs.has("power_loss") {
            needs.0.insert(NEW_CLUSTER.into());
        }
        needs.0.extend(system["version"].as_str().map(|version| format!("(version {version})")));
        needs
    }

    pub(super) fn of_steps<'a>(steps: impl IntoIterator<Item = &'a Value>) -> Self {
        let mut needs = BTreeSet::new();
        for step in steps {
            let faults = FAULT_KEYS.iter().flat_map(|key| list(&step[key]));
            let faults = faults.filter_map(Value::as_object).flatten();
            needs.extend(faults.filter(|(kind, _)| *kind != "weight").map(describe));
            if let [Some(on), Some(files)] =
                ["on", "files"].map(|key| step["on"]["file"][key].as_str())
            {
                let end = if step["on"]["file"]["after"] == true { "the end of " } else { "" };
                needs.insert(format!("(at {end}{on} of {files})"));
            }
        }
        Self(needs)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    pub(super) fn has(&self, kind: &str) -> bool {
        self.kinds().any(|own| own == kind)
    }

    /// Returns which of the faults that take data away are among them.
    pub(super) fn losses(&self) -> [bool; 3] {
        ["power_loss", "disk", "damage"].map(|kind| self.has(kind))
    }

    /// Returns the kinds of faults, as workloads name them.
    pub(super) fn kinds(&self) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(|need| !need.starts_with('('))
            .filter_map(|need| need.split(' ').next())
    }

    /// Returns the file operation at which a fault begins, without the faults.
    pub(super) fn crash_point(&self) -> Option<Self> {
        let point = self.0.iter().find(|need| need.starts_with("(at "))?;
        Some(Self([point.clone()].into()))
    }

    pub(super) fn is_subset(&self, other: &Self) -> bool {
        self.0.is_subset(&other.0)
    }
}

impl fmt::Display for Needs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (conditions, faults): (Vec<_>, Vec<_>) =
            self.0.iter().map(String::as_str).partition(|it| it.starts_with('('));
        f.write_str(&if faults.is_empty() { "no fault".into() } else { faults.join(" + ") })?;
        conditions.iter().try_for_each(|condition| write!(f, " {condition}"))
    }
}

fn describe((kind, fault): (&String, &Value)) -> String {
    match kind.as_str() {
        "hook" => format!("hook {}", fault["name"].as_str().unwrap_or_default()),
        "disk" if fault["error"].is_string() => "disk error".into(),
        "disk" if fault["short"] == true => "disk with short writes".into(),
        "disk" => "disk latency".into(),
        "power_loss" if fault["torn"].is_object() => "power_loss with torn writes".into(),
        _ if fault["node"] == "all" => format!("{kind} of all nodes"),
        _ => kind.clone(),
    }
}

/// Returns the steps of a rule. One without a sequence is its own step.
pub(super) fn steps(rule: &Value) -> &[Value] {
    rule["sequence"].as_array().map_or_else(|| std::slice::from_ref(rule), Vec::as_slice)
}

//! The faults of a workload, by which findings are grouped.

use std::collections::BTreeSet;
use std::fmt;

use faultline_spec::workload::REST;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::shrink::{FAULT_KEYS, list};

/// What a power loss needs if it spares nothing of the first start.
const NEW_CLUSTER: &str = "(new cluster)";
/// A disk that is slow or stalls, and loses nothing.
const DISK_LATENCY: &str = "disk latency";

/// Kinds of faults, and the conditions under which they are injected.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Needs(BTreeSet<Need>);

/// A kind of fault, or a condition. It is stored and sorted as its text.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
struct Need {
    /// `kill of all nodes`, `disk error`. Conditions are in parentheses.
    text: String,
    role: Role,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    /// A fault of this kind, as workloads name it, or a rest of the clients.
    Fault(String),
    /// The file operation at which a fault begins.
    CrashPoint,
    /// A property of the cluster.
    Condition,
}

/// The kinds of fault, the mildest first. A bug that a mild one shows needs no harsher one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harshness {
    NoFault,
    LostResponse,
    /// Any other fault that leaves the data as it is.
    NodeAway,
    PowerLoss,
    DiskError,
    Damage,
}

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
            needs.0.insert(Need { text: NEW_CLUSTER.into(), role: Role::Condition });
        }
        if let Some(version) = system["version"].as_str() {
            needs.0.insert(Need { text: format!("(version {version})"), role: Role::Condition });
        }
        needs
    }

    pub(super) fn of_steps<'a>(steps: impl IntoIterator<Item = &'a Value>) -> Self {
        let mut needs = BTreeSet::new();
        for step in steps {
            let faults = FAULT_KEYS.iter().flat_map(|key| list(&step[key]));
            let faults = faults.filter_map(Value::as_object).flatten();
            for (kind, fault) in faults.filter(|(kind, _)| *kind != "weight") {
                needs.insert(Need { text: describe(kind, fault), role: Role::Fault(kind.clone()) });
            }

            if step[REST].is_string() {
                needs.insert(Need::from(REST.to_string()));
            }

            let trigger = &step["on"]["file"];
            if let Some(on) = trigger["on"].as_str()
                && let Some(files) = trigger["files"].as_str()
            {
                let end = if trigger["after"] == true { "the end of " } else { "" };
                let text = format!("(at {end}{on} of {files})");
                needs.insert(Need { text, role: Role::CrashPoint });
            }
        }
        Self(needs)
    }

    pub(super) fn has_fault(&self) -> bool {
        self.kinds().next().is_some()
    }

    pub(super) fn has(&self, kind: &str) -> bool {
        self.kinds().any(|own| own == kind)
    }

    /// Returns whether it has each fault that can lose data: power loss, disk faults and damage.
    pub(super) fn losses(&self) -> [bool; 3] {
        ["power_loss", "disk", "damage"].map(|kind| self.has(kind))
    }

    /// Returns that of its harshest fault.
    pub(super) fn harshness(&self) -> Harshness {
        let has_disk_error =
            self.0.iter().any(|it| it.kind() == Some("disk") && it.text != DISK_LATENCY);
        let of_kinds = self.kinds().map(|kind| match kind {
            REST => Harshness::NoFault,
            "responses" => Harshness::LostResponse,
            "power_loss" => Harshness::PowerLoss,
            "disk" if has_disk_error => Harshness::DiskError,
            "damage" | "wipe" | "replace" => Harshness::Damage,
            _ => Harshness::NodeAway,
        });
        of_kinds.max().unwrap_or(Harshness::NoFault)
    }

    /// Returns the kinds of faults, as workloads name them.
    pub(super) fn kinds(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(Need::kind)
    }

    /// Whether a fault begins at a file operation.
    pub(super) fn has_crash_point(&self) -> bool {
        self.0.iter().any(|need| need.role == Role::CrashPoint)
    }

    /// Returns it without the faults of some kinds.
    pub(super) fn without(&self, kinds: &BTreeSet<String>) -> Self {
        let is_kept = |need: &&Need| need.kind().is_none_or(|kind| !kinds.contains(kind));
        Self(self.0.iter().filter(is_kept).cloned().collect())
    }

    pub(super) fn is_subset(&self, other: &Self) -> bool {
        self.0.is_subset(&other.0)
    }
}

impl fmt::Display for Needs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (faults, conditions): (Vec<_>, Vec<_>) =
            self.0.iter().partition(|it| it.kind().is_some());
        let faults = Vec::from_iter(faults.iter().map(|fault| fault.text.as_str()));
        f.write_str(&if faults.is_empty() { "no fault".into() } else { faults.join(" + ") })?;
        conditions.iter().try_for_each(|condition| write!(f, " {}", condition.text))
    }
}

impl Need {
    fn kind(&self) -> Option<&str> {
        match &self.role {
            Role::Fault(kind) => Some(kind),
            Role::CrashPoint | Role::Condition => None,
        }
    }
}

/// Reads the log of a search. The texts never change, because `--allow-known` matches them.
impl From<String> for Need {
    fn from(text: String) -> Self {
        let role = match text.split(' ').next().unwrap_or_default() {
            "(at" => Role::CrashPoint,
            word if word.starts_with('(') => Role::Condition,
            kind => Role::Fault(kind.into()),
        };
        Self { text, role }
    }
}

impl From<Need> for String {
    fn from(need: Need) -> Self {
        need.text
    }
}

/// Returns the text of a fault, such as `disk error` or `kill of all nodes`.
fn describe(kind: &str, fault: &Value) -> String {
    match kind {
        "hook" => format!("hook {}", fault["name"].as_str().unwrap_or_default()),
        "disk" if fault["error"].is_string() => "disk error".into(),
        "disk" if fault["short"] == true => "disk with short writes".into(),
        "disk" => DISK_LATENCY.into(),
        "power_loss" if fault["torn"].is_object() => "power_loss with torn writes".into(),
        _ if fault["node"] == "all" => format!("{kind} of all nodes"),
        _ => kind.into(),
    }
}

/// Returns the steps of a rule. One without a sequence is its own step.
pub(super) fn steps(rule: &Value) -> &[Value] {
    rule["sequence"].as_array().map_or_else(|| std::slice::from_ref(rule), Vec::as_slice)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn stalled_disk_is_no_harsher_than_a_node_that_is_away() {
        let of =
            |disk: Value| Needs::of_steps([&json!({ "inject": [{ "disk": disk }] })]).harshness();
        assert_eq!(of(json!({ "stall": true })), Harshness::NodeAway);
        assert_eq!(of(json!({ "error": "EIO" })), Harshness::DiskError);
    }

    #[test]
    fn needs_are_stored_as_texts_and_read_back() {
        let needs = Needs::of(&json!({
            "system": { "writeback": "30s", "version": "2" },
            "faults": [{
                "on": { "file": { "on": "fsync", "files": "*.wal" } },
                "inject": [{ "power_loss": { "node": "all" } }, { "disk": { "error": "EIO" } }],
            }],
        }));
        let stored = json!([
            "(at fsync of *.wal)",
            "(new cluster)",
            "(version 2)",
            "disk error",
            "power_loss of all nodes"
        ]);
        assert_eq!(json!(needs), stored);
        assert_eq!(serde_json::from_value::<Needs>(stored).unwrap(), needs);
    }
}

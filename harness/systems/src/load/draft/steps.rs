//! The guarantees of a new gate, and the rules of a new workload that names its faults instead.
//!
//! Both come from the files in `workloads/guarantees/`.

use std::time::Duration;

use faultline_spec::workload::{DEFAULT_WAIT, Fault, FaultRule, Guarantee, duration_words};
use faultline_spec::yaml::in_line;
use serde_json::{Value, json};

/// The fewest faults of a workload with a fixed duration.
const TIMED_FAULTS_MIN: usize = 4;
const KILL_ALL: &str = "kill: { node: all }";

const OF_SINGLE_SERVER: &[&str] =
    &["survives-lost-connections", "survives-pause", "survives-crash-loop"];
const OF_CLUSTER: &[&str] = &["fails-over", "replicas-catch-up"];
const OF_LEADER: &[&str] = &["survives-elections"];
const OF_STORAGE: &[&str] = &["survives-slow-disk", "survives-crash", "survives-power-loss"];

/// It needs `members` in the system file.
pub(super) const OF_MEMBERS: &str = "survives-member-changes";
/// Only the team of a system knows whether it promises these.
pub(super) const OF_DEPLOYMENT: &[&str] =
    &["survives-upgrade", "survives-rollback", "survives-new-addresses"];

/// What kind of cluster a workload tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topology {
    /// No majority is left if a node fails.
    Single,
    WithoutLeader,
    WithLeader,
}

impl Topology {
    /// Lists the guarantees that such a system usually gives, the mildest first.
    pub fn guarantees(self) -> Vec<&'static str> {
        let mut all = self.orderly_guarantees();
        all.push("survives-disk-errors");
        if self != Self::Single {
            all.push("survives-storm");
        }
        all
    }

    /// Lists those whose rules also suit a workload that is no gate.
    fn orderly_guarantees(self) -> Vec<&'static str> {
        let hung_disk: &[_] = &["survives-hung-disk"];
        match self {
            Self::Single => [OF_SINGLE_SERVER, OF_STORAGE].concat(),
            Self::WithoutLeader => [OF_CLUSTER, hung_disk, OF_STORAGE].concat(),
            Self::WithLeader => [OF_CLUSTER, OF_LEADER, hung_disk, OF_STORAGE].concat(),
        }
    }
}

/// A rule of a new workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GateStep {
    /// The names of its faults.
    pub kinds: Vec<String>,
    /// The comment above it.
    promise: String,
    /// The rule, which begins when the cluster has recovered.
    text: String,
    /// Its fault, if it has only one.
    single_fault: Option<String>,
}

impl GateStep {
    /// Returns the rules of the orderly guarantees for a kind of cluster.
    pub fn all(topology: Topology) -> Vec<Self> {
        topology.orderly_guarantees().into_iter().flat_map(Self::of_guarantee).collect()
    }

    /// Returns the rules of a built-in guarantee.
    pub fn of_guarantee(name: &str) -> Vec<Self> {
        let Guarantee { promise, faults, .. } = Guarantee::built_in(name).expect("it is built in");
        let file: Value = serde_yaml::from_str(Guarantee::built_in_text(name).unwrap_or_default())
            .expect("it was just read");
        let mut steps = Vec::new();
        for (place, rule) in faults.iter().enumerate() {
            let mut kinds = Vec::from_iter(rule.faults().map(|fault| fault.kind().to_string()));
            kinds.dedup();
            let text = rule_text(&file["faults"][place]);
            steps.push(Self {
                kinds,
                promise: promise.clone(),
                text,
                single_fault: only_fault(rule),
            });
        }
        steps
    }

    /// Returns a rule for a fault that no other rule has, such as `wipe: { node: any }`.
    pub fn of_example(kind: &str, fault: &str) -> Self {
        Self {
            kinds: vec![kind.into()],
            promise: format!("The system tolerates `{kind}`."),
            text: format!("  - {{ after: recovery, for: 3s, {fault} }}\n"),
            single_fault: Some(fault.into()),
        }
    }

    /// Whether it can have a fixed time.
    pub fn has_single_fault(&self) -> bool {
        self.single_fault.is_some()
    }
}

/// Writes a rule as an item of `faults`. Outside a guarantee, a step needs its own `within`.
fn rule_text(rule: &Value) -> String {
    let Some(steps) = rule["sequence"].as_array() else {
        return format!("  - {}\n", in_line(rule));
    };
    let mut text = String::from("  - after: recovery\n    sequence:\n");
    for mut step in steps.iter().cloned() {
        if !step["on"].is_null() {
            step["within"] = duration_words(DEFAULT_WAIT).into();
        }
        text += &format!("      - {}\n", in_line(&step));
    }
    text
}

/// Writes the fault of a rule as a key with its value, unless the rule has several.
fn only_fault(rule: &FaultRule) -> Option<String> {
    let [fault]: [&Fault; 1] = Vec::from_iter(rule.faults()).try_into().ok()?;
    let parameters = in_line(&json!(fault)[fault.kind()]);
    Some(format!("{}: {}", fault.kind(), parameters.replace("$old", "leader")))
}

/// Returns rules that each wait for the recovery from the last.
pub(super) fn after_recovery(steps: &[GateStep]) -> String {
    let mut text = String::new();
    for same in steps.chunk_by(|one, next| one.promise == next.promise) {
        text += &format!("  # {}\n", same[0].promise);
        text.extend(same.iter().map(|step| step.text.as_str()));
    }
    text
}

/// Returns a rule in which each fault waits for the test commands, and then meets a request.
pub(super) fn with_requests(steps: &[GateStep]) -> String {
    let mut text = String::from(
        "  # A test runner takes a while to start, so the times count from its next request.\n  \
         - after: start\n    sequence:\n",
    );
    let traffic = "      - { wait: 1m, until: { requests: 1 } }\n      - { wait: 4s }\n";
    for fault in one_of_each_kind(steps) {
        text += &format!(
            "{traffic}      - {{ inject: [{fault}] }}\n{traffic}      - {{ heal: all }}\n"
        );
    }
    text
}

/// Returns the fault of the first rule of each kind, and the kill of all nodes.
fn one_of_each_kind(steps: &[GateStep]) -> Vec<&String> {
    let mut chosen: Vec<(&GateStep, &String)> = Vec::new();
    for step in steps {
        let Some(fault) = &step.single_fault else { continue };
        let is_new = chosen.iter().all(|(other, of_other)| match fault.as_str() {
            KILL_ALL => *of_other != fault,
            _ => other.kinds != step.kinds,
        });
        if is_new {
            chosen.push((step, fault));
        }
    }
    chosen.into_iter().map(|(_, fault)| fault).collect()
}

/// Returns rules at fixed times that fill a duration. The faults take turns, each with as much time
/// to recover as it lasts.
pub(super) fn at_fixed_times(steps: &[GateStep], duration: Duration) -> String {
    let chosen = one_of_each_kind(steps);
    let count = chosen.len().max(TIMED_FAULTS_MIN);
    let period_ms = duration.as_millis() as u64 / count as u64;
    let lasts = duration_words(Duration::from_millis(period_ms / 2));
    let mut text = String::new();
    for (number, fault) in (0..).zip(chosen.iter().cycle().take(count)) {
        let at = duration_words(Duration::from_millis(number * period_ms + period_ms / 4));
        text += &format!("  - {{ at: {at}, for: {lasts}, {fault} }}\n");
    }
    text
}

//! The invariants that a system file declares over the values that nodes report.
//!
//! The harness evaluates their expressions. It records the first counterexample of each invariant
//! and peer (`invariant-violated`), and at the end the totals (`invariants`).

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::History;
use checker_base::nemesis::Note;
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe_value, escaped, name, printable, seconds};
use checker_base::verdict::Verdict;
use checker_timeline::disk_losses::disk_losses;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Name of the check.
pub const NAME: &str = "invariants";

/// The samples that violate an invariant.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Counterexample {
    /// The name of the invariant.
    pub name: String,
    /// The expression whose values the samples have.
    pub expression: String,
    /// The peer that they are about.
    pub peer: Option<String>,
    /// Whether the invariant is a `never_decreases` that also holds across restarts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub across_restarts: bool,
    /// The sample that `sample` contradicts, unless that is a false condition.
    pub earlier: Option<Sample>,
    /// The sample that made the violation certain.
    pub sample: Sample,
    /// The beginning of its response.
    pub response: String,
}

/// The value of an expression in one response.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Sample {
    /// The node that responded.
    pub node: String,
    /// The number of its process.
    pub incarnation: u64,
    /// When the response arrived, in nanoseconds.
    pub time: u64,
    /// The value.
    pub value: Value,
    /// The value of `per`.
    pub per: Option<Value>,
}

/// How often an invariant was evaluated in a run, and why not more often.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Totals {
    /// The samples that could have violated it.
    pub evaluations: u64,
    /// The nodes that gave a usable response.
    pub nodes: BTreeSet<String>,
    /// The samples for which `when` was false.
    pub excluded: u64,
    /// The samples for which an expression failed.
    pub errors: u64,
    /// The last such failure.
    pub error: Option<String>,
    /// Why the last request without a usable response failed.
    #[serde(rename = "unanswered")]
    pub request_error: Option<String>,
}

/// Checks a history, if its system has invariants.
pub fn check(history: &History) -> Option<CheckReport> {
    let last_totals = Note::Invariants.lines(history).next_back();
    let has_violation = Note::InvariantViolated.lines(history).next().is_some();
    let totals = match last_totals {
        Some(line) => BTreeMap::deserialize(&line.value),
        None if has_violation => Ok(BTreeMap::new()),
        None => return None,
    };
    let violation_lines = Note::InvariantViolated.lines(history);
    let found = violation_lines.map(|line| Counterexample::deserialize(&line.value)).collect();
    Some(match (found, totals) {
        (Ok(found), Ok(totals)) => report(history, found, &totals),
        (Err(error), _) | (_, Err(error)) => {
            let error = printable(&error.to_string());
            CheckReport::new(NAME, Verdict::Unknown, format!("a line is malformed: {error}"))
        }
    })
}

/// Reports the first counterexample of each invariant that no disk loss exempts.
fn report(
    history: &History,
    found: Vec<Counterexample>,
    totals: &BTreeMap<String, Totals>,
) -> CheckReport {
    let mut exemptions = Vec::new();
    let mut names = Vec::new();
    let mut violations = Vec::new();
    for counterexample in found {
        if let Some(node) = counterexample.exempting_loss(history) {
            exemptions.push(counterexample.exemption(node));
        } else if !names.contains(&name(&counterexample.name)) {
            names.push(name(&counterexample.name));
            violations.push(counterexample.violation());
        }
    }

    let (verdict, first) = if names.is_empty() {
        verdict_without_violations(totals)
    } else {
        (Verdict::Invalid, format!("violated: {}", names.join(", ")))
    };
    let mut remarks = vec![first];
    for (invariant, total) in totals {
        if let Some(gap) = total.gap() {
            remarks.push(format!("{} {gap}", name(invariant)));
        }
    }
    remarks.extend(exemptions);
    let detail = remarks.join("; ");

    let evaluations: BTreeMap<_, _> =
        totals.iter().map(|(key, it)| (key, it.evaluations)).collect();
    let figures = BTreeMap::from([("evaluations".into(), json!(evaluations))]);
    let mut report = CheckReport::new(NAME, verdict, detail);
    report.violations = violations;
    report.figures = figures;
    report
}

/// Returns the verdict and its reason. A pass needs at least one evaluation of every invariant.
fn verdict_without_violations(totals: &BTreeMap<String, Totals>) -> (Verdict, String) {
    let least = totals.values().map(|it| it.evaluations as usize).min().unwrap_or(0);
    if least == 0 {
        return (Verdict::Unknown, "not all were evaluated".into());
    }

    let all = counted(totals.len(), "invariant");
    let least = counted(least, "sample");
    let nodes: BTreeSet<_> = totals.values().flat_map(|it| &it.nodes).collect();
    let nodes = counted(nodes.len(), "node");
    (Verdict::Valid, format!("{all} held on {nodes}, each in at least {least}"))
}

impl Totals {
    /// Says why the invariant was not evaluated for some samples, or for any.
    fn gap(&self) -> Option<String> {
        if let Some(error) = &self.error {
            let samples = counted(self.errors, "sample");
            return Some(format!("could not be evaluated for {samples}: {}", printable(error)));
        }
        if self.evaluations > 0 {
            return None;
        }

        let cause = if self.excluded > 0 {
            "`when` excluded the samples".to_string()
        } else if let Some(error) = &self.request_error {
            format!("the last failed request: {}", printable(error))
        } else {
            "no samples could be compared".to_string()
        };
        Some(format!("was never evaluated ({cause})"))
    }
}

impl Counterexample {
    /// Returns the node whose loss of its data explains the samples. What a node knows of a peer,
    /// such as its match index, may start over with that peer's data. So may its own term.
    fn exempting_loss<'a>(&self, history: &'a History) -> Option<&'a str> {
        let mut losses = disk_losses(history).into_iter();
        let (node, _) = losses.find(|(node, during)| {
            let has_begun = *during.start() <= self.sample.time;
            let is_of_peer = self.peer.as_deref() == Some(node);
            has_begun && (is_of_peer || self.spans_restart_of(node, *during.end()))
        })?;
        Some(node)
    }

    /// Whether a node's sample from before a time is compared with one of a later process.
    fn spans_restart_of(&self, node: &str, time: u64) -> bool {
        let Some(earlier) = &self.earlier else { return false };
        let has_restarted = earlier.incarnation != self.sample.incarnation;
        self.across_restarts && self.sample.node == node && has_restarted && earlier.time <= time
    }

    /// Says what the loss of a node's data has left unchecked.
    fn exemption(&self, node: &str) -> String {
        let invariant = name(&self.name);
        if self.peer.as_deref() == Some(node) {
            format!("{invariant} was not checked{} after it lost its data", self.for_peer())
        } else {
            format!("{invariant} started over on {} after it lost its data", name(node))
        }
    }

    fn for_peer(&self) -> String {
        self.peer.as_ref().map(|peer| format!(" for peer {}", name(peer))).unwrap_or_default()
    }

    fn violation(&self) -> Violation {
        let time = self.sample.time;
        let node = name(&self.sample.node);
        let samples = self.earlier.iter().chain([&self.sample]).map(|it| self.describe(it));
        let response = format!("The response was: {}", escaped(&self.response));
        Violation::new(
            fingerprint!("{} was violated", name(&self.name)),
            format!("{} was violated at {} by {node}", name(&self.name), seconds(time)),
            samples.chain([response]).collect(),
        )
        .at(time)
    }

    fn describe(&self, sample: &Sample) -> String {
        let per = sample.per.as_ref().map(|per| format!(", with `per` {}", describe_value(per)));
        format!(
            "At {} on {} (incarnation {}), `{}` was {}{}{}.",
            seconds(sample.time),
            name(&sample.node),
            sample.incarnation,
            escaped(self.expression.trim()),
            describe_value(&sample.value),
            self.for_peer(),
            per.unwrap_or_default()
        )
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;
    use checker_base::history::Event;

    use super::*;

    fn violated(name: &str, peer: &str, time: u64) -> Event {
        let sample = Sample { time, ..Sample::default() };
        let name = name.into();
        let peer = Some(peer.into());
        let found = Counterexample { name, peer, sample, ..Counterexample::default() };
        nemesis("invariant-violated", &json!(found).to_string())
    }

    #[test]
    fn each_invariant_is_reported_at_its_first_violation_that_no_wipe_exempts() {
        let wipe = nemesis("wipe", r#"{"nodes":[{"node":"n2"}]}"#);
        let mut lines = vec![violated("a", "n2", 1), violated("a", "n3", 2)];
        lines.extend([violated("b", "n2", 6), violated("b", "n3", 7)]);
        lines.push(Event { time: 5, fault: Some("f1".into()), ..wipe });
        let report = check(&of_nemesis(lines)).unwrap();
        assert!(report.detail.starts_with("violated: a, b; b was not checked for peer n2"));
        assert_eq!(Vec::from_iter(report.violations.iter().map(|it| it.time)), [Some(1), Some(7)]);
    }

    #[test]
    fn durable_number_may_start_over_only_with_the_wipe_of_its_own_node() {
        let verdict = |node: &str, before: u64, after: u64| {
            let earlier = Sample { node: node.into(), time: before, ..Sample::default() };
            let sample = Sample { incarnation: 1, time: after, ..earlier.clone() };
            let earlier = Some(earlier);
            let found =
                Counterexample { across_restarts: true, earlier, sample, ..Default::default() };
            let wipe = nemesis("wipe", r#"{"nodes":[{"node":"n2"}]}"#);
            let lines = vec![
                Event { time: 5, fault: Some("f1".into()), ..wipe },
                nemesis("invariant-violated", &json!(found).to_string()),
                nemesis("invariants", r#"{"a":{"evaluations":9}}"#),
            ];
            check(&of_nemesis(lines)).unwrap().verdict
        };
        assert_eq!(verdict("n2", 4, 6), Verdict::Valid);
        for (node, before, after) in [("n1", 4, 6), ("n2", 3, 4), ("n2", 6, 7)] {
            assert_eq!(verdict(node, before, after), Verdict::Invalid, "{node} {before}");
        }
    }

    #[test]
    fn invariant_that_was_never_evaluated_is_unknown_with_the_cause() {
        assert_eq!(check(&History::default()), None);
        for (totals, cause) in [
            (r#"{"errors":2,"error":"no field"}"#, "for 2 samples: no field"),
            (r#"{"excluded":2,"unanswered":"refused"}"#, "`when`"),
            (r#"{"unanswered":"refused"}"#, "refused"),
            ("7", "malformed"),
        ] {
            let line =
                nemesis("invariants", &format!(r#"{{"a":{{"evaluations":9}},"b":{totals}}}"#));
            let report = check(&of_nemesis(vec![line])).unwrap();
            assert_eq!(report.verdict, Verdict::Unknown);
            assert!(report.detail.contains(cause), "{}", report.detail);
        }
    }
}

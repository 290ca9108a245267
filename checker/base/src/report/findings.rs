//! Collects the violations of a property by kind, and builds the report.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::history::View;
use crate::report::{CheckReport, Fingerprint, OperationReport, Violation, ViolationGroup};
use crate::text::{counted, name};
use crate::verdict::Verdict;

/// How many violations of one kind are reported in full. All are counted.
const REPORTED_MAX: usize = 16;

/// The groups of lost writes. Whether a system protects acknowledged ones is a question of its own.
const LOST_ACKNOWLEDGED: &str = "lost acknowledged write";
const LOST_UNACKNOWLEDGED: &str = "lost unacknowledged write";

/// The violations found so far.
#[derive(Debug, Default)]
pub struct Findings {
    /// The number of violations of each kind, in order of discovery.
    kinds: Vec<(&'static str, usize)>,
    /// One group for each kind, except that lost writes have two.
    groups: Vec<ViolationGroup>,
    /// The violations that are reported in full.
    violations: Vec<Violation>,
}

impl Findings {
    /// Counts a violation of this kind, and keeps it unless there are many of its kind already.
    pub fn add(&mut self, kind: &'static str, violation: impl FnOnce() -> Violation) {
        let place = self.count_in_group(kind, kind);
        let group = &mut self.groups[place];
        if group.count >= REPORTED_MAX {
            group.count += 1;
            return;
        }
        let violation = violation();
        if group.add_proven(&violation) {
            group.proof = self.violations.len();
        }
        self.violations.push(violation);
    }

    /// Counts a violation with the operation at fault. So its time and node are recorded even if
    /// its proof, which may be expensive, is not built.
    pub fn add_at(
        &mut self,
        kind: &'static str,
        culprit: View<'_>,
        violation: impl FnOnce() -> Violation,
    ) {
        let place = self.count_in_group(kind, kind);
        self.add_to_group(place, culprit, violation);
    }

    /// Counts a lost write, with the last operation that showed it to exist.
    pub fn add_lost(
        &mut self,
        is_acknowledged: bool,
        last_seen: View<'_>,
        violation: impl FnOnce() -> Violation,
    ) {
        let name = if is_acknowledged { LOST_ACKNOWLEDGED } else { LOST_UNACKNOWLEDGED };
        let place = self.count_in_group("lost", name);
        self.groups[place].is_loss = true;
        self.add_to_group(place, last_seen, violation);
    }

    /// Counts a violation for its kind, and returns the index of its group.
    fn count_in_group(&mut self, kind: &'static str, group: &str) -> usize {
        match self.kinds.iter_mut().find(|(known, _)| *known == kind) {
            Some((_, count)) => *count += 1,
            None => self.kinds.push((kind, 1)),
        }
        self.groups.iter().position(|it| it.kind == group).unwrap_or_else(|| {
            self.groups.push(ViolationGroup::new(group));
            self.groups.len() - 1
        })
    }

    /// Adds a violation to its group. In a full group, an earlier violation replaces the earliest
    /// proof: keys are checked one by one, so the earliest may be found last.
    fn add_to_group(&mut self, group: usize, at: View<'_>, violation: impl FnOnce() -> Violation) {
        let group = &mut self.groups[group];
        let is_earliest = group.add_operation(at);
        if group.count <= REPORTED_MAX {
            if is_earliest {
                group.proof = self.violations.len();
            }
            self.violations.push(violation());
        } else if is_earliest {
            self.violations[group.proof] = violation();
        }
    }

    /// Sorts the violations, and keeps each group pointing at its proof.
    fn sort_by_time(&mut self) {
        // The sort is stable, so the new index of a proof is the number of smaller keys.
        let key = |index: usize| (self.violations[index].time, index);
        for group in &mut self.groups {
            group.proof =
                (0..self.violations.len()).filter(|it| key(*it) < key(group.proof)).count();
        }
        self.violations.sort_by_key(|violation| violation.time);
    }

    /// The number of violations of a kind.
    pub fn count(&self, kind: &str) -> usize {
        self.kinds.iter().find(|(known, _)| *known == kind).map_or(0, |(_, count)| *count)
    }

    /// Builds the report: invalid with any violation, else unknown with any doubt, else valid.
    pub fn report(
        mut self,
        name: &str,
        scope: String,
        doubts: &[String],
        figures: BTreeMap<String, Value>,
    ) -> CheckReport {
        self.sort_by_time();
        let (verdict, detail) = if !self.kinds.is_empty() {
            let each: Vec<_> =
                self.kinds.iter().map(|(kind, count)| format!("{kind}: {count}")).collect();
            let unacknowledged = self.groups.iter().find(|group| group.kind == LOST_UNACKNOWLEDGED);
            let only_read = unacknowledged.map_or_else(String::new, |group| {
                format!("; of the lost, a read had seen {} without an acknowledgement", group.count)
            });
            (Verdict::Invalid, format!("{}; {scope}{only_read}", each.join(", ")))
        } else if let Some(first) = doubts.first() {
            let more = match doubts.len() - 1 {
                0 => String::new(),
                more => format!(" (and {} more)", counted(more, "doubt")),
            };
            (Verdict::Unknown, format!("{scope}; unknown: {first}{more}"))
        } else {
            (Verdict::Valid, scope)
        };
        let Self { violations, groups, .. } = self;
        CheckReport { violations, groups, figures, ..CheckReport::new(name, verdict, detail) }
    }
}

/// Builds a violation that became certain when `culprit` completed. `shown` are the operations that
/// prove it, with or without the culprit.
pub fn violation<'a>(
    culprit: View<'a>,
    fingerprint: Fingerprint,
    summary: &str,
    explanation: Vec<String>,
    mut shown: Vec<View<'a>>,
) -> Violation {
    shown.push(culprit);
    let key = culprit.key().map(|key| key.into_owned());
    let summary = match &key {
        Some(key) => format!("key {}: {summary}", name(key)),
        None => summary.to_string(),
    };
    Violation {
        fingerprint,
        summary,
        time: Some(culprit.completed_time().unwrap_or_else(|| culprit.invoked_time())),
        key,
        explanation,
        operations: evidence(shown),
        cycle: vec![],
        outage: None,
    }
}

/// The prefix `key k: ` for a message about one key. Empty for a history without keys.
pub fn at_key(key: &str) -> String {
    if key.is_empty() { String::new() } else { format!("key {}: ", name(key)) }
}

/// Lists operations as evidence, in order of invocation and without repetition.
pub fn evidence(mut shown: Vec<View<'_>>) -> Vec<OperationReport> {
    shown.sort_by_key(View::invoked);
    shown.dedup();
    shown.into_iter().map(OperationReport::of).collect()
}

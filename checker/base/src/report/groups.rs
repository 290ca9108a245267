//! Groups violations by kind: how many there were, on which nodes, and from when to when.
//!
//! A check proves only a few violations. If it has counted more, it reports its own groups.
//! Otherwise the violations with the same fingerprint form a group.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{CheckReport, Violation};
use crate::history::View;

/// The kind of violation that is counted in full for registers.
pub const STALE_READ: &str = "stale read";

/// The violations of one check that are of one kind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[non_exhaustive]
pub struct ViolationGroup {
    /// What is wrong, such as `stale read`.
    pub kind: String,
    /// How many there were.
    pub count: usize,
    /// Whether the check stops counting at the first of each key, command or rule.
    #[serde(skip)]
    pub is_lower_bound: bool,
    /// How many of them `nodes`, `from` and `to` describe.
    pub located: usize,
    /// The nodes that clients asked.
    pub nodes: BTreeSet<String>,
    /// The time of the first.
    pub from: Option<u64>,
    /// The time of the last.
    pub to: Option<u64>,
    /// Whether data was lost. A read may show that much later, so nodes and times then say where
    /// and when the data was last seen.
    pub is_loss: bool,
    /// The index of its earliest proof among the `violations` of the check.
    pub proof: usize,
}

impl ViolationGroup {
    /// Returns the groups of a check. If it `stops_early`, at the first violation of each key, its
    /// counts are lower bounds, except for stale reads that it has counted itself.
    pub fn all(check: &CheckReport, nodes: &[String], stops_early: bool) -> Vec<Self> {
        let has_counts = !check.groups.is_empty();
        let mut groups =
            if has_counts { check.groups.clone() } else { Self::by_fingerprint(&check.violations) };
        groups.retain(|group| group.proof < check.violations.len());
        for group in &mut groups {
            let is_counted = has_counts && group.kind == STALE_READ;
            group.is_lower_bound = stops_early && !is_counted;
            if group.nodes.is_empty() {
                group.nodes = group.named_nodes(&check.violations, nodes);
            }
        }
        groups
    }

    /// Returns the nodes that its violations name, unless some of them have no proof.
    fn named_nodes(&self, violations: &[Violation], nodes: &[String]) -> BTreeSet<String> {
        let fingerprint = &violations[self.proof].fingerprint;
        let alike = Vec::from_iter(violations.iter().filter(|it| it.fingerprint == *fingerprint));
        if alike.len() < self.located {
            return BTreeSet::new();
        }
        nodes.iter().filter(|node| alike.iter().any(|it| names(it, node))).cloned().collect()
    }

    pub fn new(kind: &str) -> Self {
        Self { kind: kind.into(), ..Self::default() }
    }

    /// Groups violations by their fingerprints.
    pub fn by_fingerprint(violations: &[Violation]) -> Vec<Self> {
        let mut groups = BTreeMap::new();
        for (index, violation) in violations.iter().enumerate() {
            let kind = violation.fingerprint.as_str();
            let group = groups.entry(kind).or_insert_with(|| Self::new(kind));
            if group.add_proven(violation) {
                group.proof = index;
            }
        }
        groups.into_values().collect()
    }

    /// Counts the violation of an operation. Returns whether it is the earliest so far.
    pub fn add_operation(&mut self, operation: View<'_>) -> bool {
        let time = operation.completed_time().unwrap_or_else(|| operation.invoked_time());
        self.add(Some(time), operation.last_node())
    }

    /// Counts a violation with its proof. Returns whether it is the earliest so far.
    pub fn add_proven(&mut self, violation: &Violation) -> bool {
        // The node of the operation that ends an outage says nothing about its cause.
        if let Some(outage) = &violation.outage {
            self.to = self.to.max(Some(outage.time.end));
            return self.add(Some(outage.began), None);
        }
        let culprit = violation.operations.iter().rfind(|it| it.completed == violation.time);
        self.add(violation.time, culprit.and_then(|it| it.node.as_deref()))
    }

    fn add(&mut self, time: Option<u64>, node: Option<&str>) -> bool {
        let from = self.from.into_iter().chain(time).min();
        let is_earliest = self.count == 0 || from != self.from;
        self.from = from;
        self.to = self.to.max(time);
        self.count += 1;
        self.located += 1;
        self.nodes.extend(node.map(String::from));
        is_earliest
    }
}

/// Whether the summary of a violation without operations names a node as `n1`, or one of its
/// processes as `n1.2`.
fn names(violation: &Violation, node: &str) -> bool {
    let is_separator = |it: char| !it.is_alphanumeric() && !"-_".contains(it);
    violation.operations.is_empty() && violation.summary.split(is_separator).any(|it| it == node)
}

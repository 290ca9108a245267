//! An outage, and the signature that distinguishes it from outages with other causes.

use std::collections::BTreeSet;
use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Separates the parts of a signature in a fingerprint.
pub(super) const BETWEEN_PARTS: &str = " / ";
/// The most log lines, or errors, in the text of a signature.
const MESSAGES_MAX: usize = 8;

/// A time in which some operations were not served.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Outage {
    /// The part of it that violates a limit.
    pub time: Range<u64>,
    /// When its operations began to fail. That may be long before the limit applied.
    pub began: u64,
    /// What tells it from other outages.
    pub signature: Signature,
}

/// What the system and its clients said throughout an outage. Messages are masked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Signature {
    /// Whether a healthy node claimed to lead. None if no roles are known.
    pub has_leader: Option<bool>,
    /// The lines that healthy nodes repeated, and never logged while the system served.
    pub lines: BTreeSet<String>,
    /// The errors that clients got.
    pub errors: BTreeSet<String>,
}

impl Outage {
    /// Creates an outage of which only the time is known so far.
    pub fn during(time: Range<u64>) -> Self {
        Self { began: time.start, time, signature: Signature::default() }
    }
}

impl Signature {
    /// Returns it as part of a fingerprint: `without a leader / the list of peers is empty`.
    ///
    /// Errors depend on the workload and on the routing of its clients, so they appear only if the
    /// nodes said nothing.
    pub fn text(&self) -> Option<String> {
        let mut parts = Vec::new();
        match self.has_leader {
            Some(true) => parts.push("with a leader".to_string()),
            Some(false) => parts.push("without a leader".to_string()),
            None => {}
        }
        if self.lines.is_empty() {
            let errors = self.errors.iter().take(MESSAGES_MAX);
            parts.extend(errors.map(|error| format!("clients got {error}")));
        } else {
            parts.extend(self.lines.iter().take(MESSAGES_MAX).cloned());
        }
        if parts.is_empty() { None } else { Some(parts.join(BETWEEN_PARTS)) }
    }

    /// Whether two outages have one cause, as far as their signatures show.
    ///
    /// One may have further lines. For example, nodes complain whenever a peer is down, but only a
    /// run in which they served without that peer shows that this is normal.
    pub fn agrees_with(&self, other: &Self) -> bool {
        // An outage without a signature contradicts no other.
        if self.is_empty() || other.is_empty() {
            return true;
        }
        if self.has_other_roles(other) {
            return false;
        }
        match (self.lines.is_empty(), other.lines.is_empty()) {
            (false, false) => are_nested(&self.lines, &other.lines),
            (true, true) => are_nested(&self.errors, &other.errors),
            (true, false) | (false, true) => false,
        }
    }

    /// Whether another outage in a repetition of the same faults is this one. If this one had no
    /// lines, all lines of the other may be normal ones, so only the errors can be compared.
    pub fn is_repeated_by(&self, other: &Self) -> bool {
        if self.lines.is_empty() {
            return !self.has_other_roles(other) && are_nested(&self.errors, &other.errors);
        }
        self.agrees_with(other)
    }

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    fn has_other_roles(&self, other: &Self) -> bool {
        self.has_leader.zip(other.has_leader).is_some_and(|(own, other)| own != other)
    }
}

fn are_nested(one: &BTreeSet<String>, other: &BTreeSet<String>) -> bool {
    one.is_subset(other) || other.is_subset(one)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn signature(lines: &[&str], error: &str) -> Signature {
        let lines = lines.iter().map(ToString::to_string).collect();
        Signature { has_leader: Some(false), lines, errors: [error.into()].into() }
    }

    #[test]
    fn text_has_the_errors_only_if_the_nodes_said_nothing() {
        assert_eq!(signature(&["b", "a"], "timed out").text().unwrap(), "without a leader / a / b");
        assert_eq!(
            signature(&[], "timed out").text().unwrap(),
            "without a leader / clients got timed out"
        );
        assert_eq!(Signature::default().text(), None);
    }

    #[test]
    fn a_common_line_neither_splits_one_bug_nor_joins_two() {
        let lease = signature(&["no lease"], "timed out");
        let lease_and_noise = signature(&["no lease", "peer is down"], "refused");
        let peers_and_noise = signature(&["no peers", "peer is down"], "refused");
        let silent = signature(&[], "refused");
        assert!(lease.agrees_with(&lease_and_noise) && lease_and_noise.agrees_with(&lease));
        assert!(!lease_and_noise.agrees_with(&peers_and_noise));
        assert!(!silent.agrees_with(&lease_and_noise) && silent.is_repeated_by(&lease_and_noise));
        assert!(!lease_and_noise.is_repeated_by(&silent));
    }
}

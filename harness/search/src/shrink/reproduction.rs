//! Tells whether a run shows the same violation as an earlier one.

use std::fmt;

use checker::judge::RunVerdict;
use checker::properties::{progress, recovery};
use checker::report::{Warning, without_signature};
use checker::verdict::Verdict;
use serde::Serialize;

/// Stands for the fingerprint of an outage that violates no check.
const OUTAGE: &str = "outage";

/// What a run found that was meant to reproduce a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "violation", content = "fingerprint", rename_all = "snake_case")]
pub enum Reproduction {
    Same(String),
    /// Only violations with other fingerprints, of which this is the first.
    Other(String),
    None,
}

impl Reproduction {
    pub fn of<'a>(wanted: impl IntoIterator<Item = &'a String>, verdict: &RunVerdict) -> Self {
        let mut found = verdict.fingerprints();
        found.extend(has_outage(verdict).then(|| OUTAGE.into()));
        let same =
            wanted.into_iter().find_map(|wanted| found.iter().find(|it| is_same(wanted, it)));
        let other = || verdict.first_fingerprint().map(Self::Other);
        same.cloned().map(Self::Same).or_else(other).unwrap_or(Self::None)
    }

    pub fn is_same(&self) -> bool {
        matches!(self, Self::Same(_))
    }

    /// Returns the line of a workload file that makes its runs say what they found.
    pub fn key<'a>(wanted: impl IntoIterator<Item = &'a String>) -> String {
        format!("reproduces: {}\n", serde_json::Value::from_iter(wanted.into_iter().cloned()))
    }
}

impl fmt::Display for Reproduction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Same(found) => write!(f, "found the same violation as before: {found}"),
            Self::Other(found) => write!(f, "found another violation than before: {found}"),
            Self::None => f.write_str("did not find the violation from before"),
        }
    }
}

/// Returns what to reproduce of a run that has an outage, but no violation.
pub fn unchecked_outage(verdict: &RunVerdict) -> Option<String> {
    (verdict.verdict != Verdict::Invalid && has_outage(verdict)).then(|| OUTAGE.into())
}

fn has_outage(verdict: &RunVerdict) -> bool {
    let mut checks =
        [progress::NAME, recovery::NAME].into_iter().filter_map(|it| verdict.check(it));
    verdict.warnings.iter().any(Warning::is_outage)
        || checks.any(|check| check.verdict == Verdict::Invalid || check.is_excused())
}

/// Whether a violation is the wanted one. The name of a check stands for all of its violations.
pub(super) fn is_same(wanted: &str, found: &str) -> bool {
    without_signature(found) == wanted
        || found.strip_prefix(wanted).is_some_and(|rest| rest.is_empty() || rest.starts_with(": "))
}

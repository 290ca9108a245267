//! Decides whether a run shows the same violation as an earlier one.

use std::fmt;

use checker::analysis::Judgement;
use checker::report::{
    CheckReport, WarningKind, is_named_by, is_outage_named_by, status_only, without_signature,
};
use checker::run_checks::{progress, recovery};
use checker::verdict::Verdict;
use serde::Serialize;

/// Substitute fingerprints for problems that violate no check, and so have none of their own.
const OUTAGE: &str = "outage";
const DEGRADATION: &str = "degradation";
const STUCK_REPLICA: &str = "stuck replica";

/// Follows the status of a crash whose message is not known.
const ANY_MESSAGE: &str = ", any message";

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
    pub fn of<'a>(wanted: impl IntoIterator<Item = &'a String>, verdict: &Judgement) -> Self {
        let mut found = verdict.fingerprints();
        found.extend(outages(verdict).map(String::from));
        let same =
            wanted.into_iter().find_map(|wanted| found.iter().find(|it| is_same(wanted, it)));
        if let Some(same) = same {
            return Self::Same(same.clone());
        }
        verdict.first_fingerprint().map_or(Self::None, Self::Other)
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

/// Returns what to reproduce of a run that has an outage, but no violation. A slow host may have
/// exempted that outage, but one that it exempts is no reproduction.
pub fn unchecked_outage(verdict: &Judgement) -> Option<String> {
    if verdict.verdict == Verdict::Invalid {
        return None;
    }
    if let Some(outage) = outages(verdict).next() {
        return Some(outage.into());
    }
    let is_exempt = deadline_checks(verdict).any(CheckReport::is_exempt);
    if is_exempt { Some(OUTAGE.into()) } else { None }
}

/// Returns the substitute fingerprints for the warnings and missed deadlines of a run.
fn outages(verdict: &Judgement) -> impl Iterator<Item = &'static str> {
    let is_late = deadline_checks(verdict).any(|check| check.verdict == Verdict::Invalid);
    let certain = verdict.warnings.iter().filter(|warning| !warning.slow_host);
    let warned = certain.filter_map(|warning| match warning.kind {
        WarningKind::WriteOutage | WarningKind::ExpiredWait => Some(OUTAGE),
        WarningKind::Degraded => Some(DEGRADATION),
        WarningKind::StuckReplica => Some(STUCK_REPLICA),
        _ => None,
    });
    warned.chain(is_late.then_some(OUTAGE))
}

/// Returns the reports of the checks that enforce a time limit.
fn deadline_checks(verdict: &Judgement) -> impl Iterator<Item = &CheckReport> {
    [progress::NAME, recovery::NAME].into_iter().filter_map(|name| verdict.check(name))
}

/// Adapts what to reproduce to the `stored` verdict. If that has a crash without a signature, the
/// run has only its status, so any message fits.
pub(super) fn as_recorded(fingerprint: &str, stored: &Judgement) -> String {
    let had_no_signature = stored.fingerprints().contains(without_signature(fingerprint));
    match status_only(fingerprint) {
        Some(status) if had_no_signature => format!("{status}{ANY_MESSAGE}"),
        _ => fingerprint.into(),
    }
}

/// Whether a violation is the wanted one. The name of a check stands for all of its violations.
pub fn is_same(wanted: &str, found: &str) -> bool {
    let has_wanted_status =
        wanted.strip_suffix(ANY_MESSAGE).is_some_and(|it| status_only(found) == Some(it));
    let is_same_crash = is_named_by(found, wanted) || has_wanted_status;
    // A run with fewer faults may show fewer of the lines that an outage had.
    let is_same_outage = is_outage_named_by(wanted, found);
    let is_of_wanted_kind =
        found.strip_prefix(wanted).is_some_and(|rest| rest.is_empty() || rest.starts_with(": "));
    is_same_crash || is_same_outage || is_of_wanted_kind
}

//! Finds the strongest consistency models that a history with anomalies still passes.
//!
//! The anomalies alone do not show that. For example, a client that misses its own write gives a
//! cycle that rules out `strong-session-snapshot-isolation`. That it also violates
//! `strong-session-prefix` shows only when that model is checked. So each model is checked before
//! it is named.

use checker_base::history::History;
use checker_base::models::Model;
use checker_base::verdict::Verdict;

use super::budget::Budget;
use super::{Assumptions, Consistency, Findings, RuledOut, check_within};

/// The verdict of a larger history should not wait for several more checks.
const TRANSACTIONS_MAX: usize = 10_000;
/// The steps of each search, which is about a tenth of a second.
const STEPS_MAX: u64 = 2_000_000;

/// Returns the strongest models that hold, or None if one of the candidates cannot be decided.
pub(super) fn passed(
    history: &History,
    model: Model,
    assumptions: Assumptions,
    findings: &Findings,
    budget: Budget,
) -> Option<Vec<Consistency>> {
    let mut ruled_out = findings.ruled_out.clone();
    let mut passed = Vec::new();
    loop {
        let Some(candidate) = ruled_out.strongest_left().find(|it| !passed.contains(it)) else {
            passed.sort_unstable();
            return Some(passed);
        };
        if history.operations().len() > TRANSACTIONS_MAX {
            return None;
        }
        let budget = budget.at_most(STEPS_MAX);
        let checked = check_within(history, model, candidate, assumptions, budget).ok()?;
        match checked.report.verdict {
            Verdict::Valid => passed.push(candidate),
            Verdict::Invalid => ruled_out = ruled_out.and(RuledOut::from_weakest([candidate])),
            Verdict::Unknown => return None,
        }
    }
}

pub(super) fn describe(passed: &[Consistency]) -> String {
    if passed.is_empty() {
        return "every consistency model is ruled out".into();
    }
    let names = Vec::from_iter(passed.iter().map(|model| model.name()));
    format!("at most {}", names.join(", "))
}

//! Checks registers that transactions delete. A read of null then has several possible sources: the
//! initial state, and each delete of its key. The history is valid if some choice of sources is.
//!
//! Each delete writes a value of its own, a *tombstone*, so that a history with chosen sources is
//! one of unique writes. An anomaly that remains without the ambiguous reads is certain, and is
//! reported like any other. If there is none, `search.rs` looks for sources that fit.

mod search;
mod sources;

use self::search::{Conclusion, conclude};
use self::sources::Sources;
use super::anomaly::Anomaly;
use super::findings::{Anomalies, Findings};
use super::micro::{Action, Transactions};
use super::registers::Assumptions;
use super::versions::{DuplicateWrite, Versions};
use super::{Case, LevelAnswer, Search};
use crate::history::Outcome;
use crate::linearizability::Limits;

/// Checks transactions of which some delete.
pub(super) fn check(
    case: &Case<'_>,
    assumptions: Assumptions,
    limits: &Limits,
) -> Result<Findings, DuplicateWrite> {
    let sources = Sources::of(&case.transactions)?;
    let certain = Case { transactions: sources.without_ambiguous(), ..*case };
    let mut search = certain.decide(&Versions::of(&certain.transactions)?, assumptions, limits);
    sources.restore(&mut search, |place| place);
    if search.anomalies.iter().all(|found| found.anomaly != Anomaly::Internal) {
        search.anomalies.extend(unrepeatable_reads(&case.transactions).found);
    }
    if sources.is_any_ambiguous() && case.convicting(&search).next().is_none() {
        let mut anomalies = search.anomalies;
        search = match conclude(&sources, case.consistency, assumptions, limits) {
            Conclusion::Holds(Search { order, commits, any_dependency, .. }) => {
                let level = Some(LevelAnswer::Holds);
                Search { anomalies, order, commits, any_dependency, level, ..Search::default() }
            }
            Conclusion::Violated(found, contradiction) => {
                anomalies.push(found);
                let level = Some(LevelAnswer::Violated(contradiction));
                Search { anomalies, level, ..Search::default() }
            }
            Conclusion::Undecided => {
                let level = Some(LevelAnswer::UnknownSources);
                Search { anomalies, any_dependency: true, level, ..Search::default() }
            }
        };
    }
    Ok(case.findings(search))
}

/// Finds reads that differ from the previous access of their transaction to the key. That is an
/// anomaly whatever their sources are.
fn unrepeatable_reads(transactions: &Transactions<'_>) -> Anomalies {
    let mut anomalies = Anomalies::default();
    let all = 0..transactions.len() as u32;
    for place in all.filter(|place| transactions.outcome(*place) == Outcome::Ok) {
        let micros = transactions.micros(place);
        for (at, read) in micros.iter().enumerate().filter(|(_, of)| of.action == Action::Read) {
            let previous = micros[..at].iter().rfind(|other| other.key == read.key);
            if previous.is_some_and(|previous| previous.value != read.value) {
                let key = transactions.keys[read.key as usize];
                anomalies.record(Anomaly::Internal, key, read.value, &[place]);
            }
        }
    }
    anomalies
}

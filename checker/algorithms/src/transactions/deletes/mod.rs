//! Checks registers that transactions delete. A read of null then has several possible sources: the
//! initial state, and each delete of its key. The history is valid if some choice of sources is.
//!
//! Each delete writes a value of its own, a *tombstone*, so that a history with chosen sources is
//! one of unique writes. An anomaly that remains without the ambiguous reads is certain, and is
//! reported like any other. If there is none, `polygraph` usually finds an execution. Otherwise
//! `search.rs` tries all sources.

mod search;
mod sources;

use checker_base::history::Outcome;

use self::search::{Conclusion, conclude};
use self::sources::Sources;
use super::anomaly::Anomaly;
use super::budget::Budget;
use super::findings::Anomalies;
use super::micro::{Action, Transactions};
use super::polygraph::{self, Isolation};
use super::registers::Assumptions;
use super::versions::{DuplicateWrite, Versions};
use super::{Case, LevelResult, Search};

/// Checks transactions of which some delete.
pub(super) fn check(
    case: &Case<'_>,
    assumptions: Assumptions,
    budget: Budget,
) -> Result<Search, DuplicateWrite> {
    let sources = Sources::of(&case.transactions)?;

    // First check without the ambiguous reads. Any anomaly found that way is certain.
    let certain = Case { transactions: sources.without_ambiguous(), ..*case };
    let mut search = certain.decide(&Versions::of(&certain.transactions)?, assumptions, budget);
    sources.restore(&mut search, |place| place);
    if search.anomalies.iter().all(|found| found.anomaly != Anomaly::Internal) {
        search.anomalies.extend(unrepeatable_reads(&case.transactions).found);
    }

    // Without a violation so far, the verdict depends on the sources of the ambiguous reads.
    if sources.is_any_ambiguous() && case.violated(&search).next().is_none() {
        let is_plain = assumptions == Assumptions::default();
        let executed = if is_plain { execution(case, &sources, &search, budget) } else { None };
        let by_sources = || conclude(&sources, case.consistency, assumptions, budget);
        let mut anomalies = search.anomalies;
        search = match executed.unwrap_or_else(by_sources) {
            Conclusion::Holds(Search { order, commits, any_dependency, .. }) => {
                let level = Some(LevelResult::Holds);
                Search { anomalies, order, commits, any_dependency, level, ..Search::default() }
            }
            Conclusion::Violated(found, contradiction) => {
                anomalies.push(found);
                let level = Some(LevelResult::Violated(contradiction));
                Search { anomalies, level, ..Search::default() }
            }
            Conclusion::Unknown => {
                let level = Some(LevelResult::UnknownSources);
                Search { anomalies, any_dependency: true, level, ..Search::default() }
            }
        };
    }
    Ok(search)
}

/// Searches for an execution that proves the model.
fn execution(
    case: &Case<'_>,
    sources: &Sources<'_>,
    certain: &Search,
    budget: Budget,
) -> Option<Conclusion> {
    let models = case.sufficient_models(certain).into_iter();
    let isolations: Vec<_> = models.filter_map(Isolation::of).collect();
    let Sources { transactions, versions, tombstones, .. } = sources;
    let is_delete = |value| tombstones.contains(&value);
    let (order, any_dependency) =
        polygraph::find_order(transactions, versions, is_delete, &isolations, budget)?;
    Some(Conclusion::Holds(Search { order: Some(order), any_dependency, ..Search::default() }))
}

/// Finds reads that differ from the previous access of their transaction to the key. That is an
/// anomaly whatever their sources are.
fn unrepeatable_reads(transactions: &Transactions<'_>) -> Anomalies {
    let mut anomalies = Anomalies::default();
    // For each key, the transaction that accessed it last, and the value of that access.
    let mut last = vec![None; transactions.keys.len()];
    let all = 0..transactions.len() as u32;
    for place in all.filter(|place| transactions.outcome(*place) == Outcome::Ok) {
        for read in transactions.micros(place) {
            let previous = last[read.key as usize].replace((place, read.value));
            let differs = previous.is_some_and(|(of, value)| of == place && value != read.value);
            if read.action == Action::Read && differs {
                let key = transactions.keys[read.key as usize];
                anomalies.record(Anomaly::Internal, key, read.value, &[place]);
            }
        }
    }
    anomalies
}

//! Distinguishes phantoms from anomalies of items (Adya 1999). The rows that a scan returned are
//! reads of items. Its *gaps*, the keys that it did not find, are not: repeatable read lets others
//! insert there. So a history is checked with and without the gaps, and a cycle that needs them is
//! G2 and not G2-item.

use super::budget::Budget;
use super::consistency::Consistency::{self, *};
use super::versions::DuplicateWrite;
use super::{Anomaly, Assumptions, Case, FoundAnomaly, Order, Search, Shape};

/// Whether a model ignores gaps. Monotonic atomic view covers all effects of a transaction, inserts
/// included (Bailis et al. 2013), so repeatable read implies it only for items.
pub(super) fn allows_phantoms(model: Consistency) -> bool {
    RepeatableRead.is_at_least(model) && model != MonotonicAtomicView
}

/// Whether a check treats the gaps of scans as reads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Gaps {
    Kept,
    Dropped,
}

/// Checks transactions whose scans have gaps.
pub(super) fn check(
    case: &Case<'_>,
    assumptions: Assumptions,
    budget: Budget,
) -> Result<Search, DuplicateWrite> {
    let check = |gaps: Gaps, consistency, budget| {
        let all = &case.transactions;
        let transactions = all.select(&all.places(), |_, micro| {
            let is_kept = gaps == Gaps::Kept || !micro.is_gap;
            is_kept.then_some(micro.value)
        });
        Case { transactions, consistency }.check_reads(assumptions, budget)
    };

    if allows_phantoms(case.consistency) {
        let mut items = check(Gaps::Dropped, case.consistency, budget)?;
        // This only names the phantoms, and searches for no order.
        let whole = check(Gaps::Kept, ReadUncommitted, budget.at_most(case.quick_steps()))?;
        items.any_dependency |= whole.any_dependency;
        return Ok(with_phantoms(case, items, cycles(whole)));
    }

    // The model forbids phantoms, so the gaps count.
    let mut whole = case.check_reads(assumptions, budget)?;
    if whole.anomalies.is_empty() {
        return Ok(whole);
    }

    // Check again without the gaps, to learn which anomalies need them.
    let is_violated = case.violated(&whole).next().is_some();
    let model = if is_violated { case.consistency } else { ReadUncommitted };
    let items = check(Gaps::Dropped, model, budget)?;
    if case.violated(&items).next().is_some() {
        return Ok(with_phantoms(case, items, cycles(whole)));
    }
    whole.needs_gaps = true;
    let found = std::mem::replace(&mut whole.anomalies, items.anomalies);
    Ok(with_phantoms(case, whole, found))
}

/// Returns the cycles, which need no other result of their search to be explained.
fn cycles(mut search: Search) -> Vec<FoundAnomaly> {
    search.anomalies.retain(|it| matches!(it.anomaly, Anomaly::Cycle(..)) && !it.cycle.is_empty());
    search.anomalies
}

/// Adds to the anomalies of items those that were found only with the gaps.
fn with_phantoms(case: &Case<'_>, mut search: Search, mut found: Vec<FoundAnomaly>) -> Search {
    found.retain(|found| search.anomalies.iter().all(|item| item.anomaly != found.anomaly));
    // Several kinds share a name. The example of each is a violation if there is one.
    found.sort_by_key(|found| !found.anomaly.all_ruled_out().has(case.consistency));
    for found in found {
        let phantom = weakest_violated(found.anomaly, case.consistency).map(Anomaly::Contradiction);
        let anomaly = phantom.unwrap_or(found.anomaly);
        if search.anomalies.iter().all(|known| known.anomaly.name() != anomaly.name()) {
            search.phantoms.extend(phantom);
            search.anomalies.push(FoundAnomaly { anomaly, ..found });
        }
    }
    search
}

/// Returns the weakest model that forbids a kind of cycle even through a gap.
fn weakest_violated(anomaly: Anomaly, requested: Consistency) -> Option<Consistency> {
    let Anomaly::Cycle(shape, order) = anomaly else { return None };
    Some(match (shape, order) {
        (Shape::G0 | Shape::G1c, _) => return None,
        (_, Order::Process | Order::RealTime) => anomaly.rules_out()[0],
        (Shape::GSingle, _) if requested.is_at_least(ConsistentView) => ConsistentView,
        (Shape::GSingle, _) => ParallelSnapshotIsolation,
        (Shape::GNonadjacent, _) => SnapshotIsolation,
        (Shape::G2, _) => Serializable,
    })
}

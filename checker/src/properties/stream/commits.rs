//! Committed offsets: where a new consumer begins. One that is too high loses entries. A lower one
//! is permitted, because consumers then only get entries again.

use rustc_hash::FxHashMap;

use super::offset::Offset;
use crate::history::{History, Outcome, ValueId};
use crate::properties::findings::{Findings, violation};
use crate::text::{describe_interval, describe_process};

/// The kind of violation.
pub(super) const KIND: &str = "committed offset too high";

/// Finds committed offsets behind an entry that nobody had committed. `offsets_of` returns those of
/// the known entries of a key, in order.
pub(super) fn check<'a>(
    history: &History,
    offsets_of: impl Fn(ValueId) -> &'a [Offset],
    findings: &mut Findings,
) {
    let Some(committed) = history.function("committed") else { return };
    let commit = history.function("commit");
    let offset = |value: ValueId| Offset::of(history.values(), value);
    // By key: the commits of ever higher offsets, each with the event at which it began.
    let mut commits: FxHashMap<ValueId, Vec<(u32, Offset)>> = FxHashMap::default();
    for operation in history.operations() {
        let counts = Some(operation.function) == commit && operation.outcome != Outcome::Fail;
        let Some(offset) = offset(operation.value).filter(|_| counts) else { continue };
        let highest = commits.entry(operation.key).or_default();
        if highest.last().is_none_or(|(_, last)| *last < offset) {
            highest.push((operation.invoked, offset));
        }
    }
    for (place, operation) in history.operations().iter().enumerate() {
        let is_answer = operation.function == committed && operation.outcome == Outcome::Ok;
        let Some(offset) = offset(operation.value).filter(|_| is_answer) else { continue };
        let of_log = commits.get(&operation.key).map_or(&[][..], Vec::as_slice);
        let before = of_log.partition_point(|(begun, _)| *begun < operation.completed);
        let highest = of_log[..before].last().map(|(_, highest)| *highest);
        let known = offsets_of(operation.key);
        let next = known.get(known.partition_point(|entry| Some(*entry) <= highest));
        if let Some(skipped) = next.filter(|next| **next < offset) {
            findings.add(KIND, || {
                let view = history.view(place);
                let summary = format!(
                    "consumers begin at offset {offset}, and nobody had committed {skipped}"
                );
                let (process, interval) = (describe_process(view), describe_interval(view));
                violation(view, &summary, vec![format!("{process} got it, {interval}.")], vec![])
            });
        }
    }
}

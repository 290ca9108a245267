//! Finds the operations between two times.

use checker_base::history::{History, View};

/// Lists the operations that began and completed between two times.
pub fn completed_between(history: &History, from: u64, to: u64) -> impl Iterator<Item = View<'_>> {
    let operations = begun_between(history, from, to);
    operations.filter(move |operation| operation.completed_time().is_some_and(|end| end <= to))
}

/// Lists the operations that began between two times.
pub fn begun_between(history: &History, from: u64, to: u64) -> impl Iterator<Item = View<'_>> {
    let begun = begun_before(history, from)..begun_before(history, to);
    begun.map(|index| history.view(index))
}

/// Counts the operations that began before a time.
pub(crate) fn begun_before(history: &History, time: u64) -> usize {
    history.operations().partition_point(|it| history.time(it.invoked as usize) < time)
}

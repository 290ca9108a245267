//! Derives a linearization of a stack from the order in which its values were peeled.
//!
//! The value that was peeled first lies at the bottom. Every other value belongs wholly before or
//! after each of its operations: before an operation in gap `g` if and only if its own last
//! operation began by then. The next value splits the rest further, and so on. So each value is
//! inserted between two neighbours among the operations so far, and operations beyond a neighbour
//! move to its gap. Gaps never decrease along the order, so it is enough to remember how far each
//! gap has grown on both sides.
//!
//! Operations that found the stack empty split everything, so they come first. Values without a
//! critical interval can be pushed, peeked and popped within one gap, so they come last.

use std::collections::BTreeMap;

use super::peel::{Peeled, Placed};
use crate::linearizability::collections::elements::{Collection, NONE};

/// Returns the places of all operations on these values in a linearization. `empties` are the gaps
/// of the operations that found the stack empty.
pub(super) fn order(
    collection: &Collection<'_>,
    values: &[u32],
    peeled: &Peeled,
    empties: &[u32],
) -> Vec<u32> {
    let mut line = Line::default();
    let mut observations: Vec<_> = empties.iter().zip(&collection.empties).collect();
    observations.sort_unstable_by_key(|(gap, observation)| (**gap, observation.from));
    for (gap, observation) in observations {
        line.push_back(*gap, observation.place);
    }

    // Insert the peeled values, bottom first. Each has a push, its peeks and a pop.
    for (number, start) in &peeled.sequence {
        let element = &collection.elements[*number as usize];
        let end = start + 2 + collection.peeks_of(*number).len() as u32;
        let mut operations = peeled.operations[*start as usize..end as usize].to_vec();
        arrange(&mut operations);
        line.insert(element.last_begin().min(collection.events() as u32), &operations);
    }

    // Add each value without a critical interval within a single gap.
    for number in values {
        let element = &collection.elements[*number as usize];
        if element.added_by < element.last_begin() {
            continue;
        }
        let peeks = collection.peeks_of(*number).iter().map(|peek| peek.place);
        let all: Vec<u32> =
            [element.add].into_iter().chain(peeks).chain([element.remove]).collect();
        for place in all.iter().rev() {
            line.push_front(element.last_begin(), *place);
        }
    }
    line.into_order()
}

/// Sorts the operations of one value. If a peek comes before the push or after the pop, that
/// operation moves there.
fn arrange(operations: &mut [Placed]) {
    let gaps = || operations.iter().map(|operation| operation.gap);
    let first = gaps().min();
    let last = gaps().max();
    if let [add, peeks @ .., remove] = operations {
        add.gap = first.unwrap_or(add.gap);
        remove.gap = last.unwrap_or(remove.gap);
        peeks.sort_by_key(|peek| peek.gap);
    }
}

/// Operations by position, which is a gap and a number within the gap.
#[derive(Default)]
struct Line {
    /// The gap, the number within it, and the place of each operation.
    operations: Vec<(u32, i32, u32)>,
    /// For each used gap, its first number and the one after its last.
    gaps: BTreeMap<u32, (i32, i32)>,
}

impl Line {
    fn push_back(&mut self, gap: u32, place: u32) {
        let (_, after) = self.gaps.entry(gap).or_default();
        self.operations.push((gap, *after, place));
        *after += 1;
    }

    fn push_front(&mut self, gap: u32, place: u32) {
        let (first, _) = self.gaps.entry(gap).or_default();
        *first -= 1;
        self.operations.push((gap, *first, place));
    }

    /// Inserts the operations of a value between the neighbours of `end`, which is when its last
    /// operation began.
    fn insert(&mut self, end: u32, operations: &[Placed]) {
        let before = self.gaps.range(..end).next_back().map(|(gap, _)| *gap);
        let after = self.gaps.range(end..).next().map(|(gap, _)| *gap);
        let is_after = |operation: &&Placed| after.is_some_and(|after| operation.gap >= after);
        let later_count = operations.iter().filter(is_after).count();
        let (earlier, later) = operations.split_at(operations.len() - later_count);
        for operation in earlier {
            let gap = before.map_or(operation.gap, |before| operation.gap.max(before));
            self.push_back(gap, operation.place);
        }
        for operation in later.iter().rev() {
            self.push_front(after.unwrap_or(operation.gap), operation.place);
        }
    }

    fn into_order(mut self) -> Vec<u32> {
        self.operations.sort_unstable();
        let places = self.operations.into_iter().map(|(_, _, place)| place);
        places.filter(|place| *place != NONE).collect()
    }
}

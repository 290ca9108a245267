//! Checks the operations that found a collection empty. Such a result is possible if the operation
//! has a gap that no element's critical interval covers. Each element can then be placed wholly
//! before or after that gap, in any kind of collection.

use super::elements::{Element, NONE, Observation};

/// For each gap, the first gap from there on in which the collection may have been empty.
pub(super) struct EmptyGaps {
    next_free: Vec<u32>,
}

impl EmptyGaps {
    /// Computes the gaps from the elements.
    pub(super) fn of(elements: &[Element], events: usize) -> Self {
        let mut change = vec![0_i32; events + 1];
        for element in elements {
            let from = element.added_by;
            let to = element.last_begin().min(events as u32);
            if from < to {
                change[from as usize] += 1;
                change[to as usize] -= 1;
            }
        }
        let mut inside = 0;
        let mut next_free: Vec<u32> = Vec::with_capacity(events + 1);
        for (gap, change) in change.iter().enumerate() {
            inside += change;
            next_free.push(if inside == 0 { gap as u32 } else { NONE });
        }
        let mut next = NONE;
        for gap in next_free.iter_mut().rev() {
            next = next.min(*gap);
            if *gap == NONE {
                *gap = next;
            } else {
                next = *gap;
            }
        }
        Self { next_free }
    }

    /// Returns the first possible gap of each operation, or the first operation without one.
    pub(super) fn place(&self, empties: &[Observation]) -> Result<Vec<u32>, Observation> {
        let place = |observation: &Observation| {
            let gap = self.next_free[observation.from as usize];
            if gap < observation.by { Ok(gap) } else { Err(*observation) }
        };
        empties.iter().map(place).collect()
    }
}

/// Finds a few elements whose critical intervals together cover an operation.
pub(super) fn cover(elements: &[Element], observation: Observation) -> Vec<u32> {
    let overlaps = |element: &Element| {
        element.added_by < observation.by
            && element.last_begin() > observation.from.max(element.added_by)
    };
    let numbers = 0..elements.len() as u32;
    let near: Vec<u32> = numbers.filter(|number| overlaps(&elements[*number as usize])).collect();
    let mut chosen = Vec::new();
    let mut gap = observation.from;
    while gap < observation.by {
        let begun = near.iter().filter(|number| elements[**number as usize].added_by <= gap);
        let Some(best) = begun.max_by_key(|number| elements[**number as usize].last_begin()) else {
            break;
        };
        let end = elements[*best as usize].last_begin();
        if end <= gap {
            break; // There is a free gap after all.
        }
        chosen.push(*best);
        gap = end;
    }
    chosen
}

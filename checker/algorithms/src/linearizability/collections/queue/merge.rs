//! Derives a linearization of a queue from the order of its values.
//!
//! The adds follow the order of the values, and so do the operations that returned them. Both lists
//! respect real time, and they are merged. An operation may come next if no other remaining one had
//! completed before it began. By the lemma that interval orders are 2+2-free, the head of one of
//! the two lists always qualifies.
//!
//! An operation that found the queue empty takes effect in a gap outside all critical intervals.
//! Each value belongs wholly before or after it, so the parts between are merged separately.

use checker_base::history::NEVER;

use crate::linearizability::collections::elements::{Collection, Element};

/// Returns the places of all operations in a linearization. `values` is the order of the elements,
/// and `gaps` has the gap of each operation that found the queue empty.
pub(super) fn order(
    collection: &Collection<'_>,
    elements: &[Element],
    values: &[u32],
    gaps: &[u32],
) -> Vec<u32> {
    let mut empties: Vec<(u32, u32)> = gaps
        .iter()
        .zip(&collection.empties)
        .map(|(gap, observation)| (*gap, observation.place))
        .collect();
    empties.sort_unstable();

    // A value belongs to part `n` if it follows `n` of these operations. The sort is stable, so
    // each part keeps the order of its values.
    let part_of = |number: &u32| {
        let end = elements[*number as usize].last_begin();
        empties.partition_point(|(gap, _)| *gap < end)
    };
    let mut values = values.to_vec();
    if !empties.is_empty() {
        values.sort_by_cached_key(part_of);
    }

    let mut order = Vec::new();
    let mut rest = &values[..];
    for (before, (_, place)) in empties.iter().enumerate() {
        let part_len = rest.partition_point(|number| part_of(number) <= before);
        let (part, after) = rest.split_at(part_len);
        append(collection, elements, part, &mut order);
        order.push(*place);
        rest = after;
    }
    append(collection, elements, rest, &mut order);
    order
}

/// An operation in one of the two lists.
struct Step {
    place: u32,
    from: u32,
    by: u32,
    /// The index of its value in the order.
    rank: usize,
}

/// Merges the operations on consecutive values.
fn append(collection: &Collection<'_>, elements: &[Element], values: &[u32], order: &mut Vec<u32>) {
    let mut adds = Vec::with_capacity(values.len());
    let mut fronts = Vec::new();
    for (rank, number) in values.iter().enumerate() {
        let element = &elements[*number as usize];
        let from = element.added_from;
        let by = element.added_by;
        adds.push(Step { place: element.add, from, by, rank });
        let peeks = collection.peeks_of(*number).iter();
        fronts.extend(peeks.map(|peek| Step {
            place: peek.place,
            from: peek.from,
            by: peek.by,
            rank,
        }));
        if !element.is_left() {
            let from = element.removed_from;
            let by = element.removed_by;
            fronts.push(Step { place: element.remove, from, by, rank });
        }
    }

    // The head of a list may go if it began before every remaining operation of the other list
    // completed. A peek or remove must also wait for the add of its value.
    let add_ends = least_ends(&adds);
    let front_ends = least_ends(&fronts);
    let mut added = 0;
    let mut front = 0;
    while added < adds.len() || front < fronts.len() {
        let may_add = adds.get(added).is_some_and(|add| add.from < front_ends[front]);
        let may_front =
            fronts.get(front).is_some_and(|step| step.rank < added && step.from < add_ends[added]);
        assert!(may_add || may_front, "one of two heads can always go");
        if may_add {
            order.push(adds[added].place);
            added += 1;
        } else {
            order.push(fronts[front].place);
            front += 1;
        }
    }
}

/// Returns the smallest completion of each suffix.
fn least_ends(steps: &[Step]) -> Vec<u32> {
    let mut ends = vec![NEVER; steps.len() + 1];
    for (place, step) in steps.iter().enumerate().rev() {
        ends[place] = step.by.min(ends[place + 1]);
    }
    ends
}

//! Verifies that the transactions that write behave as in a serial order, and that each of the
//! others fits in such an order too, given one order of the versions (PL-3U; Adya 1999).

use std::collections::HashMap;

use checker_base::history::ValueId;

use super::commit_orders::{Member, may_follow, window};

/// The readers that some serial order explains, for each order of the versions.
type Explained = HashMap<Vec<(ValueId, usize)>, Vec<bool>>;

/// Whether there is an order of the versions for which every transaction that only reads fits in a
/// serial order of the updates.
///
/// Returns nothing if that takes too many steps.
pub(super) fn are_serializable(members: &[Member], steps_left: &mut u64) -> Option<bool> {
    let mut explained = Explained::new();
    try_all(members, &mut vec![], &mut explained, steps_left)?;
    Some(explained.values().any(|fits| fits.iter().all(|fits| *fits)))
}

fn try_all(
    members: &[Member],
    order: &mut Vec<usize>,
    explained: &mut Explained,
    steps_left: &mut u64,
) -> Option<()> {
    *steps_left = steps_left.checked_sub(members.len() as u64)?;
    let updates = members.iter().filter(|member| member.is_update()).count();
    if order.len() == updates {
        let known = explained.entry(versions(members, order));
        let known = known.or_insert_with(|| vec![false; members.len()]);
        for (member, known) in members.iter().zip(known) {
            *known |= member.is_update() || has_place(members, order, member);
        }
        return Some(());
    }
    for next in 0..members.len() {
        let is_next = members[next].is_update() && !order.contains(&next);
        if is_next && may_follow(members, order, next) && reads_newest(members, order, next) {
            order.push(next);
            try_all(members, order, explained, steps_left)?;
            order.pop();
        }
    }
    Some(())
}

/// Returns the writers of every key in order.
fn versions(members: &[Member], order: &[usize]) -> Vec<(ValueId, usize)> {
    let of = |member: &usize| {
        let member = *member;
        members[member].keys().map(move |key| (key, member))
    };
    let mut versions: Vec<_> = order.iter().flat_map(of).collect();
    versions.sort_by_key(|(key, _)| *key);
    versions
}

/// Whether an update reads the newest versions after these.
fn reads_newest(members: &[Member], order: &[usize], next: usize) -> bool {
    members[next].reads.iter().all(|read| window(members, order, read).1 == order.len())
}

/// Whether there is a moment at which a transaction can have read everything.
fn has_place(members: &[Member], order: &[usize], member: &Member) -> bool {
    let windows: Vec<_> = member.reads.iter().map(|read| window(members, order, read)).collect();
    (0..=order.len()).any(|at| windows.iter().all(|(first, last)| (*first..=*last).contains(&at)))
}

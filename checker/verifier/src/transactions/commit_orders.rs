//! Tries every order in which a few transactions can have committed. A commit order also orders the
//! versions of each key. Each isolation level says which writes a transaction may miss in it.

use checker_base::history::ValueId;

use super::facts::{Facts, Step, Transaction};

/// The list position of an element that no read shows. It follows all others.
const UNREAD: usize = usize::MAX;
/// A limit on step indexes that includes every step of a transaction.
const ALL_STEPS: usize = usize::MAX;

/// A read of a version that another transaction of the core wrote, or of the initial one.
pub(super) struct Read {
    /// The index of the step in its transaction.
    at: usize,
    key: ValueId,
    /// The member that wrote the version, or `None` for the initial state.
    source: Option<usize>,
    /// For a read of null: the members that delete the key, and so are possible sources too.
    deleters: Vec<usize>,
}

/// The last write of a transaction to a key.
struct Write {
    /// The index of the step in its transaction.
    at: usize,
    key: ValueId,
    /// Its position in the list, or [`UNREAD`]. `None` for an element that was appended twice.
    position: Option<usize>,
}

/// A transaction of the core.
pub(super) struct Member {
    pub(super) reads: Vec<Read>,
    writes: Vec<Write>,
    /// The members that the same process ran before, if the level guarantees their order.
    earlier: Vec<usize>,
}

impl Member {
    fn write(&self, key: ValueId) -> Option<&Write> {
        self.writes.iter().find(|write| write.key == key)
    }

    pub(super) fn is_update(&self) -> bool {
        !self.writes.is_empty()
    }

    /// Returns the keys that it writes.
    pub(super) fn keys(&self) -> impl Iterator<Item = ValueId> {
        self.writes.iter().map(|write| write.key)
    }
}

/// Reads the transactions of a core. `absent` are those that are assumed not to have happened.
/// `sessions` says whether the level guarantees the order of each process.
pub(super) fn members(facts: &Facts, core: &[u32], absent: &[u32], sessions: bool) -> Vec<Member> {
    let mut members: Vec<_> =
        core.iter().map(|place| member(facts, core, absent, *place)).collect();
    if !sessions {
        return members;
    }

    let transaction = |place: u32| &facts.transactions[place as usize];
    for (member, place) in members.iter_mut().zip(core) {
        let last = transaction(*place);
        let is_earlier =
            |first: &Transaction| first.process == last.process && first.invoked < last.invoked;
        let all = 0..core.len();
        member.earlier = all.filter(|at| is_earlier(transaction(core[*at]))).collect();
    }
    members
}

/// Reads one transaction of a core, without the reads whose source may be outside the core.
fn member(facts: &Facts, core: &[u32], absent: &[u32], place: u32) -> Member {
    let transaction = &facts.transactions[place as usize];
    let mut member = Member { reads: vec![], writes: vec![], earlier: vec![] };
    let mut own_writes: Vec<(ValueId, ValueId)> = Vec::new();
    for (at, step) in transaction.steps.iter().enumerate() {
        let (key, value) = match step {
            Step::Write((key, value)) => {
                own_writes.push((*key, *value));
                let version = (*key, *value);
                let position =
                    facts.writer(version).map(|_| facts.position(version).unwrap_or(UNREAD));
                member.writes.retain(|write| write.key != *key);
                member.writes.push(Write { at, key: *key, position });
                continue;
            }
            Step::Read((key, value)) => {
                let last = own_writes.iter().rfind(|(of, _)| of == key);
                let reads_own_write = last.is_some_and(|(_, last)| last == value);
                if reads_own_write {
                    continue;
                }
                (*key, *value)
            }
            Step::ReadList(key, list) => {
                let of_key = own_writes.iter().filter(|(of, _)| of == key);
                let appended: Vec<_> = of_key.map(|(_, value)| *value).collect();
                let others = list.strip_suffix(&appended[..]).unwrap_or(list);
                (*key, others.last().copied().unwrap_or(ValueId::NIL))
            }
        };

        // Null comes from the initial state or from a delete. The read counts only if the core has
        // every delete that it may have seen.
        if value == ValueId::NIL {
            let others = facts.deleters(key).iter();
            let others = others.filter(|other| **other != place && !absent.contains(other));
            let deleters = others.map(|other| core.iter().position(|member| member == other));
            let deleters: Option<Vec<_>> = deleters.collect();
            if let Some(deleters) = deleters {
                member.reads.push(Read { at, key, source: None, deleters });
            }
            continue;
        }
        let writer = facts.writer((key, value)).filter(|writer| *writer != place);
        let source = writer.and_then(|writer| core.iter().position(|other| *other == writer));
        if source.is_some() {
            member.reads.push(Read { at, key, source, deleters: vec![] });
        }
    }
    member
}

/// Gives the reads of null their next combination of sources, like the digits of a counter. Returns
/// whether there is one.
pub(super) fn next_sources(members: &mut [Member]) -> bool {
    let reads = members.iter_mut().flat_map(|member| &mut member.reads);
    for read in reads.filter(|read| !read.deleters.is_empty()) {
        let current = read.deleters.iter().rposition(|deleter| Some(*deleter) == read.source);
        read.source = read.deleters.get(current.map_or(0, |at| at + 1)).copied();
        if read.source.is_some() {
            return true;
        }
    }
    false
}

/// Whether a level allows one of the orders that begin like this one. Returns nothing if that takes
/// too many steps.
pub(super) fn has_order(
    level: &str,
    members: &[Member],
    order: &mut Vec<usize>,
    steps_left: &mut u64,
) -> Option<bool> {
    if order.len() == members.len() {
        return Some(true);
    }
    for next in 0..members.len() {
        if order.contains(&next) || !may_follow(members, order, next) {
            continue;
        }
        *steps_left = steps_left.checked_sub(members.len() as u64)?;
        order.push(next);
        let found = fits(level, members, order) && has_order(level, members, order, steps_left)?;
        order.pop();
        if found {
            return Some(true);
        }
    }
    Some(false)
}

/// Whether a transaction can commit after these: they wrote all that it read, and nothing that
/// comes later in a list. The earlier ones of its process are among them.
pub(super) fn may_follow(members: &[Member], order: &[usize], next: usize) -> bool {
    let Member { reads, writes, earlier } = &members[next];
    let has_source = |read: &Read| read.source.is_none_or(|source| order.contains(&source));
    let fits_list = |write: &Write| {
        let Some(position) = write.position.filter(|position| *position != UNREAD) else {
            return true;
        };
        let mut before = order.iter().filter_map(|other| members[*other].write(write.key));
        before.all(|other| other.position < Some(position))
    };
    reads.iter().all(has_source)
        && earlier.iter().all(|earlier| order.contains(earlier))
        && writes.iter().all(fits_list)
}

/// Whether the search of commit orders supports an isolation level.
pub(super) fn is_defined(level: &str) -> bool {
    matches!(
        level,
        "read-committed"
            | "monotonic-view"
            | "monotonic-snapshot-read"
            | "cursor-stability"
            | "consistent-view"
            | "forward-consistent-view"
            | "monotonic-atomic-view"
            | "read-atomic"
            | "update-atomic"
            | "causal-cerone"
            | "prefix"
            | "parallel-snapshot-isolation"
            | "repeatable-read"
            | "update-serializable"
    )
}

/// Whether a level allows what the last transaction of an order read. Later ones don't matter.
fn fits(level: &str, members: &[Member], order: &[usize]) -> bool {
    let last = order.len() - 1;
    match level {
        "prefix" | "monotonic-snapshot-read" => has_snapshots(level, members, order, last),
        _ => sees_what_it_must(level, members, order, last),
    }
}

/// Returns the fewest and the most commits of `order` that can precede a read. The read follows the
/// commit of its source, and precedes the next commit that overwrites its key.
pub(super) fn window(members: &[Member], order: &[usize], read: &Read) -> (usize, usize) {
    let source = read.source.and_then(|source| order.iter().position(|other| *other == source));
    let first = source.map_or(0, |source| source + 1);
    let overwrites = |member: &usize| members[*member].write(read.key).is_some();
    let last = order[first..].iter().position(overwrites).map_or(order.len(), |at| first + at);
    (first, last)
}

/// Whether the reads of a transaction come from snapshots that do not go back. Above monotonic
/// snapshot reads there is only one snapshot.
fn has_snapshots(level: &str, members: &[Member], order: &[usize], at: usize) -> bool {
    let member = &members[order[at]];
    let windows = member.reads.iter().map(|read| window(members, order, read));
    let windows: Vec<_> = windows.map(|(first, last)| (first, last.min(at))).collect();
    let must_see = |other: &usize| member.earlier.contains(other);
    let mut now = order[..at].iter().rposition(must_see).map_or(0, |last| last + 1);
    if level != "monotonic-snapshot-read" {
        now = windows.iter().map(|(first, _)| *first).fold(now, usize::max);
        return windows.iter().all(|(_, last)| now <= *last);
    }
    windows.iter().all(|(first, last)| {
        now = now.max(*first);
        now <= *last
    })
}

/// Whether a transaction missed no write that the level makes it see.
fn sees_what_it_must(level: &str, members: &[Member], order: &[usize], at: usize) -> bool {
    members[order[at]].reads.iter().all(|read| {
        let (first, _) = window(members, order, read);
        (first..at).all(|other| {
            members[order[other]].write(read.key).is_none()
                || !must_see(level, members, order, at, read, other)
        })
    })
}

/// Whether the transaction at position `at` of the order must see the one at `other` in `read`.
fn must_see(
    level: &str,
    members: &[Member],
    order: &[usize],
    at: usize,
    read: &Read,
    other: usize,
) -> bool {
    // Each relation says whether the transaction at position `b` depends on the one at `a`,
    // counting only its steps up to the index `until`.
    let reads = |a: usize, b: usize, until: usize| {
        let member = &members[order[b]];
        let mut reads = member.reads.iter().filter(|read| read.at <= until);
        member.earlier.contains(&order[a]) || reads.any(|read| read.source == Some(order[a]))
    };
    let overwrites = |a: usize, b: usize, until: usize| {
        let mut writes = members[order[b]].writes.iter().filter(|write| write.at <= until);
        writes.any(|write| members[order[a]].write(write.key).is_some())
    };
    let depends = |a: usize, b: usize, until: usize| reads(a, b, until) || overwrites(a, b, until);

    match level {
        "read-committed" => false,
        "monotonic-atomic-view" => reads(other, at, read.at),
        "read-atomic" => reads(other, at, ALL_STEPS),
        "update-atomic" => depends(other, at, ALL_STEPS),
        "cursor-stability" => members[order[at]].write(read.key).is_some(),
        "causal-cerone" => leads(other, at, ALL_STEPS, &reads),
        "monotonic-view" => leads(other, at, read.at, &depends),
        "repeatable-read" => true,
        _ => leads(other, at, ALL_STEPS, &depends),
    }
}

/// Whether a chain of `step` relations leads from position `from` to `to`. In the transaction at
/// `to`, only the steps up to the index `until` count.
fn leads(from: usize, to: usize, until: usize, step: &dyn Fn(usize, usize, usize) -> bool) -> bool {
    let mut reached = vec![from];
    for next in from + 1..=to {
        let until = if next == to { until } else { ALL_STEPS };
        if reached.iter().any(|at| step(*at, next, until)) {
            reached.push(next);
        }
    }
    reached.contains(&to)
}

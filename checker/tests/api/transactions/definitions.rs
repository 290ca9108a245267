//! The definitions of the levels below serializability, applied to every order in which a few
//! transactions can have committed. It knows nothing of dependency cycles.

use std::collections::HashMap;

use checker::models::Model;
use checker::transactions::Consistency::{self, *};

/// The number of keys.
pub(super) const KEYS: usize = 3;

/// The levels that are defined here.
pub(super) const LEVELS: [Consistency; 23] = [
    ReadCommitted,
    MonotonicAtomicView,
    MonotonicView,
    MonotonicSnapshotRead,
    CursorStability,
    ConsistentView,
    ForwardConsistentView,
    ReadAtomic,
    UpdateAtomic,
    CausalCerone,
    Prefix,
    ParallelSnapshotIsolation,
    SnapshotIsolation,
    RepeatableRead,
    UpdateSerializable,
    StrongSessionReadCommitted,
    StrongSessionReadAtomic,
    StrongSessionCausal,
    StrongSessionPrefix,
    StrongSessionParallelSnapshotIsolation,
    StrongSessionSnapshotIsolation,
    StrongReadCommitted,
    StrongSnapshotIsolation,
];

/// A step of a transaction. Registers are read as lists of one element at most.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Step {
    Write { key: usize, value: u64 },
    Read { key: usize, seen: Vec<u64> },
}

#[derive(Clone, Debug)]
pub(super) struct Transaction {
    pub(super) steps: Vec<Step>,
    pub(super) outcome: &'static str,
    pub(super) process: u64,
    /// The moments of its invocation and its completion.
    pub(super) invoked: u64,
    pub(super) completed: u64,
}

impl Transaction {
    /// Returns what it leaves behind in a key.
    fn version(&self, model: Model, key: usize) -> Vec<u64> {
        let to_key = |step: &Step| match step {
            Step::Write { key: of, value } if *of == key => Some(*value),
            _ => None,
        };
        let all: Vec<_> = self.steps.iter().filter_map(to_key).collect();
        let kept = if model == Model::ListAppend { 0 } else { all.len().saturating_sub(1) };
        all[kept..].to_vec()
    }
}

/// A read of what other transactions wrote.
struct Read {
    at: usize,
    key: usize,
    /// The writers whose versions it shows, in order.
    writers: Vec<usize>,
}

/// A transaction as others can see it.
#[derive(Default)]
struct Member {
    is_ok: bool,
    is_failed: bool,
    process: u64,
    invoked: u64,
    completed: u64,
    reads: Vec<Read>,
    /// The last write to each key.
    last_write: [Option<usize>; KEYS],
    /// Whether it agrees with its own reads and writes.
    agrees: bool,
}

/// Whether a time-order guarantee puts one transaction before another.
type IsBefore = fn(&Member, &Member) -> bool;

fn in_process(first: &Member, second: &Member) -> bool {
    first.process == second.process && first.invoked < second.invoked
}

fn in_time(first: &Member, second: &Member) -> bool {
    first.is_ok && first.completed < second.invoked
}

/// Returns for each level whether some order fits.
pub(super) fn evaluate(model: Model, transactions: &[Transaction]) -> [bool; LEVELS.len()] {
    let members: Option<Vec<_>> =
        (0..transactions.len()).map(|place| member(model, transactions, place)).collect();
    let Some(members) = members else { return [false; LEVELS.len()] };
    let is_list = model == Model::ListAppend;
    let mut oracle =
        Oracle { members, is_list, holds: [false; LEVELS.len()], explained: HashMap::new() };
    oracle.extend(&mut vec![]);
    oracle.extend_updates(&mut vec![]);
    let fits = oracle.explained.values().any(|explained| *explained == oracle.readers());
    oracle.set(UpdateSerializable, fits);
    oracle.holds
}

/// Returns a transaction as others can see it. Returns nothing if it read what no transaction left
/// behind, or missed its own last write: no level allows that.
fn member(model: Model, transactions: &[Transaction], place: usize) -> Option<Member> {
    let transaction = &transactions[place];
    let mut member = Member {
        is_ok: transaction.outcome == "ok",
        is_failed: transaction.outcome == "fail",
        process: transaction.process,
        invoked: transaction.invoked,
        completed: transaction.completed,
        agrees: true,
        ..Member::default()
    };
    let mut own: [Vec<u64>; KEYS] = Default::default();
    // What the transaction must read if nothing changes under it.
    let mut expected: [Option<Vec<u64>>; KEYS] = Default::default();
    for (at, step) in transaction.steps.iter().enumerate() {
        let (key, seen) = match step {
            Step::Write { key, value } => {
                own[*key].push(*value);
                member.last_write[*key] = Some(at);
                match &mut expected[*key] {
                    Some(list) if model == Model::ListAppend => list.push(*value),
                    _ if model == Model::ListAppend => {}
                    register => *register = Some(vec![*value]),
                }
                continue;
            }
            Step::Read { key, seen } => (*key, seen),
        };
        if !member.is_ok {
            continue;
        }
        member.agrees &= expected[key].get_or_insert_with(|| seen.clone()) == seen;
        let others = match (model, own[key].last()) {
            (Model::ListAppend, _) => seen.strip_suffix(&own[key][..])?,
            (_, None) => seen,
            // Its own writes reveal nothing about others.
            (_, last) if seen.last() == last => continue,
            _ => return None,
        };
        let writers = writers(model, transactions, place, key, others)?;
        member.reads.push(Read { at, key, writers });
    }
    Some(member)
}

/// Splits a value that was read into the versions of its writers.
fn writers(
    model: Model,
    transactions: &[Transaction],
    reader: usize,
    key: usize,
    mut seen: &[u64],
) -> Option<Vec<usize>> {
    let mut writers = Vec::new();
    while !seen.is_empty() {
        let writer = (0..transactions.len()).find(|place| {
            let version = transactions[*place].version(model, key);
            *place != reader && !version.is_empty() && seen.starts_with(&version)
        })?;
        seen = &seen[transactions[writer].version(model, key).len()..];
        writers.push(writer);
    }
    writers.iter().all(|place| transactions[*place].outcome != "fail").then_some(writers)
}

struct Oracle {
    members: Vec<Member>,
    is_list: bool,
    holds: [bool; LEVELS.len()],
    /// For each order of the versions, the transactions without writes that fit in some serial
    /// order of the others.
    explained: HashMap<Vec<(usize, usize)>, u32>,
}

impl Oracle {
    fn set(&mut self, level: Consistency, holds: bool) {
        self.holds[LEVELS.iter().position(|known| *known == level).unwrap()] |= holds;
    }

    fn is_reader(&self, place: usize) -> bool {
        let member = &self.members[place];
        member.is_ok && member.last_write.iter().all(Option::is_none)
    }

    /// Returns the set of transactions that only read.
    fn readers(&self) -> u32 {
        (0..self.members.len())
            .filter(|place| self.is_reader(*place))
            .fold(0, |all, at| all | 1 << at)
    }

    /// Returns the number of commits after which the state first shows what was read, and the
    /// number after which it last does.
    fn window(&self, order: &[usize], read: &Read) -> Option<(usize, usize)> {
        let writes = |at: &usize| self.members[order[*at]].last_write[read.key].is_some();
        let mut versions = (0..order.len()).filter(writes);
        let first = match read.writers.last() {
            None => 0,
            Some(last) if self.is_list => {
                let shown = read
                    .writers
                    .iter()
                    .all(|writer| versions.next().is_some_and(|at| order[at] == *writer));
                shown.then(|| order.iter().position(|place| place == last))?? + 1
            }
            Some(last) => versions.find(|at| order[*at] == *last)? + 1,
        };
        Some((first, versions.next().unwrap_or(order.len())))
    }

    /// Tries every order in which each transaction follows those from which it read.
    fn extend(&mut self, order: &mut Vec<usize>) {
        let all = 0..self.members.len();
        if all.clone().all(|place| !self.members[place].is_ok || order.contains(&place)) {
            self.check_order(order);
        }
        for place in all {
            let member = &self.members[place];
            let has_read = member.reads.iter().all(|read| self.window(order, read).is_some());
            if !order.contains(&place) && !member.is_failed && has_read {
                order.push(place);
                self.extend(order);
                order.pop();
            }
        }
    }

    fn check_order(&mut self, order: &[usize]) {
        let agrees = order.iter().all(|place| self.members[*place].agrees);
        let plain = Commits::of(self, order, |_, _| false);
        let mut fits = vec![
            (ReadCommitted, true),
            (MonotonicAtomicView, plain.newest(|_, read| read.read_from)),
            (MonotonicView, plain.newest(|_, read| read.depends)),
            (MonotonicSnapshotRead, plain.have_snapshots_that_never_go_back()),
            (
                CursorStability,
                plain.newest(|commit, read| if commit.writes[read.key] { ALL } else { 0 }),
            ),
            (ConsistentView, plain.newest(|commit, _| commit.depends)),
            (ForwardConsistentView, plain.newest(|commit, _| commit.depends)),
            (RepeatableRead, plain.newest(|_, _| ALL)),
            (UpdateAtomic, agrees && plain.newest(|commit, _| commit.read_from | commit.overwrote)),
        ];
        fits.extend(plain.atomic_levels().map(|(level, _, holds)| (level, agrees && holds)));
        if self.keeps(order, in_process) {
            let sessions = Commits::of(self, order, in_process);
            fits.push((StrongSessionReadCommitted, true));
            fits.extend(sessions.atomic_levels().map(|(_, level, holds)| (level, agrees && holds)));
        }
        if self.keeps(order, in_time) {
            let [.., (.., snapshots)] = Commits::of(self, order, in_time).atomic_levels();
            fits.push((StrongReadCommitted, true));
            fits.push((StrongSnapshotIsolation, agrees && snapshots));
        }
        fits.into_iter().for_each(|(level, holds)| self.set(level, holds));
    }

    /// Whether an order satisfies a time-order guarantee.
    fn keeps(&self, order: &[usize], is_before: IsBefore) -> bool {
        let member = |at: usize| &self.members[order[at]];
        let mut pairs = (0..order.len()).flat_map(|b| (0..b).map(move |a| (a, b)));
        !pairs.any(|(a, b)| is_before(member(b), member(a)))
    }

    /// Tries every serial order of the transactions that write, and notes which of the others fit.
    fn extend_updates(&mut self, order: &mut Vec<usize>) {
        let all = 0..self.members.len();
        let must = |place: &usize| self.members[*place].is_ok && !self.is_reader(*place);
        if all.clone().filter(must).all(|place| order.contains(&place)) {
            let explained =
                all.clone().filter(|place| self.is_reader(*place) && self.has_place(order, *place));
            let explained = explained.fold(0, |all, reader| all | 1 << reader);
            let mut versions = Vec::new();
            #[expect(clippy::needless_range_loop, reason = "it indexes the writes of each member")]
            for key in 0..KEYS {
                let writers =
                    order.iter().filter(|at| self.members[**at].last_write[key].is_some());
                versions.extend(writers.map(|place| (key, *place)));
            }
            *self.explained.entry(versions).or_default() |= explained;
        }
        for place in all {
            let member = &self.members[place];
            let is_newest = |read: &Read| {
                self.window(order, read).is_some_and(|window| window.1 == order.len())
            };
            let fits = !member.is_failed && member.reads.iter().all(is_newest);
            if fits && !order.contains(&place) && !self.is_reader(place) {
                order.push(place);
                self.extend_updates(order);
                order.pop();
            }
        }
    }

    /// Whether there is a moment at which a transaction can have read everything.
    fn has_place(&self, order: &[usize], place: usize) -> bool {
        let windows = self.members[place].reads.iter().map(|read| self.window(order, read));
        let windows: Option<Vec<_>> = windows.collect();
        let fits = |at: usize, windows: &[(usize, usize)]| {
            windows.iter().all(|(first, last)| (*first..=*last).contains(&at))
        };
        windows.is_some_and(|windows| (0..=order.len()).any(|at| fits(at, &windows)))
    }
}

/// The set of all commits.
const ALL: u32 = u32::MAX;

/// A read in one order of the commits. Sets of commits are bits.
struct Seen {
    key: usize,
    window: (usize, usize),
    /// The later writers of the key that committed before the reader.
    missed: u32,
    /// From which the transaction had read so far, and on which it depended.
    read_from: u32,
    depends: u32,
}

/// A transaction in one order of the commits.
struct Commit {
    writes: [bool; KEYS],
    reads: Vec<Seen>,
    read_from: u32,
    overwrote: u32,
    causes: u32,
    depends: u32,
    earlier: u32,
}

struct Commits(Vec<Commit>);

impl Commits {
    fn of(oracle: &Oracle, order: &[usize], is_before: IsBefore) -> Self {
        let mut commits: Vec<Commit> = Vec::new();
        for (at, place) in order.iter().enumerate() {
            let member = &oracle.members[*place];
            let set = |is_in: &dyn Fn(usize) -> bool| {
                (0..at).filter(|other| is_in(*other)).fold(0, |all, other| all | 1 << other)
            };
            let writers = |key: usize| set(&|other| commits[other].writes[key]);
            let earlier = set(&|other| is_before(&oracle.members[order[other]], member));
            let closed = |direct: u32, next: &dyn Fn(&Commit) -> u32| {
                let members = (0..at).filter(|other| direct >> other & 1 == 1);
                members.fold(direct, |all, other| all | next(&commits[other]))
            };
            let overwrote = |until: usize| {
                let keys =
                    (0..KEYS).filter(|key| member.last_write[*key].is_some_and(|w| w < until));
                keys.fold(0, |all, key| all | writers(key))
            };
            let mut read_from = earlier;
            let mut reads = Vec::new();
            for read in &member.reads {
                let window = oracle.window(&order[..at], read).unwrap();
                read_from |= if window.0 == 0 { 0 } else { 1 << (window.0 - 1) };
                let missed = writers(read.key) & !((1 << window.0) - 1);
                let depends = closed(read_from | overwrote(read.at), &|commit| commit.depends);
                reads.push(Seen { key: read.key, window, missed, read_from, depends });
            }
            let commit = Commit {
                writes: member.last_write.map(|write| write.is_some()),
                reads,
                read_from,
                overwrote: overwrote(usize::MAX),
                causes: closed(read_from, &|commit| commit.causes),
                depends: closed(read_from | overwrote(usize::MAX), &|commit| commit.depends),
                earlier,
            };
            commits.push(commit);
        }
        Self(commits)
    }

    /// Whether every read returned the newest of the versions that the transaction had to see.
    fn newest(&self, visible: impl Fn(&Commit, &Seen) -> u32) -> bool {
        let fits = |commit: &Commit| {
            commit.reads.iter().all(|read| read.missed & visible(commit, read) == 0)
        };
        self.0.iter().all(fits)
    }

    /// The levels that also exist with sessions, and whether the order fits.
    fn atomic_levels(&self) -> [(Consistency, Consistency, bool); 5] {
        [
            (ReadAtomic, StrongSessionReadAtomic, self.newest(|commit, _| commit.read_from)),
            (CausalCerone, StrongSessionCausal, self.newest(|commit, _| commit.causes)),
            (Prefix, StrongSessionPrefix, self.have_one_snapshot(|commit| commit.earlier)),
            (
                ParallelSnapshotIsolation,
                StrongSessionParallelSnapshotIsolation,
                self.newest(|commit, _| commit.depends),
            ),
            (
                SnapshotIsolation,
                StrongSessionSnapshotIsolation,
                self.have_one_snapshot(|commit| commit.earlier | commit.overwrote),
            ),
        ]
    }

    /// Whether all reads of each transaction show the state after the same number of commits, and
    /// these include some.
    fn have_one_snapshot(&self, included: impl Fn(&Commit) -> u32) -> bool {
        self.0.iter().enumerate().all(|(at, commit)| {
            let fits =
                |length: usize, (first, last): (usize, usize)| (first..=last).contains(&length);
            (0..=at).any(|length| {
                included(commit) >> length == 0
                    && commit.reads.iter().all(|read| fits(length, read.window))
            })
        })
    }

    fn have_snapshots_that_never_go_back(&self) -> bool {
        self.0.iter().all(|commit| {
            let mut length = 0;
            commit.reads.iter().all(|read| {
                length = length.max(read.window.0);
                length <= read.window.1
            })
        })
    }
}

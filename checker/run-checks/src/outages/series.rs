//! Finds the first failure of an outage.
//!
//! For example, a fault destroys one key. Its reads fail from then on, while other operations
//! succeed, until a later fault stops those too. The outage began with the first fault. So each
//! kind of operation has a *series* of failures on all keys, and one on each key. They are an index
//! of the requests of the [`Timeline`], which says what a success is.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use checker_base::history::{Outcome, ValueId, View};
use checker_timeline::outages::{Selection, Timeline};
use checker_timeline::pauses::united;

use super::messages::Parts;
use crate::incidents::Incident;

/// Failures for less time are a few unlucky requests. Nodes may also take so long to notice that an
/// outage is over.
pub(super) const MOMENT: u64 = 1_000_000_000;

/// A kind of operation on one key, or on all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Group<'a> {
    kind: &'a str,
    key: Option<ValueId>,
}

/// How the operations of a group ended.
#[derive(Default)]
struct Outcomes<'a> {
    /// When those completed that were served, in order.
    served: Vec<u64>,
    /// The others, in order of invocation.
    failed: Vec<Failure<'a>>,
}

#[derive(Clone, Copy)]
struct Failure<'a> {
    invoked: u64,
    ended: u64,
    operation: View<'a>,
}

/// The first failure of an outage.
pub(super) struct Beginning<'a> {
    pub(super) time: u64,
    pub(super) operation: View<'a>,
    /// When that operation ended.
    pub(super) ended: u64,
}

/// The operations of a history by group.
pub(super) struct Operations<'a> {
    groups: BTreeMap<Group<'a>, Outcomes<'a>>,
    /// When each key first served an operation of any kind.
    first_served: BTreeMap<ValueId, u64>,
    /// The failures of all groups, in order of invocation.
    failed: Vec<Failure<'a>>,
    /// When each node served each kind, in order.
    served_by_node: BTreeMap<(&'a str, Option<&'a str>), Vec<u64>>,
}

impl<'a> Operations<'a> {
    pub(super) fn of(timeline: &Timeline<'a>) -> Self {
        let mut groups = BTreeMap::<_, Outcomes<'_>>::new();
        let mut first_served = BTreeMap::new();
        let mut failed = Vec::new();
        let mut served_by_node = BTreeMap::<_, Vec<_>>::new();
        // An operation that was open when the run ended has not failed yet.
        let ended = timeline.waits(Selection::All).filter(|(it, _)| it.outcome() != Outcome::Open);
        for (operation, wait) in ended {
            let failure = Failure { invoked: wait.start, ended: wait.end, operation };
            let is_success = timeline.is_success(&operation);
            if is_success {
                first_served.entry(operation.operation().key).or_insert(wait.end);
                served_by_node
                    .entry((operation.kind(), operation.node()))
                    .or_default()
                    .push(wait.end);
            } else {
                failed.push(failure);
            }
            for group in Group::all_of(operation) {
                let outcomes = groups.entry(group).or_default();
                if is_success {
                    outcomes.served.push(wait.end);
                } else {
                    outcomes.failed.push(failure);
                }
            }
        }
        groups.values_mut().for_each(|outcomes| outcomes.served.sort_unstable());
        served_by_node.values_mut().for_each(|times| times.sort_unstable());
        Self { groups, first_served, failed, served_by_node }
    }

    /// Returns the groups that failed during a time, and were never served in it. One that has
    /// never worked, such as an operation that the system lacks, is no part of an outage.
    pub(super) fn unserved(&self, time: &Range<u64>) -> BTreeSet<Group<'a>> {
        let failures = invoked_during(&self.failed, time).iter();
        let groups = failures.flat_map(|it| Group::all_of(it.operation));
        let mut groups = BTreeSet::from_iter(groups);
        groups.retain(|group| {
            let served = &self.groups[group].served;
            let next = served.partition_point(|it| *it <= time.start);
            served.get(next).is_none_or(|next| *next >= time.end)
        });

        let working = BTreeSet::from_iter(groups.iter().copied().filter(|it| self.has_worked(it)));
        if working.is_empty() { groups } else { working }
    }

    /// Whether a group that once worked has failed throughout a time.
    pub(super) fn kept_failing(&self, group: &Group<'a>, time: &Range<u64>) -> bool {
        self.has_worked(group) && self.fails_throughout(group, time)
    }

    /// Whether a group has failed in each part of a time. A rarely used key may just have been
    /// unlucky once.
    fn fails_throughout(&self, group: &Group<'a>, time: &Range<u64>) -> bool {
        let failures = invoked_during(&self.groups[group].failed, time);
        let mut parts = Parts::default();
        failures.iter().for_each(|failure| parts.add(failure.invoked, time));
        parts.are_all_covered()
    }

    fn has_worked(&self, group: &Group<'a>) -> bool {
        let on_all_keys = &self.groups[&Group { key: None, ..*group }];
        !on_all_keys.served.is_empty()
    }

    /// Returns the operations of some groups that failed during a time.
    pub(super) fn failures(
        &self,
        groups: &BTreeSet<Group<'a>>,
        time: &Range<u64>,
    ) -> Vec<View<'a>> {
        let all = invoked_during(&self.failed, time).iter().map(|it| it.operation);
        all.filter(|it| Group::all_of(*it).iter().any(|group| groups.contains(group))).collect()
    }

    /// Returns the earliest start of the series that some groups were in during a time.
    pub(super) fn beginning(
        &self,
        groups: &BTreeSet<Group<'a>>,
        time: &Range<u64>,
        incidents: &[Incident],
    ) -> Option<Beginning<'a>> {
        let starts = groups.iter().filter_map(|it| self.first_failure(it, time.start, incidents));
        let Failure { invoked, ended, operation } = starts.min_by_key(|it| it.invoked)?;

        // A fault also fails the operations that are in flight when it begins.
        let time = match end_of_calm(incidents, invoked) {
            Some(next) if next <= ended => next,
            _ => invoked,
        };
        Some(Beginning { time, operation, ended })
    }

    /// Returns the first failure of the series that a group was in at a time.
    fn first_failure(
        &self,
        group: &Group<'a>,
        at: u64,
        incidents: &[Incident],
    ) -> Option<Failure<'a>> {
        let Outcomes { served, failed } = &self.groups[group];
        let mut since = served[..served.partition_point(|it| *it <= at)].last().copied();
        // Some stores refuse to read a key until it has been written.
        if let (None, Some(key)) = (since, group.key) {
            since = Some(*self.first_served.get(&key).filter(|first| **first <= at)?);
        }
        let mut since = since.unwrap_or(0);

        // A rarely used key may fail in one incident, and be tried next in a later one. So the
        // series is also broken by a recovery after which the group did not keep failing.
        let later = &incidents[incidents.partition_point(|it| it.end() <= since)..];
        for pair in later.windows(2).take_while(|pair| pair[1].began <= at) {
            let between = pair[0].end()..pair[1].began;
            if !between.is_empty() && !self.fails_throughout(group, &between) {
                since = between.end;
            }
        }
        let series = &failed[failed.partition_point(|it| it.invoked < since)..];
        series.iter().find(|failure| !self.may_be_redirect(failure, at, incidents)).copied()
    }

    /// Whether a failure may be that of a follower: its node served no such operation around that
    /// time, and another node did before the outage. If an incident began right after the failure,
    /// no client may have reached that node in between, so an earlier success counts too.
    fn may_be_redirect(&self, failure: &Failure<'a>, outage: u64, incidents: &[Incident]) -> bool {
        let Failure { invoked, ended, operation } = *failure;
        let kind = operation.kind();
        let around = invoked.saturating_sub(MOMENT)..ended.saturating_add(MOMENT);
        let own = self.served_by_node.get(&(kind, operation.node()));
        let of_all = &self.groups[&Group { kind, key: None }].served;
        let since = match end_of_calm(incidents, invoked) {
            Some(next) if ended < next && next < around.end => next.saturating_sub(MOMENT),
            _ => ended,
        };
        has_any(of_all, since..outage.saturating_add(1))
            && !own.is_some_and(|own| has_any(own, around))
    }

    /// Returns the times in which the system did not serve the kinds of some groups: `outage`, and
    /// all other series of failures. They are in order, and do not overlap.
    pub(super) fn not_serving(
        &self,
        groups: &BTreeSet<Group<'a>>,
        outage: Range<u64>,
    ) -> Vec<Range<u64>> {
        let mut times = vec![outage];
        let kinds = BTreeSet::from_iter(groups.iter().map(|it| Group { key: None, ..*it }));
        for kind in &kinds {
            times.extend(self.groups[kind].series().filter(|it| it.end - it.start >= MOMENT));
        }
        united(times.into_iter().map(|time| time.start..time.end.saturating_add(MOMENT)))
    }
}

impl<'a> Group<'a> {
    fn all_of(operation: View<'a>) -> [Self; 2] {
        let kind = operation.kind();
        [Self { kind, key: None }, Self { kind, key: Some(operation.operation().key) }]
    }
}

impl Outcomes<'_> {
    /// Lists the times between two successes in which an operation failed. The last has no end if
    /// no success follows.
    fn series(&self) -> impl Iterator<Item = Range<u64>> {
        let mut rest = &self.failed[..];
        std::iter::from_fn(move || {
            let first = rest.first()?;
            let next = self.served.partition_point(|it| *it <= first.invoked);
            let start = self.served[..next].last().copied().unwrap_or(first.invoked);
            let end = self.served.get(next).copied().unwrap_or(u64::MAX);
            rest = &rest[rest.partition_point(|it| it.invoked < end).max(1)..];
            Some(start..end)
        })
    }
}

/// Returns when the next incident began, unless a time lies in one.
fn end_of_calm(incidents: &[Incident], time: u64) -> Option<u64> {
    let next = incidents.partition_point(|incident| incident.began <= time);
    let is_in_incident = incidents[..next].last().is_some_and(|last| time < last.end());
    if is_in_incident { None } else { Some(incidents.get(next)?.began) }
}

fn invoked_during<'a, 'b>(failures: &'b [Failure<'a>], time: &Range<u64>) -> &'b [Failure<'a>] {
    let later = &failures[failures.partition_point(|it| it.invoked < time.start)..];
    &later[..later.partition_point(|it| it.invoked < time.end)]
}

/// Whether any of some times, which are in order, lies in a range.
fn has_any(times: &[u64], range: Range<u64>) -> bool {
    times
        .get(times.partition_point(|time| *time < range.start))
        .is_some_and(|time| *time < range.end)
}

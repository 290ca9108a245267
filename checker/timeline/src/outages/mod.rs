//! When the system did not serve. Every limit on an outage is a question about this timeline.
//!
//! For example, a server hangs from 3 s to 7 s, and its four clients wait for their responses. No
//! request begins or fails in that time, but it is a *gap* of 4 s: a request that is still open is
//! not served.
//!
//! A question names a [`Selection`] of operations. It then asks for their gaps, or for their first
//! success after some time. The host has no part in the answer. [`Timeline::exemption`] says
//! afterwards whether a slow host may explain it.

mod gaps;
mod rests;
mod service;
mod slow_host;
mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use checker_base::history::{Access, History, NEVER, Outcome, View};

use self::gaps::GapTracker;
pub use self::gaps::{Gap, Gaps};
pub use self::service::{Requests, Service};
use self::steps::Change;
use crate::between::begun_before;
use crate::conditions::Period;
use crate::demands::Demands;
use crate::pauses::{paused, united, writes_held};
use crate::responses::is_served;

/// The requests of a history, in the order of their events.
pub struct Timeline<'a> {
    history: &'a History,
    is_of_run: bool,
    success: Success,
    /// The event that ends each operation, or [`NEVER`].
    ends: Vec<u32>,
    /// The latest of them up to each operation.
    latest_ends: Vec<u32>,
    /// The times in which clients were not allowed to send anything.
    rests: Vec<Range<u64>>,
    /// The same for writes.
    without_writes: Vec<Range<u64>>,
    /// The nodes whose successes are left out, from each time on.
    minorities: Vec<(u64, BTreeSet<String>)>,
}

/// An operation, and the time for which its client waited.
pub type Wait<'a> = (View<'a>, Range<u64>);

/// What ends a gap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Success {
    /// Any response that shows a working system, including a `cas` mismatch.
    Served,
    /// Only the outcome *ok*.
    Ok,
}

/// The operations that a question is about.
#[derive(Clone, Copy, Debug)]
pub enum Selection<'a> {
    All,
    Writes(&'a Demands),
    Reads(&'a Demands),
    Kind(&'a str),
    Key { kind: &'a str, key: &'a str },
    Node(&'a str),
}

impl<'a> Timeline<'a> {
    pub fn of(history: &'a History) -> Self {
        Self::counting(history, Success::Served)
    }

    /// Leaves out the successes of nodes that are cut off from the majority. For example, an
    /// isolated leader may go on serving reads while nobody takes over.
    pub fn of_majority(history: &'a History, periods: &[Period]) -> Self {
        let mut minorities = Vec::new();
        for Period { from, conditions } in periods {
            minorities.push((*from, conditions.minority().into_iter().map(String::from).collect()));
        }
        minorities.dedup_by(|(_, later), (_, earlier)| later == earlier);
        Self { minorities, ..Self::of(history) }
    }

    pub fn counting(history: &'a History, success: Success) -> Self {
        let ends = history.ends();
        let latest_ends = running_maximum(&ends);
        let rests = rests::of(history, &ends);
        let without_writes = united(rests.iter().cloned().chain([writes_held(history)]));
        let is_of_run = history.phase("drive").is_some();
        let minorities = Vec::new();
        Self { history, is_of_run, success, ends, latest_ends, rests, without_writes, minorities }
    }

    /// Returns the gaps of some operations. It lists only those that are `longer_than` a time.
    pub fn gaps(&self, selection: Selection<'_>, longer_than: u64) -> Gaps {
        let mut tracker = GapTracker::new(self.pauses(selection), longer_than);
        for step in self.steps(self.selected(selection, self.places())) {
            tracker.add(&step);
        }
        tracker.finish(self, selection)
    }

    /// Visits all gaps of some operations in order. Nearly each success ends one, so a list of them
    /// would be larger than the history.
    pub fn visit_gaps(&self, selection: Selection<'_>, mut visit: impl FnMut(&Gap)) {
        let mut tracker = GapTracker::new(self.pauses(selection), 0);
        for step in self.steps(self.selected(selection, self.places())) {
            tracker.add(&step);
            if let Some(gap) = tracker.take_last() {
                visit(&gap);
            }
        }
        tracker.finish(self, selection).long.iter().for_each(visit);
    }

    /// Returns the gaps of each group of operations, such as those of each node. `plan` returns the
    /// selection that a group stands for, and `longer_than` for it.
    pub fn gaps_by<Group: Copy + Ord>(
        &self,
        group: impl Fn(&View<'a>) -> Option<Group>,
        plan: impl Fn(Group, &View<'a>) -> (Selection<'a>, u64),
    ) -> BTreeMap<Group, Gaps> {
        let mut trackers = BTreeMap::new();
        for step in self.steps(self.selected(Selection::All, self.places())) {
            let Some(group) = group(&step.operation) else { continue };
            let (_, tracker) = trackers.entry(group).or_insert_with(|| {
                let (selection, longer_than) = plan(group, &step.operation);
                (selection, GapTracker::new(self.pauses(selection), longer_than))
            });
            tracker.add(&step);
        }
        let trackers = trackers.into_iter();
        trackers.map(|(group, (selection, it))| (group, it.finish(self, selection))).collect()
    }

    /// Returns what became of the requests of some operations.
    pub fn requests(&self, selection: Selection<'_>) -> Requests<'a> {
        let backwards = self.selected(selection, self.places()).rev();
        let operations = backwards.map(|place| self.history.view(place));
        Requests::of(self.history, operations.map(|it| (it, self.is_success(&it))))
    }

    /// Lists some operations in the order of their invocations, each with the time for which its
    /// client waited.
    pub fn waits(&self, selection: Selection<'_>) -> impl DoubleEndedIterator<Item = Wait<'a>> {
        self.waits_among(selection, self.places())
    }

    /// Lists those of them that began in a time.
    pub fn waits_begun(
        &self,
        selection: Selection<'_>,
        time: Range<u64>,
    ) -> impl Iterator<Item = Wait<'a>> {
        let first = begun_before(self.history, time.start);
        self.waits_among(selection, first..begun_before(self.history, time.end))
    }

    pub fn is_success(&self, operation: &View<'_>) -> bool {
        match self.success {
            Success::Served => is_served(operation),
            Success::Ok => operation.outcome() == Outcome::Ok,
        }
    }

    /// Returns the part of a gap that lies in a time, which it must overlap.
    pub fn part(&self, selection: Selection<'_>, gap: &Gap, time: &Range<u64>) -> Gap {
        gap.within(time, self.pauses(selection))
    }

    /// Returns for how much of a time clients were not allowed to send these operations.
    pub fn paused(&self, selection: Selection<'_>, time: &Range<u64>) -> u64 {
        paused(self.pauses(selection), time)
    }

    /// Returns the time of the last event.
    pub fn end(&self) -> u64 {
        self.history.events().checked_sub(1).map_or(0, |last| self.history.time(last))
    }

    /// Returns until when operations of any kind only failed, from a time on.
    fn end_of_failures(&self, from: u64) -> u64 {
        let places = self.places_around(&(from..u64::MAX)).start..self.ends.len();
        let steps = self.steps(self.selected(Selection::All, places));
        let mut end = from;
        for step in steps.skip_while(|step| step.time <= from) {
            match step.change {
                Change::Completion { is_success: true } => break,
                Change::Completion { is_success: false } => end = step.time,
                Change::Invocation { .. } => {}
            }
        }
        end
    }

    fn waits_among(
        &self,
        selection: Selection<'_>,
        places: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = Wait<'a>> {
        self.selected(selection, places).map(|place| {
            let operation = self.history.view(place);
            (operation, operation.invoked_time()..self.time_of(self.ends[place]))
        })
    }

    /// Returns the positions of all operations.
    fn places(&self) -> Range<usize> {
        0..self.ends.len()
    }

    /// Lists those of some positions whose operations are selected.
    fn selected(
        &self,
        selection: Selection<'_>,
        places: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = usize> {
        places.filter(move |place| self.includes(selection, &self.history.view(*place)))
    }

    /// Returns positions among which are all operations that were open during a time.
    fn places_around(&self, time: &Range<u64>) -> Range<usize> {
        let first = self.latest_ends.partition_point(|end| self.time_of(*end) < time.start);
        first..begun_before(self.history, time.end)
    }

    fn time_of(&self, end: u32) -> u64 {
        if end == NEVER { self.end() } else { self.history.time(end as usize) }
    }

    fn includes(&self, selection: Selection<'_>, operation: &View<'_>) -> bool {
        let is_selected = match selection {
            Selection::All => true,
            Selection::Writes(demands) => match self.success {
                Success::Served => demands.tests_writing(operation),
                Success::Ok => demands.is_write(operation),
            },
            Selection::Reads(demands) => !demands.is_write(operation),
            Selection::Kind(kind) => operation.kind() == kind,
            Selection::Key { kind, key } => {
                operation.kind() == kind && operation.key().as_deref() == Some(key)
            }
            Selection::Node(node) => operation.node() == Some(node),
        };
        is_selected && !operation.failed_as_planned() && !self.is_served_by_minority(operation)
    }

    /// Whether a node that was cut off served an operation, from its invocation to its completion.
    fn is_served_by_minority(&self, operation: &View<'_>) -> bool {
        self.was_in_minority(operation, operation.invoked_time())
            && self.is_success(operation)
            && operation.completed_time().is_some_and(|end| self.was_in_minority(operation, end))
    }

    fn was_in_minority(&self, operation: &View<'_>, time: u64) -> bool {
        let begun = &self.minorities[..self.minorities.partition_point(|(from, _)| *from <= time)];
        begun.last().is_some_and(|(_, nodes)| {
            !nodes.is_empty() && operation.last_node().is_some_and(|node| nodes.contains(node))
        })
    }

    fn pauses(&self, selection: Selection<'_>) -> &[Range<u64>] {
        let is_about_writes = match selection {
            Selection::Writes(_) => true,
            Selection::Kind(kind) | Selection::Key { kind, .. } => Access::of(kind).may_write(),
            Selection::All | Selection::Reads(_) | Selection::Node(_) => false,
        };
        if is_about_writes { &self.without_writes } else { &self.rests }
    }
}

fn running_maximum(values: &[u32]) -> Vec<u32> {
    let mut maximum = 0;
    let mut maxima = Vec::with_capacity(values.len());
    for value in values {
        maximum = maximum.max(*value);
        maxima.push(maximum);
    }
    maxima
}

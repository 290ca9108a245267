//! Finds the times in which clients waited and nothing succeeded.
//!
//! A *gap* begins with the first invocation after a success, or with the success itself if other
//! operations are still open. It ends with the next success, or else when the clients stop failing.
//! An operation that a success has overtaken says nothing about the time after its own end, so the
//! gap is *idle* from then until the next invocation.
//!
//! It is unknown when a client gave up an operation without a completion: such an operation keeps a
//! gap open beyond the next success, and not beyond the one after. Nor is it known when the clients
//! of a history file stopped trying, so its last gap lasts until its end.

use std::ops::Range;

use checker_base::history::NEVER;

use super::steps::{Change, Step};
use super::{Selection, Timeline};
use crate::pauses::paused;

/// A time in which clients waited and nothing succeeded. Numbers are positions of operations.
#[derive(Clone, Copy)]
pub struct Gap {
    pub from: u64,
    pub to: u64,
    /// How much of that time was idle, or the clients were not allowed to ask.
    pub paused: u64,
    /// From when to when it was idle.
    idle: (u64, u64),
    /// The last success before the gap.
    pub before: Option<u32>,
    /// An operation for which a client waited when the gap began.
    pub attempt: u32,
    /// The success that ended the gap. `None` if no client waited for one any more.
    pub after: Option<u32>,
}

/// The gaps of some operations.
#[derive(Default)]
pub struct Gaps {
    /// Those that are longer than was asked for, in order.
    pub long: Vec<Gap>,
    pub longest: Option<Gap>,
    /// The last operation that succeeded.
    pub last_success: Option<u32>,
}

/// Takes the events of some operations in their order.
pub(super) struct GapTracker<'a> {
    /// The times that are part of no gap.
    pauses: &'a [Range<u64>],
    longer_than: u64,
    /// When the current gap began, and an operation that a client waits for.
    since: Option<(u64, u32)>,
    /// The open operation that completes last: the event of that, and its position.
    open: Option<(u32, u32)>,
    /// The last operation since the last success that never ended.
    hanging: Option<u32>,
    /// Whether an operation began in the current gap, so that it lasts until a success.
    has_attempt: bool,
    /// From when to when the current gap was idle. The end is `u64::MAX` while it is.
    idle: Option<(u64, u64)>,
    /// Until when a client has waited so far.
    waited_until: u64,
    gaps: Gaps,
}

impl Gap {
    pub fn time(&self) -> Range<u64> {
        self.from..self.to
    }

    pub fn length(&self) -> u64 {
        self.to - self.from - self.paused
    }

    /// Returns its part in a time, in which the clients had these pauses, which are in order.
    pub(super) fn within(&self, time: &Range<u64>, pauses: &[Range<u64>]) -> Self {
        let from = self.from.max(time.start);
        let to = self.to.min(time.end).max(from);
        let idle = self.idle.0.clamp(from, to)..self.idle.1.clamp(from, to);
        let pauses = &pauses[pauses.partition_point(|pause| pause.end <= from)..];
        let pauses = &pauses[..pauses.partition_point(|pause| pause.start < to)];
        let paused_otherwise = paused(pauses, &(from..to)) - paused(pauses, &idle);
        Self { from, to, paused: idle.end - idle.start + paused_otherwise, ..*self }
    }
}

impl Gaps {
    /// Returns the length of the longest gap, or 0.
    pub fn length(&self) -> u64 {
        self.longest.map_or(0, |gap| gap.length())
    }

    /// Lists the long gaps that overlap a time.
    pub fn overlapping(&self, time: &Range<u64>) -> &[Gap] {
        let later = &self.long[self.long.partition_point(|gap| gap.to <= time.start)..];
        &later[..later.partition_point(|gap| gap.from < time.end)]
    }
}

impl<'a> GapTracker<'a> {
    pub(super) fn new(pauses: &'a [Range<u64>], longer_than: u64) -> Self {
        Self {
            pauses,
            longer_than,
            since: None,
            open: None,
            hanging: None,
            has_attempt: false,
            idle: None,
            waited_until: 0,
            gaps: Gaps::default(),
        }
    }

    pub(super) fn add(&mut self, step: &Step<'_>) {
        self.waited_until = self.waited_until.max(step.time);
        match step.change {
            Change::Invocation { end } => self.begin(step.time, step.place, end),
            Change::Completion { is_success } => self.end(step.time, step.place, is_success),
        }
    }

    /// Removes the last gap that is listed so far.
    pub(super) fn take_last(&mut self) -> Option<Gap> {
        self.gaps.long.pop()
    }

    pub(super) fn finish(mut self, timeline: &Timeline<'_>, selection: Selection<'_>) -> Gaps {
        // Clients may be stuck in other requests, and so not try these again. The failures of
        // other nodes say nothing about one node.
        let may_be_stuck = self.has_attempt && !matches!(selection, Selection::Node(_));
        let end = match self.idle {
            Some((from, u64::MAX)) => from,
            _ if !timeline.is_of_run => timeline.end(),
            _ if may_be_stuck => timeline.end_of_failures(self.waited_until),
            _ => self.waited_until,
        };
        self.close(end.min(timeline.end()), None);
        self.gaps
    }

    fn begin(&mut self, time: u64, place: u32, end: u32) {
        self.has_attempt = true;
        if let Some((_, until @ u64::MAX)) = &mut self.idle {
            *until = time;
        }
        if end == NEVER {
            self.hanging = Some(place);
            self.waited_until = u64::MAX;
        } else {
            self.open = self.open.max(Some((end, place)));
        }
        self.since.get_or_insert((time, place));
    }

    fn end(&mut self, time: u64, place: u32, is_success: bool) {
        self.open.take_if(|(_, last)| *last == place);
        if !is_success {
            if self.open.is_none() && !self.has_attempt {
                self.idle = Some((time, u64::MAX));
            }
            return;
        }

        // The next gap begins at once if a client is still waiting.
        self.close(time, Some(place));
        self.has_attempt = self.hanging.is_some();
        self.waited_until = if self.hanging.is_some() { u64::MAX } else { time };
        self.gaps.last_success = Some(place);
        let waiting = self.hanging.take().or_else(|| self.open.map(|(_, place)| place));
        self.since = waiting.map(|waiting| (time, waiting));
    }

    /// Ends the current gap, if there is one. `after` is the success that ends it.
    fn close(&mut self, to: u64, after: Option<u32>) {
        let idle = self.idle.take().unwrap_or_default();
        let Some((from, attempt)) = self.since.take() else { return };
        let before = self.gaps.last_success;
        let gap = Gap { from, to, paused: 0, idle, before, attempt, after };
        let gap = gap.within(&gap.time(), self.pauses);
        if self.gaps.longest.is_none_or(|longest| gap.length() > longest.length()) {
            self.gaps.longest = Some(gap);
        }
        if gap.length() > self.longer_than {
            self.gaps.long.push(gap);
        }
    }
}

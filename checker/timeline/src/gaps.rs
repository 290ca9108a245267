//! Finds the times in which clients waited and nothing succeeded.
//!
//! A *gap* begins with the first invocation after a success, or with the success itself if other
//! operations are still open. It ends with the next success or with the history, or with the last
//! of those open operations if no other began. So time in which no client asks for anything is not
//! part of a gap. It is unknown when a client gave up an operation without a completion: such an
//! operation keeps a gap open beyond the next success, and not beyond the one after.

use std::ops::Range;

use checker_base::history::{History, NEVER, View};

use super::pauses::{paused, rests, without_writes};

/// A time in which clients waited and nothing succeeded. Numbers are positions of operations.
#[derive(Clone, Copy)]
pub struct Gap {
    pub from: u64,
    pub to: u64,
    /// How much of that time the clients were not allowed to ask.
    pub paused: u64,
    /// The last success before the gap.
    pub before: Option<u32>,
    /// An operation for which a client waited when the gap began.
    pub attempt: u32,
    /// The success that ended the gap. `None` if the history ends first, or no client still waits.
    pub after: Option<u32>,
}

impl Gap {
    pub fn length(&self) -> u64 {
        self.to - self.from - self.paused
    }

    /// Returns the part that lies in a time, which it must overlap. `pauses` are those that were
    /// left out of the whole.
    pub fn within(&self, from: u64, to: u64, pauses: &[Range<u64>]) -> Self {
        let from = self.from.max(from);
        let to = self.to.min(to).max(from);
        Self { from, to, paused: paused(pauses, &(from..to)), ..*self }
    }
}

/// Lists the gaps among some operations, in order. The last ends with the last of them.
pub fn among(
    history: &History,
    is_included: impl Fn(&View<'_>) -> bool,
    is_success: impl Fn(&View<'_>) -> bool,
) -> Vec<Gap> {
    track(history, GapTracker::new(Some(0)).without(rests(history)), is_included, is_success)
}

/// Lists the gaps among writes, without the time in which the harness held writes back.
pub fn among_writes(
    history: &History,
    is_write: impl Fn(&View<'_>) -> bool,
    is_success: impl Fn(&View<'_>) -> bool,
) -> Vec<Gap> {
    track(history, GapTracker::new(Some(0)).without(without_writes(history)), is_write, is_success)
}

fn track(
    history: &History,
    mut tracker: GapTracker,
    is_included: impl Fn(&View<'_>) -> bool,
    is_success: impl Fn(&View<'_>) -> bool,
) -> Vec<Gap> {
    let ends = history.ends();
    let mut time = 0;
    for (event, place) in steps(history, &ends) {
        let operation = history.view(place as usize);
        if !is_included(&operation) {
            continue;
        }
        time = history.time(event as usize);
        if operation.invoked() == event as usize {
            tracker.begin(time, place, ends[place as usize])
        } else {
            tracker.end(time, place, is_success(&operation))
        }
    }
    tracker.close(time, None);
    tracker.too_long
}

/// Returns those of a list of gaps that overlap a time.
pub fn overlapping(gaps: &[Gap], from: u64, to: u64) -> impl Iterator<Item = &Gap> {
    gaps[gaps.partition_point(|gap| gap.to <= from)..].iter().take_while(move |gap| gap.from < to)
}

/// Finds the gaps among some operations.
#[derive(Clone, Default)]
pub struct GapTracker {
    /// When the current gap began, and an operation that a client waits for.
    since: Option<(u64, u32)>,
    /// The open operation that completes last: the event of that, and its position.
    open: Option<(u32, u32)>,
    /// The last operation since the last success that never ended.
    hanging: Option<u32>,
    /// Whether the current gap lasts until a success: it has an attempt of its own.
    has_attempt: bool,
    /// The times that are part of no gap.
    pauses: Vec<Range<u64>>,
    pub last_success: Option<u32>,
    pub longest: Option<Gap>,
    pub limit: Option<u64>,
    /// Every gap over the limit.
    pub too_long: Vec<Gap>,
}

impl GapTracker {
    pub fn new(limit: Option<u64>) -> Self {
        Self { limit, ..Self::default() }
    }

    /// Leaves out the times in which no client was allowed to ask.
    pub fn without(self, pauses: Vec<Range<u64>>) -> Self {
        Self { pauses, ..self }
    }

    /// Records an invocation. `end` is the event of its completion, or [`NEVER`].
    pub fn begin(&mut self, time: u64, place: u32, end: u32) {
        self.has_attempt = true;
        if end == NEVER {
            self.hanging = Some(place);
        } else {
            self.open = self.open.max(Some((end, place)));
        }
        self.since.get_or_insert((time, place));
    }

    /// Records a completion. A success ends the current gap.
    pub fn end(&mut self, time: u64, place: u32, is_success: bool) {
        self.open.take_if(|(_, last)| *last == place);
        if !is_success {
            if self.open.is_none() && !self.has_attempt {
                self.close(time, None);
            }
            return;
        }

        // The next gap begins at once if a client is still waiting.
        self.close(time, Some(place));
        self.has_attempt = self.hanging.is_some();
        self.last_success = Some(place);
        let waiting = self.hanging.take().or_else(|| self.open.map(|(_, place)| place));
        self.since = waiting.map(|waiting| (time, waiting));
    }

    /// Ends the current gap, if there is one. `after` is the success that ends it.
    pub fn close(&mut self, to: u64, after: Option<u32>) {
        let Some((from, attempt)) = self.since.take() else { return };
        let paused = paused(&self.pauses, &(from..to));
        let gap = Gap { from, to, paused, before: self.last_success, attempt, after };
        if self.longest.is_none_or(|longest| gap.length() > longest.length()) {
            self.longest = Some(gap);
        }
        if self.limit.is_some_and(|limit| gap.length() > limit) {
            self.too_long.push(gap);
        }
    }

    /// Returns the length of the longest gap, or 0.
    pub fn length(&self) -> u64 {
        self.longest.map_or(0, |gap| gap.length())
    }
}

/// The event and the position of each invocation and completion, in order.
pub fn steps(history: &History, ends: &[u32]) -> Vec<(u32, u32)> {
    let mut steps = Vec::with_capacity(2 * history.operations().len());
    for (place, operation) in history.operations().iter().enumerate() {
        steps.push((operation.invoked, place as u32));
        if ends[place] != NEVER {
            steps.push((ends[place], place as u32));
        }
    }
    steps.sort_unstable();
    steps
}

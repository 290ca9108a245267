//! How a system served from a heal until the next fault, and what follows from that.

use std::collections::BTreeMap;
use std::ops::Range;

use super::shortfall::Shortfall;
use super::{MEMORY, SECOND, SUCCESSES_MIN, Scope, Throughput};

/// A system must serve as before for so long at least.
const PROOF_MIN: u64 = SECOND;
/// Below so many successes per second, nobody waits for enough of them to compare.
const RATE_MIN: f64 = 5.0;

/// A time in which no temporary fault was active, and the nodes were back.
#[derive(Clone, Debug, Default)]
pub struct Calm {
    pub time: Range<u64>,
    pub(super) scope: Scope,
    /// When the limit for recovery begins.
    pub(super) limit_from: u64,
    /// The baseline at its start, by kind of operation. Without any, nothing was compared.
    pub baseline: BTreeMap<String, Level>,
    pub shortfalls: Vec<Shortfall>,
    /// Whether only a rest of the clients lies between it and the calm time before, at whose end
    /// the system was not back. The limit for recovery then goes on.
    pub continues_recovery: bool,
    /// The successes per second that it was last compared with.
    pub(super) baseline_rate: f64,
    /// The successes per second at its end.
    pub final_rate: f64,
    /// Whether a group has just done badly, but with too few operations for a shortfall.
    pub has_suspect: bool,
    /// The times with any shortfall, in order and without overlaps.
    below: Vec<Range<u64>>,
    /// The start of the first window with a success.
    serves_from: Option<u64>,
    successes: u64,
    /// The successes after the last shortfall.
    later_successes: u64,
    /// Whether its last window looked worse, which may be the start of a shortfall.
    is_in_doubt: bool,
    /// Whether a window after the last shortfall had successes, and did not look worse.
    has_good_window: bool,
}

/// How a kind of operation was served.
#[derive(Clone, Copy, Debug)]
pub struct Level {
    /// The successes per second.
    pub rate: f64,
    pub latency: u64,
}

impl Calm {
    pub(super) fn new(scope: Scope, from: u64, baseline: BTreeMap<String, Level>) -> Self {
        let baseline_rate = baseline.values().map(|level| level.rate).sum();
        Self {
            time: from..from,
            scope,
            limit_from: from,
            baseline,
            baseline_rate,
            ..Self::default()
        }
    }

    pub fn has_baseline(&self) -> bool {
        !self.baseline.is_empty()
    }

    /// Whether it had enough operations to compare them with a baseline.
    pub fn was_compared(&self) -> bool {
        self.has_baseline() && (self.successes >= SUCCESSES_MIN || !self.below.is_empty())
    }

    /// Whether the system serves as it did before, and has done so for too long to call it luck.
    pub fn is_back(&self) -> bool {
        let since = self.below.last().map_or(self.time.start, |below| below.end);
        let has_lasted = self.time.end - since >= self.proof_needed();
        let is_in_doubt = self.is_in_doubt || self.has_suspect;
        has_lasted && !is_in_doubt && self.later_successes >= SUCCESSES_MIN
    }

    /// Whether the clients should go on, because the system may yet be back. Few operations would
    /// take long to show that, so they go on only for a known shortfall.
    pub fn needs_more_operations(&self) -> bool {
        let is_worth_waiting = self.baseline_rate >= RATE_MIN || !self.shortfalls.is_empty();
        is_worth_waiting && !self.is_back()
    }

    /// Whether the incident before it has ended. If the next fault left no time for a proof, one
    /// good window is enough, unless the system had served badly for longer than a proof takes, or
    /// some group still does.
    pub fn has_recovered(&self) -> bool {
        let had_no_trouble = self.below.is_empty() && self.successes == 0 && !self.is_in_doubt;
        let was_brief = self.proof_needed() <= 2 * PROOF_MIN;
        self.is_back() || had_no_trouble || self.has_good_window && was_brief && !self.has_suspect
    }

    /// Whether the limit for recovery goes on after a rest. A moment between two rests, without a
    /// success, changes nothing.
    pub(super) fn is_still_recovering(&self) -> bool {
        !self.has_recovered() || self.continues_recovery && self.successes == 0
    }

    /// Returns the end of the last shortfall that belongs to the incident. A relapse does, unless
    /// it is brief and the system had long been well.
    pub fn below_until(&self) -> Option<u64> {
        let mut until = None;
        for (place, below) in self.below.iter().enumerate() {
            let is_soon = below.start - until.unwrap_or(self.time.start) < MEMORY;
            let is_lasting = 3 * covered(&self.below[..=place], MEMORY) > MEMORY;
            if is_soon || is_lasting {
                until = Some(below.end);
            }
        }
        until
    }

    /// Returns for how long the system was below its baseline within a time.
    pub fn time_below(&self, within: &Range<u64>) -> u64 {
        let overlap = |below: &Range<u64>| {
            below.end.min(within.end).saturating_sub(below.start.max(within.start))
        };
        self.below.iter().map(overlap).sum()
    }

    /// Describes the rate of all operations at its end.
    pub fn throughput(&self) -> Throughput {
        if !self.has_baseline() {
            return Throughput::NoBaseline;
        }
        if !self.was_compared() {
            return Throughput::NotComparable;
        }
        let shortfall = self.current_shortfalls().next().is_some();
        let reached = Throughput::Reached { baseline: self.baseline_rate, shortfall };
        self.current_shortfalls().find_map(Shortfall::line).unwrap_or(reached)
    }

    /// Adds a window that has been compared. A shortfall that lasts until its end began at
    /// `below_from`.
    pub(super) fn add_window(
        &mut self,
        to: u64,
        successes: u64,
        looks_worse: bool,
        below_from: Option<u64>,
    ) {
        if successes > 0 {
            self.serves_from.get_or_insert(self.time.end);
        }
        self.time.end = to;
        self.successes += successes;
        self.is_in_doubt = looks_worse;

        let Some(mut from) = below_from else {
            self.later_successes += successes;
            self.has_good_window |= successes > 0 && !looks_worse;
            return;
        };
        while let Some(earlier) = self.below.pop_if(|earlier| earlier.end >= from) {
            from = from.min(earlier.start);
        }
        self.below.push(from..to);
        self.later_successes = 0;
        self.has_good_window = false;
    }

    fn current_shortfalls(&self) -> impl Iterator<Item = &Shortfall> {
        self.shortfalls.iter().filter(|shortfall| shortfall.time.end == self.time.end)
    }

    /// A system that has served badly must serve well for as long, and for twice as long after a
    /// relapse. The outage right after the heal does not count, because no luck ends that.
    fn proof_needed(&self) -> u64 {
        let serves_from = self.serves_from.unwrap_or(self.time.end);
        let from = serves_from.max(self.time.end.saturating_sub(MEMORY));
        let mut needed = 0;
        for below in self.below.iter().rev().take_while(|below| below.end > from) {
            let is_relapse = below.start > serves_from;
            let length = below.end - below.start.max(from);
            needed += if is_relapse { 2 * length } else { length };
        }
        needed.max(PROOF_MIN)
    }
}

/// Returns how much some times cover of the `period` that ends with the last of them.
pub(super) fn covered(times: &[Range<u64>], period: u64) -> u64 {
    let from = times.last().map_or(0, |last| last.end.saturating_sub(period));
    let within = times.iter().rev().take_while(|time| time.end > from);
    within.map(|time| time.end - time.start.max(from)).sum()
}

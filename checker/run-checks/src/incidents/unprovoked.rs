//! Finds the outages and the series of elections that begin outside the incidents of faults.

use std::ops::Range;

use checker_base::history::{History, View};
use checker_base::sort::SharedSort;
use checker_timeline::demands::Demands;
use checker_timeline::gaps::{self, Gap};
use checker_timeline::leaders::Leaders;
use checker_timeline::pauses::without_writes;
use checker_timeline::responses::is_served;
use checker_timeline::service::success_times;
use checker_timeline::suite::Outline;

use super::Incident;

/// An outage lasts a second at least, and as long as so many writes usually take. Otherwise clients
/// that seldom ask the leader would cause one.
const OUTAGE_MIN: u64 = 1_000_000_000;
const MISSED_WRITES_MIN: u64 = 20;
/// A series has so many elections, with at most this time between them. A single election is
/// normal, and matters only if it causes an outage.
const ELECTIONS_MIN: usize = 3;
const ELECTION_PAUSE_MAX: u64 = 5_000_000_000;
/// The end of an outage from which the system never returns.
const NEVER: u64 = u64::MAX;

/// Returns the incidents that begin before, between and after those of faults.
pub(super) fn between(
    of_faults: &[Incident],
    history: &History,
    demands: &Demands,
) -> Vec<Incident> {
    let Some(drive) = history.phase("drive") else { return Vec::new() };
    let end = history.phase("final-reads").map_or(NEVER, |phase| phase.time);
    let outages = Outages::of(history, demands);
    let leaders = Leaders::of(history);

    let mut incidents = Vec::new();
    for calm in calm_times(drive.time..end, of_faults) {
        let mut spans = outages.within(&calm);
        spans.extend(elections(&leaders, &calm));
        spans.shared_sort_by_key(|span| span.start);

        // An outage and the elections during it are one incident.
        for span in joined(spans) {
            let recovered = if span.end == NEVER { None } else { Some(span.end) };
            incidents.push(Incident { began: span.start, recovered, ..Incident::default() });
        }
    }
    incidents
}

/// Lists the parts of a time that lie before, between and after incidents.
fn calm_times(whole: Range<u64>, incidents: &[Incident]) -> Vec<Range<u64>> {
    let mut times = Vec::new();
    let mut from = whole.start;
    for incident in incidents {
        times.push(from..incident.began);
        from = incident.end();
    }
    times.push(from..whole.end);
    times
}

/// The times in which clients waited for a write, or for anything if they only read.
#[derive(Default)]
struct Outages {
    gaps: Vec<Gap>,
    /// The times that the gaps leave out.
    pauses: Vec<Range<u64>>,
    length_min: u64,
}

impl Outages {
    fn of(history: &History, demands: &Demands) -> Self {
        if Outline::of(history).is_some() {
            return Self::default(); // A test command may run for any time.
        }
        let has_writes = history.views().any(|it| demands.is_write(&it));
        let counts = |it: &View<'_>| !has_writes || demands.tests_writing(it);

        let successes = success_times(history, counts);
        let mut pauses = Vec::from_iter(successes.windows(2).map(|pair| pair[1] - pair[0]));
        pauses.sort_unstable();
        let Some(usual) = pauses.get(pauses.len() / 2) else { return Self::default() };
        let length_min = usual.saturating_mul(MISSED_WRITES_MIN).max(OUTAGE_MIN);

        let mut gaps = gaps::among_writes(history, counts, is_served);
        // The wait for the first success belongs to the start of the cluster.
        gaps.retain(|gap| gap.before.is_some() && gap.length() > length_min);
        Self { gaps, pauses: without_writes(history), length_min }
    }

    /// Lists those that begin in a time, and are long enough before it ends.
    fn within(&self, calm: &Range<u64>) -> Vec<Range<u64>> {
        let mut outages = Vec::new();
        for gap in gaps::overlapping(&self.gaps, calm.start, calm.end) {
            let length = gap.within(calm.start, calm.end, &self.pauses).length();
            if gap.from >= calm.start && length > self.length_min {
                let end = if gap.after.is_some() { gap.to } else { NEVER };
                outages.push(gap.from..end);
            }
        }
        outages
    }
}

/// Lists the series of elections within a time.
fn elections(leaders: &Leaders<'_>, calm: &Range<u64>) -> Vec<Range<u64>> {
    let elected = leaders.between(calm.start, calm.end);
    let mut spans = Vec::new();
    for series in elected.chunk_by(|(first, _), (next, _)| next - first <= ELECTION_PAUSE_MAX) {
        if series.len() < ELECTIONS_MIN {
            continue;
        }
        let (first, _) = series[0];
        let (last, _) = series[series.len() - 1];
        // The incident begins just before its first election, so that it has the former leader.
        spans.push(first - 1..last);
    }
    spans
}

/// Joins the times that overlap, given in the order of their starts.
fn joined(spans: Vec<Range<u64>>) -> Vec<Range<u64>> {
    let mut joined: Vec<Range<u64>> = Vec::new();
    for span in spans {
        match joined.last_mut() {
            Some(last) if span.start <= last.end => last.end = last.end.max(span.end),
            _ => joined.push(span),
        }
    }
    joined
}

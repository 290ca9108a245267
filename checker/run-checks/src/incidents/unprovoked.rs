//! Finds the outages and the series of elections that begin outside the incidents of faults.

use std::ops::Range;

use checker_base::history::History;
use checker_timeline::demands::Demands;
use checker_timeline::leaders::Leaders;
use checker_timeline::outages::{Gaps, Selection, Timeline};
use checker_timeline::pauses::united;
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
    timeline: &Timeline<'_>,
    demands: &Demands,
) -> Vec<Incident> {
    let Some(drive) = history.phase("drive") else { return Vec::new() };
    let end = history.phase("final-reads").map_or(NEVER, |phase| phase.time);
    let outages = Outages::of(history, timeline, demands);
    let leaders = Leaders::of(history);

    let mut incidents = Vec::new();
    for calm in calm_times(drive.time..end, of_faults) {
        let outages = outages.iter().flat_map(|outages| outages.within(&calm));
        // An outage and the elections during it are one incident.
        for span in united(outages.chain(elections(&leaders, &calm))) {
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
struct Outages<'a> {
    timeline: &'a Timeline<'a>,
    selection: Selection<'a>,
    length_min: u64,
    gaps: Gaps,
}

impl<'a> Outages<'a> {
    fn of(history: &History, timeline: &'a Timeline<'a>, demands: &'a Demands) -> Option<Self> {
        if Outline::of(history).is_some() {
            return None; // A test command may run for any time.
        }
        let has_writes = history.views().any(|it| demands.is_write(&it));
        let selection = if has_writes { Selection::Writes(demands) } else { Selection::All };
        let gaps = timeline.gaps(selection, OUTAGE_MIN);
        if gaps.long.is_empty() {
            return None; // That saves sorting all successes.
        }
        let usual = usual_pause(timeline, selection)?;
        let length_min = usual.saturating_mul(MISSED_WRITES_MIN).max(OUTAGE_MIN);
        Some(Self { timeline, selection, length_min, gaps })
    }

    /// Lists those that begin in a time, and are long enough before it ends.
    fn within(&self, calm: &Range<u64>) -> Vec<Range<u64>> {
        let mut outages = Vec::new();
        for gap in self.gaps.overlapping(calm) {
            let length = self.timeline.part(self.selection, gap, calm).length();
            // The wait for the first success belongs to the start of the cluster.
            if gap.before.is_some() && gap.from >= calm.start && length > self.length_min {
                let end = if gap.after.is_some() { gap.to } else { NEVER };
                outages.push(gap.from..end);
            }
        }
        outages
    }
}

/// Returns the median time between two successes.
fn usual_pause(timeline: &Timeline<'_>, selection: Selection<'_>) -> Option<u64> {
    let served = timeline.waits(selection).filter(|(operation, _)| timeline.is_success(operation));
    let mut successes = Vec::from_iter(served.map(|(_, time)| time.end));
    successes.sort_unstable();
    let mut pauses = Vec::from_iter(successes.windows(2).map(|pair| pair[1] - pair[0]));
    let middle = pauses.len() / 2;
    if pauses.is_empty() { None } else { Some(*pauses.select_nth_unstable(middle).1) }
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

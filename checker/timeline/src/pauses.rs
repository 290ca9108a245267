//! Times in which the clients sent no writes, or nothing at all.

use std::ops::Range;

use checker_base::history::History;
use checker_base::nemesis::Note;

/// The name of the line at the end of a time in which the harness held back all writes.
pub const WRITES_HELD: &str = "writes-held";
/// The name of the line at the end of a time in which no test command used the network.
pub const CLIENTS_IDLE: &str = "clients-idle";

/// Returns the time around the heal in which the harness held back all writes. It is no outage.
pub fn writes_held(history: &History) -> Range<u64> {
    spans(history, WRITES_HELD).next().unwrap_or_default()
}

/// Lists the times in which a step with `rest` kept the clients from sending, in order.
pub fn rests(history: &History) -> Vec<Range<u64>> {
    let ends = Note::RestEnded.lines(history).map(|line| line.time);
    // A run that was killed may end in a rest.
    let ends = ends.chain([u64::MAX]);
    Note::RestStarted.lines(history).zip(ends).map(|(start, end)| start.time..end).collect()
}

/// Returns how much of a time falls into pauses that do not overlap.
pub fn paused(pauses: &[Range<u64>], time: &Range<u64>) -> u64 {
    let overlap =
        |pause: &Range<u64>| time.end.min(pause.end).saturating_sub(time.start.max(pause.start));
    pauses.iter().map(overlap).fold(0, u64::saturating_add).min(time.end.saturating_sub(time.start))
}

/// Returns the parts of some times that lie outside pauses, which are in order.
pub(crate) fn without(times: &[Range<u64>], pauses: &[Range<u64>]) -> Vec<Range<u64>> {
    let mut parts = Vec::new();
    for time in times {
        let mut from = time.start;
        for pause in pauses.iter().filter(|it| it.start < time.end && time.start < it.end) {
            parts.push(from..pause.start);
            from = pause.end;
        }
        parts.push(from..time.end);
    }
    parts.retain(|part| !part.is_empty());
    parts
}

/// Lists the times in which no test command used the network, in order.
pub fn idle_clients(history: &History) -> impl Iterator<Item = Range<u64>> {
    spans(history, CLIENTS_IDLE)
}

fn spans(history: &History, f: &'static str) -> impl Iterator<Item = Range<u64>> {
    let lines = history.nemesis().iter().filter(move |line| line.f == f);
    lines.filter_map(|line| Some(line.value["from"].as_u64()?..line.time))
}

/// Sorts times, and joins those that overlap.
pub fn united(times: impl Iterator<Item = Range<u64>>) -> Vec<Range<u64>> {
    let mut times = Vec::from_iter(times);
    times.sort_unstable_by_key(|time| time.start);
    let mut united: Vec<Range<u64>> = Vec::new();
    for time in times {
        match united.last_mut() {
            Some(last) if time.start <= last.end => last.end = last.end.max(time.end),
            _ => united.push(time),
        }
    }
    united
}

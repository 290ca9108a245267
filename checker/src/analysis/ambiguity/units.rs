//! Times that may be unset, or whose unit is implausible. All durations are in nanoseconds.

use checker_base::history::View;
use checker_base::models::Model;

use super::{Alternative, Case, Change};

const SECOND: f64 = 1e9;
/// Seconds since 1970 that can be the date of a test.
const DATES: std::ops::Range<f64> = 1.2e9..2.5e9;
/// How long a typical request can take.
const LATENCIES: std::ops::Range<f64> = 1e4..SECOND;
/// A unit is ruled out if the median request would take this long.
const LATENCY_MAX: f64 = 100.0 * SECOND;
/// About ten years.
const DURATION_MAX: u64 = 1 << 58;
/// The median latency comes from a sample of this size, because looking up a time is slow.
const SAMPLES: usize = 1_000;
/// The units to try, in this order.
const UNITS: [(f64, &str); 3] = [(1e6, "milliseconds"), (1e3, "microseconds"), (SECOND, "seconds")];

/// Makes operations that start and end at 0 unknown, because their end may be unset. It is taken
/// literally if later operations take no time either.
pub(super) fn zero_ends(case: &Case<'_>) -> Option<Alternative> {
    let mut later = case.history.views().filter(|view| view.invoked_time() > 0);
    let takes_no_time = |view: View<'_>| view.completed_time() == Some(view.invoked_time());
    if !case.history.origin.has_zero_end || later.any(takes_no_time) {
        return None;
    }
    let ops = case.ops().filter(|op| op.is_ok && op.view.completed_time() == Some(0));
    Change::Unknown.of(ops, |_| "whether it returned at time 0 (`ok`) or never (`info`)")
}

/// Makes operations that take years unknown, because a huge number may stand for no end.
pub(super) fn distant_ends(case: &Case<'_>) -> Option<Alternative> {
    if case.rows.is_none() && !case.history.origin.is_mapped {
        return None;
    }
    let ops = case.ops().filter(|op| op.is_ok && latency(op.view) > Some(DURATION_MAX));
    Change::Unknown.of(ops, |_| "whether it returned after years (`ok`) or never (`info`)")
}

/// Finds a more plausible unit that reverses the verdict. Two grants of a lease of 2 s at the times
/// 0 and 5000 overlap in nanoseconds, but not in milliseconds.
pub(super) fn decisive(case: &Case<'_>) -> Option<String> {
    let history = case.history;
    let origin = &case.history.origin;
    let has_map_or_rows = origin.is_mapped || case.rows.is_some();
    let is_stated = origin.assumed_unit.is_none() && has_map_or_rows;
    if is_stated {
        return None;
    }

    let limit = limit(case)?;
    let latency = median_latency(case)? as f64;
    let is_too_fast = latency < LATENCIES.start;
    let first = history.time(0);
    let last = history.time(history.events() - 1);
    // A unit is given by its length in nanoseconds. Reading the times in another one scales them by
    // `unit / assumed`.
    let assumed = origin.assumed_unit.unwrap_or(1) as f64;
    let is_date_in = |unit: f64| DATES.contains(&(first as f64 / assumed * unit / SECOND));
    let has_dates = UNITS.iter().any(|(unit, _)| is_date_in(*unit));

    let is_too_slow_in = |unit: f64| latency * unit / assumed >= LATENCY_MAX;
    let possible = UNITS.into_iter().filter(|&(unit, _)| !is_too_slow_in(unit));
    let mut plausible = possible.filter(|&(unit, _)| match origin.assumed_unit {
        // The format prescribes nanoseconds, so both the date and the latency must disagree.
        // Seconds do not count, because a monotonic clock of nanoseconds soon looks like such a
        // date.
        None => is_date_in(unit) && is_too_fast && unit < SECOND,
        Some(_) if has_dates => is_date_in(unit),
        // A larger unit fits if the whole history would otherwise be shorter than the limit.
        Some(_) if unit > assumed => is_too_fast && last - first < limit,
        Some(_) => unit < assumed && latency >= LATENCIES.end,
    });

    let (_, name) =
        plausible.find(|(unit, _)| case.is_reversed(&history.with_scaled_times(unit / assumed)))?;
    let read = if assumed > 1.0 { "seconds" } else { "nanoseconds" };
    Some(format!(
        "the verdict depends on the `unit` of the times, which were read as {read} and may be \
         {name}"
    ))
}

/// Returns roughly the time that the check compares with; nothing if only the order matters.
fn limit(case: &Case<'_>) -> Option<u64> {
    let options = &case.settings.options;
    let deadlines = ["stable_latency_max", "redelivers_within"];
    let is_timed = matches!(case.model, Model::Lease | Model::Latency | Model::Availability)
        || deadlines.iter().any(|name| options.names().contains(*name));
    options.ttl.or(options.staleness_max).or_else(|| is_timed.then_some(SECOND as u64))
}

fn median_latency(case: &Case<'_>) -> Option<u64> {
    let views = case.history.views().filter(|view| view.completed().is_some());
    let sample = views.clone().step_by(1 + views.count() / SAMPLES);
    let mut latencies: Vec<_> = sample.filter_map(latency).collect();
    let middle = latencies.len().checked_sub(1)? / 2;
    let (_, median, _) = latencies.select_nth_unstable(middle);
    Some(*median)
}

fn latency(view: View<'_>) -> Option<u64> {
    Some(view.completed_time()? - view.invoked_time())
}

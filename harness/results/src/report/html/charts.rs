//! The static charts: latency, rate, copies and roles over time, on one time axis. They are all
//! that a reader without script sees; with it, `script/charts.js` draws the same in more detail.

use std::collections::BTreeSet;
use std::fmt::Write;

use checker::analysis::Judgement;
use checker::history::Outcome;
use checker::quantiles::quantile;
use faultline_base::sanitize::html as escape;

use super::super::seconds;
use super::copies;
use super::roles::{Role, Segment};
use super::run_data::{Point, RunData};
use super::svg::{TOP, TimeScale, chart, paths, round_up};

const LATENCY_HEIGHT: f64 = 230.0;
const RATE_HEIGHT: f64 = 130.0;
const LANE_HEIGHT: f64 = 24.0;
/// The row of operations whose outcome is unknown, above the scale of latencies.
const INFO_ROW: f64 = 16.0;
/// Latencies from 0.1 ms to 10 s, in powers of ten of a millisecond.
const DECADES: (f64, f64) = (-1.0, 4.0);
/// Pieces of time over which rates and quantiles are taken.
const BUCKETS: u64 = 120;

/// Draws all static charts, with their legend.
pub(super) fn all(run_data: &RunData, run_verdict: &Judgement) -> String {
    "<p class=\"legend\">Shaded: active faults. Dashed: phases of the run. Time in seconds since the run began.</p>\n"
        .to_string()
        + &latency(run_data, run_verdict)
        + &rate(run_data, run_verdict)
        + &copies::chart(run_data, run_verdict)
        + &roles(run_data, run_verdict)
}

/// Draws the latency of every operation. Those without a response are marked above the scale.
pub(super) fn latency(run_data: &RunData, run_verdict: &Judgement) -> String {
    let title = "Latency in ms: blue ok, yellow fail, strokes above: outcome unknown; lines: median and (dashed) 99th percentile of ok";
    chart(title, run_data, run_verdict, LATENCY_HEIGHT, |scale| {
        let operations = &run_data.operations;
        let fail = dots(operations, Outcome::Fail, scale);
        let ok = dots(operations, Outcome::Ok, scale);
        let drawn = format!(
            "<path class=\"dots fails\" d=\"{fail}\"/><path class=\"dots ok\" d=\"{ok}\"/><path class=\"unknown\" d=\"{}\"/>{}",
            strokes(operations, scale),
            quantiles(run_data, scale)
        );
        paths(TOP + LATENCY_HEIGHT, &drawn) + &latency_axis()
    })
}

/// Returns the vertical position of a latency on the logarithmic scale.
fn latency_y(milliseconds: f64) -> f64 {
    let (low, high) = DECADES;
    let fraction = (milliseconds.max(1e-9).log10() - low) / (high - low);
    TOP + LATENCY_HEIGHT - fraction.clamp(0.0, 1.0) * (LATENCY_HEIGHT - INFO_ROW)
}

fn latency_axis() -> String {
    let decades = DECADES.0 as i32..DECADES.1 as i32;
    decades
        .map(|decade| 10_f64.powi(decade))
        .map(|value| y_label(latency_y(value), value))
        .collect()
}

/// A line across the plot with its value.
pub(super) fn y_label(y: f64, value: f64) -> String {
    format!(
        "<line class=\"axis\" x1=\"0\" y1=\"{y:.1}\" x2=\"100%\" y2=\"{y:.1}\"/>\
         <text class=\"dim small\" x=\"2\" y=\"{:.1}\">{value}</text>",
        y - 3.0
    )
}

/// A point for each operation, at the time of its invocation; points of one pixel are drawn once.
fn dots(operations: &[Point], outcome: Outcome, scale: &TimeScale) -> String {
    let mut places = BTreeSet::new();
    for operation in operations.iter().filter(|operation| operation.outcome == outcome) {
        let Some(latency) = operation.latency() else { continue };
        places.insert((
            scale.path_x(operation.invoked) as i64,
            latency_y(latency as f64 / 1e6) as i64,
        ));
    }
    places.iter().fold(String::new(), |mut path, (x, y)| {
        let _ = write!(path, "M{x} {y}h0");
        path
    })
}

/// Draws a stroke at the invocation of each operation whose outcome is unknown.
fn strokes(operations: &[Point], scale: &TimeScale) -> String {
    let unknown = |operation: &&Point| matches!(operation.outcome, Outcome::Info | Outcome::Open);
    let places: BTreeSet<_> = operations
        .iter()
        .filter(unknown)
        .map(|operation| scale.path_x(operation.invoked) as i64)
        .collect();
    places.iter().fold(String::new(), |mut path, x| {
        let _ = write!(path, "M{x} {}v8", TOP + 2.0);
        path
    })
}

/// Draws the median and the 99th percentile of the successful operations in each bucket.
fn quantiles(run_data: &RunData, scale: &TimeScale) -> String {
    let width = bucket_width(run_data);
    let mut latencies = vec![Vec::new(); BUCKETS as usize];
    for operation in run_data.operations.iter().filter(|operation| operation.outcome == Outcome::Ok)
    {
        latencies[bucket(operation.invoked, width)].extend(operation.latency());
    }
    let mut svg = String::new();
    for (class, fraction) in [("", 0.5), (" dashed", 0.99)] {
        let mut path = String::new();
        let mut is_after_gap = true;
        for (number, bucket) in latencies.iter_mut().enumerate() {
            bucket.sort_unstable();
            let Some(latency) = quantile(bucket, fraction) else {
                is_after_gap = true; // Nothing succeeded here: no line across the gap.
                continue;
            };
            let x = scale.path_x(width * number as u64 + width / 2);
            let command = if is_after_gap { 'M' } else { 'L' };
            let _ = write!(path, "{command}{x:.1} {:.1}", latency_y(latency as f64 / 1e6));
            is_after_gap = false;
        }
        let _ = write!(svg, "<path class=\"curve quantile{class}\" d=\"{path}\"/>");
    }
    svg
}

fn bucket_width(run_data: &RunData) -> u64 {
    (run_data.end / BUCKETS).max(1)
}

fn bucket(time: u64, width: u64) -> usize {
    (time / width).min(BUCKETS - 1) as usize
}

/// Draws the operations per second, with a curve for each outcome.
pub(super) fn rate(run_data: &RunData, run_verdict: &Judgement) -> String {
    let title = "Rate (operations per second): blue ok, yellow fail, red outcome unknown";
    let width = bucket_width(run_data);
    let mut counts =
        [vec![0_u64; BUCKETS as usize], vec![0; BUCKETS as usize], vec![0; BUCKETS as usize]];
    for operation in &run_data.operations {
        let kind = match operation.outcome {
            Outcome::Ok => 0,
            Outcome::Fail => 1,
            Outcome::Info | Outcome::Open => 2,
        };
        counts[kind][bucket(operation.invoked, width)] += 1;
    }
    let per_second = |count: u64| count as f64 * 1e9 / width as f64;
    let most = counts.iter().flatten().copied().max().unwrap_or(0).max(1);
    let top = round_up(per_second(most));
    chart(title, run_data, run_verdict, RATE_HEIGHT, |scale| {
        let y = |rate: f64| TOP + RATE_HEIGHT - rate / top * (RATE_HEIGHT - 14.0);
        let mut curves = String::new();
        for (class, counts) in ["ok", "fails", "infos"].iter().zip(&counts) {
            let mut path = String::new();
            for (number, count) in counts.iter().enumerate() {
                let from = scale.path_x(width * number as u64);
                let to = scale.path_x(width * (number as u64 + 1));
                let command = if number == 0 { 'M' } else { 'L' };
                let y = y(per_second(*count));
                let _ = write!(path, "{command}{from:.1} {y:.1}L{to:.1} {y:.1}");
            }
            let _ = write!(curves, "<path class=\"curve {class}\" d=\"{path}\"/>");
        }
        paths(TOP + RATE_HEIGHT, &curves)
            + &y_label(y(top), top)
            + &y_label(y(top / 2.0), top / 2.0)
    })
}

/// Draws a lane of roles for each node, with the terms of leaders, and gaps where it was down.
fn roles(run_data: &RunData, run_verdict: &Judgement) -> String {
    if run_data.lanes.is_empty() {
        return "<p class=\"legend\">No roles to show: there are no traces, and no leader was \
             observed.</p>\n"
            .into();
    }
    let title =
        "Roles: blue leader (with its term), yellow candidate, pale follower, gap down or no role";
    let height = LANE_HEIGHT * run_data.lanes.len() as f64;
    chart(title, run_data, run_verdict, height, |scale| {
        let mut svg = String::new();
        for (number, lane) in run_data.lanes.iter().enumerate() {
            let y = TOP + LANE_HEIGHT * number as f64 + 3.0;
            lane.segments.iter().for_each(|segment| svg += &role(segment, y, scale));
            let name = escape(&lane.node);
            let y = y + 13.0;
            let _ = write!(svg, "<text class=\"name\" x=\"4\" y=\"{y:.1}\">{name}</text>");
        }
        svg
    })
}

fn role(segment: &Segment, y: f64, scale: &TimeScale) -> String {
    let from = scale.x(segment.from);
    let to = scale.x(segment.to);
    let name = segment.role.name();
    let width = (to - from).max(0.1);
    let mut svg = format!(
        "<rect class=\"{name}\" x=\"{from:.2}%\" y=\"{y:.1}\" width=\"{width:.2}%\" height=\"{:.1}\"><title>{name}, term {}, {} to {} s</title></rect>",
        LANE_HEIGHT - 6.0,
        segment.term,
        seconds(segment.from),
        seconds(segment.to)
    );
    let label = segment.term.to_string();
    let label_fits = width > label.len() as f64 + 2.0;
    if segment.role == Role::Leader && segment.term > 0 && label_fits {
        let _ = write!(
            svg,
            "<text class=\"on small\" x=\"{to:.2}%\" dx=\"-4\" y=\"{:.1}\" text-anchor=\"end\">{label}</text>",
            y + 13.0
        );
    }
    svg
}

//! The rate and the latency of each kind of operation, beside its baseline and the times at which
//! the host was slow.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::ops::Range;

use checker::analysis::Judgement;
use checker::history::{Cause, Outcome};
use checker::quantiles::quantile;
use checker::timeline::baseline::{Calm, Level, calms};
use checker::timeline::demands::Demands;
use checker::timeline::host::{self, Host};
use faultline_base::sanitize::{html as escape, shortened};

use super::charts::y_label;
use super::run_data::RunData;
use super::svg::{TOP, TimeScale, chart, paths, round_up};

const HEIGHT: f64 = 96.0;
/// Room for the highest label.
const HEADROOM: f64 = 14.0;
/// The most kinds that are drawn, and the longest name.
const KINDS_MAX: usize = 8;
const NAME_CHARS_MAX: usize = 60;
/// The run is cut into at most so many pieces, of so many nanoseconds at least.
const PIECES_MAX: u64 = 100;
const PIECE_MIN: u64 = 500_000_000;

const LEGEND: &str = "Blue: operations that were served. Orange: all others, including redirects. \
    Dashed green: the baseline after a heal. Purple: faults. Grey: the host was slow.";

/// The operations of one kind that ended in each piece of the run.
struct Series {
    /// The latencies of those that were served, sorted.
    latencies: Vec<Vec<u64>>,
    others: Vec<usize>,
    count: usize,
}

/// What all charts of the section share.
struct Plot<'a> {
    run_data: &'a RunData,
    run_verdict: &'a Judgement,
    /// The length of a piece.
    piece: u64,
    calms: Vec<Calm>,
    slow_times: Vec<Range<u64>>,
}

/// Draws the section. A history that is not that of a run may have no real times, and gets none.
pub(super) fn section(run_data: &RunData, run_verdict: &Judgement) -> String {
    let history = &run_data.history;
    if history.phase("drive").is_none() || run_data.operations.len() < 2 {
        return String::new();
    }
    let bound = run_verdict.check(host::NAME).and_then(|it| it.figures.get(host::BOUND)?.as_u64());
    let plot = Plot {
        run_data,
        run_verdict,
        piece: (run_data.end / PIECES_MAX).max(PIECE_MIN),
        calms: calms(history, &Demands::of(history)),
        slow_times: Host::of(history, bound).slow_times(),
    };

    let mut kinds = Vec::from_iter(plot.series());
    kinds.sort_by_key(|(_, series)| std::cmp::Reverse(series.count));
    let mut html = format!("<h2>Rate and latency</h2>\n<p class=\"legend\">{LEGEND}</p>\n");
    html += "<section id=\"kinds\">";
    for (kind, series) in kinds.iter().take(KINDS_MAX) {
        html += &plot.rate(kind, series);
        html += &plot.latency(kind, series);
    }
    html += "</section>\n";
    if let more @ 1.. = kinds.len().saturating_sub(KINDS_MAX) {
        let _ = writeln!(html, "<p class=\"legend\">Rarer kinds that are not drawn: {more}.</p>");
    }
    html
}

impl Plot<'_> {
    fn series(&self) -> BTreeMap<&str, Series> {
        let pieces = (self.run_data.end / self.piece) as usize + 1;
        let new =
            || Series { latencies: vec![Vec::new(); pieces], others: vec![0; pieces], count: 0 };
        let mut kinds = BTreeMap::new();
        for (operation, point) in self.run_data.history.views().zip(&self.run_data.operations) {
            let Some(ended) = point.ended else { continue };
            let series = kinds.entry(operation.kind()).or_insert_with(new);
            let piece = (ended / self.piece) as usize;
            series.count += 1;
            let is_refusal =
                point.outcome == Outcome::Fail && operation.cause() == Some(Cause::State);
            if point.outcome == Outcome::Ok || is_refusal {
                series.latencies[piece].push(ended - point.invoked);
            } else {
                series.others[piece] += 1;
            }
        }
        for series in kinds.values_mut() {
            series.latencies.iter_mut().for_each(|latencies| latencies.sort_unstable());
        }
        kinds
    }

    fn rate(&self, kind: &str, series: &Series) -> String {
        let per_second = |count: usize| Some(count as f64 * 1e9 / self.piece as f64);
        let served = Vec::from_iter(series.latencies.iter().map(|it| per_second(it.len())));
        let others = Vec::from_iter(series.others.iter().map(|count| per_second(*count)));
        let baseline = self.baseline(kind, |level| level.rate);

        let values = served.iter().chain(&others).flatten().chain(baseline.iter().map(|it| &it.1));
        let top = round_up(values.fold(1.0, |most, value| value.max(most)));
        let y = |rate: f64| TOP + HEIGHT - rate / top * (HEIGHT - HEADROOM);
        self.draw(&format!("{}: per second", title(kind)), |scale| {
            let curves = self.curve("fails", &others, scale, y)
                + &self.curve("ok", &served, scale, y)
                + &levels(&baseline, scale, y);
            y_label(y(top), top) + &y_label(y(top / 2.0), top / 2.0) + &paths(TOP + HEIGHT, &curves)
        })
    }

    fn latency(&self, kind: &str, series: &Series) -> String {
        let milliseconds = |nanoseconds: u64| nanoseconds.max(1_000) as f64 / 1e6;
        let quantiles = |fraction: f64| {
            let pieces = series.latencies.iter();
            Vec::from_iter(pieces.map(|latencies| quantile(latencies, fraction).map(milliseconds)))
        };
        let medians = quantiles(0.5);
        let slowest = quantiles(0.99);
        let mut baseline = self.baseline(kind, |level| level.latency as f64 / 1e6);
        baseline.retain(|(_, latency)| *latency > 0.0);

        // The axis has the powers of ten that occur, and one millisecond.
        let values =
            medians.iter().chain(&slowest).flatten().chain(baseline.iter().map(|it| &it.1));
        let powers = values.map(|value| value.log10());
        let low = powers.clone().fold(0.0, f64::min).floor();
        let high = powers.fold(0.0, f64::max).floor() + 1.0;
        let y =
            |value: f64| TOP + HEIGHT - (value.log10() - low) / (high - low) * (HEIGHT - HEADROOM);
        let title = format!("{}: median latency in ms, and 99th percentile (faint)", title(kind));
        self.draw(&title, |scale| {
            let marks = (low as i32..=high as i32).map(|power| 10_f64.powi(power));
            let curves = self.curve("ok faint", &slowest, scale, y)
                + &self.curve("ok", &medians, scale, y)
                + &levels(&baseline, scale, y);
            String::from_iter(marks.map(|mark| y_label(y(mark), mark)))
                + &paths(TOP + HEIGHT, &curves)
        })
    }

    /// Returns a value of the baseline of a kind, for each calm time that has one.
    fn baseline(&self, kind: &str, value: fn(&Level) -> f64) -> Vec<(Range<u64>, f64)> {
        let level = |calm: &Calm| Some((calm.time.clone(), value(calm.baseline.get(kind)?)));
        self.calms.iter().filter_map(level).collect()
    }

    fn draw(&self, title: &str, curves: impl FnOnce(&TimeScale) -> String) -> String {
        chart(title, self.run_data, self.run_verdict, HEIGHT, |scale| {
            let mut svg = String::new();
            for time in &self.slow_times {
                let from = scale.x(time.start);
                let width = scale.x(time.end) - from;
                let _ = write!(
                    svg,
                    "<rect class=\"slow\" x=\"{from:.2}%\" y=\"{TOP}\" width=\"{width:.2}%\" \
                     height=\"{HEIGHT}\"><title>the host was slow</title></rect>"
                );
            }
            svg + &curves(scale)
        })
    }

    /// Draws a step for each piece that has a value.
    fn curve(
        &self,
        class: &str,
        values: &[Option<f64>],
        scale: &TimeScale,
        y: impl Fn(f64) -> f64,
    ) -> String {
        let mut path = String::new();
        let mut command = 'M';
        for (number, value) in (0..).zip(values) {
            let Some(value) = value else {
                command = 'M';
                continue;
            };
            let from = scale.path_x(self.piece.saturating_mul(number));
            let to = scale.path_x(self.piece.saturating_mul(number + 1));
            let _ = write!(path, "{command}{from:.1} {:.1}H{to:.1}", y(*value));
            command = 'L';
        }
        format!("<path class=\"curve {class}\" d=\"{path}\"/>")
    }
}

fn levels(baseline: &[(Range<u64>, f64)], scale: &TimeScale, y: impl Fn(f64) -> f64) -> String {
    let mut path = String::new();
    for (time, value) in baseline {
        let from = scale.path_x(time.start);
        let _ = write!(path, "M{from:.1} {:.1}H{:.1}", y(*value), scale.path_x(time.end));
    }
    format!("<path class=\"curve baseline dashed\" d=\"{path}\"/>")
}

fn title(kind: &str) -> String {
    escape(&shortened(kind, NAME_CHARS_MAX))
}

//! Scales, axes and bands that all static charts share.
//!
//! Horizontal places are percentages of the width. So a chart fits every page, and its texts keep
//! their size.

use std::fmt::Write;

use checker::analysis::Judgement;
use faultline_base::sanitize::html as escape;

use super::run_data::RunData;

/// Room above the plot for the names of faults and phases.
pub(super) const TOP: f64 = 34.0;
/// The least distance between two labels, in percent of the width.
const LABEL_GAP: f64 = 4.0;
const LABEL_HEIGHT: f64 = 16.0;

/// Maps times (nanoseconds) to places, in percent of the width.
#[derive(Clone, Copy, Debug)]
pub(super) struct TimeScale {
    to: f64,
}

impl TimeScale {
    /// A scale from the beginning of the history to its end.
    pub(super) fn new(end: u64) -> Self {
        Self { to: end.max(1) as f64 }
    }

    pub(super) fn x(&self, time: u64) -> f64 {
        (time as f64 / self.to * 100.0).clamp(0.0, 100.0)
    }

    /// Returns a place within [`paths`].
    pub(super) fn path_x(&self, time: u64) -> f64 {
        self.x(time) / 100.0 * PATH_WIDTH
    }

    /// Returns about ten round times, each in nanoseconds and as a label in seconds.
    fn ticks(&self) -> Vec<(u64, String)> {
        let step = round_up(self.to / 10.0 / 1e9);
        let digits = (-step.log10().floor()).max(0.0) as usize;
        (0..=(self.to / 1e9 / step).floor() as u64)
            .map(|number| number as f64 * step)
            .map(|at| ((at * 1e9) as u64, format!("{at:.digits$}")))
            .collect()
    }

    /// The time axis below a plot.
    fn axis(&self, bottom: f64) -> String {
        let mut svg =
            format!("<line class=\"axis\" x1=\"0\" y1=\"{bottom}\" x2=\"100%\" y2=\"{bottom}\"/>");
        for (time, label) in self.ticks() {
            let x = self.x(time);
            let y = bottom + 16.0;
            let anchor = match x {
                x if x < 2.0 => "start",
                x if x > 98.0 => "end",
                _ => "middle",
            };
            let _ = write!(
                svg,
                "<text class=\"dim small\" x=\"{x:.2}%\" y=\"{y}\" text-anchor=\"{anchor}\">{label}</text>"
            );
        }
        svg
    }
}

/// Returns the next number that is 1, 2 or 5 times a power of ten.
pub(super) fn round_up(number: f64) -> f64 {
    let power = 10_f64.powf(number.log10().floor());
    let steps = [1.0, 2.0, 5.0].map(|factor| factor * power);
    steps.into_iter().find(|step| *step >= number).unwrap_or(power * 10.0)
}

/// The width of the plot in which [`paths`] are drawn.
const PATH_WIDTH: f64 = 1000.0;

/// Stretches paths over the whole width. Their lines and dots keep their shape.
pub(super) fn paths(height: f64, paths: &str) -> String {
    format!(
        "<svg viewBox=\"0 0 {PATH_WIDTH} {height}\" width=\"100%\" height=\"{height}\" preserveAspectRatio=\"none\">{paths}</svg>"
    )
}

/// A chart with a title, the bands of the faults, the phases and the time axis; `draw` adds the
/// rest.
pub(super) fn chart(
    title: &str,
    run_data: &RunData,
    run_verdict: &Judgement,
    height: f64,
    draw: impl FnOnce(&TimeScale) -> String,
) -> String {
    let scale = TimeScale::new(run_data.end);
    let bottom = TOP + height;
    format!(
        "<figure><figcaption>{title}</figcaption><svg width=\"100%\" height=\"{:.0}\" role=\"img\" aria-label=\"{title}\">{}{}{}{}</svg></figure>\n",
        bottom + 24.0,
        bands(run_verdict, &scale, run_data.end, bottom),
        phases(run_data, &scale, bottom),
        draw(&scale),
        scale.axis(bottom),
    )
}

/// Draws a band for each fault, and its name where there is room.
fn bands(run_verdict: &Judgement, scale: &TimeScale, end: u64, bottom: f64) -> String {
    let mut svg = String::new();
    let mut labels: Vec<(f64, String)> = Vec::new();
    for fault in &run_verdict.faults {
        let Some(began) = fault.began else { continue };
        let from = scale.x(began);
        let to = scale.x(fault.ended.unwrap_or(end));
        let class = if fault.effective { "band" } else { "vacuous" };
        let title = format!("{}: {}; {}", fault.id, fault.action, fault.effect);
        let _ = write!(
            svg,
            "<rect class=\"{class}\" x=\"{from:.2}%\" y=\"{TOP}\" width=\"{:.2}%\" height=\"{:.1}\"><title>{}</title></rect>",
            (to - from).max(0.15),
            bottom - TOP,
            escape(&title)
        );
        if labels.last().is_none_or(|(last, _)| from - last >= LABEL_GAP) {
            labels.push((from, escape(&format!("{} {}", fault.id, fault.action))));
        }
    }
    // Each name has a box that ends at the next. Only HTML can shorten a text to fit its box.
    let ends = labels.iter().skip(1).map(|(next, _)| *next).chain([100.0]);
    for ((from, name), to) in labels.iter().zip(ends) {
        let width = to - from;
        let y = TOP - LABEL_HEIGHT;
        let _ = write!(
            svg,
            "<foreignObject x=\"{from:.2}%\" y=\"{y}\" width=\"{width:.2}%\" height=\"{LABEL_HEIGHT}\">\
             <div class=\"fault-name\" title=\"{name}\">{name}</div></foreignObject>"
        );
    }
    svg
}

/// Draws a line where each phase begins, and its name where there is room.
fn phases(run_data: &RunData, scale: &TimeScale, bottom: f64) -> String {
    let mut svg = String::new();
    let mut last_label = f64::NEG_INFINITY;
    for (name, time) in &run_data.phases {
        let x = scale.x(*time);
        let _ = write!(
            svg,
            "<line class=\"phase\" x1=\"{x:.2}%\" y1=\"16\" x2=\"{x:.2}%\" y2=\"{bottom}\"/>"
        );
        if x - last_label > 4.0 * LABEL_GAP && x < 94.0 {
            last_label = x;
            let name = escape(name);
            let _ = write!(
                svg,
                "<text class=\"dim small\" x=\"{x:.2}%\" dx=\"3\" y=\"14\">{name}</text>"
            );
        }
    }
    svg
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_round_and_within() {
        let labels = |end_ms: u64| -> Vec<String> {
            let scale = TimeScale::new(end_ms * 1_000_000);
            scale.ticks().into_iter().map(|(_, label)| label).collect()
        };
        assert_eq!(labels(10_000)[..3], ["0", "1", "2"]);
        assert_eq!(labels(16_000).last().unwrap(), "16");
        assert_eq!(labels(100)[..2], ["0.00", "0.01"]);
        assert!(labels(0).len() < 20);
    }

    #[test]
    fn numbers_are_rounded_up_to_1_2_or_5() {
        for (number, round) in [(1.0, 1.0), (1.1, 2.0), (37.0, 50.0), (612.0, 1000.0), (0.3, 0.5)] {
            assert!((round_up(number) - round).abs() < 1e-9, "{number}");
        }
    }
}

//! The chart of memory: a row for each node, all on one scale.

use std::collections::BTreeMap;
use std::fmt::Write;

use checker::analysis::Judgement;
use faultline_base::run_directory::memory::{self, MemorySample, Peak};
use faultline_base::sanitize::html as escape;

use super::super::{mebibytes, seconds};
use super::run_data::RunData;
use super::svg::{self, TOP, TimeScale};

const ROW_HEIGHT: f64 = 56.0;
/// The part of a row that its label leaves to the curve.
const CURVE_HEIGHT: f64 = 38.0;

/// Draws the memory of each node over time. Empty if it was not measured.
pub(super) fn section(run_data: &RunData, run_verdict: &Judgement) -> String {
    let peaks = memory::peaks(&run_data.memory);
    let Some(most) = peaks.values().map(|peak| peak.bytes).max() else { return String::new() };
    let title = format!("Memory of all processes of each node, from 0 to {}", mebibytes(most));
    let height = ROW_HEIGHT * peaks.len() as f64;
    let chart = svg::chart(&title, run_data, run_verdict, height, |scale| {
        let mut curves = String::new();
        let mut labels = String::new();
        for (row, (node, peak)) in (1..).zip(&peaks) {
            let bottom = TOP + ROW_HEIGHT * f64::from(row);
            curves += &curve(&columns(&run_data.memory, node, scale), most, bottom);
            labels += &label(node, *peak, bottom);
        }
        svg::paths(TOP + height, &curves) + &labels
    });
    format!("<h2>Memory</h2>\n{chart}")
}

/// Returns the most bytes of a node at each horizontal place, so that a long run has a small chart.
fn columns(samples: &[MemorySample], node: &str, scale: &TimeScale) -> BTreeMap<i64, u64> {
    let mut columns = BTreeMap::new();
    for sample in samples {
        let most: &mut u64 = columns.entry(scale.path_x(sample.time) as i64).or_default();
        *most = sample.bytes.get(node).copied().unwrap_or_default().max(*most);
    }
    columns
}

fn curve(columns: &BTreeMap<i64, u64>, most: u64, bottom: f64) -> String {
    let mut points = String::new();
    for (x, bytes) in columns {
        let y = bottom - CURVE_HEIGHT * *bytes as f64 / most.max(1) as f64;
        let _ = write!(points, " {x} {y:.1}");
    }
    format!("<path class=\"curve ok\" d=\"M{points}\"/>")
}

/// Draws the zero line of a row, and the name of its node with the peak.
fn label(node: &str, peak: Peak, bottom: f64) -> String {
    format!(
        "<line class=\"axis\" x1=\"0\" y1=\"{bottom}\" x2=\"100%\" y2=\"{bottom}\"/>\
         <text class=\"name small\" x=\"4\" y=\"{}\">{}: peak {} at {} s</text>",
        bottom - CURVE_HEIGHT - 4.0,
        escape(node),
        mebibytes(peak.bytes),
        seconds(peak.time)
    )
}

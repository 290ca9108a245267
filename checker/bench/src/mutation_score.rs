//! Compares what runs would have detected with what they did detect.
//!
//! The same campaign runs with the correct node and with planted bugs. Its groups of runs differ
//! in their clients. The correct node shows what the check `notices` says of a group, and the bugs
//! show how often its clients detect a violation.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::Result;
use crate::plot::{HEIGHT, MARGIN, WIDTH, axes};

/// A line of `trials.jsonl`.
#[derive(Deserialize)]
struct Line {
    #[serde(rename = "trial")]
    run: Option<Run>,
}

#[derive(Deserialize)]
struct Run {
    #[serde(default)]
    settings: Vec<String>,
    #[serde(default)]
    violations: Vec<String>,
    #[serde(default)]
    notices: BTreeMap<String, Noticed>,
}

#[derive(Deserialize)]
struct Noticed {
    noticed: f64,
    told: f64,
}

/// The mutants that clients of registers can see.
const MISTAKES: [&str; 5] =
    ["lost_write", "lost_after_read", "read_100ms_old", "read_10ms_old", "missed_write"];

/// Draws a point for each group: the mean fraction of mutants that `correct` would have detected,
/// and the fraction of the runs in `bugs` whose clients saw a violation. All are directories of
/// campaigns.
pub fn svg(correct: &Path, bugs: &[PathBuf]) -> Result<String> {
    let power = groups(correct)?.into_iter().map(|(group, runs)| (group, power(&runs)));
    let mut detected = BTreeMap::<_, (usize, usize)>::new();
    for directory in bugs {
        for (group, runs) in groups(directory)? {
            let sum = detected.entry(group).or_default();
            sum.0 += runs.iter().filter(|run| run.is_detected_by_clients()).count();
            sum.1 += runs.len();
        }
    }
    let points = power.filter_map(|(group, power)| {
        let (detected, all) = detected.get(&group)?;
        Some((power, 100.0 * *detected as f64 / *all as f64))
    });
    let points: Vec<_> = points.collect();
    if points.len() < 3 {
        return Err("the campaigns have too few groups of trials in common".into());
    }
    Ok(draw(&points))
}

impl Run {
    fn is_detected_by_clients(&self) -> bool {
        self.violations.iter().any(|violation| violation.starts_with("linearizable"))
    }
}

/// Reads the runs of a campaign by their settings.
fn groups(directory: &Path) -> Result<BTreeMap<Vec<String>, Vec<Run>>> {
    let path = directory.join("trials.jsonl");
    let text =
        std::fs::read_to_string(&path).map_err(|why| format!("{}: {why}", path.display()))?;
    let mut groups = BTreeMap::<_, Vec<Run>>::new();
    for line in text.lines() {
        if let Some(mut run) = serde_json::from_str::<Line>(line)?.run {
            run.settings.retain(|setting| !setting.starts_with("expect"));
            groups.entry(run.settings.clone()).or_default().push(run);
        }
    }
    Ok(groups)
}

/// Returns the mean fraction of the mutants that the runs would have detected, in percent.
fn power(runs: &[Run]) -> f64 {
    let fraction = |mistake: &&str| {
        let all = runs.iter().filter_map(|run| run.notices.get(*mistake));
        let sum = all.fold((0.0, 0.0), |sum, one| (sum.0 + one.noticed, sum.1 + one.told));
        100.0 * sum.0 / f64::max(sum.1, 1.0)
    };
    MISTAKES.iter().map(fraction).sum::<f64>() / MISTAKES.len() as f64
}

/// Returns Pearson's coefficient.
fn correlation(points: &[(f64, f64)]) -> f64 {
    let count = points.len() as f64;
    let mean = |of: fn(&(f64, f64)) -> f64| points.iter().map(of).sum::<f64>() / count;
    let x = mean(|point| point.0);
    let y = mean(|point| point.1);
    let sum = |of: &dyn Fn(f64, f64) -> f64| -> f64 {
        points.iter().map(|point| of(point.0 - x, point.1 - y)).sum()
    };
    sum(&|x, y| x * y) / (sum(&|x, _| x * x) * sum(&|_, y| y * y)).sqrt()
}

fn draw(points: &[(f64, f64)]) -> String {
    let highest = points.iter().map(|point| point.1).fold(1.0, f64::max) * 1.1;
    let x = |power: f64| MARGIN + power / 100.0 * (WIDTH - 2.0 * MARGIN);
    let y = |fraction: f64| HEIGHT - MARGIN - fraction / highest * (HEIGHT - 2.0 * MARGIN);
    let percent = |value: f64| format!("{value:.0} %");
    let mut svg = axes((100.0, &percent), (highest, &percent));
    for (power, fraction) in points {
        let _ = writeln!(
            svg,
            r##"<circle cx="{:.1}" cy="{:.1}" r="5" fill="#1b6ca8"/>"##,
            x(*power),
            y(*fraction)
        );
    }
    let _ = writeln!(
        svg,
        r#"<text x="{:.0}" y="{:.0}" text-anchor="middle">mutation score of the correct node's histories</text>
<text x="{MARGIN}" y="{:.0}">runs in which clients found a planted bug (correlation {:.2})</text>"#,
        WIDTH / 2.0,
        HEIGHT - 12.0,
        MARGIN - 20.0,
        correlation(points)
    );
    svg + "</svg>\n"
}

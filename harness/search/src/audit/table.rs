//! The result of an audit as Markdown, which terminals show well too.

use std::fmt::Write;

use faultline_base::console::counted;

use crate::detection::{Detection, Effort, Kind, Tally, upper_bound};

/// Returns the table of all bugs. *First* is the effort until the first run that found the bug.
pub fn markdown(detection: &Detection) -> String {
    let mut text = String::from(
        "| bug | by recipe | first | by generic workloads | first | simulated | first |\n\
         |---|---|---|---|---|---|---|\n",
    );
    for (bug, sets) in &detection.bugs {
        let cells = Kind::ALL.map(|kind| sets.of(kind));
        let cells = cells.map(|tally| format!("{} | {}", found_cell(tally), first_cell(tally)));
        let _ = writeln!(text, "| `{bug}` | {} |", cells.join(" | "));
    }
    text
}

/// Returns the metrics of all bugs together, a line each.
pub fn summary(detection: &Detection) -> String {
    let mut text = String::new();
    for kind in Kind::ALL {
        let name = match kind {
            Kind::Recipe => "recipes",
            Kind::Generic => "generic workloads",
            Kind::Simulated => "generic workloads, simulated",
        };
        let tallies = detection.bugs.values().map(|sets| sets.of(kind));
        let tallies = tallies.filter(|tally| tally.runs > 0);
        let tallies: Vec<_> = tallies.collect();
        if let Some(found) = found_as_black_box(&tallies) {
            let all = tallies.len();
            let _ = writeln!(text, "* {name}, by black-box checks: {found} of {all} bugs found");
        }
        if !tallies.is_empty() {
            let _ = writeln!(text, "* {name}: {}", detections(&tallies));
        }
        let correct = detection.correct.of(kind);
        if correct.runs > 0 {
            let _ = writeln!(text, "* {name}, correct binary: {}", false_positives(correct));
        }
    }
    if !detection.harness.is_empty() {
        let found = detection.harness.values().filter(|tally| tally.first.is_some()).count();
        let all = detection.harness.len();
        let _ = writeln!(text, "* harness mutants: {found} of {all} detected");
    }
    text
}

/// Counts the bugs that any server would have shown. None if nothing ran, or that is not recorded.
fn found_as_black_box(tallies: &[&Tally]) -> Option<usize> {
    let runs = tallies.iter().map(|tally| tally.black_box).collect::<Option<Vec<_>>>()?;
    (!runs.is_empty()).then(|| runs.iter().filter(|runs| **runs > 0).count())
}

/// Describes how many bugs were found, and with how much effort.
fn detections(tallies: &[&Tally]) -> String {
    let found = tallies.iter().filter(|tally| tally.first.is_some()).count();
    let runs = tallies.iter().map(|tally| tally.runs).sum::<u64>();
    let efforts: Vec<_> = tallies.iter().map(|tally| tally.first).collect();
    format!(
        "{found} of {} bugs found in {runs} runs; until the first finding: median {}, 95th \
         percentile {}",
        tallies.len(),
        quantile(&efforts, 0.5),
        quantile(&efforts, 0.95)
    )
}

fn false_positives(Tally { runs, found, unknown, .. }: &Tally) -> String {
    let decided = runs - unknown;
    let bound = (1000.0 * upper_bound(*found, decided)).ceil() / 10.0; // a bound rounds up
    format!(
        "false positives in {found} of {decided} runs (at most {bound:.1} %, with 95 % \
         confidence); {unknown} more unknown"
    )
}

/// Returns a quantile by nearest rank, of runs and of seconds. Bugs that were not found took longer
/// than all others.
fn quantile(efforts: &[Option<Effort>], fraction: f64) -> String {
    // Runs and seconds are ranked separately, so they may be those of different bugs.
    let quantile_of = |measure: fn(&Effort) -> f64| {
        let values = efforts.iter().map(|effort| effort.as_ref().map_or(f64::INFINITY, measure));
        let mut values = Vec::from_iter(values);
        values.sort_by(f64::total_cmp);
        checker::quantiles::quantile(&values, fraction).unwrap_or(f64::INFINITY)
    };
    let runs = quantile_of(|effort| effort.runs as f64);
    let seconds = quantile_of(|effort| effort.seconds);
    if runs.is_finite() {
        format!("{} and {seconds:.0} s", counted(runs as u64, "run"))
    } else {
        "not reached".into()
    }
}

fn found_cell(tally: &Tally) -> String {
    match (tally.runs, tally.black_box) {
        (0, _) => "–".into(),
        (runs, Some(black_box)) => {
            format!("{} of {runs} ({black_box} as a black box)", tally.found)
        }
        (runs, None) => format!("{} of {runs}", tally.found),
    }
}

fn first_cell(tally: &Tally) -> String {
    let text = |effort: Effort| format!("run {}, {:.0} s", effort.runs, effort.seconds);
    tally.first.map_or_else(|| "–".into(), text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::detection::ByKind;

    fn tally(records: u64, found: u64, runs: u64) -> Tally {
        let first = (found > 0).then_some(Effort { runs, seconds: 10.0 * runs as f64 });
        Tally { runs: records, found, black_box: Some(found / 3), unknown: 0, first }
    }

    #[test]
    fn table_and_summary_say_what_was_found_and_what_was_not() {
        let sets = |recipe, generic| ByKind { recipe, generic, simulated: tally(40, 4, 9) };
        let detection = Detection {
            bugs: [
                ("easy".into(), sets(tally(5, 5, 1), tally(20, 3, 4))),
                ("hard".into(), sets(tally(5, 2, 3), tally(20, 0, 0))),
                ("new".into(), sets(tally(5, 4, 2), tally(0, 0, 0))),
            ]
            .into(),
            correct: sets(tally(15, 0, 0), tally(20, 1, 7)),
            harness: [("kill-kills-nothing".into(), tally(1, 1, 1))].into(),
            ..Detection::default()
        };
        insta::assert_snapshot!(markdown(&detection) + "\n" + &summary(&detection), @"
        | bug | by recipe | first | by generic workloads | first | simulated | first |
        |---|---|---|---|---|---|---|
        | `easy` | 5 of 5 (1 as a black box) | run 1, 10 s | 3 of 20 (1 as a black box) | run 4, 40 s | 4 of 40 (1 as a black box) | run 9, 90 s |
        | `hard` | 2 of 5 (0 as a black box) | run 3, 30 s | 0 of 20 (0 as a black box) | – | 4 of 40 (1 as a black box) | run 9, 90 s |
        | `new` | 4 of 5 (1 as a black box) | run 2, 20 s | – | – | 4 of 40 (1 as a black box) | run 9, 90 s |

        * recipes, by black-box checks: 2 of 3 bugs found
        * recipes: 3 of 3 bugs found in 15 runs; until the first finding: median 2 runs and 20 s, 95th percentile 3 runs and 30 s
        * recipes, correct binary: false positives in 0 of 15 runs (at most 18.2 %, with 95 % confidence); 0 more unknown
        * generic workloads, by black-box checks: 1 of 2 bugs found
        * generic workloads: 1 of 2 bugs found in 40 runs; until the first finding: median 4 runs and 40 s, 95th percentile not reached
        * generic workloads, correct binary: false positives in 1 of 20 runs (at most 21.7 %, with 95 % confidence); 0 more unknown
        * generic workloads, simulated, by black-box checks: 3 of 3 bugs found
        * generic workloads, simulated: 3 of 3 bugs found in 120 runs; until the first finding: median 9 runs and 90 s, 95th percentile 9 runs and 90 s
        * generic workloads, simulated, correct binary: false positives in 4 of 40 runs (at most 21.5 %, with 95 % confidence); 0 more unknown
        * harness mutants: 1 of 1 detected
        ");
    }
}

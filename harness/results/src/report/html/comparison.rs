//! Two runs side by side: verdicts, latencies, availability and charts.

use std::collections::BTreeSet;

use checker::analysis::Judgement;
use checker::input::InputLimits;
use checker::quantiles::quantile;
use checker::report::CheckReport;
use checker::run_checks::availability;
use checker::verdict::Verdict;
use faultline_base::sanitize::html as escape;
use serde_json::Value;

use super::super::word;
use super::run_data::RunData;
use super::tables::{duration, latencies, table};
use super::{address, charts, class, head};
use crate::old_runs::OldRun;

/// A run with all that is compared of it.
struct Side {
    name: String,
    run_verdict: Judgement,
    run_data: RunData,
}

/// Builds the page that compares two runs that were checked.
pub(crate) fn page(
    runs: [(&OldRun, Judgement); 2],
    limits: &InputLimits,
) -> anyhow::Result<String> {
    let [first, second] = runs.map(|(run, run_verdict)| -> anyhow::Result<_> {
        let run_data = RunData::read(&run.path, &(*limits).into())?;
        Ok(Side { name: run.name(), run_verdict, run_data })
    });
    let sides = [first?, second?];
    let mut page = head("Comparison", "form-action 'none'") + "<h1>Two runs compared</h1>\n";
    let (same, different) = checks(&sides);
    let overall = sides.each_ref().map(|side| verdict(side.run_verdict.verdict));
    let overall = [vec!["all checks".to_string()], overall.into()].concat();
    page += "<h2>Verdicts</h2>\n";
    page += &columns(&sides, &[vec![overall], different].concat());
    page += &format!(
        "<details><summary>{} checks with the same verdict</summary>{}</details>\n",
        same.len(),
        columns(&sides, &same)
    );
    page += "<h2>Latency of operations that succeeded</h2>\n";
    page += &columns(&sides, &times(&sides));
    page += "<h2>Availability</h2>\n";
    page += &columns(&sides, &gaps(&sides));
    for side in &sides {
        page +=
            &format!("<h2>{}</h2>\n{}", link(side), charts::all(&side.run_data, &side.run_verdict));
    }
    Ok(page + "</main></body></html>\n")
}

fn link(side: &Side) -> String {
    format!("<a href=\"runs/{}/\">{}</a>", address(&side.name), escape(&side.name))
}

/// Formats a table with a column for each run. Rows of times have one more for the change.
fn columns(sides: &[Side; 2], rows: &[Vec<String>]) -> String {
    let [first, second] = sides.each_ref().map(|side| escape(&side.name));
    let width = rows.first().map_or(0, Vec::len);
    table(&["compared", &first, &second, "#change"][..width], rows)
}

/// Lists the checks to which both runs gave the same verdict, and the others.
fn checks(sides: &[Side; 2]) -> (Vec<Vec<String>>, Vec<Vec<String>>) {
    let all = sides.iter().flat_map(|side| &side.run_verdict.checks);
    let names: BTreeSet<_> = all.map(|check| &check.name).collect();
    let mut same = Vec::new();
    let mut different = Vec::new();
    for name in names {
        let [first, second] = sides.each_ref().map(|side| side.run_verdict.check(name));
        let is_same = first.map(|check| check.verdict) == second.map(|check| check.verdict);
        let row = vec![escape(name), cell(first), cell(second)];
        if is_same { same.push(row) } else { different.push(row) }
    }
    (same, different)
}

fn cell(check: Option<&CheckReport>) -> String {
    check.map_or_else(
        || "not checked".into(),
        |check| format!("{} {}", verdict(check.verdict), escape(&check.detail)),
    )
}

fn verdict(verdict: Verdict) -> String {
    format!("<b class=\"{}\">{}</b>", class(verdict), word(verdict))
}

/// Compares the median and the 99th percentile of the latency of each kind of operation.
fn times(sides: &[Side; 2]) -> Vec<Vec<String>> {
    let kinds: BTreeSet<_> =
        sides.iter().flat_map(|side| side.run_verdict.operations.keys()).collect();
    let mut rows = Vec::new();
    for kind in kinds {
        let sorted = sides.each_ref().map(|side| latencies(&side.run_data, kind));
        for (name, fraction) in [("p50", 0.5), ("p99", 0.99)] {
            let times = sorted.each_ref().map(|sorted| quantile(sorted, fraction));
            rows.push(row(&format!("{kind}, {name}"), times));
        }
    }
    rows
}

/// Compares the longest outage and the slowest recovery.
fn gaps(sides: &[Side; 2]) -> Vec<Vec<String>> {
    let metric = |side: &Side, name: &str| -> Option<u64> {
        let metrics = &side.run_verdict.check(availability::NAME)?.figures;
        match metrics.get(name)? {
            Value::Object(times) => times.values().filter_map(Value::as_u64).max(),
            time => time.as_u64(),
        }
    };
    let named = [
        ("longest time without a success", "longest_gap_ns"),
        ("slowest recovery after a fault", "recovery_ns"),
    ];
    named.map(|(name, key)| row(name, sides.each_ref().map(|side| metric(side, key)))).into()
}

/// Compares two lengths of time, in nanoseconds.
fn row(name: &str, times: [Option<u64>; 2]) -> Vec<String> {
    let change = match times {
        [Some(before), Some(after)] if before > 0 => {
            format!("{:+.0} %", (after as f64 / before as f64 - 1.0) * 100.0)
        }
        _ => "–".into(),
    };
    let [first, second] = times.map(|time| time.map_or_else(|| "–".into(), duration));
    vec![escape(name), first, second, change]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn change_is_relative_to_the_first_run() {
        let cells = |times| row("read, p99", times);
        let [faster, new] = [[Some(2_000_000), Some(1_500_000)], [None, Some(1)]].map(cells);
        assert_eq!(faster, ["read, p99", "2.00 ms", "1.50 ms", "-25 %"]);
        assert_eq!(new, ["read, p99", "–", "1 ns", "–"]);
    }
}

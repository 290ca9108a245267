//! The tables of the page.

use checker::analysis::Judgement;
use checker::history::Outcome;
use checker::mutation::{self, Mutation, Noticed};
use checker::quantiles::quantile;
use checker::verdict::{FailureReason, FaultReport, Verdict};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize::html as escape;

use super::super::{NO_FAULTS, blind_checks, had_no_faults, skipped, span, word};
use super::axis::Axis;
use super::class;
use super::run_data::RunData;
use crate::story::{IncidentRow, Story, gap};

/// Longer tables are collapsed.
const ROWS_MAX: usize = 12;

pub(super) fn guarantees(run_verdict: &Judgement) -> String {
    let mut rows = Vec::new();
    for result in &run_verdict.guarantees {
        let name = format!("<span class=\"whole\">{}</span>", escape(&result.name));
        let verdict =
            format!("<b class=\"{}\">{}</b>", class(result.verdict), word(result.verdict));
        rows.push(vec![name, verdict, escape(&result.promise), escape(&result.detail)]);
    }
    if rows.is_empty() {
        return String::new();
    }
    let header = ["guarantee", "verdict", "promise", "details"];
    format!("<h2>Guarantees</h2>\n{}", table(&header, &rows))
}

pub(super) fn incidents(story: &Story<'_>, verdict: Verdict) -> String {
    let row = |row: &IncidentRow<'_>| {
        let [number, at, faults, leader, writes, remarks] = row.cells().map(|cell| escape(&cell));
        let faults = format!("<a href=\"#incident={number}\">{faults}</a>");
        let leader = format!("<span class=\"whole\">{leader}</span>");
        // In a pass, a system that was below its baseline for a while has done nothing wrong.
        let is_harmless = verdict == Verdict::Valid && !row.incident.degraded;
        let class = if is_harmless { "remark harmless" } else { "remark" };
        let remarks = format!("<b class=\"{class}\">{remarks}</b>");
        let has_resumed = !row.incident.reads_never_resumed;
        let reads = if has_resumed { gap(row.incident.read_gap_ns) } else { "to the end".into() };
        vec![number, at, faults, leader, writes, reads, remarks]
    };
    let [.., outage, _] = story.header();
    let outage = format!("#{outage}");
    let header = ["incident", "#at", "fault", "leader", &outage, "#reads stopped", ""];
    let rows = Vec::from_iter(story.incidents.iter().map(row));
    if rows.is_empty() {
        return String::new();
    }
    format!("<h2>Incidents</h2>\n<div id=\"incidents\">{}</div>\n", table(&header, &rows))
}

pub(super) fn checks(info: Option<&RunInfo>, run_verdict: &Judgement) -> String {
    let row = |check: skipped::Row| {
        let class = class(check.verdict.unwrap_or(Verdict::Unknown));
        let word = check.word();
        let name = format!("<span class=\"whole\">{}</span>", escape(&check.name));
        vec![name, format!("<b class=\"{class}\">{word}</b>"), escape(&check.detail)]
    };
    let blind = info.and_then(blind_checks);
    let blind = blind.map(|blind| vec!["not checked".into(), "–".into(), escape(&blind)]);
    let rows: Vec<_> = skipped::rows(run_verdict).into_iter().map(row).chain(blind).collect();
    format!("<h2>Checks</h2>\n{}", table(&["check", "verdict", "details"], &rows))
}

/// Lists the kinds of mutants, and how many of each the checks detected.
pub(super) fn mutation_scores(run_verdict: &Judgement) -> String {
    let found = mutation::scores(&run_verdict.checks);
    if found.is_empty() {
        return String::new();
    }
    let row = |(kind, score): (&Mutation, &Noticed)| {
        let of = format!("{} of {}", score.noticed, score.told);
        vec![kind.to_string(), of, format!("{} %", score.whole_percent())]
    };
    let rows: Vec<_> = found.iter().map(row).collect();
    let legend = "Each mutant adds one anomaly to the valid history. The table shows how many the \
         checkers detected.";
    format!(
        "<h2>Mutation testing</h2>\n<p class=\"legend\">{legend}</p>{}",
        table(&["mutant", "#detected", "#score"], &rows)
    )
}

/// Lists the reasons why operations did not succeed.
pub(super) fn failures(run_data: &RunData) -> String {
    let failures = run_data.history.failures();
    if failures.is_empty() {
        return String::new();
    }
    let row = |failure: &FailureReason| {
        let reason = match failure.reason.as_str() {
            "" => "no reason was recorded",
            reason => reason,
        };
        let outcome = match failure.outcome.as_str() {
            "fail" => "failed",
            "open" => "never completed",
            _ => "outcome unknown",
        };
        let kinds = failure.operations.iter().map(|(name, count)| format!("{name} {count}"));
        let kinds = kinds.collect::<Vec<_>>().join(", ");
        vec![escape(reason), outcome.into(), failure.count().to_string(), escape(&kinds)]
    };
    let rows: Vec<_> = failures.iter().map(row).collect();
    let table = table(&["reason", "outcome", "#operations", "by kind"], &rows);
    format!("<h2>Why operations did not succeed</h2>\n{}", collapsed(rows.len(), "reasons", table))
}

/// Lists outcomes and latencies by kind of operation.
pub(super) fn operations(run_data: &RunData, run_verdict: &Judgement) -> String {
    let mut rows = Vec::new();
    for (name, counts) in &run_verdict.operations {
        let latencies = latencies(run_data, name);
        let quantiles = [0.5, 0.9, 0.99, 0.999, 1.0]
            .map(|fraction| quantile(&latencies, fraction).map_or_else(|| "–".into(), duration));
        let counts = [counts.ok, counts.fail, counts.info].map(|count| count.to_string());
        rows.push([escape(name)].into_iter().chain(counts).chain(quantiles).collect());
    }
    let header =
        ["operation", "#ok", "#failed", "#unknown", "#p50", "#p90", "#p99", "#p99.9", "#slowest"];
    if run_data.axis != Axis::Time {
        // A table has only the columns that its header names.
        return format!("<h2>Operations</h2>\n{}", table(&header[..4], &rows));
    }
    format!(
        "<h2>Operations</h2>\n<p class=\"legend\">Latencies of those that succeeded.</p>{}",
        table(&header, &rows)
    )
}

/// Returns the latencies of a kind of operation that succeeded, sorted.
pub(super) fn latencies(run_data: &RunData, kind: &str) -> Vec<u64> {
    let function = run_data.history.function(kind);
    let pairs = run_data.history.operations().iter().zip(&run_data.operations);
    let own = pairs.filter(|(operation, point)| {
        Some(operation.function) == function && point.outcome == Outcome::Ok
    });
    let mut latencies: Vec<_> = own.filter_map(|(_, point)| point.latency()).collect();
    latencies.sort_unstable();
    latencies
}

pub(super) fn faults(run_verdict: &Judgement) -> String {
    if had_no_faults(run_verdict) {
        return format!("<h2>Faults</h2>\n<p>{NO_FAULTS}</p>\n");
    }
    if run_verdict.faults.is_empty() {
        return String::new();
    }
    let row = |fault: &FaultReport| {
        let is_vacuous = run_verdict.is_without_effect(fault);
        let vacuous = if is_vacuous { "<b class=\"fail\">without effect</b>: " } else { "" };
        vec![
            escape(&fault.id),
            escape(&fault.action),
            format!("<span class=\"whole\">{}</span>", span(fault.began, fault.ended)),
            format!("{vacuous}{}", escape(&fault.effect)),
        ]
    };
    let rows: Vec<_> = run_verdict.faults.iter().map(row).collect();
    let table = table(&["fault", "action", "active", "effect"], &rows);
    format!("<h2>Faults</h2>\n{}", collapsed(rows.len(), "faults", table))
}

/// Lists when and where the run took place, and with which programs.
pub(super) fn about(info: &RunInfo) -> String {
    let host: Vec<_> = info
        .host
        .iter()
        .map(|(name, value)| {
            format!("{name} {}", value.as_str().map_or_else(|| value.to_string(), str::to_string))
        })
        .collect();
    let hash = info.node_binary.get("sha256").map_or("unknown", String::as_str);
    let path = info.node_binary.get("path").map_or("unknown", String::as_str);
    let commit = info.commit.as_deref().unwrap_or("unknown");
    let row =
        |name: &str, value: &str| vec![name.into(), format!("<code>{}</code>", escape(value))];
    let mut rows = vec![
        row("started", &info.started),
        row("nodes", &info.plan.nodes.join(", ")),
        row("host", &host.join(", ")),
        row("faultline", &format!("{}, commit {commit}", info.faultline)),
    ];
    if info.images.is_empty() || !info.node_binary.is_empty() {
        rows.extend([row("node binary", path), row("its SHA-256", hash)]);
    }
    rows.extend(info.images.iter().map(|(name, id)| row("image", &format!("{name}, ID {id}"))));
    format!("<h2>About this run</h2>\n{}", table(&["", ""], &rows))
}

/// Formats a table. The cells are HTML; the first one of each row is its name. A column whose name
/// begins with `#` holds numbers.
pub(super) fn table(header: &[&str], rows: &[Vec<String>]) -> String {
    let column = |name: &str| match name.strip_prefix('#') {
        Some(name) => (name.to_string(), " class=\"n\""),
        None => (name.to_string(), ""),
    };
    let columns: Vec<_> = header.iter().map(|name| column(name)).collect();
    let mut html = "<table class=\"cards\">".to_string();
    if columns.iter().any(|(name, _)| !name.is_empty()) {
        let names =
            columns.iter().map(|(name, class)| format!("<th scope=\"col\"{class}>{name}</th>"));
        html += &format!("<thead><tr>{}</tr></thead>", names.collect::<String>());
    }
    html += "<tbody>\n";
    for row in rows {
        let mut cells = row.iter().zip(&columns);
        if let Some((name, _)) = cells.next() {
            html += &format!("<tr><th scope=\"row\">{name}</th>");
        }
        for (cell, (name, class)) in cells {
            html += &format!("<td{class} data-name=\"{name}\">{cell}</td>");
        }
        html += "</tr>\n";
    }
    html + "</tbody></table>\n"
}

/// Collapses a long table.
fn collapsed(rows: usize, noun: &str, table: String) -> String {
    if rows > ROWS_MAX {
        format!("<details><summary>{rows} {noun}</summary>{table}</details>\n")
    } else {
        table
    }
}

/// Formats a length of time in its natural unit, with three digits.
pub(super) fn duration(nanoseconds: u64) -> String {
    let units = [(1_000_000_000, "s"), (1_000_000, "ms"), (1_000, "µs")];
    let Some((size, unit)) = units.into_iter().find(|(size, _)| nanoseconds >= *size) else {
        return format!("{nanoseconds} ns");
    };
    let number = nanoseconds as f64 / size as f64;
    let digits: usize = if number < 10.0 {
        2
    } else if number < 100.0 {
        1
    } else {
        0
    };
    format!("{number:.digits$} {unit}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_three_digits_and_their_natural_unit() {
        for (nanoseconds, text) in [
            (0, "0 ns"),
            (1_500, "1.50 µs"),
            (12_340_000, "12.3 ms"),
            (999_000_000, "999 ms"),
            (61_000_000_000, "61.0 s"),
        ] {
            assert_eq!(duration(nanoseconds), text);
        }
    }

    #[test]
    fn long_tables_are_collapsed() {
        assert_eq!(collapsed(ROWS_MAX, "faults", "T".into()), "T");
        let long = collapsed(ROWS_MAX + 1, "faults", "T".into());
        assert!(long.starts_with("<details><summary>13 faults</summary>T"), "{long}");
    }
}

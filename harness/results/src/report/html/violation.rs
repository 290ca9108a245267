//! A violation: its proof in words, what the cluster was like, and its operations on a line of
//! time.

use std::fmt::Write;

use checker::analysis::{Class, Judgement};
use checker::report::{OperationReport, Violation};
use faultline_base::console::counted;
use faultline_base::sanitize::html as escape;

use super::super::explanation::{Part, parts};
use super::super::seconds;
use super::axis::Axis;
use super::bent_time::BentTime;
use super::quotes::Quotes;
use super::run_data::RunData;
use super::tables::duration;
use super::{logs, situation};
use crate::story::{Entry, Story};

/// How many kinds of violation are open; more are collapsed.
const OPEN_MAX: usize = 2;
/// Height of a bar, in pixels.
const BAR: f64 = 14.0;
/// The least width of a stretch of time that gets its length written, in percent.
const LABELLED: f64 = 9.0;

/// Formats the first violation of each kind, and then all others.
pub(super) fn sections(
    run_data: &RunData,
    run_verdict: &Judgement,
    story: &Story<'_>,
    quotes: &Quotes,
) -> String {
    let all = run_verdict.checks.iter().flat_map(|check| &check.violations);
    let mut firsts = vec![String::new(); story.entries.len()];
    let mut others = Vec::new();
    for (number, violation) in (1..).zip(all) {
        // An entry of the story refers to the first violation of its kind.
        let place = story.entries.iter().position(|entry| std::ptr::eq(entry.proof, violation));
        let entry = place.map(|place| &story.entries[place]);
        let mut html = section(run_data, run_verdict, quotes, number, violation, entry);
        if place.is_none_or(|place| place >= OPEN_MAX) {
            html = format!(
                "<details><summary>{}</summary>{html}</details>\n",
                escape(&violation.summary)
            );
        }
        match place.zip(entry) {
            Some((place, entry)) => {
                let check = escape(entry.check);
                let text = escape(&entry.to_string());
                firsts[place] = format!(
                    "<h2>Violation of {check}</h2>\n<p>{text}{}</p>{html}",
                    entry.lead_in()
                );
            }
            None => others.push(html),
        }
    }
    if !others.is_empty() {
        let count = counted(others.len(), "more proof");
        firsts.push(format!("<details><summary>{count}</summary>{}</details>\n", others.concat()));
    }
    firsts.concat()
}

/// Formats one violation. It has an `entry` if it is the first of its kind.
fn section(
    run_data: &RunData,
    run_verdict: &Judgement,
    quotes: &Quotes,
    number: usize,
    violation: &Violation,
    entry: Option<&Entry<'_>>,
) -> String {
    let mut crashes = run_verdict.checks.iter().filter(|check| Class::of(check) == Class::Crash);
    let is_crash = crashes.any(|it| it.violations.iter().any(|it| std::ptr::eq(it, violation)));
    let parts = parts(violation, if is_crash { Class::Crash } else { Class::Safety });
    let steps = String::from_iter(parts.iter().map(|it| explanation(it, run_data, quotes)));

    // A violation without operations concerns the nodes, so their logs are compared.
    let moment = if violation.operations.is_empty() { violation.moment() } else { None };
    let logs = moment.map_or_else(String::new, |time| logs::differences(&run_data.traces, time));
    let lines = entry.map(|entry| quotes.leading_to(entry)).unwrap_or_default();
    let situation = run_data.moment_of(violation).map_or_else(Default::default, |time| {
        let first = violation.operations.iter().map(|operation| operation.invoked).min();
        // Name the faults since the first of its operations, and at least of the last second.
        let since = first.unwrap_or(time).min(time.saturating_sub(1_000_000_000));
        let description = situation::describe(run_data, run_verdict, since, time);
        list(&format!("The cluster at {} s", seconds(time)), &description)
    });
    format!(
        "<article class=\"violation\"><h3>{}</h3>{steps}{}{}{logs}{situation}{lines}\
         <p><a href=\"#violation={number}\">Show on the timeline</a></p></article>\n",
        escape(&violation.summary),
        cycle(violation),
        timeline(run_data, violation),
    )
}

fn explanation(part: &Part<'_>, run_data: &RunData, quotes: &Quotes) -> String {
    let step = |step: &String| {
        let quoted = quotes.cited(step, &run_data.traces).unwrap_or_default();
        format!("<li>{}{quoted}</li>", escape(step))
    };
    match part {
        Part::Title(title) => format!("<p>{}</p>", escape(title)),
        Part::Steps(first, steps) => {
            format!("<ol start=\"{first}\">{}</ol>", String::from_iter(steps.iter().map(step)))
        }
        Part::Output(lines) => {
            format!("<pre>{}</pre>", Vec::from_iter(lines.iter().map(|it| escape(it))).join("\n"))
        }
    }
}

fn list(title: &str, sentences: &[String]) -> String {
    if sentences.is_empty() {
        return String::new();
    }
    let items: String =
        sentences.iter().map(|sentence| format!("<li>{}</li>", escape(sentence))).collect();
    format!("<h4>{title}</h4><ul>{items}</ul>")
}

/// Draws the operations as bars on one line of time.
fn timeline(run_data: &RunData, violation: &Violation) -> String {
    let operations = &violation.operations;
    if operations.is_empty() {
        return String::new();
    }
    let intervals = operations.iter().filter_map(|operation| run_data.interval(operation));
    let times = intervals.flat_map(|(invoked, completed)| [Some(invoked), completed]);
    // The red line of an outage is at its beginning, as on the timeline.
    let moment = run_data.moment_of(violation);
    let time = BentTime::new(times.chain([moment]).flatten());
    let mut guides = String::new();
    for x in time.places() {
        let _ = write!(
            guides,
            "<line class=\"axis\" x1=\"{x:.2}%\" y1=\"0\" x2=\"{x:.2}%\" y2=\"100%\"/>"
        );
    }
    if let Some(moment) = moment {
        let x = time.x(moment);
        let _ = write!(
            guides,
            "<line class=\"moment\" x1=\"{x:.2}%\" y1=\"0\" x2=\"{x:.2}%\" y2=\"100%\"/>"
        );
    }
    let rows: String = operations.iter().map(|o| row(run_data, violation, o, &time)).collect();
    let (remark, lengths) = match run_data.axis {
        Axis::Time => ("idle time is compressed", lengths(&time)),
        Axis::Lines | Axis::Events => ("in the order of the history", String::new()),
    };
    format!(
        "<h4>Operations involved ({remark})</h4><div class=\"bars\"><svg class=\"guides\" width=\"100%\" height=\"100%\" aria-hidden=\"true\">{guides}</svg>{rows}{lengths}</div>"
    )
}

/// Writes how long the stretches between the moments are.
fn lengths(time: &BentTime) -> String {
    let mut svg = "<svg width=\"100%\" height=\"18\" aria-hidden=\"true\">".to_string();
    for (middle, width, length) in time.stretches() {
        if width < LABELLED {
            continue;
        }
        let _ = write!(
            svg,
            "<text class=\"dim small\" x=\"{middle:.2}%\" y=\"14\" text-anchor=\"middle\">{}</text>",
            duration(length)
        );
    }
    svg + "</svg>"
}

/// Draws one operation: its description, and its bar on the time line.
fn row(
    run_data: &RunData,
    violation: &Violation,
    operation: &OperationReport,
    time: &BentTime,
) -> String {
    let who = escape(&operation.describe_process());
    let who = match run_data.find(operation) {
        Some(place) => format!("<a href=\"#op={place}\">{who}</a>"),
        None => who,
    };
    let what = escape(&operation.operation);
    let outcome = escape(&operation.outcome);
    let Some((invoked, completed)) = run_data.interval(operation) else {
        return format!("<p>{who}: <code>{what}</code> <span>{outcome}</span></p>\n");
    };
    let from = time.x(invoked);
    let to = completed.map_or(100.0, |end| time.x(end));
    let when = run_data.axis.interval(invoked, completed);
    // The history was valid until this response. In a cycle or an outage, no single operation is
    // wrong.
    let is_wrong = violation.cycle.is_empty()
        && violation.outage.is_none()
        && completed.is_some()
        && completed == run_data.time_of(violation);
    let class = if is_wrong { "wrong" } else { &outcome };
    let mark = if is_wrong { " <b>← shows the violation</b>" } else { "" };
    format!(
        "<p>{who}: <code>{what}</code> <span>{when}, {outcome}</span>{mark}</p><svg width=\"100%\" height=\"{BAR}\" aria-hidden=\"true\"><rect class=\"bar {class}\" x=\"{from:.2}%\" width=\"{:.2}%\" height=\"{BAR}\" rx=\"2\"/></svg>\n",
        (to - from).max(0.5),
    )
}

/// Draws the cycle of a violation: each transaction, and why it must come before the next.
fn cycle(violation: &Violation) -> String {
    let mut html = String::new();
    let count = violation.cycle.len();
    for (number, edge) in (1..).zip(&violation.cycle) {
        let Some(operation) = violation.operations.get(edge.from) else { return String::new() };
        let label = escape(&edge.label);
        let next = if number == count {
            format!("<p class=\"back\"><code>{label}</code> back to T1 ↑</p>")
        } else {
            format!("<p>↓ <code>{label}</code></p>")
        };
        let _ = write!(
            html,
            "<div><b>T{number}</b> {} <code>{}</code></div>{next}",
            escape(&operation.client().to_string()),
            escape(&operation.operation)
        );
    }
    match count {
        0 => html,
        _ => format!("<h4>Dependency cycle</h4><div class=\"cycle\">{html}</div>"),
    }
}

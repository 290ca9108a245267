//! The page of a search: its findings with their evidence, its scenarios, and its time.

use std::path::Path;

use checker::history::ReadOptions;
use faultline_search::nights::Compared;
use faultline_search::search::{Coverage, Finding, ScenarioResult, Summary};

use super::super::code_word;
use super::super::nights::news;
use super::super::search::{self as text, Item, Section};
use super::quotes::Quotes;
use super::run_data::RunData;
use super::tables::table;
use super::{address, charts, escape, head, nights, prose, state_class};
use crate::stored::read_verdict;

pub(in super::super) fn search(directory: &Path, compared: &Compared<'_, Summary>) -> String {
    let summary = compared.summary;
    let word = code_word(summary.exit_code);
    let class = state_class(summary.exit_code.into());
    let mut page = head(&format!("{word}: search"), "form-action 'none'");
    page += &format!(
        "<header class=\"{class}\"><h1>{word} <span>{}{}</span></h1>{}</header>\n",
        news(compared.earlier),
        prose(&text::headline(summary)),
        nights::tested(&summary.origins, &summary.notes),
    );
    if let Some(earlier) = compared.earlier {
        page += &nights::by_night(earlier);
        // List only failures that this search did not find. The others follow as its findings.
        let absent = earlier.failures.iter().filter(|failure| failure.runs == 0);
        page.extend(absent.map(|failure| nights::failure(directory, failure, "")));
    }
    if !summary.findings.is_empty() {
        page += &format!("<h2>Findings</h2>\n{}", contents(summary));
        page.extend(
            summary.variants().iter().zip(1..).map(|(it, number)| finding(directory, it, number)),
        );
    }
    if !summary.coverage.is_empty() {
        page += &(scenarios(&summary.coverage) + &time(summary));
    }
    page.extend(text::lists(summary, false).iter().map(|it| section(directory, it)));
    page + &nights::shards(&summary.origins) + "</main></body></html>\n"
}

/// Lists the findings, if there are several. Each fills more than a screen.
fn contents(summary: &Summary) -> String {
    let findings = summary.variants();
    if findings.len() < 2 {
        return String::new();
    }
    let mut html = String::new();
    for (variants, number) in findings.iter().zip(1..) {
        let title = prose(&text::finding(variants, number).title);
        html += &format!("<li><a href=\"#finding-{number}\">{title}</a></li>\n");
    }
    format!("<ul>{html}</ul>\n")
}

fn section(directory: &Path, Section { title, items, .. }: &Section<'_>) -> String {
    format!("<h2>{}</h2>\n{}", escape(title), list(directory, items, true))
}

fn finding(directory: &Path, variants: &[&Finding], number: u64) -> String {
    let Section { title, items, .. } = text::finding(variants, number);
    let finding = variants[0];
    let mut html = format!(
        "<section class=\"violation\" id=\"finding-{number}\"><h3>{}</h3>\n",
        prose(&title)
    );
    html += &list(directory, &items, false);
    if let Some(run) = &finding.run {
        html += &(timeline(&directory.join(run)).unwrap_or_default()
            + &Quotes::of_violation(directory, run, &finding.fingerprint));
    }
    html + &listing("The workload", finding.workload.lines()) + "</section>\n"
}

/// Draws the rate of operations of a run and lists its faults. `None` if the run is unreadable.
fn timeline(run: &Path) -> Option<String> {
    let run_data = RunData::read(run, &ReadOptions::default()).ok()?;
    let Ok(Some(run_verdict)) = read_verdict(run) else { return None };
    let faults =
        Vec::from_iter(run_verdict.faults.iter().map(|it| format!("{}: {}", it.id, it.action)));
    let faults = listing("The faults, which are shaded", faults.iter().map(String::as_str));
    Some(charts::rate(&run_data, &run_verdict) + &faults)
}

fn listing<'a>(title: &str, lines: impl Iterator<Item = &'a str>) -> String {
    let title = escape(title);
    let lines = Vec::from_iter(lines.map(escape)).join("\n");
    format!("<details><summary>{title}</summary><pre>{lines}</pre></details>\n")
}

fn scenarios(coverage: &[Coverage]) -> String {
    let row = |family: &Coverage| {
        let mut results = Vec::from_iter(&family.results);
        results.sort_by_key(|(_, result)| **result);
        let cells: String = results.iter().map(|(name, result)| cell(name, **result)).collect();
        let begun = format!("{} of {}", results.len(), family.scenarios);
        vec![escape(family.family), begun, format!("<div class=\"grid\">{cells}</div>")]
    };
    let legend = "✓ passed, ✗ a violation may have happened in it, ? not reached, or its run \
                  stalled or had no verdict. Point at a cell for its scenario.";
    let table = table(&["family", "#begun", "results"], &Vec::from_iter(coverage.iter().map(row)));
    format!("<h2>Scenarios</h2>\n<p class=\"legend\">{legend}</p>\n{table}")
}

fn cell(name: &str, result: ScenarioResult) -> String {
    let (class, sign) = match result {
        ScenarioResult::Passed => ("pass", '✓'),
        ScenarioResult::Failed => ("fail", '✗'),
        ScenarioResult::NotReached => ("undecided", '?'),
    };
    format!("<span class=\"cell {class}\" title=\"{}\">{sign}</span>", escape(name))
}

fn time(summary: &Summary) -> String {
    let row = |(name, seconds, percent): (&str, f64, f64)| {
        let bar =
            format!("<meter max=\"100\" value=\"{percent:.0}\" aria-label=\"{name}\"></meter>");
        vec![name.into(), format!("{seconds:.0}"), format!("{bar} {percent:.0} %")]
    };
    let rows = Vec::from_iter(text::time_fractions(summary).map(row));
    format!("<h2>Where the time went</h2>\n{}", table(&["purpose", "#seconds", "share"], &rows))
}

fn list(directory: &Path, items: &[Item<'_>], with_logs: bool) -> String {
    let entry = |it: &Item<'_>| {
        let logs = match it.path {
            Some(run) if with_logs => Quotes::of_run(directory, run, false),
            _ => String::new(),
        };
        format!("<li>{}{logs}</li>\n", item(directory, it))
    };
    format!("<ul>{}</ul>\n", String::from_iter(items.iter().map(entry)))
}

fn item(directory: &Path, Item { text, steps, path, again }: &Item<'_>) -> String {
    let link = path.map(|path| {
        let name = path.to_string_lossy();
        let page =
            if directory.join(path).join("report.html").is_file() { "/report.html" } else { "" };
        format!(" <a href=\"{}{page}\">{}</a>", address(&name), escape(&name))
    });
    let again = again.map(|command| format!("<br>again: <code>{}</code>", escape(command)));
    let steps = String::from_iter(steps.iter().map(|step| format!("<li>{}</li>", escape(step))));
    let steps = if steps.is_empty() { steps } else { format!("<ul>{steps}</ul>") };
    prose(text) + &link.unwrap_or_default() + &again.unwrap_or_default() + &steps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backticks_become_code_and_markup_stays_text() {
        assert_eq!(prose("no `<b>` here"), "no <code>&lt;b&gt;</code> here");
        assert!(!prose("one ` alone").contains("<code>"));
    }
}

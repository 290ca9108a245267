//! The page of a campaign: failures in groups, with links to their run directories.

use std::collections::BTreeMap;
use std::path::Path;

use faultline_base::console::counted;
use faultline_search::campaign::{Assertions, Gap, Group, Results, RunOutcome, Section, Summary};
use faultline_search::nights::Compared;

use super::super::campaign::sections;
use super::super::code_word;
use super::super::nights::news;
use super::quotes::Quotes;
use super::tables::table;
use super::{address, escape, head, nights, prose, state_class};

/// Builds the page of the campaign in `directory`.
pub(in super::super) fn campaign(
    directory: &Path,
    results: &Results,
    compared: &Compared<'_, Summary>,
) -> String {
    let summary = compared.summary;
    let word = code_word(summary.exit_code);
    let class = state_class(summary.exit_code.into());
    let mut page = head(&format!("{word}: campaign"), "form-action 'none'");
    page += &format!(
        "<header class=\"{class}\"><h1>{word} <span>{}{}</span></h1><p>{}</p>{}</header>\n",
        news(compared.earlier),
        escape(&summary.runs.to_string()),
        escape(&summary.conclusion_in_words()),
        nights::tested(&summary.origins, &summary.notes),
    );
    if let Some(earlier) = compared.earlier {
        page += &nights::by_night(earlier);
        for failure in &earlier.failures {
            let mut groups = summary.all_sections().flat_map(|section| section.groups);
            let steps = groups.find(|it| failure.is_about(it)).map_or(&[][..], Group::explanation);
            page += &nights::failure(directory, failure, &explanation(steps));
        }
    }
    for Section { title, groups, is_further } in sections(compared) {
        page += &format!("<h2>{title}</h2>\n");
        page.extend(groups.iter().map(|group| section(directory, group, is_further)));
    }
    if !summary.never.is_empty() {
        let gaps = summary.never.iter().map(|gap| format!("<li>{}</li>", escape(&gap.to_string())));
        let gaps: String = gaps.collect();
        page += &format!("<h2>Never reached</h2>\n<p>{}</p><ul>{gaps}</ul>\n", Gap::MEANING);
    }
    if !summary.assertions.is_empty() {
        let lines = summary.assertions.lines().into_iter();
        let lines: String = lines.map(|line| format!("<li>{}</li>", escape(&line))).collect();
        page += &format!("<h2>Assertions</h2>\n<p>{}</p><ul>{lines}</ul>\n", Assertions::MEANING);
    }
    page += &format!("<h2>Workloads</h2>\n{}", workloads(results));
    if !summary.worth().is_empty() {
        page +=
            &format!("<h2>What the passes are worth</h2>\n<p>{}</p>\n", escape(&summary.worth()));
    }
    page + &nights::shards(&summary.origins) + "</main></body></html>\n"
}

fn section(directory: &Path, group: &Group, is_further: bool) -> String {
    let mut text = format!(
        "<section class=\"violation\"><h3>{} <small>{}</small></h3>\n{}",
        prose(&group.cause),
        counted(group.runs, "run"),
        explanation(group.explanation()),
    );
    text.extend(group.place().map(|place| format!("<p>Seen {}.</p>\n", escape(&place))));
    if let Some(reason) = &group.example.reason {
        text += &format!("<p>{}</p>\n", escape(reason));
    }
    let run = group.example.run_within(directory);
    if let Some(run) = &run {
        let link = address_of_run(directory, run);
        text +=
            &format!("<p><a href=\"{link}\">Report of seed {}</a></p>\n", group.example.plan.seed);
    }
    text += &format!("<p>Again: <code>{}</code></p>\n", escape(&group.command));
    if !group.also.is_empty() {
        let also: String =
            group.also.iter().map(|also| format!("<li>{}</li>", escape(also))).collect();
        text += &format!("<p>In some of them also:</p><ul>{also}</ul>\n");
    }
    // One bug often causes a dozen violations, and the logs before the first are closest to it.
    if let Some(run) = run.filter(|_| !is_further) {
        text += &Quotes::of_violation(directory, &run, &group.cause);
    }
    text + "</section>\n"
}

/// Formats the summary of a violation, and the steps that explain it.
fn explanation(lines: &[String]) -> String {
    let Some((summary, steps)) = lines.split_first() else { return String::new() };
    let steps = String::from_iter(steps.iter().map(|step| format!("<li>{}</li>", escape(step))));
    let steps = if steps.is_empty() { steps } else { format!("<ol>{steps}</ol>") };
    format!("<p>{}</p>{steps}\n", escape(summary))
}

/// Returns the address of the page of a run. One that passed has none, so it is its directory.
fn address_of_run(directory: &Path, run: &Path) -> String {
    let page = if directory.join(run).join("report.html").is_file() { "report.html" } else { "" };
    format!("{}/{page}", address(&run.to_string_lossy()))
}

/// Lists the runs of each workload.
fn workloads(results: &Results) -> String {
    let mut cases: BTreeMap<String, [u64; 5]> = BTreeMap::new();
    for record in results.runs() {
        let [runs, passed, violated, unknown, took_ms] =
            cases.entry(record.plan.title()).or_default();
        *runs += 1;
        *took_ms += record.took_ms;
        *match record.outcome {
            RunOutcome::Valid => passed,
            RunOutcome::Violation => violated,
            RunOutcome::Undecided | RunOutcome::Failed => unknown,
        } += 1;
    }
    let row = |(title, [runs, passed, violated, unknown, took_ms]): (&String, &[u64; 5])| {
        let seconds = format!("{:.1} s", *took_ms as f64 / 1e3 / *runs as f64);
        let numbers = [passed, violated, unknown].map(u64::to_string);
        [escape(title)].into_iter().chain(numbers).chain([seconds]).collect()
    };
    let rows: Vec<Vec<String>> = cases.iter().map(row).collect();
    table(
        &["workload", "#passed", "#with a violation", "#unknown or failed to run", "#mean time"],
        &rows,
    )
}

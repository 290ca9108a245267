//! Reports of a campaign: a line for each run, and `campaign.json`, `junit.xml`, `summary.md` and
//! `report.html` for all of them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use faultline_base::console::Screen;
use faultline_base::output_file;
use faultline_base::sanitize::{line, markdown, markdown_code};
use faultline_search::campaign::{
    Assertions, Gap, Group, Known, Origin, Record, Results, RunOutcome, Section, Summary,
};
use faultline_search::nights::Compared;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

use super::junit::{self, rerun};
use super::run_record::result_word;
use super::terminal::painted_rows;
use super::{code_word, html, nights};

/// Returns a run in one line: `FAIL  leader-storm, seed 7: linearizable: stale read`.
pub fn record_line(record: &Record, screen: &Screen) -> String {
    let word = result_word(record.outcome.into(), record.is_flaky());
    let title = record.plan.title();
    let mut text = format!("{word}  {title}, seed {}", record.plan.seed);
    let first = if record.is_flaky() { record.earlier.first().map(|it| &it.reason) } else { None };
    let found = record.violations.iter().chain(&record.reason).chain(first);
    let found = found.map(String::as_str).collect::<Vec<_>>().join("; ");
    if !found.is_empty() {
        text += &format!(": {found}");
    }
    painted_rows(&line(&text), screen)
}

/// Returns the end of a campaign for the terminal.
pub fn campaign_summary(summary: &Summary, screen: &Screen) -> String {
    let mut text = String::new();
    for (title, groups) in summary.sections() {
        // No table, which would break long lines: users copy both fingerprints and commands.
        let row = |group: &Group| {
            let also = group.also.iter().map(|also| format!("       also: {}\n", line(also)));
            let steps = group.explanation().iter().map(|step| format!("       - {}\n", line(step)));
            let place = group.place().map(|place| format!("       {}\n", line(&place)));
            let details = String::from_iter(place.into_iter().chain(also).chain(steps));
            format!(" {:<5} {}\n{details}", group.runs, line(&group.cause))
        };
        let commands = groups.iter().map(|group| format!("  {}\n", line(&group.command)));
        let rows = String::from_iter(groups.iter().map(row));
        let commands = String::from_iter(commands);
        text += &format!(" runs  {title}\n{rows}again\n{commands}\n");
    }
    if !summary.never.is_empty() {
        let gaps = summary.never.iter().map(|gap| format!("  {}\n", line(&gap.to_string())));
        text += &format!("{}\n{}\n", Gap::MEANING, gaps.collect::<String>());
    }
    text += &summary.assertions.text();
    text.extend(tested(summary).map(|sentence| format!("{}\n", line(&sentence))));
    let result = format!("{}  {}", code_word(summary.exit_code), summary.runs);
    text + &painted_rows(&result, screen) + "\n" + &summary.meaning()
}

/// Writes all reports into the directory of a campaign.
pub fn write_campaign(
    directory: &Path,
    results: &Results,
    known: &Known,
    compared: &Compared<'_, Summary>,
) -> anyhow::Result<()> {
    let files = [
        ("campaign.json", serde_json::to_string_pretty(compared)? + "\n"),
        ("junit.xml", junit(results, known, compared.summary)?),
        ("summary.md", overview(compared)),
        ("report.html", html::campaign(directory, results, compared)),
    ];
    for (name, text) in files {
        let path = directory.join(name);
        output_file::write_text(&path, &text)
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(())
}

/// Returns the sentences that say what was tested.
fn tested(summary: &Summary) -> impl Iterator<Item = String> {
    Origin::describe(&summary.origins).into_iter().chain(summary.notes.iter().cloned())
}

/// Returns the groups of runs with their titles, apart from those that the comparison with earlier
/// nights shows.
pub(super) fn sections<'a>(compared: &Compared<'a, Summary>) -> Vec<Section<'a>> {
    let failures = Vec::from_iter(compared.earlier.into_iter().flat_map(|it| &it.failures));
    let mut sections = Vec::from_iter(compared.summary.all_sections());
    for section in &mut sections {
        section.groups.retain(|group| !failures.iter().any(|failure| failure.is_about(group)));
    }
    sections.retain(|section| !section.groups.is_empty());
    sections
}

/// Returns the summary in Markdown.
fn overview(compared: &Compared<'_, Summary>) -> String {
    let summary = compared.summary;
    let word = code_word(summary.exit_code);
    let news = nights::news(compared.earlier);
    let conclusion = markdown(&summary.conclusion_in_words());
    let mut text = format!("## {word}: {news}{}\n\n{conclusion}\n", summary.runs);
    text.extend(compared.earlier.map(nights::in_markdown));
    text.extend(tested(summary).map(|sentence| format!("\n{}\n", markdown(&sentence))));
    for Section { title, groups, .. } in sections(compared) {
        let _ = write!(text, "\n| {title} | runs | again |\n|---|---|---|\n");
        for group in groups {
            let mut cause = markdown(&group.cause);
            cause.extend(group.place().map(|place| format!(" ({})", markdown(&place))));
            let command = markdown_code(&group.command);
            let _ = writeln!(text, "| {cause} | {} | {command} |", group.runs);
            let steps = group.explanation().iter();
            text.extend(steps.map(|step| format!("| – {} | | |\n", markdown(step))));
        }
    }
    if !summary.never.is_empty() {
        let gaps = summary.never.iter().map(|gap| format!("* {}\n", markdown(&gap.to_string())));
        let _ = write!(text, "\n{}\n\n{}", Gap::MEANING, gaps.collect::<String>());
    }
    if !summary.assertions.is_empty() {
        let lines =
            summary.assertions.lines().into_iter().map(|it| format!("* {}\n", markdown(&it)));
        let _ = write!(text, "\n{}\n\n{}", Assertions::MEANING, lines.collect::<String>());
    }
    if !summary.worth().is_empty() {
        let _ = write!(text, "\n{}\n", markdown(summary.worth().trim_start()));
    }
    text
}

/// Returns JUnit: a suite for each workload, and a test for each seed.
fn junit(results: &Results, known: &Known, summary: &Summary) -> anyhow::Result<String> {
    let mut suites: BTreeMap<String, TestSuite> = BTreeMap::new();
    for record in results.runs() {
        let name = line(&record.plan.title());
        let mut case = test_case(record, known, summary);
        case.set_classname(name.as_str());
        case.set_time(Duration::from_millis(record.took_ms));
        suites.entry(name.clone()).or_insert_with(|| TestSuite::new(name)).add_test_case(case);
    }
    if let Some(why) = why_incomplete(summary) {
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
        status.set_message(line(&why));
        let mut suite = TestSuite::new("faultline");
        // CI servers track a test by its name, so it must not change.
        suite.add_test_case(TestCase::new("every trial ended", status));
        suites.insert(String::new(), suite);
    }
    let mut report = Report::new("faultline campaign");
    report.add_test_suites(suites.into_values());
    junit::text(&report)
}

/// Returns the reasons for failure that no run's test case shows, so that JUnit passes only if the
/// campaign does.
fn why_incomplete(summary: &Summary) -> Option<String> {
    let missing = summary.runs.missing;
    let mut reasons: Vec<String> = Vec::new();
    if missing > 0 {
        reasons.push(format!("{missing} runs have no result."));
    }
    reasons.extend_from_slice(&summary.incomplete);
    let has_run = summary.runs.valid > 0 || summary.sections().next().is_some();
    if reasons.is_empty() && !has_run {
        reasons.push("There are no runs.".into());
    }
    let counts = summary.runs;
    let has_tolerated_run =
        counts.known > 0 || (counts.tolerates_slow_host && counts.slow_host > 0);
    if has_tolerated_run && !counts.has_pass {
        reasons.push("No run passed.".into());
    }
    Some(reasons.join(" ")).filter(|reasons| !reasons.is_empty())
}

fn test_case(record: &Record, known: &Known, summary: &Summary) -> TestCase {
    let mut case = TestCase::new(format!("seed {}", record.plan.seed), status(record, known));
    if record.slow_host && summary.runs.tolerates_slow_host {
        case.status = TestCaseStatus::skipped();
        case.status.set_description(line(&record.reason.as_deref().unwrap_or_default()));
    }

    let warnings =
        Vec::from_iter(record.warnings.iter().map(|it| format!("warning: {}", line(it))));
    if !warnings.is_empty() {
        case.set_system_err(warnings.join("\n"));
    }

    let earlier = record.earlier.iter();
    case.status.add_reruns(earlier.map(|it| rerun(&it.reason, Duration::from_millis(it.took_ms))));
    case
}

fn status(record: &Record, known: &Known) -> TestCaseStatus {
    let kind = match record.outcome {
        RunOutcome::Valid => return TestCaseStatus::success(),
        RunOutcome::Violation if known.covers(record) => return TestCaseStatus::success(),
        RunOutcome::Violation => NonSuccessKind::Failure,
        RunOutcome::Undecided | RunOutcome::Failed => NonSuccessKind::Error,
    };
    let mut status = TestCaseStatus::non_success(kind);
    status.set_message(line(&known.new_first(record).cause()));
    let found = record.violations.iter().chain(&record.reason).map(|text| line(text));
    let again = format!("again with: {}", line(&record.plan.command()));
    status.set_description(found.chain([again]).collect::<Vec<_>>().join("\n"));
    status
}

#[cfg(test)]
mod tests {
    use faultline_search::campaign::examples;

    use super::*;

    #[test]
    fn reports_group_failures_and_count_what_is_unknown_as_an_error() {
        let place = tempfile::tempdir().unwrap();
        let results = examples::mixed();
        let known = Known::default();
        let summary = Summary::of(&results, &known, None);
        let compared = Compared { summary: &summary, earlier: None };
        write_campaign(place.path(), &results, &known, &compared).unwrap();
        let read = |name: &str| std::fs::read_to_string(place.path().join(name)).unwrap();
        let report = Report::deserialize_from_str(&read("junit.xml")).unwrap();
        assert_eq!((report.tests, report.failures, report.errors), (6, 3, 2));
        let top = read("junit.xml").split_once("<testsuite ").unwrap().0.to_string();
        assert!(!top.contains("skipped="), "Jenkins rejects {top}");
        let summary = read("summary.md");
        assert!(summary.starts_with("## FAIL: 1 passed, 3 with a violation, 1 unknown"));
        assert!(
            summary.contains("| linearizable: stale read | 2 | `faultline run w.yaml"),
            "{summary}"
        );
        assert!(!summary.contains("also:"), "{summary}");
        assert!(summary.contains("| recovery | 1 | `faultline run w.yaml --seed=2"), "{summary}");
        let json: serde_json::Value = serde_json::from_str(&read("campaign.json")).unwrap();
        assert_eq!(json["failures"][0]["trials"], 2);
        let page = read("report.html");
        assert!(page.contains("linearizable: stale read"), "{page}");
        assert!(!page.contains("<b>no such program") && !summary.contains("<b>no such program"));
    }
}

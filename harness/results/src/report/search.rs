//! The page of a search: for the terminal, and as `summary.md`, `report.html` and `search.json`.

use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use checker::verdict::ExitCode;
use faultline_base::console::{Screen, counted};
use faultline_base::output_file;
use faultline_base::sanitize::{line, markdown, markdown_code, message};
use faultline_search::campaign::Origin;
use faultline_search::nights::Compared;
use faultline_search::search::{Coverage, Finding, Note, Summary};

use super::terminal::painted_rows;
use super::{code_word, html, nights};

/// The lines of a terminal that the findings may fill with their explanations.
const SCREEN_LINES: usize = 50;
const LEFT_OUT: &str = "The explanations do not fit on a screen: see report.html.\n";

/// A part of the page, in a form that every format can show.
pub(super) struct Section<'a> {
    pub(super) title: String,
    pub(super) items: Vec<Item<'a>>,
    /// The text of a workload.
    pub(super) listing: Option<&'a str>,
}

pub(super) struct Item<'a> {
    pub(super) text: String,
    /// The steps that explain it.
    pub(super) steps: &'a [String],
    /// A file or run directory within the directory of the search.
    pub(super) path: Option<&'a Path>,
    /// The command that repeats that run.
    pub(super) again: Option<&'a str>,
}

/// Returns the page for the terminal. The verdict comes last, where the user looks.
pub fn search_summary(summary: &Summary, directory: &Path, screen: &Screen) -> String {
    // A pass must say all that it did not show. After a failure, that would push the findings off
    // the screen.
    let mut text = match summary.exit_code {
        ExitCode::Violation => fit_on_screen(failure_sections(summary), directory),
        _ => in_plain_text(&sections(summary), directory),
    };
    text.extend(tested(summary).map(|sentence| format!("{}\n", line(&sentence))));
    text + &search_line(summary, screen)
}

fn in_plain_text(sections: &[Section<'_>], directory: &Path) -> String {
    let mut text = String::new();
    for Section { title, items, listing } in sections {
        text += &format!("{}\n", line(title));
        for item in items {
            let path = item.path.map(|path| format!(" {}", directory.join(path).display()));
            text += &format!("  {}\n", line(&(item.text.clone() + &path.unwrap_or_default())));
            text.extend(item.steps.iter().map(|step| format!("    - {}\n", line(step))));
            if let Some(command) = item.again {
                text += &format!("    again: {}\n", line(&command));
            }
        }
        text.extend(message(listing.unwrap_or_default()).lines().map(|it| format!("    {it}\n")));
        text += "\n";
    }
    text
}

/// Returns the sentences that say what was tested.
fn tested(summary: &Summary) -> impl Iterator<Item = String> {
    Origin::describe(&summary.origins).into_iter().chain(summary.notes.iter().cloned())
}

/// Returns the verdict in one line.
pub fn search_line(summary: &Summary, screen: &Screen) -> String {
    painted_rows(&line(&format!("{}  {}", code_word(summary.exit_code), headline(summary))), screen)
}

/// Writes all reports into the directory of a search.
pub fn write_search(directory: &Path, compared: &Compared<'_, Summary>) -> anyhow::Result<()> {
    let files = [
        ("search.json", serde_json::to_string_pretty(compared)? + "\n"),
        ("summary.md", in_markdown(compared)),
        ("report.html", html::search(directory, compared)),
    ];
    for (name, text) in files {
        let path = directory.join(name);
        output_file::write_text(&path, &text)
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(())
}

pub(super) fn headline(summary: &Summary) -> String {
    let suspicions = match summary.suspicions.len() as u64 {
        0 => String::new(),
        count => format!("; {}", counted(count, "suspicion")),
    };
    // A pass says nothing about these, so it must not be quoted without them.
    let unplayed = never_played(summary).filter(|_| summary.exit_code == ExitCode::Valid);
    let unplayed = unplayed.map(|it| format!("; never played: {it}")).unwrap_or_default();
    format!("{}: {}{suspicions}{unplayed}", summary.system, summary.conclusion)
}

/// Names the families of which no scenario was played, if there are any.
fn never_played(summary: &Summary) -> Option<String> {
    let unplayed = summary.coverage.iter().filter(|it| it.played == 0);
    let families = Vec::from_iter(unplayed.map(|it| it.family));
    (!families.is_empty()).then(|| families.join(", "))
}

fn in_markdown(compared: &Compared<'_, Summary>) -> String {
    let summary = compared.summary;
    let mut text =
        format!("## {}: {}\n", code_word(summary.exit_code), markdown(&headline(summary)));
    text.extend(tested(summary).map(|sentence| format!("\n{}\n", markdown(&sentence))));
    text.extend(compared.earlier.map(nights::in_markdown));
    for Section { title, items, listing } in sections(summary) {
        text += &format!("\n### {}\n\n", markdown(&title));
        for item in items {
            let path = item.path.map(|path| format!(" {}", markdown_code(&path.to_string_lossy())));
            text += &format!("* {}{}\n", markdown(&item.text), path.unwrap_or_default());
            text.extend(item.steps.iter().map(|step| format!("  * {}\n", markdown(step))));
            if let Some(command) = item.again {
                text += &format!("  * again: {}\n", markdown_code(command));
            }
        }
        if let Some(listing) = listing {
            text += "\nThe workload:\n\n";
            text.extend(message(listing).lines().map(|line| format!("    {line}\n")));
        }
    }
    text
}

fn sections(summary: &Summary) -> Vec<Section<'_>> {
    findings(summary).chain(lists(summary, true)).collect()
}

fn failure_sections(summary: &Summary) -> Vec<Section<'_>> {
    let mut sections = Vec::from_iter(findings(summary).map(|it| Section { listing: None, ..it }));
    sections.push(suspicions(summary));
    let items = Vec::from_iter(never_played(summary).map(plain));
    sections.push(Section { title: "Never played".into(), items, listing: None });
    sections.retain(|section| !section.items.is_empty());
    sections
}

/// Leaves the explanations to the reports, if they would push a finding off the screen.
fn fit_on_screen(mut sections: Vec<Section<'_>>, directory: &Path) -> String {
    let whole = in_plain_text(&sections, directory);
    let is_explained = sections.iter().flat_map(|it| &it.items).any(|it| !it.steps.is_empty());
    if !is_explained || whole.lines().count() <= SCREEN_LINES {
        return whole;
    }
    for item in sections.iter_mut().flat_map(|section| &mut section.items) {
        item.steps = &[];
    }
    in_plain_text(&sections, directory) + LEFT_OUT
}

fn findings(summary: &Summary) -> impl Iterator<Item = Section<'_>> {
    summary.variants().into_iter().zip(1..).map(|(it, number)| finding(&it, number))
}

fn suspicions(summary: &Summary) -> Section<'_> {
    let title = "Suspicions, which are no findings".into();
    Section { title, items: notes(&summary.suspicions), listing: None }
}

/// Returns the sections after the findings. A page with charts needs no metrics in them.
pub(super) fn lists(summary: &Summary, with_metrics: bool) -> Vec<Section<'_>> {
    let list = |title: &str, items| Section { title: title.into(), items, listing: None };
    let mut sections = vec![suspicions(summary)];
    if !summary.coverage.is_empty() {
        sections
            .push(list("Covered", covered(summary, with_metrics).into_iter().map(plain).collect()));
        sections.push(list("Skipped", summary.skipped.iter().cloned().map(plain).collect()));
    }
    let assertions = summary.assertions.lines().into_iter().map(plain);
    sections.push(list("Runs that reached each assertion", assertions.collect()));
    sections.push(list("Not reached", notes(&summary.not_reached)));
    sections.push(list("Runs without a verdict", notes(&summary.unknown)));
    if !summary.coverage.is_empty() {
        sections.push(list("To search more", summary.gaps.iter().cloned().map(plain).collect()));
    }
    sections.retain(|section| !section.items.is_empty());
    sections
}

/// Shows the first variant in full, and each further symptom in a line with its command.
pub(super) fn finding<'a>(variants: &[&'a Finding], number: u64) -> Section<'a> {
    let finding = variants[0];
    let first_seconds = variants.iter().map(|it| it.first_seconds as u64).min().unwrap_or_default();
    let first = humantime::format_duration(Duration::from_secs(first_seconds));

    let mut items = vec![Item { steps: &finding.explanation, ..plain(finding.summary.clone()) }];
    items.extend(companions(finding).map(plain));
    items.extend([
        plain(faults(finding)),
        plain(format!("first seen after {first}; {}", frequency(finding, variants))),
    ]);
    if let Some(command) = &finding.command {
        items.push(plain(format!("again: {command}")));
    }
    for (text, path) in [("run:", &finding.run), ("bundle:", &finding.bundle)] {
        if let Some(path) = path.as_deref() {
            items.push(Item { path: Some(path), ..plain(text.into()) });
        }
    }
    items.extend(further_variants(variants));

    let title = format!("Finding {number}{}: {}", known(finding), finding.title);
    // A workload that was not shrunk fills pages, and one below other variants would seem theirs.
    let is_listed = finding.shrunk && variants.len() == 1;
    Section { title, items, listing: is_listed.then_some(&finding.workload) }
}

/// Lists the variants after the first, and counts those that say nothing new.
fn further_variants<'a>(variants: &[&'a Finding]) -> Vec<Item<'a>> {
    let mut items = Vec::new();
    for (place, it) in variants.iter().enumerate().skip(1) {
        if !says_more(it, &variants[..place]) {
            continue;
        }
        // Outages of one fingerprint differ only in their summaries.
        let symptom = if it.is_outage { &it.summary } else { &it.symptom };
        let mut parts = vec![format!("variant{}: {symptom}", known(it))];
        parts.extend(companions(it));
        parts.extend([faults(it), frequency(it, variants)]);
        parts.extend(it.run.is_some().then(|| "see".into()));
        let item = plain(parts.join("; "));
        items.push(Item { path: it.run.as_deref(), again: it.command.as_deref(), ..item });
    }
    let omitted = (variants.len() - 1 - items.len()) as u64;
    if omitted > 0 {
        let count = counted(omitted, "more variant");
        items.push(plain(format!("{count} that never reproduced: see `search.json`")));
    }
    items
}

/// Lists the further symptoms that the workload of a finding shows.
fn companions(finding: &Finding) -> impl Iterator<Item = String> {
    finding.also.iter().map(|also| format!("also: {also}"))
}

/// Whether a variant has another symptom than the earlier ones, or a workload of its own that has
/// reproduced it. It may then be another bug.
fn says_more(variant: &Finding, earlier: &[&Finding]) -> bool {
    let is_same = |it: &&Finding| it.symptom == variant.symptom && it.known == variant.known;
    let is_new = !earlier.iter().any(is_same) || !variant.also.is_empty();
    is_new || variant.is_outage || variant.reproduced.hits > 0
}

/// Says how often the search came across a symptom, and how often it reproduced.
fn frequency(finding: &Finding, variants: &[&Finding]) -> String {
    let same = variants.iter().filter(|it| it.symptom == finding.symptom);
    match same.map(|it| it.seen).sum() {
        0..=1_u64 => repeats(finding),
        seen => format!("seen {seen} times; {}", repeats(finding)),
    }
}

fn known(finding: &Finding) -> &str {
    if finding.known { " (known)" } else { "" }
}

fn faults(finding: &Finding) -> String {
    format!("{}: {}", if finding.shrunk { "needs" } else { "seen with" }, finding.needs)
}

/// Says how often a finding reproduced. Once it has, runs with fewer faults say nothing about its
/// command.
fn repeats(Finding { reproduced, confirming, .. }: &Finding) -> String {
    match (reproduced.hits, confirming.runs) {
        (0, 0) => "not repeated yet".into(),
        (0, _) => format!("reproduced in {confirming}"),
        _ => format!("reproduced in {reproduced}"),
    }
}

/// Describes what the search covered. `with_metrics` adds the fractions of time and the scenario
/// counts.
fn covered(summary: &Summary, with_metrics: bool) -> Vec<String> {
    let time = humantime::format_duration(Duration::from_secs(summary.seconds as u64));
    let runs = counted(summary.runs, "cluster");
    let starting = 100.0 * summary.starting;
    let seed = summary.seed;
    let mut lines = vec![
        format!("{runs} in {time}, {starting:.0} % of their time starting; seed {seed}"),
        format!("the system {}", summary.learned),
    ];
    let fractions =
        time_fractions(summary).map(|(name, _, percent)| format!("{percent:.0} % {name}"));
    if with_metrics {
        lines.push(format!("time: {}", Vec::from_iter(fractions).join(", ")));
        for Coverage { family, scenarios, played, not_reached, plays, .. } in &summary.coverage {
            let again =
                if plays > played { format!(", {plays} times in all") } else { String::new() };
            let missed = if *not_reached > 0 {
                format!("; {not_reached} not reached")
            } else {
                String::new()
            };
            lines.push(format!(
                "{family}: {played} of {}{again}{missed}",
                counted(*scenarios, "scenario")
            ));
        }
    }
    lines.extend(snapshots(summary));
    lines
        .extend(summary.setups.iter().map(|(key, values)| format!("{key}: {}", values.join(", "))));
    lines
}

/// Says in how many scenarios of each family a node installed a snapshot, if in any.
fn snapshots(summary: &Summary) -> Option<String> {
    let families = summary.coverage.iter().filter(|it| it.with_snapshot > 0);
    let counts = Vec::from_iter(families.map(|it| format!("{} {}", it.family, it.with_snapshot)));
    if counts.is_empty() {
        return None;
    }
    Some(format!(
        "scenarios in which a node installed a snapshot, with repeats: {}",
        counts.join(", ")
    ))
}

/// Returns what the time was spent on, in seconds and in percent, the largest part first.
pub(super) fn time_fractions(summary: &Summary) -> impl Iterator<Item = (&str, f64, f64)> {
    let all = summary.time.values().sum::<f64>().max(1.0);
    let mut parts = Vec::from_iter(&summary.time);
    parts.sort_by(|(_, a), (_, b)| b.total_cmp(a));
    parts.into_iter().map(move |(name, seconds)| (*name, *seconds, 100.0 * seconds / all))
}

fn notes<'a>(notes: &'a [Note]) -> Vec<Item<'a>> {
    let text = |note: &Note| {
        let times = if note.count > 1 { format!(" ({} times)", note.count) } else { String::new() };
        let see = if note.run.is_some() { "; see" } else { "" };
        format!("{}{times}{see}", note.text)
    };
    let item = |note: &'a Note| Item {
        text: text(note),
        steps: &note.explanation,
        path: note.run.as_deref(),
        again: note.command.as_deref(),
    };
    notes.iter().map(item).collect()
}

fn plain<'a>(text: String) -> Item<'a> {
    Item { text, steps: &[], path: None, again: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the text of findings that take three lines each, and their explanations.
    fn shown(findings: usize, explanation_lines: usize) -> String {
        let steps = vec!["frame".to_string(); explanation_lines];
        let items = std::iter::repeat_with(|| Item { steps: &steps, ..plain("crash".into()) });
        let sections =
            items.map(|item| Section { title: "Finding".into(), items: vec![item], listing: None });
        fit_on_screen(sections.take(findings).collect(), Path::new(""))
    }

    #[test]
    fn explanations_are_left_out_only_if_the_findings_do_not_fit_on_a_screen() {
        assert_eq!(shown(2, 22).lines().count(), SCREEN_LINES);
        assert_eq!(shown(2, 23), shown(2, 0) + LEFT_OUT);
        assert!(!shown(20, 0).contains(LEFT_OUT));
    }
}

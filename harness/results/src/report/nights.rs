//! The comparison with earlier nights, for the terminal and in Markdown.

use std::path::Path;

use faultline_base::console::counted;
use faultline_base::sanitize::{line, markdown, markdown_code};
use faultline_search::nights::{Failure, Nights, Status};

/// Returns the comparison for the terminal. The result is in `directory`.
pub fn nights_summary(nights: &Nights, directory: &Path) -> String {
    let mut text = format!("{}\n", line(&headline(nights)));
    for failure in &nights.failures {
        text += &format!("  {}: {}\n", word(failure.status), line(&failure.fingerprint));
        let run = failure.run.iter().map(|run| format!("run: {}", directory.join(run).display()));
        let again = format!("again: {}", failure.command);
        let facts = [count(failure), builds(failure), again];
        let details = failure.warning.clone().into_iter().chain(facts).chain(run);
        text.extend(details.map(|detail| format!("    {}\n", line(&detail))));
    }
    text.extend(unreadable(nights).map(|why| format!("  {}\n", line(&why))));
    text
}

pub(super) fn in_markdown(nights: &Nights) -> String {
    let mut text = format!("\n### {}\n", markdown(&headline(nights)));
    if !nights.failures.is_empty() {
        text += "\n| | failure | runs | builds | again | run |\n|---|---|---|---|---|---|\n";
    }
    for failure in &nights.failures {
        let example = failure.warning.as_ref().map(|it| format!(" ({it})")).unwrap_or_default();
        let what = markdown(&format!("{}{example}", failure.fingerprint));
        let count = markdown(&count(failure));
        let builds = markdown(&builds(failure));
        let run = failure.run.as_ref().map(|run| markdown_code(&run.to_string_lossy()));
        let again = markdown_code(&failure.command);
        let run = run.unwrap_or_default();
        let status = word(failure.status);
        text += &format!("| **{status}** | {what} | {count} | {builds} | {again} | {run} |\n");
    }
    text.extend(unreadable(nights).map(|why| format!("\n{}\n", markdown(&why))));
    text
}

/// Returns the start of a title, if the result has news: `1 new failure; `.
pub(super) fn news(nights: Option<&Nights>) -> String {
    let failures = nights.into_iter().flat_map(|nights| &nights.failures);
    let with = |status| failures.clone().filter(|it| it.status == status).count() as u64;
    let mut news = String::new();
    for (status, noun) in [(Status::New, "new failure"), (Status::Returned, "returned failure")] {
        if with(status) > 0 {
            news += &format!("{}; ", counted(with(status), noun));
        }
    }
    news
}

/// Counts the failures by status: `Compared with 4 earlier results: 1 new, 2 gone`
pub(super) fn headline(nights: &Nights) -> String {
    let groups = nights.failures.chunk_by(|a, b| a.status == b.status);
    let counts = Vec::from_iter(groups.map(|all| format!("{} {}", all.len(), word(all[0].status))));
    let counts = if counts.is_empty() { "no failures".into() } else { counts.join(", ") };
    match nights.nights.len() as u64 {
        0 => format!("No earlier results to compare with: {counts}"),
        earlier => format!("Compared with {}: {counts}", counted(earlier, "earlier result")),
    }
}

pub(super) fn word(status: Status) -> &'static str {
    match status {
        Status::New => "new",
        Status::Returned => "returned",
        Status::Known => "known",
        Status::NotSeen => "not seen",
        Status::Gone => "gone",
    }
}

/// Says how often a failure happened, and what that means for this result.
pub(super) fn count(failure: &Failure) -> String {
    let Failure { runs, all_runs, passes, .. } = *failure;
    let earlier = counted(all_runs, "earlier run");
    let passed = counted(passes, "run");
    let mut count = match failure.status {
        Status::Gone => format!("in {earlier}; {passed} of its workloads passed on later builds"),
        Status::NotSeen if passes == 0 => {
            format!("in {earlier}; no later build has passed a run of the same workloads")
        }
        Status::NotSeen => {
            format!(
                "in {earlier}; {passed} passed on later builds, too few to say that it has gone"
            )
        }
        _ if runs == all_runs => format!("in {}", counted(runs, "run")),
        _ => format!("in {}, and {} earlier", counted(runs, "run"), all_runs - runs),
    };
    if !failure.guarantees.is_empty() {
        count += &format!("; now in {}", failure.guarantees.join(", "));
    }
    match (failure.accepted, runs) {
        (true, 0) => count + "; --allow-known still accepts it",
        (true, _) => count + "; it is accepted as known",
        (false, 0) => count,
        (false, _) => count + "; it fails this result",
    }
}

pub(super) fn builds(Failure { first, last, .. }: &Failure) -> String {
    format!("first build: {first}; last build: {last}")
}

pub(super) fn unreadable(nights: &Nights) -> impl Iterator<Item = String> {
    nights.unreadable.iter().map(|why| format!("Cannot read an earlier result: {why}"))
}

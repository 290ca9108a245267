//! Reads the logs of a run, and finds the lines that look like crashes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use checker::analysis::Judgement;
use checker::history::History;
use checker::nemesis::Note;
use checker::run_checks::nodes_alive;
use checker::verdict::Verdict;
use checker_timeline::symptoms::Processes;
use faultline_base::run_directory::logs::{self, LineTimes};
use faultline_base::sanitize;
use faultline_os::crash::CrashMessage;

use crate::search::state::record::Suspicion;

/// The most different lines of one run.
const LINES_MAX: usize = 5;
/// How much of a line is shown.
const CHARS_MAX: usize = 200;
/// Parts of the names of exceptions that healthy servers log when a peer is gone, or on shutdown.
const EXPECTED: [&str; 8] = [
    "Connect",
    "Disconnected",
    "BrokenPipe",
    "Timeout",
    "MaxRetry",
    "IncompleteRead",
    "Cancelled",
    "Interrupt",
];

/// Visits each line of each log, with the time in the run at which it was written.
pub(crate) fn for_each_with_time(run: &Path, mut visit: impl FnMut(u64, &str)) {
    for log in logs::names(run).iter().map(|name| run.join("logs").join(name)) {
        if let Some((times, text)) = LineTimes::read(&log).zip(logs::read(&log).ok()) {
            text.lines().zip(1..).for_each(|(line, number)| visit(times.of(number), line));
        }
    }
}

/// The nodes whose crash messages are no news.
#[derive(Default)]
pub(crate) struct Explained<'a> {
    /// Their crash is a violation already.
    pub(crate) crashed: BTreeSet<&'a str>,
    /// They may give up with any error. But an assertion fails only in a state that its author
    /// thought impossible.
    pub(crate) with_broken_disks: BTreeSet<&'a str>,
}

/// Returns the nodes whose crash is a violation of `nodes-alive`.
pub(crate) fn crashed_nodes<'a>(history: &'a History, verdict: &Judgement) -> BTreeSet<&'a str> {
    let check = verdict.check(nodes_alive::NAME).filter(|it| it.verdict == Verdict::Invalid);
    let Some(check) = check else { return BTreeSet::new() };
    let processes = Processes::of(history);
    let died = Note::NodeDied.lines(history).filter_map(|event| event.node.as_deref());
    let failed_starts = processes.failed_starts(history).map(|start| start.symptom.node);
    // A disk fault explains most of the exits that it meets, but no segmentation fault.
    let gave_up = processes.gave_up(history).filter(|exit| {
        let time = exit.evidence.ended_ns().unwrap_or(exit.time);
        check.violations.iter().any(|violation| violation.time == Some(time))
    });
    died.chain(failed_starts).chain(gave_up.map(|exit| exit.node)).collect()
}

/// Returns the crash messages of a run that nothing explains.
pub(crate) fn crash_messages(run: &Path, explained: &Explained<'_>) -> Vec<Suspicion> {
    let mut found = BTreeMap::new();
    for log in std::fs::read_dir(run.join("logs")).into_iter().flatten().flatten() {
        let name = log.file_name().to_string_lossy().into_owned();
        let is_of = |node: &&str| name.strip_prefix(node).is_some_and(|rest| rest.starts_with('.'));
        // Client adapters log here too, but without the number of an incarnation.
        let is_of_node = name.split('.').skip(1).any(|part| part.parse::<u64>().is_ok());
        if !is_of_node || explained.crashed.iter().any(is_of) {
            continue;
        }
        let has_broken_disk = explained.with_broken_disks.iter().any(is_of);
        let text = std::fs::read(log.path()).unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        for message in CrashMessage::all(&text).filter(|message| !is_expected(message)) {
            let is_news = !has_broken_disk || is_assertion(&message);
            if is_news && found.len() < LINES_MAX {
                let line = sanitize::shortened(&message.text, CHARS_MAX);
                // Two exceptions of one class differ only in where they were thrown.
                let place = message.signature.rfind(" in ").map(|at| &message.signature[at..]);
                let place = place.filter(|place| !line.contains(place)).unwrap_or_default();
                let text = format!("logs/{name} has: {line}{place}");
                found.entry(message.signature).or_insert(text);
            }
        }
    }
    found.into_iter().map(|(group, text)| Suspicion { group, text }).collect()
}

fn is_assertion(message: &CrashMessage) -> bool {
    message.signature.to_lowercase().contains("assert")
}

fn is_expected(message: &CrashMessage) -> bool {
    let class = message.signature.split(' ').next().unwrap_or_default();
    EXPECTED.iter().any(|part| class.contains(part))
}

#[cfg(test)]
mod tests {
    use checker::report::{CheckReport, Violation, fingerprint};
    use serde_json::json;

    use super::*;

    #[test]
    fn crash_messages_are_grouped_and_only_assertions_of_broken_disks_count() {
        let run = tempfile::tempdir().unwrap();
        std::fs::create_dir(run.path().join("logs")).unwrap();
        for (log, text) in [
            ("n1.1.log", "FATAL: starting up\ncrash recovery\n12:01 panic: index 7 out of range\n"),
            ("n1.2.log", "12:09 panic: index 9 out of range\n"),
            (
                "n1.3.log",
                "Traceback (most recent call last):\n File \"a\", line 1, in f\nBrokenPipeError",
            ),
            ("n2.1.log", "panic: no space left on device\n"),
            ("n2.2.log", "Assertion failed: entry\n"),
            ("n3.1.log", "Assertion failed: term\n"),
        ] {
            std::fs::write(run.path().join("logs").join(log), text).unwrap();
        }
        let explained = Explained { crashed: ["n3"].into(), with_broken_disks: ["n2"].into() };
        let found = crash_messages(run.path(), &explained);
        let groups = Vec::from_iter(found.iter().map(|it| &it.group));
        assert_eq!(groups, ["Assertion failed entry", "panic index out of range"]);
    }

    #[test]
    fn crash_under_a_disk_fault_explains_its_messages_only_if_it_is_a_violation() {
        let nodes = json!([
            { "node": "n1", "status": "signal: 11 (SIGSEGV)", "ended_ns": 5 },
            { "node": "n2", "status": "exit status: 1", "ended_ns": 6 },
        ]);
        let line = json!({
            "process": "nemesis", "type": "info", "f": "stop-disk", "time": 9,
            "fault": "f1", "stage": "end", "value": { "nodes": nodes },
        });
        let file = tempfile::Builder::new().suffix(".jsonl").tempfile().unwrap();
        std::fs::write(&file, format!("{line}\n")).unwrap();
        let history = History::read(file.path()).unwrap();

        let crash = Violation::new(fingerprint!("crash"), "n1 crashed".into(), Vec::new()).at(5);
        let check = CheckReport::invalid(nodes_alive::NAME, "n1 crashed", vec![crash]);
        assert_eq!(crashed_nodes(&history, &Judgement::of_checks(vec![check])), ["n1"].into());
    }
}

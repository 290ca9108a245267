//! `bug-report.md`: a report for the maintainers of the tested system, without our jargon.

use std::fmt::Write;
use std::sync::LazyLock;

use checker::analysis::{Class, Judgement};
use checker::linearizability;
use checker::report::{CheckReport, OperationReport, Violation};
use checker::run_checks::faults_effective;
use checker::verdict::{FaultReport, Verdict};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize::{markdown, markdown_code, message};
use regex::Regex;

use super::about::About;
use super::needs::Needs;
use super::script::Repetition;
use crate::logs::{MergedLog, Origin, Row};
use crate::reference::Group;
use crate::report::{seconds, steps};

static CLIENT: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\bprocess (\d+)").expect("the pattern is well-formed"));

static TIME: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r" at [\d.]+ s\b").expect("the pattern is well-formed"));

/// Writes the report of the first violation of a check.
pub(super) fn text(
    about: &About,
    info: &RunInfo,
    run_verdict: &Judgement,
    repetition: &Repetition,
    log: &MergedLog,
) -> String {
    let violated = |check: &&CheckReport| check.verdict == Verdict::Invalid;
    let named = |check: &&CheckReport| check.name == repetition.check;
    // Prefer the check that the script looks for.
    let mut checks = run_verdict.checks.iter().filter(violated);
    let check = checks.clone().find(named).or_else(|| checks.next());
    let violation = check.and_then(|check| check.violations.first());

    let mut text =
        format!("# {}: {}\n\n", markdown(&about.name), markdown(&title(check, violation)));
    if let Some(bug) = &info.planted {
        text += &format!(
            "The bug {} was planted on purpose (`--plant`). This is not a real finding.\n\n",
            markdown_code(bug)
        );
    }
    text += &violated_guarantee(about, &repetition.check);
    text += &happened(about, info, run_verdict, check, violation);
    text += &logs(log);
    text += &unknown(run_verdict);
    text += &settings(about);
    text += &how_to_repeat(info, repetition);
    text += "## Versions\n\n| program | version |\n|---|---|\n";
    for (program, version) in &about.versions {
        let _ = writeln!(text, "| {} | {} |", markdown(program), markdown(version));
    }
    text
}

/// Lists what the receiver must supply.
pub(super) fn needs(needs: &Needs) -> String {
    let lines = needs.lines().into_iter().map(|line| format!("* {}\n", markdown_code(&line)));
    section("\n## What you must supply\n\nThe archive does not contain:", lines.collect())
}

/// Quotes the logs as indented code, which no line can end.
fn logs(log: &MergedLog) -> String {
    let excerpt = log.highlights();
    let notes = [&[excerpt.legend()], &log.caveats[..]].concat().join("; ");
    let head = format!("## Logs\n\nAround the first violation ({}):", markdown(&notes));
    let line = |(row, text): (&Row<'_>, String)| match row.line.source.origin {
        Origin::Violation => format!("    {}\n", in_their_words(&text)),
        _ => format!("    {text}\n"),
    };
    section(&head, excerpt.rows.iter().zip(excerpt.lines()).map(line).collect())
}

/// Lists the checks without a result, whose causes may also explain the violation.
fn unknown(run_verdict: &Judgement) -> String {
    let mut checks = Vec::from_iter(&run_verdict.checks);
    checks.retain(|check| check.verdict == Verdict::Unknown);
    // A run ends at an outage. The faults that it had no time for have nothing to do with that.
    let mut injected = run_verdict.faults.iter().filter(|fault| fault.began.is_some());
    if injected.all(|fault| fault.effective) {
        checks.retain(|check| check.name != faults_effective::NAME);
    }
    let line = |check: &CheckReport| {
        format!("* {}: {}\n", markdown_code(&check.name), markdown(&in_their_words(&check.detail)))
    };
    section(
        "## Caveats\n\nThese checks could not be decided:",
        checks.into_iter().map(line).collect(),
    )
}

/// Formats a section, or nothing if it has no items.
fn section(head: &str, items: String) -> String {
    if items.is_empty() { items } else { format!("{head}\n\n{items}\n") }
}

/// Returns what is wrong without key, time and client: `stale read`.
fn title(check: Option<&CheckReport>, violation: Option<&Violation>) -> String {
    let Some(violation) = violation else {
        return check.map_or_else(String::new, |check| check.detail.clone());
    };
    let summary = violation.summary.as_str();
    let summary = match &violation.key {
        Some(_) => summary.split_once(": ").map_or(summary, |(_, rest)| rest),
        None => summary,
    };
    let Some(time) = TIME.find(summary) else { return in_their_words(summary) };
    // A clause after a colon is incomplete without its time: `is lost: known at 1.200 s`.
    let before = &summary[..time.start()];
    in_their_words(before.split_once(": ").map_or(before, |(claim, _)| claim))
}

fn settings(about: &About) -> String {
    if about.settings.is_empty() {
        return String::new();
    }
    let lines = about.settings.lines().map(|line| format!("* {}\n", markdown_code(line)));
    let lines: String = lines.collect();
    format!("## Settings\n\n`system/system.yaml` started the nodes and clients with:\n\n{lines}\n")
}

/// Writes the section on the behaviour that was expected.
fn violated_guarantee(about: &About, check: &str) -> String {
    let guarantee = match &about.promise {
        Some(promise) => message(promise),
        None => format!(
            "{}\n\n*(Add a link to the documentation of this guarantee.)*",
            markdown(&expectation(check))
        ),
    };
    format!("## Expected behaviour\n\n{guarantee}\n\n")
}

/// Says what a check demands of a system.
fn expectation(check: &str) -> String {
    if check == linearizability::NAME {
        return "Each request takes effect atomically between its invocation and its response. So a \
             read returns the latest value that was acknowledged before it was sent, or a newer \
             one."
            .into();
    }
    let entry = Group::Checks.entries().into_iter().find(|entry| entry.name == check);
    entry.map_or_else(|| check.into(), |entry| entry.text)
}

/// Writes the section on the faults, the operations, and why they are a violation.
fn happened(
    about: &About,
    info: &RunInfo,
    run_verdict: &Judgement,
    check: Option<&CheckReport>,
    violation: Option<&Violation>,
) -> String {
    let mut text = format!(
        "## What happened\n\nThe cluster had {} node{}: {}. Times are in seconds since its start.\n\n",
        info.plan.nodes.len(),
        if info.plan.nodes.len() == 1 { "" } else { "s" },
        markdown(&info.plan.nodes.join(", "))
    );
    // A violation may have the time of a write that a later fault lost, so every fault counts.
    let injected: Vec<_> =
        run_verdict.faults.iter().filter(|fault| fault.began.is_some()).collect();
    if !injected.is_empty() {
        text += "These faults were injected:\n\n";
        for fault in injected {
            text += &fault_item(fault);
        }
        text.push('\n');
    }

    let Some(violation) = violation else {
        let detail = check.map_or("", |check| check.detail.as_str());
        return text + &format!("{}\n\n", markdown(&in_their_words(detail)));
    };
    text += &operations(about, violation);
    text += "Why this is wrong:\n\n";
    if violation.explanation.is_empty() {
        let _ = writeln!(text, "1. {}", markdown(&in_their_words(&violation.summary)));
    }
    if check.is_some_and(|check| Class::of(check) == Class::Crash) {
        let log = steps(violation, Class::Crash, markdown);
        let _ = write!(text, "{}. {log}", markdown(&violation.summary));
    } else {
        text += &steps(violation, Class::Safety, |step| markdown(&in_their_words(step)));
    }
    let total = check.map_or("", |check| check.detail.as_str());
    text + &format!("\nIn the whole run: {}.\n\n", markdown(&in_their_words(total)))
}

/// Formats a fault as an item of a list.
fn fault_item(fault: &FaultReport) -> String {
    let began = seconds(fault.began.unwrap_or_default());
    let when = match fault.ended {
        Some(ended) => format!("{began} to {} s", seconds(ended)),
        None => format!("from {began} s on"),
    };
    format!("* {when}: {} ({})\n", markdown(&fault.action), markdown(&fault.effect))
}

/// Returns the requests of the clients as a table.
fn operations(about: &About, violation: &Violation) -> String {
    if violation.operations.is_empty() {
        return String::new();
    }
    let key = violation.key.as_ref();
    let key = key.map_or_else(String::new, |key| format!(" on the key {}", markdown_code(key)));
    let mut text = format!(
        "These requests{key} show it:\n\n\
         | sent | completed | client | node | request | response |\n|---|---|---|---|---|---|\n"
    );
    for operation in &violation.operations {
        text += &row(operation);
    }
    text.push('\n');
    let is_in_table =
        |name: &str| violation.operations.iter().any(|one| one.operation.starts_with(name));
    let requests: Vec<_> = about.requests.iter().filter(|(name, _)| is_in_table(name)).collect();
    if !requests.is_empty() {
        text += "For the key `k0`, clients send:\n\n";
        for (name, request) in requests {
            let _ = writeln!(text, "* {name}: {}", markdown_code(request));
        }
        text.push('\n');
    }
    if about.has_adapter {
        text += "`system/system.yaml` names the program that sends them.\n\n";
    }
    text
}

fn row(operation: &OperationReport) -> String {
    let OperationReport { process, node, operation, outcome, invoked, completed, .. } = operation;
    let completed = completed.map_or_else(String::new, |time| format!("{} s", seconds(time)));
    // `cas 1 -> 2` is what was asked, `read -> 1` has the response.
    let (request, value) = match operation.split_once(" -> ") {
        Some((request, value)) if !request.starts_with("cas") => (request, Some(value)),
        // The history shows what was returned.
        _ if outcome == "ok" && operation.starts_with("echo ") => {
            ("echo", operation.strip_prefix("echo "))
        }
        _ => (operation.as_str(), None),
    };
    let response = match (outcome.as_str(), value) {
        ("ok", Some(value)) => markdown_code(value),
        ("ok", None) => "done".into(),
        ("fail", _) => "refused".into(),
        _ => "none".into(),
    };
    format!(
        "| {} s | {completed} | {process} | {} | {} | {response} |\n",
        seconds(*invoked),
        markdown(node.as_deref().unwrap_or("")),
        markdown_code(request).replace('|', "\\|"),
    )
}

fn how_to_repeat(info: &RunInfo, repetition: &Repetition) -> String {
    let (what, logs) = if info.plan.simulated {
        ("simulates the cluster", "")
    } else {
        ("starts the cluster on one Linux machine", ", and `recording/logs` has the nodes' logs")
    };
    let programs =
        repetition.programs.iter().map(|program| format!(", {}", markdown_code(program)));
    format!(
        "## How to reproduce\n\n\
         Extract the archive attached to this report, and run `./reproduce.sh` in it. It {what}. \
         These programs must be on the PATH: `faultline`{}. `faultline doctor` shows which faults \
         the machine permits to your user.\n\n{}\n\n\
         `recording/report.html` shows everything that clients saw{logs}.\n\n",
        programs.collect::<String>(),
        repetition.description()
    )
}

/// Replaces the word that only our tools use for a client.
fn in_their_words(text: &str) -> String {
    CLIENT.replace_all(text, "client $1").into_owned()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use faultline_search::shrink::Rate;

    use super::*;

    #[test]
    fn report_tells_what_clients_saw_without_our_words() {
        let run_verdict: Judgement = serde_json::from_value(serde_json::json!({
            "verdict": "invalid",
            "checks": [{
                "name": "linearizable", "verdict": "invalid", "detail": "1 key not linearizable",
                "violations": [{
                    "summary": "key k0: stale read at 2.000 s: process 3 on n2 got ok for read -> 1",
                    "time": 2_000_000_000_u64, "key": "k0",
                    "explanation": ["It was replaced by process 1 on n1: write 2."],
                    "operations": [
                        { "process": 1, "node": "n1", "operation": "write 2", "outcome": "ok",
                          "invoked": 1_000_000_000, "completed": 1_100_000_000 },
                        { "process": 3, "node": "n2", "operation": "read -> 1", "outcome": "ok",
                          "invoked": 1_900_000_000, "completed": 2_000_000_000 },
                    ],
                }],
            }],
            "faults": [{ "id": "f1", "kind": "partition", "action": "isolate n2", "effective": true,
                         "began": 500_000_000, "ended": 3_000_000_000_u64, "effect": "9 packets dropped" }],
            "operations": {},
        }))
        .unwrap();
        let about = About {
            name: "etcd".into(),
            settings: "reads: \"serializable\"\n".into(),
            requests: vec![("read", "GET k0".into())],
            versions: vec![("etcd".into(), "3.5.1".into())],
            ..About::default()
        };
        let repetition = Repetition {
            arguments: vec![],
            seeds: vec![1],
            check: "linearizable".into(),
            node: None,
            programs: BTreeSet::from(["etcd".to_string()]),
            install: String::new(),
            rate: Some(Rate { hits: 7, runs: 10 }),
        };
        let text =
            text(&about, &RunInfo::sample("one"), &run_verdict, &repetition, &MergedLog::default());
        insta::assert_snapshot!(text);
        for word in ["process", "nemesis", "workload", "violation", "history", "verdict"] {
            assert!(!text.contains(word), "{word}: {text}");
        }
    }

    #[test]
    fn report_has_every_fault_and_every_unknown_check() {
        let fault = serde_json::json!({
            "id": "f", "kind": "kill", "action": "kill n1", "effective": true, "began": 9,
            "effect": "",
        });
        let run_verdict: Judgement = serde_json::from_value(serde_json::json!({
            "verdict": "invalid",
            "checks": [{ "name": "host", "verdict": "unknown", "detail": "slow", "violations": [] }],
            "faults": vec![fault; 30],
            "operations": {},
        }))
        .unwrap();
        let earlier = serde_json::json!({ "summary": "lost", "time": 1, "explanation": [] });
        let earlier: Violation = serde_json::from_value(earlier).unwrap();
        let info = RunInfo::sample("one");
        let text = happened(&About::default(), &info, &run_verdict, None, Some(&earlier));
        assert_eq!(text.matches("kill n1").count(), 30);
        assert!(unknown(&run_verdict).contains("* `host`: slow"));
    }

    #[test]
    fn title_is_a_whole_statement() {
        let cases = [
            (
                "element 5 is lost on n1: known at 1.200 s, missing at 3.400 s",
                "element 5 is lost on n1",
            ),
            (
                "n1 and n2 have different entries at index 7",
                "n1 and n2 have different entries at index 7",
            ),
        ];
        for (summary, expected) in cases {
            let violation = serde_json::json!({ "summary": summary, "explanation": [] });
            let stored: Violation = serde_json::from_value(violation).unwrap();
            assert_eq!(title(None, Some(&stored)), expected);
        }
    }
}

//! No node terminates unexpectedly, and every node starts again after a fault ended it. Nodes that
//! the fault injector killed do not count as long as they are down, and neither do those that end
//! because a fault broke their disk. A node that runs and does not serve leaves the check unknown.

use super::excuses::crashes::{Blame, Blamed, Contract, Excuses};
use super::node_logs;
use super::timeline::demands::Demands;
use super::timeline::not_ready::NotReady;
use super::timeline::symptoms::{FailedStart, Symptom};
use crate::history::History;
use crate::nemesis::{FaultKind, Note, ProcessEnd};
use crate::properties::host::Host;
use crate::properties::quantiles::duration;
use crate::report::{LoggedCrash, Report, Violation, fingerprint};
use crate::text::counted;
use crate::verdict::Verdict;

/// Name of the check.
pub const NAME: &str = "nodes-alive";

/// What a node did. Both are parts of fingerprints, so they never change.
const TERMINATED: &str = "terminated unexpectedly";
const DID_NOT_START: &str = "did not start again on its own data";

/// Checks a history of nodes that may end as they like when a fault damages their files. A slow
/// host excuses nothing.
pub(crate) fn check(history: &History) -> Report {
    check_on(history, &Demands::of(history), &Host::of(history, None), Contract::AnyProgram)
}

/// Checks the history of a run.
pub(crate) fn check_on(
    history: &History,
    demands: &Demands,
    host: &Host,
    contract: Contract,
) -> Report {
    let excuses = Excuses::of(history, demands, contract);
    let exits = exits(history, &excuses);
    let (failed_starts, late_starts) = starts(history, &excuses);
    if let Some(report) = failure(&exits, &failed_starts) {
        let logged = excuses.processes.all_exits(history).flat_map(|it| logged(&it, history));
        let fingerprints = report.fingerprints();
        let logged_crashes = logged.filter(|it| fingerprints.contains(&it.exit)).collect();
        return Report { logged_crashes, ..report };
    }
    if let Some(start) = late_starts.first() {
        return late_start(start, host);
    }
    let (damaged, not_ready): (Vec<_>, Vec<_>) =
        NotReady::all(history).partition(|node| excuses.refuses_damaged_files(&node.symptom()));
    if let Some(first) = not_ready.first() {
        let all = Vec::from_iter(not_ready.iter().map(NotReady::describe));
        return never_ready(all.join("; "), first.wait(), host);
    }
    Report::new(NAME, Verdict::Valid, all_alive(exits.excused, &damaged))
}

fn exits<'a>(history: &'a History, excuses: &Excuses<'a>) -> Blamed {
    let died = Note::NodeDied.lines(history).map(Symptom::of);
    // The system file expects these exits, but it cannot mean a segmentation fault.
    let expected = Note::NodeExited.lines(history).map(Symptom::of);
    let crashed = expected.filter(Symptom::has_fatal_signal);
    let mut exits = Blamed::default();
    for exit in died.chain(excuses.processes.gave_up(history)).chain(crashed) {
        exits.add(violation(&exit, TERMINATED), excuses.blame(&exit));
    }
    exits
}

/// Returns the starts that failed, and those that were only late.
fn starts<'a>(history: &'a History, excuses: &Excuses<'a>) -> (Blamed, Vec<Symptom<'a>>) {
    let (mut failed, mut late) = (Blamed::default(), Vec::new());
    for start in excuses.processes.failed_starts(history) {
        let (symptom, blame) = (start.symptom, excuses.blame(&start.symptom));
        if may_fail(&start) || blame == Blame::Fault {
            continue;
        }
        // Nobody knows how long a program may take to read its data.
        let is_still_running = symptom.evidence.waited_ns().is_some();
        if is_still_running {
            late.push(symptom);
            continue;
        }
        failed.add(violation(&symptom, DID_NOT_START), blame);
    }
    (failed, late)
}

/// Whether a node may refuse to start: the fault took its data away (`aside`) or damaged it, or
/// the next version may have changed it.
fn may_fail(FailedStart { end, line, symptom }: &FailedStart<'_>) -> bool {
    let has_other_data = end.f == FaultKind::Upgrade.stop()
        || line.aside().is_some()
        || line.refused_damaged_data().is_some();
    has_other_data && !symptom.has_fatal_signal()
}

/// Reports the exits and failed starts that no fault excuses, if there are any.
fn failure(exits: &Blamed, starts: &Blamed) -> Option<Report> {
    let (mut details, mut violations) = (Vec::new(), Vec::new());
    for (found, what) in [(exits, "terminated unexpectedly"), (starts, "did not start again")] {
        if !found.violations.is_empty() {
            details.push(format!("{} {what}", counted(found.violations.len(), "node")));
            violations.extend_from_slice(&found.violations);
        }
    }
    if violations.is_empty() {
        return exits.doubt(NAME).or_else(|| starts.doubt(NAME));
    }
    Some(Report::invalid(NAME, details.join("; "), violations))
}

/// The report on nodes that the harness awaited in vain, and that may only be slow.
fn never_ready(late: String, (from, to): (u64, u64), host: &Host) -> Report {
    match host.excuse_outage(from, to, (to - from) / 2) {
        None => Report::new(NAME, Verdict::Unknown, late),
        Some(excuse) => excuse.report(NAME, &late),
    }
}

fn all_alive(explained: usize, damaged: &[NotReady<'_>]) -> String {
    let mut detail = "no node terminated unexpectedly".to_string();
    if explained > 0 {
        let count = counted(explained, "node");
        detail += &format!("; {count} terminated after a fault had broken the disk");
    }
    for node in damaged {
        detail += &format!("; on files that a fault had damaged, {}", node.describe());
    }
    detail
}

/// The report if a node that ran was not ready in time.
fn late_start(start: &Symptom<'_>, host: &Host) -> Report {
    let waited = start.evidence.waited_ns().unwrap_or_default();
    let late = format!("{} was not ready {} after its restart", start.node, duration(waited));
    match host.mostly_slow(start.time.saturating_sub(waited), start.time) {
        None => Report::new(NAME, Verdict::Unknown, late + ", and may need longer"),
        Some(excuse) => excuse.report(NAME, &late),
    }
}

/// The signature of a crash is its signal or exit code, and what its crash message says.
fn violation(symptom: &Symptom<'_>, what: &str) -> Violation {
    let Symptom { node, time, evidence, .. } = symptom;
    let status = evidence.status().unwrap_or("for an unknown reason");
    let (end, message) = (evidence.end(), evidence.crash().and_then(|crash| crash.what()));
    let mut signature = Vec::from_iter(end.iter().map(ProcessEnd::name));
    signature.extend(message.map(String::from));
    // The status has the exit code already, but only the number of a signal.
    let repeats_status = end.is_some_and(|end| end.signal().is_none());
    let summary = match signature[usize::from(repeats_status)..].join(", ") {
        headline if headline.is_empty() => format!("{node} {what} ({status})"),
        headline => format!("{node} {what} ({status}): {headline}"),
    };
    let fingerprint = match signature.join(", ") {
        signature if signature.is_empty() => fingerprint!("{node} {what}"),
        signature => fingerprint!("{node} {what}").with_signature(&signature),
    };
    let (title, log) = match evidence.crash() {
        Some(crash) => ("Its log reports the crash:", crash.log()),
        None => ("Its log ends with:", evidence.log()),
    };
    Violation {
        fingerprint,
        summary,
        time: Some(*time),
        key: None,
        explanation: std::iter::once(title).chain(log).map(String::from).collect(),
        operations: vec![],
        cycle: vec![],
    }
}

/// Pairs the fingerprints that an exit can have with that of its message in `node-logs`, if any.
fn logged(exit: &Symptom<'_>, history: &History) -> Vec<LoggedCrash> {
    let Some(line) = node_logs::fingerprint_of_crash(exit, history) else { return Vec::new() };
    let exits = [TERMINATED, DID_NOT_START].map(|what| violation(exit, what).fingerprint);
    exits.map(|exit| LoggedCrash { exit: format!("{NAME}: {exit}"), line: line.clone() }).into()
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::super::faults_effective::tests::nemesis;
    use super::*;
    use crate::history::tests::of_nemesis;
    use crate::history::{Event, Stage};
    use crate::properties::host::tests::noise;

    fn check(events: Vec<Event>) -> Report {
        let history = of_nemesis(events);
        super::check(&history)
    }

    #[test]
    fn crash_is_reported_with_the_end_of_the_log() {
        assert_eq!(check(vec![]).verdict, Verdict::Valid);
        let mut death =
            nemesis("node-died", r#"{"status":"exit status: 101","log":["thread panicked"]}"#);
        death.node = Some("n3".into());
        let report = check(vec![death]);
        assert_eq!(report.verdict, Verdict::Invalid);
        assert_eq!(report.violations[0].summary, "n3 terminated unexpectedly (exit status: 101)");
        assert!(report.violations[0].explanation.contains(&"thread panicked".to_string()));
    }

    #[test]
    fn crash_is_named_by_its_signature_and_quoted_from_its_message() {
        let report = |evidence: &str| {
            check(vec![Event { node: Some("n3".into()), ..nemesis("node-died", evidence) }])
        };
        let general = "nodes-alive: … terminated unexpectedly";
        let crash = r#""log":["frame 15"],"crash":{"what":"assertion a in f","log":["failed"]}"#;
        for (evidence, signature, headline) in [
            (r#""status":"exit status: 7""#.into(), "exit code 7", "(exit status: 7)"),
            (r#""status":"exit status: 139""#.into(), "SIGSEGV", "(exit status: 139): SIGSEGV"),
            (
                format!(r#""status":"signal 6",{crash}"#),
                "SIGABRT, assertion a in f",
                "(signal 6): SIGABRT, assertion a in f",
            ),
        ] {
            let report = report(&format!("{{{evidence}}}"));
            assert_eq!(report.fingerprints(), [format!("{general} with {signature}")]);
            assert_eq!(crate::report::without_signature(&report.fingerprints()[0]), general);
            assert_eq!(report.summary(), format!("n3 terminated unexpectedly {headline}"));
        }
        let report = report(&format!(r#"{{"status":"signal 6",{crash}}}"#));
        assert_eq!(report.violations[0].explanation[1..], ["failed"]);
    }

    #[test]
    fn exit_is_linked_only_to_the_log_match_of_its_own_crash_message() {
        let linked = |matched: &str| {
            let line = |f, value: &str| Event { node: Some("n1".into()), ..nemesis(f, value) };
            let crash = r#"{"what":"KeyError in f","log":["Traceback","KeyError: 7"]}"#;
            let report = check(vec![
                Event {
                    time: 0,
                    ..line("log-match", r#"{"pattern":"^Trace","line":"Traceback"}"#)
                },
                line(
                    "crash-message",
                    &format!(r#"{{"matched_ns":0,"what":"E","line":"{matched}"}}"#),
                ),
                line("node-died", &format!(r#"{{"status":"exit status: 1","crash":{crash}}}"#)),
            ]);
            Vec::from_iter(report.logged_crashes.into_iter().map(|it| it.line))
        };
        let line = "node-logs: … printed a line that matches `^Trace` and reports E";
        assert_eq!(linked("KeyError: 7"), [line]);
        assert!(linked("OSError: reset").is_empty());
    }

    #[test]
    fn node_that_refuses_its_own_data_is_a_violation() {
        let end = |f: &str, more: &str| {
            let value = format!(
                r#"{{"nodes":[{{"node":"n2","did_not_start":{{"status":"exit status: 1","log":["bad log"]}}{more}}}]}}"#
            );
            Event { stage: Some(Stage::End), ..nemesis(f, &value) }
        };
        let report = check(vec![end("restart", "")]);
        assert_eq!(report.verdict, Verdict::Invalid);
        let summary = "n2 did not start again on its own data (exit status: 1)";
        assert_eq!(report.violations[0].summary, summary);
        assert!(report.violations[0].explanation.contains(&"bad log".to_string()));
        // One that runs and is late is no violation, and says so if the host was slow.
        let late = r#"{"nodes":[{"node":"n2","did_not_start":{"waited_ns":2000000000,"log":[]}}]}"#;
        let late = Event { time: 3_000_000_000, ..nemesis("restart", late) };
        let late = Event { stage: Some(Stage::End), ..late };
        let judged = |woke_late: u64| {
            let (time, noise) = noise(1, woke_late, 1);
            let value = noise.split_once("host-noise ").unwrap().1;
            let noise = Event { time, ..nemesis("host-noise", value) };
            let history = of_nemesis(vec![noise, late.clone()]);
            let report = check_on(
                &history,
                &Demands::default(),
                &Host::of(&history, Some(75_000_000)),
                Contract::AnyProgram,
            );
            assert_eq!(report.verdict, Verdict::Unknown, "{report:?}");
            report.detail
        };
        assert!(judged(1_000).contains("the host was slow"), "{}", judged(1_000));
        assert!(judged(70).ends_with("2.000 s after its restart, and may need longer"));
        // Its data was taken away, or the next version had changed it.
        assert_eq!(check(vec![end("restart", r#","aside":"data/x""#)]).verdict, Verdict::Valid);
        assert_eq!(check(vec![end("end-upgrade", "")]).verdict, Verdict::Valid);
    }

    #[test]
    fn end_after_a_broken_disk_is_no_violation_unless_our_own_node_crashes() {
        let fault = |f: &str, stage, line: &str| {
            let value = format!(r#"{{"nodes":[{{"node":"n1","pid":7{line}}}]}}"#);
            Event { fault: Some("f1".into()), stage: Some(stage), ..nemesis(f, &value) }
        };
        let judged = |node: &str, status: &str, contract| {
            let death = format!(r#"{{"pid":7,"incarnation":1,"status":"{status}"}}"#);
            let death = Event { node: Some(node.into()), ..nemesis("node-died", &death) };
            let events = vec![
                fault("start-disk", Stage::Done, ""),
                fault("stop-disk", Stage::End, r#","operations":{"disturbed":2}"#),
                death,
            ];
            let history = of_nemesis(events);
            check_on(&history, &Demands::default(), &Host::of(&history, None), contract).verdict
        };
        assert_eq!(judged("n1", "signal 6", Contract::AnyProgram), Verdict::Valid);
        assert_eq!(judged("n2", "signal 6", Contract::AnyProgram), Verdict::Invalid);
        assert_eq!(judged("n1", "exit status: 4", Contract::ReferenceNode), Verdict::Valid);
        assert_eq!(judged("n1", "signal 6", Contract::ReferenceNode), Verdict::Invalid);
    }

    #[test]
    fn crash_that_the_evidence_of_a_slow_disk_tells_of_is_a_violation() {
        let judged = |disturbance: &str| {
            let fault = |f: &str, stage, value: &str| Event {
                fault: Some("f1".into()),
                stage: Some(stage),
                ..nemesis(f, value)
            };
            let plan = format!(r#"{{"disk":{{"node":"n1","on":"fsync",{disturbance}}}}}"#);
            let end = r#"{"nodes":[{"node":"n1","pid":7,"operations":{"disturbed":1},"status":"signal 6","log":["aborted"]}]}"#;
            check(vec![
                fault("start-disk", Stage::Plan, &plan),
                fault("start-disk", Stage::Done, r#"{"nodes":[{"node":"n1","pid":7}]}"#),
                fault("stop-disk", Stage::End, end),
            ])
        };
        assert_eq!(judged(r#""error":"EIO""#).verdict, Verdict::Valid);
        let report = judged(r#""delay":"100ms""#);
        assert_eq!(report.verdict, Verdict::Invalid);
        assert!(report.violations[0].explanation.contains(&"aborted".to_string()));
    }

    #[test]
    fn program_may_refuse_data_that_an_earlier_fault_damaged() {
        let restart = |fault: &str, line: &str| {
            let value = format!(r#"{{"nodes":[{{"node":"n1",{line}}}]}}"#);
            let (fault, stage) = (Some(fault.to_string()), Some(Stage::End));
            Event { fault, stage, ..nemesis("restart", &value) }
        };
        let damage = r#""pid":7,"damaged":[{"file":"wal"}],"new_pid":8,"incarnation":2"#;
        let refusal = restart("f2", r#""pid":8,"did_not_start":{"status":"signal 6"}"#);
        assert_eq!(check(vec![restart("f1", damage), refusal.clone()]).verdict, Verdict::Valid);
        assert_eq!(check(vec![refusal]).verdict, Verdict::Invalid);
    }

    #[test]
    fn node_that_is_not_ready_in_the_end_does_not_pass_unless_its_files_are_damaged() {
        let judged = |fault: &str| {
            let value = format!(r#"{{"nodes":[{{"node":"n1","pid":7{fault}}}]}}"#);
            let (id, stage) = (Some("f1".to_string()), Some(Stage::End));
            let line = r#"{"incarnation":2,"what":"was not ready 5s after the heal"}"#;
            let report = check(vec![
                Event { fault: id, stage, ..nemesis("restart", &value) },
                Event { node: Some("n1".into()), ..nemesis("not-ready", line) },
            ]);
            assert!(report.detail.contains("n1 was not ready 5s after the heal"), "{report:?}");
            report.verdict
        };
        assert_eq!(judged(""), Verdict::Unknown);
        assert_eq!(judged(r#","aside":"data/x""#), Verdict::Unknown);
        assert_eq!(judged(r#","damaged":[]"#), Verdict::Unknown);
        assert_eq!(judged(r#","damaged":[{"file":"wal"}]"#), Verdict::Valid);
    }

    /// Checks these lines of n1, the last of which says that it was not ready after 10 s.
    fn not_ready(lines: &[(u64, &str)], running: bool) -> Report {
        let last = format!(
            r#"nemesis info not-ready {{"incarnation":3,"waited_ns":10000000000,"running":{running}}}"#
        );
        let lines = lines.iter().copied().chain([(10_000_000_000, last.as_str())]);
        let event = |(index, (time, line)): (usize, (u64, &str))| {
            let [process, kind, f, value] = line.split(' ').collect::<Vec<_>>()[..] else {
                panic!()
            };
            let json = |text| serde_json::from_str(text).unwrap_or_else(|_| Value::from(text));
            let mut event = serde_json::json!({
                "index": index, "time": time, "process": json(process), "type": kind, "f": f,
                "value": json(value), "node": "n1",
            });
            if f == "restart" {
                event["fault"] = "f1".into();
            }
            serde_json::from_value(event).unwrap()
        };
        let history = History::pair(lines.enumerate().map(event).collect()).unwrap();
        check_on(
            &history,
            &Demands::default(),
            &Host::of(&history, Some(75_000_000)),
            Contract::AnyProgram,
        )
    }

    #[test]
    fn host_is_blamed_only_if_it_was_slow_for_most_of_the_wait() {
        let is_blamed = |seconds: u64| {
            let noises: Vec<_> = (0..seconds).map(|second| noise(second, 80, 1)).collect();
            let lines: Vec<_> = noises.iter().map(|(time, line)| (*time, line.as_str())).collect();
            not_ready(&lines, true).detail.contains("the host was slow")
        };
        assert!(is_blamed(6) && !is_blamed(1));
    }
}

//! No node terminates unexpectedly, and every node starts again after a fault ended it. Nodes that
//! the fault injector killed do not count as long as they are down, and neither do those that end
//! because a fault broke their disk. A node that runs and does not serve leaves the check unknown.

use super::excuses::{Blame, Excuses, first_doubt, violations};
use super::not_ready::NotReady;
use super::symptoms::{FailedStart, Symptom};
use crate::history::History;
use crate::nemesis::{FaultKind, Note};
use crate::properties::host::Host;
use crate::properties::quantiles::duration;
use crate::text::counted;
use crate::verdict::{CheckReport, Verdict, Violation};

/// Name of the check.
pub const NAME: &str = "nodes-alive";

/// Judges a history of nodes that may end as they like when a fault damages their files. A slow
/// host excuses nothing.
pub fn check(history: &History) -> CheckReport {
    check_on(history, &Host::of(history, None), false)
}

/// Judges a history. `are_ours` says whether the nodes keep our contract for nodes: they end only
/// with a certain status, and start on damaged data.
pub(crate) fn check_on(history: &History, host: &Host, are_ours: bool) -> CheckReport {
    let excuses = Excuses::of(history, are_ours);
    let exits = exits(history, &excuses);
    let starts = excuses.processes.failed_starts(history).filter(|start| !may_fail(start));
    let starts = starts.map(|start| (start.symptom, excuses.blame(&start.symptom)));
    // Nobody knows how long a program may take to read its data.
    let (late, starts): (Vec<_>, Vec<_>) = starts
        .filter(|(_, blame)| *blame != Blame::Fault)
        .partition(|(start, _)| start.evidence.waited_ns().is_some());
    let starts: Vec<_> = starts
        .into_iter()
        .map(|(start, blame)| (violation(&start, "did not start again on its own data"), blame))
        .collect();
    let (damaged, not_ready): (Vec<_>, Vec<_>) =
        NotReady::all(history).partition(|node| excuses.refuses_damaged_files(&node.symptom()));
    if let Some(report) = failure(&exits, &starts) {
        report
    } else if let Some((start, _)) = late.first() {
        late_start(start, host)
    } else if let Some(first) = not_ready.first() {
        let all: Vec<_> = not_ready.iter().map(NotReady::describe).collect();
        unknown(all.join("; "), first.wait(), host)
    } else {
        CheckReport::new(NAME, Verdict::Valid, all_alive(exits.len(), &damaged))
    }
}

fn exits<'a>(history: &'a History, excuses: &Excuses<'a>) -> Vec<(Violation, Blame)> {
    let died = Note::NodeDied.lines(history).map(Symptom::of);
    // The system file expects these exits, but it cannot mean a segmentation fault.
    let expected = Note::NodeExited.lines(history).map(Symptom::of);
    let all = died
        .chain(excuses.processes.gave_up(history))
        .chain(expected.filter(Symptom::has_fatal_signal));
    all.map(|exit| (violation(&exit, "terminated unexpectedly"), excuses.blame(&exit))).collect()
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
fn failure(exits: &[(Violation, Blame)], starts: &[(Violation, Blame)]) -> Option<CheckReport> {
    let found = [exits, starts].map(violations);
    let kinds = found.iter().zip(["terminated unexpectedly", "did not start again"]);
    let details: Vec<_> = kinds
        .filter(|(found, _)| !found.is_empty())
        .map(|(found, what)| format!("{} {what}", counted(found.len(), "node")))
        .collect();
    match details.is_empty() {
        true => first_doubt(NAME, exits).or_else(|| first_doubt(NAME, starts)),
        false => Some(CheckReport::invalid(NAME, details.join("; "), found.concat())),
    }
}

/// The report on nodes that the harness awaited in vain, and that may only be slow.
fn unknown(late: String, (from, to): (u64, u64), host: &Host) -> CheckReport {
    match host.excuse_outage(from, to, (to - from) / 2) {
        None => CheckReport::new(NAME, Verdict::Unknown, late),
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
fn late_start(start: &Symptom<'_>, host: &Host) -> CheckReport {
    let waited = start.evidence.waited_ns().unwrap_or_default();
    let late = format!("{} was not ready {} after its restart", start.node, duration(waited));
    match host.mostly_slow(start.time.saturating_sub(waited), start.time) {
        None => CheckReport::new(NAME, Verdict::Unknown, late + ", and may need longer"),
        Some(excuse) => excuse.report(NAME, &late),
    }
}

fn violation(Symptom { node, time, evidence, .. }: &Symptom<'_>, what: &str) -> Violation {
    Violation {
        summary: format!(
            "{node} {what} ({})",
            evidence.status().unwrap_or("for an unknown reason")
        ),
        time: Some(*time),
        key: None,
        explanation: std::iter::once("Its log ends with:".to_string())
            .chain(evidence.log().map(str::to_string))
            .collect(),
        operations: vec![],
        cycle: vec![],
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::super::faults_effective::tests::nemesis;
    use super::*;
    use crate::history::tests::of_nemesis;
    use crate::history::{Event, Stage};
    use crate::properties::host::tests::noise;

    fn check(events: Vec<Event>) -> CheckReport {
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
            let report = check_on(&history, &Host::of(&history, Some(75_000_000)), false);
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
        let judged = |node: &str, status: &str, are_ours| {
            let death = format!(r#"{{"pid":7,"incarnation":1,"status":"{status}"}}"#);
            let death = Event { node: Some(node.into()), ..nemesis("node-died", &death) };
            let events = vec![
                fault("start-disk", Stage::Done, ""),
                fault("stop-disk", Stage::End, r#","operations":{"disturbed":2}"#),
                death,
            ];
            let history = of_nemesis(events);
            check_on(&history, &Host::of(&history, None), are_ours).verdict
        };
        assert_eq!(judged("n1", "signal 6", false), Verdict::Valid);
        assert_eq!(judged("n2", "signal 6", false), Verdict::Invalid);
        assert_eq!(judged("n1", "exit status: 4", true), Verdict::Valid);
        assert_eq!(judged("n1", "signal 6", true), Verdict::Invalid);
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
    fn not_ready(lines: &[(u64, &str)], running: bool) -> CheckReport {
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
        check_on(&history, &Host::of(&history, Some(75_000_000)), false)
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

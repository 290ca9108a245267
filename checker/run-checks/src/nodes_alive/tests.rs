use checker_base::fixtures::nemesis;
use checker_base::fixtures::noise;
use checker_base::fixtures::of_nemesis;
use checker_base::history::{Event, Stage};
use serde_json::Value;

use super::*;

fn check(events: Vec<Event>) -> CheckReport {
    let history = of_nemesis(events);
    super::check(&history, &Demands::of(&history), &Host::of(&history, None), Contract::AnyProgram)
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
        assert_eq!(checker_base::report::without_signature(&report.fingerprints()[0]), general);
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
            Event { time: 0, ..line("log-match", r#"{"pattern":"^Trace","line":"Traceback"}"#) },
            line("crash-message", &format!(r#"{{"matched_ns":0,"what":"E","line":"{matched}"}}"#)),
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
    let checked = |woke_late: u64| {
        let (time, noise) = noise(1, woke_late, 1);
        let value = noise.split_once("host-noise ").unwrap().1;
        let noise = Event { time, ..nemesis("host-noise", value) };
        let history = of_nemesis(vec![noise, late.clone()]);
        let report = super::check(
            &history,
            &Demands::default(),
            &Host::of(&history, Some(75_000_000)),
            Contract::AnyProgram,
        );
        assert_eq!(report.verdict, Verdict::Unknown, "{report:?}");
        report.detail
    };
    assert!(checked(1_000).contains("the host was slow"), "{}", checked(1_000));
    assert!(checked(70).ends_with("2.000 s after its restart, and may need longer"));
    // Its data was taken away.
    assert_eq!(check(vec![end("restart", r#","aside":"data/x""#)]).verdict, Verdict::Valid);
}

#[test]
fn end_after_a_broken_disk_is_no_violation_unless_our_own_node_crashes() {
    let fault = |f: &str, stage, line: &str| {
        let value = format!(r#"{{"nodes":[{{"node":"n1","pid":7{line}}}]}}"#);
        Event { fault: Some("f1".into()), stage: Some(stage), ..nemesis(f, &value) }
    };
    let checked = |node: &str, status: &str, contract| {
        let death = format!(r#"{{"pid":7,"incarnation":1,"status":"{status}"}}"#);
        let death = Event { node: Some(node.into()), ..nemesis("node-died", &death) };
        let events = vec![
            fault("start-disk", Stage::Done, ""),
            fault("stop-disk", Stage::End, r#","operations":{"disturbed":2}"#),
            death,
        ];
        let history = of_nemesis(events);
        super::check(&history, &Demands::default(), &Host::of(&history, None), contract).verdict
    };
    assert_eq!(checked("n1", "signal 6", Contract::AnyProgram), Verdict::Valid);
    assert_eq!(checked("n2", "signal 6", Contract::AnyProgram), Verdict::Invalid);
    assert_eq!(checked("n1", "exit status: 4", Contract::ReferenceNode), Verdict::Valid);
    assert_eq!(checked("n1", "signal 6", Contract::ReferenceNode), Verdict::Invalid);
}

#[test]
fn crash_that_the_evidence_of_a_slow_disk_reports_is_a_violation() {
    let checked = |disturbance: &str| {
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
    assert_eq!(checked(r#""error":"EIO""#).verdict, Verdict::Valid);
    let report = checked(r#""delay":"100ms""#);
    assert_eq!(report.verdict, Verdict::Invalid);
    assert!(report.violations[0].explanation.contains(&"aborted".to_string()));
}

#[test]
fn program_may_refuse_data_that_an_earlier_fault_damaged() {
    let restart = |fault: &str, line: &str| {
        let value = format!(r#"{{"nodes":[{{"node":"n1",{line}}}]}}"#);
        let fault = Some(fault.to_string());
        let stage = Some(Stage::End);
        Event { fault, stage, ..nemesis("restart", &value) }
    };
    let damage = r#""pid":7,"damaged":[{"file":"wal"}],"new_pid":8,"incarnation":2"#;
    let refusal = restart("f2", r#""pid":8,"did_not_start":{"status":"signal 6"}"#);
    assert_eq!(check(vec![restart("f1", damage), refusal.clone()]).verdict, Verdict::Valid);
    assert_eq!(check(vec![refusal]).verdict, Verdict::Invalid);
}

#[test]
fn node_that_is_not_ready_in_the_end_does_not_pass_unless_its_files_are_damaged() {
    let checked = |fault: &str| {
        let value = format!(r#"{{"nodes":[{{"node":"n1","pid":7{fault}}}]}}"#);
        let id = Some("f1".to_string());
        let stage = Some(Stage::End);
        let line = r#"{"incarnation":2,"what":"was not ready 5s after the heal"}"#;
        let report = check(vec![
            Event { fault: id, stage, ..nemesis("restart", &value) },
            Event { node: Some("n1".into()), ..nemesis("not-ready", line) },
        ]);
        assert!(report.detail.contains("n1 was not ready 5s after the heal"), "{report:?}");
        report.verdict
    };
    assert_eq!(checked(""), Verdict::Unknown);
    assert_eq!(checked(r#","aside":"data/x""#), Verdict::Unknown);
    assert_eq!(checked(r#","damaged":[]"#), Verdict::Unknown);
    assert_eq!(checked(r#","damaged":[{"file":"wal"}]"#), Verdict::Valid);
}

/// Checks these lines of n1, the last of which says that it was not ready after 10 s.
fn not_ready(lines: &[(u64, &str)], running: bool) -> CheckReport {
    let last = format!(
        r#"nemesis info not-ready {{"incarnation":3,"waited_ns":10000000000,"running":{running}}}"#
    );
    let lines = lines.iter().copied().chain([(10_000_000_000, last.as_str())]);
    let event = |(index, (time, line)): (usize, (u64, &str))| {
        let [process, kind, f, value] = line.split(' ').collect::<Vec<_>>()[..] else { panic!() };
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
    super::check(
        &history,
        &Demands::default(),
        &Host::of(&history, Some(75_000_000)),
        Contract::AnyProgram,
    )
}

#[test]
fn host_is_blamed_only_if_it_was_slow_for_most_of_the_wait() {
    let is_blamed = |seconds: u64| {
        let noises: Vec<_> = (0..seconds).map(|second| noise(second, 900, 1)).collect();
        let lines: Vec<_> = noises.iter().map(|(time, line)| (*time, line.as_str())).collect();
        not_ready(&lines, true).detail.contains("the host was slow")
    };
    assert!(is_blamed(6) && !is_blamed(1));
}

#[test]
fn release_that_does_not_start_is_unknown_if_it_refuses_and_a_violation_if_it_crashes() {
    let check = |status: &str| {
        let failure = format!(r#"{{"status":"{status}","log":["format 2 is too new"]}}"#);
        let value = format!(r#"{{"nodes":[{{"node":"n2","did_not_start":{failure}}}]}}"#);
        let upgrade = nemesis("upgrade", r#"{"nodes":[{"node":"n2"}]}"#);
        check(vec![upgrade, Event { stage: Some(Stage::End), ..nemesis("end-upgrade", &value) }])
    };
    let refused = check("exit status: 1");
    assert_eq!(refused.verdict, Verdict::Unknown, "{refused:?}");
    assert!(refused.detail.contains("format 2 is too new"), "{refused:?}");
    let crashed = check("signal 11");
    assert_eq!(crashed.verdict, Verdict::Invalid, "{crashed:?}");
}

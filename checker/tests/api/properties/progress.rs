//! Progress: while a majority is healthy, something succeeds.

use checker::analysis::{Judgement, Settings, analyze};
use checker::report::CheckReport;
use checker::verdict::Verdict;
use serde_json::{Value, json};

/// Checks a run of 20 s with reads every 100 ms on each of three nodes. `lines` are those of the
/// fault injector, by second; `serves` says which read succeeds, by its node and its second.
fn check_run(
    lines: &[(f64, Value)],
    expect: &str,
    serves: impl Fn(&str, f64) -> bool,
) -> Judgement {
    check_clients(&["n1", "n2", "n3"], lines, expect, serves)
}

/// Like [`check_run`], with reads on these nodes only.
fn check_clients(
    nodes: &[&str],
    lines: &[(f64, Value)],
    expect: &str,
    serves: impl Fn(&str, f64) -> bool,
) -> Judgement {
    let mut events: Vec<(f64, Value)> = lines.to_vec();
    for tick in 0..200 {
        let time = f64::from(tick) / 10.0;
        for (process, &node) in nodes.iter().enumerate() {
            let line = |event_type| json!({ "process": process, "type": event_type, "f": "read", "value": null, "node": node });
            events.push((time, line("invoke")));
            events.push((time + 0.05, line(if serves(node, time) { "ok" } else { "fail" })));
        }
    }
    events.sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut history = String::new();
    for (index, (time, mut line)) in events.into_iter().enumerate() {
        (line["index"], line["time"]) = (json!(index), json!((time * 1e9) as u64));
        history += &format!("{line}\n");
    }
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("history.jsonl"), history).unwrap();
    let plan = format!(
        r#"{{"judge":{{"model":"register","checks":[],"expect":{expect},"options":{{"slow_host":125000000}}}}}}"#
    );
    std::fs::write(dir.path().join("run.json"), plan).unwrap();
    analyze(dir.path(), &Settings::default()).unwrap().judgement
}

const MAJORITY: &str = r#"{"progress":{"within_ns":5000000000,"premise":"majority"}}"#;

fn nemesis(f: &str, value: Value) -> Value {
    json!({ "process": "nemesis", "type": "info", "f": f, "value": value })
}

fn conditions(down: &[&str], impaired: &[[&str; 2]], clients_impaired: &[&str]) -> Value {
    let voters = [["n1", "n2", "n3"]];
    nemesis(
        "conditions",
        json!({ "voters": voters, "down": down, "impaired": impaired, "clients_impaired": clients_impaired }),
    )
}

fn fault(stage: &str, f: &str, value: Value) -> Value {
    let mut line = nemesis(f, value);
    (line["fault"], line["stage"]) = (json!("f1"), json!(stage));
    line
}

/// The lines of a run in which n1 is dead from 5 s to 15 s.
fn killed() -> Vec<(f64, Value)> {
    vec![
        (0.0, conditions(&[], &[], &[])),
        (5.0, fault("plan", "kill", json!({ "kill": { "node": "leader" } }))),
        (5.0, conditions(&["n1"], &[], &[])),
        (5.0, fault("done", "kill", json!({ "action": "kill n1", "nodes": [{ "node": "n1" }] }))),
        (15.0, fault("end", "restart", json!({ "effective": true, "healed": true }))),
        (15.0, conditions(&[], &[], &[])),
    ]
}

fn progress(result: &Judgement) -> Option<&CheckReport> {
    result.checks.iter().find(|check| check.name == "progress")
}

fn availability(result: &Judgement) -> &CheckReport {
    result.checks.iter().find(|check| check.name == "availability").unwrap()
}

#[test]
fn a_healthy_majority_that_serves_no_client_is_a_violation() {
    let stalled = check_run(&killed(), MAJORITY, |_, time| !(5.0..15.0).contains(&time));
    let report = progress(&stalled).unwrap();
    assert_eq!(report.verdict, Verdict::Invalid, "{report:#?}");
    let [violation] = report.violations.as_slice() else { panic!("{report:#?}") };
    assert!(violation.summary.starts_with("nothing succeeded for 10.0"), "{}", violation.summary);
    assert!(violation.explanation[0].contains("no fault touched n2, n3"), "{violation:#?}");
    // An election takes its time, but not all of it.
    let elected =
        check_run(&killed(), MAJORITY, |node, time| !(5.0..9.0).contains(&time) && node == "n2");
    assert_eq!(progress(&elected).unwrap().verdict, Verdict::Valid, "{elected:#?}");
}

#[test]
fn stall_is_found_although_other_faults_begin_and_end_in_it() {
    // n1 is killed for a second every two seconds, which leaves n2 and n3 healthy.
    let mut lines = vec![(0.0, conditions(&[], &[], &[]))];
    for second in (2..18).step_by(2).map(f64::from) {
        let nodes = json!({ "nodes": [{ "node": "n1" }] });
        lines.extend([
            (second, fault("plan", "kill", json!({ "kill": { "node": "n1" } }))),
            (second, conditions(&["n1"], &[], &[])),
            (second + 0.01, fault("done", "kill", nodes)),
            (second + 1.0, fault("end", "restart", json!({ "effective": true, "healed": true }))),
            (second + 1.0001, conditions(&[], &[], &[])),
        ]);
    }
    let stalled = check_run(&lines, MAJORITY, |_, time| time < 1.0);
    assert_eq!(progress(&stalled).unwrap().verdict, Verdict::Invalid, "{stalled:#?}");
    let served = check_run(&lines, MAJORITY, |node, _| node == "n2");
    assert_eq!(progress(&served).unwrap().verdict, Verdict::Valid, "{served:#?}");
}

#[test]
fn leader_that_is_asked_and_commits_nothing_is_a_violation() {
    let mut leader = nemesis("leader", json!({ "term": 1 }));
    leader["node"] = json!("n1");
    let lines = [(0.0, conditions(&[], &[], &[])), (0.1, leader)];
    let stalled = check_clients(&["n1"], &lines, MAJORITY, |_, time| time < 1.0);
    assert_eq!(progress(&stalled).unwrap().verdict, Verdict::Invalid, "{stalled:#?}");
}

#[test]
fn routed_clients_show_a_late_election_but_not_their_own_delay() {
    for (elected, verdict) in [(13.9, Verdict::Invalid), (6.0, Verdict::Valid)] {
        let mut lines = killed();
        lines.push((0.0, nemesis("workload", json!({ "routed": true }))));
        for (time, node) in [(0.0, "n1"), (elected, "n2")] {
            let mut leader = nemesis("leader", json!({}));
            leader["node"] = json!(node);
            lines.push((time, leader));
        }
        for (time, event_type) in [(14.0, "invoke"), (14.01, "ok")] {
            let read = json!({ "process": 9, "type": event_type, "f": "read", "node": "n2" });
            lines.push((time, read));
        }
        let run = check_clients(&["n1"], &lines, MAJORITY, |_, time| !(5.0..15.0).contains(&time));
        assert_eq!(progress(&run).unwrap().verdict, verdict, "{run:#?}");
    }
}

#[test]
fn sharded_cluster_must_survive_only_the_loss_of_one_node() {
    for (down, verdict) in [(&["n4"][..], Some(Verdict::Invalid)), (&["n4", "n5"], None)] {
        let voters = [["n1", "n2", "n3", "n4", "n5"]];
        let nodes = Vec::from_iter(down.iter().map(|node| json!({ "node": node })));
        let lines = [
            nemesis("leaders", json!(["n1", "n2"])),
            nemesis("conditions", json!({ "voters": voters, "down": down, "sharded": true })),
            fault("plan", "kill", json!({ "kill": { "node": down } })),
            fault("done", "kill", json!({ "nodes": nodes })),
        ];
        let run = check_run(&lines.map(|line| (0.0, line)), MAJORITY, |_, time| time < 1.0);
        assert_eq!(progress(&run).map(|it| it.verdict), verdict, "{run:#?}");
    }
}

#[test]
fn a_slow_host_exempts_a_stall() {
    let mut lines = killed();
    let spread = |ms: u64| json!({ "p50_ns": 0, "p99_ns": 0, "max_ns": ms * 1_000_000 });
    let noise = json!({ "from": 6_000_000_000_u64, "to": 12_000_000_000_u64, "phase": "drive", "scheduling": spread(5_400), "fsync": spread(1) });
    lines.push((12.0, nemesis("host-noise", noise)));
    let slow = check_run(&lines, MAJORITY, |_, time| !(5.0..15.0).contains(&time));
    let report = progress(&slow).unwrap();
    assert_eq!(report.verdict, Verdict::Unknown, "{report:#?}");
    assert!(report.detail.contains("the host was slow, which cost 5.4"), "{}", report.detail);
}

#[test]
fn without_a_healthy_majority_nothing_is_expected_and_that_is_reported() {
    let never = |_: &str, time: f64| time < 1.0;
    let not_checked = |lines: &[(f64, Value)], expect: &str, reason: &str| {
        let checked = check_run(lines, expect, never);
        assert!(progress(&checked).is_none(), "{checked:#?}");
        let detail = &availability(&checked).detail;
        assert!(detail.ends_with(&format!("; progress was not checked: {reason}")), "{detail}");
    };
    let no_majority = "no majority was healthy for more than 5.000 s";
    not_checked(&[(0.0, conditions(&["n1", "n2"], &[], &[]))], MAJORITY, no_majority);
    let around_n2 = [["n1", "n2"], ["n3", "n2"]];
    not_checked(&[(0.0, conditions(&["n1"], &around_n2, &[]))], MAJORITY, no_majority);
    // n1 may lead over its slow links, and serve no client.
    not_checked(
        &[(0.0, conditions(&[], &[["n1", "n2"], ["n1", "n3"]], &[]))],
        MAJORITY,
        no_majority,
    );
    let unknown = nemesis("conditions", json!({ "voters": null }));
    not_checked(&[(0.0, unknown)], MAJORITY, no_majority);
    let silent = "the history does not record which nodes and links were healthy";
    not_checked(&[], MAJORITY, silent);
    not_checked(&killed(), "{}", "the run sets no limit for it");
}

#[test]
fn clients_of_a_node_that_cannot_lead_do_not_count() {
    // n1 is isolated. Its clients are refused all the time, and no other client asks.
    let cut = [["n1", "n2"], ["n2", "n1"], ["n1", "n3"], ["n3", "n1"]];
    let links: Vec<_> = cut.iter().map(|[from, to]| format!("{from}->{to}")).collect();
    let mut lines = vec![
        (0.0, fault("plan", "start-partition", json!({ "partition": { "isolate": "n1" } }))),
        (0.0, fault("done", "start-partition", json!({ "cut": links }))),
        (0.0, conditions(&[], &cut, &["n1"])),
    ];
    let stalled = check_run(&lines, MAJORITY, |_, time| time < 1.0);
    assert_eq!(progress(&stalled).unwrap().verdict, Verdict::Invalid, "{stalled:#?}");
    let served = check_run(&lines, MAJORITY, |node, _| node == "n3");
    assert_eq!(progress(&served).unwrap().verdict, Verdict::Valid, "{served:#?}");
    // Flapping links let something through now and then.
    lines[0].1["value"] =
        json!({ "partition": { "isolate": "n1", "flapping": { "up": "1s", "down": "1s" } } });
    assert!(progress(&check_run(&lines, MAJORITY, |_, time| time < 1.0)).is_none());
}

#[test]
fn partial_connectivity_can_be_the_premise() {
    // n2 reaches n1 and n3, and these do not reach each other.
    let cut = json!({ "cut": ["n1->n3", "n3->n1"] });
    let lines = [
        (0.0, fault("plan", "start-partition", json!({ "partition": { "shape": "bridge" } }))),
        (0.0, fault("done", "start-partition", cut)),
        (0.0, conditions(&[], &[["n1", "n3"], ["n3", "n1"]], &[])),
    ];
    let one_voter = MAJORITY.replace("majority", "one_voter");
    let stalled = check_run(&lines, &one_voter, |_, time| time < 1.0);
    assert_eq!(progress(&stalled).unwrap().verdict, Verdict::Invalid, "{stalled:#?}");
}

/// Checks the availability of a run in which nothing succeeds from 2 s to 10 s.
fn check_outage(options: &str) -> CheckReport {
    let events = [(1, "invoke"), (2, "ok"), (2, "invoke"), (9, "fail"), (9, "invoke"), (10, "ok")];
    let mut history = String::new();
    for (index, (second, event_type)) in events.into_iter().enumerate() {
        let time = second * 1_000_000_000_u64;
        let line = json!({ "index": index, "time": time, "process": 1, "type": event_type, "f": "read", "value": null });
        history += &format!("{line}\n");
    }
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("history.jsonl"), history).unwrap();
    let plan = format!(r#"{{"judge":{{"model":"register","checks":[],"options":{options}}}}}"#);
    std::fs::write(dir.path().join("run.json"), plan).unwrap();
    let result = analyze(dir.path(), &Settings::default()).unwrap().judgement;
    availability(&result).clone()
}

#[test]
fn every_run_is_measured_and_a_limit_may_hold_for_one_kind_of_operation() {
    let free = check_outage("{}");
    assert_eq!(free.verdict, Verdict::Valid);
    assert!(free.detail.starts_with("longest time without a success: 8.000 s"), "{}", free.detail);
    let by_read = check_outage(r#"{"gap_max_by_operation":{"read":2000000000}}"#);
    assert_eq!(by_read.verdict, Verdict::Invalid);
    assert!(by_read.violations[0].summary.starts_with("no read succeeded for 8.000 s"));
    let by_write = check_outage(r#"{"gap_max_by_operation":{"write":2000000000}}"#);
    assert_eq!(by_write.verdict, Verdict::Valid);
    assert_eq!(check_outage(r#"{"gap_max":2000000000}"#).verdict, Verdict::Invalid);
}

#[test]
fn successes_of_an_isolated_node_are_no_progress() {
    let links = [["n1", "n2"], ["n2", "n1"], ["n1", "n3"], ["n3", "n1"]];
    let cut = links.map(|link| link.join("->"));
    let lines = [
        (0.0, conditions(&[], &[], &[])),
        (5.0, fault("plan", "start-partition", json!({ "partition": { "isolate": "n1" } }))),
        (5.0, conditions(&[], &links, &[])),
        (5.0, fault("done", "start-partition", json!({ "cut": cut }))),
        (15.0, fault("end", "stop-partition", json!({ "effective": true, "healed": true }))),
        (15.0, conditions(&[], &[], &[])),
    ];
    let verdict = |serving| {
        let run = check_run(&lines, MAJORITY, |node, _| node == serving);
        progress(&run).unwrap().verdict
    };
    assert_eq!([verdict("n1"), verdict("n2")], [Verdict::Invalid, Verdict::Valid]);
}

#[test]
fn leader_whose_disk_hangs_must_be_replaced_and_a_slow_one_is_unknown() {
    let outage = |disk: Value| {
        let mut lines = killed();
        lines[1].1 = fault("plan", "start-disk", json!({ "disk": disk }));
        lines[3].1["f"] = json!("start-disk");
        lines[4].1["f"] = json!("stop-disk");
        check_run(&lines, MAJORITY, |_, time| !(5.0..15.0).contains(&time))
    };
    let hanging = outage(json!({ "stall": true }));
    assert_eq!(progress(&hanging).unwrap().verdict, Verdict::Invalid);
    let slow = outage(json!({ "delay": "100ms" }));
    assert_eq!(slow.verdict, Verdict::Unknown);
    assert!(slow.warnings.iter().any(|it| it.kind.name() == "write-outage"), "{slow:#?}");
}

#[test]
fn refusals_of_followers_do_not_date_an_outage() {
    let serves = |node: &str, time| node == "n1" && !(5.0..15.0).contains(&time);
    let run = check_run(&killed(), MAJORITY, serves);
    let explanation = progress(&run).unwrap().violations[0].explanation.join(" ");
    assert!(explanation.contains("The outage began at 5.0"), "{explanation}");
}

use checker_base::history::Event;
use serde_json::{Value, json};

use super::*;

/// The unit of all times here, in nanoseconds.
const TICK: u64 = 100_000_000;

/// A made-up run.
#[derive(Default)]
struct Run {
    events: Vec<Value>,
    faults: Vec<FaultReport>,
    incidents: Vec<Incident>,
    /// The lines of each log, with their times.
    logs: BTreeMap<String, Vec<(u64, String)>>,
}

impl Run {
    /// Adds one operation at each of some times. Without an error, they succeed.
    fn operations(&mut self, f: &str, key: &str, times: Range<u64>, error: Option<&str>) {
        for tick in times {
            let process = self.events.len();
            let line = |time: u64, outcome: &str| json!({ "time": time, "process": process, "type": outcome, "f": f, "key": key, "value": 1 });
            let mut end = line(tick * TICK + 2, if error.is_some() { "fail" } else { "ok" });
            end["error"] = json!(error);
            self.events.extend([line(tick * TICK + 1, "invoke"), end]);
        }
    }

    fn note(&mut self, tick: u64, f: &str, node: Option<&str>, value: Value) {
        let line = json!({ "time": tick * TICK, "process": "nemesis", "type": "info", "f": f, "node": node, "value": value });
        self.events.push(line);
    }

    /// Adds a fault with its incident.
    fn fault(&mut self, time: Range<u64>, recovered: Option<u64>) {
        let id = format!("f{}", self.faults.len() + 1);
        let fault = json!({ "id": id, "kind": "kill", "action": "kill n1", "effective": true, "effect": "",
                            "began": time.start * TICK, "ended": time.end * TICK });
        self.faults.push(serde_json::from_value(fault).unwrap());
        let recovered = recovered.map(|tick| tick * TICK);
        self.incidents.push(Incident {
            began: time.start * TICK,
            recovered,
            ..Incident::default()
        });
    }

    /// Logs a line with a changing number at every fifth of some times.
    fn log(&mut self, node: &str, times: Range<u64>, text: &str) {
        let lines = times.step_by(5).map(|tick| (tick, format!("12:00:{tick} {text}")));
        self.logs.entry(format!("{node}.1")).or_default().extend(lines);
    }

    fn explain(mut self, time: Range<u64>) -> (Outage, Vec<String>) {
        let directory = tempfile::tempdir().unwrap();
        let write = |path: String, text: String| {
            let path = directory.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        for (name, lines) in &mut self.logs {
            lines.sort();
            let times =
                (1..).zip(&*lines).map(|(at, (tick, _))| format!("{at} {}\n", tick * TICK / 1_000));
            write(format!("log-times/{name}.txt"), times.collect());
            write(
                format!("logs/{name}.log"),
                lines.iter().map(|(_, it)| format!("{it}\n")).collect(),
            );
        }

        self.events.sort_by_key(|event| event["time"].as_u64());
        let event = |(index, mut event): (usize, Value)| {
            event["index"] = index.into();
            serde_json::from_value::<Event>(event).unwrap()
        };
        let history =
            History::pair(self.events.into_iter().enumerate().map(event).collect()).unwrap();
        let explainer = Explainer::new(directory.path(), &history, &self.faults, &self.incidents);
        let Explained { outage, steps, .. } = explainer.explain(time.start * TICK..time.end * TICK);
        (outage, steps)
    }
}

#[test]
fn outage_begins_with_the_first_key_that_failed_for_good() {
    let mut run = Run::default();
    run.fault(20..30, None);
    run.fault(80..90, None);
    run.operations("add", "a", 0..150, None);
    run.operations("read", "a", 0..22, None);
    run.operations("read", "a", 22..150, Some("cannot open file 7"));
    run.operations("read", "b", 0..85, None);
    run.operations("read", "b", 85..150, Some("cannot open file 8"));

    let (outage, steps) = run.explain(90..150);
    assert_eq!(outage.began / TICK, 22);
    assert!(steps[0].contains("during f1 (") && steps[0].contains("read of a"), "{steps:?}");
    assert!(steps[1].ends_with("120 of 120 failed operations: cannot open file 7"), "{steps:?}");
    assert_eq!(outage.signature.text().unwrap(), "clients got cannot open file …");
}

#[test]
fn failure_of_a_rare_key_in_an_earlier_incident_is_not_the_beginning() {
    let mut run = Run::default();
    run.fault(20..30, Some(35));
    run.fault(80..90, None);
    run.operations("write", "usual", 0..82, None);
    run.operations("write", "usual", 82..150, Some("timed out"));
    run.operations("write", "rare", 0..1, None);
    run.operations("write", "rare", 25..26, Some("timed out"));
    // Any request may be unlucky, also between the incidents.
    run.operations("write", "rare", 50..51, Some("database is locked"));
    run.operations("write", "rare", 120..121, Some("timed out"));
    // The system lacks this operation.
    run.operations("cas", "usual", 0..150, Some("not supported"));

    let (outage, _) = run.explain(90..150);
    assert_eq!(outage.began / TICK, 82);
    assert_eq!(outage.signature.text().unwrap(), "clients got timed out");
}

#[test]
fn redirect_between_the_last_success_and_a_fault_is_not_the_beginning() {
    let mut run = Run::default();
    run.fault(20..100, None);
    run.operations("write", "a", 0..18, None);
    run.events.iter_mut().for_each(|event| event["node"] = "n1".into());
    run.operations("write", "a", 0..100, Some("not the leader"));

    let (outage, steps) = run.explain(20..100);
    assert_eq!(outage.began / TICK, 20);
    assert!(steps[0].contains("during f1 ("), "{steps:?}");
}

#[test]
fn signature_has_what_healthy_nodes_repeat_only_during_outages() {
    let mut run = Run::default();
    run.fault(10..150, None);
    let conditions = json!({ "voters": [["n1", "n2", "n3"]], "down": ["n1"] });
    run.note(10, "conditions", None, conditions);
    for (node, role) in [("n1", "leader"), ("n2", "not-leader"), ("n3", "not-leader")] {
        run.note(1, "role", Some(node), json!({ "role": role }));
    }
    run.operations("write", "a", 0..30, None);
    run.operations("write", "a", 30..50, Some("no leader"));
    run.operations("write", "a", 50..80, None);
    run.operations("write", "a", 80..150, Some("no leader"));

    run.log("n1", 80..150, "my disk is slow");
    run.log("n2", 0..150, "heartbeat");
    run.log("n2", 10..150, "n1 is down");
    run.log("n2", 80..90, "starting an election");
    // An earlier outage had the same cause.
    run.log("n3", 30..50, "no lease from n1");
    run.log("n3", 80..150, "no lease from n1");

    let (outage, steps) = run.explain(80..150);
    assert_eq!(outage.signature.text().unwrap(), "without a leader / no lease from …");
    assert_eq!(
        steps[2..],
        [
            "Of the healthy nodes, n2, n3 did not claim to lead.",
            "n3 logged 14 such lines, and none while the system served: 12:00:80 no lease from n1",
        ]
    );
}

#[test]
fn silent_outage_quotes_the_last_new_line_but_has_none_in_its_signature() {
    let mut run = Run::default();
    run.fault(20..60, None);
    run.operations("write", "a", 0..40, None);
    run.operations("write", "a", 40..150, Some("timed out"));
    run.log("n1", 0..150, "heartbeat");
    run.log("n1", 25..41, "failed to append");

    let (outage, steps) = run.explain(60..150);
    assert_eq!(
        steps[2..],
        ["The last new kind of line of n1, at 4.000 s: 12:00:40 failed to append"]
    );
    assert!(outage.signature.lines.is_empty());
}

#[test]
fn signature_has_both_of_two_equally_common_errors() {
    let signature = |more_reads: u64| {
        let mut run = Run::default();
        run.operations("read", "a", 0..10, None);
        run.operations("write", "a", 0..10, None);
        run.operations("read", "a", 10..99 + more_reads, Some("not the leader"));
        run.operations("write", "a", 10..100, Some("timed out"));
        run.operations("write", "b", 50..51, Some("connection reset"));
        run.explain(10..110).0.signature
    };
    assert_eq!(signature(0), signature(2));
    assert_eq!(signature(0).errors.len(), 2);
}

//! Builds runs of 30 s, in which clients read and write on each of three nodes ten times a second.

use std::ops::Range;

use checker::analysis::{Judgement, Settings, analyze};
use checker::verdict::Verdict;
use serde_json::{Value, json};

const NODES: [&str; 3] = ["n1", "n2", "n3"];

pub(super) struct Run {
    lines: Vec<(f64, Value)>,
    /// When which nodes refuse which operations, by the beginnings of their names.
    refusals: Vec<(&'static str, &'static str, Range<f64>)>,
    /// When the clients send none of their usual operations.
    silences: Vec<Range<f64>>,
    pub(super) cause: &'static str,
    pub(super) has_transactions: bool,
    pub(super) expect: Value,
    /// Clients send only one of so many operations.
    pub(super) every: usize,
}

impl Run {
    pub(super) fn new() -> Self {
        let lines = Vec::new();
        let refusals = Vec::new();
        let expect = json!({});
        let run = Self {
            lines,
            refusals,
            silences: Vec::new(),
            expect,
            cause: "error",
            has_transactions: false,
            every: 1,
        };
        let phases = [(0.0, "drive"), (20.0, "heal"), (30.0, "final-reads"), (30.0, "end")];
        let run = phases.iter().fold(run, |run, (time, phase)| {
            run.note(*time, "phase", "", json!({ "phase": phase }))
        });
        run.conditions(0.0, &[]).leader(0.0, "n1")
    }

    pub(super) fn note(mut self, time: f64, f: &str, node: &str, value: Value) -> Self {
        let line =
            json!({ "process": "nemesis", "type": "info", "f": f, "node": node, "value": value });
        self.lines.push((time, line));
        self
    }

    pub(super) fn leader(self, time: f64, node: &str) -> Self {
        self.note(time, "leader", node, json!({}))
    }

    pub(super) fn refusing(
        mut self,
        node: &'static str,
        f: &'static str,
        time: Range<f64>,
    ) -> Self {
        self.refusals.push((node, f, time));
        self
    }

    pub(super) fn silent(mut self, time: Range<f64>) -> Self {
        self.silences.push(time);
        self
    }

    /// Adds a read that n1 serves only at the end of a time.
    pub(super) fn waiting(mut self, time: Range<f64>) -> Self {
        for (time, event_type) in [(time.start, "invoke"), (time.end, "ok")] {
            let line = json!({ "process": 9_999, "type": event_type, "f": "read", "node": "n1" });
            self.lines.push((time, line));
        }
        self
    }

    /// Lets only n1 serve, which is a third of the rate.
    pub(super) fn slow(self, time: Range<f64>) -> Self {
        self.refusing("n2", "", time.clone()).refusing("n3", "", time)
    }

    pub(super) fn kill(self, node: &'static str, time: Range<f64>) -> Self {
        let run = self.fault(["kill", "restart"], &json!({ "node": node }), time.clone());
        run.conditions(time.start, &[node]).conditions(time.end, &[]).refusing(node, "", time)
    }

    /// Adds a fault whose id is its start, as in `f3`.
    pub(super) fn fault(
        mut self,
        [start, stop]: [&str; 2],
        node: &Value,
        time: Range<f64>,
    ) -> Self {
        for (at, f, stage) in
            [(time.start, start, "plan"), (time.start, start, "done"), (time.end, stop, "end")]
        {
            self = self.note(at, f, "", json!({ "nodes": [node], "effective": true }));
            let (_, line) = self.lines.last_mut().unwrap();
            (line["fault"], line["stage"]) = (json!(format!("f{}", time.start)), json!(stage));
        }
        self
    }

    /// Lets three threads of the nodes spin throughout, beside other programs.
    pub(super) fn loaded(self, ran: f64, others: f64) -> Self {
        (0..30_u32).fold(self, |run, second| {
            let (from, to) =
                (u64::from(second) * 1_000_000_000, u64::from(second + 1) * 1_000_000_000);
            let spread = json!({ "p50_ns": 0, "p99_ns": 0, "max_ns": 0 });
            let nodes = json!({ "ran": ran, "waited": 3.0 - ran });
            let cpus = json!({ "waited": 0, "longest": 0.9, "nodes": nodes, "others": others });
            let value = json!({ "from": from, "to": to, "phase": "drive", "scheduling": spread,
                                "fsync": spread, "processors": cpus });
            run.note(f64::from(second + 1), "host-noise", "", value)
        })
    }

    pub(super) fn verdict_of(self, check: &str) -> Verdict {
        self.check().checks.iter().find(|it| it.name == check).unwrap().verdict
    }

    pub(super) fn warnings(self) -> Vec<&'static str> {
        self.check().warnings.into_iter().map(|warning| warning.kind.name()).collect()
    }

    pub(super) fn check(mut self) -> Judgement {
        (0..1_800).step_by(self.every).for_each(|number| self.add_operation(number));
        self.lines.sort_by(|a, b| a.0.total_cmp(&b.0));
        let text = |(index, (time, mut line)): (usize, (f64, Value))| {
            (line["index"], line["time"]) = (json!(index), json!((time * 1e9).round() as u64));
            format!("{line}\n")
        };
        let history: String = self.lines.into_iter().enumerate().map(text).collect();
        let plan = json!({ "model": "availability", "checks": [], "expect": self.expect,
                           "options": { "slow_host": 125_000_000 } });
        let run = tempfile::tempdir().unwrap();
        std::fs::write(run.path().join("history.jsonl"), history).unwrap();
        std::fs::write(run.path().join("run.json"), json!({ "judge": plan }).to_string()).unwrap();
        analyze(run.path(), &Settings::default()).unwrap().judgement
    }

    pub(super) fn conditions(self, time: f64, down: &[&str]) -> Self {
        self.note(time, "conditions", "", json!({ "voters": [NODES], "down": down }))
    }

    /// Each operation takes 10 ms.
    fn add_operation(&mut self, number: usize) {
        let time = (number / 6) as f64 / 10.0;
        if self.silences.iter().any(|silence| silence.contains(&time)) {
            return;
        }
        let node = NODES[number % 3];
        let f = ["read", "write"][number % 2];
        let mut line = json!({ "process": number, "type": "invoke", "f": f, "node": node });
        if self.has_transactions {
            (line["f"], line["value"]) = (json!("txn"), json!([[&f[..1], "x", number]]));
        }
        self.lines.push((time, line.clone()));
        line["type"] = json!("ok");
        if self
            .refusals
            .iter()
            .any(|it| node.starts_with(it.0) && f.starts_with(it.1) && it.2.contains(&time))
        {
            (line["type"], line["error"], line["cause"]) =
                (json!("fail"), json!("overflow"), json!(self.cause));
        }
        self.lines.push((time + 0.01, line));
    }
}

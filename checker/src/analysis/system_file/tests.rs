//! Runs of a model server, whose true verdict is known, under system files with mistakes.

use checker_base::verdict::Verdict;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::super::judgement::Judgement;
use super::super::{Unknown, run};
use crate::settings::Settings;

const STEP_NS: u64 = 100_000_000;
/// The operations before the fault, between it and the heal, and after the heal.
const PHASE_LENGTH: usize = 30;
const KEYS: usize = 3;

/// The ways in which servers say that a key is missing, with the outcome that the file gives them.
const MISSES: [(&str, &str); 8] = [
    ("info", "status 404, text "),
    ("info", r#"status 404, text {"error":"not found","leader":"n1"}"#),
    ("info", "status 410, text gone"),
    ("info", "status 204, text "),
    ("info", "exit 1, errors no such key, output "),
    ("fail", "status 404, text "),
    ("fail", "status 410, text gone"),
    ("fail", "exit 1, errors no such key, output "),
];

/// How the operations of a run end.
#[derive(Clone, Copy, Debug)]
struct Script {
    model: &'static str,
    /// Whether the server loses its data in the fault.
    forgets: bool,
    /// The response for a missing key, if no rule covers it.
    uncovered_miss: Option<&'static str>,
    /// The outcome of that response: *info* without a rule, and *fail* under a broad one.
    miss_outcome: &'static str,
    writes: Writes,
    /// Whether the file finds no value in the response for a key that exists.
    misreads: bool,
    /// From which operation on the server responds to everything with 503.
    outage_from: usize,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Writes {
    Work,
    /// The server rejects them.
    Rejected,
    /// The server applies them, and the file counts them as failed.
    Misjudged,
}

const CORRECT: Script = Script {
    model: "register",
    forgets: false,
    uncovered_miss: None,
    miss_outcome: "info",
    writes: Writes::Work,
    misreads: false,
    outage_from: usize::MAX,
};

/// A history while it is written.
#[derive(Default)]
struct Lines(Vec<Value>);

impl Lines {
    fn add(&mut self, mut line: Value) {
        line["index"] = self.0.len().into();
        line["time"] = (self.0.len() as u64 * STEP_NS).into();
        self.0.push(line);
    }

    fn note(&mut self, f: &str, value: Value) {
        self.add(json!({ "process": "nemesis", "type": "info", "f": f, "value": value }));
    }

    fn kill(&mut self) {
        let end = json!({ "effective": true, "healed": true });
        for (f, stage, value) in [
            ("kill", "plan", json!({ "kill": { "node": "n1" } })),
            ("kill", "done", json!({ "action": "kill n1" })),
            ("restart", "end", end),
        ] {
            self.add(json!({
                "process": "nemesis", "type": "info", "f": f, "value": value, "fault": "f1",
                "stage": stage,
            }));
        }
    }

    /// Adds an operation. `end` has the fields of its completion.
    fn operation(&mut self, f: &str, key: usize, argument: Value, end: Value) {
        let mut line = json!({
            "process": self.0.len(), "type": "invoke", "f": f, "key": format!("k{key}"),
            "value": argument, "node": "n1",
        });
        self.add(line.clone());
        for (name, value) in end.as_object().unwrap() {
            line[name] = value.clone();
        }
        self.add(line);
    }
}

fn error(outcome: &str, text: &str) -> Value {
    json!({ "type": outcome, "error": text, "cause": "error" })
}

impl Script {
    fn write_name(self) -> &'static str {
        if self.model == "register" { "write" } else { "add" }
    }

    fn read(self, written: &[usize]) -> Value {
        let value = match (self.model, self.uncovered_miss) {
            (_, Some(miss)) if written.is_empty() => return error(self.miss_outcome, miss),
            _ if self.misreads && !written.is_empty() => {
                let text = "not understood: a value that does not fit `read`";
                return json!({ "type": "info", "error": text, "cause": "not-understood" });
            }
            ("register", _) => json!(written.last()),
            ("counter", _) => json!(written.iter().sum::<usize>()),
            _ => json!(written),
        };
        json!({ "type": "ok", "value": value })
    }

    /// Checks a run. `choices` says for each operation whether it writes, and which key it uses.
    fn check(self, choices: &[(bool, usize)]) -> Judgement {
        let mut lines = Lines::default();
        let mut data: [Vec<usize>; KEYS] = Default::default();
        lines.note("phase", json!({ "phase": "drive" }));
        for (number, &(is_write, key)) in (1..).zip(choices) {
            if number == PHASE_LENGTH {
                lines.kill();
                data.iter_mut().filter(|_| self.forgets).for_each(Vec::clear);
            } else if number == 2 * PHASE_LENGTH {
                lines.note("phase", json!({ "phase": "heal" }));
            }
            let is_down = number >= self.outage_from;
            let end = match (is_write, self.writes) {
                _ if is_down => error("info", "status 503, text "),
                (false, _) => self.read(&data[key]),
                (true, Writes::Work) => json!({ "type": "ok" }),
                (true, Writes::Rejected) => error("info", "status 422, text no"),
                (true, Writes::Misjudged) => error("fail", "status 204, text stored"),
            };
            if is_write {
                // Runs write 0 too, which a read must not take for a missing key.
                let value = if self.model == "register" { number % 4 } else { number };
                lines.operation(self.write_name(), key, json!(value), end);
                data[key].extend((!is_down && self.writes != Writes::Rejected).then_some(value));
            } else {
                lines.operation("read", key, Value::Null, end);
            }
        }
        lines.note("phase", json!({ "phase": "final-reads" }));
        for (key, written) in data.iter().enumerate().filter(|_| self.outage_from == usize::MAX) {
            lines.operation("read", key, Value::Null, self.read(written));
        }
        lines.note("phase", json!({ "phase": "end" }));
        self.check_lines(&lines)
    }

    fn check_lines(self, lines: &Lines) -> Judgement {
        let check = if self.model == "set-full" { "set-full" } else { "linearizable" };
        let ok = json!({ "read": 1, self.write_name(): 1 });
        let plan = json!({
            "model": self.model, "checks": [check], "keys": ["k0", "k1", "k2"],
            "options": { "linearizable": self.model == "set-full" },
            "expect": { "ok": ok, "recovers_within": 10 * STEP_NS },
        });
        let run = json!({ "format": 1, "judge": plan, "demands": { "client": "rules" } });
        let directory = tempfile::tempdir().unwrap();
        let history = String::from_iter(lines.0.iter().map(|line| format!("{line}\n")));
        std::fs::write(directory.path().join("history.jsonl"), history).unwrap();
        std::fs::write(directory.path().join("run.json"), run.to_string()).unwrap();
        let settings = Settings::default();
        run::check(directory.path(), &settings).unwrap().judgement
    }
}

/// Random operations. Each phase ends with a write and a read of every key, so that a correct run
/// has all its evidence. The first operation reads a missing key.
fn choices() -> impl Strategy<Value = Vec<(bool, usize)>> {
    let random = prop::collection::vec((any::<bool>(), 0..KEYS), PHASE_LENGTH - 2 * KEYS - 1);
    let phase = random.prop_map(|mut phase| {
        phase.extend((0..KEYS).flat_map(|key| [(true, key), (false, key)]));
        phase.push((false, 0));
        phase
    });
    prop::collection::vec(phase, 3)
        .prop_map(|phases| [&[(false, 0)], &phases.concat()[1..]].concat())
}

fn models() -> impl Strategy<Value = &'static str> {
    prop::sample::select(&["register", "counter", "set-full"][..])
}

fn blames_the_file(verdict: &Judgement) -> bool {
    Unknown::of(verdict).is_some_and(|it| it.next_step().contains("run `faultline doctor`"))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn run_without_a_rule_for_missing_keys_passes_exactly_if_it_would_with_one(
        model in models(),
        forgets in any::<bool>(),
        (miss_outcome, miss) in prop::sample::select(&MISSES[..]),
        choices in choices(),
    ) {
        let truth = Script { model, forgets, ..CORRECT }.check(&choices).verdict;
        prop_assert!(truth == Verdict::Valid || (forgets && truth == Verdict::Invalid));
        let uncovered_miss = Some(miss);
        let script = Script { model, forgets, uncovered_miss, miss_outcome, ..CORRECT };
        let verdict = script.check(&choices);
        prop_assert_eq!(verdict.verdict == Verdict::Valid, truth == Verdict::Valid);
        prop_assert!(verdict.verdict != Verdict::Unknown || blames_the_file(&verdict));
    }

    #[test]
    fn mistake_in_the_file_never_fails_a_correct_server(
        model in models(),
        mistake in 0..3,
        choices in choices(),
    ) {
        let script = match mistake {
            0 => Script { model, writes: Writes::Rejected, ..CORRECT },
            1 => Script { model, writes: Writes::Misjudged, ..CORRECT },
            _ => Script { model, misreads: true, ..CORRECT },
        };
        let verdict = script.check(&choices);
        prop_assert!(blames_the_file(&verdict), "{:?}", verdict.checks);
        prop_assert!(verdict.warnings.is_empty() && verdict.incidents.is_empty());
    }

    #[test]
    fn outage_of_operations_that_had_worked_fails_whatever_became_of_the_others(
        writes in prop::sample::select(&[Writes::Work, Writes::Rejected][..]),
        choices in choices(),
    ) {
        let verdict = Script { writes, outage_from: PHASE_LENGTH, ..CORRECT }.check(&choices);
        prop_assert_eq!(verdict.check("recovery").unwrap().verdict, Verdict::Invalid);
    }
}

mod can_fail;
mod cases;

use std::sync::Arc;
use std::time::Duration;

use checker_base::fixtures::history;
use checker_base::history::History;
use checker_base::specification::{Call, CustomObject, ObjectConsistency, Specification};
use checker_timeline::host::Host;
use rayon::prelude::*;
use serde_json::Value;

use super::runs::Always;
use super::table::{CHECKS, When};
use super::*;
use crate::analysis::check_object;
use crate::mutation;
use crate::settings::Settings;

fn written_and_read(read: u64) -> History {
    let read = format!("0 ok read {read}");
    history(&[(0, "0 invoke write 1"), (1, "0 ok write 1"), (2, "0 invoke read"), (3, &read)])
}

fn reports(tasks: &[Task<'_>], history: &History, settings: &Settings) -> Vec<CheckReport> {
    compose(tasks, &Input::new(history, history, settings)).unwrap().reports
}

fn verdicts(reports: &[CheckReport]) -> Vec<(&str, Verdict)> {
    reports.iter().map(|report| (report.name.as_str(), report.verdict)).collect()
}

/// A specification with a bug.
struct Panics;

impl Specification for Panics {
    type State = Value;

    fn initial(&self) -> Value {
        Value::Null
    }

    fn step(&self, _: &Value, call: &Call<'_>) -> Vec<Value> {
        panic!("no rule for {}", call.f)
    }
}

#[test]
fn every_model_has_a_row() {
    for model in Model::all().chain([Model::Described]) {
        let rows = [When::Model(model), When::Family(model.family())];
        assert!(CHECKS.iter().any(|row| rows.contains(&row.when)), "{model}");
    }
}

#[test]
fn check_that_panics_is_unknown_and_the_others_report() {
    let here: &'static dyn Check = &Always(|_| panic!("out of bounds"));
    let in_pool: &'static dyn Check = &Always(|_| {
        (0..64).into_par_iter().for_each(|key| assert!(key < 63, "out of bounds\nin two lines"));
        None
    });
    for check in [here, in_pool] {
        let mut tasks = of_history(Model::Register, Consistency::default());
        tasks.insert(0, Task { name: "broken", check, reads: Reads::Run, ..tasks[0] });
        let reports = reports(&tasks, &written_and_read(2), &Settings::default());
        let expected = [
            ("broken", Verdict::Unknown),
            ("linearizable", Verdict::Invalid),
            ("operations", Verdict::Valid),
        ];
        assert_eq!(verdicts(&reports), expected);
        let detail = &reports[0].detail;
        assert!(detail.starts_with("the check `broken` panicked"), "{detail}");
        assert!(detail.ends_with(": out of bounds"), "{detail}");
    }
}

#[test]
fn endless_check_is_unknown_at_the_time_limit_and_the_others_report() {
    let check: &'static dyn Check = &Always(|input| {
        while input.history.views().count() > 0 {}
        None
    });
    let mut tasks = of_history(Model::Register, Consistency::default());
    tasks.insert(0, Task { name: "endless", check, reads: Reads::Run, ..tasks[0] });
    let mut settings = Settings::default();
    settings.limits.time = Duration::ZERO;
    let reports = reports(&tasks, &written_and_read(2), &settings);
    let expected = [
        ("endless", Verdict::Unknown),
        ("linearizable", Verdict::Invalid),
        ("operations", Verdict::Valid),
    ];
    assert_eq!(verdicts(&reports), expected);
    assert!(next_step(&reports[0]).ends_with("--time-limit"));
}

#[test]
fn specification_that_panics_is_unknown() {
    let history = written_and_read(1);
    let report = check_object(&history, &Panics);
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.ends_with("no rule for write"), "{}", report.detail);

    let object = Some(Arc::new(CustomObject {
        text: String::new(),
        consistency: ObjectConsistency::Sequential,
        operations: vec!["write".into(), "read".into()],
        is_deterministic: true,
        specification: Arc::new(Panics),
    }));
    let settings = Settings { object, ..Settings::default() };
    let tasks = of_history(Model::Described, Consistency::default());
    let expected = [("sequential", Verdict::Unknown), ("operations", Verdict::Valid)];
    assert_eq!(verdicts(&reports(&tasks, &history, &settings)), expected);
}

#[test]
fn no_mutant_is_tried_beyond_the_time_limit() {
    let tasks = of_history(Model::Register, Consistency::default());
    let is_measured = |time| {
        let mut settings = Settings { measure_power: true, ..Settings::default() };
        settings.limits.time = time;
        let reports = reports(&tasks, &written_and_read(1), &settings);
        reports.iter().any(|report| report.name == mutation::NAME)
    };
    assert!(is_measured(Duration::from_secs(60)));
    assert!(!is_measured(Duration::ZERO));
}

#[test]
fn expectation_is_measured_unasked_and_is_unknown_at_the_time_limit() {
    let lines = (1..=12).flat_map(|value| {
        ["invoke write", "ok write", "invoke read", "ok read"]
            .map(|line| format!("0 {line} {value}"))
    });
    let lines: Vec<_> = lines.collect();
    let mut events: Vec<_> = (0..).zip(lines.iter().map(String::as_str)).collect();
    events.push((99, r#"nemesis info phase {"phase":"end"}"#));
    let history = history(&events);
    let plan = r#"{"judge":{"model":"register","checks":["linearizable"],
        "expect":{"notices":{"lost_write":95}}}}"#;
    let run = Run {
        plan: serde_json::from_str(plan).unwrap(),
        calms: Vec::new(),
        traces: Vec::new(),
        wire: Vec::new(),
        host: Host::of(&history, None),
        growing: None,
    };
    let score_within = |time| {
        let mut settings = Settings::default();
        settings.limits.time = time;
        let tasks = of_run(&run, Model::Register, Consistency::default());
        let results = compose(&tasks, &Input::new(&history, &history, &settings).in_run(&run));
        results.unwrap().reports.into_iter().find(|report| report.name == mutation::NAME).unwrap()
    };
    assert_eq!(score_within(Duration::from_secs(60)).verdict, Verdict::Valid);
    let late = score_within(Duration::ZERO);
    assert_eq!(late.verdict, Verdict::Unknown);
    assert!(late.detail.starts_with("lost_write reached the time limit"), "{}", late.detail);
}

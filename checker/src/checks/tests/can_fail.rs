//! Every check can fail. For each row of the table, and each source of evidence that it reads, a
//! case passes, and no longer does after one change.

use checker_algorithms::transactions::Consistency;
use checker_base::fixtures::traces;
use checker_base::history::History;
use checker_base::models::{Family, Model};
use checker_base::report::CheckReport;
use checker_base::trace::{Event, Trace};
use checker_base::verdict::Verdict;
use checker_run_checks::consensus::raft;
use checker_run_checks::{evidence, guarantees, warnings};
use checker_timeline::host::Host;
use serde_json::{Value, json};

use super::super::table::{CHECKS, Row, When};
use super::super::{Input, Reads, Run, Task, compose};
use super::cases::{self, Case};
use crate::prepare;
use crate::settings::Settings;
use checker_timeline::plan::RunPlan;

#[test]
fn every_row_has_a_case_for_each_of_its_names() {
    let cases = cases::all();
    for model in Model::all().filter(|model| model.family() == Family::Property) {
        assert!(cases.iter().any(|case| case.name == model.name()), "{model} needs a case");
    }
    // `analysis` fills in these rows. Whole runs test them.
    let added_later = [When::Run(&[warnings::NAME]), When::Run(&[guarantees::NAME])];
    for Row { when, .. } in CHECKS.iter().filter(|row| !added_later.contains(&row.when)) {
        let names = match *when {
            When::NamedRule => raft::INVARIANTS.iter().map(|(name, _)| *name).collect(),
            When::Run(names) => names.to_vec(),
            _ => Vec::new(),
        };
        let own: Vec<_> = cases.iter().filter(|case| case.row == *when).collect();
        assert!(!own.is_empty(), "{when:?} needs a case in checks/tests/cases.rs");
        for name in names {
            assert!(
                own.iter().any(|case| case.name == name),
                "{name} needs a case in checks/tests/cases.rs"
            );
        }
    }
}

#[test]
fn every_case_passes_and_fails_after_one_change() {
    let wrong = cases::all().into_iter().filter_map(|case| {
        let reports = [false, true].map(|is_broken| report(&case, is_broken));
        let verdicts = reports.each_ref().map(|report| Some(report.as_ref()?.verdict));
        let passed = (case.name != evidence::NAME).then_some(Verdict::Valid); // It reports no pass.
        let is_right = verdicts == [passed, Some(case.broken)];
        (!is_right).then(|| format!("{:?} {}: {reports:?}", case.row, case.name))
    });
    let wrong: Vec<_> = wrong.collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn report(case: &Case, is_broken: bool) -> Option<CheckReport> {
    let history = history(&choose(&case.history, is_broken));
    let mut plan: RunPlan =
        serde_json::from_value(serde_json::json!({ "judge": case.plan })).unwrap();
    plan.complete_from(&history);
    let model = if case.object.is_some() { Model::Described } else { plan.model.parse().unwrap() };
    let mut settings = Settings { options: plan.options.clone(), ..Settings::default() };
    settings.object = case.object.clone();
    let run = Run {
        host: Host::of(&history, plan.options.slow_host),
        plan,
        calms: Vec::new(),
        traces: with_digests(traces(&choose(&case.traces, is_broken).replace(';', "\n")), model),
        wire: traces(&choose(&case.wire, is_broken).replace(';', "\n")),
        growing: None,
    };
    let prepared = prepare::for_model(&history, model, &settings.options).unwrap();
    let input = Input::new(&history, &prepared, &settings);
    let input = if matches!(case.row, When::Alone(_)) { input } else { input.in_run(&run) };
    let Row { check, .. } = CHECKS.iter().find(|row| row.when == case.row).unwrap();
    let consistency = Consistency::default();
    let mut tasks =
        vec![Task { name: case.name, check: *check, reads: Reads::Run, model, consistency }];
    if case.needs_model {
        tasks.insert(0, super::super::of_model(model, consistency));
    }
    // The host is unknown only together with a check that it affected.
    if case.name == "host" {
        let Row { check, .. } = Row::of("operations");
        tasks.insert(
            0,
            Task { name: "operations", check: *check, reads: Reads::Run, model, consistency },
        );
    }
    let reports = compose(&tasks, &input).unwrap().reports;
    reports.into_iter().nth(tasks.len() - 1)
}

/// Turns commits into digests for the check of those, because `traces` cannot write any.
fn with_digests(mut traces: Vec<Trace>, model: Model) -> Vec<Trace> {
    for line in traces.iter_mut().flat_map(|trace| &mut trace.lines) {
        if let (Model::StateDigests, Event::Committed { at }) = (model, &line.event) {
            line.event = Event::StateDigest { index: at.index, state: at.hash };
        }
    }
    traces
}

/// Replaces each `<good|broken>` by one of the two.
fn choose(text: &str, is_broken: bool) -> String {
    let parts = text.split(['<', '|', '>']).zip([true, !is_broken, is_broken].into_iter().cycle());
    parts.filter(|(_, is_chosen)| *is_chosen).map(|(part, _)| part).collect()
}

/// Reads steps that take a second each. `1 read null 7` is an operation of process 1 with its
/// argument and its result, or `fail`. `! f {…}` is a line of the fault injector. Further words
/// such as `node=n1` are fields, and `slow` lets an operation take most of its second.
fn history(text: &str) -> History {
    let mut events = Vec::new();
    for (second, step) in (0_u64..).zip(text.split(';')) {
        let words: Vec<_> = step.split_whitespace().collect();
        let lines = match words[..] {
            [] => vec![],
            ["!", _, value, ..] => vec![(json!("nemesis"), "info", value)],
            [process, _, argument, result, ..] => {
                let process = json!(process.parse::<u64>().unwrap());
                let (kind, value) =
                    if result == "fail" { ("fail", argument) } else { ("ok", result) };
                vec![(process.clone(), "invoke", argument), (process, kind, value)]
            }
            _ => panic!("{step}"),
        };
        let latency = if words.contains(&"slow") { 900_000_000 } else { 400_000_000 };
        for (half, (process, kind, value)) in (0..).zip(lines) {
            let value: Value = serde_json::from_str(value).unwrap();
            let mut event = json!({
                "index": events.len(), "time": second * 1_000_000_000 + half * latency,
                "process": process, "type": kind, "f": words[1], "value": value,
            });
            for (field, value) in words.iter().filter_map(|word| word.split_once('=')) {
                event[field] = value.into();
            }
            events.push(serde_json::from_value(event).unwrap());
        }
    }
    History::pair(events).unwrap()
}

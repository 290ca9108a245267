//! Transactions that delete registers: a read of null may see the initial state or any delete.

use std::time::Duration;

use checker::analysis::{Analysis, Limits, Settings, analyze};
use checker::certificate::{Claim, verify};
use checker::history::{Format, History};
use checker::models::Model::RwRegister;
use checker::transactions::{Consistency, Findings, check};
use checker::verdict::Verdict::{self, Invalid, Unknown, Valid};
use serde_json::{Value, json};

use super::definitions::{LEVELS, Step, Transaction, evaluate};
use super::levels::{self, random_transactions};
use super::support::{Random, findings, history, of_events};

/// How many random histories are tried, unless `FAULTLINE_CASES` says otherwise.
const CASES: u64 = 300;

/// Checks a history, and verifies the proofs of the verdict.
pub(super) fn verified(history: &History, level: Consistency) -> Findings {
    let found = findings(history, RwRegister, level);
    let verdict = found.report.verdict;
    if verdict == Invalid || !found.proofs.is_empty() {
        let claim = Claim { model: RwRegister, consistency: level.name(), verdict };
        let refusal = verify(history, claim, &found.proofs).err();
        assert_eq!(refusal, None, "{level}: {found:?}\n{}", lines(history));
    }
    found
}

fn lines(history: &History) -> String {
    let line = |view: checker::history::View<'_>| {
        let from = view.invoked();
        let to = view.completed();
        format!("{} {from}..{to:?} {:?} {}\n", view.process(), view.outcome(), view.value())
    };
    history.views().map(line).collect()
}

/// Transactions that succeed one after another, each of a process of its own.
pub(super) fn sequential(transactions: &[Value]) -> History {
    let both = |(steps, process): (&Value, u64)| {
        ["invoke", "ok"].map(|kind| (process, kind.to_string(), steps.clone()))
    };
    of_events(transactions.iter().zip(0..).flat_map(both).collect())
}

fn verdicts(transactions: &[Value]) -> [Verdict; 2] {
    let levels = [Consistency::StrictSerializable, Consistency::Serializable];
    levels.map(|level| verified(&sequential(transactions), level).report.verdict)
}

#[test]
fn read_of_null_sees_a_delete_however_it_is_spelled() {
    let write = json!([["w", "x", 1]]);
    let again = json!([["w", "x", 2]]);
    let read = |value: Value| json!([["r", "x", value]]);
    for delete in [json!([["w", "x", null]]), json!([["d", "x"]]), json!([["delete", "x", null]])] {
        let mut all = vec![write.clone(), delete.clone(), read(Value::Null)];
        assert_eq!(verdicts(&all), [Valid, Valid]);
        all.extend([again.clone(), delete.clone(), read(Value::Null)]);
        assert_eq!(verdicts(&all), [Valid, Valid]);
        all.push(read(json!(2)));
        assert_eq!(verdicts(&all), [Invalid, Valid]);
    }
}

#[test]
fn explanation_tries_each_source_of_a_read() {
    let history = sequential(&[
        json!([["r", "x", null], ["w", "x", 1], ["w", "y", 1]]),
        json!([["r", "x", 1], ["w", "x", null], ["w", "y", 2]]),
        json!([["r", "x", null], ["r", "y", 1]]),
    ]);
    let found = verified(&history, Consistency::Serializable);
    let explanation = found.report.violations[0].explanation.join("\n");
    for case in ["If T3 saw the delete of key x by T2", "If T3 saw the initial state of key x"] {
        assert!(explanation.contains(case), "{explanation}");
    }
}

#[test]
fn search_for_sources_that_reaches_its_limit_is_unknown() {
    let history = sequential(&[json!([["w", "x", null]]), json!([["r", "x", null]])]);
    let limits = Limits::default().with_time(Duration::ZERO);
    let report = check(&history, RwRegister, Consistency::Serializable, &limits).unwrap().report;
    assert_eq!(report.verdict, Unknown);
    assert!(report.detail.contains("too many different deletes"), "{}", report.detail);
}

/// Checks a file as the command does, with a guessed model.
pub(super) fn analyzed(history: &History, options: &str) -> Result<Analysis, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    history.write(Format::Json, &mut file.as_file()).unwrap();
    let mut settings = Settings::default();
    settings.options = options.parse().unwrap();
    settings.certify = true;
    let checked = analyze(file.path(), &settings).map_err(|error| error.to_string())?;
    let certificate = checked.certificate.as_ref().unwrap();
    certificate.verify(&History::read(file.path()).unwrap(), &certificate.history.file).unwrap();
    Ok(checked)
}

#[test]
fn predicate_reads_are_refused_by_name() {
    for write in ["w", "append", "insert"] {
        let asked = format!(r#"1 invoke [["{write}", 4, 42], ["rp", ["mod", 3, 0], null]]"#);
        let completed = format!(r#"1 ok [["{write}", 4, 42], ["rp", ["mod", 3, 0], {{}}]]"#);
        let reason = analyzed(&history(&[&asked, &completed]), "{}").unwrap_err();
        assert!(reason.contains("predicate reads are not supported"), "{reason}");
    }
}

#[test]
fn delete_is_not_the_initial_value() {
    for (seen, verdict) in [(Value::Null, Valid), (json!(0), Invalid)] {
        let history = sequential(&[json!([["d", "x"]]), json!([["r", "x", seen]])]);
        let checked = analyzed(&history, r#"{"initial": {"all": 0}}"#).unwrap();
        assert_eq!(checked.judgement.verdict, verdict);
    }
}

/// A history of eight clients of a correct store, in which a third of the writes are deletes.
fn long_history(count: usize, stale_from: usize, random: &mut Random) -> History {
    let mut state = vec![Value::Null; 10];
    let mut clients: Vec<Option<(Vec<Value>, bool)>> = vec![None; 8];
    let mut events = Vec::new();
    while events.len() < 2 * count {
        let client = random.below(8) as usize;
        match clients[client].take() {
            None => {
                let step = |at| match (random.below(10), random.below(6)) {
                    (key, 0) => json!(["w", key, null]),
                    (key, 1 | 2) => json!(["w", key, 4 * events.len() + at]),
                    (key, _) => json!(["r", key, null]),
                };
                let steps: Vec<_> = (0..3).map(step).collect();
                events.push((client as u64, "invoke".into(), json!(steps)));
                clients[client] = Some((steps, false));
            }
            Some((mut steps, false)) => {
                for step in &mut steps {
                    let value = &mut state[step[1].as_u64().unwrap() as usize];
                    match step[0] == "w" {
                        true => *value = step[2].clone(),
                        false if events.len() < 2 * stale_from => step[2] = value.clone(),
                        false => {}
                    }
                }
                clients[client] = Some((steps, true));
            }
            Some((steps, true)) => events.push((client as u64, "ok".into(), json!(steps))),
        }
    }
    of_events(events)
}

#[test]
fn long_histories_are_decided() {
    let count = std::env::var("FAULTLINE_CASES").map_or(CASES, |text| text.parse().unwrap());
    let count = count as usize;
    let valid = long_history(count, usize::MAX / 2, &mut Random(1));
    for level in [Consistency::StrictSerializable, Consistency::ReadCommitted] {
        assert_eq!(verified(&valid, level).report.verdict, Valid);
    }
    let emptied = long_history(count, count - 30, &mut Random(2));
    assert_eq!(verified(&emptied, Consistency::StrictSerializable).report.verdict, Invalid);
}

/// Whether a value of the generated transactions stands for a delete.
fn is_delete(value: u64) -> bool {
    value % 3 != 1
}

/// Returns for each level whether it holds with any source of each read of null from `from` on.
fn with_any_sources(all: &mut [Transaction], from: (usize, usize)) -> [bool; LEVELS.len()] {
    let steps = all.iter().enumerate().flat_map(|(place, transaction)| {
        transaction.steps.iter().enumerate().map(move |(at, step)| ((place, at), step))
    });
    let null_read = steps.clone().find_map(|(at, step)| match step {
        Step::Read { key, seen } if at >= from && all[at.0].outcome == "ok" => {
            seen.iter().copied().all(is_delete).then_some((at, *key))
        }
        _ => None,
    });
    let Some(((place, at), key)) = null_read else { return evaluate(RwRegister, all) };
    let deletes = steps.filter_map(|(_, step)| match step {
        Step::Write { key: of, value } if *of == key && is_delete(*value) => Some(vec![*value]),
        _ => None,
    });
    let mut holds = [false; LEVELS.len()];
    for seen in deletes.chain([vec![]]).collect::<Vec<_>>() {
        all[place].steps[at] = Step::Read { key, seen };
        let with_it = with_any_sources(all, (place, at + 1));
        holds.iter_mut().zip(with_it).for_each(|(holds, with_it)| *holds |= with_it);
    }
    holds
}

#[test]
fn every_level_agrees_with_every_choice_of_sources() {
    let cases = std::env::var("FAULTLINE_CASES").map_or(CASES, |text| text.parse().unwrap());
    let mut counts = [0; 3];
    for seed in 0..cases {
        let mut all = random_transactions(RwRegister, &mut Random(seed));
        all.truncate(4);
        let recorded = |value| if is_delete(value) { Value::Null } else { value.into() };
        let history = levels::history(RwRegister, &all, recorded);
        for (level, holds) in LEVELS.into_iter().zip(with_any_sources(&mut all, (0, 0))) {
            let report = verified(&history, level).report;
            let agrees = match report.verdict {
                Unknown => report.detail.contains("the result is unknown"),
                verdict => holds == (verdict == Valid),
            };
            assert!(agrees, "{level}: {report:?}, but {holds}\n{}", lines(&history));
            counts[report.verdict as usize] += 1;
        }
    }
    println!("valid, without dependencies, invalid: {counts:?}");
    assert!(counts[Valid as usize] > cases && counts[Invalid as usize] > cases / 2, "{counts:?}");
}

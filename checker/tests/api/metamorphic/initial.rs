//! Objects that do not begin empty. A history is checked twice: with the operations that led to its
//! first state, and without them but with that state given as the initial one.

use std::collections::BTreeMap;
use std::path::Path;

use checker::analysis::{Settings, analyze};
use checker::certificate::{Certificate, Fingerprint};
use checker::models::InitialValues;
use checker::{History, Model, Verdict};
use serde_json::{Value, json};

use super::changes::{corrupted, later};
use super::objects::{Simulated, State, register_with_delete, simulated};
use super::operations::{Operation, events, valid, valid_from};
use super::random::Random;

/// The default number of histories for each model.
const CASES: u64 = 20;

fn cases() -> u64 {
    std::env::var("FAULTLINE_CASES").ok().and_then(|cases| cases.parse().ok()).unwrap_or(CASES)
}

#[test]
fn given_state_is_checked_like_the_operations_that_led_to_it() {
    for (model, simulated) in Model::all().filter_map(|model| Some((model, simulated(model)?))) {
        let mut found = BTreeMap::<_, u64>::new();
        for case in 0..cases() {
            let random = &mut Random::new(case);
            let (first, state, next) = one_by_one(&simulated, random);
            let initial = initial(model, &state);
            let good = valid_from(state, next, &simulated, random);
            for rest in [good.clone(), corrupted(&good, random)] {
                let whole = [first.clone(), later(&rest)].concat();
                let expected = verdict(model, &whole, &InitialValues::default());
                let verdict = verdict(model, &rest, &initial);
                assert_eq!(verdict, expected, "{model} from {initial:?}: {rest:#?}");
                *found.entry(format!("{verdict:?}")).or_default() += 1;
            }
        }
        assert!(found["Valid"] >= cases() && found["Invalid"] > 0, "{model}: {found:?}");
    }
}

#[test]
fn deleted_register_has_no_value() {
    for case in 0..cases() {
        let random = &mut Random::new(case);
        let good = valid(&register_with_delete(), random);
        let none = InitialValues::default();
        assert_eq!(verdict(Model::Register, &good, &none), Verdict::Valid, "{good:#?}");
        let mut written = corrupted(&good, random);
        let expected = verdict(Model::Register, &written, &none);
        written.iter_mut().filter(|o| o.f == "delete").for_each(|o| o.f = "write");
        assert_eq!(verdict(Model::Register, &written, &none), expected, "{written:#?}");
    }
}

/// Runs a few operations one after another. Returns them with the state that they lead to.
fn one_by_one(simulated: &Simulated, random: &mut Random) -> (Vec<Operation>, State, u64) {
    let mut state = State::default();
    let mut next = 0;
    let mut operations = Vec::new();
    for number in 0..8 {
        let (f, argument) = (simulated.invoke)(random, &mut next);
        let Some(result) = (simulated.apply)(&mut state, f, &argument) else { continue };
        let invoked = 2 * number;
        let completed = 2 * number + 1;
        let outcome = checker::history::EventType::Ok;
        operations.push(Operation { f, key: None, argument, result, outcome, invoked, completed });
    }
    (operations, state, next)
}

fn initial(model: Model, state: &State) -> InitialValues {
    let all = match model {
        Model::Register | Model::CasRegister | Model::Kv => state.value.clone(),
        Model::Counter => json!(state.number),
        Model::Mutex if state.is_held => json!("held"),
        Model::Mutex => Value::Null,
        Model::ListAppend | Model::RwRegister | Model::MultiRegister => {
            let lists = state.lists.iter();
            let last = |list: &Vec<Value>| list.last().cloned().unwrap_or_default();
            let shown = |list: &Vec<Value>| {
                if model == Model::ListAppend { json!(list) } else { last(list) }
            };
            let keys = lists.map(|(key, list)| (key.clone(), shown(list))).collect();
            return InitialValues::new(None, keys);
        }
        _ => json!(state.elements),
    };
    InitialValues::new(Some(all), BTreeMap::new())
}

/// Checks a file, and lets the independent verifier check the proof.
fn verdict(model: Model, operations: &[Operation], initial: &InitialValues) -> Verdict {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    let line = |event| serde_json::to_string(event).unwrap() + "\n";
    std::fs::write(&path, events(operations).iter().map(line).collect::<String>()).unwrap();
    // Some key may not have been used.
    let is_used =
        |key: &String| operations.iter().any(|o| o.argument.to_string().contains(key.as_str()));
    let mut initial = initial.clone();
    initial.keys.retain(|key, _| is_used(key));
    let mut options = Settings::default();
    options.model = Some(model);
    options.options.initial = initial;
    options.certify = true;
    let checked =
        analyze(&path, &options).unwrap_or_else(|error| panic!("{error}: {operations:#?}"));
    let certificate = checked.certificate.unwrap();
    let verdict = certificate.verdict;
    if certificate.is_complete() {
        is_proved(&certificate, &path);
    }
    verdict
}

fn is_proved(certificate: &Certificate, path: &Path) {
    let history = History::read(path).unwrap();
    let verified = certificate.verify(&history, &Fingerprint::of(path).unwrap());
    assert!(verified.is_ok(), "{verified:?}: {certificate:?}");
}

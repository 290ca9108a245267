//! Tests with histories of a correct system, which serves clients in a random order.

use std::collections::BTreeMap;

use checker_algorithms::linearizability::Limits;
use checker_base::fixtures::history;
use checker_base::history::ValueId;
use checker_base::verdict::Verdict;
use checker_run_checks::consensus::raft;
use serde_json::{Value, json};

use super::inject::{Mutant, inject, sites};
use super::object::{Request, Response, State};
use super::replay::{object_of, orders};
use super::serial::replay_serially;
use super::spread::spread;
use super::*;
use crate::checks::{self, Input};
use crate::settings::Settings;

/// Generates numbers below a limit.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }
}

/// Generates the next operation on an object.
fn operation(model: Model, number: u64, random: &mut Random) -> (&'static str, Value) {
    let key = ["x", "y", "z"][random.below(3) as usize];
    let read = |f| (f, Value::Null);
    match (model, random.below(4)) {
        (Model::CasRegister, 0) => ("cas", json!([random.below(number + 1), number + 1])),
        (Model::Register | Model::CasRegister, 1) => ("write", json!(number + 1)),
        (Model::Kv, 0) => ("append", json!(format!("{number};"))),
        (Model::Kv, 1) => ("put", json!(format!("{number};"))),
        (Model::Kv, _) => read("get"),
        (Model::Counter | Model::CounterBounds, 0) => ("add", json!(1 + random.below(2))),
        (Model::Set | Model::SetFull, 0) => ("add", json!(number)),
        (Model::Set, 1) => ("remove", json!(random.below(number + 1))),
        (Model::Set, 2) => ("contains", json!(random.below(number + 1))),
        (Model::Queue | Model::TotalQueue, 0 | 1) => ("enqueue", json!(number)),
        (Model::Queue | Model::TotalQueue, _) => read("dequeue"),
        (Model::Stack, 0 | 1) => ("push", json!(number)),
        (Model::Stack, _) => read("pop"),
        (Model::List, 0) => ("append", json!(number)),
        (Model::ListAppend, 0 | 1) => ("txn", json!([["append", key, number], ["r", "x", null]])),
        (Model::RwRegister | Model::MultiRegister, 0 | 1) => {
            ("txn", json!([["r", key, null], ["w", key, number]]))
        }
        (Model::ListAppend | Model::RwRegister | Model::MultiRegister, _) => {
            ("txn", json!([["r", "x", null], ["r", "y", null]]))
        }
        (Model::Bank, 0 | 1) => {
            let to = ["x", "y", "z"][random.below(3) as usize];
            ("transfer", json!({"from": key, "to": to, "amount": 1 + random.below(9)}))
        }
        (Model::UniqueIds, _) => ("generate", json!(number)),
        _ => read("read"),
    }
}

/// One client operation: its function and argument, and the steps at which it begins, takes effect
/// and ends.
struct Planned {
    process: u64,
    f: &'static str,
    argument: Value,
    times: [u64; 3],
}

/// Records a system that serves four clients.
fn recorded(model: Model, operations: u64, seed: u64) -> History {
    let mut random = Random(seed);
    let mut free = [0; 4];
    let mut planned: Vec<_> = (0..operations)
        .map(|number| {
            let process = random.below(4);
            let (f, argument) = operation(model, number, &mut random);
            let [begin, effect, end] =
                [1 + random.below(30), 1 + random.below(20), 1 + random.below(20)];
            let begin = free[process as usize] + 4 * begin;
            let times = [begin, begin + 4 * effect + 1, begin + 4 * (effect + end) + 2];
            free[process as usize] = times[2];
            Planned { process, f, argument, times }
        })
        .collect();
    planned.sort_by_key(|planned| planned.times[1]);
    let first: Vec<_> = planned
        .iter()
        .zip(0..)
        .map(|(planned, time)| {
            let Planned { f, argument, .. } = planned;
            (time, format!("{time} invoke {f} {argument}"))
        })
        .collect();
    let asked = lines(&first);
    let balances = || ["x", "y", "z"].map(|account| (account.to_string(), 20)).into();
    let mut state = State::new(object_of(model)).unwrap_or_else(|| State::Balances(balances()));
    let mut events = Vec::new();
    for (planned, operation) in planned.iter().zip(asked.operations()) {
        let Planned { process, f, argument, times } = planned;
        let request = Request::of(&asked, operation);
        let response = state.respond(&request);
        events.push((times[0], format!("{process} invoke {f} {argument}")));
        events.push((
            times[2],
            match response {
                Response::Mismatch => format!("{process} fail {f} {argument} mismatch"),
                response => format!("{process} ok {f} {}", request.completion(&response)),
            },
        ));
    }
    events.sort_by_key(|(time, _)| *time);
    // An operation takes some 10 ms.
    events.iter_mut().for_each(|(time, _)| *time *= 100_000);
    lines(&events)
}

fn lines(events: &[(u64, String)]) -> History {
    let events: Vec<_> = events.iter().map(|(time, line)| (*time, line.as_str())).collect();
    history(&events)
}

const MODELS: [Model; 11] = [
    Model::Register,
    Model::CasRegister,
    Model::Kv,
    Model::Counter,
    Model::Set,
    Model::Queue,
    Model::Stack,
    Model::List,
    Model::ListAppend,
    Model::RwRegister,
    Model::MultiRegister,
];

fn verdict(history: &History, model: Model) -> Verdict {
    checks::check_model(history, model, &Settings::default()).verdict
}

fn detects(mutant: &History, model: Model, consistency: Consistency) -> bool {
    checks::of_model(model, consistency).detects(&Input::new(mutant, mutant, &Settings::default()))
}

/// Returns a subject whose checks accept everything.
fn blind(history: &History, model: Model, consistency: Consistency) -> Subject<'_> {
    Subject {
        history: Some(history),
        model,
        consistency,
        traces: &[],
        detects: &|_| false,
        detects_in_traces: &|_| false,
    }
}

fn scores_of(subject: &Subject<'_>) -> BTreeMap<Anomaly, Noticed> {
    let scores = measure(subject, &Budget::full(&Limits::default())).by_kind.into_iter();
    scores.map(|(kind, score)| (kind.name().parse().unwrap(), score)).collect()
}

fn measured(history: &History, model: Model) -> BTreeMap<Anomaly, Noticed> {
    measured_by(history, model, Consistency::default())
}

fn measured_by(
    history: &History,
    model: Model,
    consistency: Consistency,
) -> BTreeMap<Anomaly, Noticed> {
    let detects = &|mutant: &History| detects(mutant, model, consistency);
    scores_of(&Subject { detects, ..blind(history, model, consistency) })
}

#[test]
fn part_of_a_valid_history_is_valid() {
    for model in MODELS {
        let history = recorded(model, 400, 1);
        assert_eq!(verdict(&history, model), Verdict::Valid, "{model}");
        let order = orders(&history, model, &Limits::default()).remove(&ValueId::NIL).unwrap();
        let places = (0..history.operations().len() as u32).collect();
        let witness = Witness::new(&history, State::new(model).unwrap(), places, order);
        let mut begun_later = 0;
        for position in (0..witness.order.len()).step_by(50) {
            let until =
                (witness.operation(position).completed + 100).min(history.events() as u32 - 1);
            let window = witness.window(position, until);
            let mut part = history.excerpt(&window.places, until, &BTreeMap::new());
            if let Some(state) = window.state {
                begun_later += 1;
                state.initial(history.values()).begin(&mut part, model).unwrap();
            }
            assert_ne!(verdict(&part, model), Verdict::Invalid, "{model} from {position} on");
        }
        assert!(begun_later > 0 || model == Model::Counter, "{model} never began with a state");
    }
}

#[test]
fn anomalies_are_detected_and_a_checker_that_accepts_everything_detects_none() {
    for model in MODELS {
        let history = recorded(model, 60, 2);
        let found = measured(&history, model);
        let lost = found[&Anomaly::LostWrite];
        assert!(lost.told > 5 && lost.noticed > 1, "{model}: {found:?}");
        let blind = scores_of(&blind(&history, model, Consistency::default()));
        assert!(!blind.is_empty() && blind.values().all(|score| score.noticed == 0));
        assert!(blind.keys().eq(found.keys()));
    }
}

#[test]
fn anomaly_is_checked_from_a_checkpoint_as_from_the_beginning() {
    for model in MODELS {
        let history = recorded(model, 200, 3);
        let order = orders(&history, model, &Limits::default()).remove(&ValueId::NIL).unwrap();
        let places: Vec<_> = (0..history.operations().len() as u32).collect();
        let state = State::new(model).unwrap();
        let witness = || Witness::new(&history, state.clone(), places.clone(), order.clone());
        let short = witness();
        let mut whole = witness();
        whole.forget_checkpoints();
        let consistency = Consistency::default();
        for anomaly in Anomaly::ALL {
            for place in spread(&sites(&short, model, anomaly), 4) {
                let part = |witness| match inject(witness, model, anomaly, place, &mut 0) {
                    Mutant::Equivalent | Mutant::Unobserved => None,
                    Mutant::Observed(part) => Some(part),
                };
                let is_detected =
                    part(&short).is_some_and(|part| detects(&part, model, consistency));
                let is_wrong = |whole: Box<_>| verdict(&whole, model) == Verdict::Invalid;
                let is_wrong = part(&whole).is_some_and(is_wrong);
                assert_eq!(is_detected, is_wrong, "{model}: {anomaly} at {place}");
            }
        }
    }
}

#[test]
fn object_that_is_always_busy_is_tried_as_often_as_others() {
    let history = recorded(Model::Counter, 8_000, 4);
    assert_eq!(measured(&history, Model::Counter)[&Anomaly::LostWrite].told, MUTANTS as u32);
}

#[test]
fn only_what_a_client_reads_afterwards_is_detected() {
    let lost = |last: &str| {
        let events = ["0 invoke write 1", "0 ok write 1", last, &last.replace("invoke", "ok")];
        let events: Vec<_> = (0..).zip(events).collect();
        measured(&history(&events), Model::Register)[&Anomaly::LostWrite]
    };
    assert_eq!(lost("0 invoke read 1"), Noticed { noticed: 1, told: 1 });
    assert_eq!(lost("0 invoke write 2"), Noticed { noticed: 0, told: 2 });
}

#[test]
fn lock_needs_a_client_that_asks_while_it_is_held() {
    let events = [
        "0 invoke acquire null",
        "0 ok acquire 1",
        "1 invoke acquire null",
        "0 invoke release null",
        "0 ok release null",
        "1 ok acquire 2",
        "1 invoke release null",
        "1 ok release null",
    ];
    let events: Vec<_> = (0..).zip(events).collect();
    let found = measured(&history(&events), Model::Lock);
    assert_eq!(found, BTreeMap::from([(Anomaly::TwoHolders, Noticed { noticed: 1, told: 2 })]));
}

/// What these checks detect, and that they find nothing wrong where nothing is.
fn detected_without_an_order(
    history: &History,
    model: Model,
    consistency: Consistency,
) -> BTreeMap<Anomaly, Noticed> {
    let (truth, _) = replay_serially(history, object_of(model)).unwrap();
    assert!(!detects(&truth, model, consistency), "{model} {consistency}");
    let blind = scores_of(&blind(history, model, consistency));
    assert!(blind.values().all(|score| score.noticed == 0 && score.told > 0));
    let found = measured_by(history, model, consistency);
    assert!(found.keys().eq(blind.keys()), "{model} {consistency}");
    found
}

#[test]
fn money_that_appears_and_identifiers_that_are_given_twice_are_detected() {
    let measured =
        |model| detected_without_an_order(&recorded(model, 120, 5), model, Consistency::default());
    let bank = measured(Model::Bank);
    assert!(bank.keys().eq([&Anomaly::TornSnapshot, &Anomaly::HalfTransfer]), "{bank:?}");
    assert!(bank.values().all(|score| score.percent() > 80.0), "{bank:?}");
    let all = Noticed { noticed: 100, told: 100 };
    let ids = detected_without_an_order(
        &recorded(Model::UniqueIds, 400, 5),
        Model::UniqueIds,
        Consistency::default(),
    );
    assert_eq!(ids, BTreeMap::from([(Anomaly::DuplicateId, all)]));
    for model in [Model::SetFull, Model::TotalQueue, Model::CounterBounds] {
        assert!(measured(model)[&Anomaly::LostWrite].noticed > 0, "{model}");
    }
}

#[test]
fn each_consistency_detects_what_it_forbids() {
    let lists = recorded(Model::ListAppend, 40, 6);
    let registers = recorded(Model::RwRegister, 40, 6);
    let check = |consistency, torn, lost_update, old| {
        let found = detected_without_an_order(&registers, Model::RwRegister, consistency);
        let kinds = [Anomaly::TornSnapshot, Anomaly::LostUpdate, Anomaly::OldRead(100)];
        let detected = kinds.map(|anomaly| found[&anomaly].noticed > 0);
        assert_eq!(detected, [torn, lost_update, old], "{consistency}: {found:?}");
        let found = detected_without_an_order(&lists, Model::ListAppend, consistency);
        assert!(found[&Anomaly::LostAfterRead].noticed > 0, "{consistency}: {found:?}");
    };
    check(Consistency::ReadCommitted, false, false, false);
    check(Consistency::Prefix, true, false, false);
    check(Consistency::UpdateAtomic, false, true, true);
    check(Consistency::SnapshotIsolation, true, true, true);
    check(Consistency::StrongSessionCausal, true, true, true);
}

#[test]
fn old_read_is_no_anomaly_where_it_is_permitted() {
    let history = recorded(Model::RwRegister, 300, 7);
    let consistency = Consistency::ReadCommitted;
    let found = detected_without_an_order(&history, Model::RwRegister, consistency);
    assert!(found.values().all(|score| score.noticed == 0), "{found:?}");
}

#[test]
fn history_that_no_serial_order_explains_is_measured() {
    // Both transactions overwrite what the other has read.
    let events = [
        r#"0 invoke txn [["r","x",null],["w","y",1]]"#,
        r#"1 invoke txn [["r","y",null],["w","x",2]]"#,
        r#"0 ok txn [["r","x",null],["w","y",1]]"#,
        r#"1 ok txn [["r","y",null],["w","x",2]]"#,
        r#"0 invoke txn [["r","x",null],["w","x",3]]"#,
        r#"0 ok txn [["r","x",2],["w","x",3]]"#,
        r#"0 invoke txn [["r","x",null],["w","x",4]]"#,
        r#"0 ok txn [["r","x",3],["w","x",4]]"#,
    ];
    let events: Vec<_> = (0..).zip(events).collect();
    let history = history(&events);
    let model = Model::RwRegister;
    assert_eq!(verdict(&history, model), Verdict::Invalid);
    let found = detected_without_an_order(&history, model, Consistency::SnapshotIsolation);
    assert!(found[&Anomaly::LostUpdate].noticed > 0, "{found:?}");
}

#[test]
fn anomalies_in_traces_are_detected_by_the_rules_of_raft() {
    let text = "n1.1 1 candidate\nn1.1 1 vote n1\nn2.1 1 vote n1\nn1.1 1 leader\n\
                n1.1 1 append 1@1 a\nn2.1 1 append 1@1 a\nn1.1 1 commit 1@1 a\n\
                n2.1 1 commit 1@1 a\nn1.1 1 apply 1@1 a\nn2.1 1 apply 1@1 a";
    let traces = checker_base::fixtures::traces(text);
    let names = ["vote-once", "state-machine-safety"];
    let detects = |traces: &[Trace]| {
        let mut reports = names.iter().map(|name| raft::check(name, traces).unwrap());
        reports.any(|report| report.verdict == Verdict::Invalid)
    };
    let all = Noticed { noticed: 2, told: 2 };
    let history = History::default();
    let blind = Subject { traces: &traces, ..blind(&history, Model::Echo, Consistency::default()) };
    let found = scores_of(&Subject { detects_in_traces: &detects, ..blind });
    assert_eq!(found, [(Anomaly::DoubleVote, all), (Anomaly::ChangedEntry, all)].into());
    assert!(scores_of(&blind).values().all(|score| score.noticed == 0));
}

/// Reads the lines of a history, one event each.
fn of_lines(lines: &[String]) -> History {
    let events = lines.iter().enumerate().map(|(time, line)| (time as u64, line.as_str()));
    history(&events.collect::<Vec<_>>())
}

/// A replica far behind returns nothing. A serial system would return everything each time.
#[test]
fn history_of_empty_reads_is_replayed_in_part() {
    let lines = (0..2_000).flat_map(|number| {
        [
            format!("0 invoke add {number}"),
            format!("0 ok add {number}"),
            "1 invoke read".to_string(),
            "1 ok read []".to_string(),
        ]
    });
    let history = of_lines(&lines.collect::<Vec<_>>());
    let (replayed, _) = replay_serially(&history, Model::Set).unwrap();
    let replayed = replayed.operations().len();
    assert!((10..1_000).contains(&replayed), "{replayed}");
}

#[test]
fn transfer_of_the_least_number_is_none() {
    let transfer = json!({ "from": "x", "to": "y", "amount": i64::MIN });
    let lines = [
        "0 invoke read".to_string(),
        "0 ok read {\"x\":5,\"y\":5}".to_string(),
        format!("0 invoke transfer {transfer}"),
        format!("0 ok transfer {transfer}"),
    ];
    assert!(replay_serially(&of_lines(&lines), Model::Bank).is_some());
}

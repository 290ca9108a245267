use checker::analysis::check;
use checker::models::Model;
use checker::report::CheckReport;
use checker::verdict::Verdict;
use checker::{History, Recorder, check_object};
use faultline_base::random::Random;
use serde_json::json;

use super::*;

/// Money may not be spent twice.
const ACCOUNT: &str = "state: { balance: 0 }
operations:
  deposit:  { argument: 1..100, state: { balance: state.balance + argument } }
  withdraw: { argument: 1..100, when: state.balance >= argument, state: { balance: state.balance - argument } }
  balance:  { result: state.balance }
";

fn object(text: &str) -> ObjectFile {
    ObjectFile::parse(Path::new("account.yaml"), text).unwrap_or_else(|wrong| panic!("{wrong}"))
}

/// Checks operations that follow one another: name, argument, and result or `refused`.
fn check_one_by_one(text: &str, operations: &[(&str, Value, &str)]) -> CheckReport {
    let mut recorder = Recorder::new();
    for (f, argument, ended) in operations {
        let begun = recorder.invoke(0, f, argument.clone());
        match *ended {
            "refused" => recorder.refuse(begun),
            result => recorder.ok(begun, serde_json::from_str(result).unwrap()),
        }
    }
    check_object(&recorder.history(), &object(text))
}

#[test]
fn money_is_not_spent_twice() {
    let check_with = |last| {
        let first = ("deposit", json!(30), "null");
        check_one_by_one(ACCOUNT, &[first, ("withdraw", json!(20), "null"), last])
    };
    assert_eq!(check_with(("balance", json!(null), "10")).verdict, Verdict::Valid);
    assert_eq!(check_with(("withdraw", json!(20), "refused")).verdict, Verdict::Valid);
    for (last, words) in [
        (("balance", json!(null), "30"), ["the account just before: balance: 10", "returns 10"]),
        (("withdraw", json!(20), "null"), ["balance: 10", "only when `state.balance >= argument`"]),
        (("withdraw", json!(10), "refused"), ["balance: 10", "must not be refused"]),
    ] {
        let report = check_with(last);
        assert_eq!(report.verdict, Verdict::Invalid);
        let text = report.violations[0].explanation.join("\n");
        assert!(words.iter().all(|words| text.contains(words)), "{text}");
    }
}

#[test]
fn errors_are_reported_with_their_location() {
    let wrong = |text: &str| {
        let wrong = ObjectFile::parse(Path::new("a.yaml"), text).unwrap_err().to_string();
        wrong.lines().next().unwrap().to_string()
    };
    let operation = |rules: &str| wrong(&format!("state: {{ n: 0 }}\noperations:\n  f: {rules}"));
    for (rules, expected) in [
        ("{ wehn: true }", "a.yaml:3:8: unknown key `wehn` in `f`; did you mean `when`?"),
        (
            "{ when: stat.n > 0 }",
            "a.yaml:3:14: there is no name `stat` for `stat.n > 0`; did you mean `state`?",
        ),
        ("{ state: { m: 1 } }", "a.yaml:3:20: the state has no field `m`; expected one of n"),
        ("{ argument: 9..1 }", "a.yaml:3:18: the range ends at 1, before its start at 9"),
        ("{ result: state.m }", "a.yaml:3:16: the state has no field `m`; expected one of n"),
        // The template language takes a missing field for none of anything.
        ("{ when: state.m is none }", "a.yaml:3:14: the state has no field `m`; expected one of n"),
        (
            "{ argument: { hour: 9..12 }, when: argument.huor not in state }",
            "a.yaml:3:41: the argument has no field `huor`; did you mean `hour`?",
        ),
        (
            "{ when: time > state.n }",
            "a.yaml:3:14: there is no name `time`; the time of a request is not supported",
        ),
        (
            "{ state: [argument, state] }",
            "a.yaml:3:15: several next states are not supported as a list",
        ),
        (
            "{ state: { n: [1, 2] } }",
            "a.yaml:3:15: several next states are not supported as a list",
        ),
        (
            "{ state: 1, states: [2] }",
            "a.yaml:3:26: an operation has `state` or `states`, not both",
        ),
        ("{ when: result }", "a.yaml:3:14: there is no name `result` for `result`"),
    ] {
        let found = operation(rules);
        assert!(found.starts_with(expected), "{found}");
    }
    assert!(wrong("operations: { f: {} }").contains("missing key `state`"));
    let text = "state: { holder: none }\noperations: { f: { when: state.holder is none } }";
    assert!(wrong(text).contains("`none` is a string here"));
    assert!(wrong("state: 0\noperations: {}").contains("1 to 100 operations"));
}

#[test]
fn no_expression_takes_long_or_much_memory() {
    for change in [
        "state ~ state ~ 'x'",
        "'x' * 100000000",
        "state + 'xxxxxxxxxxxxxxxx' * 1000",
        "[[0] * 100000000] * 100000000",
        "[[[state]]]",
    ] {
        let text =
            format!("state: ''\noperations: {{ grow: {{ when: true, state: \"{change}\" }} }}");
        let wrong = ObjectFile::parse(Path::new("a.yaml"), &text).unwrap_err().to_string();
        assert!(wrong.contains("`grow` of a") || wrong.contains("has more than"), "{wrong}");
    }
}

#[test]
fn arguments_are_generated_as_the_file_says() {
    let text = "state: 0\noperations:\n  f:\n    result: 1\n    argument: { n: 3..5, of: [a, 7], id: unique, by: client, at: seen.at }\n";
    let object = object(text);
    let mut random = stream(1, "test");
    let mut last = 0;
    let mut unique = || {
        last += 1;
        last
    };
    for id in 1..50 {
        let mut generated =
            object.generate("f", &mut ArgumentSource::new(&mut random, &mut unique, 2));
        assert!((3..=5).contains(&generated["n"].as_i64().unwrap()), "{generated}");
        assert!([json!("a"), json!(7)].contains(&generated["of"]), "{generated}");
        assert_eq!(
            (&generated["id"], &generated["by"], &generated["at"]),
            (&json!(id), &json!("c2"), &json!(null))
        );
        object.fill_in("f", &mut generated, &json!({ "at": 9 }));
        assert_eq!(generated["at"], 9);
        object.fill_in("f", &mut generated, &json!(null));
        assert_eq!(generated["at"], json!(null));
    }
}

#[test]
fn copy_keeps_the_name_of_the_file() {
    let marked = format!("---\n{ACCOUNT}");
    for text in [ACCOUNT, marked.as_str(), "{ state: 0, operations: { read: { result: state } } }"]
    {
        let copy = ObjectFile::parse(Path::new("object.yaml"), &object(text).text).unwrap();
        assert_eq!(copy.name, "account", "{text}");
    }
}

#[test]
fn file_may_ask_for_sequential_consistency_only() {
    let mut recorder = Recorder::new();
    let write = recorder.invoke(0, "write", json!(1));
    recorder.ok(write, json!(null));
    let read = recorder.invoke(1, "read", json!(null));
    recorder.ok(read, json!(0)); // Late, but in the order of each client.
    let history = recorder.history();
    let check_as = |consistency: &str, history: &History| {
        let text = format!(
            "state: 0\nconsistency: {consistency}\noperations:\n  write: {{ argument: 1..9, state: argument }}\n  read: {{ result: state }}\n"
        );
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("history.jsonl");
        let mut file = std::fs::File::create(&path).unwrap();
        history.write(checker::history::Format::Json, &mut file).unwrap();
        let object = Some(Arc::new(object(&text)).for_checker());
        let model = Some(Model::Described);
        let mut options = Settings::default();
        options.model = model;
        options.object = object;
        options.certify = true;
        let checked = analyze(&path, &options).unwrap();
        (checked.judgement.checks[0].name.clone(), checked.judgement.checks[0].verdict)
    };
    assert_eq!(check_as("linearizable", &history), ("linearizable".into(), Verdict::Invalid));
    assert_eq!(check_as("sequential", &history), ("sequential".into(), Verdict::Valid));
    let mut recorder = Recorder::new();
    for (f, argument, result) in [("write", json!(1), json!(null)), ("read", json!(null), json!(0))]
    {
        let begun = recorder.invoke(0, f, argument);
        recorder.ok(begun, result);
    }
    assert_eq!(check_as("sequential", &recorder.history()).1, Verdict::Invalid);
}

#[test]
fn sequential_object_does_not_fail_before_its_history_is_complete() {
    let text = "state: 0\nconsistency: sequential\noperations: { read: { result: state } }\n";
    let object = Some(Arc::new(object(text)).for_checker());
    let mut options = Settings::default();
    options.object = object;
    let mut online = checker::online::Checker::new(&[Model::Described], &options);
    for (index, stage, value) in [(0, "invoke", json!(null)), (1, "ok", json!(7))] {
        let event = json!({
            "index": index, "time": index, "process": 0, "type": stage, "f": "read", "value": value,
        });
        online.push(&serde_json::from_value(event).unwrap()).unwrap();
    }
    assert!(online.look().unwrap().is_none(), "somebody may write 7 later");
}

/// Objects that are built in, written as files.
const BUILT_IN: [(Model, &str); 5] = [
    (
        Model::CasRegister,
        "state: null
operations:
  read:  { result: state }
  write: { argument: 0..2, state: argument }
  cas:   { argument: [[0, 1], [1, 2], [2, 0], [1, 1]], when: 'state == argument[0]', state: 'argument[1]' }
",
    ),
    (
        Model::Counter,
        "state: 0
operations:
  add:  { argument: -1..2, state: state + argument }
  read: { result: state }
",
    ),
    (
        Model::Queue,
        "state: []
operations:
  enqueue: { argument: 1..3, state: 'state + [argument]' }
  dequeue: { result: state | first | default(none), state: 'state[1:]' }
",
    ),
    (
        Model::Lock,
        "state: { held: false, token: -1 }
operations:
  acquire:
    when: not state.held
    accept: result > state.token
    state: { held: true, token: state.token if result is none else result }
  release: { when: state.held, state: { held: false } }
",
    ),
    (
        Model::Mutex,
        "state: free
operations:
  acquire: { when: state == 'free', state: \"'held'\" }
  release: { when: state == 'held', state: \"'free'\" }
",
    ),
];

/// An operation that a client has begun.
struct Open {
    begun: checker::history::OpenOperation,
    f: &'static str,
    argument: Value,
    /// The result since it took effect; none if the state forbade it.
    ended: Option<Option<Value>>,
}

/// Records a few clients of a correct object, some of whose responses are wrong.
fn recorded(object: &ObjectFile, random: &mut Random) -> History {
    let mut recorder = Recorder::new();
    let mut state = object.initial();
    let names: Vec<_> = object.operations().collect();
    let mut clients: Vec<(u64, Option<Open>)> = (0..3).map(|process| (process, None)).collect();
    let mut processes = 3;
    let mut left = 3 + random.below(7);
    let lies = [0.0, 0.0, 0.2][random.below(3) as usize];
    let infos = [0.0, 0.2][random.below(2) as usize];
    while left > 0 || clients.iter().any(|(_, open)| open.is_some()) {
        let (process, slot) = &mut clients[random.below(3) as usize];
        let Some(mut open) = slot.take() else {
            if left > 0 {
                left -= 1;
                let f = *random.pick(&names).unwrap();
                let argument = object.generate(f, &mut ArgumentSource::new(random, &mut || 0, 0));
                let begun = recorder.invoke(*process, f, argument.clone());
                *slot = Some(Open { begun, f, argument, ended: None });
            }
            continue;
        };
        let may_be_lost = random.chance(infos);
        if open.ended.is_none() && !may_be_lost {
            open.ended = Some(response(object, &mut state, &open, random));
            *slot = Some(open);
            continue;
        }
        let is_cas = open.f == "cas";
        match open.ended {
            _ if may_be_lost => {
                recorder.info(open.begun);
                *process = processes;
                processes += 1;
            }
            Some(None) if is_cas => recorder.refuse(open.begun),
            Some(None) => recorder.fail(open.begun),
            Some(Some(_)) if random.chance(lies) && is_cas => recorder.refuse(open.begun),
            Some(Some(result)) => {
                let lie = json!(random.below(4));
                let is_lie = object.needs_result(open.f) && random.chance(lies);
                recorder.ok(open.begun, if is_lie { lie } else { result });
            }
            None => unreachable!("it is lost, or has taken effect"),
        }
    }
    recorder.history()
}

/// Executes an operation. Returns a result that fits, or nothing if the state forbids it.
fn response(
    object: &ObjectFile,
    state: &mut Value,
    open: &Open,
    random: &mut Random,
) -> Option<Value> {
    let Open { f, argument, .. } = open;
    let mut results: Vec<_> = (-9..20).map(Value::from).collect();
    results.insert(0, Value::Null);
    if !object.needs_result(f) {
        results = vec![argument.clone()];
    }
    let fits = |result: &Value| {
        let call = Call::new(f, argument, Some(result));
        object.step(state, &call).into_iter().next().map(|next| (result.clone(), next))
    };
    let fitting: Vec<_> = results.iter().filter_map(fits).take(2).collect();
    let (result, next) = random.pick(&fitting)?.clone();
    *state = next;
    Some(result)
}

/// The histories for each object; `FAULTLINE_CASES` sets another number.
fn cases() -> u64 {
    let cases = std::env::var("FAULTLINE_CASES").ok().and_then(|count| count.parse().ok());
    cases.unwrap_or(1_000)
}

#[test]
fn custom_objects_have_the_verdicts_of_the_built_in_ones() {
    for (model, text) in BUILT_IN {
        let object = object(text);
        let mut valid = 0;
        let mut unknown = 0;
        for seed in 0..cases() {
            let history = recorded(&object, &mut stream(seed, model.name()));
            let [own, expected] = [check_object(&history, &object), check(&history, model)];
            let operations = || history.views().map(|view| format!("{view:?}")).collect::<Vec<_>>();
            // The file does not say which tokens an `acquire` without a result may have got.
            let is_tolerated = model == Model::Lock && own.detail.contains("no recorded result");
            unknown += u64::from(is_tolerated);
            let agrees = is_tolerated || own.verdict == expected.verdict;
            assert!(agrees, "{model}, seed {seed}: {own:?} {:#?}", operations());
            valid += u64::from(own.verdict == Verdict::Valid);
        }
        assert!(unknown * 50 < cases(), "{model}: {unknown}");
        // If either kind is rare, agreement proves little.
        assert!(valid * 20 > cases() && (cases() - valid) * 20 > cases(), "{model}: {valid}");
    }
}

/// Checks a history of tokens, of which the first result was lost.
fn checked_tokens(seen: &[i64]) -> Verdict {
    let text = "state: 0\noperations:\n  next: { accept: result > state, state: result }\n  \
                current: { result: state }\n";
    let object = Arc::new(ObjectFile::parse(Path::new("token.yaml"), text).unwrap());
    let mut recorder = Recorder::new();
    let lost = recorder.invoke(0, "next", Value::Null);
    recorder.info(lost);
    for token in seen {
        let current = recorder.invoke(1, "current", Value::Null);
        recorder.ok(current, json!(token));
    }
    check_object(&recorder.history(), &*object).verdict
}

#[test]
fn unknown_result_that_becomes_the_state_is_no_violation() {
    assert_eq!(checked_tokens(&[7]), Verdict::Valid, "the token may be 7");
    assert_eq!(checked_tokens(&[0]), Verdict::Valid, "perhaps nobody got one");
    assert_eq!(checked_tokens(&[7, 8]), Verdict::Invalid, "no token explains both");
    assert_eq!(checked_tokens(&[-1]), Verdict::Invalid, "tokens only grow");
}

#[test]
fn unknown_result_that_is_neither_found_nor_ruled_out_leaves_the_verdict_unknown() {
    let text =
        "state: 0\noperations: { add: { state: state + 7 * result }, sum: { result: state } }";
    let mut recorder = Recorder::new();
    let lost = recorder.invoke(0, "add", Value::Null);
    recorder.info(lost);
    let sum = recorder.invoke(1, "sum", Value::Null);
    recorder.ok(sum, json!(700));
    let report = check_object(&recorder.history(), &object(text));
    assert_eq!(report.verdict, Verdict::Unknown, "it may have returned 100");
    assert!(report.detail.contains("has no recorded result"), "{}", report.detail);
}

#[test]
fn only_clients_need_to_know_what_to_generate() {
    let text =
        "state: 0\noperations: { add: { state: state + argument }, read: { result: state } }";
    let operations = [("add", json!(5.0), "null"), ("read", json!(null), "5")];
    assert_eq!(check_one_by_one(text, &operations).verdict, Verdict::Valid);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text).unwrap();
    let error = ObjectFile::load_for_clients(file.path()).unwrap_err().to_string();
    assert!(error.contains("set `argument` to define what clients generate"), "{error}");
}

#[test]
fn null_and_the_empty_list_are_results_like_any_other() {
    for result in ["null", "[]"] {
        let text = format!("state: 0\noperations: {{ f: {{ result: {result} }} }}");
        let verdict = |seen| check_one_by_one(&text, &[("f", json!(null), seen)]).verdict;
        assert_eq!([verdict(result), verdict("5")], [Verdict::Valid, Verdict::Invalid]);
    }
}

#[test]
fn file_by_which_nothing_can_be_wrong_is_refused() {
    let text = "state: 0\noperations:\n  add: { argument: 1..9, state: state + argument }\n";
    let error = ObjectFile::parse(Path::new("sum.yaml"), text).unwrap_err().to_string();
    assert!(error.contains("there is nothing to check"), "{error}");
}

#[test]
fn missing_history_is_reported_once() {
    let error = analyze(Path::new("missing.jsonl"), &Settings::default()).unwrap_err();
    assert_eq!(format!("{error:#}").matches("os error 2").count(), 1);
}

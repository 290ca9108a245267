//! Helpers to write short histories and to verify proofs about them.

use checker::certificate::{ObjectProof, Proof, Refusal, verify_all};
use checker::history::{Event, History, ValueId};
use checker::models::Model;
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};

/// The default number of histories; `FAULTLINE_CASES` sets another.
const CASES: u32 = 1_500;

/// Builds events from lines of `process type f value [error]`. Values are JSON without blanks.
pub(super) fn events(text: &str) -> Vec<Event> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let event = |(index, line): (usize, &str)| {
        let words: Vec<_> = line.split_whitespace().collect();
        let value: serde_json::Value = serde_json::from_str(words[3]).unwrap();
        serde_json::from_value(serde_json::json!({
            "index": index, "time": index, "process": words[0].parse::<u64>().unwrap(), "type": words[1],
            "f": words[2], "value": value, "error": words.get(4),
        }))
        .unwrap()
    };
    lines.enumerate().map(event).collect()
}

pub(super) fn history(text: &str) -> History {
    History::pair(events(text)).unwrap()
}

/// Builds a sequential history with one operation a line, each in its own process: `f value`, `f
/// value info`, …
pub(super) fn sequential(text: &str) -> History {
    let mut lines = String::new();
    for (process, line) in text.lines().map(str::trim).filter(|line| !line.is_empty()).enumerate() {
        let words: Vec<_> = line.split_whitespace().collect();
        let outcome = words.get(2).unwrap_or(&"ok");
        let error = words.get(3).unwrap_or(&"");
        let f = words[0];
        let value = words[1];
        lines +=
            &format!("{process} invoke {f} {value}\n{process} {outcome} {f} {value} {error}\n");
    }
    history(&lines)
}

pub(super) fn whole(proof: Proof) -> Vec<ObjectProof> {
    vec![ObjectProof { key: ValueId::NIL, proof }]
}

pub(super) fn consistency(model: Model) -> &'static str {
    checker::certificate::consistency_of(model)
}

pub(super) fn accept(history: &History, model: Model, proof: Proof) {
    let verified = verify_all(history, model, consistency(model), &whole(proof.clone()));
    assert!(verified.is_ok(), "{proof:?}: {verified:?}");
}

/// Expects that the verifier refuses a proof with these words.
pub(super) fn refuse(history: &History, model: Model, proof: Proof, words: &str) {
    match verify_all(history, model, consistency(model), &whole(proof.clone())) {
        Err(Refusal::Unproved(reason)) => assert!(reason.contains(words), "{proof:?}: {reason}"),
        other => panic!("{proof:?}: {other:?}"),
    }
}

pub(super) fn order(places: &[u32]) -> Proof {
    Proof::Order(places.to_vec())
}

pub(super) fn core(places: &[u32]) -> Proof {
    Proof::Core(places.to_vec())
}

/// Formats a history for messages.
pub(super) fn written(history: &History) -> String {
    let line = |(place, view): (usize, checker::history::View<'_>)| {
        let key = view.key().unwrap_or_default().into_owned();
        format!(
            "{place}: {key} {} {} {} {:?}..{:?}\n",
            view.f(),
            view.value(),
            view.outcome().name(),
            view.invoked(),
            view.completed()
        )
    };
    history.views().enumerate().map(line).collect()
}

/// Runs a check on random bytes `FAULTLINE_CASES` times, or `CASES` by default, divided by
/// `divisor`.
pub(super) fn check_random(divisor: u32, length: usize, check: impl Fn(&[u8])) {
    let cases = std::env::var("FAULTLINE_CASES").ok().and_then(|cases| cases.parse().ok());
    let config = Config::with_cases(cases.unwrap_or(CASES) / divisor);
    let mut runner = TestRunner::new(Config { failure_persistence: None, ..config });
    let check = |bytes: Vec<u8>| {
        check(&bytes);
        Ok(())
    };
    runner.run(&prop::collection::vec(any::<u8>(), length), check).unwrap();
}

/// Random bytes from which a history is generated. After the last byte, all are zero.
pub(super) struct Random<'a>(std::slice::Iter<'a, u8>);

impl<'a> Random<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        Self(bytes.iter())
    }

    pub(super) fn below(&mut self, limit: u8) -> u8 {
        self.0.next().copied().unwrap_or(0) % limit
    }

    /// Chooses one of these values.
    pub(super) fn of<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[usize::from(self.below(choices.len() as u8))].clone()
    }
}

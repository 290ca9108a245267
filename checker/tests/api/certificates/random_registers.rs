//! Tests random histories of registers. The verifier must accept the proofs of the checker and
//! refuse all mutations.

use std::cell::RefCell;

use checker::analysis::Limits;
use checker::certificate::{Claim, ObjectProof, Proof, verify, verify_all};
use checker::history::{Event, History, Outcome};
use checker::linearizability::check_with_proofs;
use checker::models::Model;
use checker::verdict::Verdict;
use serde_json::{Value, json};

use super::support::{Random, check_random, written};

/// The parameters of a history.
struct Choices {
    keys: u8,
    values: u8,
    /// Whether a failed cas reports a mismatch.
    refutes: bool,
    /// How often a result is changed.
    wrong: u8,
}

/// An operation that is open.
#[derive(Clone)]
struct Asked {
    process: u64,
    f: &'static str,
    key: u8,
    value: Value,
}

impl Asked {
    fn generate(process: u64, choices: &Choices, random: &mut Random<'_>) -> Self {
        let f = random.of(&["read", "write", "cas"]);
        let key = random.below(choices.keys);
        let value = match f {
            "read" => Value::Null,
            "write" => random.below(choices.values).into(),
            _ => json!([random.below(choices.values), random.below(choices.values)]),
        };
        Self { process, f, key, value }
    }

    /// Runs the operation on its register or not, and completes it. A read returns the value that
    /// it observed.
    fn end(
        &mut self,
        register: &mut Value,
        choices: &Choices,
        random: &mut Random<'_>,
    ) -> &'static str {
        let fits = self.f != "cas" || *register == self.value[0];
        let lost = random.below(8) == 0;
        if fits && !(lost && random.below(2) == 0) {
            match self.f {
                "read" => self.value = register.clone(),
                "write" => *register = self.value.clone(),
                _ => *register = self.value[1].clone(),
            }
        }
        if self.f == "read" && random.below(12) < choices.wrong {
            self.value = random.below(choices.values).into();
        }
        match (lost, fits || random.below(16) < choices.wrong) {
            (true, _) => "info",
            (_, true) => "ok",
            _ => "fail",
        }
    }

    fn event(&self, index: usize, event_type: &str, error: Option<&str>) -> Event {
        let event = json!({
            "index": index, "time": index, "process": self.process, "type": event_type, "f": self.f,
            "key": format!("k{}", self.key), "value": self.value, "error": error,
        });
        serde_json::from_value(event).unwrap()
    }
}

/// Builds a history of registers from random bytes. Most are runs of real registers with some
/// changed results.
fn random_events(bytes: &[u8]) -> Vec<Event> {
    let random = &mut Random::new(bytes);
    let keys = 1 + random.below(2);
    let values = 2 + random.below(4);
    let clients = 1 + random.below(4);
    let choices = Choices { keys, values, refutes: random.below(2) == 0, wrong: random.below(4) };
    let mut registers = vec![Value::Null; keys.into()];
    let mut open: Vec<Option<Asked>> = vec![None; clients.into()];
    let mut processes: Vec<u64> = (0..u64::from(clients)).collect();
    let mut events = Vec::new();
    for _ in 0..12 + random.below(16) {
        let client = usize::from(random.below(clients));
        let Some(mut asked) = open[client].take() else {
            let asked = Asked::generate(processes[client], &choices, random);
            events.push(asked.event(events.len(), "invoke", None));
            open[client] = Some(asked);
            continue;
        };
        let outcome = asked.end(&mut registers[usize::from(asked.key)], &choices, random);
        let error = (outcome == "fail" && choices.refutes).then_some("mismatch");
        events.push(asked.event(events.len(), outcome, error));
        if outcome == "info" {
            processes[client] += 100;
        }
    }
    events
}

/// Returns mutations that make a right proof wrong, each with its name.
fn mutations(
    history: &History,
    object: &ObjectProof,
    at: usize,
) -> Vec<(&'static str, ObjectProof)> {
    let with = |proof| ObjectProof { key: object.key, proof };
    let mut mutations = Vec::new();
    if let Proof::Order(order) = &object.proof {
        let mut reversed = order.clone();
        reversed.reverse();
        let is_ok = |place: &u32| history.operations()[*place as usize].outcome == Outcome::Ok;
        if let Some(place) = order.iter().copied().filter(is_ok).nth(at % order.len().max(1)) {
            let without = order.iter().copied().filter(|other| *other != place).collect();
            mutations.push(("drop", with(Proof::Order(without))));
            let twice = order.iter().copied().chain([place]).collect();
            mutations.push(("twice", with(Proof::Order(twice))));
        }
        let end = history.operations().len() as u32;
        mutations
            .push(("beyond", with(Proof::Order(order.iter().copied().chain([end]).collect()))));
        let failed =
            (0..end).find(|place| history.operations()[*place as usize].outcome == Outcome::Fail);
        if let Some(failed) = failed.filter(|place| !order.contains(place)) {
            mutations.push((
                "failed",
                with(Proof::Order(order.iter().copied().chain([failed]).collect())),
            ));
        }
    }
    if let Proof::Core(core) = &object.proof {
        mutations.push(("order", with(Proof::Order(core.clone()))));
        mutations.push(("nothing", with(Proof::Core(vec![]))));
        mutations.push(("twice", with(Proof::Core([&core[..], &core[..1]].concat()))));
    }
    mutations
}

/// Whether an order is valid by definition. Compares every pair in real time, and replays the
/// register.
fn is_right(history: &History, order: &[u32]) -> bool {
    let operations = history.operations();
    let real_time = order.iter().enumerate().all(|(at, place)| {
        let is_late = |before: &u32| {
            operations[*before as usize].invoked > operations[*place as usize].completed
        };
        !order[..at].iter().any(is_late)
    });
    let mut register = Value::Null;
    real_time
        && order.iter().all(|place| {
            let view = history.view(*place as usize);
            let value = view.value();
            match (view.f(), view.outcome()) {
                ("read", Outcome::Ok) => register == value,
                ("write", _) => {
                    register = value;
                    true
                }
                ("cas", Outcome::Fail) => register != value[0],
                ("cas", _) if register == value[0] => {
                    register = value[1].clone();
                    true
                }
                (f, outcome) => f == "read" || outcome != Outcome::Ok,
            }
        })
}

fn claim(verdict: Verdict) -> Claim<'static> {
    Claim { model: Model::CasRegister, consistency: "linearizable", verdict }
}

#[test]
fn certificates_of_registers_are_accepted_and_their_mutations_refused() {
    let counts = RefCell::new([0; 3]);
    check_random(1, 200, |bytes| {
        let history = History::pair(random_events(bytes)).unwrap();
        let (report, proofs) = check_with_proofs(&history, Model::CasRegister, &Limits::default());
        counts.borrow_mut()[report.verdict as usize] += 1;
        if report.verdict != Verdict::Unknown {
            check_verdict(&history, report.verdict, &proofs);
            check_mutations(&history, report.verdict, &proofs, bytes[0].into());
            proofs.iter().for_each(|object| check_swaps(&history, object));
        }
    });
    let [valid, _, invalid] = *counts.borrow();
    assert!(valid > 0 && invalid > 0, "{counts:?}");
}

/// Expects that the proofs prove only this verdict, and that all of them are needed.
fn check_verdict(history: &History, verdict: Verdict, proofs: &[ObjectProof]) {
    let verified = verify(history, claim(verdict), proofs);
    assert!(verified.is_ok(), "{verified:?}\n{proofs:?}\n{}", written(history));
    let other = if verdict == Verdict::Valid { Verdict::Invalid } else { Verdict::Valid };
    assert!(verify(history, claim(other), proofs).is_err());
    assert!(verify(history, claim(Verdict::Unknown), proofs).is_err());
    if verdict == Verdict::Valid {
        let fewer = verify(history, claim(verdict), &proofs[1..]);
        assert!(fewer.is_err(), "{}", written(history));
    }
}

fn check_mutations(history: &History, verdict: Verdict, proofs: &[ObjectProof], at: usize) {
    let refused = |name, mutant: &[ObjectProof]| {
        let verified = verify(history, claim(verdict), mutant);
        assert!(verified.is_err(), "{name}: {mutant:?}\n{}", written(history));
    };
    for (number, object) in proofs.iter().enumerate() {
        for (name, mutant) in mutations(history, object, at) {
            let mut mutants = proofs.to_vec();
            mutants[number] = mutant;
            refused(name, &mutants);
        }
    }
    if let [first, second] = proofs {
        let other_key = |of: &ObjectProof, key| ObjectProof { key, ..of.clone() };
        let exchanged = [other_key(first, second.key), other_key(second, first.key)];
        if exchanged.iter().any(|object| object.proof != Proof::Order(vec![])) {
            refused("other key", &exchanged);
        }
    }
}

/// Swaps neighbours in an order. The verifier must accept the result if and only if it is valid.
fn check_swaps(history: &History, object: &ObjectProof) {
    let Proof::Order(order) = &object.proof else { return };
    for at in 1..order.len() {
        let mut swapped = order.clone();
        swapped.swap(at - 1, at);
        let right = is_right(history, &swapped);
        let proof = ObjectProof { key: object.key, proof: Proof::Order(swapped) };
        let verified = verify_all(history, Model::CasRegister, "linearizable", &[proof]);
        assert_eq!(verified.is_ok(), right, "{verified:?}\n{}", written(history));
    }
}

//! Read atomicity of lists against an exhaustive search: does some arbitration order exist in which
//! every transaction reads the newest versions among the transactions that it reads from?
//!
//! That is the axiomatic definition (Cerone, Bernardi and Gotsman 2015). It knows nothing of
//! dependencies and cycles.

use std::collections::{BTreeMap, HashSet};

use checker::history::{History, Outcome};
use checker::models::Model;
use checker::transactions::Consistency;
use checker::verdict::Verdict;
use serde_json::{Value, json};

use super::faulty_store::random_history;
use super::support::{Random, findings, of_events};

/// How many random histories are tried, unless `FAULTLINE_CASES` says otherwise.
const CASES: u64 = 3_000;

/// The appends to each list so far, each with the transaction that made it.
type Lists = BTreeMap<String, Vec<(Value, usize)>>;

struct Oracle<'a> {
    history: &'a History,
    seen: HashSet<(u32, Lists)>,
}

impl Oracle<'_> {
    /// Whether the transactions that are left can follow in some order.
    fn explains(&mut self, placed: u32, lists: &Lists) -> bool {
        let left = || (0..self.history.operations().len()).filter(|place| placed >> place & 1 == 0);
        let outcome = |place: usize| self.history.view(place).outcome();
        if left().all(|place| outcome(place) != Outcome::Ok) {
            return true;
        }
        if !self.seen.insert((placed, lists.clone())) {
            return false;
        }
        let candidates: Vec<_> = left().filter(|place| outcome(*place) != Outcome::Fail).collect();
        candidates.into_iter().any(|place| {
            let steps = self.history.view(place).value();
            let steps = steps.as_array().unwrap();
            if outcome(place) == Outcome::Ok && !is_atomic(steps, lists) {
                return false;
            }
            let mut lists = lists.clone();
            for step in steps.iter().filter(|step| step[0] == "append") {
                lists.entry(step[1].to_string()).or_default().push((step[2].clone(), place));
            }
            self.explains(placed | 1 << place, &lists)
        })
    }
}

/// Whether a transaction that comes after `lists` may have read what it did.
fn is_atomic(steps: &[Value], lists: &Lists) -> bool {
    let none = Vec::new();
    // How much it saw of each key that it read.
    let mut lengths: BTreeMap<String, usize> = BTreeMap::new();
    let mut read_from = HashSet::new();
    for (at, step) in steps.iter().enumerate().filter(|(_, step)| step[0] == "r") {
        let key = step[1].to_string();
        let appends = lists.get(&key).unwrap_or(&none);
        let own: Vec<_> =
            steps[..at].iter().filter(|s| s[0] == "append" && s[1] == step[1]).collect();
        let elements = step[2].as_array().cloned().unwrap_or_default();
        let Some(length) = elements.len().checked_sub(own.len()) else { return false };
        let own_fits =
            own.iter().zip(&elements[length..]).all(|(step, element)| step[2] == *element);
        let others_fit = length <= appends.len()
            && appends
                .iter()
                .zip(&elements[..length])
                .all(|((value, _), element)| value == element);
        let last = length.checked_sub(1).map(|last| appends.get(last).map(|(_, writer)| *writer));
        let is_cut = last
            .flatten()
            .is_some_and(|writer| appends.get(length).is_some_and(|(_, next)| *next == writer));
        if !own_fits || !others_fit || is_cut {
            return false;
        }
        if *lengths.entry(key).or_insert(length) != length {
            return false;
        }
        read_from.extend(last.flatten());
    }
    lengths.iter().all(|(key, length)| {
        let mut missed = lists.get(key).unwrap_or(&none).iter().skip(*length);
        missed.all(|(_, writer)| !read_from.contains(writer))
    })
}

/// Transactions that all run at once. Each read returns some version that a transaction left
/// behind.
fn concurrent_history(random: &mut Random) -> History {
    let count = 2 + random.below(4);
    let mut versions: BTreeMap<u64, Vec<Vec<u64>>> = BTreeMap::new();
    let mut invocations = Vec::new();
    let mut completions = Vec::new();
    for process in 0..count {
        let mut seen: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        let mut asked = Vec::new();
        let mut steps = Vec::new();
        let mut appended = Vec::new();
        for step in 0..2 + random.below(3) {
            let key = random.below(3);
            let known = versions.entry(key).or_insert_with(|| vec![vec![]]);
            let newest = known.len() as u64 - 1;
            let old = if random.one_in(4) { random.below(newest + 1) } else { newest };
            let list = seen.entry(key).or_insert_with(|| known[old as usize].clone());
            if random.one_in(2) {
                asked.push(json!(["r", key, null]));
                steps.push(json!(["r", key, list]));
            } else {
                let value = 1 + 10 * process + step;
                list.push(value);
                appended.push((key, value));
                asked.push(json!(["append", key, value]));
                steps.push(json!(["append", key, value]));
            }
        }
        for key in appended.iter().map(|(key, _)| *key).collect::<HashSet<_>>() {
            let known = versions.entry(key).or_default();
            let mut list = known.last().cloned().unwrap_or_default();
            list.extend(appended.iter().filter(|(of, _)| *of == key).map(|(_, value)| *value));
            known.push(list);
        }
        invocations.push((process, "invoke".to_string(), Value::from(asked)));
        completions.push((process, "ok".to_string(), Value::from(steps)));
    }
    invocations.extend(completions);
    of_events(invocations)
}

#[test]
fn read_atomicity_of_lists_agrees_with_an_exhaustive_search() {
    let cases = std::env::var("FAULTLINE_CASES").map_or(CASES, |text| text.parse().unwrap());
    let mut counts = BTreeMap::new();
    for seed in 0..cases {
        let mut random = Random(seed);
        let history = match seed % 2 {
            0 => concurrent_history(&mut random),
            _ => random_history(Model::ListAppend, &mut random),
        };
        let found = findings(&history, Model::ListAppend, Consistency::ReadAtomic);
        let explained =
            Oracle { history: &history, seen: HashSet::new() }.explains(0, &Lists::new());
        let verdict = found.report.verdict;
        let agrees = match verdict {
            Verdict::Valid => explained,
            Verdict::Invalid => !explained,
            // Nothing depends on anything.
            Verdict::Unknown => true,
        };
        let steps: Vec<_> =
            history.views().map(|view| (view.outcome(), view.value().to_string())).collect();
        assert!(agrees, "seed {seed}: {verdict:?}, but {explained}: {found:#?}\n{steps:#?}");
        let fractured =
            found.anomalies.iter().any(|found| found.anomaly.name() == "fractured-read");
        *counts.entry((verdict == Verdict::Invalid, fractured)).or_insert(0) += 1;
    }
    println!("{counts:?}");
    assert!(counts.get(&(true, true)).is_some_and(|count| *count > cases / 100), "{counts:?}");
}

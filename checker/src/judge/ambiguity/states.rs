//! A register, text or counter whose updates return its state.
//!
//! All values are compared as words, because a server may return `"5"` for 5.

use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::json;

use super::{Case, WEAKENED_TIME_MAX};
use crate::history::{History, Operation, Outcome, ValueId};
use crate::linearizability::{Limits, check_custom};
use crate::models::Model;
use crate::specification::{Call, ObjectConsistency, Specification};
use crate::verdict::Verdict;

/// What a response may say about the state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reading {
    Before,
    After,
    LengthAfter,
}

impl Reading {
    pub(super) fn all(model: Model) -> impl Iterator<Item = Self> {
        [Self::Before, Self::After]
            .into_iter()
            .chain((model == Model::Kv).then_some(Self::LengthAfter))
    }
}

/// A history in one reading.
pub(super) struct Object<'a> {
    history: &'a History,
    initial: &'static str,
    steps: Vec<Step>,
}

struct Step {
    /// `read`, `write`, `append`, `add`, or `never` if it cannot have happened.
    f: &'static str,
    argument: String,
    /// The state that it found.
    before: Option<String>,
    has_response: bool,
}

impl<'a> Object<'a> {
    /// `history` is prepared for its model, so it may begin with the writes of initial values.
    pub(super) fn new(
        case: &Case<'_>,
        history: &'a History,
        responses: &FxHashMap<usize, ValueId>,
        reading: Reading,
    ) -> Self {
        let is_length = reading == Reading::LengthAfter;
        let initial = if is_length || case.model == Model::Counter { "0" } else { "" };
        let words = |value| match value {
            ValueId::NIL => initial.to_string(),
            _ => history.values().words(value),
        };
        let state = |it| {
            if is_length && it != ValueId::NIL { words(it).len().to_string() } else { words(it) }
        };
        let initial_writes = history.operations().len() - case.history.operations().len();
        let steps = history.views().enumerate().map(|(place, view)| {
            let value = view.operation().value;
            let (old, new) = history.values().pair(value).unwrap_or_default();
            let (f, argument, before) = match view.f() {
                _ if view.outcome() == Outcome::Fail => ("never", String::new(), None),
                "read" | "get" => ("read", String::new(), Some(state(value))),
                "cas" => ("write", state(new), Some(state(old))),
                "append" if !is_length => ("append", state(value), None),
                "append" | "add" => ("add", state(value), None),
                _ => ("write", state(value), None),
            };
            let step = Step { f, argument, before, has_response: false };
            match place.checked_sub(initial_writes).and_then(|at| responses.get(&at)) {
                Some(response) => step.with_response(words(*response), reading),
                None => step,
            }
        });
        Self { history, initial, steps: steps.collect() }
    }

    /// Lists the keys whose responses never show the initial state. Their sums may be versions.
    pub(super) fn shifted_keys(case: &Case<'_>, all: &[Self]) -> FxHashSet<ValueId> {
        let responses = || all.iter().flat_map(|it| it.responses().map(move |step| (it, step)));
        let mut keys: FxHashSet<_> = responses().map(|(_, (key, _))| key).collect();
        for (object, (key, step)) in responses() {
            if step.before.as_deref() == Some(object.initial)
                || !case.settings.options.initial.is_empty()
            {
                keys.remove(&key);
            }
        }
        keys
    }

    /// Whether nearly all responses show a state that another update left, and most reads do too.
    pub(super) fn has_chains(&self) -> bool {
        let all = || self.history.operations().iter().zip(&self.steps);
        let mut left = FxHashMap::default();
        for (operation, step) in all().filter(|it| it.1.f != "read") {
            let after = apply(step.before.as_deref(), step.f, &step.argument);
            after.map(|state| left.entry((operation.key, state)).or_insert(operation.invoked));
        }
        let (mut links, mut begins) = (0, false);
        for (operation, step) in all().filter(|it| it.1.has_response) {
            let found = step.before.clone().and_then(|state| left.get(&(operation.key, state)));
            // Revisions often run through the same numbers as the values, but ahead of them.
            let is_earlier = |invoked: &u32| *invoked < operation.completed || step.f != "write";
            links += usize::from(found.is_some_and(is_earlier));
            begins |= step.before.as_deref() == Some(self.initial);
        }
        let keys = self.responses().map(|it| it.0).collect::<FxHashSet<_>>().len();
        // One wrong response breaks two links, and an update without an outcome one.
        let is_open = |it: &Operation| !matches!(it.outcome, Outcome::Ok | Outcome::Fail);
        let open = all().filter(|it| matches!(it.1.f, "add" | "append") && is_open(it.0));
        let gaps = 2 + keys + open.count();
        let reads =
            all().filter(|(operation, step)| step.f == "read" && operation.outcome == Outcome::Ok);
        let reads =
            reads.filter_map(|(operation, step)| Some((operation.key, step.before.clone()?)));
        let reads: FxHashSet<_> = reads.filter(|it| it.1 != self.initial).collect();
        let known = reads.iter().filter(|it| left.contains_key(it)).count();
        (links > 0 || begins && self.responses().count() == keys + 1)
            && 10 * (links + gaps) >= 9 * self.responses().count()
            && 4 * (known + gaps - keys) >= 3 * reads.len()
    }

    /// A shifted sum may begin anywhere, and its reads are ignored.
    pub(super) fn is_linearizable(&self, case: &Case<'_>, shifted: &FxHashSet<ValueId>) -> bool {
        let (mut history, mut steps) = (self.history.clone(), self.steps.iter());
        let changed = history.change_operations(|values, operation| {
            let step = steps.next()?;
            let is_shifted = self.initial == "0" && shifted.contains(&operation.key);
            let is_ignored = is_shifted && step.f == "read";
            let before = step.before.as_ref().filter(|_| !is_ignored);
            let initial = (!is_shifted).then_some(self.initial);
            Some((step.f, values.of(&json!([step.argument, before, initial]))))
        });
        let limits =
            Limits { time: case.time_left().min(WEAKENED_TIME_MAX), ..case.settings.limits };
        let check =
            || check_custom(&history, &Words, ObjectConsistency::Linearizable, &limits, false);
        changed.is_err() || check().0.verdict == Verdict::Valid
    }

    fn responses(&self) -> impl Iterator<Item = (ValueId, &Step)> {
        let keys = self.history.operations().iter().map(|it| it.key);
        keys.zip(&self.steps).filter(|it| it.1.has_response)
    }
}

impl Step {
    fn with_response(self, response: String, reading: Reading) -> Self {
        let before = match (reading, self.f) {
            (Reading::Before, "add") => add(&response, "0", 1),
            (Reading::Before, _) => Some(response),
            (_, "add") => add(&response, &self.argument, -1),
            (_, "append") => response.strip_suffix(&self.argument).map(String::from),
            _ => None,
        };
        Self {
            f: if before.is_some() { self.f } else { "never" },
            before,
            has_response: true,
            ..self
        }
    }
}

/// Returns the state after an update, if it is known.
fn apply(state: Option<&str>, f: &str, argument: &str) -> Option<String> {
    match f {
        "write" => Some(argument.into()),
        "append" => Some([state?, argument].concat()),
        "add" => add(state?, argument, 1),
        _ => None,
    }
}

fn add(sum: &str, amount: &str, sign: i64) -> Option<String> {
    let number = |text: &str| text.strip_suffix(".0").unwrap_or(text).parse::<i64>().ok();
    Some(number(sum)?.checked_add(number(amount)?.checked_mul(sign)?)?.to_string())
}

/// Takes the arguments `[argument, state before, initial state]`. Null is a state that is unknown.
struct Words;

impl Specification for Words {
    /// None before the first update.
    type State = Option<String>;

    fn initial(&self) -> Self::State {
        None
    }

    fn step(&self, state: &Self::State, call: &Call<'_>) -> Vec<Self::State> {
        let [argument, before, initial] = [0, 1, 2].map(|place| call.argument[place].as_str());
        let known = state.as_deref().or(initial);
        match call.f {
            "never" => vec![],
            _ if before.zip(known).is_some_and(|(found, known)| found != known) => vec![],
            "read" => vec![state.clone()],
            f => vec![apply(before.or(known), f, argument.unwrap_or_default())],
        }
    }

    fn is_reader(&self, f: &str) -> bool {
        f == "read"
    }

    fn bytes(&self, state: &Self::State) -> usize {
        size_of::<Self::State>() + state.as_ref().map_or(0, String::len)
    }
}

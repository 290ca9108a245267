//! Checks a register, string or counter on the assumption that its updates return its state.
//!
//! States form chains: each update finds what another one left. Revisions and request ids do not.
//! Increments that return 6, 7, 7 form a chain, so these are states. They are not linearizable,
//! because two increments found 6.
//!
//! All values are compared as strings, because a server may return `"5"` for 5.

use checker_algorithms::linearizability::check_custom;
use checker_base::history::{History, Operation, Outcome, ValueId};
use checker_base::models::Model;
use checker_base::specification::{Call, ObjectConsistency, Specification};
use checker_base::verdict::Verdict;
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::json;

use super::{Case, WEAKENED_TIME_MAX};
use crate::prepare;

/// In a chain, nearly all responses show a state that an update left.
const LINKED_RESPONSES_PERCENT_MIN: usize = 90;
/// Most of the distinct results of reads are such states too.
const LINKED_READS_PERCENT_MIN: usize = 75;
/// One wrong response breaks the links to the update before it and to the one after it.
const GAPS_OF_WRONG_RESPONSE: usize = 2;

/// The responses of all successful calls of one update, by their places. Nil stands for the
/// initial state.
pub(super) type Responses = FxHashMap<usize, ValueId>;

/// Whether the responses form chains in some reading, and no such reading is shown to be
/// linearizable. A search that reaches a limit shows nothing, so the user is asked for a map.
pub(super) fn contradict(case: &Case<'_>, responses: &Responses) -> bool {
    let Ok(history) = prepare::for_model(case.history, case.model, &case.settings.options) else {
        return false;
    };
    let mut objects = vec![
        Object::new(case, &history, responses, Reading::Before),
        Object::new(case, &history, responses, Reading::After),
    ];
    if case.model == Model::Kv {
        objects.push(Object::new(case, &history, responses, Reading::LengthAfter));
    }

    // The start of a key is unknown, unless the user gives it or a response shows the initial
    // state.
    let mut unknown_starts = FxHashSet::default();
    if case.settings.options.initial.is_empty() {
        unknown_starts.extend(objects.iter().flat_map(Object::keys));
    }
    for key in objects.iter().flat_map(Object::keys_seen_in_initial_state) {
        unknown_starts.remove(&key);
    }

    objects.retain(Object::has_chains);
    !objects.is_empty() && !objects.iter().any(|it| it.is_linearizable(case, &unknown_starts))
}

/// What a response may say about the state.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reading {
    /// The state before the update, as `GETSET` returns it.
    Before,
    /// The state after the update, as `INCR` returns it.
    After,
    /// The length of the new string, as `APPEND` returns it. The object then counts bytes.
    LengthAfter,
}

/// A history in one reading.
struct Object<'a> {
    history: &'a History,
    /// The initial state, which is `"0"` for a sum and otherwise empty.
    initial: &'static str,
    /// One step for each operation of the history.
    steps: Vec<Step<'a>>,
}

/// An operation with what it reveals about the state.
struct Step<'a> {
    operation: &'a Operation,
    /// `read`, `write`, `append`, `add`, or `never` if it cannot have happened.
    f: &'static str,
    argument: String,
    /// The state that it found, if that is known.
    before: Option<String>,
    /// Whether it is one of the updates whose responses are examined.
    has_response: bool,
}

impl<'a> Object<'a> {
    /// `history` is prepared for its model, so it may begin with the writes of initial values.
    fn new(case: &Case<'_>, history: &'a History, responses: &Responses, reading: Reading) -> Self {
        let is_length = reading == Reading::LengthAfter;
        let initial = if is_length || case.model == Model::Counter { "0" } else { "" };
        let text =
            |it| if it == ValueId::NIL { initial.into() } else { history.values().words(it) };
        let state = |value| {
            if is_length && value != ValueId::NIL {
                text(value).len().to_string()
            } else {
                text(value)
            }
        };

        let mut steps = Vec::new();
        for (view, operation) in history.views().zip(history.operations()) {
            let (old, new) = history.values().pair(operation.value).unwrap_or_default();
            let (f, argument, before) = match view.f() {
                _ if operation.outcome == Outcome::Fail => ("never", String::new(), None),
                "read" | "get" => ("read", String::new(), Some(state(operation.value))),
                "cas" => ("write", state(new), Some(state(old))),
                "append" if !is_length => ("append", state(operation.value), None),
                "append" | "add" => ("add", state(operation.value), None),
                _ => ("write", state(operation.value), None),
            };
            steps.push(Step { operation, f, argument, before, has_response: false });
        }

        // Preparing a history only adds the writes of initial values, at its beginning.
        let initial_writes = steps.len() - case.history.operations().len();
        for (place, response) in responses {
            steps[initial_writes + place].set_response(text(*response), reading);
        }
        Self { history, initial, steps }
    }

    /// Whether the responses behave like states. A *link* is a response that shows a state which an
    /// update left. Some links may be missing, because the aim is to find wrong responses.
    fn has_chains(&self) -> bool {
        let left = self.states_left();
        let responses = self.responses().count();
        let links = self.responses().filter(|step| step.is_link(&left)).count();
        let keys = self.keys().len();
        // The first update of a key has nothing to link to. If there is just one more, the only
        // link may be the broken one, as when `put a` returns null and `put b` returns `q`.
        let shows_start = self.keys_seen_in_initial_state().next().is_some();
        let may_lack_links = shows_start && responses == keys + 1;
        if links == 0 && !may_lack_links {
            return false;
        }

        // An add or append without an outcome may leave a state that cannot be computed.
        let relative = self.steps.iter().filter(|step| matches!(step.f, "add" | "append"));
        let open =
            relative.filter(|it| !matches!(it.operation.outcome, Outcome::Ok | Outcome::Fail));
        let gaps = GAPS_OF_WRONG_RESPONSE + open.count();
        let read = self.states_read();
        let linked_reads = read.iter().filter(|state| left.contains_key(state)).count();
        let are_responses_linked =
            100 * (links + keys + gaps) >= LINKED_RESPONSES_PERCENT_MIN * responses;
        let are_reads_linked = 100 * (linked_reads + gaps) >= LINKED_READS_PERCENT_MIN * read.len();
        are_responses_linked && are_reads_linked
    }

    /// Maps each key and state to the invocation of the first update that left it.
    fn states_left(&self) -> FxHashMap<(ValueId, String), u32> {
        let mut left = FxHashMap::default();
        for step in &self.steps {
            if let Some(after) = apply(step.before.as_deref(), step.f, &step.argument) {
                left.entry((step.operation.key, after)).or_insert(step.operation.invoked);
            }
        }
        left
    }

    /// Returns the keys and states that reads found, except the initial state, which needs no
    /// update.
    fn states_read(&self) -> FxHashSet<(ValueId, String)> {
        let successes = self.steps.iter().filter(|step| step.operation.outcome == Outcome::Ok);
        let found = successes.filter(|step| step.f == "read").filter_map(Step::found);
        found.filter(|(_, state)| state != self.initial).collect()
    }

    /// Returns the keys that have responses.
    fn keys(&self) -> FxHashSet<ValueId> {
        self.responses().map(|step| step.operation.key).collect()
    }

    fn keys_seen_in_initial_state(&self) -> impl Iterator<Item = ValueId> {
        let first = self.responses().filter(|step| step.before.as_deref() == Some(self.initial));
        first.map(|step| step.operation.key)
    }

    /// Whether a search finds an order of the steps before it reaches a limit.
    fn is_linearizable(&self, case: &Case<'_>, unknown_starts: &FxHashSet<ValueId>) -> bool {
        let mut history = self.history.clone();
        let mut steps = self.steps.iter();
        let changed = history.change_operations(|values, operation| {
            let step = steps.next()?;
            // Sums such as 6, 7, 8 may be versions. They may begin anywhere, and differ from reads.
            let may_be_version = self.initial == "0" && unknown_starts.contains(&operation.key);
            let arguments = match step.f {
                "read" if may_be_version => json!([step.argument, null, null]),
                _ if may_be_version => json!([step.argument, step.before, null]),
                _ => json!([step.argument, step.before, self.initial]),
            };
            Some((step.f, values.of(&arguments)))
        });
        // A history with too many functions cannot be converted, so it shows no contradiction.
        let Ok(()) = changed else { return true };
        let time = case.time_left().min(WEAKENED_TIME_MAX);
        let limits = case.settings.limits.with_time(time);
        let (report, _) =
            check_custom(&history, &Steps, ObjectConsistency::Linearizable, &limits, false);
        report.verdict == Verdict::Valid
    }

    fn responses(&self) -> impl Iterator<Item = &Step<'a>> {
        self.steps.iter().filter(|step| step.has_response)
    }
}

impl Step<'_> {
    /// Derives the state that an update found. If `add 2` returns the new state 7, it found 5.
    fn set_response(&mut self, response: String, reading: Reading) {
        self.has_response = true;
        self.before = match (reading, self.f) {
            // Adding 0 turns `5.0` into `5`, and rejects anything but a number.
            (Reading::Before, "add") => add(&response, "0", 1),
            (Reading::Before, _) => Some(response),
            (_, "add") => add(&response, &self.argument, -1),
            (_, "append") => response.strip_suffix(&self.argument).map(String::from),
            // The state after a write says nothing about the one before, so it forms no chain.
            _ => None,
        };
        if self.before.is_none() {
            self.f = "never";
        }
    }

    /// Returns its key with the state that it found.
    fn found(&self) -> Option<(ValueId, String)> {
        Some((self.operation.key, self.before.clone()?))
    }

    /// Whether it found one of the states that updates left.
    fn is_link(&self, left: &FxHashMap<(ValueId, String), u32>) -> bool {
        let Some(invoked) = self.found().and_then(|state| left.get(&state)) else { return false };
        // Revisions often run ahead of the values: puts of 1, 2, 3 return 2, 3, 4. So a write
        // cannot link to an update that began after it had ended.
        self.f != "write" || *invoked < self.operation.completed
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

/// Returns `sum + factor * amount`, if both strings are integers and nothing overflows.
fn add(sum: &str, amount: &str, factor: i64) -> Option<String> {
    let number = |text: &str| text.strip_suffix(".0").unwrap_or(text).parse::<i64>().ok();
    let before = number(sum)?;
    let change = number(amount)?.checked_mul(factor)?;
    Some(before.checked_add(change)?.to_string())
}

/// The sequential specification of steps.
///
/// Takes the arguments `[argument, state before, initial state]`. Null is a state that is unknown.
struct Steps;

impl Specification for Steps {
    /// None while the state is unknown.
    type State = Option<String>;

    fn initial(&self) -> Self::State {
        None
    }

    fn step(&self, state: &Self::State, call: &Call<'_>) -> Vec<Self::State> {
        let argument = call.argument[0].as_str();
        let before = call.argument[1].as_str();
        let initial = call.argument[2].as_str();
        let known = state.as_deref().or(initial);
        let found_another_state = before.zip(known).is_some_and(|(found, known)| found != known);
        if found_another_state {
            return vec![];
        }
        match call.f {
            "never" => vec![],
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

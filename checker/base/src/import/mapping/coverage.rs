//! Finds the operations whose outcome a map leaves open.
//!
//! With `info: status == 'timeout'`, every other status is a success. That is what the user meant
//! if the only other one is `stored`. If some puts are `stored` and some `refused`, it may not be.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::notes::{self, LOOSELY_TESTED, MISTYPED, UNNAMED, UNSURE_MISMATCH};
use crate::escape::{describe_value, name};
use crate::history::{EventType, History, Outcome, Shape, ValueId};
use crate::import::interpretation::column::is_read;
use crate::import::interpretation::status;
use crate::import::interpretation::wrapper::is_empty;

/// How many values a message shows.
const SHOWN_MAX: usize = 8;

/// Operations that may have ended otherwise than the map says.
pub struct Uncovered {
    /// The positions of the operations in the history.
    pub places: Vec<usize>,
    /// What is open and what to do, as a noun phrase.
    pub cause: String,
}

/// For one field: the positions of the operations, by their function and then by its value.
type Statuses = BTreeMap<u8, BTreeMap<ValueId, Vec<usize>>>;

/// Lists the gaps of a map. The file is refused if its verdict depends on one.
pub fn uncovered(history: &History) -> Vec<Uncovered> {
    gaps(history, OnlyStatus::IsSuccess)
}

/// What to think of a status without a rule if its function has no other. It is most likely the
/// success, so it deserves a warning and no refusal.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OnlyStatus {
    IsSuccess,
    IsOpen,
}

/// Lists the mistyped statuses, those without a rule, and the doubtful mismatches, in this order.
fn gaps(history: &History, only: OnlyStatus) -> Vec<Uncovered> {
    let mut all = Vec::new();
    for (field, statuses) in by_field(history, MISTYPED) {
        let advice = "the map has it in another type or case";
        all.extend(describe(history, field, statuses, advice));
    }
    for kind in [UNNAMED, LOOSELY_TESTED] {
        for (field, mut statuses) in by_field(history, kind) {
            // Either the map or the values show that a field is a status.
            let is_status = kind == UNNAMED || are_statuses(history, &statuses);
            if is_status {
                remove_successes(history, &mut statuses, only);
            } else {
                keep_omitted_measurements(&mut statuses);
            }
            let advice = "add it to `fail`, `mismatch` or `info`, or list all successes in `ok`";
            all.extend(describe(history, field, statuses, advice));
        }
    }
    all.extend(unsure_mismatches(history));
    all
}

/// Returns the warning about all gaps of a map.
pub(super) fn warning(history: &History) -> Option<String> {
    let causes = Vec::from_iter(gaps(history, OnlyStatus::IsOpen).into_iter().map(|it| it.cause));
    if causes.is_empty() {
        return None;
    }
    Some(format!("the map leaves open {}", causes.join("; and ")))
}

/// Groups the notes of one kind by the field that they are about.
fn by_field(history: &History, kind: &str) -> BTreeMap<ValueId, Statuses> {
    let mut fields = BTreeMap::<_, Statuses>::new();
    for (place, field, value) in notes::entries(history, kind) {
        let statuses = fields.entry(field).or_default();
        let own = statuses.entry(history.operations()[place].function).or_default();
        own.entry(value).or_default().push(place);
    }
    fields
}

/// Whether the values include a documented success, and no number that is not a status.
fn are_statuses(history: &History, statuses: &Statuses) -> bool {
    let all = || statuses.values().flat_map(BTreeMap::keys).map(|it| history.values().json(*it));
    let is_measurement = |value: Value| value.is_number() && status::outcome(&value).is_none();
    // 1 is a documented success, but it is as likely a count.
    let is_clear_success =
        |value: Value| value != 1 && status::outcome(&value) == Some(EventType::Ok);
    !all().any(is_measurement) && all().any(is_clear_success)
}

/// Keeps the operations that lack a measurement which others of their function have. `rows == 0`
/// covers every count, except a 0 that the recorder has omitted.
fn keep_omitted_measurements(statuses: &mut Statuses) {
    statuses.retain(|_, own| own.len() > 1);
    statuses.values_mut().for_each(|own| own.retain(|value, _| *value == ValueId::NIL));
}

/// Removes the statuses that stand for success, because they need no rule.
fn remove_successes(history: &History, statuses: &mut Statuses, only: OnlyStatus) {
    let values = history.values();
    let successes = evident_successes(history, statuses);
    let has_common_success = successes.iter().any(|it| is_common_success(history, statuses, *it));
    // Each function may have its own word: `stored` for puts, `value` for gets. But if gets say
    // `ok`, puts that all say `refused` have hardly succeeded.
    let trusts_only_status = only == OnlyStatus::IsSuccess && !has_common_success;
    for own in statuses.values_mut() {
        let states_success = own.keys().any(|it| successes.contains(it) && !is_empty(values, *it));
        let is_only_candidate = trusts_only_status && own.len() == 1;
        let is_success = |value: &ValueId| {
            if is_empty(values, *value) {
                // An absent `error` is a success, but an absent `swapped` beside `true` is none.
                !states_success
            } else {
                successes.contains(value) || is_only_candidate
            }
        };
        own.retain(|value, _| !is_success(value));
    }
}

/// Lists the documented successes, and the statuses of reads that returned a value.
fn evident_successes(history: &History, statuses: &Statuses) -> BTreeSet<ValueId> {
    let values = history.values();
    let reads = reads_with_a_value(history);
    let is_success = |value: ValueId, places: &[usize]| {
        // 0 is documented as a failure, but as an exit code it is the success.
        let may_be_exit_code = values.as_integer(value) == Some(0);
        match status::outcome(&values.json(value)) {
            // The documented meaning comes first, because the body of a 503 is no value.
            Some(outcome) if !may_be_exit_code => outcome == EventType::Ok,
            _ => value != ValueId::NIL && places.iter().any(|place| reads[*place]),
        }
    };
    let all = statuses.values().flatten();
    all.filter(|(value, places)| is_success(**value, places)).map(|(value, _)| *value).collect()
}

/// Whether every function can be expected to report its success with this status.
fn is_common_success(history: &History, statuses: &Statuses, success: ValueId) -> bool {
    let is_documented = status::outcome(&history.values().json(success)).is_some();
    let functions = statuses.values().filter(|own| own.contains_key(&success));
    is_documented || functions.count() > 1
}

/// Says for each operation whether it is a read that returned a value, and so was served.
pub(super) fn reads_with_a_value(history: &History) -> Vec<bool> {
    let values = history.values();
    let reads = history.by_function(false, |f| is_read(&f.to_lowercase()));
    // A recorder may write one of these for a read that failed.
    let is_placeholder = |value| {
        is_empty(values, value)
            || matches!(values.shape(value), Shape::Integer(-1) | Shape::List([]))
    };
    let mut has_value = Vec::with_capacity(history.operations().len());
    for operation in history.operations() {
        let is_ok_read = reads[operation.function as usize] && operation.outcome == Outcome::Ok;
        has_value.push(is_ok_read && !is_placeholder(operation.value));
    }
    has_value
}

/// Describes the statuses of a field that no rule covers; nothing if there are none.
fn describe(
    history: &History,
    field: ValueId,
    statuses: Statuses,
    advice: &str,
) -> Option<Uncovered> {
    let distinct = BTreeSet::from_iter(statuses.values().flat_map(BTreeMap::keys).copied());
    let shown = distinct.into_iter().take(SHOWN_MAX).map(|value| match value {
        ValueId::NIL => "absent".into(),
        _ => describe_value(&history.values().json(value)),
    });
    let shown = Vec::from_iter(shown).join(" or ");

    let mut places =
        Vec::from_iter(statuses.into_values().flat_map(BTreeMap::into_values).flatten());
    places.sort_unstable();
    let field = name(&history.values().words(field));
    let f = name(history.view(*places.first()?).f());
    let cause =
        format!("the outcome of a {f} whose `{field}` is {shown}, which no rule covers: {advice}");
    Some(Uncovered { places, cause })
}

/// Finds the mismatches that may be failed requests.
fn unsure_mismatches(history: &History) -> Option<Uncovered> {
    if !history.origin.is_mapped {
        return None;
    }
    let note = history.values().known_text(UNSURE_MISMATCH.as_bytes())?;
    let noted = history.field_entries().filter(|(_, field, _)| *field == note);
    let places = noted.map(|(place, _, _)| place).collect();
    let cause = "whether a failed request is a `mismatch`, which holds for any empty response: \
                 make `mismatch` test the status too";
    Some(Uncovered { places, cause: cause.into() })
}

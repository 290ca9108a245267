//! Ignored fields that may be the key, or a part of it. After `write 1` and `write 2`, `read 1` is
//! stale, unless a column such as `path` says that the second write went to another object.

use checker_base::history::{History, Row, Shape, ValueId};
use checker_base::import::Part;
use checker_base::import::wrapper::is_key;
use checker_base::verdict::Verdict;
use rustc_hash::{FxHashMap, FxHashSet};

use super::{Case, Kind};

/// So many requests may all have different keys by chance.
const DISTINCT_BY_CHANCE_MAX: usize = 3;

/// Finds a part that reverses the verdict if it is the key.
pub(super) fn decisive(case: &Case<'_>, history: &History, parts: &[Part]) -> Option<String> {
    let mut candidates = parts.iter().filter(|part| may_be_key(case, part));
    let Part { name, .. } = candidates
        .find(|part| with_key(case, history, part).is_some_and(|it| case.is_reversed(&it)))?;
    let flags = format!(" (--field key={name} or --field node={name})");
    let flags = if history.origin.is_mapped { "" } else { &flags };
    Some(format!(
        "the verdict depends on whether the ignored `{name}` is the `key`, a part of it or a \
         label{flags}"
    ))
}

/// Finds a key inside the argument of every operation, where it was read as a part of the value.
pub(super) fn in_arguments(case: &Case<'_>) -> Option<String> {
    let rows = case.rows?;
    if !case.returns_written() {
        return None;
    }
    let values = case.values();
    let fields = |row: &Row| match values.shape(row.input) {
        Shape::Map(entries) if row.operation.key == ValueId::NIL => Some(entries.iter()),
        _ => None,
    };

    // A field is `[name, value]`. Take the name from the first row. Every row must have it.
    let mut first_fields = fields(rows.all.first()?)?;
    let key_field = first_fields.find(|field| is_key(&values.words(field[0])))?;
    let name = key_field[0];
    let mut keys = FxHashSet::default();
    for row in &rows.all {
        let field = fields(row)?.find(|field| field[0] == name)?;
        keys.insert(field[1]);
    }

    // Even a single key causes a violation if writes have it in their values and reads do not.
    let is_read_back = case.successes(Kind::Read).any(|op| case.written.contains(&op.value));
    let may_cause_violation = case.verdict == Verdict::Invalid && !is_read_back;
    if keys.len() <= 1 && !may_cause_violation {
        return None;
    }
    let name = values.words(name);
    Some(format!("`{name}` in each argument may be the `key`, not a part of the value"))
}

fn may_be_key(case: &Case<'_>, part: &Part) -> bool {
    if is_argument(case, part) {
        return true;
    }
    // Several objects would hardly pass as one, while any label breaks a single object.
    if case.verdict == Verdict::Valid {
        return false;
    }
    // A client cannot address a read by something that it learns from the response.
    if part.is_response || is_size(case, part) {
        return false;
    }
    if part.is_location() {
        return !has_keys(case.history) && is_read_where_updated(case, part);
    }
    !part.is_metadata()
}

/// Whether it is inside the request, or a documented `key` that a map has left out.
fn is_argument(case: &Case<'_>, part: &Part) -> bool {
    if case.rows.is_some_and(|rows| rows.layout.input_fields.contains(&part.name)) {
        return true;
    }
    case.history.origin.is_mapped && part.name.rsplit('.').next().is_some_and(is_key)
}

fn has_keys(history: &History) -> bool {
    history.operations().iter().any(|operation| operation.key != ValueId::NIL)
}

/// Whether each of its values has both reads and updates, as a key would.
fn is_read_where_updated(case: &Case<'_>, part: &Part) -> bool {
    let of_reads = case.entries(part).filter(|(op, _)| op.kind == Kind::Read).map(|(_, it)| it);
    let of_updates = case.entries(part).filter(|(op, _)| op.kind != Kind::Read).map(|(_, it)| it);
    FxHashSet::from_iter(of_reads) == FxHashSet::from_iter(of_updates)
}

/// Whether it is the length of the value, plus a constant overhead for each function.
fn is_size(case: &Case<'_>, part: &Part) -> bool {
    let values = case.values();
    let mut overheads = FxHashMap::default();
    for (op, size) in case.entries(part).filter(|(op, _)| op.is_ok && op.name != "cas") {
        let Some(size) = values.as_integer(size) else { return false };
        let length = if op.value == ValueId::NIL { 0 } else { values.words(op.value).len() };
        let overhead = size.saturating_sub(length as i64);
        let first_overhead = *overheads.entry(op.name).or_insert(overhead);
        if overhead < 0 || overhead != first_overhead {
            return false;
        }
    }
    !overheads.is_empty()
}

/// Returns the history with a part added to its keys, if the values of the part can be keys.
fn with_key(case: &Case<'_>, history: &History, part: &Part) -> Option<History> {
    let keys = part.by_place();
    let distinct: FxHashSet<_> = keys.values().copied().collect();
    let divides_history = keys.len() == history.operations().len() && distinct.len() > 1;
    // Identifiers of requests are all distinct.
    let may_be_chance = keys.len() <= DISTINCT_BY_CHANCE_MAX && is_argument(case, part);
    let is_identifier = distinct.len() == keys.len() && !may_be_chance;
    // Nearly any field would break a valid history, so there a key of the file is taken as whole.
    let has_whole_keys = case.verdict != Verdict::Invalid && has_keys(history);
    let is_name = |key| matches!(history.values().shape(key), Shape::Text(_) | Shape::Integer(_));
    let may_be_keys = divides_history && !is_identifier && !has_whole_keys;
    if !may_be_keys || !distinct.into_iter().all(is_name) {
        return None;
    }

    let mut other = history.clone();
    for (place, key) in keys {
        let both = format!("{} {}", history.operations()[place].key.number(), key.number());
        let both = other.values_mut().text(&both);
        other.replace_values(place, both, history.recorded()[place]);
    }
    Some(other)
}

//! The fields of a file that vary, and that its map does not use.

use rustc_hash::FxHashSet;

use super::coverage::reads_with_a_value;
use super::notes::{self, UNUSED, USED_ELSEWHERE};
use crate::history::{History, ValueId};
use crate::import::interpretation::fields::Role;
use crate::import::interpretation::parts::{Part, Parts};
use crate::import::interpretation::wrapper::{is_empty, is_output};

/// Whether some operation has a field that the map does not use for it.
pub fn has_unused_fields(history: &History) -> bool {
    notes::entries(history, UNUSED).chain(notes::entries(history, USED_ELSEWHERE)).next().is_some()
}

/// Lists the unused fields that may bear on the verdict.
pub fn unused_fields(history: &History) -> Vec<Part> {
    let mut fields = varying(history, UNUSED);
    // Without a map they would not be taken for a key or an outcome either.
    fields.retain(|field| !matches!(Role::of(&field.name), Some(Role::Client | Role::Node)));
    fields.iter_mut().for_each(|field| add_omitted(history, field));

    let function = |place: usize| history.operations()[place].function;
    for mut field in varying(history, USED_ELSEWHERE) {
        // Go writes every field of a struct, so a put has the `swapped: false` of a cas.
        let set = field.entries.iter().filter(|(_, value)| !is_empty(history.values(), *value));
        let functions: FxHashSet<_> = set.map(|(place, _)| function(*place)).collect();
        field.entries.retain(|(place, _)| functions.contains(&function(*place)));
        if !field.entries.is_empty() {
            fields.push(field);
        }
    }
    fields
}

/// Finds a map that takes the wrong field for the results of reads, such as their status: they
/// were never written, but the reads have written values in the field of a write's argument.
pub fn unused_results(history: &History) -> Option<String> {
    let mut fields = notes::entries(history, USED_ELSEWHERE).peekable();
    fields.peek()?; // Without such fields, there is no need to collect the written values.
    let written: FxHashSet<_> = history.recorded().iter().map(|it| it.argument).collect();
    let is_written = |value| !is_empty(history.values(), value) && written.contains(&value);
    let reads = reads_with_a_value(history);
    let mut operations = history.operations().iter().zip(&reads);
    // One such read shows that `result` is the right field, so the violation stands.
    let has_written_result = operations.any(|(it, is_read)| *is_read && is_written(it.value));
    if has_written_result {
        return None;
    }
    let (_, field, _) = fields.find(|(place, _, value)| reads[*place] && is_written(*value))?;
    let field = history.values().words(field);
    Some(format!("no `result` of a read was ever written, but its unused `{field}` was"))
}

/// Returns the warning about the fields that vary and are not used.
pub(super) fn warning(history: &History) -> Option<String> {
    let names = Vec::from_iter(varying(history, UNUSED).into_iter().map(|it| it.name)).join(", ");
    if names.is_empty() {
        return None;
    }
    Some(format!(
        "the map leaves out fields that vary; if they do not matter, add `ignore: [{names}]`"
    ))
}

/// Lists the noted fields that differ between operations. A constant one cannot distinguish keys or
/// outcomes.
fn varying(history: &History, kind: &str) -> Vec<Part> {
    let mut parts = Parts::default();
    for (place, name, value) in notes::entries(history, kind) {
        parts.add(history.values(), &[name], place, value);
    }

    // `ignore: [meta]` covers `meta.region`, but not `metadata`.
    let is_ignored = |Part { name, .. }: &Part| {
        history.origin.ignored.iter().any(|it| format!("{name}.").starts_with(&format!("{it}.")))
    };
    let varies = |Part { entries, .. }: &Part| {
        let is_sometimes_absent = entries.len() < history.operations().len();
        let Some((_, first)) = entries.first() else { return is_sometimes_absent };
        is_sometimes_absent || entries.iter().any(|(_, value)| value != first)
    };
    let fields =
        parts.finish(history.values(), "").into_iter().filter(|it| varies(it) && !is_ignored(it));
    fields.map(|field| Part { is_response: is_output(&field.name), ..field }).collect()
}

/// Adds the values `false` that a recorder omitted. If every read that returned a value has
/// `done: true`, a missing `done` is such a `false`.
fn add_omitted(history: &History, field: &mut Part) {
    // A recorder that omits `false` writes nothing but `true`.
    let is_always_true = field.entries.iter().all(|(_, value)| *value == ValueId::TRUE);
    if !is_always_true {
        return;
    }

    let function = |place: &usize| history.operations()[*place].function;
    let present: FxHashSet<_> = field.entries.iter().map(|(place, _)| *place).collect();
    let functions: FxHashSet<_> = present.iter().map(function).collect();
    let reads = reads_with_a_value(history);
    let absent = (0..reads.len()).filter(|place| !present.contains(place));
    let marks_served_reads = reads.contains(&true) && !absent.clone().any(|place| reads[place]);
    if marks_served_reads {
        // A function that never has the flag does not report its outcome with it.
        let omitted = absent.filter(|place| functions.contains(&function(place)));
        field.entries.extend(omitted.map(|place| (place, ValueId::FALSE)));
    }
}

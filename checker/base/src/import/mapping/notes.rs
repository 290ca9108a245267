//! Keeps what a map has not interpreted in a record, as hidden fields of its operation. `unused.rs`
//! and `coverage.rs` read these notes once the whole history is known.

use super::evaluate::{Record, intern, is_true, unquoted};
use crate::history::read::options::rules::{Comparison, Key, Mapping, Rules};
use crate::history::read::syntax::line::ChunkTables;
use crate::history::{History, Shape, ValueId};

/// The fields that no rule reads.
pub(super) const UNUSED: &str = "unmapped";
/// The fields that only the rules of other operations read.
pub(super) const USED_ELSEWHERE: &str = "mapped_elsewhere";
/// The fields that a condition tests, where it names another value.
pub(super) const UNNAMED: &str = "unmapped_values";
/// The tested fields that need not be statuses: `revision == 0`, `latency > 1000`.
pub(super) const LOOSELY_TESTED: &str = "unmapped_measurements";
/// The tested fields whose value the map names in another type or case: `'503'` for 503.
pub(super) const MISTYPED: &str = "mistyped_values";
/// Marks a `mismatch` that may be a failed request.
pub(super) const UNSURE_MISMATCH: &str = "unsure_mismatch";

/// The names of all notes.
pub(super) const ALL: &[&str] =
    &[UNUSED, USED_ELSEWHERE, UNNAMED, LOOSELY_TESTED, MISTYPED, UNSURE_MISMATCH];

/// Whether a field of a mapped history is a note.
pub fn is_note(field: &str) -> bool {
    ALL.contains(&field)
}

/// Lists the notes of one kind: the operation, the name of the field, and its value.
pub(super) fn entries<'a>(
    history: &'a History,
    kind: &'a str,
) -> impl Iterator<Item = (usize, ValueId, ValueId)> {
    let values = history.values();
    let kind = if history.origin.is_mapped { values.known_text(kind.as_bytes()) } else { None };
    let notes = kind
        .into_iter()
        .flat_map(|kind| history.field_entries().filter(move |(_, name, _)| *name == kind));
    notes.flat_map(move |(place, _, note)| {
        let fields = if let Shape::Map(fields) = values.shape(note) { fields } else { &[] };
        fields.iter().map(move |entry| (place, entry[0], entry[1]))
    })
}

/// Takes the notes for one section of a map.
pub(super) struct Notes<'m> {
    mapping: &'m Mapping,
    /// The slots and names of the fields that only other sections read.
    used_elsewhere: Vec<(usize, ValueId)>,
    statuses: Vec<Status>,
}

/// A field that conditions compare with constants.
struct Status {
    slot: usize,
    name: ValueId,
    /// The constants that it is compared with, in JSON.
    constants: Vec<String>,
    /// Whether no filter stands between the field and the constants.
    is_direct: bool,
    /// [`UNNAMED`] or [`LOOSELY_TESTED`].
    kind: &'static str,
}

impl<'m> Notes<'m> {
    pub(super) fn new(mapping: &'m Mapping, rules: &Rules, tables: &mut ChunkTables) -> Self {
        let mut notes = Self { mapping, used_elsewhere: Vec::new(), statuses: Vec::new() };
        for (slot, (path, _)) in mapping.fields.iter().enumerate() {
            if mapping.ignored.contains(&path.join(".")) {
                continue;
            }
            let overlaps = |other: usize| {
                let (other_path, _) = &mapping.fields[other];
                other_path.iter().zip(path).all(|(a, b)| a == b)
            };
            let terms = rules.terms.iter().flatten().chain(rules.fields.values());
            // The `op` of the top level has chosen the section.
            let mut terms = terms.chain(mapping.rules.get(Key::Op));
            let name = tables.values.text(&path.join("."));
            if terms.any(|term| term.has_field(&overlaps)) {
                notes.statuses.extend(Status::of(rules, slot, name))
            } else {
                notes.used_elsewhere.push((slot, name))
            }
        }
        notes
    }

    /// Adds the fields that the rules do not read to the `fields` of an event.
    pub(super) fn add_unused(
        &self,
        record: Record<'_>,
        tables: &mut ChunkTables,
        fields: &mut Vec<ValueId>,
    ) {
        // A value that cannot be parsed becomes nil: a field that the map does not need must not
        // make its record unreadable.
        let start = fields.len();
        for (name, json) in record.others {
            if !self.mapping.ignored.iter().any(|ignored| ignored == name) {
                fields.extend([tables.values.text(name), intern(tables, json).unwrap_or_default()]);
            }
        }
        wrap(UNUSED, start, tables, fields);

        let start = fields.len();
        for (slot, name) in &self.used_elsewhere {
            if !matches!(record.slots[*slot], "" | "null") {
                fields.extend([*name, intern(tables, record.slots[*slot]).unwrap_or_default()]);
            }
        }
        wrap(USED_ELSEWHERE, start, tables, fields);
    }

    /// Adds the statuses that no rule names. `outcome` is the rule that applied, or would have.
    pub(super) fn add_unnamed(
        &self,
        record: Record<'_>,
        outcome: Key,
        tables: &mut ChunkTables,
        fields: &mut Vec<ValueId>,
    ) {
        for status in &self.statuses {
            // The rule that gave the outcome has seen this value, so the map covers it.
            if record.rules.reads(outcome, status.slot) {
                continue;
            }
            let json = match record.slots[status.slot] {
                "" => "null",
                json => json,
            };
            let Some(kind) = status.note_for(json) else { continue };
            fields.extend([status.name, intern(tables, json).unwrap_or_default()]);
            wrap(kind, fields.len() - 2, tables, fields);
        }
    }
}

impl Status {
    /// Returns nothing unless the rules name some values of the field, and leave the others open.
    fn of(rules: &Rules, slot: usize, name: ValueId) -> Option<Self> {
        use Key::{Fail, Info, Mismatch};
        if is_data(rules, slot) {
            return None;
        }
        // These rules say what each value means.
        let is_covered = rules.reads(Key::Ok, slot) || rules.reads(Key::Outcome, slot);
        if is_covered {
            return None;
        }

        let comparisons = |key| rules.get(key).map(|term| term.comparisons(key != Key::Result));
        let comparisons = [Info, Mismatch, Fail, Key::Result].into_iter().filter_map(comparisons);
        let own: Vec<_> = comparisons.flatten().filter(|it| it.slot == slot).collect();
        if own.is_empty() {
            return None;
        }
        let constants: Vec<_> =
            own.iter().flat_map(|it| &it.constants).map(ToString::to_string).collect();
        let kind = if own.iter().any(|it| names_status(it)) { UNNAMED } else { LOOSELY_TESTED };
        let is_direct = own.iter().all(|it| it.is_direct);
        Some(Self { slot, name, constants, is_direct, kind })
    }

    /// Returns the kind of note for a value; nothing if the map names that value.
    fn note_for(&self, json: &str) -> Option<&'static str> {
        let resembles =
            |constant: &String| unquoted(constant).eq_ignore_ascii_case(&unquoted(json));
        if !self.constants.iter().any(resembles) {
            return Some(self.kind);
        }
        // A filter may make up for the type or the case, as in `status | lower == 'busy'`.
        if !self.is_direct {
            return None;
        }
        let is_named_exactly = self.constants.iter().any(|it| it == json);
        if is_named_exactly { None } else { Some(MISTYPED) }
    }
}

/// Whether a field becomes a part of the operation. Its values then need no rule, as with `value`
/// in `result: none if value == '' else value`.
fn is_data(rules: &Rules, slot: usize) -> bool {
    use Key::{Argument, Client, Duration, End, Node, Op, Start, Time};
    let data = [Op, Client, Key::Key, Argument, Key::Result, Start, End, Duration, Time, Node];
    data.iter().filter_map(|it| rules.get(*it)).any(|it| it.passes_on(slot))
}

/// Whether a comparison shows that its field is a status, as `code == 503` does.
fn names_status(comparison: &Comparison) -> bool {
    let tests_exact_value = comparison.is_direct && !comparison.is_limit;
    // Any field may have an empty value or -1 for "none", so `revision == 0` shows nothing.
    let is_code = |constant: &serde_json::Value| is_true(&constant.to_string()) && *constant != -1;
    tests_exact_value && comparison.constants.iter().any(is_code)
}

/// Replaces the names and values from `start` on by one note.
fn wrap(kind: &str, start: usize, tables: &mut ChunkTables, fields: &mut Vec<ValueId>) {
    if fields.len() > start {
        let note = [tables.values.text(kind), tables.values.push_map(&fields[start..])];
        fields.splice(start.., note);
    }
}

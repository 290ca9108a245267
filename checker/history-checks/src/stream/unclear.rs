//! Finds histories that the stream model would misread, such as one key for several partitions.

use checker_base::history::{History, Outcome, Shape, ValueId, Values};
use checker_base::text::describe_value;
use rustc_hash::{FxHashMap, FxHashSet};

use super::receipt::Receipt;
use super::steps::{Call, Hints, Step};
use crate::elements::Elements;

/// An operation, and what is wrong with it.
pub(super) type Problem = (u32, String);

/// Finds a key that stands for several partitions or topics.
pub(super) fn several_logs(history: &History) -> Option<Problem> {
    let values = history.values();
    let fields = ["partition", "topic"].map(|name| (name, history.field(name)));
    let mut first = FxHashMap::default();
    for call in Call::all(history, Hints::Ignored).filter(|call| call.is_ok() && !call.has_steps())
    {
        let Some(step) = call.steps().next() else { continue };
        let Receipt { partition, topic, .. } = match step {
            Step::Send { receipt, .. } => receipt,
            _ => Receipt::default(),
        };
        for ((name, field), returned) in fields.iter().zip([partition, topic]) {
            let log =
                if returned == ValueId::NIL { field.get(call.place as usize) } else { returned };
            if matches!(log, ValueId::NIL | ValueId::TRUE | ValueId::FALSE) {
                continue;
            }
            let other = *first.entry((name, call.operation.key)).or_insert(log);
            if values.words(other) != values.words(log) {
                let log = describe_value(&values.json(log));
                let other = describe_value(&values.json(other));
                let reason = format!(
                    "this operation has the {name} {log}, and an earlier one with the same key has \
                     {other}; each key is one log, so put the {name} in the key of every send and \
                     poll (for a field: --field key={name})"
                );
                return Some((call.place, reason));
            }
        }
    }
    None
}

/// Finds a value that sends and polls record in different formats. For example, a send has the
/// batch `[1, 2]` and polls return `1` and `2`, or a poll returns a sent value in an envelope.
pub(super) fn values_in_parts(history: &History) -> Option<Problem> {
    let values = history.values();
    let mut has_structures = false;
    for_each_value(history, |_, _, value| has_structures |= !value.is_scalar());
    if !has_structures {
        return None;
    }

    // Collect the values of each side, indexed by `SENT` and `POLLED`.
    let mut elements = Elements::new(values, 0);
    let mut sides = [FxHashSet::default(), FxHashSet::default()];
    for_each_value(history, |_, side, value| {
        sides[side].insert(elements.number(value));
    });

    // Find a value that the other side lacks, with a part that only the other side has.
    let mut found = None;
    for_each_value(history, |call, side, value| {
        let own = &sides[side];
        let other = &sides[1 - side];
        if found.is_some() || other.contains(&elements.number(value)) {
            return;
        }
        let mut is_unmatched = |part| {
            let number = elements.number(part);
            part != ValueId::NIL && other.contains(&number) && !own.contains(&number)
        };
        if call.operation.outcome != Outcome::Fail && has_part(values, value, &mut is_unmatched) {
            found = Some((call.place, describe_parts(values, side, value)));
        }
    });
    found
}

const SENT: usize = 0;
const POLLED: usize = 1;

fn describe_parts(values: &Values, side: usize, value: ValueId) -> String {
    let value = describe_value(&values.json(value));
    match side {
        SENT => format!(
            "no poll returned {value}, but one returned a part of it; record a batch as one send \
             for each entry, and each value in the same format in sends and polls"
        ),
        _ => format!(
            "no send has {value}, but one has a part of it; record each value in the same format \
             in sends and polls"
        ),
    }
}

/// Whether a list element or map value, at any depth, satisfies `matches`.
fn has_part(values: &Values, value: ValueId, matches: &mut impl FnMut(ValueId) -> bool) -> bool {
    let mut has_it = |part| matches(part) || has_part(values, part, matches);
    match values.shape(value) {
        Shape::List(parts) => parts.iter().any(|part| has_it(*part)),
        Shape::Map(entries) => entries.iter().any(|[_, part]| has_it(*part)),
        _ => false,
    }
}

/// Visits the values that were [`SENT`] or [`POLLED`].
fn for_each_value(history: &History, mut visit: impl FnMut(Call<'_>, usize, ValueId)) {
    let values = history.values();
    for call in Call::all(history, Hints::Ignored) {
        for step in call.steps() {
            let lists = match &step {
                Step::Send { value, .. } => {
                    visit(call, SENT, *value);
                    continue;
                }
                Step::Poll { entries, .. } => std::slice::from_ref(entries),
                Step::PollAll { entries } => match values.shape(*entries) {
                    Shape::Map(logs) => logs.as_flattened().get(1..).unwrap_or_default(),
                    _ => &[],
                },
            };
            // In the map of a `PollAll`, every second item is a key.
            let entries = lists.iter().step_by(2).filter_map(|list| values.list(*list)).flatten();
            let pairs = entries.filter_map(|entry| values.pair(*entry));
            pairs.for_each(|(_, value)| visit(call, POLLED, value));
        }
    }
}

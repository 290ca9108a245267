//! Shows how the lines of a file in no native format were read.

use std::mem::discriminant;

use checker_base::history::{History, Recorded, ValueId};
use checker_base::import::is_read;
use checker_base::text::{describe_interval, describe_value, name};
use rustc_hash::FxHashSet;

const SAMPLES_MAX: usize = 16;

/// Describes the first operation of each shape: its function, outcome and types of values.
pub(super) fn samples(history: &History) -> Vec<String> {
    if !history.origin.is_inferred && !history.origin.is_mapped {
        return Vec::new();
    }
    let mut shapes = FxHashSet::default();
    let mut firsts = (0..history.operations().len()).filter(|place| {
        let operation = history.operations()[*place];
        let recorded = history.recorded()[*place];
        let types = [operation.key, recorded.argument, recorded.response]
            .map(|value| discriminant(&history.values().shape(value)));
        shapes.insert((operation.function, operation.outcome as u8, types))
    });
    let mut lines: Vec<_> =
        firsts.by_ref().take(SAMPLES_MAX).map(|it| describe(history, it)).collect();
    let more = firsts.count();
    if more > 0 {
        lines.push(format!("and {more} more"));
    }
    lines
}

/// Describes an operation in the terms of a map.
fn describe(history: &History, place: usize) -> String {
    let view = history.view(place);
    let Recorded { argument, response } = history.recorded()[place];
    let mut text = format!("line {}: {}", view.line(), name(view.f()));
    let is_repeated =
        !is_read(&view.f().to_lowercase()) && history.values().same(argument, response);
    let result = if is_repeated { ValueId::NIL } else { response };
    for (label, value) in
        [("key", view.operation().key), ("argument", argument), ("result", result)]
    {
        if value != ValueId::NIL {
            text += &format!(", {label} {}", describe_value(&history.values().json(value)));
        }
    }
    let error = view.error().map(|error| format!(" ({})", name(error))).unwrap_or_default();
    let outcome = view.outcome().name();
    let client = view.client();
    format!("{text}, {outcome}{error}, {client}, {}", describe_interval(view))
}

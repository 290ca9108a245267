//! Replies that are recorded with all arguments of the call: `{"tag": 2, "multiple": true}`.

use checker_base::history::{Shape, ValueId, Values, field_name};

/// The parts of such a map. Those that it does not have are nil.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Arguments {
    pub(super) tag: ValueId,
    pub(super) multiple: ValueId,
    pub(super) requeue: ValueId,
}

impl Arguments {
    pub(super) fn of(values: &Values, value: ValueId) -> Self {
        let mut arguments = Self::default();
        let Shape::Map(fields) = values.shape(value) else { return arguments };
        for field in fields {
            match field_name(&values.words(field[0])).as_str() {
                "tag" | "delivery_tag" => arguments.tag = field[1],
                "multiple" => arguments.multiple = field[1],
                "requeue" => arguments.requeue = field[1],
                _ => {}
            }
        }
        arguments
    }
}

/// Reads a flag. Tables write 0 and 1.
pub(super) fn flag(value: ValueId) -> Option<bool> {
    match value {
        ValueId::TRUE | ValueId::FALSE => Some(value == ValueId::TRUE),
        _ => (0..2).find(|number| ValueId::integer(*number) == Some(value)).map(|it| it == 1),
    }
}

/// Whether a value is what some client returns from an empty queue: `false`, `""`, `{}`, `"empty"`
/// or `[null, null, null]`.
pub(super) fn is_blank(values: &Values, value: ValueId) -> bool {
    const WORDS: [&str; 5] = ["", "empty", "nil", "none", "null"];
    match values.shape(value) {
        Shape::Nil | Shape::Bool(false) | Shape::Map([]) => true,
        Shape::Text(text) => WORDS.iter().any(|word| text.eq_ignore_ascii_case(word)),
        Shape::List([only]) => *only == ValueId::NIL,
        Shape::List(parts) => parts.iter().all(|part| is_blank(values, *part)),
        _ => false,
    }
}

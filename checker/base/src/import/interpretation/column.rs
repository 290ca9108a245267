//! Decides whether the outputs of a file are results or outcomes. A column `result` may hold what a
//! read returned, or whether it succeeded. Only the whole file shows which.

use rustc_hash::FxHashSet;

use super::wrapper::outcome;
use crate::history::operation::rows::{Row, Rows};
use crate::history::{EventType, History, Malformed, Outcome, Shape, ValueId, Values, is_observer};

/// What the outputs of a file hold.
#[derive(Debug, Default)]
pub(crate) struct Column {
    /// Whether the user declared that all are results.
    is_declared: bool,
    /// Whether booleans are outcomes.
    has_boolean_outcomes: bool,
    /// The scalars in the arguments of changes, and the names in their maps.
    written: FxHashSet<ValueId>,
    /// The names of each map in these arguments.
    maps: FxHashSet<Vec<ValueId>>,
    /// Whether each function has a result in some output. If not, its input may be the result.
    has_results: Vec<bool>,
}

impl Column {
    /// Infers from all rows what their outputs hold. `names` has the name of each function.
    pub(crate) fn of(values: &Values, rows: &Rows, names: &[String]) -> Self {
        let mut column = Self { is_declared: rows.layout.is_output_declared, ..Self::default() };
        let changes = rows.all.iter().filter(|row| !is_read(&names[row.function()]));
        changes.for_each(|row| column.record_written(values, row.input));
        column.has_boolean_outcomes = column.has_only_outcomes(values, rows, names);
        column.has_results = vec![false; names.len()];
        for row in rows.all.iter().filter(|row| row.output != ValueId::NIL) {
            let is_result = column.outcome(values, row, row.output, true).is_none();
            column.has_results[row.function()] |= is_result;
        }
        column
    }

    /// Returns the outcome that the output of a row stands for; nothing if it is a result.
    pub(crate) fn outcome(
        &self,
        values: &Values,
        row: &Row,
        output: ValueId,
        is_read: bool,
    ) -> Option<EventType> {
        let is_result = if row.has_outcome || self.is_declared {
            true
        } else if is_boolean(output) {
            !self.has_boolean_outcomes
        } else {
            // A read returns the word `ok` as its result if some client wrote that word.
            is_read && row.input == ValueId::NIL && self.is_written(output)
        };
        if is_result { None } else { outcome(values, output) }
    }

    /// Whether a change has this scalar, or this name, in its argument.
    pub(crate) fn is_written(&self, value: ValueId) -> bool {
        self.written.contains(&value)
    }

    /// Whether a change has a map with the same names in its argument.
    pub(crate) fn is_like_written(&self, values: &Values, map: ValueId) -> bool {
        !self.maps.is_empty()
            && field_names(values, map).is_some_and(|names| self.maps.contains(&names))
    }

    /// Whether the input of a read is its result.
    pub(crate) fn is_result_in_input(&self, row: &Row) -> bool {
        !self.has_results[row.function()]
    }

    /// Records the texts, the booleans and the field names within the argument of a change.
    fn record_written(&mut self, values: &Values, value: ValueId) {
        self.maps.extend(field_names(values, value));
        match values.shape(value) {
            Shape::Text(_) | Shape::Bool(_) => _ = self.written.insert(value),
            shape => shape.parts().iter().for_each(|part| self.record_written(values, *part)),
        }
    }

    /// Whether all outputs are like outcomes, and reads return booleans that nothing wrote.
    fn has_only_outcomes(&self, values: &Values, rows: &Rows, names: &[String]) -> bool {
        let mut reads = boolean_reads(rows, names).peekable();
        if rows.layout.is_nested || reads.peek().is_none() {
            return false;
        }
        let is_like_outcome = |row: &Row| !row.has_outcome && outcome(values, row.output).is_some();
        let mut with_output = rows.all.iter().filter(|row| row.output != ValueId::NIL);
        if !with_output.all(is_like_outcome) {
            return false;
        }

        let is_named =
            rows.layout.output.as_ref().is_some_and(|name| name.eq_ignore_ascii_case("result"));
        let is_boolean_written = self.is_written(ValueId::TRUE) || self.is_written(ValueId::FALSE);
        if is_named && !is_boolean_written {
            return true;
        }
        // A read with another value in its input has its result there, and not in its output.
        reads.any(|row| row.input != ValueId::NIL && !is_boolean(row.input))
    }

    /// Rejects the file if the output of a row may be a result as well as an outcome.
    pub(crate) fn check(
        &self,
        history: &History,
        rows: &Rows,
        names: &[String],
    ) -> Result<(), Malformed> {
        if self.is_declared {
            return Ok(());
        }
        let values = history.values();
        let ambiguous = self
            .word_among_results(values, rows, names)
            .or_else(|| self.second_result(values, rows, names));
        let Some(row) = ambiguous else { return Ok(()) };
        let reason = rows.layout.ambiguity(&values.json(row.output));
        Err(Malformed { line: history.line(row.operation.invoked as usize), reason })
    }

    /// Finds an output such as `ok` in a function whose other outputs are results. A word for a
    /// failure, such as `timeout`, is ambiguous only if some of these results are strings.
    fn word_among_results<'a>(
        &self,
        values: &Values,
        rows: &'a Rows,
        names: &[String],
    ) -> Option<&'a Row> {
        let mut has_strings = vec![false; names.len()];
        for row in rows.all.iter().filter(|row| values.as_text(row.output).is_some()) {
            has_strings[row.function()] |= self.outcome(values, row, row.output, true).is_none();
        }

        rows.all.iter().filter(|row| self.has_results[row.function()]).find(|row| {
            let has_result = row.input == ValueId::NIL || is_read(&names[row.function()]);
            if !has_result {
                return false;
            }
            let outcome = self.outcome(values, row, row.output, true);
            outcome.is_some_and(|outcome| outcome == EventType::Ok || has_strings[row.function()])
        })
    }

    /// Finds a read with one value as its input and another as its output, in a file whose changes
    /// have outputs, too, all of which could be outcomes: `true`, 1, 200.
    fn second_result<'a>(
        &self,
        values: &Values,
        rows: &'a Rows,
        names: &[String],
    ) -> Option<&'a Row> {
        let completed = || rows.all.iter().filter(|row| row.operation.outcome != Outcome::Open);
        let is_like_outcome = |row: &Row| {
            let is_status = matches!(
                values.shape(row.output),
                Shape::Bool(_) | Shape::Integer(0 | 1 | 200..600)
            );
            is_status && !row.has_outcome
        };
        let is_read = |row: &&Row| matches!(names[row.function()].as_str(), "read" | "get");
        if self.has_boolean_outcomes || rows.layout.is_nested {
            return None;
        }
        let is_unclear = completed().all(is_like_outcome) && !completed().all(|row| is_read(&row));
        if !is_unclear {
            return None;
        }

        let changes = rows.all.iter().filter(|row| !is_read(row) && row.input != ValueId::NIL);
        let written: FxHashSet<_> = changes.map(|row| row.input).collect();
        let has_value = |row: &&Row| row.input != row.output && written.contains(&row.input);
        completed().filter(is_read).find(has_value)
    }
}

/// Whether a function returns what others wrote, and has no argument.
pub fn is_read(f: &str) -> bool {
    is_observer(f) && !matches!(f, "acquire" | "poll" | "watch" | "consume")
}

/// Lists the field names of a map; nothing for any other value.
fn field_names(values: &Values, map: ValueId) -> Option<Vec<ValueId>> {
    let Shape::Map(entries) = values.shape(map) else { return None };
    Some(entries.iter().map(|[name, _]| *name).collect())
}

fn boolean_reads<'a>(rows: &'a Rows, names: &'a [String]) -> impl Iterator<Item = &'a Row> {
    rows.all.iter().filter(|row| is_boolean(row.output) && is_read(&names[row.function()]))
}

fn is_boolean(value: ValueId) -> bool {
    matches!(value, ValueId::TRUE | ValueId::FALSE)
}

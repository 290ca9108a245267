//! Reads the outputs of one-line operations as the completions of built-in models.

use std::sync::Arc;

use super::column::{Column, is_read};
use super::wrapper::{Wrappers, is_acknowledgement, outcome};
use crate::history::operation::rows::{Completion, Layout, OUTPUT, Reading, Row, Rows};
use crate::history::{
    EventType, FORBIDDEN, History, Malformed, Outcome, Recorded, ValueId, Values, is_change,
    is_observer,
};

/// How a model reads outputs.
#[derive(Clone, Copy)]
pub struct Convention {
    /// Converts the input and the output of an operation to its completion.
    pub complete: fn(&mut Values, &str, Recorded) -> Completion,
    /// Whether it gets inputs and outputs as they are, except for maps that only wrap a result.
    pub is_literal: bool,
}

impl History {
    /// Reads the outputs by the names of the operations alone, as long as no model is known, and
    /// keeps the rows for one.
    pub(crate) fn read_outputs_by_name(&mut self, rows: Rows) -> Result<(), Malformed> {
        let names: Vec<_> = rows.functions().map(str::to_lowercase).collect();
        Column::of(&self.values, &rows, &names).check(self, &rows, &names)?;

        let is_read_of_number = |row: &Row| {
            is_read(&names[row.function()])
                && [row.output, row.input]
                    .iter()
                    .any(|value| self.values.as_integer(*value).is_some())
        };
        let complete = if rows.all.iter().any(is_read_of_number) { of_number } else { by_name };
        let convention = Convention { complete, is_literal: false };

        let mut reader = Reader::new(self, &rows, &names, convention);
        self.read_rows(&rows, &names, |values, _, row| {
            let f = &names[row.function()];
            let reading = reader.read(values, f, row);

            // `convert` writes this reading, and a model may need the output as it was.
            let repeats_input = row.output == row.input && is_change(f);
            let lacks_input = row.input == ValueId::NIL && !is_observer(f);
            let is_like_argument = repeats_input || lacks_input;
            let is_lost = is_like_argument || reading.completion != Completion::Ok(row.output);
            let is_kept = is_lost && row.operation.outcome == Outcome::Ok && !row.has_error();
            let unused = if reader.is_status(values, f, row) {
                ValueId::NIL
            } else if is_kept {
                row.output
            } else {
                reading.unused
            };
            Reading { unused, ..reading }
        });
        self.rows = Some(Arc::new(rows));
        Ok(())
    }

    /// Whether a model has yet to read outputs: those of rows, or those that `convert` kept.
    #[doc(hidden)]
    pub fn has_outputs(&self) -> bool {
        if self.rows.is_some() {
            return true;
        }
        !self.are_outputs_read && !self.field(OUTPUT).is_absent()
    }

    /// Returns the rows, which no other model reads afterwards. A history that `convert` wrote has
    /// some outputs in a field, among them those that it took for outcomes.
    #[doc(hidden)]
    pub fn take_rows(&mut self) -> Arc<Rows> {
        self.are_outputs_read = true;
        if let Some(rows) = self.rows.take() {
            return rows;
        }
        let outputs = self.field(OUTPUT);
        self.retain_fields(|name| name != OUTPUT);
        let layout = Layout { output: Some(OUTPUT.into()), ..Layout::default() };
        // Without a kept output, the response is the output, unless it is a copy of the argument.
        let mut rows = self.to_rows(layout, |place| match outputs.get(place) {
            ValueId::NIL if !outputs.is_absent() && self.repeats_argument(place) => {
                (ValueId::NIL, true)
            }
            ValueId::NIL => (self.recorded[place].response, true),
            output => (output, true),
        });

        // An outcome that `convert` may have derived from the output is left to the model.
        rows.forget_outcomes(|place| {
            let output = outputs.get(place);
            if output == ValueId::NIL {
                return false;
            }
            if self.operations[place].outcome != Outcome::Ok {
                return true;
            }
            let says_ok = outcome(&self.values, output) == Some(EventType::Ok);
            says_ok && self.recorded[place].response == ValueId::NIL
        });
        rows.into()
    }

    /// Whether `convert` gave a completion its argument, for lack of a value.
    fn repeats_argument(&self, place: usize) -> bool {
        let view = self.view(place);
        let Recorded { argument, response } = self.recorded[place];
        let may_lack_value = view.outcome() != Outcome::Ok || is_change(view.f());
        may_lack_value && self.values.same(argument, response)
    }

    /// Reads the outputs as a model does. Each function gets one of `names`, and is read as the
    /// model's operation in `meanings`.
    #[doc(hidden)]
    pub fn read_outputs(
        &mut self,
        rows: &Rows,
        names: &[String],
        meanings: &[String],
        convention: Convention,
    ) {
        let mut reader = Reader::new(self, rows, meanings, convention);
        self.read_rows(rows, names, |values, _, row| {
            reader.read(values, &meanings[row.function()], row)
        });
    }
}

/// Reads the output of each row by one convention.
struct Reader {
    column: Column,
    wrappers: Wrappers,
    convention: Convention,
}

impl Reader {
    fn new(history: &History, rows: &Rows, meanings: &[String], convention: Convention) -> Self {
        Self {
            column: Column::of(&history.values, rows, meanings),
            wrappers: Wrappers::default(),
            convention,
        }
    }

    /// Derives the argument and the completion of an operation from its row.
    fn read(&mut self, values: &mut Values, f: &str, row: &Row) -> Reading {
        let is_placeholder =
            is_read(f) && row.input.is_scalar() && !self.column.is_result_in_input(row);
        let argument =
            if is_placeholder && !self.convention.is_literal { ValueId::NIL } else { row.input };
        let (output, is_whole) = self.unwrap_output(values, f, row);

        let outcome = match output {
            Some(output) => self.column.outcome(values, row, output, is_read(f)),
            None => Some(EventType::Info),
        };
        // An output that is an outcome is no response.
        let response = if outcome.is_some() { ValueId::NIL } else { output.unwrap_or_default() };
        let completion = match outcome {
            Some(EventType::Fail) => Completion::Fail,
            Some(EventType::Info) => Completion::Info,
            None if row.has_error() => Completion::Info,
            _ => (self.convention.complete)(values, f, Recorded { argument, response }),
        };
        let completion = match completion {
            // A stated outcome overrides the doubt that an output such as `false` raises.
            Completion::Info if row.has_outcome && output.is_some() => Completion::Ok(ValueId::NIL),
            other => other,
        };

        // A read may have its result in the input field. The result belongs to the completion.
        let has_steps = values
            .list(argument)
            .is_some_and(|parts| parts.iter().any(|part| values.is_read(*part)));
        let is_result = is_read(f)
            && self.column.is_result_in_input(row)
            && !has_steps
            && !self.convention.is_literal;
        let (argument, completion) = match completion {
            Completion::Ok(ValueId::NIL) if is_result && row.operation.outcome == Outcome::Ok => {
                (ValueId::NIL, Completion::Ok(argument))
            }
            other => (argument, other),
        };

        let is_fully_read = outcome.is_some() || is_whole;
        let is_used = is_fully_read && completion != Completion::Ok(ValueId::NIL);
        Reading { argument, completion, unused: if is_used { ValueId::NIL } else { row.output } }
    }

    /// Whether an output is an outcome for every model: that of a read, or a boolean among such.
    fn is_status(&self, values: &Values, f: &str, row: &Row) -> bool {
        let is_boolean = matches!(row.output, ValueId::TRUE | ValueId::FALSE);
        let may_be_status = is_read(f) || is_boolean;
        may_be_status && self.column.outcome(values, row, row.output, is_read(f)).is_some()
    }

    /// Takes the result out of a map that wraps it: `{"value": 1}` gives 1. There is no result if
    /// the map says that the outcome is unknown. The flag is false if other fields were left out.
    fn unwrap_output(&mut self, values: &Values, f: &str, row: &Row) -> (Option<ValueId>, bool) {
        let Some(wrapper) = self.wrappers.parts(values, row.output) else {
            return (Some(row.output), true);
        };

        // A map that resembles one that a client wrote is a value, and no wrapper.
        let has_written_part = wrapper.result.is_some_and(|(name, _)| self.column.is_written(name));
        let returns_written = is_read(f) || f == "echo";
        let is_like_written =
            || has_written_part || self.column.is_like_written(values, row.output);
        let is_value = returns_written && is_like_written();
        let is_removal = matches!(f, "dequeue" | "pop" | "peek");

        let output = if is_value {
            row.output
        } else if wrapper.is_unknown {
            return (None, true);
        } else if wrapper.has_others && self.convention.is_literal {
            row.output
        } else if is_removal && wrapper.outcome == ValueId::FALSE {
            // Go returns a zero value and `false` from an empty queue.
            ValueId::NIL
        } else if is_observer(f) && f != "acquire" {
            wrapper.of_read(row.output)
        } else {
            wrapper.of_change(values, row.output)
        };
        (Some(output), output == row.output || !wrapper.has_others)
    }
}

/// Reads an output by what the name of its operation usually means.
fn by_name(values: &mut Values, f: &str, recorded: Recorded) -> Completion {
    let is_offset = values.as_integer(recorded.response).is_some();
    match f {
        "send" | "produce" if is_offset => {
            Completion::Ok(values.push_list(&[recorded.response, recorded.argument]))
        }
        "lock" => of_object(values, "acquire", recorded),
        "compare-and-set" | "compare_and_set" => of_object(values, "cas", recorded),
        _ => of_set(values, f, recorded),
    }
}

/// Like [`by_name`], where reads return numbers, so that `add` is not that of a set.
fn of_number(values: &mut Values, f: &str, recorded: Recorded) -> Completion {
    if f == "add" { of_object(values, f, recorded) } else { by_name(values, f, recorded) }
}

/// Reads an output of a set, whose changes say whether they changed it.
pub fn of_set(values: &mut Values, f: &str, recorded: Recorded) -> Completion {
    match (f, recorded.response) {
        ("add" | "remove" | "contains", ValueId::TRUE | ValueId::FALSE) => {
            Completion::Ok(values.push_list(&[recorded.argument, recorded.response]))
        }
        ("add" | "remove" | "contains", response) if is_element_with_flag(values, recorded) => {
            Completion::Ok(response)
        }
        _ => of_object(values, f, recorded),
    }
}

/// Whether a response is `[element, true]` or `[element, false]` already.
fn is_element_with_flag(values: &Values, recorded: Recorded) -> bool {
    let Recorded { argument, response } = recorded;
    values.pair(response).is_some_and(|(element, truth)| {
        values.same(element, argument) && matches!(truth, ValueId::TRUE | ValueId::FALSE)
    })
}

/// Reads an output of any other object. That of a change only acknowledges it.
pub fn of_object(values: &mut Values, f: &str, recorded: Recorded) -> Completion {
    let Recorded { argument, response } = recorded;
    let are_lists = values.list(argument).is_some() && values.list(response).is_some();
    let is_result =
        || is_observer(f) || f == "echo" || are_lists || values.same(argument, response);
    match (f, response) {
        ("acquire", ValueId::FALSE) => Completion::Fail,
        ("cas", ValueId::FALSE) => Completion::Mismatch,
        ("cas", _) if values.as_text(response) == Some(FORBIDDEN) => Completion::Mismatch,
        // It may be `false`, or the value that was replaced.
        ("cas", _) if values.as_integer(response) == Some(0) => Completion::Info,
        _ if is_result() => Completion::Ok(response),
        (_, ValueId::FALSE) => Completion::Info,
        _ if argument == ValueId::NIL && !is_acknowledgement(values, response) => {
            Completion::Ok(response)
        }
        _ => Completion::Ok(ValueId::NIL),
    }
}

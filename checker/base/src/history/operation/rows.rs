//! The raw operations of a file that records an input and an output for each.
//!
//! What an output means depends on the model: `false` refuses a lock, and is a result of
//! `contains`. So the history keeps these rows, and each model reads them in its own way.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use serde_json::Value;

use super::super::names::{NONE, Names};
use super::super::{ValueId, Values};
use super::{FORBIDDEN, History, NEVER, Operation, Outcome, Recorded};

/// The field that keeps an output which is not the value of its completion.
pub const OUTPUT: &str = "recorded_output";

/// The operations of a file, before a model has read their outputs.
#[derive(Debug)]
pub struct Rows {
    /// One for each operation of the history.
    pub all: Vec<Row>,
    pub layout: Layout,
    functions: Names,
    infos: Vec<(u32, u32)>,
    /// How many of the history's fields are those of the file.
    fields: usize,
}

/// An operation as it is written.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    /// It is *ok* unless the file says otherwise.
    pub operation: Operation,
    pub input: ValueId,
    pub output: ValueId,
    /// Whether the file says how it ended. If not, its output may.
    pub has_outcome: bool,
}

/// What the names of the fields say about their content.
#[derive(Clone, Debug, Default)]
pub struct Layout {
    /// The name of the field with the outputs.
    pub output: Option<String>,
    /// Whether the user declared that it holds results.
    pub is_output_declared: bool,
    /// Whether function, key and value are parts of the input, as in Porcupine.
    pub is_nested: bool,
    /// The other parts of such inputs.
    pub input_fields: BTreeSet<String>,
}

/// How an operation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Completion {
    /// It took effect, and this is the value of its completion.
    Ok(ValueId),
    /// It had no effect.
    Fail,
    /// It had no effect, because the state of the object forbade it: the error `mismatch`.
    Mismatch,
    /// The output leaves open whether it had an effect.
    Info,
}

/// What a row means.
#[derive(Clone, Copy, Debug)]
pub struct Reading {
    pub argument: ValueId,
    /// It cannot make an operation *ok* of which the file says something else.
    pub completion: Completion,
    /// What of the output is not in the completion, or nil.
    pub unused: ValueId,
}

impl Layout {
    /// Says what to do about an output that may be a result or an outcome.
    pub fn ambiguity(&self, output: &Value) -> String {
        let name = self.output.as_deref().unwrap_or_default();
        format!(
            "{output} may be a result or an outcome: name the fields `output` and `outcome`, or say \
             which it is by `--field output={name}` or `--field outcome={name}`"
        )
    }
}

impl Rows {
    /// Lists the names of the functions as they are written, in the order of their numbers.
    pub fn functions(&self) -> impl Iterator<Item = &str> {
        self.functions.all()
    }

    /// Takes back the outcomes that outputs stood for: `is_inferred` says of which rows.
    pub fn forget_outcomes(&mut self, is_inferred: impl Fn(usize) -> bool) {
        for (place, end) in self.infos.extract_if(.., |(place, _)| is_inferred(*place as usize)) {
            self.all[place as usize].operation.completed = end;
        }
        for (place, row) in self.all.iter_mut().enumerate() {
            if is_inferred(place) && row.operation.completed != NEVER {
                row.has_outcome = false;
                row.operation.outcome = Outcome::Ok;
                row.operation.error = NONE;
            }
        }
    }
}

impl Row {
    /// Returns the index of its function among [`Rows::functions`].
    pub fn function(&self) -> usize {
        self.operation.function as usize - 1
    }

    /// Whether it has an error, and nothing says that it succeeded nevertheless.
    pub fn has_error(&self) -> bool {
        !self.has_outcome && self.operation.error != NONE
    }
}

impl History {
    /// Takes the operations as rows. `output` returns the output of an operation, by its index, and
    /// whether the file says how it ended.
    #[doc(hidden)]
    pub fn to_rows(&self, layout: Layout, output: impl Fn(usize) -> (ValueId, bool)) -> Rows {
        let row = |(place, operation): (usize, &Operation)| {
            let (output, has_outcome) = output(place);
            Row { operation: *operation, input: self.recorded[place].argument, output, has_outcome }
        };
        Rows {
            all: self.operations.iter().enumerate().map(row).collect(),
            layout,
            functions: self.functions.clone(),
            infos: self.infos.clone(),
            fields: self.fields.len(),
        }
    }

    /// Replaces the operations by what the rows mean. `names` has a name for each of their
    /// functions.
    #[doc(hidden)]
    pub fn read_rows(
        &mut self,
        rows: &Rows,
        names: &[String],
        mut read: impl FnMut(&mut Values, usize, &Row) -> Reading,
    ) {
        self.rows = None;
        self.functions = Names::default();
        let functions: Vec<_> = names.iter().map(|name| self.functions.id_or_other(name)).collect();
        self.infos.clone_from(&rows.infos);
        self.fields.truncate(rows.fields);

        let mut processes = Processes::of(rows);
        for (place, row) in rows.all.iter().enumerate() {
            let reading = read(&mut self.values, place, row);
            let function = functions[row.function()];
            let process = processes.assign(row);
            self.operations[place] = Operation { function, process, ..row.operation };
            self.complete(place, reading);

            // The output made the outcome unknown, so the process must not be used again.
            if self.operations[place].completed != row.operation.completed {
                self.infos.push((place as u32, row.operation.completed));
                processes.retire(row);
            }
        }
        self.infos.sort_unstable_by_key(|(_, event)| *event);
    }

    /// Gives an operation the values and the outcome that its row means.
    fn complete(&mut self, place: usize, reading: Reading) {
        let Reading { argument, completion, unused } = reading;
        let operation = &mut self.operations[place];
        let response = match completion {
            Completion::Ok(response) if operation.outcome != Outcome::Open => response,
            _ => ValueId::NIL,
        };
        self.recorded[place] = Recorded { argument, response };
        operation.value = argument;

        if operation.outcome == Outcome::Ok {
            match completion {
                Completion::Ok(ValueId::NIL) => {
                    operation.value = self.values.without_reads(argument)
                }
                Completion::Ok(response) => operation.value = response,
                Completion::Fail => operation.outcome = Outcome::Fail,
                Completion::Mismatch => {
                    operation.outcome = Outcome::Fail;
                    operation.error = self.errors.id_or_other(FORBIDDEN);
                }
                Completion::Info => {
                    operation.outcome = Outcome::Info;
                    operation.completed = NEVER;
                }
            }
        }

        if unused != ValueId::NIL {
            let field = [self.values.text(OUTPUT), unused];
            self.fields.push((place as u32, self.values.push_map(&field)));
        }
    }
}

/// Gives a client a new process after an operation that turns out to have an unknown outcome.
struct Processes {
    /// The new number of each retired process; nothing until its next operation needs one.
    replaced: FxHashMap<u32, Option<u32>>,
    /// The greatest process number in use.
    last: u32,
}

impl Processes {
    fn of(rows: &Rows) -> Self {
        let last = rows.all.iter().map(|row| row.operation.process).max().unwrap_or(0);
        Self { replaced: FxHashMap::default(), last }
    }

    /// Returns the process of a row, and assigns a new number if the previous one was retired.
    fn assign(&mut self, row: &Row) -> u32 {
        let Some(replaced) = self.replaced.get_mut(&row.operation.process) else {
            return row.operation.process;
        };
        *replaced.get_or_insert_with(|| {
            self.last = self.last.wrapping_add(1);
            self.last
        })
    }

    fn retire(&mut self, row: &Row) {
        self.replaced.insert(row.operation.process, None);
    }
}

//! Decides how to read the outputs of each function of a user-defined model.
//!
//! An output such as `"failed"` may be the outcome of the operation or its result. The
//! specification decides: it is probed with the first operations of each function.

use checker_base::history::{
    Completion, EventType, Layout, Outcome, Row, ValueId, Values, is_observer,
};
use checker_base::import::wrapper::{Wrappers, outcome};
use checker_base::specification::Specification;
use rustc_hash::FxHashSet;
use serde_json::Value;

use super::probe::Probe;

/// How many operations of each function are tried.
const TRIED_MAX: usize = 100;

/// Words that are outcomes, unless the specification accepts them as results.
const TIMEOUTS: [&str; 4] = ["timeout", "timed out", "info", "unknown"];

/// How the outputs of a function are read.
#[derive(Debug)]
pub(super) struct Function {
    source: Source,
    /// Whether the specification rejects some results.
    is_checked: bool,
    /// The words for outcomes that it accepts as results.
    words: FxHashSet<ValueId>,
    /// Whether some result is neither a string nor null, which suggests that words are no results.
    has_other_results: bool,
}

/// Where the results of a function stand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    Output,
    /// In a map that wraps them.
    Wrapped,
    /// In the column of the arguments.
    Input,
}

/// An *ok* row with its index.
type Tried<'a> = (usize, &'a Row);

impl Function {
    /// Decides how each function of a history is read.
    pub(super) fn all<S: Specification + ?Sized>(probe: &Probe<'_, S>) -> Vec<Self> {
        let rows = probe.rows;
        let values = probe.values;
        let is_like_outcome = |row: &Row| {
            let names_outcome = || !row.has_outcome && outcome(values, row.output).is_some();
            row.output == ValueId::NIL || names_outcome()
        };
        let may_be_in_input = !rows.layout.is_nested
            && !rows.layout.is_output_declared
            && rows.all.iter().all(is_like_outcome);
        let of = |function: usize| {
            let is_own = |(_, row): &Tried<'_>| {
                row.function() == function && row.operation.outcome == Outcome::Ok
            };
            let tried: Vec<_> =
                rows.all.iter().enumerate().filter(is_own).take(TRIED_MAX).collect();
            let is_checked = probe.checks_result(function, tried.iter().map(|(place, _)| *place));
            let tried = if is_checked { &tried[..] } else { &[] };
            let is_other = |(_, row): &Tried<'_>| {
                row.output != ValueId::NIL && values.as_text(row.output).is_none()
            };
            Self {
                source: source(probe, &probe.names[function], tried, may_be_in_input),
                is_checked,
                words: accepted_words(probe, tried),
                has_other_results: tried.iter().any(is_other),
            }
        };
        (0..probe.names.len()).map(of).collect()
    }

    /// Whether an output such as `failed` may be a wrong result as well as an outcome.
    pub(super) fn is_unclear(&self, values: &Values, layout: &Layout, row: &Row) -> bool {
        let is_failure = |word: &str| {
            outcome(values, row.output).is_some_and(|outcome| outcome != EventType::Ok)
                && !TIMEOUTS.iter().any(|known| known.eq_ignore_ascii_case(word))
        };
        let is_literal = self.is_checked && self.source == Source::Output;
        if !is_literal || self.has_other_results {
            return false;
        }
        let is_stated = row.has_outcome || row.has_error() || layout.is_output_declared;
        if is_stated || row.operation.outcome != Outcome::Ok {
            return false;
        }
        !self.words.contains(&row.output) && values.as_text(row.output).is_some_and(is_failure)
    }

    /// Reads the output of a row as the completion of its operation.
    pub(super) fn complete(
        &self,
        values: &Values,
        wrappers: &mut Wrappers,
        layout: &Layout,
        row: &Row,
    ) -> Completion {
        let is_literal = self.is_checked && self.source == Source::Output;
        let may_be_unknown = || !is_literal || says_unknown(values, row.output);
        let output = match wrappers.parts(values, row.output) {
            Some(wrapper) if wrapper.is_unknown && may_be_unknown() => {
                return Completion::Info;
            }
            Some(wrapper) if self.source == Source::Wrapped => wrapper.of_read(row.output),
            Some(wrapper) if !self.is_checked && !wrapper.has_others => {
                wrapper.of_change(values, row.output)
            }
            _ => row.output,
        };

        let is_result =
            row.has_outcome || layout.is_output_declared || self.is_result(values, output);
        let named_outcome = if is_result { None } else { outcome(values, output) };
        match named_outcome {
            Some(EventType::Fail) => Completion::Fail,
            Some(EventType::Info) => Completion::Info,
            None if row.has_error() => Completion::Info,
            _ if self.source == Source::Input => Completion::Ok(row.input),
            Some(_) if self.is_checked => Completion::Ok(ValueId::NIL),
            _ => Completion::Ok(output),
        }
    }

    /// Whether a boolean or a word for an outcome is a result.
    fn is_result(&self, values: &Values, output: ValueId) -> bool {
        if !self.is_checked || self.source == Source::Input {
            return false;
        }
        let is_word = values.as_text(output).is_some();
        let is_success = !self.words.is_empty() && outcome(values, output) == Some(EventType::Ok);
        !is_word || is_success || self.words.contains(&output)
    }
}

/// Returns the outputs that name an outcome, and that the specification accepts as results.
fn accepted_words<S: Specification + ?Sized>(
    probe: &Probe<'_, S>,
    tried: &[Tried<'_>],
) -> FxHashSet<ValueId> {
    let is_accepted = |(place, row): &&Tried<'_>| {
        let is_word = probe.values.as_text(row.output).is_some()
            && outcome(probe.values, row.output).is_some();
        is_word && probe.accepts(*place, Some(&probe.values.json(row.output)))
    };
    tried.iter().filter(is_accepted).map(|(_, row)| row.output).collect()
}

/// Finds where the results of a function are. The plain output wins if the specification accepts it
/// for any row that has an alternative. Otherwise the first alternative that fits does.
fn source<S: Specification + ?Sized>(
    probe: &Probe<'_, S>,
    f: &str,
    tried: &[Tried<'_>],
    may_be_in_input: bool,
) -> Source {
    let may_be_in_input =
        may_be_in_input && !tried.iter().any(|(place, _)| probe.uses_argument(*place));
    let is_read = is_observer(&f.to_lowercase()) || probe.specification.is_reader(f);
    let accepts = |place, result| probe.accepts(place, Some(&probe.values.json(result)));
    let mut wrappers = Wrappers::default();
    let mut found = None;
    for (place, row) in tried.iter().copied() {
        let (source, result) = match wrappers.parts(probe.values, row.output) {
            Some(wrapper) if wrapper.of_read(row.output) != row.output => {
                (Source::Wrapped, wrapper.of_read(row.output))
            }
            None if may_be_in_input && row.input != ValueId::NIL => (Source::Input, row.input),
            _ => continue,
        };
        // `null` fits the first state of many objects by chance.
        let has_no_output =
            is_read && row.output == ValueId::NIL && probe.rows.layout.output.is_none();
        if !has_no_output && accepts(place, row.output) {
            return Source::Output;
        }
        let fits = || has_no_output || accepts(place, result);
        if found.is_none() && fits() {
            found = Some(source);
        }
    }
    found.unwrap_or(Source::Output)
}

/// Whether a map has the field `"unknown": true`.
fn says_unknown(values: &Values, map: ValueId) -> bool {
    let is_unknown =
        |(name, value): (&String, &Value)| name.eq_ignore_ascii_case("unknown") && value == true;
    values.json(map).as_object().is_some_and(|parts| parts.iter().any(is_unknown))
}

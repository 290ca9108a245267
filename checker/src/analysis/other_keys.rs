//! Adds to the explanation of a violation that its read returned a value of another key.
//!
//! "1 was never added" suggests corrupt data. That 1 was added to another key points to a response
//! that reached the wrong request.

use checker_base::history::{Access, History, Outcome, ValueId, Values, View};
use checker_base::models::Model;
use checker_base::report::{CheckReport, Violation};
use checker_base::text::{describe, describe_value, name};
use checker_timeline::between::begun_between;
use rustc_hash::{FxHashMap, FxHashSet};

/// So many violations are explained, because each needs a pass over the history.
const VIOLATIONS_MAX: usize = 3;

/// Extends the first violations of the model's report. Returns whether any is about a value of
/// another key.
pub(super) fn explain(report: &mut CheckReport, history: &History, model: Model) -> bool {
    if !reads_what_was_written(model) {
        return false;
    }
    let mut has_foreign_value = false;
    for violation in report.violations.iter_mut().take(VIOLATIONS_MAX) {
        let step = culprit(violation, history).and_then(|read| foreign_value(read, history));
        has_foreign_value |= step.is_some();
        violation.explanation.extend(step);
    }
    has_foreign_value
}

/// The keys to which values were written.
#[derive(Default)]
pub(super) struct Writes<'a> {
    /// Each value with each of its keys.
    pairs: FxHashSet<(ValueId, ValueId)>,
    /// The first write of each value.
    first: FxHashMap<ValueId, View<'a>>,
    /// The event at which each value began to be written to a second key.
    second_key: FxHashMap<ValueId, usize>,
}

impl<'a> Writes<'a> {
    /// Finds the writes of the wanted values.
    pub(super) fn of(history: &'a History, is_wanted: impl Fn(ValueId) -> bool) -> Self {
        let mut writes = Self::default();
        let is_write = history.by_function(false, |f| Access::of(f).is_write());
        for (write, recorded) in history.views().zip(history.recorded()) {
            let value = payload(recorded.argument, history.values());
            if is_write[write.operation().function as usize] && is_wanted(value) {
                writes.add(value, write);
            }
        }
        writes
    }

    fn add(&mut self, value: ValueId, write: View<'a>) {
        let key = write.operation().key;
        self.pairs.insert((value, key));
        let first = self.first.entry(value).or_insert(write);
        if first.operation().key != key {
            self.second_key.entry(value).or_insert_with(|| write.invoked());
        }
    }

    /// Returns the write of a value that a read has returned, if the value belongs to another key.
    /// It does not if several keys had got it, because small values are written everywhere.
    pub(super) fn on_other_key(&self, read: &View<'_>, value: ValueId) -> Option<View<'a>> {
        let read_ended = read.completed()?;
        let first = self.first.get(&value)?;
        let is_own = self.pairs.contains(&(value, read.operation().key));
        let is_common = self.second_key.get(&value).is_some_and(|began| *began < read_ended);
        if is_own || is_common || first.invoked() > read_ended {
            return None;
        }
        Some(*first)
    }
}

/// Whether a read returns the arguments of writes as they are, and not their sum, for example.
fn reads_what_was_written(model: Model) -> bool {
    use Model::*;
    matches!(
        model,
        Register
            | CasRegister
            | Set
            | SetFull
            | List
            | Queue
            | TotalQueue
            | Stack
            | Stream
            | Delivery
    )
}

/// Returns the successful read with which a violation became certain.
fn culprit<'a>(violation: &Violation, history: &'a History) -> Option<View<'a>> {
    let last = violation.operations.iter().rfind(|it| it.completed == violation.time)?;
    let mut invoked = begun_between(history, last.invoked, last.invoked.saturating_add(1));
    let operation = invoked.find(|it| it.process() == last.process)?;
    let is_read = operation.outcome() == Outcome::Ok && !Access::of(operation.f()).is_write();
    is_read.then_some(operation)
}

fn foreign_value(read: View<'_>, history: &History) -> Option<String> {
    let values = history.values();
    let returned = elements(read, values);
    let wanted = FxHashSet::from_iter(returned.iter().copied());
    let writes = Writes::of(history, |value| wanted.contains(&value));
    returned.iter().find_map(|value| {
        let write = writes.on_other_key(&read, *value)?;
        let value = describe_value(&values.json(*value));
        Some(format!(
            "{value} was written only to another key, {}: {}.",
            name(&write.key()?),
            describe(write)
        ))
    })
}

/// Returns what a read has returned: one value, or the elements of a collection.
fn elements(read: View<'_>, values: &Values) -> Vec<ValueId> {
    let result = read.operation().value;
    let mut elements = match values.list(result) {
        Some(list) if read.f() != "receive" => list.iter().map(|it| payload(*it, values)).collect(),
        _ => vec![payload(result, values)],
    };
    elements.retain(|element| *element != ValueId::NIL);
    elements
}

/// Returns the value in `[old, new]` of a cas, in `[offset, value]` of a poll, or in
/// `[delivery, value]` of a receive. Any other value is returned as it is.
fn payload(value: ValueId, values: &Values) -> ValueId {
    values.pair(value).map_or(value, |(_, second)| second)
}

#[cfg(test)]
mod tests {
    use checker_base::history::Recorder;
    use serde_json::{Value, json};

    use super::*;

    /// Adds elements to keys, and describes a read of `pears`.
    fn described(adds: &[(&str, i64)], returned: Value) -> Option<String> {
        let mut recorder = Recorder::new();
        for (key, element) in adds {
            let add = recorder.invoke_on(0, "add", json!(key), json!(element));
            recorder.ok(add, json!(element));
        }
        let read = recorder.invoke_on(1, "read", json!("pears"), Value::Null);
        recorder.ok(read, returned);
        let history = recorder.history();
        foreign_value(history.views().next_back().unwrap(), &history)
    }

    #[test]
    fn value_belongs_to_another_key_only_if_no_third_one_got_it() {
        let step = described(&[("apples", 1), ("pears", 2)], json!([2, 1])).unwrap();
        assert!(
            step.starts_with("1 was written only to another key, apples: process 0: add 1"),
            "{step}"
        );
        assert_eq!(described(&[("apples", 1), ("pears", 1)], json!([1])), None);
        assert_eq!(described(&[("apples", 1), ("plums", 1)], json!([1])), None);
        assert_eq!(described(&[("apples", 1)], json!([3])), None);
    }
}

//! A history in which writes were tried and none succeeded proves nothing: an object that never
//! changes is consistent under every model.

use checker_base::history::{Access, History, Operation, Outcome, Shape, ValueId, Values};
use checker_base::models::{InitialValues, Model};
use checker_base::specification::{Call, CustomObject};
use serde_json::Value;

/// The writes of a history, which has the model's names for its operations.
pub struct Writes<'a> {
    pub history: &'a History,
    pub model: Model,
    pub object: Option<&'a CustomObject>,
    pub initial: &'a InitialValues,
}

impl Writes<'_> {
    /// Returns the number of writes if there are some, and none is known to have taken effect.
    pub(crate) fn all_in_vain(&self) -> Option<usize> {
        let changes = self.history.by_function(false, |f| match self.object {
            Some(object) => !object.specification.is_reader(f),
            None => Access::of(f).is_write(),
        });
        // A transaction is a write if one of its steps is. Otherwise the function decides.
        let is_write = |operation: &&Operation| {
            let mut steps = steps(self.history.values(), operation.value).peekable();
            let is_transaction = steps.peek().is_some() && self.object.is_none();
            if is_transaction {
                steps.any(|(f, _)| Access::of(f).is_write())
            } else {
                changes[operation.function as usize]
            }
        };
        let recorded =
            self.history.views().filter(|view| !view.is_initial()).map(|view| view.operation());
        let writes = recorded.clone().filter(is_write);
        if writes.clone().any(|write| write.outcome == Outcome::Ok) {
            return None;
        }

        // A write of unknown outcome took effect if a read shows a change.
        let may_have_written = writes.clone().any(|write| write.outcome != Outcome::Fail);
        let mut reads = recorded.filter(|operation| operation.outcome == Outcome::Ok).peekable();
        let first = reads.peek().copied();
        let is_seen =
            may_have_written && reads.any(|read| self.shows_a_change(read, first.unwrap_or(read)));
        let count = writes.count();
        if count == 0 || is_seen { None } else { Some(count) }
    }

    /// Whether a read returned something that its object did not begin with. `first` is the first
    /// successful operation, which stands in for the unknown initial balances of a bank.
    fn shows_a_change(&self, read: &Operation, first: &Operation) -> bool {
        let values = self.history.values();
        if let Some(CustomObject { specification, .. }) = self.object {
            let place =
                self.history.operations().partition_point(|other| other.invoked < read.invoked);
            let view = self.history.view(place);
            let recorded = self.history.recorded()[place];
            let argument = values.json(recorded.argument);
            let result = values.json(recorded.response);
            let call = Call::new(view.f(), &argument, Some(&result));
            // A result that the initial state cannot give shows a change.
            return specification
                .try_step(&specification.initial(), &call)
                .is_ok_and(|next| next.is_empty());
        }
        if self.model == Model::Bank && self.initial.is_empty() {
            return !values.same(read.value, first.value);
        }

        let is_initial = |value: &Value| {
            self.initial.all.iter().chain(self.initial.keys.values()).any(|state| state == value)
        };
        let is_new = |result| {
            if self.is_empty(result) {
                return false;
            }
            self.initial.is_empty() || !is_initial(&values.json(result))
        };
        let mut results = steps(values, read.value).map(|(_, result)| result).peekable();
        if results.peek().is_some() { results.any(is_new) } else { is_new(read.value) }
    }

    /// Whether a result is that of a new object.
    fn is_empty(&self, result: ValueId) -> bool {
        match self.history.values().shape(result) {
            Shape::Nil | Shape::List([]) => true,
            Shape::Map(entries) => entries.iter().all(|entry| self.is_empty(entry[1])),
            Shape::Text("") => self.model == Model::Kv,
            Shape::Integer(0) => self.model.names("add"),
            Shape::List([_, ValueId::FALSE]) => self.model == Model::Set,
            _ => false,
        }
    }
}

/// Lists the steps of a transaction: the name of each, and its value or result.
fn steps(values: &Values, value: ValueId) -> impl Iterator<Item = (&str, ValueId)> {
    let steps = values.list(value).unwrap_or_default().iter();
    steps.filter_map(|step| {
        let (f, rest) = values.list(*step)?.split_first()?;
        let f = values
            .as_text(*f)
            .filter(|f| Access::of(f).is_write() || matches!(*f, "r" | "read" | "poll"))?;
        // Every step but a poll has a key before its value.
        let value = if f == "poll" { rest.first() } else { rest.get(1) };
        Some((f, value.copied().unwrap_or_default()))
    })
}

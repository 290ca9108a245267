//! Other names of operations. People and tools call the same thing `enqueue`, `enq` or `push`. A
//! name is read only where the model leaves it one meaning.

use std::borrow::Cow;

use crate::history::{History, ValueId, Values};
use crate::models::Model;
use crate::models::Model::{
    BoundedStaleness, CasRegister, Counter, CounterBounds, Delivery, EventualCounter, Kv, Lease,
    List, ListAppend, Lock, Mutex, Queue, Register, RwRegister, Set, SetFull, Stream, TotalQueue,
};

/// What an operation of another name does with its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// It uses its value as the operation of the model does.
    Same,
    /// It has no argument and writes `null`. Its response is not checked.
    Nothing,
    /// It adds its argument, or 1 if it has none.
    Increment,
    /// It subtracts its argument, or 1 if it has none.
    Decrement,
}

use Meaning::{Decrement, Increment, Nothing, Same};

/// The operation of some models, its other names, and what they mean.
type Row = (&'static [Model], &'static str, Meaning, &'static [&'static str]);

const REGISTERS: &[Model] = &[Register, CasRegister, BoundedStaleness];
const COUNTERS: &[Model] = &[Counter, CounterBounds, EventualCounter];
const SETS: &[Model] = &[Set, SetFull];
const QUEUES: &[Model] = &[Queue, TotalQueue];
const LOCKS: &[Model] = &[Lock, Mutex];

const TABLE: &[Row] = &[
    (REGISTERS, "read", Same, &["get"]),
    (REGISTERS, "write", Same, &["put", "set"]),
    (REGISTERS, "write", Nothing, &["delete", "del"]),
    (REGISTERS, "cas", Same, &["compare-and-set", "compare_and_set"]),
    (&[Kv], "get", Same, &["read"]),
    (&[Kv], "put", Same, &["write", "set"]),
    (&[Kv], "put", Nothing, &["delete", "del"]),
    (COUNTERS, "add", Increment, &["inc", "incr", "increment"]),
    (COUNTERS, "add", Decrement, &["dec", "decr", "decrement"]),
    (COUNTERS, "read", Same, &["get"]),
    (SETS, "add", Same, &["insert", "broadcast"]),
    (SETS, "remove", Same, &["delete", "del"]),
    (QUEUES, "enqueue", Same, &["enq", "push"]),
    (QUEUES, "dequeue", Same, &["deq", "pop"]),
    (LOCKS, "acquire", Same, &["lock"]),
    (LOCKS, "release", Same, &["unlock"]),
    (&[List], "append", Same, &["add", "push"]),
    (&[List], "read", Same, &["get"]),
    (&[Stream], "send", Same, &["write", "produce", "put", "delete", "del"]),
    (&[Stream], "poll", Same, &["watch", "consume"]),
    // Jepsen's clients start again after these.
    (&[Stream], "assign", Same, &["crash", "debug-topic-partitions"]),
    (&[Delivery], "publish", Same, &["enqueue", "enq", "send", "produce"]),
    (&[Delivery], "receive", Same, &["dequeue", "deq", "consume", "fetch"]),
    (&[Delivery], "ack", Same, &["acknowledge"]),
    (&[Delivery], "nack", Same, &["nak", "reject"]),
    (
        &[Lease],
        "acquire",
        Same,
        &["lock", "try-lock", "try_lock", "trylock", "try-acquire", "try_acquire", "grant"],
    ),
    (
        &[Lease],
        "renew",
        Same,
        &["keepalive", "keep-alive", "keep_alive", "refresh", "extend", "heartbeat"],
    ),
    (&[Lease], "release", Same, &["unlock", "revoke"]),
    (&[Lease], "write", Same, &["put", "fenced-write", "fenced_write"]),
];

impl Model {
    /// Whether the operation, by this or another name, is characteristic of the model.
    #[doc(hidden)]
    pub fn reads(self, f: &str) -> bool {
        self.names(f) || meaning(self, f).is_some()
    }
}

/// Lists the operations of a model that have other names, with these and what they mean.
fn aliases(model: Model) -> impl Iterator<Item = (&'static str, Meaning, &'static [&'static str])> {
    let rows =
        TABLE.iter().filter(move |(models, own, ..)| models.contains(&model) && model.names(own));
    rows.map(|&(_, own, meaning, others)| (own, meaning, others))
}

/// Returns the operation of the model that another name stands for, and what it means.
pub fn meaning(model: Model, f: &str) -> Option<(&'static str, Meaning)> {
    let is_same = |name: &&str| name.eq_ignore_ascii_case(f);
    // The model's own name in another case, such as `Read`, is an alias too.
    let capitalized = model.operations().iter().copied().find(is_same).filter(|own| *own != f);
    if let Some(own) = capitalized {
        return Some((own, Same));
    }
    let (own, meaning, _) = aliases(model).find(|(_, _, others)| others.iter().any(is_same))?;
    Some((own, meaning))
}

/// Returns the name that a model has for an operation.
pub fn own_name(model: Model, f: &str) -> Option<&'static str> {
    let own = model.operations().iter().copied().find(|own| *own == f);
    own.or_else(|| meaning(model, f).map(|(own, _)| own))
}

/// Whether the name of an operation implies its value, as `delete` and `incr` do.
pub fn implies_value(model: Model, f: &str) -> bool {
    meaning(model, f).is_some_and(|(_, meaning)| meaning != Same)
}

/// Lists the other names that a model reads.
pub fn others(model: Model) -> impl Iterator<Item = &'static str> {
    aliases(model)
        .flat_map(|(_, _, others)| others.iter().copied())
        .filter(move |name| !model.names(name))
}

/// Gives every operation the name that the model has for it.
pub fn canonical(history: Cow<'_, History>, model: Model) -> Result<Cow<'_, History>, String> {
    let is_txn = |f: &str| matches!(model, ListAppend | RwRegister) && has_steps(&history, f);
    let replacement = |f: &str| match meaning(model, f) {
        _ if f == "txn" => None,
        // Its aliases differ from it in a consumer group, so the check needs their names.
        Some(("assign", _)) => None,
        None if is_txn(f) => Some(("txn", Same)),
        other => other,
    };
    let replacements = history.by_function(None, replacement);
    if replacements.iter().all(Option::is_none) {
        return Ok(history);
    }

    let mut renamed = history.into_owned();
    renamed.change_operations(|values, operation| {
        let (f, meaning) = replacements[operation.function as usize]?;
        Some((f, meaning.value(values, operation.value)))
    })?;
    Ok(Cow::Owned(renamed))
}

impl Meaning {
    /// Returns the value that the operation of the model has.
    fn value(self, values: &mut Values, value: ValueId) -> ValueId {
        match (self, value) {
            (Same, _) => value,
            (Nothing, _) => ValueId::NIL,
            (Increment, ValueId::NIL) => values.integer(1),
            (Decrement, ValueId::NIL) => values.integer(-1),
            (Increment, _) => value,
            (Decrement, _) => match values.as_integer(value).and_then(i64::checked_neg) {
                Some(negated) => values.integer(negated),
                None => value,
            },
        }
    }
}

/// Whether every operation of a function is a transaction. Elle does not look at their names.
pub(super) fn has_steps(history: &History, f: &str) -> bool {
    let Some(function) = history.function(f) else { return false };
    let mut operations = history.operations().iter().filter(|o| o.function == function).peekable();
    operations.peek().is_some() && operations.all(|o| is_transaction(history.values(), o.value))
}

/// Whether a value is a list of steps such as `["r", "x", null]`.
fn is_transaction(values: &Values, value: ValueId) -> bool {
    let is_step = |step: &ValueId| match values.list(*step) {
        Some([f, _, ..]) => {
            const STEPS: [&str; 10] =
                ["r", "w", "append", "read", "write", "d", "del", "delete", "rp", "scan"];
            values.as_text(*f).is_some_and(|f| STEPS.contains(&f))
        }
        _ => false,
    };
    values.list(value).is_some_and(|steps| !steps.is_empty() && steps.iter().all(is_step))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::history;

    /// Expects that an operation `f value` is read as another.
    fn check(model: Model, operation: &str, expected: &str) {
        let begin = format!("0 invoke {operation}");
        let end = format!("0 ok {operation}");
        let history = history(&[(0, &begin), (1, &end)]);
        let renamed = canonical(Cow::Borrowed(&history), model).unwrap();
        let view = renamed.view(0);
        assert_eq!(format!("{} {}", view.f(), view.value()), expected, "{model}");
    }

    #[test]
    fn other_names_mean_what_the_model_leaves_them() {
        check(Register, "set 3", "write 3");
        check(Register, "delete null", "write null");
        check(Kv, "delete null", "put null");
        check(Set, "delete 3", "remove 3");
        check(Counter, "incr null", "add 1");
        check(Counter, "decr 3", "add -3");
        check(Queue, "push 3", "enqueue 3");
        check(Model::Stack, "push 3", "push 3");
        check(List, "add 3", "append 3");
        check(RwRegister, r#"read [["r","x",3]]"#, r#"txn [["r","x",3]]"#);
        check(RwRegister, "read 3", "read 3");
    }

    #[test]
    fn no_name_has_two_meanings_in_a_model() {
        for model in Model::all() {
            let mut names: Vec<_> = others(model).collect();
            names.sort_unstable();
            assert!(names.windows(2).all(|two| two[0] != two[1]), "{model}: {names:?}");
        }
    }
}

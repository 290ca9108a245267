//! Finds what objects held before anything changed them, to suggest it as their initial state.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;

use super::Model;
use super::initial::{InitialValues, operations, steps};
use crate::history::{History, Outcome, ValueId, Values, View};

/// An observation or a change of an object, by an operation or a step of a transaction.
#[derive(Clone, Copy, Debug)]
enum Access {
    /// It found the object in this state.
    Found(ValueId),
    /// It found this element.
    FoundElement(ValueId),
    /// It found the object held.
    FoundHeld,
    /// It may have changed the object, or added this element.
    Changed(ValueId),
}

use Access::{Changed, Found, FoundElement, FoundHeld};

impl InitialValues {
    /// Returns what objects held before anything changed them, where it is not what a new object
    /// holds, and the elements that nothing had added. Leaves out each value that `is_foreign` to
    /// the operation that found it.
    #[doc(hidden)]
    pub fn seen(
        history: &History,
        model: Model,
        is_foreign: impl Fn(&View<'_>, ValueId) -> bool,
    ) -> Self {
        let mut states = states(history, model, is_foreign);
        states.retain(|key, state| operations(model, *key, state).is_ok());

        // If all keys have the same state, one option gives it.
        let mut others = states.values();
        let first = others.next();
        let common = first.filter(|first| others.all(|other| other == *first)).cloned();
        match common {
            Some(state) => Self { all: Some(state), keys: BTreeMap::new() },
            None => {
                let name = |(key, state)| (history.values().words(key), state);
                Self { all: None, keys: states.into_iter().map(name).collect() }
            }
        }
    }
}

/// The invocations of the first two operations that may have changed each key. The second one is
/// needed because an operation such as a cas finds a state before its own change. `usize::MAX`
/// stands for none.
struct Changes(FxHashMap<ValueId, [usize; 2]>);

impl Changes {
    fn of(history: &History, model: Model) -> Self {
        let mut changes: FxHashMap<ValueId, [usize; 2]> = FxHashMap::default();
        each_change(history, model, |view, key, _| {
            let begin = view.invoked();
            let [first, second] = changes.entry(key).or_insert([begin, usize::MAX]);
            if begin != *first && *second == usize::MAX {
                *second = begin;
            }
        });
        Self(changes)
    }

    /// Whether an operation ended before any other could change the object.
    fn is_early(&self, key: ValueId, view: &View<'_>) -> bool {
        let [first, second] = self.0.get(&key).copied().unwrap_or([usize::MAX; 2]);
        let next = if first == view.invoked() { second } else { first };
        view.completed().is_some_and(|end| end < next)
    }
}

/// Returns the state in which each object was found.
fn states(
    history: &History,
    model: Model,
    is_foreign: impl Fn(&View<'_>, ValueId) -> bool,
) -> FxHashMap<ValueId, Value> {
    let values = history.values();
    let changes = Changes::of(history, model);
    let mut states = FxHashMap::default();
    let mut elements = Elements::default();
    // The keys that the current operation has changed so far.
    let mut changed = FxHashSet::default();
    for view in history.views().filter(|view| view.outcome() == Outcome::Ok) {
        changed.clear();
        each_access(history, model, &view, |key, access| match access {
            Changed(_) => _ = changed.insert(key),
            Found(value) | FoundElement(value) if is_foreign(&view, value) => {}
            FoundElement(element) => elements.insert(key, element),
            FoundHeld if changes.is_early(key, &view) => _ = states.insert(key, "held".into()),
            FoundHeld => {}
            Found(state) => {
                let listed = values.list(state).unwrap_or_default();
                let is_early = !changed.contains(&key) && changes.is_early(key, &view);
                if !is_early || listed.iter().any(|it| is_foreign(&view, *it)) {
                    // This is not the initial state, but it may hold elements that nothing added.
                    let own = listed.iter().filter(|it| !is_foreign(&view, **it));
                    own.for_each(|element| elements.insert(key, *element));
                } else if !is_new(values, state, model) {
                    states.entry(key).or_insert_with(|| values.json(state));
                }
            }
        });
    }
    for (key, elements) in elements.never_added(history, model) {
        states.entry(key).or_insert_with(|| elements.into());
    }
    states
}

/// The elements that were found, each with its key.
#[derive(Default)]
struct Elements {
    in_order: Vec<(ValueId, ValueId)>,
    all: FxHashSet<(ValueId, ValueId)>,
}

impl Elements {
    fn insert(&mut self, key: ValueId, element: ValueId) {
        if element.is_structure() {
            return;
        }
        let is_new = self.all.insert((key, element));
        if is_new {
            self.in_order.push((key, element));
        }
    }

    /// Returns the elements of each key that no operation added, the oldest first.
    fn never_added(mut self, history: &History, model: Model) -> FxHashMap<ValueId, Vec<Value>> {
        if !self.all.is_empty() {
            each_change(history, model, |_, key, element| _ = self.all.remove(&(key, element)));
        }
        if model == Model::Stack {
            self.in_order.reverse();
        }
        let mut by_key: FxHashMap<ValueId, Vec<Value>> = FxHashMap::default();
        for (key, element) in self.in_order.iter().filter(|found| self.all.contains(found)) {
            by_key.entry(*key).or_default().push(history.values().json(*element));
        }
        by_key
    }
}

/// Visits each change that may have happened, with its key and element.
fn each_change(
    history: &History,
    model: Model,
    mut visit: impl FnMut(&View<'_>, ValueId, ValueId),
) {
    for view in history.views().filter(|view| view.outcome() != Outcome::Fail) {
        each_access(history, model, &view, |key, access| {
            if let Changed(element) = access {
                visit(&view, key, element);
            }
        });
    }
}

/// Whether a new object is in this state.
fn is_new(values: &Values, state: ValueId, model: Model) -> bool {
    let is_zero_counter = values.as_integer(state) == Some(0) && model.names("add");
    let is_empty =
        values.list(state).is_some_and(<[_]>::is_empty) || values.as_text(state) == Some("");
    state == ValueId::NIL || is_zero_counter || is_empty
}

/// Visits what an operation says about the objects that it touched, in its order.
fn each_access(
    history: &History,
    model: Model,
    view: &View<'_>,
    mut visit: impl FnMut(ValueId, Access),
) {
    let values = history.values();
    let operation = view.operation();
    let mut has_steps = false;
    if values.list(operation.value).is_some() {
        for (f, key, value) in steps(history, model, operation.value) {
            visit(key, if matches!(f, "r" | "read") { Found(value) } else { Changed(value) });
            has_steps = true;
        }
    }
    if !has_steps {
        each_access_of_object(values, model, view, |access| visit(operation.key, access));
    }
}

/// Visits the accesses of an operation that is no transaction.
fn each_access_of_object(
    values: &Values,
    model: Model,
    view: &View<'_>,
    mut visit: impl FnMut(Access),
) {
    let value = view.id();
    // The result of an operation on a set stands beside its element.
    let (element, result) = match values.pair(value) {
        Some((element, result @ (ValueId::TRUE | ValueId::FALSE))) => (element, result),
        _ => (value, ValueId::NIL),
    };
    let was_found = result == ValueId::TRUE;
    let listed = || values.list(value).into_iter().flatten().copied();
    match view.f() {
        "read" | "get" => visit(Found(value)),
        "cas" => {
            if let Some((old, _)) = values.pair(value) {
                visit(Found(old));
            }
            visit(Changed(ValueId::NIL));
        }
        "dequeue" | "pop" | "peek" if value == ValueId::NIL => {}
        "dequeue" | "pop" | "peek" => visit(FoundElement(value)),
        "send" => visit(Changed(values.pair(value).map_or(value, |(_, sent)| sent))),
        "poll" => {
            for (_, polled) in listed().filter_map(|entry| values.pair(entry)) {
                visit(FoundElement(polled));
            }
        }
        "drain" => listed().map(FoundElement).for_each(visit),
        "contains" if was_found => visit(FoundElement(element)),
        "remove" => {
            if was_found {
                visit(FoundElement(element));
            }
            visit(Changed(ValueId::NIL));
        }
        "release" if model == Model::Mutex => {
            visit(FoundHeld);
            visit(Changed(ValueId::NIL));
        }
        "contains" | "txn" => {}
        _ => visit(Changed(element)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::history;

    fn suggested(model: Model, lines: &str) -> String {
        let lines: Vec<_> = lines.lines().zip(0..).map(|(line, time)| (time, line)).collect();
        InitialValues::seen(&history(&lines), model, |_, _| false).to_string()
    }

    #[test]
    fn state_before_the_first_change_is_suggested() {
        let reads = "0 invoke read\n0 ok read 7\n0 invoke write 1\n0 ok write 1\n0 invoke read\n0 ok read 2";
        assert_eq!(suggested(Model::Register, reads), "--initial 7");
        let late = "1 invoke write 1\n0 invoke read\n0 ok read 7\n1 ok write 1";
        assert_eq!(suggested(Model::Register, late), "");
        let txn = r#"0 invoke txn [["r","x",null],["r","y",null]]
0 ok txn [["r","x","it's"],["r","y",5]]"#;
        assert_eq!(suggested(Model::RwRegister, txn), r#"--initial 'x="it'\''s"' --initial y=5"#);
        assert_eq!(suggested(Model::Counter, "0 invoke read\n0 ok read 0"), "");
    }

    #[test]
    fn operation_that_finds_a_state_and_changes_it_suggests_it() {
        let cas = "0 invoke cas [5,6]\n0 ok cas [5,6]\n0 invoke read\n0 ok read 6";
        assert_eq!(suggested(Model::CasRegister, cas), "--initial 5");
        let late = format!("1 invoke write 5\n{cas}");
        assert_eq!(suggested(Model::CasRegister, &late), "");
        let failed = "0 invoke cas [5,6]\n0 fail cas [5,6]";
        assert_eq!(suggested(Model::CasRegister, failed), "");
        let txn = r#"0 invoke txn [["r","x",null],["w","x",6],["r","x",null]]
0 ok txn [["r","x",5],["w","x",6],["r","x",6]]"#;
        assert_eq!(suggested(Model::RwRegister, txn), "--initial 5");
        assert_eq!(suggested(Model::MultiRegister, txn), "--initial 5");
        let own = txn.replace(r#"["r","x",5],"#, "").replace(r#"["r","x",null],["w""#, r#"["w""#);
        assert_eq!(suggested(Model::RwRegister, &own), "");
    }

    #[test]
    fn elements_that_no_client_added_are_suggested() {
        let taken = |f: &str| {
            format!(
                "0 invoke add 9\n0 ok add 9\n0 invoke {f}\n0 ok {f} 7\n0 invoke {f}\n0 ok {f} 8"
            )
        };
        let queue = taken("dequeue").replace("add", "enqueue");
        assert_eq!(suggested(Model::Queue, &queue), "--initial '[7,8]'");
        assert_eq!(suggested(Model::TotalQueue, &queue), "--initial '[7,8]'");
        let stack = taken("pop").replace("add", "push");
        assert_eq!(suggested(Model::Stack, &stack), "--initial '[8,7]'");
        let read = "0 invoke add 9\n0 ok add 9\n0 invoke read\n0 ok read [7,9]";
        assert_eq!(suggested(Model::Set, read), "--initial '[7]'");
        assert_eq!(suggested(Model::List, &read.replace("add", "append")), "--initial '[7]'");
        let removed = "0 invoke remove 7\n0 ok remove [7,true]";
        assert_eq!(suggested(Model::Set, removed), "--initial '[7]'");
        let txn = r#"0 invoke txn [["append","x",9],["r","x",null]]
0 ok txn [["append","x",9],["r","x",[7,9]]]"#;
        assert_eq!(suggested(Model::ListAppend, txn), "--initial '[7]'");
        // All of them, so that the option can be copied.
        let many = (1..=30).map(|element| format!("0 invoke pop\n0 ok pop {element}\n"));
        let all: Vec<_> = (1..=30).rev().map(|element| element.to_string()).collect();
        let suggestion = format!("--initial '[{}]'", all.join(","));
        assert_eq!(suggested(Model::Stack, &many.collect::<String>()), suggestion);
        assert_eq!(
            suggested(Model::Mutex, "0 invoke release\n0 ok release"),
            r#"--initial '"held"'"#
        );
        assert_eq!(suggested(Model::Queue, "0 invoke dequeue\n0 ok dequeue null"), "");
        let poll = "0 invoke send 9\n0 ok send [1,9]\n0 invoke poll 0\n0 ok poll [[0,7],[1,9]]";
        assert_eq!(suggested(Model::Stream, poll), "--initial '[7]'");
    }
}

//! Rejects a history in which a completion contradicts the argument of its invocation.
//!
//! In Jepsen's format, the completion of a write repeats the argument or has no value. Suppose that
//! `write 1` completes with 2. The client may have written 2, or recorded the server's response to
//! writing 1. Either guess could give a wrong verdict, so the history is malformed.

use checker_base::history::{History, Outcome, ValueId, Values, View};
use checker_base::import::wrapper::outcome;
use checker_base::models::Model;
use checker_base::models::names::{Meaning, implies_value, meaning, own_name};
use checker_base::text::{describe_value, name};
use rustc_hash::FxHashSet;

/// Checks each completion against its invocation. The error names the first that contradicts it.
pub(super) fn validate(history: &History, model: Model) -> Result<(), String> {
    let rules = history.by_function(Allowed::Anything, |f| Allowed::of(model, f));
    let mut late_values = None; // It takes a pass over the history, and is rarely needed.
    for (place, argument) in history.arguments() {
        let operation = &history.operations()[place];
        if rules[operation.function as usize].matches(history.values(), argument, operation.value) {
            continue;
        }
        let late_values = late_values.get_or_insert_with(|| LateValues::of(history, model));
        if argument != ValueId::NIL || !late_values.is_written_value(place) {
            return Err(contradiction(history, place, argument));
        }
    }
    late_values.map_or(Ok(()), LateValues::reject_unknown_writes)
}

/// The values that the completion of an operation may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Allowed {
    /// Any value: it is a result, as of a read, or no check uses it.
    Anything,
    /// The argument, even if that is null: `write null` clears a register.
    Argument,
    /// The argument, or any value if the invocation has none: `enqueue` may complete with 5.
    ArgumentIfGiven,
    /// What `ArgumentIfGiven` allows, or the argument with a boolean result: `contains 5` completes
    /// with `[5, true]`.
    WithBoolean,
    /// The argument, alone or after its offset: `send 5` completes with `[0, 5]`.
    WithOffset,
}

impl Allowed {
    fn of(model: Model, f: &str) -> Self {
        if model.operations().is_empty() {
            return Self::Anything;
        }
        let alias = if model.names(f) { None } else { meaning(model, f) };
        let (f, meaning) = alias.unwrap_or((f, Meaning::Same));
        match (model, f) {
            (Model::Stream, "send" | "txn") => Self::WithOffset,
            (Model::Stream | Model::Lease, _) => Self::Anything,
            (Model::MultiRegister | Model::ListAppend | Model::RwRegister, _) => {
                Self::ArgumentIfGiven
            }
            // `delete` writes null, whatever it returns.
            _ if meaning == Meaning::Nothing => Self::Anything,
            // `incr` without an argument adds 1, so a value in its completion is not the amount.
            _ if matches!(meaning, Meaning::Increment | Meaning::Decrement) => Self::Argument,
            (Model::Set | Model::SetFull, "add" | "remove" | "contains") => Self::WithBoolean,
            (_, "write" | "put") => Self::Argument,
            (_, "add" | "append" | "enqueue" | "push" | "cas" | "txn") => Self::ArgumentIfGiven,
            (_, "publish" | "ack" | "nack") => Self::ArgumentIfGiven,
            _ => Self::Anything,
        }
    }

    fn matches(self, values: &Values, argument: ValueId, completion: ValueId) -> bool {
        match self {
            Self::Anything => true,
            Self::ArgumentIfGiven | Self::WithBoolean if argument == ValueId::NIL => true,
            Self::WithBoolean if adds_boolean(values, argument, completion) => true,
            Self::WithOffset => {
                is_same_entry(values, argument, completion)
                    || is_same_stream_transaction(values, argument, completion)
            }
            _ => {
                values.same(argument, completion)
                    || is_same_transaction(values, argument, completion)
            }
        }
    }
}

/// Whether the completion is `[argument, true]` or `[argument, false]`.
fn adds_boolean(values: &Values, argument: ValueId, completion: ValueId) -> bool {
    let Some((element, result)) = values.pair(completion) else { return false };
    values.same(element, argument) && matches!(result, ValueId::TRUE | ValueId::FALSE)
}

/// Whether the completion is the argument or `[offset, argument]`.
fn is_same_entry(values: &Values, argument: ValueId, completion: ValueId) -> bool {
    values.same(argument, completion)
        || values.pair(completion).is_some_and(|(_, entry)| values.same(argument, entry))
}

/// Whether two transactions on a stream differ only in offsets and in the results of polls.
fn is_same_stream_transaction(values: &Values, argument: ValueId, completion: ValueId) -> bool {
    let (Some(invoked), Some(completed)) = (values.list(argument), values.list(completion)) else {
        return false;
    };
    let parts = |step: &ValueId| values.list(*step).unwrap_or_default();
    let mut steps = invoked.iter().map(parts).zip(completed.iter().map(parts));
    invoked.len() == completed.len()
        && steps.all(|pair| match pair {
            ([f, key, value], [g, other_key, entry]) => {
                f == g && values.same(*key, *other_key) && is_same_entry(values, *value, *entry)
            }
            ([f, ..], [g, ..]) => f == g,
            _ => false,
        })
}

/// Whether two transactions differ only in the results of reads. The completion may omit reads.
fn is_same_transaction(values: &Values, argument: ValueId, completion: ValueId) -> bool {
    let (Some(invoked), Some(completed)) = (values.list(argument), values.list(completion)) else {
        return false;
    };
    let mut completed = completed.iter().peekable();
    for step in invoked {
        let is_omitted = completed.next_if(|other| is_same_step(values, *step, **other)).is_none();
        if is_omitted && !values.is_read(*step) {
            return false;
        }
    }
    completed.next().is_none()
}

/// Compares two steps `[f, key, value]`. Only the value of a write must be equal. The check of
/// transactions rejects unknown steps later.
fn is_same_step(values: &Values, invoked: ValueId, completed: ValueId) -> bool {
    let (Some([f, key, value @ ..]), Some([g, other_key, result @ ..])) =
        (values.list(invoked), values.list(completed))
    else {
        return false;
    };
    let value = value.first().copied().unwrap_or_default();
    let result = result.first().copied().unwrap_or_default();

    let kind = step_kind(values, *f);
    let is_synonym = || kind.is_some() && kind == step_kind(values, *g);
    let is_same_kind = f == g || is_synonym();
    if !is_same_kind || !values.same(*key, *other_key) {
        return false;
    }
    let is_write = matches!(kind, Some("w" | "append"));
    !is_write || values.same(value, result)
}

/// Returns the short name of a step.
fn step_kind(values: &Values, f: ValueId) -> Option<&str> {
    values.as_text(f).map(|name| match name {
        "read" => "r",
        "write" => "w",
        name => name,
    })
}

/// Evidence about writes that have a value only in their completion. Such a write either wrote that
/// value, or wrote null and got it as the response.
struct LateValues<'a> {
    history: &'a History,
    /// Whether an operation is a write, by function.
    is_write: Vec<bool>,
    /// Whether any write has a value in its invocation.
    has_arguments: bool,
    /// The values, as JSON, that other operations returned and no write has as its argument.
    unexplained: FxHashSet<String>,
}

impl<'a> LateValues<'a> {
    fn of(history: &'a History, model: Model) -> Self {
        let is_write = history.by_function(false, |f| {
            !implies_value(model, f) && matches!(own_name(model, f), Some("write" | "put"))
        });
        let json = |value| history.values().json(value).to_string();
        let mut arguments = Vec::new();
        let mut unexplained = FxHashSet::default();
        for (operation, recorded) in history.operations().iter().zip(history.recorded()) {
            if is_write[operation.function as usize] {
                arguments.push(recorded.argument);
            } else if operation.outcome == Outcome::Ok {
                unexplained.insert(json(operation.value));
            }
        }
        let has_arguments = arguments.iter().any(|argument| *argument != ValueId::NIL);
        for argument in arguments {
            unexplained.remove(&json(argument));
        }
        Self { history, is_write, has_arguments, unexplained }
    }

    /// Whether an operation wrote the value of its completion. It did if a client read that value,
    /// or if all writes are recorded this way and the value is no status such as `"OK"`.
    fn is_written_value(&self, place: usize) -> bool {
        let operation = &self.history.operations()[place];
        if !self.is_write[operation.function as usize] {
            return false;
        }
        let values = self.history.values();
        let is_status =
            operation.value != ValueId::FALSE && outcome(values, operation.value).is_some();
        let is_recorded_late = !self.has_arguments && !is_status;
        let was_read = || self.unexplained.contains(&values.json(operation.value).to_string());
        is_recorded_late || was_read()
    }

    /// Rejects a write that never got its value, if a read returned one that no other write has.
    /// The read would otherwise be a false positive.
    fn reject_unknown_writes(mut self) -> Result<(), String> {
        let is_write = |view: &View<'_>| self.is_write[view.operation().function as usize];
        for write in self.history.views().filter(is_write) {
            self.unexplained.remove(&write.value().to_string());
        }
        // Null is the initial value, and a list is the `[old, new]` of a cas.
        if self.unexplained.iter().all(|value| value == "null" || value.starts_with('[')) {
            return Ok(());
        }
        let mut writes = self.history.views().filter(is_write);
        match writes.find(|write| write.completed().is_none() && write.id() == ValueId::NIL) {
            None => Ok(()),
            Some(write) => Err(format!(
                "line {}: this write may have taken effect, and it is not known with which value: \
                 record the value on the invocation of each write",
                write.line()
            )),
        }
    }
}

/// Formats the error for a completion that contradicts its argument.
fn contradiction(history: &History, place: usize, argument: ValueId) -> String {
    let operation = history.view(place);
    let values = history.values();
    let began = describe_value(&values.json(argument));
    let ended = describe_value(&values.json(operation.id()));
    let f = name(operation.f());
    let line = operation.line();
    let end = operation.completed().map_or(line, |event| history.line(event));
    let remedy = if history.origin.is_mapped {
        ": in the map, put `result` under the `operations` that have one"
    } else {
        ""
    };
    format!(
        "line {end}: this {f} began with {began} (line {line}) and ended ok with {ended}, so it is \
         not known which of them took effect; the value of a completion must repeat the argument \
         or be null, whatever the server returned{remedy}"
    )
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::history;

    use super::*;

    /// Validates one operation, given as `f argument completion`.
    fn check(model: Model, operation: &str, agrees: bool) {
        let words: Vec<_> = operation.split(' ').collect();
        let [f, argument, completion] = words[..] else { panic!("{operation}") };
        let begin = format!("0 invoke {f} {argument}");
        let end = format!("0 ok {f} {completion}");
        let found = validate(&history(&[(0, &begin), (1, &end)]), model);
        assert_eq!(found.is_ok(), agrees, "{model}: {operation}: {found:?}");
        if let Err(reason) = found {
            assert!(reason.contains("line 2") && reason.contains(argument), "{reason}");
            assert!(reason.contains(completion), "{reason}");
        }
    }

    #[test]
    fn completion_of_a_change_may_not_differ_from_its_argument() {
        for (model, f) in [
            (Model::Register, "write"),
            (Model::Register, "set"),
            (Model::Kv, "put"),
            (Model::Kv, "append"),
            (Model::Counter, "add"),
            (Model::CounterBounds, "add"),
            (Model::Set, "add"),
            (Model::Set, "remove"),
            (Model::Set, "contains"),
            (Model::SetFull, "broadcast"),
            (Model::Queue, "enqueue"),
            (Model::TotalQueue, "enqueue"),
            (Model::Delivery, "publish"),
            (Model::Delivery, "ack"),
            (Model::Stack, "push"),
            (Model::List, "append"),
            (Model::MonotonicReads, "write"),
            (Model::SessionGuarantees, "append"),
        ] {
            for completion in ["\"OK\"", "2", "true", "[1,2]"] {
                check(model, &format!("{f} 1 {completion}"), false);
            }
            check(model, &format!("{f} 1 1"), true);
            check(model, &format!("{f} 1 null"), true);
        }
        check(Model::CasRegister, "cas [1,2] [1,2]", true);
        check(Model::CasRegister, "cas [1,2] [1,3]", false);
        check(Model::CasRegister, "cas [1,2] true", false);
        check(Model::Register, "write null 5", true);
        check(Model::Register, "write null \"OK\"", false);
        check(Model::Counter, "incr null 5", false);
        check(Model::Queue, "enqueue null 5", true);
    }

    #[test]
    fn results_are_no_contradiction() {
        check(Model::Set, "add 1 [1,true]", true);
        check(Model::Set, "add 1 [2,true]", false);
        check(Model::Register, "read 3 7", true);
        check(Model::Register, "delete null 1", true);
        check(Model::Lock, "acquire \"me\" 7", true);
        check(Model::Queue, "dequeue null 7", true);
        check(Model::Latency, "write 1 \"OK\"", true);
    }

    #[test]
    fn entry_is_returned_with_its_offset_and_nothing_else() {
        for (operation, agrees) in [
            ("send 7 [3,7]", true),
            ("send 7 [null,7]", true),
            ("write 7 7", true),
            ("send 7 3", false),
            ("send 7 [3,8]", false),
            ("poll 3 [[3,7]]", true),
            (r#"txn [["send",0,7],["poll"]] [["send",0,[3,7]],["poll",{"0":[]}]]"#, true),
            (r#"txn [["send",0,7],["poll"]] [["send",0,[3,8]],["poll",{"0":[]}]]"#, false),
            (r#"txn [["send",0,7],["poll"]] [["send",0,[3,7]]]"#, false),
        ] {
            check(Model::Stream, operation, agrees);
        }
    }

    #[test]
    fn transactions_end_with_the_results_of_their_reads_and_nothing_else() {
        for model in [Model::ListAppend, Model::RwRegister, Model::MultiRegister] {
            let begun = r#"[["r","x",null],["w","y",1]]"#;
            check(model, &format!(r#"txn {begun} [["r","x",7],["w","y",1]]"#), true);
            check(model, &format!(r#"txn {begun} [["r","x",7],["w","y",2]]"#), false);
            check(model, &format!(r#"txn {begun} [["r","z",7],["w","y",1]]"#), false);
            check(model, &format!(r#"txn {begun} [["r","x",7]]"#), false);
            check(model, &format!(r#"txn {begun} [["w","y",1]]"#), true);
            check(model, &format!("txn {begun} null"), true);
            check(model, &format!(r#"txn {begun} "OK""#), false);
            check(model, r#"txn [["r","x"],["w","y",1]] [["r","x",7],["w","y",1]]"#, true);
            check(model, r#"txn [["r","x"],["w","y",1]] [["read","x",7],["write","y",1]]"#, true);
        }
    }
}

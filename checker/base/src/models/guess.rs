//! Guesses the model of a history from its operations and their values.

use std::borrow::Cow;

use super::names::{canonical, has_steps};
use crate::history::{History, Outcome, Shape, ValueId};
use crate::models::Model;
use crate::models::lock::token_in;

impl Model {
    /// Returns the first model that has all operations of a history and fits their values. Models
    /// that know the operations only by aliases come second. If the values fit no model, returns
    /// the first one that has the operations.
    pub(crate) fn of_operations(history: &History) -> Self {
        if let Some(model) = of_transactions(history) {
            return model;
        }

        let has_all = |model: &Self| history.functions().all(|f| model.names(f));
        let reads_all = |model: &Self| history.functions().all(|f| model.reads(f));
        let known: Vec<_> = Self::all().filter(has_all).collect();
        let by_aliases = || Self::all().filter(reads_all);
        let fits = |model: &Self| {
            canonical(Cow::Borrowed(history), *model).is_ok_and(|history| model.fits(&history))
        };

        let fitting = known.iter().copied().find(|model| model.fits(history));
        let fitting = fitting.or_else(|| by_aliases().find(fits));
        fitting
            .or_else(|| known.first().copied())
            .or_else(|| by_aliases().next())
            .unwrap_or(Self::CasRegister)
    }

    /// Whether the values fit this model, if they distinguish it from others with the same
    /// operations.
    pub(crate) fn fits(self, history: &History) -> bool {
        let values = history.values();
        let is_map = |id| matches!(values.shape(id), Shape::Map(_));
        let has_step = |names: &[&str]| has_step_named(history, names);
        match self {
            Self::Register | Self::CasRegister => {
                let has_changes = history.functions().any(|f| f != "read");
                let only_reads_maps = !has_changes && responses(history, "read").any(is_map);
                !only_reads_maps && !has_step(&["r", "w", "append"])
            }
            Self::MultiRegister => has_step(&["read", "write"]),
            Self::ListAppend => has_step(&["append"]),
            // A poll of a stream returns a list of entries, and that of `delivery` one message.
            Self::Stream => {
                let is_list = |id: &ValueId| values.list(*id).is_some();
                responses(history, "poll")
                    .all(|id| values.list(id).is_some_and(|list| list.iter().all(is_list)))
            }
            // These are the steps of a `stream`.
            Self::RwRegister => !has_step(&["send", "poll"]),
            Self::LongFork => history.function("txn").is_none() && has_step(&["r", "w"]),
            Self::Kv => {
                let is_text = |id| matches!(values.shape(id), Shape::Nil | Shape::Text(_));
                history.operations().iter().all(|operation| is_text(operation.value))
            }
            // These append to lists.
            Self::MonotonicReads | Self::SessionGuarantees => !appends_to_strings(history),
            Self::Counter | Self::CounterBounds | Self::EventualCounter => {
                responses(history, "read").all(ValueId::is_scalar)
            }
            // Messages that are broadcast arrive some time later.
            Self::Set if history.function("broadcast").is_some() => false,
            Self::Set | Self::SetFull | Self::List => {
                !responses(history, "read").any(is_map) && !has_step(&["r", "w"])
            }
            Self::Lock => {
                let is_token = |id| values.as_integer(token_in(values, id).unwrap_or(id)).is_some();
                let tokens = history.field("token");
                let mut named = (0..history.operations().len()).map(|place| tokens.get(place));
                responses(history, "acquire").any(is_token) || named.any(is_token)
            }
            Self::Bank => {
                history.function("transfer").is_some() || responses(history, "read").any(is_map)
            }
            _ => true,
        }
    }
}

/// Returns the model of transactions whose operations have names of their own, such as `read` and
/// `write`. If nothing is written, they may be the reads of another test.
fn of_transactions(history: &History) -> Option<Model> {
    let mut functions = history.functions().peekable();
    functions.peek()?;
    let has_step = |names: &[&str]| has_step_named(history, names);
    if !functions.all(|f| f != "txn" && has_steps(history, f)) {
        return None;
    }
    let models = [
        (Model::ListAppend, &["append"][..]),
        (Model::MultiRegister, &["write"]),
        (Model::RwRegister, &["w"]),
    ];
    models.into_iter().find(|(_, names)| has_step(names)).map(|(model, _)| model)
}

/// Whether something is appended, although reads return strings and not lists.
pub(crate) fn appends_to_strings(history: &History) -> bool {
    let is_string = |id| history.values().as_text(id).is_some();
    history.function("append").is_some() && responses(history, "read").any(is_string)
}

/// Returns the results of all successful operations of a function.
fn responses<'a>(history: &'a History, f: &'a str) -> impl Iterator<Item = ValueId> + 'a {
    let function = history.function(f);
    let operations = history.operations().iter().filter(move |o| Some(o.function) == function);
    operations.filter(|o| o.outcome == Outcome::Ok).map(|o| o.value)
}

/// Whether some value is a list of steps, one of which has one of these names.
fn has_step_named(history: &History, names: &[&str]) -> bool {
    let values = history.values();
    let has_lists = values.size() > 0;
    let name = |step: &ValueId| values.as_text(*values.list(*step)?.first()?);
    let steps = history.views().flat_map(|view| values.list(view.id()).unwrap_or_default());
    has_lists && steps.filter_map(name).any(|name| names.contains(&name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Recorder;

    /// Guesses the model of operations that follow one another, given as `f argument result`.
    fn check(text: &str, expected: Model) {
        let mut recorder = Recorder::new();
        for line in text.lines() {
            let words: Vec<_> = line.split_whitespace().collect();
            let json = |text| serde_json::from_str(text).unwrap();
            let begun = recorder.invoke(0, words[0], json(words[1]));
            recorder.ok(begun, json(words[2]));
        }
        assert_eq!(Model::guess(&recorder.history()), expected, "{text}");
    }

    #[test]
    fn model_is_guessed_from_operations_and_values() {
        check("write 1 1\nread null 1", Model::Register);
        check("cas [1,2] [1,2]", Model::CasRegister);
        check(r#"txn [["append","x",1]] [["append","x",1]]"#, Model::ListAppend);
        check(r#"txn [["r","x",null]] [["r","x",1]]"#, Model::RwRegister);
        check(r#"txn [["read","x",null]] [["read","x",1]]"#, Model::MultiRegister);
        check(r#"read [["r",1,null]] [["r",1,7]]"#, Model::LongFork);
        check("acquire null null\nrelease null null", Model::Mutex);
        check("acquire null 7\nrelease null null", Model::Lock);
        check("acquire null 7\nrenew null null", Model::Lease);
        check("add 1 1\nread null 1", Model::Counter);
        check("add 1 1\nread null [1]", Model::Set);
        check(r#"read null {"0":10}"#, Model::Bank);
        check(r#"transfer {"from":0,"to":1,"amount":2} null"#, Model::Bank);
        check("enqueue 1 1\ndequeue null 1", Model::Queue);
        check("drain null [1]", Model::TotalQueue);
        check("generate null 7", Model::UniqueIds);
        check("echo 1 1", Model::Echo);
        check("send 7 [0,7]\npoll 0 [[0,7]]", Model::Stream);
        check("write 7 [3,7]\nwatch null [[3,7]]", Model::Stream);
        check("produce 7 7\nconsume null [3,7]", Model::Delivery);
        check(r#"txn [["send",0,7],["poll"]] [["send",0,[0,7]],["poll",{}]]"#, Model::Stream);
        check("publish 1 1\nreceive null [5,1]\nack 5 5", Model::Delivery);
        check("enqueue 1 1\ndequeue null 1\nack 1 1", Model::Delivery);
        check("append 1 1\nread null [1]", Model::List);
        check(
            r#"put "a" "a"
append "b" "b""#,
            Model::Kv,
        );
        check(
            r#"write [["w","x",1]] [["w","x",1]]
read [["r","x",null]] [["r","x",1]]"#,
            Model::RwRegister,
        );
        check("write \"a\" null\nappend \"b\" null\nread null \"ab\"", Model::Kv);
        check("write [] null\nappend \"b\" null\nread null [\"b\"]", Model::MonotonicReads);
        check("put 1 1\nget null 1", Model::Register);
        check("write 1 1\ndelete null null\nread null null", Model::Register);
        check("broadcast 1 1\nread null [1]", Model::SetFull);
        check("insert 1 1\ndelete 1 1\nread null [1]", Model::Set);
        check("incr null null\nget null 1", Model::Counter);
        check("enq 1 1\ndeq null 1", Model::Queue);
        check("lock null null\nunlock null null", Model::Mutex);
        check("lock null 7\nunlock null null", Model::Lock);
        check("frobnicate 1 1", Model::CasRegister);
    }
}

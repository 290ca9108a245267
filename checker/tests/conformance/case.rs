//! A small history, as the reference servers write it and the oracles read it.

use checker::history::Outcome;
use serde_json::{Map, Value, json};

/// A history, with the options under which it is checked.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Case {
    /// The operations, in any order.
    pub(crate) ops: Vec<Op>,
    /// The JSON of `--options`.
    pub(crate) options: Value,
    /// Lines of the nemesis: time, `f` and value. Only formats with two lines can hold them.
    pub(crate) nemesis: Vec<(u64, String, Value)>,
}

/// An operation with both of its lines.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Op {
    pub(crate) process: u64,
    pub(crate) f: String,
    /// Null in a history with one object.
    pub(crate) key: Value,
    /// The value of the invocation.
    pub(crate) argument: Value,
    /// The value of the completion.
    pub(crate) response: Value,
    pub(crate) outcome: Outcome,
    pub(crate) error: Option<String>,
    pub(crate) node: Option<String>,
    /// When it was invoked, in nanoseconds.
    pub(crate) start: u64,
    /// When its completion was recorded. It means nothing for an open operation.
    pub(crate) end: u64,
    /// Other fields of both lines.
    pub(crate) fields: Map<String, Value>,
}

impl Case {
    pub(crate) fn new(mut ops: Vec<Op>, options: Value) -> Self {
        ops.sort_by_key(|op| op.start);
        Self { ops, options, nemesis: Vec::new() }
    }

    /// Whether each process does one operation at a time, and none after one of unknown outcome.
    pub(crate) fn is_well_formed(&self) -> bool {
        self.ops.iter().enumerate().all(|(place, a)| {
            let mut others = self.ops[..place].iter().filter(|b| b.process == a.process);
            a.start < a.end && others.all(|b| a.precedes(b) || b.precedes(a))
        })
    }

    /// Returns the lines of the history in order. Events at the same time are concurrent.
    pub(crate) fn events(&self) -> Vec<Map<String, Value>> {
        let mut events = Vec::new();
        for op in &self.ops {
            events.push((op.start, false, op.event("invoke", &op.argument)));
            if op.outcome != Outcome::Open {
                let mut event = op.event(op.outcome.name(), &op.response);
                event.extend(op.error.iter().map(|error| ("error".into(), json!(error))));
                events.push((op.end, true, event));
            }
        }
        for (time, f, value) in &self.nemesis {
            let event = json!({"process": "nemesis", "type": "info", "f": f, "value": value});
            events.push((*time, false, object(event)));
        }
        events.sort_by_key(|(time, is_completion, _)| (*time, *is_completion));
        let numbered = events.into_iter().enumerate().map(|(index, (time, _, mut event))| {
            event.extend(object(json!({"index": index, "time": time})));
            event
        });
        numbered.collect()
    }
}

impl Op {
    /// Whether it took effect, or certainly did not, before another began.
    pub(crate) fn precedes(&self, other: &Self) -> bool {
        !self.is_indeterminate() && self.end < other.start
    }

    /// Whether it may have taken effect, at any time after its start.
    pub(crate) fn is_indeterminate(&self) -> bool {
        matches!(self.outcome, Outcome::Info | Outcome::Open)
    }

    pub(crate) fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }

    /// Returns the fields that every format has.
    pub(crate) fn common_fields(&self) -> Map<String, Value> {
        let mut fields = self.fields.clone();
        fields.extend(object(json!({"key": self.key, "node": self.node})));
        fields.retain(|_, value| !value.is_null());
        fields
    }

    fn event(&self, event_type: &str, value: &Value) -> Map<String, Value> {
        let mut event = self.common_fields();
        event.extend(object(
            json!({"process": self.process, "type": event_type, "f": self.f, "value": value}),
        ));
        event
    }
}

/// Returns the fields of a JSON object.
pub(crate) fn object(value: Value) -> Map<String, Value> {
    match value {
        Value::Object(fields) => fields,
        other => panic!("{other} is not an object"),
    }
}

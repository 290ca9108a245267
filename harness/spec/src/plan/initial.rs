//! Plans how objects get their initial states, before clients begin.

use serde_json::{Value, json};

use crate::kind::{Action, Initial, Operation};
use crate::workload::Workload;

/// The state in which an object begins. A system may have it already.
#[derive(Clone, Debug, PartialEq)]
pub struct InitialState {
    /// The name of the object.
    pub key: String,
    /// The value or the elements.
    pub value: Value,
    /// The operation that reads the object.
    pub look: Operation,
    /// The operations that give the state to an empty object.
    pub fill: Vec<Operation>,
}

/// Returns the state of every object that does not begin empty.
pub fn initial_states(workload: &Workload) -> Vec<InitialState> {
    let work = &workload.workload;
    let (Initial::Number(read, write) | Initial::List(read, write)) = work.kind.profile().initial
    else {
        return Vec::new();
    };
    let state = |key: String| {
        let value = work.initial_state(&key)?.clone();
        let elements = value.as_array().map_or_else(|| std::slice::from_ref(&value), Vec::as_slice);
        let fill = elements.iter().filter_map(|number| Some(write(&key, number.as_i64()?)));
        Some(InitialState { look: read(&key), fill: fill.collect(), key, value })
    };
    work.key_names().into_iter().filter_map(state).collect()
}

impl InitialState {
    /// Whether a response to `look` shows the initial state, or nothing if the object is empty.
    pub fn is_in(&self, response: &Value) -> Option<bool> {
        let held = match self.look.action {
            Action::Transaction(_) => &response[0][2],
            _ => response,
        };
        let is_empty = [json!(null), json!(0), json!([])].contains(held) && *held != self.value;
        if is_empty {
            return None;
        }
        Some(sorted(held) == sorted(&self.value))
    }
}

/// Sorts the elements of a list. Those of a set come in any order, and lists are filled in order.
fn sorted(value: &Value) -> Vec<String> {
    let mut elements: Vec<_> = match value.as_array() {
        Some(elements) => elements.iter().map(Value::to_string).collect(),
        None => vec![value.to_string()],
    };
    elements.sort_unstable();
    elements
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::examples::of_kind;

    #[test]
    fn object_is_filled_only_if_it_is_empty() {
        for (kind, initial, [empty, full, other]) in [
            ("register", "7", [json!(null), json!(7), json!(8)]),
            ("counter", "7", [json!(0), json!(7), json!(8)]),
            ("set-full", "[7, 5]", [json!([]), json!([5, 7]), json!([5])]),
            ("list-append", "[7, 5]", [json!(null), json!([7, 5]), json!([7])]),
            ("rw-register", "7", [json!(null), json!(7), json!(8)]),
        ] {
            let states = initial_states(&of_kind(kind, &format!("keys: 2, initial: {initial}")));
            assert_eq!(states.len(), 2, "{kind}");
            let state = &states[1];
            let response = |held: &Value| match state.look.action {
                Action::Transaction(_) => json!([["r", "k1", held]]),
                _ => held.clone(),
            };
            assert_eq!(state.is_in(&response(&empty)), None, "{kind}");
            assert_eq!(state.is_in(&response(&full)), Some(true), "{kind}");
            assert_eq!(state.is_in(&response(&other)), Some(false), "{kind}");
            let values = state.fill.len();
            assert_eq!(values, state.value.as_array().map_or(1, Vec::len), "{kind}");
        }
        let one = initial_states(&of_kind("register", "keys: 3, initial: { k1: 0 }"));
        assert_eq!(one.iter().map(|state| state.key.as_str()).collect::<Vec<_>>(), ["k1"]);
        assert_eq!(one[0].is_in(&json!(0)), Some(true));
        assert_eq!(one[0].is_in(&json!(null)), None);
    }
}

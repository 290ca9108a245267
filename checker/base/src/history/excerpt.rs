//! Makes a history of some operations of another.

use std::collections::BTreeMap;

use serde_json::Value;

use super::operation::{History, NEVER, Operation, Outcome, Recorded};
use super::{ValueId, Values};

/// Another end for an operation of an excerpt.
#[derive(Clone, Debug)]
pub struct OtherEnd {
    /// The value of its completion.
    pub value: Value,
    /// How it ends. A cas that fails found another value.
    pub outcome: Outcome,
    /// The event with which it completes.
    pub completed: u32,
}

impl History {
    /// Returns a history of these operations only, which are in the order of their invocations. It
    /// ends with the event `until`, so operations that would complete later are open. `others`
    /// replaces the completions of some operations, by place.
    #[doc(hidden)]
    pub fn excerpt(&self, places: &[u32], until: u32, others: &BTreeMap<u32, OtherEnd>) -> Self {
        let mut part = Self {
            functions: self.functions.clone(),
            nodes: self.nodes.clone(),
            errors: self.errors.clone(),
            clients: self.clients.clone(),
            ..Self::default()
        };

        // Copy the operations, and collect their events: old position, whether it is a completion,
        // and new place.
        let mut events = Vec::with_capacity(2 * places.len());
        for place in places {
            let mut operation = self.operations[*place as usize];
            let Recorded { argument, response } = self.recorded[*place as usize];
            let value = operation.value;
            operation.value = part.values.copy(&self.values, value);
            // Equal lists may have several ids. An id that was shared before stays shared.
            let mut copy =
                |id| if id == value { operation.value } else { part.values.copy(&self.values, id) };
            let mut recorded = Recorded { argument: copy(argument), response: copy(response) };
            if let Some(other) = others.get(place) {
                operation.value = part.values.of(&other.value);
                recorded.response = operation.value;
                operation.outcome = other.outcome;
                operation.completed = other.completed;
                operation.error = part.errors.id_or_other("mismatch");
            }
            part.recorded.push(recorded);
            operation.key = part.values.copy(&self.values, operation.key);

            events.push((operation.invoked, false, part.operations.len()));
            if operation.completed <= until {
                events.push((operation.completed, true, part.operations.len()));
            } else if operation.outcome != Outcome::Info {
                operation.outcome = Outcome::Open;
            }
            part.operations.push(Operation { completed: NEVER, ..operation });
        }

        for (place, fields) in &self.fields {
            if let Ok(place) = places.binary_search(place) {
                part.fields.push((place as u32, part.values.copy(&self.values, *fields)));
            }
        }

        // Number the remaining events without gaps.
        events.sort_unstable();
        for (position, (event, is_completion, place)) in events.into_iter().enumerate() {
            part.times.push(self.time(event as usize));
            part.lines.set(position, self.line(event as usize));
            let operation = &mut part.operations[place];
            if is_completion {
                operation.completed = position as u32
            } else {
                operation.invoked = position as u32
            }
        }
        part
    }
}

impl Values {
    /// Interns a value of another table.
    fn copy(&mut self, other: &Self, value: ValueId) -> ValueId {
        if value.is_small() {
            return value;
        }
        let Some(elements) = other.list(value) else { return self.of(&other.json(value)) };
        let elements: Vec<_> = elements.iter().map(|element| self.copy(other, *element)).collect();
        self.push_list(&elements)
    }
}

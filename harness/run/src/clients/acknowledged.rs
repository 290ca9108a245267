//! Tracks the acknowledged changes to objects that may lag behind, so that the final reads can wait
//! until the nodes have them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use checker::history::EventType;
use checker::history_checks::eventual_counter::PossibleSums;
use faultline_spec::plan::{Action, Operation, StreamStep};
use faultline_systems::Outcome;
use serde_json::Value;

use super::offset::{Offset, last_offset};

/// What was acknowledged to clients for each object.
#[derive(Debug, Default)]
pub struct Acknowledged(Mutex<BTreeMap<String, Content>>);

/// What an object must contain in the end.
#[derive(Debug, Default)]
struct Content {
    /// The elements of a set that were acknowledged or read.
    elements: BTreeSet<i64>,
    /// The sum of the acknowledged additions to a counter.
    certain: i128,
    /// The additions of unknown outcome.
    uncertain: Vec<i128>,
    /// The greatest offset of a stream that was acknowledged or polled.
    last_offset: Option<Offset>,
    /// The greatest value that was sent to it, whatever the outcome.
    greatest_sent: i64,
    /// `last_offset` at the heal.
    offset_at_heal: Option<Offset>,
    /// The greatest offset that a consumer with its own positions has got.
    last_consumed: Option<Offset>,
}

impl Acknowledged {
    /// Remembers what an operation changed, or may have changed.
    pub(super) fn note(&self, operation: &Operation, outcome: &Outcome) {
        if let Action::Session(action) = &operation.action {
            return self.note_steps(action.steps(), outcome);
        }
        let Some(key) = operation.key.clone() else { return };
        let mut contents = self.0.lock().expect("no client panics");
        let content = contents.entry(key).or_default();
        if let Action::Send(value) = operation.action {
            content.greatest_sent = content.greatest_sent.max(value);
        }
        match (&operation.action, outcome.event_type) {
            (Action::Insert { element, .. }, EventType::Ok) => {
                content.elements.insert(*element);
            }
            (Action::Read { .. }, EventType::Ok) => {
                let elements = outcome.value.as_array().into_iter().flatten();
                content.elements.extend(elements.filter_map(Value::as_i64));
            }
            (Action::Add(amount), EventType::Ok) => content.certain += i128::from(*amount),
            (Action::Add(amount), EventType::Info) => content.uncertain.push((*amount).into()),
            (Action::Send(_), EventType::Ok) => {
                content.last_offset = content.last_offset.max(Offset::parse(&outcome.value[0]));
            }
            (Action::Poll { .. }, EventType::Ok) => {
                content.last_offset = content.last_offset.max(last_offset(&outcome.value));
            }
            _ => {}
        }
    }

    /// Remembers the sends and polls of a session. The outcome has one result for each step.
    fn note_steps(&self, steps: &[StreamStep], outcome: &Outcome) {
        let mut contents = self.0.lock().expect("no client panics");
        for (step, result) in steps.iter().zip(outcome.value.as_array().into_iter().flatten()) {
            match step {
                StreamStep::Send { key, value } => {
                    let content = contents.entry(key.clone()).or_default();
                    content.greatest_sent = content.greatest_sent.max(*value);
                    // An aborted send has an offset too, which no poll will return.
                    if outcome.event_type == EventType::Ok {
                        content.last_offset = content.last_offset.max(Offset::parse(&result[2][0]));
                    }
                }
                StreamStep::Poll => {
                    for (key, entries) in result[1].as_object().into_iter().flatten() {
                        let content = contents.entry(key.clone()).or_default();
                        content.last_offset = content.last_offset.max(last_offset(entries));
                    }
                }
            }
        }
    }

    /// Remembers how far the polls among the steps of an operation have got.
    pub(super) fn note_consumed(&self, steps: &Value) {
        let mut contents = self.0.lock().expect("no client panics");
        let polls = steps.as_array().into_iter().flatten().filter_map(|step| step[1].as_object());
        for (key, entries) in polls.flatten() {
            let content = contents.entry(key.clone()).or_default();
            content.last_consumed = content.last_consumed.max(last_offset(entries));
        }
    }

    /// Remembers the last offset of each stream at the heal.
    pub(crate) fn note_heal(&self) {
        for content in self.0.lock().expect("no client panics").values_mut() {
            content.offset_at_heal = content.last_offset;
        }
    }

    /// Whether a consumer with its own positions has got an entry from after the heal.
    pub(super) fn was_new_entry_consumed(&self) -> bool {
        let contents = self.0.lock().expect("no client panics");
        contents.values().any(|content| content.last_consumed > content.offset_at_heal)
    }

    /// Returns the greatest offset of a stream that was acknowledged to clients.
    pub(super) fn last_offset(&self, key: &str) -> Option<Offset> {
        self.0.lock().expect("no client panics").get(key)?.last_offset
    }

    /// Reserves a value for a send to `key`, which no client has sent to any stream.
    pub(super) fn unsent_value(&self, key: &str) -> i64 {
        let mut contents = self.0.lock().expect("no client panics");
        let greatest = contents.values().map(|content| content.greatest_sent).max();
        let value = 1 + greatest.unwrap_or_default();
        contents.entry(key.into()).or_default().greatest_sent = value;
        value
    }

    /// Whether nodes agree on an object, and none lacks anything that was acknowledged to clients.
    pub(super) fn is_known_to_all(&self, key: &str, responses: &[Option<&Value>]) -> bool {
        let contents = self.0.lock().expect("no client panics");
        let nothing = Content::default();
        let Content { elements, certain, uncertain, .. } = contents.get(key).unwrap_or(&nothing);
        // The checker allows these, and not all sums between them.
        let sums = PossibleSums::new(*certain, uncertain.iter().copied());
        let set = |response: &Value| -> Option<BTreeSet<i64>> {
            Some(response.as_array()?.iter().filter_map(Value::as_i64).collect())
        };
        let is_complete = |response: &Value| match set(response) {
            Some(set) => elements.is_subset(&set),
            None => response.as_i64().is_some_and(|sum| sums.contain(sum.into())),
        };
        let is_same =
            |a: &Value, b: &Value| a == b || set(a).is_some_and(|of_a| Some(of_a) == set(b));

        // A node without a response does not count as agreeing.
        let Some(responses) = responses.iter().copied().collect::<Option<Vec<_>>>() else {
            return false;
        };
        responses.iter().all(|response| is_complete(response) && is_same(response, responses[0]))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn nodes_agree_when_all_have_the_acknowledged_writes() {
        let acknowledged = Acknowledged::default();
        let note = |key: &str, action: Action, event_type| {
            let operation = Operation::on(key, action);
            let outcome = Outcome { event_type, ..Outcome::ok(Value::Null) };
            acknowledged.note(&operation, &outcome);
        };
        let insert = |element| Action::Insert { element, reports_change: false };
        note("set", insert(1), EventType::Ok);
        note("set", insert(2), EventType::Info);
        note("seen", insert(1), EventType::Ok);
        note("seen", insert(2), EventType::Info);
        let read = Operation::on("seen", Action::Read { missing: json!([]) });
        acknowledged.note(&read, &Outcome::ok(json!([1, 2])));
        note("sum", Action::Add(5), EventType::Ok);
        note("sum", Action::Add(-2), EventType::Info);
        note("sum", Action::Add(9), EventType::Fail);
        for (key, responses, expected) in [
            ("set", [json!([1]), json!([1])], true),
            ("set", [json!([1, 2]), json!([2, 1])], true),
            ("set", [json!([1, 2]), json!([1])], false),
            ("set", [json!([2]), json!([2])], false),
            ("seen", [json!([1]), json!([1])], false),
            ("seen", [json!([1, 2]), json!([1, 2])], true),
            ("sum", [json!(5), json!(5)], true),
            ("sum", [json!(3), json!(3)], true),
            ("sum", [json!(5), json!(3)], false),
            ("sum", [json!(4), json!(4)], false),
            ("sum", [json!(14), json!(14)], false),
            ("untouched", [json!(0), json!(0)], true),
        ] {
            let [a, b] = &responses;
            assert_eq!(acknowledged.is_known_to_all(key, &[Some(a), Some(b)]), expected, "{a} {b}");
        }
        assert!(!acknowledged.is_known_to_all("set", &[Some(&json!([1])), None]));
        assert!(!acknowledged.is_known_to_all("untouched", &[Some(&json!(0)), None]));
    }
}

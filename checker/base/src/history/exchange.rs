//! A client's request and its response. [`Operation::value`] has only one of the two.

use rustc_hash::FxHashSet;
use serde_json::Value;

use super::{FORBIDDEN, History, Operation, Outcome, Recorded, ValueId};

/// The most values that are tried as an unknown result.
const GUESSES_MAX: usize = 32;

/// The argument of an operation, and how it ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exchange {
    /// Nil if the operation has none.
    pub argument: ValueId,
    pub ending: Ending,
}

/// How an operation ended, for a caller that knows what its object may return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// It took effect, and returned this.
    Returned(ValueId),
    /// It may have taken effect, and may have returned anything.
    Unknown,
    /// The state of the object forbade it.
    Forbidden,
    /// It had no effect, for a reason that says nothing about the object.
    Failed,
}

/// Looks up the requests and responses of the operations of a history.
pub struct Exchanges<'a> {
    history: &'a History,
    forbidden: Option<u8>,
}

impl<'a> Exchanges<'a> {
    pub fn of(history: &'a History) -> Self {
        Self { history, forbidden: history.error(FORBIDDEN) }
    }

    /// Returns the request and response of the operation at this place in the history.
    #[inline]
    pub fn get(&self, place: u32, operation: &Operation) -> Exchange {
        let Recorded { argument, response } = self.history.recorded()[place as usize];
        let ending = match operation.outcome {
            Outcome::Ok => Ending::Returned(response),
            Outcome::Fail if self.history.is_error(operation, self.forbidden) => Ending::Forbidden,
            Outcome::Fail => Ending::Failed,
            Outcome::Info | Outcome::Open => Ending::Unknown,
        };
        Exchange { argument, ending }
    }

    /// Returns values to try as the unknown results of one object. Returns nothing unless the
    /// result of an operation that `is_needed` is unknown. Values that a client saw, but whose
    /// origin is not recorded, come first.
    pub fn guesses(
        &self,
        places: impl Iterator<Item = u32> + Clone,
        is_needed: impl Fn(&str) -> bool,
    ) -> Option<Vec<Value>> {
        let exchanges = places.map(|place| {
            let view = self.history.view(place as usize);
            (view.f(), self.get(place, view.operation()))
        });
        let needs_guess =
            exchanges.clone().any(|(f, own)| own.ending == Ending::Unknown && is_needed(f));
        if !needs_guess {
            return None;
        }

        let json = |value| self.history.values().json(value);
        let mut seen = Vec::new();
        let mut arguments = Vec::new();
        let mut returned = Vec::new();
        for (f, Exchange { argument, ending }) in exchanges {
            add_parts(&json(argument), &mut arguments);
            if let Ending::Returned(result) = ending {
                add_parts(&json(result), if is_needed(f) { &mut returned } else { &mut seen });
            }
        }

        let known: FxHashSet<&Value> = returned.iter().chain(&arguments).collect();
        let unexplained = seen.iter().filter(|value| !known.contains(value));
        let mut distinct = FxHashSet::default();
        let all = unexplained.chain(&returned).chain(&arguments);
        Some(all.filter(|value| distinct.insert(*value)).take(GUESSES_MAX).cloned().collect())
    }
}

/// Adds all parts of a value, and then the value.
fn add_parts(value: &Value, parts: &mut Vec<Value>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| add_parts(item, parts)),
        Value::Object(fields) => fields.values().for_each(|field| add_parts(field, parts)),
        _ => {}
    }
    parts.push(value.clone());
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fixtures::history;

    /// Expects the argument and the result of an operation that began and ended with these values.
    fn check(f: &str, begun: &str, ended: &str) {
        let events = [format!("0 invoke {f} {begun}"), format!("0 ok {f} {ended}")];
        let history = history(&[(0, &events[0]), (1, &events[1])]);
        let exchange = Exchanges::of(&history).get(0, &history.operations()[0]);
        let Ending::Returned(result) = exchange.ending else { panic!("{exchange:?}") };
        let found = [exchange.argument, result].map(|value| history.values().json(value));
        let expected = [begun, ended].map(|text| serde_json::from_str::<Value>(text).unwrap());
        assert_eq!(found, expected, "{f} {begun} {ended}");
    }

    #[test]
    fn argument_and_result_are_distinguished_whatever_they_are() {
        for f in ["read", "write", "swap"] {
            for begun in ["null", "5", "[1]"] {
                for ended in ["null", "5", "7", "[1]"] {
                    // Both mean that nothing was written.
                    let is_silent = f != "read" && begun == "null" && ended == "null";
                    if !is_silent {
                        check(f, begun, ended);
                    }
                }
            }
        }
    }

    #[test]
    fn refusal_by_the_state_is_distinguished_from_other_failures() {
        let ending = |end: &str| {
            let history = history(&[(0, "0 invoke withdraw 5"), (1, end)]);
            let exchange = Exchanges::of(&history).get(0, &history.operations()[0]);
            assert_eq!(history.values().json(exchange.argument), json!(5));
            exchange.ending
        };
        assert_eq!(ending("0 fail withdraw 5 mismatch"), Ending::Forbidden);
        assert_eq!(ending("0 fail withdraw 5 not-the-leader"), Ending::Failed);
        assert_eq!(ending("0 info withdraw 5 mismatch"), Ending::Unknown);
    }
}

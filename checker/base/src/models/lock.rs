//! The specification of a lock whose `acquire` returns a fencing token. Each token is greater than
//! all before it (Kleppmann 2016, "How to do distributed locking"). An acquire with unknown outcome
//! took an unknown token, which does not limit the tokens of others.

use super::specification::{Recorded, SequentialSpecification, Unreadable};
use crate::history::{Shape, ValueId, Values, field_name};

/// See [`super::Model::Lock`].
pub struct Lock;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    /// Acquires the lock with this token, if it is known.
    Acquire(Option<i64>),
    Release,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct State {
    is_held: bool,
    /// The greatest token so far.
    token: Option<i64>,
}

impl SequentialSpecification for Lock {
    type State = State;
    type Operation = Operation;

    fn read(recorded: &mut Recorded<'_>) -> Result<Option<Operation>, Unreadable> {
        Ok(match recorded.function {
            "acquire" if recorded.is_certain => Some(Operation::Acquire(Some(recorded.integer()?))),
            "acquire" => Some(Operation::Acquire(None)),
            "release" => Some(Operation::Release),
            _ => None,
        })
    }

    fn new(_certain: &[&Operation], _possible: &[&Operation]) -> Self {
        Self
    }

    fn initial(&self) -> State {
        State { is_held: false, token: None }
    }

    #[inline]
    fn step(&self, state: &State, operation: &Operation) -> Option<State> {
        let State { is_held, token } = *state;
        match *operation {
            Operation::Acquire(_) if is_held => None,
            Operation::Acquire(None) => Some(State { is_held: true, token }),
            // `None` is less than any token.
            Operation::Acquire(new) if new > token => Some(State { is_held: true, token: new }),
            Operation::Release if is_held => Some(State { is_held: false, token }),
            Operation::Acquire(_) | Operation::Release => None,
        }
    }

    fn describe(&self, state: &State, _values: &Values) -> String {
        let held = if state.is_held { "held" } else { "free" };
        match state.token {
            Some(token) => format!("{held}, last token {token}"),
            None => format!("{held}, no token yet"),
        }
    }
}

/// Returns the field `token` of a map.
pub fn token_in(values: &Values, map: ValueId) -> Option<ValueId> {
    let Shape::Map(entries) = values.shape(map) else { return None };
    entries
        .iter()
        .find(|entry| field_name(&values.words(entry[0])) == "token")
        .map(|entry| entry[1])
}

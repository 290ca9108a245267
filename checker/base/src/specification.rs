//! Objects of your own. Say how one behaves when its operations follow one another, and a history
//! of concurrent ones is checked. `checker::check_object` has an example.
//!
//! An operation that ended *info* may have had any result, or no effect. One that the state of the
//! object forbade is recorded by [`Recorder::refuse`](crate::history::Recorder::refuse), and then
//! the object must have been in a state in which it is impossible. Any other failure says nothing.

use std::fmt::{self, Debug};
use std::hash::Hash;
use std::sync::Arc;

use serde_json::Value;

use crate::history::History;
use crate::text::name;

/// How an object behaves when its operations follow one another.
pub trait Specification {
    /// The state of the object. Equal states behave alike.
    type State: Clone + Eq + Hash + Debug;

    /// Returns the state in which the object begins.
    fn initial(&self) -> Self::State;

    /// Returns the states in which an operation may leave the object. None if it is impossible in
    /// this state, or cannot have this result.
    fn step(&self, state: &Self::State, call: &Call<'_>) -> Vec<Self::State>;

    /// Like [`Self::step`], for a specification that can be wrong itself. After an error, the
    /// history is valid or unknown, because the operation may have led anywhere.
    ///
    /// # Errors
    ///
    /// If the specification does not say what the operation does.
    fn try_step(&self, state: &Self::State, call: &Call<'_>) -> Result<Vec<Self::State>, String> {
        Ok(self.step(state, call))
    }

    /// Whether an operation of this name never changes the state. The search is faster if it knows.
    fn is_reader(&self, _f: &str) -> bool {
        false
    }

    /// Whether the state after an operation of this name depends on its result, and
    /// [`Self::step`] cannot list all results: a token that the server chooses, for example.
    ///
    /// If the result of such an operation is unknown, the history is valid if [`Self::guess_step`]
    /// leads to an order, invalid if not even [`Self::widened_step`] does, and otherwise unknown.
    fn is_open_ended(&self, _f: &str) -> bool {
        false
    }

    /// Returns some states in which an open-ended operation with an unknown result may leave the
    /// object. `guesses` are values of the history that are worth trying as its result.
    fn guess_step(
        &self,
        state: &Self::State,
        call: &Call<'_>,
        guesses: &[Value],
    ) -> Vec<Self::State> {
        let step = |guess| self.try_step(state, &Call { result: Some(guess), ..*call });
        guesses.iter().filter_map(|guess| step(guess).ok()).flatten().collect()
    }

    /// Like [`Self::try_step`], but a state may stand for many, such as "any token". Those that it
    /// returns must cover every state that is possible. For a refused call, it returns a state only
    /// if the call is certainly allowed.
    ///
    /// # Errors
    ///
    /// If the specification has no states that cover the outcome.
    fn widened_step(
        &self,
        state: &Self::State,
        call: &Call<'_>,
    ) -> Result<Vec<Self::State>, String> {
        if lacks_result(self, call) {
            Err(format!("the next state depends on the unknown result of `{}`", call.f))
        } else {
            self.try_step(state, call)
        }
    }

    /// Whether only some results of an operation are right, if that is known. If not, `false` or
    /// `failed` as its output in a table says that it failed.
    fn checks_result(&self, _f: &str) -> Option<bool> {
        None
    }

    /// Names the object in explanations: `account`.
    fn name(&self) -> &str {
        "object"
    }

    /// Describes a state in explanations.
    fn describe(&self, state: &Self::State) -> String {
        format!("{state:?}")
    }

    /// Says in a sentence what an operation needs that this state does not have.
    fn objection(&self, _state: &Self::State, _call: &Call<'_>) -> Option<String> {
        None
    }

    /// Estimates the memory of a state in bytes, for the limit of the search.
    fn bytes(&self, _state: &Self::State) -> usize {
        size_of::<Self::State>()
    }
}

/// An operation that took effect, or may have.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Call<'a> {
    /// The name of the operation, as recorded.
    pub f: &'a str,
    /// Its argument; null if it has none.
    pub argument: &'a Value,
    /// What it returned. None if unknown, so that it may be anything.
    pub result: Option<&'a Value>,
    /// Whether it was refused. Then it only matters whether this state allows it: if
    /// [`Specification::step`] returns any state, it does.
    pub is_refused: bool,
}

impl<'a> Call<'a> {
    /// Creates an operation that was not refused.
    pub fn new(f: &'a str, argument: &'a Value, result: Option<&'a Value>) -> Self {
        Self { f, argument, result, is_refused: false }
    }

    /// Says whether it was refused.
    pub fn refused(self, is_refused: bool) -> Self {
        Self { is_refused, ..self }
    }

    /// Whether it returned this value, as far as anybody knows.
    pub fn may_return(&self, value: impl Into<Value>) -> bool {
        self.result.is_none_or(|result| *result == value.into())
    }
}

/// How a search treats open-ended operations whose result is unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Approximation {
    /// There are none.
    Exact,
    /// It tries these results, so only an order proves anything.
    Under(Vec<Value>),
    /// It allows any result and more, so only the lack of an order proves anything.
    Over,
}

impl Approximation {
    /// Returns the states in which an operation may leave the object.
    pub fn step<S: Specification + ?Sized>(
        &self,
        specification: &S,
        state: &S::State,
        call: &Call<'_>,
    ) -> Result<Vec<S::State>, String> {
        match self {
            Self::Under(guesses) if lacks_result(specification, call) => {
                Ok(specification.guess_step(state, call, guesses))
            }
            Self::Exact | Self::Under(_) => specification.try_step(state, call),
            Self::Over => specification.widened_step(state, call),
        }
    }
}

/// Whether the next state depends on a result that is neither known nor listed.
fn lacks_result<S: Specification + ?Sized>(specification: &S, call: &Call<'_>) -> bool {
    call.result.is_none() && !call.is_refused && specification.is_open_ended(call.f)
}

/// How old the state may be that a client sees.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ObjectConsistency {
    /// Operations take effect between invocation and completion.
    #[default]
    Linearizable,
    /// The operations of each client take effect in their order, but others may see them late.
    Sequential,
}

impl ObjectConsistency {
    /// Returns the name in reports and certificates.
    pub fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Sequential => "sequential",
        }
    }
}

/// A custom object. The caller parses its file, because this crate reads no YAML.
#[derive(Clone)]
pub struct CustomObject {
    /// The text of the file, which becomes a part of certificates.
    pub text: String,
    /// The consistency that the file asks for.
    pub consistency: ObjectConsistency,
    /// The names of all operations.
    pub operations: Vec<String>,
    /// Whether no operation can lead from one state to several.
    pub is_deterministic: bool,
    /// What the operations do.
    pub specification: Arc<dyn Specification<State = Value> + Send + Sync>,
}

impl Debug for CustomObject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DescribedObject").field("text", &self.text).finish_non_exhaustive()
    }
}

impl CustomObject {
    /// Checks that the file describes every operation of a history.
    pub fn check_operations(&self, history: &History) -> Result<(), String> {
        let is_known = history.by_function(true, |f| self.operations.iter().any(|own| own == f));
        let mut operations = history.views();
        let unknown = operations.find(|view| !is_known[view.operation().function as usize]);
        let Some(view) = unknown else { return Ok(()) };

        let line = view.line();
        let f = name(view.f());
        let own = self.operations.join(", ");
        Err(format!("line {line}: the object file defines no operation `{f}`, only {own}"))
    }
}

// Options were unwind safe before they could hold a specification, and programs rely on it. A
// specification computes states from states, so a panic leaves nothing in it half changed.
impl std::panic::UnwindSafe for CustomObject {}
impl std::panic::RefUnwindSafe for CustomObject {}

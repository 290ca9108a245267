//! The verifier's own sequential specifications, which work directly on the values of the history.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use checker_base::history::{History, Operation, Outcome, ValueId, Values};
use checker_base::models::Model;
use serde_json::Value;

use super::custom::{self, CustomCall};

/// The effect of an operation on its object, or its observation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Action {
    /// Observes this value.
    See(ValueId),
    /// Observes any other value than this.
    SeeNot(ValueId),
    /// Writes this value.
    Write(ValueId),
    /// Replaces the first value by the second. They differ.
    Cas(ValueId, ValueId),
    /// Replaces the text.
    Put(String),
    /// Appends to the text.
    Extend(String),
    /// Observes this text.
    Text(String),
    /// Adds to the sum.
    Count(i128),
    /// Observes this sum.
    Sum(i128),
    /// Observes this sum, which omitted operations may have increased.
    Reach(i128),
    /// Inserts an element at the end.
    Insert(ValueId),
    /// Adds an element to a set. If the result is known, it says whether the element was new.
    Add(ValueId, Option<bool>),
    /// Removes an element from a set. If the result is known, it says whether the element was
    /// there.
    Remove(ValueId, Option<bool>),
    /// Observes whether an element is in a set.
    Contains(ValueId, bool),
    /// Observes all elements.
    All(Vec<ValueId>),
    /// Removes the next element, which is this one. Nil means that there was none.
    Take(ValueId),
    /// Removes the next element, if there is one.
    TakeAny,
    /// Observes the next element. Nil means that there was none.
    Peek(ValueId),
    /// Acquires a free lock. The token is greater than all before it.
    Acquire(Option<i64>),
    /// Releases a held lock.
    Release,
    /// Reads and writes several keys atomically.
    Transaction(Vec<Access>),
    /// Calls an operation of a custom object, which a user's file specifies.
    Custom(CustomCall),
}

/// One step of a transaction on registers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Access {
    /// Observes this value of the key.
    Read(ValueId, ValueId),
    /// Writes this value to the key.
    Write(ValueId, ValueId),
}

impl Action {
    /// Whether the operation never changes the state.
    pub(super) fn is_observer(&self) -> bool {
        match self {
            Self::See(_) | Self::SeeNot(_) | Self::Text(_) | Self::Sum(_) | Self::Count(0) => true,
            Self::Add(_, Some(false)) | Self::Remove(_, Some(false)) => true,
            Self::Contains(..) | Self::All(_) | Self::Peek(_) | Self::Take(ValueId::NIL) => true,
            Self::Transaction(steps) => steps.iter().all(|step| matches!(step, Access::Read(..))),
            Self::Custom(call) => call.is_observer(),
            _ => false,
        }
    }

    /// Whether an order stays right without the operation.
    pub(super) fn can_be_omitted(&self) -> bool {
        match self {
            Self::Custom(call) => call.changes_nothing(),
            action => action.is_observer(),
        }
    }

    /// Returns the element of an operation on a set, queue, stack or list.
    pub(super) fn element(&self) -> Option<ValueId> {
        match *self {
            Self::Insert(element) | Self::Contains(element, _) => Some(element),
            Self::Add(element, _) | Self::Remove(element, _) => Some(element),
            Self::Take(element) | Self::Peek(element) if element != ValueId::NIL => Some(element),
            _ => None,
        }
    }
}

/// The state of an object.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum State {
    /// A register.
    Register(ValueId),
    /// A text.
    Text(String),
    /// A counter.
    Sum(i128),
    /// A set.
    Set(BTreeSet<ValueId>),
    /// A queue.
    Queue(VecDeque<ValueId>),
    /// A stack or a list, with its end last.
    Sequence(Vec<ValueId>),
    /// A lock: whether it is held, and the greatest known token.
    Lock(bool, Option<i64>),
    /// Registers by key. Missing keys are nil.
    Map(BTreeMap<ValueId, ValueId>),
    /// All states in which an object that a file describes may be.
    Custom(Vec<Value>),
}

impl State {
    /// Returns the initial state.
    pub(super) fn initial(model: Model) -> Self {
        match model {
            Model::Kv => Self::Text(String::new()),
            Model::Counter => Self::Sum(0),
            Model::Set => Self::Set(BTreeSet::new()),
            Model::Queue => Self::Queue(VecDeque::new()),
            Model::Stack | Model::List => Self::Sequence(Vec::new()),
            Model::Lock | Model::Mutex => Self::Lock(false, None),
            Model::MultiRegister => Self::Map(BTreeMap::new()),
            _ => Self::Register(ValueId::NIL),
        }
    }

    /// Estimates the memory of the state.
    pub(super) fn bytes(&self) -> usize {
        // Vectors may have twice the room that they need, and nodes of B-trees be half empty.
        let ids = |count: usize| 2 * count * size_of::<ValueId>();
        let held = match self {
            Self::Register(_) | Self::Sum(_) | Self::Lock(..) => 0,
            Self::Text(text) => text.capacity(),
            Self::Set(set) => ids(set.len()),
            Self::Queue(queue) => ids(queue.len()),
            Self::Sequence(sequence) => ids(sequence.len()),
            Self::Map(map) => ids(2 * map.len()),
            Self::Custom(states) => states.iter().map(custom::bytes).sum(),
        };
        size_of::<Self>() + held
    }

    /// Applies an operation. Returns false if it is not possible in this state, which is then
    /// invalid. An observer never changes the state.
    pub(super) fn apply(&mut self, action: &Action) -> bool {
        match (self, action) {
            (Self::Register(value), action) => apply_to_register(value, action),
            (Self::Text(text), Action::Text(seen)) => text == seen,
            (Self::Text(text), Action::Put(new)) => {
                text.clone_from(new);
                true
            }
            (Self::Text(text), Action::Extend(more)) => {
                text.push_str(more);
                true
            }
            (Self::Sum(sum), Action::Sum(seen)) => sum == seen,
            (Self::Sum(least), Action::Reach(seen)) => {
                *least = (*seen).max(*least);
                *least == *seen
            }
            (Self::Sum(sum), Action::Count(more)) => {
                *sum += more;
                true
            }
            (Self::Set(set), action) => apply_to_set(set, action),
            (Self::Queue(queue), action) => apply_to_queue(queue, action),
            (Self::Sequence(sequence), action) => apply_to_sequence(sequence, action),
            (Self::Lock(held, largest), Action::Acquire(token)) => {
                // `None` is less than any token, so the first token always passes.
                let grows = token.is_none() || *token > *largest;
                *largest = token.or(*largest);
                let was_held = std::mem::replace(held, true);
                !was_held && grows
            }
            (Self::Lock(held, _), Action::Release) => std::mem::replace(held, false),
            (Self::Map(map), Action::Transaction(steps)) => {
                steps.iter().all(|step| apply_to_map(map, *step))
            }
            (Self::Custom(states), Action::Custom(call)) => call.apply(states),
            _ => false,
        }
    }
}

fn apply_to_register(value: &mut ValueId, action: &Action) -> bool {
    match *action {
        Action::See(seen) => *value == seen,
        Action::SeeNot(other) => *value != other,
        Action::Write(new) => {
            *value = new;
            true
        }
        Action::Cas(old, new) => std::mem::replace(value, new) == old,
        _ => false,
    }
}

fn apply_to_set(set: &mut BTreeSet<ValueId>, action: &Action) -> bool {
    match action {
        Action::Add(element, Some(is_new)) if set.contains(element) == *is_new => false,
        Action::Remove(element, Some(was_in)) if set.contains(element) != *was_in => false,
        Action::Add(element, _) => {
            set.insert(*element);
            true
        }
        Action::Remove(element, _) => {
            set.remove(element);
            true
        }
        Action::Contains(element, is_in) => set.contains(element) == *is_in,
        Action::All(elements) => {
            let distinct: BTreeSet<_> = elements.iter().copied().collect();
            distinct.len() == elements.len() && distinct == *set
        }
        _ => false,
    }
}

fn apply_to_queue(queue: &mut VecDeque<ValueId>, action: &Action) -> bool {
    match action {
        Action::Insert(element) => queue.push_back(*element),
        Action::Take(ValueId::NIL) => return queue.is_empty(),
        Action::Take(element) => return queue.pop_front() == Some(*element),
        Action::TakeAny => drop(queue.pop_front()),
        Action::Peek(element) => return queue.front().unwrap_or(&ValueId::NIL) == element,
        _ => return false,
    }
    true
}

fn apply_to_sequence(sequence: &mut Vec<ValueId>, action: &Action) -> bool {
    match action {
        Action::Insert(element) => sequence.push(*element),
        Action::Take(ValueId::NIL) => return sequence.is_empty(),
        Action::Take(element) => return sequence.pop() == Some(*element),
        Action::TakeAny => drop(sequence.pop()),
        Action::Peek(element) => return sequence.last().unwrap_or(&ValueId::NIL) == element,
        Action::All(elements) => return sequence == elements,
        _ => return false,
    }
    true
}

fn apply_to_map(map: &mut BTreeMap<ValueId, ValueId>, step: Access) -> bool {
    match step {
        Access::Read(key, value) => map.get(&key).unwrap_or(&ValueId::NIL) == &value,
        Access::Write(key, value) => {
            map.insert(key, value);
            true
        }
    }
}

/// Reads the effects of operations from a history.
pub(super) struct ActionReader<'a> {
    history: &'a History,
    model: Model,
    /// The names of the functions, by number.
    functions: Vec<&'a str>,
    /// The number of the error `mismatch` in this history, if it occurs.
    mismatch: Option<u8>,
    /// Lists and maps by their text, because equal ones may have several ids.
    structures: HashMap<String, ValueId>,
}

impl<'a> ActionReader<'a> {
    pub(super) fn new(history: &'a History, model: Model) -> Self {
        let functions = std::iter::once("").chain(history.functions()).collect();
        let mismatch = history.error("mismatch");
        Self { history, model, functions, mismatch, structures: HashMap::new() }
    }

    /// Returns the effect of an operation, or nothing if it has no consequence. An operation
    /// without a result observed nothing.
    ///
    /// Fails if the model does not have the operation, or if its value has the wrong type.
    pub(super) fn of(&mut self, operation: &Operation) -> Result<Option<Action>, &'static str> {
        let f = self.functions[operation.function as usize];
        let certain = operation.outcome == Outcome::Ok;
        // A failed operation had no effect. Only a cas that failed by a mismatch observed
        // something.
        if operation.outcome == Outcome::Fail {
            let has_cas = matches!(self.model, Model::Register | Model::CasRegister);
            let is_mismatch =
                has_cas && f == "cas" && self.history.is_error(operation, self.mismatch);
            return if is_mismatch { self.cas(operation.value, Outcome::Fail) } else { Ok(None) };
        }

        let action = match (self.model, f) {
            (Model::Register | Model::CasRegister, "cas") => {
                return self.cas(operation.value, operation.outcome);
            }
            (Model::MultiRegister, "txn" | "read" | "write") => self.transaction(operation)?,
            (_, "read" | "get" | "contains" | "peek") if !certain => return Ok(None),
            (Model::Queue, "dequeue") | (Model::Stack, "pop") if !certain => Action::TakeAny,
            (Model::Lock, "acquire") if !certain => Action::Acquire(None),
            (_, f) => self.single(f, operation.value, certain)?,
        };
        if !certain && action.is_observer() {
            return Ok(None);
        }
        Ok(Some(action))
    }

    /// Reads an operation with one value. `certain` says that it ended *ok*.
    fn single(&mut self, f: &str, value: ValueId, certain: bool) -> Result<Action, &'static str> {
        let values = self.history.values();
        let integer = || values.as_integer(value).ok_or("is not an integer in the supported range");
        Ok(match (self.model, f) {
            (Model::Register | Model::CasRegister, "read") => Action::See(self.value(value)),
            (Model::Register | Model::CasRegister, "write") => Action::Write(self.value(value)),
            (Model::Kv, "get") => Action::Text(text(values, value)),
            (Model::Kv, "put") => Action::Put(text(values, value)),
            (Model::Kv, "append") => Action::Extend(text(values, value)),
            (Model::Counter, "add") => Action::Count(integer()?.into()),
            (Model::Counter, "read") if value == ValueId::NIL => Action::Sum(0),
            (Model::Counter, "read") => Action::Sum(integer()?.into()),
            (Model::Set, "add" | "remove" | "contains") => self.member(f, value, certain)?,
            (Model::Set | Model::List, "read") => Action::All(self.elements(value)?),
            (Model::Queue, "enqueue") | (Model::Stack, "push") if value == ValueId::NIL => {
                return Err("is null, which is reserved for the result of an empty queue or stack");
            }
            (Model::Queue, "enqueue") | (Model::Stack, "push") | (Model::List, "append") => {
                Action::Insert(self.value(value))
            }
            (Model::Queue, "dequeue") | (Model::Stack, "pop") => Action::Take(self.value(value)),
            (Model::Queue | Model::Stack, "peek") => Action::Peek(self.value(value)),
            (Model::Lock, "acquire") => Action::Acquire(Some(integer()?)),
            (Model::Mutex, "acquire") => Action::Acquire(None),
            (Model::Lock | Model::Mutex, "release") => Action::Release,
            _ => return Err("belongs to an operation that the model does not have"),
        })
    }

    /// Reads an operation on one element of a set: `x`, or `[x, result]`.
    fn member(&mut self, f: &str, value: ValueId, certain: bool) -> Result<Action, &'static str> {
        let (element, response) = match self.history.values().pair(value) {
            Some((element, response @ (ValueId::TRUE | ValueId::FALSE))) => {
                (element, Some(response == ValueId::TRUE))
            }
            _ => (value, None),
        };
        let element = self.value(element);
        let certain_response = if certain { response } else { None };
        Ok(match f {
            "add" => Action::Add(element, certain_response),
            "remove" => Action::Remove(element, certain_response),
            _ => Action::Contains(element, response.ok_or("is not a pair [element, result]")?),
        })
    }

    /// Reads a cas. One that failed has observed another value than it expected.
    fn cas(&mut self, value: ValueId, outcome: Outcome) -> Result<Option<Action>, &'static str> {
        let (old, new) = self.history.values().pair(value).ok_or("is not a pair [old, new]")?;
        let old = self.value(old);
        let new = self.value(new);
        Ok(match outcome {
            Outcome::Fail => Some(Action::SeeNot(old)),
            Outcome::Ok if old == new => Some(Action::See(old)),
            // It changed nothing, whether it succeeded or not.
            _ if old == new => None,
            _ => Some(Action::Cas(old, new)),
        })
    }

    /// Reads the steps of a transaction. Reads without a result are left out.
    fn transaction(&mut self, operation: &Operation) -> Result<Action, &'static str> {
        let certain = operation.outcome == Outcome::Ok;
        let mut steps = Vec::new();
        for step in micro_operations(self.history, operation)? {
            let key = self.value(step.key);
            let value = self.value(step.value);
            match step.f {
                "r" | "read" if certain => steps.push(Access::Read(key, value)),
                "r" | "read" => {}
                "w" | "write" => steps.push(Access::Write(key, value)),
                _ => return Err("has a step that is neither a read nor a write"),
            }
        }
        Ok(Action::Transaction(steps))
    }

    /// Reads a list of elements. Nil is the empty list.
    pub(super) fn elements(&mut self, value: ValueId) -> Result<Vec<ValueId>, &'static str> {
        let elements = match value {
            ValueId::NIL => &[],
            list => self.history.values().list(list).ok_or("is not a list of elements")?,
        };
        Ok(elements.iter().map(|element| self.value(*element)).collect())
    }

    /// Returns the same id for equal values.
    pub(super) fn value(&mut self, value: ValueId) -> ValueId {
        if value.is_scalar() {
            return value;
        }
        let text = self.history.values().json(value).to_string();
        *self.structures.entry(text).or_insert(value)
    }
}

fn text(values: &Values, value: ValueId) -> String {
    if value == ValueId::NIL { String::new() } else { values.words(value) }
}

/// A step of a transaction as it was recorded.
#[derive(Clone, Copy, Debug)]
pub(super) struct MicroOperation<'a> {
    /// `r`, `w` or `append`.
    pub(super) f: &'a str,
    /// The key.
    pub(super) key: ValueId,
    /// The value that was read, written or appended.
    pub(super) value: ValueId,
}

/// Returns the steps of a transaction.
pub(super) fn micro_operations<'a>(
    history: &'a History,
    operation: &Operation,
) -> Result<Vec<MicroOperation<'a>>, &'static str> {
    let values = history.values();
    let steps = values.list(operation.value).ok_or("is not a list of steps")?;
    let step = |step: &ValueId| match values.list(*step) {
        Some([f, key, rest @ ..]) => {
            let f = values.as_text(*f).ok_or("has a step without a name")?;
            let value = rest.first().copied().unwrap_or(ValueId::NIL);
            Ok(MicroOperation { f, key: *key, value })
        }
        _ => Err("has a step that is not [name, key, value]"),
    };
    steps.iter().map(step).collect()
}

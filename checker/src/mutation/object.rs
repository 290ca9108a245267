//! Executable objects, which compute the response to a request.
//!
//! The specifications of `models/` only check a given response. A mutant needs the one that a
//! faulty system would have returned.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use checker_base::history::Object;
use checker_base::history::{History, Operation, Outcome, Shape, ValueId, Values};
use checker_base::models::{InitialValues, Model};
use serde_json::{Value, json};

/// The state of an object.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum State {
    /// A register.
    Register(ValueId),
    /// A text.
    Text(String),
    /// A counter.
    Sum(i64),
    /// A set.
    Set(BTreeSet<ValueId>),
    /// A queue.
    Queue(VecDeque<ValueId>),
    /// A stack or a list, with its end last.
    Sequence(Vec<ValueId>),
    /// Registers by key.
    Registers(BTreeMap<ValueId, ValueId>),
    /// Lists by key.
    Lists(BTreeMap<ValueId, Vec<ValueId>>),
    /// A lock: whether it is held, and its last token.
    Lock(bool, ValueId),
    /// The balances of a bank.
    Balances(BTreeMap<String, i64>),
    /// The identifier that was given last.
    Given(ValueId),
}

/// The result of an operation.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Response {
    /// The operation was executed, and there is no result.
    Done,
    /// A cas found another value, or an account had too little.
    Mismatch,
    Value(ValueId),
    Text(String),
    Number(i64),
    Elements(Vec<ValueId>),
    /// Whether an element was in a set.
    Boolean(bool),
    /// The results of the reads of a transaction, in order.
    Reads(Vec<Self>),
    /// The balances of a bank.
    Balances(BTreeMap<String, i64>),
}

impl Response {
    /// Returns how the operation ends.
    pub(super) fn outcome(&self) -> Outcome {
        if *self == Self::Mismatch { Outcome::Fail } else { Outcome::Ok }
    }

    /// Returns how many elements it has.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Elements(elements) => elements.len(),
            Self::Reads(responses) => responses.iter().map(Self::size).sum(),
            Self::Text(text) => text.len(),
            _ => 0,
        }
    }
}

/// An operation with its argument.
pub(super) struct Request<'a> {
    pub(super) f: &'a str,
    pub(super) key: ValueId,
    pub(super) value: ValueId,
    pub(super) values: &'a Values,
}

impl<'a> Request<'a> {
    pub(super) fn of(history: &'a History, operation: &Operation) -> Self {
        let f = history.functions().nth(operation.function as usize - 1).unwrap_or_default();
        Self { f, key: operation.key, value: operation.value, values: history.values() }
    }

    /// The steps of a transaction: name, key, value.
    fn steps(&self) -> impl Iterator<Item = (&'a str, ValueId, ValueId)> + use<'a> {
        let values = self.values;
        values.list(self.value).unwrap_or_default().iter().filter_map(move |step| {
            match values.list(*step)? {
                [f, key, rest @ ..] => {
                    Some((values.as_text(*f)?, *key, rest.first().copied().unwrap_or_default()))
                }
                _ => None,
            }
        })
    }

    /// Whether the operation can change the object.
    pub(super) fn is_change(&self) -> bool {
        match self.f {
            "txn" => self.steps().any(|(f, ..)| !is_read(f)),
            f => !is_reader(f),
        }
    }

    /// How many values the operation reads without removing them.
    pub(super) fn reads(&self) -> usize {
        match self.f {
            "txn" => self.steps().filter(|(f, ..)| is_read(f)).count(),
            f => usize::from(is_reader(f)),
        }
    }

    /// Whether the operation changes something that another reads.
    pub(super) fn is_read_by(&self, other: &Self) -> bool {
        if !self.is_change() {
            return false;
        }
        other.f != "txn" || other.steps().any(|(f, key, _)| is_read(f) && self.writes(key))
    }

    /// Whether a transaction writes a key that it reads.
    pub(super) fn is_update(&self) -> bool {
        self.steps().any(|(f, key, _)| is_read(f) && self.writes(key))
    }

    fn writes(&self, key: ValueId) -> bool {
        match self.f {
            "txn" => self.steps().any(|(f, other, _)| !is_read(f) && other == key),
            _ => self.key == key,
        }
    }

    /// Returns the recorded value with another response in it.
    pub(super) fn completion(&self, response: &Response) -> Value {
        let json = |value| self.values.json(value);
        match response {
            Response::Done | Response::Mismatch => json(self.value),
            Response::Value(value) => json(*value),
            Response::Text(text) => json!(text),
            Response::Number(number) => json!(number),
            Response::Elements(elements) => elements.iter().map(|element| json(*element)).collect(),
            Response::Boolean(truth) => {
                let (element, _) = self.element();
                json!([json(element), truth])
            }
            Response::Balances(balances) => json!(balances),
            Response::Reads(responses) => {
                let mut responses = responses.iter();
                let step = |(f, key, value): (&str, _, _)| {
                    if is_read(f) {
                        let result = responses.next().map(|response| self.completion(response));
                        json!([f, json(key), result])
                    } else {
                        json!([f, json(key), json(value)])
                    }
                };
                self.steps().map(step).collect()
            }
        }
    }

    /// Adds the recorded value with another response in it to a table, which has all values of the
    /// history.
    pub(super) fn interned(&self, response: &Response, table: &mut Values) -> ValueId {
        match response {
            Response::Value(value) => *value,
            Response::Elements(elements) => table.push_list(elements),
            Response::Reads(responses) => {
                let mut responses = responses.iter();
                let mut step = |step: &ValueId| match self.values.list(*step) {
                    Some([f, key, ..]) if self.values.is_read(*step) => {
                        let read = responses.next().map(|response| self.interned(response, table));
                        table.push_list(&[*f, *key, read.unwrap_or_default()])
                    }
                    _ => *step,
                };
                let steps = self.values.list(self.value).unwrap_or_default();
                let steps: Vec<_> = steps.iter().map(&mut step).collect();
                table.push_list(&steps)
            }
            response => table.of(&self.completion(response)),
        }
    }

    /// The accounts and the amount of a transfer.
    fn transfer(&self) -> Option<(String, String, i64)> {
        let Shape::Map(entries) = self.values.shape(self.value) else { return None };
        let entry = |name: &str| {
            let mut entries = entries.iter();
            entries.find(|entry| self.values.as_text(entry[0]) == Some(name)).map(|entry| entry[1])
        };
        let account = |name| entry(name).map(|account| self.values.words(account));
        let from = account("from")?;
        let to = account("to")?;
        let amount = self.values.as_integer(entry("amount")?)?;
        Some((from, to, amount))
    }

    /// The element of an operation on a set, and whether the history has a response about it.
    pub(super) fn element(&self) -> (ValueId, bool) {
        match self.values.pair(self.value) {
            Some((element, ValueId::TRUE | ValueId::FALSE)) => (element, true),
            _ => (self.value, false),
        }
    }
}

fn is_read(f: &str) -> bool {
    matches!(f, "r" | "read" | "get")
}

/// Whether an operation of this name leaves the object as it is. A transaction may do both.
fn is_reader(f: &str) -> bool {
    is_read(f) || matches!(f, "contains" | "peek")
}

/// Whether an operation of this name can change the object other than by taking elements out.
pub(super) fn can_insert(f: &str) -> bool {
    !is_reader(f) && !matches!(f, "dequeue" | "pop" | "drain")
}

/// Whether an operation of this name can return what it leaves in the object.
pub(super) fn can_read(f: &str) -> bool {
    is_reader(f) || f == "txn"
}

impl State {
    /// Returns the state of a new object. Returns nothing for objects that no anomaly is known for.
    pub(super) fn new(model: Model) -> Option<Self> {
        Some(match model {
            Model::Register | Model::CasRegister => Self::Register(ValueId::NIL),
            Model::Kv => Self::Text(String::new()),
            Model::Counter => Self::Sum(0),
            Model::Set => Self::Set(BTreeSet::new()),
            Model::Queue => Self::Queue(VecDeque::new()),
            Model::Stack | Model::List => Self::Sequence(Vec::new()),
            Model::MultiRegister | Model::RwRegister => Self::Registers(BTreeMap::new()),
            Model::ListAppend => Self::Lists(BTreeMap::new()),
            Model::Lock | Model::Mutex => Self::Lock(false, ValueId::NIL),
            Model::UniqueIds => Self::Given(ValueId::NIL),
            _ => return None,
        })
    }

    /// Returns the state in which an object of a history begins. A bank has the balances of the
    /// first read.
    pub(super) fn beginning(history: &History, model: Model, object: &Object<'_>) -> Option<Self> {
        if model != Model::Bank {
            return Self::new(model);
        }
        let mut reads = object.iter().filter_map(|(_, operation)| {
            let request = Request::of(history, operation);
            let has_read = request.f == "read" && operation.outcome == Outcome::Ok;
            has_read.then_some(request.value)
        });
        let values = history.values();
        let Shape::Map(entries) = values.shape(reads.next()?) else { return None };
        let balance =
            |entry: &[ValueId; 2]| Some((values.words(entry[0]), values.as_integer(entry[1])?));
        Some(Self::Balances(entries.iter().map(balance).collect::<Option<_>>()?))
    }

    /// Whether every change makes the state larger, so that it does not become what it was.
    pub(super) fn grows(&self) -> bool {
        matches!(self, Self::Set(_) | Self::Queue(_) | Self::Sequence(_) | Self::Lists(_))
    }

    /// Returns how many elements or characters the state has.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Register(_) | Self::Sum(_) | Self::Lock(..) | Self::Given(_) => 1,
            Self::Text(text) => text.len(),
            Self::Set(set) => set.len(),
            Self::Queue(queue) => queue.len(),
            Self::Sequence(sequence) => sequence.len(),
            Self::Registers(registers) => registers.len(),
            Self::Balances(balances) => balances.len(),
            Self::Lists(lists) => lists.values().map(Vec::len).sum(),
        }
    }

    /// Whether a history can begin with this state.
    pub(super) fn can_begin(&self) -> bool {
        !matches!(self, Self::Lock(true, _))
    }

    /// Returns the state as the initial value of a history.
    pub(super) fn initial(&self, values: &Values) -> InitialValues {
        let elements = |elements: &mut dyn Iterator<Item = &ValueId>| -> Value {
            elements.map(|element| values.json(*element)).collect()
        };
        let all = match self {
            Self::Register(value) | Self::Lock(_, value) => values.json(*value),
            Self::Text(text) if text.is_empty() => Value::Null,
            Self::Text(text) => json!(text),
            Self::Sum(sum) => json!(sum),
            Self::Set(set) => elements(&mut set.iter()),
            Self::Queue(queue) => elements(&mut queue.iter()),
            Self::Sequence(sequence) => elements(&mut sequence.iter()),
            Self::Balances(balances) => json!(balances),
            Self::Given(_) => return InitialValues::default(),
            Self::Registers(registers) => {
                return by_key(
                    values,
                    registers.iter().map(|(key, value)| (*key, values.json(*value))),
                );
            }
            Self::Lists(lists) => {
                let lists = lists.iter().filter(|(_, list)| !list.is_empty());
                return by_key(values, lists.map(|(key, list)| (*key, elements(&mut list.iter()))));
            }
        };
        InitialValues::new(Some(all), Default::default())
    }

    /// Executes an operation whose response is not needed. Reads cost nothing, however much they
    /// return.
    pub(super) fn apply(&mut self, request: &Request<'_>) {
        match self {
            Self::Lists(lists) => {
                for (_, key, value) in request.steps().filter(|(f, ..)| !is_read(f)) {
                    lists.entry(key).or_default().push(value);
                }
            }
            _ if request.is_change() => drop(self.respond(request)),
            _ => {}
        }
    }

    /// Takes back the changes of what an operation reads. `old` is the state before them.
    pub(super) fn restore(&mut self, old: Self, request: &Request<'_>) {
        let keys = request.steps().filter(|(f, ..)| is_read(f)).map(|(_, key, _)| key);
        match (self, old) {
            (Self::Registers(registers), Self::Registers(old)) if request.f == "txn" => {
                registers.extend(keys.map(|key| (key, read(&old, key))));
            }
            (Self::Lists(lists), Self::Lists(mut old)) => {
                lists.extend(keys.map(|key| (key, old.remove(&key).unwrap_or_default())));
            }
            (state, old) => *state = old,
        }
    }

    /// Returns the identifier that was given last.
    pub(super) fn last(&self) -> Option<Response> {
        match self {
            Self::Given(id) if *id != ValueId::NIL => Some(Response::Value(*id)),
            _ => None,
        }
    }

    /// Gives the amount of a transfer back to the account that it came from.
    pub(super) fn give_back(&mut self, request: &Request<'_>) {
        if let (Self::Balances(balances), Some((from, _, amount))) = (self, request.transfer()) {
            balances.entry(from).and_modify(|balance| *balance = balance.saturating_add(amount));
        }
    }

    /// Executes an operation, and returns the response.
    pub(super) fn respond(&mut self, request: &Request<'_>) -> Response {
        let Request { f, value, values, .. } = *request;
        match (self, f) {
            (Self::Register(state), _) => register(state, request),
            (Self::Text(text), "get") => Response::Text(text.clone()),
            (Self::Text(text), _) => {
                if f == "put" {
                    text.clear();
                }
                text.push_str(values.as_text(value).unwrap_or_default());
                Response::Done
            }
            (Self::Sum(sum), "read") => Response::Number(*sum),
            (Self::Sum(sum), _) => {
                *sum = sum.saturating_add(values.as_integer(value).unwrap_or_default());
                Response::Done
            }
            (Self::Set(set), _) => self::set(set, request),
            (Self::Queue(queue), "enqueue") => {
                queue.push_back(value);
                Response::Done
            }
            (Self::Queue(queue), "drain") => Response::Elements(queue.drain(..).collect()),
            (Self::Queue(queue), "peek") => element(queue.front().copied()),
            (Self::Queue(queue), _) => element(queue.pop_front()),
            (Self::Sequence(stack), "peek") => element(stack.last().copied()),
            (Self::Sequence(stack), "pop") => element(stack.pop()),
            (Self::Sequence(list), "read") => Response::Elements(list.clone()),
            (Self::Sequence(sequence), _) => {
                sequence.push(value);
                Response::Done
            }
            (Self::Lock(is_held, token), _) => {
                *is_held = f == "acquire";
                if *is_held {
                    *token = value;
                }
                Response::Done
            }
            (Self::Registers(registers), "txn") => {
                let mut responses = Vec::new();
                for (f, key, value) in request.steps() {
                    if is_read(f) {
                        responses.push(Response::Value(read(registers, key)))
                    } else {
                        registers.insert(key, value);
                    }
                }
                Response::Reads(responses)
            }
            (Self::Registers(registers), "read") => Response::Value(read(registers, request.key)),
            (Self::Registers(registers), _) => {
                registers.insert(request.key, value);
                Response::Done
            }
            (Self::Given(last), _) => {
                *last = value;
                Response::Done
            }
            (Self::Balances(balances), "read") => Response::Balances(balances.clone()),
            (Self::Balances(balances), _) => transfer(balances, request),
            (Self::Lists(lists), _) => {
                let mut responses = Vec::new();
                for (f, key, value) in request.steps() {
                    let list = lists.entry(key).or_default();
                    if is_read(f) {
                        responses.push(Response::Elements(list.clone()))
                    } else {
                        list.push(value)
                    }
                }
                Response::Reads(responses)
            }
        }
    }
}

fn by_key(values: &Values, states: impl Iterator<Item = (ValueId, Value)>) -> InitialValues {
    let keys = states.map(|(key, state)| (values.words(key), state)).collect();
    InitialValues::new(None, keys)
}

fn read(registers: &BTreeMap<ValueId, ValueId>, key: ValueId) -> ValueId {
    registers.get(&key).copied().unwrap_or_default()
}

fn register(state: &mut ValueId, request: &Request<'_>) -> Response {
    let Request { f, value, values, .. } = *request;
    if f == "read" {
        return Response::Value(*state);
    }
    // A write is a cas that expects the current value.
    let (old, new) = match (f, values.pair(value)) {
        ("cas", Some((old, new))) => (old, new),
        _ => (*state, value),
    };
    if !values.same(*state, old) {
        return Response::Mismatch;
    }
    *state = new;
    Response::Done
}

fn transfer(balances: &mut BTreeMap<String, i64>, request: &Request<'_>) -> Response {
    let Some((from, to, amount)) = request.transfer() else { return Response::Mismatch };
    let has_enough = balances.get(&from).is_some_and(|balance| *balance >= amount);
    if !has_enough || !balances.contains_key(&to) {
        return Response::Mismatch;
    }
    for (account, amount) in [(from, amount.saturating_neg()), (to, amount)] {
        balances.entry(account).and_modify(|balance| *balance = balance.saturating_add(amount));
    }
    Response::Done
}

fn set(set: &mut BTreeSet<ValueId>, request: &Request<'_>) -> Response {
    let (element, has_result) = request.element();
    let truth = match request.f {
        "read" => return Response::Elements(set.iter().copied().collect()),
        "add" => set.insert(element),
        "remove" => set.remove(&element),
        _ => return Response::Boolean(set.contains(&element)),
    };
    if has_result { Response::Boolean(truth) } else { Response::Done }
}

/// The response of a queue or stack, which is `null` if it is empty.
fn element(element: Option<ValueId>) -> Response {
    Response::Value(element.unwrap_or_default())
}

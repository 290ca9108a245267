//! Splits an operation into sends and polls, in both forms in which people record them.
//!
//! With a key: `send` of `value`, which returns `[offset, value]`, and `poll` from an offset, which
//! returns `[[offset, value], …]`. Or as Jepsen does, with steps that have keys of their own:
//! `["send", key, [offset, value]]` and `["poll", {key: [[offset, value], …]}]`.

use checker_base::history::{Field, History, Operation, Outcome, Recorded, ValueId, Values};

use super::offset::Offset;
use super::positions::Position;
use super::receipt::Receipt;

/// What an operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Send,
    Poll,
    Transaction,
    Assign,
    /// It may move a consumer like an assignment, but leaves it in its group.
    Restart,
    Subscribe,
    Other,
}

impl Role {
    fn of(f: &str) -> Self {
        match f.to_lowercase().as_str() {
            "send" => Self::Send,
            "poll" | "watch" => Self::Poll,
            "txn" => Self::Transaction,
            "assign" => Self::Assign,
            "crash" | "debug-topic-partitions" => Self::Restart,
            "subscribe" => Self::Subscribe,
            _ => Self::Other,
        }
    }
}

/// A part of an operation. What was not recorded is null.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Send {
        key: ValueId,
        value: ValueId,
        receipt: Receipt,
    },
    /// A poll of one log.
    Poll {
        key: ValueId,
        from: ValueId,
        entries: ValueId,
    },
    /// A poll of all logs that the consumer has, with the entries by key.
    PollAll {
        entries: ValueId,
    },
}

/// Whether to read ambiguous values as offsets. These are the `id` that a send returned, and a
/// field of a poll, which may say where it began or where it ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hints {
    Ignored,
    Read,
}

/// An operation with the values of its invocation (`argument`) and completion (`response`).
#[derive(Clone, Copy)]
pub(super) struct Call<'a> {
    pub(super) place: u32,
    values: &'a Values,
    pub(super) operation: &'a Operation,
    pub(super) role: Role,
    pub(super) argument: ValueId,
    response: ValueId,
    hints: Hints,
    /// The offset in a field of its own.
    field: ValueId,
    is_duplicate: bool,
}

impl<'a> Call<'a> {
    /// Lists the operations of a history.
    pub(super) fn all(history: &'a History, hints: Hints) -> impl Iterator<Item = Self> {
        let roles = history.by_function(Role::Other, Role::of);
        let values = history.values();
        let offsets = ["offset", "revision"].map(|name| history.field(name));
        let starts = ["from", "start_offset", "start_revision"].map(|name| history.field(name));
        let duplicate = history.field("duplicate");
        let operations = (0..).zip(history.operations()).zip(history.recorded());
        operations.map(move |((place, operation), &Recorded { argument, response })| {
            let role = roles[operation.function as usize];
            let field = match role {
                Role::Send if operation.outcome != Outcome::Fail => first_of(&offsets, place),
                Role::Poll if hints == Hints::Read => {
                    first_of(starts.iter().chain(&offsets), place)
                }
                _ => ValueId::NIL,
            };
            let is_duplicate = duplicate.is_set(place as usize);
            Self { place, values, operation, role, argument, response, hints, field, is_duplicate }
        })
    }

    /// Lists the steps in their order.
    pub(super) fn steps(self) -> impl Iterator<Item = Step> + use<'a> {
        let begun = self.listed(self.argument);
        let ended = self.listed(self.response);
        let listed = begun.or(ended);
        let keyed = if listed.is_none() { self.keyed() } else { None };
        let step = move |(index, step): (usize, &ValueId)| {
            self.step(*step, ended.and_then(|ended| ended.get(index).copied()))
        };
        listed.unwrap_or_default().iter().enumerate().map(step).chain(keyed)
    }

    /// Whether the operation has Jepsen's form.
    pub(super) fn has_steps(self) -> bool {
        self.listed(self.argument).or_else(|| self.listed(self.response)).is_some()
    }

    pub(super) fn is_ok(self) -> bool {
        self.operation.outcome == Outcome::Ok
    }

    /// Returns the elements of a list of `["send", key, value]` and `["poll"]`.
    fn listed(self, id: ValueId) -> Option<&'a [ValueId]> {
        let is_step = |step: &ValueId| match self.values.list(*step) {
            Some([f, _, _]) => self.values.as_text(*f) == Some("send"),
            Some([f] | [f, _]) => self.values.as_text(*f) == Some("poll"),
            _ => false,
        };
        let may_have_steps = matches!(self.role, Role::Send | Role::Poll | Role::Transaction);
        if !may_have_steps {
            return None;
        }
        let steps = self.values.list(id)?;
        let are_steps = !steps.is_empty() && steps.iter().all(is_step);
        are_steps.then_some(steps)
    }

    /// Whether the operation succeeded with the result null.
    pub(super) fn returned_null(self) -> bool {
        self.is_ok() && self.response == ValueId::NIL
    }

    /// Returns the only step of an operation that has a key instead of a list of steps.
    fn keyed(self) -> Option<Step> {
        let key = self.operation.key;
        match self.role {
            Role::Send => Some(self.with_fields(self.send(key, self.argument, self.response))),
            Role::Poll => Some(self.poll(key)),
            _ => None,
        }
    }

    fn poll(self, key: ValueId) -> Step {
        // Some recorders repeat the result in the invocation, or the offset as the result.
        let is_result = self.values.list(self.argument).is_some();
        let from = if is_result { ValueId::NIL } else { self.argument };
        let is_echo = self.response == from || Offset::of(self.values, self.response).is_some();
        let entries = if is_echo { ValueId::NIL } else { self.response };
        let is_in_argument = is_result && self.is_ok() && entries == ValueId::NIL;
        let entries = if is_in_argument { self.argument } else { entries };
        let from = if from == ValueId::NIL { self.field } else { from };
        Step::Poll { key, from, entries }
    }

    /// Reads a step in Jepsen's form from its invocation and its completion, if it has one.
    fn step(self, begun: ValueId, ended: Option<ValueId>) -> Step {
        let ended = if ended.is_none() && self.is_ok() { Some(begun) } else { ended };
        let ended = ended.and_then(|ended| self.values.list(ended)).unwrap_or_default();
        match (self.values.list(begun).unwrap_or_default(), ended) {
            ([_, key, value], [_, _, result]) => match self.values.pair(*result) {
                // An operation on one line may have its offsets in its only value.
                Some((offset, value)) if self.is_ok() && self.is_offset_or_null(offset) => {
                    Step::Send { key: *key, value, receipt: Receipt::of(self.values, offset) }
                }
                _ => self.send(*key, *value, *result),
            },
            ([_, key, value], _) => self.send(*key, *value, ValueId::NIL),
            (_, [_, entries]) => Step::PollAll { entries: *entries },
            _ => Step::PollAll { entries: ValueId::NIL },
        }
    }

    fn send(self, key: ValueId, value: ValueId, result: ValueId) -> Step {
        // An invocation without a value leaves it to the completion.
        let named = self.values.pair(result).map_or(result, |(_, sent)| sent);
        let value = if value == ValueId::NIL && self.is_ok() { named } else { value };
        // A pair is `[offset, value]` only if it ends with the value that was sent.
        let placed = self.values.pair(result).filter(|(_, sent)| self.values.same(*sent, value));
        let (offset, _) = placed.unwrap_or_default();
        Step::Send { key, value, receipt: Receipt::of(self.values, offset) }
    }

    /// Adds to the only send of an operation what its fields say.
    fn with_fields(self, mut step: Step) -> Step {
        if let Step::Send { receipt, .. } = &mut step {
            let id = if self.hints == Hints::Read { receipt.id } else { ValueId::NIL };
            let mut offsets = [receipt.offset, self.field, id].into_iter();
            receipt.offset = offsets.find(|it| *it != ValueId::NIL).unwrap_or_default();
            receipt.is_duplicate |= self.is_duplicate;
        }
        step
    }

    fn is_offset_or_null(self, id: ValueId) -> bool {
        id == ValueId::NIL || Offset::of(self.values, id).is_some()
    }
}

/// Returns the first of these fields that an operation has, or nil.
fn first_of<'a>(fields: impl IntoIterator<Item = &'a Field>, place: u32) -> ValueId {
    let mut values = fields.into_iter().map(|field| field.get(place as usize));
    values.find(|value| *value != ValueId::NIL).unwrap_or_default()
}

/// Reads where a poll is to begin, if the client names that. Redis and Kafka have words for the
/// two ends of a log.
pub(super) fn start(values: &Values, from: ValueId) -> Option<Position> {
    match values.as_text(from) {
        Some("-" | "earliest") => Some(Position::Beginning),
        Some("$" | ">" | "latest") => Some(Position::Anywhere),
        _ => Offset::of(values, from).map(|_| Position::At(from)),
    }
}

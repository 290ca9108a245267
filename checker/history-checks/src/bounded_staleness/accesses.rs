//! The operations on a register, as the search for an order of its writes sees them.

use checker_base::history::Object;
use checker_base::history::{FORBIDDEN, History, Operation, Outcome, ValueId};

use super::super::backtracking::first_event_from;
use super::super::elements::Elements;

/// The number of the value with which a register begins.
pub(super) const INITIAL: u32 = 0;

/// What an operation does, with the numbers of its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Read(u32),
    /// A cas that found another value than this. It may have looked at an old one, like a read.
    Mismatch(u32),
    Write(u32),
    /// It replaces the latest value, which must be the first of the two.
    Cas(u32, u32),
}

/// An operation that has or may have an effect, or that observed something.
#[derive(Clone, Copy, Debug)]
pub(super) struct Access {
    /// The position of the operation in the history.
    pub(super) place: u32,
    pub(super) kind: Kind,
    /// The event of its invocation.
    pub(super) invoked: u32,
    /// The event of its completion; `NEVER` if its outcome is unknown.
    pub(super) completed: u32,
    /// A read may return a value that was replaced just before this event, or later.
    pub(super) earliest: u32,
}

impl Kind {
    pub(super) fn written(self) -> Option<u32> {
        match self {
            Self::Write(value) | Self::Cas(_, value) => Some(value),
            Self::Read(_) | Self::Mismatch(_) => None,
        }
    }

    /// Returns the value that a cas replaces.
    pub(super) fn expected(self) -> Option<u32> {
        if let Self::Cas(old, _) = self { Some(old) } else { None }
    }

    /// Returns the value that it compares the register with.
    pub(super) fn observed(self) -> Option<u32> {
        match self {
            Self::Read(value) | Self::Mismatch(value) | Self::Cas(value, _) => Some(value),
            Self::Write(_) => None,
        }
    }

    /// Whether it observes the register, and may have found this value.
    pub(super) fn accepts(self, value: u32) -> bool {
        match self {
            Self::Mismatch(other) => value != other,
            _ => self.observed() == Some(value),
        }
    }

    /// Gives its values other numbers.
    pub(super) fn map(self, mut number: impl FnMut(u32) -> u32) -> Self {
        match self {
            Self::Read(value) => Self::Read(number(value)),
            Self::Mismatch(value) => Self::Mismatch(number(value)),
            Self::Write(value) => Self::Write(number(value)),
            Self::Cas(old, new) => Self::Cas(number(old), number(new)),
        }
    }
}

/// Reads the operations on a register, in order of invocation. `times` are those of all events.
pub(super) fn read(
    history: &History,
    object: &Object<'_>,
    times: &[u64],
    age_max: Option<u64>,
) -> Vec<Access> {
    let initial = initial_value(history, object);
    let mut reader = Reader::new(history, object.len(), initial.unwrap_or_default());
    let mut earliest = 0;
    let mut accesses = Vec::new();
    // The write that stands for the initial value is no access.
    for (place, operation) in object.iter().skip(usize::from(initial.is_some())) {
        let Operation { invoked, completed, .. } = *operation;
        let since = times[invoked as usize].saturating_sub(age_max.unwrap_or(u64::MAX));
        earliest = first_event_from(times, earliest as usize, since);
        if let Some(kind) = reader.kind(operation) {
            accesses.push(Access { place, kind, invoked, completed, earliest });
        }
    }
    accesses
}

/// Returns the value that the options give a register. A write before all others stands for it.
pub(super) fn initial_value(history: &History, object: &Object<'_>) -> Option<ValueId> {
    let (place, first) = object.iter().next()?;
    let is_initial = history.view(place as usize).is_initial();
    is_initial.then_some(first.value)
}

/// Converts operations to their [`Kind`].
struct Reader<'a> {
    history: &'a History,
    /// Numbers the values.
    values: Elements<'a>,
    // The ids of these functions and of this error, if the history has them.
    read: Option<u8>,
    write: Option<u8>,
    cas: Option<u8>,
    forbidden: Option<u8>,
}

impl<'a> Reader<'a> {
    fn new(history: &'a History, operations: usize, initial: ValueId) -> Self {
        let mut values = Elements::new(history.values(), operations);
        values.number(initial); // The first value gets the number `INITIAL`.
        Self {
            history,
            values,
            read: history.function("read"),
            write: history.function("write"),
            cas: history.function("cas"),
            forbidden: history.error(FORBIDDEN),
        }
    }

    /// Returns what an operation does, or nothing if it neither observed nor may have written.
    fn kind(&mut self, operation: &Operation) -> Option<Kind> {
        let function = Some(operation.function);
        let is_read = function == self.read;
        let is_write = function == self.write;
        let is_cas = function == self.cas;
        let pair = if is_cas { self.history.values().pair(operation.value) } else { None };
        let mut number = |value| self.values.number(value) as u32;
        match operation.outcome {
            Outcome::Ok if is_read => Some(Kind::Read(number(operation.value))),
            Outcome::Fail if self.history.is_error(operation, self.forbidden) => {
                pair.map(|(old, _)| Kind::Mismatch(number(old)))
            }
            Outcome::Fail => None,
            _ if is_write => Some(Kind::Write(number(operation.value))),
            _ => pair.map(|(old, new)| Kind::Cas(number(old), number(new))),
        }
    }
}

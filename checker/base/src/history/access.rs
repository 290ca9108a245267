//! Classifies operations as reads or writes, by their names.

use serde_json::Value;

use super::{ValueId, View};

/// What an operation, or a step of a transaction, does to its object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Access {
    /// It can succeed without changing anything, as `dequeue` does on an empty queue.
    Read,
    /// It stores its argument, which a read returns as it is.
    Store,
    /// It adds its argument to a collection or a sum.
    Extend,
    /// It changes the object if that holds a certain value.
    Update,
    /// Any other write.
    OtherWrite,
    /// Its steps decide.
    Transaction,
    /// The name is not known, as those of custom objects and test commands are not.
    Unknown,
}

impl Access {
    /// Looks up the name of an operation or a step.
    pub fn of(f: &str) -> Self {
        match f {
            "read" | "r" | "get" | "scan" | "contains" | "poll" | "committed" | "dequeue"
            | "receive" | "ack" | "release" | "echo" => Self::Read,
            "write" | "put" | "enqueue" => Self::Store,
            "add" | "append" | "push" => Self::Extend,
            "cas" | "remove" => Self::Update,
            "w" | "acquire" | "transfer" | "publish" | "send" | "broadcast" => Self::OtherWrite,
            "txn" => Self::Transaction,
            _ => Self::Unknown,
        }
    }

    /// Classifies a whole operation of a run. One that changes only its client counts as a read.
    #[doc(hidden)]
    pub fn in_run(f: &str, has_key: bool) -> Self {
        if changes_only_client(f, has_key) { Self::Read } else { Self::of(f) }
    }

    /// Whether the name alone shows that it writes.
    pub fn is_write(self) -> bool {
        matches!(self, Self::Store | Self::Extend | Self::Update | Self::OtherWrite)
    }

    /// Whether it counts as a write if nothing else is known.
    pub fn may_write(self) -> bool {
        self != Self::Read
    }
}

/// Returns the kind of an operation: its name, or `read` for a read-only transaction. A replica
/// serves those while the cluster accepts no write.
pub fn operation_kind<'a>(f: &'a str, value: &Value) -> &'a str {
    kind(f, value.as_array().map(|steps| steps.iter().map(|step| step[0].as_str())))
}

impl<'a> View<'a> {
    #[doc(hidden)]
    pub fn access(&self) -> Access {
        Access::in_run(self.kind(), self.operation().key != ValueId::NIL)
    }

    #[doc(hidden)]
    pub fn changes_only_client(&self) -> bool {
        changes_only_client(self.f(), self.operation().key != ValueId::NIL)
    }

    /// See [`operation_kind`].
    #[doc(hidden)]
    pub fn kind(&self) -> &'a str {
        let values = self.history.values();
        let name = |step: &_| values.as_text(*values.list(*step)?.first()?);
        kind(self.f(), values.list(self.id()).map(|steps| steps.iter().map(name)))
    }
}

/// Whether an operation changes only the client of a stream. A custom object may have operations
/// of the same names, but with a key.
fn changes_only_client(f: &str, has_key: bool) -> bool {
    matches!(f, "assign" | "subscribe" | "crash") && !has_key
}

/// Implements [`operation_kind`]. `steps` has the name of each step, if the value is a list.
fn kind<'a, 'b>(f: &'a str, steps: Option<impl Iterator<Item = Option<&'b str>>>) -> &'a str {
    let is_read = |step: Option<&str>| step.map(Access::of) == Some(Access::Read);
    let is_read_only =
        steps.is_some_and(|mut steps| Access::of(f) == Access::Transaction && steps.all(is_read));
    if is_read_only { "read" } else { f }
}

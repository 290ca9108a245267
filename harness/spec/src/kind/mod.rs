//! The kinds of workload, such as `register` and `bank`. Pure.
//!
//! A kind is a file that implements the trait `Kind`, and a row in the table below. Code outside
//! this module asks `Work` or `ObjectKind`, and does not match on kinds.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod generator;
mod operation;
mod session;
mod transactions;
mod validate;
mod work;

mod bank;
mod broker;
mod commands;
mod counter;
mod custom;
mod echo;
mod lease;
mod list_append;
mod lock;
mod pn_counter;
mod queue;
mod register;
mod rw_register;
mod scan;
mod set;
mod set_full;
mod stream;
mod unique_ids;

use std::time::Duration;

use checker::Options;
use checker::models::Model;
use schemars::JsonSchema;
use serde::Deserialize;

pub use self::commands::{MayFail, Names, Suite};
pub(crate) use self::generator::{Extras, Generator};
pub use self::operation::{Action, Consumer, FinalStep, Lease, LeaseStep, Micro, Operation};
pub use self::register::WrongCas;
pub use self::scan::Scan;
pub use self::session::{SessionAction, StreamStep};
use self::validate::Problems;
pub use self::work::Work;
use crate::check::Check;
use crate::objects::LastingName;

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident: $name:tt, $module:ident;)*) => {
        /// The kinds of objects.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
        pub enum ObjectKind {
            $($(#[$doc])* #[serde(rename = $name)] $kind,)*
            /// Your own test programs, checked by their exit codes and SDK assertions.
            #[serde(rename = "commands")]
            Commands,
            /// An object of this name, which a file describes.
            #[serde(skip)]
            Custom(LastingName),
        }

        impl ObjectKind {
            /// The kinds of built-in objects, which clients operate on.
            pub const BUILT_IN: &[Self] = &[$(Self::$kind),*];

            fn row(self) -> (&'static str, &'static dyn Kind) {
                match self {
                    $(Self::$kind => ($name, &$module::$kind),)*
                    Self::Commands => ("commands", &commands::Commands),
                    Self::Custom(name) => (name, &custom::Custom),
                }
            }
        }
    };
}

// The description for `faultline explain` and the schema, the type, its name, and its module.
kinds! {
    /// A register with read, write and compare-and-set (`cas`).
    Register: "register", register;
    /// A counter with add and read.
    Counter: "counter", counter;
    /// A counter whose reads may be stale until the end, when every node must return the sum.
    PnCounter: "pn-counter", pn_counter;
    /// A small set with add, remove, contains and read.
    Set: "set", set;
    /// A set to which each element is added once, and which is read as a whole.
    SetFull: "set-full", set_full;
    /// A queue with enqueue and dequeue, which is drained at the end.
    Queue: "queue", queue;
    /// A queue of a message broker: consumers acknowledge messages, and unacknowledged ones are
    /// redelivered.
    Broker: "broker", broker;
    /// A lock with fencing tokens.
    Lock: "lock", lock;
    /// Transactions that append to lists and read them.
    ListAppend: "list-append", list_append;
    /// Transactions that write registers and read them.
    RwRegister: "rw-register", rw_register;
    /// Transfers between accounts with a constant total balance.
    Bank: "bank", bank;
    /// A generator of unique identifiers.
    UniqueIds: "unique-ids", unique_ids;
    /// Messages that the system sends back.
    Echo: "echo", echo;
    /// A log whose entries have offsets: a stream with consumers, a change feed, a watch.
    Stream: "stream", stream;
    /// A lock that expires, unless its holder renews it.
    Lease: "lease", lease;
}

/// A kind of workload, as a workload of Jepsen: a generator, a final generator and checkers.
pub(crate) trait Kind {
    /// Returns what does not depend on the workload.
    fn profile(&self) -> Profile;

    /// Generates the next operation of a client. Stored runs replay only while the same random
    /// numbers are generated in the same order.
    fn generate(&self, generator: &mut Generator) -> Operation;

    /// Returns the operations that inspect an object after the heal.
    fn final_steps(&self, work: &Work, key: &str, clients: usize) -> Vec<FinalStep>;

    /// Returns an example of each operation. Those that a system file must be able to distinguish
    /// have several.
    fn examples(&self, key: &str) -> Vec<Operation>;

    /// Returns the operations by their names in the history, with their weights.
    fn functions(&self, work: &Work) -> Vec<(&'static str, u32)> {
        work.weights()
    }

    /// Returns the checker's model for the objects.
    fn model(&self, _: &Work) -> Model {
        self.profile().model
    }

    /// Returns the options of the checks that are specific to the kind.
    fn options(&self, _: &Work, _is_reference_node: bool) -> Options {
        Options::default()
    }

    /// Returns the operation that sets up an object before clients begin.
    fn preparation(&self, _: &Work, _key: &str) -> Option<Operation> {
        None
    }

    /// Returns the changes that one node of a Maelstrom program gets before the final reads.
    fn last_changes(&self, _key: &str) -> Vec<Operation> {
        Vec::new()
    }

    /// Validates the values of the kind's own keys.
    fn validate(&self, _: &Work, _: &mut Problems) {}

    /// Returns why the mix could hardly detect a bug, and what helps.
    fn weakness(&self, _: &Work) -> Option<String> {
        None
    }
}

/// The constant properties of a kind.
pub struct Profile {
    model: Model,
    /// The operations that `mix` can weigh, in the order in which they are chosen.
    mix: &'static [&'static str],
    /// The operations that run only if `mix` names them, because not every client has them.
    optional: &'static [&'static str],
    /// The default checks.
    pub(crate) checks: &'static [Check],
    /// The keys of `workload` that apply to this kind, beside those of every kind.
    keys: &'static [&'static str],
    pub(crate) initial: Initial,
    /// What `Kind::preparation` does, for messages.
    setup: Option<&'static str>,
    /// Whether clients write each number once, so that it can be followed.
    pub writes_numbers: bool,
    /// Whether objects do not return to their initial state, as queues and locks do.
    pub keeps_writes: bool,
    /// Whether a write replaces the value of an object.
    pub overwrites: bool,
    /// Whether a read returns one value or none, so that a client adapter may have 0 for none.
    pub(crate) has_optional_value: bool,
    /// Whether Maelstrom's values begin with 1, which its programs rely on.
    pub(crate) maelstrom_omits_zero: bool,
    /// Whether reads may be stale until the end, when every node must have everything.
    is_eventual: bool,
    /// Whether consumers poll at their own offsets, and may lag behind.
    pub is_log: bool,
    /// Whether a client may hold something that ends with its connection, such as a lock.
    pub is_connection_bound: bool,
    /// For queues, which are drained after the heal: how long they must stay empty by default.
    pub(crate) quiet_time: Option<Duration>,
}

impl Profile {
    /// Lists the operations of a workload without `mix`.
    pub fn default_mix(&self) -> Vec<&'static str> {
        self.mix.iter().copied().filter(|f| !self.optional.contains(f)).collect()
    }

    fn new(model: Model, mix: &'static [&'static str], checks: &'static [Check]) -> Self {
        Self {
            model,
            mix,
            optional: &[],
            checks,
            keys: &[],
            initial: Initial::Empty,
            setup: None,
            writes_numbers: false,
            keeps_writes: false,
            overwrites: false,
            has_optional_value: false,
            maelstrom_omits_zero: false,
            is_eventual: false,
            is_log: false,
            is_connection_bound: false,
            quiet_time: None,
        }
    }
}

/// The values of `initial` that a kind accepts, with the operations that read and write them.
pub(crate) enum Initial {
    /// No value is accepted: objects always begin empty.
    Empty,
    /// No value is accepted. The message names the key to use instead.
    Elsewhere(&'static str),
    /// A whole number.
    Number(Read, Write),
    /// Distinct numbers, which are written one by one.
    List(Read, Write),
}

type Read = fn(&str) -> Operation;
type Write = fn(&str, i64) -> Operation;

impl ObjectKind {
    /// Returns the name in a workload.
    pub fn name(self) -> &'static str {
        self.row().0
    }

    /// Returns the built-in kind with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::BUILT_IN.iter().copied().find(|kind| kind.name() == name)
    }

    /// Whether an object file defines the kind.
    pub fn is_custom(self) -> bool {
        matches!(self, Self::Custom(_))
    }

    pub fn profile(self) -> Profile {
        self.definition().profile()
    }

    /// Returns an example of each operation of a built-in kind.
    pub fn examples(self) -> Vec<Operation> {
        self.definition().examples("k0")
    }

    /// Whether one of the operations has such an action.
    pub fn has_action(self, is_such: impl Fn(&Action) -> bool) -> bool {
        self.examples().iter().any(|example| is_such(&example.action))
    }

    pub(crate) fn definition(self) -> &'static dyn Kind {
        self.row().1
    }
}

/// Returns actions as operations on one object.
fn on(key: &str, actions: impl IntoIterator<Item = Action>) -> Vec<Operation> {
    actions.into_iter().map(|action| Operation::on(key, action)).collect()
}

/// Returns operations as final steps that succeed once.
fn once(operations: impl IntoIterator<Item = Operation>) -> Vec<FinalStep> {
    operations.into_iter().map(|operation| FinalStep { operation, times: 1 }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_parses_from_its_name_and_agrees_with_its_model_checks_and_examples() {
        for &kind in ObjectKind::BUILT_IN {
            let work = format!("{{ kind: {}, keys: 1 }}", kind.name());
            let work: Work = serde_yaml::from_str(&work).unwrap();
            assert_eq!(work.kind, kind);
            assert!(kind.profile().checks.iter().all(|check| check.fits(work.model())), "{kind:?}");
            for (f, _) in work.functions() {
                assert!(work.model().has(f), "{kind:?} {f}");
                assert!(kind.examples().iter().any(|example| example.f() == f), "{kind:?} {f}");
            }
        }
    }
}

//! Explains a violation that the online checker found. It builds a small history from the
//! operations in memory, and uses the explanation of the offline checker.

use checker_algorithms::linearizability;
use checker_base::history::{Event, EventType, History, NEVER, Outcome, Process};
use checker_base::report::{Fingerprint, OperationReport, Violation};
use checker_base::text::{describe_value, name};
use serde_json::Value;

use super::interner::{Interner, Symbol};

/// An operation on a register.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operation {
    pub(super) process: u64,
    /// The number of the node that was asked.
    pub(super) node: Option<u32>,
    pub(super) step: Step,
    pub(super) outcome: Outcome,
    /// The event of the invocation. Events count from 1.
    pub(super) invoked: u64,
    /// The time of its invocation, in nanoseconds.
    pub(super) invoked_time: u64,
    /// The event of the completion, or 0 while the operation is open.
    pub(super) completed: u64,
    /// The time of the completion, in nanoseconds.
    pub(super) completed_time: u64,
}

/// What an operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Observes this value. Before the completion the value is not known.
    Read(Symbol),
    /// Writes this value.
    Write(Symbol),
    /// Replaces the first value by the second.
    Cas(Symbol, Symbol),
}

impl Operation {
    /// Returns the name of the function: `read`, `write` or `cas`.
    pub(super) fn f(&self) -> &'static str {
        match self.step {
            Step::Read(_) => "read",
            Step::Write(_) => "write",
            Step::Cas(..) => "cas",
        }
    }

    /// Returns the value that the operation writes, if it changes anything.
    pub(super) fn written(&self) -> Option<Symbol> {
        match self.step {
            Step::Write(name) => Some(name),
            Step::Cas(old, new) if old != new => Some(new),
            Step::Cas(..) | Step::Read(_) => None,
        }
    }

    /// Returns the value that the operation observed without changing it.
    pub(super) fn observed(&self) -> Option<Symbol> {
        match self.step {
            Step::Read(name) => Some(name),
            Step::Cas(old, new) if old == new => Some(old),
            Step::Cas(..) | Step::Write(_) => None,
        }
    }

    /// Returns the values that the operation mentions.
    pub(super) fn names(&self) -> impl Iterator<Item = Symbol> + use<> {
        let (first, second) = match self.step {
            Step::Read(name) | Step::Write(name) => (name, None),
            Step::Cas(old, new) => (old, Some(new)),
        };
        std::iter::once(first).chain(second)
    }
}

/// The proof that no order explains the events so far.
#[derive(Debug)]
pub(super) struct Contradiction {
    /// The operation that cannot have had its result.
    culprit: Operation,
    /// The operations in memory that prove it.
    operations: Vec<Operation>,
    /// Whether all operations that concern the culprit's value are in memory.
    is_known: bool,
}

impl Contradiction {
    pub(super) fn new(culprit: Operation, operations: Vec<Operation>, is_known: bool) -> Box<Self> {
        Box::new(Self { culprit, operations, is_known })
    }

    /// Creates the proof that a failed write had been observed.
    pub(super) fn aborted(write: Operation, seen_by: Option<Operation>) -> Box<Self> {
        Self::new(seen_by.unwrap_or(write), vec![write], seen_by.is_some())
    }

    /// Explains the contradiction.
    pub(super) fn explain(self, key: &Value, names: &Interner, nodes: &[String]) -> Violation {
        let excerpt = Excerpt { key, names, nodes };
        if self.is_known
            && let Some(explained) = self.in_full(&excerpt)
        {
            return explained;
        }
        self.briefly(&excerpt)
    }

    /// Lets the offline checker explain a history of the operations in memory.
    fn in_full(&self, excerpt: &Excerpt<'_>) -> Option<Violation> {
        let mut operations = self.operations.clone();
        operations.push(self.culprit);
        // An operation may be here both open and completed. Keep the completed copy.
        operations.sort_by_key(|operation| (operation.invoked, operation.completed == 0));
        operations.dedup_by_key(|operation| operation.invoked);
        let is_culprit = |operation: &Operation| operation.invoked == self.culprit.invoked;
        let culprit = operations.iter().position(is_culprit)?;
        let history = excerpt.history(&operations)?;
        linearizability::explain_register(&history, culprit)
    }

    /// Explains the contradiction if some operations have been forgotten.
    fn briefly(&self, excerpt: &Excerpt<'_>) -> Violation {
        let Operation { outcome, completed_time, process, node, .. } = self.culprit;
        let words = excerpt.describe(&self.culprit);
        let node = node
            .map_or(String::new(), |node| format!(" on {}", name(&excerpt.nodes[node as usize])));
        let seconds = completed_time as f64 / 1e9;
        let (claim, reason) = match outcome {
            Outcome::Fail => (
                format!("process {process}{node} was told that {words} failed"),
                "Its value had been observed, and was replaced later.",
            ),
            _ => (
                format!("process {process}{node} got ok for {words}"),
                "The value was replaced so long ago that its write is no longer remembered, or it \
                 was never written. Check the complete history to find out which.",
            ),
        };
        let mut shown = self.operations.clone();
        shown.push(self.culprit);
        shown.sort_by_key(|operation| operation.invoked);
        shown.dedup_by_key(|operation| operation.invoked);
        Violation::new(
            Fingerprint::of_object(
                "impossible result",
                excerpt.key_text().is_some(),
                &excerpt.object(),
            ),
            format!("{}: impossible result at {seconds:.3} s: {claim}", excerpt.object()),
            vec![format!("{claim}, at {seconds:.3} s."), reason.into()],
        )
        .at(completed_time)
        .on_key(excerpt.key_text())
        .with_operations(shown.iter().map(|operation| excerpt.report(operation)).collect())
    }
}

/// Converts the interned operations on one key back to events and text.
struct Excerpt<'a> {
    key: &'a Value,
    names: &'a Interner,
    nodes: &'a [String],
}

impl Excerpt<'_> {
    /// Builds a history of these operations, which must be sorted by invocation.
    fn history(&self, operations: &[Operation]) -> Option<History> {
        let mut events: Vec<Event> = Vec::new();
        for operation in operations {
            events.push(self.event(operation, operation.invoked, EventType::Invoke));
            let event_type = match operation.outcome {
                Outcome::Ok => EventType::Ok,
                Outcome::Fail => EventType::Fail,
                Outcome::Info => EventType::Info,
                Outcome::Open => continue,
            };
            events.push(self.event(operation, operation.completed, event_type));
        }
        events.sort_by_key(|event| event.index);
        History::pair(events).ok()
    }

    fn event(&self, operation: &Operation, index: u64, event_type: EventType) -> Event {
        let begins = event_type == EventType::Invoke;
        Event {
            index,
            time: if begins { operation.invoked_time } else { operation.completed_time },
            process: Process::Client(operation.process % u64::from(NEVER)),
            event_type,
            f: operation.f().into(),
            key: if self.key.is_null() { None } else { Some(self.key.clone()) },
            value: self.value(operation),
            node: operation.node.map(|node| self.nodes[node as usize].clone()),
            error: None,
            fault: None,
            stage: None,
        }
    }

    fn value(&self, operation: &Operation) -> Value {
        match operation.step {
            Step::Read(name) | Step::Write(name) => self.names.value(name),
            Step::Cas(old, new) => vec![self.names.value(old), self.names.value(new)].into(),
        }
    }

    fn key_text(&self) -> Option<String> {
        match self.key {
            Value::Null => None,
            Value::String(text) => Some(text.clone()),
            other => Some(other.to_string()),
        }
    }

    fn object(&self) -> String {
        self.key_text().map_or_else(|| "the register".into(), |key| format!("key {}", name(&key)))
    }

    fn describe(&self, operation: &Operation) -> String {
        let value = |name| describe_value(&self.names.value(name));
        match operation.step {
            Step::Read(name) => format!("read -> {}", value(name)),
            Step::Write(name) => format!("write {}", value(name)),
            Step::Cas(old, new) => {
                format!("cas {} -> {}", value(old), value(new))
            }
        }
    }

    fn report(&self, operation: &Operation) -> OperationReport {
        let mut report = OperationReport::default();
        report.process = operation.process;
        report.node = operation.node.map(|node| name(&self.nodes[node as usize]));
        report.operation = self.describe(operation);
        report.outcome = operation.outcome.name().into();
        report.invoked = operation.invoked_time;
        report.completed =
            if operation.completed == 0 { None } else { Some(operation.completed_time) };
        report
    }
}

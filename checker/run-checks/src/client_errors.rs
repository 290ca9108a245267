//! Operations that did not work before any fault, which points to the system file.
//!
//! For example, a file sends a number where the server wants a string, and every write gets 422.
//! To the other checks that looks like an outage of writes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use checker_base::history::{Cause, History, NOT_UNDERSTOOD, Outcome, Shape, View};
use checker_base::nemesis::Note;
use checker_base::text::{describe_operation, name, printable};
use checker_timeline::faults::faults;
use checker_timeline::host::Host;
use checker_timeline::leaders::Leaders;
use checker_timeline::responses::is_served;
use serde::{Deserialize, Serialize};

use super::evidence;

const ONLY_SLOW: &str = "; if the server is only slow, raise `clients.timeout` or lower \
    `clients.count`";

/// A request with its response, as the line `exchange` of a history has them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Exchange {
    /// The name of the operation.
    pub operation: String,
    /// The error that the history has for the operation.
    pub error: Option<String>,
    pub request: String,
    pub response: Option<String>,
}

/// A sign that the system file does not fit the server.
#[derive(Clone, Copy)]
pub enum ClientError<'a> {
    /// No operation of this one's kind has succeeded.
    NeverSucceeded(View<'a>),
    /// The response to this operation claims success, and the file found no value in it.
    NotUnderstood(View<'a>),
}

impl<'a> ClientError<'a> {
    /// Finds such a sign. `required` has the successes that the run needs of each operation.
    pub fn find(
        history: &'a History,
        required: &BTreeMap<String, u64>,
        host: &Host,
    ) -> Option<Self> {
        let first_fault = faults(history).iter().filter_map(|fault| fault.began).min();
        let first_fault = first_fault.unwrap_or(u64::MAX);
        if let Some(operation) = not_understood(history, first_fault) {
            return Some(Self::NotUnderstood(operation));
        }
        never_succeeded(history, required, host, first_fault).map(Self::NeverSucceeded)
    }

    /// Says what did not work, with one request and its response.
    pub fn describe(self, history: &History) -> String {
        match self {
            Self::NeverSucceeded(operation) => {
                let f = name(operation.f());
                let exchange = Exchanges::of(history).quote(operation);
                let hint = if operation.cause() == Some(Cause::Timeout) { ONLY_SLOW } else { "" };
                format!("no {f} ever succeeded, even without faults: {exchange}{hint}")
            }
            Self::NotUnderstood(operation) => {
                let error = operation.error().unwrap_or_default();
                let why = printable(error.trim_start_matches(NOT_UNDERSTOOD));
                let exchange = match Exchanges::of(history).find(operation) {
                    Some(exchange) => format!(": {exchange}"),
                    None => String::new(),
                };
                let f = name(operation.f());
                format!(
                    "the system file cannot turn a response to {f} into a value ({why}){exchange}"
                )
            }
        }
    }
}

/// The exchanges of a history. Only the first operations of a run have theirs there.
pub struct Exchanges(Vec<Exchange>);

impl Exchanges {
    pub fn of(history: &History) -> Self {
        let lines = Note::Exchange.lines(history);
        Self(lines.filter_map(|line| Exchange::deserialize(&line.value).ok()).collect())
    }

    /// Returns the first of some operations that can be quoted with its request, or else the first.
    pub fn best<'a>(&self, operations: impl Iterator<Item = View<'a>>) -> Option<View<'a>> {
        operations.min_by_key(|operation| self.find(*operation).is_none())
    }

    /// Quotes a request that ended as this operation did, with its response.
    pub fn quote(&self, operation: View<'_>) -> String {
        match self.find(operation) {
            Some(exchange) => exchange.to_string(),
            None => {
                let error = printable(operation.error().unwrap_or("no response"));
                format!("`{}` got `{error}`", describe_operation(operation))
            }
        }
    }

    fn find(&self, operation: View<'_>) -> Option<&Exchange> {
        let mut of_its_kind = self.0.iter().filter(|it| it.operation == operation.f());
        of_its_kind.find(|it| it.error.as_deref() == operation.error())
    }
}

impl fmt::Display for Exchange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let response = self.response.as_deref().or(self.error.as_deref()).unwrap_or_default();
        write!(f, "`{}` got `{}`", printable(&self.request), printable(response))
    }
}

/// Returns a response without a value, unless a fault may be why: the first came after one, and the
/// file has found values in other responses to that operation.
fn not_understood(history: &History, first_fault: u64) -> Option<View<'_>> {
    let all = evidence::not_understood(history).filter(|it| it.outcome() == Outcome::Info);
    let mut all = all.peekable();
    let first = *all.peek()?;
    let has_found_values = history.views().any(|it| it.f() == first.f() && has_data(history, &it));
    let may_be_due_to_fault = first_fault <= first.invoked_time() && has_found_values;
    if may_be_due_to_fault { None } else { Exchanges::of(history).best(all) }
}

/// Whether an operation succeeded with more than a missing object returns.
fn has_data(history: &History, operation: &View<'_>) -> bool {
    let shape = history.values().shape(operation.id());
    let is_empty = matches!(shape, Shape::Nil | Shape::Integer(0) | Shape::List([]));
    operation.outcome() == Outcome::Ok && !is_empty
}

/// Returns an attempt before the first fault at a kind of operation that never succeeded.
fn never_succeeded<'a>(
    history: &'a History,
    required: &BTreeMap<String, u64>,
    host: &Host,
    first_fault: u64,
) -> Option<View<'a>> {
    let counts = history.counts();
    let mut broken = BTreeSet::new();
    for (f, least) in required {
        if *least > 0 && counts.get(f).is_some_and(|count| count.ok == 0) {
            broken.insert(f.as_str());
        }
    }
    // A rare operation may have had one unlucky attempt before a fault ended all service.
    if broken.is_empty() || has_lost_other_service(history, &broken) {
        return None;
    }

    // The refusals of followers are the commonest errors, but the leader's tells what is wrong.
    let leaders = Leaders::of(history);
    let exchanges = Exchanges::of(history);
    let early = history.views().take_while(|it| it.invoked_time() < first_fault);
    let attempt = early.filter(|it| broken.contains(it.f())).min_by_key(|it| {
        let leader = leaders.at(it.invoked_time()).map(String::as_str);
        (it.node() != leader, !has_response(it), exchanges.find(*it).is_none())
    })?;
    let may_be_due_to_host = !has_response(&attempt) && host.has_slowed("drive");
    if may_be_due_to_host { None } else { Some(attempt) }
}

fn has_response(operation: &View<'_>) -> bool {
    matches!(operation.cause(), Some(Cause::Error | Cause::State | Cause::NotUnderstood))
}

/// Whether operations that had worked were not served after the heal, which no file explains.
fn has_lost_other_service(history: &History, broken: &BTreeSet<&str>) -> bool {
    let lost = evidence::lost_kinds(history);
    history.views().any(|it| is_served(&it) && lost.contains(it.kind()) && !broken.contains(it.f()))
}

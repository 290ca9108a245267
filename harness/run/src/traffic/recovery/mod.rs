//! The rule of recovery for an application: a kind of request that worked before a fault, and
//! afterwards only fails or hangs, has not recovered.
//!
//! *Afterwards* means that it began after the heal, or after another node took over. A result such
//! as 404 is no failure. Only drivers, which repeat their work, must get the same results as before
//! once the final heal is over: `POST /orders` has not recovered if it then gets only 409.
//!
//! A client without a timeout sends nothing afterwards, because it still waits for the former
//! leader. So a request that does that when the application ends counts from the takeover.

mod failures;
mod kind;
mod stranded;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use checker::run_checks::commands::Unrecovered;

use self::kind::Kind;
use self::stranded::Stranded;
use super::operation::{CONNECT, HANG, Operation, Sender};
use super::situation::Course;
use crate::protocols::Outcome;

/// The most kinds of request. Only paths with random keys are that many, and those also count
/// under their method.
const KINDS_MAX: usize = 10_000;
/// The most successful requests that are remembered.
const REQUESTS_MAX: usize = 100_000;
/// The most kinds that are reported. One may be the cause of another.
const REPORTED_MAX: usize = 4;

/// The node that is the client, unless the commands are, and the name of a kind.
type Key = (Option<String>, String);

#[derive(Debug, Default)]
pub(crate) struct Recovery {
    phase: Phase,
    now: Duration,
    first_fault: Option<Duration>,
    /// When the requests began to count, unless a fault keeps them from it.
    due: Option<Duration>,
    /// Earlier requests do not count, because drivers get time to try again.
    final_heal: Duration,
    kinds: BTreeMap<Key, Kind>,
    /// The number of responses before the first fault.
    early_responses: usize,
    /// The digests of the requests that have succeeded before the first fault, with their nodes.
    succeeded: BTreeSet<(u64, String)>,
    stranded: Stranded,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// The `first` commands, which only show what can succeed twice.
    #[default]
    First,
    Faults,
    /// The drivers do their work again after the final heal.
    Repetition,
    Closed,
}

impl Recovery {
    /// Notes that the drivers or the test begin.
    pub(crate) fn begin(&mut self) {
        self.phase = Phase::Faults;
    }

    /// Notes that the nodes are ready after the final heal, and that the drivers go on.
    pub(crate) fn begin_repetition(&mut self) {
        self.phase = Phase::Repetition;
        self.final_heal = self.now;
        self.stranded.start_again();
        self.kinds.values_mut().for_each(Kind::start_again);
    }

    /// Ignores all further requests.
    pub(crate) fn close(&mut self) {
        self.phase = Phase::Closed;
    }

    /// Whether further requests of the drivers may change the result.
    pub(crate) fn is_incomplete(&self) -> bool {
        self.required().any(|(_, kind)| kind.is_awaited())
    }

    /// Each kind has to work again after a failover, and after a change of the faults.
    pub(super) fn advance(&mut self, now: Duration, due: Option<Duration>, has_changed: bool) {
        self.now = now;
        self.first_fault = self.first_fault.or_else(|| has_changed.then_some(now));
        let has_moved = std::mem::replace(&mut self.due, due) != due;
        if (has_moved || has_changed) && self.phase == Phase::Faults {
            self.kinds.values_mut().for_each(|kind| kind.is_back = false);
        }
    }

    pub(super) fn add(&mut self, operation: &Operation<'_>, course: &Course) {
        let renewed = self.renewed(operation, course);
        if !matches!(operation.sender, Sender::Node(_)) && self.phase != Phase::Closed {
            self.stranded.add(renewed.as_ref().unwrap_or(operation), course);
        }
        self.add_to_kinds(renewed.as_ref().filter(|it| it.is_last).unwrap_or(operation), course);
    }

    /// Returns a request as if it began at the takeover, if it waited in vain for the former leader
    /// and its application has not written since.
    fn renewed<'a>(&self, operation: &Operation<'a>, course: &Course) -> Option<Operation<'a>> {
        let takeover = course.replaced(operation.node)?;
        let has_waited = operation.is_unanswered() && operation.began() < takeover;
        if !has_waited || operation.ended < takeover || self.stranded.has_written_since(takeover) {
            return None;
        }
        let mut renewed = operation.clone();
        renewed.answer.statement.began = takeover;
        Some(renewed)
    }

    fn add_to_kinds(&mut self, operation: &Operation<'_>, course: &Course) {
        let is_repeated = !course.has_had_fault() && self.note_success(operation);
        if self.phase == Phase::Closed {
            return;
        }
        let client = match operation.sender {
            Sender::Node(node) => Some(node.clone()),
            _ if self.phase == Phase::First => return,
            _ => None,
        };
        let is_early = !course.has_had_fault() && self.phase != Phase::Repetition;
        let has_name = !operation.answer.statement.kinds.is_empty() && !operation.is_connect();
        self.early_responses += usize::from(is_early && has_name && client.is_none());

        let number = self.early_responses;
        let counts = self.counts(operation);
        let compares_results = self.phase == Phase::Repetition && client.is_none();
        // The new leader does not get such a write, so it is no success.
        let is_lost = operation.answer.statement.is_write
            && operation.answer.outcome == Outcome::Ok
            && course.is_deposed(operation.node);
        let calm_until = self.first_fault.unwrap_or(Duration::MAX).min(operation.ended);
        if operation.began() + HANG <= calm_until {
            self.note_blocking(client.as_deref(), operation);
        }
        for (name, outcome) in self.outcomes(operation) {
            let Some(kind) = self.kind((client.clone(), name.into())) else { continue };
            if is_early {
                kind.add_early(outcome, operation.node, number, is_repeated);
            } else if is_lost && name != CONNECT {
                kind.add_failure(
                    operation,
                    counts && course.has_stayed(operation.node, operation.opened),
                );
            } else {
                kind.add_late(outcome, operation, counts, compares_results);
            }
        }
    }

    /// Lists what has not recovered, the clearest case first.
    pub(super) fn unrecovered(&self, course: &Course) -> Vec<Unrecovered> {
        let mut all = Vec::new();
        for ((client, name), kind) in &self.kinds {
            let Some(mut found) = kind.failures.summary(name, course) else { continue };
            found.is_required =
                client.is_none() && kind.was_served() && !kind.may_be_setup(self.early_responses);
            // Any other may still explain why a test has failed.
            if found.is_required || found.since.is_some() {
                all.push(found);
            }
        }
        if !all.iter().any(|it| it.is_required) {
            let is_unexplained = all.is_empty();
            all.extend(self.stranded.summary(course).filter(|it| it.is_required || is_unexplained));
        }
        // `PUT /orders` says more than `PUT`.
        let detailed = Vec::from_iter(all.iter().filter_map(detailed_method));
        all.retain(|it| !detailed.contains(&(it.kind.clone(), it.is_required)));
        all.sort_by_key(|it| Reverse((it.is_required, it.kind != CONNECT, it.requests)));
        all.truncate(REPORTED_MAX);
        all
    }

    /// Names a kind of request that was sent only at the start, and whose result has changed. A
    /// request that creates a table rightly succeeds only once.
    pub(super) fn changed_setup(&self) -> Option<String> {
        let setup = self.of_commands().filter(|(_, it)| it.may_be_setup(self.early_responses));
        let (name, code) =
            setup.filter_map(|(name, it)| Some((name, it.failures.result()?))).last()?;
        Some(format!(
            "`{name}` requests got only other responses after the heal than before the first \
             fault, such as the code {code}"
        ))
    }

    /// Names a node that alone rejects a kind of request since the heal. It may have become a
    /// replica.
    pub(super) fn rejecting_node(&self) -> Option<String> {
        let (name, node) =
            self.required().find_map(|(name, it)| Some((name, it.rejecting_node()?)))?;
        Some(format!("since the heal, `{name}` requests to {node} got only errors"))
    }

    /// Lists the kinds about which an operation says something, and what it says.
    fn outcomes<'a>(&self, operation: &'a Operation<'_>) -> Vec<(&'a str, &'a Outcome)> {
        let (statement, outcome) = (&operation.answer.statement, &operation.answer.outcome);
        let mut own = Vec::from_iter(statement.kinds.iter().map(|it| (it.as_str(), outcome)));
        match outcome {
            Outcome::TimedOut | Outcome::Hanging if statement.may_block => own.clear(),
            // A pool pings an old connection, or rolls back on it, and so learns to replace it.
            Outcome::Broken | Outcome::TimedOut => {
                if !statement.is_write && !self.is_due_at(operation.opened) {
                    own.truncate(1);
                    own.iter_mut().for_each(|(name, _)| *name = CONNECT);
                }
            }
            Outcome::Hanging => {}
            // A client that gets responses needs no new connection.
            _ => own.push((CONNECT, &Outcome::Ok)),
        }
        own
    }

    fn counts(&self, operation: &Operation<'_>) -> bool {
        self.is_due_at(operation.began()) && self.final_heal <= operation.began()
    }

    fn is_due_at(&self, time: Duration) -> bool {
        // A run without faults has a final heal too.
        let due = if self.phase == Phase::Repetition { Some(self.final_heal) } else { self.due };
        due.is_some_and(|due| due <= time)
    }

    fn kind(&mut self, key: Key) -> Option<&mut Kind> {
        let has_room = self.kinds.len() < KINDS_MAX || self.kinds.contains_key(&key);
        has_room.then(|| self.kinds.entry(key).or_default())
    }

    /// Remembers a request if it has succeeded. Returns whether it had done so on that node before.
    fn note_success(&mut self, operation: &Operation<'_>) -> bool {
        if operation.answer.outcome != Outcome::Ok {
            return false;
        }
        let request = (operation.answer.statement.digest, operation.node.to_string());
        let is_known = self.succeeded.contains(&request);
        if self.succeeded.len() < REQUESTS_MAX {
            self.succeeded.insert(request);
        }
        is_known
    }

    fn note_blocking(&mut self, client: Option<&str>, operation: &Operation<'_>) {
        for name in &operation.answer.statement.kinds {
            if let Some(kind) = self.kind((client.map(String::from), name.clone())) {
                kind.long_waits += 1;
            }
        }
    }

    fn of_commands(&self) -> impl Iterator<Item = (&String, &Kind)> {
        let own = self.kinds.iter().filter(|((client, _), _)| client.is_none());
        own.map(|((_, name), kind)| (name, kind))
    }

    fn required(&self) -> impl Iterator<Item = (&String, &Kind)> {
        self.of_commands()
            .filter(|(_, it)| it.was_served() && !it.may_be_setup(self.early_responses))
    }
}

fn detailed_method(found: &Unrecovered) -> Option<(String, bool)> {
    found.kind.split_once(' ').map(|(method, _)| (method.into(), found.is_required))
}

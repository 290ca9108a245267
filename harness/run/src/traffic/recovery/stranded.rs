//! Finds a writer that is stranded at a former leader, although no kind of request has failed.
//!
//! For example, a JVM has cached the address of a leader that was killed. Its writer only dials,
//! and never gets to send a write, while the test reads on another connection. Or its write fails,
//! and its next request hangs until the test stops it. But a client that has nothing more to write
//! can look the same. So such a run is unknown, unless a process that has written before now
//! reaches nobody.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use checker::run_checks::commands::{Failure, Unrecovered};

use super::failures::Failures;
use crate::protocols::LOGIN;
use crate::traffic::operation::{CONNECT, HANG, Operation};
use crate::traffic::situation::Course;

/// The most processes that are told apart. A script starts one for each attempt.
const PROCESSES_MAX: usize = 10_000;

type Processes = BTreeSet<Option<i32>>;

#[derive(Debug, Default)]
pub(super) struct Stranded {
    /// When a write was last acknowledged, unless by a former leader.
    last_write: Option<Duration>,
    writers: Processes,
    since_write: Attempts,
}

#[derive(Debug, Default)]
struct Attempts {
    /// Whether a write has failed, so that the application had something to write.
    has_failed_write: bool,
    /// The requests for which it has waited beyond a takeover, such as a handshake before a retry.
    hung: Failures,
    /// Its failed attempts to connect or to log in to former leaders.
    dials: Failures,
    /// By node and step: how many of those there were, and the time over which they were spread.
    spread: BTreeMap<(String, Step), (usize, Range<Duration>)>,
    /// The writers that made them.
    dialers: Processes,
    /// How often those have connected to other nodes since. Without any, all processes count.
    connected: usize,
    /// The processes that another node has served since the takeover.
    served: Processes,
}

/// A server that shuts down still accepts connections, and refuses only the login.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Connect,
    Login,
}

impl Stranded {
    pub(super) fn add(&mut self, operation: &Operation<'_>, course: &Course) {
        let takeover = course.replaced(operation.node);
        let is_late = takeover.is_some_and(|at| at <= operation.began());
        // A request that was given up may become an operation only after its retry has succeeded.
        let is_recent = self.last_write <= Some(operation.ended);
        self.since_write.has_failed_write |=
            is_recent && operation.may_write() && operation.is_trouble();
        if operation.answer.acknowledged > 0 && !course.is_deposed(operation.node) {
            self.last_write = Some(operation.ended);
            remember(&mut self.writers, operation);
            self.start_again();
        } else if takeover.is_none() {
            self.since_write.add_elsewhere(operation, course);
        } else if is_late {
            let is_of_writer = self.writers.contains(&operation.process);
            self.since_write.add_at_former_leader(operation, is_of_writer);
        }
    }

    pub(super) fn start_again(&mut self) {
        self.since_write = Attempts::default();
    }

    pub(super) fn has_written_since(&self, time: Duration) -> bool {
        self.last_write >= Some(time)
    }

    /// Describes its attempts. Unless they are required, they only explain a test that has failed.
    pub(super) fn summary(&self, course: &Course) -> Option<Unrecovered> {
        let attempts = &self.since_write;
        let hung = attempts.hung.summary("write", course).filter(|_| attempts.has_failed_write);
        if let Some(found) = hung.filter(|it| self.has_stopped_writing(it)) {
            return Some(Unrecovered { is_required: true, failure: Failure::NoWrite, ..found });
        }

        let mut found = attempts.dials.summary(CONNECT, course)?;
        found.is_required = self.has_stopped_writing(&found) && attempts.insist_on(&found.node);
        if found.is_required && !attempts.is_writer_cut_off() {
            found.failure = Failure::NoWrite;
        }
        Some(found)
    }

    fn has_stopped_writing(&self, found: &Unrecovered) -> bool {
        self.last_write.is_some() && self.last_write < found.since.map(Duration::from_nanos)
    }
}

impl Attempts {
    fn add_elsewhere(&mut self, operation: &Operation<'_>, course: &Course) {
        if operation.is_trouble() || !course.is_due_at(operation.began()) {
            return;
        }
        remember(&mut self.served, operation);
        let is_of_dialer = self.dialers.is_empty() || self.dialers.contains(&operation.process);
        if operation.is_connect() && is_of_dialer && !self.spread.is_empty() {
            self.connected += 1;
        }
    }

    fn add_at_former_leader(&mut self, operation: &Operation<'_>, is_of_writer: bool) {
        if operation.is_unanswered() {
            self.hung.add(operation);
        }
        let Some(step) = Step::of(operation) else { return };
        let key = (operation.node.to_string(), step);
        if !operation.is_trouble() {
            // A client that has waited for this node to return is done.
            self.spread.remove(&key);
            return;
        }

        self.dials.add(operation);
        if is_of_writer {
            remember(&mut self.dialers, operation);
        }
        let began = operation.began();
        let (count, time) = self.spread.entry(key).or_insert((0, began..began));
        *count += 1;
        time.end = time.end.max(if operation.is_last { operation.ended } else { began });
    }

    /// Whether the client has kept dialing a node. One that tries its addresses in turn connects
    /// after each failure, and one that looks the leader up needs only a moment.
    fn insist_on(&self, node: &str) -> bool {
        let mut own = self.spread.iter().filter(|((dialed, _), _)| dialed == node);
        own.any(|(_, (count, time))| *count > self.connected && time.end >= time.start + HANG)
    }

    fn is_writer_cut_off(&self) -> bool {
        !self.dialers.is_empty() && self.dialers.is_disjoint(&self.served)
    }
}

impl Step {
    fn of(operation: &Operation<'_>) -> Option<Self> {
        match operation.answer.statement.kinds.first()?.as_str() {
            CONNECT => Some(Self::Connect),
            LOGIN => Some(Self::Login),
            _ => None,
        }
    }
}

fn remember(processes: &mut Processes, operation: &Operation<'_>) {
    if processes.len() < PROCESSES_MAX {
        processes.insert(operation.process);
    }
}

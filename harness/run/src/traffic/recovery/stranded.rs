//! Finds a writer that is stranded at a former leader, although no kind of request has failed.
//!
//! For example, a JVM has cached the address of a leader that was killed. Its writer only dials,
//! and never gets to send a write, while the test reads on another connection. Or its last write
//! hangs until the test stops it. But a client that has nothing more to write can look the same. So
//! such a run is unknown, unless a process that has written before now reaches nobody.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use checker::run_checks::commands::{Failure, Unrecovered};

use super::failures::Failures;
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
    /// The writes for which the application has waited beyond a takeover.
    writes: Failures,
    /// Its attempts to connect to former leaders.
    dials: Failures,
    /// By node: how many of those there were, and the time over which they were spread.
    spread: BTreeMap<String, (usize, Range<Duration>)>,
    /// The writers that made them.
    dialers: Processes,
    /// How often those have connected since. If only others have dialed, all connections count.
    connected: usize,
    /// The processes that some node has served since the takeover.
    served: Processes,
}

impl Stranded {
    pub(super) fn add(&mut self, operation: &Operation<'_>, course: &Course) {
        let takeover = course.replaced(operation.node);
        let is_late = takeover.is_some_and(|at| at <= operation.began());
        if !operation.is_trouble() && course.is_due_at(operation.began()) {
            remember(&mut self.since_write.served, operation);
        }
        if operation.answer.acknowledged > 0 && !course.is_deposed(operation.node) {
            self.last_write = Some(operation.ended);
            remember(&mut self.writers, operation);
            self.start_again();
        } else if operation.is_connect() && !operation.is_trouble() {
            self.since_write.note_connection(operation);
        } else if operation.is_connect() && is_late {
            self.since_write.add_dial(operation, self.writers.contains(&operation.process));
        } else if operation.answer.statement.is_write && operation.is_unanswered() && is_late {
            self.since_write.writes.add(operation);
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
        let hung = attempts.writes.summary("write", course);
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
    /// A client that has waited for a former leader to return is done once that accepts it.
    fn note_connection(&mut self, operation: &Operation<'_>) {
        self.spread.remove(operation.node);
        let is_of_dialer = self.dialers.is_empty() || self.dialers.contains(&operation.process);
        self.connected += usize::from(is_of_dialer && !self.spread.is_empty());
    }

    fn add_dial(&mut self, operation: &Operation<'_>, is_of_writer: bool) {
        self.dials.add(operation);
        if is_of_writer {
            remember(&mut self.dialers, operation);
        }
        let began = operation.began();
        let (count, time) = self.spread.entry(operation.node.into()).or_insert((0, began..began));
        *count += 1;
        time.end = time.end.max(if operation.is_last { operation.ended } else { began });
    }

    /// Whether the client has kept dialing a node. One that tries its addresses in turn connects
    /// after each failure, and one that looks the leader up needs only a moment.
    fn insist_on(&self, node: &str) -> bool {
        let Some((count, time)) = self.spread.get(node) else { return false };
        *count > self.connected && time.end >= time.start + HANG
    }

    fn is_writer_cut_off(&self) -> bool {
        !self.dialers.is_empty() && self.dialers.is_disjoint(&self.served)
    }
}

fn remember(processes: &mut Processes, operation: &Operation<'_>) {
    if processes.len() < PROCESSES_MAX {
        processes.insert(operation.process);
    }
}

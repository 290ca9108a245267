//! Measures how long an application waits, for the table of incidents.
//!
//! It *makes progress* when a write is acknowledged, unless by a former leader. One that has never
//! written makes progress with any success. It waits from the start of a request that fails, or is
//! slow, until its next progress.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::timeline::application::{Period, Wait};

use super::operation::{HANG, Operation};
use super::situation::Course;
use crate::protocols::Outcome;

#[derive(Debug, Default)]
pub(super) struct Waits {
    /// The time since a fault last began or ended.
    period: Period,
    has_written: bool,
    last_progress: Duration,
    /// None unless a request has failed since then.
    stall: Option<Stall>,
}

#[derive(Debug, Default)]
struct Stall {
    since: Duration,
    /// Whether a request has hung, or one that would be progress has failed when it was due.
    is_lasting: bool,
    /// The nodes that did not accept the last attempt to connect, when that was due.
    unreached: BTreeSet<String>,
}

impl Waits {
    pub(super) fn add(&mut self, operation: &Operation<'_>, course: &Course) {
        let answer = &operation.answer;
        self.has_written |= answer.statement.is_write;
        let is_stale = answer.acknowledged > 0 && course.is_deposed(operation.node);
        if is_stale {
            self.period.former_leader_writes += answer.acknowledged;
        }
        if is_stale || operation.is_trouble() {
            return self.add_failure(operation, course, is_stale);
        }
        if operation.is_connect() {
            self.stall.iter_mut().for_each(|stall| _ = stall.unreached.remove(operation.node));
        } else if !answer.statement.may_block && answer.outcome != Outcome::Unread {
            self.add_response(operation);
        }
    }

    /// Whether an operation may end a wait that is longer than those of the period so far.
    pub(super) fn may_end_longest(&self, operation: &Operation<'_>) -> bool {
        let pause = nanoseconds(operation.ended.saturating_sub(self.last_progress));
        self.is_progress(operation) && self.period.wait.and_then(|it| it.length()) < Some(pause)
    }

    /// Notes a request that has no response yet.
    pub(super) fn note_waiting(&mut self, began: Duration) {
        if began >= self.last_progress {
            self.stall_since(began);
        }
    }

    /// Begins the next period. Returns the last one, unless nothing was measured in it.
    pub(super) fn end_period(&mut self, now: Duration) -> Option<Period> {
        let next = Period { from: nanoseconds(now), ..Period::default() };
        let period = std::mem::replace(&mut self.period, next);
        (period.wait.is_some() || period.former_leader_writes > 0).then_some(period)
    }

    pub(super) fn finish(&mut self, now: Duration, course: &Course) -> Option<Period> {
        if let Some(stall) = self.stall.take()
            && !course.is_due_at(self.last_progress)
        {
            let never = Wait { from: nanoseconds(stall.since), to: None };
            // Otherwise the application has not tried again, and its wait has no length.
            self.period.wait = (stall.is_lasting || !stall.unreached.is_empty()).then_some(never);
        }
        self.end_period(now)
    }

    fn add_failure(&mut self, operation: &Operation<'_>, course: &Course, is_stale: bool) {
        let statement = &operation.answer.statement;
        // Nobody has waited for what a server does unasked.
        if statement.kinds.is_empty() && !is_stale && !operation.is_unanswered() {
            return;
        }
        let since = operation.began().max(self.last_progress);
        let would_be_progress = is_stale || statement.is_write || !self.has_written;
        let stall = self.stall_since(since);

        let is_due = course.is_due_at(operation.began());
        if operation.is_unanswered() {
            stall.is_lasting |= operation.ended.saturating_sub(since) >= HANG;
        } else if is_due && operation.is_connect() {
            stall.unreached.insert(operation.node.into());
        } else {
            stall.is_lasting |= is_due && would_be_progress;
        }
    }

    fn stall_since(&mut self, since: Duration) -> &mut Stall {
        let stall = self.stall.get_or_insert_with(|| Stall { since, ..Stall::default() });
        stall.since = stall.since.min(since);
        stall
    }

    fn is_progress(&self, operation: &Operation<'_>) -> bool {
        operation.answer.acknowledged > 0 || !self.has_written
    }

    fn add_response(&mut self, operation: &Operation<'_>) {
        let mut from = operation.began().max(self.last_progress);
        if self.is_progress(operation) {
            from = self.stall.take().map_or(from, |stall| stall.since.min(from));
            self.last_progress = operation.ended;
        } else if !operation.answer.statement.is_write && operation.ended < from + HANG {
            return;
        }
        let wait = Wait { from: nanoseconds(from), to: Some(nanoseconds(operation.ended)) };
        if self.period.wait.is_none_or(|longest| longest.length() < wait.length()) {
            self.period.wait = Some(wait);
        }
    }
}

fn nanoseconds(time: Duration) -> u64 {
    time.as_nanos() as u64
}

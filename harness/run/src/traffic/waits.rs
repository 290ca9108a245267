//! Measures how long an application waits, for the table of incidents.
//!
//! It *makes progress* when a write is acknowledged, unless by a former leader. One that has never
//! written makes progress with any success. It waits from the start of a request that fails, or is
//! slow, until its next progress.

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
    /// When the first request began that has failed since then.
    stalled: Option<Duration>,
    /// Whether a former leader has acknowledged a write since then, or a request hung to the end.
    is_in_vain: bool,
}

impl Waits {
    pub(super) fn add(&mut self, operation: &Operation<'_>, course: &Course) {
        let answer = &operation.answer;
        self.has_written |= answer.statement.is_write;
        let is_stale = answer.acknowledged > 0 && course.is_deposed(operation.node);
        if is_stale {
            self.period.former_leader_writes += answer.acknowledged;
        }
        let has_hung = operation.is_unanswered() && operation.began() + HANG <= operation.ended;
        self.is_in_vain |= is_stale || (operation.is_last && has_hung);
        if is_stale || operation.is_trouble() {
            // Nobody has waited for what a server does unasked.
            if is_stale || operation.is_unanswered() || !answer.statement.kinds.is_empty() {
                self.note_waiting(operation.began().max(self.last_progress));
            }
        } else if !operation.is_connect()
            && !answer.statement.may_block
            && answer.outcome != Outcome::Unread
        {
            self.add_response(operation);
        }
    }

    /// Whether an operation may end a wait that is longer than those of the period so far.
    pub(super) fn may_end_longest(&self, operation: &Operation<'_>) -> bool {
        let pause = nanoseconds(operation.ended.saturating_sub(self.last_progress));
        self.is_progress(operation) && self.period.wait.and_then(|it| it.length()) < Some(pause)
    }

    /// Notes a request that has failed, or has no response yet.
    pub(super) fn note_waiting(&mut self, began: Duration) {
        if began >= self.last_progress {
            self.stalled = Some(self.stalled.map_or(began, |since| since.min(began)));
        }
    }

    /// Begins the next period. Returns the last one, unless nothing was measured in it.
    pub(super) fn end_period(&mut self, now: Duration) -> Option<Period> {
        let next = Period { from: nanoseconds(now), ..Period::default() };
        let period = std::mem::replace(&mut self.period, next);
        (period.wait.is_some() || period.former_leader_writes > 0).then_some(period)
    }

    /// Returns the last period. `has_recovered` is the result of the rule of recovery.
    pub(super) fn finish(
        &mut self,
        now: Duration,
        course: &Course,
        has_recovered: bool,
    ) -> Option<Period> {
        if let Some(since) = self.stalled.take()
            && !course.is_due_at(self.last_progress)
        {
            let never = Wait { from: nanoseconds(since), to: None };
            // Otherwise the application has not tried again, and its wait has no length.
            self.period.wait = (self.is_in_vain || !has_recovered).then_some(never);
        }
        self.end_period(now)
    }

    fn is_progress(&self, operation: &Operation<'_>) -> bool {
        operation.answer.acknowledged > 0 || !self.has_written
    }

    fn add_response(&mut self, operation: &Operation<'_>) {
        let mut from = operation.began().max(self.last_progress);
        if self.is_progress(operation) {
            from = self.stalled.take().map_or(from, |since| since.min(from));
            self.last_progress = operation.ended;
            self.is_in_vain = false;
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

//! Sums up the failures of one kind of request.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use checker::run_checks::commands::{Failure, Unrecovered};

use crate::protocols::Outcome;
use crate::traffic::operation::{HANG, Operation};
use crate::traffic::situation::Course;

/// The most pairs of a node and an outcome, and the most connections that are counted for each.
const GROUPS_MAX: usize = 20;
const CONNECTIONS_MAX: usize = 1_000;

/// By node and outcome.
#[derive(Debug, Default)]
pub(super) struct Failures(BTreeMap<(String, Outcome), Attempts>);

#[derive(Debug, Default)]
struct Attempts {
    requests: usize,
    /// When their connections were opened.
    connections: BTreeSet<Duration>,
    /// When the last of them began.
    last: Duration,
    /// The sum of their lengths.
    waited: Duration,
}

impl Failures {
    pub(super) fn add(&mut self, operation: &Operation<'_>) {
        let outcome = match &operation.answer.outcome {
            Outcome::TimedOut => Outcome::Hanging,
            other => other.clone(),
        };
        let key = (operation.node.to_string(), outcome);
        if self.0.len() == GROUPS_MAX && !self.0.contains_key(&key) {
            return;
        }
        let attempts = self.0.entry(key).or_default();
        attempts.requests += 1;
        attempts.last = attempts.last.max(operation.began());
        attempts.waited += operation.ended.saturating_sub(operation.began());
        if attempts.connections.len() < CONNECTIONS_MAX {
            attempts.connections.insert(operation.opened);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.certain().next().is_none()
    }

    /// Returns the code of one of them, if all are results.
    pub(super) fn result(&self) -> Option<&str> {
        let mut outcomes = self.certain().map(|((_, outcome), _)| outcome).peekable();
        let code = outcomes.peek().copied()?.code();
        code.filter(|_| outcomes.all(|it| matches!(it, Outcome::Result(_))))
    }

    /// Describes the most frequent one.
    pub(super) fn summary(&self, kind: &str, course: &Course) -> Option<Unrecovered> {
        let ((node, outcome), attempts) = self.certain().max_by_key(|(_, it)| it.requests)?;
        let has_tried_others = self.certain().any(|((node, _), _)| course.replaced(node).is_none());
        // A node that has lost the lead only later was the right one to ask.
        let since = course.replaced(node).filter(|at| !has_tried_others && *at <= attempts.last);
        let stayed = attempts.connections.range(..since.unwrap_or_default()).count();
        Some(Unrecovered {
            kind: kind.into(),
            is_required: false,
            node: node.clone(),
            since: since.map(|since| since.as_nanos() as u64),
            stayed,
            opened: attempts.connections.len() - stayed,
            requests: attempts.requests,
            failure: match outcome {
                Outcome::Ok => Failure::FormerLeader,
                Outcome::Broken => Failure::Broken,
                Outcome::Hanging => Failure::NoResponse,
                _ => Failure::Error,
            },
            error: outcome.code().unwrap_or_default().into(),
        })
    }

    /// Leaves out the requests that may just have been on their way when the client ended.
    fn certain(&self) -> impl Iterator<Item = (&(String, Outcome), &Attempts)> {
        self.0.iter().filter(|((_, outcome), it)| *outcome != Outcome::Hanging || it.waited >= HANG)
    }
}

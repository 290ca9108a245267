//! What one kind of request has got, before the faults and after them.

use std::collections::BTreeMap;

use super::failures::Failures;
use crate::protocols::Outcome;
use crate::traffic::operation::Operation;

/// A kind that was sent so often is worth waiting for after the heal.
const USUAL: usize = 3;
/// "Just before the first fault" means a kind's last responses, and at most so many. The last one
/// alone may be chance, such as a 404 for a missing key.
const RECENT: usize = 10;

#[derive(Debug, Default)]
pub(super) struct Kind {
    has_worked: bool,
    /// How often it has waited long without any fault, as a long poll does.
    pub(super) long_waits: usize,
    early: Early,
    /// Whether it has been served since the last heal or failover.
    pub(super) is_back: bool,
    /// What it has got instead, since it was last served.
    pub(super) failures: Failures,
    /// For each node that served it before the first fault: whether it has done so since the final
    /// heal. None without a response.
    nodes: BTreeMap<String, Option<bool>>,
}

/// Its responses before the first fault.
#[derive(Debug, Default)]
struct Early {
    count: usize,
    /// How many errors have followed the last success.
    errors: usize,
    last_error: Option<Outcome>,
    /// The position of the last one among those of all kinds.
    last_seen: usize,
    /// Whether the very same request has succeeded twice, as a login does.
    is_repeatable: bool,
}

impl Kind {
    /// Notes a response before the first fault. `number` counts those of all kinds.
    pub(super) fn add_early(
        &mut self,
        outcome: &Outcome,
        node: &str,
        number: usize,
        is_repeated: bool,
    ) {
        let early = &mut self.early;
        if *outcome == Outcome::Ok {
            self.has_worked = true;
            self.nodes.insert(node.into(), None);
            early.errors = 0;
            early.is_repeatable |= is_repeated;
        } else {
            early.errors += 1;
            early.last_error = Some(outcome.clone());
        }
        early.count += 1;
        early.last_seen = number;
    }

    /// Notes a later outcome. A failure is ignored unless it `counts`.
    pub(super) fn add_late(
        &mut self,
        outcome: &Outcome,
        operation: &Operation<'_>,
        counts: bool,
        compares_results: bool,
    ) {
        let is_result = matches!(outcome, Outcome::Result(_)) && !compares_results;
        let is_served = *outcome == Outcome::Ok || is_result || self.usual_error() == Some(outcome);
        if is_served {
            self.has_worked |= *outcome == Outcome::Ok;
            self.is_back |= counts;
            self.failures = Failures::default();
        } else {
            self.add_failure(operation, counts);
        }
        if let Some(node) = self.nodes.get_mut(operation.node)
            && counts
            && compares_results
            && (is_served || outcome.code().is_some())
        {
            // None < Some(false) < Some(true), so one good response outweighs any errors.
            *node = (*node).max(Some(is_served));
        }
    }

    pub(super) fn add_failure(&mut self, operation: &Operation<'_>, counts: bool) {
        let usually_waits = self.long_waits > 0 && 2 * self.long_waits >= self.early.count;
        let waits_as_usual = usually_waits && operation.is_unanswered();
        if counts && !self.is_back && !waits_as_usual {
            self.failures.add(operation);
        }
    }

    pub(super) fn start_again(&mut self) {
        self.is_back = false;
        self.failures = Failures::default();
    }

    /// Whether it has succeeded or got a result, so that there is something to recover.
    pub(super) fn was_served(&self) -> bool {
        let had_result = matches!(self.early.last_error, Some(Outcome::Result(_)));
        // A result can only be compared with an earlier one.
        let is_comparable = self.early.count > 0 || self.failures.result().is_none();
        (self.has_worked || had_result) && is_comparable
    }

    pub(super) fn is_awaited(&self) -> bool {
        !self.is_back && (self.early.count >= USUAL || !self.failures.is_empty())
    }

    /// Whether it may only set up the test, like `CREATE TABLE`. Such requests end in the first
    /// half of all responses before the first fault, and a correct server gives another result
    /// when they are sent again.
    pub(super) fn may_be_setup(&self, early_responses: usize) -> bool {
        let has_only_results = self.failures.is_empty() || self.failures.result().is_some();
        2 * self.early.last_seen < early_responses && !self.early.is_repeatable && has_only_results
    }

    pub(super) fn rejecting_node(&self) -> Option<&str> {
        let (node, _) = self.nodes.iter().find(|(_, has_served)| **has_served == Some(false))?;
        self.is_back.then_some(node)
    }

    /// Returns its error just before the first fault, unless it succeeded then. The first half of
    /// its responses is left out, because a table is new only once.
    fn usual_error(&self) -> Option<&Outcome> {
        let Early { count, errors, ref last_error, .. } = self.early;
        last_error.as_ref().filter(|_| errors >= count.div_ceil(2).min(RECENT))
    }
}

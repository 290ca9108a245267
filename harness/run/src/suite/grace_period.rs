//! Decides whether an execution ran during an incident of its command. Only then can
//! `drivers_may_fail: during-incidents` allow it to fail, and only if a fault can have reached it.
//!
//! The incident begins with a fault, and lasts until the command has succeeded again on each of
//! its nodes: n2 may serve while n1 still replays its log. It does not depend on the rate of
//! successes, so a system that stays slow is not tolerated for longer.

use std::collections::BTreeMap;
use std::ops::Range;

use checker::run_checks::commands::Execution;

#[derive(Default)]
pub(super) struct GracePeriod {
    /// The last time at which a fault was active, or a node had not recovered from one.
    disturbed: Option<u64>,
    /// By command and node: the times of the first success since then, or else of an earlier one.
    successes: BTreeMap<String, BTreeMap<Option<String>, Range<u64>>>,
}

impl GracePeriod {
    pub(super) fn note_disturbance(&mut self, time: u64) {
        self.disturbed = self.disturbed.max(Some(time));
    }

    pub(super) fn note_success(&mut self, execution: &Execution, now: u64) {
        let nodes = self.successes.entry(execution.command.clone()).or_default();
        let known = nodes.entry(execution.target.clone()).or_insert(execution.began..now);
        if Some(known.start) <= self.disturbed {
            *known = execution.began..now;
        }
    }

    /// Whether an execution began before the faults had ended and the nodes were back.
    pub(super) fn was_disturbed(&self, execution: &Execution) -> bool {
        self.disturbed >= Some(execution.began)
    }

    /// Whether it overlaps an execution that has just ended.
    pub(super) fn overlaps(&self, execution: &Execution) -> bool {
        let Some(disturbed) = self.disturbed else { return false };
        let Some(nodes) = self.successes.get(&execution.command) else { return true };
        let had_recovered = |it: &Range<u64>| disturbed < it.start && it.end <= execution.began;
        !nodes.contains_key(&execution.target) || !nodes.values().all(had_recovered)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on(node: &str, began: u64) -> Execution {
        let mut execution = Execution::default();
        execution.target = Some(node.into());
        execution.began = began;
        execution
    }

    #[test]
    fn grace_period_ends_when_the_command_has_succeeded_again_on_each_node() {
        let mut period = GracePeriod::default();
        period.note_success(&on("n1", 1), 2);
        assert!(!period.overlaps(&on("n2", 3)));
        period.note_disturbance(10);
        period.note_success(&on("n1", 9), 11);
        period.note_success(&on("n2", 11), 12);
        assert!(period.overlaps(&on("n2", 13)));
        period.note_success(&on("n1", 14), 16);
        period.note_success(&on("n1", 18), 19);
        assert!(period.overlaps(&on("n2", 15)) && !period.overlaps(&on("n2", 17)));
    }
}

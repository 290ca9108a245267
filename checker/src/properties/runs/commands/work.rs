//! The first two rules of `docs/own-tests.md`: commands succeed after the heal, and not without the
//! system. The harness asks the same questions, to know when it may stop the drivers.

use std::collections::BTreeSet;

use super::super::evidence::printable;
use super::lines::{End, Execution, Outline, Serving};
use super::{last_words, quoted};

/// The executions of a run, and the times that divide them.
pub struct Work<'a> {
    /// What the suite consists of.
    pub outline: &'a Outline,
    /// In the order of their ends.
    pub executions: &'a [Execution],
    /// When the first fault began.
    pub first_fault: Option<u64>,
    /// When the last fault had ended.
    pub healed: u64,
    /// The nodes that should serve after that.
    pub serving: &'a Serving,
}

impl Work<'_> {
    /// Says which success is missing after the heal.
    pub fn missing(&self) -> Option<String> {
        if self.outline.is_test {
            return self.unfinished_test();
        }
        let commands = BTreeSet::from_iter(self.repeated().map(|it| it.command.as_str()));
        (self.idle_singleton().or_else(|| self.idle_drivers()))
            .or_else(|| commands.into_iter().find_map(|command| self.failing(command)))
    }

    /// Says so if the commands did as well in their controls as after the heal. One difference is
    /// enough, because many suites have one command that writes blindly and another that checks.
    pub fn same_as_controls(&self, controls: &[Execution]) -> Option<String> {
        // A singleton has no time limit, so its control might still have exited with 0.
        let may_succeed_later = |it: &Execution| {
            self.outline.is_singleton && !self.outline.has_ok_output && it.end == End::TimedOut
        };
        let succeeded =
            controls.iter().filter(|it| self.outline.is_success(it) || may_succeed_later(it));
        let succeeded = BTreeSet::from_iter(succeeded.map(|it| &it.command));
        let vacuous = BTreeSet::from_iter(controls.iter().flat_map(Execution::satisfied));
        let differs = |it: &Execution| match self.outline.is_driver(it) {
            true if self.outline.is_success(it) && !succeeded.contains(&it.command) => true,
            true => it.satisfied().any(|message| !vacuous.contains(message)),
            // An Always of an `anytime_` command also holds if no driver writes anything.
            false => it.reached.iter().any(|message| !vacuous.contains(message)),
        };
        let has_control = |it: &&Execution| controls.iter().any(|own| own.command == it.command);
        if self.after_heal().filter(has_control).any(differs) {
            return None;
        }
        let command = quoted(succeeded.first().copied().unwrap_or(&controls.first()?.command));
        let does = if self.outline.is_singleton { "does not fail" } else { "also succeeds" };
        Some(format!(
            "{command} {does} while the cluster is down or corrupt: let it fail on errors, or set \
             `ok_output` to text that it prints only if it works (logs/commands.log has both \
             outputs)"
        ))
    }

    fn unfinished_test(&self) -> Option<String> {
        let Some(test) = self.executions.iter().find(|it| it.f == "test") else {
            return Some("the test did not run".into());
        };
        let has_passed = test.end == End::Ok && self.outline.is_success(test);
        (!has_passed).then(|| format!("the test did not succeed: {}", last_words(test)))
    }

    /// A singleton is not restarted, so it has to outlast the faults.
    fn idle_singleton(&self) -> Option<String> {
        if !self.outline.is_singleton {
            return None;
        }
        let Some(driver) = self.executions.iter().find(|it| it.f == "driver") else {
            return Some("the singleton driver did not run".into());
        };
        let missing = if driver.ended < self.healed {
            "the singleton driver ended before the last fault did"
        } else if !self.outline.is_success(driver) {
            "the singleton driver showed no work"
        } else {
            return None;
        };
        Some(format!("{missing}: {}", last_words(driver)))
    }

    fn idle_drivers(&self) -> Option<String> {
        let drivers = || self.after_heal().filter(|it| self.outline.is_driver(it));
        // An early success of a driver that requests faults does not show that the system is back.
        let mut latest = drivers().filter(|it| !it.requested_fault).chain(drivers().next_back());
        if latest.any(|it| self.outline.is_success(it)) {
            return None;
        }
        let what = match self.outline.has_ok_output {
            true => "succeeded with output that matches `ok_output`",
            false => "succeeded",
        };
        let last = drivers().next_back().map(|it| format!("; the last: {}", last_words(it)));
        Some(format!("no driver {what} after the heal{}", last.unwrap_or_default()))
    }

    /// Says so if a command has not succeeded since the heal, at all or on a node.
    fn failing(&self, command: &str) -> Option<String> {
        let all = Vec::from_iter(self.repeated().filter(|it| it.command == command));
        // A suite has only one `ok_output`, which need not be meant for each of its commands.
        let must_match = all.iter().any(|it| it.has_ok_output);
        let is_success =
            |it: &Execution| self.outline.is_success(it) || !must_match && it.end == End::Ok;
        let successes = all.iter().filter(|it| self.is_after_heal(it) && is_success(it));
        let served = BTreeSet::from_iter(successes.map(|it| &it.target));
        let mut attempts = all.iter().rev().filter(|it| !self.was_cut_short(it));
        if served.is_empty() {
            let last = last_words(attempts.next()?);
            return Some(format!("after the heal, a command never succeeded: {last}"));
        }
        let last = attempts.find(|it| self.should_be_served(it) && !served.contains(&it.target))?;
        if self.serving.has_leader && self.has_rejecting_node(&all, is_success) {
            return None;
        }
        let node = printable(last.target.as_ref()?);
        Some(format!("after the heal, a command never succeeded on {node}: {}", last_words(last)))
    }

    fn should_be_served(&self, execution: &Execution) -> bool {
        let Serving { nodes, since, .. } = self.serving;
        execution.began >= *since && execution.target.as_ref().is_some_and(|it| nodes.contains(it))
    }

    /// Whether a node rejected every execution before the first fault, as a replica rejects writes.
    fn has_rejecting_node(
        &self,
        executions: &[&Execution],
        is_success: impl Fn(&Execution) -> bool,
    ) -> bool {
        let until = self.first_fault.unwrap_or(self.healed);
        let early = || executions.iter().filter(|it| it.ended < until);
        let served = BTreeSet::from_iter(early().filter(|it| is_success(it)).map(|it| &it.target));
        early().any(|it| !served.contains(&it.target))
    }

    /// Templates expect `eventually_` to kill their drivers.
    fn was_cut_short(&self, execution: &Execution) -> bool {
        execution.f == "driver" && execution.end == End::Killed && execution.ended > self.healed
    }

    /// A driver that requests faults cannot run after the heal, so its earlier executions count.
    fn is_after_heal(&self, execution: &Execution) -> bool {
        let time = if self.outline.is_singleton { execution.ended } else { execution.began };
        self.healed <= time || execution.requested_fault
    }

    fn after_heal(&self) -> impl DoubleEndedIterator<Item = &Execution> {
        self.repeated().filter(|it| self.is_after_heal(it))
    }

    fn repeated(&self) -> impl DoubleEndedIterator<Item = &Execution> {
        self.executions.iter().filter(|it| it.meets_faults())
    }
}

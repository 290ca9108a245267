//! The first two rules of `docs/own-tests.md`: commands succeed after the heal, and not without the
//! system. The harness asks the same questions, to know when it may stop the drivers.

use std::collections::BTreeSet;

use checker_base::text::printable;
use checker_timeline::suite::{End, Execution, Outline, Serving};

use super::{describe, quoted};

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
        if let Some(cause) = self.unsuccessful_singleton() {
            return Some(cause);
        }
        if let Some(cause) = self.unsuccessful_drivers() {
            return Some(cause);
        }
        commands.into_iter().find_map(|command| self.unsuccessful_command(command))
    }

    /// Returns a reason if the commands did as well in their controls as after the heal. One
    /// difference is enough, because many suites have one command that only writes and another that
    /// checks.
    pub fn same_as_controls(&self, controls: &[Execution]) -> Option<String> {
        let succeeded = controls.iter().filter(|control| self.may_have_succeeded(control));
        let succeeded = BTreeSet::from_iter(succeeded.map(|control| &control.command));
        // An assertion that is also true without the system shows nothing about it.
        let vacuous = BTreeSet::from_iter(controls.iter().flat_map(Execution::satisfied));
        for execution in self.after_heal() {
            let has_control = controls.iter().any(|control| control.command == execution.command);
            if has_control && self.did_better(execution, &succeeded, &vacuous) {
                return None;
            }
        }

        let first_control = controls.first()?;
        let command = quoted(succeeded.first().copied().unwrap_or(&first_control.command));
        let does = if self.outline.is_singleton { "does not fail" } else { "also succeeds" };
        Some(format!(
            "{command} {does} while the cluster is down or corrupt: let it fail on errors, or set \
             `ok_output` to text that it prints only if it works (logs/commands.log has both \
             outputs)"
        ))
    }

    /// Whether a control succeeded, or might have with more time.
    fn may_have_succeeded(&self, control: &Execution) -> bool {
        // A singleton has no time limit, so its control might still have exited with 0.
        let was_stopped_early = self.outline.is_singleton && control.end == End::TimedOut;
        let might_succeed = was_stopped_early && !self.outline.has_ok_output;
        self.outline.is_success(control) || might_succeed
    }

    /// Whether an execution did something that the controls did not. `succeeded` has their
    /// successful commands, and `vacuous` their true assertions.
    fn did_better(
        &self,
        execution: &Execution,
        succeeded: &BTreeSet<&String>,
        vacuous: &BTreeSet<&String>,
    ) -> bool {
        if !self.outline.is_driver(execution) {
            // An Always of an `anytime_` command also holds if no driver writes anything.
            return execution.reached.iter().any(|message| !vacuous.contains(message));
        }
        if self.outline.is_success(execution) && !succeeded.contains(&execution.command) {
            return true;
        }
        execution.satisfied().any(|message| !vacuous.contains(message))
    }

    /// Returns a reason unless the one `test` ran to its end and succeeded.
    fn unfinished_test(&self) -> Option<String> {
        let Some(test) = self.executions.iter().find(|it| it.f == "test") else {
            return Some("the test did not run".into());
        };
        let has_passed = test.end == End::Ok && self.outline.is_success(test);
        if has_passed {
            return None;
        }
        Some(format!("the test did not succeed: {}", describe(test)))
    }

    /// Returns a reason unless a singleton succeeded. It runs once, so it must outlast the faults.
    fn unsuccessful_singleton(&self) -> Option<String> {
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
        Some(format!("{missing}: {}", describe(driver)))
    }

    /// Returns a reason if no driver at all succeeded after the heal.
    fn unsuccessful_drivers(&self) -> Option<String> {
        let drivers = || self.after_heal().filter(|it| self.outline.is_driver(it));
        // An early success of a driver that requests faults does not show that the system is back.
        let mut latest = drivers().filter(|it| !it.requested_fault).chain(drivers().next_back());
        if latest.any(|it| self.outline.is_success(it)) {
            return None;
        }
        let what = if self.outline.has_ok_output {
            "succeeded with output that matches `ok_output`"
        } else {
            "succeeded"
        };
        let last = drivers().next_back().map(|it| format!("; the last: {}", describe(it)));
        Some(format!("no driver {what} after the heal{}", last.unwrap_or_default()))
    }

    /// Returns a reason if a command has not succeeded since the heal, at all or on a node.
    fn unsuccessful_command(&self, command: &str) -> Option<String> {
        let all = Vec::from_iter(self.repeated().filter(|it| it.command == command));
        // A suite has only one `ok_output`, which need not apply to each of its commands.
        let must_match = all.iter().any(|it| it.has_ok_output);
        let is_success = |it: &Execution| {
            let exit_suffices = !must_match && it.end == End::Ok;
            self.outline.is_success(it) || exit_suffices
        };
        let successes = all.iter().filter(|it| self.is_after_heal(it) && is_success(it));
        let served = BTreeSet::from_iter(successes.map(|it| &it.target));

        let mut attempts = all.iter().rev().filter(|it| !self.was_killed_for_final(it));
        if served.is_empty() {
            let last = describe(attempts.next()?);
            return Some(format!("after the heal, a command never succeeded: {last}"));
        }
        let last = attempts.find(|it| self.should_be_served(it) && !served.contains(&it.target))?;
        // If only the leader accepts this command, a success on one node is enough.
        if self.serving.has_leader && self.has_rejecting_node(&all, is_success) {
            return None;
        }
        let node = printable(last.target.as_ref()?);
        Some(format!("after the heal, a command never succeeded on {node}: {}", describe(last)))
    }

    /// Whether an execution tested a node without a permanent fault, after the nodes were ready.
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

    /// Whether a driver was killed after the heal. That is no failed attempt, because templates
    /// expect `eventually_` to kill their drivers.
    fn was_killed_for_final(&self, execution: &Execution) -> bool {
        execution.f == "driver" && execution.end == End::Killed && execution.ended > self.healed
    }

    /// Whether an execution counts as one after the heal.
    fn is_after_heal(&self, execution: &Execution) -> bool {
        // A driver that requests faults cannot run after the heal, so its earlier executions count.
        if execution.requested_fault {
            return true;
        }
        // A singleton starts only once, before the faults, so its end counts.
        let time = if self.outline.is_singleton { execution.ended } else { execution.began };
        self.healed <= time
    }

    fn after_heal(&self) -> impl DoubleEndedIterator<Item = &Execution> {
        self.repeated().filter(|it| self.is_after_heal(it))
    }

    /// Lists the executions of drivers and `anytime_` commands.
    fn repeated(&self) -> impl DoubleEndedIterator<Item = &Execution> {
        self.executions.iter().filter(|it| it.runs_under_faults())
    }
}

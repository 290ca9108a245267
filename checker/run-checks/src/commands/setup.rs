//! Failures caused by the test setup. Such a failure says nothing about the system, so it makes the
//! run unknown instead of failing it.

use checker_base::history::{Event, History};
use checker_base::nemesis::Note;
use checker_timeline::conditions::conditions_at;

use super::super::exemptions::{refusals, shared_disks};
use super::{Assertion, End, Execution, Suite, UNKNOWN_SOURCE, quoted};

/// Says why the cluster cannot be expected to serve after the heal.
pub(super) fn outage(history: &History, heal: u64) -> Option<String> {
    let is_down = conditions_at(history, heal)?.untouched_majority().is_none();
    // Without a permanent fault, its nodes have crashed or are still starting.
    let is_permanent = history.nemesis().iter().any(|line| line.value["forever"] == true);
    if !is_down || !is_permanent {
        return None;
    }
    Some("a permanent fault leaves no healthy majority".into())
}

impl Suite<'_> {
    /// Names what in the setup can have made an execution fail.
    pub(super) fn setup_cause_of_failure(&self, failed: &Execution) -> Option<String> {
        if let Some(cause) = self.outage_during(failed) {
            return Some(cause);
        }
        if let Some(cause) = self.unsupported_call(failed) {
            return Some(cause);
        }
        if let Some(cause) = self.lost_disk(failed, failed.ended) {
            return Some(cause);
        }
        self.broken_command(failed)
    }

    /// Names what in the setup can have violated an assertion at a time.
    pub(super) fn setup_cause_of_violation(
        &self,
        time: u64,
        assertion: &Assertion,
    ) -> Option<String> {
        if let Some(execution) = self.execution_of(assertion) {
            return self.outage_during(execution).or_else(|| self.lost_disk(execution, time));
        }
        let node = match assertion.source.as_str() {
            // The process may have run in any node, so any lost disk counts.
            UNKNOWN_SOURCE => None,
            source => source.split(' ').next(),
        };
        shared_disks::lost_between(self.history, node, 0, time)
    }

    /// Names the permanent outage, if an execution began after the heal.
    fn outage_during(&self, execution: &Execution) -> Option<String> {
        let (heal, why) = self.outage.as_ref()?;
        if execution.began < *heal { None } else { Some(why.clone()) }
    }

    /// Names what the harness refused to the node of an execution, or to a node that died.
    fn unsupported_call(&self, failed: &Execution) -> Option<String> {
        refusals::open_at(self.history, failed.ended, |refusal: &Event| {
            let mut deaths = Note::NodeDied.lines(self.history);
            refusal.node == failed.node || deaths.any(|death| death.node == refusal.node)
        })
    }

    /// Names a shared disk whose power loss can have affected an execution. A process that survives
    /// the loss gets I/O errors that no real machine would show it.
    fn lost_disk(&self, execution: &Execution, until: u64) -> Option<String> {
        if let Some(cause) = self.lost_disk_of(execution.node.as_deref(), execution.began, until) {
            return Some(cause);
        }
        // The background processes of `first` outlive it, so they see later losses too.
        for first in self.executions.iter().take_while(|it| it.f == "first") {
            let has_leftovers = self.leftovers.iter().any(|(_, command)| *command == first.command);
            if has_leftovers
                && let Some(cause) = self.lost_disk_of(first.node.as_deref(), first.began, until)
            {
                return Some(cause);
            }
        }
        // The execution may have needed a node that died of those errors.
        let mut deaths = Note::NodeDied.lines(self.history).filter(|death| death.time <= until);
        deaths.find_map(|death| self.lost_disk_of(death.node.as_deref(), 0, death.time))
    }

    /// Names a shared disk that a node lost between two times. A process outside the nodes has
    /// none.
    fn lost_disk_of(&self, node: Option<&str>, from: u64, to: u64) -> Option<String> {
        shared_disks::lost_between(self.history, node?.split(' ').next(), from, to)
    }

    /// Returns a cause if nothing shows that the suite can work at all. A command that always
    /// fails, for example because it cannot find its file, has not tested the system.
    fn broken_command(&self, failed: &Execution) -> Option<String> {
        if failed.f == "test" || failed.requested_fault {
            return None; // Each of its executions is a whole test.
        }
        let is_singleton = self.outline.is_singleton && failed.f == "driver";
        let broken = if failed.is_final() || is_singleton {
            // It has no second execution to compare with. So the suite counts as broken only if a
            // command that never worked failed before any fault.
            self.executions
                .iter()
                .find(|it| self.never_worked(it) && self.ended_before_faults(it))?
        } else if self.never_worked(failed) {
            failed
        } else {
            return None;
        };
        let advice = if self.ended_before_faults(broken) {
            "fix the command"
        } else {
            "delay the first fault"
        };
        let command = quoted(&broken.command);
        Some(format!("{command} never worked, so the suite may be broken: {advice}"))
    }

    /// Whether an execution failed, and no execution of its command worked. A final command does
    /// not count, because it runs only once.
    fn never_worked(&self, execution: &Execution) -> bool {
        let has_worked = self.working.contains(&execution.command);
        execution.end == End::Failed && !execution.is_final() && !has_worked
    }
}

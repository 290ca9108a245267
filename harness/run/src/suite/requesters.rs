//! Tracks the drivers that request faults. The heal waits for them, and they do not run after it.

use std::collections::{BTreeMap, BTreeSet};

use checker::run_checks::commands::Execution;

/// The test commands that request faults. A command becomes a *requester* with its first request
/// before the heal, and stays one in all its executions.
#[derive(Default)]
pub(super) struct Requesters {
    /// The commands that have ever requested a fault.
    commands: BTreeSet<String>,
    /// All executions that run now, by their numbers.
    running: BTreeMap<u64, Running>,
    /// Whether requesters may no longer start.
    is_closed: bool,
}

/// An execution of a command that has not ended yet.
#[derive(Default)]
struct Running {
    /// The name of the command.
    command: String,
    /// Whether it requested a fault after the heal.
    was_late: bool,
}

impl Requesters {
    /// Notes that an execution has started.
    pub(super) fn begin(&mut self, execution: &Execution) {
        let command = execution.command.clone();
        self.running.insert(execution.id, Running { command, ..Running::default() });
    }

    /// Notes that an execution has ended.
    pub(super) fn end(&mut self, execution: &Execution) {
        self.running.remove(&execution.id);
    }

    /// Notes that the execution with this number has requested a fault. A late request, after the
    /// heal, does not make its command a requester.
    pub(super) fn note_request(&mut self, execution: u64, is_late: bool) {
        let Some(running) = self.running.get_mut(&execution) else { return };
        if is_late {
            running.was_late = true;
        } else {
            self.commands.insert(running.command.clone());
        }
    }

    /// Keeps requesters from starting from now on.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
    }

    /// Whether any requester is running.
    pub(super) fn is_one_running(&self) -> bool {
        self.running.values().any(|running| self.commands.contains(&running.command))
    }

    /// Whether a command may start. After `close`, requesters may not.
    pub(super) fn may_start(&self, command: &str) -> bool {
        !self.is_closed || !self.commands.contains(command)
    }

    /// Whether the command of an execution is a requester.
    pub(super) fn has_requested(&self, execution: &Execution) -> bool {
        self.commands.contains(&execution.command)
    }

    /// Whether an execution requested a fault after the heal, and did not get it.
    pub(super) fn was_late(&self, execution: &Execution) -> bool {
        self.running.get(&execution.id).is_some_and(|running| running.was_late)
    }
}

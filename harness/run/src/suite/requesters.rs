//! Tracks the drivers that request faults. The heal waits for them, and they do not run after it.

use std::collections::{BTreeMap, BTreeSet};

use checker::properties::commands::Execution;

#[derive(Default)]
pub(super) struct Requesters {
    /// The commands that have ever requested a fault.
    commands: BTreeSet<String>,
    /// All executions that run now, by their numbers.
    running: BTreeMap<u64, Running>,
    is_closed: bool,
}

#[derive(Default)]
struct Running {
    command: String,
    was_late: bool,
}

impl Requesters {
    pub(super) fn begin(&mut self, execution: &Execution) {
        let command = execution.command.clone();
        self.running.insert(execution.id, Running { command, ..Running::default() });
    }

    pub(super) fn end(&mut self, execution: &Execution) {
        self.running.remove(&execution.id);
    }

    pub(super) fn note_request(&mut self, execution: u64, is_late: bool) {
        let Some(running) = self.running.get_mut(&execution) else { return };
        running.was_late |= is_late;
        if !is_late {
            self.commands.insert(running.command.clone());
        }
    }

    /// Starts none of them from now on.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
    }

    pub(super) fn is_one_running(&self) -> bool {
        self.running.values().any(|it| self.commands.contains(&it.command))
    }

    pub(super) fn may_start(&self, command: &str) -> bool {
        !self.is_closed || !self.commands.contains(command)
    }

    pub(super) fn has_requested(&self, execution: &Execution) -> bool {
        self.commands.contains(&execution.command)
    }

    /// Whether it requested a fault after the heal, and did not get it.
    pub(super) fn was_late(&self, execution: &Execution) -> bool {
        self.running.get(&execution.id).is_some_and(|it| it.was_late)
    }
}

//! The control experiment, which shows that a suite can fail.
//!
//! The driver `redis-cli INCR a || true` succeeds whatever Redis does, so its success proves
//! nothing. To detect that, commands are executed once more after the nodes have stopped, on a
//! corrupted copy of their data. Such an execution is a *control*.
//!
//! This file executes the controls. The check `commands` draws the conclusion: a run with faults is
//! unknown if controls were recorded, and each did as well as its command with the running system.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::ensure;
use checker::run_checks::commands::{CONTROL, End, Execution, NO_CONTROL};
use faultline_base::recorder::Line;
use faultline_os::processes::Family;
use faultline_systems::system_file::suite::{Command, Data};
use serde_json::json;
use tokio::task::spawn_blocking;

use super::SuiteRunner;
use super::process::Processes;

/// How much longer than its executions the control of a command without a time limit may take.
const SLACK: Duration = Duration::from_secs(3);
/// How often a driver that chooses its actions at random gets the chance to write.
const TRIES: usize = 3;

/// The messages of assertions that held.
type Held = BTreeSet<String>;

impl SuiteRunner {
    /// Executes the controls if they are needed, and records them or the error that prevented them.
    pub(crate) async fn run_controls(self: &Arc<Self>) {
        if !self.needs_controls() {
            return;
        }
        let runner = self.clone();
        let controls = spawn_blocking(move || runner.controls()).await;
        let record = |f, value| _ = self.recorder.record(Line::nemesis(f, value));
        match controls.unwrap_or_else(|panic| Err(panic.into())) {
            Ok(controls) => controls.iter().for_each(|it| record(CONTROL, json!(it))),
            // Otherwise Ctrl-C could turn an unknown run into a pass.
            Err(_) if self.interrupt.is_cancelled() => {
                self.prevent_pass("the control was interrupted");
            }
            // The run can then pass only if `ok_output` shows that the drivers worked.
            Err(error) => record(NO_CONTROL, json!(format!("{error:#}"))),
        }
    }

    fn needs_controls(&self) -> bool {
        // A control can only prevent a pass, and such a run cannot pass anyway.
        if self.violated().is_cancelled() || self.interrupt.is_cancelled() || self.lacks_work() {
            return false;
        }
        // `repeated` omits commands that request faults, which always fail once the run has ended.
        // In a suite without drivers, the `anytime_` commands do the work.
        self.repeated().any(|command| is_driver(command) || !self.outline.has_drivers)
    }

    /// Returns the controls that the check compares with the executions after the heal.
    fn controls(&self) -> anyhow::Result<Vec<Execution>> {
        ensure!(!self.is_existing_cluster, "an existing cluster is not stopped");
        let data = self.suite.data(&self.voters);
        let copy = data.cover()?;
        let mut controls = Vec::new();
        // One at a time, because they could fail on each other's locks.
        for command in self.repeated() {
            // Again for each command, because the one before may have replaced the files.
            if let Some(copy) = &copy {
                copy.corrupt(&Vec::from_iter(data.list().into_keys()))?;
            }
            controls.push(self.control(command)?);
            // One command that depends on the system is enough.
            if self.differs_from_run(&controls) {
                return Ok(controls);
            }
        }
        // A command in a node may use only files, as with SQLite. If those stayed intact, it was
        // right to succeed, and its control must not count against it.
        let may_use_files = self.repeated().any(|command| !command.nodes.is_empty());
        ensure!(copy.is_some() || !may_use_files, "corrupting the data needs a mount namespace");
        drop(copy);
        // Such a suite can fail too. An empty list leaves the check nothing to object to.
        if self.final_commands_detect_corruption(&data)? {
            return Ok(Vec::new());
        }
        Ok(controls)
    }

    /// Whether some command succeeded, or satisfied an assertion, only with the running system.
    fn differs_from_run(&self, controls: &[Execution]) -> bool {
        self.work(|work| work.same_as_controls(controls).is_none()) == Some(true)
    }

    /// Whether the final commands notice corruption of the files that drivers write. Drivers of an
    /// embedded database often ignore all errors, and leave the checks to the final command.
    fn final_commands_detect_corruption(&self, data: &Data) -> anyhow::Result<bool> {
        if !self.outline.has_final {
            return Ok(false);
        }
        let Some(copy) = data.cover()? else { return Ok(false) };
        let written = self.files_that_drivers_write(data)?;
        if written.is_empty() {
            return Ok(false);
        }
        // Twice on intact data. A command that deletes what it has checked fails the second time,
        // and that failure must not be mistaken for detecting corruption.
        let Some(_) = self.final_assertions()? else { return Ok(false) };
        let Some(held_when_intact) = self.final_assertions()? else { return Ok(false) };
        copy.corrupt(&written)?;
        // They have noticed if a command fails now, or if an assertion no longer holds.
        let Some(held_when_corrupt) = self.final_assertions()? else { return Ok(true) };
        Ok(!held_when_corrupt.is_superset(&held_when_intact))
    }

    /// Executes drivers until one changes some files, and returns those.
    fn files_that_drivers_write(&self, data: &Data) -> anyhow::Result<Vec<PathBuf>> {
        let before = data.list();
        for driver in (0..TRIES).flat_map(|_| self.repeated()).filter(|it| is_driver(it)) {
            self.control(driver)?;
            let written = data.changed_since(&before);
            if !written.is_empty() {
                return Ok(written);
            }
        }
        Ok(Vec::new())
    }

    /// Executes the final commands, and returns the assertions that held. None if one failed.
    fn final_assertions(&self) -> anyhow::Result<Option<Held>> {
        let mut held = BTreeSet::new();
        for command in self.final_commands() {
            let control = self.control(command)?;
            if control.end != End::Ok {
                return Ok(None);
            }
            held.extend(control.held);
        }
        Ok(Some(held))
    }

    /// A driver gets its whole time limit, because it may retry for long before it exits with 0.
    /// For a singleton, which has none, and for a final command, their longest execution decides.
    fn control_limit(&self, command: &Command) -> Duration {
        let journal = self.journal();
        let own = journal.executions.iter().filter(|it| it.command == command.name);
        let longest = Duration::from_nanos(own.map(|it| it.ended - it.began).max().unwrap_or(0));
        if command.prefix.meets_faults() {
            self.timeout(command.prefix).unwrap_or(longest + SLACK)
        } else {
            2 * longest + SLACK
        }
    }

    /// Executes a command without the nodes. Fails if something else kept it from a result.
    fn control(&self, command: &Command) -> anyhow::Result<Execution> {
        let suite = &self.suite;
        let node = command.nodes.first().map(String::as_str);
        let (mut program, placement) = self.program(command, node, 0)?;
        let file = suite.sdk.attach(&mut program, CONTROL.into(), Some(Execution::default()))?;
        let mut processes =
            Processes::start(&suite.spawner, &program, placement, &Family::default(), |_| {})?;
        let deadline = Instant::now() + self.control_limit(command);
        let status = processes.wait(|| Instant::now() > deadline || self.interrupt.is_cancelled());
        processes.finish(|| true);
        let mut control = suite.sdk.execution(file).unwrap_or_default();
        let output = processes.output.text();
        suite.sdk.detach(file);
        ensure!(!self.interrupt.is_cancelled(), "interrupted");
        control.f = CONTROL.into();
        control.command = command.name.clone();
        control.has_ok_output = self.rules.shows_work(&output);
        (control.end, control.status) = match status {
            Some(status) => self.rules.classify(status, &output, Default::default()),
            None => (End::TimedOut, "timed out".into()),
        };
        self.journal().log_control(&control, &output);
        // A failure for another reason, such as the OOM killer, says nothing about the command.
        ensure!(control.end != End::Disturbed, "{}", control.status);
        Ok(control)
    }
}

fn is_driver(command: &Command) -> bool {
    command.prefix.f() == "driver"
}

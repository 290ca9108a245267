//! The control experiment: the commands run once more, when the nodes have stopped and a copy of
//! their data is corrupt. A driver that still succeeds has not tested the system.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::ensure;
use checker::properties::commands::{CONTROL, End, Execution, NO_CONTROL};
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

impl SuiteRunner {
    /// Runs and records the controls, unless the run cannot pass anyway. Commands that request
    /// faults have none, because they always fail without the run.
    pub(crate) async fn run_controls(self: &Arc<Self>) {
        let is_over = self.violated().is_cancelled() || self.interrupt.is_cancelled();
        let has_driver =
            self.repeated().any(|it| it.prefix.f() == "driver" || !self.outline.has_drivers);
        if is_over || !has_driver || self.lacks_work() {
            return;
        }
        let runner = self.clone();
        let controls = spawn_blocking(move || runner.controls()).await;
        let record = |f, value| _ = self.recorder.record(Line::nemesis(f, value));
        match controls.unwrap_or_else(|panic| Err(panic.into())) {
            Ok(controls) => controls.iter().for_each(|it| record(CONTROL, json!(it))),
            Err(_) if self.interrupt.is_cancelled() => self.doubt("the control was interrupted"),
            Err(error) => record(NO_CONTROL, json!(format!("{error:#}"))),
        }
    }

    /// Returns the controls that the check compares with the executions after the heal.
    fn controls(&self) -> anyhow::Result<Vec<Execution>> {
        ensure!(!self.is_existing_cluster, "an existing cluster is not stopped");
        let data = self.suite.data(&self.voters);
        let copy = data.cover()?;
        let mut controls = Vec::new();
        // One at a time, because they could fail on each other's locks.
        for command in self.repeated() {
            if let Some(copy) = &copy {
                copy.corrupt(&Vec::from_iter(data.list().into_keys()))?;
            }
            controls.push(self.control(command)?);
            if self.work(|work| work.same_as_controls(&controls).is_none()) == Some(true) {
                return Ok(controls);
            }
        }
        let may_use_files = self.repeated().any(|command| !command.nodes.is_empty());
        ensure!(copy.is_some() || !may_use_files, "corrupting the data needs a mount namespace");
        drop(copy);
        Ok(if self.writes_are_checked(&data)? { Vec::new() } else { controls })
    }

    /// Whether the final commands notice corruption of the files that drivers write. Drivers of an
    /// embedded database often ignore all errors, and leave the checks to the final command.
    fn writes_are_checked(&self, data: &Data) -> anyhow::Result<bool> {
        if !self.outline.has_final {
            return Ok(false);
        }
        let Some(copy) = data.cover()? else { return Ok(false) };
        let before = data.list();
        let mut written = Vec::new();
        for driver in (0..TRIES).flat_map(|_| self.repeated()) {
            if written.is_empty() && driver.prefix.f() == "driver" {
                self.control(driver)?;
                written = data.changed_since(&before);
            }
        }
        // Twice on intact data, because a final command may fail after its own cleanup.
        if written.is_empty() || self.final_assertions()?.is_none() {
            return Ok(false);
        }
        let Some(intact) = self.final_assertions()? else { return Ok(false) };
        copy.corrupt(&written)?;
        Ok(self.final_assertions()?.is_none_or(|held| !held.is_superset(&intact)))
    }

    /// Executes the final commands, and returns the assertions that held. None if one failed.
    fn final_assertions(&self) -> anyhow::Result<Option<BTreeSet<String>>> {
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

    /// A driver gets its whole time, because it may retry for long before it exits with 0.
    fn control_limit(&self, command: &Command) -> Duration {
        let journal = self.journal();
        let own = journal.executions.iter().filter(|it| it.command == command.name);
        let longest = Duration::from_nanos(own.map(|it| it.ended - it.began).max().unwrap_or(0));
        match command.prefix.meets_faults() {
            true => self.timeout(command.prefix).unwrap_or(longest + SLACK),
            false => 2 * longest + SLACK,
        }
    }

    /// Executes a command without the nodes. Fails if something else kept it from a result.
    fn control(&self, command: &Command) -> anyhow::Result<Execution> {
        let (suite, node) = (&self.suite, command.nodes.first().map(String::as_str));
        let (mut program, placement) = self.program(command, node, 0)?;
        let file = suite.sdk.attach(&mut program, CONTROL.into(), Some(Execution::default()))?;
        let mut processes =
            Processes::start(&suite.spawner, &program, placement, &Family::default())?;
        let deadline = Instant::now() + self.control_limit(command);
        let status = processes.wait(|| Instant::now() > deadline || self.interrupt.is_cancelled());
        processes.finish(|| true);
        let (mut control, output) =
            (suite.sdk.execution(file).unwrap_or_default(), processes.output.text());
        suite.sdk.detach(file);
        ensure!(!self.interrupt.is_cancelled(), "interrupted");
        (control.f, control.command) = (CONTROL.into(), command.name.clone());
        control.has_ok_output = self.rules.shows_work(&output);
        (control.end, control.status) = match status {
            Some(status) => self.rules.classify(status, &output, Default::default()),
            None => (End::TimedOut, "timed out".into()),
        };
        self.journal().log_control(&control, &output);
        ensure!(control.end != End::Disturbed, "{}", control.status);
        Ok(control)
    }
}

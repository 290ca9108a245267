//! The control experiment: the commands run once more, when the nodes have stopped and the data of
//! an embedded database is corrupt. Whatever they still report then is no sign of work.

use std::panic::resume_unwind;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use checker::properties::commands::{CONTROL, End, Execution};
use faultline_base::recorder::Line;
use faultline_os::processes::Family;
use faultline_systems::system_file::suite::{Command, DataCopy, Prefix};
use serde_json::json;
use tokio::task::spawn_blocking;

use super::SuiteRunner;
use super::process::Processes;

/// How much longer than a singleton its control may take.
const SLACK: Duration = Duration::from_secs(3);

impl SuiteRunner {
    /// Runs the controls, unless they cannot change the verdict.
    pub(crate) async fn run_controls(self: &Arc<Self>) {
        let is_over = self.violated().is_cancelled() || self.interrupt.is_cancelled();
        if is_over || self.outline.has_ok_output || self.healed.get().is_none() {
            return;
        }
        let runner = self.clone();
        let result = spawn_blocking(move || runner.try_controls()).await;
        if let Err(error) = result.unwrap_or_else(|panic| Err(panic.into())) {
            self.doubt(&format!("nothing shows that drivers work ({error:#}): set `ok_output`"));
        }
    }

    fn try_controls(&self) -> anyhow::Result<()> {
        let data = self.data().context("an existing cluster is not stopped")?;
        let earlier = self.data_when_healed.get().filter(|files| !files.is_empty());
        let is_unchanged = earlier.is_some_and(|earlier| data.changed_since(earlier).is_empty());
        // Stopping a server is enough, and its clients may keep their own files beside its data.
        let has_server = self.healed.get().is_some_and(|(_, it)| it.attempted > 0);
        let copy = if has_server { None } else { data.cover()? };
        if !copy.as_ref().map_or(Ok(false), |copy| self.corrupt(copy))? {
            self.control_drivers()?;
        }
        ensure!(!is_unchanged, "no file in `node.data` changed after the heal");
        Ok(())
    }

    /// Corrupts the files that the drivers wrote after the heal. Returns whether the final commands
    /// notice that: they succeed before it, and fail after it.
    fn corrupt(&self, copy: &DataCopy<'_>) -> anyhow::Result<bool> {
        let limit = self.suite.spec.long_timeout;
        let end_of_finals = || {
            let mut ends = self.final_commands().into_iter().map(|it| self.execute(it, limit));
            let failure = ends.find(|it| !it.as_ref().is_ok_and(|(it, _)| it.end == End::Ok));
            failure.map_or(Ok(End::Ok), |it| it.map(|(it, _)| it.end))
        };
        let works_without_nodes = end_of_finals()? == End::Ok;
        copy.corrupt(self.changed_by_drivers.get().cloned().unwrap_or_default())?;
        Ok(works_without_nodes && matches!(end_of_finals()?, End::Failed | End::Excused))
    }

    fn control_drivers(&self) -> anyhow::Result<()> {
        let commands = self.suite.commands.iter().filter(|it| it.prefix.meets_faults());
        let ends = std::thread::scope(|scope| {
            let controls = Vec::from_iter(commands.filter_map(|command| {
                let longest = self.longest_after_heal(command)?;
                // A driver may retry for long before it gives up with exit code 0.
                let limit = self.timeout(command.prefix).unwrap_or(longest + SLACK);
                Some(scope.spawn(move || Ok((self.control(command, limit)?, command))))
            }));
            let ends =
                controls.into_iter().map(|it| it.join().unwrap_or_else(|it| resume_unwind(it)));
            ends.collect::<anyhow::Result<Vec<_>>>()
        });
        self.repeat_alone(&ends?)
    }

    /// Repeats the failed controls of serial drivers, until one also fails alone. Another control
    /// may have made them fail.
    fn repeat_alone(&self, ends: &[(End, &Command)]) -> anyhow::Result<()> {
        let began = Instant::now();
        for (end, command) in ends.iter().filter(|_| ends.len() > 1) {
            if command.prefix == Prefix::Serial && matches!(end, End::Failed | End::Excused) {
                ensure!(began.elapsed() < self.timeout, "the controls took too long");
                if self.control(command, self.timeout)? != End::Ok {
                    break;
                }
            }
        }
        Ok(())
    }

    fn longest_after_heal(&self, command: &Command) -> Option<Duration> {
        let (healed, journal) = (*self.heal_began.get()?, self.journal());
        let own = journal.executions.iter().filter(|it| it.command == command.name);
        let after = own.filter(|it| it.began >= healed || self.outline.is_singleton);
        after.map(|it| Duration::from_nanos(it.ended - it.began)).max()
    }

    /// Executes and records a control.
    fn control(&self, command: &Command, limit: Duration) -> anyhow::Result<End> {
        let (control, output) = self.execute(command, limit)?;
        self.recorder.record(Line::nemesis(CONTROL, json!(control)));
        ensure!(control.end != End::Disturbed, "{}", control.status);
        let mut removed = self.removed_by_final.get().into_iter().flatten();
        if let Some(name) = removed.find(|name| control.end != End::Ok && mentions(&output, name)) {
            bail!("the final command removed `{name}`, which `{}` needs", command.name);
        }
        Ok(control.end)
    }

    /// Executes a command without the nodes. Returns its output too.
    fn execute(&self, command: &Command, limit: Duration) -> anyhow::Result<(Execution, String)> {
        let (suite, node) = (&self.suite, command.nodes.first().map(String::as_str));
        let (mut program, placement) =
            suite.program(command, node, 0).map_err(anyhow::Error::msg)?;
        let file = suite.sdk.attach(&mut program, CONTROL.into(), Some(Execution::default()))?;
        let mut processes =
            Processes::start(&suite.spawner, &program, placement, &Family::default())?;
        let began = Instant::now();
        let status = processes.wait(|| began.elapsed() > limit || self.interrupt.is_cancelled());
        processes.finish(|| true);
        let mut control = suite.sdk.execution(file).unwrap_or_default();
        suite.sdk.detach(file);
        ensure!(!self.interrupt.is_cancelled(), "interrupted");
        (control.f, control.command) = (CONTROL.into(), command.name.clone());
        control.without_cluster = true;
        (control.end, control.status) = match status {
            Some(status) => self.rules.classify(status, &processes.output(), Default::default()),
            None => (End::TimedOut, "timed out".into()),
        };
        Ok((control, processes.output()))
    }
}

/// Whether a text has a name, other than within a longer word.
fn mentions(text: &str, name: &str) -> bool {
    text.match_indices(name).any(|(at, _)| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + name.len()..].starts_with(char::is_alphanumeric)
    })
}

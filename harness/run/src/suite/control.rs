//! The control experiment: the commands run once more, when the nodes have stopped and the data of
//! an embedded database is corrupt. Whatever they still report then is no sign of work.

use std::collections::BTreeSet;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use checker::properties::commands::{CONTROL, End, Execution};
use faultline_base::recorder::Line;
use faultline_os::processes::Family;
use faultline_systems::system_file::suite::{Command, Data, Prefix};
use serde_json::json;
use tokio::task::spawn_blocking;

use super::SuiteRunner;
use super::process::Processes;
use super::writes::Writes;

/// How much longer than a singleton its control may take.
const SLACK: Duration = Duration::from_secs(3);
/// How often a driver may write nothing in its control.
const TRIES: usize = 3;
/// The most assertions that a message suggests.
const NAMED_MAX: usize = 4;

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
        let Writes { data, changed, .. } =
            self.writes.as_ref().context("an existing cluster is not stopped")?;
        // Stopping a server is enough, and its clients may keep their own files beside its data.
        let changed = changed.get().filter(|files| !self.has_server() && !files.is_empty());
        let copy = data.cover()?;
        copy.as_ref().zip(changed).map_or(Ok(()), |(copy, files)| copy.corrupt(files))?;
        let controls = self.control_drivers()?;
        drop(copy);
        let are_blind = !self.drivers().any(|name| always_failed(&controls, name));
        if changed.is_some() && are_blind && self.writes_are_checked(data)? {
            return Ok(());
        }
        let doubt = self.responses().doubt();
        if let Some(why) = doubt.filter(|_| !self.has_reached_goals(&controls))
            && self.needs_server(&controls, changed.map(|_| data))?
        {
            self.doubt(&format!(
                "nothing shows that drivers work ({why}): {}",
                self.advice(&controls)
            ));
        }
        for control in controls {
            self.recorder.record(Line::nemesis(CONTROL, json!(control)));
        }
        Ok(())
    }

    /// Whether the drivers did more than their controls, and only with the nodes. That may show no
    /// more than that they reached a server. `corrupted` is the data that the controls got.
    fn needs_server(
        &self,
        controls: &[Execution],
        corrupted: Option<&Data>,
    ) -> anyhow::Result<bool> {
        let signs = &self.signs(&self.journal().executions) - &self.signs(controls);
        if signs.is_empty() {
            return Ok(false); // The check says more.
        }
        let Some(data) = corrupted else { return Ok(true) };
        let _intact = data.cover()?;
        // A sign alone may be random, and a file alone a log.
        let before = data.list();
        for _ in 0..TRIES {
            if self.signs(&self.control_drivers()?).is_disjoint(&signs) {
                return Ok(true);
            }
            if !data.changed_since(&before).is_empty() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn advice(&self, controls: &[Execution]) -> String {
        let reached = self.reached_since_heal(controls);
        let names = Vec::from_iter(reached.iter().take(NAMED_MAX).map(|it| format!("`{it}`")));
        let or_require = "or `require` an assertion that means a successful write";
        match names.is_empty() {
            true => "set `ok_output`".into(),
            false => format!("set `ok_output`, {or_require} (reached: {})", names.join(", ")),
        }
    }

    /// Returns the drivers and the assertions that the check would take for signs of work.
    fn signs(&self, executions: &[Execution]) -> BTreeSet<String> {
        let mut signs = BTreeSet::new();
        for it in executions.iter().filter(|it| ["driver", "anytime", CONTROL].contains(&&*it.f)) {
            signs.extend(&it.reached);
            if self.is_driver(it) {
                let has_assertions = !it.held.is_empty() || !it.reached.is_empty();
                let was_killed = matches!(it.end, End::Killed | End::TimedOut);
                let has_worked = it.end == End::Ok || was_killed && has_assertions;
                signs.extend(it.held.iter().chain(has_worked.then_some(&it.command)));
            }
        }
        signs.into_iter().cloned().collect()
    }

    /// Whether the drivers write files in an intact copy whose corruption the final commands
    /// notice. They then work, although they would hide an error.
    fn writes_are_checked(&self, data: &Data) -> anyhow::Result<bool> {
        let Some(copy) = data.cover()? else { return Ok(false) };
        let (before, mut written) = (data.list(), Vec::new());
        let drivers = self.suite.commands.iter().filter(|it| it.prefix.f() == "driver");
        // One after another, because they may give up on a lock.
        for driver in std::iter::repeat_n(drivers, TRIES).flatten() {
            if let Some(limit) = self.control_limit(driver).filter(|_| written.is_empty()) {
                self.execute(driver, limit)?;
                written = data.changed_since(&before);
            }
        }
        if written.is_empty() {
            return Ok(false);
        }
        // Twice, because a final command may fail after its own cleanup.
        let Some(_) = self.final_assertions()? else { return Ok(false) };
        let Some(intact) = self.final_assertions()? else { return Ok(false) };
        copy.corrupt(&written)?;
        Ok(self.final_assertions()?.is_none_or(|held| !held.is_superset(&intact)))
    }

    /// Executes the final commands, and returns the assertions that held. None if one failed.
    fn final_assertions(&self) -> anyhow::Result<Option<BTreeSet<String>>> {
        let mut held = BTreeSet::new();
        for command in self.final_commands() {
            let limit = 2 * self.longest_after_heal(command).unwrap_or_default() + SLACK;
            let (execution, _) = self.execute(command, limit)?;
            match execution.end {
                End::Ok => held.extend(execution.held),
                End::Failed | End::Excused => return Ok(None),
                _ => bail!(
                    "`{}` has no result without the nodes: {}",
                    command.name,
                    execution.status
                ),
            }
        }
        Ok(Some(held))
    }

    /// A driver may retry for long before it gives up with exit code 0. None if it did not run.
    fn control_limit(&self, command: &Command) -> Option<Duration> {
        let longest = self.longest_after_heal(command)?;
        Some(self.timeout(command.prefix).unwrap_or(longest + SLACK))
    }

    fn control_drivers(&self) -> anyhow::Result<Vec<Execution>> {
        let commands = self.suite.commands.iter().filter(|it| it.prefix.meets_faults());
        let controls = std::thread::scope(|scope| {
            let threads = Vec::from_iter(commands.filter_map(|command| {
                let limit = self.control_limit(command)?;
                Some(scope.spawn(move || Ok((self.control(command, limit)?, command))))
            }));
            let ends =
                threads.into_iter().map(|it| it.join().unwrap_or_else(|it| resume_unwind(it)));
            ends.collect::<anyhow::Result<Vec<_>>>()
        })?;
        let alone = self.repeat_alone(&controls)?;
        Ok(controls.into_iter().map(|it| it.0).chain(alone).collect())
    }

    /// Repeats the failed controls of serial drivers, until one also fails alone. Another control
    /// may have made them fail.
    fn repeat_alone(&self, controls: &[(Execution, &Command)]) -> anyhow::Result<Vec<Execution>> {
        let (began, mut repeated) = (Instant::now(), Vec::<Execution>::new());
        for (control, command) in controls.iter().filter(|_| controls.len() > 1) {
            if command.prefix == Prefix::Serial
                && matches!(control.end, End::Failed | End::Excused)
                && repeated.last().is_none_or(|it| it.end == End::Ok)
            {
                ensure!(began.elapsed() < self.timeout, "the controls took too long");
                repeated.push(self.control(command, self.timeout)?);
            }
        }
        Ok(repeated)
    }

    fn longest_after_heal(&self, command: &Command) -> Option<Duration> {
        let (healed, journal) = (*self.heal_began.get()?, self.journal());
        let own = journal.executions.iter().filter(|it| it.command == command.name);
        let after = own.filter(|it| it.began >= healed || self.outline.is_singleton);
        after.map(|it| Duration::from_nanos(it.ended - it.began)).max()
    }

    /// Executes a control. Fails if its outcome has another cause than the absent cluster.
    fn control(&self, command: &Command, limit: Duration) -> anyhow::Result<Execution> {
        let (control, output) = self.execute(command, limit)?;
        ensure!(control.end != End::Disturbed, "{}", control.status);
        let mut removed = self.removed_by_final.get().into_iter().flatten();
        if let Some(name) = removed.find(|name| control.end != End::Ok && mentions(&output, name)) {
            bail!("the final command removed `{name}`, which `{}` needs", command.name);
        }
        Ok(control)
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
        self.journal().log_control(&control, &processes.output());
        Ok((control, processes.output()))
    }
}

/// Whether a command has controls, and none succeeded.
fn always_failed(controls: &[Execution], command: &str) -> bool {
    let mut own = controls.iter().filter(|it| it.command == command).peekable();
    own.peek().is_some() && own.all(|it| it.end != End::Ok)
}

/// Whether a text has a name, other than within a longer word.
fn mentions(text: &str, name: &str) -> bool {
    text.match_indices(name).any(|(at, _)| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + name.len()..].starts_with(char::is_alphanumeric)
    })
}

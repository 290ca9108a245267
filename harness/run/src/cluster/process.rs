//! A process of a node: start, readiness, log, end.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::Context;
use checker::nemesis::{NodeLine, ProcessEnd};
use faultline_os::container::{Container, ENTER_FAILED, runs_image};
use faultline_os::processes::Family;
use faultline_os::processes::kernel::{output_files, runs};
use faultline_systems::{Launch, NodeStart, Program, Stop, System};
use rustix::process::Signal;
use tokio::sync::{mpsc, watch};

use super::control::Control;
use super::node_log::LastOutput;
use super::starter::{Exit, Fate, Starter};
use crate::simulation::SimulatedProcess;

/// The hint for a program that exits as if all were well.
const FOREGROUND: &str = "A node must stay in the foreground, and not become a daemon.\n";
/// The most time for processes that get the stop signal only when the grace period is over.
const SECOND_GRACE: Duration = Duration::from_secs(5);

/// Why a node did not get ready.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub struct StartError {
    pub(super) pid: u32,
    why: Unready,
    pub(super) output: Box<LastOutput>,
    /// What a program must do to be ready.
    hint: String,
}

#[derive(Debug, thiserror::Error)]
enum Unready {
    #[error("its program ended before it was ready ({status})")]
    Ended { status: ProcessEnd },
    #[error("{0}")]
    Refused(String),
    #[error("it was not ready within {} s", limit.as_secs())]
    TimedOut { limit: Duration },
}

impl StartError {
    /// Quotes the output of the program, and states what is expected of it.
    pub fn explanation(&self) -> String {
        let hint = match &self.why {
            Unready::Ended { status } if status.is_success() => FOREGROUND,
            _ => "",
        };
        format!("{}{hint}{}", self.output, self.hint)
    }

    /// Returns the key of a system file that is most likely wrong.
    pub fn suspect_key(&self) -> &'static str {
        match self.why {
            Unready::Ended { .. } => "node",
            Unready::Refused(_) | Unready::TimedOut { .. } => "ready",
        }
    }

    /// Describes for the history how the node itself failed. None if something else may have
    /// prevented the start.
    pub fn evidence(&self) -> Option<NodeLine> {
        if self.may_have_other_cause() {
            return None;
        }
        let line = self.output.add_to(NodeLine::default());
        match &self.why {
            Unready::Ended { status } => Some(line.end(status)),
            Unready::TimedOut { limit } => Some(line.waited_ns(*limit)),
            Unready::Refused(_) => None,
        }
    }

    /// Returns how its program ended, if the node itself failed in that way.
    pub(super) fn own_end(&self) -> Option<&ProcessEnd> {
        match &self.why {
            Unready::Ended { status } if !self.may_have_other_cause() => Some(status),
            _ => None,
        }
    }

    /// Whether the failure may not be the node's own.
    ///
    /// A node is not to blame for a taken address, or for a container that could not be entered.
    fn may_have_other_cause(&self) -> bool {
        self.is_address_in_use()
            || self.output.lines.iter().any(|line| line.starts_with(ENTER_FAILED))
    }

    /// Whether the node failed because its address is in use.
    pub(super) fn is_address_in_use(&self) -> bool {
        let names_it = |line: &String| {
            let line = line.to_ascii_lowercase();
            ["address already in use", "address in use", "eaddrinuse"]
                .iter()
                .any(|words| line.contains(words))
        };
        matches!(self.why, Unready::Ended { .. }) && self.output.lines.iter().any(names_it)
    }
}

/// The main process of a node, with all others. They are killed when this is dropped.
#[derive(Debug)]
pub(crate) struct Process {
    node: String,
    incarnation: u64,
    pid: u32,
    program: Program,
    stop: Stop,
    log: PathBuf,
    /// The start of the run on the monotonic clock, from which the log counts its times.
    epoch: u64,
    configuration: Vec<PathBuf>,
    fate: Arc<Fate>,
    control: Control,
    /// Whether the system has reported that the node is ready.
    is_ready: bool,
    /// Whether the cluster is still being formed, so that the node has to get ready.
    pub(super) is_first_start: bool,
    status: watch::Receiver<Option<ProcessEnd>>,
    sidecars: Vec<Sidecar>,
}

/// The latest start of a program beside the main one.
#[derive(Debug)]
struct Sidecar {
    name: String,
    program: Program,
    pid: u32,
    status: watch::Receiver<Option<ProcessEnd>>,
}

impl Process {
    /// Starts the programs of a node, bound to the life of the harness.
    pub(super) fn start(starter: &Starter<'_>, launch: Launch, log: &Path) -> anyhow::Result<Self> {
        let Starter { spawner, start, .. } = *starter;
        let node = start.node.to_string();
        let incarnation = start.incarnation;
        let Launch { main, sidecars, stop, configuration } = launch;
        // Until the node is ready, its end is reported by `ready`.
        let family = spawner.create_family(start.memory.map(Arc::as_ref));
        let fate = Arc::new(Fate { expected: true.into(), family, ..Fate::default() });
        let (pid, status) = starter.start(&main, None, log, &fate)?;
        let mut process = Self {
            node,
            incarnation,
            pid,
            program: Program { calls: None, input: None, ..main },
            stop,
            log: log.into(),
            epoch: starter.epoch,
            configuration,
            fate: fate.clone(),
            control: Control::Kernel(pid, spawner.ledger().clone(), fate.family.clone()),
            is_first_start: false,
            is_ready: false,
            status,
            sidecars: Vec::new(),
        };
        for (name, program) in sidecars {
            process.start_sidecar(starter, name, program)?;
        }
        Ok(process)
    }

    /// Starts a sidecar that has ended once more. Returns its new pid.
    pub(super) fn restart_sidecar(
        &mut self,
        starter: &Starter<'_>,
        pid: u32,
    ) -> anyhow::Result<u32> {
        let place = self.sidecars.iter().position(|sidecar| sidecar.pid == pid);
        let Sidecar { name, program, .. } = self.sidecars.remove(place.context("no sidecar")?);
        self.start_sidecar(starter, name, program)
    }

    fn start_sidecar(
        &mut self,
        starter: &Starter<'_>,
        name: String,
        program: Program,
    ) -> anyhow::Result<u32> {
        let (pid, status) = starter
            .start(&program, Some(&name), &sidecar_log(&self.log, &name), &self.fate)
            .with_context(|| format!("sidecar {name} of node {}", self.node))?;
        self.sidecars.push(Sidecar { name, program, pid, status });
        Ok(pid)
    }

    /// Returns the name and the pid of each sidecar that runs.
    pub(super) fn sidecars(&self) -> impl Iterator<Item = (&str, u32)> {
        let running = self.sidecars.iter().filter(|sidecar| sidecar.status.borrow().is_none());
        running.map(|sidecar| (sidecar.name.as_str(), sidecar.pid))
    }

    /// Waits until the end of the sidecar with this pid was reported, or else that of the node.
    pub(super) async fn program_ended(&self, pid: u32) {
        let sidecar = self.sidecars.iter().find(|sidecar| sidecar.pid == pid);
        await_end(sidecar.map_or(&self.status, |sidecar| &sidecar.status).clone()).await;
    }

    /// Takes charge of a process of a simulation.
    pub(super) fn simulated(
        process: SimulatedProcess,
        start: NodeStart<'_>,
        log: &Path,
        exits: mpsc::UnboundedSender<Exit>,
    ) -> Self {
        let node = start.node.to_string();
        let incarnation = start.incarnation;
        let pid = process.pid;
        let fate = Arc::new(Fate { expected: true.into(), ..Fate::default() });
        let ended = process.status.clone();
        tokio::spawn({
            let node = node.clone();
            let fate = fate.clone();
            let log = log.to_path_buf();
            async move {
                let Some(status) = await_end(ended).await else { return };
                if !fate.expected.load(Ordering::SeqCst) {
                    let sidecar_of = None;
                    let output = LastOutput::read(&log);
                    let _ = exits.send(Exit {
                        node,
                        sidecar_of,
                        incarnation,
                        pid,
                        status,
                        output,
                        is_supervised: false,
                    });
                }
            }
        });
        Self {
            node,
            incarnation,
            pid,
            program: Program::default(),
            stop: Stop::default(),
            log: log.into(),
            epoch: 0,
            configuration: Vec::new(),
            fate,
            status: process.status.clone(),
            control: Control::Simulated(process),
            is_first_start: false,
            is_ready: false,
            sidecars: Vec::new(),
        }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.pid
    }

    /// Whether the kernel shows the program or the image that it was started with.
    pub(super) fn runs_its_program(&self) -> bool {
        match &self.program.container {
            Some(container) => runs_image(self.pid, &container.image),
            None => runs(self.pid, &self.program.path),
        }
    }

    /// Returns its container, if it runs from an image.
    pub(super) fn container(&self) -> Option<Arc<Container>> {
        self.program.container.clone()
    }

    /// Returns all processes of the node.
    pub(super) fn family(&self) -> &Family {
        &self.fate.family
    }

    /// Returns how it is asked to end.
    pub(super) fn stop(&self) -> Stop {
        self.stop
    }

    /// Whether the node is ready. One that was started again may still become so.
    pub(super) fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// Waits until the system says that the node is ready.
    pub(super) async fn ready(&mut self, system: &dyn System) -> Result<(), StartError> {
        // A node may need others to be ready, and those may be down or partitioned when it
        // restarts.
        let grace = if self.is_first_start { None } else { system.restart_limit() };
        let limit = grace.unwrap_or_else(|| system.ready_limit_of(&self.node));
        let may_be_late = grace.is_some();

        // Return as soon as the node may count as running. Otherwise find out why it does not.
        let why = tokio::select! {
            biased; // A simulation has to repeat itself.
            ready = system.ready(&self.node, self.incarnation) => match ready {
                Ok(()) => {
                    self.fate.expected.store(false, Ordering::SeqCst);
                    // From here on an end is reported as a death. An end just before is noticed
                    // here.
                    self.is_ready = true;
                    match (self.status.borrow().clone(), self.ended_sidecar()) {
                        (None, None) => return Ok(()),
                        (Some(status), _) => Unready::Ended { status },
                        (None, Some(sidecar)) => Unready::Refused(sidecar),
                    }
                }
                Err(why) => Unready::Refused(why),
            },
            Some(status) = await_end(self.status.clone()) => Unready::Ended { status },
            () = tokio::time::sleep(limit) => match self.ended_sidecar() {
                None if may_be_late => {
                    self.expect_running();
                    return Ok(());
                }
                None => Unready::TimedOut { limit },
                Some(sidecar) => Unready::Refused(sidecar),
            },
        };
        let output = match &why {
            // The host's clock says nothing about a simulation, which notices an end at once.
            Unready::Ended { status } if !matches!(self.control, Control::Simulated(_)) => {
                LastOutput::after_end(&self.log, self.epoch, status, &self.fate.outputs)
            }
            _ => LastOutput::read(&self.log),
        };
        Err(StartError { pid: self.pid, why, output: output.into(), hint: system.ready_hint() })
    }

    /// Stops waiting for readiness: from now on, an exit is a crash.
    pub(super) fn expect_running(&self) {
        self.fate.expected.store(false, Ordering::SeqCst);
    }

    /// Says which sidecar has ended, if one has.
    fn ended_sidecar(&self) -> Option<String> {
        self.sidecars.iter().find_map(|Sidecar { name, status, .. }| {
            let status = status.borrow().clone()?;
            Some(format!("its sidecar {name} has ended ({status})"))
        })
    }

    /// Kills all processes and waits for their end. Returns the exit status.
    pub(super) async fn kill(self) -> ProcessEnd {
        self.end_by(Signal::KILL);
        self.ended().await
    }

    /// Sends a signal that is intended to end the process. Its end is then expected.
    pub(super) fn end_by(&self, signal: Signal) {
        self.fate.is_ended_by_us.store(true, Ordering::SeqCst);
        self.fate.expected.store(true, Ordering::SeqCst);
        self.control.signal(signal);
    }

    /// Waits for the end, at most for `limit`. Returns the exit status.
    pub(super) async fn ended_within(&self, limit: Duration) -> Option<ProcessEnd> {
        tokio::time::timeout(limit, self.ended()).await.ok()
    }

    /// Asks the processes to shut down, and waits for that. Returns the exit status.
    pub(super) async fn terminate(&self, grace: Duration) -> Option<ProcessEnd> {
        self.end_by(self.stop.signal);
        if let Some(status) = self.ended_within(grace).await {
            return Some(status);
        }

        // A wrapper may be waiting for a server to which it has not passed the signal on.
        let has_signalled = self.fate.family.signal_the_rest();
        if !has_signalled {
            return None;
        }
        self.ended_within(grace.min(SECOND_GRACE)).await
    }

    /// Returns a receiver of its exit status.
    pub(super) fn status(&self) -> watch::Receiver<Option<ProcessEnd>> {
        self.status.clone()
    }

    /// Returns the files with the output of its processes.
    pub(super) fn logs(&self) -> BTreeSet<PathBuf> {
        let of_sidecars = self.sidecars.iter().map(|it| sidecar_log(&self.log, &it.name));
        let redirected = self.control.pids().into_iter().flat_map(output_files);
        of_sidecars.chain(redirected).chain([self.log.clone()]).collect()
    }

    /// Returns its logs, and the files that the harness has written for it.
    pub(super) fn files_without_state(&self) -> BTreeSet<PathBuf> {
        self.logs().into_iter().chain(self.configuration.iter().cloned()).collect()
    }

    /// Asks the process to end, and kills it after `grace`. It is resumed, because a stopped
    /// process would not hear of it.
    pub(super) fn shut_down(self, grace: Duration) -> impl Future<Output = ()> {
        self.end_by(self.stop.signal);
        self.control.signal(Signal::CONT);
        let asked = tokio::time::Instant::now();
        async move {
            if self.ended_within(grace.saturating_sub(asked.elapsed())).await.is_none() {
                self.kill().await;
            }
        }
    }

    /// Sends signals that do not end the process.
    pub(super) fn control(&self) -> &Control {
        &self.control
    }

    /// Resumes the process and waits until it is no longer seen stopped.
    pub(super) async fn resume(&self) -> anyhow::Result<char> {
        self.control.signal(Signal::CONT);
        let state = self.control.wait_for_state(|state| state != 'T', "continued").await?;
        self.control.continued();
        Ok(state)
    }

    async fn ended(&self) -> ProcessEnd {
        let status = await_end(self.status.clone()).await;
        // The sidecars are gone, too, but the report of a crash may still be on its way.
        for sidecar in &self.sidecars {
            await_end(sidecar.status.clone()).await;
        }
        status.unwrap_or_else(|| ProcessEnd::Other("unknown".into()))
    }
}

/// Waits for the end of a process. None if nothing watches it any more.
async fn await_end(mut status: watch::Receiver<Option<ProcessEnd>>) -> Option<ProcessEnd> {
    status.wait_for(Option::is_some).await.ok()?.clone()
}

fn sidecar_log(log: &Path, name: &str) -> PathBuf {
    log.with_extension(format!("{name}.log"))
}

impl Drop for Process {
    fn drop(&mut self) {
        if self.status.borrow().is_none() {
            self.fate.expected.store(true, Ordering::SeqCst);
            self.control.signal(Signal::KILL);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_log_is_short_and_safe_to_show() {
        let log = tempfile::NamedTempFile::new().unwrap();
        let long = "x".repeat(8 * 1024 * 1024);
        std::fs::write(log.path(), format!("{long}\n\x1b[2Jbind: Address already in use\n"))
            .unwrap();
        let output = LastOutput::read(log.path());
        assert_eq!(output.lines[1], "\\u001b[2Jbind: Address already in use");
        assert!(output.to_string().len() < 2_000);
        let ended = |output: LastOutput| StartError {
            pid: 7,
            why: Unready::Ended { status: ProcessEnd::Exited(1) },
            output: output.into(),
            hint: String::new(),
        };
        assert!(ended(output).is_address_in_use());
        let silent = LastOutput { lines: vec!["no disk".into()], ..LastOutput::default() };
        assert!(!ended(silent).is_address_in_use());
    }
}

//! Starts the processes of a node, and waits for their end.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Context;
use checker::nemesis::{EndCause, NodeLine, ProcessEnd};
use faultline_base::recorder::Recorder;
use faultline_os::keeper::{Kept, Report};
use faultline_os::processes::Family;
use faultline_os::spawner::Spawner;
use faultline_systems::{NodeStart, Program, System};
use netns::Namespace;
use rustix::process::Signal;
use tokio::sync::{mpsc, watch};

use super::log_watch::LogWatches;
use super::node_log::{Copier, LastOutput, Listeners, await_last_lines, follow_output};
use super::recent_output::RecentOutputs;

/// How often to look for processes that have not got the signal that ends their node.
const END_POLL: Duration = Duration::from_millis(10);

/// The unexpected end of a node.
#[derive(Clone, Debug)]
pub struct Exit {
    /// The node, or its sidecar, which is called `n1 (name)`.
    pub node: String,
    /// The node, if only a sidecar of it has ended.
    pub sidecar_of: Option<String>,
    pub incarnation: u64,
    pub pid: u32,
    pub status: ProcessEnd,
    pub(crate) output: LastOutput,
    /// Whether the restart policy of the node allows it. Set when it is recorded.
    pub(crate) is_supervised: bool,
}

impl Exit {
    /// Returns why the process ended.
    pub(crate) fn cause(&self) -> EndCause {
        self.output.crash.cause.unwrap_or_else(|| EndCause::of_status(&self.status))
    }

    /// Adds the status and the log to the evidence about its process.
    pub(crate) fn add_to(&self, line: NodeLine) -> NodeLine {
        let line = if self.is_supervised { line.supervised(true) } else { line };
        self.output.add_to(line.end(&self.status))
    }
}

/// What the processes of a node share.
#[derive(Debug, Default)]
pub(super) struct Fate {
    pub(super) outputs: RecentOutputs,
    /// Whether the harness ends them, or they are not ready yet.
    pub(super) expected: AtomicBool,
    /// Whether the harness ends them. A crash is reported even then.
    pub(super) is_ended_by_us: AtomicBool,
    pub(super) family: Family,
}

/// Starts the processes of a node.
pub(super) struct Starter<'a> {
    pub(super) spawner: &'a Spawner,
    pub(super) system: &'a Arc<dyn System>,
    pub(super) start: NodeStart<'a>,
    pub(super) exits: mpsc::UnboundedSender<Exit>,
    /// The network namespace of the node, if it has one.
    pub(super) namespace: Option<Arc<Namespace>>,
    pub(super) log_watches: &'a LogWatches,
    pub(super) recorder: Option<&'a Arc<Recorder>>,
    /// The start of the run on the monotonic clock.
    pub(super) epoch: u64,
}

impl Starter<'_> {
    /// Starts the main process, or a sidecar. Returns its pid, and a receiver that gets its status
    /// when all that it has started is gone.
    pub(super) fn start(
        &self,
        program: &Program,
        sidecar: Option<&str>,
        log: &Path,
        fate: &Arc<Fate>,
    ) -> anyhow::Result<(u32, watch::Receiver<Option<ProcessEnd>>)> {
        let NodeStart { node, incarnation, memory, .. } = self.start;
        let (mut command, invocation) = program.kept_command();
        command.stdin(program.stdin()?);
        let placement = program.placement(self.namespace.clone(), memory);
        let (kept, stdout, stderr) =
            Kept::start(self.spawner, placement, command, &invocation, &fate.family, |_| {})
                .with_context(|| format!("cannot start {}", program.path.display()))?;
        let pid = kept.pid();
        let outputs =
            if sidecar.is_some() { RecentOutputs::default() } else { fate.outputs.clone() };
        let listeners = Listeners {
            system: self.system,
            watches: self.log_watches,
            recorder: self.recorder,
            node,
            incarnation,
        };
        let waiter = Waiter {
            logging: follow_output(stdout, stderr, log, self.epoch, listeners, outputs.clone())?,
            outputs,
            node: node.into(),
            sidecar: sidecar.map(String::from),
            incarnation,
            pid,
            log: log.into(),
            epoch: self.epoch,
            fate: fate.clone(),
            exits: self.exits.clone(),
            status: None,
        };
        let (status_sender, status) = watch::channel(None);
        std::thread::Builder::new()
            .name(format!("wait-{node}"))
            .spawn(move || waiter.wait(kept, &status_sender))?;
        Ok((pid, status))
    }
}

/// Waits for the end of a program in a thread of its own.
struct Waiter {
    outputs: RecentOutputs,
    logging: Vec<Copier>,
    node: String,
    /// The name of the program, unless it is the main one.
    sidecar: Option<String>,
    incarnation: u64,
    pid: u32,
    log: PathBuf,
    epoch: u64,
    fate: Arc<Fate>,
    exits: mpsc::UnboundedSender<Exit>,
    /// The status of the program, or of the first of its processes that crashed.
    status: Option<ProcessEnd>,
}

impl Waiter {
    /// Waits for the program's end, ends its other processes, and reports an unexpected exit.
    fn wait(mut self, mut kept: Kept, status_sender: &watch::Sender<Option<ProcessEnd>>) {
        while self.status.is_none() {
            let has_more = self.note(kept.next_report(None));
            if !has_more {
                break;
            }
        }
        // Read now: if the harness ends the node a moment later, this end was still unexpected.
        let was_unexpected = !self.is_expected();
        self.end_the_rest(kept);
        await_last_lines(&self.logging);

        // The kernel kills a program whose keeper was killed.
        let status = self.status.clone().unwrap_or(ProcessEnd::KILLED);
        // Report first, so that the code that stops the node sees the crash with the status.
        // Reading the log takes time, and the run may end meanwhile.
        let crashed_while_ending =
            self.fate.is_ended_by_us.load(Ordering::SeqCst) && self.has_crashed();
        let is_reported = was_unexpected || crashed_while_ending;
        if is_reported {
            self.report(status.clone());
        }

        // Publish the status before checking `expected` again. `ready` clears `expected` and then
        // reads the status, so at least one of us notices an exit in between.
        let _ = status_sender.send(Some(status.clone()));
        if !is_reported && !self.is_expected() {
            self.report(status);
        }
    }

    /// Notes a report of the keeper. Returns whether more will follow.
    fn note(&mut self, report: Report) -> bool {
        match report {
            Report::Done => return false,
            // The first crash is the status of the program.
            _ if self.has_crashed() => {}
            Report::Program(status) => self.status = Some(status.into()),
            Report::Orphan(status) if ProcessEnd::from(status).is_crash() => {
                self.status = Some(status.into());
            }
            Report::Orphan(_) | Report::Nothing => {}
        }
        true
    }

    /// Waits until all processes of the program are gone, or of the node for its main program. They
    /// are killed, unless the node is shutting down: then the caller enforces the grace period.
    fn end_the_rest(&mut self, mut kept: Kept) {
        let family = self.fate.family.clone();
        loop {
            match family.ending() {
                Some(_) => family.repeat_signal(),
                None if self.sidecar.is_some() => kept.kill(),
                None => family.end_by(Signal::KILL),
            }
            let has_more = self.note(kept.next_report(Some(END_POLL)));
            if !has_more {
                break;
            }
        }
        drop(kept);
        while self.sidecar.is_none() && !family.is_gone() {
            family.repeat_signal();
            std::thread::sleep(END_POLL);
        }
    }

    fn has_crashed(&self) -> bool {
        self.status.as_ref().is_some_and(ProcessEnd::is_crash)
    }

    /// Whether the harness ended the process, or a sidecar's node has ended.
    fn is_expected(&self) -> bool {
        if self.fate.expected.load(Ordering::SeqCst) {
            return true;
        }
        self.sidecar.is_some() && self.fate.family.ending().is_some()
    }

    fn report(&self, status: ProcessEnd) {
        let (node, sidecar_of) = match &self.sidecar {
            Some(name) => (format!("{} ({name})", self.node), Some(self.node.clone())),
            None => (self.node.clone(), None),
        };
        let incarnation = self.incarnation;
        let pid = self.pid;
        let output = LastOutput::after_end(&self.log, self.epoch, &status, &self.outputs);
        let _ = self.exits.send(Exit {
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

//! The machine of a simulated node: its disk, its clock, and the process that runs on it.

use std::fmt;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use checker::nemesis::ProcessEnd;
use faultline_base::output_file;
use faultline_os::disk::FileCalls;
use lossyfs::DirectoryEntries;
use node::client::Request;
use node::limits::LowerLimits;
use node::raft::{Message, NodeId};
use node::server::Options;
use node::simulation::{Sent, SimulatedNode};
use rustix::process::Signal;
use tokio::sync::watch;

use super::clock::HostClock;
use super::disk::HostDisk;

/// The most inputs that wait for a paused process. Further ones are lost, as in any socket.
const INPUTS_MAX: usize = 8_192;
/// The time limit for a leadership transfer at shutdown.
const TRANSFER_MAX: Duration = Duration::from_millis(200);
/// The end of a process that has panicked.
const PANICKED: ProcessEnd = ProcessEnd::Exited(101);

/// The machine of a node.
#[derive(Debug)]
pub(super) struct Host {
    pub(super) disk: HostDisk,
    pub(super) clock: HostClock,
    pub(super) process: Option<HostProcess>,
}

/// Options and files of a new process.
pub(super) struct HostStart<'a> {
    pub(super) options: (&'a Options, &'a LowerLimits),
    pub(super) trace: Box<dyn Write + Send>,
    /// The faults that may disturb its file operations.
    pub(super) calls: Option<Arc<FileCalls>>,
    pub(super) log: PathBuf,
}

/// What a process receives.
#[derive(Debug)]
pub(super) enum HostInput {
    Message(NodeId, Message),
    Request(u64, Request),
}

/// A process that runs a node.
pub(super) struct HostProcess {
    pub(super) pid: u32,
    node: SimulatedNode,
    inputs: Vec<HostInput>,
    /// Messages and responses that wait for a slow disk operation.
    held: Option<Sent>,
    /// Where it says why it ended.
    log: PathBuf,
    /// When the next tick is due.
    next_tick: Duration,
    pub(super) is_stopped: bool,
    /// When it ends at the latest, once it was asked to.
    shutdown_deadline: Option<Duration>,
    /// Publishes its exit status when it ends.
    status: watch::Sender<Option<ProcessEnd>>,
}

impl fmt::Debug for HostProcess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HostProcess").field("pid", &self.pid).finish_non_exhaustive()
    }
}

impl Host {
    pub(super) fn new(rule: DirectoryEntries) -> Self {
        Self { disk: HostDisk::new(rule), clock: HostClock::default(), process: None }
    }

    /// Starts a node from its disk. Returns the receiver of its exit status. The process may have
    /// ended already.
    pub(super) fn start(
        &mut self,
        pid: u32,
        start: HostStart<'_>,
        now: Duration,
    ) -> watch::Receiver<Option<ProcessEnd>> {
        let HostStart { options, trace, calls, log } = start;
        self.clock.set(now);
        let directory = self.disk.directory(calls, now);
        let clock = &self.clock.shown;
        let started = catch_unwind(AssertUnwindSafe(|| {
            SimulatedNode::start_with(options, directory, clock, trace)
        }));
        let status = watch::Sender::new(None);
        let ended = status.subscribe();
        match started {
            Ok(Ok(node)) => {
                self.process = Some(HostProcess {
                    pid,
                    node,
                    inputs: Vec::new(),
                    held: None,
                    log,
                    next_tick: now,
                    is_stopped: false,
                    shutdown_deadline: None,
                    status,
                });
            }
            Ok(Err(error)) => {
                log_exit_reason(&log, &error.to_string());
                status.send_replace(Some(ProcessEnd::COULD_NOT_GO_ON));
            }
            Err(_) => drop(status.send_replace(Some(PANICKED))),
        }
        ended
    }

    /// Delivers an input to the process, if there is one.
    pub(super) fn deliver(&mut self, input: HostInput) {
        if let Some(process) = &mut self.process
            && process.inputs.len() < INPUTS_MAX
        {
            process.inputs.push(input);
        }
    }

    /// Lets the process work on what has come, and returns what it sends.
    pub(super) fn work(&mut self, now: Duration) -> Sent {
        let Some(process) = self.process.as_mut().filter(|process| process.is_due(now)) else {
            return Sent::default();
        };
        if self.disk.is_busy(now) {
            return Sent::default();
        }
        if let Some(sent) = process.held.take() {
            return sent;
        }
        self.clock.set(now);

        // A failed assertion ends only the node, and not the simulation.
        let worked = catch_unwind(AssertUnwindSafe(|| process.work(now)));
        let is_over = process
            .shutdown_deadline
            .is_some_and(|at| now >= at || !process.node.is_transferring());
        match worked {
            Ok(Ok(sent)) if !is_over => {
                // If the work began a slow disk operation, its output must wait for that.
                if !self.disk.is_busy(now) {
                    return sent;
                }
                process.held = Some(sent);
                Sent::default()
            }
            Ok(Ok(mut sent)) => {
                let process = self.process.take().expect("it has just worked");
                if let Ok(last) = process.node.shut_down() {
                    sent.messages.extend(last.messages);
                    sent.answers.extend(last.answers);
                }
                process.status.send_replace(Some(ProcessEnd::Exited(0)));
                sent
            }
            Ok(Err(error)) => {
                log_exit_reason(&process.log, &error.to_string());
                self.end(ProcessEnd::COULD_NOT_GO_ON)
            }
            Err(_) => self.end(PANICKED),
        }
    }

    /// Sends a signal to the process.
    pub(super) fn signal(&mut self, signal: Signal, now: Duration) {
        let Some(process) = &mut self.process else { return };
        match signal {
            Signal::KILL => drop(self.end(ProcessEnd::KILLED)),
            Signal::STOP => process.is_stopped = true,
            Signal::CONT => process.is_stopped = false,
            // Any other signal begins an orderly shutdown, once.
            _ if process.shutdown_deadline.is_none() => {
                process.node.begin_shut_down();
                process.shutdown_deadline = Some(now + TRANSFER_MAX);
                process.next_tick = now;
            }
            _ => {}
        }
    }

    /// Ends the process. Nothing more is sent.
    fn end(&mut self, status: ProcessEnd) -> Sent {
        if let Some(process) = self.process.take() {
            process.status.send_replace(Some(status));
        }
        Sent::default()
    }
}

impl HostProcess {
    fn is_due(&self, now: Duration) -> bool {
        let has_work = self.next_tick <= now || !self.inputs.is_empty() || self.held.is_some();
        has_work && !self.is_stopped
    }

    fn work(&mut self, now: Duration) -> Result<Sent, node::server::Error> {
        for input in self.inputs.drain(..) {
            match input {
                HostInput::Message(from, message) => self.node.receive(from, message),
                HostInput::Request(call, request) => self.node.request(call, request),
            }
        }
        let sent = self.node.carry_out()?;
        self.next_tick = now + self.node.until_tick();
        Ok(sent)
    }
}

/// Writes to the log of a process why it ends.
fn log_exit_reason(log: &Path, why: &str) {
    // Without it, only the explanation is missing.
    let _ = output_file::write_text(log, &format!("{why}\n"));
}

//! The thread that responds to the held calls of one process and of everything that it starts.

use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use faultline_spec::workload::{Disturbance, FileOperation};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use seccomp::{Call, Group, Listener, Notification, Reply};

use super::returning::Returning;
use super::write::Write;
use super::{Breakpoint, FileCalls, errno, handover, process, sync};

/// How often delayed calls are looked at.
const PAUSE: Duration = Duration::from_millis(5);

/// Starts the thread. It ends with the last process that has the filter.
pub(super) fn start(
    socket: UnixStream,
    input: Option<Arc<OwnedFd>>,
    calls: Arc<FileCalls>,
    had_error: Option<Arc<AtomicBool>>,
) -> io::Result<()> {
    std::thread::Builder::new().name("file-calls".into()).spawn(move || {
        // An error leaves the program without responses: it sees that its calls fail, and the log
        // of the node says so.
        let Ok(Some(descriptor)) = handover::take_over(&socket) else { return };
        let Ok(listener) = Listener::new(descriptor) else { return };
        let has_failed = input.is_some_and(|input| handover::hand_over(&socket, &input).is_err());
        if has_failed {
            return;
        }
        let mut supervisor = Supervisor {
            listener: Arc::new(listener),
            calls,
            had_error,
            waiting: Vec::new(),
            stopped: Vec::new(),
            returning: Vec::new(),
        };
        let _ = supervisor.run();
    })?;
    Ok(())
}

struct Supervisor {
    listener: Arc<Listener>,
    calls: Arc<FileCalls>,
    /// Only for a test command: whether a fault has made one of its calls fail.
    had_error: Option<Arc<AtomicBool>>,
    waiting: Vec<Waiting>,
    /// The calls at breakpoints.
    stopped: Vec<(Notification, Vec<Weak<Breakpoint>>)>,
    returning: Vec<Returning>,
}

/// A call that gets its response later.
struct Waiting {
    held: Notification,
    /// The fault that delays it.
    fault: String,
    /// When it is executed. None if the end of the fault decides.
    due: Option<Instant>,
}

impl Supervisor {
    fn run(&mut self) -> io::Result<()> {
        loop {
            if !self.waiting.is_empty() {
                self.respond_to_due()?;
            }
            self.resume_released()?;
            self.returning.retain(Returning::poll);

            // Without open calls, only a new one needs attention, so the poll has no timeout.
            let pause = Timespec { tv_sec: 0, tv_nsec: PAUSE.subsec_nanos().into() };
            let open = self.waiting.len() + self.stopped.len() + self.returning.len();
            let pause = if open > 0 { Some(&pause) } else { None };
            let mut polled = [PollFd::new(&*self.listener, PollFlags::IN)];
            match poll(&mut polled, pause) {
                Ok(_) | Err(Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
            // `ERR` is not the end: it means that a signal came while the kernel waited for a lock.
            let events = polled[0].revents();
            if events.contains(PollFlags::IN) {
                if let Some(held) = self.listener.receive()? {
                    let hit = self.breakpoints_at(&held);
                    self.pass_breakpoints(held, hit)?;
                }
            } else if events.contains(PollFlags::HUP) {
                return Ok(()); // No process is left that could make a call.
            }
        }
    }

    /// Counts a call, and returns the breakpoints that it hits.
    fn breakpoints_at(&self, held: &Notification) -> Vec<Weak<Breakpoint>> {
        let hit = Call::all(held.number).filter_map(|call| {
            let operation = operation(call.group).filter(|it| self.calls.watch().concerns(*it))?;
            let file = self.calls.within(&process::path(held, call)?)?;
            Some(self.calls.watch().note(operation, &file))
        });
        hit.flatten().collect()
    }

    /// Handles the calls whose breakpoints are gone. A fault that began meanwhile affects them.
    fn resume_released(&mut self) -> io::Result<()> {
        for (held, breakpoints) in std::mem::take(&mut self.stopped) {
            self.pass_breakpoints(held, breakpoints)?;
        }
        Ok(())
    }

    /// Handles a call, unless a breakpoint holds it.
    fn pass_breakpoints(
        &mut self,
        held: Notification,
        hit: Vec<Weak<Breakpoint>>,
    ) -> io::Result<()> {
        // A breakpoint that was dropped holds nothing, and one that awaits the return holds later.
        let may_execute =
            hit.iter().filter_map(Weak::upgrade).all(|it| it.awaits_return.load(Ordering::SeqCst));
        if may_execute {
            self.returning.extend(Returning::stop(held.thread, hit));
            self.handle(held)
        } else if process::is_to_stop(held.thread) {
            // The thread cannot stop while it waits here. Afterwards it makes the call again.
            self.reply(&held, Reply::Repeat)
        } else {
            self.stopped.push((held, hit));
            Ok(())
        }
    }

    /// Refuses a call, disturbs it as a fault demands, or executes it.
    fn handle(&mut self, held: Notification) -> io::Result<()> {
        self.calls.rules().last_calls.remove(&held.thread);
        let refusal = self.calls.refuse(&held).or_else(|| self.calls.handle_no_wait(&held));
        if let Some(refusal) = refusal {
            return self.reply(&held, refusal);
        }

        let disturbed = Call::all(held.number).find_map(|call| {
            let (disturbance, fault) = self.decide(&held, call)?;
            Some((call, disturbance, fault))
        });
        let Some((call, disturbance, fault)) = disturbed else { return self.execute(&held) };

        if let (Some(had_error), Disturbance::Fail(_)) = (&self.had_error, &disturbance) {
            had_error.store(true, Ordering::SeqCst);
        }
        let loses = self.calls.rules().is_losing(&fault);
        let due = match disturbance {
            Disturbance::Fail(error) if loses => {
                return self.reply(&held, self.calls.fail_losing(&held, call, &fault, error));
            }
            Disturbance::Fail(error) => {
                return self.reply(&held, Reply::Fail(errno(error).raw_os_error()));
            }
            Disturbance::Shorten => return self.shorten(&held, &fault),
            Disturbance::Delay(delay) => Some(Instant::now() + delay),
            Disturbance::Stall => None,
        };
        self.waiting.push(Waiting { held, fault, due });
        Ok(())
    }

    /// Returns how a call is disturbed, and the id of the fault that does it.
    fn decide(&self, held: &Notification, call: Call) -> Option<(Disturbance, String)> {
        let operation = operation(call.group)?;
        if !self.calls.rules().concerns(operation) || !process::is_waited_for(held) {
            return None;
        }
        if self.syncs_data(held, call) {
            let can_fail = held.number != seccomp::SYNC; // `sync` returns no error.
            return self.calls.rules().decide_sync_of_all(can_fail);
        }

        let file = self.calls.within(&process::path(held, call)?)?;
        let reaches_disk = self.calls.has_fuse_disk() && held.number != seccomp::SYNC_FILE_RANGE;
        let mut rules = self.calls.rules();
        rules.last_calls.insert(held.thread, held.number);
        rules.decide_among(operation, &file, |fault| {
            let is_left_to_disk = reaches_disk && fault.needs_no_seccomp();
            !is_left_to_disk
        })
    }

    /// Writes the first half of a write. What cannot be shortened is written as a whole.
    fn shorten(&self, held: &Notification, fault: &str) -> io::Result<()> {
        let written = Write::of(held).and_then(Write::first_half).and_then(|half| {
            self.calls.follow(held, Some(&half));
            half.execute(held).ok()
        });
        let Some(bytes) = written else {
            self.calls.rules().note_whole_write(fault);
            return self.execute(held);
        };
        self.reply(held, Reply::Return(bytes))
    }

    /// Whether a call makes all files of the data directory durable.
    fn syncs_data(&self, held: &Notification, call: Call) -> bool {
        let is_within = |path: PathBuf| self.calls.within(&path).is_some();
        if call.group != Group::SyncAll {
            return false;
        }
        held.number == seccomp::SYNC || process::path(held, call).is_some_and(is_within)
    }

    /// Executes a call as always.
    fn execute(&self, held: &Notification) -> io::Result<()> {
        self.calls.follow(held, None);
        self.calls.follow_open(held);
        let syncs_data = Call::all(held.number).any(|call| self.syncs_data(held, call));
        match self.calls.lossy_disk() {
            Some(disk) if syncs_data => sync::sync_disk(&self.listener, *held, disk),
            _ => self.reply(held, Reply::Continue),
        }
    }

    /// Responds to delayed calls whose time has come, or whose fault has ended.
    fn respond_to_due(&mut self) -> io::Result<()> {
        let now = Instant::now();
        for waiting in std::mem::take(&mut self.waiting) {
            let is_due = waiting.due.is_some_and(|due| due <= now);
            if is_due || !self.calls.rules().is_active(&waiting.fault) {
                self.execute(&waiting.held)?;
            } else if process::is_to_stop(waiting.held.thread) {
                // It could not stop while it waits here. Afterwards it makes the call again.
                self.reply(&waiting.held, Reply::Repeat)?;
            } else {
                self.waiting.push(waiting);
            }
        }
        Ok(())
    }

    /// Responds to a call. One that is gone needs no response.
    fn reply(&self, held: &Notification, reply: Reply) -> io::Result<()> {
        self.listener.reply(held.id, reply).map(drop)
    }
}

fn operation(group: Group) -> Option<FileOperation> {
    match group {
        Group::Fsync | Group::SyncAll => Some(FileOperation::Fsync),
        Group::Write | Group::Allocate => Some(FileOperation::Write),
        Group::Read => Some(FileOperation::Read),
        Group::Open => Some(FileOperation::Open),
        Group::Rename => Some(FileOperation::Rename),
        Group::RenameFrom | Group::Link | Group::Remove | Group::Asynchronous | Group::NoWait => {
            None
        }
    }
}

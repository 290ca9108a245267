//! The thread that traces the processes whose clocks can be changed.
//!
//! It patches each new process and program before its first instruction, passes signals on, and
//! converts the times of system calls (`times.rs`). A command to a thread fails only if that was
//! killed, and then its end is reported next.

mod skew;
mod timers;
mod times;

use std::collections::BTreeMap;
use std::io;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use faultline_base::proc;
use rustix::process::Pid;

use self::skew::Skews;
use self::timers::Timers;
use self::times::Times;
use crate::control::Clock;
use crate::patch::Patch;
use crate::ptrace::{self, Command, Stop, command};
use crate::shift::{Measured, Shift};
use crate::tracee::{LOOK, STOP_MAX, Tracee, ended, forbidden};

/// How often to try again if a thread is just entering a function that is to be replaced.
const ATTEMPTS: u32 = 100;
const PAUSE: Duration = Duration::from_micros(100);
/// How often a measurement reads the clock.
const READINGS: i64 = 3;
/// How long to wait before a thread that does not stop gets a signal.
const INTERRUPT_MAX: Duration = Duration::from_millis(20);

/// Something to do on the tracer's thread.
pub(crate) type Job = Box<dyn FnOnce(&mut Tracer) + Send>;
/// A callback for anything that cannot follow the clocks.
type Unsupported = dyn Fn(&str) + Send;

/// The state of the tracing thread.
pub(crate) struct Tracer {
    /// By process ID.
    processes: BTreeMap<u32, Process>,
    /// By thread ID.
    threads: BTreeMap<i32, Thread>,
    /// The slots of threads that have ended.
    free_slots: Vec<u64>,
    /// The process whose threads are to stay stopped.
    holding: Option<u32>,
    skews: Skews,
    timers: Timers,
    /// How often the code of each control page was asked for each clock.
    asked: BTreeMap<u64, [u64; 2]>,
    unsupported: Box<Unsupported>,
}

#[derive(Default)]
struct Process {
    patch: Option<Patch>,
    /// Whether it has just been forked or executed a program. Then it has a single thread.
    is_new: bool,
    has_filter: bool,
}

struct Thread {
    id: Pid,
    process: u32,
    /// Where its converted deadlines go. Forks share that memory, so no two threads have the same.
    slot: u64,
    /// Whether it is stopped until [`Tracer::while_stopped`] releases it.
    is_held: bool,
    times: Times,
}

impl Tracer {
    pub(crate) fn new(unsupported: Box<Unsupported>) -> Self {
        let (processes, threads, free_slots, holding, skews, timers, asked) = Default::default();
        Self { processes, threads, free_slots, holding, skews, timers, asked, unsupported }
    }

    /// Runs until no process is left and no job can come.
    pub(crate) fn run(mut self, jobs: &Receiver<Job>) {
        loop {
            jobs.try_iter().for_each(|job| job(&mut self));
            match ptrace::next_stop(None, true) {
                Ok(Some((thread, stop))) => self.handle(thread, stop),
                Err(error) if error.raw_os_error() == Some(libc::ECHILD) => {
                    self.forget(|_| true);
                    let Ok(job) = jobs.recv() else { return };
                    job(&mut self);
                }
                Ok(None) | Err(_) => {}
            }
        }
    }

    /// Makes a process see the clocks. Retries while a thread is in the code to be replaced.
    pub(crate) fn add(&mut self, pid: u32) -> io::Result<()> {
        let mut attempts = 1;
        while !self.is_patched(pid) {
            match self.while_stopped(pid, |_, _| Ok(())) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock && attempts < ATTEMPTS => {
                    attempts += 1;
                    let retry = Instant::now() + PAUSE;
                    while self.handle_next() || Instant::now() < retry {}
                }
                result => return result.inspect_err(|error| self.report(error)),
            }
        }
        Ok(())
    }

    pub(crate) fn processes(&self) -> Vec<u32> {
        let patched = self.processes.iter().filter(|(_, process)| process.patch.is_some());
        patched.map(|(pid, _)| *pid).collect()
    }

    /// Returns how often the processes have used a clock.
    pub(crate) fn calls(&mut self, clock: Clock) -> u64 {
        for pid in self.processes() {
            self.save_call_counts(pid);
        }
        let asked: u64 = self.asked.values().map(|asked| asked[clock as usize]).sum();
        asked.saturating_add_signed(self.skews[clock].calls)
    }

    /// Reports what the processes use that cannot follow a skewed clock.
    pub(crate) fn inspect(&self) {
        let is_skewed = |clock| self.shift(clock) != Shift::default();
        let any = |test: fn(u32) -> bool| self.processes.keys().copied().any(test);
        if Clock::BOTH.into_iter().any(is_skewed) && any(timers::has_ring) {
            (self.unsupported)("absolute timeouts of io_uring on a skewed clock");
        }
        if is_skewed(Clock::Wall) && any(timers::awaits_jump) {
            (self.unsupported)("TFD_TIMER_CANCEL_ON_SET on a skewed clock");
        }
    }

    pub(crate) fn shift(&self, clock: Clock) -> Shift {
        self.skews[clock].shift
    }

    /// Changes a clock in all processes, and makes pending waits and timers follow.
    pub(crate) fn set_shift(&mut self, clock: Clock, shift: Shift, heals: bool) {
        let lead = self.skews[clock].change(shift, clock.now(), heals);
        for patch in self.processes.values().filter_map(|process| process.patch.as_ref()) {
            // It fails for a process that has just ended or executed another program.
            let _ = patch.page.set_shift(clock, shift);
        }
        for thread in self.threads.values_mut() {
            if thread.times.clock_changed(clock, lead) {
                // The call begins again, and its deadline is converted anew.
                let _ = command(thread.id, Command::Interrupt);
            }
        }
        self.timers.add_lead(clock, lead);
        self.timers.follow(&self.skews, &self.unsupported);
    }

    pub(crate) fn measure(&mut self, pid: u32, clock: Clock) -> io::Result<Measured> {
        self.processes.get(&pid).ok_or_else(ended)?;
        // On a busy host, a single reading can be too inexact to show a small jump.
        let readings = self.while_stopped(pid, |patch, tracee| {
            (0..READINGS).map(|_| patch.measure(tracee, clock)).collect::<io::Result<Vec<_>>>()
        })?;
        // The control page has counted our readings, which are not calls of the process.
        self.skews[clock].calls -= READINGS;
        readings.into_iter().min_by_key(|measured| measured.error_ns).ok_or_else(ended)
    }

    /// Handles a stop if there is one, and else sleeps for a moment. Returns whether there was one.
    fn handle_next(&mut self) -> bool {
        let next = ptrace::next_stop(None, false).ok().flatten();
        match next {
            Some((thread, stop)) => self.handle(thread, stop),
            None => std::thread::sleep(LOOK),
        }
        next.is_some_and(|(_, stop)| stop != Stop::Ended)
    }

    /// Handles the stop of a thread, and resumes the thread unless it is to be held.
    fn handle(&mut self, id: Pid, stop: Stop) {
        // It may be a call of our code, which reads the time by a system call.
        if stop == (Stop::Exit { by_filter: true }) {
            self.report(&forbidden());
        }
        if let Stop::Exit { .. } | Stop::Ended = stop {
            self.forget(|thread| thread.id == id);
            let _ = command(id, Command::Detach);
            return;
        }
        let Some(pid) = self.register(id) else {
            (self.unsupported)("clock skew in a thread that /proc does not show");
            let _ = command(id, Command::Continue(0));
            return;
        };

        let is_held = self.holding == Some(pid);
        let is_new = self.processes[&pid].is_new;
        let next = match stop {
            Stop::Interrupted { .. } if is_held => {
                self.thread(id).is_held = true;
                return;
            }
            Stop::Interrupted { .. } if is_new => return self.patch_new(pid, id),
            Stop::Interrupted { is_paused: true } => Command::Listen,
            Stop::Signal(signal) => Command::Continue(signal),
            Stop::Call if self.begin_call(id) => Command::Finish,
            Stop::Return => {
                self.end_call(id);
                Command::Continue(0)
            }
            Stop::Exec => {
                // The new program has one thread and a new vDSO, but keeps the filter.
                self.forget(|thread| thread.process == pid && thread.id != id);
                let thread = self.thread(id);
                thread.times = Times::default();
                thread.is_held = false;
                let process = self.process(pid);
                process.patch = None;
                process.is_new = true;
                Command::Continue(0)
            }
            _ => Command::Continue(0),
        };

        // Any stop cancels an interruption that is pending.
        if is_held || self.processes[&pid].is_new {
            let _ = command(id, Command::Interrupt);
        }
        let _ = command(id, next);
    }

    /// Makes a thread known. Returns its process.
    fn register(&mut self, id: Pid) -> Option<u32> {
        if let Some(thread) = self.threads.get(&id.as_raw_pid()) {
            return Some(thread.process);
        }
        let process = ptrace::status(id)?.tgid as u32;
        let slot = self.free_slots.pop().unwrap_or(self.threads.len() as u64);
        let thread = Thread { id, process, slot, is_held: false, times: Times::default() };
        self.threads.insert(id.as_raw_pid(), thread);
        let is_new = self.holding != Some(process);
        self.processes.entry(process).or_insert(Process { is_new, ..Process::default() });
        Some(process)
    }

    /// Forgets threads that end, and the processes that have no others.
    fn forget(&mut self, ends: impl Fn(&Thread) -> bool) {
        let ended: Vec<_> = self.threads.extract_if(.., |_, thread| ends(thread)).collect();
        for (_, Thread { process, slot, .. }) in ended {
            self.free_slots.push(slot);
            if self.threads_of(process).next().is_none() {
                self.save_call_counts(process);
                self.processes.remove(&process);
                self.timers.forget(process);
            }
        }
    }

    /// Notes how often a process has asked, while its memory can be read.
    fn save_call_counts(&mut self, pid: u32) {
        let patch = self.processes.get(&pid).and_then(|process| process.patch.as_ref());
        self.asked.extend(patch.and_then(|patch| patch.page.calls().ok()));
    }

    fn patch_new(&mut self, pid: u32, id: Pid) {
        let _ = command(id, Command::SetOptions);
        if let Err(error) = Tracee::of(vec![id]).and_then(|tracee| self.patch(pid, &tracee)) {
            self.report(&error);
        }
        release(id);
    }

    /// Reports why a process does not see the clocks, unless it has ended.
    fn report(&self, error: &io::Error) {
        if !has_ended(error) {
            (self.unsupported)(&format!("clock skew in a process of the node: {error}"));
        }
    }

    /// Makes a stopped process see the clocks.
    fn patch(&mut self, pid: u32, tracee: &Tracee) -> io::Result<()> {
        let process = self.processes.get_mut(&pid).ok_or_else(ended)?;
        let is_new = std::mem::take(&mut process.is_new);
        let patch = Patch::apply(tracee)?;
        for clock in Clock::BOTH {
            patch.page.set_shift(clock, self.skews[clock].shift)?;
        }
        // A fork inherits both the patch and the filter.
        let has_filter = process.has_filter || (is_new && patch.is_inherited);
        if !has_filter {
            match patch.install_filter(tracee) {
                Ok(()) => {
                    tracee.threads.iter().for_each(|thread| times::repeat_wait(*thread));
                    self.timers.find(pid);
                    self.timers.follow(&self.skews, &self.unsupported);
                }
                Err(error) if has_ended(&error) => return Err(error),
                Err(error) => {
                    (self.unsupported)(&format!("absolute deadlines on a skewed clock: {error}"));
                }
            }
        }
        process.patch = Some(patch);
        process.has_filter = true;
        Ok(())
    }

    /// Stops and patches a process, and calls a function meanwhile. Other processes go on.
    fn while_stopped<T>(
        &mut self,
        pid: u32,
        call: impl FnOnce(&Patch, &Tracee) -> io::Result<T>,
    ) -> io::Result<T> {
        self.holding = Some(pid);
        let result = self.hold(pid).and_then(|tracee| {
            if !self.is_patched(pid) {
                self.patch(pid, &tracee)?;
            }
            call(self.processes[&pid].patch.as_ref().ok_or_else(ended)?, &tracee)
        });
        self.holding = None;
        for thread in self.threads.values_mut().filter(|thread| thread.is_held) {
            thread.is_held = false;
            release(thread.id);
        }
        result
    }

    /// Stops all threads of a process. Nudges those that are slow to stop, and fails after
    /// [`STOP_MAX`].
    fn hold(&mut self, pid: u32) -> io::Result<Tracee> {
        self.threads_of(pid).for_each(|thread| drop(command(thread.id, Command::Interrupt)));
        let begin = Instant::now();
        let mut is_nudged = false;
        // A thread that is not stopped yet may start others.
        while self.threads_of(pid).any(|thread| !thread.is_held) || self.seize(pid)? {
            if self.handle_next() && begin.elapsed() < STOP_MAX {
                continue;
            }
            let late = self.threads_of(pid).filter(|thread| !thread.is_held);
            let late: Vec<_> = late.map(|thread| thread.id).collect();
            if let Some(id) = late.first().filter(|_| begin.elapsed() > STOP_MAX) {
                let message = format!("thread {id} does not stop");
                return Err(io::Error::new(io::ErrorKind::TimedOut, message));
            }
            if !is_nudged && begin.elapsed() > INTERRUPT_MAX {
                is_nudged = true;
                late.iter().for_each(|id| ptrace::nudge(pid, *id));
            }
            // The end of a child of this process may have been reaped unseen.
            self.forget(|thread| late.contains(&thread.id) && !is_traced(thread.id));
        }
        Tracee::of(self.threads_of(pid).map(|thread| thread.id).collect())
    }

    /// Interrupts the threads of a process that are not known yet. Returns whether there were any.
    fn seize(&mut self, pid: u32) -> io::Result<bool> {
        let mut found = false;
        for thread in proc::process(pid).and_then(|it| it.tasks().ok()).ok_or_else(ended)? {
            let id = Pid::from_raw(thread.map_err(|_| ended())?.tid);
            let Some(id) = id.filter(|id| !self.threads.contains_key(&id.as_raw_pid())) else {
                continue;
            };
            if !runs_program(id) {
                continue;
            }
            match command(id, Command::Seize) {
                Err(_) if is_traced(id) => {}
                Err(error) if error.raw_os_error() == Some(libc::ESRCH) => continue,
                seized => seized?,
            }
            found |= self.register(id).is_some();
            let _ = command(id, Command::Interrupt);
        }
        Ok(found)
    }

    fn is_patched(&self, pid: u32) -> bool {
        self.processes.get(&pid).is_some_and(|process| process.patch.is_some())
    }

    fn threads_of(&self, pid: u32) -> impl Iterator<Item = &Thread> {
        self.threads.values().filter(move |thread| thread.process == pid)
    }

    fn thread(&mut self, id: Pid) -> &mut Thread {
        self.threads.get_mut(&id.as_raw_pid()).expect("it is registered")
    }

    fn process(&mut self, pid: u32) -> &mut Process {
        self.processes.get_mut(&pid).expect("it has a thread")
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        // Only after a panic. Without a tracer, the calls of the filter fail with ENOSYS.
        if !self.processes.is_empty() {
            (self.unsupported)("timed waits after its tracer has failed");
        }
    }
}

/// Lets a thread go on that has been held. It stops once more, and so shows whether it is paused.
fn release(thread: Pid) {
    let _ = command(thread, Command::Interrupt);
    let _ = command(thread, Command::Continue(0));
}

/// Whether an error comes from the end of the process, which takes its memory with it.
fn has_ended(error: &io::Error) -> bool {
    use io::ErrorKind::{NotFound, UnexpectedEof, WriteZero};
    error.raw_os_error() == Some(libc::ESRCH)
        || matches!(error.kind(), NotFound | UnexpectedEof | WriteZero)
}

/// Whether a thread is neither ending nor a worker of io_uring, which never leaves the kernel.
fn runs_program(thread: Pid) -> bool {
    let stat = proc::stat(thread.as_raw_pid() as u32);
    stat.is_ok_and(|stat| stat.flags & (libc::PF_EXITING | libc::PF_IO_WORKER) as u32 == 0)
}

/// Whether the calling thread traces a thread.
fn is_traced(thread: Pid) -> bool {
    ptrace::status(thread).is_some_and(|it| it.tracerpid == rustix::thread::gettid().as_raw_pid())
}

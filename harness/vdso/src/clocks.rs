//! The clocks of a group of processes: taking them over, changing and reading them.

use std::io;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use rustix::process::Pid;

use crate::control::Clock;
use crate::ptrace;
use crate::shift::{Measured, Shift};
use crate::tracer::{Job, Tracer};

/// The pause between two attempts to wake the tracer, which misses one just before it blocks.
const WAKE_AGAIN: Duration = Duration::from_millis(1);

/// The clocks that some processes see, and all threads, children and programs that they start.
///
/// They stay as they were set when this is dropped.
#[derive(Debug)]
pub struct ProcessClocks {
    jobs: Sender<Job>,
    tracer: Pid,
    /// A copy of the shift of the wall clock.
    wall: Arc<Mutex<Shift>>,
}

impl ProcessClocks {
    /// Creates clocks that show the real time, and that no process sees yet. `unsupported` is
    /// notified of each use of a clock that cannot follow a change.
    pub fn new(unsupported: impl Fn(&str) + Send + 'static) -> io::Result<Self> {
        let (jobs, queue) = channel();
        let (send_tracer_id, tracer_id) = channel();
        std::thread::Builder::new().name("tracer".into()).spawn(move || {
            let _ = send_tracer_id.send(ptrace::accept_wakes());
            Tracer::new(Box::new(unsupported)).run(&queue);
        })?;
        Ok(Self { jobs, wall: Arc::default(), tracer: tracer_id.recv().map_err(io::Error::other)? })
    }

    /// Creates clocks for one process.
    pub fn take_over(pid: u32) -> io::Result<Self> {
        let clocks = Self::new(|_| {})?;
        clocks.add(pid).map(|()| clocks)
    }

    /// Makes a process that this user may trace see these clocks, unless it does already. It is
    /// stopped for a moment. A failure is also reported as unsupported.
    pub fn add(&self, pid: u32) -> io::Result<()> {
        self.run_job(move |tracer| tracer.add(pid))?
    }

    /// Returns the processes that see these clocks.
    pub fn processes(&self) -> io::Result<Vec<u32>> {
        self.run_job(|tracer| tracer.processes())
    }

    /// Returns how often the processes asked for the time of a clock, or gave a deadline on it.
    pub fn calls(&self, clock: Clock) -> io::Result<u64> {
        self.run_job(move |tracer| tracer.calls(clock))
    }

    /// Reports what the processes use that cannot follow a skewed clock.
    pub fn inspect(&self) -> io::Result<()> {
        self.run_job(|tracer| tracer.inspect())
    }

    /// Returns how far a clock is set off.
    pub fn shift(&self, clock: Clock) -> io::Result<Shift> {
        self.run_job(move |tracer| tracer.shift(clock))
    }

    /// Like [`Self::change`], to a shift that is known already.
    pub fn set_shift(&self, clock: Clock, shift: Shift) -> io::Result<()> {
        self.change(clock, move |_| shift)
    }

    /// Changes a clock. As on Linux, pending waits end when the changed clock shows their deadline.
    /// `change` is called at the last moment, so that a new rate makes no step.
    pub fn change(
        &self,
        clock: Clock,
        change: impl FnOnce(Shift) -> Shift + Send + 'static,
    ) -> io::Result<()> {
        let heals = false;
        self.apply(clock, change, heals)
    }

    /// Changes a clock to end a fault. Unlike on Linux, setting it back prolongs no pending wait.
    pub fn heal(
        &self,
        clock: Clock,
        change: impl FnOnce(Shift) -> Shift + Send + 'static,
    ) -> io::Result<()> {
        let heals = true;
        self.apply(clock, change, heals)
    }

    /// Returns a function that returns how many nanoseconds the wall clock is ahead. It does not
    /// wait for the tracer, which may itself be waiting for the caller's disk.
    pub fn wall_offset(&self) -> impl Fn() -> i64 + Send + use<> {
        let wall = self.wall.clone();
        move || wall.lock().unwrap_or_else(PoisonError::into_inner).at(Clock::Wall.now())
    }

    fn apply(
        &self,
        clock: Clock,
        change: impl FnOnce(Shift) -> Shift + Send + 'static,
        heals: bool,
    ) -> io::Result<()> {
        let wall = self.wall.clone();
        self.run_job(move |tracer| {
            let shift = change(tracer.shift(clock));
            if clock == Clock::Wall {
                *wall.lock().unwrap_or_else(PoisonError::into_inner) = shift;
            }
            tracer.set_shift(clock, shift, heals);
        })
    }

    /// Lets a process itself ask for the time, between two readings of the real clock. Stops it
    /// for a moment. It does not count as a call of the process.
    pub fn measure(&self, pid: u32, clock: Clock) -> io::Result<Measured> {
        self.run_job(move |tracer| tracer.measure(pid, clock))?
    }

    /// Runs a job on the tracer's thread, the only one that the kernel lets control the processes.
    fn run_job<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut Tracer) -> T + Send + 'static,
    ) -> io::Result<T> {
        let failed = || io::Error::other("the tracer has failed");
        let (reply, response) = channel();
        self.jobs
            .send(Box::new(move |tracer| drop(reply.send(job(tracer)))))
            .map_err(|_| failed())?;
        loop {
            ptrace::wake(self.tracer);
            match response.recv_timeout(WAKE_AGAIN) {
                Err(RecvTimeoutError::Timeout) => {}
                response => return response.map_err(|_| failed()),
            }
        }
    }
}

//! Probes for signals, limits, clocks and `/proc`.

use std::io::{self, BufRead, BufReader};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use faultline_base::child::wait_within;
use faultline_os::ledger::ProcessIdentity;
use faultline_os::processes::{OURSELVES, kernel, namespace};
use faultline_spec::capability::Capability;
use rustix::process::{Pid, Signal, geteuid, kill_process};
use rustix::thread::CapabilitySet;
use vdso::{Clock, Measured, ProcessClocks};

const POLLS: u32 = 5_000;
const POLL: Duration = Duration::from_millis(1);
/// A limit of open files that differs from any default.
const FILES: u64 = 61;
/// An hour, by which a clock is set forward to try it.
const CLOCK_JUMP_NS: i64 = 3_600_000_000_000;

/// Whether a capability works only on the processes of root itself, as in a default Docker
/// container. The probes cannot show that, because their processes do not change user.
pub(crate) fn excludes_other_users(capability: Capability) -> bool {
    let privilege = match capability {
        Capability::Clocks | Capability::FileCalls => CapabilitySet::SYS_PTRACE,
        Capability::Limits => CapabilitySet::SYS_RESOURCE,
        _ => return false,
    };
    geteuid().is_root() && !namespace::run_has(privilege)
}

/// A process of `faultline sleep`, killed when dropped.
pub(crate) struct Sleeper {
    process: Child,
    /// Its pid, or that of its guarded child.
    announced: u32,
}

impl Sleeper {
    fn start() -> Result<Self, String> {
        Self::with(&[])
    }

    fn with(flags: &[&str]) -> Result<Self, String> {
        let mut command = Command::new(OURSELVES);
        command.arg("sleep").args(flags);
        Self::of(command)
    }

    /// Starts the process, and waits until it runs.
    pub(crate) fn of(mut command: Command) -> Result<Self, String> {
        let failed = |why: String| format!("cannot start {OURSELVES} as a test process: {why}");
        let process = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn();
        let process = process.map_err(|error| failed(error.to_string()))?;
        let mut sleeper = Self { process, announced: 0 };
        let mut line = String::new();
        let stdout = sleeper.process.stdout.take().expect("the output is piped");
        BufReader::new(stdout).read_line(&mut line).map_err(description)?;
        sleeper.announced = line.trim().parse().map_err(|_| failed("it exited".into()))?;
        Ok(sleeper)
    }

    pub(crate) fn pid(&self) -> u32 {
        self.process.id()
    }

    fn signal(&self, signal: Signal) -> Result<(), String> {
        kill_process(Pid::from_child(&self.process), signal).map_err(|error| error.to_string())
    }

    /// Whether the kernel soon shows the process in such a state.
    fn is_seen(&self, wanted: fn(char) -> bool) -> bool {
        wait_for(|| kernel::state(self.pid()).is_some_and(wanted))
    }
}

impl Drop for Sleeper {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Polls a condition for a few seconds. Returns whether it came to hold.
fn wait_for(mut holds: impl FnMut() -> bool) -> bool {
    for _ in 0..POLLS {
        if holds() {
            return true;
        }
        std::thread::sleep(POLL);
    }
    false
}

fn description(error: io::Error) -> String {
    error.to_string()
}

/// Checks that SIGTERM and SIGKILL end a process, and that its wait status names the signal.
pub(super) fn signals() -> Result<String, String> {
    for signal in [Signal::TERM, Signal::KILL] {
        let mut sleeper = Sleeper::start()?;
        sleeper.signal(signal)?;
        let status = wait_within(&mut sleeper.process, POLL * POLLS).map_err(description)?;
        if status.is_none() {
            return Err(format!("a process survived signal {}", signal.as_raw()));
        }
        if status.and_then(|status| status.signal()) != Some(signal.as_raw()) {
            return Err(format!("signal {} ended a process with {status:?}", signal.as_raw()));
        }
    }
    Ok("processes ended by SIGTERM and SIGKILL, as their wait status says".into())
}

/// Checks that SIGSTOP stops and SIGCONT continues a process.
pub(super) fn stop() -> Result<String, String> {
    let sleeper = Sleeper::start()?;
    sleeper.signal(Signal::STOP)?;
    if !sleeper.is_seen(|state| state == 'T') {
        return Err("after SIGSTOP the kernel does not show the process as stopped".into());
    }
    sleeper.signal(Signal::CONT)?;
    if !sleeper.is_seen(|state| state != 'T') {
        return Err("after SIGCONT the kernel still shows the process as stopped".into());
    }
    Ok("a process was stopped (state T) and continued".into())
}

/// Checks that a guarded process ends when its parent is killed.
pub(super) fn parent_death() -> Result<String, String> {
    let parent = Sleeper::with(&["--with-guarded-child"])?;
    let child = ProcessIdentity::of(parent.announced).map_err(description)?;
    drop(parent);
    if wait_for(|| !child.is_alive()) {
        return Ok("a process ended with its parent".into());
    }
    let _ = child.end();
    Err("a process outlived its parent despite PR_SET_PDEATHSIG".into())
}

/// Checks that `/proc` shows state, start time, CPU time, program and environment of a process.
pub(super) fn proc() -> Result<String, String> {
    let sleeper = Sleeper::start()?;
    let pid = sleeper.pid();
    ProcessIdentity::of(pid).map_err(|error| format!("/proc/{pid}/stat: {error}"))?;
    if kernel::cpu_time(pid).is_none() {
        return Err(format!("/proc/{pid}/stat does not report CPU time"));
    }
    let environment = procfs::process::Process::new(pid as i32).and_then(|it| it.environ());
    environment.map_err(|error| error.to_string())?;
    let ourselves = std::path::Path::new(OURSELVES);
    if !kernel::runs(std::process::id(), ourselves) {
        return Err("/proc/<pid>/exe does not name the executable".into());
    }
    Ok("/proc reports the state, start time, executable and environment of a process".into())
}

/// Checks that limits of a running process can be changed and restored.
pub(super) fn limits() -> Result<String, String> {
    let sleeper = Sleeper::start()?;
    let attempt = || {
        let before = kernel::open_files_limit(sleeper.pid())?;
        for wanted in [FILES, before] {
            kernel::limit_open_files(sleeper.pid(), wanted)?;
            let seen = kernel::open_files_limit(sleeper.pid())?;
            anyhow::ensure!(
                seen == wanted,
                "the limit was set to {wanted}, but the kernel reports {seen}"
            );
        }
        anyhow::Ok(format!("the limit of open files was changed from {before} to {FILES} and back"))
    };
    attempt().map_err(|error| format!("{error:#}"))
}

/// Checks that the clocks that a process sees can be changed and set right again.
pub(super) fn clocks() -> Result<String, String> {
    let sleeper = Sleeper::start()?;
    let attempt = || {
        let clocks = ProcessClocks::take_over(sleeper.pid())?;
        let mut seen = Vec::new();
        for clock in [Clock::Wall, Clock::Monotonic] {
            let right = clocks.shift(clock)?;
            for shift in [right.jumped(CLOCK_JUMP_NS), right] {
                clocks.set_shift(clock, shift)?;
                seen.push(clocks.measure(sleeper.pid(), clock)?);
            }
        }
        io::Result::Ok(seen)
    };
    let seen = attempt().map_err(description)?;

    // Each clock was measured twice: after the jump, and after it was set back.
    let shown =
        |measured: &Measured, wanted: i64| (measured.offset_ns - wanted).abs() <= measured.error_ns;
    let obeys = |pair: &[Measured]| shown(&pair[0], CLOCK_JUMP_NS) && shown(&pair[1], 0);
    if seen.chunks(2).all(obeys) {
        Ok("both clocks of a process were set forward by an hour and back".into())
    } else {
        Err(format!("the clocks of a process show unexpected values: {seen:?}"))
    }
}

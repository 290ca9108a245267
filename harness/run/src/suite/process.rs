//! The processes of one command.

use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use checker::nemesis::ProcessEnd;
use faultline_os::keeper::{Kept, Report};
use faultline_os::processes::Family;
use faultline_os::spawner::{Placement, Spawner};
use faultline_systems::Program;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionbio, read};
use rustix::process::Signal;

use super::output::Output;

/// The most reads of a pipe in a row. They empty the largest one.
const READS_MAX: usize = 16;
/// How often a wait looks at its condition.
const POLL: Timespec = Timespec { tv_sec: 0, tv_nsec: 20_000_000 };
/// How long killed processes may take to end.
const KILL_LIMIT: Duration = Duration::from_secs(5);

/// A command and its background processes, which run under a keeper process.
pub(super) struct Processes {
    kept: Kept,
    /// Standard output and standard error, as long as they are open. They do not block.
    pipes: Vec<OwnedFd>,
    pub(super) output: Output,
    /// The exit status of the command itself, once it has ended.
    status: Option<ExitStatus>,
    /// Whether all processes have ended.
    are_gone: bool,
    /// Whether a process has crashed that had no parent left to notice it.
    pub(super) has_crashed_orphan: bool,
}

impl Processes {
    pub(super) fn start(
        spawner: &Spawner,
        program: &Program,
        placement: Placement,
        family: &Family,
        before_program: impl FnOnce(u32),
    ) -> anyhow::Result<Self> {
        let (mut command, invocation) = program.kept_command();
        command.stdin(program.stdin()?);
        let (kept, stdout, stderr) =
            Kept::start(spawner, placement, command, &invocation, family, before_program)?;
        let pipes: Vec<OwnedFd> = vec![stdout.into(), stderr.into()];
        pipes.iter().try_for_each(|pipe| ioctl_fionbio(pipe, true))?;
        Ok(Self {
            kept,
            pipes,
            output: Output::default(),
            status: None,
            are_gone: false,
            has_crashed_orphan: false,
        })
    }

    pub(super) fn pid(&self) -> u32 {
        self.kept.pid()
    }

    /// Waits for the command itself. Kills it and returns None once `must_stop` holds.
    pub(super) fn wait(&mut self, must_stop: impl Fn() -> bool) -> Option<ExitStatus> {
        while self.status.is_none() {
            self.step();
            if self.status.is_none() && must_stop() {
                self.kill();
                return None;
            }
        }
        self.status
    }

    /// Waits briefly, and returns whether the command itself still runs.
    pub(super) fn is_running(&mut self) -> bool {
        self.step();
        self.status.is_none()
    }

    /// Waits for its background processes. Once `must_stop` holds, it kills them. Returns whether
    /// any were left then.
    pub(super) fn finish(&mut self, must_stop: impl Fn() -> bool) -> bool {
        while !self.are_gone && !must_stop() {
            self.step();
        }
        let has_leftovers = !self.are_gone && self.kept.has_processes();
        self.kill();
        has_leftovers
    }

    fn kill(&mut self) {
        let began = Instant::now();
        while !self.are_gone && began.elapsed() < KILL_LIMIT {
            self.kept.kill();
            self.step();
        }
    }

    /// Waits briefly for output or an exit. Output is read last, so it is complete after an exit.
    fn step(&mut self) {
        let all = [self.kept.as_fd()].into_iter().chain(self.pipes.iter().map(AsFd::as_fd));
        let mut polled: Vec<_> =
            all.map(|it| PollFd::from_borrowed_fd(it, PollFlags::IN)).collect();
        // The first descriptor is that of the keeper, which reports exits.
        if poll(&mut polled, Some(&POLL)).is_ok() && !polled[0].revents().is_empty() {
            match self.kept.next_report(None) {
                Report::Program(status) => self.status = Some(status),
                Report::Orphan(status) => {
                    self.has_crashed_orphan |= ProcessEnd::from(status).is_crash()
                }
                Report::Nothing => {}
                Report::Done => {
                    self.are_gone = true;
                    // The kernel kills a program whose keeper was killed.
                    self.status.get_or_insert_with(|| ExitStatus::from_raw(Signal::KILL.as_raw()));
                }
            }
        }
        self.pipes.retain(|pipe| drain(pipe, &mut self.output));
    }
}

/// Reads what a pipe has. Returns whether more may come.
fn drain(pipe: &OwnedFd, output: &mut Output) -> bool {
    let mut bytes = [0; 64 * 1024];
    for _ in 0..READS_MAX {
        match read(pipe, &mut bytes) {
            Ok(0) => return false,
            Ok(count) => output.push(&bytes[..count]),
            Err(error) => return matches!(error, Errno::AGAIN | Errno::INTR),
        }
    }
    true
}

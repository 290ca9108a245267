//! The timers that are set to an absolute time, and must follow when their clock changes.

use std::collections::BTreeMap;
use std::io;

use faultline_base::proc;
use procfs::process::{FDTarget, MMapPath};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};
use rustix::time::{Itimerspec, TimerfdTimerFlags, Timespec, timerfd_gettime, timerfd_settime};

use super::Unsupported;
use super::skew::{Deadline, Skews};
use crate::calls::ABSOLUTE;
use crate::control::{Clock, base, nanoseconds, timespec};

/// How far a timer that cannot be set again may be off without a report. Scheduling does as much.
const TOLERANCE_NS: u64 = 10_000_000;

/// The offset at which the submissions of an io_uring are mapped.
const SUBMISSIONS: u64 = 0x1000_0000;
const CANCEL_ON_SET: u32 = libc::TFD_TIMER_CANCEL_ON_SET as u32;

#[derive(Default)]
pub(super) struct Timers(BTreeMap<TimerId, Timer>);

/// A timerfd or a POSIX timer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TimerId {
    pub(super) process: u32,
    pub(super) is_file: bool,
    pub(super) number: i32,
}

#[derive(Clone, Copy)]
pub(super) struct Timer {
    pub(super) deadline: Deadline,
    /// The time to which it is set in the kernel.
    pub(super) real: i64,
    pub(super) flags: u32,
}

impl Timers {
    pub(super) fn insert(&mut self, id: TimerId, timer: Timer) {
        self.0.insert(id, timer);
    }

    pub(super) fn remove(&mut self, id: TimerId) {
        self.0.remove(&id);
    }

    pub(super) fn forget(&mut self, process: u32) {
        self.0.retain(|id, _| id.process != process);
    }

    /// Finds the timerfds that a process has set before it was traced.
    pub(super) fn find(&mut self, process: u32) {
        for id in timerfds(process) {
            if let Ok(description) = id.describe()
                && let Some(timer) = armed(&description)
            {
                self.0.insert(id, timer);
            }
        }
    }

    pub(super) fn add_lead(&mut self, clock: Clock, lead: i64) {
        for timer in self.0.values_mut().filter(|timer| timer.deadline.clock == clock) {
            timer.deadline.lead += lead;
        }
    }

    /// Sets the timers again whose real time has changed, and forgets those that have expired.
    pub(super) fn follow(&mut self, skews: &Skews, unsupported: &Unsupported) {
        self.0.retain(|id, timer| {
            let Deadline { clock, number, .. } = timer.deadline;
            let now = clock.now() + base(number);
            let real = skews.real(timer.deadline);
            if timer.real <= now {
                return false;
            }
            // Only a timerfd can be set from outside its process. Any other keeps its deadline.
            if real != timer.real && id.is_file && id.set(real, timer.flags).is_ok() {
                timer.real = real;
            }
            if real.max(now).abs_diff(timer.real.max(now)) > TOLERANCE_NS {
                let call = if id.is_file { "timerfd_settime" } else { "timer_settime" };
                unsupported(&format!("a change of the clock while a timer of {call} is pending"));
            }
            true
        });
    }
}

impl TimerId {
    /// Returns the number of the timer's clock. None if there is no such timer.
    pub(super) fn clock(self) -> io::Result<Option<i32>> {
        let key = if self.is_file { "clockid:" } else { "ClockID:" };
        Ok(field(&self.describe()?, key).and_then(|number| number.parse().ok()))
    }

    /// Returns what `/proc` says from the timer's first line on.
    fn describe(self) -> io::Result<String> {
        let Self { process, is_file, number } = self;
        if is_file {
            return match std::fs::read_to_string(format!("/proc/{process}/fdinfo/{number}")) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
                read => read,
            };
        }
        let timers = std::fs::read_to_string(format!("/proc/{process}/timers"))?;
        let first = format!("ID: {number}");
        Ok(timers.lines().skip_while(|line| *line != first).collect::<Vec<_>>().join("\n"))
    }

    /// Sets a timerfd to another real time, unless it has been closed.
    fn set(self, real: i64, flags: u32) -> Result<(), Errno> {
        let set = || {
            let process = Pid::from_raw(self.process as i32).ok_or(Errno::SRCH)?;
            let process = pidfd_open(process, PidfdFlags::empty())?;
            let file = pidfd_getfd(process, self.number, PidfdGetfdFlags::empty())?;
            let old = timerfd_gettime(&file)?;
            let [tv_sec, tv_nsec] = timespec(real);
            if old.it_value != Timespec::default() {
                let new = Itimerspec { it_value: Timespec { tv_sec, tv_nsec }, ..old };
                timerfd_settime(&file, TimerfdTimerFlags::from_bits_retain(flags), &new)?;
            }
            Ok(())
        };
        match set() {
            // The process has ended, or the descriptor is closed or no longer a timerfd.
            Err(Errno::SRCH | Errno::BADF | Errno::INVAL) => Ok(()),
            result => result,
        }
    }
}

/// Whether a process has an io_uring. Its absolute timeouts need no system call, so they can be
/// neither converted nor seen.
pub(super) fn has_ring(process: u32) -> bool {
    let ring = MMapPath::Path("anon_inode:[io_uring]".into());
    let mut maps = proc::maps(process).into_iter().flatten();
    maps.any(|map| map.pathname == ring && map.offset == SUBMISSIONS)
}

/// Whether a process has asked to be notified when the wall clock is set.
pub(super) fn awaits_jump(process: u32) -> bool {
    let mut flags = timerfds(process).filter_map(|id| flags(&id.describe().ok()?));
    flags.any(|flags| flags & CANCEL_ON_SET != 0)
}

fn timerfds(process: u32) -> impl Iterator<Item = TimerId> {
    let files = proc::process(process).and_then(|it| it.fd().ok()).into_iter().flatten().flatten();
    files
        .filter(|file| matches!(&file.target, FDTarget::AnonInode(kind) if kind == "[timerfd]"))
        .map(move |file| TimerId { process, is_file: true, number: file.fd })
}

fn flags(description: &str) -> Option<u32> {
    u32::from_str_radix(field(description, "settime flags:")?, 8).ok()
}

/// Reads the description of a timerfd. None unless it waits for an absolute time only once.
fn armed(description: &str) -> Option<Timer> {
    let time = |key| {
        let (seconds, rest) = field(description, key)?.trim_matches(['(', ')']).split_once(", ")?;
        nanoseconds([seconds.parse().ok()?, rest.parse().ok()?])
    };
    let flags = flags(description)?;
    let number = field(description, "clockid:")?.parse().ok()?;
    let clock = Clock::of(number)?;
    let left = time("it_value:")?;
    let real = left.checked_add(clock.now() + base(number))?;
    let deadline = Deadline { clock, number, time: real, lead: 0 };
    let is_absolute_one_shot = flags & ABSOLUTE != 0 && left > 0 && time("it_interval:")? == 0;
    is_absolute_one_shot.then_some(Timer { deadline, real, flags })
}

fn field<'a>(description: &'a str, key: &str) -> Option<&'a str> {
    description.lines().find_map(|line| line.strip_prefix(key)).map(str::trim)
}

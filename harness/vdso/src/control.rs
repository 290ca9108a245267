//! The control page: what the clocks of a process are to show, and how often it asked them.
//!
//! It resides in the memory of the other process, behind the code that reads it (`code.rs`). The
//! harness reaches it through `/proc/<pid>/mem`. Children of the process share the page.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use rustix::time::{ClockId, DynamicClockId, Timespec, clock_gettime, clock_gettime_dynamic};

use crate::shift::Shift;

/// One second in nanoseconds.
pub(crate) const SECOND: i64 = 1_000_000_000;

/// Offsets within the page: a number that distinguishes pages, and what is known of each clock.
const IDENTITY: u64 = 0;
pub(crate) const WALL: u64 = 64;
pub(crate) const MONOTONIC: u64 = 192;
/// For each clock number, how far that clock is ahead of the one whose settings it follows.
pub(crate) const BASES: u64 = 512;
/// Results of calls that the harness makes.
pub(crate) const RESULT: u64 = 1024;
/// The seccomp filter, while it is installed.
pub(crate) const FILTER: u64 = 1088;
/// Behind the page, each thread has a slot for the converted copy of its deadline.
const SLOTS: u64 = 4096;
const SLOT_SIZE: u64 = 32;
/// The size of the page and the slots.
pub(crate) const SIZE: u64 = SLOTS + 16_384 * SLOT_SIZE;

/// Offsets within what is known of a clock, after the number of its latest settings.
pub(crate) const CALLS: u64 = 8;
pub(crate) const SETTINGS: u64 = 16;
const SETTINGS_SIZE: u64 = 32;

/// The largest number of a clock of the system: `CLOCK_TAI`.
pub(crate) const CLOCK_MAX: i32 = libc::CLOCK_TAI;
/// The clocks that follow `CLOCK_REALTIME`, a bit for each number.
pub(crate) const WALL_CLOCKS: u32 = 1 << libc::CLOCK_REALTIME
    | 1 << libc::CLOCK_REALTIME_COARSE
    | 1 << libc::CLOCK_REALTIME_ALARM
    | 1 << libc::CLOCK_TAI;
/// The clocks that follow `CLOCK_MONOTONIC`.
pub(crate) const MONOTONIC_CLOCKS: u32 = 1 << libc::CLOCK_MONOTONIC
    | 1 << libc::CLOCK_MONOTONIC_RAW
    | 1 << libc::CLOCK_MONOTONIC_COARSE
    | 1 << libc::CLOCK_BOOTTIME
    | 1 << libc::CLOCK_BOOTTIME_ALARM;

/// A kind of clock. Each kind can be changed without the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clock {
    /// The time of day, which can be set: `CLOCK_REALTIME` and its relatives.
    Wall,
    /// The time since some beginning, which never runs backwards: `CLOCK_MONOTONIC` and its
    /// relatives.
    Monotonic,
}

impl Clock {
    pub(crate) const BOTH: [Self; 2] = [Self::Wall, Self::Monotonic];

    /// Returns the real time of the clock in nanoseconds.
    pub fn now(self) -> i64 {
        now(match self {
            Self::Wall => ClockId::Realtime,
            Self::Monotonic => ClockId::Monotonic,
        })
    }

    /// Returns the kind of the clock with a number. None if it counts CPU time.
    pub(crate) fn of(number: i32) -> Option<Self> {
        let bit = 1_u32.checked_shl(number as u32)?;
        let kinds = [(WALL_CLOCKS, Self::Wall), (MONOTONIC_CLOCKS, Self::Monotonic)];
        kinds.into_iter().find(|(clocks, _)| clocks & bit != 0).map(|(_, kind)| kind)
    }

    /// Returns the number of the clock in system calls.
    pub(crate) fn number(self) -> u64 {
        match self {
            Self::Wall => libc::CLOCK_REALTIME as u64,
            Self::Monotonic => libc::CLOCK_MONOTONIC as u64,
        }
    }

    fn offset(self) -> u64 {
        match self {
            Self::Wall => WALL,
            Self::Monotonic => MONOTONIC,
        }
    }
}

/// How far TAI is ahead of the wall clock, and the raw and boot clocks of the monotonic one.
struct Bases {
    tai: i64,
    raw: i64,
    boot: i64,
}

/// Returns how far the clock with a number is ahead of the one whose settings it follows.
pub(crate) fn base(number: i32) -> i64 {
    // These never change but when the machine sleeps, or the wall clock is slewed.
    static AHEAD: LazyLock<Bases> = LazyLock::new(|| {
        let tai = clock_gettime_dynamic(DynamicClockId::Tai).map(total);
        let tai = tai.map_or(0, |tai| tai - now(ClockId::Realtime));
        let ahead = |clock| now(clock) - now(ClockId::Monotonic);
        Bases { tai, raw: ahead(ClockId::MonotonicRaw), boot: ahead(ClockId::Boottime) }
    });
    match number {
        libc::CLOCK_TAI => AHEAD.tai,
        libc::CLOCK_MONOTONIC_RAW => AHEAD.raw,
        libc::CLOCK_BOOTTIME | libc::CLOCK_BOOTTIME_ALARM => AHEAD.boot,
        _ => 0,
    }
}

/// Returns the offset of the time namespace of a process. The first line of its file is `monotonic
/// SECONDS NANOSECONDS`.
fn monotonic_offset(process: &str) -> Option<i64> {
    let offsets = std::fs::read_to_string(format!("/proc/{process}/timens_offsets")).ok()?;
    let mut numbers = offsets.split_whitespace().skip(1).map(str::parse::<i64>);
    Some(numbers.next()?.ok()? * SECOND + numbers.next()?.ok()?)
}

fn now(clock: ClockId) -> i64 {
    total(clock_gettime(clock))
}

fn total(time: Timespec) -> i64 {
    time.tv_sec * SECOND + time.tv_nsec
}

/// Returns the time of a `timespec`. None if it is invalid or too large.
pub(crate) fn nanoseconds([seconds, rest]: [i64; 2]) -> Option<i64> {
    let is_valid = seconds >= 0 && (0..SECOND).contains(&rest);
    seconds.checked_mul(SECOND)?.checked_add(rest).filter(|_| is_valid)
}

pub(crate) fn timespec(nanoseconds: i64) -> [i64; 2] {
    [nanoseconds / SECOND, nanoseconds % SECOND]
}

/// The control page of a process. All access fails once the process runs another program.
#[derive(Debug)]
pub(crate) struct ControlPage {
    pub(crate) memory: File,
    pub(crate) address: u64,
    /// How far the monotonic clocks of its time namespace are ahead of ours, as after a reboot.
    monotonic_offset: i64,
}

impl ControlPage {
    pub(crate) fn new(thread: u32, memory: File, address: u64) -> Self {
        let [theirs, ours] =
            [&thread.to_string(), "self"].map(|process| monotonic_offset(process).unwrap_or(0));
        Self { memory, address, monotonic_offset: theirs - ours }
    }

    /// Returns how far a clock of the process is ahead of ours without a fault. The tracer computes
    /// with our times.
    pub(crate) fn ahead(&self, number: i32) -> i64 {
        if Clock::of(number) == Some(Clock::Monotonic) { self.monotonic_offset } else { 0 }
    }

    /// Fills a new page: all clocks show the real time.
    pub(crate) fn initialise(&self, identity: u64) -> io::Result<()> {
        self.write(IDENTITY, identity as i64)?;
        let bases: Vec<_> =
            (0..=CLOCK_MAX).map(|number| base(number) + self.ahead(number)).collect();
        self.write_words(self.address + BASES, &bases)
    }

    /// Returns a number that differs between pages, and how often each clock was asked.
    pub(crate) fn calls(&self) -> io::Result<(u64, [u64; 2])> {
        let [wall, monotonic] = Clock::BOTH.map(|clock| self.read(clock.offset() + CALLS));
        Ok((self.read(IDENTITY)? as u64, [wall? as u64, monotonic? as u64]))
    }

    /// Returns the address of a slot, if there are that many.
    pub(crate) fn slot(&self, slot: u64) -> Option<u64> {
        let place = SLOTS + slot * SLOT_SIZE;
        (place < SIZE).then_some(self.address + place)
    }

    /// Changes a clock. The process notices with its next call.
    pub(crate) fn set_shift(&self, clock: Clock, shift: Shift) -> io::Result<()> {
        // Write the settings that are not in use, and then switch to them, so that the process
        // never sees half of a change (`code.rs`).
        let number = self.read(clock.offset())? + 1;
        let at = self.settings(clock, number);
        let Shift { anchor, offset, before, after } = shift;
        self.write_words(self.address + at, &[anchor, offset, before, after])?;
        self.write(clock.offset(), number)
    }

    /// The place of the settings with this number.
    fn settings(&self, clock: Clock, number: i64) -> u64 {
        clock.offset() + SETTINGS + SETTINGS_SIZE * (number as u64 & 1)
    }

    /// Reads at any address of the process.
    pub(crate) fn read_words<const N: usize>(&self, address: u64) -> io::Result<[i64; N]> {
        let mut bytes = [[0; 8]; N];
        self.memory.read_exact_at(bytes.as_flattened_mut(), address)?;
        Ok(bytes.map(i64::from_le_bytes))
    }

    /// Writes at any address of the process.
    pub(crate) fn write_words(&self, address: u64, words: &[i64]) -> io::Result<()> {
        let bytes: Vec<_> = words.iter().map(|word| word.to_le_bytes()).collect();
        self.memory.write_all_at(bytes.as_flattened(), address)
    }

    fn read(&self, place: u64) -> io::Result<i64> {
        self.read_words(self.address + place).map(|[word]| word)
    }

    fn write(&self, place: u64, value: i64) -> io::Result<()> {
        self.write_words(self.address + place, &[value])
    }
}

//! The system calls whose arguments or results are times of a clock, and the seccomp filter that
//! stops a thread at them.

use libc::{
    BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_LD, BPF_MISC, BPF_OR, BPF_RET, BPF_X,
    FUTEX_LOCK_PI, FUTEX_LOCK_PI2, FUTEX_WAIT_BITSET, FUTEX_WAIT_REQUEUE_PI, SYS_clock_gettime,
    SYS_clock_nanosleep, SYS_futex, SYS_futex_waitv, SYS_gettimeofday, SYS_io_uring_enter,
    SYS_mq_timedreceive, SYS_mq_timedsend, SYS_time, SYS_timer_settime, SYS_timerfd_settime,
};

/// The unused last argument with which our own code reads the real time, unseen by the tracer.
pub(crate) const OURS: u32 = 0x4661_756c;
/// The flag of timers and sleeps for an absolute time.
pub(crate) const ABSOLUTE: u32 = libc::TIMER_ABSTIME as u32;

/// What `libc` lacks: the number of futex_wait(2), the bits that name a futex operation, a flag of
/// io_uring_enter(2), x86-64 in `linux/audit.h`, and the instruction that copies to register X.
const SYS_FUTEX_WAIT: i64 = 455;
const FUTEX_COMMAND: u32 = 0x7f;
const IORING_ENTER_ABS_TIMER: u32 = 1 << 5;
const ARCHITECTURE: u32 = 0xc000_0000 | 62;
const BPF_TAX: u32 = BPF_MISC;

/// Offsets in `struct seccomp_data`.
const NUMBER_AT: usize = 0;
const ARCHITECTURE_AT: usize = 4;
const ARGUMENTS_AT: usize = 16;

/// Where the two jump distances begin in a `sock_filter`.
const JUMP_IF_TRUE_BIT: u32 = 16;
const JUMP_IF_FALSE_BIT: u32 = 24;

/// A system call with a time.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) name: &'static str,
    number: i64,
    /// `(argument, mask, value)`: the call matches only if that argument, masked, has this value.
    only: Option<(usize, u32, u32)>,
    /// The argument that points to the time.
    pub(crate) time: usize,
    pub(crate) kind: Kind,
}

/// A condition of the filter: it computes a number, and compares that with `value`.
struct Test {
    /// The instructions that leave the number in the accumulator.
    compute: Vec<i64>,
    must_equal: bool,
    value: u32,
}

impl Test {
    fn equal(compute: Vec<i64>, value: u32) -> Self {
        Self { compute, must_equal: true, value }
    }

    fn not_equal(compute: Vec<i64>, value: u32) -> Self {
        Self { compute, must_equal: false, value }
    }
}

/// Finds the number of a clock in the arguments of a call.
type ClockOf = fn(&[u64; 6]) -> i32;

/// What a call does with its time.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    /// It waits until then.
    Wait(ClockOf),
    /// It sets the timer of its first argument, with the flags of the second.
    SetTimer { is_file: bool },
    /// It stores the present time there: seconds, and a fraction in units of so many nanoseconds.
    /// Without a fraction, it also returns the seconds.
    Read(ClockOf, Option<i64>),
    /// It cannot work for a traced process, or its time cannot be converted.
    Unsupported,
}

const CALLS: &[Call] = &[
    futex(FUTEX_WAIT_BITSET, futex_clock),
    futex(FUTEX_WAIT_REQUEUE_PI, futex_clock),
    futex(FUTEX_LOCK_PI2, futex_clock),
    futex(FUTEX_LOCK_PI, wall),
    call("futex_waitv", SYS_futex_waitv, 3, Kind::Wait(argument::<4>)),
    call("futex_wait", SYS_FUTEX_WAIT, 4, Kind::Wait(argument::<5>)),
    call("clock_nanosleep", SYS_clock_nanosleep, 2, Kind::Wait(argument::<0>)).flag(1, ABSOLUTE),
    call("mq_timedsend", SYS_mq_timedsend, 4, Kind::Wait(wall)),
    call("mq_timedreceive", SYS_mq_timedreceive, 4, Kind::Wait(wall)),
    // Also with a relative time, which replaces an absolute one.
    call("timerfd_settime", SYS_timerfd_settime, 2, Kind::SetTimer { is_file: true }),
    call("timer_settime", SYS_timer_settime, 2, Kind::SetTimer { is_file: false }),
    call("clock_gettime", SYS_clock_gettime, 1, Kind::Read(argument::<0>, Some(1))),
    call("gettimeofday", SYS_gettimeofday, 0, Kind::Read(wall, Some(1_000))),
    call("time", SYS_time, 0, Kind::Read(wall, None)),
    call("adjtimex", libc::SYS_adjtimex, 0, Kind::Read(wall, Some(1_000))),
    call("clock_adjtime", libc::SYS_clock_adjtime, 1, Kind::Read(argument::<0>, Some(1_000))),
    call("ptrace", libc::SYS_ptrace, 1, Kind::Unsupported),
    call("io_uring_enter with an absolute timeout", SYS_io_uring_enter, 4, Kind::Unsupported)
        .flag(3, IORING_ENTER_ABS_TIMER),
];

impl Call {
    /// Returns the call with this number, if these arguments make it one of ours.
    pub(crate) fn find(number: i64, arguments: &[u64; 6]) -> Option<&'static Self> {
        CALLS.iter().find(|call| {
            call.number == number
                && call.only.is_none_or(|(at, mask, value)| arguments[at] as u32 & mask == value)
        })
    }

    /// Whether its time is a field of a `struct timex`.
    pub(crate) fn has_timex(&self) -> bool {
        [libc::SYS_adjtimex, libc::SYS_clock_adjtime].contains(&self.number)
    }

    /// Restricts the call to those with a flag set in an argument.
    const fn flag(self, argument: usize, flag: u32) -> Self {
        Self { only: Some((argument, flag, flag)), ..self }
    }

    /// Returns the instructions that stop a thread at this call. Any other leaves at their end.
    fn filter(&self) -> Vec<i64> {
        let argument = |at: usize| ARGUMENTS_AT + 8 * at;
        let mut tests = vec![Test::equal(vec![load(NUMBER_AT)], self.number as u32)];
        if let Some((at, mask, value)) = self.only {
            let masked = vec![load(argument(at)), plain(BPF_ALU | BPF_AND, mask)];
            tests.push(Test::equal(masked, value));
        }
        if let Kind::Read(..) = self.kind {
            // Our own readings of the real time pass.
            tests.push(Test::not_equal(vec![load(argument(5))], OURS));
        } else {
            // A null pointer has no time to convert. BPF has 32 bits, so combine its halves.
            let [low, high] = [0, 4].map(|half| load(argument(self.time) + half));
            let pointer = vec![low, plain(BPF_TAX, 0), high, plain(BPF_ALU | BPF_OR | BPF_X, 0)];
            tests.push(Test::not_equal(pointer, 0));
        }
        let stop = vec![plain(BPF_RET, libc::SECCOMP_RET_TRACE)];
        tests.into_iter().rfold(stop, guarded)
    }
}

/// Returns the instructions of the filter, each a `sock_filter`.
pub(crate) fn filter() -> Vec<i64> {
    let calls = CALLS.iter().flat_map(Call::filter).collect();
    let mut program = guarded(calls, Test::equal(vec![load(ARCHITECTURE_AT)], ARCHITECTURE));
    program.push(plain(BPF_RET, libc::SECCOMP_RET_ALLOW));
    program
}

/// Puts a test before some instructions, which skips them if it fails.
fn guarded(rest: Vec<i64>, test: Test) -> Vec<i64> {
    let skip = i64::from(u8::try_from(rest.len()).expect("there are few calls"));
    let jump_bit = if test.must_equal { JUMP_IF_FALSE_BIT } else { JUMP_IF_TRUE_BIT };
    let compare = plain(BPF_JMP | BPF_JEQ, test.value) | (skip << jump_bit);
    [test.compute, vec![compare], rest].concat()
}

fn load(offset: usize) -> i64 {
    plain(BPF_LD | BPF_ABS, offset as u32)
}

/// Encodes a `sock_filter` without jump distances.
fn plain(code: u32, value: u32) -> i64 {
    i64::from(code) | (i64::from(value) << 32)
}

const fn call(name: &'static str, number: i64, time: usize, kind: Kind) -> Call {
    Call { name, number, only: None, time, kind }
}

const fn futex(command: i32, clock: ClockOf) -> Call {
    let only = Some((1, FUTEX_COMMAND, command as u32));
    Call { only, ..call("futex", SYS_futex, 3, Kind::Wait(clock)) }
}

fn futex_clock(arguments: &[u64; 6]) -> i32 {
    match arguments[1] as i32 & libc::FUTEX_CLOCK_REALTIME {
        0 => libc::CLOCK_MONOTONIC,
        _ => libc::CLOCK_REALTIME,
    }
}

fn argument<const AT: usize>(arguments: &[u64; 6]) -> i32 {
    arguments[AT] as i32
}

fn wall(_: &[u64; 6]) -> i32 {
    libc::CLOCK_REALTIME
}

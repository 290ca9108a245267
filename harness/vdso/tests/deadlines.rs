//! Absolute deadlines of a real program on changed clocks. A wait that misses its end hangs.

#![cfg(target_arch = "x86_64")]

use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Instant;

use vdso::{Clock, ProcessClocks, Shift};

const HOUR_MS: i64 = 3_600_000;
const HOUR: i64 = HOUR_MS * 1_000_000;
/// The waits of the program for both clocks, and those for the wall clock only.
const WAITS: [&str; 6] = ["futex", "semaphore", "waitv", "sleep", "raw", "timerfd"];
const WALL_WAITS: [&str; 2] = ["lock_pi", "queue"];

struct Program {
    child: Child,
    responses: Lines<BufReader<ChildStdout>>,
}

impl Program {
    /// Builds and starts the program, statically linked. None if that is not possible here.
    fn start() -> Option<Self> {
        if !test_support::installed("libc.a") {
            return None;
        }
        let directory = tempfile::tempdir().unwrap();
        let program = directory.path().join("program");
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/programs/wait_until.c");
        let mut compiler = Command::new("cc");
        compiler.args(["-static", "-pthread", source, "-lrt", "-o"]).arg(&program);
        assert!(compiler.status().unwrap().success());
        let mut command = Command::new(program);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let responses = BufReader::new(child.stdout.take().unwrap()).lines();
        let mut program = Self { child, responses };
        program.begin("sleep", Clock::Wall, 0);
        program.response();
        Some(program)
    }

    /// Returns its clocks, and what is reported as unsupported.
    fn take_over(&self) -> (ProcessClocks, Receiver<String>) {
        let (report, reports) = channel();
        let unsupported = move |what: &str| drop(report.send(what.to_string()));
        let clocks = ProcessClocks::new(unsupported).unwrap();
        clocks.add(self.child.id()).unwrap();
        (clocks, reports)
    }

    fn compute(&mut self, wait: &str, clock: Clock, milliseconds: i64) {
        let number = u8::from(clock == Clock::Monotonic);
        self.say(&format!("{wait} {number} {milliseconds} 1"));
        assert_eq!(self.response(), "computed");
    }

    fn begin(&mut self, wait: &str, clock: Clock, milliseconds: i64) {
        self.compute(wait, clock, milliseconds);
        self.say("0");
    }

    /// Begins a long wait, and returns when the program is in it.
    fn block(&mut self, wait: &str, clock: Clock, milliseconds: i64) {
        self.begin(wait, clock, milliseconds);
        self.wait_until_blocked();
    }

    fn wait_until_blocked(&self) {
        let blocks = |thread: std::fs::DirEntry| {
            let read = |name| std::fs::read_to_string(thread.path().join(name)).unwrap();
            read("stat").contains(") S ") && {
                let call = read("syscall");
                !call.starts_with("0 0x0 ") && !call.starts_with("running")
            }
        };
        let threads = format!("/proc/{}/task", self.child.id());
        while !std::fs::read_dir(&threads).unwrap().flatten().all(blocks) {}
    }

    fn say(&self, line: &str) {
        writeln!(self.child.stdin.as_ref().unwrap(), "{line}").unwrap();
    }

    fn response(&mut self) -> String {
        self.responses.next().expect("it answers").unwrap()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn waits() -> impl Iterator<Item = (&'static str, Clock)> {
    let wall = WAITS.into_iter().chain(WALL_WAITS).map(|wait| (wait, Clock::Wall));
    wall.chain(WAITS.map(|wait| (wait, Clock::Monotonic)))
}

fn jump(clocks: &ProcessClocks, clock: Clock, by: i64) {
    clocks.change(clock, move |shift| shift.jumped(by)).unwrap();
}

#[test]
fn wait_ends_when_the_changed_clock_shows_its_deadline() {
    let Some(mut program) = Program::start() else { return };
    let (clocks, unsupported) = program.take_over();
    for (wait, clock) in waits().chain([("timer", Clock::Wall), ("timer", Clock::Monotonic)]) {
        for (by, rate) in [(HOUR, 1.0), (-HOUR / 3_600, 1.0), (0, 0.5), (HOUR, 100.0)] {
            let shift = Shift::default().at_rate(rate, clock.now()).jumped(by);
            clocks.set_shift(clock, shift).unwrap();
            program.begin(wait, clock, 5);
            assert_eq!(program.response(), "reached", "{wait}, {clock:?}, {by}, {rate}");
        }
    }
    assert_eq!(unsupported.try_recv().ok(), None);
}

#[test]
fn pending_wait_follows_a_jump() {
    let Some(mut program) = Program::start() else { return };
    let (clocks, unsupported) = program.take_over();
    for (wait, clock) in waits() {
        program.block(wait, clock, HOUR_MS);
        jump(&clocks, clock, HOUR / 2);
        jump(&clocks, clock, HOUR / 2);
        assert_eq!(program.response(), "reached", "{wait}, {clock:?}");
    }
    assert_eq!(unsupported.try_recv().ok(), None);
}

#[test]
fn wait_from_before_the_take_over_follows_a_jump() {
    for wait in ["futex", "timerfd"] {
        let Some(mut program) = Program::start() else { return };
        program.block(wait, Clock::Wall, HOUR_MS);
        jump(&program.take_over().0, Clock::Wall, HOUR + HOUR / 60);
        assert_eq!(program.response(), "reached", "{wait}");
    }
}

#[test]
fn heal_prolongs_no_wait() {
    let Some(mut program) = Program::start() else { return };
    let (clocks, _) = program.take_over();
    for wait in ["futex", "sleep", "timerfd"] {
        jump(&clocks, Clock::Wall, 24 * HOUR);
        program.block(wait, Clock::Wall, HOUR_MS);
        clocks.heal(Clock::Wall, |_| Shift::default()).unwrap();
        jump(&clocks, Clock::Wall, HOUR);
        assert_eq!(program.response(), "early", "{wait}");
    }
    jump(&clocks, Clock::Wall, 23 * HOUR);
    program.compute("futex", Clock::Wall, HOUR_MS);
    let healed = Instant::now();
    clocks.heal(Clock::Wall, |_| Shift::default()).unwrap();
    program.say("0");
    program.wait_until_blocked();
    // A deadline counts as computed before the heal only for a second.
    jump(&clocks, Clock::Wall, if healed.elapsed().as_secs() < 1 { HOUR } else { 25 * HOUR });
    assert_ne!(program.response(), "failed");
    program.begin("futex", Clock::Wall, 5);
    assert_eq!(program.response(), "reached");
}

#[test]
fn posix_timer_that_misses_a_jump_is_reported() {
    let Some(mut program) = Program::start() else { return };
    let (clocks, unsupported) = program.take_over();
    program.block("timer", Clock::Wall, HOUR_MS);
    jump(&clocks, Clock::Wall, HOUR);
    assert!(unsupported.try_recv().unwrap().contains("timer_settime"));
}

#[test]
fn what_cannot_follow_a_clock_is_reported_once_that_is_skewed() {
    for (call, name) in [("ring", "io_uring"), ("cancel", "TFD_TIMER_CANCEL_ON_SET")] {
        let Some(mut program) = Program::start() else { return };
        let (clocks, unsupported) = program.take_over();
        program.begin(call, Clock::Monotonic, 0);
        if program.response() == "failed" {
            writeln!(std::io::stderr(), "skipped: the kernel allows no {name}").unwrap();
            continue;
        }
        for (offset, reports) in [(0, 0), (HOUR, 1)] {
            jump(&clocks, Clock::Wall, offset);
            clocks.inspect().unwrap();
            assert_eq!(unsupported.try_iter().filter(|it| it.contains(name)).count(), reports);
        }
    }
}

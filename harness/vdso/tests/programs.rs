//! Clocks of real programs of three kinds: Rust, a static one in C, and one in Go.

#![cfg(target_arch = "x86_64")]

use std::io::{BufRead, BufReader, Lines, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use test_support::installed;
use vdso::{Clock, Measured, ProcessClocks, Shift};

const S: i64 = 1_000_000_000;
const DAY: i64 = 86_400 * S;

/// A program that says the time when asked.
struct Program {
    child: Child,
    questions: ChildStdin,
    responses: Lines<BufReader<ChildStdout>>,
}

impl Program {
    fn start(command: &mut Command) -> Self {
        let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = piped.spawn().unwrap();
        let questions = child.stdin.take().unwrap();
        let responses = child.stdout.take().unwrap();
        let mut program = Self { child, questions, responses: BufReader::new(responses).lines() };
        program.ask();
        program
    }

    /// Returns the time of day and the monotonic time since the program began.
    fn ask(&mut self) -> [i64; 2] {
        writeln!(self.questions).unwrap();
        self.response()
    }

    fn response(&mut self) -> [i64; 2] {
        let response = self.responses.next().expect("it answers").unwrap();
        let (wall, monotonic) = response.split_once(' ').unwrap();
        [wall, monotonic].map(|time| time.parse().unwrap())
    }

    /// Checks that the program sees its wall clock off by as much, between two real readings.
    fn assert_wall(&mut self, offset: i64) {
        let before = Clock::Wall.now();
        let [shown, _] = self.ask();
        let after = Clock::Wall.now();
        assert!((before + offset..=after + offset).contains(&shown), "{}", shown - before);
    }

    fn clocks(&self) -> ProcessClocks {
        ProcessClocks::take_over(self.child.id()).unwrap()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn assert_shows(measured: Measured, offset: i64) {
    assert!((measured.offset_ns - offset).abs() <= measured.error_ns, "{measured:?}, not {offset}");
}

fn source(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs").join(name)
}

/// Builds a program, and runs it where it is.
fn built(compiler: &str, arguments: &[&str], name: &str) -> Program {
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("program");
    let mut command = Command::new(compiler);
    command.args(arguments).arg(&program).arg(source(name)).env("GOCACHE", directory.path());
    assert!(command.status().unwrap().success());
    Program::start(&mut Command::new(&program))
}

fn rust() -> Program {
    Program::start(&mut Command::new(env!("CARGO_BIN_EXE_say-the-time")))
}

fn follows_its_clocks(mut program: Program) {
    let clocks = program.clocks();
    program.assert_wall(0);
    for jump in [DAY, -DAY, 300 * S, -1_000_000] {
        clocks.set_shift(Clock::Wall, Shift::default().jumped(jump)).unwrap();
        program.assert_wall(jump);
        assert_shows(clocks.measure(program.child.id(), Clock::Wall).unwrap(), jump);
        assert_shows(clocks.measure(program.child.id(), Clock::Monotonic).unwrap(), 0);
    }
    clocks.set_shift(Clock::Wall, Shift::default()).unwrap();
    program.assert_wall(0);

    let [_, before] = program.ask();
    clocks.set_shift(Clock::Monotonic, Shift::default().jumped(DAY)).unwrap();
    let [_, after] = program.ask();
    assert!((DAY..DAY + 60 * S).contains(&(after - before)), "{}", after - before);
    program.assert_wall(0);
    let asked = clocks.calls(Clock::Wall).unwrap();
    program.ask();
    assert!(clocks.calls(Clock::Wall).unwrap() > asked);
}

#[test]
fn rust_program_follows_its_clocks() {
    follows_its_clocks(rust());
}

#[test]
fn static_c_program_follows_its_clocks() {
    if !installed("libc.a") {
        return;
    }
    follows_its_clocks(built("cc", &["-static", "-o"], "say_the_time.c"));
}

#[test]
fn go_program_follows_its_clocks() {
    if !installed("go") {
        return;
    }
    follows_its_clocks(built("go", &["build", "-o"], "say_the_time.go"));
}

#[test]
fn clock_runs_at_another_rate_and_never_backwards() {
    let mut program = rust();
    let clocks = program.clocks();
    let now = || Clock::Monotonic.now();
    let mut last = 0;
    for rate in [3.0, 0.2, 1.0] {
        let shift = clocks.shift(Clock::Monotonic).unwrap().at_rate(rate, now());
        clocks.set_shift(Clock::Monotonic, shift).unwrap();
        let begin = now();
        while now() - begin < S / 5 {
            let [_, shown] = program.ask();
            assert!(shown >= last, "{shown} after {last}");
            last = shown;
        }
        let before = shift.at(now());
        let measured = clocks.measure(program.child.id(), Clock::Monotonic).unwrap();
        let after = shift.at(now());
        let possible =
            before.min(after) - measured.error_ns..=before.max(after) + measured.error_ns;
        assert!(possible.contains(&measured.offset_ns), "{measured:?}, not {possible:?}");
    }
}

#[test]
fn programs_that_a_process_starts_see_its_clocks_at_once() {
    // The second `date` is an orphan in a session of its own.
    let script = "echo 0 0; while read line; do echo $(date +%s) $(setsid -f date +%s); done";
    let mut shell =
        Program::start(Command::new("sh").args(["-c", &format!("read line; {script}")]));
    let clocks = shell.clocks();
    clocks.set_shift(Clock::Wall, Shift::default().jumped(DAY)).unwrap();
    for _ in 0..10 {
        let before = (Clock::Wall.now() + DAY) / S - 1;
        assert!(shell.ask().iter().all(|shown| *shown >= before));
    }
    assert!(clocks.calls(Clock::Wall).unwrap() >= 20);
    let pid = shell.child.id();
    drop(shell);
    assert!(clocks.measure(pid, Clock::Wall).is_err() && ProcessClocks::take_over(pid).is_err());
}

#[test]
fn stopped_process_stays_stopped() {
    let mut program = rust();
    let clocks = program.clocks();
    let pid = rustix::process::Pid::from_child(&program.child);
    let state = || {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_nonzero())).unwrap();
        stat.rsplit_once(") ").unwrap().1.chars().next().unwrap()
    };
    rustix::process::kill_process(pid, rustix::process::Signal::STOP).unwrap();
    // That is the state of a stopped process that is traced.
    while state() != 't' {}
    clocks.set_shift(Clock::Wall, Shift::default().jumped(DAY)).unwrap();
    assert_shows(clocks.measure(program.child.id(), Clock::Wall).unwrap(), DAY);
    writeln!(program.questions).unwrap();
    while state() != 't' {}
    let asked = clocks.calls(Clock::Wall).unwrap();
    let resumed = Clock::Wall.now();
    assert_eq!(asked, 0);
    rustix::process::kill_process(pid, rustix::process::Signal::CONT).unwrap();
    assert!(program.response()[0] >= resumed + DAY);
    program.assert_wall(DAY);
}

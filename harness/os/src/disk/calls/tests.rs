//! Real programs whose file operations are disturbed.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::Arc;
use std::time::{Duration, Instant};

use faultline_spec::workload::{Disk, FileOperation};
use rustix::process::{Pid, Signal};
use test_support::installed;
use vdso::{Clock, ProcessClocks};

use super::{Counts, FileCalls, groups, hand_over, supervisor};
use crate::processes::kernel;

/// A program without any library: it opens, writes, syncs and renames, and prints the results.
const PROGRAM: &str = r#"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
int main(int count, char **names) {
    (void)count;
    int file = open(names[1], O_CREAT | O_RDWR, 0600);
    printf("open %s\n", file < 0 ? strerror(errno) : "ok");
    if (file < 0) return 0;
    printf("write %zd\n", write(file, "0123456789", 10));
    printf("pwrite %zd\n", pwrite(file, "abcdefghij", 10, 10));
    printf("fsync %s\n", fsync(file) ? strerror(errno) : "ok");
    printf("rename %s\n", rename(names[1], names[2]) ? strerror(errno) : "ok");
    return 0;
}
"#;

/// A program that makes data durable without naming a file descriptor of its own file.
const SYNCING: &str = r#"
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
int main(int count, char **names) {
    (void)count;
    int file = open(names[1], O_CREAT | O_RDWR, 0600);
    if (ftruncate(file, 4096)) return 1;
    char *memory = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    memory[0] = 'x';
    printf("async %s\n", msync(memory, 4096, MS_ASYNC) ? strerror(errno) : "ok");
    printf("msync %s\n", msync(memory, 4096, MS_SYNC) ? strerror(errno) : "ok");
    printf("syncfs %s\n", syncfs(file) ? strerror(errno) : "ok");
    sync();
    return 0;
}
"#;

const ALL: [FileOperation; 4] =
    [FileOperation::Fsync, FileOperation::Write, FileOperation::Open, FileOperation::Rename];

struct Place {
    dir: tempfile::TempDir,
    calls: Arc<FileCalls>,
}

impl Place {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("data")).unwrap();
        let calls = Arc::new(FileCalls::new(&dir.path().join("data"), ALL.to_vec()));
        Self { dir, calls }
    }

    fn data(&self, name: &str) -> PathBuf {
        self.dir.path().join("data").join(name)
    }

    fn program(&self) -> PathBuf {
        self.compile(PROGRAM)
    }

    /// Compiles a program, without any shared library.
    fn compile(&self, text: &str) -> PathBuf {
        let source = self.dir.path().join("p.c");
        let program = self.dir.path().join("p");
        std::fs::write(&source, text).unwrap();
        let cc = Command::new("cc").arg("-static").arg("-o").args([&program, &source]).output();
        let cc = cc.unwrap();
        assert!(cc.status.success(), "{}", String::from_utf8_lossy(&cc.stderr));
        program
    }

    /// Starts a program whose operations are intercepted. It has the filter from the thread that
    /// starts it.
    fn run(&self, mut command: Command) -> Output {
        let (ours, theirs) = UnixStream::pair().unwrap();
        supervisor::start(ours, None, self.calls.clone(), None).unwrap();
        let thread = std::thread::spawn(move || {
            let filter = seccomp::install(&groups(&ALL)).unwrap();
            hand_over(&theirs, &filter).unwrap();
            drop(filter);
            command.output().unwrap()
        });
        thread.join().unwrap()
    }

    /// Runs the program under a fault, and returns its output.
    fn say(&self, program: &Path, fault: &str) -> String {
        self.disturb(program, fault).0
    }

    /// Runs the program under a fault, and returns its output and what the fault did.
    fn disturb(&self, program: &Path, fault: &str) -> (String, Counts) {
        for name in ["old", "new"] {
            let _ = std::fs::remove_file(self.data(name));
        }
        let fault: Disk = serde_json::from_str(fault).unwrap();
        self.calls.begin("f1", &fault, 7);
        let mut command = Command::new(program);
        command.args([self.data("old"), self.data("new")]);
        let output = self.run(command);
        let counts = self.calls.end("f1").unwrap();
        (String::from_utf8(output.stdout).unwrap().trim().replace('\n', ", "), counts)
    }
}

#[test]
fn operations_of_a_static_program_are_disturbed_as_the_fault_says() {
    if !installed("libc.a") {
        return;
    }
    let place = Place::new();
    let program = place.program();
    let good = "open ok, write 10, pwrite 10, fsync ok, rename ok";
    for (fault, printed) in [
        (r#""on":"fsync","error":"EIO""#, good.replace("fsync ok", "fsync Input/output error")),
        (r#""on":"open","error":"EDQUOT""#, "open Disk quota exceeded".into()),
        (r#""on":"write","error":"ENOSPC""#, good.replace("write 10", "write -1")),
        (r#""on":"write","short":true"#, good.replace("write 10", "write 5")),
        (r#""on":"rename","error":"EIO""#, good.replace("rename ok", "rename Input/output error")),
        (r#""files":"other","on":"write","error":"ENOSPC""#, good.into()),
    ] {
        let fault = format!(r#"{{"node":"n1",{fault}}}"#);
        assert_eq!(place.say(&program, &fault), printed, "{fault}");
    }
    let short = r#"{"node":"n1","on":"write","short":true}"#;
    place.say(&program, short);
    assert_eq!(std::fs::read(place.data("new")).unwrap(), b"01234\0\0\0\0\0abcde");
}

#[test]
fn every_call_that_makes_data_durable_is_an_fsync() {
    if !installed("libc.a") {
        return;
    }
    let place = Place::new();
    let program = place.compile(SYNCING);
    let disturb = |fault: &str| place.disturb(&program, &format!(r#"{{"node":"n1",{fault}}}"#));
    let (printed, counts) = disturb(r#""files":"old","on":"fsync","error":"EIO""#);
    assert_eq!(printed, "async ok, msync Input/output error, syncfs Input/output error");
    assert_eq!(counts.disturbed, 2, "sync cannot fail: {counts:?}");
    let (printed, counts) = disturb(r#""files":"old","on":"fsync","delay":"1ms""#);
    assert_eq!(printed, "async ok, msync ok, syncfs ok");
    assert_eq!((counts.disturbed, counts.files["old"], counts.files["**"]), (3, 1, 2));
    let (_, counts) = disturb(r#""files":"new","on":"fsync","delay":"1ms""#);
    assert_eq!(counts.disturbed, 2, "a sync of all files concerns each of them: {counts:?}");
}

#[test]
fn names_that_are_not_text_hide_no_operation() {
    if !installed("libc.a") {
        return;
    }
    let place = Place::new();
    let name = OsStr::from_bytes(b"a) (b\n\xd1 \xff ");
    let program = place.dir.path().join(name);
    std::fs::rename(place.compile(SYNCING), &program).unwrap();
    let fault = r#"{"node":"n1","files":"a*","on":"fsync","error":"EIO"}"#;
    place.calls.begin("f1", &serde_json::from_str(fault).unwrap(), 7);
    let mut command = Command::new(program);
    command.arg(place.data("").join(name));
    let printed = String::from_utf8(place.run(command).stdout).unwrap();
    assert!(printed.contains("msync Input/output error"), "{printed}");
}

#[test]
fn data_directory_is_known_before_it_is_there() {
    let dir = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(dir.path(), dir.path().join("link")).unwrap();
    let calls = FileCalls::new(&dir.path().join("link/n1/data"), ALL.to_vec());
    let real = dir.path().canonicalize().unwrap().join("n1/data/wal/1");
    assert_eq!(calls.within(&real).as_deref(), Some("wal/1"));
}

#[test]
fn delayed_operations_are_late() {
    if !installed("libc.a") {
        return;
    }
    let place = Place::new();
    let program = place.program();
    let began = Instant::now();
    place.say(&program, r#"{"node":"n1","on":"fsync","delay":"300ms"}"#);
    assert!(began.elapsed() >= Duration::from_millis(300));
}

#[test]
fn failed_fsync_may_lose_what_was_written() {
    if !installed("libc.a") {
        return;
    }
    let place = Place::new();
    let lost = r#"{"node":"n1","on":"fsync","error":"EIO","lose":true}"#;
    place.say(&place.program(), lost);
    assert_eq!(std::fs::read(place.data("new")).unwrap(), [0; 20]);
}

#[test]
fn stalled_program_can_be_stopped_continued_traced_and_killed() {
    let place = Place::new();
    let fault: Disk = serde_json::from_str(r#"{"node":"n1","on":"open","stall":true}"#).unwrap();
    place.calls.begin("f1", &fault, 7);
    let pid_file = place.dir.path().join("pid");
    let target = place.data("x");
    let script = format!("echo $$ > {}; : > {}; echo done", pid_file.display(), target.display());
    let mut command = Command::new("sh");
    command.args(["-c", &script]);
    std::thread::scope(|scope| {
        let run = scope.spawn(|| place.run(command));
        let matched = || place.calls.counts("f1").matched;
        let wait_for = |holds: &dyn Fn() -> bool| {
            while !holds() {
                std::thread::sleep(Duration::from_millis(5));
            }
        };
        wait_for(&|| matched() == 1);
        let pid: u32 = std::fs::read_to_string(&pid_file).unwrap().trim().parse().unwrap();
        let signal = |signal| {
            let pid = Pid::from_raw(pid as i32).unwrap();
            rustix::process::kill_process(pid, signal).unwrap();
        };
        signal(Signal::STOP);
        wait_for(&|| kernel::state(pid) == Some('T'));
        signal(Signal::CONT);
        wait_for(&|| matched() == 2); // It makes the call again, and nothing else is seen.
        let clocks = cfg!(target_arch = "x86_64").then(|| ProcessClocks::take_over(pid).unwrap());
        if let Some(clocks) = &clocks {
            assert_eq!(clocks.calls(Clock::Wall).unwrap(), 0);
            wait_for(&|| matched() > 2 && kernel::state(pid) != Some('t'));
        }
        signal(Signal::KILL);
        let output = run.join().unwrap();
        assert_eq!((output.stdout.as_slice(), output.status.code()), (&b""[..], None));
        assert!(!target.exists());
    });
}

//! `harness/tests/crashes/record.sh` has recorded the samples from real runtimes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::*;

const EXIT: ProcessEnd = ProcessEnd::Exited(1);

fn samples() -> BTreeMap<String, String> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/crash/samples");
    let paths = directory.read_dir().unwrap().map(|entry| entry.unwrap().path());
    let name = |path: &Path| path.file_stem().unwrap().to_str().unwrap().to_string();
    paths.map(|path| (name(&path), std::fs::read_to_string(&path).unwrap())).collect()
}

/// Reads a log that was printed to standard error. `age` has the number of a line.
fn find(log: &str, end: &ProcessEnd, age: &dyn Fn(usize) -> Duration) -> Crash {
    let lines = log.lines().zip(1..);
    let errors = lines.map(|(line, number)| Printed { text: line.into(), age: age(number) });
    let failure = log.lines().filter_map(Failure::of).map(|failure| failure.cause).max();
    Crash::find(log, Outputs { errors: errors.collect(), output: Vec::new(), failure }, end, age)
}

/// Returns the signature of a log that was printed so many seconds before the end.
fn signature(log: &str, end: &ProcessEnd, seconds: u64) -> Option<String> {
    name_of(find(log, end, &|_| Duration::from_secs(seconds)))
}

/// Leaves out the position of a panic, which alone has numbers.
fn name_of(crash: Crash) -> Option<String> {
    crash.what.or(crash.detail)
}

fn crash(log: &str) -> Crash {
    find(log, &EXIT, &|_| Duration::ZERO)
}

/// Reads a log whose first part was printed a second before the rest.
fn crash_after_pause(earlier: &str, later: &str) -> Crash {
    let age = |line| Duration::from_secs((line <= earlier.lines().count()).into());
    find(&format!("{earlier}{later}"), &EXIT, &age)
}

#[test]
fn each_sample_has_a_signature_of_its_own() {
    let mut table = String::new();
    let mut distinct = BTreeSet::new();
    for (name, log) in samples() {
        let what = signature(&log, &EXIT, 0).unwrap_or_default();
        table += &format!("{name}: {what}\n");
        distinct.insert(what);
    }
    insta::assert_snapshot!(table);
    // `DEBUG PANIC` and `DEBUG SEGFAULT` of Redis crash in one function, with different signals.
    assert_eq!(distinct.len(), samples().len() - 1);
    // Only a failed `CHECK` and the position of a panic have a number, which is the line.
    let mut others =
        distinct.iter().filter(|it| !it.contains("Check failed") && !it.contains(".rs:"));
    assert!(others.all(|it| !it.contains(|c: char| c.is_ascii_digit() || c == '#')));
}

#[test]
fn numbers_earlier_lines_and_lines_of_other_threads_change_no_signature() {
    let handled = "Traceback (most recent call last):\n  File \"a.py\", line 1, in send\n\
                   BrokenPipeError: 32\nassertions: on\nplugins: html-sanitizer\n";
    for (name, log) in samples().into_iter().filter(|(name, _)| !name.starts_with("hook")) {
        let mut lines = Vec::from_iter(log.lines());
        lines.insert(lines.len().min(12), "INFO served 7 requests");
        let noisy = format!("{handled}{}\nINFO bye\n", lines.join("\n").replace('5', "87"));
        // A Python traceback takes precedence over these, unless it is too old.
        let is_later_format = name.starts_with("node") || name.starts_with("glog");
        let age = |line| Duration::from_secs(if line < 6 && is_later_format { 5 } else { 0 });
        let found = name_of(find(&noisy, &EXIT, &age));
        assert_eq!(found, signature(&log, &EXIT, 0), "{name}");
    }
}

#[test]
fn report_that_a_process_can_survive_names_only_an_exit_soon_after_it() {
    let samples = samples();
    let is_named = |name: &str, end, seconds| signature(&samples[name], end, seconds).is_some();
    let abort = &ProcessEnd::Signaled(6);
    let segv = &ProcessEnd::Signaled(11);
    for name in ["python-key", "node-throw", "rust-thread", "java-uncaught", "erlang-server"] {
        assert!(is_named(name, abort, 1), "{name}");
        assert!(!is_named(name, segv, 1) && !is_named(name, &EXIT, 60), "{name}");
    }
    assert!(is_named("rust-thread", &EXIT, 5) && !is_named("python-key", &EXIT, 5));
    assert!(is_named("c-handler", segv, 60) && is_named("go-index", &EXIT, 60));
}

#[test]
fn assertion_is_fatal_only_if_the_process_ends_at_once() {
    let is_fatal = |name: &str, seconds| {
        let age = |_| Duration::from_secs(seconds);
        find(&samples()[name], &EXIT, &age).is_fatal
    };
    assert!(is_fatal("c-append", 0) && !is_fatal("c-append", 3) && !is_fatal("python-key", 0));
}

#[test]
fn words_of_a_crash_in_ordinary_lines_are_no_report() {
    let log = "plugins: html-sanitizer\nhandling SIGSEGV\nfatal error: cannot open the log\n\
               do not panic\nError: no licence\njava.io.IOException: reset\nassertions: on\n";
    assert_eq!((crash(log).what, crash(log).cause), (None, Some(EndCause::Deliberate)));
}

#[test]
fn quote_has_the_message_and_the_frames_and_not_the_end_of_the_log() {
    for (name, log) in samples() {
        let crash = crash(&format!("12:00:01 ready\n{log}"));
        // A finding shows the first and the last five lines of a longer quote.
        let mut shown = crash.quote.clone();
        if shown.len() > SHORT_QUOTE_LINES {
            shown.drain(5..shown.len() - 5);
        }
        let shown = shown.join("\n");
        assert!(!shown.is_empty() && !shown.contains("ready"), "{name}");

        let frames = crash.what.unwrap_or_default();
        let frames = frames.rsplit_once(" in ").map_or("", |(_, frames)| frames);
        let innermost = frames.split(" < ").next().unwrap();
        let function = innermost.split(|it: char| !it.is_alphabetic()).rfind(|it| !it.is_empty());
        assert!(shown.contains(function.unwrap_or_default()), "{name}: {shown}");
    }
    assert!(crash(&samples()["redis-segfault"]).quote.last().unwrap().contains("processCommand"));
}

#[test]
fn panic_without_frames_has_its_position() {
    for (path, expected) in [
        ("store/src/log/mod.rs", "store/src/log/mod.rs:12:43"),
        ("/build/7/src/log/mod.rs", "src/log/mod.rs:12:43"),
        ("/build/7/server.rs", "server.rs:12:43"),
    ] {
        let log = format!("thread 'main' (4) panicked at {path}:12:43:\nno entry\n");
        assert_eq!(crash(&log).detail.unwrap(), expected);
    }
    assert_eq!(crash(&samples()["rust-unwrap"]).detail, None);
}

#[test]
fn exit_without_a_report_is_named_by_its_last_line() {
    for (line, expected) in [
        ("2027/01/01 12:00:07 cannot open /data/a/wal: full", "… cannot open …/wal: full"),
        (r#"{"ts":17.5,"msg":"no vote in term 3"}"#, "{ts:…,msg:no vote in term …}"),
        ("7:M 01 Jan 2027 12:00:07.1 # Bad file -- exiting", "…:M … Bad file exiting"),
        ("\x1b[31mError:\x1b[0m NoLeader\n\n-----", "Error: NoLeader"),
    ] {
        let log = format!("12:00:01 ready\n{line}\n");
        assert_eq!(crash(&log).detail.unwrap(), expected);
        assert_eq!(signature(&log, &EXIT, 60), None);
        assert_eq!(signature(&log, &ProcessEnd::Signaled(11), 0), None);
    }
}

#[test]
fn each_sample_has_its_cause_even_if_the_status_is_an_ordinary_exit() {
    let memory_errors = "asan-null asan-read asan-recursion asan-send c-free c-handler glog-segv \
        go-map go-nil java-segv python-segv redis-segfault tsan ubsan";
    let exits = "erlang-boot erlang-process erlang-script erlang-server java-cause java-uncaught \
        node-lower-case node-reject node-throw python-key python-raise";
    for (name, log) in samples() {
        let expected = if memory_errors.split(' ').any(|it| it == name) {
            EndCause::MemoryError
        } else if exits.split(' ').any(|it| it == name) {
            EndCause::Deliberate
        } else {
            EndCause::Panic
        };
        assert_eq!(crash(&log).cause, Some(expected), "{name}");
    }
}

#[test]
fn exit_code_101_is_a_panic_whatever_a_hook_has_printed() {
    let crash = find("the store gave up\n", &ProcessEnd::Exited(101), &|_| Duration::ZERO);
    assert_eq!(crash.cause, Some(EndCause::Panic));
}

#[test]
fn handled_signal_is_a_memory_error_only_if_it_is_sigsegv_or_sigfpe() {
    let frames = "#0  0x401000 in on_signal+1c\n#1  0x401040 in store_append+1c\n";
    for (log, expected) in [
        (format!("received signal 11\n{frames}"), EndCause::MemoryError),
        (format!("caught SIGFPE\n{frames}"), EndCause::MemoryError),
        ("Error: signal 11:\n./kv(+0x11d9)[0x55d0c1d9]\n".into(), EndCause::MemoryError),
        ("*** SIGSEGV (@0x0) received by\n    @ 0x55d0 (unknown)\n".into(), EndCause::MemoryError),
        (format!("signal 6\n#0  0x401000 in on_sigsegv+1c\n{frames}"), EndCause::Panic),
        ("*** stack smashing detected ***: terminated\n".into(), EndCause::MemoryError),
        ("*** disk failure detected ***\n".into(), EndCause::Panic),
        ("fatal: Segmentation fault\n".into(), EndCause::MemoryError),
        (format!("handling SIGSEGV\nreceived signal 6\n{frames}"), EndCause::Panic),
    ] {
        assert_eq!(crash(&log).cause, Some(expected), "{log}");
    }
}

#[test]
fn exit_after_a_failed_assertion_is_not_deliberate_whatever_follows() {
    for name in ["python-assert", "hook-node-append", "java-assert", "node-assert"] {
        let crash = crash_after_pause(&samples()[name], "the database is gone\n");
        assert_eq!(crash.cause, Some(EndCause::Panic), "{name}");
    }
}

#[test]
fn colours_change_no_signature() {
    for (name, log) in samples() {
        let coloured = log.replace(": ", "\x1b[0m: \x1b[1;35m").replace('\n', "\x1b[0m\n");
        assert_eq!(signature(&coloured, &EXIT, 0), signature(&log, &EXIT, 0), "{name}");
    }
}

#[test]
fn backtrace_without_symbols_is_named_by_its_offsets_below_the_handler() {
    let log = "Error: signal 11:\n./kv(+0x11d9)[0x55d0c1d9]\n/lib/libc.so.6(+0x3c050)[0x7f3c050]\n\
               ./kv(+0x1419)[0x55d0c419]\n./kv(+0x14a0)[0x55d0c4a0]\n";
    let frames = "in kv+0x1419 < kv+0x14a0";
    assert_eq!(signature(log, &ProcessEnd::Signaled(11), 0).unwrap(), frames);
    assert_eq!(crash(&format!("{log}aborting\n")).detail.unwrap(), format!("{frames} ↵ aborting"));
    assert_eq!(crash(log).quote[0], "Error: signal 11:");

    let without_handler = "Assertion failed\n./kv(+0x1419)[0x55d0c419]\n./kv(+0x14a0)[0x55d0c4a0]\n\
                           /lib/libc.so.6(+0x2724a)[0x7f2724a]\n./kv(+0x1211)[0x55d0c211]\n";
    assert_eq!(crash(without_handler).detail.unwrap(), frames);
}

#[test]
fn hook_has_the_frames_of_the_program_in_its_signature_and_its_quote() {
    let crash = crash(&samples()["hook-eyre-vote"]);
    assert!(crash.detail.unwrap().contains(" ↵ in store::vote < store::main ↵ "));
    assert!(crash.quote.iter().any(|line| line.contains("store::vote")));
}

#[test]
fn panics_that_a_hook_prints_differ_whatever_precedes_them() {
    let detail = |before: &str, place| {
        let log = format!(
            "{before}The application panicked.\nMessage: assertion failed\n  left: 1\n right: 2\n\
             Location: src/log.rs:{place}\n\nBacktrace omitted.\nRun with RUST_BACKTRACE=full\n"
        );
        crash(&log).detail.unwrap()
    };
    let starting = "kv is starting\nopened the log\nlistening\nready\n";
    assert_ne!(detail(starting, 7), detail(starting, 9));
    assert_eq!(detail(starting, 7), detail("", 7));
}

#[test]
fn last_line_of_each_output_counts_in_any_order_unless_it_is_routine() {
    let detail = |errors: &str, output: &str| {
        let [first, second] = [[errors, output], [output, errors]].map(|log| {
            let printed = |text: &str| {
                text.lines()
                    .map(|line| Printed { text: line.into(), age: Duration::ZERO })
                    .collect()
            };
            let outputs =
                Outputs { errors: printed(errors), output: printed(output), failure: None };
            Crash::find(&log.concat(), outputs, &EXIT, &|_| Duration::ZERO).detail
        });
        assert_eq!(first, second);
        first
    };
    assert_eq!(detail("no vote\n", "starting\nlistening\n").unwrap(), "no vote / listening");
    assert_eq!(detail("GET /1\nGET /2\n", "no vote\n").unwrap(), "no vote");
    assert_eq!(detail("GET /1\nGET /2\n", ""), None);
}

#[test]
fn last_message_has_the_lines_that_were_written_together() {
    let detail = |earlier, later| crash_after_pause(earlier, later).detail.unwrap();
    assert_eq!(detail("ready\n", "no vote\nPlease report\n"), "no vote ↵ Please report");
    assert_eq!(detail("", "12:00:01 ready\n12:00:01 no vote\n"), "… no vote");
    assert_eq!(detail("", "12:00:01 no vote\n  at main\n"), "… no vote ↵ at main");
    let zap =
        "no vote\nmain.main\n\t/a/main.go:7\nruntime.main\n\t/go/proc.go:250\nexit status 1\n";
    assert_eq!(detail("", zap), "no vote");
}

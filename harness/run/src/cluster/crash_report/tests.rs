//! `harness/tests/crashes/record.sh` has recorded the samples from real runtimes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::*;

const EXIT: ProcessEnd = ProcessEnd::Exited(1);

fn samples() -> BTreeMap<String, String> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/cluster/crash_report/samples");
    let paths = directory.read_dir().unwrap().map(|entry| entry.unwrap().path());
    let name = |path: &Path| path.file_stem().unwrap().to_str().unwrap().to_string();
    paths.map(|path| (name(&path), std::fs::read_to_string(&path).unwrap())).collect()
}

/// Returns the signature of a log that was printed so many seconds before the end.
fn signature(log: &str, end: &ProcessEnd, seconds: u64) -> Option<String> {
    name_of(Crash::find(log, "", end, &|_| Duration::from_secs(seconds)))
}

/// Leaves out the position of a panic, which alone has numbers.
fn name_of(crash: Crash) -> Option<String> {
    crash.report.map(|report| report.what).or(crash.detail)
}

fn crash(log: &str) -> Crash {
    Crash::find(log, "", &EXIT, &|_| Duration::ZERO)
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
    assert_eq!(distinct.len(), samples().len());
    // Only a failed `CHECK` has a number, which is its line.
    let mut others = distinct.iter().filter(|it| !it.contains("Check failed"));
    assert!(others.all(|it| !it.contains(|c: char| c.is_ascii_digit() || c == '#')));
}

#[test]
fn numbers_earlier_lines_and_lines_of_other_threads_change_no_signature() {
    let handled = "Traceback (most recent call last):\n  File \"a.py\", line 1, in send\n\
                   BrokenPipeError: 32\nassertions: on\nplugins: html-sanitizer\n";
    for (name, log) in samples() {
        let mut lines = Vec::from_iter(log.lines());
        lines.insert(lines.len().min(12), "INFO served 7 requests");
        let noisy = format!("{handled}{}\nINFO bye\n", lines.join("\n").replace('5', "87"));
        // A Python traceback takes precedence over these, unless it is too old.
        let is_later_format = name.starts_with("node") || name.starts_with("glog");
        let age = |line| Duration::from_secs(if line < 6 && is_later_format { 5 } else { 0 });
        let found = name_of(Crash::find(&noisy, "", &EXIT, &age));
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
        Crash::find(&samples()[name], "", &EXIT, &age).report.unwrap().is_fatal
    };
    assert!(is_fatal("c-append", 0) && !is_fatal("c-append", 3) && !is_fatal("python-key", 0));
}

#[test]
fn words_of_a_crash_in_ordinary_lines_are_no_report() {
    let log = "plugins: html-sanitizer\nhandling SIGSEGV\nfatal error: cannot open the log\n\
               panic: giving up\nError: no licence\njava.io.IOException: reset\nassertions: on\n";
    assert!(crash(log).report.is_none());
}

#[test]
fn excerpt_begins_at_the_crash_message_and_keeps_the_end_of_the_log() {
    let frames = String::from_iter((1..99).map(|number| format!("#{number} caller\n")));
    let log = "asserting leadership\n".repeat(999)
        + &format!("ready\n12:00 Segmentation fault\n#0 culprit\n{frames}");
    let report = crash(&log).report.unwrap();
    assert_eq!(report.what, "in culprit < caller");
    assert_eq!(report.lines[..2], ["12:00 Segmentation fault", "#0 culprit"]);
    assert_eq!((report.lines.len(), report.lines[50].as_str()), (51, "#98 caller"));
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
        let log = format!("ready\n{line}\n");
        assert_eq!(crash(&log).detail.unwrap(), expected);
        assert_eq!(signature(&log, &EXIT, 60), None);
        assert_eq!(signature(&log, &ProcessEnd::Signaled(11), 0), None);
    }
}

#[test]
fn failed_assertion_is_a_bug_and_an_ordinary_exception_is_none() {
    let samples = samples();
    for name in ["python-assert", "python-group", "java-assert", "java-recursion", "node-assert"] {
        assert!(crash(&samples[name]).is_bug, "{name}");
    }
    for name in ["python-key", "java-uncaught", "node-throw", "node-lower-case"] {
        assert!(!crash(&samples[name]).is_bug, "{name}");
    }
}

#[test]
fn last_line_of_each_output_counts_unless_it_is_routine_or_a_frame() {
    let detail = |log, error| Crash::find(log, error, &EXIT, &|_| Duration::ZERO).detail;
    assert_eq!(detail("no vote\nlistening\n", "no vote").unwrap(), "no vote / listening");
    assert_eq!(detail("GET /1\nGET /2\nno vote\n", "GET /2").unwrap(), "no vote");
    assert_eq!(detail("GET /1\nGET /2\n", "GET /2"), None);
    let zap =
        "no vote\nmain.main\n\t/a/main.go:7\nruntime.main\n\t/go/proc.go:250\nexit status 1\n";
    assert_eq!(detail(zap, "exit status 1").unwrap(), "no vote");
}

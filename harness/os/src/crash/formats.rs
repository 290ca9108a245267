//! The crash reports of runtimes, as they really print them. `samples/` has one of each.

use std::sync::LazyLock;

use regex::{Captures, Match};

use super::final_log::first_lines;
use super::signature::{Frames, LINES_BEFORE_FRAMES_MAX, Pattern};
use super::signature::{function, message, pattern, source};

/// How many of the first and of the last headers of a format are tried, and how much is read after
/// each.
const CANDIDATES_MAX: usize = 100;
pub(super) const REPORT_LINES_MAX: usize = 2_000;

/// Whether a process can go on after a report, which decides where to look for it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Severity {
    /// The process cannot go on. The first report counts, wherever it is.
    Fatal,
    /// A thread has failed, and others may fail because of it. The first recent one counts.
    Failure,
    /// A thread has failed by an exception, which is how many programs exit after an ordinary
    /// error. The first recent report counts.
    Uncaught,
    /// The program may have handled it. Only the last one counts, just before the end.
    Exception,
}

pub(super) struct Format {
    pub(super) severity: Severity,
    /// Whether each report of this format is about a memory error or a data race.
    is_about_memory: bool,
    /// The first line of a report.
    header: Pattern,
    describe: Describe,
}

/// Returns the signature from the header and the whole report, unless it is none after all.
type Describe = fn(&Captures<'_>, &str) -> Option<String>;

/// A report in a log.
pub(super) struct Report<'a> {
    format: &'static Format,
    /// Its signature.
    pub(super) what: String,
    /// The log from its header on, which may be in the middle of a line.
    pub(super) text: &'a str,
    pub(super) with_whole_first_line: &'a str,
    /// How far its header is from the end of the log.
    pub(super) bytes_to_end: usize,
}

impl Format {
    /// Lists the reports of this format in a log.
    pub(super) fn reports<'a>(
        &'static self,
        log: &'a str,
    ) -> impl DoubleEndedIterator<Item = Report<'a>> {
        let mut starts = Vec::from_iter(self.header.find_iter(log).map(|found| found.start()));
        if starts.len() > 2 * CANDIDATES_MAX {
            starts.drain(CANDIDATES_MAX..starts.len() - CANDIDATES_MAX);
        }
        starts.into_iter().filter_map(move |start| {
            let text = first_lines(&log[start..], REPORT_LINES_MAX);
            let line_start = log[..start].rfind('\n').map_or(0, |end| end + 1);
            Some(Report {
                format: self,
                what: self.read(text)?,
                text,
                with_whole_first_line: &log[line_start..start + text.len()],
                bytes_to_end: log.len() - start,
            })
        })
    }

    /// Returns the signature of a report that begins with the header.
    fn read(&self, report: &str) -> Option<String> {
        (self.describe)(&self.header.captures(report)?, report).filter(|it| !it.is_empty())
    }
}

impl Report<'_> {
    pub(super) fn severity(&self) -> Severity {
        self.format.severity
    }

    pub(super) fn is_about_memory(&self) -> bool {
        self.format.is_about_memory
    }

    /// Returns how many lines it takes to get the signature. They have the message and its frames.
    pub(super) fn lines_of_signature(&self) -> usize {
        let counts = Vec::from_iter(0..self.text.lines().count());
        counts.partition_point(|count| {
            self.format.read(first_lines(self.text, *count)).as_ref() != Some(&self.what)
        })
    }
}

/// The most specific come first: a failed assertion may be followed by the report of its abort.
pub(super) static FORMATS: LazyLock<Vec<Format>> = LazyLock::new(|| {
    use Severity::{Exception, Failure, Fatal, Uncaught};
    vec![
        format(Fatal, pattern!(r"^(?:.*?:\d+: (.*): )?Assertion [`'‘](.*)['’] failed\.$"), glibc),
        format(Fatal, pattern!(r"^Assertion failed: (.*) \(.*: (\w+): \d+\)$"), musl),
        memory(Fatal, pattern!(r"==\d+==ERROR: (\w+Sanitizer): ([\w -]+)"), sanitizer),
        format(Fatal, pattern!(r"^terminate called after throwing an instance of '(.*)'"), cpp),
        memory(Fatal, pattern!(HEAP_CORRUPTION), whole_message),
        format(Fatal, pattern!(ANY_CORRUPTION), whole_message),
        format(Fatal, pattern!(r"^(?:panic|fatal error|SIG[A-Z]+): .*"), go),
        format(Fatal, pattern!(r"^# A fatal error has been detected by the Java Runtime"), jvm),
        format(Fatal, pattern!(r"^Fatal Python error: (.*)"), python_fatal),
        format(Fatal, pattern!(OUT_OF_MEMORY), whole_message),
        format(Failure, pattern!(r"^thread '.*?' (?:\(\d+\) )?panicked at (.*):\d+:\d+"), rust),
        memory(Failure, pattern!(r"WARNING: (\w+Sanitizer): ([\w -]+)"), sanitizer),
        memory(Failure, pattern!(r"^(\S+):\d+:\d+: runtime error: (.*)"), undefined_behavior),
        memory(Failure, pattern!(r"^WARNING: DATA RACE$"), go),
        format(Uncaught, pattern!(format!(r#"^Exception in thread ".*" {JAVA_EXCEPTION}"#)), java),
        format(Uncaught, pattern!(ERLANG_REPORT), erlang),
        format(Fatal, pattern!(SIGNAL), signal_handler),
        format(Exception, pattern!(r"Traceback \(most recent call last\):$"), python),
        format(Exception, pattern!(format!("^{JAVA_EXCEPTION}")), java),
        format(Exception, pattern!(r"^(\w*(?:Error|Exception))(?: \[\w+\])?(?:: (.*))?$"), node),
        format(Fatal, pattern!(r"^Kernel pid terminated \(\w+\)"), whole_message),
    ]
});

/// What glibc prints before it aborts.
const HEAP_CORRUPTION: &str = r"(?x)
    ^(?:free|malloc|realloc|munmap_chunk|malloc_consolidate)\(\):\ .*
  | ^double\ free\ or\ corruption | ^corrupted\ (?:size\ vs\.|double-linked\ list).*";
/// Further messages of glibc look like this, but so may those of a program about its own files.
const ANY_CORRUPTION: &str = r"^corrupted (?:size|double-linked).*|^\*\*\* [a-z ]+ detected \*\*\*";
/// How Rust, the JVM and Node.js end without memory or stack.
const OUT_OF_MEMORY: &str = r"(?x)
    has\ overflowed\ its\ stack$ | ^memory\ allocation\ of\ \d+\ bytes\ failed$
  | ^Terminating\ due\ to\ java\.lang\.OutOfMemoryError | JavaScript\ heap\ out\ of\ memory$";
const JAVA_EXCEPTION: &str = r"(?:[\w$]+\.)*([\w$]*(?:Exception|Error|Throwable))(?:: (.*))?$";
/// The group is the reason: an atom, or the words for it.
const ERLANG_REPORT: &str = r#"(?x)
    (?: \*\*\ Reason\ for\ termination\ =+ | Error\ in\ process\ .*\ with\ exit\ value:
      | exception\ (?:error|exit|throw): | terminating\ (?:in\ do_boot|during\ boot) )
    [\s*{(",]* ([a-z][a-z_\ ]*)"#;
/// A line with which the signal handler of a C program may begin its backtrace.
pub(super) const SIGNAL: &str =
    r"(?i-u)segmentation fault|sig(?:segv|abrt|bus|fpe|ill)|signal:? \d|assert|guru meditation";

fn format(severity: Severity, header: Pattern, describe: Describe) -> Format {
    Format { severity, is_about_memory: false, header, describe }
}

fn memory(severity: Severity, header: Pattern, describe: Describe) -> Format {
    Format { severity, is_about_memory: true, header, describe }
}

fn whole_message(header: &Captures<'_>, _: &str) -> Option<String> {
    Some(message(&header[0]))
}

fn glibc(header: &Captures<'_>, _: &str) -> Option<String> {
    // In C++, a return type and arguments surround the name.
    let caller = function(group(header, 1));
    Some(assertion(&header[2], caller.rsplit(' ').next()?))
}

fn musl(header: &Captures<'_>, _: &str) -> Option<String> {
    Some(assertion(&header[1], &function(&header[2])))
}

fn assertion(expression: &str, caller: &str) -> String {
    let place = if caller.is_empty() { String::new() } else { format!(" in {caller}") };
    format!("assertion {}{place}", source(expression))
}

fn cpp(header: &Captures<'_>, report: &str) -> Option<String> {
    let what = pattern!(r"^  what\(\):  (.*)").captures(first_lines(report, 5));
    Some(exception(&source(&header[1]), what.as_ref().map_or("", |what| group(what, 1))))
}

fn sanitizer(header: &Captures<'_>, report: &str) -> Option<String> {
    let kind = header[2].split(" on ").next()?;
    let what = format!("{} {}", &header[1], message(kind));
    Some(native_frames(report).unwrap_or_default().signature(&what))
}

fn undefined_behavior(header: &Captures<'_>, report: &str) -> Option<String> {
    let kind = header[2].split(':').next()?;
    let what = format!("{} at {}", message(kind), file_name(&header[1]));
    Some(native_frames(report).unwrap_or_default().signature(&what))
}

/// Describes the backtrace of a signal handler. The report begins at the last line about a signal
/// or an assertion before the frames.
fn signal_handler(_: &Captures<'_>, report: &str) -> Option<String> {
    let first_frame = native_frame().find(first_lines(report, LINES_BEFORE_FRAMES_MAX))?;
    let (_, between) = report[..first_frame.start()].split_once('\n')?;
    let frames = native_frames(report)?;
    if pattern!(SIGNAL).is_match(between) {
        return None;
    }
    // Redis and its forks have their own `assert`.
    let failed = pattern!("'(.*)' is not true$").captures(between);
    let what = failed.map(|failed| assertion(&failed[1], "")).unwrap_or_default();
    let frames = backtrace_after(first_frame, report).unwrap_or_else(|| frames.below_handler());
    Some(frames.signature(&what))
}

/// Redis prints the frame that crashed by itself, and then the backtrace of each thread. Returns
/// the one that has this frame again, from there on.
fn backtrace_after(frame: Match<'_>, report: &str) -> Option<Frames> {
    let later = report[frame.end()..].strip_prefix("\n\n")?;
    if !native_frames(frame.as_str())?.names_a_function() {
        return None;
    }
    native_frames(&later[later.find(frame.as_str())?..])
}

/// Frames as debuggers and sanitizers print them, or as `backtrace_symbols` does.
pub(super) fn native_frame() -> Pattern {
    pattern!(
        r"(?x) ^\ *\#\d+\ +(?:0x[0-9a-f]+\ +)?(?:in\ +)?([A-Za-z_][^\s+(]*)?.*
             | ^.*?\((.*?)\+0x[0-9a-f]+\)\ ?\[0x[0-9a-f]+\]$"
    )
}

fn native_frames(report: &str) -> Option<Frames> {
    let runtime = pattern!(
        r"(?x) /lib(?:c|pthread|stdc\+\+|[atm]san|ubsan)[.-] | libsanitizer | compiler-rt | sysdeps/
             | \b(?:__interceptor_|__[atm]san_|__libc_|__GI_|__restore_rt|__assert_fail|std::)
             | \b(?:_*sigaction|killpg|raise|gsignal|abort|_start|start_thread|_*clone3?)\b"
    );
    Frames::read(report, native_frame(), runtime)
}

fn go(header: &Captures<'_>, report: &str) -> Option<String> {
    let frame = pattern!(r"^ *(?:\S*/)?([\w%-]+\.\S+|panic)\([^()\n]*\)$");
    let runtime =
        pattern!(r"^ *(?:panic\(|runtime[./]|internal/|go\.uber\.org/zap)|\.Panic(?:f|ln)?\(");
    let frames = Frames::read(report, frame, runtime)?;
    // A signal from outside finds all goroutines waiting, and they are printed in any order.
    let first = pattern!(r"^goroutine [1-9].*\[(\w+).*\n(.*)").captures(report);
    let is_idle = first.is_some_and(|it| &it[1] != "running" && !it[2].starts_with("runtime.cgo"));
    let frames = if is_idle && header[0].starts_with("SIG") { Frames::default() } else { frames };
    Some(frames.signature(&message(&header[0])))
}

fn rust(header: &Captures<'_>, report: &str) -> Option<String> {
    // Before Rust 1.73, the message came first: `panicked at 'text', src/log.rs:2:5`.
    let (text, file) = match header[1].strip_prefix('\'').and_then(|it| it.rsplit_once("', ")) {
        Some(parts) => parts,
        None => (report.lines().nth(1).unwrap_or_default(), &header[1]),
    };
    let what = format!("panic at {}: {}", file_name(file), message(text));
    Some(rust_frames(report).signature(&what))
}

pub(super) fn rust_frames(report: &str) -> Frames {
    let own = report.split("\nthread '").next().unwrap_or_default();
    let frame = pattern!(r"^ +\d+: +(?:0x[0-9a-f]+ - )?(.+)");
    let runtime =
        pattern!(r"(?::|-) <?(?:(?:std|core|alloc|__rustc|tokio)[:\[]|rust_|_|<unknown>)");
    Frames::read(own, frame, runtime).unwrap_or_default()
}

/// Names the root cause, because the exceptions that wrap it are the same for many bugs.
fn java(header: &Captures<'_>, report: &str) -> Option<String> {
    let frame = pattern!(r"^\s+at (?:\S+/)?(?:[\w$]+\.)*([\w$]+\.[\w$<>]+)\(");
    let runtime = pattern!(r"at (?:\S+/)?(?:java|javax|jdk|sun|scala|kotlin)\.");
    let next = pattern!(format!(r#"^(?:Exception in thread ".*" )?{JAVA_EXCEPTION}"#));
    // The report ends where the next exception begins.
    let end = next.find_at(report, header[0].len()).map_or(report.len(), |it| it.start());
    let own = &report[..end];

    let cause = pattern!(format!("^Caused by: {JAVA_EXCEPTION}")).captures_iter(own).last();
    let root = cause.as_ref().unwrap_or(header);
    let frames = Frames::read(&own[root.get(0)?.start()..], frame, runtime);
    let frames = if cause.is_some() { frames.unwrap_or_default() } else { frames? };
    Some(frames.signature(&exception(&root[1], group(root, 2))))
}

fn jvm(_: &Captures<'_>, report: &str) -> Option<String> {
    let error = pattern!(r"^#  (\w[\w ]*)").captures(report)?;
    let frame = pattern!(r"^# Problematic frame:\n# \w +(?:\[(\S+?)\+\w+\] *|\d+ \w+ )?([\w.$:]*)");
    let place = frame.captures(report).map(|found| match group(&found, 2) {
        "" => format!(" in {}", function(group(&found, 1))),
        name => format!(" in {}", function(name)),
    });
    Some(format!("JVM {}{}", message(&error[1]), place.unwrap_or_default()))
}

/// Describes a Python traceback. A message may have any data, so the statement that raised the
/// exception stands in for it.
fn python(_: &Captures<'_>, report: &str) -> Option<String> {
    // The members of an `ExceptionGroup` are drawn in a box.
    let report = &*pattern!(r"^ +\| ").replace_all(report, "");
    // A class has a module or mixed case, unlike the `INFO:` or `info:` of another thread.
    let class = pattern!(r"^((?:[\w<>]+\.)+[A-Za-z_]\w*|[A-Z]\w*[a-z]\w*)(?:: |:?$)");
    let first_frame = pattern!(r#"^ +File ""#).find(report)?;
    let class = class.captures_at(report, first_frame.start())?;
    let trace = &report[..class.get(0)?.start()];
    let innermost = trace.rsplit("File \"").next()?;
    let what = match pattern!(r"^ +((?:assert|raise) .*)").captures(innermost) {
        Some(statement) if statement[1].contains(&class[1]) => source(&statement[1]),
        Some(statement) => format!("{}: {}", source(&class[1]), source(&statement[1])),
        None => source(&class[1]),
    };
    Some(python_frames(trace)?.reversed().signature(&what))
}

fn python_fatal(header: &Captures<'_>, report: &str) -> Option<String> {
    let current = report.find("Current thread ").unwrap_or_default();
    Some(python_frames(&report[current..]).unwrap_or_default().signature(&message(&header[1])))
}

fn python_frames(trace: &str) -> Option<Frames> {
    let standard_library = pattern!(r#""<frozen |/python3[\d.]*/\w+(?:/|\.py)"#);
    Frames::read(trace, pattern!(r#"^ +File ".*", line \d+,? in (\S+)"#), standard_library)
}

fn node(header: &Captures<'_>, report: &str) -> Option<String> {
    Some(node_frames(report)?.signature(&exception(&header[1], group(header, 2))))
}

pub(super) fn node_frames(report: &str) -> Option<Frames> {
    let frame = pattern!(
        r"(?x) ^\ +at\ (?:async\ )?
               (?: (\S.*?)\ (?:\[as\ \S+\]\ )?\(.*\) | (?:\S*/)?([^/\s]+):\d+:\d+ ) (?:\ \{)?$"
    );
    Frames::read(report, frame, pattern!(r"[ (]node:|\(<anonymous>\)"))
}

fn erlang(header: &Captures<'_>, report: &str) -> Option<String> {
    let frame = pattern!(
        r"(?x) in\ (?:function|call\ from)\ +(\S+)/\d
             | \{(\w+),\s*('[^']+'|\w+),\s*(?:\d+|\[.*\]),\s*\[(?:\{file|\{_|\]\})"
    );
    let runtime = pattern!(r"[{ ](?:erlang|gen\w*|proc_lib|init|escript|erl_eval)[:,]|  \w+/");
    let own = pattern!(r"\n(?:\*\* Client |init terminating)").split(report).next()?;
    Some(Frames::read(own, frame, runtime)?.signature(header[1].trim_end()))
}

/// Returns an exception's class, and its message up to the first colon. What follows that is
/// usually data, as in `no such key: apple`.
fn exception(class: &str, text: &str) -> String {
    match message(text.split(": ").next().unwrap_or_default()) {
        text if text.is_empty() => class.into(),
        text => format!("{class}: {text}"),
    }
}

/// Returns the name of a source file without its directory, which depends on where it was built.
fn file_name(path: &str) -> String {
    source(path.rsplit('/').next().unwrap_or(path))
}

fn group<'a>(found: &Captures<'a>, index: usize) -> &'a str {
    found.get(index).map_or("", |it| it.as_str())
}

pub(super) fn glog_frame() -> Pattern {
    pattern!(r"^ +@ +0x[0-9a-f]+ +(?:\d+ +)?(?:\(anonymous namespace\)::)?(.*)")
}

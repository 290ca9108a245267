//! Why a process ended. The harness decides that once, from its status and its whole log.

use serde::{Deserialize, Serialize};

use super::ProcessEnd;

/// The exit code of a Rust program after a panic, whatever its panic hook has printed.
const RUST_PANIC: ProcessEnd = ProcessEnd::Exited(101);
/// The texts that precede a sanitizer's name in its report, as in `==ERROR: AddressSanitizer: `.
const SANITIZER_PREFIXES: [&str; 3] = ["==ERROR: ", "WARNING: ", "SUMMARY: "];
/// The names of the sanitizers, without the suffix `Sanitizer`.
const SANITIZERS: [&str; 6] =
    ["Address", "HWAddress", "Leak", "Memory", "Thread", "UndefinedBehavior"];
/// The headers with which runtimes and glibc report a memory error or a data race.
const MEMORY_ERRORS: [&str; 11] = [
    // It follows reports that may have come long before the exit.
    "ThreadSanitizer: reported ",
    // Go and the JVM catch the signal, and print its name.
    "SIGSEGV: segmentation violation",
    "#  SIGSEGV (0xb)",
    "WARNING: DATA RACE",
    "fatal error: concurrent map ",
    "double free or corruption (",
    "free(): double free detected",
    "malloc(): ",
    "corrupted size vs. prev_size",
    "*** stack smashing detected ***",
    "*** buffer overflow detected ***",
];

/// Why a process ended. If several apply, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EndCause {
    /// An exit with any code, also after an ordinary exception: that is how a worker usually exits
    /// when it loses its database. A restart policy allows only this.
    Deliberate,
    /// A signal that is no request to shut down, such as SIGABRT or SIGKILL.
    Signal,
    /// A panic, a failed assertion, or a fatal error of the runtime. Many servers end so on purpose
    /// when their disk fails.
    Panic,
    /// A segmentation fault, a division by zero, a corrupt heap or the report of a sanitizer. No
    /// program does that on purpose, so no fault exempts it.
    MemoryError,
}

impl EndCause {
    /// Returns what the status of a process says by itself.
    pub fn of_status(end: &ProcessEnd) -> Self {
        if end.is_never_deliberate() {
            Self::MemoryError
        } else if *end == RUST_PANIC {
            Self::Panic
        } else if end.signal().is_some() && !end.is_orderly_shutdown() {
            Self::Signal
        } else {
            Self::Deliberate
        }
    }
}

/// Whether a log line reports a memory error or a data race. Headers are matched exactly as
/// printed, because a healthy server may log the same words.
pub fn reports_memory_error(line: &str) -> bool {
    let sanitizer = |prefix| Some(line.split_once(prefix)?.1.split_once("Sanitizer: ")?.0);
    let counts_races = line.contains("Found ") && line.ends_with(" data race(s)");
    counts_races
        || SANITIZER_PREFIXES.into_iter().filter_map(sanitizer).any(|it| SANITIZERS.contains(&it))
        || MEMORY_ERRORS.iter().any(|header| line.contains(header))
}

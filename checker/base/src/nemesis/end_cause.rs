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
/// The headers with which runtimes report a memory error or a data race.
const MEMORY_ERRORS: [&str; 5] = [
    // It follows reports that may have come long before the exit.
    "ThreadSanitizer: reported ",
    // Go and the JVM catch the signal, and print its name.
    "SIGSEGV: segmentation violation",
    "#  SIGSEGV (0xb)",
    "WARNING: DATA RACE",
    "fatal error: concurrent map ",
];
/// The messages of glibc for a corrupt heap or stack that name no function. These two lists follow
/// its `malloc/malloc.c` and `debug/`.
const GLIBC_ERRORS: [&str; 11] = [
    "double free or corruption (",
    "corrupted size vs. prev_size",
    "corrupted double-linked list",
    "invalid fastbin entry (free)",
    "break adjusted to free malloc space",
    "malloc: top chunk is corrupt",
    // Its own assertions since 2.36. Earlier ones name `malloc.c`.
    "Fatal glibc error: malloc",
    // Until 2.25, one of these preceded every message.
    "*** Error in `",
    "*** glibc detected ***",
    "*** stack smashing detected ***",
    "*** buffer overflow detected ***",
];
/// The functions with which the others begin, as in `free(): invalid pointer`.
const GLIBC_FUNCTIONS: [&str; 10] = [
    "malloc",
    "free",
    "realloc",
    "munmap_chunk",
    "mremap_chunk",
    "malloc_consolidate",
    "int_mallinfo",
    "__malloc_info",
    "tcache_thread_shutdown",
    "_int_memalign",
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
        || MEMORY_ERRORS.iter().chain(&GLIBC_ERRORS).any(|header| line.contains(header))
        || is_error_of_glibc_function(line)
        || line.contains(": malloc.c:") && line.contains(": Assertion ")
}

/// `perror` begins its text with a capital, as in `malloc(): Cannot allocate memory`.
fn is_error_of_glibc_function(line: &str) -> bool {
    let Some((before, message)) = line.split_once("(): ") else { return false };
    let function = before.rsplit(|it: char| !it.is_alphanumeric() && it != '_').next();
    GLIBC_FUNCTIONS.contains(&function.unwrap_or_default())
        && message.starts_with(char::is_lowercase)
}

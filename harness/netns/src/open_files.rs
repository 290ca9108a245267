//! The limit of open files: the harness takes all that it may, and its programs get the user's.
//!
//! A server sizes its tables by the limit, and `select` fails above 1,024. So a program would
//! behave differently than outside a run if it inherited the harness's.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// So many descriptors must stay free, because it takes some to find and end processes.
const RESERVE: u64 = 32;

static ORIGINAL: OnceLock<u64> = OnceLock::new();

/// Returns the soft limit of this process.
pub fn limit() -> u64 {
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// Sets the soft limit of this process, as far as the hard one allows.
pub fn set_limit(files: u64) -> io::Result<()> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    let current = Some(files.min(maximum.unwrap_or(u64::MAX)));
    Ok(setrlimit(Resource::Nofile, Rlimit { current, maximum })?)
}

/// Raises the soft limit of this process to the hard one, if the kernel allows it.
pub fn raise_limit() {
    let original = limit();
    if set_limit(u64::MAX).is_ok() {
        ORIGINAL.get_or_init(|| original);
    }
}

/// Returns the limit before [`raise_limit`], if that has raised it.
pub fn original_limit() -> Option<u64> {
    ORIGINAL.get().copied().filter(|original| *original != limit())
}

/// Gives a child the original limit. That takes a full `fork`, so `faultline guard` and the keeper,
/// which start most programs, set it themselves.
pub fn restore_limit_at_start(command: &mut Command) {
    if let Some(original) = original_limit() {
        // SAFETY: Between fork and exec only async-signal-safe calls are allowed. These are two
        // system calls: they neither allocate nor lock.
        unsafe { command.pre_exec(move || set_limit(original)) };
    }
}

/// Whether this process has begun to use its reserve.
///
/// The kernel always hands out the lowest free number, so it is enough to look at the first ones of
/// the reserve. Unlike counting, that is cheap and needs no descriptor.
pub fn are_scarce() -> bool {
    let first = limit().saturating_sub(RESERVE);
    let is_open = |number| Path::new(&format!("/proc/self/fd/{number}")).is_symlink();
    (first..first + RESERVE / 2).any(is_open)
}

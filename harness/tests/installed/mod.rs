//! Programs that some tests need. Without them these tests are skipped, and say so.

use std::io::Write;
use std::path::Path;
use std::process::Command;

/// Whether a program is on the `PATH`, or a static library (`libc.a`) where the C compiler looks.
/// If not, the test is skipped.
pub(crate) fn installed(part: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = if part.ends_with(".a") {
        has_library(part)
    } else {
        std::env::split_paths(&path).any(|directory| directory.join(part).is_file())
    };
    if !found {
        skip_without(part);
    }
    found
}

/// Says that a test is skipped for want of a part. Fails it where all systems must be there.
pub(crate) fn skip_without(part: &str) {
    assert!(std::env::var_os("FAULTLINE_REQUIRE_SYSTEMS").is_none(), "{part} is missing");
    // Test runners hide what a passing test prints, but not what it writes itself.
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    let _ = writeln!(std::io::stderr(), "skipped: {test} needs {part}");
}

/// The compiler responds with a path only if it finds the library.
fn has_library(name: &str) -> bool {
    let asked = Command::new("cc").arg(format!("-print-file-name={name}")).output();
    asked.is_ok_and(|description| {
        Path::new(String::from_utf8_lossy(&description.stdout).trim()).is_absolute()
    })
}

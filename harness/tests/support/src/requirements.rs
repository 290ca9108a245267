//! What some tests need of the host. Without it these tests are skipped, and say so.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::repository;

/// Whether a program is on the `PATH`, or a static library (`libc.a`) where the C compiler looks.
/// If not, the test is skipped.
pub fn installed(part: &str) -> bool {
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

/// Whether this user may mount the disks of `power_loss`. If not, the test is skipped.
pub fn can_lose_power() -> bool {
    let works = std::fs::File::options().read(true).write(true).open("/dev/fuse").is_ok();
    if !works {
        skip_without("/dev/fuse");
    }
    works && has_namespaces()
}

/// Whether this user may create network namespaces, which Docker and Ubuntu 24.04 forbid by
/// default. If not, the test is skipped. `doctor` is not asked, because its bugs would skip tests.
pub fn has_namespaces() -> bool {
    let is_refused = |flags| {
        let output = Command::new("unshare").args([flags, "true"]).output();
        output.is_ok_and(|output| !output.status.success())
    };
    let works = !is_refused("-n") || !is_refused("-rn");
    if !works {
        skip_without("user namespaces");
    }
    works
}

/// Whether this test can start programs as other users. If not, it is skipped.
pub fn is_root() -> bool {
    let is_root = rustix::process::geteuid().is_root();
    if !is_root {
        skip_without("root");
    }
    is_root
}

/// Whether this architecture has the fault `clock`. If not, the test is skipped.
pub fn can_skew_clocks() -> bool {
    let works = cfg!(target_arch = "x86_64");
    if !works {
        skip_without("x86-64, for `clock`");
    }
    works
}

/// Returns a file or directory of other projects' histories, which are in `FAULTLINE_DATA`, or in
/// `../shared/data` beside the repository. Without it, the test is skipped.
pub fn shared_data(name: &str) -> Option<PathBuf> {
    let directory =
        std::env::var("FAULTLINE_DATA").unwrap_or_else(|_| repository("../shared/data"));
    let path = Path::new(&directory).join(name);
    if !path.exists() {
        skip_unless_required("FAULTLINE_REQUIRE_DATA", &path.display().to_string());
        return None;
    }
    Some(path)
}

/// Says that a test is skipped for want of a part. Fails it where all systems must be there.
pub fn skip_without(part: &str) {
    skip_unless_required("FAULTLINE_REQUIRE_SYSTEMS", part);
}

/// Says that a test is skipped for want of a part. Fails it if the environment variable is set.
pub fn skip_unless_required(variable: &str, part: &str) {
    assert!(std::env::var_os(variable).is_none(), "{variable} is set, but {part} is missing");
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

//! are stored of other projects. They lie beside a checkout, never in it.

use std::io::Write;
use std::path::{Path, PathBuf};

/// The file or directory `name` of the shared data: `../shared/data` beside the workspace, or
/// `FAULTLINE_DATA`. Without it a test is skipped, and says so; where
/// `FAULTLINE_REQUIRE_DATA` is set it fails.
pub(crate) fn shared_data(name: &str) -> Option<PathBuf> {
    let beside = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/data");
    let directory = std::env::var_os("FAULTLINE_DATA").map_or_else(beside, PathBuf::from);
    let path = directory.join(name);
    if path.exists() {
        return Some(path);
    }
    let required = std::env::var_os("FAULTLINE_REQUIRE_DATA").is_some();
    assert!(!required, "FAULTLINE_REQUIRE_DATA is set, but there is no {}", path.display());
    // Test runners hide what a passing test prints, but not what it writes itself.
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    let _ = writeln!(std::io::stderr(), "skipped: {test} needs {}", path.display());
    None
}

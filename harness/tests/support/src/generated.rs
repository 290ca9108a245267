//! Files of the repository that a test generates from the code.

use crate::place::repository;

/// Whether tests write their generated files again.
pub fn updates_files() -> bool {
    std::env::var_os("FAULTLINE_UPDATE").is_some()
}

/// Asserts that a file of the repository has this text, or writes it if [`updates_files`].
#[track_caller]
pub fn assert_current(file: &str, current: &str) {
    let path = repository(file);
    if updates_files() {
        std::fs::write(&path, current).expect(file);
    }
    let committed = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(committed == current, "FAULTLINE_UPDATE=1 writes {file} again");
}

//! Wrong and hostile input. In debug builds and in CI, an overflow makes the binary panic.

mod bad_input;
mod hostile_input;
#[expect(dead_code, reason = "other test binaries use the rest")]
#[path = "../installed/mod.rs"]
mod installed;
#[expect(dead_code, reason = "other test binaries use the rest")]
#[path = "../scheduler/mod.rs"]
mod scheduler;
#[expect(dead_code, reason = "other test binaries use the rest")]
#[path = "../support/mod.rs"]
mod support;

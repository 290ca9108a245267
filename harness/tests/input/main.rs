//! Wrong and hostile input. In debug builds and in CI, an overflow makes the binary panic.

mod bad_input;
mod flags;
mod hostile_input;

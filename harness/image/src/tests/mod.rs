//! Tests of the whole crate, and the made-up images, servers and processes that they use.

mod cache;
pub(crate) mod images;
mod integration;
mod local;
mod mock_registry;
mod server;
mod user;

/// Asserts that something failed with a message that has all these parts.
#[track_caller]
pub(crate) fn assert_error<T>(result: anyhow::Result<T>, parts: &[&str]) {
    let message = format!("{:#}", result.err().expect("it fails"));
    assert!(parts.iter().all(|part| message.contains(part)), "{message} lacks one of {parts:?}");
}

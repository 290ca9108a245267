//! Probes that need namespaces of their own. Another process makes them, because there is no way
//! back from a user namespace.

use std::process::{Command, Stdio};
use std::sync::LazyLock;

use faultline_base::sanitize;
use faultline_os::processes::OURSELVES;

/// Checks that a datagram passes from one network namespace to another through the switch.
pub(super) fn switch() -> Result<String, String> {
    static RESULT: LazyLock<Result<(), String>> = LazyLock::new(|| probe("--switch"));
    RESULT.clone().map(|()| "a datagram passed from one network namespace to another".into())
}

/// Checks that a file system can be mounted that loses what was not synced, and nothing else.
pub(super) fn lossy_disk() -> Result<String, String> {
    static RESULT: LazyLock<Result<(), String>> = LazyLock::new(|| probe("--lossy-disk"));
    RESULT
        .clone()
        .map(|()| "after a simulated power loss, a disk kept exactly the synced data".into())
}

fn probe(of: &str) -> Result<(), String> {
    let mut command = Command::new(OURSELVES);
    command.args(["first-process", "--try", of]).stdin(Stdio::null());
    let output = command.output().map_err(|error| error.to_string())?;
    if output.status.success() {
        return Ok(());
    }
    let description = String::from_utf8_lossy(&output.stderr);
    Err(match description.lines().last() {
        Some(reason) => sanitize::line(&reason),
        None => format!("the probe ended with {}", output.status),
    })
}

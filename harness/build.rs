//! Passes the commit to the binary, for `run.json`. Only this crate is rebuilt after a commit.

use std::process::Command;

fn main() {
    println!("cargo:rerun-if-changed=../.git/HEAD");
    println!("cargo:rerun-if-changed=../.git/logs/HEAD");
    let commit = Command::new("git").args(["rev-parse", "--short=12", "HEAD"]).output();
    if let Some(commit) = commit.ok().filter(|output| output.status.success()) {
        println!(
            "cargo:rustc-env=FAULTLINE_COMMIT={}",
            String::from_utf8_lossy(&commit.stdout).trim()
        );
    }
}

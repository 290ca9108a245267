//! Embeds in the binary its commit, for `run.json`, and whether it is optimised. Links it to start
//! quickly. Only this crate is rebuilt after a commit.

use std::env::var;
use std::process::Command;

fn main() {
    // Each test command starts through two copies of the binary, and relocating one takes longer
    // than all their work. A static binary has its own mode of linking.
    let is_static = var("CARGO_CFG_TARGET_FEATURE").is_ok_and(|it| it.contains("crt-static"));
    if var("CARGO_CFG_TARGET_OS").is_ok_and(|it| it == "linux") && !is_static {
        println!("cargo:rustc-link-arg-bins=-no-pie");
    }
    if var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo:rustc-env=FAULTLINE_UNOPTIMISED=1");
    }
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

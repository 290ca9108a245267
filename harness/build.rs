//! Embeds in the binary its commit, for `run.json`, and whether it is optimised. Links it to start
//! quickly. Only this crate is rebuilt after a commit.

use std::env::var;
use std::path::Path;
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
    println!("cargo:rerun-if-changed=build.rs");
    for name in ["HEAD", "logs/HEAD"] {
        // For a file that is missing, every Cargo command would replace the binary.
        if let Some(file) = rev_parse(&["--git-path", name])
            && Path::new(&file).exists()
        {
            println!("cargo:rerun-if-changed={file}");
        }
    }
    if let Some(commit) = rev_parse(&["--short=12", "HEAD"]) {
        println!("cargo:rustc-env=FAULTLINE_COMMIT={commit}");
    }
}

/// Returns what `git rev-parse` prints, or None outside a repository.
fn rev_parse(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").arg("rev-parse").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_string())
}

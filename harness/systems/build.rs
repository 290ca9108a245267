//! Compiles the replacement for `libvoidstar.so`, which the binary carries with it.

use std::path::{Path, PathBuf};
use std::process::Command;

const SOURCE: &str = "src/system_file/nodes/sdk/voidstar.c";

fn main() {
    println!("cargo:rerun-if-changed={SOURCE}");
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it"));
    // A static program loads a C library only if one is named, and musl takes this name for itself.
    // An empty one adds the name without the symbol versions of this machine.
    let libc = out.join("empty.so");
    link(&["-xc", "/dev/null", "-Wl,-soname,libc.so.6"], &libc);
    link(&[SOURCE, "-Wl,--no-as-needed", &libc.to_string_lossy()], &out.join("libvoidstar.so"));
}

fn link(inputs: &[&str], library: &Path) {
    let compiler = cc::Build::new().get_compiler().to_command();
    // The flags of the target may ask for a static program.
    let flags = compiler.get_args().filter(|it| !it.to_string_lossy().starts_with("-static"));
    let status = Command::new(compiler.get_program())
        .args(flags)
        .args(["-shared", "-fPIC", "-nostdlib", "-fno-stack-protector", "-U_FORTIFY_SOURCE"])
        .args(["-O1", "-s", "-o"])
        .arg(library)
        .args(inputs)
        .status();
    assert!(status.is_ok_and(|status| status.success()), "cannot compile {SOURCE}");
}

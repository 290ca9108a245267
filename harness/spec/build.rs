//! Embeds the workloads of the repository in the binary.

use std::fmt::Write;
use std::path::{Path, PathBuf};

fn main() {
    let manifest = std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it");
    let directory = Path::new(&manifest).join("workloads");
    let mut table = String::from("&[");
    for name in workloads(&directory, "") {
        let path = directory.join(&name);
        write!(table, "({name:?}, include_str!({path:?})), ").expect("a text takes everything");
    }
    let out = std::env::var_os("OUT_DIR").expect("cargo sets it");
    std::fs::write(Path::new(&out).join("workloads.rs"), table + "]")
        .expect("cargo made the directory");
}

/// Returns the YAML files below a directory, sorted. Leaves out runs, and the toys of the
/// tutorials, which are nothing without their servers.
fn workloads(root: &Path, inside: &str) -> Vec<String> {
    let directory = root.join(inside);
    println!("cargo:rerun-if-changed={}", directory.display());
    let entries = std::fs::read_dir(&directory).expect("the workloads are a part of the package");
    let mut paths: Vec<PathBuf> =
        entries.map(|entry| entry.expect("it can be read").path()).collect();
    paths.sort();
    let mut found = Vec::new();
    for path in paths {
        let name = path.file_name().expect("it is in a directory").to_string_lossy().into_owned();
        let inside = if inside.is_empty() { name.clone() } else { format!("{inside}/{name}") };
        if path.is_dir() && name != "runs" && !name.starts_with("toy") {
            found.extend(workloads(root, &inside));
        } else if name.ends_with(".yaml") {
            found.push(inside);
        }
    }
    found
}

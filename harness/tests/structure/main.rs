//! Rules of the workspace that Cargo does not enforce: no cycles between modules, lines that fit, a
//! code map that is complete, and tests in their place.

mod documents;
mod layers;
mod line_width;
mod links;
mod profiles;
mod size;
mod tests_in_place;
mod writers;

use std::path::{Path, PathBuf};

/// The crates that wrap one interface of the kernel each. They are no layers of the harness.
const KERNEL_CRATES: [&str; 4] = ["lossyfs", "netns", "seccomp", "vdso"];

/// The directories of the crates whose sources must obey the rules.
fn crates() -> Vec<PathBuf> {
    let tops = ["checker", "harness", "node"].map(|name| workspace().join(name));
    let layers = std::fs::read_dir(&tops[1]).unwrap().map(|entry| entry.unwrap().path());
    let layers = layers.filter(|path| !KERNEL_CRATES.iter().any(|name| path.ends_with(name)));
    layers.chain(tops).filter(|path| path.join("src").is_dir()).collect()
}

/// The top of the workspace.
fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

/// All files below `folder` with one of these extensions, sorted. Skips build output, the records
/// of runs and hidden folders.
fn files(folder: &Path, extensions: &[&str]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).unwrap() {
            let entry = entry.unwrap();
            let (path, name) = (entry.path(), entry.file_name());
            let name = name.to_string_lossy();
            if entry.file_type().unwrap().is_dir() {
                let is_output = name == "target" || name == "runs" && !path.join("mod.rs").exists();
                if !name.starts_with('.') && !is_output {
                    folders.push(path);
                }
            } else if extensions.iter().any(|e| path.extension().is_some_and(|own| own == *e)) {
                found.push(path);
            }
        }
    }
    found.sort();
    found
}

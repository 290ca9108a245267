//! Rules of the workspace that Cargo does not enforce: no cycles between modules, lines that fit,
//! links that lead somewhere, and tests in their place.

mod ci;
mod documents;
mod layers;
mod line_width;
mod links;
mod tests_in_place;
mod writers;

use std::path::{Path, PathBuf};

/// The crates that wrap one interface of the kernel each. They are no layers of the harness.
const KERNEL_CRATES: [&str; 4] = ["lossyfs", "netns", "seccomp", "vdso"];
/// The packages outside the workspace.
const OUTSIDE: [&str; 3] = ["checker/bench", "checker/fuzz", "node/fuzz"];
/// The names of the modules that only tests use.
const TEST_MODULES: [&str; 3] = ["tests", "oracle", "integration"];

/// Whether a file or module is in one of [`TEST_MODULES`].
fn is_test_code(path: &Path) -> bool {
    path.with_extension("").iter().any(|part| TEST_MODULES.iter().any(|name| part == *name))
}

/// The directories of the crates whose sources must obey the rules.
fn crates() -> Vec<PathBuf> {
    let tops = ["checker", "harness", "node"].map(|name| workspace().join(name));
    let entries = tops.iter().flat_map(|top| std::fs::read_dir(top).unwrap());
    let mut crates: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    crates.extend(tops);
    crates.retain(|path| path.join("src").is_dir());
    crates.retain(|path| !KERNEL_CRATES.iter().chain(&OUTSIDE).any(|name| path.ends_with(name)));
    crates
}

/// The top of the workspace.
fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

/// All files below `directory` with one of these extensions, sorted. Skips build output, the
/// records of runs and hidden directories.
fn files(directory: &Path, extensions: &[&str]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut directories = vec![directory.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in std::fs::read_dir(&directory).unwrap() {
            let entry = entry.unwrap();
            let path = entry.path();
            let name = entry.file_name();
            let name = name.to_string_lossy();
            if entry.file_type().unwrap().is_dir() {
                let is_output = name == "target" || name == "runs" && !path.join("mod.rs").exists();
                if !name.starts_with('.') && !is_output {
                    directories.push(path);
                }
            } else if extensions.iter().any(|e| path.extension().is_some_and(|own| own == *e)) {
                found.push(path);
            }
        }
    }
    found.sort();
    found
}

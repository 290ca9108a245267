//! Finds the copies of the user's project that a test command must not see.
//!
//! `pytest`, `vitest` and `go test ./...` collect every test below their working directory. `runs/`
//! is usually there, and has the project again: as each node sees it, and as each run has saved it.

use std::path::{Path, PathBuf};

use faultline_os::private_root::PrivateRoot;

use crate::Program;
use crate::system_file::file::COPIES;

/// Lists those below the working directory of a program. One that names a copy, as with
/// `node.root`, sees them all.
pub(super) fn in_sight_of(program: &Program, run: &Path) -> Vec<PathBuf> {
    let start = program.directory.as_ref().and_then(|it| it.canonicalize().ok());
    let Some(runs) = run.parent().filter(|_| start.is_some_and(|it| run.starts_with(it))) else {
        return Vec::new();
    };
    let nodes = entries(&run.join("data"));
    let mut copies = Vec::from_iter(nodes.flat_map(|node| PrivateRoot::directories(&node)));
    if copies.iter().any(|copy| names(program, copy)) {
        return Vec::new();
    }
    let runs = entries(runs).filter(|it| it == run || it.join("run.json").exists());
    copies.extend(runs.map(|run| run.join(COPIES)));
    copies
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    directory.read_dir().into_iter().flatten().flatten().map(|entry| entry.path())
}

fn names(program: &Program, directory: &Path) -> bool {
    let directory = directory.to_string_lossy();
    let mut words = program.arguments.iter().chain(program.environment.iter().map(|(_, it)| it));
    program.path.starts_with(&*directory) || words.any(|word| word.contains(&*directory))
}

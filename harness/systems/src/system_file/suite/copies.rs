//! Finds the copies of the user's project that a test command must not see.
//!
//! `pytest`, `vitest` and `go test ./...` collect every test below their working directory. `runs/`
//! is usually there, and has the project again: as each node sees it, and as each run has saved it.

use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use faultline_os::private_root::PrivateRoot;

use crate::Program;
use crate::system_file::file::COPIES;

/// Where commands write by default.
const OUTPUTS: [&str; 4] = ["runs", "campaign", "search", "audit"];
/// A campaign has its runs in `runs/ENTRY/NAME`.
const DEPTH_MAX: usize = 3;
/// Drivers may start a hundred times a second, beside a thousand stored runs.
const LOOK_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Copies {
    /// The absolute path of the run directory.
    run: PathBuf,
    /// The copies of other runs, and when they were listed.
    others: Mutex<Option<(Instant, Vec<PathBuf>)>>,
}

impl Copies {
    pub(super) fn new(run: PathBuf) -> Self {
        Self { run, others: Mutex::default() }
    }

    /// Lists those to hide from a program. One that names a copy, as with `node.root`, sees all.
    pub(super) fn in_sight_of(&self, program: &Program) -> Vec<PathBuf> {
        let start = program.directory.as_ref().and_then(|it| it.canonicalize().ok());
        let Some(start) = start.filter(|it| self.run.starts_with(it)) else { return Vec::new() };
        let nodes = directories(&self.run.join("data"));
        let mut copies = Vec::from_iter(nodes.flat_map(|node| PrivateRoot::directories(&node)));
        copies.push(self.run.join(COPIES));
        if copies.iter().any(|copy| names(program, copy)) {
            return Vec::new();
        }
        copies.extend(self.of_other_runs(&start));
        copies
    }

    fn of_other_runs(&self, start: &Path) -> Vec<PathBuf> {
        let mut others = self.others.lock().expect("no thread panics while it lists runs");
        others.take_if(|(listed, _)| listed.elapsed() >= LOOK_PAUSE);
        let (_, copies) = others.get_or_insert_with(|| {
            (Instant::now(), self.other_runs(start).iter().map(|run| run.join(COPIES)).collect())
        });
        copies.clone()
    }

    /// Lists the runs beside this one, and those in the usual places.
    fn other_runs(&self, start: &Path) -> Vec<PathBuf> {
        let beside = self.run.parent().into_iter().flat_map(|parent| runs_below(parent, 1));
        let usual = OUTPUTS.iter().flat_map(|name| runs_below(&start.join(name), DEPTH_MAX));
        beside.chain(usual).collect()
    }
}

fn runs_below(directory: &Path, depth: usize) -> Vec<PathBuf> {
    let mut runs = Vec::new();
    for inner in directories(directory) {
        if inner.join("run.json").exists() {
            runs.push(inner);
        } else if depth > 1 {
            runs.extend(runs_below(&inner, depth - 1));
        }
    }
    runs
}

fn directories(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    entries.filter(|it| it.file_type().is_ok_and(|it| it.is_dir())).map(|it| it.path())
}

fn names(program: &Program, directory: &Path) -> bool {
    let directory = directory.to_string_lossy();
    let mut words = program.arguments.iter().chain(program.environment.iter().map(|(_, it)| it));
    program.path.starts_with(&*directory) || words.any(|word| word.contains(&*directory))
}

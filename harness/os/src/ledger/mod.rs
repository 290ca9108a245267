//! `ledger.jsonl` of a run directory: what `faultline cleanup` must undo if this harness is killed.
//!
//! The ledger is written ahead: a line is in the file before the harness does what the line undoes,
//! and another line crosses it out when it is undone. (A process has no pid before it is started,
//! so its line is in the file before the process is announced.) `faultline cleanup`, and every run
//! in the same directory of runs, undoes what was never crossed out.
//!
//! The kernel ends nodes with the harness anyway (`cli/guard.rs`). The ledger is for processes that
//! the kernel misses: children of nodes, and nodes that gave their parent-death signal up. It also
//! has the commands that end faults on an existing cluster.

mod cleanup;
mod identity;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::Mutex;

use serde::{Deserialize, Serialize};

use crate::processes::FreeCommand;

pub use self::cleanup::{
    CleanupReport, OpenRepair, cleanup, end_processes, is_open_elsewhere, open_repairs,
};
pub use self::identity::ProcessIdentity;
pub(crate) use self::identity::RunMark;

/// Its name in a run directory.
const FILE: &str = "ledger.jsonl";
const NO_PANIC: &str = "no thread panics while it writes the ledger";

/// A line of the file.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
enum Line {
    /// The first line: identifies the run.
    Head(Header),
    /// Something that must be undone.
    Undo { id: u64, by: Undo },
    /// The action with this id was undone.
    Done { id: u64 },
    /// The last line: nothing is left to undo.
    Closed {},
}

/// Identifies the run that a ledger belongs to.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Header {
    /// The harness. While it is alive, no other process may clean up.
    harness: ProcessIdentity,
    /// The boot of the machine and the PID namespace, outside which pids mean nothing.
    place: String,
    /// The random id in the environment of all processes of the run ([`RunMark`]).
    mark: String,
}

/// How to undo something.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
enum Undo {
    /// End a process.
    End(ProcessIdentity),
    /// Resume a process that was stopped.
    Continue(ProcessIdentity),
    /// End a fault by a command of the user.
    Run(Repair),
}

impl Undo {
    /// Returns the process that it concerns, if it does.
    fn process(&self) -> Option<&ProcessIdentity> {
        match self {
            Self::End(process) | Self::Continue(process) => Some(process),
            Self::Run(_) => None,
        }
    }
}

/// The command that ends a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Repair {
    /// The fault, for people: `pause n1`.
    pub fault: String,
    pub command: FreeCommand,
}

/// The ledger of the run that this harness executes.
#[derive(Debug)]
pub struct Ledger {
    mark: RunMark,
    book: Mutex<Book>,
}

#[derive(Debug)]
struct Book {
    file: File,
    next_id: u64,
    /// What is not undone yet.
    open: BTreeMap<u64, Undo>,
}

impl Ledger {
    /// Creates the ledger in the directory of a run.
    pub fn create(directory: &Path) -> io::Result<Self> {
        let mark = RunMark::new(identity::random_id()?, directory)?;
        let harness = ProcessIdentity::of(std::process::id())?;
        let header = Header { harness, place: identity::place()?, mark: mark.id.clone() };
        let mut file = File::options().append(true).create_new(true).open(directory.join(FILE))?;
        append(&mut file, &Line::Head(header))?;
        // The name must be there after a crash too.
        File::open(directory)?.sync_all()?;
        let book = Book { file, next_id: 1, open: BTreeMap::new() };
        Ok(Self { mark, book: Mutex::new(book) })
    }

    /// The mark for every process that this run starts.
    pub fn mark(&self) -> &RunMark {
        &self.mark
    }

    /// Records that a process was started.
    pub fn started(&self, pid: u32) -> io::Result<()> {
        self.open(Undo::End(ProcessIdentity::of(pid)?)).map(drop)
    }

    /// Records that a process is about to be stopped.
    pub fn stopping(&self, pid: u32) -> io::Result<()> {
        self.open(Undo::Continue(ProcessIdentity::of(pid)?)).map(drop)
    }

    /// Records that a process was resumed.
    pub fn continued(&self, pid: u32) {
        self.cross_out(|undo| matches!(undo, Undo::Continue(process) if process.pid == pid));
    }

    /// Records that a process ended, whatever was done to it before.
    pub fn ended(&self, pid: u32) {
        self.cross_out(|undo| undo.process().is_some_and(|process| process.pid == pid));
    }

    /// Records that a fault is about to begin that this command has to end. Returns its number.
    pub fn breaking(&self, repair: Repair) -> io::Result<u64> {
        self.open(Undo::Run(repair))
    }

    /// Records that the command of this number has ended its fault.
    pub fn repaired(&self, id: u64) {
        let mut book = self.book.lock().expect(NO_PANIC);
        book.open.remove(&id);
        let _ = write(&mut book.file, &Line::Done { id });
    }

    /// Ends processes that nodes started and left behind, and closes the ledger if nothing is left
    /// to undo.
    pub fn close(&self) {
        self.mark.end_processes();
        let mut book = self.book.lock().expect(NO_PANIC);
        if book.open.is_empty() {
            let _ = write(&mut book.file, &Line::Closed {});
        }
    }

    /// Records something that must be undone, and returns its id.
    fn open(&self, undo: Undo) -> io::Result<u64> {
        let mut book = self.book.lock().expect(NO_PANIC);
        let id = book.next_id;
        // No process survives a crash of the machine, so its line needs no sync.
        let line = Line::Undo { id, by: undo.clone() };
        if undo.process().is_some() {
            write(&mut book.file, &line)?;
        } else {
            append(&mut book.file, &line)?;
        }
        book.next_id += 1;
        book.open.insert(id, undo);
        Ok(id)
    }

    /// Marks the matching entries as done. Write errors are ignored: undoing is idempotent, so a
    /// lost line does no harm.
    fn cross_out(&self, concerned: impl Fn(&Undo) -> bool) {
        let mut book = self.book.lock().expect(NO_PANIC);
        let done: Vec<_> =
            book.open.iter().filter(|(_, undo)| concerned(undo)).map(|(id, _)| *id).collect();
        for id in done {
            book.open.remove(&id);
            let _ = write(&mut book.file, &Line::Done { id });
        }
    }
}

/// Appends a line and waits until it is on the disk.
fn append(file: &mut File, line: &Line) -> io::Result<()> {
    write(file, line)?;
    file.sync_data()
}

/// Appends a line. One that cannot be written whole is truncated again, so that later lines stay
/// readable.
fn write(file: &mut File, line: &Line) -> io::Result<()> {
    let mut text = serde_json::to_vec(line)?;
    text.push(b'\n');
    let length = file.metadata()?.len();
    file.write_all(&text).inspect_err(|_| drop(file.set_len(length)))
}

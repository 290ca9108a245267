//! Makes file operations of nodes fail, wait, or write less than they should.
//!
//! The FUSE disk fails writes and syncs, and disturbs all that comes without a system call
//! (`on_disk.rs`). For the rest, and on a host without FUSE, the kernel holds the system calls that
//! the faults concern, and a thread of the harness responds to each one (`harness/seccomp/`):
//!
//! ```text
//! harness ── starts ──> faultline intercept ── becomes ──> the program
//!    │                     │ installs the filter, and sends its descriptor through standard input
//!    └── supervisor <──────┘
//! ```
//!
//! A held call that no fault concerns is executed as always. If the harness dies, the node dies
//! with it, so no call is left without a response.

mod handover;
mod lose;
mod no_wait;
mod on_disk;
mod outside;
mod process;
mod returning;
mod rules;
mod supervisor;
mod sync;
#[cfg(test)]
mod tests;
mod undo;
mod unsupported;
mod watch;
mod write;

use std::collections::BTreeSet;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use faultline_spec::workload::{Disk, DiskError, Disturbance, FileEvent, FileOperation};
use lossyfs::{DiskControl, Unsupported};
use rustix::io::Errno;
use seccomp::Group;

pub use self::handover::{hand_over, take_over};
use self::on_disk::OnDisk;
use self::outside::Outside;
pub use self::outside::SparedFiles;
pub use self::rules::Counts;
use self::rules::Rules;
use self::undo::Undo;
use self::watch::Watch;
pub use self::watch::{Breakpoint, OBSERVED, OperationCounts, Sighting};
use crate::container::Bind;
use crate::processes::Family;
use crate::processes::kernel::descendants;

/// The intercepted file operations of a node, over all its incarnations.
#[derive(Debug)]
pub struct FileCalls {
    /// The data directory.
    data: PathBuf,
    /// The parts of it that the node sees elsewhere, because it runs in a container.
    volumes: Mutex<Vec<Bind>>,
    /// The operations that faults may disturb.
    operations: Vec<FileOperation>,
    /// The operations that need no interception while the node has a FUSE disk.
    left_to_disk: Vec<FileOperation>,
    /// Whether operations are counted, or faults wait for them.
    is_watched: bool,
    family: Mutex<Family>,
    /// For each test command that runs in the node, whether it has met an error.
    commands: Mutex<Vec<Weak<AtomicBool>>>,
    rules: Mutex<Rules>,
    watch: Mutex<Watch>,
    /// The disk with the data directory, if it may lose its power.
    lossy_disk: Mutex<Option<DiskControl>>,
    /// The unsynced writes, which a failed fsync takes back if there is no FUSE disk.
    undo: Mutex<Undo>,
    /// Whether to look for state outside the data directory.
    follows_opens: bool,
    outside: Mutex<Outside>,
    unsupported: Unsupported,
    blocked_by_mount: Unsupported,
}

impl FileCalls {
    /// Prepares the interception of some operations of a node. Its data directory need not exist
    /// yet.
    pub fn new(data: &Path, operations: Vec<FileOperation>) -> Self {
        Self {
            data: without_links(data),
            volumes: Mutex::default(),
            operations,
            left_to_disk: Vec::new(),
            is_watched: false,
            family: Mutex::default(),
            commands: Mutex::default(),
            rules: Mutex::default(),
            watch: Mutex::default(),
            lossy_disk: Mutex::default(),
            undo: Mutex::default(),
            follows_opens: false,
            outside: Mutex::default(),
            unsupported: Unsupported::default(),
            blocked_by_mount: Unsupported::default(),
        }
    }

    /// Reports the calls that are refused although Linux supports them.
    pub fn reporting_to(self, unsupported: Unsupported) -> Self {
        Self { unsupported, ..self }
    }

    /// Also reports the refused calls that would work if the data directory were no mount point.
    pub fn reporting_mount_to(self, blocked_by_mount: Unsupported) -> Self {
        Self { blocked_by_mount, ..self }
    }

    /// Says which operations the FUSE disk can disturb alone, and whether any are watched.
    pub fn sharing_with_disk(self, left_to_disk: Vec<FileOperation>, is_watched: bool) -> Self {
        Self { left_to_disk, is_watched, ..self }
    }

    /// Says whether to look for state outside the data directory ([`Self::spared_files`]).
    pub fn following_opens(self, follows_opens: bool) -> Self {
        Self { follows_opens, ..self }
    }

    /// Returns the arguments with which `faultline` starts a program whose calls are held.
    pub fn arguments(&self, program: &Path, arguments: &[String], has_input: bool) -> Vec<String> {
        let mut all = vec!["intercept".to_string()];
        if has_input {
            all.push("--input".into());
        }
        if self.follows_opens {
            all.push("--opens".into());
        }
        let is_left = |operation| self.has_fuse_disk() && self.left_to_disk.contains(operation);
        for operation in self.operations.iter().filter(|it| !is_left(it)) {
            all.extend(["--operation".into(), operation.name().into()]);
        }
        all.extend(["--".into(), program.display().to_string()]);
        all.extend_from_slice(arguments);
        all
    }

    /// Sets or clears the FUSE disk of the data directory, and makes it apply this node's faults.
    pub fn set_lossy_disk(self: &Arc<Self>, disk: Option<DiskControl>) {
        if let Some(disk) = &disk {
            disk.inject(Arc::new(OnDisk(Arc::downgrade(self))));
        }
        *lock(&self.lossy_disk) = disk;
    }

    /// Notes where the node sees its data, if it runs in a container.
    pub fn set_volumes(&self, volumes: &[Bind]) {
        let on_host = |bind: &Bind| Bind { source: without_links(&bind.source), ..bind.clone() };
        *self.volumes() = volumes.iter().map(on_host).collect();
    }

    fn volumes(&self) -> MutexGuard<'_, Vec<Bind>> {
        lock(&self.volumes)
    }

    fn lossy_disk(&self) -> Option<DiskControl> {
        lock(&self.lossy_disk).clone()
    }

    fn undo(&self) -> MutexGuard<'_, Undo> {
        lock(&self.undo)
    }

    /// Starts a supervisor for a process that is about to start. Returns what must be its standard
    /// input.
    ///
    /// `input` is what the program reads from its own, if it was started with `--input`.
    pub fn supervise(self: &Arc<Self>, input: Option<Arc<OwnedFd>>) -> io::Result<Stdio> {
        self.note_start();
        let (ours, theirs) = UnixStream::pair()?;
        supervisor::start(ours, input, self.clone(), None)?;
        Ok(Stdio::from(OwnedFd::from(theirs)))
    }

    /// Starts a supervisor for a test command, and returns the command's standard input.
    /// `had_error` is set when a fault makes one of its calls fail.
    pub fn supervise_command(self: &Arc<Self>, had_error: Arc<AtomicBool>) -> io::Result<Stdio> {
        let (ours, theirs) = UnixStream::pair()?;
        lock(&self.commands).retain(|it| it.strong_count() > 0);
        lock(&self.commands).push(Arc::downgrade(&had_error));
        supervisor::start(ours, None, self.clone(), Some(had_error))?;
        Ok(Stdio::from(OwnedFd::from(theirs)))
    }

    /// Holds the operation of an event, also in a later process of the node.
    pub fn break_at(&self, event: &FileEvent) -> Arc<Breakpoint> {
        self.watch().add(event)
    }

    /// Notices the next such operation on any file.
    pub fn watch_for(&self, operation: FileOperation) -> Arc<Sighting> {
        self.watch().add_sighting(operation)
    }

    /// Whether a breakpoint holds an operation.
    pub fn is_holding(&self) -> bool {
        self.watch().is_holding()
    }

    /// Counts the operations in [`OBSERVED`] from now on.
    pub fn start_counting(&self) {
        self.watch().counts = Some(OperationCounts::new());
    }

    /// Returns the operations that were counted since the last call.
    pub fn take_counts(&self) -> OperationCounts {
        self.watch().counts.as_mut().map(std::mem::take).unwrap_or_default()
    }

    fn watch(&self) -> MutexGuard<'_, Watch> {
        lock(&self.watch)
    }

    /// Activates a fault.
    pub fn begin(&self, id: &str, fault: &Disk, seed: u64) {
        // Syncs were not followed since the last fault that loses writes.
        if !self.rules().may_lose() {
            self.undo().keep_all();
        }
        self.rules().begin(id, fault, seed);
    }

    /// Ends a fault. Returns what it did, or None if it was not active.
    pub fn end(&self, id: &str) -> Option<Counts> {
        self.rules().end(id)
    }

    /// Lets all operations pass, while the harness prepares a start of the node.
    pub fn suspend(&self) {
        self.rules().suspend();
    }

    /// Reactivates the faults, for the process that is about to start.
    pub fn resume(&self, incarnation: u64) {
        *lock(&self.family) = Family::default();

        self.rules().resume(incarnation);
    }

    /// Notes the processes of the node, which must be able to end while their disk stalls.
    pub fn set_family(&self, family: Family) {
        *lock(&self.family) = family;
    }

    /// Whether any fault is active.
    pub fn has_fault(&self) -> bool {
        self.rules().any(|_| true)
    }

    /// Whether an active fault has disturbed the node since its latest start.
    pub fn has_disturbed_start(&self) -> bool {
        self.rules().has_disturbed_start()
    }

    pub fn has_fuse_disk(&self) -> bool {
        lock(&self.lossy_disk).is_some()
    }

    /// Whether any call of the node has to be intercepted.
    pub fn is_needed(&self) -> bool {
        !self.operations.is_empty() || self.has_fuse_disk()
    }

    /// Decides about an operation on a file of the data directory. Returns the disturbance with the
    /// id of its fault.
    pub fn disturb(&self, operation: FileOperation, file: &str) -> Option<(Disturbance, String)> {
        self.rules().decide(operation, file)
    }

    /// Whether a failed fsync of this file loses what was written to it.
    pub fn loses(&self, file: &str) -> bool {
        self.rules().loses(file)
    }

    /// Whether a fault still holds up operations.
    pub fn is_active(&self, id: &str) -> bool {
        self.rules().is_active(id)
    }

    /// Returns what a fault has done so far.
    pub fn counts(&self, id: &str) -> Counts {
        self.rules().counts(id)
    }

    /// Returns the files of a fault that a process or its descendants can write to out of sight,
    /// through shared mappings.
    pub fn mapped(&self, id: &str, pid: u32) -> Vec<String> {
        if self.has_fuse_disk() {
            return Vec::new();
        }
        let mapped = std::iter::once(pid).chain(descendants(pid)).flat_map(process::mapped);
        let files: BTreeSet<_> = mapped.filter_map(|path| self.within(&path)).collect();
        let rules = self.rules();
        files.into_iter().filter(|file| rules.covers(id, file)).collect()
    }

    /// Returns the path of a file within the data directory.
    fn within(&self, path: &Path) -> Option<String> {
        let in_volume = |bind: &Bind| Some(bind.source.join(path.strip_prefix(&bind.target).ok()?));
        let on_host = self.volumes().iter().find_map(in_volume);
        let path = on_host.as_deref().unwrap_or(path);
        Some(path.strip_prefix(&self.data).ok()?.to_string_lossy().into())
    }

    fn rules(&self) -> MutexGuard<'_, Rules> {
        lock(&self.rules)
    }
}

fn lock<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    of.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the path by which the kernel knows a directory that may not be there yet.
fn without_links(directory: &Path) -> PathBuf {
    let there = directory.ancestors().skip(1).find_map(|above| {
        let below = directory.strip_prefix(above).ok()?;
        Some(above.canonicalize().ok()?.join(below))
    });
    there.unwrap_or_else(|| directory.to_path_buf())
}

/// Returns the number of an error.
pub fn errno(error: DiskError) -> Errno {
    match error {
        DiskError::Io => Errno::IO,
        DiskError::NoSpace => Errno::NOSPC,
        DiskError::Quota => Errno::DQUOT,
    }
}

/// Returns the group of system calls that execute an operation.
fn group(operation: FileOperation) -> Group {
    match operation {
        FileOperation::Fsync => Group::Fsync,
        FileOperation::Write => Group::Write,
        FileOperation::Read => Group::Read,
        FileOperation::Open => Group::Open,
        FileOperation::Rename => Group::Rename,
    }
}

/// Returns the groups of calls that must be held for some operations. Calls that would go on out of
/// sight are among them. Without an operation, only those are held of which a disk that may lose
/// its power hears nothing (`sync.rs`, `unsupported.rs`).
pub fn groups(operations: &[FileOperation]) -> Vec<Group> {
    let mut held: Vec<_> = operations.iter().copied().map(group).collect();
    if !operations.is_empty() {
        held.push(Group::Asynchronous);
    }
    held.extend([
        Group::SyncAll,
        Group::Allocate,
        Group::RenameFrom,
        Group::Link,
        Group::Remove,
        Group::NoWait,
    ]);
    held
}

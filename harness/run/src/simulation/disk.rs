//! The disk of a simulated machine, with the faults that disturb it.
//!
//! A slow operation is executed at once. The process then does nothing until it would have been
//! done, so that the operation is not observable earlier.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use faultline_os::disk::{DurableWrites, FileCalls, errno};
use faultline_spec::workload::{Disturbance, FileOperation};
use lossyfs::{Choose, DirectoryEntries, Loss, MemoryDisk, TornWrite};
use node::storage::{DataFile, Directory, FileSystem};

/// The directory with the data of the node.
const DATA: &str = "data";

/// A disk, which outlives the processes that use it. Clones are the same disk.
#[derive(Clone, Debug)]
pub(super) struct HostDisk(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    files: MemoryDisk,
    /// The current paths of files that were opened, by their numbers.
    paths: BTreeMap<u64, PathBuf>,
    /// The faults that may disturb it.
    calls: Option<Arc<FileCalls>>,
    /// The time since the start of the run.
    now: Duration,
    /// When the slowest operation of the process is done.
    busy_until: Duration,
    /// The faults that hold up an operation until they end.
    stalled_by: Vec<String>,
}

impl HostDisk {
    pub(super) fn new(rule: DirectoryEntries) -> Self {
        Self(Arc::new(Mutex::new(State {
            files: MemoryDisk::new(rule),
            paths: BTreeMap::new(),
            calls: None,
            now: Duration::ZERO,
            busy_until: Duration::ZERO,
            stalled_by: Vec::new(),
        })))
    }

    /// Records when the writes of clients become durable.
    pub(super) fn follow(&self, writes: DurableWrites) {
        self.lock().files.follow(Box::new(writes));
    }

    /// Returns the data directory for a process that is about to start.
    pub(super) fn directory(&self, calls: Option<Arc<FileCalls>>, now: Duration) -> Directory {
        let mut state = self.lock();
        state.calls = calls;
        state.now = now;
        state.busy_until = now;
        state.stalled_by.clear();
        state.paths.clear();
        drop(state);
        Directory::new(Arc::new(self.clone()), DATA)
    }

    /// Sets the clock. Returns whether the process still waits for an operation.
    pub(super) fn is_busy(&self, now: Duration) -> bool {
        let mut state = self.lock();
        state.now = now;
        let State { calls, stalled_by, .. } = &mut *state;
        stalled_by.retain(|fault| calls.as_ref().is_some_and(|calls| calls.is_active(fault)));
        now < state.busy_until || !state.stalled_by.is_empty()
    }

    pub(super) fn wipe(&self) {
        self.lock().files.clear();
    }

    pub(super) fn lose_power(&self, torn: Option<(TornWrite, Choose<'_>)>) -> io::Result<Loss> {
        self.lock().files.lose_power(torn)
    }

    /// Writes the data of the node to a directory of the real disk, in place of what is there.
    pub(super) fn store(&self, to: &Path) -> io::Result<()> {
        if to.symlink_metadata().is_ok() {
            std::fs::remove_dir_all(to)?;
        }
        self.lock().files.store(Path::new(DATA), to)
    }

    /// Replaces the data of the node by that in a directory of the real disk.
    pub(super) fn load(&self, from: &Path) -> io::Result<()> {
        self.lock().files.load(Path::new(DATA), from)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Lets the faults of the run disturb an operation. Returns whether it must write less than it
    /// was asked to.
    fn disturb(&mut self, operation: FileOperation, path: &Path) -> io::Result<bool> {
        let file = path.strip_prefix(DATA).ok().and_then(Path::to_str);
        let Some((calls, file)) = self.calls.as_ref().zip(file) else { return Ok(false) };
        match calls.disturb(operation, file) {
            None => Ok(false),
            Some((Disturbance::Shorten, _)) => Ok(true),
            Some((Disturbance::Fail(error), _)) => {
                if operation == FileOperation::Fsync && calls.loses(file) {
                    let number = self.files.open(path)?;
                    self.files.lose_writes(number)?;
                }
                Err(errno(error).into())
            }
            Some((Disturbance::Delay(delay), _)) => {
                self.busy_until = self.busy_until.max(self.now) + delay;
                Ok(false)
            }
            Some((Disturbance::Stall, fault)) => {
                self.stalled_by.push(fault);
                Ok(false)
            }
        }
    }

    /// Like [`Self::disturb`], for an open file with this number.
    fn disturb_open(&mut self, operation: FileOperation, number: u64) -> io::Result<bool> {
        if self.calls.is_none() {
            return Ok(false); // As in most runs, and this is called often.
        }
        let path = self.paths.get(&number).cloned().unwrap_or_default();
        self.disturb(operation, &path)
    }
}

impl FileSystem for HostDisk {
    fn open(&self, path: &Path) -> io::Result<Box<dyn DataFile>> {
        let mut state = self.lock();
        state.disturb(FileOperation::Open, path)?;
        let number = state.files.open(path)?;
        state.paths.insert(number, path.into());
        Ok(Box::new(OpenFile { disk: self.clone(), number }))
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn DataFile>> {
        let mut state = self.lock();
        state.disturb(FileOperation::Open, path)?;
        let number = state.files.create(path)?;
        state.paths.insert(number, path.into());
        Ok(Box::new(OpenFile { disk: self.clone(), number }))
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let mut state = self.lock();
        state.disturb(FileOperation::Open, path)?;
        let number = state.files.open(path)?;
        state.disturb(FileOperation::Read, path)?;
        state.files.read(number)
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<PathBuf>> {
        self.lock().files.list(directory)
    }

    fn exists(&self, path: &Path) -> bool {
        self.lock().files.open(path).is_ok()
    }

    fn create_directory(&self, path: &Path) -> io::Result<()> {
        self.lock().files.create_directory(path)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.lock().files.remove(path)
    }

    fn remove_directory(&self, path: &Path) -> io::Result<()> {
        self.lock().files.remove(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut state = self.lock();
        state.disturb(FileOperation::Rename, to)?;
        state.files.rename(from, to)?;
        state.paths.values_mut().filter(|path| *path == from).for_each(|path| *path = to.into());
        Ok(())
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        let mut state = self.lock();
        state.disturb(FileOperation::Fsync, path)?;
        state.files.sync_directory(path)
    }

    fn lock(&self, _path: &Path) -> io::Result<Option<File>> {
        Ok(None)
    }

    fn now(&self) -> Duration {
        let state = self.lock();
        state.now.max(state.busy_until)
    }
}

/// A file that a node has open.
#[derive(Debug)]
struct OpenFile {
    disk: HostDisk,
    number: u64,
}

impl OpenFile {
    fn sync(&self, data_only: bool) -> io::Result<()> {
        let mut state = self.disk.lock();
        state.disturb_open(FileOperation::Fsync, self.number)?;
        state.files.sync(self.number, data_only);
        Ok(())
    }
}

impl DataFile for OpenFile {
    fn write_all_at(&self, mut bytes: &[u8], mut offset: u64) -> io::Result<()> {
        let mut state = self.disk.lock();
        while !bytes.is_empty() {
            let is_short =
                state.disturb_open(FileOperation::Write, self.number)? && bytes.len() > 1;
            let length = if is_short { bytes.len() / 2 } else { bytes.len() };
            let (written, rest) = bytes.split_at(length);
            state.files.write(self.number, offset, written)?;
            bytes = rest;
            offset += written.len() as u64;
        }
        Ok(())
    }

    fn allocate(&self, _from: u64, to: u64) -> io::Result<()> {
        let mut state = self.disk.lock();
        state.disturb_open(FileOperation::Write, self.number)?;
        state.files.set_len(self.number, to)
    }

    fn set_len(&self, bytes: u64) -> io::Result<()> {
        self.disk.lock().files.set_len(self.number, bytes)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.sync(true)
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync(false)
    }
}

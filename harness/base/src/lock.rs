//! Locks on files and directories, which keep other processes away.

use std::fs::{File, TryLockError};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use procfs::LockType;
use rustix::fs::{major, minor};

/// An exclusive lock. It ends when it is dropped, or with the process.
#[derive(Debug)]
pub struct Lock(File);

impl Lock {
    /// Locks an open file or directory. Returns None if the lock is already held. Where the file
    /// system has no locks, there is no mutual exclusion.
    pub fn take(file: File) -> Option<Self> {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => None,
            Ok(()) | Err(TryLockError::Error(_)) => Some(Self(file)),
        }
    }

    /// The same, but waits until the lock is free.
    pub fn wait(file: File) -> Self {
        let _ = file.lock();
        Self(file)
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // To close the file is not enough. A process that was forked a moment ago has it open too,
        // until it executes its program.
        let _ = self.0.unlock();
    }
}

/// The locks that are held at one moment, as `/proc/locks` lists them. Trying a lock would show
/// that too, but others would then take this process for its owner.
///
/// The kernel leaves out the locks of other machines and of other containers.
#[derive(Debug)]
pub struct HeldLocks(Vec<procfs::Lock>);

impl HeldLocks {
    pub fn read() -> Self {
        let mut locks = procfs::locks().unwrap_or_default();
        // A `Lock` is of this type. Databases hold many of the others.
        locks.retain(|lock| lock.lock_type == LockType::FLock);
        Self(locks)
    }

    /// Whether a file or directory is locked.
    pub fn include(&self, path: &Path) -> bool {
        let Ok(file) = path.metadata() else { return false };
        self.0.iter().any(|lock| lock.inode == file.ino() && is_on_device(lock, file.dev()))
    }
}

fn is_on_device(lock: &procfs::Lock, device: u64) -> bool {
    // Btrfs and overlays give their files other virtual devices than their locks.
    let is_virtual = major(device) == 0;
    lock.devmaj == major(device) && (is_virtual || lock.devmin == minor(device))
}

#[cfg(test)]
mod tests {
    use rustix::fs::{FlockOperation, fcntl_lock};

    use super::*;

    #[test]
    fn lock_ends_when_it_is_dropped_even_if_a_forked_process_has_the_file_open() {
        let place = tempfile::tempdir().unwrap();
        let open = || File::open(place.path()).unwrap();
        let lock = Lock::take(open()).unwrap();
        let inherited = lock.0.try_clone().unwrap(); // what a fork does to every open file
        assert!(Lock::take(open()).is_none());
        drop(lock);
        assert!(Lock::take(open()).is_some());
        drop(inherited);
    }

    #[test]
    fn lock_is_listed_while_it_is_held() {
        let place = tempfile::tempdir().unwrap();
        let lock = Lock::take(File::open(place.path()).unwrap()).unwrap();
        assert!(HeldLocks::read().include(place.path()));
        drop(lock);
        assert!(!HeldLocks::read().include(place.path()));
    }

    #[test]
    fn lock_of_another_type_or_on_another_device_does_not_count() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fcntl_lock(file.as_file(), FlockOperation::NonBlockingLockExclusive).unwrap();
        assert!(!HeldLocks::read().include(file.path()));

        let _lock = Lock::take(file.reopen().unwrap()).unwrap();
        let mut held = HeldLocks::read();
        for lock in &mut held.0 {
            lock.devmaj += 1;
        }
        assert!(!held.include(file.path()));
    }
}

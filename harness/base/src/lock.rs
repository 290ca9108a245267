//! Locks on files and directories, which keep other processes away.

use std::fs::{File, TryLockError};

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

#[cfg(test)]
mod tests {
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
}

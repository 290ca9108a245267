//! Numbered files whose writes reach the harness, even if another writer truncates the file.
//!
//! They are on a FUSE file system where one can be mounted. Elsewhere they are ordinary files
//! (`rotating.rs`), which can lose writes in a race, and report that.

mod rotating;

use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use self::rotating::RotatingFiles;
use crate::spawner::Spawner;

/// Receives what is written to the files.
pub trait Receiver: Send + Sync + 'static {
    /// Takes the next bytes of one of the writers of a file.
    fn written(&self, file: u64, writer: u64, bytes: &[u8]);

    /// Notes that writes to a file may have been lost.
    fn lost(&self, file: u64);
}

/// A directory of such files.
pub struct Sink(Option<Arc<Mutex<RotatingFiles>>>);

impl Sink {
    /// Provides the files in an empty directory, for the processes of a spawner.
    pub fn open(spawner: &Spawner, directory: &Path, to: Arc<dyn Receiver>) -> io::Result<Self> {
        let place = directory.to_path_buf();
        let mount = move || netns::leave_mounts().and_then(|()| lossyfs::mount(&place));
        let Ok(device) = spawner.call(mount) else {
            return Ok(Self(Some(RotatingFiles::start(directory, to)?)));
        };
        lossyfs::serve_sink(device, move |file, writer, bytes| to.written(file, writer, bytes))?;
        Ok(Self(None))
    }

    /// Creates the file that has this number as its name.
    pub fn create(&self, file: u64) -> io::Result<()> {
        self.files().map_or(Ok(()), |mut files| files.create(file))
    }

    /// Passes on all that was written so far.
    pub fn flush(&self) {
        self.files().into_iter().for_each(|mut files| files.flush());
    }

    /// Flushes and removes a file whose writers are gone.
    pub fn remove(&self, file: u64) {
        self.files().into_iter().for_each(|mut files| files.remove(file));
    }

    fn files(&self) -> Option<MutexGuard<'_, RotatingFiles>> {
        Some(self.0.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

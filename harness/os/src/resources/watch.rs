//! Measures the resources during a run.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Context;
use rustix::fs::{FallocateFlags, fallocate};

use super::{BURST, RESERVE, Shortage};

const INTERVAL: Duration = Duration::from_millis(50);
/// Enough for the error in `up.log`, and for the reports of the command.
const SPARE_BYTES: u64 = 256 * 1024;

/// Measures until it is dropped.
#[derive(Debug)]
pub struct ResourceWatch {
    seen: Arc<Seen>,
    /// Space that is free again afterwards, even if a node has filled the disk at once.
    _spare: File,
}

#[derive(Debug)]
struct Seen {
    directory: PathBuf,
    /// The first shortage that ends the run.
    below_reserve: OnceLock<Shortage>,
    /// The first shortage that may have made a node fail.
    below_burst: OnceLock<Shortage>,
}

impl ResourceWatch {
    /// Calls `stop` as soon as less than the reserve is left. Fails if that is so already.
    pub fn start(directory: &Path, stop: impl FnOnce() + Send + 'static) -> anyhow::Result<Self> {
        let seen = Arc::new(Seen {
            directory: directory.into(),
            below_reserve: OnceLock::new(),
            below_burst: OnceLock::new(),
        });
        seen.measure()?;
        let spare = tempfile::tempfile_in(directory).with_context(|| {
            format!("cannot write to the output directory {}", directory.display())
        })?;
        // Not every file system can preallocate space.
        let _ = fallocate(&spare, FallocateFlags::empty(), 0, SPARE_BYTES);

        // The thread has only a weak reference, so it ends when the watch is dropped.
        let shared = Arc::downgrade(&seen);
        let measure = move || {
            while let Some(measured) = shared.upgrade().map(|seen| seen.measure()) {
                if measured.is_err() {
                    return stop();
                }
                std::thread::sleep(INTERVAL);
            }
        };
        let thread = std::thread::Builder::new().name("resources".into());
        thread.spawn(measure).context("cannot start a thread")?;
        Ok(Self { seen, _spare: spare })
    }

    /// Fails if less than the reserve is left, or was at any time.
    pub fn check(&self) -> Result<(), Shortage> {
        self.seen.measure()
    }

    /// Returns a resource that was so low that a node may have exited for lack of it.
    pub fn possible_shortage(&self) -> Option<Shortage> {
        self.seen.below_burst.get().cloned()
    }
}

impl Seen {
    /// Measures once, and remembers any shortage. Fails if less than the reserve was ever left.
    fn measure(&self) -> Result<(), Shortage> {
        if let Err(low) = BURST.check(&self.directory) {
            self.below_burst.get_or_init(|| low);
            if let Err(shortage) = RESERVE.check(&self.directory) {
                self.below_reserve.get_or_init(|| shortage);
            }
        }
        self.below_reserve.get().cloned().map_or(Ok(()), Err)
    }
}

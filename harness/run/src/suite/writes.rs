//! Compares what changes in the data of the nodes after the heal with what did before the faults.

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use faultline_systems::system_file::suite::{Data, Listing, Sidecars};

/// So many successes of drivers show which files they usually change.
const SAMPLES_MAX: usize = 4;

pub(super) struct Writes {
    pub(super) data: Data,
    /// The files after each of the first successes of drivers, or while a singleton ran, before
    /// any fault.
    samples: Mutex<Vec<Listing>>,
    /// The files when executions began to count as work.
    before_work: Mutex<Option<Listing>>,
    /// Those that had changed when the drivers ended.
    pub(super) changed: OnceLock<Vec<PathBuf>>,
}

impl Writes {
    pub(super) fn of(data: Data) -> Self {
        let (samples, before_work, changed) = Default::default();
        Self { data, samples, before_work, changed }
    }

    pub(super) fn note_early_success(&self) {
        let mut samples = self.samples();
        if samples.len() < SAMPLES_MAX {
            samples.push(self.data.list());
        }
    }

    /// Keeps the last samples, because a singleton has no successes and may be slow to start.
    pub(super) fn note_early_moment(&self) {
        let mut samples = self.samples();
        samples.push(self.data.list());
        if samples.len() > SAMPLES_MAX {
            samples.remove(0);
        }
    }

    pub(super) fn note_start_of_work(&self) {
        *self.before_work() = Some(self.data.list());
    }

    pub(super) fn note_end_of_work(&self) {
        self.changed.get_or_init(|| self.changed_so_far());
    }

    /// Says which writes are missing since the start of work. A server writes what it likes, so
    /// any file will do for it.
    pub(super) fn missing(&self, has_server: bool) -> Option<String> {
        let changed = self.changed.get().cloned().unwrap_or_else(|| self.changed_so_far());
        let before_work = self.before_work();
        let earlier = before_work.as_ref().filter(|files| !files.is_empty())?;
        if changed.is_empty() {
            return Some("no file in `node.data` changed after the heal".into());
        }
        let (samples, changed) = (self.samples(), Sidecars::of(&changed));
        let (first, last) = samples.first().zip(samples.last()).filter(|_| !has_server)?;
        let usual =
            first.iter().filter(|(file, then)| last.get(*file).is_some_and(|it| it != *then));
        let mut idle =
            usual.filter(|(file, _)| earlier.contains_key(*file) && !changed.stand_for(file));
        let name = idle.next()?.0.file_name()?.display();
        Some(format!("`{name}` changed before the first fault, but not after the heal"))
    }

    fn changed_so_far(&self) -> Vec<PathBuf> {
        self.before_work().as_ref().map(|it| self.data.changed_since(it)).unwrap_or_default()
    }

    fn before_work(&self) -> MutexGuard<'_, Option<Listing>> {
        self.before_work.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn samples(&self) -> MutexGuard<'_, Vec<Listing>> {
        self.samples.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

//! Compares what changes in the data of the nodes after the heal with what did before the faults.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use faultline_systems::system_file::suite::{Data, Listing, Sidecars};

/// So many listings show which files drivers usually change.
const SAMPLES_MAX: usize = 4;

pub(super) struct Writes {
    pub(super) data: Data,
    state: Mutex<State>,
    /// The files that had changed when the drivers ended.
    pub(super) changed: OnceLock<Vec<PathBuf>>,
}

#[derive(Default)]
struct State {
    /// The files before any fault: after the first successes of drivers, or while a singleton ran.
    samples: Vec<Listing>,
    /// The files when executions began to count as work.
    before_work: Listing,
    /// Those that a singleton has changed since. It may remove them at its end.
    changed: BTreeSet<PathBuf>,
}

impl Writes {
    pub(super) fn of(data: Data) -> Self {
        Self { data, state: Mutex::default(), changed: OnceLock::new() }
    }

    pub(super) fn note_early_success(&self) {
        let samples = &mut self.state().samples;
        if samples.len() < SAMPLES_MAX {
            samples.push(self.data.list());
        }
    }

    /// Looks at the files while a singleton runs. Its start may be slow, so the last samples count.
    pub(super) fn note_progress(&self, is_before_faults: bool) {
        let State { samples, before_work, changed } = &mut *self.state();
        changed.extend(self.data.changed_since(before_work));
        if is_before_faults {
            samples.push(self.data.list());
            samples.drain(..samples.len().saturating_sub(SAMPLES_MAX));
        }
    }

    pub(super) fn note_start_of_work(&self) {
        let mut state = self.state();
        (state.before_work, state.changed) = (self.data.list(), BTreeSet::new());
    }

    pub(super) fn note_end_of_work(&self) {
        self.changed.get_or_init(|| self.data.changed_since(&self.state().before_work));
    }

    /// Says which writes are missing since the start of work. A server writes what it likes, so
    /// any file will do for it.
    pub(super) fn missing(&self, has_server: bool) -> Option<String> {
        let at_end = self.changed.get().cloned();
        let state = Some(self.state()).filter(|it| !it.before_work.is_empty())?;
        let mut changed = at_end.unwrap_or_else(|| self.data.changed_since(&state.before_work));
        changed.extend(state.changed.iter().cloned());
        if changed.is_empty() {
            return Some("no file in `node.data` changed after the heal".into());
        }
        let changed = Sidecars::of(&changed);
        let mut usual = state.usually_changed().filter(|_| !has_server);
        let name = usual.find(|file| !changed.stand_for(file))?.file_name()?.display();
        Some(format!("`{name}` changed before the first fault, but not after the heal"))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Returns the files that changed in the samples. For one that is gone, such as `db-wal`, this
    /// is the file whose name begins its own.
    fn usually_changed(&self) -> impl Iterator<Item = &PathBuf> {
        let (first, last) = (self.samples.first(), self.samples.last());
        let has_changed = move |(file, then): &(&PathBuf, _)| {
            last.and_then(|it| it.get(*file)).is_some_and(|it| it != *then)
        };
        let usual = first.into_iter().flatten().filter(has_changed);
        usual.filter_map(|(file, _)| {
            let (before, _) =
                self.before_work.range(..=file.clone()).rfind(|it| begins(it.0, file))?;
            Some(before)
        })
    }
}

fn begins(start: &Path, file: &Path) -> bool {
    let [start, file] = [start, file].map(|it| it.as_os_str().as_encoded_bytes());
    file.strip_prefix(start)
        .is_some_and(|rest| !rest.first().is_some_and(u8::is_ascii_alphanumeric))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_that_is_gone_is_replaced_by_its_main_file() {
        let list = |names: &str, length| -> Listing {
            names.split(' ').map(|it| (it.into(), (None, length))).collect()
        };
        let samples = vec![list("db-wal log seg10", 1), list("db-wal log seg10", 2)];
        let state = State { samples, before_work: list("db log seg1", 2), ..State::default() };
        assert_eq!(Vec::from_iter(state.usually_changed()), ["db", "log"].map(Path::new));
    }
}

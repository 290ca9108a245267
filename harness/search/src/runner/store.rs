//! The directory of a campaign or search: a log of all runs, and the files of some.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use serde::de::DeserializeOwned;

use super::log::{Log, SEARCH_LOG};
use super::process::remove_killed_run;

/// The directory of the runs.
pub const TRIALS: &str = "trials";

/// A directory that this process writes. Others are kept out by a lock.
#[derive(Debug)]
pub(crate) struct Store {
    pub(crate) directory: PathBuf,
    pub(crate) log: Log,
}

#[derive(Clone, Copy)]
pub(crate) enum Owner {
    Campaign,
    Search,
}

impl Store {
    /// Opens or creates a directory, and replays the lines of its log.
    pub(crate) fn open<Line: DeserializeOwned>(
        directory: &Path,
        owner: Owner,
        replay: impl FnMut(Line) -> anyhow::Result<()>,
    ) -> anyhow::Result<Self> {
        let (name, runs) = (directory.display(), directory.join(TRIALS));
        let (campaign, search) =
            (("campaign", Log::path(directory)), ("search", directory.join(SEARCH_LOG)));
        let ((owner, log), (other, other_log)) = match owner {
            Owner::Campaign => (campaign, search),
            Owner::Search => (search, campaign),
        };
        ensure!(!other_log.exists(), "{name} has a {other}: name another --out");
        let log = Log::open(&log, owner, replay)?;
        std::fs::create_dir_all(runs).with_context(|| format!("cannot write to {name}"))?;
        Ok(Self { directory: directory.into(), log })
    }

    pub(crate) fn runs(&self) -> PathBuf {
        self.directory.join(TRIALS)
    }

    /// Removes the runs that a killed process left unfinished, and ends their processes.
    pub(crate) fn keep_only(&self, is_kept: impl Fn(&str) -> bool) -> anyhow::Result<()> {
        for entry in std::fs::read_dir(self.runs())?.flatten() {
            if entry.file_type()?.is_dir() && !is_kept(&entry.file_name().to_string_lossy()) {
                remove_killed_run(&entry.path())?;
            }
        }
        Ok(())
    }
}

//! What a search keeps in its archive.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, bail, ensure};
use faultline_base::run_directory::logs::kinds;
use faultline_os::processes::sha256;

use super::State;
use super::record::{FORMAT, Header, Line, Record};
use crate::runner::{self, Contents, DATA, Owner, RUNS, Run, Variant, copy_runs};
use crate::upgrade;

/// The directory of a search.
pub type Archive = runner::Archive<State>;

/// Whether a directory is that of a search.
pub fn is_search(directory: &Path) -> bool {
    Owner::Search.log(directory).is_file()
}

impl Contents for State {
    const OWNER: Owner = Owner::Search;

    fn add_line(&mut self, line: &str) -> anyhow::Result<bool> {
        let line = serde_json::from_value(upgrade::search_line(serde_json::from_str(line)?))?;
        self.kept.extend(validated_directory(&line)?.map(PathBuf::from));

        // Only a merge drops repeated lines, because it may add the same shard twice. It keeps
        // headers and endings, which show whether one log continues another.
        let is_first_copy = self.lines.insert(sha256(&serde_json::to_vec(&line)?));
        let frames_log = matches!(line, Line::Search(_) | Line::End(_));
        let is_new = is_first_copy || frames_log || !self.is_merged;
        if is_new {
            self.add(&line);
        }
        Ok(is_new)
    }

    fn results(&self) -> Option<String> {
        if self.is_obsolete() { None } else { Some("a search".into()) }
    }

    fn kept(&self) -> BTreeSet<PathBuf> {
        // The paths are `trials/NAME/RUN`, and the archive needs each NAME.
        self.kept.iter().filter_map(|run| run.iter().nth(1)).map(PathBuf::from).collect()
    }

    /// A system that never served has no results, and its user is about to try again.
    fn is_obsolete(&self) -> bool {
        !self.has_baseline()
    }
}

impl Archive {
    /// Returns what every run changes of the reference node.
    pub fn variant(&self) -> Variant {
        self.state.headers.first().map(|header| header.variant.clone()).unwrap_or_default()
    }

    /// Starts a search in an empty directory, or makes sure that it is the same one.
    pub(crate) fn claim(&mut self, header: Header) -> anyhow::Result<()> {
        let name = self.directory().display().to_string();
        match self.state.headers.as_slice() {
            [] => return self.append(&Line::Search(header.into())),
            [earlier] => {
                ensure!(
                    earlier.shard == header.shard,
                    "{name} has another shard: repeat its --shard"
                );
                self.state.endings.reopen();
                if let Some(difference) = header.difference(earlier) {
                    bail!(
                        "{name} has a search of another build, which differs in {difference}: \
                         name another --out"
                    );
                }
            }
            _ => bail!("{name} has merged searches: resume their shards instead"),
        }
        Ok(())
    }

    /// Records a run. If it is the first of its kind, its directory is kept, without the data.
    pub(crate) fn add_run(&mut self, mut record: Record, run: &Run) -> anyhow::Result<()> {
        if self.state.wants(&record) {
            record.directory = relative_directory(run);
        }
        let is_uneventful = record.violations.is_empty() && record.suspicions.is_empty();
        if is_uneventful {
            run.note_logs(self.directory());
        }

        let is_kept = record.directory.is_some();
        self.append(&Line::Run(Box::new(record)))?;

        let removed = if is_kept { remove_data(&run.directory) } else { remove_run(run) };
        removed.context("cannot remove the files of a run")
    }

    /// Adds the results of other searches. Returns why some could not be added.
    pub fn merge_all(&mut self, parts: &[PathBuf]) -> Vec<anyhow::Error> {
        // The first example of a finding stands for it, and the first build for all. So the order
        // is that of the paths, not that of the arguments.
        let parts = BTreeSet::from_iter(parts);
        parts.into_iter().filter_map(|part| self.merge(part).err()).collect()
    }

    /// Adds the results of another search, with its runs.
    pub(crate) fn merge(&mut self, other: &Path) -> anyhow::Result<()> {
        ensure!(is_search(other), "{} has no search", other.display());
        self.state.is_merged = true;
        if other.canonicalize()? == self.directory().canonicalize()? {
            return Ok(());
        }
        self.append_all(other, require_same_build)?;
        kinds::merge(self.directory(), other).context("cannot merge the kinds of log lines")?;
        let mut runs = self.state.kept.iter().filter(|run| other.join(run).is_dir());
        runs.try_for_each(|run| copy_runs(&other.join(run), &self.directory().join(run)))
    }
}

/// Fails if the log of `other` has a build that is new to a search which has begun.
fn require_same_build(own: &State, other: &State) -> anyhow::Result<()> {
    let Some(first) = own.headers.first() else { return Ok(()) };
    for new in &other.headers {
        let is_present = own.headers.iter().any(|header| header.build == new.build);
        if !is_present && let Some(difference) = new.difference(first) {
            bail!("this is a search of another build, which differs in {difference}");
        }
    }
    Ok(())
}

/// Validates a line that may come from anybody, and returns its run directory.
fn validated_directory(line: &Line) -> anyhow::Result<Option<&Path>> {
    let run = match line {
        Line::Search(header) => {
            let Header { format, shard, .. } = &**header;
            ensure!(*format == FORMAT, "format {format} needs another version of Faultline");
            ensure!(shard.index < shard.count, "there is no such shard");
            None
        }
        Line::Scenarios(_) | Line::End(_) => None,
        Line::Run(record) => record.directory.as_deref(),
    };
    let is_plain = |run: &Path| {
        run.starts_with(RUNS) && run.components().all(|it| matches!(it, Component::Normal(_)))
    };
    ensure!(run.is_none_or(is_plain), "a run directory is outside that of the search");
    Ok(run)
}

/// Returns the path of a run directory within the directory of the search.
fn relative_directory(run: &Run) -> Option<PathBuf> {
    let directory = run.directory()?;
    let attempts = directory.parent()?;
    Some(Path::new(RUNS).join(attempts.file_name()?).join(directory.file_name()?))
}

/// Removes all attempts of a run, and its workload.
fn remove_run(run: &Run) -> std::io::Result<()> {
    run.discard()?;
    std::fs::remove_file(&run.plan.workload)
}

/// Removes the disks of all attempts of a run.
fn remove_data(attempts: &Path) -> std::io::Result<()> {
    std::fs::read_dir(attempts)?.try_for_each(|attempt| {
        let data = attempt?.path().join(DATA);
        if data.exists() { std::fs::remove_dir_all(data) } else { Ok(()) }
    })
}

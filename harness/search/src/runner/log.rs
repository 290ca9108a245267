//! An append-only log of JSON lines that can be resumed after a kill at any moment.

use std::io::Write;
use std::path::Path;

use anyhow::{Context, ensure};
use faultline_base::bounded_file::read_text;
use faultline_base::lock::Lock;
use faultline_base::output_file::LineFile;

/// The largest log that is read, in MiB: some two million runs.
const MIB_MAX: u64 = 1024;

/// The log of a directory, locked against other writers.
#[derive(Debug)]
pub(crate) struct Log {
    file: LineFile,
    _lock: Lock,
}

impl Log {
    /// Opens or creates the log of a `writer`, such as "campaign", and replays its lines.
    pub(crate) fn open(
        path: &Path,
        writer: &str,
        replay: impl FnMut(&str) -> anyhow::Result<()>,
    ) -> anyhow::Result<Self> {
        let directory = path.parent().unwrap_or(path);
        let unwritable = || format!("cannot write to {}", directory.display());
        std::fs::create_dir_all(directory).with_context(unwritable)?;
        let file = LineFile::append(path).with_context(unwritable)?;
        let lock = Lock::take(file.file().try_clone()?)
            .with_context(|| format!("another {writer} is writing to {}", directory.display()))?;
        let complete = Self::read(path, replay)?;
        // Only a line that it has accepted shows that the file is not the user's.
        let is_log = complete > 0 || file.file().metadata()?.len() == 0;
        ensure!(is_log, "{} is no log of a {writer}: name another --out", path.display());
        // A line that was torn by a kill would swallow the next one.
        file.file().set_len(complete).with_context(unwritable)?;
        Ok(Self { file, _lock: lock })
    }

    /// Replays the complete lines of a log, and returns their length in bytes.
    pub(crate) fn read(
        path: &Path,
        mut replay: impl FnMut(&str) -> anyhow::Result<()>,
    ) -> anyhow::Result<u64> {
        let text = read_text(path, MIB_MAX).with_context(|| path.display().to_string())?;
        let complete = text.rfind('\n').map_or(0, |end| end + 1);
        for (number, line) in (1_u64..).zip(text[..complete].lines()) {
            replay(line).with_context(|| format!("{}:{number}", path.display()))?;
        }
        Ok(complete as u64)
    }

    pub(crate) fn clear(&mut self) -> anyhow::Result<()> {
        self.file.file().set_len(0).context("cannot write the log")
    }

    pub(crate) fn append(&mut self, line: &str) -> anyhow::Result<()> {
        self.file.write_all(format!("{line}\n").as_bytes()).context("cannot write the log")
    }
}

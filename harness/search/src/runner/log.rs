//! An append-only log of JSON lines that can be resumed after a kill at any moment.

use std::io::Write;
use std::path::Path;

use anyhow::{Context, ensure};
use faultline_base::bounded_file::read_text;
use faultline_base::lock::Lock;
use faultline_base::output_file::LineFile;
use serde::de::IgnoredAny;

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
        let mut file = LineFile::append(path).with_context(unwritable)?;
        let lock = Lock::take(file.file().try_clone()?)
            .with_context(|| format!("another {writer} is writing to {}", directory.display()))?;
        let text = text_of(path)?;
        let complete = replay_lines(path, &text, replay)?;
        // Only a line that it has accepted, or a torn one, shows that the file is not the user's.
        let is_log = !complete.is_empty() || is_torn(&text);
        ensure!(is_log, "{} is no log of a {writer}: name another --out", path.display());
        // A line that was torn by a kill would swallow the next one.
        file.file().set_len(complete.len() as u64).with_context(unwritable)?;
        if !complete.is_empty() && !complete.ends_with('\n') {
            file.write_all(b"\n").with_context(unwritable)?;
        }
        Ok(Self { file, _lock: lock })
    }

    /// Replays the complete lines of a log.
    pub(crate) fn read(
        path: &Path,
        replay: impl FnMut(&str) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        replay_lines(path, &text_of(path)?, replay).map(drop)
    }

    pub(crate) fn clear(&mut self) -> anyhow::Result<()> {
        self.file.file().set_len(0).context("cannot write the log")
    }

    pub(crate) fn append(&mut self, line: &str) -> anyhow::Result<()> {
        self.file.write_all(format!("{line}\n").as_bytes()).context("cannot write the log")
    }
}

fn text_of(path: &Path) -> anyhow::Result<String> {
    read_text(path, MIB_MAX).with_context(|| path.display().to_string())
}

/// Replays the complete lines of a text, and returns them. The last may lack its line break.
fn replay_lines<'a>(
    path: &Path,
    text: &'a str,
    mut replay: impl FnMut(&str) -> anyhow::Result<()>,
) -> anyhow::Result<&'a str> {
    let (ended, last) = text.split_at(text.rfind('\n').map_or(0, |end| end + 1));
    let complete = if serde_json::from_str::<IgnoredAny>(last).is_ok() { text } else { ended };
    for (number, line) in (1_u64..).zip(complete.lines()) {
        replay(line).with_context(|| format!("{}:{number}", path.display()))?;
    }
    Ok(complete)
}

/// Whether a text is the beginning of a JSON value.
fn is_torn(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_err_and(|error| error.is_eof())
}

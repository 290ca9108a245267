//! Reads the files in `logs/` of a run, and the time of each of their lines.
//!
//! A log has only what its program printed. `log-times/NAME.txt` has a line `NUMBER MICROSECONDS`
//! whenever the time has moved on. It counts lines, because masking a secret changes offsets.

use std::io;
use std::path::{Path, PathBuf};

use crate::bounded_file::{RECORDED_MIB_MAX, read_bytes};

/// The directory of the times, beside that of the logs.
pub const TIMES: &str = "log-times";

/// When the lines of a log were written: pairs of a line number and a time, which holds until the
/// next pair. Never empty.
#[derive(Debug)]
pub struct LineTimes(Vec<(usize, u64)>);

impl LineTimes {
    /// Reads them, unless they are missing or damaged.
    pub fn read(log: &Path) -> Option<Self> {
        let text = read(&times_of(log)).ok()?;
        let entry = |line: &str| {
            let (number, micros) = line.trim_end().split_once(' ')?;
            Some((number.parse().ok()?, micros.parse::<u64>().ok()?.checked_mul(1_000)?))
        };
        // A kill can tear the last line.
        let whole = text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
        whole.map(entry).collect::<Option<Vec<_>>>().filter(|it| !it.is_empty()).map(Self)
    }

    /// Returns the time of a line, counted from 1, in nanoseconds since the run began.
    pub fn of(&self, line: usize) -> u64 {
        // The last entry that begins at or before the line applies.
        let entries_begun = self.0.partition_point(|(first, _)| *first <= line);
        let (_, time) = self.0[entries_begun.saturating_sub(1)];
        time
    }
}

/// Lists the logs of a run by name, without `.gz`. A link could lead to any file, and is left out.
pub fn names(run: &Path) -> Vec<String> {
    let directory = run.join("logs");
    if directory.is_symlink() {
        return Vec::new();
    }

    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let (files, others): (Vec<_>, Vec<_>) =
        entries.partition(|it| it.file_type().is_ok_and(|it| it.is_file()));
    let names_of = |entries: Vec<std::fs::DirEntry>| {
        let names = entries.iter().filter_map(|it| it.file_name().into_string().ok());
        std::collections::BTreeSet::from_iter(
            names.map(|it| it.trim_end_matches(".gz").to_string()),
        )
    };
    let files = names_of(files);
    let others = names_of(others);
    // A name is left out if its plain or its compressed form is not a regular file.
    files.difference(&others).filter(|name| name.ends_with(".log")).cloned().collect()
}

/// Reads a log, which may have any bytes.
pub fn read(log: &Path) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&read_bytes(log, RECORDED_MIB_MAX)?).into_owned())
}

/// Returns the path of the file with the times of a log.
pub fn times_of(log: &Path) -> PathBuf {
    let directory = log.parent().unwrap_or(log).with_file_name(TIMES);
    directory.join(log.file_name().unwrap_or_default()).with_extension("txt")
}

/// Returns the node that wrote a log, from a name such as `n1.2.log` or `n1.2.SIDECAR.log`. The
/// logs of adapters and commands have no number of an incarnation.
pub fn node_of(name: &str) -> Option<&str> {
    let (node, rest) = name.split_once('.')?;
    let (incarnation, _) = rest.split_once('.')?;
    incarnation.parse::<u64>().ok().map(|_| node)
}

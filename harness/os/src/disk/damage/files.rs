//! Finds and opens the files of a data directory, and keeps copies of them.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use faultline_spec::workload::FilePattern;
use rustix::fs::{Mode, OFlags, ResolveFlags, open, openat2};
use walkdir::WalkDir;

/// The most entries of a data directory that are looked at.
const ENTRIES_MAX: usize = 100_000;
/// The largest file that is damaged, because a copy of it is kept.
const BYTES_MAX: u64 = 1 << 30;

/// A data directory.
pub(super) struct DataFiles {
    path: PathBuf,
    directory: std::os::fd::OwnedFd,
}

impl DataFiles {
    pub(super) fn open(path: &Path) -> anyhow::Result<Self> {
        let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let directory = open(path, flags | OFlags::RDONLY, Mode::empty());
        let directory = directory.with_context(|| format!("cannot open {}", path.display()))?;
        Ok(Self { path: path.to_path_buf(), directory })
    }

    /// Returns the paths of the regular files that match a pattern, sorted.
    pub(super) fn matching(&self, pattern: &str) -> anyhow::Result<Vec<PathBuf>> {
        let pattern = FilePattern::new(pattern)?;
        let mut found = Vec::new();
        for (seen, entry) in WalkDir::new(&self.path).min_depth(1).into_iter().enumerate() {
            ensure!(seen < ENTRIES_MAX, "there are more than {ENTRIES_MAX} files");
            let entry = entry?;
            let path = entry.relative_path();
            // The type is that of the entry itself: a link is no file.
            if entry.file_type().is_file() && pattern.matches(&path.to_string_lossy()) {
                found.push(path.to_path_buf());
            }
        }
        // A seed chooses by position, so the order is that of the bytes, not of the components.
        found.sort_by(|a, b| a.as_os_str().cmp(b.as_os_str()));
        Ok(found)
    }

    /// Opens a file for reading and writing. Fails if a link is on the way, or if the file has
    /// another name, which may be outside.
    pub(super) fn file(&self, path: &Path) -> io::Result<File> {
        let flags = OFlags::RDWR | OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::NONBLOCK;
        let within = ResolveFlags::BENEATH | ResolveFlags::NO_SYMLINKS;
        let file = File::from(openat2(&self.directory, path, flags, Mode::empty(), within)?);
        let found = file.metadata()?;
        let refuse = |why| Err(io::Error::new(io::ErrorKind::InvalidInput, why));
        if !found.is_file() {
            return refuse("it is no regular file");
        }
        if found.nlink() > 1 {
            return refuse("it has other names, which may be outside");
        }
        if found.len() > BYTES_MAX {
            return refuse("it is larger than 1 GiB");
        }
        Ok(file)
    }
}

/// Copies a file to a place where none is.
pub(super) fn keep(file: &File, to: &Path) -> anyhow::Result<()> {
    let copied = || {
        std::fs::create_dir_all(to.parent().unwrap_or_else(|| Path::new(".")))?;
        let mut copy = File::create_new(to)?;
        io::copy(&mut &*file, &mut copy)
    };
    copied().with_context(|| format!("cannot keep the original as {}", to.display()))?;
    Ok(())
}

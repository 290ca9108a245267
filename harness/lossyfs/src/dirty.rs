//! PURE. The files whose content is not durable.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::time::Duration;

use crate::contents::Contents;

/// The dirty files of a disk, by number.
#[derive(Clone, Debug, Default)]
pub(crate) struct DirtyFiles {
    files: BTreeMap<u64, DirtyFile>,
    /// The number of old pages in all of them.
    pub(crate) kept_pages: usize,
}

/// A file that has changed since it was durable.
#[derive(Clone, Debug)]
pub(crate) struct DirtyFile {
    /// The time of its first change.
    since: Duration,
    durable: Contents,
    /// What was written to new blocks without a sync. The next commit of the journal makes these a
    /// part of the file.
    flushed: Option<Contents>,
}

impl DirtyFiles {
    /// Prepares a change of a range of a file, which has `size` bytes now: keeps what is durable of
    /// it. `read` returns the current bytes at an offset.
    pub(crate) fn keep(
        &mut self,
        inode: u64,
        size: u64,
        range: &Range<u64>,
        now: Duration,
        mut read: impl FnMut(u64, &mut [u8]) -> io::Result<()>,
    ) -> io::Result<&mut DirtyFile> {
        let clean = || DirtyFile { since: now, durable: Contents::durable(size), flushed: None };
        let file = self.files.entry(inode).or_insert_with(clean);
        // A change behind the end also concerns the last page.
        let range = &(range.start.min(size)..range.end);
        let before = file.pages();
        let kept = file.versions().try_for_each(|version| version.keep(range, &mut read));
        // Some pages may have been kept even if a read failed.
        self.kept_pages += file.pages() - before;
        kept.map(|()| file)
    }

    pub(crate) fn contains(&self, inode: u64) -> bool {
        self.files.contains_key(&inode)
    }

    /// Whether the device needs new blocks for what was written to a file.
    pub(crate) fn needs_blocks(&self, inode: u64) -> bool {
        let file = self.files.get(&inode);
        file.is_some_and(|file| file.flushed.as_ref().unwrap_or(&file.durable).needs_blocks())
    }

    /// Writes a file of `size` bytes to the device, without a commit of the journal.
    pub(crate) fn flush(&mut self, inode: u64, size: u64) {
        let Some(file) = self.files.get_mut(&inode) else { return };
        self.kept_pages -= file.pages();
        file.durable.overwrite_blocks();
        file.flushed = Some(Contents::durable(size));
        self.kept_pages += file.pages();
    }

    /// Makes durable what only waits for the journal: sizes, and what was flushed.
    pub(crate) fn commit(&mut self) {
        self.files.retain(|_, file| {
            if let Some(flushed) = file.flushed.take() {
                file.durable = flushed;
            }
            file.durable.commit();
            file.durable.written > 0
        });
        self.kept_pages = self.files.values().map(DirtyFile::pages).sum();
    }

    /// Stops tracking a file, and returns its durable content.
    pub(crate) fn take(&mut self, inode: u64) -> Option<Contents> {
        let file = self.files.remove(&inode)?;
        self.kept_pages -= file.pages();
        Some(file.durable)
    }

    /// Stops tracking a file. Returns its content with the current size and holes, but without the
    /// writes that the device lacks.
    pub(crate) fn take_unwritten(&mut self, inode: u64) -> Option<Contents> {
        let file = self.files.remove(&inode)?;
        self.kept_pages -= file.pages();
        let mut contents = file.flushed.unwrap_or(file.durable);
        contents.apply_metadata();
        Some(contents)
    }

    /// Stops tracking all files, and returns their durable contents.
    pub(crate) fn take_all(&mut self) -> BTreeMap<u64, Contents> {
        let files = std::mem::take(self).files.into_iter();
        files.map(|(inode, file)| (inode, file.durable)).collect()
    }

    /// Returns the files with what is durable of them.
    pub(crate) fn durable(&self) -> impl Iterator<Item = (u64, &Contents)> {
        self.files.iter().map(|(inode, file)| (*inode, &file.durable))
    }

    /// Returns the files with the time of their first change.
    pub(crate) fn since(&self) -> impl Iterator<Item = (u64, Duration)> {
        self.files.iter().map(|(inode, file)| (*inode, file.since))
    }
}

impl DirtyFile {
    /// Takes note of a write to a file that had `size` bytes.
    pub(crate) fn wrote(&mut self, size: u64, range: Range<u64>) {
        for version in self.versions() {
            if range.start > size {
                version.zeroed_from(size);
            }
            version.wrote(range.clone());
        }
    }

    /// Takes note that a file of `size` bytes was truncated or extended by zeros.
    pub(crate) fn resized(&mut self, size: u64, to: u64) {
        for version in self.versions() {
            version.resized(to);
            version.zeroed_from(size.min(to));
        }
    }

    /// Takes note that a hole was punched in a file of `size` bytes.
    pub(crate) fn punched(&mut self, size: u64, range: &Range<u64>) {
        self.versions().for_each(|version| version.punched(size, range.clone()));
    }

    /// Returns the contents that a change must update: the durable one, and any flushed one.
    fn versions(&mut self) -> impl Iterator<Item = &mut Contents> {
        std::iter::once(&mut self.durable).chain(&mut self.flushed)
    }

    fn pages(&self) -> usize {
        self.durable.pages.len() + self.flushed.as_ref().map_or(0, |flushed| flushed.pages.len())
    }
}

//! PURE. What a disk remembers when its power fails.
//!
//! A journal knows the names of all files and directories as programs see them, and how to undo
//! what is not durable yet:
//!
//! * The **content** of a file is durable as of the last sync of that file.
//! * **Names** (creations, renames, removals) become durable by the rule of [`DirectoryEntries`].
//! * **Extended attributes** are durable as of the last `fsync` of their file, or the last commit.
//!
//! A power failure takes these back independently. So a file can be there without its content, and
//! a synced content can be lost with its name. `tests/ext4/` compares these rules with the kernel.
//! A failed sync loses the writes to its file that a power failure would (`unwritten.rs`).
//!
//! Owners, permissions and times are durable at once. Nothing becomes durable just because time
//! passes, unless that is requested: a kernel does write back what has been dirty for long, but no
//! program may rely on it.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::io;
use std::ops::Range;
use std::time::Duration;

use crate::contents::Contents;
use crate::dirty::{DirtyFile, DirtyFiles};
use crate::xattrs::Xattrs;

/// The number of a file or directory.
pub(crate) type Inode = u64;

/// The number of the outermost directory.
pub(crate) const ROOT: Inode = 1;

/// The most old pages that are kept, 256 MiB. Beyond that, all content becomes durable, as a kernel
/// writes back what has been dirty for long.
const KEPT_PAGES_MAX: usize = 1 << 16;

/// How long a change waits at most for a commit of ext4's journal: the mount option `commit`.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);

/// When the names in a directory become durable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DirectoryEntries {
    /// As on ext4: all names and sizes have one journal, and each sync of a directory or of a
    /// changed file commits it. A file that replaces another one by a rename, or that is closed
    /// after it was truncated to nothing, is durable with the next commit (`auto_da_alloc`).
    #[default]
    Ext4,
    /// As POSIX guarantees: only the sync of a directory makes the names in it durable.
    Posix,
}

/// The names on a disk, and how to undo what is not durable.
#[derive(Clone, Debug)]
pub(crate) struct Journal {
    rule: DirectoryEntries,
    directories: BTreeMap<Inode, BTreeMap<OsString, Inode>>,
    /// The durable directory entries that have changed since, with the inodes they had. None if
    /// there was no entry.
    old_names: BTreeMap<(Inode, OsString), Option<Inode>>,
    /// Files and directories that have changed since the last commit, with the time of the first
    /// change. Without a common journal, only changes of names and extended attributes count.
    uncommitted: BTreeMap<Inode, Duration>,
    /// Files that are new, or have another size or other blocks, since the last commit.
    resized: BTreeSet<Inode>,
    /// Files that were truncated to nothing and not closed since.
    emptied: BTreeSet<Inode>,
    dirty: DirtyFiles,
    pub(crate) xattrs: Xattrs,
    /// The time of the last [`Self::write_back`].
    now: Duration,
}

/// The changes that a power failure undid.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Undone {
    /// The number of names that mean something else now.
    pub(crate) names: u64,
    /// The contents that must be restored.
    pub(crate) contents: BTreeMap<Inode, Contents>,
}

impl Journal {
    /// An empty disk.
    pub(crate) fn new(rule: DirectoryEntries) -> Self {
        Self {
            rule,
            directories: BTreeMap::from([(ROOT, BTreeMap::new())]),
            old_names: BTreeMap::new(),
            uncommitted: BTreeMap::new(),
            resized: BTreeSet::new(),
            emptied: BTreeSet::new(),
            dirty: DirtyFiles::default(),
            xattrs: Xattrs::default(),
            now: Duration::ZERO,
        }
    }

    /// Makes everything durable.
    pub(crate) fn all_durable(&mut self) {
        self.dirty.take_all();
        self.commit();
    }

    /// Returns what a name in a directory means.
    pub(crate) fn find(&self, directory: Inode, name: &OsStr) -> Option<Inode> {
        self.directories.get(&directory)?.get(name).copied()
    }

    /// Returns the names in a directory.
    pub(crate) fn names(&self, directory: Inode) -> Option<&BTreeMap<OsString, Inode>> {
        self.directories.get(&directory)
    }

    /// Adds a directory without a name.
    pub(crate) fn new_directory(&mut self, inode: Inode) {
        self.directories.insert(inode, BTreeMap::new());
    }

    /// Takes note that the attributes of a file have changed.
    pub(crate) fn touched(&mut self, inode: Inode) {
        if self.rule == DirectoryEntries::Ext4 {
            self.uncommitted.entry(inode).or_insert(self.now);
        }
    }

    /// Takes note that a file is new, or has another size or other blocks.
    pub(crate) fn resized(&mut self, inode: Inode) {
        self.touched(inode);
        self.resized.insert(inode);
    }

    /// Takes note that a file was truncated to nothing.
    pub(crate) fn emptied(&mut self, inode: Inode) {
        self.emptied.insert(inode);
    }

    /// Changes what a name refers to. Returns what it referred to before.
    pub(crate) fn set(
        &mut self,
        directory: Inode,
        name: &OsStr,
        to: Option<Inode>,
    ) -> Option<Inode> {
        let names = self.directories.entry(directory).or_default();
        let before = match to {
            Some(inode) => names.insert(name.into(), inode),
            None => names.remove(name),
        };
        self.uncommitted.entry(directory).or_insert(self.now);
        before.into_iter().chain(to).for_each(|inode| self.touched(inode));

        // The first change remembers the durable inode. A change back to it leaves nothing to undo.
        let key = (directory, name.to_os_string());
        let durable = *self.old_names.entry(key.clone()).or_insert(before);
        if durable == to {
            self.old_names.remove(&key);
        }
        before
    }

    /// Sets or removes an extended attribute.
    pub(crate) fn set_xattr(&mut self, inode: Inode, name: &OsStr, value: Option<&[u8]>) {
        self.uncommitted.entry(inode).or_insert(self.now);
        self.xattrs.set(inode, name, value);
    }

    /// Prepares a change of the content of a file, which has `size` bytes now: keeps what is
    /// durable of it. `read` returns the current bytes at an offset.
    pub(crate) fn keep(
        &mut self,
        inode: Inode,
        size: u64,
        range: &Range<u64>,
        read: impl FnMut(u64, &mut [u8]) -> io::Result<()>,
    ) -> io::Result<&mut DirtyFile> {
        if self.dirty.kept_pages > KEPT_PAGES_MAX {
            self.dirty.take_all();
        }
        self.touched(inode);
        self.dirty.keep(inode, size, range, self.now, read)
    }

    /// Makes the content of a file durable, and names by the rule. `data_only` is `fdatasync`.
    pub(crate) fn sync(&mut self, inode: Inode, data_only: bool) {
        // `fdatasync` commits only if the content needs it; `fsync` also for other metadata.
        let syncs_metadata = !data_only && self.uncommitted.contains_key(&inode);
        let commits = self.needs_commit(inode) || syncs_metadata;
        self.dirty.take(inode);
        match self.rule {
            DirectoryEntries::Ext4 if commits => self.commit(),
            DirectoryEntries::Posix if commits => self.write_metadata(inode),
            _ => {}
        }
    }

    /// Makes the names in a directory durable.
    pub(crate) fn sync_directory(&mut self, directory: Inode) {
        match self.rule {
            DirectoryEntries::Ext4 => self.commit(),
            DirectoryEntries::Posix => self.write_metadata(directory),
        }
    }

    /// Sets the time, and makes every file and directory durable whose first change is `age` ago,
    /// with all later changes. Returns whether there was any.
    pub(crate) fn write_back(&mut self, now: Duration, age: Duration) -> bool {
        self.now = now;
        let names_age = match self.rule {
            DirectoryEntries::Ext4 => age.min(COMMIT_INTERVAL),
            DirectoryEntries::Posix => age,
        };
        let older = |age| move |(inode, since)| (now - since >= age).then_some(inode);
        let files: Vec<_> = self.dirty.since().filter_map(older(age)).collect();
        let uncommitted = self.uncommitted.iter().map(|(inode, since)| (*inode, *since));
        let directories: Vec<_> = uncommitted.filter_map(older(names_age)).collect();

        for file in &files {
            self.sync(*file, true);
        }
        for directory in &directories {
            if self.uncommitted.contains_key(directory) {
                self.sync_directory(*directory);
            }
        }
        !files.is_empty() || !directories.is_empty()
    }

    /// Prepares for a torn write, of which a part survives a power failure. If ext4 shows data in
    /// new blocks or behind the old end of a file, it has committed all that happened before.
    pub(crate) fn before_tearing(&mut self) {
        let commits = |(inode, old): (_, &Contents)| old.written > 0 && self.needs_commit(inode);
        if self.dirty.durable().any(commits) {
            self.commit();
        }
    }

    /// Whether the content of a file cannot be durable without a commit of the journal.
    fn needs_commit(&self, inode: Inode) -> bool {
        if self.rule != DirectoryEntries::Ext4 {
            return false;
        }
        self.resized.contains(&inode) || self.dirty.needs_blocks(inode)
    }

    /// Makes the extended attributes of a file or directory durable, and the names in a directory.
    fn write_metadata(&mut self, directory: Inode) {
        self.uncommitted.remove(&directory);
        self.xattrs.sync(directory);
        // No file system takes one half of a rename back. So what was moved into the directory or
        // out of it is durable under its other names, too.
        let here = self.old_names.iter().filter(|((place, _), _)| *place == directory);
        let moved: BTreeSet<Inode> = here
            .flat_map(|((_, name), old)| [*old, self.find(directory, name)])
            .flatten()
            .collect();
        let directories = &self.directories;
        self.old_names.retain(|(place, name), old| {
            let now = directories.get(place).and_then(|names| names.get(name));
            let is_moved = |inode: Option<&Inode>| inode.is_some_and(|it| moved.contains(it));
            *place != directory && !is_moved(old.as_ref()) && !is_moved(now)
        });
    }

    /// Takes note that a descriptor of a file of `size` bytes was closed.
    pub(crate) fn closed(&mut self, inode: Inode, size: u64) {
        if self.emptied.remove(&inode) {
            self.replaced(inode, size);
        }
    }

    /// Takes note that a file of `size` bytes has replaced another file, or its own old content.
    /// ext4 then writes it out, but only if it needs new blocks (`ext4_alloc_da_blocks`).
    pub(crate) fn replaced(&mut self, by: Inode, size: u64) {
        if self.rule == DirectoryEntries::Ext4 && self.dirty.needs_blocks(by) {
            self.dirty.flush(by, size);
            self.resized(by);
        }
    }

    /// Whether a power loss would give a file or directory back a name that it has lost.
    pub(crate) fn is_durable(&self, inode: Inode) -> bool {
        self.old_names.values().any(|old| *old == Some(inode))
    }

    /// Whether a file with a name survives a power failure as it is.
    pub(crate) fn is_safe(&self, inode: Inode) -> bool {
        let is_new =
            |(directory, name): &(Inode, OsString)| self.find(*directory, name) == Some(inode);
        if self.dirty.contains(inode) {
            return false;
        }
        self.is_durable(inode) || !self.old_names.keys().any(is_new)
    }

    /// Forgets a file that has no names any more, not even durable ones.
    pub(crate) fn forget(&mut self, inode: Inode) {
        self.dirty.take(inode);
        self.resized.remove(&inode);
        self.emptied.remove(&inode);
        self.directories.remove(&inode);
        self.xattrs.forget(inode);
    }

    /// Returns the files with changes that are not durable.
    pub(crate) fn changed(&self) -> impl Iterator<Item = (Inode, &Contents)> {
        self.dirty.durable()
    }

    /// Takes back everything that is not durable.
    pub(crate) fn lose_power(&mut self) -> Undone {
        let old_names = std::mem::take(&mut self.old_names);
        let names = old_names.len() as u64;
        for ((directory, name), old) in old_names {
            let names = self.directories.entry(directory).or_default();
            match old {
                Some(inode) => names.insert(name, inode),
                None => names.remove(&name),
            };
        }
        self.uncommitted.clear();
        self.resized.clear();
        self.emptied.clear();
        self.xattrs.lose_power();
        Undone { names, contents: self.dirty.take_all() }
    }

    /// Stops tracking a file, and returns its content without the unsynced writes. None if it has
    /// not changed.
    pub(crate) fn take_content(&mut self, inode: Inode) -> Option<Contents> {
        self.dirty.take_unwritten(inode)
    }

    /// Makes all names and sizes durable.
    fn commit(&mut self) {
        self.old_names.clear();
        self.uncommitted.clear();
        self.resized.clear();
        self.dirty.commit();
        self.xattrs.commit();
    }
}

#[cfg(test)]
mod tests;

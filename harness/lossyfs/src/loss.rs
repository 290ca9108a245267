//! Takes back what is not durable, and reports what that was.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::PathBuf;

use fuser::FileType;

use crate::contents::Contents;
use crate::disk::Disk;
use crate::journal::Inode;
use crate::objects::ObjectStore;
use crate::torn::{Choose, Sizes, TornWrite, tear};

/// The most files that a loss names.
const FILES_MAX: usize = 20;

/// The unsynced writes and directory entries that a power failure undid.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Loss {
    /// The number of bytes in writes that were not synced.
    pub bytes: u64,
    /// The first of the damaged files, those that most likely explain a failure first.
    pub files: Vec<DamagedFile>,
    /// The number of all damaged files.
    pub damaged: u64,
    /// The number of names that were created, changed or removed and are again what they were.
    pub names: u64,
    /// How many writes and syncs the disk has seen since it got power.
    pub writes: u64,
    pub syncs: u64,
    /// The first writes that were torn.
    pub torn: Vec<Torn>,
}

/// A file that a power failure has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedFile {
    pub file: PathBuf,
    pub damage: Damage,
    /// The number of bytes in its writes that were not synced.
    pub bytes: u64,
    /// Its size before the power failed.
    size: u64,
}

/// What a power failure did to a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// Its name is gone.
    Missing,
    /// It had content, and has none now.
    Emptied,
    /// A change of its size, its removal or its replacement by another file was undone.
    Reverted,
    /// It lost writes.
    LostWrites,
}

/// The inode and the size of each regular file, by path.
type Files = BTreeMap<PathBuf, (Inode, u64)>;

/// An unsynced write of which a part survived, or all if it lies within one sector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Torn {
    pub file: PathBuf,
    /// The length of the write, and how much of it survived.
    pub bytes: u64,
    pub survived: u64,
}

impl<S: ObjectStore> Disk<S> {
    /// Takes back everything that is not durable. Of each file, one write may survive in part.
    pub(crate) fn lose(&mut self, mut torn: Option<(TornWrite, Choose<'_>)>) -> io::Result<Loss> {
        if torn.is_some() {
            self.journal.before_tearing();
        }

        // Note the state before the failure, then undo the changes of names.
        let mut paths = self.paths();
        let before = self.files();
        let lost = self.journal.changed().map(|(inode, old)| (inode, old.written));
        let mut lost: Vec<_> = lost.filter(|(_, bytes)| *bytes > 0).collect();
        let mut undone = self.journal.lose_power();
        let durable = self.paths();
        // The fate of a file without a name is not observable.
        undone.contents.retain(|inode, _| durable.contains_key(inode));
        paths.extend(durable);
        // Files that were removed permanently are no loss.
        lost.retain(|(inode, _)| paths.contains_key(inode));
        let mut loss = Loss {
            bytes: lost.iter().map(|(_, bytes)| bytes).sum(),
            names: undone.names,
            writes: self.writes,
            syncs: self.syncs,
            ..Loss::default()
        };

        // Restore the content of each file, except for the parts of a torn write that survive.
        let mut sizes_after = BTreeMap::new();
        for (inode, old) in &undone.contents {
            let sizes = Sizes { durable: old.size, now: self.get(*inode)?.attributes.size };
            let differs = |sector: &Range<u64>| {
                let mut now = vec![0; (sector.end - sector.start) as usize];
                self.objects.read_at(*inode, sector.start, &mut now).is_err()
                    || old.old(sector) != Some(&now)
            };
            let torn_write = match torn.as_mut() {
                Some((which, choose)) => tear(*which, &old.writes, sizes, differs, choose),
                None => None,
            };
            let (write, parts) = torn_write.unwrap_or_default();
            restore(&mut self.objects, *inode, old, &parts)?;
            sizes_after.insert(*inode, parts.iter().map(|part| part.end).fold(old.size, u64::max));

            let bytes_in_write = |part: &Range<u64>| {
                part.end.min(write.end).saturating_sub(part.start.max(write.start))
            };
            let survived = parts.iter().map(bytes_in_write).sum();
            if survived > 0 && loss.torn.len() < FILES_MAX {
                let file = paths[inode].clone();
                let bytes = write.end - write.start;
                loss.torn.push(Torn { file, bytes, survived });
            }
        }

        // The attributes still have the sizes from before the failure.
        let mut after = self.files();
        for (inode, size) in after.values_mut() {
            *size = sizes_after.get(inode).copied().unwrap_or(*size);
        }
        loss.files = damaged_files(&before, &after, lost.into_iter().collect());
        loss.damaged = loss.files.len() as u64;
        rank(&mut loss.files);
        loss.files.truncate(FILES_MAX);
        Ok(loss)
    }

    /// Takes back what was written to a file since its last sync.
    /// Returns whether there was anything. A size that was set stays, and so do holes.
    pub(crate) fn lose_content(&mut self, inode: Inode) -> io::Result<bool> {
        let Some(old) = self.journal.take_content(inode) else { return Ok(false) };
        restore(&mut self.objects, inode, &old, &[])?;
        self.get(inode)?.attributes.size = old.size;
        if let Some(followed) = self.followed.as_mut()
            && old.written > 0
        {
            followed.forget(inode);
        }
        Ok(old.written > 0)
    }

    fn files(&self) -> Files {
        let mut files = Files::new();
        self.walk(|inode, path| {
            let attributes = self.nodes.get(&inode).map(|node| &node.attributes);
            let file = attributes.filter(|it| it.kind == FileType::RegularFile);
            files.extend(file.map(|it| (path.to_path_buf(), (inode, it.size))));
            Ok(())
        })
        .expect("nothing in it fails");
        files
    }

    /// Returns a path of everything that has one.
    fn paths(&self) -> BTreeMap<Inode, PathBuf> {
        let mut paths = BTreeMap::new();
        self.walk(|inode, path| {
            paths.entry(inode).or_insert_with(|| path.to_path_buf());
            Ok(())
        })
        .expect("nothing in it fails");
        paths
    }
}

/// Compares the files before and after a power failure. `lost` has the unsynced bytes by inode.
fn damaged_files(
    before: &Files,
    after: &Files,
    mut lost: BTreeMap<Inode, u64>,
) -> Vec<DamagedFile> {
    let returned = after.iter().filter(|(path, _)| !before.contains_key(*path));
    let damaged = |(path, &(inode, size)): (&PathBuf, &(Inode, u64))| {
        let bytes = lost.remove(&inode).unwrap_or(0);
        let damage = match after.get(path) {
            None => Damage::Missing,
            Some(_) if !before.contains_key(path) => Damage::Reverted,
            Some((_, 0)) if size > 0 => Damage::Emptied,
            Some((now, _)) if *now == inode && bytes > 0 => Damage::LostWrites,
            Some(now) if *now != (inode, size) => Damage::Reverted,
            Some(_) => return None,
        };
        Some(DamagedFile { file: path.clone(), damage, bytes, size })
    };
    before.iter().chain(returned).filter_map(damaged).collect()
}

/// Sorts files by how likely they explain a failure. First comes the file that lost the most
/// writes, often a log. Files whose whole content is gone follow, the smallest first: metadata is
/// small, and a server may not start without it.
fn rank(files: &mut [DamagedFile]) {
    files.sort_by_key(|it| match it.damage {
        Damage::Missing | Damage::Emptied if it.size > 0 => (0, it.size),
        _ => (1, u64::MAX - it.bytes),
    });
    if let Some(log) = files.iter().position(|it| it.damage == Damage::LostWrites) {
        files[..=log].rotate_right(1);
    }
}

/// Gives a file its old content back, except for the `surviving` ranges.
fn restore(
    objects: &mut impl ObjectStore,
    inode: Inode,
    old: &Contents,
    surviving: &[Range<u64>],
) -> io::Result<()> {
    let mut survivors = Vec::new();
    for part in surviving {
        let mut bytes = vec![0; (part.end - part.start) as usize];
        objects.read_at(inode, part.start, &mut bytes)?;
        survivors.push((part.start, bytes));
    }

    // Truncating and extending again zeroes everything behind the old data.
    objects.set_len(inode, old.data_end)?;
    objects.set_len(inode, old.size)?;
    let survivors = survivors.iter().map(|(offset, bytes)| (*offset, bytes.as_slice()));
    for (offset, bytes) in old.old_bytes().chain(survivors) {
        objects.write_at(inode, offset, bytes)?;
    }
    Ok(())
}

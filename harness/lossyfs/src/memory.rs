//! A disk in memory.

use std::collections::BTreeMap;
use std::io;
use std::path::{Component, Path, PathBuf};

use fuser::FileType;
use rustix::io::Errno;

use crate::disk::{Disk, Kind, Location};
use crate::followed::{Followed, Follower};
use crate::journal::{DirectoryEntries, Inode, ROOT};
use crate::loss::Loss;
use crate::objects::MemoryObjects;
use crate::torn::{Choose, TornWrite};

const DIRECTORY: Kind = Kind { kind: FileType::Directory, permissions: 0o700, ..FILE };
const FILE: Kind =
    Kind { kind: FileType::RegularFile, permissions: 0o600, user: 0, group: 0, device: 0 };

/// A disk in memory, which loses its power as a [`LossyDisk`](crate::LossyDisk) does. Paths begin
/// at its outermost directory.
#[derive(Debug)]
pub struct MemoryDisk {
    rule: DirectoryEntries,
    disk: Disk<MemoryObjects>,
}

impl Default for MemoryDisk {
    fn default() -> Self {
        Self::new(DirectoryEntries::default())
    }
}

impl MemoryDisk {
    /// An empty disk.
    pub fn new(rule: DirectoryEntries) -> Self {
        Self { rule, disk: Disk::new(rule, DIRECTORY, MemoryObjects::default()) }
    }

    /// Removes everything, as if the disk were new.
    pub fn clear(&mut self) {
        let followed = self.disk.followed.take();
        *self = Self::new(self.rule);
        self.disk.followed = followed.map(Followed::restart);
    }

    /// Lets a follower observe what is written from now on.
    pub fn follow(&mut self, follower: Box<dyn Follower>) {
        self.disk.followed = Some(Followed::new(follower));
    }

    /// Returns the number of a file, for reading and writing.
    pub fn open(&self, path: &Path) -> io::Result<u64> {
        let mut inode = ROOT;
        for component in path.components() {
            if let Component::Normal(name) = component {
                inode = self.disk.find(inode, name)?;
            }
        }
        Ok(inode)
    }

    /// Creates a file, or empties the one that is there.
    pub fn create(&mut self, path: &Path) -> io::Result<u64> {
        if let Ok(inode) = self.open(path) {
            self.disk.resize(inode, 0)?;
            return Ok(inode);
        }
        let at = self.location(path)?;
        self.disk.create(at.directory, at.name, FILE, PathBuf::new())
    }

    /// Creates a directory and those above it.
    pub fn create_directory(&mut self, path: &Path) -> io::Result<()> {
        let mut directory = ROOT;
        for component in path.components() {
            if let Component::Normal(name) = component {
                directory = match self.disk.find(directory, name) {
                    Ok(inode) => inode,
                    Err(_) => self.disk.create(directory, name, DIRECTORY, PathBuf::new())?,
                };
            }
        }
        Ok(())
    }

    /// Returns the whole content of a file.
    pub fn read(&mut self, file: u64) -> io::Result<Vec<u8>> {
        self.disk.read(file, 0, u32::MAX)
    }

    /// Writes bytes at an offset.
    pub fn write(&mut self, file: u64, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.disk.write(file, offset, bytes)
    }

    /// Truncates a file, or extends it by zeros.
    pub fn set_len(&mut self, file: u64, bytes: u64) -> io::Result<()> {
        self.disk.resize(file, bytes)
    }

    /// Makes the content of a file durable. `data_only` is `fdatasync`.
    pub fn sync(&mut self, file: u64, data_only: bool) {
        self.disk.synced(file, data_only);
    }

    /// Takes back what was written to a file since its last sync.
    pub fn lose_writes(&mut self, file: u64) -> io::Result<()> {
        self.disk.lose_content(file).map(drop)
    }

    /// Makes the names in a directory durable.
    pub fn sync_directory(&mut self, path: &Path) -> io::Result<()> {
        let directory = self.open(path)?;
        self.disk.synced_directory(directory);
        Ok(())
    }

    /// Lists the paths of everything in a directory.
    pub fn list(&self, path: &Path) -> io::Result<Vec<PathBuf>> {
        let names = self.disk.journal.names(self.open(path)?).ok_or(Errno::NOTDIR)?;
        Ok(names.keys().map(|name| path.join(name)).collect())
    }

    /// Removes a file, or a directory with everything in it.
    pub fn remove(&mut self, path: &Path) -> io::Result<()> {
        for within in self.list(path).unwrap_or_default() {
            self.remove(&within)?;
        }
        let at = self.location(path)?;
        self.disk.remove(at.directory, at.name)
    }

    /// Gives a file or directory another path.
    pub fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let from = self.location(from)?;
        let to = self.location(to)?;
        self.disk.rename(from, to)
    }

    /// Takes back everything that is not durable. Of each file, one write may survive in part.
    pub fn lose_power(&mut self, torn: Option<(TornWrite, Choose<'_>)>) -> io::Result<Loss> {
        let loss = self.disk.lose(torn)?;
        // Rebuild the disk from what survived, as a real one is loaded again when the power
        // returns.
        let left = self.contents()?;
        self.fill(left)?;
        Ok(loss)
    }

    /// Writes a directory of this disk to one of the real disk, which must not be there yet.
    pub fn store(&mut self, directory: &Path, to: &Path) -> io::Result<()> {
        std::fs::create_dir_all(to)?;
        for (path, content) in self.contents()? {
            match (path.strip_prefix(directory), content) {
                (Ok(path), Some(content)) => std::fs::write(to.join(path), content)?,
                (Ok(path), None) => std::fs::create_dir_all(to.join(path))?,
                (Err(_), _) => {}
            }
        }
        Ok(())
    }

    /// Replaces the files of a directory by those of one of the real disk. They are durable.
    pub fn load(&mut self, directory: &Path, from: &Path) -> io::Result<()> {
        let mut contents = self.contents()?;
        contents.retain(|path, _| !path.starts_with(directory));
        let mut pending = vec![(from.to_path_buf(), directory.to_path_buf())];
        while let Some((from, path)) = pending.pop() {
            for entry in std::fs::read_dir(&from)? {
                let entry = entry?;
                let from = entry.path();
                let path = path.join(entry.file_name());
                if entry.file_type()?.is_dir() {
                    pending.push((from, path));
                } else {
                    contents.insert(path, Some(std::fs::read(from)?));
                }
            }
            contents.insert(path, None);
        }
        self.fill(contents)
    }

    /// Returns the content of every file by its path. Directories have none.
    fn contents(&mut self) -> io::Result<BTreeMap<PathBuf, Option<Vec<u8>>>> {
        let mut found: BTreeMap<PathBuf, Inode> = BTreeMap::new();
        self.disk.walk(|inode, path| {
            found.insert(path.to_path_buf(), inode);
            Ok(())
        })?;
        let content = |(path, inode)| {
            let is_directory = self.disk.journal.names(inode).is_some();
            let content = if is_directory { None } else { Some(self.disk.objects.content(inode)) };
            (path, content)
        };
        Ok(found.into_iter().map(content).collect())
    }

    /// Replaces everything. The new content is durable.
    fn fill(&mut self, contents: BTreeMap<PathBuf, Option<Vec<u8>>>) -> io::Result<()> {
        self.clear();
        for (path, content) in contents {
            match content {
                None => self.create_directory(&path)?,
                Some(content) => {
                    let file = self.create(&path)?;
                    self.disk.write(file, 0, &content)?;
                }
            }
        }
        self.disk.journal.all_durable();
        self.disk.writes = 0;
        self.disk.syncs = 0;
        Ok(())
    }

    /// Returns the directory and the name that a path leads to.
    fn location<'a>(&self, path: &'a Path) -> io::Result<Location<'a>> {
        let name = path.file_name().ok_or(Errno::INVAL)?;
        let directory = self.open(path.parent().unwrap_or_else(|| Path::new("")))?;
        Ok(Location { directory, name })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Damage;

    fn content(disk: &mut MemoryDisk, path: &str) -> Option<Vec<u8>> {
        let file = disk.open(Path::new(path)).ok()?;
        Some(disk.read(file).unwrap())
    }

    #[test]
    fn only_what_was_synced_survives() {
        let mut disk = MemoryDisk::default();
        disk.create_directory(Path::new("data")).unwrap();
        let old = disk.create(Path::new("data/old")).unwrap();
        disk.write(old, 0, b"synced").unwrap();
        disk.sync(old, false);
        disk.write(old, 6, b" and not").unwrap();
        let new = disk.create(Path::new("data/new")).unwrap();
        disk.write(new, 0, b"gone").unwrap();
        let loss = disk.lose_power(None).unwrap();
        assert_eq!((loss.bytes, loss.names, loss.writes, loss.syncs), (12, 1, 3, 1));
        assert_eq!(content(&mut disk, "data/old").unwrap(), b"synced");
        assert_eq!(content(&mut disk, "data/new"), None);
        assert_eq!(disk.lose_power(None).unwrap(), Loss::default(), "it begins anew");
    }

    #[test]
    fn small_files_that_are_emptied_or_missing_are_not_hidden_behind_large_ones() {
        let mut disk = MemoryDisk::default();
        let logs =
            Vec::from_iter((1..=30).map(|n| disk.create(format!("log{n}").as_ref()).unwrap()));
        let emptied = disk.create(Path::new("properties")).unwrap();
        for (size, log) in (100..).zip(&logs) {
            disk.write(*log, 0, b"synced").unwrap();
            disk.sync(*log, false);
            disk.write(*log, 6, &vec![1; size]).unwrap();
        }
        disk.write(emptied, 0, b"a=1").unwrap();
        let missing = disk.create(Path::new("vote")).unwrap();
        disk.write(missing, 0, b"1").unwrap();
        let loss = disk.lose_power(None).unwrap();
        let first = loss.files[..4].iter().map(|it| (it.file.to_str().unwrap(), it.damage));
        let expected = [
            ("log30", Damage::LostWrites),
            ("vote", Damage::Missing),
            ("properties", Damage::Emptied),
            ("log29", Damage::LostWrites),
        ];
        assert_eq!(Vec::from_iter(first), expected);
        assert_eq!((loss.files.len(), loss.damaged), (20, 32));
    }

    #[test]
    fn torn_write_is_not_mixed_with_what_was_truncated_before_it() {
        let mut disk = MemoryDisk::default();
        let file = disk.create(Path::new("file")).unwrap();
        disk.write(file, 0, b"old content").unwrap();
        disk.sync(file, false);
        disk.set_len(file, 0).unwrap();
        disk.write(file, 0, b"new").unwrap();
        disk.lose_power(Some((TornWrite::Last, &mut |bound| bound - 1))).unwrap();
        assert_eq!(content(&mut disk, "file").unwrap(), b"ne");
    }

    #[test]
    fn overwritten_sector_is_the_old_or_the_new_one() {
        let after = |number: u64| {
            let mut disk = MemoryDisk::default();
            let file = disk.create(Path::new("head")).unwrap();
            disk.write(file, 0, b"old, old").unwrap();
            disk.sync(file, false);
            disk.write(file, 0, b"new").unwrap();
            disk.write(file, 5, b"new").unwrap();
            disk.lose_power(Some((TornWrite::Last, &mut |bound| number % bound))).unwrap();
            String::from_utf8(content(&mut disk, "head").unwrap()).unwrap()
        };
        assert_eq!([0, 1, 2].map(after), ["old, old", "new, new", "old, old"]);
    }

    #[test]
    fn failed_sync_loses_the_writes_before_it() {
        let mut disk = MemoryDisk::default();
        let file = disk.create(Path::new("log")).unwrap();
        disk.write(file, 0, b"one").unwrap();
        disk.sync(file, true);
        disk.write(file, 2, b"ly this").unwrap();
        disk.lose_writes(file).unwrap();
        disk.write(file, 3, b"!").unwrap();
        assert_eq!(disk.read(file).unwrap(), b"one!");
    }

    #[test]
    fn directory_round_trips_through_the_real_disk() {
        let real = tempfile::tempdir().unwrap();
        let mut disk = MemoryDisk::default();
        disk.create_directory(Path::new("data/inner")).unwrap();
        for (path, text) in [("data/a", "1"), ("data/inner/b", "2"), ("beside", "3")] {
            let file = disk.create(Path::new(path)).unwrap();
            disk.write(file, 0, text.as_bytes()).unwrap();
        }
        let directory = real.path().join("data");
        disk.store(Path::new("data"), &directory).unwrap();
        std::fs::write(directory.join("inner/b"), "damaged").unwrap();
        std::fs::remove_file(directory.join("a")).unwrap();
        disk.load(Path::new("data"), &directory).unwrap();
        disk.lose_power(None).unwrap();
        assert_eq!(content(&mut disk, "data/a"), None);
        assert_eq!(content(&mut disk, "data/inner/b").unwrap(), b"damaged");
        assert_eq!(content(&mut disk, "beside").unwrap(), b"3");
    }
}

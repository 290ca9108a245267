//! Converts between a disk and the ordinary directory that represents it while it has no power.
//! Loading moves the files out of the directory, and storing moves them back.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{File, FileTimes, Metadata, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};

use fuser::FileType;
use rustix::fs::{CWD, Mode, XattrFlags, lgetxattr, llistxattr, lremovexattr, lsetxattr, mknodat};

use crate::disk::{Disk, Kind};
use crate::journal::{DirectoryEntries, Inode, ROOT};
use crate::objects::{ObjectStore, Objects};

/// Permissions with which contents can be read and written, whatever the file allows.
const OWNER_READ_WRITE: u32 = 0o600;
/// The longest value or list of extended attributes on Linux.
const XATTR_MAX: usize = 1 << 16;

impl Disk {
    /// Takes a directory apart, which is empty afterwards. All that was in it is durable.
    pub(crate) fn load(directory: &Path, rule: DirectoryEntries) -> io::Result<Self> {
        let root = kind(&directory.metadata()?)?;
        let mut disk = Self::new(rule, root, Objects::create(objects(directory))?);
        disk.import_xattrs(ROOT, directory)?;
        let mut pending = vec![(ROOT, directory.to_path_buf())];
        let mut directories = Vec::new();
        // Inodes of files with several names.
        let mut known = BTreeMap::new();
        while let Some((parent, path)) = pending.pop() {
            for entry in std::fs::read_dir(&path)? {
                let entry = entry?;
                let path = entry.path();
                let found = entry.metadata()?;
                let inode = match known.get(&found.ino()) {
                    Some(inode) => *inode,
                    None => disk.import(&path, &found)?,
                };
                disk.link(inode, parent, &entry.file_name())?;
                if found.is_dir() {
                    pending.push((inode, path.clone()));
                    directories.push(path);
                    continue;
                }
                if found.nlink() > 1 {
                    known.insert(found.ino(), inode);
                }
                // `import` has moved a regular file away. Links and special files are still there.
                if path.symlink_metadata().is_ok() {
                    std::fs::remove_file(&path)?;
                }
            }
        }
        // Inner directories come after outer ones.
        directories.iter().rev().try_for_each(std::fs::remove_dir)?;
        disk.journal.all_durable();
        disk.writes = 0;
        disk.changes = 0;
        Ok(disk)
    }

    /// Puts the directory together again, with the names that files have now.
    pub(crate) fn store(&mut self, directory: &Path) -> io::Result<()> {
        let mut placed = BTreeMap::new();
        let mut directories = vec![(ROOT, directory.to_path_buf())];
        self.walk(|inode, path| {
            let path = directory.join(path);
            if let Some(first) = placed.get(&inode) {
                return std::fs::hard_link(first, path);
            }
            self.export(inode, &path)?;
            if self.journal.names(inode).is_some() {
                directories.push((inode, path));
            } else {
                placed.insert(inode, path);
            }
            Ok(())
        })?;
        // Permissions come last, because they may forbid to put anything into the directory.
        directories
            .iter()
            .rev()
            .try_for_each(|(inode, path)| self.export_attributes(*inode, path))?;
        std::fs::remove_dir_all(self.objects.directory())
    }

    /// Adds a real file, directory or link to the disk. The content of a file is moved.
    fn import(&mut self, path: &Path, found: &Metadata) -> io::Result<Inode> {
        let kind = kind(found)?;
        let target = if found.is_symlink() { std::fs::read_link(path)? } else { PathBuf::new() };
        let inode = self.node(kind, target);
        if found.is_file() && found.mode() & OWNER_READ_WRITE != OWNER_READ_WRITE {
            std::fs::set_permissions(path, Permissions::from_mode(OWNER_READ_WRITE))?;
        }
        self.import_xattrs(inode, path)?;
        if found.is_file() {
            std::fs::rename(path, self.objects.path(inode))?;
            let attributes = &mut self.get(inode)?.attributes;
            attributes.size = found.size();
            (attributes.mtime, attributes.ctime) = (found.modified()?, found.modified()?);
        }
        Ok(inode)
    }

    /// Moves the extended attributes of a file to the disk, except for those of the host.
    fn import_xattrs(&mut self, inode: Inode, path: &Path) -> io::Result<()> {
        let mut names = vec![0; XATTR_MAX];
        let mut value = vec![0; XATTR_MAX];
        // The real file system may have none.
        let length = llistxattr(path, &mut names[..]).unwrap_or(0);
        let is_ours = |name: &&[u8]| {
            !name.is_empty() && !name.starts_with(b"system.") && *name != b"security.selinux"
        };
        for name in names[..length].split(|byte| *byte == 0).filter(is_ours) {
            let name = OsStr::from_bytes(name);
            let length = lgetxattr(path, name, &mut value[..])?;
            self.journal.set_xattr(inode, name, Some(&value[..length]));
            // One that this user may not remove cannot be removed through the disk either.
            let _ = lremovexattr(path, name);
        }
        Ok(())
    }

    /// Puts a file, directory or link at a path.
    fn export(&self, inode: Inode, path: &Path) -> io::Result<()> {
        let Some(node) = self.nodes.get(&inode) else { return Ok(()) };
        let special = |kind| {
            mknodat(CWD, path, kind, Mode::from(OWNER_READ_WRITE), node.attributes.rdev.into())
        };
        match node.attributes.kind {
            FileType::Directory => return std::fs::create_dir(path),
            FileType::Symlink => symlink(&node.target, path)?,
            FileType::CharDevice => special(rustix::fs::FileType::CharacterDevice)?,
            FileType::BlockDevice => special(rustix::fs::FileType::BlockDevice)?,
            FileType::NamedPipe => special(rustix::fs::FileType::Fifo)?,
            FileType::Socket => special(rustix::fs::FileType::Socket)?,
            // A file that was never written has no content yet.
            FileType::RegularFile => {
                let content = self.objects.path(inode);
                let file = File::options().append(true).create(true).open(&content)?;
                // Only the owner may set the time, which is not worth a failed run.
                let _ = file.set_times(FileTimes::new().set_modified(node.attributes.mtime));
                std::fs::rename(content, path)?;
            }
        }
        self.export_attributes(inode, path)
    }

    /// Sets owner, extended attributes and permissions.
    fn export_attributes(&self, inode: Inode, path: &Path) -> io::Result<()> {
        let Some(node) = self.nodes.get(&inode) else { return Ok(()) };
        let attributes = &node.attributes;
        let found = path.symlink_metadata()?;
        if (found.uid(), found.gid()) != (attributes.uid, attributes.gid) {
            lchown(path, Some(attributes.uid), Some(attributes.gid))?;
        }
        for (name, value) in self.journal.xattrs.of(inode) {
            if lsetxattr(path, name, value, XattrFlags::empty()).is_err() {
                self.unsupported.report("extended attributes that the run directory cannot store");
            }
        }
        if found.is_symlink() {
            return Ok(());
        }
        std::fs::set_permissions(path, Permissions::from_mode(attributes.perm.into()))
    }
}

impl<S: ObjectStore> Disk<S> {
    /// Calls a function for every name on the disk but the outermost directory: with the file, and
    /// its path on the disk. Directories come before what is in them.
    pub(crate) fn walk(
        &self,
        mut visit: impl FnMut(Inode, &Path) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut pending = vec![(ROOT, PathBuf::new())];
        while let Some((directory, path)) = pending.pop() {
            for (name, inode) in self.journal.names(directory).into_iter().flatten() {
                let path = path.join(name);
                visit(*inode, &path)?;
                if self.journal.names(*inode).is_some() {
                    pending.push((*inode, path));
                }
            }
        }
        Ok(())
    }
}

/// Returns the directory for the contents of a disk, beside its own directory.
fn objects(directory: &Path) -> PathBuf {
    let mut name = directory.file_name().unwrap_or_default().to_os_string();
    name.push(".disk");
    directory.with_file_name(name)
}

fn kind(found: &Metadata) -> io::Result<Kind> {
    let kind = FileType::from_std(found.file_type());
    Ok(Kind {
        kind: kind.ok_or_else(|| io::Error::other("unknown file type"))?,
        permissions: (found.mode() & 0o7777) as u16,
        user: found.uid(),
        group: found.gid(),
        device: found.rdev() as u32,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_has_the_extended_attributes_of_its_directory() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path().join("data");
        let name = OsStr::new("user.term");
        std::fs::create_dir(&directory).unwrap();
        std::fs::write(directory.join("state"), "").unwrap();
        if lsetxattr(directory.join("state"), name, b"7", XattrFlags::empty()).is_err() {
            eprintln!("skipped: the temporary directory has no extended attributes");
            return;
        }
        let disk = Disk::load(&directory, DirectoryEntries::Posix).unwrap();
        let inode = disk.journal.find(ROOT, OsStr::new("state")).unwrap();
        assert_eq!(disk.journal.xattrs.of(inode)[name], b"7");
    }
}

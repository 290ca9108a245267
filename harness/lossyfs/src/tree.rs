//! A disk without power is an ordinary folder. It is taken apart when the power comes, and put
//! together when it goes.

use std::collections::BTreeMap;
use std::fs::{Metadata, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};

use fuser::FileType;
use rustix::fs::{CWD, Dev, Mode, mknodat};

use crate::disk::{Disk, Kind};
use crate::journal::{DirectoryEntries, Inode, ROOT};
use crate::objects::{ObjectStore, Objects};

/// Permissions with which contents can be read and written, whatever the file allows.
const OURS: u32 = 0o600;

impl Disk {
    /// Takes a folder apart, which is empty afterwards. All that was in it is durable.
    pub(crate) fn load(folder: &Path, rule: DirectoryEntries) -> io::Result<Self> {
        let root = kind(&folder.metadata()?)?;
        let mut disk = Self::new(rule, root, Objects::create(objects(folder))?);
        let (mut open, mut folders) = (vec![(ROOT, folder.to_path_buf())], Vec::new());
        // Inodes of files with several names.
        let mut known = BTreeMap::new();
        while let Some((parent, path)) = open.pop() {
            for entry in std::fs::read_dir(&path)? {
                let entry = entry?;
                let (path, found) = (entry.path(), entry.metadata()?);
                let inode = match known.get(&found.ino()) {
                    Some(inode) => *inode,
                    None => disk.take(&path, &found)?,
                };
                disk.link(inode, (parent, &entry.file_name()))?;
                if found.is_dir() {
                    open.push((inode, path.clone()));
                    folders.push(path);
                    continue;
                }
                if found.nlink() > 1 {
                    known.insert(found.ino(), inode);
                }
                if path.symlink_metadata().is_ok() {
                    std::fs::remove_file(&path)?;
                }
            }
        }
        // Inner folders come after outer ones.
        folders.iter().rev().try_for_each(std::fs::remove_dir)?;
        disk.journal.all_durable();
        Ok(disk)
    }

    /// Puts the folder together again, with the names that files have now.
    pub(crate) fn store(&mut self, folder: &Path) -> io::Result<()> {
        let (mut placed, mut folders) = (BTreeMap::new(), vec![(ROOT, folder.to_path_buf())]);
        self.walk(|inode, path| {
            let path = folder.join(path);
            if let Some(first) = placed.get(&inode) {
                return std::fs::hard_link(first, path);
            }
            self.give(inode, &path)?;
            if self.journal.names(inode).is_some() {
                folders.push((inode, path));
            } else {
                placed.insert(inode, path);
            }
            Ok(())
        })?;
        // Permissions come last, because they may forbid to put anything into the folder.
        folders.iter().rev().try_for_each(|(inode, path)| self.permit(*inode, path))?;
        std::fs::remove_dir_all(self.objects.folder())
    }

    /// Takes a file, folder or link over. Its content is moved.
    fn take(&mut self, path: &Path, found: &Metadata) -> io::Result<Inode> {
        let kind = kind(found)?;
        let target = if found.is_symlink() { std::fs::read_link(path)? } else { PathBuf::new() };
        let inode = self.node(kind, target);
        if found.is_file() {
            if found.mode() & OURS != OURS {
                std::fs::set_permissions(path, Permissions::from_mode(OURS))?;
            }
            std::fs::rename(path, self.objects.path(inode))?;
            let attributes = &mut self.get(inode)?.attributes;
            (attributes.size, attributes.blocks) = (found.size(), found.blocks());
            (attributes.mtime, attributes.ctime) = (found.modified()?, found.modified()?);
        }
        Ok(inode)
    }

    /// Puts a file, folder or link at a path.
    fn give(&self, inode: Inode, path: &Path) -> io::Result<()> {
        let Some(node) = self.nodes.get(&inode) else { return Ok(()) };
        let special = |kind| mknodat(CWD, path, kind, Mode::from(OURS), Dev::default());
        match node.attributes.kind {
            FileType::Directory => return std::fs::create_dir(path),
            FileType::Symlink => return symlink(&node.target, path),
            FileType::NamedPipe => special(rustix::fs::FileType::Fifo)?,
            FileType::Socket => special(rustix::fs::FileType::Socket)?,
            // A file that was never written has no content yet.
            _ => match std::fs::rename(self.objects.path(inode), path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    drop(std::fs::File::create_new(path)?);
                }
                moved => moved?,
            },
        }
        self.permit(inode, path)
    }

    /// Sets owner and permissions.
    fn permit(&self, inode: Inode, path: &Path) -> io::Result<()> {
        let (Some(node), found) = (self.nodes.get(&inode), path.metadata()?) else { return Ok(()) };
        let attributes = &node.attributes;
        if (found.uid(), found.gid()) != (attributes.uid, attributes.gid) {
            lchown(path, Some(attributes.uid), Some(attributes.gid))?;
        }
        std::fs::set_permissions(path, Permissions::from_mode(attributes.perm.into()))
    }
}

impl<S: ObjectStore> Disk<S> {
    /// Calls a function for every name on the disk but the outermost folder: with the file, and its
    /// path on the disk. Folders come before what is in them.
    pub(crate) fn walk(
        &self,
        mut visit: impl FnMut(Inode, &Path) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut open = vec![(ROOT, PathBuf::new())];
        while let Some((folder, path)) = open.pop() {
            for (name, inode) in self.journal.names(folder).into_iter().flatten() {
                let path = path.join(name);
                visit(*inode, &path)?;
                if self.journal.names(*inode).is_some() {
                    open.push((*inode, path));
                }
            }
        }
        Ok(())
    }
}

/// Returns the folder for the contents of a disk, beside its own folder.
fn objects(folder: &Path) -> PathBuf {
    let mut name = folder.file_name().unwrap_or_default().to_os_string();
    name.push(".disk");
    folder.with_file_name(name)
}

fn kind(found: &Metadata) -> io::Result<Kind> {
    let kind = FileType::from_std(found.file_type());
    Ok(Kind {
        kind: kind.ok_or_else(|| io::Error::other("unknown file type"))?,
        permissions: (found.mode() & 0o7777) as u16,
        user: found.uid(),
        group: found.gid(),
    })
}

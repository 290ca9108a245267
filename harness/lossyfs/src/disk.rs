//! A disk: names and attributes in memory, contents in an [`ObjectStore`], and the [`Journal`] of
//! what is not durable.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
use std::{fmt, io};

use fuser::{FileAttr, FileType, INodeNo};
use rustix::io::Errno;

use crate::faults::Faults;
use crate::followed::Followed;
use crate::journal::{DirectoryEntries, Inode, Journal, ROOT};
use crate::objects::{ObjectStore, Objects};
use crate::unsupported::Unsupported;
use crate::unwritten::{FailedMaps, Unwritten};

/// The set-group-ID bit of the permissions.
pub(crate) const SET_GROUP: u16 = 0o2000;
/// The longest name in bytes.
const NAME_MAX: usize = 255;

/// A file, directory or link.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub(crate) attributes: FileAttr,
    /// Where a symbolic link leads.
    pub(crate) target: PathBuf,
    /// Its latest name, and the directory of that.
    name: OsString,
    pub(crate) parent: Inode,
    /// How many references the kernel holds. It keeps one while the file is in use.
    pub(crate) references: u64,
}

/// A name in a directory: one side of a rename.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Location<'a> {
    pub(crate) directory: Inode,
    pub(crate) name: &'a OsStr,
}

/// Type, permissions and owner of a new inode.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Kind {
    pub(crate) kind: FileType,
    pub(crate) permissions: u16,
    pub(crate) user: u32,
    pub(crate) group: u32,
    /// The number of a device file.
    pub(crate) device: u32,
}

/// Whether a power loss waits for a sync, at which there is something to tear.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Aim {
    Off,
    Waiting,
    /// A sync is held until the power is cut.
    Holding,
}

/// Returns how far the clock of a node is ahead, in nanoseconds.
pub(crate) struct Skew(pub(crate) Box<dyn Fn() -> i64 + Send>);

impl fmt::Debug for Skew {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Skew")
    }
}

/// A disk.
#[derive(Debug)]
pub(crate) struct Disk<S = Objects> {
    pub(crate) journal: Journal,
    pub(crate) nodes: BTreeMap<Inode, Node>,
    pub(crate) objects: S,
    /// The number of the next new inode.
    next: Inode,
    /// Files and directories without a name, which may still be open or be restored.
    nameless: BTreeSet<Inode>,
    /// Whether it has no power. It then neither reads nor writes.
    pub(crate) is_off: bool,
    pub(crate) writes: u64,
    pub(crate) syncs: u64,
    /// The number of changes of any kind: to contents, names and attributes.
    pub(crate) changes: u64,
    pub(crate) faults: Option<Arc<dyn Faults>>,
    pub(crate) unwritten: Unwritten,
    pub(crate) failed_maps: FailedMaps,
    pub(crate) aim: Aim,
    pub(crate) skew: Skew,
    pub(crate) unsupported: Unsupported,
    /// What writes are searched for.
    pub(crate) followed: Option<Followed>,
    /// How long something stays dirty without a sync, and when the clock for that started.
    pub(crate) writeback: Option<(Duration, Instant)>,
}

impl<S: ObjectStore> Disk<S> {
    /// An empty disk with an outermost directory.
    pub(crate) fn new(rule: DirectoryEntries, root: Kind, objects: S) -> Self {
        let mut disk = Self {
            journal: Journal::new(rule),
            nodes: BTreeMap::new(),
            objects,
            next: ROOT,
            nameless: BTreeSet::new(),
            is_off: false,
            writes: 0,
            syncs: 0,
            changes: 0,
            faults: None,
            unwritten: Unwritten::new(),
            failed_maps: FailedMaps::default(),
            aim: Aim::Off,
            skew: Skew(Box::new(|| 0)),
            unsupported: Unsupported::default(),
            followed: None,
            writeback: None,
        };
        disk.node(root, PathBuf::new());
        disk
    }

    /// Adds a file, directory or link that has no name yet.
    pub(crate) fn node(&mut self, kind: Kind, target: PathBuf) -> Inode {
        let inode = self.next;
        let now = self.now();
        self.next += 1;
        let is_directory = kind.kind == FileType::Directory;
        let attributes = FileAttr {
            ino: INodeNo(inode),
            size: target.as_os_str().len() as u64,
            blocks: 0,
            atime: now,
            mtime: now,
            ctime: now,
            crtime: now,
            kind: kind.kind,
            perm: kind.permissions,
            // A directory links to itself by `.`, and the root also by `..`.
            nlink: u32::from(is_directory) + u32::from(inode == ROOT),
            uid: kind.user,
            gid: kind.group,
            rdev: kind.device,
            blksize: 4096,
            flags: 0,
        };
        self.nodes.insert(
            inode,
            Node { attributes, target, name: OsString::new(), parent: ROOT, references: 0 },
        );
        if is_directory && inode != ROOT {
            self.journal.new_directory(inode);
        }
        inode
    }

    pub(crate) fn get(&mut self, inode: Inode) -> io::Result<&mut Node> {
        self.nodes.get_mut(&inode).ok_or_else(|| Errno::NOENT.into())
    }

    /// Returns the time for the attributes of files.
    pub(crate) fn now(&self) -> SystemTime {
        let real = SystemTime::now();
        let ahead = (self.skew.0)();
        let by = Duration::from_nanos(ahead.unsigned_abs());
        if ahead < 0 { real - by } else { real + by }
    }

    /// Returns the latest path of a file on the disk.
    pub(crate) fn path(&self, inode: Inode) -> PathBuf {
        let below_root = |inode: &Inode| if *inode == ROOT { None } else { self.nodes.get(inode) };
        let nodes = std::iter::successors(below_root(&inode), |node| below_root(&node.parent));
        Vec::from_iter(nodes).into_iter().rev().map(|node| &node.name).collect()
    }

    pub(crate) fn find(&self, directory: Inode, name: &OsStr) -> io::Result<Inode> {
        if name.len() > NAME_MAX {
            return Err(Errno::NAMETOOLONG.into());
        }
        self.journal.find(directory, name).ok_or_else(|| Errno::NOENT.into())
    }

    /// Creates a file, directory or link.
    pub(crate) fn create(
        &mut self,
        directory: Inode,
        name: &OsStr,
        kind: Kind,
        target: PathBuf,
    ) -> io::Result<Inode> {
        if self.journal.find(directory, name).is_some() {
            return Err(Errno::EXIST.into());
        }
        let kind = self.inherit(directory, kind)?;
        let inode = self.node(kind, target);
        self.journal.resized(inode);
        self.link(inode, directory, name)?;
        Ok(inode)
    }

    /// Creates a file without a name (`O_TMPFILE`).
    pub(crate) fn create_nameless(&mut self, directory: Inode, kind: Kind) -> io::Result<Inode> {
        let kind = self.inherit(directory, kind)?;
        let inode = self.node(kind, PathBuf::new());
        self.journal.resized(inode);
        self.nameless.insert(inode);
        Ok(inode)
    }

    /// What is new in a directory with the set-group-ID bit belongs to the group of the directory.
    fn inherit(&mut self, directory: Inode, kind: Kind) -> io::Result<Kind> {
        let FileAttr { perm, gid, .. } = self.get(directory)?.attributes;
        if perm & SET_GROUP == 0 {
            return Ok(kind);
        }
        let bit = if kind.kind == FileType::Directory { SET_GROUP } else { 0 };
        Ok(Kind { group: gid, permissions: kind.permissions | bit, ..kind })
    }

    /// Gives a file another name.
    pub(crate) fn link(&mut self, inode: Inode, directory: Inode, name: &OsStr) -> io::Result<()> {
        if self.journal.find(directory, name).is_some() {
            return Err(Errno::EXIST.into());
        }
        self.nameless.remove(&inode);
        self.get(inode)?.attributes.nlink += 1;
        self.set_name(directory, name, Some(inode))
    }

    /// Removes a name.
    pub(crate) fn remove(&mut self, directory: Inode, name: &OsStr) -> io::Result<()> {
        let inode = self.find(directory, name)?;
        self.expect_empty(inode)?;
        self.set_name(directory, name, None)?;
        self.drop_link(inode)
    }

    /// Renames a file or directory. What had the new name loses it.
    pub(crate) fn rename(&mut self, from: Location<'_>, to: Location<'_>) -> io::Result<()> {
        let inode = self.find(from.directory, from.name)?;
        let replaced = self.journal.find(to.directory, to.name);
        if replaced == Some(inode) {
            return Ok(()); // Two names of one file both stay (rename(2)).
        }
        if let Some(replaced) = replaced {
            self.expect_empty(replaced)?;
        }
        self.set_name(from.directory, from.name, None)?;
        self.set_name(to.directory, to.name, Some(inode))?;
        if let Some(replaced) = replaced {
            let size = self.get(inode)?.attributes.size;
            self.journal.replaced(inode, size);
            self.drop_link(replaced)?;
        }
        Ok(())
    }

    /// Swaps two files or directories. Unlike a rename, this makes ext4 write no content.
    pub(crate) fn exchange(&mut self, a: Location<'_>, b: Location<'_>) -> io::Result<()> {
        let first = self.find(a.directory, a.name)?;
        let second = self.find(b.directory, b.name)?;
        self.set_name(a.directory, a.name, Some(second))?;
        self.set_name(b.directory, b.name, Some(first))
    }

    /// Changes what a name means. A directory has a link from each directory in it.
    fn set_name(&mut self, directory: Inode, name: &OsStr, to: Option<Inode>) -> io::Result<()> {
        let before = self.journal.set(directory, name, to);
        let is_directory =
            |inode: Option<Inode>| inode.and_then(|it| self.journal.names(it)).is_some();
        let lost = is_directory(before);
        let gained = is_directory(to);
        let links = &mut self.get(directory)?.attributes.nlink;
        *links = *links + u32::from(gained) - u32::from(lost);
        for inode in before.into_iter().chain(to) {
            self.get(inode)?.attributes.ctime = self.now();
        }
        if let Some(inode) = to {
            let node = self.get(inode)?;
            node.name = name.into();
            node.parent = directory;
        }
        self.touch(directory)
    }

    /// Sets or removes an extended attribute.
    pub(crate) fn set_xattr(
        &mut self,
        inode: Inode,
        name: &OsStr,
        value: Option<&[u8]>,
    ) -> io::Result<()> {
        self.get(inode)?.attributes.ctime = self.now();
        self.journal.set_xattr(inode, name, value);
        self.writes += 1;
        self.changes += 1;
        Ok(())
    }

    pub(crate) fn read(&mut self, inode: Inode, offset: u64, length: u32) -> io::Result<Vec<u8>> {
        let size = self.get(inode)?.attributes.size;
        let length = u64::from(length).min(size.saturating_sub(offset));
        let mut bytes = vec![0; length as usize];
        self.objects.read_at(inode, offset, &mut bytes)?;
        Ok(bytes)
    }

    pub(crate) fn write(&mut self, inode: Inode, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let size = self.get(inode)?.attributes.size;
        let range = offset..offset + bytes.len() as u64;
        self.dirty_cached(inode, &range)?;
        self.update_cached(inode, &range, bytes);
        let objects = &mut self.objects;
        let old =
            self.journal.keep(inode, size, &range, |at, old| objects.read_at(inode, at, old))?;
        objects.write_at(inode, offset, bytes)?;
        old.wrote(size, range.clone());
        self.writes += 1;
        if let Some(followed) = &mut self.followed {
            followed.wrote(inode, offset, bytes);
        }
        if range.end > size {
            self.journal.resized(inode);
        }
        self.record_change(inode, range.end.max(size))
    }

    /// Truncates a file, or extends it by zeros.
    pub(crate) fn resize(&mut self, inode: Inode, to: u64) -> io::Result<()> {
        let size = self.get(inode)?.attributes.size;
        self.update_cached(inode, &(to..u64::MAX), &[]);
        let objects = &mut self.objects;
        let range = to..u64::MAX;
        let old =
            self.journal.keep(inode, size, &range, |at, old| objects.read_at(inode, at, old))?;
        objects.set_len(inode, to)?;
        if to != size {
            old.resized(size, to);
            self.journal.resized(inode);
        }
        if to == 0 {
            self.journal.emptied(inode);
        }
        self.writes += 1;
        self.record_change(inode, to)
    }

    /// Replaces a range of a file by a hole. The size stays.
    pub(crate) fn punch(&mut self, inode: Inode, range: Range<u64>) -> io::Result<()> {
        let size = self.get(inode)?.attributes.size;
        self.update_cached(inode, &range, &[]);
        let objects = &mut self.objects;
        let range = range.start..range.end.min(size);
        if range.is_empty() {
            return Ok(());
        }
        let old =
            self.journal.keep(inode, size, &range, |at, old| objects.read_at(inode, at, old))?;
        objects.punch(inode, range.clone())?;
        old.punched(size, &range);
        self.journal.resized(inode);
        self.writes += 1;
        self.record_change(inode, size)
    }

    /// Reserves blocks for a file, and extends it by zeros if it is shorter than `size`.
    pub(crate) fn allocate(&mut self, inode: Inode, size: u64) -> io::Result<()> {
        self.journal.resized(inode);
        if size > self.get(inode)?.attributes.size {
            self.resize(inode, size)?;
        }
        Ok(())
    }

    /// Makes the content of a file durable.
    pub(crate) fn synced(&mut self, inode: Inode, data_only: bool) {
        self.syncs += 1;
        self.clean_cached(inode);
        self.journal.sync(inode, data_only);
        self.after_sync();
    }

    /// Makes all files and names durable.
    pub(crate) fn synced_all(&mut self) {
        self.syncs += 1;
        self.journal.all_durable();
        self.after_sync();
    }

    /// Makes the names in a directory durable.
    pub(crate) fn synced_directory(&mut self, directory: Inode) {
        self.syncs += 1;
        self.journal.sync_directory(directory);
        self.after_sync();
    }

    /// Makes durable what has been dirty for long, as a kernel does. Nothing changes between two
    /// requests, so it is enough to call this before each, and when the power fails.
    pub(crate) fn write_back(&mut self) {
        let Some((age, start)) = self.writeback else { return };
        if self.journal.write_back(start.elapsed(), age) {
            self.after_sync();
        }
    }

    fn after_sync(&mut self) {
        let Self { nameless, journal, followed, .. } = self;
        if let Some(followed) = followed {
            followed.synced(|inode| !nameless.contains(&inode) && journal.is_safe(inode));
        }
        self.remove_unreachable();
    }

    pub(crate) fn close(&mut self, inode: Inode) -> io::Result<()> {
        let size = self.get(inode)?.attributes.size;
        self.journal.closed(inode, size);
        Ok(())
    }

    /// Takes note that the kernel has dropped references to a file or directory.
    pub(crate) fn release(&mut self, inode: Inode, references: u64) {
        let Some(node) = self.nodes.get_mut(&inode) else { return };
        node.references = node.references.saturating_sub(references);
        // After a power failure, files without a name may have one again.
        if !self.is_off && self.nameless.contains(&inode) {
            self.remove_unreachable();
        }
    }

    /// Forgets files and directories that are no longer reachable.
    fn remove_unreachable(&mut self) {
        let Self { nameless, nodes, journal, objects, followed, unwritten, .. } = self;
        nameless.retain(|inode| {
            let is_open = nodes.get(inode).is_some_and(|node| node.references > 0);
            // A power loss would bring back a file that still has a durable name.
            let stays = is_open || journal.is_durable(*inode);
            if !stays {
                nodes.remove(inode);
                journal.forget(*inode);
                objects.remove(*inode);
                unwritten.retain(|(file, _), _| file != inode);
                if let Some(followed) = followed {
                    followed.forget(*inode);
                }
            }
            stays
        });
    }

    /// Updates the link count of a file or directory that has lost a name.
    fn drop_link(&mut self, inode: Inode) -> io::Result<()> {
        let attributes = &mut self.get(inode)?.attributes;
        // A directory also loses the link from its own `.`.
        attributes.nlink -= if attributes.kind == FileType::Directory { 2 } else { 1 };
        if attributes.nlink == 0 {
            self.nameless.insert(inode);
        }
        self.remove_unreachable();
        Ok(())
    }

    /// Fails if this is a directory with something in it.
    fn expect_empty(&self, inode: Inode) -> io::Result<()> {
        match self.journal.names(inode) {
            Some(names) if !names.is_empty() => Err(Errno::NOTEMPTY.into()),
            _ => Ok(()),
        }
    }

    /// Sets the size and the times of a file whose content has changed.
    fn record_change(&mut self, inode: Inode, size: u64) -> io::Result<()> {
        self.get(inode)?.attributes.size = size;
        self.touch(inode)
    }

    fn touch(&mut self, inode: Inode) -> io::Result<()> {
        let now = self.now();
        let attributes = &mut self.get(inode)?.attributes;
        attributes.mtime = now;
        attributes.ctime = now;
        self.changes += 1;
        Ok(())
    }
}

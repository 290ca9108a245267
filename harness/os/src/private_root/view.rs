//! A copy-on-write view of a directory of the host.

use std::fs::{self, Metadata, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use faultline_base::proc;
use procfs::MountEntry;
use rustix::fs::{Access, AtFlags, CWD, StatxFlags, XattrFlags, access, setxattr, statx};
use rustix::mount::{MountFlags, mount_remount};

use super::{CHANGES, PrivateRoot, has_link};
use crate::overlay::Overlay;
use crate::processes::{User, VIEW_NAME, attach, clone_mounts, sha256};

/// So many directories of other groups are made writable. Each costs time at the start of a node.
const FOREIGN_DIRECTORIES_MAX: usize = 1_000;

#[derive(Clone, Debug)]
pub(super) struct View {
    /// The directory of the host.
    top: PathBuf,
    /// The device and the inode of that directory.
    identity: (u64, u64),
    mount_point: PathBuf,
    /// The directory that takes what the node writes.
    changes: PathBuf,
}

impl View {
    /// Lists the views that would show a directory, the largest first.
    pub(super) fn all_around(directory: &Path, node_directory: &Path) -> Vec<Self> {
        let tops = directory.ancestors().take_while(|top| is_same_mount(top, directory));
        let mut views = Vec::from_iter(tops.flat_map(|top| Self::new(top, node_directory)));
        views.reverse();
        views
    }

    fn new(top: &Path, node_directory: &Path) -> io::Result<Self> {
        let name = &sha256(top.as_os_str().as_bytes())[..8];
        Ok(Self {
            top: top.into(),
            identity: identity(top)?,
            mount_point: PrivateRoot::path(node_directory, top),
            changes: node_directory.join(CHANGES).join(name),
        })
    }

    pub(super) fn shows(&self, directory: &Path) -> bool {
        directory.starts_with(&self.top) && is_same_mount(directory, &self.top)
    }

    /// Mounts it for one of its directories, on the thread that starts nodes.
    pub(super) fn mount(&self, directory: &Path, earlier: &[Self]) -> io::Result<()> {
        // The run's own `/tmp` covers that of the host, which may be the current directory.
        let mut paths = [&self.top, Path::new(".")].into_iter();
        let lower = paths.find(|path| identity(path).is_ok_and(|it| it == self.identity));
        let lower = lower.ok_or(io::ErrorKind::NotFound)?;

        let mut covered = Vec::new();
        for view in earlier.iter().filter(|view| view.top.starts_with(&self.top)) {
            covered.push((clone_mounts(&view.mount_point)?, &view.mount_point));
        }
        let is_new = !self.changes.exists();
        let work = self.changes.with_extension("work");
        self.create_directories(directory, &work)?;
        let overlay = Overlay {
            name: VIEW_NAME,
            lower,
            upper: &self.changes,
            work: &work,
            is_volatile: true,
        };
        if let Err(error) = overlay.mount(&self.mount_point) {
            let _ = fs::remove_dir_all(work);
            if is_new {
                let _ = fs::remove_dir_all(&self.changes);
            }
            return Err(error);
        }
        covered.iter().try_for_each(|(mounts, place)| attach(mounts, place))
    }

    /// Makes the kernel forget which names it has looked up.
    pub(super) fn refresh(&self) {
        let _ = mount_remount(&self.mount_point, MountFlags::NODEV | MountFlags::NOSUID, "");
    }

    /// The upper layer gets the way to the directory now, and the foreign directories in it.
    fn create_directories(&self, directory: &Path, work: &Path) -> io::Result<()> {
        for path in [work, &self.mount_point] {
            fs::create_dir_all(path)?;
        }
        let mut way =
            Vec::from_iter(directory.ancestors().take_while(|it| it.starts_with(&self.top)));
        way.reverse();
        way.into_iter().try_for_each(|part| self.create_upper(part))?;
        foreign_directories(directory).iter().try_for_each(|inner| self.create_upper(inner))?;

        // The kernel refuses to show the layers in their own view, which would stop `find`.
        let layers = self.changes.parent().unwrap_or(&self.changes).canonicalize()?;
        if let Ok(way) = layers.strip_prefix(&self.top) {
            let mut missing = Vec::from_iter(layers.ancestors().take(way.components().count()));
            missing.reverse();
            missing.into_iter().try_for_each(|part| self.create_upper(part))?;
            let _ =
                setxattr(self.changes.join(way), "user.overlay.opaque", b"y", XattrFlags::empty());
        }
        Ok(())
    }

    /// Creates a directory of the host in the upper layer, where its parent is already.
    fn create_upper(&self, directory: &Path) -> io::Result<()> {
        let upper = self.changes.join(directory.strip_prefix(&self.top).map_err(io::Error::other)?);
        // A prepared cluster may have brought it, or the mark of its removal.
        let is_taken = upper.symlink_metadata().is_ok() || has_link(&self.changes, &upper);
        if is_taken || fs::create_dir_all(&upper).is_err() {
            return Ok(());
        }
        let found = directory.metadata()?;
        let _ = chown(&upper, Some(found.uid()), Some(found.gid())); // Only root can.
        fs::set_permissions(upper, Permissions::from_mode(found.mode() & 0o777 | 0o700))
    }
}

/// Whether we may change a file, but the kernel cannot copy it to the upper layer: our user
/// namespace lacks its owner or its group, as in a directory that a team shares.
pub(super) fn is_foreign(path: &Path) -> bool {
    let own = User::current();
    let has_other_ids = |found: Metadata| found.uid() != own.id || found.gid() != own.group;
    own.id != 0
        && path.metadata().is_ok_and(has_other_ids)
        && access(path, Access::WRITE_OK).is_ok()
}

/// Lists the foreign directories below one, the nearest first.
fn foreign_directories(directory: &Path) -> Vec<PathBuf> {
    let mut found = vec![directory.to_path_buf()];
    let mut next = 0;
    while let Some(parent) = found.get(next).filter(|_| found.len() <= FOREIGN_DIRECTORIES_MAX) {
        let entries = parent.read_dir().into_iter().flatten().flatten();
        let inner = entries.filter(|entry| entry.file_type().is_ok_and(|it| it.is_dir()));
        found.extend(inner.map(|entry| entry.path()).filter(|path| is_foreign(path)));
        next += 1;
    }
    found.truncate(FOREIGN_DIRECTORIES_MAX + 1);
    found.split_off(1)
}

/// Lists the mount points below a directory, but not the views of a run around this one.
pub(super) fn mounts_below(directory: &Path) -> Vec<PathBuf> {
    let mounts: Vec<MountEntry> = proc::read(std::process::id(), "mounts").unwrap_or_default();
    let (views, others): (Vec<_>, Vec<_>) = mounts.iter().partition(|it| it.fs_spec == VIEW_NAME);
    let mut points = Vec::from_iter(others.iter().map(|it| PathBuf::from(&it.fs_file)));
    points.retain(|point| point.starts_with(directory) && point != directory);
    points.retain(|point| !views.iter().any(|view| point.starts_with(&view.fs_file)));
    points
}

fn is_same_mount(one: &Path, other: &Path) -> bool {
    mount_id(one).is_some() && mount_id(one) == mount_id(other)
}

fn mount_id(path: &Path) -> Option<u64> {
    Some(statx(CWD, path, AtFlags::empty(), StatxFlags::MNT_ID).ok()?.stx_mnt_id)
}

fn identity(path: &Path) -> io::Result<(u64, u64)> {
    path.metadata().map(|found| (found.dev(), found.ino()))
}

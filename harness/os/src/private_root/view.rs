//! A copy-on-write view of a directory of the host.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use faultline_base::proc;
use procfs::MountEntry;
use rustix::fs::{AtFlags, CWD, StatxFlags, statx};

use super::PrivateRoot;
use crate::overlay::Overlay;
use crate::processes::{attach, clone_mounts, sha256};

/// What `/proc/mounts` calls a view.
const NAME: &str = "faultline-view";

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
            changes: node_directory.join("changes").join(name),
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
        let overlay =
            Overlay { name: NAME, lower, upper: &self.changes, work: &work, is_volatile: true };
        if let Err(error) = overlay.mount(&self.mount_point) {
            let _ = fs::remove_dir_all(work);
            if is_new {
                let _ = fs::remove_dir_all(&self.changes);
            }
            return Err(error);
        }
        covered.iter().try_for_each(|(mounts, place)| attach(mounts, place))
    }

    /// The upper layer gets the way to the directory now. In a user namespace, the kernel could not
    /// copy a part of it that belongs to another user.
    fn create_directories(&self, directory: &Path, work: &Path) -> io::Result<()> {
        let way = directory.strip_prefix(&self.top).map_err(io::Error::other)?;
        for path in [&self.changes.join(way), work, &self.mount_point] {
            fs::create_dir_all(path)?;
        }
        for part in way.ancestors() {
            let mode = self.top.join(part).metadata()?.mode() | 0o700;
            fs::set_permissions(self.changes.join(part), Permissions::from_mode(mode))?;
        }
        Ok(())
    }
}

/// Lists the mount points below a directory, but not the views of a run around this one.
pub(super) fn mounts_below(directory: &Path) -> Vec<PathBuf> {
    let mounts: Vec<MountEntry> = proc::read(std::process::id(), "mounts").unwrap_or_default();
    let (views, others): (Vec<_>, Vec<_>) = mounts.iter().partition(|it| it.fs_spec == NAME);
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

//! The root file system of a node: its image, a writable layer, and the kernel's file systems.
//!
//! All processes of the node share it, over all restarts, like those of a Docker container.

use std::fs::{self, Permissions};
use std::io;
use std::net::Ipv4Addr;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::Context;
use faultline_base::proc;
use procfs::MountEntry;
use rustix::fs::statvfs;
use rustix::mount::{
    MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_bind, mount_bind_recursive,
    mount_change, mount_remount, unmount,
};

use super::Bind;
use super::paths::on_host;
use crate::overlay::Overlay;
use crate::resolver::{HOSTS, resolv_conf};

/// The directory of the writable layer, beside the mount point.
pub(super) const LAYER: &str = "layer";
/// The mount point of the directories that are in memory, beside the layer.
const TMPFS: &str = "tmpfs";
const DEVICES: [&str; 5] = ["null", "zero", "full", "random", "urandom"];
const STREAMS: [(&str, &str); 4] =
    [("fd", ""), ("stdin", "/0"), ("stdout", "/1"), ("stderr", "/2")];

/// The root of a node.
#[derive(Clone, Debug)]
pub struct Root {
    /// The directory that holds the writable layer and the mount point.
    pub directory: PathBuf,
    /// The unpacked image.
    pub image: PathBuf,
    pub digest: String,
    pub hostname: String,
    /// The address of the node. None for a program that runs beside the clients.
    pub address: Option<String>,
    pub name_server: Ipv4Addr,
    /// The directories that are in memory, and empty at each start.
    pub tmpfs: Vec<PathBuf>,
    /// The symbolic links that replace directories of the image, as (path, destination).
    pub links: Vec<(PathBuf, PathBuf)>,
}

impl Root {
    pub fn mount_point(&self) -> PathBuf {
        self.directory.join("root")
    }

    /// Returns the mounts of the files that each start renews.
    pub fn binds(&self) -> Vec<Bind> {
        let files = self.resolver_files().map(|(name, _)| Bind {
            source: self.directory.join(name),
            target: Path::new("/etc").join(name),
            is_writable: true,
        });
        self.tmpfs_binds().chain(files).collect()
    }

    /// Prepares it for a start of the node. Another image than before gets a new writable layer.
    ///
    /// The thread must be in a mount namespace of the run and in the network namespace of the node.
    pub fn mount(&self) -> anyhow::Result<()> {
        let _ = unmount(self.directory.join(TMPFS), UnmountFlags::DETACH); // A first start has none.
        self.mount_root()?;
        self.mount_tmpfs().context("cannot mount `tmpfs`")?;
        for (name, text) in self.resolver_files() {
            self.renew(name, &text).with_context(|| format!("cannot write /etc/{name}"))?;
        }
        self.links.iter().try_for_each(|(path, destination)| {
            self.link(path, destination).with_context(|| format!("cannot share {}", path.display()))
        })
    }

    fn tmpfs_binds(&self) -> impl Iterator<Item = Bind> {
        self.tmpfs.iter().enumerate().map(|(index, target)| Bind {
            source: self.directory.join(TMPFS).join(index.to_string()),
            target: target.clone(),
            is_writable: true,
        })
    }

    fn mount_tmpfs(&self) -> io::Result<()> {
        if !self.tmpfs.is_empty() {
            let flags = MountFlags::NOSUID | MountFlags::NODEV;
            mount("tmpfs", ensure_directory(&self.directory, TMPFS)?, "tmpfs", flags, None)?;
        }
        self.tmpfs_binds().try_for_each(|Bind { source, target, .. }| {
            // Each gets the mode of the directory that it covers, or else that of `/tmp`.
            let covered = on_host(&self.image, target)?.metadata();
            let mode = covered.map_or(0o1777, |covered| covered.mode());
            fs::create_dir(&source)?;
            fs::set_permissions(source, Permissions::from_mode(mode))
        })
    }

    /// Returns the names and the texts of the files in `/etc` that each start gets anew.
    fn resolver_files(&self) -> [(&str, String); 2] {
        // Entrypoints look for their own address in the hosts file, where Docker has it.
        let own = self.address.as_ref().map(|address| format!("{address}\t{}\n", self.hostname));
        let hosts = format!("{HOSTS}{}", own.unwrap_or_default());
        [("hosts", hosts), ("resolv.conf", resolv_conf(self.name_server))]
    }

    /// Replaces a file in one step, because a client's command may be reading it.
    fn renew(&self, name: &str, text: &str) -> io::Result<()> {
        let next = self.directory.join(name).with_added_extension("new");
        fs::write(&next, text)?;
        fs::rename(next, self.directory.join(name))
    }

    /// Replaces a path of the root by a symbolic link, unless it already is that link.
    fn link(&self, path: &Path, destination: &Path) -> io::Result<()> {
        let (parent, name) =
            path.parent().zip(path.file_name()).ok_or(io::ErrorKind::InvalidInput)?;
        let link = ensure_directory(&self.mount_point(), parent)?.join(name);
        if link.read_link().is_ok_and(|found| found == destination) {
            return Ok(());
        }
        if link.symlink_metadata().is_ok() {
            fs::remove_dir_all(&link)?;
        }
        symlink(destination, link)
    }

    fn mount_root(&self) -> anyhow::Result<()> {
        let root = self.mount_point();
        let marker = self.directory.join("image");
        if fs::read_to_string(&marker).is_ok_and(|digest| digest != self.digest) {
            let _ = unmount(&root, UnmountFlags::DETACH); // A copied layer is not mounted.
            self.discard_layer().context("cannot remove the old writable layer")?;
        }
        for part in [LAYER, "work", "root"] {
            fs::create_dir_all(self.directory.join(part))?;
        }

        let is_mounted = root.metadata()?.dev() != self.directory.metadata()?.dev();
        if is_mounted {
            // After a power failure, the node has another network namespace.
            let _ = unmount(ensure_directory(&root, "/sys")?, UnmountFlags::DETACH);
            return Ok(mount_sysfs(&root)?);
        }

        fs::write(marker, &self.digest)?;
        self.mount_layers().context(
            "cannot mount overlayfs, which needs Linux 5.11, and `--out` on a local file system \
             such as ext4, XFS or tmpfs (in Docker, on a volume)",
        )?;
        mount_devices(&ensure_directory(&root, "/dev")?).context("cannot mount /dev")?;
        mount_kernel_files(&root).context("cannot mount /proc")?;
        ensure_directory(&root, "/tmp")?;
        ensure_directory(&root, "/etc")?;
        fs::write(on_host(&root, "/etc/hostname")?, format!("{}\n", self.hostname))?;
        Ok(())
    }

    /// Moves the directory away before it is removed, because a client's command may be entering
    /// the root, and creating mount points in it.
    fn discard_layer(&self) -> io::Result<()> {
        let removed_on_drop =
            tempfile::tempdir_in(self.directory.parent().unwrap_or(&self.directory))?;
        fs::rename(&self.directory, removed_on_drop.path().join(LAYER))
    }

    fn mount_layers(&self) -> io::Result<()> {
        let overlay = Overlay {
            name: &self.digest, // `runs_image` looks for it.
            lower: &self.image,
            upper: &self.directory.join(LAYER),
            work: &self.directory.join("work"),
            is_volatile: false,
        };
        overlay.mount(&self.mount_point())
    }
}

/// Whether the kernel shows this image as the root of a process.
pub fn runs_image(pid: u32, digest: &str) -> bool {
    let mounts: Vec<MountEntry> = proc::read(pid, "mounts").unwrap_or_default();
    mounts.iter().any(|it| it.fs_spec == digest && it.fs_file == "/" && it.fs_vfstype == "overlay")
}

/// Makes a bind mount read-only.
pub(super) fn make_read_only(path: &Path) -> io::Result<()> {
    // In a user namespace, a mount must keep these flags.
    let locked = MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOEXEC;
    let kept = MountFlags::from_bits_truncate(statvfs(path)?.f_flag.bits() as u32) & locked;
    Ok(mount_remount(path, MountFlags::BIND | MountFlags::RDONLY | kept, "")?)
}

/// Makes sure that the root has a directory, and returns its path on the host.
fn ensure_directory(root: &Path, path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let path = on_host(root, path)?;
    fs::create_dir_all(&path)?;
    Ok(path)
}

fn mount_devices(dev: &Path) -> io::Result<()> {
    mount("tmpfs", dev, "tmpfs", MountFlags::NOSUID, Some(c"mode=755"))?;
    for name in DEVICES {
        fs::write(dev.join(name), "")?;
        mount_bind(Path::new("/dev").join(name), dev.join(name))?;
    }
    for (name, descriptor) in STREAMS {
        symlink(format!("/proc/self/fd{descriptor}"), dev.join(name))?;
    }
    fs::create_dir(dev.join("shm"))
}

/// Mounts `/proc` and `/sys`. Settings are read-only: entrypoints try to tune the kernel, and would
/// succeed where the harness is root.
fn mount_kernel_files(root: &Path) -> io::Result<()> {
    let proc = ensure_directory(root, "/proc")?;
    mount_bind_recursive("/proc", &proc)?;
    // Otherwise the next mount would spread to the `/proc` of the run.
    mount_change(&proc, MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?;
    mount_bind_recursive(proc.join("sys"), proc.join("sys"))?;
    make_read_only(&proc.join("sys"))?;
    mount_sysfs(root)
}

/// Mounts a `/sys` that shows the network namespace of this thread.
fn mount_sysfs(root: &Path) -> io::Result<()> {
    let flags = MountFlags::RDONLY | MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOEXEC;
    // The kernel refuses it within a container that hides a part of it. Few programs need it.
    let _ = mount("sysfs", ensure_directory(root, "/sys")?, "sysfs", flags, None);
    Ok(())
}

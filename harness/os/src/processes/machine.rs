//! What makes a node a machine of its own, from one power failure to the next: its host name, its
//! `/tmp`, its boot id and its uptime.

use std::fs::{self, Permissions};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use rustix::thread::UnshareFlags;
use rustix::time::{ClockId, clock_gettime};

use super::namespace::unshare;
use super::own_directory::{Covered, attach};
use super::private_directory::clone_mounts;
use super::visitor::{Places, SHARED_MEMORY, Visitor, enter, mount_empty};

/// The uptime with which a node restarts, in seconds. No real server starts at 0.
const BOOT_SECONDS: u64 = 10;

/// How a machine differs from the host.
#[derive(Debug)]
pub struct Boot {
    pub hostname: Option<String>,
    pub has_tmp_per_node: bool,
    /// Whether it gets a new boot id, and its uptime starts again.
    pub is_reboot: bool,
}

#[derive(Debug)]
pub struct Machine {
    boot: Boot,
    /// The namespace with its host name.
    uts: OwnedFd,
    /// A mount namespace that only keeps its files alive, in place of `/dev/shm`.
    mounts: OwnedFd,
    tmp: Covered,
    /// The uptime of the host when it booted, in seconds.
    booted: u64,
}

impl Machine {
    /// Creates the namespaces and files of a machine. The visitor returns to its own afterwards.
    pub(crate) fn create(visitor: &Visitor, boot: Boot) -> io::Result<Self> {
        visitor.returning(|| {
            unshare(UnshareFlags::NEWUTS)?;
            mount_empty()?;
            let tmp = Path::new(SHARED_MEMORY).join("tmp");
            let boot_id = Path::new(SHARED_MEMORY).join("boot_id");
            fs::create_dir(&tmp)?;
            fs::set_permissions(tmp, Permissions::from_mode(0o1777))?;
            if boot.is_reboot {
                fs::write(&boot_id, fs::read("/proc/sys/kernel/random/uuid")?)?;
                fs::set_permissions(boot_id, Permissions::from_mode(0o444))?;
            }
            if let Some(name) = &boot.hostname {
                rustix::system::sethostname(name.as_bytes())?;
            }
            let booted =
                (clock_gettime(ClockId::Monotonic).tv_sec as u64).saturating_sub(BOOT_SECONDS);
            let uts = visitor.namespace("uts")?;
            let mounts = visitor.namespace("mnt")?;
            Ok(Self { boot, uts, mounts, tmp: Covered::default(), booted })
        })
    }

    /// Sets what a command does not inherit from the starting thread: `HOSTNAME` and the uptime.
    pub(crate) fn prepare(&self, command: &mut Command) {
        // Docker exports the name of the host.
        let is_inherited = std::env::var_os("HOSTNAME").is_some()
            && command.get_envs().all(|(name, _)| name != "HOSTNAME");
        if is_inherited && let Some(name) = &self.boot.hostname {
            command.env("HOSTNAME", name);
        }
        if self.boot.is_reboot {
            netns::set_uptime_back_at_start(command, self.booted);
        }
    }

    /// Moves the visitor onto the machine. It must have a mount namespace that it can change.
    pub(super) fn enter(&self, visitor: &Visitor, places: &Places) -> io::Result<()> {
        // Clones the mount of one of the machine's files, which only its mount namespace sees.
        let file = |name| {
            let path = Path::new(SHARED_MEMORY).join(name);
            visitor.returning(|| enter(&self.mounts).and_then(|()| clone_mounts(path)))
        };
        if self.boot.is_reboot {
            replace_boot_id(&file("boot_id")?, &places.proc)?;
        }
        if self.boot.has_tmp_per_node {
            self.tmp.cover(&places.tmp, &file("tmp")?)?;
        }
        enter(&self.uts)
    }
}

/// Mounts a file over the boot id in a `/proc`.
///
/// Linux lets a sandbox such as `unshare --mount-proc` mount its own `/proc` only while an
/// unchanged one is mounted somewhere. So a spare copy is hidden below the one that the node sees.
fn replace_boot_id(file: &OwnedFd, proc: &Path) -> io::Result<()> {
    let spare = clone_mounts(proc)?;
    let visible = clone_mounts(proc)?;
    attach(&spare, &proc.join("sys"))?;
    attach(&visible, proc)?;
    attach(file, &proc.join("sys/kernel/random/boot_id"))
}

//! Makes programs ask the name server of their run, and nothing else.

use std::fs::{self, Permissions};
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use rustix::fs::{Mode, OFlags, open};
use rustix::mount::{MountFlags, UnmountFlags, mount, mount_bind, unmount};

use crate::processes::make_private;

/// The hosts file. It has no name that may move, because Go and Netty cache the file.
pub(crate) const HOSTS: &str = "127.0.0.1\tlocalhost\n";
/// The directory of the socket of `nscd`, which glibc asks first, and which knows only the host.
const NSCD: &str = "/var/run/nscd";

/// Configures the resolvers of the processes that this thread starts. The host's files stay as
/// they are.
pub(crate) fn use_name_server(server: Ipv4Addr) -> io::Result<()> {
    netns::leave_mounts()?;
    let mut files = vec![("hosts", HOSTS.into()), ("resolv.conf", resolv_conf(server))];
    if let Ok(original) = fs::read_to_string("/etc/nsswitch.conf") {
        files.push(("nsswitch.conf", nsswitch_conf(&original)));
    }
    replace_in_etc(&files)?;
    if Path::new(NSCD).is_dir() {
        mount_empty(Path::new(NSCD))?;
    }
    Ok(())
}

pub(crate) fn resolv_conf(server: Ipv4Addr) -> String {
    format!("nameserver {server}\noptions ndots:0\n")
}

/// Replaces the sources of host names. Others, such as `resolve`, ask a daemon of the host.
fn nsswitch_conf(original: &str) -> String {
    let others = original.lines().filter(|line| !line.trim_start().starts_with("hosts"));
    others.chain(["hosts: files dns\n"]).collect::<Vec<_>>().join("\n")
}

/// Mounts texts over files, from a file system in memory that lives as long as they are mounted.
fn replace_in_etc(files: &[(&str, String)]) -> io::Result<()> {
    // Any directory can hold it for this moment, and this one exists even if all disks are full.
    let directory = Path::new("/dev");
    mount_empty(directory)?;
    for (name, text) in files {
        let source = directory.join(name);
        fs::write(&source, text)?;
        fs::set_permissions(&source, Permissions::from_mode(0o644))?; // Whatever the umask is.
        cover(&Path::new("/etc").join(name), &source)?;
    }
    Ok(unmount(directory, UnmountFlags::DETACH)?)
}

/// Mounts a file over another. A symbolic link is covered itself, because it may lead nowhere.
fn cover(target: &Path, source: &Path) -> io::Result<()> {
    if target.symlink_metadata().is_err() {
        if !make_private(Path::new("/etc"), c"mode=755")? {
            return Err(io::Error::other(format!("{} is missing", target.display())));
        }
        fs::write(target, "")?;
    }
    let place = open(target, OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?;
    Ok(mount_bind(source, format!("/proc/thread-self/fd/{}", place.as_raw_fd()))?)
}

fn mount_empty(directory: &Path) -> io::Result<()> {
    let flags = MountFlags::NOSUID | MountFlags::NODEV;
    Ok(mount("tmpfs", directory, "tmpfs", flags, Some(c"mode=755"))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_sources_of_host_names_are_replaced() {
        let original = "passwd: files sss\nhosts: resolve [!UNAVAIL=return] files\nrpc: db";
        assert_eq!(nsswitch_conf(original), "passwd: files sss\nrpc: db\nhosts: files dns\n");
    }
}

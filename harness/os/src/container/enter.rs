//! Moves the current process into a container.

use std::fs;
use std::io;
use std::process::Command;

use anyhow::Context;
use rustix::mount::{UnmountFlags, mount_bind_recursive, unmount};
use rustix::process::pivot_root;
use rustix::thread::UnshareFlags;

use super::paths::on_host;
use super::root::make_read_only;
use super::{Bind, Container, VARIABLE};
use crate::ledger::RunMark;
use crate::processes::namespace::{enter_user_namespace_as, unshare};

/// How the message begins if the harness, and not the program, prevented a start.
pub const ENTER_FAILED: &str = "faultline enter: ";

/// Moves this process into the container that its environment describes, and gives a command the
/// container's environment. The process must have a single thread.
pub fn enter(command: &mut Command) -> anyhow::Result<()> {
    let described = std::env::var(VARIABLE).unwrap_or_default();
    let container: Container =
        serde_json::from_str(&described).context("the container is not described")?;
    enter_user_namespace_as(container.user).context("cannot create a user namespace")?;
    unshare(UnshareFlags::NEWNS | UnshareFlags::NEWUTS)?;
    rustix::system::sethostname(container.hostname.as_bytes()).context("invalid host name")?;
    container.change_root()?;
    let directory = &container.directory;
    fs::create_dir_all(directory)
        .and_then(|()| std::env::set_current_dir(directory))
        .with_context(|| format!("cannot enter the working directory {}", directory.display()))?;
    command.env_clear().envs(container.environment).envs(RunMark::inherited());
    Ok(())
}

impl Container {
    fn change_root(&self) -> anyhow::Result<()> {
        // An inherited mount is locked, and cannot become the root.
        mount_bind_recursive(&self.root, &self.root).context("cannot bind the root")?;
        let mut binds: Vec<_> = self.volumes.iter().chain(&self.binds).collect();
        binds.sort_by_key(|bind| bind.target.components().count());
        for bind in binds {
            self.bind(bind).with_context(|| {
                format!("cannot mount {} at {}", bind.source.display(), bind.target.display())
            })?;
        }
        std::env::set_current_dir(&self.root)?;
        pivot_root(".", ".").context("cannot change the root")?;
        unmount(".", UnmountFlags::DETACH)?;
        Ok(std::env::set_current_dir("/")?)
    }

    fn bind(&self, bind: &Bind) -> io::Result<()> {
        let target = on_host(&self.root, &bind.target)?;
        if bind.source.is_dir() {
            fs::create_dir_all(&target)?;
        } else if !target.exists() {
            fs::create_dir_all(target.parent().unwrap_or(&self.root))?;
            fs::write(&target, "")?;
        }
        mount_bind_recursive(&bind.source, &target)?;
        if bind.is_writable { Ok(()) } else { make_read_only(&target) }
    }
}

//! A PID namespace for the processes of a run.
//!
//! The kernel kills every process of a PID namespace when its first process ends. So whatever a
//! node starts, in whatever session and with whatever environment, ends with the run. The kernel
//! lets root make one, and elsewhere whoever may make a user namespace ([`own_user_namespace`]).

use std::io;
use std::os::unix::process::parent_id;
use std::process::{Child, Command, Stdio};

use rustix::thread::{CapabilitySet, UnshareFlags, capabilities};

use super::program::OURSELVES;
use super::user::User;

/// The first process of a PID namespace. All others end with it.
#[derive(Debug)]
pub struct FirstProcess(Child);

impl FirstProcess {
    /// Moves whatever this thread starts from now on into a new PID namespace, and starts the first
    /// process there. None where the kernel does not allow that.
    ///
    /// The processes get a `/proc` of their namespace, so that `ps` shows them. This thread shares
    /// it, and must not read it. All other threads keep the pids and the `/proc` of the machine.
    pub fn start() -> io::Result<Option<Self>> {
        if unshare(UnshareFlags::NEWPID).is_err() {
            return Ok(None);
        }
        let mut command = Command::new(OURSELVES);
        // The pipe tells it when we end, however we do.
        command.arg("first-process").stdin(Stdio::piped()).stdout(Stdio::null());
        if netns::leave_mounts().is_ok() {
            netns::mount_proc_at_start(&mut command);
        }
        Ok(Some(Self(command.spawn()?)))
    }

    pub fn pid(&self) -> u32 {
        self.0.id()
    }

    /// Ends the namespace with all its processes.
    pub fn end(mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Moves this process into a user namespace of its own, in which it may make PID namespaces. User
/// and group stay the same. Does nothing where that is not needed, or not allowed.
///
/// Must be called while the process has a single thread.
pub fn own_user_namespace() {
    if gains_from_user_namespace() {
        let _ = enter_user_namespace();
    }
}

/// Whether a run has this capability over its nodes. In its own user namespace it has them all.
pub fn run_has(capability: CapabilitySet) -> bool {
    capabilities(None).is_ok_and(|own| own.effective.contains(capability))
        || gains_from_user_namespace()
}

/// Whether PID namespaces can be made only within a user namespace. There is no way back from a
/// user namespace, so another process tries it first.
fn gains_from_user_namespace() -> bool {
    !may_make_pid_namespaces(&["first-process", "--try"])
        && may_make_pid_namespaces(&["first-process", "--try", "--as-user"])
}

/// Tries in another process whether PID namespaces can be made.
fn may_make_pid_namespaces(arguments: &[&str]) -> bool {
    let mut command = Command::new(OURSELVES);
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// Makes a PID namespace for children of this process, as an ordinary user through a user
/// namespace.
pub fn try_pid_namespace(as_user: bool) -> io::Result<()> {
    if as_user {
        enter_user_namespace()?;
    }
    unshare(UnshareFlags::NEWPID)
}

fn enter_user_namespace() -> io::Result<()> {
    let user = User::current();
    if user.id != 0 {
        return enter_user_namespace_as(user);
    }
    // Root in a container must keep the other users, because a node may run as one. Only a process
    // that stays outside of the namespace may map them.
    let mut command = Command::new(OURSELVES);
    let mut mapper = command.args(["first-process", "--map-ids"]).stdin(Stdio::piped()).spawn()?;
    let entered = unshare(UnshareFlags::NEWUSER);
    mapper.wait()?; // This closes its input.
    entered.and_then(|()| map_single_user(user, user))
}

/// Waits for the end of its input, and then maps all users and groups into the new namespace of
/// its parent, under the same ids.
pub fn map_ids_of_parent() -> io::Result<()> {
    io::read_to_string(io::stdin())?;
    // A line of a map has the first id inside, the first id outside, and the number of ids.
    let identity = |range: &str| match Vec::from_iter(range.split_whitespace())[..] {
        [first, _, count] => format!("{first} {first} {count}\n"),
        _ => String::new(),
    };
    for map in ["uid_map", "gid_map"] {
        let own = std::fs::read_to_string(format!("/proc/self/{map}"))?;
        let ranges = String::from_iter(own.lines().map(identity));
        std::fs::write(format!("/proc/{}/{map}", parent_id()), ranges)?;
    }
    Ok(())
}

/// Moves this process into a new user namespace, whose only user is the current one under this id.
pub(crate) fn enter_user_namespace_as(inside: User) -> io::Result<()> {
    let outside = User::current();
    unshare(UnshareFlags::NEWUSER)?;
    map_single_user(inside, outside)
}

/// Fills the maps of a new namespace that are still empty. It needs no privilege.
fn map_single_user(inside: User, outside: User) -> io::Result<()> {
    if std::fs::read("/proc/self/uid_map")?.is_empty() {
        std::fs::write("/proc/self/uid_map", format!("{} {} 1", inside.id, outside.id))?;
    }
    if std::fs::read("/proc/self/gid_map")?.is_empty() {
        // The kernel wants this before an ordinary user may map a group.
        std::fs::write("/proc/self/setgroups", "deny")?;
        std::fs::write("/proc/self/gid_map", format!("{} {} 1", inside.group, outside.group))?;
    }
    Ok(())
}

#[expect(
    deprecated,
    reason = "its successor is `unsafe` for the sake of a flag that is not used here"
)]
pub(crate) fn unshare(flags: UnshareFlags) -> io::Result<()> {
    Ok(rustix::thread::unshare(flags)?)
}

/// Reports how processes that nodes leave behind are ended on this machine.
pub fn probe() -> Result<String, String> {
    if may_make_pid_namespaces(&["first-process", "--try"]) {
        return Ok("nodes run in a PID namespace, which ends with the run".into());
    }
    if may_make_pid_namespaces(&["first-process", "--try", "--as-user"]) {
        return Ok("nodes run in a PID namespace within a user namespace".into());
    }
    Err("PID namespaces are unavailable: processes that nodes leave behind are found by a marker \
         in their environment"
        .into())
}

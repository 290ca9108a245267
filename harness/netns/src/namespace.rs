//! Namespaces that live as long as they are in use.

use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::fs::{Mode, OFlags, fstat, open};
use rustix::mount::{MountFlags, MountPropagationFlags, mount, mount_change};
use rustix::thread::{LinkNameSpaceType, UnshareFlags, move_into_link_name_space, unshare_unsafe};

/// A network namespace. It has no name and no mount, so it vanishes with the last process or
/// descriptor that refers to it, however that ends.
#[derive(Debug)]
pub struct Namespace(OwnedFd);

impl Namespace {
    /// Creates an empty network namespace.
    pub fn create() -> io::Result<Self> {
        on_own_thread(|| {
            leave_network()?;
            Self::current()
        })
    }

    /// Returns the network namespace of the calling thread.
    pub fn current() -> io::Result<Self> {
        let flags = OFlags::RDONLY | OFlags::CLOEXEC;
        Ok(Self(open("/proc/thread-self/ns/net", flags, Mode::empty())?))
    }

    /// Returns a number that no other network namespace has at the same time.
    pub fn id(&self) -> io::Result<u64> {
        Ok(fstat(&self.0)?.st_ino)
    }

    /// Makes this refer to another namespace, for all who share it. Processes and sockets stay in
    /// the old one.
    pub fn replace(&self, other: &Self) -> io::Result<()> {
        // SAFETY: Both descriptors are open while they are borrowed. The call is atomic, so ours
        // stays open and ours, and refers to a network namespace at any time.
        let result =
            unsafe { libc::dup3(other.0.as_raw_fd(), self.0.as_raw_fd(), libc::O_CLOEXEC) };
        if result >= 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
    }

    /// Moves the calling thread into the namespace. Processes and threads that it starts later are
    /// there, too. Sockets that are open stay where they were opened.
    pub fn enter(&self) -> io::Result<()> {
        Ok(move_into_link_name_space(self.0.as_fd(), Some(LinkNameSpaceType::Network))?)
    }

    /// Calls a function on a thread of its own within the namespace.
    pub fn within<T: Send>(&self, call: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
        on_own_thread(|| {
            self.enter()?;
            call()
        })
    }
}

impl AsFd for Namespace {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

/// Moves the calling thread into a new, empty network namespace.
pub fn leave_network() -> io::Result<()> {
    unshare(UnshareFlags::NEWNET)
}

/// Moves the calling thread into a mount namespace of its own. Mounts that it makes are seen by the
/// processes that it starts, and by nothing else.
pub fn leave_mounts() -> io::Result<()> {
    unshare(UnshareFlags::NEWNS)?;
    // Otherwise new mounts may spread to the namespace that this one was copied from.
    Ok(mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC)?)
}

/// Makes a child mount the `/proc` of its PID namespace before it executes its program, which takes
/// the capability for that from an ordinary user. The mount is seen by all who share the mount
/// namespace. The child starts even if the kernel refuses it, as some containers do.
pub fn mount_proc_at_start(command: &mut Command) {
    let mount_proc = || {
        let flags = MountFlags::NOSUID | MountFlags::NODEV | MountFlags::NOEXEC;
        let _ = mount(c"proc", c"/proc", c"proc", flags, None);
        Ok(())
    };
    // SAFETY: Between fork and exec only async-signal-safe calls are allowed. This is one system
    // call with constant strings: it neither allocates nor locks.
    unsafe { command.pre_exec(mount_proc) };
}

/// Makes a child enter a time namespace whose monotonic clocks are so many seconds behind. It
/// starts with those of the host if the kernel has no time namespaces.
pub fn set_uptime_back_at_start(command: &mut Command, seconds: u64) {
    let offsets = format!("monotonic -{seconds} 0\nboottime -{seconds} 0\n");
    let enter = move || {
        unshare(UnshareFlags::NEWTIME)?;
        let flags = OFlags::WRONLY | OFlags::CLOEXEC;
        let file = open(c"/proc/self/timens_offsets", flags, Mode::empty())?;
        let _ = rustix::io::write(file, offsets.as_bytes());
        // On Linux 6.1, exec does not enter the namespace, and vfork fails outside it.
        let namespace = open(c"/proc/self/ns/time_for_children", OFlags::CLOEXEC, Mode::empty())?;
        io::Result::Ok(move_into_link_name_space(namespace.as_fd(), None)?)
    };
    // SAFETY: Between fork and exec only async-signal-safe calls are allowed. These are system
    // calls with strings that exist already: they neither allocate nor lock.
    unsafe { command.pre_exec(move || enter().or(Ok(()))) };
}

fn unshare(flags: UnshareFlags) -> io::Result<()> {
    assert!(!flags.contains(UnshareFlags::FILES));
    // SAFETY: The call can break memory safety only if it separates the table of file descriptors,
    // so that a descriptor means another file on this thread. `FILES` is ruled out above.
    Ok(unsafe { unshare_unsafe(flags) }?)
}

/// Calls a function on a new thread, whose namespaces end with it.
fn on_own_thread<T: Send>(call: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, call)?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

//! The seccomp listener, through which the kernel reports held system calls and gets responses.

use std::io;
use std::mem::size_of;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};

use libc::{c_long, c_ulong, seccomp_notif, seccomp_notif_resp, seccomp_notif_sizes, sock_fprog};
use rustix::thread::set_no_new_privs;

use crate::calls::Group;
use crate::filter::filter;

/// Makes the kernel hold the calls of some groups, whenever this thread makes one, or a thread or
/// program that comes from it. There is no way back.
///
/// Each held call waits until it gets a response through the [`Listener`] of the returned
/// descriptor. Once that is closed everywhere, held calls fail with ENOSYS. So another process or
/// thread must own it, and this thread may make none of these calls before.
pub fn install(groups: &[Group]) -> io::Result<OwnedFd> {
    // Otherwise only root may install a filter. Programs with more rights than their user, such as
    // `sudo`, do not get them any more.
    set_no_new_privs(true)?;
    let mut program = filter(groups);
    let program = sock_fprog { len: program.len() as u16, filter: program.as_mut_ptr() };
    let listen = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER;
    // Without the second flag (before Linux 5.19) a signal may interrupt a held call, which is then
    // made again.
    match set_filter(&program, listen | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV) {
        Err(error) if error.raw_os_error() == Some(libc::EINVAL) => set_filter(&program, listen),
        result => result,
    }
}

fn set_filter(program: &sock_fprog, flags: c_ulong) -> io::Result<OwnedFd> {
    let mode = c_long::from(libc::SECCOMP_SET_MODE_FILTER);
    // SAFETY: `program` refers to as many instructions as it says, which the kernel copies before
    // it returns. It writes nothing. What the filter does to later calls of this thread is what the
    // caller asked for: they fail, or do what they always do.
    let result = unsafe { libc::syscall(libc::SYS_seccomp, mode, flags, &raw const *program) };
    if result < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: With this flag a result of at least 0 is a new descriptor that nothing else owns.
    Ok(unsafe { OwnedFd::from_raw_fd(result as RawFd) })
}

/// Receives held calls and responds to them.
#[derive(Debug)]
pub struct Listener(OwnedFd);

/// A call that the kernel holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Notification {
    /// Identifies the call until it gets a response.
    pub id: u64,
    /// The thread that made it. 0 if it is in a PID namespace that this process does not see.
    pub thread: u32,
    /// The number of the call.
    pub number: i64,
    /// Its arguments.
    pub arguments: [u64; 6],
}

/// The response to an intercepted system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The kernel carries it out.
    Continue,
    /// It is not executed, and returns this.
    Return(u32),
    /// It is not executed, and fails with this error number.
    Fail(i32),
    /// The thread makes the call again once it has handled a signal. Only right if one is pending.
    ///
    /// The kernel stops a process only when all its threads are stopped, and one in a held call is
    /// not. Without this, a pause during a slow fsync would fail.
    Repeat,
}

impl Listener {
    /// The error of a call that the kernel makes again after a signal (`ERESTARTNOINTR`).
    const REPEAT: i32 = 513;

    /// Takes over the descriptor of [`install`].
    pub fn new(descriptor: OwnedFd) -> io::Result<Self> {
        let mut sizes =
            seccomp_notif_sizes { seccomp_notif: 0, seccomp_notif_resp: 0, seccomp_data: 0 };
        let ask = c_long::from(libc::SECCOMP_GET_NOTIF_SIZES);
        // SAFETY: The kernel writes three numbers to `sizes`, which has this type in its interface,
        // and keeps no pointer.
        let result = unsafe { libc::syscall(libc::SYS_seccomp, ask, 0, &raw mut sizes) };
        if result < 0 {
            return Err(io::Error::last_os_error());
        }
        // `receive` and `reply` rely on this: the kernel must not access more than their buffers.
        if usize::from(sizes.seccomp_notif) > size_of::<seccomp_notif>()
            || usize::from(sizes.seccomp_notif_resp) > size_of::<seccomp_notif_resp>()
        {
            let why = "the kernel's seccomp notifications are larger than this build supports";
            return Err(io::Error::new(io::ErrorKind::Unsupported, why));
        }
        Ok(Self(descriptor))
    }

    /// Waits for a held call. Returns None if it was gone again before it was received.
    pub fn receive(&self) -> io::Result<Option<Notification>> {
        // SAFETY: The structure consists of integers, for which zeros are valid. The kernel insists
        // on them.
        let mut held: seccomp_notif = unsafe { std::mem::zeroed() };
        let request = libc::SECCOMP_IOCTL_NOTIF_RECV;
        // SAFETY: The descriptor is open for as long as `self` is borrowed. If it is no listener,
        // the request is refused. The kernel writes no more than a `seccomp_notif` (see `new`), and
        // keeps no pointer.
        let result = unsafe { libc::ioctl(self.0.as_raw_fd(), request, &raw mut held) };
        if result < 0 {
            let error = io::Error::last_os_error();
            let is_gone = matches!(error.raw_os_error(), Some(libc::ENOENT | libc::EINTR));
            return if is_gone { Ok(None) } else { Err(error) };
        }
        let seccomp_notif { id, pid: thread, data, .. } = held;
        Ok(Some(Notification { id, thread, number: data.nr.into(), arguments: data.args }))
    }

    /// Responds to a held call. Returns false if it has a response, or is gone because its thread
    /// was killed.
    pub fn reply(&self, id: u64, reply: Reply) -> io::Result<bool> {
        let (val, error, flags) = match reply {
            Reply::Continue => (0, 0, libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32),
            Reply::Return(value) => (value.into(), 0, 0),
            Reply::Fail(error) => (0, -error, 0),
            Reply::Repeat => (0, -Self::REPEAT, 0),
        };
        let response = seccomp_notif_resp { id, val, error, flags };
        loop {
            let Err(error) = self.send(response) else { return Ok(true) };
            match error.raw_os_error() {
                // A signal came while this thread waited for the kernel's lock on the listener.
                Some(libc::EINTR) => {}
                // EINPROGRESS means that the call has its response, but its thread has not run.
                Some(libc::ENOENT | libc::EINPROGRESS) => return Ok(false),
                _ => return Err(error),
            }
        }
    }

    fn send(&self, mut response: seccomp_notif_resp) -> io::Result<()> {
        let request = libc::SECCOMP_IOCTL_NOTIF_SEND;
        // SAFETY: The descriptor is open for as long as `self` is borrowed. If it is no listener,
        // the request is refused. The kernel reads no more than a `seccomp_notif_resp` (see `new`),
        // and keeps no pointer. `Continue` is safe here, because responses are no security
        // boundary: they only decide which calls fail.
        let result = unsafe { libc::ioctl(self.0.as_raw_fd(), request, &raw mut response) };
        if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

//! Socket options that rustix lacks.

use std::ffi::c_int;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd};

use libc::socklen_t;

/// Sets an option whose value holds no pointer.
pub(crate) fn set(
    socket: BorrowedFd<'_>,
    level: c_int,
    option: c_int,
    value: &[u8],
) -> io::Result<()> {
    let pointer = value.as_ptr().cast();
    let length = value.len() as socklen_t;
    // SAFETY: The descriptor is open for as long as `socket` is borrowed. The kernel only reads
    // `length` bytes, which is the size of `value`, and keeps no pointer.
    let result = unsafe { libc::setsockopt(socket.as_raw_fd(), level, option, pointer, length) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Returns one of the counters `SK_MEMINFO_*`.
pub(crate) fn memory_counter(socket: BorrowedFd<'_>, counter: c_int) -> io::Result<u32> {
    let mut all = [0_u32; libc::SK_MEMINFO_DROPS as usize + 1];
    let mut length = size_of_val(&all) as socklen_t;
    let socket = socket.as_raw_fd();
    let pointer = all.as_mut_ptr().cast();
    // SAFETY: The descriptor is open for as long as it is borrowed. The kernel writes at most
    // `length` bytes, which is the size of `all`, and any bytes are valid numbers.
    let result = unsafe {
        libc::getsockopt(socket, libc::SOL_SOCKET, libc::SO_MEMINFO, pointer, &raw mut length)
    };
    if result == 0 { Ok(all[counter as usize]) } else { Err(io::Error::last_os_error()) }
}

//! Makes `RWF_NOWAIT` work on the FUSE disk, where the kernel refuses it with `EOPNOTSUPP`.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use rustix::io::{Errno, ReadWriteFlags};
use seccomp::{Call, Group, Notification, Reply};

use super::{FileCalls, process};

const NO_WAIT: u32 = ReadWriteFlags::NOWAIT.bits();
/// The offsets of `aio_rw_flags` and `aio_fildes` in `struct iocb`.
const FLAGS_AT: u64 = 12;
const DESCRIPTOR_AT: u64 = 20;
/// No context of Linux AIO takes more requests at once by default.
const REQUESTS_MAX: u64 = 65_536;

impl FileCalls {
    /// A request of Linux AIO loses the flag. The flag of `preadv2` and `pwritev2` is in a
    /// register, so they get `EAGAIN`, which asks for a call without it.
    pub(super) fn handle_no_wait(&self, held: &Notification) -> Option<Reply> {
        let call = Call::all(held.number).find(|call| call.group == Group::NoWait)?;
        self.lossy_disk()?;
        if call.file == seccomp::File::None {
            // The kernel reports a bad pointer itself.
            let _ = self.clear_flags(held);
            return None;
        }
        let has_flag = held.arguments[5] as u32 & NO_WAIT != 0;
        let descriptor = held.arguments[0] as i32;
        if !has_flag || !self.is_data(held, descriptor) {
            return None;
        }
        Some(Reply::Fail(Errno::AGAIN.raw_os_error()))
    }

    /// Clears the flag in the memory of the caller, in each AIO request for a data file.
    fn clear_flags(&self, held: &Notification) -> io::Result<()> {
        let [_, count, list, ..] = held.arguments;
        let memory =
            File::options().read(true).write(true).open(format!("/proc/{}/mem", held.thread))?;
        for place in 0..count.min(REQUESTS_MAX) {
            let request = u64::from_ne_bytes(read(&memory, list.wrapping_add(8 * place))?);
            let flags_at = request.wrapping_add(FLAGS_AT);
            let descriptor_at = request.wrapping_add(DESCRIPTOR_AT);
            let flags = u32::from_ne_bytes(read(&memory, flags_at)?);
            if flags & NO_WAIT != 0
                && self.is_data(held, i32::from_ne_bytes(read(&memory, descriptor_at)?))
            {
                memory.write_all_at(&(flags & !NO_WAIT).to_ne_bytes(), flags_at)?;
            }
        }
        Ok(())
    }

    fn is_data(&self, held: &Notification, descriptor: i32) -> bool {
        process::descriptor(held, descriptor).is_some_and(|path| self.within(&path).is_some())
    }
}

fn read<const N: usize>(memory: &File, address: u64) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    memory.read_exact_at(&mut bytes, address).map(|()| bytes)
}

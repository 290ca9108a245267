//! What is put into a stopped process: the functions that replace those of its vDSO, and a filter.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::calls;
use crate::code::{self, PAGE};
use crate::control::{self, Clock, ControlPage};
use crate::image::Vdso;
use crate::shift::Measured;
use crate::tracee::Tracee;

/// The length of the jump that replaces the beginning of a function.
const JUMP: u64 = 12;

/// The replaced vDSO of a program. Its forks have the same, and share the control page.
#[derive(Debug)]
pub(crate) struct Patch {
    pub(crate) page: ControlPage,
    /// Whether it was there already, because the process is a fork.
    pub(crate) is_inherited: bool,
    clock_gettime: u64,
    /// The address of a `syscall` instruction.
    system_call: u64,
}

impl Patch {
    /// Replaces the functions of the vDSO if that is not done yet. Fails with `WouldBlock` if a
    /// thread is about to execute what would be overwritten.
    pub(crate) fn apply(tracee: &Tracee) -> io::Result<Self> {
        static PAGES: AtomicU64 = AtomicU64::new(0);
        // Not the pid, because the first thread of a process may have ended.
        let thread = tracee.worker.as_raw_pid() as u32;
        // The file belongs to the present program, and fails once the process runs another.
        let memory =
            OpenOptions::new().read(true).write(true).open(format!("/proc/{thread}/mem"))?;

        let vdso = Vdso::read(thread, &memory)?;
        let clock_gettime = vdso.function("__vdso_clock_gettime")?;
        if let Some(address) = replaced(&memory, clock_gettime)? {
            let page = ControlPage::new(thread, memory, address + PAGE);
            let system_call = address + code::system_call();
            return Ok(Self { page, is_inherited: true, clock_gettime, system_call });
        }

        // Find the entry points. A thread may be at the first byte of one, but not within the jump.
        let mut entries = Vec::new();
        for (name, distance) in code::replacements() {
            let entry = vdso.function(name)?;
            if tracee.executes(&(entry + 1..entry + JUMP))? {
                let busy = "it never stops asking for the time";
                return Err(io::Error::new(io::ErrorKind::WouldBlock, busy));
            }
            entries.push((entry, distance));
        }

        // Map a page for the code and, behind it, the control page. Forks share the mapping.
        let call = |number, arguments| tracee.system_call(vdso.system_call()?, number, arguments);
        let read = libc::PROT_READ as u64;
        let write = libc::PROT_WRITE as u64;
        let shared = (libc::MAP_SHARED | libc::MAP_ANONYMOUS) as u64;
        let no_file = u64::MAX;
        let mapping = [0, PAGE + control::SIZE, read | write, shared, no_file, 0];
        let address = call(libc::SYS_mmap, mapping)?;
        memory.write_all_at(code::bytes(), address)?;
        let page = ControlPage::new(thread, memory, address + PAGE);
        page.initialise(PAGES.fetch_add(1, Ordering::Relaxed))?;
        call(libc::SYS_mprotect, [address, PAGE, read | libc::PROT_EXEC as u64, 0, 0, 0])?;

        // Redirect the vDSO only now that its replacement is complete.
        for (entry, distance) in entries {
            page.memory.write_all_at(&jump(address + distance), entry)?;
        }
        let system_call = address + code::system_call();
        Ok(Self { page, is_inherited: false, clock_gettime, system_call })
    }

    /// Makes all threads stop for the tracer at the calls of `calls.rs`. There is no way back.
    pub(crate) fn install_filter(&self, tracee: &Tracee) -> io::Result<()> {
        let filter = calls::filter();
        let program = self.page.address + control::FILTER;
        // A `sock_fprog`, and its instructions right behind.
        self.page.write_words(program, &[filter.len() as i64, program as i64 + 16])?;
        self.page.write_words(program + 16, &filter)?;

        let call = |number, arguments| tracee.system_call(self.system_call, number, arguments);
        let flags = libc::SECCOMP_FILTER_FLAG_TSYNC | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
        let mode = libc::SECCOMP_SET_MODE_FILTER.into();
        let install = || call(libc::SYS_seccomp, [mode, flags, program, 0, 0, 0]);
        let refusing_thread = match install() {
            // An ordinary user must first give up the privileges of setuid programs.
            Err(error) if error.raw_os_error() == Some(libc::EACCES) => {
                call(libc::SYS_prctl, [libc::PR_SET_NO_NEW_PRIVS as u64, 1, 0, 0, 0, 0])?;
                install()
            }
            result => result,
        };
        // With TSYNC, the result is the ID of a thread that cannot take the filter, or 0.
        match refusing_thread? {
            0 => Ok(()),
            _ => Err(io::Error::other("its threads have seccomp filters of their own")),
        }
    }

    /// Lets the process ask for the time, between two readings of the real clock.
    pub(crate) fn measure(&self, tracee: &Tracee, clock: Clock) -> io::Result<Measured> {
        let ControlPage { memory, address, .. } = &self.page;
        let stack = address + PAGE;
        let back = address - PAGE + code::return_point();
        let result = address + control::RESULT;

        // The process reads its clock at some point during the call. Assume the middle.
        let before = clock.now();
        tracee.call(memory, self.clock_gettime, [clock.number(), result], stack, back)?;
        let error_ns = (clock.now() - before) / 2;
        let [seconds, nanoseconds] = self.page.read_words(result)?;
        let shown =
            seconds * control::SECOND + nanoseconds - self.page.ahead(clock.number() as i32);
        Ok(Measured { offset_ns: shown - before - error_ns, error_ns })
    }
}

/// The machine code of a jump to any address: `movabs rax, address; jmp rax`. No argument is in
/// `rax`.
fn jump(address: u64) -> [u8; JUMP as usize] {
    let mut code = [0x48, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xe0];
    code[2..10].copy_from_slice(&address.to_le_bytes());
    code
}

/// Returns the address of our code if a function has been replaced by it.
fn replaced(memory: &File, clock_gettime: u64) -> io::Result<Option<u64>> {
    let mut found = [0; JUMP as usize];
    memory.read_exact_at(&mut found, clock_gettime)?;
    let target = u64::from_le_bytes(found[2..10].try_into().expect("eight bytes"));
    let [(_, distance), ..] = code::replacements();
    Ok((found == jump(target)).then(|| target - distance))
}

//! A process that is stopped for a moment, to have some instructions of ours run in it (ptrace(2)).

use std::io;
use std::os::unix::fs::FileExt;
use std::time::{Duration, Instant};

use rustix::process::Pid;

use crate::ptrace::{
    Command, Registers, Stop, command, next_stop, registers, set_registers, set_signal_mask,
    signal_mask,
};

/// How long a thread may take to stop, and the pause between two looks at it.
pub(crate) const STOP_MAX: Duration = Duration::from_secs(5);
pub(crate) const LOOK: Duration = Duration::from_micros(20);
/// The flag that makes string instructions run backwards. Functions expect it to be off.
const DIRECTION_FLAG: u64 = 1 << 10;

/// A process with all its threads stopped.
pub(crate) struct Tracee {
    pub(crate) threads: Vec<Pid>,
    /// The thread that runs our instructions.
    pub(crate) worker: Pid,
}

impl Tracee {
    /// Chooses the worker among stopped threads, preferably one that is in a system call.
    pub(crate) fn of(threads: Vec<Pid>) -> io::Result<Self> {
        // A thread that waits in a system call is in the middle of nothing that we could disturb,
        // such as a restartable sequence (rseq(2)).
        let waits = |thread: &&Pid| registers(**thread).is_ok_and(|own| own.orig_rax as i64 >= 0);
        let worker = *threads.iter().find(waits).or(threads.first()).ok_or_else(ended)?;
        Ok(Self { threads, worker })
    }

    /// Whether a thread is about to execute an instruction at one of these addresses.
    pub(crate) fn executes(&self, addresses: &std::ops::Range<u64>) -> io::Result<bool> {
        for thread in &self.threads {
            if addresses.contains(&registers(*thread)?.rip) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Makes the process do a system call. There must be a `syscall` instruction at `instruction`.
    pub(crate) fn system_call(
        &self,
        instruction: u64,
        number: i64,
        [rdi, rsi, rdx, r10, r8, r9]: [u64; 6],
    ) -> io::Result<u64> {
        let rip = instruction;
        let rax = number as u64;
        let result = self.execute(Command::Step, |own| Registers {
            rip,
            rax,
            rdi,
            rsi,
            rdx,
            r10,
            r8,
            r9,
            ..own
        })?;
        result_of(result.rax as i64)
    }

    /// Makes the process call a function of its own, on the stack that ends at `stack`. There must
    /// be an `int3` instruction at `back`.
    pub(crate) fn call(
        &self,
        memory: &std::fs::File,
        function: u64,
        [rdi, rsi]: [u64; 2],
        stack: u64,
        back: u64,
    ) -> io::Result<()> {
        let rip = function;
        let rsp = stack - 8;
        memory.write_all_at(&back.to_le_bytes(), rsp)?;
        let result =
            self.execute(Command::Continue, |own| Registers { rip, rsp, rdi, rsi, ..own })?;
        // The trap leaves the thread behind the `int3`, which has one byte.
        if result.rip != back + 1 {
            return Err(io::Error::other("a call into the process did not return"));
        }
        // The function returns an `int`, so only the lower half of `rax` counts.
        result_of(result.rax as i64 as i32 as i64).map(drop)
    }

    /// Runs the worker with other registers until it traps, and restores it. Returns the registers
    /// at the trap.
    fn execute(
        &self,
        how: fn(i32) -> Command,
        changed: impl FnOnce(Registers) -> Registers,
    ) -> io::Result<Registers> {
        let own = registers(self.worker)?;
        let mask = signal_mask(self.worker)?;

        // No handler of the process may run in between. Traps must get through.
        let traps: u64 = (1 << (libc::SIGTRAP - 1)) | (1 << (libc::SIGSYS - 1));
        set_signal_mask(self.worker, !traps)?;
        // Without a number, no interrupted system call is begun again.
        let orig_rax = u64::MAX;
        let eflags = own.eflags & !DIRECTION_FLAG;
        set_registers(self.worker, &changed(Registers { orig_rax, eflags, ..own }))?;

        // Restore the worker even if the run has failed.
        let result = self.run_to_trap(how).and_then(|()| registers(self.worker));
        let restored = set_registers(self.worker, &own).and(set_signal_mask(self.worker, mask));
        result.and_then(|result| restored.map(|()| result))
    }

    fn run_to_trap(&self, how: fn(i32) -> Command) -> io::Result<()> {
        command(self.worker, how(0))?;
        let deadline = Instant::now() + STOP_MAX;
        loop {
            match next_stop(Some(self.worker), false)?.map(|(_, stop)| stop) {
                Some(Stop::Signal(libc::SIGTRAP)) => return Ok(()),
                Some(Stop::Signal(libc::SIGSYS)) => return Err(forbidden()),
                // SIGSTOP cannot be blocked. It takes effect when the thread is released.
                Some(Stop::Signal(signal)) => command(self.worker, how(signal))?,
                Some(Stop::Ended) => return Err(ended()),
                Some(Stop::Exit { by_filter }) => {
                    // It stays stopped, so that the reason is reported before its end is.
                    return Err(if by_filter { forbidden() } else { ended() });
                }
                Some(_) => command(self.worker, how(0))?,
                None if Instant::now() < deadline => std::thread::sleep(LOOK),
                None => return Err(io::Error::other("a call into the process did not return")),
            }
        }
    }
}

pub(crate) fn forbidden() -> io::Error {
    io::Error::other("its own seccomp filter forbids a system call")
}

pub(crate) fn ended() -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, "the process has ended")
}

/// The result of a system call, whose errors are small negative numbers.
fn result_of(value: i64) -> io::Result<u64> {
    match value {
        -4095..=-1 => Err(io::Error::from_raw_os_error(-value as i32)),
        _ => Ok(value as u64),
    }
}

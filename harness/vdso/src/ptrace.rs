//! The system calls with which a thread traces others (ptrace(2)).

use std::io;
use std::mem::MaybeUninit;

use faultline_base::proc;
use libc::c_void;
pub(crate) use libc::user_regs_struct as Registers;
use procfs::process::Status;
use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};

/// The signal that interrupts the tracer when it waits. It is ignored by default.
const WAKE: i32 = libc::SIGURG;

/// Why a thread has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// It is about to get this signal; 0 for none.
    Signal(i32),
    /// It is new or was interrupted, and may go on unless its process is paused by a signal.
    Interrupted { is_paused: bool },
    /// It begins a system call of the filter.
    Call,
    /// That call returns.
    Return,
    /// It has executed another program.
    Exec,
    /// It is about to end, perhaps because a seccomp filter of its own forbids a system call.
    Exit { by_filter: bool },
    /// It has ended.
    Ended,
}

/// The requests of ptrace(2) that involve no memory of ours.
#[derive(Clone, Copy)]
pub(crate) enum Command {
    /// Trace it, and all that it starts.
    Seize,
    /// Replace the options that it has inherited by its own.
    SetOptions,
    Interrupt,
    /// Go on, with this signal if it is not 0.
    Continue(i32),
    /// Execute one instruction, likewise.
    Step(i32),
    /// Go on until the system call returns.
    Finish,
    /// Stay paused until SIGCONT.
    Listen,
    Detach,
}

pub(crate) fn command(thread: Pid, command: Command) -> io::Result<()> {
    let (request, data) = match command {
        Command::Seize => (libc::PTRACE_SEIZE, options(thread)),
        Command::SetOptions => (libc::PTRACE_SETOPTIONS, options(thread)),
        Command::Interrupt => (libc::PTRACE_INTERRUPT, 0),
        Command::Continue(signal) => (libc::PTRACE_CONT, signal),
        Command::Step(signal) => (libc::PTRACE_SINGLESTEP, signal),
        Command::Finish => (libc::PTRACE_SYSCALL, 0),
        Command::Listen => (libc::PTRACE_LISTEN, 0),
        Command::Detach => (libc::PTRACE_DETACH, 0),
    };
    // SAFETY: None of these requests reads or writes memory of this process. Their data is a
    // number.
    unsafe { ptrace(request, thread, 0, data as usize as *mut c_void) }
}

fn options(thread: Pid) -> i32 {
    // Code that kills a child of this process and waits for it would mistake that stop for exit.
    let exit = if is_own_child(thread) { 0 } else { libc::PTRACE_O_TRACEEXIT };
    exit | libc::PTRACE_O_TRACECLONE
        | libc::PTRACE_O_TRACEFORK
        | libc::PTRACE_O_TRACEVFORK
        | libc::PTRACE_O_TRACEEXEC
        | libc::PTRACE_O_TRACESECCOMP
        | libc::PTRACE_O_TRACESYSGOOD
}

/// Returns the next stop of one thread, or of any that this thread traces. Fails with ECHILD if
/// there is no such thread, and with EINTR after [`wake`].
pub(crate) fn next_stop(of: Option<Pid>, blocks: bool) -> io::Result<Option<(Pid, Stop)>> {
    // First peek without consuming the event, because the exit of our own child is not ours to
    // reap.
    let ours = WaitIdOptions::from_bits_retain((libc::__WALL | libc::__WNOTHREAD) as u32);
    let mut peek = ours | WaitIdOptions::EXITED | WaitIdOptions::STOPPED | WaitIdOptions::NOWAIT;
    peek.set(WaitIdOptions::NOHANG, !blocks);
    let (kind, id) = of.map_or((libc::P_ALL, 0), |of| (libc::P_PID, of.as_raw_pid() as u32));
    let mut info = MaybeUninit::<libc::siginfo_t>::zeroed();
    // SAFETY: The kernel writes one `siginfo_t`, for which there is room.
    if unsafe { libc::waitid(kind, id, info.as_mut_ptr(), peek.bits() as i32) } == -1 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: It consists of integers, and waitid(2) sets the pid or leaves it 0.
    let (code, thread) = unsafe { (info.assume_init().si_code, info.assume_init().si_pid()) };
    let Some(thread) = Pid::from_raw(thread) else { return Ok(None) };

    let take = |what| waitid(WaitId::Pid(thread), ours | what | WaitIdOptions::NOHANG).ok()?;
    if code == libc::CLD_TRAPPED {
        let status = take(WaitIdOptions::STOPPED).and_then(|status| status.trapping_signal());
        return Ok(status.map(|status| (thread, stop(thread, status))));
    }
    // This hands the end on to the parent. If that is this process, another thread reaps it.
    if is_own_child(thread) {
        std::thread::sleep(std::time::Duration::from_millis(1));
    } else {
        let _ = take(WaitIdOptions::EXITED);
    }
    Ok(Some((thread, Stop::Ended)))
}

/// Decodes the status of a stopped thread.
fn stop(thread: Pid, status: i32) -> Stop {
    let event = status >> 8;
    match (event, status & 0xff) {
        // PTRACE_O_TRACESYSGOOD sets this bit in stops at system calls.
        (0, signal) if signal == libc::SIGTRAP | 0x80 => Stop::Return,
        (0, libc::SIGSTOP) if is_nudge(thread) => Stop::Signal(0),
        (0, signal) => Stop::Signal(signal),
        (libc::PTRACE_EVENT_STOP, signal) => {
            Stop::Interrupted { is_paused: signal != libc::SIGTRAP }
        }
        (libc::PTRACE_EVENT_SECCOMP, _) => Stop::Call,
        (libc::PTRACE_EVENT_EXEC, _) => Stop::Exec,
        (libc::PTRACE_EVENT_EXIT, _) => {
            Stop::Exit { by_filter: exit_signal(thread) == libc::SIGSYS }
        }
        // It has started a thread or process, which has a stop of its own.
        _ => Stop::Signal(0),
    }
}

fn exit_signal(thread: Pid) -> i32 {
    let mut status = 0_u64;
    // SAFETY: The kernel writes one `unsigned long`.
    let _ = unsafe { ptrace(libc::PTRACE_GETEVENTMSG, thread, 0, (&raw mut status).cast()) };
    libc::WTERMSIG(status as i32)
}

/// Sends a thread a signal that it never gets, because [`next_stop`] drops it.
///
/// A thread whose system call a supervisor holds (seccomp_unotify(2)) cannot stop until that has
/// responded. The supervisor looks for signals, and does not see an interruption.
pub(crate) fn nudge(process: u32, thread: Pid) {
    signal(process, thread, libc::SIGSTOP);
}

fn is_nudge(thread: Pid) -> bool {
    let mut info = MaybeUninit::<libc::siginfo_t>::zeroed();
    // SAFETY: The kernel writes one `siginfo_t`, for which there is room.
    let _ = unsafe { ptrace(libc::PTRACE_GETSIGINFO, thread, 0, info.as_mut_ptr().cast()) };
    // SAFETY: It consists of integers, so that all zeros are a value, too.
    let (code, sender) = unsafe { (info.assume_init().si_code, info.assume_init().si_pid()) };
    // A sender outside the PID namespace of the thread has no pid there.
    code == libc::SI_TKILL && [0, std::process::id()].contains(&(sender as u32))
}

/// Lets [`wake`] interrupt the system calls of this thread. Returns its id.
pub(crate) fn accept_wakes() -> Pid {
    extern "C" fn nothing(_: i32) {}
    // SAFETY: All zeros are an action without flags, so no interrupted call is restarted. The
    // handler does nothing, and all pointers are to local variables or null.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        action.sa_sigaction = nothing as extern "C" fn(i32) as usize;
        libc::sigaddset(&raw mut action.sa_mask, WAKE);
        libc::sigaction(WAKE, &raw const action, std::ptr::null_mut());
        libc::pthread_sigmask(libc::SIG_UNBLOCK, &raw const action.sa_mask, std::ptr::null_mut());
    }
    rustix::thread::gettid()
}

pub(crate) fn wake(tracer: Pid) {
    signal(std::process::id(), tracer, WAKE);
}

/// Sends a signal to a single thread, unless it has ended.
fn signal(process: u32, thread: Pid, signal: i32) {
    // SAFETY: The arguments are numbers.
    unsafe { libc::syscall(libc::SYS_tgkill, process as libc::pid_t, thread.as_raw_pid(), signal) };
}

/// Returns what `/proc` says about a thread, unless it has ended.
pub(crate) fn status(thread: Pid) -> Option<Status> {
    proc::status(thread.as_raw_pid() as u32).ok()
}

fn is_own_child(thread: Pid) -> bool {
    status(thread)
        .is_some_and(|it| it.ppid as u32 == std::process::id() && it.tgid == thread.as_raw_pid())
}

/// Returns the registers that hold the arguments of a system call.
pub(crate) fn arguments(registers: &mut Registers) -> [&mut u64; 6] {
    let Registers { rdi, rsi, rdx, r10, r8, r9, .. } = registers;
    [rdi, rsi, rdx, r10, r8, r9]
}

pub(crate) fn registers(thread: Pid) -> io::Result<Registers> {
    let mut registers = MaybeUninit::<Registers>::zeroed();
    // SAFETY: The kernel writes one `user_regs_struct`, for which there is room.
    unsafe { ptrace(libc::PTRACE_GETREGS, thread, 0, registers.as_mut_ptr().cast()) }?;
    // SAFETY: It consists of integers, so that all zeros are a value, too.
    Ok(unsafe { registers.assume_init() })
}

pub(crate) fn set_registers(thread: Pid, registers: &Registers) -> io::Result<()> {
    let registers = &raw const *registers;
    // SAFETY: The kernel reads one `user_regs_struct` and writes nothing.
    unsafe { ptrace(libc::PTRACE_SETREGS, thread, 0, registers.cast_mut().cast()) }
}

pub(crate) fn signal_mask(thread: Pid) -> io::Result<u64> {
    let mut mask = 0_u64;
    // SAFETY: The kernel writes as many bytes as the address says, which is the size of the mask.
    unsafe { ptrace(libc::PTRACE_GETSIGMASK, thread, size_of::<u64>(), (&raw mut mask).cast()) }?;
    Ok(mask)
}

pub(crate) fn set_signal_mask(thread: Pid, mut mask: u64) -> io::Result<()> {
    // SAFETY: The kernel reads as many bytes as the address says, which is the size of the mask.
    unsafe { ptrace(libc::PTRACE_SETSIGMASK, thread, size_of::<u64>(), (&raw mut mask).cast()) }
}

/// Calls ptrace(2).
///
/// # Safety
///
/// If the request reads or writes through `data`, that must be a valid pointer to as much memory.
unsafe fn ptrace(
    request: libc::c_uint,
    thread: Pid,
    address: usize,
    data: *mut c_void,
) -> io::Result<()> {
    // SAFETY: The caller vouches for `data`. `address` is a number in all requests used here.
    match unsafe { libc::ptrace(request, thread.as_raw_nonzero().get(), address, data) } {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
}

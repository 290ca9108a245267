//! Converts the times in the arguments and results of system calls.

use std::mem::offset_of;

use rustix::process::Pid;

use super::skew::{Deadline, Skews};
use super::timers::{Timer, TimerId};
use super::{Thread, Tracer};
use crate::calls::{ABSOLUTE, Call, Kind};
use crate::control::{Clock, SECOND, nanoseconds, timespec};
use crate::ptrace::{self, Registers};

/// Results with which the kernel restarts a call that no signal handler has interrupted: the first
/// with the deadline that it has stored, the second from the arguments.
const ERESTART_RESTARTBLOCK: i64 = -516;
const ERESTARTNOHAND: i64 = -514;

/// What is known of the times of a thread.
#[derive(Default)]
pub(super) struct Times {
    pending: Option<Pending>,
    /// Its latest deadline, with which it may wait again.
    last: Option<Deadline>,
    /// For each clock, whether it may have computed a deadline before a heal and not used it yet.
    is_late: [bool; 2],
}

/// A call that has not returned yet.
struct Pending {
    call: &'static Call,
    /// The arguments of the caller.
    arguments: [u64; 6],
    clock: Clock,
    timer: Option<(TimerId, Timer)>,
}

impl Times {
    /// Notes a change of a clock. Returns whether the thread waits for that clock.
    pub(super) fn clock_changed(&mut self, clock: Clock, lead: i64) -> bool {
        let pending = self.pending.as_mut().filter(|pending| pending.clock == clock);
        let waits =
            pending.as_ref().is_some_and(|pending| matches!(pending.call.kind, Kind::Wait(_)));
        let timer = pending
            .and_then(|pending| pending.timer.as_mut())
            .map(|(_, timer)| &mut timer.deadline);
        for deadline in
            timer.into_iter().chain(&mut self.last).filter(|deadline| deadline.clock == clock)
        {
            deadline.lead += lead;
        }
        if lead > 0 {
            self.is_late[clock as usize] = !waits;
        }
        waits
    }

    /// Returns the deadline for a time that the thread passes to the kernel, and remembers it. A
    /// repeated time is the same deadline, and keeps its lead.
    fn deadline(&mut self, skews: &Skews, number: i32, time: i64) -> Option<Deadline> {
        let mut deadline = Deadline { clock: Clock::of(number)?, number, time, lead: 0 };
        match self.last {
            Some(last) if (last.number, last.time) == (number, time) => return Some(last),
            _ if std::mem::take(&mut self.is_late[deadline.clock as usize]) => {
                deadline.lead = skews.late_lead(deadline);
            }
            _ => {}
        }
        Some(*self.last.insert(deadline))
    }
}

impl Tracer {
    /// Converts the deadline of a call that begins. Returns whether its return must be seen.
    pub(super) fn begin_call(&mut self, id: Pid) -> bool {
        let pending = self.convert(id);
        if let Some(pending) = &pending {
            self.skews[pending.clock].calls += 1;
        }
        self.thread(id).times.pending = pending;
        self.thread(id).times.pending.is_some()
    }

    /// Points the time argument of a call to a converted copy. Returns None for a call that needs
    /// no change. That includes a bad pointer or time, which the kernel refuses, and a time that is
    /// centuries away.
    fn convert(&mut self, id: Pid) -> Option<Pending> {
        let Thread { process, slot, times, .. } = self.threads.get_mut(&id.as_raw_pid())?;
        let page = &self.processes.get(process)?.patch.as_ref()?.page;
        // The kernel emulates the calls of the vsyscall page, and does not stop at their return.
        let mut registers = ptrace::registers(id).ok().filter(|own| own.rip as i64 >= 0)?;
        let (call, arguments) = call_of(registers)?;
        let unsupported = || (self.unsupported)(&format!("{} after a clock fault", call.name));

        // Find the clock of the call. `words` becomes the converted copy of its argument.
        let mut words = Vec::new();
        let mut timer = None;
        let number = match call.kind {
            Kind::Read(clock_of, _) => {
                return Some(Pending {
                    call,
                    arguments,
                    clock: Clock::of(clock_of(&arguments))?,
                    timer,
                });
            }
            Kind::Wait(clock_of) => Some(clock_of(&arguments)),
            Kind::SetTimer { is_file } => {
                let id = TimerId { process: *process, is_file, number: arguments[0] as i32 };
                self.timers.remove(id);
                if arguments[1] as u32 & ABSOLUTE == 0 {
                    return None;
                }
                // The interval comes before the time.
                words.extend(page.read_words::<2>(arguments[call.time]).ok()?);
                id.clock().inspect_err(|_| unsupported()).ok()?
            }
            Kind::Unsupported => {
                unsupported();
                None
            }
        }?;

        // Convert the deadline to real time.
        let given = page.read_words(arguments[call.time] + 8 * words.len() as u64).ok()?;
        let given = nanoseconds(given).filter(|time| *time > 0)?.checked_sub(page.ahead(number))?;
        let deadline = times.deadline(&self.skews, number, given)?;
        let real = self.skews.real(deadline);
        if let Kind::SetTimer { is_file } = call.kind {
            let id = TimerId { process: *process, is_file, number: arguments[0] as i32 };
            timer = Some((id, Timer { deadline, real, flags: arguments[1] as u32 }));
        }

        // Pass the copy in the thread's slot, so that the caller's own memory stays unchanged.
        words.extend(timespec(real.saturating_add(page.ahead(number)).max(1)));
        let Some(copy) = page.slot(*slot) else {
            unsupported();
            return None;
        };
        page.write_words(copy, &words).ok()?;
        *ptrace::arguments(&mut registers)[call.time] = copy;
        ptrace::set_registers(id, &registers).ok()?;
        Some(Pending { call, arguments, clock: deadline.clock, timer })
    }

    /// Gives a call that returns its argument back, or converts the time that it has read.
    pub(super) fn end_call(&mut self, id: Pid) {
        let Some(pending) = self.thread(id).times.pending.take() else { return };
        let Ok(mut registers) = ptrace::registers(id) else { return };
        let Pending { call, arguments, .. } = pending;
        *ptrace::arguments(&mut registers)[call.time] = arguments[call.time];
        match (registers.rax as i64, pending.timer) {
            (0.., None) => drop(self.convert_reading(id, &pending, &mut registers)),
            (0, Some((id, timer))) => {
                self.timers.insert(id, timer);
                self.timers.follow(&self.skews, &self.unsupported);
            }
            // Restart from the arguments, so that the deadline is converted again.
            (ERESTART_RESTARTBLOCK, _) => registers.rax = ERESTARTNOHAND as u64,
            // Another wait for the same time is a new one, or else it would return at once, too.
            (error, _) if error == -i64::from(libc::ETIMEDOUT) => self.thread(id).times.last = None,
            _ => {}
        }
        let _ = ptrace::set_registers(id, &registers);
    }

    /// Replaces the real time that a call has read with the time of the skewed clock.
    fn convert_reading(&self, id: Pid, pending: &Pending, registers: &mut Registers) -> Option<()> {
        let Pending { call, arguments, clock, .. } = pending;
        let Kind::Read(clock_of, unit) = call.kind else { return None };
        let process = self.processes.get(&self.threads.get(&id.as_raw_pid())?.process)?;
        let page = &process.patch.as_ref()?.page;
        let mut result = arguments[call.time];
        let number = clock_of(arguments);
        let ahead = page.ahead(number);
        let shown =
            |real| timespec((self.skews.shown(*clock, number, real - ahead) + ahead).max(0));

        // Writing fails for a null pointer, with which the caller wants no result there.
        let Some(mut unit) = unit else {
            let [seconds, _] = shown(clock.now());
            registers.rax = seconds as u64;
            return page.write_words(result, &[seconds]).ok();
        };
        if call.has_timex() {
            let [status] = page.read_words(result + offset_of!(libc::timex, status) as u64).ok()?;
            unit = if status as i32 & libc::STA_NANO == 0 { unit } else { 1 };
            result += offset_of!(libc::timex, time) as u64;
        }
        let [seconds, fraction] = page.read_words(result).ok()?;
        let [seconds, fraction] = shown(seconds.checked_mul(SECOND)? + fraction * unit);
        page.write_words(result, &[seconds, fraction / unit]).ok()
    }
}

/// Makes a thread that was interrupted in a wait begin it again, so that the filter sees it.
pub(super) fn repeat_wait(thread: Pid) {
    let Ok(registers) = ptrace::registers(thread) else { return };
    if registers.rax as i64 == ERESTART_RESTARTBLOCK && call_of(registers).is_some() {
        let _ =
            ptrace::set_registers(thread, &Registers { rax: ERESTARTNOHAND as u64, ..registers });
    }
}

fn call_of(mut registers: Registers) -> Option<(&'static Call, [u64; 6])> {
    let arguments = ptrace::arguments(&mut registers).map(|argument| *argument);
    Some((Call::find(registers.orig_rax as i64, &arguments)?, arguments))
}

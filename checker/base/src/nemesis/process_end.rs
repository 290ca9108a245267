//! How a process ended, and every list of signals that a verdict depends on.

use std::fmt;
use std::ops::RangeInclusive;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

// Histories hold the numbers of Linux, wherever they are checked.
const SIGHUP: i32 = 1;
const SIGINT: i32 = 2;
const SIGQUIT: i32 = 3;
const SIGILL: i32 = 4;
const SIGABRT: i32 = 6;
const SIGBUS: i32 = 7;
const SIGFPE: i32 = 8;
const SIGKILL: i32 = 9;
const SIGSEGV: i32 = 11;
const SIGTERM: i32 = 15;

/// The names of the standard signals, from 1.
const NAMES: [&str; 31] = [
    "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2",
    "PIPE", "ALRM", "TERM", "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG",
    "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH", "IO", "PWR", "SYS",
];

/// A shell reports the signal that ended its child as an exit code of this much more.
const SHELL_OFFSET: i32 = 128;
/// The signals that we recognize in such an exit code. Programs use higher codes for themselves.
const STANDARD_SIGNALS: RangeInclusive<i32> = 1..=31;

/// How a process ended. It is displayed as the `status` of a nemesis line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProcessEnd {
    /// It exited with this code.
    Exited(i32),
    /// This signal ended it.
    Signaled(i32),
    /// Any other `status`, such as `alive` or one of another tool. No predicate holds for it.
    Other(String),
}

impl ProcessEnd {
    /// The end by SIGKILL.
    pub const KILLED: Self = Self::Signaled(SIGKILL);
    /// The exit of a reference node that cannot continue, by our table of exit codes.
    pub const COULD_NOT_GO_ON: Self = Self::Exited(4);

    /// Reads the `status` of a stored history.
    pub(super) fn parse(status: &str) -> Self {
        let known = match status.rsplit_once(' ') {
            Some(("exit status:", code)) => code.parse().ok().map(Self::Exited),
            Some(("signal", signal)) => signal.parse().ok().map(Self::Signaled),
            _ => None,
        };
        known.unwrap_or_else(|| Self::Other(status.into()))
    }

    /// Whether it exited with code 0.
    pub fn is_success(&self) -> bool {
        *self == Self::Exited(0)
    }

    /// Whether it exited, with any code. That includes a shell whose child a signal ended.
    pub fn is_exit(&self) -> bool {
        matches!(self, Self::Exited(_))
    }

    /// Returns the signal that ended it, directly or as a shell reports it.
    pub fn signal(&self) -> Option<i32> {
        match self {
            Self::Signaled(signal) => Some(*signal),
            Self::Exited(code) => {
                let signal = code.saturating_sub(SHELL_OFFSET);
                STANDARD_SIGNALS.contains(&signal).then_some(signal)
            }
            Self::Other(_) => None,
        }
    }

    /// Returns its part of the signature of a crash: `SIGSEGV`, or `exit code 1`.
    pub fn name(&self) -> String {
        match (self.signal(), self) {
            (Some(signal), _) if STANDARD_SIGNALS.contains(&signal) => {
                format!("SIG{}", NAMES[signal as usize - 1])
            }
            (_, Self::Exited(code)) => format!("exit code {code}"),
            _ => self.to_string(),
        }
    }

    /// Whether it crashed, on purpose or not. Other exit codes prove nothing: Consul, for one,
    /// exits with 1 when it is terminated.
    pub fn is_crash(&self) -> bool {
        matches!(self.signal(), Some(SIGABRT | SIGBUS | SIGFPE | SIGILL | SIGSEGV))
    }

    /// Whether it crashed as no program does on purpose, so that no fault exempts it. SIGBUS is how
    /// Linux reports a disk error in a mapped file, and some runtimes abort with SIGILL.
    pub fn is_never_deliberate(&self) -> bool {
        matches!(self.signal(), Some(SIGFPE | SIGSEGV))
    }

    /// Whether it ran into an illegal instruction. That may be an abort, but it is also how UBSan
    /// traps, and how a corrupt jump ends.
    pub fn is_illegal_instruction(&self) -> bool {
        self.signal() == Some(SIGILL)
    }

    /// Whether it called `abort()`, also as a shell reports it.
    pub fn is_abort(&self) -> bool {
        self.signal() == Some(SIGABRT)
    }

    /// Whether it ended itself in one of the usual ways: with an exit, or with `abort()`.
    pub fn is_exit_or_abort(&self) -> bool {
        self.is_exit() || *self == Self::Signaled(SIGABRT)
    }

    /// Whether it shut down as it was asked to. Some programs end by the signal itself, or exit
    /// with 128 and its number: etcd does the one, Java the other.
    pub fn is_orderly_shutdown(&self) -> bool {
        self.is_success() || matches!(self.signal(), Some(SIGHUP | SIGINT | SIGQUIT | SIGTERM))
    }

    /// Whether another process ended it, such as the OOM killer, `timeout` or a terminal.
    pub fn is_external_kill(&self) -> bool {
        matches!(self.signal(), Some(SIGHUP | SIGINT | SIGKILL | SIGTERM))
    }
}

impl From<ExitStatus> for ProcessEnd {
    fn from(status: ExitStatus) -> Self {
        match (status.code(), status.signal()) {
            (Some(code), _) => Self::Exited(code),
            (None, Some(signal)) => Self::Signaled(signal),
            (None, None) => Self::Other(status.to_string()),
        }
    }
}

impl fmt::Display for ProcessEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exited(code) => write!(f, "exit status: {code}"),
            Self::Signaled(signal) => write!(f, "signal {signal}"),
            Self::Other(status) => f.write_str(status),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::ProcessEnd::{Exited, Other, Signaled};
    use super::*;

    /// Returns the signals for which a predicate holds. A shell's report must count the same.
    fn signals(holds: fn(&ProcessEnd) -> bool) -> Vec<i32> {
        for signal in STANDARD_SIGNALS {
            assert_eq!(holds(&Signaled(signal)), holds(&Exited(128 + signal)), "{signal}");
        }
        STANDARD_SIGNALS.filter(|signal| holds(&Signaled(*signal))).collect()
    }

    #[test]
    fn stored_statuses_are_read_and_displayed_unchanged() {
        for (status, end) in [
            ("exit status: 4", Exited(4)),
            ("signal 11", Signaled(11)),
            ("alive", Other("alive".into())),
            ("signal SEGV", Other("signal SEGV".into())),
            ("", Other(String::new())),
        ] {
            assert_eq!(ProcessEnd::parse(status), end);
            assert_eq!(end.to_string(), status);
        }
    }

    #[test]
    fn core_dump_does_not_change_the_end() {
        let ends = [3 << 8, 11, 11 | 0x80].map(ExitStatus::from_raw).map(ProcessEnd::from);
        assert_eq!(ends, [Exited(3), Signaled(11), Signaled(11)]);
    }

    #[test]
    fn signal_counts_the_same_directly_and_through_a_shell() {
        assert_eq!(signals(ProcessEnd::is_crash), [4, 6, 7, 8, 11]);
        assert_eq!(signals(ProcessEnd::is_never_deliberate), [8, 11]);
        assert_eq!(signals(ProcessEnd::is_orderly_shutdown), [1, 2, 3, 15]);
        assert_eq!(signals(ProcessEnd::is_external_kill), [1, 2, 9, 15]);
        assert_eq!([11, 128, 160, 255].map(|code| Exited(code).signal()), [None; 4]);
    }

    #[test]
    fn signal_has_the_same_name_directly_and_through_a_shell() {
        let names = [Signaled(11), Exited(139), Signaled(31), Exited(1), Signaled(34)];
        let expected = ["SIGSEGV", "SIGSEGV", "SIGSYS", "exit code 1", "signal 34"];
        assert_eq!(names.map(|end| end.name()), expected);
    }

    #[test]
    fn only_sigabrt_is_an_abort() {
        assert!([Exited(0), Exited(1), Signaled(6)].iter().all(ProcessEnd::is_exit_or_abort));
        for end in [Signaled(4), Signaled(9), Signaled(11), Other("alive".into())] {
            assert!(!end.is_exit_or_abort(), "{end}");
        }
    }
}

//! Finds the program that has called this one.

use std::fs;

use super::kernel::stat;

/// `PF_FORKNOEXEC`: the process has executed no program since its fork.
const IS_ONLY_FORKED: u32 = 0x40;

/// Returns the pid of the nearest ancestor that is neither a subshell nor a wrapper, because those
/// end with this process. None if it has exited, or is outside this PID namespace.
pub fn caller() -> Option<u32> {
    let own = Process::of(std::process::id())?;
    let arguments = Vec::from_iter(std::env::args_os().skip(1)).join(" ".as_ref());
    let arguments = unquoted(arguments.as_encoded_bytes());
    let mut process = own.parent()?;
    // As in `sh -c 'faultline …'` or `timeout 60 faultline …`.
    while process.is_subshell() || process.command_line().ends_with(&arguments) {
        process = process.parent()?;
    }
    Some(process.pid)
}

struct Process {
    pid: u32,
    parent: u32,
    session: u32,
    flags: u32,
}

impl Process {
    fn of(pid: u32) -> Option<Self> {
        let fields = stat(pid)?;
        let field = |index: usize| fields.get(index)?.parse().ok();
        Some(Self { pid, parent: field(1)?, session: field(3)?, flags: field(6)? })
    }

    /// A process inherits its session or leads one. So a parent in another has only adopted it.
    fn parent(&self) -> Option<Self> {
        Self::of(self.parent).filter(|parent| [parent.session, self.pid].contains(&self.session))
    }

    /// As in `$(faultline … | jq)`.
    fn is_subshell(&self) -> bool {
        self.flags & IS_ONLY_FORKED != 0
            && self.parent().is_some_and(|parent| parent.command_line() == self.command_line())
    }

    fn command_line(&self) -> Vec<u8> {
        unquoted(&fs::read(format!("/proc/{}/cmdline", self.pid)).unwrap_or_default())
    }
}

/// Removes what separates and quotes words, so that a command equals its text for a shell.
fn unquoted(words: &[u8]) -> Vec<u8> {
    words.iter().copied().filter(|byte| !b"\0 \t\n'\"\\".contains(byte)).collect()
}

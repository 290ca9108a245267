//! Finds the program that has called this one.

use std::fs;

use super::kernel::stat;

/// `PF_FORKNOEXEC`: the process has executed no program since its fork.
const IS_ONLY_FORKED: u32 = 0x40;

/// Returns the pid of the nearest ancestor that is neither a subshell nor a wrapper, because those
/// end with this process. None if it has exited, or is outside this PID namespace.
pub fn caller(subcommand: &str) -> Option<u32> {
    let own = Process::of(std::process::id())?;
    let arguments = Vec::from_iter(std::env::args_os().skip(1)).join(" ".as_ref());
    let arguments = unquoted(arguments.as_encoded_bytes());
    let mut process = own.parent()?;
    // As in `timeout 60 faultline …`.
    let is_wrapper = |process: &Process| unquoted(&process.command_line()).ends_with(&arguments);
    while process.is_subshell()
        || process.is_shell_that_ends_with(subcommand)
        || is_wrapper(&process)
    {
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
        // The fields count from the state, which follows the program's name (proc_pid_stat(5)).
        let field = |index: usize| fields.get(index)?.parse().ok();
        Some(Self { pid, parent: field(1)?, session: field(3)?, flags: field(6)? })
    }

    /// Returns the parent, unless it has only adopted this process. A process inherits its session
    /// or leads one, so a parent in another session has adopted it.
    fn parent(&self) -> Option<Self> {
        Self::of(self.parent).filter(|parent| [parent.session, self.pid].contains(&self.session))
    }

    /// Whether this is a forked shell.
    ///
    /// As in `$(faultline … | jq)`. The fork of any other program may be a worker that runs tests.
    fn is_subshell(&self) -> bool {
        self.is_shell()
            && self.flags & IS_ONLY_FORKED != 0
            && self.parent().is_some_and(|parent| parent.command_line() == self.command_line())
    }

    /// Whether this is a shell whose script ends by calling the subcommand.
    ///
    /// As in `sh -c 'faultline up … > up.json'`, which is how Make and Node.js run a command.
    fn is_shell_that_ends_with(&self, subcommand: &str) -> bool {
        last_command_has(&String::from_utf8_lossy(&self.command_line()), subcommand)
    }

    fn is_shell(&self) -> bool {
        let program = fs::read_link(format!("/proc/{}/exe", self.pid)).unwrap_or_default();
        program.to_string_lossy().ends_with("sh") || program.ends_with("busybox")
    }

    fn command_line(&self) -> Vec<u8> {
        fs::read(format!("/proc/{}/cmdline", self.pid)).unwrap_or_default()
    }
}

/// Whether a command line runs `sh -c SCRIPT`, whose last pipeline calls this subcommand.
fn last_command_has(command_line: &str, subcommand: &str) -> bool {
    // Find the script: the argument after the shell's option `-c`, which may be part of `-ec`.
    let takes_script = |it: &&str| it.starts_with('-') && !it.starts_with("--") && it.contains('c');
    let of_shell = command_line.split('\0').skip_while(|it| !it.ends_with("sh"));
    let script = of_shell.skip_while(|it| !takes_script(it)).nth(1);

    // Find its last pipeline, and look in that for the program followed by the subcommand.
    let script = script.unwrap_or_default().replace("\\\n", " ").replace("&&", ";");
    let last = script.rsplit([';', '\n']).find(|command| !command.trim().is_empty());
    let words = last.unwrap_or_default().split_whitespace().map(|it| it.trim_matches(['"', '\'']));
    let is_program = |word: &str| word.contains("faultline") || word.starts_with('$');
    words.clone().zip(words.skip(1)).any(|(first, next)| is_program(first) && next == subcommand)
}

/// Removes what separates and quotes words, so that a command equals its text for a shell.
fn unquoted(words: &[u8]) -> Vec<u8> {
    words.iter().copied().filter(|byte| !b"\0 \t\n'\"\\".contains(byte)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_only_wraps_the_last_command_of_its_script() {
        for (command_line, wraps) in [
            ("sh\0-c\0faultline up $SYSTEM >up.json 2>&1\0", true),
            ("bash\0-ec\0cd a && faultline up \\\n db | tee up.json\n\0", true),
            ("sh\0-c\0faultline up db && pytest\0", false),
            ("sh\0-c\0faultline up db; docker compose up\0", false),
            ("python3\0-c\0system('faultline up db')\0", false),
            ("bash\0--norc\0up\0", false),
        ] {
            assert_eq!(last_command_has(command_line, "up"), wraps, "{command_line:?}");
        }
    }
}

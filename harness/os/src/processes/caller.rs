//! Finds the program that has called this one.

use faultline_base::proc;
use procfs::process::StatFlags;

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
    /// It has executed no program since its fork.
    is_only_forked: bool,
}

impl Process {
    fn of(pid: u32) -> Option<Self> {
        let stat = proc::stat(pid).ok()?;
        let is_only_forked = stat.flags & StatFlags::PF_FORKNOEXEC.bits() != 0;
        Some(Self { pid, parent: stat.ppid as u32, session: stat.session as u32, is_only_forked })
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
            && self.is_only_forked
            && self.parent().is_some_and(|parent| parent.command_line() == self.command_line())
    }

    /// Whether this is a shell whose script ends by calling the subcommand.
    ///
    /// As in `sh -c 'faultline up … > up.json'`, which is how Make and Node.js run a command.
    fn is_shell_that_ends_with(&self, subcommand: &str) -> bool {
        last_command_has(&String::from_utf8_lossy(&self.command_line()), subcommand)
    }

    fn is_shell(&self) -> bool {
        let program = proc::executable(self.pid).unwrap_or_default();
        program.to_string_lossy().ends_with("sh") || program.ends_with("busybox")
    }

    fn command_line(&self) -> Vec<u8> {
        proc::command_line(self.pid)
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

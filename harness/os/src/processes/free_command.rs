//! Commands of the user that act on what the harness did not start.
//!
//! They are not bound to the life of the harness, and neither is what they start: a command that
//! brings a server back leaves it running.

use std::fmt;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use faultline_base::child::wait_within;
use faultline_base::sanitize;
use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use super::kernel::signal_group;
use super::open_files;

/// How much of the end of its output is kept, in bytes.
const OUTPUT_BYTES_MAX: u64 = 2_000;

/// A command with its arguments, without a shell.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FreeCommand {
    pub program: PathBuf,
    pub arguments: Vec<String>,
    /// Where it runs.
    #[serde(rename = "folder")]
    pub directory: PathBuf,
    /// How long it may take.
    pub limit: Duration,
}

/// What became of a command.
#[derive(Clone, Debug)]
pub struct Ran {
    /// None if it took too long, and was killed.
    pub status: Option<ExitStatus>,
    pub took: Duration,
    /// The end of what it printed.
    pub output: String,
}

impl FreeCommand {
    /// Returns the command without the directory of its program.
    pub fn short(&self) -> String {
        let program = self.program.file_name().unwrap_or_default().into();
        Self { program, ..self.clone() }.to_string()
    }

    /// Runs the command to its end. Blocks meanwhile.
    pub fn run(&self) -> io::Result<Ran> {
        // What the command leaves running may keep its output open, so this is no pipe.
        let mut output = tempfile::tempfile()?;
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).current_dir(&self.directory).stdin(Stdio::null());
        command.stdout(output.try_clone()?).stderr(output.try_clone()?);
        open_files::restore_limit_at_start(&mut command);
        // Ctrl-C is for the harness, which still has to end its faults.
        let mut child = command.process_group(0).spawn()?;

        // Wait for the command, and kill it at its time limit.
        let clock = Instant::now();
        let status = wait_within(&mut child, self.limit)?;
        if status.is_none() {
            signal_group(child.id(), Signal::KILL);
            child.wait()?;
        }
        let took = clock.elapsed();

        // Keep the end of its output.
        let length = output.seek(SeekFrom::End(0))?;
        output.seek(SeekFrom::Start(length.saturating_sub(OUTPUT_BYTES_MAX)))?;
        let mut printed = Vec::new();
        output.take(OUTPUT_BYTES_MAX).read_to_end(&mut printed)?;
        let output = sanitize::shortened(String::from_utf8_lossy(&printed).trim(), 400);
        Ok(Ran { status, took, output })
    }
}

/// As one would type it.
impl fmt::Display for FreeCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let program = self.program.to_string_lossy();
        let words = [&*program].into_iter().chain(self.arguments.iter().map(String::as_str));
        f.write_str(&shlex::try_join(words).unwrap_or_else(|_| program.to_string()))
    }
}

impl Ran {
    /// Whether the command did what it should.
    pub fn succeeded(&self) -> bool {
        self.status.is_some_and(|status| status.success())
    }
}

/// `exit status: 1 after 0.12 s: no such container`
impl fmt::Display for Ran {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let took = self.took.as_secs_f64();
        match self.status {
            Some(status) => write!(f, "{status} after {took:.2} s")?,
            None => write!(f, "killed after {took:.2} s, its limit")?,
        }
        if self.succeeded() || self.output.is_empty() {
            Ok(())
        } else {
            write!(f, ": {}", self.output)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str, limit: Duration) -> FreeCommand {
        let arguments = vec!["-c".into(), script.into()];
        FreeCommand { program: "/bin/sh".into(), arguments, directory: "/".into(), limit }
    }

    #[test]
    fn what_a_command_starts_outlives_it_and_does_not_hold_it_up() {
        let command = shell("sleep 60 & echo $!", Duration::from_secs(30));
        let ran = command.run().unwrap();
        assert!(ran.succeeded() && ran.took < Duration::from_secs(30), "{ran}");
        let pid = ran.output.parse().unwrap();
        assert!(super::super::kernel::state(pid).is_some_and(|state| state != 'Z'));
        rustix::process::kill_process(
            rustix::process::Pid::from_raw(pid as i32).unwrap(),
            Signal::KILL,
        )
        .unwrap();
    }

    #[test]
    fn a_command_that_fails_or_hangs_says_so() {
        let failed = shell("echo no such container >&2; exit 3", Duration::from_secs(30)).run();
        let failed = failed.unwrap().to_string();
        assert!(failed.starts_with("exit status: 3") && failed.ends_with(": no such container"));
        let hung = shell("sleep 60", Duration::from_millis(50)).run().unwrap();
        assert!(hung.status.is_none() && !hung.succeeded(), "{hung}");
        assert!(shell("", Duration::ZERO).to_string().starts_with("/bin/sh -c "));
    }
}

//! Programs that the harness starts to ask a system something: commands and adapters.

use std::collections::BTreeMap;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use faultline_base::{calls, sanitize};
use faultline_os::ledger::Ledger;
use faultline_os::processes::guarded;
use faultline_os::processes::kernel::{signal_group, wait_until_ended};
use faultline_os::spawner::{Placement, Spawner};
use faultline_spec::template::{Scope, Template};
use rustix::process::Signal;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::{ChildStderr, ChildStdin, ChildStdout};
use tokio::task::{JoinHandle, block_in_place, spawn_blocking};

use super::site::Site;

/// How much of the output of a failed program an error quotes.
const QUOTED_CHARS_MAX: usize = 400;

/// Starts programs that end with the harness.
#[derive(Clone, Debug)]
pub struct Launcher {
    spawner: Spawner,
    /// Returns the command that starts a program bound to the life of the harness.
    bind: fn(&Path, Vec<String>) -> Command,
    /// Where the nodes that were started run, by name.
    sites: Arc<Mutex<BTreeMap<String, Site>>>,
}

impl Launcher {
    pub fn new(spawner: Spawner) -> Self {
        Self { spawner, bind: guarded, sites: Arc::default() }
    }

    /// Returns the ledger of the run.
    pub(crate) fn ledger(&self) -> &Arc<Ledger> {
        self.spawner.ledger()
    }

    /// Starts a program in a process group of its own. `here` is the directory of the system file.
    pub(crate) fn start(&self, command: &[String], here: Option<&str>) -> Result<Running, String> {
        let [name, arguments @ ..] = command else { return Err("the command is empty".into()) };
        let command = (self.bind)(&required_program(name, here)?, arguments.to_vec());
        self.spawn(name, command, Placement::default())
    }

    /// Starts a command where the `node` of a scope runs.
    pub(crate) fn exec(&self, command: &[Template], scope: &Scope) -> Result<Running, String> {
        let node = scope.value("node").unwrap_or_default();
        let site = node["name"].as_str().and_then(|name| self.sites().get(name).cloned());
        let site = site.ok_or("`exec` needs a node that Faultline has started")?;
        self.start_at(&site, &site.words(command, scope)?, scope.text("here"))
    }

    /// Returns where the nodes that were started run.
    pub(crate) fn sites(&self) -> MutexGuard<'_, BTreeMap<String, Site>> {
        self.sites.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a command with the user, environment, namespace and image of a site.
    pub(crate) fn start_at(
        &self,
        site: &Site,
        command: &[String],
        here: Option<&str>,
    ) -> Result<Running, String> {
        let program = site.program(command, |name| required_program(name, here))?;
        let placement = program.placement(site.namespace.clone(), site.memory.as_ref());
        self.spawn(&command[0], program.command(), placement)
    }

    fn spawn(
        &self,
        name: &str,
        mut command: Command,
        placement: Placement,
    ) -> Result<Running, String> {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.process_group(0);
        let child = self.spawner.spawn_at(placement, command);
        let child = child.map_err(|error| format!("cannot start `{name}`: {error}"))?;
        calls::note_program(child.id());
        Running::new(child, self.spawner.ledger().clone())
            .map_err(|error| format!("cannot follow `{name}`: {error}"))
    }
}

fn required_program(name: &str, here: Option<&str>) -> Result<PathBuf, String> {
    find_program(name, here.map(Path::new)).ok_or_else(|| format!("there is no program `{name}`"))
}

/// Reads an output to its end, and keeps the beginning.
async fn drain(source: Option<impl AsyncRead + Unpin>, kept: &mut Vec<u8>) {
    const KEPT_MAX: u64 = 64 * 1024;
    let Some(mut source) = source else { return };
    let _ = (&mut source).take(KEPT_MAX).read_to_end(kept).await;
    let _ = tokio::io::copy(&mut source, &mut tokio::io::sink()).await;
}

/// Finds a program: by its path if the name has a slash, relative to `here`, else on the PATH. It
/// may start in any directory, so its path is absolute.
pub(crate) fn find_program(name: &str, here: Option<&Path>) -> Option<PathBuf> {
    // A relative entry of the PATH begins in the current directory, as in a shell.
    let base = here.filter(|_| name.contains('/')).unwrap_or_else(|| Path::new(""));
    let found = which::which_in(name, std::env::var_os("PATH"), base);
    std::path::absolute(found.ok()?).ok()
}

/// Whether a program is the user's own, so that it may write beside itself.
pub(crate) fn is_of_project(program: &str) -> bool {
    let path = Path::new(program);
    let is_here = std::env::current_dir().is_ok_and(|current| path.starts_with(current));
    program.contains('/') && (path.is_relative() || is_here)
}

/// A running program. Its whole process group is killed when it is dropped.
#[derive(Debug)]
pub(crate) struct Running {
    pub(crate) stdin: Option<ChildStdin>,
    pub(crate) stdout: Option<ChildStdout>,
    pub(crate) stderr: Option<ChildStderr>,
    /// None once it is reaped. Its pid can then be another's.
    child: Option<Child>,
    /// Ends with the program.
    end: JoinHandle<()>,
    ledger: Arc<Ledger>,
}

impl Running {
    fn new(mut child: Child, ledger: Arc<Ledger>) -> std::io::Result<Self> {
        let pid = child.id();
        let stdin = child.stdin.take();
        let stdout = child.stdout.take();
        let stderr = child.stderr.take();
        let end = spawn_blocking(move || wait_until_ended(pid));
        // Create `Running` before the conversions that can fail, so that an error drops it and
        // kills the program.
        let mut running =
            Self { stdin: None, stdout: None, stderr: None, child: Some(child), end, ledger };
        running.stdin = stdin.map(ChildStdin::from_std).transpose()?;
        running.stdout = stdout.map(ChildStdout::from_std).transpose()?;
        running.stderr = stderr.map(ChildStderr::from_std).transpose()?;
        Ok(running)
    }

    /// Waits for the end. Fails with the end of the output if the program does not succeed.
    pub(crate) async fn succeeds(mut self, limit: Duration) -> Result<(), String> {
        self.stdin = None; // Closes the pipe.
        let mut output = Vec::new();
        let mut errors = Vec::new();
        let stdout = self.stdout.take();
        let stderr = self.stderr.take();
        let ended = async {
            // Read both at once, because the program blocks if either pipe fills up.
            let ((), ()) = tokio::join!(drain(stdout, &mut output), drain(stderr, &mut errors));
            self.ended().await
        };
        let status = tokio::time::timeout(limit, ended).await;

        let failure = match status {
            Ok(Some(status)) if status.success() => return Ok(()),
            Ok(status) => status.map_or_else(|| "no status".into(), |status| status.to_string()),
            Err(_) => format!("it took longer than {} s", limit.as_secs()),
        };
        let printed = if errors.is_empty() { output } else { errors };
        let printed = String::from_utf8_lossy(&printed);
        Err(format!("{failure}: {}", sanitize::shortened_within(printed.trim(), QUOTED_CHARS_MAX)))
    }

    /// Notes that the program works on the current operation of a client.
    pub(crate) fn join_call(&self) {
        if let Some(child) = &self.child {
            calls::note_program(child.id());
        }
    }

    /// Whether the program has ended.
    pub(crate) fn has_ended(&self) -> bool {
        self.end.is_finished()
    }

    /// Waits until the program ends by itself. Ends what it left behind.
    pub(crate) async fn ended(&mut self) -> Option<ExitStatus> {
        if !self.end.is_finished() {
            let _ = (&mut self.end).await;
        }
        self.kill()
    }

    /// Kills the process group. A program that has already ended keeps its exit status.
    fn kill(&mut self) -> Option<ExitStatus> {
        let mut child = self.child.take()?;
        signal_group(child.id(), Signal::KILL);
        // A killed process ends at once, unless a disk holds it up.
        let status = block_in_place(|| child.wait()).ok();
        self.ledger.ended(child.id());
        status
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.kill();
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    impl Launcher {
        /// Creates a launcher for unit tests. Their program has no subcommand `guard`.
        pub(in crate::system_file) fn without_guard() -> (Self, tempfile::TempDir) {
            let directory = tempfile::tempdir().unwrap();
            let ledger = Arc::new(Ledger::create(directory.path()).unwrap());
            let bind = |program: &Path, arguments: Vec<String>| {
                let mut command = Command::new(program);
                command.args(arguments);
                command
            };
            (Self { bind, ..Self::new(Spawner::start(ledger, false, None).unwrap()) }, directory)
        }
    }

    #[test]
    fn programs_are_found_on_the_path_or_beside_the_system_file() {
        assert!(find_program("sh", None).is_some());
        assert!(find_program("no-such-program", None).is_none());
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("tool");
        std::fs::write(&path, "").unwrap();
        assert!(find_program("./tool", Some(directory.path())).is_none(), "not executable");
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        assert!(find_program("./tool", Some(directory.path())).is_some());
        let root = "../".repeat(std::env::current_dir().unwrap().components().count() - 1);
        let here = root + directory.path().to_str().unwrap().trim_start_matches('/');
        assert!(find_program("./tool", Some(Path::new(&here))).unwrap().is_absolute());
    }

    #[test]
    fn program_and_its_directory_may_have_any_name() {
        let place = tempfile::tempdir().unwrap();
        let here = place.path().join(OsStr::from_bytes(b"caf\xe9"));
        std::fs::create_dir(&here).unwrap();
        std::os::unix::fs::symlink("/bin/sh", here.join("хранилище")).unwrap();
        assert_eq!(find_program("./хранилище", Some(&here)), Some(here.join("хранилище")));
    }
}

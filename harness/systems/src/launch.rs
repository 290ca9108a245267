//! How a node is started and stopped.

use std::fmt::Debug;
use std::io;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use checker::nemesis::ProcessEnd;
use faultline_os::container::Container;
use faultline_os::disk::FileCalls;
use faultline_os::keeper::{self, Invocation};
use faultline_os::private_root::PrivateRoot;
use faultline_os::processes::{Memory, OURSELVES, Places, User, guarded_as, guarded_session};
use faultline_os::spawner::Placement;
use netns::Namespace;
use rustix::process::Signal;
use schemars::JsonSchema;
use serde::Deserialize;

/// A start of a node.
#[derive(Clone, Copy, Debug)]
pub struct NodeStart<'a> {
    pub node: &'a str,
    /// The number of the start, from 1.
    pub incarnation: u64,
    /// Whether the node runs the next version.
    pub upgraded: bool,
    /// The node from which an operator forms the cluster anew with this start.
    pub bootstrap: Option<&'a str>,
    /// What the node has in memory since its last power failure, if the kernel can separate that.
    pub memory: Option<&'a Arc<Memory>>,
}

/// The processes of a node, and how they end.
#[derive(Clone, Debug)]
pub struct Launch {
    pub main: Program,
    /// Programs beside it, by name. They are paused, killed and started with it.
    pub sidecars: Vec<(String, Program)>,
    pub stop: Stop,
    /// The files and directories that the harness provides for it, by the paths that it sees.
    pub configuration: Vec<PathBuf>,
}

/// A program to start.
#[derive(Clone, Debug, Default)]
pub struct Program {
    pub path: PathBuf,
    pub arguments: Vec<String>,
    pub environment: Vec<(String, String)>,
    /// Where it runs, if not where the harness does. Crash dumps land there.
    pub directory: Option<PathBuf>,
    /// The files of the host as its node sees them, unless it runs in a container.
    pub root: Option<Arc<PrivateRoot>>,
    /// The user to run it as, if not ours.
    pub user: Option<User>,
    /// The container that it runs in, if it is a program of an image.
    pub container: Option<Arc<Container>>,
    /// Its file operations, if the harness may disturb them.
    pub calls: Option<Arc<FileCalls>>,
    /// Only for a test command: set when a fault makes one of its file operations fail.
    pub had_disk_error: Option<Arc<AtomicBool>>,
    /// What it reads from its standard input, if anything.
    pub input: Option<Arc<OwnedFd>>,
}

impl Program {
    /// Lets it start in a directory of the host, unless it has one. A program of a node gets the
    /// node's own view of that, and of a relative one.
    pub fn start_in(&mut self, default: &Path) -> io::Result<()> {
        let Some(root) = &self.root else {
            self.directory.get_or_insert_with(|| default.into());
            return Ok(());
        };
        root.provide(&self.arguments)?;
        if self.directory.as_ref().is_none_or(|own| own.is_relative()) {
            let directory = self.directory.as_deref().unwrap_or(default);
            self.directory =
                Some(root.working_directory(directory, &self.path, &self.arguments)?);
        }
        Ok(())
    }

    /// Returns the command that starts it bound to the life of the harness.
    pub fn command(&self) -> Command {
        let (user, path, arguments) = self.invocation();
        self.with_surroundings(guarded_as(user, Path::new(&path), arguments))
    }

    /// Returns the command that starts it in a session of its own, as after a login.
    pub fn session_command(&self) -> Command {
        let (user, path, arguments) = self.invocation();
        self.with_surroundings(guarded_session(user, Path::new(&path), arguments))
    }

    /// Returns the command of a keeper that will start it, and what the keeper has to start.
    pub fn kept_command(&self) -> (Command, Invocation) {
        (self.with_surroundings(keeper::command()), self.invocation())
    }

    /// Returns where it starts, in a node with this network and this memory.
    pub fn placement(
        &self,
        network: Option<Arc<Namespace>>,
        memory: Option<&Arc<Memory>>,
    ) -> Placement {
        let place = Places::new(|path| {
            self.container.as_ref().map_or_else(|| path.into(), |it| it.on_host(path))
        });
        let memory = memory.map(|memory| (memory.clone(), place));
        Placement { network, memory, hidden: Vec::new() }
    }

    /// Returns the user, the executable and the arguments. For a container and for intercepted file
    /// operations, helper commands of this binary wrap the program.
    fn invocation(&self) -> Invocation {
        let mut path = self.path.as_path();
        let mut arguments = self.arguments.clone();
        if self.container.is_some() {
            arguments.splice(..0, ["enter".into(), "--".into(), path.display().to_string()]);
            path = Path::new(OURSELVES);
        }
        if let Some(calls) = &self.calls {
            arguments = calls.arguments(path, &arguments, self.input.is_some());
            path = Path::new(OURSELVES);
        }
        (self.user, path.into(), arguments)
    }

    /// Gives a command the environment and the working directory of the program.
    fn with_surroundings(&self, mut command: Command) -> Command {
        match &self.container {
            Some(container) => command.envs([container.variable(&self.environment)]),
            None => command.envs(self.environment.iter().cloned()),
        };
        if let Some(directory) = &self.directory {
            command.current_dir(directory);
            // Some programs trust it, and would find the user's own files.
            command.env("PWD", std::path::absolute(directory).unwrap_or_default());
        }
        command
    }

    /// Returns the standard input with which it must start: its own or none, or the way by which
    /// the harness gets hold of its file operations.
    pub fn stdin(&self) -> io::Result<Stdio> {
        if let (Some(calls), Some(had_error)) = (&self.calls, &self.had_disk_error) {
            return calls.supervise_command(had_error.clone());
        }
        match (&self.calls, &self.input) {
            (Some(calls), input) => calls.supervise(input.clone()),
            (None, Some(input)) => Ok(input.try_clone()?.into()),
            (None, None) => Ok(Stdio::null()),
        }
    }
}

/// How a node is asked to shut down.
#[derive(Clone, Copy, Debug)]
pub struct Stop {
    pub signal: Signal,
    /// How long it may take to end, before it is killed.
    pub grace: Duration,
}

impl Default for Stop {
    /// SIGTERM, and some time to transfer the leadership.
    fn default() -> Self {
        Self { signal: Signal::TERM, grace: Duration::from_secs(5) }
    }
}

/// After which exits a node is started again, as by systemd or Compose.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RestartPolicy {
    /// After none: every exit is a violation.
    #[default]
    No,
    /// Unless its exit code is 0.
    OnFailure,
    /// After every exit.
    Always,
}

impl RestartPolicy {
    pub fn restarts_after(self, end: &ProcessEnd) -> bool {
        match self {
            Self::No => false,
            Self::OnFailure => !end.is_success(),
            Self::Always => true,
        }
    }
}

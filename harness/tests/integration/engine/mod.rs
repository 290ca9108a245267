//! A real Docker engine for one test. `engine.sh` keeps it apart from the host.

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use test_support::{Place, installed, repository, skip_without, text};

/// Ends with its containers and images when it is dropped, or when the test is killed.
pub(crate) struct Engine {
    pub(crate) place: Place,
    supervisor: Child,
}

impl Engine {
    /// None without root, the engine, or one of these other programs.
    pub(crate) fn start(programs: &[&str]) -> Option<Self> {
        if !["dockerd", "docker", "iptables", "ip"].iter().chain(programs).all(|it| installed(it)) {
            return None;
        }
        if !rustix::process::geteuid().is_root() {
            skip_without("root");
            return None;
        }
        let place = Place::new();
        let mut start = Command::new(script("engine.sh"));
        start.arg("start").arg(place.path()).stdin(Stdio::piped()).stdout(Stdio::piped());
        // A signal to the group of the tests must not keep it from cleaning up.
        let supervisor = start.process_group(0).spawn().unwrap();
        let mut engine = Self { place, supervisor };
        let mut printed = String::new();
        BufReader::new(engine.supervisor.stdout.take().unwrap()).read_line(&mut printed).unwrap();
        assert_eq!(printed, "ready\n", "the engine did not start");
        Some(engine)
    }

    /// A command that runs in the engine's namespaces, in the directory of the test.
    pub(crate) fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(script("engine.sh"));
        command.arg("enter").arg(self.place.path()).args(words);
        command.current_dir(self.place.path()).stdin(Stdio::null());
        command
    }

    /// Runs a command that must succeed, and returns what it printed.
    #[track_caller]
    pub(crate) fn run(&self, words: &[&str]) -> String {
        let output = self.command(words).output().unwrap();
        assert!(output.status.success(), "{words:?}: {}", text(&output));
        text(&output)
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        // This closes its input first.
        let _ = self.supervisor.wait();
    }
}

/// The path of a script beside this file.
pub(crate) fn script(name: &str) -> String {
    repository(&format!("harness/tests/integration/engine/{name}"))
}

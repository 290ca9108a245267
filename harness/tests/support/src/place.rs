//! Running the real binary, and looking for what it leaves behind.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use crate::scheduler::{self, CLUSTER, CPU};

/// The `PATH`, with the real Python first. The shims of version managers such as pyenv take more
/// CPU than the small servers that they start, and delay them by seconds on a busy host.
pub static PATH: LazyLock<String> = LazyLock::new(|| {
    let path = std::env::var("PATH").unwrap();
    let script = "import os, sys; print(os.path.dirname(sys.executable), end='')";
    let real = Command::new("python3").args(["-c", script]).output();
    match real.map(|real| text(&real)) {
        Ok(real) if !path.split(':').any(|it| it == real) && Path::new(&real).is_dir() => {
            format!("{real}:{path}")
        }
        _ => path,
    }
});

/// The binary under test.
static BINARY: LazyLock<String> = LazyLock::new(|| {
    std::env::var("CARGO_BIN_EXE_faultline").expect("Cargo names the binary when it runs a test")
});

/// The hash of the binary as `sha256sum` prints it, so that runs need not compute it.
static SHA256SUM: LazyLock<String> = LazyLock::new(|| {
    let output = Command::new("sha256sum").arg(&*BINARY).output().unwrap();
    text(&output).trim_end().to_string()
});

/// A directory of its own for each test, with everything that the test starts. It is kept if
/// the test fails, because a run of real processes cannot be repeated.
pub struct Place {
    dir: tempfile::TempDir,
}

impl Place {
    pub fn new() -> Self {
        Self { dir: tempfile::tempdir().unwrap() }
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Writes a file and returns its path.
    pub fn file(&self, name: &str, text: &str) -> PathBuf {
        let path = self.path().join(name);
        std::fs::write(&path, text).unwrap();
        path
    }

    /// An executable script.
    pub fn script(&self, name: &str, text: &str) -> PathBuf {
        use std::os::unix::fs::PermissionsExt;
        let path = self.file(name, text);
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        path
    }

    pub fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path().join(name)).unwrap()
    }

    /// `faultline <arguments>` in this directory, with the programs of its `bin` on the PATH.
    pub fn faultline(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&*BINARY);
        command.args(arguments).current_dir(self.path()).stdin(Stdio::null());
        command.env("FAULTLINE_SHA256SUM", &*SHA256SUM);
        command.env("XDG_STATE_HOME", self.path().join("state"));
        command.env("FAULTLINE_CACHE", self.path().join("cache"));
        let path = format!("{}:{}", self.path().join("bin").display(), *PATH);
        command.env("PATH", path);
        command
    }

    /// Gives this directory to an ordinary user, and returns a shell script that runs in it as that
    /// user. Only root can do that. The user may be unable to reach the binary, so it gets a copy.
    pub fn shell_as(&self, user: u32, script: &str) -> Command {
        let bin = self.path().join("bin");
        if !bin.join("faultline").exists() {
            std::fs::create_dir_all(&bin).unwrap();
            // A file that this process had open for writing could still be open in a fork of it.
            assert!(Command::new("cp").arg(&*BINARY).arg(&bin).status().unwrap().success());
            let mut chown = Command::new("chown");
            assert!(
                chown
                    .args(["-R", &format!("{user}:{user}")])
                    .arg(self.path())
                    .status()
                    .unwrap()
                    .success()
            );
        }
        let mut command = Command::new("sh");
        command.args(["-ec", script]).current_dir(self.path()).stdin(Stdio::null());
        command
            .env_clear()
            .env("HOME", self.path())
            .env("PATH", format!("{}:/usr/bin:/bin", bin.display()));
        command.uid(user).gid(user);
        command
    }

    /// Runs it to its end, as soon as the CPUs have room for it.
    pub fn output(&self, arguments: &[&str]) -> Output {
        self.output_expecting(arguments, |_| false)
    }

    /// The same for a run whose verdict may well be unknown.
    pub fn output_or_unknown(&self, arguments: &[&str]) -> Output {
        self.output_expecting(arguments, |output| !text(output).contains("the host was too slow"))
    }

    /// The same. A run that ends as expected is not repeated, however slow the host was.
    pub fn output_expecting(
        &self,
        arguments: &[&str],
        is_expected: impl Fn(&Output) -> bool,
    ) -> Output {
        // A repetition must not replay the first replay.
        let latest = std::fs::canonicalize(self.path().join("runs/latest")).unwrap_or_default();
        let mut arguments = arguments.to_vec();
        if let ["replay", run @ "runs/latest", ..] = &mut arguments[..] {
            *run = latest.to_str().unwrap();
        }
        let command = &mut self.faultline(&arguments);
        match arguments.first().copied() {
            Some("run" | "replay" | "maelstrom") => scheduler::run_cluster(command, is_expected),
            Some("bundle" | "search") => scheduler::run(command, 2 * CLUSTER),
            Some("simulate" | "shrink" | "campaign") => scheduler::run(command, CPU),
            _ => command.output().unwrap(),
        }
    }

    /// Runs a workload as `w.yaml` with seed 1, and expects what [`check`] does.
    #[track_caller]
    pub fn run(&self, workload: &str, code: i32, words: &[&str]) -> String {
        self.file("w.yaml", workload);
        check(self, &["run", "w.yaml", "--seed", "1"], code, words)
    }

    /// Simulates a workload with the bug `ack-before-commit` until a seed shows a violation.
    pub fn simulate_violation(&self, name: &str, workload: &str) {
        self.file(name, workload);
        let simulate = ["simulate", name, "--plant", "ack-before-commit", "--seed"];
        let output = |seed: u32| self.output(&[&simulate[..], &[&seed.to_string()]].concat());
        let fails = |seed| output(seed).status.code() == Some(1);
        assert!((1..=20).any(fails), "no violation: {}", text(&output(1)));
    }

    /// Starts it silently.
    pub fn start(&self, arguments: &[&str]) -> Child {
        let mut command = self.faultline(arguments);
        command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
    }

    /// Starts it and waits until the history of its run has a line with `text`.
    pub fn start_until(&self, arguments: &[&str], text: &str) -> Child {
        let mut command = self.faultline(arguments);
        let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        self.wait_until(&format!("the history says {text}"), || self.history().contains(text));
        child
    }

    /// The history of the latest run so far.
    pub fn history(&self) -> String {
        std::fs::read_to_string(self.path().join("runs/latest/history.jsonl")).unwrap_or_default()
    }

    /// A file of the latest run, as JSON.
    pub fn json(&self, name: &str) -> serde_json::Value {
        serde_json::from_str(&self.read(&format!("runs/latest/{name}"))).unwrap()
    }

    /// The value of the line of the history with which a fault ended.
    pub fn end_of(&self, fault: &str) -> serde_json::Value {
        let history = self.history();
        let mark = format!(r#""fault":"{fault}","stage":"end""#);
        let line = history.lines().find(|line| line.contains(&mark));
        let line = line.unwrap_or_else(|| panic!("{fault} has no end: {history}"));
        serde_json::from_str::<serde_json::Value>(line).unwrap()["value"].take()
    }

    /// The processes that were started in this directory and still are: every node names its
    /// directory on its command line.
    pub fn processes(&self) -> Vec<String> {
        let mark = self.path().display().to_string();
        let mut found = Vec::new();
        for entry in std::fs::read_dir("/proc").unwrap().flatten() {
            let Ok(line) = std::fs::read(entry.path().join("cmdline")) else { continue };
            let line = String::from_utf8_lossy(&line).replace('\0', " ");
            let node = std::fs::read_link(entry.path().join("cwd"))
                .is_ok_and(|cwd| cwd.starts_with(&mark));
            if node && line.contains(" node ") {
                found.push(format!("{}: {line}", entry.file_name().to_string_lossy()));
            }
        }
        found
    }

    /// The programs that the nodes of this directory run, as the kernel says.
    pub fn programs(&self) -> Vec<String> {
        let pids = self.processes();
        let pids = pids.iter().filter_map(|process| process.split(':').next());
        let exe = |pid: &str| std::fs::read_link(format!("/proc/{pid}/exe")).ok();
        pids.filter_map(exe).map(|exe| exe.display().to_string()).collect()
    }

    /// Nothing is left, or nothing will be in a moment: the kernel kills asynchronously.
    pub fn assert_no_processes(&self) {
        self.wait_until("no process is left", || self.processes().is_empty());
    }

    /// Waits for something that must happen; the limit only ends a test that hangs.
    pub fn wait_until(&self, what: &str, holds: impl Fn() -> bool) {
        let begin = Instant::now();
        while !holds() {
            assert!(
                begin.elapsed() < Duration::from_secs(60),
                "still not: {what}; {:?}",
                self.processes()
            );
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

impl Default for Place {
    fn default() -> Self {
        Self::new()
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.dir.disable_cleanup(true);
            eprintln!("the files of this test are kept in {}", self.path().display());
        }
    }
}

/// Runs `faultline` and expects this code and these words, no stack trace, and no process left
/// behind. Returns the output.
#[track_caller]
pub fn check(place: &Place, arguments: &[&str], code: i32, words: &[&str]) -> String {
    let output = place.output_expecting(arguments, |output| {
        output.status.code() == Some(code) && words.iter().all(|word| text(output).contains(word))
    });
    eprintln!("faultline {arguments:?}"); // Shown if the test fails.
    expect(place, &output, code, words)
}

/// The same for a command that has run.
#[track_caller]
pub fn expect(place: &Place, output: &Output, code: i32, words: &[&str]) -> String {
    let text = text(output);
    // The verdict comes last, because a CI server may keep only the end of its log.
    let [progress, report] = [&output.stderr, &output.stdout].map(|it| String::from_utf8_lossy(it));
    assert_eq!(output.status.code(), Some(code), "{progress}{report}");
    for word in words {
        assert!(text.contains(word), "no `{word}` in: {text}");
    }
    assert!(!text.contains("panicked") && !text.contains("stack backtrace"), "{text}");
    place.assert_no_processes();
    text
}

/// The absolute path of a file of the repository.
pub fn repository(path: &str) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).unwrap();
    root.join(path).display().to_string()
}

/// Joins all lines, because tables wrap long sentences.
pub fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Both outputs as text.
pub fn text(output: &Output) -> String {
    let parts = [&output.stdout, &output.stderr];
    parts.map(|bytes| String::from_utf8_lossy(bytes).into_owned()).concat()
}

/// Sends a signal to a process that the test started.
pub fn signal(child: &Child, signal: rustix::process::Signal) {
    let pid = rustix::process::Pid::from_raw(child.id() as i32).unwrap();
    rustix::process::kill_process(pid, signal).unwrap();
}

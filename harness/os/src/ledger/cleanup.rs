//! Cleans up after runs whose harness was killed.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_lossy};
use faultline_base::lock::Lock;
use faultline_base::run_directory::TRIALS;

use super::identity::{ProcessIdentity, RunMark, place};
use super::{FILE, Header, Line, Repair, Undo, append};

/// Files that every run writes before it makes any keys.
const RUN_FILES: [&str; 2] = ["run.json", "workload.yaml"];

/// The result of cleaning up a directory of runs.
#[derive(Debug, Default)]
pub struct CleanupReport {
    /// What was undone, a sentence each.
    pub undone: Vec<String>,
    /// Runs that are still going on, and were left alone.
    pub running: Vec<PathBuf>,
    /// What could not be undone or read, a sentence each.
    pub failed: Vec<String>,
    /// Commands that would end faults. Anybody may have written them, so none was run.
    pub repairs: Vec<OpenRepair>,
}

/// A command that is left to end a fault of a run.
#[derive(Debug)]
pub struct OpenRepair {
    /// The directory of the run.
    pub run: PathBuf,
    id: u64,
    pub repair: Repair,
}

impl OpenRepair {
    /// Runs the command. Says what was done, or why the fault may still be active.
    pub fn execute(&self) -> Result<String, String> {
        let Repair { fault, command } = &self.repair;
        let what = format!("{}: {fault}: `{command}`", self.run.display());
        let ran = command.run().map_err(|error| format!("{what}: {error}"))?;
        if !ran.succeeded() {
            return Err(format!("{what}: {ran}"));
        }
        let done = append_after_kill(&self.run, &Line::Done { id: self.id });
        done.map_err(|error| {
            format!("{what}: done, but cannot write the cleanup ledger: {error}")
        })?;
        Ok(format!("{what}: ended"))
    }
}

/// Returns the commands that are left to end faults of a run, the latest fault first.
///
/// # Errors
///
/// If the ledger cannot be read.
pub fn open_repairs(run: &Path) -> anyhow::Result<Vec<OpenRepair>> {
    Ok(Entries::read(run)?.map_or_else(Vec::new, |entries| entries.repairs(run)))
}

/// Whether a run has not closed its ledger, and began on another machine, in another container or
/// before a reboot. Nothing here shows whether its harness is alive.
pub fn is_open_elsewhere(run: &Path) -> bool {
    matches!(examine(run), Ok(State::OtherMachine(_)))
}

/// Ends the processes of a run that this harness has given up.
///
/// # Errors
///
/// If the ledger cannot be read.
pub fn end_processes(run: &Path) -> anyhow::Result<()> {
    if let Some(entries) = Entries::read(run)? {
        RunMark::new(entries.header.mark, run)?.end_processes();
    }
    Ok(())
}

/// Ends the processes and removes the keys that killed runs in a directory left behind. Idempotent.
///
/// # Errors
///
/// If the directory cannot be read. A problem with one run does not keep the others from being
/// cleaned up.
pub fn cleanup(runs: &Path) -> anyhow::Result<CleanupReport> {
    anyhow::ensure!(
        !runs.join(FILE).exists(),
        "{} is a single run directory: pass the directory that contains the runs",
        runs.display()
    );
    let mut report = CleanupReport::default();
    for run in directories(runs).with_context(|| format!("cannot read {}", runs.display()))? {
        for run in runs_of_gate(&run).into_iter().chain([run]) {
            if let Err(error) = report.clean_up(&run) {
                report.failed.push(format!("{error:#}"));
            }
        }
    }
    Ok(report)
}

/// Lists the directories in a directory. `latest` is only a link to one of them.
fn directories(parent: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(parent)?.flatten();
    let directories = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    Ok(directories.map(|entry| entry.path()).collect())
}

/// Lists the runs of a gate. Any other directory has none.
fn runs_of_gate(gate: &Path) -> Vec<PathBuf> {
    if !RUN_FILES.iter().all(|file| gate.join(file).exists()) {
        return Vec::new();
    }
    let trials = directories(&gate.join(TRIALS)).unwrap_or_default();
    trials.iter().flat_map(|trial| directories(trial).unwrap_or_default()).collect()
}

impl CleanupReport {
    /// Cleans up after one run, unless its harness is alive.
    fn clean_up(&mut self, run: &Path) -> anyhow::Result<()> {
        let unreadable = || format!("cannot read {}", run.display());
        let has_ledger = run.join(FILE).try_exists().with_context(unreadable)?;
        let has_keys = run.join("certs").is_dir() && RUN_FILES.iter().all(|f| run.join(f).exists());
        if !has_ledger && !has_keys {
            return Ok(());
        }
        // A harness holds the lock of its run directory for as long as it lives. Holding it here
        // keeps a second cleanup out.
        let Some(_lock) = Lock::take(File::open(run).with_context(unreadable)?) else {
            self.running.push(run.to_path_buf());
            return Ok(());
        };
        if has_ledger {
            match examine(run)? {
                State::Closed => {}
                // Its processes ended with their machine, but its faults may last.
                State::OtherMachine(repairs) => {
                    self.repairs.extend(repairs);
                    return Ok(());
                }
                State::Running => {
                    self.running.push(run.to_path_buf());
                    return Ok(());
                }
                State::Abandoned(abandoned) => abandoned.undo(self),
            }
        }
        // The socket for requests, which most runs lack.
        let _ = std::fs::remove_dir_all(run.join("live"));
        if has_keys {
            let keys = run.join("certs");
            std::fs::remove_dir_all(&keys)
                .with_context(|| format!("cannot remove {}", keys.display()))?;
            self.undone.push(format!("{}: the keys of the run: removed", run.display()));
        }
        Ok(())
    }
}

/// The state of a ledger.
enum State {
    /// Everything was undone.
    Closed,
    /// The ledger is of another machine, whose processes cannot be seen from here, or from before
    /// this one was started.
    OtherMachine(Vec<OpenRepair>),
    /// The harness is alive.
    Running,
    /// The harness was killed before it had undone everything.
    Abandoned(AbandonedRun),
}

/// A run whose harness was killed.
struct AbandonedRun {
    directory: PathBuf,
    mark: RunMark,
    /// What the ledger knows of processes that it never saw end.
    open: BTreeMap<u64, Undo>,
    repairs: Vec<OpenRepair>,
}

/// The lines of a ledger.
struct Entries {
    header: Header,
    /// What was never crossed out.
    open: BTreeMap<u64, Undo>,
    is_closed: bool,
}

impl Entries {
    /// Reads the ledger of a run. Returns None if it was not even begun.
    fn read(run: &Path) -> anyhow::Result<Option<Self>> {
        let file = run.join(FILE);
        let text = read_lossy(&file, RECORDED_MIB_MAX)
            .with_context(|| format!("cannot read {}", file.display()))?;
        // Ignore an incomplete last line. The harness was killed while writing it, so it never did
        // what the line announces.
        let complete = text.rsplit_once('\n').map_or("", |(complete, _)| complete);
        let mut lines = complete.lines().enumerate().map(|(number, line)| {
            serde_json::from_str::<Line>(line)
                .with_context(|| format!("{}: line {}", file.display(), number + 1))
        });
        let Some(Line::Head(header)) = lines.next().transpose()? else { return Ok(None) };
        let mut entries = Self { header, open: BTreeMap::new(), is_closed: false };
        for line in lines {
            match line? {
                Line::Undo { id, by } => drop(entries.open.insert(id, by)),
                Line::Done { id } => drop(entries.open.remove(&id)),
                Line::Closed {} | Line::Head(_) => entries.is_closed = true,
            }
        }
        Ok(Some(entries))
    }

    /// Returns the commands that are left, the latest first.
    fn repairs(&self, run: &Path) -> Vec<OpenRepair> {
        let repair = |(id, undo): (&u64, &Undo)| match undo {
            Undo::Run(repair) => {
                Some(OpenRepair { run: run.into(), id: *id, repair: repair.clone() })
            }
            Undo::End(_) | Undo::Continue(_) => None,
        };
        self.open.iter().rev().filter_map(repair).collect()
    }
}

/// Reads the ledger of a run, and determines whether the run needs a cleanup.
fn examine(run: &Path) -> anyhow::Result<State> {
    let Some(entries) = Entries::read(run)? else { return Ok(State::Closed) };
    if entries.is_closed {
        return Ok(State::Closed);
    }
    if entries.header.place != place()? {
        return Ok(State::OtherMachine(entries.repairs(run)));
    }
    // For file systems without locks.
    if entries.header.harness.is_alive() {
        return Ok(State::Running);
    }
    let repairs = entries.repairs(run);
    let mark = RunMark::new(entries.header.mark, run)?;
    Ok(State::Abandoned(AbandonedRun { directory: run.into(), mark, open: entries.open, repairs }))
}

impl AbandonedRun {
    /// Ends every process that carries the mark of the run. No process is killed for its pid in the
    /// ledger, which only indicates which of them were nodes.
    fn undo(self, report: &mut CleanupReport) {
        let mut all_ended = self.repairs.is_empty();
        for (process, ended) in self.mark.end_processes() {
            let what = format!(
                "{}: {}, pid {}",
                self.directory.display(),
                self.describe(&process),
                process.pid
            );
            all_ended &= ended.is_ok();
            match ended {
                Ok(()) => report.undone.push(format!("{what}: ended")),
                Err(error) => report.failed.push(format!("{what}: cannot be killed: {error}")),
            }
        }
        if all_ended && let Err(error) = append_after_kill(&self.directory, &Line::Closed {}) {
            report.failed.push(format!("{}: {error}", self.directory.join(FILE).display()));
        }
        report.repairs.extend(self.repairs);
    }

    fn describe(&self, process: &ProcessIdentity) -> &'static str {
        let is_it =
            |known: &ProcessIdentity| (known.pid, known.started) == (process.pid, process.started);
        let was_stopped = |undo: &Undo| matches!(undo, Undo::Continue(known) if is_it(known));
        if self.open.values().any(was_stopped) {
            "stopped node"
        } else if self.open.values().filter_map(Undo::process).any(is_it) {
            "node"
        } else {
            "process started by a node"
        }
    }
}

/// Appends a line to the ledger of a killed harness. A torn last line is truncated first.
fn append_after_kill(run: &Path, line: &Line) -> io::Result<()> {
    let path = run.join(FILE);
    let text = std::fs::read(&path)?;
    let complete = text.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    let mut file = File::options().append(true).open(&path)?;
    file.set_len(complete as u64)?;
    append(&mut file, line)
}

#[cfg(test)]
mod tests {
    use std::process::{Child, Command};

    use rustix::process::{Pid, Signal, kill_process};

    use super::super::Ledger;
    use super::*;

    /// A directory of runs with one whose harness is gone.
    struct Runs {
        dir: tempfile::TempDir,
    }

    impl Runs {
        /// `act` does what the harness did before it was killed.
        fn abandoned(act: impl FnOnce(&Ledger)) -> Self {
            let dir = tempfile::tempdir().unwrap();
            let run = dir.path().join("w-1");
            std::fs::create_dir(&run).unwrap();
            act(&Ledger::create(&run).unwrap());
            let runs = Self { dir };
            // The pid of the harness belongs to another process now.
            let own_pid = format!("\"pid\":{},\"started\":", std::process::id());
            let text = runs.text();
            assert!(text.contains(&own_pid), "{text}");
            let text = text.replacen(&own_pid, "\"pid\":1,\"started\":9", 1);
            std::fs::write(runs.ledger(), text).unwrap();
            runs
        }

        fn run(&self) -> PathBuf {
            self.dir.path().join("w-1")
        }

        fn ledger(&self) -> PathBuf {
            self.run().join(FILE)
        }

        fn text(&self) -> String {
            std::fs::read_to_string(self.ledger()).unwrap()
        }

        fn cleanup(&self) -> CleanupReport {
            cleanup(self.dir.path()).unwrap()
        }
    }

    /// A process that runs until the end of the test, unless it is killed sooner.
    struct Sleeper(Child);

    impl Sleeper {
        /// Starts it as a process of a run.
        fn of(ledger: &Ledger) -> Self {
            let mut command = Command::new("sleep");
            let child = command.arg("600").envs(ledger.mark().environment()).spawn().unwrap();
            // It begins without an environment: the kernel fills it in after `spawn` has returned.
            while !ledger.mark().is_carried_by(child.id()) {
                std::thread::yield_now();
            }
            Self(child)
        }

        /// Starts it as a process that belongs to no run.
        fn unrelated() -> Self {
            Self(Command::new("sleep").arg("600").spawn().unwrap())
        }

        fn pid(&self) -> u32 {
            self.0.id()
        }

        fn has_ended(&mut self) -> bool {
            self.0.try_wait().unwrap().is_some()
        }
    }

    impl Drop for Sleeper {
        fn drop(&mut self) {
            let _ = self.0.kill();
            let _ = self.0.wait();
        }
    }

    #[test]
    fn processes_of_a_killed_harness_are_ended_once_even_if_stopped() {
        let mut sleepers = Vec::new();
        let runs = Runs::abandoned(|ledger| {
            for _ in 0..2 {
                let sleeper = Sleeper::of(ledger);
                ledger.started(sleeper.pid()).unwrap();
                sleepers.push(sleeper);
            }
            ledger.stopping(sleepers[1].pid()).unwrap();
            kill_process(Pid::from_child(&sleepers[1].0), Signal::STOP).unwrap();
            // In no ledger, as a child of a node would be.
            sleepers.push(Sleeper::of(ledger));
        });
        let report = runs.cleanup();
        assert!(report.failed.is_empty(), "{report:?}");
        let undone = report.undone.join("\n");
        for (sleeper, words) in
            sleepers.iter_mut().zip([": node", "stopped node", "started by a node"])
        {
            assert!(undone.contains(&format!("{words}, pid {}: ended", sleeper.pid())), "{undone}");
            assert!(sleeper.has_ended());
        }
        assert_eq!(runs.cleanup().undone.len(), 0, "once is enough: {}", runs.text());
    }

    #[test]
    fn a_forged_ledger_ends_no_process_without_the_mark() {
        let mut victim = Sleeper::unrelated();
        // Right pid, start time and program.
        let runs = Runs::abandoned(|ledger| {
            ledger.started(victim.pid()).unwrap();
            ledger.stopping(victim.pid()).unwrap();
        });
        let report = runs.cleanup();
        assert!(report.undone.is_empty() && report.failed.is_empty(), "{report:?}");
        assert!(!victim.has_ended());
    }

    #[test]
    fn a_copied_ledger_ends_no_process_of_the_original_run() {
        let mut victim = None;
        let original = Runs::abandoned(|ledger| {
            let sleeper = Sleeper::of(ledger);
            ledger.started(sleeper.pid()).unwrap();
            victim = Some(sleeper);
        });
        let copy = Runs::abandoned(|_| {});
        std::fs::copy(original.ledger(), copy.ledger()).unwrap();
        let report = copy.cleanup();
        assert!(report.undone.is_empty() && report.failed.is_empty(), "{report:?}");
        assert!(!victim.as_mut().unwrap().has_ended());
        assert_eq!(original.cleanup().undone.len(), 1);
        assert!(victim.unwrap().has_ended());
    }

    #[test]
    fn a_run_whose_directory_is_locked_is_left_alone() {
        let mut node = None;
        let runs = Runs::abandoned(|ledger| node = Some(Sleeper::of(ledger)));
        let lock = Lock::take(File::open(runs.run()).unwrap()).unwrap();
        let report = runs.cleanup();
        assert_eq!((report.running, report.undone.len()), (vec![runs.run()], 0));
        assert!(!node.as_mut().unwrap().has_ended());
        drop(lock);
        let report = runs.cleanup();
        assert_eq!(report.undone.len(), 1, "{report:?}");
    }

    #[test]
    fn a_run_whose_harness_is_alive_is_left_alone_even_without_locks() {
        let dir = tempfile::tempdir().unwrap();
        let run = dir.path().join("w-1");
        std::fs::create_dir(&run).unwrap();
        let mut node = Sleeper::of(&Ledger::create(&run).unwrap());
        let report = cleanup(dir.path()).unwrap();
        assert_eq!((report.running, report.undone.len()), (vec![run], 0));
        assert!(!node.has_ended());
    }

    #[test]
    fn keys_of_a_killed_run_are_removed_and_other_certificates_are_not() {
        let runs = Runs::abandoned(|_| {});
        let keys = runs.run().join("certs");
        std::fs::create_dir(&keys).unwrap();
        std::fs::write(keys.join("n1.key"), "secret").unwrap();
        assert!(runs.cleanup().undone.is_empty(), "this is no directory of a run");
        RUN_FILES.iter().for_each(|name| std::fs::write(runs.run().join(name), "").unwrap());
        let report = runs.cleanup();
        assert!(report.undone[0].ends_with("the keys of the run: removed"), "{report:?}");
        assert!(!keys.exists() && runs.cleanup().undone.is_empty());
    }

    #[test]
    fn a_torn_last_line_is_ignored_and_a_torn_middle_is_reported() {
        let mut sleeper = None;
        let runs = Runs::abandoned(|ledger| sleeper = Some(Sleeper::of(ledger)));
        std::fs::write(runs.ledger(), runs.text() + "{\"undo\":{\"id\":2,\"b").unwrap();
        let report = runs.cleanup();
        assert_eq!((report.undone.len(), report.failed.len()), (1, 0), "{report:?}");
        assert!(sleeper.unwrap().has_ended());
        assert!(runs.cleanup().failed.is_empty());

        let runs = Runs::abandoned(|_| {});
        std::fs::write(runs.ledger(), runs.text() + "{\"undo\"\n{\"closed\":{}}\n").unwrap();
        let failed = runs.cleanup().failed;
        assert!(failed[0].contains("ledger.jsonl: line 2"), "{failed:?}");
    }
}

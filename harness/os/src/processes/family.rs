//! All processes of a node, however they were started.
//!
//! Each program of the node runs below a subreaper (`keeper.rs`), so no daemon can leave its tree.
//! Daemons that a hook started in the node are recognized by the node's IPC namespace.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use faultline_base::proc;
use procfs::process::Stat;
use rustix::process::{Pid, Signal, getpgid, kill_process_group};

use super::tree::{children, raw, signal_each, trees};

/// How often to look for processes that were forked while the others were stopped.
const STOP_ROUNDS_MAX: usize = 100;
/// The kernel keeps this much of the name of a process.
const NAME_BYTES_MAX: usize = 15;

/// The families whose main process runs, by its pid.
static FAMILIES: Mutex<BTreeMap<u32, Family>> = Mutex::new(BTreeMap::new());

/// The processes of one start of a node.
#[derive(Clone, Debug, Default)]
pub struct Family(Arc<Mutex<Members>>);

#[derive(Debug, Default)]
struct Members {
    /// The subreapers. They are not reaped while they are here, so their pids are not reused.
    keepers: BTreeSet<u32>,
    /// The process that adopts the daemons of hooks, and the IPC namespace of the node.
    hooks: Option<(u32, u64)>,
    /// The daemons of hooks. They are remembered, because an exiting process leaves its namespaces
    /// before it releases its locks.
    daemons: BTreeSet<u32>,
    /// The signal with which the processes are being ended.
    ending: Option<Signal>,
    /// The process groups that have received that signal.
    signalled: Vec<Pid>,
    is_paused: bool,
    /// The processes that are paused by themselves. They stay so when the others resume.
    paused_alone: BTreeSet<u32>,
    /// How many programs are about to be added.
    joining: usize,
}

impl Family {
    /// Creates an empty family, but for the children of a process that are in an IPC namespace.
    pub(crate) fn new(hooks: Option<(u32, u64)>) -> Self {
        Self(Arc::new(Mutex::new(Members { hooks, ..Members::default() })))
    }

    /// Returns the family of a main process.
    pub(super) fn of(main: u32) -> Option<Self> {
        lock(&FAMILIES).get(&main).cloned()
    }

    /// Adds all that is below a subreaper. `program` is its child, and the first one is the main
    /// process.
    pub fn add(&self, keeper: u32, program: u32) {
        let mut members = lock(&self.0);
        if members.keepers.is_empty() && members.ending.is_none() {
            lock(&FAMILIES).insert(program, self.clone());
        }
        members.keepers.insert(keeper);
        if members.is_paused {
            members.pause();
        }
        members.repeat_signal();
    }

    /// Whether the processes are neither paused nor being ended.
    pub fn is_running(&self) -> bool {
        let members = lock(&self.0);
        !members.is_paused && members.ending.is_none()
    }

    /// Calls a function that adds a program, unless the processes are being ended. They do not
    /// count as gone meanwhile, so the program cannot slip past a kill.
    pub fn join<T>(&self, add: impl FnOnce() -> T) -> Option<T> {
        let mut members = lock(&self.0);
        if members.ending.is_some() {
            return None;
        }
        members.joining += 1;
        drop(members); // `add` takes the lock again.

        let added = add();
        lock(&self.0).joining -= 1;
        Some(added)
    }

    /// Notes that a pid may be reused from now on.
    pub(crate) fn forget(&self, pid: u32) {
        lock(&self.0).keepers.remove(&pid);
        lock(&FAMILIES).retain(|main, family| *main != pid || !Arc::ptr_eq(&family.0, &self.0));
    }

    /// Returns the processes, parents before their children.
    pub fn pids(&self) -> Vec<u32> {
        lock(&self.0).pids()
    }

    /// Returns the live processes that have a name in `ps -e`, oldest first.
    pub fn named(&self, name: &str) -> Vec<u32> {
        let name = String::from_utf8_lossy(&name.as_bytes()[..name.len().min(NAME_BYTES_MAX)]);
        let mut named = Vec::from_iter(self.live().filter(|stat| stat.comm == name));
        // The sort is stable, so a parent precedes a child that started in the same tick.
        named.sort_by_key(|stat| stat.starttime);
        named.iter().map(|stat| stat.pid.cast_unsigned()).collect()
    }

    /// Returns the names of the live processes, as `ps -e` shows them.
    pub fn names(&self) -> BTreeSet<String> {
        self.live().map(|stat| stat.comm).collect()
    }

    fn live(&self) -> impl Iterator<Item = Stat> {
        self.pids().into_iter().flat_map(proc::stat).filter(|stat| stat.state != 'Z')
    }

    /// Returns a program that was [added](Self::add), and then all that it has started.
    pub fn pids_of(&self, program: u32) -> Vec<u32> {
        let keepers = lock(&self.0).keepers.clone();
        let roots = keepers.into_iter().map(children).find(|roots| roots.contains(&program));
        trees(roots.unwrap_or_default())
    }

    /// Whether all processes are gone, with their threads, files and locks.
    pub fn is_gone(&self) -> bool {
        let mut members = lock(&self.0);
        let is_gone =
            members.joining == 0 && members.keepers.is_empty() && members.roots().is_empty();
        // What hooks start from now on belongs to the next start of the node.
        if is_gone {
            members.hooks = None;
        }
        is_gone
    }

    /// Stops all processes (SIGSTOP).
    pub fn pause(&self) {
        let mut members = lock(&self.0);
        members.is_paused = true;
        members.pause();
    }

    /// Resumes all processes, children first: no parent finds its child stopped.
    pub fn resume(&self) {
        let mut members = lock(&self.0);
        members.is_paused = false;
        members.resume();
    }

    /// Stops some of the processes, until [`Self::resume_only`] or the end of all.
    pub fn pause_only(&self, pids: &[u32]) {
        let mut members = lock(&self.0);
        members.paused_alone.extend(pids);
        members.signal_only(pids, Signal::STOP);
    }

    /// Undoes [`Self::pause_only`]. While all processes are paused, these wait for the others.
    pub fn resume_only(&self, pids: &[u32]) {
        let mut members = lock(&self.0);
        members.paused_alone.retain(|pid| !pids.contains(pid));
        if !members.is_paused {
            members.signal_only(pids, Signal::CONT);
        }
    }

    /// Kills some of the processes.
    pub fn kill_only(&self, pids: &[u32]) {
        lock(&self.0).signal_only(pids, Signal::KILL);
    }

    /// Begins to end the processes. SIGKILL goes to all. Another signal is a request, and goes to
    /// the process groups of those that have no parent in the node. A server such as PostgreSQL
    /// gives its workers other groups, and ends them in an order of its own.
    pub fn end_by(&self, signal: Signal) {
        let mut members = lock(&self.0);
        if members.ending != Some(Signal::KILL) {
            members.ending = Some(signal);
            members.signalled.clear();
        }
        members.repeat_signal();
    }

    /// Returns the signal with which the processes are being ended.
    pub fn ending(&self) -> Option<Signal> {
        lock(&self.0).ending
    }

    /// Sends the ending signal to processes that are new, or have lost their parent.
    pub fn repeat_signal(&self) {
        lock(&self.0).repeat_signal();
    }

    /// Sends the ending signal to all groups that have not had it. Returns whether there were any.
    pub fn signal_the_rest(&self) -> bool {
        let mut members = lock(&self.0);
        let pids = members.pids();
        members.signal_groups(pids)
    }
}

impl Members {
    /// Updates the list of daemons, and returns the processes that have no parent in the node.
    fn roots(&mut self) -> Vec<u32> {
        if let Some((adopter, namespace)) = self.hooks {
            let is_inside = |pid: &u32| {
                let found = std::fs::metadata(format!("/proc/{pid}/ns/ipc"));
                self.daemons.contains(pid) || found.is_ok_and(|found| found.ino() == namespace)
            };
            self.daemons = children(adopter).into_iter().filter(is_inside).collect();
        }
        let kept = self.keepers.iter().flat_map(|keeper| children(*keeper));
        kept.chain(self.daemons.iter().copied()).collect()
    }

    fn pids(&mut self) -> Vec<u32> {
        trees(self.roots())
    }

    /// Signals those of some processes that still belong to the node, because pids are reused.
    fn signal_only(&mut self, pids: &[u32], signal: Signal) {
        signal_each(self.pids().into_iter().filter(|pid| pids.contains(pid)), signal);
    }

    fn resume(&mut self) {
        let mut pids = self.pids();
        // A stopped process would not hear the request to end.
        if self.ending.is_none() {
            pids.retain(|pid| !self.paused_alone.contains(pid));
        }
        signal_each(pids.into_iter().rev(), Signal::CONT);
    }

    /// Stops all processes, and repeats that for any that were forked in the meantime.
    fn pause(&mut self) {
        let mut stopped = BTreeSet::new();
        for _ in 0..STOP_ROUNDS_MAX {
            let new: Vec<_> = self.pids().into_iter().filter(|pid| stopped.insert(*pid)).collect();
            if new.is_empty() {
                return;
            }
            signal_each(new, Signal::STOP);
        }
    }

    fn repeat_signal(&mut self) {
        if self.ending == Some(Signal::KILL) {
            // No process may react to the death of another.
            if self.pids().len() > 1 {
                self.pause();
            }
            signal_each(self.pids(), Signal::KILL);
        } else {
            let roots = self.roots();
            self.signal_groups(roots);
        }
    }

    /// Signals each group once: to many servers a second signal means to give up the shutdown.
    fn signal_groups(&mut self, pids: Vec<u32>) -> bool {
        let Some(signal) = self.ending else { return false };
        let before = self.signalled.len();
        for group in pids.into_iter().filter_map(|pid| getpgid(Some(raw(pid)?)).ok()) {
            if !self.signalled.contains(&group) {
                self.signalled.push(group);
                let _ = kill_process_group(group, signal);
            }
        }
        self.signalled.len() > before
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

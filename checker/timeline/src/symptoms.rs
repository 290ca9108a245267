//! The exits of processes, and the forbidden lines that they print.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{Event, History, Stage};
use checker_base::nemesis::Effect::DisturbsCalls;
use checker_base::nemesis::{EndCause, FaultKind, FaultLine, NodeLine, Note, reports_memory_error};
use serde_json::Value;

/// Marks of a timeout, in lower case.
const TIMEOUTS: [&str; 5] = ["timeout", "time-out", "timed out", "deadline exceeded", " stall"];

/// A node and an incarnation of it.
pub type Process<'a> = (&'a str, u64);

/// The exit of a process, or a line that it printed.
#[derive(Clone, Copy, Debug)]
pub struct Symptom<'a> {
    /// The node, or its sidecar, which is called `n1 (name)`.
    pub node: &'a str,
    pub time: u64,
    incarnation: u64,
    /// The `status` and the `log` of a process that ended, or the `line` that it printed.
    pub evidence: NodeLine<&'a Value>,
}

impl<'a> Symptom<'a> {
    pub fn of(event: &'a Event) -> Self {
        Self {
            node: event.node.as_deref().unwrap_or("a node"),
            time: event.time,
            incarnation: NodeLine::of(event).incarnation().unwrap_or_default(),
            evidence: NodeLine::of(event),
        }
    }

    /// Returns the process that showed the symptom. A sidecar counts as its node.
    pub fn process(&self) -> Process<'a> {
        (self.node.split(" (").next().unwrap_or_default(), self.incarnation)
    }

    /// Whether the process ended by a memory error.
    pub fn died_of_memory_error(&self) -> bool {
        self.evidence.end_cause() == Some(EndCause::MemoryError)
    }

    /// Whether it is a memory error, or a line about one. A line that matched a pattern has no
    /// recorded cause.
    pub fn shows_memory_error(&self) -> bool {
        let mut lines = self.lines().chain(self.crash_lines());
        let is_unread = self.evidence.end_cause().is_none();
        self.died_of_memory_error() || is_unread && lines.any(reports_memory_error)
    }

    /// Whether the restart policy of the node allows this exit.
    pub fn is_supervised(&self) -> bool {
        self.evidence.supervised() == Some(true)
    }

    /// Whether the last line of the process was about a timeout, and no signal ended it.
    pub fn is_timeout(&self) -> bool {
        let was_signalled = self.evidence.end().is_some_and(|end| !end.is_exit());
        let last_line = self.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
        let last_line = last_line.to_lowercase();
        let mentions_timeout = TIMEOUTS.iter().any(|mark| last_line.contains(mark));
        mentions_timeout && !was_signalled && !last_line.contains("assert")
    }

    /// Returns the log from its crash message on, if the harness has recognized one.
    pub fn crash_lines(&self) -> impl Iterator<Item = &'a str> {
        self.evidence.crash().into_iter().flat_map(|crash| crash.log())
    }

    /// What the process printed last.
    fn lines(&self) -> impl DoubleEndedIterator<Item = &'a str> {
        self.evidence.log().chain(self.evidence.line())
    }
}

/// A node that did not start at the end of a fault.
pub struct FailedStart<'a> {
    /// The entry for the node in the last line of the fault.
    pub line: NodeLine<&'a Value>,
    pub symptom: Symptom<'a>,
}

/// The processes that were started again.
#[derive(Default)]
pub struct Processes<'a> {
    /// The incarnation of each process, by node and pid. The kernel may reuse a pid.
    incarnations: BTreeMap<(&'a str, u64), u64>,
    /// The start time of each process.
    starts: BTreeMap<Process<'a>, u64>,
    /// The processes that an upgrade or a rollback started.
    upgraded: BTreeSet<Process<'a>>,
}

impl<'a> Processes<'a> {
    pub fn of(history: &'a History) -> Self {
        let mut processes = Self::default();
        for event in history.nemesis() {
            for line in FaultLine::of(event).nodes() {
                let rounds = std::iter::once(line).chain(line.rounds());
                let started =
                    |it: NodeLine<&Value>| Some((line.node()?, it.new_pid()?, it.incarnation()?));
                for (node, pid, incarnation) in rounds.filter_map(started) {
                    processes.incarnations.insert((node, pid), incarnation);
                    processes.starts.insert((node, incarnation), event.time);
                }
                if event.f == FaultKind::Upgrade.start()
                    && let Some(node) = line.node()
                {
                    processes
                        .upgraded
                        .insert((node, processes.incarnation(line).saturating_add(1)));
                }
            }
        }
        processes
    }

    /// Returns when a process was started, unless it is the first of its node or failed to start.
    pub fn start(&self, process: Process<'a>) -> Option<u64> {
        self.starts.get(&process).copied()
    }

    /// Whether an upgrade or a rollback started a process, on the data of another version.
    pub fn is_of_upgrade(&self, process: Process<'a>) -> bool {
        self.upgraded.contains(&process)
    }

    /// Returns the incarnation of the process that a fault hit.
    pub fn incarnation(&self, line: NodeLine<&Value>) -> u64 {
        // A fault that restarts a node names its processes in the order of their ends.
        let last = line.rounds().next_back().unwrap_or(line);
        let process = line.node().zip(last.pid());
        // Only restarts are recorded, so an unknown process is the first of its node.
        process.and_then(|process| self.incarnations.get(&process)).copied().unwrap_or(1)
    }

    /// Lists every exit that the harness did not cause itself.
    pub fn all_exits(&self, history: &'a History) -> impl Iterator<Item = Symptom<'a>> {
        let noted = Note::NodeDied.lines(history).chain(Note::NodeExited.lines(history));
        let failed_starts = self.failed_starts(history).map(|start| start.symptom);
        let exits_at_start = failed_starts.filter(|start| start.evidence.status().is_some());
        noted.map(Symptom::of).chain(self.gave_up(history)).chain(exits_at_start)
    }

    /// Lists the processes that exited while a fault disturbed their files. The last line of the
    /// fault records them.
    pub fn gave_up(&self, history: &'a History) -> impl Iterator<Item = Symptom<'a>> {
        let lines = final_entries(history).filter(|(end, _)| DisturbsCalls.stops_with(&end.f));
        lines.filter(|(_, line)| line.status().is_some()).filter_map(|(end, line)| {
            let incarnation = self.incarnation(line);
            Some(Symptom { node: line.node()?, time: end.time, incarnation, evidence: line })
        })
    }

    /// Lists the nodes that did not start, or refused damaged data, at the end of a fault.
    pub fn failed_starts(&self, history: &'a History) -> impl Iterator<Item = FailedStart<'a>> {
        final_entries(history).filter_map(|(end, line)| {
            let evidence = line.did_not_start().or_else(|| line.refused_damaged_data())?;
            let incarnation = self.incarnation(line).saturating_add(1);
            let symptom = Symptom { node: line.node()?, time: end.time, incarnation, evidence };
            Some(FailedStart { line, symptom })
        })
    }
}

/// Lists the last line of each fault, once with each of its nodes.
fn final_entries(history: &History) -> impl Iterator<Item = (&Event, NodeLine<&Value>)> {
    let ends = history.nemesis().iter().filter(|event| event.stage == Some(Stage::End));
    ends.flat_map(|end| FaultLine::of(end).nodes().map(move |line| (end, line)))
}

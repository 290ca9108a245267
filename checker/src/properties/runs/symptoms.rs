//! The exits of processes, and the forbidden lines that they print.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::history::{Event, History, Stage};
use crate::nemesis::Effect::DisturbsCalls;
use crate::nemesis::{FaultLine, NodeLine, Note};

/// SIGFPE and SIGSEGV. SIGBUS is how Linux reports a disk error in a mapped file.
const FATAL_SIGNALS: [u32; 2] = [8, 11];
/// A shell reports the signal that ended its child as an exit status of this much more.
const SHELL_OFFSET: u32 = 128;
/// Marks of errors in the use of memory or threads, in lower case.
const MEMORY_ERRORS: [&str; 10] = [
    // Go and the JVM catch the signal, and print its name.
    "sigsegv",
    "data race",
    "concurrent map",
    "sanitizer",
    "double free",
    "stack smashing",
    "buffer overflow",
    "use-after-free",
    "corrupted size vs. prev_size",
    "malloc(): ",
];
/// Marks of a time-out, in lower case.
const TIME_OUTS: [&str; 5] = ["timeout", "time-out", "timed out", "deadline exceeded", " stall"];

/// A node and an incarnation of it.
pub(super) type Process<'a> = (&'a str, u64);

/// The exit of a process, or a line that it printed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Symptom<'a> {
    /// The node, or its sidecar, which is called `n1 (name)`.
    pub(super) node: &'a str,
    pub(super) time: u64,
    incarnation: u64,
    /// The `status` and the `log` of a process that ended, or the `line` that it printed.
    pub(super) evidence: NodeLine<&'a Value>,
}

impl<'a> Symptom<'a> {
    pub(super) fn of(event: &'a Event) -> Self {
        Self {
            node: event.node.as_deref().unwrap_or("a node"),
            time: event.time,
            incarnation: NodeLine::of(event).incarnation().unwrap_or_default(),
            evidence: NodeLine::of(event),
        }
    }

    pub(super) fn process(&self) -> Process<'a> {
        (self.node.split(" (").next().unwrap_or_default(), self.incarnation)
    }

    /// Whether no program does this on purpose: a segmentation fault, or a sanitizer's report.
    pub(super) fn is_never_deliberate(&self) -> bool {
        self.has_fatal_signal()
            || self.lines().any(|line| MEMORY_ERRORS.iter().any(|mark| line.contains(mark)))
    }

    pub(super) fn has_fatal_signal(&self) -> bool {
        let status = self.evidence.status().unwrap_or_default();
        let is_killed_by = |signal: &u32| {
            status == format!("signal {signal}")
                || status == format!("exit status: {}", SHELL_OFFSET + signal)
        };
        FATAL_SIGNALS.iter().any(is_killed_by)
    }

    /// Whether the last line of the process was about a timeout, and no signal ended it.
    pub(super) fn is_timeout(&self) -> bool {
        let status = self.evidence.status();
        let last = self.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
        status.is_none_or(|status| status.starts_with("exit status"))
            && !last.contains("assert")
            && TIME_OUTS.iter().any(|mark| last.contains(mark))
    }

    /// What the process printed.
    fn lines(&self) -> impl DoubleEndedIterator<Item = String> {
        self.evidence.log().chain(self.evidence.line()).map(str::to_lowercase)
    }
}

/// A node that did not start at the end of a fault.
pub(super) struct FailedStart<'a> {
    /// The last line of the fault, and its entry for the node.
    pub(super) end: &'a Event,
    pub(super) line: NodeLine<&'a Value>,
    pub(super) symptom: Symptom<'a>,
}

/// The incarnation of each restarted process, by its node and its pid, which the kernel may reuse.
pub(crate) struct Processes<'a>(BTreeMap<(&'a str, u64), u64>);

impl<'a> Processes<'a> {
    pub(crate) fn of(history: &'a History) -> Self {
        let restarted = history.nemesis().iter().flat_map(|event| FaultLine::of(event).nodes());
        let rounds = restarted.flat_map(|node| {
            std::iter::once(node).chain(node.rounds()).map(move |round| (node, round))
        });
        let numbered = rounds.filter_map(|(node, round)| {
            Some(((node.node()?, round.new_pid()?), round.incarnation()?))
        });
        Self(numbered.collect())
    }

    /// Returns the incarnation of the process that a fault hit.
    pub(crate) fn incarnation(&self, line: NodeLine<&Value>) -> u64 {
        // A fault that restarts a node names its processes in the order of their ends.
        let last = line.rounds().next_back().unwrap_or(line);
        line.node().zip(last.pid()).and_then(|process| self.0.get(&process)).copied().unwrap_or(1)
    }

    /// Lists every exit that the harness did not cause itself.
    pub(super) fn all_exits(&self, history: &'a History) -> impl Iterator<Item = Symptom<'a>> {
        let noted = Note::NodeDied.lines(history).chain(Note::NodeExited.lines(history));
        let starts = self.failed_starts(history).map(|start| start.symptom);
        let starts = starts.filter(|start| start.evidence.status().is_some());
        noted.map(Symptom::of).chain(self.gave_up(history)).chain(starts)
    }

    /// Lists the processes that exited while a fault disturbed their files. The last line of the
    /// fault records them.
    pub(super) fn gave_up(&self, history: &'a History) -> impl Iterator<Item = Symptom<'a>> {
        let lines = final_entries(history).filter(|(end, _)| DisturbsCalls.stops_with(&end.f));
        lines.filter(|(_, line)| line.status().is_some()).filter_map(|(end, line)| {
            let incarnation = self.incarnation(line);
            Some(Symptom { node: line.node()?, time: end.time, incarnation, evidence: line })
        })
    }

    pub(super) fn failed_starts(
        &self,
        history: &'a History,
    ) -> impl Iterator<Item = FailedStart<'a>> {
        final_entries(history).filter_map(|(end, line)| {
            let evidence = line.did_not_start().or_else(|| line.refused_damaged_data())?;
            let incarnation = self.incarnation(line).saturating_add(1);
            let symptom = Symptom { node: line.node()?, time: end.time, incarnation, evidence };
            Some(FailedStart { end, line, symptom })
        })
    }
}

/// Lists the last line of each fault, once with each of its nodes.
fn final_entries(history: &History) -> impl Iterator<Item = (&Event, NodeLine<&Value>)> {
    let ends = history.nemesis().iter().filter(|event| event.stage == Some(Stage::End));
    ends.flat_map(|end| FaultLine::of(end).nodes().map(move |line| (end, line)))
}

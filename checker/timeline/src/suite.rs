//! The lines that a run of commands adds to its history (`checker/base/src/nemesis/README.md`).

use std::collections::BTreeSet;

use checker_base::history::History;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// What a suite consists of, and what it must show.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Outline {
    /// The template that the seed chose.
    pub template: Option<String>,
    /// Whether its only driver runs once.
    pub is_singleton: bool,
    /// Whether it is one `test` that requests its own faults. Its exit code alone decides.
    pub is_test: bool,
    /// Whether that test runs outside the harness, between `faultline up` and `down`.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_detached: bool,
    /// Whether it has a driver, and not only `anytime_` commands.
    pub has_drivers: bool,
    /// Whether it has a final command.
    pub has_final: bool,
    /// Whether `ok_output` shows which drivers did work.
    pub has_ok_output: bool,
    /// The messages of the assertions that must be reached.
    pub required: BTreeSet<String>,
    /// Whether all assertions must be reached.
    pub requires_all: bool,
}

/// The nodes on which commands must succeed after the heal.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Serving {
    /// The nodes that no permanent fault affects.
    pub nodes: Vec<String>,
    /// When they were ready.
    pub since: u64,
    /// Whether the system has a leader, so that other nodes may reject a command.
    pub has_leader: bool,
}

/// One execution of a command.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Execution {
    /// Its number, which is also the value of its operation.
    pub id: u64,
    /// The name of its operation.
    pub f: String,
    /// The name of the command.
    pub command: String,
    /// The node in which it ran.
    pub node: Option<String>,
    /// The node that it tested: the one in which it ran, or which its templates name as `node`.
    pub target: Option<String>,
    /// When it began, in nanoseconds since the run began.
    pub began: u64,
    /// When it ended.
    pub ended: u64,
    /// How it ended.
    pub end: End,
    /// How it ended, in words: `exit code 2`.
    pub status: String,
    /// The end of its output.
    pub output: String,
    /// The line of its output that most likely says why it failed. No verdict depends on it.
    pub error: String,
    /// Whether its output matched `ok_output`.
    pub has_ok_output: bool,
    /// Whether a fault made one of its file operations fail.
    pub had_disk_error: bool,
    /// Whether it ran during an incident, if that is known.
    pub in_incident: Option<bool>,
    /// Whether it failed later in an incident, although each of its requests got a result.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_untouched: bool,
    /// Set if it failed later in an incident, and its requests do not show why: the `info_output`
    /// that would allow that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub needs_info_output: Option<String>,
    /// Whether its command had requested a fault. Such a command is not started after the heal.
    pub requested_fault: bool,
    /// The messages of the Always assertions that it found true.
    pub held: BTreeSet<String>,
    /// The messages of the Sometimes and Reachable assertions that it reached.
    pub reached: BTreeSet<String>,
}

/// How an execution ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum End {
    /// It exited with 0.
    Ok,
    /// It exited with another code, or crashed.
    Failed,
    /// It failed in a way that the workload or a disk fault explains.
    #[serde(rename = "excused")]
    Tolerated,
    /// It was killed with its node, or before the final command.
    Killed,
    /// It was killed at its time limit.
    TimedOut,
    /// Something other than the system and the faults kept it from a result.
    #[default]
    Disturbed,
}

/// The first time in a run that an assertion was seen in a state.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Assertion {
    /// Its message, which identifies it.
    pub message: String,
    /// `Always`, `AlwaysOrUnreachable`, `Unreachable`, `Sometimes` or `Reachable`.
    pub kind: String,
    /// What its record says.
    pub state: State,
    /// Its place in the source code.
    pub location: String,
    /// The details of a violation, as JSON.
    pub details: String,
    /// The command or node that wrote the record.
    pub source: String,
    /// The execution, if it was a command.
    pub execution: Option<u64>,
}

/// What a record says about an assertion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum State {
    /// It exists, and should be reached.
    #[default]
    Declared,
    /// A Sometimes was false.
    Missed,
    /// A Sometimes was true, or a Reachable was hit.
    Reached,
    /// An Always was true.
    Held,
    /// An Always was false, or an Unreachable was hit.
    Violated,
}

impl Outline {
    /// The name of its line.
    pub const F: &str = "suite";

    /// Reads the outline of a run. Returns `None` if the run has none, or if it is malformed.
    pub fn of(history: &History) -> Option<Self> {
        let (_, outline) = read(history, Self::F).ok()?.pop()?;
        Some(outline)
    }

    /// Whether an execution exited with 0, and matched `ok_output` if that is set. A load generator
    /// may never exit, so one that was killed counts by its output or its assertions.
    pub fn is_success(&self, execution: &Execution) -> bool {
        match (execution.was_killed(), self.has_ok_output) {
            (false, false) => execution.end == End::Ok,
            (false, true) => execution.end == End::Ok && execution.has_ok_output,
            (true, false) => execution.satisfied().next().is_some(),
            (true, true) => execution.has_ok_output,
        }
    }

    /// Whether a driver was executed. In a suite without drivers, `anytime_` commands count as
    /// such.
    pub fn is_driver(&self, execution: &Execution) -> bool {
        execution.f == if self.has_drivers { "driver" } else { "anytime" }
    }
}

impl Serving {
    /// The name of its line.
    pub const F: &str = "serving";
}

impl Assertion {
    /// The name of its lines.
    pub const F: &str = "assertion";
}

impl Execution {
    /// The name of its lines.
    pub const F: &str = "command";

    /// Reads the executions of a run, in the order of their ends.
    ///
    /// # Errors
    ///
    /// If one of their lines is malformed.
    pub fn all(history: &History) -> Result<Vec<Self>, String> {
        Ok(read(history, Self::F)?.into_iter().map(|(_, execution)| execution).collect())
    }

    /// Whether a kill or a disk error may have stopped it in the middle of its bookkeeping.
    pub fn was_cut_short(&self) -> bool {
        match self.end {
            End::Killed | End::TimedOut => true,
            End::Disturbed => self.needs_info_output.is_none(),
            End::Tolerated => self.had_disk_error,
            End::Ok | End::Failed => false,
        }
    }

    /// Whether it printed nothing.
    pub fn is_silent(&self) -> bool {
        self.output.trim().is_empty()
    }

    /// Whether Faultline killed it.
    pub fn was_killed(&self) -> bool {
        matches!(self.end, End::Killed | End::TimedOut)
    }

    /// Whether its command runs under the scheduled faults.
    pub fn runs_under_faults(&self) -> bool {
        matches!(self.f.as_str(), "driver" | "anytime")
    }

    /// Whether its command runs once, after the heal.
    pub fn is_final(&self) -> bool {
        matches!(self.f.as_str(), "eventually" | "finally")
    }

    /// Returns the messages of the assertions that it found true.
    pub fn satisfied(&self) -> impl Iterator<Item = &String> {
        self.held.iter().chain(&self.reached)
    }
}

/// Whether the run is one `test` that requests its own faults.
pub fn is_single_test(history: &History) -> bool {
    Outline::of(history).is_some_and(|outline| outline.is_test)
}

/// Reads the values of the lines with a name, each with its time.
pub fn read<T: DeserializeOwned>(history: &History, f: &str) -> Result<Vec<(u64, T)>, String> {
    let lines = history.nemesis().iter().filter(|line| line.f == f);
    let read = lines.map(|line| T::deserialize(&line.value).map(|value| (line.time, value)));
    read.collect::<Result<_, _>>().map_err(|error| format!("a `{f}` line is malformed: {error}"))
}

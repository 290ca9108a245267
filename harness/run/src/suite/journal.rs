//! Records executions: in the history, and with more of their output in `logs/commands.log`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use checker::history::{Cause, EventType, Process};
use checker::run_checks::commands::{End, Execution};
use faultline_base::recorder::{Line, Recorder};
use faultline_base::run_directory::logs::LogWriter;
use faultline_base::sanitize::secrets;
use faultline_systems::system_file::suite::Command;
use serde_json::json;

use super::outcome::error_line;
use super::requesters::Requesters;

/// The most bytes of output in the history, for a success and for any other end.
const SUCCESS_OUTPUT_MAX: usize = 500;
const OTHER_OUTPUT_MAX: usize = 2_000;
/// The most characters of the line that names an error.
const ERROR_MAX: usize = 200;
/// From this size on, the log takes only failures. At twice that, it ends.
const LOG_MAX: usize = 32 << 20;

/// The record of all executions of test commands in a run.
pub(super) struct Journal {
    /// The executions that have ended, without their output.
    pub(super) executions: Vec<Execution>,
    /// Whether background processes were killed.
    pub(super) had_leftovers: bool,
    /// Whether a failed command had the word `leader` in its arguments or its output.
    pub(super) has_failure_about_leader: bool,
    pub(super) requesters: Requesters,
    /// The commands that have matched `ok_output`, so that it applies to them.
    matching: BTreeSet<String>,
    recorder: Arc<Recorder>,
    log: LogWriter,
    /// The bytes of executions in the log.
    logged: usize,
    /// How many executions have begun.
    begun: u64,
    clients: u64,
    /// The process of each client. It changes after an *info*.
    processes: BTreeMap<usize, u64>,
}

impl Journal {
    pub(super) fn new(recorder: Arc<Recorder>, log: LogWriter, clients: u64) -> Self {
        Self {
            executions: Vec::new(),
            had_leftovers: false,
            has_failure_about_leader: false,
            requesters: Requesters::default(),
            matching: BTreeSet::new(),
            recorder,
            log,
            logged: 0,
            begun: 0,
            clients,
            processes: BTreeMap::new(),
        }
    }

    /// Records an invocation.
    pub(super) fn begin(
        &mut self,
        client: usize,
        command: &Command,
        node: Option<String>,
    ) -> Execution {
        self.begun += 1;
        let mut execution = Execution::default();
        execution.id = self.begun;
        execution.node = node;
        execution.f = command.prefix.f().into();
        execution.command = command.name.clone();
        execution.began = self.record(client, &execution, EventType::Invoke);
        self.requesters.begin(&execution);
        execution
    }

    /// Records a completion. `printed` has the time of each line of its output.
    pub(super) fn end(&mut self, client: usize, mut execution: Execution, printed: &[u64]) {
        self.requesters.end(&execution);
        // Mask the output before it is shortened, because half of a secret is not recognised.
        execution.output = secrets::masked(&execution.output).into_owned();
        if execution.end != End::Ok {
            execution.error = error_line(&execution.output).chars().take(ERROR_MAX).collect();
        }
        self.has_failure_about_leader |= execution.end == End::Failed && names_leader(&execution);
        if execution.has_ok_output {
            self.matching.insert(execution.command.clone());
        }

        // Complete the operation in the history.
        let (outcome, kept) = match execution.end {
            End::Ok if self.lacks_ok_output(&execution) => {
                execution.status += ", but no match for `ok_output`";
                (EventType::Info, SUCCESS_OUTPUT_MAX)
            }
            End::Ok => (EventType::Ok, SUCCESS_OUTPUT_MAX),
            // A load generator may never exit.
            End::TimedOut if execution.has_ok_output => (EventType::Ok, SUCCESS_OUTPUT_MAX),
            End::Failed => (EventType::Fail, OTHER_OUTPUT_MAX),
            _ => (EventType::Info, OTHER_OUTPUT_MAX),
        };
        execution.ended = self.record(client, &execution, outcome);
        self.log(&execution, printed);

        // The history gets only the end of the output.
        let output = &mut execution.output;
        let start = (output.len().saturating_sub(kept)..).find(|at| output.is_char_boundary(*at));
        if let Some(start @ 1..) = start {
            output.replace_range(..start, "…");
        }
        self.recorder.record(Line::nemesis(Execution::F, json!(execution)));
        execution.output = String::new();
        self.executions.push(execution);
    }

    /// Returns the current process of a client in the history.
    pub(super) fn process(&self, client: usize) -> u64 {
        self.processes.get(&client).copied().unwrap_or(client as u64)
    }

    /// Whether an execution has no match for `ok_output`, although its command has had one.
    pub(super) fn lacks_ok_output(&self, execution: &Execution) -> bool {
        !execution.has_ok_output && self.matching.contains(&execution.command)
    }

    /// Records an event of an operation, and returns its time. It names no node, because only the
    /// command knows which ones it asks.
    fn record(&mut self, client: usize, execution: &Execution, event_type: EventType) -> u64 {
        let process = self.processes.entry(client).or_insert(client as u64);
        let has_error = matches!(event_type, EventType::Fail | EventType::Info);
        let cause = if execution.end == End::TimedOut { Cause::Timeout } else { Cause::Error };
        let time = self.recorder.record(Line {
            process: Process::Client(*process),
            event_type,
            key: Some(execution.command.clone()),
            error: has_error.then(|| execution.status.clone()),
            cause: has_error.then_some(cause),
            ..Line::nemesis(&execution.f, execution.id.into())
        });
        // An *info* operation may still take effect, so the client goes on as a new process.
        if event_type == EventType::Info {
            *process += self.clients;
        }
        time.as_nanos() as u64
    }

    /// Appends a control to the log.
    pub(super) fn log_control(&mut self, control: &Execution, output: &str) {
        let Execution { command, status, .. } = control;
        let text = format!("=== control: {command}, {status}\n{output}\n");
        self.log.write(text.as_bytes());
    }

    /// Appends an execution and its output to the log, unless that is full.
    fn log(&mut self, execution: &Execution, printed: &[u64]) {
        let Execution { id, command, status, output, .. } = execution;
        let limit = if execution.end == End::Failed { 2 * LOG_MAX } else { LOG_MAX };
        if self.logged >= limit {
            return;
        }
        let began = execution.began as f64 / 1e9;
        let ended = execution.ended as f64 / 1e9;
        let mut text =
            format!("=== {id}: {command}, {began:.3} to {ended:.3} s, {status}\n{output}\n");
        self.logged += text.len();
        if self.logged >= limit {
            text += "=== the log is full, and omits executions from here on\n";
        }

        // The header gets the time of the end, and each line of output the time it was printed.
        let end = self.recorder.epoch() + execution.ended;
        let mut times = std::iter::repeat_n(&end, command.split('\n').count()).chain(printed);
        for line in text.split_inclusive('\n') {
            self.log.write_at(*times.next().unwrap_or(&end), line.as_bytes());
        }
    }
}

fn names_leader(execution: &Execution) -> bool {
    let texts = [&execution.command, &execution.output].into_iter();
    texts.flat_map(|text| text.split(|c: char| !c.is_alphanumeric())).any(|word| word == "leader")
}

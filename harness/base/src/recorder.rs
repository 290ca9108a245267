//! The single writer of the history: one process and one clock write one line for each event, as it
//! happens.

mod baseline;
mod feed;
mod service;
mod slow_time;
mod writes;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufWriter, Write};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, Weak};
use std::time::Duration;

use anyhow::Context;
use checker_base::history::{Cause, Event, EventType, Process, Stage, operation_kind};
use checker_base::nemesis::{self, FaultLine, Note};
use checker_base::verdict::OutcomeCounts;
use checker_timeline::service::{Tracker, is_served};
use rustix::time::{ClockId, clock_gettime};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

pub use self::baseline::Comparisons;
pub use self::feed::Feed;
pub use self::slow_time::{Deadline, SlowTime};
pub use self::writes::WriteCount;
use crate::calls::Calls;
use crate::harness_mutant::HarnessMutant;
use crate::output_file::LineFile;
use crate::sanitize::secrets;

/// The problem of a run that gave up on its cluster.
pub const STALLED: &str = "the healed cluster did not serve within `stall_limit`";

/// A mutant of the recorder loses every tenth completion, if that is a success.
const LOST_EVERY: u64 = 10;
/// A mutant of the clock goes back after this many events.
const BACKWARDS_AFTER: u64 = 100;
/// How far it goes back: further than any pause between two events.
const BACKWARDS_BY: Duration = Duration::from_secs(10);

/// The history while it is written, shared by everything that records.
#[derive(Debug)]
pub struct Recorder {
    /// The start of the run on the monotonic clock, in nanoseconds.
    epoch: u64,
    /// The same moment on the clock of the run, which is virtual in a simulation.
    start: Instant,
    state: Mutex<State>,
    /// The number of completed client operations, whatever their outcome.
    completed: AtomicU64,
    /// How long the host has been slow.
    pub slow: SlowTime,
    /// The operations in progress, for faults that need to know whose connection they hit.
    pub calls: Calls,
}

#[derive(Debug)]
struct State {
    file: BufWriter<LineFile>,
    /// Whether the history is complete, although the cluster may go on (`--hold`).
    is_closed: bool,
    next_index: u64,
    counts: BTreeMap<String, OutcomeCounts>,
    /// What nodes did for clients.
    service: Tracker,
    comparisons: Comparisons,
    /// The current phase of the run.
    phase: String,
    /// The open operation of each process.
    open: BTreeMap<Process, Open>,
    /// The kinds of operations that began in a phase and were served in it.
    served: BTreeMap<String, BTreeSet<String>>,
    /// When each kind of operation first began in the current phase.
    requested: BTreeMap<String, u64>,
    /// The counts of acknowledged writes that are being awaited.
    write_counts: Vec<Weak<WriteCount>>,
    /// What was recorded as unsupported, with the node.
    unsupported: BTreeSet<(String, String)>,
    /// The first failed write. Nothing is recorded afterwards, and the run ends.
    failed: Option<std::io::Error>,
    /// The online checker, if there is one.
    feed: Option<Feed>,
    /// The planted bug of the recorder, if any.
    mutant: Option<HarnessMutant>,
    /// Cancelled when nothing can be recorded any more.
    stop: Option<CancellationToken>,
}

/// An operation in flight.
#[derive(Debug)]
struct Open {
    /// The phase in which it began.
    phase: String,
    /// The time of its invocation, in nanoseconds since the run began.
    at: u64,
}

/// An event without the index and the time, which the recorder adds.
#[derive(Clone, Debug)]
pub struct Line {
    pub process: Process,
    pub event_type: EventType,
    pub f: String,
    pub key: Option<String>,
    pub value: Value,
    pub node: Option<String>,
    pub error: Option<String>,
    pub cause: Option<Cause>,
    pub fault: Option<String>,
    pub stage: Option<Stage>,
    /// The same number on the sends of one producer, which overlap and so have several processes.
    pub pipeline: Option<u64>,
}

/// A line of `history.jsonl`: an event, with the further fields that the recorder writes. Readers
/// keep those by name, as they do the further fields of any other recorder.
#[derive(Serialize, JsonSchema)]
pub struct StoredLine<'a> {
    #[serde(flatten)]
    event: &'a Event,
    /// The class of the `error`. If it is absent, it is inferred from that text.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Cause>")]
    cause: Option<&'static str>,
    /// The same number on the sends of one producer, which overlap and so have several processes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pipeline: Option<u64>,
}

impl Line {
    /// Creates a line about faults that is neither the start nor the end of one.
    pub fn note(note: Note, value: impl Into<Value>) -> Self {
        Self::nemesis(note.f(), value.into())
    }

    /// Creates an event of the fault injector.
    pub fn nemesis(f: &str, value: Value) -> Self {
        Self {
            process: Process::Nemesis,
            event_type: EventType::Info,
            f: f.to_string(),
            key: None,
            value,
            node: None,
            error: None,
            cause: None,
            fault: None,
            stage: None,
            pipeline: None,
        }
    }
}

impl Recorder {
    /// Creates the history and starts its clock. Each line is written at once, so that others can
    /// follow the run.
    pub fn create(path: &Path) -> anyhow::Result<Self> {
        Self::buffered(path, 0)
    }

    /// Creates the history with a write buffer of `bytes`, and starts its clock.
    pub fn buffered(path: &Path, bytes: usize) -> anyhow::Result<Self> {
        let file =
            LineFile::create(path).with_context(|| format!("cannot write {}", path.display()))?;
        let state = State {
            file: BufWriter::with_capacity(bytes, file),
            is_closed: false,
            next_index: 0,
            counts: BTreeMap::new(),
            service: Tracker::default(),
            comparisons: Comparisons::default(),
            open: BTreeMap::new(),
            served: BTreeMap::new(),
            requested: BTreeMap::new(),
            phase: String::new(),
            write_counts: Vec::new(),
            unsupported: BTreeSet::new(),
            failed: None,
            feed: None,
            mutant: None,
            stop: None,
        };
        let epoch = monotonic();
        let start = Instant::now();
        Ok(Self {
            epoch,
            start,
            state: Mutex::new(state),
            completed: AtomicU64::new(0),
            slow: SlowTime::default(),
            calls: Calls::default(),
        })
    }

    /// Plants a bug in the recorder.
    pub fn enable_mutant(&mut self, mutant: HarnessMutant) {
        self.state.get_mut().expect("no thread panics while it records").mutant = Some(mutant);
    }

    /// The start of the run on the monotonic clock, in nanoseconds.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Returns the time since the start of the run.
    pub fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Appends an event and returns its time. The time is read under the lock, so lines are in the
    /// order of their times.
    pub fn record(&self, mut line: Line) -> Duration {
        secrets::mask_json(&mut line.value);
        let mut state = self.lock();
        let time = state.recorded_time(self.now());
        let is_client = line.process != Process::Nemesis;
        let kind = line.event_type;
        if is_client && kind != EventType::Invoke {
            let completed_before = self.completed.fetch_add(1, Ordering::Relaxed);
            if kind == EventType::Ok && state.loses(completed_before) {
                return time;
            }
        }

        let event = Event {
            index: state.next_index,
            time: time.as_nanos() as u64,
            process: line.process,
            event_type: line.event_type,
            f: line.f,
            key: line.key.map(Into::into),
            value: line.value,
            node: line.node,
            error: line.error,
            fault: line.fault,
            stage: line.stage,
        };
        state.append(&event, line.cause, line.pipeline);
        if let Some(feed) = state.feed.as_mut() {
            feed.push(event);
        }
        time
    }

    /// Records why the run cannot pass.
    pub fn record_problem(&self, what: &str) {
        self.record(Line::note(Note::Problem, FaultLine::default().what(what)));
    }

    /// Records, once, that the harness could not do for a node what Linux does. `what` completes
    /// "Faultline does not support …". That may explain a crash or an outage.
    pub fn record_unsupported(&self, node: &str, what: &str) {
        let mut state = self.lock();
        let is_new = state.unsupported.insert((node.into(), what.into()));
        drop(state);
        if is_new {
            let refusal = FaultLine::default().what(what).lasting(nemesis::is_lasting(what));
            let line = Line::note(Note::Unsupported, refusal);
            self.record(Line { node: Some(node.into()), ..line });
        }
    }

    /// Returns what was recorded as unsupported.
    pub fn unsupported(&self) -> BTreeSet<String> {
        self.lock().unsupported.iter().map(|(_, what)| what.clone()).collect()
    }

    /// Passes every event from now on to an online checker.
    pub fn feed(&self, feed: Feed) {
        self.lock().feed = Some(feed);
    }

    /// Stops passing events to the online checker.
    pub fn take_feed(&self) -> Option<Feed> {
        self.lock().feed.take()
    }

    /// Returns the number of completed client operations, whatever their outcome.
    pub fn completed(&self) -> u64 {
        self.completed.load(Ordering::Relaxed)
    }

    /// Returns the outcomes of client operations so far, by operation.
    pub fn counts(&self) -> BTreeMap<String, OutcomeCounts> {
        self.lock().counts.clone()
    }

    /// The current phase of the run.
    pub fn phase(&self) -> String {
        self.lock().phase.clone()
    }

    /// Returns the kinds of operations that began in a phase and were served in it.
    pub fn served(&self, phase: &str) -> BTreeSet<String> {
        let state = self.lock();
        state.served.get(phase).cloned().unwrap_or_default()
    }

    /// Returns by when every kind of operation of the current phase had been requested once.
    pub fn all_requested(&self) -> Duration {
        Duration::from_nanos(self.lock().requested.values().copied().max().unwrap_or_default())
    }

    /// Sets what to cancel when nothing can be recorded any more.
    pub fn stops(&self, run: CancellationToken) {
        self.lock().stop = Some(run);
    }

    /// Ignores all later events.
    pub fn close(&self) {
        self.lock().is_closed = true;
    }

    /// Writes what is left. Returns the first write error, if any.
    pub fn finish(&self) -> Option<String> {
        let mut state = self.lock();
        let flushed = state.file.flush().err();
        state.failed.as_ref().or(flushed.as_ref()).map(ToString::to_string)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no thread panics while it records")
    }
}

impl State {
    /// Returns the time to record, which a mutant of the clock changes.
    fn recorded_time(&self, now: Duration) -> Duration {
        match self.mutant {
            Some(HarnessMutant::ClockRunsBackwards) if self.next_index > BACKWARDS_AFTER => {
                now.saturating_sub(BACKWARDS_BY)
            }
            _ => now,
        }
    }

    /// Whether a mutant of the recorder loses this completion.
    fn loses(&self, completions: u64) -> bool {
        match self.mutant {
            Some(HarnessMutant::RecorderDropsAck) => completions % LOST_EVERY == LOST_EVERY - 1,
            Some(HarnessMutant::RecorderDropsFinalAcks) => self.phase == "final-reads",
            _ => false,
        }
    }

    /// Writes an event and updates the statistics. A failed write stops the run.
    fn append(&mut self, event: &Event, cause: Option<Cause>, pipeline: Option<u64>) {
        if self.failed.is_some() || self.is_closed {
            return;
        }
        let line = StoredLine { event, cause: cause.map(Cause::name), pipeline };
        let mut line = serde_json::to_vec(&line).expect("an event always serialises");
        line.push(b'\n');
        if let Err(error) = self.file.write_all(&line) {
            self.failed = Some(error);
            if let Some(stop) = &self.stop {
                stop.cancel();
            }
            return;
        }
        self.next_index += 1;
        self.count(event, cause);
        self.service.note(event, cause);
        self.comparisons.track(event, cause);
    }

    /// Updates the current phase, the open operations and the statistics for an event.
    fn count(&mut self, event: &Event, cause: Option<Cause>) {
        if event.f == "phase"
            && let Some(phase) = event.value["phase"].as_str()
        {
            self.phase = phase.to_string();
            self.requested.clear();
        }
        if Note::NodeDied.is(event) {
            // A refused call may have ended this process, and may end the next one too.
            self.unsupported.retain(|(node, _)| event.node.as_ref() != Some(node));
        }
        if event.process == Process::Nemesis {
            return;
        }

        let kind = operation_kind(&event.f, &event.value);
        if event.event_type == EventType::Invoke {
            if !self.requested.contains_key(kind) {
                self.requested.insert(kind.into(), event.time);
            }
            let open = Open { phase: self.phase.clone(), at: event.time };
            self.open.insert(event.process, open);
            return;
        }

        if let Some(open) = self.open.remove(&event.process) {
            if is_served(event, cause) && open.phase == self.phase {
                self.served.entry(self.phase.clone()).or_default().insert(kind.into());
            }
            self.count_write(open.at, event);
        }

        let counts = self.counts.entry(event.f.clone()).or_default();
        match event.event_type {
            EventType::Ok => counts.ok += 1,
            EventType::Fail => counts.fail += 1,
            EventType::Info | EventType::Invoke => counts.info += 1,
        }
    }
}

/// Reads the clock of [`Recorder::epoch`].
pub fn monotonic() -> u64 {
    let now = clock_gettime(ClockId::Monotonic);
    now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cause_is_the_last_field_of_its_line() {
        let text = r#"{"index":1,"time":2,"process":3,"type":"info","f":"read","value":null"#;
        let event = &serde_json::from_str(&format!("{text}}}")).unwrap();
        let stored =
            |cause| serde_json::to_string(&StoredLine { event, cause, pipeline: None }).unwrap();
        assert_eq!(stored(None), format!("{text}}}"));
        assert_eq!(stored(Some("timeout")), format!(r#"{text},"{}":"timeout"}}"#, Cause::FIELD));
    }
}

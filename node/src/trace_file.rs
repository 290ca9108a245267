//! The trace file of one incarnation, and the run's clock.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::error::Error;
use crate::id::{NodeId, Term};
use crate::trace::{Line, Record};

/// The run's clock.
#[derive(Clone, Debug)]
pub(crate) enum RunClock {
    /// The machine's monotonic clock, relative to the start of the run.
    Machine {
        /// The start of the run in nanoseconds.
        epoch: u64,
    },
    /// The clock of a simulation.
    Virtual(VirtualClock),
}

impl RunClock {
    /// Nanoseconds since the start of the run.
    pub(crate) fn now(&self) -> u64 {
        match self {
            Self::Machine { epoch } => {
                let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
                let nanoseconds = now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64;
                nanoseconds.saturating_sub(*epoch)
            }
            Self::Virtual(clock) => clock.now().as_nanos() as u64,
        }
    }
}

/// A clock that stands still until it is set. Clones are the same clock.
#[derive(Clone, Debug, Default)]
pub struct VirtualClock(Arc<VirtualTime>);

#[derive(Debug, Default)]
struct VirtualTime {
    /// Nanoseconds since the start of the run.
    now: AtomicU64,
    /// How often a node asked for the time.
    asked: AtomicU64,
}

impl VirtualClock {
    /// Sets the time since the start of the run.
    pub fn set(&self, now: Duration) {
        self.0.now.store(now.as_nanos() as u64, Ordering::Relaxed);
    }

    /// Returns how often nodes have asked for the time.
    pub fn asked(&self) -> u64 {
        self.0.asked.load(Ordering::Relaxed)
    }

    /// The time since the start of the run.
    pub(crate) fn now(&self) -> Duration {
        self.0.asked.fetch_add(1, Ordering::Relaxed);
        Duration::from_nanos(self.0.now.load(Ordering::Relaxed))
    }
}

/// Where a trace goes, and its name for errors.
type Sink = (Box<dyn Write + Send>, PathBuf);

/// The writer of the trace, which does nothing without a file. Written lines survive the death of
/// the process.
pub(crate) struct TraceFile {
    /// `None` if no trace is wanted.
    file: Option<Sink>,
    node: NodeId,
    incarnation: u64,
    seq: u64,
    /// The term of the last event.
    term: Option<Term>,
    clock: RunClock,
}

impl TraceFile {
    pub(crate) fn create(
        path: Option<&Path>,
        node: NodeId,
        incarnation: u64,
        clock: RunClock,
    ) -> Result<Self, Error> {
        let create = |path: &Path| {
            let file = File::create(path);
            let file = file.map_err(|source| Error::Trace { path: path.into(), source })?;
            Ok::<Sink, Error>((Box::new(file), path.into()))
        };
        Ok(Self::new(path.map(create).transpose()?, node, incarnation, clock))
    }

    pub(crate) fn new(file: Option<Sink>, node: NodeId, incarnation: u64, clock: RunClock) -> Self {
        Self { file, node, incarnation, seq: 0, term: None, clock }
    }

    /// Whether a trace is written.
    pub(crate) fn is_wanted(&self) -> bool {
        self.file.is_some()
    }

    /// The current time on the run's clock.
    pub(crate) fn now(&self) -> u64 {
        self.clock.now()
    }

    /// The term of the last event, if there was one. Raft may be ahead of it: it processes several
    /// messages before their effects are executed and traced.
    pub(crate) fn term(&self) -> Option<Term> {
        self.term
    }

    /// Writes the lines of a step at once.
    pub(crate) fn write(&mut self, records: Vec<Record>) -> Result<(), Error> {
        let time = self.now();
        if records.is_empty() {
            return Ok(());
        }
        let Some((file, path)) = self.file.as_mut() else {
            return Ok(());
        };
        let mut bytes = Vec::new();
        self.term = records.last().map(|record| record.term);
        for record in records {
            let line = Line {
                node: self.node,
                incarnation: self.incarnation,
                seq: self.seq,
                time,
                record,
            };
            serde_json::to_writer(&mut bytes, &line).expect("a trace line always serialises");
            bytes.push(b'\n');
            self.seq += 1;
        }
        file.write_all(&bytes).map_err(|source| Error::Trace { path: path.clone(), source })
    }
}

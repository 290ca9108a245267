//! Writes `schedule.jsonl`: every fault as it begins and ends, for a replay.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;

use anyhow::Context;
use faultline_base::output_file::LineFile;
use faultline_spec::plan::{Condition, FaultBegan, PlannedFault, ScheduleLine};
use faultline_spec::workload::RunProgress;

use super::command::DueFault;
use super::events::Events;

/// The writer of `schedule.jsonl`.
#[derive(Debug)]
pub(crate) struct ScheduleLog {
    file: LineFile,
    /// Measures the run's progress. None until clients have begun.
    events: Option<Events>,
    /// The ids of the faults that have begun.
    begun: BTreeSet<String>,
}

/// How far the run had come when a fault began.
pub(super) struct FaultStart {
    /// How many leaders there had been.
    leaders: u64,
    moment: RunProgress,
}

impl ScheduleLog {
    /// Creates an empty file.
    pub(crate) fn create(path: &Path) -> anyhow::Result<Self> {
        let file =
            LineFile::create(path).with_context(|| format!("cannot write {}", path.display()))?;
        Ok(Self { file, events: None, begun: BTreeSet::new() })
    }

    /// Begins to write: progress is counted from now on.
    pub(super) fn begin(&mut self, events: Events) {
        self.events = Some(events);
    }

    /// Notes how far the run has come when a fault is about to begin, for [`Self::began`].
    pub(super) fn fault_start(&self) -> Option<FaultStart> {
        let events = self.events.as_ref()?;
        Some(FaultStart { leaders: events.leaders(), moment: events.progress() })
    }

    /// Writes that a fault was activated.
    pub(super) fn began(&mut self, due: &DueFault, start: FaultStart, action: &str) {
        let FaultStart { leaders, moment } = start;
        let mut postponed_ns = None;
        if let Some(events) = &self.events {
            events.fault_began(leaders);
            let delay = events.postponement.so_far();
            postponed_ns = (!delay.is_zero()).then_some(delay.as_nanos() as u64);
        }
        let PlannedFault { id, fault, seed, rule } = due.planned.clone();
        self.begun.insert(id.clone());
        let on = match &due.waits_for {
            Some(Condition::Event(trigger)) => Some(trigger.clone()),
            Some(Condition::Progress(_)) | None => None,
        };
        let step = due.step;
        let forever = due.forever;
        let action = action.to_string();
        let began =
            FaultBegan { id, moment, step, rule, on, fault, seed, forever, postponed_ns, action };
        self.write(&ScheduleLine::Began(Box::new(began)));
    }

    /// Whether a fault of the schedule has begun.
    pub(super) fn has_begun(&self, planned: &PlannedFault) -> bool {
        self.begun.contains(&planned.id)
    }

    /// How far the run has come, once clients have begun.
    pub(super) fn progress(&self) -> Option<RunProgress> {
        self.events.as_ref().map(Events::progress)
    }

    /// Writes that a fault ended, and how far the run had come when its end began.
    pub(super) fn ended(&mut self, planned: &PlannedFault, progress: Option<RunProgress>) {
        if let Some(moment) = progress {
            self.write(&ScheduleLine::Ended { id: planned.id.clone(), moment });
        }
    }

    /// Appends a line. Errors are ignored, because a full disk also fails the history's writes,
    /// which ends the run.
    fn write(&mut self, line: &ScheduleLine) {
        let mut line = serde_json::to_vec(line).expect("a line always serialises");
        line.push(b'\n');
        let _ = self.file.write_all(&line);
    }
}

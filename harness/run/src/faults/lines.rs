//! Writes the fault injector's lines to the history: a fault's plan, its injection and its end.

use std::time::Duration;

use anyhow::anyhow;
use checker::history::Stage;
use checker::nemesis::{FaultLine, Note};
use faultline_base::recorder::{Line, Recorder};
use faultline_spec::plan::{Condition, PlannedFault};
use serde_json::Value;

use super::command::{DueFault, Remainder, Unmet};
use super::hook::{HookError, PossibleFault};
use crate::cluster::MissingProcess;

/// Why a fault is skipped at the end of a run.
pub(super) const TOO_LATE: &str = "the run ended before its turn";

/// A fault that begins or ends later than this after its time is reported as late.
const LATE_TOLERANCE: Duration = Duration::from_millis(500);

/// Records that a step was not done because its event never came. A step without faults stands
/// for those that would have followed.
fn never_came(recorder: &Recorder, unmet: &Unmet) {
    let what = match &unmet.condition {
        Condition::Event(trigger) => trigger.describe(),
        Condition::Progress(progress) => {
            format!("{} operations and {} leaders", progress.operations, progress.leaders)
        }
    };
    let why = format!("it waited for {what}, which never happened");
    if unmet.faults.is_empty() {
        let what = format!("a step of a sequence was not gone through: {why}");
        recorder.record_problem(&what);
    }
    for planned in &unmet.faults {
        skipped(recorder, planned, &why);
    }
}

/// Records a fault that never became due.
pub(super) fn skipped(recorder: &Recorder, planned: &PlannedFault, why: &str) {
    record(recorder, planned, Stage::Plan, plan(planned), None);
    not_applied(recorder, planned, &anyhow!("{why}"), false);
}

/// Records what the schedule had left to do when the faults ended.
pub(super) fn remainder(recorder: &Recorder, Remainder { unmet, not_due, skipped }: Remainder) {
    unmet.iter().for_each(|unmet| never_came(recorder, unmet));
    for planned in &not_due {
        self::skipped(recorder, planned, TOO_LATE);
    }
    for (rule, events) in skipped {
        recorder.record(Line::note(
            Note::EventsSkipped,
            FaultLine::default().rule(rule as u64).events(events),
        ));
    }
}

/// Records the end line of a fault that could not be injected.
pub(super) fn not_applied(
    recorder: &Recorder,
    planned: &PlannedFault,
    why: &anyhow::Error,
    is_requested: bool,
) {
    let mut end = FaultLine::default().effective(false).healed(true).effect("not applied");
    if let Some(error) = why.downcast_ref::<HookError>() {
        end = end.failed_hook(error.hook.clone());
    }
    if let Some(missing) = why.downcast_ref::<MissingProcess>() {
        end = end.missing_process(&missing.name);
    }
    let end = if is_requested { end.rejected(true) } else { end.rule(planned.rule.rule as u64) };
    record(recorder, planned, Stage::End, end, Some(format!("{why:#}")));
}

/// Records the start and the end of a fault whose hook may have taken effect.
pub(super) fn outcome_unknown(
    recorder: &Recorder,
    due: &DueFault,
    fault: &PossibleFault,
    error: &HookError,
) {
    let done = FaultLine::default().action(&fault.action).began_ns(fault.began);
    // The caller that requested the fault gets an error, and does not count on its effect.
    let done = if due.is_requested {
        done.optional(true)
    } else {
        done.rule(due.planned.rule.rule as u64)
    };
    record(recorder, &due.planned, Stage::Done, done, None);

    let end = FaultLine::default()
        .effective(false)
        .healed(true)
        .outcome_unknown(true)
        .effect("outcome unknown")
        .failed_hook(error.hook.clone());
    record(recorder, &due.planned, Stage::End, end, Some(error.message.clone()));
}

/// Records one of the three lines of a fault.
pub(super) fn record(
    recorder: &Recorder,
    planned: &PlannedFault,
    stage: Stage,
    value: impl Into<Value>,
    error: Option<String>,
) {
    let kind = planned.fault.history_kind();
    let function = if stage == Stage::End { kind.stop() } else { kind.start() };
    let line = Line::nemesis(function, value.into());
    let fault = Some(planned.id.clone());
    let stage = Some(stage);
    recorder.record(Line { fault, stage, error, ..line });
}

/// Notes in the evidence by how much a fault began or ended late, if that exceeds the tolerance.
pub(super) fn note_late(line: FaultLine, late: Duration) -> FaultLine {
    if late > LATE_TOLERANCE { line.late_ns(late) } else { line }
}

/// A fault as the workload writes it.
pub(super) fn plan(planned: &PlannedFault) -> Value {
    serde_json::to_value(&planned.fault).expect("a fault always serialises")
}

//! The faults of a history: when each began and ended, and what it did.

use std::collections::BTreeMap;

use checker_base::history::{Event, History, Stage};
use checker_base::nemesis::FaultLine;
use checker_base::verdict::FaultReport;
use serde_json::Value;

/// The faults of a history, in the order in which they were planned.
pub fn faults(history: &History) -> Vec<FaultReport> {
    let ends = by_fault(history, Stage::End);
    let mut faults = until_healed(history);
    for fault in &mut faults {
        // The nodes of an existing cluster may restart by themselves.
        let end = ends.get(&Some(fault.id.as_str()));
        if let Some(over) = end.and_then(|end| FaultLine::of(end).over_ns()) {
            let not_before_begin = Some(over).max(fault.began);
            fault.ended = fault.ended.min(not_before_begin);
        }
    }
    faults
}

/// Like [`faults`], but each lasts until the harness ended it. Time limits count from there.
pub fn until_healed(history: &History) -> Vec<FaultReport> {
    let done = by_fault(history, Stage::Done);
    let ended = by_fault(history, Stage::End);

    // The caller that requested such a fault got an error, and does not count on it.
    let is_rejected = |plan: &Event| {
        ended
            .get(&plan.fault.as_deref())
            .is_some_and(|end| FaultLine::of(end).rejected() == Some(true))
    };
    let planned =
        history.nemesis().iter().filter(|it| it.stage == Some(Stage::Plan) && !is_rejected(it));

    let nodes_talked = nodes_talked(history);
    let report = |plan: &Event| {
        let id = plan.fault.as_deref();
        let end = ended.get(&id).copied();
        let mut report = fault(plan, done.get(&id).copied(), end);
        // A cut that stopped nothing counts only for a program that never needs its links.
        if nodes_talked && end.is_some_and(|end| FaultLine::of(end).protocol() == "silence") {
            report.effective = false;
            report.effect = "it ended before the nodes began to send each other messages".into();
        }
        report
    };
    planned.map(report).collect()
}

/// Whether the run counted any message between nodes.
fn nodes_talked(history: &History) -> bool {
    let counted = history.nemesis().iter().rfind(|event| event.f == "messages");
    counted.and_then(|event| event.value["nodes"].as_u64()).is_some_and(|count| count > 0)
}

/// Returns the first line of a stage for each fault, by the id of the fault.
pub fn by_fault(history: &History, stage: Stage) -> BTreeMap<Option<&str>, &Event> {
    let mut lines = BTreeMap::new();
    for event in history.nemesis().iter().filter(|event| event.stage == Some(stage)) {
        lines.entry(event.fault.as_deref()).or_insert(event);
    }
    lines
}

/// Whether the plan of a fault is to let file operations hang.
pub fn is_disk_stall(plan: &Event) -> bool {
    plan.value["disk"]["stall"] == true
}

/// Builds the report of a fault from the lines of its stages.
fn fault(plan: &Event, done: Option<&Event>, end: Option<&Event>) -> FaultReport {
    let kind = plan.value.as_object().and_then(|plan| plan.keys().next());
    let action = done.and_then(|done| FaultLine::of(done).action());
    let error = end.and_then(|end| end.error.clone());
    let effect = match (end, error) {
        (None, _) => "truncated: the history ends before the fault does".to_string(),
        (Some(end), Some(error)) if FaultLine::of(end).outcome_unknown() == Some(true) => {
            format!("outcome unknown: {error}")
        }
        (Some(_), Some(error)) => format!("not applied: {error}"),
        (Some(end), None) => FaultLine::of(end).effect().unwrap_or_default().into(),
    };
    let mut report = FaultReport::default();
    report.id = plan.fault.clone().unwrap_or_default();
    report.kind = kind.cloned().unwrap_or_else(|| plan.f.clone());
    report.action = action.map_or_else(|| in_words(&plan.value), Into::into);
    report.began = done.map(|event| FaultLine::of(event).began_ns().unwrap_or(event.time));
    report.ended = end.map(|event| event.time);
    report.effective = end.is_some_and(|end| FaultLine::of(end).effective() == Some(true));
    report.effect = effect;
    report
}

/// A fault as it was planned, without the marks that only programs need:
/// `{partition: {isolate: leader}}`.
fn in_words(plan: &Value) -> String {
    plan.to_string().replace('"', "").replace(':', ": ").replace(',', ", ")
}

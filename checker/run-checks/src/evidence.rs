//! Checks the evidence that a pass needs besides the absence of violations (`docs/verdicts.md`):
//! power losses reach the state of the system, and its responses can be read.

use std::collections::BTreeSet;

use checker_base::history::NOT_UNDERSTOOD;
use checker_base::history::{Cause, History, Stage, View};
use checker_base::nemesis::{FaultKind, FaultLine, Note};
use checker_base::report::CheckReport;
use checker_base::text::{counted, name, printable};
use checker_base::verdict::Verdict;
use checker_timeline::faults::by_fault;
use checker_timeline::responses::is_served;

/// Name of the check.
pub const NAME: &str = "evidence";

/// The error of the last read of a run, if its client may have turned a stored 0 into no value.
pub const ZERO_AS_MISSING: &str = "the client read no value after a write of zero";

/// Reports the evidence that a run lacks, if any.
pub fn check(history: &History) -> Option<CheckReport> {
    let doubts = [state_elsewhere(history), unchecked_responses(history)];
    let doubts: Vec<_> = doubts.into_iter().flatten().collect();
    if doubts.is_empty() {
        return None;
    }
    Some(CheckReport::new(NAME, Verdict::Unknown, doubts.join("; ")))
}

/// Lists the kinds of operations that were served before the heal, and only refused after it.
pub(crate) fn lost_kinds(history: &History) -> BTreeSet<&str> {
    let (Some(drive), Some(heal)) = (history.phase("drive"), history.phase("heal")) else {
        return BTreeSet::new();
    };
    let after = || history.views().filter(|operation| operation.invoked_time() >= heal.time);
    let mut unserved: BTreeSet<_> = after().map(|operation| operation.kind()).collect();
    for operation in after().filter(is_served) {
        unserved.remove(operation.kind());
    }

    // A kind that was never served says nothing about recovery.
    let served = history.views().filter(|it| it.invoked_time() >= drive.time && is_served(it));
    served.map(|it| it.kind()).filter(|f| unserved.contains(f)).collect()
}

/// Lists the responses that no check could use, unless a fault may have damaged them on their way.
pub(crate) fn not_understood(history: &History) -> impl Iterator<Item = View<'_>> {
    let spans = damaging_spans(history);
    let all = history.views().filter(|it| it.cause() == Some(Cause::NotUnderstood));
    all.filter(move |operation| {
        let began = operation.invoked_time();
        let ended = operation.completed_time().unwrap_or(u64::MAX);
        !spans.iter().any(|(from, to)| began <= *to && *from <= ended)
    })
}

/// Returns a doubt if the disks that faults act on do not hold the state of the system.
fn state_elsewhere(history: &History) -> Option<String> {
    let line = FaultLine::of(Note::StateElsewhere.lines(history).next()?);
    let files = line.files().map(name).collect::<Vec<_>>().join(", ");
    let sign = match line.acknowledged() {
        Some(writes) => {
            let writes = counted(writes, "write");
            let instead = if files.is_empty() { files } else { format!(" (they wrote {files})") };
            format!(
                "nodes acknowledged {writes} and wrote nothing to their data directories{instead}"
            )
        }
        None => format!("after a restart, nodes read what they had written to {files}"),
    };
    let has_suite = history.nemesis().iter().any(|line| line.f == "suite");
    let more = if has_suite { ", and the suite's own files in `FAULTLINE_SHARED`" } else { "" };
    Some(format!("{sign}, so the power loss missed their state: keep it in `node.data`{more}"))
}

/// Counts the responses that no check could use. They may hold corrupt data.
fn unchecked_responses(history: &History) -> Option<String> {
    let mut operations = not_understood(history);
    let first = operations.next()?;
    Some(format!(
        "{} could not be checked; the first, to {}: {}",
        counted(1 + operations.count(), "response"),
        name(first.f()),
        printable(first.error().unwrap_or_default().trim_start_matches(NOT_UNDERSTOOD))
    ))
}

/// Returns the times in which a fault can have truncated or corrupted a response on its way.
fn damaging_spans(history: &History) -> Vec<(u64, u64)> {
    let done = by_fault(history, Stage::Done);
    let ends = by_fault(history, Stage::End);
    let faults = by_fault(history, Stage::Plan).into_iter().map(|(id, plan)| {
        let lasts =
            plan.f == FaultKind::Restart.start() || plan.value["packets"]["undetected"] == true;
        let end = if lasts { ends.get(&id) } else { done.get(&id) };
        (plan.time, end.map_or(plan.time, |end| end.time))
    });
    let deaths = Note::NodeDied.lines(history).map(|line| (line.time, line.time));
    faults.chain(deaths).collect()
}

//! Only a disk that a fault damaged needs a repair.
//!
//! The loss of entries is tolerated if the node says that it lacks them (`raft/log_repair.rs`).
//! So it must not say that of a disk that was not touched: it would have lost them by itself.

use std::collections::BTreeMap;

use checker_base::history::History;
use checker_base::nemesis::FaultLine;
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::counted;
use checker_base::trace::{Event, Line, Trace};
use checker_base::verdict::Verdict;
use checker_timeline::symptoms::Processes;

/// Name of the check.
pub const NAME: &str = "disk-repairs";

/// Checks a run. Returns None if no node repaired its disk.
pub fn check(history: &History, traces: &[Trace]) -> Option<CheckReport> {
    let repairs: Vec<_> = traces.iter().filter_map(|trace| Some((trace, repair(trace)?))).collect();
    if repairs.is_empty() {
        return None;
    }
    let damaged = damaged(history);
    let uninvited = repairs.iter().filter(|(trace, _)| {
        damaged.get(trace.node.as_str()).is_none_or(|first| *first >= trace.incarnation)
    });
    let violations: Vec<_> = uninvited.map(|(trace, line)| violation(trace, line)).collect();
    Some(match violations.first() {
        Some(first) => CheckReport::invalid(NAME, first.summary.clone(), violations),
        None => {
            let detail =
                format!("{} of disks that faults had damaged", counted(repairs.len(), "repair"));
            CheckReport::new(NAME, Verdict::Valid, detail)
        }
    })
}

/// The line in which an incarnation says that it lacks entries.
fn repair(trace: &Trace) -> Option<&Line> {
    let repairs = |line: &&Line| matches!(line.event, Event::Restarted { repairing: Some(_), .. });
    trace.lines.iter().find(repairs)
}

/// The nodes whose files a fault changed, each with the last incarnation before that.
fn damaged(history: &History) -> BTreeMap<&str, u64> {
    let processes = Processes::of(history);
    let nodes = history.nemesis().iter().flat_map(|event| FaultLine::of(event).nodes());
    let mut damaged = BTreeMap::new();
    for line in nodes {
        let is_changed = line.damaged().as_array().is_some_and(|files| !files.is_empty());
        if is_changed && let Some(node) = line.node() {
            damaged.entry(node).or_insert_with(|| processes.incarnation(line));
        }
    }
    damaged
}

fn violation(trace: &Trace, line: &Line) -> Violation {
    let Trace { node, incarnation, .. } = trace;
    Violation::new(
        fingerprint!("{node} lacks entries of its log, and no fault had damaged its disk"),
        format!("{node} lacks entries of its log, and no fault had damaged its disk"),
        vec![format!("{node}.{incarnation} reported this at startup.")],
    )
    .at(line.time)
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;
    use checker_base::fixtures::traces;
    use serde_json::json;

    use super::*;

    fn check(node: &str, files: serde_json::Value, text: &str) -> Option<Verdict> {
        let value = json!({ "nodes": [{ "node": node, "damaged": files }] });
        let history = of_nemesis(vec![nemesis("damage-files", &value.to_string())]);
        super::check(&history, &traces(text)).map(|report| report.verdict)
    }

    #[test]
    fn a_repair_needs_a_fault_that_damaged_the_disk() {
        let repaired = "n1.1 1 commit 3@1 c\nn1.2 1 repair 4 1@1 a n1";
        let file = json!([{ "file": "1.wal", "bytes": 1 }]);
        assert_eq!(check("n1", file.clone(), repaired), Some(Verdict::Valid));
        assert_eq!(check("n2", file.clone(), repaired), Some(Verdict::Invalid));
        // It was damaged only later.
        let early = "n1.1 1 repair 4 1@1 a n1";
        assert_eq!(check("n1", file.clone(), early), Some(Verdict::Invalid));
        assert_eq!(check("n1", json!([]), repaired), Some(Verdict::Invalid));
        assert_eq!(check("n1", file, "n1.1 1 commit 3@1 c\nn1.2 1 restart 3@1 c"), None);
    }
}

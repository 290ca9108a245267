//! Gives up on a workload whose runs fail to start in the same way, one after the other.

use std::collections::BTreeMap;

use super::plan::Case;
use super::record::Record;
use crate::runner::RunPlan;

/// After so many identical failures in a row, a workload gets no more runs.
const FAILURES_MAX: u32 = 3;
/// The same for one that has started before. Its seeds may draw a setting that does not start.
const FAILURES_MAX_AFTER_START: u32 = 10;

/// The latest start failures of each workload.
#[derive(Debug, Default)]
pub(super) struct StartFailures(BTreeMap<Case, Streak>);

#[derive(Debug, Default)]
struct Streak {
    /// The reason without its numbers, such as ports and names of nodes.
    reason: String,
    count: u32,
    has_started: bool,
    is_given_up: bool,
}

impl StartFailures {
    /// Takes note of a run. Returns a message if its workload is given up because of it.
    pub(super) fn add(&mut self, record: &Record) -> Option<String> {
        let streak = self.0.entry(Case::of(&record.plan)).or_default();
        let Some(reason) = record.start_failure() else {
            streak.count = 0;
            streak.has_started = true;
            return None;
        };
        let masked = record.kind_of_start_failure()?;
        streak.count = if masked == streak.reason { streak.count + 1 } else { 1 };
        streak.reason = masked;
        let max = if streak.has_started { FAILURES_MAX_AFTER_START } else { FAILURES_MAX };
        if streak.is_given_up || streak.count < max {
            return None;
        }
        streak.is_given_up = true;
        let title = record.plan.title();
        Some(format!("no more runs of {title}: {max} in a row failed in the same way: {reason}"))
    }

    /// Whether the workload of a run is given up.
    pub(super) fn excludes(&self, plan: &RunPlan) -> bool {
        self.0.get(&Case::of(plan)).is_some_and(|streak| streak.is_given_up)
    }

    /// Whether all of these workloads are given up.
    pub(super) fn excludes_all(&self, cases: &[Case]) -> bool {
        cases.iter().all(|case| self.0.get(case).is_some_and(|streak| streak.is_given_up))
    }
}

#[cfg(test)]
mod tests {
    use super::super::examples::record;
    use super::super::record::RunOutcome;
    use super::*;

    /// After how many of these runs the workload is given up. An empty reason is a pass.
    fn given_up_after(reasons: &[&str]) -> Option<usize> {
        let mut failures = StartFailures::default();
        let place = reasons.iter().position(|reason| {
            let outcome = if reason.is_empty() { RunOutcome::Valid } else { RunOutcome::Failed };
            let record = Record { reason: Some(reason.to_string()), ..record(1, outcome, &[]) };
            let message = failures.add(&record);
            assert_eq!(failures.excludes(&record.plan), message.is_some());
            assert!(!failures.excludes(&RunPlan { workload: "other".into(), ..record.plan }));
            message.is_some()
        });
        place.map(|place| place + 1)
    }

    #[test]
    fn workload_is_given_up_after_identical_failures_in_a_row() {
        assert_eq!(given_up_after(&["n1 ended", "n2 ended", "n1 ended", ""]), Some(3));
        assert_eq!(given_up_after(&["n1 ended", "disk full", "n1 ended", "n1 ended"]), None);
        assert_eq!(given_up_after(&[[""].as_slice(), &["disk full"; 12]].concat()), Some(11));
    }
}

//! The exit code of a search.

use std::collections::BTreeSet;

use checker::report::{Report, Warning};
use checker::verdict::{ExitCode, Verdict};
use faultline_base::console::counted;

use super::findings::Group;
use super::record::{Purpose, UnknownCause};
use super::stalls::{Certainty, Stall};
use super::state::State;
use crate::campaign::Known;

/// An exceeded time limit that was seen so often is a finding, even if it never reproduces.
const FREQUENT: u64 = 3;

/// Returns the exit code with its reason.
pub(super) fn conclude(state: &State, groups: &[Group], known: &Known) -> (ExitCode, String) {
    let (timeouts, findings): (Vec<_>, Vec<_>) =
        groups.iter().filter(|it| !it.is_known(known)).partition(|it| is_suspicion(it));
    let played = state.scenarios.values().filter(|plays| plays.complete > 0).count();
    let scope = if state.lacks_disk_faults() { ", without disk faults" } else { "" };
    let all = counted(state.scenarios.len() as u64, "scenario");
    let played = format!("{played} of {all}{scope}");
    if !findings.is_empty() {
        return (ExitCode::Violation, format!("{} in {played}", count_findings(findings)));
    }
    if let Some(why) = &state.failure {
        return (ExitCode::RunFailed, format!("the system did not start: {why}"));
    }
    match unfinished(state).or_else(|| timeouts.into_iter().find_map(open_question)) {
        Some(why_unknown) => (ExitCode::Undecided, why_unknown),
        None if groups.iter().any(|it| it.is_known(known)) => {
            (ExitCode::Valid, format!("no new violation in {played}"))
        }
        None => (ExitCode::Valid, format!("no violation in {played}")),
    }
}

/// Groups with one title are variants of one finding.
pub(super) fn count_findings<'a>(groups: impl IntoIterator<Item = &'a Group>) -> String {
    let violated = BTreeSet::from_iter(groups.into_iter().map(|it| &it.title));
    counted(violated.len() as u64, "finding")
}

/// The other warnings of runs are about workloads, which the search has written itself.
pub(super) fn no_failover(state: &State) -> Option<Warning> {
    let failover = &state.timing.failover;
    let faults = Vec::from_iter(failover.keys().map(String::as_str)).join(", ");
    let message = format!("no other node took over after any fault of the leader ({faults})");
    state.timing.has_no_failover().then(|| Warning::no_failover(message))
}

/// Whether a group proves no violation, such as a time limit that was exceeded rarely.
pub(super) fn is_suspicion(group: &Group) -> bool {
    match group.stall() {
        Some(Stall::Outage | Stall::Majority | Stall::Replica) => !group.is_established(),
        Some(Stall::Node | Stall::Other) => true,
        Some(Stall::Degraded) | None => {
            group.is_timeout && !group.is_reproduced() && group.count < FREQUENT
        }
    }
}

/// Returns why a suspicion keeps the search from passing, if it does.
fn open_question(group: &Group) -> Option<String> {
    let summary = &group.example.summary;
    let needs = &group.needs;
    match group.stall() {
        Some(Stall::Other) => None,
        _ if group.observation.certainty == Certainty::Unexplained => {
            Some(format!("an outage is unexplained: {summary}"))
        }
        _ if group.awaits_repetition() => {
            Some("an outage is still to be repeated: resume with more --time".into())
        }
        Some(_) if group.is_reproduced() => Some(format!("twice after {needs}: {summary}")),
        Some(_) if !group.was_checked => {
            Some(format!("{summary}, and no repetition had a verdict"))
        }
        Some(_) | None => None,
    }
}

/// Describes a violation that a check saw, but could not blame on the system. Bugs are rare, so
/// other runs that pass do not outweigh it.
pub(super) fn withheld(check: &Report, is_users_limit: bool) -> Option<String> {
    let is_late = is_users_limit && check.is_excused();
    (check.verdict == Verdict::Unknown && (is_late || check.has_possible_violation)).then(|| {
        format!("{}: {}: {}", UnknownCause::PossibleViolation.name(), check.name, check.detail)
    })
}

/// Returns why the runs of one shard prove too little, if so.
pub(super) fn why_unknown(state: &State) -> Option<String> {
    let explored = state.spent.iter().filter(|(purpose, _)| matches!(purpose, Purpose::Explore(_)));
    let (runs, checked) =
        explored.fold((0, 0), |sum, (_, it)| (sum.0 + it.runs, sum.1 + it.checked));
    if let Some(why) = &state.cannot_pass {
        Some(format!("a run without faults cannot pass, so no fault was injected: {why}"))
    } else if state.points.as_ref().is_some_and(Vec::is_empty) {
        let why = "the nodes wrote nothing to `node.data`, so no disk fault can have an effect: keep \
                   their state there, or set `search: { skip: [disk, power_loss] }`";
        Some(why.into())
    } else if let Some(why) = state.possible_violation.as_ref().or(state.missing_evidence.as_ref())
    {
        Some(why.clone())
    } else if runs == 0 {
        Some("no scenario was played: raise --time".into())
    } else if 2 * checked <= runs {
        Some(format!("only {checked} of {} had a verdict", counted(runs, "run")))
    } else {
        let is_complete = state.scenarios.values().any(|plays| plays.complete > 0);
        (!is_complete).then(|| "no scenario was reached".into())
    }
}

/// Returns why some shard proves too little. Merged results need every shard.
fn unfinished(state: &State) -> Option<String> {
    let begun: BTreeSet<_> =
        state.headers.iter().map(|it| (it.shard.count, it.shard.index)).collect();
    for (count, index) in &begun {
        let shard =
            if *count > 1 { format!("shard {}/{count}: ", index + 1) } else { String::new() };
        let why_unknown = match state.endings.get(&(*count, *index)) {
            None => Some("the search has not ended"),
            Some(ending) => ending.why_unknown.as_deref(),
        };
        if let Some(why_unknown) = why_unknown {
            return Some(shard + why_unknown);
        }
    }
    let lacking =
        |(count, _): &(u64, u64)| count - begun.iter().filter(|it| it.0 == *count).count() as u64;
    let missing = if state.is_merged { begun.iter().map(lacking).max().unwrap_or(1) } else { 0 };
    (missing > 0).then(|| format!("no results of {}", counted(missing, "shard")))
}

//! The exit code of a search.

use std::collections::BTreeSet;

use checker::verdict::ExitCode;
use faultline_base::console::counted;

use crate::known::Known;
use crate::search::scenarios::scenario::Family;
use crate::search::state::State;
use crate::search::state::findings::Group;
use crate::search::state::record::Purpose;
use crate::search::state::stalls::{Certainty, Stall};

/// Returns the exit code with its reason.
pub(crate) fn conclude(state: &State, groups: &[Group], known: &Known) -> (ExitCode, String) {
    let (suspicions, findings): (Vec<_>, Vec<_>) =
        groups.iter().filter(|it| !it.is_known(known)).partition(|it| it.is_suspicion());

    let complete = state.scenarios.values().filter(|plays| plays.complete > 0).count();
    let scope = if state.lacks_disk_faults() { ", without disk faults" } else { "" };
    let all = counted(state.scenarios.len(), "scenario");
    let played = format!("{complete} of {all}{scope}");

    if !findings.is_empty() {
        return (ExitCode::Violation, format!("{} in {played}", count_findings(findings)));
    }
    if let Some(why) = &state.failure {
        return (ExitCode::RunFailed, format!("the system did not start: {why}"));
    }
    // An outage may be the reason why the search got no further.
    let unresolved = suspicions.into_iter().find_map(why_unresolved);
    if let Some(why) = unresolved.or_else(|| why_unfinished(state)) {
        return (ExitCode::Undecided, why);
    }

    let new = if groups.iter().any(|it| it.is_known(known)) { "new " } else { "" };
    (ExitCode::Valid, format!("no {new}violation in {played}"))
}

/// Returns the count in words: `2 findings`. Groups with one title are variants of one finding.
pub(crate) fn count_findings<'a>(groups: impl IntoIterator<Item = &'a Group>) -> String {
    let violated = BTreeSet::from_iter(groups.into_iter().map(|it| &it.title));
    counted(violated.len(), "finding")
}

/// Says if no node ever took over from the leader, which a system need not do.
pub(crate) fn no_failover(state: &State) -> Option<String> {
    if !state.timing.has_no_failover() {
        return None;
    }
    let failover = &state.timing.failover;
    let faults = Vec::from_iter(failover.keys().map(String::as_str)).join(", ");
    Some(format!(
        "No other node took over after any fault of the leader ({faults}). To test failover, make \
         sure that the other nodes can vote."
    ))
}

/// Returns why a suspicion keeps the search from passing, if it does.
fn why_unresolved(group: &Group) -> Option<String> {
    let stall = group.stall();
    if stall == Some(Stall::Other) {
        return None;
    }

    let summary = &group.example.summary;
    if group.observation.certainty == Certainty::Unexplained {
        return Some(format!("an outage is unexplained: {summary}"));
    }
    if group.awaits_repetition() {
        return Some("an outage is still to be repeated: resume with more --time".into());
    }

    let is_stall = stall.is_some();
    if is_stall && group.is_reproduced() {
        return Some(format!("twice after {}: {summary}", group.needs));
    }
    if is_stall && !group.was_checked {
        return Some(format!("{summary}, and no repetition had a verdict"));
    }
    None
}

/// Returns why the runs of one shard prove too little, if so.
pub(crate) fn why_unknown(state: &State) -> Option<String> {
    if let Some(why) = &state.cannot_pass {
        return Some(format!("a run without faults cannot pass, so no fault was injected: {why}"));
    }
    let wrote_no_files = state.points.as_ref().is_some_and(Vec::is_empty);
    if wrote_no_files {
        let why = "the nodes wrote nothing to `node.data`, so no disk fault can have an effect: keep \
                   their state there, or set `search: { skip: [disk, power_loss] }`";
        return Some(why.into());
    }
    if let Some(why) = why_one_run_prevents_a_pass(state) {
        return Some(why);
    }

    // Only the runs that explore scenarios count, and most of them need a verdict.
    let mut runs = 0;
    let mut checked = 0;
    for (purpose, spent) in &state.spent {
        if matches!(purpose, Purpose::Explore(_)) {
            runs += spent.runs;
            checked += spent.checked;
        }
    }
    if runs == 0 && state.findings.groups().iter().any(|it| it.stall().is_some()) {
        return Some("the time ended while a cluster was recovering: raise --time".into());
    }
    if runs == 0 {
        return Some("no scenario was played: raise --time".into());
    }
    let most_have_verdict = 2 * checked > runs;
    if !most_have_verdict {
        return Some(format!("only {checked} of {} had a verdict", counted(runs, "run")));
    }

    let complete = || state.scenarios.values().filter(|plays| plays.complete > 0);
    if complete().next().is_none() {
        return Some("no scenario was reached".into());
    }
    // A rest may come without any fault.
    if complete().all(|plays| plays.family == Family::Rest) {
        return Some("only the scenarios with rests were reached: raise --time".into());
    }
    None
}

/// Runs that pass outweigh neither a possible violation nor a lack of evidence.
fn why_one_run_prevents_a_pass(state: &State) -> Option<String> {
    state.possible_violation.as_ref().or(state.missing_evidence.as_ref()).cloned()
}

/// Returns why some shard proves too little. Merged results need every shard.
fn why_unfinished(state: &State) -> Option<String> {
    let begun: BTreeSet<_> =
        state.headers.iter().map(|it| (it.shard.count, it.shard.index)).collect();
    for (count, index) in &begun {
        let shard =
            if *count > 1 { format!("shard {}/{count}: ", index + 1) } else { String::new() };
        let mut endings = Vec::from_iter(state.endings.current());
        endings.retain(|it| (it.shard.count, it.shard.index) == (*count, *index));
        if endings.is_empty() {
            return Some(shard + "the search has not ended");
        }
        // Of several searches of one shard, the worse outcome counts.
        if let Some(why) = endings.iter().filter_map(|it| it.why_unknown.as_deref()).min() {
            return Some(shard + why);
        }
    }

    if !state.is_merged {
        return None;
    }
    match missing_shards(&begun) {
        // A search that was killed has no ending that would say so.
        0 => why_one_run_prevents_a_pass(state),
        missing => Some(format!("no results of {}", counted(missing, "shard"))),
    }
}

/// Counts the shards that have not begun. `begun` has the number of shards and the index of each
/// one that has. Without any, at least one is missing.
fn missing_shards(begun: &BTreeSet<(u64, u64)>) -> u64 {
    let begun_of = |count: u64| begun.iter().filter(|(other, _)| *other == count).count() as u64;
    begun.iter().map(|&(count, _)| count - begun_of(count)).max().unwrap_or(1)
}

//! Progress: while a majority of the voters is healthy, some operation succeeds, or some write.
//!
//! Healthy means that the voters run, reach each other over links that no fault touches, and are
//! reached by clients (`conditions.rs`). Such a majority elects a leader within a few election
//! timeouts and serves. A longer gap is a violation if clients tried the right nodes (`stalls.rs`).
//!
//! The same majority must be healthy throughout, so a membership change restarts the timer. A node
//! that is still starting is not healthy, until `ready.within` is over. A success at a node that is
//! cut off from the majority does not end a gap.

pub(crate) mod stalls;

use std::collections::BTreeMap;

use checker_base::history::History;
use checker_base::quantiles::duration;
use checker_base::report::findings::evidence;
use checker_base::report::{CheckReport, Outage, Violation, fingerprint};
use checker_base::text::seconds;
use checker_base::verdict::Verdict;
use checker_timeline::conditions::{
    HealthyStretch, Period, Premise, SlowLeader, healthy_stretches, periods,
};
use checker_timeline::demands::{Demands, ProgressOf};
use checker_timeline::host::Host;
use checker_timeline::operator;
use checker_timeline::outages::{Gap, Selection, Timeline};
use checker_timeline::plan::ProgressLimit;
use serde_json::json;

use self::stalls::{Stall, Stalls};

/// Name of the check.
pub const NAME: &str = "progress";
/// Why a gap over the limit is no violation.
const NOT_TRIED: &str = ", but the requests of that time do not prove an outage";

/// Checks a run, or says why there was nothing to check.
pub fn check(
    history: &History,
    limit: ProgressLimit,
    demands: &Demands,
    host: &Host,
) -> Result<CheckReport, String> {
    let ProgressLimit { within_ns: within, premise } = limit;
    let periods = &periods(history);
    let timeline = &Timeline::of_majority(history, periods);
    let selection = goal(demands);
    let end = end(timeline, selection).ok_or("no client attempted a write")?;
    if periods.is_empty() {
        return Err("the history does not record which nodes and links were healthy".into());
    }

    // Only a stretch that is longer than the limit can hold a violation.
    let mut stretches = healthy_until(periods, premise, SlowLeader::Excuses, end);
    stretches.retain(|stretch| stretch.to.saturating_sub(stretch.from) > within);
    if stretches.is_empty() {
        return Err(format!("no majority was healthy for more than {}", duration(within)));
    }

    let stalls = Stalls::new(history, timeline, selection, periods);
    let all = stalls.longer_than(0, &stretches);
    let longest = all.first().map_or(0, |stall| stall.gap.length());
    let healthy = healthy_time(&stretches);
    let figures = BTreeMap::from([
        ("healthy_ns".to_string(), json!(healthy)),
        ("longest_gap_ns".to_string(), json!(longest)),
        ("within_ns".to_string(), json!(within)),
    ]);
    let scope = format!(
        "a majority was healthy for {}; longest time without a {} in it: {}; the limit is {}",
        duration(healthy),
        if matches!(selection, Selection::Writes(_)) { "write" } else { "success" },
        duration(longest),
        duration(within)
    );
    let too_long = &all[..all.partition_point(|stall| stall.gap.length() > within)];
    Ok(conclude(&stalls, too_long, within, host, scope).with_figures(figures))
}

/// Returns the times in which a majority was healthy, up to an end.
pub(crate) fn healthy_until(
    periods: &[Period],
    premise: Premise,
    slow_leader: SlowLeader,
    end: u64,
) -> Vec<HealthyStretch> {
    let mut stretches = healthy_stretches(periods, premise, slow_leader, end);
    stretches.retain(|stretch| stretch.from < end);
    stretches.iter_mut().for_each(|stretch| stretch.to = stretch.to.min(end));
    stretches
}

/// Returns what counts as progress.
fn goal(demands: &Demands) -> Selection<'_> {
    if demands.progress == ProgressOf::Writes { Selection::Writes(demands) } else { Selection::All }
}

/// Returns the subject of "… succeeded" in a message.
fn none_of(selection: Selection<'_>) -> &'static str {
    if matches!(selection, Selection::Writes(_)) { "no write" } else { "nothing" }
}

/// Returns until when progress can be expected. The final reads include no writes.
fn end(timeline: &Timeline<'_>, selection: Selection<'_>) -> Option<u64> {
    match selection {
        Selection::Writes(_) => timeline.waits(selection).map(|(_, time)| time.end).max(),
        _ => Some(timeline.end()),
    }
}

/// Builds the report. A stall is a violation if clients tried the right nodes for longer than the
/// limit, unless a slow host or the wait for an operator explains it.
fn conclude(
    stalls: &Stalls<'_>,
    too_long: &[Stall<'_>],
    within: u64,
    host: &Host,
    scope: String,
) -> CheckReport {
    let mut reported: Vec<Gap> = Vec::new();
    let mut violations = Vec::new();
    let mut doubt = None;
    for stall in too_long {
        let Gap { from, to, .. } = stall.gap;
        if reported.iter().any(|other| from < other.to && other.from < to) {
            continue;
        }
        let tried = stalls.proven_time(stall);
        if tried <= within {
            continue;
        }

        let length = duration(stall.gap.length());
        if let Some(exemption) = stalls.exemption(host, stall, tried, within) {
            let what = format!("{} succeeded for {length}", none_of(stalls.selection));
            doubt.get_or_insert_with(|| exemption.report(NAME, &what));
        } else if operator::was_needed(stalls.history, from, to) {
            let what = format!("the cluster waited for an operator for {length}");
            doubt.get_or_insert_with(|| CheckReport::new(NAME, Verdict::Unknown, what));
        } else {
            reported.push(stall.gap);
            violations.push(violation(stalls, stall, within));
        }
    }

    if !violations.is_empty() {
        return CheckReport::invalid(NAME, scope, violations);
    }
    let excuse = if too_long.is_empty() { "" } else { NOT_TRIED };
    doubt.unwrap_or_else(|| CheckReport::new(NAME, Verdict::Valid, scope + excuse))
}

fn violation(stalls: &Stalls<'_>, stall: &Stall<'_>, within: u64) -> Violation {
    let Stall { gap, stretch, .. } = stall;
    let from = seconds(gap.from);
    let to = seconds(gap.to);
    let during = stalls.requests(stall).filter(|(_, wait)| wait.end > gap.from);
    let asked = Vec::from_iter(during.map(|(operation, _)| operation));

    let mut explanation = vec![
        format!(
            "From {} to {} no fault touched {}, their links to each other or to clients.",
            seconds(stretch.from),
            seconds(stretch.to),
            stretch.voters.join(", ")
        ),
        format!(
            "Clients tried {} {} from {from} to {to}; none succeeded in that time.",
            asked.len(),
            if matches!(stalls.selection, Selection::Writes(_)) { "writes" } else { "operations" }
        ),
    ];
    if gap.paused > 0 {
        let paused = duration(gap.paused);
        explanation.push(format!("The {paused} in which none tried do not count."));
    }

    let none = none_of(stalls.selection);
    Violation::new(
        fingerprint!(
            "{none} succeeded for {N}, from {N} to {N}, though a majority was healthy; the limit \
             is {N}"
        ),
        format!(
            "{none} succeeded for {}, from {from} to {to}, though a majority was healthy; the \
             limit is {}",
            duration(gap.length()),
            duration(within)
        ),
        explanation,
    )
    .at(gap.to)
    .with_operations(evidence(asked.first().into_iter().chain(asked.last()).copied().collect()))
    .with_outage(Outage::during(gap.time()))
}

/// The time that the stretches cover together.
fn healthy_time(stretches: &[HealthyStretch]) -> u64 {
    let mut total = 0;
    let mut covered = 0;
    for stretch in stretches {
        total += stretch.to.saturating_sub(stretch.from.max(covered));
        covered = stretch.to.max(covered);
    }
    total
}

//! Compares the times that a report gives with those of the true outage.

use std::ops::Range;

use checker::analysis::Judgement;
use checker::report::CheckReport;

use super::script::{Goal, Kinds, Millis, Script};
use super::truth::{Oracle, length, overlap};

/// Says which figure of a limit on gaps is wrong by more than the pace of the clients.
pub(super) fn wrong_figure(oracle: &Oracle<'_>, verdict: &Judgement) -> Option<&'static str> {
    let Script { goal, trouble, rest, faults, clients, .. } = oracle.script;
    let (report, kinds) = match *goal {
        Goal::Progress(kinds) => (verdict.check("progress")?, kinds),
        Goal::GapMax(kinds) => (verdict.check("availability")?, kinds),
        _ => return None,
    };
    let pace = oracle.pace(kinds) + clients.timeout.min(oracle.pace(Kinds::All)) + 1;
    let attempts = oracle.attempts(kinds, 0);
    // Otherwise the outage of the fault is part of it.
    let is_apart_from_fault = trouble.time.start > faults[0].time.end + pace;
    if attempts.is_empty() || !is_apart_from_fault {
        return None;
    }
    if longest_gap(*goal, report) + pace < length(&attempts) - overlap(&attempts, rest) {
        return Some("the longest gap is too short");
    }

    let reported = outages(report).find(|time| overlap(time, &attempts) > 0 && rest.is_empty())?;
    let right_start = trouble.time.start.saturating_sub(pace)..attempts.start + pace;
    if !right_start.contains(&reported.start) {
        return Some("the outage has a wrong beginning");
    }

    // An outage of one kind goes on while the other only fails.
    let last_kind = if trouble.covers(Kinds::All) { Kinds::All } else { kinds };
    let asked_until = oracle.log.last_ends[&last_kind];
    let latest_end = asked_until.min(trouble.time.end + clients.timeout);
    let right_end = attempts.end.saturating_sub(pace)..=latest_end + pace;
    if right_end.contains(&reported.end) { None } else { Some("the outage has a wrong end") }
}

fn longest_gap(goal: Goal, report: &CheckReport) -> Millis {
    let figure = match goal {
        Goal::GapMax(Kinds::Reads) => &report.figures["longest_gap_by_operation_ns"]["read"],
        Goal::GapMax(Kinds::Writes) => &report.figures["longest_gap_by_operation_ns"]["write"],
        _ => &report.figures["longest_gap_ns"],
    };
    millis(figure.as_u64().unwrap())
}

fn outages(report: &CheckReport) -> impl Iterator<Item = Range<Millis>> {
    let outages = report.violations.iter().filter_map(|violation| violation.outage.as_ref());
    outages.map(|outage| millis(outage.time.start)..millis(outage.time.end))
}

fn millis(nanoseconds: u64) -> Millis {
    nanoseconds / 1_000_000
}

//! No node terminates unexpectedly, and every node starts again after a fault ended it. Nodes that
//! the fault injector killed do not count as long as they are down, and neither do those that end
//! because a fault broke their disk. A node that runs and does not serve leaves the check unknown.
//!
//! A restart policy allows a node to exit, but not to crash.

use std::collections::BTreeMap;

use checker_base::history::History;
use checker_base::nemesis::{Note, ProcessEnd};
use checker_base::quantiles::duration;
use checker_base::report::{BEFORE_DETAIL, CheckReport, LoggedCrash, Violation, fingerprint};
use checker_base::text::counted;
use checker_base::verdict::Verdict;
use checker_timeline::demands::Demands;
use checker_timeline::host::Host;
use checker_timeline::not_ready::NotReady;
use checker_timeline::symptoms::{FailedStart, Symptom};

use super::exemptions::crashes::{Blame, Blamed, Contract, Exemptions};
use super::node_logs;

/// Name of the check.
pub const NAME: &str = "nodes-alive";

/// What a node did. Both are parts of fingerprints, so they never change.
const TERMINATED: &str = "terminated unexpectedly";
const DID_NOT_START: &str = "did not start again on its own data";

/// Checks the history of a run.
pub fn check(history: &History, demands: &Demands, host: &Host, contract: Contract) -> CheckReport {
    let exemptions = Exemptions::of(history, demands, contract);
    let exits = exits(history, &exemptions);
    let (failed_starts, late_starts) = starts(history, &exemptions);
    if let Some(mut report) = failure(&exits, &failed_starts) {
        // `node-logs` may report the same crash by its message, so link the two fingerprints.
        let logged = exemptions.processes.all_exits(history).flat_map(|it| logged(&it, history));
        let fingerprints = report.fingerprints();
        report.logged_crashes = logged.filter(|it| fingerprints.contains(&it.exit)).collect();
        return report;
    }

    // A node that runs but does not serve may only be slow.
    if let Some(start) = late_starts.first() {
        return late_start(start, host);
    }
    let (damaged, not_ready): (Vec<_>, Vec<_>) =
        NotReady::all(history).partition(|node| exemptions.refuses_damaged_files(&node.symptom()));
    if let Some(first) = not_ready.first() {
        let all = Vec::from_iter(not_ready.iter().map(NotReady::describe));
        return never_ready(all.join("; "), first, host);
    }

    let mut detail = all_alive(exits.exempt, &damaged);
    if let Some(allowed) = supervised_exits(history, &exemptions) {
        detail += &format!("; {allowed}");
    }
    CheckReport::new(NAME, Verdict::Valid, detail)
}

/// Collects the unexpected exits, each with what is to blame for it.
fn exits<'a>(history: &'a History, exemptions: &Exemptions<'a>) -> Blamed {
    let died = Note::NodeDied.lines(history).map(Symptom::of);
    // The system file expects these exits, but it cannot mean a segmentation fault.
    let expected = Note::NodeExited.lines(history).map(Symptom::of);
    let crashed = expected.filter(Symptom::died_of_memory_error);
    let mut exits = Blamed::default();
    let gave_up = exemptions.processes.gave_up(history).filter(|exit| !exit.is_supervised());
    for exit in died.chain(gave_up).chain(crashed) {
        exits.add(violation(&exit, TERMINATED), exemptions.blame(&exit));
    }
    exits
}

/// Counts the exits that a restart policy or a change of members allows, by node and status,
/// because a pass must not hide them.
fn supervised_exits<'a>(history: &'a History, exemptions: &Exemptions<'a>) -> Option<String> {
    let mut counts = BTreeMap::<_, usize>::new();
    for exit in exemptions.processes.all_exits(history).filter(Symptom::is_supervised) {
        *counts.entry((exit.node, exit.evidence.status().unwrap_or_default())).or_default() += 1;
    }
    if counts.is_empty() {
        return None;
    }

    let mut words = Vec::new();
    for ((node, status), count) in counts {
        words.push(format!("{} of {node} ({status})", counted(count, "exit")));
    }
    Some(format!("expected {}", words.join(", ")))
}

/// Returns the starts that failed, and those that were only late.
fn starts<'a>(history: &'a History, exemptions: &Exemptions<'a>) -> (Blamed, Vec<Symptom<'a>>) {
    let mut failed = Blamed::default();
    let mut late = Vec::new();
    for start in exemptions.processes.failed_starts(history) {
        let symptom = start.symptom;
        let blame = exemptions.blame(&start.symptom);
        if may_fail(&start) || blame == Blame::Fault {
            continue;
        }
        // It is unknown how long a program may take to read its data.
        let is_still_running = symptom.evidence.waited_ns().is_some();
        if is_still_running {
            late.push(symptom);
            continue;
        }
        failed.add(violation(&symptom, DID_NOT_START), blame);
    }
    (failed, late)
}

/// Whether a node may refuse to start: the fault took its data away (`aside`) or damaged it.
fn may_fail(start: &FailedStart<'_>) -> bool {
    let FailedStart { line, symptom } = start;
    let has_other_data = line.aside().is_some() || line.refused_damaged_data().is_some();
    has_other_data && !symptom.died_of_memory_error()
}

/// Reports the exits and failed starts that no fault exempts, if there are any.
fn failure(exits: &Blamed, starts: &Blamed) -> Option<CheckReport> {
    let mut details = Vec::new();
    let mut violations = Vec::new();
    for (found, what) in [(exits, "terminated unexpectedly"), (starts, "did not start again")] {
        if !found.violations.is_empty() {
            details.push(format!("{} {what}", counted(found.violations.len(), "node")));
            violations.extend_from_slice(&found.violations);
        }
    }
    if violations.is_empty() {
        return exits.doubt(NAME).or_else(|| starts.doubt(NAME));
    }
    Some(CheckReport::invalid(NAME, details.join("; "), violations))
}

/// The report on nodes that the harness awaited in vain, and that may only be slow.
fn never_ready(late: String, first: &NotReady<'_>, host: &Host) -> CheckReport {
    let (from, to) = first.wait();
    let half_of_wait = (to - from) / 2;
    match host.outage_exemption(from, to, half_of_wait) {
        None => CheckReport::new(NAME, Verdict::Unknown, late),
        Some(exemption) => exemption.report(NAME, &late),
    }
}

/// Describes a pass, with the exits and refused starts that a fault explains.
fn all_alive(explained: usize, damaged: &[NotReady<'_>]) -> String {
    let mut detail = "no node terminated unexpectedly".to_string();
    if explained > 0 {
        let count = counted(explained, "node");
        detail += &format!("; {count} terminated after a fault had broken the disk");
    }
    for node in damaged {
        detail += &format!("; on files that a fault had damaged, {}", node.describe());
    }
    detail
}

/// The report if a node that ran was not ready in time.
fn late_start(start: &Symptom<'_>, host: &Host) -> CheckReport {
    let waited = start.evidence.waited_ns().unwrap_or_default();
    let late = format!("{} was not ready {} after its restart", start.node, duration(waited));
    match host.mostly_slow(start.time.saturating_sub(waited), start.time) {
        None => CheckReport::new(NAME, Verdict::Unknown, late + ", and may need longer"),
        Some(exemption) => exemption.report(NAME, &late),
    }
}

/// Describes an exit or a failed start. Its fingerprint has a signature, which consists of the
/// signal or exit code, the crash message, and a detail.
fn violation(symptom: &Symptom<'_>, what: &str) -> Violation {
    let Symptom { node, time, evidence, .. } = symptom;
    let status = evidence.status().unwrap_or("for an unknown reason");
    let end = evidence.end();
    let message = evidence.crash().and_then(|crash| crash.what());
    let mut signature = Vec::from_iter(end.iter().map(ProcessEnd::name));
    signature.extend(message.map(String::from));
    let detail = evidence.crash_detail().map(|detail| format!("{BEFORE_DETAIL}{detail}"));
    let detail = detail.unwrap_or_default();

    // The status has the exit code already, but only the number of a signal.
    let repeats_status = end.as_ref().is_some_and(|end| end.signal().is_none());
    let headline_parts = if repeats_status { &signature[1..] } else { &signature[..] };
    let headline = headline_parts.join(", ");
    let summary = if headline.is_empty() {
        format!("{node} {what} ({status}){detail}")
    } else {
        format!("{node} {what} ({status}): {headline}{detail}")
    };

    let signature = signature.join(", ");
    let fingerprint = if signature.is_empty() {
        fingerprint!("{node} {what}")
    } else {
        fingerprint!("{node} {what}").with_signature(&(signature + &detail))
    };

    let quote = Vec::from_iter(symptom.crash_lines().chain(evidence.crash_detail_log()));
    let (title, log) = if quote.is_empty() {
        ("Its log ends with:", evidence.log().collect())
    } else {
        ("Its log, from the error on:", quote)
    };
    let mut explanation = Vec::from_iter(std::iter::once(title).chain(log).map(String::from));
    if symptom.died_of_memory_error() && !end.is_some_and(|end| end.is_never_deliberate()) {
        explanation[0].insert_str(0, "It had a memory error, which no fault exempts. ");
    }
    // An exit during a fault may be recorded only when that ends.
    Violation::new(fingerprint, summary, explanation).at(evidence.ended_ns().unwrap_or(*time))
}

/// Pairs the fingerprints that an exit can have with that of its message in `node-logs`, if any.
fn logged(exit: &Symptom<'_>, history: &History) -> Vec<LoggedCrash> {
    let Some(line) = node_logs::fingerprint_of_crash(exit, history) else { return Vec::new() };
    let fatal = exit.evidence.crash().and_then(|crash| crash.fatal()) == Some(true);
    let exits = [TERMINATED, DID_NOT_START].map(|what| violation(exit, what).fingerprint);
    exits
        .map(|exit| LoggedCrash { exit: format!("{NAME}: {exit}"), line: line.clone(), fatal })
        .into()
}

#[cfg(test)]
mod tests;

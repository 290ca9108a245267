//! What a run must show beside the absence of violations (`docs/verdicts.md`), and what it must
//! show before a crash or an outage is attributed to the system.

use std::collections::BTreeSet;
use std::time::Duration;

use super::fault_reactions::is_memory_error;
use super::faults_effective::by_fault;
use super::{availability, convergence, node_logs, nodes_alive, progress, recovery, state_digests};
use crate::history::{Cause, Event, History, Stage, View};
use crate::nemesis::{FaultKind, FaultLine, Note};
use crate::properties::answers::is_served;
use crate::text::counted;
use crate::text::{escaped, name};
use crate::verdict::{CheckReport, POSSIBLE_VIOLATION, Verdict, Violation};

/// Name of the check.
pub const NAME: &str = "evidence";

/// How the error of an operation begins if its response claims success, and makes no sense.
pub const NOT_UNDERSTOOD: &str = "not understood: ";

/// The name of the lines that say that a node saw the disk of another one lose power. Their value
/// has that `owner`, and the time `since` when the disk was away.
pub const SHARED_DISK_LOST: &str = "shared-disk-lost";

/// How long clients wait after the heal if the workload sets no limit.
const RECOVERY_WAIT: Duration = Duration::from_secs(10);

/// The most characters that are shown of an error.
const ERROR_CHARS_MAX: usize = 400;

/// The checks that an outage violates.
const OF_OUTAGES: [&str; 3] = [availability::NAME, progress::NAME, recovery::NAME];
/// The checks that a crash violates, at a certain time.
const OF_CRASHES: [&str; 2] = [nodes_alive::NAME, node_logs::NAME];

/// Reports the evidence that a run lacks, if any. With a limit for it, `recovery` checks that the
/// system serves at the end.
pub(crate) fn check(history: &History, has_recovery_limit: bool) -> Option<CheckReport> {
    let not_serving = if has_recovery_limit { None } else { not_serving(history) };
    let doubts = [not_serving, state_elsewhere(history), not_understood(history)];
    let doubts: Vec<_> = doubts.into_iter().flatten().collect();
    (!doubts.is_empty()).then(|| CheckReport::new(NAME, Verdict::Unknown, doubts.join("; ")))
}

/// Makes a violation unknown if the test setup can have caused it, and names that cause.
/// `is_eventual`: the check requires changes to spread. `may_be_misaddressed`: the user wrote the
/// requests.
pub(crate) fn attribute(
    report: &mut CheckReport,
    history: &History,
    is_eventual: bool,
    may_be_misaddressed: bool,
) {
    if report.verdict == Verdict::Valid {
        return;
    }
    let is_among = |names: &[&str]| names.contains(&report.name.as_str());
    let is_outage = is_among(&OF_OUTAGES);
    let is_lag = is_eventual || is_among(&[convergence::NAME]) || is_digest_lag(report, history);
    let cause = if is_among(&OF_CRASHES) && report.verdict == Verdict::Invalid {
        let causes = report.violations.iter().map(|crash| cause_of_crash(crash, history));
        causes.reduce(|first, other| other.and(first)).flatten()
    } else if is_outage || is_lag || is_among(&OF_CRASHES) || report.name == NAME {
        unsupported(history, |_| true).or_else(|| outage_by_shared_disk(history))
    } else {
        None
    };
    let is_misaddressed = is_outage && may_be_misaddressed && report.verdict == Verdict::Invalid;
    if let Some(cause) = cause.or_else(|| never_served(history).filter(|_| is_misaddressed)) {
        let summary = report.violations.first().map(|violation| &violation.summary);
        report.detail = format!("{}, but {cause}", summary.unwrap_or(&report.detail));
        if report.verdict == Verdict::Invalid {
            report.figures.insert(POSSIBLE_VIOLATION.into(), true.into());
        }
        report.verdict = Verdict::Unknown;
        report.violations.clear();
    }
}

/// Names the kinds of operations that were served before the heal, and only refused after it.
fn not_serving(history: &History) -> Option<String> {
    let (drive, heal) = (history.phase("drive")?.time, history.phase("heal")?.time);
    let after = || history.views().filter(|operation| operation.invoked_time() >= heal);
    let mut kinds: BTreeSet<_> = after().map(|operation| operation.kind()).collect();
    for operation in after().filter(is_served) {
        kinds.remove(operation.kind());
    }
    let served = history.views().filter(|it| it.invoked_time() >= drive && is_served(it));
    let lost: BTreeSet<_> = served.map(|it| it.kind()).filter(|f| kinds.contains(f)).collect();
    if lost.is_empty() || !recovery::could_recover(history, heal, RECOVERY_WAIT) {
        return None;
    }
    let last = after().rfind(|operation| lost.contains(operation.kind()))?;
    let kinds: Vec<_> = lost.iter().map(|f| format!("no {}", name(f))).collect();
    Some(format!("the system served {} after the heal{}", kinds.join(" and "), last_error(&last)))
}

/// Says so if the disks that faults act on do not hold the state of the system.
fn state_elsewhere(history: &History) -> Option<String> {
    let line = FaultLine::of(Note::StateElsewhere.lines(history).next()?);
    let files = line.files().map(name).collect::<Vec<_>>().join(", ");
    let sign = match line.acknowledged() {
        Some(writes) => {
            let writes = counted(writes as usize, "write");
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
fn not_understood(history: &History) -> Option<String> {
    let spans = damaging_spans(history);
    let is_damaged = |operation: &View<'_>| {
        let (began, ended) = (operation.invoked_time(), operation.completed_time());
        spans.iter().any(|(from, to)| began <= *to && ended.is_none_or(|ended| *from <= ended))
    };
    let mut errors = history.views().filter_map(|operation| {
        let error = operation.error()?.trim_start_matches(NOT_UNDERSTOOD);
        (operation.cause() == Some(Cause::NotUnderstood) && !is_damaged(&operation))
            .then(|| (operation.f(), error))
    });
    let (f, error) = errors.next()?;
    Some(format!(
        "{} could not be checked; the first, to {}: {}",
        counted(1 + errors.count(), "response"),
        name(f),
        printable(error)
    ))
}

/// Returns the times in which a fault can have truncated or corrupted a response on its way.
fn damaging_spans(history: &History) -> Vec<(u64, u64)> {
    let [done, ends] = [Stage::Done, Stage::End].map(|stage| by_fault(history, stage));
    let faults = by_fault(history, Stage::Plan).into_iter().map(|(id, plan)| {
        let lasts =
            plan.f == FaultKind::Restart.start() || plan.value["packets"]["undetected"] == true;
        let end = if lasts { ends.get(&id) } else { done.get(&id) };
        (plan.time, end.map_or(plan.time, |end| end.time))
    });
    let deaths = Note::NodeDied.lines(history).map(|line| (line.time, line.time));
    faults.chain(deaths).collect()
}

/// Whether a report compares digests without an index, which differ if a node is behind.
fn is_digest_lag(report: &CheckReport, history: &History) -> bool {
    report.name == state_digests::NAME && state_digests::are_without_index(history)
}

/// Names what the harness had refused a node before its crash. Nothing explains a data race.
fn cause_of_crash(crash: &Violation, history: &History) -> Option<String> {
    let node = crash.summary.split(' ').next();
    let is_earlier = |line: &Event| line.node.as_deref() == node && Some(line.time) <= crash.time;
    let is_bug = crash.explanation.iter().any(|line| is_memory_error(&line.to_lowercase()));
    let lost_disk = || lost_shared_disk(history, node, 0, crash.time?);
    unsupported(history, is_earlier).or_else(lost_disk).filter(|_| !is_bug)
}

/// Says so if a node, or any node, lost a shared disk between two times. A process that survives
/// the power loss of its disk gets I/O errors that no real machine would show it.
pub(super) fn lost_shared_disk(
    history: &History,
    node: Option<&str>,
    from: u64,
    to: u64,
) -> Option<String> {
    let line = history.nemesis().iter().filter(|line| line.f == SHARED_DISK_LOST).find(|line| {
        let overlaps = from <= line.time && line.value["since"].as_u64() <= Some(to);
        overlaps && (node.is_none() || node == line.node.as_deref())
    })?;
    let (node, owner) = (name(line.node.as_deref()?), name(line.value["owner"].as_str()?));
    Some(format!("{node} shares the data of {owner}, whose power loss can cause I/O errors there"))
}

/// The same for any node whose errors can cause an outage. A test client that survives starts new
/// commands, which see a working disk.
fn outage_by_shared_disk(history: &History) -> Option<String> {
    let has_died = |line: &Event| Note::NodeDied.lines(history).any(|it| it.node == line.node);
    let mut lines = history.nemesis().iter().filter(|line| line.f == SHARED_DISK_LOST);
    let line = lines.find(|line| line.value["is_client"] != true || has_died(line))?;
    lost_shared_disk(history, line.node.as_deref(), 0, u64::MAX)
}

/// Names what the harness refused.
pub(super) fn unsupported(history: &History, counts: impl Fn(&Event) -> bool) -> Option<String> {
    let lines = Note::Unsupported.lines(history).filter(|line| counts(line));
    let what: BTreeSet<_> = lines.filter_map(|event| FaultLine::of(event).what()).collect();
    let what: Vec<_> = what.into_iter().map(escaped).collect();
    (!what.is_empty()).then(|| format!("Faultline does not support {}", what.join("; ")))
}

/// Says so if nothing shows that the requests can succeed at all.
fn never_served(history: &History) -> Option<String> {
    let last = history.views().last().filter(|_| !history.views().any(|it| is_served(&it)))?;
    Some(format!(
        "it served nothing before either{}: check the addresses and requests of the clients",
        last_error(&last)
    ))
}

/// Formats an error, which the harness has shortened already.
pub(super) fn printable(error: &str) -> String {
    escaped(&error.chars().take(ERROR_CHARS_MAX).collect::<String>())
}

fn last_error(last: &View<'_>) -> String {
    last.error()
        .map_or_else(String::new, |error| format!(" (the last error: {})", printable(error)))
}

#[cfg(test)]
mod tests {
    use super::super::faults_effective::tests::nemesis;
    use super::*;
    use crate::history::tests::{history, of_nemesis};

    const SECOND: u64 = 1_000_000_000;

    #[test]
    fn kind_that_is_only_refused_after_the_heal_is_named_if_clients_waited() {
        let check = |second: &str, end: u64| {
            let history = history(&[
                (0, r#"nemesis info phase {"phase":"drive"}"#),
                (1, "0 invoke write 1"),
                (2, "0 ok write 1"),
                (3, r#"nemesis info phase {"phase":"heal"}"#),
                (4, "0 invoke write 2"),
                (5, second),
                (end, r#"nemesis info phase {"phase":"final-reads"}"#),
                (end, r#"nemesis info phase {"phase":"end"}"#),
            ]);
            check(&history, false).map(|report| report.detail)
        };
        let detail = check("0 fail write 2 read-only", 11 * SECOND).unwrap();
        assert_eq!(detail, "the system served no write after the heal (the last error: read-only)");
        assert_eq!(check("0 ok write 2", 11 * SECOND), None);
        assert_eq!(check("0 fail write 2 read-only", SECOND), None, "as in early releases");
    }

    #[test]
    fn disk_that_only_a_test_client_shares_explains_no_outage() {
        let cause = |value| {
            let line = Event { node: Some("n1".into()), ..nemesis(SHARED_DISK_LOST, value) };
            outage_by_shared_disk(&of_nemesis(vec![line]))
        };
        assert!(cause(r#"{"owner":"db","since":0,"is_client":false}"#).is_some());
        assert!(cause(r#"{"owner":"db","since":0,"is_client":true}"#).is_none());
    }

    #[test]
    fn only_crashes_and_outages_after_an_unsupported_call_are_unknown() {
        let line = nemesis("unsupported", r#"{"what":"io_submit"}"#);
        let history = of_nemesis(vec![Event { time: 5, node: Some("n1".into()), ..line }]);
        let attributed = |check: &str, time| {
            let (summary, time) = ("n1 broke".to_string(), Some(time));
            let (explanation, operations, cycle) = (vec![], vec![], vec![]);
            let violation = Violation { summary, time, key: None, explanation, operations, cycle };
            let mut report = CheckReport::invalid(check, "", vec![violation]);
            attribute(&mut report, &history, false, true);
            report
        };
        for check in [nodes_alive::NAME, recovery::NAME] {
            let report = attributed(check, 6);
            assert_eq!(report.verdict, Verdict::Unknown);
            assert_eq!(report.detail, "n1 broke, but Faultline does not support io_submit");
            assert!(report.figures.contains_key(POSSIBLE_VIOLATION));
        }
        assert_eq!(attributed(nodes_alive::NAME, 4).verdict, Verdict::Invalid);
        assert_eq!(attributed("linearizable", 6).verdict, Verdict::Invalid);
    }
}

//! Failures that the test setup can have caused. They are unknown, never a pass.
//!
//! For example, a node makes a system call that Faultline does not support, gets an error, and
//! stops serving. On a real machine the call would have worked. The history has a line for each
//! such *refusal*. It is *open*, and can explain a failure, until service shows that it was
//! harmless: a write on any node for an outage, and an operation on that node for its crash or lag.
//! Some refusals stay open (see [`is_lasting`]).

use std::collections::BTreeSet;

use super::super::demands::Demands;
use super::super::evidence::{self, SHARED_DISK_LOST, last_error};
use super::super::{
    availability, convergence, nodes_alive, operations, progress, recovery, state_digests,
};
use super::completed_between;
use crate::history::{Event, History, View};
use crate::nemesis::{FaultLine, INTERRUPTED_CALLS, Note, dropped};
use crate::properties::answers::is_served;
use crate::properties::host::EXCUSED;
use crate::text::{escaped, name};
use crate::verdict::{CheckReport, POSSIBLE_VIOLATION, Verdict};

/// The checks that an outage violates.
const OF_OUTAGES: [&str; 3] = [availability::NAME, progress::NAME, recovery::NAME];

/// A process needs a moment to exit, in which its other threads still serve. In nanoseconds.
const TIME_TO_EXIT: u64 = 100_000_000;

/// Makes an outage or a lag unknown if the test setup can have caused it, and names that cause.
/// `is_eventual`: the check requires changes to spread. `may_be_misaddressed`: the user wrote the
/// requests.
pub(crate) fn attribute(
    report: &mut CheckReport,
    history: &History,
    is_eventual: bool,
    may_be_misaddressed: bool,
) {
    // There is no failure, or it has an explanation already.
    if report.verdict == Verdict::Valid || report.figures.contains_key(POSSIBLE_VIOLATION) {
        return;
    }
    let is_outage = OF_OUTAGES.contains(&report.name.as_str());
    let lacks_service = [evidence::NAME, operations::NAME].contains(&report.name.as_str());
    let refusals = if is_outage || lacks_service {
        refusals_without_later_write(history)
    } else if is_eventual || shows_node_behind(report, history) {
        // For an eventual model this covers every violation, not only an update that is late.
        open_refusals(history, u64::MAX, |_| true)
    } else {
        // A node that stops serving cannot violate the other checks, such as linearizability.
        return;
    };
    // A slow host may have made the violation unknown already.
    let saw_violation = report.verdict == Verdict::Invalid || report.figures.contains_key(EXCUSED);
    let mut cause = refusals.or_else(|| outage_by_shared_disk(history));
    // Requests to a wrong port look like an outage that lasts the whole run.
    if is_outage && saw_violation && may_be_misaddressed {
        cause = cause.or_else(|| never_served(history));
    }
    let Some(cause) = cause else { return };

    let summary = report.violations.first().map(|violation| &violation.summary);
    report.detail = format!("{}, but {cause}", summary.unwrap_or(&report.detail));
    // This cause is more specific than a slow host.
    report.figures.remove(EXCUSED);
    report.figures.extend(saw_violation.then(|| (POSSIBLE_VIOLATION.into(), true.into())));
    report.verdict = Verdict::Unknown;
    report.violations.clear();
}

/// Whether a report may only mean that a node has not caught up, or does not respond.
fn shows_node_behind(report: &CheckReport, history: &History) -> bool {
    match report.name.as_str() {
        convergence::NAME => true,
        // Digests at the same index must be equal however far behind a node is.
        state_digests::NAME => state_digests::are_without_index(history),
        // A violation of this check is a crash, which `cause_of_crash` has considered.
        nodes_alive::NAME => report.verdict == Verdict::Unknown,
        _ => false,
    }
}

/// Only writes may need a refused call, so later reads do not show that it was harmless.
fn refusals_without_later_write(history: &History) -> Option<String> {
    let demands = Demands::of(history);
    let is_served_write = |it: View<'_>| demands.is_write(&it) && is_served(&it);
    unsupported(history, |line| {
        is_lasting(line) || !completed_between(history, line.time, u64::MAX).any(is_served_write)
    })
}

/// Names what in the setup can have made a node crash.
pub(super) fn cause_of_crash(history: &History, node: &str, time: u64) -> Option<String> {
    open_refusals(history, time, |line| line.node.as_deref() == Some(node))
        .or_else(|| lost_shared_disk(history, Some(node), 0, time))
}

/// Names what the harness had refused nodes before a time, unless they have served since.
pub(crate) fn open_refusals(
    history: &History,
    time: u64,
    counts: impl Fn(&Event) -> bool,
) -> Option<String> {
    let is_open = |line: &Event| is_lasting(line) || !has_served_since(history, line, time);
    unsupported(history, |line| line.time <= time && counts(line) && is_open(line))
}

/// A node that never serves clients itself, such as one behind a proxy, serves with its cluster.
fn has_served_since(history: &History, refusal: &Event, until: u64) -> bool {
    let is_own = |operation: &View<'_>| operation.node() == refusal.node.as_deref();
    let since = refusal.time.saturating_add(TIME_TO_EXIT);
    let mut served = completed_between(history, since, until).filter(is_served);
    match history.views().any(|operation| is_own(&operation) && is_served(&operation)) {
        true => served.any(|operation| is_own(&operation)),
        false => served.next().is_some(),
    }
}

/// Whether a refusal is a fault that never heals. A node gets no error for a dropped packet, so it
/// cannot do without it as it can without a call. A signal may interrupt any later call too.
fn is_lasting(refusal: &Event) -> bool {
    FaultLine::of(refusal)
        .what()
        .is_some_and(|what| dropped::ALL.contains(&what) || what == INTERRUPTED_CALLS)
}

fn unsupported(history: &History, counts: impl Fn(&Event) -> bool) -> Option<String> {
    let lines = Note::Unsupported.lines(history).filter(|line| counts(line));
    let what: BTreeSet<_> = lines.filter_map(|event| FaultLine::of(event).what()).collect();
    let what: Vec<_> = what.into_iter().map(escaped).collect();
    (!what.is_empty()).then(|| format!("Faultline does not support {}", what.join("; ")))
}

/// Says so if a node, or any node, lost a shared disk between two times. A process that survives
/// the power loss of its disk gets I/O errors that no real machine would show it.
pub(crate) fn lost_shared_disk(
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
/// commands, which see a working disk. The times of the outage and the loss are not compared.
fn outage_by_shared_disk(history: &History) -> Option<String> {
    let has_died = |line: &Event| Note::NodeDied.lines(history).any(|it| it.node == line.node);
    let mut lines = history.nemesis().iter().filter(|line| line.f == SHARED_DISK_LOST);
    let line = lines.find(|line| line.value["is_client"] != true || has_died(line))?;
    lost_shared_disk(history, line.node.as_deref(), 0, u64::MAX)
}

/// Says so if nothing shows that the requests can succeed at all.
fn never_served(history: &History) -> Option<String> {
    let last = history.views().last().filter(|_| !history.views().any(|it| is_served(&it)))?;
    Some(format!(
        "it served nothing before either{}: check the addresses and requests of the clients",
        last_error(&last)
    ))
}

#[cfg(test)]
mod tests {
    use super::super::super::faults_effective::tests::nemesis;
    use super::*;
    use crate::history::tests::of_nemesis;

    #[test]
    fn disk_that_only_a_test_client_shares_explains_no_outage() {
        let cause = |value| {
            let line = Event { node: Some("n1".into()), ..nemesis(SHARED_DISK_LOST, value) };
            outage_by_shared_disk(&of_nemesis(vec![line]))
        };
        assert!(cause(r#"{"owner":"db","since":0,"is_client":false}"#).is_some());
        assert!(cause(r#"{"owner":"db","since":0,"is_client":true}"#).is_none());
    }
}

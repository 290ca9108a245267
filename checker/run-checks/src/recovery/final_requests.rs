//! Judges the requests with which the harness asked for each kind, key and node in the end.

use std::time::Duration;

use checker_base::history::History;
use checker_base::quantiles::duration;
use checker_base::report::{CheckReport, Fingerprint, Outage, Violation, fingerprint};
use checker_base::text::{counted, name, printable, seconds};
use checker_base::verdict::Verdict;
use checker_timeline::demands::Demands;
use checker_timeline::final_requests::{FinalRequests, Place, Unserved};
use checker_timeline::host::Host;

use super::{NAME, why_unable, with_article};
use crate::exemptions::crashes::{Contract, Exemptions};

/// Judges the first final request that was never served, if there is one.
pub(super) fn failure(
    history: &History,
    within: Duration,
    demands: &Demands,
    host: &Host,
) -> Option<CheckReport> {
    let mut unserved = FinalRequests::of(history)?.unserved.into_iter();
    let request = unserved.find(|it| !is_refusal_of_damaged_files(it, history, demands))?;
    Some(judge(&request, history, history.phase("heal")?.time, within, host))
}

/// Returns the part of a report that says how many were served.
pub(super) fn count(history: &History) -> String {
    FinalRequests::of(history)
        .map_or_else(String::new, |it| format!("; {} served", counted(it.served, "final request")))
}

fn is_refusal_of_damaged_files(request: &Unserved, history: &History, demands: &Demands) -> bool {
    let Place::Node { node, incarnation } = &request.place else { return false };
    let exemptions = Exemptions::of(history, demands, Contract::AnyProgram);
    exemptions.runs_on_damaged_files((node, *incarnation))
}

fn judge(
    request: &Unserved,
    history: &History,
    heal: u64,
    within: Duration,
    host: &Host,
) -> CheckReport {
    let Unserved { from, to, attempts, error, .. } = request;
    let (what, fingerprint) = describe(request);
    let limit = within.as_nanos() as u64;
    let waited = to.saturating_sub(*from);
    if let Some(why) = why_unable(history, heal) {
        return CheckReport::new(NAME, Verdict::Unknown, format!("{what}, but {why}"));
    }
    if waited < limit {
        let detail = format!("{what}, but the run gave up after {}", duration(waited));
        return CheckReport::new(NAME, Verdict::Unknown, detail);
    }
    if let Some(exemption) = host.exemption(*from, *to, limit) {
        return exemption.report(NAME, &what);
    }

    let summary = format!("{what} ({}); the limit is {} s", printable(error), within.as_secs_f64());
    let explanation = format!(
        "It had before. After the final reads, new clients tried {} from {} to {}.",
        counted(*attempts, "time"),
        seconds(*from),
        seconds(*to)
    );
    let violation = Violation::new(fingerprint, summary.clone(), vec![explanation]);
    let violation = violation.at(heal).with_outage(Outage::during(heal..*to));
    CheckReport::invalid(NAME, summary, vec![violation])
}

/// Says what was never served. A kind and a key have the fingerprint that they get from clients.
fn describe(request: &Unserved) -> (String, Fingerprint) {
    let kind = &request.kind;
    let what = with_article(&name(kind));
    match &request.place {
        Place::Anywhere => (
            format!("in the end the system never served {what} again"),
            fingerprint!("after the heal the system never served a {kind} again; the limit is {N}"),
        ),
        Place::Key { key } => (
            format!("in the end the system never served {what} of {} again", name(key)),
            fingerprint!(
                "after the heal the system never served a {kind} of one key again; the limit is {N}"
            ),
        ),
        Place::Node { node, .. } => (
            format!("in the end {} never served {what} again", name(node)),
            fingerprint!("after the heal one node never served a {kind} again; the limit is {N}"),
        ),
    }
}

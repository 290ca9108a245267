//! Adds to the explanation of a violation what a client did after it had lost a response.
//!
//! For example: `add 15` sent a PUT, got a 500 instead of the response, sent it again, got 412, and
//! committed once more. That is the bug, of which the check sees only a duplicate.

use std::collections::BTreeMap;
use std::ops::Range;

use checker_base::history::{Access, Event, History, Outcome, View};
use checker_base::nemesis::{FaultLine, Note};
use checker_base::report::{OperationReport, Violation};
use checker_base::text::{counted, describe_operation, name, printable, seconds};
use checker_base::verdict::FaultReport;
use checker_timeline::lost_responses::{HitOperation, hit_operations};

use super::judgement::Judgement;
use crate::checks::Class;

/// The most operations whose requests one violation lists.
const OPERATIONS_MAX: usize = 2;
/// The most requests that are named after a lost response.
const REQUESTS_MAX: usize = 8;
/// The kind of fault that loses responses.
const RESPONSES: &str = "responses";

/// The lost responses of a run.
pub(super) struct LostResponses<'a> {
    history: &'a History,
    faults: &'a [FaultReport],
    /// By their processes and the times of their invocations, as a proof names them.
    hit: BTreeMap<(u64, u64), HitOperation<'a>>,
}

/// Extends the violations of safety.
pub(super) fn explain(verdict: &mut Judgement, history: &History) {
    if Note::ResponseLost.lines(history).next().is_none() {
        return;
    }
    let lost = LostResponses::of(history, &verdict.faults);
    for check in verdict.checks.iter_mut().filter(|check| Class::of(check) == Class::Safety) {
        for violation in &mut check.violations {
            let steps = lost.of_violation(violation);
            violation.explanation.extend(steps);
        }
    }
}

impl<'a> LostResponses<'a> {
    pub(super) fn of(history: &'a History, faults: &'a [FaultReport]) -> Self {
        let mut hit = BTreeMap::new();
        for it in hit_operations(history) {
            hit.insert((it.operation.process(), it.operation.invoked_time()), it);
        }
        Self { history, faults, hit }
    }

    /// Describes the lost response that may have led to the first failure of an outage. `time` is
    /// from the beginning of its incident to the end of that failure.
    pub(super) fn before_outage(&self, first_failure: View<'_>, time: Range<u64>) -> Vec<String> {
        let key = first_failure.key();
        let candidates =
            self.recent(key.as_deref(), time.end).filter(|it| it.loss.time >= time.start);
        // A client that gave up is more likely to have left something broken.
        let rank = |it: &&HitOperation<'_>| {
            (was_applied(it), it.operation.outcome() != Outcome::Ok, it.loss.time)
        };
        candidates.max_by_key(rank).map(|it| describe(it, "In that incident, ")).unwrap_or_default()
    }

    fn of_violation(&self, violation: &Violation) -> Vec<String> {
        let in_proof = violation.operations.iter();
        let mut in_proof = Vec::from_iter(in_proof.filter_map(|it| self.hit.get(&id(it))));
        if in_proof.iter().any(|it| may_write(it)) {
            in_proof.retain(|it| may_write(it));
        }
        if !in_proof.is_empty() {
            return in_proof.iter().take(OPERATIONS_MAX).flat_map(|it| describe(it, "")).collect();
        }
        if let Some(step) = violation.operations.iter().find_map(|it| self.between_nodes(it)) {
            return vec![step];
        }

        // The proof that a counter is too high cannot say which addition was repeated.
        let Some(time) = violation.time.filter(|_| !violation.operations.is_empty()) else {
            return Vec::new();
        };
        let recent = self.recent(violation.key.as_deref(), time);
        let publish = violation.operations.iter().find(|it| it.operation.starts_with("publish "));
        let likeliest = match publish {
            // A message goes missing with the response to a fetch, most likely the next one.
            Some(publish) => recent
                .filter(|it| it.operation.f() == "receive" && it.loss.time >= publish.invoked)
                .min_by_key(|it| (!was_applied(it), it.loss.time)),
            None => recent.max_by_key(|it| (was_applied(it), it.loss.time)),
        };
        likeliest.map(|it| describe(it, "Before that, ")).unwrap_or_default()
    }

    /// Lists the writes that lost a response until a time, and since the last fault of another kind
    /// began. With a key, those of other keys are left out.
    fn recent(&self, key: Option<&str>, until: u64) -> impl Iterator<Item = &HitOperation<'a>> {
        let others = self.faults.iter().filter(|fault| fault.kind != RESPONSES);
        let since = others.filter_map(|fault| fault.began).filter(|began| *began <= until).max();
        self.hit.values().filter(move |it| {
            let has_key = key.is_none() || it.operation.key().as_deref() == key;
            has_key && may_write(it) && (since.unwrap_or(0)..=until).contains(&it.loss.time)
        })
    }

    /// Describes a response that the node of a write lost meanwhile, as the client of another node.
    /// Nothing shows for which of its own clients it had sent that request.
    fn between_nodes(&self, operation: &OperationReport) -> Option<String> {
        let OperationReport { node, operation: words, invoked, completed, .. } = operation;
        if !Access::of(words.split(' ').next()?).may_write() {
            return None;
        }
        let time = *invoked..=(*completed)?;
        let mut losses = Note::ResponseLost.lines(self.history);
        let loss = losses
            .find(|it| time.contains(&it.time) && FaultLine::of(it).to() == node.as_deref())?;
        Some(format!("During {words}, {}.", printable(FaultLine::of(loss).what()?)))
    }
}

fn id(operation: &OperationReport) -> (u64, u64) {
    (operation.process, operation.invoked)
}

/// Whether the lost response was no error. The loss of an error hides no change.
fn was_applied(hit: &HitOperation<'_>) -> bool {
    FaultLine::of(hit.loss).is_error() != Some(true)
}

/// Whether an operation may change the system. Some store no value, and yet take something away.
fn may_write(hit: &HitOperation<'_>) -> bool {
    let f = hit.operation.f();
    let takes_away = matches!(f, "release" | "receive" | "ack" | "dequeue");
    takes_away || Access::in_run(f, hit.operation.key().is_some()).may_write()
}

/// Returns one step for the lost response, and one for what the client did then.
fn describe(hit: &HitOperation<'_>, lead_in: &str) -> Vec<String> {
    let operation = hit.operation;
    let loss = FaultLine::of(hit.loss);
    let response = match loss.status() {
        Some(status) => format!("responded with {}", printable(status)),
        None => "responded".into(),
    };
    let first = format!(
        "{lead_in}{} by process {} sent {}. At {}, {} {response}, but the client got {} instead \
         (fault {}).",
        describe_operation(operation),
        operation.process(),
        printable(loss.name().unwrap_or_default()),
        seconds(hit.loss.time),
        name(hit.loss.node.as_deref().unwrap_or("the server")),
        replacement(hit.loss),
        name(loss.fault_id().unwrap_or_default()),
    );

    let error = operation.error().map(|it| format!(": {}", printable(it)));
    let returned = match operation.outcome() {
        Outcome::Ok => "reported success.".to_string(),
        Outcome::Fail => format!("reported a definite failure{}", error.unwrap_or_default()),
        Outcome::Info => format!("ended without a known outcome{}", error.unwrap_or_default()),
        Outcome::Open => "never returned.".to_string(),
    };
    vec![first, format!("It then sent {}, and {returned}", later_requests(&hit.later))]
}

/// `PUT /a (412), 7 reads, PUT /b (200)`. If there are many, reads are only counted.
fn later_requests(lines: &[&Event]) -> String {
    if lines.is_empty() {
        return "nothing that got a response".into();
    }
    let may_be_counted = |line: &Event| {
        let is_plain_read =
            Note::RequestAfterLoss.is(line) && FaultLine::of(line).is_read() == Some(true);
        is_plain_read && lines.len() > REQUESTS_MAX
    };
    let are_alike = |a: &&Event, b: &&Event| {
        (may_be_counted(a) && may_be_counted(b)) || describe_request(a) == describe_request(b)
    };

    let mut parts = Vec::new();
    for alike in lines.chunk_by(are_alike) {
        parts.push(match alike {
            [one] => describe_request(one),
            [first, ..] if may_be_counted(first) => counted(alike.len(), "read"),
            _ => format!("{} × {}", alike.len(), describe_request(alike[0])),
        });
    }
    // The last requests show what the client concluded.
    if parts.len() > REQUESTS_MAX {
        let middle = REQUESTS_MAX / 2..parts.len() - REQUESTS_MAX / 2;
        parts.splice(middle, ["…".to_string()]);
    }
    parts.join(", ")
}

fn describe_request(event: &Event) -> String {
    let line = FaultLine::of(event);
    let request = printable(line.name().unwrap_or_default());
    if Note::ResponseLost.is(event) {
        return format!("{request} → {}", replacement(event));
    }
    match line.status() {
        Some(status) => format!("{request} → {}", printable(status)),
        None => request,
    }
}

/// `an injected 500` or `a closed connection`.
fn replacement(loss: &Event) -> String {
    let instead = FaultLine::of(loss).instead();
    match instead.as_str() {
        Some("close") => "a closed connection".into(),
        Some("reset") => "a reset connection".into(),
        _ => format!("an injected {}", instead.as_u64().unwrap_or_default()),
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::history;
    use checker_base::report::findings::violation;
    use checker_base::report::fingerprint;

    use super::*;

    const LOSS: &str = r#"nemesis info response-lost {"name":"PUT","status":"200","instead":500,"of":"f1","processes":[0]}"#;

    fn later(status: u16) -> String {
        let value = format!(r#"{{"name":"PUT","status":"{status}","processes":[0]}}"#);
        format!("nemesis info request-after-loss {value}")
    }

    /// Explains a violation whose proof has the operations at these positions.
    fn explained(history: &History, proof: &[usize]) -> Vec<String> {
        let shown = Vec::from_iter(proof.iter().map(|place| history.view(*place)));
        let violation = violation(shown[0], fingerprint!("wrong"), "wrong", Vec::new(), shown);
        LostResponses::of(history, &[]).of_violation(&violation)
    }

    #[test]
    fn operation_of_a_proof_is_told_with_its_requests_and_no_others() {
        let history = history(&[
            (0, "0 invoke add 15"),
            (1, LOSS),
            (2, &later(412)),
            (3, &later(200)),
            (4, "0 ok add 15"),
            (5, "0 invoke add 16"),
            (6, LOSS),
            (7, "0 fail add 16 refused"),
            (8, "1 invoke read"),
            (9, "1 ok read [15,15]"),
        ]);
        let steps = explained(&history, &[2, 0]);
        assert!(steps[0].starts_with("add 15 by process 0 sent PUT. At "), "{steps:?}");
        assert!(
            steps[0].ends_with("with 200, but the client got an injected 500 instead (fault f1).")
        );
        assert_eq!(steps[1..], ["It then sent PUT → 412, PUT → 200, and reported success."]);

        let steps = explained(&history, &[2]);
        assert!(steps[0].starts_with("Before that, add 16 "), "{steps:?}");
        assert_eq!(
            steps[1],
            "It then sent nothing that got a response, and reported a definite failure: refused"
        );

        let hit = hit_operations(&history);
        assert_eq!(
            Vec::from_iter(hit.iter().map(|it| it.believed_injected_status())),
            [false, true]
        );
    }
}

//! Term monotonicity: the term of a node never decreases (Raft, 5.1), not even over a restart. It
//! is durable before the node sends it (figure 2, persistent state). A node that is no longer bound
//! as a voter may lose its disk and begin anew (`voter_duty.rs`).
//!
//! Each election begins a new term (5.2), and a pre-vote does not (dissertation, 9.6): otherwise a
//! node that was isolated would depose the leader when it returns.

use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::trace::{Event, Trace};

use super::voter_duty::VoterDuty;
use super::{Place, by_node, conclude, counted, places, violation};

/// Name of the check.
pub const NAME: &str = "term-monotone";

/// Checks the traces of a run.
pub fn check(traces: &[Trace]) -> CheckReport {
    check_except(traces, |_, _| false)
}

/// Like [`check`], but allows a lower term between two lines for which `may_forget` is true.
pub(super) fn check_except(
    traces: &[Trace],
    may_forget: impl Fn(Place<'_>, Place<'_>) -> bool,
) -> CheckReport {
    let mut steps = 0;
    let mut violations = Vec::new();
    for incarnations in by_node(traces) {
        let mut duty = VoterDuty::default();
        let mut before: Option<Place<'_>> = None;
        for place in incarnations.into_iter().flat_map(places) {
            let event = &place.line().event;
            if matches!(event, Event::Started { .. }) && duty.is_over() {
                before = None;
            }
            if let Some(before) = before {
                let from = before.line().term;
                let to = place.line().term;
                steps += usize::from(to > from);
                let goes_back = to < from && !may_forget(before, place);
                if goes_back {
                    violations.push(term_decreased(before, place));
                }
                violations.extend(check_campaign(before, place));
            }
            duty.follow(place.trace, event);
            before = Some(place);
        }
    }
    let good = format!("{}, none to a lower term", counted(steps, "term change"));
    conclude(NAME, steps, "no term ever changed", good, violations)
}

/// Returns a violation if a node begins an election in an old term, or a pre-vote in a new one.
fn check_campaign(before: Place<'_>, place: Place<'_>) -> Option<Violation> {
    let node = &place.trace.node;
    let term = place.line().term;
    let is_new = term > before.line().term;
    let wrong = match place.line().event {
        Event::BecameCandidate if !is_new => "became candidate without a new term",
        Event::BecamePreCandidate if is_new => "began a new term for a pre-vote",
        _ => return None,
    };
    Some(violation(
        fingerprint!("{node} {wrong}"),
        format!("{node} {wrong} (term {term})"),
        place.line().time,
        vec![before.cite(format_args!("was in term {}", before.line().term)), place.cite(wrong)],
    ))
}

fn term_decreased(before: Place<'_>, after: Place<'_>) -> Violation {
    let from = before.line().term;
    let to = after.line().term;
    let restarted = after.trace.incarnation != before.trace.incarnation;
    let when = if restarted { " when it was restarted" } else { "" };
    violation(
        fingerprint!("{} went back from term {N} to term {N}{when}", after.trace.node),
        format!("{} went back from term {from} to term {to}{when}", after.trace.node),
        after.line().time,
        vec![
            before.cite(format_args!("was in term {from}")),
            after.cite(format_args!("was in term {to}")),
        ],
    )
}

#[cfg(test)]
mod tests {
    use super::super::tests::{refuted, unknown, valid};
    use super::*;

    #[test]
    fn terms_grow_over_restarts() {
        let traces =
            "n1.1 0 start\nn1.1 1 candidate\nn1.2 4 restart 0@0\nn1.2 5 follower\nn2.1 1 follower";
        valid(check, traces, "3 term changes, none to a lower term");
    }

    #[test]
    fn a_term_that_goes_back_is_named() {
        refuted(
            check,
            "n1.1 1 follower\nn1.1 3 follower\nn1.1 2 follower",
            "n1 went back from term 3 to term 2",
            &["n1.1 was in term 3: line 2", "n1.1 was in term 2: line 3"],
        );
        refuted(
            check,
            "n1.2 3 restart 0@0\nn1.10 2 restart 0@0",
            "n1 went back from term 3 to term 2 when it was restarted",
            &["n1.2 was in term 3: line 1", "n1.10 was in term 2: line 1"],
        );
    }

    #[test]
    fn elections_begin_a_term_and_pre_votes_do_not() {
        let good = "n1.1 1 follower\nn1.1 1 pre-candidate\nn1.1 2 candidate\nn1.1 3 candidate";
        valid(check, good, "2 term changes, none to a lower term");
        refuted(
            check,
            "n1.1 1 follower\nn1.1 1 candidate",
            "n1 became candidate without a new term (term 1)",
            &["n1.1 was in term 1: line 1"],
        );
        refuted(
            check,
            "n1.1 1 follower\nn1.1 2 pre-candidate",
            "n1 began a new term for a pre-vote (term 2)",
            &["n1.1 began a new term for a pre-vote: line 2"],
        );
    }

    #[test]
    fn a_learner_that_lost_its_disk_may_begin_in_an_earlier_term() {
        let wiped =
            "n4.1 0 start n1 n2 n3\nn4.1 3 follower\nn4.2 0 start n1 n2 n3\nn4.2 3 follower";
        valid(check, wiped, "2 term changes, none to a lower term");
        refuted(
            check,
            &wiped.replace("n4", "n3"),
            "n3 went back from term 3 to term 0 when it was restarted",
            &["n3.1 was in term 3: line 2", "n3.2 was in term 0: line 1"],
        );
    }

    #[test]
    fn without_a_change_nothing_is_proved() {
        unknown(check, "n1.1 3 restart 0@0\nn1.1 3 follower");
    }
}

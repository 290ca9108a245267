//! Election safety on the wire: only one node sends AppendEntries in a term.
//!
//! The message relay observes this, so the check does not trust what nodes report about themselves.
//! A leader that was seen on the wire must also have written its election to its trace, since a
//! node writes its trace before it sends.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{Event, History};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::counted;
use checker_base::trace::{self, Trace};
use checker_base::verdict::Verdict;

/// Name of the check.
pub const NAME: &str = "wire-leaders";

/// Checks a run. Returns nothing if its messages were not observed.
pub fn check(history: &History, traces: &[Trace]) -> Option<CheckReport> {
    let mut terms: BTreeMap<u64, Vec<&Event>> = BTreeMap::new();
    for event in history.nemesis().iter().filter(|event| event.f == "wire-leader") {
        terms.entry(event.value["term"].as_u64()?).or_default().push(event);
    }
    if terms.is_empty() {
        return None;
    }

    let mut violations: Vec<Violation> = Vec::new();
    for (term, leaders) in &terms {
        violations.extend(several(*term, leaders));
    }
    // Without traces, every election would look unreported.
    if !traces.is_empty() {
        let elected = elected(traces);
        for (term, leaders) in &terms {
            for leader in leaders {
                violations.extend(unreported(*term, leader, &elected));
            }
        }
    }

    if let Some(first) = violations.first() {
        let detail = first.summary.clone();
        return Some(CheckReport::invalid(NAME, detail, violations));
    }
    let observed = counted(terms.len(), "term");
    let detail = format!("one leader in each of {observed} observed on the wire");
    Some(CheckReport::new(NAME, Verdict::Valid, detail))
}

/// The nodes that became leader by their own traces, with the term.
fn elected(traces: &[Trace]) -> BTreeSet<(&str, u64)> {
    let mut elected = BTreeSet::new();
    for trace in traces {
        for line in &trace.lines {
            if matches!(line.event, trace::Event::BecameLeader { .. }) {
                elected.insert((trace.node.as_str(), line.term));
            }
        }
    }
    elected
}

/// Returns a violation if more than one node sent messages as the leader of a term.
fn several(term: u64, leaders: &[&Event]) -> Option<Violation> {
    let nodes: BTreeSet<_> = leaders.iter().filter_map(|leader| leader.node.as_deref()).collect();
    if nodes.len() < 2 {
        return None;
    }
    let names = nodes.into_iter().collect::<Vec<_>>().join(" and ");
    let time = leaders.iter().map(|leader| leader.time).max();
    let mut explanation = Vec::new();
    for leader in leaders {
        let line = leader.index + 1;
        explanation.push(format!("{} first did so in line {line} of the history.", name(leader)));
    }
    Some(
        Violation::new(
            fingerprint!("{names} sent messages as leaders of term {N}"),
            format!("{names} sent messages as leaders of term {term}"),
            explanation,
        )
        .at(time),
    )
}

/// Returns a violation if the trace of a leader on the wire lacks its election.
fn unreported(term: u64, leader: &Event, elected: &BTreeSet<(&str, u64)>) -> Option<Violation> {
    let node = leader.node.as_deref()?;
    if elected.contains(&(node, term)) {
        return None;
    }
    Some(
        Violation::new(
            fingerprint!(
                "{node} sent messages as leader of term {N}, but its trace has no such election"
            ),
            format!(
                "{node} sent messages as leader of term {term}, but its trace has no such election"
            ),
            vec![format!("It was observed on the wire: line {} of the history.", leader.index + 1)],
        )
        .at(leader.time),
    )
}

fn name(event: &Event) -> &str {
    event.node.as_deref().unwrap_or("a node")
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;
    use checker_base::fixtures::traces;

    use super::*;

    fn seen(node: &str, term: u64) -> Event {
        let event = nemesis("wire-leader", &format!(r#"{{"term":{term}}}"#));
        Event { node: Some(node.into()), ..event }
    }

    #[test]
    fn one_leader_a_term_is_valid_and_unobserved_messages_are_not_checked() {
        let history = of_nemesis(vec![seen("n1", 1), seen("n2", 2)]);
        let report = check(&history, &traces("n1.1 1 leader\nn2.1 2 leader")).unwrap();
        assert_eq!(report.verdict, Verdict::Valid);
        assert_eq!(check(&History::default(), &[]), None);
    }

    #[test]
    fn two_leaders_of_a_term_are_named() {
        let history = of_nemesis(vec![seen("n1", 4), seen("n3", 4)]);
        let report = check(&history, &[]).unwrap();
        assert_eq!(report.verdict, Verdict::Invalid);
        assert_eq!(report.violations[0].summary, "n1 and n3 sent messages as leaders of term 4");
    }

    #[test]
    fn leader_without_an_election_in_its_trace_is_named() {
        let history = of_nemesis(vec![seen("n1", 1), seen("n2", 2)]);
        let report = check(&history, &traces("n1.1 1 leader\nn2.1 2 candidate")).unwrap();
        assert_eq!(report.verdict, Verdict::Invalid);
        assert!(report.detail.contains("n2 sent messages as leader of term 2, but its trace"));
    }
}

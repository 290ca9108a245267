//! Election safety on the wire: only one node sends AppendEntries in a term.
//!
//! The message relay observes this, so the check does not trust what nodes report about themselves.
//! A leader that was seen on the wire must also have written its election to its trace, since a
//! node writes its trace before it sends.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{Event, History};
use checker_base::report::{Report, Violation, fingerprint};
use checker_base::text::counted;
use checker_base::trace::{self, Trace};
use checker_base::verdict::Verdict;

/// Name of the check.
pub const NAME: &str = "wire-leaders";

/// Checks a run. Returns nothing if its messages were not observed.
pub fn check(history: &History, traces: &[Trace]) -> Option<Report> {
    let mut terms: BTreeMap<u64, Vec<&Event>> = BTreeMap::new();
    for event in history.nemesis().iter().filter(|event| event.f == "wire-leader") {
        terms.entry(event.value["term"].as_u64()?).or_default().push(event);
    }
    if terms.is_empty() {
        return None;
    }
    let elected = elected(traces);
    let several = terms.iter().filter_map(|(term, leaders)| several(*term, leaders));
    let unreported = terms.iter().flat_map(|(term, leaders)| {
        leaders.iter().filter_map(|leader| unreported(*term, leader, &elected))
    });
    let mut violations: Vec<_> = several.collect();
    if !traces.is_empty() {
        violations.extend(unreported);
    }
    Some(match violations.first() {
        None => {
            let detail = format!(
                "one leader in each of {} observed on the wire",
                counted(terms.len(), "term")
            );
            Report::new(NAME, Verdict::Valid, detail)
        }
        Some(first) => {
            let detail = first.summary.clone();
            Report::invalid(NAME, detail, violations)
        }
    })
}

/// The nodes that became leader by their own traces, with the term.
fn elected(traces: &[Trace]) -> BTreeSet<(&str, u64)> {
    let lines =
        traces.iter().flat_map(|trace| trace.lines.iter().map(|line| (trace.node.as_str(), line)));
    lines
        .filter(|(_, line)| matches!(line.event, trace::Event::BecameLeader { .. }))
        .map(|(node, line)| (node, line.term))
        .collect()
}

fn several(term: u64, leaders: &[&Event]) -> Option<Violation> {
    let nodes: BTreeSet<_> = leaders.iter().filter_map(|leader| leader.node.as_deref()).collect();
    if nodes.len() < 2 {
        return None;
    }
    let names = nodes.into_iter().collect::<Vec<_>>().join(" and ");
    let time = leaders.iter().map(|leader| leader.time).max();
    Some(Violation {
        fingerprint: fingerprint!("{names} sent messages as leaders of term {N}"),
        summary: format!("{names} sent messages as leaders of term {term}"),
        time,
        key: None,
        explanation: leaders
            .iter()
            .map(|leader| {
                format!(
                    "{} first did so in line {} of the history.",
                    name(leader),
                    leader.index + 1
                )
            })
            .collect(),
        operations: vec![],
        cycle: vec![],
    })
}

fn unreported(term: u64, leader: &Event, elected: &BTreeSet<(&str, u64)>) -> Option<Violation> {
    let node = leader.node.as_deref()?;
    if elected.contains(&(node, term)) {
        return None;
    }
    Some(Violation {
        fingerprint: fingerprint!(
            "{node} sent messages as leader of term {N}, but its trace has no such election"
        ),
        summary: format!(
            "{node} sent messages as leader of term {term}, but its trace has no such election"
        ),
        time: Some(leader.time),
        key: None,
        explanation: vec![format!(
            "It was observed on the wire: line {} of the history.",
            leader.index + 1
        )],
        operations: vec![],
        cycle: vec![],
    })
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

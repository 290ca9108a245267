//! Election safety for systems without traces: no two nodes reported that they led the same term,
//! and terms do not decrease.
//!
//! The harness asks nodes who leads, or reads it in their logs (lines `leader` of the history).
//! That is weaker than a trace: a leader that was not asked in time is not seen.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::{Event, History};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::counted;
use checker_base::verdict::Verdict;

use super::leader_terms;
use super::raft::election_safety;

/// Checks a history.
pub fn check(history: &History) -> CheckReport {
    let mut terms: BTreeMap<u64, BTreeMap<&str, &Event>> = BTreeMap::new();
    for event in history.nemesis().iter().filter(|event| event.f == "leader") {
        if let (Some(term), Some(node)) = (event.value["term"].as_u64(), event.node.as_deref()) {
            terms.entry(term).or_default().entry(node).or_insert(event);
        }
    }
    let pairs: usize = terms.values().map(BTreeMap::len).sum();
    let mut violations: Vec<_> =
        terms.iter().filter_map(|(term, leaders)| several(*term, leaders)).collect();
    violations.extend(leader_terms::first_decrease(history));
    let name = election_safety::NAME;
    if let Some(first) = violations.first() {
        return CheckReport::invalid(name, first.summary.clone(), violations);
    }
    if pairs == 0 {
        let detail = "no node reported leading a term";
        return CheckReport::new(name, Verdict::Unknown, detail);
    }
    let detail = format!(
        "one leader in each of {}, as reported by the nodes ({} of term and leader)",
        counted(terms.len(), "term"),
        counted(pairs, "pair")
    );
    CheckReport::new(name, Verdict::Valid, detail)
}

fn several(term: u64, leaders: &BTreeMap<&str, &Event>) -> Option<Violation> {
    if leaders.len() < 2 {
        return None;
    }
    let names: BTreeSet<_> = leaders.keys().copied().collect();
    let names = names.into_iter().collect::<Vec<_>>().join(" and ");
    let cite = |(node, event): (&&str, &&Event)| {
        let source = event.value["source"].as_str().unwrap_or("its status");
        format!("{node} reported this in {source}: line {} of the history.", event.index + 1)
    };
    Some(
        Violation::new(
            fingerprint!("{names} led term {N}"),
            format!("{names} led term {term}"),
            leaders.iter().map(cite).collect(),
        )
        .at(leaders.values().map(|event| event.time).max()),
    )
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;

    use super::*;

    fn reported(node: &str, value: &str) -> Event {
        Event { node: Some(node.into()), ..nemesis("leader", value) }
    }

    #[test]
    fn one_leader_a_term_is_valid_however_often_it_was_reported() {
        let history = of_nemesis(vec![
            reported("n1", r#"{"term":1}"#),
            reported("n1", r#"{"term":1,"source":"log"}"#),
            reported("n2", r#"{"term":2}"#),
        ]);
        let report = check(&history);
        assert_eq!(report.verdict, Verdict::Valid);
        assert!(report.detail.contains("2 terms") && report.detail.contains("2 pairs"));
    }

    #[test]
    fn two_leaders_of_a_term_are_a_violation() {
        let leaders =
            vec![reported("n1", r#"{"term":7,"source":"log"}"#), reported("n3", r#"{"term":7}"#)];
        let report = check(&of_nemesis(leaders));
        assert_eq!(report.verdict, Verdict::Invalid);
        assert_eq!(report.violations[0].summary, "n1 and n3 led term 7");
        assert!(report.violations[0].explanation[0].starts_with("n1 reported this in log: line "));
    }

    #[test]
    fn leaders_without_a_term_prove_nothing() {
        assert_eq!(check(&of_nemesis(vec![reported("n1", "{}")])).verdict, Verdict::Unknown);
    }
}

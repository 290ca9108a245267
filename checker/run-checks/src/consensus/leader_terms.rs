//! The terms that leaders report do not decrease.
//!
//! The order of the lines alone proves nothing: a deposed leader still claims its term, and late
//! votes can elect a candidate after its successor. So a term is compared only with those that
//! certainly came first: the node's own, and for a logged election all that had a leader before the
//! process started.

use std::collections::BTreeMap;

use checker_base::history::{Event, History};
use checker_base::nemesis::{Effect, NodeLine};
use checker_base::report::{Violation, fingerprint};
use checker_base::text::{name, seconds};
use checker_timeline::operator;

/// A `leader` line with a term.
#[derive(Clone, Copy)]
struct Claim<'a> {
    term: u64,
    node: &'a str,
    line: &'a Event,
}

/// Returns the first decrease, unless the cluster had a reason to start over.
pub(super) fn first_decrease(history: &History) -> Option<Violation> {
    // The nodes of an existing cluster may lose their data unnoticed.
    let keeps_data =
        |line: &&Event| !Effect::LosesDurableData.starts_with(&line.f) && line.f != "nodes-found";
    // A response can overtake a log line, so each source has its own order.
    let mut last_by_source = BTreeMap::new();
    // The claims that raised the highest term, in order of time.
    let mut highest: Vec<Claim<'_>> = Vec::new();
    for claim in history.nemesis().iter().take_while(keeps_data).filter_map(Claim::of) {
        let source = (claim.node, claim.line.value["source"].as_str());
        let previous = last_by_source.insert(source, claim);
        let started = NodeLine::of(claim.line).started_ns().unwrap_or_default();
        let count_before_start = highest.partition_point(|it| it.line.time < started);
        let before_start = highest[..count_before_start].last();

        let mut earlier_claims = previous.iter().chain(before_start);
        if let Some(earlier) = earlier_claims.find(|it| it.term > claim.term) {
            let was_bootstrapped = operator::was_needed(history, 0, claim.line.time);
            if was_bootstrapped {
                return None;
            }
            return Some(violation(*earlier, claim));
        }
        if highest.last().is_none_or(|it| it.term < claim.term) {
            highest.push(claim);
        }
    }
    None
}

impl<'a> Claim<'a> {
    fn of(line: &'a Event) -> Option<Self> {
        if line.f != "leader" {
            return None;
        }
        let term = line.value["term"].as_u64()?;
        Some(Self { term, node: line.node.as_deref()?, line })
    }

    fn cite(self) -> String {
        let node = name(self.node);
        let line = self.line.index + 1;
        format!("{node} reported leading term {}: line {line} of the history.", self.term)
    }
}

fn violation(earlier: Claim<'_>, later: Claim<'_>) -> Violation {
    let time = later.line.time;
    let node = name(later.node);
    let restart = if earlier.node == later.node {
        None
    } else {
        Some(format!("{node} started after that, so its voters had forgotten that term."))
    };
    Violation::new(
        fingerprint!("the term decreased"),
        format!(
            "the term decreased at {}: {node} led term {} after term {}",
            seconds(time),
            later.term,
            earlier.term
        ),
        [earlier.cite()].into_iter().chain(restart).chain([later.cite()]).collect(),
    )
    .at(time)
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::nemesis;
    use checker_base::fixtures::of_nemesis;

    use super::super::told_leaders;
    use super::*;

    /// Checks a claim at time 30, after n1 has logged term 5 at time 10.
    fn is_violation(between: &str, node: &str, claim: &str) -> bool {
        let line = |time, f, node: &str, value| Event {
            time,
            node: Some(node.into()),
            ..nemesis(f, value)
        };
        let first = line(10, "leader", "n1", r#"{"term":5,"source":"log"}"#);
        let lines = vec![first, line(20, between, "n3", "{}"), line(30, "leader", node, claim)];
        !told_leaders::check(&of_nemesis(lines)).violations.is_empty()
    }

    #[test]
    fn lower_term_is_a_violation_only_if_it_certainly_came_later() {
        for (node, claim, expected) in [
            ("n1", r#"{"term":1,"source":"log"}"#, true),
            ("n2", r#"{"term":1,"source":"log","started_ns":25}"#, true),
            ("n2", r#"{"term":1,"source":"log","started_ns":5}"#, false),
            ("n1", r#"{"term":5,"source":"log","started_ns":25}"#, false),
            ("n1", r#"{"term":1,"source":"http"}"#, false),
            ("n2", r#"{"term":1,"source":"http"}"#, false),
        ] {
            assert_eq!(is_violation("kill", node, claim), expected, "{node} {claim}");
        }
    }

    #[test]
    fn terms_may_start_over_after_a_loss_of_data_or_a_bootstrap() {
        for f in ["wipe", "remove-member", "damage-files", "operator", "nodes-found"] {
            assert!(!is_violation(f, "n1", r#"{"term":1,"source":"log"}"#), "{f}");
        }
    }
}

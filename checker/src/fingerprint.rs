//! Fingerprints of violations: the same mistake has the same one in runs of different seeds.
//!
//! A summary says what is wrong, and to which key, node, term and time it happened. The fingerprint
//! keeps the first part: `linearizable: stale read`.

use std::collections::BTreeSet;

use crate::text::name;
use crate::verdict::{CheckReport, Judgement, Verdict, Violation};

/// What stands for a number or a name.
const MASK: &str = "…";
/// Longer fingerprints are cut.
const LENGTH_MAX: usize = 160;
/// Units after a number. Which one is used depends on the number.
const UNITS: [&str; 5] = ["ns", "µs", "ms", "s", "min"];

/// Returns the fingerprints of all violations of a judgement.
pub fn fingerprints(judgement: &Judgement) -> BTreeSet<String> {
    let violated = judgement.checks.iter().filter(|check| check.verdict == Verdict::Invalid);
    violated.flat_map(of_check).collect()
}

/// Returns the fingerprint of the first violation of the first violated check. Reports group
/// failures by it. None if nothing was violated.
pub fn first_fingerprint(judgement: &Judgement) -> Option<String> {
    let violated = judgement.checks.iter().find(|check| check.verdict == Verdict::Invalid)?;
    of_check(violated).into_iter().next()
}

/// Returns the fingerprints of a violated check, in order.
fn of_check(check: &CheckReport) -> Vec<String> {
    if check.violations.is_empty() {
        return vec![check.name.clone()];
    }
    let of = |violation| format!("{}: {}", check.name, shape(violation));
    check.violations.iter().map(of).collect()
}

/// Returns the summary of a violation without its key, time, numbers and names of nodes.
pub(crate) fn shape(violation: &Violation) -> String {
    // Users' lists of known failures have "served a add", as earlier releases wrote it.
    let mut text = before_time(&violation.summary).replace(" served an ", " served a ");
    if let Some(key) = &violation.key {
        text = text.replace(&format!("key {}", name(key)), "key");
    }
    let text = without_parentheses(text.strip_prefix("key: ").unwrap_or(&text));
    let mut words: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        let ends_with_number = words.last().is_some_and(|last| last == MASK);
        if ends_with_number && UNITS.contains(&word.trim_end_matches([',', ';', ':'])) {
            continue;
        }
        if word.contains(|letter: char| letter.is_ascii_digit()) {
            push_mask(&mut words);
        } else if word.contains(char::is_alphabetic) {
            words.push(word.into());
        }
    }
    words.join(" ").chars().take(LENGTH_MAX).collect()
}

/// Returns the part before ` at 2.891 s`. What follows says who saw it.
fn before_time(summary: &str) -> &str {
    let is_time = |rest: &str| {
        let number =
            rest.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '.');
        number.len() < rest.len() && number.starts_with(" s")
    };
    let mut places = summary.match_indices(" at ");
    let place = places.find(|(place, at)| is_time(&summary[place + at.len()..]));
    place.map_or(summary, |(place, _)| &summary[..place])
}

/// Adds a mask. A list such as `n1, n2 and n3` gets one only, because its length varies.
fn push_mask(words: &mut Vec<String>) {
    let is_mask = |word: Option<&String>| word.is_some_and(|word| word == MASK);
    if is_mask(words.last()) {
        return;
    }
    if words.last().is_some_and(|word| word == "and") && is_mask(words.iter().rev().nth(1)) {
        words.pop();
        return;
    }
    words.push(MASK.into());
}

/// Removes text in parentheses, which adds details.
fn without_parentheses(text: &str) -> String {
    let mut depth = 0_usize;
    let keep = |letter: &char| {
        match letter {
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            _ => return depth == 0,
        }
        false
    };
    text.chars().filter(keep).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shape_of(summary: &str, key: Option<&str>) -> String {
        shape(&Violation {
            summary: summary.into(),
            time: None,
            key: key.map(str::to_string),
            explanation: vec![],
            operations: vec![],
            cycle: vec![],
        })
    }

    #[test]
    fn the_same_mistake_has_one_shape_whatever_the_seed() {
        let same = [
            [
                "key k1: stale read at 2.891 s: process 10 on n2 got ok for read -> 53",
                "key k1: stale read at 12.001 s: process 3 on n1 got ok for read -> null",
                "stale read",
            ],
            [
                "term 4 had 2 leaders: n2 (incarnation 1) and n3 (incarnation 2)",
                "term 17 had 3 leaders: n1 (incarnation 1), n4 (incarnation 1) and n5 (incarnation 2)",
                "term … had … leaders: …",
            ],
            [
                "after f1 (isolate leader n2 (term 4)) nothing succeeded; the limit is 2.000 s",
                "after f7 (kill n1) nothing succeeded; the limit is 900.00 ms",
                "after … nothing succeeded; the limit is …",
            ],
            [
                "the system never served a add again",
                "the system never served an add again",
                "the system never served a add again",
            ],
            [
                "n1 lost entry 3, which it had committed",
                "n3 lost entry 1271, which it had committed",
                "… lost entry … which it had committed",
            ],
        ];
        for [one, other, shape] in same {
            let key = one.starts_with("key").then_some("k1");
            assert_eq!(shape_of(one, key), shape);
            assert_eq!(shape_of(other, key), shape);
        }
    }

    #[test]
    fn different_mistakes_have_different_shapes() {
        let shapes = [
            shape_of("key k1: stale read at 2.891 s: process 10 got ok", Some("k1")),
            shape_of("key k1: lost write at 2.891 s: process 10 got ok", Some("k1")),
            shape_of("n1 voted twice in term 3: for n2 and for n3", None),
            shape_of("n1 forgot its vote of term 3 for n2 when it was restarted", None),
        ];
        assert_eq!(BTreeSet::from(shapes.clone()).len(), shapes.len(), "{shapes:?}");
    }

    #[test]
    fn a_violated_check_without_evidence_has_its_name_for_fingerprint() {
        let mut judgement = Judgement {
            verdict: Verdict::Invalid,
            checks: vec![
                CheckReport::new("linearizable", Verdict::Valid, ""),
                CheckReport::new("recovery", Verdict::Invalid, "never"),
            ],
            faults: vec![],
            operations: Default::default(),
            failures: vec![],
        };
        assert_eq!(first_fingerprint(&judgement).as_deref(), Some("recovery"));
        assert_eq!(fingerprints(&judgement), BTreeSet::from(["recovery".to_string()]));
        judgement.checks.pop();
        assert_eq!(first_fingerprint(&judgement), None);
    }
}

//! Range reads: phantoms are G2, which repeatable read allows.

use checker::transactions::Consistency::{self, *};
use checker::verdict::Verdict::{Invalid, Unknown, Valid};
use serde_json::{Value, json};

use super::deletes::{analyzed, sequential, verified};
use super::support::Random;

/// Returns the name of the first violation, or nothing for a pass.
fn violation(transactions: &[Value], level: Consistency) -> String {
    let report = verified(&sequential(transactions), level).report;
    assert_ne!(report.verdict, Unknown, "{report:?}");
    let summary = report.violations.first().map_or("", |violation| &violation.summary);
    summary.split([':', ' ']).next().unwrap().to_string()
}

fn violations(transactions: &[Value]) -> [String; 3] {
    [Serializable, SnapshotIsolation, RepeatableRead].map(|level| violation(transactions, level))
}

#[test]
fn inserts_into_each_others_range_are_g2() {
    let insert = |key| json!([["scan", ["a", "c"], []], ["w", key, key]]);
    assert_eq!(violations(&[insert("a"), insert("b")]), ["G2", "", ""]);
    assert_eq!(violations(&[insert("a"), insert("c")]), ["", "", ""]);
    let found = verified(&sequential(&[insert("a"), insert("b")]), Serializable);
    assert!(!found.ruled_out.has(RepeatableRead));
    let explanation = found.report.violations[0].explanation.join("\n");
    assert!(explanation.contains("a scan of T1 did not find key b"), "{explanation}");
}

#[test]
fn rows_of_a_scan_are_items() {
    let update = |key| json!([["scan", [null, null], [[1, 0], [2, 0]]], ["w", key, 1]]);
    let all = [json!([["w", 1, 0], ["w", 2, 0]]), update(1), update(2), json!([["w", 3, 0]])];
    assert_eq!(violations(&all), ["G2-item", "", "G2-item"]);
}

#[test]
fn repeatable_read_lets_rows_appear_but_not_vanish() {
    let twice = |a, b| [json!([["w", 1, 5]]), json!([["scan", [0, 9], a], ["scan", [0, 9], b]])];
    assert_eq!(violations(&twice(json!([]), json!([[1, 5]]))), ["internal", "internal", ""]);
    assert_ne!(violation(&twice(json!([[1, 5]]), json!([])), RepeatableRead), "");
}

#[test]
fn scan_ends_at_the_row_that_reaches_its_limit() {
    for (limit, key, expected) in [(1, 9, ""), (1, 10, "G-single"), (2, 9, "G-single")] {
        let scan = json!([["scan", [0, null, limit], [[key, 0]]]]);
        assert_eq!(violation(&[json!([["w", 9, 0], ["w", 10, 0]]), scan], Serializable), expected);
    }
}

#[test]
fn monotonic_atomic_view_covers_the_inserts_of_an_observed_transaction() {
    let read = json!(["r", 1, 5]);
    let scan = json!(["scan", [2, 9], []]);
    let history = |steps| [json!([["w", 1, 5], ["w", 2, 5]]), steps];
    assert_eq!(violation(&history(json!([scan, read])), MonotonicAtomicView), "");
    assert_eq!(violation(&history(json!([read, scan])), MonotonicAtomicView), "OTV");
    assert_eq!(violation(&history(json!([read, scan])), RepeatableRead), "");
}

#[test]
fn rows_that_no_state_explains_violate_every_model() {
    for (scan, expected) in [
        (json!(["scan", [1, 3], [[2, 0], [2, 0]]]), "duplicate-elements"),
        (json!(["scan", [2, 3], [[1, 0], [2, 0]]]), "thin-air"),
        (json!(["scan", [0, 1], [[1, 0], [2, 0]]]), "thin-air"),
        (json!(["scan", [1, 3, 1], [[1, 0], [2, 0]]]), "thin-air"),
    ] {
        let history = [json!([["w", 1, 0], ["w", 2, 0]]), json!([scan])];
        Consistency::all().for_each(|level| assert_eq!(violation(&history, level), expected));
    }
}

#[test]
fn scans_that_may_mean_something_else_are_refused() {
    for (scan, options, words) in [
        (json!(["scan", [1, 2], [[2, 0]]]), "{}", "excludes its end"),
        (json!(["scan", [3, 0], [[2, 0], [1, 0]]]), "{}", "a scan ascends"),
        (json!(["scan", [1, 3, 2], [[2, 0], [1, 0]]]), "{}", "ascending order"),
        (json!(["scan", ["1", "3"], []]), "{}", "all integers or all strings"),
        (json!(["scan", [1, 3, 0], []]), "{}", "a limit above 0"),
        (json!(["scan", [1, 3], null]), "{}", "rows are"),
        (json!(["scan", 1, 3, []]), "{}", "a scan is"),
        (json!(["scan", [1, 3], []]), r#"{"initial": {"all": 7}}"#, "initial values"),
    ] {
        let history = sequential(&[json!([["w", 1, 0], ["w", 2, 0]]), json!([scan])]);
        let reason = analyzed(&history, options).unwrap_err();
        assert!(reason.contains(words), "{reason}");
    }
}

#[test]
fn string_outside_the_range_may_have_another_collation() {
    let history = sequential(&[json!([["w", "B", 1]]), json!([["scan", ["a", "c"], [["B", 1]]]])]);
    assert!(analyzed(&history, "{}").unwrap_err().contains("collation"));
}

/// Generates transactions of which each writes one key, and reads what any of them wrote.
fn random_transactions(random: &mut Random) -> Vec<Value> {
    let writes: Vec<_> = (0..4).map(|value| (random.below(3), value)).collect();
    let transaction = |own: &(u64, u64)| {
        let mut seen = |key| writes.iter().find(|it| it.0 == key && *it != own && random.one_in(3));
        let rows: Vec<_> = (0..3).filter_map(&mut seen).collect();
        let read = json!(["r", own.0, seen(own.0).map(|row| row.1)]);
        let mut steps = vec![json!(["scan", [0, 3], rows]), read];
        steps.retain(|_| random.one_in(2));
        steps.push(json!(["w", own.0, own.1]));
        Value::from(steps)
    };
    writes.iter().map(transaction).collect()
}

#[test]
fn no_model_passes_that_the_check_of_another_rules_out() {
    for seed in 0..std::env::var("FAULTLINE_CASES").map_or(100, |text| text.parse().unwrap()) {
        let transactions = random_transactions(&mut Random(seed));
        let history = sequential(&transactions);
        let all: Vec<_> = Consistency::all().map(|it| (it, verified(&history, it))).collect();
        for (level, found) in &all {
            let is_ruled_out = all.iter().any(|(_, other)| other.ruled_out.has(*level));
            let is_certified = *level == RepeatableRead && found.report.verdict == Valid;
            assert!(!is_certified || !found.proofs.is_empty(), "{}", json!(transactions));
            let wrong = if is_ruled_out { Valid } else { Invalid };
            assert_ne!(found.report.verdict, wrong, "{level}: {}", json!(transactions));
        }
    }
}

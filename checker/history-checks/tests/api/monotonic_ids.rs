//! Identifiers that grow in real time.

use checker::models::Model;

use super::support::{check_invalid, check_unknown, check_valid, done, evaluate, metric};

fn generate(process: u64, id: &str) -> String {
    done(process, "generate", "null", id, "")
}

/// Expects that the second identifier is greater than the first, and not the other way round.
fn check_order(small: &str, large: &str) {
    check_valid(Model::MonotonicIds, &(generate(1, small) + &generate(2, large)));
    let culprits = [format!("1 generate -> {large} ok"), format!("2 generate -> {small} ok")];
    let words = format!("identifier {small} is not greater than {large}, which came before");
    let text = generate(1, large) + &generate(2, small);
    check_invalid(Model::MonotonicIds, &text, &words, &culprits.each_ref().map(String::as_str));
}

#[test]
fn identifier_that_was_asked_for_later_is_greater() {
    check_order("-3", "7");
    check_order("9", "10");
    check_order("9223372036854775807", "18446744073709551615");
    check_order(r#""999""#, r#""1000""#);
    check_order(r#""1526919030474-9""#, r#""1526919030474-10""#);
    check_order(r#""1526919030474-9""#, r#""1526919030475-0""#);
    // ULIDs, of which one has digits only.
    check_order(r#""01ARZ3NDEKTSV4RRFFQ69G5FAV""#, r#""01ARZ3NDEKTSV4RRFFQ69G5FAW""#);
    check_order(r#""01234567890123456789012345""#, r#""01ARZ3NDEKTSV4RRFFQ69G5FAW""#);
}

#[test]
fn identifiers_of_overlapping_requests_may_have_either_order() {
    let overlap = "1 invoke generate; 2 invoke generate; 1 ok generate 8; 2 ok generate 7;";
    check_valid(Model::MonotonicIds, &(overlap.to_string() + &generate(3, "9")));
    // The second request began before anybody had the first response, and the third after both.
    let text = overlap.to_string() + &generate(3, "8");
    let culprits = ["1 generate -> 8 ok", "3 generate -> 8 ok"];
    check_invalid(Model::MonotonicIds, &text, "8 is not greater than 8", &culprits);
    // No client got an identifier from a request without a response.
    let lost = generate(1, "7") + "2 invoke generate; 2 info generate;" + &generate(3, "8");
    check_valid(Model::MonotonicIds, &lost);
}

#[test]
fn identifiers_grow_within_each_key() {
    let keyed = |key, id: &str| done(1, "generate", "null", id, key);
    check_valid(Model::MonotonicIds, &(keyed("a", "7") + &keyed("b", "5") + &keyed("a", "8")));
    let report = evaluate(Model::MonotonicIds, &(keyed("a", "7") + &keyed("a", "5")));
    assert!(report.violations[0].summary.starts_with("key a: identifier 5"), "{report:#?}");
}

#[test]
fn without_an_order_nothing_is_proved() {
    let model = Model::MonotonicIds;
    check_unknown(model, "1 invoke generate; 1 info generate", "after another had been received");
    check_unknown(model, &generate(1, "7"), "after another had been received");
    let mixed = generate(1, "7") + &generate(2, r#""x""#);
    check_unknown(model, &mixed, "the identifiers cannot be compared");
    let lengths = generate(1, r#""ab""#) + &generate(2, r#""abc""#);
    check_unknown(model, &lengths, "strings of equal length");
}

#[test]
fn clock_that_jumps_back_is_counted_and_reported_in_part() {
    let text: String = (0..100).map(|id| generate(1, &(1000 - id).to_string())).collect();
    let report = evaluate(Model::MonotonicIds, &text);
    assert_eq!((metric(&report, "not_grown"), report.violations.len()), (99, 16));
}

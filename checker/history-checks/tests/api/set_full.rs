//! A set that is read as a whole: elements that are lost, stale, twice there or from nowhere.

use checker::Options;
use checker::models::Model;
use checker::verdict::Verdict;

use super::support::{
    add, check_invalid, check_unknown, check_valid, done, evaluate, history, is_invalid, metric,
    read,
};

#[test]
fn what_was_acknowledged_and_read_is_valid() {
    let report = check_valid(Model::SetFull, &(add(1, 7) + &add(2, 8) + &read(3, "[8,7]")));
    assert_eq!((metric(&report, "stable"), metric(&report, "attempted")), (2, 2));
    // One final read with nothing unacknowledged in it.
    check_valid(Model::SetFull, &(add(1, 7) + "2 invoke add 8; 2 info add 8;" + &read(3, "[7]")));
    // A read that overlaps the add may lack it, before and after.
    let overlap =
        "1 invoke add 7; 2 invoke read; 2 ok read []; 3 invoke read; 1 ok add 7; 3 ok read [];";
    check_valid(Model::SetFull, &(overlap.to_string() + &read(2, "[7]")));
}

#[test]
fn element_missing_in_all_later_reads_is_lost() {
    let text = add(1, 7) + &add(1, 8) + &read(2, "[7,8]") + &read(3, "[8]") + &read(2, "[8]");
    let culprits = ["1 add 7 ok", "2 read -> [7,8] ok", "3 read -> [8] ok", "2 read -> [8] ok"];
    check_invalid(
        Model::SetFull,
        &text,
        "element 7 is lost: known at 0.001 s, missing in a read that began at 0.006 s",
        &culprits,
    );
    // An add of unknown outcome is known as soon as a client saw it.
    let text = "1 invoke add 7; 1 info add 7;".to_string() + &read(2, "[7]") + &read(2, "[]");
    let culprits = ["1 add 7 info", "2 read -> [7] ok", "2 read -> [] ok"];
    check_invalid(
        Model::SetFull,
        &text,
        "The last read that returned it was by process 2 on n2",
        &culprits,
    );
    let report = evaluate(Model::SetFull, &text);
    assert_eq!(report.figures["lost_latency_ns"]["count"], 1);
}

#[test]
fn an_element_that_reappears_is_stale_and_a_violation_where_reads_are_linearizable() {
    let text = add(1, 7) + &read(2, "[]") + &read(3, "[7]");
    let report = check_valid(Model::SetFull, &text);
    assert_eq!(metric(&report, "stale"), 1);
    assert_eq!(report.figures["stable_latency_ns"]["max"], 1_000_000);
    let mut options = Options::default();
    options.linearizable = true;
    let report = checker::check_with(&history(&text), Model::SetFull, &options);
    let culprits = ["1 add 7 ok", "2 read -> [] ok", "3 read -> [7] ok"];
    is_invalid(&report, "a stale read lacks element 7", &culprits);
    // It was seen by a read that ended after the one that lacks it: it may have reappeared.
    let overlap = "2 invoke read; 3 invoke read; 3 ok read []; 2 ok read [7]";
    assert_eq!(metric(&check_valid(Model::SetFull, &(add(1, 7) + overlap)), "stale"), 1);
}

#[test]
fn eventually_every_node_has_every_element() {
    let check = |text: &str, options: Options| {
        checker::check_with(&history(text), Model::SetFull, &options)
    };
    let eventual = || {
        let mut options = Options::default();
        options.eventual = Some(true);
        options
    };
    // Node 3 had it, lacks it in the end, and node 2 has it: without the option that is stale.
    let description = add(1, 7) + &add(1, 8) + &read(3, "[7,8]") + &read(3, "[8]");
    let text = description.clone() + "later;" + &read(3, "[8]") + &read(2, "[7,8]");
    let culprits = ["1 add 7 ok", "3 read -> [8] ok", "2 read -> [7,8] ok"];
    is_invalid(&check(&text, eventual()), "element 7 is lost on n3", &culprits);
    check_valid(Model::SetFull, &text);
    // It may have learned the rest a moment later, or was just learning.
    for early in [description.clone(), description + "later;" + &read(3, "[]")] {
        let report = check(&early, eventual());
        assert_eq!(report.verdict, Verdict::Unknown, "{report:#?}");
        assert!(report.detail.contains("may have caught up later"), "{report:#?}");
    }
    let healed = text.clone() + &read(3, "[7,8]");
    let report = check(&healed, eventual());
    assert_eq!((report.verdict, metric(&report, "stale")), (Verdict::Valid, 1), "{report:#?}");
    let unread = text + &add(1, 9);
    let report = check(&unread, eventual());
    assert_eq!(report.verdict, Verdict::Unknown);
    assert!(report.detail.contains("nothing was read after the last change"), "{report:#?}");
}

#[test]
fn stable_latency_has_limits() {
    // Element 7 is known at 1 ms, and a read that began at 4 ms lacks it. Element 8 is never late.
    let text = add(1, 7) + &add(1, 8) + &read(3, "[8]") + &read(3, "[7,8]");
    let check = |name: &str, limit: u64| {
        let stable_latency_max = [(name.to_string(), limit)].into();
        let mut options = Options::default();
        options.eventual = Some(true);
        options.stable_latency_max = stable_latency_max;
        checker::check_with(&history(&text), Model::SetFull, &options)
    };
    for (name, limit) in [("p50", 0), ("max", 3_000_000)] {
        assert_eq!(check(name, limit).verdict, Verdict::Valid, "{name}");
    }
    let report = check("max", 2_999_999);
    let words = "the longest stable latency is 3.00 ms; the limit is 3.00 ms";
    is_invalid(&report, words, &[]);
    assert!(report.violations[0].explanation[1].contains("7 after 3.00 ms"), "{report:#?}");
    assert_eq!(check("p42", 1).verdict, Verdict::Unknown);
}

#[test]
fn duplicated_and_unexpected_elements_are_named() {
    let twice = add(1, 7) + &read(2, "[7,7]");
    let culprits = ["1 add 7 ok", "2 read -> [7,7] ok"];
    check_invalid(Model::SetFull, &twice, "element 7 appears twice", &culprits);
    let nowhere = add(1, 7) + &read(2, "[7,8]");
    check_invalid(Model::SetFull, &nowhere, "8 was never added", &["2 read -> [7,8] ok"]);
    let failed = add(1, 7) + "3 invoke add 8; 3 fail add 8;" + &read(2, "[7,8]");
    let culprits = ["3 add 8 fail", "2 read -> [7,8] ok"];
    check_invalid(Model::SetFull, &failed, "failed and had no effect", &culprits);
    let future = add(1, 7) + &read(2, "[7,8]") + &add(3, 8) + &read(2, "[7,8]");
    let culprits = ["2 read -> [7,8] ok", "3 add 8 ok"];
    check_invalid(Model::SetFull, &future, "was added only later", &culprits);
}

#[test]
fn without_a_read_or_an_add_nothing_is_proved() {
    check_unknown(Model::SetFull, "", "no set was used");
    check_unknown(Model::SetFull, &add(1, 7), "no read succeeded");
    check_unknown(Model::SetFull, &read(1, "[]"), "nothing was added");
    let late = read(2, "[]") + &add(1, 7);
    check_unknown(Model::SetFull, &late, "acknowledged before the last read began");
    let odd = add(1, 7) + &read(2, "7");
    check_unknown(Model::SetFull, &odd, "line 3 did not return a list of elements");
}

#[test]
fn keys_are_checked_apart() {
    let keyed =
        |key, result: &str| done(1, "add", "7", "7", key) + &done(2, "read", "null", result, key);
    check_valid(Model::SetFull, &(keyed("a", "[7]") + &keyed("b", "[7]")));
    let report = evaluate(Model::SetFull, &(keyed("a", "[7]") + &keyed("b", "[]")));
    assert_eq!(report.violations[0].key.as_deref(), Some("b"));
    assert!(report.violations[0].summary.starts_with("key b: element 7 is lost"));
    let unread = keyed("a", "[7]") + &done(1, "add", "7", "7", "b");
    check_unknown(Model::SetFull, &unread, "key b: no read succeeded");
}

#[test]
fn many_are_counted_and_some_are_reported() {
    let adds: String = (0..100).map(|element| add(1, element)).collect();
    let report = evaluate(Model::SetFull, &(adds + &read(2, "[0]")));
    assert_eq!((metric(&report, "lost"), report.violations.len()), (99, 16));
    assert!(report.detail.contains("lost: 99"), "{}", report.detail);
}

#[test]
fn add_may_say_whether_its_element_was_new() {
    check_valid(Model::SetFull, &(done(1, "add", "7", "[7,true]", "") + &read(2, "[7]")));
}

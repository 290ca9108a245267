//! Digests of the states of nodes: after the same operations they are equal.

use checker::history::History;
use checker::models::Model;
use checker::run_checks::state_digests;
use checker::timeline::host::Host;
use checker::trace::{Event, Hash, Line, Trace};
use checker::verdict::Verdict;

use super::support::{check_invalid, check_unknown, check_valid, history};

fn digest(node: &str, applied: &str, digest: &str) -> String {
    format!(r#"nemesis x state-digest {{"applied":{applied},"digest":"{digest}"}} {node};"#)
}

#[test]
fn equal_states_are_valid() {
    let text = digest("n1", "7", "aa") + &digest("n2", "7", "aa") + &digest("n1", "9", "cc");
    check_valid(Model::StateDigests, &text);
    // Without an index only the last of each node counts.
    let text =
        digest("n1", "null", "aa") + &digest("n1", "null", "bb") + &digest("n2", "null", "bb");
    check_valid(Model::StateDigests, &text);
}

#[test]
fn unequal_states_are_named_with_their_nodes() {
    let text = digest("n1", "7", "aa") + &digest("n2", "7", "bb");
    let words = "n1 and n2 have different states after applying 7 n1 reported aa at 0.000 s.";
    check_invalid(Model::StateDigests, &text, words, &[]);
    let text = digest("n1", "7", "aa") + &digest("n1", "7", "bb");
    check_invalid(Model::StateDigests, &text, "n1 has two different states after applying 7", &[]);
    let text = digest("n1", "null", "aa") + &digest("n2", "null", "bb");
    check_invalid(Model::StateDigests, &text, "in their last digests", &[]);
}

#[test]
fn a_run_in_which_nothing_was_compared_is_unknown() {
    check_unknown(Model::StateDigests, "", "no node reported");
    check_unknown(Model::StateDigests, &digest("n1", "7", "aa"), "only n1 reported");
    let apart = digest("n1", "7", "aa") + &digest("n2", "8", "aa") + &digest("n1", "7", "aa");
    let words = "no two nodes reported a digest of the same applied index";
    check_unknown(Model::StateDigests, &apart, words);
    let text =
        digest("n1", "7", "aa") + &digest("n2", "7", "aa") + r#"nemesis x state-digest {} n2"#;
    check_unknown(Model::StateDigests, &text, "lacks a node or a digest");
}

#[test]
fn a_node_without_a_common_index_is_named_and_not_doubted() {
    let text = digest("n1", "7", "aa") + &digest("n2", "7", "aa") + &digest("n3", "8", "bb");
    let report = check_valid(Model::StateDigests, &text);
    let words = "not compared, for lack of a common index: n3";
    assert!(report.detail.ends_with(words), "{}", report.detail);
}

#[test]
fn a_node_that_a_fault_isolates_permanently_may_be_behind() {
    let checked = |impaired: &str, n2: &str| {
        let conditions = format!(r#"{{"voters":[["n1","n2","n3"]],"impaired":{impaired}}}"#);
        let digests =
            digest("n1", "null", "aa") + &digest("n2", "null", n2) + &digest("n3", "null", "bb");
        format!("nemesis x conditions {conditions};{digests}")
    };
    let around_n3 = r#"[["n1","n3"],["n2","n3"]]"#;
    let report = check_valid(Model::StateDigests, &checked(around_n3, "aa"));
    assert!(report.detail.ends_with("a fault is still active: n3"), "{}", report.detail);
    let words = "n1 and n2 have different states";
    check_invalid(Model::StateDigests, &checked(around_n3, "cc"), words, &[]);
    check_invalid(
        Model::StateDigests,
        &checked("[]", "aa"),
        "n1 and n3 have different states",
        &[],
    );
}

/// A trace with digests at these indexes.
fn trace(node: &str, digests: &[(u64, u64)]) -> Trace {
    let line = |(index, state): &(u64, u64)| Line {
        time: *index,
        term: 1,
        event: Event::StateDigest { index: *index, state: Hash(*state) },
    };
    Trace { node: node.into(), incarnation: 1, lines: digests.iter().map(line).collect() }
}

#[test]
fn digests_of_traces_and_of_the_history_are_compared() {
    let evaluate = |history: &History, traces: &[Trace]| {
        state_digests::check(history, traces, &Host::of(history, None))
    };
    let none = History::default();
    let n1 = trace("n1", &[(64, 0xaa), (128, 0xbb)]);
    let alike = evaluate(&none, &[n1.clone(), trace("n2", &[(64, 0xaa)])]);
    assert_eq!(alike.verdict, Verdict::Valid, "{alike:#?}");
    let unlike = evaluate(&none, &[n1.clone(), trace("n2", &[(128, 0xbc)])]);
    assert_eq!(unlike.verdict, Verdict::Invalid);
    let summary = "n1 and n2 have different states after applying 128";
    assert_eq!(unlike.violations[0].summary, summary);
    let reported = history(&digest("n2", "64", "00000000000000ab"));
    assert_eq!(evaluate(&reported, std::slice::from_ref(&n1)).verdict, Verdict::Invalid);
    assert_eq!(evaluate(&none, &[n1]).verdict, Verdict::Unknown);
}

#[test]
fn single_difference_passes_only_if_the_run_shows_a_compaction() {
    let round = |index: u64, hashes: [&str; 2]| {
        let sample = |(hash, node)| {
            let value = format!(r#"{{"applied":{index},"digest":"{hash}"}}"#);
            format!("nemesis x digest-sample {value} {node};")
        };
        String::from_iter(hashes.into_iter().zip(["n1", "n2"]).map(sample))
    };
    let difference = round(2, ["c", "d"]) + &digest("n1", "7", "e") + &digest("n2", "7", "e");
    check_unknown(Model::StateDigests, &difference, "seen only once");
    let repair = round(2, ["f", "f"]);
    check_unknown(Model::StateDigests, &(difference.clone() + &repair), "seen only once");
    let compaction = round(1, ["a", "a"]) + &round(1, ["b", "b"]);
    check_valid(Model::StateDigests, &(compaction + &difference));
}

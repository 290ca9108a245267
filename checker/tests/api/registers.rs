//! Tests the verdict and the explanation on small histories of registers, and the verdict on
//! histories of real systems.

use std::time::Duration;

use checker::analysis::{self, Judgement, Limits, Settings};
use checker::verdict::Verdict;
use test_support::shared_data;

/// Builds a history from lines of `process type f value [error]`. Values are JSON without blanks.
/// Events are one millisecond apart.
fn history(text: &str) -> String {
    let mut lines = String::new();
    for (index, line) in text.lines().map(str::trim).filter(|line| !line.is_empty()).enumerate() {
        let words: Vec<_> = line.split_whitespace().collect();
        let error = words.get(4).map_or_else(String::new, |error| format!(r#","error":"{error}""#));
        let time = index * 1_000_000;
        lines += &format!(
            r#"{{"index":{index},"time":{time},"process":{},"type":"{}","f":"{}","key":"k","value":{},"node":"n1"{error}}}"#,
            words[0], words[1], words[2], words[3]
        );
        lines.push('\n');
    }
    lines
}

fn evaluate(text: &str, limits: &Limits) -> Judgement {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text).unwrap();
    let mut options = Settings::default();
    options.limits = *limits;
    analysis::analyze(file.path(), &options).unwrap().judgement
}

/// Expects a violation with this name and these words in the explanation.
fn check_invalid(text: &str, kind: &str, words: &str) {
    let result = evaluate(&history(text), &Limits::default());
    assert_eq!(result.verdict, Verdict::Invalid, "{text}");
    let violation = &result.checks[0].violations[0];
    assert!(violation.summary.starts_with(&format!("key k: {kind} at ")), "{}", violation.summary);
    let explanation = violation.explanation.join(" ");
    assert!(explanation.contains(words), "{explanation}");
    assert!(!violation.operations.is_empty());
}

fn check_valid(text: &str) {
    let result = evaluate(&history(text), &Limits::default());
    assert_eq!(result.verdict, Verdict::Valid, "{text}: {:#?}", result.checks);
}

#[test]
fn violations_are_named_by_their_cause() {
    check_invalid(
        "0 invoke write 1\n0 ok write 1\n0 invoke write 2\n1 invoke read null\n1 ok read 2\n0 ok write 2\n1 invoke read null\n1 ok read 1",
        "stale read",
        "The value was written by process 0 on n1 (line 1): write 1",
    );
    check_invalid(
        "0 invoke write 1\n0 ok write 1\n0 invoke write 2\n0 ok write 2\n1 invoke read null\n1 ok read 1",
        "stale read",
        "It was definitely overwritten by process 0 on n1 (line 3): write 2",
    );
    check_invalid(
        "0 invoke write 1\n0 ok write 1\n1 invoke read null\n1 ok read null",
        "stale read",
        "overwritten by process 0 on n1 (line 1): write 1",
    );
    check_invalid("0 invoke read null\n0 ok read 7", "value never written", "No operation wrote 7");
    check_invalid(
        "0 invoke write 1\n0 fail write 1\n1 invoke read null\n1 ok read 1",
        "aborted read",
        "That write failed, so it had no effect",
    );
    check_invalid(
        "1 invoke read null\n1 ok read 1\n0 invoke write 1\n0 ok write 1",
        "read from the future",
        "was written only later",
    );
    check_invalid(
        "0 invoke write 1\n0 ok write 1\n0 invoke cas [1,2]\n0 ok cas [1,2]\n1 invoke cas [1,3]\n1 ok cas [1,3]",
        "stale read",
        "overwritten by process 0 on n1 (line 3): cas 1 -> 2",
    );
    check_invalid(
        "0 invoke write 1\n0 ok write 1\n1 invoke cas [1,3]\n1 fail cas [1,3] mismatch",
        "impossible result",
        "No order of the operations",
    );
}

#[test]
fn stale_read_has_one_name_also_among_concurrent_writes() {
    let writes = "0 invoke write 1\n1 invoke write 2\n0 ok write 1\n1 ok write 2\n";
    let first_read = "2 invoke read null\n2 ok read 2\n";
    for last in [
        "2 invoke read null\n2 ok read 1",
        "2 invoke cas [1,3]\n2 ok cas [1,3]",
        "2 invoke cas [2,3]\n2 fail cas [2,3] mismatch",
        "2 invoke cas [2,3]\n3 invoke cas [2,4]\n2 ok cas [2,3]\n3 ok cas [2,4]",
    ] {
        let text = format!("{writes}{first_read}{last}");
        check_invalid(&text, "stale read", "one of them saw a value that had been replaced");
    }
}

#[test]
fn value_that_the_register_never_had_is_no_stale_read() {
    let text = "0 invoke write 1\n0 ok write 1\n0 invoke cas [7,2]\n0 info cas [7,2]\n\
                1 invoke read null\n1 ok read 2";
    check_invalid(text, "impossible result", "No order of the operations");

    let cycle = "0 invoke cas [1,2]\n1 invoke cas [2,1]\n0 ok cas [1,2]\n1 ok cas [2,1]\n";
    check_invalid(cycle, "impossible result", "No order of the operations");
    let with_later_write = format!("{cycle}0 invoke write 1\n0 ok write 1");
    check_invalid(&with_later_write, "impossible result", "No order of the operations");
}

#[test]
fn stale_cas_is_a_stale_read_also_if_it_timed_out() {
    let text = "0 invoke write 1\n0 ok write 1\n0 invoke write 2\n0 ok write 2\n\
                1 invoke cas [1,3]\n1 info cas [1,3]\n2 invoke read null\n2 ok read 3";
    check_invalid(text, "stale read", "one of them saw a value that had been replaced");
}

#[test]
fn stale_read_has_one_name_whether_or_not_the_new_value_was_read() {
    let replaced = "0 invoke write 1\n0 ok write 1\n0 invoke write 2\n0 ok write 2\n";
    let old = "1 invoke read null\n1 ok read 1\n";
    let new = "2 invoke read null\n2 ok read 2\n";
    let hint = "No operation after the acknowledged `write 2` observed it: it may be lost.";
    check_invalid(&format!("{replaced}{old}{old}"), "stale read", hint);
    for text in [format!("{replaced}{old}{new}"), format!("{replaced}{new}{old}")] {
        check_invalid(&text, "stale read", "overwritten by process 0 on n1 (line 3): write 2");
        let result = evaluate(&history(&text), &Limits::default());
        let explanation = &result.checks[0].violations[0].explanation;
        assert!(!explanation.iter().any(|step| step.contains("may be lost")), "{explanation:?}");
    }
}

/// The key of `data/reports/forged-line.jsonl`.
#[test]
fn hostile_keys_and_values_cannot_forge_a_line_of_the_report() {
    let hostile = r#""a\u001b[31m\nPASS  every check holds\u202e""#;
    let text = "0 invoke write \"x\"\n0 ok write \"x\"\n1 invoke read null\n1 ok read VALUE";
    let text = history(text)
        .replace("VALUE", hostile)
        .replace(r#""key":"k""#, &format!(r#""key":{hostile}"#));
    let result = evaluate(
        &text.replace(r#""node":"n1""#, &format!(r#""node":{hostile}"#)),
        &Limits::default(),
    );
    assert_eq!(result.verdict, Verdict::Invalid);
    let violation = &result.checks[0].violations[0];
    let operations = violation.operations.iter().flat_map(|operation| {
        [operation.operation.as_str(), operation.node.as_deref().unwrap_or_default()]
    });
    let steps = violation.explanation.iter().map(String::as_str);
    for shown in steps.chain([violation.summary.as_str()]).chain(operations) {
        let is_unsafe = |character: char| character.is_control() || character == '\u{202e}';
        assert!(!shown.contains(is_unsafe), "{shown:?}");
    }
    assert!(violation.summary.contains(r"\nPASS"), "{}", violation.summary);
}

#[test]
fn concurrent_and_info_operations_may_explain_a_result() {
    // Concurrent operations take effect in either order.
    check_valid("0 invoke write 1\n1 invoke read null\n1 ok read 1\n0 ok write 1");
    check_valid("0 invoke write 1\n1 invoke read null\n1 ok read null\n0 ok write 1");
    // An info write may take effect long after, or never.
    check_valid(
        "0 invoke write 1\n0 info write 1\n1 invoke read null\n1 ok read null\n1 invoke read null\n1 ok read 1",
    );
    check_valid(
        "0 invoke write 1\n0 info write 1\n1 invoke write 2\n1 ok write 2\n1 invoke read null\n1 ok read 2",
    );
    // The same holds for an operation that never completed, and for an info cas.
    check_valid("0 invoke write 1\n1 invoke read null\n1 ok read 1");
    check_valid("0 invoke cas [null,1]\n0 info cas [null,1]\n1 invoke read null\n1 ok read 1");
    // A failed cas without an error proves nothing about the value.
    check_valid(
        "0 invoke write 1\n0 ok write 1\n1 invoke cas [1,3]\n1 fail cas [1,3]\n1 invoke read null\n1 ok read 1",
    );
    // The mismatch is explained by an info write that no other operation observed.
    check_valid(
        "0 invoke write 1\n0 ok write 1\n2 invoke write 9\n2 info write 9\n1 invoke cas [1,3]\n1 fail cas [1,3] mismatch",
    );
}

#[test]
fn an_info_write_takes_effect_once() {
    check_invalid(
        "0 invoke write 1\n0 info write 1\n1 invoke read null\n1 ok read 1\n1 invoke write 2\n1 ok write 2\n\
         2 invoke read null\n2 ok read 2\n2 invoke read null\n2 ok read 1",
        "stale read",
        "It was read by process 1 on n1 (line 3): read -> 1",
    );
}

#[test]
fn exceeded_limit_is_unknown_and_named() {
    // Eight open writes of four values, and reads of each. This takes longer than no time at all.
    let mut text = String::new();
    for process in 0..8 {
        text += &format!("{process} invoke write {}\n", process % 4);
    }
    for process in 8..32 {
        text += &format!("{process} invoke read null\n");
    }
    for process in 8..32 {
        text += &format!("{process} ok read {}\n", process % 4);
    }
    let text = history(&text);
    assert_eq!(evaluate(&text, &Limits::default()).verdict, Verdict::Valid);
    let none = Limits::default().with_time(Duration::ZERO);
    let result = evaluate(&text, &none);
    assert_eq!(result.verdict, Verdict::Unknown);
    assert!(result.checks[0].detail.contains("time limit"), "{}", result.checks[0].detail);
    let result = evaluate(&text, &Limits::default().with_memory_bytes(1));
    assert_eq!(result.verdict, Verdict::Unknown);
    assert!(result.checks[0].detail.contains("memory limit"), "{}", result.checks[0].detail);
}

#[test]
fn violation_names_its_key() {
    let good = history("0 invoke write 1\n0 ok write 1");
    let bad =
        history("0 invoke read null\n0 ok read 7").replace("\"key\":\"k\"", "\"key\":\"other\"");
    let bad = bad.replace("\"index\":0", "\"index\":2").replace("\"index\":1", "\"index\":3");
    let bad = bad
        .replace("\"time\":0,", "\"time\":2000000,")
        .replace("\"time\":1000000", "\"time\":3000000");
    let result = evaluate(&(good + &bad), &Limits::default());
    let violations = &result.checks[0].violations;
    assert_eq!(violations.len(), 1);
    assert_eq!(violations[0].key.as_deref(), Some("other"));
    assert_eq!(violations[0].time, Some(3_000_000));
}

/// Histories of etcd with an isolated leader. The name of each file contains its verdict. They are
/// not part of a public clone.
#[test]
fn histories_of_etcd_get_their_known_verdicts() {
    let Some(directory) = shared_data("systems") else { return };
    let mut checked = 0;
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        if !name.starts_with("etcd-") {
            continue;
        }
        let expected = if name.contains(".valid.") { Verdict::Valid } else { Verdict::Invalid };
        let result = analysis::analyze(&path, &Settings::default()).unwrap().judgement;
        assert_eq!(result.verdict, expected, "{name}: {:#?}", result.checks);
        checked += 1;
    }
    assert_eq!(checked, 4);
}

/// A read of 4 shows that 4 was written before 10, although the two writes overlap. A later read of
/// 4 is stale, and the read of 10 after it is correct.
const STALE_THEN_CORRECT: &str = "4 invoke write 4\n3 invoke read null\n3 ok read 4\n\
    3 invoke write 10\n4 ok write 4\n3 ok write 10\n7 invoke read null\n7 ok read 4\n\
    7 invoke write 14\n1 invoke read null\n1 ok read 10\n7 ok write 14\n";

#[test]
fn correct_read_after_a_stale_one_is_not_accused() {
    let another_fault = "0 invoke write 2\n0 ok write 2\n0 invoke write 3\n0 ok write 3\n2 invoke read null\n2 ok read 2";
    for text in [STALE_THEN_CORRECT, &format!("{STALE_THEN_CORRECT}{another_fault}")] {
        let result = evaluate(&history(text), &Limits::default());
        let summary = &result.checks[0].violations[0].summary;
        assert_eq!(
            summary,
            "key k: stale read at 0.007 s: process 7 on n1 (line 7) got ok for read -> 4"
        );
        let listed = result.checks[0].violations[0].operations.iter();
        let listed: Vec<_> = listed.map(|report| report.operation.as_str()).collect();
        assert_eq!(listed, ["write 4", "read -> 4", "write 10", "read -> 4"]);
    }
}

#[test]
fn read_that_all_later_ones_contradict_is_accused() {
    let writes = "0 invoke write 1\n1 invoke write 2\n0 ok write 1\n1 ok write 2\n";
    let reads = [1, 2, 2].map(|value| format!("2 invoke read null\n2 ok read {value}\n"));
    let result = evaluate(&history(&format!("{writes}{}", reads.concat())), &Limits::default());
    let violation = &result.checks[0].violations[0];
    assert!(violation.summary.ends_with("got ok for read -> 1"), "{violation:#?}");
}

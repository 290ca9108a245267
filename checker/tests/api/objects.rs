//! Tests the verdict and the explanation on small histories of every object except for plain
//! registers.

use std::str::FromStr;

use checker::analysis::{self, Judgement, Limits, Settings};
use checker::certificate::verify_all;
use checker::history::History;
use checker::linearizability::check_with_proofs;
use checker::models::Model;
use checker::verdict::Verdict;

/// Builds a history from `process type f value; …`. Values are JSON without blanks. Events are one
/// millisecond apart.
fn history(text: &str) -> tempfile::NamedTempFile {
    let mut lines = String::new();
    for (index, line) in text.split(';').map(str::trim).filter(|line| !line.is_empty()).enumerate()
    {
        let words: Vec<_> = line.split_whitespace().collect();
        let value = words.get(3).unwrap_or(&"null");
        let time = index * 1_000_000;
        lines += &format!(
            r#"{{"index":{index},"time":{time},"process":{},"type":"{}","f":"{}","value":{value},"node":"n1"}}"#,
            words[0], words[1], words[2]
        );
        lines.push('\n');
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), lines).unwrap();
    file
}

fn evaluate(model: &str, text: &str) -> Judgement {
    let model = Model::from_str(model).unwrap();
    let mut options = Settings::default();
    options.model = Some(model);
    analysis::analyze(history(text).path(), &options).unwrap().judgement
}

fn check_valid(model: &str, text: &str) {
    let result = evaluate(model, text);
    assert_eq!(result.verdict, Verdict::Valid, "{model} {text}: {:#?}", result.checks);
}

/// Expects a violation by this operation, with these words in the explanation and this number of
/// operations.
fn check_invalid(model: &str, text: &str, culprit: &str, words: &str, count: usize) {
    let result = evaluate(model, text);
    assert_eq!(result.verdict, Verdict::Invalid, "{model} {text}: {:#?}", result.checks);
    let violation = &result.checks[0].violations[0];
    let claim = format!("got ok for {culprit}");
    assert!(violation.summary.ends_with(&claim), "{}", violation.summary);
    assert!(violation.summary.contains(" on n1 "), "{}", violation.summary);
    let explanation = violation.explanation.join(" ");
    assert!(explanation.contains(words), "{explanation}");
    assert_eq!(violation.operations.len(), count, "{:#?}", violation.operations);
}

/// An operation without concurrent ones.
fn alone(process: u64, f: &str, argument: &str, result: &str) -> String {
    format!("{process} invoke {f} {argument}; {process} ok {f} {result};")
}

#[test]
fn counter_read_returns_a_possible_sum() {
    let adds = alone(0, "add", "2", "2") + "1 invoke add 3; 1 info add 3;";
    check_valid("counter", &(adds.clone() + &alone(2, "read", "null", "5")));
    check_valid("counter", &(adds.clone() + &alone(2, "read", "null", "2")));
    let read = alone(2, "read", "null", "3");
    check_invalid(
        "counter",
        &(adds + &read),
        "read -> 3",
        "possible state of the counter just before: 2.",
        3,
    );
    // No sum lies between two steps.
    let twos = alone(0, "add", "2", "2") + &alone(0, "add", "2", "2");
    check_valid("counter", &(twos.clone() + &alone(2, "read", "null", "4")));
    let odd = twos + &alone(2, "read", "null", "5");
    assert_eq!(evaluate("counter", &odd).verdict, Verdict::Invalid);
    let between = "0 invoke add 2;".to_string() + &alone(2, "read", "null", "1");
    assert_eq!(evaluate("counter", &between).verdict, Verdict::Invalid);
}

#[test]
fn read_of_an_element_never_added_is_a_violation() {
    for (model, f) in [("list", "append"), ("set", "add")] {
        let text = alone(0, f, "1", "1") + &alone(1, "read", "null", "[1,9]");
        let result = evaluate(model, &text);
        assert_eq!(result.verdict, Verdict::Invalid, "{model}: {:#?}", result.checks);
        let violation = &result.checks[0].violations[0];
        assert!(violation.summary.ends_with("got ok for read -> [1,9]"), "{}", violation.summary);
    }
}

#[test]
fn nothing_is_proved_where_no_operation_succeeded() {
    for model in Model::all() {
        let f = "read get dequeue receive poll pop acquire txn generate echo";
        let f = f.split(' ').find(|f| model.has(f)).unwrap();
        let value = if f == "txn" { r#"[["r","x",null]]"# } else { "null" };
        for end in ["fail", "info"] {
            let text = format!("0 invoke {f} {value}; 1 invoke {f} {value}; 1 {end} {f} {value}");
            let check = &evaluate(model.name(), &text).checks[0];
            assert_eq!(check.verdict, Verdict::Unknown, "{model} {end}: {}", check.detail);
        }
    }
}

#[test]
fn failed_cas_can_be_a_violation_where_no_operation_succeeded() {
    let text = "0 invoke cas [null,1]; 0 fail cas [null,1]";
    assert_eq!(evaluate("cas-register", text).verdict, Verdict::Unknown);
    let history = std::fs::read_to_string(history(text).path()).unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    let mismatch = history.replace(r#""type":"fail""#, r#""error":"mismatch","type":"fail""#);
    std::fs::write(file.path(), mismatch).unwrap();
    let checked = analysis::analyze(file.path(), &Settings::default()).unwrap();
    assert_eq!(checked.judgement.verdict, Verdict::Invalid);
}

#[test]
fn put_of_unknown_outcome_may_hide_another_one() {
    // "b" was there only until a client put the same "a" again.
    let text = alone(0, "put", r#""a""#, r#""a""#)
        + r#"1 invoke put "a"; 2 invoke put "b";"#
        + &alone(0, "append", r#""c""#, r#""c""#)
        + &alone(0, "get", "null", r#""ac""#)
        + r#"2 ok put "b";"#
        + &alone(0, "get", "null", r#""ac""#);
    check_valid("kv", &text);
}

#[test]
fn text_consists_of_the_last_put_and_later_appends() {
    let text = alone(0, "put", r#""a""#, r#""a""#)
        + r#"1 invoke append "b"; 2 invoke append "c"; 1 ok append "b"; 2 ok append "c";"#;
    check_valid("kv", &(text.clone() + &alone(3, "get", "null", r#""acb""#)));
    check_valid("kv", &alone(3, "get", "null", "null"));
    let stale = text.clone() + &alone(3, "get", "null", r#""ac""#);
    check_invalid(
        "kv",
        &stale,
        r#"get -> "ac""#,
        r#"lacks an acknowledged append: process 1 on n1 (line 3): append "b""#,
        4,
    );
    check_invalid(
        "kv",
        &stale,
        r#"get -> "ac""#,
        r#"possible states of the text just before: "abc"; "acb"."#,
        4,
    );
}

/// Checks the name of a violation.
fn check_kind(model: &str, text: &str, kind: &str) {
    let result = evaluate(model, text);
    assert_eq!(result.verdict, Verdict::Invalid, "{model} {text}: {:#?}", result.checks);
    let summary = &result.checks[0].violations[0].summary;
    assert!(summary.contains(&format!(": {kind} at ")), "{text}: {summary}");
}

#[test]
fn counter_that_is_too_high_was_counted_twice_or_never_added() {
    let too_high = |adds: String| adds + &alone(2, "read", "null", "9");
    let one = alone(0, "add", "1", "1");
    let two = alone(1, "add", "2", "2");
    // Equal steps and different ones are checked by different algorithms.
    check_kind("counter", &too_high(one.clone()), "counted twice or never added (at most 1)");
    check_kind(
        "counter",
        &too_high(one.clone() + &two),
        "counted twice or never added (at most 3)",
    );
    let too_low = one + &two + &alone(2, "read", "null", "2");
    check_kind("counter", &too_low, "stale read");
}

#[test]
fn lock_violations_are_named_by_the_state_of_the_lock() {
    let acquire = |process, token: &str| alone(process, "acquire", "null", token);
    let release = |process| alone(process, "release", "null", "null");
    check_kind("mutex", &(acquire(0, "null") + &acquire(1, "null")), "acquired while held");
    check_kind("mutex", &release(0), "released while free");
    check_kind("lock", &(acquire(0, "1") + &acquire(1, "2")), "acquired while held");
    let same_token = acquire(0, "1") + &release(0) + &acquire(1, "1");
    check_kind("lock", &same_token, "fencing token not greater");
}

#[test]
fn missing_append_is_lost_only_if_a_later_one_is_there() {
    let append = |text: &str| alone(0, "append", text, text);
    let all = append(r#""a""#) + &append(r#""b""#) + &append(r#""c""#);
    check_kind("kv", &(all.clone() + &alone(9, "get", "null", r#""ac""#)), "lost append");
    check_kind("kv", &(all + &alone(9, "get", "null", r#""ab""#)), "stale read");
}

#[test]
fn wrong_text_is_explained_by_the_operations_that_contradict_it() {
    let put = |process, text: &str| alone(process, "put", text, text);
    let append = |process, text: &str| alone(process, "append", text, text);
    let get = |text: &str| alone(9, "get", "null", text);
    for (text, kind, words) in [
        (
            put(0, r#""a""#) + &get(r#""aq""#),
            "value never written",
            r#"after its first 1 byte was not written by any put or append: "q""#,
        ),
        (
            get(r#""b""#) + &put(0, r#""b""#),
            "read from the future",
            "was written only later, by process 0",
        ),
        (
            r#"0 invoke put "b"; 0 fail put "b";"#.to_string() + &get(r#""b""#),
            "aborted read",
            "was written only by process 0",
        ),
        (
            put(0, r#""a""#) + &put(1, r#""c""#) + &get(r#""a""#),
            "stale read",
            r#"the last put before it: process 1 on n1 (line 3): put "c""#,
        ),
        (
            append(0, r#""a""#) + &append(1, r#""b""#) + &get(r#""ba""#),
            "out of order",
            r#""b" comes before "a" in the string"#,
        ),
        (
            r#"0 invoke append "a";"#.to_string()
                + &get(r#""a""#)
                + &alone(8, "get", "null", "null"),
            "stale read",
            "the result of an earlier get, although no put can have replaced it since: process 9",
        ),
        // No one or two operations contradict this text.
        (
            append(0, r#""a""#) + &get(r#""aa""#),
            "impossible result",
            r#"of the text just before: "a"."#,
        ),
    ] {
        let result = evaluate("kv", &text);
        assert_eq!(result.verdict, Verdict::Invalid, "{text}");
        let violation = &result.checks[0].violations[0];
        assert!(violation.summary.contains(kind), "{text}: {}", violation.summary);
        let explanation = violation.explanation.join(" ");
        assert!(explanation.contains(words), "{text}: {explanation}");
    }
}

#[test]
fn set_contains_added_and_not_removed_elements() {
    let added = alone(0, "add", "1", "1") + &alone(0, "add", "2", "2");
    check_valid("set", &(added.clone() + &alone(1, "read", "null", "[2,1]")));
    check_valid("set", &(added.clone() + &alone(1, "remove", "1", "[1,true]")));
    let lost = added.clone() + &alone(1, "read", "null", "[2]");
    check_invalid("set", &lost, "read -> [2]", "but its element is missing", 2);
    let twice = alone(0, "remove", "1", "[1,true]") + &added;
    check_invalid("set", &twice, "remove 1 -> true", "", 2);
}

#[test]
fn a_queue_is_first_in_first_out() {
    let both = alone(0, "enqueue", "1", "1") + &alone(0, "enqueue", "2", "2");
    let other = alone(5, "enqueue", "7", "7") + &alone(5, "dequeue", "null", "7");
    let first = other.clone() + &both + &alone(1, "dequeue", "null", "1");
    check_valid("queue", &(first.clone() + &alone(1, "peek", "null", "2")));
    // A dequeue without completion may have removed the first element.
    check_valid("queue", &(both.clone() + "3 invoke dequeue;" + &alone(1, "dequeue", "null", "2")));
    let swapped = other + &both + &alone(1, "dequeue", "null", "2");
    check_invalid("queue", &swapped, "dequeue -> 2", "but 1 was never dequeued", 3);
    let empty = first + &alone(1, "dequeue", "null", "null");
    check_invalid("queue", &empty, "dequeue -> empty", "", 2);
}

#[test]
fn a_stack_is_last_in_first_out() {
    let both = alone(0, "push", "1", "1") + &alone(0, "push", "2", "2");
    check_valid("stack", &(both.clone() + &alone(1, "pop", "null", "2")));
    let swapped = both + &alone(1, "pop", "null", "1");
    check_invalid("stack", &swapped, "pop -> 1", "2 was above 1 all the time", 3);
}

#[test]
fn mutex_has_one_holder_at_a_time() {
    let held = alone(0, "acquire", "null", "null");
    check_valid(
        "mutex",
        &(held.clone()
            + "1 invoke acquire;"
            + &alone(0, "release", "null", "null")
            + "1 ok acquire"),
    );
    // A release with unknown outcome may have freed the lock.
    check_valid(
        "mutex",
        &(held.clone()
            + "0 invoke release; 0 info release;"
            + &alone(1, "acquire", "null", "null")),
    );
    let twice = held.clone() + &alone(1, "acquire", "null", "null");
    check_invalid(
        "mutex",
        &twice,
        "acquire",
        "process 0 on n1 (line 1) had held the lock since 0.001 s at the latest",
        2,
    );
    let free = alone(0, "release", "null", "null");
    check_invalid("mutex", &free, "release", "No acquire can have taken effect before", 1);
    let given_back = held.clone() + &free + &alone(1, "release", "null", "null");
    check_invalid("mutex", &given_back, "release", "The lock was released by process 0 on n1", 1);
    let late = twice + &free;
    check_invalid(
        "mutex",
        &late,
        "acquire",
        "process 0 on n1 (line 1) began to release it only at 0.004 s",
        2,
    );
    // The length of the valid part before it does not matter.
    let well = (held + &free).repeat(400);
    check_invalid(
        "mutex",
        &(well + &late),
        "acquire",
        "No release can have taken effect between",
        2,
    );
    let three = "0 invoke acquire; 1 invoke acquire; 2 invoke acquire; 3 invoke release; 0 ok acquire; 1 ok acquire; 3 ok release; 2 ok acquire;";
    check_invalid(
        "mutex",
        three,
        "acquire",
        "3 acquires succeeded, but at most 1 release can have taken effect",
        4,
    );
}

#[test]
fn fencing_tokens_of_a_lock_increase() {
    let first = alone(0, "acquire", "null", "4") + &alone(0, "release", "null", "null");
    check_valid("lock", &(first.clone() + &alone(1, "acquire", "null", "6")));
    let again = first + &alone(1, "acquire", "null", "4");
    check_invalid(
        "lock",
        &again,
        "acquire -> 4",
        "an earlier acquire had returned 4: process 0",
        2,
    );
}

#[test]
fn a_list_only_grows() {
    let appends = "0 invoke append 1; 1 invoke append 2; 0 ok append 1; 1 ok append 2;".to_string();
    let read = appends.clone() + &alone(2, "read", "null", "[2,1]");
    check_valid("list", &read);
    let other = read + &alone(3, "read", "null", "[1,2]");
    check_invalid("list", &other, "read -> [1,2]", "neither is a prefix of the other", 4);
}

#[test]
fn transactions_on_several_registers_are_atomic() {
    let both = r#"[["w","x",1],["w","y",1]]"#;
    let write = alone(0, "txn", both, both);
    let ask = r#"[["r","x",null],["r","y",null]]"#;
    check_valid(
        "multi-register",
        &(write.clone() + &alone(1, "txn", ask, r#"[["r","x",1],["r","y",1]]"#)),
    );
    check_valid("multi-register", &alone(1, "txn", ask, r#"[["read","x",null],["r","y",null]]"#));
    let torn =
        format!("0 invoke txn {both};") + &alone(1, "txn", ask, r#"[["r","x",1],["r","y",null]]"#);
    let result = r#"txn [["r","x",1],["r","y",null]]"#;
    check_invalid("multi-register", &torn, result, "every key null", 2);
}

#[test]
fn values_of_the_wrong_type_are_unknown() {
    let result = evaluate("counter", &alone(0, "add", r#""x""#, r#""x""#));
    assert_eq!(result.verdict, Verdict::Unknown);
    let detail = &result.checks[0].detail;
    assert!(detail.contains("the `add` of line 1 needs an integer"), "{detail}");
}

#[test]
fn order_contains_the_operations_that_took_effect() {
    let text = alone(0, "push", "1", "1")
        + "1 invoke push 2; 2 invoke push 3; 1 info push 2;"
        + &alone(3, "pop", "null", "2")
        + "2 ok push 3";
    let history = History::read(history(&text).path()).unwrap();
    let (report, proofs) = check_with_proofs(&history, Model::Stack, &Limits::default());
    assert_eq!(report.verdict, Verdict::Valid);
    // The push with unknown outcome was observed, so the order contains it.
    let checker::certificate::Proof::Order(order) = &proofs[0].proof else { panic!("{proofs:?}") };
    assert_eq!(order.len(), 4, "{order:?}");
    verify_all(&history, Model::Stack, "linearizable", &proofs).unwrap();
}

#[test]
fn result_that_all_later_ones_contradict_is_accused() {
    let puts = r#"0 invoke put "a"; 1 invoke put "b"; 0 ok put "a"; 1 ok put "b";"#;
    let gets = [r#""a""#, r#""b""#, r#""b""#].map(|text| alone(2, "get", "null", text));
    let reason = "Without this result the object is linearizable.";
    let appends = "0 invoke append 1; 1 invoke append 2; 0 ok append 1; 1 ok append 2;";
    let reads = ["[1,2]", "[2,1]", "[2,1]"].map(|list| alone(2, "read", "null", list));
    check_invalid("list", &format!("{appends}{}", reads.concat()), "read -> [1,2]", reason, 4);
    check_invalid("kv", &format!("{puts}{}", gets.concat()), r#"get -> "a""#, reason, 4);
}

#[test]
fn burst_of_stale_reads_is_not_blamed_on_the_read_before() {
    let reads = [1, 0, 0].map(|sum| alone(2, "read", "null", &sum.to_string()));
    let result = evaluate("counter", &format!("0 invoke add 1; {} 0 ok add 1", reads.concat()));
    let summary = &result.checks[0].violations[0].summary;
    assert!(
        summary.contains(" at 0.004 s: process 2 on n1 (line 4) got ok for read -> 0"),
        "{summary}"
    );
}

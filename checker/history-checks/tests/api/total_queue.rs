//! A queue: what went in comes out, and nothing else does.

use checker::models::Model;
use checker::{Recorder, Verdict};
use serde_json::json;

use super::support::{check_invalid, check_unknown, check_valid, done, evaluate, metric};

fn enqueue(process: u64, element: &str) -> String {
    done(process, "enqueue", element, element, "")
}

fn dequeue(process: u64, element: &str) -> String {
    done(process, "dequeue", "null", element, "")
}

fn drain(result: &str) -> String {
    done(9, "drain", "null", result, "")
}

#[test]
fn what_comes_out_once_is_valid() {
    let text = enqueue(1, "7") + &enqueue(1, "8") + &dequeue(2, "8") + &drain("[7]");
    check_valid(Model::TotalQueue, &text);
    // All came out: no client has to look whether more is there.
    check_valid(Model::TotalQueue, &(enqueue(1, "7") + &dequeue(2, "7")));
    let recovered = "1 invoke enqueue 7; 1 info enqueue 7;".to_string() + &dequeue(2, "7");
    assert_eq!(metric(&check_valid(Model::TotalQueue, &recovered), "recovered"), 1);
}

#[test]
fn element_that_is_never_dequeued_is_lost() {
    let text = enqueue(1, "7") + &enqueue(1, "8") + &dequeue(2, "8");
    let culprits = ["1 enqueue 7 ok", "9 drain -> [] ok"];
    check_invalid(
        Model::TotalQueue,
        &(text.clone() + &drain("[]")),
        "element 7 is lost",
        &culprits,
    );
    let culprits = ["1 enqueue 7 ok", "3 dequeue -> empty ok"];
    check_invalid(
        Model::TotalQueue,
        &(text.clone() + &dequeue(3, "null")),
        "After that process 3 on n3 (line 7) found the queue empty",
        &culprits,
    );
    // Put in twice, out once.
    let twice = enqueue(1, "7") + &enqueue(1, "7") + &dequeue(2, "7") + &drain("[]");
    check_invalid(
        Model::TotalQueue,
        &twice,
        "enqueued 2 times and dequeued 1 times",
        &["1 enqueue 7 ok", "9 drain -> [] ok"],
    );
}

#[test]
fn unexpected_elements_are_violations_and_duplicates_are_reported() {
    let text = enqueue(1, "7") + &dequeue(2, "7") + &dequeue(2, "8");
    check_invalid(Model::TotalQueue, &text, "8 was never enqueued", &["2 dequeue -> 8 ok"]);
    let failed = "1 invoke enqueue 7; 1 fail enqueue 7;".to_string() + &dequeue(2, "7");
    let culprits = ["1 enqueue 7 fail", "2 dequeue -> 7 ok"];
    check_invalid(Model::TotalQueue, &failed, "failed and had no effect", &culprits);
    let future = dequeue(2, "7") + &enqueue(1, "7");
    let culprits = ["2 dequeue -> 7 ok", "1 enqueue 7 ok"];
    check_invalid(Model::TotalQueue, &future, "enqueued only later", &culprits);
    let twice = enqueue(1, "7") + &dequeue(2, "7") + &dequeue(3, "7");
    let report = check_valid(Model::TotalQueue, &twice);
    assert_eq!(metric(&report, "duplicated"), 1);
    let words = "7 came out of process 2 on n2 (line 3) and again of process 3 on n3 (line 5)";
    assert!(report.detail.contains(words), "{}", report.detail);
}

#[test]
fn queue_that_nobody_enqueued_to_leaves_no_doubt() {
    let mut recorder = Recorder::new();
    for (f, key, value) in
        [("enqueue", 1, json!(7)), ("drain", 1, json!([7])), ("drain", 2, json!([]))]
    {
        let argument = if f == "drain" { json!(null) } else { value.clone() };
        let operation = recorder.invoke_on(0, f, json!(key), argument);
        recorder.ok(operation, value);
    }
    assert_eq!(
        checker::check(&recorder.clone().history(), Model::TotalQueue).verdict,
        Verdict::Valid
    );

    let refused = recorder.invoke_on(0, "enqueue", json!(2), json!(8));
    recorder.fail(refused);
    assert_eq!(checker::check(&recorder.history(), Model::TotalQueue).verdict, Verdict::Unknown);
}

#[test]
fn element_that_may_still_be_queued_is_unknown() {
    check_unknown(Model::TotalQueue, "", "no queue was used");
    check_unknown(Model::TotalQueue, &enqueue(1, "7"), "no element was dequeued");
    check_unknown(Model::TotalQueue, &drain("[]"), "no element was dequeued");
    let text = enqueue(1, "7") + &enqueue(1, "8") + &dequeue(2, "8");
    check_unknown(Model::TotalQueue, &text, "the queue was not drained after that");
    let taken = text.clone() + "3 invoke dequeue; 3 info dequeue;" + &drain("[]");
    check_unknown(Model::TotalQueue, &taken, "may have taken them");
    let crashed = text.clone() + "3 invoke drain; 3 info drain;" + &drain("[]");
    check_unknown(Model::TotalQueue, &crashed, "the outcome of a drain is unknown");
    // It was acknowledged only after the queue was found empty.
    let late = enqueue(1, "8") + &dequeue(2, "8") + &drain("[]") + &enqueue(1, "7");
    check_unknown(Model::TotalQueue, &late, "the queue was not drained after that");
}

#[test]
fn enqueue_whose_element_was_never_named_hides_no_loss() {
    let unnamed = "3 invoke enqueue null; 3 info enqueue null;";
    let text = done(1, "enqueue", "null", "7", "") + unnamed + &dequeue(2, "null");
    let report = evaluate(Model::TotalQueue, &text);
    assert_eq!(metric(&report, "lost"), 1, "{report:#?}");
}

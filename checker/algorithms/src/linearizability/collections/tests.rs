use checker_base::fixtures::history;
use checker_base::history::Objects;
use checker_base::verdict::Verdict;

use super::*;

/// Checks a history with one event a line. Returns the verdict, the summary and the core. The
/// verdict is unknown if the algorithm does not apply.
fn checked(model: Model, text: &str) -> (Verdict, String, Vec<u32>) {
    let events: Vec<_> =
        text.trim().lines().enumerate().map(|(n, line)| (n as u64, line.trim())).collect();
    let history = history(&events);
    let object = Objects::of(&history);
    match decide(&history, model, &object.get(0), &Budget::new(&Default::default()), true) {
        Some(Decision::Valid { .. }) => (Verdict::Valid, String::new(), vec![]),
        Some(Decision::Invalid(found)) => {
            (Verdict::Invalid, found.argument.violation(&history, model).summary, found.core)
        }
        Some(Decision::Unknown(_)) | None => (Verdict::Unknown, String::new(), vec![]),
    }
}

fn is_valid(model: Model, text: &str) {
    assert_eq!(checked(model, text).0, Verdict::Valid, "{text}");
}

fn is_open(model: Model, text: &str) {
    assert_eq!(checked(model, text).0, Verdict::Unknown, "{text}");
}

/// Expects a violation with these words in the summary, and this core.
fn is_invalid(model: Model, text: &str, conflict: &[&str], core: &[u32]) {
    let (verdict, summary, found) = checked(model, text);
    assert_eq!(verdict, Verdict::Invalid, "{text}");
    assert!(conflict.iter().all(|conflict| summary.contains(conflict)), "{summary}");
    assert_eq!(found, core, "{text}");
}

/// Builds operations that follow one another from `process f argument result`. The result `-`
/// repeats the argument, `?` is unknown, and `x` is a failure.
fn one_by_one(operations: &[&str]) -> String {
    let event = |operation: &&str| {
        let words: Vec<_> = operation.split(' ').collect();
        let [process, f, argument, result] = words[..] else { panic!("{operation}") };
        match result {
            "?" => format!("{process} invoke {f} {argument}\n{process} info {f} {argument}\n"),
            "x" => format!("{process} invoke {f} {argument}\n{process} fail {f} {argument}\n"),
            "-" => format!("{process} invoke {f} {argument}\n{process} ok {f} {argument}\n"),
            result => format!("{process} invoke {f} {argument}\n{process} ok {f} {result}\n"),
        }
    };
    operations.iter().map(event).collect()
}

#[test]
fn queue_violations_are_found_with_their_core() {
    let a = "0 enqueue 1 -";
    let b = "0 enqueue 2 -";
    is_valid(
        Model::Queue,
        &one_by_one(&[
            a,
            b,
            "0 dequeue null 1",
            "0 peek null 2",
            "0 dequeue null 2",
            "0 dequeue null null",
        ]),
    );
    let conflict = one_by_one(&[
        "1 enqueue 7 -",
        a,
        b,
        "0 dequeue null 7",
        "3 dequeue null 2",
        "4 dequeue null 1",
    ]);
    is_invalid(
        Model::Queue,
        &conflict,
        &["out of order", "process 4 got ok for dequeue -> 1"],
        &[1, 2, 4],
    );
    let lost = one_by_one(&[a, b, "3 dequeue null 2"]);
    is_invalid(
        Model::Queue,
        &lost,
        &["lost value", "process 3 got ok for dequeue -> 2"],
        &[0, 1, 2],
    );
    let twice = one_by_one(&[a, "1 dequeue null 1", "2 dequeue null 1"]);
    is_invalid(Model::Queue, &twice, &["removed twice", "process 2"], &[0, 1, 2]);
    is_invalid(
        Model::Queue,
        &one_by_one(&[a, "2 dequeue null 5"]),
        &["element never added", "process 2"],
        &[1],
    );
    let aborted = one_by_one(&["0 enqueue 5 x", "2 dequeue null 5"]);
    is_invalid(Model::Queue, &aborted, &["aborted read", "process 2"], &[1]);
    let empty = one_by_one(&[a, "2 dequeue null null", "3 dequeue null 1"]);
    is_invalid(
        Model::Queue,
        &empty,
        &["empty result while not empty", "process 2 got ok for dequeue -> empty"],
        &[0, 1],
    );
}

#[test]
fn info_dequeue_may_have_removed_one_value_if_it_began_in_time() {
    let a = "0 enqueue 1 -";
    let b = "0 enqueue 2 -";
    let unknown = "9 dequeue null ?";
    let last = "0 dequeue null 2";
    is_valid(Model::Queue, &one_by_one(&[a, b, unknown, last]));
    let late = one_by_one(&[a, b, last, unknown]);
    is_invalid(Model::Queue, &late, &["lost value"], &[0, 1, 2]);
    let two = one_by_one(&["0 enqueue 0 -", a, b, unknown, last]);
    is_invalid(Model::Queue, &two, &["lost value"], &[0, 1, 2, 3, 4]);
    is_valid(Model::Queue, &one_by_one(&[a, unknown, "0 dequeue null null"]));
    is_open(Model::Queue, &one_by_one(&[a, "0 enqueue 1 -"]));
}

#[test]
fn stack_violations_are_found_with_their_core() {
    let a = "0 push 1 -";
    let b = "0 push 2 -";
    is_valid(
        Model::Stack,
        &one_by_one(&[a, b, "0 peek null 2", "0 pop null 2", "0 pop null 1", "0 pop null null"]),
    );
    let conflict = one_by_one(&[a, b, "3 pop null 1", "0 pop null 2"]);
    is_invalid(Model::Stack, &conflict, &["out of order"], &[0, 1, 2]);
    is_invalid(
        Model::Stack,
        &one_by_one(&["3 pop null 1", a]),
        &["from the future", "process 3"],
        &[0],
    );
    let empty = one_by_one(&[a, "3 pop null null"]);
    is_invalid(Model::Stack, &empty, &["empty result while not empty", "process 3"], &[0, 1]);
    is_valid(Model::Stack, &one_by_one(&[a, b, "9 pop null ?", "0 pop null 1"]));
    let too_few = one_by_one(&[a, b, "0 push 3 -", "9 pop null ?", "0 pop null 1"]);
    is_invalid(Model::Stack, &too_few, &["impossible result"], &[0, 1, 2, 3, 4]);
}

#[test]
fn set_violations_are_found_with_their_core() {
    let add = "0 add 1 -";
    let remove = "0 remove 1 -";
    is_valid(
        Model::Set,
        &one_by_one(&[
            "0 contains 1 [1,false]",
            add,
            "0 contains 1 [1,true]",
            remove,
            "0 contains 1 [1,false]",
        ]),
    );
    let lost = one_by_one(&[add, "1 add 2 -", "2 contains 1 [1,false]", remove]);
    is_invalid(Model::Set, &lost, &["stale read", "process 2"], &[0, 2]);
    let toggled = one_by_one(&[
        "0 add 1 [1,true]",
        "0 remove 1 [1,true]",
        "0 add 1 [1,true]",
        "5 add 1 [1,true]",
    ]);
    is_invalid(Model::Set, &toggled, &["impossible change", "process 5"], &[2, 3]);
    is_valid(Model::Set, &one_by_one(&[add, "0 read null [1]", "1 add 2 -", "0 read null [2,1]"]));
    let lost = one_by_one(&[add, "1 add 2 -", "3 read null [2]"]);
    is_invalid(Model::Set, &lost, &["stale read", "process 3"], &[0, 2]);
    is_open(Model::Set, &one_by_one(&[add, remove, "1 read null []"]));
    let coupled = one_by_one(&[add, "1 add 2 -", "3 read null [2]", remove]);
    is_invalid(Model::Set, &coupled, &["stale read", "process 3"], &[0, 2]);
}

#[test]
fn mutex_cannot_be_acquired_while_held() {
    let acquire = "0 acquire null -";
    let release = "0 release null -";
    is_valid(Model::Mutex, &one_by_one(&[acquire, release, "1 acquire null -"]));
    let both = one_by_one(&[acquire, release, acquire, "1 acquire null -", release]);
    is_invalid(
        Model::Mutex,
        &both,
        &["acquired while held", "process 1 got ok for acquire"],
        &[2, 3],
    );
    is_valid(Model::Mutex, &one_by_one(&[acquire, "9 release null ?", "1 acquire null -"]));
}

#[test]
fn counter_cannot_decrease_or_exceed_its_adds() {
    let add = "0 add 1 -";
    is_valid(
        Model::Counter,
        &one_by_one(&["0 read null 0", add, add, "0 read null 2", "9 add 1 ?", "1 read null 3"]),
    );
    is_invalid(
        Model::Counter,
        &one_by_one(&[add, add, "2 read null 1"]),
        &["stale read", "process 2"],
        &[0, 1, 2],
    );
    is_invalid(
        Model::Counter,
        &one_by_one(&[add, "2 read null 2"]),
        &["counted twice or never added (at most 1)", "process 2"],
        &[0, 1],
    );
    is_open(Model::Counter, &one_by_one(&[add, "0 add 2 -"]));
}

#[test]
fn a_list_only_grows() {
    let a = "0 append 1 -";
    let b = "0 append 2 -";
    is_valid(Model::List, &one_by_one(&[a, "0 read null [1]", b, "0 read null [1,2]"]));
    let stale = one_by_one(&[a, b, "3 read null [1]"]);
    is_invalid(Model::List, &stale, &["stale read", "process 3"], &[1, 2]);
    let order = one_by_one(&[a, b, "3 read null [2,1]"]);
    is_invalid(Model::List, &order, &["incompatible order", "process 3"], &[0, 1, 2]);
    let twice = one_by_one(&[a, "3 read null [1,1]"]);
    is_invalid(Model::List, &twice, &["duplicate element", "process 3"], &[0, 1]);
    is_open(Model::List, &one_by_one(&[a, a]));
}

//! Tests which operations a core may omit, because they could not have explained the rest.

use checker::models::Model;

use super::support::{accept, core, history, refuse, sequential};

#[test]
fn register_core_may_omit_unobserved_writes_only() {
    let stale = sequential("write 7\nwrite 1\nwrite 2\nread 2\nread 1\nwrite 1");
    accept(&stale, Model::Register, core(&[1, 2, 3, 4]));
    refuse(
        &stale,
        Model::Register,
        core(&[2, 3, 4]),
        "operation 1 (line 3, write 1, ok) may matter",
    );
    refuse(&stale, Model::Register, core(&[1, 2, 3]), "explains every result");
    // Any write can cause a mismatch.
    let refuted = sequential("write 1\nwrite 9\ncas [1,3] fail mismatch\nread 4");
    refuse(
        &refuted,
        Model::CasRegister,
        core(&[0, 2]),
        "operation 1 (line 3, write 9, ok) may matter",
    );
    accept(&refuted, Model::CasRegister, core(&[3]));
    // An info cas may observe a value that is written after all other operations.
    let late = sequential("cas [5,6] info\nread 6\nwrite 5");
    accept(&late, Model::CasRegister, core(&[0, 1]));
    let early = sequential("cas [5,6] info\nwrite 5\nread 6");
    refuse(
        &early,
        Model::CasRegister,
        core(&[0, 2]),
        "operation 1 (line 3, write 5, ok) may matter",
    );
}

#[test]
fn core_may_not_omit_changes_that_a_full_read_may_have_observed() {
    // The read was open while 7 was added and removed again.
    let history = history(
        "0 invoke read null\n1 invoke add 7\n1 ok add [7,true]\n2 invoke remove 7\n2 ok remove [7,true]\n\
         0 ok read [7]\n3 invoke contains 7\n3 ok contains [7,false]",
    );
    refuse(&history, Model::Set, core(&[0, 3]), "operation 1");
}

/// Expects that some operations of a sequential history are a core, and that others are refused
/// with these words.
fn check(model: Model, text: &str, right: &[u32], wrong: &[(&[u32], &str)]) {
    let history = sequential(text);
    accept(&history, model, core(right));
    wrong.iter().for_each(|(places, words)| refuse(&history, model, core(places), words));
}

#[test]
fn queue_core_may_omit_unmentioned_elements() {
    check(
        Model::Queue,
        "enqueue 9\nenqueue 1\nenqueue 2\ndequeue 9\ndequeue 2\ndequeue 1",
        &[1, 2, 4, 5],
        &[(&[2, 4], "explains every result"), (&[2, 4, 5], "operation 1")],
    );
    // A remove with unknown outcome may have taken the missing element.
    refuse(
        &sequential("enqueue 1\ndequeue null info\nenqueue 2\ndequeue 2"),
        Model::Queue,
        core(&[0, 2, 3]),
        "operation 1 (line 3, dequeue null, info) may matter",
    );
}

#[test]
fn stack_core_may_omit_unmentioned_elements() {
    check(Model::Stack, "push 9\npush 1\npop 9", &[0, 1, 2], &[(&[0, 2], "explains every result")]);
}

/// Omitted elements are ignored in reads of the whole list.
#[test]
fn list_core_may_omit_unmentioned_elements() {
    check(
        Model::List,
        "append 1\nappend 2\nread [2]",
        &[0, 2],
        &[(&[1, 2], "explains every result")],
    );
}

#[test]
fn set_core_may_omit_changes_without_influence() {
    check(
        Model::Set,
        "add 1\nadd 2\nread [2]",
        &[0, 2],
        &[(&[1, 2], "explains every result"), (&[2], "explains every result")],
    );
    check(Model::Set, "read [5]", &[0], &[]);
    check(
        Model::Set,
        "add 1\nremove 1\ncontains [1,true]",
        &[0, 1, 2],
        &[(&[0, 2], "explains every result"), (&[1, 2], "operation 0")],
    );
    // No operation found 1 in the set, so a second add does not help.
    check(Model::Set, "add 1\nadd 1\ncontains [1,false]", &[0, 2], &[]);
    check(
        Model::Set,
        "add [1,true]\nremove [1,true]\nremove [1,true]",
        &[2],
        &[(&[1, 2], "operation 0")],
    );
}

#[test]
fn text_core_may_omit_text_that_was_not_read() {
    check(
        Model::Kv,
        "put \"a\"\nput \"x\"\nappend \"y\"\nput \"b\"\nget \"a\"",
        &[0, 3, 4],
        &[(&[3, 4], "operation 0"), (&[0, 4], "explains every result")],
    );
    check(Model::Kv, "append \"a\"\nappend \"z\"\nget \"aa\"", &[0, 2], &[(&[2], "operation 0")]);
}

#[test]
fn counter_core_may_omit_adds_of_one_sign() {
    check(
        Model::Counter,
        "add 1\nadd 0\nread 2",
        &[0, 2],
        &[(&[2], "with the omitted operations"), (&[0], "explains every result")],
    );
    // The omitted adds can only have increased the sum.
    check(
        Model::Counter,
        "add 1\nadd 1\nadd 1\nread 1",
        &[0, 2, 3],
        &[(&[0, 3], "explains every result")],
    );
    check(
        Model::Counter,
        "add 1 info\nadd 1 info\nread 2\nread 1",
        &[2, 3],
        &[(&[2], "with the omitted operations"), (&[3], "with the omitted operations")],
    );
    check(Model::Counter, "add -5\nadd -1 info\nread 1", &[2], &[]);
    check(Model::Counter, "add 5\nadd -3\nread 1", &[0, 1, 2], &[(&[2], "both signs")]);
}

#[test]
fn lock_core_allows_for_omitted_operations() {
    check(
        Model::Mutex,
        "acquire null\nrelease null\nacquire null\nacquire null",
        &[2, 3],
        &[(&[0, 3], "with the omitted operations"), (&[3], "explains every result")],
    );
    // The lock may have been held before, unless the omitted operations are balanced.
    check(
        Model::Mutex,
        "acquire null\nrelease null\nrelease null",
        &[2],
        &[(&[1], "explains every result")],
    );
    check(
        Model::Mutex,
        "acquire null\nrelease null\nrelease null",
        &[1, 2],
        &[(&[0, 1], "explains every result")],
    );
    // An open release may have come between, but a completed one cannot.
    let open = history(
        "0 invoke acquire null\n3 invoke release null\n0 ok acquire null\n3 ok release null\n\
         1 invoke acquire null\n1 ok acquire null\n2 invoke acquire null\n2 ok acquire null",
    );
    refuse(&open, Model::Mutex, core(&[0, 2]), "with the omitted operations");
    accept(&open, Model::Mutex, core(&[2, 3]));
    // Tokens increase, whatever happened before.
    check(
        Model::Lock,
        "acquire 5\nrelease null\nacquire 7 info\nrelease null\nacquire 4",
        &[0, 4],
        &[(&[0], "explains every result"), (&[4], "explains every result")],
    );
    check(
        Model::Lock,
        "acquire 1\nrelease 1\nacquire 5\nacquire 6",
        &[2, 3],
        &[(&[3], "explains every result")],
    );
}

#[test]
fn multi_register_core_may_omit_unobserved_writes_only() {
    check(
        Model::MultiRegister,
        r#"txn [["w",1,5],["w",2,5]]
           txn [["w",3,1]]
           txn [["r",1,5],["r",2,null]]"#,
        &[0, 2],
        &[(&[2], "operation 0"), (&[0, 1], "explains every result")],
    );
}

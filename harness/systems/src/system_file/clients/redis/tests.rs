//! Replies that a real server does not give on demand.

use checker::history::EventType::{Fail, Info};
use faultline_spec::plan::{Action, Operation};
use serde_json::json;

use super::super::tests::check;
use super::{Reply, classify};

#[test]
fn reply_of_another_type_is_no_success() {
    let queued = || Reply::SimpleString("QUEUED".into());
    for (action, reply) in [
        (Action::Write(1), Reply::Nil),
        (Action::Write(1), queued()),
        (Action::Cas { old: None, new: 1 }, Reply::Nil),
        (Action::Insert { element: 1, reports_change: false }, queued()),
        (Action::Enqueue(1), Reply::Nil),
        (Action::Publish(1), Reply::Nil),
        (Action::ReadAccounts(2), queued()),
        (Action::Poll { from: json!(0) }, queued()),
    ] {
        check(&classify(&Operation::on("k", action), reply), Info, "an unexpected reply");
    }
}

#[test]
fn script_may_run_out_of_memory_between_two_writes() {
    let transfer = Operation::on("k", Action::Transfer { from: 0, to: 1, amount: 3 });
    check(&classify(&transfer, Reply::Error("OOM no memory".into())), Info, "OOM");
    check(&classify(&transfer, Reply::Error("READONLY replica".into())), Fail, "READONLY");
}

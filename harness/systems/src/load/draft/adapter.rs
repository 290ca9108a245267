//! The skeleton of a client adapter, with one branch for each operation of an object.

use faultline_spec::plan::{Action, Operation};
use serde_json::{Value, json};

use crate::system_file::clients::bodies;

pub(super) fn skeleton(operations: &[Operation]) -> String {
    let branches = String::from_iter(operations.iter().map(branch));
    include_str!("adapter.py").replace("    # @BRANCHES@\n", &branches)
}

fn branch(operation: &Operation) -> String {
    let request = bodies::request(operation);
    let (result, remark) = example_result(operation);
    let result = result.to_string().replace("null", "None").replace("true", "True");
    let remark = if remark.is_empty() { String::new() } else { format!("   # {remark}") };
    let lines = [
        format!("    if request[\"type\"] == {}:\n", request["type"]),
        format!("        # request: {request}\n"),
        format!("        # return {result}{remark}\n"),
        "        return NOT_SUPPORTED\n".into(),
    ];
    lines.concat()
}

/// Returns what an adapter adds to the reply of a success, and what that means.
fn example_result(operation: &Operation) -> (Value, &'static str) {
    match &operation.action {
        Action::Read { missing: Value::Array(_) } => (json!({ "value": [1, 2] }), "all elements"),
        Action::Read { .. } => (json!({ "value": 1 }), "None for a missing key; a set is a list"),
        Action::Dequeue => (json!({ "value": 1 }), "None if the queue is empty"),
        Action::Receive(_) => {
            (json!({ "value": ["d7", 1] }), "the `delivery` for `ack`, and the message; or None")
        }
        Action::Contains(_) => (json!({ "value": true }), ""),
        Action::Acquire(_) => (json!({ "token": 1 }), "a fencing token, which increases"),
        Action::Generate => (json!({ "id": 1 }), ""),
        Action::Echo(text) => (json!({ "echo": text }), ""),
        Action::Send(_) => (json!({ "offset": 0 }), ""),
        Action::Poll { .. } => (json!({ "msgs": { "k0": [[0, 1]] } }), "offsets and messages"),
        Action::ReadAccounts(_) => (json!({ "value": { "0": 1, "1": 1 } }), "the balances"),
        Action::Transaction(_) => (json!({ "txn": operation.value() }), "fill in the reads"),
        _ => (json!({}), ""),
    }
}

#[cfg(test)]
mod tests {
    use checker::history::EventType;
    use faultline_spec::workload::ObjectKind;

    use super::*;

    #[test]
    fn each_example_of_a_result_counts_as_a_success() {
        for operation in ObjectKind::BUILT_IN.iter().flat_map(|kind| kind.examples()) {
            let (mut reply, _) = example_result(&operation);
            let request = bodies::request(&operation);
            reply["type"] = format!("{}_ok", request["type"].as_str().unwrap()).into();
            assert_eq!(bodies::classify(&operation, &reply).event_type, EventType::Ok, "{reply}");
        }
    }
}

//! The adapter of MongoDB.

use faultline_spec::plan::Micro;

use super::*;

/// Sends the command `argv[2]`, which is JSON, to the node `argv[1]`.
const OPERATE: &str = r#"
import bson, json, socket, struct, sys
message = struct.pack("<iiiIB", 1, 0, 2013, 0, 0) + bson.encode(json.loads(sys.argv[2]))
node = socket.create_connection((sys.argv[1], 27017))
node.sendall(struct.pack("<i", len(message) + 4) + message)
assert bson.decode(node.recv(65536)[21:])["ok"]
"#;

fn operate(lab: &Lab, command: &str) {
    let arguments = ["-c", OPERATE, &address(&lab.scopes[0]).to_string(), command];
    assert!(Command::new("python3").args(arguments).status().unwrap().success(), "{command}");
}

/// Makes the node fail its next such command on the data, in the way that `how` describes.
fn fail_next(lab: &Lab, command: &str, mut how: Value) {
    how["failCommands"] = json!([command]);
    // The name of a command must be its first key.
    let fail_point = r#""configureFailPoint": "failCommand", "mode": {"times": 1}"#;
    operate(lab, &format!(r#"{{{fail_point}, "data": {how}, "$db": "admin"}}"#));
}

/// Starts a primary that has fail points.
async fn primary_with_fail_points() -> Option<Lab> {
    let tests = ["--setParameter=enableTestCommands=1"];
    let lab = Lab::start_with("mongodb", 1, 27017, &[], &tests)?;
    lab.wait_until_ready().await;
    lab.write_first(1).await;
    Some(lab)
}

fn without_majority() -> Value {
    json!({ "writeConcernError": { "code": 64, "errmsg": "waiting for replication timed out" } })
}

#[tokio::test(flavor = "multi_thread")]
async fn mongodb_that_is_silent_or_gone_leaves_writes_open() {
    let Some(lab) = Lab::start("mongodb", 1, 27017, &[]) else { return };
    lab.wait_until_ready().await;
    compare_and_set(&lab, "no document has the expected value", "duplicate key").await;
    silence_and_death(lab, "not sent: the adapter ended").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn mongodb_without_a_majority_confirms_no_write_and_fails_reads() {
    let Some(mut lab) = Lab::start("mongodb", 2, 27017, &[]) else { return };
    lab.wait_until_ready().await;
    let mut writer = lab.write_first(1).await;
    let mut rewriter = lab.write_first(1).await;
    check(&rewriter.perform_on("same", Action::Write(0), LONG).await, Success, "");
    let mut reader = lab.client();
    lab.servers[1].kill();
    // Alone, because it would wait for a majority behind any other write.
    let rewritten = rewriter.perform_on("same", Action::Write(0), SHORT).await;
    assert_ne!(rewritten.event_type, Success, "the value was there, but another node may lead");
    let (written, read) =
        tokio::join!(writer.perform(Action::Write(2), LONG), reader.perform(read(), LONG));
    // It fails if the node has stepped down by then.
    assert_ne!(written.event_type, Success);
    check(&read, Fail, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn write_of_mongodb_fails_only_if_it_certainly_has_no_effect() {
    let Some(lab) = primary_with_fail_points().await else { return };
    let mut client = lab.client();
    // A node that is not the primary; then one that stepped down, and one that shuts down.
    for (code, expected) in [(10107, Fail), (11602, Info), (91, Info)] {
        fail_next(&lab, "update", json!({ "errorCode": code }));
        check(&client.perform(Action::Write(2), LONG).await, expected, "");
    }
    fail_next(&lab, "find", json!({ "errorCode": 13436 }));
    check(&client.perform(read(), LONG).await, Fail, "");

    // These responses have `ok: 1`.
    fail_next(&lab, "update", without_majority());
    check(&client.perform(Action::Write(3), LONG).await, Info, "MongoDB answered");
    fail_next(&lab, "update", without_majority());
    let cas = Action::Cas { old: Some(3), new: 4 };
    check(&client.perform(cas, LONG).await, Info, "MongoDB answered");
    operate(&lab, r#"{"collMod": "data", "validator": {"value": {"$lt": 5}}, "$db": "test"}"#);
    check(&client.perform(Action::Write(5), LONG).await, Info, "MongoDB answered");
    assert_eq!(client.perform(read(), LONG).await.value, json!(4));
}

#[tokio::test(flavor = "multi_thread")]
async fn commit_of_mongodb_fails_only_if_it_certainly_has_no_effect() {
    let Some(lab) = primary_with_fail_points().await else { return };
    let mut client = lab.client_of(ObjectKind::ListAppend);
    // A commit that failed leaves its list locked for a while.
    let append = |list: &str| {
        let key = format!("list {list}");
        Action::Transaction(vec![Micro::Append { key, element: 1 }])
    };
    check(&client.perform(append("first"), LONG).await, Success, "");
    // A write conflict and a transaction that is gone; then a node that is not the primary, one
    // that stepped down, one that shuts down, and a command that took too long.
    let certain = [112, 251].map(|code| (json!({ "errorCode": code }), Fail));
    let open = [10107, 189, 11602, 91, 50].map(|code| (json!({ "errorCode": code }), Info));
    let others = [without_majority(), json!({ "closeConnection": true })].map(|how| (how, Info));
    for (how, expected) in certain.into_iter().chain(open).chain(others) {
        fail_next(&lab, "commitTransaction", how.clone());
        let outcome = client.perform(append(&how.to_string()), LONG).await;
        assert_eq!(outcome.event_type, expected, "{how}: {outcome:?}");
    }
}

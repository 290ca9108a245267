//! A `cas` in a system that compares revisions.

use super::*;

const BY_REVISION: &str = r"
read:
  http: { url: 'http://{{ node.address }}:{{ with.port }}/{{ key }}' }
  ok: status == 200
  value: body.value
  revision: body.index
cas:
  http: { method: PUT, url: 'http://{{ node.address }}:{{ with.port }}/{{ key }}?at={{ revision }}' }
  ok: status == 200
  fail: status == 409
";

/// Tries to replace 1 by 2. Returns the outcome, and the requests that the server got.
async fn cas(replies: &[Reply]) -> (Outcome, Vec<String>) {
    let (port, requests) = server(replies).await;
    let cas = Action::Cas { old: Some(1), new: 2 };
    let outcome = Bed::new(BY_REVISION, port).perform(cas, LONG).await;
    (outcome, requests.lock().unwrap().clone())
}

#[tokio::test(flavor = "multi_thread")]
async fn cas_names_the_revision_of_the_value_that_it_expects() {
    let found = Reply::Respond(200, r#"{"value": 1, "index": 17}"#);
    for (status, expected) in [(200, Success), (409, Fail), (500, Info)] {
        let (outcome, requests) = cas(&[found, Reply::Respond(status, "")]).await;
        assert_eq!((outcome.event_type, outcome.value), (expected, json!([1, 2])));
        assert!(requests[1].starts_with("PUT /k1?at=17 "), "{requests:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cas_is_not_sent_without_the_revision_of_that_value() {
    for (reply, ending) in [
        (Reply::Respond(200, r#"{"value": 5, "index": 17}"#), Ending::Responded),
        (Reply::Respond(200, r#"{"value": null, "index": 0}"#), Ending::Responded),
        (Reply::Respond(200, r#"{"value": 1}"#), Ending::NoResponse),
        (Reply::Respond(500, ""), Ending::NoResponse),
        (Reply::Reset, Ending::NoResponse),
    ] {
        let (outcome, requests) = cas(&[reply]).await;
        assert_eq!((outcome.event_type, outcome.ending, requests.len()), (Fail, ending, 1));
        assert_ne!(outcome.error.unwrap(), "mismatch", "the read may have been stale");
    }
}

#[test]
fn only_a_read_returns_a_revision() {
    let misplaced = format!("{BY_REVISION}  revision: body.index");
    let error = serde_yaml::from_str::<ClientSpec>(&misplaced).unwrap_err().to_string();
    assert!(error.contains("only the `read` of a `register`"), "{error}");
}

#[test]
fn cas_must_use_the_revision() {
    let scope = Scope::default().with("node", json!({ "address": "127.0.0.1" }));
    let scope = scope.with("with", json!({ "port": 1 }));
    let error_in = |yaml: &str| {
        let spec: ClientSpec = serde_yaml::from_str(yaml).unwrap();
        let tried = spec.try_operations(ObjectKind::Register, &scope);
        tried.into_iter().find_map(|(_, result)| result.err())
    };
    assert_eq!(error_in(BY_REVISION), None);
    let unused = error_in(&BY_REVISION.replace("{{ revision }}", "0")).unwrap();
    assert!(unused.contains("never uses"), "{unused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn cas_of_the_value_that_was_just_replaced_is_sent_with_the_old_revision() {
    let found = Reply::Respond(200, r#"{"value": 1, "index": 17}"#);
    let replaced = Reply::Respond(200, r#"{"value": 2, "index": 18}"#);
    let (port, requests) =
        server(&[found, Reply::Respond(200, ""), Reply::Respond(409, ""), replaced]).await;
    let mut client = Bed::new(BY_REVISION, port);
    for (new, expected) in [(2, Success), (3, Fail), (4, Fail)] {
        let outcome = client.perform(Action::Cas { old: Some(1), new }, LONG).await;
        assert_eq!(outcome.event_type, expected, "{outcome:?}");
    }
    let requests = requests.lock().unwrap();
    let lines: Vec<_> = requests.iter().filter_map(|text| text.split(" HTTP").next()).collect();
    assert_eq!(lines, ["GET /k1", "PUT /k1?at=17", "PUT /k1?at=17", "GET /k1"]);
}

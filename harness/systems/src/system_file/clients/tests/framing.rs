//! The heads of requests, and responses that end with their connection.

use super::*;
use crate::system_file::nodes::requester::Requester;

const PLAIN: &str = "
read:
  http: { url: 'http://127.0.0.1:{{ with.port }}/' }
  ok: status == 200
  value: body.value if body is mapping else body
write:
  http: { method: POST, url: 'http://app:p%40w@127.0.0.1:{{ with.port }}/' }
  ok: status == 200
";

#[tokio::test(flavor = "multi_thread")]
async fn body_without_a_length_counts_only_if_its_server_is_still_there() {
    for (replies, action, event_type, error) in [
        (&[Reply::Unframed("12\n"), Reply::Respond(501, "")][..], read(), Success, ""),
        (&[Reply::Unframed("1"), Reply::Reset], read(), Info, "no Content-Length"),
        // A proxy in front of a dead server.
        (&[Reply::Unframed(""), Reply::Close], read(), Info, "no Content-Length"),
        (&[Reply::Unframed(r#"{"value": 1}"#)], read(), Success, ""),
        (&[Reply::Unframed("")], Action::Write(1), Success, ""),
    ] {
        let (port, requests) = server(replies).await;
        check(&Bed::new(PLAIN, port).perform(action, LONG).await, event_type, error);
        assert_eq!(requests.lock().unwrap().len(), replies.len());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tcp_output_counts_only_if_its_server_is_still_there() {
    let yaml = "read: { tcp: { port: '{{ with.port }}', send: r }, ok: 'true', \
        value: output | int if output else none }";
    let (port, _) = server(&[Reply::Close]).await;
    check(&Bed::new(yaml, port).perform(read(), LONG).await, Success, "unframed");

    for sent in ["", "1"] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = Bed::new(yaml, listener.local_addr().unwrap().port());
        let (outcome, ()) = tokio::join!(client.perform(read(), LONG), async {
            let (mut stream, _) = listener.accept().await.unwrap();
            stream.read_u8().await.unwrap();
            stream.write_all(sent.as_bytes()).await.unwrap();
            drop(listener);
        });
        check(&outcome, Info, "may be truncated");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn credentials_of_a_url_authenticate_and_an_empty_post_has_a_length() {
    let (port, requests) = server(&[Reply::Respond(200, "")]).await;
    check(&Bed::new(PLAIN, port).perform(Action::Write(1), LONG).await, Success, "");
    let request = requests.lock().unwrap().concat();
    for header in ["host: 127.0.0.1:", "authorization: Basic YXBwOnBAdw==", "content-length: 0"] {
        assert!(request.contains(header), "{request}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn outcome_is_marked_if_the_rest_of_a_body_could_change_it() {
    for (body, value, is_marked) in [
        ("", "body", true),
        ("12", "body", true),
        ("13", "body", false),
        ("12\n", "body", false),
        (r#"{"value": 1"#, "body.value if body else none", true),
        ("[1]\n", "text | split | map('json') | map('first') | list | last", true),
        ("[1]\n", "text | json | first", false),
        ("", "body if status == 201 else none", false),
        ("nil", "none if 'nil' in text else body", false),
        ("nil", "none if text == 'nil' else body", false),
    ] {
        let (port, _) = server(&[Reply::Unframed(body); 3]).await;
        let yaml = PLAIN.replace("body.value if body is mapping else body", value);
        let mut client = Bed::new(&yaml, port);
        assert_eq!(client.perform(Action::Write(123), LONG).await.error, None);
        let outcome = client.perform(read(), LONG).await;
        assert_eq!((outcome.event_type, outcome.error.is_some()), (Success, is_marked), "{body}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn poll_returns_the_longest_of_several_unframed_responses() {
    let (port, _) = server(&["1", "", "12", "1", "1"].map(Reply::Unframed)).await;
    let request = format!("http: {{ url: 'http://127.0.0.1:{port}/' }}");
    let request = serde_yaml::from_str(&request).unwrap();
    let scope = Scope::default();
    let (launcher, _directory) = Launcher::without_guard();
    let response = Requester::new(launcher).ask_for(&request, &scope, LONG, true).await;
    assert_eq!(response.unwrap().text("text"), Some("12"));
}

#[test]
fn violation_that_needs_a_marked_outcome_is_unknown() {
    use checker::verdict::Verdict::{Invalid, Unknown, Valid};
    let read = |value: i64, error| ("read", "ok", json!(value), error);
    let cas = |old: i64| ("cas", "fail", json!([old, 5]), Some("unframed: mismatch"));
    let mark = Some("unframed");
    for (operations, verdict) in [
        ([read(12, mark), cas(3)], Valid),
        ([read(1, mark), read(12, None)], Unknown),
        ([read(12, None), cas(12)], Unknown),
        ([read(1, mark), read(7, None)], Invalid),
    ] {
        let mut lines = Vec::new();
        for (f, end, value, error) in [("write", "ok", json!(12), None)].iter().chain(&operations) {
            let argument = (*f != "read").then_some(value);
            lines.push(json!({ "process": 0, "type": "invoke", "f": f, "value": argument }));
            lines
                .push(json!({ "process": 0, "type": end, "f": f, "value": value, "error": error }));
        }
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("history.jsonl");
        std::fs::write(&path, String::from_iter(lines.iter().map(|it| format!("{it}\n")))).unwrap();
        let checked = faultline_spec::objects::analyze(&path, &<_>::default()).unwrap();
        assert_eq!(checked.judgement.checks[0].verdict, verdict, "{operations:?}");
    }
}

//! Performs operations on small servers and adapters that misbehave, and compares the outcomes.

mod adapters;
mod framing;
mod https;
pub(super) mod integration;
mod revisions;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use checker::history::EventType::{self, Fail, Info, Ok as Success};
use faultline_spec::plan::{Action, Consumer, Operation};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::*;
use crate::{Ending, Outcome};

/// Long enough for a loaded machine, and for what must succeed.
pub(super) const LONG: Duration = Duration::from_secs(20);
/// For what never responds.
pub(super) const SHORT: Duration = Duration::from_secs(1);

/// The client of a system with one node, n1, on 127.0.0.1.
pub(super) struct Bed {
    pub(super) client: Box<dyn Client>,
    pub(super) directory: tempfile::TempDir,
}

impl Bed {
    pub(super) fn new(yaml: &str, port: u16) -> Self {
        Self::of_kind(ObjectKind::Register, yaml, port)
    }

    pub(super) fn of_kind(kind: ObjectKind, yaml: &str, port: u16) -> Self {
        let scope = Scope::default()
            .with("node", json!({ "name": "n1", "address": "127.0.0.1" }))
            .with("with", json!({ "port": port }));
        Self::open(kind, &serde_yaml::from_str(yaml).unwrap(), scope)
    }

    fn open(kind: ObjectKind, spec: &ClientSpec, scope: Scope) -> Self {
        Self::of_nodes(kind, spec, BTreeMap::from([("n1".to_string(), scope)]))
    }

    pub(super) fn of_nodes(
        kind: ObjectKind,
        spec: &ClientSpec,
        scopes: BTreeMap<String, Scope>,
    ) -> Self {
        let (launcher, directory) = Launcher::without_guard();
        std::fs::create_dir(directory.path().join("logs")).unwrap();
        let context = ClientContext {
            kind,
            scopes: Arc::new(scopes),
            launcher,
            logs: directory.path().join("logs"),
            epoch: 0,
            bounds: <_>::default(),
            failed_starts: Default::default(),
        };
        Self { client: spec.client(3, &context), directory }
    }

    pub(super) async fn perform(&mut self, action: Action, limit: Duration) -> Outcome {
        self.perform_on("k1", action, limit).await
    }

    pub(super) async fn perform_on(
        &mut self,
        key: &str,
        action: Action,
        limit: Duration,
    ) -> Outcome {
        self.client.attempt("n1", &Operation::on(key, action), None, limit).await
    }
}

/// Expects that a broker delivers a message again until it is acknowledged.
pub(super) async fn expect_a_broker(client: &mut Bed) {
    let receive = || Action::Receive(Consumer::Forgets);
    let published = client.perform(Action::Publish(5), LONG).await;
    assert_eq!((published.event_type, published.value), (Success, json!(5)));
    let first = client.perform(receive(), LONG).await;
    assert_eq!((first.event_type, &first.value[1]), (Success, &json!(5)), "{first:?}");
    let again = loop {
        let outcome = client.perform(receive(), LONG).await;
        assert_eq!(outcome.event_type, Success, "{outcome:?}");
        if !outcome.value.is_null() {
            break outcome.value;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    };
    assert_eq!(again[1], 5);
    let ack = Action::Ack(again[0].clone());
    let outcome = client.perform(ack.clone(), LONG).await;
    assert_eq!((outcome.event_type, outcome.value), (Success, again[0].clone()));
    assert_eq!(client.perform(ack, LONG).await.event_type, Fail);
    assert_eq!(client.perform(receive(), LONG).await.value, Value::Null);
}

/// Expects how an operation ended, and a part of its error.
#[track_caller]
pub(super) fn check(outcome: &Outcome, event_type: EventType, error: &str) {
    let found = outcome.error.as_deref().unwrap_or_default();
    assert!(outcome.event_type == event_type && found.contains(error), "{outcome:?}");
}

pub(super) fn read() -> Action {
    Action::Read { missing: Value::Null }
}

#[derive(Clone, Copy, Debug)]
enum Reply {
    /// A response with this status and body.
    Respond(u16, &'static str),
    /// The same, and the connection is closed while it is idle.
    RespondAndClose(&'static str),
    /// Bytes that are no HTTP.
    Garbage,
    /// A response that breaks off.
    Half,
    /// A body without a length.
    Unframed(&'static str),
    Reset,
    Close,
    Silence,
}

/// A server that gives one reply after the other, whatever it is asked. Returns its port and the
/// requests that it got.
async fn server(replies: &[Reply]) -> (u16, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let replies = Arc::new(Mutex::new(VecDeque::from(replies.to_vec())));
    let requests = Arc::new(Mutex::new(Vec::new()));
    let received = requests.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream, replies.clone(), received.clone()));
        }
    });
    (port, requests)
}

async fn serve(
    mut stream: TcpStream,
    replies: Arc<Mutex<VecDeque<Reply>>>,
    requests: Arc<Mutex<Vec<String>>>,
) {
    let mut buffer = vec![0; 65536];
    while let Ok(length @ 1..) = stream.read(&mut buffer).await {
        requests.lock().unwrap().push(String::from_utf8_lossy(&buffer[..length]).into());
        let reply = replies.lock().unwrap().pop_front().expect("no more requests are expected");
        let response = |status: u16, length: usize, body: &str| {
            format!("HTTP/1.1 {status} X\r\nContent-Length: {length}\r\n\r\n{body}")
        };
        let (text, goes_on) = match reply {
            Reply::Respond(status, body) => (response(status, body.len(), body), true),
            Reply::RespondAndClose(body) => (response(200, body.len(), body), false),
            Reply::Garbage => ("what?\r\n\r\n".into(), true),
            Reply::Half => (response(200, 100, "{"), false),
            Reply::Unframed(body) => (format!("HTTP/1.0 200 X\r\n\r\n{body}"), false),
            Reply::Reset => return stream.set_zero_linger().unwrap(),
            Reply::Close => return,
            Reply::Silence => return std::future::pending().await,
        };
        stream.write_all(text.as_bytes()).await.unwrap();
        if !goes_on {
            return;
        }
    }
}

const HTTP: &str = r#"
read:
  http: { url: 'http://{{ node.address }}:{{ with.port }}/{{ key }}' }
  ok: status == 200
  value: body.value
  fail: status == 503
write:
  http: { method: PUT, url: 'http://{{ node.address }}:{{ with.port }}/{{ key }}', json: { v: '{{ value }}' } }
  ok: status == 200
cas:
  http:
    method: POST
    url: 'http://{{ node.address }}:{{ with.port }}/{{ key }}'
    form: { new: '{{ new }}', by: '{{ process }}' }
    headers: { If-Match: "{{ old if old is not none else '' }}", If-None-Match: "{{ '*' if old is none else '' }}" }
  ok: status == 200
  mismatch: status == 409
  fail: status == 503
  error: body.why
"#;

#[tokio::test(flavor = "multi_thread")]
async fn http_responses_and_errors_have_the_right_outcome() {
    let cas = || Action::Cas { old: Some(1), new: 2 };
    for (reply, action, expected, value) in [
        (Reply::Respond(200, r#"{"value": 5}"#), read(), Success, json!(5)),
        (Reply::Respond(200, r#"{"value": null}"#), read(), Success, json!(null)),
        // The field is missing, or has another type than what was written.
        (Reply::Respond(200, "{}"), read(), Info, json!(null)),
        (Reply::Respond(200, r#"{"value": "5"}"#), read(), Info, json!(null)),
        (Reply::Respond(200, ""), Action::Write(7), Success, json!(7)),
        (Reply::Respond(500, "oops"), Action::Write(7), Info, json!(7)),
        (Reply::Respond(503, ""), Action::Write(7), Info, json!(7)),
        (Reply::Respond(503, ""), read(), Fail, json!(null)),
        (Reply::Respond(409, ""), cas(), Fail, json!([1, 2])),
        (Reply::Garbage, Action::Write(7), Info, json!(7)),
        (Reply::Half, Action::Write(7), Info, json!(7)),
        (Reply::Reset, Action::Write(7), Info, json!(7)),
        (Reply::Close, Action::Write(7), Info, json!(7)),
        (Reply::Silence, Action::Write(7), Info, json!(7)),
    ] {
        let (port, requests) = server(&[reply]).await;
        let limit = if matches!(reply, Reply::Silence) { SHORT } else { LONG };
        let outcome = Bed::new(HTTP, port).perform(action, limit).await;
        assert_eq!(
            (outcome.event_type, &outcome.value),
            (expected, &value),
            "{reply:?} {outcome:?}"
        );
        assert_eq!(outcome.error.is_none(), expected == Success, "{outcome:?}");
        assert_eq!(requests.lock().unwrap().len(), 1, "{reply:?}: it is never sent twice");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_connection_is_a_failure() {
    let port = {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        listener.local_addr().unwrap().port()
    };
    let outcome = Bed::new(HTTP, port).perform(Action::Write(7), LONG).await;
    assert_eq!((outcome.event_type, outcome.ending), (Fail, Ending::NoResponse));
    assert!(outcome.error.unwrap().starts_with("not sent: Connection refused"));
}

#[tokio::test(flavor = "multi_thread")]
async fn values_reach_the_server_as_the_file_says() {
    let response = Reply::Respond(200, "{}");
    let mismatch = Reply::Respond(409, r#"{"why": "it is 3"}"#);
    let (port, requests) = server(&[response, mismatch]).await;
    let mut bed = Bed::new(HTTP, port);
    bed.perform(Action::Write(7), LONG).await;
    let outcome = bed.perform(Action::Cas { old: None, new: 2 }, LONG).await;
    assert_eq!(outcome.error.as_deref(), Some("mismatch"), "the word that the checker knows");
    assert_eq!(outcome.ending, Ending::Responded);
    let requests = requests.lock().unwrap();
    assert!(requests[0].starts_with("PUT /k1 HTTP/1.1\r\n"), "{requests:?}");
    assert!(requests[0].ends_with("\r\n\r\n{\"v\":7}"), "{requests:?}");
    assert!(requests[1].ends_with("\r\n\r\nby=3&new=2"), "{requests:?}");
    let headers = ["\r\nif-none-match: *\r\n", "\r\nif-match:"];
    assert_eq!(headers.map(|header| requests[1].contains(header)), [true, false], "{requests:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn connection_that_was_closed_while_idle_is_opened_again() {
    let (port, requests) =
        server(&[Reply::RespondAndClose(""), Reply::Respond(200, ""), Reply::Respond(200, "")])
            .await;
    let mut bed = Bed::new(HTTP, port);
    for value in 1..=3 {
        assert_eq!(bed.perform(Action::Write(value), LONG).await.event_type, Success);
        // Time for the end of the connection to arrive, before the next request leaves.
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(requests.lock().unwrap().len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn late_response_is_never_taken_for_the_next_one() {
    let (port, _) = server(&[Reply::Silence, Reply::Respond(200, r#"{"value": 5}"#)]).await;
    let mut bed = Bed::new(HTTP, port);
    assert_eq!(bed.perform(read(), SHORT).await.error.as_deref(), Some("timed out"));
    assert_eq!(bed.perform(read(), LONG).await.value, json!(5), "over a new connection");
}

#[tokio::test(flavor = "multi_thread")]
async fn endless_response_is_truncated() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        assert_ne!(stream.read(&mut [0; 1024]).await.unwrap(), 0);
        let _ = stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await;
        while stream.write_all(&[b'x'; 65536]).await.is_ok() {}
    });
    let outcome = Bed::new(HTTP, port).perform(read(), LONG).await;
    assert_eq!(outcome.event_type, Info);
    assert!(outcome.error.unwrap().contains("length limit exceeded"));
}

#[tokio::test(flavor = "multi_thread")]
async fn tcp_response_is_everything_before_the_end() {
    let (port, requests) = server(&[Reply::Half]).await;
    let tcp = "{ tcp: { port: '{{ with.port }}', send: 'read {{ key }}' }, ok: 'true', value: output | length }";
    let outcome = Bed::new(&format!("{{ read: {tcp} }}"), port).perform(read(), LONG).await;
    assert_eq!(outcome.value, json!("HTTP/1.1 200 X\r\nContent-Length: 100\r\n\r\n{".len()));
    assert_eq!(*requests.lock().unwrap(), ["read k1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_are_checked_by_their_exit_code_and_output() {
    let yaml = |command: &str| {
        format!(
            "{{ read: {{ command: {command}, ok: exit == 0, value: output | int, fail: exit == 3 }} }}"
        )
    };
    for (command, expected) in [
        ("[echo, ' 5 ']", Success),
        ("[echo, five]", Info),
        ("[sh, -c, exit 3]", Fail),
        ("[sh, -c, kill -9 $$]", Info),
        ("[no-such-program]", Fail),
        ("[cat, /dev/zero]", Info),
    ] {
        let outcome = Bed::new(&yaml(command), 1).perform(read(), LONG).await;
        assert_eq!(outcome.event_type, expected, "{command} {outcome:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn command_that_takes_too_long_is_killed_with_its_children() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("pid");
    let script = format!("sleep 600 & echo $! > {}; wait", file.display());
    let yaml = format!("{{ write: {{ command: [sh, -c, '{script}'], ok: exit == 0 }} }}");
    let outcome = Bed::new(&yaml, 1).perform(Action::Write(1), Duration::from_secs(1)).await;
    assert_eq!((outcome.event_type, outcome.error.as_deref()), (Info, Some("timed out")));
    let pid = std::fs::read_to_string(file).unwrap();
    let is_running = || {
        let stat =
            procfs::process::Process::new(pid.trim().parse().unwrap()).and_then(|it| it.stat());
        stat.is_ok_and(|stat| stat.state != 'Z')
    };
    // Killed processes need a moment to disappear.
    while is_running() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// An adapter that counts messages, and does what the value of a write says.
const ADAPTER: &str = r#"
id=0
reply() { echo "{\"src\":\"n1\",\"dest\":\"c3\",\"body\":{\"in_reply_to\":$id,$1}}"; }
while read -r line; do
  id=$((id + 1))
  case "$line" in
    *'"type":"init"'*) echo "$line" >&2; reply '"type":"init_ok"' ;;
    *'"type":"read"'*) reply '"type":"read_ok","value":5' ;;
    *'"msg":7'*) reply '"type":"send_ok","offset":3' ;;
    *'"offsets":{"k1":3}'*) reply '"type":"poll_ok","msgs":{"k1":[[3,7]]}' ;;
    *'"offsets":{"k1":4}'*) reply '"type":"poll_ok","msgs":{}' ;;
    *'"value":-1}'*) echo 'connected!' ;;
    *'"value":-2}'*) echo 'no such host' >&2; exit 7 ;;
    *'"value":-3}'*) ;;
    *'"value":-4}'*) reply '"type":"read_ok","value":5' ;;
    *'"value":-5}'*) id=999; reply '"type":"write_ok"' ;;
    *'"value":100}'*) reply '"type":"write_ok"' ;;
    *) code=${line##*'"value":'}; reply "\"type\":\"error\",\"code\":${code%%\}*},\"text\":\"no\"" ;;
  esac
done
"#;

fn adapter() -> Bed {
    let spec = json!({ "stdio": { "program": "sh", "arguments": ["-c", ADAPTER] } });
    Bed::new(&spec.to_string(), 1)
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_of_an_adapter_have_the_right_outcome() {
    let mut bed = adapter();
    for (value, expected, error) in [
        (100, Success, ""),
        (0, Info, "error 0: no"),
        (1, Fail, "error 1: no"),
        (11, Fail, "error 11: no"),
        (13, Info, "error 13: no"),
        (14, Fail, "error 14: no"),
        (30, Fail, "error 30: no"),
        (1000, Info, "error 1000: no"),
        (
            -1,
            Info,
            "the adapter printed `connected!`, which is not a JSON message (expected value at line 1 column 1); print other things to standard error",
        ),
        (-2, Info, "the adapter ended (exit status: 7): `no such host`"),
        (-3, Info, "timed out"),
        (
            -4,
            Info,
            "not understood: the response was `{\"in_reply_to\":2,\"type\":\"read_ok\",\"value\":5}`",
        ),
    ] {
        let limit = if value == -3 { SHORT } else { LONG };
        let outcome = bed.perform(Action::Write(value), limit).await;
        let found = (outcome.event_type, outcome.error.unwrap_or_default());
        assert_eq!(found, (expected, error.to_string()), "{value}");
    }
    let strange = bed.perform(Action::Write(-5), LONG).await;
    assert!(strange.error.unwrap().ends_with("its body must have \"in_reply_to\": 3"));
    assert_eq!(bed.perform(read(), LONG).await.value, json!(5), "a new adapter is started");
}

#[tokio::test(flavor = "multi_thread")]
async fn adapter_serves_a_log_as_nodes_of_maelstrom_do() {
    let mut bed = adapter();
    let poll = |from: i64| Action::Poll { from: json!(from) };
    for (action, expected) in
        [(Action::Send(7), json!([3, 7])), (poll(3), json!([[3, 7]])), (poll(4), json!([]))]
    {
        let outcome = bed.perform(action, LONG).await;
        assert_eq!((outcome.event_type, outcome.value), (Success, expected));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn adapter_learns_its_target_and_its_errors_are_logged() {
    let mut bed = adapter();
    bed.perform(read(), LONG).await;
    let log = bed.directory.path().join("logs/bridge-c3-n1.log");
    // The response may come before what was printed with it.
    let init: Value = loop {
        match serde_json::from_str(&std::fs::read_to_string(&log).unwrap_or_default()) {
            Ok(init) => break init,
            Err(_) => tokio::task::yield_now().await,
        }
    };
    let body = json!({ "type": "init", "msg_id": 1, "node_id": "c3", "node_ids": ["n1"], "target": "127.0.0.1" });
    assert_eq!(init, json!({ "src": "c3", "dest": "n1", "body": body }));
}

#[tokio::test(flavor = "multi_thread")]
async fn adapter_that_does_not_start_is_a_failure() {
    for (program, error) in [
        ("no-such-adapter", "not sent: there is no program `no-such-adapter`"),
        ("false", "not sent: the adapter ended (exit status: 1)"),
    ] {
        let yaml = format!("{{ stdio: {{ program: {program} }} }}");
        let outcome = Bed::new(&yaml, 1).perform(Action::Write(1), LONG).await;
        assert_eq!((outcome.event_type, outcome.error.as_deref()), (Fail, Some(error)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn adapter_that_does_not_start_is_not_started_for_every_operation() {
    let command = r#"{ program: sh, arguments: ["-c", "echo started >&2; exit 1"] }"#;
    let mut bed = Bed::new(&format!("{{ stdio: {command} }}"), 1);
    for _ in 0..10 {
        assert_eq!(bed.perform(Action::Write(1), SHORT / 10).await.event_type, Fail);
    }
    let log = std::fs::read_to_string(bed.directory.path().join("logs/bridge-c3-n1.log")).unwrap();
    assert!((1..=5).contains(&log.lines().count()), "{log}");
}

#[test]
fn specification_that_cannot_work_is_refused() {
    let spec = |yaml: &str| serde_yaml::from_str::<ClientSpec>(yaml);
    let check = |yaml: &str, expected: &str| {
        let error = spec(yaml).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    };
    let ask = "command: [x], ok: 'true'";
    check("{}", "define how clients perform the operations");
    check(&format!("{{ raed: {{ {ask} }} }}"), "unknown field `raed`");
    check(&format!("{{ read: {{ {ask} }} }}"), "needs `value`, its result");
    check(
        &format!("{{ write: {{ {ask} }}, stdio: {{ program: x }} }}"),
        "or one client adapter for all",
    );
    let writes = spec(&format!("{{ write: {{ {ask} }} }}")).unwrap();
    assert!(writes.offers(ObjectKind::Register).is_ok());
    let error = writes.offers(ObjectKind::SetFull).unwrap_err();
    assert_eq!(error, "`set-full` has no operation `write`; it has read, add");
    assert!(writes.performs("write") && !writes.performs("read"));
}

#[test]
fn consumers_can_commit_by_requests() {
    let ask = "{ command: [x], ok: 'true', value: output }";
    let yaml = format!("{{ send: {ask}, poll: {ask}, commit: {ask}, committed: {ask} }}");
    let requests: ClientSpec = serde_yaml::from_str(&yaml).unwrap();
    assert_eq!(requests.offers(ObjectKind::Stream), Ok(()));
    assert!(requests.performs("commit") && requests.performs("committed"));
    let redis: ClientSpec = serde_yaml::from_str("redis: {}").unwrap();
    let scope = Scope::default();
    let shown: Vec<_> =
        redis.requests(ObjectKind::Stream, &scope).into_iter().map(|(f, _)| f).collect();
    assert_eq!(shown, ["send", "poll"]);
}

#[test]
fn adapter_refuses_settings_that_it_does_not_have() {
    let scope = Scope::default().with("node", json!({ "address": "127.0.0.1" }));
    let scope = scope.with("with", json!({ "level": "serialisable", "wait": "some" }));
    let check = |yaml: &str, expected: &str| {
        let spec: ClientSpec = serde_yaml::from_str(yaml).unwrap();
        assert!(spec.check(&scope).unwrap_err().contains(expected));
    };
    check("redis: { wait: '{{ with.wait }}' }", "`wait: some` is not a whole number");
    let levels = "not one of read-committed, repeatable-read, serializable";
    check("postgres: { isolation: '{{ with.level }}' }", levels);
    check(
        "mysql: { isolation: '{{ with.level }}' }",
        "not one of read-uncommitted, read-committed",
    );
}

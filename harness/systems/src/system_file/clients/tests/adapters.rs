//! Lets the adapter of NATS speak to a server that responds as real ones do in rare moments.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use test_support::{installed, own_address};

use super::*;
use crate::Reconnected;

/// Starts a server, and returns a client of it. `responses` returns what the nodes of the cluster
/// send when they are asked for a message.
fn nats(mut responses: impl FnMut() -> Vec<String> + Send + 'static) -> Bed {
    let address = own_address();
    let listener = TcpListener::bind((address, 4222)).unwrap();
    std::thread::spawn(move || {
        while let Ok((mut stream, _)) = listener.accept() {
            let mut lines = BufReader::new(stream.try_clone().unwrap());
            let mut line = String::new();
            while let Ok(1..) = lines.read_line(&mut line) {
                if let ["PUB", subject, reply, length] =
                    *line.split_whitespace().collect::<Vec<_>>()
                {
                    lines.read_exact(&mut vec![0; length.parse::<usize>().unwrap() + 2]).unwrap();
                    let responses = if subject.contains("MSG.GET") {
                        responses()
                    } else {
                        vec![r#"{"config":{}}"#.to_string()]
                    };
                    for response in responses {
                        write!(stream, "MSG {reply} 1 {}\r\n{response}\r\n", response.len())
                            .unwrap();
                    }
                }
                line.clear();
            }
        }
    });
    let adapter =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../workloads/systems/nats/bridge.py");
    let spec = json!({ "stdio": { "program": "python3", "arguments": [adapter] } });
    let scope = Scope::default().with("node", json!({ "name": "n1", "address": address }));
    Bed::open(ObjectKind::Register, &serde_json::from_value(spec).unwrap(), scope)
}

fn message(value: i64) -> String {
    json!({ "message": { "data": BASE64_STANDARD.encode(value.to_string()) } }).to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn second_response_of_nats_is_not_taken_for_that_to_the_next_request() {
    if !installed("python3") {
        return;
    }
    let mut current = 0;
    let mut bed = nats(move || {
        current += 1;
        // A deposed leader responds, too, and later.
        vec![message(current), message(0)]
    });
    for value in 1..4 {
        assert_eq!(bed.perform(read(), LONG).await.value, json!(value));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_stream_of_nats_is_no_missing_key() {
    if !installed("python3") {
        return;
    }
    for (code, expected) in [(10037, Success), (10059, Info)] {
        let error = json!({ "error": { "code": 404, "err_code": code } }).to_string();
        let outcome = nats(move || vec![error.clone()]).perform(read(), LONG).await;
        assert_eq!((outcome.event_type, outcome.value), (expected, Value::Null), "{code}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn adapter_names_the_node_that_served() {
    let script = r#"read _; echo '{"body":{"type":"init_ok","in_reply_to":1} }'; read _
        echo '{"body":{"type":"write_ok","in_reply_to":2,"served_by":"'$0'"} }'"#;
    for (named, expected) in
        [("n1", (Success, Some("n1"))), ("127.0.0.1", (Success, Some("n1"))), ("n9", (Info, None))]
    {
        let spec = json!({ "stdio": { "program": "sh", "arguments": ["-c", script, named] } });
        let outcome = Bed::new(&spec.to_string(), 1).perform(Action::Write(1), LONG).await;
        assert_eq!((outcome.event_type, outcome.node.as_deref()), expected, "{outcome:?}");
    }
}

/// Returns a client whose adapter takes so many seconds to start, and has served a read of its pid.
async fn served_by_adapter(kind: ObjectKind, seconds: &str) -> (Bed, u64) {
    let script = r#"sleep $0; read _; echo '{"body":{"type":"init_ok","in_reply_to":1} }'; id=1
        while read _; do id=$((id + 1))
            echo '{"body":{"type":"read_ok","in_reply_to":'$id',"value":'$$'} }'
        done"#;
    let spec = json!({ "stdio": { "program": "sh", "arguments": ["-c", script, seconds] } });
    let mut bed = Bed::of_kind(kind, &spec.to_string(), 1);
    let pid = bed.perform(read(), LONG).await.value.as_u64().unwrap();
    (bed, pid)
}

#[tokio::test(flavor = "multi_thread")]
async fn adapter_is_replaced_to_reconnect_unless_it_may_hold_a_lock() {
    let (mut lock, _) = served_by_adapter(ObjectKind::Lock, "0").await;
    let (mut register, first) = served_by_adapter(ObjectKind::Register, "0.05").await;
    while register.client.reconnect("n1", LONG).await == Reconnected::SameProcess {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_ne!(register.perform(read(), LONG).await.value.as_u64().unwrap(), first);
    assert_eq!(lock.client.reconnect("n1", LONG).await, Reconnected::SameProcess);
}

#[tokio::test(flavor = "multi_thread")]
async fn adapter_that_starts_slowly_is_not_replaced_at_once() {
    let (mut bed, first) = served_by_adapter(ObjectKind::Register, "2").await;
    assert_eq!(bed.client.reconnect("n1", LONG).await, Reconnected::SameProcess);
    assert_eq!(bed.perform(read(), LONG).await.value, first);
}

//! What each service guarantees, and what it does not.

use serde_json::{Value, json};

use super::Services;

fn ask(services: &mut Services, service: &str, client: &str, body: Value) -> Value {
    let mut response = services.response(service, client, body.as_object().unwrap());
    let in_reply_to = response.as_object_mut().unwrap().remove("in_reply_to");
    assert_eq!(in_reply_to.as_ref(), Some(&body["msg_id"]));
    response
}

fn read(services: &mut Services, service: &str, client: &str) -> Option<i64> {
    let response = ask(services, service, client, json!({ "type": "read", "key": "x" }));
    response["value"].as_i64()
}

fn write(services: &mut Services, service: &str, client: &str, value: i64) {
    let body = json!({ "type": "write", "key": "x", "value": value });
    assert_eq!(ask(services, service, client, body), json!({ "type": "write_ok" }));
}

#[test]
fn stores_respond_as_maelstrom_documents() {
    for service in ["lin-kv", "seq-kv"] {
        let mut services = Services::new(1);
        let mut check = |body: Value, expected: Value| {
            assert_eq!(ask(&mut services, service, "n1", body), expected, "{service}");
        };
        let cas = |from: i64, to: i64| json!({ "type": "cas", "key": 1, "from": from, "to": to });
        let missing = json!({ "type": "error", "code": 20, "text": "there is no key 1" });
        check(json!({ "type": "read", "key": 1 }), missing.clone());
        check(cas(1, 2), missing);
        let mut creating = cas(0, 4);
        creating["create_if_not_exists"] = true.into();
        check(creating, json!({ "type": "cas_ok" }));
        check(cas(3, 5), json!({ "type": "error", "code": 22, "text": "the value is 4, not 3" }));
        check(cas(4, 5), json!({ "type": "cas_ok" }));
        check(
            json!({ "type": "read", "key": 1, "msg_id": 9 }),
            json!({ "type": "read_ok", "value": 5 }),
        );
        // A missing field is null.
        let without_from = json!({ "type": "cas", "key": 2, "to": 7, "create_if_not_exists": 1 });
        check(without_from.clone(), json!({ "type": "cas_ok" }));
        let text = "the value is 7, not null";
        check(without_from.clone(), json!({ "type": "error", "code": 22, "text": text }));
        check(json!({ "type": "write", "key": 2 }), json!({ "type": "write_ok" }));
        check(without_from, json!({ "type": "cas_ok" }));
        let text = "this service knows no request of type \"delete\"";
        check(json!({ "type": "delete" }), json!({ "type": "error", "code": 10, "text": text }));
    }
}

#[test]
fn lin_kv_always_returns_the_latest_value() {
    let mut services = Services::new(1);
    for value in 0..100 {
        write(&mut services, "lin-kv", "n1", value);
        assert_eq!(read(&mut services, "lin-kv", "n2"), Some(value));
    }
}

#[test]
fn seq_kv_serves_stale_but_monotonic_reads() {
    let mut services = Services::new(1);
    let mut last = None;
    let mut stale = 0;
    for value in 0..200 {
        write(&mut services, "seq-kv", "n1", value);
        assert_eq!(read(&mut services, "seq-kv", "n1"), Some(value), "its own write");
        let seen = read(&mut services, "seq-kv", "n2");
        assert!(seen >= last, "{seen:?} after {last:?}");
        stale += i32::from(seen != Some(value));
        last = seen;
    }
    assert!(stale > 50, "{stale}");
    write(&mut services, "seq-kv", "n2", 1_000);
    assert_eq!(read(&mut services, "seq-kv", "n2"), Some(1_000));
}

#[test]
fn lww_kv_forgets_writes_and_agrees_in_the_end() {
    let mut services = Services::new(1);
    let mut missed = 0;
    for value in 0..200 {
        write(&mut services, "lww-kv", "n1", value);
        missed += i32::from(read(&mut services, "lww-kv", "n1") != Some(value));
    }
    assert!(missed > 20, "{missed}");
    for _ in 0..100 {
        read(&mut services, "lww-kv", "n1");
    }
    let agreed = read(&mut services, "lww-kv", "n1");
    assert!(agreed.is_some());
    assert!((0..50).all(|_| read(&mut services, "lww-kv", "n2") == agreed));
}

#[test]
fn lin_tso_never_repeats_a_timestamp() {
    let mut services = Services::new(1);
    for expected in 0..10 {
        let response = ask(&mut services, "lin-tso", "n1", json!({ "type": "ts" }));
        assert_eq!(response, json!({ "type": "ts_ok", "ts": expected }));
    }
}

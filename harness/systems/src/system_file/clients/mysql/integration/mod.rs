//! Performs operations on a real MariaDB server, and provokes its errors.

mod errors;
mod galera;

use std::time::Duration;

use checker::history::EventType::{Fail, Info, Ok as Success};
use faultline_spec::plan::{Action, Micro};
use serde_json::{Value, json};

use super::super::sql::Dialect;
use super::super::tests::integration::real_server::{Certificate, RealServer};
use super::super::tests::integration::sql::expect_every_operation;
use super::super::tests::{Bed, LONG, SHORT, check, expect_a_broker, read};
use super::*;
use crate::system_file::file::clients::mysql::Account;

/// Holds back every COMMIT, but no other statement.
const BLOCK_COMMITS: [&str; 2] = ["backup stage start", "backup stage block_commit"];

/// Returns a client. `keys` are those besides the port.
fn client_with(server: &RealServer, kind: ObjectKind, keys: &str) -> Bed {
    Bed::of_kind(kind, &format!("mysql: {{ port: {}, {keys} }}", server.port), server.port)
}

fn client(server: &RealServer, kind: ObjectKind) -> Bed {
    client_with(server, kind, "isolation: repeatable-read")
}

/// Opens a connection for an operator, and executes statements.
async fn operator(server: &RealServer, statements: &[&str]) -> Connection {
    let root = Account { user: "root".into(), password: String::new(), tls: None };
    let mut operator = log_in(&format!("127.0.0.1:{}", server.port), &root).await.unwrap();
    for statement in statements {
        operator.query(statement).await.unwrap();
    }
    operator
}

/// Waits until a client executes a statement that begins like this. Returns its connection's ID.
async fn executing(operator: &mut Connection, statement: &str) -> String {
    let find =
        format!("select id from information_schema.processlist where info like '{statement}%'");
    let deadline = Instant::now() + LONG;
    loop {
        assert!(Instant::now() < deadline, "no client executes {statement}");
        if let Some(id) = operator.rows(&find).await.unwrap().into_iter().flatten().next() {
            return id.unwrap();
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Waits until no COMMIT is listed. The server lists one for a moment after it has responded.
async fn commits_ended(operator: &mut Connection) {
    let find = "select id from information_schema.processlist where info = 'commit'";
    while !operator.rows(find).await.unwrap().is_empty() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn mysql_performs_every_operation() {
    let Some(server) = RealServer::mariadb(&[]) else { return };
    operator(&server, &[]).await;
    expect_every_operation(|kind| client(&server, kind)).await;
    expect_a_broker(&mut client(&server, ObjectKind::Broker)).await;

    let mut client = client(&server, ObjectKind::Register);
    let keys = ["a", "A", "a ", r"\", r"\\", "it's", "ä"];
    for (value, key) in (0..).zip(keys) {
        check(&client.perform_on(key, Action::Write(value), LONG).await, Success, "");
    }
    for (value, key) in (0..).zip(keys) {
        assert_eq!(client.perform_on(key, read(), LONG).await.value, json!(value), "{key}");
    }
    check(&client.perform_on(&"k".repeat(256), Action::Write(1), LONG).await, Fail, "1406");

    operator(&server, &["drop table faultline.faultline_registers"]).await;
    check(&client.perform(read(), LONG).await, Fail, "1146");
}

#[tokio::test(flavor = "multi_thread")]
async fn isolation_level_and_session_statements_decide_whether_an_update_is_lost() {
    let Some(server) = RealServer::mariadb(&[]) else { return };
    let mut other = operator(&server, &[]).await;
    let snapshots = "isolation: repeatable-read, session: ['', set innodb_snapshot_isolation = on]";
    for (keys, waits_in, (event_type, error), sum) in [
        ("isolation: serializable", "select value", (Success, ""), 101),
        ("isolation: read-uncommitted", "insert", (Success, ""), 101),
        ("isolation: repeatable-read", "insert", (Success, ""), 2),
        (snapshots, "insert", (Fail, "1020"), 100),
    ] {
        let mut client = client_with(&server, ObjectKind::Counter, keys);
        check(&client.perform(Action::Write(1), LONG).await, Success, "");
        other.query("begin").await.unwrap();
        other.query("update faultline.faultline_registers set value = 100").await.unwrap();
        let (outcome, ()) = tokio::join!(client.perform(Action::Add(1), LONG), async {
            executing(&mut other, waits_in).await;
            other.query("commit").await.unwrap();
        });
        check(&outcome, event_type, error);
        assert_eq!(client.perform(read(), LONG).await.value, json!(sum), "{keys}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn client_logs_in_with_a_password_or_says_why_it_cannot() {
    let Some(pem) = Certificate::new() else { return };
    let [certificate, key] = ["cert", "key"].map(|name| format!("--ssl-{name}={}", pem.path));
    let arguments = ["--plugin-load-add=auth_ed25519", &certificate, &key];
    let Some(server) = RealServer::mariadb(&arguments) else { return };
    let with_tls = format!("user: safe, password: sesame, tls: {{ ca: {} }}", pem.path);
    let accounts = [
        "grant all on *.* to safe@'127.0.0.1' identified by 'sesame' require ssl",
        "grant all on `my-db`.* to app@'127.0.0.1' identified by 'sesame'",
        // The server tries the first plugin, and then asks the client to switch.
        "grant all on *.* to second@'127.0.0.1' identified via unix_socket \
         or mysql_native_password using password('sesame')",
        "grant all on *.* to curve@'127.0.0.1' identified via ed25519 using password('sesame')",
    ];
    operator(&server, &accounts).await;
    for (keys, event_type, error) in [
        ("user: app, password: sesame, database: my-db", Success, ""),
        (&with_tls, Success, ""),
        ("user: safe, password: sesame", Fail, "not sent: 1045: Access denied"),
        ("user: safe, password: sesame, tls: {}", Fail, "set `tls.ca`"),
        ("user: second, password: sesame", Success, ""),
        ("user: app, password: barley, database: my-db", Fail, "not sent: 1045: Access denied"),
        ("user: app, password: sesame", Fail, "not sent: 1044: Access denied"),
        ("user: curve, password: sesame", Fail, "wants the authentication plugin client_ed25519"),
        ("session: [set nothing = 1]", Fail, "a statement of `session` failed: 1193"),
    ] {
        let keys = format!("isolation: serializable, {keys}");
        let mut client = client_with(&server, ObjectKind::Register, &keys);
        check(&client.perform(Action::Write(1), LONG).await, event_type, error);
    }
}

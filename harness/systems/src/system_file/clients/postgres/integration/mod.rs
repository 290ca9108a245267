//! Performs operations on a real PostgreSQL server, and provokes its errors.

mod errors;

use std::time::Duration;

use checker::history::EventType::{Fail, Info, Ok as Success};
use faultline_spec::plan::Action;
use serde_json::json;

use super::super::tests::integration::real_server::{Certificate, RealServer};
use super::super::tests::integration::sql::expect_every_operation;
use super::super::tests::{Bed, LONG, SHORT, check, expect_a_broker, read};
use super::*;
use crate::system_file::file::clients::postgres::Account;

fn client(port: u16, kind: ObjectKind, isolation: &str) -> Bed {
    let yaml = format!("postgres: {{ port: '{{{{ with.port }}}}', isolation: {isolation} }}");
    Bed::of_kind(kind, &yaml, port)
}

/// Opens a connection for an operator.
async fn operator(server: &RealServer) -> Connection {
    let user = "postgres".into();
    let database = "postgres".into();
    let account = Account { user, database, password: String::new(), tls: None };
    loop {
        // The server listens before it lets anybody in.
        let address = format!("127.0.0.1:{}", server.port);
        match log_in(&address, &account).await {
            Ok(connection) => return connection,
            Err(_) => tokio::time::sleep(Duration::from_millis(20)).await,
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres_performs_every_operation() {
    let Some(server) = RealServer::postgres() else { return };
    operator(&server).await;
    expect_every_operation(|kind| client(server.port, kind, "serializable")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_last_for_one_transaction_as_a_pooler_needs() {
    let Some(server) = RealServer::postgres() else { return };
    let connection = operator(&server).await;
    let isolation = "serializable";
    let has_lists = false;
    let mut session = PostgresSession { connection, isolation, has_lists, is_committing: false };
    session.connection.query(TABLES).await.unwrap();
    session.execute(&Operation::on("k", Action::Write(1))).await.unwrap();
    for expected in ["off", "on"] {
        let shown = session.connection.query("show enable_seqscan; commit").await.unwrap();
        assert_eq!(text(&shown), Some(expected));
    }
}

/// Lets another transaction change a register between the read and the write of an `add`. Returns
/// the outcome, and the value afterwards.
async fn interrupted_add(server: &RealServer, isolation: &str) -> (Outcome, Value) {
    let mut other = operator(server).await;
    let mut client = client(server.port, ObjectKind::Counter, isolation);
    client.perform(Action::Add(1), LONG).await;
    other.query("begin; update faultline_registers set value = 100").await.unwrap();
    let (outcome, ()) = tokio::join!(client.perform(Action::Add(1), LONG), async {
        let waiting = "select count(*) from pg_locks where not granted";
        while text(&other.query(waiting).await.unwrap()) == Some("0") {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        other.query("commit").await.unwrap();
    });
    (outcome, client.perform(Action::Read { missing: json!(0) }, LONG).await.value)
}

#[tokio::test(flavor = "multi_thread")]
async fn table_of_postgres_is_a_broker() {
    let Some(server) = RealServer::postgres() else { return };
    operator(&server).await;
    expect_a_broker(&mut client(server.port, ObjectKind::Broker, "read-committed")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn isolation_level_decides_whether_an_update_is_lost() {
    let Some(server) = RealServer::postgres() else { return };
    let (outcome, value) = interrupted_add(&server, "read-committed").await;
    check(&outcome, Success, "");
    assert_eq!(value, json!(2), "the other update is lost");
    for isolation in ["repeatable-read", "serializable"] {
        let (outcome, value) = interrupted_add(&server, isolation).await;
        check(&outcome, Fail, "40001");
        assert_eq!(value, json!(100));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_what_happens_during_a_commit_is_unknown() {
    let Some(mut server) = RealServer::postgres() else { return };
    let mut operator = operator(&server).await;
    let mut client = client(server.port, ObjectKind::Register, "read-committed");
    check(&client.perform(Action::Write(1), LONG).await, Success, "");

    operator.query("begin; update faultline_registers set value = 2").await.unwrap();
    check(&client.perform(Action::Write(3), SHORT).await, Fail, "timed out");
    operator.query("rollback").await.unwrap();
    assert_eq!(client.perform(read(), LONG).await.value, json!(1), "it is rolled back");

    configure(&mut operator, "default_transaction_read_only = on").await;
    check(&client.perform(Action::Write(4), LONG).await, Fail, "25006");
    configure(&mut operator, "default_transaction_read_only = off").await;

    let (key, outcome) = commit_without_standby(&mut operator, &mut client).await;
    check(&outcome, Info, "timed out");
    assert_eq!(client.perform_on(&key, read(), LONG).await.value, Value::Null, "not visible yet");
    let (outcome, ()) = tokio::join!(client.perform_on("other", Action::Write(5), LONG), async {
        tokio::time::sleep(SHORT).await;
        server.kill();
    });
    check(&outcome, Info, "");
    check(&client.perform(Action::Write(6), LONG).await, Fail, "not sent: Connection refused");
}

/// Lets commits wait for a standby that there is not. Returns the first write that waits, and its
/// key.
async fn commit_without_standby(operator: &mut Connection, client: &mut Bed) -> (String, Outcome) {
    configure(operator, "synchronous_standby_names = 'nobody'").await;
    // The setting reaches the process that decides this a little later.
    for number in 0.. {
        let key = format!("waits {number}");
        let outcome = client.perform_on(&key, Action::Write(5), SHORT).await;
        if outcome.event_type == Info {
            return (key, outcome);
        }
    }
    unreachable!("numbers do not end")
}

/// Changes a setting of the server, and waits until new transactions have it.
async fn configure(operator: &mut Connection, setting: &str) {
    operator.query(&format!("alter system set {setting}")).await.unwrap();
    operator.query("select pg_reload_conf()").await.unwrap();
    let name = setting.split(' ').next().unwrap();
    let pending = format!(
        "select count(*) from pg_file_settings as file join pg_settings as now using (name) \
         where name = '{name}' and file.setting is distinct from now.setting"
    );
    while text(&operator.query(&pending).await.unwrap()) != Some("0") {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn commit_that_returns_rollback_is_a_failure() {
    let Some(server) = RealServer::postgres() else { return };
    let connection = operator(&server).await;
    let isolation = "serializable";
    let has_lists = false;
    let mut session = PostgresSession { connection, isolation, has_lists, is_committing: false };
    let failed = session.connection.query("begin; select 1 / 0").await.unwrap_err();
    assert!(failed.to_string().starts_with("22012"), "{failed:?}");
    let operation = Operation::on("k", Action::Write(1));
    let outcome = session.commit(&operation, Value::Null).await.unwrap();
    check(&outcome, Fail, "COMMIT returned ROLLBACK");
}

#[tokio::test(flavor = "multi_thread")]
async fn client_logs_in_by_each_password_method_and_over_tls() {
    let Some((server, pem)) = RealServer::postgres().zip(Certificate::new()) else { return };
    let mut operator = operator(&server).await;
    let accounts = format!(
        "create user scram superuser password 'sesame'; create user plain superuser \
         password 'sesame'; set password_encryption = md5; create user old superuser \
         password 'sesame'; copy (values ('hostssl all plain all password'), \
         ('host all scram,old all md5')) to program \
         'cat >pg_hba.conf; install -m 600 {0} server.key; cp {0} server.crt'",
        pem.path
    );
    operator.query(&accounts).await.unwrap();
    configure(&mut operator, "ssl = on").await;
    for (keys, event_type, error) in [
        ("user: scram, password: sesame", Success, ""),
        ("user: old, password: sesame", Success, ""),
        ("user: plain, password: sesame, tls: { verify: false }", Success, ""),
        ("user: scram, password: sesame, tls: { verify: false }", Success, ""),
        ("user: scram, password: barley", Fail, "28P01"),
        ("user: scram", Fail, "the server wants a `password`"),
    ] {
        let yaml =
            format!("postgres: {{ port: {}, isolation: serializable, {keys} }}", server.port);
        let outcome = Bed::new(&yaml, server.port).perform(Action::Write(1), LONG).await;
        check(&outcome, event_type, error);
    }
}

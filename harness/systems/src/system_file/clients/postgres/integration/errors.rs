//! Limits of a real PostgreSQL server, and what operators and Patroni do to it.

use super::*;

/// Waits until a client waits for an event, and calls a function with the pid of its backend.
async fn interrupt(operator: &mut Connection, event: &str, function: &str) {
    let query =
        format!("select {function}(pid) from pg_stat_activity where wait_event = '{event}'");
    while operator.query(&query).await.unwrap().rows.is_empty() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn commit_whose_wait_for_a_standby_was_interrupted_is_unknown() {
    let Some(server) = RealServer::postgres() else { return };
    let mut operator = operator(&server).await;
    // Such a server would keep the warning to itself.
    operator.query("alter role postgres set client_min_messages = error").await.unwrap();
    let mut client = client(server.port, ObjectKind::Register, "serializable");
    check(&client.perform(Action::Write(1), LONG).await, Success, "");
    commit_without_standby(&mut operator, &mut client).await;
    // The backend of that write waits, too.
    let end = "select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'";
    while !operator.query(end).await.unwrap().rows.is_empty() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    for (function, value, error) in
        [("pg_cancel_backend", 2, "canceling wait"), ("pg_terminate_backend", 3, "closed")]
    {
        let write = client.perform(Action::Write(value), LONG);
        let (outcome, ()) = tokio::join!(write, interrupt(&mut operator, "SyncRep", function));
        check(&outcome, Info, error);
        while client.perform(read(), LONG).await.value != json!(value) {
            tokio::time::sleep(Duration::from_millis(10)).await; // This node has it nevertheless.
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn transaction_that_is_interrupted_before_its_commit_fails() {
    let Some(server) = RealServer::postgres() else { return };
    let mut holder = operator(&server).await;
    let mut operator = operator(&server).await;
    let mut client = client(server.port, ObjectKind::Register, "read-committed");
    check(&client.perform(Action::Write(1), LONG).await, Success, "");
    holder.query("begin; lock table faultline_registers").await.unwrap();
    // The second is what a fast shutdown does.
    for (function, action, code) in [
        ("pg_cancel_backend", read(), "57014"),
        ("pg_terminate_backend", Action::Write(2), "57P01"),
    ] {
        let performed = client.perform(action, LONG);
        let (outcome, ()) = tokio::join!(performed, interrupt(&mut operator, "relation", function));
        check(&outcome, Fail, code);
    }
    holder.query("rollback").await.unwrap();
    assert_eq!(client.perform(read(), LONG).await.value, json!(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn server_without_a_free_connection_gets_no_operation() {
    let Some(server) = RealServer::postgres() else { return };
    let mut operator = operator(&server).await;
    operator.query("create role limited login connection limit 0").await.unwrap();
    let yaml = "postgres: { port: '{{ with.port }}', isolation: serializable, user: limited }";
    let outcome = Bed::new(yaml, server.port).perform(Action::Write(1), LONG).await;
    check(&outcome, Fail, "not sent: too many connections");
}

//! Errors of a real MariaDB server before and during a COMMIT.

use super::*;

fn write_both(value: i64) -> Action {
    Action::Transaction(["x", "y"].map(|key| Micro::Write { key: key.into(), value }).into())
}

async fn read_x(client: &mut Bed) -> Value {
    client.perform_on("x", read(), LONG).await.value
}

#[tokio::test(flavor = "multi_thread")]
async fn transaction_with_an_error_before_its_commit_leaves_nothing() {
    let Some(server) = RealServer::mariadb(&[]) else { return };
    let mut killer = operator(&server, &[]).await;
    let mut client = client(&server, ObjectKind::RwRegister);
    check(&client.perform(write_both(1), LONG).await, Success, "");
    let lock = "select * from faultline.faultline_registers where `key` = 'y' for update";
    let _holder = operator(&server, &["begin", lock]).await;

    // This error and the next undo only the write of y.
    let keys = "isolation: read-committed, session: [set innodb_lock_wait_timeout = 0]";
    let mut impatient = client_with(&server, ObjectKind::RwRegister, keys);
    check(&impatient.perform(write_both(2), LONG).await, Fail, "1205");
    assert_eq!(read_x(&mut impatient).await, json!(1));
    for (kill, error) in [("kill query", "1317"), ("kill connection", "")] {
        let (outcome, ()) = tokio::join!(client.perform(write_both(3), LONG), async {
            let id = executing(&mut killer, "insert%(''y''").await;
            killer.query(&format!("{kill} {id}")).await.unwrap();
        });
        check(&outcome, Fail, error);
        assert_eq!(read_x(&mut client).await, json!(1), "{kill}");
    }
    check(&client.perform(write_both(4), SHORT).await, Fail, "timed out");
    assert_eq!(read_x(&mut client).await, json!(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn commit_that_is_not_confirmed_is_unknown() {
    let Some(mut server) = RealServer::mariadb(&["--log-bin"]) else { return };
    let mut killer = operator(&server, &[]).await;
    let mut client = client(&server, ObjectKind::Register);
    check(&client.perform(Action::Write(1), LONG).await, Success, "");

    let keys = "isolation: read-committed, session: [set lock_wait_timeout = 0]";
    let mut impatient = client_with(&server, ObjectKind::Register, keys);
    let mut blocker = operator(&server, &BLOCK_COMMITS).await;
    check(&impatient.perform(Action::Write(2), LONG).await, Info, "COMMIT: 1205");
    for (kill, error) in [("kill query", "COMMIT: 1317"), ("kill connection", "COMMIT: ")] {
        commits_ended(&mut killer).await;
        let (outcome, ()) = tokio::join!(client.perform(Action::Write(3), LONG), async {
            let id = executing(&mut killer, "commit").await;
            killer.query(&format!("{kill} {id}")).await.unwrap();
        });
        check(&outcome, Info, error);
    }
    blocker.query("backup stage end").await.unwrap();

    // No replica acknowledges this commit, but others can read it.
    let semi_sync = "set global rpl_semi_sync_master_timeout = 1000000, \
        rpl_semi_sync_master_enabled = on";
    killer.query(semi_sync).await.unwrap();
    let (outcome, ()) = tokio::join!(client.perform(Action::Write(5), LONG), async {
        while impatient.perform(read(), LONG).await.value != json!(5) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        server.kill();
    });
    check(&outcome, Info, "COMMIT: ");
    check(&client.perform(Action::Write(6), LONG).await, Fail, "not sent: Connection refused");
}

//! Limits, restarts and failovers of real Redis servers.

use super::*;

/// Sends a command without waiting for its end.
fn begin(port: u16, command: &str) -> TcpStream {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.write_all(format!("{command}\r\n").as_bytes()).unwrap();
    stream
}

/// Waits until the reply to a command contains a string.
async fn wait_for(port: u16, command: &str, part: &str) {
    while !operate(port, command).contains(part) {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Expects that a plain command and a script both fail with this error.
async fn expect_refused_writes(client: &mut Bed, error: &str) {
    check(&client.perform(Action::Write(2), LONG).await, Fail, error);
    check(&client.perform(Action::Cas { old: Some(1), new: 2 }, LONG).await, Fail, error);
}

#[tokio::test(flavor = "multi_thread")]
async fn redis_at_its_limits_changes_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let arguments = ["--dir", directory.path().to_str().unwrap(), "--lua-time-limit", "1"];
    let Some(server) = RealServer::redis(&arguments) else { return };
    let port = server.port;
    let mut client = client(server.port);
    check(&client.perform(Action::Write(1), LONG).await, Success, "");

    operate(port, "CONFIG SET maxmemory 1");
    expect_refused_writes(&mut client, "OOM").await;
    operate(port, "CONFIG SET maxmemory 0");

    let _script = begin(port, "EVAL 'while true do end' 0");
    wait_for(port, "PING", "BUSY").await;
    expect_refused_writes(&mut client, "BUSY").await;
    operate(port, "SCRIPT KILL");
    wait_for(port, "PING", "PONG").await;

    drop(directory);
    operate(port, "CONFIG SET save '3600 1000'");
    operate(port, "BGSAVE");
    wait_for(port, "PING", "MISCONF").await;
    expect_refused_writes(&mut client, "MISCONF").await;

    operate(port, "CONFIG SET maxclients 1");
    check(&self::client(port).perform(Action::Write(2), LONG).await, Info, "");
    assert_eq!(client.perform(read(), LONG).await.value, json!(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn redis_that_loads_its_data_is_not_empty() {
    let slowly = ["--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024"];
    let arguments = [&slowly[..], &["--enable-debug-command", "yes"]].concat();
    let Some(server) = RealServer::redis(&arguments) else { return };
    operate(server.port, "DEBUG POPULATE 20000 key 500");
    operate(server.port, "CONFIG SET rdbcompression no");
    let _reload = begin(server.port, "DEBUG RELOAD");
    wait_for(server.port, "GET k1", "LOADING").await;
    let mut client = client(server.port);
    for action in [read(), Action::Read { missing: json!([]) }, Action::Dequeue] {
        check(&client.perform(action, LONG).await, Fail, "LOADING");
    }
    expect_refused_writes(&mut client, "LOADING").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn script_that_fails_after_a_write_has_an_unknown_outcome() {
    let Some(server) = RealServer::redis(&[]) else { return };
    let mut client = client(server.port);
    let fill = Action::FillAccounts { accounts: 2, balance: 10 };
    check(&client.perform(fill, LONG).await, Success, "");
    operate(server.port, "ACL SETUSER default -incrby");
    check(&client.perform_on("c", Action::Add(1), LONG).await, Fail, "NOPERM");
    check(&client.perform(Action::Transfer { from: 0, to: 1, amount: 3 }, LONG).await, Info, "");
    let balances = client.perform(Action::ReadAccounts(2), LONG).await.value;
    assert_eq!(balances, json!({ "0": 7, "1": 10 }));
}

#[tokio::test(flavor = "multi_thread")]
async fn master_that_is_demoted_during_wait_leaves_the_write_open() {
    let Some(server) = RealServer::redis(&[]) else { return };
    let successor = RealServer::redis(&[]).unwrap();
    let mut client = Bed::new("redis: { port: '{{ with.port }}', wait: 1 }", server.port);
    let (outcome, ()) = tokio::join!(client.perform(Action::Write(1), 10 * LONG), async {
        wait_for(server.port, "INFO clients", "\nblocked_clients:1").await;
        operate(server.port, &format!("REPLICAOF 127.0.0.1 {}", successor.port));
    });
    check(&outcome, Info, "UNBLOCKED");
}

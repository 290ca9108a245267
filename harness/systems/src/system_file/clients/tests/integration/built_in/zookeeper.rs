//! The adapter of ZooKeeper.

use std::io::Write;
use std::process::Stdio;

use super::*;

/// Starts ZooKeeper, or returns None if it or what its adapter needs is not installed.
fn zookeeper(nodes: usize) -> Option<Lab> {
    let quotas = [("JAVA_TOOL_OPTIONS", "-Dzookeeper.enforceQuota=true")];
    installed("python3").then(|| Lab::start("zookeeper", nodes, 2181, &quotas))?
}

/// Gives commands to the shell of ZooKeeper.
fn operate(lab: &Lab, commands: &str) {
    let classes = Template::parse("{{ with.classes }}").unwrap().render(&lab.scopes[0]).unwrap();
    let mut shell = Command::new("java");
    shell.args(["-XX:TieredStopAtLevel=1", "-cp", &classes, "org.apache.zookeeper.ZooKeeperMain"]);
    shell.args(["-server", &format!("{}:2181", address(&lab.scopes[0]))]);
    shell.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut shell = shell.spawn().unwrap();
    shell.stdin.take().unwrap().write_all(commands.as_bytes()).unwrap();
    let output = shell.wait_with_output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn zookeeper_that_is_silent_or_gone_leaves_writes_open() {
    let Some(lab) = zookeeper(1) else { return };
    compare_and_set(&lab, "another value", "NodeExists").await;
    silence_and_death(lab, "not sent: the adapter ended").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn zookeeper_without_a_majority_serves_no_client() {
    let Some(mut lab) = zookeeper(2) else { return };
    let mut client = lab.write_first(1).await;
    lab.servers[1].kill();
    // The open session ends, and no other begins.
    check(&client.perform(Action::Write(2), LONG).await, Info, "the adapter ended");
    check(&client.perform(Action::Write(3), LONG).await, Fail, "not sent: the adapter ended");
    assert!(!lab.is_ready().await);
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_of_zookeeper_are_failures() {
    let Some(lab) = zookeeper(1) else { return };
    let mut client = lab.write_first(1).await;
    operate(&lab, "setquota -B 2 /k1\ncreate /secret 5 world:anyone:a\nquit\n");
    check(&client.perform(Action::Write(1000), LONG).await, Fail, "QuotaExceeded");
    let cas = Action::Cas { old: Some(1), new: 1000 };
    check(&client.perform(cas, LONG).await, Fail, "QuotaExceeded");
    assert_eq!(client.perform(read(), LONG).await.value, json!(1));
    check(&client.perform_on("secret", read(), LONG).await, Fail, "NoAuth");
    check(&client.perform_on("secret", Action::Write(6), LONG).await, Fail, "NoAuth");
    check(&client.perform_on("no/parent", Action::Write(6), LONG).await, Fail, "NoNode");
}

#[tokio::test(flavor = "multi_thread")]
async fn truncated_response_of_zookeeper_is_no_value() {
    if !installed("python3") {
        return;
    }
    let (lab, _directories) = Lab::without_servers("zookeeper", 1);
    let listener = TcpListener::bind((address(&lab.scopes[0]), 2181)).await.unwrap();
    let server = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        // The session and the write before the read succeed. Of the value 123, one digit arrives.
        let success = [&16u32.to_be_bytes()[..], &[0; 16]].concat();
        let truncated = [&91u32.to_be_bytes()[..], &[0; 16], b"\0\0\0\x031"].concat();
        for response in [&success, &success, &truncated] {
            let mut request = vec![0; stream.read_u32().await.unwrap() as usize];
            stream.read_exact(&mut request).await.unwrap();
            stream.write_all(response).await.unwrap();
        }
    };
    let mut client = lab.client();
    let (outcome, ()) = tokio::join!(client.perform(read(), LONG), server);
    check(&outcome, Info, "closed the connection");
}

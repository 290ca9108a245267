//! The readiness probe of Redis. The tests of its client are beside that.

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn sentinel_without_its_server_is_not_ready() {
    if !["redis-server", "redis-sentinel", "redis-cli"].into_iter().all(installed) {
        return;
    }
    let (lab, _directories) = Lab::without_servers("redis", 1);
    let address = address(&lab.scopes[0]);
    let start = |program: &str, port: u16, setting: &str| {
        let directory = tempfile::tempdir().unwrap();
        let settings = format!("bind {address}\nprotected-mode no\n{setting}\n");
        std::fs::write(directory.path().join("own.conf"), settings).unwrap();
        let mut command = Command::new(program);
        command.arg("own.conf").current_dir(directory.path());
        RealServer::start(command, address, port, directory)
    };
    let mut server = start("redis-server", 6379, "");
    let monitor = format!("sentinel monitor main {address} 6379 1");
    let _sentinel = start("redis-sentinel", 26379, &monitor);
    lab.wait_until_ready().await;
    server.kill();
    assert!(!lab.is_ready().await);
}

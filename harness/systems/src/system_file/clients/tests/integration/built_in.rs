//! Starts built-in systems as their files say, provokes the errors of their servers, and compares
//! what the files make of them.

mod mongodb;
mod patroni;
mod rabbitmq;
mod redis;
mod zookeeper;

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;

use faultline_spec::shipped::BuiltIn;
use faultline_spec::template::{NODE_ADDRESS, Template, arguments};
use test_support::{installed, own_address, skip_without};

use super::real_server::RealServer;
use super::*;
use crate::system_file::file::SystemFile;
use crate::system_file::nodes::requester::Requester;

/// Nodes of a built-in system, each with an address of its own.
struct Lab {
    system: SystemFile,
    scopes: Vec<Scope>,
    servers: Vec<RealServer>,
}

impl Lab {
    /// Starts nodes, or returns None if the system is not installed. `port` is that of clients.
    fn start(name: &str, nodes: usize, port: u16, environment: &[(&str, &str)]) -> Option<Self> {
        Self::start_with(name, nodes, port, environment, &[])
    }

    /// Starts nodes with further arguments.
    fn start_with(
        name: &str,
        nodes: usize,
        port: u16,
        environment: &[(&str, &str)],
        further: &[&str],
    ) -> Option<Self> {
        let (mut lab, directories) = Self::without_servers(name, nodes);
        let node = lab.system.node.as_ref().unwrap();
        for (directory, scope) in directories.into_iter().zip(&lab.scopes) {
            let program = node.program.as_ref().unwrap().render(scope).unwrap();
            let arguments_of_node = arguments(&node.arguments, scope).unwrap();
            if !(installed(&program) && has_classes(&arguments_of_node)) {
                return None;
            }
            let mut command = Command::new(program);
            command.args(arguments_of_node).args(further);
            for (name, value) in &node.environment {
                command.env(name, value.render(scope).unwrap());
            }
            for (name, value) in environment {
                command.env(name, Template::parse(value).unwrap().render(scope).unwrap());
            }
            std::fs::create_dir(directory.path().join("data")).unwrap();
            for (file, text) in &node.files {
                std::fs::write(directory.path().join(file), text.render(scope).unwrap()).unwrap();
            }
            for command in &node.initialize {
                let command = arguments(command, scope).unwrap();
                assert!(Command::new(&command[0]).args(&command[1..]).status().unwrap().success());
            }
            lab.servers.push(RealServer::start(command, address(scope), port, directory));
        }
        Some(lab)
    }

    /// Describes nodes and starts nothing. Returns the directory of each as well.
    fn without_servers(name: &str, nodes: usize) -> (Self, Vec<tempfile::TempDir>) {
        let system = SystemFile::built_in(BuiltIn::find(name).unwrap()).unwrap();
        let directories: Vec<_> = (0..nodes).map(|_| tempfile::tempdir().unwrap()).collect();
        let dirs = directories.iter().map(|directory| directory.path().into());
        let scopes = scopes(name, &system, "test", dirs);
        (Self { system, scopes, servers: Vec::new() }, directories)
    }

    /// Whether the first node is ready, as its system file defines that.
    async fn is_ready(&self) -> bool {
        let (launcher, _directory) = Launcher::without_guard();
        let ready = self.system.ready_of("n1");
        let response = Requester::new(launcher).ask(&ready.request, &self.scopes[0], LONG).await;
        response.is_ok_and(|response| ready.rules.when.as_ref().unwrap().holds(&response))
    }

    async fn wait_until_ready(&self) {
        while !self.is_ready().await {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Returns a client of the first node.
    fn client(&self) -> Bed {
        self.client_of(ObjectKind::Register)
    }

    fn client_of(&self, kind: ObjectKind) -> Bed {
        Bed::open(kind, &self.system.clients[&kind], self.scopes[0].clone())
    }

    /// Waits until the nodes have a leader.
    async fn write_first(&self, value: i64) -> Bed {
        let mut client = self.client();
        while client.perform(Action::Write(value), LONG).await.event_type != Success {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        client
    }
}

/// Returns the names for the templates of nodes that have their files in these directories.
pub(super) fn scopes(
    name: &str,
    system: &SystemFile,
    run: &str,
    directories: impl Iterator<Item = PathBuf>,
) -> Vec<Scope> {
    let here = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../workloads/systems").join(name);
    let common = Scope::default().with("with", &system.with).with("here", here).with("run", run);
    let node = |(files, number): (PathBuf, usize)| {
        let address = own_address();
        json!({
            "name": format!("n{number}"), "number": number, "address": address, "host": address,
            "generation": 0,
            "data": files.join("data"), "files": files, "incarnation": 1, "joins": false,
        })
    };
    let nodes: Vec<_> = directories.zip(1..).map(node).collect();
    let scope = |node: &Value| {
        let peers: Vec<_> = nodes.iter().filter(|peer| *peer != node).collect();
        common.clone().with("node", node).with("nodes", &nodes).with("peers", peers)
    };
    nodes.iter().map(scope).collect()
}

pub(super) fn address(scope: &Scope) -> Ipv4Addr {
    NODE_ADDRESS.render(scope).unwrap().parse().unwrap()
}

/// Whether the classes of a Java program are there. Java alone is no ZooKeeper.
fn has_classes(arguments: &[String]) -> bool {
    let archives = arguments.iter().flat_map(|word| word.split(':'));
    let mut archives = archives.filter(|file| file.ends_with(".jar"));
    let missing = archives.find(|file| !Path::new(file).exists());
    missing.inspect(|file| skip_without(file)).is_none()
}

/// Compares and sets a register that has another value, one that exists although it should not, and
/// two that are as expected. The value 0 is not the same as no value.
async fn compare_and_set(lab: &Lab, other_value: &str, exists: &str) {
    let mut client = lab.write_first(1).await;
    let cas = |old| Action::Cas { old, new: 2 };
    check(&client.perform(cas(Some(3)), LONG).await, Fail, other_value);
    check(&client.perform(cas(None), LONG).await, Fail, exists);
    check(&client.perform(cas(Some(1)), LONG).await, Success, "");
    assert_eq!(client.perform(read(), LONG).await.value, json!(2));
    check(&client.perform_on("new", cas(Some(0)), LONG).await, Fail, other_value);
    check(&client.perform_on("new", cas(None), LONG).await, Success, "");
    check(&client.perform(Action::Write(0), LONG).await, Success, "");
    check(&client.perform(cas(None), LONG).await, Fail, exists);
    assert_eq!(client.perform(read(), LONG).await.value, json!(0));
    check(&client.perform(cas(Some(0)), LONG).await, Success, "");
}

/// What every system must have: a server that does not respond, and one that is gone.
async fn silence_and_death(mut lab: Lab, refused: &str) {
    let mut client = lab.write_first(5).await;
    assert_eq!(client.perform(read(), LONG).await.value, json!(5));
    lab.servers[0].pause();
    check(&client.perform(Action::Write(6), SHORT).await, Info, "timed out");
    lab.servers[0].resume();
    let mut client = lab.write_first(7).await;
    lab.servers[0].pause();
    let (outcome, ()) = tokio::join!(client.perform(Action::Write(8), LONG), async {
        tokio::time::sleep(SHORT).await;
        lab.servers[0].kill();
    });
    check(&outcome, Info, "");
    assert_ne!(outcome.error.as_deref(), Some("timed out"), "the connection broke");
    check(&client.perform(Action::Write(9), LONG).await, Fail, refused);
}

#[tokio::test(flavor = "multi_thread")]
async fn etcd_that_is_silent_or_gone_leaves_writes_open() {
    let Some(lab) = Lab::start("etcd", 1, 2379, &[]) else { return };
    compare_and_set(&lab, "mismatch", "mismatch").await;
    silence_and_death(lab, "not sent: Connection refused").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn etcd_without_a_majority_leaves_writes_open_and_fails_reads() {
    let Some(mut lab) = Lab::start("etcd", 2, 2379, &[]) else { return };
    let mut writer = lab.write_first(1).await;
    let mut reader = lab.client();
    lab.servers[1].kill();
    let (written, read) =
        tokio::join!(writer.perform(Action::Write(2), LONG), reader.perform(read(), LONG));
    check(&written, Info, "request timed out");
    check(&read, Fail, "status 50");
}

#[tokio::test(flavor = "multi_thread")]
async fn etcd_without_space_takes_no_writes() {
    let quota = [("ETCD_QUOTA_BACKEND_BYTES", "1")];
    let Some(lab) = Lab::start("etcd", 1, 2379, &quota) else { return };
    let mut client = lab.client();
    while client.perform(read(), LONG).await.event_type != Success {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    check(&client.perform(Action::Write(1), LONG).await, Info, "database space exceeded");
    assert_eq!(client.perform(read(), LONG).await.value, Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn large_sets_of_etcd_are_read_whole() {
    let Some(lab) = Lab::start("etcd", 1, 2379, &[]) else { return };
    lab.write_first(1).await;
    let mut client = lab.client_of(ObjectKind::SetFull);
    let long = "x".repeat(4_000);
    for element in 0..300 {
        let insert = Action::Insert { element, reports_change: false };
        check(&client.perform_on(&long, insert, LONG).await, Success, "");
    }
    let elements = client.perform_on(&long, Action::Read { missing: json!([]) }, LONG).await;
    assert_eq!(elements.value.as_array().map(Vec::len), Some(300), "{:?}", elements.error);
}

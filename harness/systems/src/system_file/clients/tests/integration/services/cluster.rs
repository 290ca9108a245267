//! The processes of a built-in system on loopback addresses, which a test starts and kills singly.

use std::process::Command;

use faultline_base::recorder::Recorder;
use faultline_spec::shipped::BuiltIn;
use faultline_spec::template::{Template, arguments};
use test_support::installed;

use super::super::built_in::{address, scopes};
use super::super::real_server::RealServer;
use super::*;
use crate::system_file::file::SystemFile;
use crate::system_file::file::request::Request;
use crate::system_file::nodes::requester::Requester;
use crate::system_file::probes::monitor::SystemFileMonitor;
use crate::system_file::probes::output::Output;
use crate::{MemberChange, Monitor};

pub(super) struct Cluster {
    /// By node and the port that they listen on. Dropped before their directory.
    servers: BTreeMap<(usize, u16), RealServer>,
    file: Arc<SystemFile>,
    port: u16,
    scopes: Vec<Scope>,
    launcher: Launcher,
    pub(super) directory: tempfile::TempDir,
}

impl Cluster {
    /// Prepares nodes that clients reach at `port`, with replacements in the text of their system
    /// file. Returns None if the system is not installed.
    pub(super) fn new(name: &str, nodes: usize, port: u16, edits: &[(&str, &str)]) -> Option<Self> {
        let text = edits.iter().fold(BuiltIn::find(name).unwrap().text.into(), edited);
        let file: Arc<SystemFile> = Arc::new(serde_yaml::from_str(&text).unwrap());
        if !(installed(file.with["program"].as_str().unwrap()) && installed("python3")) {
            return None;
        }
        let (launcher, directory) = Launcher::without_guard();
        let dir = |number| {
            let dir = directory.path().join(format!("n{number}"));
            std::fs::create_dir_all(dir.join("data")).unwrap();
            dir
        };
        let run = directory.path().file_name().unwrap().to_str().unwrap();
        let scopes = scopes(name, &file, run, (1..=nodes).map(dir));
        Some(Self { servers: BTreeMap::new(), file, port, scopes, launcher, directory })
    }

    /// Starts the main program of a node, and waits until it listens.
    pub(super) fn start(&mut self, node: usize) {
        let file = self.file.clone();
        let scope = &self.scopes[node];
        let spec = file.node.as_ref().unwrap();
        for (name, text) in &spec.files {
            let path = self.directory.path().join(format!("n{}", node + 1)).join(name);
            std::fs::write(path, text.render(scope).unwrap()).unwrap();
        }
        self.run(node, spec.program.as_ref().unwrap(), &spec.arguments, self.port);
    }

    pub(super) fn start_sidecar(&mut self, node: usize, name: &str, port: u16) {
        let sidecar = self.file.node.as_ref().unwrap().sidecars[name].clone();
        self.run(node, &sidecar.program, &sidecar.arguments, port);
    }

    /// Kills all programs of a node.
    pub(super) fn kill(&mut self, node: usize) {
        self.servers.retain(|(own, _), _| *own != node);
    }

    /// Kills all nodes that run, and starts the main program of each node.
    pub(super) fn restart_all(&mut self) {
        self.servers.clear();
        (0..self.scopes.len()).for_each(|node| self.start(node));
    }

    pub(super) fn client(&self, kind: ObjectKind, node: usize) -> Bed {
        Bed::open(kind, &self.file.clients[&kind], self.scopes[node].clone())
    }

    pub(super) fn monitor(&self, node: usize) -> Box<dyn Monitor> {
        let history = tempfile::tempdir().unwrap();
        let recorder = Recorder::create(&history.path().join("history.jsonl")).unwrap();
        Box::new(SystemFileMonitor {
            file: self.file.clone(),
            node: format!("n{}", node + 1),
            scope: self.scopes[node].clone(),
            requester: self.requester(),
            output: Output::new(&self.file, Arc::new(recorder)),
        })
    }

    /// Asks the first node to add or remove a member.
    pub(super) async fn change(&self, change: MemberChange, node: usize) -> Result<String, String> {
        let mut member = self.scopes[node].value("node").unwrap();
        member["joins"] = (change == MemberChange::Add).into();
        let scope = self.scopes[0].clone().with("member", member);
        self.file.members.as_ref().unwrap().change(change, &mut self.requester(), scope).await
    }

    /// Sends JSON to the first node as an operator, and expects a success.
    pub(super) async fn send(&self, method: &str, path: &str, body: Value) {
        let url = format!("http://{}:{}{path}", address(&self.scopes[0]), self.port);
        let request = json!({ "http": { "method": method, "url": url, "json": body } });
        let request: Request = serde_json::from_value(request).unwrap();
        let response = self.requester().ask(&request, &self.scopes[0], LONG).await.unwrap();
        assert_eq!(response.value("status"), Some(json!(200)), "{}", response.summary());
    }

    fn requester(&self) -> Requester {
        Requester::new(self.launcher.clone())
    }

    fn run(&mut self, node: usize, program: &Template, own: &[Template], port: u16) {
        let scope = &self.scopes[node];
        let mut command = Command::new(program.render(scope).unwrap());
        command.args(arguments(own, scope).unwrap());
        command.current_dir(self.directory.path()).env("HOME", self.directory.path());
        let unused = tempfile::tempdir().unwrap();
        let server = RealServer::start(command, address(scope), port, unused);
        self.servers.insert((node, port), server);
    }
}

fn edited(text: String, (old, new): &(&str, &str)) -> String {
    assert!(text.contains(old), "the system file has no `{old}`");
    text.replace(old, new)
}

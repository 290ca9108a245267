//! Programs that were written for Maelstrom: they read messages from standard input, and write them
//! to standard output. The harness is their network, their clients and their services.

mod bodies;
mod calls;
mod client;
mod description;
mod inboxes;
mod input;
mod links;
mod message;
pub mod names;
mod network;
mod output;
mod schema;
mod services;
mod topology;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use async_trait::async_trait;
use faultline_base::run_directory::RunDirectory;
use faultline_net::MessageLinks;
use faultline_os::private_root::PrivateRoot;
use faultline_spec::workload::MaelstromProgram;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

pub(crate) use self::bodies::Api;
use self::bodies::Bodies;
use self::client::MaelstromClient;
pub use self::links::MaelstromLinks;
use self::message::quoted;
use self::output::{LINE_BYTES_MAX, Outputs, Start};
use self::topology::neighbours;
use super::system_file::{find_program, is_of_project};
use super::{Client, Launch, Monitor, NodeStart, Operator, Program, Setup, Status, Stop, System};
use crate::SetupError;

/// How long a node may take to respond to `init`. Virtual machines start slowly.
const INIT_LIMIT: Duration = Duration::from_secs(30);
/// After this time without `init_ok`, nodes that have written to their peers get their messages:
/// each may wait for the other, with a timeout as short as a second.
const DEADLOCK_AFTER: Duration = Duration::from_millis(250);
/// How long a node may take to respond to `topology`.
const TOPOLOGY_LIMIT: Duration = Duration::from_secs(10);
/// The variable with the directory that survives a restart.
const DATA_VARIABLE: &str = "MAELSTROM_DATA_DIR";

/// A system whose nodes run a program for Maelstrom.
#[derive(Debug)]
pub struct Maelstrom {
    program: Arc<MaelstromProgram>,
    /// The program of each node.
    executables: BTreeMap<String, Executable>,
    nodes: Vec<String>,
    /// The files of the host as each node sees them.
    roots: BTreeMap<String, Arc<PrivateRoot>>,
    bodies: Bodies,
    directory: RunDirectory,
    links: MaelstromLinks,
    outputs: Outputs,
    /// The tasks that deliver messages. They are aborted when this is dropped.
    _deliveries: [AbortOnDropHandle<()>; 2],
}

impl Maelstrom {
    /// Finds the program, and starts the tasks that deliver messages.
    pub fn open(
        setup: &Setup<'_>,
        program: &Arc<MaelstromProgram>,
        links: MaelstromLinks,
    ) -> anyhow::Result<Self> {
        let kind = setup.workload.workload.kind;
        let nodes = setup.workload.system.node_names();
        let mut roots = BTreeMap::new();
        let mut executables = BTreeMap::new();
        for node in &nodes {
            let replacement = setup.programs.of(node, false);
            executables.insert(node.clone(), Executable::find(program, replacement)?);
            // The whole directory of the node is its data, which faults reach.
            let own = std::path::absolute(setup.directory.data(&format!("{node}.files")))?;
            roots.insert(node.clone(), Arc::new(PrivateRoot::new(&own, setup.spawner, None)));
        }
        Ok(Self {
            program: program.clone(),
            executables,
            nodes,
            roots,
            bodies: Bodies { kind, set_workload: program.set_workload },
            directory: setup.directory.clone(),
            outputs: Outputs::new(links.clone(), setup.recorder.clone()),
            _deliveries: [
                AbortOnDropHandle::new(tokio::spawn(links.clone().deliver())),
                AbortOnDropHandle::new(tokio::spawn(links.clone().deliver_late())),
            ],
            links,
        })
    }

    /// Sends a node its neighbours, if the workload has any.
    async fn send_topology(&self, node: &str) -> Result<(), String> {
        if !self.bodies.broadcasts() {
            return Ok(());
        }
        let topology = neighbours(self.program.topology, &self.nodes);
        let body = json!({ "type": "topology", "topology": topology });
        let mut sent = self.links.instruct(node, body).ok_or("the node has ended")?;
        let Ok(Some(response)) = timeout(TOPOLOGY_LIMIT, sent.response()).await else {
            return Err(format!("node {node} did not respond to `topology`"));
        };
        schema::check("topology", None, &response).map_err(|why| {
            let response = quoted(&response.to_string());
            format!("node {node} responded to `topology` with {response}: {why}")
        })
    }

    /// Waits for the response to `init`, or for a line that is no message.
    async fn await_init_response(&self, node: &str) -> Result<Value, String> {
        let Start { mut init, mut nonsense } =
            self.outputs.start(node).ok_or("it was not started")?;
        loop {
            tokio::select! {
                biased;
                Ok(why) = &mut nonsense, if !nonsense.is_terminated() => return Err(why),
                response = init.response() => return response.ok_or_else(|| "it has ended".into()),
                () = sleep(DEADLOCK_AFTER) => self.links.release_waiting(),
            }
        }
    }
}

/// The file that runs as a node.
#[derive(Debug)]
struct Executable {
    path: PathBuf,
    is_of_project: bool,
}

impl Executable {
    fn find(program: &MaelstromProgram, replacement: Option<&Path>) -> anyhow::Result<Self> {
        if let Some(path) = replacement {
            return Ok(Self {
                path: path.into(),
                is_of_project: is_of_project(&path.to_string_lossy()),
            });
        }
        let path = program_path(program).with_context(|| why_not_found(program))?;
        Ok(Self { path, is_of_project: is_of_project(&program.program) })
    }
}

/// Finds the program that the workload names.
pub fn program_path(program: &MaelstromProgram) -> Option<PathBuf> {
    find_program(&program.program, Some(&program.directory))
}

/// Explains why [`program_path`] finds nothing.
fn why_not_found(program: &MaelstromProgram) -> String {
    let MaelstromProgram { program, directory, .. } = program;
    if !program.contains('/') {
        format!(
            "cannot find `{program}` on the PATH; for a file next to the workload, write \
             `./{program}`"
        )
    } else if directory.join(program).exists() {
        format!("`{program}` is not executable: run `chmod +x` on it")
    } else {
        format!("there is no file `{program}`")
    }
}

#[async_trait]
impl System for Maelstrom {
    async fn launch(&self, start: NodeStart<'_>) -> anyhow::Result<Launch> {
        let data = std::path::absolute(self.directory.data(start.node))?;
        std::fs::create_dir_all(&data)
            .with_context(|| format!("cannot write {}", data.display()))?;

        // Maelstrom's programs know their neighbours before they get the first broadcast.
        if self.bodies.broadcasts() && start.incarnation > 1 {
            self.links.seclude(start.node);
        }
        let init = json!({ "type": "init", "node_id": start.node, "node_ids": self.nodes });
        let (input, init) = self.links.connect(start.node, init).context("cannot open a pipe")?;
        self.outputs.begin(start.node, init);

        let executable = &self.executables[start.node];
        let mut main = Program {
            path: executable.path.clone(),
            arguments: self.program.arguments.clone(),
            environment: vec![(DATA_VARIABLE.into(), data.display().to_string())],
            input: Some(Arc::new(input)),
            root: self.roots.get(start.node).cloned(),
            ..Program::default()
        };
        let started = main.start_in(&Path::new(".").join(&self.program.directory));
        started.context("cannot provide the working directory")?;
        if let Some(root) = &main.root
            && executable.is_of_project
        {
            main.path = root.program(&executable.path).context("cannot provide the program")?;
        }
        Ok(Launch { main, sidecars: Vec::new(), stop: Stop::default(), configuration: Vec::new() })
    }

    fn printed(&self, _node: &str, _incarnation: u64, _line: &[u8]) -> bool {
        false
    }

    fn wrote(&self, node: &str, _incarnation: u64, line: &[u8]) -> bool {
        self.outputs.wrote(node, line)
    }

    fn line_bytes_max(&self) -> u64 {
        LINE_BYTES_MAX
    }

    async fn ready(&self, node: &str, incarnation: u64) -> Result<(), String> {
        let response = self.await_init_response(node).await?;
        if response["type"] != "init_ok" {
            return Err(format!("it responded to `init` with {}", quoted(&response.to_string())));
        }
        // At the first start, `all_ready` sends the topology, once every node is up.
        if incarnation > 1 {
            self.send_topology(node).await?;
            self.links.is_ready(node);
        }
        Ok(())
    }

    async fn all_ready(&self) -> Result<(), SetupError> {
        for node in &self.nodes {
            self.send_topology(node).await?;
            self.links.is_ready(node);
        }
        Ok(())
    }

    fn ready_limit(&self) -> Duration {
        INIT_LIMIT
    }

    fn ready_hint(&self) -> String {
        "The first line that a node reads is an `init` message, and it must respond with \
         `init_ok` (docs/from-jepsen.md#maelstrom-and-gossip-glomers)"
            .into()
    }

    fn stopped(&self, node: &str) {
        self.links.disconnect(node);
    }

    fn client(&self, number: usize) -> Box<dyn Client> {
        let links = self.links.clone();
        let bodies = self.bodies;
        // c0 starts the nodes.
        Box::new(MaelstromClient { name: format!("c{}", number + 1), links, bodies })
    }

    fn monitor(&self, _node: &str) -> Box<dyn Monitor> {
        Box::new(NothingToReport)
    }

    fn follows_node_contract(&self) -> bool {
        false
    }

    fn has_leaders(&self) -> bool {
        false
    }

    fn operator(&self) -> Option<Box<dyn Operator>> {
        None
    }

    fn messages(&self) -> Option<&Arc<MessageLinks>> {
        Some(self.links.messages())
    }
}

/// The monitor of programs that report no status.
struct NothingToReport;

#[async_trait]
impl Monitor for NothingToReport {
    async fn status(&mut self, _limit: Duration) -> Option<Status> {
        Some(Status::default())
    }
}

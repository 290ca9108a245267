//! Runs a program in a node, with the standard streams of the client.
//!
//! It is no process of the node, so a debugger or a shell outlives a pause or a kill.

use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use faultline_os::disk::take_over;
use faultline_os::session::Session;
use faultline_os::spawner::Placement;
use faultline_spec::plan::CLIENTS;
use faultline_systems::Program;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::{Access, Exec, Handler, Refusal};

/// How often to check whether the program has ended.
const POLL: Timespec = Timespec { tv_sec: 0, tv_nsec: 2_000_000 };

impl Handler {
    /// Runs a program until it ends, or the client exits. Returns the exit code as a shell does:
    /// 128 plus the number of the signal, if a signal ended it.
    pub(super) fn exec(
        &self,
        exec: Exec,
        stream: &UnixStream,
        access: &Access,
    ) -> Result<i32, Refusal> {
        let failed = |error| Refusal::Failed(format!("cannot run the command: {error:#}"));

        // The client passes the descriptors of its three standard streams over the socket.
        let receive = || take_over(stream)?.context("the client has exited");
        let receive_all = || anyhow::Ok([receive()?, receive()?, receive()?]);
        let streams = receive_all().map_err(failed)?;

        let (program, placement) =
            self.program(exec, access).map_err(|it| Refusal::Invalid(it.to_string()))?;
        let session = Session::start(&self.spawner, placement, program.session_command(), streams);
        let mut session = session.map_err(|error| failed(error.into()))?;

        // The client sends nothing more, so the socket is readable only if it has exited.
        while poll(&mut [PollFd::new(stream, PollFlags::IN)], Some(&POLL)) != Ok(1) {
            if let Some(status) = session.status() {
                return Ok(status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0)));
            }
        }
        Err(Refusal::Failed("the client has exited".into()))
    }

    fn program(&self, exec: Exec, access: &Access) -> anyhow::Result<(Program, Placement)> {
        let Exec { node, words, directory, mut environment } = exec;
        let (mut program, placement) = self.site(&node)?;
        let (name, arguments) = words.split_first().context("the command is empty")?;
        program.path = name.into();
        program.arguments = arguments.into();
        if node == CLIENTS {
            environment.insert("FAULTLINE_NODES".into(), self.serving_addresses().join(","));
            program.environment.extend(environment);
            access.grant(&mut program);
        } else {
            program.environment.extend(environment.remove_entry("TERM"));
        }
        // The run has a `/tmp` of its own, and the client may be in an image.
        let is_visible = |path: &PathBuf| {
            let path = path.clone();
            self.spawner.call(move || path.is_dir())
        };
        program.root.iter().for_each(|root| root.refresh());
        if let Some(directory) = directory.filter(is_visible) {
            program.start_in(&directory).context("cannot provide the working directory")?;
        }
        Ok((program, placement))
    }

    fn serving_addresses(&self) -> Vec<String> {
        let serving = self.workload.system.layout().serving().into_iter();
        serving.filter_map(|node| self.node_status(node).address).collect()
    }

    /// Returns the environment and the placement for a program in a node, or beside the clients.
    fn site(&self, node: &str) -> anyhow::Result<(Program, Placement)> {
        if node == CLIENTS {
            return Ok(Default::default());
        }
        let system = &self.workload.system;
        let names = self.workload.system.node_names();
        ensure!(
            !system.is_existing_cluster(),
            "Faultline cannot enter nodes that it did not start"
        );
        let node = match node {
            "leader" => self.status().leader.context("no node is the leader now")?,
            name => name.into(),
        };
        ensure!(
            names.contains(&node),
            "there is no node `{node}`: use {}, `leader` or `{CLIENTS}`",
            names.join(", ")
        );
        let in_network =
            || Placement { network: self.links.namespace_of(&node), ..Placement::default() };
        Ok(self.system.site(&node).unwrap_or_else(|| (Program::default(), in_network())))
    }
}

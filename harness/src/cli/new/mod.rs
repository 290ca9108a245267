//! `faultline new`: writes a workload, a system file, or both.

mod compose;
mod server;
mod workload;

use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{err, out};
use faultline_systems::load::{self, Protocol};

use self::workload::{Choices, write_workload};
use super::check::duration;
use super::command::quoted;
use super::doctor::AssumedMissing;
use super::{Exit, run_failed, usage};

/// Arguments of new files.
#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct NewArguments {
    /// The workload to write [default with a command: gate.yaml; with --from-compose it is the
    /// system file, by default system.yaml]
    #[arg(required_unless_present_any = ["from_compose", "command", "client"])]
    file: Option<PathBuf>,
    /// The command line of your server, for which system.yaml is written too
    #[arg(last = true, requires = "client", value_name = "COMMAND")]
    command: Vec<String>,
    /// How clients talk to that server
    #[arg(long, value_name = "PROTOCOL", requires = "command")]
    client: Option<Protocol>,
    /// The port at which they connect [default: 6379 for redis, 5432 for postgres]
    #[arg(long, requires = "client", value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// No node of that server's cluster leads, so faults hit any node
    #[arg(long, requires = "client")]
    no_leader: bool,
    /// Write a system file for the services of this Compose file, instead of a workload
    /// (docs/images.md#start-from-a-compose-file); repeat it for override files
    #[arg(
        long,
        value_name = "COMPOSE",
        conflicts_with_all = ["system", "nodes", "kind", "rate", "duration", "faults", "client"]
    )]
    from_compose: Vec<PathBuf>,
    /// The system under test (`faultline list systems`), or a system file, with its path relative
    /// to the new workload [default: raft, or system.yaml with a command]
    #[arg(long, value_name = "NAME")]
    system: Option<String>,
    /// The number of nodes [default: 3, unless the system file decides it; 1 for a command that
    /// lists no peers]
    #[arg(long, value_name = "N")]
    nodes: Option<u32>,
    /// The kind of object (`faultline list objects`), or a file that defines a custom one
    /// (docs/objects.md), with its path relative to the new workload [default: register, or
    /// another kind if the system has no client for it]
    #[arg(long, value_name = "NAME")]
    kind: Option<String>,
    /// Operations per second, across all clients [default: 200/s]
    #[arg(long, value_name = "RATE")]
    rate: Option<String>,
    /// How long clients and faults run. The faults then have fixed times, and test less [default:
    /// each fault waits for the recovery from the last]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    duration: Option<Duration>,
    /// Write rules with these faults (`faultline list faults`) instead of guarantees, separated by
    /// commas; none for a run without any [default with --duration: partition,kill,pause]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    faults: Option<Vec<String>>,
    #[command(flatten)]
    assumed: AssumedMissing,
}

const AFTER_HELP: &str = "\
From a server to a gate:
  faultline new --client http --port 8000 -- ./server --listen '{{ node.address }}:8000' \\
    --data '{{ node.data }}' --peers \"{{ peers | map(attribute='address') | join(',') }}\"
  faultline doctor system.yaml
  faultline run gate.yaml --seed 1

Each node has its own {{ node.address }}, directory {{ node.data }}, {{ node.number }} from 1,
and {{ node.name }}, which is also its host name: n1, n2 and so on.

Exit codes: 0 written, 2 a file would be invalid or the Compose file is, 4 a file exists or cannot
be written";

const FOR_SERVER: &str = "faultline new --client http --port 8000 -- ./server ARGUMENT…";

pub(super) fn new(arguments: &NewArguments) -> Exit {
    if let Some(protocol) = arguments.client {
        return server::from_command(arguments, protocol);
    }
    let file = arguments.file.as_deref().unwrap_or_else(|| Path::new("system.yaml"));
    if !arguments.from_compose.is_empty() {
        return compose::from_compose(&arguments.from_compose, file);
    }
    let is_program = |system: &str| system.contains('/') && !load::is_file(system);
    if arguments.system.as_deref().is_some_and(is_program) {
        return Err(usage(format!(
            "--system takes no program. For your server, try: {FOR_SERVER}"
        )));
    }

    write_workload(file, &Choices::of(arguments))?;
    out!("{} written; next: faultline run {}", file.display(), quoted(file));
    if arguments.system.is_none() && file.ends_with("system.yaml") {
        err!("it is a workload for the built-in Raft store. For a system file, try: {FOR_SERVER}");
    }
    Ok(ExitCode::Valid)
}

/// Writes a file that does not exist yet.
fn write(file: &Path, text: &str) -> Result<(), ExitCode> {
    let written = std::fs::File::create_new(file).and_then(|mut it| it.write_all(text.as_bytes()));
    written.map_err(|error| {
        let reason = match error.kind() {
            ErrorKind::AlreadyExists => "it already exists".into(),
            _ => error.to_string(),
        };
        run_failed(format!("cannot write {}: {reason}", file.display()))
    })
}

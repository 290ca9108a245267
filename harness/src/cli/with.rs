//! `faultline with SYSTEM -- COMMAND…`: runs a workload whose `test` is that command.

use std::path::Path;

use clap::Args;
use faultline_base::console::err;
use faultline_spec::workload::SystemSection;
use faultline_spec::yaml::conceal_command;
use faultline_systems::system_file::file::SystemFile;
use serde_yaml::Value;

use super::Exit;
use super::cluster_arguments::ClusterArguments;
use super::command::quoted;
use super::run::RunOptions;

const NODES: u32 = 3;

/// Arguments of a test with faults on demand.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct WithArguments {
    #[command(flatten)]
    cluster: ClusterArguments,
    /// The command, which can call `faultline fault`, `heal`, `status` and `exec`
    #[arg(last = true, required = true)]
    command: Vec<String>,
    #[command(flatten)]
    options: RunOptions,
}

pub(super) fn with(arguments: &WithArguments) -> Exit {
    let WithArguments { cluster, options, .. } = arguments;
    let (workload, command) =
        cluster.load(options, default_nodes, |system| arguments.command_without_secrets(system))?;
    options.run(&cluster.request(workload, &|_, _, seed| arguments.again(&command, seed)))
}

fn default_nodes(file: &SystemFile) -> u32 {
    if file.cluster_sizes() == [1] {
        err!(
            "faultline: the system file names no peers, so its {NODES} nodes are unrelated \
             servers. For one, pass --nodes 1"
        );
    }
    NODES
}

impl WithArguments {
    /// Returns the words of the command as they are stored, with references in place of secrets.
    fn command_without_secrets(&self, system: &SystemSection) -> Vec<Value> {
        let with_references = |(index, word): (usize, &String)| {
            // The password `test` is in `./run-test.sh` only by chance.
            let is_existing_path = || word.contains(['/', '.']) && Path::new(word).exists();
            let is_file = index == 0 || is_existing_path();
            match SystemFile::of(system) {
                Some(file) if !is_file => file.with_references(system, word),
                _ => word.clone(),
            }
        };
        let words = Vec::from_iter(self.command.iter().enumerate().map(with_references));
        conceal_command("test", &words)
    }

    /// Returns the command that repeats the run of one seed.
    fn again(&self, command: &[Value], seed: u64) -> String {
        let word = |word: &str| quoted(Path::new(word));
        let stored = |value: &Value| match value["secret_env"].as_str() {
            Some(variable) => format!("\"${{{variable}:?}}\""),
            None => word(value.as_str().unwrap_or_default()),
        };
        let command = Vec::from_iter(command.iter().map(stored)).join(" ");
        format!("faultline with {} -- {command}", self.cluster.again(&self.options, seed))
    }
}

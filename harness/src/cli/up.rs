//! `faultline up SYSTEM`: `with` without a command, in the background.

use std::path::{Path, PathBuf};
use std::sync::mpsc::channel;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use faultline_os::ledger::ProcessIdentity;
use faultline_os::processes::caller;
use faultline_os::resources;
use faultline_run::on_demand::Status;
use faultline_spec::workload::Workload;
use serde_json::json;

use super::cluster_arguments::ClusterArguments;
use super::detached::{self, Harness};
use super::live::status_of;
use super::port_arguments::PortArguments;
use super::run::{RunOptions, runtime};
use super::{Exit, run_failed, usage};

/// Arguments of a cluster in the background.
#[derive(Debug, Args)]
#[command(after_help = "Exit codes: 0 the cluster is ready, 2 bad usage or malformed input, \
    4 it did not start")]
pub(super) struct UpArguments {
    #[command(flatten)]
    cluster: ClusterArguments,
    #[command(flatten)]
    ports: PortArguments,
    /// End the cluster when this process exits [default: the program that calls `up`]
    #[arg(long, value_name = "PID")]
    owner: Option<u32>,
    /// Random seed [default: a new one]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// The directory of runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    out: PathBuf,
    /// If the run passes, compress its files and delete its nodes' data
    #[arg(long)]
    compress: bool,
    /// Print the nodes and their ports too, as JSON (docs/on-demand.md#from-a-test-fixture)
    #[arg(long)]
    json: bool,
    /// Be the harness in the background, for this owner
    #[arg(long, value_name = "PID", hide = true)]
    detached: Option<u32>,
}

pub(super) fn up(arguments: &UpArguments) -> Exit {
    resources::check(&arguments.out).map_err(run_failed)?;
    let pid = arguments.detached.or(arguments.owner).or_else(|| caller("up"));
    let owner = pid.and_then(|pid| Some((pid, ProcessIdentity::of(pid).ok()?)));
    let Some((pid, owner)) = owner.filter(|(_, owner)| owner.is_alive()) else {
        return Err(usage("the cluster needs an owner: name a running process with --owner PID"));
    };
    if arguments.detached.is_some() {
        return run_detached(arguments, owner);
    }

    let mut harness = Harness::start(pid, &arguments.cluster.settings).map_err(run_failed)?;
    let run = harness.await_cluster()?;
    let status = status_of(&run)?;
    harness.detach().map_err(run_failed)?;
    if arguments.json {
        let Status { nodes, leader, leader_ports, .. } = status;
        let cluster =
            json!({ "run": run, "nodes": nodes, "leader": leader, "leader_ports": leader_ports });
        out!("{cluster}")
    } else {
        out!("{}", run.display())
    }
    Ok(ExitCode::Valid)
}

fn run_detached(arguments: &UpArguments, owner: ProcessIdentity) -> Exit {
    let UpArguments { cluster, ports, seed, out, compress, .. } = arguments;
    let (ready, run) = channel();
    let options = RunOptions::detached(out, *seed, ports, *compress, ready);
    let (workload, _) = cluster.load(&options, |file| file.cluster_sizes()[0], |_| Vec::new())?;
    let again =
        |_: &Path, _: &Workload, seed| format!("faultline up {}", cluster.again(&options, seed));
    let request = cluster.request(workload, &again);
    // This enters namespaces, which needs a single thread. So it comes before `serve`.
    options.prepare(&request)?;
    detached::serve(owner, run).map_err(run_failed)?;
    runtime()?.block_on(options.run_all(&request))
}

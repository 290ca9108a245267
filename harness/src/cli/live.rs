//! `faultline fault`, `heal`, `status` and `exec`: requests to a running cluster.

use std::collections::BTreeSet;
use std::io::{self, BufReader, ErrorKind, Write};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, err, out};
use faultline_base::sanitize;
use faultline_os::disk::hand_over;
use faultline_os::session::Streams;
use faultline_results::report::table;
use faultline_run::on_demand::{
    Exec, FaultRequest, Healed, Injected, NodeStatus, Refusal, Request, SOCKET_VARIABLE, Status,
    connect, is_in_image, socket_of,
};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Deserializer, json};

use super::check::duration;
use super::detached::{is_detached, show_messages};
use super::{Exit, run_failed, usage};

const EXIT_CODES: &str =
    "Exit codes: 0 done, 2 a wrong request or no running cluster, 4 it could not be done";
/// The exit code of a program whose output has no reader any more, as in a shell.
const BROKEN_PIPE: u8 = 141;

/// Which run to ask, and how to print its reply.
#[derive(Debug, Args)]
pub(super) struct LiveArguments {
    /// The directory of the run [default: the run that started this command, or runs/latest
    /// unless several clusters are up]
    #[arg(long, value_name = "RUN_DIR")]
    run: Option<PathBuf>,
    /// Print the result as JSON (docs/on-demand.md)
    #[arg(long)]
    json: bool,
}

/// Arguments of a fault.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct FaultArguments {
    /// The fault as in a workload, such as 'partition: { isolate: leader }'
    #[arg(value_name = "YAML", required = true)]
    fault: Vec<String>,
    /// Heal it after this time, such as 2s. The command still returns once the fault is active
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    lasts: Option<Duration>,
    /// Let the run pass even if this fault has no effect
    #[arg(long)]
    allow_no_effect: bool,
    /// Return only when another node leads, and fail if none does within this time [default: 1m]
    #[arg(long, value_name = "TIME", value_parser = duration, num_args = 0..=1)]
    #[arg(require_equals = true, default_missing_value = "1m")]
    wait_for_failover: Option<Duration>,
    #[command(flatten)]
    live: LiveArguments,
}

/// Arguments of a heal.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct HealArguments {
    /// What `faultline fault` has printed [default: all faults]
    #[arg(value_name = "ID")]
    ids: Vec<String>,
    /// Then skip the scheduled faults for this long
    #[arg(long, value_name = "TIME", value_parser = duration, conflicts_with = "ids")]
    quiet_for: Option<Duration>,
    #[command(flatten)]
    live: LiveArguments,
}

/// Arguments of a command in a node.
#[derive(Debug, Args)]
#[command(after_help = "Exit codes: that of the command, 2 no such node or no running cluster, \
    4 the command could not start")]
pub(super) struct ExecArguments {
    /// A node, `leader`, or `clients` to run a program of this machine in the cluster's network
    node: String,
    /// The program and its arguments
    #[arg(last = true, required = true)]
    command: Vec<String>,
    #[command(flatten)]
    live: LiveArguments,
}

pub(super) fn fault(arguments: &FaultArguments) -> Exit {
    let FaultArguments { fault, lasts, allow_no_effect, wait_for_failover, live } = arguments;
    let execution = std::env::var("FAULTLINE_EXECUTION").ok().and_then(|it| it.parse().ok());
    let request = Request::Fault(FaultRequest {
        yaml: fault.join(" "),
        execution,
        lasts: *lasts,
        allows_no_effect: *allow_no_effect,
        failover_limit: *wait_for_failover,
    });
    let injected: Injected = receive(&live.send(&request)?)?;
    if live.json {
        out!("{}", json!(injected));
    } else {
        err!("faultline: {}", sanitize::line(&describe(&injected)));
        out!("{}", injected.fault.id);
    }
    Ok(ExitCode::Valid)
}

fn describe(Injected { fault, leader, rival }: &Injected) -> String {
    let mut text = fault.action.clone();
    if let Some(leader) = leader {
        text += &format!("; {leader} leads now");
    }
    if let Some(rival) = rival {
        text += &format!(", but {rival} claims to lead too, so the address `leader` has not moved");
    }
    text
}

pub(super) fn heal(HealArguments { ids, quiet_for, live }: &HealArguments) -> Exit {
    // A test may pass the output of `fault` with its newline.
    let ids = ids.iter().map(|id| id.trim().into()).collect();
    let request = quiet_for.map_or(Request::Heal { ids }, Request::StopFaults);
    let healed: Vec<Healed> = receive(&live.send(&request)?)?;
    if live.json {
        out!("{}", json!({ "healed": healed }));
        return Ok(ExitCode::Valid);
    }
    for Healed { id, effective, effect } in healed {
        let remark = if effective { "" } else { ", which had no effect" };
        out!("healed {id}{remark}: {}", sanitize::line(&effect));
    }
    Ok(ExitCode::Valid)
}

pub(super) fn status(live: &LiveArguments) -> Exit {
    let status: Status = receive(&live.send(&Request::Status)?)?;
    if live.json {
        out!("{}", json!(status));
        return Ok(ExitCode::Valid);
    }
    let Status { nodes, leader, faults, .. } = sanitize::texts(&status);
    let mut rows = table(&["node", "address", "state", "pid"], &Screen::of(&io::stdout()));
    for NodeStatus { name, address, state, pid, .. } in nodes {
        let address = address.unwrap_or_default();
        let pid = pid.map(|it| it.to_string()).unwrap_or_default();
        rows.add_row([name, address, state, pid]);
    }
    out!("{}\nleader: {}", rows.trim_fmt(), leader.as_deref().unwrap_or("none"));
    for NodeStatus { name, ports, .. } in &status.nodes {
        for (port, at) in ports {
            out!("port {}:{port}: {at}", sanitize::line(name));
        }
    }
    for (port, at) in &status.leader_ports {
        out!("port leader:{port}: {at}");
    }
    for fault in &faults {
        out!("fault {}: {}", fault.id, fault.action);
    }
    Ok(ExitCode::Valid)
}

/// Returns the exit code of the command.
pub(super) fn exec(ExecArguments { node, command, live }: ExecArguments) -> Result<u8, ExitCode> {
    let directory = std::env::current_dir().ok().filter(|it| it.to_str().is_some());
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    // The `PATH` and `HOME` of an image mean nothing to a program of the host.
    let environment = variables.filter(|(name, _)| name == "TERM" || !is_in_image()).collect();
    let socket =
        live.send(&Request::Exec(Exec { node, words: command, directory, environment }))?;

    // The command gets its standard streams through the socket. The reply is its exit code.
    let (mut streams, theirs) = Streams::open(!live.json).map_err(run_failed)?;
    theirs.into_iter().try_for_each(|it| hand_over(&socket, &it)).map_err(run_failed)?;
    let reply = std::thread::spawn(move || read_reply(&socket));

    let mut captured = [Vec::new(), Vec::new()];
    let mut has_ended = false;
    let mut is_pipe_broken = false;
    while !has_ended {
        // Output is read last, so it is complete after an exit.
        has_ended = reply.is_finished();
        streams.relay(|stream, bytes| {
            if live.json {
                captured[stream as usize].extend(bytes)
            } else {
                is_pipe_broken |= stream.write(bytes).is_err()
            }
        });
        if is_pipe_broken {
            return Ok(BROKEN_PIPE);
        }
    }
    drop(streams);
    let code = reply.join().expect("reading does not panic").map_err(refused)?;
    if live.json {
        let [stdout, stderr] = captured.each_ref().map(|it| String::from_utf8_lossy(it));
        out!("{}", json!({ "exit_code": code, "stdout": stdout, "stderr": stderr }));
    }
    Ok(code)
}

pub(super) fn status_of(run: &Path) -> Result<Status, ExitCode> {
    receive(&LiveArguments { run: Some(run.into()), json: false }.send(&Request::Status)?)
}

/// Returns the run that a command without `--run` means. Among several clusters, the latest may be
/// that of another test.
pub(super) fn default_run() -> Result<PathBuf, ExitCode> {
    let latest = PathBuf::from("runs/latest");
    let live = live_clusters(&latest);
    if live.len() <= 1 {
        return Ok(latest);
    }
    let names = Vec::from_iter(live.iter().map(|run| run.display().to_string())).join(", ");
    Err(usage(format!("several clusters are up, so name one with --run, before any `--`: {names}")))
}

/// Ends a cluster, and waits until its harness has exited. One of `up` may have ended already.
pub(super) fn end_cluster(run: &Path) -> Result<(), ExitCode> {
    let mut stream = match send(&socket_of(run), &Request::Down) {
        Ok(stream) => stream,
        Err(error) if error.kind() != ErrorKind::PermissionDenied && is_detached(run) => {
            err!("faultline: the cluster of {} had already ended", run.display());
            name_live_clusters(run);
            return Ok(());
        }
        Err(error) => return Err(report_unreachable(run, &error)),
    };
    if let Err(Refusal::Invalid(why)) = read_reply::<()>(&stream) {
        return Err(usage(why));
    }
    // The socket closes when the harness exits. An error ends the wait as well.
    let _ = io::copy(&mut stream, &mut io::sink());
    Ok(())
}

impl LiveArguments {
    fn send(&self, request: &Request) -> Result<UnixStream, ExitCode> {
        let inherited = || std::env::var_os(SOCKET_VARIABLE).map(PathBuf::from);
        let socket = self.run.as_deref().map(socket_of).or_else(inherited);
        let socket = match socket {
            Some(socket) => socket,
            None => socket_of(&default_run()?),
        };
        let run = socket.ancestors().nth(2).unwrap_or(&socket);
        send(&socket, request).map_err(|error| report_unreachable(run, &error))
    }
}

fn send(socket: &Path, request: &Request) -> io::Result<UnixStream> {
    let mut stream = connect(socket)?;
    // If this fails, so does reading the reply.
    let _ = stream.write_all(json!(request).to_string().as_bytes());
    Ok(stream)
}

/// Prints why the cluster of a run cannot be reached, and returns the exit code.
fn report_unreachable(run: &Path, error: &io::Error) -> ExitCode {
    if error.kind() == ErrorKind::PermissionDenied {
        return usage(format!("only the user who started {} can control it", run.display()));
    }
    show_messages(run);
    name_live_clusters(run);
    usage(format!(
        "no cluster takes requests in {}: start one with `faultline up`, `with` or `run --hold`, or \
         name its directory with --run",
        run.display()
    ))
}

/// Names the clusters beside a run that are up, because the user may have meant one of them.
fn name_live_clusters(run: &Path) {
    for other in live_clusters(run).iter().filter(|other| is_detached(other)) {
        err!("faultline: another cluster is up: --run {}", sanitize::line(&other.display()));
    }
}

/// Returns the runs that take requests, in the directory that has this run.
fn live_clusters(run: &Path) -> BTreeSet<PathBuf> {
    let siblings = run.parent().and_then(|runs| runs.read_dir().ok()).into_iter().flatten();
    let runs = siblings.flatten().map(|entry| entry.path()).filter(|path| !path.is_symlink());
    runs.filter(|run| connect(&socket_of(run)).is_ok()).collect()
}

fn receive<T: DeserializeOwned>(socket: &UnixStream) -> Result<T, ExitCode> {
    read_reply(socket).map_err(refused)
}

fn read_reply<T: DeserializeOwned>(socket: &UnixStream) -> Result<T, Refusal> {
    let reply = Result::deserialize(&mut Deserializer::from_reader(BufReader::new(socket)));
    reply.unwrap_or_else(|_| Err(Refusal::Failed("the run ended without a reply".into())))
}

fn refused(refusal: Refusal) -> ExitCode {
    match refusal {
        Refusal::Invalid(why) => usage(why),
        Refusal::Failed(why) => run_failed(why),
    }
}

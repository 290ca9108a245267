//! Asks before the harness breaks what it did not start.

use std::collections::BTreeSet;
use std::io::{BufRead, IsTerminal};

use checker::verdict::ExitCode;
use faultline_base::console::err;
use faultline_base::sanitize;
use faultline_os::ledger::OpenRepair;
use faultline_spec::workload::{Fault, FaultRule, Workload};
use faultline_systems::system_file::file::SystemFile;

/// The one fault of an existing cluster that needs no hook.
const TRANSFER: &str = "transfer";

/// Fails unless the user wants the faults of these workloads on existing clusters. `trust`
/// says so without a question.
pub(super) fn ask_before_faults<'a>(
    workloads: impl IntoIterator<Item = &'a Workload>,
    trust: bool,
) -> Result<(), ExitCode> {
    let mut lines = BTreeSet::new();
    for workload in workloads {
        let Some(file) = SystemFile::of(&workload.system).filter(|file| file.is_existing_cluster())
        else {
            continue;
        };
        let faults = workload.faults.iter().flat_map(FaultRule::faults);
        let takes_requests = Fault::KINDS.iter().any(|kind| workload.prepares_for(kind));
        let mut hooks: Vec<&str> = if workload.drawn.is_empty() && !takes_requests {
            faults.map(Fault::hook_name).collect()
        } else {
            // Another seed may draw any of them, and a command may request any.
            file.hooks.keys().map(String::as_str).chain([TRANSFER]).collect()
        };
        if !workload.guarantees.is_empty() {
            // A guarantee calls these before its rules, and pauses followers after them.
            hooks.extend(file.maintenance_hooks().into_iter().chain(["pause"]));
        }
        lines.extend(hooks.into_iter().filter_map(|hook| line(file, hook)));
    }
    if lines.is_empty() {
        return Ok(());
    }
    err!("faultline: these commands inject faults into nodes that Faultline did not start:");
    lines.iter().for_each(|line| err!("  {}", sanitize::line(line)));
    if trust || confirm("Run them?") {
        Ok(())
    } else {
        let reason = "nothing was started: add --trust to allow faults on this cluster";
        Err(super::fail(ExitCode::Usage, &reason))
    }
}

/// Describes how a hook begins and ends a fault: `etcd: pause by `docker pause …`, ended by `…``.
fn line(file: &SystemFile, name: &str) -> Option<String> {
    if name == TRANSFER && !file.hooks.contains_key(name) {
        return file.transfer_limit().map(|_| format!("{}: {name}, a request", file.name));
    }
    let (begin, end) = match file.hooks.get(name)?.commands() {
        Some(commands) => commands.shown(),
        None => return Some(format!("{}: {name}, a request", file.name)),
    };
    let end = match end {
        Some(end) => format!("ended by `{end}`"),
        None if name == "restart" => "which restarts the node".into(),
        None => "and NOTHING ENDS IT: Faultline only waits until the node is ready again".into(),
    };
    Some(format!("{}: {name} by `{begin}`, {end}", file.name))
}

/// Runs the commands that end the faults of killed runs, if the user wants that. Returns whether
/// none is left.
pub(super) fn execute(repairs: &[OpenRepair], trust: bool) -> bool {
    if repairs.is_empty() {
        return true;
    }
    err!("faultline: killed runs may have left faults active; these commands heal them:");
    for OpenRepair { repair, .. } in repairs {
        let line = format!("{}: `{}`", repair.fault, repair.command);
        err!("  {}", sanitize::line(&line));
    }
    if !trust && !confirm("Run them?") {
        err!(
            "faultline: none was run: commands from a file need confirmation. If you trust them, \
             add --trust"
        );
        return false;
    }
    let mut all_ended = true;
    for repair in repairs {
        match repair.execute() {
            Ok(done) => err!("faultline: {}", sanitize::line(&done)),
            Err(why) => {
                all_ended = false;
                err!("faultline: {}", sanitize::line(&why));
            }
        }
    }
    all_ended
}

/// Asks a question, if a user is there to answer.
fn confirm(question: &str) -> bool {
    if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
        return false;
    }
    err!("{question} [y/N]");
    let mut response = String::new();
    // A failed read leaves the response empty, which means no.
    let _ = std::io::stdin().lock().read_line(&mut response);
    ["y", "yes"].contains(&response.trim().to_lowercase().as_str())
}

//! `faultline new FILE` and `faultline new --from-compose COMPOSE [FILE]`

use std::io::{ErrorKind, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::verdict::ExitCode;
use clap::Args;
use dialoguer::{Input, MultiSelect, Select};
use faultline_base::console::{counted, err, out};
use faultline_base::sanitize;
use faultline_compose::Purpose;
use faultline_results::reference::{Entry, Group};
use faultline_systems::load::{self, Draft};
use faultline_systems::system_file::file::SystemFile;

use super::check::duration;
use super::command::quoted;
use super::{Exit, diagnosed, run_failed, usage};

/// Arguments of a new workload. On a terminal, what is missing is asked for.
#[derive(Debug, Args)]
#[command(
    after_help = "Exit codes: 0 written, 2 the workload would be invalid or the Compose file is, \
        4 the file exists or cannot be written"
)]
pub(super) struct NewArguments {
    /// The file to write [default with --from-compose: system.yaml]
    #[arg(required_unless_present = "from_compose")]
    file: Option<PathBuf>,
    /// Write a system file for the services of this Compose file, instead of a workload
    /// (docs/compose.md); repeat it for override files
    #[arg(
        long,
        value_name = "COMPOSE",
        conflicts_with_all = ["system", "nodes", "kind", "rate", "duration", "faults"]
    )]
    from_compose: Vec<PathBuf>,
    /// The system under test (`faultline list systems`), or a system file, with its path relative
    /// to the new workload [default: raft]
    #[arg(long, value_name = "NAME")]
    system: Option<String>,
    /// The number of nodes [default: 5, unless the system file decides it]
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
    /// How long clients and faults run [default: 30s]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    duration: Option<Duration>,
    /// The faults (`faultline list faults`), separated by commas; none for a run without any
    /// [default: partition,kill,pause]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    faults: Option<Vec<String>>,
}

const DEFAULT_FAULTS: [&str; 3] = ["partition", "kill", "pause"];

pub(super) fn new(arguments: &NewArguments) -> Exit {
    let file = arguments.file.as_deref().unwrap_or_else(|| Path::new("system.yaml"));
    if !arguments.from_compose.is_empty() {
        return from_compose(&arguments.from_compose, file);
    }
    let text = draft(arguments, file).map_err(usage)?.text();
    let weakness = load::check_text(file, &text).map_err(diagnosed)?.weakness();
    write(file, &text)?;
    out!("{} written; next: faultline run {}", file.display(), quoted(file));
    if let Some(weakness) = weakness {
        err!("this workload would detect few bugs: {weakness}");
    }
    Ok(ExitCode::Valid)
}

fn from_compose(compose: &[PathBuf], file: &Path) -> Exit {
    // `--system` distinguishes a file from a built-in system by its ending.
    if !file.extension().is_some_and(|ending| ending == "yaml" || ending == "yml") {
        return Err(usage(format!("{}: a system file ends with .yaml", file.display())));
    }
    let directory = file.parent().unwrap_or(file);
    let mut converted = faultline_compose::convert(compose, file, Purpose::Edit).map_err(usage)?;
    let workload = directory.join("faults.yaml");
    if converted.workload.is_some() && workload.exists() {
        converted.workload = None;
        err!("{} was kept; the test templates need `kind: commands`", workload.display());
    }
    write(file, &converted.text)?;
    if let Some(text) = &converted.workload {
        // Write both files or neither.
        write(&workload, text).inspect_err(|_| drop(std::fs::remove_file(file)))?;
    }
    converted.warnings.iter().for_each(|warning| err!("{}", sanitize::line(warning)));

    let workload = quoted(&workload);
    let todos = converted.todos as u64;
    let name = quoted(Path::new(file.file_name().unwrap_or_default()));
    if converted.workload.is_some() {
        out!("found test templates; {workload} written, which runs them");
    }
    out!("{} written; next, resolve its {}, then:", file.display(), counted(todos, "TODO comment"));
    out!("  faultline validate {}", quoted(file));
    if converted.workload.is_none() {
        let clock = if cfg!(target_arch = "x86_64") { ",clock" } else { "" };
        out!("  faultline new {workload} --system {name} --faults partition,kill{clock}");
    }
    out!("  faultline run {workload}");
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

/// Fills in what the arguments leave open.
fn draft(arguments: &NewArguments, workload: &Path) -> Result<Draft, dialoguer::Error> {
    let is_interactive = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    let NewArguments { system, nodes, kind, rate, duration: length, faults, .. } = arguments;
    let name = |given: &Option<String>, question, group: Group, default: &str| match given {
        Some(name) => Ok(name.clone()),
        None if is_interactive => choose(question, group, default),
        None => Ok(default.to_string()),
    };
    let system = name(system, "System", Group::Systems, "raft")?;
    let file = Draft::system_file(&system, workload);
    let nodes = match nodes {
        None if file.as_ref().is_some_and(|it| it.has_fixed_roles() || !it.nodes.is_empty()) => {
            None
        }
        None => Some(ask(is_interactive, "Nodes", 5)?),
        Some(nodes) => Some(*nodes),
    };
    let kind = name(kind, "Kind of object", Group::Objects, default_kind(file.as_ref()))?;
    let rate = match rate {
        Some(rate) => rate.clone(),
        None => {
            let rate = ask(is_interactive, "Operations per second", 200)?;
            format!("{rate}/s")
        }
    };
    let duration = match length {
        Some(length) => *length,
        None => Duration::from_secs(ask(is_interactive, "Duration in seconds", 30)?.into()),
    };
    let faults = match faults {
        Some(faults) => faults.clone(),
        None if is_interactive => choose_faults()?,
        None => DEFAULT_FAULTS.map(String::from).into(),
    };
    let faults = faults.iter().filter(|name| *name != "none").map(|name| example(name)).collect();
    let mut draft =
        Draft { system, nodes, kind, rate, duration, faults, mix: None, has_commands: false };
    if let Some(file) = &file {
        draft.fit_to(file);
    }
    Ok(draft)
}

/// Returns `register`, unless the system has only commands, or clients for other built-in kinds.
fn default_kind(file: Option<&SystemFile>) -> &'static str {
    let kinds = file.into_iter().flat_map(|file| file.clients.keys());
    let names = kinds.filter(|kind| !kind.is_custom()).map(|kind| kind.name());
    let names = names.chain(file.filter(|file| file.has_commands()).map(|_| "commands"));
    // `false` sorts first, so this is `register` if it is offered, and else the first name.
    names.min_by_key(|name| *name != "register").unwrap_or("register")
}

fn ask(is_interactive: bool, question: &str, default: u32) -> Result<u32, dialoguer::Error> {
    if !is_interactive {
        return Ok(default);
    }
    Input::new().with_prompt(question).default(default).interact_text()
}

fn choose(question: &str, group: Group, default: &str) -> Result<String, dialoguer::Error> {
    let names: Vec<_> = group.entries().into_iter().map(|entry| entry.name).collect();
    let first = names.iter().position(|name| name == default).unwrap_or_default();
    let chosen = Select::new().with_prompt(question).items(&names).default(first).interact()?;
    Ok(names[chosen].clone())
}

fn choose_faults() -> Result<Vec<String>, dialoguer::Error> {
    let names: Vec<_> = Group::Faults.entries().into_iter().map(|entry| entry.name).collect();
    let usual = names.iter().map(|name| (name, DEFAULT_FAULTS.contains(&name.as_str())));
    let question = "Faults (space selects, enter confirms)";
    let chosen = MultiSelect::new().with_prompt(question).items_checked(usual).interact()?;
    Ok(chosen.into_iter().map(|index| names[index].clone()).collect())
}

/// Returns the example of a fault. A name that is none is reported like any in a workload.
fn example(name: &str) -> String {
    let known = Group::Faults.entries().into_iter().find(|entry| entry.name == name);
    let example = known.and_then(|Entry { example, .. }| example);
    let last = example.as_deref().and_then(|example| example.lines().last());
    match last {
        Some(line) => line.trim_start().trim_start_matches("- ").to_string(),
        None => format!("{name}: {{}}"),
    }
}

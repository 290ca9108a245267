//! `faultline new --client PROTOCOL -- COMMAND…`

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use faultline_base::console::{err, out};
use faultline_base::sanitize;
use faultline_spec::template::Template;
use faultline_spec::workload::ObjectKind;
use faultline_spec::yaml::suggest;
use faultline_systems::load::{self, ADAPTER_FILE, Password, Protocol, ServerDraft};
use faultline_systems::system_file::file::{SystemFile, lists_peers};

use super::super::command::quoted;
use super::super::{Exit, diagnosed, usage};
use super::workload::{Choices, write_workload};
use super::{NewArguments, write};

const SYSTEM_FILE: &str = "system.yaml";
const WORKLOAD_FILE: &str = "gate.yaml";
/// The number of nodes if the command lists peers.
const CLUSTER_SIZE: u32 = 3;

/// The files that were written. Unless they are kept, they are removed again, so that the user can
/// repeat a command that has failed.
#[derive(Default)]
struct Written(Vec<PathBuf>);

/// Writes a system file for a server, its adapter if it needs one, and a workload.
pub(super) fn from_command(arguments: &NewArguments, protocol: Protocol) -> Exit {
    let (workload, system) = file_names(arguments)?;
    let system_path = workload.with_file_name(&system);
    let mut command = words(&arguments.command)?;
    let passwords = load::take_passwords(&mut command[1..]);
    command.iter().try_for_each(|word| check_template(word))?;
    let port = arguments.port.or_else(|| protocol.default_port());
    let port = port.ok_or_else(|| usage("add --port with the port at which clients connect"))?;
    let has_peers = lists_peers(&command.join(" "));
    let nodes = arguments.nodes.unwrap_or(if has_peers { CLUSTER_SIZE } else { 1 });
    let draft = ServerDraft {
        command: &command,
        passwords: &passwords,
        protocol,
        port,
        kind: object_kind(arguments.kind.as_deref())?,
        nodes: arguments.nodes,
        is_cluster: nodes > 1,
        has_no_leader: arguments.no_leader,
        origin: &origin(&system_path),
    };

    let mut written = Written::default();
    written.write(&system_path, &draft.text())?;
    if let Some(adapter) = draft.adapter() {
        written.write(&system_path.with_file_name(ADAPTER_FILE), &adapter)?;
    }
    SystemFile::load(&system_path, None).map_err(diagnosed)?;
    let choices = Choices {
        system: Some(system),
        nodes: Some(nodes),
        // Many servers lack the scripts with which the client of Redis compares.
        avoids_cas: protocol != Protocol::Postgres,
        is_interactive: false,
        ..Choices::of(arguments)
    };
    write_workload(&workload, &choices)?;

    let files = written.keep().iter().map(|file| quoted(file)).collect::<Vec<_>>().join(", ");
    out!("{files} and {} written. Read the comments of each, then:", quoted(&workload));
    out!("  faultline doctor {}", quoted(&system_path));
    out!("  faultline run {} --seed 1", quoted(&workload));
    if arguments.nodes.is_none() && !has_peers {
        err!("the command lists no peers, so the gate tests one node; --nodes 3 tests a cluster");
    }
    if draft.lacks_leader_probe() {
        err!(
            "the gate cannot pass until {} says which node leads: fill in `leader`, or write \
             `leader: none`",
            quoted(&system_path)
        );
    }
    for (typed, written) in command[1..].iter().zip(draft.arguments()) {
        explain_argument(typed, &written);
    }
    for Password { variable, is_set, .. } in &passwords {
        let step = if *is_set { "" } else { "; export it with that value" };
        err!("a password of the command is not stored, but read from the secret {variable}{step}");
    }
    Ok(ExitCode::Valid)
}

/// Returns the path of the workload, and that of the system file from there.
fn file_names(arguments: &NewArguments) -> Result<(PathBuf, String), ExitCode> {
    let system = arguments.system.clone().unwrap_or_else(|| SYSTEM_FILE.into());
    if !load::is_file(&system) {
        return Err(usage(
            "with a command, --system names the file to write, as in my-server.yaml",
        ));
    }
    let workload = match &arguments.file {
        Some(file) if file.with_file_name(&system) == *file => file.with_file_name(WORKLOAD_FILE),
        Some(file) => file.clone(),
        None => WORKLOAD_FILE.into(),
    };
    Ok((workload, system))
}

/// Splits a command that was quoted as a whole.
fn words(command: &[String]) -> Result<Vec<String>, ExitCode> {
    let words = match command {
        [line] if !Path::new(line).exists() => shlex::split(line).unwrap_or_default(),
        words => words.to_vec(),
    };
    match words.first() {
        None => Err(usage("add the command line of the server after --")),
        Some(program) if program.contains('=') => Err(usage(
            "the command begins with a variable: put `env` before it, or set `environment` in the \
             system file",
        )),
        Some(_) => Ok(join_templates(words)),
    }
}

/// Joins the words into which a shell has split a template without quotes: `{{`, `node.data`, `}}`.
fn join_templates(words: Vec<String>) -> Vec<String> {
    let mut joined: Vec<String> = Vec::new();
    for word in words {
        match joined.last_mut() {
            Some(last) if last.rfind("{{") > last.rfind("}}") => *last += &format!(" {word}"),
            _ => joined.push(word),
        }
    }
    joined
}

fn object_kind(name: Option<&str>) -> Result<ObjectKind, ExitCode> {
    let name = name.unwrap_or("register");
    ObjectKind::named(name).ok_or_else(|| {
        let known = Vec::from_iter(ObjectKind::BUILT_IN.iter().map(|kind| kind.name()));
        usage(format!("with a command, --kind takes a built-in kind{}", suggest(name, &known)))
    })
}

/// Returns the path from the directory of a file to the current directory.
fn origin(file: &Path) -> PathBuf {
    let current = Path::new(".").canonicalize().unwrap_or_default();
    let directory = current.join(file.with_file_name("")).canonicalize().unwrap_or_default();
    match directory.strip_prefix(&current) {
        Ok(below) => below.iter().map(|_| "..").collect(),
        Err(_) => current,
    }
}

fn check_template(word: &str) -> Result<(), ExitCode> {
    Template::parse(word).map(drop).map_err(|why| {
        let advice = "for literal braces, put the text between {% raw %} and {% endraw %}";
        usage(format!("{}; {advice}", sanitize::line(&why)))
    })
}

/// Warns if an argument means something else for a node than in the user's shell.
fn explain_argument(typed: &str, written: &str) {
    let (_, path) = load::split_flag(typed);
    let name = sanitize::line(&path.display());
    if typed.is_empty() {
        err!(
            "an empty argument is left out. If the server needs it, start it through a shell: \
             -- sh -c 'exec server --save \"\"'"
        );
    } else if written != typed {
        err!(
            "`{}` became `{}`, so that no node changes your files. Data belongs in \"{{{{ node.data }}}}\", \
             where it starts empty and disk faults reach it",
            sanitize::line(&typed),
            sanitize::line(&written)
        );
    } else if path.is_relative() && path.is_dir() {
        err!(
            "`{name}` is a directory here, but each node runs in its own. If nodes read it, write \
             \"{{{{ node.here }}}}/{name}\""
        );
    }
}

impl Written {
    fn write(&mut self, file: &Path, text: &str) -> Result<(), ExitCode> {
        write(file, text)?;
        self.0.push(file.into());
        Ok(())
    }

    fn keep(mut self) -> Vec<PathBuf> {
        std::mem::take(&mut self.0)
    }
}

impl Drop for Written {
    fn drop(&mut self) {
        for file in &self.0 {
            let _ = std::fs::remove_file(file);
        }
    }
}

//! `faultline doctor SYSTEM`

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use faultline_base::console::{err, out};
use faultline_base::sanitize;
use faultline_run::cluster::StartError;
use faultline_run::{Checkup, Diagnosis};
use faultline_spec::workload::Workload;
use faultline_spec::yaml::{self, Diagnostics, FileKind, Setting};
use faultline_systems::load::{self, Draft};
use faultline_systems::system_file::doctor::{Kinds, Observation, Step, Surprise, keys_needed};
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::transcript::Part;
use serde_json::json;

use super::binaries::BinaryArguments;
use super::check::LimitArguments;
use super::command::quoted;
use super::doctor::DoctorArguments;
use super::links::{adapt_links, explain_shared_network};
use super::run::{Request, RunOptions, check_out, explain_start_failure, runtime};
use super::signals::interrupt_on_signals;
use super::{Exit, diagnosed, usage};

/// The name of the workload that only says which cluster to start.
const NAME: &str = "doctor";

/// Tries a system file, a built-in system, or the system of a workload.
pub(super) fn try_system(name: &str, arguments: &DoctorArguments) -> Exit {
    check_out(&arguments.out)?;
    let run_options = RunOptions::of_doctor(&arguments.out, &arguments.assumed);
    let kinds = if is_workload(name) { Kinds::OfWorkload } else { Kinds::All };
    let workload = cluster(name, kinds, arguments)?;
    let Some(file) = SystemFile::of(&workload.system) else { return Err(needs_system_file()) };

    let request = Request {
        programs: BinaryArguments::default().programs([&workload]).map_err(usage)?,
        workloads: vec![(name.into(), workload.clone())],
        plant: None,
        mutant: None,
        limits: LimitArguments::default().limits(),
        trust: false,
        campaign_hash: None,
        command: &|_, _, _| String::new(),
    };
    run_options.prepare(&request)?;
    let options = run_options.options(&request, name.as_ref(), String::new());
    let path = system_path(name, kinds, &workload);
    let checkup = Checkup { workload: &workload, kinds, options: &options, show: &show };
    match runtime()?.block_on(async { checkup.run(&interrupt_on_signals()).await }) {
        Ok(None) => {
            conclude(name, kinds, file);
            Ok(ExitCode::Valid)
        }
        Ok(Some(diagnosis)) => {
            explain(&diagnosis, &path, file);
            Ok(ExitCode::Undecided)
        }
        Err(error) => {
            explain_start_failure(&error);
            if let Some(start) = error.chain().find_map(|it| it.downcast_ref::<StartError>()) {
                let surprise = Surprise::new(&[start.suspect_key()], "the node did not start");
                show_place(&surprise, &path, file);
            }
            explain_shared_network(&workload, true);
            Err(ExitCode::RunFailed)
        }
    }
}

fn is_workload(name: &str) -> bool {
    let text = yaml::read(name.as_ref(), "file");
    text.is_ok_and(|text| FileKind::of(&text) == Some(FileKind::Workload))
}

/// Loads the workload that starts the cluster. It has no faults, and enough keys.
fn cluster(name: &str, kinds: Kinds, arguments: &DoctorArguments) -> Result<Workload, ExitCode> {
    let mut settings = arguments.settings.clone();
    let mut own = Vec::from_iter(arguments.nodes.map(|nodes| format!("system.nodes={nodes}")));
    if kinds == Kinds::OfWorkload {
        own.extend(["faults=none".into(), "expect={}".into(), "swarm=false".into()]);
    }
    settings.extend(own.iter().map(|it| Setting::parse(it).expect("it is well-formed")));

    let text = match kinds {
        Kinds::All => Some(workload_text(name)?),
        Kinds::OfWorkload => None,
    };
    let load = |settings: &[Setting]| match &text {
        Some(text) => load::from_text(NAME.as_ref(), text, settings),
        None => load::load_with(name.as_ref(), settings, None),
    };
    let mut workload = load(&settings).map_err(diagnosed)?;
    adapt_links(&mut workload, &settings, &arguments.assumed, load);
    workload.workload.keys = keys_needed(&workload, kinds);
    Ok(workload)
}

/// Returns a workload for a system, with its usual number of nodes.
fn workload_text(name: &str) -> Result<String, ExitCode> {
    let file = if load::is_file(name) {
        SystemFile::load(name.as_ref(), None).map_err(diagnosed)?
    } else {
        Draft::system_file(name, NAME.as_ref()).ok_or_else(needs_system_file)?
    };
    let system = json!(name);
    let work = match file.clients.iter().find(|(kind, _)| !kind.is_custom()) {
        Some((kind, client)) => {
            json!({ "kind": kind.name(), "keys": 1, "mix": client.possible_mix(*kind) })
        }
        None => json!({ "kind": "commands", "test": [], "prepare_for": [] }),
    };
    let clients = json!({ "count": 1, "rate": "1/s" });
    Ok(format!("system: {system}\nclients: {clients}\nworkload: {work}\nduration: 1m\n"))
}

fn needs_system_file() -> ExitCode {
    usage(
        "`doctor` tries a system file (NAME.yaml), a built-in system such as `etcd`, or a workload \
         that names one of these",
    )
}

/// Returns the name under which messages show the system file.
fn system_path(name: &str, kinds: Kinds, workload: &Workload) -> PathBuf {
    match (&workload.system.file, kinds) {
        (Some(file), Kinds::OfWorkload) => Path::new(name).with_file_name("").join(file),
        (Some(file), Kinds::All) => file.clone(),
        (None, _) => "the built-in system file".into(),
    }
}

fn show(observation: Observation) {
    match observation {
        Observation::Step(Step { title, transcript, result }) => {
            out!("{}", sanitize::line(&title));
            for (part, text) in &transcript.entries {
                let label = match part {
                    Part::Request => "request",
                    Part::Response => "response",
                    Part::Rule => "rule",
                };
                out!("  {label:9} {}", sanitize::line(text));
            }
            out!("  result    {}", sanitize::line(&result));
        }
        Observation::Note(text) => out!("  note      {}", sanitize::line(&text)),
    }
}

fn explain(Diagnosis { surprise, directory }: &Diagnosis, path: &Path, file: &SystemFile) {
    show_place(surprise, path, file);
    for advice in &surprise.advice {
        err!("{}", sanitize::message(advice.trim_end()));
    }
    err!("The logs are in {}", sanitize::line(&directory.file("logs").display()));
}

/// Says what happened, and quotes the line of the file.
fn show_place(surprise: &Surprise, path: &Path, file: &SystemFile) {
    err!("\n{}", Diagnostics::new(path, &file.text, vec![surprise.diagnostic(file)]));
}

/// Says that the file works, what of it was not tried, and what to do next.
fn conclude(name: &str, kinds: Kinds, file: &SystemFile) {
    let mut untried = Vec::new();
    for (key, is_present) in [
        ("`hooks`", !file.hooks.is_empty()),
        ("`members`", file.changes_members()),
        ("`commands`", file.has_commands()),
        ("a restart", file.is_existing_cluster()),
    ] {
        if is_present {
            untried.push(key.to_string());
        }
    }
    if kinds == Kinds::All {
        let custom = file.clients.keys().filter(|kind| kind.is_custom());
        untried.extend(custom.map(|kind| format!("`{}` (name its workload)", kind.name())));
    }

    let file_name = quoted(name.as_ref());
    out!("\n{file_name} works");
    if !untried.is_empty() {
        out!("not tried: {}", sanitize::line(&untried.join(", ")));
    }
    let workload = if kinds == Kinds::OfWorkload { &file_name } else { "WORKLOAD" };
    out!("next: faultline run {workload} --seed 1");
}

//! `faultline doctor SYSTEM`

mod loader;
mod trials;

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use faultline_base::console::{counted, err, out};
use faultline_base::sanitize;
use faultline_os::processes::Programs;
use faultline_run::cluster::StartError;
use faultline_run::{Checkup, Diagnosis, Held, Options};
use faultline_spec::workload::Workload;
use faultline_spec::yaml::{self, Diagnostics, FileKind};
use faultline_systems::system_file::doctor::{Kinds, Observation, Step, Surprise};
use faultline_systems::system_file::file::SystemFile;
use faultline_systems::transcript::Part;
use tokio_util::sync::CancellationToken;

use self::loader::{Loader, needs_system_file};
use self::trials::{Failure, Trials};
use super::Exit;
use super::check::LimitArguments;
use super::command::quoted;
use super::doctor::DoctorArguments;
use super::links::explain_shared_network;
use super::run::{Request, RunOptions, check_out, explain_start_failure, hold, runtime};
use super::signals::interrupt_on_signals;

/// Tries a system file, a built-in system, or the system of a workload.
pub(super) fn try_system(name: &str, arguments: &DoctorArguments) -> Exit {
    check_out(&arguments.out)?;
    let run_options = RunOptions::of_doctor(arguments);
    let kinds = if is_workload(name) { Kinds::OfWorkload } else { Kinds::All };
    let loader = Loader { name, kinds, arguments };
    let workload = loader.for_requests()?;
    let Some(file) = SystemFile::of(&workload.system) else { return Err(needs_system_file()) };

    let request = Request {
        programs: Programs::none(),
        workloads: vec![(name.into(), workload.clone())],
        plant: None,
        mutant: None,
        limits: LimitArguments::default().limits(),
        trust: false,
        campaign_hash: None,
        gates: None,
        command: &|_, _, _| String::new(),
    };
    run_options.prepare(&request)?;
    let options = run_options.options(&request, name.as_ref(), String::new());
    out!("starting {}", counted(workload.system.node_names().len(), "node"));
    let checkup = Checkup { workload: &workload, kinds, options: &options, show: &show };
    let examination =
        Examination { loader, checkup, file, path: system_path(name, kinds, &workload) };
    runtime()?.block_on(async { examination.run(&interrupt_on_signals()).await })
}

/// All that `doctor` does with a system.
struct Examination<'a> {
    loader: Loader<'a>,
    checkup: Checkup<'a>,
    file: &'a SystemFile,
    /// The name under which messages show the system file.
    path: PathBuf,
}

impl Examination<'_> {
    async fn run(&self, interrupt: &CancellationToken) -> Exit {
        let mut held = None;
        let result = self.try_requests(interrupt, &mut held).await;
        if let Some(held) = held {
            hold(held, interrupt).await;
            return result.map(|()| ExitCode::Valid);
        }
        result?;

        let options = Options { progress: false, ..self.checkup.options.clone() };
        let trials = Trials { loader: &self.loader, options: &options, interrupt };
        trials.try_clients().await?;
        let untried = match trials.try_operator(self.file).await {
            Ok(untried) => untried,
            Err(Failure::Exit(code)) => return Err(code),
            Err(Failure::Action(diagnosis)) => {
                explain(&diagnosis, &self.path, self.file);
                return Err(ExitCode::Undecided);
            }
        };
        conclude(self.loader.name, self.loader.kinds, self.file, untried);
        Ok(ExitCode::Valid)
    }

    /// Sends each request of the file once.
    async fn try_requests(
        &self,
        interrupt: &CancellationToken,
        held: &mut Option<Held>,
    ) -> Result<(), ExitCode> {
        match self.checkup.run(interrupt, held).await {
            Ok(None) => Ok(()),
            Ok(Some(diagnosis)) => {
                explain(&diagnosis, &self.path, self.file);
                Err(if diagnosis.is_set_up { ExitCode::Undecided } else { ExitCode::RunFailed })
            }
            Err(error) => {
                explain_start_failure(&error);
                if let Some(start) = error.chain().find_map(|it| it.downcast_ref::<StartError>()) {
                    let surprise = Surprise::new(&[start.suspect_key()], "the node did not start");
                    show_place(&surprise, &self.path, self.file);
                }
                explain_shared_network(self.checkup.workload, true);
                Err(ExitCode::RunFailed)
            }
        }
    }
}

fn is_workload(name: &str) -> bool {
    let text = yaml::read(name.as_ref(), "file");
    text.is_ok_and(|text| FileKind::of(&text) == Some(FileKind::Workload))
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

fn explain(Diagnosis { surprise, directory, .. }: &Diagnosis, path: &Path, file: &SystemFile) {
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
fn conclude(name: &str, kinds: Kinds, file: &SystemFile, mut untried: Vec<String>) {
    for (key, is_present) in
        [("`commands`", file.has_commands()), ("a restart", file.is_existing_cluster())]
    {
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

//! Reads a recorded run, to run it again or to make it smaller.

use std::io;
use std::path::{Component, Path, PathBuf};

use checker::analysis::{Judgement, Settings};
use checker::input::located;
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_text};
use faultline_base::output_file;
use faultline_base::run_directory::RunInfo;
use faultline_results::stored::read_verdict;
use faultline_search::campaign::{Acceptance, Known};
use faultline_spec::objects;
use faultline_spec::plan::Schedule;
use faultline_spec::workload::Workload;
use faultline_spec::yaml::Diagnostics;
use faultline_systems::load;
use faultline_systems::raft::PlantedBug;
use faultline_systems::system_file::file::{COPIES, SystemFile};
use faultline_systems::system_file::{Omissions, StoredCompanions, sealed};

use super::check::LimitArguments;

/// How far a run directory is trusted. It can come from anybody, and may name programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trust {
    /// A run with a system file is refused.
    Nothing,
    /// A system file, of which only the copy in the run directory is read. Nothing of it is
    /// started.
    Copies,
    /// A system file with programs that are started.
    Start,
}

/// A recorded run.
pub(super) struct StoredRun {
    /// The directory of the run, without links, because `latest` will change.
    pub(super) dir: PathBuf,
    trust: Trust,
    pub(super) info: RunInfo,
    pub(super) plant: Option<PlantedBug>,
    pub(super) workload: Workload,
    pub(super) schedule: Schedule,
    /// The text of `schedule.jsonl`.
    pub(super) schedule_text: String,
    pub(super) run_verdict: Judgement,
}

impl StoredRun {
    /// Reads a run directory, or in a gate that of its first failing guarantee.
    pub(super) fn read(run: &Path, trust: Trust, limits: &LimitArguments) -> Result<Self, String> {
        let run = &super::gate::run_within(run)?;
        let dir =
            std::fs::canonicalize(run).map_err(|error| format!("{}: {error}", run.display()))?;
        let wrong = |name: &str, error: &dyn std::fmt::Display| {
            format!("{}: {error}", dir.join(name).display())
        };
        let needed = "expected a Faultline run directory";
        let info = RunInfo::read(&dir).map_err(|error| format!("{error:#}; {needed}"))?;
        let plant = info.planted.as_deref().map(str::parse::<PlantedBug>).transpose();
        let plant = plant.map_err(|error| wrong("run.json", &error))?;
        let schedule_text = read_text(&dir.join("schedule.jsonl"), RECORDED_MIB_MAX)
            .map_err(|error| wrong("schedule.jsonl", &error) + "; " + needed)?;
        let mut schedule =
            Schedule::again(&schedule_text).map_err(|error| wrong("schedule.jsonl", &error))?;
        if trust == Trust::Start {
            sealed::restore(&dir);
        }
        let workload = workload(&dir, &info, &schedule, trust)?;
        schedule.upgrade(&workload, info.seed);
        if workload.is_detached() {
            return Err("a run of `faultline up` cannot be repeated: run your test again".into());
        }
        // A stored run may name a bug that its system could not have.
        let plant = plant.filter(|_| workload.system.is_reference());
        let run_verdict = run_verdict(&dir, limits)?;
        Ok(Self { dir, trust, info, plant, workload, schedule, schedule_text, run_verdict })
    }

    /// Returns the first violation that its gate does not accept, if that accepts any.
    pub(super) fn new_violation(&self) -> Option<String> {
        let guarantee = self.workload.chosen_guarantees().find(|it| !it.known.is_empty())?;
        match Known::of_lines(&guarantee.known).accept(&self.run_verdict)? {
            Acceptance::New(fingerprint) => Some(fingerprint),
            Acceptance::Doubtful(_) | Acceptance::Accepted => None,
        }
    }

    /// Returns the system file of the run, if it had one: where it was, or a copy in a new
    /// directory named `copies` if it has changed or is gone.
    pub(super) fn system_file(&self, copies: &Path) -> anyhow::Result<Option<PathBuf>> {
        let Some(system) = SystemFile::of(&self.workload.system) else { return Ok(None) };
        let directory = self.info.directory.as_deref();
        let original = directory.and_then(|directory| self.workload.system.file_in(directory));
        // The file that describes the objects goes with it.
        let is_alone = self.workload.workload.custom.is_none();
        let is_same = |file: &PathBuf| {
            is_alone && std::fs::read_to_string(file).is_ok_and(|text| text == system.text)
        };
        if let Some(file) = original.filter(is_same) {
            return Ok(Some(std::fs::canonicalize(file)?));
        }
        let copies = output_file::numbered(copies, "", output_file::create_directory)?;
        system.admit_users(&copies)?;
        Ok(Some(self.runnable_copy(system, &copies)?))
    }

    /// Writes the system file of the run and the files that it names into a directory. Returns
    /// those that it omits.
    pub(super) fn copy_system(
        &self,
        system: &SystemFile,
        directory: &Path,
    ) -> io::Result<Omissions> {
        std::fs::create_dir_all(directory)?;
        let omitted =
            system.copy_companions(&self.workload, &self.companions(system)?, directory)?;
        if let Some(object) = &self.workload.workload.custom {
            std::fs::write(directory.join(objects::COPY), &object.text)?;
        }
        // Last, because the directory may have a newer file of this name.
        std::fs::write(directory.join("system.yaml"), &system.text)?;
        Ok(omitted)
    }

    /// Returns the files that the run has stored with its system file.
    pub(super) fn companions(&self, system: &SystemFile) -> io::Result<StoredCompanions> {
        StoredCompanions::upgrade(system, &self.workload, &self.dir, self.trust == Trust::Start)
    }

    /// Copies the system into a directory, with links to the omitted files.
    fn runnable_copy(&self, system: &SystemFile, directory: &Path) -> io::Result<PathBuf> {
        let omitted = self.copy_system(system, directory)?;
        let companions = self.companions(system)?;
        let secrets = system.secrets(&self.workload.system);
        let names = omitted.keys().map(Path::new).chain(secrets.iter().filter_map(|it| it.file()));
        for name in names.filter(|name| is_below(name)) {
            let link = directory.join(name);
            if let Ok(original) = companions.omitted_file(name).canonicalize()
                && link.symlink_metadata().is_err()
            {
                std::fs::create_dir_all(link.parent().unwrap_or(directory))?;
                std::os::unix::fs::symlink(original, link)?;
            }
        }
        std::fs::canonicalize(directory.join("system.yaml"))
    }

    /// Returns the verdict with violations as this version describes them, to find them in new
    /// runs. Without a history, only the names of the violated checks are left.
    pub(super) fn comparable_verdict(&self, limits: &LimitArguments) -> Result<Judgement, String> {
        if located(&self.dir.join("history.jsonl")).exists() {
            return check_now(&self.dir, limits);
        }
        let mut run_verdict = self.run_verdict.clone();
        run_verdict.checks.iter_mut().for_each(|check| check.violations.clear());
        Ok(run_verdict)
    }
}

/// Whether a path is relative and has no `..`.
fn is_below(path: &Path) -> bool {
    path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

/// Reads the workload of a run, and makes sure that its name and the schedule go with it.
fn workload(
    dir: &Path,
    info: &RunInfo,
    schedule: &Schedule,
    trust: Trust,
) -> Result<Workload, String> {
    let wrong = |name: &str, problem: &str| format!("{}: {problem}", dir.join(name).display());
    let first_problem =
        |problems: Diagnostics| problems.to_string().lines().next().unwrap_or_default().to_string();
    let refusal = "the run names its own executables, which are not started automatically; if you \
        trust it, add --trust";
    if info.directory.is_some() && trust == Trust::Nothing {
        return Err(wrong("run.json", refusal));
    }

    let copies = dir.join(COPIES);
    let directory = match trust {
        Trust::Copies => &copies,
        Trust::Nothing | Trust::Start => info.directory.as_deref().unwrap_or(dir),
    };
    let file = dir.join("workload.yaml");
    // The system file may have changed since.
    let copy = dir.join("system.yaml");
    let system = match trust {
        Trust::Nothing => None,
        Trust::Copies => Some(copy),
        Trust::Start => Some(copy).filter(|copy| copy.exists()),
    };
    let loaded = load::load_recorded(&file, directory, system.as_deref(), info);
    let mut workload = loaded.map_err(first_problem)?;
    // A run that hides the directory of its workload names programs all the same.
    if !workload.system.is_reference() && trust == Trust::Nothing {
        return Err(wrong("workload.yaml", refusal));
    }

    workload.name.clone_from(&info.workload);
    if let Some(problem) = load::problem_with_name(&workload) {
        return Err(wrong("run.json", &problem));
    }
    let mut planned = schedule.faults();
    match planned.find_map(|planned| load::problem_with(&workload, &planned.fault)) {
        Some(problem) => Err(wrong("schedule.jsonl", &problem)),
        None => Ok(workload),
    }
}

/// Returns the verdict of a run, or checks it now if it was killed before it was checked.
pub(super) fn run_verdict(dir: &Path, limits: &LimitArguments) -> Result<Judgement, String> {
    match read_verdict(dir).map_err(|error| format!("{error:#}"))? {
        Some(run_verdict) => Ok(run_verdict),
        None => check_now(dir, limits),
    }
}

/// Checks a run directory with this version.
fn check_now(dir: &Path, limits: &LimitArguments) -> Result<Judgement, String> {
    let mut options = Settings::default();
    options.limits = limits.limits();
    objects::analyze(dir, &options).map(|it| it.judgement).map_err(|error| error.to_string())
}

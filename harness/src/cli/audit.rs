//! `faultline audit LIST`

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Mutex;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{err, out};
use faultline_base::{output_file, sanitize};
use faultline_os::processes::{OURSELVES, fingerprint};
use faultline_results::reference::Group;
use faultline_search::audit::{
    AuditList, Journal, Outcome, Series, Subject, markdown, perform, summary,
};
use faultline_search::campaign::{Place, Trial, seeds};
use faultline_search::detection::{Conditions, Detection, Kind, Tally};
use faultline_spec::yaml::{self, Setting, suggest};
use sha2::{Digest, Sha256};

use super::run::interrupt_on_signals;

/// The number of clean trials whose worth is shown.
const WORTH_TRIALS: u64 = 100;

/// Arguments of an audit.
#[derive(Debug, Args)]
#[command(
    after_help = "Exit codes: 0 every recipe detected its bug, every harness mutant was detected, \
        and there was no false positive; 1 one of these failed; 2 bad usage; 3 interrupted, or a \
        run of the correct binary was unknown; 4 the audit itself failed"
)]
pub(super) struct AuditArguments {
    /// The list of bugs, such as workloads/audit.yaml (docs/detection.md). If omitted, show the
    /// recorded audit of this version
    #[arg(value_name = "LIST")]
    list: Option<PathBuf>,
    /// Audit only these bugs, and no harness mutants
    #[arg(long, value_name = "BUG,…", value_delimiter = ',')]
    bugs: Vec<String>,
    /// Run only this kind of workload
    #[arg(long, value_enum)]
    kind: Option<Kind>,
    /// Swarm (random) workloads to use instead of those in the list; repeatable
    #[arg(long, value_name = "FILE")]
    generic: Vec<PathBuf>,
    /// Range of seeds for each workload, inclusive
    #[arg(long, value_name = "FIRST..LAST", value_parser = seeds, default_value = "1..5")]
    seeds: RangeInclusive<u64>,
    /// Move to the next bug as soon as one is detected. The correct binary runs with one seed only
    #[arg(long)]
    until_found: bool,
    /// Number of parallel runs
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: u16,
    /// Output directory. Repeating the same audit resumes it
    #[arg(long, value_name = "DIR", default_value = "audit")]
    out: PathBuf,
}

pub(super) fn audit(arguments: &AuditArguments) -> ExitCode {
    let Some(path) = &arguments.list else {
        show(&Detection::shipped());
        return ExitCode::Valid;
    };
    let request = AuditList::read(path, &Group::Checks.names()).map_err(|error| {
        err!("{error}");
        ExitCode::Usage
    });
    let request = request.and_then(|mut list| {
        let generic = arguments.generic(&list)?;
        let inputs = inputs(&list, &generic)?;
        arguments.restrict(&mut list)?;
        arguments.ask_doctor(&list, &generic)?;
        Ok((list.series(arguments.kind, &generic, &arguments.seeds), generic, inputs))
    });
    let (series, generic, inputs) = match request {
        Ok(request) => request,
        Err(code) => return code,
    };
    let journal = std::fs::create_dir_all(&arguments.out)
        .and_then(|()| Journal::open(&arguments.out.join("trials.jsonl"), &inputs));
    let journal = match journal {
        Ok(journal) => Mutex::new(journal),
        Err(error) => return super::fail(ExitCode::Usage, &error),
    };
    // Signals are handled beside the trials.
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = match runtime {
        Ok(runtime) => runtime,
        Err(error) => return super::fail(ExitCode::RunFailed, &error),
    };
    let stop = runtime.block_on(async { interrupt_on_signals() });
    let place = Place { out: arguments.out.clone(), jobs: arguments.jobs.into() };
    let ended = |series: &Series, trial: &Trial, outcome: &Outcome| {
        out!("{}", line(series, trial, outcome));
    };
    let result = perform(&series, &journal, arguments.until_found, &place, &stop, ended);
    let journal = journal.into_inner().expect("no thread panicked");
    let detection = arguments.detection(&series, &journal, &generic);
    show(&detection);
    let path = arguments.out.join("audit.json");
    let saved = result.and_then(|()| {
        output_file::write(&path, |file| Ok(serde_json::to_writer_pretty(file, &detection)?))
    });
    match saved {
        Err(error) => super::fail(ExitCode::RunFailed, &error),
        Ok(()) if stop.is_cancelled() => exit_code(&detection).merge(ExitCode::Undecided),
        Ok(()) => exit_code(&detection),
    }
}

impl AuditArguments {
    /// Reduces a list to the bugs of the command line.
    fn restrict(&self, list: &mut AuditList) -> Result<(), ExitCode> {
        let known: Vec<_> = list.bugs.keys().map(String::as_str).collect();
        if let Some(bug) = self.bugs.iter().find(|bug| !known.contains(&bug.as_str())) {
            let reason = format!("--bugs: `{bug}` is not in the list{}", suggest(bug, &known));
            return Err(super::fail(ExitCode::Usage, &reason));
        }
        if !self.bugs.is_empty() {
            list.bugs.retain(|name, _| self.bugs.contains(name));
            list.harness.clear();
        }
        Ok(())
    }

    /// Fails if this machine cannot run the workloads.
    fn ask_doctor(&self, list: &AuditList, generic: &[PathBuf]) -> Result<(), ExitCode> {
        let recipes = list.recipes().filter(|_| self.kind.is_none_or(|kind| kind == Kind::Recipe));
        let generic = generic.iter().filter(|_| self.kind.is_none_or(|kind| kind == Kind::Generic));
        let files: Vec<_> = recipes.chain(generic).cloned().collect();
        if files.is_empty() {
            return Ok(());
        }
        let workloads = super::run::load(&files, &[], Some(*self.seeds.start()))?;
        let files = workloads.iter().map(|(file, workload)| (file.as_path(), workload));
        super::doctor::refuse(files, &self.out, &Default::default())?;
        super::trust::ask_before_faults(workloads.iter().map(|(_, workload)| workload), false)
    }

    /// Returns the general workloads.
    fn generic(&self, list: &AuditList) -> Result<Vec<PathBuf>, ExitCode> {
        let files = if self.generic.is_empty() { &list.generic } else { &self.generic };
        let workloads = super::run::load(files, &[], None)?;
        Ok(workloads.into_iter().map(|(file, _)| file).collect())
    }

    fn detection(&self, series: &[Series], journal: &Journal, generic: &[PathBuf]) -> Detection {
        let arguments: Vec<_> = std::env::args().skip(1).collect();
        let mut detection = Detection {
            conditions: Conditions {
                faultline: env!("CARGO_PKG_VERSION").into(),
                command: format!("faultline {}", arguments.join(" ")),
                date: humantime::format_rfc3339_seconds(std::time::SystemTime::now()).to_string(),
                cpus: std::thread::available_parallelism().map_or(0, std::num::NonZero::get),
                generic: generic.iter().map(|file| file.display().to_string()).collect(),
            },
            ..Detection::default()
        };
        for series in series {
            let tally = series.tally(journal);
            match &series.subject {
                Subject::Correct => *detection.sound.of_mut(series.kind) = tally,
                Subject::Bug(bug) => {
                    *detection.bugs.entry(bug.clone()).or_default().of_mut(series.kind) = tally;
                }
                Subject::Mutant(mutant) => drop(detection.harness.insert(mutant.name(), tally)),
            }
        }
        detection
    }
}

fn show(detection: &Detection) {
    out!("\n{}\n{}", markdown(detection), summary(detection));
    if detection.all(Kind::Generic).found > 0 {
        out!("{}", detection.worth(Kind::Generic, WORTH_TRIALS));
    }
}

/// Checks all recipes, and returns a hash of all programs and workloads. Trials of other ones must
/// not be counted.
fn inputs(list: &AuditList, generic: &[PathBuf]) -> Result<String, ExitCode> {
    let mut hash = Sha256::new();
    for bug in list.bugs.values() {
        let settings =
            bug.set.iter().map(|text| Setting::parse(text)).collect::<Result<Vec<_>, _>>();
        let settings = settings.map_err(|error| super::fail(ExitCode::Usage, &error))?;
        super::run::load(bug.recipe.as_slice(), &settings, None)?;
    }
    for workload in list.recipes().chain(generic) {
        let text = yaml::read(workload, "workload").map_err(|error| {
            err!("{error}");
            ExitCode::Usage
        })?;
        hash.update(text);
    }
    let programs = list.bugs.values().filter_map(|bug| bug.program.as_ref());
    for program in programs.chain(&list.program).chain([&PathBuf::from(OURSELVES)]) {
        let program = fingerprint(program);
        hash.update(program.map_err(|error| super::fail(ExitCode::Usage, &error))?);
    }
    Ok(hash.finalize().iter().take(8).map(|byte| format!("{byte:02x}")).collect())
}

/// Returns the result of a trial in one line.
fn line(series: &Series, trial: &Trial, outcome: &Outcome) -> String {
    let subject = match &series.subject {
        Subject::Correct => "correct binary".into(),
        Subject::Bug(bug) => bug.clone(),
        Subject::Mutant(mutant) => format!("harness with {}", mutant.name()),
    };
    let word = match (series.found(outcome), &series.subject) {
        (true, Subject::Correct) => "FALSE POSITIVE",
        (true, _) => "found",
        (false, _) if !outcome.decided => "unknown",
        (false, Subject::Correct) => "clean",
        (false, _) => "missed",
    };
    let checks: Vec<_> = outcome.violated.iter().map(String::as_str).collect();
    let why = trial.error.clone().unwrap_or_else(|| checks.join(", "));
    let (name, seed) = (trial.plan.name(), trial.plan.seed);
    let line =
        format!("{word:<14}  {subject}: {name}, seed {seed}, {:.0} s  {why}", outcome.seconds);
    sanitize::line(&line.trim_end())
}

fn exit_code(detection: &Detection) -> ExitCode {
    let missed = |tally: &Tally| tally.trials > 0 && tally.found == 0;
    let sound = Kind::ALL.map(|kind| detection.sound.of(kind));
    let recipes = detection.bugs.values().map(|sets| &sets.recipe);
    if recipes.chain(detection.harness.values()).any(missed)
        || sound.iter().any(|tally| tally.found > 0)
    {
        return ExitCode::Violation;
    }
    match sound.iter().any(|tally| tally.undecided > 0) {
        true => ExitCode::Undecided,
        false => ExitCode::Valid,
    }
}

#[cfg(test)]
mod tests {
    use faultline_search::detection::ByKind;

    use super::*;

    #[test]
    fn a_recipe_that_misses_its_bug_fails_the_audit() {
        let tally = |found, undecided| Tally { trials: 5, found, undecided, first: None };
        let check = |recipe, generic, sound, expected| {
            let sets = ByKind { recipe, generic, ..ByKind::default() };
            let bugs = [("a".to_string(), sets)].into();
            let sound = ByKind { recipe: sound, ..ByKind::default() };
            let detection = Detection { bugs, sound, ..Detection::default() };
            assert_eq!(exit_code(&detection), expected, "{detection:?}");
        };
        let (found, missed, undecided) = (tally(1, 0), tally(0, 0), tally(0, 1));
        check(found.clone(), missed.clone(), missed.clone(), ExitCode::Valid);
        check(missed.clone(), found.clone(), missed.clone(), ExitCode::Violation);
        check(undecided.clone(), found.clone(), missed.clone(), ExitCode::Violation);
        check(found.clone(), missed.clone(), undecided, ExitCode::Undecided);
        check(found.clone(), missed, found, ExitCode::Violation);
    }
}

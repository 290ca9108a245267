//! `faultline audit LIST`

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use faultline_base::run_directory::write_json;
use faultline_results::reference::Group;
use faultline_search::audit::{Audit, AuditList, Series, markdown, summary};
use faultline_search::campaign::seeds;
use faultline_search::detection::{Conditions, Detection, Kind};
use faultline_search::runner::Runner;
use faultline_spec::yaml::{self, Setting};
use faultline_systems::load::load_with;
use serde::Serialize;

use super::signals::interrupt_in_background;
use super::{Exit, diagnosed, run_failed, usage};

/// The number of clean runs whose worth is shown.
const WORTH_RUNS: u64 = 100;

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
    #[arg(long, value_name = "BUG,…", value_delimiter = ',', requires = "list")]
    bugs: Vec<String>,
    /// Run only this kind of workload
    #[arg(long, value_enum, requires = "list")]
    kind: Option<Kind>,
    /// Generic workloads to use instead of those in the list; repeatable
    #[arg(long, value_name = "FILE", requires = "list")]
    generic: Vec<PathBuf>,
    /// Range of seeds for each workload, inclusive
    #[arg(long, value_name = "FIRST..LAST", value_parser = seeds, default_value = "1..5", requires = "list")]
    seeds: RangeInclusive<u64>,
    /// Move to the next bug as soon as one is detected. The correct binary runs with one seed only
    #[arg(long, requires = "list")]
    until_found: bool,
    /// Number of parallel runs
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=1024), requires = "list")]
    jobs: u16,
    /// Output directory. Repeating the same audit resumes it
    #[arg(long, value_name = "DIR", default_value = "audit", requires = "list")]
    out: PathBuf,
}

/// The contents of `audit.json`.
#[derive(Serialize)]
struct Stored<'a> {
    /// The counts alone do not show whether the audit was interrupted.
    exit_code: i32,
    #[serde(flatten)]
    detection: &'a Detection,
}

pub(super) fn audit(arguments: &AuditArguments) -> Exit {
    let Some(path) = &arguments.list else {
        show(&Detection::shipped(), true);
        return Ok(ExitCode::Valid);
    };
    arguments.audit(path)
}

impl AuditArguments {
    fn audit(&self, path: &Path) -> Exit {
        if self.kind == Some(Kind::Recipe) && !self.generic.is_empty() {
            return Err(usage("--generic has no effect with `--kind recipe`: leave one out"));
        }
        let mut list = AuditList::read(path, &Group::Checks.names()).map_err(diagnosed)?;
        let generic = self.generic(&list)?;
        let inputs = inputs(&list, &generic)?;
        list.restrict(&self.bugs).map_err(usage)?;
        let series = list.series(self.kind, &generic, &self.seeds);
        self.check_variants(&series)?;
        self.ask_doctor(&list, &generic)?;
        let mut audit = Audit::open(&self.out, &inputs).map_err(usage)?;
        // Replace any older verdict now, so that it does not remain if the audit is killed.
        store(&self.out, &audit.detection(&series, Conditions::now(&generic)), false)?;
        let stop = interrupt_in_background().map_err(run_failed)?;
        let runner = Runner::new(Some(self.jobs.into()), stop.clone());

        // Show the results so far even if the audit failed.
        let result = audit.run(&series, self.until_found, &runner, &|line| out!("{line}"));
        let detection = audit.detection(&series, Conditions::now(&generic));
        show(&detection, list.is_of_reference_node());
        result.map_err(run_failed)?;
        store(&self.out, &detection, !stop.is_cancelled())
    }

    /// Fails unless each program and planted bug takes effect on the workloads that it runs with.
    fn check_variants(&self, series: &[Series]) -> Result<(), ExitCode> {
        let seed = *self.seeds.start();
        for plan in series.iter().flat_map(|it| &it.plans).filter(|plan| plan.seed == seed) {
            let settings: Result<Vec<_>, _> =
                plan.variant.settings.iter().map(|it| Setting::parse(it)).collect();
            let workload = load_with(&plan.workload, &settings.map_err(usage)?, Some(seed));
            plan.variant.check(&workload.map_err(diagnosed)?).map_err(usage)?;
        }
        Ok(())
    }

    /// Fails if this machine cannot run the workloads. Asks for confirmation if they inject faults
    /// into an existing cluster.
    fn ask_doctor(&self, list: &AuditList, generic: &[PathBuf]) -> Result<(), ExitCode> {
        let is_selected = |kind: Kind| self.kind.is_none_or(|only| only == kind);
        let mut files: Vec<PathBuf> = Vec::new();
        if is_selected(Kind::Recipe) {
            files.extend(list.recipes().cloned());
        }
        if is_selected(Kind::Generic) {
            files.extend_from_slice(generic);
        }
        if files.is_empty() {
            return Ok(());
        }

        let workloads = super::run::load(&files, &[], Some(*self.seeds.start()))?;
        let files = workloads.iter().map(|(file, workload)| (file.as_path(), workload));
        super::doctor::refuse(files, &self.out, &Default::default())?;
        super::trust::ask_before_faults(workloads.iter().map(|(_, workload)| workload), false)
    }

    /// Returns the files of the generic workloads: those of `--generic`, or else those of the list.
    fn generic(&self, list: &AuditList) -> Result<Vec<PathBuf>, ExitCode> {
        let files = if self.generic.is_empty() { &list.generic } else { &self.generic };
        let workloads = super::run::load(files, &[], None)?;
        Ok(workloads.into_iter().map(|(file, _)| file).collect())
    }
}

/// Writes `audit.json`, and returns the exit code that it has stored.
fn store(directory: &Path, detection: &Detection, is_complete: bool) -> Exit {
    let at_best = if is_complete { ExitCode::Valid } else { ExitCode::Undecided };
    let code = detection.exit_code().merge(at_best);
    let stored = Stored { exit_code: code as i32, detection };
    write_json(&directory.join("audit.json"), &stored).map_err(run_failed)?;
    Ok(code)
}

fn show(detection: &Detection, is_of_reference_node: bool) {
    out!("\n{}\n{}", markdown(detection), summary(detection));
    if is_of_reference_node && detection.all(Kind::Generic).found > 0 {
        out!("{}", detection.worth(Kind::Generic, WORTH_RUNS));
    }
}

/// Validates all recipes, and returns the hash of all binaries and workloads.
fn inputs(list: &AuditList, generic: &[PathBuf]) -> Result<String, ExitCode> {
    for bug in list.bugs.values() {
        let settings: Result<Vec<_>, _> = bug.set.iter().map(|text| Setting::parse(text)).collect();
        super::run::load(bug.recipe.as_slice(), &settings.map_err(usage)?, None)?;
    }
    let texts = list.recipes().chain(generic).map(|workload| yaml::read(workload, "workload"));
    list.hash(texts.collect::<Result<_, _>>().map_err(diagnosed)?).map_err(usage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incomplete_audit_is_stored_as_unknown() {
        let place = tempfile::tempdir().unwrap();
        let detection = Detection::default();
        assert_eq!(store(place.path(), &detection, true), Ok(ExitCode::Valid));
        assert_eq!(store(place.path(), &detection, false), Ok(ExitCode::Undecided));
        let text = std::fs::read_to_string(place.path().join("audit.json")).unwrap();
        assert!(text.contains("\"exit_code\": 3"), "{text}");
        assert_eq!(serde_json::from_str::<Detection>(&text).unwrap(), detection);
    }
}

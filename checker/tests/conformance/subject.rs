//! What a model brings to the suite, and how its histories are checked.

use std::path::{Path, PathBuf};

use checker::analysis::{Analysis, Settings, analyze};
use checker::{CheckReport, Model};
use serde_json::Value;
use tempfile::TempDir;

use crate::case::{Case, Op};
use crate::mutation;
use crate::random::Random;

/// A model with some options, its reference server and its oracle.
pub(crate) trait Subject {
    /// The name in results: the model, and what is special.
    fn name(&self) -> String;

    fn model(&self) -> Model;

    /// Runs the reference server: returns a history that a correct implementation may produce.
    fn generate(&self, random: &mut Random) -> Case;

    /// The oracle: whether any correct server could have produced the history. Returns nothing for
    /// a mutant that is not a history of this model at all, such as one with a malformed value.
    fn is_valid(&self, case: &Case) -> Option<bool>;

    /// Changes one field or event.
    fn mutate(&self, case: &mut Case, random: &mut Random) {
        mutation::mutate(case, random);
    }

    /// Sets what the options of a case do not say, such as the consistency.
    fn configure(&self, _settings: &mut Settings) {}

    /// Whether an excerpt of the operations that a violation lists needs this one too, such as the
    /// write of a value that they read.
    fn is_context(&self, _op: &Op, _listed: &[&Op]) -> bool {
        false
    }

    /// Returns what the server responded to an *ok* operation, for formats with one line for each.
    fn output(&self, op: &Op) -> Value {
        let has_steps = op.argument[0].is_array();
        if op.response == op.argument && !has_steps { Value::Null } else { op.response.clone() }
    }
}

/// The number of histories for each subject, unless `FAULTLINE_CASES` has another.
pub(crate) fn cases(default: u64) -> u64 {
    std::env::var("FAULTLINE_CASES").map_or(default, |count| count.parse().unwrap())
}

/// A history of the reference server, and one with one change.
pub(crate) struct Sample {
    pub(crate) seed: u64,
    pub(crate) reference: Case,
    /// The mutant, and whether the oracle finds it valid.
    pub(crate) mutant: Option<(Case, bool)>,
}

/// Generates samples from the seeds below `count`. Few mutants are invalid, so several are tried.
pub(crate) fn samples(subject: &dyn Subject, count: u64) -> impl Iterator<Item = Sample> {
    (0..count).map(move |seed| {
        let mut random = Random::new(seed);
        let reference = subject.generate(&mut random);
        assert!(reference.is_well_formed(), "{}", describe(subject, seed, &reference));
        let mut mutant = None;
        for _ in 0..if seed % 2 == 0 { 8 } else { 2 } {
            let mut case = reference.clone();
            subject.mutate(&mut case, &mut random);
            if case != reference && !case.ops.is_empty() && case.is_well_formed() {
                case.ops.sort_by_key(|op| op.start);
                mutant = subject.is_valid(&case).map(|is_valid| (case, is_valid)).or(mutant);
            }
            if matches!(mutant, Some((_, false))) {
                break;
            }
        }
        Sample { seed, reference, mutant }
    })
}

/// Returns the settings with which a case is checked.
pub(crate) fn settings(subject: &dyn Subject, case: &Case) -> Settings {
    let mut settings = Settings::default();
    settings.model = Some(subject.model());
    settings.options = case.options.to_string().parse().unwrap();
    subject.configure(&mut settings);
    settings
}

/// Shows a case so that `faultline check` can repeat it.
pub(crate) fn describe(subject: &dyn Subject, seed: u64, case: &Case) -> String {
    let name = subject.name();
    let model = subject.model();
    let options = &case.options;
    format!("{name}, seed {seed}: --model {model} --options '{options}'\n{}", json_lines(case))
}

/// Writes a case in Faultline's own format.
pub(crate) fn json_lines(case: &Case) -> String {
    case.events().into_iter().map(|event| format!("{}\n", Value::from(event))).collect()
}

/// A file through which histories are checked.
pub(crate) struct File {
    path: PathBuf,
    _directory: TempDir,
}

impl File {
    pub(crate) fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        Self { path: directory.path().join("history"), _directory: directory }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Checks a history. The error says why it was rejected.
    pub(crate) fn analyze(&self, text: &str, settings: &Settings) -> Result<Analysis, String> {
        // ext4 writes a file to the disk at once if it replaces the content of another.
        _ = std::fs::remove_file(&self.path);
        std::fs::write(&self.path, text).unwrap();
        let analysis = analyze(&self.path, settings).map_err(|error| error.to_string())?;
        let checks = &analysis.judgement.checks;
        assert!(
            checks.iter().all(|check| !check.detail.contains("panicked")),
            "{checks:?}\n{text}"
        );
        Ok(analysis)
    }

    /// Checks a history, and returns the report of its model.
    pub(crate) fn check_text(
        &self,
        text: &str,
        settings: &Settings,
    ) -> Result<CheckReport, String> {
        Ok(self.analyze(text, settings)?.judgement.checks.swap_remove(0))
    }

    /// Checks a case in Faultline's own format, and returns the report of its model.
    pub(crate) fn check(&self, subject: &dyn Subject, case: &Case) -> Result<CheckReport, String> {
        self.check_text(&json_lines(case), &settings(subject, case))
    }
}

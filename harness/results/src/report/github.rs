//! What GitHub Actions shows without configuration: an annotation at the workload of each run that
//! did not pass or has a warning, and a summary below the job.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use checker::history_checks::bounded_staleness;
use checker::mutation;
use checker::run_checks::{
    availability, faults_effective, guarantees, operations, progress, recovery,
};
use checker::verdict::ExitCode;
use faultline_base::console::write_workflow_command;
use faultline_base::output_file::LineFile;
use faultline_base::sanitize::{line, workflow_message, workflow_property};
use faultline_spec::yaml;

use super::invocation::Invocation;
use super::run_record::{Outcome, RunRecord};
use super::{decisive, markdown};

/// The most annotations of one level that GitHub shows of a step.
const ANNOTATIONS_MAX: usize = 10;

/// GitHub shows no summary at all of a step that writes more, in bytes.
const SUMMARY_BYTES_MAX: usize = 1024 * 1024;

/// The job of GitHub Actions in which this program runs.
#[derive(Clone, Debug)]
pub struct GitHub {
    /// The checkout, where the paths of annotations begin.
    workspace: PathBuf,
    /// The file that takes the summary.
    summary: Option<PathBuf>,
}

impl GitHub {
    /// Returns the job, if this program runs in one.
    pub fn detect() -> Option<Self> {
        std::env::var_os("GITHUB_ACTIONS").filter(|value| value == "true")?;
        let path = |name: &str| std::env::var_os(name).map(PathBuf::from);
        let workspace = path("GITHUB_WORKSPACE").unwrap_or_default();
        Some(Self { workspace, summary: path("GITHUB_STEP_SUMMARY") })
    }

    /// Shows the runs of a command.
    pub fn show(&self, invocation: &Invocation) -> io::Result<()> {
        let annotations = invocation.runs.iter().filter_map(|run| self.annotation(run));
        annotations.take(ANNOTATIONS_MAX).for_each(|command| write_workflow_command(&command));

        let warnings = invocation
            .runs
            .iter()
            .flat_map(|run| run.notes().map(move |note| self.command("warning", run, &note)));
        warnings.take(ANNOTATIONS_MAX).for_each(|command| write_workflow_command(&command));

        let Some(summary) = &self.summary else { return Ok(()) };
        let mut summary = LineFile::append(summary)?;
        let written = usize::try_from(summary.file().metadata()?.len()).unwrap_or(usize::MAX);
        // Half of the room is left to the next command of the step.
        let room = SUMMARY_BYTES_MAX.saturating_sub(written) / 2;
        let text = markdown::job_summary(&invocation.runs, invocation.left, room);
        summary.write_all(text.as_bytes())
    }

    /// Annotates the job with the warnings of a campaign or a search, if this runs in one.
    pub fn warn(warnings: impl Iterator<Item = String>) {
        if Self::detect().is_none() {
            return;
        }
        for warning in warnings.take(ANNOTATIONS_MAX) {
            write_workflow_command(&format!("::warning::{}", workflow_message(&line(&warning))));
        }
    }

    /// Returns the command that puts the result of a run at its workload. None if it passed.
    fn annotation(&self, run: &RunRecord) -> Option<String> {
        if run.exit_code() == ExitCode::Valid {
            return None;
        }
        Some(self.command("error", run, &run.reason()))
    }

    /// Formats the workflow command that annotates the workload of a run with a text.
    fn command(&self, level: &str, run: &RunRecord, text: &str) -> String {
        let file = std::fs::canonicalize(&run.file).unwrap_or_else(|_| run.file.clone());
        let file = file.strip_prefix(&self.workspace).unwrap_or(&run.file);
        let file = workflow_property(&line(&file.display()));
        let title = format!("{}: {}, seed {}", run.word(), run.workload, run.seed);
        let title = workflow_property(&line(&title));
        let message = format!("{}\nagain with: {}", line(&text), line(&run.command));
        let at = line_of(run);
        let message = workflow_message(&message);
        format!("::{level} file={file},line={at},title={title}::{message}")
    }
}

/// Returns the line of the workload that asked for what a run did not fulfil.
fn line_of(run: &RunRecord) -> usize {
    let check = match &run.outcome {
        Outcome::Checked { run_verdict, .. } => {
            decisive(run_verdict).map(|check| check.name.as_str())
        }
        Outcome::Gate(_) => Some(guarantees::NAME),
        Outcome::Failed(_) => None,
    };
    let keys: &[&str] = match check {
        Some(guarantees::NAME) => &["guarantees"],
        Some(recovery::NAME) => &["expect", "recovers_within"],
        Some(availability::NAME) => &["expect", "gap_max"],
        Some(bounded_staleness::NAME) => &["expect", "staleness"],
        Some(progress::NAME) => &["expect", "progress"],
        Some(operations::NAME) => &["expect", "ok"],
        Some(mutation::NAME) => &["expect", "notices"],
        Some(faults_effective::NAME) => &["faults"],
        Some(_) => &["checks"],
        None => &["system"],
    };
    let line = |file: &Path| {
        let map = yaml::Node::map(&yaml::read(file, "workload").ok()?).ok()?;
        let place = map.key_at(keys).or_else(|| map.key_at(&["workload"]))?;
        Some(place.line)
    };
    line(&run.file).unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use checker::verdict::Verdict;

    use super::super::invocation::ReportFiles;
    use super::super::run_record::tests::record;
    use super::*;

    #[test]
    fn annotation_stands_at_the_line_that_was_not_fulfilled() {
        let place = tempfile::tempdir().unwrap();
        let workspace = std::fs::canonicalize(place.path()).unwrap();
        let github = GitHub { workspace: workspace.clone(), summary: None };
        let file = workspace.join("a,b.yaml");
        std::fs::write(&file, "# …\nworkload: {}\nexpect:\n  gap_max: 2s\nchecks: [bank]\n")
            .unwrap();
        let annotation = |verdict, name: &str| {
            let mut run = record(verdict);
            run.file.clone_from(&file);
            if let Outcome::Checked { run_verdict, .. } = &mut run.outcome {
                run_verdict.checks[0].name = name.into();
                run_verdict.checks[0].detail = "100%\n::stop".into();
            }
            github.annotation(&run)
        };
        assert_eq!(annotation(Some(Verdict::Valid), "bank"), None);
        let expected = "::error file=a%2Cb.yaml,line=4,title=FAIL%3A leader-storm%2C seed 7::\
                        availability: 100%25\\n::stop%0Aagain with: faultline run \
                        workloads/leader-storm.yaml --seed 7";
        assert_eq!(annotation(Some(Verdict::Invalid), "availability").unwrap(), expected);
        let at = |line: usize, verdict, name: &str| {
            let text = annotation(verdict, name).unwrap();
            assert!(text.contains(&format!("line={line},")), "{text}");
        };
        at(5, Some(Verdict::Unknown), "bank");
        at(2, Some(Verdict::Unknown), "recovery");
        at(2, None, "");
    }

    #[test]
    fn summary_of_a_step_with_many_commands_stays_below_the_limit_of_github() {
        let place = tempfile::tempdir().unwrap();
        let junit = place.path().join("junit.xml");
        let summary = place.path().join("summary.md");
        let github = GitHub { workspace: place.path().into(), summary: Some(summary.clone()) };
        let files = ReportFiles { junit: Some(junit), summary: None };
        let mut invocation = Invocation::begin(1, files).unwrap();
        for _ in 0..20 {
            let mut run = record(Some(Verdict::Invalid));
            if let Outcome::Checked { run_verdict, .. } = &mut run.outcome {
                run_verdict.faults = vec![run_verdict.faults[0].clone(); 2_000];
            }
            invocation.runs.push(run);
        }
        let size = || std::fs::metadata(&summary).map_or(0, |summary| summary.len());
        for command in 0..30 {
            let before = size();
            github.show(&invocation).unwrap();
            assert!(command > 8 || size() > before, "nothing was written of command {command}");
        }
        assert!(size() < SUMMARY_BYTES_MAX as u64, "{}", size());
    }
}

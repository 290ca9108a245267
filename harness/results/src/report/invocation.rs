//! All runs of one command: the table at the end, and the reports for CI.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use checker::run_checks::commands;
use checker::verdict::ExitCode;
use faultline_base::console::Screen;
use faultline_base::output_file;
use faultline_search::campaign::Assertions;

use super::run_record::RunRecord;
use super::terminal::{painted_rows, table};
use super::{junit, markdown};

/// The files that describe all runs of a command.
#[derive(Clone, Debug)]
pub struct ReportFiles {
    /// JUnit.
    pub junit: Option<PathBuf>,
    /// Markdown.
    pub summary: Option<PathBuf>,
}

/// All runs of one command, in order.
#[derive(Debug)]
pub struct Invocation {
    pub runs: Vec<RunRecord>,
    /// The number of runs that have not started.
    pub left: u64,
    files: ReportFiles,
}

impl Invocation {
    /// Begins a command with so many runs. The reports are written at once: they say that no run
    /// has started, until one has. So a command that is killed leaves no older result in place.
    pub fn begin(left: u64, files: ReportFiles) -> anyhow::Result<Self> {
        let invocation = Self { runs: Vec::new(), left, files };
        invocation.write()?;
        Ok(invocation)
    }

    /// Adds a run, and writes the reports again.
    pub fn push(&mut self, run: RunRecord) -> anyhow::Result<()> {
        self.runs.push(run);
        self.left = self.left.saturating_sub(1);
        self.write()
    }

    fn write(&self) -> anyhow::Result<()> {
        if let Some(path) = &self.files.junit {
            write_text(path, &junit::junit(&self.runs, self.left)?)?;
        }
        match &self.files.summary {
            Some(path) => write_text(path, &markdown::overview(&self.runs, self.left)),
            None => Ok(()),
        }
    }

    /// Returns the exit code of the command: the worst of its runs.
    pub fn exit_code(&self) -> ExitCode {
        let unfinished = if self.left > 0 { ExitCode::Undecided } else { ExitCode::Valid };
        self.runs.iter().map(RunRecord::exit_code).fold(unfinished, ExitCode::merge)
    }

    /// Formats the number of runs by verdict, the violated checks, and a table of all runs.
    pub fn table(&self, screen: &Screen) -> String {
        let count = |code| self.runs.iter().filter(|run| run.exit_code() == code).count();
        let mut text = format!(
            "{} runs: {} passed, {} with a violation, {} unknown, {} failed",
            self.runs.len(),
            count(ExitCode::Valid),
            count(ExitCode::Violation),
            count(ExitCode::Undecided),
            count(ExitCode::RunFailed)
        );
        let flaky = self.runs.iter().filter(|run| run.is_flaky()).count();
        let warned = self.runs.iter().filter(|run| !run.warnings().is_empty()).count();
        for (count, what) in [(flaky, "flaky"), (warned, "with warnings")] {
            if count > 0 {
                text.push_str(&format!("\n  {count} {what}"));
            }
        }

        let mut violated = BTreeMap::new();
        for check in self.runs.iter().flat_map(RunRecord::violated) {
            *violated.entry(check).or_insert(0) += 1;
        }
        for (check, runs) in violated {
            text += &format!("\n  {check}: violated in {runs} of {} runs", self.runs.len());
        }

        let mut table = table(&["verdict", "workload", "seed", "violated"], screen);
        for run in &self.runs {
            let workload = run.workload.clone();
            let seed = run.seed.to_string();
            table.add_row([run.word().to_string(), workload, seed, run.violated().join(", ")]);
        }
        let reached = self
            .runs
            .iter()
            .filter_map(RunRecord::run_verdict)
            .map(|it| commands::reached(&it.checks));
        text + "\n\n" + &Assertions::sum(reached).text() + &painted_rows(&table.trim_fmt(), screen)
    }
}

fn write_text(path: &Path, text: &str) -> anyhow::Result<()> {
    let unwritable = || format!("cannot write {}", path.display());
    if let Some(directory) = path.parent() {
        std::fs::create_dir_all(directory).with_context(unwritable)?;
    }
    output_file::write_text(path, text).with_context(unwritable)
}

#[cfg(test)]
mod tests {
    use checker::verdict::Verdict;

    use super::super::run_record::tests::record;
    use super::*;

    #[test]
    fn reports_mention_runs_that_have_not_started() {
        let place = tempfile::tempdir().unwrap();
        let [junit, summary] = ["new/junit.xml", "summary.md"].map(|name| place.path().join(name));
        let files = ReportFiles { junit: Some(junit.clone()), summary: Some(summary.clone()) };
        let mut invocation = Invocation::begin(2, files).unwrap();
        let text = |path: &Path| std::fs::read_to_string(path).unwrap();
        assert!(text(&junit).contains("2 runs were not started"), "{}", text(&junit));
        assert_eq!(invocation.exit_code(), ExitCode::Undecided);
        invocation.push(record(Some(Verdict::Valid))).unwrap();
        assert!(text(&summary).contains("1 run was not started"), "{}", text(&summary));
        invocation.push(record(Some(Verdict::Valid))).unwrap();
        assert!(!text(&junit).contains("not started"), "{}", text(&junit));
        assert_eq!(invocation.exit_code(), ExitCode::Valid);
        invocation.push(record(None)).unwrap();
        assert_eq!(invocation.exit_code(), ExitCode::RunFailed);
    }
}

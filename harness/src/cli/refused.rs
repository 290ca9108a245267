//! Reports for workloads that cannot start on this machine, so that a CI service shows the reason.

use std::path::Path;
use std::time::{Duration, SystemTime};

use checker::verdict::ExitCode;
use faultline_base::console::err;
use faultline_base::sanitize;
use faultline_os::resources::Shortage;
use faultline_results::report::{GitHub, Invocation, Outcome, ReportFiles, RunRecord};
use faultline_search::runner::Owner;
use faultline_spec::workload::Workload;

/// A failed run for each workload that cannot start. The reasons have been printed.
pub(super) struct Refused(pub(super) Vec<RunRecord>);

impl Refused {
    /// Prints why a workload cannot start.
    pub(super) fn because(file: &Path, workload: &Workload, reason: &str) -> Self {
        super::run_failed(reason);
        Self(vec![Self::run(file, workload, reason)])
    }

    /// Prints what the host lacks for a workload.
    pub(super) fn for_lack(file: &Path, workload: &Workload, shortage: &Shortage) -> Self {
        super::run_failed(shortage);
        let run = Self::run(file, workload, &shortage.to_string());
        Self(vec![RunRecord { shortage: Some(shortage.resource()), ..run }])
    }

    /// Returns the record of a run that failed before it started. Prints nothing.
    pub(super) fn run(file: &Path, workload: &Workload, reason: &str) -> RunRecord {
        RunRecord {
            workload: workload.name.clone(),
            file: file.into(),
            seed: workload.seed.unwrap_or_default(),
            command: command_line("run", file),
            started: humantime::format_rfc3339_seconds(SystemTime::now()).to_string(),
            took: Duration::ZERO,
            outcome: Outcome::Failed(sanitize::line(&reason)),
            earlier: Vec::new(),
            reproduction: None,
            shortage: None,
        }
    }

    /// Names the subcommand that repeats the attempt, for files that `run` does not accept.
    pub(super) fn by(mut self, subcommand: &str) -> Self {
        for run in &mut self.0 {
            run.command = command_line(subcommand, &run.file);
        }
        self
    }

    /// Writes the summary of a campaign or search, and a JUnit file if it has one. The reports of
    /// earlier results stay, and so do the user's files.
    pub(super) fn report_in(self, directory: &Path, owner: Owner) -> ExitCode {
        let is_new = owner.claim(directory).is_ok() && !owner.has_begun(directory);
        let junit = (is_new && owner == Owner::Campaign).then(|| directory.join("junit.xml"));
        let summary = is_new.then(|| directory.join("summary.md"));
        self.report(0, ReportFiles { junit, summary })
    }

    /// Writes the reports of a command that had planned so many runs.
    pub(super) fn report(self, planned: u64, files: ReportFiles) -> ExitCode {
        let write = || {
            let mut invocation = Invocation::begin(planned, files)?;
            self.0.into_iter().try_for_each(|run| invocation.push(run))?;
            anyhow::Ok(GitHub::detect().map(|github| github.show(&invocation)).transpose()?)
        };
        if let Err(error) = write() {
            err!("faultline: {}", sanitize::line(&format!("{error:#}")));
        }
        ExitCode::RunFailed
    }
}

impl From<Refused> for ExitCode {
    fn from(_: Refused) -> Self {
        Self::RunFailed
    }
}

fn command_line(subcommand: &str, file: &Path) -> String {
    format!("faultline {subcommand} {}", super::command::quoted(file))
}

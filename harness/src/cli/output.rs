//! Arguments that choose what a command prints of its results.

use std::io::IsTerminal;
use std::ops::Deref;
use std::path::Path;

use checker::analysis::Judgement;
use checker::report::Warning;
use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, err, out};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize;
use faultline_results::gate::Gate;
use faultline_results::report::{self, Invocation, Outcome, RunRecord};
use serde::Serialize;

/// What to print.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(super) struct OutputArguments {
    /// Print one line for each result
    #[arg(long, short)]
    quiet: bool,
    /// Print each result as a line of JSON (docs/formats.md)
    #[arg(long, conflicts_with = "quiet")]
    json: bool,
}

/// The same for commands that print the report of a run or a history.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(super) struct ReportOutput {
    #[command(flatten)]
    output: OutputArguments,
    /// Print only the incidents, the first violation and the verdict [default on a terminal]
    #[arg(long, conflicts_with_all = ["quiet", "json"], overrides_with = "full")]
    short: bool,
    /// Print all faults and checks too [default in a pipe]
    #[arg(long, conflicts_with_all = ["quiet", "json"])]
    full: bool,
}

impl OutputArguments {
    /// Whether people read the output and want to know all.
    pub(super) fn is_verbose(self) -> bool {
        !self.quiet && !self.json
    }

    /// Whether it shows each check, and not only the verdict.
    pub(super) fn has_details(self) -> bool {
        !self.quiet
    }

    /// Says what begins.
    pub(super) fn announce(self, what: &str) {
        if self.is_verbose() {
            out!("faultline: {what}");
        }
    }

    /// Prints a value for machines. Returns false if people read the output.
    pub(super) fn json(self, value: &impl Serialize) -> bool {
        if self.json {
            out!("{}", serde_json::to_string(value).expect("results always serialise"));
        }
        self.json
    }
}

impl Deref for ReportOutput {
    type Target = OutputArguments;

    fn deref(&self) -> &OutputArguments {
        &self.output
    }
}

impl ReportOutput {
    /// Prints a report in the chosen form.
    pub(super) fn report(
        self,
        info: Option<&RunInfo>,
        directory: Option<&Path>,
        verdict: &Judgement,
    ) {
        let form = if self.is_short() { report::short } else { report::terminal };
        out!("{}", form(info, directory, verdict, &Screen::of(&std::io::stdout())).trim_end());
    }

    /// Prints what follows the rows of a gate: the report of its first failure, or with `--full`
    /// those of all runs, and then its verdict.
    pub(super) fn gate(self, gate: &Gate) {
        let worst = gate.worst_row().filter(|row| row.standing.exit_code() != ExitCode::Valid);
        for row in if self.full { gate.rows.iter().collect() } else { Vec::from_iter(worst) } {
            let (Some(path), Some(verdict)) = (&row.path, &row.verdict) else { continue };
            let directory = gate.directory.join(path);
            let info = RunInfo::read(&directory).ok();
            out!("\nThe run of {}", sanitize::line(&row.guarantee.name));
            Self { short: !self.full, ..self }.report(info.as_ref(), Some(&directory), verdict);
        }
        out!("{}", report::gate_closing(gate, !self.is_short(), &Screen::of(&std::io::stdout())));
    }

    fn is_short(self) -> bool {
        self.short || !self.full && std::io::stdout().is_terminal()
    }

    /// Prints the result of a run.
    pub(super) fn show(self, run: &RunRecord) {
        if self.json(&run.json()) {
            return;
        }
        let screen = Screen::of(&std::io::stdout());
        if self.quiet {
            out!("{}", run.line(&screen));
            warn(run.warnings());
        } else if let Outcome::Gate(gate) = &run.outcome {
            self.gate(gate);
        } else if let Outcome::Checked { directory, info, run_verdict } = &run.outcome {
            // A run that failed has no report: standard error has the reason.
            self.report(Some(info), Some(directory), run_verdict);
            if run.is_flaky() {
                out!("\n{}", run.line(&screen));
            }
        }
        if let Some(reproduction) = &run.reproduction {
            err!("faultline: the run {}", sanitize::line(reproduction));
        }
    }

    /// Prints a table of several runs.
    pub(super) fn finish(self, invocation: &Invocation) {
        if self.is_verbose() && invocation.runs.len() > 1 {
            out!("{}", invocation.table(&Screen::of(&std::io::stdout())));
        }
    }
}

/// Prints warnings beside a result of one line.
pub(super) fn warn(warnings: &[Warning]) {
    warnings.iter().for_each(|warning| err!("faultline: warning: {}", sanitize::line(warning)));
}

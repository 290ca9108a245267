//! `faultline check PATH`

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::analysis::{Analysis, Judgement, Limits, Settings};
use checker::import::mapping::{self, DRAFT_HINT};
use checker::input::located;
use checker::models::Family;
use checker::transactions::Drawing;
use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, err, out};
use faultline_base::output_file;
use faultline_results::gate::{Gate, is_gate};
use faultline_results::report::{self, RunRecord};
use faultline_results::stored::keep_rows;
use faultline_spec::{map_file, objects};

use super::follow::{FollowOutcome, follow};
use super::input_limits::{InputLimitArguments, bytes};
use super::model_arguments::ModelArguments;
use super::output::ReportOutput;
use super::{Exit, run_failed, usage, usage_in_lines};

/// Arguments of a check.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct CheckArguments {
    /// The directory of a run or a gate, or a history file in any supported format
    /// (docs/histories.md)
    path: PathBuf,
    #[command(flatten)]
    checking: ModelArguments,
    /// Print a draft of a file for --map instead of a verdict
    #[arg(long, conflicts_with_all = ["map", "fields", "follow", "json", "certificate", "report"])]
    draft_map: bool,
    /// Write a certificate of the verdict to this file (docs/formats.md)
    #[arg(long, value_name = "FILE")]
    certificate: Option<PathBuf>,
    /// Draw the shortest cycles of transactions into this directory, as SVG and for Graphviz
    #[arg(long, value_name = "DIR")]
    drawings: Option<PathBuf>,
    /// Write an HTML report with the verdict and a timeline to this file
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    #[command(flatten)]
    output: ReportOutput,
    /// Check a history while it is being written, until the first violation, its end, or Ctrl-C
    /// (docs/histories.md#online-checking)
    #[arg(long)]
    follow: bool,
    /// Skip `notices`, the mutation testing of a valid history (docs/checks.md)
    #[arg(long)]
    no_notices: bool,
    #[command(flatten)]
    limits: LimitArguments,
    #[command(flatten)]
    input_limits: InputLimitArguments,
}

/// Limits of a check. Over a limit it is unknown (exit 3), never a pass.
#[derive(Clone, Debug, Args)]
pub(super) struct LimitArguments {
    /// Time limit for each check
    #[arg(long, default_value = "60s", value_parser = duration)]
    time_limit: Duration,
    /// Memory limit for the checker's search
    #[arg(long, default_value = "4g", value_parser = bytes)]
    memory_limit: u64,
}

impl Default for LimitArguments {
    fn default() -> Self {
        let Limits { time, memory_bytes, .. } = Limits::default();
        Self { time_limit: time, memory_limit: memory_bytes }
    }
}

impl LimitArguments {
    /// Returns the arguments that give another process the same limits.
    pub(super) fn arguments(&self) -> Vec<String> {
        let usual = Self::default();
        let mut arguments = Vec::new();
        if self.time_limit != usual.time_limit {
            arguments.push(format!("--time-limit={}", humantime::format_duration(self.time_limit)));
        }
        if self.memory_limit != usual.memory_limit {
            arguments.push(format!("--memory-limit={}", self.memory_limit));
        }
        arguments
    }

    pub(super) fn limits(&self) -> Limits {
        Limits::default().with_time(self.time_limit).with_memory_bytes(self.memory_limit)
    }
}

pub(super) fn duration(text: &str) -> Result<Duration, String> {
    humantime::parse_duration(text).map_err(|error| format!("{error}; write 60s or 5m"))
}

/// Finds options that contradict each other.
fn contradiction(arguments: &CheckArguments) -> Option<String> {
    let CheckArguments { path, certificate, report, .. } = arguments;
    if let Some(reason) = arguments.checking.contradiction(path) {
        return Some(reason);
    }
    if arguments.follow && arguments.checking.fields.are_given() {
        return Some(
            "--follow reads Faultline's own JSON lines only, so it takes no --field or --map"
                .into(),
        );
    }
    let can_be_reread = || path.is_dir() || located(path).is_file();
    if report.is_some() && !can_be_reread() {
        return Some("--report reads the history twice, so it needs a regular file".into());
    }

    let inputs = [path.clone(), path.join("history.jsonl"), path.join("run.json")];
    let is_input =
        |output: &PathBuf| inputs.iter().any(|input| output_file::is_same(output, input));
    for (output, name) in [(certificate, "certificate"), (report, "report")] {
        if let Some(output) = output
            && is_input(output)
        {
            return Some(format!(
                "{} is the history: the {name} would overwrite it",
                output.display()
            ));
        }
    }
    None
}

pub(super) fn check(arguments: &CheckArguments) -> Exit {
    if let Some(reason) = contradiction(arguments) {
        return Err(usage(reason));
    }

    let shows_details = arguments.output.has_details() || arguments.report.is_some();
    let mut settings = arguments.checking.settings().map_err(usage_in_lines)?;
    settings.limits = arguments.limits.limits();
    settings.input_limits = arguments.input_limits.limits();
    settings.certify = arguments.certificate.is_some();
    settings.measure_power = !arguments.no_notices && shows_details;

    if is_gate(&arguments.path) {
        return check_gate(arguments, &settings);
    }
    if arguments.draft_map {
        settings.measure_power = false;
        out!("{}", map_file::draft(&arguments.path, &settings).map_err(usage)?.trim_end());
        return Ok(ExitCode::Valid);
    }
    if arguments.follow
        && let FollowOutcome::Violation(run_verdict) =
            follow(&arguments.path, &settings).map_err(usage)?
    {
        show(arguments, &run_verdict);
        if arguments.report.is_some() {
            err!("faultline: the history is still growing: --report was not written");
        }
        return Ok(run_verdict.verdict.into());
    }

    // Input that cannot be read is malformed.
    let mut analysis = objects::analyze(&arguments.path, &settings)
        .map_err(|error| usage(with_hint(arguments, error.to_string())))?;
    keep_rows(&mut analysis.judgement, &arguments.path);
    if !analysis.readings.is_empty() {
        let lines = analysis.readings.join("\n  ");
        arguments
            .output
            .announce(&format!("one line of each shape was read as follows\n  {lines}"));
    }
    if analysis.judgement.operations.is_empty() {
        let path = arguments.path.display();
        err!("faultline: there is no operation in {path}, so the verdict is unknown");
    } else if arguments.checking.model.is_none() && !arguments.path.is_dir() {
        let model = analysis.model;
        arguments
            .output
            .announce(&format!("checked as {model} (guessed; --model chooses another)"));
    }

    show(arguments, &analysis.judgement);
    arguments.checking.advise(&analysis);
    if analysis.model.family() != Family::Transactions && arguments.drawings.is_some() {
        let model = analysis.model;
        err!("faultline: --drawings is for transactions and has no effect on a {model}");
    }
    write_requested_files(arguments, &settings, &analysis)
}

/// Checks each run of a gate again.
fn check_gate(arguments: &CheckArguments, settings: &Settings) -> Exit {
    let CheckArguments { path, certificate, drawings, follow, draft_map, output, .. } = arguments;
    if certificate.is_some() || drawings.is_some() || *follow || *draft_map {
        let run = path.join("guarantees/NAME");
        return Err(usage(format!("a gate has many histories: name one run, {}", run.display())));
    }
    let check = |run: &Path| Ok(Some(objects::analyze(run, settings)?.judgement));
    let gate = Gate::read_with(path, &check).map_err(usage)?;
    if let Some(file) = &arguments.report {
        report::write_page_of_gate(&gate, file).map_err(run_failed)?;
    }
    if output.is_verbose() {
        let screen = Screen::of(&io::stdout());
        gate.rows.iter().for_each(|row| out!("{}", report::gate_row(row, &gate.info, &screen)));
    }
    let code = gate.exit_code();
    if !output.json(&gate.verdict()) {
        output.show(&RunRecord::of_gate(gate, path, Duration::ZERO));
    }
    Ok(code)
}

/// Offers a draft for a file in no native format.
fn with_hint(arguments: &CheckArguments, error: String) -> String {
    let helps = !arguments.checking.fields.has_map()
        && !error.contains(DRAFT_HINT)
        && error.contains(": line ")
        && mapping::may_need_map(&arguments.path, &arguments.input_limits.limits());
    if helps { format!("{error}; {DRAFT_HINT}") } else { error }
}

/// Writes the report, the drawings and the certificate if they were requested.
fn write_requested_files(
    arguments: &CheckArguments,
    settings: &Settings,
    checked: &Analysis,
) -> Exit {
    let verdict = &checked.judgement;
    if let Some(file) = &arguments.report {
        report::write_page(&arguments.path, verdict, &settings.read_options(), file)
            .map_err(run_failed)?;
    }
    if let Some(directory) = &arguments.drawings {
        draw(directory, &checked.drawings).map_err(|error| {
            run_failed(format!("cannot write drawings to {}: {error}", directory.display()))
        })?;
    }
    if let Some(path) = &arguments.certificate {
        let Some(certificate) = &checked.certificate else {
            let reason =
                format!("no certificate: the {} checker produces no proofs", checked.model);
            return Err(usage(reason));
        };
        if !certificate.is_complete() {
            err!("faultline: the certificate has no proof for some objects");
        }
        output_file::write(path, |out| certificate.write_to(out))
            .map_err(|error| run_failed(format!("cannot write {}: {error}", path.display())))?;
    }
    Ok(verdict.verdict.into())
}

/// Gives the file a number if its name is that of another drawing, or of a file of the user.
fn write_drawing(stem: &Path, extension: &str, text: &str) -> io::Result<()> {
    let is_same = |file: &Path| std::fs::read(file).is_ok_and(|it| it == text.as_bytes());
    let claim = |file: &Path| if is_same(file) { Ok(()) } else { output_file::reserve(file) };
    output_file::write_text(&output_file::numbered(stem, extension, claim)?, text)
}

fn draw(directory: &Path, drawings: &[Drawing]) -> io::Result<()> {
    std::fs::create_dir_all(directory)?;
    for drawing in drawings {
        let file = directory.join(drawing.name);
        write_drawing(&file, ".svg", &drawing.svg)?;
        write_drawing(&file, ".dot", &drawing.dot)?;
    }
    Ok(())
}

fn show(arguments: &CheckArguments, run_verdict: &Judgement) {
    if arguments.output.json(run_verdict) {
        return;
    }
    let path = arguments.path.as_path();
    let screen = Screen::of(&io::stdout());
    if arguments.output.is_verbose() {
        let directory = if path.is_dir() { Some(path) } else { None };
        arguments.output.report(None, directory, run_verdict);
    } else {
        out!("{}", report::result_line(run_verdict, &path.display().to_string(), &screen));
        super::output::warn(&run_verdict.warnings);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_units() {
        assert_eq!(bytes("4g"), Ok(4 << 30));
        assert_eq!(bytes("512M"), Ok(512 << 20));
        assert_eq!(bytes("100"), Ok(100));
        for text in ["", "g", "4x", "-1", "99999999999g"] {
            assert!(bytes(text).is_err(), "{text}");
        }
    }
}

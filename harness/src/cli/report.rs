//! `faultline report PATH`

use std::path::{Path, PathBuf};

use anyhow::Context;
use checker::analysis::Judgement;
use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use faultline_base::run_directory::RunInfo;
use faultline_base::{output_file, sanitize};
use faultline_results::gate::{Gate, is_gate};
use faultline_results::report;
use faultline_search::campaign::{Results, Summary, is_campaign};
use faultline_search::nights::Compared;
use faultline_spec::objects;

use super::campaign::{KnownArguments, SlowHostArguments, warn_of_unmatched};
use super::check::LimitArguments;
use super::input_limits::InputLimitArguments;
use super::model_arguments::ModelArguments;
use super::{Exit, run_failed, usage, usage_in_lines};

/// Arguments of a report.
#[derive(Debug, Args)]
#[command(after_help = "Exit codes: 0 written, 2 bad usage or malformed input, 4 it could not be \
        written. `faultline check` returns the verdict")]
pub(super) struct ReportArguments {
    /// The directory of a run, a gate or a campaign, or a history file in any supported format
    /// (docs/histories.md)
    path: PathBuf,
    /// Write only the HTML report, to this file [default: report.html and summary.md in a run
    /// directory, or an HTML file next to a history file]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Also write JUnit to this file
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    #[command(flatten)]
    checking: ModelArguments,
    #[command(flatten)]
    known: KnownArguments,
    #[command(flatten)]
    slow_host: SlowHostArguments,
    #[command(flatten)]
    limits: LimitArguments,
    #[command(flatten)]
    input_limits: InputLimitArguments,
}

pub(super) fn report(arguments: &ReportArguments) -> Exit {
    if is_gate(&arguments.path) {
        return gate(arguments);
    }
    if is_campaign(&arguments.path) {
        return campaign(arguments);
    }
    let run_verdict = run_verdict(arguments).map_err(usage_in_lines)?;
    let file = write(arguments, &run_verdict).map_err(run_failed)?;
    out!("report       {}", sanitize::line(&file.display()));
    Ok(ExitCode::Valid)
}

/// Writes the reports of a gate again.
fn gate(arguments: &ReportArguments) -> Exit {
    let ReportArguments { path, out, junit, checking, .. } = arguments;
    if let Some(reason) = checking.contradiction(path) {
        return Err(usage(reason));
    }
    let gate = Gate::read(path).map_err(usage)?;
    let written = match out {
        Some(file) => report::write_page_of_gate(&gate, file).map(|()| file.clone()),
        None => report::write_gate(&gate).map(|()| path.join("report.html")),
    };
    let page = written.map_err(run_failed)?;
    if let Some(file) = junit {
        report::write_junit_of_gate(gate, file).map_err(run_failed)?;
    }
    out!("report       {}", sanitize::line(&page.display()));
    Ok(ExitCode::Valid)
}

/// Writes all reports of a campaign again.
fn campaign(arguments: &ReportArguments) -> Exit {
    let ReportArguments { path: directory, out, junit, checking, known, .. } = arguments;
    if out.is_some() || junit.is_some() || checking.are_given() {
        let reason = "a campaign has its own verdicts and report location: omit --out, --junit, \
            --model, --options and --initial";
        return Err(usage(reason));
    }
    let known = known.read().map_err(usage)?;
    let results = Results::read(directory).map_err(usage)?;
    warn_of_unmatched(&known, &results);
    let mut summary = Summary::of(&results, &known, None);
    arguments.slow_host.apply(&mut summary);
    let compared = Compared { summary: &summary, earlier: None };
    report::write_campaign(directory, &results, &known, &compared).map_err(run_failed)?;
    out!("report       {}", sanitize::line(&directory.join("report.html").display()));
    Ok(ExitCode::Valid)
}

/// Returns the stored verdict of a run directory, or checks a history file to get one.
fn run_verdict(arguments: &ReportArguments) -> Result<Judgement, String> {
    let ReportArguments { path, out, junit, checking, .. } = arguments;
    if let Some(reason) = checking.contradiction(path) {
        return Err(reason);
    }
    if path.is_dir() {
        return super::stored_run::run_verdict(path, &arguments.limits);
    }
    if !path.is_file() && path.exists() {
        return Err(format!(
            "{}: a report reads the history twice, so it needs a regular file",
            path.display()
        ));
    }
    if out.iter().chain(junit).any(|file| output_file::is_same(file, path)) {
        return Err(format!("{} is the history: the report would overwrite it", path.display()));
    }
    let mut settings = checking.settings()?;
    settings.limits = arguments.limits.limits();
    settings.input_limits = arguments.input_limits.limits();
    settings.measure_power = true;
    let analysis = objects::analyze(path, &settings).map_err(|error| sanitize::line(&error))?;
    checking.advise(&analysis);
    Ok(analysis.judgement)
}

/// Writes what was asked for. Returns the path of the page.
fn write(arguments: &ReportArguments, run_verdict: &Judgement) -> anyhow::Result<PathBuf> {
    let ReportArguments { path, out, junit, .. } = arguments;
    if let Some(file) = junit {
        report::write_junit(path, run_verdict, file)?;
    }
    if path.is_dir() && out.is_none() {
        report::write(path, &RunInfo::read(path)?, run_verdict)?;
        return Ok(path.join("report.html"));
    }
    let file = match out {
        Some(file) => file.clone(),
        None => default_page(path)?,
    };
    let options = arguments.checking.fields.read_options(arguments.input_limits.limits());
    report::write_page(path, run_verdict, &options.map_err(anyhow::Error::msg)?, &file)?;
    Ok(file)
}

/// Returns the page of a history file: `history.jsonl.gz` has `history.jsonl.gz.html`. It gets a
/// number if the user has another file of that name.
fn default_page(history: &Path) -> anyhow::Result<PathBuf> {
    let claim =
        |file: &Path| if report::is_page(file) { Ok(()) } else { output_file::reserve(file) };
    output_file::numbered(history, ".html", claim)
        .with_context(|| format!("cannot write {}.html", history.display()))
}

#[cfg(test)]
mod tests {
    use checker::verdict::Verdict;
    use clap::{Command, FromArgMatches};

    use super::*;

    #[test]
    fn history_file_uses_the_options_of_the_check_command() {
        let place = tempfile::tempdir().unwrap();
        let verdict = |history: &str, options: &[&str]| {
            let path = place.path().join("history.jsonl");
            std::fs::write(&path, history).unwrap();
            let command = ReportArguments::augment_args(Command::new("report"));
            let words =
                ["report", path.to_str().unwrap()].into_iter().chain(options.iter().copied());
            let matches = command.try_get_matches_from(words).unwrap();
            run_verdict(&ReportArguments::from_arg_matches(&matches).unwrap()).unwrap().verdict
        };
        let read = r#"{"index":0,"time":1,"process":0,"type":"invoke","f":"read","key":"x"}
{"index":1,"time":2,"process":0,"type":"ok","f":"read","key":"x","value":5}
"#;
        assert_eq!(verdict(read, &["--model", "register"]), Verdict::Invalid);
        assert_eq!(verdict(read, &["--model", "register", "--initial", "5"]), Verdict::Valid);
        // Two transactions that each miss what the other wrote.
        let skew = r#"{"index":0,"time":1,"process":0,"type":"invoke","f":"txn","value":[["r","x",null],["append","y",1]]}
{"index":1,"time":2,"process":1,"type":"invoke","f":"txn","value":[["r","y",null],["append","x",1]]}
{"index":2,"time":3,"process":0,"type":"ok","f":"txn","value":[["r","x",[]],["append","y",1]]}
{"index":3,"time":4,"process":1,"type":"ok","f":"txn","value":[["r","y",[]],["append","x",1]]}
{"index":4,"time":5,"process":0,"type":"invoke","f":"txn","value":[["r","x",null],["r","y",null]]}
{"index":5,"time":6,"process":0,"type":"ok","f":"txn","value":[["r","x",[1]],["r","y",[1]]]}
"#;
        assert_eq!(verdict(skew, &[]), Verdict::Invalid);
        assert_eq!(verdict(skew, &["--consistency", "snapshot-isolation"]), Verdict::Valid);
    }
}

//! `faultline logs RUN`

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use checker::analysis::{Judgement, Settings};
use checker::verdict::{ExitCode, Verdict};
use clap::Args;
use faultline_base::console::{counted, err, out};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize;
use faultline_results::logs::{MergedLog, Selection};
use faultline_results::stored::read_verdict;
use faultline_spec::objects;

use super::{Exit, usage};

/// The length of the output with `--around`, in rows.
const ROWS_AROUND: usize = 100;

/// Which lines to show.
#[derive(Debug, Args)]
#[command(after_help = "Times are seconds since the run began, as in every report.\n\n\
        Exit codes: 0 shown, 2 bad usage or malformed input")]
pub(super) struct LogsArguments {
    /// The directory of a run, or of a gate for its first failing guarantee
    #[arg(default_value = "runs/latest")]
    run: PathBuf,
    /// Show the 100 most relevant lines around the first `violation`, or around a time
    #[arg(long, value_name = "MOMENT", value_parser = moment)]
    around: Option<Moment>,
    /// Show this incident, counted from 1, until the next one begins
    #[arg(long, value_name = "NUMBER", conflicts_with = "around")]
    incident: Option<usize>,
    /// Begin at this time, such as 15.2 or 1m30s
    #[arg(long, visible_alias = "since", value_name = "TIME", value_parser = time)]
    from: Option<u64>,
    /// End at this time
    #[arg(long, visible_alias = "until", value_name = "TIME", value_parser = time)]
    to: Option<u64>,
    /// Show only the lines of these nodes, and the events of the run
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    node: Vec<String>,
    /// Do not fold, shorten or omit lines
    #[arg(long)]
    all: bool,
    /// Print each line as JSON (docs/formats.md)
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, Debug)]
enum Moment {
    Violation,
    Time(u64),
}

pub(super) fn logs(arguments: &LogsArguments) -> Exit {
    let log = arguments.read().map_err(usage)?;
    let mut excerpt = log.excerpt(&arguments.selection(&log).map_err(usage)?);
    if arguments.around.is_some() && !arguments.all {
        excerpt = excerpt.within(ROWS_AROUND);
    }
    let mut notes = log.caveats.clone();
    if arguments.json {
        excerpt.rows.iter().for_each(|row| out!("{}", row.json()))
    } else {
        excerpt.lines().for_each(|line| out!("{line}"))
    }

    match excerpt.omitted {
        0 if excerpt.rows.is_empty() => notes.push("there is no line in that time".into()),
        0 if arguments.json => {}
        0 => notes.push(excerpt.legend()),
        _ => notes.push(excerpt.legend() + ": add --node or --all, or use --incident"),
    }
    for note in notes.iter().filter(|note| !note.is_empty()) {
        err!("faultline: {}", sanitize::line(note));
    }
    Ok(ExitCode::Valid)
}

impl LogsArguments {
    fn read(&self) -> anyhow::Result<MergedLog> {
        let run = &super::gate::run_within(&self.run).map_err(anyhow::Error::msg)?;
        ensure!(
            run.join("run.json").exists(),
            "{} is not the directory of a run, such as runs/latest; those of a campaign or a search are trials/*/latest",
            run.display()
        );
        let info = RunInfo::read(run)?;
        for node in &self.node {
            ensure!(
                info.plan.nodes.contains(node),
                "the run has no node `{node}`, only {}",
                info.plan.nodes.join(", ")
            );
        }
        MergedLog::read(run, &info, self.verdict(run)?)
    }

    /// Returns the stored verdict, unless checking again shows the first violation better. Versions
    /// without incidents proved the last stale read, and a killed run was never checked.
    fn verdict(&self, run: &Path) -> anyhow::Result<Option<Judgement>> {
        let stored = read_verdict(run)?;
        let is_outdated = match stored.as_ref().filter(|it| it.verdict == Verdict::Invalid) {
            Some(failed) => failed.incidents.is_empty() && !failed.faults.is_empty(),
            None => matches!(self.around, Some(Moment::Violation)),
        };
        if is_outdated
            && let Ok(analysis) = objects::analyze(run, &Settings::default())
            && analysis.judgement.verdict == Verdict::Invalid
        {
            return Ok(Some(analysis.judgement));
        }
        Ok(stored)
    }

    fn selection(&self, log: &MergedLog) -> anyhow::Result<Selection> {
        let incidents = counted(log.incidents(), "incident");
        let mut selection = match (self.around, self.incident) {
            (Some(Moment::Violation), _) => log
                .around_violation
                .clone()
                .context("the run has no violation: omit --around, or give it a time")?,
            (Some(Moment::Time(time)), _) => Selection::around(time),
            (_, Some(number)) => log.incident(number).with_context(|| {
                format!("there is no incident {number}: the run has {incidents}")
            })?,
            (None, None) => Selection::between(0, u64::MAX),
        };
        // Times are printed to the nearest millisecond, and a line with the given time is included.
        const ROUNDING_NS: u64 = 500_000;
        selection.from = self.from.map_or(selection.from, |it| it.saturating_sub(ROUNDING_NS));
        selection.to = self.to.map_or(selection.to, |it| it.saturating_add(ROUNDING_NS));
        ensure!(
            selection.from <= selection.to,
            "the time to show ends before it begins: check --from and --to"
        );
        selection.nodes = self.node.clone();
        selection.is_unfolded = self.all;
        Ok(selection)
    }
}

fn moment(text: &str) -> Result<Moment, String> {
    match text {
        "violation" => Ok(Moment::Violation),
        _ => time(text).map(Moment::Time).map_err(|error| format!("{error}, or `violation`")),
    }
}

/// Parses seconds such as `15.2`, or a duration such as `1m30s`, into nanoseconds.
fn time(text: &str) -> Result<u64, String> {
    let seconds = text.trim_end_matches(['s', ' ']).parse().ok();
    let time = seconds.and_then(|it| Duration::try_from_secs_f64(it).ok());
    let time = time.or_else(|| humantime::parse_duration(text).ok());
    time.and_then(|it| u64::try_from(it.as_nanos()).ok())
        .ok_or_else(|| "expected a time such as 15.2 or 1m30s".into())
}

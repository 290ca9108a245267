//! `faultline merge DIR…`

use std::path::PathBuf;

use clap::Args;
use faultline_base::console::{Screen, out};
use faultline_results::report::campaign_summary;
use faultline_search::campaign::{Archive, Summary};

use super::campaign::{KnownArguments, report, warn_of_unmatched};
use super::output::OutputArguments;
use super::{Exit, usage};

/// Arguments of a merge.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct MergeArguments {
    /// The directories of the shards, in any order
    #[arg(required = true, value_name = "DIR")]
    parts: Vec<PathBuf>,
    /// Output directory
    #[arg(long, value_name = "DIR", default_value = "campaign")]
    out: PathBuf,
    #[command(flatten)]
    known: KnownArguments,
    #[command(flatten)]
    output: OutputArguments,
}

pub(super) fn merge(arguments: &MergeArguments) -> Exit {
    let summary = merged(arguments).map_err(usage)?;
    if !arguments.output.json(&summary) {
        out!("{}", campaign_summary(&summary, &Screen::of(&std::io::stdout())));
    }
    Ok(summary.exit_code())
}

fn merged(arguments: &MergeArguments) -> anyhow::Result<Summary> {
    let known = arguments.known.read()?;
    let mut archive = Archive::open(&arguments.out, true)?;
    arguments.parts.iter().try_for_each(|part| archive.merge(part))?;
    let summary = report(&arguments.out, archive.results(), &known, None)?;
    warn_of_unmatched(&known, archive.results());
    Ok(summary)
}

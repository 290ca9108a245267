//! `faultline merge DIR…`

use std::path::{Path, PathBuf};

use clap::Args;
use faultline_base::console::{Screen, err, out};
use faultline_results::report::campaign_summary;
use faultline_search::campaign::{Archive, Known, Summary};
use faultline_search::search::is_search;

use super::campaign::{KnownArguments, report, warn_of_unmatched};
use super::output::{OutputArguments, WarningArguments};
use super::{Exit, usage};

/// Arguments of a merge.
#[derive(Debug, Args)]
#[command(after_help = super::EXIT_CODES)]
pub(super) struct MergeArguments {
    /// The directories of the shards, in any order
    #[arg(required = true, value_name = "DIR")]
    parts: Vec<PathBuf>,
    /// Output directory [default: campaign, or search]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    known: KnownArguments,
    #[command(flatten)]
    output: OutputArguments,
    #[command(flatten)]
    warnings: WarningArguments,
}

pub(super) fn merge(arguments: &MergeArguments) -> Exit {
    let MergeArguments { parts, out, known, output, warnings } = arguments;
    let known = known.read().map_err(usage)?;
    if parts.iter().any(|part| is_search(part)) {
        let out = out.as_deref().unwrap_or_else(|| Path::new("search"));
        return super::search::merge(parts, out, &known, *output, *warnings);
    }
    let out = out.as_deref().unwrap_or_else(|| Path::new("campaign"));
    let summary = merged(parts, out, &known, *warnings).map_err(usage)?;
    if !output.json(&summary) {
        out!("{}", campaign_summary(&summary, &Screen::of(&std::io::stdout())));
    }
    Ok(summary.exit_code())
}

fn merged(
    parts: &[PathBuf],
    out: &Path,
    known: &Known,
    warnings: WarningArguments,
) -> anyhow::Result<Summary> {
    let mut archive = Archive::open(out, true)?;
    // A shard that its machine refused has no log. The results of the others are still reported.
    let (started, refused): (Vec<_>, Vec<_>) =
        parts.iter().partition(|part| part.join("trials.jsonl").exists());
    started.iter().try_for_each(|part| archive.merge(part))?;
    let summary = report(out, archive.results(), known, None, warnings)?;
    warn_of_unmatched(known, archive.results());
    if summary.trials.missing > 0 && archive.results().has_different_cases() {
        err!(
            "faultline: the shards ran different workloads, binaries or settings, so they do not \
             complete each other. If only some machines allow namespaces, give all shards the same \
             --set system.links (docs/campaigns.md#several-machines)"
        );
    }
    if let Some(part) = refused.first() {
        let (part, out) = (part.display(), out.display());
        anyhow::bail!(
            "{part}/trials.jsonl does not exist, so the reports in {out} lack that shard"
        );
    }
    Ok(summary)
}

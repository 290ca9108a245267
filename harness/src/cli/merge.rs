//! `faultline merge DIR…`

use std::path::{Path, PathBuf};

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, err, out};
use faultline_base::sanitize;
use faultline_results::report::{campaign_summary, nights_summary, write_campaign};
use faultline_search::campaign::{self, Known};
use faultline_search::nights::{Compared, Night, Nights};
use faultline_search::search::{self, is_search};

use super::campaign::{KnownArguments, SlowHostArguments, warn_of_unmatched};
use super::output::OutputArguments;
use super::search::{show, summarize};
use super::{Exit, run_failed, usage};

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
    /// Say which failures are new, known or gone since these results, or since those in this
    /// directory
    #[arg(long, value_name = "DIR", num_args = 1..)]
    earlier: Vec<PathBuf>,
    #[command(flatten)]
    known: KnownArguments,
    #[command(flatten)]
    slow_host: SlowHostArguments,
    #[command(flatten)]
    output: OutputArguments,
}

/// A file that cannot be read is an error. The reports are still written, so that they show what
/// the shards have found, and so that those of an earlier merge do not stay in place.
pub(super) fn merge(arguments: &MergeArguments) -> Exit {
    let mut errors = Vec::new();
    let known = ok_or_record(arguments.known.read(), &mut errors).unwrap_or_default();
    if arguments.parts.iter().any(|part| is_search(part)) {
        arguments.searches(&known, errors)
    } else {
        arguments.campaigns(&known, errors).map_err(usage)
    }
}

impl MergeArguments {
    fn campaigns(&self, known: &Known, mut errors: Vec<String>) -> anyhow::Result<ExitCode> {
        let out = self.out("campaign");
        let mut archive = campaign::Archive::open(out, true)?;
        errors.extend(archive.merge(&self.parts)?);
        for error in &errors {
            usage(error); // Only prints it. The exit code comes from the summary.
        }
        archive.set_errors(errors.clone())?;

        let results = archive.results();
        let mut summary = campaign::Summary::of(results, known, None);
        self.slow_host.apply(&mut summary);
        // The result stands without its runs.
        if let Err(error) = archive.copy_examples(&summary, &self.parts) {
            err!("faultline: not all runs are copied: {}", sanitize::line(&format!("{error:#}")));
        }
        let nights = self.compare(|| Night::of_campaign(out, results, known), known);

        let compared = Compared { summary: &summary, earlier: nights.as_ref() };
        write_campaign(out, results, known, &compared)?;
        warn_of_unmatched(known, results);
        if !summary.is_complete() && results.has_different_cases() {
            err!(
                "faultline: the shards ran different workloads, binaries or settings, so they do \
                 not complete each other. If only some machines allow namespaces, give all shards \
                 the same --set system.links (docs/ci.md#several-machines)"
            );
        }
        if errors.is_empty() && !self.output.json(&compared) {
            nights.iter().for_each(|nights| out!("{}", nights_summary(nights, out)));
            out!("{}", campaign_summary(&summary, &Screen::of(&std::io::stdout())));
        }
        Ok(summary.exit_code)
    }

    fn searches(&self, known: &Known, mut errors: Vec<String>) -> Exit {
        if self.slow_host.allow_slow_host.is_some() {
            errors.push("--allow-slow-host is for campaigns, and these are searches".into());
        }
        let out = self.out("search");
        let mut archive = search::Archive::open(out, true).map_err(usage)?;
        errors.extend(archive.merge_all(&self.parts).iter().map(|error| format!("{error:#}")));

        let mut summary = summarize(&archive, known).map_err(run_failed)?;
        for error in &errors {
            summary.add_error(usage(error), error);
        }
        let nights = self.compare(|| Night::of_search(out, &summary), known);
        show(summary, nights.as_ref(), out, known, self.output).map_err(run_failed)
    }

    fn compare(&self, tonight: impl FnOnce() -> Night, known: &Known) -> Option<Nights> {
        if self.earlier.is_empty() {
            return None;
        }
        Some(Nights::read(&tonight(), &self.earlier, &self.parts, known))
    }

    fn out(&self, default: &'static str) -> &Path {
        self.out.as_deref().unwrap_or_else(|| Path::new(default))
    }
}

/// Returns the value of a result, or adds its error to `errors`.
fn ok_or_record<T>(result: anyhow::Result<T>, errors: &mut Vec<String>) -> Option<T> {
    result.map_err(|error| errors.push(format!("{error:#}"))).ok()
}

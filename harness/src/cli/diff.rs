//! `faultline diff BASE NEW`

use std::path::PathBuf;

use clap::Args;
use faultline_base::console::{Screen, out};
use faultline_results::report::difference;
use faultline_search::campaign::{Difference, Results};

use super::output::OutputArguments;
use super::{Exit, usage};

/// Arguments of a comparison.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct DiffArguments {
    /// The directory of the campaign with the old version
    base: PathBuf,
    /// The directory of the campaign with the new version, with the same workloads and seeds
    new: PathBuf,
    /// How much worse availability and latency may get, in percent
    #[arg(long, value_name = "PERCENT", default_value_t = 25, value_parser = clap::value_parser!(u32).range(0..=10_000))]
    tolerance: u32,
    #[command(flatten)]
    output: OutputArguments,
}

const EXIT_CODES: &str = "Exit codes: 0 no regression, 1 a new violation or a regression beyond \
    the tolerance, 2 bad usage or no runs in common, 3 too few runs to tell, or the new version \
    failed to run";

pub(super) fn diff(arguments: &DiffArguments) -> Exit {
    let base = Results::read(&arguments.base).map_err(usage)?;
    let new = Results::read(&arguments.new).map_err(usage)?;
    let found = Difference::between(&base, &new, f64::from(arguments.tolerance) / 100.0);
    let found = found.map_err(usage)?;
    if !arguments.output.json(&found) {
        out!("{}", difference(&found, &Screen::of(&std::io::stdout())));
    }
    Ok(found.exit_code())
}

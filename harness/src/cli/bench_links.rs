//! `faultline bench-links`: measures the cost of the relays and of the switch.

use std::time::Duration;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::out;
use faultline_bench::{
    LinksPlan, bench_links as packets, bench_messages, bench_recording, bench_switch,
};
use faultline_os::processes::namespace::own_user_namespace;

use super::{Exit, run_failed};

/// Arguments of the benchmark.
#[derive(Debug, Args)]
#[command(after_help = EXIT_CODES)]
pub(super) struct BenchLinksArguments {
    /// Round trips per route, in each of five rounds
    #[arg(long, value_name = "N", default_value_t = 4_000, value_parser = clap::value_parser!(u32).range(100..))]
    pings: u32,
    /// How long to flood each route
    #[arg(long, default_value = "2s", value_parser = super::check::duration)]
    flood: Duration,
}

const EXIT_CODES: &str = "Exit codes: 0 measured, 2 bad usage, 4 the benchmark failed";

pub(super) fn bench_links(arguments: &BenchLinksArguments) -> Exit {
    // The switch needs network namespaces, and this works only before any thread starts.
    own_user_namespace();
    bench(arguments).map_err(run_failed)?;
    Ok(ExitCode::Valid)
}

/// Runs all measurements. Clients come first, because the others pin their threads to one core.
fn bench(arguments: &BenchLinksArguments) -> anyhow::Result<()> {
    let pings = arguments.pings as usize;
    let flood = arguments.flood;
    for recording in bench_recording(flood)? {
        out!("{recording}");
    }
    out!("");
    out!("{}", bench_switch(&LinksPlan { pings, flood })?);
    out!("{}", packets(&LinksPlan { pings, flood })?);
    out!("{}", bench_messages(pings, flood)?.to_string().trim_end());
    Ok(())
}

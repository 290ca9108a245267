//! `faultline plan FILE`

use std::path::PathBuf;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, counted, out};
use faultline_results::report::{planned_rows, planned_table};
use faultline_spec::plan::derive_schedule;
use faultline_spec::workload::{Workload, duration_words};
use faultline_spec::yaml::{Drawn, Setting, words};
use faultline_systems::load::for_seed;

use super::run::load;
use super::{Exit, diagnosed};

/// Arguments of a plan.
#[derive(Debug, Args)]
pub(super) struct PlanArguments {
    /// The workload
    file: PathBuf,
    /// Random seed [default: the workload's, or 1]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Override a value in every workload, such as clients.rate=500/s or faults.0.for=2s;
    /// repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = Setting::from_argument)]
    settings: Vec<Setting>,
    /// Print each fault as JSON on a line of its own
    #[arg(long)]
    json: bool,
}

pub(super) fn plan(arguments: &PlanArguments) -> Exit {
    let workloads =
        load(std::slice::from_ref(&arguments.file), &arguments.settings, arguments.seed)?;
    for (_, workload) in &workloads {
        if workload.is_test() {
            return Err(super::usage(super::NO_SCHEDULE));
        }
        let seed = arguments.seed.or(workload.seed).unwrap_or(1);
        let workload = &for_seed(workload, seed).map_err(diagnosed)?;
        let (schedule, left_out) = derive_schedule(workload, seed);
        let rows = planned_rows(&schedule);
        if arguments.json {
            rows.iter().for_each(|row| out!("{}", row.json()));
            continue;
        }
        out!("{}", heading(workload, seed));
        if !workload.drawn.is_empty() {
            out!("Generated from this seed:");
        }
        for Drawn { path, value } in &workload.drawn {
            out!("  {}: {value}", words(path));
        }
        if !left_out.is_empty() {
            let left_out = Vec::from_iter(left_out.iter().map(ToString::to_string));
            out!("Left out by this seed (swarm): {}", left_out.join(", "));
        }
        out!("\n{}", planned_table(&rows, &Screen::of(&std::io::stdout())));
    }
    Ok(ExitCode::Valid)
}

fn heading(workload: &Workload, seed: u64) -> String {
    let Workload { name, system, clients, workload: work, duration, .. } = workload;
    if work.suite().is_some() {
        let nodes = system.node_names().len();
        let count = clients.count;
        let duration = duration_words(*duration);
        return format!(
            "{name} with seed {seed}: {nodes} nodes; {count} clients run commands for {duration}"
        );
    }
    let mix: Vec<_> = work.functions().iter().map(|(f, weight)| format!("{f} {weight}")).collect();
    format!(
        "{name} with seed {seed}: {} nodes; {} clients send {}/s for {} to {} of kind {} ({})",
        system.node_names().len(),
        clients.count,
        clients.rate,
        duration_words(*duration),
        counted(work.key_names().len(), "key"),
        work.kind.name(),
        mix.join(", ")
    )
}

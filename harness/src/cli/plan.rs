//! `faultline plan FILE`

use std::path::PathBuf;

use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{Screen, counted, out};
use faultline_base::sanitize;
use faultline_results::report::{planned_rows, planned_table};
use faultline_spec::plan::derive_schedule;
use faultline_spec::workload::{Guarantee, Workload, duration_words};
use faultline_spec::yaml::{Drawn, Setting, words};
use faultline_systems::load::for_seed;

use super::gate::{Loaded, Part};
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
    /// Show only these guarantees of a gate, separated by commas
    #[arg(long, value_name = "NAMES", value_parser = |text: &str| Ok::<_, String>(Setting::only(text)))]
    only: Option<Setting>,
    /// Print each fault as JSON on a line of its own
    #[arg(long)]
    json: bool,
}

pub(super) fn plan(arguments: &PlanArguments) -> Exit {
    let settings = &Vec::from_iter(arguments.settings.iter().chain(&arguments.only).cloned());
    for (file, workload) in &load(std::slice::from_ref(&arguments.file), settings, arguments.seed)?
    {
        if workload.is_test() {
            return Err(super::usage(super::NO_SCHEDULE));
        }
        let seed = arguments.seed.or(workload.seed).unwrap_or(1);
        let workload = &for_seed(workload, seed).map_err(diagnosed)?;
        if !arguments.json {
            out!("{}", heading(workload, seed));
            if !workload.drawn.is_empty() {
                out!("Generated from this seed:");
            }
            for Drawn { path, value } in &workload.drawn {
                out!("  {}: {value}", words(path));
            }
        }
        for part in (Loaded { file, workload, settings }).parts(Some(seed)).map_err(diagnosed)? {
            if arguments.json { print_json(&part, seed) } else { print_table(&part, seed) }
        }
    }
    Ok(ExitCode::Valid)
}

fn print_json(part: &Part, seed: u64) {
    for row in planned_rows(&derive_schedule(&part.workload, seed).0) {
        let mut row = row.json();
        if let Some(guarantee) = part.guarantee() {
            row["guarantee"] = guarantee.into();
        }
        out!("{row}");
    }
}

fn print_table(part: &Part, seed: u64) {
    let (schedule, left_out) = derive_schedule(&part.workload, seed);
    if !left_out.is_empty() {
        let left_out = Vec::from_iter(left_out.iter().map(ToString::to_string));
        out!("Left out by this seed (swarm): {}", left_out.join(", "));
    }
    for guarantee in part.workload.chosen_guarantees() {
        let seconds = part.workload.length_of(guarantee).as_secs();
        let Guarantee { name, promise, .. } = guarantee;
        out!("\n{name}, about {seconds} s of faults: {}", sanitize::line(promise));
    }
    out!("\n{}", planned_table(&planned_rows(&schedule), &Screen::of(&std::io::stdout())));
}

fn heading(workload: &Workload, seed: u64) -> String {
    let Workload { name, system, clients, workload: work, duration, .. } = workload;
    let duration = if workload.guarantees.is_empty() {
        format!("for {}", duration_words(*duration))
    } else {
        "in each run".into()
    };
    if work.suite().is_some() {
        let nodes = system.node_names().len();
        let count = clients.count;
        return format!(
            "{name} with seed {seed}: {nodes} nodes; {count} clients run commands {duration}"
        );
    }
    let mix: Vec<_> = work.functions().iter().map(|(f, weight)| format!("{f} {weight}")).collect();
    format!(
        "{name} with seed {seed}: {} nodes; {} clients send {}/s {duration} to {} of kind {} ({})",
        system.node_names().len(),
        clients.count,
        clients.rate,
        counted(work.key_names().len(), "key"),
        work.kind.name(),
        mix.join(", ")
    )
}

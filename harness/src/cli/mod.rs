//! The command line: one file a subcommand.

mod audit;
mod bench_links;
mod bench_node;
mod binaries;
mod bundle;
mod campaign;
mod certs;
mod check;
mod cleanup;
mod cluster_arguments;
mod command;
mod completions;
mod convert;
mod detached;
mod diff;
mod doctor;
mod doctor_system;
mod down;
mod enter;
mod explain;
mod failure;
mod field_arguments;
mod first_process;
mod follow;
mod gate;
mod groups;
mod guard;
mod input_limits;
mod intercept;
mod keeper;
mod kv;
mod links;
mod list;
mod live;
mod logs;
mod maelstrom;
mod man;
mod merge;
mod model_arguments;
mod named_files;
mod new;
mod node;
mod output;
mod plan;
mod playable;
mod port_arguments;
mod prune;
mod refused;
mod replay;
mod report;
mod run;
mod runs;
mod schema;
mod search;
mod serve;
mod shrink;
mod signals;
mod simulate;
mod sleep;
mod starter;
mod stored_run;
#[cfg(test)]
mod tests;
mod trust;
mod up;
mod validate;
mod verify;
mod with;

use std::process::ExitCode as ProcessExitCode;

use checker::verdict::ExitCode;
use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use faultline_base::console::{self, err};
use faultline_base::sanitize;
use faultline_os::processes::open_files;
use faultline_systems::load::declare_named;

/// The commit that this binary was built from, if that is known (`build.rs`).
const COMMIT: Option<&str> = option_env!("FAULTLINE_COMMIT");
/// Whether the compiler has optimised this binary (`build.rs`).
const IS_OPTIMISED: bool = option_env!("FAULTLINE_UNOPTIMISED").is_none();
const VERSION: &str = if IS_OPTIMISED {
    env!("CARGO_PKG_VERSION")
} else {
    concat!(env!("CARGO_PKG_VERSION"), " (unoptimised build)")
};

/// Jepsen-style testing of replicated systems: run a workload against real processes, inject
/// faults, and check the recorded history for consistency violations.
#[derive(Debug, Parser)]
#[command(name = "faultline", version = VERSION, after_help = EXIT_CODES)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

const EXIT_CODES: &str = "Exit codes: 0 pass, 1 fail (a violation), 2 bad usage or malformed \
    input, 3 unknown, 4 the run itself failed";

#[derive(Debug, Subcommand)]
enum Command {
    /// Run workloads against a cluster, inject faults, and check the history
    Run(Box<run::RunArguments>),
    /// Start a cluster, and run a test or a shell that requests faults
    With(with::WithArguments),
    /// Start a cluster in the background, for a test that runs outside Faultline
    Up(up::UpArguments),
    /// Stop such a cluster, check its run, and exit with the verdict
    Down(down::DownArguments),
    /// Inject a fault into a running cluster, and print its id
    Fault(live::FaultArguments),
    /// Heal faults of a running cluster
    Heal(live::HealArguments),
    /// Show the nodes, the leader and the faults of a running cluster
    Status(live::LiveArguments),
    /// Run a command in a node of a running cluster
    Exec(live::ExecArguments),
    /// Run a program that was written for Maelstrom, with Maelstrom's own options
    Maelstrom(maelstrom::MaelstromArguments),
    /// Run workloads in a fast, deterministic simulation
    Simulate(simulate::SimulateArguments),
    /// Find bugs in a system, without a workload
    Search(search::SearchArguments),
    /// Run workloads with many seeds in parallel, and group the failures
    Campaign(campaign::CampaignArguments),
    /// Merge the results of searches or campaigns that ran on several machines
    Merge(merge::MergeArguments),
    /// Compare the campaigns of two versions: new violations, availability, latency
    Diff(diff::DiffArguments),
    /// Repeat a run, and report how often its verdict reproduces
    Replay(replay::ReplayArguments),
    /// Find the smallest workload that reproduces the violation of a run
    Shrink(shrink::ShrinkArguments),
    /// Write an archive with which others can reproduce a violation
    Bundle(bundle::BundleArguments),
    /// Check a run directory or a history file
    Check(check::CheckArguments),
    /// Show the logs of a run, merged with its faults and violations
    Logs(logs::LogsArguments),
    /// Regenerate the reports of a run or history: HTML, JUnit and Markdown
    Report(report::ReportArguments),
    /// Write a workload that can gate releases, and a system file for your server
    New(new::NewArguments),
    /// Measure how well workloads detect known bugs
    Audit(audit::AuditArguments),
    /// Check workloads and system files without starting anything
    Validate(validate::ValidateArguments),
    /// Show which faults a run would inject, and when
    Plan(plan::PlanArguments),
    /// List workloads, faults, checks, systems and other names
    List(list::ListArguments),
    /// Explain a name from a workload or a report, with an example
    Explain(explain::ExplainArguments),
    /// List earlier runs
    Runs(runs::RunsArguments),
    /// Browse runs, campaigns and searches, and compare runs
    Serve(serve::ServeArguments),
    /// Remove old runs
    Prune(prune::PruneArguments),
    /// Try a system file step by step, or show which faults work on this machine
    Doctor(doctor::DoctorArguments),
    /// Clean up after runs that were killed
    Cleanup(cleanup::CleanupArguments),
    /// Convert a history to another format: Jepsen, Porcupine, or Parquet for DuckDB
    Convert(convert::ConvertArguments),
    /// Verify a certificate against its history, independently of the checker
    Verify(verify::VerifyArguments),
    /// Run a reference node, or inspect its data directory
    Node(node::NodeArguments),
    /// Generate TLS certificates for nodes and clients that you start yourself
    Certs(certs::CertsArguments),
    /// Send requests to reference nodes that you started yourself
    Kv(kv::KvArguments),
    /// Benchmark writes, reads and elections of the reference node
    BenchNode(bench_node::BenchNodeArguments),
    /// Benchmark the latency and packet rate of the relays
    BenchLinks(bench_links::BenchLinksArguments),
    /// Print the JSON Schema of a workload, a system file or a stored result
    Schema(schema::SchemaArguments),
    /// Print completions for a shell
    Completions(completions::CompletionsArguments),
    /// Write man pages
    Man(man::ManArguments),
    /// Execute a program that is killed when its parent exits (used by `run`)
    #[command(hide = true)]
    Guard(guard::GuardArguments),
    /// Start a program of a node and adopt its daemons (used by `run`)
    #[command(hide = true)]
    Keeper,
    /// Be the first process of the PID namespace of a run (used by `run`)
    #[command(hide = true)]
    FirstProcess(first_process::FirstProcessArguments),
    /// Execute a program with fault injection into its file operations (used by `run`)
    #[command(hide = true)]
    Intercept(intercept::InterceptArguments),
    /// Execute a program in the container of a node (used by `run`)
    #[command(hide = true)]
    Enter(enter::EnterArguments),
    /// Be the process on which capabilities are tried (used by `run` and `doctor`)
    #[command(hide = true)]
    Sleep(sleep::SleepArguments),
}

/// Why `plan` and `shrink` refuse a `test`.
const NO_SCHEDULE: &str = "there is no schedule, because the test requests its own faults";

/// How a command ends. `Err` ends it early, after the reason was printed.
type Exit = Result<ExitCode, ExitCode>;

/// Runs the command line and returns its exit code.
pub(crate) fn main() -> ProcessExitCode {
    if let Some(code) = starter::run(&Vec::from_iter(std::env::args_os().skip(1))) {
        return ProcessExitCode::from(code as u8);
    }
    let cli = groups::grouped(Cli::command());
    declare_secrets(&cli);
    let arguments = cli.try_get_matches();
    let command = match arguments.and_then(|found| Cli::from_arg_matches(&found)) {
        Ok(cli) => cli.command,
        Err(response) => return explain_usage(&without_set_value(response)),
    };
    // The reference node is a system under test.
    if !matches!(command, Command::Node(_)) {
        open_files::raise_limit();
    }
    let exit = match command {
        Command::Run(arguments) => run::run(&arguments),
        Command::With(arguments) => with::with(&arguments),
        Command::Up(arguments) => up::up(&arguments),
        Command::Down(arguments) => down::down(&arguments),
        Command::Fault(arguments) => live::fault(&arguments),
        Command::Heal(arguments) => live::heal(&arguments),
        Command::Status(arguments) => live::status(&arguments),
        Command::Exec(arguments) => {
            return live::exec(arguments).unwrap_or_else(|code| code as u8).into();
        }
        Command::Maelstrom(arguments) => maelstrom::maelstrom(&arguments),
        Command::Simulate(arguments) => simulate::simulate(&arguments),
        Command::Search(arguments) => search::search(&arguments),
        Command::Campaign(arguments) => campaign::campaign(&arguments),
        Command::Merge(arguments) => merge::merge(&arguments),
        Command::Diff(arguments) => diff::diff(&arguments),
        Command::Replay(arguments) => replay::replay(&arguments),
        Command::Shrink(arguments) => shrink::shrink(&arguments),
        Command::Bundle(arguments) => bundle::bundle(&arguments),
        Command::Check(arguments) => check::check(&arguments),
        Command::Logs(arguments) => logs::logs(&arguments),
        Command::Report(arguments) => report::report(&arguments),
        Command::New(arguments) => new::new(&arguments),
        Command::Audit(arguments) => audit::audit(&arguments),
        Command::Validate(arguments) => validate::validate(&arguments),
        Command::Plan(arguments) => plan::plan(&arguments),
        Command::List(arguments) => list::list(&arguments),
        Command::Explain(arguments) => explain::explain(&arguments),
        Command::Schema(arguments) => Ok(schema::schema(&arguments)),
        Command::Completions(arguments) => Ok(completions::completions(&arguments)),
        Command::Man(arguments) => man::man(&arguments),
        Command::Runs(arguments) => runs::runs(&arguments),
        Command::Serve(arguments) => serve::serve(&arguments),
        Command::Prune(arguments) => prune::prune(&arguments),
        Command::Doctor(arguments) => doctor::doctor(&arguments),
        Command::Cleanup(arguments) => cleanup::cleanup(&arguments),
        Command::Convert(arguments) => convert::convert(&arguments),
        Command::Verify(arguments) => verify::verify(&arguments),
        Command::Node(arguments) => node::node(arguments),
        Command::Certs(arguments) => certs::certs(&arguments),
        Command::Kv(arguments) => kv::kv(&arguments),
        Command::BenchNode(arguments) => bench_node::bench_node(&arguments),
        Command::BenchLinks(arguments) => bench_links::bench_links(&arguments),
        Command::Guard(arguments) => Ok(guard::guard(arguments)),
        Command::Keeper => Ok(keeper::keeper()),
        Command::FirstProcess(arguments) => Ok(first_process::first_process(&arguments)),
        Command::Intercept(arguments) => Ok(intercept::intercept(arguments)),
        Command::Enter(arguments) => Ok(enter::enter(&arguments)),
        Command::Sleep(arguments) => sleep::sleep(&arguments),
    };
    let (Ok(code) | Err(code)) = exit;
    ProcessExitCode::from(console::exit_code(code) as u8)
}

/// Keeps the secrets of the files on the command line out of all output, whatever the command.
fn declare_secrets(cli: &clap::Command) {
    let words = std::env::args_os().skip(1).filter_map(|word| word.into_string().ok());
    let own = Vec::from_iter(words.take_while(|word| word != "--"));
    // The hidden commands only start other programs.
    let command = own.first().and_then(|name| cli.find_subcommand(name));
    if !command.is_some_and(clap::Command::is_hide_set) {
        declare_named(&own);
    }
}

/// Prints the help that was asked for (exit 0), or what is wrong with the arguments (exit 2).
fn explain_usage(response: &clap::Error) -> ProcessExitCode {
    if response.use_stderr() {
        // Without clap's colours, because the message quotes the arguments.
        err!("{}", response.render().to_string().trim_end());
        return ProcessExitCode::from(ExitCode::Usage as u8);
    }
    console::note_loss(response.print());
    ProcessExitCode::from(console::exit_code(ExitCode::Valid) as u8)
}

/// Shortens an invalid `--set` to its key, because its value may hold a password.
fn without_set_value(mut error: clap::Error) -> clap::Error {
    let context = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    if context(ContextKind::InvalidArg).starts_with("--set ")
        && let Some((key, value)) = context(ContextKind::InvalidValue).split_once('=')
        && !value.is_empty()
    {
        error.insert(ContextKind::InvalidValue, ContextValue::String(format!("{key}=…")));
    }
    error
}

/// Prints an error that may show lines of a file.
fn usage_in_lines(error: String) -> ExitCode {
    err!("faultline: {}", sanitize::message(&error));
    ExitCode::Usage
}

/// Prints an error, and returns the exit code for bad usage.
fn usage(error: impl std::fmt::Display) -> ExitCode {
    fail(ExitCode::Usage, &error)
}

/// Prints an error, and returns the exit code for a run that failed.
fn run_failed(error: impl std::fmt::Display) -> ExitCode {
    fail(ExitCode::RunFailed, &error)
}

/// Prints the errors in a file, which name their own locations.
fn diagnosed(diagnostics: faultline_spec::yaml::Diagnostics) -> ExitCode {
    err!("{diagnostics}");
    ExitCode::Usage
}

/// Prints an error with its causes on one line, and returns the code.
fn fail(code: ExitCode, error: &dyn std::fmt::Display) -> ExitCode {
    err!("faultline: {}", sanitize::line(&format!("{error:#}")));
    code
}

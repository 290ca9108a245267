//! The benchmark of the checker: histories from seeds, checked by this project and, where it has
//! such an object, by the peer from crates.io, on the same files in the same run.
//!
//! ```console
//! $ cargo run --release --manifest-path checker/bench/Cargo.toml            # the table
//! $ cargo run --release --manifest-path checker/bench/Cargo.toml -- command NEW OLD
//! $ cargo run --release --manifest-path checker/bench/Cargo.toml -- scale scaling.svg
//! $ cargo run --release --manifest-path checker/bench/Cargo.toml -- stream
//! ```

mod cases;
mod command;
mod measure;
mod measured;
mod mutation_score;
mod peer;
mod plot;
mod random;
mod services;
mod simulate;
mod systems;

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::time::Instant;

use checker::history::Event;
use checker::online;
use clap::{Parser, Subcommand};

use self::cases::{Case, Target};
use self::measure::{Checker, check_here, measure};
use self::measured::Measured;
use self::plot::Series;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Benchmark of the checker beside its peers
#[derive(Debug, Parser)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Measure cases, all or those named, and print the table
    Table {
        /// Names of cases, or prefixes of names
        names: Vec<String>,
        /// Runs per case; the fastest is reported
        #[arg(long, default_value_t = 3)]
        runs: usize,
        /// Leave the peer out
        #[arg(long)]
        no_peer: bool,
    },
    /// Time `faultline check FILE` of two builds in turn, and the peer, and print the table
    #[command(name = "command")]
    Compare {
        /// The `faultline` of this build
        new: PathBuf,
        /// The `faultline` of the build before
        old: PathBuf,
        /// Names of cases, or prefixes of names
        names: Vec<String>,
        /// Runs per build and file; the fastest is reported
        #[arg(long, default_value_t = 3)]
        runs: usize,
        /// Leave the peer out
        #[arg(long)]
        no_peer: bool,
    },
    /// Measure 1, 2, 4 and 8 million operations and draw the cost as SVG
    Scale {
        /// The file to write
        output: PathBuf,
    },
    /// Plot the detection rate of planted bugs against the mutation score
    Notices {
        /// The campaign of `notices.yaml` with the correct node
        correct: PathBuf,
        /// The same with planted bugs
        #[arg(required = true)]
        bugs: Vec<PathBuf>,
        /// The file to write
        #[arg(long)]
        output: PathBuf,
    },
    /// Measure the online checker: events per second in memory, and how many clusters of values it
    /// keeps at most
    Stream,
    /// Write the history of a case
    Generate {
        /// Its name
        name: String,
        /// The file to write
        output: PathBuf,
    },
    /// Check one file and print the measurement as JSON (used by the others)
    #[command(hide = true)]
    Judge {
        name: String,
        path: PathBuf,
        #[arg(long)]
        peer: bool,
    },
    /// Run one command and print the measurement as JSON (used by `command`)
    #[command(hide = true)]
    Time {
        program: PathBuf,
        #[arg(last = true)]
        arguments: Vec<String>,
    },
}

fn main() -> Result<()> {
    let all = || Command::Table { names: vec![], runs: 3, no_peer: false };
    match Arguments::parse().command.unwrap_or_else(all) {
        Command::Table { names, runs, no_peer } => table(&names, runs, !no_peer),
        Command::Compare { new, old, names, runs, no_peer } => {
            compare([&new, &old], &names, runs, !no_peer)
        }
        Command::Time { program, arguments } => {
            Ok(serde_json::to_writer(io::stdout(), &command::time_here(&program, &arguments)?)?)
        }
        Command::Scale { output } => scale(&output),
        Command::Notices { correct, bugs, output } => {
            std::fs::write(output, mutation_score::svg(&correct, &bugs)?)?;
            Ok(())
        }
        Command::Stream => stream(),
        Command::Generate { name, output } => {
            let case = Case::named(&name).ok_or("no case of this name")?;
            generate(case, case.load.operations, &output)
        }
        Command::Judge { name, path, peer } => {
            let case = Case::named(&name).ok_or("no case of this name")?;
            let checker = if peer { Checker::Peer } else { Checker::Ours };
            serde_json::to_writer(io::stdout(), &check_here(checker, case, &path)?)?;
            Ok(())
        }
    }
}

fn generate(case: &Case, operations: usize, path: &Path) -> Result<()> {
    let mut out = BufWriter::with_capacity(1 << 20, File::create(path)?);
    case.write(operations, &mut out)?;
    out.flush()?;
    Ok(())
}

fn table(names: &[String], runs: usize, with_peer: bool) -> Result<()> {
    let directory = tempfile::tempdir()?;
    println!("{HEAD}");
    println!("{}|", "|---".repeat(11));
    for case in Case::chosen(names) {
        let path = directory.path().join(case.name);
        generate(case, case.load.operations, &path)?;
        let ours = measure(Checker::Ours, case, &path, runs);
        let peer = (with_peer && case.has_peer()).then(|| measure(Checker::Peer, case, &path, 1));
        println!("{}", row(case, &ours, peer.as_ref()));
        std::fs::remove_file(&path)?;
    }
    Ok(())
}

fn compare(builds: [&Path; 2], names: &[String], runs: usize, with_peer: bool) -> Result<()> {
    let directory = tempfile::tempdir()?;
    println!("{}\n{}|", command::HEAD, "|---".repeat(13));
    for case in Case::chosen(names) {
        let path = directory.path().join(format!("{}.jsonl", case.name));
        generate(case, case.load.operations, &path)?;
        let timings = command::time_in_turn(builds, case, &path, runs)?;
        let peer = (with_peer && case.has_peer()).then(|| command::time_peer(case, &path, runs));
        println!("{}", command::row(case, &timings, peer.as_ref()));
        std::fs::remove_file(&path)?;
    }
    Ok(())
}

const HEAD: &str = "| history | verdict | read s | check s | check CPU s | CPU s | peak MB | bytes/op | target | porcupine-rs check s | ratio |";

fn row(case: &Case, ours: &Measured, peer: Option<&Measured>) -> String {
    let (target, took) = match case.target {
        Target::Check(seconds) => (format!("check {seconds}"), Some((seconds, ours.check))),
        Target::File(seconds) => {
            (format!("file {seconds}"), Some((seconds, ours.read + ours.check)))
        }
        Target::None => (String::new(), None),
    };
    let met = took.map_or("", |(target, took)| if took <= target { " met" } else { " missed" });
    let (peer, ratio) = match peer {
        None => (String::new(), String::new()),
        Some(peer) if !peer.is_decided() => (peer.verdict.clone(), String::new()),
        Some(peer) => (format!("{:.3}", peer.check), ratio(peer.check, ours.check)),
    };
    format!(
        "| {} | {} | {:.3} | {:.4} | {:.4} | {:.2} | {:.0} | {:.0} | {target}{met} | {peer} | {ratio} |",
        case.name,
        case.marked(&ours.verdict),
        ours.read,
        ours.check,
        ours.check_cpu,
        ours.cpu,
        ours.peak_bytes as f64 / 1e6,
        ours.peak_bytes as f64 / case.load.operations as f64,
    )
}

/// Formats how many times longer another checker took. Returns an empty text if there is no time.
fn ratio(other: f64, ours: f64) -> String {
    match other / ours.max(1e-6) {
        0.0 => String::new(),
        few if few < 10.0 => format!("{few:.2}x"),
        many => format!("{many:.0}x"),
    }
}

fn stream() -> Result<()> {
    for name in ["unique-1m-10c", "unique-1m-100c"] {
        let case = Case::named(name).ok_or("no case of this name")?;
        let mut text = Vec::new();
        case.write(case.load.operations, &mut text)?;
        let lines = text.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
        let events: Vec<Event> =
            lines.map(serde_json::from_slice).collect::<std::result::Result<_, _>>()?;
        let mut best = f64::MAX;
        let mut live = 0;
        for _ in 0..3 {
            let mut checker = online::Registers::default();
            let began = Instant::now();
            for (number, event) in events.iter().enumerate() {
                if checker.push(event)?.is_some() {
                    return Err("a valid history was convicted".into());
                }
                if number % 1024 == 0 {
                    live = live.max(checker.live());
                }
            }
            best = best.min(began.elapsed().as_secs_f64());
        }
        let rate = events.len() as f64 / best / 1e6;
        println!("{name}: {rate:.1} M events/s, at most {live} live clusters");
    }
    Ok(())
}

/// The cases in the plot.
const SCALED: [&str; 4] = ["unique-1m-100c", "queue-1m-10c", "stack-1m-10c", "list-append-1m"];

fn scale(output: &Path) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let mut all = Vec::new();
    for case in SCALED.iter().filter_map(|name| Case::named(name)) {
        let mut points = Vec::new();
        for millions in [1, 2, 4, 8] {
            let operations = millions * 1_000_000;
            let path = directory.path().join(case.name);
            generate(case, operations, &path)?;
            let measured = measure(Checker::Ours, case, &path, 3);
            println!(
                "{} {millions} M: check {:.3} s, {}",
                case.name, measured.check, measured.verdict
            );
            points.push((operations, measured.check));
        }
        all.push(Series { name: case.model.name().to_string(), points });
    }
    std::fs::write(output, plot::svg(&all))?;
    Ok(())
}

//! Runs the benchmark. Each history is checked in its own process, so that memory is measured from
//! zero and may run out.

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use checker::models::Family;
use checker::verdict::Verdict;

use crate::cases::Case;
use crate::measured::{Measured, cpu_seconds, peak_bytes};
use crate::peer;

/// The program that checks a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Checker {
    /// This project.
    Ours,
    /// porcupine-rs.
    Peer,
}

/// The memory limit of the peer, in bytes of address space.
const PEER_MEMORY_BYTES: u64 = 8 << 30;

/// Checks a file in child processes. Returns the best of all runs, separately for each number,
/// because other work on the machine disturbs them at different times.
pub fn measure(checker: Checker, case: &Case, path: &Path, runs: usize) -> Measured {
    let results = (0..runs).map(|_| in_child(checker, case, path));
    results.reduce(Measured::best_of).expect("there is at least one run")
}

fn in_child(checker: Checker, case: &Case, path: &Path) -> Measured {
    let own = std::env::current_exe().expect("the name of this program is known");
    let mut child = Command::new(own);
    child.args(["judge", case.name]).arg(path);
    if checker == Checker::Peer {
        child.arg("--peer");
    }
    match child.output() {
        Ok(output) if output.status.success() => serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|error| Measured::failed(format!("no result: {error}"))),
        Ok(output) => {
            let words = String::from_utf8_lossy(&output.stderr);
            let is_memory = words.contains("memory allocation");
            let why = if is_memory { "out of memory".into() } else { output.status.to_string() };
            Measured::failed(why)
        }
        Err(error) => Measured::failed(error.to_string()),
    }
}

/// Checks a file in this process.
pub fn check_here(
    checker: Checker,
    case: &Case,
    path: &Path,
) -> Result<Measured, Box<dyn std::error::Error>> {
    match checker {
        Checker::Ours => ours(case, path),
        Checker::Peer => {
            let limit = Some(PEER_MEMORY_BYTES);
            let limit = rustix::process::Rlimit { current: limit, maximum: limit };
            rustix::process::setrlimit(rustix::process::Resource::As, limit)?;
            let (verdict, check) = peer::run_checker(path)?;
            let cpu = cpu_seconds();
            let peak_bytes = peak_bytes();
            Ok(Measured { verdict: verdict.into(), check, cpu, peak_bytes, ..Measured::default() })
        }
    }
}

fn ours(case: &Case, path: &Path) -> Result<Measured, Box<dyn std::error::Error>> {
    let began = Instant::now();
    let history = checker::history::History::read(path)?;
    let read = began.elapsed().as_secs_f64();
    let began = Instant::now();
    let before = cpu_seconds();
    let report = match case.model.family() {
        Family::Property => {
            let options = serde_json::from_value(case.options())?;
            checker::check_with(&history, case.model, &options)
        }
        _ => checker::check(&history, case.model),
    };
    let check = began.elapsed().as_secs_f64();
    let verdict = match report.verdict {
        Verdict::Valid => "valid",
        Verdict::Unknown => "unknown",
        Verdict::Invalid => "invalid",
    };
    let cpu = cpu_seconds();
    let check_cpu = cpu - before;
    let peak_bytes = peak_bytes();
    Ok(Measured { verdict: verdict.into(), read, check, check_cpu, cpu, peak_bytes })
}

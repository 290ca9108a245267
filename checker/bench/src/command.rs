//! Times the command that users run, `faultline check FILE`, from its start to its exit.

use std::error::Error;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use nix::sys::resource::{Resource, UsageWho, getrusage, setrlimit};
use nix::sys::time::TimeValLike;
use serde::{Deserialize, Serialize};

use crate::cases::Case;
use crate::measure::{Checker, measure};
use crate::measured::Measured;

/// The head of the table. Each ratio is the CPU time of the new build divided by that of the other.
pub const HEAD: &str = "| history | verdict | s | CPU s | peak MB | old verdict | old s \
                        | old CPU s | old peak MB | ratio | porcupine-rs CPU s \
                        | porcupine-rs peak MB | ratio |";

/// The kernel kills a command after so many seconds of CPU time.
const CPU_SECONDS_MAX: u64 = 120;
/// A command that takes more seconds runs only once.
const REPEATED_SECONDS_MAX: f64 = 10.0;

/// The measurements of one command.
#[derive(Debug, Serialize, Deserialize)]
pub struct Timing {
    /// What its exit code means.
    verdict: String,
    seconds: f64,
    cpu_seconds: f64,
    peak_bytes: u64,
}

/// Lets two builds check a file in turn, so that other work on the machine disturbs both alike.
/// Returns the best of each number.
pub fn time_in_turn(
    builds: [&Path; 2],
    case: &Case,
    path: &Path,
    runs: usize,
) -> Result<[Timing; 2], Box<dyn Error>> {
    let mut best = [time(builds[0], case, path)?, time(builds[1], case, path)?];
    for _ in 1..runs {
        for (build, best) in builds.iter().zip(&mut best) {
            if best.seconds <= REPEATED_SECONDS_MAX {
                best.keep_best(&time(build, case, path)?);
            }
        }
    }
    Ok(best)
}

/// Measures the peer from file to verdict, in its own process. Returns the best of each number.
pub fn time_peer(case: &Case, path: &Path, runs: usize) -> Measured {
    let first = measure(Checker::Peer, case, path, 1);
    if runs == 1 || !first.is_decided() || first.check > REPEATED_SECONDS_MAX {
        return first;
    }
    first.best_of(measure(Checker::Peer, case, path, runs - 1))
}

/// Runs a command as the only child of this process, so that the usage of all children is its own.
pub fn time_here(program: &Path, arguments: &[String]) -> Result<Timing, Box<dyn Error>> {
    setrlimit(Resource::RLIMIT_CPU, CPU_SECONDS_MAX, CPU_SECONDS_MAX)?;
    let began = Instant::now();
    let status = Command::new(program).args(arguments).stdout(Stdio::null()).status()?;
    let seconds = began.elapsed().as_secs_f64();
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let verdict = match status.code() {
        Some(0) => "valid".into(),
        Some(1) => "invalid".into(),
        Some(3) => "unknown".into(),
        _ => status.to_string(),
    };
    let cpu_seconds = (usage.user_time() + usage.system_time()).num_microseconds() as f64 / 1e6;
    Ok(Timing { verdict, seconds, cpu_seconds, peak_bytes: usage.max_rss() as u64 * 1024 })
}

/// Formats the row of a case.
pub fn row(case: &Case, [new, old]: &[Timing; 2], peer: Option<&Measured>) -> String {
    let cells = |Timing { verdict, seconds, cpu_seconds, peak_bytes }: &Timing| {
        let verdict = case.marked(verdict);
        let megabytes = *peak_bytes as f64 / 1e6;
        format!("{verdict} | {seconds:.3} | {cpu_seconds:.3} | {megabytes:.0}")
    };
    let peer = match peer {
        Some(peer) if peer.is_decided() => {
            let megabytes = peer.peak_bytes as f64 / 1e6;
            format!("{:.3} | {megabytes:.0} | {:.2}", peer.cpu, new.cpu_seconds / peer.cpu)
        }
        Some(peer) => format!("{} | |", peer.verdict),
        None => "| |".into(),
    };
    let ratio = new.cpu_seconds / old.cpu_seconds;
    format!("| {} | {} | {} | {ratio:.2} | {peer} |", case.name, cells(new), cells(old))
}

fn time(build: &Path, case: &Case, path: &Path) -> Result<Timing, Box<dyn Error>> {
    let mut timer = Command::new(std::env::current_exe()?);
    timer.arg("time").arg(build).args(["--", "check"]).arg(path).args(case.flags());
    let output = timer.output()?;
    if !output.status.success() {
        let reason = String::from_utf8_lossy(&output.stderr);
        return Err(format!("cannot run {}: {}", build.display(), reason.trim()).into());
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}

impl Timing {
    fn keep_best(&mut self, other: &Self) {
        self.seconds = self.seconds.min(other.seconds);
        self.cpu_seconds = self.cpu_seconds.min(other.cpu_seconds);
        self.peak_bytes = self.peak_bytes.min(other.peak_bytes);
    }
}

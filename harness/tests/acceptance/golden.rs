//! Exit codes, fingerprints and JSON stay as the files in `tests/samples/golden/` have them.
//!
//! Such a file has shell commands, each after `$ ` and followed by its result. They run in a copy
//! of `tests/samples/`. JSON is written as YAML, so that a difference is easy to read.
//!
//! To add a case, add its command. This rewrites the results, after which `git diff` must show only
//! what you intended:
//!
//! ```console
//! $ FAULTLINE_UPDATE=1 cargo test --test acceptance golden
//! ```
//!
//! `FAULTLINE_BINARY` names another binary to run, such as a released one. Fingerprints and
//! `only lacks evidence` always come from this build's library, because `check` prints neither.
//!
//! Most commands have `--no-notices`: mutation testing has a time budget, so its counts depend on
//! the speed of the machine. Those of a simulated run do not. `reported/slow-verify.jsonl` is left
//! out, because it ends at a time limit.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use checker::analysis::{Judgement, Unknown};
use checker::fingerprint::fingerprints;
use test_support::{Place, RELEASES, repository, text, unpack_release, updates_files};

const PROMPT: &str = "$ ";

#[test]
fn stored_samples_give_the_results_of_their_golden_files() {
    let place = copy_of_samples();
    let files = glob::glob(&repository("harness/tests/samples/golden/*.txt")).unwrap();
    let files = Vec::from_iter(files.map(Result::unwrap));
    assert!(!files.is_empty());
    let mut differences = String::new();
    for file in files {
        let current = transcript(&place, &std::fs::read_to_string(&file).unwrap());
        if updates_files() {
            std::fs::write(&file, &current).unwrap();
        }
        differences += &difference(&file, &place.file("current.txt", &current));
    }
    assert!(differences.is_empty(), "{differences}\nIf that is intended, set FAULTLINE_UPDATE=1.");
}

/// Copies the samples, with a directory for each release, the checker's in `recordings`, and the
/// binary as `bin/faultline`.
fn copy_of_samples() -> Place {
    let place = Place::new();
    let sources = ["harness/tests/samples/.", "checker/tests/recordings"].map(repository);
    assert!(
        Command::new("cp").arg("-r").args(sources).arg(place.path()).status().unwrap().success()
    );
    for release in RELEASES {
        unpack_release(release, place.path());
    }
    let binary = std::env::var_os("FAULTLINE_BINARY");
    let binary = binary.map_or_else(|| env!("CARGO_BIN_EXE_faultline").into(), PathBuf::from);
    std::fs::create_dir(place.path().join("bin")).unwrap();
    std::os::unix::fs::symlink(binary, place.path().join("bin/faultline")).unwrap();
    place
}

/// Runs the commands of a golden file, and returns the file with their current results.
fn transcript(place: &Place, golden: &str) -> String {
    let mut transcript = String::new();
    for command in golden.lines().filter_map(|line| line.strip_prefix(PROMPT)) {
        writeln!(transcript, "{PROMPT}{command}").unwrap();
        let result = describe(&run(place, command));
        for line in result.replace(place.path().to_str().unwrap(), "SAMPLES").lines() {
            writeln!(transcript, "{}", format!("  {line}").trim_end()).unwrap();
        }
    }
    transcript
}

/// The environment is empty, because variables of terminals and of CI change the output.
fn run(place: &Place, command: &str) -> Output {
    let path = format!("{}/bin:{}", place.path().display(), std::env::var("PATH").unwrap());
    let mut shell = Command::new("sh");
    shell.args(["-c", command]).current_dir(place.path()).stdin(Stdio::null());
    shell.env_clear().env("PATH", path).env("HOME", place.path()).output().unwrap()
}

fn describe(output: &Output) -> String {
    let mut result = format!("{}\n", output.status);
    for line in String::from_utf8_lossy(&output.stderr).lines() {
        writeln!(result, "stderr: {line}").unwrap();
    }
    if let Ok(run_verdict) = serde_json::from_slice(&output.stdout) {
        result += &conclusions(&run_verdict);
    }
    match serde_json::from_slice::<serde_yaml::Value>(&output.stdout) {
        Ok(json) => result + &serde_yaml::to_string(&json).unwrap(),
        Err(_) => result + &String::from_utf8_lossy(&output.stdout),
    }
}

/// Lists what `--allow-known` matches, what campaigns group by, and what `--retries` asks.
fn conclusions(run_verdict: &Judgement) -> String {
    let mut lines = String::new();
    let first = run_verdict.first_fingerprint();
    for fingerprint in fingerprints(run_verdict) {
        let is_first = first.as_ref() == Some(&fingerprint);
        let label = if is_first { "first fingerprint" } else { "fingerprint" };
        writeln!(lines, "{label}: {fingerprint}").unwrap();
    }
    if let Some(unknown) = Unknown::of(run_verdict) {
        writeln!(lines, "only lacks evidence: {}", unknown.only_lacks_evidence()).unwrap();
    }
    lines
}

/// Returns the lines that differ, each group of them below its command.
fn difference(golden: &Path, current: &Path) -> String {
    let mut diff = Command::new("diff");
    diff.args(["--unified", "--show-function-line=^\\$ "]).args([golden, current]);
    text(&diff.output().unwrap())
}

//! Executes a run as a child process.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use checker::analysis::{Judgement, Unknown};
use checker::timeline::host;
use checker::verdict::ExitCode;
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_text};
use faultline_base::child::wait_within;
use faultline_base::console::err;
use faultline_base::output_file;
use faultline_base::run_directory::logs::kinds;
use faultline_base::sanitize;
use faultline_os::ledger::cleanup;
use faultline_os::processes::{OURSELVES, fingerprint, guarded};
use faultline_os::resources::{self, Resource};
use rustix::process::{Pid, Signal, kill_process};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::conclusion::may_repeat;
use super::plan::RunPlan;

/// The directory beside the runs in which they share prepared clusters.
pub(super) const PREPARED: &str = "prepared";
/// The file beside a run directory with the standard error of its process.
pub const MESSAGES: &str = "messages.txt";
/// How often to look whether a run is to be interrupted.
const POLL: Duration = Duration::from_millis(50);
/// How much of the messages of a failed run is read, in bytes.
const MESSAGES_MAX: u64 = 4096;
/// The host counts as slow for a run that lost this fraction of its time.
const LOST_FRACTION_MIN: f64 = 0.1;
/// Variables that make a run report to CI. The parent process reports for all runs.
const CI_VARIABLES: [&str; 2] = ["GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY"];

/// The work that a run may leave out, because its planner does not need it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shortcuts {
    /// The mutation score takes a tenth of the CPU time of a run that passes.
    pub(crate) skips_mutation_score: bool,
    /// No further rule begins after a certain violation.
    pub(crate) ends_after_violation: bool,
    /// The run ends without watching the healed system.
    pub(crate) skips_watch: bool,
    /// A run that passes gets no report, because it leaves only one line.
    pub(crate) skips_report_of_pass: bool,
}

impl Default for Shortcuts {
    fn default() -> Self {
        Self {
            skips_mutation_score: false,
            ends_after_violation: false,
            skips_watch: false,
            skips_report_of_pass: true,
        }
    }
}

/// A run that has ended.
#[derive(Debug)]
pub struct Run {
    pub plan: RunPlan,
    /// The verdict. See [`ExitCode`].
    pub(crate) exit_code: ExitCode,
    /// How long the process took.
    pub(crate) took: Duration,
    /// The attempts before it. Their run directories are in the same directory.
    pub(crate) earlier: Vec<Attempt>,
    /// The directory of this run alone.
    pub(crate) directory: PathBuf,
    /// The run directory, and the result with its checks, violations and metrics. None if the run
    /// itself failed.
    pub result: Option<RunResult>,
    /// Why the run itself failed.
    pub error: Option<String>,
    /// Whether the runner, or this run, was asked to stop before the run ended.
    pub(crate) was_interrupted: bool,
}

/// An attempt that lacked evidence on a slow host, and was repeated.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Attempt {
    /// Why it was unknown.
    pub reason: String,
    /// How long it took, in milliseconds.
    pub took_ms: u64,
    /// The check that gave the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unknown_check: Option<String>,
}

/// What `faultline run --json` says of a run.
#[derive(Debug, Deserialize)]
pub struct RunResult {
    /// The run directory.
    pub directory: PathBuf,
    #[serde(rename = "judgement")]
    pub run_verdict: Judgement,
}

/// What `faultline run --json` says of the attempts that `--retries` has repeated.
#[derive(Deserialize)]
struct Retried {
    earlier: Vec<RetriedAttempt>,
}

#[derive(Deserialize)]
struct RetriedAttempt {
    reason: String,
    seconds: f64,
}

/// What `faultline run --json` says of a run that failed.
#[derive(Deserialize)]
struct FailedRun {
    error: String,
    shortage: Option<Resource>,
}

impl RunPlan {
    /// Executes the run in `<out>/<id>`, and waits for its end. The caller has found out that
    /// this machine can run the workload.
    ///
    /// When `stop` is cancelled, the run heals its faults and is checked on what it has. If this
    /// process is killed, the run and its nodes end with it. Errors are those of starting the
    /// process, of its files, and a shortage of the host, which says nothing about the plan.
    pub(crate) fn execute(
        self,
        out: &Path,
        shortcuts: Shortcuts,
        stop: &CancellationToken,
    ) -> anyhow::Result<Run> {
        resources::check(out)?;
        let directory = out.join(self.id());
        std::fs::create_dir_all(&directory)?;
        let output = directory.join("result.json");
        let messages = directory.join(MESSAGES);

        let mut command = self.child(&directory, &out.join(PREPARED), shortcuts)?;
        command.stdout(output_file::create(&output)?).stderr(output_file::create(&messages)?);
        let began = Instant::now();
        let status = wait(command.spawn()?, stop)?;
        // A scheduler terminates all processes of a job, and may reach this one after its child.
        let was_terminated = status.signal() == Some(Signal::TERM.as_raw());
        let took = began.elapsed();
        let was_interrupted = stop.is_cancelled() || was_terminated;

        let result: Option<RunResult> = last_line(&output);
        let error = match result {
            Some(_) => None,
            None => {
                let reported = run_error(&output)?;
                // A shortage may have kept the run from reporting it, so check the host again.
                resources::check(out)?;
                Some(match reported {
                    Some(message) => without_directory(&message, &directory).into(),
                    None => {
                        let message = last_message(&messages)?;
                        format!("{status}: {}", without_directory(&message, &directory))
                    }
                })
            }
        };
        // A pass or violation without a result counts as a failed run.
        let exit_code = match (exit_code(status), &result) {
            (ExitCode::Valid | ExitCode::Violation, None) => ExitCode::RunFailed,
            (code, _) => code,
        };
        let earlier = retried_attempts(&output);
        Ok(Run { plan: self, exit_code, took, earlier, directory, result, error, was_interrupted })
    }

    /// Builds the command that executes the run with this same binary.
    fn child(
        &self,
        directory: &Path,
        prepared: &Path,
        shortcuts: Shortcuts,
    ) -> io::Result<Command> {
        let mut arguments = self.arguments();
        arguments.extend(["--json".into(), format!("--out={}", directory.display())]);
        if shortcuts.skips_report_of_pass {
            arguments.push("--report-failures-only".into());
        }
        if self.variant.simulated {
            arguments.push("--trial".into());
        } else {
            let hash = fingerprint(Path::new(OURSELVES)).map_err(io::Error::other)?;
            arguments.push(format!("--trial={hash}"));
            arguments.push(format!("--prepared={}", prepared.display()));
            if shortcuts.skips_mutation_score {
                arguments.push("--no-notices".into());
            }
            if shortcuts.skips_watch {
                arguments.push("--no-watch".into());
            }
            if shortcuts.ends_after_violation {
                arguments.push("--end-after-violation".into());
            }
        }

        let mut command = guarded(Path::new(OURSELVES), arguments);
        command.envs(sanitize::secrets::variables());
        for variable in CI_VARIABLES {
            command.env_remove(variable);
        }
        // In its own process group, so that Ctrl-C reaches only this process, which passes it on.
        command.stdin(Stdio::null()).process_group(0);
        Ok(command)
    }
}

impl Run {
    /// Returns why the verdict is unknown, if it is.
    pub(crate) fn unknown(&self) -> Option<Unknown<'_>> {
        Unknown::of(&self.result.as_ref()?.run_verdict)
    }

    /// Returns the name of the check that made the verdict unknown, if one did.
    pub(crate) fn unknown_check(&self) -> Option<String> {
        Some(self.unknown()?.check.name.clone())
    }

    /// Whether the verdict is unknown, and fewer parallel runs might have helped.
    pub(super) fn is_unknown_on_slow_host(&self) -> bool {
        let report = self.result.as_ref().and_then(|result| result.run_verdict.check(host::NAME));
        let lost = report.and_then(|it| it.figures.get(host::LOST)?.as_u64());
        let was_slow = lost.map(Duration::from_nanos) > Some(self.took.mul_f64(LOST_FRACTION_MIN));
        self.unknown().is_some_and(|unknown| was_slow || unknown.is_due_to_host())
    }

    /// Whether the runs beside it may be all that kept it from a verdict: the host was too slow, or
    /// the run itself failed, as it does if a node is not ready in time.
    pub(super) fn may_be_crowded_out(&self) -> bool {
        let Some(result) = &self.result else { return true };
        self.unknown().is_some_and(|unknown| unknown.is_only_due_to_host())
            || self.is_unknown_on_slow_host() && may_repeat(&result.run_verdict)
    }

    /// Returns all attempts up to this one.
    pub(super) fn into_attempts(mut self) -> Vec<Attempt> {
        let reason = self.unknown().map(|it| it.to_string());
        let reason = reason.or_else(|| self.error.clone()).unwrap_or_default();
        let took_ms = self.took.as_millis() as u64;
        let unknown_check = self.unknown_check();
        self.earlier.push(Attempt { reason, took_ms, unknown_check });
        self.earlier
    }

    /// Returns the run directory, also of a run that failed.
    pub(crate) fn directory(&self) -> Option<PathBuf> {
        let latest = || std::fs::canonicalize(self.directory.join("latest")).ok();
        self.result.as_ref().map(|result| result.directory.clone()).or_else(latest)
    }

    /// If it passed, notes its kinds of log lines in the `directory` of its campaign or search.
    pub(crate) fn note_logs(&self, directory: &Path) {
        let has_passed = self.exit_code == ExitCode::Valid && !self.plan.variant.simulated;
        if !has_passed {
            return;
        }
        let Some(run) = self.directory() else { return };
        if let Err(error) = kinds::add_passing_run(directory, &run) {
            err!("faultline: warning: cannot compare logs with those of a passing run: {error}");
        }
    }

    /// Removes everything that the run left on disk.
    pub(crate) fn discard(&self) -> io::Result<()> {
        std::fs::remove_dir_all(&self.directory)
    }
}

/// Ends the processes that a killed run left, and removes its directory.
pub(crate) fn remove_killed_run(directory: &Path) -> anyhow::Result<()> {
    let report = cleanup(directory)?;
    ensure!(report.running.is_empty(), "{} is still running", directory.display());
    ensure!(report.failed.is_empty(), "{}", report.failed.join("; "));
    std::fs::remove_dir_all(directory)
        .with_context(|| format!("cannot remove {}", directory.display()))
}

/// Waits for a process, and interrupts it once when `stop` is cancelled.
fn wait(mut child: Child, stop: &CancellationToken) -> io::Result<ExitStatus> {
    while !stop.is_cancelled() {
        if let Some(status) = wait_within(&mut child, POLL)? {
            return Ok(status);
        }
    }
    let _ = kill_process(Pid::from_child(&child), Signal::TERM);
    child.wait()
}

/// Returns the exit code of a run. One that a signal ended has failed.
fn exit_code(status: ExitStatus) -> ExitCode {
    let known = |code: &ExitCode| status.code() == Some(*code as i32);
    ExitCode::ALL.into_iter().find(known).unwrap_or(ExitCode::RunFailed)
}

/// Reads the output of `faultline run --json`. The result is the last line.
fn last_line<T: DeserializeOwned>(output: &Path) -> Option<T> {
    let text = read_text(output, RECORDED_MIB_MAX).ok()?;
    serde_json::from_str(text.lines().last()?).ok()
}

fn retried_attempts(output: &Path) -> Vec<Attempt> {
    let Some(Retried { earlier }) = last_line(output) else { return Vec::new() };
    let attempts = earlier.into_iter().map(|RetriedAttempt { reason, seconds }| Attempt {
        reason,
        took_ms: (seconds * 1e3) as u64,
        unknown_check: None,
    });
    attempts.collect()
}

/// Reads why the run failed from the output of `faultline run --json`. Fails if it was a shortage.
fn run_error(output: &Path) -> anyhow::Result<Option<String>> {
    let Some(FailedRun { error, shortage }) = last_line(output) else { return Ok(None) };
    let error = sanitize::line(&error);
    if shortage.is_some() {
        bail!(error);
    }
    Ok(Some(error))
}

/// Removes `run DIRECTORY: ` from an error, so that the same error of two runs is the same text.
fn without_directory<'a>(message: &'a str, directory: &Path) -> &'a str {
    let rest = message.strip_prefix(&format!("run {}", directory.display()));
    rest.and_then(|rest| rest.split_once(": ")).map_or(message, |(_, error)| error)
}

/// Returns the first line that is not blank in the last [`MESSAGES_MAX`] bytes of a file.
fn last_message(messages: &Path) -> io::Result<String> {
    let mut file = File::open(messages)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(MESSAGES_MAX)))?;
    let mut bytes = Vec::new();
    file.take(MESSAGES_MAX).read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    let message = text.lines().find(|line| !line.trim().is_empty()).unwrap_or("no message");
    Ok(sanitize::line(&message.trim_start_matches("faultline: ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_of_a_failed_run_is_its_first_line_without_the_name_of_the_program() {
        let place = tempfile::tempdir().unwrap();
        let file = place.path().join("messages.txt");
        std::fs::write(&file, "\nfaultline: no such file\x1b[2J\nmore\n").unwrap();
        let message = last_message(&file).unwrap();
        assert!(message.starts_with("no such file") && !message.contains('\x1b'), "{message}");
        std::fs::write(&file, "").unwrap();
        assert_eq!(last_message(&file).unwrap(), "no message");
    }
}

//! A trial: one run, as a process of its own.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use checker::fingerprint::fingerprints;
use checker::properties::host;
use checker::verdict::{ExitCode, Judgement, Verdict};
use faultline_base::bounded_file::{RECORDED_MIB_MAX, read_text};
use faultline_base::sabotage::Sabotage;
use faultline_base::sanitize;
use faultline_os::processes::{OURSELVES, fingerprint, guarded};
use rustix::process::{Pid, Signal, kill_process};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use tokio_util::sync::CancellationToken;

/// How often to look whether a trial has ended.
const POLL: Duration = Duration::from_millis(10);
/// How much of the messages of a failed trial is read, in bytes.
const MESSAGES_MAX: u64 = 4096;
/// How much of the name of a workload is in the name of a folder, in characters.
const NAME_MAX: usize = 40;
/// Variables that make a run report to CI. The campaign reports for all of its trials.
const CI_VARIABLES: [&str; 2] = ["GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY"];

/// What a trial runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TrialPlan {
    /// The workload file.
    pub workload: PathBuf,
    pub seed: u64,
    #[serde(flatten)]
    pub variant: Variant,
}

/// What a trial changes of the workload and of the system under test.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Variant {
    /// The planted bug (`--plant`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plant: Option<String>,
    /// The mutant of the harness (`--sabotage`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sabotage: Option<Sabotage>,
    /// Whether the trial is simulated (`faultline simulate`).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub simulated: bool,
    /// The program of the nodes (`--node-bin`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<PathBuf>,
    /// Values of the workload, as in `clients.rate=500/s` (`--set`).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<String>,
    /// The version of workload and program, where results of different versions must not mix.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
}

/// A trial that has ended.
#[derive(Debug)]
pub struct Trial {
    pub plan: TrialPlan,
    /// The verdict. See [`ExitCode`].
    pub exit_code: ExitCode,
    /// How long the process took.
    pub took: Duration,
    /// The folder of this trial alone.
    pub folder: PathBuf,
    /// The run directory, and the judgement with its checks, violations and figures. None if the
    /// run itself failed.
    pub result: Option<TrialResult>,
    /// Why the run itself failed.
    pub error: Option<String>,
}

/// What `faultline run --json` says of a run.
#[derive(Debug, Deserialize)]
pub struct TrialResult {
    /// The run directory.
    pub directory: PathBuf,
    pub judgement: Judgement,
}

impl TrialPlan {
    /// Returns a name for the trial that is a good file name: the same for the same plan, another
    /// one for any other plan.
    pub fn id(&self) -> String {
        let text = serde_json::to_vec(self).expect("plans always serialise");
        let hash = Sha256::digest(text);
        let hash: String = hash.iter().take(4).map(|byte| format!("{byte:02x}")).collect();
        let name: String = self.name().chars().take(NAME_MAX).collect();
        format!("{name}-{}-{hash}", self.seed)
    }

    /// Returns the name of the workload: its file without folder and ending.
    pub fn name(&self) -> String {
        sanitize::line(&self.workload.file_stem().unwrap_or_default().to_string_lossy())
    }

    /// Returns the workload with what is changed of it: all but the seed.
    pub fn title(&self) -> String {
        let Variant { plant, sabotage, simulated, program, settings, revision: _ } = &self.variant;
        let program = program.iter().map(|program| program.display().to_string());
        let simulated = simulated.then(|| "simulated".to_string());
        let sabotage = sabotage.map(|mutant| mutant.name());
        let changes = plant.iter().cloned().chain(sabotage).chain(program).chain(settings.clone());
        let changes: Vec<_> = changes.chain(simulated).collect();
        match changes.is_empty() {
            true => self.name(),
            false => format!("{} ({})", self.name(), changes.join(", ")),
        }
    }

    /// Returns the arguments of `faultline` that perform this trial.
    pub fn arguments(&self) -> Vec<String> {
        let command = if self.variant.simulated { "simulate" } else { "run" };
        let mut arguments = vec![command.into(), self.workload.display().to_string()];
        arguments.extend([format!("--seed={}", self.seed), "--repeat=1".into()]);
        let Variant { plant, sabotage, program, settings, .. } = &self.variant;
        arguments.extend(plant.iter().map(|bug| format!("--plant={bug}")));
        arguments.extend(sabotage.map(|mutant| format!("--sabotage={}", mutant.name())));
        arguments.extend(program.iter().map(|path| format!("--node-bin={}", path.display())));
        arguments.extend(settings.iter().map(|setting| format!("--set={setting}")));
        arguments
    }

    /// Returns the command that repeats the trial.
    pub fn command(&self) -> String {
        let quote = |text| shlex::try_quote(text).unwrap_or_default();
        let arguments = self.arguments();
        let quoted = arguments.iter().map(|argument| match argument.split_once('=') {
            Some((option, value)) if option.starts_with("--") => {
                format!("{option}={}", quote(value))
            }
            _ => quote(argument).into_owned(),
        });
        format!("faultline {}", quoted.collect::<Vec<_>>().join(" "))
    }

    /// Performs the trial in `<out>/<id>`, and waits for its end. The caller has found out that
    /// this machine can run the workload.
    ///
    /// When `stop` is cancelled, the run heals its faults and is judged on what it has. If this
    /// process is killed, the trial and its nodes end with it. Errors are those of starting the
    /// process and of its files.
    pub fn perform(self, out: &Path, stop: &CancellationToken) -> io::Result<Trial> {
        let folder = out.join(self.id());
        std::fs::create_dir_all(&folder)?;
        let [output, messages] = ["result.json", "messages.txt"].map(|name| folder.join(name));
        let mut arguments = self.arguments();
        // A trial that passed leaves one line.
        arguments.extend(["--json".into(), "--report-failures-only".into()]);
        arguments.push(format!("--out={}", folder.display()));
        if !self.variant.simulated {
            let hash = fingerprint(Path::new(OURSELVES)).map_err(io::Error::other)?;
            arguments.push(format!("--trial={hash}"));
        }
        let mut command = guarded(Path::new(OURSELVES), arguments);
        for variable in CI_VARIABLES {
            command.env_remove(variable);
        }
        command
            .stdin(Stdio::null())
            .stdout(File::create(&output)?)
            .stderr(File::create(&messages)?);
        let clock = Instant::now();
        let status = wait(start(&mut command)?, stop)?;
        let took = clock.elapsed();
        let exit_code = exit_code(status);
        let result = result(&output);
        let error = match result {
            Some(_) => None,
            None => {
                let message = run_error(&output).map_or_else(|| last_message(&messages), Ok)?;
                Some(format!("{status}: {}", without_directory(&message, &folder)))
            }
        };
        // A verdict without a judgement is none.
        let exit_code = match (exit_code, &result) {
            (ExitCode::Valid | ExitCode::Violation, None) => ExitCode::RunFailed,
            _ => exit_code,
        };
        Ok(Trial { plan: self, exit_code, took, folder, result, error })
    }
}

impl Trial {
    /// Returns the fingerprints of all violations.
    pub fn fingerprints(&self) -> BTreeSet<String> {
        self.result.as_ref().map(|result| fingerprints(&result.judgement)).unwrap_or_default()
    }

    /// Whether nothing was decided because the host was too slow.
    pub(super) fn host_was_too_slow(&self) -> bool {
        let mut checks = self.result.iter().flat_map(|result| &result.judgement.checks);
        self.exit_code == ExitCode::Undecided
            && checks.any(|check| check.name == host::NAME && check.verdict == Verdict::Unknown)
    }

    /// Removes everything that the trial left on disk.
    pub fn discard(&self) -> io::Result<()> {
        std::fs::remove_dir_all(&self.folder)
    }
}

/// Starts a command in a process group of its own, so that Ctrl-C reaches only this process, which
/// passes it on.
fn start(command: &mut Command) -> io::Result<Child> {
    command.process_group(0).spawn()
}

/// Waits for a process, and interrupts it once when `stop` is cancelled.
fn wait(mut child: Child, stop: &CancellationToken) -> io::Result<ExitStatus> {
    let mut interrupted = false;
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(status);
        }
        if stop.is_cancelled() && !interrupted {
            interrupted = true;
            let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
            let _ = pid.map(|pid| kill_process(pid, Signal::TERM));
        }
        std::thread::sleep(POLL);
    }
}

/// Returns the exit code of a run. One that a signal ended has failed.
fn exit_code(status: ExitStatus) -> ExitCode {
    let known = |code: &ExitCode| status.code() == Some(*code as i32);
    ExitCode::ALL.into_iter().find(known).unwrap_or(ExitCode::RunFailed)
}

/// Reads the output of `faultline run --json`. The result is the last line.
fn result(output: &Path) -> Option<TrialResult> {
    let text = read_text(output, RECORDED_MIB_MAX).ok()?;
    serde_json::from_str(text.lines().last()?).ok()
}

/// Reads why the run failed from the output of `faultline run --json`.
fn run_error(output: &Path) -> Option<String> {
    let text = read_text(output, RECORDED_MIB_MAX).ok()?;
    let record: serde_json::Value = serde_json::from_str(text.lines().last()?).ok()?;
    Some(sanitize::line(&record["error"].as_str()?))
}

/// Removes `run DIRECTORY: ` from an error, so that the same error of two trials is the same text.
fn without_directory<'a>(message: &'a str, folder: &Path) -> &'a str {
    let rest = message.strip_prefix(&format!("run {}", folder.display()));
    rest.and_then(|rest| rest.split_once(": ")).map_or(message, |(_, error)| error)
}

/// Returns the first of the last messages of a process, in one line.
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

    fn plan(seed: u64, settings: &[&str]) -> TrialPlan {
        let settings = settings.iter().map(ToString::to_string).collect();
        let variant = Variant { settings, ..Variant::default() };
        TrialPlan { workload: "workloads/quick start.yaml".into(), seed, variant }
    }

    #[test]
    fn id_depends_on_the_whole_plan() {
        let ids = [plan(1, &[]), plan(2, &[]), plan(1, &["a=1"]), plan(1, &["a=1", "b=2"])];
        let ids = ids.map(|plan| plan.id());
        assert_eq!(ids[0], plan(1, &[]).id());
        assert_eq!(BTreeSet::from(ids.clone()).len(), 4, "{ids:?}");
        assert!(ids[0].starts_with("quick start-1-"), "{ids:?}");
    }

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

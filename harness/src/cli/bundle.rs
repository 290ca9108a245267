//! `faultline bundle RUN_DIR`

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use checker::verdict::{ExitCode, Judgement};
use clap::Args;
use faultline_base::console::{err, out};
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize;
use faultline_base::script_files::interpreter;
use faultline_results::bundle::{About, Bundle, Repetition, SYSTEM, WORKLOAD, refuse_links};
use faultline_search::campaign::{TrialPlan, Variant};
use faultline_search::shrink::{Case, Found, Journal, Rate, Runs};
use faultline_systems::described::file::SystemFile;
use serde_json::json;
use tempfile::TempDir;

use super::binaries::BinaryArguments;
use super::check::LimitArguments;
use super::failure::{Failure, wanted};
use super::output::OutputArguments;
use super::recording::{Recording, Trust};
use super::run::interrupt_on_signals;
use super::shrink::folder_for_runs;

/// Arguments of a bundle.
#[derive(Debug, Args)]
#[command(
    after_help = "Exit codes: 0 written, 2 bad usage or a run without a violation, 3 written, but \
        the violation did not reproduce, 4 it could not be written"
)]
pub(super) struct BundleArguments {
    /// The directory of a run with a violation
    #[arg(value_name = "RUN_DIR")]
    run: PathBuf,
    /// Output file [default: WORKLOAD-SEED.tar.gz]
    #[arg(long, short = 'o', value_name = "FILE")]
    output: Option<PathBuf>,
    /// Run the bundled workload N times to measure how often the violation reproduces. With 0,
    /// nothing is started
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(..=1000))]
    tries: u32,
    /// Do not shrink the workload
    #[arg(long)]
    no_shrink: bool,
    /// Time limit for shrinking
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = humantime::parse_duration)]
    time: Duration,
    /// The check whose violation to report [default: the first one in the report]
    #[arg(long, value_name = "CHECK")]
    violation: Option<String>,
    #[command(flatten)]
    printed: OutputArguments,
    #[command(flatten)]
    binaries: BinaryArguments,
    /// Start the executables named in the run's system file. Use only with runs that you trust
    #[arg(long)]
    trust: bool,
    #[command(flatten)]
    limits: LimitArguments,
}

pub(super) fn bundle(arguments: &BundleArguments) -> ExitCode {
    let request = match Request::read(arguments) {
        Ok(request) => request,
        Err(error) => return super::fail(ExitCode::Usage, &error),
    };
    match request.carry_out() {
        Ok(code) => code,
        Err(error) => super::fail(ExitCode::RunFailed, &format!("{error:#}")),
    }
}

/// A bundle that is wanted.
struct Request<'a> {
    arguments: &'a BundleArguments,
    recording: Recording,
    violations: BTreeSet<String>,
    /// Whether programs may be started.
    may_run: bool,
}

/// What the bundle tells of: the recording of a run, and the workload that repeats it.
struct Evidence {
    directory: PathBuf,
    info: RunInfo,
    judgement: Judgement,
    case: Case,
    /// How often the violation came back. None if nobody tried.
    rate: Option<Rate>,
}

impl<'a> Request<'a> {
    fn read(arguments: &'a BundleArguments) -> Result<Self, String> {
        let trust = if arguments.trust { Trust::Start } else { Trust::Copies };
        let recording = Recording::read(&arguments.run, trust, &arguments.limits)?;
        refuse_links(&recording.dir).map_err(|error| format!("{error:#}"))?;
        let judgement = recording.comparable_judgement(&arguments.limits)?;
        let violations = wanted(&judgement, arguments.violation.as_deref())?;
        // Each run may show another violation of the same promise.
        let check = |violation: &String| violation.split(':').next().map(String::from);
        let violations = violations.iter().filter_map(check).collect();
        let is_known = arguments.trust || recording.workload.system.is_reference();
        if !is_known && arguments.tries > 0 {
            err!(
                "faultline: not running anything, because the run's system file names \
                 executables. If you trust it, add --trust to shrink the workload and measure \
                 how often the violation reproduces"
            );
        }
        let exists_once = recording.workload.system.runs_already();
        if exists_once && is_known && arguments.tries > 0 {
            err!(
                "faultline: not running anything, because shrinking runs workloads in parallel, \
                 which an existing cluster does not allow"
            );
        }
        let may_run = is_known && arguments.tries > 0 && !exists_once;
        Ok(Self { arguments, recording, violations, may_run })
    }

    fn carry_out(self) -> anyhow::Result<ExitCode> {
        let place = folder_for_runs(&std::env::temp_dir())?;
        let Recording { info, workload, .. } = &self.recording;
        let name = format!("{}-{}", info.workload, info.seed);
        let system = SystemFile::of(&workload.system);
        let object = workload.workload.described.as_ref();
        let words = [
            system.map_or("", |system| &system.text),
            object.map_or("", |object| &object.text),
            &workload.text,
        ];
        let words = words.concat();
        let mut bundle = Bundle::new(place.path(), &words);
        let system = match self.recording.copy_system(&place.path().join("system"))? {
            Some(_) => Some(bundle.add_system(&place.path().join("system"))?),
            None => None,
        };
        if let Some(file) = SystemFile::of(&workload.system) {
            bundle.note_missing(file.companions(&workload.text, &file.folder));
        }
        let binaries = Some(&self.arguments.binaries).filter(|_| self.may_run);
        let violations = self.violations.clone();
        let failure = match Failure::of(&self.recording, violations, system.as_deref(), binaries) {
            Ok(failure) => failure,
            Err(error) => return Ok(super::fail(ExitCode::Usage, &error)),
        };
        let evidence = self.evidence(&failure, &place)?;
        let repetition = self.repetition(&failure, &evidence);
        let text = match (system, &workload.system.maelstrom) {
            (Some(_), _) => evidence.case.text_with_system(Path::new(SYSTEM)),
            (None, Some(program)) => {
                evidence.case.text_with_program(&bundle.add_program(program, self.arguments.trust)?)
            }
            (None, None) => evidence.case.text(),
        };
        bundle.add_workload(&format!("name: {}\n{text}", info.workload))?;
        let plan = plan(&failure, evidence.info.seed);
        let Evidence { directory, info, judgement, .. } = &evidence;
        let recorded = bundle.add_recording(directory, info, judgement, &plan.command())?;
        bundle.add_texts(&self.about(&repetition.check, info), &repetition, &recorded)?;
        let file = format!("{name}.tar.gz");
        let file = self.arguments.output.clone().unwrap_or_else(|| file.into());
        bundle.pack(&name, &info.started, &file)?;
        self.tell(&bundle, &file, &evidence);
        let came_back = evidence.rate.is_none_or(|rate| rate.hits > 0);
        Ok(if came_back { ExitCode::Valid } else { ExitCode::Undecided })
    }

    /// Looks for the best evidence: a run of the smallest workload, or else the run itself.
    fn evidence(&self, failure: &Failure, place: &TempDir) -> anyhow::Result<Evidence> {
        let found = if self.may_run { Some(self.run_again(failure, place)?) } else { None };
        let rate = found.as_ref().map(|(rate, _)| *rate);
        let example = found.and_then(|(_, found)| {
            let found = found?;
            Some((found.case, found.example?.result?))
        });
        if let Some((case, result)) = example {
            let info = RunInfo::read(&result.directory)?;
            let directory = std::fs::canonicalize(&result.directory)?;
            return Ok(Evidence { directory, info, judgement: result.judgement, case, rate });
        }
        Ok(Evidence {
            directory: self.recording.dir.clone(),
            info: self.recording.info.clone(),
            judgement: self.recording.judgement.clone(),
            case: failure.cases()[0].clone(),
            rate,
        })
    }

    /// Runs smaller workloads, or that of the run. Returns how often the violation came back.
    fn run_again(
        &self,
        failure: &Failure,
        place: &TempDir,
    ) -> anyhow::Result<(Rate, Option<Found>)> {
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let runs = Runs {
            violations: failure.violations.clone(),
            variant: failure.variant.clone(),
            seed: failure.seed,
            times: self.arguments.tries,
            folder: place.path().into(),
            end: Instant::now() + self.arguments.time,
            stop: runtime.block_on(async { interrupt_on_signals() }),
        };
        let journal = match self.arguments.printed.is_verbose() {
            true => Journal::shown(runs.end),
            false => Journal::default(),
        };
        let best = self.best(failure, &runs, &journal)?;
        journal.close();
        let found = best.filter(|found| found.rate.hits > 0);
        if found.is_none() {
            err!("faultline: the violation reproduced in none of {}", journal.runs());
        }
        let none = Rate { hits: 0, runs: u32::try_from(journal.count()).unwrap_or(u32::MAX) };
        Ok((found.as_ref().map_or(none, |found| found.rate), found))
    }

    /// Returns the smallest workload that shows the violation often, or else the one that shows it
    /// most.
    fn best(
        &self,
        failure: &Failure,
        runs: &Runs,
        journal: &Journal,
    ) -> anyhow::Result<Option<Found>> {
        let folder = |name: &str| runs.folder.join(name).join(format!("{}.yaml", failure.name));
        let (mut best, mut others) = (None, failure.cases());
        if !self.arguments.no_shrink {
            best = failure.smallest(runs, &folder("smallest"), journal)?;
            others = vec![&failure.original];
        }
        // Some violations need the moments of the original rules, and not only their times.
        for (number, case) in others.into_iter().enumerate() {
            if best.as_ref().is_some_and(Found::is_frequent) || runs.stop.is_cancelled() {
                break;
            }
            journal.tell(&format!("running {case}"));
            let found = runs.confirm(case.clone(), &folder(&number.to_string()), journal)?;
            if best.as_ref().is_none_or(|best| found.rate.share() > best.rate.share()) {
                best = Some(found);
            }
        }
        Ok(best)
    }

    fn repetition(&self, failure: &Failure, evidence: &Evidence) -> Repetition {
        let seed = evidence.info.seed;
        let others = 0..u64::from(self.arguments.tries.max(1));
        let others = others.map(|number| failure.seed.wrapping_add(number));
        let arguments = plan(failure, seed).arguments();
        let system = &self.recording.workload.system;
        let described = SystemFile::of(system);
        let program = failure.variant.program.as_ref();
        let node = program.and_then(|path| path.file_name()).unwrap_or_default().to_string_lossy();
        let mut programs = described.map_or_else(BTreeSet::new, |file| file.programs(system));
        programs.extend((!node.is_empty()).then(|| node.to_string()));
        let of_maelstrom = system.maelstrom.iter().map(|program| program.program.clone());
        programs.extend(of_maelstrom.filter(|name| !name.contains('/')));
        let script = system.maelstrom.as_deref().filter(|_| self.arguments.trust);
        programs
            .extend(script.and_then(|script| interpreter(&script.folder.join(&script.program))));
        Repetition {
            arguments: arguments.into_iter().filter(|word| !word.starts_with("--seed")).collect(),
            seeds: [seed].into_iter().chain(others.filter(|other| *other != seed)).collect(),
            check: failure.violations.first().cloned().unwrap_or_default(),
            node: node.into(),
            programs,
            install: described.and_then(|file| file.install.clone()).unwrap_or_default(),
            rate: evidence.rate,
        }
    }

    /// Collects what is known of the system. `info` is that of the run that the bundle has.
    fn about(&self, check: &str, info: &RunInfo) -> About {
        let workload = &self.recording.workload;
        let (system, kind) = (&workload.system, workload.workload.kind);
        let Some(file) = SystemFile::of(system) else {
            let path = system.maelstrom.as_ref().map(|program| Path::new(&program.program));
            let name = path.and_then(Path::file_name).map(|name| name.display().to_string());
            let name = name.unwrap_or_else(|| "faultline node".to_string());
            return About { name, versions: versions(info), ..About::default() };
        };
        let told = if self.may_run { file.ask_version(system, "n1") } else { None };
        let told = told.map(|version| (file.name.clone(), version));
        About {
            name: file.name.clone(),
            promise: file.promise(system, check),
            settings: file.settings(system),
            requests: file.requests(system, kind),
            has_bridge: file.has_bridge(kind),
            versions: told.into_iter().chain(versions(info)).collect(),
        }
    }

    fn tell(&self, bundle: &Bundle, file: &Path, evidence: &Evidence) {
        let bytes = file.metadata().map_or(0, |file| file.len());
        let (replaced, left_out) = (bundle.replaced(), bundle.left_out());
        let result = json!({
            "bundle": file,
            "bytes": bytes,
            "workload": evidence.case.to_string(),
            "came_back": evidence.rate.map(|rate| rate.hits),
            "runs": evidence.rate.map(|rate| rate.runs),
            "replaced": replaced,
            "left_out": left_out,
            "binaries": bundle.binaries(),
        });
        if self.arguments.printed.json(&result) {
            return;
        }
        if self.arguments.printed.is_verbose() {
            out!("workload     {}", evidence.case);
            for one in &replaced {
                let what = sanitize::line(&one.what);
                out!("replaced     {what} by `{}`, {} times", one.by, one.times);
            }
            out!("left out     data: the nodes' data directories");
        }
        left_out.iter().for_each(|file| out!("left out     {}", sanitize::line(file)));
        for binary in bundle.binaries().iter().map(|binary| sanitize::line(binary)) {
            out!("unchanged    {binary}: a binary, which may contain paths of this machine");
        }
        if let Some(rate) = evidence.rate {
            out!("reproduced   {rate}");
        }
        out!("bundle       {} ({} KiB)", sanitize::line(&file.display()), bytes.div_ceil(1024));
    }
}

/// Returns the versions that a run recorded.
fn versions(info: &RunInfo) -> Vec<(String, String)> {
    let hash = info.node_binary.get("sha256").map(|hash| format!("SHA-256 {hash}"));
    let commit = info.commit.as_ref().map_or_else(String::new, |commit| format!(" ({commit})"));
    let kernel = info.host.get("os").and_then(|os| os.as_str()).unwrap_or("unknown");
    let faultline = format!("{}{commit}", info.faultline);
    let rest = [("faultline", faultline), ("kernel", kernel.into())];
    let program = hash.map(|hash| ("node binary", hash));
    program.into_iter().chain(rest).map(|(name, version)| (name.into(), version)).collect()
}

/// Returns how the bundle runs its workload.
fn plan(failure: &Failure, seed: u64) -> TrialPlan {
    let variant = Variant { program: None, ..failure.variant.clone() };
    TrialPlan { workload: WORKLOAD.into(), seed, variant }
}

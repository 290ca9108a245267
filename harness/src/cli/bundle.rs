//! `faultline bundle RUN_DIR`

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use checker::analysis::Judgement;
use checker::report::{check_of, is_outage, without_signature};
use checker::verdict::ExitCode;
use clap::Args;
use faultline_base::console::{err, out};
use faultline_base::output_file;
use faultline_base::run_directory::RunInfo;
use faultline_base::sanitize::{self, secrets};
use faultline_os::processes::Programs;
use faultline_results::bundle::{About, Bundle, Repetition, SYSTEM, bundled_run, refuse_links};
use faultline_search::search::Finding;
use faultline_search::shrink::{
    Case, Failure, Found, Rate, Reproduction, Shrinker, is_same, wanted,
};
use faultline_spec::workload::Workload;
use faultline_systems::system_file::Secret;
use faultline_systems::system_file::file::SystemFile;
use serde_json::json;
use tempfile::TempDir;

use super::binaries::BinaryArguments;
use super::check::LimitArguments;
use super::output::OutputArguments;
use super::shrink::directory_for_runs;
use super::signals::interrupt_in_background;
use super::stored_run::{StoredRun, Trust};
use super::{Exit, failure, run_failed, usage};

/// Arguments of a bundle.
#[derive(Debug, Args)]
#[command(
    after_help = "Exit codes: 0 written, 2 bad usage or a run without a violation, 3 written, but \
        it did not run or reproduce the violation, 4 it could not be written"
)]
pub(super) struct BundleArguments {
    /// The directory of a run with a violation, or of a gate with one
    #[arg(value_name = "RUN_DIR")]
    run: PathBuf,
    /// Output file [default: WORKLOAD-SEED.tar.gz, with a number if that exists]
    #[arg(long, short = 'o', value_name = "FILE")]
    output: Option<PathBuf>,
    /// Run the bundled workload N times to measure how often the violation reproduces. With 0,
    /// nothing is started
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(..=1000))]
    tries: u32,
    /// Do not shrink the workload
    #[arg(long)]
    no_shrink: bool,
    /// Leave passwords in the bundled files, so that the receiver is not asked for them
    #[arg(long)]
    keep_passwords: bool,
    /// Time limit for shrinking
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = humantime::parse_duration, conflicts_with = "no_shrink")]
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

pub(super) fn bundle(arguments: &BundleArguments) -> Exit {
    let request = Request::read(arguments).map_err(usage)?;
    request
        .write(|bundle, file, evidence| request.print(bundle, file, evidence))
        .map_err(run_failed)
}

/// Writes the bundle of a run that a search has already shrunk and repeated. Starts nothing.
pub(super) fn of_finding(run: &Path, finding: &Finding, file: &Path) -> anyhow::Result<()> {
    let arguments = BundleArguments {
        run: run.into(),
        output: Some(file.into()),
        tries: finding.reproduced.runs.max(5),
        no_shrink: true,
        keep_passwords: false,
        time: Duration::ZERO,
        violation: Some(finding.fingerprint.clone()),
        printed: OutputArguments::default(),
        binaries: BinaryArguments::default(),
        trust: false,
        limits: LimitArguments::default(),
    };
    let stored_run =
        StoredRun::read(run, Trust::Copies, &arguments.limits).map_err(anyhow::Error::msg)?;
    refuse_links(&stored_run.dir)?;
    let violations = [kind_of(&finding.fingerprint)].into();
    let measured = Some(finding.reproduced).filter(|rate| rate.runs > 0);
    let programs = Programs::recorded(&stored_run.info);
    let request = Request {
        arguments: &arguments,
        stored_run,
        programs,
        violations,
        may_run: false,
        measured,
    };
    request.write(|_, _, _| {}).map(drop)
}

/// A bundle that is wanted.
struct Request<'a> {
    arguments: &'a BundleArguments,
    stored_run: StoredRun,
    programs: Programs,
    violations: BTreeSet<String>,
    /// Whether programs may be started.
    may_run: bool,
    /// How often the violation reproduces, if that is already known.
    measured: Option<Rate>,
}

/// What the bundle describes: a run directory, and the workload that repeats the run.
struct Evidence {
    directory: PathBuf,
    info: RunInfo,
    run_verdict: Judgement,
    case: Case,
    /// How often the violation reproduced. None if that was not tried.
    rate: Option<Rate>,
}

impl<'a> Request<'a> {
    fn read(arguments: &'a BundleArguments) -> Result<Self, String> {
        let trust = if arguments.trust { Trust::Start } else { Trust::Copies };
        let stored_run = StoredRun::read(&arguments.run, trust, &arguments.limits)?;
        refuse_links(&stored_run.dir).map_err(|error| format!("{error:#}"))?;
        let run_verdict = stored_run.comparable_verdict(&arguments.limits)?;
        let named = arguments.violation.clone().or_else(|| stored_run.new_violation());
        let violations = wanted(&run_verdict, &stored_run.run_verdict, named.as_deref())?;
        let violations = violations.iter().map(|it| kind_of(it)).collect();

        let is_trusted = arguments.trust || stored_run.workload.system.is_reference();
        if !is_trusted && arguments.tries > 0 {
            err!(
                "faultline: not running anything, because the run's system file names \
                 executables. If you trust it, add --trust to shrink the workload and measure \
                 how often the violation reproduces"
            );
        }
        let is_existing_cluster = stored_run.workload.system.is_existing_cluster();
        if is_existing_cluster && is_trusted && arguments.tries > 0 {
            err!(
                "faultline: not running anything, because shrinking runs workloads in parallel, \
                 which an existing cluster does not allow"
            );
        }
        let secrets = if is_trusted { read_secrets(&stored_run.workload) } else { Ok(()) };
        if let Err(error) = &secrets
            && arguments.tries > 0
        {
            err!("faultline: not running anything: {}", sanitize::line(&format!("{error:#}")));
        }
        let may_run = is_trusted && arguments.tries > 0 && !is_existing_cluster && secrets.is_ok();
        let programs = if may_run {
            arguments.binaries.for_replay(&stored_run)?
        } else {
            arguments.binaries.for_description(&stored_run)?
        };
        Ok(Self { arguments, stored_run, programs, violations, may_run, measured: None })
    }

    /// Writes the bundle, and passes it to `written`.
    fn write(&self, written: impl FnOnce(&Bundle, &Path, &Evidence)) -> anyhow::Result<ExitCode> {
        let place = directory_for_runs(&std::env::temp_dir(), &self.stored_run.workload)?;
        let StoredRun { info, workload, .. } = &self.stored_run;
        let name = format!("{}-{}", info.workload, info.seed);
        let system = SystemFile::of(&workload.system);
        let object = workload.workload.custom.as_ref();
        let words = [
            system.map_or("", |system| &system.text),
            object.map_or("", |object| &object.text),
            &workload.text,
        ];
        let words = words.join("\n");
        let mut bundle = Bundle::new(place.path(), &words);
        if self.arguments.keep_passwords {
            bundle.keep_passwords();
        }
        if !info.images.is_empty() {
            bundle.keep_image_paths();
        }

        let system =
            system.map(|file| self.add_system(&mut bundle, file, place.path())).transpose()?;
        let programs = self.programs.clone();
        let violations = self.violations.clone();
        let failure = match failure::read(&self.stored_run, violations, system.as_deref(), programs)
        {
            Ok(failure) => failure,
            Err(error) => return Ok(usage(error)),
        };
        let evidence = self.evidence(&failure, &place)?;
        let seed = evidence.info.seed;
        let tries = self.arguments.tries;
        let trust = self.arguments.trust;
        let repetition = Repetition {
            rate: evidence.rate,
            ..Repetition::of(&failure, &workload.system, seed, tries, trust)
        };

        let text = match (system, &workload.system.maelstrom) {
            (Some(_), _) => evidence.case.text_with_system(Path::new(SYSTEM)),
            (None, Some(program)) => {
                evidence.case.text_with_program(&bundle.add_program(program, self.arguments.trust)?)
            }
            (None, None) => evidence.case.text(),
        };
        let mut shown = evidence.run_verdict.fingerprints();
        shown.retain(|found| self.violations.iter().any(|wanted| is_same(wanted, found)));
        let reproduces = Reproduction::key(&shown);
        bundle.add_workload(&format!("name: {}\n{text}{reproduces}", info.workload))?;

        let Evidence { directory, info, run_verdict, .. } = &evidence;
        let command = bundled_run(&failure, seed).command();
        let (bundled_info, bundled_verdict) =
            bundle.add_run(directory, info, run_verdict, &command)?;
        let about = About::of(workload, &repetition.check, info, self.may_run);
        bundle.add_texts(&about, &repetition, &bundled_info, &bundled_verdict)?;

        for place in bundle.suspicious().iter().map(|place| sanitize::line(place)) {
            err!(
                "faultline: warning: the bundle contains what looks like a secret in {place} \
                 (docs/secrets.md)"
            );
        }
        bundle.refuse_passwords()?;
        let file = match &self.arguments.output {
            Some(file) => file.clone(),
            None => output_file::numbered(Path::new(&name), ".tar.gz", output_file::reserve)
                .with_context(|| format!("cannot write {name}.tar.gz"))?,
        };
        bundle.pack(&name, &info.started, &file)?;
        written(&bundle, &file, &evidence);

        let is_reproduced = evidence.rate.is_none_or(|rate| rate.hits > 0);
        let is_usable = is_reproduced && self.try_bundle(&bundle, &repetition)?;
        Ok(if is_usable { ExitCode::Valid } else { ExitCode::Undecided })
    }

    /// Adds the system file with its files. Returns the copy for further runs.
    fn add_system(
        &self,
        bundle: &mut Bundle,
        file: &SystemFile,
        place: &Path,
    ) -> anyhow::Result<PathBuf> {
        let stored_run = &self.stored_run;
        let copies = place.join("system");
        let omitted = stored_run.copy_system(file, &copies)?;
        bundle.add_system(&copies)?;
        let companions = stored_run.companions(file)?;
        let original = |name: &str| companions.omitted_file(Path::new(name));
        bundle.add_needs(&stored_run.workload.system, omitted, original);
        bundle.local_system(self.may_run)
    }

    /// Runs the finished bundle in an empty directory, and returns whether that works. Assumes that
    /// it does if nothing may be started, or if it needs only the reference node.
    fn try_bundle(&self, bundle: &Bundle, repetition: &Repetition) -> anyhow::Result<bool> {
        if !self.may_run || self.stored_run.workload.system.is_reference() {
            return Ok(true);
        }
        let error = bundle.try_out(repetition)?;
        match &error {
            Some(error) => {
                err!("faultline: the bundle does not run in an empty directory: {error}")
            }
            None if self.arguments.printed.is_verbose() => {
                err!("faultline: the bundle runs in an empty directory, with an empty cache");
            }
            None => {}
        }
        Ok(error.is_none())
    }

    /// Looks for the best evidence: a run of the smallest workload, or else the run itself.
    fn evidence(&self, failure: &Failure, place: &TempDir) -> anyhow::Result<Evidence> {
        let (rate, found) =
            if self.may_run { self.run_again(failure, place)? } else { (self.measured, None) };
        let example = found.and_then(|found| Some((found.case, found.example?.result?)));
        if let Some((case, result)) = example {
            let info = RunInfo::read(&result.directory)?;
            let directory = std::fs::canonicalize(&result.directory)?;
            return Ok(Evidence { directory, info, run_verdict: result.run_verdict, case, rate });
        }
        Ok(Evidence {
            directory: self.stored_run.dir.clone(),
            info: self.stored_run.info.clone(),
            run_verdict: self.stored_run.run_verdict.clone(),
            case: failure.cases()[0].clone(),
            rate,
        })
    }

    /// Runs smaller workloads, or that of the run. Returns how often the violation reproduced.
    fn run_again(
        &self,
        failure: &Failure,
        place: &TempDir,
    ) -> anyhow::Result<(Option<Rate>, Option<Found>)> {
        let BundleArguments { time, tries, no_shrink, printed, .. } = *self.arguments;
        let stop = interrupt_in_background()?;
        let shrinker =
            Shrinker::new(failure, place.path(), time, tries, printed.is_verbose(), stop);
        let shrinks = !no_shrink && !self.stored_run.workload.is_test();
        let best = shrinker.most_reliable(shrinks)?;
        let journal = &shrinker.journal;
        journal.close();
        let found = best.filter(|found| found.rate.hits > 0);
        if found.is_none() {
            err!("faultline: the violation reproduced in none of {}", journal.runs());
        }
        let runs = u32::try_from(journal.count()).unwrap_or(u32::MAX);
        let rate = match &found {
            Some(found) => found.rate,
            None => Rate { hits: 0, runs },
        };
        Ok((Some(rate), found))
    }

    fn print(&self, bundle: &Bundle, file: &Path, evidence: &Evidence) {
        let bytes = file.metadata().map_or(0, |file| file.len());
        let replaced = bundle.replaced();
        let left_out = bundle.left_out();
        let result = json!({
            "bundle": file,
            "bytes": bytes,
            "workload": evidence.case.to_string(),
            "came_back": evidence.rate.map(|rate| rate.hits),
            "runs": evidence.rate.map(|rate| rate.runs),
            "replaced": replaced,
            "left_out": left_out,
            "needs": bundle.needs(),
            "possible_secrets": bundle.suspicious(),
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
        let needs = bundle.needs();
        for file in left_out.iter().filter(|file| !needs.contains(file)) {
            out!("left out     {}", sanitize::line(file));
        }
        needs.iter().for_each(|need| out!("needs        {}", sanitize::line(need)));
        for binary in bundle.binaries().iter().map(|binary| sanitize::line(binary)) {
            out!("unchanged    {binary}: a binary, which may contain paths of this machine");
        }
        if let Some(rate) = evidence.rate {
            out!("reproduced   {rate}");
        }
        out!("bundle       {} ({} KiB)", sanitize::line(&file.display()), bytes.div_ceil(1024));
    }
}

/// Returns what counts as the violation of a bundle. One bug shows as several anomalies of its
/// check, but a crash with another signature is another bug.
fn kind_of(fingerprint: &str) -> String {
    let is_crash = without_signature(fingerprint) != fingerprint && !is_outage(fingerprint);
    if is_crash { fingerprint } else { check_of(fingerprint) }.into()
}

/// Reads the secrets for the runs of the bundle, which has no `env_file`.
fn read_secrets(workload: &Workload) -> anyhow::Result<()> {
    let Some(file) = SystemFile::of(&workload.system) else { return Ok(()) };
    let all = file.secrets(&workload.system);
    for secret in &all {
        let name = secret.unique_variable(&all);
        let value = secret.read(&file.directory)?;
        if let Some((name, value)) = name.zip(value) {
            secrets::set_variable(name, &value);
        }
    }
    for secret in Secret::hide_all(workload)? {
        err!("faultline: warning: the logs may contain the secret {secret}, which was not masked");
    }
    Ok(())
}

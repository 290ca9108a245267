//! A run with a violation, which `shrink` and `bundle` bring back.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use checker::fingerprint::{fingerprints, first_fingerprint};
use checker::verdict::Judgement;
use faultline_base::console::err;
use faultline_run::simulation;
use faultline_search::campaign::Variant;
use faultline_search::shrink::{Case, Found, Journal, Runs, as_rules};
use faultline_spec::workload::MaelstromProgram;
use faultline_systems::maelstrom::program_path;

use super::binaries::BinaryArguments;
use super::recording::Recording;

/// How long it may take to go back to a workload that shows the violation more often.
const GOING_BACK: Duration = Duration::from_secs(120);

/// A violation, and how to run again what showed it.
pub(super) struct Failure {
    /// The name of the workload.
    pub(super) name: String,
    pub(super) seed: u64,
    /// The fingerprints that count as the same violation.
    pub(super) violations: BTreeSet<String>,
    /// The workload as it was.
    pub(super) original: Case,
    /// The same with the faults that happened, each at its time.
    pub(super) explicit: Option<Case>,
    /// What all runs have in common.
    pub(super) variant: Variant,
    can_simulate: bool,
}

impl Failure {
    /// Reads how to bring the violations of a recording back. `system` is its system file. Without
    /// `binaries` nothing of it can run.
    pub(super) fn of(
        recording: &Recording,
        violations: BTreeSet<String>,
        system: Option<&Path>,
        binaries: Option<&BinaryArguments>,
    ) -> Result<Self, String> {
        let Recording { info, workload, .. } = recording;
        let is_simulated = info.is_simulated();
        if !is_simulated
            && workload.system.is_reference()
            && let Some(binaries) = binaries
            && let Some(note) = binaries.check_recorded(info)?
        {
            err!("faultline: {note}");
        }
        let program = binaries.map_or(Ok(None), BinaryArguments::for_trials)?;
        let original = Case::read(&workload.text, system).map_err(|error| error.to_string())?;
        // Trials have workloads in other folders.
        let of_maelstrom = workload.system.maelstrom.as_deref().and_then(with_absolute_paths);
        let moved = of_maelstrom.and_then(|program| original.with_program(&program));
        let original = moved.unwrap_or(original);
        let rules = as_rules(&recording.schedule_text, workload.duration);
        let objection = simulation::objections(&recording.dir, workload);
        Ok(Self {
            name: info.workload.clone(),
            seed: info.seed,
            violations,
            explicit: original.with_faults(rules),
            original,
            can_simulate: program.is_none() && objection.is_none(),
            variant: Variant {
                plant: info.planted.clone(),
                simulated: is_simulated,
                program,
                ..Variant::default()
            },
        })
    }

    /// Returns what may show the violation again: first the faults that happened, then the workload
    /// as it was.
    pub(super) fn cases(&self) -> Vec<&Case> {
        self.explicit.iter().chain([&self.original]).collect()
    }

    /// Looks for the smallest workload, first in simulation, which is much faster. None if the
    /// violation never came back.
    pub(super) fn smallest(
        &self,
        runs: &Runs,
        file: &Path,
        journal: &Journal,
    ) -> anyhow::Result<Option<Found>> {
        let mut cases = self.cases();
        let mut steps = Vec::new();
        if self.can_simulate && !self.variant.simulated {
            journal.tell("looking for a smaller workload in simulation");
            let variant = Variant { simulated: true, ..self.variant.clone() };
            let simulated = Runs { variant, ..runs.clone() };
            steps = simulated.search(&cases, journal)?;
        }
        if let Some((last, before)) = steps.split_last() {
            journal.tell("now with real processes");
            let found = runs.confirm(last.clone(), file, journal)?;
            if found.is_frequent() || runs.stop.is_cancelled() {
                return Ok(Some(found));
            }
            journal.tell(&format!("{} only: going back to a larger one", found.rate));
            found.discard()?;
            cases.splice(0..0, runs.smallest_reliable(before, journal)?);
        }
        let steps = runs.search(&cases, journal)?;
        let Some((last, before)) = steps.split_last() else { return Ok(None) };
        let found = runs.confirm(last.clone(), file, journal)?;
        if found.is_frequent() || before.is_empty() || runs.stop.is_cancelled() {
            return Ok(Some(found));
        }
        // Few runs decide each step, so chance can mislead the search.
        journal.tell(&format!("{} only: looking for a larger one", found.rate));
        match runs.longer(GOING_BACK).smallest_reliable(before, journal)? {
            None => Ok(Some(found)),
            Some(larger) => {
                found.discard()?;
                runs.confirm(larger.clone(), file, journal).map(Some)
            }
        }
    }
}

/// Returns a program for Maelstrom that runs from any directory. None if it is gone.
fn with_absolute_paths(program: &MaelstromProgram) -> Option<MaelstromProgram> {
    let absolute = |argument: &String| {
        let file = std::path::absolute(program.folder.join(argument)).ok();
        let file = file.filter(|file| file.is_file());
        file.map_or_else(|| argument.clone(), |file| file.display().to_string())
    };
    Some(MaelstromProgram {
        program: program_path(program)?.display().to_string(),
        arguments: program.arguments.iter().map(absolute).collect(),
        ..program.clone()
    })
}

/// Returns the violations to look for: the first one, or those that the user names.
pub(super) fn wanted(
    judgement: &Judgement,
    named: Option<&str>,
) -> Result<BTreeSet<String>, String> {
    let known = fingerprints(judgement);
    let first = first_fingerprint(judgement);
    let first = first.ok_or("the run has no violation to reproduce")?;
    let begin = named.unwrap_or(&first);
    let wanted: BTreeSet<_> = known.iter().filter(|one| one.starts_with(begin)).cloned().collect();
    match wanted.is_empty() {
        true => Err(format!("the run has no violation `{begin}`, but: {}", words(&known))),
        false => Ok(wanted),
    }
}

pub(super) fn words(violations: &BTreeSet<String>) -> String {
    violations.iter().map(String::as_str).collect::<Vec<_>>().join("; ")
}

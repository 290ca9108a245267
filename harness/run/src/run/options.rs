//! The options of a run.

use std::path::PathBuf;
use std::sync::mpsc;

use checker::analysis::{Judgement, Limits};
use checker::verdict::Verdict;
use faultline_base::harness_mutant::HarnessMutant;
use faultline_os::processes::Programs;
use faultline_spec::plan::Schedule;

use crate::on_demand::PortOptions;

/// The options of a run, from the command line.
#[derive(Clone, Debug)]
pub struct Options {
    /// The parent of the run directories.
    pub out: PathBuf,
    /// The binaries under test.
    pub programs: Programs,
    /// The planted bug, if any.
    pub plant: Option<String>,
    /// The deliberate defect of the harness itself, if any.
    pub mutant: Option<HarnessMutant>,
    /// The directory in which relative paths of the workload begin.
    pub directory: PathBuf,
    /// The command that repeats the run.
    pub command: String,
    /// The commit that the binary was built from, if that is known.
    pub commit: Option<&'static str>,
    /// Whether the first violation ends the run.
    pub fail_fast: bool,
    /// Whether the rule in which a violation becomes certain is the last one.
    pub ends_after_violation: bool,
    /// Whether the run is one of those in the directory of a gate.
    pub is_in_gate: bool,
    /// Whether a run that ends with its last rule first watches the healed system.
    pub watches: bool,
    /// Whether the cluster of a failing run stays alive.
    pub hold: bool,
    /// The ports that the host can reach during a test, or while the cluster is held.
    pub publish: PortOptions,
    /// For `faultline up`: gets the run directory when the cluster takes requests.
    pub ready: Option<mpsc::Sender<PathBuf>>,
    pub limits: Limits,
    /// Whether to compress the history if the run passes, and to remove the data of the nodes.
    pub compresses: bool,
    /// Whether runs that pass get a report page, too.
    pub reports_passes: bool,
    /// Whether to measure the mutation score of a run that passes.
    pub tests_mutants: bool,
    /// Whether to show progress on standard error.
    pub progress: bool,
    /// Whether the cluster is simulated. The run must then have a runtime whose clock is paused.
    pub simulated: bool,
    /// Overrides the schedule derived from workload and seed.
    pub schedule: Option<Schedule>,
    /// The directory in which runs share prepared clusters. Without it, each forms its own.
    pub prepared: Option<PathBuf>,
    /// What the oracle makes a simulated cluster do wrong.
    #[cfg(test)]
    pub(super) flaws: Option<super::oracle::whole_runs::Flaws>,
}

impl Options {
    /// Whether a run with this verdict gets a report page.
    pub fn reports(&self, run_verdict: &Judgement) -> bool {
        self.reports_passes || run_verdict.verdict != Verdict::Valid
    }
}

//! What a check can read.

use std::path::PathBuf;
use std::time::Duration;

use checker_algorithms::linearizability::Limits;
use checker_algorithms::transactions::Consistency;
use checker_base::history::History;
use checker_base::models::Model;
use checker_base::report::CheckReport;
use checker_base::trace::Trace;
use checker_run_checks::degradation::Degradation;
use checker_timeline::baseline::Calm;
use checker_timeline::host::Host;

use super::Task;
use crate::mutation::Spent;
use crate::settings::Settings;
use checker_timeline::plan::RunPlan;

/// The input of a check.
#[derive(Clone, Copy)]
pub(crate) struct Input<'a> {
    /// The history as it was recorded.
    pub(super) history: &'a History,
    /// The history as its model reads it ([`crate::prepare::for_model`]).
    pub(super) prepared: &'a History,
    pub(super) settings: &'a Settings,
    /// The limits of a search, which may be lower than those of the settings.
    pub(super) limits: Limits,
    /// The run, unless the history stands alone.
    pub(super) run: Option<&'a Run>,
    /// The traces of the nodes, if they write any.
    pub(super) traces: &'a [Trace],
    /// The name under which the check was selected.
    pub(super) name: &'a str,
    pub(super) model: Model,
    pub(super) consistency: Consistency,
    /// All checks that were selected.
    pub(super) tasks: &'a [Task<'a>],
    /// The reports of the checks before this one.
    pub(super) earlier: &'a [CheckReport],
    /// How long the earlier checks took.
    pub(super) spent: Spent,
}

/// What a run directory has beside its history.
pub(crate) struct Run {
    pub(crate) plan: RunPlan,
    pub(crate) traces: Vec<Trace>,
    /// What the nodes sent each other, in the form of traces. Empty unless their links were read
    /// and the run has ended.
    pub(crate) wire: Vec<Trace>,
    pub(crate) host: Host,
    /// How the system served between its faults.
    pub(crate) calms: Vec<Calm>,
    /// The directory of the traces, if the run still goes on.
    pub(crate) growing: Option<PathBuf>,
}

impl Run {
    /// Returns what is needed to compare its history with the baseline.
    pub(crate) fn degradation<'a>(&'a self, history: &'a History) -> Degradation<'a> {
        let limit = Duration::from_nanos(self.plan.expect.recovery_limit());
        Degradation {
            history,
            demands: &self.plan.demands,
            host: &self.host,
            calms: &self.calms,
            limit,
        }
    }
}

impl<'a> Input<'a> {
    /// Creates the input for a history that stands alone.
    pub(crate) fn new(history: &'a History, prepared: &'a History, settings: &'a Settings) -> Self {
        Self {
            history,
            prepared,
            settings,
            limits: settings.limits,
            run: None,
            traces: &[],
            // The name and the model are placeholders, until `of` sets them for a check.
            name: "",
            model: Model::Register,
            consistency: settings.consistency,
            tasks: &[],
            earlier: &[],
            spent: Spent::default(),
        }
    }

    /// Makes the history that of a run.
    pub(crate) fn in_run(self, run: &'a Run) -> Self {
        Self { run: Some(run), traces: &run.traces, ..self }
    }

    /// Lowers the time limit of searches only.
    pub(crate) fn with_search_time(self, time_max: Duration) -> Self {
        Self { limits: self.limits.with_time(self.limits.time.min(time_max)), ..self }
    }

    /// Returns the input for one check.
    pub(super) fn of(&self, task: &Task<'a>) -> Self {
        Self { name: task.name, model: task.model, consistency: task.consistency, ..*self }
    }

    /// Whether the history is that of a run that still goes on.
    pub(super) fn is_running(&self) -> bool {
        self.run.is_some_and(|run| run.growing.is_some())
    }
}

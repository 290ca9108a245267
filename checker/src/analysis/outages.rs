//! Adds to each outage of a run when it began, what the system said meanwhile, and its signature.

use std::ops::Range;
use std::path::Path;

use checker_base::history::History;
use checker_base::report::Outage;
use checker_base::verdict::FaultReport;
use checker_run_checks::incidents::Incident;
use checker_run_checks::outages::{Explained, Explainer};

use super::judgement::Judgement;
use super::lost_responses::LostResponses;

/// Explains the outages of a run, whether or not they violate a check.
pub struct Outages<'a> {
    explainer: Explainer<'a>,
    lost_responses: LostResponses<'a>,
}

impl<'a> Outages<'a> {
    /// Reads the logs in the directory of the run.
    pub fn new(directory: &Path, history: &'a History, verdict: &'a Judgement) -> Self {
        Self::of_parts(directory, history, &verdict.faults, &verdict.incidents)
    }

    fn of_parts(
        directory: &Path,
        history: &'a History,
        faults: &'a [FaultReport],
        incidents: &'a [Incident],
    ) -> Self {
        Self {
            explainer: Explainer::new(directory, history, faults, incidents),
            lost_responses: LostResponses::of(history, faults),
        }
    }

    /// Whether some kind of operation, on all keys or on one, failed throughout a time.
    pub fn has_outage(&self, time: &Range<u64>) -> bool {
        self.explainer.has_outage(time)
    }

    /// Returns the outage that covers a time, with the steps of its explanation.
    pub fn explain(&self, time: Range<u64>) -> (Outage, Vec<String>) {
        let Explained { outage, mut steps, first_failure } = self.explainer.explain(time);
        if let Some((operation, ended)) = first_failure {
            let incident_began = self.explainer.incident_at(outage.began).map_or(0, |it| it.began);
            steps.extend(self.lost_responses.before_outage(operation, incident_began..ended));
        }
        (outage, steps)
    }
}

/// Extends the violations that are outages. The verdict must have its incidents.
pub(super) fn explain(verdict: &mut Judgement, directory: &Path, history: &History) {
    let violations = verdict.checks.iter_mut().flat_map(|check| &mut check.violations);
    let violations = Vec::from_iter(violations.filter(|it| it.outage.is_some()));
    if violations.is_empty() {
        return;
    }

    let outages = Outages::of_parts(directory, history, &verdict.faults, &verdict.incidents);
    for violation in violations {
        let Some(Outage { time, .. }) = violation.outage.take() else { continue };
        let (outage, steps) = outages.explain(time);
        violation.fingerprint = violation.fingerprint.of_outage(&outage.signature);
        violation.explanation.extend(steps);
        violation.outage = Some(outage);
    }
}

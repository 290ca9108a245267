//! Runs checks one after another, so that none can take the others down.

use std::time::{Duration, Instant};

use checker_algorithms::transactions::{Consistency, Drawing};
use checker_base::proof::ObjectProof;
use checker_base::report::CheckReport;
use checker_base::time_limit;
use checker_base::verdict::Verdict;
use checker_run_checks::exemptions::outages;

use super::input::Input;
use super::{Check, Error, Output, Task};
use crate::checks::guard;
use crate::mutation::Spent;

/// What all checks returned.
#[derive(Debug, Default)]
pub(crate) struct Results {
    pub(crate) reports: Vec<CheckReport>,
    /// The proofs of the last check that has any.
    pub(crate) proofs: Option<Proofs>,
    pub(crate) drawings: Vec<Drawing>,
    spent: Spent,
}

/// The proofs of one check.
#[derive(Debug)]
pub(crate) struct Proofs {
    /// The index of its report.
    pub(crate) report: usize,
    /// The consistency that transactions had to have.
    pub(crate) consistency: Consistency,
    pub(crate) objects: Vec<ObjectProof>,
}

/// Runs the checks in their order. Each sees the reports of those before it.
pub(crate) fn compose(tasks: &[Task<'_>], input: &Input<'_>) -> Result<Results, Error> {
    let mut results = Results::default();
    for task in tasks {
        let begun = Instant::now();
        let input = Input { tasks, earlier: &results.reports, spent: results.spent, ..*input };
        let output = task.check(&input)?;
        results.add(task, output);

        // Mutation testing derives its budget from the time that the checks took.
        results.spent.all += begun.elapsed();
        if task.is_of_model() {
            results.spent.on_history += begun.elapsed();
        }
    }
    Ok(results)
}

impl Task<'_> {
    /// Runs the check ([`Check::check`]).
    pub(crate) fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        self.run(input, <dyn Check>::check)
    }

    /// Runs the check on a history that is still being recorded ([`Check::check_so_far`]).
    pub(crate) fn check_so_far(&self, input: &Input<'_>) -> Result<Output, Error> {
        self.run(input, <dyn Check>::check_so_far)
    }

    /// Whether the check finds a violation in a mutant ([`Check::detects`]).
    pub(crate) fn detects(&self, mutant: &Input<'_>) -> bool {
        let mutant = &mutant.of(self);
        time_limit::within(self.time_limit(mutant), || self.check.detects(mutant)) == Ok(true)
    }

    /// Calls a method of the check, and stops it at the time limit.
    fn run(&self, input: &Input<'_>, method: Method) -> Result<Output, Error> {
        let input = &input.of(self);
        let name = self.check.name(input);
        match guard::timed(name, self.time_limit(input), || self.run_to_end(input, method)) {
            Ok(result) => result,
            Err(report_of_limit) => Ok(Output::from(*report_of_limit)),
        }
    }

    /// Returns the time after which the check is stopped from outside.
    fn time_limit(&self, input: &Input<'_>) -> Duration {
        if self.check.keeps_time_limit(input) { Duration::MAX } else { input.settings.limits.time }
    }

    /// Calls a method of the check, under the rules that hold for all checks.
    fn run_to_end(&self, input: &Input<'_>, method: Method) -> Result<Output, Error> {
        // A missing write would make a correct read look wrong.
        if self.is_of_model()
            && let Some(report) = guard::truncated(input.history, self.model)
        {
            return Ok(report.into());
        }

        // A panic makes only this check unknown.
        let check = || self.despite_truncation(input, |input| method(self.check, input));
        let mut output = match guard::isolated(self.check.name(input), check) {
            Ok(result) => result?,
            Err(report_of_panic) => Output::from(*report_of_panic),
        };
        output.report = output.report.map(guard::without_initial);

        // The system is not to blame for an outage that the test setup can have caused.
        if let Some(run) = input.run
            && let Some(report) = &mut output.report
            && report.verdict != Verdict::Valid
            && let Some(shown) = self.unavailability(report, input)
        {
            outages::exempt(report, shown, input.history, &run.plan.demands);
        }
        Ok(output)
    }
}

/// [`Check::check`] or [`Check::check_so_far`].
type Method = fn(&(dyn Check + 'static), &Input<'_>) -> Result<Output, Error>;

impl Results {
    fn add(&mut self, task: &Task<'_>, output: Output) {
        if let Some((name, remark)) = output.remark
            && let Some(report) = self.reports.iter_mut().find(|report| report.name == name)
        {
            report.detail += &format!("; {remark}");
        }
        if let Some(objects) = output.proofs {
            let report = self.reports.len();
            self.proofs = Some(Proofs { report, consistency: task.consistency, objects });
            self.drawings = output.drawings;
        }
        self.reports.extend(output.report);
    }
}

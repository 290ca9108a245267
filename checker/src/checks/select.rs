//! Chooses the rows of the table for a history or a run.

use checker_algorithms::linearizability;
use checker_algorithms::transactions::Consistency;
use checker_base::history::History;
use checker_base::models::{Family, Model};
use checker_base::report::Report;
use checker_base::verdict::Verdict;
use checker_run_checks::consensus::raft;
use checker_run_checks::skipped_checks;

use super::input::{Input, Run};
use super::plan::JudgePlan;
use super::table::{CHECKS, Row, When};
use super::{Check, Error, Output, Reads, Task};
use crate::settings::Settings;

/// Checks a history by one model, whose names its operations have.
pub(crate) fn check_model(history: &History, model: Model, settings: &Settings) -> Report {
    let unknown = |detail: String| Report::new(model.name(), Verdict::Unknown, detail);
    match of_model(model, settings.consistency).check(&Input::new(history, history, settings)) {
        Ok(output) => output.report.unwrap_or_else(|| unknown("nothing was checked".into())),
        Err(error) => unknown(error.to_string()),
    }
}

/// Returns the check of a model.
pub(crate) fn of_model(model: Model, consistency: Consistency) -> Task<'static> {
    let check = row(When::Model(model)).or_else(|| row(When::Family(model.family())));
    let check = check.unwrap_or(&Missing);
    Task { name: model.name(), check, reads: Reads::Operations, model, consistency }
}

/// Lists all checks of a history that stands alone.
pub(crate) fn of_history(model: Model, consistency: Consistency) -> Vec<Task<'static>> {
    let first = of_model(model, consistency);
    let others = CHECKS.iter().filter_map(|row| match row.when {
        When::Alone(name) | When::Always(name) => {
            Some(Task { name, check: row.check, reads: Reads::Run, ..first })
        }
        _ => None,
    });
    [first].into_iter().chain(others).collect()
}

/// Lists the checks that the plan of a run names. Its history has this model.
pub(crate) fn of_plan(plan: &JudgePlan, model: Model, consistency: Consistency) -> Vec<Task<'_>> {
    plan.checks.iter().map(|name| named(name, of_model(model, consistency))).collect()
}

/// Lists all checks of a run.
pub(crate) fn of_run(run: &Run, model: Model, consistency: Consistency) -> Vec<Task<'_>> {
    let plan = &run.plan;
    let (mut tasks, of_model) = (of_plan(plan, model, consistency), of_model(model, consistency));
    for Row { when, check, .. } in CHECKS {
        let names = match when {
            When::OptionalRule => plan.optional_checks.iter().map(String::as_str).collect(),
            When::Run(names) => names.to_vec(),
            When::Always(name) => vec![*name],
            _ => continue,
        };
        let task = |name| Task { name, check: *check, reads: Reads::Run, ..of_model };
        let counts = |name: &&str| !run.skipped.checks.iter().any(|skipped| skipped == name);
        tasks.extend(names.into_iter().filter(counts).map(task));
    }
    if !run.skipped.is_empty() {
        let (name, check) = (skipped_checks::NAME, &SkippedChecks);
        tasks.push(Task { name, check, reads: Reads::Run, ..of_model });
    }
    tasks
}

/// Returns the check with a name. `own` is that of the model of the run.
fn named<'a>(name: &'a str, own: Task<'static>) -> Task<'a> {
    if name == linearizability::NAME {
        return own;
    }
    if let Ok(consistency) = name.parse()
        && own.model.family() == Family::Transactions
    {
        return Task { consistency, ..own };
    }
    if let Ok(property) = name.parse::<Model>()
        && property.family() == Family::Property
    {
        return of_model(property, own.consistency);
    }
    if let Some(row) = CHECKS.iter().find(|it| matches!(it.when, When::Named(own) if own == name)) {
        return Task { name, check: row.check, reads: Reads::Run, ..own };
    }
    match row(When::NamedRule).filter(|_| raft::INVARIANTS.iter().any(|rule| rule.0 == name)) {
        Some(check) => Task { name, check, reads: Reads::Traces, ..own },
        None => Task { name, check: &Missing, reads: Reads::Run, ..own },
    }
}

fn row(wanted: When) -> Option<&'static dyn Check> {
    CHECKS.iter().find(|row| row.when == wanted).map(|row| row.check)
}

/// Runs the checks that a workload leaves out. Nothing that they find changes the verdict.
struct SkippedChecks;

impl Check for SkippedChecks {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let Some(Run { skipped, .. }) = input.run else { return Ok(Output::default()) };
        let own = of_model(input.model, input.consistency);
        let check = row(When::OptionalRule).unwrap_or(&Missing);
        let optional = skipped.optional_checks.iter();
        let optional = optional.map(|name| Task { name, check, reads: Reads::Run, ..own });
        let report = |task: Task<'_>| match task.check(input) {
            Ok(output) => output.report,
            Err(error) => Some(Report::new(task.name, Verdict::Unknown, error.to_string())),
        };
        let tasks = skipped.checks.iter().map(|name| named(name, own)).chain(optional);
        Ok(skipped_checks::wrap(&tasks.filter_map(report).collect::<Vec<_>>()).into())
    }
}

/// A check that the table lacks, such as one of another version. It does not pass.
struct Missing;

impl Check for Missing {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let detail = "this version of faultline has no such check";
        Ok(Report::new(input.name, Verdict::Unknown, detail).into())
    }
}

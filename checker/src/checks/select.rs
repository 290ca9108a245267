//! Chooses the rows of the table for a history or a run.

use checker_algorithms::linearizability;
use checker_algorithms::transactions::Consistency;
use checker_base::history::History;
use checker_base::models::{Family, Model};
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;
use checker_run_checks::consensus::raft;
use checker_run_checks::skipped_checks;

use super::input::{Input, Run};
use super::table::{CHECKS, When};
use super::{Check, Error, Output, Reads, Task};
use crate::settings::Settings;
use checker_timeline::plan::RunPlan;

/// Returns the models by which the history of a run is checked, and the consistency that its
/// transactions must have. Fails if the model is not one of this version.
pub(crate) fn models_of(
    plan: &RunPlan,
    mut consistency: Consistency,
) -> Result<(Vec<Model>, Consistency), String> {
    let model = plan.model.parse()?;
    let mut models = Vec::new();
    for task in of_plan(plan, model, consistency) {
        if !task.is_of_model() {
            continue;
        }
        // The model of the history comes before the single properties.
        if task.model == model {
            consistency = task.consistency;
            models.insert(0, model);
        } else {
            models.push(task.model);
        }
    }
    Ok((models, consistency))
}

/// Checks a history by one model, whose names its operations have.
pub(crate) fn check_model(history: &History, model: Model, settings: &Settings) -> CheckReport {
    let unknown = |detail: String| CheckReport::new(model.name(), Verdict::Unknown, detail);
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
    let own = of_model(model, consistency);
    let mut tasks = vec![own];
    for row in CHECKS {
        if let When::Alone(name) | When::Always(name) = row.when {
            tasks.push(Task { name, check: row.check, reads: Reads::Run, ..own });
        }
    }
    tasks
}

/// Lists the checks that the plan of a run names. Its history has this model.
pub(crate) fn of_plan(plan: &RunPlan, model: Model, consistency: Consistency) -> Vec<Task<'_>> {
    plan.checks.iter().map(|name| named(name, of_model(model, consistency))).collect()
}

/// Lists all checks of a run.
pub(crate) fn of_run(run: &Run, model: Model, consistency: Consistency) -> Vec<Task<'_>> {
    // The checks that the workload names come first in the report.
    let mut tasks = of_plan(&run.plan, model, consistency);

    // Every run gets the others without asking, so that it cannot pass by testing nothing.
    let own = of_model(model, consistency);
    for row in CHECKS {
        let names = match row.when {
            When::OptionalRule => run.plan.optional_checks.iter().map(String::as_str).collect(),
            When::Run(names) => names.to_vec(),
            When::Always(name) => vec![name],
            _ => continue,
        };
        for name in names {
            let is_skipped = run.plan.skipped.checks.iter().any(|skipped| skipped == name);
            if !is_skipped {
                tasks.push(Task { name, check: row.check, reads: Reads::Run, ..own });
            }
        }
    }

    // Skipped checks run too, inside one report, so that the user sees what a pass leaves out.
    if !run.plan.skipped.is_empty() {
        let name = skipped_checks::NAME;
        tasks.push(Task { name, check: &SkippedChecks, reads: Reads::Run, ..own });
    }
    tasks
}

/// Returns the check with a name. `own` is that of the model of the run.
fn named<'a>(name: &'a str, own: Task<'static>) -> Task<'a> {
    // A workload names the check of its model by the consistency that it expects.
    if name == linearizability::NAME {
        return own;
    }
    if let Ok(consistency) = name.parse()
        && own.model.family() == Family::Transactions
    {
        return Task { consistency, ..own };
    }

    // Any other name is that of a property, of a row of the table, or of a rule of Raft.
    if let Ok(property) = name.parse::<Model>()
        && property.family() == Family::Property
    {
        return of_model(property, own.consistency);
    }
    if let Some(row) = CHECKS.iter().find(|it| matches!(it.when, When::Named(own) if own == name)) {
        return Task { name, check: row.check, reads: Reads::Run, ..own };
    }
    let is_rule = raft::INVARIANTS.iter().any(|(rule, _)| *rule == name);
    if is_rule && let Some(check) = row(When::NamedRule) {
        return Task { name, check, reads: Reads::Traces, ..own };
    }

    Task { name, check: &Missing, reads: Reads::Run, ..own }
}

fn row(wanted: When) -> Option<&'static dyn Check> {
    CHECKS.iter().find(|row| row.when == wanted).map(|row| row.check)
}

/// Runs the checks that a workload leaves out. Nothing that they find changes the verdict.
struct SkippedChecks;

impl Check for SkippedChecks {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let Some(run) = input.run else { return Ok(Output::default()) };
        let skipped = &run.plan.skipped;
        let own = of_model(input.model, input.consistency);
        let mut tasks = Vec::from_iter(skipped.checks.iter().map(|name| named(name, own)));
        let check = row(When::OptionalRule).unwrap_or(&Missing);
        for name in &skipped.optional_checks {
            tasks.push(Task { name, check, reads: Reads::Run, ..own });
        }

        let mut reports = Vec::new();
        for task in tasks {
            match task.check(input) {
                Ok(output) => reports.extend(output.report),
                // Input that only a skipped check rejects must not end the others.
                Err(error) => {
                    reports.push(CheckReport::new(task.name, Verdict::Unknown, error.to_string()))
                }
            }
        }
        Ok(skipped_checks::wrap(&reports).into())
    }

    /// Each of the checks has the whole limit.
    fn keeps_time_limit(&self, _: &Input<'_>) -> bool {
        true
    }
}

/// A check that the table lacks, such as one of another version. It does not pass.
struct Missing;

impl Check for Missing {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let detail = "this version of faultline has no such check";
        Ok(CheckReport::new(input.name, Verdict::Unknown, detail).into())
    }
}

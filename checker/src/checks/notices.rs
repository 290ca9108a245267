//! Mutation testing of a history in which the other checks found no violation ([`crate::power`]).

use std::collections::BTreeMap;

use super::input::Input;
use super::{Check, Error, Output, Reads};
use crate::history::History;
use crate::linearizability::Limits;
use crate::power::{self, Budget, Subject};
use crate::trace::Trace;
use crate::verdict::Verdict;

/// Measures how many mutants the checks of the model and the rules of Raft detect.
pub(super) struct Notices;

impl Check for Notices {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let none = BTreeMap::new();
        let expected = input.run.map_or(&none, |run| &run.plan.expect.notices);
        let is_wanted = input.settings.measure_power || !expected.is_empty();
        let is_violated = input.earlier.iter().any(|report| report.verdict == Verdict::Invalid);
        if !is_wanted || is_violated || input.is_running() {
            return Ok(Output::default());
        }
        // The verdict on an expectation must not depend on the speed of the host.
        let budget = &match expected.is_empty() {
            true => Budget::after(input.spent, input.prepared.operations().len(), &input.limits),
            false => Budget::full(&input.limits),
        };
        let of_models = input.tasks.iter().filter(|task| task.is_of_model());
        let own = of_models.rev().find(|task| task.model == input.model);
        let subject = Subject {
            // Only the end shows what nodes have permanently, and a mutant is a short part.
            history: Some(input.prepared).filter(|_| !input.settings.options.eventual),
            model: input.model,
            consistency: own.map_or(input.consistency, |task| task.consistency),
            traces: input.traces,
            detects: &|history: &History| {
                detects(&Input { history, prepared: history, ..*input }, Reads::Operations, budget)
            },
            detects_in_traces: &|traces: &[Trace]| {
                detects(&Input { traces, ..*input }, Reads::Traces, budget)
            },
        };
        Ok(power::measure(&subject, budget).report(expected).into())
    }
}

/// Whether any check that reads this finds a violation in the time that is left.
fn detects(mutant: &Input<'_>, reads: Reads, budget: &Budget) -> bool {
    let tasks = mutant.tasks.iter().filter(|task| task.reads == reads);
    tasks.take_while(|_| !budget.is_over()).any(|task| {
        task.detects(&Input { limits: Limits { time: budget.left(), ..mutant.limits }, ..*mutant })
    })
}

//! Mutation testing of a history in which the other checks found no violation.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use checker_base::history::History;
use checker_base::trace::Trace;
use checker_base::verdict::Verdict;

use super::input::Input;
use super::{Check, Error, Output, Reads, Task};
use crate::mutation::{self, Budget, Scores, Subject};

/// Measures how many mutants the checks of the model and the rules of Raft detect.
pub(super) struct MutationScore;

impl Check for MutationScore {
    fn check(&self, input: &Input<'_>) -> Result<Output, Error> {
        let none = BTreeMap::new();
        let expected = input.run.map_or(&none, |run| &run.plan.expect.notices);
        let is_wanted = input.settings.measure_power || !expected.is_empty();
        let is_violated = input.earlier.iter().any(|report| report.verdict == Verdict::Invalid);
        if !is_wanted || is_violated || input.is_running() {
            return Ok(Output::default());
        }

        // The speed of the host must decide no expectation, and change no report of a simulation.
        let is_exact = !expected.is_empty() || input.run.is_some_and(|run| run.plan.simulated);
        let budget = if is_exact {
            Budget::full(&input.limits)
        } else {
            Budget::after(input.spent, input.prepared.operations().len(), &input.limits)
        };
        Ok(measure(input, &budget).report(expected).into())
    }

    fn keeps_time_limit(&self, _: &Input<'_>) -> bool {
        true
    }
}

fn measure(input: &Input<'_>, budget: &Budget) -> Scores {
    let of_history = Detectors::new(input.tasks, Reads::Operations, budget);
    let of_traces = Detectors::new(input.tasks, Reads::Traces, budget);
    let own = input.tasks.iter().rfind(|task| task.is_of_model() && task.model == input.model);
    let subject = Subject {
        // Only the end shows what nodes have permanently, and a mutant is a short part.
        history: if input.settings.options.is_eventual() { None } else { Some(input.prepared) },
        model: input.model,
        consistency: own.map_or(input.consistency, |task| task.consistency),
        traces: input.traces,
        detects: &|history: &History| {
            of_history.detect(&Input { history, prepared: history, ..*input })
        },
        detects_in_traces: &|traces: &[Trace]| of_traces.detect(&Input { traces, ..*input }),
    };
    mutation::measure(&subject, budget)
}

/// The checks of a mutant.
struct Detectors<'a> {
    /// Each with whether it has detected a mutant. Such checks run first, which only saves time.
    tasks: Vec<(&'a Task<'a>, AtomicBool)>,
    budget: &'a Budget,
}

impl<'a> Detectors<'a> {
    fn new(tasks: &'a [Task<'a>], reads: Reads, budget: &'a Budget) -> Self {
        let tasks = tasks.iter().filter(|task| task.reads == reads);
        Self { tasks: tasks.map(|task| (task, AtomicBool::new(false))).collect(), budget }
    }

    /// Whether any of them finds a violation in the time that is left.
    fn detect(&self, mutant: &Input<'_>) -> bool {
        let (first, others): (Vec<_>, Vec<_>) =
            self.tasks.iter().partition(|(_, has_detected)| has_detected.load(Relaxed));
        for (task, has_detected) in first.into_iter().chain(others) {
            if self.budget.is_over() {
                break;
            }
            let limits = mutant.limits.with_time(self.budget.left());
            if task.detects(&Input { limits, ..*mutant }) {
                has_detected.store(true, Relaxed);
                return true;
            }
        }
        false
    }
}

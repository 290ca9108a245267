//! Explains why an operation fits no state in which its object may have been.

use checker_base::history::{self, Exchange, Exchanges, History, Outcome, ValueId};
use checker_base::report::{Fingerprint, OperationReport, Violation};
use checker_base::specification::Specification;
use checker_base::text::{
    describe_end, describe_interval, describe_process, describe_value, name, object_name,
};

use super::super::explain::possible_states;
use super::state_sets::{Ending, Kind};

/// More operations than this do not help a reader.
const SHOWN_MAX: usize = 12;

/// The evidence that no order of the operations explains all results.
pub(super) struct Evidence<'a, S: Specification + ?Sized> {
    pub(super) history: &'a History,
    pub(super) exchanges: &'a Exchanges<'a>,
    pub(super) specification: &'a S,
    /// The place of the operation that no order explains, and what it is.
    pub(super) culprit: u32,
    pub(super) kind: &'a Kind<'a>,
    /// The place of another operation, if its result alone is wrong and the culprit's follows.
    pub(super) cause: Option<u32>,
    /// The states in which the object may have been just before.
    pub(super) possible: Vec<&'a S::State>,
    /// The places of the operations that are impossible by themselves.
    pub(super) core: &'a [u32],
    /// The places of the others that were open at that moment.
    pub(super) open: Vec<u32>,
}

/// Explains why the culprit fits no state in which the object may have been.
pub(super) fn explain<S: Specification + ?Sized>(evidence: &Evidence<'_, S>) -> Violation {
    let Evidence { history, specification, kind, possible, core, .. } = evidence;
    let culprit = history.view(evidence.culprit as usize);
    let object = format!("the {}", specification.name().replace(['-', '_'], " "));
    let words = evidence.describe(evidence.culprit);
    let process = describe_process(culprit);
    let mut explanation = vec![format!("{process}: {words}, {}.", describe_interval(culprit))];
    let states: Vec<_> = possible.iter().map(|state| specification.describe(state)).collect();
    explanation.push(possible_states(&object, &states));

    if kind.ending == Ending::Forbidden {
        explanation.push("There it is possible, so it must not be refused.".into());
    } else if let [state] = possible[..] {
        explanation.extend(specification.objection(state, &kind.call()));
    }
    explanation.push(evidence.open_operations());
    explanation.push(match core.len() {
        1 => "This operation is impossible by itself.".into(),
        count => format!("No order of these {count} operations explains every result."),
    });
    if let Some(cause) = evidence.cause {
        let process = describe_process(history.view(cause as usize));
        let words = evidence.describe(cause);
        explanation.push(format!(
            "Without the result of {words} ({process}), an order explains all others."
        ));
    }

    // The summary names the cause if there is one, not the operation at which the search ended.
    let accused = evidence.cause.unwrap_or(evidence.culprit);
    let words = evidence.describe(accused);
    let accused = history.view(accused as usize);
    let process = describe_process(accused);
    let end = accused.completed_time().unwrap_or_else(|| accused.invoked_time());
    let outcome = if accused.outcome() == Outcome::Fail { "was refused" } else { "got ok for" };
    let at = describe_end(accused);
    let object = object_name(accused, &object);
    Violation::new(
        Fingerprint::of_object("impossible result", accused.key().is_some(), &object),
        format!("{object}: impossible result at {at}: {process} {outcome} {words}"),
        explanation,
    )
    .at(end)
    .on_key(accused.key().map(|key| key.into_owned()))
    .with_operations(evidence.shown())
}

impl<S: Specification + ?Sized> Evidence<'_, S> {
    /// Formats an operation: `withdraw 20`, `balance -> 30`, `swap 1 -> 2`.
    fn describe(&self, place: u32) -> String {
        let view = self.history.view(place as usize);
        let values = self.history.values();
        let Exchange { argument, ending } = self.exchanges.get(place, view.operation());
        let shown = |value| describe_value(&values.json(value));
        let mut words = name(view.f());
        if argument != ValueId::NIL {
            words += &format!(" {}", shown(argument));
        }
        match ending {
            history::Ending::Returned(result)
                if result != ValueId::NIL && !values.same(result, argument) =>
            {
                words + &format!(" -> {}", shown(result))
            }
            _ => words,
        }
    }

    /// Says which operations were open, and that none of them makes the result possible.
    fn open_operations(&self) -> String {
        let shown = self.open.iter().take(SHOWN_MAX).map(|place| {
            let process = describe_process(self.history.view(*place as usize));
            format!("{} ({process})", self.describe(*place))
        });
        match shown.collect::<Vec<_>>().as_slice() {
            [] => "No open operation could have changed that.".into(),
            shown => {
                format!("No open operation makes it possible either: {}.", shown.join(", "))
            }
        }
    }

    /// Returns the reports of the last operations of the core, with the culprit.
    fn shown(&self) -> Vec<OperationReport> {
        let accused: Vec<_> = self.cause.into_iter().chain([self.culprit]).collect();
        let others = self.core.iter().copied().filter(|place| !accused.contains(place));
        let mut places: Vec<_> = others.collect();
        places.drain(..places.len().saturating_sub(SHOWN_MAX - accused.len()));
        places.extend(accused);
        places.sort_unstable();
        let report = |place: u32| {
            OperationReport::of(self.history.view(place as usize))
                .described_as(self.describe(place))
        };
        places.into_iter().map(report).collect()
    }
}

//! Makes a core minimal: without any single operation it proves nothing.
//!
//! The independent verifier (`verify/`) decides which cores prove a violation, because
//! it knows which operations may be left out. Only the size of a core depends on it: the violation
//! was found before.

use std::cmp::Reverse;
use std::time::Instant;

use checker_base::history::History;
use checker_base::history::Object;
use checker_base::models::Model;
use checker_verifier::Cores;

use super::argument::SHOWN_MAX;
use super::budget::Budget;
use super::delta_debugging::{Core, Reducer};

/// Larger cores are only reduced to their most recent operations, or left as they are.
const CORE_MAX: usize = 512;
/// The most operations that all attempts together may look at, counting the whole object for each.
const WORK_MAX: usize = 30_000_000;
/// The most steps of the verifier for one attempt.
const STEPS_PER_PART: u64 = 200_000;

/// A minimal core.
pub(super) struct Minimal {
    /// The places of its operations, in order of invocation.
    pub(super) core: Vec<u32>,
    /// The operation whose completion no order explains.
    pub(super) culprit: u32,
}

/// Removes operations from a core as long as it proves a violation, the culprit last.
///
/// At the deadline it returns the smallest core so far. Only a core that a report lists in full is
/// always made minimal: that takes few attempts, and the name of its violation may depend on it.
pub(super) fn minimal(
    history: &History,
    model: Model,
    object: &Object<'_>,
    core: Vec<u32>,
    culprit: u32,
    budget: &Budget,
) -> Minimal {
    let completed = |place: &u32| history.operations()[*place as usize].completed;
    // The culprit comes first, then the other operations from the most recent to the oldest.
    let mut ordered = core.clone();
    ordered.sort_unstable_by_key(|place| (*place != culprit, Reverse(completed(place)), *place));
    ordered.dedup();
    let deadline = if ordered.len() <= SHOWN_MAX { None } else { budget.deadline };
    let mut reducer = Reducer::until(deadline, prover(history, model, object, deadline))
        .with_attempts(WORK_MAX / object.len().max(1));
    let small = match reducer.try_recent(&ordered) {
        None if ordered.len() <= CORE_MAX => reducer.attempt(ordered),
        recent => recent,
    };

    // Without a small core that the verifier accepts, the original one stays.
    let Some(mut least) = small else { return Minimal { core, culprit } };
    loop {
        let before = least.witnesses.len();
        least = reducer.minimize(least);
        if least.witnesses.len() == before {
            break;
        }
    }

    let Core { witnesses: mut core, part: end } = least;
    core.sort_unstable();
    let at_end = core.iter().copied().find(|place| completed(place) == end);
    Minimal { core, culprit: at_end.unwrap_or(culprit) }
}

/// Whether some operations of a register prove a violation, whatever the others did.
pub(super) fn is_proof_for_register(
    history: &History,
    object: &Object<'_>,
    part: Vec<u32>,
    budget: &Budget,
) -> bool {
    let values = Vec::from_iter(part.iter().map(|at| history.operations()[*at as usize].value));
    // Reads and writes of other values cannot matter, and the verifier would read them all. But an
    // id says nothing about the values in a cas, or about equal lists and maps.
    let are_scalars = values.iter().all(|value| value.is_scalar());
    let mut relevant = Vec::new();
    for (place, operation) in object.iter() {
        if !are_scalars || !operation.value.is_scalar() || values.contains(&operation.value) {
            relevant.push(place);
        }
    }
    prover(history, Model::CasRegister, &object.part(&relevant), budget.deadline)(part).is_some()
}

/// Returns a test of some operations of an object. If they prove a violation, it returns them with
/// the event at which they end.
fn prover<'a>(
    history: &'a History,
    model: Model,
    object: &Object<'_>,
    deadline: Option<Instant>,
) -> impl FnMut(Vec<u32>) -> Option<Core<u32>> + use<'a> {
    let places = object.iter().map(|(place, _)| place).collect();
    let mut cores = Cores::of(history, model, object.key, places, STEPS_PER_PART, deadline);
    move |witnesses| Some(Core { part: cores.end(&witnesses)?, witnesses })
}

#[cfg(test)]
pub(super) use tests::is_minimal;

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a core proves a violation, but not without any single operation.
    pub(in super::super) fn is_minimal(
        history: &History,
        model: Model,
        object: &Object<'_>,
        core: &[u32],
    ) -> bool {
        let mut proves = prover(history, model, object, None);
        let without =
            |left_out: &u32| core.iter().copied().filter(|place| place != left_out).collect();
        proves(core.to_vec()).is_some() && core.iter().all(|place| proves(without(place)).is_none())
    }
}

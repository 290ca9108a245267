//! Runs the passes of the search, the cheapest first, until one decides: greedy beam searches, a
//! beam search, an over-approximation, and the exact search.

use checker_base::models::specification::SequentialSpecification;

use super::super::budget::{Budget, Exhausted};
use super::super::timeline::timeline;
use super::calls::Calls;
use super::object::States;
use super::sweep::{End, Pass, Problem, Search};

/// The most info operations of one kind that can be counted.
const CLASS_MAX: usize = u16::MAX as usize - 1;
/// How many classes of info operations the first passes remember.
const RECENT_CLASSES: [usize; 2] = [16, 64];
const GREEDY: Pass =
    Pass::Beam { narrow: 64, widest: 4_096, is_greedy: true, classes_max: usize::MAX };
const BEAM: Pass =
    Pass::Beam { narrow: 64, widest: 4_096, is_greedy: false, classes_max: usize::MAX };
/// With fewer operations the greedy pass saves nothing. Tests have only small histories.
const GREEDY_CALLS_MIN: usize = if cfg!(test) { 1 } else { 256 };
/// Where the greedy pass needs more steps, it has spent info operations that it needs later.
const GREEDY_STEPS_PER_CALL: u64 = 128;

/// The result of a search.
pub(super) enum SearchResult<S: SequentialSpecification> {
    /// The linearization by index, if one was asked for.
    Linearizable(Vec<u32>),
    /// There is none.
    NotLinearizable {
        /// The index of the operation whose completion no order explains.
        at: u32,
        /// The states that the object may have been in just before.
        possible: Vec<S::State>,
    },
}

/// Searches for a linearization of all operations on an object.
pub(super) fn search<S: SequentialSpecification>(
    whole: &Calls<S>,
    budget: &Budget,
    with_order: bool,
) -> Result<SearchResult<S>, Exhausted> {
    let mut info_by_kind = vec![0; whole.kinds.len()];
    for call in whole.calls.iter().filter(|call| !call.is_certain()) {
        info_by_kind[call.kind as usize] += 1;
    }
    let classes = info_by_kind.iter().filter(|count| **count > 0).count();
    let largest_class = info_by_kind.into_iter().max().unwrap_or(0);
    let recent = RECENT_CLASSES.into_iter().filter(|recent| *recent < classes);
    let recent = recent.map(|classes_max| Pass::Beam {
        narrow: 64,
        widest: 256,
        is_greedy: true,
        classes_max,
    });
    for pass in recent.chain((classes > 0).then_some(GREEDY)) {
        if let Some(order) = greedy_search(whole, pass, budget, with_order)? {
            return Ok(SearchResult::Linearizable(order));
        }
    }

    match run(whole, BEAM, budget, with_order) {
        // It takes no more info operations of a kind than it can count, so others may be missing.
        Ok(Some(SearchResult::NotLinearizable { .. })) if largest_class > CLASS_MAX => {}
        Ok(Some(found)) => return Ok(found),
        Ok(None) | Err(Exhausted::Steps) => {}
        Err(exhausted) => return Err(exhausted),
    }

    // Without info operations there is nothing to over-approximate.
    if largest_class > 0
        && let Some(found) = run(whole, Pass::Over, budget, false)?
    {
        return Ok(found);
    }

    if largest_class > CLASS_MAX {
        return Err(Exhausted::Concurrency { limit: CLASS_MAX as u32, decided: 0 });
    }
    let sure = run(whole, Pass::Exact, budget, with_order)?;
    Ok(sure.expect("what forgets and allows nothing is sure"))
}

/// Looks for a linearization of a long history that spends info operations greedily. It gives up
/// after a linear number of steps.
fn greedy_search<S: SequentialSpecification>(
    whole: &Calls<S>,
    pass: Pass,
    budget: &Budget,
    with_order: bool,
) -> Result<Option<Vec<u32>>, Exhausted> {
    if whole.calls.len() < GREEDY_CALLS_MIN {
        return Ok(None);
    }
    let budget = budget.with_steps(GREEDY_STEPS_PER_CALL * whole.calls.len() as u64);
    match run(whole, pass, &budget, with_order) {
        Ok(Some(SearchResult::Linearizable(order))) => Ok(Some(order)),
        Ok(_) | Err(Exhausted::Steps) => Ok(None),
        Err(exhausted) => Err(exhausted),
    }
}

/// Runs one pass. Returns nothing if it proves nothing.
pub(super) fn run<S: SequentialSpecification>(
    whole: &Calls<S>,
    pass: Pass,
    budget: &Budget,
    with_order: bool,
) -> Result<Option<SearchResult<S>>, Exhausted> {
    let mut states = States::of(whole);
    let (events, open) = timeline(whole.calls.iter().map(|call| (call.invoked, call.completed)));
    let problem = Problem { calls: &whole.calls, events: &events, pass, budget, with_order };
    let end = match open {
        0..=64 => Search::<1>::new(&mut states, problem).run(),
        65..=128 => Search::<2>::new(&mut states, problem).run(),
        129..=512 => Search::<8>::new(&mut states, problem).run(),
        513..=4096 => Search::<64>::new(&mut states, problem).run(),
        _ => Err(Exhausted::Concurrency { limit: 4096, decided: 0 }),
    };
    Ok(match end? {
        End::Alive(order) => Some(SearchResult::Linearizable(order)),
        End::Dead { at, possible } => {
            let possible = possible.into_iter().map(|state| states.get(state).clone()).collect();
            Some(SearchResult::NotLinearizable { at, possible })
        }
        End::Unsure => None,
    })
}

/// Returns what each pass alone can prove: that there is a linearization, that there is none, or
/// nothing.
#[cfg(test)]
pub(super) fn each_pass<S: SequentialSpecification>(
    whole: &Calls<S>,
    budget: &Budget,
) -> [Option<bool>; 6] {
    // A beam of one shows in small histories what dropping configurations does.
    let beam =
        |widest, is_greedy, classes_max| Pass::Beam { narrow: 1, widest, is_greedy, classes_max };
    let [greedy, narrow, wide] = [(64, true), (1, false), (64, false)]
        .map(|(widest, is_greedy)| beam(widest, is_greedy, usize::MAX));
    [beam(64, true, 1), greedy, narrow, wide, Pass::Over, Pass::Exact].map(|pass| {
        let found = run(whole, pass, budget, true).unwrap()?;
        Some(matches!(found, SearchResult::Linearizable(_)))
    })
}

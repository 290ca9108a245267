//! Checks objects by a specification from outside the crate.

mod explain;
#[cfg(test)]
mod oracle;
mod sequential;
mod state_sets;
#[cfg(test)]
mod tests;

use std::collections::HashMap;

use checker_base::history::Object;
use checker_base::history::{self, Exchanges, History, NEVER};
use checker_base::specification::{Approximation, ObjectConsistency, Specification};
use checker_base::text::name;
use rustc_hash::{FxBuildHasher, FxHashSet};

use self::explain::{Evidence, explain};
use self::state_sets::{Context, Ending, Kind, Possible, StateSets, Step};
use super::super::budget::{Budget, Exhausted};
use super::super::decision::{Decision, Refutation};
use super::super::delta_debugging::{Core, Reducer};
use super::calls::{Call, Calls};
use super::passes::{SearchResult, search};

/// Cores with more operations are not made smaller, because each attempt searches all of them.
const SHRUNK_MAX: usize = 1_000;
/// The most attempts to make a core smaller, and the most steps of each.
const PROBES_MAX: usize = 30;
const STEPS_PER_PROBE: u64 = 100_000;

/// The most other operations that are suspected of a violation.
const SUSPECTS_MAX: usize = 12;

/// Checks objects of one history by one specification.
pub(in super::super) struct CustomSearch<'a, S: ?Sized> {
    history: &'a History,
    specification: &'a S,
    consistency: ObjectConsistency,
    exchanges: Exchanges<'a>,
    functions: Vec<&'a str>,
}

/// The operations on an object that say something about it.
#[derive(Clone)]
struct Operations<'a> {
    kinds: Vec<Kind<'a>>,
    calls: Vec<Call>,
}

impl Operations<'_> {
    /// Binds the operations to a specification, in the form that the search needs.
    fn with<'a, S: Specification + ?Sized>(
        &'a self,
        context: &'a Context<'a, S>,
    ) -> Calls<StateSets<'a, S>> {
        let step = |(number, kind)| Step { number, kind, context };
        let kinds = (0..).zip(&self.kinds).map(step).collect();
        Calls { specification: StateSets::of(context), calls: self.calls.clone(), kinds }
    }

    /// Returns a copy in which the outcome of one operation is unknown.
    fn without_outcome(&self, index: usize) -> Self {
        let mut all = self.clone();
        let call = self.calls[index];
        all.calls[index] = Call { kind: all.kinds.len() as u32, completed: NEVER, ..call };
        all.kinds.push(Kind { ending: Ending::Unknown, ..self.kinds[call.kind as usize].clone() });
        all
    }
}

impl<'a, S: Specification + ?Sized> CustomSearch<'a, S> {
    pub(in super::super) fn new(
        history: &'a History,
        specification: &'a S,
        consistency: ObjectConsistency,
    ) -> Self {
        let functions = std::iter::once("").chain(history.functions()).collect();
        let exchanges = Exchanges::of(history);
        Self { history, specification, consistency, exchanges, functions }
    }

    /// Checks one object. Returns a linearization if one is asked for.
    pub(in super::super) fn evaluate(
        &self,
        object: &Object<'_>,
        budget: &Budget,
        with_order: bool,
    ) -> Result<Decision, Exhausted> {
        let operations = self.read(object);
        let decide = |approximation, eager_readers| {
            let context = Context::new(self.specification, &approximation, eager_readers, budget);
            let decision = self.decide(&operations, &context, budget, with_order)?;
            Ok((decision, context.branches.get()))
        };

        let places: Vec<_> = object.iter().map(|(place, _)| place).collect();
        let is_open_ended = |f: &str| self.specification.is_open_ended(f);
        let Some(guesses) = self.exchanges.guesses(places.iter().copied(), is_open_ended) else {
            // Eager readers are right only while no operation leads to several states. If one did,
            // the search is repeated without them.
            let (decision, has_branched) = decide(Approximation::Exact, true)?;
            if !has_branched {
                return Ok(decision);
            }
            let (decision, _) = decide(Approximation::Exact, false)?;
            return Ok(decision);
        };

        // Some results must be guessed. The over-approximation can only refute, and the guesses can
        // only confirm.
        if let Ok((invalid @ Decision::Invalid(_), _)) = decide(Approximation::Over, false) {
            return Ok(invalid);
        }
        let (decision, _) = decide(Approximation::Under(guesses), false)?;
        Ok(decision)
    }

    fn read(&self, object: &Object<'_>) -> Operations<'a> {
        let mut kinds = Vec::new();
        let mut calls = Vec::with_capacity(object.len());
        let mut numbers: HashMap<Kind<'a>, u32, FxBuildHasher> = HashMap::default();
        let json = |value| self.history.values().json(value);
        for (place, operation) in object.iter() {
            let exchange = self.exchanges.get(place, operation);
            let ending = match exchange.ending {
                history::Ending::Returned(result) => Ending::Returned(json(result)),
                history::Ending::Unknown => Ending::Unknown,
                history::Ending::Forbidden => Ending::Forbidden,
                history::Ending::Failed => continue,
            };
            let f = self.functions[operation.function as usize];
            // No operation can observe whether it took effect.
            if ending == Ending::Unknown && self.specification.is_reader(f) {
                continue;
            }
            let kind = Kind { f, argument: json(exchange.argument), ending };
            let number = *numbers.entry(kind).or_insert_with_key(|kind| {
                kinds.push(kind.clone());
                kinds.len() as u32 - 1
            });
            let invoked = operation.invoked;
            let completed = operation.completed;
            calls.push(Call { kind: number, invoked, completed, operation: place });
        }
        Operations { kinds, calls }
    }

    fn decide(
        &self,
        operations: &Operations<'_>,
        context: &Context<'_, S>,
        budget: &Budget,
        with_order: bool,
    ) -> Result<Decision, Exhausted> {
        let whole = operations.with(context);
        let found = self.search(&whole, budget, with_order)?;
        // An order that was found is right, whatever other orders lead to.
        let trouble = context.trouble.take();
        Ok(match found {
            SearchResult::Linearizable(order) => {
                let place = |call: u32| whole.calls[call as usize].operation;
                Decision::Valid {
                    order: with_order.then(|| order.into_iter().map(place).collect()),
                }
            }
            SearchResult::NotLinearizable { at, possible } => {
                if let Some(trouble) = trouble {
                    return Ok(Decision::Unknown(trouble));
                }
                if let Approximation::Under(_) = context.approximation {
                    return Ok(Decision::Unknown(self.no_guess_fits(&whole)));
                }
                let refutation = self.refute(operations, &whole, at, &possible, budget);
                Decision::Invalid(Box::new(refutation))
            }
        })
    }

    fn search<'b>(
        &self,
        whole: &Calls<StateSets<'b, S>>,
        budget: &Budget,
        with_order: bool,
    ) -> Result<SearchResult<StateSets<'b, S>>, Exhausted> {
        match self.consistency {
            ObjectConsistency::Linearizable => search(whole, budget, with_order),
            ObjectConsistency::Sequential => sequential::search(self.history, whole, budget),
        }
    }

    /// Returns the place of an operation of the core whose result alone is wrong, unless that of
    /// `at` is. The search may end at a correct operation that only follows a wrong one.
    fn other_culprit(
        &self,
        operations: &Operations<'_>,
        at: u32,
        core: &[u32],
        budget: &Budget,
    ) -> Option<u32> {
        let calls = &operations.calls;
        let budget = budget.with_steps(STEPS_PER_PROBE);
        let is_only_fault = |index: usize| {
            let context = Context::new(self.specification, &Approximation::Over, false, &budget);
            let others = operations.without_outcome(index);
            let found = self.search(&others.with(&context), &budget, false).ok()?;
            Some(matches!(found, SearchResult::Linearizable(_)))
        };
        if calls.len() > SHRUNK_MAX || is_only_fault(at as usize)? {
            return None;
        }

        let is_suspect = |index: &usize| {
            let call = &calls[*index];
            *index != at as usize && call.is_certain() && core.contains(&call.operation)
        };
        let mut suspects: Vec<_> = (0..calls.len()).filter(is_suspect).collect();
        suspects
            .sort_by_key(|index| calls[*index].completed.abs_diff(calls[at as usize].completed));
        let suspects = suspects.into_iter().take(SUSPECTS_MAX);
        let mut tested = suspects.map_while(|index| Some((index, is_only_fault(index)?)));
        tested.find_map(|(index, is_fault)| is_fault.then_some(calls[index].operation))
    }

    /// Names the first operation whose unknown result leaves the object without a verdict.
    fn no_guess_fits(&self, whole: &Calls<StateSets<'_, S>>) -> String {
        let unknown = whole.calls.iter().filter(|call| !call.is_certain());
        let mut views = unknown.map(|call| self.history.view(call.operation as usize));
        let first = views.find(|view| self.specification.is_open_ended(view.f()));
        let first = first.expect("results are guessed only if one is unknown");
        format!(
            "the `{}` of line {} has no recorded result, the state depends on it, and no result \
             that was tried explains the history",
            name(first.f()),
            first.line()
        )
    }

    /// Builds the refutation. `at` is the operation whose completion no order explains.
    fn refute(
        &self,
        operations: &Operations<'_>,
        whole: &Calls<StateSets<'_, S>>,
        at: u32,
        possible: &[Possible<S::State>],
        budget: &Budget,
    ) -> Refutation {
        let core = match self.consistency {
            ObjectConsistency::Linearizable => core(whole, at, budget),
            ObjectConsistency::Sequential => {
                whole.calls.iter().map(|call| call.operation).collect()
            }
        };
        let culprit = &whole.calls[at as usize];
        let is_open = |call: &&Call| {
            call.invoked < culprit.completed
                && call.completed >= culprit.completed
                && call.operation != culprit.operation
        };
        let violation = explain(&Evidence {
            history: self.history,
            exchanges: &self.exchanges,
            specification: self.specification,
            kind: whole.step(at).kind,
            culprit: culprit.operation,
            cause: self.other_culprit(operations, at, &core, budget),
            possible: possible.iter().flat_map(|possible| &possible.states).collect(),
            core: &core,
            open: whole.calls.iter().filter(is_open).map(|call| call.operation).collect(),
        });
        Refutation { core, violation }
    }
}

/// Returns the places of operations that are impossible by themselves. Any change may matter to
/// those after it, so only operations that change nothing can be left out.
fn core<S: Specification + ?Sized>(
    whole: &Calls<StateSets<'_, S>>,
    at: u32,
    budget: &Budget,
) -> Vec<u32> {
    let end = whole.calls[at as usize].completed;
    let begun = |call: &&Call| call.invoked < end;
    let context = whole.step(at).context;
    let is_reader = |call: &Call| context.is_reader(whole.kinds[call.kind as usize].kind);
    let (readers, changes): (Vec<Call>, Vec<Call>) =
        whole.calls.iter().filter(begun).partition(|call| is_reader(call));
    let is_done = |call: &&Call| call.completed <= end;
    let done = readers.iter().filter(is_done).map(|call| call.operation);
    let witnesses: Vec<_> = done.rev().collect();
    let part = |witnesses: &[u32]| {
        let witnesses = FxHashSet::from_iter(witnesses);
        let kept = readers.iter().filter(|call| witnesses.contains(&call.operation));
        let mut calls: Vec<_> = changes.iter().chain(kept).copied().collect();
        calls.sort_unstable_by_key(|call| call.invoked);
        calls
    };

    let is_too_large = changes.len() + witnesses.len() > SHRUNK_MAX;
    let probes = if is_too_large { 0 } else { PROBES_MAX };
    let budget = budget.with_steps(STEPS_PER_PROBE);
    let impossible = |witnesses: Vec<u32>| {
        let cut = part(&witnesses).into_iter().map(|call| {
            if call.completed <= end { call } else { Call { completed: NEVER, ..call } }
        });
        let found = search(&whole.only(cut.collect()), &budget, false);
        let is_stuck = matches!(found, Ok(SearchResult::NotLinearizable { .. }));
        // With fewer readers there are more states, and the specification may fail in one of them.
        let is_complete = context.trouble.take().is_none();
        if is_stuck && is_complete { Some(Core { witnesses, part: () }) } else { None }
    };

    let mut reducer = Reducer::until(budget.deadline, impossible).with_attempts(probes);
    let least = reducer.attempt(vec![]).or_else(|| {
        let few = reducer.try_recent(&witnesses)?;
        Some(reducer.minimize(few))
    });
    let witnesses = least.map_or(witnesses, |core| core.witnesses);
    part(&witnesses).into_iter().map(|call| call.operation).collect()
}

//! Checks the linearizability of registers, with and without cas.
//!
//! `calls.rs` reads the operations. If every observed value has only one possible writer, `unique/`
//! decides in near-linear time. If values repeat, `search/` keeps the set of all possible
//! configurations while it goes through the events. `shrink.rs` finds a small core, and
//! `explain.rs` explains it.

mod calls;
mod concurrent;
mod explain;
mod search;
mod shrink;
mod stale;
mod unique;

#[cfg(test)]
mod oracle;

use std::sync::Mutex;

use checker_base::history::{History, NEVER, ValueId};
use checker_base::history::{Object, Objects};
use checker_base::models::Model;
use checker_base::report::{CheckReport, STALE_READ, ViolationGroup};
use rustc_hash::FxHashMap;

use self::calls::{Call, Dense, Function, Register};
pub(super) use self::concurrent::name_stale_read;
use self::explain::{Evidence, explain};
use self::search::{BeamResult, SearchResult};
use self::unique::{Solution, Zones};
use super::argument::Contradiction;
use super::budget::{Budget, Exhausted};
use super::decision::Decision;
use super::minimal::minimal;

/// The most steps of the search that finds the culprit within a core.
const STEPS_PER_CULPRIT: u64 = 200_000;

/// Checks registers of one history.
pub(super) struct RegisterChecker<'a> {
    history: &'a History,
    functions: Vec<Function>,
    /// The stale reads of each register that was found invalid, by key.
    stale_reads: Mutex<FxHashMap<ValueId, Vec<Call>>>,
}

impl<'a> RegisterChecker<'a> {
    /// Prepares what the registers of a history share.
    pub(super) fn new(history: &'a History) -> Self {
        Self { history, functions: calls::functions(history), stale_reads: Mutex::default() }
    }

    /// Returns the number of registers if all of them are linearizable. Returns nothing if a quick
    /// test cannot decide.
    pub(super) fn all_are_valid(&self) -> Option<usize> {
        unique::zones_of_all(&self.functions, self.history)
    }

    /// Whether a register is linearizable. Returns nothing if that is unknown.
    pub(super) fn test(&self, object: &Object<'_>, budget: &Budget) -> Option<bool> {
        let register = Register::prepare(self.history, &self.functions, object);
        Some(decide(&register, budget, false).ok()?.is_ok())
    }

    /// Checks one register. Returns a linearization if one is asked for.
    pub(super) fn evaluate(
        &self,
        object: &Object<'_>,
        budget: &Budget,
        with_order: bool,
    ) -> Result<Decision<Contradiction>, Exhausted> {
        let mut decision = self.check_part(object, object, budget, with_order)?;
        let Decision::Invalid(found) = &mut decision else { return Ok(decision) };

        // Prefer the first stale read as the culprit, and keep all for `count_stale_reads`.
        let stale = Register::prepare(self.history, &self.functions, object).stale_reads();
        let culprit_end = self.history.operations()[found.argument.culprit as usize].completed;
        if found.argument.kind == STALE_READ
            && let Some(first) = self.first_stale_read(object, &stale, culprit_end, budget)
        {
            *found = first;
        }
        self.stale_reads.lock().expect("nothing panics under the lock").insert(object.key, stale);
        Ok(decision)
    }

    /// Counts the stale reads of the registers that are not linearizable, for their report. Adds
    /// a proof of the first if it precedes all violations there.
    pub(super) fn count_stale_reads(&self, report: &mut CheckReport, budget: &Budget) {
        let by_key =
            std::mem::take(&mut *self.stale_reads.lock().expect("nothing panics under the lock"));
        let objects = Objects::of(self.history);
        let mut all = ViolationGroup::new(STALE_READ);
        let mut register_of_first = None;
        for object in (0..objects.len()).map(|number| objects.get(number)) {
            let Some(stale) = by_key.get(&object.key) else { continue };
            for read in stale {
                let is_first = all.add_operation(self.history.view(read.operation as usize));
                if is_first {
                    register_of_first = Some((object, stale));
                }
            }
        }

        let precedes_all = report.violations.iter().all(|violation| all.from < violation.time);
        if let Some((object, stale)) = register_of_first
            && precedes_all
            && let Some(first) = self.first_stale_read(&object, stale, NEVER, budget)
        {
            report.violations.push(first.argument.violation(self.history, Model::CasRegister));
        }

        let mut groups = ViolationGroup::by_fingerprint(&report.violations);
        let Some(proven) = groups.iter_mut().find(|it| it.kind.ends_with(STALE_READ)) else {
            return;
        };
        // Where values repeat, only a search may show that a read is stale.
        if all.count >= proven.count && all.from <= proven.from {
            let proof = proven.proof;
            *proven = all;
            proven.proof = proof;
        }
        report.groups = groups;
    }

    /// Proves the first stale read, if it completed `before` an event. The fast algorithms find any
    /// one, but the first is closest to the cause.
    fn first_stale_read(
        &self,
        object: &Object<'_>,
        stale: &[Call],
        before: u32,
        budget: &Budget,
    ) -> Option<Box<Contradiction>> {
        let first = stale.iter().map(|read| read.completed).min().filter(|it| *it < before)?;
        let places =
            Register::prepare(self.history, &self.functions, object).operations_until(first);
        match self.check_part(object, &object.part(&places), budget, false) {
            Ok(Decision::Invalid(earlier)) if earlier.argument.kind == STALE_READ => Some(earlier),
            _ => None,
        }
    }

    /// Checks some operations of a register. An explanation may refer to the `whole`.
    fn check_part(
        &self,
        whole: &Object<'_>,
        object: &Object<'_>,
        budget: &Budget,
        with_order: bool,
    ) -> Result<Decision<Contradiction>, Exhausted> {
        let Self { history, functions, .. } = self;
        let prepare = |object: &Object<'_>| Register::prepare(history, functions, object);
        let register = match unique::zones(functions, object, history.events()) {
            Zones::Valid if !with_order => return Ok(Decision::Valid { order: None }),
            Zones::Conflict(places) => prepare(&object.part(&places)),
            Zones::Valid | Zones::Unknown => prepare(object),
        };
        let places = |order: Vec<u32>| {
            let operation = |place: u32| register.calls[place as usize].operation;
            order.into_iter().map(operation).collect()
        };
        Ok(match decide(&register, budget, with_order)? {
            Ok(order) => Decision::Valid { order: with_order.then(|| places(order)) },
            Err(conflict) => {
                let relevant = register.relevant_to(&conflict.core);
                let conflict = conflict.minimal(history, &object.part(&relevant), budget);
                Decision::Invalid(Box::new(self.contradiction(whole, conflict)))
            }
        })
    }

    fn contradiction(&self, object: &Object<'_>, conflict: Conflict) -> Contradiction {
        let Conflict { core, at, possible } = conflict;
        let operations: Vec<_> =
            object.iter().map(|(place, _)| self.history.view(place as usize)).collect();
        let evidence = Evidence { operations: &operations, core: &core, at, possible };
        let argument = explain(self.history, evidence);
        Contradiction { core: core.calls.iter().map(|call| call.operation).collect(), argument }
    }
}

/// The proof that a register is not linearizable.
struct Conflict {
    /// The operations that are not linearizable by themselves.
    core: Register,
    /// The index of the operation whose completion no order explains.
    at: usize,
    /// The values that the register may have had just before, if the search over all operations
    /// found them.
    possible: Option<Vec<Dense>>,
}

/// Looks for a linearization, by index. It may be empty if none is asked for.
fn decide(
    register: &Register,
    budget: &Budget,
    with_order: bool,
) -> Result<Result<Vec<u32>, Conflict>, Exhausted> {
    // If each observed value has a single possible writer, no search is needed.
    match unique::blocks(register) {
        Solution::Valid(order) => return Ok(Ok(order)),
        Solution::Invalid(core) => {
            let core = register.only(|place, _| core.binary_search(&(place as u32)).is_ok());
            return Ok(Err(Conflict::new(core, None, budget)));
        }
        Solution::NotApplicable => {}
    }

    let found = match search::beam_search(register, budget, with_order)? {
        BeamResult::Decided(found) => found,
        BeamResult::Unknown { at } => {
            // The cause is often close to the event, so look there before searching everything.
            if let Some(core) = shrink::local(register, register.calls[at].completed, budget) {
                return Ok(Err(Conflict::new(core, None, budget)));
            }
            search::exhaustive_search(register, budget, with_order)?
        }
    };
    Ok(match found {
        SearchResult::Linearizable(order) => Ok(order),
        SearchResult::NotLinearizable { at, possible } => {
            let end = register.calls[at].completed;
            let core = shrink::shrink(register, at, budget);
            Err(Conflict::new(core, Some((end, possible)), budget))
        }
    })
}

impl Conflict {
    /// Finds the culprit within a core. `possible` are the event at which the search of all
    /// operations ended, and the possible values just before.
    fn new(core: Register, possible: Option<(u32, Vec<Dense>)>, budget: &Budget) -> Self {
        let stuck = match search::search(&core, &budget.for_naming(STEPS_PER_CULPRIT), false) {
            Ok(SearchResult::NotLinearizable { at, .. }) => Some(at),
            _ => None,
        };
        let certain = core.calls.iter().enumerate().filter(|(_, call)| call.is_certain());
        let last = || certain.max_by_key(|(_, call)| call.completed).map(|(place, _)| place);
        let at = stuck.or_else(last).unwrap_or(0);
        let end = core.calls[at].completed;
        let possible = possible.filter(|(event, _)| *event == end).map(|(_, possible)| possible);
        Self { core, at, possible }
    }

    /// Removes the operations from the core that the proof does not need.
    fn minimal(self, history: &History, object: &Object<'_>, budget: &Budget) -> Self {
        let Self { core, at, possible } = self;
        let places = core.calls.iter().map(|call| call.operation).collect();
        let Call { operation, completed, .. } = core.calls[at];
        // The register may have cas, and a register without them is checked alike.
        let least = minimal(history, Model::CasRegister, object, places, operation, budget).core;
        if least.len() == core.calls.len() {
            return Self { core, at, possible };
        }
        let core = core.only(|_, call| least.binary_search(&call.operation).is_ok());
        Self::new(core, possible.map(|possible| (completed, possible)), budget)
    }
}

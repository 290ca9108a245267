//! Chooses the algorithm for each object of a built-in model.

use checker_base::history::History;
use checker_base::history::Object;
use checker_base::models::Model;
use checker_base::report::CheckReport;
use checker_base::verdict::Verdict;

use super::argument::{Contradiction, IMPOSSIBLE};
use super::blame::{Blame, complete_list};
use super::budget::{Budget, Exhausted};
use super::decision::{Decision, Refutation};
use super::minimal::is_proof_for_register;
use super::register::{RegisterChecker, name_stale_read};
use super::search::ObjectChecker;
use super::{collections, parts};

/// The step limit of a search that only improves an explanation.
const BLAME_STEPS: u64 = 200_000;
/// How much that limit grows with each operation of the object.
const BLAME_STEPS_PER_OPERATION: u64 = 32;

/// Checks objects of one history and model.
pub(super) struct Checker<'a> {
    history: &'a History,
    model: Model,
    algorithm: Algorithm<'a>,
}

enum Algorithm<'a> {
    Register(RegisterChecker<'a>),
    /// A specialised algorithm where one applies, or else this search.
    Object(ObjectChecker<'a>),
}

impl<'a> Checker<'a> {
    pub(super) fn new(history: &'a History, model: Model) -> Self {
        let algorithm = match model {
            Model::Register | Model::CasRegister => {
                Algorithm::Register(RegisterChecker::new(history))
            }
            model => Algorithm::Object(ObjectChecker::new(history, model)),
        };
        Self { history, model, algorithm }
    }

    /// Returns the number of objects if all of them are linearizable. Returns nothing if a quick
    /// test cannot decide.
    pub(super) fn all_are_valid(&self) -> Option<usize> {
        match &self.algorithm {
            Algorithm::Register(checker) => checker.all_are_valid(),
            Algorithm::Object(_) => None,
        }
    }

    /// Decides an object and explains a violation. Returns a linearization if one is asked for.
    pub(super) fn evaluate(
        &self,
        object: &Object<'_>,
        budget: &Budget,
        with_order: bool,
    ) -> Result<Decision, Exhausted> {
        Ok(match self.decide(object, budget, with_order)? {
            Decision::Valid { order } => Decision::Valid { order },
            Decision::Invalid(found) => {
                Decision::Invalid(self.refute(object, *found, budget).into())
            }
            Decision::Unknown(reason) => Decision::Unknown(reason),
        })
    }

    /// Adds the stale reads of all registers that were found invalid to their report.
    pub(super) fn count_stale_reads(&self, report: &mut CheckReport, budget: &Budget) {
        if let Algorithm::Register(checker) = &self.algorithm
            && report.verdict == Verdict::Invalid
        {
            checker.count_stale_reads(report, budget);
        }
    }

    /// Whether an object is linearizable, without an explanation. Returns nothing if that is
    /// unknown.
    pub(super) fn test(&self, object: &Object<'_>, budget: &Budget) -> Option<bool> {
        let Self { history, model, .. } = *self;
        let search = match &self.algorithm {
            Algorithm::Register(checker) => return checker.test(object, budget),
            Algorithm::Object(search) => search,
        };
        if let Some(is_violated) = collections::is_violated(history, model, object) {
            return Some(!is_violated);
        }
        let Some(parts) = parts::split(history, model, object) else {
            return search.test(object, budget);
        };

        // An unknown part does not end the test, because a later one may be violated.
        let mut all = Some(true);
        for places in &parts {
            match search.test(&object.part(places), budget) {
                Some(true) => {}
                Some(false) => return Some(false),
                None => all = None,
            }
        }
        all
    }

    /// Decides an object with the fastest algorithm that applies.
    fn decide(
        &self,
        object: &Object<'_>,
        budget: &Budget,
        with_order: bool,
    ) -> Result<Decision<Contradiction>, Exhausted> {
        let Self { history, model, .. } = *self;
        let search = match &self.algorithm {
            Algorithm::Register(registers) => {
                return registers.evaluate(object, budget, with_order);
            }
            Algorithm::Object(search) => search,
        };

        // Many collections need no search, above all those with unique values.
        if let Some(decision) = collections::decide(history, model, object, budget, with_order) {
            return Ok(decision);
        }

        // A search can take exponential time, so each independent part gets its own.
        let search_part = |part: &Object<'_>| search.evaluate(part, budget, with_order);
        parts::check_parts(history, model, object, search_part)
    }

    /// Turns a contradiction into a violation that names the operation at fault.
    fn refute(&self, object: &Object<'_>, mut found: Contradiction, budget: &Budget) -> Refutation {
        let Self { history, model, .. } = *self;
        let steps = BLAME_STEPS + BLAME_STEPS_PER_OPERATION * object.len() as u64;
        let naming = budget.for_naming(steps);
        let explaining = budget.with_steps(steps);
        let is_register = matches!(self.algorithm, Algorithm::Register(_));

        // Another culprit makes any violation an impossible result. But any other argument about a
        // register shows that its culprit contradicts what was known.
        if found.argument.kind == IMPOSSIBLE {
            Blame::new(history, object, &test_within(model, explaining)).assign(&mut found);
        } else if !is_register {
            Blame::new(history, object, &test_within(model, naming)).assign(&mut found);
        }
        // It may do so with other writes than those of the core, which would only distract.
        if !is_register || !is_proof_for_register(history, object, found.argument.listed(), budget)
        {
            complete_list(history, object, &test_within(model, explaining), &mut found);
        }

        if is_register {
            name_stale_read(&mut found.argument, history, &object.part(&found.core), &naming);
        }
        Refutation { core: found.core, violation: found.argument.violation(history, model) }
    }
}

/// Returns a test of objects that decides nothing after the deadline, not even without a search.
fn test_within(model: Model, budget: Budget) -> impl Fn(&History, &Object<'_>) -> Option<bool> {
    move |history, object| {
        if budget.is_late() { None } else { Checker::new(history, model).test(object, &budget) }
    }
}

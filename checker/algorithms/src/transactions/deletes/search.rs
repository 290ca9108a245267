//! Searches for a source of each ambiguous read with which a history has a consistency model.
//!
//! Every read begins with a guess. Where the guesses cause an anomaly, all sources are tried for a
//! *part* of the history around it. A part has only the reads whose possible sources are all in it,
//! so if no choice fits the part, none fits the history.

use std::cell::{Cell, RefCell};

use checker_base::history::{Outcome, ValueId};
use rustc_hash::FxHashSet;

use super::sources::{Sources, Write};
use crate::linearizability::{Core, Reducer};
use crate::transactions::consistency::Consistency::{self, *};
use crate::transactions::levels::{Assumed, Contradiction, Source};
use crate::transactions::micro::{Action, Micro, Transactions};
use crate::transactions::polygraph::Isolation;
use crate::transactions::versions::Versions;
use crate::transactions::{Anomaly, Assumptions, Budget, Case, FoundAnomaly, LevelResult, Search};

/// The result of the search.
pub(super) enum Conclusion {
    /// Some sources fit. Has what the check of the history found with them.
    Holds(Search),
    /// None fit these few transactions.
    Violated(FoundAnomaly, Contradiction),
    /// The search reached its limit.
    Unknown,
}

/// The models that keep to real time, which leaves each read few sources. Most systems have one of
/// them even if they need not.
const IN_REAL_TIME: [Consistency; 2] = [StrictSerializable, StrongSnapshotIsolation];

/// The models from snapshot isolation on, weaker ones before those that imply them.
const ISOLATED: [Consistency; 6] = [
    SnapshotIsolation,
    StrongSessionSnapshotIsolation,
    Serializable,
    StrongSnapshotIsolation,
    StrongSessionSerializable,
    StrictSerializable,
];

/// How many consecutive transactions are solved together in real time.
const WINDOW: usize = 48;

/// How many steps of the time limit a check takes for each transaction and micro-operation.
const STEPS_PER_ITEM: usize = 60;

/// The most reads whose sources are varied at once. It limits the depth of the recursion.
const DEPTH_MAX: usize = 500;

/// The most phases of a search, which divide the time limit among them.
const PHASES_MAX: u64 = 4;

/// The most cases that are kept for an explanation.
const CASES_MAX: usize = 64;

/// Searches for sources with which the history has a model.
pub(super) fn conclude(
    sources: &Sources<'_>,
    consistency: Consistency,
    assumptions: Assumptions,
    budget: Budget,
) -> Conclusion {
    let guesses = RefCell::new(guesses(sources));
    let steps_left = Cell::new(0);
    let solver = Solver { sources, assumptions, budget, guesses, steps_left };
    if StrongReadCommitted.is_at_least(consistency) {
        // Any write may be missed, so the initial state explains every read of null.
        solver.guesses.borrow_mut().fill(ValueId::NIL);
    }
    match solver.solve_history(consistency) {
        Ok(search) => Conclusion::Holds(search),
        Err(Failure::Impossible(members)) => solver.explain(members, consistency),
        Err(Failure::Limit) => {
            // A stronger model proves this one too, and real time leaves fewer sources to try.
            solver.guesses.replace(self::guesses(sources));
            let is_stronger = |it: &Consistency| *it != consistency && it.is_at_least(consistency);
            let mut stronger = IN_REAL_TIME.into_iter().filter(is_stronger);
            let found = stronger.find_map(|model| solver.solve_history(model).ok());
            found.map_or(Conclusion::Unknown, Conclusion::Holds)
        }
    }
}

/// Returns the first guess for each micro-operation that is ambiguous.
fn guesses(sources: &Sources<'_>) -> Vec<ValueId> {
    let mut guesses = vec![ValueId::NIL; sources.transactions.steps()];
    for place in 0..sources.transactions.len() as u32 {
        for (step, micro) in sources.transactions.numbered(place) {
            if sources.is_ambiguous(step) {
                guesses[step] = sources.guess(place, micro.key);
            }
        }
    }
    guesses
}

/// Why no sources were found.
enum Failure {
    /// None fit the part that has these transactions.
    Impossible(Vec<u32>),
    Limit,
}

/// An ambiguous read of a part.
struct Choice {
    step: usize,
    reader: u32,
    key: u32,
    /// The tombstones that it may have seen, and null for the initial state.
    candidates: Vec<ValueId>,
}

/// Some transactions, and the state of the search for their sources.
struct Part<'a> {
    consistency: Consistency,
    /// The transactions in ascending order.
    members: &'a [u32],
    /// The reads whose possible sources are all members, by step.
    choices: Vec<Choice>,
    /// The choices whose guess the current case assumes.
    assumed: Vec<usize>,
    /// The first cases that were refuted.
    refuted: Vec<Assumed>,
}

struct Solver<'a> {
    sources: &'a Sources<'a>,
    assumptions: Assumptions,
    budget: Budget,
    /// The source of each ambiguous micro-operation.
    guesses: RefCell<Vec<ValueId>>,
    steps_left: Cell<u64>,
}

impl Solver<'_> {
    /// Changes guesses until the whole history has a model.
    fn solve_history(&self, consistency: Consistency) -> Result<Search, Failure> {
        self.begin_phase();
        let all = self.sources.transactions.places();
        if IN_REAL_TIME.contains(&consistency) {
            for first in (0..all.len()).step_by(WINDOW / 2) {
                let window = &all[first..all.len().min(first + WINDOW)];
                self.solve(&self.around(window, consistency)?, consistency)?;
            }
        }

        // Check the whole history, and solve a growing part around each anomaly that remains.
        let mut members = Vec::new();
        loop {
            let whole = self.sources.transactions.select(&all, |step, micro| {
                let is_ambiguous = self.sources.is_ambiguous(step);
                Some(if is_ambiguous { self.guesses.borrow()[step] } else { micro.value })
            });
            let (search, violation) = self.check(whole, consistency)?;
            let Some(found) = violation else { return Ok(search) };
            let solved = members.len();
            members.extend(self.around(&found.transactions, consistency)?);
            members.sort_unstable();
            members.dedup();
            if members.len() == solved {
                // The anomaly rests on transactions that it does not name.
                members = self.around(&all, consistency)?;
            }
            self.solve(&members, consistency)?;
        }
    }

    /// Gives the next phase its part of the time limit.
    fn begin_phase(&self) {
        self.steps_left.set(self.budget.steps / PHASES_MAX);
    }

    /// Takes steps from the current phase. Fails if too few are left, or if the time is up.
    fn spend(&self, steps: usize) -> Result<(), Failure> {
        if let Some(left) = self.steps_left.get().checked_sub(steps as u64)
            && !self.budget.is_late()
        {
            self.steps_left.set(left);
            return Ok(());
        }
        self.steps_left.set(0);
        Err(Failure::Limit)
    }

    /// Returns some transactions with all that are needed to check their reads.
    fn around(&self, readers: &[u32], consistency: Consistency) -> Result<Vec<u32>, Failure> {
        let Sources { transactions, .. } = self.sources;
        let mut members = FxHashSet::from_iter(readers.iter().copied());
        for reader in readers {
            for (step, &Micro { key, value, .. }) in transactions.numbered(*reader) {
                members.extend(self.sources.writer(key, value));
                if self.sources.is_ambiguous(step) {
                    let newest = self.sources.newest_before(*reader, key).map(|write| write.writer);
                    let deletes = self.possible_deletes(newest, *reader, key, consistency)?;
                    members.extend(deletes.iter().map(|delete| delete.writer).chain(newest));
                }
            }
        }
        let mut members = Vec::from_iter(members);
        members.retain(|place| transactions.outcome(*place) != Outcome::Fail);
        members.sort_unstable();
        Ok(members)
    }

    /// Lists the deletes that a read may have seen, given a write that completed before it.
    fn possible_deletes(
        &self,
        write: Option<u32>,
        reader: u32,
        key: u32,
        consistency: Consistency,
    ) -> Result<Vec<Write>, Failure> {
        let deletes: Vec<_> = if IN_REAL_TIME.contains(&consistency) {
            self.sources.deletes_after(write, reader, key).collect()
        } else {
            self.sources.deletes(reader, key).collect()
        };
        self.spend(deletes.len())?;
        Ok(deletes)
    }

    /// Changes the guesses of a part until it has a model.
    fn solve(&self, members: &[u32], consistency: Consistency) -> Result<(), Failure> {
        if self.find_fit(&mut self.part(members, consistency)?)? {
            Ok(())
        } else {
            Err(Failure::Impossible(members.to_vec()))
        }
    }

    /// Builds the part with these members. Replaces each guess that is not among its candidates.
    fn part<'a>(&self, members: &'a [u32], consistency: Consistency) -> Result<Part<'a>, Failure> {
        let mut choices = Vec::new();
        for reader in members.iter().copied() {
            let steps = self.sources.transactions.numbered(reader);
            for (step, &Micro { key, .. }) in
                steps.filter(|(step, _)| self.sources.is_ambiguous(*step))
            {
                self.spend(members.len())?;
                let newest = self.newest_member(members, reader, key);
                let mut deletes = self.possible_deletes(newest, reader, key, consistency)?;
                if deletes.iter().all(|delete| members.binary_search(&delete.writer).is_ok()) {
                    deletes.sort_by_key(|delete| delete.writer.abs_diff(reader));
                    let tombstones = deletes.iter().map(|delete| delete.value);
                    let candidates: Vec<_> = tombstones.chain([ValueId::NIL]).collect();
                    let guess = &mut self.guesses.borrow_mut()[step];
                    if !candidates.contains(guess) {
                        *guess = candidates[0];
                    }
                    choices.push(Choice { step, reader, key, candidates });
                }
            }
        }
        Ok(Part { consistency, members, choices, assumed: vec![], refuted: vec![] })
    }

    /// Returns the last member to begin that wrote a key and completed before a reader began.
    fn newest_member(&self, members: &[u32], reader: u32, key: u32) -> Option<u32> {
        let transactions = &self.sources.transactions;
        members.iter().copied().rfind(|writer| {
            transactions.operation(*writer).completed < transactions.operation(reader).invoked
                && transactions.micros(*writer).iter().any(|micro| micro.writes(key))
        })
    }

    /// Searches for sources that fit a part beside those that it assumes. Returns whether there are
    /// any, and leaves them in `guesses`.
    fn find_fit(&self, part: &mut Part<'_>) -> Result<bool, Failure> {
        let (_, found) = self.check_part(part, |_| true)?;
        let Some(found) = found else { return Ok(true) };

        // If an anomaly remains without the open choices, no source for them can help.
        let is_open =
            |at: usize| part.choices[at].candidates.len() > 1 && !part.assumed.contains(&at);
        if let (search, Some(found)) = self.check_part(part, |at| !is_open(at))? {
            self.record_refutation(part, search, found);
            return Ok(false);
        }

        // Vary a read that the anomaly names, or else one whose source it names.
        let is_involved = |at: &usize| {
            let Choice { step, reader, key, .. } = part.choices[*at];
            let writer = self.sources.writer(key, self.guesses.borrow()[step]);
            let is_named = |place| found.transactions.contains(&place);
            (is_named(reader), writer.is_some_and(is_named))
        };
        let next = (0..part.choices.len()).filter(|at| is_open(*at)).max_by_key(is_involved);
        match next {
            Some(choice) if part.assumed.len() < DEPTH_MAX => self.vary(part, choice),
            _ => Err(Failure::Limit),
        }
    }

    /// Tries each source of one read, beginning with the guess.
    fn vary(&self, part: &mut Part<'_>, choice: usize) -> Result<bool, Failure> {
        let step = part.choices[choice].step;
        let guess = self.guesses.borrow()[step];
        let mut candidates = part.choices[choice].candidates.clone();
        candidates.sort_by_key(|candidate| *candidate != guess);
        part.assumed.push(choice);
        for candidate in candidates {
            self.guesses.borrow_mut()[step] = candidate;
            if self.find_fit(part)? {
                return Ok(true);
            }
        }
        part.assumed.pop();
        self.guesses.borrow_mut()[step] = guess;
        Ok(false)
    }

    /// Checks a part with the guesses of some of its choices.
    fn check_part(
        &self,
        part: &Part<'_>,
        has_choice: impl Fn(usize) -> bool,
    ) -> Result<(Search, Option<FoundAnomaly>), Failure> {
        let is_member = |place: u32| part.members.binary_search(&place).is_ok();
        let transactions = self.sources.transactions.select(part.members, |step, micro| {
            if self.sources.is_ambiguous(step) {
                let choice = part.choices.binary_search_by_key(&step, |choice| choice.step).ok()?;
                return has_choice(choice).then(|| self.guesses.borrow()[step]);
            }
            let is_known = || self.sources.writer(micro.key, micro.value).is_none_or(is_member);
            let is_kept = micro.action == Action::Write || is_known();
            is_kept.then_some(micro.value)
        });
        let (mut search, found) = self.check(transactions, part.consistency)?;
        search.anomalies = Vec::from_iter(found);
        self.sources.restore(&mut search, |at| part.members[at as usize]);
        let found = search.anomalies.pop();
        Ok((search, found))
    }

    /// Checks transactions without ambiguous reads. Also returns an anomaly that the model forbids,
    /// if possible a cycle.
    fn check(
        &self,
        transactions: Transactions<'_>,
        consistency: Consistency,
    ) -> Result<(Search, Option<FoundAnomaly>), Failure> {
        self.spend(STEPS_PER_ITEM * (transactions.len() + transactions.steps()))?;
        let versions = Versions::of(&transactions).map_err(|_| Failure::Limit)?;
        let case = Case { transactions, consistency };
        let search = case.decide(&versions, self.assumptions, self.budget);
        let found = case.violated(&search).min_by_key(|found| found.cycle.is_empty()).cloned();
        if found.is_none() && case.limit_reached(&search).is_some() {
            Err(Failure::Limit)
        } else {
            Ok((search, found))
        }
    }

    /// Keeps the cycles that follow from the sources that a part assumes.
    fn record_refutation(&self, part: &mut Part<'_>, search: Search, found: FoundAnomaly) {
        let source = |at: &usize| {
            let Choice { step, reader, key, .. } = part.choices[*at];
            let delete = self.sources.writer(key, self.guesses.borrow()[step]);
            Source { reader, key: self.sources.transactions.keys[key as usize], delete }
        };
        let sources: Vec<_> = part.assumed.iter().map(source).collect();
        let cases = match search.level {
            Some(LevelResult::Violated(contradiction)) => contradiction.cycles,
            _ => vec![Assumed { sources: vec![], order: vec![], cycle: found.cycle }],
        };
        let cases = cases.into_iter().map(|case| Assumed { sources: sources.clone(), ..case });
        part.refuted.extend(cases.take(CASES_MAX.saturating_sub(part.refuted.len())));
    }

    /// Reduces a part that no sources fit, and names the mildest anomaly that all of them cause.
    fn explain(&self, members: Vec<u32>, consistency: Consistency) -> Conclusion {
        self.begin_phase();
        let refute = |witnesses: Vec<u32>, consistency| {
            let mut part = self.part(&witnesses, consistency).ok()?;
            if self.find_fit(&mut part).ok()? {
                return None;
            }
            let cases = part.refuted;
            Some(Core { witnesses, part: cases })
        };
        let all = Core { witnesses: members, part: vec![] };
        let core =
            Reducer::until(self.budget.deadline, |rest| refute(rest, consistency)).minimize(all);
        let mut weaker = ISOLATED.into_iter().filter(|model| consistency.is_at_least(*model));
        let refuted = |model| Some((model, refute(core.witnesses.clone(), model)?));
        let mildest = weaker.find_map(refuted).or_else(|| refuted(consistency));
        let (model, core) = mildest.unwrap_or((consistency, core));
        let anomaly =
            Isolation::of(model).map_or(Anomaly::Contradiction(model), Isolation::anomaly);
        let contradiction = Contradiction { transactions: core.witnesses, cycles: core.part };
        Conclusion::Violated(contradiction.as_anomaly(anomaly), contradiction)
    }
}

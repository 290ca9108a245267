//! Searches for an order of the transactions in which every read returns what it returned.
//!
//! Clauses over the orders of pairs of writers are solved by conflict-driven clause learning
//! (Marques-Silva and Sakallah 1999). A conflict is a cycle of the graph. Only pairs about which a
//! topological order of the graph was wrong get a variable, so the search takes linear time where
//! the order of versions is known.
//!
//! Most conflicts of a long history are local, and their consequence holds regardless of what was
//! decided about the rest. So a conflict undoes only the decisions since its latest cause, and
//! keeps the others (chronological backtracking, Nadel and Ryvchin 2018).
//!
//! Variable `v` has the literals `2 * v` and `2 * v + 1`. So `literal / 2` is the variable of a
//! literal, and `literal ^ 1` is its negation.

use std::collections::BTreeSet;

use super::absence::Absence;
use super::accesses::{Accesses, Read};
use super::schedule::{Mismatches, Schedule};
use super::topology::{Cause, Edge};
use super::{Budget, Isolation, LimitReached};
use crate::transactions::versions::NONE;

/// The result of a search.
pub(super) enum Solution {
    /// The transactions in an order that explains all reads. A transaction that occurs twice read
    /// at the first place and wrote at the second.
    Order(Vec<u32>),
    /// There is no such order, already for these transactions.
    Impossible(Vec<u32>),
}

/// How many transactions begin in a period. Variables of one period are decided together.
const PERIOD: u32 = 256;

/// What a new explanation counts as, so that the steps limit their memory too.
const STEPS_PER_VARIABLE: usize = 8;

/// The value of a variable.
#[derive(Clone, Copy, Default)]
struct Variable {
    literal: Option<u32>,
    /// The number of decisions on which its value rests. It may have got it after later ones.
    level: u32,
    /// The clause that forced its value, or [`NONE`].
    reason: u32,
    /// When its writers began.
    period: u32,
    /// The number of conflicts at its last one.
    last_conflict: u32,
    /// Whether the analysis of the current conflict has met it.
    is_met: bool,
    /// For an explanation of an absence: the clause of all explanations.
    alternatives: Option<u32>,
}

pub(super) struct Solver<'a> {
    schedule: Schedule<'a>,
    /// The value of each pair of writers.
    variables: Vec<Variable>,
    /// Variables that may have no value yet: by period, the last to be in conflict first.
    unordered: BTreeSet<(u32, u32, u32)>,
    clauses: Vec<Vec<u32>>,
    /// The clauses that watch each literal. A clause watches its first two.
    watches: Vec<Vec<u32>>,
    /// All true literals in the order in which they became true.
    trail: Vec<u32>,
    /// How much of the trail has had its consequences.
    propagated: usize,
    /// The lengths of trail and graph before each decision.
    decisions: Vec<(usize, usize)>,
    conflicts: u32,
    /// Whether each transaction was part of any cycle.
    involved: Vec<bool>,
    /// The number of literals that may still be learned.
    literals_left: u64,
}

impl<'a> Solver<'a> {
    /// Creates a search.
    pub(super) fn new(accesses: &'a Accesses, isolation: Isolation, limits: Budget) -> Self {
        Self {
            schedule: Schedule::new(accesses, isolation, limits),
            variables: vec![],
            unordered: BTreeSet::new(),
            clauses: vec![],
            watches: vec![],
            trail: vec![],
            propagated: 0,
            decisions: vec![],
            conflicts: 0,
            involved: vec![false; accesses.len()],
            literals_left: limits.memory_bytes / size_of::<u32>() as u64,
        }
    }

    /// Searches for an order, and counts the steps.
    pub(super) fn solve(mut self, steps: &mut u64) -> Result<Solution, LimitReached> {
        let solution = self.search();
        *steps += self.schedule.topology.steps();
        solution
    }

    fn search(&mut self) -> Result<Solution, LimitReached> {
        if let Some(cycle) = self.schedule.insert_known()? {
            self.mark_involved(&cycle);
            return Ok(self.impossible());
        }
        for (key, a, b) in self.schedule.accesses.successive_versions() {
            self.add_pair(key, a, b);
        }
        loop {
            if let Some(conflict) = self.propagate()? {
                let levels = conflict.iter().map(|literal| self.level(*literal));
                match levels.max().unwrap_or(0) {
                    0 => return Ok(self.impossible()),
                    level => self.learn(conflict, level)?,
                }
            } else if let Some(pair) = self.pop_unordered() {
                self.decide(pair);
            } else {
                // Every variable has a value. Replay the order to find the pairs that lack one.
                let Mismatches { pairs, absences } = self.schedule.replay()?;
                if pairs.is_empty() && absences.is_empty() {
                    return Ok(Solution::Order(self.schedule.order()));
                }
                // New pairs are decided with those of their period, so that conflicts stay local.
                self.backtrack(0)?;
                pairs.into_iter().for_each(|(key, a, b)| self.add_pair(key, a, b));
                absences.into_iter().try_for_each(|missed| self.add_absence(missed))?;
            }
        }
    }

    fn impossible(&self) -> Solution {
        let all = 0..self.involved.len() as u32;
        Solution::Impossible(all.filter(|at| self.involved[*at as usize]).collect())
    }

    fn mark_involved(&mut self, cycle: &[Edge]) {
        let transactions = self.schedule.transactions_of(cycle);
        transactions.into_iter().for_each(|at| self.involved[at as usize] = true);
    }

    /// Adds a variable for two writers, unless there is one.
    fn add_pair(&mut self, key: u32, a: u32, b: u32) {
        let known = self.schedule.accesses.known_order(key, a, b);
        let (before, after) = known.unwrap_or((a, b));
        let (literal, is_new) = self.schedule.literal(key, before, after);
        if !is_new {
            return;
        }
        self.variables.push(Variable { period: a.max(b) / PERIOD, ..Variable::default() });
        self.watches.extend([vec![], vec![]]);
        match known {
            Some(_) => self.set(literal, NONE, 0),
            None => self.queue_for_decision(literal / 2),
        }
    }

    /// Requires one of the explanations of why a read of null missed a write.
    fn add_absence(&mut self, missed: Read) -> Result<(), LimitReached> {
        let period = missed.reader.max(missed.writer) / PERIOD;
        let clause = self.clauses.len() as u32;
        let mut literals = Vec::new();
        for absence in Absence::candidates(self.schedule.accesses, missed) {
            literals.push(self.schedule.absence_literal(absence));
            self.variables.push(Variable {
                period,
                alternatives: Some(clause),
                ..Variable::default()
            });
            self.watches.extend([vec![], vec![]]);
        }
        if let [only] = literals[..] {
            self.set(only, NONE, 0);
        } else {
            literals[..2].iter().for_each(|literal| self.watches[*literal as usize].push(clause));
            self.queue_for_decision(literals[0] / 2);
        }
        self.schedule.topology.take_steps(STEPS_PER_VARIABLE * literals.len())?;
        self.clauses.push(literals);
        Ok(())
    }

    fn value(&self, literal: u32) -> Option<bool> {
        self.variables[literal as usize / 2].literal.map(|known| known == literal)
    }

    fn level(&self, literal: u32) -> u32 {
        self.variables[literal as usize / 2].level
    }

    fn set(&mut self, literal: u32, reason: u32, level: u32) {
        let variable = &mut self.variables[literal as usize / 2];
        *variable = Variable { literal: Some(literal), level, reason, ..*variable };
        self.trail.push(literal);
    }

    fn queue_for_decision(&mut self, pair: u32) {
        let Variable { period, last_conflict, .. } = self.variables[pair as usize];
        self.unordered.insert((period, last_conflict, pair));
    }

    fn pop_unordered(&mut self) -> Option<u32> {
        while let Some((.., pair)) = self.unordered.pop_last() {
            let Variable { literal, alternatives, .. } = self.variables[pair as usize];
            // An explanation that became false leaves its alternatives to decide.
            if literal.is_none() || alternatives.is_some() {
                return Some(pair);
            }
        }
        None
    }

    /// Decides a variable so that the current order changes least.
    fn decide(&mut self, number: u32) {
        let literal = match self.variables[number as usize].alternatives {
            Some(clause) => self.best_alternative(clause),
            None => Some(2 * number + u32::from(!self.schedule.holds(number))),
        };
        let Some(literal) = literal else { return };
        self.decisions.push((self.trail.len(), self.schedule.topology.len()));
        self.set(literal, NONE, self.decisions.len() as u32);
    }

    /// Chooses an explanation, unless one is true already. The others need no value.
    fn best_alternative(&self, clause: u32) -> Option<u32> {
        let literals = || self.clauses[clause as usize].iter().copied();
        if literals().any(|literal| self.value(literal) == Some(true)) {
            return None;
        }
        let open = literals().filter(|literal| self.value(*literal).is_none());
        open.min_by_key(|literal| (!self.schedule.holds(literal / 2), *literal))
    }

    /// Undoes later decisions than those of a level. What rests on earlier ones stays.
    fn backtrack(&mut self, level: u32) -> Result<(), LimitReached> {
        let Some((trail, edges)) = self.decisions.get(level as usize).copied() else {
            return Ok(());
        };
        let undone = self.trail.len() - trail + self.schedule.topology.len() - edges;
        self.schedule.topology.take_steps(undone)?;
        self.decisions.truncate(level as usize);
        self.schedule.topology.truncate(edges);
        for literal in self.trail.split_off(trail) {
            let variable = &mut self.variables[literal as usize / 2];
            if variable.level <= level {
                self.trail.push(literal);
            } else {
                variable.literal = None;
                self.queue_for_decision(literal / 2);
            }
        }
        self.propagated = self.propagated.min(trail);
        Ok(())
    }

    /// Derives the consequences of all true literals. Returns a clause of false literals if there
    /// is a conflict.
    fn propagate(&mut self) -> Result<Option<Vec<u32>>, LimitReached> {
        while let Some(literal) = self.trail.get(self.propagated).copied() {
            self.propagated += 1;
            if let Some(clause) = self.visit_clauses(literal ^ 1)? {
                return Ok(Some(self.clauses[clause as usize].clone()));
            }
            if let Some(cycle) = self.schedule.insert_order(literal)? {
                self.mark_involved(&cycle);
                let mut clause: Vec<_> = cycle
                    .iter()
                    .filter_map(|edge| match edge.cause {
                        Cause::Ordered(literal) => Some(literal ^ 1),
                        Cause::Time | Cause::Read(_) => None,
                    })
                    .collect();
                clause.sort_unstable();
                clause.dedup();
                return Ok(Some(clause));
            }
        }
        Ok(None)
    }

    /// Visits the clauses that watch a literal that became false. Returns one that is false.
    fn visit_clauses(&mut self, literal: u32) -> Result<Option<u32>, LimitReached> {
        let watching = std::mem::take(&mut self.watches[literal as usize]);
        let mut conflict = None;
        for clause in watching {
            if conflict.is_some() {
                self.watches[literal as usize].push(clause);
                continue;
            }
            let mut literals = std::mem::take(&mut self.clauses[clause as usize]);
            self.schedule.topology.take_steps(literals.len())?;

            // Keep the false literal second, and look for another one to watch in its place.
            if literals[0] == literal {
                literals.swap(0, 1);
            }
            let other = (2..literals.len()).find(|at| self.value(literals[*at]) != Some(false));
            match (self.value(literals[0]), other) {
                (Some(true), _) | (_, None) => self.watches[literal as usize].push(clause),
                (_, Some(at)) => {
                    literals.swap(1, at);
                    self.watches[literals[1] as usize].push(clause);
                }
            }

            // Without another one, the first literal must be true.
            match (self.value(literals[0]), other) {
                (None, None) => {
                    let level = literals[1..].iter().map(|literal| self.level(*literal)).max();
                    self.set(literals[0], clause, level.unwrap_or(0));
                }
                (Some(false), None) => conflict = Some(clause),
                _ => {}
            }
            self.clauses[clause as usize] = literals;
        }
        Ok(conflict)
    }

    /// Learns from a conflict: finds the single literal of its latest level that implies it with
    /// those of earlier ones, and turns it around.
    fn learn(&mut self, conflict: Vec<u32>, level: u32) -> Result<(), LimitReached> {
        self.backtrack(level)?;
        self.conflicts += 1;

        // Resolve backwards along the trail until one literal of this level is left: the first
        // unique implication point. Its negation will replace the placeholder `learned[0]`.
        let mut learned = vec![0];
        let mut open = 0;
        let mut at = self.trail.len();
        let mut clause = conflict;
        loop {
            self.schedule.topology.take_steps(clause.len())?;
            for literal in clause {
                let variable = &mut self.variables[literal as usize / 2];
                if variable.is_met || variable.level == 0 {
                    continue;
                }
                variable.is_met = true;
                self.unordered.remove(&(variable.period, variable.last_conflict, literal / 2));
                variable.last_conflict = self.conflicts;
                if variable.level == level {
                    open += 1;
                } else {
                    learned.push(literal);
                }
            }
            let literal = loop {
                at -= 1;
                let variable = &self.variables[self.trail[at] as usize / 2];
                if variable.is_met && variable.level == level {
                    break self.trail[at];
                }
            };
            let variable = &mut self.variables[literal as usize / 2];
            variable.is_met = false;
            open -= 1;
            if open == 0 {
                learned[0] = literal ^ 1;
                break;
            }
            let reason = &self.clauses[variable.reason as usize];
            clause = reason.iter().copied().filter(|other| *other != literal).collect();
        }

        for literal in &learned[1..] {
            self.variables[*literal as usize / 2].is_met = false;
        }
        let left = self.literals_left.checked_sub(learned.len() as u64);
        self.literals_left = left.ok_or(LimitReached)?;
        self.schedule.topology.take_steps(self.trail.len() - at)?;
        self.backtrack(level - 1)?;
        self.add_learned(learned);
        Ok(())
    }

    /// Adds a learned clause, and sets its first literal, which all others now force.
    fn add_learned(&mut self, mut learned: Vec<u32>) {
        let latest = (1..learned.len()).max_by_key(|at| self.level(learned[*at]));
        let Some(latest) = latest else { return self.set(learned[0], NONE, 0) };
        learned.swap(1, latest);
        let clause = self.clauses.len() as u32;
        learned[..2].iter().for_each(|literal| self.watches[*literal as usize].push(clause));
        self.set(learned[0], clause, self.level(learned[1]));
        self.clauses.push(learned);
    }
}

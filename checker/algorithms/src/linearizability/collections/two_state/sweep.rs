//! Checks elements whose every change certainly changed the state, however often that happened.
//!
//! Nothing takes effect earlier than necessary, which is when some operation completes. An observer
//! of the other state needs one change. A change to the current state needs two. Each time the open
//! change that completes first is taken, and those with unknown outcome last. Observers take effect
//! as soon as the state fits. Each choice is forced or can be exchanged for another, so the
//! algorithm is exact.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use checker_base::history::{History, NEVER};

use super::action::{Action, Conflict, Placement, Step};
use crate::linearizability::collections::explain::describe_at;

/// The work that may be spent on removing observers from the core.
const CORE_PROBES_MAX: usize = 2_000_000;

/// Checks operations in order of invocation. Returns those that take effect, with their positions.
pub(super) fn sweep(history: &History, actions: &[Action]) -> Result<Vec<Placement>, Conflict> {
    Sweep::run(actions).map_err(|stuck| conflict(history, actions, stuck))
}

/// An operation that cannot take effect before it completes.
#[derive(Clone, Copy)]
struct Stuck {
    /// The index of the operation.
    at: usize,
    /// The index of the last change before it.
    last: Option<usize>,
}

#[derive(Default)]
struct Sweep {
    is_in: bool,
    /// Whether each operation has been linearized.
    done: Vec<bool>,
    /// Open changes to out and to in, by completion.
    changes: [BinaryHeap<Reverse<(u32, u32)>>; 2],
    /// Open observers of out and of in.
    observers: [Vec<usize>; 2],
    last: Option<usize>,
    placements: Vec<Placement>,
}

impl Sweep {
    fn run(actions: &[Action]) -> Result<Vec<Placement>, Stuck> {
        let begins = actions.iter().enumerate().map(|(number, action)| (action.from, number));
        let ends = actions.iter().enumerate().map(|(number, action)| (action.by, number));
        let mut events: Vec<_> = begins.chain(ends.filter(|(by, _)| *by != NEVER)).collect();
        events.sort_unstable();
        let mut sweep = Self { done: vec![false; actions.len()], ..Self::default() };
        for (event, number) in events {
            if event == actions[number].from {
                sweep.begin(actions, number);
            } else if !sweep.done[number] {
                sweep.finish(actions, number, event)?;
            }
        }
        Ok(sweep.placements)
    }

    fn begin(&mut self, actions: &[Action], number: usize) {
        let action = &actions[number];
        match action.step {
            Step::Is(state) if state == self.is_in => self.place(actions, number, action.from),
            Step::Is(state) => self.observers[usize::from(state)].push(number),
            step => {
                let changes = &mut self.changes[usize::from(step == Step::Add)];
                changes.push(Reverse((action.by, number as u32)));
            }
        }
    }

    /// Linearizes an operation before it completes.
    fn finish(&mut self, actions: &[Action], number: usize, event: u32) -> Result<(), Stuck> {
        let (target, is_change) = match actions[number].step {
            Step::Is(state) => (state, false),
            step => (step == Step::Add, true),
        };
        // A change to the current state needs the opposite change first.
        if is_change && self.is_in == target {
            self.flip_state(actions, number, event)?;
        }
        if self.is_in != target {
            self.flip_state(actions, number, event)?;
        }
        assert!(self.done[number], "of all open changes the one that completes now is the first");
        Ok(())
    }

    /// Linearizes the open change to the other state that completes first, and all observers that
    /// wait for that state. Fails if there is no such change.
    fn flip_state(&mut self, actions: &[Action], number: usize, event: u32) -> Result<(), Stuck> {
        let state = !self.is_in;
        let Some(Reverse((_, change))) = self.changes[usize::from(state)].pop() else {
            return Err(Stuck { at: number, last: self.last });
        };
        self.is_in = state;
        self.last = Some(change as usize);
        self.place(actions, change as usize, event - 1);
        for observer in std::mem::take(&mut self.observers[usize::from(state)]) {
            if !self.done[observer] {
                self.place(actions, observer, event - 1);
            }
        }
        Ok(())
    }

    fn place(&mut self, actions: &[Action], number: usize, gap: u32) {
        self.done[number] = true;
        self.placements.push((gap, self.placements.len() as u32, actions[number].place));
    }
}

fn conflict(history: &History, actions: &[Action], stuck: Stuck) -> Conflict {
    let culprit = &actions[stuck.at];
    let begun = actions.partition_point(|action| action.from < culprit.by);
    let start = quiescent_start(&actions[..begun]);
    let core = minimize(&actions[start..begun], culprit.place);

    let claim = describe_at(history, culprit.place);
    let mut steps = vec![match stuck.last {
        Some(last) => format!("The last change was {}.", describe_at(history, actions[last].place)),
        None => "Nothing had changed the initial state.".into(),
    }];
    steps.push(format!(
        "No operation that could have changed it again began before the end of {claim}."
    ));
    let last = stuck.last.map(|last| actions[last].place);
    let core_places: Vec<_> = core.iter().map(|action| action.place).collect();
    let shown: Vec<_> = last.into_iter().chain(core_places.iter().rev().copied()).collect();
    Conflict { kind: "impossible change", culprit: culprit.place, steps, shown, core: core_places }
}

/// Returns the start of the last part that follows a quiescent moment with the initial state.
fn quiescent_start(actions: &[Action]) -> usize {
    let mut last_end = 0;
    let mut adds_minus_removes = 0_i64;
    let mut start = 0;
    for (number, action) in actions.iter().enumerate() {
        if last_end < action.from && adds_minus_removes == 0 {
            start = number;
        }
        last_end = last_end.max(action.by);
        adds_minus_removes += match action.step {
            Step::Add => 1,
            Step::Remove => -1,
            Step::Is(_) => 0,
        };
    }
    start
}

/// Removes the observers that a core does not need.
fn minimize(actions: &[Action], culprit: u32) -> Vec<Action> {
    let changes = |action: &&Action| !matches!(action.step, Step::Is(_)) || action.place == culprit;
    let without: Vec<_> = actions.iter().filter(changes).copied().collect();
    if Sweep::run(&without).is_err() {
        return without;
    }

    // Some observers are needed. Drop each in turn, and put it back if the conflict disappears.
    let mut kept = actions.to_vec();
    let mut number = 0;
    let mut probes = 0;
    while number < kept.len() && probes < CORE_PROBES_MAX {
        probes += kept.len();
        let action = kept[number];
        if matches!(action.step, Step::Is(_)) {
            kept.remove(number);
            if Sweep::run(&kept).is_err() {
                continue;
            }
            kept.insert(number, action);
        }
        number += 1;
    }
    kept
}

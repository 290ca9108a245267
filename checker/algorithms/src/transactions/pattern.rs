//! Recognises the cycles of an anomaly with a small automaton that reads their arcs.

use checker_base::history::ValueId;
use checker_base::proof::Dependency;

use super::anomaly::{Order, Shape};
use super::graph::Arc;

/// A state of the automaton: a set of the four flags below.
pub(super) type State = u8;

/// The number of states.
const STATES: usize = 16;

/// A step in the order in time that the pattern requires was read.
const ORDER_SEEN: State = 1;
/// The last arc was an anti-dependency.
const AFTER_ANTI: State = 2;
/// One arc that the shape requires was read.
const ONE_SEEN: State = 4;
/// Two anti-dependencies were read; for [`Shape::G2`] in a row.
const TWO_SEEN: State = 8;

/// The reachable states of a pattern with consecutive numbers.
#[derive(Clone, Debug)]
pub(super) struct States {
    numbers: [State; STATES],
    all: Vec<State>,
}

impl States {
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    /// Returns the number of a pair of node and state.
    pub(super) fn cell(&self, node: u32, state: State) -> usize {
        node as usize * self.all.len() + self.numbers[state as usize] as usize
    }

    /// Returns the node and the state of a number.
    pub(super) fn of(&self, cell: usize) -> (u32, State) {
        ((cell / self.all.len()) as u32, self.all[cell % self.all.len()])
    }
}

/// A kind of cycle to search for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Pattern {
    pub(super) shape: Shape,
    pub(super) order: Order,
    /// Whether the cycle is closed by one step in real time.
    pub(super) timed: bool,
}

impl Pattern {
    /// Returns the first state.
    pub(super) fn start(self) -> State {
        if self.timed || self.order == Order::Plain { ORDER_SEEN } else { 0 }
    }

    /// Returns the fewest arcs of such a cycle.
    pub(super) fn shortest(self) -> usize {
        match (self.shape, self.timed) {
            (Shape::GNonadjacent, true) => 3,
            (Shape::GNonadjacent, false) => 4,
            (Shape::G2, _) | (_, false) => 2,
            (_, true) => 1,
        }
    }

    /// Whether an arc may be part of such a cycle.
    pub(super) fn has(self, arc: &Arc) -> bool {
        let kind = match arc.kind {
            Dependency::WriteWrite => true,
            Dependency::WriteRead => self.shape >= Shape::G1c,
            Dependency::ReadWrite => self.shape >= Shape::GSingle,
            Dependency::Process => self.order == Order::Process,
            Dependency::RealTime => false,
        };
        kind && arc.rests_on <= self.order
    }

    /// Whether the search for a cycle may begin with this arc.
    pub(super) fn begins_with(self, arc: &Arc) -> bool {
        self.has(arc)
            && match self.shape {
                Shape::G0 => self.order == Order::Plain || self.marks(arc),
                Shape::G1c => arc.kind == Dependency::WriteRead,
                Shape::GSingle | Shape::GNonadjacent | Shape::G2 => {
                    arc.kind == Dependency::ReadWrite
                }
            }
    }

    /// Whether an arc uses the order in time that the pattern requires.
    fn marks(self, arc: &Arc) -> bool {
        arc.kind == Dependency::Process || arc.rests_on == self.order
    }

    /// Returns the state after an arc; nothing if the arc does not fit.
    pub(super) fn step(self, state: State, arc: &Arc) -> Option<State> {
        if !self.has(arc) {
            return None;
        }
        let anti = arc.kind == Dependency::ReadWrite;
        // Every flag but `AFTER_ANTI` stays set for the rest of the path.
        let mark = if self.marks(arc) { ORDER_SEEN } else { 0 };
        let kept = (state & (ORDER_SEEN | ONE_SEEN | TWO_SEEN)) | mark;
        let second = if state & ONE_SEEN != 0 { TWO_SEEN } else { 0 };
        let in_a_row = if state & AFTER_ANTI != 0 { TWO_SEEN } else { 0 };
        match self.shape {
            Shape::G0 => Some(kept),
            Shape::G1c if arc.kind == Dependency::WriteRead => Some(kept | ONE_SEEN),
            Shape::GSingle if anti && state & ONE_SEEN != 0 => None,
            Shape::GSingle if anti => Some(kept | ONE_SEEN),
            Shape::GNonadjacent if anti && state & AFTER_ANTI != 0 => None,
            Shape::GNonadjacent if anti => Some(kept | AFTER_ANTI | ONE_SEEN | second),
            Shape::G2 if anti => Some(kept | AFTER_ANTI | in_a_row),
            // Every cycle of this shape can be rotated so that it begins with two in a row.
            Shape::G2 if !self.timed && state & AFTER_ANTI != 0 && state & TWO_SEEN == 0 => None,
            Shape::G1c | Shape::GSingle | Shape::GNonadjacent | Shape::G2 => Some(kept),
        }
    }

    /// Numbers the states that can be reached.
    pub(super) fn states(self) -> States {
        let mut states = States { numbers: [State::MAX; STATES], all: vec![self.start()] };
        let kinds = [
            Dependency::WriteWrite,
            Dependency::WriteRead,
            Dependency::ReadWrite,
            Dependency::Process,
        ];
        let mut at = 0;
        while let Some(state) = states.all.get(at).copied() {
            states.numbers[state as usize] = at as State;
            for kind in kinds {
                for rests_on in [Order::Plain, Order::Process, Order::RealTime] {
                    let arc = Arc {
                        from: 0,
                        to: 0,
                        key: ValueId::NIL,
                        value: ValueId::NIL,
                        kind,
                        rests_on,
                    };
                    if let Some(next) = self.step(state, &arc)
                        && !states.all.contains(&next)
                    {
                        states.all.push(next);
                    }
                }
            }
            at += 1;
        }
        states
    }

    /// Whether the arcs so far complete the pattern.
    pub(super) fn accepts(self, state: State) -> bool {
        let has = |bit: State| state & bit != 0;
        if !has(ORDER_SEEN) {
            return false;
        }
        match self.shape {
            Shape::G0 => true,
            Shape::G1c | Shape::GSingle => has(ONE_SEEN),
            Shape::GNonadjacent if self.timed => has(TWO_SEEN),
            Shape::GNonadjacent => has(TWO_SEEN) && !has(AFTER_ANTI),
            Shape::G2 => has(TWO_SEEN),
        }
    }
}

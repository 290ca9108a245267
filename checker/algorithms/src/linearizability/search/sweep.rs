//! One pass of the search through all events.

use std::cmp::Reverse;
use std::collections::VecDeque;

use super::super::budget::{Budget, Exhausted};
use super::super::configuration::Reached;
use super::super::timeline::Event;
use super::calls::Call;
use super::frontier::Frontier;
use super::moves::Moves;
use super::object::{Object, StateId};
use super::window::Window;

/// The search checks its budget once in so many steps.
const STEPS_PER_CHECK: u64 = 1024;
/// When the states take more memory, unused ones are forgotten. The limit keeps them in the cache.
/// Tests forget all the time, because their histories are small.
const STATES_BYTES_MAX: u64 = if cfg!(test) { 1 } else { 4 << 20 };
/// The events after which states are simplified by what no later operation can observe.
const EVENTS_PER_FORGET: usize = if cfg!(test) { 1 } else { 64 };
/// The events between two checkpoints of the beam search.
const EVENTS_PER_CHECKPOINT: usize = if cfg!(test) { 2 } else { 64 };
/// The beam search keeps so many checkpoints. The further back, the fewer.
const CHECKPOINTS_MAX: usize = 64;
/// The over-approximating pass gives up when it sees more configurations at one completion, because
/// repeated info operations can lead anywhere.
const UNLIMITED_MAX: usize = 512;
/// The beam search looks at so many times more configurations at one completion.
const SEEN_PER_KEPT: usize = 64;

/// How a pass approximates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pass {
    /// Under-approximation: it keeps only the most promising configurations, so only survival
    /// proves anything.
    Beam {
        /// How many configurations it keeps.
        narrow: usize,
        /// How many it keeps at most where that is not enough.
        widest: usize,
        /// Whether it takes info operations only for the operation that completes, and keeps only
        /// one of the ways to spend them: the cheapest.
        is_greedy: bool,
        /// How many classes of info operations it remembers: those that began last. Only a greedy
        /// pass may forget any.
        classes_max: usize,
    },
    /// Over-approximation: it lets info operations take effect any number of times, so only
    /// extinction proves anything.
    Over,
    /// No approximation.
    Exact,
}

impl Pass {
    fn is_greedy(self) -> bool {
        matches!(self, Self::Beam { is_greedy: true, .. })
    }

    fn classes_max(self) -> usize {
        match self {
            Self::Beam { classes_max, .. } => classes_max,
            Self::Over | Self::Exact => usize::MAX,
        }
    }
}

/// The operations for which a pass seeks an order, and its limits.
#[derive(Clone, Copy)]
pub(super) struct Problem<'a> {
    pub(super) calls: &'a [Call],
    pub(super) events: &'a [Event],
    pub(super) pass: Pass,
    pub(super) budget: &'a Budget,
    pub(super) with_order: bool,
}

/// What a pass proves.
pub(super) enum End {
    /// There is a linearization.
    Alive(Vec<u32>),
    /// There is none. This is the operation whose completion no order explains, with the possible
    /// states just before.
    Dead { at: u32, possible: Vec<StateId> },
    /// The pass approximated, and proves neither.
    Unsure,
}

/// One pass, for at most `64 * W` open operations.
pub(super) struct Search<'a, const W: usize> {
    problem: Problem<'a>,
    moves: Moves<'a, W>,
    /// The next event.
    next_event: usize,
    /// The configurations after the last event.
    frontier: Vec<Reached<W>>,
    /// Whether no configuration has been dropped that may not have been dominated.
    is_exact: bool,
    /// How many configurations are kept.
    beam: usize,
    /// The beam is wide up to this event.
    wide_until: usize,
    checkpoints: VecDeque<Checkpoint<W>>,
    steps: u64,
    /// The event after which states are simplified.
    forget_at: usize,
    /// When the states take more memory, unused ones are forgotten.
    states_bytes_max: u64,
    /// The configurations before the current event.
    before: Vec<Reached<W>>,
    /// The configurations after the current event.
    next: Frontier<W>,
    /// The configurations that were explored at the current event.
    seen: Frontier<W>,
    queue: Vec<Reached<W>>,
    /// The configurations one step after those in the queue.
    further: Vec<Reached<W>>,
}

/// A point to which the beam search can return.
struct Checkpoint<const W: usize> {
    next_event: usize,
    window: Window<W>,
    frontier: Vec<Reached<W>>,
    is_exact: bool,
}

impl<'a, const W: usize> Search<'a, W> {
    pub(super) fn new(object: &'a mut dyn Object, problem: Problem<'a>) -> Self {
        let Problem { calls, pass, with_order, .. } = problem;
        let beam = if let Pass::Beam { narrow, .. } = pass { narrow } else { usize::MAX };
        let frontier = vec![Reached::start(object.initial())];
        Self {
            problem,
            moves: Moves::new(object, calls, with_order && pass != Pass::Over, pass == Pass::Over),
            next_event: 0,
            frontier,
            is_exact: !pass.is_greedy(),
            beam,
            wide_until: 0,
            checkpoints: VecDeque::new(),
            steps: 0,
            states_bytes_max: STATES_BYTES_MAX,
            forget_at: 0,
            before: Vec::new(),
            next: Frontier::new(pass.is_greedy()),
            seen: Frontier::new(pass.is_greedy()),
            queue: Vec::new(),
            further: Vec::new(),
        }
    }

    /// Goes through all events, until no configuration survives.
    pub(super) fn run(mut self) -> Result<End, Exhausted> {
        while let Some(event) = self.problem.events.get(self.next_event).copied() {
            self.maybe_checkpoint();
            self.next_event += 1;
            if !event.completes {
                self.moves.begin(event.call, &mut self.frontier);
                self.moves.forget_old_classes(self.problem.pass.classes_max(), &mut self.frontier);
                continue;
            }
            self.complete(event)?;
            let is_useless = self.problem.pass == Pass::Over && !self.is_exact;
            if is_useless {
                return Ok(End::Unsure);
            }
            // A configuration that was dropped might have survived.
            if self.frontier.is_empty() && !self.is_exact {
                let has_rewound = self.rewind();
                if !has_rewound {
                    return Ok(End::Unsure);
                }
            }
            if self.frontier.is_empty() {
                return Ok(End::Dead { at: event.call, possible: self.possible() });
            }
        }
        if self.problem.pass == Pass::Over {
            return Ok(End::Unsure);
        }
        let Self { moves, problem: Problem { calls, .. }, .. } = self;
        let kind = |call: u32| calls[call as usize].kind;
        let hides = |later, earlier| moves.object.hides(kind(later), kind(earlier));
        Ok(End::Alive(moves.linearizations.order(self.frontier[0].linearization, hides)))
    }

    /// Keeps a checkpoint from time to time.
    fn maybe_checkpoint(&mut self) {
        let Pass::Beam { narrow, .. } = self.problem.pass else { return };
        let at = self.next_event;
        if at >= self.wide_until {
            self.beam = narrow;
        }
        let last = self.checkpoints.back().map(|last| last.next_event + EVENTS_PER_CHECKPOINT);
        if last.is_none_or(|last| last <= at) {
            let window = self.moves.window.clone();
            let frontier = self.frontier.clone();
            let is_exact = self.is_exact;
            self.checkpoints.push_back(Checkpoint { next_event: at, window, frontier, is_exact });
            if self.checkpoints.len() > CHECKPOINTS_MAX {
                // Thin out the older half: keep every other checkpoint there.
                let mut place = 0;
                self.checkpoints.retain(|_| {
                    place += 1;
                    place > CHECKPOINTS_MAX / 2 || place % 2 == 1
                });
            }
        }
    }

    /// Returns to a checkpoint with a wider beam, after no configuration survived. Returns false if
    /// the beam cannot be wider.
    fn rewind(&mut self) -> bool {
        let Pass::Beam { narrow, widest, .. } = self.problem.pass else { return false };
        let is_wide = self.next_event <= self.wide_until;
        self.beam = 4 * if is_wide { self.beam } else { narrow };
        if self.beam > widest {
            return false;
        }
        // The wider the beam, the earlier it may have been too narrow.
        let back = (self.beam / narrow).ilog2() as usize;
        // Drop one checkpoint for a beam of four times the narrow one, four for 16 times, and so
        // on.
        let left = self.checkpoints.len().saturating_sub(1 << (back - 2)).max(1);
        self.checkpoints.truncate(left);
        let Some(last) = self.checkpoints.back() else { return false };
        self.wide_until = self.wide_until.max(self.next_event + EVENTS_PER_CHECKPOINT);
        self.next_event = last.next_event;
        self.moves.restore(&last.window);
        self.frontier.clone_from(&last.frontier);
        self.is_exact = last.is_exact;
        true
    }

    /// Keeps the configurations in which the operation has been linearized.
    fn complete(&mut self, event: Event) -> Result<(), Exhausted> {
        std::mem::swap(&mut self.frontier, &mut self.before);
        let Self { moves, before, next, queue, seen, .. } = self;
        let bit = moves.slot(event.call);
        next.clear();
        seen.clear();
        queue.clear();
        for reached in before {
            if reached.at.used.intersects(bit) {
                next.insert(&reached.without(bit), &moves.counts);
                continue;
            }
            // A free change may complete as hidden, but may also still take effect visibly.
            if reached.at.free.intersects(bit) {
                let mut hidden = reached.without(bit);
                hidden.linearization =
                    moves.linearizations.push_hidden(hidden.linearization, event.call);
                next.insert(&hidden, &moves.counts);
            }
            queue.push(*reached);
        }
        self.explore(event)?;
        self.moves.window.release(bit);
        self.next.prune_into(&mut self.moves, &mut self.frontier);
        self.narrow();
        self.forget(event.position);
        Ok(())
    }

    /// Keeps only the most promising configurations.
    fn narrow(&mut self) {
        let Self { frontier, moves, beam, .. } = self;
        if frontier.len() > *beam {
            frontier.select_nth_unstable_by_key(*beam, |reached| {
                (moves.counts.total(reached.at.info_counts), Reverse(reached.done()))
            });
            frontier.truncate(*beam);
            self.is_exact = false;
        }
    }

    /// Takes useful steps until the operation has been linearized, those with few info operations
    /// first.
    fn explore(&mut self, event: Event) -> Result<(), Exhausted> {
        if !self.moves.window.has_info() {
            return self.explore_open(event);
        }
        let Self { queue, moves, .. } = self;
        let is_blocked =
            !self.problem.pass.is_greedy() && queue.iter().any(|reached| moves.is_blocked(reached));
        // The number of configurations in `seen` from which info operations have been tried.
        let mut expanded = 0;
        for depth in 0.. {
            self.explore_open(event)?;
            if expanded == self.seen.len() {
                return Ok(());
            }
            let is_enough = match self.problem.pass {
                Pass::Beam { narrow, .. } => {
                    // Only a wide beam takes info operations that it does not need now. But one may
                    // have to come before this operation to make another possible.
                    let may_need_info = depth == 0 && is_blocked;
                    let is_found = self.next.len() > 0 && !may_need_info;
                    let is_full =
                        self.next.len() >= self.beam || self.seen.len() > SEEN_PER_KEPT * self.beam;
                    let is_narrow = || self.beam <= (4 * narrow) << depth;
                    is_full || (is_found && is_narrow())
                }
                Pass::Over => self.seen.len() > UNLIMITED_MAX,
                Pass::Exact => false,
            };
            if is_enough {
                self.is_exact = false;
                return Ok(());
            }
            let Self { moves, seen, further, .. } = self;
            for reached in &seen.all()[expanded..] {
                moves.info_steps(reached, event.call, |to| further.push(to));
            }
            expanded = seen.len();
        }
        Ok(())
    }

    /// Takes useful steps of open operations, breadth first, until the beam is full.
    fn explore_open(&mut self, event: Event) -> Result<(), Exhausted> {
        let bit = self.moves.slot(event.call);
        loop {
            for reached in self.further.drain(..) {
                if reached.at.used.intersects(bit) {
                    self.next.insert(&reached.without(bit), &self.moves.counts);
                } else {
                    self.queue.push(reached)
                }
            }
            if self.queue.is_empty() {
                return Ok(());
            }
            if self.next.len() >= self.beam {
                self.is_exact = false;
                return Ok(());
            }
            while let Some(reached) = self.queue.pop() {
                self.check_budget(event)?;
                let Self { moves, seen, further, .. } = self;
                if seen.insert(&reached, &moves.counts) {
                    moves.open_steps(&reached, event.call, |to| further.push(to));
                }
            }
        }
    }

    /// Returns the states that the object may have been in before this event.
    fn possible(&self) -> Vec<StateId> {
        let mut states: Vec<_> = self.before.iter().map(|reached| reached.at.state).collect();
        states.sort_unstable();
        states.dedup();
        states
    }

    /// Forgets states and info operations that cannot matter after an event.
    fn forget(&mut self, event: u32) {
        let Self { moves, frontier, checkpoints, .. } = self;
        moves.retire(event, frontier);
        if self.next_event >= self.forget_at {
            self.forget_at = self.next_event + EVENTS_PER_FORGET;
            for reached in &mut *frontier {
                reached.at.state = moves.object.forget(reached.at.state, event);
            }
        }
        if moves.bytes_of_states() > self.states_bytes_max {
            let old = checkpoints.iter_mut().flat_map(|checkpoint| &mut checkpoint.frontier);
            let all = frontier.iter_mut().chain(old).chain(&mut self.before);
            moves.keep_only(&mut all.map(|reached| &mut reached.at.state));
            self.states_bytes_max = STATES_BYTES_MAX.max(2 * moves.bytes_of_states());
        }
    }

    fn check_budget(&mut self, event: Event) -> Result<(), Exhausted> {
        let is_due = self.steps.is_multiple_of(STEPS_PER_CHECK);
        self.steps += 1;
        if !is_due {
            return Ok(());
        }
        let held = self.next.len() + self.seen.len() + self.queue.len() + self.further.len();
        let configurations = (held * 2 * (size_of::<Reached<W>>() + 16)) as u64;
        let bytes = configurations + self.moves.bytes();
        self.problem.budget.check(self.steps, bytes, event.position as usize)
    }
}

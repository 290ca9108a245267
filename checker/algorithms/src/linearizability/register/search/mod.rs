//! Just-in-time search (Lowe 2017) for registers whose values repeat.
//!
//! The search goes through the events in order and keeps all *configurations* that are consistent
//! with them: the register's value, and which open operations have been linearized. An operation is
//! linearized no earlier than necessary, which is when some operation completes. If no
//! configuration survives a completion, the history is not linearizable. Memory depends on the
//! number of configurations, not on the length of the history.
//!
//! These reductions keep the configurations few. Each is exact.
//!
//! * *Observers first.* A read is linearized as soon as the register has its value, because it
//!   changes nothing.
//! * *Hidden writes are free.* When a write takes effect, every other open write may have taken
//!   effect just before it and been overwritten. Such a write is *free*: it may complete at once,
//!   or still take effect visibly later.
//! * *Equal operations in order.* Of equal open operations, the one that completes first goes
//!   first. They can be exchanged.
//! * *Only useful steps.* A write takes effect early only if an open operation needs its value, or
//!   to free other writes.
//! * *Dominance.* A configuration that can do all that another can makes the other one superfluous.
//! * *Info operations are counted by class.* They never complete, so equal ones differ only in
//!   number.
//!
//! Up to three passes run, the cheapest first. The first is a beam search, which keeps only the
//! most promising configurations. If any survive, the history is linearizable. If none do, it goes
//! back and keeps more. The second pass over-approximates: it lets *info* operations take effect
//! any number of times. If nothing survives even so, the history is not linearizable. Only what
//! both leave unknown needs the third pass, which is exact.

mod frontier;
mod window;

use self::frontier::Frontier;
use self::window::Window;
use super::super::budget::{Budget, Exhausted};
use super::super::configuration::Reached;
use super::super::counts::Counts;
use super::super::linearizations::Linearizations;
use super::super::timeline::{Event, timeline};
use super::calls::{Dense, INITIAL, Register, Step};

/// The search checks its budget once in so many steps.
const STEPS_PER_CHECK: u64 = 1024;
/// How many configurations the beam search keeps at first.
const BEAM_MIN: usize = 16;
/// How many it keeps at most.
const BEAM_MAX: usize = 4_096;
/// The events between two checkpoints of the beam search.
const EVENTS_PER_CHECKPOINT: usize = 256;

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SearchResult {
    /// The linearization by index, if one was asked for.
    Linearizable(Vec<u32>),
    /// There is none.
    NotLinearizable {
        /// The index of the operation whose completion no order explains.
        at: usize,
        /// The values that the register may have had just before, in ascending order.
        possible: Vec<Dense>,
    },
}

/// Searches for a linearization of all operations on a register.
pub(super) fn search(
    register: &Register,
    budget: &Budget,
    with_order: bool,
) -> Result<SearchResult, Exhausted> {
    match beam_search(register, budget, with_order)? {
        BeamResult::Decided(found) => Ok(found),
        BeamResult::Unknown { .. } => exhaustive_search(register, budget, with_order),
    }
}

/// The result of the beam search.
pub(super) enum BeamResult {
    /// The beam search found a linearization, or failed without dropping any configuration.
    Decided(SearchResult),
    /// No configuration in the beam survived the completion of this operation.
    Unknown { at: usize },
}

/// Runs the first pass, which keeps few configurations.
pub(super) fn beam_search(
    register: &Register,
    budget: &Budget,
    with_order: bool,
) -> Result<BeamResult, Exhausted> {
    let (events, open) = events(register);
    match words(open)? {
        1 => beam::<1>(register, &events, budget, with_order),
        2 => beam::<2>(register, &events, budget, with_order),
        8 => beam::<8>(register, &events, budget, with_order),
        _ => beam::<64>(register, &events, budget, with_order),
    }
}

/// Runs the other passes, which always decide but may take long.
pub(super) fn exhaustive_search(
    register: &Register,
    budget: &Budget,
    with_order: bool,
) -> Result<SearchResult, Exhausted> {
    let (events, open) = events(register);
    match words(open)? {
        1 => exhaustive::<1>(register, &events, budget, with_order),
        2 => exhaustive::<2>(register, &events, budget, with_order),
        8 => exhaustive::<8>(register, &events, budget, with_order),
        _ => exhaustive::<64>(register, &events, budget, with_order),
    }
}

/// Returns how many words a set of this many slots takes.
fn words(open: usize) -> Result<usize, Exhausted> {
    match open {
        0..=64 => Ok(1),
        65..=128 => Ok(2),
        129..=512 => Ok(8),
        513..=4096 => Ok(64),
        _ => Err(Exhausted::Concurrency { limit: 4096, decided: 0 }),
    }
}

/// Returns the events in order, and the most operations that are open at once.
fn events(register: &Register) -> (Vec<Event>, usize) {
    timeline(register.calls.iter().map(|call| (call.invoked, call.completed)))
}

fn beam<const W: usize>(
    register: &Register,
    events: &[Event],
    budget: &Budget,
    with_order: bool,
) -> Result<BeamResult, Exhausted> {
    let mut under = Pass::<W>::new(register, events, budget, Mode::Under, with_order);
    Ok(match under.run_widening()? {
        End::Alive(order) => BeamResult::Decided(SearchResult::Linearizable(order)),
        End::Dead { at, possible, is_exact: true } => {
            BeamResult::Decided(SearchResult::NotLinearizable { at, possible })
        }
        End::Dead { at, .. } => BeamResult::Unknown { at },
    })
}

fn exhaustive<const W: usize>(
    register: &Register,
    events: &[Event],
    budget: &Budget,
    with_order: bool,
) -> Result<SearchResult, Exhausted> {
    let has_info = register.calls.iter().any(|call| !call.is_certain());
    if has_info {
        let mut over = Pass::<W>::new(register, events, budget, Mode::Over, false);
        if let End::Dead { at, possible, .. } = over.run()? {
            return Ok(SearchResult::NotLinearizable { at, possible });
        }
    }
    let mut exact = Pass::<W>::new(register, events, budget, Mode::Exact, with_order);
    Ok(match exact.run()? {
        End::Alive(order) => SearchResult::Linearizable(order),
        End::Dead { at, possible, .. } => SearchResult::NotLinearizable { at, possible },
    })
}

/// How a pass approximates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    /// Under-approximation: it drops configurations, so only survival proves anything.
    Under,
    /// Over-approximation: it lets info operations take effect any number of times, so only
    /// extinction proves anything.
    Over,
    /// No approximation.
    Exact,
}

/// How a pass ended: with a linearization, or with no configuration left.
enum End {
    Alive(Vec<u32>),
    Dead {
        /// The index of the operation whose completion no order explains.
        at: usize,
        /// The possible values just before.
        possible: Vec<Dense>,
        /// Whether no configuration was dropped.
        is_exact: bool,
    },
}

struct Pass<'a, const W: usize> {
    register: &'a Register,
    events: &'a [Event],
    budget: &'a Budget,
    mode: Mode,
    state: State<'a, W>,
    linearizations: Linearizations,
    counts: Counts,
    steps: u64,
    scratch: Scratch<W>,
}

/// Buffers that are reused at each event.
struct Scratch<const W: usize> {
    before: Vec<Reached<W>>,
    next: Frontier<W>,
    seen: Frontier<W>,
    queue: Vec<Reached<W>>,
    /// The configurations one step after those in the queue.
    further: Vec<Reached<W>>,
}

/// The state of a pass between two events.
#[derive(Clone)]
struct State<'a, const W: usize> {
    /// The next event.
    next: usize,
    window: Window<'a, W>,
    frontier: Vec<Reached<W>>,
    /// Whether no configuration has been dropped so far.
    is_exact: bool,
}

/// A point to which the beam search can return. The window is rebuilt from the events.
struct Checkpoint<const W: usize> {
    next: usize,
    frontier: Vec<Reached<W>>,
    is_exact: bool,
}

impl<'a, const W: usize> Pass<'a, W> {
    fn new(
        register: &'a Register,
        events: &'a [Event],
        budget: &'a Budget,
        mode: Mode,
        with_order: bool,
    ) -> Self {
        let state = State {
            next: 0,
            window: Window::new(register, mode == Mode::Over),
            frontier: vec![Reached::start(INITIAL)],
            is_exact: true,
        };
        let scratch = Scratch {
            before: Vec::new(),
            next: Frontier::new(),
            seen: Frontier::new(),
            queue: Vec::new(),
            further: Vec::new(),
        };
        let linearizations = Linearizations::new(with_order);
        let counts = Counts::new();
        Self { register, events, budget, mode, state, linearizations, counts, steps: 0, scratch }
    }

    fn run(&mut self) -> Result<End, Exhausted> {
        while self.state.next < self.events.len() {
            if let Some(end) = self.advance(usize::MAX)? {
                return Ok(end);
            }
        }
        Ok(self.alive())
    }

    /// Runs the beam search. If no configuration survives, it returns to a checkpoint and widens
    /// the beam for a while.
    fn run_widening(&mut self) -> Result<End, Exhausted> {
        let mut checkpoints: Vec<Checkpoint<W>> = Vec::new();
        let mut beam = BEAM_MIN;
        // After this event the beam is narrow again.
        let mut wide_until = 0;
        // The furthest event at which no configuration survived.
        let mut died_at = 0;
        while self.state.next < self.events.len() {
            let at = self.state.next;
            if at >= wide_until {
                beam = BEAM_MIN;
            }

            if at.is_multiple_of(EVENTS_PER_CHECKPOINT)
                && checkpoints.last().is_none_or(|last| last.next < at)
            {
                let State { frontier, is_exact, .. } = &self.state;
                let frontier = frontier.clone();
                checkpoints.push(Checkpoint { next: at, frontier, is_exact: *is_exact });
            }

            let Some(end) = self.advance(beam)? else { continue };
            let is_exact = matches!(end, End::Dead { is_exact: true, .. });
            let is_stuck = beam >= BEAM_MAX && at <= died_at;
            if is_exact || is_stuck {
                return Ok(end);
            }

            // After repeated failures around the same event, return further and widen more.
            beam = if at <= died_at + EVENTS_PER_CHECKPOINT { beam * 4 } else { BEAM_MIN * 4 };
            died_at = died_at.max(at);
            wide_until = at + EVENTS_PER_CHECKPOINT;
            let back = (beam / BEAM_MIN).min(checkpoints.len() - 1);
            checkpoints.truncate(checkpoints.len() - back);
            let Some(checkpoint) = checkpoints.last() else { return Ok(end) };
            self.state = self.restore(checkpoint);
        }
        Ok(self.alive())
    }

    fn restore(&self, checkpoint: &Checkpoint<W>) -> State<'a, W> {
        let mut window = Window::new(self.register, false);
        let mut linearizations = Linearizations::new(false);
        for event in &self.events[..checkpoint.next] {
            if event.completes {
                window.release(event.call)
            } else {
                window.begin(event.call, &mut [], &mut linearizations)
            }
        }
        let frontier = checkpoint.frontier.clone();
        State { next: checkpoint.next, window, frontier, is_exact: checkpoint.is_exact }
    }

    fn alive(&self) -> End {
        let is_write =
            |call: u32| matches!(self.register.calls[call as usize].step, Step::Write(_));
        let order = |reached: &Reached<W>| {
            self.linearizations.order(reached.linearization, |visible, _| is_write(visible))
        };
        End::Alive(self.state.frontier.first().map_or_else(Vec::new, order))
    }

    /// Processes the next event. Returns the end of the pass if no configuration survives it.
    fn advance(&mut self, beam: usize) -> Result<Option<End>, Exhausted> {
        let event = self.events[self.state.next];
        self.state.next += 1;
        let state = &mut self.state;
        if !event.completes {
            state.window.begin(event.call, &mut state.frontier, &mut self.linearizations);
            return Ok(None);
        }
        std::mem::swap(&mut state.frontier, &mut self.scratch.before);
        self.complete(event, beam)?;
        if !self.state.frontier.is_empty() {
            return Ok(None);
        }
        let possible = values(&self.scratch.before);
        let is_exact = self.state.is_exact;
        Ok(Some(End::Dead { at: event.call as usize, possible, is_exact }))
    }

    /// Keeps the configurations in which the operation has been linearized.
    fn complete(&mut self, event: Event, beam: usize) -> Result<(), Exhausted> {
        let bit = self.state.window.slot(event.call);
        let Scratch { before, next, queue, .. } = &mut self.scratch;
        next.clear();
        queue.clear();
        for reached in before {
            if reached.at.used.intersects(bit) {
                next.add(reached.without(bit));
                continue;
            }
            // A free write may complete as hidden, but may also still take effect visibly.
            if reached.at.free.intersects(bit) {
                let mut hidden = reached.without(bit);
                hidden.linearization =
                    self.linearizations.push_hidden(hidden.linearization, event.call);
                next.add(hidden);
            }
            queue.push(*reached);
        }
        if !queue.is_empty() {
            self.explore(event, beam)?;
        }
        let state = &mut self.state;
        state.window.release(event.call);
        let is_under = self.mode == Mode::Under;
        let width = if is_under { beam } else { usize::MAX };
        let next = &mut self.scratch.next;
        let dropped = next.prune(&state.window, &self.counts, width, is_under, &mut state.frontier);
        state.is_exact &= !dropped;
        Ok(())
    }

    /// Takes useful steps until the operation has been linearized. The beam search takes info
    /// operations only if it must.
    fn explore(&mut self, event: Event, beam: usize) -> Result<(), Exhausted> {
        self.scratch.seen.clear();
        // The number of configurations in `seen` from which info operations have been tried.
        let mut expanded = 0;
        loop {
            self.explore_open(event, beam)?;
            if !self.state.window.has_info() || expanded == self.scratch.seen.len() {
                return Ok(());
            }
            if self.mode == Mode::Under && !self.scratch.next.is_empty() {
                self.state.is_exact = false;
                return Ok(());
            }
            let Self {
                state, linearizations, counts, scratch: Scratch { seen, queue, .. }, ..
            } = self;
            for reached in &seen.all()[expanded..] {
                state
                    .window
                    .info_steps(reached, event.call, counts, linearizations, |to| queue.push(to));
            }
            expanded = seen.len();
        }
    }

    /// Takes useful steps of open operations from the configurations in the queue, breadth first.
    /// The beam search stops when the beam is full.
    fn explore_open(&mut self, event: Event, beam: usize) -> Result<(), Exhausted> {
        let bit = self.state.window.slot(event.call);
        while !self.scratch.queue.is_empty() {
            if self.mode == Mode::Under && self.scratch.next.len() >= beam {
                self.state.is_exact = false;
                break;
            }
            while let Some(reached) = self.scratch.queue.pop() {
                self.check_budget(event)?;
                let Self { state, linearizations, scratch, .. } = self;
                let Scratch { next, seen, further, .. } = scratch;
                if reached.at.used.intersects(bit) {
                    next.add(reached.without(bit)); // An observer was satisfied on the way.
                } else if seen.insert(&reached) {
                    state.window.open_steps(&reached, event.call, linearizations, |step| {
                        if step.is_goal {
                            next.add(step.to.without(bit))
                        } else {
                            further.push(step.to)
                        }
                    });
                }
            }
            std::mem::swap(&mut self.scratch.queue, &mut self.scratch.further);
        }
        Ok(())
    }

    fn check_budget(&mut self, event: Event) -> Result<(), Exhausted> {
        let is_due = self.steps.is_multiple_of(STEPS_PER_CHECK);
        self.steps += 1;
        if !is_due {
            return Ok(());
        }
        let Scratch { next, seen, queue, further, .. } = &self.scratch;
        let held = next.len() + seen.len() + queue.len() + further.len();
        let configurations = (held * (size_of::<Reached<W>>() + 16)) as u64;
        let bytes = configurations + self.counts.bytes() + self.linearizations.bytes();
        self.budget.check(self.steps, bytes, event.position as usize)
    }
}

fn values<const W: usize>(frontier: &[Reached<W>]) -> Vec<Dense> {
    let mut values: Vec<_> = frontier.iter().map(|reached| reached.at.state).collect();
    values.sort_unstable();
    values.dedup();
    values
}

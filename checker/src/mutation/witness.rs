//! A linearization of the operations on one object, with checkpoints of its state.
//!
//! A *position* is an index into the linearization, and a *place* is an index into the history.

use std::time::Duration;

use checker_base::history::{History, NEVER, Operation, Outcome};

use super::object::{Request, State};

/// The least number of operations between two checkpoints.
const STRIDE: usize = 64;
/// The most elements that all checkpoints together have for each operation.
const ELEMENTS_PER_OPERATION: usize = 8;

/// An object whose history is right: one order explains every response.
pub(super) struct Witness<'a> {
    pub(super) history: &'a History,
    /// The places of all operations on the object, in the order of invocation.
    places: Vec<u32>,
    /// The places of those that took effect, in the order in which they did.
    pub(super) order: Vec<u32>,
    /// The event by which each of them certainly had taken effect: its completion, or that of one
    /// that follows it.
    known: Vec<u32>,
    /// The places of the operations without a known outcome, each with its position in the order,
    /// or [`NEVER`] if it took no effect.
    unfinished: Vec<(u32, u32)>,
    checkpoints: Vec<Checkpoint>,
    /// Whether the checks permit reads of old values. What wrote them must then be in each part
    /// that is checked.
    pub(super) permits_old_reads: bool,
}

/// The state at a position. An anomaly is checked from a checkpoint on, not from the beginning.
struct Checkpoint {
    /// How many operations had taken effect.
    position: usize,
    /// All operations that were invoked from this event on take effect later.
    event: u32,
    /// The places of the operations that began earlier, take effect later, and have an outcome.
    open: Vec<u32>,
    state: State,
}

impl<'a> Witness<'a> {
    /// Follows an order of operations on an object from its first state on.
    pub(super) fn new(
        history: &'a History,
        state: State,
        places: Vec<u32>,
        order: Vec<u32>,
    ) -> Self {
        let mut known: Vec<u32> = Vec::with_capacity(order.len());
        for place in order.iter().rev() {
            let next = known.last().copied().unwrap_or(NEVER);
            known.push(history.operations()[*place as usize].completed.min(next));
        }
        known.reverse();
        let checkpoints = vec![Checkpoint { position: 0, event: 0, open: Vec::new(), state }];
        let unfinished = Vec::new();
        let mut witness = Self {
            history,
            places,
            order,
            known,
            unfinished,
            checkpoints,
            permits_old_reads: false,
        };
        let positions = witness.positions();
        let unfinished = witness.places.iter().copied().zip(positions.iter().copied());
        let is_unfinished = |(place, _): &(u32, u32)| witness.completed(*place) == NEVER;
        witness.unfinished = unfinished.filter(is_unfinished).collect();
        witness.set_checkpoints(&positions);
        witness
    }

    /// Returns the position of each operation on the object, or [`NEVER`] if it took no effect.
    fn positions(&self) -> Vec<u32> {
        let mut positions = vec![NEVER; self.places.len()];
        for (place, position) in self.order.iter().zip(0..) {
            positions[self.places.partition_point(|other| other < place)] = position;
        }
        positions
    }

    /// Makes a checkpoint every [`STRIDE`] operations, and fewer of large states, so that all
    /// together take not much more memory than the history.
    fn set_checkpoints(&mut self, positions: &[u32]) {
        let mut state = self.checkpoints[0].state.clone();
        let mut open = Vec::new();
        let mut begun = 0;
        let mut event = 0;
        let mut next = STRIDE;
        for position in 0..self.order.len() {
            if position >= next && state.can_begin() {
                // `open` holds indexes into `places`. Add the operations that began since the last
                // checkpoint, and keep those that complete and are still to take effect.
                let before = self.places.partition_point(|place| self.invoked(*place) < event);
                open.extend(begun..before);
                begun = before;
                open.retain(|number: &usize| {
                    positions[*number] != NEVER
                        && positions[*number] as usize >= position
                        && self.completed(self.places[*number]) != NEVER
                });
                let size = (open.len() + state.size()) / ELEMENTS_PER_OPERATION;
                next = position + STRIDE.max(size);
                let open = open.iter().map(|number| self.places[*number]).collect();
                self.checkpoints.push(Checkpoint { position, event, open, state: state.clone() });
            }
            state.apply(&self.request(position));
            event = event.max(self.operation(position).invoked + 1);
        }
    }

    /// Forgets all checkpoints, so that every anomaly is checked from the beginning on.
    #[cfg(test)]
    pub(super) fn forget_checkpoints(&mut self) {
        self.checkpoints.truncate(1);
    }

    fn invoked(&self, place: u32) -> u32 {
        self.history.operations()[place as usize].invoked
    }

    fn completed(&self, place: u32) -> u32 {
        self.history.operations()[place as usize].completed
    }

    /// Returns an operation by its position in the order.
    pub(super) fn operation(&self, position: usize) -> &'a Operation {
        &self.history.operations()[self.order[position] as usize]
    }

    pub(super) fn request(&self, position: usize) -> Request<'a> {
        Request::of(self.history, self.operation(position))
    }

    /// Returns the state before the operation at a position.
    pub(super) fn state(&self, position: usize) -> State {
        let checkpoint = self.checkpoint(position);
        let mut state = checkpoint.state.clone();
        (checkpoint.position..position).for_each(|earlier| state.apply(&self.request(earlier)));
        state
    }

    /// Returns how many operations and elements must be gone through to find the state at a
    /// position.
    pub(super) fn work(&self, position: usize) -> usize {
        let checkpoint = self.checkpoint(position.saturating_sub(STRIDE));
        position - checkpoint.position + checkpoint.state.size()
    }

    fn checkpoint(&self, position: usize) -> &Checkpoint {
        let after = self.checkpoints.partition_point(|other| other.position <= position);
        &self.checkpoints[after - 1]
    }

    /// Returns how many operations had certainly taken effect so many milliseconds before the
    /// operation at a position began.
    pub(super) fn position_before(&self, position: usize, age_ms: u16) -> usize {
        let begun = self.history.time(self.operation(position).invoked as usize);
        let time = begun.saturating_sub(Duration::from_millis(age_ms.into()).as_nanos() as u64);
        let is_known = |event: &u32| *event != NEVER && self.history.time(*event as usize) <= time;
        self.known.partition_point(is_known).min(position)
    }

    /// Returns how many operations had certainly taken effect before an event.
    pub(super) fn position_of_event(&self, event: u32) -> usize {
        self.known.partition_point(|known| *known < event)
    }

    /// Returns the event by which the operation at a position, or one after it, has completed.
    pub(super) fn known(&self, position: usize) -> u32 {
        self.known.get(position).copied().unwrap_or(NEVER)
    }

    /// Returns the position of the last change that an operation could read.
    pub(super) fn last_change(&self, position: usize) -> Option<usize> {
        let earliest = position.saturating_sub(STRIDE);
        let request = self.request(position);
        (earliest..position).rev().find(|earlier| self.request(*earlier).is_read_by(&request))
    }

    /// Returns the first request for a lock that was made between two events.
    pub(super) fn asked_between(&self, begin: u32, end: u32) -> Option<u32> {
        let operation = |place: &u32| &self.history.operations()[*place as usize];
        let first = self.places.partition_point(|place| operation(place).invoked <= begin);
        let asked = self.places[first..].iter().take_while(|place| operation(place).invoked < end);
        let is_acquire = |place: &u32| Request::of(self.history, operation(place)).f == "acquire";
        asked.copied().find(is_acquire)
    }

    /// Lists the operations that failed without any effect, though they would have changed the
    /// object.
    pub(super) fn failed_changes(
        &self,
        fits: impl Fn(&Request<'_>) -> bool,
    ) -> impl Iterator<Item = u32> {
        let mismatch = self.history.error("mismatch");
        self.places.iter().copied().filter(move |place| {
            let operation = &self.history.operations()[*place as usize];
            if operation.outcome != Outcome::Fail || self.history.is_error(operation, mismatch) {
                return false;
            }
            let request = Request::of(self.history, operation);
            request.is_change() && fits(&request)
        })
    }

    /// Returns where the check of an anomaly begins, and what it needs to read: the operations from
    /// a checkpoint at some distance before a position up to an event.
    pub(super) fn window(&self, position: usize, until: u32) -> Window<'_> {
        let checkpoint = self.checkpoint(position.saturating_sub(STRIDE));
        let invoked_before =
            |event: u32| self.places.partition_point(|place| self.invoked(*place) < event);
        let begin = invoked_before(checkpoint.event);
        let end = invoked_before(until + 1);

        // Operations that began before the checkpoint belong in the window if they may take effect
        // after it.
        let unfinished = self.unfinished.iter().filter(|(place, position)| {
            self.invoked(*place) < checkpoint.event && *position as usize >= checkpoint.position
        });
        let mut places: Vec<_> = unfinished.map(|(place, _)| *place).collect();
        places.extend(&checkpoint.open);
        places.sort_unstable();
        places.extend(&self.places[begin..end]);
        let state = if checkpoint.position == 0 { None } else { Some(&checkpoint.state) };
        Window { state, places }
    }
}

/// The part of a history that shows an anomaly.
pub(super) struct Window<'a> {
    /// The state in which the object begins, unless it is new.
    pub(super) state: Option<&'a State>,
    /// The operations.
    pub(super) places: Vec<u32>,
}

//! The steps from one configuration to the next.

use super::super::configuration::Reached;
use super::super::counts::Counts;
use super::super::linearizations::Linearizations;
use super::super::slots::Slots;
use super::calls::{Call, Kind};
use super::object::{Object, StateId};
use super::window::{Group, Window};

/// No state.
const NONE: StateId = StateId::MAX;
/// The most steps that are remembered. They fit into the cache of a CPU.
const STEPS_MAX: usize = 1 << 12;

/// What a state means to the open operations.
#[derive(Clone, Copy)]
struct View<const W: usize> {
    /// The value of `clock` when the view was computed. It says nothing about later operations.
    since: u32,
    /// The observers that it satisfies.
    satisfies: Slots<W>,
    /// The operations that may need it.
    serves: Slots<W>,
}

/// A step and the state after it.
#[derive(Clone, Copy)]
struct Step {
    from: StateId,
    kind: Kind,
    to: StateId,
}

/// Finds the steps that are possible in a configuration.
pub(super) struct Moves<'a, const W: usize> {
    pub(super) object: &'a mut dyn Object,
    calls: &'a [Call],
    /// All info operations by kind.
    info: Vec<u32>,
    pub(super) window: Window<W>,
    /// The slot of each operation.
    slot_of: Vec<u16>,
    pub(super) counts: Counts,
    pub(super) linearizations: Linearizations,
    /// The cached view of each state, by number.
    views: Vec<View<W>>,
    /// A direct-mapped cache of recent steps, indexed by a hash of state and kind.
    steps: Vec<Step>,
    /// Counts the operations that took a slot.
    clock: u32,
    /// The slot that was taken last.
    last_slot: usize,
    /// Whether info operations may take effect any number of times.
    unlimited: bool,
}

impl<'a, const W: usize> Moves<'a, W> {
    pub(super) fn new(
        object: &'a mut dyn Object,
        calls: &'a [Call],
        with_order: bool,
        unlimited: bool,
    ) -> Self {
        let mut info: Vec<u32> = (0..calls.len() as u32).collect();
        info.retain(|place| !calls[*place as usize].is_certain());
        info.sort_by_key(|place| calls[*place as usize].kind);
        let steps = (2 * calls.len()).next_power_of_two().min(STEPS_MAX);
        Self {
            object,
            calls,
            info,
            window: Window::new(),
            slot_of: vec![0; calls.len()],
            counts: Counts::new(),
            linearizations: Linearizations::new(with_order),
            views: Vec::new(),
            steps: vec![Step { from: NONE, kind: 0, to: NONE }; steps],
            clock: 0,
            last_slot: 0,
            unlimited,
        }
    }

    /// Returns the slot of an open operation, as a set.
    pub(super) fn slot(&self, place: u32) -> Slots<W> {
        Slots::one(self.slot_of[place as usize] as usize)
    }

    /// Opens an operation. An observer is linearized at once in each configuration that satisfies
    /// it.
    pub(super) fn begin(&mut self, place: u32, frontier: &mut [Reached<W>]) {
        let call = &self.calls[place as usize];
        if !call.is_certain() {
            let order = |other: &u32| (self.calls[*other as usize].kind, *other);
            let first = self.info.partition_point(|other| order(other) < (call.kind, place));
            self.window.begin_info(self.object, call, first);
            return;
        }
        self.clock += 1;
        let slot = self.window.begin(self.object, place, call, self.clock);
        self.slot_of[place as usize] = slot as u16;
        self.last_slot = slot;
        if self.object.is_observer(call.kind) {
            frontier.iter_mut().for_each(|reached| self.linearize_observers(reached));
        }
    }

    /// Returns to an earlier window.
    pub(super) fn restore(&mut self, window: &Window<W>) {
        self.clock += 2; // All slots were taken anew, not only the last.
        self.window.clone_from(window);
        self.window.renew(self.clock);
    }

    /// Returns the state after an operation, if that is possible. Remembers recent steps.
    #[inline]
    fn step(&mut self, from: StateId, kind: Kind) -> Option<StateId> {
        let place = (from ^ kind.wrapping_mul(0x9e37_79b1)) as usize & (self.steps.len() - 1);
        let known = self.steps[place];
        let to = if (known.from, known.kind) == (from, kind) {
            known.to
        } else {
            let to = self.object.step(from, kind).unwrap_or(NONE);
            self.steps[place] = Step { from, kind, to };
            to
        };
        if to == NONE { None } else { Some(to) }
    }

    /// Returns what a state means to the open operations.
    #[inline]
    fn view(&mut self, state: StateId) -> View<W> {
        match self.views.get(state as usize) {
            Some(view) if view.since == self.clock => *view,
            _ => self.renew_view(state),
        }
    }

    /// Updates the view of a state for the operations that began since it was computed.
    fn renew_view(&mut self, state: StateId) -> View<W> {
        let satisfies = Slots::EMPTY;
        let serves = Slots::EMPTY;
        let unseen = View { since: 0, satisfies, serves };
        if self.views.len() <= state as usize {
            self.views.resize(state as usize + 1, unseen);
        }
        let mut view = self.views[state as usize];

        // If only one operation began since, only its slot needs an update.
        let is_recent = view.since + 1 == self.clock;
        let asked = if is_recent { Slots::one(self.last_slot) } else { self.window.open };
        for slot in asked.iter() {
            let open = self.window.slot(slot);
            if open.since <= view.since {
                continue;
            }
            let bit = Slots::one(slot);
            let kind = open.kind;
            view.satisfies &= !bit;
            view.serves &= !bit;
            if self.window.is_observer(bit) && self.object.allows(state, kind) {
                view.satisfies |= bit;
            }
            if self.object.is_useful(state, kind, false) {
                view.serves |= bit;
            }
        }
        view.since = self.clock;
        self.views[state as usize] = view;
        view
    }

    /// Linearizes all observers that the state satisfies.
    fn linearize_observers(&mut self, reached: &mut Reached<W>) {
        let view = self.view(reached.at.state);
        let satisfied = view.satisfies & self.window.open & !reached.at.used;
        if self.linearizations.is_kept() {
            for slot in satisfied.iter() {
                let call = self.window.slot(slot).call;
                reached.linearization = self.linearizations.push(reached.linearization, call);
            }
        }
        reached.at.used |= satisfied;
    }

    /// Finds all useful steps of open operations from a configuration in which `target` is not
    /// linearized.
    pub(super) fn open_steps(
        &mut self,
        from: &Reached<W>,
        target: u32,
        mut found: impl FnMut(Reached<W>),
    ) {
        let goal = self.slot_of[target as usize] as usize;
        for number in 0..self.window.groups.len() {
            let group = self.window.groups[number];
            let unused = group.members & !from.at.used;
            if unused.is_empty() {
                continue;
            }
            let Some(state) = self.step(from.at.state, group.kind) else { continue };
            let is_useful = self.is_useful(from, state, target);
            for slot in self.next_of(unused, from.at.free) {
                let makes_progress =
                    || is_useful && !is_idle(from, state, Slots::one(slot), &group);
                if slot == goal || makes_progress() {
                    found(self.take(from, state, slot, &group));
                }
            }
        }
    }

    /// Returns which of equal operations may come next: the one that completes first, and if that
    /// is free, the first one that is not.
    fn next_of(&self, equal: Slots<W>, free: Slots<W>) -> impl Iterator<Item = usize> + use<W> {
        let first = self.window.first_due(equal);
        let is_free = first.is_some_and(|slot| free.intersects(Slots::one(slot)));
        let second = if is_free { self.window.first_due(equal & !free) } else { None };
        first.into_iter().chain(second)
    }

    /// Linearizes an open operation.
    fn take(
        &mut self,
        from: &Reached<W>,
        state: StateId,
        slot: usize,
        group: &Group<W>,
    ) -> Reached<W> {
        let mut to = *from;
        to.at.used |= Slots::one(slot);
        to.linearization = self.linearizations.push(to.linearization, self.window.slot(slot).call);
        self.set_state(to, state, group.hides)
    }

    /// Finds all useful steps of info operations from a configuration in which `target` is not
    /// linearized. An equal open operation goes first, because it must take effect.
    pub(super) fn info_steps(
        &mut self,
        from: &Reached<W>,
        target: u32,
        mut found: impl FnMut(Reached<W>),
    ) {
        let obliged = !from.at.used & !from.at.free;
        for number in 0..self.window.classes.len() {
            let class = self.window.classes[number];
            if !self.has_unused_info(from, number) {
                continue;
            }
            let Some(state) = self.step(from.at.state, class.kind) else { continue };
            if !self.is_useful(from, state, target) {
                continue;
            }
            let hides = self.window.hidden_by(self.object, class.kind);
            let is_equal =
                |group: &Group<W>| group.kind == class.kind && group.members.intersects(obliged);
            let changes_nothing = state == from.at.state && !hides.intersects(obliged);
            if changes_nothing || self.window.groups.iter().any(is_equal) {
                continue;
            }
            let mut to = *from;
            if !self.unlimited {
                to.at.info_counts = self.counts.plus(to.at.info_counts, number);
            }
            let taken = self.counts.get(from.at.info_counts, number);
            let call = self.info[class.first + usize::from(taken)];
            to.linearization = self.linearizations.push(to.linearization, call);
            found(self.set_state(to, state, hides));
        }
    }

    /// Whether reaching this state may be necessary before the target is linearized.
    fn is_useful(&mut self, from: &Reached<W>, to: StateId, target: u32) -> bool {
        self.view(to).serves.intersects(self.window.open & !from.at.used)
            || self.object.is_useful(to, self.calls[target as usize].kind, true)
    }

    /// Sets the state after an operation. Frees the changes that it hides, and linearizes all
    /// observers that the state satisfies.
    fn set_state(&mut self, mut to: Reached<W>, state: StateId, hides: Slots<W>) -> Reached<W> {
        to.at.state = state;
        to.at.free = (to.at.free | hides) & !to.at.used;
        self.linearize_observers(&mut to);
        to
    }

    /// Finds the configurations that are one open step from another, if the step is one of these.
    pub(super) fn successors(
        &mut self,
        from: &Reached<W>,
        among: Slots<W>,
        mut found: impl FnMut(Reached<W>),
    ) {
        for number in 0..self.window.groups.len() {
            let group = self.window.groups[number];
            let unused = group.members & !from.at.used;
            if !unused.intersects(among) {
                continue;
            }
            let Some(state) = self.step(from.at.state, group.kind) else { continue };
            for slot in self.next_of(unused, from.at.free) {
                found(self.take(from, state, slot, &group));
            }
        }
    }

    /// Finds the configurations that are one info operation from another.
    pub(super) fn info_successors(&mut self, from: &Reached<W>, mut found: impl FnMut(Reached<W>)) {
        for number in 0..self.window.classes.len() {
            let class = self.window.classes[number];
            if !self.has_unused_info(from, number) {
                continue;
            }
            let Some(state) = self.step(from.at.state, class.kind) else { continue };
            let hides = self.window.hidden_by(self.object, class.kind);
            let mut to = *from;
            to.at.info_counts = self.counts.plus(to.at.info_counts, number);
            found(self.set_state(to, state, hides));
        }
    }

    /// Whether a class has an info operation that is not linearized. Those that cannot be counted
    /// are left out, because they would take effect again and again.
    fn has_unused_info(&self, from: &Reached<W>, class: usize) -> bool {
        let taken = usize::from(self.counts.get(from.at.info_counts, class));
        taken < self.window.classes[class].begun.min(usize::from(u16::MAX))
    }

    /// Whether an open operation is impossible in this state. An info operation may have to take
    /// effect before it.
    pub(super) fn is_blocked(&mut self, from: &Reached<W>) -> bool {
        let unused = self.window.open & !from.at.used;
        unused.iter().any(|slot| {
            let kind = self.window.slot(slot).kind;
            self.window.is_observer(Slots::one(slot)) || self.step(from.at.state, kind).is_none()
        })
    }

    /// Forgets info operations that cannot matter after an event.
    pub(super) fn retire(&mut self, event: u32, frontier: &mut [Reached<W>]) {
        self.window.retire(event, frontier, &mut self.counts);
    }

    /// Forgets the class of info operations that began first, if there are too many.
    pub(super) fn forget_old_classes(&mut self, classes_max: usize, frontier: &mut [Reached<W>]) {
        self.window.forget_old_classes(classes_max, frontier, &mut self.counts);
    }

    /// Forgets all other states. These get new numbers.
    pub(super) fn keep_only(&mut self, states: &mut dyn Iterator<Item = &mut StateId>) {
        self.object.keep_only(states);
        self.views.clear();
        self.steps.fill(Step { from: NONE, kind: 0, to: NONE });
    }

    /// Estimates the memory of the states, in bytes.
    pub(super) fn bytes_of_states(&self) -> u64 {
        self.object.bytes() + (self.views.len() * size_of::<View<W>>()) as u64
    }

    /// Estimates the memory of everything, in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes_of_states() + self.counts.bytes() + self.linearizations.bytes()
    }
}

/// Whether a free change would neither change the state nor free another one.
fn is_idle<const W: usize>(
    from: &Reached<W>,
    to: StateId,
    change: Slots<W>,
    group: &Group<W>,
) -> bool {
    let obliged = !from.at.used & !from.at.free;
    to == from.at.state && from.at.free.intersects(change) && !group.hides.intersects(obliged)
}

//! The operations that are open between two events.

use checker_base::history::NEVER;

use super::super::configuration::Reached;
use super::super::counts::Counts;
use super::super::slots::Slots;
use super::calls::{Call, Kind};
use super::object::Object;

/// The open operations.
#[derive(Clone)]
pub(super) struct Window<const W: usize> {
    /// The operation in each slot.
    slots: Vec<OpenCall>,
    pub(super) open: Slots<W>,
    observers: Slots<W>,
    pub(super) groups: Vec<Group<W>>,
    /// Info operations by kind. Configurations count them by the same index.
    pub(super) classes: Vec<Class>,
    /// The first event after which some class can be forgotten.
    first_until: u32,
}

/// An open operation that must take effect.
#[derive(Clone, Copy)]
pub(super) struct OpenCall {
    pub(super) call: u32,
    pub(super) kind: Kind,
    completed: u32,
    /// When the operation took its slot, on the clock of the search.
    pub(super) since: u32,
}

/// Open changes of one kind.
#[derive(Clone, Copy)]
pub(super) struct Group<const W: usize> {
    pub(super) kind: Kind,
    pub(super) members: Slots<W>,
    /// The open changes that one of them hides.
    pub(super) hides: Slots<W>,
}

/// Info operations of one kind.
#[derive(Clone, Copy)]
pub(super) struct Class {
    pub(super) kind: Kind,
    /// The last event whose operation could observe one of them.
    until: u32,
    /// The place of the first one in the list of all info operations by kind.
    pub(super) first: usize,
    /// The invocation of the latest one.
    latest: u32,
    /// How many have begun. Without any, the class is vacant.
    pub(super) begun: usize,
}

impl Class {
    /// Makes room for another class of this number.
    fn vacate<const W: usize>(
        &mut self,
        number: usize,
        frontier: &mut [Reached<W>],
        counts: &mut Counts,
    ) {
        self.begun = 0;
        for reached in frontier {
            reached.at.info_counts = counts.without(reached.at.info_counts, number);
        }
    }
}

impl<const W: usize> Window<W> {
    pub(super) fn new() -> Self {
        Self {
            slots: Vec::new(),
            open: Slots::EMPTY,
            observers: Slots::EMPTY,
            groups: Vec::new(),
            classes: Vec::new(),
            first_until: NEVER,
        }
    }

    /// Whether there are info operations.
    pub(super) fn has_info(&self) -> bool {
        self.classes.iter().any(|class| class.begun > 0)
    }

    pub(super) fn is_observer(&self, slot: Slots<W>) -> bool {
        self.observers.intersects(slot)
    }

    pub(super) fn changes(&self) -> Slots<W> {
        self.open & !self.observers
    }

    pub(super) fn slot(&self, slot: usize) -> &OpenCall {
        &self.slots[slot]
    }

    /// Returns the slot whose operation completes first.
    pub(super) fn first_due(&self, slots: Slots<W>) -> Option<usize> {
        slots.iter().min_by_key(|slot| self.slots[*slot].completed)
    }

    /// Opens an operation that must take effect. Returns its slot.
    pub(super) fn begin(
        &mut self,
        object: &dyn Object,
        place: u32,
        call: &Call,
        since: u32,
    ) -> usize {
        let slot = (!self.open).first();
        let Call { kind, completed, .. } = *call;
        let open = OpenCall { call: place, kind, completed, since };
        match self.slots.get_mut(slot) {
            Some(vacant) => *vacant = open,
            None => self.slots.push(open),
        }
        let bit = Slots::one(slot);
        self.open |= bit;
        if object.is_observer(kind) {
            self.observers |= bit
        } else {
            self.begin_change(object, kind, bit)
        }
        slot
    }

    fn begin_change(&mut self, object: &dyn Object, kind: Kind, bit: Slots<W>) {
        if let Some(place) = self.groups.iter().position(|group| group.kind == kind) {
            // The change joins its group, and whatever hides that group hides it too.
            let twins = self.groups[place].members;
            for group in self.groups.iter_mut().filter(|group| group.hides.intersects(twins)) {
                group.hides |= bit;
            }
            self.groups[place].members |= bit;
            return;
        }

        // For a new kind, ask the object what it hides and what hides it.
        self.groups.push(Group { kind, members: bit, hides: Slots::EMPTY });
        let hides = self.hidden_by(object, kind);
        for group in &mut self.groups {
            if group.kind == kind {
                group.hides = hides;
            } else if object.hides(group.kind, kind) {
                group.hides |= bit;
            }
        }
    }

    /// Returns the open changes that an operation of this kind hides.
    pub(super) fn hidden_by(&self, object: &dyn Object, later: Kind) -> Slots<W> {
        let hidden = self.groups.iter().filter(|group| object.hides(later, group.kind));
        hidden.fold(Slots::EMPTY, |hidden, group| hidden | group.members)
    }

    /// Closes an operation.
    pub(super) fn release(&mut self, slot: Slots<W>) {
        self.open &= !slot;
        self.observers &= !slot;
        for group in &mut self.groups {
            group.members &= !slot;
            group.hides &= !slot;
        }
        self.groups.retain(|group| !group.members.is_empty());
    }

    /// Opens an info operation. `first` is its place in the list of all info operations by kind.
    pub(super) fn begin_info(&mut self, object: &dyn Object, call: &Call, first: usize) {
        let kind = call.kind;
        let known = |class: &&mut Class| class.begun > 0 && class.kind == kind;
        if let Some(class) = self.classes.iter_mut().find(known) {
            class.begun += 1;
            class.latest = call.invoked;
            return;
        }
        let until = object.observable_until(kind);
        // An operation that begins after the last possible observer cannot matter.
        if until < call.invoked {
            return;
        }
        let class = Class { kind, until, first, latest: call.invoked, begun: 1 };
        match self.classes.iter_mut().find(|class| class.begun == 0) {
            Some(vacant) => *vacant = class,
            None => self.classes.push(class),
        }
        self.first_until = self.first_until.min(until);
    }

    /// Forgets the classes of info operations that no operation completing after this event can
    /// observe.
    pub(super) fn retire(&mut self, event: u32, frontier: &mut [Reached<W>], counts: &mut Counts) {
        if self.first_until > event {
            return;
        }
        self.first_until = NEVER;
        for (number, class) in self.classes.iter_mut().enumerate() {
            if class.begun > 0 && class.until > event {
                self.first_until = self.first_until.min(class.until);
            } else if class.begun > 0 {
                class.vacate(number, frontier, counts);
            }
        }
    }

    /// Forgets the class whose latest operation is the oldest, if there are too many.
    pub(super) fn forget_old_classes(
        &mut self,
        classes_max: usize,
        frontier: &mut [Reached<W>],
        counts: &mut Counts,
    ) {
        // A new class takes a vacant place, so there are too many only if none is left.
        if self.classes.len() > classes_max && self.classes.iter().all(|class| class.begun > 0) {
            let classes = self.classes.iter_mut().enumerate();
            if let Some((number, oldest)) = classes.min_by_key(|(_, class)| class.latest) {
                oldest.vacate(number, frontier, counts);
            }
        }
    }

    /// Lets all operations take their slots anew.
    pub(super) fn renew(&mut self, since: u32) {
        for slot in self.open.iter() {
            self.slots[slot].since = since;
        }
    }
}

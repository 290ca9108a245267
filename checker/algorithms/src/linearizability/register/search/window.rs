//! The open operations of a register, and the steps from one configuration to the next.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use super::super::super::configuration::{Configuration, Reached};
use super::super::super::counts::Counts;
use super::super::super::linearizations::Linearizations;
use super::super::super::slots::Slots;
use super::super::calls::{Call, Dense, Register, Step};

/// Info operations with the same effect.
#[derive(Clone, Debug)]
struct Class {
    step: Step,
    /// The indices of the operations, in order of invocation.
    members: Vec<u32>,
}

/// The open operations, indexed so that a step takes a few set operations.
#[derive(Clone, Debug)]
pub(super) struct Window<'a, const W: usize> {
    calls: &'a [Call],
    has_cas: bool,
    /// The operation in each slot, and its completion.
    slots: Vec<u32>,
    due: Vec<u32>,
    /// The slot of each operation.
    slot_of: Vec<u16>,
    pub(super) open: Slots<W>,
    pub(super) writes: Slots<W>,
    pub(super) observers: Slots<W>,
    /// The observers that saw a mismatch: failed cas.
    refuters: Slots<W>,
    /// For each value, the operations that observe it, observe a mismatch of it, write it, or
    /// expect it in a cas.
    readers: Table<W>,
    refutes: Table<W>,
    written: Table<W>,
    expects: Table<W>,
    /// The values of open writes, with the number of writes of each.
    write_values: Vec<(Dense, u32)>,
    classes: Vec<Class>,
    class_of: HashMap<Step, usize, FxBuildHasher>,
    /// The classes of info writes and of info cas.
    info_writes: Vec<usize>,
    info_swaps: Vec<usize>,
    /// The values that info cas expect.
    info_expects: Vec<Dense>,
    /// Whether info operations may take effect any number of times.
    pub(super) unlimited: bool,
}

/// Sets of operations by value. All unobserved values share the last set.
#[derive(Clone, Debug)]
struct Table<const W: usize>(Vec<Slots<W>>);

impl<const W: usize> Table<W> {
    fn new(values: usize) -> Self {
        Self(vec![Slots::EMPTY; values + 1])
    }

    #[inline]
    fn get(&self, value: Dense) -> Slots<W> {
        self.0[(value as usize).min(self.0.len() - 1)]
    }

    fn change(&mut self, value: Dense, change: impl FnOnce(&mut Slots<W>)) {
        let last = self.0.len() - 1;
        change(&mut self.0[(value as usize).min(last)]);
    }
}

impl<'a, const W: usize> Window<'a, W> {
    pub(super) fn new(register: &'a Register, unlimited: bool) -> Self {
        let calls = &register.calls;
        let table = || Table::new(register.values());
        Self {
            calls,
            has_cas: calls.iter().any(|call| matches!(call.step, Step::Cas(..))),
            slots: vec![0; 64 * W],
            due: vec![0; 64 * W],
            slot_of: vec![0; calls.len()],
            open: Slots::EMPTY,
            writes: Slots::EMPTY,
            observers: Slots::EMPTY,
            refuters: Slots::EMPTY,
            readers: table(),
            refutes: table(),
            written: table(),
            expects: table(),
            write_values: Vec::new(),
            classes: Vec::new(),
            class_of: HashMap::default(),
            info_writes: Vec::new(),
            info_swaps: Vec::new(),
            info_expects: Vec::new(),
            unlimited,
        }
    }

    /// Whether there are info operations.
    pub(super) fn has_info(&self) -> bool {
        !self.classes.is_empty()
    }

    /// Opens an operation. An observer is linearized at once in each configuration that satisfies
    /// it.
    pub(super) fn begin(
        &mut self,
        place: u32,
        frontier: &mut [Reached<W>],
        linearizations: &mut Linearizations,
    ) {
        let call = &self.calls[place as usize];
        if !call.is_certain() {
            self.begin_info(place, call.step);
            return;
        }
        let slot = (!self.open).first();
        let bit = Slots::one(slot);
        self.slots[slot] = place;
        self.due[slot] = call.completed;
        self.slot_of[place as usize] = slot as u16;
        self.open |= bit;
        self.update_sets(call.step, |set| *set |= bit);
        match call.step {
            Step::Write(value) => match self.write_values.iter_mut().find(|(v, _)| *v == value) {
                Some((_, count)) => *count += 1,
                None => self.write_values.push((value, 1)),
            },
            Step::Cas(..) => {}
            Step::Is(_) | Step::IsNot(_) => {
                for reached in frontier {
                    if accepts(call.step, reached.at.state) {
                        reached.at.used |= bit;
                        reached.linearization = linearizations.push(reached.linearization, place);
                    }
                }
            }
        }
    }

    /// Applies a change to each set that contains operations of this kind.
    fn update_sets(&mut self, step: Step, change: impl Fn(&mut Slots<W>)) {
        match step {
            Step::Write(value) => {
                change(&mut self.writes);
                self.written.change(value, change);
            }
            Step::Is(value) => {
                change(&mut self.observers);
                self.readers.change(value, change);
            }
            Step::IsNot(value) => {
                change(&mut self.observers);
                change(&mut self.refuters);
                self.refutes.change(value, change);
            }
            Step::Cas(old, _) => self.expects.change(old, change),
        }
    }

    fn begin_info(&mut self, place: u32, step: Step) {
        let class = *self.class_of.entry(step).or_insert(self.classes.len());
        if class == self.classes.len() {
            self.classes.push(Class { step, members: Vec::new() });
            match step {
                Step::Cas(old, _) => {
                    self.info_swaps.push(class);
                    if !self.info_expects.contains(&old) {
                        self.info_expects.push(old);
                    }
                }
                _ => self.info_writes.push(class),
            }
        }
        self.classes[class].members.push(place);
    }

    /// Returns the slot of an open operation, as a set.
    pub(super) fn slot(&self, place: u32) -> Slots<W> {
        Slots::one(self.slot_of[place as usize] as usize)
    }

    /// Closes an operation.
    pub(super) fn release(&mut self, place: u32) {
        let bit = self.slot(place);
        self.open &= !bit;
        let step = self.calls[place as usize].step;
        self.update_sets(step, |set| *set &= !bit);
        if let Step::Write(value) = step {
            let entry = self.write_values.iter().position(|(v, _)| *v == value);
            let entry = entry.expect("what is released was begun");
            self.write_values[entry].1 -= 1;
            if self.write_values[entry].1 == 0 {
                self.write_values.swap_remove(entry);
            }
        }
    }

    fn step(&self, slot: usize) -> Step {
        self.calls[self.slots[slot] as usize].step
    }

    /// Returns the slot whose operation completes first.
    fn first_due(&self, slots: Slots<W>) -> Option<usize> {
        slots.iter().min_by_key(|slot| self.due[*slot])
    }

    /// Finds all useful steps of open operations from a configuration in which `target` is not
    /// linearized.
    pub(super) fn open_steps(
        &self,
        from: &Reached<W>,
        target: u32,
        linearizations: &mut Linearizations,
        mut found: impl FnMut(Successor<W>),
    ) {
        let slot = self.slot_of[target as usize] as usize;
        let bit = Slots::one(slot);
        if let Step::Write(value) = self.calls[target as usize].step {
            found(Successor { to: self.write(from, value, slot, linearizations), is_goal: true });
        }
        let may_free = self.may_free(from);
        // Of several writes of one value, only the one that completes first is tried.
        for (value, _) in &self.write_values {
            if !self.is_useful(from, *value, may_free) {
                continue;
            }
            let unused = self.written.get(*value) & !from.at.used & !bit;
            if let Some(slot) = self.first_due(unused) {
                found(Successor {
                    to: self.write(from, *value, slot, linearizations),
                    is_goal: false,
                });
            }
        }

        // A cas must be tried whenever the register has the value that it expects.
        let mut left = self.expects.get(from.at.state) & !from.at.used;
        while !left.is_empty() {
            let step = self.step(left.first());
            let same = left.iter().filter(|slot| self.step(*slot) == step);
            let same = same.fold(Slots::EMPTY, |same, slot| same | Slots::one(slot));
            left &= !same;
            if let (Step::Cas(_, new), Some(next)) = (step, self.first_due(same)) {
                let to = self.take(from, new, next, linearizations);
                found(Successor { to, is_goal: next == slot });
            }
        }
    }

    /// Finds all useful steps of info operations from a configuration in which `target` is not
    /// linearized. An equal open operation goes first, because it must take effect.
    pub(super) fn info_steps(
        &self,
        from: &Reached<W>,
        target: u32,
        counts: &mut Counts,
        linearizations: &mut Linearizations,
        mut found: impl FnMut(Reached<W>),
    ) {
        let unused = !from.at.used & !self.slot(target);
        let may_free = self.may_free(from);
        for class in &self.info_writes {
            let Step::Write(value) = self.classes[*class].step else { continue };
            if self.is_useful(from, value, may_free)
                && !self.written.get(value).intersects(unused)
                && self.has_unused_info(from, *class, counts)
            {
                let mut to = self.take_info(from, value, *class, counts, linearizations);
                to.at.free = self.open & self.writes & !to.at.used;
                found(to);
            }
        }

        for class in &self.info_swaps {
            let step = self.classes[*class].step;
            let Step::Cas(old, new) = step else { continue };
            if old == from.at.state
                && self.is_wanted(from, new)
                && self.has_unused_info(from, *class, counts)
                && !(self.expects.get(old) & !from.at.used).iter().any(|s| self.step(s) == step)
            {
                found(self.take_info(from, new, *class, counts, linearizations));
            }
        }
    }

    /// Whether writing the current value again is useful. It frees other writes, which matters
    /// before a cas.
    fn may_free(&self, from: &Reached<W>) -> bool {
        self.has_cas && !(self.open & self.writes & !from.at.used & !from.at.free).is_empty()
    }

    fn is_useful(&self, from: &Reached<W>, value: Dense, may_free: bool) -> bool {
        if value == from.at.state { may_free } else { self.is_wanted(from, value) }
    }

    /// Whether a class has an info operation that is not linearized.
    fn has_unused_info(&self, from: &Reached<W>, class: usize, counts: &Counts) -> bool {
        let begun = self.classes[class].members.len();
        self.unlimited
            || usize::from(counts.get(from.at.info_counts, class)) < begun.min(u16::MAX.into())
    }

    /// Whether any open operation that is not linearized could be at this value. Info cas always
    /// count, because an exact test costs more than the step.
    fn is_wanted(&self, from: &Reached<W>, value: Dense) -> bool {
        let asked = self.readers.get(value) | self.expects.get(value);
        let satisfied = asked | (self.refuters & !self.refutes.get(value));
        satisfied.intersects(!from.at.used & self.open) || self.info_expects.contains(&value)
    }

    /// Linearizes an open write. Every other open write may have been overwritten by it.
    fn write(
        &self,
        from: &Reached<W>,
        value: Dense,
        slot: usize,
        linearizations: &mut Linearizations,
    ) -> Reached<W> {
        let mut to = self.take(from, value, slot, linearizations);
        to.at.free = self.open & self.writes & !to.at.used;
        to
    }

    /// Linearizes an open operation.
    fn take(
        &self,
        from: &Reached<W>,
        value: Dense,
        slot: usize,
        linearizations: &mut Linearizations,
    ) -> Reached<W> {
        let mut to = *from;
        to.at.used |= Slots::one(slot);
        to.linearization = linearizations.push(to.linearization, self.slots[slot]);
        self.set_value(to, value, linearizations)
    }

    /// Linearizes an info operation.
    fn take_info(
        &self,
        from: &Reached<W>,
        value: Dense,
        class: usize,
        counts: &mut Counts,
        linearizations: &mut Linearizations,
    ) -> Reached<W> {
        let mut to = *from;
        if linearizations.is_kept() {
            let taken = usize::from(counts.get(to.at.info_counts, class));
            let members = &self.classes[class].members;
            to.linearization =
                linearizations.push(to.linearization, members[taken.min(members.len() - 1)]);
        }
        if !self.unlimited {
            to.at.info_counts = counts.plus(to.at.info_counts, class);
        }
        self.set_value(to, value, linearizations)
    }

    /// Sets the value and linearizes all observers that it satisfies.
    fn set_value(
        &self,
        mut to: Reached<W>,
        value: Dense,
        linearizations: &mut Linearizations,
    ) -> Reached<W> {
        to.at.state = value;
        to.at.free &= !to.at.used;
        let sees = self.readers.get(value) | (self.refuters & !self.refutes.get(value));
        let satisfied = sees & !to.at.used;
        if linearizations.is_kept() {
            for slot in satisfied.iter() {
                to.linearization = linearizations.push(to.linearization, self.slots[slot]);
            }
        }
        to.at.used |= satisfied;
        to
    }

    /// Whether `a` can do everything that `b` can. Both must be in the same group.
    pub(super) fn dominates(
        &self,
        a: &Configuration<W>,
        b: &Configuration<W>,
        counts: &Counts,
    ) -> bool {
        // `a` must have satisfied every observer that `b` has, still have every write that `b` has,
        // and be obliged to no write that `b` is not.
        let obliged = |c: &Configuration<W>| self.writes & !c.used & !c.free;
        let satisfied = (b.used & self.observers).is_subset(a.used);
        let available = (a.used & self.writes).is_subset(b.used);
        satisfied
            && available
            && obliged(a).is_subset(obliged(b))
            && counts.at_most(a.info_counts, b.info_counts)
    }

    /// Returns what two configurations must have in common for one to dominate the other.
    pub(super) fn group(&self, c: &Configuration<W>) -> (Dense, Slots<W>) {
        (c.state, c.used & !self.writes & !self.observers)
    }
}

/// A configuration that is one step from another.
pub(super) struct Successor<const W: usize> {
    pub(super) to: Reached<W>,
    /// Whether the step linearizes the target.
    pub(super) is_goal: bool,
}

/// Whether an observer is satisfied by a value.
fn accepts(step: Step, value: Dense) -> bool {
    match step {
        Step::Is(wanted) => wanted == value,
        Step::IsNot(refuted) => refuted != value,
        Step::Write(_) | Step::Cas(..) => false,
    }
}

//! What later operations demand of each write. The search looks ahead with it: a wrong order would
//! otherwise show only at a read, after many more writes.

use checker_base::history::NEVER;

use super::accesses::{Access, INITIAL, Kind};

/// No operation.
pub(super) const NONE: u32 = u32::MAX;

/// What the observers of a value that complete before some event demand.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Demand {
    /// [`Access::invoked`] and [`Access::earliest`] of the last read.
    pub(super) invoked: u32,
    pub(super) earliest: u32,
    /// How many cas replace the value.
    pub(super) replacements: u32,
}

/// The facts about a write.
#[derive(Clone, Copy, Debug)]
pub(super) struct Write {
    /// The event by which it has taken effect, or [`NEVER`] if it need not.
    pub(super) due: u32,
    /// The next write of the same value.
    pub(super) next: u32,
    /// The demand on its value by the observers that completed before this write was invoked. Other
    /// writes of the value must meet it.
    pub(super) demand_before: Demand,
}

/// The facts about a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Value {
    /// The index of its first write, or [`NONE`]. [`Write::next`] links the others.
    pub(super) first_write: u32,
    /// The index of its first read, or [`NONE`].
    pub(super) first_read: u32,
    /// What all its observers demand.
    pub(super) demand: Demand,
    pub(super) is_observed: bool,
}

/// The facts about all accesses, by index, and about all values, by number.
pub(super) struct Outlook {
    /// One entry for each access. For a read, `next` is the next read of its value.
    pub(super) writes: Vec<Write>,
    pub(super) values: Vec<Value>,
    /// The reads and mismatches, in order of completion.
    pub(super) reads: Vec<u32>,
    /// The writes that must take effect, in the order in which they are due.
    pub(super) required: Vec<u32>,
}

impl Outlook {
    pub(super) fn of(accesses: &[Access]) -> Self {
        let mut outlook = Self::linked(accesses);
        let access = |at: &u32| &accesses[*at as usize];
        let all = 0..accesses.len() as u32;

        // An observer may make the write of its value due earlier.
        let mut observers: Vec<_> = all.clone().filter(|at| is_observer(access(at))).collect();
        observers.sort_by_key(|at| access(at).completed);
        observers.iter().for_each(|at| outlook.tighten_due(accesses, access(at)));
        observers.retain(|at| access(at).kind.written().is_none());

        let due = |at: &u32| outlook.writes[*at as usize].due;
        let mut required: Vec<_> = all.filter(|at| due(at) != NEVER).collect();
        required.sort_by_key(due);
        outlook.reads = observers;
        outlook.required = required;
        outlook.add_demands(accesses);
        outlook
    }

    /// Whether a value has several writes, so that it is open which one a read returned.
    pub(super) fn is_repeated(&self, value: u32) -> bool {
        let Value { first_write, is_observed, .. } = self.values[value as usize];
        if !is_observed || first_write == NONE {
            return false;
        }
        // The initial value counts as written once already.
        value == INITIAL || self.writes[first_write as usize].next != NONE
    }

    /// Links the writes of each value, and its reads.
    fn linked(accesses: &[Access]) -> Self {
        let numbers = accesses.iter().map(|it| it.kind.written().max(it.kind.observed()));
        let count = numbers.flatten().max().unwrap_or(INITIAL) as usize + 1;
        let demand = Demand::default();
        let value = Value { first_write: NONE, first_read: NONE, demand, is_observed: false };
        let write = Write { due: NEVER, next: NONE, demand_before: demand };
        let mut values = vec![value; count];
        let mut writes = vec![write; accesses.len()];

        // Going backwards, each access is put at the head of its list.
        for (at, (access, write)) in accesses.iter().zip(&mut writes).enumerate().rev() {
            if let Some(value) = access.kind.observed() {
                values[value as usize].is_observed = true;
            }
            let first = match access.kind {
                Kind::Mismatch(_) => continue,
                Kind::Read(value) => &mut values[value as usize].first_read,
                Kind::Write(value) | Kind::Cas(_, value) => {
                    write.due = access.completed;
                    &mut values[value as usize].first_write
                }
            };
            write.next = std::mem::replace(first, at as u32);
        }
        Self { writes, values, reads: Vec::new(), required: Vec::new() }
    }

    /// If only one write can have written what an operation observed, it is due with that
    /// operation. If it is a cas, so is the write before it.
    fn tighten_due(&mut self, accesses: &[Access], observer: &Access) {
        let is_invoked = |at: u32| at != NONE && accesses[at as usize].invoked < observer.completed;
        let mut observed = observer.kind.observed().filter(|value| observer.kind.accepts(*value));
        while let Some(value) = observed.filter(|value| *value != INITIAL) {
            let first = self.values[value as usize].first_write;
            let Some(write) = self.writes.get_mut(first as usize) else { return };
            if !is_invoked(first) || is_invoked(write.next) || write.due <= observer.completed {
                return;
            }
            write.due = observer.completed;
            observed = accesses[first as usize].kind.expected();
        }
    }

    /// Computes the demands in one sweep. Before each write, it adds the reads and the cas that
    /// have ended by then, and stores the demand on the written value so far.
    fn add_demands(&mut self, accesses: &[Access]) {
        let mut reads = self.reads.iter().peekable();
        let mut required = self.required.iter().peekable();
        let writes = accesses.iter().enumerate().filter(|(_, it)| it.kind.written().is_some());
        // The final `None` adds the observers that end after the last write began.
        for write in writes.map(Some).chain([None]) {
            let now = write.map_or(NEVER, |(_, write)| write.invoked);
            while let Some(at) = reads.next_if(|at| accesses[**at as usize].completed < now) {
                let Access { kind, invoked, earliest, .. } = accesses[*at as usize];
                let Kind::Read(value) = kind else { continue };
                let demand = &mut self.values[value as usize].demand;
                demand.invoked = invoked.max(demand.invoked);
                demand.earliest = earliest.max(demand.earliest);
            }
            while let Some(at) = required.next_if(|at| self.writes[**at as usize].due < now) {
                let Some(old) = accesses[*at as usize].kind.expected() else { continue };
                self.values[old as usize].demand.replacements += 1;
            }
            if let Some((at, value)) = write.and_then(|(at, it)| Some((at, it.kind.written()?))) {
                self.writes[at].demand_before = self.values[value as usize].demand;
            }
        }
    }
}

fn is_observer(access: &Access) -> bool {
    access.completed != NEVER && access.kind.observed().is_some()
}

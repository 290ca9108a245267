//! Peels a stack: removes one value after another that can lie at the bottom of the rest.
//!
//! Coverage changes only where a critical interval begins or ends. These points cut time into
//! *stretches*, and the algorithm visits each stretch once, the least covered first. If no value
//! covers a stretch, every operation that contains it can take effect there. If one value covers
//! it, only the operations of that value can, and the others follow when the value has been
//! removed. A value is removed when all its operations have been placed.

use super::coverage::{Coverage, Coverers};
use super::unplaced::Unplaced;
use crate::linearizability::collections::elements::{Collection, Element, NONE};

/// An operation of a peeled value, with the gap in which it takes effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct Placed {
    /// The place of the operation; [`NONE`] for the missing remove of a value that stayed.
    pub(super) place: u32,
    pub(super) gap: u32,
}

/// The peeled values in order.
#[derive(Debug, Default)]
pub(super) struct Peeled {
    /// Each element with the index of its first operation in `operations`.
    pub(super) sequence: Vec<(u32, u32)>,
    /// The operations of each element: add, peeks, remove.
    pub(super) operations: Vec<Placed>,
}

/// Peels these values. Fails with the values that remain. The result is empty if no order is asked
/// for.
pub(super) fn peel(
    collection: &Collection<'_>,
    values: &[u32],
    with_order: bool,
) -> Result<Peeled, Vec<u32>> {
    let end = collection.events() as u32;
    let is_critical = |number: &u32| {
        let element = &collection.elements[*number as usize];
        element.added_by < element.last_begin()
    };
    let members: Vec<u32> = values.iter().copied().filter(is_critical).collect();
    if members.is_empty() {
        return Ok(Peeled::default());
    }
    let intervals = Intervals::of(collection, &members, end);
    let mut peeling = Peeling::new(collection, &members, &intervals, end);
    while peeling.peeled.len() < members.len() {
        if !peeling.step() {
            let left = members.iter().zip(&peeling.unplaced).filter(|(_, left)| **left > 0);
            return Err(left.map(|(member, _)| *member).collect());
        }
    }
    Ok(if with_order { peeling.to_peeled(&members) } else { Peeled::default() })
}

/// Returns the end of a value's critical interval, which is the end of the history if no operation
/// removed it.
fn critical_end(element: &Element, end: u32) -> u32 {
    element.last_begin().min(end)
}

/// The intervals of all operations, grouped by member. A *member* is a value that has a critical
/// interval, and so takes part in the peeling.
struct Intervals {
    /// The first gap, the gap after the last, and the place of each operation.
    all: Vec<(u32, u32, u32)>,
    /// The index of each member's first operation.
    starts: Vec<u32>,
}

impl Intervals {
    fn of(collection: &Collection<'_>, members: &[u32], end: u32) -> Self {
        let mut intervals = Self {
            all: Vec::with_capacity(2 * members.len()),
            starts: Vec::with_capacity(members.len() + 1),
        };
        for number in members {
            let element = &collection.elements[*number as usize];
            let all = &mut intervals.all;
            intervals.starts.push(all.len() as u32);
            all.push((element.added_from, element.added_by, element.add));
            if !collection.peeks.is_empty() {
                let peeks = collection.peeks_of(*number).iter();
                all.extend(peeks.map(|peek| {
                    let from = peek.from.max(element.added_from);
                    (from, peek.by.min(element.removed_by), peek.place)
                }));
            }
            all.push((critical_end(element, end), element.removed_by.min(end + 1), element.remove));
        }
        intervals.starts.push(intervals.all.len() as u32);
        intervals
    }
}

/// The points that divide time into stretches.
struct Cuts {
    /// A bit for each event, set where a cut is.
    words: Vec<u64>,
    /// The number of cuts before each word.
    before: Vec<u32>,
}

impl Cuts {
    fn at(events: impl Iterator<Item = u32>, end: u32) -> Self {
        let mut words = vec![0_u64; end as usize / 64 + 1];
        events.for_each(|event| words[event as usize / 64] |= 1 << (event % 64));
        let mut before = Vec::with_capacity(words.len());
        let mut cuts = 0;
        for word in &words {
            before.push(cuts);
            cuts += word.count_ones();
        }
        Self { words, before }
    }

    /// Returns the stretch that contains a gap.
    fn stretch(&self, gap: u32) -> usize {
        let word = gap as usize / 64;
        // The shift drops the cuts after the gap. The number of the others is that of the stretch.
        let upto = self.words[word] << (63 - gap % 64);
        (self.before[word] + upto.count_ones()) as usize
    }

    /// Returns the number of stretches.
    fn stretches(&self, end: u32) -> usize {
        self.stretch(end) + 1
    }

    /// Returns the first gap of each stretch.
    fn first_gaps(&self) -> Vec<u32> {
        let mut gaps = vec![0];
        for (number, word) in self.words.iter().enumerate() {
            let mut bits = *word;
            while bits != 0 {
                gaps.push(number as u32 * 64 + bits.trailing_zeros());
                bits &= bits - 1; // Clears the lowest set bit.
            }
        }
        gaps
    }
}

struct Peeling<'a> {
    intervals: &'a Intervals,
    cuts: Cuts,
    /// The critical interval of each member, in stretches.
    critical: Vec<(u32, u32)>,
    coverage: Coverage,
    /// Covering members by name, which is their index plus one.
    names: Coverers,
    open: Unplaced,
    /// The indices of the intervals, sorted by invocation.
    sorted: Vec<u32>,
    /// The position of each interval in `sorted`.
    slot: Vec<u32>,
    /// The member to which each interval belongs.
    owner: Vec<u32>,
    /// The stretch in which each operation takes effect.
    stretch_of: Vec<u32>,
    /// The number of operations of each member that have not been placed.
    unplaced: Vec<u32>,
    /// The stretches that wait for the removal of each member, as linked lists.
    waiting: Vec<u32>,
    /// For each stretch, the next one in its list, or [`NONE`]. `waiting` has the heads.
    waiting_before: Vec<u32>,
    /// Members whose operations have all been placed.
    free: Vec<u32>,
    peeled: Vec<u32>,
}

impl<'a> Peeling<'a> {
    fn new(
        collection: &Collection<'_>,
        members: &[u32],
        intervals: &'a Intervals,
        end: u32,
    ) -> Self {
        let elements = members.iter().map(|number| &collection.elements[*number as usize]);
        let ends =
            elements.clone().flat_map(|element| [element.added_by, critical_end(element, end)]);
        let cuts = Cuts::at(ends, end);
        let stretches = cuts.stretches(end);
        let critical = |element: &Element| {
            (cuts.stretch(element.added_by) as u32, cuts.stretch(critical_end(element, end)) as u32)
        };
        let critical: Vec<_> = elements.map(critical).collect();

        let (sorted, begun) = by_beginning(intervals, &cuts, stretches);
        let end_of = |number: &u32| cuts.stretch(intervals.all[*number as usize].1 - 1) as u32 + 1;
        let open = Unplaced::new(sorted.iter().map(end_of).collect(), begun);

        let mut slot = vec![0; sorted.len()];
        let mut owner = Vec::with_capacity(sorted.len());
        sorted.iter().zip(0..).for_each(|(number, place)| slot[*number as usize] = place);
        for (member, bounds) in intervals.starts.windows(2).enumerate() {
            owner.extend((bounds[0]..bounds[1]).map(|_| member as u32));
        }
        let unplaced = intervals.starts.windows(2).map(|bounds| bounds[1] - bounds[0]).collect();
        Self {
            intervals,
            coverage: Coverage::new(initial_coverage(&critical, stretches)),
            names: initial_coverers(&critical, stretches),
            cuts,
            critical,
            open,
            stretch_of: vec![0; sorted.len()],
            sorted,
            slot,
            owner,
            unplaced,
            waiting: vec![NONE; members.len()],
            waiting_before: vec![NONE; stretches],
            free: Vec::new(),
            peeled: Vec::with_capacity(members.len()),
        }
    }

    /// Visits one stretch. Returns false if all remaining ones are covered more than once.
    fn step(&mut self) -> bool {
        let (covered, stretch) = self.coverage.least();
        match covered {
            0 => self.place_all(stretch),
            1 => {
                // Only the covering member can use the stretch now. The others wait for its
                // removal.
                let member = self.names.at(stretch) as usize - 1;
                self.place_own(member, stretch);
                self.waiting_before[stretch] = self.waiting[member];
                self.waiting[member] = stretch as u32;
            }
            _ => return false,
        }
        self.coverage.retire(stretch);
        while let Some(member) = self.free.pop() {
            self.remove_member(member as usize);
        }
        true
    }

    /// Places every operation that contains a stretch.
    fn place_all(&mut self, stretch: usize) {
        while let Some(place) = self.open.at(stretch) {
            self.place(place, stretch);
        }
    }

    /// Places the operations of one member that contain a stretch.
    fn place_own(&mut self, member: usize, stretch: usize) {
        for number in self.intervals.starts[member]..self.intervals.starts[member + 1] {
            let place = self.slot[number as usize] as usize;
            let contains =
                self.open.end(place) > stretch as u32 && self.open.has_begun(place, stretch);
            if contains {
                self.place(place, stretch);
            }
        }
    }

    fn place(&mut self, place: usize, stretch: usize) {
        self.open.take(place);
        let number = self.sorted[place] as usize;
        self.stretch_of[number] = stretch as u32;
        let member = self.owner[number];
        let unplaced = &mut self.unplaced[member as usize];
        *unplaced -= 1;
        if *unplaced == 0 {
            self.free.push(member);
        }
    }

    fn remove_member(&mut self, member: usize) {
        self.peeled.push(member as u32);
        let (from, to) = self.critical[member];
        self.coverage.add(from as usize, to as usize, -1);
        self.names.toggle(from as usize, to as usize, member as u32 + 1);
        let mut waiting = self.waiting[member];
        while waiting != NONE {
            self.place_all(waiting as usize);
            waiting = self.waiting_before[waiting as usize];
        }
    }

    fn to_peeled(&self, members: &[u32]) -> Peeled {
        let first_gaps = self.cuts.first_gaps();
        let placed = |(number, stretch): (usize, &u32)| {
            let (from, _, place) = self.intervals.all[number];
            Placed { place, gap: from.max(first_gaps[*stretch as usize]) }
        };
        let sequence = self
            .peeled
            .iter()
            .map(|member| (members[*member as usize], self.intervals.starts[*member as usize]));
        Peeled {
            sequence: sequence.collect(),
            operations: self.stretch_of.iter().enumerate().map(placed).collect(),
        }
    }
}

/// Sorts the intervals by invocation, and counts those that begin before each stretch.
fn by_beginning(intervals: &Intervals, cuts: &Cuts, stretches: usize) -> (Vec<u32>, Vec<u32>) {
    // A counting sort: the prefix sums say where the intervals of each stretch start.
    let begins: Vec<u32> =
        intervals.all.iter().map(|(from, ..)| cuts.stretch(*from) as u32).collect();
    let mut begun = vec![0; stretches + 1];
    begins.iter().for_each(|begin| begun[*begin as usize + 1] += 1);
    for stretch in 0..stretches {
        begun[stretch + 1] += begun[stretch];
    }
    let mut next = begun.clone();
    let mut sorted = vec![0; begins.len()];
    for (number, begin) in begins.iter().enumerate() {
        let slot = &mut next[*begin as usize];
        sorted[*slot as usize] = number as u32;
        *slot += 1;
    }
    (sorted, begun)
}

fn initial_coverage(critical: &[(u32, u32)], stretches: usize) -> Vec<i32> {
    let mut covered = vec![0; stretches];
    for (from, to) in critical {
        covered[*from as usize] += 1;
        covered[*to as usize] -= 1;
    }
    let mut sum = 0;
    for change in &mut covered {
        sum += *change;
        *change = sum;
    }
    covered
}

fn initial_coverers(critical: &[(u32, u32)], stretches: usize) -> Coverers {
    let mut names = Coverers::new(stretches);
    for ((from, to), name) in critical.iter().zip(1..) {
        names.toggle(*from as usize, *to as usize, name);
    }
    names
}

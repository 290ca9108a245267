//! Places failed cas that observed a mismatch into an order of all other operations.

use checker_base::history::NEVER;

use super::super::calls::{Dense, INITIAL, Register, Step};
use super::blocks;

/// The most writes that are tried as the source of one mismatch.
const WRITERS_MAX: usize = 64;
/// How many operations are put in order again, all attempts together.
const REORDERED_MAX: usize = 20_000_000;

/// Places every mismatch. Returns nothing if it found no way, which proves nothing.
///
/// A mismatch that fits nowhere in this order may fit in another. It did read *some* value, so
/// assume that it read that of a nearby write. That makes it an ordinary read, and the operations
/// are ordered again.
pub(super) fn place(register: &Register, mut order: Vec<u32>) -> Option<Vec<u32>> {
    let mut supposed: Option<Register> = None;
    let mut attempts_left = REORDERED_MAX / register.calls.len().max(1);
    loop {
        let current = supposed.as_ref().unwrap_or(register);
        let unplaced = match insert_mismatches(current, &order) {
            Ok(order) => return Some(order),
            Err(unplaced) => unplaced,
        };
        let writers = writers_nearby(current, &order, unplaced);
        // Each writer that is tried uses up one attempt.
        let mut attempted = writers.into_iter().take(attempts_left).inspect(|_| attempts_left -= 1);
        let found = attempted.find_map(|writer| {
            let supposed = current.supposing(unplaced, writer);
            let order = blocks::order(&supposed).ok()?;
            Some((supposed, order))
        });
        let (register, reordered) = found?;
        supposed = Some(register);
        order = reordered;
    }
}

/// Returns the writes whose value a mismatch may have read, the nearest first.
fn writers_nearby(register: &Register, order: &[u32], mismatch: u32) -> Vec<u32> {
    let calls = &register.calls;
    let call = calls[mismatch as usize];
    let Step::IsNot(expected) = call.step else { return Vec::new() };
    let mut places = vec![None; calls.len()];
    order.iter().enumerate().for_each(|(place, of)| places[*of as usize] = Some(place));
    let written = |of: usize| match calls[of].step {
        Step::Write(value) | Step::Cas(_, value) => Some(value),
        Step::Is(_) | Step::IsNot(_) => None,
    };
    let writes = |of: &usize| written(*of).is_some_and(|value| value != expected);
    // Distance is measured in the order, from the write of the expected value.
    let here = (0..calls.len()).find(|of| written(*of) == Some(expected));
    let here = here.and_then(|of| places[of]).unwrap_or(0);
    let began = |of: &usize| calls[*of].invoked < call.completed;
    let mut nearby: Vec<_> = (0..calls.len()).filter(|of| began(of) && writes(of)).collect();
    nearby.sort_by_key(|of| places[*of].map_or(usize::MAX, |place| place.abs_diff(here)));
    nearby.into_iter().take(WRITERS_MAX).map(|of| of as u32).collect()
}

/// Inserts each mismatch into the first gap of an order in which it is right. For this order that
/// is optimal. Otherwise returns the first one without a place.
fn insert_mismatches(register: &Register, order: &[u32]) -> Result<Vec<u32>, u32> {
    let calls = &register.calls;
    let gaps = Gaps::of(register, order);
    let refuted = |place: &u32| matches!(calls[*place as usize].step, Step::IsNot(_));
    let all: Vec<u32> = (0..calls.len() as u32).filter(refuted).collect();
    let mut by_completion = all.clone();
    by_completion.sort_unstable_by_key(|place| calls[*place as usize].completed);
    let mut ended = by_completion.into_iter().peekable();
    let mut gap_of = vec![0; calls.len()];
    let mut placed: Vec<(usize, u32)> = Vec::with_capacity(all.len());
    // Mismatches that completed before this one began cannot come after it.
    let mut floor = 0;
    for place in all {
        let call = &calls[place as usize];
        while let Some(other) =
            ended.next_if(|other| calls[*other as usize].completed < call.invoked)
        {
            floor = floor.max(gap_of[other as usize]);
        }
        let Step::IsNot(value) = call.step else { continue };
        let gap = gaps.first_without(value, floor, call.invoked, call.completed).ok_or(place)?;
        gap_of[place as usize] = gap;
        placed.push((gap, place));
    }

    // Within a gap, mismatches are in order of invocation.
    placed.sort_unstable();
    let mut merged = Vec::with_capacity(order.len() + placed.len());
    let mut placed = placed.into_iter().peekable();
    for gap in 0..=order.len() {
        while let Some((_, place)) = placed.next_if(|(at, _)| *at == gap) {
            merged.push(place);
        }
        merged.extend(order.get(gap));
    }
    Ok(merged)
}

/// The gaps of an order. Gap `g` is before operation `g`.
struct Gaps {
    /// The register's value in each gap.
    values: Vec<Dense>,
    /// The first later gap with another value.
    next_change: Vec<usize>,
    /// The last invocation before each gap, plus one.
    begun_before: Vec<u32>,
    /// The first completion after each gap.
    ends_after: Vec<u32>,
}

impl Gaps {
    fn of(register: &Register, order: &[u32]) -> Self {
        let call = |place: &u32| &register.calls[*place as usize];
        let count = order.len();
        let mut values = vec![INITIAL; count + 1];
        let mut begun_before = vec![0; count + 1];
        let mut ends_after = vec![NEVER; count + 1];
        for (gap, call) in order.iter().map(call).enumerate() {
            values[gap + 1] = match call.step {
                Step::Write(value) | Step::Cas(_, value) => value,
                Step::Is(_) | Step::IsNot(_) => values[gap],
            };
            begun_before[gap + 1] = begun_before[gap].max(call.invoked + 1);
        }
        for (gap, call) in order.iter().map(call).enumerate().rev() {
            ends_after[gap] = ends_after[gap + 1].min(call.completed);
        }
        let mut next_change = vec![count + 1; count + 1];
        for gap in (0..count).rev() {
            next_change[gap] =
                if values[gap + 1] == values[gap] { next_change[gap + 1] } else { gap + 1 };
        }
        Self { values, next_change, begun_before, ends_after }
    }

    /// Returns the first gap from `floor` on that lies within an interval and has another value.
    fn first_without(
        &self,
        value: Dense,
        floor: usize,
        invoked: u32,
        completed: u32,
    ) -> Option<usize> {
        let lowest = self.ends_after.partition_point(|end| *end < invoked).max(floor);
        let highest = self.begun_before.partition_point(|begun| *begun <= completed) - 1;
        let gap =
            if self.values.get(lowest)? == &value { self.next_change[lowest] } else { lowest };
        if gap <= highest { Some(gap) } else { None }
    }
}

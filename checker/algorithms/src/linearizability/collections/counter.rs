//! Checks counters that only grow in equal steps.
//!
//! The algorithm keeps the lowest possible count. The count grows when an add completes that was
//! not counted yet, and when a read completes that returned more. Each time it counts the open add
//! that completes first, and those with unknown outcome last. A read is right if the count passes
//! its result while the read is open. The count is never higher than necessary, so a read that
//! finds it too high is impossible.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use checker_base::history::Object;
use checker_base::history::{History, NEVER, Operation, Outcome, ValueId};
use checker_base::text::counted;
use rustc_hash::FxBuildHasher;

use super::explain::{Argument, Contradiction, Decided, describe_at, view};
use crate::linearizability::explain_counter::SumBounds;

/// Checks a counter. Returns nothing if its steps differ.
pub(in crate::linearizability) fn counter(
    history: &History,
    object: &Object<'_>,
    with_order: bool,
) -> Option<Decided> {
    let (steps, zero_adds) = steps(history, object)?;
    Some(match Count::run(&steps) {
        Ok(order) => {
            // An add of zero can take effect anywhere within its interval.
            let mut order: Vec<_> = order.into_iter().chain(zero_adds).collect();
            order.sort_by_key(|(gap, _)| *gap);
            let order = order.into_iter().map(|(_, place)| place).collect();
            Ok(with_order.then_some(order))
        }
        Err(conflict) => Err(contradiction(history, object, &steps, &conflict)),
    })
}

/// An add of one step, or a read.
#[derive(Clone, Copy, Debug)]
struct Step {
    place: u32,
    /// The event of the invocation.
    from: u32,
    /// The event of the completion.
    by: u32,
    /// The result of a read in steps. [`NEVER_READ`] stands for results between two steps.
    read: Option<i64>,
}

/// Lower than any count.
const NEVER_READ: i64 = -1;

/// The gap in which an operation takes effect, and the place of the operation.
type Placement = (u32, u32);

/// Returns all adds and reads in order of invocation, and the adds of zero.
fn steps(history: &History, object: &Object<'_>) -> Option<(Vec<Step>, Vec<Placement>)> {
    let add = history.function("add");
    let read = history.function("read");
    let mut unit = None;
    let mut steps = Vec::with_capacity(object.len());
    let mut zero_adds = Vec::new();
    for (place, operation) in object.iter() {
        let Operation { invoked, completed, outcome, value, .. } = *operation;
        let is_read = Some(operation.function) == read;
        if !is_read && Some(operation.function) != add {
            return None;
        }
        let is_read_without_result = is_read && outcome != Outcome::Ok;
        if outcome == Outcome::Fail || is_read_without_result {
            continue;
        }
        let number = if is_read && value == ValueId::NIL {
            0
        } else {
            history.values().as_integer(value)?
        };
        if !is_read && number == 0 {
            if completed != NEVER {
                zero_adds.push((invoked, place));
            }
            continue;
        }
        if !is_read {
            let first_amount = *unit.get_or_insert(number);
            if number < 0 || number != first_amount {
                return None;
            }
        }
        steps.push(Step { place, from: invoked, by: completed, read: is_read.then_some(number) });
    }

    // Measure reads in steps: with adds of 5, a read of 15 becomes 3, and one of 7 is impossible.
    let unit = unit.unwrap_or(1);
    for step in &mut steps {
        step.read = step.read.map(|read| if read % unit == 0 { read / unit } else { NEVER_READ });
    }
    Some((steps, zero_adds))
}

/// A read that no order explains.
struct Conflict {
    /// The index of the read.
    at: usize,
    /// Whether the count was already higher. Otherwise it cannot have become so high.
    is_passed: bool,
    /// The indices of the reads that raised the count before, in order of completion.
    forced_by: Vec<usize>,
}

/// The state of the sweep over the events.
#[derive(Default)]
struct Count {
    /// How many adds have taken effect.
    count: i64,
    /// Whether each step has been linearized.
    done: Vec<bool>,
    /// The open adds that are not counted yet, as completion and index, earliest first.
    open: BinaryHeap<Reverse<(u32, u32)>>,
    /// Open reads by their result.
    waiting: HashMap<i64, Vec<u32>, FxBuildHasher>,
    forced_by: Vec<usize>,
    order: Vec<Placement>,
}

impl Count {
    /// Returns the operations in an order that explains them.
    fn run(steps: &[Step]) -> Result<Vec<Placement>, Conflict> {
        let begins = steps.iter().enumerate().map(|(number, step)| (step.from, number));
        let ends = steps.iter().enumerate().map(|(number, step)| (step.by, number));
        let mut events: Vec<_> = begins.chain(ends.filter(|(by, _)| *by != NEVER)).collect();
        events.sort_unstable();
        let mut count = Self { done: vec![false; steps.len()], ..Self::default() };
        for (event, number) in events {
            if event == steps[number].from {
                count.begin(steps, number);
            } else if !count.done[number] {
                count.finish(steps, number)?;
            }
        }
        Ok(count.order)
    }

    fn begin(&mut self, steps: &[Step], number: usize) {
        let step = &steps[number];
        match step.read {
            None => self.open.push(Reverse((step.by, number as u32))),
            Some(read) if read == self.count => self.place(steps, number, step.from),
            Some(read) => self.waiting.entry(read).or_default().push(number as u32),
        }
    }

    /// Linearizes a step just before it completes. A read counts as many open adds as it needs.
    fn finish(&mut self, steps: &[Step], number: usize) -> Result<(), Conflict> {
        let gap = steps[number].by - 1;
        let Some(read) = steps[number].read else {
            self.count_next_add(steps, gap); // It is itself the open add that completes first.
            return Ok(());
        };
        let is_passed = read < self.count;
        let before = self.count;
        while self.count < read && self.count_next_add(steps, gap) {}
        if self.done[number] {
            if self.count > before {
                self.forced_by.push(number);
            }
            return Ok(());
        }
        Err(Conflict { at: number, is_passed, forced_by: std::mem::take(&mut self.forced_by) })
    }

    /// Counts one more add. Returns false if there is none.
    fn count_next_add(&mut self, steps: &[Step], gap: u32) -> bool {
        let Some(Reverse((_, add))) = self.open.pop() else {
            return false;
        };
        self.count += 1;
        self.place(steps, add as usize, gap);
        for read in self.waiting.remove(&self.count).unwrap_or_default() {
            if !self.done[read as usize] {
                self.place(steps, read as usize, gap);
            }
        }
        true
    }

    fn place(&mut self, steps: &[Step], number: usize, gap: u32) {
        self.done[number] = true;
        self.order.push((gap, steps[number].place));
    }
}

/// Explains a conflict and finds a core that proves it whatever the other adds did.
fn contradiction(
    history: &History,
    object: &Object<'_>,
    steps: &[Step],
    conflict: &Conflict,
) -> Contradiction {
    let read = steps[conflict.at];
    let adds = || steps.iter().filter(|step| step.read.is_none());
    let begun: Vec<_> = adds().filter(|step| step.from < read.by).collect();
    let completed: Vec<_> = adds().filter(|step| step.by < read.from).collect();
    let unit = begun.first().and_then(|add| view(history, add.place).value().as_i64()).unwrap_or(1);
    let unit = i128::from(unit);
    let least = unit * completed.len() as i128;
    let most = unit * begun.len() as i128;
    let mut lines = vec![format!("{}.", describe_at(history, read.place))];
    let completed_adds = match completed.len() {
        0 => "No add".into(),
        count => counted(count, "add"),
    };
    let begun_adds = counted(begun.len(), "add");
    let range = if least == most { least.to_string() } else { format!("from {least} to {most}") };
    lines.push(format!(
        "{completed_adds} of {unit} had completed before it began, and {begun_adds} had begun \
         before it completed. So the sum must be {range}."
    ));

    let (kind, mut core, shown) = match read.read {
        Some(count) if count >= 0 && conflict.is_passed => {
            let mut forced = conflict.forced_by.iter().rev().map(|number| steps[*number]);
            let earlier = forced.find(|earlier| earlier.by < read.from);
            let (core, earlier) = stale_read_core(count, &completed, earlier);
            if let Some(earlier) = earlier {
                lines.push(format!(
                    "An earlier read had returned more: {}.",
                    describe_at(history, earlier)
                ));
            }
            ("stale read".into(), core, Vec::from_iter(earlier))
        }
        _ => {
            if conflict.is_passed {
                lines.push(format!("Every add is of {unit}, so no sum is what was read."));
            }
            let read = view(history, read.place);
            let kind = SumBounds::of(history, object, read)
                .kind(read.value().as_i64().unwrap_or(0).into());
            (kind, begun.iter().map(|step| step.place).collect(), vec![])
        }
    };
    core.push(read.place);
    let argument = Argument { kind, culprit: read.place, steps: lines, shown };
    Contradiction { core, argument }
}

/// Finds the operations that had raised the count above a read before it began. These are enough
/// adds, or an earlier read with the adds after it. The earlier read is also returned.
fn stale_read_core(
    count: i64,
    completed: &[&Step],
    earlier: Option<Step>,
) -> (Vec<u32>, Option<u32>) {
    let enough = count as usize + 1;
    if completed.len() >= enough {
        return (completed[..enough].iter().map(|step| step.place).collect(), None);
    }
    let earlier = earlier.expect("only adds and reads that are over make the count go up");
    let missing = enough.saturating_sub(earlier.read.unwrap_or(0) as usize);
    let between = completed.iter().filter(|step| step.from > earlier.by).take(missing);
    let core = between.map(|step| step.place).chain([earlier.place]).collect();
    (core, Some(earlier.place))
}

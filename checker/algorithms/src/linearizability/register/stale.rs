//! Finds all stale reads of a register, so that a report can count them and prove the first.
//!
//! A write is *settled* once it has completed, or once its value was observed and no other write
//! has that value. A read is stale if all writes of its value were settled before another write
//! began, which was settled before the read began. A successful cas is a read too.

use super::calls::{Call, Dense, INITIAL, Register, Step, UNOBSERVED};

#[derive(Clone, Copy)]
struct Write {
    value: Dense,
    invoked: u32,
    /// The event by which the write had certainly taken effect.
    settled: u32,
}

/// The indices of the writes of each observed value, in order of invocation.
struct Writers {
    /// Where the writes of each value begin in `indices`.
    starts: Vec<u32>,
    indices: Vec<u32>,
}

impl Register {
    /// Lists the stale reads in order of invocation.
    pub(super) fn stale_reads(&self) -> Vec<Call> {
        let mut writes = self.writes();
        let writers = Writers::new(&writes, self.values());
        self.settle_by_reads(&mut writes, &writers);
        let mut overwrites = overwrites(&writes).into_iter().peekable();
        settle_after_earlier_writers(&mut writes, &writers);

        let mut stale = Vec::new();
        let mut last_overwrite = None;
        for (read, value) in self.reads() {
            while let Some(write) = overwrites.next_if(|write| write.settled < read.invoked) {
                last_overwrite = Some(write);
            }
            let Some(overwrite) = last_overwrite else { continue };

            // The last possible source stands for all, because it is settled no earlier than they.
            let of_value = writers.of(value);
            let begun =
                of_value.partition_point(|it| writes[*it as usize].invoked < read.completed);
            let is_stale = match of_value[..begun].last() {
                Some(source) => writes[*source as usize].settled <= overwrite.invoked,
                None => value == INITIAL,
            };
            if is_stale {
                stale.push(*read);
            }
        }
        stale
    }

    /// Returns the operations that completed by an event, and the writes that they may have seen.
    pub(super) fn operations_until(&self, event: u32) -> Vec<u32> {
        let mut places = Vec::new();
        let mut horizon = event;
        for call in &self.calls {
            if call.invoked > horizon {
                break;
            }
            match call.step {
                Step::Is(_) | Step::IsNot(_) if call.completed > event => continue,
                Step::Cas(..) if call.is_certain() => horizon = horizon.max(call.completed),
                _ => {}
            }
            places.push(call.operation);
        }
        places
    }

    fn reads(&self) -> impl Iterator<Item = (&Call, Dense)> {
        self.calls.iter().filter(|call| call.is_certain()).filter_map(|call| match call.step {
            Step::Is(value) | Step::Cas(value, _) => Some((call, value)),
            Step::IsNot(_) | Step::Write(_) => None,
        })
    }

    /// Lists the writes in order of invocation, each settled by its own completion.
    fn writes(&self) -> Vec<Write> {
        let write = |call: &Call| match call.step {
            Step::Write(value) | Step::Cas(_, value) => {
                Some(Write { value, invoked: call.invoked, settled: call.completed })
            }
            Step::Is(_) | Step::IsNot(_) => None,
        };
        self.calls.iter().filter_map(write).collect()
    }

    /// Lets each read settle the only write of its value.
    fn settle_by_reads(&self, writes: &mut [Write], writers: &Writers) {
        for (read, value) in self.reads().filter(|(_, value)| *value != INITIAL) {
            let [only] = writers.of(value) else { continue };
            let only = &mut writes[*only as usize];
            if only.invoked < read.completed {
                only.settled = only.settled.min(read.completed);
            }
        }
    }
}

impl Writers {
    /// Groups the writes by a counting sort.
    fn new(writes: &[Write], values: usize) -> Self {
        let observed = || writes.iter().enumerate().filter(|(_, write)| write.value != UNOBSERVED);
        let mut starts = vec![0; values + 1];
        for (_, write) in observed() {
            starts[write.value as usize] += 1;
        }
        for value in 0..values {
            starts[value + 1] += starts[value];
        }
        // Each start is at the end of its group now, and moves back as the group is filled.
        let mut indices = vec![0; starts[values] as usize];
        for (index, write) in observed().rev() {
            let start = &mut starts[write.value as usize];
            *start -= 1;
            indices[*start as usize] = index as u32;
        }
        Self { starts, indices }
    }

    fn of(&self, value: Dense) -> &[u32] {
        let value = value as usize;
        &self.indices[self.starts[value] as usize..self.starts[value + 1] as usize]
    }
}

/// Lists the writes that were settled before all that began later, in order of both events. Any
/// other write makes no read stale that one of these does not.
fn overwrites(writes: &[Write]) -> Vec<Write> {
    let mut found: Vec<Write> = Vec::new();
    for write in writes.iter().rev() {
        if found.last().is_none_or(|later| write.settled < later.settled) {
            found.push(*write);
        }
    }
    found.reverse();
    found
}

/// Makes `settled` the latest of a write and all earlier writes of its value.
fn settle_after_earlier_writers(writes: &mut [Write], writers: &Writers) {
    for pair in writers.indices.windows(2) {
        let earlier = writes[pair[0] as usize];
        let later = &mut writes[pair[1] as usize];
        if earlier.value == later.value {
            later.settled = later.settled.max(earlier.settled);
        }
    }
}

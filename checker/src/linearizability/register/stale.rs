//! Finds all stale reads of a register, so that a report can count them and prove the first.
//!
//! A write is *settled* once it has completed, or once its value was observed and no other write
//! has that value. A read is stale if all writes of its value were settled before another write
//! began, which was settled before the read began. A successful cas is a read too.

use super::calls::{Call, Dense, INITIAL, Register, Step};

#[derive(Clone, Copy)]
struct Write {
    value: Dense,
    invoked: u32,
    settled: u32,
}

impl Register {
    /// Lists the stale reads in order of invocation.
    pub(super) fn stale_reads(&self) -> Vec<Call> {
        let mut by_value = self.settled_writes();
        // `settled` becomes the earliest of this and all later writes.
        let mut by_time = by_value.clone();
        by_time.sort_unstable_by_key(|write| write.invoked);
        for next in (1..by_time.len()).rev() {
            by_time[next - 1].settled = by_time[next - 1].settled.min(by_time[next].settled);
        }
        // `settled` becomes the latest of this and all earlier writes of the value.
        for next in 1..by_value.len() {
            if by_value[next - 1].value == by_value[next].value {
                by_value[next].settled = by_value[next].settled.max(by_value[next - 1].settled);
            }
        }
        let is_stale = |read: &Call, value: Dense| {
            let begun =
                by_value.partition_point(|it| (it.value, it.invoked) < (value, read.completed));
            let source = by_value[..begun].last().filter(|write| write.value == value);
            let later = by_time
                .partition_point(|it| source.is_some_and(|source| it.invoked < source.settled));
            (source.is_some() || value == INITIAL)
                && by_time.get(later).is_some_and(|write| write.settled < read.invoked)
        };
        self.reads().filter(|(read, value)| is_stale(read, *value)).map(|(read, _)| *read).collect()
    }

    /// Returns the operations that completed by an event, and the writes that they may have seen.
    pub(super) fn operations_until(&self, event: u32) -> Vec<u32> {
        let (mut places, mut horizon) = (Vec::new(), event);
        for call in &self.calls {
            match call.step {
                _ if call.invoked > horizon => break,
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

    /// Lists the writes by value, then by invocation.
    fn settled_writes(&self) -> Vec<Write> {
        let write = |call: &Call| match call.step {
            Step::Write(value) | Step::Cas(_, value) => {
                Some(Write { value, invoked: call.invoked, settled: call.completed })
            }
            Step::Is(_) | Step::IsNot(_) => None,
        };
        let mut writes = Vec::from_iter(self.calls.iter().filter_map(write));
        writes.sort_by_key(|write| write.value);
        for (read, value) in self.reads().filter(|(_, value)| *value != INITIAL) {
            let of_value = writes.partition_point(|it| it.value < value)
                ..writes.partition_point(|it| it.value <= value);
            if let [only] = &mut writes[of_value]
                && only.invoked < read.completed
            {
                only.settled = only.settled.min(read.completed);
            }
        }
        writes
    }
}

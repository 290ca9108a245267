//! A quick test for registers whose operations rarely overlap, as with many keys.
//!
//! An operation that overlaps no other one fixes the value of its register. So only the short
//! stretches between such operations need clusters, and one pass in the cache is enough.

use checker_base::history::{History, NEVER, Outcome, ValueId};

use super::{Cluster, Function, Order, Registers, has_no_effect};

/// The test gives up on a longer stretch, whose cost is quadratic.
const STRETCH_MAX: usize = 32;

/// Returns the number of registers if all are linearizable, and nothing if it cannot decide.
pub(super) fn test(functions: &[Function], history: &History) -> Option<usize> {
    let mut numbers = Registers::default();
    let mut registers = Vec::new();
    for operation in history.operations() {
        let number = numbers.number(operation.key) as usize;
        if number == registers.len() {
            registers.push(Register::INITIAL);
        }
        let function = functions[operation.function as usize];
        if matches!(function, Function::Cas | Function::Unknown) {
            return None;
        }
        if operation.outcome == Outcome::Ok || !has_no_effect(function, operation.outcome) {
            registers[number].add(operation.value, Cluster::of(operation, function))?;
        }
    }
    registers.iter_mut().try_for_each(Register::end_stretch)?;
    if registers.iter().any(|register| register.has_wrong_read) {
        return None;
    }
    Some(registers.len())
}

struct Register {
    /// The value before the stretch.
    value: ValueId,
    /// The operations that are not checked yet, except for the latest.
    stretch: Vec<(ValueId, Cluster)>,
    /// The value and the cluster of the operation that began last.
    latest: (ValueId, Cluster),
    /// Whether a read that overlaps no other operation returned another value.
    has_wrong_read: bool,
}

impl Register {
    const INITIAL: Self = Self {
        value: ValueId::NIL,
        stretch: Vec::new(),
        latest: (ValueId::NIL, Cluster { written: NEVER, ..Cluster::INITIAL }),
        has_wrong_read: false,
    };

    /// Adds the next operation in order of invocation. Returns nothing if the test gives up.
    fn add(&mut self, value: ValueId, next: Cluster) -> Option<()> {
        let (latest_value, latest) = self.latest;
        let has_ended = latest.first < next.last;
        if has_ended && self.stretch.is_empty() {
            // Without a branch, which would be mispredicted for every other operation.
            self.has_wrong_read |= (latest.written == NEVER) & (latest_value != self.value);
            self.value = latest_value;
        } else if has_ended && self.stretch.iter().all(|(_, other)| other.first < latest.last) {
            // The latest operation overlaps no other one, so it fixes the value.
            self.end_stretch()?;
        } else {
            if self.stretch.len() >= STRETCH_MAX {
                return None;
            }
            self.stretch.push(self.latest);
        }
        self.latest = (value, next);
        Some(())
    }

    /// Checks the stretch together with the latest operation.
    #[cold]
    fn end_stretch(&mut self) -> Option<()> {
        let mut clusters = Vec::with_capacity(self.stretch.len() + 2);
        clusters.push((self.value, Cluster::INITIAL));
        for (value, operation) in self.stretch.drain(..).chain([self.latest]) {
            match clusters.iter_mut().find(|(known, _)| *known == value) {
                Some((_, cluster)) => cluster.merge(operation)?,
                None => clusters.push((value, operation)),
            }
        }
        clusters.sort_unstable_by_key(|(_, cluster)| cluster.left_end());
        let (latest_value, _) = self.latest;
        self.value = latest_value;
        let mut order = Order::START;
        clusters.iter().try_for_each(|(_, cluster)| order.take(cluster).ok())
    }
}

#[cfg(test)]
mod tests {
    use checker_base::fixtures::history;

    use super::super::super::super::calls::functions;
    use super::*;

    #[test]
    fn read_after_overlapping_writes_fixes_the_value() {
        for (reads, expected) in
            [([1, 1], Some(1)), ([2, 2], Some(1)), ([1, 2], None), ([3, 3], None)]
        {
            let [a, b] = reads.map(|value| format!("0 ok read {value}"));
            let writes = ["0 invoke write 1", "1 invoke write 2", "0 ok write 1", "1 ok write 2"];
            let reads = ["0 invoke read null", &a, "0 invoke read null", &b];
            let history = history(
                &(0..)
                    .zip(
                        [
                            writes,
                            reads,
                            ["0 invoke write 4", "0 ok write 4", reads[0], "0 ok read 4"],
                        ]
                        .concat(),
                    )
                    .collect::<Vec<_>>(),
            );
            assert_eq!(test(&functions(&history), &history), expected, "{reads:?}");
        }
    }
}

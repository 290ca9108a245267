//! Checks registers whose observed values have one possible writer each, exactly and in near-linear
//! time (Gibbons and Korach 1997).
//!
//! Here it is known which write each read observed. The *cluster* of a value is its write and its
//! reads, which are contiguous in every linearization. Let `f` be the first completion and `s` the
//! last invocation in a cluster. One cluster must precede another if and only if its `f` is before
//! the other's `s`. A *forward* cluster has `f < s`, and between the two the register certainly has
//! its value.
//!
//! The history is linearizable if and only if no read completes before its write begins, forward
//! clusters do not overlap, and no backward cluster lies within a forward one. A successful cas
//! joins two clusters into one *block*.

mod blocks;
mod mismatches;
mod zones;

pub(super) use self::blocks::Solution;
pub(super) use self::zones::{Zones, zones, zones_of_all};
use super::calls::Register;

/// Checks a register whose observed values have one possible writer each.
pub(super) fn blocks(register: &Register) -> Solution {
    match blocks::order(register) {
        Err(solution) => solution,
        Ok(order) if !register.has_refuted => Solution::Valid(order),
        Ok(order) => {
            mismatches::place(register, order).map_or(Solution::NotApplicable, Solution::Valid)
        }
    }
}

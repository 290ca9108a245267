//! Verifies that a few transactions contradict each other at an isolation level below
//! serializability, whatever the order in which they committed.
//!
//! Reads of versions that others wrote are left out. Further transactions only add to what may not
//! be missed, so they cannot resolve the contradiction. A read of null counts only if the core has
//! every delete of its key, and is tried with each of them as its source.

use checker_base::history::ValueId;

use super::super::verifier::{Refusal, Verifier, refuse};
use super::commit_orders::{Member, has_order, is_defined, members, next_sources};
use super::facts::Facts;
use super::level::{TimeOrder, parts};
use super::updates::are_serializable;

impl Verifier<'_> {
    /// Verifies that no order of these transactions fits the level.
    pub(super) fn contradiction(&mut self, facts: &Facts, core: &[u32]) -> Result<(), Refusal> {
        let mut uncertain = Vec::new();
        for place in core {
            self.name(ValueId::NIL, *place)?;
            if facts.has_happened(*place) {
                continue;
            }
            // A transaction that may not have happened is allowed only as a possible source of
            // null.
            let mut writes = facts.transactions[*place as usize].writes();
            if !writes.any(|(key, _)| facts.deleters(key).contains(place)) {
                return refuse(format!("{} may not have happened", self.describe(*place)));
            }
            uncertain.push(*place);
        }

        let (level, time) = parts(self.consistency);
        let unknown = || {
            let count = core.len();
            let consistency = self.consistency;
            Err(Refusal::Undecided(format!(
                "this verifier cannot try {count} transactions in every order for {consistency}"
            )))
        };
        if time == TimeOrder::RealTime || !is_defined(level) {
            return unknown();
        }
        let sessions = time == TimeOrder::Process;
        match is_explained(facts, core, &uncertain, level, sessions, self.steps_max) {
            None => unknown(),
            Some(true) => refuse("some order of the transactions explains the reads".into()),
            Some(false) => Ok(()),
        }
    }
}

/// Whether any order fits, with any of the uncertain transactions and any sources of the reads of
/// null. Returns nothing if that takes too many steps.
fn is_explained(
    facts: &Facts,
    core: &[u32],
    uncertain: &[u32],
    level: &str,
    sessions: bool,
    mut steps_left: u64,
) -> Option<bool> {
    // Each bit of a subset says that one uncertain transaction did not happen.
    let subset_count = 1_u32.checked_shl(u32::try_from(uncertain.len()).ok()?)?;
    for subset in 0..subset_count {
        let absent = uncertain.iter().zip(0..).filter(|(_, bit)| subset >> bit & 1 == 1);
        let absent: Vec<_> = absent.map(|(place, _)| *place).collect();
        let present: Vec<_> = core.iter().copied().filter(|at| !absent.contains(at)).collect();
        let mut members = members(facts, &present, &absent, sessions);
        loop {
            steps_left = steps_left.checked_sub(core.len().pow(2) as u64)?;
            if fits(level, &members, &mut steps_left)? {
                return Some(true);
            }
            if !next_sources(&mut members) {
                break;
            }
        }
    }
    Some(false)
}

/// Whether the level allows any order of the members. `None` if the steps run out.
fn fits(level: &str, members: &[Member], steps_left: &mut u64) -> Option<bool> {
    match level {
        "update-serializable" => are_serializable(members, steps_left),
        _ => has_order(level, members, &mut vec![], steps_left),
    }
}

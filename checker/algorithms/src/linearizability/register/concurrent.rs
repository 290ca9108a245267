//! Recognises a stale read among concurrent writes.
//!
//! Two clients write 1 and 2 at the same time. Afterwards one read returns 2, and the next
//! returns 1. One of these reads is stale, but real time does not say which. The same bug usually
//! gives a plain stale read, and users match bugs by name, so both get that name: a violation is a
//! stale read if it would be none had its reads happened earlier.

use checker_base::history::{History, NEVER, Object};
use checker_base::report::STALE_READ;

use super::super::argument::{Argument, IMPOSSIBLE};
use super::super::budget::Budget;
use super::calls::{self, Call, INITIAL, Register, Step, UNOBSERVED};
use super::search::{SearchResult, search};

/// Calls an impossible result a stale read if earlier reads explain its `core`.
pub(in super::super) fn name_stale_read(
    argument: &mut Argument,
    history: &History,
    core: &Object<'_>,
    budget: &Budget,
) {
    if argument.kind != IMPOSSIBLE {
        return;
    }
    let mut register = Register::prepare(history, &calls::functions(history), core);
    if !has_source_for_each_read(&register) {
        return;
    }
    register.calls = with_early_reads(&register.calls);
    if !matches!(search(&register, budget, false), Ok(SearchResult::Linearizable(_))) {
        return;
    }
    argument.kind = STALE_READ.into();
    argument.steps.push(
        "These operations have an order only if one of them saw a value that had been replaced."
            .into(),
    );
}

/// Whether the register can have held each observed value before it was observed. Two cas that each
/// expect what the other writes have taken their values out of thin air, and neither is stale.
fn has_source_for_each_read(register: &Register) -> bool {
    // The earliest event from which each value can be in the register.
    let mut since = vec![NEVER; register.values()];
    since[INITIAL as usize] = 0;
    // A cas can write only once its expected value can be there, so iterate to a fixed point.
    let mut has_changed = true;
    while has_changed {
        has_changed = false;
        for call in &register.calls {
            let (value, earliest) = match call.step {
                Step::Write(new) => (new, call.invoked),
                Step::Cas(old, new) => (new, call.invoked.max(since[old as usize])),
                Step::Is(_) | Step::IsNot(_) => continue,
            };
            if value != UNOBSERVED && earliest < since[value as usize] {
                since[value as usize] = earliest;
                has_changed = true;
            }
        }
    }
    register.calls.iter().filter(|call| call.is_certain()).all(|call| match call.step {
        Step::Is(value) | Step::Cas(value, _) => since[value as usize] < call.completed,
        Step::IsNot(_) | Step::Write(_) => true,
    })
}

/// Lets every read begin before all other operations. A cas is a read and a write.
fn with_early_reads(calls: &[Call]) -> Vec<Call> {
    let mut reads = Vec::new();
    let mut others = Vec::new();
    for call in calls {
        match call.step {
            Step::Is(_) => reads.push(*call),
            Step::Cas(old, new) => {
                if call.is_certain() {
                    reads.push(Call { step: Step::Is(old), ..*call });
                }
                others.push(Call { step: Step::Write(new), ..*call });
            }
            Step::IsNot(_) | Step::Write(_) => others.push(*call),
        }
    }
    renumber(&reads, &others)
}

/// Gives the reads the first events. The two halves of a cas need an event each to complete.
fn renumber(reads: &[Call], others: &[Call]) -> Vec<Call> {
    let mut events: Vec<u32> =
        reads.iter().chain(others).flat_map(|call| [call.invoked, call.completed]).collect();
    events.sort_unstable();
    // The invocations of the reads come first. Then each old event gets two new ones.
    let later = |event: u32| (reads.len() + 2 * events.partition_point(|it| *it < event)) as u32;

    let mut calls = Vec::new();
    for (invoked, read) in (0..).zip(reads) {
        calls.push(Call { invoked, completed: later(read.completed), ..*read });
    }
    for call in others {
        let completed = if call.is_certain() { later(call.completed) + 1 } else { call.completed };
        calls.push(Call { invoked: later(call.invoked), completed, ..*call });
    }
    calls
}

//! Decides whether operations can be omitted from a core, so that a linearization of the whole
//! implies one of the core.
//!
//! Let `L` be a linearization of the whole history, and the *end* the event at which the search of
//! the core ended.
//!
//! * **Later operations.** In `L`, operations that began after the end follow all that completed by
//!   then. So `L` can be cut after the last of those. Operations that are still open at the end are
//!   optional.
//! * **Observers** (reads, peeks, `contains`, a remove that found nothing, an add of 0) change
//!   nothing, so they can be removed from `L`. **Failed operations** are not in `L`. The exception
//!   is a failed cas with a mismatch, which is an observer.
//! * **Registers.** A write may be omitted if no operation of the core observed its value *and*
//!   completed after the write began, and if no operation of the core that observed a mismatch
//!   completed after it began. Proof: in `L` each observer saw the last write before it. That write
//!   began before the observer completed, so it is in the core, and no other write came between
//!   them. A mismatch follows the same last write in the core as in `L`. (A cas observed the value
//!   that it replaced. If it is still open at the end, the end counts as its completion.)
//! * **Texts.** A put may be omitted if no read of the core begins with its text, and an append if
//!   no read contains its text. Proof: in `L` the last put before a read and all appends since make
//!   up the result of the read, so all of them are in the core.
//! * **Queues, stacks, lists, sets.** All operations on an element may be omitted together. The
//!   others behave as if the element had never existed: an empty queue stays empty, and a read of
//!   everything lacks only that element. So a change may be omitted if the core does not mention
//!   its element. A remove with unknown result could take any element, so it must be in the core.
//!   If it took an omitted element, it had no effect on the others.
//! * **Queues, stacks, lists.** An insertion may also be omitted if no operation of the core
//!   removes or observes its element, even if the core has another insertion of it. In `L` the
//!   element stays for ever and no operation observes it or anything behind it, or a remove with
//!   unknown result took it and is removed from `L` too.
//! * **Sets.** If no operation of the core found an element in the set, its adds may be omitted,
//!   because the element is then out even longer. The same holds for removes if none found it
//!   missing.
//! * **Quiescent prefix.** This applies to an element of a set whose every change certainly changed
//!   the state. Changes may be omitted if all completed before the core began and there are as many
//!   adds as removes, because they restore the initial state.
//!
//! Counters and locks are handled in `relaxed.rs`.

use std::collections::{HashMap, HashSet};

use checker_base::history::{NEVER, ValueId};
use checker_base::models::Model;

use super::search::CoreOperation;
use super::specification::{Access, Action};

/// A change that is not in the core.
pub(super) struct OmittedChange {
    /// The place of the operation.
    pub(super) place: u32,
    /// Its effect and interval.
    pub(super) item: CoreOperation,
}

/// Returns the first omitted change that may matter.
pub(super) fn first_relevant(
    model: Model,
    core: &[CoreOperation],
    omitted: &[OmittedChange],
    end: u32,
) -> Option<u32> {
    let matters: Box<dyn Fn(&CoreOperation) -> bool> = match model {
        Model::Register | Model::CasRegister | Model::MultiRegister => seen_in_register(core, end),
        Model::Kv => Box::new(|left| core.iter().any(|item| shows(&item.action, &left.action))),
        Model::Set => in_set(core, omitted),
        Model::Queue | Model::Stack | Model::List => in_sequence(core),
        _ => Box::new(|_| true),
    };
    omitted.iter().find(|left| matters(&left.item)).map(|left| left.place)
}

/// Returns the test whether the core may have observed an omitted write of a register.
fn seen_in_register(core: &[CoreOperation], end: u32) -> Box<dyn Fn(&CoreOperation) -> bool> {
    let mut seen: HashMap<(ValueId, ValueId), u32> = HashMap::new();
    let mut refuted = 0;
    // An observer that is still open at the end is optional.
    let counts = |item: &&CoreOperation| item.completed <= end || !item.action.is_observer();
    for item in core.iter().filter(counts) {
        let until = item.completed.min(end);
        if let Action::SeeNot(_) = item.action {
            refuted = refuted.max(until);
        }
        for what in versions(&item.action, false) {
            let latest = seen.entry(what).or_default();
            *latest = until.max(*latest);
        }
    }
    Box::new(move |left| {
        let is_seen = |what| seen.get(what).is_some_and(|until| left.invoked < *until);
        left.invoked < refuted || versions(&left.action, true).iter().any(is_seen)
    })
}

/// Returns the values that an operation observed, or those that it wrote, each with its key. The
/// key is nil for a single register.
fn versions(action: &Action, written: bool) -> Vec<(ValueId, ValueId)> {
    match action {
        Action::See(value) | Action::Cas(value, _) if !written => vec![(ValueId::NIL, *value)],
        Action::Write(value) | Action::Cas(_, value) if written => vec![(ValueId::NIL, *value)],
        Action::Transaction(steps) => {
            let version = |place: usize| match steps[place] {
                Access::Read(key, value) => {
                    // Later reads of a key, and reads after an own write, say nothing about other
                    // transactions.
                    let met = |step: &Access| {
                        let (Access::Read(of, _) | Access::Write(of, _)) = step;
                        *of == key
                    };
                    let is_observation = !written && !steps[..place].iter().any(met);
                    is_observation.then_some((key, value))
                }
                Access::Write(key, value) => written.then_some((key, value)),
            };
            (0..steps.len()).filter_map(version).collect()
        }
        _ => Vec::new(),
    }
}

/// Whether a read of a text may contain a change of it.
fn shows(read: &Action, change: &Action) -> bool {
    match (read, change) {
        (Action::Text(seen), Action::Put(text)) => seen.starts_with(text.as_str()),
        (Action::Text(seen), Action::Extend(text)) => seen.contains(text.as_str()),
        _ => false,
    }
}

/// Returns the test whether an omitted change of a queue, stack or list matters to the core.
fn in_sequence(core: &[CoreOperation]) -> Box<dyn Fn(&CoreOperation) -> bool> {
    let mut mentioned = HashSet::new();
    let mut seen = HashSet::new();
    for item in core {
        mentioned.extend(item.action.element());
        match &item.action {
            Action::All(elements) => seen.extend(elements.iter().copied()),
            Action::Take(element) | Action::Peek(element) => drop(seen.insert(*element)),
            _ => {}
        }
    }
    Box::new(move |left| {
        let Some(element) = left.action.element() else { return true };
        let is_unseen = matches!(left.action, Action::Insert(_)) && !seen.contains(&element);
        mentioned.contains(&element) && !is_unseen
    })
}

/// Returns the test whether an omitted change of a set matters to the core.
fn in_set<'a>(
    core: &'a [CoreOperation],
    omitted: &'a [OmittedChange],
) -> Box<dyn Fn(&CoreOperation) -> bool + 'a> {
    let mut of_core: HashMap<ValueId, Vec<CoreOperation>> = HashMap::new();
    // A read of the whole set observes every element.
    let reads: Vec<_> = core.iter().filter(|item| matches!(item.action, Action::All(_))).collect();
    for item in core {
        if let Some(element) = item.action.element() {
            of_core.entry(element).or_default().push(item.clone());
        }
    }
    let mut changes: HashMap<ValueId, Vec<&CoreOperation>> = HashMap::new();
    for left in omitted {
        if let Some(element) = left.item.action.element() {
            changes.entry(element).or_default().push(&left.item);
        }
    }

    Box::new(move |left| {
        let Some(element) = left.action.element() else { return true };
        let Some(mentions) = of_core.get(&element) else { return false };
        let is_add = matches!(left.action, Action::Add(..));
        let says = |item: &CoreOperation| says(&item.action, element, is_add);
        let about = || mentions.iter().chain(reads.iter().copied());
        core.iter().any(says) && !is_quiet(about(), changes[&element].iter().copied())
    })
}

/// Whether an operation observed that an element was in a set, or that it was not.
fn says(action: &Action, element: ValueId, is_in: bool) -> bool {
    match action {
        Action::Add(of, Some(was_new)) => *of == element && *was_new != is_in,
        Action::Remove(of, Some(was_in)) | Action::Contains(of, was_in) => {
            *of == element && *was_in == is_in
        }
        Action::All(elements) => elements.contains(&element) == is_in,
        _ => false,
    }
}

/// Whether all changes completed before the core began and restored the initial state.
fn is_quiet<'a>(
    core: impl Iterator<Item = &'a CoreOperation>,
    changes: impl Iterator<Item = &'a CoreOperation>,
) -> bool {
    let begins = core.map(|item| item.invoked).min().unwrap_or(NEVER);
    let mut taken = 0;
    let mut given_back = 0;
    for change in changes {
        match change.action {
            Action::Add(_, Some(true)) => taken += 1,
            Action::Remove(_, Some(true)) => given_back += 1,
            _ => return false,
        }
        if change.completed >= begins {
            return false;
        }
    }
    taken == given_back
}

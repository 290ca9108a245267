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
        Model::Kv => Box::new(|change| core.iter().any(|item| shows(&item.action, &change.action))),
        Model::Set => in_set(core, omitted),
        Model::Queue | Model::Stack | Model::List => in_sequence(core),
        _ => Box::new(|_| true),
    };
    omitted.iter().find(|change| matters(&change.item)).map(|change| change.place)
}

/// Returns the test whether the core may have observed an omitted write of a register.
fn seen_in_register(core: &[CoreOperation], end: u32) -> Box<dyn Fn(&CoreOperation) -> bool> {
    // The latest completion of an operation that observed each version, and of any failed cas.
    let mut seen: HashMap<(ValueId, ValueId), u32> = HashMap::new();
    let mut last_mismatch = 0;
    // An observer that is still open at the end is optional.
    let counts = |item: &&CoreOperation| item.completed <= end || !item.action.is_observer();
    for item in core.iter().filter(counts) {
        let until = item.completed.min(end);
        if let Action::SeeNot(_) = item.action {
            last_mismatch = last_mismatch.max(until);
        }
        for version in observed_versions(&item.action) {
            let latest = seen.entry(version).or_default();
            *latest = until.max(*latest);
        }
    }

    Box::new(move |change| {
        let is_seen = |version| seen.get(version).is_some_and(|until| change.invoked < *until);
        change.invoked < last_mismatch || written_versions(&change.action).iter().any(is_seen)
    })
}

/// Returns the values that an operation observed, each after its key. The key is nil for a single
/// register.
fn observed_versions(action: &Action) -> Vec<(ValueId, ValueId)> {
    match action {
        Action::See(value) | Action::Cas(value, _) => vec![(ValueId::NIL, *value)],
        Action::Transaction(steps) => {
            let version = |index: usize| {
                let Access::Read(key, value) = steps[index] else { return None };
                // Later reads of a key, and reads after an own write, say nothing about other
                // transactions.
                let has_same_key = |step: &Access| {
                    let (Access::Read(of, _) | Access::Write(of, _)) = step;
                    *of == key
                };
                let is_first_access = !steps[..index].iter().any(has_same_key);
                is_first_access.then_some((key, value))
            };
            (0..steps.len()).filter_map(version).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the values that an operation wrote, each after its key.
fn written_versions(action: &Action) -> Vec<(ValueId, ValueId)> {
    match action {
        Action::Write(value) | Action::Cas(_, value) => vec![(ValueId::NIL, *value)],
        Action::Transaction(steps) => {
            let version = |step: &Access| match *step {
                Access::Write(key, value) => Some((key, value)),
                Access::Read(..) => None,
            };
            steps.iter().filter_map(version).collect()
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
    Box::new(move |change| {
        let Some(element) = change.action.element() else { return true };
        let is_unseen = matches!(change.action, Action::Insert(_)) && !seen.contains(&element);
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
    for change in omitted {
        if let Some(element) = change.item.action.element() {
            changes.entry(element).or_default().push(&change.item);
        }
    }

    Box::new(move |change| {
        let Some(element) = change.action.element() else { return true };
        let Some(mentions) = of_core.get(&element) else { return false };
        let is_add = matches!(change.action, Action::Add(..));
        let sees_effect = |item: &CoreOperation| observes_membership(&item.action, element, is_add);
        if !core.iter().any(sees_effect) {
            return false;
        }
        let about_element = mentions.iter().chain(reads.iter().copied());
        !is_quiescent_prefix(about_element, changes[&element].iter().copied())
    })
}

/// Whether an operation observed that an element was in a set, or that it was not.
fn observes_membership(action: &Action, element: ValueId, is_in: bool) -> bool {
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
fn is_quiescent_prefix<'a>(
    core: impl Iterator<Item = &'a CoreOperation>,
    changes: impl Iterator<Item = &'a CoreOperation>,
) -> bool {
    let begins = core.map(|item| item.invoked).min().unwrap_or(NEVER);
    let mut adds = 0;
    let mut removes = 0;
    for change in changes {
        match change.action {
            Action::Add(_, Some(true)) => adds += 1,
            Action::Remove(_, Some(true)) => removes += 1,
            _ => return false,
        }
        if change.completed >= begins {
            return false;
        }
    }
    adds == removes
}

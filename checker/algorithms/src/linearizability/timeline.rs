//! Sorts invocations and completions by time.

use checker_base::history::NEVER;

/// The invocation or the completion of an operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Event {
    /// The index of the event in the history.
    pub(super) position: u32,
    /// The index of the operation.
    pub(super) call: u32,
    pub(super) completes: bool,
}

/// Returns all invocations and completions in order, and the largest number of operations that are
/// open at once and must take effect. Takes the invocation and the completion of each operation.
pub(super) fn timeline(calls: impl Iterator<Item = (u32, u32)>) -> (Vec<Event>, usize) {
    let mut events = Vec::with_capacity(2 * calls.size_hint().0);
    // Whether each operation must take effect.
    let mut certain = Vec::with_capacity(calls.size_hint().0);
    for (place, (invoked, completed)) in calls.enumerate() {
        let event = |position, completes| Event { position, call: place as u32, completes };
        events.push(event(invoked, false));
        certain.push(completed != NEVER);
        if completed != NEVER {
            events.push(event(completed, true));
        }
    }
    events.sort_unstable_by_key(|event| event.position);
    let mut open = 0_usize;
    let mut most = 0;
    for event in &events {
        match (event.completes, certain[event.call as usize]) {
            (true, _) => open -= 1,
            (false, true) => open += 1,
            (false, false) => {}
        }
        most = most.max(open);
    }
    (events, most)
}

//! Lists the invocations and completions of operations in the order in which they happened.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::iter::Peekable;

use checker_base::history::{NEVER, View};

use super::Timeline;

/// An event of an operation.
pub(super) struct Step<'a> {
    pub(super) time: u64,
    /// The position of the operation.
    pub(super) place: u32,
    pub(super) operation: View<'a>,
    pub(super) change: Change,
}

#[derive(Clone, Copy)]
pub(super) enum Change {
    /// `end` is the event of the completion, or [`NEVER`].
    Invocation {
        end: u32,
    },
    Completion {
        is_success: bool,
    },
}

/// Operations are in the order of their invocations, so only the open ones need to be sorted.
struct Steps<'t, 'a, P: Iterator> {
    timeline: &'t Timeline<'a>,
    places: Peekable<P>,
    /// The event that ends each open operation in the upper half, and its position in the lower.
    open: BinaryHeap<Reverse<u64>>,
}

impl<'a> Timeline<'a> {
    /// Lists the events of the operations at some positions, which must increase.
    pub(super) fn steps(
        &self,
        places: impl Iterator<Item = usize>,
    ) -> impl Iterator<Item = Step<'a>> {
        Steps { timeline: self, places: places.peekable(), open: BinaryHeap::new() }
    }
}

impl<'a, P: Iterator<Item = usize>> Iterator for Steps<'_, 'a, P> {
    type Item = Step<'a>;

    fn next(&mut self) -> Option<Step<'a>> {
        let history = self.timeline.history;
        let first_end = self.open.peek().map_or(NEVER, |Reverse(open)| (open >> 32) as u32);
        let operations = history.operations();
        if let Some(place) = self.places.next_if(|place| operations[*place].invoked < first_end) {
            let end = self.timeline.ends[place];
            if end != NEVER {
                self.open.push(Reverse(u64::from(end) << 32 | place as u64));
            }
            let operation = history.view(place);
            let change = Change::Invocation { end };
            return Some(Step {
                time: operation.invoked_time(),
                place: place as u32,
                operation,
                change,
            });
        }

        let place = self.open.pop()?.0 as u32;
        let operation = history.view(place as usize);
        let change = Change::Completion { is_success: self.timeline.is_success(&operation) };
        Some(Step { time: history.time(first_end as usize), place, operation, change })
    }
}

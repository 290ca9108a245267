//! An event as a reader hands it over, before it has its place in the order.

use super::super::ValueId;
use super::super::names::NONE;
use super::super::pairing::ClientEvent;
use super::text::Place;

/// An event with interned names and values.
#[derive(Clone, Copy, Debug)]
pub(super) struct Collected {
    /// An event of the fault injector has no function, and its number in place of the process.
    pub(super) event: ClientEvent,
    /// The map of its other fields, or nil.
    pub(super) fields: ValueId,
    /// Whether the file says which type the event has.
    pub(super) has_outcome: bool,
    pub(super) place: Place,
}

impl Collected {
    pub(super) fn is_client(&self) -> bool {
        self.event.function != NONE
    }

    pub(super) fn is_completion(&self) -> bool {
        self.is_client() && self.event.event_type.is_completion()
    }
}

/// Why an event has no place in the order.
pub(super) type Misplaced = (Place, String);

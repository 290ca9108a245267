//! An event as a reader hands it over, before it has its place in the order.

use crate::history::ValueId;
use crate::history::names::NONE;
use crate::history::pairing::ClientEvent;
use crate::history::read::syntax::text::Place;

/// An event with interned names and values.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Collected {
    /// An event of the fault injector has no function, and its number in place of the process.
    pub(crate) event: ClientEvent,
    /// The map of its other fields, or nil.
    pub(crate) fields: ValueId,
    /// Whether the file says which type the event has.
    pub(crate) has_outcome: bool,
    pub(crate) place: Place,
}

impl Collected {
    pub(crate) fn is_client(&self) -> bool {
        self.event.function != NONE
    }

    pub(crate) fn is_completion(&self) -> bool {
        self.is_client() && self.event.event_type.is_completion()
    }
}

/// Why an event has no place in the order.
pub(crate) type Misplaced = (Place, String);

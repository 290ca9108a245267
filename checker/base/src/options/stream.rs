//! What a log guarantees.

/// The options of the check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StreamOptions {
    /// A poll returns everything that was acknowledged before it began, and later sends have
    /// greater offsets.
    pub linearizable: bool,
    /// Producers retry without idempotence, so one send may add several entries.
    pub at_least_once: bool,
    /// Only one committed transaction of a consumer group may poll an entry, and the group skips
    /// none.
    pub exactly_once: bool,
    /// The log may drop entries that later ones replace.
    pub compacted: bool,
}

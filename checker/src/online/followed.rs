//! Reports how far a history has been checked online.

/// How far a history has been checked online.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Followed {
    /// The number of events.
    pub events: u64,
    /// The number of keys, where keys are checked separately.
    pub keys: usize,
    /// The keys that could not be checked to the end, each with the reason. Only the offline
    /// checker can decide them.
    pub left: Vec<(String, String)>,
}

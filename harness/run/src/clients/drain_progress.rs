//! How far queues are drained, for the terminal.

/// How far the queues are drained.
#[derive(Clone, Copy, Debug, Default)]
pub struct DrainProgress {
    /// How many elements were taken.
    pub(super) taken: u64,
    pub(super) drained: usize,
    pub(super) queues: usize,
}

impl DrainProgress {
    /// Says so in words, once a drain has begun.
    pub fn words(self) -> Option<String> {
        let Self { taken, drained, queues } = self;
        if queues == 0 {
            return None;
        }
        Some(format!("{taken} taken, {drained} of {queues} queues drained"))
    }
}

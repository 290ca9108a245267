//! Sends that the server calls duplicates. They add no entry, and acknowledge an earlier one.

use rustc_hash::FxHashSet;

use super::entries::Entry;
use super::offset::Offset;

/// A send that did not fail.
#[derive(Clone, Copy)]
pub(super) struct Attempt {
    pub(super) log: u32,
    pub(super) value: u32,
    /// The offset, if the send was acknowledged with one.
    pub(super) offset: Option<Offset>,
}

/// What the history shows without the duplicates.
#[derive(Default)]
pub(super) struct Originals {
    polled: FxHashSet<(u32, u32, Offset)>,
    acknowledged: FxHashSet<(u32, u32, Offset)>,
    values: FxHashSet<(u32, u32)>,
    offsets: FxHashSet<(u32, Offset)>,
}

impl Originals {
    pub(super) fn new(polled: &[Entry]) -> Self {
        let polled = polled.iter().map(|entry| (entry.log, entry.value, entry.offset)).collect();
        Self { polled, ..Self::default() }
    }

    pub(super) fn add(&mut self, Attempt { log, value, offset }: Attempt) {
        self.values.insert((log, value));
        self.offsets.extend(offset.map(|offset| (log, offset)));
        self.acknowledged.extend(offset.map(|offset| (log, value, offset)));
    }

    /// Whether a duplicate says nothing new. Otherwise it stands for an unconfirmed send.
    pub(super) fn explain(&self, Attempt { log, value, offset }: Attempt) -> bool {
        let Some(offset) = offset else { return self.values.contains(&(log, value)) };
        let entry = (log, value, offset);
        if self.values.contains(&(log, value)) {
            self.acknowledged.contains(&entry) || self.polled.contains(&entry)
        } else {
            // Servers compare the IDs of messages, and not their values.
            self.offsets.contains(&(log, offset))
        }
    }
}

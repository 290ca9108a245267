//! PURE. The durable content of a changed file, kept as an undo log of its overwritten pages.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::ops::Range;

/// The unit in which old bytes are kept, and in which ext4 allocates blocks.
pub(crate) const PAGE: u64 = 4096;
/// The most writes of one file that are remembered, so that one of them can be torn.
const WRITES_MAX: usize = 1024;

/// The bytes of every kept page that has no data. A server truncates its preallocated log at each
/// start, and a copy of those zeros would take as much memory as the whole log.
static ZEROS: [u8; PAGE as usize] = [0; _];

/// The durable content of a file that has changed since its last sync: its size, and the old bytes
/// of the pages that were overwritten or truncated. All other bytes are still in the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Contents {
    pub(crate) size: u64,
    /// Where the data ends. From there to `size`, there are zeros.
    pub(crate) data_end: u64,
    /// Old bytes by page number.
    pub(crate) pages: BTreeMap<u64, Cow<'static, [u8]>>,
    /// The writes since the last sync, oldest first.
    pub(crate) writes: VecDeque<Range<u64>>,
    /// The number of bytes in all writes since the last sync.
    pub(crate) written: u64,
    /// What `size` and `data_end` become with the next commit of the journal.
    next_size: u64,
    next_data_end: u64,
    /// The first page that was written and has no block on the device yet.
    first_new_page: Option<u64>,
    /// The last block, if the next commit writes it: its page, and where the writes to it end.
    zeroed_tail: Option<(u64, u64)>,
    /// The ranges that become holes with the next commit.
    holes: Vec<Range<u64>>,
}

impl Contents {
    /// A file whose content of `size` bytes is durable.
    pub(crate) fn durable(size: u64) -> Self {
        Self { size, data_end: size, next_size: size, next_data_end: size, ..Self::default() }
    }

    /// Keeps the durable bytes of a range that is about to change. `read` returns the current bytes
    /// at an offset.
    pub(crate) fn keep(
        &mut self,
        range: &Range<u64>,
        mut read: impl FnMut(u64, &mut [u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        for page in pages(&(range.start..range.end.min(self.data_end))) {
            if self.pages.contains_key(&page) {
                continue;
            }
            let offset = page * PAGE;
            let mut bytes = vec![0; PAGE.min(self.data_end - offset) as usize];
            read(offset, &mut bytes)?;
            let zeros = &ZEROS[..bytes.len()];
            self.pages.insert(page, if bytes == zeros { zeros.into() } else { bytes.into() });
        }
        Ok(())
    }

    /// Takes note that the file has zeros from `end` on, because it was resized or a write left a
    /// gap. ext4 writes a block that it has zeroed in part with the next commit, whatever else was
    /// written to that block by then.
    pub(crate) fn zeroed_from(&mut self, end: u64) {
        if !end.is_multiple_of(PAGE) && self.has_block(end / PAGE) {
            self.zeroed_tail = Some((end / PAGE, end));
        }
    }

    /// Takes note of a write, after [`Self::keep`].
    pub(crate) fn wrote(&mut self, range: Range<u64>) {
        if let Some((page, end)) = &mut self.zeroed_tail
            && pages(&range).contains(page)
        {
            *end = range.end.clamp(*end, (*page + 1) * PAGE);
        }
        let new_page = pages(&range).find(|page| !self.has_block(*page));
        self.first_new_page = self.first_new_page.into_iter().chain(new_page).min();
        self.written += range.end - range.start;
        if self.writes.len() == WRITES_MAX {
            self.writes.pop_front();
        }
        self.writes.push_back(range);
    }

    /// Takes note that the file was truncated or extended by zeros.
    pub(crate) fn resized(&mut self, size: u64) {
        self.next_size = size;
        self.next_data_end = self.next_data_end.min(size);
        self.first_new_page = self.first_new_page.filter(|page| page * PAGE < size);
        self.zeroed_tail = self.zeroed_tail.filter(|(_, end)| *end <= size);
    }

    /// Takes note of a hole in a file of `size` bytes, after [`Self::keep`]. ext4 extends the file
    /// on the device to include it.
    pub(crate) fn punched(&mut self, size: u64, range: Range<u64>) {
        self.next_size = self.next_size.max(size.min(range.end.next_multiple_of(PAGE)));
        self.holes.push(range);
    }

    /// Whether the device needs new blocks for what was written.
    pub(crate) fn needs_blocks(&self) -> bool {
        self.first_new_page.is_some()
    }

    /// Makes overwrites durable for the pages that already have a block, by dropping their old
    /// bytes.
    pub(crate) fn overwrite_blocks(&mut self) {
        let kept = self.pages.keys().copied();
        for page in kept.filter(|page| self.has_block(*page)).collect::<Vec<_>>() {
            self.pages.remove(&page);
        }
    }

    /// Makes it durable that the file was resized or has holes, but not what was written.
    pub(crate) fn commit(&mut self) {
        if let Some((page, end)) = self.zeroed_tail.take() {
            self.pages.remove(&page);
            self.next_data_end = self.next_data_end.max(end);
            self.next_size = self.next_size.max(end);
        }
        self.apply_metadata();
    }

    /// Applies the new size and the holes to the old bytes.
    pub(crate) fn apply_metadata(&mut self) {
        for hole in std::mem::take(&mut self.holes) {
            for (page, bytes) in self.pages.range_mut(pages(&hole)) {
                let Cow::Owned(bytes) = bytes else { continue };
                let place = |at: u64| bytes.len().min(at.saturating_sub(page * PAGE) as usize);
                let within = place(hole.start)..place(hole.end);
                bytes[within].fill(0);
            }
        }
        (self.size, self.data_end) = (self.next_size, self.next_data_end);
        self.pages.retain(|page, _| page * PAGE < self.data_end);
        // The data may now end within the last kept page.
        if let Some((page, bytes)) = self.pages.iter_mut().next_back() {
            bytes.to_mut().truncate((self.data_end - page * PAGE) as usize);
        }
    }

    /// Returns the pages that may have been written since the last sync, in a file of `size` bytes.
    pub(crate) fn written_pages(&self, size: u64) -> BTreeSet<u64> {
        let mut written = BTreeSet::from_iter(self.writes.iter().flat_map(pages));
        if self.writes.len() == WRITES_MAX {
            // Older writes may have been forgotten, so every kept or appended page counts.
            written.extend(self.pages.keys().copied().chain(pages(&(self.data_end..size))));
        }
        written.retain(|page| page * PAGE < size);
        written
    }

    /// Returns the durable bytes of a range within a page that has changed.
    pub(crate) fn old(&self, range: &Range<u64>) -> Option<&[u8]> {
        let page = self.pages.get(&(range.start / PAGE))?;
        page.get((range.start % PAGE) as usize..)?.get(..(range.end - range.start) as usize)
    }

    /// Returns the old bytes with their offsets.
    pub(crate) fn old_bytes(&self) -> impl Iterator<Item = (u64, &[u8])> {
        self.pages.iter().map(|(page, bytes)| (page * PAGE, &**bytes))
    }

    /// Whether a kept page has a block on the device. A page of zeros counts as a hole: a disk
    /// without power is an ordinary directory, which does not say how the zeros came about.
    fn has_block(&self, page: u64) -> bool {
        let has_data = |bytes: &Cow<'_, [u8]>| **bytes != ZEROS[..bytes.len()];
        page * PAGE < self.next_data_end && self.pages.get(&page).is_some_and(has_data)
    }
}

/// Returns the numbers of the pages that a range of bytes touches.
pub(crate) fn pages(bytes: &Range<u64>) -> Range<u64> {
    bytes.start / PAGE..bytes.end.div_ceil(PAGE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pages_with_data_are_copied() {
        let mut file = vec![0; 100 * PAGE as usize + 10];
        file[PAGE as usize] = 1;
        let read = |offset: u64, bytes: &mut [u8]| {
            bytes.copy_from_slice(&file[offset as usize..][..bytes.len()]);
            Ok(())
        };
        let mut contents = Contents::durable(file.len() as u64);
        contents.keep(&(0..u64::MAX), read).unwrap();

        let copies = contents.pages.values().filter(|bytes| matches!(bytes, Cow::Owned(_)));
        assert_eq!(copies.count(), 1);
        assert!(contents.old_bytes().flat_map(|(_, bytes)| bytes).eq(&file));
    }
}

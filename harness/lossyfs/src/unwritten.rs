//! What a failed sync leaves in the page cache.
//!
//! Append A and sync it, append B and fail to sync it, append C and sync it. Linux marks the pages
//! of B as clean, so programs still read A, B, C, also after a restart. But the device has A,
//! zeros, C. If C shares a page with B, Linux saves that page, unless it has evicted it before.
//! A process that got the error must not rely on that, so here its own syncs save only C.

use std::collections::BTreeMap;
use std::io;
use std::ops::{Range, RangeBounds};

use fuser::Errno;

use crate::contents::{PAGE, pages};
use crate::disk::Disk;
use crate::journal::Inode;
use crate::objects::ObjectStore;

/// The pages that only the cache has, by file and page number.
pub(crate) type Unwritten = BTreeMap<(Inode, u64), CachedPage>;

#[derive(Debug)]
pub(crate) struct CachedPage {
    bytes: Vec<u8>,
    /// Whether the node has restarted since, and so cannot know of the error.
    is_inherited: bool,
    /// Whether it has a write that no sync has followed.
    is_dirty: bool,
}

impl CachedPage {
    fn new(bytes: Vec<u8>) -> Self {
        Self { bytes, is_inherited: false, is_dirty: false }
    }
}

/// The errors of writing back memory maps that no sync has reported yet. As on Linux, the next sync
/// of the file and the next `syncfs` each report one.
#[derive(Debug, Default)]
pub(crate) struct FailedMaps {
    pub(crate) of_files: BTreeMap<Inode, Errno>,
    pub(crate) of_disk: Option<Errno>,
}

impl FailedMaps {
    pub(crate) fn note(&mut self, inode: Inode, error: Errno) {
        self.of_files.insert(inode, error);
        self.of_disk = Some(error);
    }
}

impl<S: ObjectStore> Disk<S> {
    /// Leaves the unsynced writes of a file only in the cache. Returns whether there were any.
    pub(crate) fn fail_writeback(&mut self, inode: Inode) -> io::Result<bool> {
        let size = self.get(inode)?.attributes.size;
        let old = self.journal.changed().find(|(changed, _)| *changed == inode);
        let mut cached = Unwritten::new();
        for page in old.map(|(_, old)| old.written_pages(size)).unwrap_or_default() {
            let bytes = self.read_cached(inode, page * PAGE, PAGE as u32)?;
            cached.insert((inode, page), CachedPage::new(bytes));
        }

        // The device loses the writes, but programs still see the current size.
        let has_lost = self.lose_content(inode)?;
        self.objects.set_len(inode, size)?;
        self.get(inode)?.attributes.size = size;
        self.unwritten.append(&mut cached);
        Ok(has_lost)
    }

    /// Reads as a program without `O_DIRECT` does.
    pub(crate) fn read_cached(
        &mut self,
        inode: Inode,
        offset: u64,
        length: u32,
    ) -> io::Result<Vec<u8>> {
        let mut bytes = self.read(inode, offset, length)?;
        let range = offset..offset + bytes.len() as u64;
        for ((_, page), cached) in self.unwritten.range(keys(inode, &range)) {
            let to = bytes.iter_mut().skip((page * PAGE).saturating_sub(offset) as usize);
            let from = cached.bytes.iter().skip(offset.saturating_sub(page * PAGE) as usize);
            to.zip(from).for_each(|(to, from)| *to = *from);
        }
        Ok(bytes)
    }

    /// Marks the cached pages of a range as dirty before a write, and saves those that are
    /// inherited.
    pub(crate) fn dirty_cached(&mut self, inode: Inode, range: &Range<u64>) -> io::Result<()> {
        self.unwritten.range_mut(keys(inode, range)).for_each(|(_, page)| page.is_dirty = true);
        self.save_inherited(keys(inode, range))
    }

    /// Marks the cached pages of a file as clean after a sync, without saving them.
    pub(crate) fn clean_cached(&mut self, inode: Inode) {
        let pages = self.unwritten.range_mut((inode, 0)..=(inode, u64::MAX));
        pages.for_each(|(_, page)| page.is_dirty = false);
    }

    /// Notes that the processes which got the errors have ended.
    pub(crate) fn inherit_cached(&mut self) -> io::Result<()> {
        self.failed_maps = FailedMaps::default();
        self.unwritten.values_mut().for_each(|page| page.is_inherited = true);
        self.save_inherited(..)
    }

    /// Turns inherited pages that are dirty into ordinary unsynced writes, as they are on Linux.
    fn save_inherited(&mut self, keys: impl RangeBounds<(Inode, u64)>) -> io::Result<()> {
        let saved = self.unwritten.extract_if(keys, |_, page| page.is_inherited && page.is_dirty);
        for ((inode, page), CachedPage { mut bytes, .. }) in Vec::from_iter(saved) {
            bytes.truncate(self.get(inode)?.attributes.size.saturating_sub(page * PAGE) as usize);
            if !bytes.is_empty() {
                self.write(inode, page * PAGE, &bytes)?;
            }
        }
        Ok(())
    }

    /// Applies a change to these pages too: `bytes` at the start of a range, and zeros after them.
    pub(crate) fn update_cached(&mut self, inode: Inode, range: &Range<u64>, bytes: &[u8]) {
        for ((_, page), cached) in self.unwritten.range_mut(keys(inode, range)) {
            let with_offsets = (page * PAGE..).zip(&mut cached.bytes);
            for (at, byte) in with_offsets.filter(|(at, _)| range.contains(at)) {
                *byte = bytes.get((at - range.start) as usize).copied().unwrap_or(0);
            }
        }
    }
}

/// Returns the keys of the cached pages that a range of a file touches.
fn keys(inode: Inode, bytes: &Range<u64>) -> Range<(Inode, u64)> {
    (inode, pages(bytes).start)..(inode, pages(bytes).end)
}

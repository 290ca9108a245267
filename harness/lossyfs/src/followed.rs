//! Notifies a follower when the data that it looks for in the writes of programs is durable.

use std::collections::BTreeMap;
use std::fmt::Debug;

use crate::journal::Inode;

/// How many bytes of two writes in a row are searched together, on each side: a match may span
/// both.
const SEAM: usize = 32;

/// Searches the writes of programs for numbered items, and is told when those become durable.
pub trait Follower: Debug + Send {
    /// Returns the numbers of the items that these bytes contain.
    fn find(&self, bytes: &[u8]) -> Vec<u64>;

    /// Is called when items have become durable. The program that asked for the sync still waits.
    fn durable(&mut self, found: Vec<u64>);

    /// Is called for items that never became durable: their file was removed, or the disk ended.
    fn lost(&mut self, found: Vec<u64>);
}

/// What a [`Follower`] found in writes that are not durable yet.
#[derive(Debug)]
pub(crate) struct Followed {
    follower: Box<dyn Follower>,
    by_file: BTreeMap<Inode, Vec<u64>>,
    /// The end of the last write to each file, with its last bytes.
    ends: BTreeMap<Inode, (u64, Vec<u8>)>,
}

impl Followed {
    pub(crate) fn new(follower: Box<dyn Follower>) -> Self {
        Self { follower, by_file: BTreeMap::new(), ends: BTreeMap::new() }
    }

    /// Forgets all files.
    pub(crate) fn restart(mut self) -> Self {
        self.report_all_lost();
        self.ends.clear();
        self
    }

    fn report_all_lost(&mut self) {
        let lost: Vec<_> = std::mem::take(&mut self.by_file).into_values().flatten().collect();
        if !lost.is_empty() {
            self.follower.lost(lost);
        }
    }

    /// Searches a write.
    pub(crate) fn wrote(&mut self, inode: Inode, offset: u64, bytes: &[u8]) {
        let mut found = self.follower.find(bytes);
        let (end, last) = self.ends.entry(inode).or_default();
        if *end != offset {
            last.clear();
        }
        // An item may span this write and the one that it continues. Items that lie within one of
        // the two are already counted.
        if !last.is_empty() {
            let before = self.follower.find(last);
            let seam = [last.as_slice(), &bytes[..bytes.len().min(SEAM)]].concat();
            let across = self.follower.find(&seam).into_iter();
            let is_new = |it: &u64| !before.contains(it) && !found.contains(it);
            found.extend(across.filter(is_new).collect::<Vec<_>>());
        }

        last.extend(&bytes[bytes.len().saturating_sub(SEAM)..]);
        last.drain(..last.len().saturating_sub(SEAM));
        *end = offset + bytes.len() as u64;
        if !found.is_empty() {
            self.by_file.entry(inode).or_default().extend(found);
        }
    }

    /// Reports what has become durable: everything in files that have nothing else to lose.
    pub(crate) fn synced(&mut self, is_durable: impl Fn(Inode) -> bool) {
        let mut durable = Vec::new();
        self.by_file.retain(|inode, found| {
            let is_durable = is_durable(*inode);
            if is_durable {
                durable.append(found);
            }
            !is_durable
        });
        if !durable.is_empty() {
            self.follower.durable(durable);
        }
    }

    /// Forgets the writes to a file, which will never be durable.
    pub(crate) fn forget(&mut self, inode: Inode) {
        self.ends.remove(&inode);
        if let Some(lost) = self.by_file.remove(&inode) {
            self.follower.lost(lost);
        }
    }
}

impl Drop for Followed {
    fn drop(&mut self) {
        self.report_all_lost();
    }
}

//! The versions of a register in one order of its writes, and which reads they explain.

use checker_base::history::NEVER;

use super::super::backtracking::hash;
use super::accesses::{Access, INITIAL, Kind};
use super::outlook::{NONE, Outlook};

/// The limits of reads. That of their age is in [`Access::earliest`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Bounds {
    pub(super) limits_age: bool,
    pub(super) versions_behind_max: Option<u32>,
}

#[derive(Clone, Copy, Debug)]
struct Version {
    value: u32,
    /// It was written just before this event.
    written: u32,
    /// The last earlier version with the same value.
    same: u32,
    /// The last earlier version with another value.
    other: u32,
    /// The entry of [`Versions::unexplained`] that its write changed, as it was before.
    unexplained: u32,
}

/// A sequence of versions that grows and shrinks at its end.
pub(super) struct Versions<'a> {
    accesses: &'a [Access],
    bounds: Bounds,
    has_mismatch: bool,
    all: Vec<Version>,
    /// The last version of each value.
    last: Vec<u32>,
    /// For each value, the first read that no closed version explains. A version is closed once it
    /// is certain which reads it explains. Orders that agree in this have the same future.
    unexplained: Vec<u32>,
    /// A hash of `unexplained`, which is updated with each change.
    closed: u128,
}

impl<'a> Versions<'a> {
    pub(super) fn new(accesses: &'a [Access], outlook: &Outlook, bounds: Bounds) -> Self {
        let mut last = vec![NONE; outlook.values.len()];
        last[INITIAL as usize] = 0;
        let first = Version { value: INITIAL, written: 0, same: NONE, other: NONE, unexplained: 0 };
        Self {
            accesses,
            bounds,
            has_mismatch: accesses.iter().any(|access| matches!(access.kind, Kind::Mismatch(_))),
            all: vec![first],
            last,
            unexplained: outlook.values.iter().map(|value| value.first_read).collect(),
            closed: 0,
        }
    }

    /// Returns the number of the next version.
    pub(super) fn len(&self) -> u32 {
        self.all.len() as u32
    }

    /// Returns the value of the latest version.
    pub(super) fn current(&self) -> u32 {
        self.latest().value
    }

    /// Whether a read or a mismatch is right if it completes before the next write.
    pub(super) fn explain(&self, read: &Access) -> bool {
        let version = match read.kind {
            Kind::Read(value) => self.last[value as usize],
            kind if kind.accepts(self.current()) => return true,
            _ => self.latest().other,
        };
        version != NONE && self.is_recent(version, read)
    }

    /// Writes a value just before an event.
    pub(super) fn push(&mut self, value: u32, written: u32, outlook: &Outlook) {
        let number = self.len();
        let other = if value == self.current() { self.latest().other } else { number - 1 };
        let same = std::mem::replace(&mut self.last[value as usize], number);
        self.all.push(Version { value, written, same, other, unexplained: 0 });

        // This write may close an earlier version. Skip the reads that that version explains.
        let Some(closed) = self.closed_last() else { return };
        let value = self.all[closed as usize].value;
        let mut read = self.unexplained[value as usize];
        self.all[number as usize].unexplained = read;
        while read != NONE && self.is_recent(closed, &self.accesses[read as usize]) {
            read = outlook.writes[read as usize].next;
        }
        self.set_unexplained(value, read);
    }

    /// Takes the last write back.
    pub(super) fn pop(&mut self) {
        let Version { value, same, unexplained, .. } = *self.latest();
        if let Some(closed) = self.closed_last() {
            self.set_unexplained(self.all[closed as usize].value, unexplained);
        }
        self.last[value as usize] = same;
        self.all.pop();
    }

    /// Hashes everything that decides which reads will be explained.
    pub(super) fn fingerprint(&self, work: &mut u64) -> u128 {
        let open = self.closed_last().map_or(0, |closed| closed + 1)..self.len();
        *work += open.len() as u64;
        let of_version = |number: u32| {
            let (replaced, _) = self.ends(number);
            hash(3, number, replaced) ^ hash(4, number, self.all[number as usize].value)
        };
        // A mismatch may have seen the last other value, even if its version is closed.
        let other = Some(self.latest().other).filter(|other| self.has_mismatch && *other != NONE);
        let (replaced, outdated) = other.map_or((0, 0), |other| self.ends(other));
        open.fold(self.closed ^ hash(5, replaced, outdated), |sum, number| sum ^ of_version(number))
    }

    /// Whether a read may return this version within the bounds.
    fn is_recent(&self, version: u32, read: &Access) -> bool {
        let (replaced, outdated) = self.ends(version);
        read.earliest <= replaced && read.invoked < outdated
    }

    /// Returns when a version was replaced and when it fell too far behind, if that matters.
    fn ends(&self, version: u32) -> (u32, u32) {
        let written = |later: Option<u32>| {
            let next = later.and_then(|later| self.all.get(version as usize + later as usize + 1));
            next.map_or(NEVER, |next| next.written)
        };
        let replaced = if self.bounds.limits_age { written(Some(0)) } else { NEVER };
        let too_far_behind = written(self.bounds.versions_behind_max);
        (replaced, too_far_behind)
    }

    /// Returns the version that the last write closed: the one that it replaced, or with a limit of
    /// versions, the one that it put too far behind.
    fn closed_last(&self) -> Option<u32> {
        self.len().checked_sub(2)?.checked_sub(self.bounds.versions_behind_max.unwrap_or(0))
    }

    fn set_unexplained(&mut self, value: u32, read: u32) {
        let before = std::mem::replace(&mut self.unexplained[value as usize], read);
        self.closed ^= hash(2, value, before) ^ hash(2, value, read);
    }

    fn latest(&self) -> &Version {
        &self.all[self.all.len() - 1]
    }
}

//! Dependencies that contradict each other in one order of the versions.

use checker_base::history::ValueId;
use checker_base::proof::Dependency;

use super::super::budget::{Budget, LimitReached};
use super::super::versions::NONE;
use super::commit_order::CommitOrder;
use super::facts::{Facts, Read};

/// A dependency between two nodes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) kind: Dependency,
    pub(super) key: u32,
    /// As in [`checker_base::proof::Edge`].
    pub(super) value: ValueId,
    /// The node whose version comes before that of `to`; [`NONE`] for the initial version, and for
    /// dependencies that need no order of versions.
    pub(super) older: u32,
}

/// A cycle of dependencies that the level forbids.
pub(super) type Conflict = Vec<Link>;

impl Link {
    pub(super) fn read(read: &Read) -> Self {
        let Read { source, reader, key, value, .. } = *read;
        Self { from: source, to: reader, kind: Dependency::WriteRead, key, value, older: NONE }
    }

    pub(super) fn overwrite(facts: &Facts, key: u32, from: u32, to: u32) -> Self {
        let value = facts.write(from, key).map_or(ValueId::NIL, |write| write.value);
        Self { from, to, kind: Dependency::WriteWrite, key, value, older: from }
    }

    /// The reader of a version missed a later one.
    pub(super) fn miss(facts: &Facts, read: &Read, to: u32) -> Self {
        let value = facts.write(to, read.key).map_or(ValueId::NIL, |write| write.value);
        let from = read.reader;
        let kind = Dependency::ReadWrite;
        Self { from, to, kind, key: read.key, value, older: read.source }
    }

    pub(super) fn process(from: u32, to: u32) -> Self {
        let kind = Dependency::Process;
        let value = ValueId::NIL;
        Self { from, to, kind, key: NONE, value, older: NONE }
    }

    /// Returns the order of two writers that the dependency rests on, if another order is possible.
    pub(super) fn assumption(&self, facts: &Facts) -> Option<(u32, u32)> {
        let rests_on_order = matches!(self.kind, Dependency::WriteWrite | Dependency::ReadWrite);
        let is_open = rests_on_order && !facts.is_known(self.key, self.older, self.to);
        is_open.then_some((self.older, self.to))
    }
}

/// What a search for conflicts works on.
pub(super) struct Attempt<'a> {
    pub(super) facts: &'a Facts,
    pub(super) order: &'a CommitOrder,
    pub(super) steps: &'a mut Budget,
}

impl Attempt<'_> {
    pub(super) fn step(&mut self) -> Result<(), LimitReached> {
        self.steps.spend(1)
    }
}

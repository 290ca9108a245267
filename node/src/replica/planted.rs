//! The planted bugs of a replica: what it does wrong with correct effects of the core. [`Bug`] says
//! where each bug was seen.

use std::time::Duration;

use super::state::{Replica, Waiting};
use super::ticker::Ticker;
use crate::bug::Bug;
use crate::client::{Request, Response};
use crate::error::Error;
use crate::id::LogIndex;
use crate::kv::{self, Command, Limits, Proposal, Store};
use crate::raft::Effects;

/// The latency from which on `io-out-of-order` lets the next write overtake one.
const SLOW_SYNC: Duration = Duration::from_millis(50);
/// `apply-nondeterminism` skips about one in this many commands.
const SKIP_ONE_IN: u64 = 64;

impl Replica {
    /// Acknowledges every write that is in the node's own log, with `ack-before-commit`.
    pub(super) fn maybe_acknowledge_early(&mut self) {
        if self.bug != Some(Bug::AckBeforeCommit) {
            return;
        }
        let is_write = |waiting: &Waiting| {
            use Proposal::{Once, Plain};
            let Request::Propose(Plain(command) | Once { command, .. }) = &waiting.request else {
                return false;
            };
            matches!(command, Command::Write { .. })
        };
        let writes = self.waiting.extract_if(.., |_, waiting| is_write(waiting));
        for (_, waiting) in writes {
            waiting.reply.send(Response::Outcome(Ok(kv::Answer::Done)));
        }
    }

    /// Takes a snapshot that names an entry before its state has it, with
    /// `applied-index-not-atomic`.
    pub(super) fn maybe_snapshot_early(&mut self, index: LogIndex) {
        if self.bug == Some(Bug::AppliedIndexNotAtomic) {
            self.maybe_snapshot(index);
        }
    }

    /// Decodes the state of a snapshot. `partial-snapshot-loaded` makes do with the readable part.
    pub(super) fn restore(&self, data: &[u8]) -> Result<Store, Error> {
        match Store::restore(data) {
            Err(_) if self.bug == Some(Bug::PartialSnapshotLoaded) => Ok(Store::restore_part(data)),
            restored => Ok(restored?),
        }
    }

    /// Applies a command to the state machine.
    pub(super) fn apply_proposal(
        &mut self,
        index: LogIndex,
        proposal: &Proposal,
        limits: &Limits,
    ) -> kv::Outcome {
        match (self.bug, proposal) {
            (Some(Bug::RetryAppliedTwice), Proposal::Once { command, .. }) => {
                self.store.apply_within(limits, index.0, &Proposal::Plain(command.clone()))
            }
            (Some(Bug::ApplyNondeterminism), Proposal::Plain(_)) if self.skips_command() => {
                Ok(kv::Answer::Done)
            }
            _ => self.store.apply_within(limits, index.0, proposal),
        }
    }

    /// Whether the node's own clock says that a command has no effect.
    fn skips_command(&self) -> bool {
        let microseconds = self.trace.now() / 1_000;
        microseconds.is_multiple_of(SKIP_ONE_IN)
    }

    /// Executes a batch whose changes are durable. `io-out-of-order` keeps one whose write was
    /// slow until after the next write.
    pub(super) fn complete(
        &mut self,
        mut effects: Effects,
        restored: Option<Store>,
        ticker: &mut Ticker,
    ) -> Result<(), Error> {
        if self.bug != Some(Bug::IoOutOfOrder) || restored.is_some() {
            return self.execute_durable(effects, restored, ticker);
        }
        // The trace stays in order: it says why changes were made.
        self.trace.write(std::mem::take(&mut effects.trace))?;
        let has_written = !effects.log.is_empty();
        let is_slow = has_written && self.storage.sync_times().last() >= SLOW_SYNC;
        if is_slow && self.overtaken.is_none() {
            self.overtaken = Some(effects);
            return Ok(());
        }
        self.execute_durable(effects, None, ticker)?;
        if has_written && let Some(overtaken) = self.overtaken.take() {
            self.execute_durable(overtaken, None, ticker)?;
        }
        Ok(())
    }
}

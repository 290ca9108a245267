//! Executes the effects of the core, in the order that [`Effects`] prescribes.

use super::state::{DiskSpace, Replica};
use super::ticker::Ticker;
use crate::error::Error;
use crate::kv::Store;
use crate::raft::{Apply, Effects};
use crate::storage;

/// The number of ticks without new entries after which a node adds its state digest to the trace.
/// It exceeds the heartbeat interval, so that all nodes have applied the same entries by then. So
/// the end of a run has digests that can be compared.
const IDLE_TICKS: u32 = 8;

impl Replica {
    /// Executes the effects of all steps since the last call, as far as the disk has space.
    pub(crate) fn execute(&mut self, ticker: &mut Ticker) -> Result<(), Error> {
        if self.disk_space != DiskSpace::Exhausted {
            self.execute_batches(ticker)?;
        }
        self.maybe_acknowledge_early();
        if let Some(waiter) = self.transfer.take() {
            self.transfer = waiter.maybe_respond(&self.raft);
        }
        if self.disk_space == DiskSpace::Available {
            self.maybe_end_repair()?;
            self.maybe_snapshot(self.applied);
        }
        if self.idle_ticks >= IDLE_TICKS {
            self.trace_state()?;
        }
        Ok(())
    }

    /// Persists and completes each batch in order. If the disk is full, the batch stays in the
    /// queue for a retry.
    fn execute_batches(&mut self, ticker: &mut Ticker) -> Result<(), Error> {
        while let Some(effects) = self.effects.pop_front() {
            // Decode a snapshot before it is persisted: an unreadable one must not replace a
            // readable one.
            let snapshot = effects.apply.iter().find_map(Apply::snapshot);
            let restored = snapshot.map(|snapshot| self.restore(&snapshot.data)).transpose()?;
            match self.persist(&effects) {
                Ok(()) => self.complete(effects, restored, ticker)?,
                Err(storage::Error::NoSpace { .. }) => {
                    self.effects.push_front(effects);
                    self.wait_for_space();
                    return Ok(());
                }
                Err(error) => return Err(error.into()),
            }
        }

        let before = std::mem::replace(&mut self.disk_space, DiskSpace::Available);
        if before != DiskSpace::Available {
            tracing::info!("there is space on the disk again");
        }
        Ok(())
    }

    /// Executes the effects that follow once the changes are durable, in the order that
    /// [`Effects`] prescribes.
    pub(super) fn execute_durable(
        &mut self,
        effects: Effects,
        mut restored: Option<Store>,
        ticker: &mut Ticker,
    ) -> Result<(), Error> {
        let Effects { snapshot, trace, messages, apply, reads, answers, .. } = effects;
        let has_snapshot = snapshot.is_some() || restored.is_some();
        self.trace.write(trace)?;
        for (to, message) in messages {
            self.peers.send(to, message);
        }
        for apply in apply {
            match apply {
                Apply::Entry(commit) => self.apply(commit)?,
                Apply::Restore(snapshot) => {
                    self.store = restored.take().expect("a batch has one snapshot at most");
                    self.applied = snapshot.meta.last_index;
                }
            }
        }
        if has_snapshot {
            // The digest shows whether nodes that load a snapshot have the state of its author.
            self.trace_state()?;
        }
        for read in reads {
            self.respond_to_read(read, ticker);
        }
        for (id, answer) in answers {
            self.respond(id, |node| node.response(answer));
        }
        Ok(())
    }

    /// Responds to the waiting clients with an error and adds the state digest to the trace.
    pub(crate) fn shut_down(mut self, reason: &str) -> Result<(), Error> {
        self.fail_waiting_clients(reason);
        self.trace_state()
    }
}

//! A simulated disk: the state of a node after a crash.

use crate::raft::effects::{Durable, Effects, LogWrite};

/// The durable state of a node.
#[derive(Clone, Debug, Default)]
pub(super) struct Disk {
    pub(super) durable: Durable,
}

impl Disk {
    /// Persists the changes that effects contain.
    pub(super) fn persist(&mut self, effects: &Effects) {
        self.persist_part(effects, usize::MAX);
    }

    /// Persists the first `writes` changes of some effects, because a crash may come between any
    /// two.
    pub(super) fn persist_part(&mut self, effects: &Effects, writes_max: usize) {
        let mut left = writes_max;
        let mut may_write = || {
            let may = left > 0;
            left = left.saturating_sub(1);
            may
        };
        if let Some(hard_state) = effects.hard_state.filter(|_| may_write()) {
            self.durable.hard_state = hard_state;
        }
        if let Some(snapshot) = effects.snapshot.as_ref().filter(|_| may_write()) {
            self.durable.snapshot = Some(snapshot.clone());
        }
        for write in effects.log.iter().take_while(|_| may_write()) {
            write_to(&mut self.durable, write);
        }
        if let Some(keep_from) = effects.compact.filter(|_| may_write()) {
            self.durable.entries.retain(|entry| entry.index >= keep_from);
        }
    }
}

/// Executes a change of the log.
fn write_to(durable: &mut Durable, write: &LogWrite) {
    match write {
        LogWrite::Truncate { from } => {
            let kept = durable.entries.partition_point(|entry| entry.index < *from);
            durable.entries.truncate(kept);
        }
        LogWrite::Append(entry) => {
            let covered = durable.snapshot.as_ref().map(|snapshot| snapshot.meta.last_index);
            let last = durable.entries.last().map(|entry| entry.index);
            let before = last.or(covered).unwrap_or_default();
            assert_eq!(entry.index, before.next(), "no gaps on disk");
            durable.entries.push(entry.clone());
        }
    }
}

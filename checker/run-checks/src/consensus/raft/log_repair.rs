//! Whether a node lacks entries that it may have acknowledged, and knows it.
//!
//! A node whose disk was damaged may start on what is left of its log, if it says so (`repairing`).
//! Until it has committed everything up to the index that it names, it gives no vote and
//! acknowledges nothing. Then no node relies on what it has forgotten, and losing it is no
//! violation. A node that names too low an index, or forgets that it lacks entries, gets no such
//! exemption.

use checker_base::trace::Event;

/// Follows a node's own traces, line by line.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogRepair {
    /// The index that the node has to commit before it is whole again.
    up_to: Option<u64>,
}

impl LogRepair {
    /// Takes the next line of the node's trace.
    pub(super) fn follow(&mut self, event: &Event) {
        let committed = match event {
            Event::Started { .. } => {
                self.up_to = None;
                return;
            }
            Event::Restarted { repairing, snapshot, .. } => {
                self.up_to = *repairing;
                snapshot.map_or(0, |at| at.index)
            }
            Event::Committed { at } | Event::Installed { at, .. } => at.index,
            _ => return,
        };
        self.up_to = self.up_to.filter(|up_to| committed < *up_to);
    }

    /// Whether the node still lacks entries.
    pub(super) fn is_under_way(&self) -> bool {
        self.up_to.is_some()
    }
}

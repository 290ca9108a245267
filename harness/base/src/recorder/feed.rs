//! Passes events to the online checker without ever delaying the recorder.

use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};

use checker_base::history::Event;

/// The recorder's end of the queue.
#[derive(Debug)]
pub struct Feed {
    /// None after the checker has ended or fallen behind.
    queue: Option<SyncSender<Event>>,
    /// The index of the first event that found the queue full.
    behind_at: Option<u64>,
}

impl Feed {
    /// Returns both ends of a queue for this many events.
    pub fn new(capacity: usize) -> (Self, Receiver<Event>) {
        let (queue, events) = sync_channel(capacity);
        (Self { queue: Some(queue), behind_at: None }, events)
    }

    /// Closes the queue. Returns the index of the first event that found it full.
    pub fn close(self) -> Option<u64> {
        self.behind_at
    }

    /// Passes an event to the checker.
    pub fn push(&mut self, event: Event) {
        let Some(queue) = &self.queue else { return };
        let index = event.index;
        let Err(error) = queue.try_send(event) else { return };
        self.queue = None;
        if let TrySendError::Full(_) = error {
            self.behind_at = Some(index);
        }
    }
}

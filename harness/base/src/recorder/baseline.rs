//! Compares the system with its baseline while the history is written.

use checker_base::history::{Cause, Event, EventType, Process, operation_kind};
use checker_timeline::baseline::{Ending, Request, Tracker};

use super::Recorder;

impl Recorder {
    /// Sets the share of the baseline's rate that is enough, before the first fault.
    pub fn set_share_of_baseline(&self, share: f64) {
        self.lock().tracker.set_share(share);
    }

    /// Asks the comparison how the system serves by now.
    pub fn compared<T>(&self, ask: impl FnOnce(&Tracker) -> T) -> T {
        let mut state = self.lock();
        state.tracker.advance(self.now().as_nanos() as u64);
        ask(&state.tracker)
    }
}

pub(super) fn track(tracker: &mut Tracker, event: &Event, cause: Option<Cause>) {
    let Process::Client(id) = event.process else { return tracker.note(event) };
    let cause = cause.unwrap_or(Cause::Error);
    match event.event_type {
        EventType::Invoke => {
            let kind = operation_kind(&event.f, &event.value);
            let key = event.key.as_ref().and_then(|key| key.as_str());
            tracker.begin(event.time, Request { id, kind, key, node: event.node.as_deref() });
        }
        EventType::Ok => tracker.end(event.time, id, Ending::Ok),
        EventType::Fail => tracker.end(event.time, id, Ending::Fail(cause)),
        EventType::Info => tracker.end(event.time, id, Ending::Info(cause)),
    }
}

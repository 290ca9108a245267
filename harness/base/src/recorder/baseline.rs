//! Compares the system with its baseline while the history is written.

use checker_base::history::{Cause, Event, EventType, Process, operation_kind};
use checker_timeline::baseline::{Ending, Request, Tracker};
use checker_timeline::demands::Demands;
use serde_json::json;

use super::{Line, Recorder};

impl Recorder {
    /// Records what the workload demands, before its first fault.
    pub fn record_demands(&self, demands: &Demands) {
        self.lock().tracker.set_demands(demands);
        self.record(Line::nemesis(Demands::F, json!(demands)));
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

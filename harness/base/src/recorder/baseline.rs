//! Compares the system with its baseline while the history is written.

use checker_base::history::{Cause, Event, EventType, Process, operation_kind};
use checker_timeline::baseline::{Ending, Request, Scope, Tracker};
use checker_timeline::demands::Demands;
use serde_json::json;

use super::{Line, Recorder};

/// How the system serves, compared with its baselines.
#[derive(Debug)]
pub struct Comparisons {
    pub of_incidents: Tracker,
    pub of_run: Tracker,
}

impl Recorder {
    /// Records what the workload demands, before its first fault.
    pub fn record_demands(&self, demands: &Demands) {
        self.lock().comparisons.set_demands(demands);
        self.record(Line::nemesis(Demands::F, json!(demands)));
    }

    /// Asks the comparisons how the system serves by now.
    pub fn compared<T>(&self, ask: impl FnOnce(&Comparisons) -> T) -> T {
        let mut state = self.lock();
        let now = self.now().as_nanos() as u64;
        state.comparisons.trackers().for_each(|tracker| tracker.advance(now));
        ask(&state.comparisons)
    }
}

impl Default for Comparisons {
    fn default() -> Self {
        let tracker = |scope| Tracker::new(scope, &Demands::default());
        Self { of_incidents: tracker(Scope::Incident), of_run: tracker(Scope::Run) }
    }
}

impl Comparisons {
    pub(super) fn track(&mut self, event: &Event, cause: Option<Cause>) {
        self.trackers().for_each(|tracker| track(tracker, event, cause));
    }

    fn set_demands(&mut self, demands: &Demands) {
        self.trackers().for_each(|tracker| tracker.set_demands(demands));
    }

    fn trackers(&mut self) -> impl Iterator<Item = &mut Tracker> {
        [&mut self.of_incidents, &mut self.of_run].into_iter()
    }
}

fn track(tracker: &mut Tracker, event: &Event, cause: Option<Cause>) {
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

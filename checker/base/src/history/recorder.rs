//! Records a history in memory, for tests of other projects.

use serde_json::Value;

use super::{Event, EventType, FORBIDDEN, History, Process};

/// Records what clients see. The order of the calls is the order of the events.
///
/// A process has at most one operation open at a time, and is not used again after one that ended
/// *info*.
#[derive(Clone, Debug, Default)]
pub struct Recorder {
    events: Vec<Event>,
}

/// An operation without a completion.
#[derive(Debug)]
#[must_use = "an operation that never ends counts as info"]
pub struct OpenOperation {
    process: u64,
    f: String,
    key: Option<Value>,
    value: Value,
}

impl Recorder {
    /// Creates an empty recorder.
    pub fn new() -> Self {
        Self::default()
    }

    /// Records the invocation of an operation in a history with one object.
    pub fn invoke(&mut self, process: u64, f: &str, value: Value) -> OpenOperation {
        self.begin(OpenOperation { process, f: f.to_string(), key: None, value })
    }

    /// Records the invocation of an operation on a key, which is a text or a number.
    pub fn invoke_on(&mut self, process: u64, f: &str, key: Value, value: Value) -> OpenOperation {
        self.begin(OpenOperation { process, f: f.to_string(), key: Some(key), value })
    }

    fn begin(&mut self, begun: OpenOperation) -> OpenOperation {
        self.push(&begun, EventType::Invoke, begun.value.clone(), None);
        begun
    }

    /// Records that an operation took effect and returned a value.
    pub fn ok(&mut self, begun: OpenOperation, value: Value) {
        self.push(&begun, EventType::Ok, value, None);
    }

    /// Records that the state of the object forbade an operation: an account had too little, a cas
    /// found another value. That says something about the state, and any other failure does not.
    pub fn refuse(&mut self, begun: OpenOperation) {
        self.push(&begun, EventType::Fail, begun.value.clone(), Some(FORBIDDEN));
    }

    /// Records that an operation certainly did not take effect.
    pub fn fail(&mut self, begun: OpenOperation) {
        self.push(&begun, EventType::Fail, begun.value.clone(), None);
    }

    /// Records that the outcome of an operation is unknown.
    pub fn info(&mut self, begun: OpenOperation) {
        self.push(&begun, EventType::Info, begun.value.clone(), None);
    }

    fn push(
        &mut self,
        begun: &OpenOperation,
        event_type: EventType,
        value: Value,
        error: Option<&str>,
    ) {
        let index = self.events.len() as u64;
        self.events.push(Event {
            index,
            time: index,
            process: Process::Client(begun.process),
            event_type,
            f: begun.f.clone(),
            key: begun.key.clone(),
            value,
            node: None,
            error: error.map(str::to_string),
            fault: None,
            stage: None,
        });
    }

    /// Builds the history.
    ///
    /// # Panics
    ///
    /// Panics if a process began an operation while another was open, or was used again after
    /// *info*.
    pub fn history(self) -> History {
        History::pair(self.events).unwrap_or_else(|malformed| {
            panic!("event {} does not fit: {}", malformed.line, malformed.reason)
        })
    }
}

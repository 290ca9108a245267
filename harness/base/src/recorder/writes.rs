//! Counts acknowledged writes, which show that a cluster is available.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use checker_base::history::{Access, Event, EventType, operation_kind};
use tokio::sync::Notify;

use super::{Recorder, State};

/// The number of writes that began after some moment, and succeeded.
#[derive(Debug)]
pub struct WriteCount {
    /// That moment, in nanoseconds since the run began.
    since: u64,
    /// The node whose acknowledgements do not count.
    without: Option<String>,
    count: AtomicU64,
    grown: Notify,
}

impl WriteCount {
    pub fn get(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Waits until there are so many. Only one task may wait.
    pub async fn reaches(&self, goal: u64) {
        while self.get() < goal {
            self.grown.notified().await;
        }
    }
}

impl Recorder {
    /// Counts the writes that begin from now on, until the count is dropped.
    pub fn count_writes(&self, without: Option<String>) -> Arc<WriteCount> {
        let since = self.now().as_nanos() as u64;
        let count =
            Arc::new(WriteCount { since, without, count: AtomicU64::new(0), grown: Notify::new() });
        let mut state = self.state.lock().expect("no thread panics while it records");
        state.write_counts.retain(|count| count.strong_count() > 0);
        state.write_counts.push(Arc::downgrade(&count));
        count
    }
}

impl State {
    /// Counts the completion of an operation that began at `invoked`.
    pub(super) fn count_write(&self, invoked: u64, end: &Event) {
        if self.write_counts.is_empty() || !is_acknowledged_write(end) {
            return;
        }
        for count in self.write_counts.iter().filter_map(|count| count.upgrade()) {
            let is_excluded = count.without.is_some() && count.without == end.node;
            if invoked >= count.since && !is_excluded {
                count.count.fetch_add(1, Ordering::Relaxed);
                count.grown.notify_one();
            }
        }
    }
}

fn is_acknowledged_write(end: &Event) -> bool {
    let access = Access::in_run(operation_kind(&end.f, &end.value), end.key.is_some());
    end.event_type == EventType::Ok && access.may_write()
}

#[cfg(test)]
mod tests {
    use checker_base::history::Process;
    use serde_json::{Value, json};

    use super::super::Line;
    use super::*;

    #[test]
    fn only_later_acknowledged_writes_on_other_nodes_count() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let recorder = Recorder::create(file.path()).unwrap();
        let record = |event_type, (f, value, node): &(&str, Value, &str)| {
            let process = Process::Client(0);
            let node = Some(node.to_string());
            recorder.record(Line { process, event_type, node, ..Line::nemesis(f, value.clone()) });
        };
        let write = ("write", json!(1), "n1");
        record(EventType::Invoke, &write);
        let count = recorder.count_writes(Some("n2".into()));
        record(EventType::Ok, &write);
        for (outcome, operation, counted) in [
            (EventType::Fail, write.clone(), 0),
            (EventType::Ok, ("read", json!(1), "n1"), 0),
            (EventType::Ok, ("write", json!(1), "n2"), 0),
            (EventType::Ok, ("txn", json!([["r", "k0", 1]]), "n1"), 0),
            (EventType::Ok, ("txn", json!([["r", "k0", 1], ["w", "k0", 2]]), "n1"), 1),
            (EventType::Ok, write, 2),
        ] {
            record(EventType::Invoke, &operation);
            record(outcome, &operation);
            assert_eq!(count.get(), counted, "{operation:?}");
        }
    }
}

//! Counts the lines of nodes that a fault waits for.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use regex::Regex;

/// All counts that are being awaited.
#[derive(Clone, Debug, Default)]
pub(crate) struct LogWatches(Arc<Mutex<Vec<Weak<LogWatch>>>>);

/// The number of lines that match a pattern.
#[derive(Debug)]
pub(crate) struct LogWatch {
    nodes: Vec<String>,
    pattern: Regex,
    count: AtomicU64,
}

impl LogWatch {
    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }
}

impl LogWatches {
    /// Counts the matching lines of some nodes from now on, until the watch is dropped.
    pub(crate) fn add(&self, nodes: Vec<String>, pattern: Regex) -> Arc<LogWatch> {
        let watch = Arc::new(LogWatch { nodes, pattern, count: AtomicU64::new(0) });
        let mut watches = self.lock();
        watches.retain(|watch| watch.strong_count() > 0);
        watches.push(Arc::downgrade(&watch));
        watch
    }

    pub(super) fn printed(&self, node: &str, line: &[u8]) {
        for watch in self.lock().iter().filter_map(Weak::upgrade) {
            if watch.nodes.iter().any(|watched| watched == node)
                && watch.pattern.is_match(String::from_utf8_lossy(line).trim_end())
            {
                watch.count.fetch_add(1, Ordering::Relaxed);
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Weak<LogWatch>>> {
        self.0.lock().expect("no thread panics while it matches a line")
    }
}

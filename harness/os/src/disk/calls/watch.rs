//! Watches the file operations of a node: counts them, and holds those that a fault waits for.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use faultline_spec::workload::{FileEvent, FileOperation, FilePattern};

/// The operations that are counted. A crash before `open` is one after the previous operation.
pub const OBSERVED: [FileOperation; 3] =
    [FileOperation::Fsync, FileOperation::Write, FileOperation::Rename];
/// What Linux appends to the path of an open file that has no name any more. No restart reads such
/// a file, so its operations are no crash points.
const UNLINKED: &str = " (deleted)";
/// The most patterns that are counted between two reports.
const PATTERNS_MAX: usize = 500;

/// The number of operations by kind and by the pattern of their file.
pub type OperationCounts = BTreeMap<(FileOperation, String), u64>;

/// Holds one file operation of a node until this is dropped.
#[derive(Debug)]
pub struct Breakpoint {
    on: FileOperation,
    files: FilePattern,
    /// The number of matching operations up to the one that is held.
    left: AtomicU64,
    /// Whether the operation has to return before the node is held.
    pub(super) awaits_return: AtomicBool,
}

impl Breakpoint {
    /// Whether the node has reached the operation.
    pub fn is_hit(&self) -> bool {
        self.left.load(Ordering::SeqCst) == 0 && !self.awaits_return.load(Ordering::SeqCst)
    }

    /// Counts an operation. Returns whether it is the one to hold.
    fn count_down(&self, operation: FileOperation, file: &str) -> bool {
        self.on == operation
            && self.left.load(Ordering::SeqCst) > 0
            && self.files.matches(file)
            && self.left.fetch_sub(1, Ordering::SeqCst) == 1
    }
}

/// Notices an operation of a node, without holding it.
#[derive(Debug)]
pub struct Sighting {
    on: FileOperation,
    has_happened: AtomicBool,
}

impl Sighting {
    pub fn has_happened(&self) -> bool {
        self.has_happened.load(Ordering::Relaxed)
    }
}

#[derive(Debug, Default)]
pub(super) struct Watch {
    sightings: Vec<Weak<Sighting>>,
    breakpoints: Vec<Weak<Breakpoint>>,
    /// None unless operations are counted.
    pub(super) counts: Option<OperationCounts>,
}

impl Watch {
    pub(super) fn add(&mut self, event: &FileEvent) -> Arc<Breakpoint> {
        let files = FilePattern::new(&event.files).expect("the workload was validated");
        let left = AtomicU64::new(event.nth.unwrap_or(1));
        let awaits_return = event.after.into();
        let breakpoint = Arc::new(Breakpoint { on: event.on, files, left, awaits_return });
        self.breakpoints.retain(|breakpoint| breakpoint.strong_count() > 0);
        self.breakpoints.push(Arc::downgrade(&breakpoint));
        breakpoint
    }

    /// Whether the file of such an operation matters.
    pub(super) fn concerns(&self, operation: FileOperation) -> bool {
        self.counts.is_some()
            || self.awaits_sighting()
            || self.breakpoints().any(|breakpoint| breakpoint.on == operation)
    }

    pub(super) fn add_sighting(&mut self, on: FileOperation) -> Arc<Sighting> {
        let sighting = Arc::new(Sighting { on, has_happened: false.into() });
        self.sightings.retain(|sighting| sighting.strong_count() > 0);
        self.sightings.push(Arc::downgrade(&sighting));
        sighting
    }

    pub(super) fn awaits_sighting(&self) -> bool {
        self.sightings.iter().any(|sighting| sighting.strong_count() > 0)
    }

    pub(super) fn see(&self, operation: FileOperation) {
        for sighting in self.sightings.iter().filter_map(Weak::upgrade) {
            sighting.has_happened.fetch_or(sighting.on == operation, Ordering::Relaxed);
        }
    }

    pub(super) fn is_holding(&self) -> bool {
        self.breakpoints().any(|breakpoint| breakpoint.is_hit())
    }

    /// Counts an operation. Returns the breakpoints that hold it.
    pub(super) fn note(&mut self, operation: FileOperation, file: &str) -> Vec<Weak<Breakpoint>> {
        self.see(operation);
        if let Some(counts) = &mut self.counts
            && OBSERVED.contains(&operation)
            && !file.is_empty()
            && !file.ends_with(UNLINKED)
        {
            let key = (operation, FilePattern::generalizing(file));
            if counts.len() < PATTERNS_MAX || counts.contains_key(&key) {
                *counts.entry(key).or_default() += 1;
            }
        }
        let hit = self.breakpoints().filter(|breakpoint| breakpoint.count_down(operation, file));
        hit.map(|breakpoint| Arc::downgrade(&breakpoint)).collect()
    }

    fn breakpoints(&self) -> impl Iterator<Item = Arc<Breakpoint>> {
        self.breakpoints.iter().filter_map(Weak::upgrade)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn breakpoint_holds_only_the_nth_matching_operation() {
        let mut watch = Watch { counts: Some(OperationCounts::new()), ..Watch::default() };
        let event = r#"{"node":"n1","on":"fsync","files":"*.wal","nth":2}"#;
        let breakpoint = watch.add(&serde_json::from_str(event).unwrap());
        let fsync = FileOperation::Fsync;
        let write = FileOperation::Write;
        let calls = [(fsync, "1.wal"), (write, "1.wal"), (fsync, "a"), (fsync, "2.wal")];
        assert_eq!(calls.map(|(on, file)| watch.note(on, file).len()), [0, 0, 0, 1]);
        assert!(watch.is_holding() && watch.note(fsync, "3.wal").is_empty());
        drop(breakpoint);
        assert!(!watch.is_holding());
        assert_eq!(watch.counts.unwrap()[&(fsync, "*.wal".into())], 3);
    }

    #[test]
    fn operations_on_a_deleted_file_are_not_counted() {
        let mut watch = Watch { counts: Some(OperationCounts::new()), ..Watch::default() };
        watch.note(FileOperation::Write, "1.wal (deleted)");
        assert_eq!(watch.counts.unwrap(), OperationCounts::new());
    }
}

//! Decides what becomes of a file operation.

use std::collections::{BTreeMap, BTreeSet};

use faultline_base::random::{Random, stream};
use faultline_spec::workload::{Disk, Disturbance, FileOperation, FilePattern};
use serde::Serialize;

/// The most files that are counted one by one.
const FILES_LISTED_MAX: usize = 20;
/// What stands for the file where an operation concerns all.
const ALL_FILES: &str = "**";

/// The active faults on one node.
#[derive(Debug, Default)]
pub(super) struct Rules {
    active: Vec<Rule>,
    /// The number of the latest start of the node. None in a simulation.
    incarnation: Option<u64>,
    /// How often the program asked for operations that no filter sees, which it was refused.
    pub(super) refused: u64,
    /// The number of the last call of each thread that was decided about while it was intercepted.
    pub(super) last_calls: BTreeMap<u32, i64>,
}

#[derive(Debug)]
struct Rule {
    id: String,
    fault: Disk,
    files: FilePattern,
    random: Random,
    counts: Counts,
    /// Whether it lets all operations pass for now.
    is_suspended: bool,
}

/// What a fault did to the operations of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// How many operations concerned the files of the fault.
    pub matched: u64,
    /// How many of them it disturbed.
    pub disturbed: u64,
    /// How many of those came after the latest start of the node.
    #[serde(skip)]
    pub disturbed_since_start: u64,
    /// The starts of the node that it disturbed.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub incarnations: BTreeSet<u64>,
    /// How many it disturbed in each file, for the first [`FILES_LISTED_MAX`].
    pub files: BTreeMap<String, u64>,
    /// How often the program asked for asynchronous operations since it first started. The response
    /// was that the kernel has none.
    #[serde(skip_serializing_if = "is_zero")]
    pub asynchronous_refused: u64,
    /// How many failed syncs lost the unsynced writes, and how many should have but could not.
    #[serde(skip)]
    pub lost: u64,
    #[serde(skip)]
    pub not_lost: u64,
    /// How many writes it should have shortened, but had to execute in full. They are not counted
    /// as disturbed.
    #[serde(skip)]
    pub not_shortened: u64,
    #[serde(skip)]
    last_file: String,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl Rules {
    pub(super) fn begin(&mut self, id: &str, fault: &Disk, seed: u64) {
        let files = FilePattern::new(&fault.files).expect("a workload with another is refused");
        let random = stream(seed, "disk");
        let id = id.to_string();
        let fault = fault.clone();
        let counts = Counts::default();
        self.active.push(Rule { id, fault, files, random, counts, is_suspended: false });
    }

    /// Suspends all faults. Their counts stay until each ends.
    pub(super) fn suspend(&mut self) {
        self.active.iter_mut().for_each(|rule| rule.is_suspended = true);
    }

    /// Reactivates all faults, for a new process of the node.
    pub(super) fn resume(&mut self, incarnation: u64) {
        self.incarnation = Some(incarnation);
        for rule in &mut self.active {
            rule.is_suspended = false;
            rule.counts.disturbed_since_start = 0;
        }
    }

    /// Whether any active fault satisfies a predicate.
    pub(super) fn any(&self, is_meant: impl Fn(&Disk) -> bool) -> bool {
        self.active().any(|rule| is_meant(&rule.fault))
    }

    /// Whether an active fault has disturbed the node since its latest start.
    pub(super) fn has_disturbed_start(&self) -> bool {
        self.active().any(|rule| rule.counts.disturbed_since_start > 0)
    }

    /// Counts a write that a full disk lets pass.
    pub(super) fn note_overwrite(&mut self) {
        let full = self.active.iter_mut().filter(|rule| rule.fault.is_full_disk());
        full.for_each(|rule| rule.counts.matched += 1);
    }

    /// Returns the faults that are not suspended.
    fn active(&self) -> impl Iterator<Item = &Rule> {
        self.active.iter().filter(|rule| !rule.is_suspended)
    }

    pub(super) fn end(&mut self, id: &str) -> Option<Counts> {
        let place = self.active.iter().position(|rule| rule.id == id)?;
        let counts = self.active.remove(place).counts;
        if self.active.is_empty() {
            self.last_calls.clear();
        }
        Some(Counts { asynchronous_refused: self.refused, ..counts })
    }

    pub(super) fn counts(&self, id: &str) -> Counts {
        let rule = self.active.iter().find(|rule| rule.id == id);
        rule.map(|rule| rule.counts.clone()).unwrap_or_default()
    }

    /// Whether a fault is active.
    pub(super) fn is_active(&self, id: &str) -> bool {
        self.active().any(|rule| rule.id == id)
    }

    /// Whether an active fault concerns this file.
    pub(super) fn covers(&self, id: &str, file: &str) -> bool {
        self.active().any(|rule| rule.id == id && rule.matches(file))
    }

    /// Whether any active fault concerns this operation.
    pub(super) fn concerns(&self, operation: FileOperation) -> bool {
        self.active().any(|rule| rule.fault.on == operation)
    }

    /// Whether any active fault loses writes.
    pub(super) fn may_lose(&self) -> bool {
        self.active().any(|rule| rule.fault.lose)
    }

    /// Whether this fault loses writes.
    pub(super) fn is_losing(&self, id: &str) -> bool {
        self.active().any(|rule| rule.id == id && rule.fault.lose)
    }

    /// Counts a failed sync that should lose writes.
    pub(super) fn note_loss(&mut self, id: &str, is_lost: bool) {
        let Some(rule) = self.active.iter_mut().find(|rule| rule.id == id) else { return };
        if is_lost {
            rule.counts.lost += 1;
        } else {
            rule.counts.not_lost += 1;
        }
    }

    /// Takes back the last disturbance of a fault, because its write could not be shortened.
    pub(super) fn note_whole_write(&mut self, id: &str) {
        let Some(rule) = self.active.iter_mut().find(|rule| rule.id == id) else { return };
        let counts = &mut rule.counts;
        counts.not_shortened += 1;
        counts.disturbed = counts.disturbed.saturating_sub(1);
        counts.disturbed_since_start = counts.disturbed_since_start.saturating_sub(1);
        if let Some(count) = counts.files.get_mut(&counts.last_file) {
            *count = count.saturating_sub(1);
        }
        counts.files.retain(|_, count| *count > 0);
        if counts.disturbed_since_start == 0 {
            counts.incarnations.retain(|it| Some(*it) != self.incarnation);
        }
    }

    /// Whether a failed fsync of this file loses what was written to it.
    pub(super) fn loses(&self, file: &str) -> bool {
        self.active().any(|rule| rule.fault.lose && rule.matches(file))
    }

    /// Decides about an operation on a file. Returns the disturbance with the id of its fault.
    pub(super) fn decide(
        &mut self,
        operation: FileOperation,
        file: &str,
    ) -> Option<(Disturbance, String)> {
        self.decide_among(operation, file, |_| true)
    }

    /// Like [`Self::decide`], but only among the faults that one mechanism (seccomp or FUSE)
    /// injects.
    pub(super) fn decide_among(
        &mut self,
        operation: FileOperation,
        file: &str,
        applies: impl Fn(&Disk) -> bool,
    ) -> Option<(Disturbance, String)> {
        self.decide_by(file, |rule| {
            rule.fault.on == operation && applies(&rule.fault) && rule.matches(file)
        })
    }

    /// Decides about a sync of all files, which every fault of `fsync` concerns. Some calls cannot
    /// report an error.
    pub(super) fn decide_sync_of_all(&mut self, can_fail: bool) -> Option<(Disturbance, String)> {
        self.decide_by(ALL_FILES, |rule| {
            let is_possible = can_fail || rule.fault.error.is_none();
            rule.fault.on == FileOperation::Fsync && is_possible
        })
    }

    /// Counts an operation for every fault that it concerns. The first fault that chooses it
    /// disturbs it.
    fn decide_by(
        &mut self,
        file: &str,
        concerns: impl Fn(&Rule) -> bool,
    ) -> Option<(Disturbance, String)> {
        let mut decided = None;
        let rules = self.active.iter_mut().filter(|rule| !rule.is_suspended);
        for rule in rules.filter(|rule| concerns(rule)) {
            rule.counts.matched += 1;
            if decided.is_none() && rule.random.chance(rule.fault.share) {
                rule.counts.note(file);
                rule.counts.incarnations.extend(self.incarnation);
                decided = Some((rule.fault.disturbance(), rule.id.clone()));
            }
        }
        decided
    }
}

impl Rule {
    fn matches(&self, file: &str) -> bool {
        self.files.matches(file)
    }
}

impl Counts {
    fn note(&mut self, file: &str) {
        file.clone_into(&mut self.last_file);
        self.disturbed += 1;
        self.disturbed_since_start += 1;
        if self.files.len() < FILES_LISTED_MAX || self.files.contains_key(file) {
            *self.files.entry(file.to_string()).or_default() += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fault(written: &str) -> Disk {
        serde_json::from_str(written).unwrap()
    }

    #[test]
    fn write_that_was_executed_in_full_is_not_disturbed() {
        let mut rules = Rules::default();
        let fault = serde_json::from_str(r#"{"node":"n1","on":"write","short":true}"#).unwrap();
        rules.begin("f1", &fault, 0);
        rules.resume(1);
        rules.decide(FileOperation::Write, "log").unwrap();
        rules.note_whole_write("f1");
        let counts = rules.end("f1").unwrap();
        assert_eq!((counts.matched, counts.disturbed, counts.not_shortened), (1, 0, 1));
        assert!(counts.files.is_empty() && counts.incarnations.is_empty(), "{counts:?}");
    }

    #[test]
    fn only_the_operations_and_files_of_a_fault_are_disturbed() {
        let mut rules = Rules::default();
        let eio = fault(r#"{"node":"n1","files":"*.wal","on":"fsync","error":"EIO"}"#);
        rules.begin("f1", &eio, 7);
        let wal = |rules: &mut Rules| rules.decide(FileOperation::Fsync, "1.wal");
        assert_eq!(wal(&mut rules), Some((eio.disturbance(), "f1".into())));
        assert_eq!(rules.decide(FileOperation::Write, "1.wal"), None);
        assert_eq!(rules.decide(FileOperation::Fsync, "lock"), None);
        assert_eq!(rules.decide(FileOperation::Fsync, "old/1.wal"), None);
        let counts = rules.end("f1").unwrap();
        assert_eq!((counts.matched, counts.disturbed, counts.files["1.wal"]), (1, 1, 1));
        assert_eq!((wal(&mut rules), rules.end("f1")), (None, None));
    }

    #[test]
    fn released_faults_disturb_nothing_and_keep_their_counts() {
        let mut rules = Rules::default();
        rules.begin("f1", &fault(r#"{"node":"n1","on":"fsync","stall":true}"#), 7);
        assert!(rules.decide(FileOperation::Fsync, "x").is_some() && rules.is_active("f1"));
        rules.suspend();
        assert!(rules.decide(FileOperation::Fsync, "x").is_none() && !rules.is_active("f1"));
        assert_eq!(rules.end("f1").unwrap().disturbed, 1);
    }

    #[test]
    fn seed_chooses_the_calls_that_fail() {
        let disturbed = |seed| {
            let mut rules = Rules::default();
            let some = r#"{"node":"n1","on":"write","delay":"1ms","share":"30%"}"#;
            rules.begin("f1", &fault(some), seed);
            let writes = (0..1_000).map(|_| rules.decide(FileOperation::Write, "a/b").is_some());
            writes.collect::<Vec<_>>()
        };
        let hits = disturbed(7).into_iter().filter(|hit| *hit).count();
        assert!((250..350).contains(&hits), "{hits}");
        assert_eq!(disturbed(7), disturbed(7));
        assert_ne!(disturbed(7), disturbed(8));
    }
}

//! The last read of every node. Eventually consistent objects are checked by them: each node must
//! know everything in the end, however late it learned it.
//!
//! In a run, these are the reads after the heal. Other histories mark them with the field `final`,
//! or else they began after the last change had ended. Where no nodes are recorded, each process
//! counts as one.
//!
//! It is unknown how long a node takes to learn of a change. So a read that lacks something is late
//! enough to prove a loss only if nothing had changed for a while: neither the object, nor what any
//! node returned. Time in which the host was slow does not count. The field `final` says that the
//! test has waited for long enough.

use std::collections::{BTreeMap, BTreeSet};

use checker_base::history::Object;
use checker_base::history::{Field, History, NEVER, Operation, Outcome, ValueId, View};

use super::host::Host;

/// How long nothing may have changed before a read that proves a loss, in nanoseconds.
const LEARNING_MAX: u64 = 5_000_000_000;

/// Explains why a late read proves a loss, and what to do if it does not.
const WAITED: &str = "Nothing had changed for 5 s before. Nodes that may take longer \
                                 must be read later; in a run, by a longer `recovers_within`.";

/// Explains why a read with the field `final` proves a loss.
const MARKED: &str = "The history marks it as final, so the node had time to catch up.";

/// Says why an early read proves no loss.
pub const MAY_LEARN: &str = "a node was behind in its last read, and may have caught up \
     later: less than 5 s had passed since the last change, or the host was slow";

/// The time from which on nothing changes any more.
pub struct QuietTime {
    /// The first event after the last change; [`NEVER`] if a run ended before its final reads.
    since: u32,
    /// When the last change had ended.
    begin: u64,
    host: Host,
    /// The field `final`, if any read has it.
    marks: Option<Field>,
}

/// The last reads of an object.
#[derive(Default)]
pub struct LastReads {
    /// Those that succeeded, in order of invocation.
    pub reads: Vec<LastRead>,
    /// Why they prove nothing, if they do not.
    pub doubt: Option<String>,
    /// All reads that succeeded with the field `final`, if the last reads were found by it.
    pub marked: Option<Vec<u32>>,
}

impl LastReads {
    /// Explains why these reads prove a loss.
    pub fn why_late(&self) -> &'static str {
        if self.marked.is_some() { MARKED } else { WAITED }
    }
}

/// The last read of a node.
pub struct LastRead {
    pub place: u32,
    /// Whether the node had enough time to learn of all changes.
    pub is_late: bool,
}

impl QuietTime {
    /// Finds the last change. The host is slow beyond the limit `slow_host`.
    pub fn of(history: &History, slow_host: Option<u64>) -> Self {
        let operations = history.operations();
        let host = Host::of(history, slow_host);
        if let Some(phase) = history.phase("final-reads") {
            // A run that found a node behind after the heal has not written since.
            let begin = phase.value["quiet_since"].as_u64().unwrap_or(phase.time);
            let first = begun_before(history, begin).len();
            let since = operations.get(first).map_or(NEVER, |operation| operation.invoked);
            return Self { since, begin, host, marks: None };
        }
        if history.phase("drive").is_some() {
            return Self { since: NEVER, begin: 0, host, marks: None };
        }

        // In any other history, the quiet time begins when the last change has ended.
        let read = history.function("read");
        let with_ends = operations.iter().zip(history.ends());
        let changes = with_ends.filter(|(operation, _)| Some(operation.function) != read);
        let ends =
            changes.map(|(operation, end)| if end == NEVER { operation.invoked } else { end });
        let last = ends.max();
        Self {
            since: last.unwrap_or(0),
            begin: last.map_or(0, |end| history.time(end as usize)),
            host,
            marks: marks(history),
        }
    }

    /// Like [`Self::of`], for a history that marks its final reads.
    pub fn of_marked(history: &History) -> Option<Self> {
        marks(history)?;
        let quiet = Self::of(history, None);
        if quiet.marks.is_some() { Some(quiet) } else { None }
    }

    /// Finds the last reads of an object.
    pub fn last_reads(&self, history: &History, object: &Object<'_>) -> LastReads {
        self.marked_reads(history, object).unwrap_or_else(|| self.quiet_reads(history, object))
    }

    /// Finds the last read of each node that has a final one. Returns nothing if none has.
    pub fn marked_reads(&self, history: &History, object: &Object<'_>) -> Option<LastReads> {
        let marks = self.marks.as_ref()?;
        let read = history.function("read");
        let mut readers = BTreeSet::new();
        let mut last = BTreeMap::new();
        let mut marked = Vec::new();
        for (place, operation) in object.iter().filter(|(_, it)| Some(it.function) == read) {
            let reader = reader(history.view(place as usize));
            let is_marked = marks.is_set(place as usize);
            if is_marked {
                readers.insert(reader);
            }
            if operation.outcome == Outcome::Ok && readers.contains(&reader) {
                last.insert(reader, place);
                if is_marked {
                    marked.push(place);
                }
            }
        }
        if readers.is_empty() {
            return None;
        }

        let mut reads: Vec<_> =
            last.values().map(|&place| LastRead { place, is_late: true }).collect();
        reads.sort_unstable_by_key(|read| read.place);
        let failed =
            readers.iter().filter(|reader| !last.contains_key(reader)).find_map(|(node, _)| *node);
        let doubt = match failed {
            Some(node) => Some(format!("the last read of {node} failed")),
            None if reads.is_empty() => Some("no final read succeeded".into()),
            None => None,
        };
        Some(LastReads { reads, doubt, marked: Some(marked) })
    }

    /// Finds the last read of each node after the last change.
    fn quiet_reads(&self, history: &History, object: &Object<'_>) -> LastReads {
        let read = history.function("read");
        let mut last = BTreeMap::new();
        let mut responses = BTreeMap::new();
        let mut changed = self.begin;
        for (place, operation) in object.iter() {
            if Some(operation.function) == read && operation.invoked >= self.since {
                let reader = reader(history.view(place as usize));
                last.insert(reader, place);
                if operation.outcome != Outcome::Ok {
                    continue;
                }
                // A node whose response changes is still catching up, which restarts the wait.
                let response = content(history, operation.value);
                if responses.get(&reader).is_some_and(|before| *before != response) {
                    changed = changed.max(history.time(operation.completed as usize));
                }
                responses.insert(reader, response);
            }
        }

        let mut reads = LastReads::default();
        for ((node, _), place) in last {
            let operation = &history.operations()[place as usize];
            match (operation.outcome, node) {
                (Outcome::Ok, _) => {
                    let is_late = self.is_late(changed, history.time(operation.invoked as usize));
                    reads.reads.push(LastRead { place, is_late });
                }
                (_, Some(node)) => reads.doubt = Some(format!("the last read of {node} failed")),
                // A process ends with an operation of unknown outcome.
                (_, None) => {}
            }
        }
        reads.reads.sort_unstable_by_key(|read| read.place);
        if reads.reads.is_empty() {
            reads.doubt.get_or_insert_with(|| "nothing was read after the last change".into());
        }
        reads
    }

    /// Whether nodes had enough time between the last change and a read.
    fn is_late(&self, changed: u64, read: u64) -> bool {
        let waited = read.saturating_sub(changed);
        waited >= LEARNING_MAX
            && waited.saturating_sub(self.host.slow(changed, read)) >= LEARNING_MAX
    }
}

/// Returns the operations of the workload. A run repeats its final reads as often as it must, so
/// these would flatter every metric that is divided by the number of operations.
pub fn before_final_reads(history: &History) -> &[Operation] {
    match history.phase("final-reads") {
        Some(phase) => begun_before(history, phase.time),
        None => history.operations(),
    }
}

fn begun_before(history: &History, time: u64) -> &[Operation] {
    let operations = history.operations();
    &operations[..operations.partition_point(|it| history.time(it.invoked as usize) < time)]
}

fn marks(history: &History) -> Option<Field> {
    Some(history.field("final")).filter(|marks| !marks.is_absent())
}

/// The value of a read. Sets have no order.
fn content(history: &History, value: ValueId) -> Vec<ValueId> {
    let mut content = history.values().list(value).map_or_else(|| vec![value], <[_]>::to_vec);
    content.sort_unstable_by_key(|id| id.number());
    content
}

/// The node that was read, or the process if no node is recorded.
fn reader(view: View<'_>) -> (Option<&str>, u64) {
    match view.node() {
        Some(node) => (Some(node), 0),
        None => (None, view.process()),
    }
}

/// Names who read: `n3`, or `process 3`.
pub fn reader_name(view: View<'_>) -> String {
    view.node().map_or_else(|| view.client().to_string(), checker_base::text::name)
}

/// Like [`reader_name`], for a fingerprint, which must not depend on the names of clients.
pub fn reader_in_fingerprint(view: View<'_>) -> String {
    view.node().map_or_else(|| format!("process {}", view.process()), checker_base::text::name)
}

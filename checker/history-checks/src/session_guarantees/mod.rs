//! Session guarantees (Terry et al., PDIS 1994): a process never observes that its own reads or
//! writes were undone.
//!
//! A session is a process, which ends with an operation of unknown outcome. Each key is checked
//! alone, in the order of its versions (`versions/` describes the assumed order):
//!
//! * *read your writes*: a read returns nothing older than what the process wrote before;
//! * *monotonic reads*: a read returns nothing older than what the process read before;
//! * *monotonic writes*: a write makes no version older than an earlier write of the process did;
//! * *writes follow reads*: a write makes no version older than what the process read before.
//!
//! The last two hold by assumption if writes are ordered by real time. So they are checked only for
//! lists and for growing integers. Writes that overlap in time must have one order for all
//! sessions (`write_order.rs`). Guarantees across keys are causal consistency, which is not
//! checked.

mod write_order;

use std::collections::{BTreeMap, HashMap};

use checker_base::history::{History, Outcome, View};
use checker_base::report::findings::{Findings, evidence};
use checker_base::report::{CheckReport, Fingerprint, Violation};
use checker_base::text::{
    counted, describe_end, describe_interval, describe_operation, describe_process,
};
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::json;

use self::write_order::{Constraint, Link};
use super::versions::{Access, Kind, Order, Version, Versions, unreadable_step};

/// Name of the check.
pub const NAME: &str = "session-guarantees";

/// A session guarantee.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Guarantee {
    ReadYourWrites,
    MonotonicReads,
    MonotonicWrites,
    WritesFollowReads,
}

impl Guarantee {
    const ALL: [Self; 4] = [
        Self::ReadYourWrites,
        Self::MonotonicReads,
        Self::MonotonicWrites,
        Self::WritesFollowReads,
    ];

    /// What a read must keep of the earlier reads and of the earlier writes of its process.
    const OF_READS: [Self; 2] = [Self::MonotonicReads, Self::ReadYourWrites];
    /// What a write must keep of the earlier reads and of the earlier writes of its process.
    const OF_WRITES: [Self; 2] = [Self::WritesFollowReads, Self::MonotonicWrites];

    fn name(self) -> &'static str {
        match self {
            Self::ReadYourWrites => "read your writes",
            Self::MonotonicReads => "monotonic reads",
            Self::MonotonicWrites => "monotonic writes",
            Self::WritesFollowReads => "writes follow reads",
        }
    }

    /// The name of its violations in the report.
    fn broken(self) -> &'static str {
        match self {
            Self::ReadYourWrites => "own writes not read",
            Self::MonotonicReads => "reads of older values",
            Self::MonotonicWrites => "writes ordered before earlier ones",
            Self::WritesFollowReads => "writes ordered before earlier reads",
        }
    }
}

/// Checks all four guarantees.
pub fn check(history: &History) -> CheckReport {
    evaluate(NAME, history, &Guarantee::ALL)
}

/// Checks some of the guarantees.
pub(super) fn evaluate(name: &str, history: &History, guarantees: &[Guarantee]) -> CheckReport {
    let mut sessions = Sessions {
        versions: Versions::of(history),
        known: HashMap::default(),
        expected: HashMap::default(),
        constraints: Vec::new(),
        violated: FxHashSet::default(),
        guarantees,
        findings: Findings::default(),
        checked: [0; 4],
        unknown: 0,
        first_unknown: None,
    };
    for number in 0..sessions.versions.accesses().len() {
        let access = sessions.versions.accesses()[number];
        sessions.take(number as u32, &access);
    }
    sessions.order_writes();
    sessions.report(name, Vec::from_iter(unreadable_step(history)))
}

/// The newest version that a process wrote or read, with the number of the access.
#[derive(Clone, Copy)]
struct Newest {
    version: Version,
    access: u32,
}

/// What a process knows of one key.
#[derive(Clone, Copy, Default)]
struct Known {
    /// The newest version that it read.
    read: Option<Newest>,
    /// The newest version that it wrote.
    written: Option<Newest>,
    /// The version of its last read.
    last_read: Option<Newest>,
    /// The version of its last write.
    last_written: Option<Newest>,
}

struct Sessions<'a> {
    versions: Versions<'a>,
    /// By process and key.
    known: FxHashMap<u64, Known>,
    /// For lists without an order, by process and key: the last read and the appends since.
    expected: FxHashMap<u64, Vec<u32>>,
    /// The orders that sessions need of writes that overlap.
    constraints: Vec<Constraint>,
    /// The keys with a violation.
    violated: FxHashSet<u32>,
    guarantees: &'a [Guarantee],
    findings: Findings,
    /// How many accesses were compared, by guarantee.
    checked: [usize; 4],
    /// The number of accesses without a known version.
    unknown: usize,
    first_unknown: Option<String>,
}

impl Sessions<'_> {
    /// Checks the next access against the earlier ones of its session.
    fn take(&mut self, number: u32, access: &Access) {
        let operation = self.versions.operation(access);
        // The process and the key, packed into one number.
        let session = u64::from(operation.process) << 32 | u64::from(access.key);
        let is_ok = operation.outcome == Outcome::Ok;
        // A write of unknown outcome took effect if a read shows it. Integers do not name writers.
        let is_seen = |version: Version| {
            version.by != u64::MAX && self.versions.order(access.key) != Order::Growth
        };
        match self.versions.version(number as usize) {
            Ok(version) if is_ok || is_seen(version) => {
                self.take_version(session, Newest { version, access: number }, access);
            }
            Err(reason) if is_ok => self.note_unknown(access, reason),
            _ => {}
        }
        if is_ok && self.versions.is_forked(access.key) {
            self.take_elements(session, number, access);
        }
    }

    /// Records the version of an access, and compares it with what the session knew before.
    fn take_version(&mut self, session: u64, now: Newest, access: &Access) {
        let entry = self.known.entry(session).or_default();
        let known = *entry;
        let (newest, last, [of_read, of_written]) = match access.kind {
            Kind::Read => (&mut entry.read, &mut entry.last_read, Guarantee::OF_READS),
            _ => (&mut entry.written, &mut entry.last_written, Guarantee::OF_WRITES),
        };
        *last = Some(now);
        if newest.is_none_or(|known| now.version.from >= known.version.from) {
            *newest = Some(now);
        }

        let is_timed = self.versions.order(access.key) == Order::RealTime;
        // With the order of real time a process's next write is newer by assumption.
        if access.kind == Kind::Read || !is_timed {
            self.compare(of_read, now, known.read);
            self.compare(of_written, now, known.written);
        }
        if is_timed {
            self.constrain(of_read, access.key, now, known.last_read);
            self.constrain(of_written, access.key, now, known.last_written);
        }
    }

    /// Reports a violation if the version of an access undoes one that the session knew.
    fn compare(&mut self, guarantee: Guarantee, now: Newest, known: Option<Newest>) {
        let Some(known) = known else { return };
        if !self.guarantees.contains(&guarantee) {
            return;
        }
        self.checked[guarantee as usize] += 1;
        // A write must create a newer version; a read may return the same one again.
        let undone = match guarantee {
            Guarantee::MonotonicReads | Guarantee::ReadYourWrites => {
                now.version.is_older_than(known.version)
            }
            Guarantee::MonotonicWrites | Guarantee::WritesFollowReads => {
                now.version.is_not_newer_than(known.version)
            }
        };
        if undone {
            let versions = &self.versions;
            let now = now.access as usize;
            let known = known.access as usize;
            self.violated.insert(versions.accesses()[now].key);
            self.findings.add(guarantee.broken(), || {
                let (why, shown) = versions.why_older(now, known);
                broken(versions, guarantee, known, now, why, shown)
            });
        }
    }

    /// Notes the order that a guarantee needs of two writes, unless real time gives it.
    fn constrain(&mut self, guarantee: Guarantee, key: u32, now: Newest, last: Option<Newest>) {
        let Some(last) = last else { return };
        if !self.guarantees.contains(&guarantee) {
            return;
        }

        let last_value = self.versions.identity(last.access as usize);
        let new_value = self.versions.identity(now.access as usize);
        if last_value != new_value && !last.version.is_older_than(now.version) {
            let accesses = [last.access, now.access];
            let values = [(last_value, last.version), (new_value, now.version)];
            self.constraints.push(Constraint { guarantee, key, accesses, values });
        }
    }

    /// Checks that one order of the writes of each key fits all sessions.
    fn order_writes(&mut self) {
        self.constraints.retain(|constraint| !self.violated.contains(&constraint.key));
        self.constraints.sort_by_key(|constraint| constraint.key);
        let of_keys = self.constraints.chunk_by(|a, b| a.key == b.key);
        for cycle in of_keys.filter_map(write_order::cycle) {
            let constraints = cycle.iter().filter_map(|link| match link {
                Link::Session(constraint) => Some(constraint),
                Link::RealTime(_) => None,
            });
            let end = |of: &&Constraint| {
                let access = &self.versions.accesses()[of.accesses[1] as usize];
                self.versions.operation(access).completed
            };
            let Some(last) = constraints.max_by_key(end) else { continue };
            self.findings.add(last.guarantee.broken(), || cyclic(&self.versions, last, &cycle));
        }
    }

    /// Checks that a read of a list has what its process read and appended, in whatever order.
    fn take_elements(&mut self, session: u64, number: u32, access: &Access) {
        let expected = self.expected.entry(session).or_default();
        if access.kind != Kind::Read {
            return expected.push(number);
        }
        let versions = &self.versions;
        let now = number as usize;
        // From now on, this read stands for all earlier accesses.
        let earlier_accesses = std::mem::replace(expected, vec![number]);
        for earlier in earlier_accesses.into_iter().map(|at| at as usize) {
            let is_read = versions.accesses()[earlier].kind == Kind::Read;
            let guarantee =
                if is_read { Guarantee::MonotonicReads } else { Guarantee::ReadYourWrites };
            if self.guarantees.contains(&guarantee)
                && let Some(element) = versions.missing_element(earlier, now)
            {
                let why = format!("The read lacks {element}.");
                self.findings.add(guarantee.broken(), || {
                    broken(versions, guarantee, earlier, now, why, vec![])
                });
            }
        }
    }

    fn note_unknown(&mut self, access: &Access, reason: &str) {
        self.unknown += 1;
        if self.first_unknown.is_none() {
            let operation = self.versions.view(access.place);
            let line = operation.line();
            self.first_unknown = Some(format!(
                "{} in line {line}: its value {reason}",
                describe_operation(operation)
            ));
        }
    }

    fn report(self, name: &str, mut doubts: Vec<String>) -> CheckReport {
        let count = |guarantee: &Guarantee| self.checked[*guarantee as usize];
        let all: usize = self.guarantees.iter().map(count).sum();
        let each: Vec<_> = self
            .guarantees
            .iter()
            .map(|guarantee| match count(guarantee) {
                0 => format!("{} not checked", guarantee.name()),
                count => format!("{} {count} times", guarantee.name()),
            })
            .collect();
        if let Some(first) = &self.first_unknown {
            let accesses = counted(self.unknown, "access");
            doubts.push(format!("{accesses} without a known version, first {first}"));
        }
        if all == 0 {
            doubts.push("no process accessed a key twice, so nothing was compared".into());
        }

        let metric = |guarantee: &Guarantee| {
            let checked = count(guarantee);
            let broken = self.findings.count(guarantee.broken());
            let name = guarantee.name().replace(' ', "_");
            (name, json!({"compared": checked, "broken": broken}))
        };
        let mut figures: BTreeMap<_, _> = self.guarantees.iter().map(metric).collect();
        figures.insert("without_version".into(), json!(self.unknown));
        self.findings.report(name, format!("compared: {}", each.join(", ")), &doubts, figures)
    }
}

/// Describes a cycle that its last constraint closes. Any of its sessions may be at fault.
fn cyclic(versions: &Versions<'_>, last: &Constraint, cycle: &[Link]) -> Violation {
    let mut sentences = Vec::new();
    let mut shown = Vec::new();
    for link in cycle {
        match *link {
            Link::RealTime([older, newer]) => {
                let (sentence, operations) = versions.why_older(older as usize, newer as usize);
                sentences.push(sentence);
                shown.extend(operations);
            }
            Link::Session(Constraint { guarantee, accesses, .. }) => {
                let [first, second] = accesses.map(|at| versions.shown(at as usize));
                let [a, b] =
                    accesses.map(|at| versions.view(versions.accesses()[at as usize].place));
                let name = guarantee.name();
                let process = describe_process(a);
                sentences.push(format!("By {name} of {process}, {first} comes before {second}."));
                shown.extend([a, b]);
                shown.extend(accesses.iter().flat_map(|at| versions.writer(*at as usize)));
            }
        }
    }

    let now = versions.view(versions.accesses()[last.accesses[1] as usize].place);
    let end = now.completed_time().unwrap_or_else(|| now.invoked_time());
    let key = versions.key_words(last.key);
    let name = last.guarantee.name();
    Violation::new(
        Fingerprint::of_object(
            &format!("{name} broken"),
            versions.key_name(last.key).is_some(),
            &key,
        ),
        format!("{key}: {name} broken at {}: no order of the writes fits", describe_end(now)),
        sentences,
    )
    .at(end)
    .on_key(versions.key_name(last.key))
    .with_operations(evidence(shown))
}

/// Describes two accesses of a session that break a guarantee, given why.
fn broken<'a>(
    versions: &Versions<'a>,
    guarantee: Guarantee,
    known: usize,
    now: usize,
    why: String,
    mut shown: Vec<View<'a>>,
) -> Violation {
    let access = versions.accesses()[now];
    let earlier = versions.accesses()[known];
    let now = versions.view(access.place);
    let before = versions.view(earlier.place);
    let key = versions.key_words(access.key);
    let end = now.completed_time().unwrap_or_else(|| now.invoked_time());
    let did = match guarantee {
        Guarantee::ReadYourWrites => "did not read its own write",
        Guarantee::MonotonicReads => "read an older value than before",
        Guarantee::MonotonicWrites => "wrote a version older than its earlier write",
        Guarantee::WritesFollowReads => "wrote a version older than it had read",
    };
    shown.extend([before, now]);
    Violation::new(
        Fingerprint::of_object(
            &format!("{} broken", guarantee.name()),
            versions.key_name(access.key).is_some(),
            &key,
        ),
        format!(
            "{key}: {} broken at {}: {} {did}",
            guarantee.name(),
            describe_end(now),
            describe_process(now)
        ),
        vec![
            format!(
                "First {} did {}, {}.",
                describe_process(before),
                describe_operation(before),
                describe_interval(before)
            ),
            format!(
                "Then {} did {}, {}.",
                describe_process(now),
                describe_operation(now),
                describe_interval(now)
            ),
            why,
        ],
    )
    .at(end)
    .on_key(versions.key_name(access.key))
    .with_operations(evidence(shown))
}

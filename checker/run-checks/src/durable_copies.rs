//! Counts the disks on which each write was durable when it was acknowledged.
//!
//! Clients write numbers that can be recognised in the files of any system ([`MARKED`]). The
//! harness sees what nodes write and sync, and records which of these numbers have become durable:
//! nemesis lines `durable`, of which each node has one without numbers in the beginning. Those that
//! a node wrote and never synced follow as `never-durable`.
//!
//! A node may compress what it writes, or store the difference to an old value only. So a disk that
//! never shows a number may have it all the same.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use checker_base::history::{History, Outcome, View};
use checker_base::report::findings::{Findings, violation};
use checker_base::report::{CheckReport, Violation, fingerprint};
use checker_base::text::{counted, describe, seconds};
use checker_timeline::conditions::non_voters;
use serde_json::{Value, json};

/// Name of the check.
pub const NAME: &str = "durable-copies";

/// The numbers that can be recognised in files. Their decimal digits begin alike, and so do the
/// upper bytes of their binary forms.
pub const MARKED: Range<i64> = 66_743_000_000_000..66_743_100_000_000;

/// The check is unknown if more than this fraction of the writes may be on too few disks.
const UNPROVED_MAX: f64 = 0.1;

/// On how many disks an acknowledged write was at that moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteCopies {
    /// The place of the write among the operations of the history.
    pub operation: usize,
    /// The disks on which it was durable.
    pub durable: usize,
    /// The disks that never show it, and may have it all the same.
    pub unseen: usize,
}

impl WriteCopies {
    /// Whether the write was certainly on fewer disks than expected.
    pub fn are_too_few(&self, expected: u64) -> bool {
        ((self.durable + self.unseen) as u64) < expected
    }
}

/// The copies of all acknowledged writes that a disk shows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CopiesOverTime {
    /// How many disks were followed.
    pub disks: usize,
    /// The writes, in the order of the history.
    pub writes: Vec<WriteCopies>,
}

impl CopiesOverTime {
    /// Reads them from a history. There are none where no disk was followed.
    pub fn of(history: &History) -> Self {
        let disks = Disks::of(history);
        if disks.seen.is_empty() {
            return Self::default();
        }

        let disk_count = disks.nodes.len();
        let mut writes = disks.writes(history);
        // A write that no disk ever shows says nothing about its copies.
        writes.retain(|write| write.unseen < disk_count);
        Self { disks: disk_count, writes }
    }
}

/// What the disks of a run show of a number.
#[derive(Debug, Default)]
struct Sightings {
    /// When it became durable on each node, in order of time. A node is an index of `Disks::nodes`.
    durable: Vec<(usize, u64)>,
    /// Nodes that wrote it and never synced it.
    unsynced: Vec<usize>,
}

/// What all disks of a run show.
#[derive(Debug, Default)]
struct Disks<'a> {
    /// The voters whose disks were followed, sorted.
    nodes: Vec<&'a str>,
    /// By marked number.
    seen: HashMap<i64, Sightings>,
}

/// Counts the durable copies of each acknowledged write. Fewer than expected are a violation.
pub fn check(history: &History, expected: u64) -> CheckReport {
    let disks = Disks::of(history);
    let writes = disks.writes(history);

    let mut findings = Findings::default();
    let mut by_copies = BTreeMap::new();
    let mut hidden = 0;
    let mut unproved = 0;
    for copies in &writes {
        if copies.unseen == disks.nodes.len() {
            hidden += 1
        } else {
            *by_copies.entry(copies.durable).or_default() += 1
        }
        if copies.durable as u64 >= expected {
            continue;
        }
        if copies.are_too_few(expected) && !disks.nodes.is_empty() {
            let write = history.view(copies.operation);
            findings
                .add_at("too few copies", write, || disks.too_few(write, copies.durable, expected));
        } else {
            unproved += 1;
        }
    }

    let mut doubts = Vec::new();
    if expected > 0 && writes.is_empty() {
        doubts.push("no acknowledged write has a value that can be recognised on disk".to_string());
    } else if f64::from(unproved) > UNPROVED_MAX * writes.len() as f64 {
        doubts.push(format!(
            "{unproved} of them were not found on enough disks, whose nodes may compress, encrypt \
             or shorten what they write"
        ));
    }

    let figures = BTreeMap::from([
        ("copies_expected".to_string(), json!(expected)),
        ("writes".to_string(), json!(writes.len())),
        ("writes_by_copies".to_string(), json!(by_copies)),
        ("writes_not_found".to_string(), json!(hidden)),
    ]);
    let scope = describe_copies(&by_copies, writes.len(), disks.nodes.len());
    findings.report(NAME, scope, &doubts, figures)
}

/// Returns the first number of an acknowledged write that can be recognised.
fn written(operation: View<'_>) -> Option<i64> {
    if operation.outcome() != Outcome::Ok {
        return None;
    }
    let marked = |value: &Value| value.as_i64().filter(|number| MARKED.contains(number));
    let value = operation.value();
    match operation.f() {
        "write" | "add" | "enqueue" | "append" | "publish" => marked(&value),
        "cas" => marked(value.get(1)?),
        "send" => value.as_array()?.iter().find_map(marked),
        "txn" => {
            let marked_in_step = |step: &Value| match step[0].as_str()? {
                "w" | "append" => marked(&step[2]),
                "send" => marked(&step[2][1]),
                _ => None,
            };
            value.as_array()?.iter().find_map(marked_in_step)
        }
        _ => None,
    }
}

impl<'a> Disks<'a> {
    fn of(history: &'a History) -> Self {
        let followed = history.nemesis().iter().filter(|event| event.f == "durable");
        let mut nodes: Vec<_> = followed.filter_map(|event| event.node.as_deref()).collect();
        let non_voters = non_voters(history);
        nodes.retain(|node| !non_voters.contains(*node));
        nodes.sort_unstable();
        nodes.dedup();

        let mut disks = Self { nodes, seen: HashMap::new() };
        for event in history.nemesis() {
            let is_durable = match event.f.as_str() {
                "durable" => true,
                "never-durable" => false,
                _ => continue,
            };
            let node = event.node.as_deref().unwrap_or_default();
            let Ok(node) = disks.nodes.binary_search(&node) else { continue };
            let numbers = event.value.as_array().into_iter().flatten();
            for number in numbers.filter_map(Value::as_i64) {
                let sightings = disks.seen.entry(number).or_default();
                if !is_durable {
                    sightings.unsynced.push(node);
                } else if !sightings.durable.iter().any(|(known, _)| *known == node) {
                    sightings.durable.push((node, event.time));
                }
            }
        }
        disks
    }

    /// Counts the copies of every acknowledged write.
    fn writes(&self, history: &History) -> Vec<WriteCopies> {
        let mut writes = Vec::new();
        for (operation, view) in history.views().enumerate() {
            let Some(number) = written(view) else { continue };
            let (durable, unseen) = self.copies(view, number);
            writes.push(WriteCopies { operation, durable, unseen });
        }
        writes
    }

    /// Counts the disks on which a write was durable when it was acknowledged, and those that never
    /// show it.
    fn copies(&self, write: View<'_>, number: i64) -> (usize, usize) {
        let acknowledged = write.completed_time().unwrap_or(u64::MAX);
        let Some(Sightings { durable, unsynced }) = self.seen.get(&number) else {
            return (0, self.nodes.len());
        };
        let is_seen = |node: &usize| {
            unsynced.contains(node) || durable.iter().any(|(durable, _)| durable == node)
        };
        let seen = (0..self.nodes.len()).filter(is_seen).count();
        let in_time = durable.iter().filter(|(_, time)| *time <= acknowledged).count();
        (in_time, self.nodes.len() - seen)
    }

    /// Explains, disk by disk, that a write was acknowledged with too few durable copies.
    fn too_few(&self, write: View<'_>, copies: usize, expected: u64) -> Violation {
        let acknowledged = write.completed_time().unwrap_or(u64::MAX);
        let sightings = written(write).and_then(|number| self.seen.get(&number));
        let mut steps = vec![format!("{}.", describe(write))];
        for (place, node) in self.nodes.iter().enumerate() {
            let durable = sightings.and_then(|sightings| {
                sightings.durable.iter().find(|(at, _)| *at == place).map(|(_, time)| *time)
            });
            let is_unsynced = sightings.is_some_and(|seen| seen.unsynced.contains(&place));
            steps.push(match durable {
                Some(time) if time <= acknowledged => {
                    format!("It was durable on {node} at {}.", seconds(time))
                }
                Some(time) => format!(
                    "On {node} it became durable at {}, {} too late.",
                    seconds(time),
                    seconds(time - acknowledged)
                ),
                None if is_unsynced => format!("On {node} it was written and never synced."),
                None => format!("It was not found on the disk of {node}."),
            });
        }
        let fingerprint = fingerprint!(
            "acknowledged when it was durable on {}, not on {expected}",
            counted(copies, "disk")
        );
        let summary = format!(
            "acknowledged when it was durable on {}, not on {}",
            counted(copies, "disk"),
            expected
        );
        violation(write, fingerprint, &summary, steps, vec![])
    }
}

/// Says how many copies the writes had.
fn describe_copies(by_copies: &BTreeMap<usize, usize>, writes: usize, nodes: usize) -> String {
    let writes = counted(writes, "acknowledged write");
    let each = by_copies.iter().map(|(copies, writes)| format!("{writes} on {copies}"));
    let each = each.collect::<Vec<_>>().join(", ");
    if each.is_empty() {
        format!("{writes}, found on none of {}", counted(nodes, "disk"))
    } else {
        format!("{writes}; durable on that many of {nodes} disks when acknowledged: {each}")
    }
}

#[cfg(test)]
mod tests {
    use checker_base::history::Event;
    use checker_base::verdict::Verdict;

    use super::*;

    const FIRST: i64 = MARKED.start;

    /// A run in which writes are acknowledged at 10, 20, …, and become durable on each node so much
    /// later. Negative is earlier, and none is never.
    fn run(delays: &[[Option<i64>; 3]]) -> History {
        part_of_run(delays, |_, _| true)
    }

    /// The same with those sightings only that `is_seen` selects by node and time.
    fn part_of_run(delays: &[[Option<i64>; 3]], is_seen: impl Fn(&str, u64) -> bool) -> History {
        let mut events = Vec::new();
        for (place, delays) in delays.iter().enumerate() {
            let at = 10 * (place as i64 + 1);
            let number = FIRST + place as i64;
            let client = |kind, time| {
                (time, json!({ "process": 1, "type": kind, "f": "write", "value": number }))
            };
            events.extend([client("invoke", at - 5), client("ok", at)]);
            for (node, delay) in ["n1", "n2", "n3"].iter().zip(delays) {
                let (f, time) = match delay {
                    Some(delay) => ("durable", at + delay),
                    None => ("never-durable", 1_000),
                };
                events.push((time, json!({
                    "process": "nemesis", "type": "info", "f": f, "node": node, "value": [number],
                })));
            }
        }
        events.sort_by_key(|(time, _)| *time);
        let event = |(index, (time, mut event)): (usize, (i64, Value))| -> Event {
            (event["index"], event["time"]) = (json!(index), json!(time));
            serde_json::from_value(event).unwrap()
        };
        let events = events.into_iter().enumerate().map(event);
        let is_there =
            |event: &Event| event.node.as_deref().is_none_or(|it| is_seen(it, event.time));
        History::pair(events.filter(is_there).collect()).unwrap()
    }

    #[test]
    fn write_counts_as_durable_where_it_was_before_its_acknowledgement() {
        let late = run(&[[Some(-1), Some(-2), Some(3)], [Some(-1), Some(4), None]]);
        let report = check(&late, 0);
        assert_eq!(report.verdict, Verdict::Valid);
        assert_eq!(report.figures["writes_by_copies"], json!({ "1": 1, "2": 1 }));
        let checked = check(&late, 2);
        assert_eq!((checked.verdict, checked.violations.len()), (Verdict::Invalid, 1));
        let [.., n1, n2, n3] = &checked.violations[0].explanation[..] else { panic!() };
        assert!(n1.starts_with("It was durable on n1") && n2.contains("too late"), "{n1} {n2}");
        assert_eq!(n3, "On n3 it was written and never synced.");
        assert_eq!(check(&late, 1).verdict, Verdict::Valid);
        let over_time = CopiesOverTime::of(&late);
        let copies = |operation, durable| WriteCopies { operation, durable, unseen: 0 };
        assert_eq!((over_time.disks, over_time.writes), (3, vec![copies(0, 2), copies(1, 1)]));
    }

    #[test]
    fn disk_that_does_not_show_a_write_may_have_it() {
        let mut delays = vec![[Some(-1), Some(1), Some(1)]; 20];
        delays[0][2] = Some(-1);
        let without_n3 = part_of_run(&delays, |node, time| node != "n3" || time < 12);
        assert_eq!(check(&without_n3, 1).verdict, Verdict::Valid);
        assert_eq!(check(&without_n3, 2).verdict, Verdict::Unknown, "n3 may have them");
        assert_eq!(check(&without_n3, 3).verdict, Verdict::Invalid, "n2 is late");
        // A number that lies across two records of a log is not found.
        let but_one = part_of_run(&delays, |_, time| !(95..105).contains(&time));
        assert_eq!(check(&but_one, 1).verdict, Verdict::Valid);
    }

    #[test]
    fn nothing_is_proved_where_no_disk_is_followed() {
        let events = part_of_run(&[[Some(-1); 3]], |_, _| false);
        assert_eq!(check(&events, 1).verdict, Verdict::Unknown);
        assert_eq!(check(&History::default(), 1).verdict, Verdict::Unknown);
    }
}

//! Logs whose entries have offsets: streams, topic partitions, change feeds and watches.
//!
//! A `send` appends an entry and may return its offset. A `poll` returns entries with their
//! offsets, and a consumer goes on where its last poll ended. The anomalies have the names of
//! Jepsen's checker for Kafka (`jepsen.tests.kafka`).
//!
//! Offsets may have gaps, because transactions, compaction and other keys take some. So an entry is
//! missing only where a producer or a consumer knows of one. And it is lost only if a consumer got
//! past it, because a log that nobody read to its end may still have it.

mod commits;
mod consumers;
mod entries;
mod logs;
mod offset;
pub(crate) mod options;
mod producers;
pub(crate) mod syntax;

use std::collections::BTreeMap;

use serde_json::json;

use self::entries::Entries;
use self::logs::{Log, Logs};
use self::options::StreamOptions;
use super::counted;
use super::elements::Elements;
use super::findings::{Findings, at_key, violation};
use crate::history::{History, Operation, Outcome, View};
use crate::text::{describe_interval, describe_process};
use crate::verdict::{CheckReport, Violation};

/// Name of the check.
pub const NAME: &str = "stream";

/// Judges every log of a history. If `linearizable`, a poll returns everything that was
/// acknowledged before it began, and later sends have greater offsets.
pub fn check(history: &History, linearizable: bool) -> CheckReport {
    check_with(history, &StreamOptions { linearizable, ..StreamOptions::default() })
}

/// Checks every log of a history.
pub(crate) fn check_with(history: &History, options: &StreamOptions) -> CheckReport {
    report(history, options.linearizable, true)
}

/// Judges a history that is still being recorded. What nobody has polled may still be polled.
pub(super) fn check_so_far(history: &History, linearizable: bool) -> CheckReport {
    report(history, linearizable, false)
}

fn report(history: &History, linearizable: bool, end: bool) -> CheckReport {
    let Logs { logs, values, doubts, by_key, .. } = Logs::of(history);
    let mut totals = Totals { doubts, ..Totals::default() };
    let mut offsets = Vec::new();
    for log in &logs {
        let entries = Entries::of(history, log);
        let judge = Judge { history, values: &values, log, entries, linearizable, end };
        judge.check_offsets(&mut totals);
        judge.check_senders(&mut totals);
        judge.check_order_of_sends(&mut totals);
        judge.check_consumers(&mut totals);
        offsets.push(judge.entries.offsets);
    }
    let offsets_of = |key| by_key.get(&key).map_or(&[][..], |log| &offsets[*log]);
    commits::check(history, offsets_of, &mut totals.findings);
    totals.report(logs.len())
}

/// Judges one log.
struct Judge<'a> {
    history: &'a History,
    values: &'a Elements<'a>,
    log: &'a Log,
    entries: Entries,
    linearizable: bool,
    /// Whether the history is complete.
    end: bool,
}

impl<'a> Judge<'a> {
    fn operation(&self, place: u32) -> &'a Operation {
        &self.history.operations()[place as usize]
    }

    fn view(&self, place: u32) -> View<'a> {
        self.history.view(place as usize)
    }

    /// Says that somebody did something, and when.
    fn told(&self, place: u32, what: &str) -> String {
        let view = self.view(place);
        format!("{} {what}, {}.", describe_process(view), describe_interval(view))
    }

    /// Builds a violation that the operation at `culprit` completes.
    fn violation(
        &self,
        culprit: u32,
        summary: &str,
        steps: Vec<String>,
        shown: &[u32],
    ) -> Violation {
        let shown = shown.iter().map(|place| self.view(*place)).collect();
        let found = violation(self.view(culprit), summary, steps, shown);
        if found.key.is_some() || self.log.key.is_empty() {
            return found;
        }
        // The steps of a transaction have keys of their own.
        let summary = at_key(&self.log.key) + &found.summary;
        Violation { summary, key: Some(self.log.key.clone()), ..found }
    }
}

/// What all logs of a history show.
#[derive(Default)]
struct Totals {
    findings: Findings,
    doubts: Vec<String>,
    attempted: usize,
    acknowledged: usize,
    polled: usize,
    unseen: usize,
}

/// The kinds of violations, with the names of their figures.
const KINDS: [(&str, &str); 11] = [
    ("lost write", "lost"),
    ("duplicate", "duplicate"),
    ("inconsistent offset", "inconsistent_offsets"),
    ("nonmonotonic poll", "nonmonotonic_polls"),
    ("nonmonotonic send", "nonmonotonic_sends"),
    ("poll skip", "skipped"),
    ("aborted read", "aborted_reads"),
    ("read before it was sent", "from_the_future"),
    ("never sent", "never_sent"),
    ("stale poll", "stale"),
    (commits::KIND, "committed_too_high"),
];

impl Totals {
    fn count(&mut self, judge: &Judge<'_>) {
        let outcome = |place: u32| judge.operation(place).outcome;
        let sends = judge.log.sends.iter().map(|send| outcome(send.place));
        self.attempted += sends.clone().count();
        self.acknowledged += sends.filter(|outcome| *outcome == Outcome::Ok).count();
        self.polled += judge.entries.polled();
    }

    fn report(mut self, logs: usize) -> CheckReport {
        if self.polled == 0 {
            self.doubts.insert(0, "no entry was polled".into());
        }
        let scope = format!(
            "{} acknowledged of {} sent, {} polled from {}",
            self.acknowledged,
            self.attempted,
            self.polled,
            counted(logs, "log")
        );
        let counts = [
            ("attempted", self.attempted),
            ("acknowledged", self.acknowledged),
            ("polled", self.polled),
            ("unseen", self.unseen),
        ];
        let found = KINDS.map(|(kind, name)| (name, self.findings.count(kind)));
        let figures = counts.into_iter().chain(found);
        let figures: BTreeMap<_, _> =
            figures.map(|(name, count)| (name.to_string(), json!(count))).collect();
        self.findings.report(NAME, scope, &self.doubts, figures)
    }
}

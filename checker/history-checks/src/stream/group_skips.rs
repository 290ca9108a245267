//! Finds entries that a consumer group never got, between two that it has processed.
//!
//! A rebalance may move a single member anywhere, so only the whole group shows such a gap. Any
//! consumer outside the group may still get the entry, so it is no lost write.

use std::collections::BTreeMap;

use checker_base::history::{Outcome, ValueId};
use checker_base::report::findings::Findings;
use checker_base::report::{Violation, fingerprint};
use rustc_hash::{FxHashMap, FxHashSet};

use super::analysis::Analysis;
use super::exactly_once::Membership;
use super::positions::Position;
use super::steps::{Call, Hints, Step, start};

const KIND: &str = "never consumed";

/// What the members of a group got.
#[derive(Default)]
struct Group {
    /// The entries of their polls, except in transactions that were aborted.
    received: FxHashSet<u32>,
    /// The entries that subscribers polled in committed transactions, each with its operation.
    processed: BTreeMap<u32, u32>,
    /// For each poll that may have got entries which the history lacks, in order: when it began,
    /// and the latest end of it and of those before it.
    unknown_polls: Vec<(u32, u32)>,
}

impl Group {
    /// Whether a poll with an unknown result was open at some time between two events.
    fn may_have_polled(&self, from: u32, to: u32) -> bool {
        let begun = self.unknown_polls.partition_point(|(invoked, _)| *invoked < to);
        self.unknown_polls[..begun].last().is_some_and(|(_, ended)| *ended > from)
    }
}

impl Analysis<'_> {
    /// Reports the entries that a group skipped between two that it processed.
    pub(super) fn check_group_skips(
        &self,
        members: &[Option<Membership>],
        findings: &mut Findings,
    ) {
        let entries = &self.logs.entries;
        for group in self.groups(members).values() {
            let processed = || group.processed.iter().map(|(entry, place)| (*entry, *place));
            let neighbours = processed().zip(processed().skip(1));
            for (low, high) in neighbours {
                let (low_entry, _) = low;
                let (high_entry, high_place) = high;
                if entries[low_entry].log != entries[high_entry].log {
                    continue;
                }
                let ranks = entries[low_entry].rank + 1..entries[high_entry].rank;
                let is_skipped = |entry: &u32| self.is_skipped(group, *entry, high_place);
                for entry in entries.within(ranks).filter(is_skipped) {
                    findings.add(KIND, || self.never_consumed(entry, [low, high]));
                }
            }
        }
    }

    /// Whether the group certainly did not receive an entry before the transaction `past` moved
    /// beyond it. An entry that no consumer at all received is a lost write instead.
    fn is_skipped(&self, group: &Group, entry: u32, past: u32) -> bool {
        let sender = self.senders.sender(entry).map(|send| self.send(send).place);
        let sent = sender.map_or(0, |place| self.operation(place).invoked);
        self.logs.entries[entry].is_polled()
            && !group.received.contains(&entry)
            && !group.may_have_polled(sent, self.end(past))
    }

    /// Collects what each consumer group received and processed.
    fn groups(&self, members: &[Option<Membership>]) -> FxHashMap<ValueId, Group> {
        let mut groups: FxHashMap<ValueId, Group> = FxHashMap::default();
        let with_own_start = self.processes_with_own_start();
        let member = |place: u32| {
            let operation = self.operation(place);
            members[place as usize].filter(|it| {
                if it.is_transaction {
                    // An aborted transaction gives back what it has polled.
                    operation.outcome != Outcome::Fail
                } else {
                    it.is_subscribed || !with_own_start.contains(&operation.process)
                }
            })
        };

        for batch in &self.logs.batches {
            let Some(member) = member(batch.place) else { continue };
            let group = groups.entry(member.group).or_default();
            let polled = self.logs.polled(batch);
            group.received.extend(polled);
            if member.is_subscribed && member.is_transaction && self.has_committed(batch.place) {
                group.processed.extend(polled.iter().map(|entry| (*entry, batch.place)));
            }
        }

        for call in Call::all(self.history, Hints::Ignored).filter(has_unknown_poll) {
            let Some(member) = member(call.place) else { continue };
            let polls = &mut groups.entry(member.group).or_default().unknown_polls;
            let latest = polls.last().map_or(0, |(_, ended)| *ended).max(self.end(call.place));
            polls.push((call.operation.invoked, latest));
        }
        groups
    }

    /// Returns the processes that choose where they start, as the final readers do. Their polls do
    /// not advance the group.
    fn processes_with_own_start(&self) -> FxHashSet<u32> {
        let is_chosen = |position| matches!(position, Position::At(_) | Position::Beginning);
        let names_start = |step| match step {
            Step::Poll { from, .. } => start(self.history.values(), from).is_some_and(is_chosen),
            Step::PollAll { .. } | Step::Send { .. } => false,
        };
        // A poll without a response has no batch, and one after a seek names no start.
        let calls =
            Call::all(self.history, Hints::Ignored).filter(|it| it.steps().any(names_start));
        let batches = self.logs.batches.iter().filter(|it| is_chosen(it.position));
        let places = calls.map(|it| it.place).chain(batches.map(|it| it.place));
        places.map(|place| self.operation(place).process).collect()
    }

    /// `around` has the entries before and after it, each with its transaction.
    fn never_consumed(&self, entry: u32, around: [(u32, u32); 2]) -> Violation {
        let mut steps = Vec::new();
        let mut shown = self.evidence(entry, &mut steps);
        for (other, place) in around {
            let polled = format!("polled {} in a committed transaction", self.entry(other));
            steps.push(self.step(place, &polled));
            shown.push(place);
        }
        steps.push("No member of their group got it, except in aborted transactions.".into());
        let log = self.logs.entries[entry].log;
        let entry = self.entry(entry);
        let fingerprint = fingerprint!("{KIND}: {entry}");
        let summary = format!("{KIND}: {entry}");
        self.violation(log, self.last(&shown), fingerprint, &summary, steps, &shown)
    }
}

/// Whether an operation may have polled entries that the history does not show.
fn has_unknown_poll(call: &Call<'_>) -> bool {
    call.steps().any(|step| match step {
        Step::Poll { entries, .. } | Step::PollAll { entries } => {
            entries == ValueId::NIL || !call.is_ok()
        }
        Step::Send { .. } => false,
    })
}

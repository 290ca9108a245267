//! Checks the order of sends: a later send of a producer must not get a lower offset.

use checker_base::history::{Outcome, ValueId};
use checker_base::report::findings::Findings;
use checker_base::report::{Violation, fingerprint};
use rustc_hash::FxHashMap;

use super::analysis::Analysis;

/// What the sends that must stay in order have in common.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Producer {
    Process(u32),
    /// Sends that were in flight together, and so have different processes.
    Pipeline(ValueId),
}

impl Analysis<'_> {
    /// Checks that the offsets of each producer grow, also within a transaction. In a linearizable
    /// log, a send also follows every entry that was acknowledged or polled before it began.
    pub(super) fn check_order_of_sends(&self, findings: &mut Findings) {
        let entries = &self.logs.entries;
        let first_visible =
            if self.options.linearizable { Some(self.first_visible()) } else { None };
        // By log and producer: the operation and the entry of its latest send.
        let mut last: FxHashMap<(u32, Producer), (u32, u32)> = FxHashMap::default();
        let pipelines = self.history.field("pipeline");
        for (number, send) in (0..).zip(&self.logs.sends) {
            let Some(entry) = self.senders.entry(number) else { continue };
            // The entry of a duplicate was added by an earlier attempt.
            if send.is_duplicate || self.view(send.place).is_initial() {
                continue;
            }

            // Find an earlier send of the same producer that got a greater offset.
            let own = (send.place, entry);
            let mut greatest: Option<(u32, u32)> = None;
            for producer in self.producers(send.place, pipelines.get(send.place as usize)) {
                let Some((place, previous)) = last.insert((send.log, producer), own) else {
                    continue;
                };
                let rank = entries[previous].rank;
                let is_greatest = greatest.is_none_or(|(_, other)| rank >= entries[other].rank);
                if rank > entries[entry].rank && is_greatest {
                    greatest = Some((place, previous));
                }
            }

            if greatest.is_none()
                && let Some(first_visible) = &first_visible
            {
                greatest = self.overtaken(send.place, entry, first_visible);
            }
            if let Some(before) = greatest {
                findings.add("nonmonotonic send", || self.nonmonotonic_send(before, own));
            }
        }
    }

    /// Lists the producers whose order applies to a send: its process, and possibly its pipeline.
    ///
    /// A pipeline orders only its acknowledged sends, because any other may take effect much later.
    /// It orders none if sends are retried without idempotence, since the next may overtake one.
    fn producers(&self, place: u32, pipeline: ValueId) -> impl Iterator<Item = Producer> + use<> {
        let operation = self.operation(place);
        let is_ordered = pipeline != ValueId::NIL
            && operation.outcome == Outcome::Ok
            && !self.options.at_least_once;
        let pipeline = is_ordered.then_some(Producer::Pipeline(pipeline));
        pipeline.into_iter().chain([Producer::Process(operation.process)])
    }

    /// Finds an entry with a greater offset that was visible before a send began, and the operation
    /// that shows it.
    fn overtaken(&self, place: u32, entry: u32, first_visible: &[u32]) -> Option<(u32, u32)> {
        let entries = &self.logs.entries;
        let own = self.operation(place);
        let next = entries[entry].rank + 1;
        if !entries.ranks_of(entries[entry].log).contains(&next) {
            return None;
        }

        let greater = *first_visible.get(next as usize)?;
        let (event, witness) = self.visible(greater);
        // The order of one producer is checked above.
        let is_own = self.operation(witness).process == own.process
            && entries[greater].first_poll() != Some(witness);
        if is_own || event >= own.invoked {
            return None;
        }
        Some((witness, greater))
    }

    /// Describes two sends whose offsets are out of order. Each argument is `(place, entry)`.
    fn nonmonotonic_send(&self, before: (u32, u32), after: (u32, u32)) -> Violation {
        let entries = &self.logs.entries;
        let (before_place, before_entry) = before;
        let (after_place, after_entry) = after;
        let greater = entries[before_entry].offset;
        let less = entries[after_entry].offset;
        let fingerprint = fingerprint!("nonmonotonic send: offset {N} after {N}");
        let summary = format!("nonmonotonic send: offset {less} after {greater}");

        let mut steps = Vec::new();
        let mut shown = Vec::new();
        for (place, entry) in [before, after] {
            let poll = entries[entry].first_poll();
            let has_offset = entries[entry].send.is_some_and(|it| self.send(it).place == place);
            if has_offset || poll == Some(place) {
                steps.push(self.showed(place, entry));
                shown.extend(self.commit_evidence(place, &mut steps));
            } else {
                steps.push(self.step(place, &format!("sent {}", self.value(entry))));
                steps.extend(poll.map(|poll| self.showed(poll, entry)));
                shown.extend(poll);
            }
            shown.push(place);
        }

        let first = self.operation(before_place);
        let second = self.operation(after_place);
        let overlap = before_place != after_place && second.invoked < first.completed;
        if overlap && first.outcome == Outcome::Ok {
            steps.push("One producer had both in flight, in this order.".into());
        }
        let log = entries[after_entry].log;
        self.violation(log, self.last(&shown), fingerprint, &summary, steps, &shown)
    }
}

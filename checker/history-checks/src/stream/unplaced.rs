//! Checks the sends that took effect at an unknown offset and were never polled. Such an entry lies
//! between those of its producer, and in a linearizable log before the end that a later poll found.
//! It is missing if consumers have been at every place that is left.

use checker_base::report::findings::Findings;
use checker_base::report::{Violation, fingerprint};

use super::analysis::{Analysis, LISTED_MAX};
use super::consumers::{Coverage, Slot};
use super::positions::Batch;

/// A send without an entry, and the nearest sends of its process that have one.
struct Bounded {
    send: u32,
    before: Option<u32>,
    after: Option<u32>,
}

/// A poll that found the end of a log, and the slot at which it had to begin.
type End<'a> = (Slot, &'a Batch);

impl Analysis<'_> {
    /// Adds the sends that are missing, and returns the log of each that is unseen.
    pub(super) fn check_unplaced(
        &self,
        coverage: &Coverage<'_>,
        last_polled: &[Option<u32>],
        findings: &mut Findings,
    ) -> Vec<u32> {
        let unplaced = self.bounded_sends();
        let mut unseen = Vec::new();
        if unplaced.is_empty() {
            return unseen;
        }

        let open = self.open_slots(coverage);
        let ends = self.shortest_ends(coverage);
        for bounded in unplaced {
            let log = self.send(bounded.send).log;
            let beginning = Slot::before(self.logs.entries.ranks_of(log).start);
            let first = self.slot(bounded.before).unwrap_or(beginning);
            if self.options.compacted && Some(first) < last_polled[log as usize].map(Slot::at) {
                continue;
            }

            // Equal counts of open slots mean that consumers covered all of `first..end`.
            let is_passed = |end: &Slot| first <= *end && open[first.0] == open[end.0];
            let passes = |end: Slot| (first.0..end.0).filter_map(|slot| coverage.pass(Slot(slot)));

            // The entry lies before the producer's next entry, or before the end that a poll found.
            let behind = self.slot(bounded.after).map(|Slot(last)| Slot(last + 1));
            let stale = self.end_after(bounded.send, &ends).filter(|(end, _)| is_passed(end));
            match (behind.filter(is_passed), stale) {
                (Some(end), _) => {
                    findings.add("lost write", || self.unplaced(&bounded, passes(end), None));
                }
                (None, Some((end, poll))) => {
                    findings.add("stale poll", || self.unplaced(&bounded, passes(end), Some(poll)));
                }
                (None, None) => unseen.push(log),
            }
        }
        unseen
    }

    /// Lists the committed sends without an entry, each with the sends of its process around it.
    fn bounded_sends(&self) -> Vec<Bounded> {
        let has_entry = |send: &u32| self.senders.entry(*send).is_some();
        let is_missing = |send: &u32| !has_entry(send) && !self.senders.is_ambiguous(*send);
        let has_committed = |send: &u32| self.has_committed(self.send(*send).place);
        let mut sends: Vec<_> = (0..self.logs.sends.len() as u32).filter(has_committed).collect();
        if !sends.iter().any(is_missing) {
            return Vec::new();
        }
        let producer = |send: &u32| {
            let send = self.send(*send);
            (send.log, self.operation(send.place).process)
        };
        sends.sort_by_cached_key(producer);

        // Split each producer's sends after every send with an entry. That one bounds the sends
        // before it from above, and those after it from below.
        let mut missing = Vec::new();
        for own in sends.chunk_by(|a, b| producer(a) == producer(b)) {
            let is_ordered = !self.view(self.send(own[0]).place).is_initial();
            let mut before = None;
            for run in own.split_inclusive(|send| is_ordered && has_entry(send)) {
                let after = run.last().copied().filter(|send| is_ordered && has_entry(send));
                let sends = run.iter().copied().filter(is_missing);
                missing.extend(sends.map(|send| Bounded { send, before, after }));
                before = after;
            }
        }
        missing
    }

    fn slot(&self, send: Option<u32>) -> Option<Slot> {
        Some(Slot::at(self.logs.entries[self.senders.entry(send?)?].rank))
    }

    /// For each slot and the end, counts the slots before it that no consumer has passed.
    fn open_slots(&self, coverage: &Coverage<'_>) -> Vec<u32> {
        let count = |open: &mut u32, slot| {
            *open += u32::from(coverage.pass(Slot(slot)).is_none());
            Some(*open)
        };
        let slots = 0..Slot::before(self.logs.entries.ranks()).0;
        [0].into_iter().chain(slots.scan(0, count)).collect()
    }

    /// Lists the ends that polls found in linearizable logs, sorted by log and time. An end is left
    /// out if a later poll found one that is no further, since that is the tighter bound.
    fn shortest_ends<'b>(&self, coverage: &Coverage<'b>) -> Vec<End<'b>> {
        if !self.options.linearizable {
            return Vec::new();
        }

        let is_in_log = |(start, poll): &End<'_>| {
            *start <= Slot::before(self.logs.entries.ranks_of(poll.log).end)
        };
        let mut ends: Vec<_> = coverage.ends.iter().copied().filter(is_in_log).collect();
        ends.sort_by_key(|(_, poll)| std::cmp::Reverse((poll.log, poll.place)));
        ends.dedup_by(|(earlier_end, earlier), (later_end, later)| {
            earlier.log == later.log && *earlier_end >= *later_end
        });
        ends.reverse();
        ends
    }

    /// Returns the shortest end that a poll found after a send had been acknowledged.
    fn end_after<'b>(&self, send: u32, ends: &[End<'b>]) -> Option<End<'b>> {
        let log = self.send(send).log;
        let place = self.send(send).place;
        let acknowledged = (log, self.operation(place).completed);
        let began = |poll: &Batch| (poll.log, self.operation(poll.place).invoked);
        let first_later = ends.partition_point(|(_, poll)| began(poll) < acknowledged);
        let (end, poll) = *ends.get(first_later)?;
        if poll.log != log || self.view(place).is_initial() {
            return None;
        }
        Some((end, poll))
    }

    /// `stale` is the poll that found the end, unless the producer's next send is the limit.
    fn unplaced<'b>(
        &self,
        bounded: &Bounded,
        passes: impl Iterator<Item = &'b Batch>,
        stale: Option<&'b Batch>,
    ) -> Violation {
        let send = self.send(bounded.send);
        let value = self.logs.values.words(send.value as usize);
        let mut steps = vec![self.step(send.place, &format!("sent {value}"))];
        let mut shown = vec![send.place];
        shown.extend(self.commit_evidence(send.place, &mut steps));

        let after = if stale.is_some() { None } else { bounded.after };
        for (other, when) in [(bounded.before, "before"), (after, "after")] {
            if let Some(other) = other
                && let Some(entry) = self.senders.entry(other)
            {
                steps.push(format!("It sent {} {when} that.", self.entry(entry)));
                shown.extend([self.send(other).place, self.witness(entry)]);
            }
        }
        steps.extend(stale.map(|poll| self.step(poll.place, "found the end of the log")));
        steps.push("Consumers got past every offset that it can have, and none got it.".into());
        let mut passes: Vec<_> = stale.into_iter().chain(passes).collect();
        passes.dedup_by_key(|batch| batch.place);
        shown.extend(passes.iter().take(LISTED_MAX).flat_map(|batch| self.with_cause(batch)));

        let fingerprint = match stale {
            Some(_) => fingerprint!("stale poll: the log ends without {value}"),
            None => fingerprint!("lost write: {value} at an unknown offset"),
        };
        let summary = match stale {
            Some(_) => format!("stale poll: the log ends without {value}"),
            None => format!("lost write: {value} at an unknown offset"),
        };
        self.violation(send.log, self.last(&shown), fingerprint, &summary, steps, &shown)
    }
}

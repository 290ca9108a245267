//! Follows the consumers: each goes through a log in order and skips nothing.

use checker_base::report::findings::Findings;
use checker_base::report::{Violation, fingerprint};

use super::analysis::Analysis;
use super::offset::Offset;
use super::positions::{Batch, Position};

/// A place in a log: a known offset, or the gap before it, which may hold unknown ones.
///
/// Gaps and offsets alternate: slot 0 is the gap before rank 0, slot 1 is rank 0, and so on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Slot(pub(super) usize);

impl Slot {
    pub(super) fn before(rank: u32) -> Self {
        Self(2 * rank as usize)
    }

    pub(super) fn at(rank: u32) -> Self {
        Self(2 * rank as usize + 1)
    }

    pub(super) fn rank(self) -> u32 {
        (self.0 / 2) as u32
    }
}

/// The parts of the logs that consumers have read past.
pub(super) struct Coverage<'a> {
    /// By slot: a response that covered it, and so had to contain any entry there.
    passes: Vec<Option<&'a Batch>>,
    /// The first and last slot that each response had to cover, in the order of the first.
    pub(super) spans: Vec<(Slot, Slot, &'a Batch)>,
    /// The polls that got nothing, each with the first slot that it had to cover.
    pub(super) ends: Vec<(Slot, &'a Batch)>,
}

impl<'a> Coverage<'a> {
    pub(super) fn pass(&self, slot: Slot) -> Option<&'a Batch> {
        self.passes[slot.0]
    }
}

impl<'a> Analysis<'a> {
    /// Checks every response against the position of its consumer.
    pub(super) fn check_consumers(&self, findings: &mut Findings) -> Coverage<'a> {
        let required_before = self.count_required_entries();
        let mut spans = Vec::new();
        let mut ends = Vec::new();
        for batch in &self.logs.batches {
            let start = self.start(batch);
            if batch.polled.is_empty() {
                ends.extend(start.map(|start| (start, batch)));
            }
            self.follow(batch, start, &required_before, &mut spans, findings);
        }

        // Spans overlap. Sorting them lets each fill only the slots that earlier ones left empty.
        spans.sort_by_key(|(first, _, _)| *first);
        let mut passes = vec![None; Slot::before(self.logs.entries.ranks()).0];
        let mut filled = 0;
        for &(Slot(first), Slot(last), batch) in &spans {
            let new = first.max(filled)..(last + 1).max(filled);
            filled = new.end;
            passes[new].fill(Some(batch));
        }
        Coverage { passes, spans, ends }
    }

    /// Describes where a poll had to begin.
    pub(super) fn position(&self, batch: &Batch) -> Option<String> {
        let offset = |polled: u32| self.logs.entries[self.logs.polled[polled as usize]].offset;
        match batch.position {
            Position::Anywhere => None,
            Position::Beginning => Some("It had sought to the beginning of the log.".into()),
            Position::At(from) => Offset::of(self.history.values(), from)
                .map(|from| format!("It had to resume from offset {from}.")),
            Position::After(last) => Some(format!("It had got offset {} before.", offset(last))),
            Position::Before(next) => Some(format!("It got offset {} later.", offset(next))),
        }
    }

    /// Returns a poll, and the operation that shows where it had to begin.
    pub(super) fn with_cause(&self, batch: &Batch) -> Vec<u32> {
        if batch.position == Position::Anywhere {
            vec![batch.place]
        } else {
            vec![batch.cause, batch.place]
        }
    }

    /// Returns the first slot that a response had to cover, if that is known.
    fn start(&self, batch: &Batch) -> Option<Slot> {
        let entries = &self.logs.entries;
        let rank = |polled: u32| entries[self.logs.polled[polled as usize]].rank;
        let first = entries.ranks_of(batch.log).start;
        Some(match batch.position {
            Position::Anywhere => return None,
            Position::Beginning => Slot::before(first),
            Position::After(last) => Slot::before(rank(last) + 1),
            Position::Before(next) => Slot::at(rank(next)),
            Position::At(from) => {
                let from = Offset::of(self.history.values(), from)?;
                let next = entries.rank_from(batch.log, from);
                // A poll that begins inside a gap misses the unknown entries before `from`, so it
                // covers the gap only if it begins at the start of it.
                let has_whole_gap = if next == first {
                    from.is_first()
                } else {
                    from.follows(entries.offset(next - 1))
                };
                if has_whole_gap { Slot::before(next) } else { Slot::at(next) }
            }
        })
    }

    /// Checks one response, and adds the spans of slots that it covers.
    fn follow(
        &self,
        batch: &'a Batch,
        mut next: Option<Slot>,
        required_before: &[u32],
        spans: &mut Vec<(Slot, Slot, &'a Batch)>,
        findings: &mut Findings,
    ) {
        let mut previous = None;
        for events in self.logs.polled(batch).chunk_by(|a, b| self.logs.share_revision(*a, *b)) {
            let rank = self.logs.entries[events[0]].rank;
            let start = next.unwrap_or_else(|| Slot::at(rank));
            let goes_back = rank < start.rank();
            if goes_back {
                findings.add("nonmonotonic poll", || self.went_back(batch, previous, rank));
            } else if required_before[start.rank() as usize] < required_before[rank as usize] {
                findings.add("poll skip", || self.skipped(batch, previous, start.rank(), rank));
            }

            let continues_span = previous.is_some() && !goes_back;
            match spans.last_mut() {
                Some((_, last, _)) if continues_span => *last = Slot::at(rank),
                _ => spans.push((start.min(Slot::at(rank)), Slot::at(rank), batch)),
            }
            previous = Some(rank);
            next = Some(Slot::before(rank + 1));
        }
    }

    /// For each rank, counts the entries before it that no consumer may skip.
    fn count_required_entries(&self) -> Vec<u32> {
        let entries = &self.logs.entries;
        let mut counts = Vec::with_capacity(entries.ranks() as usize);
        let mut total = 0;
        for rank in 0..entries.ranks() {
            counts.push(total);
            total += entries.at(rank).filter(|entry| self.shows_skip(*entry)).count() as u32;
        }
        counts
    }

    /// Whether a consumer that passes over this entry has skipped it. An entry that no consumer
    /// polled is lost instead, but only a complete history shows that.
    fn shows_skip(&self, entry: u32) -> bool {
        if self.options.compacted {
            return false;
        }
        let is_pending = !self.is_complete && self.exists(entry);
        self.logs.entries[entry].is_polled() || is_pending
    }

    /// Describes where the consumer was: behind `previous` of the same response, or at its start.
    fn came_from(&self, batch: &Batch, previous: Option<u32>) -> (Option<String>, Vec<u32>) {
        match previous.map(|rank| self.logs.entries.offset(rank)) {
            Some(last) => (Some(format!("It had got offset {last} before.")), vec![]),
            None => (self.position(batch), self.with_cause(batch)),
        }
    }

    fn went_back(&self, batch: &Batch, previous: Option<u32>, rank: u32) -> Violation {
        let offset = self.logs.entries.offset(rank);
        let fingerprint = fingerprint!("nonmonotonic poll: back to offset {N}");
        let summary = format!("nonmonotonic poll: back to offset {offset}");
        let (position, shown) = self.came_from(batch, previous);
        let mut steps = vec![self.step(batch.place, &format!("polled offset {offset}"))];
        steps.extend(position);
        self.violation(batch.log, batch.place, fingerprint, &summary, steps, &shown)
    }

    fn skipped(&self, batch: &Batch, previous: Option<u32>, from: u32, to: u32) -> Violation {
        let entries = &self.logs.entries;
        let mut skipped = entries.within(from..to).filter(|entry| self.shows_skip(*entry));
        let first = skipped.next().unwrap_or_default();
        let end = entries.offset(to);
        let went_on = match skipped.count() {
            0 => format!("went on with offset {end}"),
            more => format!("skipped it and {more} more, and went on with offset {end}"),
        };
        let (position, mut shown) = self.came_from(batch, previous);
        let mut steps = Vec::new();
        shown.extend(self.evidence(first, &mut steps));
        steps.push(self.step(batch.place, &went_on));
        steps.extend(position);
        let fingerprint = fingerprint!("poll skip: offset {N}");
        let summary = format!("poll skip: offset {}", entries[first].offset);
        self.violation(batch.log, batch.place, fingerprint, &summary, steps, &shown)
    }
}

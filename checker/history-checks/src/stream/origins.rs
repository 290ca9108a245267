//! Checks where entries came from: each has a send of its own, which began before a client saw it,
//! and each offset has one entry or one revision.

use checker_base::history::Outcome;
use checker_base::report::findings::Findings;
use checker_base::report::{Violation, fingerprint};

use super::analysis::{Analysis, LISTED_MAX};

impl Analysis<'_> {
    /// Checks that each offset has one entry, or the events of one revision.
    pub(super) fn check_offsets(&self, findings: &mut Findings) {
        let entries = &self.logs.entries;
        let partial = self.partial_revisions();
        for rank in (0..entries.ranks()).filter(|rank| entries.at(*rank).len() > 1) {
            let mut same: Vec<_> = entries.at(rank).filter(|entry| self.exists(*entry)).collect();
            same.sort_by_key(|entry| (self.known(*entry), entries[*entry].value));
            let [first, .., last] = same[..] else { continue };
            // Entries may share an offset only as the events of one atomic revision. They are not
            // atomic if a poll got only some of them, or if their sends did not overlap.
            let conflict = match (self.logs.share_revision(first, last), partial[rank as usize]) {
                (false, _) => Some(([first, last], vec![])),
                (true, Some(poll)) => Some(([first, last], vec![poll])),
                (true, None) => self.consecutive(&same),
            };
            if let Some((two, shown)) = conflict {
                findings.add("inconsistent offset", || self.inconsistent(two, &same, &shown));
            }
        }
        for send in &self.senders.collisions {
            findings.add("inconsistent offset", || self.collision(*send));
        }
    }

    /// Checks that each entry has a send of its own that began in time.
    pub(super) fn check_senders(&self, findings: &mut Findings) {
        let entries = &self.logs.entries;
        let is_early = |entry: &u32| {
            let sender = self.senders.sender(*entry).map(|send| self.send(send).place);
            sender.is_some_and(|place| self.operation(place).invoked > self.known(*entry))
        };
        let early = (0..entries.all.len() as u32).filter(is_early);
        let mut unsent: Vec<_> = self.senders.orphans.iter().copied().chain(early).collect();
        if unsent.is_empty() {
            return;
        }

        // CheckReport each value once, at the entry that was known first.
        let value = |entry: &u32| (entries[*entry].log, entries[*entry].value);
        unsent.sort_by_key(|entry| (value(entry), self.known(*entry)));
        unsent.dedup_by_key(|entry| value(entry));
        let index = ByValue::of(self);
        unsent.iter().for_each(|entry| self.add_unsent(*entry, &index, findings));
    }

    /// For each rank, a poll that got some but not all events of the revision.
    fn partial_revisions(&self) -> Vec<Option<u32>> {
        let entries = &self.logs.entries;
        let mut partial = vec![None; entries.ranks() as usize];
        if !self.logs.has_revisions {
            return partial;
        }

        let size = |rank: u32| entries.at(rank).filter(|entry| self.exists(*entry)).count();
        let sizes: Vec<usize> = (0..entries.ranks()).map(size).collect();
        for batch in &self.logs.batches {
            for events in self.logs.polled(batch).chunk_by(|a, b| self.logs.share_revision(*a, *b))
            {
                let rank = entries[events[0]].rank as usize;
                if events.len() < sizes[rank] {
                    partial[rank].get_or_insert(batch.place);
                }
            }
        }
        partial
    }

    /// Finds two events of a revision whose sends did not overlap, and those sends.
    fn consecutive(&self, events: &[u32]) -> Option<([u32; 2], Vec<u32>)> {
        let sent = |entry: &u32| Some((*entry, self.send(self.senders.sender(*entry)?).place));
        let sent = events.iter().filter_map(sent);
        let (first, first_send) =
            sent.clone().min_by_key(|(_, place)| self.operation(*place).completed)?;
        let (last, last_send) = sent.max_by_key(|(_, place)| self.operation(*place).invoked)?;
        let overlap = self.operation(first_send).completed >= self.operation(last_send).invoked;
        if overlap {
            return None;
        }
        Some(([first, last], vec![first_send, last_send]))
    }

    /// Describes two entries at one offset. `reason` is empty unless they may share a revision.
    /// Then it has a poll that got only a part of it, or two sends that did not overlap.
    fn inconsistent(&self, two: [u32; 2], all: &[u32], reason: &[u32]) -> Violation {
        let entry = &self.logs.entries[two[0]];
        let [one, other] = two.map(|entry| self.value(entry));
        let fingerprint = fingerprint!("inconsistent offset: {one} and {other} at offset {N}");
        let summary = format!("inconsistent offset: {one} and {other} at offset {}", entry.offset);
        let mut steps = Vec::new();
        let events = if reason.len() == 1 { &all[..all.len().min(LISTED_MAX)] } else { &two };
        let mut shown: Vec<_> =
            events.iter().flat_map(|it| self.evidence(*it, &mut steps)).collect();
        match reason {
            [] => {}
            [poll] => steps.push(self.step(*poll, "got only a part of that revision")),
            _ => {
                steps.push("One send ended before the other began: no transaction has both.".into())
            }
        }
        shown.extend(reason);
        self.violation(entry.log, self.last(&shown), fingerprint, &summary, steps, &shown)
    }

    /// Describes two sends of the same value that got the same offset.
    fn collision(&self, send: u32) -> Violation {
        let entry = self.send(send).entry.unwrap_or_default();
        let other = self.senders.sender(entry).unwrap_or(send);
        let fingerprint = fingerprint!("inconsistent offset: two sends of {}", self.entry(entry));
        let summary = format!("inconsistent offset: two sends of {}", self.entry(entry));
        let mut steps = Vec::new();
        let mut shown = Vec::new();
        for place in [other, send].map(|send| self.send(send).place) {
            steps.push(self.step(place, &format!("sent {}", self.entry(entry))));
            shown.extend(self.commit_evidence(place, &mut steps).into_iter().chain([place]));
        }
        self.violation(self.send(send).log, self.last(&shown), fingerprint, &summary, steps, &shown)
    }

    /// Classifies and reports an entry for which no send is left: it was polled twice, seen before
    /// any send of its value, or duplicated. It is no violation if the sends were not recorded.
    fn add_unsent(&self, entry: u32, index: &ByValue, findings: &mut Findings) {
        let (sends, same) = index.of_value(self, entry);
        let places = || sends.iter().map(|send| self.send(*send).place);
        let has_failed = |place: &u32| self.operation(*place).outcome == Outcome::Fail;
        let possible = || places().filter(|place| !has_failed(place));
        let began_before = |entry: u32| {
            possible().next().is_some_and(|it| self.operation(it).invoked < self.known(entry))
        };
        let first = same.iter().copied().find(|entry| self.exists(*entry)).unwrap_or(entry);

        let is_null = self.logs.values.is_null(self.logs.entries[entry].value as usize);
        // A change feed has null where something was deleted or expired.
        let may_lack_send = || is_null || !index.has_producers(self, entry);
        let is_unrecorded = sends.is_empty() && may_lack_send();
        let repeat = same.iter().copied().find(|it| self.logs.entries[*it].is_repeat && !is_null);
        let is_polled_again = repeat == Some(entry) && began_before(first);

        if is_unrecorded || is_polled_again {
            if let Some(repeat) = repeat {
                findings.add("nonmonotonic poll", || self.polled_again(repeat));
            }
        } else if !began_before(first) {
            self.add_unsent_value(first, places().find(has_failed), possible().next(), findings);
        } else if let Some(sender) = self.late_sender(entry, same, possible()) {
            self.add_unsent_value(entry, None, Some(sender), findings);
        } else {
            let sent: Vec<_> = possible().collect();
            findings.add("duplicate", || self.duplicate(entry, same, &sent));
        }
    }

    /// Returns the send that added an entry after it had been polled. Unless delivery is at least
    /// once, returns `None` if more copies had been seen by then than sent, which is a duplicate.
    fn late_sender(
        &self,
        entry: u32,
        same: &[u32],
        sent: impl Iterator<Item = u32>,
    ) -> Option<u32> {
        let known = self.known(entry);
        let seen = same.iter().filter(|it| self.exists(**it) && self.known(**it) <= known).count();
        let begun = sent.filter(|place| self.operation(*place).invoked < known).count();
        let is_enough = begun >= seen || self.options.at_least_once;
        if !is_enough {
            return None;
        }
        self.senders.sender(entry).map(|send| self.send(send).place)
    }

    /// Adds an entry that a client saw before any producer can have sent it.
    fn add_unsent_value(
        &self,
        entry: u32,
        failed: Option<u32>,
        later: Option<u32>,
        findings: &mut Findings,
    ) {
        let (kind, send) = match (failed, later) {
            (Some(send), _) => ("aborted read", Some((send, "which failed and had no effect"))),
            (None, Some(send)) => ("read before it was sent", Some((send, "but only later"))),
            (None, None) => ("never sent", None),
        };
        findings.add(kind, || {
            let source = match send {
                Some((send, how)) => self.step(send, &format!("sent it, {how}")),
                None => "No producer sent it.".into(),
            };
            let fingerprint = fingerprint!("{kind}: {}", self.entry(entry));
            let poll = self.witness(entry);
            let summary = format!("{kind}: {}", self.entry(entry));
            let shown: Vec<_> = send.iter().map(|(send, _)| *send).collect();
            let steps = vec![self.showed(poll, entry), source];
            self.violation(self.logs.entries[entry].log, poll, fingerprint, &summary, steps, &shown)
        });
    }

    /// Describes a duplicate. `same` has the entries of its value, in the order in which they were
    /// known, and `sent` the operations that may have sent it.
    fn duplicate(&self, entry: u32, same: &[u32], sent: &[u32]) -> Violation {
        let order = |entry: &u32| (self.known(*entry), *entry);
        let others = same.iter().copied().filter(|other| *other != entry);
        // As the other copy, prefer one that certainly exists, and then one that was known earlier.
        let fitness = |other: &u32| (self.exists(*other), order(other) < order(&entry));
        let mut two = [others.max_by_key(fitness).unwrap_or(entry), entry];
        two.sort_by_key(order);
        let [first, again] = two.map(|entry| self.logs.entries[entry].offset);
        let value = self.value(entry);
        let fingerprint = fingerprint!("duplicate: {value} at offsets {N}");
        let summary = format!("duplicate: {value} at offsets {first} and {again}");
        let mut steps: Vec<_> = two.map(|it| self.showed(self.witness(it), it)).into();
        steps.push(match sent.len() {
            1 => format!("{value} was sent once."),
            times => format!("None of the {times} sends of {value} is left for one of them."),
        });
        let witnesses = same.iter().take(LISTED_MAX).chain(&two).map(|it| self.witness(*it));
        let shown: Vec<_> = witnesses.chain(sent.iter().copied().take(LISTED_MAX)).collect();
        self.violation(
            self.logs.entries[entry].log,
            self.witness(two[1]),
            fingerprint,
            &summary,
            steps,
            &shown,
        )
    }

    /// Describes an event that a watch got twice in one response.
    fn polled_again(&self, entry: u32) -> Violation {
        let poll = self.witness(entry);
        let event = &self.logs.entries[entry];
        let fingerprint = fingerprint!("nonmonotonic poll: back to offset {N}");
        let summary = format!("nonmonotonic poll: back to offset {}", event.offset);
        let steps = vec![self.step(poll, &format!("polled {} again", self.entry(entry)))];
        self.violation(event.log, poll, fingerprint, &summary, steps, &[])
    }
}

/// Sends and entries, sorted by log and value.
struct ByValue {
    sends: Vec<u32>,
    entries: Vec<u32>,
}

impl ByValue {
    fn of(analysis: &Analysis<'_>) -> Self {
        let mut sends: Vec<_> = (0..analysis.logs.sends.len() as u32).collect();
        sends.sort_by_cached_key(|send| (analysis.send(*send).log, analysis.send(*send).value));
        let all = &analysis.logs.entries;
        let mut entries: Vec<_> = (0..all.all.len() as u32).collect();
        entries.sort_by_cached_key(|it| (all[*it].log, all[*it].value, analysis.known(*it)));
        Self { sends, entries }
    }

    /// Returns the sends and the entries that have the value of an entry.
    fn of_value(&self, analysis: &Analysis<'_>, entry: u32) -> (&[u32], &[u32]) {
        let entries = &analysis.logs.entries;
        let of_entry = |entry: u32| (entries[entry].log, entries[entry].value);
        let of_send = |send: u32| (analysis.send(send).log, analysis.send(send).value);
        let value = of_entry(entry);
        (equal_range(&self.sends, of_send, value), equal_range(&self.entries, of_entry, value))
    }

    /// Whether the producers of an entry's log were recorded. Jepsen records all or none.
    fn has_producers(&self, analysis: &Analysis<'_>, entry: u32) -> bool {
        let log = analysis.logs.entries[entry].log;
        let own = equal_range(&self.sends, |send| analysis.send(send).log, log);
        let has_all_sends = analysis.logs.has_steps && !self.sends.is_empty();
        !own.is_empty() || has_all_sends
    }
}

/// Returns the items of a sorted list whose key is `wanted`.
fn equal_range<K: Ord + Copy>(sorted: &[u32], key: impl Fn(u32) -> K, wanted: K) -> &[u32] {
    let rest = &sorted[sorted.partition_point(|item| key(*item) < wanted)..];
    &rest[..rest.partition_point(|item| key(*item) == wanted)]
}

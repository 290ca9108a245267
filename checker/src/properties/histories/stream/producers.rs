//! Checks the order of sends: what a producer sends later stands behind what it sent before.

use rustc_hash::FxHashMap;

use super::analysis::Analysis;
use crate::properties::findings::Findings;
use crate::report::{Violation, fingerprint};

impl Analysis<'_> {
    /// Checks that the offsets of each process grow, also within a transaction. In a linearizable
    /// log, a send also stands behind all that was acknowledged or polled before it began.
    pub(super) fn check_order_of_sends(&self, findings: &mut Findings) {
        let entries = &self.logs.entries;
        let first_visible = self.options.linearizable.then(|| self.first_visible());
        let mut last: FxHashMap<(u32, u32), (u32, u32)> = FxHashMap::default();
        for (number, send) in (0..).zip(&self.logs.sends) {
            let Some(entry) = self.senders.entry(number) else { continue };
            // The entry of a duplicate was added by an earlier attempt.
            if send.is_duplicate || self.view(send.place).is_initial() {
                continue;
            }
            let (own, process) = ((send.place, entry), self.operation(send.place).process);
            let before = last.insert((send.log, process), own);
            let before = before.filter(|(_, before)| entries[*before].rank > entries[entry].rank);
            if let Some(before) = before.or_else(|| self.overtaken(own, first_visible.as_ref()?)) {
                findings.add("nonmonotonic send", || self.nonmonotonic_send(before, own));
            }
        }
    }

    /// Finds an entry with a greater offset that was visible before a send began, and the operation
    /// that shows it.
    fn overtaken(&self, (place, entry): (u32, u32), first_visible: &[u32]) -> Option<(u32, u32)> {
        let (entries, own) = (&self.logs.entries, self.operation(place));
        let next = entries[entry].rank + 1;
        let has_next = entries.ranks_of(entries[entry].log).contains(&next);
        let greater = *first_visible.get(next as usize).filter(|_| has_next)?;
        let (event, witness) = self.visible(greater);
        // The order of one producer is checked above.
        let is_own = self.operation(witness).process == own.process
            && entries[greater].first_poll() != Some(witness);
        (event < own.invoked && !is_own).then_some((witness, greater))
    }

    /// Each argument is an operation and its entry.
    fn nonmonotonic_send(&self, before: (u32, u32), after: (u32, u32)) -> Violation {
        let entries = &self.logs.entries;
        let [greater, less] = [before.1, after.1].map(|entry| entries[entry].offset);
        let fingerprint = fingerprint!("nonmonotonic send: offset {N} after {N}");
        let summary = format!("nonmonotonic send: offset {less} after {greater}");
        let (mut steps, mut shown) = (Vec::new(), Vec::new());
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
        self.violation(
            entries[after.1].log,
            self.last(&shown),
            fingerprint,
            &summary,
            steps,
            &shown,
        )
    }
}

//! Exactly-once processing: a transaction commits the offsets that it polled, so no other
//! transaction of its consumer group commits with the same entries.

use rustc_hash::FxHashMap;

use super::analysis::Analysis;
use super::steps::{Call, Hints, Role};
use crate::history::{Outcome, ValueId};
use crate::properties::findings::Findings;
use crate::report::{Violation, fingerprint};

const KIND: &str = "consumed twice";

impl Analysis<'_> {
    /// Finds entries that two committed transactions of one group polled.
    pub(super) fn check_consumed_once(&self, findings: &mut Findings) {
        let (groups, mut consumers) = (self.groups(), FxHashMap::default());
        for batch in self.logs.batches.iter().filter(|batch| self.has_committed(batch.place)) {
            let Some(group) = groups[batch.place as usize] else { continue };
            for entry in self.logs.polled(batch) {
                let first = *consumers.entry((group, *entry)).or_insert(batch.place);
                if first != batch.place {
                    findings.add(KIND, || self.consumed_twice(*entry, [first, batch.place]));
                }
            }
        }
    }

    /// Returns the consumer group of each operation that is a transaction. A consumer that assigns
    /// itself its logs is in none, and may read them again.
    fn groups(&self) -> Vec<Option<ValueId>> {
        let (field, mut joined) = (self.history.field("group"), FxHashMap::default());
        let group = |call: Call<'_>| {
            let named = field.get(call.place as usize);
            let current = joined.entry(call.operation.process).or_insert(Some(ValueId::NIL));
            match call.role {
                _ if call.operation.outcome == Outcome::Fail => {}
                _ if named != ValueId::NIL => *current = Some(named),
                Role::Assign => *current = None,
                Role::Subscribe => *current = current.or(Some(named)),
                _ => {}
            }
            current.filter(|_| call.role == Role::Transaction)
        };
        Call::all(self.history, Hints::Ignored).map(group).collect()
    }

    fn consumed_twice(&self, entry: u32, places: [u32; 2]) -> Violation {
        let (log, entry) = (self.logs.entries[entry].log, self.entry(entry));
        let (mut steps, mut shown) = (Vec::new(), places.to_vec());
        for place in places {
            steps.push(self.step(place, &format!("polled {entry} in a committed transaction")));
            shown.extend(self.commit_evidence(place, &mut steps));
        }
        steps.push("If they are in different consumer groups, record the field `group`.".into());
        self.violation(
            log,
            self.last(&places),
            fingerprint!("{KIND}: {entry}"),
            &format!("{KIND}: {entry}"),
            steps,
            &shown,
        )
    }
}

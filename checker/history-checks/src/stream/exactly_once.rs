//! Exactly-once processing: a transaction commits the offsets that it polled, so no other
//! transaction of its consumer group commits with the same entries, and the group leaves out none.

use checker_base::history::{Outcome, ValueId};
use checker_base::report::findings::Findings;
use checker_base::report::{Violation, fingerprint};
use rustc_hash::FxHashMap;

use super::analysis::Analysis;
use super::steps::{Call, Hints, Role};

const KIND: &str = "consumed twice";

/// The consumer group in which an operation ran.
#[derive(Clone, Copy)]
pub(super) struct Membership {
    pub(super) group: ValueId,
    pub(super) is_transaction: bool,
    /// Whether the group chose its position. Otherwise the consumer may have chosen any.
    pub(super) is_subscribed: bool,
}

impl Analysis<'_> {
    pub(super) fn check_exactly_once(&self, findings: &mut Findings) {
        let memberships = self.memberships();
        self.check_consumed_once(&memberships, findings);
        if self.is_complete && !self.options.compacted {
            self.check_group_skips(&memberships, findings);
        }
    }

    /// Finds entries that two committed transactions of one group polled.
    fn check_consumed_once(&self, memberships: &[Option<Membership>], findings: &mut Findings) {
        // By group and entry: the first transaction that polled it.
        let mut consumers = FxHashMap::default();
        for batch in self.logs.batches.iter().filter(|batch| self.has_committed(batch.place)) {
            let Some(Membership { group, is_transaction: true, .. }) =
                memberships[batch.place as usize]
            else {
                continue;
            };
            for entry in self.logs.polled(batch) {
                let first = *consumers.entry((group, *entry)).or_insert(batch.place);
                if first != batch.place {
                    findings.add(KIND, || self.consumed_twice(*entry, [first, batch.place]));
                }
            }
        }
    }

    /// Returns the consumer group of each operation. A consumer that assigns itself its logs is in
    /// none, and may read them again.
    fn memberships(&self) -> Vec<Option<Membership>> {
        let field = self.history.field("group");
        // By process: its current group and whether it is subscribed. NIL is the unnamed group.
        let mut joined = FxHashMap::default();
        let membership = |call: Call<'_>| {
            let named = field.get(call.place as usize);
            let (current, is_subscribed) =
                joined.entry(call.operation.process).or_insert((Some(ValueId::NIL), false));
            if call.operation.outcome != Outcome::Fail {
                if named != ValueId::NIL {
                    *current = Some(named);
                } else if call.role == Role::Assign {
                    *current = None;
                } else if call.role == Role::Subscribe {
                    // Without a name, it stays in its group or joins the unnamed one.
                    current.get_or_insert(ValueId::NIL);
                }
                if matches!(call.role, Role::Assign | Role::Subscribe) {
                    *is_subscribed = call.role == Role::Subscribe && call.is_ok();
                }
            }
            let is_transaction = call.role == Role::Transaction;
            current.map(|group| Membership { group, is_transaction, is_subscribed: *is_subscribed })
        };
        Call::all(self.history, Hints::Ignored).map(membership).collect()
    }

    fn consumed_twice(&self, entry: u32, places: [u32; 2]) -> Violation {
        let log = self.logs.entries[entry].log;
        let entry = self.entry(entry);
        let mut steps = Vec::new();
        let mut shown = places.to_vec();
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

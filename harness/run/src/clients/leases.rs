//! The leases that a client has. It gives up every second one without a word, as a client that
//! crashed would, so that leases also have to expire. When such a lease is over, the client may
//! still renew or release it, as one that was paused would.

use std::collections::BTreeMap;

use checker::history::EventType;
use faultline_spec::plan::{Lease, LeaseStep};
use faultline_systems::{Ending, Outcome};
use tokio::time::Instant;

/// The leases of a client that it can still renew and release, each with its owner.
#[derive(Debug, Default)]
pub(super) struct Leases {
    owners: BTreeMap<String, String>,
    /// How often the client asked for a lease.
    asked: u64,
    /// Whether it returns to leases that have expired.
    comes_late: bool,
    /// By key: the owner of a lease that it gave up, and when that expires.
    given_up: BTreeMap<String, (String, Instant)>,
}

impl Leases {
    pub(super) fn new(comes_late: bool) -> Self {
        Self { comes_late, ..Self::default() }
    }

    /// Fills in the owner. Without a lease to renew or to release, the client acquires one. Each
    /// acquisition has an owner of its own, so that a late request cannot concern the next one.
    pub(super) fn fill_in(&mut self, process: u64, key: &str, lease: &mut Lease) {
        let owner = match lease.step {
            LeaseStep::Acquire => None,
            _ => self.owners.get(key).cloned().or_else(|| self.take_expired(key)),
        };
        match owner {
            Some(owner) => lease.owner = owner,
            None => {
                self.asked += 1;
                lease.step = LeaseStep::Acquire;
                lease.owner = format!("p{process}-{}", self.asked);
            }
        }
    }

    /// Notes what became of an operation.
    pub(super) fn note(&mut self, key: &str, lease: &Lease, outcome: &Outcome) {
        let is_refused =
            outcome.event_type == EventType::Fail && outcome.ending == Ending::Responded;
        match lease.step {
            LeaseStep::Acquire if outcome.event_type != EventType::Ok => {}
            LeaseStep::Acquire if self.asked.is_multiple_of(2) => {
                self.owners.insert(key.into(), lease.owner.clone());
            }
            LeaseStep::Acquire if self.comes_late => {
                self.owners.remove(key);
                let end = Instant::now() + lease.ttl;
                self.given_up.entry(key.into()).or_insert_with(|| (lease.owner.clone(), end));
            }
            LeaseStep::Renew if !is_refused => {}
            _ => drop(self.owners.remove(key)),
        }
    }

    /// Returns the owner of a lease that was given up and has expired, once.
    fn take_expired(&mut self, key: &str) -> Option<String> {
        self.given_up.get(key).filter(|(_, end)| *end < Instant::now())?;
        self.given_up.remove(key).map(|(owner, _)| owner)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use faultline_spec::plan::{Action, Operation};
    use serde_json::json;

    use super::*;

    /// Performs a step, and returns what was asked for: `acquire p3-1`.
    fn perform(leases: &mut Leases, step: LeaseStep, is_granted: bool) -> String {
        let owner = String::new();
        let ttl = Duration::from_secs(2);
        let mut lease = Lease { step, owner, ttl };
        leases.fill_in(3, "k0", &mut lease);
        let operation = Operation::on("k0", Action::Lease(lease.clone()));
        let outcome =
            if is_granted { Outcome::ok(json!(1)) } else { Outcome::mismatch(&operation) };
        leases.note("k0", &lease, &outcome);
        format!("{} {}", operation.f(), lease.owner)
    }

    #[test]
    fn client_renews_and_releases_only_what_it_has() {
        use LeaseStep::{Acquire, Release, Renew};
        let mut leases = Leases::default();
        let mut ask = |step, is_granted| perform(&mut leases, step, is_granted);
        assert_eq!(ask(Release, false), "acquire p3-1");
        assert_eq!(ask(Renew, true), "acquire p3-2");
        assert_eq!(ask(Renew, true), "renew p3-2");
        assert_eq!(ask(Release, true), "release p3-2");
        // It forgets every second lease, which has to expire.
        assert_eq!(ask(Acquire, true), "acquire p3-3");
        assert_eq!(ask(Release, true), "acquire p3-4");
        assert_eq!(ask(Renew, false), "renew p3-4");
        assert_eq!(ask(Renew, false), "acquire p3-5");
    }
}

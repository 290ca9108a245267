//! Finds the times in which clients may rely on a lease, and those that overlap.
//!
//! A client may rely on it from the response to its `acquire` or `renew` until the time to live is
//! over, counted from the request. It stops earlier when it asks for the release, or for a renewal
//! that is refused. After a release of unknown outcome, which may take effect at any later time, it
//! can rely on no lease of the same owner.

use super::requests::{Effect, Lease, Request};

/// A time in which a client may rely on its lease, in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hold<'a> {
    /// The request that gave it.
    pub(super) request: &'a Request,
    pub(super) from: u64,
    pub(super) until: u64,
}

/// Lists the pairs `(earlier, later)` in which a hold begins during one of another owner.
pub(super) fn overlapping<'a>(lease: &'a Lease, times: &[u64]) -> Vec<(Hold<'a>, Hold<'a>)> {
    let mut longest = Longest::default();
    let mut pairs = Vec::new();
    for hold in holds(lease, times) {
        if let Some(rival) = longest.rival(&hold) {
            pairs.push((rival, hold));
        }
        longest.add(hold);
    }
    pairs
}

/// Counts the times that the lease was acquired and never given up, so that it had to expire.
pub(super) fn expired(lease: &Lease) -> usize {
    let mut is_given_up = vec![false; lease.owners.len()];
    let mut count = 0;
    for request in lease.requests.iter().rev() {
        let owner = request.owner as usize;
        is_given_up[owner] |= request.effect.gives_up();
        if request.effect == Effect::Acquired && !is_given_up[owner] {
            count += 1;
        }
    }
    count
}

/// Lists all holds, in the order in which they begin.
fn holds<'a>(lease: &'a Lease, times: &[u64]) -> Vec<Hold<'a>> {
    // Going backwards: the next time at which each owner gives up its lease.
    let mut given_up = vec![u64::MAX; lease.owners.len()];
    let mut holds = Vec::new();
    for (request, is_released_late) in lease.requests.iter().zip(released_late(lease)).rev() {
        let given_up = &mut given_up[request.owner as usize];
        if request.effect.gives_up() {
            *given_up = times[request.invoked as usize];
        } else if request.effect.grants() && !is_released_late {
            let from = times[request.completed as usize];
            let until = request.expiry.min(*given_up);
            if from < until {
                holds.push(Hold { request, from, until });
            }
        }
    }
    holds.sort_by_key(|hold| hold.from);
    holds
}

/// Whether an earlier release by the owner of each request may take effect after it began.
fn released_late(lease: &Lease) -> Vec<bool> {
    let mut released = vec![0; lease.owners.len()];
    let is_late = |request: &Request| {
        let last = &mut released[request.owner as usize];
        let is_late = *last > request.invoked;
        if request.effect.gives_up() {
            *last = request.completed.max(*last);
        }
        is_late
    };
    lease.requests.iter().map(is_late).collect()
}

/// The hold that lasts longest so far, and the longest of any other owner.
#[derive(Debug, Default)]
struct Longest<'a> {
    first: Option<Hold<'a>>,
    other: Option<Hold<'a>>,
}

impl<'a> Longest<'a> {
    /// Returns a hold of another owner that lasts longer than until this one begins.
    fn rival(&self, hold: &Hold<'_>) -> Option<Hold<'a>> {
        let is_rival =
            |held: &Hold<'_>| held.request.owner != hold.request.owner && held.until > hold.from;
        [self.first, self.other].into_iter().flatten().find(is_rival)
    }

    fn add(&mut self, hold: Hold<'a>) {
        match self.first {
            Some(first) if first.until > hold.until => {
                let is_longer = self.other.is_none_or(|other| hold.until > other.until);
                if first.request.owner != hold.request.owner && is_longer {
                    self.other = Some(hold);
                }
            }
            Some(first) if first.request.owner == hold.request.owner => self.first = Some(hold),
            first => {
                self.other = first;
                self.first = Some(hold);
            }
        }
    }
}

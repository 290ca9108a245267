//! The operations of a history as requests to the servers of its locks.

use rustc_hash::{FxHashMap, FxHashSet};

use super::super::options::Options;
use super::lines::{self, Action, Ending, Line, at};
use super::locks;
use super::owners::{Owner, Owners, take_tokens};
use super::ttl::{Lengths, Ttl};
use crate::history::{History, NEVER, Outcome, ValueId};

/// What a request is known to have done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Effect {
    Acquired,
    Renewed,
    Released,
    /// A renewal or a release was refused: its owner does not have the lease.
    Refused,
    /// A release failed. Its owner may still have the lease, but no longer relies on it.
    Abandoned,
    /// It may take effect at any time after its invocation, or never.
    MaybeAcquired,
    MaybeRenewed,
    MaybeReleased,
}

impl Effect {
    /// Whether the server confirmed the lease to its owner.
    pub(super) fn grants(self) -> bool {
        matches!(self, Self::Acquired | Self::Renewed)
    }

    /// Whether the owner stops relying on the lease.
    pub(super) fn gives_up(self) -> bool {
        matches!(self, Self::Released | Self::Refused | Self::Abandoned | Self::MaybeReleased)
    }

    fn may_grant(self) -> bool {
        !self.gives_up()
    }
}

/// An operation on a lease.
#[derive(Clone, Copy, Debug)]
pub(super) struct Request {
    pub(super) place: u32,
    pub(super) effect: Effect,
    /// The index in [`Lease::owners`].
    pub(super) owner: u32,
    /// The token that an acquisition returned, or by which another request names a lease.
    pub(super) token: ValueId,
    /// The events of the operation.
    pub(super) invoked: u32,
    pub(super) completed: u32,
    /// Until when its owner may rely on the lease, in nanoseconds.
    pub(super) expiry: u64,
}

/// The operations on one lock, in order of invocation.
#[derive(Debug, Default)]
pub(super) struct Lease {
    /// Its name, unless the key alone names it.
    pub(super) name: ValueId,
    pub(super) owners: Vec<Owner>,
    pub(super) requests: Vec<Request>,
    /// The writes that the storage accepted.
    pub(super) writes: Vec<Line>,
    /// Whether the time to live of a grant is unknown. It counts as 0.
    pub(super) lacks_ttl: bool,
    /// A renewal that was left out, because its client may have had another process number.
    pub(super) orphan: Option<u32>,
}

/// A history whose lines can be read.
pub(super) struct Locks<'a> {
    history: &'a History,
    lengths: Lengths,
    pub(super) lines: Vec<Vec<Line>>,
}

impl<'a> Locks<'a> {
    /// Fails with line, cause and remedy.
    pub(super) fn read(history: &'a History, options: &Options) -> Result<Self, String> {
        let mut lines = lines::read(history)?;
        let granting =
            lines.iter().filter(|line| matches!(line.ending, Ending::Ok | Ending::Unknown));
        let recorded = granting.filter_map(|line| Some((line.place, line.ttl?)));
        let lengths = Lengths::new(options, recorded);
        let lengths = lengths.map_err(|(place, cause)| at(history, place, &cause))?;
        take_tokens(&mut lines);
        Ok(Self { history, lengths, lines: locks::group(history, lines) })
    }

    /// Interprets the lines of one lock. `times` are those of all events. In a history that
    /// `goes_on`, an open renewal may still be refused.
    pub(super) fn lease(
        &self,
        lines: &[Line],
        times: &[u64],
        goes_on: bool,
    ) -> Result<Lease, String> {
        let mut builder = Builder::new(self.history, lines)?;
        for line in lines {
            let is_open = self.history.operations()[line.place as usize].outcome == Outcome::Open;
            match effect(line, goes_on && is_open) {
                Some(effect) => builder.add(line, effect, &self.lengths),
                None if line.action == Action::Write && line.ending == Ending::Ok => {
                    builder.lease.writes.push(*line);
                }
                None => {}
            }
        }
        Ok(builder.finish(times))
    }
}

fn effect(line: &Line, may_be_refused: bool) -> Option<Effect> {
    match (line.action, line.ending) {
        (Action::Write, _) | (Action::Renew, Ending::Failed) => None,
        (Action::Acquire, Ending::Refused | Ending::Failed) => None,
        (Action::Acquire, Ending::Ok) => Some(Effect::Acquired),
        (Action::Acquire, Ending::Unknown) => Some(Effect::MaybeAcquired),
        (_, Ending::Refused) => Some(Effect::Refused),
        (Action::Renew, Ending::Ok) => Some(Effect::Renewed),
        (Action::Renew, Ending::Unknown) if !may_be_refused => Some(Effect::MaybeRenewed),
        (Action::Release, Ending::Ok) => Some(Effect::Released),
        (Action::Release, Ending::Failed) => Some(Effect::Abandoned),
        (_, Ending::Unknown) => Some(Effect::MaybeReleased),
    }
}

struct Builder<'a> {
    history: &'a History,
    lease: Lease,
    owners: Owners<'a>,
    numbers: FxHashMap<Owner, u32>,
    /// The last time to live that each owner asked for.
    ttls: Vec<Option<Ttl>>,
    /// The owners that asked for the lease.
    applicants: FxHashSet<u32>,
    /// Whether a client without a name had an unknown outcome, and goes on as a new process.
    has_retired: bool,
    /// For each request that may grant the lease, for how long.
    lengths: Vec<u64>,
}

impl<'a> Builder<'a> {
    fn new(history: &'a History, lines: &[Line]) -> Result<Self, String> {
        let name = lines.first().map(|line| line.lock).unwrap_or_default();
        let (numbers, ttls, applicants, lengths) = Default::default();
        let (lease, owners) = (Lease { name, ..Lease::default() }, Owners::new(history, lines)?);
        Ok(Self { history, lease, owners, numbers, ttls, applicants, has_retired: false, lengths })
    }

    fn add(&mut self, line: &Line, effect: Effect, lengths: &Lengths) {
        let (name, token) = self.owners.resolve(line);
        let owner = self.number(name);
        if line.action == Action::Acquire {
            self.applicants.insert(owner);
            self.ttls[owner as usize] = None;
        }
        if effect == Effect::Renewed && self.has_retired && !self.applicants.contains(&owner) {
            self.lease.orphan.get_or_insert(line.place);
            return;
        }
        self.has_retired |= line.ending == Ending::Unknown && matches!(name, Owner::Process(_));
        let ttl = &mut self.ttls[owner as usize];
        *ttl = line.ttl.filter(|_| effect.may_grant()).or(*ttl);
        let length = lengths.of(*ttl);
        self.lease.lacks_ttl |= length.is_none() && effect.grants();
        self.lengths.push(length.unwrap_or(if effect.grants() { 0 } else { u64::MAX }));
        let (place, operation) = (line.place, &self.history.operations()[line.place as usize]);
        let (invoked, completed) = (operation.invoked, operation.completed);
        let request = Request { place, effect, owner, token, invoked, completed, expiry: 0 };
        self.lease.requests.push(request);
    }

    fn number(&mut self, owner: Owner) -> u32 {
        *self.numbers.entry(owner).or_insert_with(|| {
            self.lease.owners.push(owner);
            self.ttls.push(None);
            self.lease.owners.len() as u32 - 1
        })
    }

    /// Computes the expiries. A request for a shorter time replaces a longer one, so a grant lasts
    /// only as long as any request of its owner that may take effect after it.
    fn finish(mut self, times: &[u64]) -> Lease {
        let requests = &mut self.lease.requests;
        let mut open = vec![Shortest::default(); self.lease.owners.len()];
        for (request, length) in requests.iter_mut().zip(self.lengths) {
            if request.effect.may_grant() {
                let length = open[request.owner as usize].add(request, length);
                request.expiry = times[request.invoked as usize].saturating_add(length);
            }
        }
        let mut earliest = vec![u64::MAX; self.lease.owners.len()];
        for request in requests.iter_mut().rev().filter(|request| request.effect.may_grant()) {
            let earliest = &mut earliest[request.owner as usize];
            *earliest = request.expiry.min(*earliest);
            request.expiry = *earliest;
        }
        requests.retain(|request| request.effect != Effect::MaybeRenewed);
        self.lease
    }
}

/// The shortest lengths among the requests of an owner that may still take effect.
#[derive(Clone, Copy)]
struct Shortest {
    of_unknown: u64,
    /// Of those that overlap each other, until the last of them completes.
    of_open: u64,
    until: u32,
}

impl Default for Shortest {
    fn default() -> Self {
        Self { of_unknown: u64::MAX, of_open: u64::MAX, until: 0 }
    }
}

impl Shortest {
    /// Adds the next request, and returns the shortest length with it.
    fn add(&mut self, request: &Request, length: u64) -> u64 {
        if self.until < request.invoked {
            self.of_open = u64::MAX;
        }
        if request.completed == NEVER {
            self.of_unknown = length.min(self.of_unknown);
        } else if length <= self.of_open {
            (self.of_open, self.until) = (length, request.completed.max(self.until));
        }
        self.of_unknown.min(self.of_open)
    }
}

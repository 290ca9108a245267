//! The operations of a history as requests to the servers of its locks.

use std::cell::OnceCell;

use checker_base::history::{History, NEVER, Operation, Outcome, ValueId};
use checker_base::options::Options;
use rustc_hash::FxHashMap;

use super::lines::{Action, Ending, Line, at};
use super::locks;
use super::owners::{Owner, Owners, take_tokens};
use super::ttl::{Lengths, Ttl};

const NEVER_ASKED: &str = "this process never asked for the lease, and may act for another one: \
                           give all operations their owner";
const UNSEEN_TOKEN: &str = "no response has this token, which an `acquire` of unknown outcome may \
                            have got: give all operations a field `owner`";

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
    /// Like the other `Maybe` effects, it may take effect at any time after its invocation, or
    /// never.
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
    /// The places of the acquisitions with a [`Line::unnamed_number`], and that number.
    pub(super) unnamed_numbers: Vec<(u32, ValueId)>,
    /// Whether the time to live of a grant is unknown. It counts as 0.
    pub(super) lacks_ttl: bool,
    /// A renewal or a release whose owner is not known, and why.
    pub(super) orphan: Option<(u32, &'static str)>,
}

/// The lines of a history, grouped by lock.
pub(super) struct Locks<'a> {
    history: &'a History,
    lengths: Lengths,
    /// The first `acquire` of each process, whatever its outcome.
    first_acquire: OnceCell<FxHashMap<u32, u32>>,
    pub(super) lines: Vec<Vec<Line>>,
}

impl<'a> Locks<'a> {
    /// Finds the tokens and the locks of the lines. Fails if the unit of a time to live is unknown.
    pub(super) fn new(
        history: &'a History,
        options: &Options,
        mut lines: Vec<Line>,
    ) -> Result<Self, String> {
        let granting =
            lines.iter().filter(|line| matches!(line.ending, Ending::Ok | Ending::Unknown));
        let recorded = granting.filter_map(|line| Some((line.place, line.ttl?)));
        let lengths = Lengths::new(options, recorded);
        let lengths = lengths.map_err(|(place, cause)| at(history, place, &cause))?;
        take_tokens(&mut lines);
        let lines = locks::group(history, lines);
        Ok(Self { history, lengths, first_acquire: OnceCell::new(), lines })
    }

    /// Interprets the lines of one lock. `times` are those of all events. In a history that
    /// `goes_on`, an open renewal may still be refused.
    pub(super) fn lease(
        &self,
        lines: &[Line],
        times: &[u64],
        goes_on: bool,
    ) -> Result<Lease, String> {
        let mut builder = Builder::new(self, lines)?;
        for line in lines {
            let is_open = self.history.operations()[line.place as usize].outcome == Outcome::Open;
            match effect(line, goes_on && is_open) {
                Some(effect) => builder.add(line, effect),
                None if line.action == Action::Write && line.ending == Ending::Ok => {
                    builder.lease.writes.push(*line);
                }
                None => {}
            }
        }
        Ok(builder.finish(times))
    }

    /// Whether a process has invoked an `acquire` by the operation at this place.
    fn has_asked(&self, process: u32, place: u32) -> bool {
        let first = self.first_acquire.get_or_init(|| {
            let acquire = self.history.function("acquire");
            // In reverse, so that the first `acquire` of a process overwrites its later ones.
            let operations = self.history.operations().iter().enumerate().rev();
            let acquires = operations.filter(|(_, operation)| Some(operation.function) == acquire);
            acquires.map(|(place, operation)| (operation.process, place as u32)).collect()
        });
        first.get(&process).is_some_and(|first| *first <= place)
    }
}

/// Returns what a line did to the lease; nothing for a write, or for a request without an effect.
/// An open renewal that `may_be_refused` counts as a possible release.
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

/// Builds a [`Lease`] from its lines, in order.
struct Builder<'a> {
    locks: &'a Locks<'a>,
    lease: Lease,
    owners: Owners<'a>,
    /// The index of each owner in [`Lease::owners`].
    numbers: FxHashMap<Owner, u32>,
    /// The last time to live that each owner asked for.
    ttls: Vec<Option<Ttl>>,
    /// For each request that may grant the lease, for how long.
    lengths: Vec<u64>,
    /// The last request that may have granted the lease, until its owner gives it up.
    claim: Option<usize>,
    /// Whether a request so far may have granted the lease.
    has_begun: bool,
    /// Whether an `acquire` of unknown outcome may have got it.
    has_lost_grant: bool,
}

impl<'a> Builder<'a> {
    fn new(locks: &'a Locks<'a>, lines: &[Line]) -> Result<Self, String> {
        let name = lines.first().map(|line| line.lock).unwrap_or_default();
        let unnamed = lines.iter().filter(|it| it.is_ok() && it.unnamed_number != ValueId::NIL);
        let unnamed_numbers = unnamed.map(|line| (line.place, line.unnamed_number)).collect();
        let lease = Lease { name, unnamed_numbers, ..Lease::default() };
        let owners = Owners::new(locks.history, lines)?;
        Ok(Self {
            locks,
            lease,
            owners,
            numbers: FxHashMap::default(),
            ttls: Vec::new(),
            lengths: Vec::new(),
            claim: None,
            has_begun: false,
            has_lost_grant: false,
        })
    }

    fn add(&mut self, line: &Line, effect: Effect) {
        let (name, token) = self.owners.resolve(line);
        let Operation { invoked, completed, .. } =
            self.locks.history.operations()[line.place as usize];
        let place = line.place;
        let owner = self.number(name);
        let mut request = Request { place, effect, owner, token, invoked, completed, expiry: 0 };

        // A request whose owner is in doubt must not cause a violation. Such a renewal is left out,
        // and such a release only ends the last holder's reliance on its lease.
        if let Some(reason) = self.doubt_owner(line, &request, name) {
            if effect == Effect::Renewed {
                self.lease.orphan.get_or_insert((place, reason));
                return;
            } else if let Some(claimant) = self.claimant(&request) {
                self.lease.orphan.get_or_insert((place, reason));
                request.owner = claimant;
                request.effect = Effect::Abandoned;
            }
        }

        self.has_begun |= effect.grants() || effect == Effect::MaybeAcquired;
        self.has_lost_grant |= effect == Effect::MaybeAcquired;
        let length = self.length(line, &request);
        if effect.gives_up() && self.is_claimant(request.owner) {
            self.claim = None;
        }
        let may_be_first_claim = effect == Effect::MaybeAcquired && self.claim.is_none();
        if effect.grants() || may_be_first_claim {
            self.claim = Some(self.lengths.len());
        }
        self.lengths.push(length);
        self.lease.requests.push(request);
    }

    /// Whether this owner made the request in [`Self::claim`].
    fn is_claimant(&self, owner: u32) -> bool {
        self.claim.is_some_and(|at| self.lease.requests[at].owner == owner)
    }

    /// Says why a renewal or a release may act for another owner: as a thread that renews in the
    /// background, or as a client that looked its lease up after an unknown outcome. The first
    /// renewal of a history that begins with one acts for its own.
    fn doubt_owner(&self, line: &Line, request: &Request, name: Owner) -> Option<&'static str> {
        let refers_to_grant = line.refers_back() && self.has_begun;
        if !refers_to_grant || self.is_claimant(request.owner) {
            return None;
        }
        match name {
            Owner::Process(process) if !self.locks.has_asked(process, request.place) => {
                Some(NEVER_ASKED)
            }
            Owner::Named(_) if self.has_lost_grant && self.owners.has_unseen_token(line) => {
                Some(UNSEEN_TOKEN)
            }
            _ => None,
        }
    }

    /// Returns the last holder, if a request would end its lease early by acting for it.
    fn claimant(&self, request: &Request) -> Option<u32> {
        if request.effect != Effect::Released {
            return None;
        }
        let at = self.claim?;
        let claim = &self.lease.requests[at];
        let time = |event| self.locks.history.time(event as usize);
        let ends_early = time(request.invoked) - time(claim.invoked) < self.lengths[at];
        ends_early.then_some(claim.owner)
    }

    /// Returns for how long a request grants the lease, and records its time to live. A renewal
    /// without one has the last one of its owner.
    fn length(&mut self, line: &Line, request: &Request) -> u64 {
        let ttl = &mut self.ttls[request.owner as usize];
        let keeps_ttl = line.action == Action::Renew && line.ttl.is_none();
        if request.effect.may_grant() && !keeps_ttl {
            *ttl = line.ttl;
        }
        let length = self.locks.lengths.of(*ttl);
        let grants = request.effect.grants();
        self.lease.lacks_ttl |= length.is_none() && grants;
        length.unwrap_or(if grants { 0 } else { u64::MAX })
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

        // Forwards: an earlier request that is still open may shorten a grant.
        let mut open = vec![Shortest::default(); self.lease.owners.len()];
        for (request, length) in requests.iter_mut().zip(self.lengths) {
            if request.effect.may_grant() {
                let length = open[request.owner as usize].add(request, length);
                request.expiry = times[request.invoked as usize].saturating_add(length);
            }
        }

        // Backwards: so may any later request.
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
    /// The shortest among the requests of unknown outcome.
    of_unknown: u64,
    /// The shortest among the requests that overlap each other.
    of_open: u64,
    /// The event at which the last of those completes.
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
            self.of_open = length;
            self.until = request.completed.max(self.until);
        }
        self.of_unknown.min(self.of_open)
    }
}

//! A correct lock server, as a machine for the search.
//!
//! It grants the lease when no other owner may rely on it, with a greater token than before. It
//! renews only the lease of its holder. A lease may last longer than guaranteed, so it ends only
//! with a release, a refusal, or a grant to another owner.

use checker_base::history::{NEVER, ValueId};
use rustc_hash::FxHashMap;

use super::super::backtracking::{Links, Machine, hash};
use super::requests::{Effect, Request};

/// A request as the search sees it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub(super) request: Request,
    /// The rank of the fencing token that it returned, or 0.
    pub(super) rank: u32,
    /// The first event at which its owner may no longer rely on the lease.
    pub(super) expires: u32,
    /// Whether the search has to explain it. Others may take effect after the end of the search.
    pub(super) is_required: bool,
}

// The priorities of steps. The search tries the lowest first.
const RENEWAL_PRIORITY: u32 = 0;
const RELEASE_PRIORITY: u32 = 1;
/// Any other grant has this priority plus its hint.
const GRANT_PRIORITY_MIN: u32 = 2;
const LAST_PRIORITY: u32 = u32::MAX;

/// The execution of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Step {
    priority: u32,
    call: u32,
}

/// What a step replaced and used.
pub(super) struct Undo {
    state: State,
    spares: [Option<Spare>; 2],
}

#[derive(Clone, Copy, Debug, Default)]
struct State {
    holder: Option<u32>,
    /// The token of the holder's lease.
    token: ValueId,
    /// The first event at which the holder may no longer rely on the lease.
    expires: u32,
    /// The highest rank among the tokens granted so far.
    last_rank: u32,
}

/// Requests of unknown outcome that can stand for each other: effect, owner and token.
type Spare = (Effect, u32, ValueId);

/// The invocations of equal spare requests, and how many of them have taken effect.
#[derive(Default)]
struct Pool {
    invoked: Vec<u32>,
    used: usize,
}

/// The server of one lock. Requests of unknown outcome take effect only when a call needs them.
pub(super) struct Server<'a> {
    calls: &'a [Call],
    state: State,
    /// The calls that are left: by invocation, the required ones by completion and by token.
    by_invocation: Links,
    by_completion: Links,
    by_rank: Links,
    spares: FxHashMap<Spare, Pool>,
    /// For a grant: when its lease must begin, or can end if that is earlier. For another call:
    /// whether it overlaps a grant to its owner, as 0 or 1.
    hints: Vec<u32>,
    /// The XOR of the hashes of all requests that have taken effect.
    executed: u128,
}

impl<'a> Server<'a> {
    /// `holder` has the lease at first, and may lose it at any time.
    pub(super) fn new(calls: &'a [Call], holder: Option<u32>) -> Self {
        let call = |at: &u32| &calls[*at as usize];
        let known = (0..calls.len() as u32).filter(|at| call(at).request.completed != NEVER);
        let mut required: Vec<_> = known.clone().filter(|at| call(at).is_required).collect();
        let mut fenced: Vec<_> = required.iter().copied().filter(|at| call(at).rank > 0).collect();
        required.sort_by_key(|at| call(at).request.completed);
        fenced.sort_by_key(|at| call(at).rank);
        Self {
            calls,
            state: State { holder, ..State::default() },
            by_invocation: Links::new(calls.len(), known),
            by_completion: Links::new(calls.len(), required),
            by_rank: Links::new(calls.len(), fenced),
            spares: spares(calls),
            hints: hints(calls),
            executed: 0,
        }
    }

    /// Whether a request is about the current lease.
    fn is_current(&self, request: &Request) -> bool {
        self.state.holder == Some(request.owner)
            && [ValueId::NIL, self.state.token].contains(&request.token)
    }

    /// Returns how promising a call is, or nothing if it is impossible or useless now.
    fn priority(&self, at: u32, deadline: u32) -> Option<u32> {
        let call = &self.calls[at as usize];
        let hint = self.hints[at as usize];
        let is_current = self.is_current(&call.request);
        let effect = call.request.effect;
        if effect == Effect::Renewed && is_current {
            return Some(RENEWAL_PRIORITY);
        }
        if effect.grants() {
            return self.needs(call, deadline).map(|_| hint + GRANT_PRIORITY_MIN);
        }
        if is_current || call.request.completed == deadline {
            return Some(RELEASE_PRIORITY);
        }

        // Without an effect it can wait, unless it has to precede a grant to its owner.
        let overlaps_grant = hint == 1;
        if overlaps_grant { Some(LAST_PRIORITY) } else { None }
    }

    /// Returns the spare requests that a grant needs, or nothing if it is impossible.
    fn needs(&self, call: &Call, deadline: u32) -> Option<[Option<Spare>; 2]> {
        let Request { effect, owner, token, .. } = call.request;
        let is_ready = |spare: &Spare| {
            let next = self.spares.get(spare).and_then(|pool| pool.invoked.get(pool.used));
            next.is_some_and(|invoked| *invoked < deadline)
        };

        // A renewal of another lease than the current one needs an `acquire` of unknown outcome.
        let mut acquire = None;
        if effect == Effect::Renewed {
            if !self.is_current(&call.request) {
                let spare = (Effect::MaybeAcquired, owner, token);
                if !is_ready(&spare) {
                    return None;
                }
                acquire = Some(spare);
            }
        } else if !self.is_next_token(call) {
            return None;
        }

        // Another owner that may still rely on the lease must have released it.
        let rival = self.state.holder.filter(|it| *it != owner && self.state.expires > deadline);
        let Some(rival) = rival else { return Some([acquire, None]) };
        let releases =
            [self.state.token, ValueId::NIL].map(|it| (Effect::MaybeReleased, rival, it));
        Some([acquire, Some(releases.into_iter().find(is_ready)?)])
    }

    /// Whether no other token has to come first. The holder may get its own again.
    fn is_next_token(&self, call: &Call) -> bool {
        if call.rank == 0 {
            return true;
        }
        let is_allowed = call.rank > self.state.last_rank || self.is_current(&call.request);
        let least = || self.by_rank.iter().next().map(|at| self.calls[at as usize].rank);
        is_allowed && least().is_none_or(|least| call.rank <= least)
    }

    fn state_after(&self, call: &Call) -> State {
        let request = &call.request;
        let state = self.state;
        let is_current = self.is_current(request);
        let own = if state.holder == Some(request.owner) { state.expires } else { 0 };
        match request.effect {
            Effect::Acquired | Effect::Renewed => State {
                holder: Some(request.owner),
                token: if is_current { state.token } else { request.token },
                expires: call.expires.max(own),
                last_rank: call.rank.max(state.last_rank),
            },
            Effect::Abandoned if is_current => State { expires: 0, ..state },
            _ if is_current => State { last_rank: state.last_rank, ..State::default() },
            _ => state,
        }
    }

    /// Lets the next request of a pool take effect.
    fn use_spare(&mut self, spare: Spare) {
        let Some(pool) = self.spares.get_mut(&spare) else { return };
        self.executed ^= hash(0, pool.invoked[pool.used], 0);
        pool.used += 1;
    }

    /// Gives the last used request back to its pool.
    fn return_spare(&mut self, spare: Spare) {
        let Some(pool) = self.spares.get_mut(&spare) else { return };
        pool.used -= 1;
        self.executed ^= hash(0, pool.invoked[pool.used], 0);
    }
}

impl Machine for Server<'_> {
    type Step = Step;
    type Undo = Undo;

    fn deadline(&self) -> Option<u32> {
        self.by_completion.iter().next().map(|at| self.calls[at as usize].request.completed)
    }

    fn next_step(&self, after: Option<Step>, work: &mut u64) -> Option<Step> {
        let deadline = self.deadline()?;
        let is_invoked = |at: &u32| self.calls[*at as usize].request.invoked < deadline;
        let open = self.by_invocation.iter().take_while(is_invoked).inspect(|_| *work += 1);
        let step = |call| Some(Step { priority: self.priority(call, deadline)?, call });
        open.filter_map(step).filter(|step| Some(*step) > after).min()
    }

    fn apply(&mut self, step: Step) -> Undo {
        let at = step.call;
        let call = &self.calls[at as usize];
        let spares = match self.deadline() {
            Some(deadline) if call.request.effect.grants() => {
                self.needs(call, deadline).unwrap_or_default()
            }
            _ => [None, None],
        };
        let undo = Undo { state: self.state, spares };
        self.state = self.state_after(call);
        spares.into_iter().flatten().for_each(|spare| self.use_spare(spare));
        for list in [&mut self.by_invocation, &mut self.by_completion, &mut self.by_rank] {
            list.remove(at);
        }
        self.executed ^= hash(0, call.request.invoked, 0);
        undo
    }

    fn undo(&mut self, step: Step, undo: Undo) {
        let at = step.call;
        self.state = undo.state;
        undo.spares.into_iter().flatten().for_each(|spare| self.return_spare(spare));
        for list in [&mut self.by_invocation, &mut self.by_completion, &mut self.by_rank] {
            list.restore(at);
        }
        self.executed ^= hash(0, self.calls[at as usize].request.invoked, 0);
    }

    fn fingerprint(&self, _: &mut u64) -> u128 {
        let State { holder, token, expires, .. } = self.state;
        // All leases that have expired by the deadline have the same future.
        let expires = expires.max(self.deadline().unwrap_or_default());
        self.executed ^ hash(1, holder.unwrap_or(u32::MAX), token.number()) ^ hash(2, expires, 0)
    }
}

/// Groups the requests of unknown outcome into pools of interchangeable ones.
fn spares(calls: &[Call]) -> FxHashMap<Spare, Pool> {
    let mut spares: FxHashMap<Spare, Pool> = FxHashMap::default();
    for request in calls.iter().map(|call| &call.request).filter(|it| it.completed == NEVER) {
        let token = if request.effect.gives_up() { request.token } else { ValueId::NIL };
        let pool = spares.entry((request.effect, request.owner, token)).or_default();
        pool.invoked.push(request.invoked);
    }
    spares
}

/// What follows a call among those of its owner, in events.
#[derive(Clone, Copy)]
struct Ahead {
    /// The invocations of the next grant, and of the next request that gives the lease up.
    grant: u32,
    stop: u32,
    /// The first completion among the grants of the same lease, and its earliest end.
    begun: u32,
    end: u32,
}

/// Computes [`Server::hints`]. If it is clear which lease each call is about, an order exists only
/// if that of the hints is one (Gibbons and Korach 1997).
fn hints(calls: &[Call]) -> Vec<u32> {
    let nothing = Ahead { grant: NEVER, stop: NEVER, begun: NEVER, end: 0 };
    let mut hints = overlaps_earlier_grant(calls);
    let mut owners = FxHashMap::default();
    for (Call { request, expires, .. }, hint) in calls.iter().zip(&mut hints).rev() {
        let ahead: &mut Ahead = owners.entry(request.owner).or_insert(nothing);
        if request.effect.gives_up() {
            *hint |= u32::from(ahead.grant < request.completed);
            *ahead = Ahead { grant: ahead.grant, stop: request.invoked, ..nothing };
        } else if request.effect.grants() {
            ahead.grant = request.invoked;
            ahead.begun = ahead.begun.min(request.completed);
            ahead.end = ahead.end.max(request.invoked).max(ahead.stop.min(*expires));
            *hint = ahead.begun.min(ahead.end);
        }
        if request.effect == Effect::Acquired {
            ahead.begun = NEVER;
            ahead.end = 0;
        }
    }
    hints
}

/// For each call, 1 if a grant to its owner was still open at its invocation, and else 0.
fn overlaps_earlier_grant(calls: &[Call]) -> Vec<u32> {
    let mut completed: FxHashMap<u32, u32> = FxHashMap::default();
    let overlaps = |Call { request, .. }: &Call| {
        let last = completed.entry(request.owner).or_default();
        if request.effect.grants() {
            *last = request.completed.max(*last);
        }
        u32::from(*last > request.invoked)
    };
    calls.iter().map(overlaps).collect()
}

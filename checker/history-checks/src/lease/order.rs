//! Asks whether a correct server can have executed the requests to a lock in some order.

use checker_base::history::{NEVER, ValueId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::backtracking::{
    Budget, Conclusion, Problem, Search, conclude, first_event_from, search,
};
use super::requests::{Effect, Lease, Request};
use super::server::{Call, Server};

/// The most work of a search that only chooses a message.
const WORK_MAX: u64 = 100_000;

/// Whether the requests to a lock have an order.
pub(super) enum Order {
    /// An order explains all requests.
    Exists,
    /// These calls have no order, but they would if their tokens were ignored.
    ContradictsTokens(Vec<Call>),
    /// These calls have no order.
    Impossible(Vec<Call>),
    /// There is an order only if the lock counts how often its holder acquired it.
    NeedsReentrancy,
    /// The search gave up at this event.
    Unknown(u32),
}

/// Searches an order. `ranks` has the rank of the token of each request, or 0.
pub(super) fn find(lease: &Lease, ranks: &[u32], times: &[u64], budget: &Budget) -> Order {
    let call = |(request, rank): (&Request, &u32)| {
        let expires = first_event_from(times, request.invoked as usize, request.expiry);
        Call { request: *request, rank: *rank, expires, is_required: true }
    };
    let mut calls: Vec<_> = lease.requests.iter().zip(ranks).map(call).collect();
    let mut found = conclude(&Leases, &calls, budget);
    // A reentrant lock may explain a contradiction.
    if matches!(found, Conclusion::Contradiction(_)) && weaken_nested(&mut calls) {
        found = conclude(&Leases, &calls, budget);
        if matches!(found, Conclusion::Explained) {
            return Order::NeedsReentrancy;
        }
    }
    match found {
        Conclusion::Explained => Order::Exists,
        Conclusion::Unknown(event) => Order::Unknown(event),
        Conclusion::Contradiction(part) if is_about_tokens(&part, budget) => {
            Order::ContradictsTokens(part)
        }
        Conclusion::Contradiction(part) => Order::Impossible(part),
    }
}

/// A history may begin while the lease is held. Lists the owners that renew it before any grant has
/// completed, or else no owner.
fn first_holders(calls: &[Call]) -> Vec<Option<u32>> {
    let grants = calls.iter().map(|call| &call.request).filter(|it| it.effect.grants());
    let first = grants.clone().map(|request| request.completed).min().unwrap_or(NEVER);
    let early = grants.take_while(|request| request.invoked < first);
    let renewals = early.filter(|it| it.effect == Effect::Renewed && it.token == ValueId::NIL);
    let mut owners: Vec<_> = renewals.map(|request| Some(request.owner)).collect();
    owners.sort_unstable();
    owners.dedup();
    if owners.is_empty() { vec![None] } else { owners }
}

/// Whether calls that have no order would have one without their tokens.
fn is_about_tokens(calls: &[Call], budget: &Budget) -> bool {
    let unranked: Vec<_> = calls.iter().map(|call| Call { rank: 0, ..*call }).collect();
    Leases.search(&unranked, WORK_MAX, budget) == Search::Explained
}

/// What one owner holds of a reentrant lock.
#[derive(Default)]
struct Held {
    /// How many of its acquisitions it has not released.
    depth: u32,
    token: ValueId,
    /// The event at which its last grant expires.
    until: u32,
}

/// Lets a release keep the lease if its holder had acquired it more than once. Returns whether
/// there is such a release.
fn weaken_nested(calls: &mut [Call]) -> bool {
    let mut held: FxHashMap<u32, Held> = FxHashMap::default();
    let mut is_weakened = false;
    for Call { request, expires, .. } in calls {
        let Held { depth, token, until } = held.entry(request.owner).or_default();
        match request.effect {
            Effect::Acquired if *token == request.token && request.invoked < *until => *depth += 1,
            Effect::Acquired => {
                *depth = 1;
                *token = request.token;
            }
            Effect::Released if *depth > 1 => {
                *depth -= 1;
                request.effect = Effect::Abandoned;
                is_weakened = true;
            }
            Effect::Released | Effect::Refused => *depth = 0,
            _ => {}
        }
        if request.effect.grants() {
            *until = *expires;
        }
    }
    is_weakened
}

/// The search for an order of the calls to one lock.
struct Leases;

impl Problem for Leases {
    type Item = Call;

    fn search(&self, calls: &[Call], work_max: u64, budget: &Budget) -> Search {
        let mut furthest = 0;
        for holder in first_holders(calls) {
            match search(Server::new(calls, holder), work_max, budget) {
                Search::Impossible(event) => furthest = event.max(furthest),
                found => return found,
            }
        }
        Search::Impossible(furthest)
    }

    fn witness(&self, call: &Call) -> Option<u32> {
        let is_required_grant = call.is_required && call.request.effect.grants();
        is_required_grant.then_some(call.request.completed)
    }

    /// Leaves out other owners and other renewals, which can only be in the way. The search ends
    /// with the last witness.
    fn closure(&self, calls: &[Call], witnesses: &[u32]) -> Option<Vec<Call>> {
        let witnesses: Vec<_> = witnesses.iter().map(|at| &calls[*at as usize].request).collect();
        let end = witnesses.iter().map(|request| request.completed).max()?;
        let calls = &calls[..calls.partition_point(|call| call.request.invoked < end)];
        let starts = starts(calls, &witnesses);
        let places: FxHashSet<_> = witnesses.iter().map(|request| request.place).collect();
        let is_kept = |Call { request, .. }: &&Call| match request.effect {
            Effect::Renewed => places.contains(&request.place),
            _ => starts.get(&request.owner).is_some_and(|start| start.keeps(request)),
        };
        let cut = |call: &Call| Call { is_required: call.request.completed <= end, ..*call };
        Some(calls.iter().filter(is_kept).map(cut).collect())
    }
}

/// From where on the requests of an owner matter.
#[derive(Clone, Copy)]
struct Start {
    event: u32,
    /// Its first renewal among the witnesses, until an acquisition for it has been found.
    renewal: Option<Request>,
}

impl Start {
    fn keeps(&self, request: &Request) -> bool {
        self.renewal.is_some() || request.completed > self.event
    }
}

/// Goes back from the first witness of each owner to an acquisition that overlaps no earlier one.
fn starts(calls: &[Call], witnesses: &[&Request]) -> FxHashMap<u32, Start> {
    let mut starts: FxHashMap<u32, Start> = FxHashMap::default();
    for request in witnesses {
        let start = starts.entry(request.owner).or_insert(Start { event: NEVER, renewal: None });
        start.event = start.event.min(request.invoked);
        let is_first = start.renewal.is_none_or(|other| request.invoked < other.invoked);
        if request.effect == Effect::Renewed && is_first {
            start.renewal = Some(**request);
        }
    }

    let requests = calls.iter().rev().map(|call| &call.request);
    for request in requests.filter(|request| request.effect == Effect::Acquired) {
        let Some(start) = starts.get_mut(&request.owner).filter(|it| it.keeps(request)) else {
            continue;
        };
        start.event = start.event.min(request.invoked);
        // This acquisition explains the renewal if it came before it, with a fitting token.
        start.renewal.take_if(|renewal| {
            request.completed < renewal.invoked
                && [ValueId::NIL, request.token].contains(&renewal.token)
        });
    }
    starts
}

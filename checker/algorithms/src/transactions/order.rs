//! Searches for an order of all transactions that respects every dependency (Kahn 1962).

use checker_base::history::{NEVER, Outcome, ValueId};
use checker_base::models::Model;
use checker_base::proof::Dependency;

use super::consistency::Consistency;
use super::graph::{Graph, followers};
use super::micro::{Action, Transactions};
use super::versions::NONE;

/// The dependencies for which transactions wait beside their invocation.
pub(super) trait Precedence {
    /// Counts what a transaction waits for.
    fn waits_for(&self, place: u32) -> u32;

    /// Releases transactions from what is there from the beginning.
    fn begin(&mut self, _release: &mut impl FnMut(u32)) {}

    /// Releases transactions from what they waited for until this one took effect.
    fn take_effect(&mut self, place: u32, release: &mut impl FnMut(u32));
}

/// Transactions wait for all on which they depend.
struct Dependencies<'a> {
    graph: &'a Graph,
    counts: Vec<u32>,
}

impl<'a> Dependencies<'a> {
    fn of(graph: &'a Graph) -> Self {
        let mut counts = vec![0; graph.len()];
        graph.arcs().iter().for_each(|arc| counts[arc.to as usize] += 1);
        Self { graph, counts }
    }
}

impl Precedence for Dependencies<'_> {
    fn waits_for(&self, place: u32) -> u32 {
        self.counts[place as usize]
    }

    fn take_effect(&mut self, place: u32, release: &mut impl FnMut(u32)) {
        self.graph.from(place).iter().for_each(|arc| release(arc.to));
    }
}

/// Finds an order that respects dependencies, real time and the order of each process.
pub(super) fn in_real_time(
    transactions: &Transactions<'_>,
    graph: &Graph,
    live: &[bool],
) -> Option<Vec<u32>> {
    in_real_time_after(transactions, Dependencies::of(graph), live)
}

/// Finds an order that respects real time and the order of each process. Operations of one process
/// may touch in time.
///
/// Real time needs no arcs. The events are processed in order, and a transaction can be placed once
/// it is invoked and all that must come before it are placed. If it completes before that, there is
/// no order.
pub(super) fn in_real_time_after(
    transactions: &Transactions<'_>,
    precedence: impl Precedence,
    live: &[bool],
) -> Option<Vec<u32>> {
    let events = events(transactions, live);
    let mut kahn = Kahn::new(precedence, live, followers(transactions, live));
    for event in events {
        if event == NONE {
            continue;
        }
        let place = event / 2;
        let is_invocation = event % 2 == 0;
        if is_invocation {
            kahn.invoke(place);
        } else if !kahn.is_placed(place) {
            return None;
        }
    }
    kahn.finish()
}

/// Finds an order that respects dependencies only.
pub(super) fn in_any_time(graph: &Graph, live: &[bool]) -> Option<Vec<u32>> {
    with_followers(graph, live, vec![NONE; graph.len()])
}

/// Finds an order of the commits that proves a model for which no search yields one: the models
/// of read committed, which ignore anti-dependencies, and serial sessions.
pub(super) fn of_commits(
    transactions: &Transactions<'_>,
    graph: &Graph,
    live: &[bool],
    consistency: Consistency,
) -> Option<Vec<u32>> {
    let committed = || {
        let arcs = graph.arcs().iter().filter(|arc| arc.kind != Dependency::ReadWrite);
        Graph::of(graph.len(), &arcs.copied().collect::<Vec<_>>())
    };
    let in_sessions = |graph: &Graph| with_followers(graph, live, followers(transactions, live));
    match consistency {
        Consistency::ReadCommitted => in_any_time(&committed(), live),
        Consistency::StrongSessionReadCommitted => in_sessions(&committed()),
        Consistency::StrongReadCommitted => in_real_time(transactions, &committed(), live),
        Consistency::StrongSessionSerializable if transactions.model == Model::ListAppend => {
            in_sessions(graph)
        }
        _ => None,
    }
}

fn with_followers(graph: &Graph, live: &[bool], followers: Vec<u32>) -> Option<Vec<u32>> {
    let mut kahn = Kahn::new(Dependencies::of(graph), live, followers);
    let all = (0..graph.len() as u32).filter(|place| live[*place as usize]);
    all.for_each(|place| kahn.invoke(place));
    kahn.finish()
}

/// Whether transactions over registers return their recorded results when they run in this order.
pub(super) fn explains_registers(transactions: &Transactions<'_>, order: &[u32]) -> bool {
    let mut state = vec![ValueId::NIL; transactions.keys.len()];
    for place in order {
        // Only a successful transaction has results to explain.
        let has_results = transactions.outcome(*place) == Outcome::Ok;
        for micro in transactions.micros(*place) {
            let value = &mut state[micro.key as usize];
            match micro.action {
                Action::Write => *value = micro.value,
                Action::Read if has_results && *value != micro.value => return false,
                Action::Read => {}
            }
        }
    }
    true
}

/// Returns the transaction of each event, times two, plus one for a completion.
fn events(transactions: &Transactions<'_>, live: &[bool]) -> Vec<u32> {
    let mut events = vec![NONE; transactions.events()];
    for (place, operation) in transactions.operations().iter().enumerate() {
        if !live[place] {
            continue;
        }
        events[operation.invoked as usize] = 2 * place as u32;
        if operation.completed != NEVER {
            events[operation.completed as usize] = 2 * place as u32 + 1;
        }
    }
    events
}

struct Kahn<P> {
    precedence: P,
    /// The transaction that must come after each one, beside those of `precedence`.
    followers: Vec<u32>,
    /// Counts for each transaction what it waits for, plus one until it is invoked.
    waits_for: Vec<u32>,
    free: Vec<u32>,
    order: Vec<u32>,
    live: usize,
}

impl<P: Precedence> Kahn<P> {
    fn new(mut precedence: P, live: &[bool], followers: Vec<u32>) -> Self {
        let all = 0..live.len() as u32;
        let mut waits_for: Vec<_> = all.map(|place| 1 + precedence.waits_for(place)).collect();
        let next = followers.iter().filter(|next| **next != NONE);
        next.for_each(|place| waits_for[*place as usize] += 1);
        // Nothing is free before its invocation.
        precedence.begin(&mut |place| waits_for[place as usize] -= 1);
        let live = live.iter().filter(|live| **live).count();
        let order = Vec::with_capacity(live);
        Self { precedence, followers, waits_for, free: vec![], order, live }
    }

    /// Invokes a transaction, and places every transaction that then waits for nothing more.
    fn invoke(&mut self, place: u32) {
        let Self { precedence, followers, waits_for, free, order, .. } = self;
        let mut release = |place: u32, free: &mut Vec<u32>| {
            let waits_for = &mut waits_for[place as usize];
            *waits_for -= 1;
            if *waits_for == 0 {
                free.push(place);
            }
        };
        release(place, free);
        while let Some(place) = free.pop() {
            order.push(place);
            precedence.take_effect(place, &mut |next| release(next, free));
            let next = followers[place as usize];
            if next != NONE {
                release(next, free);
            }
        }
    }

    fn is_placed(&self, place: u32) -> bool {
        self.waits_for[place as usize] == 0
    }

    fn finish(self) -> Option<Vec<u32>> {
        let is_complete = self.order.len() == self.live;
        is_complete.then_some(self.order)
    }
}

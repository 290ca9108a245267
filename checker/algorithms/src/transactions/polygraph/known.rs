//! What is known about the order of transactions before any search: readers come after writers, and
//! an isolation may guarantee an order in time.

use std::collections::HashMap;

use super::Isolation;
use super::accesses::Accesses;
use super::topology::Cause;
use crate::transactions::Order;

/// Returns all nodes in an order of the transactions that keeps to real time.
pub(super) fn initial_order(accesses: &Accesses, isolation: Isolation, order: &[u32]) -> Vec<u32> {
    let mut nodes = Vec::new();
    // Each transaction is dated by the latest invocation so far, so that the nodes of the
    // completions can be sorted in between.
    let mut latest = 0;
    for transaction in order {
        latest = accesses.interval(*transaction).invoked.max(latest);
        let begin = isolation.begin(*transaction);
        nodes.extend((begin..=isolation.commit(*transaction)).map(|node| (latest, node)));
    }
    if isolation.timely_writes {
        let first = nodes.len() as u32;
        let completions = accesses.completions().iter().zip(first..);
        nodes.extend(completions.map(|((event, _), node)| (*event, node)));
        nodes.sort_by_key(|(event, _)| *event);
    }
    nodes.into_iter().map(|(_, node)| node).collect()
}

/// Lists the edges that every order respects.
pub(super) fn known_edges(accesses: &Accesses, isolation: Isolation) -> Vec<(u32, u32, Cause)> {
    let mut edges = Vec::new();
    let transactions = 0..accesses.len() as u32;
    for reader in transactions.clone() {
        if isolation.snapshots {
            edges.push((isolation.begin(reader), isolation.commit(reader), Cause::Time));
        }
        for read in accesses.reads(reader).iter().filter(|read| accesses.is_known(read.writer)) {
            let from = isolation.commit(read.writer);
            let to = isolation.begin(reader);
            edges.push((from, to, Cause::Read(read.key)));
        }
    }
    match isolation.time {
        Order::Plain | Order::RealTime => {}
        Order::Process => {
            let mut last = HashMap::new();
            for next in transactions {
                if let Some(before) = last.insert(accesses.interval(next).process, next) {
                    edges.push((isolation.commit(before), isolation.begin(next), Cause::Time));
                }
            }
        }
    }
    if isolation.timely_writes {
        in_real_time(accesses, isolation, &mut edges);
    }
    edges
}

/// Real time needs no edge for each pair. The completions form a chain of nodes. A transaction
/// leads to its completion, and the last completion before an invocation leads to that transaction.
fn in_real_time(accesses: &Accesses, isolation: Isolation, edges: &mut Vec<(u32, u32, Cause)>) {
    let first = isolation.begin(accesses.len() as u32);
    let completions = accesses.completions();
    for (node, (_, transaction)) in (first..).zip(completions) {
        edges.push((isolation.commit(*transaction), node, Cause::Time));
        if node > first {
            edges.push((node - 1, node, Cause::Time));
        }
    }
    let mut completed = 0;
    for transaction in 0..accesses.len() as u32 {
        let invoked = accesses.interval(transaction).invoked;
        while completions.get(completed as usize).is_some_and(|(event, _)| *event < invoked) {
            completed += 1;
        }
        // With timely writes alone, only the commit of a writer must follow. Reads may be stale.
        if completed > 0 && isolation.time == Order::RealTime {
            edges.push((first + completed - 1, isolation.begin(transaction), Cause::Time));
        } else if completed > 0 && !accesses.writes(transaction).is_empty() {
            edges.push((first + completed - 1, isolation.commit(transaction), Cause::Time));
        }
    }
}

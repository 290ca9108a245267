//! What the response times of the nodes say about their host.

use std::collections::BTreeMap;

use checker_base::history::{Cause, History, NEVER};

use super::noise::Noise;
use crate::conditions::running_nodes;

/// A request is *quick* if it ends within the delay above which the host counts as slow.
#[derive(Default)]
pub(super) struct Responses {
    /// For each interval: whether every running node was asked, and always responded quickly. One
    /// is not enough, because a follower or a proxy may refuse at once while the leader starves.
    pub(super) were_quick: Vec<bool>,
    /// Whether the clients spent most of their waiting on quick requests.
    pub(super) are_mostly_quick: bool,
    /// When the last request ended.
    pub(super) last: u64,
}

impl Responses {
    pub(super) fn of(history: &History, noise: &[Noise], bound: u64) -> Self {
        let mut is_quick: Vec<BTreeMap<&str, bool>> = vec![BTreeMap::new(); noise.len()];
        let mut quick = 0_u128;
        let mut slow = 0_u128;
        let mut last = 0;
        for (operation, end) in history.views().zip(history.ends()) {
            let from = operation.invoked_time();
            let to = if end == NEVER { u64::MAX } else { history.time(end as usize) };
            let is_in_time = to - from <= bound && operation.cause() != Some(Cause::Timeout);
            *(if is_in_time { &mut quick } else { &mut slow }) += u128::from(to - from);
            last = last.max(to);
            let Some(node) = operation.node() else { continue };
            // The kernel refuses a connection at once, however slowly its node starts.
            let is_response =
                !matches!(operation.cause(), Some(Cause::NotSent | Cause::Disconnected));
            let first = noise.partition_point(|interval| interval.to <= from);
            for place in (first..noise.len()).take_while(|place| noise[*place].from <= to) {
                *is_quick[place].entry(node).or_insert(true) &= is_in_time && is_response;
            }
        }
        let running = running_nodes(history);
        let were_all_quick = |(interval, is_quick): (&Noise, BTreeMap<&str, bool>)| {
            let known = running.partition_point(|(from, _)| *from <= interval.to);
            running[..known].last().is_some_and(|(_, nodes)| {
                !nodes.is_empty()
                    && nodes.iter().all(|node| is_quick.get(node.as_str()) == Some(&true))
            })
        };
        let were_quick = noise.iter().zip(is_quick).map(were_all_quick).collect();
        Self { were_quick, are_mostly_quick: quick > slow, last }
    }
}

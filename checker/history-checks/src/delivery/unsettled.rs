//! Finds the copies of messages that no consumer settled. Each copy needs a delivery of its own
//! that ended after its publish began, and that delivery needs a reply of its own.

use std::cmp::Reverse;

use super::copies::{ByMessage, Copies};
use super::flow::{Network, SINK, UNLIMITED};
use super::replies::Replies;

/// A copy of a message that remains.
#[derive(Clone, Copy)]
pub(super) struct Unsettled<'a> {
    pub(super) copies: Copies<'a>,
    /// The operation that published it.
    pub(super) publish: u32,
    /// Whether the search for its reply was completed.
    pub(super) is_proved: bool,
}

/// Gives the copies that are `wanted` the deliveries that are `settled`, and returns the rest. A
/// delivery goes to the latest copy that it may be of, since the earlier ones have more choice.
pub(super) fn remaining<'a>(
    messages: &'a ByMessage<'a>,
    is_wanted: impl Fn(&Copies<'_>, u32) -> bool,
    is_settled: impl Fn(u32) -> bool,
) -> Vec<Unsettled<'a>> {
    let mut left = Vec::new();
    for copies in messages.iter() {
        let mut settled = copies.deliveries.iter().rev().filter(|it| is_settled(**it)).peekable();
        // The latest copies choose first, and each takes the latest delivery that is left.
        for &publish in copies.publishes.iter().rev().filter(|it| is_wanted(&copies, **it)) {
            if settled.next_if(|delivery| copies.follows(publish, **delivery)).is_none() {
                left.push(Unsettled { copies, publish, is_proved: true });
            }
        }
    }
    left
}

/// Returns the copies that remain when as many as possible have filled the slots of replies that
/// fit several deliveries. Deliveries that are `settled` are taken.
pub(super) fn fill_slots<'a>(
    left: Vec<Unsettled<'a>>,
    replies: &Replies,
    with_strays: bool,
    is_settled: impl Fn(u32) -> bool,
) -> Vec<Unsettled<'a>> {
    if left.is_empty() || replies.slots.is_empty() {
        return left;
    }

    // This is a matching, solved as a flow. Each copy sends one unit through a delivery and a slot
    // to the sink. It enters at the first delivery that ended after its publish began.
    let mut network = Network::new();
    let slots = add_slots(&mut network, replies, with_strays);
    let mut sources = Vec::with_capacity(left.len());
    for equal in left.chunk_by(|a, b| std::ptr::eq(a.copies.message, b.copies.message)) {
        let copies = equal[0].copies;
        let open = copies.deliveries.iter().copied().filter(|it| !is_settled(*it));
        let entries = add_deliveries(&mut network, replies, &slots, open);
        sources.extend(equal.iter().map(|copy| {
            let first = entries.partition_point(|(it, _)| !copies.follows(copy.publish, *it));
            entries.get(first).copied()
        }));
    }

    // Late deliveries fit the fewest slots. If they choose first, the searches stay short.
    let mut order: Vec<_> = sources.into_iter().zip(0..).collect();
    order.sort_unstable_by_key(|(source, _)| Reverse(*source));
    // Whether each copy has found a slot; nothing if the work was used up.
    let mut outcomes = vec![Some(false); left.len()];
    for (source, copy) in order {
        outcomes[copy] = source.map_or(Some(false), |(_, node)| network.send(node));
    }
    let remaining = left.into_iter().zip(outcomes).filter(|(_, is_sent)| *is_sent != Some(true));
    remaining.map(|(copy, is_sent)| Unsettled { is_proved: is_sent.is_some(), ..copy }).collect()
}

/// Adds a node for each slot. It takes one delivery, and passes others on to the next slot.
fn add_slots(network: &mut Network, replies: &Replies, with_strays: bool) -> Vec<u32> {
    let nodes: Vec<_> = replies.slots.iter().map(|_| network.node()).collect();
    for (number, slot) in replies.slots.iter().enumerate() {
        if slot.has_next {
            network.connect(nodes[number], nodes[number + 1], UNLIMITED);
        }
        if with_strays || !slot.is_stray {
            network.connect(nodes[number], SINK, 1);
        }
    }
    nodes
}

/// Adds the deliveries of one message, and returns the node at which each is entered. It takes one
/// copy, and passes others on to the next delivery.
fn add_deliveries(
    network: &mut Network,
    replies: &Replies,
    slots: &[u32],
    deliveries: impl Iterator<Item = u32>,
) -> Vec<(u32, u32)> {
    let mut entries: Vec<(u32, u32)> = Vec::new();
    for delivery in deliveries {
        let entry = network.node();
        let exit = network.node();
        if let Some((_, previous)) = entries.last() {
            network.connect(*previous, entry, UNLIMITED);
        }
        network.connect(entry, exit, 1);
        let links = &replies.links[replies.links.partition_point(|(it, _)| *it < delivery)..];
        for (_, slot) in links.iter().take_while(|(it, _)| *it == delivery) {
            network.connect(exit, slots[*slot as usize], 1);
        }
        entries.push((delivery, entry));
    }
    entries
}

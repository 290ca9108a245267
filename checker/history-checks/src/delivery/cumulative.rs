//! Cumulative replies: with `multiple`, an `ack` or a `nack` also covers the earlier deliveries to
//! its process that have no reply yet. Tags that are integers say which are earlier.

use std::collections::BTreeSet;

use checker_base::history::ValueId;
use rustc_hash::FxHashMap;

use super::replies::{Replies, Target};
use super::traffic::{Reply, ReplyKind, Traffic};

/// The deliveries of a channel without a cumulative reply, by rank and number.
type Channel = BTreeSet<(i64, u32)>;

/// Applies the cumulative replies to the deliveries that they cover.
pub(super) fn apply(traffic: &Traffic<'_>, replies: &mut Replies) {
    let mut cumulative = std::mem::take(&mut replies.cumulative);
    if cumulative.is_empty() {
        return;
    }
    cumulative.sort_by_key(|(reply, _)| reply.place);
    let mut channels = Channels::new(traffic, &cumulative);
    for (reply, target) in &cumulative {
        channels.deliver_before(reply.place);
        match target {
            Target::Own(delivery) => channels.cover(reply, Some(*delivery), replies),
            Target::All => channels.cover(reply, None, replies),
            Target::Unknown => {}
        }
    }
    channels.doubt(&cumulative, replies);
}

/// The deliveries that each consumer has open, as the replies are applied in order.
struct Channels<'a> {
    traffic: &'a Traffic<'a>,
    /// Whether a process has one channel for all queues, as in AMQP.
    is_shared: bool,
    /// Whether all tags are integers.
    is_numbered: bool,
    /// By process and queue.
    open: FxHashMap<(u32, u32), Channel>,
    /// How many deliveries have been added to their channels.
    delivered: u32,
}

impl<'a> Channels<'a> {
    fn new(traffic: &'a Traffic<'a>, cumulative: &[(Reply, Target)]) -> Self {
        let values = traffic.history.values();
        let is_numbered = traffic.deliveries.iter().all(|it| values.as_integer(it.tag).is_some());
        let is_keyless = |reply: &Reply| traffic.queues[reply.queue as usize].key == ValueId::NIL;
        let has_keyless_reply = cumulative.iter().any(|(reply, _)| is_keyless(reply));
        let has_shared_tags = || is_numbered && counts_across_queues(traffic);
        let is_shared = has_keyless_reply || has_shared_tags();
        Self { traffic, is_shared, is_numbered, open: FxHashMap::default(), delivered: 0 }
    }

    /// Adds to their channels the deliveries that were requested before the operation at `place`.
    fn deliver_before(&mut self, place: u32) {
        let traffic = self.traffic;
        while let Some(next) = traffic.deliveries.get(self.delivered as usize)
            && next.place < place
        {
            let number = self.delivered;
            let rank = self.rank(self.delivered);
            let channel = self.channel(next.place, traffic.message(number).queue);
            // The same tag for another message in a later response belongs to a new channel.
            while let Some(&(_, old)) = channel.range((rank, 0)..(rank, number)).next_back() {
                let other = traffic.deliveries[old as usize];
                if other.place == next.place || other.message == next.message {
                    break;
                }
                channel.remove(&(rank, old));
            }
            channel.insert((rank, number));
            self.delivered += 1;
        }
    }

    /// Applies a reply to the deliveries up to the `last`, or to all.
    fn cover(&mut self, reply: &Reply, last: Option<u32>, replies: &mut Replies) {
        let traffic = self.traffic;
        let limit = last.map_or(i64::MAX, |last| self.rank(last));
        let channel = self.channel(reply.place, reply.queue);
        while let Some(&(rank, delivery)) = channel.first()
            && rank <= limit
        {
            channel.pop_first();
            let returned = replies.fates[delivery as usize].returned;
            let is_already_requeued = returned.is_some_and(|nack| nack < reply.place);
            if is_already_requeued {
                continue;
            }
            // That the channel is shared is inferred, so this proves no violation.
            let is_foreign = traffic.message(delivery).queue != reply.queue
                && traffic.queues[reply.queue as usize].key != ValueId::NIL;
            if is_foreign {
                replies.settle(traffic, reply, delivery)
            } else {
                replies.apply(traffic, reply, delivery)
            }
        }
    }

    /// Marks the deliveries that a reply with an unknown target may cover as doubtful. Such a reply
    /// may be for any channel, or for none.
    fn doubt(&self, cumulative: &[(Reply, Target)], replies: &mut Replies) {
        let values = self.traffic.history.values();
        let settles = |(reply, target): &&(Reply, Target)| {
            *target == Target::Unknown && reply.kind != ReplyKind::Requeue
        };
        let mut later = cumulative.iter().rev().filter(settles).map(|(reply, _)| reply).peekable();
        // Going backwards: the highest rank that a later reply covers.
        let mut limit = None;
        for (number, delivery) in self.traffic.deliveries.iter().enumerate().rev() {
            while let Some(reply) = later.next_if(|reply| reply.place > delivery.place) {
                let tag = if self.is_numbered { values.as_integer(reply.name) } else { None };
                limit = limit.max(Some(tag.unwrap_or(i64::MAX)));
            }
            if limit.is_some_and(|limit| self.rank(number as u32) <= limit) {
                replies.doubt(number as u32);
            }
        }
    }

    fn channel(&mut self, place: u32, queue: u32) -> &mut Channel {
        let process = self.traffic.operation(place).process;
        self.open.entry((process, if self.is_shared { 0 } else { queue })).or_default()
    }

    /// Orders a delivery within its channel: by tag if all tags are integers, else by number.
    fn rank(&self, delivery: u32) -> i64 {
        let tag = self.traffic.deliveries[delivery as usize].tag;
        match self.traffic.history.values().as_integer(tag) {
            Some(tag) if self.is_numbered => tag,
            _ => delivery.into(),
        }
    }
}

/// Whether no process got the same tag from two queues.
fn counts_across_queues(traffic: &Traffic<'_>) -> bool {
    let mut queues = FxHashMap::default();
    (0..).zip(&traffic.deliveries).all(|(number, delivery)| {
        let process = traffic.receive(number).process;
        let queue = traffic.message(number).queue;
        *queues.entry((process, delivery.tag)).or_insert(queue) == queue
    })
}

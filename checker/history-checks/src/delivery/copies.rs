//! The publishes and the deliveries of each message. Equal messages cannot be distinguished, so a
//! delivery may be of any copy that was published before it ended.

use checker_base::history::NEVER;

use super::replies::Fate;
use super::traffic::{Delivery, Message, Traffic};

/// One message with its copies.
#[derive(Clone, Copy)]
pub(super) struct Copies<'a> {
    pub(super) traffic: &'a Traffic<'a>,
    pub(super) message: &'a Message,
    /// The publishes that may have taken effect, as operations, in order of invocation.
    pub(super) publishes: &'a [u32],
    /// Its deliveries, in order of completion.
    pub(super) deliveries: &'a [u32],
}

/// The publishes and deliveries of a history, sorted by message.
pub(super) struct ByMessage<'a> {
    traffic: &'a Traffic<'a>,
    publishes: Vec<u32>,
    deliveries: Vec<u32>,
}

impl<'a> ByMessage<'a> {
    pub(super) fn of(traffic: &'a Traffic<'a>) -> Self {
        let mut publishes: Vec<_> =
            traffic.publishes.iter().map(|it| (it.message, it.place)).collect();
        publishes.sort_unstable();
        let key = |(number, it): (u32, &Delivery)| {
            (it.message, traffic.receive(number).completed, number)
        };
        let mut deliveries: Vec<_> = (0..).zip(&traffic.deliveries).map(key).collect();
        deliveries.sort_unstable();
        Self {
            traffic,
            publishes: publishes.into_iter().map(|(_, place)| place).collect(),
            deliveries: deliveries.into_iter().map(|(.., number)| number).collect(),
        }
    }

    /// Lists the messages of the queues that can be checked.
    pub(super) fn iter(&self) -> impl Iterator<Item = Copies<'_>> {
        let traffic = self.traffic;
        let mut publishes_left = &self.publishes[..];
        let mut deliveries_left = &self.deliveries[..];
        // Both lists are sorted by message, so each message takes its share from the front.
        let all = traffic.messages.iter().map(move |message| {
            let (publishes, deliveries);
            (publishes, publishes_left) = publishes_left.split_at(message.attempts as usize);
            (deliveries, deliveries_left) = deliveries_left.split_at(message.delivered as usize);
            Copies { traffic, message, publishes, deliveries }
        });
        all.filter(|copies| !traffic.queues[copies.message.queue as usize].is_nameless)
    }
}

impl Copies<'_> {
    /// Whether it was delivered before it can have been published.
    pub(super) fn is_unexpected(&self) -> bool {
        self.deliveries.first().is_some_and(|first| !self.may_be(0, *first))
    }

    /// Returns the position of the first delivery for which no further copy had been published.
    pub(super) fn first_surplus(&self) -> Option<usize> {
        (0..self.deliveries.len()).find(|copy| !self.may_be(*copy, self.deliveries[*copy]))
    }

    /// Returns an ack and a delivery that was asked for after it, and for which no other copy was
    /// left. Each copy takes all deliveries until the first ack of one of them.
    pub(super) fn after_ack(
        &self,
        fates: &[Fate],
        ack_of: impl Fn(&Fate) -> Option<u32>,
    ) -> Option<(u32, u32)> {
        if self.deliveries.len() < 2 {
            return None;
        }
        let end = |ack: Option<u32>| ack.map_or(NEVER, |ack| self.traffic.operation(ack).completed);
        let mut deliveries = self.deliveries.to_vec();
        deliveries.sort_unstable();

        let mut copy = 0;
        let mut previous_ack = None;
        let mut ack = None;
        for delivery in deliveries {
            // After the ack of the current copy, a delivery must be of the next one.
            if end(ack) < self.traffic.receive(delivery).invoked {
                copy += 1;
                previous_ack = ack.take();
            }
            if !self.may_be(copy, delivery) {
                return Some((previous_ack?, delivery));
            }
            ack = std::cmp::min_by_key(ack, ack_of(&fates[delivery as usize]), |ack| end(*ack));
        }
        None
    }

    /// Whether a delivery may be of a copy: its publish began before the delivery ended.
    fn may_be(&self, copy: usize, delivery: u32) -> bool {
        self.publishes.get(copy).is_some_and(|publish| self.follows(*publish, delivery))
    }

    /// Whether a delivery ended after a publish began.
    pub(super) fn follows(&self, publish: u32, delivery: u32) -> bool {
        self.traffic.operation(publish).invoked < self.traffic.receive(delivery).completed
    }
}

//! Explains violations: who published, received and acknowledged a message.

use checker_base::history::{ValueId, View};
use checker_base::report::findings::{at_key, violation};
use checker_base::report::{Violation, fingerprint};
use checker_base::text::{
    describe_begin, describe_interval, describe_process, describe_value, seconds,
};

use super::copies::Copies;
use super::drain::{Drain, Looks};
use super::traffic::Traffic;

/// A violation lists so many publishes and so many deliveries of equal messages.
const LISTED_MAX: usize = 8;

impl<'a> Copies<'a> {
    /// Explains a copy that was never delivered.
    pub(super) fn lost(&self, publish: u32, drain: &Drain<'_>, looks: &Looks) -> Violation {
        let words = self.words();
        let publish = self.traffic.view(publish);
        let never = match self.deliveries {
            [] => "It was never delivered.".into(),
            _ => format!("It was never delivered: {}", self.describe_equal_copies()),
        };
        let steps = vec![published(publish, &words), never, self.empty(drain, looks)];
        let fingerprint = fingerprint!("message {words} is lost");
        let summary = format!("message {words} is lost");
        violation(self.traffic.view(looks.last), fingerprint, &summary, steps, vec![publish])
    }

    /// Explains a delivery that no consumer acknowledged, and that was never redelivered. It is
    /// contested if acks fit it that other messages need.
    pub(super) fn not_redelivered(
        &self,
        publish: u32,
        delivery: u32,
        is_contested: bool,
        drain: &Drain<'_>,
        looks: &Looks,
    ) -> Violation {
        let words = self.words();
        let last = self.receive(delivery);
        let again = if is_contested {
            "It was not delivered again. There are too few matching acks to cover it and the \
                 other messages they may refer to."
        } else {
            "No consumer acknowledged it, and it was not delivered again."
        };
        let steps = vec![received(last, &words), again.into(), self.empty(drain, looks)];
        let fingerprint = fingerprint!("message {words} was not delivered again");
        let summary = format!("message {words} was not delivered again");
        let shown = vec![self.traffic.view(publish), last];
        violation(self.traffic.view(looks.last), fingerprint, &summary, steps, shown)
    }

    /// Explains a message whose first delivery came only after the old consumers were closed.
    pub(super) fn stuck(&self, publish: u32, delivery: u32, looks: &Looks) -> Violation {
        let words = self.words();
        let publish = self.traffic.view(publish);
        let last = self.traffic.view(looks.last);
        let late = self.receive(delivery);
        let empty = format!(
            "No client got it, although the consumers found the queue empty from {} to {}.",
            describe_begin(self.traffic.view(looks.first)),
            describe_begin(last)
        );
        let closed = format!("Only after they were closed, {}", received(late, &words));
        let steps = vec![published(publish, &words), empty, closed];
        let fingerprint = fingerprint!("message {words} was stuck with a live consumer");
        let summary = format!("message {words} was stuck with a live consumer");
        violation(last, fingerprint, &summary, steps, vec![publish, late])
    }

    /// Explains a message that came without having been published.
    pub(super) fn unexpected(&self) -> Violation {
        let words = self.words();
        let publish = self.message.publish.map(|it| self.traffic.view(it));
        let step = match publish {
            None => format!("{words} was never published."),
            Some(publish) if self.publishes.is_empty() => format!(
                "The only publish of {words}, by {} ({}), failed and had no effect.",
                describe_process(publish),
                describe_interval(publish)
            ),
            Some(publish) => format!(
                "{words} was published only later, by {} ({}).",
                describe_process(publish),
                describe_interval(publish)
            ),
        };
        let first = self.receive(self.deliveries[0]);
        let steps = vec![received(first, &words), step];
        let fingerprint = fingerprint!("unexpected message {words} was delivered");
        let summary = format!("unexpected message {words} was delivered");
        violation(first, fingerprint, &summary, steps, publish.into_iter().collect())
    }

    /// Explains a message that came more often than it had been published. `surplus` is the
    /// position of the first delivery too many.
    pub(super) fn twice(&self, surplus: usize) -> Violation {
        let words = self.words();
        let times = self.deliveries.len();
        let last = if self.publishes.len() == 1 { times - 1 } else { surplus };
        let earlier = self.deliveries[..surplus].iter().rev().take(LISTED_MAX).rev();
        let mut shown: Vec<_> =
            earlier.chain([&self.deliveries[last]]).map(|it| self.receive(*it)).collect();
        let mut steps: Vec<_> = shown.iter().map(|delivery| received(*delivery, &words)).collect();
        if self.publishes.len() > 1 {
            steps.push(format!("Only {surplus} of its publishes had begun by then."));
        }
        shown.extend(self.latest_publishes(surplus));
        let fingerprint = fingerprint!("message {words} was delivered {N} times");
        let summary = format!("message {words} was delivered {times} times");
        violation(self.receive(self.deliveries[last]), fingerprint, &summary, steps, shown)
    }

    /// Explains a message that came again after the broker had confirmed its acknowledgement.
    pub(super) fn again(&self, ack: u32, delivery: u32) -> Violation {
        let words = self.words();
        let ack = self.traffic.view(ack);
        let again = self.receive(delivery);
        let acknowledged = format!(
            "{} acknowledged {words} successfully, {}.",
            describe_process(ack),
            describe_interval(ack)
        );
        let mut steps = vec![acknowledged, received(again, &words)];
        if self.publishes.len() > 1 {
            steps.push("All equal messages published by then had been acknowledged.".into());
        }
        let fingerprint = fingerprint!("message {words} was delivered again after its ack");
        let summary = format!("message {words} was delivered again after its ack");
        let begun = self.publishes.partition_point(|publish| self.follows(*publish, delivery));
        violation(
            again,
            fingerprint,
            &summary,
            steps,
            self.latest_publishes(begun).chain([ack]).collect(),
        )
    }

    /// A doubt: a message came again after an ack that fits several deliveries.
    pub(super) fn maybe_again(&self, ack: u32) -> String {
        format!(
            "{}message {} was redelivered after the ack in line {}, which may refer to another \
             delivery; record the tag in each ack",
            at_queue(self.traffic, self.message.queue),
            self.words(),
            self.traffic.view(ack).line()
        )
    }

    /// Formats the message for people.
    pub(super) fn words(&self) -> String {
        describe_value(&self.traffic.history.values().json(self.message.value))
    }

    fn receive(&self, delivery: u32) -> View<'a> {
        self.traffic.view(self.traffic.deliveries[delivery as usize].place)
    }

    /// Lists the last ones of the first `count` publishes.
    fn latest_publishes(&self, count: usize) -> impl Iterator<Item = View<'a>> {
        self.publishes[..count].iter().rev().take(LISTED_MAX).map(|it| self.traffic.view(*it))
    }

    fn describe_equal_copies(&self) -> String {
        format!(
            "{} publishes of this value succeeded, and each of its deliveries ({}) came earlier or \
             is needed for another one.",
            self.message.acknowledged, self.message.delivered
        )
    }

    /// Says who found the queue empty, and for how long.
    fn empty(&self, drain: &Drain<'_>, looks: &Looks) -> String {
        let last = self.traffic.view(looks.last);
        let process = describe_process(last);
        let interval = describe_interval(last);
        if looks.first == looks.last {
            return format!("After that {process} found the queue empty, {interval}.");
        }
        let watched = seconds(drain.watched(looks));
        format!("The queue was empty for {watched}, until {process} looked again, {interval}.")
    }
}

/// The prefix `key k: ` for a message about a queue.
pub(super) fn at_queue(traffic: &Traffic<'_>, queue: u32) -> String {
    match traffic.queues[queue as usize].key {
        ValueId::NIL => String::new(),
        key => at_key(&traffic.history.values().words(key)),
    }
}

fn published(put: View<'_>, words: &str) -> String {
    format!("{} published {words} successfully, {}.", describe_process(put), describe_interval(put))
}

fn received(delivery: View<'_>, words: &str) -> String {
    format!("{} received {words}, {}.", describe_process(delivery), describe_interval(delivery))
}

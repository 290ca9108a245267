//! The messages that a broker acknowledged, and that no consumer settled.

use std::collections::BTreeMap;

use checker_base::history::Outcome;
use checker_base::report::findings::Findings;
use checker_base::text::counted;
use checker_base::text::seconds;

use super::copies::{ByMessage, Copies};
use super::drain::Drain;
use super::replies::{Evidence, Replies};
use super::traffic::Traffic;
use super::unsettled::{Unsettled, fill_slots, remaining};
use super::words::at_queue;

/// Reports the messages that should have been delivered, or delivered again. Returns the doubts
/// about those that may still come.
pub(super) fn check(
    traffic: &Traffic<'_>,
    messages: &ByMessage<'_>,
    replies: &Replies,
    drain: &Drain<'_>,
    findings: &mut Findings,
) -> Vec<String> {
    let unsettled = unsettled(messages, replies);
    if unsettled.is_empty() {
        return Vec::new();
    }

    // Equal copies of a message give one violation.
    let missing = certainly_missing(messages, replies, drain);
    for equal in missing.chunk_by(|a, b| std::ptr::eq(a.copies.message, b.copies.message)) {
        report(&equal[0], replies, drain, findings);
    }

    // For each queue and doubt: the number of copies, and the longest time that it was seen empty.
    let mut doubts = BTreeMap::new();
    for copy in &unsettled {
        let (doubt, watched) = Doubt::about(copy, replies, drain);
        let (count, longest) = doubts.entry((copy.copies.message.queue, doubt)).or_insert((0, 0));
        *count += 1;
        *longest = watched.max(*longest);
    }
    let describe = |((queue, doubt), (count, longest)): ((u32, Doubt), _)| {
        let missing = counted(count, "acknowledged message");
        let why = doubt.describe(traffic, replies, drain, longest);
        format!("{}{missing} missing, {why}", at_queue(traffic, queue))
    };
    doubts.into_iter().map(describe).collect()
}

/// Returns the acknowledged copies that no reply accounts for.
fn unsettled<'a>(messages: &'a ByMessage<'a>, replies: &Replies) -> Vec<Unsettled<'a>> {
    let is_certain = |delivery: u32| replies.fates[delivery as usize].settled == Evidence::Certain;
    let is_likely = |delivery: u32| replies.fates[delivery as usize].is_likely_settled;
    let left = remaining(messages, is_acknowledged, is_likely);
    if left.is_empty() || replies.slots.is_empty() {
        return left;
    }

    // The likely assignment leaves copies over, but another one of the ambiguous replies may not.
    let with_strays = false;
    fill_slots(remaining(messages, is_acknowledged, is_certain), replies, with_strays, is_certain)
}

/// Returns the copies that remain with the benefit of every doubt.
fn certainly_missing<'a>(
    messages: &'a ByMessage<'a>,
    replies: &Replies,
    drain: &Drain<'_>,
) -> Vec<Unsettled<'a>> {
    let is_due = |copies: &Copies<'_>, publish| {
        is_acknowledged(copies, publish) && drain.is_due(copies.message.queue, publish)
    };
    let is_exempt = |delivery: u32| {
        let fate = &replies.fates[delivery as usize];
        fate.settled != Evidence::None || drain.may_hold(delivery, fate)
    };
    let with_strays = true;
    let not_exempt = remaining(messages, is_due, is_exempt);
    let mut left = fill_slots(not_exempt, replies, with_strays, is_exempt);
    left.retain(|copy| copy.is_proved);
    left
}

fn is_acknowledged(copies: &Copies<'_>, publish: u32) -> bool {
    copies.traffic.operation(publish).outcome == Outcome::Ok
}

/// Reports a copy as not delivered again if it has an open delivery, and otherwise as lost.
fn report(copy: &Unsettled<'_>, replies: &Replies, drain: &Drain<'_>, findings: &mut Findings) {
    let Unsettled { copies, publish, .. } = *copy;
    let Some(looks) = drain.looks(copies.message.queue, publish) else { return };
    let is_open = |delivery: &u32| {
        let fate = &replies.fates[*delivery as usize];
        fate.settled == Evidence::None
            && copies.follows(publish, *delivery)
            && !drain.may_hold(*delivery, fate)
    };
    match copies.deliveries.iter().copied().rfind(is_open) {
        None => findings.add_lost(
            is_acknowledged(&copies, publish),
            copies.traffic.view(publish),
            || copies.lost(publish, drain, &looks),
        ),
        Some(last) => findings.add("not delivered again", || {
            let is_contested = replies.links.binary_search_by_key(&last, |(it, _)| *it).is_ok();
            let mut violation = copies.not_redelivered(publish, last, is_contested, drain, &looks);
            violation.explanation.extend(stray_ack(copies.traffic, replies));
            violation
        }),
    }
}

fn stray_ack(traffic: &Traffic<'_>, replies: &Replies) -> Option<String> {
    let line = traffic.view(*replies.strays.first()?).line();
    Some(format!("The ack in line {line} fits no delivery to its process."))
}

/// Why a message that is missing proves no violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Doubt {
    /// The queue was not found empty afterwards.
    NotDrained,
    /// A consumer may hold it, and no option says for how long.
    NoLimit,
    /// A consumer may hold it, and the empty queue was not watched for long enough.
    TooEarly,
    /// An ack may or may not be about it.
    UnclearAck,
}

impl Doubt {
    /// Returns the doubt about a copy, and for how long its queue was seen empty.
    fn about(copy: &Unsettled<'_>, replies: &Replies, drain: &Drain<'_>) -> (Self, u64) {
        let queue = copy.copies.message.queue;
        let Some(looks) = drain.looks(queue, copy.publish) else { return (Self::NotDrained, 0) };
        let may_hold = |last: &u32| drain.may_hold(*last, &replies.fates[*last as usize]);
        let is_held = !drain.is_due(queue, copy.publish)
            || copy.copies.deliveries.last().is_some_and(may_hold);
        if !is_held {
            return (Self::UnclearAck, 0);
        }
        match drain.limit {
            None => (Self::NoLimit, 0),
            Some(_) => (Self::TooEarly, drain.watched(&looks)),
        }
    }

    fn describe(
        self,
        traffic: &Traffic<'_>,
        replies: &Replies,
        drain: &Drain<'_>,
        watched: u64,
    ) -> String {
        match (self, replies.strays.first()) {
            (Self::NotDrained, _) => "and the queue was not found empty after that".into(),
            (Self::NoLimit, _) => {
                "which consumers may hold; set `redelivers_within` to the time within which the \
                 broker redelivers them"
                    .into()
            }
            (Self::TooEarly, _) => format!(
                "which consumers may hold; the empty queue was watched for {}, and the broker has \
                 {} to deliver them again",
                seconds(watched),
                seconds(drain.limit.unwrap_or_default())
            ),
            (Self::UnclearAck, Some(stray)) => format!(
                "and the ack in line {} fits no delivery; record the tag or the message that it \
                 was for",
                traffic.view(*stray).line()
            ),
            (Self::UnclearAck, None) => "and acks do not say which deliveries they cover; record \
                                         the tag in each, with the process that received it"
                .into(),
        }
    }
}

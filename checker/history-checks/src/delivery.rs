//! Delivery: a broker delivers every message whose publication it acknowledged, and delivers it
//! again until a consumer has acknowledged it. Messages are not expected in any order.
//!
//! `layout` and `traffic` take batches apart. `replies` and `cumulative` find the deliveries that
//! each ack is about. `copies` finds the messages that came too often, and `missing` those that no
//! consumer settled, although `drain` shows that the broker no longer has them. `stuck` finds
//! those that came only once their consumer was closed.

mod arguments;
mod copies;
mod cumulative;
mod drain;
mod flow;
mod layout;
mod missing;
mod replies;
mod sharing;
mod stuck;
pub mod syntax;
mod traffic;
mod tuples;
mod unsettled;
mod words;

use std::collections::BTreeMap;

use checker_base::history::History;
pub use checker_base::options::Guarantee;
use checker_base::report::CheckReport;
use checker_base::report::findings::Findings;
use checker_base::text::counted;
use checker_base::verdict::Verdict;
use serde_json::json;

use self::copies::{ByMessage, Copies};
use self::drain::Drain;
use self::layout::Reading;
use self::replies::{Fate, Replies};
use self::traffic::Traffic;
use self::words::at_queue;

/// Name of the check.
pub const NAME: &str = "delivery";

/// How long a run waits for a redelivery, unless its workload states `redelivers_within`.
pub const REDELIVERS_WITHIN: std::time::Duration = std::time::Duration::from_secs(5);

/// Checks every queue of a history. `redelivers_within` is how soon the broker delivers a message
/// again that no consumer acknowledges, in nanoseconds. `stuck_after` is that limit for stuck
/// messages, which are decided earlier in a run, so a slow host extends it less.
pub fn check(
    history: &History,
    guarantee: Guarantee,
    redelivers_within: Option<u64>,
    stuck_after: Option<u64>,
) -> CheckReport {
    Rules { guarantee, redelivers_within, stuck_after, is_complete: true }.check(history)
}

/// Checks a history that is still being recorded. A missing message may still be delivered.
pub fn check_so_far(history: &History, guarantee: Guarantee) -> CheckReport {
    Rules { guarantee, redelivers_within: None, stuck_after: None, is_complete: false }
        .check(history)
}

/// Rejects a history whose verdict depends on what its lists mean.
fn validate_layout(
    history: &History,
    guarantee: Guarantee,
    redelivers_within: Option<u64>,
) -> Result<(), String> {
    let rules = Rules { guarantee, redelivers_within, stuck_after: None, is_complete: true };
    match layout::readings(history).as_slice() {
        [_] => Ok(()),
        readings => rules.check_all(readings).map(drop),
    }
}

/// What a broker is checked for.
#[derive(Clone, Copy)]
struct Rules {
    guarantee: Guarantee,
    redelivers_within: Option<u64>,
    stuck_after: Option<u64>,
    /// Messages are missing only at the end of a history.
    is_complete: bool,
}

impl Rules {
    fn check(self, history: &History) -> CheckReport {
        let report = self.check_all(&layout::readings(history));
        report.unwrap_or_else(|why| CheckReport::new(NAME, Verdict::Unknown, why))
    }

    /// Returns the report of the best reading, if all have its verdict.
    fn check_all(self, readings: &[Reading<'_>]) -> Result<CheckReport, String> {
        let best = &readings[0];
        let others = &readings[1..];
        let report = self.check_traffic(&best.traffic);
        match others.iter().find(|it| self.check_traffic(&it.traffic).verdict != report.verdict) {
            None => Ok(report),
            Some(other) => Err(layout::ambiguity(best.traffic.history, best.layout, other.layout)),
        }
    }

    fn check_traffic(self, traffic: &Traffic<'_>) -> CheckReport {
        let messages = ByMessage::of(traffic);
        let mut replies = Replies::of(traffic);
        cumulative::apply(traffic, &mut replies);

        let mut totals = Totals { strays: replies.strays.len(), ..Totals::default() };
        for (queue, _) in (0..).zip(&traffic.queues).filter(|(_, queue)| queue.is_nameless) {
            let doubt = "a `publish` does not record its message";
            totals.doubts.push(at_queue(traffic, queue) + doubt);
        }
        messages.iter().for_each(|copies| totals.count(&copies, &replies.fates, self));

        // At-most-once delivery may lose messages.
        if self.is_complete && self.guarantee != Guarantee::AtMostOnce {
            let drain = Drain::of(traffic, self.redelivers_within);
            let doubts = missing::check(traffic, &messages, &replies, &drain, &mut totals.findings);
            totals.doubts.extend(doubts);
            if let Some(limit) = self.stuck_after {
                stuck::check(traffic, &messages, limit, &mut totals.findings);
            }
            if self.guarantee == Guarantee::ExactlyOnce && totals.doubts.is_empty() {
                totals.doubts.extend(sharing::doubts(&messages, &replies));
            }
        }

        if totals.delivered == 0 {
            totals.doubts.insert(0, "no message was delivered".into());
        } else if totals.acknowledged == 0 {
            totals.doubts.insert(0, "no message was definitely published".into());
        }
        totals.report(self.guarantee, traffic.queues.len())
    }
}

/// What all queues of a history show.
#[derive(Default)]
struct Totals {
    findings: Findings,
    doubts: Vec<String>,
    attempted: usize,
    acknowledged: usize,
    delivered: usize,
    redelivered: usize,
    /// How many messages were delivered after their acknowledgement.
    after_ack: usize,
    /// How many acknowledged messages are missing. At-most-once delivery permits that.
    missing: usize,
    /// How many acks fit no delivery.
    strays: usize,
}

impl Totals {
    /// Counts the deliveries of a message, and those that should not have been made.
    fn count(&mut self, copies: &Copies<'_>, fates: &[Fate], rules: Rules) {
        let message = copies.message;
        self.attempted += message.attempts as usize;
        self.acknowledged += message.acknowledged as usize;
        self.delivered += message.delivered as usize;
        self.redelivered += message.delivered.saturating_sub(message.attempts.max(1)) as usize;
        if rules.is_complete && rules.guarantee == Guarantee::AtMostOnce {
            self.missing += message.acknowledged.saturating_sub(message.delivered) as usize;
        }
        if copies.is_unexpected() {
            self.findings.add("unexpected", || copies.unexpected())
        } else {
            self.count_repeats(copies, fates, rules.guarantee)
        }
    }

    /// Counts a redelivery after an ack, and reports the repeats that the guarantee forbids.
    fn count_repeats(&mut self, copies: &Copies<'_>, fates: &[Fate], guarantee: Guarantee) {
        let again = copies.after_ack(fates, |fate| fate.confirmed);
        self.after_ack += usize::from(again.is_some());
        match (guarantee, again, copies.first_surplus()) {
            (Guarantee::AtMostOnce, _, Some(surplus)) => {
                self.findings.add("delivered twice", || copies.twice(surplus));
            }
            (Guarantee::ExactlyOnce, Some((ack, delivery)), _) => {
                self.findings.add("delivered after its ack", || copies.again(ack, delivery));
            }
            (Guarantee::ExactlyOnce, None, _) => {
                // An ack that is only probably about this copy proves no violation.
                let presumed = copies.after_ack(fates, |fate| fate.presumed);
                self.doubts.extend(presumed.map(|(ack, _)| copies.maybe_again(ack)));
            }
            _ => {}
        }
    }

    fn report(self, guarantee: Guarantee, queues: usize) -> CheckReport {
        let mut scope = format!(
            "{} acknowledged of {} published, {} delivered from {}",
            self.acknowledged,
            self.attempted,
            self.delivered,
            counted(queues, "queue"),
        );
        if guarantee == Guarantee::AtLeastOnce && self.after_ack > 0 {
            let messages = counted(self.after_ack, "message");
            scope += &format!(
                "; {messages} redelivered after the ack, which at-least-once delivery allows"
            );
        }
        if self.missing > 0 {
            let messages = counted(self.missing, "message");
            scope += &format!("; {messages} never delivered, which at-most-once delivery allows");
        }
        if self.strays > 0 {
            scope += &format!("; no delivery fits {}", counted(self.strays, "ack"));
        }
        let figures = [
            ("attempted", self.attempted),
            ("acknowledged", self.acknowledged),
            ("delivered", self.delivered),
            ("redelivered", self.redelivered),
            ("after_ack", self.after_ack),
            ("lost", self.findings.count("lost")),
            ("not_redelivered", self.findings.count("not delivered again")),
            ("unexpected", self.findings.count("unexpected")),
        ];
        let figures = figures.map(|(name, count)| (name.to_string(), json!(count)));
        self.findings.report(NAME, scope, &self.doubts, BTreeMap::from(figures))
    }
}

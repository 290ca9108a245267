//! Delivery: a broker delivers every message whose publication it acknowledged, and delivers it
//! again until a consumer has acknowledged it.
//!
//! A consumer may die with a message, or its `receive` may have an unknown outcome. The broker then
//! keeps the message from others for a while. So a message is missing only if its queue was found
//! empty, was found empty again after that while, and the message never came. What happens before
//! the last fault has ended proves nothing, because brokers may begin to wait anew after an
//! election.
//!
//! Messages are not expected in any order.

mod queue;
pub(crate) mod syntax;
mod words;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;

use self::queue::{Missing, Queue};
use super::counted;
use super::findings::{Findings, at_key};
use crate::history::{Exchanges, History};
use crate::linearizability::Objects;
use crate::text::seconds;
use crate::verdict::CheckReport;

/// Name of the check.
pub const NAME: &str = "delivery";

/// How often a broker promises to deliver a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Guarantee {
    /// Until a consumer has acknowledged it, and possibly again.
    #[default]
    AtLeastOnce,
    /// Once or never.
    AtMostOnce,
    /// Until a consumer has acknowledged it, and never after that.
    ExactlyOnce,
}

impl Guarantee {
    /// Whether this is the default.
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// Judges every queue of a history. `redelivers_within` is how soon the broker delivers a message
/// again that nobody acknowledges, in nanoseconds.
pub fn check(
    history: &History,
    guarantee: Guarantee,
    redelivers_within: Option<u64>,
) -> CheckReport {
    report(history, guarantee, redelivers_within, true)
}

/// Judges a history that is still being recorded. A missing message may still be delivered.
pub(super) fn check_so_far(history: &History, guarantee: Guarantee) -> CheckReport {
    report(history, guarantee, None, false)
}

/// Messages are missing only at the `end` of the history.
fn report(
    history: &History,
    guarantee: Guarantee,
    redelivers_within: Option<u64>,
    end: bool,
) -> CheckReport {
    let objects = Objects::of(history);
    let (ends, healed) = (history.ends(), last_fault(history));
    let exchanges = Exchanges::of(history);
    let mut totals = Totals::default();
    for number in 0..objects.len() {
        let queue = Queue::of((history, &exchanges), &objects.get(number), &ends, healed);
        if queue.is_nameless {
            let doubt = "a `publish` does not say what it published";
            totals.doubts.push(at_key(&queue.key) + doubt);
            continue;
        }
        totals.count(&queue, guarantee);
        if end {
            totals.count_missing(&queue, guarantee, redelivers_within);
        }
    }
    if totals.delivered == 0 {
        totals.doubts.insert(0, "no message was delivered".into());
    } else if totals.acknowledged == 0 {
        totals.doubts.insert(0, "no message was certainly published".into());
    }
    totals.report(guarantee, objects.len())
}

/// Returns the time of the last event of a fault. In recordings of other tools, every event of the
/// nemesis may be one.
fn last_fault(history: &History) -> u64 {
    let is_run = history.phase("drive").is_some();
    let faults = history.nemesis().iter().filter(|event| !is_run || event.fault.is_some());
    faults.map(|event| event.time).max().unwrap_or(0)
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
}

impl Totals {
    /// Counts what a queue delivered, and what it should not have delivered.
    fn count(&mut self, queue: &Queue<'_>, guarantee: Guarantee) {
        for (number, message) in queue.messages.iter().enumerate() {
            self.attempted += message.attempts as usize;
            self.acknowledged += message.acknowledged as usize;
            self.delivered += message.delivered as usize;
            self.redelivered += message.delivered.saturating_sub(1) as usize;
            if queue.is_unexpected(message) {
                self.findings.add("unexpected", || queue.unexpected(number));
                continue;
            }
            // Which of several equal messages came again is not known.
            let again = message.again.filter(|_| message.attempts == 1);
            self.after_ack += usize::from(again.is_some());
            match guarantee {
                Guarantee::AtMostOnce if message.delivered > message.attempts => {
                    self.findings.add("delivered twice", || queue.twice(number));
                }
                Guarantee::ExactlyOnce if again.is_some() => {
                    self.findings.add("delivered after its ack", || queue.after_ack(number));
                }
                _ => {}
            }
        }
    }

    /// Counts the messages that a queue should have delivered, or delivered again.
    fn count_missing(
        &mut self,
        queue: &Queue<'_>,
        guarantee: Guarantee,
        redelivers_within: Option<u64>,
    ) {
        let mut unproved = Unproved::default();
        for (number, message) in queue.messages.iter().enumerate() {
            let Some(missing) = queue.missing(message, redelivers_within) else { continue };
            if guarantee == Guarantee::AtMostOnce {
                self.missing += usize::from(message.delivered == 0);
                continue;
            }
            match missing {
                Missing::Certainly(looks) if message.delivered == 0 => {
                    self.findings.add("lost", || queue.lost(number, &looks));
                }
                Missing::Certainly(looks) => {
                    let violation = || queue.not_redelivered(number, &looks);
                    self.findings.add("not delivered again", violation);
                }
                Missing::NotDrained => unproved.not_drained += 1,
                Missing::NoLimit => unproved.no_limit += 1,
                Missing::Watched(time) => {
                    unproved.watched += 1;
                    unproved.longest = unproved.longest.max(time);
                }
            }
        }
        let doubts = unproved.doubts(redelivers_within).into_iter();
        self.doubts.extend(doubts.map(|doubt| at_key(&queue.key) + &doubt));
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
                "; {messages} came again after the ack, which at-least-once delivery allows"
            );
        }
        if self.missing > 0 {
            let messages = counted(self.missing, "message");
            scope += &format!("; {messages} never came, which at-most-once delivery allows");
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

/// Messages of a queue that are missing and may still come.
#[derive(Default)]
struct Unproved {
    not_drained: usize,
    no_limit: usize,
    watched: usize,
    /// The longest time for which the queue was watched, in nanoseconds.
    longest: u64,
}

impl Unproved {
    fn doubts(&self, redelivers_within: Option<u64>) -> Vec<String> {
        let missing = |count| format!("{} missing", counted(count, "acknowledged message"));
        let held = |count| format!("{}, which consumers may hold", missing(count));
        let mut doubts = Vec::new();
        if self.not_drained > 0 {
            let missing = missing(self.not_drained);
            doubts.push(format!("{missing}, and the queue was not found empty after that"));
        }
        if self.no_limit > 0 {
            let held = held(self.no_limit);
            doubts.push(format!(
                "{held}; say by `redelivers_within` how soon the broker delivers them again"
            ));
        }
        if self.watched > 0 {
            let (held, longest) = (held(self.watched), seconds(self.longest));
            let limit = seconds(redelivers_within.unwrap_or_default());
            doubts.push(format!(
                "{held}; the empty queue was watched for {longest}, and the broker has {limit} to \
                 deliver them again"
            ));
        }
        doubts
    }
}

//! Drops, holds, delays, duplicates and reorders messages between nodes.

use std::time::Duration;

use faultline_base::random::Random;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DELAY_MAX, Errors, FaultSpec, Harm, is_zero};
use crate::workload::message_kind::{self, MessageKind};
use crate::workload::{Target, units};

/// Selects messages between nodes, and drops, holds, delays, duplicates or reorders them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Messages {
    /// The message type or a list of types; all types if left out. Elections have `pre_vote`,
    /// `pre_vote_reply`, `request_vote`, `request_vote_reply` and `timeout_now`. Replication has
    /// `append_entries` (with entries), `heartbeat` (without) and `append_reply`. Reads have
    /// `read_index` and `read_index_reply`, and snapshots `install_snapshot` and `snapshot_reply`.
    /// The followers of etcd also send `propose` and `transfer_leader`.
    #[serde(
        rename = "type",
        deserialize_with = "message_kind::one_or_more",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[schemars(with = "message_kind::OneOrMore")]
    pub kinds: Vec<MessageKind>,
    /// The sender; default `all`.
    #[serde(skip_serializing_if = "Target::is_all")]
    pub from: Target,
    /// The receiver; default `all`.
    #[serde(skip_serializing_if = "Target::is_all")]
    pub to: Target,
    /// Selects only the n-th matching message on each link, counted from 1 since the fault began.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nth: Option<u64>,
    /// The fraction of messages that are lost.
    #[serde(with = "units::ShareText", skip_serializing_if = "is_zero")]
    pub drop: f64,
    /// Whether to hold the messages back until the fault ends. They are then delivered in order.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub hold: bool,
    /// The minimum delay of each message. Delayed messages still arrive after the fault has ended.
    #[serde(with = "units::DurationText", skip_serializing_if = "Duration::is_zero")]
    pub delay: Duration,
    /// The maximum additional delay of each message.
    #[serde(with = "units::DurationText", skip_serializing_if = "Duration::is_zero")]
    pub jitter: Duration,
    /// The fraction of messages that are duplicated; the copy arrives later, by `behind`.
    #[serde(with = "units::ShareText", skip_serializing_if = "is_zero")]
    pub duplicate: f64,
    /// The fraction of messages that are delayed by `behind`, so that others overtake them.
    #[serde(with = "units::ShareText", skip_serializing_if = "is_zero")]
    pub reorder: f64,
    /// How much later duplicates and reordered messages arrive; default 50ms.
    #[serde(with = "units::SomeDurationText", skip_serializing_if = "Option::is_none")]
    pub behind: Option<Duration>,
}

impl Messages {
    /// Returns how much later duplicates and reordered messages arrive.
    pub fn behind(&self) -> Duration {
        self.behind.unwrap_or(Duration::from_millis(50))
    }

    /// Describes the fault in words: `hold append_entries`.
    pub fn describe(&self) -> String {
        let mut effects = Vec::new();
        let fraction = |fraction: f64, what: &str| match fraction {
            1.0 => what.to_string(),
            fraction => format!("{what} {}", units::percent_words(fraction)),
        };
        for (part, what) in
            [(self.drop, "drop"), (self.duplicate, "duplicate"), (self.reorder, "reorder")]
        {
            if part > 0.0 {
                effects.push(fraction(part, what));
            }
        }
        if self.hold {
            effects.push("hold".into());
        }
        let late = self.delay + self.jitter;
        if !late.is_zero() {
            effects.push(format!("delay up to {}", units::duration_words(late)));
        }
        let kinds: Vec<_> = self.kinds.iter().map(|kind| kind.name()).collect();
        let which = if kinds.is_empty() { "messages".into() } else { kinds.join(" and ") };
        let nth = self.nth.map_or_else(String::new, |nth| format!(" number {nth}"));
        format!("{} of {which}{nth}", effects.join(", "))
    }
}

impl FaultSpec for Messages {
    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("from", &self.from), ("to", &self.to)]
    }

    fn harm(&self) -> Harm<'_> {
        Harm::LinksImpaired { from: &self.from, to: &self.to }
    }

    fn vary(&mut self, random: &mut Random) {
        for fraction in [&mut self.drop, &mut self.duplicate, &mut self.reorder] {
            *fraction = random.scaled_fraction(*fraction);
        }
        for delay in [&mut self.delay, &mut self.jitter] {
            *delay = random.scaled(*delay);
        }
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        let affects_a_fraction =
            [self.drop, self.duplicate, self.reorder].iter().any(|fraction| *fraction > 0.0);
        let is_late = !(self.delay + self.jitter).is_zero();
        let has_other_effect = affects_a_fraction || is_late;
        let message = "expected `drop`, `hold`, `delay`, `duplicate` or `reorder`";
        errors.require(self.hold || has_other_effect, &[], message);
        errors.require(self.nth != Some(0), &[], "messages are counted from 1");
        let message = "`hold` excludes the others: add another fault that drops or delays messages";
        errors.require(!self.hold || !has_other_effect, &[], message);
        let late = self.delay.max(self.jitter).max(self.behind());
        errors.require(late <= DELAY_MAX, &[], "the delay must be at most a minute");
        errors.ends(&self.from, &self.to);
    }
}

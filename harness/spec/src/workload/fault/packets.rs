//! Drops, delays, reorders, duplicates, corrupts and limits packets.

use std::time::Duration;

use faultline_base::random::Random;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DELAY_MAX, Errors, FaultSpec, Harm, Requirement, certain, is_zero};
use crate::capability::Capability;
use crate::workload::Target;
use crate::workload::units::{self, bytes_words, duration_words, percent_words};

/// Impairments of packets, and the links that they apply to.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Packets {
    /// Packet loss: the fraction of packets that are lost, such as `10%`. Each loss is independent,
    /// unless `correlation` is given.
    #[serde(with = "units::ShareText", skip_serializing_if = "is_zero")]
    pub loss: f64,
    /// Loses packets in bursts instead of independently.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss_bursts: Option<LossBursts>,
    /// The delay of each packet, at most a minute. Delayed packets still arrive after the fault has
    /// ended.
    #[serde(with = "units::DurationText", skip_serializing_if = "Duration::is_zero")]
    pub delay: Duration,
    /// The variation of the delay, as defined by `distribution`. Jitter reorders packets.
    #[serde(with = "units::DurationText", skip_serializing_if = "Duration::is_zero")]
    pub jitter: Duration,
    /// The probability distribution of the delay; default `uniform`.
    #[serde(skip_serializing_if = "is_uniform")]
    pub distribution: Distribution,
    /// The fraction of packets that are delayed by another `reorder_by`, so that later ones
    /// overtake them.
    #[serde(with = "units::ShareText", skip_serializing_if = "is_zero")]
    pub reorder: f64,
    /// The extra delay of reordered packets.
    #[serde(with = "units::DurationText", skip_serializing_if = "Duration::is_zero")]
    pub reorder_by: Duration,
    /// The fraction of packets that are duplicated.
    #[serde(with = "units::ShareText", skip_serializing_if = "is_zero")]
    pub duplicate: f64,
    /// The fraction of packets in which one bit is flipped. Receivers discard them, because the
    /// checksum is wrong.
    #[serde(with = "units::ShareText", skip_serializing_if = "is_zero")]
    pub corrupt: f64,
    /// Whether checksums are recomputed for the corrupted data, so that it reaches the application.
    /// It needs a system file and the switch.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub undetected: bool,
    /// The fraction of packets that repeat the random outcome of the previous packet. This creates
    /// streaks without changing the overall rates. It does not apply to `loss_bursts`.
    #[serde(with = "units::ShareText", skip_serializing_if = "is_zero")]
    pub correlation: f64,
    /// The bandwidth of each link, such as `200kB/s`.
    #[serde(with = "units::SomeByteRateText", skip_serializing_if = "Option::is_none")]
    pub rate: Option<u64>,
    /// The size of the queue in front of a link with a `rate`, such as `32kB`; default 64kB.
    /// Packets that overflow it are dropped.
    #[serde(with = "units::SomeBytesText", skip_serializing_if = "Option::is_none")]
    pub queue: Option<u64>,
    /// The largest packet that passes, such as `1300B`. Larger ones are lost without a notice to
    /// the sender. The switch measures the IP packet, and the relay the UDP payload.
    #[serde(with = "units::SomeBytesText", skip_serializing_if = "Option::is_none")]
    pub mtu: Option<u64>,
    /// Changes the ECN marks of packets. It needs the relay.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ecn: Option<EcnMark>,
    /// Whether connections get a new source port when the fault begins, as after a NAT rebinding.
    /// The new port is permanent. It needs the relay.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rebind: bool,
    /// Whether the fault moves with the leader while it lasts. `from` or `to` must depend on the
    /// leader. It cannot be combined with `rebind`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub follow: bool,
    /// Affects only TCP and UDP packets with this source or destination port; default: all packets.
    /// It needs the switch.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub port: Option<u16>,
    /// The sending end of the affected links: a target, or `clients`. Default `all`.
    #[serde(skip_serializing_if = "Target::is_all")]
    pub from: Target,
    /// The receiving end of the affected links: a target, or `clients`. Default `all`.
    #[serde(skip_serializing_if = "Target::is_all")]
    pub to: Target,
}

/// The probability distribution of delays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Distribution {
    /// Uniform between `delay` and `delay` plus `jitter`.
    #[default]
    Uniform,
    /// Normal with mean `delay` and standard deviation `jitter`, but never below zero.
    Normal,
    /// `delay` plus a random part with mean `jitter` and a Pareto tail of index 4.
    Pareto,
}

/// How ECN marks are changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum EcnMark {
    /// Clears them, as broken middleboxes do.
    Bleach,
    /// `ce`: marks packets of ECN-capable senders with Congestion Experienced.
    #[serde(rename = "ce")]
    CongestionExperienced,
}

/// Burst losses by the Gilbert-Elliott model, in which a link is either in a burst or not.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LossBursts {
    /// The probability that a burst begins at a packet.
    #[serde(with = "units::ShareText")]
    pub begin: f64,
    /// The probability that a burst ends at a packet.
    #[serde(with = "units::ShareText")]
    pub end: f64,
    /// The fraction of packets lost within bursts; default 100%.
    #[serde(default = "certain", with = "units::ShareText")]
    pub within: f64,
    /// The fraction of packets lost between bursts; default 0%.
    #[serde(default, with = "units::ShareText")]
    pub between: f64,
}

fn is_uniform(distribution: &Distribution) -> bool {
    *distribution == Distribution::Uniform
}

impl Packets {
    /// The minimum size of a queue: the largest packet of a QUIC endpoint on an ordinary network. A
    /// smaller queue would pass nothing.
    const QUEUE_BYTES_MIN: u64 = 1_500;
    /// The default queue size of a link with a `rate`, in bytes.
    pub const QUEUE_BYTES: u64 = 64_000;

    /// Describes the fault in words: `10% loss, 40ms to 60ms delay`.
    pub fn describe(&self) -> String {
        let mut words = Vec::new();
        let mut fraction = |fraction: f64, what: &str| {
            if fraction > 0.0 {
                words.push(format!("{} {what}", percent_words(fraction)));
            }
        };
        fraction(self.loss, "loss");
        if let Some(bursts) = self.loss_bursts {
            fraction(bursts.within, "loss in bursts");
        }
        fraction(self.duplicate, "twice");
        fraction(self.corrupt, if self.undetected { "corrupt, undetected" } else { "corrupt" });
        let late = format!("late by {}", duration_words(self.reorder_by));
        fraction(self.reorder, &late);
        words.extend(self.delay_words());
        if let Some(rate) = self.rate {
            words.push(format!("{}/s", bytes_words(rate)));
        }
        if let Some(mtu) = self.mtu {
            words.push(format!("at most {}", bytes_words(mtu)));
        }
        words.extend(self.ecn.map(|mark| match mark {
            EcnMark::Bleach => "ECN bleached".to_string(),
            EcnMark::CongestionExperienced => "congestion marked".to_string(),
        }));
        if self.rebind {
            words.push("new ports".to_string());
        }
        let port = self.port.map(|port| format!(" at port {port}"));
        words.join(", ") + &port.unwrap_or_default()
    }

    fn delay_words(&self) -> Option<String> {
        let base = duration_words(self.delay);
        let jitter = duration_words(self.jitter);
        if self.jitter.is_zero() {
            return if self.delay.is_zero() { None } else { Some(format!("{base} delay")) };
        }
        match self.distribution {
            Distribution::Uniform => {
                Some(format!("{base} to {} delay", duration_words(self.delay + self.jitter)))
            }
            Distribution::Normal => Some(format!("{base} ± {jitter} delay")),
            Distribution::Pareto => Some(format!("{base} + {jitter} delay with a long tail")),
        }
    }
}

impl FaultSpec for Packets {
    const VARIANT: Option<Requirement> =
        Some(Requirement { name: "packets, ecn", needs: &[Capability::Ecn] });

    fn is_variant(&self) -> bool {
        self.ecn.is_some()
    }

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("from", &self.from), ("to", &self.to)]
    }

    fn follows_leader(&self) -> bool {
        self.follow
    }

    fn harm(&self) -> Harm<'_> {
        Harm::LinksImpaired { from: &self.from, to: &self.to }
    }

    /// ECN marks, the MTU and source ports stay the same.
    fn vary(&mut self, random: &mut Random) {
        let Self { loss, reorder, duplicate, corrupt, .. } = self;
        for fraction in [loss, reorder, duplicate, corrupt] {
            *fraction = random.scaled_fraction(*fraction);
        }
        if let Some(bursts) = &mut self.loss_bursts {
            bursts.begin = random.scaled_fraction(bursts.begin);
            bursts.end = random.scaled_fraction(bursts.end);
        }
        for late in [&mut self.delay, &mut self.jitter, &mut self.reorder_by] {
            *late = random.scaled(*late);
        }
        self.rate = self.rate.map(|rate| ((rate as f64 * random.factor()) as u64).max(1));
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        let Self { from, to, .. } = self;
        let moves = [from, to].iter().any(|end| end.depends_on_leader()) && !self.rebind;
        let message = "`follow` needs a target that depends on the leader, and cannot be \
             combined with `rebind`";
        errors.require(!self.follow || moves, &["follow"], message);
        let message = "the packet fault has no effect: set `loss`, `delay`, …";
        errors.require(self.has_effect(), &[], message);
        let among_clients = [from, to].iter().all(|end| **end == Target::Clients);
        errors.require(!among_clients, &[], "there is no traffic between clients");
        errors.require(self.port != Some(0), &["port"], "the port must be from 1 to 65535");
        self.validate_delay(errors);

        let corrupts = self.corrupt > 0.0;
        let message = "set `corrupt` to the fraction of packets to corrupt";
        errors.require(corrupts || !self.undetected, &["undetected"], message);
        let streaks = self.correlation == 0.0 || self.is_random();
        let message = "`correlation` needs a random impairment, such as `loss`";
        errors.require(streaks, &["correlation"], message);
        let never = "must be below 100%, or every packet would repeat the outcome of the first";
        errors.require(self.correlation < 1.0, &["correlation"], never);
        self.validate_bursts(errors);
        self.validate_capacity(errors);
        errors.ends(from, to);
    }
}

impl Packets {
    /// Whether chance decides what happens to a packet, bursts left out.
    fn is_random(&self) -> bool {
        let fractions = [self.loss, self.reorder, self.duplicate, self.corrupt];
        fractions.iter().any(|fraction| *fraction > 0.0) || !self.jitter.is_zero()
    }

    fn has_effect(&self) -> bool {
        self.is_random()
            || !self.delay.is_zero()
            || self.rate.is_some()
            || self.loss_bursts.is_some()
            || self.mtu.is_some()
            || self.ecn.is_some()
            || self.rebind
    }

    fn validate_delay(&self, errors: &mut Errors<'_>) {
        let delays = [self.delay, self.jitter, self.reorder_by];
        let are_within_limit = delays.iter().all(|delay| *delay <= DELAY_MAX);
        errors.require(are_within_limit, &[], "the delay must be at most a minute");
        let varies = self.distribution == Distribution::default() || !self.jitter.is_zero();
        let message = "`distribution` needs `jitter`";
        errors.require(varies, &["distribution"], message);

        let has_reorder = self.reorder > 0.0;
        let has_reorder_by = !self.reorder_by.is_zero();
        let message = "`reorder` (the fraction of packets) and `reorder_by` (their delay) must \
             be set together";
        errors.require(has_reorder == has_reorder_by, &[], message);
    }

    fn validate_bursts(&self, errors: &mut Errors<'_>) {
        let Some(bursts) = &self.loss_bursts else { return };
        let message = "`loss` and `loss_bursts` cannot be combined";
        errors.require(self.loss == 0.0, &["loss_bursts"], message);
        let message = "the probabilities of starting a burst, ending it and losing a packet in \
             it must be above 0";
        let possible = bursts.begin > 0.0 && bursts.end > 0.0 && bursts.within > 0.0;
        errors.require(possible, &["loss_bursts"], message);
    }

    /// Validates the limits of a link: bandwidth, MTU and queue.
    fn validate_capacity(&self, errors: &mut Errors<'_>) {
        errors.require(self.rate != Some(0), &["rate"], "a rate of 0 is a partition");
        errors.require(self.mtu != Some(0), &["mtu"], "an MTU of 0 is a partition");
        let least = Self::QUEUE_BYTES_MIN;
        let fits_packet = self.queue.is_none_or(|queue| queue >= least);
        let message = format!("a queue of less than {least}B has no room for a packet");
        errors.require(fits_packet, &["queue"], message);
        let waits = self.queue.is_none() || self.rate.is_some();
        errors.require(waits, &["queue"], "a queue needs a bandwidth limit: set `rate`");
    }
}

//! The rules of faults on a link, as data.

use std::time::Duration;

use faultline_spec::objects::LastingName;
use faultline_spec::workload::{Distribution, EcnMark};

/// The kind of an item: the type of a message, or what a packet is for.
pub(crate) type Class = LastingName;

/// The class of packets on links that do not distinguish them.
pub const PACKET: Class = "packet";

/// Selects the items of a link that a fault applies to. The default selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Concern {
    /// The selected classes. Empty selects all.
    pub classes: Vec<Class>,
    /// Selects only the nth item of these classes, counted from 1 since the fault began.
    pub nth: Option<u64>,
}

impl Concern {
    /// Whether items of this class are selected.
    pub(crate) fn includes(&self, class: Class) -> bool {
        self.classes.is_empty() || self.classes.contains(&class)
    }
}

/// The effect of a fault on a link.
#[derive(Clone, Debug, PartialEq)]
pub enum Rule {
    /// Blocks every item.
    Cut {
        mode: CutMode,
        /// Alternates between down and up while the fault is active.
        flapping: Option<Flapping>,
    },
    /// Lets items pass, but degrades the link: loss, delay, duplication and so on.
    Impair(Impairment),
}

/// How a cut link treats arriving items.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutMode {
    /// Drops them.
    Drop,
    /// Holds them, and passes them on in order when the cut ends.
    Hold,
}

/// A link that alternates between down and up, starting with down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Flapping {
    pub up: Duration,
    pub down: Duration,
}

impl Flapping {
    /// Returns how much longer the link stays down at a time `since` the cut began. Zero while the
    /// link is up.
    pub(crate) fn down_for(&self, since: Duration) -> Duration {
        let period = (self.up + self.down).as_nanos().max(1);
        let within = Duration::from_nanos((since.as_nanos() % period) as u64);
        self.down.saturating_sub(within)
    }
}

/// The ways in which a link degrades the items that pass it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Impairment {
    /// Selects only the items with this port at either end.
    pub port: Option<u16>,
    pub loss: Option<Loss>,
    pub delay: Option<Delay>,
    /// Fraction of items that are duplicated.
    pub duplicate: f64,
    /// How long after the original the copy follows. Zero sends both at once.
    pub copies_behind: Duration,
    pub reorder: Option<Reorder>,
    /// Fraction of items in which one bit is flipped.
    pub corrupt: f64,
    /// Whether the flipped bits are in the data of programs, and checksums are made to fit.
    pub undetected: bool,
    pub rate: Option<Rate>,
    /// Maximum size in bytes; larger items are dropped.
    pub mtu: Option<usize>,
    pub ecn: Option<EcnMark>,
    /// Probability that an item repeats the outcome of the previous one, for loss, delay,
    /// duplication, reordering and corruption. This makes streaks without changing how many items
    /// are affected. It equals the autocorrelation of neighbouring items.
    pub correlation: f64,
}

/// How items are lost.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Loss {
    /// Each item independently, with this probability.
    Independent(f64),
    /// In bursts, by the Gilbert-Elliott model.
    Bursts(Bursts),
}

/// The parameters of the Gilbert-Elliott model: a chain of two states, each with its own loss rate.
/// They are p, r, 1-k and 1-h in Elliott (1963).
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Bursts {
    /// Probability that a burst begins with the next item.
    pub begin: f64,
    /// Probability that the burst ends with the next item.
    pub end: f64,
    /// Loss rate within bursts.
    pub within: f64,
    /// Loss rate between bursts.
    pub between: f64,
}

/// The delay of items.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delay {
    pub base: Duration,
    pub jitter: Duration,
    pub distribution: Distribution,
}

/// Reordering: a fraction of the items is delayed more than the rest.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Reorder {
    pub probability: f64,
    /// The additional delay.
    pub by: Duration,
}

/// A rate limit with a queue in front.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    pub bytes_per_second: u64,
    /// The size of the queue. Items that do not fit are dropped.
    pub queue_bytes: u64,
}

//! One active fault on one link, and its decisions about items.

use std::time::Duration;

use faultline_base::random::{Random, stream};
use faultline_spec::workload::EcnMark;

use super::correlated::{Chain, CorrelatedRandom};
use super::counters::Tally;
use super::rule::{Concern, CutMode, Impairment, Loss, Rule};
use super::{Item, Passage};

/// ECN-capable transport, congestion experienced (RFC 3168, section 5).
const ECN_CE: u8 = 0b11;

/// An active fault on one link.
#[derive(Debug)]
pub(super) struct Fault {
    pub(super) id: String,
    /// Its position among all faults that ever began on the link.
    pub(super) number: u64,
    pub(super) tally: Tally,
    began: Duration,
    concern: Concern,
    rule: Rule,
    streams: RandomStreams,
    /// When a rate-limited link has sent every item queued so far.
    busy_until: Duration,
}

/// The random streams of a fault, one for each effect. Effects are independent: whether an item is
/// lost does not depend on whether it would have been delayed.
#[derive(Debug)]
struct RandomStreams {
    loss: CorrelatedRandom<bool>,
    bursts: Chain,
    delay: CorrelatedRandom<Duration>,
    duplicate: CorrelatedRandom<bool>,
    reorder: CorrelatedRandom<bool>,
    corrupt: CorrelatedRandom<bool>,
    bit: Random,
}

/// A fault's decision about an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Lose,
    Hold,
    Change(Change),
}

/// The changes that a fault makes to an item that it lets pass.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) late: Duration,
    /// How long after the item its copy follows, if it is duplicated.
    copy: Option<Duration>,
    flipped_bit: Option<usize>,
    /// When a rate-limited link has sent the item.
    busy_until: Option<Duration>,
}

impl Decision {
    /// Whether the fault affects the item at all.
    pub(super) fn touches(&self) -> bool {
        *self != Self::Change(Change::default())
    }

    /// Replaces the decision when no more items can wait. An item that would wait is dropped, and a
    /// delayed copy is not made.
    pub(super) fn without_room(self) -> Self {
        match self {
            Self::Hold => Self::Lose,
            Self::Change(change) if !change.late.is_zero() => Self::Lose,
            Self::Change(change) => {
                let copy = change.copy.filter(Duration::is_zero);
                Self::Change(Change { copy, ..change })
            }
            Self::Lose => Self::Lose,
        }
    }
}

impl Fault {
    /// Activates a fault at `now`. `component` names its random streams.
    pub(super) fn new(
        id: &str,
        number: u64,
        concern: Concern,
        rule: Rule,
        seed: u64,
        component: &str,
        now: Duration,
    ) -> Self {
        let correlation = match &rule {
            Rule::Impair(impairment) => impairment.correlation,
            Rule::Cut { .. } => 0.0,
        };
        let of = |effect: &str| format!("{component} {effect}");
        let streams = RandomStreams {
            loss: CorrelatedRandom::new(seed, &of("loss"), correlation),
            bursts: Chain::new(seed, &of("bursts")),
            delay: CorrelatedRandom::new(seed, &of("delay"), correlation),
            duplicate: CorrelatedRandom::new(seed, &of("duplicate"), correlation),
            reorder: CorrelatedRandom::new(seed, &of("reorder"), correlation),
            corrupt: CorrelatedRandom::new(seed, &of("corrupt"), correlation),
            bit: stream(seed, &of("bit")),
        };
        let id = id.to_string();
        let tally = Tally::default();
        Self { id, number, tally, began: now, concern, rule, streams, busy_until: Duration::ZERO }
    }

    pub(super) fn is_cut(&self) -> bool {
        matches!(self.rule, Rule::Cut { .. })
    }

    /// Whether the fault blocks every item now.
    pub(super) fn stops_all(&self, now: Duration) -> bool {
        self.concern == Concern::default() && self.stops(now)
    }

    /// Whether the fault is a cut that is down now.
    fn stops(&self, now: Duration) -> bool {
        match &self.rule {
            Rule::Cut { flapping: None, .. } => true,
            Rule::Cut { flapping: Some(flapping), .. } => {
                flapping.down_for(now.saturating_sub(self.began)) > Duration::ZERO
            }
            Rule::Impair(_) => false,
        }
    }

    /// Whether the item has the port and the class that the fault is for.
    fn selects(&self, item: Item) -> bool {
        let has_port = match self.rule {
            Rule::Impair(Impairment { port: Some(port), .. }) => {
                item.ports.is_some_and(|ports| ports.contains(&port))
            }
            _ => true,
        };
        has_port && self.concern.includes(item.class)
    }

    /// Decides about an item that has just arrived.
    pub(super) fn decide(&mut self, item: Item, now: Duration) -> Decision {
        if !self.selects(item) {
            return Decision::Change(Change::default());
        }

        self.tally.counters.seen += 1;
        self.tally.counters.bytes += item.bytes as u64;
        let awaits_another = self.concern.nth.is_some_and(|nth| nth != self.tally.counters.seen);
        if awaits_another {
            return Decision::Change(Change::default());
        }

        match &self.rule {
            Rule::Cut { .. } => self.cut(now),
            Rule::Impair(impairment) => {
                impair(impairment, &mut self.streams, self.busy_until, item, now)
            }
        }
    }

    /// Counts an item as affected by the fault, by class.
    pub(super) fn touched(&mut self, item: Item) {
        *self.tally.by_class.entry(item.class).or_default() += 1;
    }

    /// Decides about an item that has waited. Returns `None` if the fault has already decided on
    /// the item and does not block it now.
    pub(super) fn decide_late(
        &mut self,
        item: Item,
        is_new: bool,
        now: Duration,
    ) -> Option<Decision> {
        if is_new {
            return Some(self.decide(item, now));
        }
        // An item that was not the nth when it arrived is not the nth later.
        let includes = self.concern.nth.is_none() && self.selects(item);
        if includes && self.stops(now) { Some(self.cut(now)) } else { None }
    }

    /// Decides what a partition does to an item.
    fn cut(&self, now: Duration) -> Decision {
        let Rule::Cut { mode, flapping } = &self.rule else {
            return Decision::Change(Change::default());
        };
        let down_for = flapping.map(|flapping| flapping.down_for(now.saturating_sub(self.began)));
        match (mode, down_for) {
            // A flapping link is up at the moment.
            (_, Some(Duration::ZERO)) => Decision::Change(Change::default()),
            (CutMode::Drop, _) => Decision::Lose,
            (CutMode::Hold, None) => Decision::Hold,
            // It is known when a flapping link comes up again, so holding is a delay.
            (CutMode::Hold, Some(late)) => Decision::Change(Change { late, ..Change::default() }),
        }
    }

    /// Applies the fault's changes to an item that no fault drops. Returns the item's delay, and
    /// how long after the item a copy follows.
    pub(super) fn apply(
        &mut self,
        change: &Change,
        passage: &mut Passage,
    ) -> (Duration, Option<Duration>) {
        let counters = &mut self.tally.counters;
        counters.duplicated += u64::from(change.copy.is_some());
        passage.times += u32::from(change.copy == Some(Duration::ZERO));
        let copy = change.copy.filter(|behind| !behind.is_zero());
        // Only the first fault that corrupts an item flips a bit.
        if let (Some(bit), None) = (change.flipped_bit, passage.flipped_bit) {
            counters.corrupted += 1;
            passage.flipped_bit = Some(bit);
            passage.undetected =
                matches!(self.rule, Rule::Impair(Impairment { undetected: true, .. }));
        }
        if let Rule::Impair(Impairment { ecn: Some(mark), .. }) = &self.rule {
            let marked = remark(*mark, passage.ecn);
            counters.remarked += u64::from(marked != passage.ecn);
            passage.ecn = marked;
        }
        if let Some(busy_until) = change.busy_until {
            self.busy_until = busy_until;
        }
        if !change.late.is_zero() {
            // An item that waits for a flapping link counts as held and released.
            if let Rule::Cut { .. } = self.rule {
                counters.held += 1;
                counters.released += 1;
            } else {
                self.tally.delayed(change.late);
                passage.late_by.push(self.number);
            }
        }
        (change.late, copy)
    }
}

/// Decides what an impairment does to an item: loss, delay, duplication, corruption and rate limit.
fn impair(
    impairment: &Impairment,
    streams: &mut RandomStreams,
    busy_until: Duration,
    item: Item,
    now: Duration,
) -> Decision {
    let Impairment { loss, delay, duplicate, reorder, corrupt, rate, mtu, .. } = impairment;
    // Sample for every effect, even if the item is lost. Otherwise the outcome for the next item
    // would depend on this one.
    let lost = match loss {
        Some(Loss::Independent(probability)) => streams.loss.chance(*probability),
        Some(Loss::Bursts(bursts)) => streams.bursts.loses(bursts),
        None => false,
    };
    let mut late = delay.map_or(Duration::ZERO, |delay| streams.delay.delay(&delay));
    if let Some(reorder) = reorder
        && streams.reorder.chance(reorder.probability)
    {
        late += reorder.by;
    }
    let is_duplicated = *duplicate > 0.0 && streams.duplicate.chance(*duplicate);
    let copy = if is_duplicated && !item.single { Some(impairment.copies_behind) } else { None };
    let flipped = *corrupt > 0.0 && streams.corrupt.chance(*corrupt);
    let corruptible_bytes = if impairment.undetected { item.data } else { item.bytes };
    let bits = corruptible_bytes as u64 * 8;
    let flipped_bit =
        if flipped && bits > 0 { Some(streams.bit.below(bits) as usize) } else { None };

    let is_too_large = mtu.is_some_and(|mtu| item.bytes > mtu);
    if lost || is_too_large {
        return Decision::Lose;
    }
    let mut change = Change { late, copy, flipped_bit, busy_until: None };

    // The queue is not stored. Its length follows from how long the link stays busy.
    if let Some(rate) = rate {
        let bytes_per_second = rate.bytes_per_second.max(1);
        let starts = busy_until.max(now);
        let queued_bytes = (starts - now).as_nanos() * u128::from(bytes_per_second) / 1_000_000_000;
        if queued_bytes + item.bytes as u128 > u128::from(rate.queue_bytes) {
            return Decision::Lose;
        }
        let nanoseconds = item.bytes as u64 * 1_000_000_000 / bytes_per_second;
        let leaves = starts + Duration::from_nanos(nanoseconds);
        change.busy_until = Some(leaves);
        change.late += leaves - now;
    }
    Decision::Change(change)
}

/// Returns the ECN bits of an item after a fault. An item without ECN cannot report congestion.
fn remark(mark: EcnMark, ecn: u8) -> u8 {
    match (mark, ecn) {
        (EcnMark::Bleach, _) => 0,
        (EcnMark::CongestionExperienced, 0) => 0,
        (EcnMark::CongestionExperienced, _) => ECN_CE,
    }
}
